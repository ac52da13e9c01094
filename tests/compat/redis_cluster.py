#!/usr/bin/env python3
"""Tests the cluster clients of four Redis libraries on five nodes, through a join, a leave and a kill.

usage: tests/compat/redis_cluster.py BINARIES

Each client is one process for the whole test. It reads lines "STEP NUMBER", and answers each with "ok", with "FAIL why"
after an error, or with "WRONG why" after a wrong result. The steps are:

  write       sets 50 keys to the number and reads them back, also by a script and in a pipeline
  everywhere  runs commands that the library sends to every primary
  refresh     reads the slot map again
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import itertools
import pathlib
import select
import socket
import subprocess
import sys
import time

from harness.clients import CLUSTER_CLIENTS, install_all
from harness.nodes import REDIS_PORT, WITH_REDIS, Cluster, Node, wait_until
from harness.redis_server import Client

*ADDRESSES, JOINING_ADDRESS = [f"127.0.41.{number}" for number in range(1, 7)]
SECONDS_MAX = 120


class Libraries(contextlib.ExitStack):
    """The running clients. They end with the context."""

    def __init__(self) -> None:
        super().__init__()
        self._processes: dict[str, subprocess.Popen[str]] = {}
        self._numbers = itertools.count()

    def start(self, name: str, command: list[str | pathlib.Path]) -> None:
        process = self.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.callback(process.kill)
        self._processes[name] = process

    def attempt(self, step: str) -> list[str]:
        """Runs the step in all clients at once, and returns their errors. A wrong result ends the test."""
        for process in self._processes.values():
            print(step, next(self._numbers), file=process.stdin, flush=True)
        errors = []
        for name, process in self._processes.items():
            answered, _, _ = select.select([process.stdout], [], [], SECONDS_MAX)
            answer = process.stdout.readline().strip() if answered else ""
            if answer.startswith("FAIL"):
                errors.append(f"{name}: {answer}")
            elif answer != "ok":
                raise RuntimeError(f"{name}, {step}: {answer or 'no answer'}")
        return errors

    def run(self, step: str) -> None:
        if errors := self.attempt(step):
            raise RuntimeError(f"{step}: {errors}")


def forwards(nodes: list[Node]) -> float:
    return sum(node.metric("dynamo_forwards_total") for node in nodes)


def primaries_at(node: Node) -> set[str]:
    ranges = Client(node.address).call(b"CLUSTER", b"SLOTS")
    return {primary[0].decode() for _, _, primary, *_ in ranges} if isinstance(ranges, list) else set()


def await_maps(nodes: list[Node]) -> None:
    wait_until(lambda: all(primaries_at(node) == {each.address for each in nodes} for node in nodes))


def expect_rest(when: str, libraries: Libraries, nodes: list[Node]) -> None:
    """Clients load maps in the background, so it waits for a round without forwards. No wrong map gets 200 keys right."""
    began = time.monotonic()
    while True:
        before = forwards(nodes)
        errors = libraries.attempt("write")
        forwarded = forwards(nodes) - before
        if not errors and forwarded == 0:
            break
        if time.monotonic() > began + SECONDS_MAX:
            raise RuntimeError(f"{when}: {forwarded:.0f} forwards, errors: {errors}")
        # A client must recover from errors by itself. It cannot notice forwards.
        if not errors:
            libraries.attempt("refresh")
    print(f"{when}: no error and no forward after {time.monotonic() - began:.1f} s", flush=True)


def expect_any_node_takes_any_key(nodes: list[Node]) -> None:
    """This also shows that the metric counts the commands that miss their first owner."""
    before = forwards(nodes)
    replies = Client(nodes[0].address).run([[b"SET", b"plain-%d" % number, b"1"] for number in range(50)])
    forwarded = forwards(nodes) - before
    if set(replies) != {b"+OK"} or forwarded == 0:
        raise RuntimeError(f"without the map: {forwarded:.0f} forwards, replies: {set(replies)}")
    print(f"without the map: {forwarded:.0f} of {len(replies)} writes forwarded", flush=True)


def refuses_connections(node: Node) -> bool:
    with socket.socket() as connection:
        return connection.connect_ex((node.address, REDIS_PORT)) != 0


def join_beside_writes(cluster: Cluster, libraries: Libraries) -> None:
    cluster.add_node(JOINING_ADDRESS)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        join = pool.submit(cluster.administer, "cluster", "join", f"node-{JOINING_ADDRESS}", "--wait")
        while not join.done():
            libraries.run("write")
        join.result()


def main(binaries: pathlib.Path) -> None:
    directories = install_all(CLUSTER_CLIENTS)
    options = (*WITH_REDIS, "--redis-cluster", "true", "--shards", "2")
    with Cluster(binaries, ADDRESSES, partitions=32, options=options) as cluster, Libraries() as libraries:
        await_maps(cluster.nodes)
        expect_any_node_takes_any_key(cluster.nodes)
        for client in CLUSTER_CLIENTS:
            libraries.start(client.name, client.command(directories[client.name], ADDRESSES[0], client.name))
        libraries.run("write")
        expect_rest("five nodes", libraries, cluster.nodes)

        join_beside_writes(cluster, libraries)
        await_maps(cluster.nodes)
        libraries.run("everywhere")  # Some maps still lack the new node.
        expect_rest("after a join", libraries, cluster.nodes)

        leaving = cluster.nodes[-1]
        cluster.administer("cluster", "leave", f"node-{leaving.address}", "--wait")
        wait_until(lambda: refuses_connections(leaving))
        members = cluster.nodes[:-1]
        await_maps(members)
        expect_rest("after a leave", libraries, members)

        # The clients were configured with this node alone.
        cluster.nodes[0].kill()
        expect_rest("after a kill", libraries, members[1:])
        await_maps(members[1:])
        libraries.run("everywhere")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]).resolve())
