"""The README's figures are copies from docs/performance.md, and show a loss as plainly as a win."""

import pathlib
import re
import unittest


def read(path: str) -> str:
    return re.sub("<!--.*?-->", "", pathlib.Path(path).read_text(encoding="utf-8"))


def section(path: str, heading: str) -> str:
    return read(path).split(f"\n## {heading}\n")[1].split("\n## ")[0]


def rows(text: str, first_column: str) -> list[dict[str, str]]:
    """The rows of the table that begins with this column. Each has its cells by column."""
    [table] = (part for part in text.split("\n\n") if part.startswith(f"| {first_column} |"))
    header, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]]
                         for line in table.splitlines())
    return [dict(zip(header, line, strict=True)) for line in lines]


def ratios(text: str, first_column: str) -> dict[tuple[str, str], dict[str, str]]:
    return {(row.pop(first_column), row.pop("beside")): row for row in rows(text, first_column)}


class SpeedTest(unittest.TestCase):
    def setUp(self) -> None:
        self.readme = section("README.md", "Speed")
        self.cluster = section("docs/performance.md", "Three nodes under sustained load")
        self.libraries = ratios(section("docs/performance.md", "Beside other libraries"), "library")

    def test_the_first_table_is_the_whole_comparison_of_three_nodes(self) -> None:
        shown, measured = (next(part for part in text.split("\n\n") if part.startswith("|"))
                           for text in (self.readme, self.cluster))
        self.assertEqual(shown, measured)

    def test_the_caveats_are_those_of_the_measurement(self) -> None:
        for fact in (r"Holdfast \d[\d.]+\d", r"\d+ cores \(.*?\)", r"\d+ s at full speed",
                     r"jobs of \d+ KiB", r"reached [\d,]+ jobs/s"):
            [shown] = re.findall(fact, " ".join(self.readme.split()))
            self.assertIn(shown, " ".join(self.cluster.split()))

    def test_each_measured_library_is_named(self) -> None:
        for _, peer in self.libraries:
            self.assertIn(peer, self.readme)

    def test_the_least_lead_with_many_jobs_is_the_measured_one(self) -> None:
        least = min(float(cell) for cells in self.libraries.values()
                    for load, cell in cells.items() if "64" in load)
        [shown] = re.findall(r"at least ([\d.]+) times", self.readme)
        # The tables round to the nearest figure, but "at least" rounds down.
        self.assertIn(round(least - float(shown), 2), (0, 0.1))

    def test_the_pause_of_a_failover_is_the_measured_one(self) -> None:
        [pause] = re.findall(r"pauses for ([\d.]+ s)", read("README.md"))
        medians = {row["fault"]: row["median pause"]
                   for row in rows(section("docs/performance.md", "Failover"), "fault")}
        self.assertEqual(pause, medians["the node is killed"])


if __name__ == "__main__":
    unittest.main()
