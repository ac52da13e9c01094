"""What .ci/release knows of a commit. The folder of a commit has these files:

    seconds             the time of all runs
    LAYER/tests.json    the tests of the layer, once it was built
    LAYER/TEST.log      the output of the test's last run
    LAYER/TEST.passed   the seconds of that run; or TEST.failed

A file is replaced in one step, so the notes survive a kill at any moment.
"""

from __future__ import annotations

import dataclasses
import json
import re
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path
from urllib.parse import quote, unquote


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    cores: int
    reads_manual: bool

    @property
    def pattern(self) -> str:
        return f"^{re.escape(self.name)}$"


def git(*arguments: str) -> str:
    # Its own session keeps a Ctrl-C from ending it.
    command = ["git", "--no-optional-locks", "-c", f"safe.directory={Path.cwd()}", *arguments]
    return subprocess.run(command, check=True, capture_output=True, text=True, start_new_session=True).stdout.rstrip()


def replace(file: Path, text: str) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    draft = file.with_name("draft")
    draft.write_text(text)
    draft.replace(file)


class Notes:
    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def run_seconds(self) -> float:
        file = self._folder / "seconds"
        return float(file.read_text()) if file.exists() else 0

    def note_run_seconds(self, seconds: float) -> None:
        replace(self._folder / "seconds", f"{seconds:.1f}\n")

    def tests(self, layer: str) -> list[Test]:
        file = self._folder / layer / "tests.json"
        return [Test(**test) for test in json.loads(file.read_text())] if file.exists() else []

    def note_tests(self, layer: str, tests: list[Test]) -> None:
        replace(self._folder / layer / "tests.json", json.dumps([dataclasses.asdict(test) for test in tests]))

    def tests_to_run(self, layer: str) -> list[Test]:
        passed = self.passed(layer)
        return [test for test in self.tests(layer) if test.name not in passed]

    def log(self, layer: str, name: str) -> Path:
        return self._file(layer, name, "log")

    def note(self, layer: str, name: str, passed: bool, seconds: float) -> None:
        self._file(layer, name, "failed" if passed else "passed").unlink(missing_ok=True)
        replace(self._file(layer, name, "passed" if passed else "failed"), f"{seconds:.1f}\n")

    def passed(self, layer: str) -> dict[str, float]:
        return self._seconds_by_name(layer, "passed")

    def failed(self, layer: str) -> dict[str, float]:
        return self._seconds_by_name(layer, "failed")

    def minutes(self, layers: Iterable[str]) -> str:
        seconds = sum(sum((self.passed(layer) | self.failed(layer)).values()) for layer in layers)
        return f"{seconds / 60:.1f}"

    def take_over(self, other: Notes) -> None:
        """Copies the passed tests that do not read the manual."""
        for listing in other._folder.glob("*/tests.json"):
            layer = listing.parent.name
            tests, passed = other.tests(layer), other.passed(layer)
            self.note_tests(layer, tests)
            for test in tests:
                if test.name in passed and not test.reads_manual:
                    self.note(layer, test.name, True, passed[test.name])

    def _file(self, layer: str, name: str, suffix: str) -> Path:
        return self._folder / layer / f"{quote(name, safe='')}.{suffix}"

    def _seconds_by_name(self, layer: str, suffix: str) -> dict[str, float]:
        return {unquote(file.stem): float(file.read_text()) for file in sorted(self._folder.glob(f"{layer}/*.{suffix}"))}


def differ_only_in_manual(one: str, other: str) -> bool:
    try:
        paths = git("diff", "--name-only", "--no-renames", one, other, "--").splitlines()
    except subprocess.CalledProcessError:
        return False  # The repository no longer has the commit.
    return all(path.startswith("docs/") or path.endswith(".md") for path in paths)


def notes_of_commit(checked: Path, commit: str) -> Notes:
    """A new commit takes over the notes of all commits from which it differs only in the manual."""
    folder = checked / commit
    if folder.exists():
        return Notes(folder)
    draft = checked / "draft"
    shutil.rmtree(draft, ignore_errors=True)
    earlier = [path for path in checked.iterdir() if path.is_dir()]
    draft.mkdir()
    for path in earlier:
        if differ_only_in_manual(path.name, commit):
            Notes(draft).take_over(Notes(path))
    draft.rename(folder)
    return Notes(folder)
