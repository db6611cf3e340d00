"""The calls for single jobs: to kick and delete them, and to work on them without a Worker."""

from __future__ import annotations

import abc
import contextlib
import time
from collections.abc import Iterable
from typing import Any, Literal

from .._job._failures import recorded_name, to_report
from .._job._follow_ups import FollowUp, FollowUps, to_message
from .._job._identity import identity
from .._job._job import Job, from_message
from .._job._progress import Reported
from .._job._results import encode_result, warn_if_lost
from .._model._checks import UINT64_MAX, flag, one_of, several, text, whole
from .._model._durations import Duration, seconds, span
from .._model._errors import HoldfastError, from_status
from .._model._protocol import RELEASE_FAIL, RELEASE_RETURN
from .._transport._request_slots import RequestSlot
from ._history import HistoryCommands

_MODES = ("delete", "fail", "bury")
_KICKED_PER_CALL = 1000
_GIVE_BACK_S = 2.0


def _errors(results: Any) -> list[HoldfastError | None]:
    return [from_status(one.error) if one.HasField("error") else None for one in results]


def _ids(ids: Iterable[int]) -> list[int]:
    return [whole(one, "each of the ids", 0, UINT64_MAX) for one in several(ids, "ids")]


def _lease(job: Job) -> list[dict[str, int]]:
    return [{"job_id": job.id, "token": job.token}]


def _name_for(job: Job, result: Any) -> str:
    """The server needs the worker's name only for a record."""
    return recorded_name("") if result is not None or getattr(job, "_needs_result", True) else ""


class JobCommands(HistoryCommands):
    """A part of Client."""

    @abc.abstractmethod
    def _report_progress(self, job: Job, progress: Reported) -> None:
        """Does not block."""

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
        slot = RequestSlot.take()
        named: dict[str, Any] = {"request_id": slot.next_id(), "request_id_in_slot": True}
        try:
            answer = self.call("Reserve", queues=queues, max_jobs=max_jobs, **named, **fields)
        except BaseException:
            # Jobs may have been leased, and the answer lost: nobody else would get them for long.
            with contextlib.suppress(HoldfastError):
                self.call("Reserve", timeout=_GIVE_BACK_S, queues=queues, give_back=True, **named)
            raise
        finally:
            slot.free()
        return [from_message(job, self.codec, self._report_progress) for job in answer.jobs]

    def delete(self, job: Job, *, result: Any = None) -> None:
        """Deletes the job: its work is done. Raises LeaseLost if another worker may have it.

        The jobs that job.follow_up has noted are added.
        result: what the job has produced, as a handler would return it.
        """
        if getattr(job, "_follow_ups", None):
            self.complete(job, result=result)
        else:
            results = [] if result is None else [encode_result(self.codec, result)]
            self._settle("Delete", job, results=results, worker=_name_for(job, result))
            if results:
                warn_if_lost(self._warnings, getattr(job, "queue", ""), results[0])

    def complete(
        self,
        job: Job,
        follow_ups: Iterable[FollowUp] = (),
        *,
        mode: Literal["delete", "fail", "bury"] | None = None,
        error: BaseException | str | None = None,
        delay: Duration | None = None,
        result: Any = None,
    ) -> None:
        """Ends the lease and adds jobs, all or nothing: those of job.follow_up, then follow_ups.

        mode: what happens to the job; default: "delete", or "fail" with an error. Only "delete"
        adds the jobs of job.follow_up.
        error: why it failed, which is kept with the job. delay: with "fail", as for release().
        result: with "delete", as for delete().

        Raises QueueFull if the outbox is full. The lease is then still valid.
        """
        if mode is None:
            mode = "delete" if error is None else "fail"
        if result is not None and mode != "delete":
            raise ValueError('only a job that is done has a result, so the mode must be "delete"')
        noted = getattr(job, "_follow_ups", None)
        jobs = FollowUps(noted.messages if noted and mode == "delete" else ())
        for one in several(follow_ups, "follow_ups"):
            jobs.append(to_message(one, "each of the follow_ups", self.codec))
        encoded = jobs.result_beside(encode_result(self.codec, result))
        answer = self.call(
            "Complete",
            lease=_lease(job)[0],
            mode=one_of(mode, "mode", _MODES),
            follow_ups=jobs.messages,
            failure=to_report(error, job=job),
            delay=None if delay is None else span(delay, "delay"),
            result=encoded,
            worker=_name_for(job, result),
        )
        (refusal,) = _errors(answer.results)
        if refusal is not None:
            raise refusal
        warn_if_lost(self._warnings, getattr(job, "queue", ""), encoded)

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
        self._settle("Release", job, failure=to_report(error, job=job), **fields)

    def touch(self, job: Job, lease: Duration | None = None) -> None:
        """Renews the lease, with the same length or another.

        Sets job.cancelled if the job was cancelled in a queue with cancel_mode="wait". Any other
        call on the lease then ends the job, and raises JOB_NOT_FOUND.
        """
        fields = {} if lease is None else {"lease": span(lease, "lease")}
        if not isinstance(job, Job):
            self._settle("Touch", job, **fields)
            return
        with job._touching:
            if self._settle("Touch", job, **fields).cancel_requested:
                job.cancelled.set()
            job._extended_until = time.monotonic() + seconds(lease or 0)

    def bury(self, job: Job, *, error: BaseException | str | None = None) -> None:
        """Sets the job aside until someone kicks or deletes it. error: is kept with the job."""
        self._settle("Bury", job, failure=to_report(error, job=job))

    def _settle(self, method: str, job: Job, **fields: Any) -> Any:
        (result,) = self.call(method, leases=_lease(job), **fields).results
        if result.HasField("error"):
            raise from_status(result.error)
        return result
