"""The calls for single jobs: to look at them, and to work on them without a Worker."""

from __future__ import annotations

import contextlib
import json
import uuid
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from ._durations import Duration, seconds, time_of, to_proto
from ._errors import HoldfastError, from_status
from ._failures import FailureRecord, to_record, to_report
from ._identity import identity
from ._job import Job, from_message
from ._protocol import RELEASE_FAIL, RELEASE_RETURN, VIEW_FULL
from ._queue_commands import STATES, QueueCommands

_STATE_NAMES = {number: name for name, number in STATES.items()}
_BURIED_REASONS = {1: "worker", 2: "attempts", 3: "expired"}
_KICKED_PER_CALL = 1000
_GIVE_BACK_S = 2.0


@dataclass(frozen=True)
class JobInfo:
    """A job as it is in its queue.

    state: "ready", "delayed", "reserved" or "buried". ready_at: when a delayed job becomes ready.
    buried_reason: "worker", "attempts" or "expired".
    failure_records: why it failed: the first record and the last four, oldest first.
    """

    id: int
    queue: str
    state: str
    priority: int
    attempts: int
    failures: int
    dedup_key: str
    created_at: datetime | None
    ready_at: datetime | None
    lease_expires_at: datetime | None
    buried_reason: str | None
    attributes: dict[str, str]
    body: bytes = field(repr=False)
    failure_records: tuple[FailureRecord, ...] = ()

    @property
    def data(self) -> Any:
        """The body read as JSON. Raises ValueError if it is not JSON."""
        return json.loads(self.body)


def to_info(job: Any) -> JobInfo:
    return JobInfo(
        id=job.id,
        queue=job.queue,
        state=_STATE_NAMES.get(job.state, "unknown"),
        priority=job.priority,
        attempts=job.attempts,
        failures=job.failures,
        dedup_key=job.dedup_key,
        created_at=time_of(job, "create_time"),
        ready_at=time_of(job, "ready_time"),
        lease_expires_at=time_of(job, "lease_expire_time"),
        buried_reason=_BURIED_REASONS.get(job.buried_reason),
        attributes=dict(job.attributes),
        body=job.body,
        failure_records=tuple(map(to_record, job.failure_records)),
    )


def _errors(results: Any) -> list[HoldfastError | None]:
    return [from_status(one.error) if one.HasField("error") else None for one in results]


def _lease(job: Job) -> list[dict[str, int]]:
    return [{"job_id": job.id, "token": job.token}]


class JobCommands(QueueCommands):
    """A part of Client."""

    def get_job(self, id: int) -> JobInfo:
        return to_info(self.call("Peek", job_id=id, view=VIEW_FULL).job)

    def list_jobs(self, queue: str, state: str) -> Iterator[JobInfo]:
        """The jobs of one state, the next one first."""
        token = ""
        while True:
            page = self.call(
                "ListJobs", queue=queue, state=STATES[state], view=VIEW_FULL, page_token=token
            )
            yield from map(to_info, page.jobs)
            token = page.next_page_token
            if not token:
                return

    def kick(self, queue: str, max_jobs: int) -> int:
        """Makes buried jobs ready, or delayed ones if none is buried. Returns how many."""
        kicked = 0
        while kicked < max_jobs:
            step = min(_KICKED_PER_CALL, max_jobs - kicked)
            done = int(self.call("Kick", queue=queue, max_jobs=step).kicked_jobs)
            kicked += done
            if done < step:
                break
        return kicked

    def kick_jobs(self, ids: Iterable[int]) -> list[HoldfastError | None]:
        """Makes buried or delayed jobs ready. For each: None, or why it was not done."""
        return _errors(self.call("KickJobs", job_ids=list(ids)).results)

    def delete_jobs(
        self, ids: Iterable[int], *, cancel_reserved: bool = False
    ) -> list[HoldfastError | None]:
        """Deletes jobs without a lease. For each: None, or why it was not done.

        cancel_reserved: also deletes jobs that a worker has, and notifies the worker.
        """
        answer = self.call("DeleteJobs", job_ids=list(ids), cancel_reserved=cancel_reserved)
        return _errors(answer.results)

    def reserve(
        self,
        *queues: str,
        max_jobs: int = 1,
        wait: Duration = 0,
        lease: Duration | None = None,
    ) -> list[Job]:
        """Leases jobs without a Worker, and waits up to `wait` for the first one.

        The caller renews the leases with touch(), and ends them with delete(), release() or bury().
        """
        fields: dict[str, Any] = {"wait": to_proto(seconds(wait)), "worker": identity()}
        if lease is not None:
            fields["lease"] = to_proto(seconds(lease))
        request_id = uuid.uuid4().hex
        try:
            answer = self.call(
                "Reserve", queues=queues, max_jobs=max_jobs, request_id=request_id, **fields
            )
        except BaseException:
            # Jobs may have been leased, and the answer lost: nobody else would get them for long.
            with contextlib.suppress(HoldfastError):
                give_back = {"request_id": request_id, "give_back": True}
                self.call("Reserve", timeout=_GIVE_BACK_S, queues=queues, **give_back)
            raise
        return [from_message(job) for job in answer.jobs]

    def delete(self, job: Job) -> None:
        """Deletes the job: its work is done. Raises LeaseLost if another worker may have it."""
        self._settle("Delete", job)

    def release(
        self,
        job: Job,
        *,
        delay: Duration | None = None,
        priority: int | None = None,
        failed: bool = False,
        error: BaseException | str | None = None,
        hold_queue: Duration | None = None,
    ) -> None:
        """Gives the job back. failed: counts a failure; the queue's retry policy applies.

        error: why it failed, which is kept with the job. Implies `failed`.
        hold_queue: the queue hands out no jobs for this long, at most an hour.
        """
        failed = failed or error is not None
        fields: dict[str, Any] = {"mode": RELEASE_FAIL if failed else RELEASE_RETURN}
        if delay is not None:
            fields["delay"] = to_proto(seconds(delay))
        if hold_queue is not None:
            fields["hold_queue"] = to_proto(seconds(hold_queue))
        if priority is not None:
            fields["priority"] = priority
        self._settle("Release", job, failure=to_report(error), **fields)

    def touch(self, job: Job, lease: Duration | None = None) -> None:
        """Renews the lease, with the same length or another."""
        fields = {} if lease is None else {"lease": to_proto(seconds(lease))}
        self._settle("Touch", job, **fields)

    def bury(self, job: Job, *, error: BaseException | str | None = None) -> None:
        """Sets the job aside until someone kicks or deletes it. error: is kept with the job."""
        self._settle("Bury", job, failure=to_report(error))

    def _settle(self, method: str, job: Job, **fields: Any) -> None:
        (error,) = _errors(self.call(method, leases=_lease(job), **fields).results)
        if error is not None:
            raise error
