"""Joins C++ sources into a few files, so that headers and templates are compiled less often.

    join_sources.py OUTPUT... -- PLACE:SOURCE...

PLACE is the index of the output that a source belongs in. The size of a source never affects its
place, so an edit changes only one output. A source moves to a later output only if a name in its
unnamed namespace has another meaning in its own. Outputs may stay empty.

Run it in the root of the repository, where it also reads the headers.
"""

import dataclasses
import functools
import pathlib
import re
import sys

_NAMESPACE = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.DOTALL | re.MULTILINE)
_TYPE = re.compile(r"(?:template <.*> )?(?:struct|class|enum class|enum|union|using) (\w+)\b(?!:)")
_VALUE = re.compile(r"\b([A-Za-z_][\w:]*)(?:\(|\[| = |;|\{)")
_TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>")
_MACRO = re.compile(r"^#define (\w+)", re.MULTILINE)
_UNDEFINED = re.compile(r"^#undef (\w+)", re.MULTILINE)
_USING = re.compile(r"^using [\w:]+::(\w+);", re.MULTILINE)
_INCLUDE = re.compile(r'^#include "(.+)"', re.MULTILINE)


@dataclasses.dataclass
class Unit:
    """Sources that are compiled together."""

    text: str = ""
    # The names in unnamed namespaces, and macros.
    private: set[str] = dataclasses.field(default_factory=set)
    # The names in the included headers.
    public: set[str] = dataclasses.field(default_factory=set)
    # The names that `using a::b;` brings in, which may be repeated.
    imported: set[str] = dataclasses.field(default_factory=set)

    def clashes(self, other: "Unit") -> set[str]:
        """The names that would have two meanings if the units were one."""
        return {name for a, b in ((self, other), (other, self))
                for name in (a.private | a.imported) & (b.private | b.public)}

    def add(self, other: "Unit") -> None:
        """Appends the other's sources."""
        self.text += other.text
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
def header_names(path: str) -> frozenset[str]:
    """The names in a header of ours and in those that it includes. Empty for other headers."""
    if not path.endswith(".h") or not pathlib.Path(path).exists():
        return frozenset()
    text = pathlib.Path(path).read_text(encoding="utf-8")
    return frozenset(declared_names(text).union(*map(header_names, _INCLUDE.findall(text))))


def read_unit(source: str) -> Unit:
    """One source alone. Compilers and __FILE__ still report its own path and lines."""
    text = f'#line 1 "{source}"\n' + pathlib.Path(source).read_text(encoding="utf-8")
    if source.endswith("_test.cc"):
        # Nothing outside a test file uses its names, so a namespace hides them from other files.
        name = pathlib.Path(source).stem
        return Unit(_NAMESPACE.sub(rf"namespace {name} {{ namespace {{\1}} }}", text))
    macros = set(_MACRO.findall(text)) - set(_UNDEFINED.findall(text))
    private = declared_names("".join(_NAMESPACE.findall(text))) | macros
    public = {name for header in _INCLUDE.findall(text) for name in header_names(header)}
    return Unit(text, private, public, set(_USING.findall(text)) - public)


def join(places: dict[str, int], count: int) -> list[Unit]:
    """Puts each source into the first unit without a clash, starting at the source's place."""
    units = [Unit() for _ in range(count)]
    for source, place in places.items():
        alone = read_unit(source)
        candidates = units[place:] + units[:place]
        unit = next((unit for unit in candidates if not unit.clashes(alone)), None)
        if unit is None:
            raise SystemExit(
                f"{source}: other sources give another meaning to "
                f"{', '.join(sorted(units[place].clashes(alone)))}. "
                "Rename it, or raise spare_units in the BUILD file.")
        unit.add(alone)
    return units


def main() -> None:
    """Writes the outputs."""
    middle = sys.argv.index("--")
    outputs = sys.argv[1:middle]
    pairs = (argument.split(":", 1) for argument in sys.argv[middle + 1:])
    units = join({source: int(place) for place, source in pairs}, len(outputs))
    for output, unit in zip(outputs, units, strict=True):
        pathlib.Path(output).write_text(unit.text, encoding="utf-8")


if __name__ == "__main__":
    main()
