"""Tests of changed.py, in a small repository."""

import contextlib
import pathlib
import subprocess
import tempfile
import unittest

from tools.build import changed


def git(*arguments):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                   check=True, capture_output=True)


def write(*paths):
    for path in map(pathlib.Path, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(f"{path}\n")


class Changed(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        git("init")
        write("BUILD", "README.md", "queue/BUILD", "queue/a.cc", "queue/a_test.cc",
              "queue/testdata/x.txt", "log/BUILD", "log/b.cc")
        git("add", ".")
        git("commit", "-m", "first")

    def test_edited_new_and_deleted_files_all_count(self):
        write("queue/a.cc", "queue/new file.h")
        pathlib.Path("log/b.cc").unlink()
        files = changed.changed_files("HEAD")
        self.assertEqual(files, ["log/b.cc", "queue/a.cc", "queue/new file.h"])
        self.assertEqual(changed.changed_packages(files), ["//log:all", "//queue:all"])

    def test_moved_file_changes_both_packages(self):
        git("mv", "log/b.cc", "queue/b.cc")
        git("commit", "-m", "move")
        self.assertEqual(changed.changed_files("HEAD"), [])
        self.assertEqual(changed.changed_packages(changed.changed_files("HEAD~")),
                         ["//log:all", "//queue:all"])

    def test_unknown_commit_is_named(self):
        with self.assertRaisesRegex(SystemExit, "no commit named 'mian'"):
            changed.changed_files("mian")

    def test_changed_test_or_data_does_not_select_the_whole_package(self):
        query = changed.tests_query(["README.md", "queue/a_test.cc", "queue/testdata/x.txt"])
        for label in ('"//queue:a_test"', '"//queue:testdata/x.txt"', '"//:README.md"'):
            self.assertIn(label, query)
        self.assertNotIn("//queue:all", query)


if __name__ == "__main__":
    unittest.main()
