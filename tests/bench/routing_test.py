#!/usr/bin/env python3
"""Checks with real nodes that no request of `dynamo-bench --route ring` is forwarded, and how the tool meets obstacles.

usage: tests/bench/routing_test.py BINARIES
"""

from __future__ import annotations

import http.server
import pathlib
import socket
import subprocess
import sys
import threading

import large_data
import stores
from harness.nodes import ADMIN_PORT, PB_PORT, REDIS_PORT, WITH_REDIS, Cluster, wait_until
from harness.redis_server import Client

ADDRESSES = [f"127.0.43.{number}" for number in range(1, 4)]


def forwards(store: stores.Store, *arguments: str) -> float:
    before = sum(node.metric("dynamo_forwards_total") for node in store.nodes)
    assert store.run(50, "--seconds", "0.1", "--warm-up", "0", "--connections", "6", *arguments)["errors"] == 0
    return sum(node.metric("dynamo_forwards_total") for node in store.nodes) - before


def bench(binaries: pathlib.Path, *arguments: str, seconds: str = "0.1") -> subprocess.CompletedProcess[str]:
    """With a soft limit of fewer open files than connections."""
    command = ["prlimit", "--nofile=16:", str(binaries / "dynamo-bench"), "--connections", "20", "--keys", "300"]
    return subprocess.run([*command, "--seconds", seconds, "--warm-up", "0", *arguments], capture_output=True, text=True, timeout=120)


def at_port(port: int, hosts: list[str]) -> str:
    return ",".join(f"{host}:{port}" for host in hosts)


class ClosingProxy(http.server.BaseHTTPRequestHandler):
    """Ends each connection after 50 responses, and waits for the client to close it, as nginx does after 1,000."""

    protocol_version, responses = "HTTP/1.1", 0

    def do_GET(self) -> None:
        self.responses += 1
        last = self.responses == 50
        self.wfile.write(b'HTTP/1.1 200 OK\r\n%sContent-Length: 15\r\n\r\n{"partition":0}' % (b"Connection: close\r\n" if last else b""))
        if last:
            self.connection.shutdown(socket.SHUT_WR)
            self.rfile.read()


def check_obstacles(binaries: pathlib.Path) -> None:
    redis = ["--protocol", "redis", "--endpoints", at_port(REDIS_PORT, ADDRESSES), *stores.ROUTED]
    done = bench(binaries, *redis, "--bucket", "5", "--reads", "99.5")
    assert done.returncode == 0 and "warning" not in done.stderr, done.stderr
    assert Client(ADDRESSES[0]).run([[b"SELECT", b"5"], [b"DBSIZE"]])[1] == 300
    one_node = ["--endpoints", at_port(REDIS_PORT, [ADDRESSES[0]] * 3), "--admin", at_port(ADMIN_PORT, ADDRESSES)]
    assert "have forwarded" in bench(binaries, "--protocol", "redis", *one_node, *stores.ROUTED).stderr
    assert "unsent" in bench(binaries, *redis, "--rate", "1e8", seconds="0.3").stdout
    for wrong in (["--admin", at_port(ADMIN_PORT, ADDRESSES[::-1])], ["--value-bytes", "-1"], ["--rate", "nan"]):
        assert bench(binaries, *redis, *wrong).returncode == 2, wrong
    assert f"{ADDRESSES[0]}:{PB_PORT}" in bench(binaries, "--protocol", "redis", "--endpoints", f"{ADDRESSES[0]}:{PB_PORT}").stderr

    def over_http(port: int, *arguments: str) -> subprocess.CompletedProcess[str]:
        endpoints = ["--endpoints", at_port(port, [ADDRESSES[0]] * 3), "--admin", at_port(ADMIN_PORT, ADDRESSES)]
        return bench(binaries, "--protocol", "http", "--no-load", "--reads", "100", *endpoints, *arguments)

    with http.server.ThreadingHTTPServer((ADDRESSES[0], 0), ClosingProxy) as proxy:
        proxy.socket.listen(100)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        done = over_http(proxy.server_port, *stores.ROUTED)
        proxy.shutdown()
    assert done.returncode == 0, done.stderr
    with socket.create_server((ADDRESSES[0], 0)) as silent:
        for route in ("any", "ring"):
            done = over_http(silent.getsockname()[1], "--timeout", "1", "--route", route)
            assert done.returncode == 1 and "does not respond" in done.stderr, done.stderr


def main() -> None:
    binaries = pathlib.Path(sys.argv[1]).resolve()
    with Cluster(binaries, ADDRESSES, options=[*WITH_REDIS, *large_data.PATIENT]) as cluster:
        # With one copy, only the first owner may coordinate the write of an object.
        cluster.administer("type", "create", "single", "--policy", "lww", "--n", "1")
        wait_until(lambda: all(stores.sees_alive(node, cluster.nodes) for node in cluster.nodes))
        for protocol in stores.PORTS:
            store = stores.store_of(binaries, cluster.nodes[::-1], protocol, keys=300)
            store.bucket_type = "single"
            assert forwards(store) > 0, protocol
            assert forwards(store, *stores.ROUTED) == 0, protocol
        check_obstacles(binaries)


if __name__ == "__main__":
    main()
