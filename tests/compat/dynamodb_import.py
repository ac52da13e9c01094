#!/usr/bin/env python3
"""Tests the import and export of tables on three nodes, with Dynoxide as the running source.

usage: tests/compat/dynamodb_import.py BINARIES [TEST...]
"""

from __future__ import annotations

import base64
import gzip
import hashlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from dynamodb_differential import normal
from dynamodb_requests import Requests
from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient, table_with
from harness.dynamodb_peers import dynoxide, serving
from harness.nodes import HTTP_PORT, Cluster, wait_until

*ADDRESSES, SOURCE = (f"127.0.74.{number}" for number in range(1, 5))


def item(number: int, text: str = "é") -> Json:
    return {"id": {"N": str(number)}, "text": {"S": text}}


def write_export(folder: pathlib.Path, *files: list[Json], **summary: str) -> pathlib.Path:
    """As AWS lays it out. Returns the folder of the data."""
    data = (folder.parent if summary.get("exportType") == "INCREMENTAL_EXPORT" else folder) / "data"
    for each in (folder, data):
        each.mkdir(parents=True, exist_ok=True)
    listed = []
    for number, records in enumerate(files):
        name = f"{folder.name}-{number}.json.gz" if data.parent != folder else f"{number}.json.gz"
        (data / name).write_bytes(packed := gzip.compress("".join(f"{json.dumps(record)}\n" for record in records).encode()))
        md5 = base64.b64encode(hashlib.md5(packed).digest()).decode()
        listed.append(json.dumps({"itemCount": len(records), "md5Checksum": md5, "dataFileS3Key": f"AWSDynamoDB/data/{name}"}))
    (folder / "manifest-files.json").write_text("\n".join(listed))
    (folder / "manifest-summary.json").write_text(json.dumps({"itemCount": sum(map(len, files)), "outputFormat": "DYNAMODB_JSON"} | summary))
    return data


class Transfers(unittest.TestCase):
    cluster: Cluster

    def setUp(self) -> None:
        self.node, self.table = TableClient(ADDRESSES[1]), self.id().rpartition(".")[2]
        self.node.create_table(self.table, id="N")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def ctl(self, *arguments: object, code: int = 0) -> str:
        done = self.cluster.ctl(*map(str, arguments), "--http", f"{ADDRESSES[0]}:{HTTP_PORT}")
        self.assertEqual(done.returncode, code, done)
        return (done.stderr + done.stdout).strip()

    def load(self, *options: str, below: str = "", code: int = 0) -> str:
        return self.ctl("import", self.folder / below, "--table", self.table, *options, code=code)

    def test_a_full_and_an_incremental_export_give_the_table(self) -> None:
        write_export(self.folder / "AWSDynamoDB" / "1", [{"Item": item(number)} for number in range(60)], [])
        self.assertEqual(self.load(), "Imported 60 items")
        changes = [{"Keys": {"id": {"N": "0"}}, "OldImage": item(0)}, {"Keys": {"id": {"N": "1"}}, "NewImage": item(1, "new")}]
        write_export(self.folder / "AWSDynamoDB" / "2", changes, exportType="INCREMENTAL_EXPORT")
        self.assertIn("several exports", self.load(code=1))
        self.assertRegex(self.load(below="AWSDynamoDB/2"), "(?s)order cannot be checked.*Imported 1 item; 1 deleted$")
        self.assertCountEqual(self.node.scan(TableName=self.table), [item(1, "new"), *map(item, range(2, 60))])
        self.assertRegex(self.load(below="AWSDynamoDB/1"), '(?s)item {"id":{"N":"1"}} has .*Imported 1 item; 58 already existed; 1 has another value')

    def write_window(self, name: str, since: str | None, until: str, *items: Json, source: str = "one") -> pathlib.Path:
        """A full export without `since`. The times are HH:MM."""
        begin, end = (f"2026-01-14T{clock}:00.000Z" for clock in (since, until))
        if since is None:
            return write_export(self.folder / name, [{"Item": each} for each in items], exportTime=end, tableId=source)
        changes = [{"Keys": {"id": each["id"]}, "NewImage": each} for each in items]
        return write_export(self.folder / name, changes, exportType="INCREMENTAL_EXPORT", exportFromTime=begin, exportToTime=end, tableId=source)

    def test_a_chain_is_checked_first_and_imported_in_the_order_of_its_times(self) -> None:
        self.write_window("1", None, "10:00", item(1, "first"), item(2))
        self.write_window("2", "10:30", "11:00", item(1, "third"))
        self.assertRegex(self.load(code=1), "gap .* from 2026-01-14T10:00:00.000Z to 2026-01-14T10:30")
        (self.write_window("3", "10:00", "10:30", item(1, "second")) / "3-0.json.gz").unlink()
        self.assertIn("it is missing", self.load(code=1))
        self.assertEqual(self.node.scan(TableName=self.table), [])
        self.write_window("3", "10:00", "10:30", item(1, "second"), item(3))
        self.assertEqual(json.loads(self.load("-o", "json").splitlines()[-1]), {"written": 5, "unchanged": 0, "kept": 0, "failed": 0})
        self.node.call("PutItem", TableName=self.table, Item=item(1, "of the application"))
        self.assertRegex(self.load(), "(?s)skipping 3 exports.*Imported 0 items$")
        for below in "132":
            self.assertIn("skipping 1 export", self.load(below=below))
        self.assertIn(item(1, "of the application"), self.node.scan(TableName=self.table))
        self.assertNotIn("skipping", self.load("--existing", "replace"))
        self.assertCountEqual(self.node.scan(TableName=self.table), [item(1, "third"), item(2), item(3)])
        for number in (1, 2, 3):
            self.node.call("DeleteItem", TableName=self.table, Key={"id": item(number)["id"]})
        self.assertEqual(self.load().splitlines()[-1], "Imported 5 items")

    def test_a_chain_stops_at_a_damaged_export_and_resumes_there(self) -> None:
        self.write_window("1", None, "10:00", item(1))
        (self.write_window("2", "10:00", "10:30", item(2)) / "2-0.json.gz").write_bytes(b"")
        self.write_window("3", "10:30", "11:00", item(3))
        self.assertIn("later exports were not imported", self.load(code=1))
        self.assertIn("gap", self.load(below="3", code=1))
        self.write_window("2", "10:00", "10:30", item(2))
        self.assertRegex(self.load(), "(?s)skipping 1 export.*Imported 2 items$")

    def test_separate_imports_keep_their_order_unless_the_user_insists(self) -> None:
        self.write_window("other/1", "10:00", "10:30", item(9), source="two")
        self.write_window("chain/1", None, "10:00", item(1))
        self.write_window("chain/3", "10:30", "11:00", item(1, "third"))
        self.assertIn("different source tables", self.load(code=1))
        for printed in ("Imported 1 item", "Imported 0 items; 1 already existed"):
            self.assertEqual(self.load(below="chain/1"), printed)
        self.assertIn("another source table", self.load(below="other", code=1))
        self.assertIn("gap", self.load(below="chain/3", code=1))
        self.assertEqual(self.load("--ignore-order", below="chain/3").count("gap"), 1)
        self.write_window("chain/2", "10:00", "10:30", item(1, "second"), item(2))
        for below in ("chain/2", "chain/3", "chain"):
            self.assertRegex(self.load(below=below), "(?s)skipping.* state of 2026-01-14T11:00.*Imported 0 items$")
        self.assertRegex(self.load("--ignore-order", below="chain"), "state of 2026-01-14T11:00.* goes back in time")
        self.assertCountEqual(self.node.scan(TableName=self.table), [item(1, "third"), item(2)])
        self.write_window("overlap/4", "10:59", "11:30", item(4))
        self.assertIn("in the overlap", self.load(below="overlap"))

    def test_a_chain_overwrites_nothing_after_a_tool_has_removed_the_tag(self) -> None:
        self.write_window("1", None, "10:00", item(1, "first"))
        self.write_window("2", "10:00", "10:30", item(1, "second"))
        self.load()
        self.node.call("PutItem", TableName=self.table, Item=item(1, "of the application"))
        arn = self.node.call("DescribeTable", TableName=self.table)["Table"]["TableArn"]
        self.node.call("UntagResource", ResourceArn=arn, TagKeys=["dynamo:imported-until"])
        for below in ("", "", "2"):
            self.assertIn("no note of an import", self.load(below=below, code=1))
        self.assertEqual(self.node.scan(TableName=self.table), [item(1, "of the application")])
        self.load("--ignore-order", below="2")
        self.assertEqual(self.node.scan(TableName=self.table), [item(1, "second")])

    def test_a_chain_resumes_within_its_full_export(self) -> None:
        self.write_window("1", None, "10:00", item(1), {"id": {"S": "of another type"}})
        self.write_window("2", "10:00", "10:30", item(3))
        self.assertIn("later exports were not imported", self.load(code=1))
        self.write_window("1", None, "10:00", item(1), item(2))
        self.load()
        self.assertCountEqual(self.node.scan(TableName=self.table), map(item, (1, 2, 3)))

    def test_a_time_that_cannot_be_read_gets_a_warning(self) -> None:
        write_export(self.folder, [{"Item": item(1)}], exportTime="14 January 2026")
        self.assertIn('the exportTime "14 January 2026"', self.load())

    def test_a_table_without_room_for_a_tag_is_imported_with_a_warning(self) -> None:
        arn = self.node.call("DescribeTable", TableName=self.table)["Table"]["TableArn"]
        self.node.call("TagResource", ResourceArn=arn, Tags=[{"Key": str(number), "Value": ""} for number in range(50)])
        self.write_window("1", None, "10:00", item(1))
        self.write_window("2", "10:00", "10:30", item(2))
        self.assertEqual(self.load().count("cannot be checked"), 1)
        self.assertIn("cannot be checked", self.load(below="2"))

    def test_an_export_goes_to_its_own_table_or_says_that_it_does_not(self) -> None:
        write_export(self.folder, [{"Item": item(1)}], tableArn=f"arn:aws:dynamodb:eu-west-1:1:table/{self.table}")
        self.assertEqual(self.ctl("import", self.folder), "Imported 1 item")
        self.node.create_table("renamed", id="N")
        self.assertIn(f"of table {self.table} into table renamed", self.ctl("import", self.folder, "--table", "renamed"))

    def test_each_item_is_copied_or_named_and_counted(self) -> None:
        wrong = [{"Item": {"id": {"S": "seven"}}}, {"Item": item(8, "x" * 500_000)}, {"Other": {}}, {"Item": item(9) | {"b": {"B": "?"}}}]
        data = write_export(self.folder, [{"Item": item(1)}, *wrong, {"Item": item(2)}], [{"Item": item(3)}] * 5, [{"Item": item(4)}])
        (data / "1.json.gz").write_bytes(b"")
        (data / "2.json.gz").unlink()
        for existing in ("keep", "replace"):
            printed = self.load("--existing", existing, code=1)
            for part in (
                'line 2: item {"id":{"S":"seven"}}',
                "line 3",
                "line 4",
                "line 5",
                "its checksum",
                "2.json.gz",
                "Imported 2 items; 10 failed",
            ):
                self.assertIn(part, printed)
            self.assertCountEqual(self.node.scan(TableName=self.table), [item(1), item(2)])

    def test_foreign_files_and_an_incomplete_export_are_not_passed_over(self) -> None:
        (self.folder / "table-definition.json").write_text("{}")
        self.assertIn("not empty", self.ctl("export", self.folder, "--table", self.table, code=1))
        for name in "12":
            write_export(self.folder / name, [{"Item": item(1)}])
        (self.folder / "2" / "manifest-summary.json").unlink()
        self.assertIn("2/manifest-summary.json", self.load(code=1))

    def test_a_stopped_import_counts_all_that_it_leaves(self) -> None:
        write_export(self.folder, [{"Item": {"other": {"N": str(number)}}} for number in range(3000)])
        printed = self.load(code=1)
        self.assertIn("Imported 0 items; 3000 failed", printed)
        self.assertLess(printed.count("\n"), 110)

    def test_a_single_file_is_refused_with_what_a_table_takes(self) -> None:
        packed = write_export(self.folder, [{"Item": item(1)}]) / "0.json.gz"
        (lines := self.folder / "0.json").write_bytes(gzip.decompress(packed.read_bytes()))
        (scan := self.folder / "scan.json").write_text(json.dumps({"Items": [item(1)]}, indent=4))
        (rows := self.folder / "rows.csv").write_text("id,text\n1,a\n")
        for file in (packed, lines, scan):
            self.assertIn("a table takes only", self.ctl("import", file, code=1))
        for file in (packed, scan, rows):
            self.assertIn("a table takes only", self.ctl("import", file, "--table", self.table, code=1))

    def test_the_cause_of_an_unusable_data_file_is_named(self) -> None:
        data = write_export(self.folder / "full", [{"Item": item(number)} for number in range(3)], [], [], [])
        for file in data.iterdir():
            file.write_bytes(gzip.decompress(file.read_bytes()))
        self.assertRegex(self.load(below="full", code=1), "(?s)it was unpacked.*; 3 failed")
        (data / "0.json.gz").rename(data / "0.json")
        self.assertIn("it was unpacked", self.load(below="full", code=1))
        shutil.rmtree(data)
        self.assertRegex(self.load(below="full", code=1), "(?s)it is missing.*; 3 failed")
        (self.folder / "full" / "manifest-files.json").write_text('{"itemCount": 3, "dataFileS3Key": "0.json.gz"}')
        self.assertIn("lacks md5Checksum", self.load(below="full", code=1))
        shutil.rmtree(write_export(self.folder / "later", [{"Keys": {"id": {"N": "1"}}}], exportType="INCREMENTAL_EXPORT"))
        self.assertIn("AWSDynamoDB/data", self.load(below="later", code=1))

    def test_ion_and_a_cut_manifest_are_refused(self) -> None:
        write_export(self.folder, [{"Item": item(1)}], outputFormat="ION")
        self.assertIn("DYNAMODB_JSON", self.load(code=1))
        write_export(self.folder, [{"Item": item(1)}])
        (self.folder / "manifest-files.json").write_text("")
        self.assertIn("it lists 0 items", self.load(code=1))

    def test_a_running_table_and_its_export_arrive_with_indexes_and_ttl(self) -> None:
        requests = next(each for each in map(Requests, range(100)) if len(each.keys) == 3)
        deep: Json = {"S": ""}
        for _ in range(31):
            deep = {"L": [deep]}
        with serving(dynoxide(), SOURCE):
            source, url = TableClient(SOURCE), f"dynamodb://{SOURCE}:{DYNAMODB_PORT}/{requests.table}"
            source.call("CreateTable", **requests.definition)
            source.call("UpdateTimeToLive", TableName=requests.table, TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"})
            for _ in range(100):
                source.call("PutItem", TableName=requests.table, Item=requests.item() | {"deep": deep})
            wanted = {index: normal(source.scan(TableName=requests.table, IndexName=index)) for index in (None, "local")}
            self.assertRegex(self.ctl("import", url, "--rate", 20), f"Imported {len(wanted[None])} items$")
            self.assertEqual(self.ctl("import", url), f"Imported 0 items; {len(wanted[None])} already existed")
            self.assertIn("has the key id (N)", self.ctl("import", url, "--table", self.table, code=1))
        self.ctl("export", self.folder, "--table", requests.table)
        self.assertIn("not empty", self.ctl("export", self.folder, "--table", requests.table, code=1))
        self.ctl("import", self.folder, "--table", "copy")
        for index, items in wanted.items():
            self.assertCountEqual(normal(self.node.scan(TableName="copy", IndexName=index)), items)
        self.assertRegex(self.cluster.administer("table", "describe", "copy"), "(?s)on ends.*Index  global")

    def test_items_that_are_older_than_an_index_and_do_not_fit_it_are_copied(self) -> None:
        self.node.call("PutItem", TableName=self.table, Item=item(1, ""))
        self.node.add_index(self.table, "by-text", text="S")
        self.ctl("export", self.folder, "--table", self.table)
        away = (self.folder / "data").rename(self.folder / "away")
        self.assertIn("only once no item fails", self.ctl("import", self.folder, "--table", "older", code=1))
        away.rename(self.folder / "data")
        for printed in ("Imported 1 item", "1 already existed"):
            self.assertIn(printed, self.ctl("import", self.folder / "manifest-summary.json", "--table", "older"))
        self.node.call("PutItem", TableName="older", Item=item(1, "newer"))
        self.assertIn("another value", self.ctl("import", self.folder, "--table", "older"))
        self.node.create_table("other", id="N")
        self.node.add_index("other", "by-text", title="S")
        self.assertIn("another key or projection", self.ctl("import", self.folder, "--table", "other", code=1))
        self.node.add_index("other", "by-number", text="N")
        self.assertIn("another type", self.ctl("import", self.folder, "--table", "other", code=1))
        self.node.call("UpdateTimeToLive", TableName="other", TimeToLiveSpecification={"Enabled": True, "AttributeName": "created"})
        self.assertIn("would delete items", self.ctl("import", self.folder, "--table", "other", code=1))

    def test_an_item_whose_numbers_are_longer_than_a_request_is_copied(self) -> None:
        numbers = [{"N": text} for text in ("1e125", "25e-130") * 65_000 + ("-25e-130", "-3e100", "1" * 19 + ".25")]
        self.node.call("PutItem", TableName=self.table, Item=item(1) | {"v": {"L": numbers}})
        self.ctl("import", f"dynamodb://{ADDRESSES[0]}:{DYNAMODB_PORT}/{self.table}", "--table", "long")
        self.assertTrue(self.node.scan(TableName="long") == self.node.scan(TableName=self.table))
        self.assertIn(
            "32 MB",
            self.node.send(
                "ExecuteTransaction", {"TransactStatements": [{"Statement": f"SELECT * FROM {name} WHERE id = 1"} for name in ("long", self.table)]}
            )["message"],
        )

    def test_pages_of_long_numbers_end_early_and_miss_nothing(self) -> None:
        for number in range(6):
            self.node.call("PutItem", TableName=self.table, Item=item(number) | {"v": {"L": [{"N": "1e125"}] * 14_000}})
        self.assertEqual(self.node.call("Scan", TableName=self.table)["Count"], 2)
        self.assertEqual(len(self.node.scan(TableName=self.table)), 6)
        first = self.node.call("ExecuteStatement", Statement=f"SELECT * FROM {self.table}")
        rest = self.node.call("ExecuteStatement", Statement=f"SELECT * FROM {self.table}", NextToken=first["NextToken"])
        self.assertCountEqual([each["id"]["N"] for each in first["Items"] + rest["Items"]], "012345")

    def test_a_table_that_is_created_again_fails_its_export_and_a_second_export_is_refused(self) -> None:
        for number in range(20):
            self.node.call("PutItem", TableName=self.table, Item=item(number))
        command = [self.cluster.nodes[0].binaries / "dynamoctl", "export", self.folder, "--table", self.table, "--rate", "5"]
        with subprocess.Popen([*command, "--http", f"{ADDRESSES[0]}:{HTTP_PORT}"], stderr=subprocess.PIPE, text=True) as export:
            wait_until(lambda: any(self.folder.glob("data/*")))
            export.send_signal(signal.SIGSTOP)
            rival = subprocess.run(export.args, capture_output=True, text=True, check=False)
            self.node.call("DeleteTable", TableName=self.table)
            wait_until(lambda: "error" not in self.node.send("CreateTable", table_with(self.table, id="N")))
            export.send_signal(signal.SIGCONT)
            self.assertIn("created again", export.communicate()[1])
        self.assertIn("another export is writing", rival.stderr)

    def test_swapped_keys_get_a_warning(self) -> None:
        self.node.create_table("right", id="N", text="S")
        self.node.create_table("swapped", text="S", id="N")
        write_export(self.folder / "same", [{"Item": item(number, text)} for number in (7, 2, 5) for text in "abcd"])
        write_export(self.folder / "unique", [{"Item": item(number, f"{number}{text}")} for number in (8, 3, 6) for text in "abcd"])
        for name in ("same", "unique"):
            self.assertEqual(self.ctl("import", self.folder / name, "--table", "right"), "Imported 12 items")
            self.assertIn("whether they are swapped", self.ctl("import", self.folder / name, "--table", "swapped"))
        write_export(self.folder / "constant", [{"Item": item(number)} for number in range(12)])
        self.assertEqual(self.ctl("import", self.folder / "constant", "--table", "right"), "Imported 12 items")

    def test_a_wrong_key_fails_the_import(self) -> None:
        write_export(self.folder / "apart", [{"Item": item(number % 4096, str(number))} for number in range(4097)])
        self.assertIn("only 4096 of 4097", self.load("--existing", "replace", below="apart", code=1))
        write_export(self.folder / "named", [{"Item": {"ID": {"N": str(number)}}} for number in range(100)])
        self.assertIn("refused each item", self.load(below="named", code=1))
        write_export(self.folder / "full", [{"Item": item(1, text)} for text in "ab"])
        self.assertIn("two items have the key", self.load("--existing", "replace", below="full", code=1))
        write_export(self.folder / "later", [{"Keys": item(1), "NewImage": item(1)}], exportType="INCREMENTAL_EXPORT")
        self.assertIn("in the source, but", self.load(below="later", code=1))


def main() -> int:
    os.environ.update(AWS_ACCESS_KEY_ID="none", AWS_SECRET_ACCESS_KEY="none", AWS_SESSION_TOKEN="", AWS_EC2_METADATA_DISABLED="true")
    with Cluster(pathlib.Path(sys.argv.pop(1)).resolve(), ADDRESSES, 8, WITH_DYNAMODB) as Transfers.cluster:
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
