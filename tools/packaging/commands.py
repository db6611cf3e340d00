"""The commands of a holdfast binary, read from its own help."""

import dataclasses
import pathlib
import re
from collections.abc import Iterator

from tools.packaging import elf

_SUBCOMMANDS = re.compile(r"^Subcommands:\n((?:  .*\n)+)", re.MULTILINE)
_NAME = re.compile(r"^  ([a-z][a-z-]*)", re.MULTILINE)
_GROUP = re.compile(r"^([A-Z][a-z ]+):\n((?:  .*\n)+)", re.MULTILINE)
_ROW = re.compile(r"^  ([a-z-]+(?:, [a-z-]+)*)  +(.*)", re.MULTILINE)
_DEPTH_MAX = 3


@dataclasses.dataclass(frozen=True)
class Command:
    """One command, such as `holdfast queue set`."""

    name: str  # all its words
    help: str  # that of `holdfast` itself ends with the page about the global flags
    subcommands: list[str]


@dataclasses.dataclass(frozen=True)
class OverviewRow:
    """A line of `holdfast --help` with one or more commands."""

    group: str
    names: list[str]
    summary: str


def overview_rows(text: str) -> list[OverviewRow]:
    """Takes apart the help of `holdfast` itself."""
    return [OverviewRow(group, names.split(", "), summary)
            for group, rows in _GROUP.findall(text.partition("\nExamples:\n")[0])
            for names, summary in _ROW.findall(rows)]


def read_commands(binary: pathlib.Path, words: tuple[str, ...] = ()) -> Iterator[Command]:
    """Yields a command, then all commands below it."""
    text = elf.output(binary, "help", *words)
    if words:
        subcommands = _NAME.findall("".join(_SUBCOMMANDS.findall(text)))
    else:
        subcommands = [name for row in overview_rows(text) for name in row.names]
        text += "\n" + elf.output(binary, "help", "flags")
    yield Command(" ".join(["holdfast", *words]), text.strip(), subcommands)
    if len(words) < _DEPTH_MAX:
        for name in subcommands:
            yield from read_commands(binary, (*words, name))
