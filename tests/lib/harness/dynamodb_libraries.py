"""The unchanged libraries for DynamoDB: how each is installed and run. All of them sign their requests, and repeat none."""

from __future__ import annotations

import json
import pathlib
import sys
from collections.abc import Callable

from harness.clients import COMPAT, PYTHON, Client, install_all, make_go, make_java, make_node_modules, pip_install
from harness.dynamodb_client import DYNAMODB_PORT, Json, TableClient
from harness.nodes import Cluster

TABLE_STEPS = ("table", "item", "condition", "query", "batch")
SECRET = "the-secret-of-all-test-users"
Words = list[str | pathlib.Path]


def user(name: str, *permissions: str, table: str = "") -> Json:
    """The name is also the id of the access key."""
    grant = {"permissions": [f"dynamodb.{each}" for each in permissions], "on": {"type": "tables"} | ({"bucket": table} if table else {})}
    return {"name": name, "access_keys": [{"id": name, "secret": SECRET}], "grants": [grant]}


def require_signatures(cluster: Cluster, *others: Json) -> None:
    """Restarts the nodes with the user "app", who may do everything."""
    users = cluster.nodes[0].data_directory.parent / "users.yaml"
    users.write_text(json.dumps({"users": [user("app", "read", "write", "manage", "replicate"), *others]}))
    for node in cluster.nodes:
        node.options += ["--auth-users-file", str(users), "--auth-allow-plaintext", "true"]
    cluster.use_admin_token()
    cluster.restart(cluster.nodes)


def signing_client(host: str, name: str = "app", secret: str = SECRET, other_body: bytes | None = None, region: str = "eu-west-1") -> TableClient:
    """Needs make_botocore_importable. `other_body` is signed instead of each request's own."""
    from botocore import auth, awsrequest, credentials

    def sign(headers: dict[str, str], body: bytes) -> dict[str, str]:
        request = awsrequest.AWSRequest("POST", f"http://{host}:{DYNAMODB_PORT}/", headers, other_body or body)
        auth.SigV4Auth(credentials.Credentials(name, secret), "dynamodb", region).add_auth(request)
        return dict(request.headers)

    return TableClient(host, sign)


def library(name: str, folder: str, inputs: list[pathlib.Path], make: Callable[[pathlib.Path], None],
            program: Callable[[pathlib.Path], Words], steps: tuple[str, ...]) -> Client:  # fmt: skip
    """The program gets the endpoint and the name for a new table."""

    def command(installed: pathlib.Path, host: str, prefix: str) -> Words:
        endpoint = f"http://{host}:{DYNAMODB_PORT}"
        return ["env", f"AWS_ENDPOINT_URL={endpoint}", "AWS_ACCESS_KEY_ID=app", f"AWS_SECRET_ACCESS_KEY={SECRET}", "AWS_REGION=us-east-1",
                "AWS_DEFAULT_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true", "AWS_MAX_ATTEMPTS=1",
                *program(installed), endpoint, prefix]  # fmt: skip

    return Client(name, folder, inputs, make, command, steps or TABLE_STEPS)


def make_venv(folder: pathlib.Path) -> None:
    pip_install(folder, "--no-compile", "boto3", "pynamodb", "celery", "aws-lambda-powertools", "duckdb")


def python(name: str, *steps: str, origin: str = "PyPI") -> Client:
    return library(f"{origin} {name}", "dynamodb-python", [], make_venv,
                   lambda folder: [folder / "venv" / "bin" / "python", PYTHON / "table_client.py", name], steps)  # fmt: skip


def node(name: str, *steps: str) -> Client:
    inputs = [*sorted((COMPAT / "node-dynamodb").iterdir()), COMPAT / "node" / "steps.cjs"]
    return library(f"npm {name}", "dynamodb-node", inputs, lambda folder: make_node_modules(folder, inputs),
                   lambda folder: ["node", folder / "client.js", name], steps)  # fmt: skip


def java(name: str, *steps: str, sources: str = "java-dynamodb", main: str = "TableCompat") -> Client:
    return library(f"Maven {name}", sources, sorted((COMPAT / sources).rglob("*.*")), lambda folder: make_java(folder, sources),
                   lambda folder: ["java", "-cp", f"{folder}/target/classes:{folder}/target/dependency/*", main, name], steps)  # fmt: skip


KINESIS_ADAPTER = java("dynamodb-streams-kinesis-adapter", sources="java-streams", main="StreamReader")
BOTO3 = python("boto3")
GO_SDK = library("Go aws-sdk-go-v2", "dynamodb-go", sorted((COMPAT / "go-dynamodb").iterdir()), lambda folder: make_go(folder, "go-dynamodb"),
                 lambda folder: [folder / "client"], ("table", "item", "condition", "query"))  # fmt: skip
TABLE_CLIENTS = [
    python("awscli", "table", "item", "query", origin="Debian"),
    BOTO3,
    python("pynamodb"),
    python("celery", "item"),
    python("aws-lambda-powertools", "table", "condition"),
    node("@aws-sdk/lib-dynamodb"),
    node("electrodb"),
    node("connect-dynamodb", "item"),
    java("awssdk", "table", "item", "condition", "query"),
    java("aws-java-sdk-dynamodb", "table", "item", "condition", "query"),
    java("dynamodb-lock-client", "table", "condition"),
    GO_SDK,
]  # fmt: skip


def make_botocore_importable() -> None:
    sys.path[:0] = map(str, install_all([BOTO3])[BOTO3.name].glob("venv/lib/*/site-packages"))
