"""A timedelta as ISO 8601 text, such as P1DT2.5S, which Pydantic and Java read too."""

from __future__ import annotations

import re
from datetime import timedelta
from fractions import Fraction

_UNITS_S = (365 * 86400, 7 * 86400, 86400, 3600, 60, 1)  # Pydantic writes years of 365 days.
_DURATION = re.compile(
    "([-+]?)P(?!$)(?:#Y)?(?:#W)?(?:#D)?(?:T(?!$)(?:#H)?(?:#M)?(?:#S)?)?".replace(
        "#", r"(-?[0-9]{1,20}(?:\.[0-9]{1,20})?)"
    )
)


def write_duration(value: timedelta) -> str:
    size = abs(value)
    seconds = f"{size.seconds}.{size.microseconds:06}".rstrip("0").rstrip(".")
    days = f"{size.days}D" if size.days else ""
    return f"{'-' if value.days < 0 else ''}P{days}T{seconds}S"


def read_duration(text: str) -> timedelta:
    """Raises ValueError or OverflowError. A month has no fixed length, so it is an error."""
    if not (match := _DURATION.fullmatch(text)):
        raise ValueError("not an ISO 8601 duration")
    sign, *numbers = match.groups()
    seconds = sum(Fraction(number or 0) * unit for number, unit in zip(numbers, _UNITS_S))
    return timedelta(microseconds=round(seconds * (-(10**6) if sign == "-" else 10**6)))
