"""Writes llms.txt, an index of the manual for coding assistants, and the pages that it links to.

The format is that of https://llmstxt.org. All text comes from README.md and docs/README.md.
"""

import pathlib
import re

from tools.manual import pages

# In this format, a reader that is short of context may skip the section named "Optional".
_SECTION_NAMES = {"Details": "Optional"}


def _headings(path: str) -> str:
    prose = re.sub(f"(?m){pages.FENCE}", "", pages.read(path))
    return "; ".join(re.findall(r"(?m)^## (.+)", prose))


def _link(entry: pages.Entry) -> str:
    description = entry.description or _headings(entry.path)
    return f"- [{entry.title}]({entry.path})" + (f": {description}" if description else "")


def text() -> str:
    readme = re.sub(r"(?s)<!--.*?-->", "", pages.read("README.md"))
    title, *paragraphs = re.split(r"\n{2,}", readme.strip())
    parts = [title, *("> " + " ".join(summary.split()) for summary in paragraphs[:1])]
    for name, entries in pages.index().items():
        if entries:
            parts += [f"## {_SECTION_NAMES.get(name, name)}", "\n".join(map(_link, entries))]
    return "\n\n".join(parts) + "\n"


def write(site: pathlib.Path) -> None:
    """Puts each page's Markdown beside its HTML, which takes an assistant far more tokens."""
    (site / "llms.txt").write_text(text(), encoding="utf-8")
    for path in ["README.md", *pages.below("docs/**/*.md")]:
        (site / path).write_text(pages.read(path), encoding="utf-8")
