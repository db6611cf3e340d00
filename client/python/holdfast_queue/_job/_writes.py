"""Judges whether a statement, or a function that may hold the driver's connection, writes."""

from __future__ import annotations

import enum
import gc
import re
from types import CodeType, FrameType, FunctionType, ModuleType
from typing import Any

from .._model import _rules as rules

_TEXT, _WRITE = re.compile(rules.SQL_TEXT), re.compile(rules.SQL_WRITE)
_READ, _DOUBT = re.compile(rules.SQL_READ), re.compile(rules.SQL_DOUBT)
_COMMIT = re.compile(r"(?i)(^|;)\s*COMMIT\b|^\s*END\b")
_ROLLBACK = re.compile(r"(?i)\s*(ROLLBACK|ABORT)(\s+(WORK|TRANSACTION))?[\s;]*")
_DDL = r"(CREATE|DROP)(?!\s+(OR\s+REPLACE\s+)?TEMPORARY\b)|ALTER|RENAME|TRUNCATE|GRANT|REVOKE"
_MYSQL_COMMIT = re.compile(
    rf"(?i)(^|;)\s*({_DDL}|BEGIN|START|LOCK|ANALYZE|CHECK|OPTIMIZE|REPAIR|FLUSH)\b"
)
_DEPTH_MAX, _WIDTH_MAX = 10, 200  # of the search in a step's function
# These lead to every connection, whatever the function does.
_NOT_SEARCHED = ("django.", "asgiref.local", "holdfast_queue", "_contextvars", "logging")


class Writes(enum.IntEnum):
    NONE = 0
    UNKNOWN = 1
    SEEN = 2


def classify(sql: object) -> Writes:
    code = _TEXT.sub(" ", str(sql))
    if _WRITE.match(code):
        return Writes.SEEN
    return Writes.NONE if _READ.match(code) and not _DOUBT.search(code) else Writes.UNKNOWN


def may_commit(sql: object, vendor: str) -> bool:
    code = _TEXT.sub(" ", str(sql))
    return bool(_COMMIT.search(code) or (vendor == "mysql" and _MYSQL_COMMIT.search(code)))


def is_rollback(sql: object) -> bool:
    return bool(_ROLLBACK.fullmatch(str(sql)))


def _names(code: CodeType) -> set[str]:
    return set(code.co_names).union(*(_names(c) for c in code.co_consts if type(c) is CodeType))


def _parts(one: Any, names: set[str]) -> list[Any]:
    """names: those that the functions so far use; this adds to them."""
    kind = type(one)
    if kind is FunctionType:
        names |= (own := _names(one.__code__))
        used = [one.__globals__.get(name) for name in sorted(own)]
        return [*(one.__closure__ or ()), one.__defaults__, one.__kwdefaults__, *used]
    if kind is ModuleType or issubclass(kind, type):
        return [vars(one).get(name) for name in sorted(names & vars(one).keys())]
    if hasattr(kind, "fetchone"):  # Django has subclasses of the drivers' cursors.
        return [getattr(one, "connection", None)]
    if kind is FrameType or str(kind.__module__).startswith(_NOT_SEARCHED):
        return []
    return gc.get_referents(one)[:_WIDTH_MAX]


def holds_driver(function: Any, connection: Any) -> bool:
    """Whether a function can reach the driver's connection or its cursors without Django."""
    driver, level, seen, names = connection.connection, [function], {id(connection)}, set[str]()
    for _ in range(_DEPTH_MAX):
        found = {id(part): part for one in level for part in _parts(one, names)}
        if id(driver) in found:
            return True
        level = [one for key, one in found.items() if key not in seen]
        level = [one for one in level if type(one) not in (str, bytes, int, float)][:_WIDTH_MAX]
        seen.update(map(id, level))
    return False
