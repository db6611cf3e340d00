"""Joins sources into a few files, so that each header and template is compiled only a few times.

    join_sources.py OUTPUT... -- SOURCE... [-SOURCE...]

Each output includes some of the sources, but none that is also named with a minus. A name that a
source defines in its unnamed namespace must mean nothing else in the same output, so such sources
go to different outputs. Outputs may stay empty.
Run it in the root of the repository, where it reads the headers too.
"""

import dataclasses
import functools
import pathlib
import re
import sys

# Lines of a joined file at most: a core compiles them in about a minute, with under 3 GB of memory.
_LINES = 9000

_NAMESPACE = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.DOTALL | re.MULTILINE)
_TYPE = re.compile(r"(?:template <.*> )?(?:struct|class|enum class|enum|union|using) (\w+)\b(?!:)")
_VALUE = re.compile(r"\b([A-Za-z_][\w:]*)(?:\(|\[| = |;|\{)")
_TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>")
_MACRO = re.compile(r"^#define (\w+)", re.MULTILINE)
_USING = re.compile(r"^using [\w:]+::(\w+);", re.MULTILINE)
_INCLUDE = re.compile(r'^#include "(.+)"', re.MULTILINE)


@dataclasses.dataclass
class Unit:
    """Sources that are compiled together."""

    sources: list[str]
    lines: int
    private: set[str]  # the names in unnamed namespaces, and macros
    public: set[str]  # the names in the included headers
    imported: set[str]  # the names that `using a::b;` brings in, which may be repeated

    def fits(self, other: "Unit") -> bool:
        """Whether the two can be one."""
        return self.lines + other.lines <= _LINES and not any(
            (a.private | a.imported) & (b.private | b.public)
            for a, b in ((self, other), (other, self))
        )

    def add(self, other: "Unit") -> None:
        """Takes the other's sources."""
        self.sources += other.sources
        self.lines += other.lines
        self.private |= other.private
        self.public |= other.public
        self.imported |= other.imported


def declared_names(text: str) -> set[str]:
    """The names that formatted C++ declares at namespace scope."""
    names: set[str] = set()
    for line in text.splitlines():
        if kind := _TYPE.match(line):
            names.add(kind.group(1))
        elif re.match(r"(?!using |namespace |static_assert)[A-Za-z]", line):
            # Only the first: later names are parameters or values, and A::B declares nothing.
            found = _VALUE.findall(_TEMPLATE_ARGUMENTS.sub("", line))
            names.update(name for name in found[:1] if ":" not in name)
    return names


@functools.cache
def included_names(path: str) -> frozenset[str]:
    """The names in our own headers that a file includes, directly or not."""
    names: set[str] = set()
    for header in _INCLUDE.findall(pathlib.Path(path).read_text(encoding="utf-8")):
        if pathlib.Path(header).exists():
            names |= declared_names(pathlib.Path(header).read_text(encoding="utf-8"))
            names |= included_names(header)
    return frozenset(names)


def read_unit(source: str) -> Unit:
    """One source alone."""
    text = pathlib.Path(source).read_text(encoding="utf-8")
    private = declared_names("".join(_NAMESPACE.findall(text))) | set(_MACRO.findall(text))
    public = set(included_names(source))
    return Unit([source], text.count("\n"), private, public, set(_USING.findall(text)) - public)


def join(sources: list[str]) -> list[Unit]:
    """Puts each source into the first unit that it fits, so that a folder mostly stays together."""
    units: list[Unit] = []
    for alone in map(read_unit, sources):
        if unit := next((unit for unit in units if unit.fits(alone)), None):
            unit.add(alone)
        else:
            units.append(alone)
    return units


def main() -> None:
    """Writes the outputs."""
    middle = sys.argv.index("--")
    outputs = sys.argv[1:middle]
    names = [name for name in sys.argv[middle + 1 :] if name.endswith(".cc")]
    units = join([name for name in names if name[0] != "-" and "-" + name not in names])
    if len(units) > len(outputs):
        raise SystemExit(f"{len(units)} files are needed: raise _FILES in tools/build/joined.bzl")
    for index, output in enumerate(outputs):
        sources = units[index].sources if index < len(units) else []
        text = "".join(f'#include "{source}"\n' for source in sources)
        pathlib.Path(output).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
