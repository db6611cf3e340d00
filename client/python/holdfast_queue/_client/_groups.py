"""The calls for the groups of a queue: their list, their own limits and their pauses."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from .._model._checks import Group, flag, group_name, optional_text, text, whole
from .._model._durations import time_of
from .._model._option_kinds import Rate, RateLimit
from .._model._unlimited import check_zero
from ._interfaces import Caller

# By the number in the API.
WAITS = (None, "buried", "retry", "hold", "limit", "run", "rate", "paused")
_COUNT_MAX = 2**63 - 1


@dataclass(frozen=True)
class GroupInfo:
    """The jobs of a queue that name the same group.

    oldest_job_id, oldest_job_created_at: the ready job that the group hands out next.
    wait: why it hands out no job: "paused", "buried", "retry", "hold", "limit", "run", "rate", or
    "unknown" for a reason that this package is too old for. None: nothing holds the group.
    holding_job_id: the job that it waits for. wait_ends_at: when the hold ends, the rate allows a
    job, the holding job is retried, or its lease expires.
    max_reserved, max_rate, max_jobs: its own limits, as update_group takes them. None: the
    queue's applies.
    paused, paused_at: whether and since when pause_group has stopped it.
    """

    name: str
    ready: int
    delayed: int
    reserved: int
    buried: int
    oldest_job_id: int | None
    oldest_job_created_at: datetime | None
    wait: str | None
    holding_job_id: int | None
    wait_ends_at: datetime | None
    max_reserved: int | None = None
    max_rate: RateLimit | None = None
    paused: bool = False
    paused_at: datetime | None = None
    max_jobs: int | None = None


def _to_info(group: Any) -> GroupInfo:
    own = group.overrides
    rate = Rate().from_field(own.max_rate) or RateLimit(0)
    return GroupInfo(
        name=group.name,
        ready=group.ready,
        delayed=group.delayed,
        reserved=group.reserved,
        buried=group.buried,
        oldest_job_id=group.oldest_job_id or None,
        oldest_job_created_at=time_of(group, "oldest_job_create_time"),
        wait=dict(enumerate(WAITS)).get(group.wait, "unknown"),
        holding_job_id=group.holding_job_id or None,
        wait_ends_at=time_of(group, "wait_end_time"),
        max_reserved=own.max_reserved if own.HasField("max_reserved") else None,
        max_rate=rate if own.HasField("max_rate") else None,
        paused=own.paused,
        paused_at=time_of(group, "pause_time"),
        max_jobs=own.max_jobs if own.HasField("max_jobs") else None,
    )


def _override(value: object, name: str) -> Any:
    """The field of a GroupOverrides. None removes the override."""
    if isinstance(value, str):
        if value == "inherit":
            return None
        if value == "unlimited":
            return _override(0, name)
        limit = "a RateLimit such as RateLimit(50)" if name == "max_rate" else "a whole number"
        raise ValueError(f'{name} must be {limit}, "unlimited" or "inherit", not {value!r}')
    if name != "max_rate":
        return whole(value, name, 0, _COUNT_MAX)
    is_zero = value == 0 and not isinstance(value, bool)
    return Rate().to_field(RateLimit(0) if is_zero else value, name) or {"jobs": 0}


def list_groups(
    client: Caller,
    queue: str,
    *,
    name: Group | None,
    prefix: str,
    only_waiting: bool,
    only_overridden: bool,
) -> Iterator[GroupInfo]:
    fields: dict[str, Any] = {
        "queue": text(queue, "queue"),
        "name": "" if name is None else group_name(name, "name"),
        "prefix": optional_text(prefix, "prefix"),
        "only_waiting": flag(only_waiting, "only_waiting"),
        "only_overridden": flag(only_overridden, "only_overridden"),
    }
    if not fields["queue"]:  # The node would list all queues, and a GroupInfo names none.
        raise ValueError("queue is empty")
    token = ""
    while True:
        page = client.call("ListGroups", page_token=token, page_size=1000, **fields)
        yield from (_read_group(client, fields["queue"], group) for group in page.groups)
        token = page.next_page_token
        if not token:
            return


def update_group(
    client: Caller,
    queue: str,
    group: Group,
    *,
    max_reserved: int | Literal["inherit", "unlimited"] | None,
    max_rate: RateLimit | Literal[0, "inherit", "unlimited"] | None,
    max_jobs: int | Literal["inherit", "unlimited"] | None,
) -> GroupInfo:
    limits = {"max_reserved": max_reserved, "max_rate": max_rate, "max_jobs": max_jobs}
    given = {name: _override(one, name) for name, one in limits.items() if one is not None}
    if not given:
        raise ValueError(
            'pass max_reserved, max_rate or max_jobs: a limit, "unlimited", or "inherit" to follow '
            "the queue's option again"
        )
    queue = text(queue, "queue")
    for name, limit in limits.items():
        if client._warnings.has_read_zero(queue, group_name(group, "group"), name):
            continue
        number = limit.jobs if isinstance(limit, RateLimit) else limit
        check_zero(client._warnings, queue, f"The group's {name}", number)
    return set_overrides(client, queue, group, **given)


def set_overrides(client: Caller, queue: str, group: Group, **overrides: Any) -> GroupInfo:
    answer = client.call(
        "UpdateGroup",
        queue=text(queue, "queue"),
        group=group_name(group, "group"),
        overrides={name: one for name, one in overrides.items() if one is not None},
        update_mask={"paths": list(overrides)},
    )
    return _read_group(client, text(queue, "queue"), answer)


def _read_group(client: Caller, queue: str, group: Any) -> GroupInfo:
    """Converts a group, and lets the program send its limits back without a warning."""
    info = _to_info(group)
    if info.max_reserved == 0:
        client._warnings.note_zero(queue, info.name, "max_reserved")
    if info.max_jobs == 0:
        client._warnings.note_zero(queue, info.name, "max_jobs")
    if info.max_rate is not None and info.max_rate.jobs == 0:
        client._warnings.note_zero(queue, info.name, "max_rate")
    return info
