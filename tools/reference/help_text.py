"""Takes apart the help that CLI11 prints for a command."""

import dataclasses
import re
import textwrap

# An entry's description begins in this column, or on the next line if its heading is too long.
_COLUMN = 30
_HEADING = re.compile(
    r"(?P<names>\S+)(?: (?!\(Env:|Needs:|Excludes:)(?P<form>.+?))??(?P<repeats> \.\.\.)?"
    r"(?P<required> REQUIRED)?(?: \(Env:(?P<variable>\w+)\))?"
    r"(?: Needs: (?P<needs>.+?))?(?: Excludes: (?P<excludes>.+))?")
# These forms contain "=" themselves. In all others, it begins the default.
_FORM_WITH_EQUALS = re.compile(r"(?:ID|NAME)\[?=[A-Z].*")
_RANGE = re.compile(r"\w+:\w+ in \[(\S+) - (\S+)\]")
_NUMBERS = {"UINT": "N", "INT": "N", "FLOAT": "NUMBER"}
# Flags are under "Options", or under the title of their group.
_FLAG_TITLES = r"[A-Z][a-z ]+(?=:\n  -)"


@dataclasses.dataclass(frozen=True)
class Argument:
    """A flag, or a positional argument."""

    names: list[str]
    form: str  # of the value; empty for a switch
    limits: str
    default: str
    variable: str
    repeats: bool
    required: bool
    needs: list[str]
    excludes: list[str]
    description: str


@dataclasses.dataclass(frozen=True)
class Help:
    about: str
    usage: str
    positionals: list[Argument]
    flags: list[Argument]  # without --help


def _form_and_limits(form: str) -> tuple[str, str]:
    if choices := re.fullmatch(r"TEXT:\{(.*)\}", form):
        return choices[1].replace(",", "|"), ""
    limits = ""
    if bounds := _RANGE.fullmatch(form):
        low, high = (int(float(bound)) for bound in bounds.groups())
        limits = f"{low:,} to {high:,}" if high < 2**32 - 1 else ""  # else only the type's limit
        form = form.partition(":")[0]
    return _NUMBERS.get(form, form), limits


def _argument(entry: str) -> Argument:
    first, *rest = entry.splitlines()
    if not rest:
        first, rest = first[:_COLUMN], [first[_COLUMN:]]
    heading = _HEADING.fullmatch(first.strip())
    if not heading or not rest[0].strip():
        raise ValueError(f"expected a name and a description in this help: {entry}")
    form, default = heading["form"] or "", ""
    if not _FORM_WITH_EQUALS.fullmatch(form):
        form, _, default = form.partition("=")
    form, limits = _form_and_limits(form)
    return Argument(
        names=heading["names"].split(","), form=form, limits=limits, default=default,
        variable=heading["variable"] or "", repeats=bool(heading["repeats"]),
        required=bool(heading["required"]), needs=(heading["needs"] or "").split(),
        excludes=(heading["excludes"] or "").split(), description=" ".join(map(str.strip, rest)))


def _arguments(text: str, title: str) -> list[Argument]:
    section = "".join(re.findall(rf"^{title}:\n((?:  .*\n)+)", text + "\n", re.MULTILINE))
    entries = re.findall(r"^  \S.*\n(?:   .*\n)*", section, re.MULTILINE)
    return [_argument(entry) for entry in entries if not entry.startswith("  -h,--help")]


def split_examples(text: str) -> tuple[str, str]:
    """Returns the help up to its examples, and the examples with their comments."""
    before, _, rest = text.partition("\nExamples:\n")
    return before.strip(), textwrap.dedent(rest.partition("\n\n")[0]).strip()


def parse(text: str) -> Help | None:
    """Returns None for a help in another format, such as beanstalkd's."""
    usage = re.search(r"^Usage: (.*)", text, re.MULTILINE)
    if not usage:
        return None
    return Help(about=text[:usage.start()].strip(), usage=usage[1].replace("(1x)", "..."),
                positionals=_arguments(text, "Positionals"), flags=_arguments(text, _FLAG_TITLES))
