"""The manual, the READMEs and the API's comments describe only what a node still serves.

They name no version before the previous release, and no feature level up to that release's own.
Such remarks belong in the changelog or on the upgrade page.
"""

import re
from typing import Any

PREVIOUS_RELEASE = (0, 5)
LEVELS_HOME = "queue/model/feature_level.h"

# These describe history, or data that earlier releases have stored.
_EXEMPT = ("CHANGELOG.md", "docs/upgrades.md", "docs/adr/", "docs/internals/formats.md", "tests/")
_GAP = r"(?:\s|//)+"  # may be the end of a line, also in a comment
_VERSION = re.compile(
    rf"(?<![\w.@=-])(0)\.(\d)\.\d(?!\.?\d)|\b(?:version|holdfast){_GAP}(0)\.(\d)\b", re.IGNORECASE)
_LEVEL = re.compile(rf"\blevels?{_GAP}(\d+)\b", re.IGNORECASE)


def _is_checked(path: str) -> bool:
    if path.startswith(_EXEMPT) or path.endswith("FORMAT.md"):
        return False
    return path.endswith(".md") or (path.startswith("proto/") and path.endswith(".proto"))


def _old_mentions(text: str, oldest_level: int) -> list[re.Match[str]]:
    versions = [one for one in _VERSION.finditer(text)
                if tuple(int(part) for part in one.groups() if part) < PREVIOUS_RELEASE]
    levels = [one for one in _LEVEL.finditer(text) if int(one[1]) <= oldest_level]
    return sorted(versions + levels, key=lambda one: one.start())


def check(tree: Any) -> list[str]:
    """Returns the violations of a `Tree`, one line each."""
    (oldest_level,) = re.findall(r"kOldestServedLevel\((\d+)\)", tree.text(LEVELS_HOME))
    problems = []
    for path in filter(_is_checked, tree.paths()):
        text = tree.text(path)
        for match in _old_mentions(text, int(oldest_level)):
            line = text.count("\n", 0, match.start()) + 1
            words = " ".join(match[0].replace("//", " ").split())
            problems.append(f"{path}:{line}: '{words}' is history. Leave it out, or move it to "
                            "CHANGELOG.md or docs/upgrades.md")
    return problems
