#!/usr/bin/env python3
"""Measures what HSET costs on a hash of 10 fields, and on one of 10,000.

usage: tests/bench/large_hashes.py [--faults] BINARIES   BINARIES is the directory of dynamo-node and dynamoctl

Prints the time until the reply, the processor time of all nodes and the bytes sent between them, per command. The exit
code is 1 if HSET takes more than 1.5 times as long on the large hash.

With --faults, eight clients change single fields of a hash of 8 MB while an owner pauses, restarts, or is replaced by a node that
joins. Prints their rate before each event and from 5 s after it, and the peak memory of a node. The exit code is 1 if a rate stays
below 80 %, or a node takes more than 1.5 times its memory budget.
"""

from __future__ import annotations

import os
import pathlib
import random
import signal
import statistics
import sys
import threading
import time

from harness.nodes import WITH_REDIS, Cluster, Node
from harness.redis_server import Client
from large_sets import ADDRESSES, bytes_between_nodes, processor_seconds

SMALL, LARGE = 10, 10_000
ROUNDS, COMMANDS = 15, 100
RATIO_MAX = 1.5
BUSY_FIELDS, BUSY_VALUE, BUSY_CLIENTS = 80_000, b"v" * 100, 8
BUDGET_MIB, BUDGET_RATIO_MAX, RATE_RATIO_MIN = 256, 1.5, 0.8
PAUSE_SECONDS, RECOVERY_SECONDS, WATCHED_SECONDS = 2, 5, 3
JOINING_ADDRESS = "127.0.12.4"
WORK = {
    "HSET": lambda name, number: [b"HSET", name, b"field-%d" % number, b"changed-%d" % number],
    "HGET": lambda name, number: [b"HGET", name, b"field-%d" % number],
    "HGETALL": lambda name, _: [b"HGETALL", name],
}


def build(client: Client, name: bytes, size: int) -> None:
    fields = [word for number in range(size) for word in (b"field-%d" % number, b"the value of field %d" % number)]
    (reply,) = client.run([[b"HSET", name, *fields]])
    if reply != size:
        raise RuntimeError(f"HSET of {size} fields: {reply!r}")


def cost(cluster: Cluster, client: Client, work: str, size: int) -> tuple[float, float, float]:
    """Returns microseconds, microseconds of processor time, and bytes, per command."""
    commands = [WORK[work](b"hash-%d" % size, size * number // COMMANDS) for number in range(COMMANDS)]
    seconds, sent, began = processor_seconds(cluster), bytes_between_nodes(), time.monotonic()
    times = []
    for command in commands:
        client.run([command])
        times.append(time.monotonic() - began)
        began = time.monotonic()
    busy = processor_seconds(cluster) - seconds
    return 1e6 * statistics.median(times), 1e6 * busy / COMMANDS, (bytes_between_nodes() - sent) / COMMANDS


def measure(cluster: Cluster) -> bool:
    client = Client(ADDRESSES[0])
    for size in (SMALL, LARGE):
        build(client, b"hash-%d" % size, size)
    ratios = {}
    for work in WORK:
        costs = {size: [] for size in (SMALL, LARGE)}  # type: dict[int, list[tuple[float, float, float]]]
        for _ in range(ROUNDS if work != "HGETALL" else 1):
            for size, rounds in costs.items():
                rounds.append(cost(cluster, client, work, size))
        medians = {size: [statistics.median(values) for values in zip(*rounds, strict=False)] for size, rounds in costs.items()}
        for size, (waited, busy, sent) in medians.items():
            print(f"{work:7} of {size:6,} fields: {waited:6.0f} µs, {busy:6.0f} µs of processor time, {sent:7.0f} bytes between nodes")
        ratios[work] = medians[LARGE][0] / medians[SMALL][0]
    print(f"ratio of HSET: {ratios['HSET']:.2f}; the limit is {RATIO_MAX}")
    return ratios["HSET"] <= RATIO_MAX


class Writers:
    """Clients that change random fields of one hash while the `with` block runs."""

    def __init__(self, address: str) -> None:
        self._written = [0] * BUSY_CLIENTS
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._write, args=(Client(address), i)) for i in range(BUSY_CLIENTS)]

    def __enter__(self) -> Writers:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _write(self, client: Client, index: int) -> None:
        while not self._stop.is_set():
            (reply,) = client.run([[b"HSET", b"busy", b"%d" % random.randrange(BUSY_FIELDS), random.randbytes(len(BUSY_VALUE))]])
            self._written[index] += reply == 0

    def watch(self, cluster: Cluster) -> tuple[float, float]:
        """Returns writes per second, and microseconds of the nodes' processor time per write."""
        before, seconds = sum(self._written), processor_seconds(cluster)
        time.sleep(WATCHED_SECONDS)
        written = sum(self._written) - before
        return written / WATCHED_SECONDS, 1e6 * (processor_seconds(cluster) - seconds) / max(written, 1)


def pause(_: Cluster, owner: Node) -> None:
    os.kill(owner.pid, signal.SIGSTOP)
    time.sleep(PAUSE_SECONDS)
    os.kill(owner.pid, signal.SIGCONT)


def restart(cluster: Cluster, owner: Node) -> None:
    cluster.restart([owner])


def join(cluster: Cluster, owner: Node) -> None:
    cluster.add_node(JOINING_ADDRESS)
    cluster.administer("cluster", "commit", "--join", f"node-{JOINING_ADDRESS}", "--leave", f"node-{owner.address}")


def coordinator_of_busy(cluster: Cluster) -> Node:
    for node in cluster.nodes:
        forwards = node.metric("dynamo_forwards_total")
        Client(node.address).run([[b"HSET", b"busy", b"0", BUSY_VALUE]])
        if node.metric("dynamo_forwards_total") == forwards:
            return node
    raise RuntimeError("each node has forwarded the command")


def measure_faults(cluster: Cluster) -> bool:
    client = Client(ADDRESSES[0])
    for first in range(0, BUSY_FIELDS, 2000):
        client.run([[b"HSET", b"busy", *(word for field in range(first, first + 2000) for word in (b"%d" % field, BUSY_VALUE))]])
    coordinator = coordinator_of_busy(cluster)
    owner = next(node for node in reversed(cluster.nodes) if node is not coordinator)
    good = True
    with Writers(coordinator.address) as writers:
        for event in (pause, restart, join):
            rate_before, busy_before = writers.watch(cluster)
            event(cluster, owner)
            time.sleep(RECOVERY_SECONDS)
            rate, busy = writers.watch(cluster)
            peak = max(map(Node.peak_mib, cluster.nodes))
            print(f"{event.__name__:7}: {rate_before:5.0f} HSET/s before, {rate:5.0f} after", end="; ")
            print(f"{busy_before:4.0f} and {busy:4.0f} µs of processor time each; at most {peak} MiB of {BUDGET_MIB}")
            good = good and rate >= RATE_RATIO_MIN * rate_before and peak <= BUDGET_RATIO_MAX * BUDGET_MIB
    return good


def main() -> int:
    faults = sys.argv[1:2] == ["--faults"]
    if len(sys.argv) != 2 + faults or not (pathlib.Path(sys.argv[-1]) / "dynamo-node").exists():
        print(__doc__, file=sys.stderr)
        return 2
    options = (*WITH_REDIS, "--memory-budget-bytes", f"{BUDGET_MIB}Mi") if faults else WITH_REDIS
    with Cluster(pathlib.Path(sys.argv[-1]).resolve(), ADDRESSES, options=options) as cluster:
        return 0 if (measure_faults if faults else measure)(cluster) else 1


if __name__ == "__main__":
    sys.exit(main())
