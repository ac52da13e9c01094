#!/usr/bin/env python3
"""Runs real nodes with one large partition, or one node with much data.

usage: tests/bench/large_store.py BINARIES partition [--keys N] [--outage SECONDS] [--against OLD]
       tests/bench/large_store.py BINARIES node [--gigabytes N] [--seconds N]

  partition  Three nodes hold Redis keys with one hash tag, of which a client changes 175 each second. An owner is down
             for a time, a node joins, a wiped node is replaced, and a backup is made. The nodes keep no hints, so that
             anti-entropy brings all that the owner has missed. At the end the nodes run the binaries OLD, for a
             comparison of the server time with all background work.
  node       One node is filled with values of 4 KiB in about 15,000 files, killed and started, and then takes writes at
             half its rate.
"""

from __future__ import annotations

import argparse
import contextlib
import itertools
import pathlib
import random
import shutil
import socket
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import stores
from harness.nodes import REDIS_PORT, WITH_REDIS, Cluster, Node, wait_until
from harness.redis_server import Client

MIB = 1 << 20
BUDGET_MIB, LARGE_NODE_BUDGET_MIB = 512, 2048
VALUE_BYTES, WRITES_PER_SECOND, FILES = 100, 175, 15_000
OPTIONS = (*WITH_REDIS, "--shards", "1", "--memory-budget-bytes", f"{BUDGET_MIB}MiB", "--hint-bytes-max", "0")


def key_of(number: int) -> bytes:
    return b"{tag}%08d" % number


def fill(address: str, keys: int) -> None:
    """Each connection sends 500 writes at a time, and repeats them if one is refused."""
    connections, batch_keys = 32, 500
    pattern = b"*3\r\n$3\r\nSET\r\n$13\r\n%s\r\n$%d\r\n%s\r\n"

    def fill_share(share: int) -> None:
        chance = random.Random(share)
        with socket.create_connection((address, REDIS_PORT)) as connection, connection.makefile("rb") as replies:
            for first in range(share * batch_keys, keys, connections * batch_keys):
                numbers = range(first, min(first + batch_keys, keys))
                batch = b"".join(pattern % (key_of(number), VALUE_BYTES, chance.randbytes(VALUE_BYTES)) for number in numbers)
                for _ in range(10):
                    connection.sendall(batch)
                    if (answers := {replies.readline() for _ in numbers}) == {b"+OK\r\n"}:
                        break
                else:
                    raise RuntimeError(f"writes keep failing: {answers}")

    with ThreadPoolExecutor(connections) as pool:
        list(pool.map(fill_share, range(connections)))


class Writer(threading.Thread):
    """Changes each key at most once."""

    def __init__(self, address: str, keys: int) -> None:
        super().__init__(daemon=True)
        self._address, self._keys = address, keys
        self.written = self.failed = 0
        self.ended = threading.Event()

    def __enter__(self) -> Writer:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ended.set()
        self.join()

    def run(self) -> None:
        client, began = Client(self._address), time.monotonic()
        for number in itertools.count():
            if self.ended.wait(max(0, began + number / WRITES_PER_SECOND - time.monotonic())):
                return
            self.written += 1
            self.failed += client.call(b"SET", key_of(number * 104_729 % self._keys), random.randbytes(VALUE_BYTES)) != b"+OK"


@contextlib.contextmanager
def step(what: str, cluster: Cluster, budget_mib: int = BUDGET_MIB) -> Iterator[None]:
    began = time.monotonic()
    yield
    peak = max(node.peak_mib() for node in cluster.nodes)
    print(f"{what}: {time.monotonic() - began:.0f} s; the peak of memory is {peak} of {budget_mib} MiB", flush=True)


def join(cluster: Cluster, addresses: list[str]) -> None:
    for address in addresses:
        cluster.add_node(address)
    cluster.administer("cluster", "commit", *(f"--join=node-{address}" for address in addresses), "--wait")


def replace_last(cluster: Cluster, address: str) -> None:
    lost = cluster.nodes.pop()
    lost.kill()
    shutil.rmtree(lost.data_directory)
    wait_until(lambda: cluster.nodes[0].metric("dynamo_membership_nodes_up") <= len(cluster.nodes))
    cluster.add_node(address)
    cluster.administer("cluster", "replace", f"node-{lost.address}", f"node-{address}", "--yes", "--wait")


def await_rest(nodes: list[Node]) -> None:
    """Until anti-entropy reads no more than journals."""

    def rests() -> bool:
        before = sum(node.metric("dynamo_background_bytes_total") for node in nodes)
        time.sleep(15)
        return sum(node.metric("dynamo_background_bytes_total") for node in nodes) - before < 4 * MIB

    wait_until(rests, minutes=120)


def outage(cluster: Cluster, writer: Writer, seconds: float) -> None:
    *others, away = cluster.nodes
    away.kill()
    first = writer.written
    time.sleep(seconds)
    missed, before = writer.written - first, sum(node.metric("dynamo_background_bytes_total") for node in others)
    with step(f"an owner that has missed {missed} writes is current", cluster):
        away.start()
        wait_until(away.is_ready)
        wait_until(lambda: away.metric("dynamo_anti_entropy_keys_repaired_total") >= missed - 1, every=0.5, minutes=120)
    read = sum(node.metric("dynamo_background_bytes_total") for node in cluster.nodes) - before
    print(f"the three nodes have read or fetched {read / MIB:.1f} MiB: {read / missed:.0f} bytes for each missed write", flush=True)


def server_time(cluster: Cluster, writer: Writer, seconds: float) -> None:
    first, before = writer.written, cluster.processor_seconds()
    time.sleep(seconds)
    micros = (cluster.processor_seconds() - before) * 1e6 / (writer.written - first)
    print(f"{cluster.nodes[0].binaries}: {micros:.0f} us of server time for each write, with background work", flush=True)


def compare_with(old: pathlib.Path, cluster: Cluster, keys: int, seconds: float) -> None:
    for each in cluster.nodes:
        each.binaries = old
    cluster.restart(cluster.nodes)
    with Writer(cluster.nodes[0].address, keys) as writer:
        server_time(cluster, writer, seconds)


def partition(binaries: pathlib.Path, keys: int, outage_seconds: float, old: pathlib.Path | None) -> int:
    with Cluster(binaries, ["127.0.15.1"], 8, options=OPTIONS) as cluster, tempfile.TemporaryDirectory(prefix="dynamo-large-") as backups:
        with step(f"one node takes {keys} keys", cluster):
            fill("127.0.15.1", keys)
        print(f"tables: {cluster.nodes[0].table_bytes() / MIB:.0f} MiB", flush=True)
        with Writer("127.0.15.1", keys) as writer:
            with step("two nodes join", cluster):
                join(cluster, ["127.0.15.2", "127.0.15.3"])
            with step("the new owners have compared all keys with the others", cluster):
                await_rest(cluster.nodes)
            server_time(cluster, writer, outage_seconds / 5)
            outage(cluster, writer, outage_seconds)
            with step("a backup", cluster):
                cluster.administer("backup", "create", f"file://{backups}")
            with step("a wiped node is replaced", cluster):
                replace_last(cluster, "127.0.15.4")
        print(f"{writer.failed} of {writer.written} writes have failed", flush=True)
        if old is not None:
            compare_with(old, cluster, keys, outage_seconds)
    return 1 if writer.failed else 0


def node(binaries: pathlib.Path, gigabytes: float, seconds: float) -> int:
    value_bytes = 4096
    options = ("--memory-budget-bytes", f"{LARGE_NODE_BUDGET_MIB}MiB", "--sst-file-bytes", str(int(gigabytes * 1e9 / FILES)))
    with Cluster(binaries, ["127.0.15.9"], options=options) as cluster:
        only, keys = cluster.nodes[0], int(gigabytes * 1e9 / value_bytes)
        sized, began = ("--value-bytes", str(value_bytes), "--warm-up", "0"), time.monotonic()
        with step(f"the node takes {keys} keys", cluster, LARGE_NODE_BUDGET_MIB):
            stores.store_of(binaries, [only], keys=keys).run(100, *sized, "--seconds", "0.1")
        rate = keys / (time.monotonic() - began) / 2
        print(f"tables: {only.table_bytes() / 1e9:.1f} GB in {len(list(only.data_directory.rglob('*.sst')))} files", flush=True)
        only.kill()
        began = time.monotonic()
        only.start()
        wait_until(only.is_ready)
        print(f"a start after a kill: {time.monotonic() - began:.1f} s", flush=True)
        with step("writes", cluster, LARGE_NODE_BUDGET_MIB):
            outcome = stores.store_of(binaries, [only], keys=keys).run(0, *sized, "--no-load", "--seconds", str(seconds), "--rate", str(rate))
    print(f"{rate:.0f} writes a second: {outcome['writes']}; {outcome['errors']} have failed")
    return 1 if outcome["errors"] else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("what", choices=["partition", "node"])
    parser.add_argument("--keys", type=int, default=19_000_000)
    parser.add_argument("--outage", type=float, default=600)
    parser.add_argument("--against", type=pathlib.Path)
    parser.add_argument("--gigabytes", type=float, default=30)
    parser.add_argument("--seconds", type=float, default=600)
    arguments = parser.parse_args()
    binaries = arguments.binaries.resolve()
    if arguments.what == "node":
        return node(binaries, arguments.gigabytes, arguments.seconds)
    return partition(binaries, arguments.keys, arguments.outage, arguments.against)


if __name__ == "__main__":
    sys.exit(main())
