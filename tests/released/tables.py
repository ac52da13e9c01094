"""The table of the fixtures: how it is written, and what clients read."""

from __future__ import annotations

import base64
import hashlib
import json
import time
from collections.abc import Iterator
from typing import Any

from clusters import FixtureCluster, address, settled
from harness.dynamodb_client import Json, TableClient, attribute_definitions, key_schema, stream_of, table_with
from harness.nodes import wait_until

TABLE, GLOBAL_INDEX, LOCAL_INDEX = "orders", "by-state", "by-price"
YEAR_2100 = 4_102_444_800


def at(node: int) -> TableClient:
    return TableClient(address(node))


def _key(i: int) -> Json:
    return {"customer": {"S": f"kundë {i % 7}"}, "number": {"N": str((i - 30) * 1.25)}}


def _order(i: int) -> Json:
    lines = [{"M": {"gift": {"BOOL": i % 2 == 0}, "none": {"NULL": True}}}, {"B": base64.b64encode(bytes([0, 255, i])).decode()}]
    item = _key(i) | {
        "price": {"N": f"{i}.{'9' * 30}"},
        "expires": {"N": str(YEAR_2100 + i)},
        "note": {"S": "x" * (i * i * 3)},
        "lines": {"L": lines},
        "tags": {"SS": ["a", f"t{i}"]},
        "sizes": {"NS": ["1", "1e-20"]},
    }
    return item | {"state": {"S": f"state {i % 3}"}} if i % 4 else item


def _state_is(state: str) -> Json:
    return {"ExpressionAttributeNames": {"#s": "state"}, "ExpressionAttributeValues": {":s": {"S": state}}}


def _set_state(i: int, state: str) -> Json:
    expressions = {"UpdateExpression": "SET #s = :s", "ConditionExpression": "attribute_exists(customer)"}
    return {"TableName": TABLE, "Key": _key(i), **expressions, **_state_is(state)}


def _create(name: str) -> None:
    more = {
        "AttributeDefinitions": attribute_definitions(customer="S", number="N", state="S", price="N"),
        "GlobalSecondaryIndexes": [{"IndexName": GLOBAL_INDEX, "KeySchema": key_schema("state", "price"), "Projection": {"ProjectionType": "ALL"}}],
        "LocalSecondaryIndexes": [
            {"IndexName": LOCAL_INDEX, "KeySchema": key_schema("customer", "price"), "Projection": {"ProjectionType": "KEYS_ONLY"}}
        ],
        "Tags": [{"Key": "team", "Value": "shop"}],
    }
    at(1).call("CreateTable", **table_with(name, customer="S", number="N") | stream_of() | more)


def write() -> None:
    _create("gone")
    at(1).call("PutItem", TableName="gone", Item=_order(1))
    at(1).call("DeleteTable", TableName="gone")
    _create(TABLE)
    at(1).call("UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification={"Enabled": True, "AttributeName": "expires"})
    for i in range(60):
        at(1 + i % 3).call("PutItem", TableName=TABLE, Item=_order(i))
    for i in range(0, 60, 10):
        at(2).call("DeleteItem", TableName=TABLE, Key=_key(i))


def write_without_third_node() -> None:
    at(1).call("TransactWriteItems", TransactItems=[{"Put": {"TableName": TABLE, "Item": _order(i)}} for i in range(60, 66)])
    for i in range(1, 60, 10):
        at(2).call("UpdateItem", **_set_state(i, "while node 3 was away"))


def write_log(cluster: FixtureCluster, url: str) -> None:
    """The base of the log lacks one item and has one too many, so that only its changes give the table."""
    at(1).call("DeleteItem", TableName=TABLE, Key=_key(62))
    at(1).call("PutItem", TableName=TABLE, Item=_order(99))
    cluster.administer("backup", "log", url, "--wait")
    changes = [{"Put": {"TableName": TABLE, "Item": _order(62)}}, {"Delete": {"TableName": TABLE, "Key": _key(99)}}]
    at(2).call("TransactWriteItems", TransactItems=changes)
    written_ms = time.time() * 1000
    wait_until(lambda: cluster.report("backup", "log")["window"][-1]["latestMs"] > written_ms, every=1)
    cluster.administer("backup", "log", "--stop")


def _with_sorted_sets(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: sorted(each) if name in ("SS", "NS", "BS") else _with_sorted_sets(each) for name, each in value.items()}
    return [_with_sorted_sets(each) for each in value] if isinstance(value, list) else value


def _digests(**request: object) -> list[str]:
    items = at(1).scan(TableName=TABLE, **request)
    return sorted(hashlib.sha256(json.dumps(_with_sorted_sets(item), sort_keys=True).encode()).hexdigest()[:16] for item in items)


def await_global_index() -> None:
    indexed = _digests(ConsistentRead=True, FilterExpression="attribute_exists(#s)", ExpressionAttributeNames={"#s": "state"})
    wait_until(lambda: _digests(IndexName=GLOBAL_INDEX) == indexed)


def read() -> Json:
    client = at(1)
    table = client.call("DescribeTable", TableName=TABLE)["Table"]
    one_customer = {"KeyConditionExpression": "customer = :c", "ExpressionAttributeValues": {":c": _key(1)["customer"]}}
    return {
        "names": client.call("ListTables")["TableNames"],
        "key": table["KeySchema"],
        "items": _digests(ConsistentRead=True),
        "order of a query": [item["number"]["N"] for item in client.call("Query", TableName=TABLE, ConsistentRead=True, **one_customer)["Items"]],
        GLOBAL_INDEX: _digests(IndexName=GLOBAL_INDEX),
        LOCAL_INDEX: _digests(IndexName=LOCAL_INDEX),
        "ttl": client.call("DescribeTimeToLive", TableName=TABLE)["TimeToLiveDescription"],
        "tags": client.call("ListTagsOfResource", ResourceArn=table["TableArn"]).get("Tags"),
    }


def check_values(expected: Json) -> Iterator[str]:
    found = settled(lambda: {name: value for name, value in read().items() if name in expected}, expected)
    return (f"the table differs in '{name}'" for name in expected if found[name] != expected[name])


def check_changes() -> Iterator[str]:
    """A change of the old table reaches its global index and its stream. The old records of the stream have expired."""
    state, iterators = "after the upgrade", at(3).iterators(TABLE, "LATEST")
    at(2).call("TransactWriteItems", TransactItems=[{"Update": _set_state(i, state)} for i in (2, 61)])

    def counts() -> tuple[int, int]:
        indexed = at(1).call("Query", TableName=TABLE, IndexName=GLOBAL_INDEX, KeyConditionExpression="#s = :s", **_state_is(state))
        return indexed["Count"], len(list(at(1).records(*iterators)))

    if (found := settled(counts, (2, 2))) != (2, 2):
        yield f"of two changes, the global index has {found[0]} and the stream {found[1]}"
