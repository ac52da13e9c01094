"""Results of `co_await` that are ignored, and with them an error.

clang-tidy finds ignored Results of plain calls, but not through co_await.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation, line_at

_DECLARED = re.compile(r"\bAsync<(?P<type>[^;(){}]*)>\s+(?:\w+::)*(?P<name>\w+)\s*\(")
_STATEMENT = re.compile(r"(?:^|[;{}]|\belse|(?<!\(void)\))\s*(?P<call>co_await\s+(?:[\w\]\[()*]+(?:\.|->|::))*(?P<name>\w+)\s*\()")


def check(tree: Tree) -> Iterator[Violation]:
    carriers = _functions_that_resume_with_a_result(tree)
    for file in tree.cpp:
        for match in _STATEMENT.finditer(file.code):
            if match["name"] in carriers and _is_whole_statement(file, match.end("call")):
                line = line_at(file.code, match.start("call"))
                why = f"`co_await {match['name']}` returns a Result: handle it, or cast it to void and give the reason"
                yield Violation(file.path, line, "dropped result", why)


def _functions_that_resume_with_a_result(tree: Tree) -> set[str]:
    """Functions of which all declarations return Status or Result; names with several meanings are ignored."""
    carries: dict[str, bool] = {}
    for file in tree.cpp:
        for match in _DECLARED.finditer(file.code):
            is_result = re.match(r"(?:dynamo::)?(?:Status\b|Result<)", match["type"]) is not None
            carries[match["name"]] = carries.get(match["name"], True) and is_result
    return {name for name, is_result in carries.items() if is_result}


def _is_whole_statement(file: SourceFile, after_parenthesis: int) -> bool:
    depth = 1
    for position in range(after_parenthesis, len(file.code)):
        depth += {"(": 1, ")": -1}.get(file.code[position], 0)
        if depth == 0:
            return file.code[position + 1:].lstrip().startswith(";")
    return False
