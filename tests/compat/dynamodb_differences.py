"""The known differences between the store's answers and those of Dynoxide 3.2.0, each with its reason."""

from __future__ import annotations

import json
import re
from typing import Any, NamedTuple

from dynamodb_requests import places
from harness.dynamodb_client import Json


class Case(NamedTuple):
    operation: str
    request: Json
    ours: Json
    theirs: Json
    table: Json  # The CreateTable of the table of items.


INVALID, MALFORMED = "^ValidationException: .*", "^SerializationException"
# What Dynoxide answers if it finds no fault in the request itself.
GOES_ON = "^(ok$|ConditionalCheckFailed|ResourceNotFound|ResourceInUse|DuplicateItem|TransactionCanceled)"
UNDEFINED = "used in (expression|the document path) is not defined"
OF_THE_ITEM = "(38 significant|Number overflow|invalid for update|incorrect data type|does not exist in the item|Index Key|index key)"
WITHOUT_EFFECT = ("OnDemandThroughput", "ProvisionedThroughput", "SSEDescription")
# A name, a placeholder or a size in parentheses that are not those of a function or of IN; or a constant as the subject of a function.
RARE_OPERAND = r"(^|[(=<>]|AND|OR|NOT) *\( *([^ (),=<>]+|size *\([^()]*\)) *\)|(size|attribute_type) *\( *:"
UNKNOWN_TO_DYNOXIDE = ("ShardFilter", "WarmThroughput")
BAD_STATEMENT = (
    "(wasn't well formed|Number of parameters|Unrecognized function|name of an attribute|Duplicate identifiers|set_add|Invalid table name"
    "|must be one map)"
)
# Dynoxide makes these checks in some places only.
PARTLY_CHECKED = "(" + "|".join([
    "set  may not be empty", "sets should not be empty", "contains duplicates", "AttributeValue is empty", "more than one datatypes",
    "Null attribute value", "numeric value", "Number (over|under)flow", "38 significant", "BETWEEN (operator|condition)", "must be of same type",
    "is not valid for \\w+ AttributeValue type", "unused in expressions", UNDEFINED, "part of the key", "starting key",
    "failed to satisfy constraint", "(Provisioned|OnDemand)Throughput", "TimeToLive is already enabled",
    "attribute type name", "Incorrect operand type", "must not be empty", "cannot contain an empty", "no stream to disable", "has an enabled stream",
    "StreamViewType must", "must both be specified", "can only be specified when using", "Invalid StreamArn", "SequenceNumber",
    "filter attributes", "have no definition", "Size limit exceeded for Index Key",
]) + ")"  # fmt: skip

# The reason, and patterns for the store's answer and for that of Dynoxide.
OF_ERRORS = [
    ("the store refuses by name what it does not offer", INVALID + "is not supported$", ""),
    ("the store reports encryption only if its volumes are declared as encrypted", INVALID + "volumes-encrypted", ""),
    ("Dynoxide refuses KeyConditions beside a filter or a projection; AWS's own SDKs send that",
     "", r"Non-expression parameters: \{KeyConditions\} Expression parameters: \{(?!.*KeyConditionExpression)"),
    ("another legacy parameter beside an expression: Dynoxide also lists KeyConditions",
     INVALID + "Non-expression parameters: (?!.*KeyCondition)", r"Non-expression parameters: \{.*, KeyConditions\}"),
    ("legacy parameters beside an expression, and no key condition: another fault first", INVALID + "Either the KeyConditions or", "non-expression"),
    ("legacy parameters beside an expression, and an invalid value: another fault first", INVALID + "non-expression", "contains invalid value"),
    ("an unknown ComparisonOperator: the store names it", INVALID + "[cC]omparison ?[oO]perator", "Invalid comparison operator"),
    ("Dynoxide passes on the message of its JSON library",
     f"{INVALID}|{MALFORMED}", "missing field|unknown variant|invalid type|at line 1|invalid base64"),
    ("a wrong JSON type: Dynoxide names another type, or takes the value as empty", MALFORMED,
     f"{MALFORMED}|AttributeValue is empty|starting key is invalid: expected"),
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
    ("a token with other parameters: Dynoxide's message only repeats the type", "^IdempotentParameterMismatch", "^IdempotentParameterMismatch"),
    ("a malformed statement: Dynoxide has other texts, and takes any token as a name", INVALID + BAD_STATEMENT, f"{INVALID}|{GOES_ON}"),
    ("an invalid request with a used token: Dynoxide looks at the token first",
     f"{INVALID}|ValidationError|^ResourceNotFound", "^IdempotentParameterMismatch"),
    ("a statement with an invalid key: the store refuses it where Dynoxide cancels, or has the text of PutItem",
     INVALID + "(Key attribute's data type|Type mismatch for key|Key value must|key is too long)",
     "ValidationError|Key attribute's data type|Key value must|exceeded the (maximum )?size limit|Incorrect operand"),
    ("a statement that an index cannot serve: the store has the text of Query, and sorts the attributes",
     INVALID + "(does not project|Consistent reads)", "does not project|Strongly consistent"),
    ("a SELECT gets what a local index lacks, as a Query does; AWS and Dynoxide refuse it", "^ok$", "index local does not project"),
    ("Dynoxide refuses its own NextToken if a parameter is a map", "^ok$", "NextToken does not match"),
    ("Dynoxide lacks AT_TIMESTAMP, and parameters within lists and maps", "", "Invalid ShardIteratorType: AT_TIMESTAMP|not yet (fully )?supported"),
    ("Dynoxide refuses a null that the store takes as an absent member", "", "invalid type: null"),
    ("the store compares an attribute with itself, which AWS and Dynoxide refuse", "", "first operand must be distinct"),
    ("Dynoxide refuses an UpdateTable with only an empty or unknown setting", "", "At least one of ProvisionedThroughput"),
    ("a key condition with two faults: another fault first", INVALID + "(Query condition missed|Key value must)", "starting key|Incorrect operand"),
    ("a legacy condition without its values: another text", INVALID + "Invalid number of argument", "AttributeValueList must be used"),
    ("a second condition on a key, with another type: Dynoxide takes it as a filter", INVALID + "Key attribute's data type", "^ok$"),
    ("a statement with an operand of an unfit type: the condition is false, and Dynoxide refuses it",
     GOES_ON, "^ValidationException: Incorrect operand type.*: (attribute_type|begins_with),"),
    ("Dynoxide refuses an attribute that has the name of a function", GOES_ON, "requires a document path"),
    ("a faulty ORDER BY: another text", INVALID + "ORDER BY", INVALID + "ORDER BY"),
    ("Dynoxide has no valid sequence number for an empty shard", "^ok$", "Invalid SequenceNumber for the shard"),
    ("a Select that does not fit, beside another fault: another fault first", INVALID + "when choosing to get", "non-expression|only be specified"),
    ("a consistent read of an absent index: Dynoxide takes it as global", INVALID + "does not have the specified index", "Consistent reads"),
    ("a transaction with an invalid key of its table or an index: the store refuses it where Dynoxide cancels",
     INVALID + "(exceeded the (maximum )?size limit|mismatch for Index Key)", "^TransactionCanceled.*ValidationError"),
    ("a statement with two conditions on one key, and none on the other: another text", INVALID + "mandatory equality", "Multiple conditions"),
    ("the store ignores the view type of a disabled stream, which AWS and Dynoxide refuse", GOES_ON, "created with a stream disabled"),
    ("a legacy key condition with an unfit operator: another text", INVALID + "not an indexable", "Unsupported KeyConditions"),
    ("an invented start key: the two servers divide a table into other segments", INVALID + "does not map to the provided Segment", "^ok$"),
    ("overlapping key conditions of a SELECT: AWS and Dynoxide refuse them, and the store reads each item once", "", "Overlapping conditions"),
]  # fmt: skip


def text_of(answer: Json) -> str:
    return f"{answer['error']}: {answer['message']}" if "error" in answer else "ok"


def without(node: Any, *names: str) -> Any:
    if isinstance(node, dict):
        return {name: without(value, *names) for name, value in node.items() if name not in names}
    return [without(each, *names) for each in node] if isinstance(node, list) else node


def equal_without(case: Case, *names: str) -> bool:
    return bool(without(case.ours, *names) == without(case.theirs, *names))


def local_index_lacks_attributes(case: Case) -> bool:
    return bool(case.table["LocalSecondaryIndexes"][0]["Projection"]["ProjectionType"] != "ALL")


def needs_items_of_local_index(case: Case) -> bool:
    if case.request.get("IndexName") != "local" or not local_index_lacks_attributes(case):
        return False
    return re.search("Filter|ProjectionExpression|AttributesToGet|ALL_ATTRIBUTES", json.dumps(case.request)) is not None


def only_removes(update: Json) -> bool:
    """For an UpdateItem, or an Update of a transaction, that both servers have accepted."""
    if text := update.get("UpdateExpression"):
        return re.search(r"\b(SET|ADD)\b", text, re.IGNORECASE) is None
    return {each.get("Action") for each in (update.get("AttributeUpdates") or {}).values()} == {"DELETE"}


def changes_only(records: list[Json]) -> list[Json]:
    """Leaves out each MODIFY that the stream's images do not show as a change."""
    kept: list[Json] = []
    for record, following in zip(records, [*records[1:], {"dynamodb": {}}], strict=False):
        old = record["dynamodb"].get("OldImage") or (kept and kept[-1]["dynamodb"].get("NewImage"))
        new = record["dynamodb"].get("NewImage") or following["dynamodb"].get("OldImage")
        if record["eventName"] != "MODIFY" or (old and new and old != new):
            kept.append(record)
    return kept


def reason_for_streams(case: Case) -> str | None:
    if (
        case.operation == "ListStreams"
        and case.request.get("TableName") != case.table["TableName"]
        and equal_without(case, "Streams", "LastEvaluatedStreamArn")
    ):
        return "Dynoxide does not list the streams of deleted tables"
    if case.operation == "DescribeStream" and equal_without(case, "KeySchema", "SequenceNumberRange"):
        return "Dynoxide describes a stream without its key schema, and gives an open shard an end"
    if case.operation in ("DescribeStream", "ListStreams") and re.search("ExclusiveStart|ShardFilter", str(case.request)):
        return "Dynoxide ignores where a list of streams or shards is to start" if equal_without(case, "KeySchema", "Shards", "Streams") else None
    if case.operation.endswith("Table") and equal_without(case, "LatestStreamArn", "LatestStreamLabel", *WITHOUT_EFFECT):
        return "Dynoxide forgets the name of a disabled stream"
    if case.operation != "history":
        return None
    ours, theirs = (without(answer["Records"], "SizeBytes") for answer in (case.ours, case.theirs))
    if ours == theirs:
        return "the same records, whose SizeBytes Dynoxide counts as JSON"
    if len(ours) < len(theirs) and changes_only([*ours, *theirs[-1:]]) == changes_only([*theirs, *theirs[-1:]]):
        return "Dynoxide has records of writes that change nothing; AWS's guide says that there are none"
    return None


def reason_for_compounds(case: Case) -> str | None:
    statement = case.request.get("Statement", "")
    if '."local"' in statement and local_index_lacks_attributes(case) and re.search("WHERE|SELECT [^*]", str(case.request)):
        return "a SELECT gets what a local index lacks, as a Query does; Dynoxide takes it as missing"
    if re.search(r"SELECT.*( OR | IN |NOT \()", statement, re.DOTALL) and equal_without(case, "ConsumedCapacity"):
        return "a SELECT with alternatives: Dynoxide reads more, and charges for that"
    if "ClientRequestToken" in case.request and "ReadCapacity" in str(case.ours) and equal_without(case, "ConsumedCapacity", "ItemCollectionMetrics"):
        return "a repeated transaction: the store counts read units by the request, and Dynoxide by the items"
    if case.operation == "Scan" and case.request.get("IndexName") == "local" and equal_without(case, "Table", "LocalSecondaryIndexes"):
        return "Dynoxide charges some Scans of a local index to the table"
    if case.operation == "TransactWriteItems" and "ItemCollectionMetrics" not in case.theirs and equal_without(case, "ItemCollectionMetrics"):
        return "Dynoxide ignores ReturnItemCollectionMetrics of a transaction"
    if case.operation == "TransactGetItems" and "ProjectionExpression" in str(case.request) and equal_without(case, "pk", "sk"):
        return "Dynoxide adds the key to the projection of a Get"
    return None


def reason_for_results(case: Case) -> str | None:
    request, keys = case.request, {key["AttributeName"] for key in case.table["KeySchema"]}
    if case.operation == "Query" and len(keys) == 1 and request.get("ExclusiveStartKey") and case.ours["ScannedCount"] == 0:
        return "Dynoxide ignores the start key of a Query in a table without a sort key; dynalite agrees with the store"
    if needs_items_of_local_index(case) and case.ours["ScannedCount"] == case.theirs["ScannedCount"]:
        return "Dynoxide does not fetch, or charge for, attributes that a local index lacks; the API reference says to fetch them"
    if case.operation == "UpdateItem" and equal_without(case, "Attributes"):
        if request["ReturnValues"] == "ALL_OLD" and "Attributes" not in case.ours and case.theirs["Attributes"].keys() == keys:
            return "Dynoxide returns the key as the old state of a new item; dynalite agrees with the store"
        if only_removes(request) and "Attributes" not in case.ours and case.theirs["Attributes"].keys() == keys:
            return "Dynoxide creates an absent item by an update that only removes; the API reference says that nothing happens"
        if request["ReturnValues"].startswith("UPDATED") and "[" in request.get("UpdateExpression", ""):
            return "Dynoxide returns a whole list of which one element was updated; dynalite agrees with the store"
    if case.operation.endswith("Table") and equal_without(case, *WITHOUT_EFFECT):
        return "Dynoxide describes throughput or disabled encryption otherwise; neither has an effect"
    return reason_for_streams(case) or reason_for_compounds(case)


def bare(text: str) -> str:
    prefixes = r"1 validation error detected: |Invalid \w+Expression: |One or more parameter values were invalid: "
    return re.sub(rf'{prefixes}|ExpressionAttributeValues contains invalid value: | for key :\w+|[" .:]', "", text)


def parts_of(answer: Json) -> list[Json]:
    """The answers for the single statements of a batch, or items of a cancelled transaction, in the form of whole answers."""
    parts = [part.get("Error", part) for part in answer.get("Responses") or answer["CancellationReasons"]]
    return [without(part, "Code", "Message", "TableName") | (
        {"error": part["Code"].replace("ValidationError", "Validation") + "Exception", "message": part.get("Message")}
        if part.get("Code", "None") != "None" else {}) for part in parts]  # fmt: skip


def reason_for_part(case: Case, request: Json, ours: Json, theirs: Json) -> str | None:
    if case.operation == "ExecuteTransaction" and request["Statement"].startswith("DELETE") and not ours and "Item" not in theirs:
        return "the DELETE of an absent item succeeds, but Dynoxide blames it if another statement cancels the transaction"
    return reason_for(Case("ExecuteStatement", request, ours, theirs, case.table))


def reason_for_parts(case: Case) -> str | None:
    if "error" in case.ours and all(
        re.search("not match the schema|mismatch for key|Missing the key", str(each)) for each in (case.ours, case.theirs)
    ):
        return "a transaction with a wrong key: Dynoxide also tests the other items"
    requests = next(value for value in case.request.values() if isinstance(value, list))
    parts = zip(requests, parts_of(case.ours), parts_of(case.theirs), strict=True)
    reasons = [reason_for_part(case, request, ours, theirs) for request, ours, theirs in parts if ours != theirs]
    if not reasons and "'Error'" in str(case.ours):
        return "a failed statement of a batch: Dynoxide may charge for it, or leave out its table"
    return reasons[0] if reasons and all(reasons) else None


def reason_for_conditions(case: Case) -> str | None:
    ours, theirs = text_of(case.ours), text_of(case.theirs)
    if "'NOT_CONTAINS'" in str(case.request):
        fewer = ours == theirs == "ok" and case.ours.get("Count", 0) < case.theirs.get("Count", 0)
        fails = ours.startswith("ConditionalCheckFailed") and re.search(f"^ok$|{OF_THE_ITEM}|Type mismatch for attribute", theirs)
        if fails or (fewer and case.ours["ScannedCount"] == case.theirs["ScannedCount"]):
            return "NOT_CONTAINS is true in Dynoxide for an absent attribute, and false on AWS"
    texts = (str(node[name]) for node, name in places(case.request) if name in ("ConditionExpression", "FilterExpression"))
    if re.search(GOES_ON, ours) and re.search(INVALID + "(Syntax error|Expected)", theirs) and any(re.search(RARE_OPERAND, text) for text in texts):
        return "Dynoxide refuses an operand in parentheses, and a constant as the subject of size or attribute_type; AWS accepts them"
    return None


def removes_from_absent_item(case: Case) -> bool:
    """Perhaps: the answers do not say whether the item exists. The request is an UpdateItem, or an action of a transaction."""
    update = case.request.get("Update") or case.request
    return "Attributes" not in case.ours and bool(update.get("UpdateExpression")) and only_removes(update)


def only_dynoxide_refuses_removals(case: Case) -> bool:
    if case.operation != "TransactWriteItems":
        return "invalid for update" in text_of(case.theirs) and removes_from_absent_item(case)
    if "CancellationReasons" not in case.theirs:
        return False
    parts = zip(case.request["TransactItems"], parts_of(case.theirs), strict=True)
    return all(only_dynoxide_refuses_removals(Case("UpdateItem", action, {}, theirs, case.table)) for action, theirs in parts if theirs)


def reason_for(case: Case) -> str | None:
    lists = "Responses" if case.operation == "BatchExecuteStatement" else "CancellationReasons"
    if lists == "Responses" and "error" in case.theirs and re.search("Serialization|ValidationError", str(case.ours.get(lists))):
        return "a batch with a malformed parameter: the store fails that statement, and Dynoxide all"
    if lists in case.ours and lists in case.theirs:
        return reason_for_parts(case)
    if case.ours.get("error") == "DuplicateItemException" and equal_without(case, "Item"):
        return "Dynoxide ignores ReturnValuesOnConditionCheckFailure of an INSERT"
    if case.ours.get("error") == "SerializationException" and any(not isinstance(case.request.get(name, {}), dict) for name in UNKNOWN_TO_DYNOXIDE):
        return "a wrong JSON type in a parameter that Dynoxide ignores"
    # The generator's own tokens are numbers. Only its mutations repeat a token across tables and operations.
    if "Idempotent" in case.ours.get("error", "") and not case.request["ClientRequestToken"].isdigit():
        return "a token of an earlier table: the store keeps it for at least ten minutes, and for both kinds of transaction"
    if reason := reason_for_conditions(case):
        return reason
    ours, theirs = text_of(case.ours), text_of(case.theirs)
    if ours == "ok" and only_dynoxide_refuses_removals(case):
        return "the removal of a nested attribute from an absent item: Dynoxide refuses it, and AWS ignores it"
    if ours == theirs:
        return reason_for_results(case) if ours == "ok" else None
    if bare(ours) == bare(theirs):
        return "the same error, whose prefix or punctuation Dynoxide varies by place"
    return next((reason for reason, a, b in OF_ERRORS if re.search(a, ours, re.DOTALL) and re.search(b, theirs, re.DOTALL)), None)
