#!/usr/bin/env python3
"""Copies the keys of Debian's Redis to a cluster by `dynamoctl import`, while one of three nodes is down the second time.

usage: tests/compat/redis_import.py BINARIES

Then sources and a store that refuse commands, fail for a while or are not quite Redis.
Ends with 1 unless all values and expiries are the same, and the output says what was not copied.
"""

from __future__ import annotations

import collections
import json
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

from harness.nodes import HTTP_PORT, WITH_REDIS, Cluster, wait_until
from harness.redis_server import Client, Command, serve_redis, serve_stand_in

ADDRESSES = [f"127.0.17.{number}" for number in range(1, 4)]
REDIS_ADDRESS = "127.0.17.9"
STAND_IN_ADDRESS = "127.0.17.10"
OTHER_STAND_IN_ADDRESS = "127.0.17.11"
TLS_PORT, OTHER_PORT = 6390, 6391
PASSWORD = "se cret"
BINARY = bytes(range(256))
FEW: dict[int, list[Command]] = {
    0: [
        [b"SET", BINARY, BINARY], [b"SET", b"empty", b""], [b"SET", b"large", b"z" * 3_000_000], [b"SET", b"soon", b"1", b"EX", b"5000"],
        [b"HSET", b"hash", b"f", b"1", BINARY, BINARY, b"", b""], [b"PEXPIRE", b"hash", b"900000"],
        [b"SADD", b"set", b"a", b"b", BINARY], [b"RPUSH", b"jobs", b"1"], [b"RPUSH", b"mails", b"1"], [b"ZADD", b"scores", b"1", b"a"],
    ],
    3: [[b"SET", b"soon", b"of another database"], [b"XADD", b"events", b"*", b"f", b"v"]],
}  # fmt: skip
MANY = 5000
COPIED = 7 + MANY


def values(client: Client, database: int) -> dict[bytes, Any]:
    """Each key's kind, value, and second of expiry."""
    _, names = client.run([[b"SELECT", b"%d" % database], [b"KEYS", b"*"]])
    found = {}
    for name in names:
        kind, expiry = client.run([[b"TYPE", name], [b"EXPIRETIME", name]])
        read = {b"+string": b"GET", b"+hash": b"HGETALL", b"+set": b"SMEMBERS"}.get(kind)
        if read:
            value = client.run([[read, name]])[0]
            found[name] = kind, sorted(value) if isinstance(value, list) else value, expiry
    return found


def check(what: str, got: Any, expected: Any) -> None:
    if got != expected:
        raise SystemExit(f"{what}: got {str(got)[:2000]}, expected {str(expected)[:2000]}")
    print(f"{what}: ok", flush=True)


class Trial:
    """An empty Redis and an empty store."""

    def __init__(self, cluster: Cluster, folder: pathlib.Path) -> None:
        self._cluster, self.folder = cluster, folder
        self.redis, self.ours = Client(REDIS_ADDRESS), Client(ADDRESSES[0])
        self.ours.call(b"FLUSHALL")

    def export(self) -> str:
        file = str(self.folder / "keys.jsonl")
        self._cluster.ctl("export", file, "--type", "redis", "--http", f"{ADDRESSES[0]}:{HTTP_PORT}").check_returncode()
        return file

    def put(self, name: str) -> str:
        """Returns the messages."""
        return self.ctl("put", name, "v").stderr

    def ctl(self, *command: str) -> subprocess.CompletedProcess[str]:
        return self._cluster.ctl(*command, "--http", f"{ADDRESSES[0]}:{HTTP_PORT}")

    def run(self, url: str, options: Sequence[str] = ()) -> subprocess.CompletedProcess[str]:
        target = [] if "--http" in options else ["--http", f"{ADDRESSES[0]}:{HTTP_PORT}"]
        return self._cluster.ctl("import", url, *target, *options)

    def expect(self, what: str, code: int, counts: str, *said: str, url: str = f"redis://{REDIS_ADDRESS}", options: Sequence[str] = ()) -> None:
        """Imports, and looks for each of `said` in the messages."""
        done = self.run(url, options)
        missing = [text for text in said if text not in done.stderr]
        check(what, (done.returncode, done.stdout.strip(), done.stderr if missing or not said else ""), (code, counts, ""))


TO_STAND_IN = ("--http", f"{STAND_IN_ADDRESS}:{HTTP_PORT}")
FROM_STAND_IN = f"redis://{STAND_IN_ADDRESS}"
TWO_DATABASES: list[Command] = [[b"SET", b"one", b"1"], [b"SELECT", b"5"], [b"SET", b"two", b"2"], [b"SELECT", b"0"]]


def hash_of(name: bytes, fields: int, value: bytes = b"v") -> Command:
    return [b"HSET", name, *(word for number in range(fields) for word in (b"%d" % number, value))]


def errors_of_the_store(trial: Trial) -> None:
    failures = [b"-ERR timeout: 1 of 2 (r) answered", b"-ERR {r_val_unsatisfied,2,1} too few replicas", b"-TRYAGAIN later", b""]
    failures.append(b"-ERR no answer from 10.0.0.2:8099 by the deadline")
    failures += [b"-IOERR timeout: 1 of 2 (r) answered", b"-IOERR {r_val_unsatisfied,2,1} too few replicas"]
    names = [b"%d" % number for number in range(len(failures))]
    trial.redis.run([[b"SET", name, b"v"] for name in [*names, b"unreadable", b"fatal", b"k" * 5000, b"other kind"]])
    trial.ours.call(b"SADD", b"other kind", b"a")
    pending = {(verb, name): failure for verb in (b"GET", b"SET") for name, failure in zip(names, failures, strict=False)}

    def answer(command: Command) -> bytes | None:
        always = {(b"GET", b"unreadable"): b"-ERR the disk has failed", (b"SET", b"fatal"): b""}
        return always.get(tuple(command[:2]), pending.pop(tuple(command[:2]), None))

    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], answer):
        counts = "Imported 7 objects; 1 has another value and keeps it (see --existing); 3 failed"
        said = "0/unreadable: ERR the disk", "0/fatal: ", "0/kkkk"
        trial.expect("errors of the store", 1, counts, *said, options=(*TO_STAND_IN, "--retry-seconds", "3"))
    check("keys that failed once", trial.ours.call(b"MGET", *names), [b"v"] * len(names))


def keys_without_a_quorum(trial: Trial) -> None:
    """Among them are the key of the trial read, and all that are listed first."""
    trial.redis.run([[b"SET", b"%d" % number, b"v"] for number in range(300)])
    refused = {b"0", *trial.redis.call(b"SCAN", b"0", b"COUNT", b"1000")[1][:200]}

    def answer(command: Command) -> bytes | None:
        lacks_quorum = command[0] != b"SELECT" and refused.intersection(command[1:2])
        return b"-IOERR {r_val_unsatisfied,2,1} too few replicas" if lacks_quorum else None

    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], answer):
        counts = f"Imported {300 - len(refused)} objects; {len(refused)} failed"
        trial.expect("keys without a quorum", 1, counts, "redis/0/0: ", options=(*TO_STAND_IN, "--retry-seconds", "1"))


def a_source_without_a_majority(trial: Trial) -> None:
    trial.redis.run(TWO_DATABASES)
    info = b"# Keyspace\r\nkeyspace_no_majority:1\r\n"
    replies = [b"$%d\r\n%s" % (len(info), info)]
    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, lambda command: replies.pop() if replies and command == [b"INFO", b"keyspace"] else None):
        trial.expect("a source without a majority", 1, "Imported 2 objects; 1 failed", "at the source", url=FROM_STAND_IN)


def a_source_with_stale_reads(trial: Trial) -> None:
    trial.redis.run(TWO_DATABASES)
    info = b"# Replication\r\nrole:master\r\nstale_reads_db0:1\r\nstale_reads_db9:1\r\n"
    reply = b"$%d\r\n%s" % (len(info), info)
    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, lambda command: reply if command == [b"INFO", b"replication"] else None):
        trial.expect("a source with stale reads", 1, "Imported 2 objects; 1 failed", "reads database 0 with", url=FROM_STAND_IN)


def users_with_few_rights(trial: Trial) -> None:
    def user(*rights: bytes) -> str:
        trial.redis.call(b"ACL", b"SETUSER", b"reader", b"reset", b"on", b">secret", b"~*", *rights)
        return f"redis://reader:secret@{REDIS_ADDRESS}"

    trial.redis.call(b"SET", b"one", b"1")
    trial.expect("no PTTL", 1, "Imported 0 objects; 1 failed", "0/one: NOPERM", url=user(b"+@all", b"-pttl"))
    trial.expect("no SCAN", 1, "Imported 0 objects; 1 failed", "database 0 could not be listed", url=user(b"+@all", b"-scan") + "/0")
    trial.expect("no SELECT, and no need of it", 0, "Imported 1 object", url=user(b"+@read", b"+info"))
    trial.redis.run(TWO_DATABASES)
    counts = "Imported 0 objects; 1 already existed; 1 failed"
    trial.expect("no SELECT", 1, counts, "1 key in databases 1 and above was not copied", url=user(b"+@read", b"+info"))
    trial.expect("neither SELECT nor INFO", 1, counts, "could not be checked: NOPERM", url=user(b"+@read"))
    trial.redis.run([[b"SELECT", b"2"], [b"SET", b"hidden", b"1"]])
    counts, only_some = "Imported 1 object; 1 already existed; 1 failed", user(b"+@read", b"+info", b"+select|0", b"+select|5")
    trial.expect("SELECT of some databases", 1, counts, "1 key in databases 1 and above, except 5, was not copied", url=only_some)
    counts, not_0 = "Imported 0 objects; 2 already existed; 1 failed", user(b"+@read", b"+info", b"+select|5")
    trial.expect("no SELECT of database 0", 1, counts, "1 key in databases 1 and above, except 5, was not copied", url=not_0)
    trial.redis.run([[b"DEL", b"hidden"], [b"SELECT", b"20"], [b"SET", b"far", b"1"]])
    trial.expect("no DBSIZE", 1, counts, "keys were not copied from database 20", url=user(b"+@all", b"-dbsize"))


def many_keys_that_the_user_may_not_read(trial: Trial) -> None:
    trial.redis.run([[b"SET", b"other:%d" % number, b"v"] for number in range(5000)] + [[b"SET", b"app:1", b"v"]])
    trial.redis.call(b"ACL", b"SETUSER", b"app", b"on", b">secret", b"~app:*", b"+@read", b"+select", b"+info")
    trial.expect("keys of others", 1, "Imported 1 object; 5000 failed", "NOPERM", url=f"redis://app:secret@{REDIS_ADDRESS}")


def a_source_that_restarts(trial: Trial) -> None:
    for later_info in (b"$18\r\n# Server\r\nrun_id:2\n", b"$9\r\n# Server\n"):
        trial.ours.call(b"FLUSHALL")
        import_across_a_restart(trial, later_info)


def import_across_a_restart(trial: Trial, later_info: bytes) -> None:
    """The connection ends at the second page. The next process takes the old cursor for the end of the listing."""
    trial.redis.run([[b"SET", b"%d" % number, b"v"] for number in range(2500)])
    stale: list[bytes] = []
    listed_again = threading.Event()

    def answer(command: Command) -> bytes | None:
        if command[0] == b"INFO" and stale:
            return later_info
        if command[0] != b"SCAN" or listed_again.is_set():
            return None
        if command[1] == b"0":
            if stale:
                listed_again.set()
            return None
        stale.append(command[1])
        return b"" if len(stale) == 1 else b"*2\r\n$1\r\n0\r\n*0"

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        done = trial.run(FROM_STAND_IN + "/0")
    check("a source that restarts", (done.returncode, "may have restarted. Database 0 is listed again" in done.stderr), (0, True))
    check("loses no key", len(trial.ours.call(b"KEYS", b"*")), 2500)


def a_replica_without_its_master(trial: Trial) -> None:
    trial.redis.run([[b"SET", b"one", b"1"], [b"REPLICAOF", STAND_IN_ADDRESS.encode(), b"6379"]])
    trial.expect("a replica without its master", 1, "Imported 1 object; 1 failed", "not connected to its master")
    trial.redis.call(b"ACL", b"SETUSER", b"default", b"-info")
    trial.expect("also without INFO", 1, "Imported 0 objects; 1 already existed; 1 failed", "a replica that does not show", "+info")


def a_balancer_before_two_replicas(trial: Trial) -> None:
    """Only the first connection reaches a replica that has its link."""
    trial.redis.call(b"SET", b"one", b"1")
    connections: list[threading.Thread] = []

    def answer(command: Command) -> bytes | None:
        connections.append(threading.current_thread())
        text = b"role:slave\r\nmaster_link_status:down\r\n"
        return b"$%d\r\n%s" % (len(text), text) if command[0] == b"INFO" and connections[-1] is not connections[0] else None

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        trial.expect("a balancer before two replicas", 1, "Imported 1 object; 1 failed", "not connected to its master", url=FROM_STAND_IN)


def commands_that_are_held_up(trial: Trial) -> None:
    """Meanwhile a client gives one of the keys a time to live that is shorter than that of the import's write."""
    held: set[bytes] = set()

    def hold_up(command: Command) -> bytes | None:
        if command[0] not in {b"TIME", b"SET"} - held:
            return None
        held.add(command[0])
        if command[0] == b"TIME":
            time.sleep(2.5)
            return None
        trial.ours.call(*command)
        time.sleep(2.5)
        trial.ours.call(b"PEXPIREAT", command[1], b"%d" % (at + 2200))
        renewed.append(command[1])
        return b"+OK"

    at, names = int(time.time()) * 1000 + 5_000_000, [b"one", b"two"]
    renewed: list[bytes] = []
    trial.redis.run([[b"SET", name, b"1", b"PXAT", b"%d" % at] for name in names])
    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], hold_up):
        trial.expect("commands that are held up", 0, "Imported 2 objects", options=TO_STAND_IN)
    late = {name: trial.ours.call(b"PEXPIRETIME", name) - at for name in names}
    check("leave the expiry of a client", late.pop(renewed[0]), 2200)
    check("give the expiry of the source", [abs(by) < 2000 for by in late.values()], [True])


def a_source_whose_values_are_slow(trial: Trial) -> None:
    of_connection = threading.local()

    def delay_second_value(command: Command) -> None:
        of_connection.values = getattr(of_connection, "values", 0) + (command[0] == b"GET")
        time.sleep(3 if command[0] == b"GET" and of_connection.values == 2 else 0)

    at, names = int(time.time()) + 5000, [b"key%d" % number for number in range(100)]
    trial.redis.run([[b"SET", name, b"1", b"EXAT", b"%d" % at] for name in names])
    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, delay_second_value):
        trial.expect("a source whose values are slow", 0, "Imported 100 objects", url=FROM_STAND_IN)
    check("gives its expiries", max(trial.ours.run([[b"EXPIRETIME", name] for name in names])) <= at + 2, True)


def keys_that_change_while_they_are_read(trial: Trial) -> None:
    """Each gets a new value and expiry just after its value was read: two of them once, and one each time."""
    states: list[Command] = [[b"stays"], [b"ends", b"EX", b"5000"]]
    changes, read = {b"first": [1], b"second": [0], b"restless": [0, 1] * 50}, set()
    trial.redis.run([[b"SET", name, *states[1 - later[-1]]] for name, later in changes.items()])

    def change(command: Command) -> None:
        if command[0] == b"GET":
            read.add(command[1])
        elif command[0] == b"PTTL" and command[1] in read and changes[command[1]]:
            read.remove(command[1])
            trial.redis.call(b"SET", command[1], *states[changes[command[1]].pop()])

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, change):
        trial.expect("keys that change while they are read", 1, "Imported 2 objects; 1 failed", "0/restless: ", url=FROM_STAND_IN)
    found = [(trial.ours.call(b"GET", name), trial.ours.call(b"TTL", name) > 0) for name in (b"first", b"second")]
    check("have the expiry of their value", found, [(b"ends", True), (b"stays", False)])


def another_cluster_at_the_port_of_the_node(trial: Trial) -> None:
    for name in "node-elsewhere", f"node-{ADDRESSES[0]}":
        info = b"# Server\r\ndynamo_node_name:%s\r\ndynamo_node_id:0\r\n" % name.encode()
        reply = b"$%d\r\n%s" % (len(info), info)
        with serve_stand_in(ADDRESSES[0], ADDRESSES[0], answer_to_info(reply), port=OTHER_PORT):
            trial.expect(f"{name} of another cluster", 2, "", "another cluster", options=("--redis-port", str(OTHER_PORT)))


def answer_to_info(reply: bytes) -> Callable[[Command], bytes | None]:
    return lambda command: reply if command[0] == b"INFO" else None


def a_node_of_a_redis_cluster(trial: Trial) -> None:
    trial.redis.call(b"SET", b"one", b"1")
    info = b"# Cluster\r\ncluster_enabled:1\r\n"
    reply = b"$%d\r\n%s" % (len(info), info)
    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, lambda command: reply if command == [b"INFO", b"cluster"] else None):
        trial.expect("a node of a Redis Cluster", 0, "Imported 1 object", "import each primary", url=FROM_STAND_IN)


def a_source_that_evicts(trial: Trial) -> None:
    trial.redis.call(b"SET", b"one", b"1")
    trial.redis.call(b"CONFIG", b"SET", b"maxmemory", b"100mb", b"maxmemory-policy", b"allkeys-lru")
    trial.expect("a source that evicts", 0, "Imported 1 object", "evicts keys (allkeys-lru)")


def redis_at_the_port_of_the_node(trial: Trial) -> None:
    trial.redis.call(b"SET", b"one", b"1")
    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, lambda _: None):
        trial.expect("Redis at the port of the node", 2, "", "not to the node", options=TO_STAND_IN)
        trial.redis.call(b"ACL", b"SETUSER", b"default", b"-info")
        trial.expect("also if it refuses INFO", 2, "", "not to the node", options=TO_STAND_IN)


def a_source_that_closes_idle_connections(trial: Trial) -> None:
    trial.redis.run([[b"SET", b"%d" % number, b"v"] for number in range(1500)])
    closed: list[bytes] = []

    def answer(command: Command) -> bytes | None:
        if command[0] == b"SCAN" and command[1] != b"0" and not closed:
            closed.append(command[1])
            return b""
        return b"-NOPERM no permissions to run the 'info' command" if command[0] == b"INFO" else None

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        done = trial.run(FROM_STAND_IN + "/0")
    check("the import names the right that it lacks", (done.returncode, "+info" in done.stderr), (0, True))


def an_object_without_a_position(trial: Trial) -> None:
    trial.ours.call(b"SET", b"one", b"1")
    root = f"http://{ADDRESSES[0]}:{HTTP_PORT}"
    url = root + "/types/redis/buckets/%000/keys/session:ann"
    urllib.request.urlopen(urllib.request.Request(url, b"v", {"Content-Type": "text/plain"}, method="PUT")).close()
    with urllib.request.urlopen(root + "/redis/0/keys") as page:
        listed = json.load(page)["keys"]
    replies = trial.ours.run([[b"KEYS", b"*"], [b"DBSIZE"]])
    check("an object without a position is no key", (replies, listed), ([[b"one"], 1], ["one"]))
    shown = [trial.ctl(*command, "--type", "redis").stdout for command in (("keys", "0"), ("count", "0"), ("count", "%000"))]
    check("dynamoctl counts it only as an object", shown, ["one\n", "1\n", "2\n"])
    urllib.request.urlopen(urllib.request.Request(url, method="DELETE")).close()


def a_put_into_no_database(trial: Trial) -> None:
    warned = ["Redis clients cannot read" in trial.put(f"redis/{bucket}/k") for bucket in ("15", "16", "00", "db0")]
    check("a put into no database warns", warned, [False, True, True, True])
    whole = ("--type", "redis", "--bucket", "db0")
    commands = [("delete", "redis/db0/k"), ("export", *whole), ("delete", *whole, "--yes")]
    check("so do export and delete", ["cannot read the bucket db0" in trial.ctl(*command).stderr for command in commands], [True] * 3)
    rows = trial.folder / "rows.csv"
    rows.write_text("id,v\nc,x\n")
    into = ("--key", "id", "--into", "redis/16")
    trial.expect("so does an import", 0, "Imported 1 object", "cannot read the bucket 16", url=str(rows), options=into)


def one_keyspace(trial: Trial) -> None:
    trial.redis.call(b"SET", b"one", b"1")
    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, lambda command: {b"SELECT": b"+OK", b"DBSIZE": b":0"}.get(command[0])):
        trial.expect("a source that ignores SELECT", 0, "Imported 1 object", url=FROM_STAND_IN)


def what_type_does_not_show(trial: Trial) -> None:
    trial.redis.run([hash_of(b"codes", 6000), hash_of(b"plain", 2), [b"PFADD", b"visitors", b"ann"], [b"SET", b"word", b"HYLL is only a word"]])

    def answer(command: Command) -> bytes | None:
        if command[0] != b"HPTTL":
            return None
        return b"*%d" % len(command[4:]) + b"".join(b"\r\n:4000" if field == b"5999" else b"\r\n:-1" for field in command[4:])

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        said = "0/codes: not copied: it has fields with a time to live", "1 HyperLogLog was not copied, for example redis/0/visitors"
        trial.expect("fields that expire, and a HyperLogLog", 1, "Imported 2 objects; 2 failed", *said, url=FROM_STAND_IN)
    check("neither is in the store", trial.ours.call(b"EXISTS", b"codes", b"visitors"), 0)


def fields_that_go_while_they_are_read(trial: Trial) -> None:
    hashes = {b"user": [b"code", b"name"], b"login": [b"code"], b"tokens": [b"old"], b"busy": [b"always"]}
    trial.redis.run([[b"HSET", name, field, b"v"] for name, fields in hashes.items() for field in fields])

    def answer(command: Command) -> bytes | None:
        if command[0] != b"HPTTL":
            return None
        name, fields, source = command[1], command[4:], Client(REDIS_ADDRESS)
        if name == b"tokens":
            source.call(b"HSET", name, b"new", b"v")
        source.call(b"HDEL", name, b"code", b"old")
        return b"*%d" % len(fields) + b"".join(b"\r\n:-1" if field in (b"name", b"new") else b"\r\n:-2" for field in fields)

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        counts = "Imported 2 objects; 1 deleted or expired at the source during the import; 1 failed"
        trial.expect("fields that go", 1, counts, "0/busy: clients have replaced all its fields", url=FROM_STAND_IN)
    check("they are not in the store", trial.ours.run([[b"HKEYS", name] for name in hashes]), [[b"name"], [], [b"new"], []])


def a_source_with_little_room_for_replies(trial: Trial) -> None:
    trial.redis.run([hash_of(b"hash", 500, b"v" * 10_000), [b"SADD", b"set", *(b"%100d" % number for number in range(50_000))]])
    trial.redis.call(b"CONFIG", b"SET", b"client-output-buffer-limit", b"normal 2mb 0 0")
    trial.expect("large keys are read in pages", 0, "Imported 2 objects", options=("--retry-seconds", "0"))
    check("they are whole", trial.ours.run([[b"HLEN", b"hash"], [b"SCARD", b"set"]]), [500, 50_000])
    trial.redis.run([hash_of(b"long fields", 8, b"v" * 900_000), [b"SADD", b"long members", *(b"%10000d" % number for number in range(500))]])
    trial.redis.run([[b"CONFIG", b"SET", b"client-output-buffer-limit", b"normal 1700kb 0 0"], [b"ACL", b"SETUSER", b"default", b"-memory"]])
    trial.expect("also without MEMORY", 0, "Imported 2 objects; 2 already existed", options=("--retry-seconds", "0"))


def a_source_with_long_strings_near_its_maxmemory(trial: Trial) -> None:
    for number in range(24):
        trial.redis.call(b"SETRANGE", b"%d" % number, b"3999999", b"x")
    used = int(trial.redis.call(b"INFO", b"memory").split(b"used_memory:")[1].split()[0])
    trial.redis.call(b"CONFIG", b"SET", b"maxmemory", b"%d" % (used + 10_000_000), b"maxmemory-policy", b"allkeys-lru")
    trial.expect("long replies take turns", 0, "Imported 24 objects", "evicts keys")


def pages_that_repeat_or_are_refused(trial: Trial) -> None:
    trial.redis.run([hash_of(b"hash", 10_000), [b"SADD", b"set", *(b"%d" % number for number in range(10_000))]])

    def answer(command: Command) -> bytes | None:
        if command[0] == b"HSCAN" and command[2] == b"0":
            # Redis takes the cursor 00 for the start.
            return b"*2\r\n$2\r\n00\r\n*2\r\n$1\r\n7\r\n$3\r\nold"
        return b"-NOPERM no grant" if command[0] == b"SSCAN" else None

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        trial.expect("a field in two pages, and no SSCAN", 0, "Imported 2 objects", url=FROM_STAND_IN)
        trial.expect("a second import finds the same", 0, "Imported 0 objects; 2 already existed", url=FROM_STAND_IN)
    check("the later value counts", trial.ours.run([[b"HGET", b"hash", b"7"], [b"SCARD", b"set"]]), [b"v", 10_000])


def keys_that_are_away_for_a_moment(trial: Trial) -> None:
    """Each is missing at its second page or field: three of them once, and one in each scan."""
    members = [b"%d" % number for number in range(10_000)]
    trial.redis.run([hash_of(b"hash", 10_000), hash_of(b"long", 4, b"v" * 600_000), [b"SADD", b"set", *members], [b"SADD", b"flickers", *members]])
    reads: collections.Counter[bytes] = collections.Counter()

    def answer(command: Command) -> bytes | None:
        if command[0] not in (b"HSCAN", b"SSCAN", b"HGET"):
            return None
        reads[command[1]] += 1
        if reads[command[1]] != 2 and (command[1] != b"flickers" or command[2] == b"0"):
            return None
        return b"$-1" if command[0] == b"HGET" else b"*2\r\n$1\r\n0\r\n*0"

    with serve_stand_in(STAND_IN_ADDRESS, REDIS_ADDRESS, answer):
        trial.expect("keys that are away for a moment", 1, "Imported 3 objects; 1 failed", "each of 10 reads", url=FROM_STAND_IN)
    counts = [[b"HLEN", b"hash"], [b"HLEN", b"long"], [b"SCARD", b"set"], [b"SCARD", b"flickers"]]
    check("are whole or missing", trial.ours.run(counts), [10_000, 4, 10_000, 0])


def keys_in_pieces(trial: Trial) -> None:
    members = [b"%d" % number for number in range(25_000)]
    trial.redis.run([hash_of(b"hash", 12_000), [b"SADD", b"set", *members], [b"EXPIREAT", b"set", b"99999999999"]])

    def only_first_pieces(command: Command) -> bytes | None:
        return b"" if command[0] in (b"HSET", b"SADD") else None

    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], only_first_pieces):
        trial.expect("interrupted keys", 1, "Imported 0 objects; 2 failed", "0/hash: ", "0/set: ", options=(*TO_STAND_IN, "--retry-seconds", "0"))
    trial.ours.run([[b"HSET", b"hash", b"0", b"mine"], [b"SADD", b"set", b"mine"], [b"PERSIST", b"set"]])
    trial.expect("are completed", 0, "Imported 0 objects; 2 have another value and keep it (see --existing)")
    reads = [[b"HGET", b"hash", b"0"], [b"SREM", b"set", b"mine"], [b"TTL", b"set"]]
    check("with what clients have written", trial.ours.run(reads), [b"mine", 1, -1])
    trial.ours.run([[b"HSET", b"hash", b"0", b"v"], [b"EXPIREAT", b"set", b"99999999999"]])
    here, there = values(trial.ours, 0), values(trial.redis, 0)
    check("as a whole", [name for name in there if here[name][:2] != there[name][:2] or abs(here[name][2] - there[name][2]) > 2], [])
    trial.expect("and only once", 0, "Imported 0 objects; 2 already existed")

    def no_whole_reads(command: Command) -> bytes | None:
        return b"-ERR the commands of one key need more memory" if command[0] in (b"HGETALL", b"SMEMBERS") else None

    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], no_whole_reads):
        trial.expect("also if they cannot be read whole", 0, "Imported 0 objects; 2 already existed", options=TO_STAND_IN)
        trial.ours.run([[b"HSET", b"hash", b"11999", b"mine"], [b"SREM", b"set", b"24999"], [b"SADD", b"set", b"mine"]])
        trial.expect("unless they differ", 0, "Imported 2 objects", options=(*TO_STAND_IN, "--existing", "replace"))

    trial.ours.call(b"FLUSHALL")
    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], only_first_pieces):
        trial.run(f"redis://{REDIS_ADDRESS}", (*TO_STAND_IN, "--retry-seconds", "0"))
    trial.redis.call(b"EXPIRE", b"hash", b"5000")
    trial.expect("a key that has changed since its first piece", 0, "Imported 1 object; 1 has another value and keeps it (see --existing)")


def clients_in_between(trial: Trial) -> None:
    """A client writes each key just before the first of the import's commands that is named here."""
    large = [b"created", b"changed", b"replaced"]
    trial.redis.run([hash_of(b"hash", 2), [b"SADD", b"set", b"a"], [b"EXPIRE", b"hash", b"5000"], *(hash_of(name, 6000) for name in large)])
    makes, adds = (b"RESTORE", b"HSET", b"SADD"), (b"HSET",)
    rivals: dict[bytes, tuple[tuple[bytes, ...], Command]] = {
        b"hash": (makes, [b"HSET", b"hash", b"0", b"mine"]),
        b"set": (makes, [b"SADD", b"set", b"mine"]),
        b"created": (makes, [b"HSET", b"created", b"0", b"mine"]),
        b"changed": (adds, hash_of(b"changed", 6000, b"mine")),
        b"replaced": (adds, [b"SET", b"replaced", b"mine"]),
    }

    def interfere(command: Command) -> None:
        if len(command) > 1 and command[1] in rivals and command[0] in rivals[command[1]][0]:
            Client(ADDRESSES[0]).call(*rivals.pop(command[1])[1])

    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], interfere):
        counts = "Imported 1 object; 3 have another value and keep it (see --existing); 1 failed"
        trial.expect("clients in between", 1, counts, "0/replaced: another client", options=TO_STAND_IN)
    reads = [[b"HVALS", b"hash"], [b"TTL", b"hash"], [b"SMEMBERS", b"set"], [b"HVALS", b"created"], [b"GET", b"replaced"], [b"HVALS", b"changed"]]
    check("lose nothing", trial.ours.run(reads), [[b"mine"], -1, [b"mine"], [b"mine"], b"mine", [b"mine"] * 6000])


def a_refused_piece(trial: Trial) -> None:
    trial.redis.call(*hash_of(b"hash", 6000))
    trial.redis.call(b"EXPIRE", b"hash", b"5000")

    def refuse(command: Command) -> bytes | None:
        if command[0] != b"HMGET" or len(command) > 5000:
            return None
        Client(ADDRESSES[0]).call(*hash_of(b"hash", 6000, b"mine"))
        return b"-ERR refused"

    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], refuse):
        trial.expect("a refused piece", 1, "Imported 0 objects; 1 failed", "a part of the key is in the store", options=TO_STAND_IN)
    check("takes back no field of a client", trial.ours.call(b"HVALS", b"hash").count(b"mine"), 6000)
    check("and the first piece has the expiry", trial.ours.call(b"TTL", b"hash") > 0, True)


def a_refused_piece_without_the_right_to_delete(trial: Trial) -> None:
    trial.redis.call(*hash_of(b"hash", 100, b"v" * 100_000))
    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], lambda command: b"-NOPERM no grant" if command[0] == b"DEL" else None):
        trial.expect("no right to delete", 1, "Imported 0 objects; 1 failed", "the key is not in the store now", options=TO_STAND_IN)
    check("and no key stays", trial.ours.call(b"EXISTS", b"hash"), 0)


def keys_that_are_too_large(trial: Trial) -> None:
    trial.redis.run([[b"SET", b"string", b"z" * 20_000_000], hash_of(b"hash", 100, b"z" * 100_000), *TWO_DATABASES])
    trial.expect("keys that are too large", 1, "Imported 2 objects; 2 failed", "0/string: ", "0/hash: ")
    check("leave no part", trial.ours.call(b"EXISTS", b"string", b"hash"), 0)


def many_large_values(trial: Trial) -> None:
    size, count = 4 << 20, 40
    trial.redis.run([[b"SETRANGE", b"%d" % number, b"%d" % (size - 1), b"z"] for number in range(count)])
    read: set[bytes] = set()
    held: list[int] = []

    def note_read(command: Command) -> None:
        if command[0] == b"GET":
            read.add(command[1])
            held.append(len(read))

    def note_written(command: Command) -> bytes | None:
        if command[0] != b"SET":
            return None
        read.remove(command[1])
        return b"+OK"

    with serve_stand_in(OTHER_STAND_IN_ADDRESS, REDIS_ADDRESS, note_read), serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], note_written):
        trial.expect("many large values", 0, f"Imported {count} objects", url=f"redis://{OTHER_STAND_IN_ADDRESS}", options=TO_STAND_IN)
    check("are copied 32 MiB at a time", max(held) * size <= 32 << 20, True)


def the_latest_expiry(trial: Trial) -> None:
    trial.redis.run([[b"SET", b"far", b"1"], [b"PEXPIREAT", b"far", b"%d" % (2**63 - 1)]])
    trial.expect("the latest expiry", 0, "Imported 1 object")
    check("stays", trial.ours.call(b"PEXPIRETIME", b"far") > 2**63 - 2000, True)


def no_grant_on_database_0(trial: Trial) -> None:
    trial.redis.run([[b"SELECT", b"5"], [b"SET", b"two", b"2"]])
    # The import first asks for the key "0" in database 0.
    with serve_stand_in(STAND_IN_ADDRESS, ADDRESSES[0], lambda command: b"-NOPERM no grant" if command == [b"EXISTS", b"0"] else None):
        trial.expect("no grant on database 0", 0, "Imported 1 object", options=TO_STAND_IN)


def addresses(trial: Trial) -> None:
    trial.redis.run([*TWO_DATABASES, [b"ACL", b"SETUSER", b"mover", b"on", b">" + PASSWORD.encode(), b"~*", b"+@all"]])
    trial.expect("a database as an option", 0, "Imported 1 object", url=f"valkey://{REDIS_ADDRESS}:6379?db=5")
    password = ("--source-password-file", str(trial.folder / "right"))
    url = f"redis://mover@{REDIS_ADDRESS}"
    trial.expect("a user, and the password in a file", 0, "Imported 1 object; 1 already existed", url=url, options=password)
    trial.redis.call(b"ACL", b"SETUSER", b"mover", b">a?b@c")
    for url_with_at in (f"redis://{REDIS_ADDRESS}?username=mover&password=a?b@c", f"redis://mover:a?b@c@{REDIS_ADDRESS}"):
        trial.expect("an @ in the password", 0, "Imported 0 objects; 2 already existed", url=url_with_at)
    trial.expect("a user alone", 2, "", "without a password", url=url)
    trial.expect("an unknown option", 2, "", "'ssl'", url=f"redis://{REDIS_ADDRESS}?ssl=true")
    trial.expect("two databases", 2, "", "a single database", url=f"redis://{REDIS_ADDRESS}/1?db=2")
    trial.redis.call(b"SAVE")
    trial.expect("a snapshot", 2, "", "load it into a redis-server", url=trial.redis.call(b"CONFIG", b"GET", b"dir")[1].decode() + "/dump.rdb")


CASES = [errors_of_the_store, users_with_few_rights, one_keyspace, what_type_does_not_show, keys_in_pieces, keys_that_are_too_large]
CASES += [clients_in_between, a_refused_piece, many_large_values, the_latest_expiry, no_grant_on_database_0]
CASES += [a_refused_piece_without_the_right_to_delete, fields_that_go_while_they_are_read]
CASES += [a_source_with_little_room_for_replies, a_source_with_long_strings_near_its_maxmemory, pages_that_repeat_or_are_refused]
CASES += [addresses, a_source_that_restarts, redis_at_the_port_of_the_node]
CASES += [a_replica_without_its_master, a_balancer_before_two_replicas, commands_that_are_held_up, a_node_of_a_redis_cluster, a_source_that_evicts]
CASES += [a_source_whose_values_are_slow, keys_that_change_while_they_are_read, another_cluster_at_the_port_of_the_node]
CASES += [a_source_that_closes_idle_connections, an_object_without_a_position, many_keys_that_the_user_may_not_read]
CASES += [keys_that_are_away_for_a_moment, a_put_into_no_database, keys_without_a_quorum, a_source_without_a_majority, a_source_with_stale_reads]


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    with tempfile.TemporaryDirectory(prefix="dynamo-import-") as name:
        binaries, folder = pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(name)
        copy_all_kinds(binaries, folder)
        at_a_node_that_lags(binaries, folder)
        consistent_databases(binaries, folder)
        with Cluster(binaries, ADDRESSES[:1], 8, (*WITH_REDIS, "--object-bytes-max", "8Mi")) as cluster:
            for case in CASES:
                with serve_redis(REDIS_ADDRESS, "--databases", "32", "--maxclients", "16"):
                    case(Trial(cluster, folder))
    return 0


def consistent_databases(binaries: pathlib.Path, folder: pathlib.Path) -> None:
    """Keys go from Redis into database 100, from there through files to database 0 and back, and on to another cluster."""
    other = Cluster(binaries, [STAND_IN_ADDRESS], 8)
    with Cluster(binaries, ADDRESSES, 8) as cluster, other, serve_redis(REDIS_ADDRESS):
        trial, file = Trial(cluster, folder), str(folder / "consistent.jsonl")
        # The hash of many fields is written in pieces.
        trial.redis.run([*(command for command in FEW[0] if command[0] not in (b"RPUSH", b"ZADD")), hash_of(b"pieces", 30_000)])
        wanted, written = values(trial.redis, 0), "Imported 7 objects"

        def check_values(what: str, address: str, database: int) -> None:
            found = values(Client(address), database)
            differ = [name for name, (*value, expiry) in found.items() if (*value,) != wanted[name][:2] or abs(expiry - wanted[name][2]) > 2]
            check(what, (len(found), differ), (len(wanted), []))

        url, into = f"redis://{REDIS_ADDRESS}/0", ("--into", "redis-consistent/100")
        trial.expect("no consistent type", 2, "", "type create redis-consistent --policy consistent", url=url, options=into)
        trial.expect("a cluster without that type", 0, "Imported 0 objects", url=f"redis://{STAND_IN_ADDRESS}")
        cluster.administer("type", "create", "redis-consistent", "--policy", "consistent")
        other.administer("type", "create", "redis-consistent", "--policy", "consistent", "--n", "1")
        trial.expect("into a consistent database", 0, written, url=url, options=into)
        check_values("database 100", ADDRESSES[0], 100)
        trial.ours.run([[b"SELECT", b"100"], [b"SET", b"soon", b"other"], [b"HDEL", b"hash", b"f"]])
        replaced = "Imported 2 objects; 5 already existed"
        trial.expect("replacing there", 0, replaced, url=url, options=(*into, "--existing", "replace"))
        trial.redis.run([hash_of(b"pieces", 160_000)])
        refused = "Imported 0 objects; 6 already existed; 1 failed"
        trial.expect("too many fields", 1, refused, "fewer than 150000 elements", url=url, options=(*into, "--existing", "replace"))

        trial.ctl("export", file, "--type", "redis-consistent").check_returncode()
        trial.expect("into an ordinary database", 0, written, url=file, options=("--into", "redis"))
        check_values("database 0", ADDRESSES[0], 0)
        check("its deletion", trial.ctl("delete", "--type", "redis-consistent", "--bucket", "100", "--yes").stdout, "deleted 7 keys\n")
        trial.expect("and back", 0, written, url=trial.export(), options=("--into", "redis-consistent"))
        check_values("database 100 again", ADDRESSES[0], 100)

        trial.expect("from a Redis port", 0, "Imported 14 objects", url=f"redis://{ADDRESSES[0]}", options=TO_STAND_IN)
        check_values("database 100 of the other cluster", STAND_IN_ADDRESS, 100)
        over_http = (*TO_STAND_IN, "--type", "redis-consistent", "--into", "redis-consistent/115")
        trial.expect("from an HTTP port", 0, written, url=f"http://{ADDRESSES[0]}:{HTTP_PORT}", options=over_http)
        check_values("database 115 of the other cluster", STAND_IN_ADDRESS, 115)


def at_a_node_that_lags(binaries: pathlib.Path, folder: pathlib.Path) -> None:
    """Reads have R=1, and the first node gets no hints for what it has missed."""
    names, port = [b"%d" % number for number in range(20)], ("--http", f"{ADDRESSES[0]}:{HTTP_PORT}")
    options = (*WITH_REDIS, "--hint-bytes-max", "0", "--anti-entropy-interval-ms", "0")
    with Cluster(binaries, ADDRESSES, 8, options) as cluster, serve_redis(REDIS_ADDRESS):
        url = f"http://{ADDRESSES[0]}:{HTTP_PORT}/types/redis/buckets/%000/props"
        urllib.request.urlopen(urllib.request.Request(url, b'{"props":{"r":1}}', {"Content-Type": "application/json"}, method="PUT")).close()

        def missed(value: bytes) -> None:
            cluster.nodes[0].kill(signal.SIGTERM)
            check("writes beside a stopped node", Client(ADDRESSES[1]).run([[b"SET", name, value] for name in names]), [b"+OK"] * len(names))
            come_back()

        def come_back() -> None:
            cluster.restart(cluster.nodes[:1])
            wait_until(lambda: cluster.nodes[0].metric("dynamo_membership_nodes_up") == len(ADDRESSES))

        file, written = str(folder / "lagging.jsonl"), f"Imported {len(names)} objects\n"
        missed(b"good")
        check("export", cluster.ctl("export", file, "--type", "redis", *port).stdout, f"Exported {len(names)} objects to {file}\n")
        Client(REDIS_ADDRESS).run([[b"SET", name, b"good"] for name in names])
        for source in (file, f"redis://{REDIS_ADDRESS}"):
            missed(b"bad")
            check("a replacement", cluster.ctl("import", source, "--existing", "replace", *port).stdout, written)
        cluster.nodes[0].kill(signal.SIGTERM)
        Client(ADDRESSES[1]).run([[b"SADD", b"set" + name, b"a"] for name in names])
        Client(ADDRESSES[1]).call(b"DEL", *names)
        come_back()
        check("SCAN with TYPE", len(Client(ADDRESSES[0]).call(b"SCAN", b"0", b"TYPE", b"set")[1]), len(names))
        check("keys that were deleted", cluster.ctl("import", f"redis://{REDIS_ADDRESS}", *port).stdout, written)
        missed(b"new")
        client = Client(ADDRESSES[0])
        client.run([[b"COPY", name, b"copy" + name] for name in names])
        check("COPY", client.run([[b"GETEX", b"copy" + name, b"PERSIST"] for name in names]), [b"new"] * len(names))


def copy_all_kinds(binaries: pathlib.Path, folder: pathlib.Path) -> None:
    right, wrong, key, certificate = (folder / name for name in ("right", "wrong", "key.pem", "certificate.pem"))
    right.write_text(PASSWORD + "\n")
    wrong.write_text("wrong\n")
    openssl = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=redis"]
    openssl += ["-addext", f"subjectAltName=IP:{REDIS_ADDRESS}", "-keyout", str(key), "-out", str(certificate)]
    subprocess.run(openssl, check=True, capture_output=True)
    tls = ["--tls-port", str(TLS_PORT), "--tls-cert-file", str(certificate), "--tls-key-file", str(key)]
    tls += ["--tls-ca-cert-file", str(certificate)]
    with Cluster(binaries, ADDRESSES) as cluster, serve_redis(REDIS_ADDRESS, "--requirepass", PASSWORD, *tls):
        redis, ours = Client(REDIS_ADDRESS), Client(ADDRESSES[1])
        redis.run([[b"AUTH", PASSWORD.encode()]])
        for database, commands in FEW.items():
            redis.run([[b"SELECT", b"%d" % database], *commands])
        redis.run([[b"SELECT", b"0"], *([b"SET", b"key:%d" % i, b"%d" % i] for i in range(MANY))])

        def copy(*options: str, url: str = f"redis://{REDIS_ADDRESS}", password: pathlib.Path = right) -> tuple[int, str, list[str]]:
            source = ["import", url, "--source-password-file", str(password)]
            done = cluster.ctl(*source, "--http", f"{ADDRESSES[0]}:{HTTP_PORT}", *options)
            return done.returncode, done.stdout.strip(), done.stderr.strip().splitlines()

        def check_values() -> None:
            for database in FEW:
                here, there = values(ours, database), values(redis, database)
                check(f"keys of database {database}", here.keys() ^ there.keys(), set())
                differ = [name for name in here if here[name][:2] != there[name][:2] or abs(here[name][2] - there[name][2]) > 2]
                check(f"values of database {database}", differ, [])

        lacks = "only strings, hashes and sets are supported"
        not_copied = [
            f"2 lists were not copied, for example redis/0/{{}}: {lacks}",
            f"1 sorted set was not copied, for example redis/0/scores: {lacks}",
            f"1 stream was not copied, for example redis/3/events: {lacks}",
            "dynamoctl: the import is incomplete: see the messages above",
        ]

        def check_copy(what: str, result: tuple[int, str, list[str]], counts: str) -> None:
            code, out, errors = result
            errors = [line.replace("0/jobs", "0/{}").replace("0/mails", "0/{}") for line in errors]
            check(what, (code, out, errors), (1, f"{counts}; 4 failed", not_copied))

        check_copy("first import", copy(), f"Imported {COPIED} objects")
        check_values()

        cluster.nodes[2].kill()
        over_tls = f"rediss://{REDIS_ADDRESS}:{TLS_PORT}"
        code, _, errors = copy("--tls-ca", str(certificate), "--retry-seconds", "0", url=over_tls)
        check("no client certificate", (code, "--source-tls-cert" in errors[0]), (1, True))
        secure = copy("--tls-ca", str(certificate), "--source-tls-cert", str(certificate), "--source-tls-key", str(key), url=over_tls)
        check_copy("again over TLS, with a node down", secure, f"Imported 0 objects; {COPIED} already existed")
        redis.run([[b"SELECT", b"0"], [b"SET", b"key:1", b"new"], [b"HSET", b"hash", b"g", b"2"], [b"SREM", b"set", b"a"], [b"SET", b"added", b"1"]])
        kept = f"Imported 1 object; {COPIED - 3} already existed; 3 have another value and keep it (see --existing)"
        check_copy("after changes", copy(), kept)
        check_copy("replacing", copy("--existing", "replace"), f"Imported 3 objects; {COPIED - 2} already existed")
        check_values()
        code, _, errors = copy(password=wrong)
        check("a wrong password", (code, "refuses the password" in errors[-1]), (2, True))
        url = f"redis://:{urllib.parse.quote(PASSWORD)}@{REDIS_ADDRESS}/3"
        one = cluster.ctl("import", url, "--http", f"{ADDRESSES[0]}:{HTTP_PORT}")
        check("one database", one.stdout.strip(), "Imported 0 objects; 1 already existed; 1 failed")


if __name__ == "__main__":
    sys.exit(main())
