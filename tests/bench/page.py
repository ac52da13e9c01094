#!/usr/bin/env python3
"""Measures the figures of docs/performance.md in one run, and writes that page and its picture.

BINARIES is the directory of dynamo-node, dynamoctl and dynamo-bench. All stores run side by side and get the load in turn, so a host
that changes its speed affects them alike. compare.py --help describes the stores, and says how to install the peers.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import pathlib
import re
import statistics
import subprocess
import sys

import redis_exact
import rows
import wide
from harness import dynamodb_peers
from rows import Result
from stores import KEYS, Setup

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
MIXES = ("reads", "writes")
# The work, and for Dynamo and its peer the row of rows.py and what the store does.
PAIRS = (
    ("Objects", ("dynamo", "Dynamo, Riak protocol, R=W=2"), ("redis-synced", "Redis, each write synced and at one replica")),
    ("Cache", ("dynamo-redis", "Dynamo, Redis protocol, R=1, synced each second"), ("redis", "Redis, synced each second")),
    ("Linearizable keys", ("consistent", "Dynamo, consistent bucket type"), ("etcd", "etcd")),
    ("Table on a laptop", ("table-alone", "Dynamo, one node"), ("dynoxide", "Dynoxide, one process")),
)
# The row, the mix and the request.
COSTS = (
    ("https", "reads", "Read of an object over HTTP, with TLS and a user"),
    ("https", "writes", "Write of an object over HTTP, with TLS and a user"),
    ("table", "reads", "GetItem"),
    ("query", "reads", "Query of 100 items"),
    ("table", "writes", "Conditional PutItem"),
    ("table-index", "writes", "Conditional PutItem with a global index"),
    ("table-stream", "writes", "Conditional PutItem with a stream"),
    ("table-transaction-one", "writes", "Transaction of two items with one partition key"),
    ("table-transaction", "writes", "Transaction of two items in different partitions"),
)
PAGE = """# Performance

One command has measured the figures of all sections but the last, and has written them:

<!-- not run: takes minutes -->
```sh
tests/bench/page.py {arguments}
```

The stores and 64 connections share {cores} cores ({processor}) in one host. Each store has {keys:,} random values of 1 KiB, which fit in
memory. A store has three nodes and syncs each write, unless its row says otherwise. The stores get the load in turn, and each figure is
the median of {rounds} rounds. *Server time* is the processor time of all nodes together for one request.

Rates on separate machines will differ, so compare the rows, and plan by the server time. [Further measurements](reference/measurements.md)
cover large data, changes of leaders, neighbours, sites and faults.

## Beside other stores

![The reads and writes a second of each store in the table below](performance.svg)

| Work | Store | Reads/s | Server time | Writes/s | Server time |
| --- | --- | ---: | ---: | ---: | ---: |
{pairs}

The writes of linearizable keys and of the table are conditional. The peers are {versions}.

## Figures to plan by

| Request | Server time | Range of the rounds | Cores for 1,000 a second |
| --- | ---: | ---: | ---: |
{costs}

The server time of a write includes its flushes, but the rounds are too short to include most compactions. The
[production checklist](production.md#size) adds a reserve for them, and turns these figures into nodes, memory and disks.

## Redis commands

Here one client sends each request to the [default Redis database](redis.md) after the reply to the last one, so no two requests share a
flush. Redis has two replicas, syncs each write, and waits for one replica with `WAIT`. The values have 100 bytes, and the keys of a request
lie in different partitions. `tests/bench/redis_exact.py` measures this table alone.

{redis_commands}
"""

Runs = dict[tuple[str, str], list[Result]]


def measure_in_turn(setup: Setup, rounds: int, seconds: float) -> Runs:
    runs: Runs = {(name, mix): [] for _, *stores in PAIRS for name, _ in stores for mix in MIXES}
    runs |= {(name, mix): [] for name, mix, _ in COSTS}
    names = list(dict.fromkeys(name for name, _ in runs))
    with contextlib.ExitStack() as running:
        stores = {}
        for number, name in enumerate(names):
            stores[name] = running.enter_context(rows.ROWS[name](dataclasses.replace(setup, network=f"127.0.{100 + number}")))
            stores[name].prepare()
        for mix in MIXES:
            turns = [name for name in names if (name, mix) in runs]
            for _ in range(rounds):
                for name in turns:
                    runs[name, mix].append(rows.measure(name, stores[name], mix, rows.CONNECTIONS, seconds))
                turns.reverse()
        for name in names:
            rows.charge_compactions(stores[name], runs.get((name, "writes"), []), whole_cycles=False)
    return runs


def rate(results: list[Result]) -> float:
    return float(f"{statistics.median(result.per_second for result in results):.3g}")


def server_us(results: list[Result]) -> float:
    return statistics.median(result.cpu_us for result in results)


def table_of_pairs(runs: Runs) -> str:
    lines = []
    for work, *stores in PAIRS:
        for first_cell, (name, title) in zip((work, ""), stores, strict=False):
            figures = (f"{rate(runs[name, mix]):,.0f} | {server_us(runs[name, mix]):,.0f} µs" for mix in MIXES)
            lines.append(f"| {first_cell} | {title} | {' | '.join(figures)} |")
    return "\n".join(lines)


def table_of_costs(runs: Runs) -> str:
    lines = []
    for name, mix, request in COSTS:
        times, median = [result.cpu_us for result in runs[name, mix]], server_us(runs[name, mix])
        lines.append(f"| {request} | {median:,.0f} µs | {min(times):,.0f} to {max(times):,.0f} | {median / 1000:.2f} |")
    return "\n".join(lines)


def picture(runs: Runs) -> str:
    """A panel of bars for each mix, as SVG."""
    left, panel, parts = 330, 270, []
    for column, mix in enumerate(MIXES):
        x, most = left + panel * column, max(rate(runs[name, mix]) for _, *stores in PAIRS for name, _ in stores)
        parts.append(f'<text x="{x}" y="22" font-weight="bold">{mix.capitalize()} a second</text>')
        for group, (work, *stores) in enumerate(PAIRS):
            top = 34 + 66 * group
            parts.append(f'<text x="12" y="{top + 10}" font-weight="bold">{work}</text>' * (column == 0))
            for row, ((name, title), colour) in enumerate(zip(stores, ("#2b6cb0", "#a0aec0"), strict=False)):
                y, width = top + 16 + 20 * row, (panel - 70) * rate(runs[name, mix]) / most
                parts.append(f'<text x="12" y="{y + 12}">{title}</text>' * (column == 0))
                parts.append(f'<rect x="{x}" y="{y}" width="{width:.0f}" height="16" fill="{colour}"/>')
                parts.append(f'<text x="{x + width + 6:.0f}" y="{y + 12}">{rate(runs[name, mix]):,.0f}</text>')
    size = f'width="{left + 2 * panel}" height="{36 + 66 * len(PAIRS)}"'
    body = "\n".join(filter(None, parts))
    return f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">\n<rect {size} fill="#fff"/>\n{body}\n</svg>\n'


def version_of(program: str) -> str:
    return re.findall(r"\d+\.\d+\.\d+", subprocess.check_output([program, "--version"], text=True))[0]


def main() -> int:
    parser = rows.parser_with_setup(__doc__)
    parser.add_argument("--rounds", type=int, choices=range(1, 100), default=5, metavar="N")
    parser.add_argument("--seconds", type=rows.positive, default=1, help="of one run")
    arguments = parser.parse_args()
    try:
        dynoxide = dynamodb_peers.dynoxide(optimized=True)[0]
        versions = f"Redis {version_of('redis-server')}, etcd {version_of('etcd')} and Dynoxide {version_of(dynoxide)}"
    except FileNotFoundError as missing:
        parser.error(f"{missing.filename} is not in PATH; compare.py --help says how to install it")
    with rows.setup_of(parser, arguments) as setup:
        runs = measure_in_turn(setup, arguments.rounds, arguments.seconds)
    if failed := [f"{name}, {mix}" for (name, mix), results in runs.items() if any(result.errors for result in results)]:
        sys.exit(f"requests have failed, so the page is unchanged: {'; '.join(failed)}")
    redis_commands = redis_exact.table(redis_exact.measure_in_turn(arguments.binaries, arguments.rounds))
    processor = re.findall(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(), re.MULTILINE) or [os.uname().machine]
    page = PAGE.format(arguments=" ".join(sys.argv[1:]), cores=len(os.sched_getaffinity(0)), processor=processor[0], rounds=arguments.rounds,
                       keys=setup.scaled(KEYS), pairs=table_of_pairs(runs), costs=table_of_costs(runs), versions=versions,
                       redis_commands=redis_commands)
    wide.PAGE.write_text(page + "".join(wide.PAGE.read_text().partition(wide.HEADING)[1:]))
    (DOCS / "performance.svg").write_text(picture(runs))
    print(page)
    return 0


if __name__ == "__main__":
    sys.exit(main())
