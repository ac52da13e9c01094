"""Only node/service/values and records know the kinds of value. The rest of the service asks a value or a key for a property."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import Tree, Violation

_KIND = re.compile(r"\bredis::|\bIsCrdt\b|\bCrdt(?:Head|Operation|Part|State)\b|node/core/(?:crdt|redis)/")
# The data type is one field of a bucket type, which these files copy and describe.
_DESCRIBE_TYPES = ("node/service/backup/", "node/service/quorum/bucket_table.")
_DATATYPE = re.compile(r"(?:\.|->)datatype\b")


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.cpp:
        if not file.path.startswith("node/service/") or file.path.startswith(("node/service/values/", "node/service/records/")):
            continue
        for number, line in enumerate(file.code_lines, start=1):
            match = _KIND.search(line) or (None if file.path.startswith(_DESCRIBE_TYPES) else _DATATYPE.search(line))
            if match:
                yield Violation(file.path, number, "kind of value", f"`{match[0]}`: ask core/values or service/values for a property")
