#!/usr/bin/env python3
"""Prints the server time of a build over that of an older one, for rows of compare.py.

BINARIES is the directory of the new dynamo-node, dynamoctl and dynamo-bench; OLD has the old dynamo-node and dynamoctl. The clusters of
both builds run side by side, without anti-entropy, and get the load in turn. A ratio is the median over the rounds, followed by its
range. The other columns are medians for one request, old / new, as compare.py explains them.

The old build fills the large data sets. In the rows that end in -ring, only the new build's client knows the ring.
"""

from __future__ import annotations

import argparse
import dataclasses
import pathlib
import statistics
import sys

import rows
import stores
from rows import Result
from stores import Setup

DEFAULT_ROWS = ["large", "large-cold", "6-nodes-ring", "12-nodes-ring", "2-shards", "all-at-once", "dynamo"]
OLD_NETWORK = "127.0.41"
# The field of Result and its decimal places, for each heading.
COLUMNS = {"CPU us": ("cpu_us", 0), "compact us": ("compaction_us", 0), "switches": ("thread_switches", 2), "disk reads": ("disk_reads", 2)}


def alternate(name: str, old: Setup, new: Setup, arguments: argparse.Namespace) -> list[list[Result]]:
    """Returns the runs of the old build, and those of the new."""
    results: list[list[Result]] = [[], []]
    with rows.ROWS[arguments.old_row or name.removesuffix("-ring")](old) as old_store, rows.ROWS[name](new) as new_store:
        builds = list(zip((old_store, new_store), results, strict=False))
        for store, _ in builds:
            store.prepare()
        for mix in (mix for mix in rows.mixes_of(new_store) if mix in arguments.mixes):
            for _ in range(arguments.rounds):
                for store, runs in builds:
                    runs.append(rows.measure(name, store, mix, rows.CONNECTIONS, arguments.seconds))
                builds.reverse()  # A host that gets steadily slower favours neither build.
        for store, runs in builds:
            rows.charge_compactions(store, runs, arguments.whole_cycles)
    return results


def show(old: list[Result], new: list[Result]) -> None:
    ratios = [after.cpu_us / before.cpu_us for before, after in zip(old, new, strict=False)]
    line = f"{new[0].store + ', ' + new[0].mix:22} {statistics.median(ratios):5.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    for field, places in COLUMNS.values():
        line += " / ".join(f"{statistics.median(getattr(run, field) for run in runs):.{places}f}" for runs in (old, new)).rjust(15)
    note = "  flushes only" if old[0].flushes_only or new[0].flushes_only else ""
    print(f"{line} {sum(run.errors for run in old + new):7}{note}", flush=True)


def main() -> int:
    parser = rows.parser_with_setup(__doc__)
    parser.add_argument("old", type=pathlib.Path)
    parser.add_argument("--only", nargs="+", choices=[name for name in rows.ROWS if name not in rows.PEERS], default=DEFAULT_ROWS, metavar="ROW")
    parser.add_argument("--old-row", choices=list(rows.ROWS), metavar="ROW", help="the old build runs this row instead of the same")
    parser.add_argument("--mixes", nargs="+", choices=["reads", "writes"], default=["reads", "writes"])
    parser.add_argument("--rounds", type=int, choices=range(1, 100), default=5, metavar="N")
    parser.add_argument("--seconds", type=rows.positive, default=1, help="of one run")
    parser.add_argument("--whole-cycles", action="store_true", help="as in compare.py")
    arguments = parser.parse_args()
    rows.require(parser, arguments.old, "dynamo-node", "dynamoctl")
    errors = 0
    with rows.setup_of(parser, arguments) as setup:
        new = dataclasses.replace(setup, filler=arguments.old.resolve(), options=stores.NO_ANTI_ENTROPY)
        old = dataclasses.replace(new, binaries=new.filler, network=OLD_NETWORK)
        print(f"{'row, load':22} {'new over old':>20}{''.join(heading.rjust(15) for heading in COLUMNS)}  errors", flush=True)
        for name in arguments.only:
            before, after = alternate(name, old, new, arguments)
            for mix in dict.fromkeys(run.mix for run in after):
                show([run for run in before if run.mix == mix], [run for run in after if run.mix == mix])
            errors += sum(run.errors for run in before + after)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
