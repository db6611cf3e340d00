"""Describes a step's error as JSON, and rebuilds it in a replay.

A row may come from anywhere, so a rebuild imports nothing and calls no constructor of the program.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import http
import inspect
import json
import math
import re
import sys
from collections.abc import Iterator
from typing import Any, Callable, NoReturn

from .._model import _rules as rules
from ._failures import message_of
from ._left_out import LeftOut, status_of
from ._step_rows import StepFailed

_MESSAGE_MAX = 2000
_TEXT_MAX = 256
_CAUSES_MAX = 4
_CLASSES_MAX = 256
_MESSAGE = "__holdfast_message__"
_HEAP_TYPE = 1 << 9  # in __flags__: the class is not built in
_SENSITIVE = re.compile(
    r"request(?!_?id$)|response|header|cookie|auth|token|secret|password|api_?key", re.IGNORECASE
)
_SHAPE = {"type": str, "message": str, "fields": dict, "next": str, "at": int, "now": int}


def _name_of(kind: type) -> str:
    return f"{kind.__module__}.{kind.__qualname__}"


def _is_scalar(value: object) -> bool:
    if type(value) is http.HTTPStatus:
        return True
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


def _kept_of(name: str, value: Any) -> dict[str, Any]:
    """What is kept of an enum, and of the response that requests and httpx attach to errors."""
    if issubclass(type(value), enum.Enum):
        return {"enum": _name_of(type(value)), "name": value.name}
    known = status_of(value) if name == "response" else {}
    return {key: one for key, one in known.items() if _is_scalar(one)}


def _stand_in(name: str, known: dict[str, Any], on_read: Callable[[str], NoReturn]) -> Any:
    """An enum's member is compared with `is`, which a LeftOut would not notice."""
    kind = find_class(known["enum"], enum.Enum) if "enum" in known else None
    if kind is not None and known["name"] in kind.__members__:
        return kind[known["name"]]
    return LeftOut(name, {} if "enum" in known else known, on_read)


def describe(error: BaseException, causes: int = _CAUSES_MAX) -> dict[str, Any]:
    """`partial` says that something was left out, and `missing` which fields."""
    own = {name: value for name, value in _attributes(error) if not name.startswith("__")}
    kept = [
        (name, value)
        for name, value in own.items()
        if _is_scalar(name) and _is_scalar(value) and not (value and _SENSITIVE.search(name))
    ]
    fields, message, args = (
        dict(kept[: rules.ERROR_FIELDS_MAX]),
        message_of(error),
        list(error.args),
    )
    facts: dict[str, Any] = {"type": _name_of(type(error)), "message": message[:_MESSAGE_MAX]}
    facts["fields"] = fields
    left_out = {name: value for name, value in own.items() if name not in fields}
    has_args = args == [message] if all(type(one) is str for one in args) else False
    if not has_args and len(args) <= rules.ERROR_FIELDS_MAX:
        secrets = set(map(id, left_out.values()))
        has_args = all(_is_scalar(one) and id(one) not in secrets for one in args)
        facts |= {"args": args} if has_args else {"missing_args": len(args)}
    if has_args and not left_out and len(message) <= _MESSAGE_MAX and error.__cause__ is None:
        return facts
    # C code reads the fields of built-in classes without checking their types.
    built_in = _slots(_built_in_base(type(error)))
    names = [name for name in left_out if _is_scalar(name) and name not in built_in][
        : rules.ERROR_FIELDS_MAX
    ]
    facts |= {"partial": True, "missing": {name: _kept_of(name, own[name]) for name in names}}
    if error.__cause__ is not None and causes:
        facts["cause"] = describe(error.__cause__, causes - 1)
    return facts


def parse(row: Any) -> dict[str, Any]:
    """The description in an ERROR row. Every key of _SHAPE has a value of its type."""
    try:
        facts = dict(json.loads(row.result.value))
    except (ValueError, TypeError):
        facts = {"type": row.failure.type, "message": row.failure.message}
    return _shaped(facts)


def _shaped(facts: dict[str, Any]) -> dict[str, Any]:
    return facts | {key: kind() for key, kind in _SHAPE.items() if type(facts.get(key)) is not kind}


def find_class(name: str, base: type = Exception) -> Any:
    """Looks among the classes of the loaded modules. Returns None if there is no such subclass."""
    parts = name.split(".")
    for split in range(len(parts) - 1, 0, -1):
        found: Any = sys.modules.get(".".join(parts[:split]))
        for part in parts[split:]:
            found = getattr(found, "__dict__", {}).get(part)
        if isinstance(found, type) and issubclass(found, base):
            return found
    return None


def _search_classes(name: str) -> list[type[Exception]]:
    """Finds local and generated classes too. Several can have one name; the newest comes last."""
    kinds = [Exception]
    for kind in kinds:
        kinds += type.__subclasses__(kind)
    named = (kind for kind in kinds if _name_of(kind) == name and _MESSAGE not in vars(kind))
    return list(dict.fromkeys(named))


def rebuild(facts: dict[str, Any], on_read: Callable[[str], NoReturn]) -> tuple[Exception, bool]:
    """Returns the error, and whether the handler cannot tell it from the original.

    on_read: is called when the handler uses a part that was left out.
    """
    known = find_class(facts["type"])
    kinds: list[Any] = [known] if known else _search_classes(facts["type"])
    with contextlib.suppress(Exception):  # There is no such class, or it needs its constructor.
        kind = _printable(kinds[-1]) if _prints_missing_part(kinds[-1], facts) else kinds[-1]
        error = _instance(kind, facts, on_read)
        is_same = len(kinds) == 1 and message_of(error) == facts["message"]
        if type(facts.get("cause")) is dict:
            error.__cause__ = rebuild(_shaped(facts["cause"]), on_read)[0]
        return error, is_same and not facts.get("partial")
    unknown = StepFailed(facts["message"])
    unknown.type, unknown.fields = facts["type"], facts["fields"]
    return unknown, False


def _prints_missing_part(kind: type[Exception], facts: dict[str, Any]) -> bool:
    reads = []

    def on_read(path: str) -> NoReturn:
        reads.append(path)
        raise AttributeError(path)

    error = _instance(kind, facts, on_read)
    with contextlib.suppress(Exception):
        repr(error)
    is_garbled = message_of(error) != facts["message"] and "missing_args" in facts
    return is_garbled or bool(reads)


@functools.lru_cache(maxsize=_CLASSES_MAX)
def _printable(kind: type[Exception]) -> type[Exception]:
    """A subclass of the same name that prints the stored message, so that logging reads nothing."""
    members = {
        "__module__": kind.__module__,
        "__qualname__": kind.__qualname__,
        "__str__": lambda error: getattr(error, _MESSAGE),
        "__repr__": lambda error: f"{kind.__name__}({getattr(error, _MESSAGE)!r})",
        _MESSAGE: "",
    }
    return type(kind.__name__, (kind,), members)


def _built_in_base(kind: Any) -> Any:
    while kind.__flags__ & _HEAP_TYPE:
        kind = kind.__base__
    return kind


def _instance(
    kind: type[Exception], facts: dict[str, Any], on_read: Callable[[str], NoReturn]
) -> Exception:
    base = _built_in_base(kind)
    error: Exception = base.__new__(kind)
    args = facts.get("args", [facts["message"]])
    if count := min(facts.get("missing_args", 0), rules.ERROR_FIELDS_MAX):
        args = [LeftOut("args", {}, on_read, facts["message"] if count == 1 else "")] * count
    BaseException.__init__(error, *args)
    slots, built_in = _slots(kind), _slots(base)
    missing = facts.get("missing", {}).items()
    parts = {name: _stand_in(name, one, on_read) for name, one in missing if name not in built_in}
    for name, value in (parts | facts["fields"]).items():
        if name.startswith("__"):
            continue
        if name in slots:
            slots[name].__set__(error, value)
        else:
            vars(error)[name] = value
    if _MESSAGE in vars(kind):
        vars(error)[_MESSAGE] = facts["message"]
    return error
