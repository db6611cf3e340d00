"""The calls for single jobs: to look at them, and to work on them without a Worker."""

from __future__ import annotations

import contextlib
import uuid
from collections.abc import Iterable, Iterator
from dataclasses import InitVar, dataclass, field
from datetime import datetime
from typing import Any, Literal

from ._checks import UINT64_MAX, Group, flag, group_name, one_of, several, text, whole
from ._codecs import PLAIN_JSON, Codec
from ._durations import Duration, span, time_of
from ._errors import HoldfastError, from_status
from ._failures import FailureRecord, to_record, to_report
from ._follow_ups import FollowUp, append, to_message
from ._group_commands import GroupCommands
from ._identity import identity
from ._job import Job, from_message
from ._protocol import RELEASE_FAIL, RELEASE_RETURN, VIEW_FULL
from ._queue_commands import STATES, state_number
from ._workflow_info import BURIED_REASONS, BatchInfo, JobOrigin, ended_batch_of, origin_of

_STATE_NAMES = {number: name for name, number in STATES.items()}
_MODES = ("delete", "fail", "bury")
_KICKED_PER_CALL = 1000
_GIVE_BACK_S = 2.0


@dataclass(frozen=True)
class JobInfo:
    """A job as it is in its queue.

    state: "ready", "delayed", "reserved" or "buried". ready_at: when a delayed job becomes ready.
    buried_reason: "worker", "attempts" or "expired".
    failure_records: why it failed: the first record and the last four, oldest first.
    batch, origin, ended_batch: see Job.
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
    _codec: InitVar[Codec] = PLAIN_JSON
    group: str | None = None
    batch: str | None = None
    origin: JobOrigin | None = None
    ended_batch: BatchInfo | None = None

    def __post_init__(self, _codec: Codec) -> None:
        vars(self)["_codec"] = _codec  # not a field, so that asdict() and == leave it out

    @property
    def data(self) -> Any:
        """The body as the client's codec reads it. Raises an error if it cannot."""
        return vars(self)["_codec"].decode(self.body)


def to_info(job: Any, codec: Codec) -> JobInfo:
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
        buried_reason=BURIED_REASONS.get(job.buried_reason),
        attributes=dict(job.attributes),
        body=job.body,
        failure_records=tuple(map(to_record, job.failure_records)),
        _codec=codec,
        group=job.group or None,
        batch=job.batch or None,
        origin=origin_of(job),
        ended_batch=ended_batch_of(job),
    )


def _errors(results: Any) -> list[HoldfastError | None]:
    return [from_status(one.error) if one.HasField("error") else None for one in results]


def _ids(ids: Iterable[int]) -> list[int]:
    return [whole(one, "each of the ids", 0, UINT64_MAX) for one in several(ids, "ids")]


def _lease(job: Job) -> list[dict[str, int]]:
    return [{"job_id": job.id, "token": job.token}]


class JobCommands(GroupCommands):
    """A part of Client."""

    codec: Codec

    def get_job(self, id: int) -> JobInfo:
        answer = self.call("Peek", job_id=whole(id, "id", 0, UINT64_MAX), view=VIEW_FULL)
        return to_info(answer.job, self.codec)

    def list_jobs(self, queue: str, state: str, *, group: Group | None = None) -> Iterator[JobInfo]:
        """The jobs of one state, the next one first. group: only those enqueued with this group."""
        fields: dict[str, Any] = {"queue": text(queue, "queue"), "state": state_number(state)}
        if group is not None:
            fields["filter"] = {"group": group_name(group, "group")}
        token = ""
        while True:
            page = self.call("ListJobs", view=VIEW_FULL, page_token=token, **fields)
            yield from (to_info(job, self.codec) for job in page.jobs)
            token = page.next_page_token
            if not token:
                return

    def kick(self, queue: str, max_jobs: int) -> int:
        """Makes buried jobs ready, or delayed ones if none is buried. Returns how many."""
        queue, kicked = text(queue, "queue"), 0
        if max_jobs != float("inf"):
            max_jobs = whole(max_jobs, "max_jobs", 0, UINT64_MAX)
        while kicked < max_jobs:
            step = min(_KICKED_PER_CALL, max_jobs - kicked)
            done = int(self.call("Kick", queue=queue, max_jobs=step).kicked_jobs)
            kicked += done
            if done < step:
                break
        return kicked

    def kick_jobs(self, ids: Iterable[int]) -> list[HoldfastError | None]:
        """Makes buried or delayed jobs ready. For each: None, or why it was not done."""
        return _errors(self.call("KickJobs", job_ids=_ids(ids)).results)

    def delete_jobs(
        self, ids: Iterable[int], *, cancel_reserved: bool = False
    ) -> list[HoldfastError | None]:
        """Deletes jobs without a lease. For each: None, or why it was not done.

        cancel_reserved: also deletes jobs that a worker has, and notifies the worker.
        """
        cancel_reserved = flag(cancel_reserved, "cancel_reserved")
        answer = self.call("DeleteJobs", job_ids=_ids(ids), cancel_reserved=cancel_reserved)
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
        queues = tuple(text(queue, "each of the queues") for queue in queues)
        max_jobs = whole(max_jobs, "max_jobs")
        fields: dict[str, Any] = {"wait": span(wait, "wait"), "worker": identity()}
        if lease is not None:
            fields["lease"] = span(lease, "lease")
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
        return [from_message(job, self.codec) for job in answer.jobs]

    def delete(self, job: Job) -> None:
        """Deletes the job: its work is done. Raises LeaseLost if another worker may have it.

        The jobs that job.follow_up has noted are added.
        """
        if getattr(job, "_follow_ups", None):
            self.complete(job)
        else:
            self._settle("Delete", job)

    def complete(
        self,
        job: Job,
        follow_ups: Iterable[FollowUp] = (),
        *,
        mode: Literal["delete", "fail", "bury"] | None = None,
        error: BaseException | str | None = None,
        delay: Duration | None = None,
    ) -> None:
        """Ends the lease and adds jobs, all or nothing: those of job.follow_up, then follow_ups.

        mode: what happens to the job; default: "delete", or "fail" with an error. Only "delete"
        adds the jobs of job.follow_up.
        error: why it failed, which is kept with the job. delay: with "fail", as for release().

        Raises QueueFull if the outbox is full. The lease is then still valid.
        """
        if mode is None:
            mode = "delete" if error is None else "fail"
        jobs = list(getattr(job, "_follow_ups", ())) if mode == "delete" else []
        for one in several(follow_ups, "follow_ups"):
            append(jobs, to_message(one, "each of the follow_ups", self.codec))
        answer = self.call(
            "Complete",
            lease=_lease(job)[0],
            mode=one_of(mode, "mode", _MODES),
            follow_ups=jobs,
            failure=to_report(error),
            delay=None if delay is None else span(delay, "delay"),
        )
        (refusal,) = _errors(answer.results)
        if refusal is not None:
            raise refusal

    def release(
        self,
        job: Job,
        *,
        delay: Duration | None = None,
        priority: int | None = None,
        failed: bool = False,
        error: BaseException | str | None = None,
        hold_queue: Duration | None = None,
        hold_group: Duration | None = None,
    ) -> None:
        """Gives the job back. failed: counts a failure; the queue's retry policy applies.

        error: why it failed, which is kept with the job. Implies `failed`.
        hold_queue: the queue hands out no jobs for this long, at most an hour.
        hold_group: the same for the job's group. A job without a group waits that long itself.
        """
        failed = flag(failed, "failed") or error is not None
        fields: dict[str, Any] = {"mode": RELEASE_FAIL if failed else RELEASE_RETURN}
        if delay is not None:
            fields["delay"] = span(delay, "delay")
        if hold_queue is not None:
            fields["hold_queue"] = span(hold_queue, "hold_queue")
        if hold_group is not None:
            fields["hold_group"] = span(hold_group, "hold_group")
        if priority is not None:
            fields["priority"] = whole(priority, "priority")
        self._settle("Release", job, failure=to_report(error), **fields)

    def touch(self, job: Job, lease: Duration | None = None) -> None:
        """Renews the lease, with the same length or another."""
        fields = {} if lease is None else {"lease": span(lease, "lease")}
        self._settle("Touch", job, **fields)

    def bury(self, job: Job, *, error: BaseException | str | None = None) -> None:
        """Sets the job aside until someone kicks or deletes it. error: is kept with the job."""
        self._settle("Bury", job, failure=to_report(error))

    def _settle(self, method: str, job: Job, **fields: Any) -> None:
        (error,) = _errors(self.call(method, leases=_lease(job), **fields).results)
        if error is not None:
            raise error
