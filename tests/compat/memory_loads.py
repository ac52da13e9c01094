"""The clients of memory_storm.py. Each runs one round, and returns "" if it was served, else the error. It may be disconnected at any time."""

from __future__ import annotations

import contextlib
import dataclasses
import http.client
import json
import random
import socket
import struct
import threading
from collections.abc import Callable

from harness.dynamodb_client import DYNAMODB_PORT, Json, TableClient
from harness.nodes import ADMIN_PORT, HTTP_PORT, PB_PORT, PEER_PORT, REDIS_PORT
from harness.redis_server import Client, encode

TABLE, CROWD, MEDIUM_BYTES, ITEM_BYTES, KEYS = "storm", 2000, 60_000, 400_000, 12
CONSISTENT_BYTES = 8 << 20


@dataclasses.dataclass(frozen=True)
class Round:
    host: str
    rng: random.Random
    largest: bytes
    ended: threading.Event

    def key(self) -> int:
        return self.rng.randrange(KEYS)


def web(host: str, method: str, path: str, body: bytes | None = None) -> str:
    with contextlib.closing(http.client.HTTPConnection(host, HTTP_PORT, timeout=15)) as connection:
        connection.request(method, path, body, {"Content-Type": "application/json" if method == "POST" else "application/octet-stream"})
        answer = connection.getresponse()
        error = f"{answer.status} {answer.read()[:200].decode()}" if answer.status >= 300 else ""
        while answer.read(1 << 20):
            pass
        return error


def command(turn: Round, *commands: tuple[bytes, ...]) -> str:
    """Sends one of the commands."""
    reply = Client(turn.host).call(*turn.rng.choice(commands))
    if isinstance(reply, bytes) and reply.startswith(b"-") and len(reply) < ITEM_BYTES:
        return reply.decode()
    return "" if reply else "no such key"


def largest_objects(turn: Round) -> str:
    """The small objects make tables that overlap, so that none can move to the next level unread."""
    path = f"/types/{turn.rng.choice(('lww', 'lww', 'consistent'))}/buckets/large/keys/{turn.key()}"
    if turn.rng.random() >= 0.6:
        return web(turn.host, "GET", path)
    error = web(turn.host, "PUT", path, turn.largest[:CONSISTENT_BYTES] if "consistent" in path else turn.largest)
    web(turn.host, "PUT", f"/types/lww/buckets/large/keys/small-{turn.rng.randrange(1000)}", b"x")
    return error


def largest_strings(turn: Round) -> str:
    key, other = b"string-%d" % turn.key(), b"string-%d" % turn.key()
    return command(turn, (b"SET", key, turn.largest), (b"GET", key), (b"COPY", key, other, b"REPLACE"))


def large_hashes(turn: Round) -> str:
    key, first = b"hash-%d" % turn.rng.randrange(3), turn.rng.randrange(20) * 1000
    fields = [word for field in range(first, first + 1000) for word in (b"%d" % field, turn.largest[field : field + 200])]
    script = b"return #redis.call('HVALS', KEYS[1]) + #string.rep('x', 1000000)"
    return command(turn, (b"HSET", key, *fields), (b"HGETALL", key), (b"EVAL", script, b"1", key))


def largest_items(turn: Round) -> str:
    keys: list[Json] = [{"k": {"S": str(number)}} for number in turn.rng.sample(range(100), 25)]
    items = [key | {"v": {"S": turn.largest[: ITEM_BYTES // 2].hex()}} for key in keys]
    requests: list[tuple[str, Json]] = [
        ("BatchWriteItem", {"RequestItems": {TABLE: [{"PutRequest": {"Item": item}} for item in items]}}),
        ("TransactWriteItems", {"TransactItems": [{"Put": {"TableName": TABLE, "Item": item}} for item in items[:10]]}),
        ("BatchGetItem", {"RequestItems": {TABLE: {"Keys": keys}}}),
        ("Scan", {"TableName": TABLE}),
    ]
    answer = TableClient(turn.host, timeout=15).send(*turn.rng.choice(requests))
    return f"{answer['error']} {answer['message']}" if "error" in answer else ""


def crowd(turn: Round, port: int, said: bytes) -> str:
    """Each connection says as much as its socket takes, and reads nothing for some seconds."""
    with contextlib.ExitStack() as connections:
        for _ in range(CROWD):
            connection = connections.enter_context(socket.create_connection((turn.host, port), 15))
            connection.setblocking(False)
            with contextlib.suppress(OSError):
                connection.send(said)
        turn.ended.wait(4)
    return ""


def sets_and_siblings(turn: Round) -> str:
    """A write without a context becomes a sibling, and the next small write has to copy it."""
    name, first = f"{turn.key() % 3}", turn.rng.randrange(40) * 1000
    elements = json.dumps({"add_all": [f"{number:0100}" for number in range(first, first + 1000)]}).encode()
    sibling, elements_path = f"/types/default/buckets/siblings/keys/{name}", f"/types/sets/buckets/large/datatypes/{name}"
    requests: list[tuple[str, str, bytes | None]] = [
        ("PUT", sibling, turn.largest[: len(turn.largest) // 3]),
        ("PUT", sibling, b"x"),
        ("DELETE", sibling, None),
        ("POST", elements_path, elements),
        ("GET", elements_path, None),
    ]
    return web(turn.host, *turn.rng.choice(requests))


def medium_requests(turn: Round) -> list[tuple[int, bytes]]:
    value = turn.largest[:MEDIUM_BYTES]
    item = json.dumps({"TableName": TABLE, "Item": {"k": {"S": "medium"}, "v": {"S": "v" * MEDIUM_BYTES}}}).encode()
    head = b"%s HTTP/1.1\r\nHost: h\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n"
    return [
        (HTTP_PORT, head % (b"PUT /types/lww/buckets/b/keys/medium", len(value)) + b"\r\n" + value),
        (DYNAMODB_PORT, head % (b"POST /", len(item)) + b"X-Amz-Target: DynamoDB_20120810.PutItem\r\n\r\n" + item),
        (PB_PORT, struct.pack(">IB", len(value) + 1, 11) + value),
        (REDIS_PORT, encode([b"SET", b"medium", value])),
    ]


def crowd_of_medium_requests(turn: Round) -> str:
    return crowd(turn, *turn.rng.choice(medium_requests(turn)))


def crowd_that_stalls(turn: Round) -> str:
    fields = b"POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n" + b"a:b\r\n" * turn.rng.choice((1000, 13_000)) + b"\r\n"
    beginnings = [(port, request[:-1]) for port, request in medium_requests(turn)]
    beginnings += [(port, fields) for port in (HTTP_PORT, DYNAMODB_PORT, ADMIN_PORT)]
    return crowd(turn, *turn.rng.choice([*beginnings, (PEER_PORT, b"D")]))


def crowd_that_reads_nothing(turn: Round) -> str:
    web(turn.host, "PUT", "/types/lww/buckets/b/keys/unread", turn.largest[:MEDIUM_BYTES])
    Client(turn.host).call(b"SET", b"unread", turn.largest[:MEDIUM_BYTES])
    gets = [(HTTP_PORT, b"GET /types/lww/buckets/b/keys/unread HTTP/1.1\r\nHost: h\r\n\r\n"), (REDIS_PORT, b"GET unread\r\n")]
    port, get = turn.rng.choice(gets)
    return crowd(turn, port, get * 20)


Load = Callable[[Round], str]
# With the number of clients.
LOADS: dict[Load, int] = {
    largest_objects: 6,
    largest_strings: 6,
    large_hashes: 6,
    largest_items: 8,
    sets_and_siblings: 6,
    crowd_of_medium_requests: 1,
    crowd_that_stalls: 1,
    crowd_that_reads_nothing: 1,
}
