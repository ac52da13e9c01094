#!/usr/bin/env python3
"""Lists, exports, imports, backs up and restores every kind of value on nine nodes with two shards each.

usage: tests/compat/nine_nodes.py BINARIES

With three nodes each has every key, so that a key which is looked for in the wrong place is found all the same.
Ends with 1 at the first listing or value that differs from what was written.
"""

from __future__ import annotations

import collections
import http.client
import json
import pathlib
import sys
import tempfile
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

from harness.nodes import ADMIN_PORT, CONSISTENT, HTTP_PORT, READY, WITH_REDIS, Cluster
from harness.redis_server import Client, Command

ADDRESSES = [f"127.0.39.{number}" for number in range(1, 10)]
PARTITIONS = 32
KEYS = 24  # Of each kind.
LARGE = 300  # Elements; nodes store so many in another way than a few.
BINARY = bytes(range(256))
EXPIRY_MS = 4_000_000_000_000
# A listing asks one copy of each key, which may get the last write a moment later.
SETTLE_SECONDS = 10


def names(kind: bytes, count: int = KEYS) -> list[bytes]:
    forms = [b"%s:%d", b"%s \x00\xff/\n%d", b"{tag}%s%d", "%s é%d".encode()]
    return [forms[number % len(forms)] % (kind, number) for number in range(count)]


def elements(name: bytes, count: int) -> list[bytes]:
    return sorted(b"%s\xfe%d" % (name, number) for number in range(count))


# By type and bucket: the values of an object's siblings, a counter's number, or a set's elements.
RIAK: dict[tuple[str, str], dict[bytes, Any]] = {
    ("default", "objects"): {name: [name + BINARY] for name in names(b"object")},
    ("default", "few é"): {b"only": [b"one"]},
    ("seats", "hall"): {name: [name + BINARY] for name in names(b"seat")},
    ("siblings", "carts"): {name: [b"a" + name, b"b" + name] for name in names(b"cart")},
    ("counters", "visits"): {name: 7 * number - 20 for number, name in enumerate(names(b"counter"))},
    ("sets", "tags"): {name: sorted(f"é{n}" for n in range(LARGE if number < 4 else 3)) for number, name in enumerate(names(b"set"))},
}


def redis_keys(count: int) -> dict[bytes, tuple[bytes, Any, int]]:
    """Each key's kind, value and expiry."""
    keys: dict[bytes, tuple[bytes, Any]] = {b"": (b"string", b""), BINARY: (b"string", BINARY)}
    keys |= {name: (b"string", name + BINARY) for name in names(b"string", count)}
    keys |= {name: (b"string", b"%d" % number) for number, name in enumerate(names(b"number", count))}
    for prefix, size, many in ((b"small ", 3, count), (b"large ", LARGE, count // 3)):
        keys |= {name: (b"hash", {field: field[::-1] for field in elements(name, size)}) for name in names(prefix + b"hash", many)}
        keys |= {name: (b"set", elements(name, size)) for name in names(prefix + b"set", many)}
    return {name: (*key, EXPIRY_MS + number if number % 3 == 0 else -1) for number, (name, key) in enumerate(keys.items())}


REDIS = {0: redis_keys(KEYS), 15: redis_keys(6), 100: redis_keys(6)}
CONSISTENT_TYPES = ("seats", "redis-consistent")


def expect(what: str, look: Callable[[], Any], expected: Any, seconds: float = SETTLE_SECONDS) -> None:
    deadline = time.monotonic() + seconds
    while (found := look()) != expected:
        if time.monotonic() > deadline:
            if isinstance(found, (list, dict)):
                ours, theirs = (collections.Counter(map(repr, x.items() if isinstance(x, dict) else x)) for x in (found, expected))
                found, expected = (f"{len(more)} such as {next(iter(more), None)}" for more in (ours - theirs, theirs - ours))
            raise SystemExit(f"{what}: got {str(found)[:1000]}, expected {str(expected)[:1000]}")
        time.sleep(0.05)


class Store:
    """Clients of one node."""

    def __init__(self, cluster: Cluster, address: str) -> None:
        self._cluster, self._address = cluster, address
        self._http = http.client.HTTPConnection(address, HTTP_PORT, timeout=60)
        self._redis = Client(address)

    def ctl(self, *arguments: str) -> str:
        done = self._cluster.ctl(*arguments, "--http", f"{self._address}:{HTTP_PORT}", "--admin", f"{self._address}:{ADMIN_PORT}")
        if done.returncode != 0:
            raise SystemExit(f"{' '.join(arguments)}: {done.stdout}{done.stderr}")
        return done.stdout

    def http(self, method: str, path: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> tuple[int, bytes]:
        self._http.request(method, path, body, headers or {})
        answer = self._http.getresponse()
        text = answer.read()
        if answer.status not in (200, 204, 300) and (method, answer.status) != ("GET", 404):
            raise SystemExit(f"{method} {path}: {answer.status} {text!r}")
        return answer.status, text

    def redis(self, database: int, *commands: Command) -> list[Any]:
        return self._redis.run([[b"SELECT", b"%d" % database], *commands])[1:]

    def fill(self) -> None:
        for (kind, bucket), objects in RIAK.items():
            for name, value in objects.items():
                if kind in ("counters", "sets"):
                    change = {"increment" if kind == "counters" else "add_all": value}
                    self.http("POST", path_of(kind, bucket, name), json.dumps(change).encode())
                else:
                    for sibling in value:
                        self.http("PUT", path_of(kind, bucket, name), sibling, {"Content-Type": "application/octet-stream"})
        for database, keys in REDIS.items():
            self.redis(database, *(command for name, key in keys.items() for command in writes_of(name, *key)))

    def empty(self) -> None:
        for kind, bucket in RIAK:
            self.ctl("delete", "--type", kind, "--bucket", bucket, "--yes")
        for database in REDIS:
            expect("FLUSHDB", lambda database=database: self.redis(database, [b"FLUSHDB"]), [b"+OK"], seconds=0)

    def riak_value(self, kind: str, bucket: str, name: bytes) -> Any:
        path = path_of(kind, bucket, name)
        status, text = self.http("GET", path)
        if status == 404:
            return None
        if kind in ("counters", "sets"):
            value = json.loads(text)["value"]
            return sorted(value) if kind == "sets" else value
        if status == 200:
            return [text]
        siblings = [self.http("GET", f"{path}?vtag={tag}") for tag in text.decode().split()[1:]]
        return sorted(value for status, value in siblings if status == 200)

    def redis_key(self, database: int, name: bytes, kind: bytes) -> tuple[bytes, Any, int] | None:
        read = {b"string": b"GET", b"hash": b"HGETALL", b"set": b"SMEMBERS"}[kind]
        found, value, expiry = self.redis(database, [b"TYPE", name], [read, name], [b"PEXPIRETIME", name])
        if isinstance(value, list):
            value = dict(zip(value[::2], value[1::2], strict=False)) if kind == b"hash" else sorted(value)
        return None if found == b"+none" else (found[1:], value, expiry)

    def scan(self, database: int, *options: bytes) -> list[bytes]:
        found, cursor = [], b"0"
        while True:
            cursor, some = self.redis(database, [b"SCAN", cursor, *options])[0]
            found += some
            if cursor == b"0":
                return sorted(found)

    def listed(self, *arguments: str) -> list[bytes]:
        """The names that dynamoctl prints, without their escapes."""
        return sorted(line.encode().decode("unicode_escape").encode("latin-1") for line in self.ctl(*arguments).splitlines())

    def check_bucket(self, kind: str, bucket: str, full: bool) -> None:
        objects = RIAK[kind, bucket] if full else {}
        what = f"{kind}/{bucket}"
        expect(f"keys {what}", lambda: self.listed("keys", bucket, "--type", kind), sorted(objects))
        expect(f"count {what}", lambda: int(self.ctl("count", bucket, "--type", kind)), len(objects))
        expect(f"buckets with {what}", lambda: self.listed("buckets", "--type", kind).count(bucket.encode()), int(full))
        values = {name: objects.get(name) for name in RIAK[kind, bucket]}
        expect(f"values of {what}", lambda: {name: self.riak_value(kind, bucket, name) for name in values}, values, seconds=0)

    def check_database(self, database: int, full: bool) -> None:
        keys = REDIS[database] if full else {}
        what = f"of database {database}"
        expect(f"SCAN {what}", lambda: self.scan(database), sorted(keys))
        expect(f"SCAN TYPE {what}", lambda: self.scan(database, b"TYPE", b"hash"), sorted(n for n in keys if keys[n][0] == b"hash"))
        expect(f"SCAN MATCH {what}", lambda: self.scan(database, b"MATCH", b"large*"), sorted(n for n in keys if n.startswith(b"large")))
        expect(f"KEYS {what}", lambda: sorted(self.redis(database, [b"KEYS", b"*"])[0]), sorted(keys))
        expect(f"DBSIZE {what}", lambda: self.redis(database, [b"DBSIZE"])[0], len(keys))
        values = {name: keys.get(name) for name in REDIS[database]}
        expect(f"values {what}", lambda: {n: self.redis_key(database, n, key[0]) for n, key in REDIS[database].items()}, values, seconds=0)

    def check(self, when: str, full: bool = True) -> None:
        for kind, bucket in RIAK:
            self.check_bucket(kind, bucket, full)
        for database in REDIS:
            self.check_database(database, full)
        for kind, databases in (("redis", (0, 15)), ("redis-consistent", (100,))):
            count = sum(len(REDIS[database]) for database in databases) if full else 0
            expect(f"count of {kind}", lambda kind=kind: json.loads(self.ctl("count", "--type", kind, "-o", "json"))["keys"], count)
        print(f"{when}: ok", flush=True)


def path_of(kind: str, bucket: str, name: bytes) -> str:
    family = "datatypes" if kind in ("counters", "sets") else "keys"
    return f"/types/{kind}/buckets/{urllib.parse.quote(bucket)}/{family}/{urllib.parse.quote(name, safe='')}"


def writes_of(name: bytes, kind: bytes, value: Any, expiry: int) -> list[Command]:
    if kind == b"string":
        write = [b"INCRBY" if value.isdigit() else b"SET", name, value]
    else:
        write = [b"SADD", name, *value] if kind == b"set" else [b"HSET", name, *(word for pair in value.items() for word in pair)]
    return [write, [b"PEXPIREAT", name, b"%d" % expiry]] if expiry > 0 else [write]


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    options = (*WITH_REDIS, "--shards", "2", "--memory-budget-bytes", "256Mi")
    binaries = pathlib.Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory(prefix="dynamo-nine-") as folder, Cluster(binaries, ADDRESSES, PARTITIONS, options) as cluster:
        for name in CONSISTENT_TYPES:
            cluster.administer("type", "create", name, *CONSISTENT)
        stores = [Store(cluster, address) for address in ADDRESSES]
        export, backups = f"{folder}/export.jsonl", pathlib.Path(folder, "backups")
        backups.mkdir()
        stores[0].fill()
        stores[1].check("written")
        exported = json.loads(stores[2].ctl("export", export, "-o", "json"))
        expect("exported objects", lambda: exported["objects"], len(READY) + sum(map(len, [*RIAK.values(), *REDIS.values()])), seconds=0)
        cluster.administer("backup", "create", backups.as_uri())
        cluster.administer("backup", "verify", backups.as_uri())
        stores[3].empty()
        stores[4].check("deleted", full=False)
        stores[5].ctl("import", export)
        stores[6].check("imported")
        stores[7].empty()
        stores[8].check("deleted again", full=False)
        cluster.administer("backup", "restore", backups.as_uri())
        stores[0].check("restored")
    return 0


if __name__ == "__main__":
    sys.exit(main())
