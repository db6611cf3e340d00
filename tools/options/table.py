"""Reads queue/model/option_table.h without a compiler, and checks it against queue.proto."""

import ast
import dataclasses
import operator
import pathlib
import re
from collections.abc import Iterable
from typing import Any

SECOND_US = 10**6
DAY_US = 86_400 * SECOND_US
_HEADERS = ("queue/model/option_table.h", "queue/model/queue_options.h",
            "queue/model/feature_level.h", "queue/model/command.h")
_PROTO = "proto/holdfast/v1/queue.proto"

# By the type of the member: the kind, and the type of the field. Any other type is an enum.
_KINDS = {
    "LogDuration": ("duration", "google.protobuf.Duration"),
    "uint64_t": ("count", "uint64"),
    "bool": ("bool", "bool"),
    "std::string": ("text", "string"),
    "RetryPolicy": ("retry", "RetryPolicy"),
    "RateLimit": ("rate", "RateLimit"),
    "QueueLabels": ("labels", "map<string, string>"),
}
_FACTORIES = {"Micros": 1, "Millis": 1000, "Seconds": SECOND_US}
_OPERATORS = {ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul,
              ast.LShift: operator.lshift}
_STRING = r'"(?:[^"\\]|\\.)*"'


class TableError(Exception):
    """The table cannot be read, or disagrees with the proto."""


@dataclasses.dataclass(frozen=True)
class Option:
    """A row. QueueOption in queue/model/option_table.h describes the columns."""

    name: str
    kind: str  # duration, count, bool, choice, text, retry, rate or labels
    level: int
    flag: str
    help: str
    label: str
    unset: str
    applies_to: str
    # In microseconds, items or bytes. The default of a choice is its place in `words`.
    default: int = 0
    least: int = 0
    most: int = 0
    is_size: bool = False
    is_queue_name: bool = False
    words: tuple[str, ...] = ()
    enum_prefix: str = ""  # of the values of a choice in the API


def _found(pattern: str, text: str, problem: str) -> re.Match[str]:
    match = re.search(pattern, text, re.DOTALL)
    if match is None:
        raise TableError(problem)
    return match


def evaluate(expression: str, source: str) -> int:
    """The value of a C++ constant expression. Durations are in microseconds."""
    def value(node: ast.expr) -> int:
        match node:
            case ast.Constant(value=int(number)):
                return number
            case ast.Name(id="INT64_MAX"):
                return 2**63 - 1
            case ast.Name(id=name):
                definition = _found(rf"constexpr \w+ {name}\b\s*=?([^;]+);", source,
                                    f"{name} is not a constant in the files that are read")
                return evaluate(definition[1], source)
            case ast.BinOp(left=left, op=sign, right=right) if type(sign) in _OPERATORS:
                return int(_OPERATORS[type(sign)](value(left), value(right)))
            case ast.Call(func=ast.Name(id=name), args=[count]) if name in _FACTORIES:
                return _FACTORIES[name] * value(count)
        raise TableError(f"cannot evaluate {expression.strip()}")

    text = re.sub(r"LogDuration::|'|(?<=\d)LL\b", "", expression)
    try:
        return value(ast.parse(f"({text})", mode="eval").body)
    except SyntaxError:
        raise TableError(f"cannot evaluate {expression.strip()}") from None


def _text(literals: str) -> str:
    return "".join(ast.literal_eval(literal) for literal in re.findall(_STRING, literals))


def _columns(row: str) -> dict[str, str]:
    """The designated initializers, with those of the range among them."""
    value = rf"(?:\s*{_STRING})+|\s*\{{\s*{_STRING}[^}}]*\}}|[^,{{}}]+(?=[,}}])"
    return dict(re.findall(rf"\.(?!range\b)(\w+) =({value})", row))


def _choice(words: tuple[str, ...], enum: str, initializer: str, proto_enum: str, source: str,
            proto: str) -> dict[str, Any]:
    body = _found(rf"enum class {enum}\b[^{{]*\{{(.*?)\}}", source,
                  f"{enum} is neither an enum nor a kind that the generator knows")[1]
    members = re.findall(r"\bk[A-Z]\w*", body)
    body = _found(rf"enum {proto_enum} \{{(.*?)\n\}}", proto, f"{_PROTO} lacks {proto_enum}")[1]
    values = re.findall(r"^ *(\w+) = (\d+)", body, re.MULTILINE)
    prefix = values[0][0].removesuffix("UNSPECIFIED")
    expected = [(prefix + word.upper(), str(place)) for place, word in enumerate(words, 1)]
    if values[1:] != expected or len(members) != len(words):
        raise TableError(f"{enum} and {proto_enum} must have the values {words}, in this order")
    default = members.index(initializer.rpartition("::")[2]) if initializer else 0
    return {"words": words, "enum_prefix": prefix, "default": default}


def _option(member: str, row: str, source: str, proto: str) -> Option:
    columns = _columns(row)
    name = _text(columns["name"])
    struct = _found(r"struct QueueOptions \{(.*?)\n\};", source, "QueueOptions is missing")[1]
    declared = _found(rf"([\w:]+) {member}\b(?:\s*=\s*(?:\{{\}}|([^;]+)))?;", struct,
                      f"QueueOptions has no member {member}")
    message = _found(r"message Queue \{(.*?)\n\}", proto, f"{_PROTO} lacks Queue")[1]
    field_type = _found(rf"\n *([\w.]+|map<[\w, ]+>) {name} = \d", message,
                        f"{_PROTO} lacks Queue.{name}")[1]
    kind, expected_type = _KINDS.get(declared[1], ("choice", field_type))
    if field_type != expected_type:
        raise TableError(f"Queue.{name} must have the type {expected_type}")

    details: dict[str, Any] = {}
    if kind == "choice":
        words = tuple(map(_text, re.findall(_STRING, columns["words"])))
        details = _choice(words, declared[1], declared[2], field_type, source, proto)
    elif kind == "text":
        details = {"most": evaluate(columns["bytes_max"], source),
                   "is_queue_name": "kQueueName" in columns.get("syntax", "")}
    elif kind in ("duration", "count"):
        details = {"default": evaluate(declared[2] or "0", source),
                   "least": evaluate(columns.get("min", "0"), source),
                   "most": evaluate(columns.get("max", "INT64_MAX"), source),
                   "is_size": "kBytes" in columns.get("unit", "")}
    texts: dict[str, Any] = {
        column: _text(columns.get(column, ""))
        for column in ("flag", "help", "label", "unset", "applies_to")}
    for column, text in texts.items():
        if kind not in ("retry", "rate") and not text and column != "unset":
            raise TableError(f"the row of {name} needs .{column}")
    level = evaluate(columns["level"], source)
    return Option(name=name, kind=kind, level=level, **texts, **details)


def read_code(paths: Iterable[pathlib.Path]) -> str:
    """The text of C++ or .proto files, without comments."""
    source = "".join(path.read_text(encoding="utf-8") for path in paths)
    return re.sub(rf"({_STRING})|//.*", lambda match: match[1] or "", source)


def read_options(root: pathlib.Path = pathlib.Path()) -> list[Option]:
    """The rows, in the order of their bits. Raises TableError."""
    source = read_code(root / header for header in _HEADERS)
    proto = (root / _PROTO).read_text(encoding="utf-8")
    table = _found(r"kOptionTable = \{(.*?)\n\};", source, "kOptionTable is missing")[1]
    _, *parts = re.split(r"QueueOption<&QueueOptions::(\w+)>", table)
    options = [_option(member, row, source, proto)
               for member, row in zip(parts[::2], parts[1::2], strict=True)]
    paths = re.findall(r'mask path "(\w+)"', re.sub(r"\s*\n\s*//", "", proto))
    if odd := set(paths) ^ {option.name for option in options}:
        raise TableError(f"{', '.join(sorted(odd))}: an option needs a row in kOptionTable, and "
                         f'the words mask path "NAME" in its comment in {_PROTO}')
    return options


def ordered(options: list[Option], first: str, last: str = "") -> list[Option]:
    """Sorts for people. `first` and `last` list names; other options go between them."""
    names = [*first.split(), "", *last.split()]
    return sorted(options, key=lambda one: names.index(one.name if one.name in names else ""))


def duration_limit(micros: int) -> str:
    if micros and micros % DAY_US == 0:
        return "1 day" if micros == DAY_US else f"{micros // DAY_US} days"
    units = ((3600 * SECOND_US, "h"), (SECOND_US, "s"), (1000, "ms"), (1, "µs"))
    return next(f"{micros // size} {unit}" for size, unit in units if micros % size == 0)


def scaled(micros: int, unit_us: int) -> int | float:
    return micros // unit_us if micros % unit_us == 0 else micros / unit_us


def least_span(micros: int, unit_us: int) -> int | float:
    """The server rounds up to microseconds, so any span reaches a minimum of 1 µs."""
    return scaled(micros, unit_us) if micros > 1 else 0
