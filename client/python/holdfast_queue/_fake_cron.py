"""Finds the faults for which the server refuses a cron expression or a time zone."""

from __future__ import annotations

import functools
import re
import zoneinfo

_MONTHS = "january february march april may june july august september october november december"
_WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday"
_FIELDS = (
    ("second", 0, 59, ""),
    ("minute", 0, 59, ""),
    ("hour", 0, 23, ""),
    ("day of month", 1, 31, ""),
    ("month", 1, 12, _MONTHS),
    ("weekday", 0, 7, _WEEKDAYS),
)
_SHORTCUTS = ("@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly")
_DAYS_IN_MONTH = (31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31)
_ITEM = re.compile(r"(?:[*?]|(\w+)(?:-(\w+))?)(?:/([0-9]+))?", re.ASCII)
_BYTES_MAX = 512


def _values(item: str, least: int, most: int, names: str) -> range:
    """Empty if the item is wrong."""
    numbers = {key: n for n, name in enumerate(names.split(), least) for key in (name, name[:3])}

    def number(text: str) -> int:
        return int(text) if text.isdigit() else numbers.get(text, -1)

    match = _ITEM.fullmatch(item)
    if match is None:
        return range(0)
    first = number(match[1]) if match[1] else least
    last = number(match[2]) if match[2] else most if match[3] or not match[1] else first
    step = int(match[3] or 1)
    if names == _WEEKDAYS and last == 0 < first:
        last = most  # fri-sun
    valid = least <= first <= last <= most and 1 <= step <= most - least + 1
    return range(first, last + 1, step) if valid else range(0)


def cron_fault(cron: str) -> str:
    """What is wrong with the expression, or ""."""
    if len(cron.encode()) > _BYTES_MAX:
        return f"has more than {_BYTES_MAX} bytes"
    if cron.lower().strip() in _SHORTCUTS:
        return ""
    texts = cron.lower().split()
    texts = ["0", *texts] if len(texts) == 5 else texts
    if len(texts) != len(_FIELDS):
        return "needs 5 fields, 6 with the second in front, or a shortcut such as @daily"
    chosen = []
    for text, (name, *rule) in zip(texts, _FIELDS):
        ranges = [_values(item, *rule) for item in text.split(",")]  # type: ignore[arg-type]
        if not all(ranges):
            return f"has {text!r} as the {name}"
        chosen.append(sorted(value for values in ranges for value in values))
    needs_date = texts[3][0] in "*?" or texts[5][0] in "*?"
    if needs_date and all(_DAYS_IN_MONTH[month - 1] < chosen[3][0] for month in chosen[4]):
        return "never ticks: its months have no such day"
    return ""


@functools.cache
def _zones() -> frozenset[str]:
    return frozenset(name.lower() for name in zoneinfo.available_timezones())


def zone_fault(zone: str) -> str:
    """What is wrong with the zone, or "". A machine without a list of zones accepts any."""
    known = not _zones() or zone.lower().strip() in _zones()
    return "" if known else f"{zone!r} is not an IANA time zone"
