"""Each equivalent in docs/coming-from.md is used by code that another test runs.

tests/docs/programs runs the guides, and the Python library's patterns_test.py runs each workflow.
"""

import pathlib
import re
import unittest

DOCS = pathlib.Path("docs")
PAGE = (DOCS / "coming-from.md").read_text(encoding="utf-8")


def section(text: str, heading: str) -> str:
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def equivalents(text: str) -> list[str]:
    """The second cells of the tables, if they name code."""
    cells = [line.split("|")[2] for line in text.splitlines() if line.startswith("|")]
    return [cell for cell in cells if "`" in cell]


def code_of(path: pathlib.Path) -> str:
    text = path.read_text(encoding="utf-8")
    if path.suffix != ".md":
        return text
    return "".join(re.findall(r"(?ms)^```(?:python|js|console)\n.*?^```", text))


def unused(cell: str, code: str) -> list[str]:
    """Arguments do not count, and the words of a command need only share a line."""
    def is_used(name: str) -> bool:
        words = map(re.escape, name.partition("(")[0].split())
        return re.search(".*".join(words) + r"(?![\w-])", code) is not None

    return [name for name in re.findall(r"`(.+?)`", cell) if not is_used(name)]


class ComingFromTest(unittest.TestCase):
    def test_each_name_is_in_a_guide_or_a_test(self) -> None:
        index = section((DOCS / "README.md").read_text(encoding="utf-8"), "Guides")
        files = [DOCS / name for name in re.findall(r"\]\((.+?\.md)\)", index)]
        for pattern in ("python/examples/workflows/*.py", "python/tests/**/*_test.py",
                        "node/test/**/*_test.mjs"):
            files += pathlib.Path("client").glob(pattern)
        code = "".join(map(code_of, files))
        self.assertEqual(unused("`job.slee` or `job.sleep(time)`", code), ["job.slee"])
        self.assertEqual([name for cell in equivalents(PAGE) for name in unused(cell, code)], [])

    def test_each_feature_of_temporal_links_to_a_program_that_uses_it(self) -> None:
        table = section(PAGE, "Temporal")
        for feature in ("signals", "timers", "continue-as-new"):
            self.assertIn(f"| {feature} | `", table)
        for cell in equivalents(table):
            code = "".join(code_of(DOCS / link) for link in re.findall(r"\]\(([^#)]+)", cell))
            with self.subTest(cell):
                self.assertEqual(unused(cell, code), [])


if __name__ == "__main__":
    unittest.main()
