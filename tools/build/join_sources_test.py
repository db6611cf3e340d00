"""Tests of join_sources.py."""

import contextlib
import pathlib
import re
import tempfile
import unittest

from tools.build import join_sources


def private(name):
    return f"namespace {{\nint {name}() {{ return 1; }}\n}}  // namespace\n"


class Join(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        join_sources.header_names.cache_clear()

    def join(self, files, places, count):
        for path, text in files.items():
            pathlib.Path(path).write_text(text)
        return [unit.text for unit in join_sources.join(places, count)]

    def members(self, *arguments):
        return [re.findall(r'#line 1 "(.*)"', text) for text in self.join(*arguments)]

    def test_growing_file_changes_only_its_own_unit(self):
        files = {"a.cc": private("A"), "b.cc": private("B"), "c.cc": private("C")}
        places = {"a.cc": 0, "b.cc": 0, "c.cc": 1}
        before = self.join(files, places, 2)
        after = self.join({"a.cc": private("A") + "\n" * 50_000}, places, 2)
        self.assertNotEqual(before[0], after[0])
        self.assertEqual(before[1], after[1])

    def test_source_with_a_taken_name_moves_to_the_next_unit(self):
        clashes = {
            "private": private("Parse"),
            "header": '#include "b.h"\n',
            "macro": "#define Parse 1\n",
            "using": "using other::Parse;\n",
        }
        for kind, text in clashes.items():
            with self.subTest(kind):
                files = {"a.cc": private("Parse"), "b.cc": text, "b.h": "int Parse(int x);\n"}
                self.assertEqual(self.members(files, {"a.cc": 0, "b.cc": 0}, 2),
                                 [["a.cc"], ["b.cc"]])

    def test_clash_without_a_spare_unit_names_the_file_and_the_name(self):
        with self.assertRaisesRegex(SystemExit, r"b\.cc: .* Parse\. .*spare_units"):
            self.join({"a.cc": private("Parse"), "b.cc": private("Parse")},
                      {"a.cc": 0, "b.cc": 0}, 1)

    def test_test_files_get_their_own_namespaces_and_keep_their_lines(self):
        files = {"a_test.cc": private("Same"), "b_test.cc": private("Same")}
        [text] = self.join(files, dict.fromkeys(files, 0), 1)
        self.assertEqual(text.splitlines()[4:], [
            '#line 1 "b_test.cc"', "namespace b_test { namespace {", "int Same() { return 1; }",
            "} }"])


if __name__ == "__main__":
    unittest.main()
