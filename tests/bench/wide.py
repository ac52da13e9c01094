#!/usr/bin/env python3
"""Measures the server time of many requests through each API, beside MongoDB and beside an earlier build.

BINARIES is the directory of dynamo-node, dynamoctl and dynamo-bench. Each store has three nodes. The stores get each request in turn, first
through 64 connections for the server time, and then through one for the latency. The items are drawn anew for each run. The server time of a
write includes what follows it until the nodes are idle, and no figure includes what the nodes use when they are idle.

For --mongodb, run `micromamba create -p FOLDER -c conda-forge mongodb`, add FOLDER/bin to the end of PATH, and install pymongo from PyPI.
MongoDB is a replica set that acknowledges a write once a majority has synced it. All three members serve its plain reads.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import functools
import itertools
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

import replay
import rows
import stores
import table_requests
import tables
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, TableClient, attribute_definitions, key_schema, stream_of, table_with
from harness.nodes import CONSISTENT, WITH_REDIS, Cluster, wait_until
from harness.regions import ask
from table_requests import INDEXED_ATTRIBUTES, Request, Row, Table

CONNECTIONS, REQUESTS_OF_ONE_CONNECTION = 64, 200
# Within this time the nodes store their cursors and pull from each other. The log needs two rounds.
SECONDS_AFTER_WRITES, SECONDS_AFTER_LOGGED_WRITES = 12, 23
# A fill is followed by the trimming of the journals, too. The idle time has two whole rounds of the log.
SECONDS_AFTER_FILL, IDLE_SECONDS = 50, 20
OURS, BEFORE, MONGODB = "ours", "before", "MongoDB"
KEY_VALUE_APIS = {"riak": "Riak protocol", "http": "HTTP", "redis": "Redis"}  # By the protocol of dynamo-bench.
KEYS_BY_VALUE_BYTES = {100: 10_000, 1000: 10_000, 300_000: 100}

PAGE, HEADING = pathlib.Path(__file__).resolve().parents[2] / "docs" / "performance.md", "\n## Each request\n"
SECTION = """
This table has a command and a run of its own, so do not compare its times with those above:

<!-- not run: takes minutes -->
```sh
tests/bench/wide.py build/release/bin --mongodb --write-page
```

Each store has three nodes, and all share {cores} cores. The server time is measured with 64 connections, and the median latency with one. The server
time of a write includes what follows it until the nodes are idle. Each figure is the median of {rounds} rounds. An item has about 900 bytes of nested
attributes and a sort key, unless its row says otherwise.

The peer is a replica set of MongoDB {version} that acknowledges a write once a majority has synced it. All its members serve plain reads, and its
primary serves consistent ones. Its indexes are local and hold no copies of the items. In place of a stream and the log, it keeps the images for
change streams. A ratio below 1 means that Dynamo takes less time.

{table}
"""


@dataclasses.dataclass
class Server:
    pids: list[int]
    idle_share: float = 0  # Of a processor.

    def seconds(self) -> float:
        """Processor time beyond that of an idle server, since an arbitrary moment."""
        return sum(map(tables.process_seconds, self.pids)) - self.idle_share * time.monotonic()


@dataclasses.dataclass
class Load:
    """One request at one server."""

    server: Server
    # Takes the round and the number of connections. What it returns sends the requests, and gives their number and their median latency.
    prepare: Callable[[int, int], Callable[[], tuple[int, float]]]


@dataclasses.dataclass
class Figures:
    server_us: float
    latency_us: float


def table_loads(row: Row, servers: dict[str, Nodes | ReplicaSet]) -> dict[str, Load]:
    @functools.lru_cache(maxsize=1)
    def requests_of(_round: int, connections: int) -> list[Request]:
        count = row.requests if connections > 1 else min(REQUESTS_OF_ONE_CONNECTION, row.requests // 5)
        return [row.draw(row.table) for _ in range(count)]

    def prepare(store: Nodes | ReplicaSet, number: int, connections: int) -> Callable[[], tuple[int, float]]:
        requests = requests_of(number, connections)
        run = store.send(requests, connections)
        return lambda: (len(requests), run())

    return {name: Load(store.server, functools.partial(prepare, store)) for name, store in servers.items()}


@functools.cache
def fills_of(table: Table) -> list[Request]:
    return [table_requests.put(table, number) for number in range(table.items)]


class Nodes:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.server = cluster, Server([node.pid for node in cluster.nodes])

    def send(self, requests: list[Request], connections: int) -> Callable[[], float]:
        endpoints, frames = [(node.address, DYNAMODB_PORT) for node in self.cluster.nodes], [each.for_dynamodb() for each in requests]
        return lambda: replay.replay(replay.DYNAMODB, endpoints, frames, connections)

    def create(self, table: Table) -> None:
        definition = table_with(table, pk="S", sk="S")
        if table in (Table.INDEXED, Table.PRODUCTION):
            definition["AttributeDefinitions"] += attribute_definitions(**dict.fromkeys(INDEXED_ATTRIBUTES, "S"))
            definition["GlobalSecondaryIndexes"] = [
                {"IndexName": name, "KeySchema": key_schema(name), "Projection": {"ProjectionType": "ALL"}} for name in INDEXED_ATTRIBUTES
            ]
        TableClient(self.cluster.nodes[0].address).call("CreateTable", **definition, **(stream_of() if table == Table.PRODUCTION else {}))
        if table.items:
            self.send(fills_of(table), CONNECTIONS)()

    def start_log(self, folder: str) -> None:
        self.cluster.administer("backup", "log", f"file://{folder}")
        wait_until(lambda: bool(ask(self.cluster.nodes[0], "/backup-log")["window"]), every=0.5)

    def key_value_load(self, tools: pathlib.Path, protocol: str, value_bytes: int, reads: int) -> Load:
        store = stores.store_of(tools, self.cluster.nodes, protocol, KEYS_BY_VALUE_BYTES[value_bytes])
        store.arguments = ["--value-bytes", str(value_bytes), "--bucket", str(list(KEYS_BY_VALUE_BYTES).index(value_bytes)), "--warm-up", "0"]
        store.run(100, "--seconds", "0.1")

        def run(connections: int) -> tuple[int, float]:
            outcome = store.run(reads, "--no-load", "--connections", str(connections), "--seconds", "1" if connections > 1 else "0.2")
            if outcome["errors"]:
                raise RuntimeError(f"a request has failed: {outcome['first_error']}")
            done = outcome["reads" if reads else "writes"]
            return done["count"], done["p50_us"] / 1e6

        return Load(self.server, lambda _, connections: lambda: run(connections))


class ReplicaSet:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        import mongodb  # Only --mongodb needs its package.

        self._mongodb, self._addresses = mongodb, [f"127.0.99.{number}" for number in (1, 2, 3)]
        self.server = Server(stack.enter_context(mongodb.replica_set(self._addresses)))

    def send(self, requests: list[Request], connections: int) -> Callable[[], float]:
        commands = [each.command for each in requests if each.command]
        anywhere = commands[0].get("$readPreference") == {"mode": "nearest"}
        endpoints = [(address, self._mongodb.PORT) for address in self._addresses[: None if anywhere else 1]]
        frames = list(map(self._mongodb.request_of, commands))
        return lambda: replay.replay(self._mongodb.WIRE, endpoints, frames, connections)

    def create(self, table: Table) -> None:
        self._mongodb.run(self._addresses[0], {"create": table, "changeStreamPreAndPostImages": {"enabled": table == Table.PRODUCTION}})
        if table in (Table.INDEXED, Table.PRODUCTION):
            indexes = [{"name": name, "key": {name: 1}} for name in INDEXED_ATTRIBUTES]
            self._mongodb.run(self._addresses[0], {"createIndexes": table, "indexes": indexes})
        if table.items:
            self.send(fills_of(table), CONNECTIONS)()


def measure_idle_shares(servers: list[Server]) -> None:
    time.sleep(SECONDS_AFTER_FILL)
    before = [server.seconds() for server in servers]
    time.sleep(IDLE_SECONDS)
    for server, seconds in zip(servers, before, strict=True):
        server.idle_share = (server.seconds() - seconds) / IDLE_SECONDS


def measure(loads: dict[str, Load], rounds: int, seconds_after: float) -> dict[str, Figures]:
    """What a server uses between its turns and after the last one is added to the median of the turns."""
    began = {name: load.server.seconds() for name, load in loads.items()}
    turns: dict[str, list[tuple[float, int]]] = {name: [] for name in loads}
    for number in range(rounds):
        for name in list(loads)[:: -1 if number % 2 else 1]:
            run, before = loads[name].prepare(number, CONNECTIONS), loads[name].server.seconds()
            count, _ = run()
            turns[name].append((loads[name].server.seconds() - before, count))
    time.sleep(seconds_after)
    server_us = {}
    for name, own in turns.items():
        later = loads[name].server.seconds() - began[name] - sum(seconds for seconds, _ in own) if seconds_after else 0
        server_us[name] = 1e6 * (statistics.median(seconds / count for seconds, count in own) + later / sum(count for _, count in own))
    latencies = [{name: load.prepare(number, 1)()[1] for name, load in loads.items()} for number in range(rounds)]
    return {name: Figures(server_us[name], 1e6 * statistics.median(each[name] for each in latencies)) for name in loads}


def head_of(others: list[str]) -> str:
    columns = ["Server time", "Latency", *(f"{figure} over {name}" for name in others for figure in ("Server time", "Latency"))]
    return f"| Request | {' | '.join(columns)} |\n| --- |{' ---: |' * len(columns)}"


def line_of(request: str, figures: dict[str, Figures], others: list[str]) -> str:
    ours = figures[OURS]
    cells = [request, f"{ours.server_us:,.0f} µs", f"{ours.latency_us:,.0f} µs" if ours.latency_us else ""]
    for name in others:
        other = figures.get(name, Figures(0, 0))
        cells.append(f"{ours.server_us / other.server_us:.2f}" if other.server_us else "")
        cells.append(f"{ours.latency_us / other.latency_us:.2f}" if other.latency_us else "")
    return f"| {' | '.join(cells)} |"


def start_nodes(stack: contextlib.ExitStack, binaries: pathlib.Path, network: int) -> Nodes:
    addresses = [f"127.0.{network}.{number}" for number in (1, 2, 3)]
    options = [*WITH_DYNAMODB, *WITH_REDIS, "--shards", "1"]
    return Nodes(stack.enter_context(Cluster(binaries.resolve(), addresses, options=options, redis_type=CONSISTENT)))


def measure_all(builds: dict[str, pathlib.Path], arguments: argparse.Namespace) -> Iterator[tuple[str, dict[str, Figures]]]:
    """Gives each request with its figures by store, as soon as it is measured."""
    with contextlib.ExitStack() as stack:
        plain = {name: start_nodes(stack, binaries, 90 + place) for place, (name, binaries) in enumerate(builds.items())}
        logged = {name: start_nodes(stack, binaries, 95 + place) for place, (name, binaries) in enumerate(builds.items())}
        peers = {MONGODB: ReplicaSet(stack)} if arguments.mongodb else {}

        def stores_of(table: Table) -> dict[str, Nodes | ReplicaSet]:
            return {**(logged if table == Table.PRODUCTION else plain), **peers}

        chosen = [row for row in table_requests.ROWS if re.search(arguments.rows, row.name)]
        for table in {row.table for row in chosen} | {Table.PRODUCTION}:
            for store in stores_of(table).values():
                store.create(table)
        for nodes in logged.values():
            nodes.start_log(stack.enter_context(tempfile.TemporaryDirectory(prefix="dynamo-log-")))
        measure_idle_shares([store.server for store in (*plain.values(), *logged.values(), *peers.values())])
        yield "An idle second with the log", {name: Figures(1e6 * nodes.server.idle_share, 0) for name, nodes in logged.items()}

        for row in chosen:
            has_peer = row.draw(row.table).command is not None
            asked = {name: store for name, store in stores_of(row.table).items() if has_peer or name != MONGODB}
            after = SECONDS_AFTER_LOGGED_WRITES if row.table == Table.PRODUCTION else SECONDS_AFTER_WRITES
            yield row.name, measure(table_loads(row, asked), arguments.rounds, after if row.writes else 0)
        for verb, protocol, value_bytes in itertools.product(("read", "write"), KEY_VALUE_APIS, KEYS_BY_VALUE_BYTES):
            if re.search(arguments.rows, request := f"{KEY_VALUE_APIS[protocol]}: {verb} of {value_bytes:,} bytes"):
                reads = 100 if verb == "read" else 0
                loads = {name: nodes.key_value_load(builds[OURS], protocol, value_bytes, reads) for name, nodes in plain.items()}
                yield request, measure(loads, arguments.rounds, 0 if reads else SECONDS_AFTER_WRITES)


def write_section(lines: list[str], rounds: int) -> None:
    version = re.findall(r"\d+\.\d+", subprocess.check_output(["mongod", "--version"], text=True))[0]
    section = SECTION.format(version=version, cores=len(os.sched_getaffinity(0)), rounds=rounds, table="\n".join(lines))
    PAGE.write_text(PAGE.read_text().partition(HEADING)[0] + HEADING + section)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--before", type=pathlib.Path, metavar="BINARIES", help="also measure this build")
    parser.add_argument("--mongodb", action="store_true", help="also measure MongoDB")
    parser.add_argument("--rows", default="", metavar="PATTERN", help="measure only the requests whose names match")
    parser.add_argument("--rounds", type=int, choices=range(1, 100), default=3, metavar="N")
    parser.add_argument("--write-page", action="store_true", help="replace the last section of docs/performance.md")
    arguments = parser.parse_args()
    rows.require(parser, arguments.binaries, "dynamo-node", "dynamoctl", "dynamo-bench")
    if arguments.mongodb and not shutil.which("mongod"):
        parser.error("mongod is not in PATH; --help says how to install it")
    if arguments.write_page and (arguments.rows or not arguments.mongodb):
        parser.error("--write-page needs --mongodb and all rows")
    builds = {OURS: arguments.binaries} | ({BEFORE: arguments.before} if arguments.before else {})
    others = [MONGODB] * arguments.mongodb + list(builds)[1:]
    print(head_of(others))
    of_page = [head_of([MONGODB])]
    for request, figures in measure_all(builds, arguments):
        print(line_of(request, figures, others), flush=True)
        of_page.append(line_of(request, figures, [MONGODB]))
    if arguments.write_page:
        write_section(of_page, arguments.rounds)
    return 0


if __name__ == "__main__":
    sys.exit(main())
