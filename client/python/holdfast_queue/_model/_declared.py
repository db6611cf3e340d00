"""Converts decoded data to the type that a program has declared, and checks that it fits.

Errors name the field and the types, but not the value, which may be personal data.
"""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import functools
import json
import sys
from collections import Counter, OrderedDict, abc
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from pathlib import PurePath
from typing import Annotated, Any, Callable, Literal, get_args, get_origin
from uuid import UUID

from ._codecs import read_datetime
from ._typed import is_model, is_record, to_data
from ._typing._generics import UNIONS, hints_of, meaning, parents
from ._typing._iso_durations import read_duration

_NONE = type(None)
_ERRORS_MAX = 5
_FROM_TEXT: dict[type, Callable[[str], Any]] = {
    datetime: read_datetime,
    date: date.fromisoformat,
    time: time.fromisoformat,
    timedelta: read_duration,
    Decimal: Decimal,
    UUID: UUID,
}
_COLLECTIONS: dict[Any, type] = {
    **dict.fromkeys((list, abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable), list),
    **dict.fromkeys((set, abc.Set, abc.MutableSet), set),
    frozenset: frozenset,
    tuple: tuple,
}


class DataMismatch(ValueError):
    """Data, a result or a step's value does not fit its declared type. It names the field."""


def as_declared(value: Any, kind: Any, path: str) -> Any:
    """Returns the value as `kind`, or raises DataMismatch. path: the value's name in errors."""
    if kind is Any:
        return value
    kind = _NONE if kind is None else kind
    base, arguments = get_origin(kind) or kind, get_args(kind)
    if base in UNIONS:
        return _one_of(value, arguments, path)
    if base is Literal:
        return _literal(value, arguments, path)
    if base is Annotated or not isinstance(base, type):
        return as_declared(value, meaning(kind), path)
    if base in _COLLECTIONS:
        return _collection(value, base, arguments, path)
    if dataclasses.is_dataclass(base) or hasattr(base, "_fields"):
        return value if isinstance(value, base) else _record(value, kind, path)
    if issubclass(base, abc.Mapping):
        return _mapping(value, kind, path)
    if is_model(base):
        return value if isinstance(value, base) else _model(value, base, path)
    if issubclass(base, list) and type(value) is list:  # as in `class Lines(list[Line])`
        parent = next(one for one in parents(kind) if issubclass(get_origin(one) or one, list))
        value = list(as_declared(value, parent, path))
    return _scalar(value, base, path)


def _wrong(value: object, kind: Any, path: str) -> DataMismatch:
    expected, found = ("None" if one is _NONE else one.__name__ for one in (kind, type(value)))
    return DataMismatch(f"{path} must be {expected}, not {found}")


def _scalar(value: Any, kind: Any, path: str) -> Any:
    if getattr(kind, "_is_protocol", False):
        return value
    if isinstance(value, kind) and (type(value), kind) not in ((bool, int), (datetime, date)):
        return value
    try:
        if issubclass(kind, enum.Enum):
            known = [one for one in kind if to_data(one, tagged=False) == value]
            return known[0] if known else kind(value)
        if kind in (float, Decimal) and type(value) in (int, float):
            return kind(str(value))
        # freezegun replaces date and datetime with subclasses, which accept the real ones.
        read = next((_FROM_TEXT[one] for one in kind.__mro__ if one in _FROM_TEXT), None)
        if read and isinstance(value, str) and isinstance(result := read(value), kind):
            return result
        if issubclass(kind, PurePath) and isinstance(value, str):
            return kind(value)
        if kind is not bool and issubclass(kind, type(value)):
            return kind(value)
    except (ValueError, TypeError, ArithmeticError, NotImplementedError):
        raise DataMismatch(f"{path} is not a valid {kind.__name__}") from None
    raise _wrong(value, kind, path)


def _literal(value: Any, choices: tuple[Any, ...], path: str) -> Any:
    value = to_data(value, tagged=False)
    for choice in choices:
        plain = to_data(choice, tagged=False)
        if type(value) is type(plain) and value == plain:
            return choice
    raise DataMismatch(f"{path} must be {' or '.join(map(repr, choices))}")


def _one_of(value: Any, kinds: tuple[Any, ...], path: str) -> Any:
    if type(value) in kinds and not isinstance(value, (str, dict, list)):
        return value
    fits, errors = [], []
    for kind in kinds:
        try:
            fits.append(as_declared(value, kind, path))
        except DataMismatch as error:
            errors += [] if kind is _NONE else [str(error)]
    if not fits:
        raise DataMismatch(", or ".join(list(dict.fromkeys(errors))[:_ERRORS_MAX]))
    if len(fits) == 1:
        return fits[0]
    # Any text is a path, so a path comes last.
    fits.sort(key=lambda fit: (isinstance(fit, PurePath), _distance(fit, value)))
    best, second = fits[:2]
    are_rivals = is_record(best) and is_record(second) and type(best) is not type(second)
    if are_rivals and _distance(best, value) == _distance(second, value):
        raise DataMismatch(
            f"{path} fits both {type(best).__name__} and {type(second).__name__}; "
            "give each a field with its own Literal"
        )
    return best


def _distance(fit: Any, value: Any) -> int:
    """How much `fit` would differ from `value` if it were sent."""
    sent = to_data(fit, tagged=False)
    if isinstance(sent, dict) and isinstance(value, dict):
        return len(sent.keys() ^ value.keys())
    return int(sent != value)


def _collection(value: Any, base: Any, kinds: tuple[Any, ...], path: str) -> Any:
    if not isinstance(value, (list, tuple, set, frozenset)):
        raise _wrong(value, base, path)
    if base is not tuple or not kinds or kinds[-1] is ...:
        kinds = (kinds[:1] or (Any,)) * len(value)
    if len(kinds) != len(value):
        raise DataMismatch(f"{path} must have {len(kinds)} items, not {len(value)}")
    parts = (as_declared(part, kinds[i], f"{path}[{i}]") for i, part in enumerate(value))
    return _COLLECTIONS[base](parts)


def _mapping(value: Any, kind: Any, path: str) -> Any:
    base = get_origin(kind) or kind
    if not isinstance(value, abc.Mapping):
        raise _wrong(value, base, path)
    if hasattr(base, "__required_keys__"):  # a TypedDict
        # With postponed annotations, __required_keys__ overlooks NotRequired.
        hints = base.__annotations__
        required = [key for key in base.__required_keys__ if "NotRequired[" not in str(hints[key])]
        return {**value, **_fields(value, kind, sorted(required), path)}
    of_key, of_part, *_ = *get_args(kind), Any, Any
    parts = {
        _key(key, of_key, f"a key of {path}"): as_declared(part, of_part, f"{path}[{key!r:.80}]")
        for key, part in value.items()
    }
    if isinstance(parts, base):
        return parts
    if base in (Counter, OrderedDict):
        return base(parts)
    if isinstance(value, base):  # Another codec has rebuilt it.
        return value
    raise DataMismatch(f"{path} cannot be rebuilt as {base.__name__}; declare it as a dict")


def _key(key: Any, kind: Any, path: str) -> Any:
    try:
        return as_declared(key, kind, path)
    except DataMismatch:
        with contextlib.suppress(ValueError, TypeError):  # JSON writes a numeric key as text.
            return as_declared(json.loads(key), kind, path)
        raise


@functools.lru_cache(maxsize=1000)
def _field_types(kind: Any) -> dict[str, Any]:
    base: Any = get_origin(kind) or kind
    try:
        hints = hints_of(kind)
    except (NameError, TypeError) as error:
        raise unresolved(base.__name__, error) from None
    if dataclasses.is_dataclass(base):
        hints = {one.name: hints[one.name] for one in dataclasses.fields(base)}
    return {**dict.fromkeys(getattr(base, "_fields", ()), Any), **hints}


def unresolved(owner: str, error: Exception) -> TypeError:
    return TypeError(
        f"could not read the annotations of {owner}: {error}. Define or import their types "
        "earlier in the module, outside functions and `if TYPE_CHECKING`"
    )


def _fields(value: Any, kind: Any, required: list[str], path: str) -> dict[str, Any]:
    """Ignores unknown keys, so that a producer can add a field before its workers know it."""
    for name in required:
        if name not in value:
            raise DataMismatch(f"{path}.{name} is missing")
    return {
        name: as_declared(value[name], hint, f"{path}.{name}")
        for name, hint in _field_types(kind).items()
        if name in value
    }


def _record(value: Any, kind: Any, path: str) -> Any:
    """Builds a dataclass or a NamedTuple."""
    base: Any = get_origin(kind) or kind
    declared = dataclasses.fields(base) if dataclasses.is_dataclass(base) else ()
    # A field without a default has MISSING in both places.
    required = [one.name for one in declared if one.init and one.default is one.default_factory]
    if issubclass(base, tuple) and isinstance(value, list):
        value = dict(zip(_field_types(kind), value))
    if not isinstance(value, dict):
        raise _wrong(value, base, path)
    fields = _fields(value, kind, required, path)
    later = {f.name: fields.pop(f.name) for f in declared if not f.init and f.name in fields}
    try:
        record = base(**{_parameter(base, name): part for name, part in fields.items()})
    except (ValueError, TypeError) as error:
        raise DataMismatch(f"{path} is not a valid {base.__name__}: {error}") from error
    for name, part in later.items():
        object.__setattr__(record, name, part)
    return record


def _parameter(kind: Any, name: str) -> str:
    """A dataclass of Pydantic takes a field only by its alias."""
    field = getattr(kind, "__pydantic_fields__", {}).get(name)
    by_alias = getattr(kind, "__pydantic_config__", {}).get("validate_by_alias", True)
    alias = getattr(field, "validation_alias", None) if by_alias else None
    return next((one for one in getattr(alias, "choices", [alias]) if isinstance(one, str)), name)


def _model(value: Any, kind: Any, path: str) -> Any:
    try:
        # A strict model accepts a date as text only from JSON.
        read, given = kind.model_validate_json, json.dumps(to_data(value, tagged=False))
    except TypeError:  # The codec carries more than JSON does.
        read, given = kind.model_validate, value
    try:
        return read(given)
    except sys.modules["pydantic"].ValidationError as error:
        lines = []
        for one in error.errors()[:_ERRORS_MAX]:
            steps = (f"[{step}]" if isinstance(step, int) else f".{step}" for step in one["loc"])
            lines.append(f"{path}{''.join(steps)}: {one['msg']}")
        raise DataMismatch("; ".join(lines)) from None
