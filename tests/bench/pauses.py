#!/usr/bin/env python3
"""Measures how long the clients of a consistent bucket type wait while leaders change.

usage: tests/bench/pauses.py BINARIES   BINARIES is the directory of dynamo-node and dynamoctl

Four clients at two of five nodes increment keys of all partitions. Meanwhile the other nodes are killed, paused and restarted, and a
sixth node joins. Prints the longest request of each event. The exit code is 1 if a request fails or a number is skipped or repeated.
"""

from __future__ import annotations

import itertools
import os
import pathlib
import signal
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.nodes import CONSISTENT, Cluster, wait_until
from harness.redis_server import Client

ADDRESSES = [f"127.0.41.{number}" for number in range(1, 7)]
CLIENTS, KEYS = 4, 256
WATCHED_SECONDS = 3
GIVE_BACK_SECONDS = 13  # A node that has returned leads again after ten seconds.


class Counter:
    """One client, with keys of its own."""

    def __init__(self, number: int) -> None:
        self._client = Client(ADDRESSES[number % 2])
        self._counts = {b"%d-%d" % (number, key): 0 for key in range(KEYS)}

    def run(self, over: threading.Event) -> tuple[int, int, float]:
        """Returns the number of requests, the number of wrong replies, and the seconds of the longest request."""
        requests, wrong, longest = 0, 0, 0.0
        for key in itertools.takewhile(lambda _: not over.is_set(), itertools.cycle(self._counts)):
            began = time.monotonic()
            reply = self._client.call(b"INCR", key)
            requests, longest = requests + 1, max(longest, time.monotonic() - began)
            self._counts[key] += 1
            if reply != self._counts[key]:
                wrong += 1
                print(f"{key!r}: {reply!r} instead of {self._counts[key]}")
        return requests, wrong, longest


def watch(name: str, counters: list[Counter], event: Callable[[], object], seconds: float = WATCHED_SECONDS) -> int:
    over = threading.Event()
    with ThreadPoolExecutor(len(counters)) as pool:
        runs = [pool.submit(counter.run, over) for counter in counters]
        try:
            event()
            time.sleep(seconds)
        finally:
            over.set()
    requests, wrong, longest = zip(*(run.result() for run in runs), strict=False)
    print(f"{name:24} {sum(requests):7} requests, {sum(wrong)} failed, longest {1000 * max(longest):4.0f} ms", flush=True)
    return int(sum(wrong))


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES[:5], redis_type=CONSISTENT) as cluster:
        counters, victim = [Counter(number) for number in range(CLIENTS)], cluster.nodes[4]

        def start() -> None:
            victim.start()
            wait_until(victim.is_ready)

        def restart_in_turn() -> None:
            for node in cluster.nodes[2:]:
                cluster.restart([node])
                wait_until(lambda: all(one.metric("dynamo_membership_nodes_up") == len(cluster.nodes) for one in cluster.nodes))

        def join() -> None:
            cluster.add_node(ADDRESSES[5])
            cluster.administer("cluster", "join", f"node-{ADDRESSES[5]}", "--wait")

        wrong = watch("first use", counters, lambda: None)
        wrong += watch("no event", counters, lambda: None)
        wrong += watch("a node is killed", counters, victim.kill)
        wrong += watch("the node returns", counters, start, GIVE_BACK_SECONDS)
        wrong += watch("a node goes silent", counters, lambda: os.kill(victim.pid, signal.SIGSTOP))
        wrong += watch("the node goes on", counters, lambda: os.kill(victim.pid, signal.SIGCONT), GIVE_BACK_SECONDS)
        wrong += watch("rolling restart", counters, restart_in_turn)
        wrong += watch("a node joins", counters, join)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
