"""Uses of co_await that compile, and are wrong."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import Tree, Violation, line_at

# g++ evaluates the arguments of both branches.
_AWAITED_CONDITIONAL = re.compile(r"\bco_await\s*\((?!\*|this\b)[^;]*\?")
# The next topology frees these lists. The body of a loop is what is indented further than its head.
_LOOP_OVER_OWNERS = re.compile(
    r"^(?P<indent> *)for \([^;\n]* :\s+[\w.>()-]*\b(?:OwnersOf|PendingOwnersOf|PreferenceListOf)\((?P<body>.*(?:\n(?P=indent) .*|\n *$)*)",
    re.MULTILINE,
)


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.cpp:
        if file.path.startswith("tests/"):
            continue
        code = "\n".join(file.code_lines)
        for match in _AWAITED_CONDITIONAL.finditer(code):
            line = line_at(code, match.start())
            yield Violation(file.path, line, "awaited conditional", "choose the call first, and await it in a statement of its own")
        for match in _LOOP_OVER_OWNERS.finditer(code):
            if "co_await" in match["body"]:
                line = line_at(code, match.start())
                yield Violation(file.path, line, "awaiting loop", "copy the list first, since the next topology frees it")
