#!/usr/bin/env python3
"""Upgrades a cluster of the last release node by node, while clients read and write and the oracle judges what they see.

usage: tests/compat/upgrade.py OLD NEW

OLD is the directory of that release's dynamo-node, dynamoctl and dynamo-bench; NEW has this one's, and dynamo-load.
Redis clients write as well, and all their keys are read at each node after each step.
Further clients write to a table, whose index and stream must equal it at the end.
The HTTP clients repeat a request at another node; the others avoid a node while it restarts, and repeat nothing.
Half-way a node of each release joins. At the end, two nodes are downgraded, and both releases must report the same Merkle roots.
The exit code is 1 if a request fails, an object or a write is lost, or roots differ.
"""

from __future__ import annotations

import collections
import contextlib
import json
import pathlib
import subprocess
import sys
import urllib.error
import urllib.request

from harness import table_load
from harness.dynamodb_client import WITH_DYNAMODB
from harness.nodes import ADMIN_PORT, HTTP_PORT, PB_PORT, WITH_REDIS, Cluster, Node, wait_until
from redis_load import RedisLoad

ADDRESSES = [f"127.0.18.{number}" for number in range(1, 6)]
# Partitions of 5 MiB, which move as tables.
OBJECTS, PARTITIONS = 40_000, 8
ITEM_PAUSE_SECONDS = 0.02


def addresses(nodes: list[Node]) -> list[str]:
    return [node.address for node in nodes]


def http(nodes: list[Node]) -> list[str]:
    return [f"{node.address}:{HTTP_PORT}" for node in nodes]


def ask(load: subprocess.Popen[str], command: str) -> dict[str, int]:
    assert load.stdin and load.stdout
    print(command, file=load.stdin, flush=True)
    answer: dict[str, int] = json.loads(load.stdout.readline())
    return answer


def trees_of(node: Node, partition: int) -> list[dict[str, object]]:
    """Empty if the node is no owner."""
    try:
        with urllib.request.urlopen(f"http://{node.address}:{ADMIN_PORT}/roots?partition={partition}", timeout=60) as answer:
            roots = json.load(answer)
    except urllib.error.HTTPError as error:
        if error.code != 400:
            raise
        return []
    assert roots.keys() == {"nodeID", "partition", "trees"} and roots["partition"] == partition, roots
    return list(roots["trees"])


def compare_roots(nodes: list[Node]) -> list[str]:
    """Without load, all owners of a partition must come to give the same answer. Returns the differences."""
    answers: dict[int, dict[Node, list[dict[str, object]]]] = {}

    def differing() -> list[int]:
        return [partition for partition, owners in answers.items() if len({json.dumps(trees, sort_keys=True) for trees in owners.values()}) != 1]

    def agree() -> bool:
        for partition in range(PARTITIONS):
            answers[partition] = {node: trees for node in nodes if (trees := trees_of(node, partition))}
        return not differing()

    with contextlib.suppress(RuntimeError):  # The differences say more than the timeout.
        wait_until(agree, every=1, minutes=2)
    mixed = [partition for partition, owners in answers.items() if len({node.binaries for node in owners}) == 2]
    print(f"{len(mixed)} of {PARTITIONS} partitions have owners of both releases; the roots of {len(differing())} differ")
    wrong = [f"partition {partition} at {node.address}: {trees}" for partition in differing() for node, trees in answers[partition].items()]
    if len({trees[0]["root"] for partition in mixed for trees in answers[partition].values()}) < 2:
        wrong.append("inconclusive: the releases were compared by fewer than two different roots")
    return wrong


def count_failures(report: dict[str, int], commands: collections.Counter[str], items: table_load.TableLoad) -> int:
    """Prints the requests and failures of each load."""
    failed_objects = report["reads_failed"] + report["writes_failed"] + report["writes_unknown"]
    loads = {
        "HTTP": (report["reads_ok"] + report["writes_ok"], failed_objects),
        "Redis": (commands["acknowledged"], sum(commands.values()) - commands["acknowledged"]),
        "DynamoDB": (items.acknowledged(), sum(items.outcomes.values()) - items.acknowledged()),
    }
    for name, (succeeded, failed) in loads.items():
        print(f"{name}: {succeeded + failed} requests, {failed} failed")
    return sum(failed for _, failed in loads.values())


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        return 2
    old, new = (pathlib.Path(path).resolve() for path in sys.argv[1:])
    with Cluster(old, ADDRESSES[:3], PARTITIONS, options=(*WITH_REDIS, *WITH_DYNAMODB)) as cluster:
        table_load.create_table(ADDRESSES[0], "orders")
        names = [str(number) for number in range(100)]
        items = table_load.TableLoad("orders", names, names)
        items.start(ADDRESSES[:3], ITEM_PAUSE_SECONDS)
        fill = ["--endpoints", f"{ADDRESSES[0]}:{PB_PORT}", "--keys", str(OBJECTS), "--type", "default", "--reads", "100"]
        subprocess.check_output([old / "dynamo-bench", *fill, "--seconds", "0.1", "--warm-up", "0", "--quiet"])
        command = [str(new / "dynamo-load"), "1", *http(cluster.nodes)]
        redis, wrong = RedisLoad(ADDRESSES[:3]), []
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:

            def verify_redis() -> None:
                for line in redis.verify(addresses(cluster.nodes)):
                    print(line, flush=True)
                    wrong.append(line)

            def say(what: str) -> None:
                writes = ask(load, "counts")["writes_ok"]
                wait_until(lambda: ask(load, "counts")["writes_ok"] > writes + 100)
                commands = redis.counts()["acknowledged"]
                wait_until(lambda: redis.counts()["acknowledged"] > commands + 500)
                written = items.acknowledged()
                wait_until(lambda: items.acknowledged() > written + 50)
                print(what, flush=True)
                verify_redis()
                route_to(cluster.nodes)

            def route_to(nodes: list[Node]) -> None:
                redis.stop()
                redis.resume(addresses(nodes))
                items.stop()
                items.start(addresses(nodes), ITEM_PAUSE_SECONDS)

            def upgrade(node: Node) -> None:
                route_to([other for other in cluster.nodes if other is not node])
                node.binaries = new
                cluster.restart([node])
                route_to(cluster.nodes)
                say(f"{node.address} is upgraded")

            say(f"three old nodes have {OBJECTS} objects")
            upgrade(cluster.nodes[1])
            for address, binaries, release in ((ADDRESSES[3], new, "a new"), (ADDRESSES[4], old, "an old")):
                node = cluster.add_node(address, binaries)
                cluster.administer("cluster", "join", f"node-{address}", "--wait")
                say(f"{release} node has joined, and got {node.metric('dynamo_transfer_objects_total'):.0f} objects")
            for node in cluster.nodes:
                if node.binaries != new:
                    upgrade(node)
            report = ask(load, " ".join(["end", *http(cluster.nodes)]))
            verify_redis()
        items.stop()
        differences = items.differences(ADDRESSES[0])
        print(f"Writes of items: {dict(items.outcomes)}; {differences or 'the index and the stream equal the table'}")
        for node in cluster.nodes[:2]:
            node.binaries = old
            cluster.restart([node])
        for line in (roots := compare_roots(cluster.nodes)):
            print(line)
        listed = cluster.ctl("keys", "bench", "--http", http(cluster.nodes)[0]).stdout.splitlines()
    print(f"{len(listed)} of {OBJECTS} objects are listed; {json.dumps(report)}")
    print(f"Redis commands: {json.dumps(redis.counts())}; {len(wrong)} wrong replies and values")
    failed = count_failures(report, redis.counts(), items)
    return 1 if load.returncode or failed or wrong or differences or roots or len(listed) != OBJECTS else 0


if __name__ == "__main__":
    sys.exit(main())
