#!/usr/bin/env python3
"""Plants the bugs of planted_bugs.txt in copies of the service's sources: plant_bugs.py DIRECTORY SOURCE...

The sources are named from the root of the repository, the working directory. DIRECTORY gets the copies under the same
names, and planted_bugs.cc, the list of all bugs.
"""

from __future__ import annotations

import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

TABLE = "tests/sim/planted_bugs.txt"


@dataclass
class Edit:
    file: str
    old: list[str] = field(default_factory=list)
    new: list[str] = field(default_factory=list)


@dataclass
class Bug:
    name: str
    found_by: str
    seed: int = 0
    edits: list[Edit] = field(default_factory=list)


def read_table(table: str) -> list[Bug]:
    bugs: list[Bug] = []
    file = ""
    for number, line in enumerate(table.splitlines(), 1):
        word, _, rest = line.partition(" ")
        if word == "bug":
            name, _, found_by = rest.partition(", found by ")
            bugs.append(Bug(name, found_by))
        elif word == "seed":
            bugs[-1].seed = int(rest)
        elif word == "in":
            file = rest
        elif word == "-":
            edits = bugs[-1].edits
            if not edits or edits[-1].new or edits[-1].file != file:
                edits.append(Edit(file))
            edits[-1].old.append(rest)
        elif word == "+":
            bugs[-1].edits[-1].new.append(rest)
        elif word not in ("", "#"):
            raise ValueError(f"{TABLE}:{number}: a line begins with `bug`, `seed`, `in`, `-`, `+` or `#`")
    return bugs


def check_tests_plant(bugs: list[Bug]) -> None:
    """A bug that is left to a file of tests, or to a folder of them, must be named there."""
    for bug in bugs:
        if bug.found_by.startswith("seeds"):
            continue
        place = Path(bug.found_by)
        tests = [place] if place.is_file() else place.rglob("*.cc")
        if not any(f'"{bug.name}"' in test.read_text() for test in tests):
            raise ValueError(f"{TABLE}: {bug.name}: no test in {bug.found_by} plants this bug")


def plant(bug: str, edit: Edit, source: str) -> str:
    old = " ".join(edit.old).split()
    found = list(re.finditer(r"\s+".join(map(re.escape, old)), source))
    if len(found) != 1:
        times = f"{edit.file} must have this text once, but has it {len(found)} times"
        raise ValueError(f"{TABLE}: {bug}: {times}: {' '.join(old)}")
    new = re.sub(r"\bBUG\b", f'::dynamo::sim::IsPlanted("{bug}")', " ".join(edit.new))
    # As many lines as before, so that compiler messages name the right ones.
    return source[: found[0].start()] + new + "\n" * found[0][0].count("\n") + source[found[0].end() :]


def plant_all(bugs: list[Bug], sources: dict[str, str]) -> dict[str, str]:
    """Returns the sources by name, with all bugs."""
    planted = dict(sources)
    for bug in bugs:
        for edit in bug.edits:
            if edit.file not in sources:
                raise ValueError(f"{TABLE}: {bug.name}: {edit.file} is no source of the service")
            planted[edit.file] = plant(bug.name, edit, planted[edit.file])
    unchecked = {name: text.replace("DYNAMO_CHECK(", "DYNAMO_CHECK_WITHOUT_BUG(") for name, text in planted.items()}
    return {name: f'#include "tests/sim/planted_bug.h"\n#line 1 "{name}"\n{text}' for name, text in unchecked.items()}


def list_of(bugs: list[Bug]) -> str:
    rows = "".join(f'    {{"{bug.name}", "{bug.found_by}", {bug.seed}}},\n' for bug in bugs)
    return f"""#include "tests/sim/planted_bug.h"

namespace dynamo::sim {{
std::vector<PlantedBug> PlantedBugs() {{
  return {{
{rows}  }};
}}
}}  // namespace dynamo::sim
"""


def main(directory: str, *names: str) -> None:
    bugs = read_table(Path(TABLE).read_text())
    check_tests_plant(bugs)
    files = plant_all(bugs, {name: Path(name).read_text() for name in names})
    files["planted_bugs.cc"] = list_of(bugs)
    for name, text in files.items():
        path = Path(directory, name)
        # What has not changed is not compiled again.
        if not path.exists() or path.read_text() != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except ValueError as error:
        sys.exit(str(error))
