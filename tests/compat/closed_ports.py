#!/usr/bin/env python3
"""Each port of a secured node refuses a caller without credentials, and a running cluster is secured without a failed request.

usage: closed_ports.py BINARIES
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator, Mapping

from harness import bound_clients
from harness.bound_clients import CLIENTS, Binding, ask_http, basic, served_apis
from harness.dynamodb_client import WITH_DYNAMODB
from harness.nodes import ADMIN_PORT, PEER_PORT, WITH_REDIS, Cluster, Node, wait_until

ADDRESSES = ["127.0.71.1", "127.0.71.2", "127.0.71.3"]
HOST = ADDRESSES[0]
# All that the admin port shows without credentials.
OPEN_ROUTES = {"/healthz", "/readyz", "/metrics", "/console"}
CONNECTIONS_OF_128_MIB = 512
SECRET_KEY, SECRET_VALUE = "a-private-key", "a-private-value"
BINARIES = pathlib.Path()


def ask_admin(path: str, headers: Mapping[str, str] | None = None, method: str = "GET") -> tuple[int, bytes]:
    return ask_http(socket.create_connection((HOST, ADMIN_PORT), timeout=20), method, path, None, headers or {})


def admin_routes() -> list[str]:
    """The node lists them for a path that it does not know."""
    routes = re.findall(r" (/\S+)", json.loads(ask_admin("/unknown")[1])["error"])
    examples = {"{id}": "x", "{node}": "*", "{resource}": "ping", "{name}": bound_clients.TABLE, "{operation}": "ListTables"}
    return [re.sub(r"{\w+}", lambda found: examples[found[0]], route) for route in routes]


def listening_ports(pid: int) -> set[int]:
    sockets = {path.readlink().name for path in pathlib.Path(f"/proc/{pid}/fd").iterdir() if path.exists()}
    rows = [line.split() for line in pathlib.Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]]
    return {int(row[1].partition(":")[2], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}


def ping_redis(connection: socket.socket) -> bytes:
    connection.sendall(b"PING\r\n")
    return connection.recv(1000)


class ClosedPorts(unittest.TestCase):
    def setUp(self) -> None:
        self.secrets = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "secrets"
        self.ctl("secrets", "create", str(self.secrets), "--hosts", ",".join(ADDRESSES))
        self.binding = Binding.read(self.secrets / "app", HOST)

    def ctl(self, *arguments: str) -> str:
        done = subprocess.run([BINARIES / "dynamoctl", *arguments], capture_output=True, text=True)
        self.assertIn(done.returncode, (0, 3), done.stderr)
        return done.stdout

    def secured_ctl(self, *arguments: str, host: str = HOST) -> str:
        return self.ctl("--secrets", str(self.secrets), "--admin", f"{host}:{ADMIN_PORT}", "--http", f"{host}:8098", *arguments)

    @contextlib.contextmanager
    def open_cluster(self, nodes: int) -> Iterator[Cluster]:
        with Cluster(BINARIES, ADDRESSES[:nodes], 16, [*WITH_REDIS, *WITH_DYNAMODB, "--shards", "1"]) as cluster:
            bound_clients.create_table(Binding(HOST))
            yield cluster

    def restart_with(self, cluster: Cluster, *options: str) -> None:
        cluster.nodes[0].options += options
        cluster.restart(cluster.nodes)

    def assert_only_open_routes_answer(self, routes: list[str], headers: Mapping[str, str], refusal: int) -> None:
        self.assertGreater(len(routes), 20)
        for route in set(routes) - OPEN_ROUTES:
            for method in ("GET", "PUT"):
                self.assertEqual(ask_admin(route, headers, method)[0], refusal, f"{method} {route}")
        for route in OPEN_ROUTES:
            status, shown = ask_admin(route, headers)
            self.assertEqual(status, 200, route)
            self.assertNotRegex(shown.decode(), f"{SECRET_KEY}|{SECRET_VALUE}")

    def test_every_port_and_route_refuses_an_anonymous_caller(self) -> None:
        with self.open_cluster(1) as cluster:
            routes = admin_routes()
            self.restart_with(cluster, "--secrets", str(self.secrets))
            self.secured_ctl("put", f"default/b/{SECRET_KEY}", SECRET_VALUE)
            self.assertIn(SECRET_VALUE, self.secured_ctl("get", f"default/b/{SECRET_KEY}"))

            self.assertEqual(listening_ports(cluster.nodes[0].pid), {8098, 8087, 6379, 8000, PEER_PORT, ADMIN_PORT})
            self.assertEqual(served_apis(self.binding), list(CLIENTS))
            self.assertEqual(served_apis(self.binding.without_login()), [])
            self.assertEqual(served_apis(Binding(HOST)), [])
            self.assert_only_open_routes_answer(routes, {}, 401)
            self.assert_only_open_routes_answer(routes, {"Authorization": basic("app", self.binding.files["password"])}, 401)

            stranger = Node(BINARIES, self.secrets.parent, ADDRESSES[1], ["--seeds", f"{HOST}:{PEER_PORT}"])
            stranger.start()
            self.addCleanup(stranger.kill)
            wait_until(lambda: cluster.nodes[0].metric('dynamo_tls_refused_total{use="peer",reason="plaintext"}') > 0, minutes=1)
            self.assertNotIn(ADDRESSES[1], self.secured_ctl("members"))

    def test_tools_move_tables_with_the_secrets_alone(self) -> None:
        with self.open_cluster(1) as cluster:
            self.restart_with(cluster, "--secrets", str(self.secrets))
            bound_clients.use_dynamodb(self.binding, "ann")
            folder = str(self.secrets.parent / "export")
            self.secured_ctl("export", folder, "--table", bound_clients.TABLE)
            self.secured_ctl("import", folder, "--table", "copy")
            self.assertIn("copy", self.secured_ctl("table", "list"))

    def test_a_new_cluster_lists_no_tables(self) -> None:
        with Cluster(BINARIES, ADDRESSES[:1], 16, WITH_DYNAMODB) as cluster:
            self.assertEqual(cluster.administer("table", "list"), "")

    def test_users_close_the_admin_port(self) -> None:
        users = self.secrets / "users.yaml"
        users.write_text(users.read_text() + "  - {name: reader, password: sesame, grants: [{permissions: [riak_kv.get], on: any}]}\n")
        with self.open_cluster(1) as cluster:
            routes = admin_routes()
            self.restart_with(cluster, "--auth-users-file", str(users), "--auth-allow-plaintext", "true")
            for headers in ({}, {"Authorization": basic("reader", "sesame")}, {"Authorization": basic("app", "guess")}):
                self.assert_only_open_routes_answer(routes, headers, 401)
            login = ("--user", "app", "--password-file", str(self.secrets / "app" / "password"))
            self.assertIn(HOST, self.ctl("--admin", f"{HOST}:{ADMIN_PORT}", *login, "members"))

    def test_a_page_of_another_site_reaches_no_port_of_an_open_node(self) -> None:
        def statuses(host: str) -> list[int]:
            headers = {"Host": host, "X-Amz-Target": "DynamoDB_20120810.ListTables"}
            return [ask_http(socket.create_connection((HOST, 8098)), "GET", "/ping", None, headers)[0],
                    ask_http(socket.create_connection((HOST, 8000)), "POST", "/", b"{}", headers)[0]]

        with self.open_cluster(1) as cluster:
            self.restart_with(cluster, "--allowed-hosts", "kv.example.org")
            self.assertEqual(statuses("page.example"), [403, 400])
            self.assert_only_open_routes_answer(admin_routes(), {"Host": "page.example"}, 403)
            for host in ("kv.example.org:8098", "localhost", HOST):
                self.assertEqual(statuses(host), [200, 200], host)

    def test_strangers_do_not_keep_the_health_checks_out(self) -> None:
        with self.open_cluster(1) as cluster, contextlib.ExitStack() as held:
            self.restart_with(cluster, "--secrets", str(self.secrets), "--memory-budget-bytes", "128Mi")
            for _ in range(600):
                stranger = held.enter_context(socket.create_connection((HOST, ADMIN_PORT)))
                stranger.sendall(b"GET /metrics HTTP/1.1\r\n")
                self.assertEqual(ask_admin("/healthz")[0], 200)

    def test_requests_for_metrics_do_not_keep_the_health_checks_out(self) -> None:
        with self.open_cluster(1) as cluster:
            self.restart_with(cluster, "--secrets", str(self.secrets), "--memory-budget-bytes", "256Mi")
            for _ in range(100):
                for _ in range(5):
                    with socket.create_connection((HOST, ADMIN_PORT)) as scraper:
                        scraper.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
                self.assertEqual(ask_admin("/healthz")[0], 200)

    def test_strangers_do_not_keep_users_out(self) -> None:
        with self.open_cluster(1) as cluster, contextlib.ExitStack() as held:
            self.restart_with(cluster, "--secrets", str(self.secrets), "--tls-client", "optional", "--auth-allow-plaintext", "true",
                              "--memory-budget-bytes", "128Mi")
            user = held.enter_context(socket.create_connection((HOST, 6379)))
            user.sendall(f"AUTH app {self.binding.files['password']}\r\n".encode())
            self.assertEqual(user.recv(1000), b"+OK\r\n")
            for _ in range(CONNECTIONS_OF_128_MIB):
                self.assertIn(b"NOAUTH", ping_redis(held.enter_context(socket.create_connection((HOST, 6379)))))
            for _ in range(5):
                self.assertEqual(served_apis(self.binding), list(CLIENTS))
                for _ in range(20):
                    self.assertIn(b"NOAUTH", ping_redis(held.enter_context(socket.create_connection((HOST, 6379)))))
            self.assertEqual(ping_redis(user), b"+PONG\r\n")

    def test_a_closing_node_serves_as_many_plaintext_clients_as_an_open_one(self) -> None:
        with self.open_cluster(1) as cluster, contextlib.ExitStack() as held:
            self.restart_with(cluster, "--secrets", str(self.secrets), "--closing", "true", "--memory-budget-bytes", "128Mi")
            for _ in range(CONNECTIONS_OF_128_MIB):
                self.assertEqual(ping_redis(held.enter_context(socket.create_connection((HOST, 6379)))), b"+PONG\r\n")

    def test_a_running_cluster_is_closed_without_a_failed_request(self) -> None:
        with self.open_cluster(3) as cluster:
            used = Binding(HOST)

            def await_requests(counts: bound_clients.Counts) -> None:
                before = dict(counts.requests)
                wait_until(lambda: all(counts.requests[api] > before[api] + 1 for api in CLIENTS), minutes=1)

            def restart_all(counts: bound_clients.Counts, options: list[str]) -> None:
                """As a load balancer does, the clients leave a node before it stops."""
                nonlocal used
                for node, other in zip(cluster.nodes, [*ADDRESSES[1:], HOST], strict=False):
                    used = dataclasses.replace(used, host=other)
                    await_requests(counts)
                    node.options = options
                    cluster.restart([node])
                await_requests(counts)

            closed = [*cluster.nodes[0].options, "--secrets", str(self.secrets)]
            with bound_clients.load(lambda: used, pause_s=0.02) as counts:
                restart_all(counts, [*closed, "--closing", "true"])
                self.assertRegex(self.secured_ctl("doctor"), r"without a login(?s:.*)\(dynamodb\)(?s:.*)\(http\)(?s:.*)\(pb\)(?s:.*)\(redis\)")
                used = self.binding
                await_requests(counts)
                restart_all(counts, [*closed, "--closing", "true"])
                self.assertNotIn("without a login", self.secured_ctl("doctor"))
                restart_all(counts, closed)
            self.assertEqual(counts.failures, [])
            self.assertEqual(served_apis(self.binding.without_login()), [])
            self.assertNotIn("insecure", self.secured_ctl("doctor"))


if __name__ == "__main__":
    BINARIES = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
