#!/usr/bin/env python3
"""Measures how users arrive: dynamo-node --local beside Dynoxide, and the copy of import --follow beside BatchWriteItem."""

from __future__ import annotations

import argparse
import contextlib
import json
import pathlib
import re
import statistics
import subprocess
import time

from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, TableClient, stream_of, table_with
from harness.dynamodb_peers import dynoxide, serving
from harness.local_node import LocalNode
from harness.moves import Command, url_of
from harness.nodes import Cluster, wait_until

LOCAL, PEER, SOURCE = "127.0.143.41", "127.0.143.42", "127.0.143.43"
STORE = [f"127.0.143.{number}" for number in (51, 52, 53)]


def peak_mib(pid: int) -> float:
    return int(re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def processor_ms(pid: int) -> float:
    return sum(int(thread.read_text().split()[0]) for thread in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e6


def one_test(client: TableClient, table: str) -> None:
    client.create_table(table, id="S")
    for number in range(20):
        client.call("PutItem", TableName=table, Item={"id": {"S": str(number)}, "text": {"S": "x" * 100}})
    assert len(client.scan(TableName=table)) == 20
    client.call("DeleteTable", TableName=table)


class Bench:
    def __init__(self, binaries: pathlib.Path, short: bool) -> None:
        self._binaries = binaries
        self._rounds, self._items = (2, 5000) if short else (20, 200_000)

    def start(self) -> None:
        samples = []
        for _ in range(self._rounds):
            began = time.monotonic()
            with LocalNode(self._binaries, "--listen-address", LOCAL) as node:
                client = node.client()
                client.create_table("orders", id="S")
                client.call("PutItem", TableName="orders", Item={"id": {"S": "ann"}})
                written, mib = time.monotonic(), peak_mib(node.process.pid)
                assert node.stop() == 0
                samples.append((written - began, mib, time.monotonic() - written))
        for name, choose in (("median", statistics.median), ("worst", max)):
            seconds, mib, end = (choose(column) for column in zip(*samples, strict=True))
            print(f"--local, {name}: first write after {seconds:.3f} s with {mib:.0f} MiB; SIGTERM ends it in {end:.3f} s")

    def tests(self) -> None:
        """The two servers take turns."""
        with LocalNode(self._binaries, "--listen-address", LOCAL) as node, serving(dynoxide(optimized=True), PEER) as peer:
            servers = {"--local": (TableClient(LOCAL), node.process.pid), "Dynoxide": (TableClient(PEER), peer)}
            costs: dict[str, list[tuple[float, float]]] = {name: [] for name in servers}
            for turn in range(self._rounds):
                for name, (client, pid) in servers.items():
                    began, spent = time.monotonic(), processor_ms(pid)
                    for number in range(20):
                        one_test(client, f"test-{turn}-{number}")
                    costs[name].append(((time.monotonic() - began) * 1000 / 20, (processor_ms(pid) - spent) / 20))
        ours, theirs = ([statistics.median(column) for column in zip(*samples, strict=True)] for samples in costs.values())
        for kind, own, other in zip(("elapsed time", "the server's processor time"), ours, theirs, strict=True):
            print(f"a test, {kind}: {own:.2f} ms with --local, {other:.2f} ms with Dynoxide, ratio {own / other:.2f}")

    def write(self, address: str, table: str, items: int) -> float:
        """Returns the items a second."""
        TableClient(address).call("CreateTable", **table_with(table, pk="S", sk="S"))
        command = [str(self._binaries / "dynamo-bench"), "--protocol", "dynamodb", "--endpoints", f"{address}:{DYNAMODB_PORT}", "--bucket", table]
        command += ["--reads", "0", "--value-bytes", "200", "--connections", "16", "--keys", str(items // 25), "--batch", "25"]
        began = time.monotonic()
        subprocess.run([*command, "--warm-up", "0", "--seconds", "0.001", "--quiet"], check=True, stdout=subprocess.DEVNULL)
        return items / (time.monotonic() - began)

    def copy(self) -> None:
        with contextlib.ExitStack() as stack:
            for addresses in ([SOURCE], STORE):
                stack.enter_context(Cluster(self._binaries, addresses, 64, (*WITH_DYNAMODB, "--shards", "1")))
            for items in (self._items, 4 * self._items):
                self.write(SOURCE, f"moved-{items}", items)
                TableClient(SOURCE).call("UpdateTable", TableName=f"moved-{items}", **stream_of())
                plain = self.write(STORE[0], f"plain-{items}", items)
                rate, mib = self.copy_one(f"moved-{items}", items)
                print(f"{items} items: the copy has {rate:.0f} a second, {rate / plain:.2f} of BatchWriteItem; the mover has at most {mib:.0f} MiB")

    def copy_one(self, table: str, items: int) -> tuple[float, float]:
        """Returns the items a second, and the mover's memory."""
        store = TableClient(STORE[0])
        checkpoint = {"TableName": f"{table}.move", "Key": {"kind": {"S": "reader"}, "id": {"S": "checkpoint"}}}

        def is_following() -> bool:
            assert mover.process.poll() is None, mover.errors()
            note = store.send("GetItem", checkpoint).get("Item", {}).get("note", {"S": "{}"})
            return bool(json.loads(note["S"]).get("phase") == "following")

        began = time.monotonic()
        mover = Command(self._binaries, STORE[0], "import", url_of(SOURCE, table), "--follow")
        try:
            wait_until(is_following)
            return items / (time.monotonic() - began), peak_mib(mover.process.pid)
        finally:
            mover.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=lambda path: pathlib.Path(path).resolve())
    parser.add_argument("parts", nargs="+", choices=("start", "tests", "copy"))
    parser.add_argument("--short", action="store_true", help="only shows that it runs")
    options = parser.parse_args()
    for part in options.parts:
        getattr(Bench(options.binaries, options.short), part)()


if __name__ == "__main__":
    main()
