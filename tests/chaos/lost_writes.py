#!/usr/bin/env python3
"""Real nodes whose data directories go back, or whose logs are damaged.

usage: tests/chaos/lost_writes.py BINARIES
"""

from __future__ import annotations

import json
import pathlib
import shutil
import signal
import sys
import unittest

from harness.nodes import ADMIN_PORT, HTTP_PORT, Cluster, Node, wait_until

ADDRESSES = [f"127.0.47.{number}" for number in (1, 2, 3)]


def ask(cluster: Cluster, node: Node, *command: str) -> str | None:
    done = cluster.ctl(*command, "--admin", f"{node.address}:{ADMIN_PORT}", "--http", f"{node.address}:{HTTP_PORT}")
    return done.stdout if done.returncode == 0 else None


def findings(cluster: Cluster, node: Node) -> str:
    return cluster.ctl("doctor", "--admin", f"{node.address}:{ADMIN_PORT}").stdout


def member_ids(cluster: Cluster) -> set[str]:
    return {member["id"] for member in json.loads(cluster.administer("-o", "json", "ring"))["members"]}


def put(cluster: Cluster, value: str) -> None:
    wait_until(lambda: ask(cluster, cluster.nodes[0], "put", "default/b/k", value, "--w", "all") is not None, minutes=1)


def go_back(node: Node, older: str) -> None:
    node.kill()
    shutil.rmtree(node.data_directory)
    shutil.copytree(older, node.data_directory)
    node.start()


class LostWrites(unittest.TestCase):
    def test_an_older_copy_of_the_directory_is_rebuilt(self) -> None:
        with Cluster(BINARIES, ADDRESSES, partitions=8) as cluster:
            first, second, third = cluster.nodes
            before = member_ids(cluster)
            second.kill(signal.SIGTERM)
            older = shutil.copytree(second.data_directory, f"{second.data_directory}.older")
            cluster.restart([second])
            put(cluster, "new")
            cluster.restart([second])
            go_back(second, older)
            wait_until(lambda: len(member_ids(cluster) & before) == 2 and second.is_ready(), minutes=1)
            first.kill()
            third.kill()
            wait_until(lambda: ask(cluster, second, "get", "default/b/k", "--r", "1") is not None, minutes=1)
            self.assertIn("new", ask(cluster, second, "get", "default/b/k", "--r", "1") or "")

    def test_a_copy_from_when_the_node_was_alone_is_rebuilt_once_and_then_refused(self) -> None:
        with Cluster(BINARIES, ADDRESSES[:1], partitions=8) as cluster:
            (first,) = cluster.nodes
            (alone,) = member_ids(cluster)
            first.kill(signal.SIGTERM)
            older = shutil.copytree(first.data_directory, f"{first.data_directory}.older")
            cluster.restart([first])
            for address in ADDRESSES[1:]:
                cluster.administer("cluster", "join", cluster.add_node(address).name, "--wait")
            put(cluster, "new")

            go_back(first, older)
            wait_until(lambda: first.is_ready() and alone not in member_ids(cluster), minutes=1)
            self.assertIn("new", ask(cluster, first, "get", "default/b/k") or "")

            go_back(first, older)
            wait_until(lambda: "removed" in cluster.ctl("status", "--admin", f"{first.address}:{ADMIN_PORT}").stdout, minutes=1)
            self.assertFalse(first.is_ready())

    def test_the_only_node_goes_on_with_a_damaged_log_once_that_is_accepted(self) -> None:
        with Cluster(BINARIES, ADDRESSES[:1], partitions=8) as cluster:
            (node,) = cluster.nodes
            put(cluster, "kept")
            log = max(node.data_directory.glob("store/*.log"))
            intact = log.stat().st_size
            put(cluster, "lost")
            node.kill()
            with log.open("r+b") as file:
                file.truncate(intact)
            node.start()
            wait_until(lambda: "accept-volume" in findings(cluster, node), minutes=1)
            self.assertIsNone(ask(cluster, node, "get", "default/b/k"))
            cluster_id = json.loads(cluster.administer("-o", "json", "ring"))["clusterID"]
            cluster.administer("cluster", "accept-volume", "--cluster", cluster_id, "--lost", node.name)
            wait_until(lambda: ask(cluster, node, "get", "default/b/k") is not None, minutes=1)
            self.assertIn("kept", ask(cluster, node, "get", "default/b/k") or "")


if __name__ == "__main__":
    BINARIES = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(warnings="ignore")
