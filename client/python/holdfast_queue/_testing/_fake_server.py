"""Answers the server's calls from a FakeState, in the server's messages."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Callable

import grpc
from google.protobuf import any_pb2
from google.rpc import error_details_pb2, status_pb2

from .._client._groups import WAITS
from .._job._failures import CAUSE_BURIED, CAUSE_FAILED
from .._model._durations import from_proto, to_proto
from .._model._errors import Unavailable, from_status
from .._model._methods import READ_ONLY
from .._model._protocol import (
    GROUP_FAILURE_WAIT,
    KICK_BURIED_ELSE_DELAYED,
    KICK_DELAYED,
    METHODS,
    OUTCOME_DONE,
    OUTCOME_PURGED,
    RELEASE_FAIL,
    STATE_FINISHED,
    messages,
)
from .._model._states import STATES
from ._fake_attributes import attribute_fields
from ._fake_history import FINISHED, LIMITS, keep_of, matches, payload_bytes
from ._fake_rules import BODY_BYTES_DEFAULT, check_request, not_modelled
from ._fake_state import (
    ATTEMPTS_EXHAUSTED,
    BURIED,
    BY_WORKER,
    DELAYED,
    ENDLESS,
    READY,
    RESERVED,
    FakeState,
    Stored,
)

_NAMES = {number: name for name, number in STATES.items()}


def _error(reason: str, code: str, message: str) -> dict[str, Any]:
    """The fields of a google.rpc.Status, as the server makes it."""
    detail = any_pb2.Any()
    detail.Pack(error_details_pb2.ErrorInfo(reason=reason, domain="holdfast"))
    details = [{"type_url": detail.type_url, "value": detail.value}]
    return {"code": grpc.StatusCode[code].value[0], "message": message, "details": details}


_NO_JOB = _error("JOB_NOT_FOUND", "NOT_FOUND", "There is no such job.")
_NO_QUEUE = _error("QUEUE_NOT_FOUND", "NOT_FOUND", "There is no such queue.")
_CHANGED = _error("QUEUE_CHANGED", "ABORTED", "The queue is missing, or has another revision.")
_NO_LEASE = _error("LEASE_INVALID", "FAILED_PRECONDITION", "The lease has ended.")
_RESERVED = _error("JOB_RESERVED", "FAILED_PRECONDITION", "A worker has the job.")
_NOT_KICKABLE = _error("JOB_NOT_KICKABLE", "FAILED_PRECONDITION", "There is nothing to kick.")
_NOT_FINISHED = _error("JOB_NOT_FINISHED", "FAILED_PRECONDITION", "The job has not finished.")
_FULL = _error("QUEUE_FULL_JOBS", "RESOURCE_EXHAUSTED", "The queue is full.")
_FULL_BYTES = _error("QUEUE_FULL_BYTES", "RESOURCE_EXHAUSTED", "The job would exceed max_bytes.")


def _place(job: Stored) -> tuple[float, int]:
    """Orders the jobs of one state."""
    places = {
        READY: job.priority,
        DELAYED: job.ready_at,
        RESERVED: job.lease_ends,
        BURIED: job.buried_at,
    }
    return places[job.state], job.id


def _reserved_labels(queue: Any) -> dict[str, str]:
    return {key: text for key, text in queue.labels.items() if key.startswith("holdfast:")}


class FakeServer:
    """Stands where a client has its Calls. Not thread-safe."""

    closed = False

    def __init__(self, state: FakeState) -> None:
        self.connected = True
        self._request_ids: set[tuple[str, str]] = set()
        self.body_bytes_max = BODY_BYTES_DEFAULT
        self._state = state

    def close(self) -> None:
        """There is nothing to close."""

    def refuse_if_disconnected(self) -> None:
        if not self.connected:
            raise Unavailable("the fake is disconnected", code="UNAVAILABLE", retryable=True)

    def find(self, job_id: int) -> Stored:
        """A job or a record."""
        job = self._state.jobs.get(job_id) or self._state.history.records.get(job_id)
        if job is None:
            raise from_status(status_pb2.Status(**_NO_JOB))
        return job

    def patience(self, usual: float) -> float:
        return usual

    def call(
        self, name: str, request: Any, timeout: float, attempt_timeout: float | None = None
    ) -> Any:
        self.refuse_if_disconnected()
        answer: Callable[[Any], dict[str, Any]] | None = getattr(self, "_" + name, None)
        if answer is None:
            raise not_modelled(f"the call {name}")
        check_request(request, self.body_bytes_max)
        if getattr(request, "request_id", "") and not getattr(request, "give_back", False):
            if (name, request.request_id) in self._request_ids:
                raise not_modelled("a repeated request_id")
            self._request_ids.add((name, request.request_id))
        response = METHODS[name].response(**answer(request))
        if METHODS[name].path not in READ_ONLY:
            self._state.deliver()
            if name != "Enqueue":
                self._state.update_turns()
        return response

    # --- Jobs. One method for each call; it returns the fields of the response.

    def _Enqueue(self, request: Any) -> dict[str, Any]:
        return {"results": [self._add(request.queue, spec) for spec in request.jobs]}

    def _add(self, queue: str, spec: Any) -> dict[str, Any]:
        earlier = self._state.repeated(queue, spec)
        if earlier is not None:
            return {"job_id": earlier, "deduplicated": True}
        limit = self._state.queue(queue).options.max_jobs
        if limit and len(self._state.of(queue)) >= limit:
            return {"error": _FULL}
        room = self._state.queue(queue).options.max_bytes
        if room and self._bytes(queue) + payload_bytes(spec) > room:
            return {"error": _FULL_BYTES}
        return {"job_id": self._state.add(queue, spec), "deduplicated": False}

    def _bytes(self, queue: str) -> int:
        return sum(payload_bytes(job.spec) for job in self._state.of(queue))

    def _Reserve(self, request: Any) -> dict[str, Any]:
        if request.give_back:
            return {}  # A call that has failed has leased nothing.
        lease = from_proto(request.lease)
        jobs = self._state.reserve(request.queues, request.max_jobs or 1, lease)
        return {"jobs": [self.describe(job) for job in jobs]}

    def describe(self, job: Stored) -> dict[str, Any]:
        queue = self._state.queues.get(job.queue)
        keeps_record = queue is not None and keep_of(job, queue.options) > 0
        batch = job.batch or job.failed_in
        fields: dict[str, Any] = {
            "id": job.id,
            "queue": job.queue,
            "state": STATES[job.state],
            "priority": job.priority,
            "body": job.spec.body,
            **attribute_fields(job.spec),
            "dedup_key": job.spec.dedup_key,
            "group": job.spec.group,
            "lease_duration": to_proto(job.lease),
            "create_time": to_proto(job.created_at),
            "attempts": job.attempts,
            "failures": job.failures,
            "failure_records": job.failure_records,
            "buried_reason": job.buried_reason,
            "batch": batch.info.name if batch and batch.gone_at > self._state.now else "",
            "keeps_record": keeps_record,
            "progress": job.progress,
            "end": job.end or None,
            **job.facts,
        }
        if job.first_started_at is not None and keeps_record:
            fields["first_start_time"] = to_proto(job.first_started_at)
        if job.started_at is not None and (keeps_record or job.state == RESERVED):
            fields["start_time"] = to_proto(job.started_at)
        if job.state == RESERVED:
            fields["lease"] = {"job_id": job.id, "token": job.token}
            ends = self._state.now + job.lease if job.lease_ends == ENDLESS else job.lease_ends
            fields["lease_remaining"] = to_proto(ends - self._state.now)
            fields["lease_expire_time"] = to_proto(ends)
        elif job.state == DELAYED:
            fields["ready_time"] = to_proto(job.ready_at)
        return fields

    def _settle(self, leases: Iterable[Any], change: Callable[[Stored], None]) -> dict[str, Any]:
        results: list[dict[str, Any]] = []
        for lease in leases:
            job = self._state.jobs.get(lease.job_id)
            if job is None:
                results.append({"error": _NO_JOB})
            elif job.state != RESERVED or job.token != lease.token:
                results.append({"error": _NO_LEASE})
            else:
                change(job)
                results.append({"state": STATES[job.state] if job.id in self._state.jobs else 0})
        return {"results": results}

    def _Delete(self, request: Any) -> dict[str, Any]:
        results = {lease.job_id: result for lease, result in zip(request.leases, request.results)}

        def delete(job: Stored) -> None:
            self._state.delete(job, OUTCOME_DONE, result=results.get(job.id), worker=request.worker)

        return self._settle(request.leases, delete)

    def _Bury(self, request: Any) -> dict[str, Any]:
        def bury(job: Stored) -> None:
            if request.attempts_exhausted:
                job.failures += 1
                self._state.record(job, CAUSE_FAILED, request.failure)
            elif request.failure.ListFields():
                self._state.record(job, CAUSE_BURIED, request.failure)
            self._state.bury(job, ATTEMPTS_EXHAUSTED if request.attempts_exhausted else BY_WORKER)

        return self._settle(request.leases, bury)

    def _Touch(self, request: Any) -> dict[str, Any]:
        def touch(job: Stored) -> None:
            ends = self._state.now + (from_proto(request.lease) or job.lease)
            if request.HasField("progress"):
                self._state.history.report(job, request.progress, self._state.now)
                ends = max(ends, job.lease_ends)  # A client keeps a lease that it has extended.
            job.lease_ends = ends

        return self._settle(request.leases, touch)

    def _Release(self, request: Any) -> dict[str, Any]:
        delay = from_proto(request.delay) if request.HasField("delay") else None

        def release(job: Stored) -> None:
            queue, hold = self._state.queue(job.queue), from_proto(request.hold_queue)
            queue.held_until = max(queue.held_until, self._state.now + hold)
            if request.HasField("priority"):
                job.priority = request.priority
            if request.mode == RELEASE_FAIL:
                self._state.record(job, CAUSE_FAILED, request.failure)
                self._state.fail(job, delay)
            else:
                self._state.wait(job, delay or 0.0)
            if hold := from_proto(request.hold_group):
                self._state.hold_group(job, hold)

        return self._settle(request.leases, release)

    def _Kick(self, request: Any) -> dict[str, Any]:
        self._info(request.queue)
        source, jobs = getattr(request, "from"), self._state.of(request.queue, BURIED)
        if source == KICK_DELAYED or (source == KICK_BURIED_ELSE_DELAYED and not jobs):
            jobs = self._state.of(request.queue, DELAYED)
        del jobs[request.max_jobs :]
        for job in jobs:
            self._state.kick(job)
        return {"kicked_jobs": len(jobs)}

    def _KickJobs(self, request: Any) -> dict[str, Any]:
        return {"results": [self._kick_one(job_id) for job_id in request.job_ids]}

    def _kick_one(self, job_id: int) -> dict[str, Any]:
        job = self._state.jobs.get(job_id)
        if job is None or job.state not in (BURIED, DELAYED):
            return {"error": _NO_JOB if job is None else _NOT_KICKABLE}
        self._state.kick(job)
        return {}

    def _DeleteJobs(self, request: Any) -> dict[str, Any]:
        return {"results": [self._delete_one(id, request) for id in request.job_ids]}

    def _delete_one(self, job_id: int, request: Any) -> dict[str, Any]:
        job = self._state.jobs.get(job_id)
        if job is None or (job.state == RESERVED and not request.cancel_reserved):
            return {"error": _NO_JOB if job is None else _RESERVED}
        job.keep = max(job.keep, from_proto(request.keep_finished))
        self._state.delete(job)
        return {}

    def _Peek(self, request: Any) -> dict[str, Any]:
        job = self.find(request.job_id)
        if job.state == FINISHED and not request.with_finished:
            raise from_status(status_pb2.Status(**_NO_JOB))
        return {"job": self.describe(job)}

    def _RerunJob(self, request: Any) -> dict[str, Any]:
        job = self.find(request.job_id)
        if job.state != FINISHED:
            raise from_status(status_pb2.Status(**_NOT_FINISHED))
        spec = messages.JobSpec(
            body=job.spec.body,
            attributes=dict(job.spec.attributes),
            typed_attributes=job.spec.typed_attributes,
            group=job.spec.group,
            priority=job.priority,
            lease=to_proto(job.lease),
            keep_finished=to_proto(job.keep),
        )
        result = self._add(job.queue, spec)
        if "error" in result:
            raise from_status(status_pb2.Status(**result["error"]))
        return {"job_id": result["job_id"], "queue": job.queue}

    def _ListJobs(self, request: Any) -> dict[str, Any]:
        if request.filter.suspended:
            raise not_modelled("workflows")
        self._info(request.queue)
        if request.state == STATE_FINISHED:
            jobs = self._state.history.of(request.queue)
        else:
            jobs = sorted(self._state.of(request.queue, _NAMES[request.state]), key=_place)
        return {"jobs": [self.describe(job) for job in jobs if matches(job, request.filter)]}

    def _ListGroups(self, request: Any) -> dict[str, Any]:
        self._info(request.queue)
        found = [one for one in self._groups(request.queue) if request.name in ("", one["name"])]
        found = [one for one in found if one["name"].startswith(request.prefix)]
        states = () if request.only_waiting else STATES
        return {"groups": [one for one in found if any(map(one.get, ["wait", *states]))]}

    def _groups(self, queue: str) -> list[dict[str, Any]]:
        return self._state.queues[queue].groups.describe(self._state.of(queue), self._state.now)

    # --- Queues.

    def _info(self, name: str) -> dict[str, Any]:
        queue = self._state.queues.get(name)
        if queue is None:
            raise from_status(status_pb2.Status(**_NO_QUEUE))
        counts: dict[str, int] = {state: len(self._state.of(name, state)) for state in STATES}
        counts["bytes"] = self._bytes(name)
        records = self._state.history.of(name)
        counts[FINISHED] = len(records)
        counts["finished_bytes"] = sum(job.record_bytes for job in records)
        counts["total_enqueued"] = queue.enqueued
        counts["total_deleted"] = queue.deleted
        counts["total_timeouts"] = queue.timeouts
        counts["total_expired"] = queue.expired
        groups = self._groups(name)
        waits = [WAITS[one["wait"]] for one in groups if one["ready"] and "wait" in one]
        counts.update(
            groups=len(groups), waiting_groups=len(waits), stopped_groups=waits.count("buried")
        )
        options: dict[str, Any] = dict(LIMITS)
        options.update((field.name, value) for field, value in queue.options.ListFields())
        if queue.held_until > self._state.now:
            options["hold_end_time"] = to_proto(queue.held_until)
        return {**options, "counts": counts, "paused": queue.paused_until > self._state.now}

    def _GetQueue(self, request: Any) -> dict[str, Any]:
        return self._info(request.name)

    def _ListQueues(self, request: Any) -> dict[str, Any]:
        names = sorted(name for name in self._state.queues if name.startswith(request.prefix))
        return {"queues": [self._info(name) for name in names]}

    def _UpdateQueue(self, request: Any) -> dict[str, Any]:
        queue = self._state.queues.get(request.queue.name)
        if request.expected_revision not in (0, queue and queue.options.revision):
            raise from_status(status_pb2.Status(**_CHANGED))
        options = self._state.queue(request.queue.name).options
        before = messages.Queue.FromString(options.SerializeToString())
        if request.queue.labels:
            options.ClearField("labels")
        for name in request.update_mask.paths:
            options.ClearField(name)
        options.MergeFrom(request.queue)
        if options.group_runs and not (before.group_runs or options.group_failure):
            options.group_failure = GROUP_FAILURE_WAIT
        options.labels.update(_reserved_labels(options) or _reserved_labels(before))
        if options != before:
            options.revision = next(self._state.revisions)
        return self._info(request.queue.name)

    def _GetQueueDefaults(self, _: Any) -> dict[str, Any]:
        return {"retry_policy": self._state.default_retry}

    def _UpdateQueueDefaults(self, request: Any) -> dict[str, Any]:
        if request.HasField("retry_policy"):
            self._state.default_retry = request.retry_policy
        return {"retry_policy": self._state.default_retry}

    def _PurgeQueue(self, request: Any) -> dict[str, Any]:
        self._info(request.queue)
        jobs = self._state.of(request.queue, *(_NAMES[state] for state in request.states))
        for job in jobs:
            self._state.delete(job, OUTCOME_PURGED)
        records = self._state.history.of(request.queue) if STATE_FINISHED in request.states else []
        self._state.history.remove(records)
        if request.forget_dedup_keys:
            queue = self._state.queue(request.queue)
            queue.dedup = {key: one for key, one in queue.dedup.items() if one[1] == ENDLESS}
        return {"deleted_jobs": len(jobs) + len(records)}

    def _DeleteQueue(self, request: Any) -> dict[str, Any]:
        deleted = self._PurgeQueue(messages.PurgeQueueRequest(queue=request.name))
        self._state.history.remove(self._state.history.of(request.name))
        del self._state.queues[request.name]
        return deleted

    def _PauseQueue(self, request: Any) -> dict[str, Any]:
        if not request.allow_missing:
            self._info(request.queue)
        duration = from_proto(request.duration) if request.HasField("duration") else ENDLESS
        self._state.queue(request.queue).paused_until = self._state.now + duration
        return {}

    def _ResumeQueue(self, request: Any) -> dict[str, Any]:
        self._info(request.queue)
        queue = self._state.queue(request.queue)
        queue.paused_until = queue.held_until = 0.0
        queue.groups.holds.clear()
        return {}
