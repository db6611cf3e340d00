"""Tests of suites.py."""

import unittest

from tools.lint import suites
from tools.lint.tree import Tree

ROW = '[a]\ntier = "long"\nsubject = "s"\ncommand = "tests/a/run {holdfast}"\ncovers = ["cli"]\n'
FILES = {"tests/suites.toml": ROW, "tests/a/run": "#!/bin/sh", "tests/a/BUILD": "", "cli/a.cc": "",
         "tests/a/step.sh": "#!/bin/sh", "tests/bench/speed": "#!/bin/sh"}


class SuitesTest(unittest.TestCase):
    def test_only_runners_need_a_row(self) -> None:
        self.assertEqual(suites.check(Tree(FILES)), [])
        for path in ("tests/b/run", "tests/compat/package/lintian"):
            (problem,) = suites.check(Tree(FILES | {path: "#!/bin/sh"}))
            self.assertIn(f"{path}: nothing runs", problem)

    def test_mistakes_in_a_row_are_named(self) -> None:
        for old, new, message in (
            ("cli", "cl", "there is no cl"),
            ("a/run", "a/ran", "there is no tests/a/ran"),
            ("long", "never", "no tier 'never'"),
            ("holdfast", "binary", "no input 'binary'"),
            ("covers", "cover", "no key 'cover'"),
            ("covers", "needs", "no prerequisite 'cli'"),
            ("covers", "beside", "no earlier suite 'cli'"),
            ('"s"', '""', "add a subject"),
            ("[a]", "[a", "line 1"),
        ):
            with self.subTest(new):
                problems = suites.check(Tree(FILES | {"tests/suites.toml": ROW.replace(old, new)}))
                self.assertIn(message, problems[-1])

    def test_suite_cannot_run_beside_one_that_it_waits_for_through_another(self) -> None:
        def problems(b: str, c: str) -> list[str]:
            table = ROW + "".join(f"{ROW.replace('[a]', name)}beside = {beside}\n"
                                  for name, beside in (("[b]", b), ("[c]", c)))
            return suites.check(Tree(FILES | {"tests/suites.toml": table}))

        self.assertEqual(problems(b='["a"]', c='["a"]'), [])
        self.assertEqual(problems(b="[]", c='["a", "b"]'), [])
        (problem,) = problems(b="[]", c='["a"]')
        self.assertIn("c: it cannot run beside 'a', because it waits for 'b'", problem)


if __name__ == "__main__":
    unittest.main()
