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
_RELATIVE_DAY = re.compile(r"l(?:-([0-9]+))?w?|([0-9]+)(?:w|-l)")
_RELATIVE_WEEKDAY = re.compile(r"(\w+)(?:l|#0*[1-5])|l(\w+)", re.ASCII)
_ZONE_PREFIX = re.compile(r"""\s*(?:cron_)?tz\s*=\s*(["']?)([a-z]\S*?)\1\s+""")
_BYTES_MAX = 512


def _plain_item(item: str, field: str) -> str:
    """Replaces an item that has L, W or # by its weekday, or by the shortest month that has it."""
    if field == "day of month" and (day := _RELATIVE_DAY.fullmatch(item)):
        return day[2] or ("" if day[1] and not int(day[1]) else str(int(day[1] or 0) + 1))
    if field == "weekday" and (weekday := _RELATIVE_WEEKDAY.fullmatch(item)):
        return weekday[1] or weekday[2]
    return item


def _values(item: str, least: int, most: int, names: str) -> list[int]:
    """Empty if the item is wrong."""
    numbers = {key: n for n, name in enumerate(names.split(), least) for key in (name, name[:3])}

    def number(text: str) -> int:
        return int(text) if text.isdigit() else numbers.get(text, -1)

    match = _ITEM.fullmatch(item)
    if match is None:
        return []
    first = number(match[1]) if match[1] else least
    last = number(match[2]) if match[2] else most if match[3] or not match[1] else first
    step = int(match[3] or 1)
    count = most - least + 1
    if not (least <= first <= most and least <= last <= most and 1 <= step <= count):
        return []
    return [least + (first - least + n) % count for n in range(0, (last - first) % count + 1, step)]


def cron_fault(cron: str) -> str:
    """What is wrong with the expression, or ""."""
    if len(cron.encode()) > _BYTES_MAX:
        return f"has more than {_BYTES_MAX} bytes"
    cron = cron.lower()
    if prefix := _ZONE_PREFIX.match(cron):
        if fault := zone_fault(prefix[2]):
            return fault
        cron = cron[prefix.end():]
    if cron.strip() in _SHORTCUTS:
        return ""
    texts = cron.split()
    is_like_aws = len(texts) == 6 and "?" in (texts[2], texts[4])
    if is_like_aws and not cron_fault(" ".join(texts[:5]).replace("?", "*")):
        return "looks like a line from AWS, but six fields start with the second"
    texts = ["0", *texts] if len(texts) == 5 else texts
    if len(texts) != len(_FIELDS):
        return "needs 5 fields, 6 with the second in front, or a shortcut such as @daily"
    chosen = []
    for text, (name, *rule) in zip(texts, _FIELDS):
        items = [_plain_item(item, name) for item in text.split(",")]
        ranges = [_values(item, *rule) for item in items]  # type: ignore[arg-type]
        if not all(ranges):
            return f"has {text!r} as the {name}"
        chosen.append(sorted(value for values in ranges for value in values))
    if texts[3] == "?" and re.search("[1-7][l#]|l0*[1-7]", texts[5]):
        return f"has {texts[5]!r} as the weekday: dialects count differently, so use a name"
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


def zones_conflict(cron: str, zone: str) -> bool:
    """Whether the expression's CRON_TZ names another zone."""
    prefix = _ZONE_PREFIX.match(cron.lower())
    return prefix is not None and zone.lower().strip() not in ("", prefix[2])
