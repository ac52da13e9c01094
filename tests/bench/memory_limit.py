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
import shlex
import subprocess
import sys
from collections.abc import Iterator

import large_data
import rows
import stores
import tables
from harness.nodes import Node
from stores import Setup

CGROUPS = pathlib.Path("/sys/fs/cgroup")
SAMPLE_INTERVAL = 0.05


def default_parent() -> pathlib.Path:
    """The memory cgroup of this process. In version 2 a cgroup with processes cannot limit children, so it is the nearest that can."""
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    paths = {controller: pathlib.Path(path.lstrip("/")) for _, controllers, path in lines for controller in controllers.split(",")}
    if "memory" in paths:
        return CGROUPS / "memory" / paths["memory"]
    for path in (paths[""], *paths[""].parents):
        if "memory" in (CGROUPS / path / "cgroup.subtree_control").read_text().split():
            return CGROUPS / path
    sys.exit("no cgroup above this process gives its children the memory controller; name one with --cgroup")


class Cgroup:
    def __init__(self, folder: pathlib.Path, limit: int) -> None:
        self.peak_anonymous = 0
        self._folder = folder
        self._version_2 = (folder / "memory.max").exists()
        (folder / ("memory.max" if self._version_2 else "memory.limit_in_bytes")).write_text(str(limit))
        swap = folder / ("memory.swap.max" if self._version_2 else "memory.swappiness")
        if swap.exists():
            swap.write_text("0")

    def _counter(self, file: str, name: str) -> int:
        words = (self._folder / file).read_text().split()
        return int(words[words.index(name) + 1])

    def sample(self) -> None:
        self.peak_anonymous = max(self.peak_anonymous, self._counter("memory.stat", "anon" if self._version_2 else "rss"))

    def has_killed(self) -> bool:
        return self._counter("memory.events" if self._version_2 else "memory.oom_control", "oom_kill") > 0


@contextlib.contextmanager
def confined(node: Node, parent: pathlib.Path, limit: int) -> Iterator[Cgroup]:
    """Makes the node start in a new cgroup. A process that is moved later leaves its memory in the old one."""
    folder = parent / f"dynamo-{os.getpid()}-{node.address}"
    folder.mkdir()
    try:
        wrapper = node.data_directory.with_name(f"{node.address}-bin") / "dynamo-node"
        wrapper.parent.mkdir()
        members, program = shlex.quote(str(folder / "cgroup.procs")), shlex.quote(str(node.binaries / "dynamo-node"))
        wrapper.write_text(f'#!/bin/sh\necho $$ >{members} && exec {program} "$@"\n')
        wrapper.chmod(0o755)
        node.binaries = wrapper.parent
        yield Cgroup(folder, limit)
    finally:
        folder.rmdir()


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
        for node, cgroup in zip(nodes, cgroups):
            peak = f"peak anonymous memory {cgroup.peak_anonymous / (1 << 20):.0f} of {arguments.limit_mib:.0f} MiB"
            print(f"{node.address}: {'KILLED' if cgroup.has_killed() else 'not killed'}, {peak}")
    return 0 if served else 1


if __name__ == "__main__":
    sys.exit(main())
