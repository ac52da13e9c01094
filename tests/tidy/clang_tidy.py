#!/usr/bin/env python3
"""Runs clang-tidy: tests/tidy/clang_tidy.py BUILD_DIRECTORY [--all]

Without --all it reads the eight folders that were changed last, each as one unit, also with the static analyzer. With --all it
reads the whole tree in the units of the build, without the analyzer, which would take hours.
"""

from __future__ import annotations

import concurrent.futures
import dataclasses
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS_MAX = 8
# With its own limits, the analyzer takes minutes for a folder.
SHALLOW_ANALYSIS = ("-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=5000")
_PRECOMPILED_HEADER = re.compile(r" -Winvalid-pch| -Xclang -include(-pch)? -Xclang \S+")


@dataclasses.dataclass(frozen=True)
class Unit:
    sources: tuple[Path, ...]
    flags: tuple[str, ...]

    @property
    def name(self) -> str:
        return os.path.relpath(os.path.commonpath(self.sources), ROOT)


def units_of_build(build: Path) -> list[Unit]:
    """Leaves out generated code, which includes the copies with planted bugs."""
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = Path(entry["file"])
        sources = [Path(name) for name in re.findall(r'#include "(.*)"', file.read_text())] if file.parent.name == "Unity" else [file]
        own = tuple(source for source in sources if source.is_relative_to(ROOT) and not source.is_relative_to(build))
        words = shlex.split(_PRECOMPILED_HEADER.sub("", entry["command"]))
        if own:
            units.append(Unit(own, tuple(words[1 : words.index("-o")])))
    return units


def changed_folders() -> list[Path]:
    """The most recently changed one first, beginning with uncommitted changes."""
    git = ["git", "-C", str(ROOT), "-c", f"safe.directory={ROOT}"]
    names = subprocess.check_output([*git, "diff", "--name-only", "HEAD"], text=True).splitlines()
    names += subprocess.check_output([*git, "log", "--max-count=100", "--name-only", "--format="], text=True).splitlines()
    return list(dict.fromkeys((ROOT / name).parent for name in names if name.endswith((".cc", ".h"))))


def units_of_folders(units: list[Unit], folders: list[Path]) -> list[Unit]:
    """The parts of the units in the first folders that have sources."""
    built = {source.parent for unit in units for source in unit.sources}
    parts = [Unit(tuple(source for source in unit.sources if source.parent == folder), unit.flags)
             for folder in [folder for folder in folders if folder in built][:FOLDERS_MAX] for unit in units]
    return [part for part in parts if part.sources]


def check(unit: Unit, analyze: bool) -> bool:
    began = time.monotonic()
    # The analyzer skips included sources, unless the file that includes them has this name.
    with tempfile.NamedTemporaryFile("w", prefix="UnifiedSource", suffix=".cc") as file:
        file.write("".join(f'#include "{source}"\n' for source in unit.sources))
        file.flush()
        checks = [] if analyze else ["--checks=-clang-analyzer-*"]
        command = ["clang-tidy-19", "--quiet", f"--config-file={ROOT / '.clang-tidy'}", *checks, file.name, "--", *unit.flags, *SHALLOW_ANALYSIS]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    said = re.sub(r"\d+ warnings? generated.\n", "", done.stdout)
    print(f"{said}{unit.name}: {'passed' if done.returncode == 0 else 'FAILED'} {time.monotonic() - began:.1f} sec", flush=True)
    return done.returncode == 0


def main(build: str, *options: str) -> int:
    analyze = "--all" not in options
    units = units_of_build(Path(build).resolve())
    if analyze:
        units = units_of_folders(units, changed_folders())
    units.sort(key=lambda unit: -sum(source.stat().st_size for source in unit.sources))
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        passed = list(pool.map(lambda unit: check(unit, analyze), units))
    return 0 if passed and all(passed) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
