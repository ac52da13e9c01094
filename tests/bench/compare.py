#!/usr/bin/env python3
"""Compares the store with its neighbours on this machine: the same keys, values and connections, one store at a time.

BINARIES is the directory of dynamo-node, dynamoctl, dynamo-bench and relay; `./packages install compare` brings Redis.
Each store has three nodes and gets 100,000 random values of 1 KiB, then reads, writes and half of both through 64 connections, and
reads and writes through 1 and 16, and through 1,000 at three times the rate that 64 have reached:

  dynamo        as shipped: N=3, R=W=2, each acknowledged write synced
  dynamo-redis  the same nodes, by Redis' protocol: synced each second, reads of one copy (r=1)
  redis         Debian's, a primary with two replicas: writes wait for a replica (WAIT 1), the log is synced each second
  redis-synced  the same, and each write is synced (appendfsync always)
  cassandra     version 5 at QUORUM, after five minutes of load, without which it does a tenth

The same, but reads are linearizable, and each write is synced and conditional: it creates a new key if that key has no value.
A condition that does not hold counts as an error.

  consistent     a consistent bucket type, over Protocol Buffers
  etcd           Txn and Range over gRPC. Install it with `micromamba create -p FOLDER -c conda-forge etcd`, and add FOLDER/bin to
                 the end of PATH
  cassandra-lwt  Paxos v2: INSERT IF NOT EXISTS without waiting for the commit, and reads at SERIAL, after two minutes of load

Through 64 connections only, the store `dynamo` with one difference each:

  http, tls, https   over HTTP; with TLS for clients and between nodes, and a user; both
  6-nodes, 12-nodes  on the same processors, with 20,000 keys
  6-nodes-ring, 12-nodes-ring   the same, and the client sends each request to its key's first owner
  2-shards           in each node
  consistent-incr    GET and INCR of one key by Redis' protocol; the bucket type `redis` is consistent, so each write is synced
  consistent-http    the store `consistent` over HTTP

Through 64 connections, GetItem and conditional PutItem of the DynamoDB API:

  table                 three nodes; also says what a Scan and the deletion of an empty table cost
  table-consistent      with ConsistentRead
  table-signed          the client signs its requests, and the cluster is open
  table-closed          the same, and the cluster is closed as the operator closes it: with a user, and TLS between the nodes
  table-index           with a global index; also says how late the index is
  table-stream          with a stream of new and old images
  table-transaction     each write is a transaction of two items, with a token; also says how transactions delay other calls
  table-transaction-one the same, and the two items have one partition key
  table-alone           one node with N=1, as on a developer's laptop
  query, query-million  each read is a Query of 100 items, in collections of 100 or in one of a million; the latter also says how
                        much memory an export, an import and a new index take
  dynoxide, dynalite    one process with one copy on disk; they are installed with cargo and npm

With 1.3 million keys, ten times a node's memory budget of 128 MiB, without anti-entropy, and with the tables in the page cache:

  large        the store `dynamo`; also says how soon a node answers after a start
  large-cold   the same, reads only, while the tables are dropped from the page cache ten times a second
  all-at-once  6 nodes with 2 shards and 64 MiB each, over HTTP
  large-redis  the store `dynamo-redis`
  kvrocks      one server with one worker and a cache of 16 MiB, not synced. Debian lacks it: install it with
               `micromamba create -p FOLDER -c conda-forge kvrocks`, and add FOLDER/bin to the end of PATH

A run begins when flushes and compactions have ended. These columns are for one request:

  CPU us      the processor time of all servers
  compact     the part of it for flushes and compactions: their mean for a write, from the end of one compaction to the end of a later
              one. Large stores get further writes until each server has compacted. Other stores do with --whole-cycles; without it,
              their row may say "flushes only". Throughput and latencies are not corrected for compactions that follow a run.
  switches    voluntary context switches of all threads of the servers
  disk reads  read requests of the host's disks, also for other processes; disk KiB is what the servers alone have read

Before and after each store runs the relay: three processes that only pass requests on. A store's share of what the relay
reaches is comparable between machines. --quick measures the first two stores through 64 connections.

Prints a table, and writes results.json and results.svg to the folder --output (default: the current one).
"""

from __future__ import annotations

import dataclasses
import json
import pathlib
import shutil
import signal
import sys
import time
import urllib.request

import dynamodb
import rows
import stores
from harness.nodes import HTTP_PORT, Node, wait_until
from rows import CONNECTIONS, MIXES, ROWS, VARIANTS, Result, measure
from stores import Setup, Store

FEW_CONNECTIONS = (1, 16)
OVERLOAD_CONNECTIONS, OVERLOAD = 1000, 3


def answers(node: Node) -> bool:
    try:
        urllib.request.urlopen(f"http://{node.address}:{HTTP_PORT}/buckets/bench/keys/user000000000000").close()
    except OSError:
        return False
    return True


def show_restarts(store: Store) -> None:
    node = store.nodes[0]
    for how in (signal.SIGKILL, signal.SIGTERM):
        stores.store_of(store.binaries, store.nodes, keys=store.keys).run(0, "--no-load", "--seconds", "3", "--warm-up", "0")
        node.kill(how)
        began = time.monotonic()
        node.start()
        wait_until(lambda: answers(node), every=0.01)
        print(f"after {how.name} a node with {store.keys:,} keys answers {time.monotonic() - began:.2f} s after its start", flush=True)


def measure_store(name: str, store: Store, seconds: float, quick: bool) -> list[Result]:
    store.prepare()
    if name in VARIANTS:
        return [measure(name, store, mix, CONNECTIONS, seconds / 2) for mix in rows.mixes_of(store)]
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
    costs = f"{result.cpu_us:7.1f} {result.compaction_us:7.1f} {result.thread_switches:8.2f} {result.disk_reads:10.2f}"
    costs += f" {result.disk_read_bytes / 1024:8.1f} {result.memory_mib:6.0f} {result.errors:6}{'  flushes only' if result.flushes_only else ''}"
    print(f"{name:32} {result.per_second:8,.0f} {result.share:6.2f} {latencies} {costs}", flush=True)


def draw(results: list[Result]) -> str:
    """Bars of the throughput through CONNECTIONS, as SVG."""
    colours = {"reads": "#2b6cb0", "half reads": "#805ad5", "writes": "#dd6b20"}
    shown = [result for result in results if result.connections == CONNECTIONS]
    most = max(result.per_second for result in shown)
    bars = []
    for index, result in enumerate(shown):
        y, width = 10 + 22 * index, 460 * result.per_second / most
        bars.append(f'<text x="170" y="{y + 12}" text-anchor="end">{result.store}, {result.mix}</text>')
        bars.append(f'<rect x="180" y="{y}" width="{width:.0f}" height="16" fill="{colours[result.mix]}"/>')
        bars.append(f'<text x="{186 + width:.0f}" y="{y + 12}">{result.per_second:,.0f}/s</text>')
    size = f'width="740" height="{20 + 22 * len(shown)}"'
    return f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">{"".join(bars)}</svg>\n'


def compare(setup: Setup, names: list[str], seconds: float, quick: bool, whole_cycles: bool) -> list[Result]:
    results: list[Result] = []
    head = f"{'store, load, connections':32} {'op/s':>8} {'share':>6} {'p50':>7} {'p99':>7} {'p99.9 us':>9}"
    print(f"{head} {'CPU us':>7} compact switches disk reads disk KiB {'MiB':>6} errors")
    if not quick:
        show(measure_relay(setup.tools, seconds, connections=1))
    before = measure_relay(setup.tools, seconds)
    for name in names:
        with ROWS[name](setup) as store:
            measured = measure_store(name, store, seconds, quick)
            rows.charge_compactions(store, measured, whole_cycles)
            if name == "large":
                show_restarts(store)
            elif name in dynamodb.FURTHER_FIGURES:
                dynamodb.FURTHER_FIGURES[name](store, measured[-1].per_second)
        after = measure_relay(setup.tools, seconds)
        for result in measured:
            result.share = 2 * result.per_second / (before.per_second + after.per_second)
            show(result)
        results += measured
        before = after
    show(before)
    return results


def main() -> int:
    parser = rows.parser_with_setup(__doc__)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--only", nargs="+", choices=list(ROWS), metavar="STORE")
    parser.add_argument("--seconds", type=rows.positive, default=10)
    parser.add_argument("--whole-cycles", action="store_true", help="write to each store until all its servers have compacted")
    parser.add_argument("--cassandra-warm-up", type=rows.not_negative, metavar="SECONDS", help="of load before Cassandra is measured")
    parser.add_argument("--output", type=pathlib.Path, default=pathlib.Path("."), metavar="FOLDER")
    arguments = parser.parse_args()
    rows.require(parser, arguments.binaries, "relay")
    names = arguments.only or (["dynamo", "dynamo-redis"] if arguments.quick else list(ROWS))
    for program in ("etcd", "kvrocks"):
        if program in names and not shutil.which(program):
            parser.error(f"{program} is not in PATH; --help says how to install it, and --only chooses other stores")
    with rows.setup_of(parser, arguments) as setup:
        setup = dataclasses.replace(setup, cassandra_warm_up=arguments.cassandra_warm_up)
        results = compare(setup, names, arguments.seconds, arguments.quick, arguments.whole_cycles)
    arguments.output.mkdir(parents=True, exist_ok=True)
    (arguments.output / "results.json").write_text(json.dumps([vars(result) for result in results], indent=1) + "\n")
    (arguments.output / "results.svg").write_text(draw(results))
    return 1 if any(result.errors for result in results) else 0


if __name__ == "__main__":
    sys.exit(main())
