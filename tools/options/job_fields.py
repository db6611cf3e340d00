"""Reads queue/model/job_fields.toml, and checks it against the API's JobSpec."""

import dataclasses
import functools
import pathlib
import re
import tomllib
from typing import Any

from tools.options.table import TableError, evaluate, read_code

TABLE = pathlib.Path("queue/model/job_fields.toml")
UINT32_MAX = 2**32 - 1
# The kinds that need no code by hand, with the type of their field.
SIMPLE_KINDS = {"duration": "google.protobuf.Duration", "count": "uint32", "flag": "bool",
                "text": "string"}


@dataclasses.dataclass(frozen=True)
class JobField:
    """A row. The table's header describes the columns."""

    name: str
    kind: str
    level: int
    # In microseconds, items or bytes.
    least: int
    most: int
    default: int | None
    words: tuple[str, ...]
    not_in: tuple[str, ...]
    doc: str
    unset: str
    flag: str
    help: str
    label: str
    hint: str
    row: dict[str, Any]  # as the table has it


def camel(name: str) -> str:
    return re.sub(r"_(.)", lambda match: match[1].upper(), name)


def pascal(name: str) -> str:
    return camel(f"_{name}")


@functools.cache
def model_constant(expression: str) -> int:
    """The value of a C++ expression that may name the constants of queue/model."""
    return evaluate(expression, _model())


@functools.cache
def _model() -> str:
    return read_code(sorted(pathlib.Path("queue/model").glob("*.h")))


def read_messages(proto: str) -> dict[str, dict[str, str]]:
    """By message and field, the type with its label. `proto` must have no comments."""
    field = r"^ *((?:optional |repeated )?[\w.]+|map<[\w., ]+>) (\w+) = \d"
    messages = re.findall(r"^message (\w+) \{(\}|.*?^\})", proto, re.MULTILINE | re.DOTALL)
    return {message: {name: kind for kind, name in re.findall(field, body, re.MULTILINE)}
            for message, body in messages}


def _field(name: str, row: dict[str, Any], proto_type: str) -> JobField:
    texts = {key: row.get(key, "") for key in ("doc", "unset", "flag", "help", "label", "hint")}
    kind = row.get("kind", "")
    for column in ("kind", "doc", "unset", *["max"] * (kind in ("duration", "text"))):
        if column not in row:
            raise TableError(f"{TABLE}: {name} needs the column {column}")
    expected = "optional " * ("default" in row) + SIMPLE_KINDS.get(kind, proto_type)
    if proto_type != expected:
        raise TableError(f"{TABLE}: JobSpec.{name} must have the type {expected}")
    return JobField(
        name=name, kind=kind, level=model_constant(row.get("level", "kFirstLevel")),
        least=model_constant(row.get("min", "0")),
        most=model_constant(row.get("max", str(UINT32_MAX) if kind == "count" else "0")),
        default=row.get("default"), words=tuple(row.get("words", ())),
        not_in=tuple(row.get("not_in", ())), row=row, **texts)


def read_job_fields() -> list[JobField]:
    """The rows, in the order of the message. Raises TableError."""
    rows = tomllib.loads(TABLE.read_text(encoding="utf-8"))
    types = read_messages(read_code([pathlib.Path("proto/holdfast/v1/job.proto")]))["JobSpec"]
    del types["restored"]  # only `backup restore` sets it, so no library offers it
    if list(rows) != list(types):
        raise TableError(f"{TABLE} must have the fields of JobSpec in order: {', '.join(types)}")
    return [_field(name, row, types[name]) for name, row in rows.items()]
