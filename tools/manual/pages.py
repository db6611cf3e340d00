"""Reads the repository's Markdown: the index of the manual, and the code in a page."""

import pathlib
import re
from typing import NamedTuple

ROOT = pathlib.Path(__file__).absolute().parents[2]
FENCE = r"^ *(?P<fence>`{3,})[^`\n]*\n(?s:.*?)^ *(?P=fence)$"
# Pages for those who work on Holdfast itself.
INTERNAL = ("docs/adr/", "docs/internals/")


class Entry(NamedTuple):
    path: str  # from the root
    title: str
    description: str  # It may be empty.


def read(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8", errors="replace")


def below(pattern: str) -> list[str]:
    return sorted(str(path.relative_to(ROOT)) for path in ROOT.glob(pattern))


def index() -> dict[str, list[Entry]]:
    """The pages that each section of docs/README.md lists."""
    found = {}
    for name, text in re.findall(r"(?ms)^## (.+?)$(.*?)(?=^## |\Z)", read("docs/README.md")):
        items = re.findall(r"(?m)^- \[(.+?)\]\((.+?)\):?(.*(?:\n  .*)*)", text)
        found[name] = [Entry(f"docs/{link}", title, " ".join(description.split()))
                       for title, link, description in items]
    return found


def sections() -> dict[str, dict[str, str]]:
    """For each section of docs/README.md, the title of each page by its path from the root."""
    return {name: {entry.path: entry.title for entry in entries}
            for name, entries in index().items()}
