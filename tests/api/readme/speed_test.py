"""The README's figures are copies from docs/performance.md, and show a loss as plainly as a win."""

import pathlib
import re
import unittest

# By the README's name for a client: its column in docs/performance.md.
_COLUMNS = {"C++ library": "library", "light client": "light", "gRPC stubs": "stubs"}


def section(path: str, heading: str) -> str:
    text = pathlib.Path(path).read_text(encoding="utf-8")
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def rows(text: str, first_column: str) -> list[dict[str, str]]:
    """The rows of the table that begins with this column. Each has its cells by column."""
    [table] = (part for part in text.split("\n\n") if part.startswith(f"| {first_column} |"))
    header, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]]
                         for line in table.splitlines())
    return [dict(zip(header, line, strict=True)) for line in lines]


def rate(cell: str) -> int:
    return int(re.sub("[*,]", "", cell) or 0)


def fastest(cells: dict[str, str]) -> str:
    return max(cells, key=lambda system: rate(cells[system]))


class SpeedTest(unittest.TestCase):
    def setUp(self) -> None:
        self.shown = {(row.pop("scenario"), row.pop("Holdfast's client")): row
                      for row in rows(section("README.md", "Speed"), "scenario")}
        text = section("docs/performance.md", "Beside other systems")
        self.measured = {row.pop("one node"): row for row in rows(text, "one node")}

    def test_each_cell_is_the_measured_one(self) -> None:
        for (scenario, client), cells in self.shown.items():
            measured = self.measured[scenario]
            for system, cell in cells.items():
                column = _COLUMNS[client] if system == "Holdfast" else system
                self.assertEqual(cell.strip("*"), measured[column], (system, scenario))

    def test_the_range_of_the_library_covers_all_measured_rows(self) -> None:
        ratios = [rate(row["library"]) / rate(row["Redis"])
                  for row in self.measured.values() if row["library"]]
        self.assertIn(f"reaches {min(ratios):.1f} to {max(ratios):.1f} times",
                      section("README.md", "Speed"))

    def test_only_the_fastest_of_a_row_is_bold(self) -> None:
        for key, cells in self.shown.items():
            bold = [system for system, cell in cells.items() if cell.startswith("**")]
            self.assertEqual(bold, [fastest(cells)], key)

    def test_holdfast_wins_a_row_and_loses_a_row(self) -> None:
        won = {fastest(cells) == "Holdfast" for cells in self.shown.values()}
        self.assertEqual(won, {True, False})

    def test_the_pause_of_a_failover_is_the_measured_one(self) -> None:
        readme = pathlib.Path("README.md").read_text(encoding="utf-8")
        [pause] = re.findall(r"pauses for ([\d.]+ s)", readme)
        self.assertIn(f"The median is {pause} when", section("docs/performance.md", "Failover"))


if __name__ == "__main__":
    unittest.main()
