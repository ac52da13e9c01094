#!/usr/bin/env python3
"""Measures how streams spread, how fast a trigger delivers, and what an export from the log costs."""

from __future__ import annotations

import argparse
import json
import pathlib
import re
import resource
import statistics
import subprocess
import tempfile
import time

from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient, with_stream
from harness.nodes import HTTP_PORT, Cluster, wait_until
from harness.triggers import Receiver, Trigger

ADDRESSES = [f"127.0.145.{number}" for number in range(1, 7)]
NO_SPLITS = ("--stream-split-records-per-second", "0", "--stream-split-bytes", "0")


class Bench:
    def __init__(self, binaries: pathlib.Path, short: bool) -> None:
        self._binaries = binaries
        self._seconds, self._items = (1, 2000) if short else (15, 200_000)

    def write(self, cluster: Cluster, table: str, *options: str) -> subprocess.Popen[str]:
        endpoints = ",".join(f"{node.address}:{DYNAMODB_PORT}" for node in cluster.nodes)
        command = [str(self._binaries / "dynamo-bench"), "--protocol", "dynamodb", "--endpoints", endpoints, "--bucket", table]
        command += ["--reads", "0", "--value-bytes", "200", "--connections", "64", "--warm-up", "0", "--quiet", "-o", "json", *options]
        return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)

    def writes_a_second(self, cluster: Cluster, table: str, seconds: float) -> float:
        with self.write(cluster, table, "--no-load", "--keys", "100000", "--seconds", str(seconds)) as load:
            return float(json.loads(load.communicate()[0])["operations_per_second"])

    def load(self, cluster: Cluster, table: str, items: int) -> None:
        with self.write(cluster, table, "--keys", str(items // 25), "--batch", "25", "--seconds", "0.001") as load:
            load.communicate()
        assert load.returncode == 0

    def streams(self) -> None:
        """One stream splits under load. Then it takes turns with streams of fixed shards, in a cluster that splits no more."""
        with Cluster(self._binaries, ADDRESSES, 64, (*WITH_DYNAMODB, "--shards", "1")) as cluster:
            TableClient(ADDRESSES[0]).call("CreateTable", **with_stream("orders", 1, pk="S", sk="S"))
            self.writes_a_second(cluster, "orders", 3 * self._seconds)
            for node in cluster.nodes:
                node.options += NO_SPLITS
            cluster.restart(cluster.nodes)
            client, held = TableClient(ADDRESSES[0]), self.stream_bytes(cluster)
            grown = sum("EndingSequenceNumber" not in shard["SequenceNumberRange"] for shard in client.stream("orders")["Shards"])
            print(f"the stream has grown to {grown} shards;",
                  f"the fullest of {len(held)} nodes holds {max(held) / statistics.mean(held):.2f} times the mean")  # fmt: skip

            fixed = {f"fixed-{shards}": shards for shards in (1, 4, 16, 64)}
            for table, shards in fixed.items():
                client.call("CreateTable", **with_stream(table, shards, pk="S", sk="S"))
            turns = [{table: self.writes_a_second(cluster, table, self._seconds / 5) for table in ("orders", *fixed)} for _ in range(6)]
        rates = {table: statistics.median(turn[table] for turn in turns[1:]) for table in turns[0]}
        print("writes a second:", ", ".join(f"{table} {rate:.0f}" for table, rate in rates.items()))
        print(f"the grown stream has {rates.pop('orders') / max(rates.values()):.2f} of the best fixed rate")

    def stream_bytes(self, cluster: Cluster) -> list[float]:
        name = 'dynamo_table_disk_bytes{table="orders",part="stream",index=""}'
        wait_until(lambda: sum(node.metric(name) > 0 for node in cluster.nodes) >= 3, every=1, minutes=3)
        return [node.metric(name) for node in cluster.nodes]

    def triggers(self) -> None:
        arrivals: dict[str, float] = {}

        def take(_: dict[str, str], event: Json) -> tuple[int, Json | None]:
            arrivals.update((record["dynamodb"]["Keys"]["sk"]["S"], time.monotonic()) for record in event["Records"])
            return 200, None

        receiver = Receiver(ADDRESSES[0], take)
        receiver.start()
        options = ("--url", receiver.url, "--starting-position", "TRIM_HORIZON")
        with Cluster(self._binaries, ADDRESSES[:3], 64, (*WITH_DYNAMODB, "--shards", "1")) as cluster:
            client = TableClient(ADDRESSES[0])
            for table in ("steady", "backlog"):
                client.call("CreateTable", **with_stream(table, 1, pk="S", sk="S"))
            steady, backlog = (Trigger(self._binaries, ADDRESSES[0], table, *options) for table in ("steady", "backlog"))
            try:
                steady.start_and_await()
                delays = []
                with self.write(cluster, "steady", "--no-load", "--rate", "1000", "--seconds", str(3 * self._seconds)) as load:
                    while load.poll() is None:
                        name, began = f"probe {len(delays)}", time.monotonic()
                        client.call("PutItem", TableName="steady", Item={"pk": {"S": name}, "sk": {"S": name}})
                        wait_until(lambda name=name: name in arrivals, every=0.037, minutes=1)
                        delays.append(1000 * (arrivals[name] - began))
                steady.stop()
                print(f"at 1,000 writes a second, from the start of a write to the receiver: median {statistics.median(delays):.0f} ms,",
                      f"longest of {len(delays)} {max(delays):.0f} ms")  # fmt: skip

                self.load(cluster, "backlog", self._items)
                began = time.monotonic()
                backlog.start()
                wait_until(lambda: backlog.metric("records_total") >= self._items)
                print(f"one process delivers a backlog of {self._items} records at {self._items / (time.monotonic() - began):.0f} a second")
            finally:
                steady.stop()
                backlog.stop()
                receiver.stop()

    def cost_of_export(self, cluster: Cluster, place: str, table: str) -> tuple[float, int]:
        """The processor seconds of the nodes and of dynamoctl, and how many MiB a node has grown at most."""

        def seconds() -> float:
            return cluster.processor_seconds() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

        for node in cluster.nodes:
            pathlib.Path(f"/proc/{node.pid}/clear_refs").write_text("5")  # Resets the peak.
        before, resident = seconds(), [node.resident_mib() for node in cluster.nodes]
        printed = cluster.administer("export", place, "--table", table, "--http", f"{ADDRESSES[0]}:{HTTP_PORT}")
        assert re.search(r"Exported [1-9]", printed), printed
        return seconds() - before, max(node.peak_mib() - mib for node, mib in zip(cluster.nodes, resident, strict=True))

    def exports(self) -> None:
        """Half of the items are in the base of the log, and half in its changes."""
        for items in (self._items, 4 * self._items):
            with tempfile.TemporaryDirectory() as folder, Cluster(self._binaries, ADDRESSES[:3], 64, (*WITH_DYNAMODB, "--shards", "1")) as cluster:
                self.load(cluster, "orders", items // 2)
                cluster.administer("backup", "log", f"file://{folder}", "--wait")
                recovery = {"PointInTimeRecoveryEnabled": True}
                TableClient(ADDRESSES[0]).call("UpdateContinuousBackups", TableName="orders", PointInTimeRecoverySpecification=recovery)
                self.load(cluster, "orders", items)
                # Also lets the log and the compactions catch up.
                self.cost_of_export(cluster, f"{folder}/first", "orders")
                (pathlib.Path(folder) / "exported").mkdir()
                from_log, grown = self.cost_of_export(cluster, f"file://{folder}/exported", "orders")
                plain, _ = self.cost_of_export(cluster, f"{folder}/plain", "orders")
            print(f"{items} items: an export from the log takes {from_log:.1f} processor seconds, {from_log / plain:.2f} times",
                  f"those of a plain export; a node grows by {grown} MiB")  # fmt: skip


def main() -> None:
    parts = ("streams", "triggers", "exports")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("parts", nargs="*", choices=parts, help="default: all")
    parser.add_argument("--short", action="store_true", help="only check that it runs")
    arguments = parser.parse_args()
    bench = Bench(arguments.binaries.resolve(), arguments.short)
    for part in arguments.parts or parts:
        getattr(bench, part)()


if __name__ == "__main__":
    main()
