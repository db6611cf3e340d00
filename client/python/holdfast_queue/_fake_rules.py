"""The server's limits for requests, as docs/errors-and-limits.md and the protos state them.

_RULES has every field that the fake models. It raises an error for any other field that is set.
"""

from __future__ import annotations

import re
from typing import Any, Callable

from . import _option_kinds as kinds
from ._durations import from_proto
from ._errors import HoldfastError, TooLarge
from ._fake_attributes import plain_bytes, typed_bytes
from ._fake_cron import cron_fault, zone_fault, zones_conflict
from ._follow_ups import FOLLOW_UPS_MAX
from ._option_table import OPTIONS
from ._protocol import (
    COMPLETE_BURY,
    COMPLETE_FAIL,
    ON_REPEAT_REPLACE,
    RELEASE_FAIL,
    SCOPE_DONE,
    SCOPE_WAITING,
    STATE_FINISHED,
)

BODY_BYTES_DEFAULT = 1 << 20
_SCHEDULE_BODY_BYTES_MAX = _BATCH_JOB_BYTES_MAX = 64 << 10
_DAY = 86400
_NAME = re.compile(r"(?!-)[A-Za-z0-9\-+/;.$_()]{1,200}")
_CONTROL = re.compile(r"[\x00-\x1f\x7f]")

# Returns what is wrong with a value, or "". It gets the default if the field is unset.
Rule = Callable[[Any], str]


def _any(value: Any) -> str:
    return ""


def _name(value: str) -> str:
    if _NAME.fullmatch(value):
        return ""
    return f"{value!r} is not 1 to 200 of A-Z a-z 0-9 - + / ; . $ _ ( ), or it begins with -"


def _number(least: int, most: int) -> Rule:
    return lambda n: "" if least <= n <= most else f"{n} is outside of {least}..{most}"


def _span(least: float, most: float) -> Rule:
    """0 means unset."""

    def rule(duration: Any) -> str:
        span = from_proto(duration)
        return (
            f"{span:g} s is outside of {least}..{most} s"
            if span and not least <= span <= most
            else ""
        )

    return rule


def _bytes(most: int) -> Rule:
    return lambda text: f"has more than {most} bytes" if len(text.encode()) > most else ""


def _label(most: int) -> Rule:
    return lambda name: "has a control character" if _CONTROL.search(name) else _bytes(most)(name)


def _batch_name(name: str) -> str:
    return _label(200)(name) if name else "is empty"


def _items(each: Rule = _any) -> Rule:
    def rule(items: Any) -> str:
        if not 1 <= len(items) <= 1000:
            return f"has {len(items)} items, outside of 1..1000"
        return next(filter(None, map(each, items)), "")

    return rule


def _attributes(pairs: Any, most: int = 32, bytes_max: int = 16 << 10) -> str:
    if any(not 1 <= len(key.encode()) <= 255 for key in pairs):
        return "has a key that is empty, or longer than 255 bytes"
    size = sum(len(key.encode()) + len(value.encode()) for key, value in pairs.items())
    too_much = len(pairs) > most or size > bytes_max
    return f"has more than {most} pairs or {bytes_max} bytes" if too_much else ""


def _typed_name(text: str) -> str:
    return _bytes(256)(text) if text else "is required"


def _labels(pairs: Any) -> str:
    if any(not key or _bytes(512)(key) or _bytes(4096)(text) for key, text in pairs.items()):
        return "has a key outside of 1..512 bytes, or a value of more than 4096"
    too_much = len(pairs) > 100 or plain_bytes(pairs) > 96 << 10
    return "has more than 100 pairs or 96 KiB" if too_much else ""


def _option(kind: kinds.Kind) -> Rule:
    if isinstance(kind, kinds.Span):
        return _span(kind.least_s, kind.most_s)
    if isinstance(kind, kinds.Count):
        return _number(0, kind.most)
    if isinstance(kind, kinds.Choice):
        return _number(0, len(kind.words))
    if isinstance(kind, kinds.Text):
        length, syntax = _bytes(kind.bytes_max), _name if kind.is_queue_name else _any
        return lambda text: text and (length(text) or syntax(text))
    if isinstance(kind, kinds.Labels):
        return _labels
    # A switch has no range. A struct is a message, which has its rules below.
    return _any


_LEASE, _DELAY, _TTL = _span(0.001, 30 * _DAY), _span(0, 3650 * _DAY), _span(0.001, 3650 * _DAY)
_WINDOW, _ID = _span(0, 30 * _DAY), _number(1, 2**64 - 1)
_KEEP = _span(0, 90 * _DAY)
_YEAR_2200 = 7_258_118_400
_PAGE = {"page_size": _number(0, 1000), "page_token": _any}
_REQUEST_ID = {"request_id": _bytes(128), "request_id_lifetime": _span(1, 300)}
_LEASES = {"leases": _items(), **_REQUEST_ID}
_SCHEDULE: dict[str, Rule] = {"queue": _name, "name": _name}
_NOT_MODELLED = ("dead_letter_must_exist", "dead_letter_chain")

_RULES: dict[str, dict[str, Rule]] = {
    "JobSpec": {
        "body": _any,
        "priority": _any,
        "delay": _DELAY,
        "lease": _LEASE,
        "ttl": _TTL,
        "attributes": _attributes,
        "typed_attributes": _any,
        "dedup_key": _bytes(255),
        "dedup_window": _WINDOW,
        "dedup_scope": _number(0, 3),
        "on_repeat": _number(0, 2),
        "group": _label(128),
        "keep_finished": _KEEP,
        "run_at": _any,
        "max_delay": _DELAY,
    },
    "TypedAttribute": {"name": _typed_name, "type": _typed_name, "value": _any},
    "JobFilter": {
        "group": _bytes(128),
        "outcome": _number(0, 6),
        "attributes": lambda pairs: _attributes(pairs, 32, 4096),
        "body_contains": lambda part: _number(0, 1024)(len(part)),
        "error_contains": _bytes(1024),
    },
    "Lease": {"job_id": _ID, "token": _ID},
    "RetryPolicy": {
        "max_attempts": _any,
        "backoff_min": _span(0, _DAY),
        "backoff_max": _span(0, _DAY),
        "multiplier_percent": lambda percent: _number(100, 1000)(percent or 100),
    },
    "RateLimit": {"jobs": _number(0, 10**6), "period": _span(1, _DAY), "burst": _number(0, 10**6)},
    "Queue": {
        "name": _name,
        **{name: _option(kind) for name, kind in OPTIONS.items() if name not in _NOT_MODELLED},
    },
    "Timing": {
        "cron": lambda cron: cron and cron_fault(cron),
        "time_zone": lambda zone: zone and zone_fault(zone),
        "every": _span(1, 366 * _DAY),
        "start_time": _span(0, _YEAR_2200 - 1),
    },
    "FollowUp": {"queue": _name, "job": _any, "join_batch": _any},
    "BatchSpec": {
        "name": _batch_name,
        "close": _any,
        "on_success": _any,
        "on_end": _any,
        "keep": _span(1, 30 * _DAY),
    },
    "EnqueueRequest": {
        "queue": _name,
        "jobs": lambda jobs: _items()(jobs) if jobs else "",
        "batch": _any,
        **_REQUEST_ID,
    },
    "CompleteRequest": {
        "lease": _any,
        "mode": _number(0, 3),
        "follow_ups": lambda jobs: _number(0, FOLLOW_UPS_MAX)(len(jobs)),
        "failure": _any,
        "delay": _DELAY,
        "result": _any,
        "worker": _any,
        **_REQUEST_ID,
    },
    "GetBatchRequest": {"queue": _name, "name": _batch_name, "stale": _any},
    "CancelBatchRequest": {"queue": _name, "name": _batch_name},
    "ListBatchesRequest": {
        "queue": lambda queue: queue and _name(queue),
        "only_running": _any,
        "stale": _any,
        **_PAGE,
    },
    "ReserveRequest": {
        "queues": _items(_name),
        "max_jobs": _number(0, 1000),
        "wait": _span(0, _DAY),
        "lease": _LEASE,
        "give_back": _any,
        "worker": _any,
        **_REQUEST_ID,
    },
    "DeleteRequest": {**_LEASES, "results": _any, "worker": _any},
    "TouchRequest": {"leases": _items(), "lease": _LEASE, "progress": _any},
    "BuryRequest": {**_LEASES, "failure": _any},
    "ReleaseRequest": {
        **_LEASES,
        "mode": _number(0, 2),
        "delay": _DELAY,
        "priority": _any,
        "failure": _any,
        "hold_queue": _span(0, 3600),
        "hold_group": _span(0, 3600),
    },
    "KickRequest": {"queue": _name, "max_jobs": _number(1, 10**6), **_REQUEST_ID},
    "KickJobsRequest": {"job_ids": _items(_ID), **_REQUEST_ID},
    "DeleteJobsRequest": {
        "job_ids": _items(_ID),
        "cancel_reserved": _any,
        "keep_finished": _KEEP,
        **_REQUEST_ID,
    },
    "RerunJobRequest": {"job_id": _ID, **_REQUEST_ID},
    "PeekRequest": {"job_id": _ID, "view": _any, "stale": _any, "with_finished": _any},
    "ListJobsRequest": {
        "queue": _name,
        "state": _number(1, 5),
        "view": _any,
        "filter": _any,
        "stale": _any,
        **_PAGE,
    },
    "ListGroupsRequest": {
        "queue": _name,
        "name": _bytes(128),
        "prefix": _bytes(128),
        "only_waiting": _any,
        "stale": _any,
        **_PAGE,
    },
    "GetQueueRequest": {"name": _name, "stale": _any},
    "ListQueuesRequest": {"prefix": _bytes(200), "stale": _any, **_PAGE},
    "UpdateQueueRequest": {"queue": _any, "update_mask": _any, "expected_revision": _any},
    "GetQueueDefaultsRequest": {},
    "UpdateQueueDefaultsRequest": {"retry_policy": _any},
    "PurgeQueueRequest": {"queue": _name, "states": _any, "forget_dedup_keys": _any, **_REQUEST_ID},
    "DeleteQueueRequest": {"name": _name, **_REQUEST_ID},
    "PauseQueueRequest": {
        "queue": _name,
        "duration": _DELAY,
        "allow_missing": _any,
        "reason": _bytes(255),
    },
    "ResumeQueueRequest": {"queue": _name},
    "PutScheduleRequest": {
        **_SCHEDULE,
        "timing": _any,
        "job": _any,
        "missed": _number(0, 3),
        "no_overlap": _any,
        "grace": _span(1, _DAY),
    },
    "GetScheduleRequest": _SCHEDULE,
    "DeleteScheduleRequest": _SCHEDULE,
    "PauseScheduleRequest": _SCHEDULE,
    "ResumeScheduleRequest": _SCHEDULE,
    "RunScheduleRequest": {**_SCHEDULE, **_REQUEST_ID},
    "ListSchedulesRequest": {"queue": lambda queue: queue and _name(queue), **_PAGE},
    "PreviewScheduleRequest": {"timing": _any, "count": _number(0, 100)},
}


def _typed_combinations(job: Any, body_bytes_max: int) -> list[tuple[Any, str, str]]:
    field, names = "typed_attributes", [one.name for one in job.typed_attributes]
    return [
        (len(job.attributes) + len(names) > 32, field, "makes more than 32 attributes"),
        *(
            (name in job.attributes or name in names[:i], f"{field}[{i}].name", "is used twice")
            for i, name in enumerate(names)
        ),
        (len(job.body) + typed_bytes(job) > body_bytes_max, field, "exceeds the body's limit"),
    ]


def _combinations(message: Any, body_bytes_max: int) -> list[tuple[Any, str, str]]:
    """The rules that look at several fields: whether one is broken, its field, and the reason."""
    kind = message.DESCRIPTOR.name
    if kind == "JobSpec":
        scoped, keyless = message.dedup_scope in (SCOPE_WAITING, SCOPE_DONE), not message.dedup_key
        return [
            (len(message.body) > body_bytes_max, "body", f"has more than {body_bytes_max} bytes"),
            *_typed_combinations(message, body_bytes_max),
            (scoped and keyless, "dedup_scope", "requires a dedup_key"),
            (
                message.on_repeat == ON_REPEAT_REPLACE and keyless,
                "on_repeat",
                "requires a dedup_key",
            ),
            (
                scoped and from_proto(message.dedup_window),
                "dedup_window",
                "excludes this dedup_scope",
            ),
            (
                from_proto(message.max_delay) and message.on_repeat != ON_REPEAT_REPLACE,
                "max_delay",
                "requires ON_REPEAT_REPLACE",
            ),
        ]
    if kind == "RetryPolicy":
        reversed_ = 0 < from_proto(message.backoff_max) < from_proto(message.backoff_min)
        return [(reversed_, "backoff_max", "is below backoff_min")]
    if kind == "Timing":
        every = message.HasField("every")
        return [
            (every == bool(message.cron), "", "set either cron or every"),
            (every and message.time_zone, "time_zone", "applies only to a cron expression"),
            (not every and message.HasField("start_time"), "start_time", "applies only to every"),
            (zones_conflict(message.cron, message.time_zone), "time_zone", "differs from CRON_TZ"),
            (every and not from_proto(message.every), "every", "must be at least 1 s"),
            (message.every.nanos % 10**6, "every", "must be a whole number of milliseconds"),
        ]
    if kind == "PutScheduleRequest":
        job, own = message.job, {"holdfast.schedule", "holdfast.tick"}
        too_many = _attributes(job.attributes, 30, 15 << 10)
        return [
            (not message.HasField("timing"), "timing", "is required"),
            (len(job.body) > _SCHEDULE_BODY_BYTES_MAX, "job.body", "has more than 64 KiB"),
            (job.typed_attributes, "job.typed_attributes", "is not allowed in a schedule"),
            (too_many, "job.attributes", too_many),
            (own & set(job.attributes), "job.attributes", "has a key that the server sets"),
            (message.no_overlap and job.dedup_key, "job.dedup_key", "excludes no_overlap"),
        ]
    if kind == "PauseQueueRequest":
        empty = message.HasField("duration") and not from_proto(message.duration)
        return [(empty, "duration", "must be more than 0")]
    if kind == "ReleaseRequest":
        stray = message.HasField("failure") and message.mode != RELEASE_FAIL
        return [(stray, "failure", "requires the mode RELEASE_MODE_FAIL")]
    return _workflow_combinations(message, kind)


def _content_bytes(job: Any) -> int:
    return len(job.body) + plain_bytes(job.attributes) + typed_bytes(job)


def _workflow_combinations(message: Any, kind: str) -> list[tuple[Any, str, str]]:
    if kind == "EnqueueRequest":
        return [(not message.jobs and not message.HasField("batch"), "jobs", "is empty")]
    if kind == "ListJobsRequest":
        stray = message.filter.outcome and message.state != STATE_FINISHED
        return [(stray, "filter.outcome", "requires JOB_STATE_FINISHED")]
    if kind == "Queue":
        own = message.dead_letter_queue == message.name
        return [(own, "dead_letter_queue", "must be another queue")]
    if kind == "CompleteRequest":
        fails, buries = message.mode == COMPLETE_FAIL, message.mode == COMPLETE_BURY
        return [
            (message.HasField("failure") and not (fails or buries), "failure", "excludes DELETE"),
            (message.HasField("delay") and not fails, "delay", "requires COMPLETE_MODE_FAIL"),
        ]
    if kind == "BatchSpec":
        ends = {"on_success": message.on_success, "on_end": message.on_end}
        return [
            rule
            for name, one in ends.items()
            for rule in (
                (one.join_batch, f"{name}.join_batch", "applies only to Complete"),
                (one.job.HasField("run_at"), f"{name}.job.run_at", "does not apply; use delay"),
                (_content_bytes(one.job) > _BATCH_JOB_BYTES_MAX, f"{name}.job", "is over 64 KiB"),
            )
        ]
    return []


def invalid(field: str, why: str) -> HoldfastError:
    kind = TooLarge if field.endswith("body") else HoldfastError
    facts: dict[str, Any] = {"reason": "INVALID_FIELD", "code": "INVALID_ARGUMENT", "field": field}
    return kind(f"{field}: {why}", outcome_known=True, **facts)


def not_modelled(what: str) -> ValueError:
    return ValueError(f"FakeHoldfast does not model {what}; test this with a TemporaryNode")


def check_request(message: Any, body_bytes_max: int, path: str = "") -> None:
    """Raises what the server would answer, or a ValueError for what the fake does not model."""
    rules = _RULES[message.DESCRIPTOR.name]
    for field, _ in message.ListFields():
        if field.name not in rules:
            raise not_modelled(f"{message.DESCRIPTOR.name}.{field.name}")
    for name, rule in rules.items():
        if why := rule(getattr(message, name)):
            raise invalid(path + name, why)
    for field, value in message.ListFields():
        if field.message_type is None or field.message_type.name not in _RULES:
            continue
        if hasattr(value, "ListFields"):
            check_request(value, body_bytes_max, f"{path}{field.name}.")
        else:
            for index, item in enumerate(value):
                check_request(item, body_bytes_max, f"{path}{field.name}[{index}].")
    for broken, name, why in _combinations(message, body_bytes_max):
        if broken:
            raise invalid((path + name).rstrip("."), why)
