"""A store as dynamo-bench drives it, and those that compare.py measures, each as a context manager."""

from __future__ import annotations

import contextlib
import json
import pathlib
import socket
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

import cassandra

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "compat"))
from nodes import HTTP_PORT, PB_PORT, REDIS_PORT, Cluster, Node, wait_until  # noqa: E402

ADDRESSES = [f"127.0.15.{number}" for number in range(1, 4)]
PORTS = {"riak": PB_PORT, "http": HTTP_PORT, "redis": REDIS_PORT}
KEYS = 100_000
WARM_UP = 300


@dataclass
class Store:
    """A running store, as dynamo-bench drives it."""

    binaries: pathlib.Path
    protocol: str
    endpoints: list[str]
    pids: list[int]
    keys: int = KEYS
    filled: bool = False  # It has all keys from the start.
    arguments: list[str] = field(default_factory=list)

    def run(self, reads: int, *arguments: str) -> dict[str, Any]:
        command = [str(self.binaries / "dynamo-bench"), "--protocol", self.protocol, "--endpoints", ",".join(self.endpoints)]
        command += ["--type", "default", "--keys", str(self.keys), "--reads", str(reads), "--quiet", "--output", "json"]
        command += ["--server-pids", ",".join(map(str, self.pids)), *self.arguments, *arguments]
        outcome: dict[str, Any] = json.loads(subprocess.check_output(command, text=True))
        return outcome

    def fill(self, bucket: str = "bench") -> None:
        self.run(100, "--seconds", "1", "--warm-up", "0", "--bucket", bucket)


def accepts(address: str, port: int) -> bool:
    try:
        socket.create_connection((address, port), timeout=1).close()
    except OSError:
        return False
    return True


def await_port(address: str, port: int) -> None:
    wait_until(lambda: accepts(address, port))


@contextlib.contextmanager
def processes(commands: list[list[str]], port: int, in_turn: bool = False) -> Iterator[list[int]]:
    """Runs a command for each address, and continues once all accept connections. `in_turn`: each starts after the last."""
    running: list[subprocess.Popen[bytes]] = []
    try:
        for address, command in zip(ADDRESSES, commands):
            running.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            if in_turn:
                await_port(address, port)
        for address in ADDRESSES:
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
    endpoints = [f"{node.address}:{PORTS[protocol]}" for node in nodes]
    return Store(binaries, protocol, endpoints, [node.pid for node in nodes], keys)


@contextlib.contextmanager
def dynamo(binaries: pathlib.Path, protocol: str = "riak", nodes: int = 3, options: Sequence[str] = ()) -> Iterator[Store]:
    with Cluster(binaries, [f"127.0.15.{number + 1}" for number in range(nodes)], options=options) as cluster:
        yield store_of(binaries, cluster.nodes, protocol)


@contextlib.contextmanager
def dynamo_secured(binaries: pathlib.Path, protocol: str) -> Iterator[Store]:
    """With TLS for clients and between nodes, and a user."""
    with tempfile.TemporaryDirectory(prefix="dynamo-tls-") as folder, Cluster(binaries, ADDRESSES) as cluster:
        names = ",".join(["URI:dynamo://bench", *(f"IP:{address}" for address in ADDRESSES)])
        request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        subprocess.run([*request, "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.crt"], cwd=folder, capture_output=True, check=True)
        request += ["-subj", "/CN=node", "-CA", "ca.crt", "-CAkey", "ca.key", "-keyout", "tls.key", "-out", "tls.crt"]
        request += ["-addext", "basicConstraints=critical,CA:FALSE", "-addext", f"subjectAltName={names}"]
        subprocess.run(request, cwd=folder, capture_output=True, check=True)
        pathlib.Path(folder, "password").write_text("bench\n")
        hashed = subprocess.check_output([binaries / "dynamoctl", "hash-password"], input="bench\n", text=True).strip()
        grant = {"permissions": ["riak_kv.get", "riak_kv.put"], "on": "any"}
        users = {"users": [{"name": "bench", "password_hash": hashed, "grants": [grant]}]}
        pathlib.Path(folder, "users.yaml").write_text(json.dumps(users))
        for node in cluster.nodes:
            node.options += ["--tls-client", "required", "--tls-client-folder", folder, "--auth-users-file", f"{folder}/users.yaml"]
            node.options += ["--tls-peer", "required", "--tls-peer-folder", folder]
        cluster.restart(cluster.nodes)
        store = store_of(binaries, cluster.nodes, protocol)
        store.arguments = ["--tls-ca", f"{folder}/ca.crt", "--user", "bench", "--password-file", f"{folder}/password"]
        yield store


@contextlib.contextmanager
def dynamo_redis(binaries: pathlib.Path) -> Iterator[Store]:
    with Cluster(binaries, ADDRESSES) as cluster:
        properties = urllib.request.Request(
            f"http://{ADDRESSES[0]}:{HTTP_PORT}/types/redis/buckets/%000/props",
            data=json.dumps({"props": {"r": 1}}).encode(),
            headers={"Content-Type": "application/json"},
            method="PUT",
        )
        urllib.request.urlopen(properties).close()
        yield store_of(binaries, cluster.nodes, "redis")


def await_replicas() -> None:
    """Returns once both replicas of Redis have a write."""
    with socket.create_connection((ADDRESSES[0], REDIS_PORT)) as primary, primary.makefile("rb") as answers:
        primary.sendall(b"SET ready yes\r\nWAIT 2 0\r\n")
        if [answers.readline(), answers.readline()] != [b"+OK\r\n", b":2\r\n"]:
            raise RuntimeError("the replicas of Redis do not follow")


@contextlib.contextmanager
def redis(binaries: pathlib.Path, fsync: str) -> Iterator[Store]:
    with tempfile.TemporaryDirectory(prefix="dynamo-redis-") as folder:
        commands = []
        for address in ADDRESSES:
            pathlib.Path(folder, address).mkdir()
            command = ["redis-server", "--bind", address, "--port", str(REDIS_PORT), "--dir", f"{folder}/{address}"]
            command += ["--appendonly", "yes", "--appendfsync", fsync, "--save", "", "--protected-mode", "no"]
            if address != ADDRESSES[0]:
                command += ["--replicaof", ADDRESSES[0], str(REDIS_PORT)]
            commands.append(command)
        with processes(commands, REDIS_PORT) as pids:
            await_replicas()
            yield Store(binaries, "redis-wait", [f"{ADDRESSES[0]}:{REDIS_PORT}"], pids)


@contextlib.contextmanager
def cassandra_nodes(binaries: pathlib.Path) -> Iterator[Store]:
    with tempfile.TemporaryDirectory(prefix="dynamo-cassandra-") as name:
        folder = pathlib.Path(name)
        cassandra.download(folder)
        commands = [cassandra.command(folder, address, ADDRESSES[0]) for address in ADDRESSES]
        with processes(commands, cassandra.CQL_PORT, in_turn=True) as pids:
            store = Store(binaries, "cassandra", [f"{address}:{cassandra.CQL_PORT}" for address in ADDRESSES], pids)
            store.run(50, "--seconds", str(WARM_UP), "--warm-up", "0")
            yield store
