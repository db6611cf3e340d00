"""Our headers become one text, and every line keeps its file and its number."""

import pathlib
import tempfile
import unittest

from tools.build.precompiled.inline_headers import inline


class Inline(unittest.TestCase):
    def inline(self, files):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "generated").mkdir()
        for name, text in files.items():
            (folder / name).write_text(text)
        return inline("list", folder / "list", [folder, folder / "generated"], set())

    def test_lines_keep_their_positions(self):
        lines = self.inline({"list": 'int a;\n#include "b.h"  // why\nint c;\n', "b.h": "int b;"})
        self.assertEqual(lines, ['#line 1 "list"', "int a;", '#line 1 "b.h"', "int b;",
                                 '#line 3 "list"', "int c;"])

    def test_other_libraries_stay_included(self):
        includes = ["#include <map>", '#include "absl/time/time.h"']
        self.assertEqual(self.inline({"list": "\n".join(includes)})[1:], includes)

    def test_header_with_two_names_appears_once(self):
        lines = self.inline({"list": '#include "generated/a.h"\n#include "a.h"\nint b;\n',
                             "generated/a.h": "int a;\n"})
        self.assertEqual(lines[2:], ["int a;", '#line 2 "list"', "", "int b;"])


if __name__ == "__main__":
    unittest.main()
