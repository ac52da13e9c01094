#!/usr/bin/env python3
"""Tests dynamoctl trigger on a node, with Powertools' batch processor, and on a stream that behaves as those of AWS.

usage: tests/compat/dynamodb_triggers.py BINARIES [TEST...]
"""

from __future__ import annotations

import os
import pathlib
import resource
import signal
import sys
import threading
import time
import unittest
from collections.abc import Iterable
from typing import Any

from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient, key_schema, stream_of, with_stream
from harness.dynamodb_libraries import make_botocore_importable
from harness.nodes import Cluster, wait_until
from harness.triggers import RECEIVER_PORT, Receiver, Trigger, set_shards

ADDRESS, ELSEWHERE = "127.0.142.1", "127.0.142.2"
FROM_OLDEST = ("--starting-position", "TRIM_HORIZON")


def number_in(record: Json) -> int:
    return int(record["dynamodb"]["NewImage"]["n"]["N"])


class ForeignStream:
    """Has a shard whose parent is gone, empty pages, an iterator that expires, and a child that is listed late."""

    ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/orders/stream/2027-01-01T00:00:00.000"
    PARENT, CHILD = "shardId-00000001700000000000-00000001", "shardId-00000001700000000001-00000002"
    PAGES = {PARENT: [[], [1, 2], [], [], [3]], CHILD: [[], [4, 5]]}

    def __init__(self) -> None:
        self.listings_since_the_end = -1  # Of the parent.
        self.iterator_has_expired = False

    def answer(self, headers: dict[str, str], request: Json) -> tuple[int, Json | None]:
        operation = headers["x-amz-target"].rpartition(".")[2]
        if operation == "DescribeTable":
            return 200, {"Table": {"TableName": "orders", "LatestStreamArn": self.ARN} | stream_of()}
        if operation == "DescribeStream":
            return 200, {"StreamDescription": self.description()}
        if operation == "GetShardIterator":
            after = int(request.get("SequenceNumber", "0")) % 100 if request["ShardIteratorType"] == "AFTER_SEQUENCE_NUMBER" else 0
            read = [place for place, page in enumerate(self.PAGES[request["ShardId"]], 1) if after in page]
            return 200, {"ShardIterator": f"{request['ShardId']} {read[0] if read else 0}"}
        return self.page(*request["ShardIterator"].split())

    def description(self) -> Json:
        parent: Json = {"ShardId": self.PARENT, "ParentShardId": "shardId-00000001600000000000-00000000"}
        shards = [parent | {"SequenceNumberRange": {"StartingSequenceNumber": str(10**39)}}]
        if self.listings_since_the_end >= 0:
            self.listings_since_the_end += 1
            shards[0]["SequenceNumberRange"]["EndingSequenceNumber"] = str(10**39 + 3)
        if self.listings_since_the_end > 1:
            shards.append({"ShardId": self.CHILD, "ParentShardId": self.PARENT, "SequenceNumberRange": {"StartingSequenceNumber": str(10**39 + 4)}})
        return {"StreamArn": self.ARN, "StreamStatus": "ENABLED", "KeySchema": key_schema("id"), "Shards": shards}

    def page(self, shard: str, place: str) -> tuple[int, Json | None]:
        if place == "3" and not self.iterator_has_expired:
            self.iterator_has_expired = True
            return 400, {"__type": "com.amazonaws.dynamodb.v20120810#ExpiredIteratorException", "message": "expired"}
        pages = self.PAGES[shard][int(place) :]
        records = [{"eventID": str(n), "eventName": "INSERT", "dynamodb": {"ApproximateCreationDateTime": 1.7e9, "Keys": {"id": {"S": "a"}},
                    "NewImage": {"n": {"N": str(n)}}, "SequenceNumber": str(10**39 + n)}} for n in (pages or [[]])[0]]  # fmt: skip
        if shard == self.PARENT and len(pages) == 1:
            self.listings_since_the_end = 0
            return 200, {"Records": records}
        return 200, {"Records": records, "NextShardIterator": f"{shard} {int(place) + 1}"}


class Triggers(unittest.TestCase):
    binaries: pathlib.Path

    def setUp(self) -> None:
        self.node, self.table = TableClient(ADDRESS), self.id().rpartition(".")[2]
        self.node.call("CreateTable", **with_stream(self.table, 1, id="S"))
        self.records: list[Json] = []
        self.poison: set[int] = set()
        self.receiver = Receiver(ADDRESS, self.take)
        self.receiver.start()
        self.addCleanup(self.receiver.stop)

    def take(self, _: dict[str, str], event: Json) -> tuple[int, Json | None]:
        if any(number_in(record) in self.poison for record in event["Records"]):
            return 500, {"errorMessage": "poison"}
        self.records += event["Records"]
        return 200, None

    def trigger(self, *options: str, table: str = "") -> Trigger:
        trigger = Trigger(self.binaries, ADDRESS, table or self.table, "--url", self.receiver.url, *options)
        self.addCleanup(trigger.stop)
        trigger.start_and_await()
        return trigger

    def put(self, numbers: Iterable[int], keys: int = 1, **more: Json) -> None:
        for number in numbers:
            self.node.call("PutItem", TableName=self.table, Item={"id": {"S": f"é{number % keys}"}, "n": {"N": str(number)}, **more})

    def received(self, count: int) -> list[int]:
        wait_until(lambda: len(self.records) >= count, minutes=1)
        return [number_in(record) for record in self.records]

    def test_latest_begins_once_and_a_stop_repeats_nothing(self) -> None:
        self.put([0])
        wait_until(lambda: any(self.node.records(*self.node.iterators(self.table))))
        trigger = self.trigger("--starting-position", "LATEST")
        self.put([1, 2])
        self.assertEqual(self.received(2), [1, 2])
        self.assertEqual(trigger.stop(signal.SIGTERM), 0)
        self.put([3])
        trigger.start_and_await()
        self.assertEqual(self.received(3), [1, 2, 3])
        self.assertEqual(self.records[0]["eventSourceARN"], self.node.stream(self.table)["StreamArn"])
        self.assertEqual((self.records[0]["eventSource"], self.records[0]["dynamodb"]["Keys"]), ("aws:dynamodb", {"id": {"S": "é0"}}))

    def test_each_key_stays_in_order_across_splits(self) -> None:
        self.trigger(*FROM_OLDEST, "--parallelization-factor", "3", "--batch-size", "7")
        for turn, shards in enumerate((2, 8, 9)):
            self.put(range(100 * turn, 100 * turn + 100), keys=10)
            set_shards(self.node.call, self.table, shards)
        self.put(range(300, 400), keys=10)
        numbers = self.received(400)
        for key in range(10):
            self.assertEqual([number for number in numbers if number % 10 == key], list(range(key, 400, 10)))
        wait_until(lambda: len(self.node.stream(self.table)["Shards"]) == 1 + 2 + 8 + 16, minutes=1)

    def test_lambdas_emulator_gets_one_request_at_a_time(self) -> None:
        busy, overlaps = threading.Lock(), []

        def take_alone(headers: dict[str, str], event: Json) -> tuple[int, Json | None]:
            overlaps.append(busy.locked())
            with busy:
                time.sleep(0.01)  # The function's work.
                return self.take(headers, event)

        self.receiver.handle = take_alone
        self.receiver.url += "2015-03-31/functions/function/invocations"
        set_shards(self.node.call, self.table, 8)
        self.put(range(60), keys=60)
        self.trigger(*FROM_OLDEST, "--batch-size", "1", "--parallelization-factor", "2")
        self.assertEqual((sorted(self.received(60)), any(overlaps)), (list(range(60)), False))

    def test_a_trigger_that_stops_keeps_its_lease_until_its_request_has_ended(self) -> None:
        began, may_end = threading.Event(), threading.Event()

        def take_slowly(headers: dict[str, str], event: Json) -> tuple[int, Json | None]:
            began.set()
            may_end.wait(60)
            return self.take(headers, event)

        def beat() -> int:
            return int(self.node.scan(TableName=f"{self.table}.trigger.test", ConsistentRead=True)[0]["beat"]["N"])

        self.receiver.handle = take_slowly
        trigger = self.trigger(*FROM_OLDEST, "--timeout-seconds", "100")
        self.put([1])
        self.assertTrue(began.wait(60))
        os.kill(trigger.pid, signal.SIGTERM)
        before = beat()
        wait_until(lambda: beat() >= before + 2, minutes=1)
        may_end.set()
        self.assertEqual(self.received(1), [1])

    def test_many_lanes_fit_the_usual_limit_of_open_files(self) -> None:
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        set_shards(self.node.call, self.table, 4)
        self.put(range(1000), keys=1000)
        resource.setrlimit(resource.RLIMIT_NOFILE, (1024, limits[1]))
        try:
            self.trigger(*FROM_OLDEST, "--parallelization-factor", "100")
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, limits)
        self.assertEqual(sorted(self.received(1000)), list(range(1000)))

    def test_a_poison_record_holds_up_only_its_lane(self) -> None:
        self.poison = {0}
        trigger = self.trigger(*FROM_OLDEST, "--parallelization-factor", "10", "--batch-size", "1")
        self.put(range(60), keys=30)
        self.assertNotIn(30, self.received(40))
        wait_until(lambda: trigger.metric("iterator_age_seconds") >= 2, minutes=1)
        self.poison = set()
        self.assertEqual(sorted(self.received(60)), list(range(60)))
        wait_until(lambda: trigger.metric("iterator_age_seconds") == 0, minutes=1)

    def test_a_failed_record_is_stored_whole_and_sent_again(self) -> None:
        self.poison = {3}
        self.put(range(6), text={"S": "ü" * 190_000})
        trigger = self.trigger(*FROM_OLDEST, "--maximum-retry-attempts", "1", "--bisect-batch-on-function-error")
        self.assertEqual(self.received(5), [0, 1, 2, 4, 5])
        self.assertEqual([record["dynamodb"]["OldImage"] for record in trigger.failed_records()], [self.records[2]["dynamodb"]["NewImage"]])
        self.assertEqual(trigger.run("--redrive", "--url", self.receiver.url).returncode, 1)
        self.poison = set()
        self.assertEqual(trigger.run("--redrive", "--url", self.receiver.url).stdout, "Delivered 1 failed record\n")
        self.assertEqual((self.received(6)[-1], trigger.failed_records()), (3, []))

    def test_a_receiver_that_is_away_uses_no_attempt(self) -> None:
        self.receiver.stop()
        trigger = self.trigger(*FROM_OLDEST, "--maximum-retry-attempts", "0")
        self.put([1])
        wait_until(lambda: trigger.metric("iterator_age_seconds") >= 2, minutes=1)
        self.receiver.start()
        self.assertEqual((self.received(1), trigger.failed_records()), ([1], []))

    def test_powertools_batch_processor_reports_its_failed_record(self) -> None:
        from aws_lambda_powertools.utilities.batch import BatchProcessor, EventType, process_partial_response

        handled = []

        def record_handler(record: Any) -> None:
            if record.dynamodb.new_image["n"] == 2:
                raise ValueError("poison")
            handled.append(int(record.dynamodb.new_image["n"]))

        processor = BatchProcessor(event_type=EventType.DynamoDBStreams, raise_on_entire_batch_failure=False)
        self.receiver.handle = lambda _, event: (200, process_partial_response(event, record_handler, processor))
        self.put(range(5))
        trigger = self.trigger(*FROM_OLDEST, "--report-batch-item-failures", "--maximum-retry-attempts", "1")
        wait_until(lambda: trigger.metric("records_total") == 5, minutes=1)
        self.assertEqual((handled[:2], set(handled[2:])), ([0, 1], {3, 4}))
        self.assertEqual([number_in(record) for record in trigger.failed_records()], [2])

    def test_filters_headers_and_cloud_events(self) -> None:
        requests = []
        self.receiver.handle = lambda headers, event: (requests.append((headers, event)), (202, None))[1]
        self.put(range(4), keys=2)
        trigger = self.trigger(*FROM_OLDEST, "--format", "CloudEvents", "--filter", '{"eventName": ["MODIFY"]}', "--header", "X-Token: a b")
        wait_until(lambda: trigger.metric("records_total") == 4, minutes=1)
        self.assertEqual([(event["partitionkey"], number_in(event["data"])) for _, event in requests], [("é0", 2), ("é1", 3)])
        headers, event = requests[0]
        self.assertEqual((headers["x-token"], event["type"], event["id"]), ("a b", "dynamo.item.modify", event["data"]["eventID"]))

    def test_a_new_stream_is_followed_and_its_gap_reported(self) -> None:
        trigger = self.trigger(*FROM_OLDEST)
        self.put([1])
        self.node.close_and_read_stream(self.table)
        self.put([2])
        self.node.call("UpdateTable", TableName=self.table, **stream_of())
        wait_until(lambda: self.node.stream(self.table)["StreamStatus"] == "ENABLED")
        self.put([3])
        self.assertEqual(self.received(2), [1, 3])
        wait_until(lambda: trigger.metric("last_gap_timestamp_seconds") > time.time() - 60, minutes=1)
        self.assertIn("event=records_lost", trigger.log())

    def test_the_stream_of_another_server(self) -> None:
        server = Receiver(ELSEWHERE, ForeignStream().answer)
        server.start()
        self.addCleanup(server.stop)
        trigger = self.trigger(*FROM_OLDEST, table=f"dynamodb://{ELSEWHERE}:{RECEIVER_PORT}/orders")
        self.assertEqual(self.received(5), [1, 2, 3, 4, 5])
        self.assertEqual(trigger.metric("records_total", "lost"), 0)

    def test_a_mistake_is_named_and_leaves_no_table(self) -> None:
        self.node.create_table("streamless", id="S")
        url = ("--url", self.receiver.url)
        for table, options, cause in (
            (self.table, url, "--starting-position"),
            (self.table, (*FROM_OLDEST, "--url", "ftp://host/"), "--url"),
            (self.table, (*FROM_OLDEST, *url, "--filter", '{"eventName": [{"suffix": "T"}]}'), "suffix"),
            (self.table, ("--list-failed",), "has no trigger"),
            ("streamless", (*FROM_OLDEST, *url), "stream"),
            ("absent", (*FROM_OLDEST, *url), "absent"),
        ):
            ended = Trigger(self.binaries, ADDRESS, table).run(*options)
            self.assertNotEqual(ended.returncode, 0)
            self.assertIn(cause, ended.stderr)
            self.assertNotIn(f"{table}.trigger.test", self.node.call("ListTables")["TableNames"])


def main() -> int:
    make_botocore_importable()
    Triggers.binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    with Cluster(Triggers.binaries, [ADDRESS], 8, WITH_DYNAMODB):
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
