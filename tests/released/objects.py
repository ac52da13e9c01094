"""The objects, counters, sets and bucket properties of the fixtures: how they are written, and what clients read."""

from __future__ import annotations

import contextlib
import email
import email.message
import hashlib
import http.client
import json
import random
import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from clusters import MEMBERS, address
from harness.dynamodb_client import Json
from harness.nodes import HTTP_PORT, wait_until

BUCKET = "b%C3%BC%2F1"
QUORUMS, WITH_SIBLINGS = "/types/siblings/buckets/quorums", "/buckets/both"
_STORED_HEADER = re.compile(r"content-type|content-encoding|link|x-riak-(meta|index)-.*", re.IGNORECASE)
_JSON = {"Content-Type": "application/json"}

Value = tuple[str, dict[str, str]]  # The digest of the body, and the headers.


class Response(NamedTuple):
    status: int
    body: bytes
    headers: email.message.Message


class Object(NamedTuple):
    status: int
    values: list[Value]
    context: str | None


def send(node: int, method: str, path: str, body: str | bytes | None = None, headers: Mapping[str, str] | None = None) -> Response:
    with contextlib.closing(http.client.HTTPConnection(address(node), HTTP_PORT, timeout=30)) as connection:
        connection.request(method, path, body, {"Content-Type": "text/plain", **(headers or {})})
        response = connection.getresponse()
        return Response(response.status, response.read(), response.headers)


def _value(headers: email.message.Message, body: object) -> Value:
    assert isinstance(body, bytes)
    return hashlib.sha256(body).hexdigest(), {name.lower(): text for name, text in headers.items() if _STORED_HEADER.fullmatch(name)}


def read_object(node: int, path: str) -> Object:
    status, body, headers = send(node, "GET", f"{path}?r=all", headers={"Accept": "multipart/mixed, */*"})
    values = [_value(headers, body)] if status == 200 else []
    if status == 300:
        message = email.message_from_bytes(f"Content-Type: {headers['Content-Type']}\r\n\r\n".encode() + body)
        values = [_value(part, part.get_payload(decode=True)) for part in message.walk() if not part.is_multipart() and not part["X-Riak-Deleted"]]
    return Object(status, values, headers["X-Riak-Vclock"])


def read_data_type(path: str) -> Any:
    status, body, _ = send(1, "GET", f"{path}?r=all&include_context=false")
    value = json.loads(body)["value"] if status == 200 else None
    return sorted(value) if isinstance(value, list) else value


def read_properties(node: int, bucket: str) -> Json:
    return dict(json.loads(send(node, "GET", f"{bucket}/props").body)["props"])


def set_properties(bucket: str, **properties: object) -> None:
    response = send(1, "PUT", f"{bucket}/props", json.dumps({"props": properties}), _JSON)
    assert response.status == 204, response


def _as_written(values: list[Value]) -> list[str]:
    """Without the order of siblings, and without the link to the bucket, which the server adds."""
    written = []
    for digest, headers in values:
        links = [link for link in headers.get("link", "").split(", ") if link and 'rel="up"' not in link]
        written.append(json.dumps([digest, {**headers, "link": links}], sort_keys=True))
    return sorted(written)


def check_values(expected: Json) -> Iterator[str]:
    for path, (status, values, _) in expected["objects"].items():
        found = read_object(1, path)
        if (found.status, _as_written(found.values)) != (status, _as_written(values)):
            yield f"{path} was {status} {_as_written(values)}, and is {found.status} {_as_written(found.values)}"
    for path, value in expected.get("data", {}).items():
        if read_data_type(path) != value:
            yield f"{path} has another value"


def check_contexts(expected: Json) -> Iterator[str]:
    """A client that has read before the upgrade writes after it."""
    for path, (status, _, context) in expected["objects"].items():
        if status == 404:
            continue
        written = send(2, "PUT", path, "after the upgrade", {"X-Riak-Vclock": context})
        found = read_object(3, path)
        if written.status != 204 or [digest for digest, _ in found.values] != [hashlib.sha256(b"after the upgrade").hexdigest()]:
            yield f"{path}: a write with the old context gives {written.status} {written.body[:80]!r}, and leaves {len(found.values)} values"


class Writer:
    """Remembers the paths that it has written."""

    def __init__(self) -> None:
        self.objects: set[str] = set()
        self.data_types: set[str] = set()

    def put(self, node: int, path: str, body: str | bytes, headers: Mapping[str, str] | None = None) -> None:
        response = send(node, "PUT", path, body, headers)
        assert response.status == 204, (path, response)
        self.objects.add(path)

    def _replace(self, path: str, body: str) -> None:
        self.put(1, path, body, {"X-Riak-Vclock": send(1, "HEAD", path).headers["X-Riak-Vclock"]})

    def _update(self, node: int, kind: str, key: object, **operation: object) -> None:
        path = f"/types/{kind}/buckets/b/datatypes/{key}"
        response = send(node, "POST", path, json.dumps(operation), _JSON)
        assert response.status in (200, 204), (path, response)
        self.data_types.add(path)

    def write(self) -> None:
        for kind in ("siblings", "default", "lww", "two", "changed", "exact", "shared"):
            self._write_bucket(kind)
        self.put(1, "/types/siblings/buckets/b/keys/large", random.Random(1).randbytes(300_000))
        set_properties(QUORUMS, r=1, pw=2)
        set_properties(WITH_SIBLINGS, allow_mult=True)
        wait_until(lambda: all(read_properties(node, WITH_SIBLINGS)["allow_mult"] for node in MEMBERS))
        for i in range(12):
            self.put(1 + i % 3, f"{WITH_SIBLINGS}/keys/{i % 6}", f"one of two {i}")
        self._write_data_types()

    def _write_bucket(self, kind: str) -> None:
        keys = f"/types/{kind}/buckets/{BUCKET}/keys"
        for i in range(40):
            self.put(1 + i % 3, f"{keys}/{i}", f"{kind} {i}" * (1 + i * 20))
        for i in range(0, 40, 4):
            self._replace(f"{keys}/{i}", f"{kind} {i} again")
        for i in range(1, 40, 8):
            self.put(2, f"{keys}/{i}", f"{kind} {i} without a context")
        for i in range(2, 40, 8):
            assert send(3, "DELETE", f"{keys}/{i}").status == 204
        self.put(1, f"{keys}/empty", "")
        self.put(1, f"{keys}/%E2%82%AC%20%25%2B%3F", "a key with signs")
        headers = {"Content-Type": "application/octet-stream", "X-Riak-Meta-Colour": "blue", "Link": '</buckets/b/keys/k>; riaktag="friend"'}
        self.put(1, f"{keys}/rich", b"\0\xff\x80", headers)

    def _write_data_types(self) -> None:
        for i in range(12):
            for node in MEMBERS:
                self._update(node, "counters", i, increment=i * node + 1)
                self._update(node, "sets", i, add_all=[f"{i} {node} {j}" for j in range(1 + i)])
                self._update(node, "gsets", i, add=f"{i} {node}")
        for start in range(0, 6000, 2000):
            self._update(1, "sets", "large", add_all=[f"element {j:05}" for j in range(start, start + 2000)])
        context = json.loads(send(2, "GET", "/types/sets/buckets/b/datatypes/large").body)["context"]
        self._update(2, "sets", "large", remove_all=["element 00007", "element 05999"], context=context)

    def write_without_third_node(self) -> None:
        for i in range(30):
            self.put(1 + i % 2, f"/types/siblings/buckets/later/keys/{i}", f"while node 3 was away {i}")
        for kind in ("siblings", "exact"):
            self._replace(f"/types/{kind}/buckets/{BUCKET}/keys/5", "replaced while node 3 was away")
        for i in range(6):
            self._update(1, "counters", i, increment=100)
            self._update(2, "sets", i, add="while node 3 was away")
