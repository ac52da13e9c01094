#!/usr/bin/env python3
"""Upgrades a cluster of another release node by node, while clients read and write and the oracle judges what they see.

usage: tests/compat/upgrade.py OLD NEW

OLD is the directory of the earlier release's dynamo-node, dynamoctl and dynamo-bench; NEW has this one's, and dynamo-load.
Redis clients write as well, and all their keys are read at each node after each step; OLD must have the Redis port.
Further clients write to a table, whose index and stream must equal it at the end.
Half-way a node of each release joins. The exit code is 1 if an operation fails, or an object or a write is lost.
"""

from __future__ import annotations

import json
import pathlib
import subprocess
import sys

from harness import table_load
from harness.dynamodb_client import WITH_DYNAMODB
from harness.nodes import HTTP_PORT, PB_PORT, WITH_REDIS, Cluster, Node, wait_until
from redis_load import RedisLoad

ADDRESSES = [f"127.0.18.{number}" for number in range(1, 6)]
# Partitions of 5 MiB, which move as tables.
OBJECTS, PARTITIONS = 40_000, 8


def http(nodes: list[Node]) -> list[str]:
    return [f"{node.address}:{HTTP_PORT}" for node in nodes]


def ask(load: subprocess.Popen[str], command: str) -> dict[str, int]:
    assert load.stdin and load.stdout
    print(command, file=load.stdin, flush=True)
    answer: dict[str, int] = json.loads(load.stdout.readline())
    return answer


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        return 2
    old, new = (pathlib.Path(path).resolve() for path in sys.argv[1:])
    with Cluster(old, ADDRESSES[:3], PARTITIONS, options=(*WITH_REDIS, *WITH_DYNAMODB)) as cluster:
        table_load.create_table(ADDRESSES[0], "orders")
        names = [str(number) for number in range(100)]
        items = table_load.TableLoad("orders", names, names)
        items.start(ADDRESSES[:3], pause=0.02)
        fill = ["--endpoints", f"{ADDRESSES[0]}:{PB_PORT}", "--keys", str(OBJECTS), "--type", "default", "--reads", "100"]
        subprocess.check_output([old / "dynamo-bench", *fill, "--seconds", "0.1", "--warm-up", "0", "--quiet"])
        command = [str(new / "dynamo-load"), "1", *http(cluster.nodes)]
        redis, wrong = RedisLoad(ADDRESSES[:3]), []
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as load:

            def verify_redis() -> None:
                for line in redis.verify([node.address for node in cluster.nodes]):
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
                redis.resume([node.address for node in cluster.nodes])

            def upgrade(node: Node) -> None:
                node.binaries = new
                cluster.restart([node])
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
        listed = cluster.ctl("keys", "bench", "--http", http(cluster.nodes)[0]).stdout.splitlines()
    print(f"{len(listed)} of {OBJECTS} objects are listed; {json.dumps(report)}")
    print(f"Redis commands: {json.dumps(redis.counts())}; {len(wrong)} wrong replies and values")
    failed = report["reads_failed"] + report["writes_failed"] + report["writes_unknown"]
    return 1 if load.returncode or failed or wrong or differences or len(listed) != OBJECTS else 0


if __name__ == "__main__":
    sys.exit(main())
