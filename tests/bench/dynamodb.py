"""The rows of compare.py for the DynamoDB API, and the costs that dynamo-bench does not measure."""

from __future__ import annotations

import concurrent.futures
import contextlib
import pathlib
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

import tables
from stores import CONDITIONAL, KEYS, Setup, Store, measured

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "compat"))
import dynamodb_peers  # noqa: E402
from dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, TableClient  # noqa: E402
from dynamodb_libraries import SECRET, require_signatures  # noqa: E402
from nodes import Cluster, wait_until  # noqa: E402

TABLE, INDEX = "bench", "by-sk"
BUDGET_MIB = 512
MILLION, QUERIED_ITEMS = 1_000_000, 100


def build_index(node: TableClient) -> None:
    node.add_index(TABLE, INDEX, sk="S")
    while not node.indexes_are_active(TABLE):  # A large table takes longer than wait_until waits.
        time.sleep(0.2)


@contextlib.contextmanager
def table(setup: Setup, arguments: Sequence[str] = (), signed: bool = False, indexed: bool = False, options: Sequence[str] = ()) -> Iterator[Store]:
    with Cluster(setup.binaries, setup.addresses(3), options=[*WITH_DYNAMODB, *setup.options, *options]) as cluster:
        node = TableClient(cluster.nodes[0].address)
        node.create_table(TABLE, pk="S", sk="S")
        if indexed:
            build_index(node)
        if signed:
            require_signatures(cluster)
            (secret := cluster.nodes[0].data_directory.parent / "secret").write_text(SECRET)
            arguments = [*arguments, "--user", "app", "--password-file", str(secret)]
        store = measured(setup, cluster.nodes, "dynamodb")
        store.arguments += [*CONDITIONAL, *arguments]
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


def show_memory(store: Store, _: float) -> None:
    node = TableClient(store.nodes[0].address)
    works: dict[str, Callable[[], object]] = {
        "a Scan": lambda: sum(page["Count"] for page in node.pages("Scan", TableName=TABLE)),
        "building an index": lambda: build_index(node),
    }
    for name, work in works.items():
        for pid in store.pids:
            pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")  # Resets the peak.
        began = time.monotonic()
        work()
        peak = max(each.peak_mib() for each in store.nodes)
        print(f"{name} of {store.keys:,} items takes {time.monotonic() - began:.0f} s and at most {peak} of {BUDGET_MIB} MiB", flush=True)


# By row. Each gets the rate of the row's writes.
FURTHER_FIGURES = {"table": show_costs_of_empty_tables, "table-index": show_index_delay, "query-million": show_memory}
