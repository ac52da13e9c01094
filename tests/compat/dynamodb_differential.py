#!/usr/bin/env python3
"""Sends the same random requests to Dynoxide and to a random one of three nodes, and compares the answers.

Prints how often each known difference (dynamodb_differences.py) has occurred. The exit code is 1 after any other.
"""

from __future__ import annotations

import argparse
import collections
import itertools
import json
import pathlib
import random
import sys
import time
from collections.abc import Iterable
from typing import Any

from dynamodb_compound_requests import COMPOUND, ITERATOR, SEQUENCE_NUMBER, SHARD_ID, STREAM_ARN, CompoundRequests
from dynamodb_differences import Case, only_removes, reason_for
from dynamodb_requests import ON_ITEMS, Requests
from harness.dynamodb_client import ON_STREAMS, WITH_DYNAMODB, Json, Refused, TableClient
from harness.dynamodb_peers import dynoxide, serving
from harness.nodes import Cluster, wait_until

ADDRESSES, REFERENCE = ["127.0.69.1", "127.0.69.2", "127.0.69.3"], "127.0.69.9"
REQUESTS_OF_A_TABLE = 500
INDEX_DELAY_SECONDS_MAX = 10
# Lists whose order the API leaves open.
UNORDERED = {"SS", "NS", "BS", "Tags", "AttributeDefinitions", "ItemCollectionMetrics"}
# Ids and times; the states of changes, which take no time in one store and some in the other; and what Dynoxide lacks.
NOT_COMPARED = {"TableId", "TableArn", "IndexArn", "CreationDateTime", "LastIncreaseDateTime", "LastDecreaseDateTime",
                "NumberOfDecreasesToday", "LastUpdateToPayPerRequestDateTime", "TableStatus", "IndexStatus", "Backfilling",
                "TableThroughputModeSummary", "WarmThroughput", "PrecedingSequenceNumber"}  # fmt: skip
# Each server makes these up.
ONLY_PRESENT = {"LatestStreamArn", "LatestStreamLabel", "StreamArn", "StreamLabel", "CreationRequestDateTime", "ShardId", "ShardIterator",
                "NextShardIterator", "StartingSequenceNumber", "SequenceNumber", "eventID", "awsRegion", "ApproximateCreationDateTime",
                "Records"}  # fmt: skip


def in_order(values: list[Any]) -> list[Any]:
    return sorted(values, key=lambda value: json.dumps(value, sort_keys=True))


def normal(node: Any, name: str = "", parent: str = "") -> Any:
    if isinstance(node, list):
        elements = [normal(element) for element in node]
        return in_order(elements) if name in UNORDERED or parent in (*UNORDERED, "Responses") else elements
    if not isinstance(node, dict):
        return node
    if "TableStatus" in node:
        node.setdefault("DeletionProtectionEnabled", False)
    return {key: key in ONLY_PRESENT or normal(value, key, name) for key, value in node.items() if key not in NOT_COMPARED}


def all_pages(client: TableClient, operation: str, request: Json) -> Json:
    """The order of a Scan, and of items with equal index keys, is open. So all pages of all segments are compared."""
    first = client.send(operation, request)
    if "error" in first or request.get("ExclusiveStartKey") or (request.get("TotalSegments") or 1) > 3:
        return first if "error" in first else {}
    parts = [request | {"Segment": segment} for segment in range(request.get("TotalSegments") or 0)]
    pages = (
        [first]
        if not parts and "LastEvaluatedKey" not in first
        else [page for part in parts or [request] for page in client.pages(operation, **part)]
    )
    assert all(page["ScannedCount"] == request["Limit"] for page in pages if "LastEvaluatedKey" in page)
    items = normal([item for page in pages for item in page.get("Items", [])])
    whole: Json = {name: sum(page[name] for page in pages) for name in ("Count", "ScannedCount")} | {"Items": in_order(items)}
    if operation == "Query" and request["IndexName"] == "local":
        whole["order"] = [item.get("lk") for item in items]
    return whole | ({"ConsumedCapacity": first.get("ConsumedCapacity")} if len(pages) == 1 else {})


def all_rows(client: TableClient, request: Json) -> Json:
    pages = list(client.pages("ExecuteStatement", **request))
    rows = normal([row for page in pages for row in page.get("Items", [])])
    whole = {"Items": rows if "ORDER BY" in request["Statement"] else in_order(rows)}
    return whole | ({} if "Limit" in request else {"ConsumedCapacity": pages[0].get("ConsumedCapacity")})


def with_own_names(client: TableClient, table: str, request: Json) -> Json:
    stream, text = client.stream(table), json.dumps(request)
    shard = stream["Shards"][0]
    for name, own in ((STREAM_ARN, stream["StreamArn"]), (SHARD_ID, shard["ShardId"]), (ITERATOR, client.iterators(table, "LATEST")[0]),
                      (SEQUENCE_NUMBER, shard["SequenceNumberRange"].get("StartingSequenceNumber", "0" * 21))):  # fmt: skip
        text = text.replace(name, own)
    return dict(json.loads(text))


def records_by_key(records: Iterable[Json]) -> dict[str, list[Json]]:
    """The order of the records of different items is open."""
    histories = collections.defaultdict(list)
    for record in map(normal, records):
        histories[json.dumps(record["dynamodb"]["Keys"], sort_keys=True)].append(record)
    return histories


def answer_of(client: TableClient, operation: str, request: Json, table: str = "") -> Json:
    if operation in ON_STREAMS:
        request = with_own_names(client, table, request)
    if operation in ("Scan", "ExecuteStatement") or (operation == "Query" and request.get("IndexName")):
        try:
            return all_rows(client, request) if operation == "ExecuteStatement" else all_pages(client, operation, request)
        except Refused as at_a_later_page:
            return dict(normal(at_a_later_page.args[0]))
    answer = client.send(operation, request)
    if operation == "UpdateTable" and "error" not in answer:
        wait_until(lambda: client.indexes_are_active(request["TableName"]))
        answer = client.call("DescribeTable", TableName=request["TableName"])
    if operation == "DeleteTable" and "error" not in answer:
        wait_until(lambda: "error" in client.send("DescribeTable", request))
    return dict(normal(answer))


def drop_tables(client: TableClient, keep: str = "") -> None:
    for table in client.call("ListTables")["TableNames"]:
        if table != keep:
            client.call("UpdateTable", TableName=table, DeletionProtectionEnabled=False)
            answer_of(client, "DeleteTable", {"TableName": table})


class Comparison:
    def __init__(self) -> None:
        self.nodes, self.reference = [TableClient(address) for address in ADDRESSES], TableClient(REFERENCE)
        self.outcomes: collections.Counter[str] = collections.Counter()
        self.unknown = 0
        self.diverged: set[str] = set()  # The keys of the items whose histories differ for a known reason.

    def run_table(self, seed: int) -> None:
        requests, chooser = CompoundRequests(seed), random.Random(seed)
        self.diverged.clear()
        for client in (self.nodes[0], self.reference):
            drop_tables(client)
            client.call("CreateTable", **requests.definition)
        for _ in range(REQUESTS_OF_A_TABLE):
            case = self.compare(chooser.choice(self.nodes), requests.definition, *requests.next())
            self.count(case)
            if "part of the key" in str(case.ours) and "error" not in case.theirs:
                return  # Dynoxide may now hold an item without a key.
            if "error" not in case.ours and "error" not in case.theirs:
                self.delete_items_created_by_removals(case)
            if case.ours != case.theirs and ("error" not in case.ours or "error" not in case.theirs):
                self.align(requests, case.operation)
        if "StreamSpecification" in requests.definition:
            ours = records_by_key(self.nodes[0].close_and_read_stream(requests.table))
            theirs = records_by_key(self.reference.records(*self.reference.iterators(requests.table)))
            for key in sorted({*ours, *theirs} - self.diverged):
                self.count(Case("history", {"Key": key}, {"Records": ours[key]}, {"Records": theirs[key]}, requests.definition))

    def count(self, case: Case) -> None:
        if case.ours == case.theirs:
            self.outcomes["equal errors" if "error" in case.ours else "equal results"] += 1
        elif reason := reason_for(case):
            self.outcomes[reason] += 1
        else:
            self.unknown += 1
            print(json.dumps(case._asdict()), file=sys.stderr, flush=True)

    def compare(self, node: TableClient, table: Json, operation: str, request: Json) -> Case:
        theirs = answer_of(self.reference, operation, request, table["TableName"])
        deadline = time.monotonic() + INDEX_DELAY_SECONDS_MAX
        while True:
            case = Case(operation, request, answer_of(node, operation, request, table["TableName"]), theirs, table)
            reads_index = request.get("IndexName") == "global" or '."global"' in str(request.get("Statement"))
            may_be_behind = reads_index and "error" not in case.ours and "error" not in theirs
            if case.ours == theirs or not may_be_behind or reason_for(case) or time.monotonic() > deadline:
                return case

    def delete_items_created_by_removals(self, case: Case) -> None:
        """The answers need not show that only Dynoxide has created an item."""
        actions = case.request["TransactItems"] if case.operation == "TransactWriteItems" else []
        updates = [case.request] if case.operation == "UpdateItem" else [action["Update"] for action in actions if action.get("Update")]
        for update in filter(only_removes, updates):
            one = {"TableName": update["TableName"], "Key": update["Key"]}
            ours, theirs = (client.call("GetItem", ConsistentRead=True, **one).get("Item") for client in (self.nodes[0], self.reference))
            if ours is None and theirs and theirs.keys() == update["Key"].keys():
                self.reference.call("DeleteItem", **one)
                self.diverged.add(json.dumps(theirs, sort_keys=True))

    def align(self, requests: Requests, operation: str) -> None:
        """Removes what the two stores may now hold differently."""
        both = (self.nodes[0], self.reference)
        if operation not in (*ON_ITEMS, *COMPOUND, *ON_STREAMS):
            for client in both:
                drop_tables(client, keep=requests.table)
        elif operation not in ("GetItem", "BatchGetItem", "Query", "Scan"):
            ours, theirs = (normal(client.scan(TableName=requests.table)) for client in both)
            for item in (item for item in ours + theirs if item not in ours or item not in theirs):
                key = {name: item[name] for name in requests.keys[""]}
                self.diverged.add(json.dumps(key, sort_keys=True))
                for client in both:
                    client.call("DeleteItem", TableName=requests.table, Key=key)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--requests", type=int, default=5000)
    parser.add_argument("--seed", type=int, default=0)
    arguments = parser.parse_args()
    with serving(dynoxide(), REFERENCE), Cluster(arguments.binaries.resolve(), ADDRESSES, 8, WITH_DYNAMODB):
        comparison = Comparison()
        seeds = itertools.count(arguments.seed)
        while comparison.outcomes.total() + comparison.unknown < arguments.requests:
            comparison.run_table(next(seeds))
    for outcome, count in comparison.outcomes.most_common():
        print(f"{count:7} {outcome}")
    print(f"{comparison.outcomes.total() + comparison.unknown} requests, {comparison.unknown} unknown differences")
    return 1 if comparison.unknown else 0


if __name__ == "__main__":
    sys.exit(main())
