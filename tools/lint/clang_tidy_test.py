"""The compiler's plugin finds known defects, in our own files that are not exempt."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

_PLUGIN = pathlib.Path("tools/lint/clang_tidy_plugin.so").resolve()
_CLEAN = "tools/lint/testdata/clean.cc"
_SOURCE = "tools/lint/testdata/defects.cc"
_HEADER = "tools/lint/testdata/defects.h"
_MOVED = "defects.cc:9:18: error: 'text' used after it was moved [bugprone-use-after-move]"
_IMPLICIT = "defects.h:6:3: error: single-argument constructors"


class ClangTidy(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree("tools/lint/testdata", self.root / "tools/lint/testdata")
        shutil.copyfile(".clang-tidy", self.root / ".clang-tidy")

    def check(self, source, exempt=()):
        """Returns what is printed; "" if nothing was found."""
        (self.root / "tools/lint/clang_tidy_exempt.txt").write_text("\n".join(exempt))
        done = subprocess.run(
            ["/usr/bin/clang", "-std=c++20", f"-fplugin={_PLUGIN}", "-iquote.", "-c", source,
             "-o", "out.o"], cwd=self.root, check=False, capture_output=True, text=True)
        self.assertEqual(done.returncode == 0, done.stderr == "", done)
        return done.stderr

    def test_defects_in_a_source_and_in_its_header_are_found(self):
        found = self.check(_SOURCE)
        self.assertIn(_MOVED, found)
        self.assertIn(_IMPLICIT, found)

    def test_only_the_exempt_file_is_skipped(self):
        for exempt, skipped, kept in (_HEADER, _IMPLICIT, _MOVED), (_SOURCE, _MOVED, _IMPLICIT):
            found = self.check(_SOURCE, exempt=[exempt])
            self.assertNotIn(skipped, found)
            self.assertIn(kept, found)

    def test_a_defect_in_a_joined_source_is_named_by_its_own_file_and_line(self):
        joined = self.root / "bazel-out/joined.cc"
        joined.parent.mkdir()
        joined.write_text("".join(f'#line 1 "{part}"\n' + pathlib.Path(part).read_text()
                                  for part in (_CLEAN, _SOURCE)))
        self.assertIn(_MOVED, self.check("bazel-out/joined.cc", exempt=[_CLEAN]))
        self.assertEqual(self.check("bazel-out/joined.cc", exempt=[_SOURCE, _HEADER]), "")

    def test_a_source_without_defects_passes(self):
        self.assertEqual(self.check(_CLEAN, exempt=[_HEADER]), "")

    def test_unreadable_options_are_no_pass(self):
        (self.root / ".clang-tidy").write_text("Checks: [")
        self.assertIn("could not read .clang-tidy", self.check(_CLEAN, exempt=[_HEADER]))

    def test_the_plugin_has_each_module_that_the_options_name(self):
        words = re.findall(r"^  (\w+)-", pathlib.Path(".clang-tidy").read_text(), re.MULTILINE)
        self.assertIn("bugprone", words)
        for word in set(words):
            self.assertIn(f"{word}-module".encode(), _PLUGIN.read_bytes())


if __name__ == "__main__":
    unittest.main()
