#!/usr/bin/env python3
"""Checks that no client gets a node killed for memory.

Each of three nodes runs in a cgroup whose limit is its budget. For ten seconds at a time, the seed draws some of the worst clients that
the ports allow, and an event beside them. Afterwards each node must start again on its data, and a client with small requests must
have had 99 % of them answered. Needs root.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import http.client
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
from collections.abc import Callable

from harness.cgroups import Cgroup, confined, default_parent
from harness.dynamodb_client import WITH_DYNAMODB, TableClient
from harness.nodes import ADMIN_PORT, HTTP_PORT, WITH_REDIS, Cluster, wait_until
from memory_loads import LOADS, TABLE, Round

ADDRESSES = [f"127.0.79.{number}" for number in range(1, 4)]
PHASE_SECONDS, SAMPLE_SECONDS = 10, 0.05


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
                    self.failures[re.sub(r"\d+", "N", text.strip())] += 1
            except (OSError, http.client.HTTPException) as error:
                self.failures[repr(error)] += 1
                self._connection.close()


def keep_running(load: Callable[[Round], None], seed: int, largest: bytes, ended: threading.Event) -> None:
    rng = random.Random(seed)
    while not ended.is_set():
        with contextlib.suppress(OSError, http.client.HTTPException):
            load(Round(rng.choice(ADDRESSES), rng, largest, ended))


def calm(_: Cluster, __: threading.Event) -> None:
    pass


def silent_owner(cluster: Cluster, ended: threading.Event) -> None:
    os.kill(cluster.nodes[2].pid, signal.SIGSTOP)
    ended.wait(PHASE_SECONDS / 2)
    os.kill(cluster.nodes[2].pid, signal.SIGCONT)


def backup(cluster: Cluster, _: threading.Event) -> None:
    with tempfile.TemporaryDirectory(prefix="dynamo-storm-") as folder:
        cluster.ctl("backup", "create", f"file://{folder}", "--admin", f"{ADDRESSES[0]}:{ADMIN_PORT}")


def run_phase(cluster: Cluster, cgroups: list[Cgroup], rng: random.Random, loads: list[Callable[[Round], None]], largest: bytes) -> None:
    event, ended = rng.choice((calm, silent_owner, backup)), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(64) as pool:
        running = [pool.submit(keep_running, load, rng.getrandbits(32), largest, ended) for load in loads for _ in range(LOADS[load])]
        running.append(pool.submit(event, cluster, ended))
        until = time.monotonic() + PHASE_SECONDS
        for cgroup in cgroups:
            cgroup.peak_anonymous = 0
        while concurrent.futures.wait(running, SAMPLE_SECONDS).not_done:
            for cgroup in cgroups:
                cgroup.sample()
            if time.monotonic() > until:
                ended.set()
        for one in running:
            one.result()
    peaks = ", ".join("KILLED" if cgroup.has_killed() else str(cgroup.peak_anonymous >> 20) for cgroup in cgroups)
    print(f"{', '.join(load.__name__ for load in loads)}; {event.__name__}: peaks in MiB {peaks}", flush=True)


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
    rng, budget = random.Random(arguments.seed), arguments.budget_mib << 20
    largest = rng.randbytes(min(50 << 20, budget // 20))
    cluster = Cluster(arguments.binaries.resolve(), ADDRESSES, 16, (*WITH_REDIS, *WITH_DYNAMODB, "--memory-budget-bytes", str(budget)))
    with contextlib.ExitStack() as stack:
        cgroups = [stack.enter_context(confined(node, default_parent(), budget)) for node in cluster.nodes]
        stack.enter_context(cluster)
        for policy in ("lww", "consistent"):
            cluster.administer("type", "create", policy, "--policy", policy)
        TableClient(ADDRESSES[0]).create_table(TABLE, k="S")
        small, ended = SmallClient(ADDRESSES[0]), threading.Event()
        (sending := threading.Thread(target=small.run, args=(ended,), daemon=True)).start()
        for _ in range(arguments.seconds // PHASE_SECONDS):
            drawn = rng.sample(arguments.loads, min(arguments.at_once, len(arguments.loads)))
            run_phase(cluster, cgroups, rng, [names[name] for name in drawn], largest)
            for node in cluster.nodes:
                node.check_alive()
        ended.set()
        sending.join()
        guarded = sum(node.metric("dynamo_memory_guard_total") for node in cluster.nodes)
        for node in cluster.nodes:
            node.kill()
            node.start()
        wait_until(lambda: all(node.is_ready() for node in cluster.nodes))
    for failure, count in small.failures.most_common(5):
        print(f"{count:5} small requests: {failure}")
    answered = small.sent - sum(small.failures.values())
    print(f"no node was killed, and each starts again; the guard acted {guarded:.0f} times; {answered} of {small.sent} small requests answered")
    return 0 if answered >= 0.99 * small.sent else 1


if __name__ == "__main__":
    sys.exit(main())
