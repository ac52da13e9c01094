#!/usr/bin/env python3
"""Three sites change the same keys while links are cut and nodes are killed, stopped and paused. One site is lost, and one is added.

Fails if an acknowledged addition is lost that no lag has named, if a deleted one returns, if a value has what no client added (so
counters are exact), or if a tombstone stays. BINARIES has dynamo-node, dynamoctl and chaos-packets. Needs root or sudo.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import math
import pathlib
import random
import sys
import threading
import time

from harness.regions import Node, Regions, enter_namespaces, wait_until
from harness.site_values import KINDS, NUMBERS_MAX, Key

TYPES = ("siblings", "counters", "sets", "redis")
# Small queues make seconds stand for days.
OPTIONS = ("--site-queue-bytes-max=65536", "--site-member-wait-ms=3000", "--reap-interval-ms=3000", "--reap-age-min-ms=0")
OPTIONS += ("--anti-entropy-interval-ms=20000",)  # A tombstone waits for an owner that has missed it.
SECONDS_OF_A_KEY = 2


@dataclasses.dataclass
class Change:
    site: str
    adds: set[int]
    deletes: set[int] | None = None  # What it is sure to delete. It may delete any addition.
    acknowledged: float = math.inf


class Run:
    def __init__(self, regions: Regions, seed: int) -> None:
        self._regions, self._seed, self._random = regions, seed, random.Random(seed)
        self._history: dict[Key, list[Change]] = collections.defaultdict(list)
        self._promised: dict[str, float] = {}  # By lost site: the time that its last lag has named.
        self._began, self._lock = time.monotonic(), threading.Lock()
        self.ended = threading.Event()
        self.faults: collections.Counter[str] = collections.Counter()

    def be_a_client(self, site: str) -> None:
        draw, nodes = random.Random(f"{self._seed} {site}"), self._regions.sites[site].nodes
        while not self.ended.wait(0.03) and site in self._regions.sites:
            kind, deletes = draw.choice(KINDS), draw.random() < 0.01
            age = int(time.monotonic() - self._began) // SECONDS_OF_A_KEY - (draw.randrange(10) if deletes else 0)
            with contextlib.suppress(OSError):
                (self._delete if deletes else self._add)(site, draw.choice(nodes), Key(kind, f"{kind}{age}"))

    def _add(self, site: str, node: Node, key: Key) -> None:
        with self._lock:
            if (number := len(self._history[key])) >= NUMBERS_MAX:
                return
            self._history[key].append(change := Change(site, {number}))
        key.add(node, number)
        change.acknowledged = time.monotonic()

    def _delete(self, site: str, node: Node, key: Key) -> None:
        change, copies = Change(site, set(), key.read(node)), key.digests(node)
        if copies and copies == copies[:1] * 3:  # So any coordinator has what was read.
            with self._lock:
                self._history[key].append(change)
            key.delete(node)
            change.acknowledged = time.monotonic()

    def disturb(self, seconds: float) -> None:
        self.faults.update(self._regions.disturb(self._random, seconds))

    def lose(self, site: str) -> None:
        self._promised[site] = self._regions.lose(site)

    def judge(self) -> list[str]:
        wrong: list[str] = []
        kept = deleted = 0
        for key, changes in self._history.items():
            sure = [change for change in changes if change.acknowledged < self._promised.get(change.site, math.inf)]
            gone = {number for change in sure for number in change.deletes or ()}
            owed = {number for change in sure for number in change.adds} if all(change.adds for change in changes) else set()
            allowed = {number for change in changes for number in change.adds} - gone
            kept, deleted = kept + len(owed), deleted + len(gone)
            values = [key.read(cluster.nodes[0]) for cluster in self._regions.sites.values()]
            if not all(owed <= value <= allowed and value == values[0] for value in values):
                wrong.append(f"{key}: lost {owed - values[0]}, too much {values[0] - allowed}; the sites have {values}")
        print(f"{kept} additions to keep and {deleted} deleted ones in {len(self._history)} keys: {len(wrong)} keys are wrong", flush=True)
        return wrong if kept and deleted else ["the clients have achieved too little"]

    def delete_all(self) -> None:
        nodes, keys = [cluster.nodes[0] for cluster in self._regions.sites.values()], list(self._history)
        for key in keys:
            key.delete(self._random.choice(nodes))

        def reaped() -> bool:
            while keys and not any(keys[-1].digests(node) for node in nodes):
                keys.pop()
            return not keys

        wait_until(reaped, every=0.5)
        print("no tombstone is left")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--seconds", type=float, default=1800)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    enter_namespaces()
    with Regions(arguments.binaries.resolve(), 16, OPTIONS) as regions, concurrent.futures.ThreadPoolExecutor(4) as threads:
        for site in ("ap", "eu", "us"):
            regions.add(site)
        regions.share(*TYPES)
        regions.catch_up()
        run = Run(regions, arguments.seed)
        clients = [threads.submit(run.be_a_client, site) for site in regions.sites]
        try:
            run.disturb(arguments.seconds / 2)
            run.lose("ap")
            regions.add("sa")
            regions.share(*TYPES)
            clients.append(threads.submit(run.be_a_client, "sa"))
            run.disturb(arguments.seconds / 2)
        finally:
            run.ended.set()
        for client in clients:
            client.result()
        print("faults:", dict(run.faults), flush=True)
        regions.catch_up()
        for cluster in regions.sites.values():
            cluster.administer("repair", "--wait")
        if wrong := run.judge():
            raise RuntimeError("\n".join(wrong))
        run.delete_all()
    return 0


if __name__ == "__main__":
    sys.exit(main())
