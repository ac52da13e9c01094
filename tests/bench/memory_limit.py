#!/usr/bin/env python3
"""Checks that nodes survive a limit of memory that equals their budget, with ten times as much data.

BINARIES is the directory of dynamo-node, dynamoctl and dynamo-bench. Each of three nodes runs in a memory cgroup of its own (version 1
or 2) without swap, so the page cache counts towards its limit. Clients read and write through 64 connections, and anti-entropy runs as
shipped. Prints the rate, and for each node whether it was killed and its peak of anonymous memory. The exit code is 1 if a node ends
or a request fails. Creating cgroups usually needs root.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import os
import pathlib
import subprocess
import sys

import large_data
import rows
import stores
import tables
from harness.cgroups import Cgroup, confined, default_parent
from harness.nodes import Node
from stores import Setup

SAMPLE_INTERVAL = 0.05


def serves(setup: Setup, nodes: list[Node], cgroups: list[Cgroup], seconds: float) -> bool:
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool, large_data.running(nodes):
            store = stores.store_of(setup.tools, nodes, keys=setup.scaled(large_data.KEYS))
            load = pool.submit(store.run, 50, "--no-load", "--seconds", str(seconds), "--warm-up", "0")
            while concurrent.futures.wait([load], SAMPLE_INTERVAL).not_done:
                for cgroup in cgroups:
                    cgroup.sample()
            for node in nodes:
                node.check_alive()
            outcome = load.result()
    except (RuntimeError, OSError, subprocess.CalledProcessError) as error:
        print(f"the run ended early: {error}")
        return False
    rate = f"{outcome['operations_per_second']:,.0f} requests/s for {outcome['seconds']:.0f} s"
    latencies = f"p99 of reads {outcome['reads']['p99_us']} us, of writes {outcome['writes']['p99_us']} us"
    print(f"{rate}, {outcome['errors']} errors, {latencies}, {outcome.get('disk_reads_per_operation', 0):.2f} disk reads for a request")
    return not outcome["errors"]


def main() -> int:
    parser = rows.parser_with_setup(__doc__)
    parser.add_argument("--seconds", type=rows.positive, default=300)
    parser.add_argument("--limit-mib", type=rows.positive, default=large_data.BUDGET >> 20, help="default: the budget, %(default)s")
    parser.add_argument("--cgroup", type=pathlib.Path, metavar="FOLDER", help="the parent of the nodes' cgroups")
    arguments = parser.parse_args()
    parent = arguments.cgroup or default_parent()
    if not (parent / "cgroup.procs").exists() or not os.access(parent, os.W_OK):
        parser.error(f"cannot create cgroups in {parent}; run as root, or name another parent with --cgroup")
    with rows.setup_of(parser, arguments) as setup, large_data.OBJECTS.cloned(setup) as folder, contextlib.ExitStack() as stack:
        nodes = large_data.nodes_in(setup, folder, 3, large_data.WITH_BUDGET)
        cgroups = [stack.enter_context(confined(node, parent, int(arguments.limit_mib * (1 << 20)))) for node in nodes]
        tables.drop([folder])  # Pages that another process has read would not count towards the limit.
        served = serves(setup, nodes, cgroups, arguments.seconds)
        for node, cgroup in zip(nodes, cgroups, strict=False):
            peak = f"peak anonymous memory {cgroup.peak_anonymous / (1 << 20):.0f} of {arguments.limit_mib:.0f} MiB"
            print(f"{node.address}: {'KILLED' if cgroup.has_killed() else 'not killed'}, {peak}")
    return 0 if served else 1


if __name__ == "__main__":
    sys.exit(main())
