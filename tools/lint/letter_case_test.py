"""The rule for file systems that ignore case."""

import unittest

from tools.lint import letter_case
from tools.lint import tree as trees


def problems_of(*paths: str) -> list[str]:
    return letter_case.check(trees.Tree(dict.fromkeys(paths, "")))


class LetterCase(unittest.TestCase):
    def assert_caught(self, paths: list[str], *texts: str) -> None:
        """There is one violation, and it has all the texts."""
        problems = problems_of(*paths)
        self.assertEqual(len(problems), 1, (paths, problems))
        for text in texts:
            self.assertIn(text, problems[0])

    def test_paths_that_differ_only_in_case_are_caught(self) -> None:
        self.assert_caught(["a/README.md", "a/readme.md"], "a/README.md: differs", "a/readme.md")
        self.assert_caught(["Docs/a.md", "docs/b.md"], "Docs: differs", "from docs;")
        self.assert_caught(["tools/BUILD", "tools/build/a.py"], "tools/BUILD:", "from tools/build;")

    # `pip install ./client/python` failed on a Mac for this reason.
    def test_a_name_that_a_tool_needs_for_its_folder_is_caught(self) -> None:
        for project in ("pyproject.toml", "setup.py", "CMakeLists.txt", "build.gradle"):
            self.assert_caught([f"a/{project}", "a/BUILD"], "a/BUILD:", project, "BUILD.bazel")
        self.assert_caught(["binding.gyp", "BUILD"], "BUILD:", "create build/")
        self.assert_caught(["a/pom.xml", "a/Target/b.java"], "a/Target:", "target/", "rename it")

    def test_a_file_that_bazel_would_read_is_caught(self) -> None:
        self.assert_caught(["tests/a/build"], "tests/a/build:", "as BUILD ")
        self.assert_caught(["a/Workspace"], "a/Workspace:", "as WORKSPACE ")

    def test_names_that_cannot_collide_pass(self) -> None:
        self.assertEqual(problems_of(
            "BUILD", "WORKSPACE", "package.json", "tools/build/BUILD", "a/README.md", "b/readme.md",
            "python/pyproject.toml", "python/BUILD.bazel", "python/tests/BUILD",
            "node/BUILD", "node/build.mjs", "node/package.json", "node/dist/index.js"), [])


if __name__ == "__main__":
    unittest.main()
