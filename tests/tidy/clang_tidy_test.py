"""clang_tidy.py reads the folders that were changed last."""

import unittest
from pathlib import Path

from clang_tidy import FOLDERS_MAX, Unit, units_of_folders


class ChosenUnits(unittest.TestCase):
    def test_a_folder_is_cut_out_of_each_unit_that_has_it(self):
        library = Unit((Path("/a/x.cc"), Path("/a/y.cc"), Path("/b/z.cc")), ("-O2",))
        program = Unit((Path("/a/main.cc"),), ("-DMAIN",))
        self.assertEqual(units_of_folders([library, program], [Path("/a")]), [Unit(library.sources[:2], ("-O2",)), program])

    def test_folders_without_sources_do_not_use_up_the_limit(self):
        folders = [Path(f"/{number}") for number in range(20)]
        library = Unit(tuple(folder / "x.cc" for folder in folders[10:]), ())
        self.assertEqual([unit.sources[0].parent for unit in units_of_folders([library], folders)], folders[10 : 10 + FOLDERS_MAX])
