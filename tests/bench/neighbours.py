#!/usr/bin/env python3
"""Measures what heavy neighbours do to a table, and how soon `dynamoctl top` names them, on nine real nodes.

usage: tests/bench/neighbours.py BINARIES [--seconds N] [--only WORD]

One table, the victim, gets requests at a fixed twentieth of the capacity. Its neighbour in turn writes one key from 1,500
connections, runs 16 Scans, writes items of 400 KB, builds an index, runs long scripts, and reads large objects. The
victim's percentiles are divided by those beside an even load of half the capacity, which runs before and after. The exit
code is 1 if a request of the victim fails, or if a neighbour is not named within ten seconds.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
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

    def measure(self, table: str, **options: object) -> Json:
        return dict(json.loads(subprocess.check_output([*self._command("dynamodb", table, output="json", **options), "--no-load"])))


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


def build_and_drop_index(client: TableClient) -> None:
    def indexes() -> list[str]:
        return [index["IndexStatus"] for index in client.call("DescribeTable", TableName="scanned")["Table"].get("GlobalSecondaryIndexes", [])]

    client.add_index("scanned", "by-sort-key", sk="S")
    wait_until(lambda: indexes() == ["ACTIVE"], every=0.2)
    client.call("UpdateTable", TableName="scanned", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-sort-key"}}])
    wait_until(lambda: not indexes(), every=0.2)


def percentiles(outcome: Json) -> list[float]:
    """In milliseconds: the 99th and the 99.9th of reads, then of writes."""
    return [outcome[kind][quantile] / 1000 for kind in ("reads", "writes") for quantile in ("p99_us", "p999_us")]


def is_first(name: str, top: Json) -> bool:
    """In its list. A bucket type must also have more requests in progress or more units than the victim, which is in another list."""
    victim = next((row for row in top["tables"] if row["name"] == "victim"), None)
    if victim is None:
        return False
    exceeds = any(row["inProgress"] > victim["inProgress"] or row["perSecond"]["readUnits"] > victim["perSecond"]["readUnits"]
                  for row in top["types"][:1] if row["name"] == name)  # fmt: skip
    return exceeds or top["tables"][0]["name"] == name


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--only", default="")
    arguments = parser.parse_args()
    binaries = arguments.binaries.resolve()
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
            ("an index", lambda: repeating(1, TableClient, build_and_drop_index),
             lambda seen: any(task["index"] == "by-sort-key" for task in seen["tasks"])),
            ("long scripts", lambda: repeating(16, Client, lambda client: client.call(b"EVAL", SCRIPT, b"1", b"key")),
             lambda seen: is_first("redis", seen)),
            ("large objects", loads.bench("riak", "large", keys=10, reads=100, value_bytes=4 << 20, connections=16),
             lambda seen: is_first("lww", seen)),
        ]  # fmt: skip
        for table in ("victim", "even"):
            loads.bench("dynamodb", table, keys=1000)
        capacity = loads.measure("even", keys=1000, connections=128, seconds=10)["operations_per_second"]
        even = loads.bench("dynamodb", "even", keys=1000, connections=128, rate=capacity / 2)

        def beside(load: Callable[[], AbstractContextManager[None]], is_named: Callable[[Json], bool]) -> tuple[Json, float]:
            """Returns the victim's figures, and the seconds until the load was named."""
            wait_until(lambda: all(row["name"] == "victim" for row in top()["tables"] + top()["types"]), every=1)
            began = time.monotonic()
            with load(), ThreadPoolExecutor(1) as pool:
                victim = pool.submit(loads.measure, "victim", keys=1000, connections=256, rate=capacity / 20, seconds=arguments.seconds)
                while not is_named(top()) and not victim.done():
                    time.sleep(0.5)
                seconds = time.monotonic() - began
                return victim.result(), seconds

        before = beside(even, lambda _: True)[0]
        results = {name: beside(load, is_named) for name, load, is_named in cases if arguments.only in name}
        after = beside(even, lambda _: True)[0]
    usual = [(one + other) / 2 for one, other in zip(percentiles(before), percentiles(after), strict=False)]
    print(f"capacity: {capacity:.0f} requests a second")
    print("neighbour | failed | reads: p99, p99.9 | writes: p99, p99.9 | named after")
    print(f"an even load | {before['errors'] + after['errors']} | " + ", ".join(f"{ms:.0f} ms" for ms in usual))
    for name, (victim, seconds) in results.items():
        ratios = ", ".join(f"{ms / usual_ms:.1f}" for ms, usual_ms in zip(percentiles(victim), usual, strict=False))
        print(f"{name} | {victim['errors']} {victim['first_error']}| {ratios} | {seconds:.1f} s")
    return 1 if any(victim["errors"] or seconds > NAMED_WITHIN_SECONDS for victim, seconds in results.values()) else 0


if __name__ == "__main__":
    sys.exit(main())
