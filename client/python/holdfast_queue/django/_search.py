"""Finds the job of a task in the cluster, also if its id is unknown or has changed.

The cluster has no index of tokens, so a search makes it read bodies, and programs poll results.
A search therefore starts with the newest jobs, long searches are rationed, and answers are kept.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
from collections import OrderedDict
from collections.abc import Collection, Iterator
from datetime import datetime, timedelta, timezone
from types import SimpleNamespace
from typing import Any

from .._client._client import Client
from .._job._job_info import JobInfo, to_info
from .._model import _real_time as time
from .._model._durations import time_of
from .._model._errors import HoldfastError
from .._model._protocol import VIEW_FULL
from .._model._states import STATES
from ._message import Message

# A search examines the newest 100 jobs of each state, and a long one the newest 100,000.
_NEWEST_JOBS = 100
_PAGES_MAX, _JOBS_PER_PAGE = 10, 10_000
# After a long search, the process starts no other for this many times its duration.
_REST_FACTOR = 20
_ANSWERS_MAX = 10_000
_MOVES_MAX = 8
# Between two queues, a job is in neither.
_TRANSIT = timedelta(minutes=1)

# By queue and token: the job's id, or 0 if a long search has found none. These two need no lock,
# because a race costs only an extra search.
_answers: OrderedDict[tuple[str, str], int] = OrderedDict()
_rest = SimpleNamespace(until=0.0)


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
    known = _answers.get((queue, token))
    if known and known not in skip and (job := read_job(client, known, token)):
        return job
    scan = functools.partial(_scan, client, queue, token, skip=skip)
    try:
        # A job that changes its state can slip through one pass.
        job = scan(1, _NEWEST_JOBS) or scan(1, _NEWEST_JOBS)
        if job is None:
            return None
    except NotLocated:
        if time.monotonic() < _rest.until:
            if known == 0:
                return None
            raise
        with _then_rest():
            job = scan(_PAGES_MAX, _JOBS_PER_PAGE) or scan(_PAGES_MAX, _JOBS_PER_PAGE)
    _answers[queue, token] = job.id if job else 0
    if len(_answers) > _ANSWERS_MAX:
        _answers.popitem(last=False)
    return job


@contextlib.contextmanager
def _then_rest() -> Iterator[None]:
    start = time.monotonic()
    _rest.until = start + 60  # Keeps other threads out, but not a forked child forever.
    try:
        yield
    finally:
        end = time.monotonic()
        _rest.until = end + (end - start) * _REST_FACTOR


def _scan(
    client: Client, queue: str, token: str, pages: int, jobs_per_page: int, *, skip: Collection[int]
) -> JobInfo | None:
    """The states take turns, so that one large backlog does not delay every search."""
    next_pages = dict.fromkeys(STATES.values(), "")
    for _ in range(pages):
        for state in list(next_pages):
            try:
                page = client.call(
                    "ListJobs",
                    queue=queue,
                    state=state,
                    view=VIEW_FULL,
                    filter={"body_contains": Message.mark(token)},
                    newest_first=True,
                    page_size=1,
                    scan_limit=jobs_per_page,
                    page_token=next_pages.pop(state),
                )
            except HoldfastError as error:
                if error.reason != "QUEUE_NOT_FOUND":
                    raise
                return None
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
