"""Files that are not built, included or mentioned anywhere."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from layers import includes
from tree import Tree, Violation

# Functions of cmake/Layers.cmake that use all .cc files below their directory.
_TAKES_ALL = re.compile(r"\b(?:dynamo_layer|dynamo_test)\s*\(|GLOB(?:_RECURSE)?\b[^)]*\*\.cc")


def check(tree: Tree) -> Iterator[Violation]:
    included = {path for file in tree.cpp for _, path, quoted in includes(file) if quoted}
    for file in tree.cpp:
        if file.path.endswith(".h") and file.path not in included:
            yield Violation(file.path, 1, "dead file", "no file includes this header")
        if file.path.endswith(".cc") and (why := _why_not_built(tree, file.path)):
            yield Violation(file.path, 1, "dead file", why)
    for path in tree.files:
        if path.endswith(".proto") and not _named_in_own_folder(tree, path):
            yield Violation(path, 1, "dead file", "the CMakeLists.txt beside it does not mention this .proto")
        if posixpath.basename(path) == "CMakeLists.txt" and not _is_reached(tree, posixpath.dirname(path)):
            yield Violation(path, 1, "dead file", "the CMakeLists.txt above does not add this directory")


def _lists_above(tree: Tree, directory: str) -> Iterator[tuple[str, str]]:
    """(directory, text) of each CMakeLists.txt from `directory` upwards."""
    while True:
        text = tree.text_of(posixpath.join(directory, "CMakeLists.txt"))
        if text is not None:
            yield directory, text
        if not directory:
            return
        directory = posixpath.dirname(directory)


def _why_not_built(tree: Tree, path: str) -> str | None:
    for directory, text in _lists_above(tree, posixpath.dirname(path)):
        relative = posixpath.relpath(path, directory or ".")
        stem = posixpath.splitext(posixpath.basename(path))[0]
        if _TAKES_ALL.search(text) or relative in text or _has_word(text, stem):
            return None
        return f"{posixpath.join(directory, 'CMakeLists.txt')} does not build this file"
    return "there is no CMakeLists.txt above this file"


def _is_reached(tree: Tree, directory: str) -> bool:
    above = next(_lists_above(tree, posixpath.dirname(directory)), None) if directory else None
    if above is None:
        return directory == ""
    return _has_word(above[1], posixpath.relpath(directory, above[0] or "."))


def _named_in_own_folder(tree: Tree, path: str) -> bool:
    nearest = next(_lists_above(tree, posixpath.dirname(path)), None)
    return nearest is not None and _has_word(nearest[1], posixpath.relpath(path, nearest[0]))


def _has_word(text: str, word: str) -> bool:
    without_comments = re.sub(r"#[^\n]*", "", text)
    return re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", without_comments) is not None
