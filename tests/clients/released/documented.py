"""Picks the signatures that a release's manual names. Only those are recorded and guarded.

A signature is documented if its name stands in a page's code, or in an example or a starter. A
member also needs a type that the manual names, or that another documented signature leads to.
"""

import pathlib
import re
from collections.abc import Iterator, Sequence

# By language: the fences of its code blocks, its own pages, and the patterns of its programs.
_SOURCES = {
    "python": (("python",), ("python", "django", "celery"),
               ("client/python/examples/**/*.py", "cli/init/starters/*/**/*.py")),
    "node": (("js", "ts"), ("node",),
             ("client/node/examples/**/*.m?s", "cli/init/starters/node/*.mjs")),
    "go": (("go",), ("go",), ("client/go/examples/**/*.go", "cli/init/starters/go/**/*.go")),
    "java": (("java",), ("java", "spring"),
             ("client/java/src/test/**/patterns/*.java", "cli/init/starters/java/**/*.java")),
    "spring": (("java",), ("spring",), ("tests/clients/spring_example/src/**/*.java",)),
    "cpp": (("cpp",), ("cpp",), ("client/examples/cpp/mail.cc",)),
}
# These teach no library. The upgrade pages even name what programs should stop using.
_OTHER_PAGES = {"upgrades", "cli", "settings", "metrics", "alerts", "log-events", "sqs",
                "beanstalkd", "ironmq"}
# By language: patterns that find a signature's type and member. The first match counts.
_NAMES = {
    "python": (r"class \S+ is a (?P<type>\w+)", r"(?P<type>\w+)\[(?P<member>\w+)\]",
               r"(async |def |class )*(django\.|outbox\.)?(?P<type>\w+)(\.(?P<member>\w+))?"),
    "node": (r"class \S+ is a (?P<type>\w+)", r"(?P<type>\w+): (constructor|\W)",
             r"(?P<type>\w+): ((static|readonly|get|set) )*(?P<member>\w+)",
             r"\w+ (?P<type>\w+)"),
    "go": (r"\w+ \(?\*?\w+\.(?P<type>\w+)\)?(\.(?P<member>\w+))?",),
    # An abstract method belongs to its type, because every implementation has it.
    "java": (r"(\w+\$)*(?P<type>\w+): (abstract |.*\b(class|interface) |[\w$]+\()",
             r"(\w+\$)*(?P<type>\w+): .*?(?P<member>\w+)(\(| =|$)"),
    "cpp": (r"\S+: (template <.*> )?(class|struct|enum class) (?P<type>\w+)",
            r"holdfast: ([^(=]*\W)?(?P<type>\w+)(\(| =|$)",
            r"\S*:(?P<type>\w+): (explicit |~)?(?P=type)\(",
            r"\S*:(?P<type>\w+): (std::function<.*>|.*?)\W(?P<member>\w+)(\(| =|$)"),
}
_NAMES["spring"] = _NAMES["java"]
# The manual lists each of these.
_ALWAYS = re.compile(r"setting |manage\.py |holdfast-relay ")
_BLOCK = re.compile(r"(?ms)^ *```(\w*)\n(.*?)^ *```")
_COMMENT = re.compile(r"(?m)(^|\s)(#|//) .*")


def _folded(name: str) -> str:
    return re.sub("[_-]", "", name).lower()


class _Manual:
    """The names that one language's readers see."""

    def __init__(self, release: pathlib.Path, language: str) -> None:
        fences, _, programs = _SOURCES[language]
        pages = [page.read_text(encoding="utf-8") for page in _pages(release, language)]
        blocks = [code for page in pages for fence, code in _BLOCK.findall(page) if fence in fences]
        blocks += [file.read_text(encoding="utf-8") for pattern in programs
                   for file in release.glob(pattern)]
        code = _COMMENT.sub("", "\n".join(blocks))
        spans = " ".join(re.findall(r"`([^`\n]+)`", _BLOCK.sub("", "\n".join(pages))))
        self.text = f"{code} {spans}"
        self.words = set(re.findall(r"\w+", self.text))
        # A plain word in a program is usually a variable, and so is `job` in `job.id`.
        self._members = set(re.findall(r"(?:(?<=[.:>])|\b(?=\w+[:=]))\w+", code))
        # A page for all libraries often has only Python's spelling, or that of a flag.
        self._in_prose = set(map(_folded, re.findall(r"(?:(?<=\.)|\b(?!\w+\.))[\w-]+", spans)))

    def names_member(self, name: str) -> bool:
        is_protocol = name.startswith("__")  # Such as that of Python's `with`.
        return is_protocol or name in self._members or _folded(name) in self._in_prose


def _pages(release: pathlib.Path, language: str) -> Iterator[pathlib.Path]:
    _, own, _ = _SOURCES[language]
    foreign = {page for _, pages, _ in _SOURCES.values() for page in pages} - set(own)
    readme = f"client/{language}/README.md"
    for pattern in ("README.md", "docs/*.md", "docs/reference/*.md", readme):
        yield from (page for page in release.glob(pattern)
                    if page.stem not in foreign | _OTHER_PAGES)


def _type_and_member(language: str, line: str) -> tuple[str, str | None]:
    """A function or a constant outside any type counts as a type."""
    for pattern in _NAMES[language]:
        if match := re.match(pattern, line):
            return match["type"], match.groupdict().get("member")
    raise ValueError(f"{language}: cannot find the name in this signature: {line}")


def select(release: pathlib.Path, language: str, signatures: Sequence[str]) -> set[str]:
    """Returns those of a release's signatures that its manual names."""
    if language == "cli":  # These come from the manual.
        return set(signatures)
    manual = _Manual(release, language)
    kept = {line for line in signatures if _ALWAYS.match(line)}
    includes = {line for line in signatures if line.startswith("#include ")}
    kept |= {line for line in includes if line.removeprefix("#include ") in manual.text}
    names = {line: _type_and_member(language, line)
             for line in set(signatures) - kept - includes}
    # Go has functions where the other libraries have options and methods.
    functions = {kind for line, (kind, member) in names.items()
                 if line.startswith("func ") and not member}
    types = manual.words | set(filter(manual.names_member, functions))
    while found := {line for line, (kind, member) in names.items() if line not in kept
                    and kind in types and (member is None or manual.names_member(member))
                    and _is_about_known_type(line, types)}:
        kept |= found
        types |= set(re.findall(r"\w+", " ".join(found)))
    return kept


def _is_about_known_type(line: str, types: set[str]) -> bool:
    """`class A is a B` needs both names."""
    subclass = re.match(r"class (?:\w+\.)?(\w+) is a ", line)
    return not subclass or subclass[1] in types
