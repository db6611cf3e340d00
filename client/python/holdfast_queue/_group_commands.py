"""The call that lists the groups of a queue."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._checks import Group, flag, group_name, optional_text, text
from ._durations import time_of
from ._queue_commands import QueueCommands

WAITS = (None, "buried", "retry", "hold", "limit", "run", "rate")  # by the number in the API


@dataclass(frozen=True)
class GroupInfo:
    """The jobs of a queue that name the same group.

    oldest_job_id, oldest_job_created_at: the ready job that the group hands out next.
    wait: why it hands out no job: "buried", "retry", "hold", "limit", "run", "rate", or "unknown"
    for a reason that this package is too old for. None: nothing holds the group.
    holding_job_id: the job that it waits for. wait_ends_at: when the hold ends, the rate allows a
    job, the holding job is retried, or its lease expires.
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


def _to_info(group: Any) -> GroupInfo:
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
    )


class GroupCommands(QueueCommands):
    """A part of Client."""

    def list_groups(
        self, queue: str, *, name: Group | None = None, prefix: str = "", only_waiting: bool = False
    ) -> Iterator[GroupInfo]:
        """The queue's groups by name: all, one, or those whose names begin with `prefix`."""
        fields: dict[str, Any] = {
            "queue": text(queue, "queue"),
            "name": "" if name is None else group_name(name, "name"),
            "prefix": optional_text(prefix, "prefix"),
            "only_waiting": flag(only_waiting, "only_waiting"),
        }
        token = ""
        while True:
            page = self.call("ListGroups", page_token=token, page_size=1000, **fields)
            yield from map(_to_info, page.groups)
            token = page.next_page_token
            if not token:
                return
