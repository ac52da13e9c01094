#!/usr/bin/env python3
"""Tests, on three nodes with users, that the requests of each protocol are counted and limited, and who sees their keys.

usage: tests/compat/usage_cases.py BINARIES [TEST...]
"""

from __future__ import annotations

import base64
import http.client
import json
import pathlib
import subprocess
import sys
import unittest
from typing import Any

from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient, attribute_definitions, key_schema
from harness.dynamodb_libraries import SECRET, make_botocore_importable, require_signatures, signing_client, user
from harness.nodes import ADMIN_PORT, ADMIN_TOKEN, HTTP_PORT, PB_PORT, WITH_REDIS, Cluster, wait_until
from harness.redis_server import Client, serve_redis

ADDRESSES = [f"127.0.73.{number}" for number in range(1, 4)]
REDIS_ADDRESS = "127.0.73.9"


def send(port: int, method: str, path: str, body: str | None = None, **headers: str) -> tuple[int, str]:
    connection = http.client.HTTPConnection(ADDRESSES[0], port, timeout=60)
    if port == ADMIN_PORT:
        headers["Admin_Authorization"] = f"Bearer {ADMIN_TOKEN}"
    connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
    response = connection.getresponse()
    return response.status, response.read().decode()


def basic(name: str) -> str:
    return "Basic " + base64.b64encode(f"{name}:{SECRET}".encode()).decode()


class Usage(unittest.TestCase):
    cluster: Cluster
    password: pathlib.Path

    def setUp(self) -> None:
        self.name = self.id().rpartition(".")[2]

    def top(self, *options: str) -> Json:
        return dict(json.loads(self.cluster.administer("top", "-o", "json", *options)))

    def as_user(self, name: str) -> tuple[str, ...]:
        return ("--user", name, "--password-file", str(self.password))

    def hot_keys(self, **place: str) -> set[str]:
        return {hot["key"] for hot in self.top(*self.as_user("all"))["hotKeys"] if place.items() <= hot.items()}

    def total(self, series: str) -> float:
        return sum(node.metric(series) for node in self.cluster.nodes)

    def table(self, **key_types: str) -> TableClient:
        (client := signing_client(ADDRESSES[1])).create_table(self.name, **key_types)
        return client

    def test_capacity_is_what_the_answers_report(self) -> None:
        client = self.table(p="S", s="N")
        client.add_index(self.name, "by-tag", tag="S")
        wait_until(lambda: client.indexes_are_active(self.name))
        named, keys = {"TableName": self.name}, [{"p": {"S": "a"}, "s": {"N": str(number)}} for number in range(4)]
        items = [key | {"tag": {"S": "t"}, "text": {"S": "x" * 20_000}} for key in keys]
        requests: list[tuple[str, str, Json]] = [
            ("write", "PutItem", named | {"Item": items[0]}),
            ("write", "BatchWriteItem", {"RequestItems": {self.name: [{"PutRequest": {"Item": item}} for item in items[1:3]]}}),
            ("write", "TransactWriteItems", {"TransactItems": [{"Put": named | {"Item": item}} for item in items[2:]]}),
            ("write", "DeleteItem", named | {"Key": keys[3]}),
            ("read", "GetItem", named | {"Key": keys[0]}),
            ("read", "BatchGetItem", {"RequestItems": {self.name: {"Keys": keys, "ConsistentRead": True}}}),
            ("read", "TransactGetItems", {"TransactItems": [{"Get": named | {"Key": key}} for key in keys[:2]]}),
            ("read", "Scan", named),
            ("read", "ExecuteStatement", {"Statement": f"SELECT * FROM {self.name} WHERE p = 'a'"}),
            ("read", "ExecuteStatement", {"Statement": f"SELECT * FROM {self.name} WHERE p IN ['a', 'b', 'c', 'd']"}),
        ]
        for kind, operation, request in requests:
            series = f'dynamo_table_{kind}_units_total{{table="{self.name}"}}'
            before = self.total(series)
            consumed: Any = client.call(operation, ReturnConsumedCapacity="TOTAL", **request)["ConsumedCapacity"]
            self.assertEqual(self.total(series) - before, (consumed[0] if isinstance(consumed, list) else consumed)["CapacityUnits"], operation)

    def test_a_write_counts_for_what_it_makes_the_store_read(self) -> None:
        client, named, key = self.table(p="S"), {"TableName": self.name}, {"p": {"S": "a"}}
        client.call("PutItem", **named, Item=key | {"text": {"S": "x" * 100_000}})
        update = named | {"Key": key, "UpdateExpression": "SET n = :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
        refused = update | {"ConditionExpression": "attribute_not_exists(p)"}
        for operation, request, units in (("UpdateItem", update, 98), ("UpdateItem", refused, 98),
                                          ("TransactWriteItems", {"TransactItems": [{"Update": refused}]}, 196)):  # fmt: skip
            series = [f'dynamo_table_{name}_total{{table="{self.name}"}}' for name in ("write_units", "bytes")]
            before = [self.total(one) for one in series]
            client.send(operation, request)
            self.assertEqual(self.total(series[0]) - before[0], units, request)
            self.assertAlmostEqual(self.total(series[1]) - before[1], 100_000, delta=1024)
        of_sets, path = 'dynamo_bucket_type_bytes_total{bucket_type="sets"}', f"/types/sets/buckets/b/datatypes/{self.name}?returnbody=true"
        for element in ("x" * 10_000, "y"):
            earlier = self.total(of_sets)
            send(HTTP_PORT, "POST", path, json.dumps({"add": element}), Authorization=basic("sets"), Content_Type="application/json")
            self.assertGreater(self.total(of_sets) - earlier, 10_000)

    def test_each_way_to_a_partition_key_makes_it_hot(self) -> None:
        client = self.table(p="N", s="S")
        client.add_index(self.name, "by-tag", tag="B")
        wait_until(lambda: client.indexes_are_active(self.name))
        for sort in "abcd":
            client.call("PutItem", TableName=self.name, Item={"p": {"N": "1.50"}, "s": {"S": sort}})
            client.call("Query", TableName=self.name, KeyConditionExpression="p = :p AND s > :s",
                        ExpressionAttributeValues={":p": {"N": "-20"}, ":s": {"S": sort}})  # fmt: skip
            client.call("Query", TableName=self.name, IndexName="by-tag", KeyConditionExpression="tag = :t",
                        ExpressionAttributeValues={":t": {"B": "AAEA"}})  # fmt: skip
            client.call("ExecuteStatement", Statement=f"SELECT * FROM {self.name} WHERE p IN [0, 7]")
            list(client.pages("Scan", TableName=self.name, Limit=1))
        self.assertEqual(self.hot_keys(table=self.name), {"1.5", "-20", "AAEA", "0", "7"})
        self.assertEqual(self.hot_keys(table=self.name, index="by-tag"), {"AAEA"})

    def test_riak_and_redis_count_for_their_type_and_user(self) -> None:
        redis = Client(ADDRESSES[2])
        self.assertEqual(redis.call(b"AUTH", b"redis", SECRET.encode()), b"+OK")
        for _ in range(4):
            redis.call(b"SET", "gr\u00fc\u00df\n".encode(), b"v")
            for path, body in (("types/lww/buckets/web/keys/page", "x"), ("types/counters/buckets/web/datatypes/visits", "1")):
                self.assertEqual(send(HTTP_PORT, "POST", f"/{path}", body, Authorization=basic("http"), Content_Type="text/plain")[0], 204)
            self.assertEqual(send(HTTP_PORT, "GET", "/types/absent/buckets/b/keys/k", Authorization=basic("http"))[0], 404)
        load = ["--endpoints", f"{ADDRESSES[1]}:{PB_PORT}", "--keys", "1", "--connections", "1", "--seconds", "0.2", "--warm-up", "0", "--quiet"]
        subprocess.run([self.cluster.nodes[0].binaries / "dynamo-bench", *load, *self.as_user("pb")], check=True, capture_output=True)
        self.assertEqual([self.total(f'dynamo_user_writes_total{{user="{name}"}}') for name in ("redis", "http")], [4, 8])
        self.assertGreater(self.total('dynamo_user_reads_total{user="pb"}'), 0)
        self.assertEqual(self.total('dynamo_bucket_type_reads_total{bucket_type="absent"}'), 0)
        self.assertEqual(self.hot_keys(bucket="web"), {"page", "visits"})
        self.assertRegex(self.cluster.administer("top", "--limit", "100", *self.as_user("all")), r"gr\u00fc\u00df\\n +redis/0")

    def test_only_a_reader_of_the_table_sees_its_keys(self) -> None:
        client = self.table(p="S")
        for _ in range(4):
            client.call("GetItem", TableName=self.name, Key={"p": {"S": "private"}})
        self.assertIn("private", json.dumps(self.top("--table", self.name, *self.as_user("all"))))
        for options in ((), self.as_user("http")):
            self.assertEqual([hot.get("key") for hot in self.top("--table", self.name, *options)["hotKeys"]], [None])
        for path in ("/metrics", "/usage", "/client/usage", "/nodes/*/usage", "/nodes/*/usage-report", "/nodes/*/client/usage"):
            self.assertNotIn("private", send(ADMIN_PORT, "GET", path)[1], path)

    def test_the_admin_port_runs_no_statement_but_select(self) -> None:
        client = self.table(p="S")
        client.call("PutItem", TableName=self.name, Item={"p": {"S": "a"}})
        for statement, status in (("SELECT * FROM {}", 200), ("INSERT INTO {} VALUE {{'p': 'b'}}", 400), ("DELETE FROM {} WHERE p = 'a'", 400),
                                  ("UPDATE {} SET x = 1 WHERE p = 'a'", 400)):  # fmt: skip
            answer = send(ADMIN_PORT, "POST", "/client/dynamodb", json.dumps({"Statement": statement.format(self.name)}),
                          X_Amz_Target="DynamoDB_20120810.ExecuteStatement", Client_Authorization=basic("all"))  # fmt: skip
            self.assertEqual(answer[0], status, answer)
        self.assertEqual(client.scan(TableName=self.name), [{"p": {"S": "a"}}])

    def test_each_protocol_refuses_a_user_above_its_limit(self) -> None:
        self.table(p="S")
        redis, tables = Client(ADDRESSES[0]), signing_client(ADDRESSES[1], "slow")
        redis.call(b"AUTH", b"slow", SECRET.encode())
        replies = redis.run([[b"SET", b"limited", b"%d" % number] for number in range(50)])
        self.assertEqual(replies[0], b"+OK")
        self.assertRegex(replies[-1], b"^-TRYAGAIN .*user slow exceeds its limit of 1 requests per second")
        self.assertEqual(redis.call(b"PING"), b"+PONG")
        wait_until(lambda: tables.send("GetItem", {"TableName": self.name, "Key": {"p": {"S": "a"}}}).get("error") == "ThrottlingException", every=0)
        wait_until(lambda: send(HTTP_PORT, "GET", "/buckets/b/keys/k", Authorization=basic("slow"))[0] == 503, every=0)
        self.assertEqual(send(HTTP_PORT, "GET", "/ping", Authorization=basic("slow"))[0], 200)
        load = ["--endpoints", f"{ADDRESSES[2]}:{PB_PORT}", "--no-load", "--connections", "1", "--seconds", "0.2", "--warm-up", "0", "--quiet"]
        bench = subprocess.run([self.cluster.nodes[0].binaries / "dynamo-bench", *load, *self.as_user("slow")], capture_output=True, text=True)
        self.assertIn("overload", bench.stdout + bench.stderr)
        self.assertGreater(self.total('dynamo_user_refusals_total{user="slow"}'), 40)

    def test_info_counts_no_keys_for_a_user_above_its_limit(self) -> None:
        redis = Client(ADDRESSES[0])
        redis.call(b"AUTH", b"monitor", SECRET.encode())
        for _ in range(50):
            self.assertIn(b"redis_version", redis.call(b"INFO", b"server"))
        self.assertNotIn(b"keyspace_count_failed", redis.call(b"INFO", b"keyspace"))
        last = redis.run([[b"INFO"]] * 50)[-1]
        self.assertIn(b"redis_version", last)
        self.assertIn(b"keyspace_count_failed:1", last)
        self.assertRegex(redis.call(b"GET", b"limited"), b"^-TRYAGAIN ")

    def test_a_refused_pipeline_does_not_invite_its_repetition(self) -> None:
        redis = Client(ADDRESSES[0])
        redis.call(b"AUTH", b"busy", SECRET.encode())

        def is_refused() -> bool:
            replies = redis.run([[b"INCR", b"piped"]] * 100)
            codes = [reply.split()[0] for reply in replies if isinstance(reply, bytes)]
            self.assertEqual(codes, [b"-THROTTLED", *[b"-TRYAGAIN"] * 99][: len(codes)])
            self.assertTrue(all(isinstance(reply, int) for reply in replies[: 100 - len(codes)]))
            return len(codes) == 100

        for _ in range(10):
            wait_until(is_refused, every=0)
            wait_until(lambda: not is_refused(), every=0)

    def test_redis_counts_the_values_that_a_command_does_not_show(self) -> None:
        redis, series = Client(ADDRESSES[0]), 'dynamo_user_bytes_total{user="sets"}'
        redis.call(b"AUTH", b"sets", SECRET.encode())
        for command in ([b"SETRANGE", b"padded", b"50000", b"x"], [b"EVAL", b"return #redis.call('GET', KEYS[1])", b"1", b"padded"]):
            before = self.total(series)
            self.assertEqual(redis.call(*command), 50_001)
            self.assertAlmostEqual(self.total(series) - before, 50_000, delta=100)

    def test_an_import_waits_for_the_limit_of_its_user(self) -> None:
        with serve_redis(REDIS_ADDRESS):
            fields = (word for number in range(40) for word in (b"%d" % number, b"v" * 50_000))
            Client(REDIS_ADDRESS).run([[b"HSET", b"in pieces", *fields], *([b"SET", b"copied%d" % number, b"v"] for number in range(1000))])
            options = ("--http", f"{ADDRESSES[0]}:{HTTP_PORT}", "--retry-seconds", "0", *self.as_user("importer"))
            done = self.cluster.ctl("import", f"redis://{REDIS_ADDRESS}", *options)
        self.assertEqual((done.stdout.strip(), done.stderr), ("Imported 1001 objects", ""))
        self.assertGreater(self.total('dynamo_user_refusals_total{user="importer"}'), 0)

    def test_a_limit_refuses_no_part_of_a_request(self) -> None:
        redis, other = Client(ADDRESSES[0]), Client(ADDRESSES[0])
        redis.call(b"AUTH", b"narrow", SECRET.encode())
        other.call(b"AUTH", b"redis", SECRET.encode())
        keys = [b"whole%d" % number for number in range(20)]

        def write_all(value: bytes) -> Any:
            return redis.run([[b"MULTI"], *([b"SET", key, value * 1000] for key in keys), [b"EXEC"]])[-1]

        self.assertEqual(write_all(b"a"), [b"+OK"] * len(keys))
        self.assertRegex(write_all(b"b"), b"^-TRYAGAIN .*100 bytes per second")
        self.assertEqual(redis.call(b"PING"), b"+PONG")
        self.assertEqual(other.call(b"MGET", *keys), [b"a" * 1000] * len(keys))

    def test_the_throughput_of_tables_and_indexes_is_enforced(self) -> None:
        client, named = signing_client(ADDRESSES[1]), {"TableName": self.name}
        key, text = {"p": {"S": "a"}}, {"S": "x" * 300_000}

        def units(reads: int, writes: int) -> Json:
            return {"ProvisionedThroughput": {"ReadCapacityUnits": reads, "WriteCapacityUnits": writes}}

        index = {"IndexName": "by-tag", "KeySchema": key_schema("tag"), "Projection": {"ProjectionType": "ALL"}} | units(1000, 1)
        client.call("CreateTable", **named, KeySchema=key_schema("p"), AttributeDefinitions=attribute_definitions(p="S", tag="S"),
                    GlobalSecondaryIndexes=[index], **units(1, 1000))  # fmt: skip
        arn = client.call("DescribeTable", **named)["Table"]["TableArn"]
        put = named | {"Item": key | {"tag": {"S": "t"}, "text": text}}
        client.call("PutItem", **put)
        for operation, request in (("PutItem", put), ("TransactWriteItems", {"TransactItems": [{"Put": put}]})):
            refusal = client.send(operation, request)
            self.assertEqual(refusal["error"], "ProvisionedThroughputExceededException")
            self.assertIn("global secondary indexes", refusal["message"])
            self.assertEqual(refusal["ThrottlingReasons"], [{"reason": "IndexWriteProvisionedThroughputExceeded", "resource": f"{arn}/index/by-tag"}])
        client.call("GetItem", **named, Key=key, ConsistentRead=True)
        refusal = client.send("Scan", named)
        self.assertEqual(refusal["error"], "ProvisionedThroughputExceededException")
        self.assertEqual(refusal["ThrottlingReasons"], [{"reason": "TableReadProvisionedThroughputExceeded", "resource": arn}])
        client.call("Scan", **named, IndexName="by-tag")
        client.call("UpdateTable", **named, BillingMode="PAY_PER_REQUEST", OnDemandThroughput={"MaxWriteRequestUnits": 1})
        client.call("Scan", **named)
        puts = [{"PutRequest": {"Item": {"p": {"S": str(number)}, "text": text}}} for number in range(25)]
        self.assertGreater(len(client.call("BatchWriteItem", RequestItems={self.name: puts})["UnprocessedItems"][self.name]), 10)
        refusal = client.send("PutItem", put)
        self.assertEqual(refusal["error"], "ThrottlingException")
        self.assertEqual(refusal["throttlingReasons"], [{"reason": "TableWriteMaxOnDemandThroughputExceeded", "resource": arn}])

    def test_slowlog_shows_a_long_script_to_who_may_list_its_keys(self) -> None:
        writer, reader = Client(ADDRESSES[0]), Client(ADDRESSES[0])
        writer.call(b"AUTH", b"redis", SECRET.encode())
        reader.call(b"AUTH", b"all", SECRET.encode())
        self.assertEqual(writer.call(b"EVAL", b"for i = 1, 3000000 do end return 1", b"1", b"looped"), 1)
        _, _, micros, (command, key, phases), _, name = reader.call(b"SLOWLOG", b"GET", b"1")[0]
        self.assertEqual((command, key, name), (b"eval", b"looped", b"redis"))
        self.assertRegex(phases, b"database 0; .*run")
        listed = next(slow for slow in self.top(*self.as_user("all"))["slowRequests"] if slow.get("key") == "looped")
        self.assertEqual(sum(listed[f"{phase}Us"] for phase in ("queue", "lock", "disk", "run", "replicas")), micros)
        self.assertEqual(writer.run([[b"SLOWLOG", b"GET"], [b"SLOWLOG", b"RESET"]]), [[], b"+OK"])
        self.assertGreater(reader.call(b"SLOWLOG", b"LEN"), 0)
        self.assertEqual(reader.run([[b"SLOWLOG", b"RESET"], [b"SLOWLOG", b"LEN"]]), [b"+OK", 0])

    def test_a_member_that_is_down_is_named(self) -> None:
        last = self.cluster.nodes[-1]
        last.kill()
        self.addCleanup(self.cluster.restart, [last])
        self.assertEqual(self.top()["unanswered"], [f"node-{last.address}"])


def main() -> int:
    make_botocore_importable()
    binaries = pathlib.Path(sys.argv.pop(1)).resolve()
    options = (*WITH_DYNAMODB, *WITH_REDIS, "--dynamodb-enforce-throughput", "true", "--slow-request-ms", "1")
    with Cluster(binaries, ADDRESSES, 8, options) as Usage.cluster:
        Usage.password = Usage.cluster.nodes[0].data_directory.parent / "password"
        Usage.password.write_text(SECRET)
        hashed = subprocess.check_output([binaries / "dynamoctl", "hash-password"], input=SECRET, text=True).strip()
        grants = [{"permissions": ["riak_kv.get", "riak_kv.put"], "on": "any"}]
        users = [{"name": name, "password_hash": hashed, "grants": grants} for name in ("http", "pb", "redis", "sets")]
        everything = user("all", "read", "write") | {"password_hash": hashed}
        everything["grants"].append({"permissions": ["riak_kv.list_keys"], "on": "any"})
        slow = user("slow", "read") | {"password_hash": hashed, "limits": {"requests_per_second": 1}}
        slow["grants"] += grants
        narrow = {"name": "narrow", "password_hash": hashed, "grants": grants, "limits": {"bytes_per_second": 100}}
        rates = {"busy": 1000, "importer": 300, "monitor": 1}
        users += [narrow | {"name": name, "limits": {"requests_per_second": rate}} for name, rate in rates.items()]
        require_signatures(Usage.cluster, *users, everything, slow, narrow)
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
