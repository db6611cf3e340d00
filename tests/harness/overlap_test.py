"""overlap.main() runs tests side by side, and reports each result."""

import pathlib
import sys
import textwrap
import unittest

from tests.harness.process import run, temporary_folder

START = """
import os, pathlib, unittest
from tests.harness import overlap
from tests.harness.wait import wait_until
HERE = pathlib.Path(__file__).parent
"""


class OverlapTest(unittest.TestCase):
    def run_file(self, tests, code, *arguments):
        file = pathlib.Path(self.enterContext(temporary_folder()), "some_test.py")
        file.write_text(f"{START}{textwrap.dedent(tests)}overlap.main()\n")
        return run(sys.executable, "tools/build/python_main.py", file, *arguments,
                   codes=[code]).stdout

    def test_tests_run_at_the_same_time(self):
        self.run_file("""
            class Pair(unittest.TestCase):
                def test_a(self):
                    wait_until((HERE / "b").exists)
                def test_b(self):
                    (HERE / "b").touch()
            """, 0)

    def test_class_with_a_fixture_sets_it_up_once(self):
        self.run_file("""
            class Shared(unittest.TestCase):
                @classmethod
                def setUpClass(cls):
                    (HERE / "node").mkdir()
            class Both(Shared):
                def test_a(self): pass
                def test_b(self): pass
            """, 0)

    def test_failure_crash_or_empty_selection_fails_the_file(self):
        tests = """
            class Some(unittest.TestCase):
                def test_crashes(self): os._exit(0)
                def test_fails(self): self.fail("wrong count")
                def test_passes(self): pass
                def test_skips(self): self.skipTest("no IPv6")
            """
        self.assertIn("wrong count", self.run_file(tests, 1, "-k", "fails", "-k", "passes"))
        self.run_file(tests, 1, "-k", "crashes")
        self.run_file(tests, 1, "-k", "absent")
        self.assertIn("SKIPPED: Some.test_skips: no IPv6",
                      self.run_file(tests, 0, "-k", "skips", "-k", "passes"))


if __name__ == "__main__":
    unittest.main()
