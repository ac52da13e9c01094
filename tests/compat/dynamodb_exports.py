#!/usr/bin/env python3
"""Exports tables to S3 through AWS's operations and dynamoctl, imports the exports, and reads them with DuckDB.

usage: tests/compat/dynamodb_exports.py BINARIES [TEST...]
"""

from __future__ import annotations

import base64
import concurrent.futures
import hashlib
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from typing import Any

from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient
from harness.dynamodb_libraries import SECRET, make_botocore_importable, require_signatures, signing_client, user
from harness.nodes import ADMIN_PORT, HTTP_PORT, Cluster, wait_until
from harness.s3_service import serve_s3

ADDRESSES = [f"127.0.144.{number}" for number in range(1, 4)]
BUCKET, ACCOUNTS, BALANCE = "backups", 200, 100
INVALID = "ValidationException"


def aws_client(service: str, endpoint: str, key: str, secret: str) -> Any:
    import boto3

    return boto3.client(service, endpoint_url=endpoint, region_name="eu-west-1", aws_access_key_id=key, aws_secret_access_key=secret)


def account(number: int) -> Json:
    return {"id": {"S": f"é{number}"}}


def transfer(table: str, seed: int, ended: threading.Event) -> None:
    client, rng = signing_client(ADDRESSES[seed % len(ADDRESSES)]), random.Random(seed)
    while not ended.is_set():
        amount = rng.randrange(1, 10)
        updates = [{"Update": {"TableName": table, "Key": account(number), "UpdateExpression": "ADD balance :amount",
                               "ExpressionAttributeValues": {":amount": {"N": str(sign * amount)}}}}
                   for number, sign in zip(rng.sample(range(ACCOUNTS), 2), (1, -1), strict=True)]  # fmt: skip
        client.send("TransactWriteItems", {"TransactItems": updates})


class Exports(unittest.TestCase):
    cluster: Cluster
    s3: Any
    dynamodb: Any  # Of boto3, which checks the answers against AWS's model.

    def setUp(self) -> None:
        self.node: TableClient = signing_client(ADDRESSES[0])
        self.table = self.id().rpartition(".")[2]
        self.arn = self.create(self.table)

    def create(self, table: str) -> str:
        self.node.create_table(table, id="S")
        self.node.call("UpdateContinuousBackups", TableName=table, PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True})
        return str(self.node.call("DescribeTable", TableName=table)["Table"]["TableArn"])

    def next_second(self) -> int:
        """Waits for a whole second that separates all earlier writes from all later ones."""
        second = int(time.time() + 0.2) + 1
        wait_until(lambda: time.time() > second + 0.2)
        return second

    def ended(self, arn: str) -> Json:
        wait_until(lambda: self.dynamodb.describe_export(ExportArn=arn)["ExportDescription"]["ExportStatus"] != "IN_PROGRESS", 0.2, minutes=3)
        return dict(self.dynamodb.describe_export(ExportArn=arn)["ExportDescription"])

    def start(self, **request: Any) -> str:
        request = {"TableArn": self.arn, "S3Bucket": BUCKET, "S3Prefix": f"exports/{self.table}"} | request
        return str(self.dynamodb.export_table_to_point_in_time(**request)["ExportDescription"]["ExportArn"])

    def start_increment(self, begin: int, end: int) -> str:
        return self.start(ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification={"ExportFromTime": begin, "ExportToTime": end})

    def read(self, key: str) -> bytes:
        return bytes(self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read())

    def query(self, arn: str, columns: str) -> tuple[Any, ...]:
        """Follows the manifests to the data files."""
        import duckdb

        export = self.ended(arn)
        self.assertEqual(export["ExportStatus"], "COMPLETED", export)
        summary = json.loads(self.read(export["ExportManifest"]))
        self.assertEqual((summary["exportArn"], summary["itemCount"]), (arn, export["ItemCount"]))
        with tempfile.TemporaryDirectory() as folder:
            for number, file in enumerate(map(json.loads, self.read(summary["manifestFilesS3Key"]).splitlines())):
                content = self.read(file["dataFileS3Key"])
                self.assertEqual(base64.b64decode(file["md5Checksum"]), hashlib.md5(content).digest())
                pathlib.Path(folder, f"{number}.json.gz").write_bytes(content)
            return tuple(duckdb.sql(f"SELECT {columns} FROM read_json('{folder}/*.json.gz')").fetchall()[0])

    def ctl(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        with tempfile.NamedTemporaryFile("w") as secret:
            print(SECRET, file=secret, flush=True)
            login = ("--http", f"{ADDRESSES[0]}:{HTTP_PORT}", "--user", "app", "--password-file", secret.name)
            return self.cluster.ctl(*arguments, *login, "--admin", f"{ADDRESSES[0]}:{ADMIN_PORT}")

    def imported(self, prefix: str) -> list[Json]:
        done = self.ctl("import", f"s3://{BUCKET}/{prefix}", "--table", f"{self.table}-copy")
        self.assertEqual(done.returncode, 0, done.stderr)
        return self.items(f"{self.table}-copy")

    def items(self, table: str) -> list[Json]:
        return sorted(self.node.scan(TableName=table, ConsistentRead=True), key=lambda item: item["id"]["S"])

    def test_exports_during_transfers_sum_up_and_import_to_the_table(self) -> None:
        for number in range(ACCOUNTS):
            self.node.call("PutItem", TableName=self.table, Item=account(number) | {"balance": {"N": str(BALANCE)}})
        ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            clients = [pool.submit(transfer, self.table, seed, ended) for seed in range(4)]
            try:
                times = [self.next_second() for _ in range(4)]
                full = [self.start(ExportTime=moment, S3Prefix=f"exports/sums/{moment}") for moment in times]
                sums = [self.query(arn, "count(*), sum(Item.balance.N::INT), count(DISTINCT Item.balance.N) > 1") for arn in full]
            finally:
                ended.set()
            for client in clients:
                client.result()
        self.assertEqual(sums, [(ACCOUNTS, ACCOUNTS * BALANCE, True)] * len(times))

        self.node.call("DeleteItem", TableName=self.table, Key=account(0))
        wanted, last = self.items(self.table), self.next_second()
        self.node.call("DeleteItem", TableName=self.table, Key=account(1))
        parts = [self.start(ExportTime=times[0]), self.start_increment(times[0], times[2]), self.start_increment(times[2], last)]
        self.assertEqual(self.query(parts[1], "sum(NewImage.balance.N::INT - OldImage.balance.N::INT), count(Keys.id.S) > 0"), (0, True))
        self.assertEqual([self.ended(arn)["ExportStatus"] for arn in parts], ["COMPLETED"] * 3)
        self.assertEqual(self.imported(f"exports/{self.table}"), wanted)
        pages = self.dynamodb.list_exports(TableArn=self.arn, MaxResults=2)
        rest = self.dynamodb.list_exports(TableArn=self.arn, NextToken=pages["NextToken"])
        self.assertCountEqual([each["ExportArn"] for each in pages["ExportSummaries"] + rest["ExportSummaries"]], full + parts)

    def test_dynamoctl_exports_a_time_with_all_types(self) -> None:
        item = account(1) | {"l": {"L": [{"NULL": True}, {"M": {"\"\n": {"B": "AP8="}}}]}, "n": {"NS": ["0.001"]}, "t": {"BOOL": False}}
        self.node.call("PutItem", TableName=self.table, Item=item)
        moment = self.next_second()
        self.node.call("PutItem", TableName=self.table, Item=account(2))
        done = self.ctl("export", f"s3://{BUCKET}/exports/{self.table}", "--table", self.table, "--at", str(moment))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.imported(f"exports/{self.table}"), [item])

    def test_a_later_ttl_does_not_reach_the_imported_table(self) -> None:
        self.node.call("PutItem", TableName=self.table, Item=account(1) | {"created": {"N": str(int(time.time()))}})
        moment = self.next_second()
        self.node.call("UpdateTimeToLive", TableName=self.table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "created"})
        self.ended(self.start(ExportTime=moment))
        self.assertEqual(len(self.imported(f"exports/{self.table}")), 1)
        ttl = self.node.call("DescribeTimeToLive", TableName=f"{self.table}-copy")
        self.assertEqual(ttl["TimeToLiveDescription"]["TimeToLiveStatus"], "DISABLED")
        into_own_table = self.ctl("import", f"s3://{BUCKET}/exports/{self.table}")
        self.assertEqual(into_own_table.returncode, 0, into_own_table.stderr)

    def test_refusals_name_their_cause(self) -> None:
        self.node.create_table("unprotected", id="S")
        request = {"TableArn": self.arn, "S3Bucket": BUCKET, "S3Prefix": "exports/refused"}
        self.node.call("ExportTableToPointInTime", **request, ClientToken="token")
        for change, error, cause in (
            ({"S3Prefix": "other"}, INVALID, "export-allowed-urls"),
            ({"S3Prefix": "exports/of-cluster/log/exports"}, INVALID, "own folder"),
            ({"S3Prefix": "exports/blank "}, INVALID, "blank"),
            ({"S3Prefix": "exports/../log"}, INVALID, ""),
            ({"ExportFormat": "ION"}, INVALID, "ION"),
            ({"ExportTime": 1_700_000_000}, "InvalidExportTimeException", "EarliestRestorableDateTime"),
            ({"ExportType": "INCREMENTAL_EXPORT"}, INVALID, "ExportFromTime"),
            ({"TableArn": self.arn.replace(self.table, "unprotected")}, "PointInTimeRecoveryUnavailableException", "not enabled"),
            ({"TableArn": self.arn + "-absent"}, "TableNotFoundException", "absent"),
            ({"ClientToken": "token", "S3Prefix": "exports/other"}, "ExportConflictException", "token"),
        ):
            answer = self.node.send("ExportTableToPointInTime", request | change)
            self.assertEqual(answer.get("error"), error, (change, answer))
            self.assertIn(cause, answer["message"])

    def test_an_export_needs_both_permissions_and_stays_hidden_from_others(self) -> None:
        request = {"TableArn": self.create("granted"), "S3Bucket": BUCKET, "S3Prefix": "exports/granted"}
        for name in ("read", "manage"):
            self.assertEqual(signing_client(ADDRESSES[1], name).send("ExportTableToPointInTime", request).get("error"), "AccessDeniedException")
        arn, other = self.start(), signing_client(ADDRESSES[1], "read")
        self.assertEqual(other.send("DescribeExport", {"ExportArn": arn}).get("error"), "AccessDeniedException")
        self.assertEqual(other.send("DescribeExport", {"ExportArn": arn.replace(self.table, "granted")}).get("error"), "ExportNotFoundException")
        self.assertEqual(other.call("ListExports")["ExportSummaries"], [])

    def test_an_export_to_a_missing_bucket_fails_with_the_cause(self) -> None:
        export = self.ended(self.start(S3Bucket="absent"))
        self.assertEqual(export["ExportStatus"], "FAILED")
        self.assertIn("NoSuchBucket", export["FailureMessage"])


def main() -> int:
    make_botocore_importable()
    binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    options = (*WITH_DYNAMODB, "--export-allowed-urls", f"s3://{BUCKET}/exports,s3://absent")
    with serve_s3() as s3:
        os.environ |= {"AWS_ENDPOINT_URL_S3": s3.url, "AWS_ACCESS_KEY_ID": s3.access_key_id, "AWS_SECRET_ACCESS_KEY": s3.secret_access_key,
                       "AWS_EC2_METADATA_DISABLED": "true"}  # fmt: skip
        Exports.s3 = aws_client("s3", s3.url, s3.access_key_id, s3.secret_access_key)
        Exports.dynamodb = aws_client("dynamodb", f"http://{ADDRESSES[1]}:{DYNAMODB_PORT}", "app", SECRET)
        with Cluster(binaries, ADDRESSES, 8, options) as Exports.cluster:
            require_signatures(Exports.cluster, *(user(name, name, table="granted") for name in ("read", "manage")))
            signing_client(ADDRESSES[0]).create_table("first", id="S")
            Exports.cluster.administer("backup", "log", f"s3://{BUCKET}/exports/of-cluster", "--wait")
            return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
