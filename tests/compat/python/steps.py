"""The steps that all clients run: put, get, create siblings, resolve them, delete, list keys and buckets."""

from __future__ import annotations

import sys
from collections.abc import Callable


def run(steps: list[tuple[str, Callable[[], None]]]) -> None:
    """Runs the steps in order, and prints `step ok` or `step FAIL reason` for each."""
    for name, step in steps:
        try:
            step()
        except Exception as error:  # The table shows any failure.
            print(f"{name} FAIL {type(error).__name__}: {error}".replace("\n", " "))
            sys.exit(1)
        print(f"{name} ok", flush=True)


def expect(condition: bool, what: object) -> None:
    if not condition:
        raise AssertionError(what)


def equal(found: object, wanted: object) -> None:
    expect(found == wanted, f"{found!r} instead of {wanted!r}")
