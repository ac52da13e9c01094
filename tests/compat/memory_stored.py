#!/usr/bin/env python3
"""Checks that stored values which are larger than clients may write are read, moved, backed up and restored. Needs root."""

from __future__ import annotations

import contextlib
import http.client
import os
import pathlib
import random
import signal
import sys
import tempfile

from harness.cgroups import confined, default_parent
from harness.nodes import HTTP_PORT, WITH_REDIS, Cluster, Node, wait_until
from harness.redis_server import Client

ADDRESSES, JOINING = [f"127.0.78.{number}" for number in range(1, 3)], "127.0.78.3"
BUDGET, DEFAULT_BUDGET, MEMBERS = 256 << 20, 1 << 30, 260_000
SIBLINGS = "/types/siblings/buckets/b/keys/object"
VALUE = random.Random(1).randbytes(50 << 20)


def web(node: Node, method: str, body: bytes | None = None, path: str = "/buckets/b/keys/object") -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(node.address, HTTP_PORT, timeout=60)) as connection:
        connection.request(method, path, body, {"Content-Type": "application/octet-stream", "Accept": "*/*, multipart/mixed"})
        answer = connection.getresponse()
        return answer.status, answer.read()


def check_reads(node: Node) -> None:
    status, body = web(node, "GET")
    assert body == VALUE, (status, body[:300])
    assert (string := Client(node.address).call(b"GET", b"string")) == VALUE, string[:300]
    assert (count := Client(node.address).call(b"SCARD", b"set")) == MEMBERS, count


def check_lowered_budget(binaries: pathlib.Path) -> None:
    options = (*WITH_REDIS, "--request-timeout-ms", "30000")
    cluster = Cluster(binaries, ADDRESSES, 8, (*options, "--memory-budget-bytes", "2Gi"))
    with contextlib.ExitStack() as cgroups, cluster:

        def confine(node: Node) -> None:
            node.options[-1] = str(BUDGET)
            cgroups.enter_context(confined(node, default_parent(), BUDGET))

        first = cluster.nodes[0]
        assert web(first, "PUT", VALUE)[0] == 204
        assert Client(first.address).call(b"SET", b"string", VALUE) == b"+OK"
        for start in range(0, MEMBERS, 10_000):
            assert Client(first.address).call(b"SADD", b"set", *(b"member-%d" % number for number in range(start, start + 10_000))) == 10_000
        for node in cluster.nodes:
            confine(node)
        cluster.restart(cluster.nodes)
        for batch in range(200):  # Fills the caches.
            Client(first.address).run([[b"SET", b"small-%d-%d" % (batch, number), VALUE[:2000]] for number in range(100)])
        status, refusal = web(first, "PUT", VALUE)
        assert status == 413 and b"needs a memory budget of 1014 MiB" in refusal, refusal
        for node in cluster.nodes:
            check_reads(node)
        joining = cluster.add_node(JOINING, before_start=confine)
        cluster.administer("cluster", "join", f"node-{JOINING}", "--wait")
        wait_until(joining.is_ready)
        check_reads(joining)
        with tempfile.TemporaryDirectory(prefix="dynamo-backup-") as folder:
            cluster.administer("backup", "create", f"file://{folder}")
        print("read, moved and backed up; peaks in MiB:", ", ".join(str(node.peak_mib()) for node in cluster.nodes))


def has_siblings(node: Node, values: list[bytes]) -> bool:
    status, body = web(node, "GET", path=SIBLINGS + "?r=all")
    return status == 300 and all(value in body for value in values)


def write_concurrently(cluster: Cluster, values: list[bytes]) -> None:
    """Each node takes one value while the others are stopped, so that none sees the size of the whole object."""
    for node in cluster.nodes:
        os.kill(node.pid, signal.SIGSTOP)
    for node, value in zip(cluster.nodes, values, strict=True):
        os.kill(node.pid, signal.SIGCONT)
        assert web(node, "PUT", value, SIBLINGS + "?w=1&dw=1")[0] == 204
        os.kill(node.pid, signal.SIGSTOP)
    for node in cluster.nodes:
        os.kill(node.pid, signal.SIGCONT)
    wait_until(lambda: has_siblings(cluster.nodes[0], values), minutes=2)


def check_restore_of_siblings(binaries: pathlib.Path) -> None:
    values = [random.Random(seed).randbytes(50 << 20) for seed in range(3)]
    addresses = [*ADDRESSES, JOINING]
    with tempfile.TemporaryDirectory(prefix="dynamo-backup-") as folder:
        with Cluster(binaries, addresses, 8, ("--memory-budget-bytes", "4Gi")) as source:
            write_concurrently(source, values)
            source.administer("backup", "create", f"file://{folder}", "--id", "siblings")
        cluster = Cluster(binaries, addresses, 8, ("--memory-budget-bytes", str(DEFAULT_BUDGET)))
        with contextlib.ExitStack() as cgroups:
            for node in cluster.nodes:
                cgroups.enter_context(confined(node, default_parent(), DEFAULT_BUDGET))
            with cluster:
                for _ in range(2):  # The second restore finds the siblings there.
                    cluster.administer("backup", "restore", f"file://{folder}", "siblings")
                print("restored three siblings; peaks in MiB:", ", ".join(str(node.peak_mib()) for node in cluster.nodes))
                wait_until(lambda: has_siblings(cluster.nodes[0], values), minutes=1)


if __name__ == "__main__":
    if os.geteuid() != 0:
        os.execvp("sudo", ["sudo", sys.executable, "-B", *sys.argv])
    check_lowered_budget(pathlib.Path(sys.argv[1]).resolve())
    check_restore_of_siblings(pathlib.Path(sys.argv[1]).resolve())
