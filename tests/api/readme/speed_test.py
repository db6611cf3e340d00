"""The README's figures are copies from docs/performance.md, and show a loss as plainly as a win."""

import pathlib
import re
import unittest

# The columns that say what was measured. Each of the others is a system.
_KEYS = ("scenario", "nodes")


def section(path: str, heading: str) -> str:
    text = pathlib.Path(path).read_text(encoding="utf-8")
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def table(text: str) -> dict[tuple[str, ...], dict[str, str]]:
    """The cells of a section's only table, by scenario and nodes, and then by system."""
    header, _, *lines = ([cell.strip() for cell in line.split("|")[1:-1]]
                         for line in text.splitlines() if line.startswith("|"))
    rows = {}
    for line in lines:
        cells = dict(zip(header, line, strict=True))
        key = tuple(cells.pop(name) for name in _KEYS)
        if key in rows:
            raise ValueError(f"the table has {key} twice")
        rows[key] = cells
    return rows


def fastest(cells: dict[str, str]) -> str:
    return max(cells, key=lambda system: int(re.sub("[*,]", "", cells[system]) or 0))


class SpeedTest(unittest.TestCase):
    def setUp(self) -> None:
        self.shown = table(section("README.md", "Speed"))

    def test_each_cell_is_the_measured_one(self) -> None:
        measured = table(section("docs/performance.md", "Beside other systems"))
        for key, cells in self.shown.items():
            self.assertIn(key, measured)
            for system, cell in cells.items():
                self.assertEqual(cell.strip("*"), measured[key][system], f"{system} in {key}")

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
