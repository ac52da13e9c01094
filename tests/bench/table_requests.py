"""The requests of wide.py to tables, each in DynamoDB's form and as the command that a user of MongoDB would send instead."""

from __future__ import annotations

import enum
import functools
import itertools
import json
import random
import string
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

Json = dict[str, Any]
# The items of a table, and those that share a partition key or a key of an index.
ITEMS, LARGE_ITEMS, COLLECTION = 10_000, 100, 10
LARGE_BYTES, INDEXED_ATTRIBUTES = 300_000, ("customer", "product")
_WORDS = ["".join(random.choices(string.ascii_lowercase, k=random.randint(3, 9))) for _ in range(5000)]
_PROSE = random.choices(_WORDS, k=500_000)
_new_numbers = itertools.count(ITEMS)


class Table(enum.StrEnum):
    SMALL = "small"
    NESTED = "nested"
    LARGE = "large"
    EMPTY = "empty"
    INDEXED = "indexed"  # With two global indexes.
    PRODUCTION = "production"  # Also with a stream, in a cluster with the log. In MongoDB with images for change streams.

    @property
    def items(self) -> int:
        return {Table.LARGE: LARGE_ITEMS, Table.EMPTY: 0}.get(self, ITEMS)


def http_request(operation: str, ascii_body: str) -> bytes:
    head = f"POST / HTTP/1.1\r\nHost: dynamo\r\nContent-Type: application/x-amz-json-1.0\r\nContent-Length: {len(ascii_body)}\r\n"
    return f"{head}X-Amz-Target: DynamoDB_20120810.{operation}\r\n\r\n{ascii_body}".encode()


@dataclass(frozen=True)
class Request:
    operation: str
    parameters: Json
    command: Json | None = None  # Of MongoDB.

    def for_dynamodb(self) -> bytes:
        return http_request(self.operation, json.dumps(self.parameters, separators=(",", ":")))


def _text(words: int) -> str:
    first = random.randrange(len(_PROSE) - words)
    return " ".join(_PROSE[first : first + words])


@functools.cache
def _long_text() -> str:
    return " ".join(_PROSE)


def _key(number: int) -> Json:
    return {"pk": f"account-{number // COLLECTION:08}", "sk": f"order-{number:09}"}


def _id(number: int) -> str:
    return "/".join(_key(number).values())


def _item(table: Table, number: int) -> Json:
    """A nested one has about 900 bytes. An item keeps its keys in the indexes."""
    if table == Table.SMALL:
        return _key(number) | {"note": _text(8)}
    if table == Table.LARGE:
        begin = random.randrange(len(_long_text()) - LARGE_BYTES)
        return _key(number) | {"note": _long_text()[begin : begin + LARGE_BYTES]}
    lines = [{"sku": _text(1), "title": _text(5), "count": random.randint(1, 9), "cents": random.randrange(100_000)} for _ in range(5)]
    address = {"name": _text(2), "street": _text(3), "city": _text(1), "zip": random.randrange(100_000)}
    indexed = {name: f"{name}-{number // COLLECTION}" for name in INDEXED_ATTRIBUTES}
    return _key(number) | indexed | {"paid": True, "total": random.randrange(10**6), "address": address, "lines": lines, "note": _text(40)}


def _typed(value: object) -> Json:
    match value:
        case str():
            return {"S": value}
        case bool():
            return {"BOOL": value}
        case list():
            return {"L": [_typed(element) for element in value]}
        case dict():
            return {"M": _attributes(value)}
    return {"N": str(value)}


def _attributes(item: Json) -> Json:
    return {name: _typed(value) for name, value in item.items()}


def _any(table: Table) -> int:
    return random.randrange(table.items)


def _update(table: Table, changes: dict[int, Json]) -> Json:
    updates = [{"q": {"_id": _id(number)}, "u": change, "upsert": True} for number, change in changes.items()]
    return {"update": table, "updates": updates, "ordered": False, "writeConcern": {"w": "majority", "j": True}}


def _find(table: Table, condition: Json, limit: int) -> Json:
    return {"find": table, "filter": condition, "limit": limit, "singleBatch": True, "$readPreference": {"mode": "nearest"}}


def put(table: Table, number: int | None = None) -> Request:
    number = _any(table) if number is None else number
    item = _item(table, number)
    return Request("PutItem", {"TableName": table, "Item": _attributes(item)}, _update(table, {number: item}))


def update(table: Table) -> Request:
    number, total = _any(table), random.randrange(10**9)
    parameters = {"TableName": table, "Key": _attributes(_key(number)), "UpdateExpression": "SET #t = :t"}
    parameters |= {"ExpressionAttributeNames": {"#t": "total"}, "ExpressionAttributeValues": {":t": _typed(total)}}
    return Request("UpdateItem", parameters, _update(table, {number: {"$set": {"total": total}}}))


def write_batch(table: Table) -> Request:
    items = {number: _item(table, number) for number in random.sample(range(table.items), 25)}
    puts = [{"PutRequest": {"Item": _attributes(item)}} for item in items.values()]
    return Request("BatchWriteItem", {"RequestItems": {table: puts}}, _update(table, items))


def transact(table: Table) -> Request:
    """Its items are new, so that no two transactions conflict."""
    puts = [{"Put": {"TableName": table, "Item": _attributes(_item(table, COLLECTION * next(_new_numbers)))}} for _ in range(4)]
    return Request("TransactWriteItems", {"ClientRequestToken": random.randbytes(16).hex(), "TransactItems": puts})


def get(table: Table) -> Request:
    number = _any(table)
    return Request("GetItem", {"TableName": table, "Key": _attributes(_key(number))}, _find(table, {"_id": _id(number)}, 1))


def get_consistently(table: Table) -> Request:
    plain = get(table)
    at_primary = {"readConcern": {"level": "majority"}, "$readPreference": {"mode": "primary"}}
    return Request("GetItem", plain.parameters | {"ConsistentRead": True}, (plain.command or {}) | at_primary)


def get_batch(table: Table) -> Request:
    numbers = random.sample(range(table.items), 50)
    keys = [_attributes(_key(number)) for number in numbers]
    return Request("BatchGetItem", {"RequestItems": {table: {"Keys": keys}}}, _find(table, {"_id": {"$in": list(map(_id, numbers))}}, 50))


def select(table: Table) -> Request:
    number = _any(table)
    statement = {"Statement": f'SELECT * FROM "{table}" WHERE pk = ? AND sk = ?', "Parameters": list(map(_typed, _key(number).values()))}
    return Request("ExecuteStatement", statement, _find(table, {"_id": _id(number)}, 1))


def _query(table: Table, name: str, value: str, limit: int) -> Json:
    return {"TableName": table, "KeyConditionExpression": f"{name} = :k", "ExpressionAttributeValues": {":k": _typed(value)}, "Limit": limit}


def query(table: Table, limit: int) -> Request:
    key = _key(_any(table))["pk"]
    return Request("Query", _query(table, "pk", key, limit), _find(table, {"_id": {"$gt": f"{key}/", "$lt": f"{key}0"}}, limit))


def query_index(table: Table) -> Request:
    name = INDEXED_ATTRIBUTES[0]
    value = f"{name}-{_any(table) // COLLECTION}"
    return Request("Query", _query(table, name, value, COLLECTION) | {"IndexName": name}, _find(table, {name: value}, COLLECTION))


def scan(table: Table) -> Request:
    if table == Table.EMPTY:
        return Request("Scan", {"TableName": table})
    number = _any(table)
    page = {"TableName": table, "Limit": 100, "ExclusiveStartKey": _attributes(_key(number))}
    return Request("Scan", page, _find(table, {"_id": {"$gt": _id(number)}}, 100))


@dataclass(frozen=True)
class Row:
    name: str
    table: Table
    draw: Callable[[Table], Request]
    requests: int  # Of one run with many connections.
    writes: bool = False


ROWS = (
    Row("GetItem, small", Table.SMALL, get, 20_000),
    Row("GetItem", Table.NESTED, get, 20_000),
    Row("GetItem with `ConsistentRead`", Table.NESTED, get_consistently, 15_000),
    Row("GetItem of 300 KB", Table.LARGE, get, 1000),
    Row("SELECT of one item", Table.NESTED, select, 15_000),
    Row("Query of 1 item", Table.NESTED, functools.partial(query, limit=1), 10_000),
    Row("Query of 10 items", Table.NESTED, functools.partial(query, limit=10), 6000),
    Row("Query of 10 items of an index", Table.INDEXED, query_index, 6000),
    Row("Scan, pages of 100", Table.NESTED, scan, 1000),
    Row("Scan of an empty table", Table.EMPTY, scan, 200),
    Row("BatchGetItem of 50", Table.NESTED, get_batch, 1000),
    Row("PutItem, small", Table.SMALL, put, 8000, writes=True),
    Row("PutItem", Table.NESTED, put, 8000, writes=True),
    Row("UpdateItem", Table.NESTED, update, 8000, writes=True),
    Row("BatchWriteItem of 25", Table.NESTED, write_batch, 500, writes=True),
    Row("PutItem of 300 KB", Table.LARGE, put, 400, writes=True),
    Row("Transaction of four items", Table.SMALL, transact, 1500, writes=True),
    Row("PutItem with two indexes", Table.INDEXED, put, 8000, writes=True),
    Row("PutItem with two indexes, a stream and the log", Table.PRODUCTION, put, 8000, writes=True),
)
