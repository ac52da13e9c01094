"""The Redis keys of the fixtures: how they are written, and what clients read."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator
from typing import Any

from clusters import MEMBERS, address
from harness.dynamodb_client import Json
from harness.redis_server import Client

CONSISTENT_DATABASE = 100
DATABASES = (0, 7, CONSISTENT_DATABASE)
YEAR_2100_MS = 4_102_444_800_000


class Database:
    """Takes words of any type, and raises errors. No value of a fixture begins with a minus sign."""

    def __init__(self, node: int, number: int = 0) -> None:
        self._client = Client(address(node))
        self.call("SELECT", number)

    def call(self, *words: object) -> Any:
        reply = self._client.call(*(word if isinstance(word, bytes) else str(word).encode() for word in words))
        if isinstance(reply, bytes) and reply.startswith(b"-"):
            raise RuntimeError(f"{words[:2]}: {reply.decode(errors='replace')}")
        return reply

    def describe(self, key: object) -> list[object]:
        """The type, a digest of the value, and the expiry."""
        kind = self.call("TYPE", key).decode().removeprefix("+")
        if kind == "hash":
            words = self.call("HGETALL", key)
            value = sorted(zip(words[::2], words[1::2], strict=False))
        else:
            value = sorted(self.call("SMEMBERS", key)) if kind == "set" else self.call("GET", key)
        return [kind, hashlib.sha256(repr(value).encode()).hexdigest()[:16], self.call("PEXPIRETIME", key)]


def write() -> None:
    for number in DATABASES:
        at = [Database(node, number) for node in MEMBERS]
        for i in range(20):
            at[i % 3].call("SET", f"text:{i}", f"{number} {i}" * (1 + 30 * i))
            at[i % 3].call("SET", f"{{cart}}:{i}", i, "PXAT", YEAR_2100_MS + i)
            for more, database in enumerate(at):
                database.call("INCRBY", f"count:{i}", i + more)
            at[i % 3].call("HSET", f"hash:{i}", *(word for j in range(1 + i) for word in (f"field {j}", j)))
            at[i % 3].call("SADD", f"set:{i}", *range(1 + i))
        at[0].call("SET", b"\0\xff binary", b"\r\n\x80")
        at[0].call("SET", "expired", "gone", "PX", 1)
        at[1].call("DEL", "text:3", "hash:3", "set:3")
        at[2].call("HDEL", "hash:9", "field 2")
    database = Database(1)
    for start in range(0, 3000, 500):
        database.call("HSET", "hash:large", *(word for j in range(start, start + 500) for word in (f"field {j:05}", f"value {j}")))
        database.call("SADD", "set:large", *(f"member {j:05}" for j in range(start, start + 500)))
    database.call("HDEL", "hash:large", "field 00007")
    database.call("PEXPIREAT", "hash:large", YEAR_2100_MS)


def write_without_third_node() -> None:
    database = Database(1)
    for i in range(6):
        database.call("INCRBY", f"count:{i}", 100)
    database.call("HSET", "hash:large", "later", "while node 3 was away")
    database.call("SREM", "set:large", "member 00011")
    Database(2, CONSISTENT_DATABASE).call("INCRBY", "count:1", 100)


def read(numbers: Iterable[int]) -> Json:
    """The names are the database and the key in hexadecimal."""
    found: Json = {}
    for number in numbers:
        database = Database(1, number)
        found |= {f"{number} {key.hex()}": database.describe(key) for key in database.call("KEYS", "*")}
    return {name: description for name, description in found.items() if description[0] != "none"}


def read_dumps() -> dict[str, str]:
    return {key: Database(1).call("DUMP", key).hex() for key in ("text:5", "count:5", "hash:5", "set:5")}


def check_values(expected: Json) -> Iterator[str]:
    found = read({int(name.split()[0]) for name in expected})
    for name in sorted(expected.keys() | found.keys()):
        if found.get(name) != expected.get(name):
            number, key = name.split()
            yield f"the Redis key {bytes.fromhex(key)!r} of database {number} was {expected.get(name)}, and is {found.get(name)}"


def check_changes(dumps: dict[str, str]) -> Iterator[str]:
    """RESTORE takes the old results of DUMP, and old keys take changes."""
    writer, reader = Database(2), Database(3)
    for key, payload in dumps.items():
        writer.call("RESTORE", f"restored {key}", 0, bytes.fromhex(payload))
        if reader.describe(f"restored {key}") != reader.describe(key):
            yield f"the old DUMP of {key} restores another value"

    def sizes() -> tuple[int, int, int]:
        return int(reader.call("GET", "count:1")), reader.call("HLEN", "hash:large"), reader.call("SCARD", "set:large")

    count, fields, members = sizes()
    writer.call("INCR", "count:1")
    writer.call("HSET", "hash:large", "after the upgrade", 1)
    writer.call("SREM", "set:large", "member 00012")
    if (after := sizes()) != (count + 1, fields + 1, members - 1):
        yield f"INCR, HSET and SREM change {count, fields, members} to {after}"
