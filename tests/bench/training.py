#!/usr/bin/env python3
"""Puts a cluster under the load that packaging/optimize compiles the node for. What does not run here is compiled for size.

usage: tests/bench/training.py BINARIES [--keys N] [--seconds S]

BINARIES is the directory of dynamo-node, dynamoctl and dynamo-bench. Clients read and write over each protocol, for S seconds each;
then a node joins, and a backup is made and restored. The exit code is 1 if an operation of a client fails.
"""

from __future__ import annotations

import argparse
import pathlib
import signal
import sys
import tempfile

import stores
from harness.nodes import Cluster


def serve_clients(binaries: pathlib.Path, cluster: Cluster, keys: int, seconds: float) -> int:
    """Returns how many operations failed."""
    failed = 0
    for protocol in stores.PORTS:
        store = stores.store_of(binaries, cluster.nodes, protocol, keys)
        store.fill()
        for reads, connections in ((100, 64), (50, 64), (50, 4)):
            load = ["--seconds", str(seconds / 3), "--warm-up", "0", "--connections", str(connections)]
            failed += store.run(reads, "--no-load", *load)["errors"]
    return failed


def stop(cluster: Cluster) -> None:
    """A node that is killed writes no counts."""
    for node in cluster.nodes:
        node.kill(signal.SIGTERM)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--keys", type=int, default=15_000)
    parser.add_argument("--seconds", type=float, default=3)
    arguments = parser.parse_args()
    binaries = arguments.binaries.resolve()
    with tempfile.TemporaryDirectory(prefix="dynamo-training-") as folder:
        with Cluster(binaries, stores.ADDRESSES) as cluster:
            failed = serve_clients(binaries, cluster, arguments.keys, arguments.seconds)
            cluster.administer("cluster", "join", f"node-{cluster.add_node('127.0.15.4').address}", "--wait")
            failed += serve_clients(binaries, cluster, arguments.keys, arguments.seconds)
            cluster.administer("backup", "create", f"file://{folder}")
            stop(cluster)
        with Cluster(binaries, stores.ADDRESSES) as cluster:
            cluster.administer("backup", "restore", f"file://{folder}")
            stop(cluster)
    print(f"{failed} operations failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
