"""One thought to a line (STYLE.md, rule 9): a condition is tested once, and a failure returns early."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation

FOLDERS = ("node/api/dynamodb/", "node/service/backup/", "node/service/global/")

_IF = re.compile(r"\s*if \(")


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.cpp:
        if file.path.startswith(FOLDERS):
            yield from _repeated_tests(file)


def _repeated_tests(file: SourceFile) -> Iterator[Violation]:
    previous = None
    for number, (line, code) in enumerate(zip(file.lines, file.code_lines, strict=False), start=1):
        condition = _condition(line, code)
        if condition and previous and _without_negation(condition) == _without_negation(previous):
            yield Violation(file.path, number, "condition", "the line above tests the same or the opposite; use a block, `else` or an early return")
        elif condition and re.match(rf"\s*if \({re.escape(condition)}\) {re.escape(condition)} =(?!=)", line):
            yield Violation(file.path, number, "condition", f"`{condition}` carries a failure past this line; return early")
        previous = condition


def _condition(line: str, code: str) -> str | None:
    """The condition of an `if` that begins the line, with its literals. None: there is none, or it goes on in the next line."""
    if not (start := _IF.match(code)):
        return None
    depth = 1
    for at in range(start.end(), len(code)):
        depth += {"(": 1, ")": -1}.get(code[at], 0)
        if depth == 0:
            return line[start.end():at]
    return None


def _without_negation(condition: str) -> str:
    """The same text for a condition and its opposite. One with several terms equals only itself."""
    if "&&" in condition or "||" in condition:
        return condition
    return condition.removeprefix("!").replace(" != ", " == ").replace(" >= ", " < ").replace(" <= ", " > ")
