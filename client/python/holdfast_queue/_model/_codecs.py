"""How data becomes the body of a job, and back."""

from __future__ import annotations

import base64
import json
import math
import re
import warnings
from contextvars import ContextVar
from datetime import date, datetime
from decimal import Decimal
from typing import Any, Callable, Protocol
from uuid import UUID

from . import _checks
from ._mappings import lost_contents
from ._typed import is_record, to_data

_SAFE_INTEGER_MAX = 2**53 - 1
_BYTES = (bytes, bytearray, memoryview)
_TYPED = (date, Decimal, UUID, *_BYTES)
_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))
_SURROGATE = re.compile("[\ud800-\udfff]")
WARNS_OF_KEYS = ContextVar("holdfast_warns_of_keys", default=True)


class Codec(Protocol):
    """Turns data into the body of a job, and back.

    A codec gets all data, including bytes. Producers and workers need the same one.
    """

    def encode(self, value: Any, /) -> bytes: ...

    def decode(self, body: bytes, /) -> Any: ...


class _Refused(Exception):
    """Collects the path to a value on its way up, so that good data pays nothing for paths."""

    def __init__(self, kind: type[Exception], why: str) -> None:
        self.kind = kind
        self.why = why
        self.path = ""


def _name(value: object) -> str:
    return type(value).__name__


def _plain(value: Any, special: Callable[[Any], Any] | None) -> Any:
    """Returns the value in JSON's own types. special: converts the types that JSON lacks."""
    if type(value) is int and special is None:
        return value
    if isinstance(value, str):
        if not value.isascii() and _SURROGATE.search(value):
            raise _Refused(ValueError, f"is a {_name(value)} with a lone surrogate")
    elif isinstance(value, float):
        if not math.isfinite(value):
            raise _Refused(ValueError, f"is the {_name(value)} {value}, which JSON lacks")
    elif isinstance(value, (dict, list, tuple)):
        return _plain_parts(value, special)
    elif value is None or isinstance(value, int):
        return value if special is None else special(value)
    elif is_record(value):
        return _plain(to_data(value, tagged=special is not None), special)
    elif special is not None:
        return special(value)
    else:
        raise _unknown(value)
    return value


def _plain_parts(value: Any, special: Callable[[Any], Any] | None) -> Any:
    is_dict = isinstance(value, dict)
    if is_dict and type(value) is not dict and (lost := lost_contents(value)):
        raise _Refused(TypeError, f"is {lost}")
    parts = {}
    for key, part in value.items() if is_dict else enumerate(value):
        is_plain = not is_dict or (type(key) is str and key.isascii())
        name = key if is_plain else _key(key, special is None)
        if name in parts:
            raise _Refused(ValueError, f"has two keys that are both {name!r} in JSON")
        try:
            parts[name] = _plain(part, special)
        except _Refused as refused:
            refused.path = f"[{key!r}]{refused.path}"
            raise
    if not is_dict:
        return list(parts.values())
    return {"$type": "object", "value": parts} if special and "$type" in parts else parts


def _key(key: object, converts: bool) -> Any:
    """converts: numbers, booleans and None become text, as in Python's json module."""
    if isinstance(key, str):
        return _plain(key, None)
    if not converts or not (key is None or isinstance(key, (int, float))):
        why = f"has the {_name(key)} key {key!r}, but JSON has only strings as keys"
        raise _Refused(TypeError, why)
    if WARNS_OF_KEYS.get():
        warnings.warn(
            f"data has a dict with {type(key).__name__} keys, which workers get as strings; "
            "convert them with str()",
            stacklevel=1,  # So Python shows it once, wherever the call is.
        )
    return _ENCODER.encode(_plain(key, None))


def _unknown(value: object) -> _Refused:
    hint = "; use Client(codec=TypedJson())" if isinstance(value, _TYPED) else ""
    return _Refused(TypeError, f"has the type {_name(value)}, which JSON lacks{hint}")


def _dump(value: Any, special: Callable[[Any], Any] | None) -> bytes:
    try:
        return _ENCODER.encode(_plain(value, special)).encode()
    except _Refused as refused:
        raise refused.kind(f"data{refused.path} {refused.why}") from None
    except RecursionError:
        raise ValueError("data contains itself, or is nested too deeply") from None


class PlainJson:
    """The default: bytes as they are, all else as JSON. Refuses what JSON cannot hold."""

    def encode(self, value: Any, /) -> bytes:
        return bytes(value) if isinstance(value, _BYTES) else _dump(value, None)

    def decode(self, body: bytes, /) -> Any:
        return json.loads(body)


def _tagged(value: Any) -> Any:
    if value is None or (isinstance(value, int) and abs(value) <= _SAFE_INTEGER_MAX):
        return value
    for kind, name, write in _WRITERS:
        if isinstance(value, kind):
            return {"$type": name, "value": write(value)}
    raise _unknown(value)


def _write_datetime(value: datetime) -> str:
    # The Timestamp of pandas has nanoseconds. Its NaT has NaN there, and would become the year 1.
    if getattr(value, "nanosecond", 0) % 1000:
        why = f"is the {_name(value)} {value}, which a datetime cannot hold; convert or round it"
        raise _Refused(ValueError, why)
    return datetime.isoformat(value)


def read_datetime(text: str) -> datetime:
    # Before Python 3.11, fromisoformat takes no Z, and only 3 or 6 decimal places.
    text = re.sub(r"\.(\d+)", lambda match: "." + match[1][:6].ljust(6, "0"), text)
    return datetime.fromisoformat(re.sub("Z$", "+00:00", text))


# The methods of the base classes, because a subclass such as an enum may print something else.
_WRITERS: tuple[tuple[Any, str, Callable[[Any], str]], ...] = (
    (int, "bigint", lambda value: str(int(value))),
    (datetime, "datetime", _write_datetime),  # before date, which is its base class
    (date, "date", date.isoformat),
    (Decimal, "decimal", Decimal.__str__),
    (UUID, "uuid", UUID.__str__),
    (_BYTES, "bytes", lambda value: base64.b64encode(bytes(value)).decode()),
)
_READERS: dict[str, Callable[[str], Any]] = {
    "bigint": int,
    "datetime": read_datetime,
    "date": date.fromisoformat,
    "decimal": Decimal,
    "uuid": UUID,
    "bytes": lambda text: base64.b64decode(text, validate=True),
}


def _untagged(value: Any) -> Any:
    if isinstance(value, list):
        return [_untagged(part) for part in value]
    if not isinstance(value, dict):
        return value
    if "$type" not in value:
        return {key: _untagged(part) for key, part in value.items()}
    name, content = value["$type"], value.get("value")
    if name == "object" and isinstance(content, dict):
        return {key: _untagged(part) for key, part in content.items()}
    if name not in ("object", *_READERS):
        raise ValueError(f"the body has the unknown $type {name!r}")
    if name != "object" and isinstance(content, str):
        try:
            return _READERS[name](content)
        except (ValueError, ArithmeticError):
            pass
    raise ValueError(f"the body has {content!r:.80}, which is not a valid {name}")


class TypedJson:
    """A codec: JSON that also carries datetime, date, Decimal, UUID, bytes and large integers.

    The Node library has the same format. A datetime keeps its UTC offset, but not its zone's name.

    Keys must be strings, and a subclass arrives as its base type. It rejects a pandas Timestamp
    with nanoseconds, and NaT.
    """

    def encode(self, value: Any, /) -> bytes:
        return _dump(value, _tagged)

    def decode(self, body: bytes, /) -> Any:
        return _untagged(json.loads(body))


PLAIN_JSON = PlainJson()


def check_codec(codec: Any) -> Codec:
    if codec is None:
        return PLAIN_JSON
    if codec is TypedJson:
        return TypedJson()
    if not all(callable(getattr(codec, name, None)) for name in ("encode", "decode")):
        raise _checks.wrong_type("codec", codec, "an object with encode and decode")
    return codec  # type: ignore[no-any-return]


def encode_text(text: str) -> bytes:
    try:
        return str.encode(_plain(text, None))
    except _Refused as refused:
        raise refused.kind(f"data {refused.why}") from None


def encode(codec: Codec, data: Any) -> bytes:
    """Returns a copy, so that the caller may reuse its buffer."""
    body: object = codec.encode(data)
    if not isinstance(body, _BYTES):
        raise _checks.wrong_type("the result of codec.encode", body, "bytes")
    return bytes(body)
