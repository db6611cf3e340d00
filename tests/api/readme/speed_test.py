"""The README's figures are copies from docs/performance.md, and show a loss as plainly as a win."""

import pathlib
import re
import unittest

_TABLES = ("library", "workflows")  # by their first column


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
        self.manual = section("docs/performance.md", "Beside other libraries")

    def test_each_measured_pair_is_shown_with_its_own_figures(self) -> None:
        for table in _TABLES:
            shown, measured = ratios(self.readme, table), ratios(self.manual, table)
            self.assertEqual(shown.keys(), measured.keys())
            for pair, cells in shown.items():
                self.assertEqual(cells, {load: measured[pair][load] for load in cells}, pair)

    def test_the_closest_result_of_each_pair_is_shown(self) -> None:
        for table in _TABLES:
            shown = ratios(self.readme, table)
            for pair, cells in ratios(self.manual, table).items():
                self.assertEqual(min(map(float, shown[pair].values())),
                                 min(map(float, cells.values())), pair)

    def test_the_least_lead_with_many_jobs_is_the_measured_one(self) -> None:
        least = min(float(cell) for cells in ratios(self.manual, "library").values()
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
