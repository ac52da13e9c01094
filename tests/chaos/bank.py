#!/usr/bin/env python3
"""Lets 100 clients move money between 1,000 accounts until the standard input ends, and then checks P22.

usage: tests/chaos/run BINARIES --linearizable tests/chaos/bank.py

Money stays within a branch, because a TransactGetItems cannot read all accounts. Each transfer has its own amount, by
which the stream shows how often the transfer was applied.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import http.client
import itertools
import random
import sys
import threading
import time

from harness.dynamodb_client import Json, TableClient, with_stream

CLIENTS, ACCOUNTS, ACCOUNTS_OF_A_BRANCH = 100, 1000, 10
THINK_SECONDS_MAX, PATIENCE_SECONDS = 2, 300
PASSING = ("Throttling", "ServiceUnavailable", "InternalServerError", "TransactionInProgress", "TransactionCanceled", "connection")


def account(number: int) -> Json:
    return {"TableName": "bank", "Key": {"id": {"N": str(number)}}}


def balance(item: Json | None) -> int:
    return int(item["balance"]["N"]) if item else 0


class PatientClient(TableClient):
    """Repeats each request at random nodes until it has an answer."""

    def __init__(self, nodes: list[str], seed: str) -> None:
        self.nodes, self.random = nodes, random.Random(seed)
        self.errors: collections.Counter[str] = collections.Counter()

    def send(self, operation: str, request: Json) -> Json:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                answer = TableClient(self.random.choice(self.nodes), timeout=6).send(operation, request)
            except (OSError, http.client.HTTPException):
                answer = {"error": "connection"}
            if not answer.get("error", "").startswith(PASSING) or time.monotonic() > deadline:
                return answer
            self.errors[answer["error"]] += 1
            time.sleep(self.random.uniform(0, THINK_SECONDS_MAX / 2))


def create_table(client: PatientClient) -> None:
    # A repeated CreateTable finds its own table.
    assert client.send("CreateTable", with_stream("bank", shards=4, id="N")).get("error") in (None, "ResourceInUseException")


class Bank:
    def __init__(self) -> None:
        self.ended, self.amounts = threading.Event(), itertools.count(1)
        self.sums: list[int] = []
        self.times: dict[int, tuple[float, float]] = {}  # By amount: when the transfer began, and when it was acknowledged.

    def update(self, change: int) -> Json:
        return {"UpdateExpression": "ADD balance :n", "ExpressionAttributeValues": {":n": {"N": str(change)}}}

    def run(self, client: PatientClient) -> None:
        while not self.ended.wait(client.random.uniform(0, THINK_SECONDS_MAX)):
            first = client.random.randrange(0, ACCOUNTS, ACCOUNTS_OF_A_BRANCH)
            branch, amount = range(first, first + ACCOUNTS_OF_A_BRANCH), next(self.amounts)
            changes = zip(client.random.sample(branch, 2), (amount, -amount), strict=False)
            updates = [{"Update": account(number) | self.update(change)} for number, change in changes]
            began = time.time()
            client.call("TransactWriteItems", TransactItems=updates, ClientRequestToken=str(amount))
            self.times[amount] = (began, time.time())
            if client.random.random() < 0.5:
                found = client.call("TransactGetItems", TransactItems=[{"Get": account(number)} for number in branch])["Responses"]
                self.sums.append(sum(balance(each.get("Item")) for each in found))

    def check(self, client: PatientClient) -> str:
        transfers = next(self.amounts) - 1
        items = {item["id"]["N"]: item for item in client.scan(TableName="bank", ConsistentRead=True)}
        assert transfers and set(self.sums) == {0} and sum(map(balance, items.values())) == 0, f"the sums differ: {set(self.sums)}"
        replayed: Json = {}
        changes = []
        for record in (each["dynamodb"] for each in client.close_and_read_stream("bank")):
            assert replayed.get(record["Keys"]["id"]["N"]) == record.get("OldImage"), f"the stream has a gap before {record}"
            replayed[record["Keys"]["id"]["N"]] = record["NewImage"]
            changes.append(balance(record["NewImage"]) - balance(record.get("OldImage")))
        assert sorted([*changes, 0]) == list(range(-transfers, transfers + 1)), "a transfer was not applied exactly once"
        assert replayed == items, "the stream does not replay to the table"
        return f"{transfers} transfers applied once each, {len(self.sums)} TransactGetItems and the end with one sum; the stream gives the table"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("-folder", "-seed", "-nodes"):
        parser.add_argument(name, required=True)
    arguments = parser.parse_args()
    bank, clients = Bank(), [PatientClient(arguments.nodes.split(","), f"{arguments.seed} {number}") for number in range(CLIENTS)]
    create_table(clients[0])
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        running = [pool.submit(bank.run, client) for client in clients]
        sys.stdin.read()
        bank.ended.set()
    for each in running:
        each.result()
    print(f"bank: {bank.check(clients[0])}; repeated after {dict(sum((client.errors for client in clients), collections.Counter()))}")


if __name__ == "__main__":
    main()
