"""Reads breaks.toml, the list of what this version breaks on purpose."""

import dataclasses
import pathlib
import tomllib

_HERE = pathlib.Path(__file__).resolve().parent


class BreakError(Exception):
    """A row of the list is wrong, or no longer applies."""


@dataclasses.dataclass(frozen=True)
class Edit:
    """Replaces each `old` in a file of the release."""

    file: str
    old: str
    new: str

    def apply(self, release: pathlib.Path) -> None:
        path = release / self.file
        text = path.read_text(encoding="utf-8")
        if self.old not in text:
            raise BreakError(f"breaks.toml: the release's {self.file} has no {self.old!r}")
        path.write_text(text.replace(self.old, self.new), encoding="utf-8")


@dataclasses.dataclass(frozen=True)
class Breaks:
    """All rows together. `signatures` has the removed lines of each language."""

    signatures: dict[str, set[str]]
    edits: list[Edit]


def parse(text: str, changelog: str) -> Breaks:
    """Raises BreakError unless the changelog's first version has the step of each break."""
    table = tomllib.loads(text)
    if unknown := table.keys() - {"break", "driver_edit"}:
        raise BreakError(f"breaks.toml: there is no table '{min(unknown)}'")
    changes = " ".join(changelog.split("\n## ")[1].split())
    found = Breaks({}, [Edit(**edit) for edit in table.get("driver_edit", ())])
    for row in table.get("break", ()):
        if unknown := row.keys() - {"step", "signatures", "edits"}:
            raise BreakError(f"breaks.toml: a break has no key '{min(unknown)}'")
        step = " ".join(row.get("step", "").split())
        if not step or step not in changes:
            raise BreakError(f"breaks.toml: this version's changelog lacks the step {step!r}")
        for language, lines in row.get("signatures", {}).items():
            found.signatures.setdefault(language, set()).update(lines)
        found.edits.extend(Edit(**edit) for edit in row.get("edits", ()))
    return found


def read() -> Breaks:
    return parse((_HERE / "breaks.toml").read_text(encoding="utf-8"),
                 (_HERE.parents[2] / "CHANGELOG.md").read_text(encoding="utf-8"))
