#!/usr/bin/env python3
"""Three sites write a global table while links are cut and nodes are killed, stopped and paused. A replica is added, one is deleted and
added again, and a site is lost.

Fails if an acknowledged write is missing that no lag has named, if a deleted item returns, if the replicas differ, or if an index or a
stream differs from its replica. BINARIES has dynamo-node, dynamoctl and chaos-packets. Needs root or sudo.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import http.client
import itertools
import math
import pathlib
import random
import sys
import threading
import time

from harness.dynamodb_client import WITH_DYNAMODB, Json, Refused, TableClient
from harness.regions import Regions, enter_namespaces, wait_until
from harness.replicas import add_replica, replica_update, replicas_of
from harness.table_load import INDEX, create_table, item_of

TABLE = "orders"
SECONDS_OF_A_KEY = 2  # All sites write the keys of the present period, and some of earlier ones.
CLOCK_ERROR = 0.01  # Between this process and the nodes, which run on one host.


@dataclasses.dataclass
class Write:
    site: str
    value: str | None  # None: a deletion.
    began: float
    acknowledged: float = math.inf


def key_of(item: Json) -> tuple[str, str]:
    return item["key"]["S"], item["number"]["N"]


class Run:
    def __init__(self, regions: Regions, seed: int) -> None:
        self._regions, self._seed = regions, seed
        self._history: dict[tuple[str, str], list[Write]] = collections.defaultdict(list)
        self._values, self._began, self._lock = itertools.count(), time.monotonic(), threading.Lock()
        self.promised: dict[str, float] = {}  # By lost site: the time that its last lag has named.
        self.ended = threading.Event()

    def client(self, site: str) -> TableClient:
        return TableClient(self._regions.sites[site].nodes[0].address)

    def be_a_client(self, site: str) -> None:
        draw, nodes = random.Random(f"{self._seed} {site}"), self._regions.sites[site].nodes
        while not self.ended.wait(0.02) and site in self._regions.sites:
            period = int(time.monotonic() - self._began) // SECONDS_OF_A_KEY - (draw.randrange(10) if draw.random() < 0.1 else 0)
            actions, writes = [], []
            for number in draw.sample(range(40), 2 if draw.random() < 0.1 else 1):
                deletes = draw.random() < 0.2
                item = item_of(f"{period}-{number}", number, f"{site}{next(self._values)}")
                request = {"Key": {name: item[name] for name in ("key", "number")}} if deletes else {"Item": item}
                actions.append(("Delete" if deletes else "Put", request | {"TableName": TABLE}))
                writes.append(Write(site, None if deletes else item["tag"]["S"], time.monotonic()))
                with self._lock:
                    self._history[key_of(item)].append(writes[-1])
            with contextlib.suppress(OSError, http.client.HTTPException, Refused):
                client = TableClient(draw.choice(nodes).address, timeout=3)
                if len(actions) == 1:
                    client.call(f"{actions[0][0]}Item", **actions[0][1])
                else:
                    client.call("TransactWriteItems", TransactItems=[dict([action]) for action in actions])
                for write in writes:
                    write.acknowledged = time.monotonic()

    def items_at(self, site: str) -> dict[tuple[str, str], str]:
        """Checks the index and the stream."""
        client = self.client(site)
        replayed = {key_of(each["dynamodb"]["Keys"]): each["dynamodb"].get("NewImage") for each in client.close_and_read_stream(TABLE)}
        table, index = ({key_of(item): item for item in client.scan(TableName=TABLE, **more)} for more in ({}, {"IndexName": INDEX}))
        assert index == table, f"the index of {site} differs from its replica"
        assert {key: item for key, item in replayed.items() if item} == table, f"the stream of {site} does not replay to its replica"
        return {key: item["tag"]["S"] for key, item in table.items()}

    def judge(self) -> list[str]:
        first, *others = (self.items_at(site) for site in self._regions.sites)
        wrong = ["the replicas differ"] * any(other != first for other in others)
        owed = named = 0
        for key, writes in self._history.items():
            sure = [write for write in writes if write.acknowledged < self.promised.get(write.site, math.inf)]
            owed, named = owed + len(sure), named + sum(write.acknowledged < math.inf for write in writes) - len(sure)
            won_by = max((write.acknowledged for write in writes if write.value == first.get(key)), default=-math.inf)
            if (key in first and won_by == -math.inf) or any(write.began > won_by + CLOCK_ERROR for write in sure):
                wrong.append(f"{key} is {first.get(key)} after {writes}")
        print(f"{owed} writes to keep in {len(self._history)} items, and {named} that the lag has named: {len(wrong)} items are wrong", flush=True)
        return wrong if owed else ["the clients have achieved too little"]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--seconds", type=float, default=900)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    enter_namespaces()
    with Regions(arguments.binaries.resolve(), 16, WITH_DYNAMODB) as regions, concurrent.futures.ThreadPoolExecutor(3) as threads:
        for site in ("ap", "eu", "us"):
            regions.add(site)
        regions.share("tables")
        run, draw, faults = Run(regions, arguments.seed), random.Random(arguments.seed), collections.Counter[str]()

        def change(site: str, action: str, other: str) -> None:
            """The sites may have just been cut off, or be deleting an earlier replica."""
            wait_until(lambda: "error" not in run.client(site).send("UpdateTable", replica_update(TABLE, action, other)), every=1)
            faults.update(regions.disturb(draw, arguments.seconds / 4))
            wait_until(lambda: replicas_of(run.client(site), TABLE).get(other) == ("ACTIVE" if action == "Create" else None), every=1)
            print(f"{action} of the replica at {other} has ended", flush=True)

        create_table(regions.sites["eu"].nodes[0].address, TABLE)
        clients = [threads.submit(run.be_a_client, site) for site in regions.sites]
        try:
            add_replica(run.client("eu"), TABLE, "ap")
            change("ap", "Create", "us")
            change("us", "Delete", "eu")
            change("us", "Create", "eu")
            run.promised["ap"] = regions.lose("ap")
            faults.update(regions.disturb(draw, arguments.seconds / 4))
        finally:
            run.ended.set()
        for client in clients:
            client.result()
        print("faults:", dict(faults), flush=True)
        # The lag does not cover what only one of the two had of the lost site.
        for cluster in regions.sites.values():
            wait_until(lambda: f"table {TABLE}: replicating, lag 0" in cluster.administer("site", "status"), every=1)  # noqa: B023
        if wrong := run.judge():
            raise RuntimeError("\n".join(wrong[:20]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
