#!/usr/bin/env python3
"""Shows that Redis keys that expire leave nothing on the disks: 5,000 new keys a second, which live for a minute.

usage: tests/bench/expiring_keys.py BINARIES [--minutes N]   BINARIES is the directory of dynamo-node and dynamoctl

Prints for each minute (default 20) the keys that were written and removed, and the size of a node's tables. The exit code is 1 if a
command fails, if the nodes fall behind by more than a tenth, or if the tables of the second half are half as large again as those of
the first.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import os
import pathlib
import sys
import time

from harness.nodes import Cluster
from harness.redis_server import Client

ADDRESSES = [f"127.0.19.{number}" for number in range(1, 4)]
RATE, PIPELINE, VALUE_BYTES = 5000, 100, 100


def write(address: str, minute: int, began: float) -> int:
    """This node's share of a minute's keys. Returns how many commands failed."""
    client, rate, failed = Client(address), RATE / len(ADDRESSES), 0
    for first in range(0, round(60 * rate), PIPELINE):
        time.sleep(max(0, began + 60 * minute + first / rate - time.monotonic()))
        keys = [f"{address}:{minute}:{first + number}".encode() for number in range(PIPELINE)]
        replies = client.run([[b"SET", key, os.urandom(VALUE_BYTES), b"EX", b"60"] for key in keys])
        failed += PIPELINE - replies.count(b"+OK")
    return failed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--minutes", type=int, default=20)
    arguments = parser.parse_args()
    if arguments.minutes < 2:
        parser.error("--minutes must be at least 2")
    sizes, failed = [], 0
    with Cluster(arguments.binaries.resolve(), ADDRESSES) as cluster, concurrent.futures.ThreadPoolExecutor() as threads:
        node, began = cluster.nodes[0], time.monotonic()
        for minute in range(arguments.minutes):
            writers = [threads.submit(write, address, minute, began) for address in ADDRESSES]
            failed += sum(writer.result() for writer in writers)
            sizes.append(node.table_bytes() >> 20)
            keys = f"{RATE * 60 * (minute + 1):,} keys written, {node.metric('dynamo_tombstones_reaped_total'):,.0f} removed"
            print(f"{time.monotonic() - began:.0f} s: {keys}, {sizes[-1]} MiB of tables, {failed} errors", flush=True)
        late = time.monotonic() - began > 1.1 * 60 * arguments.minutes
    half = len(sizes) // 2
    return 1 if failed or late or max(sizes[half:]) > 1.5 * max(sizes[:half]) else 0


if __name__ == "__main__":
    sys.exit(main())
