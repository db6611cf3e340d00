"""Reads tests/suites.toml, whose first lines explain its keys."""

import dataclasses
import pathlib
import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from tools.suites.needs import NEEDS

PATH = "tests/suites.toml"
TIERS = ("main", "more", "long", "release")
SHIPPED = frozenset({"amd64", "arm64", "packages"})
_INPUTS = SHIPPED | {"tested", "holdfast", "static", "tuned", "previous", "parsers", "jobs",
                     "scratch"}
_REQUIRED, _LISTS = {"tier", "subject", "command"}, {"needs", "covers", "beside"}


class TableError(Exception):
    """The table has a mistake."""


@dataclasses.dataclass(frozen=True)
class Suite:
    """One row. It passes if all its commands succeed."""

    name: str
    tier: str
    subject: str
    commands: tuple[str, ...]
    needs: tuple[str, ...] = ()
    covers: tuple[str, ...] = ()
    beside: tuple[str, ...] = ()

    def inputs(self) -> set[str]:
        """The names that its commands have in braces."""
        return set(re.findall(r"{(.*?)}", " ".join(self.commands)))

    def scripts(self) -> list[str]:
        """The programs of this repository that its commands start."""
        words = " ".join(self.commands).split()
        return list(dict.fromkeys(word for word in words if word.startswith(("tests/", "tools/"))))

    def covers_any(self, files: Iterable[str]) -> bool:
        prefixes = tuple(f"{path}/" for path in (*self.covers, *self.scripts()))
        return any(f"{file}/".startswith(prefixes) for file in files)

    def calls(self, inputs: Mapping[str, object],
              previous: str) -> Iterator[tuple[list[str], dict[str, str]]]:
        """Yields each command's arguments and variables. A list becomes several arguments."""
        values = {**inputs, "previous": previous}
        for command in self.commands:
            words: list[str] = []
            for word in command.split():
                value = values.get(word[1:-1]) if word.startswith("{") else None
                words += value if isinstance(value, list) else [word.format_map(values)]
            variables = {}
            while re.match(r"[A-Z_]+=", words[0]):
                name, _, text = words.pop(0).partition("=")
                variables[name] = text
            yield words, variables


def _suite(name: str, row: dict[str, Any], earlier: Iterable[str]) -> Suite:
    def require_known(what: str, given: Iterable[str], known: Iterable[str]) -> None:
        if unknown := set(given) - set(known):
            raise TableError(f"{PATH}: {name}: there is no {what} '{min(unknown)}'")

    require_known("key", row, _REQUIRED | _LISTS)
    if missing := [key for key in _REQUIRED if not row.get(key)]:
        raise TableError(f"{PATH}: {name}: add a {min(missing)}")
    commands = [row["command"]] if isinstance(row["command"], str) else row["command"]
    suite = Suite(name, row["tier"], row["subject"], tuple(commands),
                  **{key: tuple(row.get(key, ())) for key in _LISTS})
    require_known("tier", [suite.tier], TIERS)
    require_known("input", suite.inputs(), _INPUTS)
    require_known("prerequisite", suite.needs, NEEDS)
    require_known("earlier suite", suite.beside, earlier)
    return suite


def _check_overlaps(suites: Sequence[Suite]) -> None:
    """`beside` has no effect if the suite still waits for that one through a third."""
    awaited: dict[str, list[str]] = {}
    for suite in suites:
        direct = [name for name in awaited if name not in suite.beside]
        for third in direct:
            if through := [name for name in suite.beside if name in awaited[third]]:
                raise TableError(f"{PATH}: {suite.name}: it cannot run beside '{through[0]}', "
                                 f"because it waits for '{third}', which waits for that")
        awaited[suite.name] = direct


def parse(text: str) -> list[Suite]:
    """Returns the rows in their order, or raises TableError."""
    try:
        rows = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise TableError(f"{PATH}: {error}") from error
    suites = [_suite(name, rows[name], list(rows)[:number]) for number, name in enumerate(rows)]
    _check_overlaps(suites)
    return suites


def read() -> list[Suite]:
    return parse((pathlib.Path(__file__).parents[2] / PATH).read_text(encoding="utf-8"))
