"""A replica set of MongoDB, and its commands as prepared requests. Needs mongod in PATH, and the package pymongo."""

from __future__ import annotations

import contextlib
import pathlib
import struct
import tempfile
from collections.abc import Iterator, Sequence
from typing import Any

import bson
import pymongo
from harness.nodes import wait_until
from replay import Wire
from stores import processes

PORT, DATABASE = 27017, "bench"
_OP_MSG, _HEADER = 2013, struct.Struct("<iiiiIB")  # With the flags, and the kind of the only section.
_OK = bson.encode({"ok": 1.0})[4:-1]

WIRE = Wire(lambda begun: int.from_bytes(begun[:4], "little") if len(begun) >= 4 else 0, lambda reply: _OK in reply and b"errmsg" not in reply)


def request_of(command: dict[str, Any]) -> bytes:
    body = bson.encode(command | {"$db": DATABASE})
    return _HEADER.pack(_HEADER.size + len(body), 0, 0, _OP_MSG, 0, 0) + body


def run(address: str, command: dict[str, Any], database: str = DATABASE) -> dict[str, Any]:
    with pymongo.MongoClient[dict[str, Any]](address, PORT, directConnection=True) as client:
        return client[database].command(command)


@contextlib.contextmanager
def replica_set(addresses: Sequence[str]) -> Iterator[list[int]]:
    """Gives the pids. The first address is the primary."""
    with tempfile.TemporaryDirectory(prefix="dynamo-mongodb-") as folder:
        commands = []
        for address in addresses:
            (data := pathlib.Path(folder, address)).mkdir()
            commands.append(["mongod", "--replSet", "bench", "--bind_ip", address, "--dbpath", str(data), "--nounixsocket", "--quiet"])
            commands[-1] += ["--wiredTigerCacheSizeGB", "2"]
        with processes(commands, PORT, addresses=addresses) as pids:
            members = [{"_id": place, "host": f"{address}:{PORT}", "priority": int(place == 0)} for place, address in enumerate(addresses)]
            run(addresses[0], {"replSetInitiate": {"_id": "bench", "members": members}}, "admin")
            wait_until(lambda: run(addresses[0], {"hello": 1})["isWritablePrimary"], every=0.5)
            wait_until(lambda: all(run(address, {"hello": 1})["secondary"] for address in addresses[1:]), every=0.5)
            yield pids
