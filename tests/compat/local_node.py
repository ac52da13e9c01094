#!/usr/bin/env python3
"""Tests dynamo-node --local.

usage: tests/compat/local_node.py BINARIES [TEST...]
"""

from __future__ import annotations

import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from harness.dynamodb_client import TableClient, table_with
from harness.local_node import LocalNode
from harness.nodes import Cluster, wait_until

ADDRESS = "127.0.143.1"
ANY_PORT = ("--dynamodb-port", "0")
ITEM = {"id": {"S": "ann"}}


def write(client: TableClient) -> None:
    client.create_table("orders", id="S")
    client.call("PutItem", TableName="orders", Item=ITEM)


def is_open(address: str, port: int | None) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((address, port)) == 0


class Local(unittest.TestCase):
    binaries: pathlib.Path

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *arguments: str | pathlib.Path) -> LocalNode:
        return self.enterContext(LocalNode(self.binaries, *arguments, environment={**os.environ, "TMPDIR": str(self.folder)}))

    def refusal(self, *arguments: str | pathlib.Path) -> str:
        done = subprocess.run([self.binaries / "dynamo-node", *arguments], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr

    def test_serves_the_first_request_after_the_port_opens(self) -> None:
        with subprocess.Popen([self.binaries / "dynamo-node", "--local", "--listen-address", ADDRESS], stdout=subprocess.DEVNULL) as node:
            try:
                wait_until(lambda: is_open(ADDRESS, 8000), every=0.001, minutes=1)
                write(TableClient(ADDRESS))
                self.assertEqual(TableClient(ADDRESS).scan(TableName="orders"), [ITEM])
            finally:
                node.terminate()

    def test_opens_only_the_tables_at_the_listen_address(self) -> None:
        node = self.start("--listen-address", ADDRESS)
        self.assertTrue(is_open("127.0.0.1", node.console.port))
        self.assertFalse(is_open(ADDRESS, node.console.port))

    def test_several_run_side_by_side_with_their_own_tables(self) -> None:
        first, second = self.start(*ANY_PORT), self.start(*ANY_PORT)
        write(first.client())
        self.assertEqual(second.client().call("ListTables")["TableNames"], [])
        self.assertNotEqual(first.console.port, second.console.port)

    def test_temporary_data_ends_with_the_node_or_with_the_next_start(self) -> None:
        running = self.start(*ANY_PORT)
        self.start(*ANY_PORT).stop(signal.SIGKILL)
        self.assertEqual(len(list(self.folder.iterdir())), 2)
        self.assertEqual(self.start(*ANY_PORT).stop(), 0)
        self.assertEqual(len(list(self.folder.iterdir())), 1)
        write(running.client())
        running.stop()
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_keeps_its_tables_in_a_folder_beside_other_files(self) -> None:
        (self.folder / ".gitkeep").touch()
        for how in (signal.SIGKILL, signal.SIGTERM):
            node = self.start(*ANY_PORT, "--data-dir", self.folder)
            if how is signal.SIGKILL:
                write(node.client())
            node.stop(how)
            with self.start("-jar", "DynamoDBLocal.jar", "-sharedDb", "-dbPath", self.folder, "-port", "0") as again:
                self.assertEqual(again.client().scan(TableName="orders"), [ITEM])

    def test_takes_the_definitions_of_production_and_restores_in_a_moved_folder(self) -> None:
        node = self.start(*ANY_PORT, "--data-dir", self.folder / "first")
        client = node.client()
        client.call("CreateTable", **table_with("orders", id="S"), SSESpecification={"Enabled": True, "SSEType": "KMS"})
        recovery = client.call("UpdateContinuousBackups", TableName="orders", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
        self.assertEqual(recovery["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"], "ENABLED")
        client.call("PutItem", TableName="orders", Item=ITEM)
        backup = client.call("CreateBackup", TableName="orders", BackupName="first")["BackupDetails"]["BackupArn"]
        node.stop()
        shutil.move(self.folder / "first", self.folder / "second")

        client = self.start(*ANY_PORT, "--data-dir", self.folder / "second").client()
        wait_until(lambda: "error" not in client.send("RestoreTableFromBackup", {"TargetTableName": "restored", "BackupArn": backup}), minutes=1)
        wait_until(lambda: client.call("DescribeTable", TableName="restored")["Table"]["TableStatus"] == "ACTIVE", minutes=1)
        self.assertEqual(client.scan(TableName="restored"), [ITEM])
        self.assertFalse((self.folder / "first").exists())

    def test_shares_no_folder_with_a_member(self) -> None:
        self.start(*ANY_PORT, "--data-dir", self.folder).stop()
        self.assertIn("dynamo-local", self.refusal("--data-dir", self.folder, "--listen-address", ADDRESS))
        with Cluster(self.binaries, [ADDRESS], 8) as cluster:
            self.assertIn("member of a cluster", self.refusal("--local", *ANY_PORT, "--data-dir", cluster.nodes[0].data_directory))


if __name__ == "__main__":
    Local.binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(warnings="ignore")
