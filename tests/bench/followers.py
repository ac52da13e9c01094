#!/usr/bin/env python3
"""Writes batches at the full rate to a table with the log, an index, a stream and a replica, and watches how far each falls behind.

The load is first spread over all partitions, and then goes to one partition key. A quiet table with an index runs beside it.
"""

from __future__ import annotations

import argparse
import base64
import concurrent.futures
import itertools
import pathlib
import random
import sys
import tempfile
import time

from harness.dynamodb_client import Json, TableClient, stream_of, table_with
from harness.nodes import Cluster, wait_until
from harness.replicas import add_replica, loopback_sites

SITES = {"eu": ["127.0.49.1"], "us": ["127.0.49.11"]}
ADDRESS = SITES["eu"][0]
CLIENTS, ITEM_BYTES = 16, 4000
LAG_SECONDS_MAX, QUIET_SECONDS_MAX = 20, 1
LAGS = {"log": "dynamo_table_log_lag_seconds", "index and stream": "dynamo_table_index_delay_seconds", "replica": "dynamo_site_lag_seconds"}


def create_tables(client: TableClient) -> None:
    client.call("CreateTable", **table_with("busy", id="S", at="S"), **stream_of())
    client.create_table("quiet", id="S")
    for table in ("busy", "quiet"):
        client.add_index(table, "by-town", town="S")
        wait_until(lambda table=table: client.indexes_are_active(table))
    add_replica(client, "busy", "us")


def write_batches(seed: int, spread: bool, until: float) -> tuple[int, int]:
    """Returns how many items were written, and how many were refused. The keys repeat, so that the table stays small."""
    client, rng = TableClient(ADDRESS), random.Random(seed)
    written = refused = 0

    def item(number: int) -> Json:
        name = f"{seed}-{number % 1000}"
        value = base64.b64encode(rng.randbytes(ITEM_BYTES)).decode()
        return {"id": {"S": name if spread else "device"}, "at": {"S": name}, "town": {"S": name}, "value": {"B": value}}

    while time.monotonic() < until:
        puts = [{"PutRequest": {"Item": item(written + refused + place)}} for place in range(25)]
        answer = client.send("BatchWriteItem", {"RequestItems": {"busy": puts}})
        left = len(puts) if "error" in answer else len(answer["UnprocessedItems"].get("busy", []))
        written += len(puts) - left
        refused += left
    return written, refused


def seconds_until_indexed(client: TableClient, name: str) -> float:
    client.call("PutItem", TableName="quiet", Item={"id": {"S": name}, "town": {"S": name}})
    began = time.monotonic()
    query = {"KeyConditionExpression": "town = :town", "ExpressionAttributeValues": {":town": {"S": name}}}
    wait_until(lambda: client.call("Query", TableName="quiet", IndexName="by-town", **query)["Count"] == 1, every=0.02)
    return time.monotonic() - began


def holds_under_load(cluster: Cluster, spread: bool, seconds: int) -> bool:
    client, node = TableClient(ADDRESS), cluster.nodes[0]
    lags, quiet = dict.fromkeys(LAGS, 0.0), 0.0
    until = time.monotonic() + seconds
    with concurrent.futures.ProcessPoolExecutor(CLIENTS) as pool:
        writers = [pool.submit(write_batches, seed, spread, until) for seed in range(CLIENTS)]
        for turn in itertools.count():
            quiet = max(quiet, seconds_until_indexed(client, f"{spread}-{turn}"))
            lags = {name: max(lags[name], node.metric(metric)) for name, metric in LAGS.items()}
            if not concurrent.futures.wait(writers, timeout=0.2).not_done:
                break
        written, refused = (sum(counts) for counts in zip(*(writer.result() for writer in writers), strict=True))
    holes = node.metric("dynamo_table_log_holes")
    print(f"{'spread' if spread else 'one partition key'}: {written / seconds:.0f} items a second, {refused} refused; the largest lags in seconds:",
          ", ".join(f"{name} {lag:.0f}" for name, lag in lags.items()) + f", the quiet table's index {quiet:.2f}; {holes:.0f} holes")  # fmt: skip
    return max(lags.values()) <= LAG_SECONDS_MAX and quiet <= QUIET_SECONDS_MAX and holes == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--seconds", type=int, default=600, help="of each of the two loads")
    parser.add_argument("--short", action="store_true", help="only check that it runs")
    arguments = parser.parse_args()
    seconds = 1 if arguments.short else arguments.seconds
    with tempfile.TemporaryDirectory(prefix="dynamo-log-") as log, loopback_sites(arguments.binaries.resolve(), SITES, partitions=16) as sites:
        create_tables(TableClient(ADDRESS))
        sites["eu"].administer("backup", "log", f"file://{log}", "--wait")
        held = [holds_under_load(sites["eu"], spread, seconds) for spread in (True, False)]
    return 0 if all(held) or arguments.short else 1


if __name__ == "__main__":
    sys.exit(main())
