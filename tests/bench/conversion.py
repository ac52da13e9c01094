#!/usr/bin/env python3
"""Upgrades three nodes of release 0.3.0 under load, and kills each node while it converts its tables.

BINARIES and BEFORE are the directories of dynamo-node and dynamoctl. A client repeats a request only at another node, and only if its own node
is being restarted. The exit code is 1 if any other request fails, if an item or an owner differs afterwards, or if BEFORE opens a converted store.
"""

from __future__ import annotations

import argparse
import http.client
import pathlib
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import disk
import tables
from harness.dynamodb_client import WITH_DYNAMODB, Json, Refused, TableClient
from harness.nodes import Cluster, Node, wait_until
from harness.regions import ask

TABLE, PARTITIONS, WRITERS, KILLS_OF_A_NODE = "packages", 256, 4, 2
TEXT_BYTES = 3500
TO_CONVERT = "dynamo_storage_partitions_to_convert"


class Table:
    """Knows what each item must be. Only one writer changes an item."""

    def __init__(self, items: int) -> None:
        self.versions = [0] * items  # Negative: deleted.
        self._text = " ".join(attributes for attributes, _ in disk.records()).replace('"', "")

    def key(self, number: int) -> Json:
        return {"pk": {"S": f"account-{number // 10}"}, "sk": {"S": str(number)}}

    def item(self, number: int) -> Json | None:
        if (version := self.versions[number]) < 0:
            return None
        first = (number * TEXT_BYTES + version) % (len(self._text) - TEXT_BYTES)
        return self.key(number) | {"text": {"S": self._text[first : first + TEXT_BYTES]}}

    def fill(self, node: Node, numbers: range) -> None:
        client = TableClient(node.address, timeout=600)
        for first in range(0, len(numbers), disk.BATCH):
            left: Json | None = {TABLE: [{"PutRequest": {"Item": self.item(number)}} for number in numbers[first : first + disk.BATCH]]}
            while left:
                answer = client.send("BatchWriteItem", {"RequestItems": left})
                left = left if "error" in answer else answer.get("UnprocessedItems")

    def count_differences(self, node: Node) -> int:
        right = wrong = 0
        for page in TableClient(node.address).pages("Scan", TableName=TABLE, ConsistentRead=True):
            equal = sum(item == self.item(int(item["sk"]["S"])) for item in page["Items"])
            right, wrong = right + equal, wrong + len(page["Items"]) - equal
        return wrong + sum(version >= 0 for version in self.versions) - right


class Load:
    def __init__(self, table: Table, nodes: list[Node]) -> None:
        self._table, self._nodes = table, nodes
        self._restarts = dict.fromkeys(nodes, 0)  # Odd while the node is being restarted.
        self.ended = threading.Event()
        self.answered, self.repeated = 0, 0
        self.failures: list[str] = []

    def restart(self, node: Node, how: signal.Signals) -> None:
        self._restarts[node] += 1
        node.kill(how)
        node.start()
        wait_until(node.is_ready)
        self._restarts[node] += 1

    def run(self, writer: int) -> None:
        versions = self._table.versions
        while not self.ended.wait(0.02):
            number = random.randrange(writer, len(versions), WRITERS)
            key = self._table.key(number)
            if self._call("GetItem", Key=key, ConsistentRead=True).get("Item") != self._table.item(number):
                self.failures.append(f"item {number} is wrong")
            versions[number] = (abs(versions[number]) + 1) * random.choice([1, 1, 1, -1])
            if item := self._table.item(number):
                self._call("PutItem", Item=item)
            else:
                self._call("DeleteItem", Key=key)

    def _call(self, operation: str, **request: object) -> Json:
        while True:
            node = random.choice(self._nodes)
            if (restarts := self._restarts[node]) % 2:
                continue
            try:
                answer = TableClient(node.address).call(operation, TableName=TABLE, **request)
            except (Refused, OSError, http.client.HTTPException) as error:
                self.repeated += 1
                if self._restarts[node] == restarts:
                    self.failures.append(f"{operation}: {error!r}")
            else:
                self.answered += 1
                return answer


def is_converting(node: Node) -> bool:
    return node.metric(TO_CONVERT) > 0


def upgrade(nodes: list[Node], binaries: pathlib.Path, load: Load) -> Iterator[str]:
    for node in nodes:
        node.binaries = binaries
        node.options += ["--upgrade-final-after-ms", "5000"]
        load.restart(node, signal.SIGTERM)
        time.sleep(10)
    wait_until(lambda: all(map(has_stubs, nodes)))
    began = time.monotonic()
    for node in nodes * KILLS_OF_A_NODE:
        yield f"{node.address} is killed with {node.metric(TO_CONVERT):.0f} partitions to convert"
        load.restart(node, signal.SIGKILL)
        time.sleep(10)
    wait_until(lambda: not any(map(is_converting, nodes)), every=1, minutes=60)
    yield f"the conversion has taken {time.monotonic() - began:.0f} s"


def has_stubs(node: Node) -> bool:
    return (node.data_directory / "FORMAT").read_text() == "dynamo-data 2\n"


def count_differing_partitions(nodes: list[Node]) -> int:
    def differs(partition: int) -> bool:
        return len({str(ask(node, f"/roots?partition={partition}")["trees"]) for node in nodes}) > 1

    return sum(map(differs, range(PARTITIONS)))


def sizes_of(nodes: list[Node]) -> str:
    return ", ".join(f"{node.table_bytes() / 1e9:.2f}" for node in nodes) + " GB of files"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path, metavar="BINARIES")
    parser.add_argument("before", type=pathlib.Path, metavar="BEFORE")
    parser.add_argument("--gigabytes", type=float, default=2, help="of the items, which each node stores (default: %(default)s)")
    arguments = parser.parse_args()
    table = Table(int(arguments.gigabytes * 1e9 / TEXT_BYTES))
    options = (*WITH_DYNAMODB, "--memory-budget-bytes", "1GiB")
    with Cluster(arguments.before, [f"127.0.95.{number}" for number in (1, 2, 3)], PARTITIONS, options) as cluster, ThreadPoolExecutor(12) as pool:
        nodes = cluster.nodes
        TableClient(nodes[0].address).create_table(TABLE, pk="S", sk="S")
        list(pool.map(table.fill, nodes * 4, [range(first, len(table.versions), 12) for first in range(12)]))
        tables.settle([node.pid for node in nodes])
        print(f"{len(table.versions):,} items in {sizes_of(nodes)}", flush=True)

        load = Load(table, nodes)
        writers = [pool.submit(load.run, writer) for writer in range(WRITERS)]
        try:
            for line in upgrade(nodes, arguments.binaries, load):
                print(line, flush=True)
        finally:
            load.ended.set()
        for writer in writers:
            writer.result()
        print(f"{load.answered:,} requests answered, {load.repeated} repeated, {len(load.failures)} failed", *load.failures[:10], sep="\n")

        wrong_items = table.count_differences(nodes[0])
        wait_until(lambda: count_differing_partitions(nodes) == 0, every=10, minutes=5)
        print(f"{wrong_items} items differ, and the owners of all partitions have equal trees; {sizes_of(nodes)}")
        nodes[0].kill(signal.SIGTERM)
        earlier = [arguments.before / "dynamo-node", "--data-dir", nodes[0].data_directory, "--listen-address", nodes[0].address]
        refusal = subprocess.run(earlier, capture_output=True, text=True, timeout=60)
        print(f"the earlier release exits with code {refusal.returncode}: {refusal.stderr.strip().splitlines()[-1]}")
    return int(bool(load.failures or wrong_items or not refusal.returncode))


if __name__ == "__main__":
    sys.exit(main())
