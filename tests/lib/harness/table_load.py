"""Clients that write to a table with a global index and a stream, and the check that both equal the table."""

from __future__ import annotations

import collections
import http.client
import itertools
import random
import threading
from collections.abc import Callable, Sequence

from harness.dynamodb_client import Json, TableClient, with_stream
from harness.nodes import wait_until

INDEX = "by_tag"


def item_of(key: str, number: int, tag: str) -> Json:
    return {"key": {"S": key}, "number": {"N": str(number)}, "tag": {"S": tag}}


def create_table(address: str, name: str) -> None:
    client = TableClient(address)
    wait_until(lambda: "error" not in client.send("CreateTable", with_stream(name, 1, key="S", number="N")))
    client.add_index(name, INDEX, tag="S")
    wait_until(lambda: client.indexes_are_active(name))


class TableLoad:
    """Each write adds an item. `outcomes` counts them by (what `classify` says of the key and the tag, "ok" or the error)."""

    def __init__(self, table: str, keys: Sequence[str], tags: Sequence[str], classify: Callable[[str, str], str] = lambda *_: "all") -> None:
        self._table, self._keys, self._tags, self._classify = table, keys, tags, classify
        self.outcomes: collections.Counter[tuple[str, str]] = collections.Counter()
        self._acknowledged: list[Json] = []
        self._numbers = itertools.count(1)
        self._lock, self._ended = threading.Lock(), threading.Event()
        self._threads: list[threading.Thread] = []

    def start(self, addresses: Sequence[str], pause: float) -> None:
        """One client for each address, which pauses so many seconds between writes. May follow `stop`."""
        self._ended.clear()
        self._threads = [threading.Thread(target=self._write, args=(address, pause), daemon=True) for address in addresses]
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        self._ended.set()
        for thread in self._threads:
            thread.join()

    def acknowledged(self) -> int:
        return len(self._acknowledged)

    def _write(self, address: str, pause: float) -> None:
        client, chance = TableClient(address), random.Random(address + self._table)
        while not self._ended.wait(pause):
            key, tag = chance.choice(self._keys), chance.choice(self._tags)
            item = item_of(key, next(self._numbers), tag)
            try:
                outcome = client.send("PutItem", {"TableName": self._table, "Item": item}).get("error", "ok")
            except (OSError, http.client.HTTPException):
                outcome, client = "no connection", TableClient(address)
            with self._lock:
                self.outcomes[self._classify(key, tag), outcome] += 1
                if outcome == "ok":
                    self._acknowledged.append(item)

    def differences(self, address: str) -> list[str]:
        """Closes the stream, which waits until all changes are delivered."""

        def sorted_items(items: Sequence[Json]) -> list[tuple[str, str, str]]:
            return sorted((item["key"]["S"], item["number"]["N"], item["tag"]["S"]) for item in items)

        client = TableClient(address)
        stream = sorted_items([record["dynamodb"]["NewImage"] for record in client.close_and_read_stream(self._table)])
        table = sorted_items(client.scan(TableName=self._table, ConsistentRead=True))
        index = sorted_items(client.scan(TableName=self._table, IndexName=INDEX))
        copies = {"index": index, "stream": stream}
        wrong = [f"{self._table} has {len(table)} items, and its {name} {len(items)}" for name, items in copies.items() if items != table]
        lost = set(sorted_items(self._acknowledged)) - set(table)
        return wrong + ([f"{self._table} lacks {len(lost)} acknowledged items"] if lost else [])
