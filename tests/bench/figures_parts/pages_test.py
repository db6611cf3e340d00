"""A part changes only its own tables, and a failed part changes nothing."""

import pathlib
import tempfile
import unittest

from tests.bench.figures_parts import pages

BEGIN, END = "<!-- a: begin -->", "<!-- a: end -->"
PAGE = f"µs\n\n{BEGIN}\n\nold a\n\n{END}\n\nIt takes <!-- b: begin -->old b<!-- b: end -->.\n"


class PagesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "page").write_text(PAGE, encoding="utf-8")

    def read(self, name: str = "page") -> str:
        return (self.root / name).read_text(encoding="utf-8")

    def test_only_the_text_between_markers_changes(self) -> None:
        for _ in range(2):
            pages.write(self.root, {("page", "a"): "x\ny", ("page", "b"): r"\1",
                                    ("svg", None): "z"})
            self.assertEqual(self.read(), PAGE.replace("old a", "x\ny").replace("old b", r"\1"))
            self.assertEqual(self.read("svg"), "z")

    def test_missing_repeated_and_swapped_markers_are_rejected(self) -> None:
        for page in ("", BEGIN, END, END + BEGIN, BEGIN + BEGIN + END, BEGIN + END + END):
            self.assertRaisesRegex(ValueError, "needs one", pages.replaced, page, "a", "new")

    def test_one_missing_marker_fails_the_whole_part(self) -> None:
        blocks: pages.Blocks = {("svg", None): "z", ("page", "a"): "new", ("page", "c"): "new"}
        self.assertEqual(pages.publish(self.root, {"part": lambda: blocks}), [])
        self.assertEqual(self.read(), PAGE)
        self.assertFalse((self.root / "svg").exists())

    def test_the_part_after_a_failure_is_still_written(self) -> None:
        def fail() -> pages.Blocks:
            raise OSError("the server did not start")

        written = pages.publish(self.root, {"a": fail, "b": lambda: {("page", "b"): "new"}})
        self.assertEqual((written, self.read()), (["b"], PAGE.replace("old b", "new")))

    def test_an_interrupted_run_keeps_its_finished_parts(self) -> None:
        def interrupt() -> pages.Blocks:
            raise KeyboardInterrupt

        with self.assertRaises(KeyboardInterrupt):
            pages.publish(self.root, {"a": lambda: {("page", "a"): "new"}, "b": interrupt})
        self.assertEqual(self.read(), PAGE.replace("old a", "new"))


if __name__ == "__main__":
    unittest.main()
