#!/usr/bin/env python3
"""Unchanged SDKs log in by a token, and go on while their credentials expire and each node restarts.

usage: tests/compat/token_logins.py BINARIES

Each SDK has the variables that the operator gives a pod, and its default retries. A forwarder stands for the Service.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import pathlib
import select
import signal
import socket
import socketserver
import subprocess
import sys
import threading

from harness import tokens
from harness.clients import PYTHON, install_all
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, TableClient
from harness.dynamodb_libraries import BOTO3, GO_SDK, java, node
from harness.nodes import Cluster, wait_until

ADDRESSES = ["127.0.144.11", "127.0.144.12", "127.0.144.13"]
SESSION_SECONDS = 5
SDKS = {"python": BOTO3, "javascript": node("@aws-sdk/lib-dynamodb"), "java": java("awssdk"), "go": GO_SDK}


class Service(socketserver.ThreadingTCPServer):
    """Forwards each connection to the next of `addresses`."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.addresses, self.turns = ADDRESSES, itertools.count()


class Forwarder(socketserver.BaseRequestHandler):
    server: Service

    def handle(self) -> None:
        addresses = self.server.addresses
        address = addresses[next(self.server.turns) % len(addresses)]
        with contextlib.suppress(OSError), socket.create_connection((address, DYNAMODB_PORT)) as to_node:
            other = {to_node: self.request, self.request: to_node}
            while data := (ready := select.select(list(other), [], [])[0][0]).recv(1 << 16):
                other[ready].sendall(data)


def secure(cluster: Cluster, folder: pathlib.Path, issuer: tokens.Issuer) -> None:
    subprocess.run([cluster.nodes[0].binaries / "dynamoctl", "secrets", "create", folder / "secrets"], check=True, capture_output=True)
    shop = {"name": "shop", "service_accounts": [f"shop/{name}" for name in SDKS], "session_secret": os.urandom(20).hex(),
            "grants": [{"permissions": ["dynamodb.read", "dynamodb.put"], "on": {"table": "orders"}}]}  # fmt: skip
    (folder / "users.yaml").write_text(json.dumps({"users": [shop], "token_issuer": issuer.section(session_seconds=SESSION_SECONDS)}))
    for each in cluster.nodes:
        each.options += ["--auth-users-file", str(folder / "users.yaml"), "--tls-client", "optional", "--tls-client-folder", str(folder / "secrets")]
    cluster.use_admin_token()
    cluster.restart(cluster.nodes)


def commands(folder: pathlib.Path, installed: dict[str, pathlib.Path]) -> dict[str, list[str | pathlib.Path]]:
    trust_store = folder / "trust.p12"
    subprocess.run(["keytool", "-importcert", "-noprompt", "-file", folder / "secrets/ca.crt", "-keystore", trust_store, "-storepass", "changeit"],
                   check=True, capture_output=True)  # fmt: skip
    of = {name: installed[sdk.name] for name, sdk in SDKS.items()}
    return {
        "python": [of["python"] / "venv/bin/python", PYTHON / "token_client.py"],
        "javascript": ["node", of["javascript"] / "token_client.js"],
        "java": ["java", f"-Djavax.net.ssl.trustStore={trust_store}", "-Djavax.net.ssl.trustStorePassword=changeit",
                 "-cp", f"{of['java']}/target/classes:{of['java']}/target/dependency/*", "TokenClient"],
        "go": [of["go"] / "client", "token"],
    }  # fmt: skip


def environment_of(folder: pathlib.Path, token_file: pathlib.Path, port: int) -> dict[str, str]:
    url, authority = f"https://localhost:{port}", str(folder / "secrets/ca.crt")
    return {"PATH": os.environ["PATH"], "HOME": str(folder), "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_DYNAMODB": url,
            "AWS_ENDPOINT_URL_STS": url, "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1", "AWS_ROLE_ARN": tokens.ROLE_PREFIX + "shop",
            "AWS_WEB_IDENTITY_TOKEN_FILE": str(token_file), "AWS_CA_BUNDLE": authority, "NODE_EXTRA_CA_CERTS": authority}  # fmt: skip


class Application:
    """A program that writes and reads an item again and again, prints a line each time, and ends at its first failure."""

    def __init__(self, name: str, command: list[str | pathlib.Path], environment: dict[str, str], output: pathlib.Path) -> None:
        self.name, self._output = name, output
        with open(output, "wb") as file:
            self.process = subprocess.Popen(command, env=environment, stdout=file, stderr=file)

    def rounds(self) -> int:
        printed = self._output.read_text()
        if self.process.poll() is not None:
            raise RuntimeError(f"the SDK for {self.name} has failed: {printed[-3000:]}")
        return printed.count("ok\n")


def await_progress(applications: list[Application]) -> None:
    before = [application.rounds() for application in applications]
    wait_until(lambda: all(application.rounds() > rounds + 10 for application, rounds in zip(applications, before, strict=True)), minutes=2)


def await_an_expiry(credentials: dict[str, str]) -> None:
    client = TableClient.with_login(ADDRESSES[0], tokens.login_files(credentials))
    assert "error" not in client.send("ListTables", {})
    wait_until(lambda: client.send("ListTables", {}).get("error") == "ExpiredTokenException", every=0.5, minutes=1)


def main() -> None:
    installed = install_all(list(SDKS.values()))
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES, 16, WITH_DYNAMODB) as cluster, contextlib.ExitStack() as stack:
        TableClient(ADDRESSES[0]).create_table("orders", id="S")
        folder = cluster.nodes[0].data_directory.parent
        issuer = tokens.Issuer(folder / "issuer.key")
        secure(cluster, folder, issuer)
        assert "TLS" in tokens.log_in(ADDRESSES[0], issuer.token("shop:go"))["Message"]
        service = stack.enter_context(Service())
        threading.Thread(target=service.serve_forever, daemon=True).start()

        applications = []
        for name, command in commands(folder, installed).items():
            (token_file := folder / f"{name}.token").write_text(issuer.token(f"shop:{name}"))
            applications.append(Application(name, command, environment_of(folder, token_file, service.server_address[1]), folder / f"{name}.out"))
            stack.callback(applications[-1].process.kill)
        await_progress(applications)
        # These come from another node than the one that checks them, and are younger than the first ones of each SDK.
        await_an_expiry(tokens.log_in(ADDRESSES[1], issuer.token("shop:go"), authority=folder / "secrets/ca.crt"))
        await_progress(applications)
        for each in cluster.nodes:
            service.addresses = [address for address in ADDRESSES if address != each.address]
            each.kill(signal.SIGTERM)
            await_progress(applications)
            cluster.restart([each])
        await_progress(applications)

        trail = "".join(each.log_file.read_text() for each in cluster.nodes)
        for application in applications:
            logins = trail.count(f"operation=AssumeRoleWithWebIdentity service_account=shop/{application.name} ")
            assert logins >= 2, application.name
            print(f"{application.name}: {application.rounds()} writes and reads with {logins} logins, and no failure")


if __name__ == "__main__":
    main()
