#!/usr/bin/env python3
"""Tests backups of real nodes beside a bucket that forbids deletes, damaged pins, and the restores of another site.

usage: tests/compat/backup_faults.py BINARIES [TEST...]
"""

from __future__ import annotations

import http.server
import json
import pathlib
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.parse
import urllib.request
from collections.abc import Callable, Sequence

from harness.dynamodb_client import WITH_DYNAMODB, TableClient
from harness.nodes import ADMIN_PORT, HTTP_PORT, PEER_PORT, Node, wait_until

FIRST, SECOND = "127.0.139.1", "127.0.139.2"
SITE_PORT = 8100
EXIT_INCOMPLETE = 3


class UndeletableBucket(http.server.ThreadingHTTPServer):
    """The bucket "backups" of S3, with a policy that denies DeleteObject."""

    def __init__(self) -> None:
        super().__init__((FIRST, 0), BucketRequest)
        self.files: dict[str, bytes] = {}
        # Called after a file is stored, and before the answer.
        self.on_stored: Callable[[str], None] = lambda _: None

    def rounds(self) -> list[str]:
        return [key for key in list(self.files) if "/rounds/" in key]

    def handle_error(self, *_: object) -> None:
        """A killed node breaks its connections."""


class BucketRequest(http.server.BaseHTTPRequestHandler):
    server: UndeletableBucket

    @property
    def key(self) -> str:
        return urllib.parse.urlsplit(self.path).path.removeprefix("/backups/")

    def do_PUT(self) -> None:
        self.server.files[self.key] = self.rfile.read(int(self.headers["Content-Length"]))
        self.server.on_stored(self.key)
        self.answer(200, b"")

    def do_DELETE(self) -> None:
        self.answer(403, b"<Error><Code>AccessDenied</Code></Error>")

    def do_GET(self) -> None:
        if self.key in self.server.files:
            self.answer(200, self.server.files[self.key])
        elif self.key:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        else:
            prefix = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)["prefix"][0]
            keys = "".join(f"<Contents><Key>{key}</Key></Contents>" for key in list(self.server.files) if key.startswith(prefix))
            self.answer(200, f"<ListBucketResult><IsTruncated>false</IsTruncated>{keys}</ListBucketResult>".encode())

    def answer(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class BackupFaults(unittest.TestCase):
    binaries: pathlib.Path

    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dynamo-backup-faults-")))
        self.folder = self.directory / "backups"
        self.folder.mkdir()
        self.url = f"file://{self.folder}"

    def ctl(self, address: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [str(self.binaries / "dynamoctl"), *arguments, "--admin", f"{address}:{ADMIN_PORT}"]
        return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)

    def administer(self, address: str, *arguments: str) -> str:
        done = self.ctl(address, *arguments)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def start_cluster(self, address: str, *options: str, ring: Sequence[str] = ("--partitions", "8"), variables: Sequence[str] = ()) -> Node:
        """Of one node."""
        peer = f"{address}:{PEER_PORT}"
        node = Node(self.binaries, self.directory, address, ["--seeds", peer, "--shards", "1", *WITH_DYNAMODB, *options])
        node.prefix = ["env", *variables]
        node.start()
        self.addCleanup(node.kill)
        wait_until(lambda: self.ctl(address, "cluster", "create", "--members", peer, *ring).returncode == 0, every=0.2, minutes=1)
        wait_until(node.is_ready, minutes=1)
        return node

    def put_order(self, key: str) -> None:
        request = {"TableName": "orders", "Item": {"id": {"S": key}}}
        wait_until(lambda: "error" not in TableClient(FIRST).send("PutItem", request), every=0.2, minutes=1)

    def start_log(self, url: str) -> None:
        TableClient(FIRST).create_table("orders", id="S")
        self.put_order("in the base")
        self.administer(FIRST, "backup", "log", url, "--wait")

    def test_log_goes_on_after_an_interrupted_round_that_cannot_be_deleted(self) -> None:
        bucket = self.enterContext(UndeletableBucket())
        threading.Thread(target=bucket.serve_forever).start()
        self.addCleanup(bucket.shutdown)
        variables = ("AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true", f"no_proxy={FIRST}")
        node = self.start_cluster(FIRST, "--backup-s3-endpoint", f"http://{FIRST}:{bucket.server_port}", variables=variables)
        self.start_log("s3://backups/a")
        killed = threading.Event()

        def kill_in_round(key: str) -> None:
            if "/rounds/" in key and not killed.is_set():
                node.kill()
                killed.set()

        bucket.on_stored = kill_in_round
        self.assertTrue(killed.wait(60))
        rounds = len(bucket.rounds())
        node.start()
        wait_until(node.is_ready, minutes=1)
        self.put_order("after the restart")
        wait_until(lambda: len(bucket.rounds()) > rounds, minutes=1)
        self.administer(FIRST, "backup", "log", "s3://backups/a", "--wait")
        self.administer(FIRST, "backup", "restore", "s3://backups/a", "--at", "latest", "--table", "orders", "--as", "copy")
        self.assertEqual(len(TableClient(FIRST).scan(TableName="copy", ConsistentRead=True)), 2)

    def test_verify_reads_each_pin_and_what_it_needs(self) -> None:
        self.start_cluster(FIRST)
        self.start_log(self.url)
        client = TableClient(FIRST)
        arn = client.call("CreateBackup", TableName="orders", BackupName="pinned")["BackupDetails"]["BackupArn"]
        wait_until(lambda: client.call("DescribeBackup", BackupArn=arn)["BackupDescription"]["BackupDetails"]["BackupStatus"] == "AVAILABLE")
        pinned_files = [next(self.folder.glob("log/pins/*")), next(self.folder.glob("log/packs/*/[0-9]*"))]
        # A new start makes a full base, so that only the pin needs the first one.
        self.administer(FIRST, "backup", "log", "--stop", "--yes")
        self.administer(FIRST, "backup", "log", self.url, "--wait")
        self.administer(FIRST, "backup", "verify", self.url)
        for file in pinned_files:
            with self.subTest(file=file.relative_to(self.folder)):
                sound = file.read_bytes()
                file.write_bytes(sound[:-1] + bytes([sound[-1] ^ 1]))
                verified = self.ctl(FIRST, "backup", "verify", self.url)
                file.write_bytes(sound)
                self.assertEqual(verified.returncode, EXIT_INCOMPLETE, verified.stdout)
                self.assertIn(file.name, verified.stdout)

    def share_a_type_of_objects(self) -> None:
        """The sites are eu at FIRST, and ap at SECOND."""
        certificates = self.directory / "sites"
        for site in ("eu", "ap"):
            self.administer(FIRST, "site", "certificates", site, "--folder", str(certificates))
        self.start_cluster(FIRST, "--tls-site-folder", str(certificates / "eu"))
        self.administer(FIRST, "site", "add", "ap", f"{SECOND}:{SITE_PORT}")
        self.start_cluster(SECOND, "--tls-site-folder", str(certificates / "ap"), ring=("--like", f"{FIRST}:{SITE_PORT}"))
        for address in (FIRST, SECOND):
            self.administer(address, "type", "create", "shared", "--n", "1")
            self.administer(address, "type", "share", "shared", "--sites", "eu,ap")
        for address in (FIRST, SECOND):
            self.administer(address, "site", "status", "--wait")

    @staticmethod
    def post(address: str, path: str) -> None:
        request = urllib.request.Request(f"http://{address}:{HTTP_PORT}{path}", b"1", {"Content-Type": "application/json"})
        urllib.request.urlopen(request, timeout=60).close()

    def test_restores_of_another_site_do_not_enlarge_an_unshared_counter(self) -> None:
        self.share_a_type_of_objects()
        self.post(SECOND, "/types/shared/buckets/b/keys/k")
        self.administer(SECOND, "backup", "create", self.url)
        self.administer(SECOND, "site", "status", "--wait")
        self.administer(FIRST, "type", "create", "own", "--n", "1", "--datatype", "counter")
        (measured := self.directory / "measured").mkdir()

        def count_and_measure() -> int:
            self.post(FIRST, "/types/own/buckets/b/datatypes/n")
            self.administer(FIRST, "backup", "create", f"file://{measured}")
            return int(json.loads(self.administer(FIRST, "backup", "list", f"file://{measured}", "-o", "json"))["backups"][-1]["bytes"])

        count_and_measure()
        before = count_and_measure()
        self.administer(SECOND, "backup", "restore", self.url, "--type", "shared")
        bytes_of_an_actor = 8
        self.assertLess(count_and_measure() - before, bytes_of_an_actor)


if __name__ == "__main__":
    BackupFaults.binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(warnings="ignore")  # The clients of the harness leave their connections open.
