#!/usr/bin/env python3
"""Writes keys of Redis with dynamoctl while a client keeps changing them at another node.

usage: tests/compat/redis_beside_clients.py BINARIES

Ends with 1 if a key is left with a value that no order of the two gives.
"""

from __future__ import annotations

import concurrent.futures
import json
import pathlib
import sys
import tempfile
import threading
from collections.abc import Callable

from harness.nodes import HTTP_PORT, Cluster
from harness.redis_server import Client, Command
from redis_import import check

ADDRESSES = [f"127.0.17.{number}" for number in range(21, 24)]
# They have different first owners.
KEYS = [b"key %d" % number for number in range(20)]
MANY_KEYS = [b"key %d" % number for number in range(400)]
WRITERS, ROUNDS = 6, 5


class Trial:
    def __init__(self, cluster: Cluster, file: str) -> None:
        self._cluster, self.file = cluster, file
        self.client, self._rival = Client(ADDRESSES[0]), Client(ADDRESSES[1])

    def ctl(self, *arguments: str) -> None:
        done = self._cluster.ctl(*arguments, "--http", f"{ADDRESSES[0]}:{HTTP_PORT}")
        if done.returncode != 0:
            raise SystemExit(f"{' '.join(arguments)}: {done.stderr}")

    def ctl_beside(self, command: Command, *arguments: str) -> None:
        ended = threading.Event()

        def repeat() -> None:
            while not ended.is_set():
                self._rival.call(*command)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            rival = pool.submit(repeat)
            try:
                self.ctl(*arguments)
            finally:
                ended.set()
            rival.result()


def put(trial: Trial, key: bytes) -> bool:
    trial.client.run([[b"INCRBY", key, b"1000000"], [b"EXPIRE", key, b"5000"]])
    trial.ctl_beside([b"INCR", key], "put", f"redis/0/{key.decode()}", "0")
    return int(trial.client.call(b"GET", key)) < 1_000_000 and trial.client.call(b"TTL", key) == -1


def delete(trial: Trial, key: bytes, *what: str) -> bool:
    trial.client.run([[b"HSET", key, b"old", b"1"], [b"EXPIRE", key, b"5000"]])
    trial.ctl_beside([b"HINCRBY", key, b"n", b"1"], "delete", *(what or [f"redis/0/{key.decode()}"]))
    return trial.client.call(b"HGET", key, b"old") is None and trial.client.call(b"TTL", key) < 0


def delete_database(trial: Trial, key: bytes) -> bool:
    return delete(trial, key, "--type", "redis", "--bucket", "0", "--yes")


def fields_after_import(trial: Trial, key: bytes, existing: str) -> list[bytes | None]:
    trial.client.call(b"HSET", key, b"file", b"1")
    trial.ctl("export", trial.file, "--type", "redis", "--bucket", "0")
    trial.client.run([[b"DEL", key], [b"HSET", key, b"mine", b"1"]])
    trial.ctl_beside([b"HINCRBY", key, b"n", b"1"], "import", trial.file, "--existing", existing)
    return list(trial.client.call(b"HMGET", key, b"file", b"mine"))


def import_replacing(trial: Trial, key: bytes) -> bool:
    return fields_after_import(trial, key, "replace") == [b"1", None]


def import_adding(trial: Trial, key: bytes) -> bool:
    return fields_after_import(trial, key, "add") == [b"1", b"1"]


def overwritten(trial: Trial, write: Callable[[bytes], Command], read: Callable[[bytes], Command], *arguments: str) -> list[bytes]:
    """The keys that lose the value "mine", which a client writes once during the import."""

    def write_some(number: int) -> None:
        client = Client(ADDRESSES[number % len(ADDRESSES)])
        for key in MANY_KEYS[number::WRITERS]:
            client.call(*write(key))

    with concurrent.futures.ThreadPoolExecutor(WRITERS + 1) as pool:
        imported = pool.submit(trial.ctl, "import", *arguments)
        list(pool.map(write_some, range(WRITERS)))
        imported.result()
    return [key for key in MANY_KEYS if trial.client.call(*read(key)) != b"mine"]


def table_beside_new_strings(trial: Trial, *more: str) -> list[bytes]:
    table = pathlib.Path(trial.file).with_suffix(".csv")
    table.write_bytes(b"k,v\n" + b"".join(key + b",file\n" for key in MANY_KEYS))
    options = "--key", "k", "--value", "v", "--into", "redis/0", *more
    return overwritten(trial, lambda key: [b"SET", key, b"mine"], lambda key: [b"GET", key], str(table), *options)


def typed_table_beside_new_strings(trial: Trial) -> list[bytes]:
    return table_beside_new_strings(trial, "--content-type", "text/html")


def content_types(trial: Trial) -> None:
    def exported() -> list[str]:
        trial.ctl("export", trial.file, "--type", "redis")
        lines = map(json.loads, pathlib.Path(trial.file).read_text().splitlines())
        return [value["contentType"] for line in lines for value in line.get("siblings", [])]

    trial.ctl("put", "redis/0/page", "<p>", "--content-type", "text/html")
    for existing, between in (("keep", [b"DEL", b"page"]), ("replace", [b"SET", b"page", b"<p>"])):
        check("put and export keep a content type", exported(), ["text/html"])
        trial.client.call(*between)
        trial.ctl("import", trial.file, "--existing", existing)
        check(f"and so does an import with {existing}", (exported(), trial.client.call(b"GET", b"page")), (["text/html"], b"<p>"))
    trial.client.call(b"FLUSHALL")


def adding_beside(trial: Trial, present: bytes) -> list[bytes]:
    """The store has the field `present`, and the file a later value of the field f."""
    trial.client.run([[b"HSET", key, present, b"earlier"] for key in MANY_KEYS])
    trial.client.run([[b"SELECT", b"1"], *([b"HSET", key, b"f", b"file"] for key in MANY_KEYS), [b"SELECT", b"0"]])
    trial.ctl("export", trial.file, "--type", "redis", "--bucket", "1")
    options = "--into", "redis/0", "--existing", "add"
    return overwritten(trial, lambda key: [b"HSET", key, b"f", b"mine"], lambda key: [b"HGET", key, b"f"], trial.file, *options)


def adding_beside_new_fields(trial: Trial) -> list[bytes]:
    return adding_beside(trial, b"other")


def adding_beside_changed_fields(trial: Trial) -> list[bytes]:
    return adding_beside(trial, b"f")


def adding_the_newest_export_first(trial: Trial) -> list[bytes]:
    """The later value replaces the one in the store, also of a large hash, and then stays."""
    fields = {b"small": 0, b"large": 1000}

    def write(database: bytes, value: bytes) -> None:
        trial.client.call(b"SELECT", database)
        for key, count in fields.items():
            trial.client.call(b"HSET", key, b"f", value, *(b"%d" % (word // 2) for word in range(2 * count)))

    write(b"0", b"first")
    for database in ("1", "2"):
        write(database.encode(), database.encode())
        trial.ctl("export", f"{trial.file}.{database}.jsonl", "--type", "redis", "--bucket", database)
    for database in ("2", "1"):
        trial.ctl("import", f"{trial.file}.{database}.jsonl", "--into", "redis/0", "--existing", "add")
    trial.client.call(b"SELECT", b"0")
    return [key for key in fields if trial.client.call(b"HGET", key, b"f") != b"2"]


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    with tempfile.TemporaryDirectory() as folder, Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES, 8) as cluster:
        trial = Trial(cluster, f"{folder}/keys.jsonl")
        for case in (put, delete, delete_database, import_replacing, import_adding):
            wrong = []
            for key in KEYS:
                if not case(trial, key):
                    wrong.append(key)
                trial.client.call(b"DEL", key)
            check(case.__name__, wrong, [])
        content_types(trial)
        races: list[Callable[[Trial], list[bytes]]] = [table_beside_new_strings, typed_table_beside_new_strings]
        for race in (*races, adding_beside_new_fields, adding_beside_changed_fields, adding_the_newest_export_first):
            for _ in range(ROUNDS):
                check(race.__name__, race(trial), [])
                trial.client.call(b"FLUSHALL")
    return 0


if __name__ == "__main__":
    sys.exit(main())
