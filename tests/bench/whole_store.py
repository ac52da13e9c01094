#!/usr/bin/env python3
"""Lists, backs up and restores a store of many objects, with real nodes.

usage: tests/bench/whole_store.py BINARIES [--objects N]   BINARIES is the directory of dynamo-node and dynamoctl

1. Three nodes get N objects of 1 KiB (default 1,000,000) and a bucket of 1,000. Prints how long it takes to list the
   small bucket and the large one, and how much the memory of the nodes grows.
2. They are backed up while clients read and write. Prints time, size, and latencies with the backup and without, before
   or after it, whichever are lower.
3. All three nodes are destroyed, and the backup is restored into five new ones. Each object is compared by a digest.

The exit code is 1 if an object differs, an operation of a client fails, or a limit below is exceeded.
"""

from __future__ import annotations

import argparse
import hashlib
import http.client
import json
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import stores
from harness.nodes import ADMIN_PORT, HTTP_PORT, Cluster

BEFORE = [f"127.0.13.{number}" for number in range(1, 4)]
AFTER = [f"127.0.14.{number}" for number in range(1, 6)]
SMALL_BUCKET = 1_000
MEMORY_GROWS_MAX = 64 << 20
SMALL_LISTING_MAX = 0.1
P99_RATIO_MAX = 2


class Failures:
    def __init__(self) -> None:
        self.count = 0

    def check(self, holds: bool, what: str) -> None:
        print(f"{'ok' if holds else 'FAILED'}: {what}", flush=True)
        self.count += not holds


def keys_of(address: str, bucket: str) -> Iterator[str]:
    connection = http.client.HTTPConnection(address, HTTP_PORT, timeout=60)
    connection.request("GET", f"/buckets/{bucket}/keys?keys=stream")
    answer = connection.getresponse()
    decoder, text = json.JSONDecoder(), ""
    while piece := answer.read1():
        text += piece.decode()
        while text.strip():
            try:
                document, end = decoder.raw_decode(text.lstrip())
            except json.JSONDecodeError:
                break
            text = text.lstrip()[end:]
            yield from document["keys"]
    connection.close()


def resident_bytes(cluster: Cluster) -> list[int]:
    sizes = []
    for node in cluster.nodes:
        status = pathlib.Path(f"/proc/{node.pid}/status").read_text()
        sizes.append(int(re.findall(r"VmRSS:\s+(\d+) kB", status)[0]) << 10)
    return sizes


def digest_of(address: str, file: pathlib.Path, binaries: pathlib.Path) -> tuple[int, str]:
    """Exports the store and returns the number of objects and a digest of them in any order."""
    command = [binaries / "dynamoctl", "export", str(file), "--http", f"{address}:{HTTP_PORT}", "--admin", f"{address}:{ADMIN_PORT}"]
    subprocess.run(command, check=True)
    count, total = 0, 0
    with open(file, "rb") as lines:
        for line in lines:
            record = json.loads(line)
            # Each new cluster has objects of its own in the bucket compat.
            if "key" not in record or record["bucket"] == "compat":
                continue
            text = json.dumps(record, sort_keys=True).encode()
            total = (total + int.from_bytes(hashlib.sha256(text).digest(), "big")) % (1 << 256)
            count += 1
    file.unlink()
    return count, f"{total:064x}"


def list_store(cluster: Cluster, objects: int, failures: Failures) -> None:
    first = BEFORE[0]
    times = []
    for _ in range(5):
        began = time.monotonic()
        count = sum(1 for _ in keys_of(first, "small"))
        times.append(time.monotonic() - began)
    best = min(times)
    failures.check(count == SMALL_BUCKET and best < SMALL_LISTING_MAX, f"{count:,} keys of a bucket in {best * 1e3:.1f} ms")
    memory = resident_bytes(cluster)
    began, count, most = time.monotonic(), 0, list(memory)
    for _ in keys_of(first, "bench"):
        count += 1
        if count % 10_000 == 0:
            most = [max(pair) for pair in zip(most, resident_bytes(cluster), strict=False)]
    grown = max(after - before for before, after in zip(memory, most, strict=False))
    seconds = time.monotonic() - began
    failures.check(count == objects, f"{count:,} keys of a bucket in {seconds:.1f} s")
    failures.check(grown < MEMORY_GROWS_MAX, f"the memory of a node grew by {grown / (1 << 20):.1f} MiB meanwhile")


def backup_under_load(cluster: Cluster, binaries: pathlib.Path, url: str, objects: int, failures: Failures) -> None:
    store = stores.store_of(binaries, cluster.nodes, keys=objects)
    clients = ["--no-load", "--connections", "16", "--rate", "1000"]
    quiet = [store.run(50, *clients, "--seconds", "20")]
    busy = []
    admin = ["--admin", f"{BEFORE[0]}:{ADMIN_PORT}"]
    began = time.monotonic()
    backup = subprocess.Popen([binaries / "dynamoctl", "backup", "create", url, *admin], stdout=subprocess.DEVNULL)
    while backup.poll() is None:
        busy.append(store.run(50, *clients, "--seconds", "10", "--warm-up", "0"))
    failures.check(backup.returncode == 0, f"backup of the store under load in {time.monotonic() - began:.0f} s")
    quiet.append(store.run(50, *clients, "--seconds", "20"))
    errors = sum(part["errors"] for part in [*quiet, *busy])
    failures.check(errors == 0, f"{errors} operations of clients failed")
    for kind in ("reads", "writes"):
        without = min(part[kind]["p99_us"] for part in quiet)
        during = [part[kind]["p99_us"] for part in busy]
        typical = statistics.median(during)
        failures.check(
            typical <= P99_RATIO_MAX * without,
            f"p99 of {kind}: {without} us, during the backup {typical:.0f} us (median of {len(during)} parts, at most {max(during)})",
        )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--objects", type=int, default=1_000_000)
    arguments = parser.parse_args()
    binaries, objects, failures = arguments.binaries.resolve(), arguments.objects, Failures()
    with tempfile.TemporaryDirectory(prefix="dynamo-backup-") as folder:
        url, export = f"file://{folder}/backups", pathlib.Path(folder) / "export.jsonl"
        pathlib.Path(folder, "backups").mkdir()
        with Cluster(binaries, BEFORE) as cluster:
            stores.store_of(binaries, cluster.nodes, keys=SMALL_BUCKET).fill("small")
            began = time.monotonic()
            stores.store_of(binaries, cluster.nodes, keys=objects).fill()
            print(f"wrote {objects:,} objects in {time.monotonic() - began:.0f} s", flush=True)
            list_store(cluster, objects, failures)
            backup_under_load(cluster, binaries, url, objects, failures)
            # The load has changed objects meanwhile: only what is still now can be compared.
            began = time.monotonic()
            done = cluster.ctl("backup", "create", url, "--admin", f"{BEFORE[0]}:{ADMIN_PORT}")
            failures.check(done.returncode == 0, f"second backup, of what has changed, in {time.monotonic() - began:.0f} s")
            expected = digest_of(BEFORE[0], export, binaries)
        size = sum(file.stat().st_size for file in pathlib.Path(folder).rglob("*") if file.is_file())
        print(f"both backups take {size / (1 << 20):.0f} MiB", flush=True)
        with Cluster(binaries, AFTER) as cluster:
            began = time.monotonic()
            done = cluster.ctl("backup", "restore", url, "--admin", f"{AFTER[0]}:{ADMIN_PORT}")
            failures.check(done.returncode == 0, f"restored into five nodes in {time.monotonic() - began:.0f} s {done.stderr}")
            found = digest_of(AFTER[0], export, binaries)
        failures.check(found == expected, f"{found[0]:,} objects in the new cluster are equal to {expected[0]:,} in the old one")
    return 1 if failures.count else 0


if __name__ == "__main__":
    sys.exit(main())
