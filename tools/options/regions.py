"""Generated parts of files that are otherwise written by hand."""

import pathlib

from tools.options.table import TableError


def fill_region(path: pathlib.Path, begin: str, end: str, body: str, text: str = "") -> str:
    """Returns the file with `body` between the line that has `begin` and the next that has `end`.

    `text` replaces the file's contents, so that several regions can be filled in turn.
    """
    lines = (text or path.read_text(encoding="utf-8")).splitlines(keepends=True)
    first = next((n + 1 for n, line in enumerate(lines) if begin in line), len(lines))
    last = next((n for n in range(first, len(lines)) if end in lines[n]), None)
    if last is None:
        raise TableError(f"{path} needs a line with '{begin}', and a later one with '{end}'")
    return "".join([*lines[:first], body, *lines[last:]])
