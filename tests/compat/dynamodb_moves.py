#!/usr/bin/env python3
"""Tests import --follow, export --follow and compare between two nodes, of which one may behave as AWS.

usage: tests/compat/dynamodb_moves.py BINARIES [TEST...]
"""

from __future__ import annotations

import contextlib
import itertools
import json
import pathlib
import sys
import tempfile
import time
import unittest

from harness.aws_proxy import AwsProxy, like_aws
from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient, stream_of, table_with
from harness.moves import Command, end_stream, url_of
from harness.nodes import HTTP_PORT, Cluster, wait_until
from harness.triggers import set_shards

SOURCE, STORE, AWS, FORGETFUL = (f"127.0.143.{number}" for number in range(11, 15))


def key_of(number: int) -> Json:
    return {"id": {"N": str(number)}}


def item_of(number: int, text: str = "first") -> Json:
    return key_of(number) | {"text": {"S": text}, "tags": {"SS": ["a", "b"]}}


class Moves(unittest.TestCase):
    binaries: pathlib.Path
    source_cluster: Cluster
    proxy: AwsProxy

    def setUp(self) -> None:
        self.source, self.store = TableClient(SOURCE), TableClient(STORE)
        self.table = self.id().rpartition(".test_")[2]
        self.url = f"{self.proxy.url}/{self.table}"

    def create(self, view: str = "NEW_IMAGE", items: int = 200, table: str = "") -> None:
        self.source.call("CreateTable", **table_with(table or self.table, id="N"), **(stream_of(view) if view else {}))
        for number in range(items):
            self.source.call("PutItem", TableName=table or self.table, Item=item_of(number))

    def change(self, client: TableClient, text: str) -> None:
        """Overwrites, deletes, deletes and creates again, and adds items."""
        for number in range(0, 300, 3):
            client.call("DeleteItem", TableName=self.table, Key=key_of(number + len(text) % 2))
            client.call("PutItem", TableName=self.table, Item=item_of(number // 2 * 2, text))

    def ctl(self, *arguments: str) -> Command:
        command = Command(self.binaries, STORE, *arguments, credentials=self.proxy.environment)
        self.addCleanup(command.kill)
        return command

    def items(self, client: TableClient, table: str = "") -> list[str]:
        return sorted(json.dumps(item, sort_keys=True) for item in client.scan(TableName=table or self.table, ConsistentRead=True))

    def await_equal(self, command: Command, table: str = "") -> None:
        def is_equal() -> bool:
            self.assertIsNone(command.process.poll(), command.errors())
            exists = (table or self.table) in self.store.call("ListTables")["TableNames"]
            return exists and self.items(self.store, table) == self.items(self.source, table)

        wait_until(is_equal, minutes=1)

    def assert_ends_equal(self, command: Command, leader: TableClient) -> None:
        end_stream(leader, self.table)
        self.assertEqual(command.wait(), 0, command.errors())
        self.assertEqual(self.items(self.store), self.items(self.source))

    def assert_fails(self, command: Command, cure: str) -> None:
        self.assertNotEqual(command.wait(), 0)
        self.assertIn(cure, command.errors())

    def ttl_status(self) -> str:
        return str(self.store.call("DescribeTimeToLive", TableName=self.table)["TimeToLiveDescription"]["TimeToLiveStatus"])

    def test_there_and_back(self) -> None:
        self.create()
        self.source.add_index(self.table, "by_text", text="S")
        self.source.call("UpdateTimeToLive", TableName=self.table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        there = self.ctl("import", self.url, "--follow")
        self.await_equal(there)
        set_shards(self.source.call, self.table, 4)
        self.change(self.source, "second")
        self.assertEqual(self.ttl_status(), "DISABLED")
        self.assert_fails(self.ctl("export", self.url, "--follow", "--changes-only"), "has not ended")
        self.assert_fails(self.ctl("import", self.url), "is being moved here")
        self.assert_ends_equal(there, self.source)
        self.assertIn(self.ttl_status(), ("ENABLING", "ENABLED"))
        self.assertEqual(len(self.store.scan(TableName=self.table, IndexName="by_text")), len(self.items(self.source)))

        self.change(self.store, "third")
        written = self.items(self.store)
        self.assertEqual(self.ctl("import", self.url, "--follow", "--existing", "replace").wait(), 0)
        self.assert_fails(self.ctl("compare", self.url, "--repair"), "--repair-remote")
        self.assert_fails(self.ctl("import", self.url, "--existing", "replace"), "would undo the application's writes")
        back = self.ctl("export", self.url, "--follow", "--changes-only")
        self.await_equal(back)
        self.assertEqual(self.items(self.source), written)
        self.change(self.store, "fourth")
        self.assert_ends_equal(back, self.store)

    def test_stream_of_keys_and_a_table_with_other_items(self) -> None:
        self.create("KEYS_ONLY")
        self.store.create_table(self.table, id="N")
        for number in (1, 1000):
            self.store.call("PutItem", TableName=self.table, Item=item_of(number, "old"))
        self.assert_fails(self.ctl("import", self.url, "--follow"), "--existing replace")
        self.assertNotIn(f"{self.table}.move", self.store.call("ListTables")["TableNames"])
        move = self.ctl("import", self.url, "--follow", "--existing", "replace")
        self.await_equal(move)
        self.change(self.source, "second")
        self.assert_ends_equal(move, self.source)

    def test_killed_copy_goes_on_where_it_was(self) -> None:
        self.create(items=1000)
        move = self.ctl("import", self.url, "--follow", "--rate", "100")
        copied = move.await_line(lambda line: line["copied"] > 0)["copied"]
        self.assertLess(copied, 1000)
        move.kill()
        self.change(self.source, "second")
        end_stream(self.source, self.table)
        again = self.ctl("import", self.url, "--follow")
        self.assertEqual(again.wait(), 0, again.errors())
        self.assertGreater(again.lines()[0]["copied"], 0)
        self.assertEqual(self.items(self.store), self.items(self.source))

    def test_several_tables(self) -> None:
        for table in ("shop-a", "shop-b", "shop-c", "shoe"):
            self.create(items=30, table=table)
        self.assert_fails(self.ctl("import", self.proxy.url, "--follow", "--tables", "shop-*,shoes"), "matches shoes")
        move = self.ctl("import", self.proxy.url, "--follow", "--tables", "shop-*")
        for table in ("shop-a", "shop-b", "shop-c"):
            self.await_equal(move, table)
            end_stream(self.source, table)
        self.assertEqual(move.wait(), 0, move.errors())
        self.assertNotIn("shoe", self.store.call("ListTables")["TableNames"])
        back = self.ctl("export", self.proxy.url, "--follow", "--changes-only", "--tables", "shop-*")
        self.store.call("DeleteItem", TableName="shop-b", Key=key_of(1))
        self.await_equal(back, "shop-b")

    def test_table_without_a_stream_is_refused(self) -> None:
        self.create(view="", items=1)
        self.assert_fails(self.ctl("import", self.url, "--follow"), "--stream-specification StreamEnabled=true")
        self.assertNotIn(self.table, self.store.call("ListTables")["TableNames"])

    def test_stream_that_was_enabled_again_is_a_gap(self) -> None:
        self.create()
        move = self.ctl("import", url_of(SOURCE, self.table), "--follow")
        self.await_equal(move)
        move.kill()
        end_stream(self.source, self.table)
        self.change(self.source, "second")
        wait_until(lambda: "error" not in self.source.send("UpdateTable", {"TableName": self.table} | stream_of()))
        move.restart()
        self.assert_fails(move, "--existing replace")

    def test_trimmed_stream_needs_a_new_copy(self) -> None:
        self.enterContext(Cluster(self.binaries, [FORGETFUL], 8, (*WITH_DYNAMODB, "--stream-retention-ms", "3000")))
        self.source, url = TableClient(FORGETFUL), url_of(FORGETFUL, self.table)
        self.create()
        move = self.ctl("import", url, "--follow")
        self.await_equal(move)
        move.kill()
        (iterator,) = self.source.iterators(self.table, "LATEST")
        self.change(self.source, "second")
        wait_until(lambda: self.source.send("GetRecords", {"ShardIterator": iterator}).get("error") == "TrimmedDataAccessException", every=0.5)
        for _ in range(2):
            move.restart()
            self.assert_fails(move, "--existing replace")
        move = self.ctl("import", url, "--follow", "--existing", "replace")
        self.await_equal(move)
        self.assert_ends_equal(move, self.source)

    def test_item_that_does_not_fit_an_index_forbids_success(self) -> None:
        self.create()
        self.store.create_table(self.table, id="N")
        self.store.add_index(self.table, "by_text", text="S")
        move = self.ctl("import", self.url, "--follow")
        self.await_equal(move)
        self.source.call("PutItem", TableName=self.table, Item=key_of(7) | {"text": {"N": "7"}})
        end_stream(self.source, self.table)
        self.assert_fails(move, "correct each in the source")
        self.source.call("PutItem", TableName=self.table, Item=item_of(7, "corrected"))
        move.restart()
        self.assertEqual(move.wait(), 0, move.errors())
        self.assertEqual(self.items(self.store), self.items(self.source))

    def test_from_exports_needs_a_stream_that_is_older(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.source_cluster.administer("backup", "log", f"file://{self.enterContext(tempfile.TemporaryDirectory())}")
        self.create(view="")
        export = ("export", f"file://{folder}", "--table", self.table, "--http", f"{SOURCE}:{HTTP_PORT}", "--admin", f"{SOURCE}:8091")
        wait_until(lambda: self.source_cluster.ctl(*export).returncode == 0, every=0.5, minutes=1)
        self.source.call("UpdateTable", TableName=self.table, **stream_of())
        self.change(self.source, "second")
        self.create(items=1, table="another")
        self.assert_fails(self.ctl("import", folder, "--follow-from", f"{self.proxy.url}/another"), "no export of a point in time of the table")
        self.assertNotIn("another", self.store.call("ListTables")["TableNames"])
        move = self.ctl("import", folder, "--follow-from", self.url)
        self.assert_fails(move, "add an incremental export")
        self.proxy.stream_age_seconds = 3600
        self.addCleanup(setattr, self.proxy, "stream_age_seconds", 0)
        move.restart()
        self.await_equal(move)
        self.assert_ends_equal(move, self.source)

    def test_compare_names_and_repairs_each_difference(self) -> None:
        self.create(view="")
        self.assertEqual(self.ctl("import", self.url).wait(), 0)
        compare = ("compare", self.url, "--settle-seconds", "0")
        self.assertEqual(self.ctl(*compare).wait(), 0)
        self.store.call("DeleteItem", TableName=self.table, Key=key_of(1))
        self.store.call("PutItem", TableName=self.table, Item=item_of(2, "other"))
        for number in (1000, 1001):
            self.store.call("PutItem", TableName=self.table, Item=item_of(number))
        found = self.ctl(*compare)
        planted = [("missing", key_of(1)), ("unequal", key_of(2)), ("surplus", key_of(1000)), ("surplus", key_of(1001))]
        self.assertCountEqual(found.differences(), planted)
        self.assertEqual(found.wait(), 1)
        repeated = self.ctl("import", self.url, "--existing", "replace")
        self.assertEqual(repeated.wait(), 0)
        self.assertIn("2 more than the source", repeated.errors())
        self.assertEqual(self.ctl(*compare, "--repair").wait(), 0)
        self.assertEqual(self.items(self.store), self.items(self.source))

    def test_compare_cannot_judge_a_key_that_keeps_changing(self) -> None:
        self.create(view="", items=3)
        self.assertEqual(self.ctl("import", self.url).wait(), 0)
        self.source.call("PutItem", TableName=self.table, Item=item_of(1, "other"))
        compare = self.ctl("compare", self.url, "--settle-seconds", "1")
        versions = itertools.count()
        deadline = time.monotonic() + 60
        while compare.process.poll() is None:
            self.assertLess(time.monotonic(), deadline, "compare does not end")
            self.source.call("PutItem", TableName=self.table, Item=item_of(1, str(next(versions))))
        self.assertEqual(compare.differences(), [("changing", key_of(1))])
        self.assertEqual(compare.wait(), 3)

    def test_compare_knows_indexes_and_expiry(self) -> None:
        self.create(view="", items=0)
        self.store.create_table(self.table, id="N")
        self.source.add_index(self.table, "by_text", text="S")
        self.store.call("UpdateTimeToLive", TableName=self.table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        for number, until in enumerate((int(time.time()) - 60, 0)):  # The second time is too old to expire.
            self.source.call("PutItem", TableName=self.table, Item=key_of(number) | {"until": {"N": str(until)}})
        wanted = [("index", "by_text"), ("ttl", {"remote": "", "store": "until"}), ("missing", key_of(1))]
        self.assertEqual(self.ctl("compare", self.url, "--settle-seconds", "0").differences(), wanted)


def main() -> int:
    Moves.binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    with contextlib.ExitStack() as stack:
        Moves.source_cluster = stack.enter_context(Cluster(Moves.binaries, [SOURCE], 8, WITH_DYNAMODB))
        stack.enter_context(Cluster(Moves.binaries, [STORE], 16, WITH_DYNAMODB))
        Moves.proxy = stack.enter_context(like_aws(AWS, SOURCE, trouble=0.1))
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
