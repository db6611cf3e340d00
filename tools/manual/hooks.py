"""Makes MkDocs show the repository's pages as GitHub does, with tabs and a navigation.

The site mirrors the repository's folders. It has every file that a chain of links leads to from
README.md or from docs/. A source file or a folder gets a page of its own.
"""

import collections
import logging
import os
import pathlib
import re
import textwrap
from typing import Any

from mkdocs.structure.files import File

from tools.manual import llms, pages
from tools.manual.pages import ROOT

# With --strict, a warning fails the build.
_log = logging.getLogger("mkdocs.holdfast")

_COPIED = (".json", ".png", ".svg")
_SPAN = r"(?P<ticks>`+)[^`](?:[^\n]|\n(?!\n))*?(?P=ticks)"
_LINK = re.compile(
    rf"(?m){pages.FENCE}|{_SPAN}|((?<=\]\()|(?<=\]: ))(?P<path>[^)#:\s]+)(?=[)# ]|$)")
_TABS = {"python": "Python", "js": "Node.js", "go": "Go", "java": "Java"}
_FOUR_BLOCKS = re.compile(r"\n+".join(
    rf"^(```(?:{language}\n|sh\n# {re.escape(label)}\n)(?:(?!```).*\n)*```)$"
    for language, label in _TABS.items()), re.MULTILINE)


def _uri(path: str) -> str:
    """The name under which MkDocs knows a file or a folder of the repository."""
    if (ROOT / path).is_dir():
        return os.path.normpath(f"{path}/README.md")
    return path if path.endswith((".md", *_COPIED)) else f"{path}.md"


def _markdown(path: str) -> str:
    if (ROOT / _uri(path)).exists():
        return pages.read(_uri(path))
    if (ROOT / path).is_dir():
        names = sorted(file.name for file in (ROOT / path).iterdir() if file.is_file())
        return f"# `{path}`\n\n" + "".join(f"- [`{name}`]({name})\n" for name in names)
    return f"# `{path}`\n\n`````{(ROOT / path).suffix[1:]}\n{pages.read(path).rstrip()}\n`````\n"


def _follow_links(path: str, linked: list[str]) -> str:
    """Returns the page with its links as MkDocs needs them, and adds their targets to `linked`."""
    folder = os.path.dirname(_uri(path)) or "."

    def follow(match: re.Match[str]) -> str:
        target = os.path.normpath(os.path.join(folder, match["path"] or "/"))
        if target.startswith(("/", "..")) or not (ROOT / target).exists():
            return match[0]  # It is code, or MkDocs reports it.
        linked.append(target)
        return os.path.relpath(_uri(target), folder)

    return _LINK.sub(follow, _markdown(path))


def _navigation() -> list[Any]:
    sections = pages.sections()
    listed = {"docs/README.md", *(path for titles in sections.values() for path in titles)}
    unlisted = [path for path in pages.below("docs/**/*.md")
                if path not in listed and not path.startswith(pages.INTERNAL)]

    def take(folder: str) -> list[Any]:
        taken = [path for path in unlisted if os.path.dirname(path) == folder]
        unlisted[:] = [path for path in unlisted if path not in taken]
        return taken

    def entry(path: str, title: str) -> dict[str, Any]:
        """A folder's README brings the other pages of its folder."""
        is_index = path.endswith("/README.md")
        return {title: [path, *take(os.path.dirname(path))] if is_index else path}

    tabs = {name: [entry(*item) for item in titles.items()] for name, titles in sections.items()}
    if details := tabs.pop("Details", []) + take("docs/reference"):
        tabs["Reference"].append({"Details": details})
    for path in unlisted:
        _log.warning("docs/README.md does not list %s", path)
    next(iter(tabs.values()))[:0] = [{"Overview": "README.md"}, {"All pages": "docs/README.md"}]
    return [{name: entries} for name, entries in tabs.items()]


def on_files(files: Any, config: Any) -> None:
    config.nav = _navigation()
    linked = ["README.md", *pages.below("docs/**/*.md")]
    for path in linked:  # The list grows meanwhile.
        if not files.get_file_from_path(uri := _uri(path)):
            content = ((ROOT / path).read_bytes() if uri.endswith(_COPIED)
                       else _follow_links(path, linked))
            files.append(File.generated(config, uri, content=content))


def _tabs(match: re.Match[str]) -> str:
    blocks = (block.replace(f"```sh\n# {label}\n", "```sh\n")
              for label, block in zip(_TABS.values(), match.groups(), strict=True))
    return "\n\n".join(f'=== "{label}"\n\n{textwrap.indent(block, "    ")}'
                       for label, block in zip(_TABS.values(), blocks, strict=True))


def _unescape_bars(match: re.Match[str]) -> str:
    """In a table, GitHub needs a backslash before a bar even within code. MkDocs would show it."""
    return match[0] if match["fence"] else re.sub(
        _SPAN, lambda span: span[0].replace("\\|", "|"), match[0])


def _search_options(path: str) -> dict[str, Any]:
    if path != "README.md" and (not path.startswith("docs/") or path.startswith(pages.INTERNAL)):
        return {"exclude": True}
    if path.startswith("docs/reference/api/") or path == "docs/README.md":
        return {"boost": 0.1}
    sections = pages.sections()
    if path.startswith("docs/reference/") or path in sections.get("Reference", ()):
        return {"boost": 0.3}
    return {"boost": 2 if path in sections.get("Guides", ()) else 1}


def on_page_markdown(markdown: str, page: Any, config: Any, files: Any) -> str:
    seen: collections.Counter[str] = collections.Counter()

    def github_anchor(title: str, _separator: str) -> str:
        anchor = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
        seen[anchor] += 1
        return anchor if seen[anchor] == 1 else f"{anchor}-{seen[anchor] - 1}"

    def reference_link(match: re.Match[str]) -> str:
        file = files.get_file_from_path(match[1])
        return (f"[Open the reference](../../{match[1]})" if file
                else "This site was built without the reference." if is_quick
                else f"[missing]({match[1]})")

    is_quick = not os.path.isdir(f"{config.docs_dir}/libraries")
    config.mdx_configs["toc"]["slugify"] = github_anchor
    page.meta["search"] = _search_options(page.file.src_uri)
    # MkDocs takes the title only from a heading that comes first.
    markdown = re.sub(r"\A(<!--.*?-->\s*)+", "", markdown, flags=re.DOTALL)
    markdown = re.sub(r"(?m)^<!-- site: (libraries/\S+) -->", reference_link, markdown)
    markdown = re.sub(rf"(?m){pages.FENCE}|^\|.*", _unescape_bars, markdown)
    return _FOUR_BLOCKS.sub(_tabs, markdown)


def on_page_content(html: str, **_: Any) -> str:
    """Keeps the labels of tabs out of the search."""
    return html.replace('<label for="__tabbed', '<label data-search-exclude for="__tabbed')


def on_post_build(config: Any) -> None:
    llms.write(pathlib.Path(config.site_dir))
