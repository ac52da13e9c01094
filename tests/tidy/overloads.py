"""A unity build makes a function in an unnamed namespace visible to other files. If one of them calls a function of the same
name whose parameters convert to the same types, the call may go to the wrong one without an error."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation, line_at

FOLDERS = ("common/", "node/", "operator/", "tools/")

_NAMESPACE = re.compile(r"^namespace (\S+) \{", re.MULTILINE)
_UNNAMED = re.compile(r"^namespace \{.*?^\}  // namespace$", re.MULTILINE | re.DOTALL)
_FUNCTION = re.compile(r"^[A-Za-z][^\n(=]* (\w+)\(([^)]*)\)", re.MULTILINE)
_CONVERTIBLE = (r"string|string_view|Bytes|char\*", r"u?int\w*|size_t|char|bool|double", r"vector|span")


def check(tree: Tree) -> Iterator[Violation]:
    first: dict[tuple[str, ...], SourceFile] = {}
    for file in tree.cpp:
        if not file.path.startswith(FOLDERS):
            continue
        for line, signature in _functions_of(file):
            known = first.setdefault(signature, file)
            if known is not file and (known.path.endswith(".cc") or file.path.endswith(".cc")):
                yield Violation(file.path, line, "overload", f"{signature[0]} has similar parameters in {known.path}; rename one of them")


def _functions_of(file: SourceFile) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Those of a header, or of the unnamed namespaces of a source."""
    text = "\n".join(file.lines)
    if not (namespace := _NAMESPACE.search(text)):
        return
    for start, end in [(0, len(text))] if file.path.endswith(".h") else [found.span() for found in _UNNAMED.finditer(text)]:
        for function in _FUNCTION.finditer(text, start, end):
            yield line_at(text, function.start()), (f"{namespace[1]}::{function[1]}", *_kinds_of(function[2]))


def _kinds_of(parameters: str) -> Iterator[str]:
    while (shorter := re.sub(r"<[^<>]*>", "", parameters)) != parameters:
        parameters = shorter
    for parameter in parameters.split(","):
        name = re.sub(r"const |std::|&| \w+$", "", parameter.strip())
        yield next((kind for kind in _CONVERTIBLE if re.fullmatch(kind, name)), name)
