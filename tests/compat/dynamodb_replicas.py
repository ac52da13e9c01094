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

from harness.aws_tools import REGION, apply_definitions, aws_dynamodb
from harness.dynamodb_client import DYNAMODB_PORT, Json, TableClient, stream_of, table_with
from harness.dynamodb_libraries import make_botocore_importable, require_signatures, signing_client, user
from harness.nodes import Cluster, wait_until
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
        through_us.call("DescribeStream", StreamArn=self.described(through_us)["LatestStreamArn"])
        self.assertIn("has reached another site", through_us.send("DeleteTable", {"TableName": self.table})["message"])
        self.call(self.eu, "UpdateTable", DeletionProtectionEnabled=False)
        self.call(self.eu, "DeleteTable")
        eventually(lambda: not replicas_of(self.us, self.table))
        for operation in ("DeleteTable", "DescribeContinuousBackups"):
            self.assertIn("has reached another site", through_us.send(operation, {"TableName": self.table})["message"])
        self.assertEqual(self.described(through_us)["TableStatus"], "ACTIVE")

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
        for cluster in Replicas.sites.values():
            require_signatures(cluster, user("manager", "read", "write", "manage"), user("replicator", "replicate"))
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
