"""The rows of compare.py for the DynamoDB API, and the costs that dynamo-bench does not measure."""

from __future__ import annotations

import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

import tables
from harness import dynamodb_peers
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient, stream_of
from harness.nodes import HTTP_PORT, Cluster, wait_until
from stores import CONDITIONAL, KEYS, Setup, Store, close, measured

TABLE, INDEX = "bench", "by-sk"
BUDGET_MIB = 512
MILLION, QUERIED_ITEMS, BATCH = 1_000_000, 100, 25


def build_index(node: TableClient) -> None:
    node.add_index(TABLE, INDEX, sk="S")
    wait_until(lambda: node.indexes_are_active(TABLE), every=0.2, minutes=120)


@contextlib.contextmanager
def table(
    setup: Setup, arguments: Sequence[str] = (), closed: bool = False, indexed: bool = False, options: Sequence[str] = (), nodes: int = 3
) -> Iterator[Store]:
    with Cluster(setup.binaries, setup.addresses(nodes), options=[*WITH_DYNAMODB, *setup.options, *options]) as cluster:
        node = TableClient(cluster.nodes[0].address)
        node.create_table(TABLE, pk="S", sk="S")
        if indexed:
            build_index(node)
        if closed:
            login = close(cluster, "--tls-client", "optional")
            arguments = [*arguments, "--user", (login / "AWS_ACCESS_KEY_ID").read_text(), "--password-file", f"{login}/AWS_SECRET_ACCESS_KEY"]
        store = measured(setup, cluster.nodes, "dynamodb")
        store.arguments += [*CONDITIONAL, *arguments]
        yield store


@contextlib.contextmanager
def signed(setup: Setup) -> Iterator[Store]:
    """The cluster is open. The client signs as an SDK does, which takes time from the processors that it shares with the nodes."""
    with table(setup) as store:
        (secret := store.nodes[0].data_directory.parent / "secret").write_text("unchecked")
        store.arguments += ["--user", "app", "--password-file", str(secret)]
        yield store


@contextlib.contextmanager
def streamed(setup: Setup) -> Iterator[Store]:
    with table(setup) as store:
        node = TableClient(store.nodes[0].address)
        node.call("UpdateTable", TableName=TABLE, **stream_of())
        wait_until(lambda: node.stream(TABLE)["StreamStatus"] == "ENABLED")
        yield store


@contextlib.contextmanager
def queried(setup: Setup, collection: int) -> Iterator[Store]:
    """--scale does not shrink a collection."""
    arguments = ["--query", str(QUERIED_ITEMS), "--collection", str(collection)]
    with table(setup, arguments, options=["--memory-budget-bytes", f"{BUDGET_MIB}Mi"]) as store:
        store.keys = max(store.keys, collection)
        yield store


@contextlib.contextmanager
def peer(setup: Setup, name: str) -> Iterator[Store]:
    address = setup.addresses(1)[0]
    with tempfile.TemporaryDirectory(prefix=f"dynamo-{name}-") as folder:
        command = [*dynamodb_peers.dynoxide(optimized=True), "--db-path"] if name == "dynoxide" else [*dynamodb_peers.dynalite(), "--path"]
        with dynamodb_peers.serving([*command, f"{folder}/data"], address) as pid:
            server = TableClient(address)
            server.create_table(TABLE, pk="S", sk="S")
            wait_until(lambda: "error" not in server.send("Scan", {"TableName": TABLE}))
            yield Store(setup.tools, "dynamodb", [f"{address}:{DYNAMODB_PORT}"], [pid], setup.scaled(KEYS), arguments=[*CONDITIONAL])


def server_us(store: Store, call: Callable[[str], object], names: list[str]) -> float:
    before = sum(map(tables.process_seconds, store.pids))
    for name in names:
        call(name)
    wait_until(lambda: not any(node.metric("dynamo_table_tasks") for node in store.nodes))
    return 1e6 * (sum(map(tables.process_seconds, store.pids)) - before) / len(names)


def show_costs_of_empty_tables(store: Store, _: float) -> None:
    node, names = TableClient(store.nodes[0].address), [f"empty-{number}" for number in range(10)]
    for name in names:
        node.create_table(name, pk="S")
    scan = server_us(store, lambda name: node.call("Scan", TableName=name), 10 * names)
    delete = server_us(store, lambda name: node.call("DeleteTable", TableName=name), names)
    print(f"server time for an empty table: Scan {scan:,.0f} us, DeleteTable {delete:,.0f} us", flush=True)


def show_index_delay(store: Store, writes_per_second: float) -> None:
    """From the answer to a PutItem until a Query is sent that finds the item."""
    node, latencies, delays = TableClient(store.nodes[0].address), [], []
    wait_until(lambda: not any(each.metric("dynamo_table_index_delay_seconds") for each in store.nodes))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(store.run, 0, "--no-load", "--seconds", "4", "--warm-up", "0", "--rate", str(writes_per_second / 2))
        while not load.done():
            key, began = {"S": f"probe {len(delays)}"}, time.monotonic()
            node.call("PutItem", TableName=TABLE, Item={"pk": key, "sk": key})
            written = asked = time.monotonic()
            while not node.call("Query", TableName=TABLE, IndexName=INDEX, KeyConditionExpression="sk = :k", ExpressionAttributeValues={":k": key})[
                "Count"
            ]:
                asked = time.monotonic()
            latencies.append(written - began)
            delays.append(asked - written)
        load.result()
    print(
        f"medians at half load: PutItem {1e6 * statistics.median(latencies):,.0f} us, index delay {1e6 * statistics.median(delays):,.0f} us",
        flush=True,
    )


def show_neighbours(store: Store, _: float) -> None:
    """The latency of GetItem and PutItem beside 20 transactions a second: on items with the same partition key, and with others."""
    nodes, ratios = [TableClient(node.address) for node in store.nodes], []
    times: dict[tuple[str, bool], list[float]] = {(operation, near): [] for operation in ("GetItem", "PutItem") for near in (True, False)}
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(store.run, 0, "--no-load", "--seconds", "10", "--warm-up", "0", "--rate", "20", "--collection", str(2**63))
        while not load.done():
            for (operation, near), taken in times.items():
                key: Json = {"pk": {"S": "0" if near else "far"}, "sk": {"S": "probe"}}
                client, began = nodes[len(taken) % len(nodes)], time.monotonic()
                client.call(operation, TableName=TABLE, Key=key, Item=key | {"n": {"N": str(began)}})
                taken.append(time.monotonic() - began)
        load.result()
    for operation in ("GetItem", "PutItem"):
        ratios.append(f"{operation} {statistics.mean(times[operation, True]) / statistics.mean(times[operation, False]):.2f}")
    print(f"mean latency in the partition of the transactions, against that in others: {', '.join(ratios)}", flush=True)


def show_import(store: Store, folder: str) -> None:
    """The batches also go to one collection, and through as many connections as the import has."""
    batches = dataclasses.replace(store, endpoints=store.endpoints[:1])
    outcome = batches.run(0, "--no-load", "--seconds", "10", "--connections", "16", "--batch", str(BATCH), "--bucket", "batches")
    rate = BATCH * outcome["writes"]["count"] / 10
    seconds, mib = run_ctl(store, "import", folder, "--table", "imported")
    print(f"the import writes {items_in(folder) / seconds:,.0f} items a second in {mib} MiB, and BatchWriteItem {rate:,.0f}", flush=True)


def items_in(folder: str) -> int:
    return int(json.loads(pathlib.Path(folder, "manifest-summary.json").read_text())["itemCount"])


def run_ctl(store: Store, *arguments: str) -> tuple[float, int]:
    """Returns the seconds and the most resident MiB."""
    began, node = time.monotonic(), store.nodes[0]
    with subprocess.Popen([node.binaries / "dynamoctl", *arguments, "--http", f"{node.address}:{HTTP_PORT}"]) as process:
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, f"dynamoctl {arguments[0]} has failed"
    return time.monotonic() - began, usage.ru_maxrss // 1024


def show_large_table(store: Store, _: float) -> None:
    with tempfile.TemporaryDirectory(prefix="dynamo-export-") as folder:
        show_memory(store, folder)


def show_memory(store: Store, folder: str) -> None:
    works: dict[str, Callable[[], object]] = {
        "an export by Scans": lambda: run_ctl(store, "export", folder, "--table", TABLE),
        "an import": lambda: show_import(store, folder),
        "building an index": lambda: build_index(TableClient(store.nodes[0].address)),
    }
    for name, work in works.items():
        for pid in store.pids:
            pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")  # Resets the peak.
        began = time.monotonic()
        work()
        peak = max(each.peak_mib() for each in store.nodes)
        print(f"{name} of {store.keys:,} items takes {time.monotonic() - began:.0f} s and at most {peak} of {BUDGET_MIB} MiB", flush=True)


# By row. Each gets the rate of the row's writes.
FURTHER_FIGURES = {
    "table": show_costs_of_empty_tables,
    "table-index": show_index_delay,
    "table-transaction": show_neighbours,
    "query-million": show_large_table,
}
