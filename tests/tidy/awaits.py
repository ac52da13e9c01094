"""Operands of co_await that g++ miscompiles: it evaluates the arguments of both branches of a conditional."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import Tree, Violation

_AWAITED_CONDITIONAL = re.compile(r"\bco_await\s*\((?!\*|this\b)[^;]*\?")


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.cpp:
        if file.path.startswith("tests/"):
            continue
        code = "\n".join(file.code_lines)
        for match in _AWAITED_CONDITIONAL.finditer(code):
            line = code.count("\n", 0, match.start()) + 1
            yield Violation(file.path, line, "awaited conditional", "choose the call first, and await it in a statement of its own")
