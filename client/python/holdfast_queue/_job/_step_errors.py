"""Describes a step's error as JSON, and rebuilds it in a replay.

A row may come from anywhere, so a rebuild imports nothing and calls no constructor of the program.
"""

from __future__ import annotations

import contextlib
import inspect
import json
import math
import re
import sys
from collections.abc import Iterator
from typing import Any

from ._failures import message_of
from ._step_rows import StepFailed

_MESSAGE_MAX = 2000
_FIELDS_MAX = 32
_TEXT_MAX = 256
_HEAP_TYPE = 1 << 9  # in __flags__: the class is not built in
_SENSITIVE = re.compile(
    r"request(?!_?id$)|response|header|cookie|auth|token|secret|password|api_?key", re.IGNORECASE
)
_SHAPE = {"type": str, "message": str, "fields": dict, "next": str, "at": int, "now": int}


def _name_of(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def _is_scalar(value: object) -> bool:
    if type(value) is str:
        return len(value) <= _TEXT_MAX
    if type(value) is int:
        return abs(value) < 1 << 64
    return value is None or type(value) is bool or (type(value) is float and math.isfinite(value))


def _slots(kind: type) -> dict[str, Any]:
    """The attributes outside __dict__, such as an OSError's errno."""
    members = (pair for base in kind.__mro__ for pair in vars(base).items())
    return {name: one for name, one in members if inspect.ismemberdescriptor(one)}


def _attributes(error: BaseException) -> Iterator[tuple[str, Any]]:
    yield from vars(error).items()
    for name in _slots(type(error)):
        if (value := getattr(error, name, None)) is not None:
            yield name, value


def describe(error: BaseException) -> dict[str, Any]:
    """`partial` says that something was left out."""
    own = {name: value for name, value in _attributes(error) if not name.startswith("__")}
    kept = [
        (name, value)
        for name, value in own.items()
        if _is_scalar(name) and _is_scalar(value) and not (value and _SENSITIVE.search(name))
    ]
    fields, message, args = dict(kept[:_FIELDS_MAX]), message_of(error), list(error.args)
    facts = {"type": _name_of(type(error)), "message": message[:_MESSAGE_MAX], "fields": fields}
    left_out = {id(value) for name, value in own.items() if name not in fields}
    has_args = args == [message] if all(type(one) is str for one in args) else False
    if not has_args and len(args) <= _FIELDS_MAX:
        has_args = all(_is_scalar(one) and id(one) not in left_out for one in args)
        facts |= {"args": args} if has_args else {}
    is_whole = has_args and not left_out and len(message) <= _MESSAGE_MAX
    return facts if is_whole and error.__cause__ is None else {**facts, "partial": True}


def parse(row: Any) -> dict[str, Any]:
    """The description in an ERROR row. Every key of _SHAPE has a value of its type."""
    try:
        facts = dict(json.loads(row.result.value))
    except (ValueError, TypeError):
        facts = {"type": row.failure.type, "message": row.failure.message}
    return facts | {key: kind() for key, kind in _SHAPE.items() if type(facts.get(key)) is not kind}


def find_class(name: str) -> type[Exception] | None:
    """Looks among the classes of the loaded modules."""
    parts = name.split(".")
    for split in range(len(parts) - 1, 0, -1):
        found: Any = sys.modules.get(".".join(parts[:split]))
        for part in parts[split:]:
            found = getattr(found, "__dict__", {}).get(part)
        if isinstance(found, type) and issubclass(found, Exception):
            return found
    return None


def _search_classes(name: str) -> list[type[Exception]]:
    """Finds local and generated classes too. Several can have one name; the newest comes last."""
    kinds = [Exception]
    for kind in kinds:
        kinds += type.__subclasses__(kind)
    return list(dict.fromkeys(kind for kind in kinds if _name_of(kind) == name))


def rebuild(facts: dict[str, Any]) -> tuple[Exception, bool]:
    """Returns the error, and whether the handler cannot tell it from the original."""
    known = find_class(facts["type"])
    kinds = [known] if known else _search_classes(facts["type"])
    with contextlib.suppress(Exception):  # There is no such class, or it needs its constructor.
        error = _instance(kinds[-1], facts)
        is_same = len(kinds) == 1 and message_of(error) == facts["message"]
        return error, is_same and not facts.get("partial")
    unknown = StepFailed(facts["message"])
    unknown.type, unknown.fields = facts["type"], facts["fields"]
    return unknown, False


def _instance(kind: type[Exception], facts: dict[str, Any]) -> Exception:
    base: Any = kind
    while base.__flags__ & _HEAP_TYPE:
        base = base.__base__
    error: Exception = base.__new__(kind)
    BaseException.__init__(error, *facts.get("args", [facts["message"]]))
    slots = _slots(kind)
    for name, value in facts["fields"].items():
        if name.startswith("__"):
            continue
        if name in slots:
            slots[name].__set__(error, value)
        else:
            vars(error)[name] = value
    return error
