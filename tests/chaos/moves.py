#!/usr/bin/env python3
"""Moves a table under load from a cluster that behaves as AWS, and back again, and kills the mover on both ways."""

from __future__ import annotations

import argparse
import contextlib
import itertools
import json
import pathlib
import random
import subprocess
import sys
import threading
import time

from harness.aws_proxy import AwsProxy, like_aws
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient, stream_of, table_with
from harness.moves import Command, end_stream
from harness.nodes import Cluster, wait_until
from harness.triggers import set_shards

SOURCE, STORE = [f"127.0.143.{number}" for number in (21, 22, 23)], [f"127.0.143.{number}" for number in (31, 32, 33)]
AWS, TABLE, WRITERS = "127.0.143.20", "orders", 24


def has_written(progress: Json) -> bool:
    return bool(progress["copied"] + progress["applied"])


def is_following(progress: Json) -> bool:
    return bool(progress["applied"])


class Writers:
    """Each has its own keys, so `expected` has the last item of each key, or None after a deletion."""

    def __init__(self, keys: list[Json], rate: int) -> None:
        self._keys, self._rate = keys, rate
        self._numbers = itertools.count()
        self._stopped = threading.Event()
        self._threads: list[threading.Thread] = []
        self._began = self._requests = 0.0
        self.expected: dict[int, Json | None] = {}

    def start(self, addresses: list[str]) -> None:
        self._stopped.clear()
        self._began, self._requests = time.monotonic(), 0
        self._threads = [threading.Thread(target=self._write, args=(own, addresses[own % len(addresses)]), daemon=True) for own in range(WRITERS)]
        for thread in self._threads:
            thread.start()

    def stop(self) -> float:
        """Returns the requests a second."""
        assert all(thread.is_alive() for thread in self._threads), "a writer has failed"
        self._stopped.set()
        for thread in self._threads:
            thread.join()
        return self._requests / (time.monotonic() - self._began)

    def _write(self, own: int, address: str) -> None:
        client, chance = TableClient(address), random.Random(f"{own} {address}")
        for turn in itertools.count():
            if self._stopped.wait(self._began + (turn * WRITERS + own) / self._rate - time.monotonic()):
                return
            first, second = chance.sample(range(own, len(self._keys), WRITERS), 2)
            item, kind = self._keys[first] | {"n": {"N": str(next(self._numbers))}}, chance.random()
            if kind < 0.05:
                item["until"] = {"N": str(int(time.time()) + chance.randrange(20))}
            put, delete = {"TableName": TABLE, "Item": item}, {"TableName": TABLE, "Key": self._keys[second]}
            if kind < 0.7:
                self._send(client, "PutItem", put, {first: item})
            elif kind < 0.9:
                self._send(client, "DeleteItem", delete, {second: None})
            else:
                self._send(client, "TransactWriteItems", {"TransactItems": [{"Put": put}, {"Delete": delete}]}, {first: item, second: None})

    def _send(self, client: TableClient, operation: str, request: Json, effects: dict[int, Json | None]) -> None:
        wait_until(lambda: "error" not in client.send(operation, request), minutes=1)
        self.expected |= effects
        self._requests += 1

    def check(self, client: TableClient) -> None:
        """Does not depend on dynamoctl compare."""
        for number, item in self.expected.items():
            found = client.call("GetItem", TableName=TABLE, Key=self._keys[number], ConsistentRead=True).get("Item")
            has_expired = item is not None and int(item.get("until", {"N": 2**40})["N"]) <= time.time()
            assert found == item or (found is None and has_expired), f"{self._keys[number]} has {found}, and not {item}"


class Trip:
    def __init__(self, options: argparse.Namespace, proxy: AwsProxy) -> None:
        self._options, self._proxy = options, proxy
        self._url = f"{proxy.url}/{TABLE}"
        source = TableClient(SOURCE[0])
        source.call("CreateTable", **table_with(TABLE, pk="S", sk="S"))
        load = [options.binaries / "dynamo-bench", "--protocol", "dynamodb", "--endpoints", f"{SOURCE[0]}:{DYNAMODB_PORT}", "--bucket", TABLE]
        load += ["--reads", "0", "--value-bytes", "100", "--keys", str(options.items // 25), "--batch", "25", "--seconds", "0.001", "--warm-up", "0"]
        subprocess.run([*load, "--quiet"], check=True, stdout=subprocess.DEVNULL)
        source.call("UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        wait_until(lambda: "error" not in source.send("UpdateTable", {"TableName": TABLE} | stream_of()))
        share = {"TableName": TABLE, "ProjectionExpression": "pk, sk", "Segment": 0, "TotalSegments": max(2, options.items // 20_000)}
        keys = source.scan(**share)
        self._quiet_keys = keys[:7]
        self._writers = Writers(keys[7:], options.rate)

    def ctl(self, *arguments: str) -> Command:
        return Command(self._options.binaries, STORE[0], *arguments, credentials=self._proxy.environment)

    def move(self, way: str, source: list[str], target: list[str], *command: str) -> None:
        began = time.monotonic()
        self._writers.start(source)
        mover = self.ctl(*command, self._url, "--follow")
        try:
            phases = []
            for kill in range(self._options.kills):
                set_shards(TableClient(source[0]).call, TABLE, min(2 << kill, 8))
                has_begun = is_following if 2 * kill > self._options.kills else has_written
                phases.append(mover.await_line(has_begun)["phase"])
                mover.restart()
            current = mover.await_current()
            stopping = time.monotonic()
            rate = self._writers.stop()
            end_stream(TableClient(source[0]), TABLE)
            assert mover.wait() == 0, mover.errors()
            pause = time.monotonic() - stopping
        finally:
            mover.kill()
        behind = mover.lines()[-1]["applied"] - current["applied"]
        assert behind <= 5 * self._options.rate, f"the mover has reported {current}, and was {behind} records behind"
        shards = len(TableClient(source[0]).stream(TABLE)["Shards"])
        print(f"{way}: {rate:.0f} requests a second for {stopping - began:.0f} s over {shards} shards; killed while {', '.join(phases)}")
        print(f"{way}: the writers pause for {pause:.2f} s", flush=True)
        self._writers.check(TableClient(target[0]))

    def compare(self, way: str, target: list[str], repair: str) -> None:
        equal = self.ctl("compare", self._url)
        assert equal.wait() == 0, (equal.differences()[:10], equal.errors())
        client, new_keys = TableClient(target[0]), [{"pk": {"S": "planted"}, "sk": {"S": str(number)}} for number in range(3)]
        for key in self._quiet_keys[:3]:
            client.call("DeleteItem", TableName=TABLE, Key=key)
        for key in self._quiet_keys[3:] + new_keys:
            client.call("PutItem", TableName=TABLE, Item=key)
        planted = self.ctl("compare", self._url, repair, "--force")
        found = sorted(json.dumps(key, sort_keys=True) for _, key in planted.differences())
        assert found == sorted(json.dumps(key, sort_keys=True) for key in self._quiet_keys + new_keys), found
        assert planted.wait() == 0, planted.errors()
        print(f"{way}: compare finds no difference in {equal.lines()[-1]['items']} items, and then the {len(found)} planted ones", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=lambda path: pathlib.Path(path).resolve())
    parser.add_argument("--items", type=int, default=1_000_000)
    parser.add_argument("--rate", type=int, default=1000, help="requests a second")
    parser.add_argument("--kills", type=int, default=5, help="on each way")
    parser.add_argument("--nodes", type=int, choices=(1, 2, 3), default=3, help="of each cluster")
    options = parser.parse_args()
    source, store = SOURCE[: options.nodes], STORE[: options.nodes]
    with contextlib.ExitStack() as stack:
        for addresses, partitions in ((source, 16), (store, 64)):
            stack.enter_context(Cluster(options.binaries, addresses, partitions, (*WITH_DYNAMODB, "--shards", "1")))
        proxy = stack.enter_context(like_aws(AWS, SOURCE[0], trouble=0.03))
        trip = Trip(options, proxy)
        trip.move("there", source, store, "import")
        trip.compare("there", store, "--repair")
        trip.move("back", store, source, "export", "--changes-only")
        trip.compare("back", source, "--repair-remote")
    print(", ".join(f"{count} {trouble}" for trouble, count in sorted(proxy.counts.items())))
    return 0


if __name__ == "__main__":
    sys.exit(main())
