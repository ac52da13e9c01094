#!/usr/bin/env python3
"""Tests, on three nodes, the behaviour of tables that the comparison with Dynoxide cannot show.

usage: tests/compat/dynamodb_cases.py BINARIES [TEST...]
"""

from __future__ import annotations

import concurrent.futures
import decimal
import itertools
import json
import pathlib
import random
import subprocess
import sys
import tempfile
import time
import unittest
from typing import Any

from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient, attribute_definitions, key_schema, stream_of, with_stream
from harness.dynamodb_libraries import SECRET, make_botocore_importable, require_signatures, signing_client, user
from harness.nodes import ADMIN_PORT, Cluster, wait_until

ADDRESSES = [f"127.0.72.{number}" for number in range(1, 4)]


def signed_by(name: str, secret: str = SECRET, host: str = ADDRESSES[0], other_body: bytes | None = None) -> TableClient:
    return signing_client(host, name, secret, other_body)


def key(number: int = 0) -> Json:
    return {"p": {"S": "a"}, "s": {"N": str(number)}}


ALL_OF_A = {"KeyConditionExpression": "p = :p", "ExpressionAttributeValues": {":p": {"S": "a"}}}


class Tables(unittest.TestCase):
    cluster: Cluster

    def setUp(self) -> None:
        self.node, self.table = signed_by("app"), self.id().rpartition(".")[2]
        local = {"IndexName": "local", "KeySchema": key_schema("p", "l"), "Projection": {"ProjectionType": "KEYS_ONLY"}}
        self.call("CreateTable", KeySchema=key_schema("p", "s"), AttributeDefinitions=attribute_definitions(p="S", s="N", l="N"),
                  LocalSecondaryIndexes=[local], BillingMode="PAY_PER_REQUEST")  # fmt: skip

    def call(self, operation: str, **request: Any) -> Json:
        return self.node.call(operation, TableName=self.table, **request)

    def send(self, operation: str, **request: Any) -> Json:
        return self.node.send(operation, {"TableName": self.table, **request})

    def test_only_a_right_signature_is_accepted(self) -> None:
        unsigned = TableClient(ADDRESSES[0], lambda headers, _: {"X-Amz-Target": headers["X-Amz-Target"]})
        for client, error in ((unsigned, "MissingAuthenticationToken"), (signed_by("unknown"), "UnrecognizedClient"),
                              (signed_by("app", "wrong"), "InvalidSignature"),
                              (signed_by("app", other_body=b" {}"), "InvalidSignature")):  # fmt: skip
            self.assertEqual(client.send("ListTables", {}).get("error"), f"{error}Exception")

    def test_a_select_by_the_whole_key_reads_no_range(self) -> None:
        def gets() -> float:
            return self.cluster.nodes[0].metric('dynamo_coordinator_requests_total{operation="get",outcome="ok"}')

        self.call("PutItem", Item=key())
        for condition, counted in ("p = 'a' AND s = 0", 1), ("p = 'a' AND s >= 0", 0):
            before = gets()
            self.assertEqual(self.node.call("ExecuteStatement", Statement=f"SELECT * FROM {self.table} WHERE {condition}")["Items"], [key()])
            self.assertEqual(gets() - before, counted, condition)

    def test_a_user_without_grants_may_send_only_small_bodies(self) -> None:
        for name, size, error in (("idle", 60_000, None), ("idle", 70_000, "AccessDeniedException"), ("read", 70_000, None)):
            self.assertEqual(signed_by(name).send("ListTables", {"Padding": "x" * size}).get("error"), error, (name, size))

    def test_each_operation_needs_its_permission_on_each_table(self) -> None:
        self.node.call("CreateTable", **with_stream("granted", 1, p="S", s="N"))
        one, where = {"TableName": "granted", "Key": key()}, "FROM granted WHERE p = 'a' AND s = 0"
        inserts = [{"Statement": f"INSERT INTO {table} VALUE {{'p': 'a', 's': 1}}"} for table in ("granted", self.table)]
        put = [{"PutRequest": {"Item": key(7)}}]
        for operation, request, allowed in (
            ("GetItem", {"Key": key()}, {"read"}), ("Query", ALL_OF_A, {"read"}), ("Scan", {}, {"read"}),
            ("BatchGetItem", {"RequestItems": {"granted": {"Keys": [key()]}}}, {"read"}), ("Scan", {"TableName": self.table}, set()),
            ("PutItem", {"Item": key()}, {"write"}), ("UpdateItem", {"Key": key()}, {"write"}), ("DeleteItem", {"Key": key()}, {"write"}),
            ("DeleteItem", {"Key": key(), "ReturnValues": "ALL_OLD"}, set()), ("DescribeTable", {}, {"read", "write", "manage"}),
            ("BatchWriteItem", {"RequestItems": {"granted": put, self.table: put}}, set()), ("UpdateTable", {"TableClass": "STANDARD"}, {"manage"}),
            ("TransactGetItems", {"TransactItems": [{"Get": one}]}, {"read"}),
            ("TransactWriteItems", {"TransactItems": [{"Delete": one}]}, {"write"}),
            ("TransactWriteItems", {"TransactItems": [{"Delete": one | {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}}]}, set()),
            ("ExecuteStatement", {"Statement": f"SELECT * {where}"}, {"read"}), ("ExecuteStatement", {"Statement": f"DELETE {where}"}, {"write"}),
            ("ExecuteStatement", {"Statement": f"DELETE {where} RETURNING ALL OLD *"}, set()),
            ("BatchExecuteStatement", {"Statements": inserts}, set()), ("ExecuteTransaction", {"TransactStatements": inserts}, set()),
            ("BatchExecuteStatement", {"Statements": [inserts[0], {"Statement": f"DELETE {where} RETURNING ALL OLD *"}]}, set()),
            ("DescribeContributorInsights", {}, {"read", "write", "manage"}), ("DescribeContributorInsights", {"TableName": self.table}, set()),
            ("UpdateContributorInsights", {"ContributorInsightsAction": "DISABLE"}, {"manage"}),
            ("UpdateContinuousBackups", {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}}, {"manage"}),
            ("GetRecords", {"ShardIterator": self.node.iterators("granted")[0]}, {"read"}),
        ):  # fmt: skip
            for name in ("read", "write", "manage"):
                error = signed_by(name).send(operation, {"TableName": "granted", **request}).get("error")
                self.assertEqual(error, None if name in allowed else "AccessDeniedException", (name, operation))
        self.assertEqual(self.node.scan(TableName="granted"), [])
        self.assertEqual(signed_by("read").call("ListTables")["TableNames"], ["granted"])

    def test_transactions_on_two_hot_items_and_plain_writes_all_get_their_turn(self) -> None:
        add = {"TableName": self.table, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
        both = [add | {"Key": key() | {"p": {"S": name}}} for name in "ab"]

        def work(number: int) -> None:
            client = signed_by("app", host=ADDRESSES[number % 3])
            for _ in range(5):
                while answer := client.send("TransactWriteItems", {"TransactItems": [{"Update": each} for each in both]}):
                    self.assertIn("TransactionConflict", answer["message"])
                client.call("UpdateItem", **both[number % 2])

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            list(pool.map(work, range(12)))
        self.assertEqual([item["n"] for item in self.call("Scan")["Items"]], [{"N": "90"}] * 2)

    def test_a_transaction_has_4_mib_also_in_one_collection(self) -> None:
        self.call("UpdateTable", **stream_of())
        puts = [{"Put": {"TableName": self.table, "Item": key(number) | {"v": {"S": "x" * 400_000}}}} for number in range(11)]
        gets = [{"Get": {"TableName": self.table, "Key": key(number)}} for number in range(11)]
        self.assertIn("4 MB", self.send("TransactWriteItems", TransactItems=puts)["message"])
        self.call("TransactWriteItems", TransactItems=puts[:10])
        self.assertEqual([len(each) for each in self.call("TransactGetItems", TransactItems=gets)["Responses"]], [1] * 10 + [0])
        self.call("TransactWriteItems", TransactItems=puts[10:])
        self.assertIn("4 MB", self.send("TransactGetItems", TransactItems=gets)["message"])
        updates = [{"Update": each["Get"] | {"UpdateExpression": "SET w = s"}} for each in gets]
        self.assertIn("4 MB", self.send("TransactWriteItems", TransactItems=updates)["message"])

    def test_transactions_that_may_return_items_wait_for_their_memory(self) -> None:
        def run(client: int) -> Json:
            put = {"TableName": self.table, "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
            puts = [{"Put": put | {"Item": key(25 * client + number) | {"v": {"S": "x" * 1000}}}} for number in range(25)]
            return signed_by("app").send("TransactWriteItems", {"TransactItems": puts})

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            self.assertEqual(list(pool.map(run, range(12))), [{}] * 12)

    def test_the_parts_of_a_request_share_its_limits(self) -> None:
        wide = {
            "TableName": self.table,
            "ProjectionExpression": ",".join(f"#a[{n}]" for n in range(150)),
            "ExpressionAttributeNames": {"#a": "a" * 200},
        }
        self.assertIn(
            "too many attributes", self.send("TransactGetItems", TransactItems=[{"Get": wide | {"Key": key(n)}} for n in range(100)])["message"]
        )
        for number in range(8):
            self.call("PutItem", Item=key(number) | {"v": {"L": [{"NULL": True}] * 19_000}})
        for operators, error in ((200, "too often"), (300, "500 operators")):
            select = f"SELECT s FROM {self.table} WHERE ({' OR '.join(['contains(v, 1)'] * operators)}) AND p = 'a' AND s = "
            self.assertIn(error, self.send("ExecuteTransaction", TransactStatements=[{"Statement": select + n} for n in "01234567"])["message"])

    def test_an_iterator_goes_on_at_any_node_from_its_place(self) -> None:
        self.node.call("CreateTable", **with_stream("followed", 1, p="S", s="N"))
        for number in range(4):
            self.node.call("PutItem", TableName="followed", Item=key(number))
        wait_until(lambda: len(list(self.node.records(*self.node.iterators("followed")))) == 4)
        latest, now = self.node.iterators("followed", "LATEST"), time.time()
        wait_until(lambda: time.time() > now + 1.1)
        self.node.call("DeleteItem", TableName="followed", Key=key())
        records, other = self.node.close_and_read_stream("followed"), signed_by("app", host=ADDRESSES[1])
        self.assertEqual([record["eventName"] for record in other.records(*latest)], ["REMOVE"])
        for kind, first in (("AT", 1), ("AFTER", 2)):
            iterators = self.node.iterators("followed", f"{kind}_SEQUENCE_NUMBER", SequenceNumber=records[1]["dynamodb"]["SequenceNumber"])
            self.assertEqual(list(other.records(*iterators, limit=1)), records[first:])
        for second in {record["dynamodb"]["ApproximateCreationDateTime"] for record in records}:
            later = [record for record in records if record["dynamodb"]["ApproximateCreationDateTime"] >= second]
            self.assertEqual(list(other.records(*other.iterators("followed", "AT_TIMESTAMP", Timestamp=second + 0.5))), later)

    def test_statements_that_dynoxide_lacks(self) -> None:
        def run(*statements: str) -> Json:
            return self.send("ExecuteTransaction", TransactStatements=[{"Statement": text} for text in statements])

        self.call("ExecuteStatement", Statement=f"insert into {self.table} value {{'p': 'a', 's': 0, 'v': [?, 2, 3]}};", Parameters=[{"N": "1"}])
        update = f"""UPDATE {self.table} -- a comment\r\n SET n = if_not_exists(n, 4) + "v"[0] REMOVE v[1], v[2] WHERE p = 'a' AND s = 0"""
        exists = f"EXISTS(SELECT * FROM {self.table} WHERE p = 'a' AND s = 1 AND n IS MISSING)"
        self.assertIn("[None, ConditionalCheckFailed]", run(update, exists)["message"])
        self.call("PutItem", Item=key(1))
        self.assertEqual(run(update, exists), {"Responses": []})
        found = run(*(f"SELECT n, v FROM {self.table} WHERE p = 'a' AND s = {number} AND n > 4" for number in (0, 1)))
        self.assertEqual(found["Responses"], [{"Item": {"n": {"N": "5"}, "v": {"L": [{"N": "1"}]}}}, {}])

    def test_a_select_pages_through_several_collections_in_its_order(self) -> None:
        for letter, number in itertools.product("abc", range(6)):
            self.call("PutItem", Item=key(number) | {"p": {"S": letter}})
        select = f"SELECT * FROM {self.table} WHERE p IN ['a', 'c', 'a'] AND (s < 2 OR s BETWEEN 1 AND 2 OR s = 5) ORDER BY p DESC, s "
        for limit, (order, wanted) in itertools.product((1, 3, 100), (("ASC", "c0c1c2c5a0a1a2a5"), ("DESC", "c5c2c1c0a5a2a1a0"))):
            pages = self.node.pages("ExecuteStatement", Statement=select + order, Limit=limit)
            self.assertEqual("".join(item["p"]["S"] + item["s"]["N"] for page in pages for item in page["Items"]), wanted)

    def test_a_select_by_the_whole_key_answers_as_its_page_does(self) -> None:
        self.call("PutItem", Item=key() | {"m": {"M": {"n": {"N": "1"}}}, "long": {"S": '\\"' * 100_000}})
        conditions = ("p = 'a' AND s = 0", "p = 'a' AND s = 1", "p = 'a' AND s = 0 AND m.n = 1", "p = 'a' AND s = 0 AND m.n = 2",
                      "p = 'a' AND s = 0 AND s = 1", "p = 'a' AND s = '0'", "p = '' AND s = 0", "p IN ['a'] AND s = 0.0",
                      "p = 'a' AND s = 0 OR m.n = 1", "p = 'a' AND s = 0 AND absent IS MISSING")  # fmt: skip
        for columns, where in itertools.product(("*", "m.n, s", "absent"), conditions):
            select = {"Statement": f"SELECT {columns} FROM {self.table} WHERE {where}", "ConsistentRead": True, "ReturnConsumedCapacity": "INDEXES"}
            self.assertEqual(self.send("ExecuteStatement", **select), self.send("ExecuteStatement", **select, Limit=9), select["Statement"])

    def test_a_select_with_too_many_combinations_keeps_its_partition_keys(self) -> None:
        self.call("PutItem", Item=key(1))
        select = f"SELECT * FROM {self.table} WHERE p > '0' AND s IN {list(range(60))} AND p IN ['a', 'b'] ORDER BY p"
        self.assertEqual(self.send("ExecuteStatement", Statement=select).get("Items"), [key(1)])

    def test_too_many_partition_keys_of_two_attributes_are_refused(self) -> None:
        pair = [{"AttributeName": name, "KeyType": "HASH"} for name in "ps"]
        index = {"IndexName": "pair", "KeySchema": pair, "Projection": {"ProjectionType": "KEYS_ONLY"}}
        self.node.call("CreateTable", **with_stream("pairs", 1, p="N", s="N"), GlobalSecondaryIndexes=[index])
        select = f"SELECT * FROM pairs.pair WHERE p IN {list(range(11))} AND s IN {list(range(10))}"
        self.assertIn("Too many", self.send("ExecuteStatement", Statement=select)["message"])

    def test_thousands_of_alternatives_are_refused_while_they_are_built(self) -> None:
        many = " OR ".join([f"p IN {['a'] * 10} AND s IN {[1] * 10}"] * 20)
        self.assertIn("Too many", self.send("ExecuteStatement", Statement=f"DELETE FROM {self.table} WHERE {many}").get("message", ""))

    def test_an_update_finds_the_one_key_that_its_conditions_leave(self) -> None:
        self.call("PutItem", Item=key(1))
        update = f"UPDATE {self.table} SET n = 1 WHERE p = 'a' AND s = 1 AND s IN [1, 2] RETURNING MODIFIED NEW *"
        self.assertEqual(self.send("ExecuteStatement", Statement=update).get("Items"), [{"n": {"N": "1"}}])

    def test_a_statement_says_which_quotes_a_name_needs(self) -> None:
        for text in ("SELECT * FROM my-table", f"UPDATE {self.table} SET 'n' = 1 WHERE p = 'a' AND s = 1"):
            self.assertIn("double quotes", self.send("ExecuteStatement", Statement=text)["message"])

    def test_sums_are_exact_or_refused(self) -> None:
        draw, exact = random.Random(1), decimal.Context(prec=300)
        for _ in range(300):
            a, b = (f"{draw.choice('+-')}{''.join(draw.choices('00999125', k=draw.randint(1, 38)))}e{draw.randint(-8, 8)}" for _ in "ab")
            wanted = exact.normalize(exact.subtract(decimal.Decimal(a), decimal.Decimal(b)))
            answer = self.send("UpdateItem", Key=key(), UpdateExpression="SET n = :a - :b", ReturnValues="UPDATED_NEW",
                               ExpressionAttributeValues={":a": {"N": a}, ":b": {"N": b}})  # fmt: skip
            found = answer.get("error") or decimal.Decimal(answer["Attributes"]["n"]["N"])
            self.assertEqual(found, wanted if len(wanted.as_tuple().digits) <= 38 else "ValidationException", (a, b))

    def test_an_item_has_400_kib_and_a_page_ends_after_one_mib(self) -> None:
        items = [key(number) | {"v": {"S": "x" * (400 * 1024 - 6)}} for number in range(1, 8)]
        for item in items:
            self.call("PutItem", Item=item)
        self.assertIn("size", self.send("PutItem", Item=items[0] | {"w": {"S": ""}})["message"])
        for operation, request in (("Scan", {}), ("Query", ALL_OF_A)):
            pages = [page["Items"] for page in self.node.pages(operation, TableName=self.table, **request)]
            self.assertTrue(pages == [items[:3], items[3:6], items[6:]], list(map(len, pages)))

    def test_a_local_index_fetches_what_it_lacks(self) -> None:
        items = [key(number) | {"l": {"N": str(-number)}, "v": {"S": f"v{number}"}} for number in (3, 2, 1)]
        for item in items:
            self.call("PutItem", Item=item)
        self.assertEqual(self.call("Query", IndexName="local", Select="ALL_ATTRIBUTES", **ALL_OF_A)["Items"], items)
        self.assertEqual(self.call("Query", IndexName="local", ProjectionExpression="v", **ALL_OF_A)["Items"], [{"v": i["v"]} for i in items])

    def test_a_local_index_returns_items_that_move_during_the_query(self) -> None:
        def move(rounds: int) -> None:
            writer, draw = signed_by("app", host=ADDRESSES[1]), random.Random(1)
            for _ in range(rounds):
                puts = [{"PutRequest": {"Item": key(number) | {"l": {"N": str(draw.random())}}}} for number in range(10)]
                writer.call("BatchWriteItem", RequestItems={self.table: puts})

        move(1)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            moving = pool.submit(move, 100)
            while not moving.done():
                places = [float(item["l"]["N"]) for item in self.call("Query", IndexName="local", Select="ALL_ATTRIBUTES", **ALL_OF_A)["Items"]]
                self.assertEqual((len(places), places), (10, sorted(places)))
            moving.result()

    def test_an_expression_cannot_search_a_long_list_very_often(self) -> None:
        self.call("PutItem", Item=key() | {"a": {"L": [{"S": ""}] * 100_000}})
        for operation, parameter in (("Scan", "FilterExpression"), ("DeleteItem", "ConditionExpression")):
            request = {parameter: f"s IN ({', '.join(['size(a)'] * 90)})"}
            self.assertIn("too often", self.send(operation, Key=key(), **request).get("message", ""))
        self.assertEqual(self.call("Scan", Select="COUNT", FilterExpression="s < size(a)")["Count"], 1)

    def test_a_table_that_lacks_items_stays_creating_until_a_restore_completes_it(self) -> None:
        items = [key() | {"p": {"S": letter}} for letter in "abcdefghijkl"]
        for item in items:
            self.call("PutItem", Item=item)
        with tempfile.TemporaryDirectory() as folder:
            self.cluster.administer("backup", "create", f"file://{folder}")
            restore = ("backup", "restore", f"file://{folder}", "--table", self.table, "--as", self.table)
            for index in sorted(pathlib.Path(folder).glob("indexes/*/*")):
                self.send("DeleteTable")
                wait_until(lambda: "error" in self.send("DescribeTable"))
                hidden = index.rename(index.with_suffix(".hidden"))
                printed = self.cluster.ctl(*restore, "--admin", f"{ADDRESSES[0]}:{ADMIN_PORT}")
                hidden.rename(index)
                if "stays CREATING" in printed.stdout + printed.stderr:
                    break
            self.assertEqual(self.call("DescribeTable")["Table"]["TableStatus"], "CREATING")
            self.cluster.administer(*restore)
        self.assertCountEqual(self.call("Scan")["Items"], items)

    def test_ttl_deletes_an_item_with_its_index_entries(self) -> None:
        self.node.add_index(self.table, "global", l="N")
        now = int(time.time())
        for number, expiry in enumerate((now - 1, now + 3600, 1)):
            self.call("PutItem", Item=key(number) | {"l": {"N": str(expiry)}})
        self.call("UpdateTable", **stream_of("KEYS_ONLY"))
        wait_until(lambda: self.node.stream(self.table)["StreamStatus"] == "ENABLED")
        self.call("UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "l"})
        wait_until(lambda: self.node.indexes_are_active(self.table))
        for index in (None, "local", "global"):
            wait_until(lambda index=index: self.call("Scan", IndexName=index)["Count"] < 3)
            self.assertCountEqual([item["s"]["N"] for item in self.call("Scan", IndexName=index)["Items"]], "12")
        records = [(each["eventName"], each["userIdentity"]["PrincipalId"]) for each in self.node.close_and_read_stream(self.table)]
        self.assertEqual(records, [("REMOVE", "dynamodb.amazonaws.com")])

    def test_a_restore_creates_a_table_with_its_indexes(self) -> None:
        self.node.add_index(self.table, "global", l="N")
        items = [{"p": {"S": f"é{number}"}, "s": {"N": "1"}, "l": {"N": str(number)}} for number in range(40)]
        for item in items:
            self.call("PutItem", Item=item)
        with tempfile.TemporaryDirectory() as folder:
            self.cluster.administer("backup", "create", f"file://{folder}")
            restore = ("backup", "restore", f"file://{folder}", "--table", self.table)
            self.assertRaisesRegex(RuntimeError, "name is in use", self.cluster.administer, *restore)
            self.cluster.administer(*restore, "--as", "copy")
        wait_until(lambda: len(self.node.scan(TableName="copy", IndexName="global")) >= len(items))
        for index in (None, "local", "global"):
            self.assertCountEqual(self.node.scan(TableName="copy", IndexName=index), items)
        self.assertIn("copy", self.cluster.administer("table", "list").split())
        self.assertIn("global, ACTIVE: l (HASH)", self.cluster.administer("table", "describe", "copy"))

    def test_another_node_sees_a_table_that_is_created_again_with_other_keys(self) -> None:
        other = signed_by("app", host=ADDRESSES[1])
        other.call("PutItem", TableName=self.table, Item=key())
        self.call("DeleteTable")
        wait_until(lambda: "error" in self.send("DescribeTable"))
        self.node.create_table(self.table, q="B")
        other.call("PutItem", TableName=self.table, Item={"q": {"B": "AA=="}})
        self.assertEqual(self.call("Scan")["Items"], [{"q": {"B": "AA=="}}])

    def test_a_batch_over_two_tables_finds_one_that_is_created_again(self) -> None:
        other, put = signed_by("app", host=ADDRESSES[1]), [{"PutRequest": {"Item": key()}}]
        other.create_table("beside", p="S", s="N")
        other.scan(TableName=self.table)
        self.call("DeleteTable")
        wait_until(lambda: "error" in self.send("DescribeTable"))
        self.node.create_table(self.table, p="S", s="N")
        self.assertEqual(other.call("BatchWriteItem", RequestItems={"beside": put, self.table: put})["UnprocessedItems"], {})
        self.assertEqual(self.call("Scan")["Items"], [key()])

    def test_queries_that_wait_for_memory_are_answered(self) -> None:
        load = ["--protocol", "dynamodb", "--endpoints", f"{ADDRESSES[0]}:{DYNAMODB_PORT}", "--connections", "100", "--reads", "100",
                "--keys", "100", "--collection", "100", "--query", "100", "--seconds", "1", "--warm-up", "0", "--quiet", "-o", "json"]  # fmt: skip
        (secret := self.cluster.nodes[0].data_directory.parent / "secret").write_text(SECRET)
        printed = subprocess.check_output([self.cluster.nodes[0].binaries / "dynamo-bench", *load, "--user", "app", "--password-file", secret])
        self.assertEqual(json.loads(printed)["errors"], 0)

    def test_questions_of_tools_get_true_answers(self) -> None:
        self.assertEqual(self.node.call("DescribeEndpoints")["Endpoints"][0]["Address"], f"{ADDRESSES[0]}:{DYNAMODB_PORT}")
        self.assertIn("TableMaxReadCapacityUnits", self.node.call("DescribeLimits"))


def main() -> int:
    make_botocore_importable()
    # With this budget, the Queries in progress take exactly all memory for answers.
    with Cluster(pathlib.Path(sys.argv.pop(1)).resolve(), ADDRESSES, 8, (*WITH_DYNAMODB, "--memory-budget-bytes", "512Mi")) as Tables.cluster:
        users = [user(name, name, table="granted") for name in ("read", "write", "manage")]
        require_signatures(Tables.cluster, *users, user("idle") | {"grants": []})
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
