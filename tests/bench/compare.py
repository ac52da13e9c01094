#!/usr/bin/env python3
"""Compares the store with its neighbours on this machine: the same keys, values and connections, one store at a time.

usage: tests/bench/compare.py BINARIES [--quick | --only STORE...] [--seconds S] [--output FOLDER]

BINARIES is the directory of dynamo-node, dynamoctl, dynamo-bench and relay; `./packages install compare` brings Redis.
Each store has three nodes and gets 100,000 keys of 1 KiB, then reads, writes and half of both through 64 connections, and
reads and writes through 1 and 16, and through 1,000 at three times the rate that 64 have reached:

  dynamo        as shipped: N=3, R=W=2, each acknowledged write synced
  dynamo-redis  the same nodes, by Redis' protocol: synced each second, reads of one copy (r=1)
  redis         Debian's, a primary with two replicas: writes wait for a replica (WAIT 1), the log is synced each second
  redis-synced  the same, and each write is synced (appendfsync always)
  cassandra     version 5 at QUORUM, after five minutes of load, without which it does a tenth

Through 64 connections only, the store `dynamo` with one difference each:

  http, tls, https   over HTTP; with TLS for clients and between nodes, and a user; both
  6-nodes, 12-nodes  on the same processors
  2-shards           in each node
  large              with ten times as much data as a node's memory budget; also says how soon a node answers after a start

Before and after each store runs the relay: three processes that only pass requests on. A store's share of what the relay
reaches is comparable between machines. --quick measures the first two stores through 64 connections.

Prints a table, and writes results.json and results.svg to FOLDER (default: the current one).
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import functools
import json
import pathlib
import resource
import signal
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator

import stores
from stores import Store

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "compat"))
from nodes import HTTP_PORT, Cluster, Node, wait_until  # noqa: E402

MIXES = {"reads": 100, "half reads": 50, "writes": 0}
CONNECTIONS = 64
FEW_CONNECTIONS = (1, 16)
OVERLOAD_CONNECTIONS, OVERLOAD = 1000, 3
SMALL_BUDGET = 128 << 20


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
    share: float = 0  # Of what the relay reaches.


def answers(node: Node) -> bool:
    try:
        urllib.request.urlopen(f"http://{node.address}:{HTTP_PORT}/buckets/bench/keys/user000000000000").close()
    except OSError:
        return False
    return True


@contextlib.contextmanager
def large(binaries: pathlib.Path) -> Iterator[Store]:
    keys = 10 * SMALL_BUDGET // 1024
    with Cluster(binaries, stores.ADDRESSES, options=()) as cluster:
        stores.store_of(binaries, cluster.nodes, keys=keys).fill()
        node = cluster.nodes[0]
        for how in (signal.SIGKILL, signal.SIGTERM):
            stores.store_of(binaries, cluster.nodes, keys=keys).run(0, "--no-load", "--seconds", "3", "--warm-up", "0")
            node.kill(how)
            began = time.monotonic()
            node.start()
            wait_until(lambda: answers(node), every=0.01)
            print(f"after {how.name} a node with {keys:,} keys answers {time.monotonic() - began:.2f} s after its start", flush=True)
        for node in cluster.nodes:
            node.options += ["--memory-budget-bytes", str(SMALL_BUDGET)]
        cluster.restart(cluster.nodes)
        yield dataclasses.replace(stores.store_of(binaries, cluster.nodes, keys=keys), filled=True)


Start = Callable[[pathlib.Path], contextlib.AbstractContextManager[Store]]
STORES: dict[str, Start] = {
    "dynamo": stores.dynamo,
    "dynamo-redis": stores.dynamo_redis,
    "redis": functools.partial(stores.redis, fsync="everysec"),
    "redis-synced": functools.partial(stores.redis, fsync="always"),
    "cassandra": stores.cassandra_nodes,
}
VARIANTS: dict[str, Start] = {
    "http": functools.partial(stores.dynamo, protocol="http"),
    "tls": functools.partial(stores.dynamo_secured, protocol="riak"),
    "https": functools.partial(stores.dynamo_secured, protocol="http"),
    "6-nodes": functools.partial(stores.dynamo, nodes=6),
    "12-nodes": functools.partial(stores.dynamo, nodes=12),
    "2-shards": functools.partial(stores.dynamo, options=["--shards", "2"]),
    "large": large,
}


def measure(name: str, store: Store, mix: str, connections: int, seconds: float, rate: float = 0) -> Result:
    reads = MIXES[mix]
    load = ["--seconds", str(seconds), "--warm-up", str(seconds / 5), "--connections", str(connections), "--rate", str(rate)]
    outcome = store.run(reads, "--no-load", *load)
    latency = outcome["reads" if reads == 100 else "writes"]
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
        errors=outcome["errors"],
    )


def measure_store(name: str, store: Store, seconds: float, quick: bool) -> list[Result]:
    if not store.filled:
        store.fill()
    if name in VARIANTS:
        return [measure(name, store, mix, CONNECTIONS, seconds / 2) for mix in ("reads", "writes")]
    results = {mix: measure(name, store, mix, CONNECTIONS, seconds) for mix in MIXES}
    others = []
    for mix in () if quick else ("reads", "writes"):
        others += [measure(name, store, mix, connections, seconds / 2) for connections in FEW_CONNECTIONS]
        others.append(measure(name, store, mix, OVERLOAD_CONNECTIONS, seconds, OVERLOAD * results[mix].per_second))
    return [*results.values(), *others]


def measure_relay(binaries: pathlib.Path, seconds: float, connections: int = CONNECTIONS) -> Result:
    with stores.relay(binaries) as store:
        return measure("relay", store, "writes", connections, seconds / 3)


def show(result: Result) -> None:
    name = f"{result.store}, {result.mix}, {result.connections}"
    latencies = f"{result.p50_us:7} {result.p99_us:7} {result.p999_us:9}"
    costs = f"{result.cpu_us:7.1f} {result.memory_mib:6.0f} {result.errors}"
    print(f"{name:32} {result.per_second:8,.0f} {result.share:6.2f} {latencies} {costs}", flush=True)


def draw(results: list[Result]) -> str:
    """Bars of the throughput through CONNECTIONS, as SVG."""
    colours = {"reads": "#2b6cb0", "half reads": "#805ad5", "writes": "#dd6b20"}
    shown = [result for result in results if result.connections == CONNECTIONS]
    most = max(result.per_second for result in shown)
    rows = []
    for index, result in enumerate(shown):
        y, width = 10 + 22 * index, 460 * result.per_second / most
        rows.append(f'<text x="170" y="{y + 12}" text-anchor="end">{result.store}, {result.mix}</text>')
        rows.append(f'<rect x="180" y="{y}" width="{width:.0f}" height="16" fill="{colours[result.mix]}"/>')
        rows.append(f'<text x="{186 + width:.0f}" y="{y + 12}">{result.per_second:,.0f}/s</text>')
    size = f'width="740" height="{20 + 22 * len(shown)}"'
    return f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">{"".join(rows)}</svg>\n'


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--only", nargs="+", choices=[*STORES, *VARIANTS], metavar="STORE")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--output", type=pathlib.Path, default=pathlib.Path("."))
    arguments = parser.parse_args()
    binaries, seconds = arguments.binaries.resolve(), arguments.seconds
    if missing := [name for name in ("dynamo-node", "dynamo-bench", "relay") if not (binaries / name).exists()]:
        parser.error(f"{binaries} has no {', '.join(missing)}; build with --target {' '.join(missing)}")
    names = arguments.only or (["dynamo", "dynamo-redis"] if arguments.quick else [*STORES, *VARIANTS])
    _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    results: list[Result] = []
    head = f"{'store, load, connections':32} {'op/s':>8} {'share':>6} {'p50':>7} {'p99':>7} {'p99.9 us':>9}"
    print(f"{head} {'CPU us':>7} {'MiB':>6} errors")
    if not arguments.quick:
        show(measure_relay(binaries, seconds, connections=1))
    before = measure_relay(binaries, seconds)
    for name in names:
        with (STORES | VARIANTS)[name](binaries) as store:
            measured = measure_store(name, store, seconds, arguments.quick)
        after = measure_relay(binaries, seconds)
        for result in measured:
            result.share = 2 * result.per_second / (before.per_second + after.per_second)
            show(result)
        results += measured
        before = after
    show(before)
    arguments.output.mkdir(parents=True, exist_ok=True)
    (arguments.output / "results.json").write_text(json.dumps([vars(result) for result in results], indent=1) + "\n")
    (arguments.output / "results.svg").write_text(draw(results))
    return 1 if any(result.errors for result in results) else 0


if __name__ == "__main__":
    sys.exit(main())
