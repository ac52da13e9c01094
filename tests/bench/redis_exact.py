#!/usr/bin/env python3
"""Measures the commands of the default Redis database beside a Redis with two replicas, all of which sync each write.

usage: tests/bench/redis_exact.py BINARIES [--before BINARIES] [--rounds N]

One client sends each request after the reply to the last one. Prints a table of the time until the reply and of the processor time of all
nodes, as medians of rounds that take turns, and then the ratios that the store aims at. The exit code is 1 if a ratio misses its aim.
With --before, SET and GET are also compared with a consistent database of that build.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import os
import pathlib
import random
import statistics
import sys
import time
from collections.abc import Callable

from harness.nodes import CONSISTENT, Cluster
from harness.redis_server import Client, Command, serve_redis
from stores import await_replicas

VALUE, KEYS, SECONDS_OF_A_LOAD = b"v" * 100, 10_000, 1.0
REDIS_ADDRESSES = [f"127.0.22.{n}" for n in (11, 12, 13)]


def key() -> bytes:
    return b"key:%d" % random.randrange(KEYS)


def change_of_set(name: bytes, members: int) -> list[Command]:
    member = b"%d" % random.randrange(members)
    return [[b"SREM", name, member], [b"SADD", name, member]]


@dataclasses.dataclass
class Load:
    name: str
    requests: Callable[[], list[list[Command]]]  # Each is one pipeline.
    writes: bool = True


LOADS = [
    Load("`GET`", lambda: [[[b"GET", key()]]], writes=False),
    Load("`SET`", lambda: [[[b"SET", key(), VALUE]]]),
    Load("`HSET`, 10 fields", lambda: [[[b"HSET", b"hash10", b"%d" % random.randrange(10), random.randbytes(10)]]]),
    Load("`HSET`, 10,000 fields", lambda: [[[b"HSET", b"hash10000", b"%d" % random.randrange(10_000), random.randbytes(10)]]]),
    Load("`SADD` or `SREM`, 10 members", lambda: [[one] for one in change_of_set(b"set10", 10)]),
    Load("`SADD` or `SREM`, 10,000 members", lambda: [[one] for one in change_of_set(b"set10000", 10_000)]),
    Load("Pipeline of 100 `SET`s", lambda: [[[b"SET", key(), VALUE] for _ in range(100)]]),
    Load("`MULTI` of two `SET`s", lambda: [[[b"MULTI"], [b"SET", key(), VALUE], [b"SET", key(), VALUE], [b"EXEC"]]]),
    Load("`MGET` of 10 keys", lambda: [[[b"MGET", *(key() for _ in range(10))]]], writes=False),
]
# The first load may cost so many times the second.
AIMS = [(3, 2, 3.0), (5, 4, 3.0), (6, 1, 50.0), (7, 1, 6.0)]

Runs = list[list[tuple[float, float]]]  # For each load, the figures of each round.


@dataclasses.dataclass
class Server:
    client: Client
    pids: list[int]
    after_write: list[Command] = dataclasses.field(default_factory=list)

    def processor_seconds(self) -> float:
        tasks = [task for pid in self.pids for task in pathlib.Path(f"/proc/{pid}/task").iterdir()]
        return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e9

    def fill(self) -> None:
        for first in range(0, KEYS, 100):
            self.client.run([[b"SET", b"key:%d" % number, VALUE] for number in range(first, first + 100)])
        for size in 10, 10_000:
            names = [b"%d" % number for number in range(size)]
            self.client.call(b"SADD", b"set%d" % size, *names)
            self.client.call(b"HSET", b"hash%d" % size, *(word for name in names for word in (name, b"0123456789")))

    def measure(self, load: Load) -> tuple[float, float]:
        """In microseconds: the time until the reply, and the processor time."""
        count, waited, processor = 0, 0.0, self.processor_seconds()
        while waited < SECONDS_OF_A_LOAD:
            for commands in load.requests():
                began = time.perf_counter()
                replies = self.client.run(commands + (self.after_write if load.writes else []))
                waited, count = waited + time.perf_counter() - began, count + 1
                if any(isinstance(reply, bytes) and reply.startswith(b"-") for reply in replies):
                    raise RuntimeError(f"{load.name}: {replies}")
        return waited / count * 1e6, (self.processor_seconds() - processor) / count * 1e6


def start_nodes(stack: contextlib.ExitStack, binaries: pathlib.Path, network: int) -> Server:
    addresses = [f"127.0.{network}.{n}" for n in (11, 12, 13)]
    cluster = stack.enter_context(Cluster(binaries.resolve(), addresses, redis_type=CONSISTENT))
    return Server(Client(addresses[0]), [node.pid for node in cluster.nodes])


def start_redis(stack: contextlib.ExitStack) -> Server:
    for address in REDIS_ADDRESSES:
        replica = () if address == REDIS_ADDRESSES[0] else ("--replicaof", REDIS_ADDRESSES[0], "6379")
        stack.enter_context(serve_redis(address, "--appendonly", "yes", "--appendfsync", "always", "--protected-mode", "no", *replica))
    await_replicas(REDIS_ADDRESSES[0])
    pids = [int(Client(address).call(b"INFO", b"server").split(b"process_id:")[1].split()[0]) for address in REDIS_ADDRESSES]
    return Server(Client(REDIS_ADDRESSES[0]), pids, after_write=[[b"WAIT", b"1", b"0"]])


def medians(runs: list[tuple[float, float]]) -> tuple[float, float]:
    return statistics.median(run[0] for run in runs), statistics.median(run[1] for run in runs)


def ratios(runs: list[tuple[float, float]], others: list[tuple[float, float]]) -> tuple[float, float]:
    return medians([(one[0] / other[0], one[1] / other[1]) for one, other in zip(runs, others, strict=True)])


def measure_in_turn(binaries: pathlib.Path, rounds: int, before: pathlib.Path | None = None) -> list[Runs]:
    """The runs of the nodes, of Redis, and of the nodes of the earlier build."""
    with contextlib.ExitStack() as stack:
        servers = [start_nodes(stack, binaries, 20), start_redis(stack)]
        if before:
            servers.append(start_nodes(stack, before, 21))
        runs: list[Runs] = [[[] for _ in LOADS] for _ in servers]
        for server in servers:
            server.fill()
        for _ in range(rounds):
            for place, load in enumerate(LOADS):
                for server, of_server in zip(servers, runs, strict=True):
                    of_server[place].append(server.measure(load))
    return runs


def table(runs: list[Runs]) -> str:
    lines = ["| Request | Reply | Server time | Redis: reply | Redis: server time |", "| --- | ---: | ---: | ---: | ---: |"]
    for place, load in enumerate(LOADS):
        figures = (f"{figure:,.0f} µs" for of_server in runs[:2] for figure in medians(of_server[place]))
        lines.append(f"| {load.name} | {' | '.join(figures)} |")
    return "\n".join(lines)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--before", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=5)
    arguments = parser.parse_args()
    runs = measure_in_turn(arguments.binaries, arguments.rounds, arguments.before)
    print(f"{os.cpu_count()} cores\n\n{table(runs)}")
    print()
    missed = False
    for load_at, other_at, aim in AIMS:
        reply, processor = ratios(runs[0][load_at], runs[0][other_at])
        missed |= max(reply, processor) > aim
        print(f"{LOADS[load_at].name} / {LOADS[other_at].name}: reply {reply:.2f}, server time {processor:.2f}; the aim is {aim:g}")
    for place, load in enumerate(LOADS if arguments.before else []):
        reply, processor = ratios(runs[0][place], runs[2][place])
        print(f"{load.name} / before: reply {reply:.2f}, server time {processor:.2f}")
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
