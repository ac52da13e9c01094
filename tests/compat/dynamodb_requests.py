"""Random requests of the DynamoDB API: valid ones, and ones with one fault."""

from __future__ import annotations

import base64
import copy
import random
import re
from collections.abc import Callable, Iterator
from typing import Any

from harness.dynamodb_client import Json, attribute_definitions, key_schema, stream_of

SCALARS = {
    "S": ["a", "ab", "abc", "b", "é", "\U0001f600", "\uffee", 'q"\\\n', "a b", "Z"],
    "N": ["0", "1", "2", "-1", "10", "1.5", "-0.25", "003.10", "1e3", "-12E-4", "12345678901234567890123456789012345678"],
    "B": [base64.b64encode(data).decode() for data in (b"\0", b"\0\0", b"\0\1", b"a", b"ab", b"\xff", b"\xff\xff", b"\x80")],
}
TYPES = ["S", "N", "B", "SS", "NS", "BS", "BOOL", "NULL", "L", "M"]
# The attributes beside the keys, with the types that they mostly have.
ATTRIBUTES = {"s": "S", "n": "N", "b": "B", "ss": "SS", "ns": "NS", "bs": "BS", "t": "BOOL", "z": "NULL", "l": "L", "m": "M"}
OPERANDS = {"EQ": 1, "NE": 1, "LE": 1, "LT": 1, "GE": 1, "GT": 1, "BETWEEN": 2, "IN": 3, "NULL": 0, "NOT_NULL": 0,
            "CONTAINS": 1, "NOT_CONTAINS": 1, "BEGINS_WITH": 1}  # fmt: skip
BOUNDS = {"S": ["a", "b"], "N": ["-1", "2"], "B": ["AAA=", "gA=="]}
WRONG_VALUES = [{}, {"S": "a", "N": "1"}, {"N": "x"}, {"N": ""}, {"N": "1e126"}, {"N": "1e-131"}, {"N": "1" * 39}, {"NULL": False},
                {"SS": []}, {"NS": []}, {"BS": []}, {"SS": ["a", "a"]}, {"NS": ["1", "1.0"]}, {"BS": ["YQ==", "YQ=="]}, {"B": "?"},
                {"S": ""}, {"B": ""}, {"S": "x" * 2049}, {"N": "9.9e125"}]  # fmt: skip
WRONG_TOKENS = ["", "(", ")", ",", "=", "AND", "OR", "NOT", "SET", "name", "#none", ":none", "pk", "sk", "s", "size", "nothing", "!"]
VIEW_TYPES = ["KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE", "NEW_AND_OLD_IMAGES"]
_REPLICA = {"RegionName": "eu-west-1"}
# Parameters that the store refuses by name, whatever they hold.
NOT_OFFERED: dict[str, Json] = {
    "CreateTable": {"ResourcePolicy": "{}", "GlobalTableSourceArn": "other", "VectorIndexes": [{"IndexName": "vectors"}]},
    "UpdateTable": {"GlobalTableWitnessUpdates": [{"Create": _REPLICA}], "DisassociationProtectionEnabled": True,
                    "VectorIndexUpdates": [{"Delete": {"IndexName": "vectors"}}]},
}  # fmt: skip
for _parameters in NOT_OFFERED.values():
    _parameters["GlobalTableSettingsReplicationMode"] = "ENABLED"
ENCRYPTION = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "key"}
# For each request, one of these is the probability that a parameter has its legacy form. Most mixtures are invalid, so most requests have none.
LEGACY_SHARES = [0, 0, 0, 0, 0, 0, 0, 1, 1, 0.5, 0.5]


def places(node: Any) -> Iterator[tuple[Any, Any]]:
    """Each container within the JSON, with each of its keys."""
    for key in node if isinstance(node, dict) else range(len(node)) if isinstance(node, list) else ():
        yield node, key
        yield from places(node[key])


class Requests:
    """For one table of items, which `definition` creates, and one table whose definition changes."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.table, self.scratch = f"items-{seed}", f"scratch-{seed}"
        self.types = {name: self.pick("SSNB") for name in ("pk", "sk", "lk", "gp", "gs")}
        self.keys = {"": ["pk", "sk"] if self.chance(0.8) else ["pk"]}
        if "sk" in self.keys[""] and self.chance(0.6):
            self.keys["local"] = ["pk", "lk"]
        if self.chance(0.6):
            self.keys["global"] = self.pick([["gp"], ["gp", "gs"], ["gp", "pk"]])
        self.definition = self.create_table(self.table)
        self._names: Json = {}
        self._values: Json = {}

    def pick(self, choices: Any) -> Any:
        return self.random.choice(list(choices))

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def some(self, choices: Any, most: int = 3) -> list[Any]:
        return self.random.sample(list(choices), self.random.randint(1, min(most, len(choices))))

    def perhaps(self, probability: float = 0.3, **choices: list[Any]) -> Json:
        return {name: self.pick(values) for name, values in choices.items() if self.chance(probability)}

    # ---- Values

    def value(self, kind: str | None = None, depth: int = 0) -> Json:
        kind = kind or self.pick(TYPES if depth < 3 else "SN")
        if kind in SCALARS:
            return {kind: self.pick(SCALARS[kind])}
        if kind == "L":
            return {kind: [self.value(depth=depth + 1) for _ in range(self.pick(range(4)))]}
        if kind == "M":
            return {kind: {name: self.value_of(name, depth + 1) for name in "snlm" if self.chance(0.7 - depth / 4)}}
        if kind.endswith("S"):  # Dynoxide compares the numbers of a set as texts, so they are in their shortest form.
            return {kind: self.some(SCALARS[kind[0]][: 7 if kind == "NS" else None])}
        return {kind: kind == "NULL" or self.chance(0.5)}

    def value_of(self, name: str, depth: int = 0) -> Json:
        if name in ("pk", "gp"):
            return {self.types[name]: self.pick(SCALARS[self.types[name]][:3])}
        return self.value(self.types.get(name) or (ATTRIBUTES[name] if self.chance(0.93) else None), depth)

    def key(self, index: str = "") -> Json:
        return {name: self.value_of(name) for name in self.keys[""] + self.keys[index]}

    def distinct_keys(self) -> list[Json]:
        return list({str(key): key for key in (self.key() for _ in range(self.pick(range(1, 6))))}.values())

    def item(self) -> Json:
        item = {name: self.value_of(name) for name in [*ATTRIBUTES, "lk", "gp", "gs"] if self.chance(0.8)}
        return item | self.perhaps(0.2, filler=[{"S": "x" * self.pick([0, 850, 3000, 4500])}]) | self.key()

    # ---- Expressions

    def name(self, name: str) -> str:
        if self.chance(0.7):
            return name
        self._names[f"#{name}"] = name
        return f"#{name}"

    def constant(self, value: Json) -> str:
        self._values[placeholder := f":v{len(self._values)}"] = value
        return placeholder

    def path(self, name: str | None = None) -> str:
        name = name or self.pick(ATTRIBUTES)
        if name not in ("l", "m") or self.chance(0.3):
            return self.name(name)
        return self.name(name) + (f"[{self.pick(range(4))}]" if name == "l" else f".{self.path(self.pick('snlm'))}")

    def between(self, name: str, kind: str) -> str:
        return f"{self.name(name)} BETWEEN " + " AND ".join(self.constant({kind: bound}) for bound in BOUNDS[kind])

    def condition(self, depth: int = 0) -> str:
        name, scalar, text = self.pick(ATTRIBUTES), self.pick("snb"), self.pick("sb")
        order, equality = self.pick(["<", "<=", ">", ">="]), self.pick(["=", "<>"])
        forms: list[Callable[[], str]] = [
            lambda: f"{self.path(name)} {equality} {self.constant(self.value_of(name))}",
            lambda: f"{self.path(scalar)} {order} {self.constant(self.value(scalar.upper()))}",
            lambda: f"{self.path(scalar)}{self.pick([order, equality])}{self.path('m')}",
            lambda: self.between(scalar, scalar.upper()),
            lambda: f"{self.path(name)} IN ({', '.join(self.constant(self.value_of(name)) for _ in self.some('abc'))})",
            lambda: f"attribute_{self.pick(['', 'not_'])}exists({self.path()})",
            lambda: f"attribute_type({self.path(name)}, {self.constant({'S': self.pick([ATTRIBUTES[name], 'S'])})})",
            lambda: f"begins_with({self.path(text)}, {self.constant(self.value(text.upper()))})",
            lambda: f"contains({self.path(self.pick([scalar, scalar + 's', 'l']))}, {self.constant(self.value_of(scalar))})",
            lambda: f"size({self.path()}) {self.pick([order, equality])} {self.constant({'N': self.pick('123')})}",
        ]
        if depth < 2 and self.chance(0.4):
            joined = f"{self.condition(depth + 1)} {self.pick(['AND', 'OR', 'and'])} {self.condition(depth + 1)}"
            return str(self.pick([joined, f"({joined})", f"NOT ({joined})"]))
        return ("NOT " if self.chance(0.1) else "") + str(self.pick(forms)())

    def action(self, name: str) -> tuple[str, str]:
        def constant(kind: str | None = None) -> str:
            return self.constant(self.value(kind) if kind else self.value_of(name))

        forms: list[Callable[[], tuple[str, str]]] = [
            lambda: ("SET", f"{self.path(name)} = {constant()}"),
            lambda: ("SET", f"{self.path(name)} = if_not_exists({self.path(name)}, {constant()})"),
            lambda: ("REMOVE", self.path(name)),
        ]
        if name in ("z", "m"):
            forms.append(lambda: ("SET", f"{self.path(name)} = {self.path()}"))
        if name in ("n", "m"):
            forms.append(lambda: ("ADD", f"{self.path(name)} {constant('N')}"))
            forms.append(lambda: ("SET", f"{self.path(name)} = n {self.pick('+-')} {constant('N')}"))
        if name in ("ss", "ns", "bs"):
            forms += 3 * [lambda: (self.pick(["ADD", "DELETE"]), f"{self.name(name)} {constant(name.upper())}")]
        if name == "l":
            forms.append(lambda: ("SET", f"l = list_append({', '.join(self.random.sample(['l', constant('L')], 2))})"))
            forms.append(lambda: ("REMOVE", ", ".join(f"l[{place}]" for place in self.some(range(4)))))
        return self.random.choice(forms)()

    def update(self) -> str:
        clauses: dict[str, list[str]] = {}
        for clause, action in map(self.action, self.some([*ATTRIBUTES, "lk", "gp", "gs"])):
            clauses.setdefault(clause, []).append(action)
        return " ".join(f"{clause} {', '.join(actions)}" for clause, actions in clauses.items())

    def placeholders(self) -> Json:
        both = {"ExpressionAttributeNames": self._names, "ExpressionAttributeValues": self._values}
        self._names, self._values = {}, {}
        return {name: placeholders for name, placeholders in both.items() if placeholders}

    def comparison(self, kind: str, operators: Any = OPERANDS) -> Json:
        operator = self.pick(name for name in operators if name != "BEGINS_WITH" or kind != "N")
        values = [{kind: bound} for bound in BOUNDS[kind]] if operator == "BETWEEN" else [self.value(kind) for _ in range(OPERANDS[operator])]
        return {"ComparisonOperator": operator} | ({"AttributeValueList": values} if values else {})

    def conditions(self, legacy: float, old: str, new: str) -> Json:
        if self.chance(0.5):
            return {}
        if not self.chance(legacy):
            return {new: self.condition()}
        each = {name: self.comparison(name.upper()) for name in self.some("snb")}
        if old == "Expected":
            each |= self.perhaps(t=[{"Exists": False}, {"Value": {"BOOL": True}}, {"Exists": True, "Value": {"BOOL": False}}])
        return {old: each} | (self.perhaps(0.6, ConditionalOperator=["AND", "OR"]) if len(each) > 1 else {})

    def projection(self, legacy: float) -> Json:
        if self.chance(0.6):
            return {}
        names = self.some([*ATTRIBUTES, "pk"], 4)
        return {"AttributesToGet": names} if self.chance(legacy) else {"ProjectionExpression": ", ".join(map(self.path, names))}

    # ---- Items

    def reported(self) -> Json:
        return self.perhaps(ReturnConsumedCapacity=["INDEXES", "TOTAL", "NONE"])

    def write(self, operation: str, legacy: float) -> Json:
        request: Json = {"Item": self.item()} if operation == "PutItem" else {"Key": self.key()}
        returns = ["NONE", "ALL_OLD"]
        if operation == "UpdateItem":
            returns += ["UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"]
            request |= {"AttributeUpdates": self.attribute_updates()} if self.chance(legacy) else {"UpdateExpression": self.update()}
        request |= self.conditions(legacy, "Expected", "ConditionExpression") | self.perhaps(0.7, ReturnValues=returns)
        return request | self.perhaps(ReturnItemCollectionMetrics=["SIZE", "NONE"], ReturnValuesOnConditionCheckFailure=["ALL_OLD", "NONE"])

    def attribute_updates(self) -> Json:
        actions = {"s": ["PUT"], "n": ["PUT", "ADD"], "l": ["ADD"], "ss": ["ADD", "DELETE"]}
        return {name: {"Value": self.value(name.upper())} | self.perhaps(0.8, Action=actions[name]) if self.chance(0.8) else {"Action": "DELETE"}
                for name in self.some(actions)}  # fmt: skip

    def get(self, legacy: float) -> Json:
        return self.projection(legacy) | self.perhaps(ConsistentRead=[True, False]) | self.placeholders()

    def key_condition(self, key: list[str], start: Json, legacy: float) -> Json:
        """A request has either a condition on the sort key or a start key, which could lie outside of the condition."""
        sorts = len(key) > 1 and self.chance(0.6)
        kind = self.types[key[-1]]
        request = {} if sorts or key != self.keys[""] else self.perhaps(ExclusiveStartKey=[start])
        if self.chance(legacy):
            each = {key[0]: {"ComparisonOperator": "EQ", "AttributeValueList": [start[key[0]]]}}
            if sorts:
                each[key[1]] = self.comparison(kind, ["EQ", "LE", "LT", "GE", "GT", "BETWEEN", "BEGINS_WITH"])
            return request | {"KeyConditions": each}
        parts = [f"{self.name(key[0])} = {self.constant(start[key[0]])}"]
        if sorts and self.chance(0.2):
            parts.append(self.between(key[1], kind))
        elif sorts:
            form = self.pick(["{} = {}", "{} < {}", "{} <= {}", "({} > {})", "{} >= {}", *["begins_with({}, {})"] * 2 * (kind != "N")])
            parts.append(form.format(self.name(key[1]), self.constant(self.value(kind))))
        return request | {"KeyConditionExpression": " AND ".join(self.random.sample(parts, len(parts)))}

    def page(self, operation: str, legacy: float) -> Json:
        index = self.pick(["", *self.keys])
        request = self.projection(legacy)
        selections = ["SPECIFIC_ATTRIBUTES"] if request else ["COUNT", "ALL_ATTRIBUTES", *["ALL_PROJECTED_ATTRIBUTES"] * bool(index)]
        request |= self.perhaps(Select=selections, Limit=[1, 2, 5, 100], ConsistentRead=[False, index != "global"])
        request |= self.conditions(legacy, f"{operation}Filter", "FilterExpression") | ({"IndexName": index} if index else {})
        if operation == "Query":
            return request | self.key_condition(self.keys[index], self.key(index), legacy) | self.perhaps(ScanIndexForward=[True, False])
        return request | self.pick([{}, {}, {}, {"Segment": 1, "TotalSegments": 3}, {"ExclusiveStartKey": self.key(index)}])

    def on_items(self, operation: str) -> Json:
        legacy = self.pick(LEGACY_SHARES)
        if operation == "BatchGetItem":
            return {"RequestItems": {self.table: {"Keys": self.distinct_keys()} | self.get(legacy)}} | self.reported()
        if operation == "BatchWriteItem":
            writes = [{"PutRequest": {"Item": self.item() | key}} if self.chance(0.8) else {"DeleteRequest": {"Key": key}}
                      for key in self.distinct_keys()]  # fmt: skip
            return {"RequestItems": {self.table: writes}} | self.reported() | self.perhaps(ReturnItemCollectionMetrics=["SIZE"])
        if operation == "GetItem":
            request = {"Key": self.key()} | self.get(legacy)
        else:
            request = self.page(operation, legacy) if operation in ("Query", "Scan") else self.write(operation, legacy)
        return {"TableName": self.table} | request | self.reported() | self.placeholders()

    # ---- Tables

    def capacity(self, provisioned: bool) -> Json:
        warm = self.perhaps(0.1, WarmThroughput=[{"ReadUnitsPerSecond": 12000, "WriteUnitsPerSecond": 4000}])
        if provisioned:
            return warm | {"ProvisionedThroughput": {"ReadCapacityUnits": self.pick([1, 5, 9]), "WriteCapacityUnits": 5}}
        return warm | self.perhaps(0.2, OnDemandThroughput=[{"MaxReadRequestUnits": 10, "MaxWriteRequestUnits": 20}])

    def index(self, name: str, key: list[str]) -> Json:
        projection = {"ProjectionType": self.pick(["ALL", "KEYS_ONLY", "INCLUDE"])}
        if projection["ProjectionType"] == "INCLUDE":
            projection["NonKeyAttributes"] = self.some(ATTRIBUTES)
        return {"IndexName": name, "KeySchema": key_schema(*key), "Projection": projection}

    def tags(self) -> list[Json]:
        return [{"Key": key, "Value": self.pick(["", "blue", "é"])} for key in self.some(["team", "cost", "a b"])]

    def create_table(self, table: str) -> Json:
        provisioned = self.chance(0.5)
        used = {name: self.types[name] for key in self.keys.values() for name in key}
        request = {"TableName": table, "KeySchema": key_schema(*self.keys[""]), "AttributeDefinitions": attribute_definitions(**used)}
        if "local" in self.keys:
            request["LocalSecondaryIndexes"] = [self.index("local", self.keys["local"])]
        if "global" in self.keys:
            request["GlobalSecondaryIndexes"] = [self.index("global", self.keys["global"]) | self.capacity(provisioned)]
        request |= self.perhaps(BillingMode=["PROVISIONED"]) if provisioned else {"BillingMode": "PAY_PER_REQUEST"}
        return request | self.capacity(provisioned) | self.perhaps(
            Tags=[self.tags()], TableClass=["STANDARD", "STANDARD_INFREQUENT_ACCESS"], DeletionProtectionEnabled=[False])  # fmt: skip

    def update_table(self) -> Json:
        capacity = self.capacity(self.chance(0.5))
        name = self.pick(["global", "added"])
        return dict(self.pick([
            capacity, {"BillingMode": "PAY_PER_REQUEST"}, {"BillingMode": "PROVISIONED"} | self.capacity(True),
            {"TableClass": "STANDARD_INFREQUENT_ACCESS"}, {"DeletionProtectionEnabled": self.chance(0.3)},
            {"GlobalSecondaryIndexUpdates": [{"Create": self.index(name, ["s"]) | capacity}], "AttributeDefinitions": attribute_definitions(s="S")},
            {"GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": name} | capacity}]},
            {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": name}}]},
        ]))  # fmt: skip

    def on_tables(self) -> tuple[str, Json]:
        table, resource = {"TableName": self.scratch}, {"ResourceArn": f"arn:aws:dynamodb:us-east-1:000000000000:table/{self.scratch}"}
        operation, request = self.pick([
            *3 * [("CreateTable", self.create_table(self.scratch)), ("UpdateTable", table | self.update_table())],
            ("DeleteTable", table), ("DescribeTable", table), ("DescribeTimeToLive", table),
            ("UpdateTimeToLive", table | {"TimeToLiveSpecification": {"Enabled": self.chance(0.6), "AttributeName": self.pick("xxy")}}),
            ("ListTables", self.perhaps(0.5, Limit=[1, 2], ExclusiveStartTableName=[self.table, "aaa"])),
            ("TagResource", resource | {"Tags": self.tags()}), ("UntagResource", resource | {"TagKeys": self.some(["team", "cost"])}),
            ("ListTagsOfResource", resource | self.perhaps(0.1, NextToken=["next"])),
        ])  # fmt: skip
        if operation in ("CreateTable", "UpdateTable") and self.chance(0.15):
            request |= stream_of(self.pick(VIEW_TYPES)) if self.chance(0.7) else {"StreamSpecification": {"StreamEnabled": False}}
        if operation in NOT_OFFERED and self.chance(0.1):
            request |= dict([self.pick([*NOT_OFFERED[operation].items(), ("SSESpecification", ENCRYPTION)])])
        return operation, request

    # ---- Faults

    def spoil(self, operation: str, request: Json) -> None:
        everywhere = list(places(request))
        values = [(node, key) for node, key in everywhere if isinstance(node[key], dict) and node[key].keys() & set(TYPES)]
        expressions = [(node, key) for node, key in everywhere if str(key).endswith("Expression")]
        if expressions and self.chance(0.3):
            node, key = self.pick(expressions)
            tokens = re.findall(r"[#:]?[\w.#\[\]]+|[<>=]+|\S", node[key])
            tokens[self.pick(range(len(tokens)))] = self.pick(WRONG_TOKENS if self.chance(0.7) else tokens)
            node[key] = " ".join(filter(None, tokens))
        elif values and self.chance(0.3):
            node, key = self.pick(values)
            node[key] = self.pick(WRONG_VALUES) if self.chance(0.5) else self.value()
        elif operation in ON_ITEMS and self.chance(0.25):
            request.update([self.pick(self.on_items(operation).items())])
        elif everywhere:
            self.spoil_member(*self.pick(everywhere if self.chance(0.5) else [(request, key) for key in request]))

    def spoil_member(self, node: Any, key: Any) -> None:
        old = node[key]
        if self.chance(0.3):
            del node[key]
        elif self.chance(0.2):
            node[key] = self.pick([None, True, 7, "text", [], {}])
        elif isinstance(old, str):
            node[key] = self.pick(["", "x", "no such", "other", "y" * 256, "pk", "HASH", "ALL", "ALL_NEW", "COUNT", "NE", "ADD"])
        elif isinstance(old, list):
            node[key] = self.pick([[], old + old[:1], old[::-1], old[:1] * 26, old[:1] * 101])
        else:
            node[key] = {} if isinstance(old, dict) else not old if isinstance(old, bool) else self.pick([-1, 0, 3, 101, 1000001])

    def next(self) -> tuple[str, Json]:
        operation = self.pick(ON_ITEMS)
        operation, request = self.on_tables() if self.chance(0.08) else (operation, self.on_items(operation))
        if self.chance(0.3):
            request = copy.deepcopy(request)
            self.spoil(operation, request)
        return operation, request


ON_ITEMS = [*2 * ["PutItem", "GetItem"], *4 * ["UpdateItem", "Query"], "DeleteItem", "Scan", "BatchGetItem", "BatchWriteItem"]
