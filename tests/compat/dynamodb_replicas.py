#!/usr/bin/env python3
"""Tests the API of global tables on three sites of one node, also through the AWS CLI and OpenTofu.

usage: tests/compat/dynamodb_replicas.py BINARIES [TEST...]

Needs micromamba, which installs OpenTofu and AWS's provider from conda-forge into the cache directory.
"""

from __future__ import annotations

import json
import pathlib
import sys
import tempfile
import unittest
from collections.abc import Callable
from typing import Any

from harness.aws_tools import REGION, apply_definitions, aws_dynamodb, run_tool
from harness.dynamodb_client import DYNAMODB_PORT, Json, TableClient, attribute_definitions, key_schema, stream_of, table_with
from harness.dynamodb_libraries import SECRET, make_botocore_importable, require_signatures, signing_client, user
from harness.nodes import HTTP_PORT, Cluster, wait_until
from harness.replicas import add_replica, loopback_sites, replica_update, replicas_of

US, EU, AP = REGION, "eu-west-1", "ap-south-1"
HOSTS = {US: "127.0.123.1", EU: "127.0.123.2", AP: "127.0.123.3"}
ENDPOINT = f"http://{HOSTS[US]}:{DYNAMODB_PORT}"
INVALID, IN_USE, DENIED = "ValidationException", "ResourceInUseException", "AccessDeniedException"
DEFINITION = """
resource "aws_dynamodb_table" "orders" {
  name             = "planned"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "p"
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"
  attribute {
    name = "p"
    type = "S"
  }
  tags = { team = "shop" }
  ttl {
    enabled        = true
    attribute_name = "until"
  }
%s}
"""
REPLICA = """
  replica {
    region_name    = "%s"
    propagate_tags = true
  }
"""
OWN_RESOURCE = """
resource "aws_dynamodb_table" "orders" {
  name             = "modular"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "p"
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"
  attribute {
    name = "p"
    type = "S"
  }
  lifecycle {
    ignore_changes = [replica]
  }
}
resource "aws_dynamodb_table_replica" "eu" {
  region           = "eu-west-1"
  global_table_arn = aws_dynamodb_table.orders.arn
  tags             = { at = "eu" }
}
"""
KEY = {"p": {"S": "a"}}


def arn_at(site: str, resource: str) -> str:
    return f"arn:aws:dynamodb:{site}:000000000000:table/{resource}"


def requests_for_items(table: str) -> list[tuple[str, Json]]:
    named = {"TableName": table}
    return [
        ("PutItem", named | {"Item": KEY}),
        ("GetItem", named | {"Key": KEY}),
        ("Scan", named),
        ("BatchGetItem", {"RequestItems": {table: {"Keys": [KEY]}}}),
        ("BatchWriteItem", {"RequestItems": {table: [{"DeleteRequest": {"Key": KEY}}]}}),
        ("TransactGetItems", {"TransactItems": [{"Get": named | {"Key": KEY}}]}),
        ("TransactWriteItems", {"TransactItems": [{"Delete": named | {"Key": KEY}}]}),
        ("ExecuteStatement", {"Statement": f'SELECT * FROM "{table}"'}),
        ("ListStreams", named),
        ("DescribeTimeToLive", named),
        ("DescribeTable", named),
    ]


def changes_of(table: str) -> list[tuple[str, Json]]:
    named = {"TableName": table}
    return [
        ("UpdateTable", named | {"DeletionProtectionEnabled": True}),
        ("UpdateTable", replica_update(table, "Create", AP)),
        ("UpdateTimeToLive", named | {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}}),
        ("UpdateContinuousBackups", named | {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}}),
        ("CreateBackup", named | {"BackupName": "nightly"}),
        ("CreateTable", table_with(f"{table}-new", p="S")),
        ("DeleteTable", named),
    ]


def restore_of(arn: str) -> tuple[str, Json]:
    return "RestoreTableToPointInTime", {"SourceTableArn": arn, "TargetTableName": "restored", "UseLatestRestorableTime": True}


def item(key: str, value: str = "value") -> Json:
    return {"p": {"S": key}, "v": {"S": value}}


def client_of(site: str, name: str = "app", region: str = "") -> TableClient:
    return signing_client(HOSTS[site], name, region=region or site)


def eventually(holds: Callable[[], bool]) -> None:
    wait_until(holds, every=0.1, minutes=1)


class Replicas(unittest.TestCase):
    sites: dict[str, Cluster]

    def setUp(self) -> None:
        self.table = self.id().rpartition(".")[2]
        self.us, self.eu, self.ap = map(client_of, (US, EU, AP))
        self.us.call("CreateTable", **table_with(self.table, p="S") | stream_of() | {"Tags": [{"Key": "team", "Value": "shop"}]})

    def call(self, client: TableClient, operation: str, **request: Any) -> Json:
        return client.call(operation, **{"TableName": self.table} | request)

    def described(self, client: TableClient) -> Json:
        """Empty if the site lacks the table."""
        return dict(client.send("DescribeTable", {"TableName": self.table}).get("Table", {}))

    def items_at(self, client: TableClient, **more: str) -> list[Json]:
        return sorted(client.scan(TableName=self.table, **more), key=str)

    def assert_refused(self, client: TableClient, request: Json, kind: str, text: str) -> None:
        answer = client.send("UpdateTable", request)
        self.assertEqual(answer.get("error"), kind, answer)
        self.assertIn(text, answer["message"])

    def assert_misdirected(self, client: TableClient, requests: list[tuple[str, Json]], text: str = "has reached another site") -> None:
        for operation, request in requests:
            with self.subTest(operation):
                answer = client.send(operation, request)
                self.assertEqual(answer.get("error"), INVALID, answer)
                self.assertIn(text, answer["message"])

    def test_a_replica_gets_the_items_and_takes_writes(self) -> None:
        self.call(self.us, "PutItem", Item=item("é"))
        with tempfile.TemporaryDirectory() as home:
            update = ["update-table", "--table-name", self.table, "--replica-updates", json.dumps([{"Create": {"RegionName": EU}}])]
            begun = aws_dynamodb(update, ENDPOINT, home)["TableDescription"]
        self.assertEqual((begun["TableStatus"], begun["GlobalTableVersion"]), ("UPDATING", "2019.11.21"))
        self.assertEqual([(each["RegionName"], each["ReplicaStatus"]) for each in begun["Replicas"]], [(EU, "CREATING")])
        eventually(lambda: self.described(self.us)["TableStatus"] == "ACTIVE")
        self.assertEqual(replicas_of(self.eu, self.table), {US: "ACTIVE"})
        self.assertEqual(self.eu.call("ListTagsOfResource", ResourceArn=self.described(self.eu)["TableArn"])["Tags"], [])
        self.call(self.eu, "DeleteItem", Key={"p": {"S": "é"}})
        self.eu.call("TransactWriteItems", TransactItems=[{"Put": {"TableName": self.table, "Item": item(key)}} for key in "ab"])
        eventually(lambda: self.items_at(self.us) == [item("a"), item("b")])
        for client in (self.us, self.eu):
            self.assertCountEqual([record["eventName"] for record in client.close_and_read_stream(self.table)], ["REMOVE", *["INSERT"] * 3])
        self.assertRegex(self.sites[US].administer("table", "describe", self.table), f"Site +{EU}, ACTIVE: (replicating|comparing), lag ")

    def test_indexes_and_the_ttl_change_at_any_site(self) -> None:
        add_replica(self.us, self.table, EU)
        self.call(self.us, "PutItem", Item=item("kept"))
        self.call(self.us, "PutItem", Item=item("expired") | {"until": {"N": "1790000000"}})
        self.eu.add_index(self.table, "by_value", v="S")
        self.call(self.eu, "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        self.assertEqual(self.call(self.us, "DescribeTimeToLive")["TimeToLiveDescription"]["AttributeName"], "until")
        for client in (self.us, self.eu):
            eventually(lambda: client.indexes_are_active(self.table) and self.items_at(client, IndexName="by_value") == [item("kept")])  # noqa: B023
        self.call(self.us, "UpdateTable", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by_value"}}])
        eventually(lambda: "GlobalSecondaryIndexes" not in self.described(self.eu))

    def test_a_replica_is_deleted_from_either_side_and_returns(self) -> None:
        add_replica(self.us, self.table, EU)
        add_replica(self.eu, self.table, AP)
        self.call(self.ap, "PutItem", Item=item("of ap"))
        self.call(self.ap, "UpdateTable", DeletionProtectionEnabled=True)
        self.assert_refused(self.us, replica_update(self.table, "Delete", AP), INVALID, "protected against deletion")
        self.call(self.ap, "UpdateTable", DeletionProtectionEnabled=False)
        self.us.call("UpdateTable", **replica_update(self.table, "Delete", AP))
        self.assertEqual(self.call(self.us, "DeleteTable")["TableDescription"]["TableStatus"], "DELETING")
        eventually(lambda: not self.described(self.us) and not self.described(self.ap) and "Replicas" not in self.described(self.eu))
        self.assertEqual(self.items_at(self.eu), [item("of ap")])
        self.call(self.eu, "DeleteItem", Key={"p": {"S": "of ap"}})
        self.call(self.eu, "PutItem", Item=item("of eu"))
        add_replica(self.eu, self.table, US)
        self.assertEqual(self.items_at(self.us), [item("of eu")])

    def test_what_is_not_offered_is_refused_by_name(self) -> None:
        create = replica_update(self.table, "Create", EU)
        self.eu.create_table(self.table, p="S")
        for request, kind, text in (
            (create, IN_USE, "has a table"),
            (replica_update(self.table, "Create", US), INVALID, "is this site"),
            (replica_update(self.table, "Create", "sa-east-1"), INVALID, "type share tables"),
            (replica_update(self.table, "Delete", AP), INVALID, "was not found"),
            (replica_update(self.table, "Update", EU), INVALID, "Update"),
            (create | {"MultiRegionConsistency": "STRONG"}, INVALID, "STRONG"),
            (create | {"DeletionProtectionEnabled": True}, INVALID, "cannot be combined"),
            (create | {"ReplicaUpdates": create["ReplicaUpdates"] * 2}, INVALID, "Only one replica"),
            (create | {"ReplicaUpdates": [{}]}, INVALID, "no actions"),
            (create | {"ReplicaUpdates": [{"Create": {"RegionName": EU, "KMSMasterKeyId": "key"}}]}, INVALID, "KMSMasterKeyId"),
        ):
            self.assert_refused(self.us, request, kind, text)
        self.assertNotIn("Replicas", self.described(self.us))

    def test_replicas_need_their_own_permission(self) -> None:
        manager, replicator = client_of(US, "manager"), client_of(US, "replicator")
        create, delete = (replica_update(self.table, action, EU) for action in ("Create", "Delete"))
        change = {"TableName": self.table, "TableClass": "STANDARD"}
        self.assert_refused(manager, create, DENIED, "dynamodb.replicate")
        replicator.call("UpdateTable", **create)
        self.assert_refused(manager, delete, DENIED, "dynamodb.replicate")
        self.assertEqual(manager.send("DeleteTable", {"TableName": self.table}).get("error"), DENIED)
        self.assert_refused(client_of(US, "manager", EU), change, DENIED, "dynamodb.replicate")
        for request in (delete, change):
            self.assert_refused(replicator, request, DENIED, "dynamodb.manage")

    def test_a_request_for_another_region_concerns_that_replica(self) -> None:
        add_replica(self.us, self.table, EU)
        through_us = client_of(US, region=EU)
        self.call(through_us, "UpdateTable", DeletionProtectionEnabled=True)
        self.assertEqual([self.described(each)["DeletionProtectionEnabled"] for each in (self.us, self.eu, through_us)], [False, True, True])
        self.us.call("TagResource", ResourceArn=self.described(self.eu)["TableArn"], Tags=[{"Key": "at", "Value": "eu"}])
        for client, keys in ((self.us, ["team"]), (self.eu, ["at"])):
            self.assertEqual([tag["Key"] for tag in client.call("ListTagsOfResource", ResourceArn=self.described(client)["TableArn"])["Tags"]], keys)
        self.assertIn("has reached another site", through_us.send("DeleteTable", {"TableName": self.table})["message"])
        self.call(self.eu, "UpdateTable", DeletionProtectionEnabled=False)
        self.call(self.eu, "DeleteTable")
        eventually(lambda: not replicas_of(self.us, self.table))
        for operation in ("DeleteTable", "DescribeContinuousBackups"):
            self.assertIn("has reached another site", through_us.send(operation, {"TableName": self.table})["message"])
        self.assertEqual(self.described(through_us)["TableStatus"], "ACTIVE")

    def test_an_arn_of_another_site_does_not_reach_the_table_of_its_name_here(self) -> None:
        arn = arn_at(EU, self.table)
        stream, backup = f"{arn}/stream/2027-01-01T00:00:00.000", f"{arn}/backup/01700000000000-1a2b3c4d"
        others = [
            restore_of(arn),
            ("TagResource", {"ResourceArn": arn, "Tags": [{"Key": "at", "Value": "eu"}]}),
            ("ListBackups", {"TableName": arn}),
            ("DescribeStream", {"StreamArn": stream}),
            ("RestoreTableFromBackup", {"BackupArn": backup, "TargetTableName": "restored"}),
            ("Scan", {"TableName": arn_at(EU, "only-there")}),
        ]
        self.assert_misdirected(self.us, [*requests_for_items(arn), *changes_of(arn), *others])
        for region in (US, "sa-east-1"):
            for operation, request in requests_for_items(arn_at(region, self.table)):
                self.us.call(operation, **request)

    def test_a_signature_for_another_site_serves_items_and_changes_no_table_here(self) -> None:
        through_us = client_of(US, region=EU)
        self.assert_misdirected(through_us, [*changes_of(self.table), restore_of(arn_at(US, self.table))])
        self.assertEqual(through_us.send("CreateTable", table_with(self.table, p="S")).get("error"), IN_USE)
        for operation, request in requests_for_items(self.table):
            through_us.call(operation, **request)
        self.assertEqual(self.described(through_us)["TableArn"], arn_at(US, self.table))
        self.assertEqual({record["awsRegion"] for record in self.us.close_and_read_stream(self.table)}, {US})
        self.assertEqual({record["awsRegion"] for record in through_us.close_and_read_stream(self.table)}, {US})

    def test_a_replica_stands_in_for_items_but_not_for_restores(self) -> None:
        add_replica(self.us, self.table, EU)
        arn = arn_at(EU, self.table)
        for operation, request in requests_for_items(arn):
            self.us.call(operation, **request)
        self.assert_misdirected(self.us, [restore_of(arn), ("DeleteTable", {"TableName": arn})])

    def test_the_stream_that_is_reported_for_a_replica_exists_there(self) -> None:
        add_replica(self.us, self.table, EU)
        through_us = client_of(US, region=EU)
        arn = self.described(through_us)["LatestStreamArn"]
        self.assertEqual(self.eu.call("DescribeStream", StreamArn=arn)["StreamDescription"]["StreamArn"], arn)
        self.assertEqual(through_us.stream(self.table)["StreamArn"], self.described(self.us)["LatestStreamArn"])
        self.assert_misdirected(self.us, [("DescribeStream", {"StreamArn": arn})])

    def test_the_clients_of_a_lost_site_pause_and_then_keep_only_its_global_tables(self) -> None:
        hosts = {US: "127.0.123.4", EU: "127.0.123.5"}
        with loopback_sites(self.sites[US].nodes[0].binaries, {site: [host] for site, host in hosts.items()}, 8) as sites:
            client = signing_client(hosts[US], region=US)
            for name in ("global", "ordinary"):
                client.create_table(name, p="S")
            add_replica(client, "global", EU)
            of_eu = signing_client(hosts[US], region=EU)
            sites[EU].nodes[0].kill()
            self.assertEqual(of_eu.send("DescribeContinuousBackups", {"TableName": "global"}).get("error"), "ServiceUnavailable")
            self.assertIn(int(of_eu.last_headers.get("x-amz-retry-after", 0)), range(500, 1501))
            sites[US].administer("site", "remove", EU)
            for operation, request in requests_for_items(arn_at(EU, "global")):
                of_eu.call(operation, **request)
            self.assert_misdirected(of_eu, [*requests_for_items(arn_at(EU, "ordinary")), restore_of(arn_at(EU, "global"))], "was removed")
            self.assertEqual(of_eu.call("CreateTable", **table_with("new", p="S"))["TableDescription"]["TableArn"], arn_at(US, "new"))

    def test_dynamoctl_stays_at_its_site_whatever_the_region_of_its_environment_is(self) -> None:
        add_replica(self.us, self.table, EU)
        binaries, host = self.sites[EU].nodes[0].binaries, HOSTS[EU]
        with tempfile.TemporaryDirectory() as home:
            (secret := pathlib.Path(home) / "secret").write_text(SECRET)
            keys: list[str | pathlib.Path] = ["--user", "app", "--password-file", secret]
            run_tool([binaries / "dynamoctl", "export", "out", "--table", self.table, "--http", f"{host}:{HTTP_PORT}", *keys], ENDPOINT, home)
            summary = json.loads((pathlib.Path(home) / "out" / "manifest-summary.json").read_text())
        self.assertEqual(summary["tableArn"], arn_at(EU, self.table))

    def test_encryption_needs_encrypted_volumes_at_all_replicas(self) -> None:
        encrypt = {"TableName": self.table, "SSESpecification": {"Enabled": True}}
        add_replica(self.us, self.table, EU)
        add_replica(self.us, self.table, AP)
        self.assert_refused(self.us, encrypt, INVALID, f"At site {AP}")
        self.assertNotIn("SSEDescription", self.described(self.us))
        self.us.call("UpdateTable", **replica_update(self.table, "Delete", AP))
        eventually(lambda: AP not in replicas_of(self.us, self.table))
        self.assertIn("SSEDescription", self.us.call("UpdateTable", **encrypt)["TableDescription"])

    def test_a_new_index_has_the_billing_mode_of_each_site(self) -> None:
        def units_of(client: TableClient, name: str) -> tuple[int, int] | None:
            found = [index["ProvisionedThroughput"] for index in self.described(client).get("GlobalSecondaryIndexes", [])
                     if (index["IndexName"], index["IndexStatus"]) == (name, "ACTIVE")]  # fmt: skip
            return (found[0]["ReadCapacityUnits"], found[0]["WriteCapacityUnits"]) if found else None

        add_replica(self.us, self.table, EU)
        self.call(self.eu, "UpdateTable", BillingMode="PROVISIONED", ProvisionedThroughput={"ReadCapacityUnits": 3, "WriteCapacityUnits": 4})
        self.us.add_index(self.table, "of_us", v="S")
        eventually(lambda: bool(units_of(self.us, "of_us") and units_of(self.eu, "of_us")))
        index = {"IndexName": "of_eu", "KeySchema": key_schema("v"), "Projection": {"ProjectionType": "ALL"},
                 "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 6}}  # fmt: skip
        self.call(self.eu, "UpdateTable", AttributeDefinitions=attribute_definitions(v="S"), GlobalSecondaryIndexUpdates=[{"Create": index}])
        eventually(lambda: bool(units_of(self.us, "of_eu") and units_of(self.eu, "of_eu")))
        self.assertEqual([units_of(self.eu, name) for name in ("of_us", "of_eu")], [(3, 4), (5, 6)])
        self.assertEqual([units_of(self.us, name) for name in ("of_us", "of_eu")], [(0, 0), (0, 0)])

    def test_opentofu_manages_a_replica_as_its_own_resource(self) -> None:
        with tempfile.TemporaryDirectory() as home:
            apply_definitions(OWN_RESOURCE, ENDPOINT, home)
            self.assertEqual(replicas_of(self.us, "modular"), {EU: "ACTIVE"})
            self.assertEqual(self.eu.call("ListTagsOfResource", ResourceArn=arn_at(EU, "modular"))["Tags"], [{"Key": "at", "Value": "eu"}])
            apply_definitions("", ENDPOINT, home)
        eventually(lambda: not any("modular" in client.call("ListTables")["TableNames"] for client in (self.us, self.eu)))

    def test_the_next_plan_of_opentofu_is_empty(self) -> None:
        with tempfile.TemporaryDirectory() as home:
            for regions in ((EU, AP), (AP,)):
                apply_definitions(DEFINITION % "".join(REPLICA % each for each in regions), ENDPOINT, home)
                self.assertEqual(replicas_of(self.us, "planned"), dict.fromkeys(regions, "ACTIVE"))
            arn = self.ap.call("DescribeTable", TableName="planned")["Table"]["TableArn"]
            self.assertEqual(self.ap.call("ListTagsOfResource", ResourceArn=arn)["Tags"], [{"Key": "team", "Value": "shop"}])
            apply_definitions("", ENDPOINT, home)
        eventually(lambda: not any("planned" in client.call("ListTables")["TableNames"] for client in (self.us, self.eu, self.ap)))


def main() -> int:
    make_botocore_importable()
    binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    with loopback_sites(binaries, {site: [host] for site, host in HOSTS.items()}, 8) as Replicas.sites:
        for site in (US, EU):
            Replicas.sites[site].nodes[0].options += ["--volumes-encrypted", "true"]
        for cluster in Replicas.sites.values():
            require_signatures(cluster, user("manager", "read", "write", "manage"), user("replicator", "replicate"))
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
