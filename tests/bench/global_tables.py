#!/usr/bin/env python3
"""Measures a global table at two sites of three nodes, 100 ms apart, and what global tables cost other tables.

BINARIES has dynamo-node, dynamoctl, dynamo-bench and chaos-packets. Needs root or sudo. The exit code is 1 if a figure exceeds its limit.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import pathlib
import statistics
import sys
import time

import backup_log
import moving
import stores
from backup_log import is_within
from harness.dynamodb_client import WITH_DYNAMODB, TableClient, stream_of, table_with
from harness.nodes import wait_until
from harness.regions import ONE_WAY_MS, Regions, enter_namespaces
from harness.replicas import add_replica

BUDGET_MIB, RATE, PARTITIONS = 256, 250, 64
VISIBLE_MS_MAX, P99_RATIO_MAX, OTHER_TABLES_RATIO_MAX = ONE_WAY_MS + 100, 1.2, 1.03
CUT = [("eu", "us"), ("us", "eu")]


class Bench:
    def __init__(self, regions: Regions, binaries: pathlib.Path, items: int) -> None:
        self.regions, self.eu, self.us = regions, regions.add("eu"), regions.add("us")
        regions.share("tables")
        self.client = TableClient(self.eu.nodes[0].address)
        self.client.create_table("global", pk="S", sk="S")
        self.client.call("CreateTable", **table_with("local", pk="S", sk="S") | stream_of())
        self.store = stores.store_of(binaries, self.eu.nodes, "dynamodb", items)

    def write(self, table: str, seconds: float, *more: str) -> dict[str, int]:
        outcome = self.store.run(0, "--no-load", f"--bucket={table}", "--warm-up=0", f"--seconds={seconds}", *more)
        if outcome["errors"]:
            raise RuntimeError(f"{outcome['errors']} writes have failed")
        return dict(outcome["writes"])

    def seed(self) -> None:
        self.store.fill("global")
        moving.wait_until_idle(self.eu.nodes)
        began = time.monotonic()
        add_replica(self.client, "global", "us")
        print(f"a replica of {self.store.keys:,} items of 1 KiB is active after {time.monotonic() - began:.1f} s", flush=True)
        wait_until(lambda: "table global: replicating" in self.us.administer("site", "status"), every=1)

    def visibility(self) -> bool:
        """Another client writes meanwhile, so that earlier batches are on their way."""
        reader, delays = TableClient(self.us.nodes[0].address), []
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            load = pool.submit(self.write, "global", 15, f"--rate={RATE}")
            while not load.done():
                key = {"pk": {"S": f"visible-{len(delays)}"}, "sk": {"S": "s"}}
                self.client.call("PutItem", TableName="global", Item=key)
                began = time.monotonic()
                wait_until(lambda: "Item" in reader.call("GetItem", TableName="global", Key=key), every=0.002)  # noqa: B023
                delays.append(1000 * (time.monotonic() - began))
            load.result()
        p99, more = statistics.quantiles(delays, n=100, method="inclusive")[-1], f"; median {statistics.median(delays):.0f}"
        return is_within("p99 of the milliseconds until the other site shows an item", p99, VISIBLE_MS_MAX, more)

    def latency(self, state: str) -> bool:
        """Both tables are written at once, and so under the same load of the processors."""
        self.regions.cut(CUT if state == "down" else [])
        with concurrent.futures.ThreadPoolExecutor() as threads:
            rounds = [list(threads.map(lambda name: self.write(name, 4, f"--rate={RATE}")["p99_us"], ("global", "local"))) for _ in range(5)]
        ratio = statistics.median(a / b for a, b in rounds)
        return is_within(f"p99 of writes with the link {state}, over that of a local table with a stream", ratio, P99_RATIO_MAX)

    def outage(self, seconds: float) -> bool:
        self.regions.cut([])
        self.regions.catch_up()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            load = pool.submit(self.write, "global", seconds)
            concurrent.futures.wait([load], seconds / 6)
            self.regions.cut(CUT)
            writes = load.result()["count"]
        self.regions.cut([])
        began = time.monotonic()
        self.regions.catch_up()
        more = f"; {writes:,} writes, caught up after {time.monotonic() - began:.0f} s"
        peak = max(node.peak_mib() for node in self.eu.nodes + self.us.nodes)
        return is_within("most MiB of a node, with a cut under full load", peak, BUDGET_MIB, more)


def compare_other_tables(binaries: pathlib.Path, old: pathlib.Path) -> bool:
    with contextlib.ExitStack() as running:
        networks = ((binaries, "127.0.64"), (old, "127.0.65"))
        subjects = [running.enter_context(backup_log.filled(programs, binaries, network, backup_log.KEYS)) for programs, network in networks]
        costs: list[list[float]] = [[], []]
        for turn in range(50):
            which = (turn + turn // 2) % 2
            before, count = subjects[which].server_seconds(), subjects[which].write(1)
            costs[which].append((subjects[which].server_seconds() - before) / count)
    ratio = statistics.median(new / earlier for new, earlier in zip(*costs, strict=False))
    return is_within("server time for a write to a table without replicas, over that of the old programs", ratio, OTHER_TABLES_RATIO_MAX)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--old", type=pathlib.Path, metavar="FOLDER", help="also compare with the dynamo-node and dynamoctl of this folder")
    parser.add_argument("--items", type=int, default=100_000)
    arguments = parser.parse_args()
    enter_namespaces()
    binaries = arguments.binaries.resolve()
    with Regions(binaries, PARTITIONS, [*WITH_DYNAMODB, "--memory-budget-bytes", f"{BUDGET_MIB}Mi"]) as regions:
        bench = Bench(regions, binaries, arguments.items)
        bench.seed()
        verdicts = [bench.visibility(), bench.latency("up"), bench.latency("down"), bench.outage(60)]
    if arguments.old:
        verdicts.append(compare_other_tables(binaries, arguments.old.resolve()))
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
