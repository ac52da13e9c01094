"""Shows that no planted bug is lost when a source changes."""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path

from plant_bugs import Bug, check_tests_plant, plant_all, read_table

TABLE = """
# Ignores the lock.
bug unlocked, found by seeds
seed 17
in put.cc
- Lock(key,
-   owner);
+ if (!BUG)
+   Lock(key, owner);
"""


class PlantBugs(unittest.TestCase):
    def assert_rejected(self, why: str, sources: dict[str, str], table: str = TABLE) -> None:
        with self.assertRaisesRegex(ValueError, why):
            plant_all(read_table(table), sources)

    def test_replaces_the_text_and_keeps_line_numbers(self) -> None:
        sources = {"put.cc": "{\n  Lock(key,\n       owner);\n  Write();\n}\n", "get.cc": "Read();\n"}
        planted = plant_all(read_table(TABLE), sources)
        include = '#include "tests/sim/planted_bug.h"\n#line 1 '
        self.assertEqual(planted["get.cc"], include + '"get.cc"\nRead();\n')
        guarded = 'if (!::dynamo::sim::IsPlanted("unlocked"))   Lock(key, owner);'
        self.assertEqual(planted["put.cc"], include + '"put.cc"\n{\n  ' + guarded + "\n\n  Write();\n}\n")

    def test_rejects_a_text_that_is_not_there_exactly_once(self) -> None:
        self.assert_rejected("unlocked: put.cc .* 0 times", {"put.cc": "Lock(key);"})
        self.assert_rejected("unlocked: put.cc .* 2 times", {"put.cc": "Lock(key, owner); Lock(key, owner);"})

    def test_rejects_an_unknown_source_and_an_unknown_line(self) -> None:
        self.assert_rejected("put.cc is no source", {"get.cc": ""})
        self.assert_rejected("planted_bugs.txt:1: ", {}, "Ignores the lock.")

    def test_reads_the_seed_that_has_found_a_bug(self) -> None:
        self.assertEqual(read_table(TABLE)[0].seed, 17)

    def test_rejects_a_bug_that_its_tests_do_not_name(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            test = Path(folder, "put_test.cc")
            test.write_text('EXPECT_FALSE(Holds("unlocked"));')
            for place in (str(test), folder):
                check_tests_plant([Bug("unlocked", place)])
                with self.assertRaisesRegex(ValueError, "locked: no test in"):
                    check_tests_plant([Bug("locked", place)])


if __name__ == "__main__":
    unittest.main()
