#!/usr/bin/env python3
"""Checks that no client gets a node killed for memory.

Three nodes, a fourth one that joins, and the node of another site each run in a cgroup whose limit is their budget. For ten seconds at a
time, the seed draws some of the worst clients that the ports allow, and an event beside them. Each kind of client must be served at
times, the backups and the join must end, the last guard must never act, and a client with small requests must have 99 % of them
answered. No admin command may wait longer than 30 s. Afterwards each node must start again on its data. Needs root.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import os
import pathlib
import random
import re
import resource
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

from harness.cgroups import Cgroup, confined, default_parent
from harness.dynamodb_client import WITH_DYNAMODB, TableClient
from harness.nodes import HTTP_PORT, WITH_REDIS, Cluster, Node, wait_until
from memory_loads import LOADS, TABLE, Load, Round

ADDRESSES = [f"127.0.79.{number}" for number in range(1, 4)]
JOINING, OTHER_SITE, SITE_PORT = "127.0.79.4", "127.0.79.11", 8100
PHASE_SECONDS, SAMPLE_SECONDS = 10, 0.05
ADMIN_WAIT_SECONDS_MAX = 30


def without_numbers(error: str) -> str:
    return re.sub(r"(?<=\D)\d+", "N", error.strip())[:160]


class SmallClient:
    """Keeps its connection, as a pool does, and sends each request once."""

    def __init__(self, host: str) -> None:
        self.sent = 0
        self.failures: collections.Counter[str] = collections.Counter()
        self._connection = http.client.HTTPConnection(host, HTTP_PORT, timeout=15)
        self._connection.connect()

    def run(self, ended: threading.Event) -> None:
        while not ended.wait(0.01):
            self.sent += 1
            method, body = ("PUT", b"small") if self.sent % 2 else ("GET", None)
            try:
                self._connection.request(method, f"/types/lww/buckets/small/keys/{self.sent // 2 % 100}", body, {"Content-Type": "text/plain"})
                answer = self._connection.getresponse()
                text = answer.read().decode()
                if answer.status >= 500:
                    self.failures[without_numbers(text)] += 1
            except (OSError, http.client.HTTPException) as error:
                self.failures[repr(error)] += 1
                self._connection.close()


class CrowdedCluster(Cluster):
    """The crowds also fill the admin port. It then asks to try again later, or closes the connection at once."""

    longest_wait = 0.0  # Of an admin command, in seconds.

    def administer(self, *arguments: str) -> str:
        """Repeats a refused command. Its wait ends when the accepted attempt begins, because a backup or a join may take long."""
        began = time.monotonic()
        while True:
            self._note_wait(began)
            try:
                return super().administer(*arguments)
            except RuntimeError as error:
                if not re.search("too many connections|no response from|Connection reset by peer|Broken pipe", str(error)):
                    raise
                if (waited := time.monotonic() - began) > ADMIN_WAIT_SECONDS_MAX:
                    raise RuntimeError(f"the admin port has refused a command for {waited:.1f} s") from error
            time.sleep(0.5)

    def keep_asking(self, ended: threading.Event) -> None:
        """Sends a short command each second, so that each crowd meets one. Its wait ends with its answer."""
        while not ended.wait(1):
            began = time.monotonic()
            self.administer("members")
            self._note_wait(began)

    def _note_wait(self, began: float) -> None:
        waited = time.monotonic() - began
        self.longest_wait = max(self.longest_wait, waited)


class Storm(contextlib.ExitStack):
    def __init__(self, binaries: pathlib.Path, budget: int, rng: random.Random) -> None:
        super().__init__()
        self.served: collections.Counter[str] = collections.Counter()
        self.refusals: collections.Counter[str] = collections.Counter()
        self._budget, self._rng = budget, rng
        self._largest = rng.randbytes(min(50 << 20, (budget - (64 << 20)) // 19))
        self._folder = self.enter_context(tempfile.TemporaryDirectory(prefix="dynamo-storm-"))
        self._cgroups: list[Cgroup] = []
        self._background = concurrent.futures.ThreadPoolExecutor(2)
        self._backups: list[concurrent.futures.Future[None]] = []
        self._join: concurrent.futures.Future[None] | None = None
        options = (*WITH_REDIS, *WITH_DYNAMODB, "--memory-budget-bytes", str(budget), "--tls-site-folder")
        self.cluster = CrowdedCluster(binaries, ADDRESSES, 16, (*options, f"{self._folder}/east"))
        self._site = Cluster(binaries, [OTHER_SITE], 16, (*options, f"{self._folder}/west"))

    def start(self) -> None:
        for name, cluster in (("east", self.cluster), ("west", self._site)):
            cluster.ctl("site", "certificates", name, "--folder", self._folder).check_returncode()
            for node in cluster.nodes:
                self._confine(node)
        self.enter_context(self.cluster).administer("site", "add", "west", f"{OTHER_SITE}:{SITE_PORT}")
        self._site.ring_options = ["--like", f"{ADDRESSES[0]}:{SITE_PORT}"]
        self.enter_context(self._site).administer("site", "add", "east", f"{ADDRESSES[0]}:{SITE_PORT}")
        for cluster in (self.cluster, self._site):
            cluster.administer("type", "create", "lww", "--policy", "lww")
            cluster.administer("type", "share", "lww", "--sites", "east,west")
        self.cluster.administer("site", "status", "--wait")
        self.cluster.administer("type", "create", "consistent", "--policy", "consistent")
        TableClient(ADDRESSES[0]).create_table(TABLE, k="S")

    def _confine(self, node: Node) -> None:
        self._cgroups.append(self.enter_context(confined(node, default_parent(), self._budget)))

    @property
    def nodes(self) -> list[Node]:
        return [*self.cluster.nodes, *self._site.nodes]

    def calm(self) -> None:
        pass

    def silent_owner(self) -> None:
        os.kill(self.cluster.nodes[2].pid, signal.SIGSTOP)
        time.sleep(PHASE_SECONDS / 2)
        os.kill(self.cluster.nodes[2].pid, signal.SIGCONT)

    def backup(self) -> None:
        if all(backup.done() for backup in self._backups):
            self._backups.append(self._background.submit(self.cluster.administer, "backup", "create", f"file://{self._folder}"))

    def join(self) -> None:
        if self._join is None:
            self.cluster.add_node(JOINING, before_start=self._confine)
            self._join = self._background.submit(self.cluster.administer, "cluster", "join", f"node-{JOINING}", "--wait")

    def events(self) -> Iterator[Callable[[], None]]:
        while True:
            yield from self._rng.sample((self.calm, self.silent_owner, self.backup, self.join), 4)

    def _keep_running(self, load: Load, seed: int, ended: threading.Event) -> None:
        rng = random.Random(seed)
        while not ended.is_set():
            try:
                refusal = load(Round(rng.choice([*ADDRESSES, *ADDRESSES, OTHER_SITE]), rng, self._largest, ended))
            except (OSError, http.client.HTTPException) as error:
                refusal = repr(error)
            self.served[load.__name__] += not refusal
            if refusal:
                self.refusals[f"{load.__name__}: {without_numbers(refusal)}"] += 1

    def run_phase(self, loads: list[Load], event: Callable[[], None]) -> None:
        ended, until = threading.Event(), time.monotonic() + PHASE_SECONDS
        for cgroup in self._cgroups:
            cgroup.peak_anonymous = 0
        self.served.update({load.__name__: 0 for load in loads})
        with concurrent.futures.ThreadPoolExecutor(64) as pool:
            running = [pool.submit(self._keep_running, load, self._rng.getrandbits(32), ended) for load in loads for _ in range(LOADS[load])]
            running.append(pool.submit(event))
            while concurrent.futures.wait(running, SAMPLE_SECONDS).not_done:
                for cgroup in self._cgroups:
                    cgroup.sample()
                if time.monotonic() > until:
                    ended.set()
            for one in running:
                one.result()
        peaks = ", ".join("KILLED" if cgroup.has_killed() else str(cgroup.peak_anonymous >> 20) for cgroup in self._cgroups)
        print(f"{', '.join(load.__name__ for load in loads)}; {event.__name__}: peaks in MiB {peaks}", flush=True)
        for node in self.nodes:
            node.check_alive()

    def await_background_work(self) -> str:
        for work in (*self._backups, *filter(None, [self._join])):
            work.result(timeout=900)
        return f"{len(self._backups)} backups and {int(self._join is not None)} join ended"

    def restart(self) -> None:
        for node in self.nodes:
            node.kill()
            node.start()
        wait_until(lambda: all(node.is_ready() for node in self.nodes))


def main() -> int:
    names = {load.__name__: load for load in LOADS}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--budget-mib", type=int, default=1024)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--loads", nargs="+", choices=names, default=list(names), help="to draw from")
    parser.add_argument("--at-once", type=int, default=3, help="loads")
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        os.execvp("sudo", ["sudo", sys.executable, "-B", *sys.argv])
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    rng = random.Random(arguments.seed)
    with Storm(arguments.binaries.resolve(), arguments.budget_mib << 20, rng) as storm:
        storm.start()
        small, ended = SmallClient(ADDRESSES[0]), threading.Event()
        clients = storm.enter_context(concurrent.futures.ThreadPoolExecutor(2))
        storm.callback(ended.set)
        running = [clients.submit(run, ended) for run in (small.run, storm.cluster.keep_asking)]
        for event in itertools.islice(storm.events(), arguments.seconds // PHASE_SECONDS):
            storm.run_phase([names[name] for name in rng.sample(arguments.loads, min(arguments.at_once, len(arguments.loads)))], event)
        ended.set()
        for client in running:
            client.result()
        for refusal, count in storm.refusals.most_common(15):
            print(f"{count:5} {refusal}")
        for failure, count in small.failures.most_common(5):
            print(f"{count:5} small requests: {failure}")
        print("rounds served:", ", ".join(f"{count} {name}" for name, count in storm.served.items()), flush=True)
        print(storm.await_background_work())
        guarded = sum(node.metric("dynamo_memory_guard_total") for node in storm.nodes)
        storm.restart()
    answered = small.sent - sum(small.failures.values())
    print(f"no node was killed, and each starts again; the guard acted {guarded:.0f} times; {answered} of {small.sent} small requests answered")
    waited = storm.cluster.longest_wait
    print(f"the longest wait of an admin command was {waited:.1f} s; the limit is {ADMIN_WAIT_SECONDS_MAX} s")
    return 0 if answered >= 0.99 * small.sent and guarded == 0 and all(storm.served.values()) and waited <= ADMIN_WAIT_SECONDS_MAX else 1


if __name__ == "__main__":
    sys.exit(main())
