"""Reads the public declarations of a C++ header from its text, which needs no generated code."""

import dataclasses
import re
from collections.abc import Iterator

_NOISE = re.compile(r"""("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])')|//.*|^\s*#.*""", re.MULTILINE)
_TOKEN = re.compile(r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'|\w+|\s+|.""")
_SCOPE = re.compile(r"(?:template <.*> )?(namespace|class|struct|enum class|enum) ([\w:]+)[^()=]*")
_FUNCTION_END = re.compile(r"\)( const| noexcept| override)*$")
_ATTRIBUTES = re.compile(r"\[\[.*?\]\] ?| ?ABSL_\w+(\([^()]*\))?|\binline ")


@dataclasses.dataclass
class _Scope:
    name: str
    public: bool


def _tidy(text: str) -> str:
    return _ATTRIBUTES.sub("", " ".join(text.split())).replace("( ", "(").strip()


def _braces(tokens: Iterator[str]) -> str:
    """Consumes everything up to the brace that closes the one just read."""
    text, depth = "{", 1
    while depth:
        token = next(tokens)
        depth += (token == "{") - (token == "}")
        text += token
    return text


def declarations(header: str) -> Iterator[str]:
    """Yields one line for each public type, enumerator, field, constant and function."""
    tokens = iter(_TOKEN.findall(_NOISE.sub(lambda match: match[1] or "", header)))
    scopes: list[_Scope] = []
    text = ""

    def emit(line: str) -> Iterator[str]:
        if line and all(scope.public for scope in scopes):
            yield f"{'::'.join(scope.name for scope in scopes)}: {line}"

    for token in tokens:
        line = _tidy(text) if token in "{};:" else ""
        if token == "{" and (scope := _SCOPE.fullmatch(line)):
            kind, name = scope.groups()
            if kind != "namespace":
                yield from emit(line)
            text = ""
            if kind.startswith("enum"):
                for value in _braces(tokens)[1:-1].split(","):
                    yield from emit(_tidy(value) and f"{name}::{_tidy(value)}")
                text = name  # A field of this type may follow.
            else:
                scopes.append(_Scope(name, public=kind != "class" and "internal" not in name))
        elif token == "{":
            block = _braces(tokens)
            if text.count("(") == text.count(")") and _FUNCTION_END.search(line):
                yield from emit(re.sub(r"\) : .*", ")", line))  # A function with its body.
                text = ""
            else:
                text += block
        elif token == "}":
            scopes.pop()
        elif token == ";":
            # A lone word ends an enum, and "class NAME" only announces a type.
            if not re.fullmatch(r"(class |struct )?\w*|friend .*", line):
                yield from emit(line)
            text = ""
        elif token == ":" and line in ("public", "protected", "private"):
            scopes[-1].public, text = line == "public", ""
        else:
            text += token
