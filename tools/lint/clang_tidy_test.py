"""clang_tidy.sh finds known defects, in the files that it is given and in no other."""

import os
import pathlib
import subprocess
import unittest

_SOURCE = "tools/lint/testdata/defects.cc"
_HEADER = "tools/lint/testdata/defects.h"


class ClangTidy(unittest.TestCase):
    def check(self, *files, options=("-std=c++20",)):
        """Returns what is printed; "" if nothing was found."""
        result = pathlib.Path(os.environ["TEST_TMPDIR"], self.id())
        done = subprocess.run(
            ["tools/lint/clang_tidy.sh", result, "tools/lint/clang_tidy_scope.so", *files, "--",
             "-xc++", "-iquote.", *options], check=False, capture_output=True, text=True)
        self.assertEqual(done.returncode == 0, result.exists(), done)
        self.assertEqual(done.returncode == 0, done.stdout == "", done)
        return done.stdout

    def test_a_defect_in_the_source_is_found(self):
        found = self.check(_SOURCE)
        self.assertIn("defects.cc:9:18: error: 'text' used after it was moved", found)
        self.assertNotIn("defects.h", found)

    def test_a_defect_in_a_given_header_is_found(self):
        found = self.check(_SOURCE, _HEADER)
        self.assertIn("defects.cc:9", found)
        self.assertIn("defects.h:6:3: error: single-argument constructors", found)

    def test_a_header_is_checked_without_a_source(self):
        self.assertIn("defects.h:6", self.check(_HEADER))

    def test_a_defect_in_a_joined_source_is_named_by_its_own_file_and_line(self):
        joined = pathlib.Path(os.environ["TEST_TMPDIR"], "joined.cc")
        joined.write_text("".join(f'#line 1 "{part}"\n' + pathlib.Path(part).read_text()
                                  for part in ("tools/lint/testdata/clean.cc", _SOURCE)))
        found = self.check(joined, _HEADER)
        self.assertIn("defects.cc:9:18: error: 'text' used after it was moved", found)
        self.assertIn("defects.h:6:3", found)
        self.assertNotIn("joined.cc", found)

    def test_a_source_without_defects_passes(self):
        self.assertEqual(self.check("tools/lint/testdata/clean.cc"), "")

    def test_a_source_that_does_not_compile_is_no_pass(self):
        self.assertIn("file not found", self.check(_SOURCE, options=("-std=c++20", "-nostdinc++")))


if __name__ == "__main__":
    unittest.main()
