#!/usr/bin/env python3
"""Checks with real nodes that no request of `dynamo-bench --route ring` is forwarded.

usage: tests/bench/routing_test.py BINARIES
"""

from __future__ import annotations

import pathlib
import sys

import large_data
import stores

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "compat"))
from nodes import WITH_REDIS, Cluster, wait_until  # noqa: E402

ADDRESSES = [f"127.0.43.{number}" for number in range(1, 4)]


def forwards(store: stores.Store, *arguments: str) -> float:
    before = sum(node.metric("dynamo_forwards_total") for node in store.nodes)
    assert store.run(50, "--seconds", "0.1", "--warm-up", "0", "--connections", "6", *arguments)["errors"] == 0
    return sum(node.metric("dynamo_forwards_total") for node in store.nodes) - before


def main() -> None:
    binaries = pathlib.Path(sys.argv[1]).resolve()
    with Cluster(binaries, ADDRESSES, options=[*WITH_REDIS, *large_data.PATIENT]) as cluster:
        # With one copy, only the first owner may coordinate the write of an object.
        cluster.administer("type", "create", "single", "--policy", "lww", "--n", "1")
        wait_until(lambda: all(stores.sees_alive(node, cluster.nodes) for node in cluster.nodes))
        for protocol in stores.PORTS:
            store = stores.store_of(binaries, cluster.nodes[::-1], protocol, keys=300)
            store.bucket_type = "single"
            assert forwards(store) > 0, protocol
            assert forwards(store, *stores.ROUTED) == 0, protocol


if __name__ == "__main__":
    main()
