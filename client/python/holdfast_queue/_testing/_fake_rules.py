"""The server's limits for requests, as docs/errors-and-limits.md and the protos state them.

_RULES has every field that the fake models. The fake is frozen: do not extend the lists here. It
rejects every other call, field and enum value, so a new feature needs no edit.
"""

from __future__ import annotations

from typing import Any

from .._model import _option_kinds as kinds
from .._model._durations import from_proto
from .._model._errors import HoldfastError, TooLarge
from .._model._job_rules import (
    DAY,
    DELAY,
    JOB_SPEC,
    KEEP,
    LEASE,
    TYPED_ATTRIBUTE,
    Rule,
    anything,
    attributes,
    job_combinations,
    label,
    number,
    plain_bytes,
    queue_name,
    span,
    text,
    typed_bytes,
)
from .._model._limits import FOLLOW_UPS_MAX
from .._model._option_table import OPTIONS
from .._model._protocol import COMPLETE_BURY, COMPLETE_FAIL, RELEASE_FAIL, STATE_FINISHED
from ._fake_cron import cron_fault, zone_fault, zones_conflict

BODY_BYTES_DEFAULT = 1 << 20
_SCHEDULE_BODY_BYTES_MAX = _BATCH_JOB_BYTES_MAX = 64 << 10


def _batch_name(name: str) -> str:
    return label(200)(name) if name else "is empty"


def _items(each: Rule = anything) -> Rule:
    def rule(items: Any) -> str:
        if not 1 <= len(items) <= 1000:
            return f"has {len(items)} items, outside of 1..1000"
        return next(filter(None, map(each, items)), "")

    return rule


def _labels(pairs: Any) -> str:
    if any(not key or text(512)(key) or text(4096)(one) for key, one in pairs.items()):
        return "has a key outside of 1..512 bytes, or a value of more than 4096"
    too_much = len(pairs) > 100 or plain_bytes(pairs) > 96 << 10
    return "has more than 100 pairs or 96 KiB" if too_much else ""


def _option(kind: kinds.Kind) -> Rule:
    if isinstance(kind, kinds.Span):
        return span(kind.least_s, kind.most_s)
    if isinstance(kind, kinds.Count):
        return number(0, kind.most)
    if isinstance(kind, kinds.Choice):
        return number(0, len(kind.words))
    if isinstance(kind, kinds.Text):
        length, syntax = text(kind.bytes_max), queue_name if kind.is_queue_name else anything
        return lambda value: value and (length(value) or syntax(value))
    if isinstance(kind, kinds.Labels):
        return _labels
    # A switch has no range. A struct is a message, which has its rules below.
    return anything


_ID = number(1, 2**64 - 1)
_YEAR_2200 = 7_258_118_400
_PAGE = {"page_size": number(0, 1000), "page_token": anything}
_REQUEST_ID = {"request_id": text(128), "request_id_lifetime": span(1, 300)}
_LEASES = {"leases": _items(), **_REQUEST_ID}
_SCHEDULE: dict[str, Rule] = {"queue": queue_name, "name": queue_name}
_JOB_FIELDS = (
    "body priority delay lease ttl attributes typed_attributes dedup_key dedup_window dedup_scope "
    "on_repeat group keep_finished run_at max_delay"
)
_QUEUE_OPTIONS = (
    "default_lease retry_policy ttl expiry_action max_jobs max_bytes max_reserved dedup_window "
    "max_rate alert_age group_max_reserved group_failure group_max_rate group_runs "
    "dead_letter_queue keep_finished keep_finished_max_jobs keep_finished_max_bytes labels"
)
# The last value of each enum whose rule comes from a generated table.
_LAST_VALUES = {"dedup_scope": 3, "on_repeat": 2, "expiry_action": 2, "group_failure": 3}

_RULES: dict[str, dict[str, Rule]] = {
    "JobSpec": {name: JOB_SPEC[name] for name in _JOB_FIELDS.split()},
    "TypedAttribute": TYPED_ATTRIBUTE,
    "JobFilter": {
        "group": text(128),
        "outcome": number(0, 6),
        "attributes": lambda pairs: attributes(pairs, 32, 4096),
        "body_contains": lambda part: number(0, 1024)(len(part)),
        "error_contains": text(1024),
    },
    "Lease": {"job_id": _ID, "token": _ID},
    "RetryPolicy": {
        "max_attempts": anything,
        "backoff_min": span(0, DAY),
        "backoff_max": span(0, DAY),
        "multiplier_percent": lambda percent: number(100, 1000)(percent or 100),
    },
    "RateLimit": {"jobs": number(0, 10**6), "period": span(1, DAY), "burst": number(0, 10**6)},
    "Queue": {
        "name": queue_name,
        **{name: _option(OPTIONS[name]) for name in _QUEUE_OPTIONS.split()},
    },
    "Timing": {
        "cron": lambda cron: cron and cron_fault(cron),
        "time_zone": lambda zone: zone and zone_fault(zone),
        "every": span(1, 366 * DAY),
        "start_time": span(0, _YEAR_2200 - 1),
    },
    "FollowUp": {"queue": queue_name, "job": anything, "join_batch": anything},
    "BatchSpec": {
        "name": _batch_name,
        "close": anything,
        "on_success": anything,
        "on_end": anything,
        "keep": span(1, 30 * DAY),
    },
    "EnqueueRequest": {
        "queue": queue_name,
        "jobs": lambda jobs: _items()(jobs) if jobs else "",
        "batch": anything,
        **_REQUEST_ID,
    },
    "CompleteRequest": {
        "lease": anything,
        "mode": number(0, 3),
        "follow_ups": lambda jobs: number(0, FOLLOW_UPS_MAX)(len(jobs)),
        "failure": anything,
        "delay": DELAY,
        "result": anything,
        "worker": anything,
        **_REQUEST_ID,
    },
    "GetBatchRequest": {"queue": queue_name, "name": _batch_name, "stale": anything},
    "CancelBatchRequest": {"queue": queue_name, "name": _batch_name},
    "ListBatchesRequest": {
        "queue": lambda queue: queue and queue_name(queue),
        "only_running": anything,
        "stale": anything,
        **_PAGE,
    },
    "ReserveRequest": {
        "queues": _items(queue_name),
        "max_jobs": number(0, 1000),
        "wait": span(0, DAY),
        "lease": LEASE,
        "give_back": anything,
        "request_id_in_slot": anything,  # Client.reserve sets it.
        "worker": anything,
        **_REQUEST_ID,
    },
    "DeleteRequest": {**_LEASES, "results": anything, "worker": anything},
    "TouchRequest": {"leases": _items(), "lease": LEASE, "progress": anything},
    "BuryRequest": {**_LEASES, "failure": anything, "attempts_exhausted": anything},
    "ReleaseRequest": {
        **_LEASES,
        "mode": number(0, 2),
        "delay": DELAY,
        "priority": anything,
        "failure": anything,
        "hold_queue": span(0, 3600),
        "hold_group": span(0, 3600),
    },
    "KickRequest": {
        "queue": queue_name,
        "max_jobs": number(1, 10**6),
        "from": number(0, 3),
        **_REQUEST_ID,
    },
    "KickJobsRequest": {"job_ids": _items(_ID), **_REQUEST_ID},
    "DeleteJobsRequest": {
        "job_ids": _items(_ID),
        "cancel_reserved": anything,
        "keep_finished": KEEP,
        **_REQUEST_ID,
    },
    "RerunJobRequest": {"job_id": _ID, **_REQUEST_ID},
    "PeekRequest": {"job_id": _ID, "view": anything, "stale": anything, "with_finished": anything},
    "ListJobsRequest": {
        "queue": queue_name,
        "state": number(1, 5),
        "view": anything,
        "filter": anything,
        "stale": anything,
        **_PAGE,
    },
    "ListGroupsRequest": {
        "queue": queue_name,
        "name": text(128),
        "prefix": text(128),
        "only_waiting": anything,
        "stale": anything,
        **_PAGE,
    },
    "GetQueueRequest": {"name": queue_name, "stale": anything},
    "ListQueuesRequest": {"prefix": text(200), "stale": anything, **_PAGE},
    "UpdateQueueRequest": {
        "queue": anything,
        "update_mask": anything,
        "expected_revision": anything,
    },
    "GetQueueDefaultsRequest": {},
    "UpdateQueueDefaultsRequest": {"retry_policy": anything},
    "PurgeQueueRequest": {
        "queue": queue_name,
        "states": anything,
        "forget_dedup_keys": anything,
        **_REQUEST_ID,
    },
    "DeleteQueueRequest": {"name": queue_name, **_REQUEST_ID},
    "PauseQueueRequest": {
        "queue": queue_name,
        "duration": DELAY,
        "allow_missing": anything,
        "reason": text(255),
    },
    "ResumeQueueRequest": {"queue": queue_name},
    "PutScheduleRequest": {
        **_SCHEDULE,
        "timing": anything,
        "job": anything,
        "missed": number(0, 3),
        "no_overlap": anything,
        "grace": span(1, DAY),
    },
    "GetScheduleRequest": _SCHEDULE,
    "DeleteScheduleRequest": _SCHEDULE,
    "PauseScheduleRequest": _SCHEDULE,
    "ResumeScheduleRequest": _SCHEDULE,
    "RunScheduleRequest": {**_SCHEDULE, **_REQUEST_ID},
    "ListSchedulesRequest": {"queue": lambda queue: queue and queue_name(queue), **_PAGE},
    "PreviewScheduleRequest": {"timing": anything, "count": number(0, 100)},
}


def _combinations(message: Any, body_bytes_max: int) -> list[tuple[Any, str, str]]:
    """The rules that look at several fields: whether one is broken, its field, and the reason."""
    kind = message.DESCRIPTOR.name
    if kind == "JobSpec":
        return job_combinations(message, body_bytes_max)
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
        too_many = attributes(job.attributes, 30, 15 << 10)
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
        if field.name in _LAST_VALUES and value > _LAST_VALUES[field.name]:
            raise not_modelled(f"the value {value} of {message.DESCRIPTOR.name}.{field.name}")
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
