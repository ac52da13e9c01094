"""The known differences between the store's answers and those of Dynoxide 3.2.0, each with its reason."""

from __future__ import annotations

import json
import re
from typing import Any, NamedTuple

from dynamodb_client import Json


class Case(NamedTuple):
    operation: str
    request: Json
    ours: Json
    theirs: Json
    table: Json  # The CreateTable of the table of items.


INVALID, MALFORMED = "^ValidationException: .*", "^SerializationException"
# What Dynoxide answers if it finds no fault in the request itself.
GOES_ON = "^(ok$|ConditionalCheckFailed|ResourceNotFound|ResourceInUse)"
UNDEFINED = "used in (expression|the document path) is not defined"
OF_THE_ITEM = "(38 significant|Number overflow|invalid for update|incorrect data type|does not exist in the item|Index Key|index key)"
# Dynoxide makes these checks in some places only.
PARTLY_CHECKED = "(" + "|".join([
    "set  may not be empty", "sets should not be empty", "contains duplicates", "AttributeValue is empty", "more than one datatypes",
    "Null attribute value", "numeric value", "Number (over|under)flow", "38 significant", "BETWEEN (operator|condition)", "must be of same type",
    "is not valid for \\w+ AttributeValue type", "unused in expressions", UNDEFINED, "part of the key", "starting key",
    "failed to satisfy constraint", "(Provisioned|OnDemand)Throughput", "TimeToLive is already enabled",
]) + ")"  # fmt: skip

# The reason, and patterns for the store's answer and for that of Dynoxide.
OF_ERRORS = [
    ("the store refuses by name what it does not offer", INVALID + "is not supported$", ""),
    ("Dynoxide passes on the message of its JSON library",
     f"{INVALID}|{MALFORMED}", "missing field|unknown variant|invalid type|at line 1|invalid base64"),
    ("a wrong JSON type: Dynoxide names another type, or takes the value as empty", MALFORMED, f"{MALFORMED}|AttributeValue is empty"),
    ("the tags of an absent table: the API reference has ResourceNotFoundException",
     "^ResourceNotFound", "not authorized to perform: dynamodb:ListTags"),
    ("an absent index: the store's error names the index", "not found: Index:", "not found: Table:|Action Blocked"),
    ("Dynoxide requires the throughput of a changed index, which botocore's model makes optional", "", r"update\.provisionedThroughput.*not be null"),
    ("Dynoxide has separate parsers, with other texts, for projections and key conditions", INVALID,
     INVALID + "(Expected .*, got|Unexpected token|Unexpected character)"),
    ("a faulty expression: Dynoxide names another token, or another fault first",
     INVALID + r"Invalid \w+Expression", INVALID + f"(Invalid \\w+Expression|{UNDEFINED})"),
    ("a faulty key condition: the store checks the expression before the table's keys",
     INVALID + "KeyConditionExpression", INVALID + "(Query condition|Condition parameter)"),
    ("a key schema that does not fit the attribute definitions: other texts, and lists in the order of the request",
     INVALID + "(AttributeDefinitions|KeySchema)", INVALID + "(AttributeDefinitions|KeySchema)"),
    ("an update that does not fit the item in two ways: another fault first", INVALID + OF_THE_ITEM, INVALID + OF_THE_ITEM),
    ("an invalid request that Dynoxide lets pass in this place", INVALID + PARTLY_CHECKED, GOES_ON),
    ("an invalid request that Dynoxide words otherwise in this place, or refuses by a later check", INVALID + PARTLY_CHECKED, INVALID),
]  # fmt: skip


def text_of(answer: Json) -> str:
    return f"{answer['error']}: {answer['message']}" if "error" in answer else "ok"


def without(node: Any, *names: str) -> Any:
    if isinstance(node, dict):
        return {name: without(value, *names) for name, value in node.items() if name not in names}
    return [without(each, *names) for each in node] if isinstance(node, list) else node


def equal_without(case: Case, *names: str) -> bool:
    return bool(without(case.ours, *names) == without(case.theirs, *names))


def needs_items_of_local_index(case: Case) -> bool:
    if case.request.get("IndexName") != "local" or case.table["LocalSecondaryIndexes"][0]["Projection"]["ProjectionType"] == "ALL":
        return False
    return re.search("Filter|ProjectionExpression|AttributesToGet|ALL_ATTRIBUTES", json.dumps(case.request)) is not None


def reason_for_results(case: Case) -> str | None:
    request, keys = case.request, {key["AttributeName"] for key in case.table["KeySchema"]}
    if case.operation == "Query" and len(keys) == 1 and request.get("ExclusiveStartKey") and case.ours["ScannedCount"] == 0:
        return "Dynoxide ignores the start key of a Query in a table without a sort key; dynalite agrees with the store"
    if needs_items_of_local_index(case) and case.ours["ScannedCount"] == case.theirs["ScannedCount"]:
        return "Dynoxide does not fetch, or charge for, attributes that a local index lacks; the API reference says to fetch them"
    if case.operation == "UpdateItem" and equal_without(case, "Attributes"):
        if request["ReturnValues"] == "ALL_OLD" and "Attributes" not in case.ours and case.theirs["Attributes"].keys() == keys:
            return "Dynoxide returns the key as the old state of a new item; dynalite agrees with the store"
        if request["ReturnValues"].startswith("UPDATED") and "[" in request.get("UpdateExpression", ""):
            return "Dynoxide returns a whole list of which one element was updated; dynalite agrees with the store"
    if case.operation.endswith("Table") and equal_without(case, "OnDemandThroughput", "ProvisionedThroughput", "SSEDescription"):
        return "Dynoxide describes throughput or disabled encryption otherwise; neither has an effect"
    return None


def bare(text: str) -> str:
    prefixes = r"1 validation error detected: |Invalid \w+Expression: |One or more parameter values were invalid: "
    return re.sub(rf'{prefixes}|ExpressionAttributeValues contains invalid value: | for key :\w+|[" .:]', "", text)


def reason_for(case: Case) -> str | None:
    ours, theirs = text_of(case.ours), text_of(case.theirs)
    if ours == theirs:
        return reason_for_results(case) if ours == "ok" else None
    if bare(ours) == bare(theirs):
        return "the same error, whose prefix or punctuation Dynoxide varies by place"
    return next((reason for reason, a, b in OF_ERRORS if re.search(a, ours, re.DOTALL) and re.search(b, theirs, re.DOTALL)), None)
