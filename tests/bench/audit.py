#!/usr/bin/env python3
"""What the audit trail and temporary credentials cost a request, as ratios of the nodes' processor time.

usage: tests/bench/audit.py BINARIES [--rounds N] [--nodes N]

Clusters take turns with short rounds of signed requests. A ratio is the median over the rounds. The second cluster without
an audit shows the noise, which with several nodes depends on where the leaders are. One node has the highest ratios.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import pathlib
import re
import socket
import statistics

from harness import tokens
from harness.bound_clients import Binding, signed_headers
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient
from harness.nodes import Cluster

SECRET = "the-secret-of-all-users-of-this-benchmark"
KEY_LOGIN = {"AWS_ACCESS_KEY_ID": "DYNA" + "0" * 32, "AWS_SECRET_ACCESS_KEY": SECRET}
CONNECTIONS, TURNS = 16, 40
LEVELS = {"off": "off", "off again": "off", "management": "management", "writes": "writes"}


def item(number: int) -> Json:
    return {"id": {"S": f"order-{number}"}, "note": {"S": "x" * 200}}


def parameters_of(operation: str, number: int) -> Json:
    if operation == "BatchWriteItem":
        return {"RequestItems": {"orders": [{"PutRequest": {"Item": item(25 * number + each)}} for each in range(25)]}}
    return {"TableName": "orders"} | ({"Item": item(number)} if operation == "PutItem" else {"Key": {"id": item(number)["id"]}})


def processor_nanoseconds(cluster: Cluster) -> int:
    return sum(int(path.read_text().split()[0]) for node in cluster.nodes for path in pathlib.Path(f"/proc/{node.pid}/task").glob("*/schedstat"))


def read_answer(connection: socket.socket) -> None:
    answer = b""
    while not (length := re.search(rb"Content-Length: (\d+)\r\n.*?\r\n", answer, re.S)) or len(answer.partition(b"\r\n\r\n")[2]) < int(length[1]):
        answer += connection.recv(1 << 16)
    assert answer.startswith(b"HTTP/1.1 200"), answer


def cost_of_round(cluster: Cluster, login: dict[str, str], operation: str) -> int:
    host = cluster.nodes[0].address
    requests = []
    for number in range(CONNECTIONS):
        body = json.dumps(parameters_of(operation, number)).encode()
        headers = signed_headers(Binding(host, login), operation, body) | {"content-length": str(len(body))}
        requests.append("".join(["POST / HTTP/1.1\r\n", *(f"{name}: {value}\r\n" for name, value in headers.items()), "\r\n"]).encode() + body)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(socket.create_connection((host, DYNAMODB_PORT))) for _ in requests]
        before = processor_nanoseconds(cluster)
        for _ in range(TURNS // 8 if operation == "BatchWriteItem" else TURNS):
            for connection, request in zip(connections, requests, strict=True):
                connection.sendall(request)
            for connection in connections:
                read_answer(connection)
        return processor_nanoseconds(cluster) - before


def prepare(cluster: Cluster, level: str) -> dict[str, str]:
    """Returns temporary credentials."""
    host, folder = cluster.nodes[0].address, cluster.nodes[0].data_directory.parent
    TableClient(host).create_table("orders", id="S")
    issuer = tokens.Issuer(folder / "issuer.key")
    shop = {"name": "shop", "access_keys": [{"id": KEY_LOGIN["AWS_ACCESS_KEY_ID"], "secret": SECRET}], "service_accounts": ["shop/app"],
            "session_secret": SECRET, "grants": [{"permissions": ["dynamodb.read", "dynamodb.write"], "on": {"table": "orders"}}]}  # fmt: skip
    (folder / "users.yaml").write_text(json.dumps({"users": [shop], "token_issuer": issuer.section()}))
    for node in cluster.nodes:
        node.options += ["--auth-users-file", str(folder / "users.yaml"), "--auth-allow-plaintext", "true", "--audit", level]
    cluster.restart(cluster.nodes)
    return tokens.login_files(tokens.log_in(host, issuer.token()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--nodes", type=int, default=1)
    arguments = parser.parse_args()
    with contextlib.ExitStack() as stack:
        variants = {}
        for number, (name, level) in enumerate(LEVELS.items()):
            addresses = [f"127.0.145.{10 * number + node}" for node in range(1, arguments.nodes + 1)]
            cluster = stack.enter_context(Cluster(arguments.binaries.resolve(), addresses, 16, WITH_DYNAMODB))
            session = prepare(cluster, level)
            variants[name] = (cluster, KEY_LOGIN)
            variants.setdefault("temporary credentials", (cluster, session))
        for operation in ("PutItem", "GetItem", "BatchWriteItem"):
            rounds = [{name: cost_of_round(*variant, operation) for name, variant in variants.items()} for _ in range(arguments.rounds)]
            ratios = {name: statistics.median(costs[name] / costs["off"] for costs in rounds) for name in variants if name != "off"}
            print(f"{operation}: " + ", ".join(f"{name} {ratio:.3f}" for name, ratio in ratios.items()), flush=True)


if __name__ == "__main__":
    main()
