#!/usr/bin/env python3
"""Checks the generator of requests and a node against botocore's model of DynamoDB.

usage: tests/compat/dynamodb_model.py BINARIES

The generator must send every parameter of the supported operations. The node must notice a wrong JSON type in each
parameter, which shows that it ignores none, and must refuse each other operation by name, except those that have their own tests.
"""

from __future__ import annotations

import collections
import pathlib
import sys
from collections.abc import Iterator
from typing import Any

from dynamodb_compound_requests import CompoundRequests
from dynamodb_requests import NOT_OFFERED
from harness.dynamodb_client import WITH_DYNAMODB, TableClient
from harness.dynamodb_libraries import make_botocore_importable
from harness.nodes import Cluster

ADDRESS = "127.0.70.1"
# Dynoxide lacks these operations; dynamodb_cases.py sends them.
NOT_GENERATED = {"DescribeLimits", "DescribeEndpoints"}
# These report that a feature is off, or switch it off; dynamodb_reference.py sends them.
OF_FEATURES_THAT_ARE_OFF = {
    "GetResourcePolicy", "DeleteResourcePolicy", "DescribeContributorInsights", "ListContributorInsights", "UpdateContributorInsights",
    "DescribeKinesisStreamingDestination", "ListImports", "DescribeImport", "ListGlobalTables",
    "DescribeGlobalTable", "DescribeGlobalTableSettings", "DescribeTableReplicaAutoScaling",
}  # fmt: skip
# Dynoxide lacks these, too; dynamodb_recovery.py and dynamodb_exports.py send them.
OF_RECOVERY = {
    "UpdateContinuousBackups", "DescribeContinuousBackups", "RestoreTableToPointInTime", "RestoreTableFromBackup", "CreateBackup",
    "DescribeBackup", "ListBackups", "DeleteBackup", "ExportTableToPointInTime", "DescribeExport", "ListExports",
}  # fmt: skip
# Parameters of UpdateTable that Dynoxide lacks; dynamodb_replicas.py sends them.
OF_REPLICAS = {"ReplicaUpdates", "MultiRegionConsistency"}
ELEMENT, ENTRY = "[]", "any"
Path = tuple[str, ...]


def children(shape: Any) -> dict[str, Any]:
    if shape.type_name == "structure":
        return dict(shape.members) if shape.name != "AttributeValue" else {}
    return {ELEMENT: shape.member} if shape.type_name == "list" else {ENTRY: shape.value} if shape.type_name == "map" else {}


def parameters(shape: Any, path: Path = ()) -> Iterator[tuple[Path, str]]:
    for name, child in children(shape).items():
        yield (*path, name), child.name if child.name == "AttributeValue" else child.type_name
        yield from parameters(child, (*path, name))


def has(node: Any, path: Path) -> bool:
    if not path or not isinstance(node, list if path[0] == ELEMENT else dict):
        return not path and node is not None
    inner = node if path[0] == ELEMENT else node.values() if path[0] == ENTRY else [node.get(path[0])]
    return any(has(each, path[1:]) for each in inner)


def only(path: Path, value: Any) -> Any:
    for name in reversed(path):
        value = [value] if name == ELEMENT else {name: value}
    return value


def faults_of(operation: Any, generated: list[Any], node: TableClient) -> Iterator[str]:
    name = operation.name
    if not generated and name not in OF_RECOVERY:
        refused = node.send(name, {}).get("message") == f"{name} is not supported"
        if refused == (name in NOT_GENERATED | OF_FEATURES_THAT_ARE_OFF):
            yield f"{name} is refused" if refused else f"{name} is neither generated nor refused by name"
        return
    for path, kind in parameters(operation.input_shape):
        if (path[0] in NOT_OFFERED.get(name, ()) and len(path) > 1) or (path[0] in OF_REPLICAS and len(path) > 2):
            continue
        if generated and path[0] not in OF_REPLICAS and not any(has(request, path) for request in generated):
            yield f"the generator lacks {name} {'.'.join(path)}"
        if kind == "AttributeValue":  # The node reads values only after the other parameters are valid.
            continue
        answer = node.send(name, {"TableName": "table"} | only(path, 7 if kind in ("structure", "list", "map") else [7]))
        if answer.get("error") != "SerializationException" and answer.get("message") != f"{path[0]} is not supported":
            yield f"the node ignores {name} {'.'.join(path)}: {answer}"


def main() -> int:
    make_botocore_importable()
    import botocore.session

    models = map(botocore.session.get_session().get_service_model, ("dynamodb", "dynamodbstreams"))
    operations = {name: model.operation_model(name) for model in models for name in model.operation_names}
    generated = collections.defaultdict(list)
    for requests in map(CompoundRequests, range(40)):
        for operation, request in (make() for make in (requests.next, requests.on_tables) for _ in range(200)):
            generated[operation].append(request)
    count = sum(len(list(parameters(operations[name].input_shape))) for name in generated)
    print(f"{len(generated)} operations with {count} parameters are generated")
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), [ADDRESS, "127.0.70.2", "127.0.70.3"], 8, WITH_DYNAMODB):
        node = TableClient(ADDRESS)
        faults = [fault for name, operation in operations.items() for fault in faults_of(operation, generated[name], node)]
    print(*faults, f"{len(faults)} differences from the model", sep="\n")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
