#!/usr/bin/env python3
"""Tests which cluster may take over the log of tables of another one, and what it gets with the log.

usage: tests/compat/log_take_over.py BINARIES [TEST...]
"""

from __future__ import annotations

import json
import pathlib
import sys
import tempfile
import time
import unittest

from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient
from harness.nodes import ADMIN_PORT, Cluster, wait_until

FIRST, HEIR = "127.0.137.1", "127.0.137.2"
ORDER = {"p": {"S": "ann"}}


class TakeOver(unittest.TestCase):
    binaries: pathlib.Path

    def setUp(self) -> None:
        """The tables are younger than the log's base."""
        self.url = f"file://{self.enterContext(tempfile.TemporaryDirectory())}"
        self.first = self.enterContext(Cluster(self.binaries, [FIRST], 8, WITH_DYNAMODB))
        self.heir = self.enterContext(Cluster(self.binaries, [HEIR], 8, WITH_DYNAMODB))
        self.first.administer("backup", "create", self.url)
        self.first.administer("backup", "log", self.url, "--wait")
        for table in ("orders", "users"):
            TableClient(FIRST).create_table(table, p="S")
        TableClient(FIRST).call("PutItem", TableName="orders", Item=ORDER)
        written_ms = time.time() * 1000
        wait_until(lambda: self.folder()["log"][-1]["latestMs"] > written_ms, every=0.5, minutes=2)

    def folder(self) -> Json:
        return dict(json.loads(self.heir.administer("backup", "list", self.url, "--output", "json")))

    def assert_refused(self, cluster: Cluster, words: str, *command: str) -> None:
        done = cluster.ctl(*command, "--admin", f"{cluster.nodes[0].address}:{ADMIN_PORT}")
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(words, done.stderr)

    def test_needs_each_table_restored(self) -> None:
        self.first.nodes[0].kill()
        take_over, client = ("backup", "log", self.url, "--take-over", "--yes"), TableClient(HEIR)
        for table in ("orders", "users"):
            client.create_table(table, p="S")
        self.assert_refused(self.heir, "the table orders and 1 other table, which this cluster has not restored", *take_over)
        for table in ("orders", "users"):
            client.call("DeleteTable", TableName=table)
        wait_until(lambda: not client.call("ListTables")["TableNames"], minutes=2)
        self.heir.administer("backup", "restore", self.url, "--at", "latest", "--table", "orders")
        self.assert_refused(self.heir, "the table users, which", *take_over)
        self.heir.administer("backup", "restore", self.url, "--at", "latest", "--table", "users")
        self.heir.administer(*take_over)
        self.assertEqual(client.scan(TableName="orders"), [ORDER])

    def test_moves_the_backups_with_the_log_and_can_be_undone(self) -> None:
        before = self.folder()
        self.heir.administer("backup", "restore", self.url, "--at", "latest")
        self.assert_refused(self.heir, "backups of another cluster", "backup", "create", self.url)
        self.heir.administer("backup", "log", self.url, "--take-over", "--yes", "--wait")
        self.heir.administer("backup", "create", self.url)
        self.assert_refused(self.first, "backups of another cluster", "backup", "create", self.url)
        after = self.folder()
        self.assertGreater(after["logRounds"], before["logRounds"])
        self.assertNotEqual(after["logClusterID"], before["logClusterID"])

        self.first.administer("backup", "log", self.url, "--take-over", "--yes")
        self.first.administer("backup", "create", self.url)
        self.assertEqual(self.folder()["logClusterID"], before["logClusterID"])


if __name__ == "__main__":
    TakeOver.binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(warnings="ignore")
