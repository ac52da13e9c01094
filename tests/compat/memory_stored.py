#!/usr/bin/env python3
"""Checks that values which a larger memory budget has admitted are read, moved and backed up within a smaller one. Needs root."""

from __future__ import annotations

import contextlib
import http.client
import os
import pathlib
import random
import sys
import tempfile

from harness.cgroups import confined, default_parent
from harness.nodes import HTTP_PORT, WITH_REDIS, Cluster, Node, wait_until
from harness.redis_server import Client

ADDRESSES, JOINING = [f"127.0.78.{number}" for number in range(1, 3)], "127.0.78.3"
BUDGET, MEMBERS = 256 << 20, 260_000
VALUE = random.Random(1).randbytes(50 << 20)


def web(node: Node, method: str, body: bytes | None = None) -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(node.address, HTTP_PORT, timeout=60)) as connection:
        connection.request(method, "/buckets/b/keys/object", body, {"Content-Type": "application/octet-stream"})
        answer = connection.getresponse()
        return answer.status, answer.read()


def check_reads(node: Node) -> None:
    status, body = web(node, "GET")
    assert body == VALUE, (status, body[:300])
    assert (string := Client(node.address).call(b"GET", b"string")) == VALUE, string[:300]
    assert (count := Client(node.address).call(b"SCARD", b"set")) == MEMBERS, count


def main(binaries: pathlib.Path) -> None:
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


if __name__ == "__main__":
    if os.geteuid() != 0:
        os.execvp("sudo", ["sudo", sys.executable, "-B", *sys.argv])
    main(pathlib.Path(sys.argv[1]).resolve())
