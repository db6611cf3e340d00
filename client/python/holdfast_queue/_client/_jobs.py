"""The calls for single jobs: to kick and delete them, and to work on them without a Worker."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from typing import Any, Callable, Literal

from .._job._failures import recorded_name, to_report
from .._job._follow_ups import FollowUp, FollowUps, to_message
from .._job._identity import identity
from .._job._job import Job, from_message
from .._job._progress import Reported
from .._job._results import encode_result, warn_if_lost
from .._model import _real_time as time
from .._model._checks import UINT64_MAX, flag, one_of, several, text, whole
from .._model._durations import Duration, seconds, span
from .._model._errors import HoldfastError, from_status
from .._model._protocol import KICK_BURIED, KICK_DELAYED, RELEASE_FAIL, RELEASE_RETURN
from .._model._warnings import REJECTED
from .._transport._request_slots import RequestSlot
from ._interfaces import Caller

_MODES = ("delete", "fail", "bury")
_KICKED_PER_CALL = 1000
_GIVE_BACK_S = 2.0


def to_errors(results: Any) -> list[HoldfastError | None]:
    return [from_status(one.error) if one.HasField("error") else None for one in results]


def to_ids(ids: Iterable[int]) -> list[int]:
    return [whole(one, "each of the ids", 0, UINT64_MAX) for one in several(ids, "ids")]


def _lease(job: Job) -> list[dict[str, int]]:
    return [{"job_id": job.id, "token": job.token}]


def _name_for(job: Job, result: Any) -> str:
    """The server needs the worker's name only for a record."""
    return recorded_name("") if result is not None or getattr(job, "_needs_result", True) else ""


def kick(
    client: Caller, queue: str, max_jobs: int, *, include_sleeping: bool, delayed: bool
) -> int:
    fields: dict[str, Any] = {
        "include_sleeping": flag(include_sleeping, "include_sleeping"),
        "from": KICK_DELAYED if flag(delayed, "delayed") else KICK_BURIED,
    }
    if fields["include_sleeping"] and not delayed:
        raise ValueError("include_sleeping needs delayed=True, because a sleeping job is delayed")
    queue, kicked = text(queue, "queue"), 0
    if max_jobs != float("inf"):
        max_jobs = whole(max_jobs, "max_jobs", 0, UINT64_MAX)
    while kicked < max_jobs:
        step = min(_KICKED_PER_CALL, max_jobs - kicked)
        try:
            response = client.call("Kick", queue=queue, max_jobs=step, **fields)
        except HoldfastError as error:
            # An error would hide that earlier calls have kicked jobs.
            if not kicked or error.reason != REJECTED:
                raise
            client._warnings.warn("kick_doubles_job", queue, "The other jobs stay buried.")
            break
        kicked += response.kicked_jobs
        if response.kicked_jobs < step:
            break
    return kicked


def delete_jobs(
    client: Caller, ids: Iterable[int], *, cancel_reserved: bool
) -> list[HoldfastError | None]:
    cancel_reserved = flag(cancel_reserved, "cancel_reserved")
    answer = client.call("DeleteJobs", job_ids=to_ids(ids), cancel_reserved=cancel_reserved)
    return to_errors(answer.results)


def reserve(
    client: Caller,
    queues: tuple[str, ...],
    *,
    max_jobs: int,
    wait: Duration,
    lease: Duration | None,
    report: Callable[[Job, Reported], None],
) -> list[Job]:
    queues = tuple(text(queue, "each of the queues") for queue in queues)
    max_jobs = whole(max_jobs, "max_jobs")
    fields: dict[str, Any] = {"wait": span(wait, "wait"), "worker": identity()}
    if lease is not None:
        fields["lease"] = span(lease, "lease")
    slot = RequestSlot.take()
    named: dict[str, Any] = {"request_id": slot.next_id(), "request_id_in_slot": True}
    try:
        answer = client.call("Reserve", queues=queues, max_jobs=max_jobs, **named, **fields)
    except BaseException:
        # Jobs may have been leased, and the answer lost: nobody else would get them for long.
        with contextlib.suppress(HoldfastError):
            client.call("Reserve", timeout=_GIVE_BACK_S, queues=queues, give_back=True, **named)
        raise
    finally:
        slot.free()
    return [from_message(job, client.codec, report) for job in answer.jobs]


def delete(client: Caller, job: Job, result: Any) -> None:
    results = [] if result is None else [encode_result(client.codec, result)]
    settle(client, "Delete", job, results=results, worker=_name_for(job, result))
    if results:
        warn_if_lost(client._warnings, getattr(job, "queue", ""), results[0])


def complete(
    client: Caller,
    job: Job,
    follow_ups: Iterable[FollowUp],
    *,
    mode: Literal["delete", "fail", "bury"] | None,
    error: BaseException | str | None,
    delay: Duration | None,
    result: Any,
) -> None:
    if mode is None:
        mode = "delete" if error is None else "fail"
    if result is not None and mode != "delete":
        raise ValueError('only a job that is done has a result, so the mode must be "delete"')
    noted = getattr(job, "_follow_ups", None)
    jobs = FollowUps(noted.messages if noted and mode == "delete" else ())
    for one in several(follow_ups, "follow_ups"):
        jobs.append(to_message(one, "each of the follow_ups", client.codec))
    encoded = jobs.result_beside(encode_result(client.codec, result))
    answer = client.call(
        "Complete",
        lease=_lease(job)[0],
        mode=one_of(mode, "mode", _MODES),
        follow_ups=jobs.messages,
        failure=to_report(error, job=job),
        delay=None if delay is None else span(delay, "delay"),
        result=encoded,
        worker=_name_for(job, result),
    )
    (refusal,) = to_errors(answer.results)
    if refusal is not None:
        raise refusal
    warn_if_lost(client._warnings, getattr(job, "queue", ""), encoded)


def release(
    client: Caller,
    job: Job,
    *,
    delay: Duration | None,
    priority: int | None,
    failed: bool,
    error: BaseException | str | None,
    hold_queue: Duration | None,
    hold_group: Duration | None,
) -> None:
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
    settle(client, "Release", job, failure=to_report(error, job=job), **fields)


def touch(client: Caller, job: Job, lease: Duration | None) -> None:
    fields = {} if lease is None else {"lease": span(lease, "lease")}
    if not isinstance(job, Job):
        settle(client, "Touch", job, **fields)
        return
    with job._touching:
        if settle(client, "Touch", job, **fields).cancel_requested:
            job.cancelled.set()
        job._extended_until = time.monotonic() + seconds(lease or 0)


def settle(client: Caller, method: str, job: Job, **fields: Any) -> Any:
    (result,) = client.call(method, leases=_lease(job), **fields).results
    if result.HasField("error"):
        raise from_status(result.error)
    return result
