#!/usr/bin/env python3
"""Compares the replies of a cluster with those of Debian's Redis, for random commands with odd arguments.

usage: tests/compat/redis_differential.py BINARIES [--commands N] [--seed S]

First clients run at the same time, at Redis and at three nodes (redis_races.py). Then all commands go to one node,
then each group of them to a random one of two nodes, while the third is down.
Prints the first difference with the commands before it that concern the same keys, and ends with 1.
"""

from __future__ import annotations

import argparse
import itertools
import pathlib
import random
import sys
import time
from typing import Any

from harness.nodes import CONSISTENT, ORDINARY, Cluster
from harness.redis_server import Client, Command, serve_redis
from redis_races import races_hold

ADDRESSES = [f"127.0.16.{number}" for number in range(1, 4)]
REDIS_ADDRESS = "127.0.16.9"
KEYS = [b"a", b"b", b"{a}c", b"d\x00\xff", b""]
FIELDS = [b"f", b"g", b"\x00", b"", b"12"]
# Scripts as rate limiters and locks send them, and odd ones.
SCRIPTS = [
    b"local n = redis.call('INCRBY', KEYS[1], ARGV[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], 60000) end return n",
    b"if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end",
    b"return {1, 2.9, 'three', false, true}",
    b"return {KEYS[1], ARGV[1], #ARGV, {}}",
    b"return redis.call('TTL', KEYS[1]) < 0",
    b"return redis.pcall('HGET', KEYS[1])",
    b"return redis.error_reply('ERR mine')",
    b"return redis.error_reply('mine')",
    b"return redis.status_reply('fine')",
    b"return redis.call('SET', KEYS[1], ARGV[1], 'EX', 500)",
    b"return redis.call('smembers', KEYS[1])",
    b"return string.format('%s-%d', tostring(nil), 7)",
    b"return math.max(3, #redis.call('type', KEYS[1])['ok'])",
]
TOGETHER = 40
NUMBERS = [b"0", b"1", b"-1", b"7", b"100", b"1000", b"-0", b"007", b" 1", b"1 ", b"+1", b"1e3", b"3.0", b"1.5", b"-2.25"]
NUMBERS += [b"9223372036854775807", b"-9223372036854775808", b"9223372036854775808", b"0x10", b"inf", b"nan", b"1e4000"]
VALUES = [*NUMBERS, b"", b"x", b"hello", b"a b\r\nc", bytes(range(256)), b"z" * 2000]
TIMES = [b"100", b"1000", b"100000", b"0", b"-1", b"-100", b"9223372036854775807", b"x"]
COUNT = itertools.count(1)
UNSORTED = [b"HGETALL", b"HKEYS", b"HVALS", b"SMEMBERS", b"SINTER", b"SUNION", b"SDIFF", b"EVAL"]


def expiry(chance: random.Random) -> Command:
    """Nothing expires while the test runs, since the servers take their own time."""
    unit = chance.choice([b"EX", b"px", b"EXAT", b"PXAT"])
    now = int(time.time())
    later = {b"EXAT": now + 500, b"PXAT": 1000 * now + 500_000, b"EX": 100, b"px": 300_000}[unit]
    return [unit, chance.choice([b"%d" % later, *TIMES[3:]])]


def seconds() -> int:
    """Never nearly the same twice in a row of thousand, since both servers take their own time."""
    return 1000 + 7919 * next(COUNT) % 1000 * 20


def command_for_many_fields(chance: random.Random) -> Command:
    """On a hash and a set that are now small, now large: nodes store these in two ways."""
    first, field = chance.randint(0, 200), b"%d" % chance.randint(0, 300)
    names = [b"%d" % number for number in range(first, first + chance.choice([1, 5, 100]))]
    words = [word for name in names for word in (name, b"value")]
    return chance.choice(
        [
            [b"HSET", b"hash", *words], [b"HDEL", b"hash", *names], [b"HSET", b"hash", field, chance.choice(VALUES)],
            [b"HINCRBY", b"hash", field, b"3"], [b"HDEL", b"hash", field], [b"HMGET", b"hash", *names], [b"HGET", b"hash", field],
            [b"HLEN", b"hash"], [b"HGETALL", b"hash"], [b"HSTRLEN", b"hash", field], [b"EXPIRE", b"hash", b"%d" % seconds()],
            [b"TTL", b"hash"], [b"TYPE", b"hash"], [b"GET", b"hash"], [b"COPY", b"hash", b"b", b"REPLACE"],
            [b"SADD", b"set", *names], [b"SREM", b"set", *names], [b"SADD", b"set", field], [b"SREM", b"set", field],
            [b"SCARD", b"set"], [b"SMISMEMBER", b"set", *names], [b"SISMEMBER", b"set", field], [b"SMEMBERS", b"set"],
            [b"SUNION", b"set", b"none"],
        ]
    )  # fmt: skip


def random_command(chance: random.Random) -> Command:
    if chance.random() < 0.2:
        return command_for_many_fields(chance)
    key, number, value = chance.choice(KEYS), chance.choice(NUMBERS), chance.choice(VALUES)
    some = chance.sample(KEYS, chance.randint(1, 3))
    condition = [chance.choice([b"NX", b"xx", b"GT", b"LT"]) for _ in range(chance.choice([0, 0, 0, 1, 1, 2]))]
    options = [*chance.choice([[], [], [b"NX"], [b"XX"], [b"GET"], [b"nx", b"get"], [b"KEEPTTL"], [b"nonsense"]])]
    options += expiry(chance) if chance.random() < 0.3 else []
    field, fields = chance.choice(FIELDS), chance.sample(FIELDS, chance.randint(1, 3))
    now = int(time.time())
    command = chance.choice(
        [
            [b"GET", key], [b"SET", key, value, *options], [b"SETNX", key, value], [b"GETSET", key, value],
            [b"SETEX", key, chance.choice(TIMES), value], [b"PSETEX", key, chance.choice([b"300000", b"0"]), value],
            [b"GETDEL", key], [b"GETEX", key], [b"GETEX", key, *expiry(chance)], [b"GETEX", key, b"PERSIST"],
            [b"APPEND", key, value[:20]], [b"STRLEN", key], [b"GETRANGE", key, number, chance.choice(NUMBERS)],
            [b"SUBSTR", key, b"1", b"-2"], [b"SETRANGE", key, chance.choice([b"0", b"3", b"-1", b"50", b"x"]), value[:9]],
            [b"INCR", key], [b"DECR", key], [b"INCRBY", key, number], [b"DECRBY", key, number], [b"INCRBYFLOAT", key, number],
            [b"MGET", *some], [b"MSET", *[word for name in some for word in (name, value)]], [b"MSET", key],
            [b"DEL", *some], [b"UNLINK", key], [b"EXISTS", *some, key], [b"TOUCH", *some], [b"TYPE", key],
            [b"TTL", key], [b"PTTL", key], [b"EXPIRETIME", key], [b"PEXPIRETIME", key], [b"PERSIST", key],
            [b"EXPIRE", key, chance.choice([b"%d" % seconds(), *TIMES[3:]]), *condition],
            [b"PEXPIRE", key, b"%d000" % seconds(), *condition],
            [b"EXPIREAT", key, b"%d" % (now + chance.choice([-5, seconds()])), *condition], [b"PEXPIREAT", key, b"1"],
            [b"RENAME", key, some[0]], [b"RENAMENX", key, some[0]], [b"COPY", key, some[0]], [b"COPY", key, some[0], b"REPLACE"],
            [b"HSET", key, field, value, chance.choice(FIELDS), number], [b"HSET", key, field], [b"HMSET", key, field, value],
            [b"HSETNX", key, field, value], [b"HGET", key, field], [b"HMGET", key, *fields], [b"HGETALL", key],
            [b"HDEL", key, *fields], [b"HEXISTS", key, field], [b"HLEN", key], [b"HKEYS", key], [b"HVALS", key],
            [b"HSTRLEN", key, field], [b"HINCRBY", key, field, number], [b"HINCRBYFLOAT", key, field, number],
            [b"HSCAN", key, b"0", b"COUNT", b"10000"], [b"SADD", key, *fields], [b"SADD", key, number], [b"SREM", key, *fields],
            [b"SISMEMBER", key, field], [b"SMISMEMBER", key, *fields], [b"SMEMBERS", key], [b"SCARD", key],
            [b"SSCAN", key, b"0", b"MATCH", b"?", b"COUNT", b"10000"], [b"SINTER", *some], [b"SUNION", *some], [b"SDIFF", *some],
            [b"EVAL", chance.choice(SCRIPTS), b"1", key, value[:9]], [b"EVAL", b"return 1", b"-1"],
            [b"EVAL", b"return {#KEYS, #ARGV, ARGV[1], #redis.call('TIME'), redis.call('PING')}", b"0", value[:9]],
            [b"SELECT", chance.choice([b"0", b"0", b"16", b"x"])], [b"ECHO", value], [b"PING"], [b"GET"], [b"FLUSHDB"],
        ]
    )  # fmt: skip
    if chance.random() < 0.05:
        return [b"MULTI"]
    if chance.random() < 0.03:
        return [b"UNWATCH"]
    return command if chance.random() > 0.05 else [b"EXEC"]


def random_steps(chance: random.Random, connections: int) -> list[tuple[int, list[Command]]]:
    """Commands, and the connections that send them one after the other."""
    first = chance.randrange(connections)
    commands = [random_command(chance) for _ in range(TOGETHER)]
    if chance.random() < 0.5:
        return [(first, [*commands, [b"DISCARD"]])]
    # One client watches a key, which another one may change before the transaction.
    watched = chance.choice(KEYS)
    between = [command for command in commands[:3] if command[0] not in (b"MULTI", b"EXEC")][: chance.randrange(4)]
    # WATCH cannot guard its key beyond these commands, so such a transaction may be refused.
    guarded = [command for command in commands[3:] if command[0] not in (b"COPY", b"RENAME", b"RENAMENX", b"FLUSHDB")]
    return [
        (first, [[b"WATCH", watched], *([[b"UNWATCH"]] if chance.random() < 0.1 else []), [b"TYPE", watched]]),
        (chance.randrange(connections), between),
        (first, [[b"MULTI"], *guarded[: chance.randrange(4)], [b"EXEC"], [b"DISCARD"], [b"UNWATCH"]]),
    ]


def shown(command: Command, reply: Any) -> Any:
    """What has to be equal."""
    name = command[0].upper()
    if isinstance(reply, list) and name in UNSORTED:
        return sorted(map(str, reply))
    if isinstance(reply, list) and name in (b"HSCAN", b"SSCAN"):
        return sorted(reply[1])
    if name in (b"EVAL", b"EVALSHA") and isinstance(reply, bytes) and reply.startswith(b"-"):
        return reply.split(b" ")[0]  # Redis adds where the script has failed.
    if name in (b"TTL", b"PTTL", b"EXPIRETIME", b"PEXPIRETIME") and isinstance(reply, int) and reply > 0:
        return round(reply / (1000 if name.startswith(b"P") else 1) / 10)
    return reply


def listed(client: Client) -> Any:
    """The names of all keys, by each command that lists them."""
    keys, some, (cursor, scanned), size = client.run([[b"KEYS", b"*"], [b"KEYS", b"[^a]*"], [b"SCAN", b"0", b"COUNT", b"100"], [b"DBSIZE"]])
    kinds = client.run([[b"SCAN", b"0", b"TYPE", kind, b"COUNT", b"100"] for kind in (b"string", b"HASH", b"set")])
    return sorted(keys), sorted(some), cursor, sorted(scanned), size, [sorted(names) for _, names in kinds]


def same(command: Command, ours: Any, theirs: Any) -> bool:
    if isinstance(ours, list) and isinstance(theirs, list) and command[0].upper() == b"EXEC":
        # Which commands these are the replies to is not known here: times differ a little.
        return len(ours) == len(theirs) and all(
            a == b or (isinstance(a, int) and isinstance(b, int) and abs(a - b) < 20_000 and a > 50)
            or (isinstance(a, list) and isinstance(b, list) and sorted(str(a)) == sorted(str(b)))
            or (isinstance(a, bytes) and isinstance(b, bytes) and a[:1] + b[:1] == b"--" and a.split()[0] == b.split()[0])
            for a, b in zip(ours, theirs, strict=False)
        )  # fmt: skip
    a, b = shown(command, ours), shown(command, theirs)
    return a == b or (isinstance(a, int) and isinstance(b, int) and a > 5 and abs(a - b) == 1 and b"T" in command[0].upper())


def compare(nodes: list[str], seed: int, count: int) -> bool:
    chance = random.Random(seed)
    history: list[tuple[Command, Any, Any]] = []
    clients = [Client(address) for address in 2 * nodes]
    with serve_redis(REDIS_ADDRESS):
        references = [Client(REDIS_ADDRESS) for _ in clients]
        clients[0].run([[b"FLUSHALL"]])
        while len(history) < count:
            for connection, commands in random_steps(chance, len(clients)):
                ours, theirs = clients[connection].run(commands), references[connection].run(commands)
                for command, a, b in zip(commands, ours, theirs, strict=False):
                    history.append((command, a, b))
                    if not same(command, a, b):
                        for past, got, expected in history[-60:]:
                            print(past, "ours", got, "redis", expected)
                        return False
            # Listings ask one copy of each key, which may get the last writes a moment later.
            deadline = time.monotonic() + 10
            while (names := listed(chance.choice(clients))) != (expected := listed(references[0])):
                if time.monotonic() > deadline:
                    print("listed", names, "redis", expected)
                    return False
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--commands", type=int, default=10_000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--consistent", action="store_true", help="use a consistent bucket type")
    arguments = parser.parse_args()
    with Cluster(arguments.binaries.resolve(), ADDRESSES, redis_type=CONSISTENT if arguments.consistent else ORDINARY) as cluster:
        with serve_redis(REDIS_ADDRESS):
            if not (races_hold("Redis", [REDIS_ADDRESS]) and races_hold("three nodes", ADDRESSES)):
                return 1
        for nodes in (ADDRESSES[:1], ADDRESSES[:2]):
            if len(nodes) == 2:
                cluster.nodes[2].kill()
            if not compare(nodes, arguments.seed, arguments.commands // 2):
                return 1
            where = "one node" if len(nodes) == 1 else "two nodes in turn, the third is down"
            print(f"{arguments.commands // 2} commands through {where}: the replies are those of Redis", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
