#!/usr/bin/env python3
"""Measures what adding one element costs: to sets of 100 elements, and to one of 100,000.

usage: tests/bench/large_sets.py BINARIES   BINARIES is the directory of dynamo-node and dynamoctl

Prints the processor time of all nodes and the bytes sent between them, per addition. The exit code is 1 if the large set
costs more than three times as much as the small ones.
"""

from __future__ import annotations

import http.client
import json
import pathlib
import re
import statistics
import subprocess
import sys
import time

from harness.nodes import HTTP_PORT, PEER_PORT, Cluster

ADDRESSES = ["127.0.12.1", "127.0.12.2", "127.0.12.3"]
SMALL, LARGE = 100, 100_000
BATCH = 10_000  # The most that a request can add.
ROUNDS, ADDITIONS = 9, 100
RATIO_MAX = 3


class Sets:
    """Adds elements through one node."""

    def __init__(self, address: str) -> None:
        self._http = http.client.HTTPConnection(address, HTTP_PORT, timeout=60)

    def add(self, name: str, elements: list[str]) -> None:
        self._http.request("POST", f"/types/sets/buckets/bench/datatypes/{name}", json.dumps({"add_all": elements}))
        answer = self._http.getresponse()
        text = answer.read().decode()
        if answer.status != 204:
            raise RuntimeError(f"adding to {name}: {answer.status} {text}")

    def build(self, name: str, size: int) -> None:
        for first in range(0, size, BATCH):
            self.add(name, [f"element-{number}" for number in range(first, min(first + BATCH, size))])


def processor_seconds(cluster: Cluster) -> float:
    # The clock of another process: see clock_getcpuclockid(3).
    return sum(time.clock_gettime((~node.pid << 3) | 2) for node in cluster.nodes)


def bytes_between_nodes() -> int:
    # A node's requests come from another address than it listens on.
    sockets = f"( src 127.0.12.0/24 and sport = :{PEER_PORT} ) or ( dst 127.0.12.0/24 and dport = :{PEER_PORT} )".split()
    return sum(map(int, re.findall(r"bytes_sent:(\d+)", subprocess.check_output(["ss", "-tinH", *sockets], text=True))))


def cost_of_addition(cluster: Cluster, sets: Sets, name: str, prefix: str) -> tuple[float, float]:
    """Returns microseconds and bytes."""
    seconds, sent = processor_seconds(cluster), bytes_between_nodes()
    for number in range(ADDITIONS):
        sets.add(name, [f"{prefix}-{number}"])
    return 1e6 * (processor_seconds(cluster) - seconds) / ADDITIONS, (bytes_between_nodes() - sent) / ADDITIONS


def measure(cluster: Cluster) -> bool:
    sets = Sets(ADDRESSES[0])
    began = time.monotonic()
    sets.build("large", LARGE)
    print(f"built a set of {LARGE:,} elements in {time.monotonic() - began:.1f} s")
    costs: dict[int, list[tuple[float, float]]] = {SMALL: [], LARGE: []}
    for turn in range(ROUNDS):
        # A new one each time, since it would grow.
        sets.build(f"small-{turn}", SMALL)
        costs[SMALL].append(cost_of_addition(cluster, sets, f"small-{turn}", f"round-{turn}"))
        costs[LARGE].append(cost_of_addition(cluster, sets, "large", f"round-{turn}"))
    medians = {size: [statistics.median(values) for values in zip(*rounds, strict=False)] for size, rounds in costs.items()}
    for size, (microseconds, sent) in medians.items():
        print(f"adding one element to {size:7,}: {microseconds:6.0f} µs of processor time, {sent:6.0f} bytes between nodes")
    ratios = [large / small for small, large in zip(medians[SMALL], medians[LARGE], strict=False)]
    print(f"ratio: {ratios[0]:.2f} in processor time, {ratios[1]:.2f} in bytes; the limit is {RATIO_MAX}")
    return all(ratio <= RATIO_MAX for ratio in ratios)


def main() -> int:
    if len(sys.argv) != 2 or not (pathlib.Path(sys.argv[1]) / "dynamo-node").exists():
        print(__doc__, file=sys.stderr)
        return 2
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES) as cluster:
        return 0 if measure(cluster) else 1


if __name__ == "__main__":
    sys.exit(main())
