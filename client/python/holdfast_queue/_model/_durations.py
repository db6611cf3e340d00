"""Lengths of time as users write them: 5, 2.5, "250ms", "1h30m" or a timedelta; in seconds."""

from __future__ import annotations

import re
from datetime import datetime, timedelta, timezone
from typing import Any, Union

from ._checks import wrong_type

Duration = Union[int, float, str, timedelta]

_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
_PROTO_MAX_S = 315_576_000_000  # what a google.protobuf.Duration can hold
_PART = re.compile(r"(\d+(?:\.\d+)?)(ms|s|m|h|d)")


def seconds(value: Duration, name: str = "duration") -> float:
    """Raises TypeError or ValueError, with the option's name, for what is no duration."""
    if isinstance(value, timedelta):
        result = value.total_seconds()
    elif isinstance(value, str):
        if not re.fullmatch(f"(?:{_PART.pattern})+", value):
            raise ValueError(f'{name}: {value!r} is not a duration; write 5, "250ms" or "1h30m"')
        result = sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(value))
    elif isinstance(value, (bool, complex)) or not hasattr(value, "__float__"):
        raise wrong_type(name, value, 'seconds, a text such as "1h30m", or a timedelta')
    else:
        try:
            result = float(value)
        except OverflowError:
            result = float("inf")
    if not 0 <= result < float("inf"):
        raise ValueError(f"{name}: {value!r} is not a duration: it must be finite, and 0 or more")
    return result


def span(value: Duration, name: str) -> dict[str, int]:
    """An option as the fields of a google.protobuf.Duration."""
    length = seconds(value, name)
    if length > _PROTO_MAX_S:
        raise ValueError(f"{name}: {value!r} is too long")
    return to_proto(length)


def to_proto(value: float) -> dict[str, int]:
    """In whole microseconds. Only 0 becomes 0, which often means "no limit"."""
    whole, rest = divmod(max(round(value * 1_000_000), int(value > 0)), 1_000_000)
    return {"seconds": whole, "nanos": rest * 1000}


def moment(value: object, name: str) -> float:
    """A point in time as seconds since 1970. Earlier times become 0."""
    if isinstance(value, str):
        try:
            value = datetime.fromisoformat(re.sub("[Zz]$", "+00:00", value.strip()))
        except ValueError:
            raise ValueError(f"{name}: {value!r} is not a time like 2027-01-05T09:00Z") from None
    if not isinstance(value, datetime):
        raise wrong_type(name, value, "a datetime with a time zone")
    if value.utcoffset() is None:
        raise ValueError(
            f"{name}: {value} has no time zone; add one with .replace(tzinfo=timezone.utc), or "
            "with .astimezone() if it is local time"
        )
    return max(value.timestamp(), 0.0)


def from_proto(duration: Any) -> float:
    return float(duration.seconds + duration.nanos / 1e9)


def time_of(message: Any, name: str) -> datetime | None:
    if not message.HasField(name):
        return None
    time = getattr(message, name)
    return datetime.fromtimestamp(time.seconds + time.nanos / 1e9, timezone.utc)


def describe(value: float) -> str:
    """For people: "1 h", "90 s", "0.5 s"."""
    for unit, size in (("d", 86400), ("h", 3600), ("min", 60)):
        if value >= size and value % size == 0:
            return f"{value / size:g} {unit}"
    return f"{value:g} s"
