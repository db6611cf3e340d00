"""How the value that a handler returns becomes the result of its job, and back."""

from __future__ import annotations

import re
from typing import Any, TypedDict

from .._model._codecs import (
    PLAIN_JSON,
    WARNS_OF_KEYS,
    Codec,
    PlainJson,
    TypedJson,
    encode,
    encode_text,
)
from .._model._limits import RESULT_BYTES_MAX
from .._model._typed import to_data
from .._model._warnings import Warnings
from ._failures import message_of

BYTES, TEXT, JSON, LOST, NONE = 1, 2, 3, 4, 5
_REASON_LENGTH_MAX = 300


class Result(TypedDict):
    """The fields of a WorkResult."""

    format: int
    value: bytes


NO_RESULT = Result(format=NONE, value=b"")


def lost_result(why: str) -> Result:
    return Result(format=LOST, value=why[:_REASON_LENGTH_MAX].encode(errors="backslashreplace"))


def warn_if_lost(warnings: Warnings, queue: str, result: Result | None) -> None:
    if result is not None and result["format"] == LOST:
        why = result["value"].decode().rstrip(".")
        warnings.warn("result_lost", queue, f"{why[:1].upper()}{why[1:]}.")


def _writes_json(codec: Codec) -> bool:
    """Any other codec may encrypt, so nothing bypasses it."""
    return getattr(codec.encode, "__func__", None) in (PlainJson.encode, TypedJson.encode)


def _encode(codec: Codec, value: Any) -> Result:
    if not _writes_json(codec):
        return Result(format=BYTES, value=encode(codec, value))
    if isinstance(value, str):
        return Result(format=TEXT, value=encode_text(value))
    if isinstance(value, (bytes, bytearray, memoryview)):
        return Result(format=BYTES, value=bytes(value))
    return Result(format=JSON, value=encode(codec, value))


def _encode_converted(codec: Codec, value: Any) -> Result:
    try:
        return _encode(codec, value)
    except TypeError:
        return _encode(codec, to_data(value, tagged=isinstance(codec, TypedJson)))


def encode_result(codec: Codec, value: Any, *, converts: bool = False) -> Result:
    """Never raises: a value that cannot be kept becomes a lost result that says why.

    converts: also accepts the types of to_data, for a workflow or a typed handler.
    """
    if value is None:
        return NO_RESULT
    before = WARNS_OF_KEYS.set(False)  # Many handlers return values that nobody reads.
    try:
        result = (_encode_converted if converts else _encode)(codec, value)
    except Exception as error:
        why = re.sub(r"^data\b", "result", message_of(error) or type(error).__name__)
        return lost_result(f"the result could not be encoded: {why}")
    finally:
        WARNS_OF_KEYS.reset(before)
    size = len(result["value"])
    if size > RESULT_BYTES_MAX:
        return lost_result(f"the result has {size} bytes, and the limit is 256 KiB")
    return result


def encode_data(codec: Codec, value: Any) -> Result | None:
    """For a value that is sent to a workflow. Raises a ValueError if it cannot be kept."""
    result = encode_result(codec, value, converts=True)
    if result["format"] == LOST:
        raise ValueError(result["value"].decode())
    return None if value is None else result


def to_body(codec: Codec, result: Any) -> bytes:
    """The body of a job whose data is this WorkResult."""
    if result.format in (BYTES, JSON):
        return bytes(result.value)
    return encode(codec, result.value.decode(errors="replace") if result.format == TEXT else None)


def decode_result(codec: Codec, end: Any) -> tuple[Any, str | None]:
    """Returns the result in a JobEnd, and why there is none if it is lost. Never raises."""
    kind, value = end.result.format, end.result.value
    if not end.HasField("result") or kind == NONE:
        return None, None
    if kind == LOST:
        return None, value.decode(errors="replace") or "no reason is known"
    if kind == TEXT:
        return value.decode(errors="replace"), None
    try:
        if kind == JSON:
            return (codec if _writes_json(codec) else PLAIN_JSON).decode(value), None
        return value if _writes_json(codec) else codec.decode(value), None
    except Exception as error:
        return None, f"the result could not be decoded: {message_of(error)}"
