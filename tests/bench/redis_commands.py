#!/usr/bin/env python3
"""Compares the server time of Redis commands in two builds, in runs that take turns.

usage: tests/bench/redis_commands.py BEFORE AFTER [--rounds N]   Each is a directory of dynamo-node and dynamoctl. Needs redis-benchmark.

Prints for each load the median of the processor time that three nodes need for one command, and the median ratio of neighbouring runs.
"""

from __future__ import annotations

import argparse
import os
import pathlib
import statistics
import subprocess
import sys

from harness.nodes import Cluster

COMMANDS, KEYS, VALUE = 30_000, 10_000, "v" * 100
SET, GET, INCR = ["SET", "s:__rand_int__", VALUE], ["GET", "s:__rand_int__"], ["INCR", "n:__rand_int__"]


def processor_seconds(cluster: Cluster) -> float:
    fields = [pathlib.Path(f"/proc/{node.pid}/stat").read_text().rsplit(")", 1)[1].split() for node in cluster.nodes]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf("SC_CLK_TCK")


def microseconds(cluster: Cluster, arguments: list[str], commands: int = COMMANDS) -> float:
    before = processor_seconds(cluster)
    benchmark = ["redis-benchmark", "-h", cluster.nodes[0].address, "-n", str(commands), "-r", str(KEYS), "-q", *arguments]
    subprocess.run(benchmark, check=True, capture_output=True)
    return (processor_seconds(cluster) - before) / commands * 1e6


def after_restart(cluster: Cluster) -> float:
    """Most of these SETs meet a key that is not in memory."""
    cluster.restart(cluster.nodes)
    return microseconds(cluster, SET, KEYS // 2)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path, nargs=2)
    parser.add_argument("--rounds", type=int, default=5)
    arguments = parser.parse_args()
    loads = {
        "SET": lambda cluster: microseconds(cluster, SET),
        "GET": lambda cluster: microseconds(cluster, GET),
        "INCR": lambda cluster: microseconds(cluster, INCR),
        "SET, one connection, pipelines of 100 keys": lambda cluster: microseconds(cluster, ["-c", "1", "-P", "100", *SET], KEYS),
        "SET of keys on the disk": after_restart,
    }
    old, new = (Cluster(folder.resolve(), [f"127.0.{20 + i}.{n}" for n in (11, 12, 13)]) for i, folder in enumerate(arguments.binaries))
    with old, new:
        for cluster in old, new:
            microseconds(cluster, SET)
            microseconds(cluster, INCR)
        for name, load in loads.items():
            runs = [(load(old), load(new)) for _ in range(arguments.rounds)]
            before, after = (statistics.median(times) for times in zip(*runs, strict=True))
            print(f"{name}: {before:.0f} us before, {after:.0f} us after, {statistics.median(b / a for a, b in runs):.2f} times", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
