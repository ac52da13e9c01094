#!/usr/bin/env python3
"""Sends changes through a trigger while shards split, and nodes, the trigger and its receiver are killed.

Each acknowledged change must be delivered at least once and in the order of its key, or be stored as failed.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import multiprocessing
import pathlib
import random
import sys
import tempfile
import threading
import time

from harness.dynamodb_client import WITH_DYNAMODB, Json, Refused, TableClient, with_stream
from harness.nodes import Cluster, wait_until
from harness.triggers import Receiver, Trigger, set_shards

ADDRESSES = [f"127.0.143.{number}" for number in range(1, 4)]
WRITERS, KEYS_OF_A_WRITER, POISON_EVERY = 8, 50, 997
Change = tuple[str, int]  # A key, and the count of its changes.


def change_in(record: Json) -> Change:
    item = record["dynamodb"]["NewImage"]
    return item["id"]["S"], int(item["count"]["N"])


def is_poison(record: Json) -> bool:
    return bool(record["dynamodb"]["NewImage"]["poison"]["BOOL"])


def write(writer: int, changes: int, seconds: float) -> None:
    """Each change counts its item up, so the table tells which changes there were, also after a lost answer."""
    rng, began = random.Random(writer), time.monotonic()
    client = TableClient(rng.choice(ADDRESSES))
    for number in range(1, changes + 1):
        time.sleep(max(0.0, began + seconds * number / changes - time.monotonic()))
        update = {"TableName": "orders", "Key": {"id": {"S": f"{writer}-{rng.randrange(KEYS_OF_A_WRITER)}"}},
                  "UpdateExpression": "ADD #count :one SET poison = :poison", "ExpressionAttributeNames": {"#count": "count"},
                  "ExpressionAttributeValues": {":one": {"N": "1"}, ":poison": {"BOOL": number % POISON_EVERY == 0}}}  # fmt: skip
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException, Refused):
                client.call("UpdateItem", **update)
                break
            client = TableClient(rng.choice(ADDRESSES))


def receive(journal: pathlib.Path) -> None:
    """Notes each change before it answers, and stops at a poison record."""
    lock = threading.Lock()
    with journal.open("ab", buffering=0) as file:

        def take(_: dict[str, str], event: Json) -> tuple[int, Json | None]:
            good = list(itertools.takewhile(lambda record: not is_poison(record), event["Records"]))
            with lock:
                file.write(b"\n" + json.dumps([change_in(record) for record in good]).encode())
            failed = event["Records"][len(good) :][:1]
            return 200, {"batchItemFailures": [{"itemIdentifier": record["dynamodb"]["SequenceNumber"]} for record in failed]}

        Receiver(ADDRESSES[0], take).start()
        threading.Event().wait()


def delivered_in(journal: pathlib.Path) -> list[Change]:
    """A line that a kill has cut off was not answered."""
    lines = [line for line in journal.read_text().splitlines() if line.endswith("]]")]
    return [(key, count) for line in lines for key, count in json.loads(line)]


class Faults:
    def __init__(self, cluster: Cluster, trigger: Trigger, journal: pathlib.Path) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self._cluster, self._trigger, self._journal = cluster, trigger, journal
        self._rng = random.Random(1)
        self.receiver = self._start_receiver()

    def _start_receiver(self) -> multiprocessing.Process:
        process = multiprocessing.Process(target=receive, args=(self._journal,), daemon=True)
        process.start()
        return process

    def kill(self, victim: str) -> None:
        self.counts[victim] += 1
        away = self._rng.uniform(0, 3)
        if victim == "node":
            node = self._rng.choice(self._cluster.nodes)
            node.kill()
            time.sleep(away)
            node.start()
            wait_until(node.is_ready)
        elif victim == "trigger":
            self._trigger.stop()
            self._trigger.start()
        else:
            self.receiver.kill()
            self.receiver.join()
            time.sleep(away)
            self.receiver = self._start_receiver()


def faults_in(delivered: list[Change], failed: list[Json], counts: dict[str, int]) -> list[str]:
    stored = {change_in(record) for record in failed}
    faults = [f"{change_in(record)} is stored as failed, but no poison" for record in failed if not is_poison(record)]
    highest = dict.fromkeys(counts, 0)
    for key, count in delivered:
        if any((key, skipped) not in stored for skipped in range(highest[key] + 1, count)):
            faults.append(f"change {count} of {key} follows {highest[key]}")
        highest[key] = max(highest[key], count)
    missing = {(key, count) for key, last in counts.items() for count in range(1, last + 1)} - stored - set(delivered)
    return faults + ([f"{len(missing)} changes are missing, such as {min(missing)}"] if missing else [])


def run(cluster: Cluster, trigger: Trigger, journal: pathlib.Path, changes: int, seconds: int) -> list[str]:
    faults, began = Faults(cluster, trigger, journal), time.monotonic()
    victims = itertools.cycle(("node", "receiver", "trigger", "node", "receiver"))
    with concurrent.futures.ProcessPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write, writer, changes // WRITERS, seconds) for writer in range(WRITERS)]
        while concurrent.futures.wait(writers, timeout=4).not_done:
            with contextlib.suppress(Refused):
                set_shards(TableClient(ADDRESSES[0]).call, "orders", 2 ** min(4, int(5 * (time.monotonic() - began) / seconds)))
            faults.kill(next(victims))
        for writer in writers:
            writer.result()

    node = TableClient(ADDRESSES[0])
    counts = {item["id"]["S"]: int(item["count"]["N"]) for item in node.scan(TableName="orders", ConsistentRead=True)}
    node.call("UpdateTable", TableName="orders", StreamSpecification={"StreamEnabled": False})
    wait_until(lambda: "is disabled" in trigger.page("readyz"), every=0.5)
    faults.receiver.kill()
    delivered, failed = delivered_in(journal), trigger.failed_records()
    print(f"{sum(counts.values())} changes in {time.monotonic() - began:.0f} s over {len(node.stream('orders')['Shards'])} shards:",
          f"{len(set(delivered))} delivered, {len(delivered) - len(set(delivered))} repetitions, {len(failed)} stored as failed;",
          "kills:", ", ".join(f"{count} {victim}" for victim, count in faults.counts.items()))  # fmt: skip
    return faults_in(delivered, failed, counts)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--seconds", type=int, default=900)
    parser.add_argument("--changes", type=int, default=200_000)
    arguments = parser.parse_args()
    binaries = arguments.binaries.resolve()
    options = ["--url", Receiver(ADDRESSES[0], lambda *_: (200, None)).url, "--starting-position", "TRIM_HORIZON"]
    options += ["--parallelization-factor", "4", "--report-batch-item-failures", "--maximum-retry-attempts", "2"]
    with tempfile.TemporaryDirectory() as folder, Cluster(binaries, ADDRESSES, 16, WITH_DYNAMODB) as cluster:
        TableClient(ADDRESSES[0]).call("CreateTable", **with_stream("orders", 1, id="S"))
        trigger = Trigger(binaries, ADDRESSES[0], "orders", *options)
        try:
            trigger.start_and_await()
            faults = run(cluster, trigger, pathlib.Path(folder) / "journal", arguments.changes, arguments.seconds)
        finally:
            trigger.stop()
    print("\n".join(faults[:20]) or "each change was delivered in the order of its key, or stored as failed")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
