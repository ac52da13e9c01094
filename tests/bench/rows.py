"""The rows of compare.py and baseline.py, and how one run of a row is measured."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import pathlib
import resource
import sys
import tempfile
from collections.abc import Callable, Iterator
from functools import partial

import dynamodb
import large_data
import stores
import tables
from stores import Setup, Store

MIXES = {"reads": 100, "half reads": 50, "writes": 0}
CONNECTIONS = 64
MANY_NODES_KEYS = 20_000
# Bytes from the disk for a read: a tenth of a page, and half a page.
WARM_BYTES_MAX, COLD_BYTES_MIN = 410, 2048

Start = Callable[[Setup], contextlib.AbstractContextManager[Store]]
STORES: dict[str, Start] = {
    "dynamo": stores.dynamo,
    "dynamo-redis": partial(stores.dynamo, protocol="redis"),
    "redis": partial(stores.redis, fsync="everysec"),
    "redis-synced": partial(stores.redis, fsync="always"),
    "cassandra": stores.cassandra_nodes,
    "consistent": stores.dynamo_consistent,
    "etcd": stores.etcd_members,
    "cassandra-lwt": stores.cassandra_lwt,
}
VARIANTS: dict[str, Start] = {
    "http": partial(stores.dynamo, protocol="http"),
    "tls": partial(stores.dynamo_secured, protocol="riak"),
    "https": partial(stores.dynamo_secured, protocol="http"),
    "6-nodes": partial(stores.dynamo, nodes=6, keys=MANY_NODES_KEYS),
    "12-nodes": partial(stores.dynamo, nodes=12, keys=MANY_NODES_KEYS),
    "6-nodes-ring": partial(stores.dynamo, nodes=6, keys=MANY_NODES_KEYS, routed=True),
    "12-nodes-ring": partial(stores.dynamo, nodes=12, keys=MANY_NODES_KEYS, routed=True),
    "2-shards": partial(stores.dynamo, options=["--shards", "2"]),
    "consistent-incr": stores.dynamo_counter,
    "consistent-http": partial(stores.dynamo_consistent, protocol="http"),
    "table": dynamodb.table,
    "table-consistent": partial(dynamodb.table, arguments=["--consistent-reads"]),
    "table-signed": dynamodb.signed,
    "table-closed": partial(dynamodb.table, closed=True),
    "table-index": partial(dynamodb.table, indexed=True),
    "table-stream": dynamodb.streamed,
    "table-transaction": partial(dynamodb.table, arguments=["--transaction", "2"]),
    "table-transaction-one": partial(dynamodb.table, arguments=["--transaction", "2", "--collection", "2"]),
    "table-alone": partial(dynamodb.table, nodes=1),
    "query": partial(dynamodb.queried, collection=dynamodb.QUERIED_ITEMS),
    "query-million": partial(dynamodb.queried, collection=dynamodb.MILLION),
    "dynoxide": partial(dynamodb.peer, name="dynoxide"),
    "dynalite": partial(dynamodb.peer, name="dynalite"),
    "large": large_data.OBJECTS.store,
    "large-cold": partial(large_data.OBJECTS.store, cold=True),
    "all-at-once": large_data.ALL_AT_ONCE.store,
    "large-redis": large_data.REDIS_KEYS.store,
    "kvrocks": large_data.KVROCKS.store,
}
ROWS = STORES | VARIANTS
PEERS = ("redis", "redis-synced", "cassandra", "etcd", "cassandra-lwt", "kvrocks", "dynoxide", "dynalite")


@dataclasses.dataclass
class Result:
    store: str
    mix: str
    connections: int
    per_second: float
    p50_us: int
    p99_us: int
    p999_us: int
    cpu_us: float
    memory_mib: float
    errors: int
    thread_switches: float
    disk_reads: float  # Of the whole host.
    disk_read_bytes: float  # Of the servers.
    compaction_us: float  # The part of cpu_us for flushes and compactions.
    flushes_only: bool = False  # The writes were too few to make each server compact.
    share: float = 0  # Of what the relay reaches.


def mixes_of(store: Store) -> tuple[str, ...]:
    """Dropping tables all the time would take from compactions what they have read ahead, so a cold store is only read."""
    return ("reads",) if store.cold else ("reads", "writes")


def measure(name: str, store: Store, mix: str, connections: int, seconds: float, rate: float = 0) -> Result:
    reads = MIXES[mix]
    load = ["--seconds", str(seconds), "--warm-up", str(seconds / 5), "--connections", str(connections), "--rate", str(rate)]
    folders = [server.folder for server in store.compactions]
    if not store.cold:
        tables.cache(folders)
    with tables.kept_out_of_cache(folders) if store.cold else contextlib.nullcontext():
        outcome = store.run(reads, "--no-load", *load)
    latency = outcome["reads" if reads == 100 else "writes"]
    read_bytes = outcome.get("server_disk_read_bytes_per_operation", 0)
    if store.large and reads == 100 and (read_bytes < COLD_BYTES_MIN if store.cold else read_bytes > WARM_BYTES_MAX):
        problem = "were read from memory" if store.cold else "did not stay in the page cache"
        print(f"warning: the tables of {name} {problem}: a read took {read_bytes:.0f} bytes from the disk", file=sys.stderr)
    return Result(
        store=name,
        mix=mix,
        connections=connections,
        per_second=outcome["operations_per_second"],
        p50_us=latency["p50_us"],
        p99_us=latency["p99_us"],
        p999_us=latency["p999_us"],
        cpu_us=outcome["server_cpu_us_per_operation"],
        memory_mib=outcome["server_memory_bytes"] / (1 << 20),
        errors=outcome["errors"] + outcome["misses"],  # All keys were loaded.
        thread_switches=outcome["server_thread_switches_per_operation"],
        disk_reads=outcome.get("disk_reads_per_operation", 0),
        disk_read_bytes=read_bytes,
        compaction_us=outcome["server_compaction_cpu_us_per_operation"],
    )


def charge_compactions(store: Store, results: list[Result], whole_cycles: bool) -> None:
    """Replaces the flushes and compactions that happened to fall into each run by the mean for its writes."""
    writing = [result for result in results if result.mix != "reads"]
    if writing and (whole_cycles or store.large):
        store.finish_cycles()
    for result in writing:
        charge = sum(server.us_per_write() for server in store.compactions) * (100 - MIXES[result.mix]) / 100
        result.cpu_us += charge - result.compaction_us
        result.compaction_us, result.flushes_only = charge, not store.has_whole_cycles()


def positive(text: str) -> float:
    if not float(text) > 0:
        raise argparse.ArgumentTypeError("must be above 0")
    return float(text)


def not_negative(text: str) -> float:
    if not float(text) >= 0:
        raise argparse.ArgumentTypeError("must be 0 or above")
    return float(text)


def parser_with_setup(description: str | None) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--data", type=pathlib.Path, metavar="FOLDER", help="keep the large data sets here for later runs (up to 15 GB)")
    parser.add_argument("--scale", type=positive, default=1, help="multiply all numbers of keys by this, for a quick trial")
    return parser


def require(parser: argparse.ArgumentParser, binaries: pathlib.Path, *programs: str) -> None:
    if missing := [name for name in programs if not (binaries / name).exists()]:
        parser.error(f"{binaries} has no {', '.join(missing)}; build with --target {' '.join(missing)}")


@contextlib.contextmanager
def setup_of(parser: argparse.ArgumentParser, arguments: argparse.Namespace) -> Iterator[Setup]:
    binaries = arguments.binaries.resolve()
    require(parser, binaries, "dynamo-node", "dynamoctl", "dynamo-bench")
    _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    with tempfile.TemporaryDirectory(prefix="dynamo-data-") as temporary:
        data = (arguments.data or pathlib.Path(temporary)).resolve()
        data.mkdir(parents=True, exist_ok=True)
        yield Setup(binaries=binaries, tools=binaries, filler=binaries, data=data, scale=arguments.scale)
