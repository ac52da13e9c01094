"""Tests .ci/release, with tests/run and cmake/Layers.cmake, in a small project whose tests only note that they ran."""

from __future__ import annotations

import fcntl
import os
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
REAL_FILES = (".ci/release", ".ci/guard.py", ".ci/jobs.py", ".ci/notes.py", "tests/run", "cmake/Layers.cmake")
FAKE_FILES = {
    ".gitignore": "/build/\n__pycache__/\n",
    "README.md": "A project.\n",
    "packages": "#!/bin/sh\n",
    "tests/lib/idle": '#!/bin/sh\nPRIORITY=" idle" exec "$@"\n',
    # A file in build/ makes a step fail or hang.
    "step": """#!/bin/sh
cd "$(dirname "$0")/build"
echo "$1$PRIORITY" >>ran
echo "the output of $1"
if [ -e "$1.hangs" ]; then echo $$ >draft && mv draft pid && exec sleep 600; fi
[ ! -e "$1.fails" ]
""",
    "CMakePresets.json": """{"version": 6, "configurePresets": [
  {"name": "release", "generator": "Ninja", "binaryDir": "build/release"},
  {"name": "tsan", "generator": "Ninja", "binaryDir": "build/tsan"}]}
""",
    "CMakeLists.txt": """cmake_minimum_required(VERSION 3.25)
project(fake NONE)
include(cmake/Layers.cmake)
enable_testing()
function(step name layer)
  dynamo_program_test(${name} ${layer} COMMAND "${PROJECT_SOURCE_DIR}/step" ${name} PROPERTIES RUN_SERIAL ON ${ARGN})
endfunction()
step(first compat)
step(console console)
step(last bench)
step(kills races)
step(cuts chaos)
step(seeds sim)
step(all_seeds sim LONG)
step(states checker)
add_custom_target(compile COMMAND "${PROJECT_SOURCE_DIR}/step" compile)
step(threads tsan NEEDS compile)
""",
}
CLIENTS = ["first", "console", "last"]  # Of these, cmake/Layers.cmake names `console` as a reader of the manual.


class ReleaseTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp(prefix="dynamo-release-"))
        self.addCleanup(shutil.rmtree, self.root)
        self.build = self.root / "build"
        self.build.mkdir()
        for name, text in (FAKE_FILES | {name: (ROOT / name).read_text() for name in REAL_FILES}).items():
            self.write(name, text)
        self.git("init")
        self.commit()

    def write(self, name: str, text: str) -> None:
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def git(self, *arguments: str) -> None:
        settings = ["-c", "user.name=Test", "-c", "user.email=test@dynamo.invalid", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *settings, *arguments], cwd=self.root, check=True, capture_output=True)

    def commit(self) -> None:
        self.git("add", ".")
        self.git("commit", "--message", "A change")

    def start(self, *stages: str) -> subprocess.Popen[str]:
        (self.build / "ran").write_text("")
        run = subprocess.Popen([self.root / ".ci/release", *stages], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.enterContext(run)
        self.addCleanup(run.kill)
        return run

    def finish(self, run: subprocess.Popen[str], code: int) -> list[str]:
        """Returns the steps that have run."""
        self.output = run.communicate(timeout=200)[0]
        self.assertEqual(run.returncode, code, self.output)
        return (self.build / "ran").read_text().splitlines()

    def release(self, *stages: str, code: int = 0) -> list[str]:
        return self.finish(self.start(*stages), code)

    def start_until_console_hangs(self) -> tuple[subprocess.Popen[str], int]:
        (self.build / "console.hangs").touch()
        run = self.start("clients")
        while not (self.build / "pid").exists():
            self.assertIsNone(run.poll())
            time.sleep(0.01)
        (self.build / "console.hangs").unlink()
        return run, int((self.build / "pid").read_text())

    def assert_ended(self, pid: int) -> None:
        with (self.build / "checked/lock").open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
        self.assertFalse(Path(f"/proc/{pid}/cwd").exists())

    def test_goes_on_after_a_failed_test_and_repeats_only_that(self) -> None:
        (self.build / "first.fails").touch()
        self.assertEqual(self.release("clients", code=1), CLIENTS)
        self.assertRegex(self.output, r"clients +2 +1 +0 .* FAILED: first")
        (log,) = self.build.glob("checked/*/compat/first.log")
        self.assertIn("the output of first", log.read_text())
        (self.build / "first.fails").unlink()
        self.assertEqual(self.release("clients"), ["first"])
        self.assertRegex(self.output, r"clients +3 +0 +0 .* passed\ninstall +0 +0 +all ")
        self.assertEqual(self.release("clients"), [])

    def test_a_killed_run_leaves_no_test_running_and_is_resumed(self) -> None:
        run, pid = self.start_until_console_hangs()
        run.kill()
        self.finish(run, -signal.SIGKILL)
        self.assert_ended(pid)
        (seconds,) = self.build.glob("checked/*/seconds")
        seconds.write_text("600")
        self.assertEqual(self.release("clients"), ["console", "last"])
        self.assertGreater(float(seconds.read_text()), 600)

    def test_a_signal_ends_the_running_test(self) -> None:
        run, pid = self.start_until_console_hangs()
        run.terminate()
        self.finish(run, 1)
        self.assert_ended(pid)
        self.assertRegex(self.output, r"clients +1 +0 +2 ")

    def test_a_test_that_hangs_fails(self) -> None:
        self.write(".ci/release", (ROOT / ".ci/release").read_text().replace("MINUTES_MAX = {", 'MINUTES_MAX = {"console": 0, '))
        self.commit()
        (self.build / "console.hangs").touch()
        self.assertIn("last", self.release("clients", code=1))
        self.assertRegex(self.output, "TIMED OUT .* console")

    def test_refuses_a_changed_work_tree(self) -> None:
        self.write("new.cc", "")
        self.assertEqual(self.release("clients", code=2), [])

    def test_notes_nothing_after_a_change_during_the_run(self) -> None:
        run, pid = self.start_until_console_hangs()
        self.write("README.md", "Another project.\n")
        os.kill(pid, signal.SIGKILL)
        self.assertEqual(self.finish(run, 1), ["first", "console"])
        self.assertRegex(self.output, r"clients +1 +0 +2 ")

    def test_a_new_commit_begins_anew_unless_only_the_manual_differs(self) -> None:
        self.release("clients")
        self.write("README.md", "Another project.\n")
        self.write("docs/picture.svg", "")
        self.commit()
        self.assertEqual(self.release("clients"), ["console"])
        self.write("new.cc", "")
        self.commit()
        self.assertEqual(self.release("clients"), CLIENTS)

    def test_computes_and_builds_at_idle_priority_and_leaves_out_long_tests(self) -> None:
        self.assertCountEqual(self.release("faults", "tsan"), ["kills", "cuts", "seeds idle", "states idle", "compile idle", "threads"])

    def test_a_failed_build_fails_its_stage(self) -> None:
        (self.build / "compile.fails").touch()
        self.assertEqual(self.release("tsan", code=1), ["compile idle", "compile"])


if __name__ == "__main__":
    unittest.main()
