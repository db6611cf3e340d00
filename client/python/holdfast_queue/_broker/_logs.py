"""Logs: messages that any number of listeners read, and that expire by themselves.

A log is a queue with one empty, delayed job, its *end*. A write adds its entries and a new end in
one command, all with the same dedup key, so each replaces the one before and becomes a record:

    records: [entry] [old end] [entry] [entry]      delayed: [end]

A listener waits until the end that it knows has been replaced, and then lists the newer records.
The cluster stores nothing about a listener, so a killed one leaves nothing behind.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Iterator
from typing import Any, NamedTuple

from .._client._client import Client
from .._model import _real_time as time
from .._model._durations import to_proto
from .._model._errors import HoldfastError, from_status
from .._model._limits import DELAY_MAX_S, ITEMS_MAX
from .._model._protocol import messages
from .._model._states import STATES

log = logging.getLogger("holdfast_queue")

_END = "end"
_WAIT_S = 4.0
_FROZEN_S = 2.0  # A node that is this late with the end of a wait is left.
_PAUSE_S = 0.01  # between two reads, so that a busy log is read in batches
_BACKLOG_BYTES_MAX = 64 << 20
_FIRST_PAGE = 4


class Entry(NamedTuple):
    """to: the one listener that it is for, or "" for all."""

    body: bytes
    to: str = ""


def marker(key: str, delay: float = DELAY_MAX_S, **fields: Any) -> Any:
    """Returns the JobSpec of a delayed job that replaces the one with the same key."""
    fields.setdefault("on_repeat", "ON_REPEAT_REPLACE")
    return messages.JobSpec(
        dedup_key=key, dedup_scope="DEDUP_SCOPE_WAITING", delay=to_proto(delay), **fields
    )


def add(client: Client, queue: str, jobs: list[Any]) -> int:
    """Adds up to 1000 JobSpecs in one command. Returns the id of the last."""
    results = client.call("Enqueue", queue=queue, jobs=jobs).results
    for result in results:
        if result.HasField("error"):
            raise from_status(result.error)
    return int(results[-1].job_id)


def find(client: Client, queue: str, key: str) -> Any:
    """Returns the job with this dedup key, or None."""
    with may_be_missing():
        return client.call("Peek", key={"queue": queue, "dedup_key": key}).job
    return None


def newest_first(client: Client, queue: str, state: str) -> Iterator[Any]:
    """Most callers stop early, so the pages start small."""
    token, size = "", _FIRST_PAGE
    with may_be_missing():
        while True:
            page = client.call(
                "ListJobs",
                queue=queue,
                state=STATES[state],
                view="JOB_VIEW_FULL",
                newest_first=True,
                page_size=size,
                page_token=token,
            )
            yield from page.jobs
            if not (token := page.next_page_token):
                return
            size = min(8 * size, ITEMS_MAX)


@contextlib.contextmanager
def may_be_missing() -> Iterator[None]:
    """Ends the block without an error if its queue or job does not exist."""
    try:
        yield
    except HoldfastError as error:
        if error.reason not in ("QUEUE_NOT_FOUND", "JOB_NOT_FOUND"):
            raise


def append(client: Client, name: str, entries: list[Entry], keep: float) -> None:
    """entries: fewer than 1000. keep: for how many seconds they can be read."""
    jobs = [
        marker(_END, body=body, attributes={"to": to} if to else {}, keep_finished=to_proto(keep))
        for body, to in entries
    ]
    add(client, name, [*jobs, marker(_END)])


def end_of(client: Client, name: str) -> int:
    """Returns the position after the log's last entry. Creates the log if necessary."""
    if (end := find(client, name, _END)) is not None:
        return int(end.id)
    return add(client, name, [marker(_END, on_repeat="ON_REPEAT_KEEP")])


def read(client: Client, name: str, position: int, to: str, wait: bool) -> tuple[list[bytes], int]:
    """Returns the later entries, oldest first, and the new position. It waits only briefly."""
    if wait and not _await_change(client, name, position):
        return [], position
    end, bodies, size = end_of(client, name), [], 0
    if end == position:
        time.sleep(_WAIT_S if wait else 0)  # Someone has buried the end, which ends each wait.
        return [], position
    for record in newest_first(client, name, "finished"):
        if record.id <= position:
            break
        if record.id < end and record.body and record.attributes.get("to", "") == to:
            bodies.append(record.body)
            if (size := size + len(record.body)) > _BACKLOG_BYTES_MAX:
                log.warning("a listener is 64 MiB behind %s, and skips the older messages", name)
                break
    return bodies[::-1], end


def _await_change(client: Client, name: str, position: int) -> bool:
    time.sleep(_PAUSE_S)
    request = messages.WaitForJobRequest(job_id=position, wait=to_proto(_WAIT_S))
    limit = _WAIT_S + client._calls.patience(_FROZEN_S)
    with may_be_missing():
        job = client._calls.call("WaitForJob", request, 3 * limit, limit).job
        return bool(job.queue != name or job.state not in (STATES["delayed"], STATES["ready"]))
    return True
