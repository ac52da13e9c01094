"""Links between pages, and mentions of pages and files, must lead somewhere."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation

_LINK = re.compile(r"\]\((?P<page>[^)#\s:]*)(?:#(?P<heading>[^)\s]+))?\)")
_MENTION = re.compile(r"\b(docs/[\w/-]+\.md)\b(?:#([\w-]+))?")
# A path in backticks, from the root.
_PATH = re.compile(r"`((?:common|node|operator|tools|tests|charts|manifests|examples|cmake)/[\w./-]+)`")
_CODE_BLOCK = re.compile(r"^```.*?^```", re.MULTILINE | re.DOTALL)


def check(tree: Tree) -> Iterator[Violation]:
    directories = {directory for path in tree.files for directory in _above(path)}
    known = directories | tree.files.keys() | tree.binary
    for file in tree.files.values():
        is_page = file.path.endswith(".md")
        if not is_page and "docs/" not in file.text:
            continue
        for number, line in enumerate(file.lines, start=1):
            mentions = _MENTION.findall(line)
            missing = [page for page, _ in mentions if page not in known]
            missing += [f"{page}#{heading}" for page, heading in mentions
                        if heading and not is_page and page in known and heading not in _headings(tree.text_of(page) or "")]
            if is_page:
                missing += [path for path in _PATH.findall(line) if not known & {path.rstrip("/"), posixpath.join(file.directory, path)}]
                for link in _LINK.finditer(line):
                    if why := _why_dead(tree, known, file, link["page"], link["heading"]):
                        yield Violation(file.path, number, "dead link", why)
            for path in missing:
                yield Violation(file.path, number, "dead link", f"there is no {path}")


def _above(path: str) -> Iterator[str]:
    while path := posixpath.dirname(path):
        yield path


def _why_dead(tree: Tree, known: set[str], file: SourceFile, page: str, heading: str | None) -> str | None:
    path = posixpath.normpath(posixpath.join(file.directory, page)) if page else file.path
    if path not in known:
        return f"there is no {path}"
    if heading and heading not in _headings(tree.text_of(path) or ""):
        return f"{path} has no heading #{heading}"
    return None


def _headings(text: str) -> set[str]:
    """The anchors that GitHub makes of headings."""
    headings = re.findall(r"^#+ (.+)$", _CODE_BLOCK.sub("", text), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}
