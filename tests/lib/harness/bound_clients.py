"""Clients of all four APIs that open a connection for each request, and repeat none.

They take their login from a folder with the files of a binding Secret, and need only the standard library.
"""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import hashlib
import hmac
import http.client
import json
import pathlib
import socket
import ssl
import struct
import threading
import time
from collections.abc import Callable, Iterator, Mapping

HTTP_PORT, PB_PORT, REDIS_PORT, DYNAMODB_PORT = 8098, 8087, 6379, 8000
TIMEOUT_S = 20
TABLE = "orders"
PB_ERROR, PB_GET, PB_AUTH, PB_START_TLS = 0, 9, 253, 255


class Refused(Exception):
    """The node has answered with an error."""


@dataclasses.dataclass(frozen=True)
class Binding:
    host: str
    files: Mapping[str, str] = dataclasses.field(default_factory=dict)
    uses_tls: bool = False
    tables_use_tls: bool = False

    @staticmethod
    def read(folder: pathlib.Path, host: str = "") -> Binding:
        """A folder without addresses is that of `dynamoctl secrets create`, whose nodes require TLS."""
        files = {path.name: path.read_text() for path in folder.iterdir() if path.is_file()}
        return Binding(host or files["host"], files, not files.get("uri", "").startswith("http:"),
                       not files.get("AWS_ENDPOINT_URL_DYNAMODB", "").startswith("http:"))

    def without_login(self) -> Binding:
        return dataclasses.replace(self, files={"ca.crt": self.files["ca.crt"]})

    def secured(self, plain: socket.socket) -> socket.socket:
        return ssl.create_default_context(cadata=self.files["ca.crt"]).wrap_socket(plain, server_hostname=self.host)

    def connect(self, port: int, uses_tls: bool) -> socket.socket:
        plain = socket.create_connection((self.host, port), timeout=TIMEOUT_S)
        return self.secured(plain) if uses_tls else plain


def ask_http(connected: socket.socket, method: str, path: str, body: bytes | None, headers: Mapping[str, str]) -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(*connected.getpeername()[:2])) as connection:
        connection.sock = connected
        connection.request(method, path, body, dict(headers))
        answer = connection.getresponse()
        return answer.status, answer.read()


def basic(name: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()


def use_riak_http(binding: Binding, key: str) -> None:
    headers = {"Content-Type": "text/plain"}
    if "username" in binding.files:
        headers["Authorization"] = basic(binding.files["username"], binding.files["password"])
    status, said = ask_http(binding.connect(HTTP_PORT, binding.uses_tls), "PUT", f"/buckets/load/keys/{key}", b"value", headers)
    if status != http.HTTPStatus.NO_CONTENT:
        raise Refused(f"{status} {said!r}")


def ask_pb(connected: socket.socket, code: int, *fields: str) -> None:
    """The fields are short strings with the numbers 1, 2 and so on."""
    body = b"".join(bytes([number << 3 | 2, len(text)]) + text.encode() for number, text in enumerate(fields, 1))
    connected.sendall(struct.pack(">IB", len(body) + 1, code) + body)
    with connected.makefile("rb") as stream:
        head = stream.read(5)
        if len(head) < 5:
            raise ConnectionError("the node has closed the connection")
        size, answer = struct.unpack(">IB", head)
        said = stream.read(size - 1)
    if answer == PB_ERROR:
        raise Refused(repr(said))


def use_riak_pb(binding: Binding, key: str) -> None:
    with contextlib.ExitStack() as stack:
        connected = stack.enter_context(binding.connect(PB_PORT, uses_tls=False))
        if binding.uses_tls:
            ask_pb(connected, PB_START_TLS)
            connected = stack.enter_context(binding.secured(connected))
        if "username" in binding.files:
            ask_pb(connected, PB_AUTH, binding.files["username"], binding.files["password"])
        ask_pb(connected, PB_GET, "load", key)


def use_redis(binding: Binding, key: str) -> None:
    commands = [f"SET {key} value"]
    if "username" in binding.files:
        commands.insert(0, f"AUTH {binding.files['username']} {binding.files['password']}")
    with binding.connect(REDIS_PORT, binding.uses_tls) as connected, connected.makefile("rb") as stream:
        connected.sendall("".join(f"{command}\r\n" for command in commands).encode())
        for _ in commands:
            if (reply := stream.readline()) != b"+OK\r\n":
                raise Refused(repr(reply))


def signed_headers(binding: Binding, operation: str, body: bytes) -> dict[str, str]:
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    headers = {"host": f"{binding.host}:{DYNAMODB_PORT}", "x-amz-date": now, "x-amz-target": f"DynamoDB_20120810.{operation}"}
    if "AWS_SESSION_TOKEN" in binding.files:
        headers = dict(sorted((headers | {"x-amz-security-token": binding.files["AWS_SESSION_TOKEN"]}).items()))
    names = ";".join(headers)
    lines = "".join(f"{name}:{value}\n" for name, value in headers.items())
    canonical = f"POST\n/\n\n{lines}\n{names}\n{hashlib.sha256(body).hexdigest()}"
    scope = f"{now[:8]}/us-east-1/dynamodb/aws4_request"
    key = ("AWS4" + binding.files.get("AWS_SECRET_ACCESS_KEY", "none")).encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
        key = hmac.digest(key, part.encode(), "sha256")
    credential = f"{binding.files.get('AWS_ACCESS_KEY_ID', 'none')}/{scope}"
    return {**headers, "Authorization": f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={names}, Signature={key.hex()}"}


def ask_dynamodb(binding: Binding, operation: str, request: Mapping[str, object]) -> None:
    body = json.dumps(request).encode()
    connected = binding.connect(DYNAMODB_PORT, binding.tables_use_tls)
    status, said = ask_http(connected, "POST", "/", body, signed_headers(binding, operation, body))
    if status != http.HTTPStatus.OK:
        raise Refused(f"{status} {said!r}")


def create_table(binding: Binding) -> None:
    ask_dynamodb(binding, "CreateTable", {"TableName": TABLE, "BillingMode": "PAY_PER_REQUEST",
                                          "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                                          "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})


def use_dynamodb(binding: Binding, key: str) -> None:
    ask_dynamodb(binding, "PutItem", {"TableName": TABLE, "Item": {"id": {"S": key}}})


CLIENTS: dict[str, Callable[[Binding, str], None]] = {"dynamodb": use_dynamodb, "http": use_riak_http, "pb": use_riak_pb, "redis": use_redis}


def served_apis(binding: Binding) -> list[str]:
    """Those that do not refuse the client. One that cannot be reached is an error."""
    served = []
    for api, use in CLIENTS.items():
        with contextlib.suppress(Refused):
            use(binding, "once")
            served.append(api)
    return served


@dataclasses.dataclass
class Counts:
    requests: dict[str, int] = dataclasses.field(default_factory=lambda: dict.fromkeys(CLIENTS, 0))
    failures: list[str] = dataclasses.field(default_factory=list)


@contextlib.contextmanager
def load(binding: Callable[[], Binding], pause_s: float) -> Iterator[Counts]:
    """One client of each API runs meanwhile."""
    counts, ends = Counts(), threading.Event()

    def work(api: str) -> None:
        while not ends.wait(pause_s):
            try:
                CLIENTS[api](binding(), f"key-{counts.requests[api] % 100}")
            except (Refused, OSError, http.client.HTTPException) as error:
                counts.failures.append(f"{time.strftime('%T')} {api}: {error!r}")
            counts.requests[api] += 1

    threads = [threading.Thread(target=work, args=(api,)) for api in CLIENTS]
    for thread in threads:
        thread.start()
    try:
        yield counts
    finally:
        ends.set()
        for thread in threads:
            thread.join()
