#!/usr/bin/env python3
"""Fills a table of one node, and measures the disk space, the bytes written, the pace of the fill, requests to the full table, and DeleteTable.

BINARIES is the directory of dynamo-node and dynamoctl. The items are the records of Debian's packages, as `apt-cache dumpavail` prints them,
in a shuffled order. Ten items share a partition key, and arrive at different times. An item's size is that of DynamoDB: names and values.
"""

from __future__ import annotations

import argparse
import collections
import contextlib
import dataclasses
import functools
import json
import pathlib
import random
import re
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import overload

import replay
import tables
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, TableClient
from harness.nodes import Cluster, Node, wait_until
from table_requests import Request, http_request

TABLE, COLLECTION, BATCH = "packages", 10, 25
FILL_CONNECTIONS, CONNECTIONS = 32, 64
REQUESTS_OF_A_ROUND = 20_000
SECONDS_AFTER_DELETE = 300


@functools.cache
def records() -> list[tuple[str, int]]:
    """The attributes of each package in JSON, and their size."""
    listed = subprocess.run(["apt-cache", "dumpavail"], capture_output=True, text=True, check=True).stdout
    packages = [dict(re.findall(r"^(\S+): (.*(?:\n .*)*)", record, re.MULTILINE)) for record in listed.strip().split("\n\n")]
    random.Random(1).shuffle(packages)
    attributes = [json.dumps({name: {"S": value} for name, value in fields.items()})[1:-1] for fields in packages]
    sizes = [sum(len((name + value).encode()) for name, value in fields.items()) for fields in packages]
    return list(zip(attributes, sizes, strict=True))


@dataclasses.dataclass(frozen=True)
class Items:
    count: int
    KEY_BYTES = len("pkaccount-00000000skorder-000000000")

    def partition_key(self, number: int) -> str:
        return f"account-{number % (self.count // COLLECTION):08}"

    def key(self, number: int) -> str:
        return f'"pk":{{"S":"{self.partition_key(number)}"}},"sk":{{"S":"order-{number:09}"}}'

    def item(self, number: int) -> str:
        return f"{{{self.key(number)},{records()[number % len(records())][0]}}}"

    def size(self) -> int:
        rounds, rest = divmod(self.count, len(records()))
        sizes = [size for _, size in records()]
        return rounds * sum(sizes) + sum(sizes[:rest]) + self.count * self.KEY_BYTES

    def get(self) -> bytes:
        return http_request("GetItem", f'{{"TableName":"{TABLE}","Key":{{{self.key(random.randrange(self.count))}}}}}')

    def query(self) -> bytes:
        values = {":pk": {"S": self.partition_key(random.randrange(self.count))}}
        return Request("Query", {"TableName": TABLE, "KeyConditionExpression": "pk = :pk", "ExpressionAttributeValues": values}).for_dynamodb()

    def put(self) -> bytes:
        return http_request("PutItem", f'{{"TableName":"{TABLE}","Item":{self.item(self.count + random.randrange(8 * self.count))}}}')


class Batches(Sequence[bytes]):
    """Makes each request when it is sent, which is when an earlier one has been answered."""

    def __init__(self, items: Items, numbers: range, sent_by_second: collections.Counter[int]) -> None:
        self._items, self._firsts, self._sent_by_second = items, numbers[::BATCH], sent_by_second

    def __len__(self) -> int:
        return len(self._firsts)

    @overload
    def __getitem__(self, index: int) -> bytes: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[bytes]: ...
    def __getitem__(self, index: int | slice) -> bytes | Sequence[bytes]:
        assert isinstance(index, int)
        first = self._firsts[index]
        self._sent_by_second[int(time.monotonic())] += BATCH
        puts = ",".join(f'{{"PutRequest":{{"Item":{self._items.item(number)}}}}}' for number in range(first, first + BATCH))
        return http_request("BatchWriteItem", f'{{"RequestItems":{{"{TABLE}":[{puts}]}}}}')


@dataclasses.dataclass
class Fill:
    items_by_second: list[int]
    written_bytes: int
    stored_bytes: int
    compaction_us: float  # For an item of the second half.
    peak_mib: int


def send(node: Node, requests: Sequence[bytes], connections: int) -> None:
    replay.replay(replay.DYNAMODB, [(node.address, DYNAMODB_PORT)], requests, connections)


def fill(node: Node, items: Items) -> Fill:
    TableClient(node.address).create_table(TABLE, pk="S", sk="S")
    sent = collections.Counter[int]()
    half = items.count // 2
    send(node, Batches(items, range(half), sent), FILL_CONNECTIONS)
    compacted_before = tables.compaction_seconds(node.pid)
    send(node, Batches(items, range(half, items.count), sent), FILL_CONNECTIONS)
    tables.settle([node.pid])
    written = int(re.findall(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{node.pid}/io").read_text(), re.MULTILINE)[0])
    compaction_us = 1e6 * (tables.compaction_seconds(node.pid) - compacted_before) / half
    return Fill([sent[second] for second in range(min(sent) + 1, max(sent))], written, node.table_bytes(), compaction_us, node.peak_mib())


@contextlib.contextmanager
def filled(binaries: pathlib.Path, address: str, folder: pathlib.Path, items: Items, budget: str) -> Iterator[tuple[Node, Fill]]:
    options = (*WITH_DYNAMODB, "--memory-budget-bytes", budget)
    cluster, noted = Cluster(binaries, [address], options=options), folder / "fill.json"
    node = cluster.nodes[0]
    node.data_directory = folder / "data"
    with contextlib.ExitStack() as stack:
        if noted.exists():
            node.start()
            wait_until(node.is_ready)
        else:
            stack.enter_context(cluster)
            noted.write_text(json.dumps(dataclasses.asdict(fill(node, items))))
        stack.callback(node.kill, signal.SIGTERM)
        yield node, Fill(**json.loads(noted.read_text()))


def figures_of_fill(done: Fill, items: Items) -> dict[str, float]:
    rates = done.items_by_second
    slowest = min(statistics.mean(rates[first : first + 10]) for first in range(max(len(rates) - 9, 1)))
    return {
        "bytes on disk for a byte": done.stored_bytes / items.size(),
        "bytes written for a byte": done.written_bytes / items.size(),
        "seconds of the fill": len(rates),
        "seconds without a write": rates.count(0),
        "median items a second": statistics.median(rates),
        "slowest ten seconds over the median": slowest / max(statistics.median(rates), 1),
        "peak of memory, MiB": done.peak_mib,
    }


def server_us(nodes: dict[str, Node], draw: Callable[[], bytes], rounds: int) -> dict[str, float]:
    """Without flushes and compactions. The nodes take turns."""
    measured: dict[str, list[float]] = {name: [] for name in nodes}
    for _ in range(rounds):
        requests = [draw() for _ in range(REQUESTS_OF_A_ROUND)]
        for name, node in nodes.items():
            before = tables.process_seconds(node.pid) - tables.compaction_seconds(node.pid)
            send(node, requests, CONNECTIONS)
            measured[name].append(1e6 * (tables.process_seconds(node.pid) - tables.compaction_seconds(node.pid) - before) / len(requests))
    return {name: statistics.median(times) for name, times in measured.items()}


def delete_table(node: Node) -> str:
    before, began = node.table_bytes(), time.monotonic()
    TableClient(node.address).call("DeleteTable", TableName=TABLE)
    while node.table_bytes() > before / 10 and time.monotonic() < began + SECONDS_AFTER_DELETE:
        time.sleep(1)
    return f"{time.monotonic() - began:.0f} s after DeleteTable, {node.table_bytes() / 1e6:.0f} of {before / 1e6:.0f} MB are left"


def print_row(label: str, figures: dict[str, float]) -> None:
    ratio = f"{figures['ours'] / figures['before']:10.2f}" if figures.get("before") else ""
    print(f"{label:40}{''.join(f'{figure:10.2f}' for figure in figures.values())}{ratio}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path, metavar="BINARIES")
    parser.add_argument("--before", type=pathlib.Path, help="the binaries of an earlier build, which gets the same requests")
    parser.add_argument("--gigabytes", type=float, default=10, help="of the items (default: %(default)s)")
    parser.add_argument("--memory-budget", default="512MiB", help="of each node (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=7, help="of each request (default: %(default)s)")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder that keeps the filled stores for the next run; the table is then not deleted")
    arguments = parser.parse_args()
    mean_bytes = statistics.mean(size for _, size in records()) + Items.KEY_BYTES
    items = Items((int(arguments.gigabytes * 1e9 / mean_bytes) // (2 * BATCH) + 1) * 2 * BATCH)
    print(f"{items.count:,} items of {mean_bytes:.0f} bytes, {items.size() / 1e9:.2f} GB", flush=True)

    builds = {"ours": arguments.binaries} | ({"before": arguments.before} if arguments.before else {})
    with contextlib.ExitStack() as stack:
        folder = arguments.keep or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="dynamo-disk-")))
        nodes, fills = dict[str, Node](), dict[str, Fill]()
        for number, (name, binaries) in enumerate(builds.items(), start=1):
            nodes[name], fills[name] = stack.enter_context(filled(binaries, f"127.0.97.{number}", folder / name, items, arguments.memory_budget))
        print(f"{'':40}{''.join(f'{name:>10}' for name in builds)}")
        figures = {name: figures_of_fill(done, items) for name, done in fills.items()}
        for label in figures["ours"]:
            print_row(label, {name: figures[name][label] for name in builds})
        tables.settle([node.pid for node in nodes.values()])
        tables.cache([node.data_directory for node in nodes.values()])
        print_row("GetItem, us", server_us(nodes, items.get, arguments.rounds))
        print_row("Query of ten items, us", server_us(nodes, items.query, arguments.rounds))
        puts = server_us(nodes, items.put, arguments.rounds)
        print_row("PutItem with its compactions, us", {name: us + fills[name].compaction_us for name, us in puts.items()})
        if not arguments.keep:
            print(delete_table(nodes["ours"]))


if __name__ == "__main__":
    main()
