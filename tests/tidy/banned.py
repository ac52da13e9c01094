"""Calls that would make the node's logic depend on more than its arguments and ports.

The simulator can replay a seed only if core, protocol and service get time, randomness, threads and order from outside.
No code of the product decides by the text of a message, so that a better wording changes nothing (STYLE.md, rule 12).
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation

FOLDERS = ("node/core/", "node/protocol/", "node/service/")

_BANNED: tuple[tuple[re.Pattern[str], str], ...] = tuple(
    (re.compile(pattern), why)
    for pattern, why in (
        (r"(?:::now|\bSteadyNow)\s*\(", "time comes from the Clock port or as an argument"),
        (r"\bstd::chrono::(?:system|high_resolution|utc|file)_clock\b", "time comes from the Clock port or as an argument"),
        (r"(?<![\w.>:])(?:std::|::)?(?:time|clock|gettimeofday|clock_gettime)\s*\(",
         "time comes from the Clock port or as an argument"),
        (r"\brandom_device\b|(?<![\w.>])s?rand\s*\(", "randomness comes from the Random port or as an argument"),
        (r"\bstd::(?:jthread|thread|async|this_thread)\b", "a shard has a single thread; use a port for work on other threads"),
        (r"\bstd::(?:\w*mutex|\w*_lock|lock_guard|condition_variable\w*|atomic\w*|call_once|latch|barrier|\w*semaphore)\b",
         "a shard has a single thread, so there is nothing to lock"),
        (r"\bsleep_(?:for|until)\b|(?<![\w.>])u?sleep\s*\(", "wait on the Clock port, with a deadline"),
    )
)
_UNORDERED = re.compile(r"\bunordered_(?:multi)?(?:map|set)\b")
LOOKUP_ONLY = "// tidy: lookup only"
# The name at the end of a declaration: `std::unordered_map<K, V> by_name_;`
_DECLARED = re.compile(r">\s*(\w+)\s*(?:;|=|\{)")

PRODUCT = ("common/", "node/", "operator/", "tools/")
MAY_SEARCH_MESSAGES = (
    "common/base/error_phrases.h",  # Errors of the product that reach another process only as a text.
    "operator/cluster/kubernetes_phrases.h",
    "operator/cluster/objects/refused_field.cc",  # The API server names a refused field only in its text.
    "node/service/backup/backup_verification.cc",  # Only so as not to name a file twice.
)
_SEARCHED_MESSAGE = re.compile(r"\b\w*message(?:_|\(\))?(?:\.|->)(?:r?find|starts_with|ends_with|contains|compare)\(")


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.cpp:
        if file.path.startswith(FOLDERS):
            yield from _banned_calls(file)
            yield from _unordered_containers(file)
        if file.path.startswith(PRODUCT) and file.path not in MAY_SEARCH_MESSAGES:
            yield from _searched_messages(file)
    yield from _iterated_lookups(tree)


def _banned_calls(file: SourceFile) -> Iterator[Violation]:
    for number, line in enumerate(file.code_lines, start=1):
        for pattern, why in _BANNED:
            if match := pattern.search(line):
                yield Violation(file.path, number, "banned call", f"`{match.group(0).strip()}`: {why}")


def _searched_messages(file: SourceFile) -> Iterator[Violation]:
    for number, line in enumerate(file.code_lines, start=1):
        for match in _SEARCHED_MESSAGE.finditer(line):
            # A search for one character, such as the end of a line, does not depend on the wording.
            if file.lines[number - 1].startswith("'", match.end()):
                continue
            why = "decide by the code or the detail; if only a text arrives, add a phrase to common/base/error_phrases.h"
            yield Violation(file.path, number, "message text", f"`{match.group(0)}`: {why}")


def _unordered_containers(file: SourceFile) -> Iterator[Violation]:
    for number, line in enumerate(file.code_lines, start=1):
        if not _UNORDERED.search(line) or line.lstrip().startswith("#"):
            continue
        if not file.lines[number - 1].rstrip().endswith(LOOKUP_ONLY):
            why = f"the iteration order differs between runs; use std::map, or end the line with `{LOOKUP_ONLY}`"
            yield Violation(file.path, number, "unordered", why)


def _iterated_lookups(tree: Tree) -> Iterator[Violation]:
    """Checks that a container marked `tidy: lookup only` is not iterated, in the file and, for a header, in its .cc."""
    for file in tree.cpp:
        if not file.path.startswith(FOLDERS):
            continue
        names = set()
        for raw, code in zip(file.lines, file.code_lines, strict=False):
            if LOOKUP_ONLY in raw and (match := _DECLARED.search(code)):
                names.add(match[1])
        sibling = re.sub(r"\.h$", ".cc", file.path)
        for user in {file.path, sibling} & tree.files.keys():
            yield from _iterations(tree.files[user], names)


def _iterations(file: SourceFile, names: set[str]) -> Iterator[Violation]:
    for name in sorted(names):
        walk = re.compile(rf"for\s*\([^;]*:\s*(?:this->)?{name}\s*\)|\b{name}\.c?begin\s*\(")
        for number, line in enumerate(file.code_lines, start=1):
            if walk.search(line):
                yield Violation(file.path, number, "unordered", f"`{name}` is marked `{LOOKUP_ONLY[3:]}` but iterated here")
