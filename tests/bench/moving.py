#!/usr/bin/env python3
"""Measures how fast data moves between real nodes.

usage: tests/bench/moving.py BINARIES [--objects N] [--partitions N] [--load] [--only WORD]...

BINARIES is the directory of dynamo-node, dynamoctl and dynamo-bench. Prints seconds, MiB/s and the processor seconds of all
nodes for each of these, with N objects of 1 KiB (default 300,000):

  join      a fourth node joins three; with --load, while clients send half as many operations as the four can do
  clean-up  until the old owners have deleted what has moved
  space     until they have compacted their tables, which they begin ten seconds later, and are idle
  backup    of the four nodes, to a folder
  restore   of it, into three new nodes
  hints     a node that was down gets two thirds as many objects, which it missed

The exit code is 1 if an operation of a client fails.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import os
import pathlib
import statistics
import sys
import tempfile
import time
from collections.abc import Callable

import stores
from harness.nodes import Cluster, Node, wait_until

MIB = 1 << 20
OBJECT_BYTES = 1024  # As dynamo-bench writes them.


def processor_seconds(nodes: list[Node]) -> list[float]:
    ticks = os.sysconf("SC_CLK_TCK")
    fields = [pathlib.Path(f"/proc/{node.pid}/stat").read_text().rpartition(")")[2].split() for node in nodes]
    return [(int(field[11]) + int(field[12])) / ticks for field in fields]


def measure(what: str, nodes: list[Node], work: Callable[[], float]) -> None:
    """`work` returns the bytes that it has moved."""
    before, began = processor_seconds(nodes), time.monotonic()
    moved = work()
    seconds = time.monotonic() - began
    used = [after - earlier for earlier, after in zip(before, processor_seconds(nodes), strict=False)]
    each = " + ".join(f"{one:.1f}" for one in used)
    print(f"{what}: {seconds:.1f} s, {moved / MIB / seconds:.1f} MiB/s, processor {sum(used):.1f} s ({each})", flush=True)


def table_bytes(nodes: list[Node]) -> int:
    return sum(node.table_bytes() for node in nodes)


def fill(binaries: pathlib.Path, nodes: list[Node], objects: int, bucket: str = "bench") -> None:
    stores.store_of(binaries, nodes, keys=objects).fill(bucket)


def wait_until_idle(nodes: list[Node]) -> None:
    """Until they compact no more what was written before."""

    def idle() -> bool:
        before = sum(processor_seconds(nodes))
        time.sleep(1)
        return sum(processor_seconds(nodes)) - before < 0.1

    wait_until(idle)


class Clients:
    """Send operations at a steady rate, in rounds of five seconds."""

    def __init__(self, binaries: pathlib.Path, nodes: list[Node], objects: int, rate: float) -> None:
        """`rate` 0: as fast as possible."""
        self._store = stores.store_of(binaries, nodes, keys=objects)
        self._rate = rate
        self.errors = 0

    def one_round(self) -> dict:
        result = self._store.run(50, "--no-load", "--connections", "64", "--seconds", "5", "--warm-up", "1", "--rate", str(self._rate))
        self.errors += result["errors"]
        return result

    def rounds(self) -> list[dict]:
        return [self.one_round() for _ in range(3)]

    def rounds_during(self, work: Callable[[], None]) -> list[dict]:
        with concurrent.futures.ThreadPoolExecutor() as threads:
            working = threads.submit(work)
            busy = [self.one_round()]
            while not working.done():
                busy.append(self.one_round())
            working.result()
        return busy


def half_of_capacity(binaries: pathlib.Path, objects: int) -> float:
    """Of four nodes: on the same processors they do less than three, which have every key."""
    with Cluster(binaries, [f"127.0.15.{number}" for number in range(1, 5)], options=()) as cluster:
        fill(binaries, cluster.nodes, objects)
        wait_until_idle(cluster.nodes)
        rate: float = Clients(binaries, cluster.nodes[:3], objects, 0).one_round()["operations_per_second"] / 2
    print(f"clients: {rate:.0f} operations a second, half of what four nodes can do", flush=True)
    return rate


def compare(*phases: list[dict]) -> None:
    """Prints the medians of the rounds before, during and after a join."""
    for kind in ("reads", "writes"):
        before, during, after = (statistics.median(one[kind]["p99_us"] for one in rounds) for rounds in phases)
        ratios = f"{during / before:.1f} times that of three nodes before, {during / after:.1f} times that of four afterwards"
        print(f"p99 of {kind}: {before:.0f}, {during:.0f} and {after:.0f} us; during the join {ratios}")


def join(cluster: Cluster, binaries: pathlib.Path, objects: int, rate: float) -> int:
    """Beside clients, unless their `rate` is 0. Returns how many operations of clients failed."""
    old, newcomer = cluster.nodes[:3], cluster.add_node("127.0.15.4")
    on_disks = table_bytes(old)

    def copy() -> float:
        cluster.administer("cluster", "join", f"node-{newcomer.address}", "--wait")
        return newcomer.metric("dynamo_transfer_bytes_total")

    def clean_up() -> float:
        moved = newcomer.metric("dynamo_transfer_objects_total")
        wait_until(lambda: sum(node.metric("dynamo_strays_dropped_total") for node in old) >= moved)
        return newcomer.metric("dynamo_transfer_bytes_total")

    def release() -> float:
        wait_until(lambda: sum(node.metric("dynamo_storage_ranges_to_release") for node in old) == 0)
        wait_until_idle(old)
        return newcomer.metric("dynamo_transfer_bytes_total")

    if not rate:
        measure("join", cluster.nodes, copy)
        measure("clean-up", cluster.nodes, clean_up)
        measure("space", cluster.nodes, release)
        print(f"tables of the old nodes: {on_disks / MIB:.0f} MiB before, {table_bytes(old) / MIB:.0f} MiB afterwards", flush=True)
        return 0
    clients = Clients(binaries, old, objects, rate)
    before = clients.rounds()
    during = clients.rounds_during(lambda: measure("join", cluster.nodes, copy))
    measure("clean-up", cluster.nodes, clean_up)
    measure("space", cluster.nodes, release)
    compare(before, during, clients.rounds())
    print(f"{clients.errors} operations failed")
    return clients.errors


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--objects", type=int, default=300_000)
    parser.add_argument("--partitions", type=int, default=256)
    parser.add_argument("--load", action="store_true")
    parser.add_argument("--only", action="append", choices=["join", "backup", "hints"])
    arguments = parser.parse_args()
    binaries, objects = arguments.binaries.resolve(), arguments.objects
    wanted = arguments.only or ["join", "backup", "hints"]
    failed, rate = 0, half_of_capacity(binaries, objects) if arguments.load else 0
    if "join" in wanted or "backup" in wanted:
        with tempfile.TemporaryDirectory(prefix="dynamo-moving-") as folder:
            url = f"file://{folder}/backups"
            pathlib.Path(folder, "backups").mkdir()
            with Cluster(binaries, [f"127.0.15.{number}" for number in range(1, 4)], arguments.partitions, options=()) as cluster:
                fill(binaries, cluster.nodes, objects)
                wait_until_idle(cluster.nodes)
                if "join" in wanted:
                    failed = join(cluster, binaries, objects, rate)
                if "backup" in wanted:

                    def back_up() -> float:
                        cluster.administer("backup", "create", url)
                        return objects * OBJECT_BYTES

                    measure("backup", cluster.nodes, back_up)
            if "backup" in wanted:
                with Cluster(binaries, [f"127.0.16.{number}" for number in range(1, 4)], options=()) as cluster:

                    def restore() -> float:
                        cluster.administer("backup", "restore", url)
                        return objects * OBJECT_BYTES

                    measure("restore", cluster.nodes, restore)
    if "hints" in wanted:
        with Cluster(binaries, [f"127.0.17.{number}" for number in range(1, 4)], options=()) as cluster:
            *others, away = cluster.nodes
            missed = objects * 2 // 3
            away.kill()
            time.sleep(5)
            fill(binaries, others, missed, "hints")

            def deliver() -> float:
                away.start()
                wait_until(lambda: sum(node.metric("dynamo_hints_pending") for node in others) == 0)
                return missed * OBJECT_BYTES

            measure("hints", others, deliver)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
