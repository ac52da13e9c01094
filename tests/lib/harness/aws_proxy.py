"""A proxy that makes a node behave as AWS documents DynamoDB to behave, and that hands out temporary credentials."""

from __future__ import annotations

import collections
import contextlib
import http.client
import http.server
import json
import random
import threading
import time
from collections.abc import Callable, Iterator

from harness.dynamodb_client import DYNAMODB_PORT, ON_STREAMS, Json

CREDENTIALS_SECONDS = 3


def refusal(kind: str, message: str) -> tuple[int, bytes]:
    return 400, json.dumps({"__type": f"com.amazonaws.dynamodb.v20120810#{kind}", "message": message}).encode()


def reversed_members(value: object) -> object:
    """Another spelling of the same items."""
    if isinstance(value, dict):
        return {name: member[::-1] if name in ("SS", "NS") else reversed_members(member) for name, member in reversed(value.items())}
    return [reversed_members(each) for each in value] if isinstance(value, list) else value


class AwsProxy(http.server.ThreadingHTTPServer):
    """Of each kind of trouble, a request has the chance `trouble`. `counts` has how often each has happened."""

    request_queue_size = 256

    def __init__(self, address: str, node: str, trouble: float) -> None:
        super().__init__((address, DYNAMODB_PORT), _Handler)
        self.node, self.trouble = node, trouble
        self.url = f"dynamodb://{address}:{DYNAMODB_PORT}"
        self.environment = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://{address}:{DYNAMODB_PORT}/credentials"}
        self.counts: collections.Counter[str] = collections.Counter()
        self.stream_age_seconds = 0  # Is added to the age of each stream.
        self._chance = random.Random(143)

    def has(self, trouble: str) -> bool:
        happens = self._chance.random() < self.trouble
        self.counts[trouble] += happens
        return happens

    def answer(self, operation: str, token: str, request: Json, forward: Callable[[Json], tuple[int, bytes]]) -> tuple[int, bytes]:
        if time.monotonic() > float(token or 0):
            self.counts["expired credentials"] += 1
            return refusal("ExpiredTokenException", "The security token included in the request is expired")
        if self.has("throttled requests"):
            return refusal("LimitExceededException" if operation in ON_STREAMS else "ProvisionedThroughputExceededException", "Rate exceeded")
        if operation == "GetRecords" and self.has("empty pages"):
            return 200, json.dumps({"Records": [], "NextShardIterator": request["ShardIterator"]}).encode()
        if operation == "Scan" and "ExclusiveStartKey" in request and self.has("empty pages"):
            return 200, json.dumps({"Items": [], "Count": 0, "LastEvaluatedKey": request["ExclusiveStartKey"]}).encode()
        more = self._take_unprocessed(operation, request)
        status, body = forward(request)
        if status != 200 or not (more or operation in ("GetShardIterator", "DescribeStream")):
            return status, body
        answer = json.loads(body) | more
        answer.pop("PrecedingSequenceNumber", None)  # Only a node sends it.
        if operation == "DescribeStream":
            answer["StreamDescription"]["CreationRequestDateTime"] -= self.stream_age_seconds
        return status, json.dumps(answer).encode()

    def _take_unprocessed(self, operation: str, request: Json) -> Json:
        """Removes all but the first part of some batches, and returns what the answer says about the others."""
        if operation not in ("BatchWriteItem", "BatchGetItem"):
            return {}
        ((table, asked),) = request["RequestItems"].items()
        parts = asked if operation == "BatchWriteItem" else asked["Keys"]
        if len(parts) < 2 or not self.has("partial batches"):
            return {}
        left = reversed_members(parts[1:])
        del parts[1:]
        return {"UnprocessedItems": {table: left}} if operation == "BatchWriteItem" else {"UnprocessedKeys": {table: asked | {"Keys": left}}}


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize, disable_nagle_algorithm = "HTTP/1.1", -1, True
    server: AwsProxy

    def handle(self) -> None:
        self._node = http.client.HTTPConnection(self.server.node, DYNAMODB_PORT)
        with contextlib.closing(self._node), contextlib.suppress(OSError, ValueError):  # One side was killed.
            super().handle()

    def finish(self) -> None:
        with contextlib.suppress(OSError):
            super().finish()

    def do_GET(self) -> None:
        """The credentials expire long before they say so, as revoked ones do. The token is the time of their end."""
        token = str(time.monotonic() + CREDENTIALS_SECONDS)
        keys = {"AccessKeyId": "role", "SecretAccessKey": "secret", "Token": token, "Expiration": "2100-01-01T00:00:00Z"}
        self._send(200, json.dumps(keys).encode())

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        operation = self.headers["X-Amz-Target"].rpartition(".")[2]
        self._send(*self.server.answer(operation, self.headers.get("X-Amz-Security-Token", ""), request, self._forward))

    def _forward(self, request: Json) -> tuple[int, bytes]:
        headers = {name: self.headers[name] for name in ("Content-Type", "X-Amz-Target", "X-Amz-Date", "Authorization")}
        self._node.request("POST", "/", json.dumps(request).encode(), headers)
        response = self._node.getresponse()
        return response.status, response.read()

    def _send(self, status: int, body: bytes) -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextlib.contextmanager
def like_aws(address: str, node: str, trouble: float) -> Iterator[AwsProxy]:
    with AwsProxy(address, node, trouble) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
