"""Reads and writes the manual's table of what each library can do."""

import pathlib
import re
from collections.abc import Mapping

PAGE = pathlib.Path(__file__).parents[2] / "docs/reference/libraries.md"
COLUMNS = {"python": "Python", "node": "Node.js", "go": "Go", "java": "Java", "cpp": "C++"}
# This row needs PostgreSQL, so tests/outbox checks it.
TRANSACTION = "write to the outbox table"
_TABLE = re.compile(r"(?ms)(?<=<!-- abilities -->\n\n).*?(?=\n\n|\Z)")


def _read() -> dict[str, dict[str, str]]:
    (table,) = _TABLE.findall(PAGE.read_text())
    lines = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines()[2:])
    return {row: dict(zip(COLUMNS, cells, strict=True)) for row, *cells in lines}


def compare(language: str, cells: Mapping[str, str]) -> None:
    table = _read()
    wrong = {row: cell for row, cell in cells.items() if table.get(row, {}).get(language) != cell}
    assert not wrong, f"{PAGE} lacks these results of {language}; see abilities.py --write: {wrong}"


def write(language: str, cells: Mapping[str, str]) -> None:
    table = _read()
    for row, cell in cells.items():
        table.setdefault(row, dict.fromkeys(COLUMNS, "?"))[language] = cell
    lines = [["", *COLUMNS.values()], ["---"] * (1 + len(COLUMNS)),
             *([row, *columns.values()] for row, columns in table.items())]
    text = "\n".join(f"| {' | '.join(line)} |".replace("|  |", "| |") for line in lines)
    PAGE.write_text(_TABLE.sub(lambda _: text, PAGE.read_text()))
