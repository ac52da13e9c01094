#!/usr/bin/env python3
"""Runs tables on many real nodes.

usage: tests/bench/many_nodes.py BINARIES [--nodes N] [--seconds N] [--items N] [--tags N] [--only WORD]

  failure   Two nodes that share partitions are killed while clients write to tables with an index and a stream. Each
            write that needs no partition without a majority must succeed, and afterwards indexes and streams must equal
            their tables.
  index     The time in which an index is added to a table of so many items. BINARIES may be of release 0.2.0.

The exit code is 1 if such a write fails, or if anything differs.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import itertools
import json
import pathlib
import sys
import time
import urllib.request

from harness import table_load
from harness.dynamodb_client import WITH_DYNAMODB, Refused, TableClient
from harness.nodes import ADMIN_PORT, Cluster, Node, wait_until

# All nodes share the processors of one host.
OPTIONS = (*WITH_DYNAMODB, "--shards", "1", "--memory-budget-bytes", "128MiB")
OPTIONS += ("--probe-timeout-ms", "1000", "--probe-interval-ms", "2500", "--suspicion-timeout-ms", "3000")
NAMES = [str(number) for number in range(400)]
TABLES = ("orders", "invoices", "parcels")


def neighbours(cluster: Cluster) -> list[Node]:
    """The first two owners of a partition in the middle of the ring."""
    with urllib.request.urlopen(f"http://{cluster.nodes[0].address}:{ADMIN_PORT}/topology", timeout=60) as answer:
        topology = json.load(answer)
    names = {member["id"]: member["name"] for member in topology["members"]}
    first_two = list(dict.fromkeys(names[owner] for owner in topology["owners"][len(topology["owners"]) // 2 :]))[:2]
    return [node for node in cluster.nodes if f"node-{node.address}" in first_two]


def has_stream(address: str, table: str) -> bool:
    client = TableClient(address)
    try:
        list(client.records(*client.iterators(table)))
    except Refused:
        return False
    return True


def load_of(address: str, table: str) -> table_load.TableLoad:
    """Finds the keys and the tags whose partitions have a majority by writing one item with each."""

    def takes(key: str, number: int, tag: str) -> bool:
        return "error" not in TableClient(address).send("PutItem", {"TableName": table, "Item": table_load.item_of(key, number, tag)})

    def is_indexed(tag: str) -> bool:
        query = {"TableName": table, "IndexName": table_load.INDEX, "KeyConditionExpression": "tag = :tag"}
        return bool(TableClient(address).send("Query", query | {"ExpressionAttributeValues": {":tag": {"S": tag}}}).get("Count"))

    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        keys = list(itertools.compress(NAMES, threads.map(lambda key: takes(key, 0, "probe"), NAMES)))
        list(threads.map(lambda tag: takes(keys[0], -1 - int(tag), tag), NAMES))
        time.sleep(5)
        tags = set(itertools.compress(NAMES, threads.map(is_indexed, NAMES))) if has_stream(address, table) else set()
    print(f"{table}: {len(keys)} of {len(NAMES)} keys and {len(tags)} tags need no partition without a majority", flush=True)
    return table_load.TableLoad(table, NAMES, NAMES, lambda key, tag: "unaffected" if key in keys and tag in tags else "affected")


def failure(cluster: Cluster, seconds: float) -> bool:
    for table in TABLES:
        table_load.create_table(cluster.nodes[0].address, table)
    killed = neighbours(cluster)
    others = [node for node in cluster.nodes if node not in killed]
    for node in others:
        for table in TABLES:
            TableClient(node.address).call("DescribeTable", TableName=table)
    for node in killed:
        node.kill()
    wait_until(lambda: all(node.metric("dynamo_membership_nodes_up") == len(others) for node in others), every=1)
    loads = [load_of(others[0].address, table) for table in TABLES]
    for number, load in enumerate(loads):
        load.start([node.address for node in others[number :: len(loads)]], pause=0.2)
    time.sleep(seconds)
    for load in loads:
        load.stop()
    cluster.restart(killed)
    holds = True
    for table, load in zip(TABLES, loads, strict=False):
        differences = load.differences(others[0].address)
        print(f"{table}: {dict(sorted(load.outcomes.items()))}; {differences or 'the index and the stream equal the table'}", flush=True)
        holds &= not differences and all(kind == "affected" or outcome == "ok" for kind, outcome in load.outcomes)
    if not any(kind == "unaffected" for load in loads for kind, _ in load.outcomes):
        raise RuntimeError("each write has needed a partition without a majority, so the run shows nothing; repeat it")
    return holds


def index(cluster: Cluster, items: int, tags: int) -> None:
    client = TableClient(cluster.nodes[0].address)
    client.create_table("large", key="S", number="N")

    def write(first: int) -> None:
        numbers = range(first, min(first + 25, items))
        puts = [{"PutRequest": {"Item": table_load.item_of(str(number), 0, f"tag{number % tags}")}} for number in numbers]
        writer = TableClient(cluster.nodes[first % len(cluster.nodes)].address)
        wait_until(lambda: writer.send("BatchWriteItem", {"RequestItems": {"large": puts}}).get("UnprocessedItems") == {})

    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        list(threads.map(write, range(0, items, 25)))
    began, before = time.monotonic(), cluster.processor_seconds()
    client.add_index("large", table_load.INDEX, tag="S")
    refused, longest = 0, 0.0

    def is_built() -> bool:
        nonlocal refused, longest
        asked = time.monotonic()
        try:
            return client.indexes_are_active("large")
        except Refused:
            refused += 1
            return False
        finally:
            longest = max(longest, time.monotonic() - asked)

    wait_until(is_built, every=0.2, minutes=30)
    seconds = time.monotonic() - began
    used = cluster.processor_seconds() - before
    print(f"an index of {items} items with {tags} keys is built in {seconds:.1f} s, with {used:.1f} s of server time", flush=True)
    print(f"the longest DescribeTable takes {longest:.2f} s, and {refused} fail", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--nodes", type=int, default=30)
    parser.add_argument("--seconds", type=float, default=300)
    parser.add_argument("--items", type=int, default=20_000)
    parser.add_argument("--tags", type=int, help="keys of the index; default: one for each item")
    parser.add_argument("--only", choices=["failure", "index"])
    arguments = parser.parse_args()
    addresses = [f"127.0.15.{number + 1}" for number in range(arguments.nodes)]
    with Cluster(arguments.binaries.resolve(), addresses, options=OPTIONS) as cluster:
        holds = arguments.only == "index" or failure(cluster, arguments.seconds)
        if arguments.only != "failure":
            index(cluster, arguments.items, arguments.tags or arguments.items)
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())
