#!/usr/bin/env python3
"""Checks the project's own rules in a checkout: tidy.py [ROOT].

Prints `file:line: rule: why` for each violation, and exits with 1 if there is any. ./linter runs the common linters, which
do not cover these rules. tidy_test.py shows that each rule can fail.
"""

from __future__ import annotations

import sys
import time
from pathlib import Path

import awaits
import banned
import conditions
import definitions
import dropped
import hygiene
import layers
import overloads
import pages
import reach
import seam
from tree import Tree, Violation

RULES = (layers, seam, banned, awaits, conditions, definitions, overloads, dropped, reach, pages, hygiene)


def violations_of(tree: Tree) -> list[Violation]:
    return sorted({violation for rule in RULES for violation in rule.check(tree)})


def main(arguments: list[str]) -> int:
    started = time.monotonic()
    default_root = Path(__file__).resolve().parents[2]
    tree = Tree.of_checkout(Path(arguments[0]).resolve() if arguments else default_root)
    if not tree.cpp:
        print(f"{tree.root}: no C++ file found; is this the project's root?", file=sys.stderr)
        return 2
    found = violations_of(tree)
    for violation in found:
        print(violation)
    seconds = time.monotonic() - started
    print(f"tidy: {len(tree.files)} files, {len(found)} violations, {seconds:.1f} s")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
