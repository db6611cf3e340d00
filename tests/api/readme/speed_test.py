"""The README's figures are copies from docs/performance.md, and show a loss as plainly as a win."""

import pathlib
import re
import unittest

_TABLES = {"1": "one node", "3": "three nodes"}


def section(path: str, heading: str) -> str:
    text = pathlib.Path(path).read_text(encoding="utf-8")
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def rows(text: str, first_column: str) -> list[dict[str, str]]:
    """The rows of the table that begins with this column. Each has its cells by column."""
    [table] = (part for part in text.split("\n\n") if part.startswith(f"| {first_column} |"))
    header, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]]
                         for line in table.splitlines())
    return [dict(zip(header, line, strict=True)) for line in lines]


def fastest(cells: dict[str, str]) -> str:
    return max(cells, key=lambda system: int(re.sub("[*,]", "", cells[system]) or 0))


class SpeedTest(unittest.TestCase):
    def setUp(self) -> None:
        self.shown = {(row.pop("scenario"), row.pop("nodes")): row
                      for row in rows(section("README.md", "Speed"), "scenario")}

    def test_each_cell_is_the_measured_one(self) -> None:
        text = section("docs/performance.md", "Beside other systems")
        for (scenario, nodes), cells in self.shown.items():
            [measured] = (row for row in rows(text, _TABLES[nodes]) if scenario in row.values())
            # The library has no streams of enqueues, so those use the generated code.
            measured["Holdfast"] = measured["library"] or measured["stubs"]
            for system, cell in cells.items():
                self.assertEqual(cell.strip("*"), measured.get(system, ""), (system, scenario))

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
