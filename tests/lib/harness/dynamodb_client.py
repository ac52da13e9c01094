"""A client of the DynamoDB API that sends any JSON, checks nothing and repeats nothing."""

from __future__ import annotations

import http.client
import json
import zlib
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from harness.bound_clients import Binding, signed_headers
from harness.nodes import wait_until

DYNAMODB_PORT = 8000
WITH_DYNAMODB = ("--dynamodb-port", str(DYNAMODB_PORT))
ON_STREAMS = ("ListStreams", "DescribeStream", "GetShardIterator", "GetRecords")
Json = dict[str, Any]

# A server without users checks only the form of the signature.
_HEADERS = {
    "Content-Type": "application/x-amz-json-1.0",
    "X-Amz-Date": "20260101T000000Z",
    "Authorization": "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
}


class Refused(Exception):
    def __init__(self, answer: Json) -> None:
        super().__init__(answer)
        self.kind = answer["error"]


def key_schema(*names: str) -> list[Json]:
    return [{"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)]


def attribute_definitions(**types: str) -> list[Json]:
    return [{"AttributeName": name, "AttributeType": kind} for name, kind in types.items()]


def table_with(name: str, **key_types: str) -> Json:
    return {"TableName": name, "KeySchema": key_schema(*key_types), "AttributeDefinitions": attribute_definitions(**key_types),
            "BillingMode": "PAY_PER_REQUEST"}  # fmt: skip


def stream_of(view: str = "NEW_AND_OLD_IMAGES") -> Json:
    return {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": view}}


def with_stream(name: str, shards: int, **key_types: str) -> Json:
    return table_with(name, **key_types) | stream_of() | {"Tags": [{"Key": "dynamo:stream-shards", "Value": str(shards)}]}


class TableClient:
    def __init__(self, host: str, sign: Callable[[dict[str, str], bytes], dict[str, str]] = lambda headers, _: headers, timeout: float = 60,
                 port: int = DYNAMODB_PORT) -> None:  # fmt: skip
        self._sign = sign
        self.last_headers = http.client.HTTPMessage()
        self._connection = http.client.HTTPConnection(host, port, timeout=timeout)

    @staticmethod
    def with_login(host: str, files: Mapping[str, str]) -> TableClient:
        """`files`: as those of a Binding."""
        binding = Binding(host, files)
        return TableClient(host, lambda headers, body: signed_headers(binding, headers["X-Amz-Target"].partition(".")[2], body))

    def send(self, operation: str, request: Json) -> Json:
        """The answer to a refused request has the members "error", which is the type without its prefix, and "message"."""
        service = "DynamoDBStreams" if operation in ON_STREAMS else "DynamoDB"
        headers, sent = {**_HEADERS, "X-Amz-Target": f"{service}_20120810.{operation}"}, json.dumps(request).encode()
        self._connection.request("POST", "/", sent, self._sign(headers, sent))
        response = self._connection.getresponse()
        body = response.read()
        self.last_headers = response.headers
        assert response.getheader("x-amz-crc32") == str(zlib.crc32(body)), body
        answer: Json = json.loads(body or b"{}")
        if response.status != 200:
            answer["error"] = answer.pop("__type").rpartition("#")[2]
            answer["message"] = answer.pop("Message", answer.get("message", ""))
        return answer

    def call(self, operation: str, **request: Any) -> Json:
        answer = self.send(operation, request)
        if "error" in answer:
            raise Refused(answer)
        return answer

    def create_table(self, name: str, **key_types: str) -> None:
        self.call("CreateTable", **table_with(name, **key_types))

    def add_index(self, table: str, name: str, **key_types: str) -> None:
        index = {"IndexName": name, "KeySchema": key_schema(*key_types), "Projection": {"ProjectionType": "ALL"}}
        self.call("UpdateTable", TableName=table, AttributeDefinitions=attribute_definitions(**key_types),
                  GlobalSecondaryIndexUpdates=[{"Create": index}])  # fmt: skip

    def indexes_are_active(self, table: str) -> bool:
        indexes = self.call("DescribeTable", TableName=table)["Table"].get("GlobalSecondaryIndexes", [])
        return all(index["IndexStatus"] == "ACTIVE" for index in indexes)

    def pages(self, operation: str, **request: Any) -> Iterator[Json]:
        while True:
            page = self.call(operation, **request)
            yield page
            given, sent = ("NextToken", "NextToken") if operation == "ExecuteStatement" else ("LastEvaluatedKey", "ExclusiveStartKey")
            if given not in page:
                return
            request[sent] = page[given]

    def scan(self, **request: Any) -> list[Json]:
        return [item for page in self.pages("Scan", **request) for item in page["Items"]]

    def stream(self, table: str) -> Json:
        arn = self.call("DescribeTable", TableName=table)["Table"]["LatestStreamArn"]
        return dict(self.call("DescribeStream", StreamArn=arn)["StreamDescription"])

    def iterators(self, table: str, kind: str = "TRIM_HORIZON", **more: object) -> list[str]:
        stream = self.stream(table)
        more |= {"StreamArn": stream["StreamArn"], "ShardIteratorType": kind}
        return [self.call("GetShardIterator", ShardId=shard["ShardId"], **more)["ShardIterator"] for shard in stream["Shards"]]

    def records(self, *iterators: str, limit: int = 1000) -> Iterator[Json]:
        """Those that have arrived."""
        for iterator in iterators:
            page: Json = {"NextShardIterator": iterator}
            while page.get("NextShardIterator") and page.get("Records") != []:
                page = self.call("GetRecords", ShardIterator=page["NextShardIterator"], Limit=limit)
                yield from page["Records"]

    def close_and_read_stream(self, table: str) -> list[Json]:
        self.send("UpdateTable", {"TableName": table, "StreamSpecification": {"StreamEnabled": False}})
        wait_until(lambda: self.stream(table)["StreamStatus"] == "DISABLED")
        return list(self.records(*self.iterators(table)))
