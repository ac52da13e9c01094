"""Stores with ten times as much data as memory. Each data set is filled once, and every use gets a clone of it."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import pathlib
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

import stores
import tables
from harness.nodes import PEER_PORT, REDIS_PORT, WITH_REDIS, Cluster, Node, wait_until
from stores import Setup, Store

BUDGET = 128 << 20
KEYS = 10 * BUDGET // 1024
# Two clones of a cluster may run at once. No node may listen at the addresses that they remember, or they would find each other.
FILL_NETWORK = "127.0.42"
FILL = ("--connections", "768", "--seconds", "0.01", "--warm-up", "0")  # Large batches make writes cheap.
PATIENT = ("--request-timeout-ms", "60000", "--replica-timeout-ms", "30000", "--suspicion-timeout-ms", "60000")
OPEN_CYCLES = "open-cycles.json"

Serve = Callable[[Setup, pathlib.Path], contextlib.AbstractContextManager[Store]]


@dataclasses.dataclass(frozen=True)
class DataSet:
    name: str
    fill: Callable[[Setup, pathlib.Path], None]
    serve: Serve

    def _filled(self, setup: Setup) -> pathlib.Path:
        kept = setup.data / f"{self.name}-{setup.scaled(KEYS)}"
        if kept.exists():
            return kept
        began = time.monotonic()
        filling = dataclasses.replace(setup, binaries=setup.filler, network=FILL_NETWORK, options=stores.NO_ANTI_ENTROPY)
        with tempfile.TemporaryDirectory(prefix="filling-", dir=setup.data) as temporary:
            folder = pathlib.Path(temporary, kept.name)
            folder.mkdir()
            self.fill(filling, folder)
            # The fill had large write buffers. Their tables must leave level 0, or the first measured cycle would pay for them.
            with self.serve(filling, folder) as store:
                store.finish_cycles()
            # A start turns the log into a table, which may cause a compaction. That happens here, and not in each clone.
            with self.serve(filling, folder):
                cycles = [tables.Work() if server.has_compacted() else server.open_cycle for server in store.compactions]
            (folder / OPEN_CYCLES).write_text(json.dumps([vars(cycle) for cycle in cycles]))
            folder.rename(kept)
        print(f"filled {kept.name} in {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)
        return kept

    @contextlib.contextmanager
    def cloned(self, setup: Setup) -> Iterator[pathlib.Path]:
        kept = self._filled(setup)
        with tempfile.TemporaryDirectory(prefix="clone-", dir=setup.data) as folder:
            tables.clone(kept, pathlib.Path(folder))
            yield pathlib.Path(folder)

    @contextlib.contextmanager
    def store(self, setup: Setup, cold: bool = False) -> Iterator[Store]:
        # After a start, anti-entropy reads all data. That would be charged to the requests of a few seconds.
        quiet = dataclasses.replace(setup, options=stores.NO_ANTI_ENTROPY)
        with self.cloned(setup) as folder, self.serve(quiet, folder) as store:
            for server, work in zip(store.compactions, json.loads((folder / OPEN_CYCLES).read_text()), strict=False):
                server.open_cycle = tables.Work(**work)
            yield dataclasses.replace(store, large=True, cold=cold)


def nodes_in(setup: Setup, folder: pathlib.Path, count: int, options: Sequence[str]) -> list[Node]:
    """The nodes of a data set at the addresses of `setup`, not yet started."""
    addresses = setup.addresses(count)
    seeds = ["--seeds", ",".join(f"{address}:{PEER_PORT}" for address in addresses)]
    for number, address in enumerate(addresses, 1):
        (folder / f"{FILL_NETWORK}.{number}").rename(folder / address)
    return [Node(setup.binaries, folder, address, [*seeds, *WITH_REDIS, *setup.options, *options]) for address in addresses]


@contextlib.contextmanager
def running(nodes: list[Node]) -> Iterator[None]:
    try:
        for node in nodes:
            node.start()
        wait_until(lambda: all(node.is_ready() and stores.sees_alive(node, nodes) for node in nodes))
        yield
    finally:
        for node in nodes:
            node.kill()


def _dynamo(name: str, count: int, protocol: str, options: Sequence[str]) -> DataSet:
    def fill(setup: Setup, folder: pathlib.Path) -> None:
        with Cluster(setup.binaries, setup.addresses(count), options=[*WITH_REDIS, *setup.options, *PATIENT]) as cluster:
            if protocol == "redis":
                stores.read_one_copy(cluster.nodes[0])
            store = stores.measured(setup, cluster.nodes, "redis" if protocol == "redis" else "riak", KEYS)
            store.run(100, *FILL, *(stores.ROUTED if protocol == "redis" else ()))  # Only Redis keys are located for free.
            for node in cluster.nodes:
                node.kill(signal.SIGTERM)
                shutil.move(node.data_directory, folder)

    @contextlib.contextmanager
    def serve(setup: Setup, folder: pathlib.Path) -> Iterator[Store]:
        nodes = nodes_in(setup, folder, count, options)
        with running(nodes):
            yield stores.measured(setup, nodes, protocol, KEYS)

    return DataSet(name, fill, serve)


@contextlib.contextmanager
def _kvrocks(setup: Setup, folder: pathlib.Path, write_buffer_mib: int = 8) -> Iterator[Store]:
    """One server with one worker. Its cache and write buffers are about those of a node with BUDGET."""
    (address,) = setup.addresses(1)
    command = ["kvrocks", "--bind", address, "--port", str(REDIS_PORT), "--dir", str(folder), "--workers", "1"]
    command += ["--rocksdb.block_cache_size", "16", "--rocksdb.write_buffer_size", str(write_buffer_mib)]
    with stores.processes([command], REDIS_PORT, addresses=[address]) as pids:
        store = Store(setup.tools, "redis", [f"{address}:{REDIS_PORT}"], pids, setup.scaled(KEYS))
        store.run(100, "--no-load", "--seconds", "0.01", "--warm-up", "0")  # Returns once the server has opened its tables.
        store.count_compactions([folder])
        yield store


def _fill_kvrocks(setup: Setup, folder: pathlib.Path) -> None:
    with _kvrocks(setup, folder, write_buffer_mib=64) as store:
        store.run(100, *FILL)


WITH_BUDGET = ("--memory-budget-bytes", str(BUDGET))
OBJECTS = _dynamo("objects", 3, "riak", WITH_BUDGET)
REDIS_KEYS = _dynamo("redis-keys", 3, "redis", WITH_BUDGET)
ALL_AT_ONCE = _dynamo("all-at-once", 6, "http", ("--memory-budget-bytes", str(BUDGET // 2), "--shards", "2"))
KVROCKS = DataSet("kvrocks", _fill_kvrocks, _kvrocks)
