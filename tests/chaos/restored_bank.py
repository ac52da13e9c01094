#!/usr/bin/env python3
"""Runs the bank of bank.py on five nodes under faults, erases all nodes, and restores the bank to random times in a new cluster.

The log and ordinary backups go to an S3 service that fails at times. One backup precedes the faults. Further ones begin during the faults,
and are judged if they complete. Each restored table must have the bank's sum, each transfer whole or not at all, and a beginning of each
account's history. It must have the transfers that were acknowledged before its time, and none that began after that time, within the
clocks' error. BINARIES has dynamo-node, dynamoctl and dynamo-chaos. Needs root or sudo.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

from bank import CLIENTS, Bank, PatientClient, balance, create_table
from harness import s3_service
from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient
from harness.failing_proxy import FailingProxy, Fate, failing_s3
from harness.nodes import ADMIN_PORT, Cluster
from harness.regions import enter_namespaces, shell

URL, RESTORES = "s3://backups/bank", 20
# So few kinds that each occurs within 150 s.
FAULTS = "kill,stop,halves,alone,delay,clock,power-loss,leave"
# An address in the network of the nodes (network.cc).
S3_ADDRESS = "198.18.255.253"
# Wrong clocks are off by up to two hours, and must not show: stamps follow the median, which the members estimate over slow links.
CLOCK_ERROR_SECONDS = 1
# More wrong clocks can move the median. A leave takes one of the five members away, and the lower of two middle clocks is the median.
WRONG_CLOCKS_MAX = 1
PATIENCE_SECONDS = 120
# Complete ones. Each costs a restore.
BACKUPS_UNDER_FAULTS_MAX = 5
# dynamo-chaos takes this for its clients: it passes the nodes' addresses, and ends the input when the cluster has healed.
STAND_IN = """#!/bin/sh
echo "clients begin at $6"
cat
echo "clients end"
for node in "$2"/node?; do cp "$node/log" "$(dirname "$0")/$(basename "$node").log"; done
exit "$(cat "$(dirname "$0")/verdict")"
"""


def history(item: Json) -> list[int]:
    return [int(change["N"]) for change in item["history"]["L"]]


class BankWithHistories(Bank):
    def update(self, change: int) -> Json:
        number = {"N": str(change)}
        return {"UpdateExpression": "ADD balance :n SET history = list_append(if_not_exists(history, :none), :list)",
                "ExpressionAttributeValues": {":n": number, ":list": {"L": [number]}, ":none": {"L": []}}}  # fmt: skip


@dataclasses.dataclass
class Step:
    begins: bool
    kind: str


class Injector:
    """Follows the output of dynamo-chaos."""

    def __init__(self, process: subprocess.Popen[str], go: pathlib.Path) -> None:
        self.begin_faults = go.touch
        self.nodes: list[str] = []
        self.steps: list[Step] = []
        self.begun, self.healed = threading.Event(), threading.Event()
        self._reader = threading.Thread(target=self._read, args=(process,), daemon=True)
        self._reader.start()

    def _read(self, process: subprocess.Popen[str]) -> None:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            if step := re.search(r"\| (begin|end) ([\w-]+)", line):
                self.steps.append(Step(step[1] == "begin", step[2]))
            elif line.startswith("clients begin"):
                self.nodes = line.split()[-1].split(",")
                self.begun.set()
            elif line.startswith("clients end"):
                self.healed.set()
        self.begun.set()
        self.healed.set()

    def check_faults(self) -> None:
        kinds = {step.kind for step in self.steps}
        assert {"clock", "leave", "kill"} <= kinds, f"inconclusive: the only faults were {sorted(kinds)}"
        wrong = max(itertools.accumulate((1 if step.begins else -1 for step in self.steps if step.kind == "clock"), initial=0))
        assert wrong <= WRONG_CLOCKS_MAX, f"dynamo-chaos has made {wrong} clocks wrong at once, which may move their median"


@contextlib.contextmanager
def inject_faults(arguments: argparse.Namespace, folder: pathlib.Path) -> Iterator[Injector]:
    """At the end, dynamo-chaos kills the nodes and deletes their disks."""
    stand_in, go, verdict = folder / "clients", folder / "go", folder / "verdict"
    stand_in.write_text(STAND_IN)
    stand_in.chmod(0o755)
    os.mkfifo(verdict)
    command = [arguments.binaries / "dynamo-chaos", arguments.binaries, "--linearizable", stand_in, "--folder", folder, "--calm-until", go]
    command += ["--seed", str(arguments.seed), "--seconds", str(arguments.seconds), "--only", arguments.only]
    command += ["--wrong-clocks-max", str(WRONG_CLOCKS_MAX)]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    injector = Injector(process, go)
    injector.begun.wait()
    assert injector.nodes, "dynamo-chaos has made no cluster"
    yield injector
    assert process.poll() is None, "dynamo-chaos has ended early"
    verdict.write_text("0")
    assert process.wait() == 0, "dynamo-chaos has found a violation"
    assert not list(folder.glob("dynamo-chaos-*")), "the disks of the nodes still exist"


def cause_outages(proxy: FailingProxy, seed: int, ended: threading.Event) -> None:
    draw, usual = random.Random(f"{seed} outages"), proxy.fate
    for hangs in itertools.cycle((False, True)):
        if ended.wait(draw.uniform(15, 30)):
            return
        print(f"S3 {'hangs' if hangs else 'refuses all requests'}", flush=True)
        proxy.fate = usual if hangs else lambda: Fate.REFUSED
        with proxy.hanging() if hangs else contextlib.nullcontext():
            ended.wait(draw.uniform(4, 12))
        proxy.fate = usual


@dataclasses.dataclass
class Backup:
    id: str
    began: float
    ended: float
    cut: float


class Administrator:
    """Repeats each command at random nodes, for up to PATIENCE_SECONDS."""

    def __init__(self, binaries: pathlib.Path, nodes: list[str], seed: int) -> None:
        self._binaries, self._nodes, self._random = binaries, nodes, random.Random(f"{seed} administrator")
        self._last_failure = ""

    def _attempts(self, goal: str) -> Iterator[int]:
        deadline = time.monotonic() + PATIENCE_SECONDS
        for attempt in itertools.count():
            assert time.monotonic() < deadline, f"{goal}: {self._last_failure}"
            yield attempt
            time.sleep(0.5)

    def _ctl(self, *arguments: str, seconds: float = 10) -> Json | None:
        command = [self._binaries / "dynamoctl", "--admin", f"{self._random.choice(self._nodes)}:{ADMIN_PORT}", "-o", "json", *arguments]
        try:
            done = subprocess.run(command, capture_output=True, text=True, timeout=seconds, stdin=subprocess.DEVNULL)
        except subprocess.TimeoutExpired as error:
            self._last_failure = str(error)
            return None
        self._last_failure = (done.stdout + done.stderr).strip()
        if done.returncode != 0:
            print(f"dynamoctl {' '.join(arguments)} has failed with {done.returncode}: {self._last_failure[-400:]}", flush=True)
        return None if done.returncode != 0 else dict(json.loads(done.stdout))

    def start_log(self) -> None:
        next(filter(None, (self._ctl("backup", "log", URL) for _ in self._attempts("the log does not start"))))

    def await_log(self, goal: str, reached: Callable[[Json], bool]) -> Json:
        return next(log for _ in self._attempts(goal) if (log := self._ctl("backup", "log")) and reached(log))

    def _try_backup(self, name: str, seconds: float = PATIENCE_SECONDS) -> Backup | None:
        """None if the backup fails or is partial."""
        began = time.time()
        if not (made := self._ctl("backup", "create", URL, "--id", name, seconds=seconds)):
            return None
        assert made.get("cutMs"), f"the complete backup {name} is no cut: {made}"
        print(f"backup {name} is complete after {time.time() - began:.0f} s", flush=True)
        return Backup(name, began, time.time(), made["cutMs"] / 1000)

    def back_up(self) -> Backup:
        return next(filter(None, (self._try_backup(f"calm-{attempt}") for attempt in self._attempts("no backup is complete"))))

    def back_up_under_faults(self, injector: Injector, fault_seconds: float) -> list[Backup]:
        """Begins one backup after the other while the faults last. The last one may end after them. Returns the complete ones."""
        complete: list[Backup] = []
        begun = 0
        while len(complete) < BACKUPS_UNDER_FAULTS_MAX and not injector.healed.wait(1):
            begun += 1
            if backup := self._try_backup(f"under-faults-{begun}", fault_seconds + PATIENCE_SECONDS):
                complete.append(backup)
        print(f"{len(complete)} of {begun} backups that began under faults are complete", flush=True)
        return complete


class Judge:
    def __init__(self, bank: Bank, items: list[Json]) -> None:
        self.times = bank.times
        self.histories = {item["id"]["N"]: history(item) for item in items}
        self.wrong: list[str] = []
        self.greatest_error = 0.0

    def check(self, what: str, items: list[Json], moment: float, all_before: float = 0, none_after: float = float("inf")) -> None:
        """The last two times are exact, and `moment` has the clocks' error."""
        changes = [change for item in items for change in history(item)]
        amounts = set(map(abs, changes))
        first_missing = min((acknowledged for amount, (_, acknowledged) in self.times.items() if amount not in amounts), default=float("inf"))
        last_begun = max((self.times[amount][0] for amount in amounts), default=0)
        error = max(0, moment - first_missing, last_begun - moment)
        self.greatest_error = max(self.greatest_error, error)
        rules = {
            f"the sum is {sum(map(balance, items))}": sum(map(balance, items)) == 0,
            "a balance differs from its history": all(balance(item) == sum(history(item)) for item in items),
            f"transfers are there in part: {set(changes) - {-each for each in changes}}": sorted(changes) == sorted(-each for each in changes),
            "an account has skipped a transfer": all(history(item) == self.histories[item["id"]["N"]][: len(history(item))] for item in items),
            f"it lacks a transfer that was acknowledged {moment - first_missing:.3f} s before its time":
                first_missing >= max(all_before, moment - CLOCK_ERROR_SECONDS),
            f"it has a transfer that began {last_begun - moment:.3f} s after its time": last_begun <= min(none_after, moment + CLOCK_ERROR_SECONDS),
        }  # fmt: skip
        wrong = [f"{what}: {violation}" for violation, holds in rules.items() if not holds]
        print("\n".join(wrong) or f"{what}: {len(amounts)} whole transfers in {len(items)} accounts, off by {error:.3f} s", flush=True)
        self.wrong += wrong


@dataclasses.dataclass
class Outcome:
    judge: Judge
    backups: list[Backup]
    earliest: float
    ended: float  # When the last transfer was acknowledged.


def run_bank(arguments: argparse.Namespace, injector: Injector, proxy: FailingProxy) -> Outcome:
    bank, administrator = BankWithHistories(), Administrator(arguments.binaries, injector.nodes, arguments.seed)
    clients = [PatientClient(injector.nodes, f"{arguments.seed} {number}") for number in range(CLIENTS)]
    create_table(clients[0])
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        running = [pool.submit(bank.run, client) for client in clients]
        try:
            administrator.start_log()
            # Under faults, no backup has to complete. The first base is made meanwhile.
            backups = [administrator.back_up()]
            earliest = administrator.await_log("the log gets no base", lambda log: log["current"])["window"][0]["earliestMs"] / 1000
            injector.begin_faults()
            threading.Thread(target=cause_outages, args=(proxy, arguments.seed, injector.healed), daemon=True).start()
            backups += administrator.back_up_under_faults(injector, arguments.seconds)
            injector.healed.wait()
        finally:
            bank.ended.set()
    for each in running:
        each.result()
    ended = time.time()
    print(f"bank: {bank.check(clients[0])}", flush=True)
    judge = Judge(bank, clients[0].scan(TableName="bank", ConsistentRead=True))
    log = administrator.await_log("the log stays behind", lambda log: log["window"][-1]["latestMs"] / 1000 > ended + CLOCK_ERROR_SECONDS)
    injector.check_faults()
    assert len(log["window"]) == 1 and log["current"], f"the log has a hole, although no disk was full: {log}"
    assert log["window"][0]["latestMs"] / 1000 <= time.time() + CLOCK_ERROR_SECONDS, f"a wrong clock has moved the stamps: {log}"
    return Outcome(judge, backups, earliest, ended)


def restore_all(arguments: argparse.Namespace, outcome: Outcome) -> None:
    judge, draw = outcome.judge, random.Random(f"{arguments.seed} times")
    with Cluster(arguments.binaries, [f"127.0.0.{number}" for number in (1, 2, 3)], partitions=16, options=WITH_DYNAMODB) as cluster:
        client = TableClient(cluster.nodes[0].address)

        def restore(name: str, *source: str) -> tuple[list[Json], float]:
            selection = () if name == "bank" else ("--table", "bank", "--as", name)
            done = json.loads(cluster.administer("-o", "json", "backup", "restore", URL, *source, *selection))
            return client.scan(TableName=name, ConsistentRead=True), done["cutMs"] / 1000

        judge.check("the latest time", *restore("bank", "--at", "latest"), all_before=outcome.ended)
        for backup in outcome.backups:
            judge.check(f"backup {backup.id}", restore(f"from-{backup.id}", backup.id)[0], backup.cut, backup.began, backup.ended)
        # One in each twentieth of the window, so that no long fault is missed.
        for number in range(RESTORES):
            moment = round(outcome.earliest + (number + draw.random()) / RESTORES * (outcome.ended - outcome.earliest), 3)
            items, _ = restore(f"bank-{number}", "--at", f"{moment:.3f}")
            judge.check(f"time {moment:.3f}, second {moment - outcome.earliest:.1f} of the window", items, moment)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=lambda path: pathlib.Path(path).resolve())
    parser.add_argument("--seconds", type=int, default=150, help="of faults")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", default=FAULTS, metavar="KIND,...", help="default: %(default)s")
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        os.execvp("sudo", ["sudo", sys.executable, "-B", *sys.argv])
    s3_service.install()  # The namespaces reach no package index.
    enter_namespaces()
    shell(f"ip link set lo up; ip address add {S3_ADDRESS}/32 dev lo")
    folder = pathlib.Path(tempfile.mkdtemp(prefix="dynamo-restored-bank-"))
    print(f"seed {arguments.seed}; after a failure, the logs of the nodes stay in {folder}", flush=True)
    with failing_s3(S3_ADDRESS) as proxy:
        fates = random.Random(f"{arguments.seed} requests")
        proxy.fate = lambda: fates.choice(list(Fate)) if fates.random() < 0.05 else Fate.SERVED
        with inject_faults(arguments, folder) as injector:
            outcome = run_bank(arguments, injector, proxy)
        proxy.fate = lambda: Fate.SERVED
        print(f"all nodes are erased; requests to S3: {dict(proxy.fates)}", flush=True)
        restore_all(arguments, outcome)
    assert not outcome.judge.wrong, "\n".join(outcome.judge.wrong)
    restored = f"{RESTORES} random times, the latest time and {len(outcome.backups)} backups"
    print(f"{restored} balance; their times are off by at most {outcome.judge.greatest_error:.3f} s")
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
