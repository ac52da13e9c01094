"""Adds transactions, PartiQL and Streams to the random requests.

Most statements keep to the PartiQL that Dynoxide has. dynamodb_cases.py tests the rest.
"""

from __future__ import annotations

import copy
import re

from dynamodb_requests import ATTRIBUTES, VIEW_TYPES, Requests
from harness.dynamodb_client import ON_STREAMS, Json, stream_of

COMPOUND = [*3 * ["TransactWriteItems"], "TransactGetItems", *6 * ["ExecuteStatement"], "BatchExecuteStatement", "ExecuteTransaction"]
# Each server has its own of these. The comparison puts them in.
STREAM_ARN, SHARD_ID, SEQUENCE_NUMBER, ITERATOR = "$arn", "$shard", "$number", "$iterator"
WRONG_WORDS = ["", "(", ")", ",", "=", "AND", "SET", "FROM", "?", "'", "'text'", "7", "pk", "nothing", "*"]


class CompoundRequests(Requests):
    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        if self.chance(0.5):
            self.definition |= stream_of(self.pick(VIEW_TYPES))
        self._last: dict[str, Json] = {}

    def on_failure(self) -> Json:
        return self.perhaps(ReturnValuesOnConditionCheckFailure=["ALL_OLD", "NONE"])

    # ---- Transactions

    def transact_write(self, key: Json) -> Json:
        action = self.pick(["Put", "Put", "Update", "Update", "Delete", "ConditionCheck"])
        request: Json = {"Item": self.item() | key} if action == "Put" else {"Key": key}
        if action == "Update":
            request["UpdateExpression"] = self.update()
        if action == "ConditionCheck" or self.chance(0.15):
            request["ConditionExpression"] = self.condition()
        return {action: {"TableName": self.table} | request | self.on_failure() | self.placeholders()}

    def with_token(self, operation: str, request: Json) -> Json:
        """Some requests repeat the last one, or only its token."""
        if (last := self._last.get(operation)) and self.chance(0.15):
            return last if self.chance(0.7) else request | {"ClientRequestToken": last["ClientRequestToken"]}
        if self.chance(0.5):
            request = self._last[operation] = request | {"ClientRequestToken": str(self.random.getrandbits(64))}
        return request

    # ---- PartiQL

    def literal(self, value: Json) -> str:
        ((kind, content),) = value.items()
        if kind == "M":
            return "{" + ", ".join(f"'{name}': {self.literal(each)}" for name, each in content.items()) + "}"
        if kind == "L":
            return f"[{', '.join(map(self.literal, content))}]"
        if kind in ("SS", "NS"):
            return "<<" + ", ".join(f"'{each}'" if kind == "SS" else each for each in content) + ">>"
        return f"'{content}'" if kind == "S" else "NULL" if kind == "NULL" else str(content).lower()

    def operand(self, value: Json, parameters: list[Json]) -> str:
        if self.chance(0.7) and not re.search("'BS?'", str(value)):
            return self.literal(value)
        parameters.append(value)
        return "?"

    def statement(self, text: str) -> Json:
        """Turns the placeholders and functions of expressions into those of PartiQL."""
        values, parameters = self.placeholders().get("ExpressionAttributeValues", {}), []
        text = re.sub(r"attribute_(not_)?exists\((.*?)\)", lambda found: f"{found[2]} IS {'' if found[1] else 'NOT '}MISSING", text)
        text = re.sub(r"contains\(([^,]*), (:v\d+)\)", lambda found: f"{found[1]} = {found[2]}" if "B" in values[found[2]] else found[0], text)
        text = re.sub(r"#(\w+)", r'"\1"', re.sub(r" IN \((.*?)\)", r" IN [\1]", text))
        text = re.sub(r":v\d+", lambda found: self.operand(values[found[0]], parameters), text)
        return {"Statement": text} | ({"Parameters": parameters} if parameters else {})

    def where(self, key: Json, further: float = 0.25) -> str:
        parts = [f"{self.name(name)} = {self.constant(value)}" for name, value in key.items()]
        return " AND ".join(parts + ([f"({self.condition()})"] if self.chance(further) else []))

    def clause(self, name: str) -> str:
        kind, action = self.action(name)
        if "if_not_exists" in action or (kind == "SET" and ":v" not in action) or (kind == "ADD" and "[" in action):
            return self.clause(name)
        if kind in ("SET", "REMOVE"):
            return f"{kind} {action.split(',')[0] if kind == 'REMOVE' else action}"
        path, value = action.replace("#", "").split()
        return f"SET {path} = {path} + {value}" if name in "nm" else f"SET {path} = set_{kind.lower()}({path}, {value})"

    def change(self, key: Json, in_transaction: bool = False) -> Json:
        kind = self.pick(["INSERT", "UPDATE", "UPDATE", "DELETE"])
        returning = self.pick(["ALL OLD", "ALL NEW", "MODIFIED OLD", "MODIFIED NEW"][: 4 if kind == "UPDATE" else 1])
        end = f"WHERE {self.where(key)}" + (f" RETURNING {returning} *" if not in_transaction and self.chance(0.6) else "")
        item = ", ".join(f"'{name}': {self.constant(value)}" for name, value in (self.item() | key).items())
        return self.on_failure() | self.statement({
            "INSERT": f'INSERT INTO "{self.table}" VALUE {{{item}}}',
            "UPDATE": f'UPDATE "{self.table}" {" ".join(map(self.clause, self.some([*ATTRIBUTES, "gp"], 2)))} {end}',
            "DELETE": f'DELETE FROM "{self.table}" {end}',
        }[kind])  # fmt: skip

    def select(self, where: str, index: str = "") -> Json:
        columns = "*" if self.chance(0.7) else ", ".join(map(self.path, self.some([*ATTRIBUTES, "pk"])))
        return self.statement(f'SELECT {columns} FROM "{self.table}"' + (index and f'."{index}"') + (where and f" WHERE {where}"))

    def select_many(self) -> Json:
        index = self.pick(["", *self.keys])
        key = self.keys[index]
        query, other = (self.key_condition(key, self.key(index), legacy=0)["KeyConditionExpression"] for _ in "ab")
        listed = f"{key[0]} IN ({self.constant(self.value_of(key[0]))}, {self.constant(self.value_of(key[0]))})"
        ordered = query if index else f"{query} ORDER BY {key[-1]} {self.pick(['ASC', 'DESC'])}"
        where = self.pick(["", self.condition(), query, ordered, f"{query} AND ({self.condition()})", f"{query} OR {other}", listed])
        return (
            self.select(where, index)
            | self.perhaps(Limit=[2, 5, 100], ConsistentRead=[False, index != "global"])
            | self.perhaps(0.02, NextToken=["next"])
        )

    def compound(self, operation: str) -> Json:
        keys, reads = self.distinct_keys()[:3], self.chance(0.4)
        if operation == "TransactWriteItems":
            return self.with_token(
                operation, {"TransactItems": list(map(self.transact_write, keys))} | self.perhaps(ReturnItemCollectionMetrics=["SIZE"])
            )
        if operation == "TransactGetItems":
            gets = [{"TableName": self.table, "Key": key} | self.projection(legacy=0) | self.placeholders() for key in keys]
            return {"TransactItems": [{"Get": get} for get in gets]}
        if operation == "ExecuteStatement":
            return self.select_many() if reads else self.change(keys[0])
        statements = [self.select(self.where(key, further=0)) if reads else self.change(key, operation == "ExecuteTransaction") for key in keys]
        if operation == "BatchExecuteStatement":
            return {"Statements": [each | self.perhaps(ConsistentRead=[reads]) for each in statements]}
        return {"TransactStatements": statements} if reads else self.with_token(operation, {"TransactStatements": statements})

    # ---- Streams

    def on_stream(self, operation: str) -> Json:
        kind = self.pick(["TRIM_HORIZON", "LATEST", "AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"])
        start = {"ShardIteratorType": kind} | ({"SequenceNumber": SEQUENCE_NUMBER} if "NUMBER" in kind else {})
        stream, shard, limit = {"StreamArn": STREAM_ARN}, {"ShardId": SHARD_ID}, self.perhaps(Limit=[1, 100])
        return {
            "ListStreams": {"TableName": self.table} | limit | self.perhaps(ExclusiveStartStreamArn=[STREAM_ARN]),
            "DescribeStream": stream | limit | self.perhaps(ExclusiveStartShardId=[SHARD_ID], ShardFilter=[{"Type": "CHILD_SHARDS"} | shard]),
            "GetShardIterator": stream | shard | (start if self.chance(0.8) else {"ShardIteratorType": "AT_TIMESTAMP", "Timestamp": 1.5}),
            "GetRecords": {"ShardIterator": ITERATOR} | limit,
        }[operation]

    def next(self) -> tuple[str, Json]:
        if self.chance(0.65):
            return super().next()
        operation = self.pick(ON_STREAMS if "StreamSpecification" in self.definition and self.chance(0.1) else COMPOUND)
        request = copy.deepcopy(self.on_stream(operation) if operation in ON_STREAMS else self.compound(operation) | self.reported())
        if "Statement" in request and self.chance(0.1):
            words = request["Statement"].split(" ")
            words[self.pick(range(len(words)))] = self.pick(WRONG_WORDS)
            request["Statement"] = " ".join(words)
        elif self.chance(0.15):
            self.spoil(operation, request)
        return operation, request
