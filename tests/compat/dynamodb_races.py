#!/usr/bin/env python3
"""Lets 100 clients race on conditions and counters of a table on nine nodes with two shards each.

usage: tests/compat/dynamodb_races.py BINARIES

Meanwhile an index is added, a node joins and another is killed. No client is connected to the killed node.
"""

from __future__ import annotations

import collections
import concurrent.futures
import pathlib
import sys
import threading

from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient
from harness.nodes import Cluster, wait_until
from nine_nodes import expect

*ADDRESSES, JOINER = (f"127.0.71.{number}" for number in range(1, 11))
CLIENTS, COUNTERS, SEATS_BETWEEN_EVENTS = 100, 5, 15
NOT_APPLIED = ("ThrottlingException", "ServiceUnavailable")


class Race:
    def __init__(self) -> None:
        self.ended = threading.Event()
        self.wins: list[tuple[str, int]] = []  # The seat and the client.
        self.counts: list[tuple[str, int]] = []  # The counter and its new value.
        self.refusals: list[str] = []

    def update(self, node: TableClient, key: str, **request: object) -> Json:
        while (answer := node.send("UpdateItem", {"TableName": "race", "Key": {"id": {"S": key}}, **request})).get("error") in NOT_APPLIED:
            self.refusals.append(answer["error"])
        return answer

    def run(self, client: int) -> None:
        node, counter = TableClient(ADDRESSES[client % (len(ADDRESSES) - 1)]), f"counter {client % COUNTERS}"
        while not self.ended.is_set():
            seat = f"seat {len(self.wins)}"
            answer = self.update(node, seat, UpdateExpression="SET n = :n", ConditionExpression="attribute_not_exists(n)",
                                 ExpressionAttributeValues={":n": {"N": str(client)}})  # fmt: skip
            if answer.get("error") != "ConditionalCheckFailedException":
                assert answer == {}, answer
                self.wins.append((seat, client))
            answer = self.update(node, counter, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": {"N": "1"}}, ReturnValues="ALL_NEW")
            assert "error" not in answer, answer
            self.counts.append((counter, int(answer["Attributes"]["n"]["N"])))


def numbers(items: list[Json]) -> list[tuple[str, int]]:
    return sorted((item["id"]["S"], int(item["n"]["N"])) for item in items)


def main() -> int:
    # No request may time out, because its outcome would be unknown.
    options = (*WITH_DYNAMODB, "--shards", "2", "--memory-budget-bytes", "256Mi", "--request-timeout-ms", "50000")
    race = Race()
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES, 32, options) as cluster, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        node, victim = TableClient(ADDRESSES[0]), cluster.nodes[-1]
        node.create_table("race", id="S")
        cluster.add_node(JOINER)
        clients = [pool.submit(race.run, client) for client in range(CLIENTS)]
        join = ("cluster", "join", f"node-{JOINER}", "--operation-id", "join")
        events = (lambda: cluster.administer(*join), victim.kill, lambda: node.add_index("race", "by-n", n="N"),
                  victim.start, lambda: cluster.administer(*join, "--wait"), lambda: wait_until(lambda: node.indexes_are_active("race")))  # fmt: skip
        try:
            for event in events:
                seats = len(race.wins) + SEATS_BETWEEN_EVENTS
                wait_until(lambda seats=seats: len(race.wins) >= seats or any(client.done() for client in clients))
                event()
        finally:
            race.ended.set()
        for client in clients:
            client.result()
        sums = collections.Counter(counter for counter, _ in race.counts)
        expect("the counters' values", lambda: sorted(race.counts), sorted((name, n + 1) for name in sums for n in range(sums[name])), seconds=0)
        items = sorted([*race.wins, *sums.items()])
        expect("the table", lambda: numbers(node.scan(TableName="race", ConsistentRead=True)), items, seconds=0)
        expect("the index", lambda: numbers(node.scan(TableName="race", IndexName="by-n")), items, seconds=60)
    print(f"{len(race.wins)} seats with one winner each, {len(race.counts)} increments with exact sums, "
          f"{len(race.refusals)} refusals repeated; the index equals the table")  # fmt: skip
    return 0


if __name__ == "__main__":
    sys.exit(main())
