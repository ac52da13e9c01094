#!/usr/bin/env python3
"""Tests one node against AWS's reference, which decides where an emulator says otherwise.

usage: tests/compat/dynamodb_reference.py BINARIES [TEST...]

Each condition and each action meets twelve subjects: an absent item, an absent attribute, and an attribute `v` of each type.
The expected results come from the API reference in botocore's model. Where that is silent, they come from test suites that their
authors run against AWS: those of dynalite, of ScyllaDB's Alternator (2021), and paritysuite/dynamodb-conformance.
"""

from __future__ import annotations

import base64
import concurrent.futures
import http.client
import itertools
import pathlib
import re
import sys
import time
import unittest
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from harness.dynamodb_client import DYNAMODB_PORT, WITH_DYNAMODB, Json, TableClient, key_schema, table_with, with_stream
from harness.nodes import Cluster, wait_until

ADDRESS = "127.0.83.1"
INVALID, FAILED = "ValidationException", "ConditionalCheckFailedException"


def binary(data: bytes) -> str:
    return base64.b64encode(data).decode()


def number(value: int) -> Json:
    return {"N": str(value)}


def typed(**contents: Any) -> dict[str, Json]:
    return {kind: {kind: content} for kind, content in contents.items()}


# ---- Subjects and constants

STORED = typed(S="bcd", N="5", B=binary(b"bcd"), SS=["bcd", "x"], NS=["5", "7"], BS=[binary(b"bcd"), binary(b"x")], BOOL=True, NULL=True,
               M={"k": number(5)})  # fmt: skip
ELEMENTS = list(STORED.values())
STORED |= typed(L=ELEMENTS)
NO_ITEM, NO_ATTRIBUTE = "no item", "no attribute"
TYPES, ABSENT, ORDERED, SETS = set(STORED), {NO_ITEM, NO_ATTRIBUTE}, ("S", "N", "B"), ("SS", "NS", "BS")
SUBJECTS = [NO_ITEM, NO_ATTRIBUTE, *STORED]
ALL, NONE = set(SUBJECTS), set[str]()

# The stored value in another spelling or order.
SAME = STORED | typed(N="5.0") | {kind: {kind: STORED[kind][kind][::-1]} for kind in SETS}
# The numbers have another order as texts, and the bytes as base64.
LOWER, HIGHER = typed(S="b", N="-6", B=binary(b"b")), typed(S="c", N="10", B=binary(b"\xff"))
OTHER = HIGHER | typed(SS=["bcd"], NS=["5"], BS=[binary(b"bcd")], BOOL=False, M={"k": number(6)}, L=ELEMENTS[::-1])
MIDDLE = typed(S="c", B=binary(b"c"))
SIZES = {"S": 3, "B": 3, "SS": 2, "NS": 2, "BS": 2, "M": 1, "L": len(ELEMENTS)}


def attributes_of(subject: str) -> Json | None:
    return None if subject == NO_ITEM else {} if subject == NO_ATTRIBUTE else {"v": STORED[subject]}


# ---- Conditions


class Condition(NamedTuple):
    text: str  # An expression with `?` for each constant, or a ComparisonOperator.
    constants: list[Json]
    true_for: set[str] | str  # The subjects, or the error.


def comparisons(equal: str, unequal: str, less: str, at_most: str, greater: str, at_least: str, between: str) -> Iterator[Condition]:
    """The rules that expressions and legacy operators share."""
    for kind, value in SAME.items():
        yield Condition(equal, [value], {kind})
        yield Condition(unequal, [value], ALL - {kind})
    for value in OTHER.values():
        yield Condition(equal, [value], NONE)
        yield Condition(unequal, [value], ALL)
    for kind in ORDERED:
        low, same, high = LOWER[kind], SAME[kind], HIGHER[kind]
        for text, matches in ((less, [high]), (at_most, [same, high]), (greater, [low]), (at_least, [low, same])):
            yield from (Condition(text, [value], {kind} if value in matches else NONE) for value in (low, same, high))
        yield from (Condition(between, bounds, {kind}) for bounds in ([low, high], [same, same]))
        yield from (Condition(between, bounds, NONE) for bounds in ([low, low], [high, high]))
        yield Condition(between, [high, low], INVALID)
    yield Condition(between, [LOWER["N"], HIGHER["S"]], INVALID)
    for kind in sorted(TYPES - set(ORDERED)):
        yield from (Condition(text, [STORED[kind]], INVALID) for text in (less, at_most, greater, at_least))
        yield Condition(between, [STORED[kind]] * 2, INVALID)


def prefixes(text: str) -> Iterator[Condition]:
    for kind in ("S", "B"):
        yield from (Condition(text, [value[kind]], {kind}) for value in (LOWER, STORED))
        yield Condition(text, [MIDDLE[kind]], NONE)
    yield from (Condition(text, [STORED[kind]], INVALID) for kind in sorted(TYPES - {"S", "B"}))


# A constant, and the subjects that have it as a part, a member or an element.
CONTAINED = [(SAME["S"], {"S", "SS", "L"}), (SAME["N"], {"NS", "L"}), (SAME["B"], {"B", "BS", "L"}), (MIDDLE["S"], {"S"}),
             (MIDDLE["B"], {"B"}), (HIGHER["N"], NONE), ({"S": "k"}, NONE)]  # fmt: skip


def expressions() -> Iterator[Condition]:
    """PartiQL has all of these, too."""
    yield from comparisons("v = ?", "v <> ?", "v < ?", "v <= ?", "v > ?", "v >= ?", "v BETWEEN ? AND ?")
    yield from prefixes("begins_with(v, ?)")
    yield Condition("attribute_exists(v)", [], TYPES)
    yield Condition("attribute_not_exists(v)", [], ABSENT)
    yield Condition("attribute_exists(v.k)", [], {"M"})
    yield Condition("attribute_not_exists(v[0])", [], ALL - {"L"})
    for kind, value in SAME.items():
        yield Condition("v IN (?, ?)", [{"S": "other"}, value], {kind})
        yield Condition("attribute_type(v, ?)", [{"S": kind}], {kind})
    yield from (Condition("attribute_type(v, ?)", [value], INVALID) for value in ({"S": "STRING"}, number(1)))
    for value, subjects in [*CONTAINED, *((STORED[kind], {"L"}) for kind in (*SETS, "BOOL", "NULL", "M")), (STORED["L"], NONE)]:
        yield Condition("contains(v, ?)", [value], subjects)
        yield Condition("NOT contains(v, ?)", [value], ALL - subjects)
    for size in sorted({0, *SIZES.values()}):
        yield Condition("size(v) = ?", [number(size)], {kind for kind in SIZES if SIZES[kind] == size})
    yield Condition("size(v) < ?", [number(100)], set(SIZES))
    yield Condition("size(v) = ?", [{"S": "3"}], NONE)
    yield Condition("? < v", [LOWER["N"]], {"N"})
    yield Condition("? < v", [STORED["L"]], INVALID)
    yield Condition("NOT v < ?", [HIGHER["N"]], ALL - {"N"})
    yield Condition("v = ? OR v = ? AND v = ?", [STORED["S"], STORED["N"], STORED["B"]], {"S"})
    yield Condition("NOT v = ? AND attribute_exists(v)", [STORED["S"]], TYPES - {"S"})
    yield from (Condition(f"v {sign} w", [], ALL if sign == "<>" else NONE) for sign in ("=", "<>", "<", "<=", ">", ">="))


EXPRESSIONS = [
    *expressions(),
    Condition("(v) = (?)", [STORED["S"]], {"S"}),
    Condition("(size(v)) = ?", [number(3)], {"S", "B"}),
    Condition("((v) < ? OR (v) IN (?))", [HIGHER["N"], STORED["S"]], {"N", "S"}),
    Condition("size(v) = size(?)", [STORED["SS"]], set(SETS)),
    *(Condition("size(?) = ?", [value, number(SIZES.get(kind, 1))], ALL if kind in SIZES else INVALID) for kind, value in STORED.items()),
    *(Condition("attribute_type(?, ?)", [value, {"S": "N"}], ALL if kind == "N" else NONE) for kind, value in STORED.items()),
    Condition("begins_with(?, v)", [{"S": "bcde"}], {"S"}),
    Condition("attribute_exists(?)", [STORED["S"]], INVALID),
    Condition("size(v)", [], INVALID),
]

WHERE_CLAUSES = [
    *expressions(),
    Condition("v IS MISSING", [], ABSENT),
    Condition("v IS NOT MISSING", [], TYPES),
    Condition("v IS STRING", [], {"S"}),
    Condition("v IS BOOL", [], {"BOOL"}),
    Condition("attribute_exists(v) = true", [], TYPES),
]


def legacy_conditions() -> Iterator[Condition]:
    yield from comparisons("EQ", "NE", "LT", "LE", "GT", "GE", "BETWEEN")
    yield from prefixes("BEGINS_WITH")
    yield Condition("NULL", [], ABSENT)
    yield Condition("NOT_NULL", [], TYPES)
    for value, subjects in CONTAINED:
        yield Condition("CONTAINS", [value], subjects)
        yield Condition("NOT_CONTAINS", [value], TYPES - subjects)  # Unlike `NOT contains`, it needs the attribute.
    # Unlike expressions, these operators take only scalars, and IN only those of one type.
    yield from (Condition(text, [STORED[kind]], INVALID) for text in ("CONTAINS", "NOT_CONTAINS") for kind in (*SETS, "L", "M"))
    for kind, value in SAME.items():
        yield Condition("IN", [HIGHER[kind], value], {kind}) if kind in ORDERED else Condition("IN", [value], INVALID)
    yield Condition("IN", [STORED["S"], STORED["N"]], INVALID)
    for text, counts in (("EQ", (0, 2)), ("NOT_CONTAINS", (0, 2)), ("NULL", (1,)), ("NOT_NULL", (1,)), ("IN", (0,)), ("BETWEEN", (1, 3))):
        yield from (Condition(text, [STORED["S"]] * count, INVALID) for count in counts)


def expression(parameter: str, text: str, constants: list[Json]) -> Json:
    values = {f":v{place}": value for place, value in enumerate(constants)}
    return {parameter: text.replace("?", "{}").format(*values)} | ({"ExpressionAttributeValues": values} if values else {})


def comparison(operator: str, *constants: Json) -> Json:
    return {"ComparisonOperator": operator} | ({"AttributeValueList": list(constants)} if constants else {})


def statement(text: str, constants: list[Json]) -> Json:
    return {"Statement": re.sub(r" IN \((.*?)\)", r" IN [\1]", text)} | ({"Parameters": constants} if constants else {})


# ---- Actions


class Action(NamedTuple):
    text: str  # An expression with `?` for each constant, or the Action of an AttributeValueUpdate.
    constants: list[Json]
    results: Json  # For each subject: the attributes beside the key, None for no item, or the error.


def leaves(value: Json, subjects: Iterable[str]) -> Json:
    return {subject: {"v": value} for subject in subjects}


REFUSED: Json = dict.fromkeys(SUBJECTS, INVALID)
UNCHANGED: Json = {subject: attributes_of(subject) for subject in SUBJECTS}
REMOVED: Json = {subject: None if subject == NO_ITEM else {} for subject in SUBJECTS}
NOTHING_TO_DELETE: Json = {NO_ITEM: None, NO_ATTRIBUTE: {}}
# The tests of ScyllaDB's Alternator record that AWS ignores the removal of a nested attribute from an absent item.
NO_PARENT: Json = REFUSED | {NO_ITEM: None}
ONE_MORE = {"L": [number(1)]}
APPENDED = leaves({"L": [*ELEMENTS, number(1)]}, ["L"])


def set_actions(add: str, delete: str) -> Iterator[Action]:
    for kind in SETS:
        first, second = STORED[kind][kind]
        new = HIGHER[kind[0]][kind[0]]
        both = {kind: [second, new]}
        yield Action(add, [both], REFUSED | leaves(both, ABSENT) | leaves({kind: [first, second, new]}, [kind]))
        yield Action(delete, [both], REFUSED | NOTHING_TO_DELETE | leaves({kind: [first]}, [kind]))
        yield Action(delete, [SAME[kind]], REFUSED | NOTHING_TO_DELETE | {kind: {}})
    yield from (Action(delete, [STORED[kind]], REFUSED) for kind in sorted(TYPES - set(SETS)))
    yield from (Action(add, [STORED[kind]], REFUSED) for kind in ("S", "B", "BOOL", "NULL", "M"))


def sum_action(text: str) -> Action:
    return Action(text, [number(-7)], REFUSED | leaves(number(-7), ABSENT) | leaves(number(-2), ["N"]))


# PartiQL has these, too.
SET_AND_REMOVE = [
    *(Action("SET v = ?", [value], leaves(value, SUBJECTS)) for value in STORED.values()),
    Action("SET w = v", [], REFUSED | {kind: {"v": value, "w": value} for kind, value in STORED.items()}),
    Action("SET v = v + ?", [number(2)], REFUSED | leaves(number(7), ["N"])),
    Action("SET v = ? - v", [number(2)], REFUSED | leaves(number(-3), ["N"])),
    Action("SET v = v + ?", [STORED["S"]], REFUSED),
    Action("SET v = list_append(v, ?)", [ONE_MORE], REFUSED | APPENDED),
    Action("SET v = list_append(?, v)", [ONE_MORE], REFUSED | leaves({"L": [number(1), *ELEMENTS]}, ["L"])),
    Action("SET v = list_append(v, ?)", [STORED["SS"]], REFUSED),
    Action("SET v.j = ?", [number(1)], REFUSED | leaves({"M": {"j": number(1), "k": number(5)}}, ["M"])),
    Action("SET v[0] = ?", [number(1)], REFUSED | leaves({"L": [number(1), *ELEMENTS[1:]]}, ["L"])),
    Action("SET v[99] = ?", [number(1)], REFUSED | APPENDED),
    Action("REMOVE v", [], REMOVED),
    Action("REMOVE w", [], UNCHANGED),
    Action("REMOVE v.k", [], NO_PARENT | leaves({"M": {}}, ["M"])),
    Action("REMOVE v.j", [], NO_PARENT | leaves(STORED["M"], ["M"])),
    Action("REMOVE v[0]", [], NO_PARENT | leaves({"L": ELEMENTS[1:]}, ["L"])),
    Action("REMOVE v[99]", [], NO_PARENT | leaves(STORED["L"], ["L"])),
    Action("SET w = ? REMOVE v", [number(1)], {subject: {"w": number(1)} for subject in SUBJECTS}),
]

UPDATE_EXPRESSIONS = [
    *SET_AND_REMOVE,
    *set_actions("ADD v ?", "DELETE v ?"),
    sum_action("ADD v ?"),
    Action("ADD v ?", [ONE_MORE], REFUSED),
    Action("SET v = if_not_exists(v, ?)", [number(1)], UNCHANGED | leaves(number(1), ABSENT)),
    Action("SET v = if_not_exists(v, ?) + ?", [number(0), number(1)], REFUSED | leaves(number(1), ABSENT) | leaves(number(6), ["N"])),
    Action("SET v = list_append(if_not_exists(v, ?), ?)", [{"L": []}, ONE_MORE], REFUSED | leaves(ONE_MORE, ABSENT) | APPENDED),
    Action("REMOVE v DELETE w ?", [STORED["SS"]], REMOVED),
    Action("REMOVE v ADD w ?", [number(0)], {subject: {"w": number(0)} for subject in SUBJECTS}),
]

ATTRIBUTE_UPDATES = [
    *(Action("PUT", [value], leaves(value, SUBJECTS)) for value in STORED.values()),
    *set_actions("ADD", "DELETE"),
    sum_action("ADD"),
    Action("ADD", [ONE_MORE], REFUSED | leaves(ONE_MORE, ABSENT) | APPENDED),  # Unlike the ADD of an expression.
    Action("DELETE", [], REMOVED),
    Action("PUT", [], REFUSED),
    Action("ADD", [], REFUSED),
]


def as_statement(action: Action) -> Action:
    """An UPDATE needs its item, unless the statement is invalid for every item."""
    return action if action.results == REFUSED else action._replace(results=action.results | {NO_ITEM: FAILED})


UPDATE_STATEMENTS = list(map(as_statement, [*SET_AND_REMOVE, *set_actions("SET v = set_add(v, ?)", "SET v = set_delete(v, ?)")]))


def with_sorted_sets(node: Any) -> Any:
    if not isinstance(node, dict):
        return node
    return {name: sorted(value) if name in SETS and isinstance(value, list) else with_sorted_sets(value) for name, value in node.items()}


def error_of(answer: Json) -> str | None:
    """For a cancelled transaction of one item, the error that the item would get alone."""
    if "CancellationReasons" in answer:
        (reason,) = answer["CancellationReasons"]
        return f"{reason['Code'].removesuffix('Error')}Exception"
    return answer.get("error")


# ---- Tests

POOL = concurrent.futures.ThreadPoolExecutor(len(SUBJECTS))


class OnNode(unittest.TestCase):
    """Each test has its own table, with an item for each subject. The node runs with the options of the class."""

    cluster: Cluster
    options: tuple[str, ...] = ()
    running_options: tuple[str, ...] = ()
    numbers = itertools.count()
    maxDiff = None

    @classmethod
    def restart(cls, *options: str) -> None:
        (node,) = cls.cluster.nodes
        node.kill()
        common = node.options[: len(node.options) - len(OnNode.running_options)]
        node.options, OnNode.running_options = [*common, *options], options
        node.start()
        wait_until(lambda: node.is_ready() and "error" not in TableClient(ADDRESS).send("ListTables", {}), minutes=1)

    @classmethod
    def setUpClass(cls) -> None:
        if cls.options != OnNode.running_options:
            cls.restart(*cls.options)

    def setUp(self) -> None:
        self.node, self.table = TableClient(ADDRESS), self.new_name()
        self.clients = {subject: TableClient(ADDRESS) for subject in SUBJECTS}
        self.arn = self.node.call("CreateTable", **table_with(self.table, p="S", s="S"))["TableDescription"]["TableArn"]
        self.put_subjects()

    def new_name(self) -> str:
        return f"table{next(self.numbers)}"

    def call(self, operation: str, **request: Any) -> Json:
        return self.node.call(operation, **{"TableName": self.table, **request})

    def send(self, operation: str, **request: Any) -> Json:
        return self.node.send(operation, {"TableName": self.table, **request})

    def send_all(self, requests: dict[str, tuple[str, Json]]) -> dict[str, str | None]:
        """Returns the error for each subject. Concurrent writes share their syncs."""
        answers = POOL.map(lambda subject: self.clients[subject].send(*requests[subject]), requests)
        return dict(zip(requests, map(error_of, answers), strict=False))

    def key(self, subject: str) -> Json:
        return {"p": {"S": "a"}, "s": {"S": subject}}

    def item(self, subject: str) -> Json:
        return self.key(subject) | (attributes_of(subject) or {})

    def put_subjects(self) -> None:
        writes = [{"DeleteRequest": {"Key": self.key(NO_ITEM)}}, *({"PutRequest": {"Item": self.item(each)}} for each in SUBJECTS[1:])]
        self.assertEqual(self.node.call("BatchWriteItem", RequestItems={self.table: writes})["UnprocessedItems"], {})

    def assert_refused(self, answer: Json, error: str = INVALID, naming: str = "") -> None:
        self.assertEqual(answer.get("error"), error, answer)
        self.assertIn(naming, answer["message"])


ALL_OF_A = {"KeyConditions": {"p": comparison("EQ", {"S": "a"})}}


class Conditions(OnNode):
    def check(self, conditions: Iterable[Condition], evaluate: Callable[[Condition], set[str] | str], subjects: set[str] = ALL) -> None:
        for condition in conditions:
            with self.subTest(condition.text, constants=condition.constants):
                wanted = condition.true_for
                self.assertEqual(evaluate(condition), wanted if isinstance(wanted, str) else wanted & subjects)

    def check_reads(self, conditions: Iterable[Condition], operation: str, request: Callable[[Condition], Json]) -> None:
        def evaluate(condition: Condition) -> set[str] | str:
            answer = self.send(operation, ConsistentRead=True, **request(condition))
            return answer.get("error") or {item["s"]["S"] for item in answer["Items"]}

        self.check(conditions, evaluate, ALL - {NO_ITEM})

    def written(self, condition: Json) -> set[str] | str:
        """These writes leave each subject as it is."""
        request = {"TableName": self.table} | condition
        puts = {subject: ("PutItem", request | {"Item": self.item(subject)}) for subject in SUBJECTS}
        errors = self.send_all(puts | {NO_ITEM: ("DeleteItem", request | {"Key": self.key(NO_ITEM)})})
        if set(errors.values()) <= {None, FAILED}:
            return {subject for subject, error in errors.items() if not error}
        return " or ".join(sorted(set(map(str, errors.values()))))

    def test_condition_expression(self) -> None:
        self.check(EXPRESSIONS, lambda each: self.written(expression("ConditionExpression", each.text, each.constants)))

    def test_filter_expression(self) -> None:
        self.check_reads(EXPRESSIONS, "Query", lambda each: ALL_OF_A | expression("FilterExpression", each.text, each.constants))
        self.check_reads(EXPRESSIONS, "Scan", lambda each: expression("FilterExpression", each.text, each.constants))

    def test_condition_check_of_a_transaction(self) -> None:
        def evaluate(condition: Condition) -> set[str] | str:
            check = {"TableName": self.table} | expression("ConditionExpression", condition.text, condition.constants)
            answer = self.send("TransactWriteItems", TransactItems=[{"ConditionCheck": check | {"Key": self.key(each)}} for each in SUBJECTS])
            if "CancellationReasons" not in answer:
                return error_of(answer) or ALL
            return {subject for subject, reason in zip(SUBJECTS, answer["CancellationReasons"], strict=False) if reason["Code"] == "None"}

        self.check(EXPRESSIONS, evaluate)

    def test_where_clause_of_a_select(self) -> None:
        select = f"SELECT s FROM {self.table} WHERE p = 'a' AND "
        self.check_reads(WHERE_CLAUSES, "ExecuteStatement", lambda each: statement(f"{select}({each.text})", each.constants))

    def test_expected(self) -> None:
        self.check(legacy_conditions(), lambda each: self.written({"Expected": {"v": comparison(each.text, *each.constants)}}))

    def test_expected_without_an_operator(self) -> None:
        for expected, wanted in (
            *(({"Value": value}, {kind}) for kind, value in SAME.items()), ({"Exists": True, "Value": STORED["S"]}, {"S"}),
            ({"Exists": False}, ABSENT), ({"Exists": True}, INVALID), ({"Exists": False, "Value": STORED["S"]}, INVALID),
        ):  # fmt: skip
            self.assertEqual(self.written({"Expected": {"v": expected}}), wanted, expected)

    def test_legacy_filters(self) -> None:
        self.check_reads(legacy_conditions(), "Query", lambda each: ALL_OF_A | {"QueryFilter": {"v": comparison(each.text, *each.constants)}})
        self.check_reads(legacy_conditions(), "Scan", lambda each: {"ScanFilter": {"v": comparison(each.text, *each.constants)}})

    def test_conditional_operator(self) -> None:
        both = {"v": comparison("NOT_CONTAINS", STORED["S"]), "s": comparison("BEGINS_WITH", {"S": "S"})}
        for operator, wanted in (("AND", NONE), ("OR", TYPES - {"L"})):
            self.assertEqual(self.written({"Expected": both, "ConditionalOperator": operator}), wanted, operator)

    def test_the_error_names_an_unknown_comparison_operator(self) -> None:
        unknown = {"v": comparison("ABOUT", STORED["S"])}
        for operation, request in (("Scan", {"ScanFilter": unknown}), ("Query", ALL_OF_A | {"QueryFilter": unknown}),
                                   ("DeleteItem", {"Key": self.key("S"), "Expected": unknown})):  # fmt: skip
            self.assert_refused(self.send(operation, **request), naming="ABOUT")

    def test_key_conditions_go_with_a_filter_and_a_projection(self) -> None:
        projection = {"ProjectionExpression": "#v", "ExpressionAttributeNames": {"#v": "v"}}
        only_numbers = expression("FilterExpression", "v = ?", [STORED["N"]])
        one = {"KeyConditions": ALL_OF_A["KeyConditions"] | {"s": comparison("EQ", {"S": "N"})}}
        self.assertEqual(self.call("Query", **one, **projection)["Items"], [{"v": STORED["N"]}])
        self.assertEqual(self.call("Query", **ALL_OF_A, **only_numbers)["Items"], [self.item("N")])
        self.assertEqual(self.call("Query", **ALL_OF_A, **only_numbers, **projection)["Items"], [{"v": STORED["N"]}])

    def test_no_other_legacy_parameter_goes_with_an_expression(self) -> None:
        exists, of_a = {"v": comparison("NOT_NULL")}, expression("KeyConditionExpression", "p = ?", [{"S": "a"}])
        for operation, request in (
            ("Query", ALL_OF_A | of_a), ("Query", of_a | {"QueryFilter": exists}), ("Query", of_a | {"AttributesToGet": ["v"]}),
            ("Query", ALL_OF_A | {"QueryFilter": exists, "ProjectionExpression": "v"}),
            ("Query", ALL_OF_A | {"AttributesToGet": ["v"], "FilterExpression": "attribute_exists(v)"}),
            ("Scan", {"ScanFilter": exists, "ProjectionExpression": "v"}),
            ("UpdateItem", {"Key": self.key("S"), "Expected": exists, "UpdateExpression": "REMOVE v"}),
        ):  # fmt: skip
            self.assert_refused(self.send(operation, **request), naming="both expression and non-expression")


class Actions(OnNode):
    def check(self, actions: Iterable[Action], update: Callable[[Action, str], tuple[str, Json]]) -> None:
        for action in actions:
            errors = self.send_all({subject: update(action, subject) for subject in action.results})
            items = self.call("Query", ConsistentRead=True, **ALL_OF_A)["Items"]
            stored = {item["s"]["S"]: {name: item[name] for name in item.keys() - {"p", "s"}} for item in items}
            if not all(errors.values()):
                self.put_subjects()
            found = {subject: with_sorted_sets(error or stored.get(subject)) for subject, error in errors.items()}
            wrong = [subject for subject, wanted in action.results.items() if found[subject] != with_sorted_sets(wanted)]
            with self.subTest(action.text, constants=action.constants):
                self.assertEqual({subject: found[subject] for subject in wrong}, {subject: action.results[subject] for subject in wrong})
                for subject in filter(errors.get, errors):
                    self.assertEqual(with_sorted_sets(stored.get(subject)), with_sorted_sets(attributes_of(subject)), "a refused update has written")

    def update(self, action: Action, subject: str) -> Json:
        return {"TableName": self.table, "Key": self.key(subject)} | expression("UpdateExpression", action.text, action.constants)

    def test_update_expression(self) -> None:
        self.check(UPDATE_EXPRESSIONS, lambda *which: ("UpdateItem", self.update(*which)))

    def test_update_of_a_transaction(self) -> None:
        self.check(UPDATE_EXPRESSIONS, lambda *which: ("TransactWriteItems", {"TransactItems": [{"Update": self.update(*which)}]}))

    def test_update_statement(self) -> None:
        def update(action: Action, subject: str) -> tuple[str, Json]:
            text = f"UPDATE {self.table} {action.text} WHERE p = 'a' AND s = '{subject}'"
            return "ExecuteStatement", statement(text, action.constants)

        self.check(UPDATE_STATEMENTS, update)

    def test_attribute_updates(self) -> None:
        def update(action: Action, subject: str) -> tuple[str, Json]:
            change = {"Action": action.text} | ({"Value": action.constants[0]} if action.constants else {})
            return "UpdateItem", {"TableName": self.table, "Key": self.key(subject), "AttributeUpdates": {"v": change}}

        self.check(ATTRIBUTE_UPDATES, update)

    def test_an_update_without_actions_creates_the_item(self) -> None:
        requests: Json = {"none": {}, "empty": {"AttributeUpdates": {}}}
        for name, request in requests.items():
            self.assertEqual(self.call("UpdateItem", Key=self.key(name), ReturnValues="ALL_NEW", **request), {"Attributes": self.key(name)})
            self.assertEqual(self.call("GetItem", Key=self.key(name), ConsistentRead=True), {"Item": self.key(name)})

    def test_a_removal_from_an_absent_item_returns_and_records_nothing(self) -> None:
        self.table = self.new_name()
        self.node.call("CreateTable", **with_stream(self.table, 1, p="S", s="S"))
        absent = {"TableName": self.table, "Key": self.key(NO_ITEM)}
        removals = [{"UpdateExpression": "REMOVE v"}, expression("UpdateExpression", "DELETE v ?", [STORED["SS"]]),
                    {"UpdateExpression": "REMOVE v", "ConditionExpression": "attribute_not_exists(p)"}]  # fmt: skip
        for removal in [*removals, {"AttributeUpdates": {"v": {"Action": "DELETE"}}}]:
            for returned in ("NONE", "ALL_OLD", "UPDATED_OLD", "ALL_NEW", "UPDATED_NEW"):
                self.assertEqual(self.call("UpdateItem", ReturnValues=returned, **absent, **removal), {}, (removal, returned))
        self.assert_refused(self.send("UpdateItem", UpdateExpression="REMOVE v", ConditionExpression="attribute_exists(p)", **absent), FAILED)
        # The other item of each transaction is in the same collection or in another one.
        others = [self.key("S") | {"p": {"S": name}} for name in "abc"]
        for removal, other in zip(removals, others, strict=False):
            self.call("TransactWriteItems", TransactItems=[{"Update": absent | removal}, {"Put": {"TableName": self.table, "Item": other}}])
        self.assertCountEqual(self.node.scan(TableName=self.table, ConsistentRead=True), others)
        self.assertCountEqual([record["dynamodb"]["Keys"] for record in self.node.close_and_read_stream(self.table)], others)

    def test_an_update_returns_the_elements_that_are_at_the_places_that_it_names(self) -> None:
        last = len(ELEMENTS) - 1
        for action, state, wanted in (
            ("REMOVE v[0]", "NEW", ELEMENTS[1]), ("REMOVE v[0]", "OLD", ELEMENTS[0]), (f"REMOVE v[{last}]", "NEW", None),
            (f"REMOVE v[{last}]", "OLD", ELEMENTS[last]), (f"SET v[{last + 1}] = p", "NEW", {"S": "a"}), ("SET v[99] = p", "NEW", None),
        ):  # fmt: skip
            attributes = wanted and {"v": {"L": [wanted]}}
            returned = self.call("UpdateItem", Key=self.key("L"), UpdateExpression=action, ReturnValues=f"UPDATED_{state}").get("Attributes")
            self.put_subjects()
            update = f"UPDATE {self.table} {action} WHERE p = 'a' AND s = 'L' RETURNING MODIFIED {state} *"
            rows = self.call("ExecuteStatement", Statement=update)["Items"]
            self.put_subjects()
            with self.subTest(action, state=state):
                self.assertEqual((returned, rows), (attributes, [attributes] if attributes else []))


class AcceptedUnlikeOnAws(OnNode):
    """AWS refuses these requests. Release 0.2.0 has accepted them, so programs may send them."""

    def test_conditions(self) -> None:
        self.call("PutItem", Item=self.key("own") | {"_v": number(1), "t": {"S": "N"}})
        for text, constants in (("ATTRIBUTE_EXISTS(t)", []), ("SIZE(t) = ?", [number(1)]), ("_v = ?", [number(1)]), ("attribute_type(_v, t)", [])):
            found = self.call("Scan", **expression("FilterExpression", text, constants))["Items"]
            self.assertEqual([item["s"]["S"] for item in found], ["own"], text)

    def test_updates(self) -> None:
        for text in ("SET w = list_append(list_append(?, ?), ?)", "SET w = LIST_APPEND(?, list_append(?, ?))"):
            answer = self.call("UpdateItem", Key=self.key("S"), ReturnValues="UPDATED_NEW", **expression("UpdateExpression", text, [ONE_MORE] * 3))
            self.assertEqual(answer["Attributes"], {"w": {"L": [number(1)] * 3}})

    def test_a_name_twice_in_non_key_attributes(self) -> None:
        index = {"IndexName": "twice", "KeySchema": key_schema("s"), "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["v", "v"]}}
        self.node.call("CreateTable", **table_with(self.new_name(), p="S", s="S"), GlobalSecondaryIndexes=[index])

    def test_any_character_in_a_tag(self) -> None:
        tags = [{"Key": "a*<b>", "Value": "{#?!}\U0001f600"}]
        self.node.call("TagResource", ResourceArn=self.arn, Tags=tags)
        self.assertEqual(self.node.call("ListTagsOfResource", ResourceArn=self.arn)["Tags"], tags)

    def test_switching_ttl_to_the_state_that_it_has(self) -> None:
        for enabled in (False, True, True):
            self.call("UpdateTimeToLive", TimeToLiveSpecification={"Enabled": enabled, "AttributeName": "expiry"})


def encryption(**more: str) -> Json:
    return {"SSESpecification": {"Enabled": True, **more}}


class Settings(OnNode):
    def test_the_billing_mode_has_the_time_of_its_last_change_to_pay_per_request(self) -> None:
        provisioned = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}}
        changed = self.new_name()
        self.node.call("CreateTable", **table_with(changed, p="S") | provisioned)
        self.call("UpdateTable", TableName=changed, BillingMode="PAY_PER_REQUEST")
        for name in (self.table, changed):
            table = self.call("DescribeTable", TableName=name)["Table"]
            changed_at = table["BillingModeSummary"].get("LastUpdateToPayPerRequestDateTime", 0)
            self.assertTrue(table["CreationDateTime"] - 1 <= changed_at <= time.time() + 1, table)

    def test_an_arn_has_at_most_1024_characters(self) -> None:
        longest = self.arn.replace("us-east-1", "us-east-1".ljust(1024 - len(self.arn) + len("us-east-1"), "x"))
        for operation, request in (("DescribeTable", {}), ("GetItem", {"Key": self.key("S")})):
            self.call(operation, TableName=self.arn, **request)
            self.assert_refused(self.send(operation, TableName=longest.replace("xx", "xxx", 1), **request))

    def test_features_that_are_off_have_the_answers_of_an_account_that_never_used_them(self) -> None:
        table, resource = {"TableName": self.table}, {"ResourceArn": self.arn}
        for operation, request, wanted in (
            ("DeleteResourcePolicy", resource, {}), ("DescribeContributorInsights", table, table | {"ContributorInsightsStatus": "DISABLED"}),
            ("ListContributorInsights", {}, {"ContributorInsightsSummaries": []}),
            ("DescribeKinesisStreamingDestination", table, table | {"KinesisDataStreamDestinations": []}),
            ("ListBackups", {}, {"BackupSummaries": []}), ("ListBackups", table, {"BackupSummaries": []}),
            ("ListExports", {"TableArn": self.arn}, {"ExportSummaries": []}), ("ListImports", {}, {"ImportSummaryList": []}),
            ("ListGlobalTables", {}, {"GlobalTables": []}),
        ):  # fmt: skip
            with self.subTest(operation):
                answer = self.node.send(operation, request)
                self.assertEqual({name: answer.get(name) for name in [*wanted, "error"]}, wanted | {"error": None})

    def test_what_a_feature_would_create_is_not_found(self) -> None:
        made_up, absent, absent_arn = "01700000000000-0a1b2c3d", {"TableName": "absent"}, {"ResourceArn": f"{self.arn}-absent"}
        backup, global_table = {"BackupArn": f"{self.arn}/backup/{made_up}"}, {"GlobalTableName": self.table}
        for operation, request, missing in (
            ("GetResourcePolicy", {"ResourceArn": self.arn}, "Policy"),
            ("DeleteResourcePolicy", {"ResourceArn": self.arn, "ExpectedRevisionId": "1"}, "Policy"),
            ("DescribeBackup", backup, "Backup"), ("DeleteBackup", backup, "Backup"),
            ("DescribeExport", {"ExportArn": f"{self.arn}/export/{made_up}"}, "Export"),
            ("DescribeImport", {"ImportArn": f"{self.arn}/import/{made_up}"}, "Import"),
            ("DescribeGlobalTable", global_table, "GlobalTable"), ("DescribeGlobalTableSettings", global_table, "GlobalTable"),
            ("DescribeTableReplicaAutoScaling", {"TableName": self.table}, "Resource"),
            ("GetResourcePolicy", absent_arn, "Resource"), ("DeleteResourcePolicy", absent_arn, "Resource"),
            ("DescribeContributorInsights", absent, "Resource"), ("DescribeKinesisStreamingDestination", absent, "Resource"),
            ("UpdateContributorInsights", absent | {"ContributorInsightsAction": "DISABLE"}, "Resource"),
            ("DescribeContinuousBackups", absent, "Table"),
            ("UpdateContinuousBackups", absent | {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}}, "Table"),
        ):  # fmt: skip
            with self.subTest(operation, request=request):
                self.assert_refused(self.node.send(operation, request), f"{missing}NotFoundException")

    def test_a_feature_can_be_switched_off(self) -> None:
        insights = self.call("UpdateContributorInsights", ContributorInsightsAction="DISABLE")
        self.assertIn(insights["ContributorInsightsStatus"], ("DISABLING", "DISABLED"))
        backups = self.call("UpdateContinuousBackups", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": False})
        self.assertEqual(backups, self.call("DescribeContinuousBackups"))
        self.assertEqual(backups["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"], {"PointInTimeRecoveryStatus": "DISABLED"})

    def test_no_feature_can_be_switched_on(self) -> None:
        for operation, request in (
            ("UpdateContributorInsights", {"ContributorInsightsAction": "ENABLE"}), ("CreateBackup", {"BackupName": "first"}),
            ("UpdateContinuousBackups", {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}),
            ("PutResourcePolicy", {"ResourceArn": self.arn, "Policy": "{}"}),
            ("EnableKinesisStreamingDestination", {"StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/changes"}),
            ("CreateGlobalTable", {"GlobalTableName": self.table, "ReplicationGroup": [{"RegionName": "us-east-1"}]}),
        ):  # fmt: skip
            self.assertIn(self.send(operation, **request).get("error"), (INVALID, "UnknownOperationException"), operation)

    def test_the_refusal_of_encryption_names_the_setting(self) -> None:
        table = table_with(self.new_name(), p="S")
        self.assert_refused(self.node.send("CreateTable", table | encryption()), naming="volumes-encrypted")
        self.assert_refused(self.send("UpdateTable", **encryption()), naming="volumes-encrypted")
        self.assertNotIn("SSEDescription", self.node.call("CreateTable", **table, SSESpecification={"Enabled": False})["TableDescription"])

    def test_kms_and_sts_answer_only_what_terraform_asks(self) -> None:
        def ask(body: str, **headers: str) -> tuple[int, str]:
            connection = http.client.HTTPConnection(ADDRESS, DYNAMODB_PORT, timeout=60)
            connection.request("POST", "/", body, {name.replace("_", "-"): value for name, value in headers.items()})
            response = connection.getresponse()
            return response.status, response.read().decode()

        kms, sts = {"X_Amz_Target": "TrentService.DescribeKey"}, {"Content_Type": "application/x-www-form-urlencoded"}
        for body, headers, status, text in (
            ('{"KeyId": "alias/aws/dynamodb"}', kms, 200, '"Arn":"arn:aws:kms:us-east-1:000000000000:alias/aws/dynamodb"'),
            ('{"KeyId": "alias/own"}', kms, 400, "UnsupportedOperationException"),
            ('{"KeyId": 1}', kms, 400, "UnsupportedOperationException"),
            ("Action=GetCallerIdentity&Version=2011-06-15", sts, 200, "<Account>000000000000</Account>"),
            ("Action=AssumeRole&Version=2011-06-15", sts, 400, "<Code>InvalidAction</Code>"),
        ):
            answer = ask(body, **headers)
            self.assertEqual(answer[0], status, answer)
            self.assertIn(text, answer[1])

    def test_no_origin_is_allowed_by_default(self) -> None:
        self.assertEqual(allowed_origins("https://a.example"), [None] * 3)
        self.assertFalse(is_served("https://a.example"))


SIGNED_HEADERS = "authorization,content-type,x-amz-date,x-amz-target,x-amz-user-agent"


def from_page(method: str, origin: str | None, operation: str = "") -> http.client.HTTPResponse:
    preflight = {"Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": SIGNED_HEADERS}
    headers = preflight if method == "OPTIONS" else {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"DynamoDB_20120810.{operation}"}
    connection = http.client.HTTPConnection(ADDRESS, DYNAMODB_PORT, timeout=60)
    connection.request(method, "/", "{}" if operation else None, headers | ({"Origin": origin} if origin else {}))
    response = connection.getresponse()
    response.read()
    connection.close()
    return response


def allowed_origins(origin: str | None) -> list[str | None]:
    """The header Access-Control-Allow-Origin of a preflight, of a result and of an error."""
    responses = [from_page("OPTIONS", origin), from_page("POST", origin, "ListTables"), from_page("POST", origin, "GetItem")]
    assert responses[2].status == 400
    return [response.getheader("Access-Control-Allow-Origin") for response in responses]


def is_served(origin: str | None) -> bool:
    return from_page("POST", origin, "ListTables").status == 200


class WithOptions(OnNode):
    options = ("--volumes-encrypted", "true", "--dynamodb-allowed-origins", "https://a.example,https://b.example")

    def encryption_of(self, table: str) -> Json | None:
        return dict(self.call("DescribeTable", TableName=table)["Table"]).get("SSEDescription")

    def test_encryption_is_stored_and_reported(self) -> None:
        own_key = "arn:aws:kms:us-east-1:000000000000:key/0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f"
        with_own_key = {"Status": "ENABLED", "SSEType": "KMS", "KMSMasterKeyArn": own_key}
        first, second = self.new_name(), self.new_name()
        self.node.call("CreateTable", **table_with(first, p="S"), **encryption(SSEType="KMS", KMSMasterKeyId=own_key))
        created = self.node.call("CreateTable", **table_with(second, p="S"), **encryption())["TableDescription"]["SSEDescription"]
        self.assertEqual(created | {"KMSMasterKeyArn": own_key}, with_own_key)
        self.assertRegex(created["KMSMasterKeyArn"], r"^arn:aws:kms:us-east-1:\d{12}:.")
        self.assertIsNone(self.encryption_of(self.table))
        self.call("UpdateTable", **encryption(SSEType="KMS", KMSMasterKeyId=own_key))
        self.call("UpdateTable", TableName=first, DeletionProtectionEnabled=True)
        self.restart(*self.options)
        self.node = TableClient(ADDRESS)
        self.assertEqual(list(map(self.encryption_of, (first, second, self.table))), [with_own_key, created, with_own_key])
        self.call("UpdateTable", SSESpecification={"Enabled": False})
        self.assertIsNone(self.encryption_of(self.table))

    def test_only_the_listed_origins_are_allowed(self) -> None:
        for origin in ("https://a.example", "https://b.example"):
            self.assertEqual(allowed_origins(origin), [origin] * 3)
            self.assertTrue(is_served(origin))
        for other in (None, "null", "https://c.example", "http://a.example", "https://a.example:8443", "https://a.example.org", "https://a.ex"):
            self.assertEqual(allowed_origins(other), [None] * 3, other)
            self.assertEqual(is_served(other), other is None, other)

    def test_a_preflight_allows_what_an_sdk_sends(self) -> None:
        response = from_page("OPTIONS", "https://a.example")
        self.assertIn(response.status, (200, 204))
        self.assertIn("POST", response.getheader("Access-Control-Allow-Methods", ""))
        # A browser does not let `*` stand for Authorization.
        self.assertLessEqual(set(SIGNED_HEADERS.split(",")), set(re.split(r",\s*", response.getheader("Access-Control-Allow-Headers", "").lower())))


class WithWildcard(OnNode):
    options = ("--dynamodb-allowed-origins", "*")

    def test_every_origin_is_allowed(self) -> None:
        self.assertIn(from_page("OPTIONS", "https://c.example").status, (200, 204))
        self.assertIn(allowed_origins("https://c.example"), (["*"] * 3, ["https://c.example"] * 3))


def main() -> int:
    with Cluster(pathlib.Path(sys.argv.pop(1)).resolve(), [ADDRESS], 8, WITH_DYNAMODB) as OnNode.cluster:
        return 0 if unittest.main(exit=False, warnings="ignore").result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
