"""Text that must not be committed: unfinished work, disabled tests, paths of one machine."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation

# Split so that these lines do not match themselves.
_MARKS: tuple[tuple[str, re.Pattern[str], str], ...] = (
    ("unfinished", re.compile(r"\b(?:TO" r"DO|FIX" r"ME)\b"), "finish it, or open an issue"),
    ("skipped test", re.compile(r"\b(?:GTEST_" r"SKIP|DIS" r"ABLED_\w*)\b"), "a test that does not run proves nothing"),
    # The exception is a folder of the image dynamo-local.
    ("machine path", re.compile(r"(?<![\w./])/(?:wo" r"rk|ho" r"me)/(?!dynamodblocal\b)"), "a path of one machine; derive it from the checkout"),
)


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.files.values():
        yield from _marks(file)
        if file.path.endswith(".h"):
            yield from _header_guard(file)


def _marks(file: SourceFile) -> Iterator[Violation]:
    for number, line in enumerate(file.lines, start=1):
        for rule, pattern, why in _MARKS:
            if match := pattern.search(line):
                yield Violation(file.path, number, rule, f"`{match.group(0)}`: {why}")


def _header_guard(file: SourceFile) -> Iterator[Violation]:
    directives = [(number, line.split()) for number, line in enumerate(file.code_lines, start=1) if line.startswith("#")]
    line, words = directives[0] if directives else (1, [])
    if words != ["#pragma", "once"]:
        yield Violation(file.path, line, "header guard", "the header must begin with #pragma once")
