"""A store as dynamo-bench drives it, and those that compare.py measures, each as a context manager."""

from __future__ import annotations

import contextlib
import json
import pathlib
import random
import socket
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

import cassandra
import etcd
import tables
from harness.dynamodb_client import DYNAMODB_PORT
from harness.nodes import ADMIN_PORT, CONSISTENT, HTTP_PORT, PB_PORT, REDIS_PORT, WITH_REDIS, Cluster, Node, wait_until

NETWORK = "127.0.15"
ADDRESSES = [f"{NETWORK}.{number}" for number in range(1, 4)]
PORTS = {"riak": PB_PORT, "http": HTTP_PORT, "redis": REDIS_PORT}  # Of the protocols for keys and values.
KEYS = 100_000
CASSANDRA_WARM_UP, CASSANDRA_LWT_WARM_UP = 300, 120  # Seconds.
NO_ANTI_ENTROPY = ("--anti-entropy-interval-ms", "0", "--anti-entropy-rescan-ms", "0", "--reap-interval-ms", "0")
ROUTED = ("--route", "ring")
CONDITIONAL, INCREMENT = ("--writes", "conditional"), ("--writes", "increment")


@dataclass(frozen=True)
class Setup:
    """What the stores of one build have in common."""

    binaries: pathlib.Path  # Has dynamo-node and dynamoctl.
    tools: pathlib.Path  # Has dynamo-bench.
    filler: pathlib.Path  # The binaries that fill a large data set.
    data: pathlib.Path  # Keeps the large data sets.
    scale: float = 1
    network: str = NETWORK
    options: Sequence[str] = ()  # Of each node.
    cassandra_warm_up: float | None = None  # Seconds, instead of the default of the row.

    def addresses(self, count: int) -> list[str]:
        return [f"{self.network}.{number + 1}" for number in range(count)]

    def scaled(self, keys: int) -> int:
        return max(1, round(keys * self.scale))


@dataclass
class Store:
    """A running store, as dynamo-bench drives it."""

    binaries: pathlib.Path
    protocol: str
    endpoints: list[str]
    pids: list[int]
    keys: int = KEYS
    bucket_type: str = "default"
    large: bool = False  # It has all keys from the start, and they exceed its memory.
    cold: bool = False  # Its tables are to be kept out of the page cache.
    arguments: list[str] = field(default_factory=list)
    nodes: list[Node] = field(default_factory=list)
    compactions: list[tables.Compactions] = field(default_factory=list)

    def count_compactions(self, folders: list[pathlib.Path]) -> None:
        """From now on, a run that writes returns when flushes and compactions have ended. `folders` has one for each server."""
        tables.settle(self.pids)
        self.compactions = [tables.Compactions(pid, folder) for pid, folder in zip(self.pids, folders, strict=False)]

    def run(self, reads: int, *arguments: str) -> dict[str, Any]:
        command = [str(self.binaries / "dynamo-bench"), "--protocol", self.protocol, "--endpoints", ",".join(self.endpoints)]
        command += ["--type", self.bucket_type, "--keys", str(self.keys), "--reads", str(reads), "--quiet", "--output", "json"]
        command += ["--seed", str(random.getrandbits(63))]  # With the keys of the last run, caches would answer.
        command += ["--server-pids", ",".join(map(str, self.pids)), *self.arguments, *arguments]
        outcome: dict[str, Any] = json.loads(subprocess.check_output(command, text=True))
        if self.compactions and (writes := outcome["writes"]["count"] + outcome["unmeasured_writes"]):
            tables.settle(self.pids)
            for server in self.compactions:
                server.add(writes)
        return outcome

    def fill(self, bucket: str = "bench") -> None:
        self.run(100, "--seconds", "1", "--warm-up", "0", "--bucket", bucket)

    def prepare(self) -> None:
        """Writes all keys unless the store has them, and warms its caches."""
        tables.cache([server.folder for server in self.compactions if not self.cold])
        self.run(100, "--seconds", "2", "--warm-up", "0", "--connections", "256", *(["--no-load"] if self.large else []))

    def has_whole_cycles(self) -> bool:
        return all(server.whole_cycles.writes for server in self.compactions)

    def finish_cycles(self) -> None:
        """Writes until each server has compacted. The runs are short, so that a cycle gets few writes of the next."""

        def write_more() -> bool:
            self.run(0, "--no-load", "--seconds", "0.5", "--warm-up", "0", "--connections", "256")
            return self.has_whole_cycles()

        wait_until(lambda: self.has_whole_cycles() or write_more(), every=0)


def accepts(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), timeout=1).close()
    except OSError:
        return False
    return True


def await_port(address: str, port: int) -> None:
    wait_until(lambda: accepts(address, port))


@contextlib.contextmanager
def processes(commands: list[list[str]], port: int, in_turn: bool = False, addresses: Sequence[str] = ADDRESSES) -> Iterator[list[int]]:
    """Runs a command for each address, and continues once all accept connections. `in_turn`: each starts after the last."""
    running: list[subprocess.Popen[bytes]] = []
    try:
        for address, command in zip(addresses, commands, strict=False):
            running.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            if in_turn:
                await_port(address, port)
        for address in addresses:
            await_port(address, port)
        yield [process.pid for process in running]
    finally:
        for process in running:
            process.kill()
        for process in running:
            process.wait()


@contextlib.contextmanager
def relay(binaries: pathlib.Path) -> Iterator[Store]:
    commands = [[str(binaries / "relay"), str(index), *ADDRESSES] for index in range(len(ADDRESSES))]
    with processes(commands, PB_PORT) as pids:
        yield Store(binaries, "riak", [f"{address}:{PB_PORT}" for address in ADDRESSES], pids)


def store_of(binaries: pathlib.Path, nodes: list[Node], protocol: str = "riak", keys: int = KEYS) -> Store:
    port = DYNAMODB_PORT if protocol == "dynamodb" else PORTS[protocol]
    endpoints = [f"{node.address}:{port}" for node in nodes]
    return Store(binaries, protocol, endpoints, [node.pid for node in nodes], keys, nodes=nodes)


def measured(setup: Setup, nodes: list[Node], protocol: str, keys: int = KEYS) -> Store:
    """As store_of, with compactions counted."""
    store = store_of(setup.tools, nodes, protocol, setup.scaled(keys))
    store.count_compactions([node.data_directory for node in nodes])
    return store


def sees_alive(node: Node, others: list[Node]) -> bool:
    with urllib.request.urlopen(f"http://{node.address}:{ADMIN_PORT}/members", timeout=60) as answer:
        alive = {member["peerAddress"].rpartition(":")[0] for member in json.load(answer)["members"] if member["liveness"] == "alive"}
    return alive == {other.address for other in others}


def read_one_copy(node: Node) -> None:
    """Sets R=1 for the Redis keys of the node's cluster."""
    properties = urllib.request.Request(
        f"http://{node.address}:{HTTP_PORT}/types/redis/buckets/%000/props",
        data=json.dumps({"props": {"r": 1}}).encode(),
        headers={"Content-Type": "application/json"},
        method="PUT",
    )
    urllib.request.urlopen(properties).close()


@contextlib.contextmanager
def dynamo(
    setup: Setup, protocol: str = "riak", nodes: int = 3, keys: int = KEYS, options: Sequence[str] = (), routed: bool = False
) -> Iterator[Store]:
    with Cluster(setup.binaries, setup.addresses(nodes), options=[*WITH_REDIS, *setup.options, *options]) as cluster:
        if protocol == "redis":
            read_one_copy(cluster.nodes[0])
        store = measured(setup, cluster.nodes, protocol, keys)
        store.arguments += ROUTED if routed else ()
        yield store


@contextlib.contextmanager
def dynamo_consistent(setup: Setup, protocol: str = "riak") -> Iterator[Store]:
    """Conditional writes and linearizable reads."""
    with Cluster(setup.binaries, setup.addresses(3), options=setup.options) as cluster:
        cluster.administer("type", "create", "consistent", "--policy", "consistent")

        def takes_writes(node: Node) -> bool:
            return cluster.ctl("put", f"consistent/ready/{node.address}", "yes", "--http", f"{node.address}:{HTTP_PORT}").returncode == 0

        wait_until(lambda: all(map(takes_writes, cluster.nodes)))
        store = measured(setup, cluster.nodes, protocol)
        store.bucket_type, store.arguments = "consistent", [*CONDITIONAL]
        yield store


@contextlib.contextmanager
def dynamo_counter(setup: Setup) -> Iterator[Store]:
    """INCR and GET of one consistent key."""
    with Cluster(setup.binaries, setup.addresses(3), options=[*WITH_REDIS, *setup.options], redis_type=CONSISTENT) as cluster:
        store = measured(setup, cluster.nodes, "redis")
        store.keys, store.arguments = 1, [*INCREMENT]
        yield store


def close(cluster: Cluster, *options: str) -> pathlib.Path:
    """Restarts the nodes with secrets, and returns the folder with the login."""
    secrets = cluster.nodes[0].data_directory.parent / "secrets"
    cluster.ctl("secrets", "create", str(secrets), "--hosts", ",".join(node.address for node in cluster.nodes)).check_returncode()
    for node in cluster.nodes:
        node.options += ["--secrets", str(secrets), *options]
    cluster.restart(cluster.nodes)
    return secrets / "app"


@contextlib.contextmanager
def dynamo_secured(setup: Setup, protocol: str) -> Iterator[Store]:
    """With TLS for clients and between nodes, and a user."""
    with Cluster(setup.binaries, setup.addresses(3), options=setup.options) as cluster:
        login = close(cluster)
        store = measured(setup, cluster.nodes, protocol)
        store.arguments = ["--tls-ca", f"{login}/ca.crt", "--user", "app", "--password-file", f"{login}/password"]
        yield store


def await_replicas(address: str) -> None:
    """Returns once both replicas of Redis have a write."""
    with socket.create_connection((address, REDIS_PORT)) as primary, primary.makefile("rb") as answers:
        primary.sendall(b"SET ready yes\r\nWAIT 2 0\r\n")
        if [answers.readline(), answers.readline()] != [b"+OK\r\n", b":2\r\n"]:
            raise RuntimeError("the replicas of Redis do not follow")


@contextlib.contextmanager
def redis(setup: Setup, fsync: str) -> Iterator[Store]:
    with tempfile.TemporaryDirectory(prefix="dynamo-redis-") as folder:
        addresses, commands = setup.addresses(3), []
        for address in addresses:
            pathlib.Path(folder, address).mkdir()
            command = ["redis-server", "--bind", address, "--port", str(REDIS_PORT), "--dir", f"{folder}/{address}"]
            command += ["--appendonly", "yes", "--appendfsync", fsync, "--save", "", "--protected-mode", "no"]
            if address != addresses[0]:
                command += ["--replicaof", addresses[0], str(REDIS_PORT)]
            commands.append(command)
        with processes(commands, REDIS_PORT, addresses=addresses) as pids:
            await_replicas(addresses[0])
            yield Store(setup.tools, "redis-wait", [f"{addresses[0]}:{REDIS_PORT}"], pids, setup.scaled(KEYS))


@contextlib.contextmanager
def etcd_members(setup: Setup) -> Iterator[Store]:
    with tempfile.TemporaryDirectory(prefix="dynamo-etcd-") as folder:
        commands = [etcd.command(pathlib.Path(folder), address, ADDRESSES) for address in ADDRESSES]
        with processes(commands, etcd.CLIENT_PORT) as pids:
            wait_until(lambda: all(map(etcd.is_healthy, ADDRESSES)))
            endpoints = [f"{address}:{etcd.CLIENT_PORT}" for address in ADDRESSES]
            yield Store(setup.tools, "etcd", endpoints, pids, setup.scaled(KEYS), arguments=[*CONDITIONAL])


@contextlib.contextmanager
def cassandra_nodes(
    setup: Setup, configuration: str = cassandra.PERIODIC_SYNC, arguments: Sequence[str] = (), warm_up: float = CASSANDRA_WARM_UP
) -> Iterator[Store]:
    seconds = warm_up if setup.cassandra_warm_up is None else setup.cassandra_warm_up
    with tempfile.TemporaryDirectory(prefix="dynamo-cassandra-") as name:
        folder = pathlib.Path(name)
        cassandra.download(folder)
        commands = [cassandra.command(folder, address, ADDRESSES[0], configuration) for address in ADDRESSES]
        with processes(commands, cassandra.CQL_PORT, in_turn=True) as pids:
            store = Store(setup.tools, "cassandra", [f"{address}:{cassandra.CQL_PORT}" for address in ADDRESSES], pids, setup.scaled(KEYS))
            store.arguments += arguments
            if seconds > 0:
                store.run(50, "--seconds", str(seconds), "--warm-up", "0")
            yield store


def cassandra_lwt(setup: Setup) -> contextlib.AbstractContextManager[Store]:
    """Lightweight transactions and reads at SERIAL."""
    return cassandra_nodes(setup, cassandra.SYNCED_PAXOS, CONDITIONAL, CASSANDRA_LWT_WARM_UP)
