#!/usr/bin/env python3
"""Measures what the log of tables costs, how far it is behind, and what happens while its destination hangs.

BINARIES is the directory of dynamo-node, dynamoctl and dynamo-bench. Each cluster has three nodes, and gets PutItems of 1 KiB through 64
connections. The log goes to an S3 service on this host. The exit code is 1 if a request fails or a figure exceeds its limit.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import dataclasses
import pathlib
import statistics
import sys
import time
from collections.abc import Iterator

import rows
import stores
import tables
from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient
from harness.failing_proxy import FailingProxy, failing_s3
from harness.nodes import Cluster, wait_until
from harness.regions import ask

URL, KEYS, BUDGET_MIB, SMALL_BACKLOG_BYTES = "s3://backups/bench", 20_000, 256, 1 << 20
ON_OVER_OFF_MAX, OFF_OVER_OLD_MAX, AGE_SECONDS_MAX = 1.5, 1.03, 20
TURN_SECONDS, SAMPLE_SECONDS = 1, 0.25


@dataclasses.dataclass
class Subject:
    cluster: Cluster
    tools: pathlib.Path
    keys: int

    @property
    def store(self) -> stores.Store:
        """A restart changes the pids."""
        return stores.store_of(self.tools, self.cluster.nodes, "dynamodb", self.keys)

    def write(self, seconds: float) -> int:
        outcome = self.store.run(0, "--no-load", "--seconds", str(seconds), "--warm-up", "0")
        assert outcome["writes"]["count"] and not outcome["errors"], f"writes have failed: {outcome}"
        return int(outcome["writes"]["count"] + outcome["unmeasured_writes"])

    def server_seconds(self) -> float:
        return sum(map(tables.process_seconds, self.store.pids))

    def log(self) -> Json:
        return dict(ask(self.cluster.nodes[0], "/backup-log"))

    def latest(self) -> float:
        return float(max((interval["latestMs"] for interval in self.log()["window"]), default=0) / 1000)

    def await_log(self) -> None:
        now = time.time()
        wait_until(lambda: self.latest() >= now, every=SAMPLE_SECONDS, minutes=3)

    def await_empty_backlog(self) -> None:
        """The round after the upload deletes the changes from the disks."""
        self.await_log()
        wait_until(lambda: not any(node.metric("dynamo_table_log_backlog_bytes") for node in self.cluster.nodes), every=1, minutes=3)


@contextlib.contextmanager
def filled(binaries: pathlib.Path, tools: pathlib.Path, network: str, keys: int) -> Iterator[Subject]:
    options = [*WITH_DYNAMODB, "--memory-budget-bytes", f"{BUDGET_MIB}Mi"]
    with Cluster(binaries, [f"{network}.{number}" for number in (1, 2, 3)], options=options) as cluster:
        TableClient(cluster.nodes[0].address).create_table("bench", pk="S", sk="S")
        subject = Subject(cluster, tools, keys)
        subject.store.fill()
        yield subject


def is_within(what: str, figure: float, limit: float, more: str = "") -> bool:
    print(f"{what}: {figure:.4g}, {'within' if figure <= limit else 'ABOVE'} the limit of {limit:g}{more}", flush=True)
    return figure <= limit


def compare_costs(subjects: dict[str, Subject], rounds: int) -> list[bool]:
    """The log does much of its work between the turns of its cluster. It is therefore charged with all that its cluster uses between turns,
    beyond what the cluster without a log uses. The two clusters without a log are compared round by round."""
    before = {name: subject.server_seconds() for name, subject in subjects.items()}
    writes, within, turns = dict.fromkeys(subjects, 0), dict.fromkeys(subjects, 0.0), {name: list[float]() for name in subjects}
    for number in range(rounds):
        for name in list(subjects)[:: 1 if number % 2 else -1]:
            start, count = subjects[name].server_seconds(), subjects[name].write(TURN_SECONDS)
            used = subjects[name].server_seconds() - start
            turns[name].append(used / count)
            writes[name], within[name] = writes[name] + count, within[name] + used
    subjects["on"].await_empty_backlog()
    for subject in subjects.values():
        tables.settle(subject.store.pids)
    between = {name: subject.server_seconds() - before[name] - within[name] for name, subject in subjects.items()}
    for name, count in writes.items():
        print(f"{name}: {count:,} PutItems, each {1e6 * within[name] / count:.0f} us within turns and {1e6 * between[name] / count:.0f} us between")
    costs = {name: within[name] / count for name, count in writes.items()}
    costs["on"] += max(0, between["on"] - between["off"]) / writes["on"]
    verdicts = [is_within("server time with the log, over that without", costs["on"] / costs["off"], ON_OVER_OFF_MAX)]
    if "old" in subjects:
        ratios = [off / old for off, old in zip(turns["off"], turns["old"], strict=False)]
        low, median, high = statistics.quantiles(ratios, n=4)
        more = f"; quartiles {low:.3f} and {high:.3f}, all turns together {costs['off'] / costs['old']:.3f}"
        verdicts.append(is_within("server time without the log, over that of the old programs", median, OFF_OVER_OLD_MAX, more))
    return verdicts


def measure_age(subject: Subject, seconds: float) -> bool:
    ages = []
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        load = pool.submit(subject.write, seconds)
        while concurrent.futures.wait([load], SAMPLE_SECONDS).not_done:
            latest = subject.latest()
            ages.append(time.time() - latest)
    more = f"; median {statistics.median(ages):.1f}, at {load.result() / seconds:,.0f} writes a second"
    return is_within("greatest age of the latest restorable time, in seconds", max(ages), AGE_SECONDS_MAX, more)


def measure_memory(subject: Subject, proxy: FailingProxy, seconds: float) -> bool:
    """The peak includes the time in which the log catches up."""
    nodes = subject.cluster.nodes
    for node in nodes:
        pathlib.Path(f"/proc/{node.pid}/clear_refs").write_text("5")  # Resets the peak.
    with proxy.hanging():
        hung, writes = time.time(), subject.write(seconds)
        assert subject.latest() <= hung, "the log has advanced without its destination"
        backlog = max(node.metric("dynamo_table_log_backlog_bytes") for node in nodes)
    released = time.monotonic()
    subject.await_log()
    assert len(subject.log()["window"]) == 1, f"the log has a hole, although the disks had room: {subject.log()}"
    more = f"; {writes:,} writes, a backlog of {backlog / 2**20:.0f} MiB, caught up after {time.monotonic() - released:.0f} s"
    return is_within(f"most MiB of a node while the destination hangs for {seconds:g} s", max(node.peak_mib() for node in nodes), BUDGET_MIB, more)


def check_hole(subject: Subject, proxy: FailingProxy, seconds: float) -> None:
    cluster = subject.cluster
    subject.await_empty_backlog()
    for node in cluster.nodes:
        node.options += ["--backup-log-backlog-bytes", str(SMALL_BACKLOG_BYTES)]
    cluster.restart(cluster.nodes)
    subject.await_log()
    before = subject.log()["window"]
    assert len(before) == 1, f"a restart has made a hole: {before}"
    with proxy.hanging():
        writes = subject.write(seconds)
        while writes * 1024 < 8 * SMALL_BACKLOG_BYTES:
            writes += subject.write(1)
        lost = time.time()
    subject.await_log()
    window = subject.log()["window"]
    assert len(window) == 2 and window[0]["latestMs"] < 1000 * lost < window[1]["earliestMs"], f"the window lacks the hole: {window}"
    assert window[0]["earliestMs"] == before[0]["earliestMs"] and window[0]["latestMs"] >= before[0]["latestMs"], f"times are lost: {window}"
    wait_until(lambda: all(node.metric("dynamo_table_log_holes") == 1 for node in cluster.nodes), every=SAMPLE_SECONDS, minutes=1)
    assert any("table_log_hole" in log.read_text() for log in cluster.nodes[0].data_directory.parent.glob("*.log")), "no event names the hole"
    named = [line for line in cluster.administer("status").splitlines() if line.startswith("Hole")]
    assert named, "dynamoctl status does not name the hole"
    print(f"with a backlog of at most {SMALL_BACKLOG_BYTES >> 20} MiB, {writes:,} writes succeed, and dynamoctl status says: {named[0]}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--old", type=pathlib.Path, metavar="FOLDER", help="also compare with the dynamo-node and dynamoctl of this folder")
    parser.add_argument("--short", action="store_true", help="only check that all steps work; a time above its limit is no failure")
    arguments = parser.parse_args()
    binaries = arguments.binaries.resolve()
    rows.require(parser, binaries, "dynamo-node", "dynamoctl", "dynamo-bench")
    programs = {"on": binaries, "off": binaries}
    if arguments.old:
        rows.require(parser, arguments.old, "dynamo-node", "dynamoctl")
        programs["old"] = arguments.old.resolve()
    keys, rounds, seconds = (KEYS // 20, 2, 3) if arguments.short else (KEYS, 25, 35)
    with failing_s3() as proxy, filled(binaries, binaries, "127.0.61", keys) as logged:
        with contextlib.ExitStack() as others:
            subjects = {"on": logged}
            for number, name in enumerate(list(programs)[1:]):
                subjects[name] = others.enter_context(filled(programs[name], binaries, f"127.0.{62 + number}", keys))
            logged.cluster.administer("backup", "log", URL)
            logged.await_log()
            times = compare_costs(subjects, rounds)
        times.append(measure_age(logged, seconds))
        fits = measure_memory(logged, proxy, seconds)
        check_hole(logged, proxy, seconds / 5)
    return 0 if fits and (arguments.short or all(times)) else 1


if __name__ == "__main__":
    sys.exit(main())
