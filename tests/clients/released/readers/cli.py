"""Reads the commands, flags and variables of `holdfast` from the manual's reference.

Those pages are generated from the program's help, and tests/docs/reference_test.py keeps them so.
"""

import re
from collections.abc import Iterator

_SECTION = re.compile(r"(?ms)^##+ (holdfast [^\n]*|Flags of all client commands)\n(.*?)(?=^##|\Z)")
_FIRST_CELL = re.compile(r"(?m)^\| (`-.*?`) \| ")


def names(commands_page: str, settings_page: str) -> Iterator[str]:
    """Yields lines such as `holdfast enqueue --delay`."""
    for heading, text in (*_SECTION.findall(commands_page), ("holdfast serve", settings_page)):
        command = heading if heading.startswith("holdfast ") else "holdfast"
        yield command
        for cell in _FIRST_CELL.findall(text):
            yield from (f"{command} {flag}" for flag in re.findall(r"`(--?[\w-]+)", cell))
        for variable in re.findall(r"(?:Variable: |`, )`(HOLDFAST_\w+)`", text):
            yield f"variable {variable}"
