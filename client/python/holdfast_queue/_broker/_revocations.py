"""Remembers revoked tasks in the cluster, because Celery does so only in its workers' memory.

Each revoked id is a job that is delayed for 30 days. A worker deletes it when it becomes ready.
"""

from __future__ import annotations

import hashlib
import itertools
import logging
import threading
from typing import Any

from .._client._client import Client
from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._limits import ITEMS_MAX
from ._logs import add, find, marker, newest_first

log = logging.getLogger("holdfast_queue")

_KEEP_S = 30 * 86400.0
# A worker looks at a longer countdown this often, so its revocation cannot expire unnoticed.
CHECK_S = 14 * 86400.0
# Celery's defaults: a worker may forget an id after three hours, and keeps at most 50,000.
_EFFECT_S = 3 * 3600.0
_RECENT_MAX = 50_000
_SWEEP_WAIT_S = 20.0
_SWEEP_PAUSE_S = 600.0


def _key(task_id: str) -> str:
    return hashlib.sha256(task_id.encode(errors="replace")).hexdigest()[:32]


class Revocations:
    """Thread-safe. Methods raise HoldfastError."""

    def __init__(self, client: Client, queue: str) -> None:
        self._client = client
        self._queue = queue

    def add(self, task_ids: list[str]) -> None:
        jobs = [marker(_key(one), _KEEP_S, body=one.encode(errors="replace")) for one in task_ids]
        for begin in range(0, len(jobs), ITEMS_MAX):
            add(self._client, self._queue, jobs[begin : begin + ITEMS_MAX])

    def cover(self, job: Any) -> bool:
        """Whether the task in this Job message is revoked."""
        found = find(self._client, self._queue, _key(job.attributes.get("id", "")))
        return found is not None and job.create_time.seconds < found.create_time.seconds + _EFFECT_S

    def recent(self) -> list[str]:
        """Returns the ids that a worker would know if it had been running, oldest first."""
        since = time.time() - _EFFECT_S
        jobs = itertools.islice(newest_first(self._client, self._queue, "delayed"), _RECENT_MAX)
        recent = itertools.takewhile(lambda job: job.create_time.seconds > since, jobs)
        return [job.body.decode(errors="replace") for job in recent][::-1]

    def sweep(self, stopped: threading.Event) -> None:
        """Deletes expired revocations until `stopped` is set."""
        while not stopped.is_set():
            try:
                jobs = self._client.reserve(self._queue, max_jobs=ITEMS_MAX, wait=_SWEEP_WAIT_S)
                if leases := [{"job_id": job.key[0], "token": job.key[1]} for job in jobs]:
                    self._client.call("Delete", leases=leases)
            except HoldfastError as error:
                if not error.retryable and not stopped.is_set():
                    log.warning(
                        "could not use %s, so revoked tasks may run: %s", self._queue, error
                    )
                stopped.wait(_SWEEP_WAIT_S if error.retryable else _SWEEP_PAUSE_S)
