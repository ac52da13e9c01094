#!/usr/bin/env python3
"""Fills the disks of three real nodes, and makes them writable again by deleting. Needs root.

usage: tests/chaos/full_disks.py BINARIES
"""

from __future__ import annotations

import base64
import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import Callable, Iterator

from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient
from harness.nodes import Cluster, Node, wait_until

ADDRESSES = [f"127.0.48.{number}" for number in (1, 2, 3)]
DISK_MIB, RESERVE_MIB = 100, 24  # The reserve of a node with a budget of 256 MiB.
ITEM_BYTES, KEPT_ITEMS, CLIENTS = 3000, 32, 4
BINARIES: pathlib.Path


@contextlib.contextmanager
def small_disk(node: Node) -> Iterator[None]:
    node.data_directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "tmpfs", node.data_directory], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", node.data_directory], check=True)


def key_of(number: int) -> Json:
    return {"id": {"S": f"item-{number}"}}


def free_mib(node: Node) -> int:
    return shutil.disk_usage(node.data_directory).free >> 20


def is_full(node: Node) -> bool:
    return node.metric("dynamo_storage_read_only") == 1


class Reader:
    """Keeps reading the table "kept" at the first node."""

    def __init__(self) -> None:
        self.reads = 0
        self.failures: list[str] = []
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def _run(self) -> None:
        client = TableClient(ADDRESSES[0])
        while not self._is_over.wait(0.02):
            answer = client.send("GetItem", {"TableName": "kept", "Key": key_of(self.reads % KEPT_ITEMS), "ConsistentRead": True})
            self.reads += 1
            if "Item" not in answer:
                self.failures.append(str(answer))

    def close(self) -> None:
        self._is_over.set()
        self._thread.join()


def fill(cluster: Cluster, expires_at: int) -> list[int]:
    """Writes to the table "big" until most disks are full. Returns the numbers of the items that were sent."""
    numbers = itertools.count()

    def write_until_refused(seed: int) -> None:
        client, rng = TableClient(ADDRESSES[0]), random.Random(seed)
        while sum(is_full(node) for node in cluster.nodes) < 2:
            items = [key_of(next(numbers)) | {"value": {"B": base64.b64encode(rng.randbytes(ITEM_BYTES)).decode()},
                                              "until": {"N": str(expires_at)}} for _ in range(25)]  # fmt: skip
            client.send("BatchWriteItem", {"RequestItems": {"big": [{"PutRequest": {"Item": item}} for item in items]}})

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(write_until_refused, range(CLIENTS)))
    return list(range(next(numbers)))


def leave_only_the_reserve(node: Node) -> None:
    """A full node frees its log and what was overwritten. Another file takes that space, or a restart would suffice."""
    node.kill(signal.SIGTERM)
    node.start()
    wait_until(node.is_ready)
    with (node.data_directory / "other").open("ab") as other:
        if (spare := free_mib(node) - RESERVE_MIB + 3) > 0:
            other.write(bytes(spare << 20))


def delete_each(numbers: list[int]) -> None:
    def delete(part: int) -> None:
        client = TableClient(ADDRESSES[0])
        for number in numbers[part::CLIENTS]:
            request = {"TableName": "big", "Key": key_of(number)}
            wait_until(lambda request=request: "error" not in client.send("DeleteItem", request), minutes=1)

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(delete, range(CLIENTS)))


class FullDisks(unittest.TestCase):
    def check_that_it_frees_the_disks(self, remove: Callable[[TableClient, list[int]], object]) -> None:
        cluster = Cluster(BINARIES, ADDRESSES, 16, [*WITH_DYNAMODB, "--memory-budget-bytes", "256Mi", "--shards", "1"])
        with contextlib.ExitStack() as disks:
            for node in cluster.nodes:
                disks.enter_context(small_disk(node))
            with cluster:
                try:
                    self.fill_and_free(cluster, remove)
                finally:
                    disks.close()

    def fill_and_free(self, cluster: Cluster, remove: Callable[[TableClient, list[int]], object]) -> None:
        client = TableClient(ADDRESSES[0])
        for table in ("big", "kept"):
            client.create_table(table, id="S")
        for number in range(KEPT_ITEMS):
            client.call("PutItem", TableName="kept", Item=key_of(number))
        numbers = fill(cluster, expires_at=int(time.time()))
        for node in cluster.nodes:
            leave_only_the_reserve(node)
        cluster.restart(cluster.nodes)

        client = TableClient(ADDRESSES[0])
        put = {"TableName": "kept", "Item": key_of(0) | {"after": {"S": "the deletion"}}}
        self.assertIn("full", client.send("PutItem", put).get("message", "not refused"))
        began = time.monotonic()
        with contextlib.closing(Reader()) as reader, concurrent.futures.ThreadPoolExecutor(1) as pool:
            removal = pool.submit(remove, TableClient(ADDRESSES[0]), numbers)
            for node in cluster.nodes[1:]:
                cluster.restart([node])
            removal.result()
            wait_until(lambda: all(free_mib(node) > RESERVE_MIB and not is_full(node) for node in cluster.nodes), every=0.2, minutes=3)
            wait_until(lambda: "error" not in client.send("PutItem", put), minutes=1)
        print(f"{len(numbers)} items; writable after {time.monotonic() - began:.0f} s; {reader.reads} reads, {len(reader.failures)} failed")
        self.assertEqual(reader.failures, [])

    def test_delete_table(self) -> None:
        self.check_that_it_frees_the_disks(lambda client, _: client.call("DeleteTable", TableName="big"))

    def test_time_to_live(self) -> None:
        ttl = {"Enabled": True, "AttributeName": "until"}
        self.check_that_it_frees_the_disks(lambda client, _: client.call("UpdateTimeToLive", TableName="big", TimeToLiveSpecification=ttl))

    def test_delete_item(self) -> None:
        self.check_that_it_frees_the_disks(lambda _, numbers: delete_each(numbers))


if __name__ == "__main__":
    BINARIES = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(warnings="ignore")
