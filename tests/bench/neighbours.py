#!/usr/bin/env python3
"""Measures how soon `dynamoctl top` names the cause of a load, on nine real nodes.

usage: tests/bench/neighbours.py BINARIES

One table gets requests at a fixed rate. Its neighbour in turn writes one key from 1,500 connections, runs 16 Scans, writes
items of 400 KB, builds an index, runs long scripts, and reads large objects. The exit code is 1 if one of these is not
named within ten seconds.
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from typing import Any

import stores
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient
from harness.nodes import PB_PORT, WITH_REDIS, Cluster, wait_until
from harness.redis_server import Client

ADDRESSES = [f"{stores.NETWORK}.{number}" for number in range(11, 20)]
NAMED_WITHIN_SECONDS = 10
SCRIPT = b"local sum = 0 for i = 1, 500000 do sum = sum + i end return sum"


class Loads:
    def __init__(self, binaries: pathlib.Path) -> None:
        self._binaries = binaries

    def _command(self, protocol: str, bucket: str, **options: object) -> list[str]:
        port = DYNAMODB_PORT if protocol == "dynamodb" else PB_PORT
        options |= {"protocol": protocol, "bucket": bucket, "endpoints": ",".join(f"{address}:{port}" for address in ADDRESSES), "warm_up": 0}
        return [str(self._binaries / "dynamo-bench"), "--quiet", *(f"--{name.replace('_', '-')}={value}" for name, value in options.items())]

    def bench(self, protocol: str, bucket: str, **options: object) -> Callable[[], AbstractContextManager[None]]:
        """Writes the keys now. The load runs while the context of the returned function is open."""
        subprocess.run(self._command(protocol, bucket, **options | {"seconds": 0.1, "connections": 8}), check=True, capture_output=True)

        @contextlib.contextmanager
        def running() -> Iterator[None]:
            with subprocess.Popen([*self._command(protocol, bucket, seconds=3600, **options), "--no-load"], stdout=subprocess.DEVNULL) as load:
                try:
                    yield
                finally:
                    load.kill()

        return running


@contextlib.contextmanager
def repeating(clients: int, connect: Callable[[str], Any], request: Callable[[Any], object]) -> Iterator[None]:
    ended = threading.Event()

    def repeat(number: int) -> None:
        client = connect(ADDRESSES[number % len(ADDRESSES)])
        while not ended.is_set():
            request(client)

    threads = [threading.Thread(target=repeat, args=(number,)) for number in range(clients)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join()


@contextlib.contextmanager
def building_an_index(table: str) -> Iterator[None]:
    adding = threading.Thread(target=lambda: TableClient(ADDRESSES[0]).add_index(table, "by-tag", tag="S"))
    adding.start()
    yield
    adding.join()


def rows_of(top: Json) -> list[Json]:
    return list(top["tables"] + top["types"])


def is_first(name: str, top: Json) -> bool:
    """In its list. A bucket type must also have more requests in progress or more units than the victim, which is in another list."""
    victim = next(row for row in top["tables"] if row["name"] == "victim")
    exceeds = any(row["inProgress"] > victim["inProgress"] or row["perSecond"]["readUnits"] > victim["perSecond"]["readUnits"]
                  for row in top["types"][:1] if row["name"] == name)  # fmt: skip
    return exceeds or top["tables"][0]["name"] == name


def main() -> int:
    binaries = pathlib.Path(sys.argv[1]).resolve()
    with Cluster(binaries, ADDRESSES, options=(*WITH_DYNAMODB, *WITH_REDIS, "--shards", "1")) as cluster:

        def top() -> Json:
            return dict(json.loads(cluster.administer("top", "-o", "json")))

        loads, scan = Loads(binaries), {"TableName": "scanned", "Select": "COUNT"}
        loads.bench("dynamodb", "scanned", keys=10_000)
        cases: list[tuple[str, Callable[[], AbstractContextManager[None]], Callable[[Json], bool]]] = [
            ("one key from 1,500 connections", loads.bench("dynamodb", "hot", keys=1, reads=0, connections=1500),
             lambda seen: is_first("hot", seen) and seen["hotKeys"][0].get("table") == "hot"),
            ("16 Scans", lambda: repeating(16, TableClient, lambda client: client.send("Scan", scan)), lambda seen: is_first("scanned", seen)),
            ("items of 400 KB", loads.bench("dynamodb", "large", keys=50, reads=0, value_bytes=400_000, connections=32),
             lambda seen: is_first("large", seen)),
            ("an index", lambda: building_an_index("scanned"), lambda seen: any(task["index"] == "by-tag" for task in seen["tasks"])),
            ("long scripts", lambda: repeating(16, Client, lambda client: client.call(b"EVAL", SCRIPT, b"1", b"key")),
             lambda seen: is_first("redis", seen)),
            ("large objects", loads.bench("riak", "large", keys=10, reads=100, value_bytes=4 << 20, connections=16),
             lambda seen: is_first("lww", seen)),
        ]  # fmt: skip
        longest = 0.0
        with loads.bench("dynamodb", "victim", keys=1000, rate=100)():
            for name, load, is_named in cases:
                wait_until(lambda: [row["name"] for row in rows_of(top())] == ["victim"], every=1)
                began = time.monotonic()
                with load():
                    while not is_named(top()) and time.monotonic() < began + 3 * NAMED_WITHIN_SECONDS:
                        time.sleep(0.5)
                    seconds = time.monotonic() - began
                print(f"{name}: named after {seconds:.1f} s", flush=True)
                longest = max(longest, seconds)
    return 0 if longest <= NAMED_WITHIN_SECONDS else 1


if __name__ == "__main__":
    sys.exit(main())
