"""Finds the job of a task in the cluster, also if its id is unknown or has changed."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Collection
from datetime import datetime, timedelta, timezone
from typing import Any

from .._client import Client
from .._durations import time_of
from .._errors import HoldfastError
from .._job_info import JobInfo, to_info
from .._protocol import VIEW_FULL
from .._queue_commands import STATES
from ._message import Message

# A search examines the newest 100,000 jobs of each state.
_PAGES_MAX, _JOBS_PER_PAGE = 10, 10_000
_MOVES_MAX = 8
# Between two queues, a job is in neither.
_TRANSIT = timedelta(minutes=1)


class NotLocated(Exception):
    """The job may exist, but it is beyond the limit of a search, or between two queues."""


def _job_of(client: Client, job: Any, token: str) -> JobInfo | None:
    """None for a job that is not the task's. A burial counts as the end of the task."""
    try:
        if Message.decode(job.body).token != token:
            return None
    except ValueError:
        return None
    info = to_info(job, client.codec)
    return dataclasses.replace(info, finished_at=info.finished_at or time_of(job, "bury_time"))


def read_job(
    client: Client, job_id: int, token: str, timeout: float | None = None
) -> JobInfo | None:
    """The job or its record. Raises a HoldfastError if the cluster cannot tell."""
    try:
        job = client.call("Peek", timeout=timeout, job_id=job_id, with_finished=True).job
    except HoldfastError as error:
        if error.reason != "JOB_NOT_FOUND":
            raise
        return None
    return _job_of(client, job, token)


def search(client: Client, queue: str, token: str, skip: Collection[int] = ()) -> JobInfo | None:
    """Finds a job or a record whose id is not in `skip`. Raises NotLocated or a HoldfastError."""
    try:
        # A job that changes its state can slip through one pass.
        return _scan(client, queue, token, skip) or _scan(client, queue, token, skip)
    except HoldfastError as error:
        if error.reason != "QUEUE_NOT_FOUND":
            raise
        return None


def _scan(client: Client, queue: str, token: str, skip: Collection[int]) -> JobInfo | None:
    """The states take turns, so that one large backlog does not delay every search."""
    next_pages = dict.fromkeys(STATES.values(), "")
    for _ in range(_PAGES_MAX):
        for state in list(next_pages):
            page = client.call(
                "ListJobs",
                queue=queue,
                state=state,
                view=VIEW_FULL,
                filter={"body_contains": Message.mark(token)},
                newest_first=True,
                page_size=1,
                scan_limit=_JOBS_PER_PAGE,
                page_token=next_pages.pop(state),
            )
            for job in page.jobs:
                if job.id not in skip and (found := _job_of(client, job, token)):
                    return found
            if page.next_page_token:
                next_pages[state] = page.next_page_token
        if not next_pages:
            return None
    raise NotLocated


def follow(client: Client, job: JobInfo, token: str, queues: Collection[str]) -> JobInfo | None:
    """The job that the task has now: a move or a dead letter gives it a new one.

    queues: those with tasks. None: the job was moved, and has left no trace since.
    Raises NotLocated or a HoldfastError.
    """
    seen = set()
    for _ in range(_MOVES_MAX):
        if not job.target_queue:
            return job
        seen.add(job.id)
        if job.outcome == "dead_letter":
            later = _second_chance(client, job, token, queues, seen)
            if later is None:
                return job
        else:
            later = search(client, job.target_queue, token, seen)
            if later is None:
                if job.finished_at and datetime.now(timezone.utc) - job.finished_at < _TRANSIT:
                    raise NotLocated
                return None
        job = later
    raise NotLocated


def _second_chance(
    client: Client, job: JobInfo, token: str, queues: Collection[str], seen: Collection[int]
) -> JobInfo | None:
    """Follows a dead letter only if it can run again. Any program may consume the others."""
    with contextlib.suppress(NotLocated):
        try:
            letter = search(client, job.target_queue or "", token, seen)
            if letter is None:
                return search(client, job.queue, token, seen)
            if letter.queue in queues or letter.target_queue:
                return letter
        except HoldfastError as error:
            if error.reason != "NOT_PERMITTED":
                raise
    return None
