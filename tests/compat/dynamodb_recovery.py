#!/usr/bin/env python3
"""Tests AWS's operations for backups and point-in-time recovery on three nodes, also through the AWS CLI and OpenTofu.

usage: tests/compat/dynamodb_recovery.py BINARIES [TEST...]

Needs micromamba, which installs OpenTofu and AWS's provider from conda-forge into the cache directory.
"""

from __future__ import annotations

import pathlib
import sys
import tempfile
import time
import unittest
from typing import Any

from harness.aws_tools import apply_definitions, aws_dynamodb
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, attribute_definitions, key_schema, stream_of, table_with
from harness.dynamodb_libraries import make_botocore_importable, require_signatures, signing_client, user
from harness.nodes import Cluster, wait_until

ADDRESSES = [f"127.0.122.{number}" for number in range(1, 4)]
ENDPOINT = f"http://{ADDRESSES[0]}:{DYNAMODB_PORT}"
INVALID, DENIED = "ValidationException", "AccessDeniedException"
OFF = {"PointInTimeRecoveryStatus": "DISABLED"}

DEFINITIONS = """
resource "aws_dynamodb_table" "orders" {
  name         = "planned"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "p"
  attribute {
    name = "p"
    type = "S"
  }
  point_in_time_recovery {
    enabled = true
  }
}
resource "aws_dynamodb_table" "copy" {
  name                   = "planned-copy"
  billing_mode           = "PAY_PER_REQUEST"
  restore_source_name    = aws_dynamodb_table.orders.name
  restore_to_latest_time = true
  point_in_time_recovery {
    enabled                 = true
    recovery_period_in_days = 7
  }
}
"""


def items(version: str, count: int = 40) -> list[Json]:
    return [{"p": {"S": f"é{number}"}, "v": {"S": version}} for number in range(count)]


def recovery(enabled: bool, **more: int) -> Json:
    return {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": enabled, **more}}


class Recovery(unittest.TestCase):
    cluster: Cluster
    folder: str

    def setUp(self) -> None:
        self.node, self.table = signing_client(ADDRESSES[0]), self.id().rpartition(".")[2]
        self.copy, self.url = f"{self.table}-copy", f"file://{self.folder}"
        self.node.create_table(self.table, p="S")
        self.start_log()

    def call(self, operation: str, **request: Any) -> Json:
        return self.node.call(operation, **{"TableName": self.table} | request)

    def assert_refused(self, error: str, text: str, operation: str, **request: Any) -> None:
        answer = self.node.send(operation, {"TableName": self.table} | request)
        self.assertEqual(answer.get("error"), error, answer)
        self.assertIn(text, answer["message"])

    def assert_items(self, table: str, wanted: list[Json], **request: Any) -> None:
        self.assertEqual(*(sorted(each, key=lambda item: item["p"]["S"]) for each in (self.node.scan(TableName=table, **request), wanted)))

    def start_log(self, days: int = 35) -> None:
        self.cluster.administer("backup", "log", self.url, "--days", str(days))
        wait_until(lambda: self.call("DescribeContinuousBackups")["ContinuousBackupsDescription"]["ContinuousBackupsStatus"] == "ENABLED", minutes=2)

    def window(self, **request: Any) -> Json:
        return dict(self.call("DescribeContinuousBackups", **request)["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"])

    def put(self, written: list[Json], table: str = "") -> None:
        for first in range(0, len(written), 25):
            left = {table or self.table: [{"PutRequest": {"Item": item}} for item in written[first : first + 25]]}
            while left:
                left = self.node.call("BatchWriteItem", RequestItems=left).get("UnprocessedItems", {})

    def next_second(self) -> int:
        """Waits for a whole second that separates all earlier writes from all later ones."""
        second = int(time.time() + 0.2) + 1
        wait_until(lambda: time.time() > second + 0.2)
        return second

    def delete_table(self) -> None:
        self.call("DeleteTable")
        wait_until(lambda: self.node.send("DescribeTable", {"TableName": self.table}).get("error") == "ResourceNotFoundException")

    def active(self, table: str) -> Json:
        wait_until(lambda: self.node.send("DescribeTable", {"TableName": table}).get("Table", {}).get("TableStatus") == "ACTIVE", minutes=3)
        return dict(self.call("DescribeTable", TableName=table)["Table"])

    def back_up(self, name: str = "backup", **request: Any) -> str:
        return str(self.call("CreateBackup", BackupName=name, **request)["BackupDetails"]["BackupArn"])

    def available(self, arn: str) -> Json:
        def described() -> Json:
            return dict(self.node.call("DescribeBackup", BackupArn=arn)["BackupDescription"])

        wait_until(lambda: described()["BackupDetails"]["BackupStatus"] == "AVAILABLE", every=0.5, minutes=2)
        return described()

    def test_no_table_is_reported_as_protected_unless_it_is(self) -> None:
        self.assertEqual(self.window(), OFF)
        latest = {"SourceTableName": self.table, "TargetTableName": self.copy, "UseLatestRestorableTime": True}
        self.assert_refused("PointInTimeRecoveryUnavailableException", "not enabled", "RestoreTableToPointInTime", **latest)
        self.assert_refused(INVALID, "less than or equal to 35", "UpdateContinuousBackups", **recovery(True, RecoveryPeriodInDays=36))
        before = time.time()
        self.call("UpdateContinuousBackups", **recovery(True))
        window = self.window()
        self.assertEqual((window["PointInTimeRecoveryStatus"], window["RecoveryPeriodInDays"]), ("ENABLED", 35))
        self.assertTrue(before - 0.1 <= window["EarliestRestorableDateTime"] <= window["LatestRestorableDateTime"] <= time.time() + 1.1, window)

        self.start_log(days=7)
        self.assertEqual(self.window()["RecoveryPeriodInDays"], 7)
        self.assert_refused(INVALID, "dynamoctl backup log", "UpdateContinuousBackups", **recovery(True, RecoveryPeriodInDays=8))
        self.call("UpdateContinuousBackups", **recovery(True))
        self.assertEqual(self.window()["RecoveryPeriodInDays"], 7)
        self.cluster.administer("backup", "log", "--stop")
        self.assertEqual(self.window(), OFF)
        self.assert_refused(INVALID, "dynamoctl backup log", "UpdateContinuousBackups", **recovery(True))
        self.assert_refused(INVALID, "dynamoctl backup log", "CreateBackup", BackupName="backup")
        self.assert_refused("PointInTimeRecoveryUnavailableException", "stopped", "RestoreTableToPointInTime", **latest)

        in_hole = self.next_second()
        self.start_log()
        self.assertGreater(self.window()["EarliestRestorableDateTime"], in_hole)
        self.call("UpdateContinuousBackups", **recovery(False))
        self.assertEqual(self.window(), OFF)

    def test_a_table_goes_back_to_a_second_with_its_present_definition(self) -> None:
        self.call("UpdateContinuousBackups", **recovery(True))
        unindexed = {"p": {"S": "other"}, "v": {"N": "1"}}
        self.put([*items("old"), unindexed])
        self.next_second()
        second = self.next_second()
        self.put(items("new", 60))
        self.call("DeleteItem", Key={"p": unindexed["p"]})
        self.node.add_index(self.table, "by-v", v="S")
        wait_until(lambda: self.node.indexes_are_active(self.table))
        arn = self.call("UpdateTable", DeletionProtectionEnabled=True, **stream_of())["TableDescription"]["TableArn"]
        self.call("UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ttl"})
        self.node.call("TagResource", ResourceArn=arn, Tags=[{"Key": "team", "Value": "shop"}])
        wait_until(lambda: self.window()["LatestRestorableDateTime"] > second, every=0.5, minutes=2)

        restore = {"SourceTableArn": arn, "TargetTableName": self.copy, "RestoreDateTime": second}
        for error, wrong in (
            ("InvalidRestoreTimeException", {"RestoreDateTime": self.window()["EarliestRestorableDateTime"] - 0.001}),
            ("InvalidRestoreTimeException", {"RestoreDateTime": time.time() + 60}), ("InvalidRestoreTimeException", {"RestoreDateTime": -1e300}),
            (INVALID, {"UseLatestRestorableTime": True}), (INVALID, {"RestoreDateTime": None}), (INVALID, {"SourceTableArn": None}),
            (INVALID, {"SourceTableName": "other"}), (INVALID, {"BillingModeOverride": "PROVISIONED"}), (INVALID, {"VectorIndexOverride": []}),
            (INVALID, {"SSESpecificationOverride": {"Enabled": True}}), ("TableAlreadyExistsException", {"TargetTableName": self.table}),
        ):  # fmt: skip
            with self.subTest(wrong):
                self.assert_refused(error, "", "RestoreTableToPointInTime", **restore | wrong)
        begun = self.node.call("RestoreTableToPointInTime", **restore)["TableDescription"]
        summary = {"SourceTableArn": arn, "RestoreDateTime": second}
        self.assertEqual((begun["TableStatus"], begun["RestoreSummary"]), ("CREATING", summary | {"RestoreInProgress": True}))
        copy = self.active(self.copy)
        self.assertEqual(copy["RestoreSummary"], summary | {"RestoreInProgress": False})
        self.assert_items(self.copy, [*items("old"), unindexed])
        wait_until(lambda: len(self.node.scan(TableName=self.copy, IndexName="by-v")) >= len(items("old")), minutes=1)
        self.assert_items(self.copy, items("old"), IndexName="by-v")
        self.assertEqual((copy["DeletionProtectionEnabled"], copy.get("LatestStreamArn"), self.window(TableName=self.copy)), (False, None, OFF))
        self.assertEqual(self.call("DescribeTimeToLive", TableName=self.copy)["TimeToLiveDescription"], {"TimeToLiveStatus": "DISABLED"})
        self.assertEqual(self.node.call("ListTagsOfResource", ResourceArn=copy["TableArn"])["Tags"], [])

    def test_the_latest_time_right_after_switching_on_has_the_earlier_writes(self) -> None:
        self.put(items("old"))
        self.call("UpdateContinuousBackups", **recovery(True))
        self.node.call("RestoreTableToPointInTime", SourceTableName=self.table, TargetTableName=self.copy, UseLatestRestorableTime=True)
        self.active(self.copy)
        self.assert_items(self.copy, items("old"))

    def test_a_table_that_was_deleted_and_created_again_is_restored_to_the_second_before(self) -> None:
        self.call("UpdateContinuousBackups", **recovery(True))
        self.put(items("first"))
        second = self.next_second()
        self.delete_table()
        restore = {"SourceTableName": self.table, "TargetTableName": self.copy, "RestoreDateTime": second}
        self.assert_refused("TableNotFoundException", "dynamoctl backup restore --at", "RestoreTableToPointInTime", **restore)
        self.node.create_table(self.table, p="S")
        self.put(items("second", 60))
        self.call("UpdateContinuousBackups", **recovery(True))
        self.assert_refused("InvalidRestoreTimeException", "dynamoctl backup restore --at", "RestoreTableToPointInTime", **restore)
        self.cluster.administer("backup", "restore", self.url, "--table", self.table, "--at", str(second), "--as", self.copy)
        self.assert_items(self.copy, items("first"))
        self.assert_items(self.table, items("second", 60))
        self.assertEqual(self.window(TableName=self.copy), OFF)

    def test_a_backup_has_none_of_the_migration_that_follows_at_once(self) -> None:
        self.node.add_index(self.table, "by-v", v="S")
        self.put(items("old"))
        arn = self.back_up()
        self.put(items("migrated", 60))
        self.call("DeleteItem", Key={"p": items("old")[0]["p"]})
        self.delete_table()
        described = self.available(arn)
        self.assertEqual(described["SourceTableDetails"]["BillingMode"], "PAY_PER_REQUEST")
        self.assertEqual(described["SourceTableDetails"]["ItemCount"], len(items("old")))
        self.assertGreater(described["BackupDetails"]["BackupSizeBytes"], 0)
        self.assertEqual([index["IndexName"] for index in described["SourceTableFeatureDetails"]["GlobalSecondaryIndexes"]], ["by-v"])
        units = {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}
        self.node.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName=self.table)
        self.node.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName=self.copy, GlobalSecondaryIndexOverride=[],
                       BillingModeOverride="PROVISIONED", ProvisionedThroughputOverride=units)  # fmt: skip
        same, copy = self.active(self.table), self.active(self.copy)
        self.assert_items(self.table, items("old"))
        self.assert_items(self.copy, items("old"))
        self.assertEqual(same["GlobalSecondaryIndexes"][0]["KeySchema"], key_schema("v"))
        self.assertEqual((copy.get("GlobalSecondaryIndexes"), copy["AttributeDefinitions"]), (None, attribute_definitions(p="S")))
        self.assertLessEqual(units.items(), copy["ProvisionedThroughput"].items())
        self.assertEqual(copy["RestoreSummary"]["SourceBackupArn"], arn)
        self.node.call("DeleteBackup", BackupArn=arn)
        for operation in ("DescribeBackup", "DeleteBackup", "RestoreTableFromBackup"):
            self.assert_refused("BackupNotFoundException", arn, operation, BackupArn=arn, TargetTableName="never")

    def test_a_restore_goes_on_after_its_node_is_killed(self) -> None:
        written = items("x" * 500, 20_000)
        self.put(written)
        arn = self.back_up()
        self.available(arn)
        self.node.call("RestoreTableFromBackup", BackupArn=arn, TargetTableName=self.copy)
        self.assert_refused("TableInUseException", self.copy, "RestoreTableFromBackup", BackupArn=arn, TargetTableName=self.copy)
        self.assert_refused("TableInUseException", self.copy, "CreateBackup", TableName=self.copy, BackupName="backup")
        self.assertEqual(self.call("DescribeTable", TableName=self.copy)["Table"]["TableStatus"], "CREATING")
        # Any node may run the restore. The node that took the request stays down.
        first, *others = self.cluster.nodes
        for node in self.cluster.nodes:
            node.kill()
        try:
            self.cluster.restart(others)
            self.node = signing_client(ADDRESSES[1])
            self.active(self.copy)
            self.assert_items(self.copy, written, ConsistentRead=True)
        finally:
            self.cluster.restart([first])

    def test_backups_are_listed_by_pages_and_filters(self) -> None:
        self.node.create_table(self.copy, p="S")
        self.back_up(TableName=self.copy)
        arns = []
        for _ in range(3):
            self.next_second()
            arns.append(self.back_up())

        def listed(**request: Any) -> tuple[list[str], str | None]:
            page = self.call("ListBackups", **request)
            return [summary["BackupArn"] for summary in page["BackupSummaries"]], page.get("LastEvaluatedBackupArn")

        middle = self.call("ListBackups")["BackupSummaries"][1]
        self.assertEqual(listed(Limit=3, TableName=middle["TableArn"], BackupType="ALL"), (arns, None))
        self.assertEqual(listed(Limit=2), (arns[:2], arns[1]))
        self.assertEqual(listed(TimeRangeLowerBound=middle["BackupCreationDateTime"]), (arns[1:], None))
        self.assertEqual(listed(TimeRangeUpperBound=middle["BackupCreationDateTime"]), (arns[:1], None))
        self.assertEqual(listed(BackupType="SYSTEM"), ([], None))
        self.node.call("DeleteBackup", BackupArn=arns[1])
        self.assertEqual(listed(ExclusiveStartBackupArn=arns[1]), (arns[2:], None))
        self.assert_refused(INVALID, "Invalid Backup ARN", "ListBackups", ExclusiveStartBackupArn="x" * 40)

    def test_each_operation_needs_its_permissions(self) -> None:
        self.node.create_table("granted", p="S")
        for table in ("granted", self.table):
            self.call("UpdateContinuousBackups", TableName=table, **recovery(True))
        own, foreign = self.back_up(TableName="granted"), self.back_up()
        self.available(foreign)
        everybody = {"read", "write", "manage", "restorer"}
        latest, target = {"UseLatestRestorableTime": True}, {"TargetTableName": "target"}
        for operation, request, allowed in (
            ("DescribeContinuousBackups", {}, everybody), ("DescribeContinuousBackups", {"TableName": self.table}, set()),
            ("UpdateContinuousBackups", recovery(True), {"manage"}), ("CreateBackup", {"BackupName": "backup"}, {"manage"}),
            ("DescribeBackup", {"BackupArn": own}, everybody), ("DescribeBackup", {"BackupArn": foreign}, set()),
            ("RestoreTableFromBackup", target | {"BackupArn": foreign}, set()),
            ("RestoreTableFromBackup", target | {"BackupArn": own}, {"restorer"}),
            ("RestoreTableFromBackup", {"BackupArn": own, "TargetTableName": "granted"}, set()),
            ("RestoreTableToPointInTime", latest | target | {"SourceTableName": self.table}, set()),
            ("RestoreTableToPointInTime", latest | {"SourceTableName": "granted", "TargetTableName": "granted"}, set()),
            ("RestoreTableToPointInTime", latest | {"SourceTableName": "granted", "TargetTableName": "target2"}, {"restorer"}),
            ("DeleteBackup", {"BackupArn": foreign}, set()),
        ):  # fmt: skip
            for name in everybody:
                error = signing_client(ADDRESSES[0], name).send(operation, {"TableName": "granted"} | request).get("error")
                self.assertEqual(error, None if name in allowed else DENIED, (name, operation, request))
        renamed = foreign.replace(self.table, "granted")
        for name, operation in (("read", "DescribeBackup"), ("manage", "DeleteBackup"), ("restorer", "RestoreTableFromBackup")):
            answer = signing_client(ADDRESSES[0], name).send(operation, target | {"BackupArn": renamed})
            self.assertEqual(answer.get("error"), "BackupNotFoundException", operation)
        reader = signing_client(ADDRESSES[0], "read")
        self.assertEqual([summary["TableName"] for summary in reader.call("ListBackups")["BackupSummaries"]], ["granted"] * 2)
        self.assertEqual(reader.call("ListBackups", TableName=self.table, Limit=1), {"BackupSummaries": []})
        self.active("target")
        for name, error in (("read", DENIED), ("write", DENIED), ("restorer", DENIED), ("manage", None)):
            self.assertEqual(signing_client(ADDRESSES[0], name).send("DeleteBackup", {"BackupArn": own}).get("error"), error, name)

    def test_the_next_plan_of_opentofu_is_empty(self) -> None:
        with tempfile.TemporaryDirectory() as home:
            apply_definitions(DEFINITIONS, ENDPOINT, home)
        self.assertEqual([self.window(TableName=table).get("RecoveryPeriodInDays") for table in ("planned", "planned-copy")], [35, 7])

    def test_the_examples_of_the_aws_cli_work(self) -> None:
        def aws(command: str) -> Any:
            return aws_dynamodb(command.split(), ENDPOINT, self.folder)

        units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
        self.node.call("CreateTable", **table_with("MusicCollection", p="S") | {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units})
        self.put(items("song"), "MusicCollection")
        describe = "describe-continuous-backups --table-name MusicCollection"
        self.assertEqual(aws(describe)["ContinuousBackupsDescription"], {"ContinuousBackupsStatus": "ENABLED", "PointInTimeRecoveryDescription": OFF})
        updated = aws("update-continuous-backups --table-name MusicCollection --point-in-time-recovery-specification PointInTimeRecoveryEnabled=true")
        earliest = updated["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"]
        create = "create-backup --table-name MusicCollection --backup-name MusicCollectionBackup"
        arn, later = (aws(create)["BackupDetails"]["BackupArn"] for _ in range(2))
        self.assertRegex(arn, r"^arn:aws:dynamodb:us-west-2:\d{12}:table/MusicCollection/backup/\d{14}-[0-9a-f]{8}$")
        self.available(arn)
        source = aws(f"describe-backup --backup-arn {arn}")["BackupDescription"]["SourceTableDetails"]
        self.assertEqual((source["KeySchema"], source["ProvisionedThroughput"], source["BillingMode"]), (key_schema("p"), units, "PROVISIONED"))
        in_range = f"--table-name MusicCollection --time-range-lower-bound 1577836800 --time-range-upper-bound {int(time.time()) + 1}"
        for options in ("", "--page-size 1", f"{in_range} --backup-type USER"):
            self.assertEqual([summary["BackupArn"] for summary in aws(f"list-backups {options}")["BackupSummaries"]][-2:], [arn, later])
        token = aws("list-backups --table-name MusicCollection --max-items 1")["NextToken"]
        self.assertEqual(aws(f"list-backups --table-name MusicCollection --starting-token {token}")["BackupSummaries"][0]["BackupArn"], later)
        for target, command in (
            ("MusicCollection2", f"restore-table-from-backup --backup-arn {arn}"),
            ("MusicCollectionRestore", f"restore-table-to-point-in-time --source-table-name MusicCollection --restore-date-time {earliest}"),
        ):
            self.assertTrue(aws(f"{command} --target-table-name {target}")["TableDescription"]["RestoreSummary"]["RestoreInProgress"])
            self.active(target)
            self.assert_items(target, items("song"))
        self.assertEqual(aws(f"delete-backup --backup-arn {arn}")["BackupDescription"]["BackupDetails"]["BackupStatus"], "DELETED")


def main() -> int:
    make_botocore_importable()
    restorer = user("restorer", "read", table="granted")
    restorer["grants"] += [user("restorer", "manage", table=table)["grants"][0] for table in ("target", "target2")]
    binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    with tempfile.TemporaryDirectory() as Recovery.folder, Cluster(binaries, ADDRESSES, 8, WITH_DYNAMODB) as Recovery.cluster:
        require_signatures(Recovery.cluster, restorer, *(user(name, name, table="granted") for name in ("read", "write", "manage")))
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
