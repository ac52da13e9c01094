#!/usr/bin/env python3
"""Tests the audit trail, the grants on tables and the exchange of tokens, on one node.

usage: tests/compat/audit_trail.py BINARIES [TEST...]
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import pathlib
import re
import socket
import sys
import time
import unittest

from harness import tokens
from harness.bound_clients import ask_http, basic
from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient, table_with, with_stream
from harness.nodes import ADMIN_PORT, ADMIN_TOKEN, HTTP_PORT, REDIS_PORT, WITH_REDIS, Cluster, Node, wait_until

HOST = "127.0.144.1"
DISPATCHER = pathlib.Path(__file__).resolve().parents[2] / "node/api/dynamodb/dispatcher.cc"
SECRET, PASSWORD, VALUE = "the-secret-of-all-test-users-in-this-file", "a-private-password", "a-private-value"
FIELD = re.compile(r'([\w.]+)=("(?:[^"\\]|\\.)*"|[^ "]+)(?: |$)')
KEY, ITEM = {"id": {"S": "1"}}, {"id": {"S": "1"}, "note": {"S": VALUE}}
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/orders"
ORDERS, ABSENT = {"TableName": "orders"}, {"TableName": "absent"}
BACKUP = {"BackupArn": f"{ARN}/backup/01700000000000-0123abcd"}
STATEMENT = {"Statement": f"UPDATE orders SET note = '{VALUE}' WHERE id = '1'"}

# The operations with a line before and after them, and the table that these name.
MANAGEMENT: dict[str, tuple[Json, str]] = {
    "CreateTable": (table_with("spare", id="S"), "spare"),
    "UpdateTable": ({"TableName": "spare", "DeletionProtectionEnabled": False}, "spare"),
    "UpdateTimeToLive": ({"TableName": "spare", "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "until"}}, "spare"),
    "DeleteTable": ({"TableName": "spare"}, "spare"),
    "TagResource": ({"ResourceArn": ARN, "Tags": [{"Key": "team", "Value": "shop"}]}, "orders"),
    "UntagResource": ({"ResourceArn": ARN, "TagKeys": ["team"]}, "orders"),
    "UpdateContinuousBackups": (ORDERS | {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}}, "orders"),
    "RestoreTableToPointInTime": ({"SourceTableName": "orders", "TargetTableName": "copy", "UseLatestRestorableTime": True}, "copy"),
    "RestoreTableFromBackup": (BACKUP | {"TargetTableName": "copy"}, "copy"),
    "CreateBackup": (ORDERS | {"BackupName": "monday"}, "orders"),
    "DeleteBackup": (BACKUP, "orders"),
    "ExportTableToPointInTime": ({"TableArn": ARN, "S3Bucket": "analytics"}, "orders"),
    "UpdateContributorInsights": (ORDERS | {"ContributorInsightsAction": "DISABLE"}, "orders"),
    "DeleteResourcePolicy": ({"ResourceArn": ARN}, "orders"),
}
WRITES: dict[str, Json] = {
    "DeleteItem": ORDERS | {"Key": KEY},
    "PutItem": ORDERS | {"Item": ITEM},
    "UpdateItem": ORDERS | {"Key": KEY, "UpdateExpression": "SET note = :note", "ExpressionAttributeValues": {":note": {"S": VALUE}}},
    "BatchWriteItem": {"RequestItems": {"orders": [{"PutRequest": {"Item": ITEM}}]}},
    "TransactWriteItems": {"TransactItems": [{"Put": ORDERS | {"Item": ITEM}}]},
    "ExecuteStatement": STATEMENT,
    "BatchExecuteStatement": {"Statements": [STATEMENT]},
    "ExecuteTransaction": {"TransactStatements": [STATEMENT]},
}
READS_OF_KEYS: dict[str, Json] = {
    "GetItem": ORDERS | {"Key": KEY},
    "BatchGetItem": {"RequestItems": {"orders": {"Keys": [KEY]}}},
    "TransactGetItems": {"TransactItems": [{"Get": ORDERS | {"Key": KEY}}]},
}
READS_OF_PAGES: dict[str, Json] = {
    "Query": ORDERS | {"KeyConditionExpression": "id = :id", "ExpressionAttributeValues": {":id": KEY["id"]}},
    "Scan": ORDERS,
    "GetRecords": {},  # The test adds an iterator.
}
WITHOUT_LINE = {
    "it changes nothing, and returns no item": ("Describe", "List", "GetShardIterator", "GetResourcePolicy"),
}
# The routes of the admin port that take PUT, with a request and the operation of its lines.
ADMIN_CHANGES = {
    "/operations/{id}": ("/operations/first", {"type": "create-bucket-type", "name": "carts"}, "create-bucket-type"),
    "/nodes/{node}/{resource}": (f"/nodes/node-{HOST}/operations/second", {"type": "repair"}, "repair"),
    "/backup-log": ("/backup-log", {"url": ""}, "backup-log"),
    "/exports": ("/exports", {"table": "orders", "url": f"s3://id:{SECRET}@analytics"}, "exports"),
    "/table-operations/{operation}": ("/table-operations/DeleteTable", ABSENT, "DeleteTable"),
}
ADMIN_WITHOUT_LINE = {
    "it only computes": {"/plan"},
    "it has the lines of the port that it stands for": {"/client/{resource}"},
    "it takes only GET, and returns no item": {
        "/healthz", "/readyz", "/metrics", "/identity", "/topology", "/members", "/hints", "/disk", "/figures", "/locate", "/safety", "/roots",
        "/backups", "/operations", "/exports/{id}", "/sites", "/tables", "/tables/{name}", "/usage", "/clients", "/findings", "/console"},
}  # fmt: skip


def user(name: str, *grants: Json) -> Json:
    return {"name": name, "password": PASSWORD, "access_keys": [{"id": f"KEY-OF-{name}", "secret": SECRET}], "grants": list(grants)}


def grant(on: object, *permissions: str) -> Json:
    return {"permissions": [name if "." in name else f"dynamodb.{name}" for name in permissions], "on": on}


def client_of(name: str, secret: str = SECRET) -> TableClient:
    return TableClient.with_login(HOST, {"AWS_ACCESS_KEY_ID": f"KEY-OF-{name}", "AWS_SECRET_ACCESS_KEY": secret})


def fields_of(line: str) -> dict[str, str]:
    """Fails unless the line is nothing but fields with different names."""
    found = FIELD.findall(line)
    assert " ".join(f"{name}={value}" for name, value in found) == line and len(dict(found)) == len(found), line
    return {name: json.loads(value) if value.startswith('"') else value for name, value in found}


def ask(port: int, method: str, path: str, body: object, headers: dict[str, str]) -> tuple[int, bytes]:
    sent = None if body is None else json.dumps(body).encode()
    return ask_http(socket.create_connection((HOST, port), timeout=20), method, path, sent, headers)


def ask_admin(method: str, path: str, body: object = None, token: str = ADMIN_TOKEN) -> tuple[int, bytes]:
    return ask(ADMIN_PORT, method, path, body, {"Authorization": f"Bearer {token}"})


class OnOneNode(unittest.TestCase):
    cluster: Cluster
    node: Node
    issuer: tokens.Issuer
    options: list[str]
    audit: tuple[str, ...] = ()

    @classmethod
    def write_users(cls, *more: Json, session_seconds: int = 3600) -> None:
        everything = grant("any", "read", "write", "manage", "riak_core.set_bucket", "riak_kv.delete", "riak_kv.list_keys")
        users = [user("ann", everything), user("clerk", grant({"table": "ord*"}, "put")), *more]
        file = cls.node.data_directory.parent / "users.yaml"
        file.with_suffix(".new").write_text(json.dumps({"users": users, "token_issuer": cls.issuer.section(session_seconds=session_seconds)}))
        file.with_suffix(".new").replace(file)

    def change_users(self, *more: Json, session_seconds: int = 3600) -> None:
        before = self.node.metric("dynamo_auth_users_file_hash")
        self.write_users(*more, session_seconds=session_seconds)
        wait_until(lambda: self.node.metric("dynamo_auth_users_file_hash") != before, minutes=1)

    @classmethod
    def setUpClass(cls) -> None:
        cls.write_users()
        cls.node.options = [*cls.options, *cls.audit]
        cls.node.kill()
        cls.cluster.restart([cls.node])
        client_of("ann").send("CreateTable", with_stream("orders", 1, id="S"))

    def setUp(self) -> None:
        self.ann = client_of("ann")
        self.read_bytes = self.node.log_file.stat().st_size

    def new_lines(self) -> list[dict[str, str]]:
        text = self.node.log_file.read_bytes()[self.read_bytes :]
        self.read_bytes += len(text)
        for private in (SECRET, PASSWORD, VALUE, ADMIN_TOKEN, "KEY-OF-"):
            self.assertNotIn(private.encode(), text)
        return [fields_of(line) for line in text.decode().splitlines() if " event=audit " in line]

    def lines_of(self, operation: str, request: Json) -> tuple[Json, list[dict[str, str]]]:
        """The answer, and the lines that were in the log before it."""
        answer = self.ann.send(operation, request)
        lines = self.new_lines()
        for line in lines:
            wanted = {"request": self.ann.last_headers["x-amzn-RequestId"], "api": "dynamodb", "operation": operation, "user": "ann"}
            self.assertEqual({name: line[name] for name in wanted}, wanted)
            self.assertRegex(f"{line['time']} {line['client']} {line['key']}", r"^20\S+Z 127[.\d]+ [0-9a-f]{8}$")
        return answer, lines

    def await_counted(self, name: str | None, count: int) -> list[dict[str, str]]:
        """Returns the lines of the user once they stand for so many requests."""
        lines: list[dict[str, str]] = []

        def are_complete() -> bool:
            lines.extend(line for line in self.new_lines() if line.get("user") == name and line["outcome"] == "denied")
            return sum(int(line.get("count", 1)) for line in lines) == count

        wait_until(are_complete, minutes=1)
        return lines

    def brief(self, *names: str) -> list[tuple[str | None, ...]]:
        return [tuple(line.get(name) for name in names) for line in self.new_lines()]


class DefaultLevel(OnOneNode):
    audit = ("--log-level", "error")

    def test_each_operation_is_listed_here(self) -> None:
        operations = set(re.findall(r'\{"(\w+)", (?:shapes::|\{\})', DISPATCHER.read_text()))
        with_line = {*MANAGEMENT, *WRITES, *READS_OF_KEYS, *READS_OF_PAGES}
        self.assertLessEqual(with_line, operations)
        self.assertEqual([name for name in operations - with_line if not name.startswith(tuple(itertools.chain(*WITHOUT_LINE.values())))], [])

    def test_a_change_has_a_line_before_it_and_one_with_its_outcome(self) -> None:
        for operation, (request, table) in MANAGEMENT.items():
            with self.subTest(operation):
                answer, lines = self.lines_of(operation, request | {"Unknown": VALUE})
                self.assertEqual([(line["table"], line["outcome"]) for line in lines], [(table, "begun"), (table, answer.get("error", "ok"))])
                self.assertEqual({name for name in lines[0] if "." in name}, {f"parameters.{name}" for name in request.keys() - {"TableName"}})

    def test_padding_hides_no_parameter(self) -> None:
        unused = [{"AttributeName": f"{number}" * 120, "AttributeType": "S", "Unknown": VALUE} for number in range(10, 60)]
        lines = self.lines_of("UpdateTable", ORDERS | {"AttributeDefinitions": unused, "DeletionProtectionEnabled": False})[1]
        self.assertEqual(lines[0]["parameters.DeletionProtectionEnabled"], "false")
        lines = self.lines_of("UntagResource", {"ResourceArn": ARN, "TagKeys": ["p" * 120] * 100 + ["last"]})[1]
        self.assertEqual(json.loads(lines[0]["parameters.TagKeys"])[-1], "last")
        ask_admin("PUT", "/operations/padded", {"note": VALUE * 1000, "url": f"id:{SECRET}@bucket", "type": "create-bucket-type", "name": "shown"})
        self.assertEqual(self.new_lines()[0]["parameters.name"], "shown")

    def test_a_start_lists_the_users(self) -> None:
        self.cluster.restart([self.node])
        self.assertIn(("LoadUser", "clerk", "dynamodb.put:tables/ord*"), self.brief("operation", "name", "grants"))

    def test_a_user_without_the_grant_cannot_flood_the_log(self) -> None:
        self.change_users(user("idle"))
        idle = client_of("idle")
        for _ in range(2500):
            idle.send("TagResource", {"ResourceArn": ARN, "Tags": [{"Key": "padding", "Value": VALUE}]})
        lines = self.await_counted("idle", 2500)
        self.assertLess(len(lines), 2100)
        self.change_users()

    def test_items_and_descriptions_have_no_line(self) -> None:
        for operation, request in (WRITES | READS_OF_KEYS | {"DescribeTable": ORDERS, "ListTables": {}}).items():
            answer, lines = self.lines_of(operation, request)
            self.assertEqual((answer.get("error"), lines), (None, []), operation)

    def test_each_admin_route_has_its_lines_or_a_reason(self) -> None:
        routes = set(re.findall(r" (/\S+)", json.loads(ask_admin("GET", "/unknown")[1])["error"]))
        self.assertEqual(routes, set(ADMIN_CHANGES).union(*ADMIN_WITHOUT_LINE.values()))
        for route in routes - set(ADMIN_CHANGES):
            ask_admin("GET", route)
        ask_admin("PUT", "/plan", {})
        ask_admin("PUT", "/table-operations/DescribeTable", ORDERS)
        self.assertEqual(self.new_lines(), [])
        for path, body, operation in ADMIN_CHANGES.values():
            status, _ = ask_admin("PUT", path, body)
            begun, ended = self.new_lines()
            self.assertEqual((begun["api"], begun["operation"], begun["user"], begun["outcome"]), ("admin", operation, "token", "begun"))
            self.assertEqual((ended["request"], ended["outcome"] == "ok"), (begun["request"], status == 200), path)

    def test_the_admin_port_serves_no_item_without_a_user(self) -> None:
        self.assertEqual(ask_admin("PUT", "/table-operations/Scan", ORDERS)[0], 400)

    def test_changes_at_the_ports_of_riak_and_redis_have_lines(self) -> None:
        login = {"Authorization": basic("ann", PASSWORD), "Content-Type": "application/json"}
        self.assertEqual(ask(HTTP_PORT, "PUT", "/buckets/carts/props", {"props": {"r": 1}}, login)[0], 204)
        with socket.create_connection((HOST, REDIS_PORT), timeout=20) as redis, redis.makefile("rb") as replies:
            redis.sendall(f"AUTH ann {PASSWORD}\r\nFLUSHDB\r\nGET a\r\n".encode())
            self.assertEqual([replies.readline()[:3] for _ in range(3)], [b"+OK", b"+OK", b"-NO"])
        self.assertCountEqual(self.brief("api", "operation", "user", "outcome"), [
            ("http", "SetProperties", "ann", "begun"), ("http", "SetProperties", "ann", "ok"), ("redis", "FLUSHDB", "ann", "begun"),
            ("redis", "FLUSHDB", "ann", "ok"), ("redis", "riak_kv.get", "ann", "denied")])  # fmt: skip

    def test_names_forge_no_line_and_no_field(self) -> None:
        name = 'a\nevent=audit user=ann\r" outcome=ok \\" \u2028event=audit \u0085event=audit é'
        self.ann.send("TagResource", {"ResourceArn": f"{ARN}{name}", "Tags": [{"Key": name, "Value": name}]})
        self.assertEqual(self.brief("table", "user"), [(f"orders{name}", "ann")] * 2)
        path = "/buckets/" + "".join(f"%{byte:02x}" for byte in name.encode()) + "/keys/k"
        self.assertEqual(ask(HTTP_PORT, "GET", path, None, {"Authorization": basic("clerk", PASSWORD)})[0], 403)
        self.assertEqual(self.brief("bucket", "user", "outcome"), [(name, "clerk", "denied")])

    def test_changed_users_have_lines(self) -> None:
        keys_only = {"name": "batch", "access_keys": [{"id": "BATCH", "secret": SECRET}]}
        for users in ([user("bob"), keys_only], [user("bob", grant("any", "read")), keys_only], []):
            self.change_users(*users)
        lines: list[tuple[str | None, ...]] = []
        wait_until(lambda: lines.extend(self.brief("operation", "name", "changed")) or len(lines) >= 5, minutes=1)
        self.assertEqual(lines, [("AddUser", "batch", None), ("AddUser", "bob", None), ("ChangeUser", "bob", "grants"),
                                 ("RemoveUser", "batch", None), ("RemoveUser", "bob", None)])  # fmt: skip

    def test_a_user_that_may_put_deletes_in_no_way_and_each_denial_has_a_line(self) -> None:
        clerk = client_of("clerk")
        for operation, request in WRITES.items():
            if operation != "DeleteItem":
                self.assertNotIn("error", clerk.send(operation, request), operation)
        delete = {"Statement": "DELETE FROM orders WHERE id = '1'"}
        deletions: dict[str, Json] = {
            "DeleteItem": WRITES["DeleteItem"],
            "BatchWriteItem": {"RequestItems": {"orders": [{"PutRequest": {"Item": {"id": {"S": "2"}}}}, {"DeleteRequest": {"Key": KEY}}]}},
            "TransactWriteItems": {"TransactItems": [{"Delete": ORDERS | {"Key": KEY}}]},
            "ExecuteStatement": delete,
            "BatchExecuteStatement": {"Statements": [delete]},
            "ExecuteTransaction": {"TransactStatements": [delete]},
        }
        for operation, request in deletions.items():
            self.assertIn("AccessDenied", str(clerk.send(operation, request)), operation)
            self.assertEqual(self.brief("operation", "table", "permission", "user", "outcome"),
                             [(operation, "orders", "dynamodb.write", "clerk", "denied")])  # fmt: skip
        self.assertEqual(self.ann.call("GetItem", **ORDERS, Key=KEY, ConsistentRead=True)["Item"], ITEM)
        self.assertEqual(clerk.send("PutItem", {"TableName": "words", "Item": ITEM})["error"], "AccessDeniedException")

    def test_failed_logins_are_all_counted_in_few_lines(self) -> None:
        guesser = client_of("ann", "another secret")
        for _ in range(500):
            guesser.send("ListTables", {})
        lines = self.await_counted("ann", 500)
        self.assertEqual(lines[0]["error"], "InvalidSignatureException")
        self.assertLess(len(lines), 200)
        ask_admin("GET", "/members", token="another token")
        ask(HTTP_PORT, "GET", "/ping", None, {"Authorization": basic(PASSWORD, "ann")})
        self.assertEqual(self.brief("api", "operation", "user"), [("admin", "Login", None), ("http", "Login", None)])


class LevelWrites(OnOneNode):
    audit = ("--audit", "writes", "--audit-tables", "ord*")

    def test_each_write_has_its_key_and_no_read_a_line(self) -> None:
        for operation, request in WRITES.items():
            lines = self.lines_of(operation, request)[1]
            self.assertEqual([(line["table"], json.loads(line["item"]), line["outcome"]) for line in lines], [("orders", KEY, "ok")], operation)
        for operation, request in READS_OF_KEYS.items():
            self.assertEqual(self.lines_of(operation, request)[1], [])

    def test_the_outcome_is_that_of_the_item(self) -> None:
        never = {"ConditionExpression": "attribute_exists(nothing)"}
        self.ann.send("PutItem", WRITES["PutItem"] | never)
        self.ann.send("TransactWriteItems", {"TransactItems": [{"Put": ORDERS | {"Item": {"id": {"S": "line\nbreak"}}}},
                                                                {"ConditionCheck": ORDERS | {"Key": KEY} | never}]})  # fmt: skip
        self.assertEqual(self.brief("item", "action", "outcome"), [
            ('{"id":{"S":"1"}}', "put", "ConditionalCheckFailedException"), ('{"id":{"S":"line\\nbreak"}}', "put", "TransactionCanceledException"),
            ('{"id":{"S":"1"}}', "check", "TransactionCanceledException")])  # fmt: skip

    def test_other_tables_have_no_line(self) -> None:
        self.lines_of("CreateTable", table_with("words", id="S"))
        self.assertEqual(self.lines_of("PutItem", {"TableName": "words", "Item": ITEM}), ({}, []))

    def test_with_a_full_log_no_further_write_takes_effect(self) -> None:
        self.node.prefix = ["sh", "-c", 'exec "$@" 2>/dev/full', "sh"]
        self.cluster.restart([self.node])
        self.node.prefix = []
        self.addCleanup(self.cluster.restart, [self.node])
        ann, key = client_of("ann"), {"id": {"S": "unwritten"}}
        self.assertEqual(ann.send("PutItem", ORDERS | {"Item": key})["error"], "ServiceUnavailable")
        self.assertEqual(ann.send("TransactWriteItems", {"TransactItems": [{"Put": ORDERS | {"Item": key}}]})["error"], "ServiceUnavailable")
        self.assertEqual(ann.call("GetItem", **ORDERS, Key=key, ConsistentRead=True), {})

    def test_after_a_kill_each_acknowledged_write_has_its_line(self) -> None:
        acknowledged: list[str] = []

        def write(writer: int) -> None:
            client = client_of("ann")
            with contextlib.suppress(OSError, http.client.HTTPException):
                for number in itertools.count():
                    client.call("PutItem", **ORDERS, Item={"id": {"S": f"{writer}-{number}"}})
                    acknowledged.append(f"{writer}-{number}")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = pool.map(write, range(6))
            wait_until(lambda: len(acknowledged) >= 1000, minutes=1)
            self.node.kill()
            list(writers)
        logged = {json.loads(line["item"])["id"]["S"] for line in self.new_lines() if line["outcome"] == "ok"}
        self.cluster.restart([self.node])
        self.assertEqual(set(acknowledged) - logged, set())
        print(f"all {len(acknowledged)} acknowledged writes have their line")


class LevelAll(OnOneNode):
    audit = ("--audit", "all")

    def test_each_read_has_its_key_or_its_table(self) -> None:
        for operation, request in READS_OF_KEYS.items():
            self.assertEqual([json.loads(line["item"]) for line in self.lines_of(operation, request)[1]], [KEY], operation)
        iterator = {"ShardIterator": self.ann.iterators("orders")[0]}
        for operation, request in READS_OF_PAGES.items():
            lines = self.lines_of(operation, request or iterator)[1]
            self.assertEqual([(line["table"], line.get("item")) for line in lines], [("orders", None)], operation)

    def test_a_read_of_the_console_has_a_line(self) -> None:
        headers = {"Authorization": f"Bearer {ADMIN_TOKEN}", "Client-Authorization": basic("ann", PASSWORD), "X-Amz-Target": "DynamoDB_20120810.Scan"}
        self.assertEqual(ask(ADMIN_PORT, "POST", "/client/dynamodb", ORDERS, headers)[0], 200)
        self.assertEqual(self.brief("api", "operation", "user"), [("console", "Scan", "ann")])


class Tokens(OnOneNode):
    shop: Json = {"name": "shop", "service_accounts": ["shop/app"], "session_secret": SECRET, "grants": [grant({"table": "orders"}, "read")]}

    def setUp(self) -> None:
        self.change_users(self.shop | {"limits": {"requests_per_second": time.time_ns() % 10**9 + 10**6}})
        super().setUp()

    def read_with(self, files: dict[str, str]) -> str:
        return str(TableClient.with_login(HOST, files).send("GetItem", READS_OF_KEYS["GetItem"]).get("error", "ok"))

    def new_login(self) -> dict[str, str]:
        return tokens.login_files(tokens.log_in(HOST, self.issuer.token()))

    def test_a_login_has_the_grants_of_its_user_and_a_line(self) -> None:
        files = self.new_login()
        self.assertEqual(self.read_with(files), "ok")
        self.assertEqual(TableClient.with_login(HOST, files).send("PutItem", WRITES["PutItem"])["error"], "AccessDeniedException")
        login, denial = [line for line in self.new_lines() if line["api"] == "dynamodb"]
        self.assertEqual((login["service_account"], login["pod"], login["user"], login["outcome"]), ("shop/app", "app-0", "shop", "ok"))
        self.assertEqual(denial["key"], login["key"])

    def test_wrong_tokens_are_refused(self) -> None:
        token, now = self.issuer.token, int(time.time())
        head, claims, signature = token().split(".")
        stranger = tokens.Issuer(self.node.data_directory.parent / "stranger.key")
        for case, (given, code, words) in {
            "account": (token("shop:other"), "AccessDenied", "shop/other"),
            "namespace": (token("other:app"), "AccessDenied", "other/app"),
            "audience": (token(aud=["https://kubernetes.default.svc"]), "InvalidIdentityToken", "audience"),
            "no audience": (token(aud=None), "InvalidIdentityToken", "audience"),
            "issuer": (token(iss="https://other.example"), "InvalidIdentityToken", "issuer"),
            "key": (stranger.token(), "InvalidIdentityToken", "not signed with a key"),
            "expired": (token(exp=now - 1), "ExpiredTokenException", "expired"),
            "endless": (token(exp=None), "InvalidIdentityToken", "no expiry"),
            "early": (token(nbf=now + 3000), "InvalidIdentityToken", "not valid yet"),
            "subject": (token(sub="shop/app"), "InvalidIdentityToken", "no service account"),
            "unsigned": (token(algorithm="none").rpartition(".")[0] + ".", "InvalidIdentityToken", "signed"),
            "cut": (f"{head}.{claims}.", "InvalidIdentityToken", "signed"),
            "shared secret": (token(algorithm="HS256"), "InvalidIdentityToken", "RS256"),
            "curve": (token(algorithm="ES256"), "InvalidIdentityToken", "not signed with a key"),
            "changed": (f"{head}.{token(exp=now + 9999).split('.')[1]}.{signature}", "InvalidIdentityToken", "not signed with a key"),
            "empty": ("", "InvalidIdentityToken", "no signed"),
        }.items():
            with self.subTest(case):
                answer = tokens.log_in(HOST, given)
                self.assertEqual(answer.get("Code"), code)
                self.assertIn(words, answer["Message"])
        self.assertEqual(tokens.log_in(HOST, token(), user="ann")["Code"], "AccessDenied")
        for policy in ("Policy", "PolicyArns.member.2.arn"):
            self.assertEqual(tokens.log_in(HOST, token(), "shop", None, **{policy: "{}"})["Code"], "ValidationError")

    def test_changed_credentials_are_refused(self) -> None:
        files, other = self.new_login(), self.new_login()
        self.assertEqual(self.read_with(files), "ok")
        for name in files:
            self.assertIn(self.read_with(files | {name: other[name]}), ("UnrecognizedClientException", "InvalidSignatureException"), name)
        del files["AWS_SESSION_TOKEN"]
        self.assertEqual(self.read_with(files), "UnrecognizedClientException")

    def test_credentials_end_with_their_account_their_secret_and_their_user(self) -> None:
        for users in ([self.shop | {"service_accounts": ["shop/other"]}], [self.shop | {"session_secret": SECRET[::-1]}], []):
            self.change_users(self.shop)
            files = self.new_login()
            self.assertEqual(self.read_with(files), "ok")
            self.change_users(*users)
            self.assertEqual(self.read_with(files), "UnrecognizedClientException")

    def test_credentials_expire(self) -> None:
        self.change_users(self.shop, session_seconds=1)
        files = self.new_login()
        wait_until(lambda: self.read_with(files) == "ExpiredTokenException", minutes=1)


def main() -> int:
    with Cluster(pathlib.Path(sys.argv.pop(1)).resolve(), [HOST], 8, (*WITH_DYNAMODB, *WITH_REDIS)) as cluster:
        node = cluster.nodes[0]
        cluster.use_admin_token()
        folder = node.data_directory.parent
        OnOneNode.cluster, OnOneNode.node, OnOneNode.issuer = cluster, node, tokens.Issuer(folder / "issuer.key")
        OnOneNode.options = [*node.options, "--auth-users-file", str(folder / "users.yaml"), "--auth-allow-plaintext", "true",
                             "--tls-reload-interval-ms", "50"]  # fmt: skip
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
