"""The server's limits for one job, as docs/errors-and-limits.md states them.

A follow-up or an outbox row reaches the server only after the work is done, so the library checks
it in advance. The fake applies the same rules.
"""

from __future__ import annotations

import re
from typing import Any, Callable

from . import _limits as limits
from ._durations import from_proto
from ._errors import TooLarge
from ._job_fields import CONVERSIONS, RANGES
from ._protocol import ON_REPEAT_REPLACE, SCOPE_DONE, SCOPE_WAITING

DAY = 86400
_NAME = re.compile(r"(?!-)[A-Za-z0-9\-+/;.$_()]{1,200}")
_CONTROL = re.compile(r"[\x00-\x1f\x7f]")

# Returns what is wrong with a value, or "". It gets the default if the field is unset.
Rule = Callable[[Any], str]


def anything(value: Any) -> str:
    return ""


def queue_name(value: str) -> str:
    if _NAME.fullmatch(value):
        return ""
    return f"{value!r:.250} is not 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), or it begins with -"


def number(least: int, most: int) -> Rule:
    return lambda n: "" if least <= n <= most else f"{n} is outside of {least}..{most}"


def span(least: float, most: float) -> Rule:
    """0 means unset."""

    def rule(duration: Any) -> str:
        length = from_proto(duration)
        is_wrong = length and not least <= length <= most
        return f"{length:g} s is outside of {least}..{most} s" if is_wrong else ""

    return rule


def text(most: int) -> Rule:
    return lambda value: f"has more than {most} bytes" if len(value.encode()) > most else ""


def label(most: int) -> Rule:
    return lambda name: "has a control character" if _CONTROL.search(name) else text(most)(name)


def plain_bytes(pairs: Any) -> int:
    return len("".join([*pairs, *pairs.values()]).encode())


def typed_bytes(spec: Any) -> int:
    return sum(len((one.name + one.type).encode() + one.value) for one in spec.typed_attributes)


def attributes(
    pairs: Any, most: int = limits.ATTRIBUTES_MAX, bytes_max: int = limits.ATTRIBUTE_BYTES_MAX
) -> str:
    if any(not 1 <= len(key.encode()) <= limits.ATTRIBUTE_KEY_BYTES_MAX for key in pairs):
        return f"has a key that is empty, or longer than {limits.ATTRIBUTE_KEY_BYTES_MAX} bytes"
    too_much = len(pairs) > most or plain_bytes(pairs) > bytes_max
    return f"has more than {most} pairs or {bytes_max} bytes" if too_much else ""


def _typed_name(value: str) -> str:
    return text(limits.TYPED_NAME_BYTES_MAX)(value) if value else "is required"


def _in_range(kind: str, least: Any, most: Any) -> Rule:
    return text(most) if kind == "text" else (span if kind == "duration" else number)(least, most)


JOB_SPEC: dict[str, Rule] = {
    **dict.fromkeys(["body", *CONVERSIONS], anything),
    **{name: _in_range(*row) for name, row in RANGES.items()},
    "attributes": attributes,
    "group": label(limits.GROUP_BYTES_MAX),
}
LEASE, DELAY, KEEP = JOB_SPEC["lease"], JOB_SPEC["delay"], JOB_SPEC["keep_finished"]
TYPED_ATTRIBUTE: dict[str, Rule] = {"name": _typed_name, "type": _typed_name, "value": anything}


def job_combinations(job: Any, body_bytes_max: int) -> list[tuple[Any, str, str]]:
    """The rules that look at several fields: whether one is broken, its field, and the reason."""
    typed, names = "typed_attributes", [one.name for one in job.typed_attributes]
    size, keyless = len(job.body), not job.dedup_key
    scoped = job.dedup_scope in (SCOPE_WAITING, SCOPE_DONE)
    replaces = job.on_repeat == ON_REPEAT_REPLACE
    most = limits.ATTRIBUTES_MAX
    return [
        (size > body_bytes_max, "body", f"has more than {body_bytes_max} bytes"),
        (len(job.attributes) + len(names) > most, typed, f"makes more than {most} attributes"),
        *(
            (name in job.attributes or name in names[:i], f"{typed}[{i}].name", "is used twice")
            for i, name in enumerate(names)
        ),
        (size + typed_bytes(job) > body_bytes_max, typed, "exceeds the body's limit"),
        (scoped and keyless, "dedup_scope", "requires a dedup_key"),
        (replaces and keyless, "on_repeat", "requires a dedup_key"),
        (scoped and from_proto(job.dedup_window), "dedup_window", "excludes this dedup_scope"),
        (not replaces and from_proto(job.max_delay), "max_delay", 'requires on_repeat="replace"'),
    ]


class BodyTooLarge(TooLarge, ValueError):
    """No server accepts a body of this size."""


def check_queue(queue: str) -> None:
    if why := queue_name(queue):
        raise ValueError(f"queue: {why}")


def check_job(job: Any) -> None:
    """Raises a ValueError that names the option, if every server would reject this JobSpec."""
    for field, value in job.ListFields():
        if why := JOB_SPEC[field.name](value):
            is_run_at = field.name == "delay" and job.HasField("run_at")
            raise ValueError(f"{'the time until run_at' if is_run_at else field.name}: {why}")
    for index, one in enumerate(job.typed_attributes):
        for name, rule in TYPED_ATTRIBUTE.items():
            if why := rule(getattr(one, name)):
                raise ValueError(f"typed_attributes[{index}].{name}: {why}")
    for is_broken, name, why in job_combinations(job, limits.BODY_BYTES_MAX):
        if is_broken and name == "body":
            facts: dict[str, Any] = {"reason": "INVALID_FIELD", "code": "INVALID_ARGUMENT"}
            raise BodyTooLarge(f"body: {why}", outcome_known=True, field=name, **facts)
        if is_broken:
            raise ValueError(f"{name}: {why}")
