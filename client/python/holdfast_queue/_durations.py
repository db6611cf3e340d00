"""Lengths of time as users write them: 5, 2.5, "250ms", "1h30m" or a timedelta; in seconds."""

from __future__ import annotations

import re
from datetime import datetime, timedelta, timezone
from typing import Any, Union

Duration = Union[int, float, str, timedelta]

_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
_PART = re.compile(r"(\d+(?:\.\d+)?)(ms|s|m|h|d)")


def seconds(value: Duration) -> float:
    """Raises ValueError for a text that is no duration, and for what is below 0."""
    if isinstance(value, timedelta):
        result = value.total_seconds()
    elif isinstance(value, str):
        if not re.fullmatch(f"(?:{_PART.pattern})+", value):
            raise ValueError(f'{value!r} is not a duration; write 5, "250ms" or "1h30m"')
        result = sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(value))
    else:
        result = float(value)
    if not 0 <= result < float("inf"):
        raise ValueError(f"{value!r} is not a duration: it must be 0 or more")
    return result


def to_proto(value: float) -> dict[str, int]:
    """The fields of a google.protobuf.Duration, in whole microseconds."""
    whole, rest = divmod(round(value * 1_000_000), 1_000_000)
    return {"seconds": whole, "nanos": rest * 1000}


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
