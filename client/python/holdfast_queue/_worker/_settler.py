"""Tells the server what became of jobs, in batches, until it is sure to know.

While one call is on its way, further outcomes gather and travel together. A call that finds no node
is repeated with its request id for as long as the lease may hold.

Deletes, Completes and steps try the Work stream first. There, a delete needs no thread of this
class: it leaves with the credit for its slot, and the stream's reader takes its result.
"""

from __future__ import annotations

import threading
from dataclasses import dataclass
from functools import partial
from typing import Any, Callable, Optional

from .._job._failures import log_failure, recorded_name, to_report
from .._job._job import Job
from .._job._outcomes import Verdict
from .._model import _real_time as time
from .._model._durations import to_proto
from .._model._errors import HoldfastError, QueueFull, from_status, lacks_room
from .._model._limits import ITEMS_MAX
from .._model._protocol import RELEASE_FAIL, RELEASE_RETURN, messages
from .._model._states import STATES
from .._transport._calls import Calls, identify
from .._transport._link_calls import LinkCalls, is_final, may_be_done
from .._transport._request_slots import RequestSlot
from ._blocked import Blocked
from ._completer import Completer, complete_request, may_pass
from ._leases import Leases
from ._options import Options
from ._policies import Policies
from ._threads import Threads

_RESULT_BYTES_MAX = 800 << 10  # of a request; proxies commonly allow 1 MiB
_STACK_BYTES_MAX = 256 << 10  # The server keeps no more for all jobs of a request.
_READY = STATES["ready"]
_SENDERS_MAX = 4
_CALL_S = 15.0
_IDLE_S = 10.0
_PAUSE_S = 0.2
_PATIENCE_S = 60.0  # at least; longer leases may hold for longer

# With the error, if the outcome did not reach the server.
OnSettled = Callable[[Job, Verdict, Optional[HoldfastError]], None]
_Errors = list[Optional[HoldfastError]]  # for each lease
OnResponse = Optional[Callable[[Any], None]]


@dataclass(frozen=True)
class _Finished:
    job: Job
    verdict: Verdict


@dataclass
class _Deletion:
    batch: list[_Finished]
    request: Any
    slot: RequestSlot | None


class Settler:
    """Thread-safe. Its threads are daemons and end when there is nothing to do.

    link_calls: if the owner sets it, send_deletes() must follow each settle() and each result.
    """

    def __init__(
        self,
        calls: Calls,
        options: Options,
        on_settled: OnSettled,
        on_progress: Callable[[], None],
        leases: Leases,
        *,
        blocked: Blocked,
    ) -> None:
        """on_progress: called when `open` has fallen, or a job has begun to wait for room."""
        self._calls = calls
        self._name = options.name
        self._on_settled = on_settled
        self._on_progress = on_progress
        self._attempt_timeout = leases.attempt_timeout
        self.completer = Completer(
            self._complete, leases.call_later, self._completed, on_progress, blocked
        )
        self.policies = Policies(calls, options.backoff)
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._waiting: dict[tuple[str, float | None], list[_Finished]] = {}
        self._sending: set[Any] = set()  # keys with a call on its way
        self.link_calls: LinkCalls | None = None
        self._deletes: list[_Finished] = []  # for send_deletes
        self._is_deleting = False
        self._cancel_timer: Callable[[], None] = lambda: None
        self._call_later = leases.call_later
        self._has_listener = options.on_event is not None
        self._threads = Threads()
        self._open = 0
        self._senders = 0
        self._idle = 0

    @property
    def open(self) -> int:
        """Outcomes that the server has not acknowledged."""
        return self._open

    @property
    def is_deleting(self) -> bool:
        """Whether a batch of send_deletes is in flight."""
        return self._is_deleting

    def settle(self, job: Job, verdict: Verdict) -> None:
        """Returns at once. on_settled follows, from another thread."""
        with self._lock:
            self._open += 1
            is_workflow = job._ending is not None or job._buried_by is not None
            if (job._follow_ups and verdict.kind == "done") or (
                is_workflow and verdict.kind in ("done", "suspended", "buried")
            ):
                self.completer.add(job, verdict)
                return
            if verdict.kind == "done" and self.link_calls and self.link_calls.is_open:
                self._deletes.append(_Finished(job, verdict))
                return
            key = (verdict.kind, verdict.delay)
            self._waiting.setdefault(key, []).append(_Finished(job, verdict))
            if key in self._sending:
                return  # whoever sends for it takes it along next
            if self._idle > 0:
                self._changed.notify_all()
            elif self._senders < _SENDERS_MAX:
                self._senders += 1
                threading.Thread(target=self._run, name="holdfast-settle", daemon=True).start()

    def wait(self, timeout: float) -> bool:
        """Waits until nothing is open. Returns whether that is so."""
        with self._lock:
            return time.wait_for(self._changed, lambda: self._open == 0, timeout)

    def send_deletes(self) -> None:
        """Adds a batch to the stream's next message, unless one is in flight. Does not block."""
        if self._is_deleting or not self._deletes or (link_calls := self.link_calls) is None:
            return
        with self._lock:
            if self._is_deleting or not self._deletes:
                return
            batch = _by_size(self._deletes[:ITEMS_MAX])[0]
            del self._deletes[: len(batch)]
            self._is_deleting = True
        method, request = settlement(batch[0].verdict, [one.job for one in batch], self._name)
        deletion = _Deletion(batch, request, identify(method, request, _CALL_S))
        if (link := link_calls.link_for(method, request)) is None:
            self._on_thread(lambda: self._delete_by_call(deletion, unsure=False))
            return
        limit = link_calls.limit(link, self._attempt_timeout())
        on_result = partial(self._on_result, deletion)
        time_out = link_calls.start(link, method, request, on_result, limit)
        self._cancel_timer = self._call_later(limit, time_out)

    def _on_result(self, deletion: _Deletion, result: Any) -> None:
        self._cancel_timer()
        if not is_final(result):
            self._on_thread(lambda: self._delete_by_call(deletion, unsure=may_be_done(result)))
        elif any(errors := _errors_of(result)) or self._has_listener:
            # The program's listener and log handlers must not hold up the stream's reader.
            self._on_thread(lambda: self._deleted(deletion, errors, unsure=False))
        else:
            self._deleted(deletion, errors, unsure=False)

    def _on_thread(self, function: Callable[[], None]) -> None:
        try:
            self._threads.start(function, lambda _: self._on_progress())
        except RuntimeError:  # Handlers have used up the threads.
            self._call_later(_PAUSE_S, lambda: self._on_thread(function))

    def _delete_by_call(self, deletion: _Deletion, *, unsure: bool) -> None:
        jobs = [one.job for one in deletion.batch]
        errors, unsure = self._repeat("Delete", deletion.request, jobs, None, unsure)
        self._deleted(deletion, errors, unsure=unsure)

    def _deleted(self, deletion: _Deletion, errors: _Errors, *, unsure: bool) -> None:
        if deletion.slot:
            deletion.slot.free()
        self._report(deletion.batch, errors, unsure)
        with self._lock:
            self._is_deleting = False
            self._open -= len(deletion.batch)
            deletion.batch.clear()  # The timer's function must not keep the jobs.
            self._changed.notify_all()

    def _run(self) -> None:
        while True:
            with self._lock:
                self._idle += 1
                time.wait_for(self._changed, lambda: self._next_key() is not None, _IDLE_S)
                self._idle -= 1
                key = self._next_key()
                if key is None:
                    self._senders -= 1
                    return
                self._sending.add(key)
                batch = self._waiting.pop(key)
                if len(batch) > ITEMS_MAX:
                    self._waiting[key] = batch[ITEMS_MAX:]
                    del batch[ITEMS_MAX:]
            self._send_all(batch)
            with self._lock:
                self._sending.discard(key)
                self._open -= len(batch)
                batch.clear()  # An idle thread must not keep the jobs.
                self._changed.notify_all()
            self._on_progress()

    def _send_all(self, batch: list[_Finished]) -> None:
        if batch[0].verdict.kind == "failed":
            batch = list(map(self._after_failure, batch))
        for alike in _by_request(batch):
            self._send(alike)

    def _complete(self, job: Job, verdict: Verdict) -> HoldfastError | None:
        def note(response: Any) -> None:
            job._runs_again = job._ending is not None and response.results[0].state == _READY

        request = complete_request(job, self._name, verdict)
        (error,), unsure = self.call("Complete", request, [job], note)
        return None if unsure and error and error.reason == "JOB_NOT_FOUND" else error

    def _completed(
        self, job: Job, verdict: Verdict, error: HoldfastError | None, unsent: bool
    ) -> None:
        if unsent:
            job._ending = None
            self.settle(job, verdict)
        elif verdict.kind == "done" and job._runs_again:
            self._on_settled(job, Verdict("suspended"), error)
        else:
            self._on_settled(job, verdict, error)
        with self._lock:
            self._open -= 1
            self._changed.notify_all()
        self._on_progress()

    def _next_key(self) -> tuple[str, float | None] | None:
        return next((key for key in self._waiting if key not in self._sending), None)

    def _after_failure(self, one: _Finished) -> _Finished:
        verdict, failures = one.verdict, 0 if one.job._has_advanced else one.job.failures
        if verdict.error is not None and not one.job._was_logged:
            log_failure(one.job, verdict.error, with_stack=False)
        retries = self.policies.of(one.job.queue)
        losses = 0 if one.job._has_advanced else one.job._losses
        return _Finished(one.job, retries.apply(verdict, failures, losses))

    def _send(self, batch: list[_Finished]) -> None:
        jobs = [one.job for one in batch]
        method, request = settlement(batch[0].verdict, jobs, self._name)
        self._report(batch, *self.call(method, request, jobs))

    def _report(self, batch: list[_Finished], errors: _Errors, unsure: bool) -> None:
        kind = batch[0].verdict.kind
        for one, error in zip(batch, errors):
            # A delete whose first answer was lost for long finds nothing to delete.
            done_before = unsure and kind == "done" and error and error.reason == "JOB_NOT_FOUND"
            self._on_settled(one.job, one.verdict, None if done_before else error)

    def call(
        self, method: str, request: Any, jobs: list[Job], on_response: OnResponse = None
    ) -> tuple[_Errors, bool]:
        """Returns an error or None for each lease, and whether an attempt's answer was lost."""
        slot = identify(method, request, _CALL_S)
        result, unsure = None, False
        if self.link_calls and (link := self.link_calls.link_for(method, request)):
            result = self.link_calls.exchange(link, method, request, self._attempt_timeout())
            unsure = may_be_done(result)
        if is_final(result):
            if on_response is not None:
                on_response(result)
            outcome = _errors_of(result), unsure
        else:
            outcome = self._repeat(method, request, jobs, on_response, unsure)
        if slot:
            slot.free()
        return outcome

    def _repeat(
        self, method: str, request: Any, jobs: list[Job], on_response: OnResponse, unsure: bool
    ) -> tuple[_Errors, bool]:
        give_up = time.monotonic() + max(_PATIENCE_S, *(job._lease for job in jobs))
        waits = method not in ("Complete", "AddSteps")  # Their callers wait without a time limit.
        while True:
            errors: _Errors
            timeout = self._calls.patience(_CALL_S)
            try:
                response = self._calls.call(
                    method,
                    request,
                    timeout,
                    self._attempt_timeout(),
                    wait_for_room=waits,
                    maybe_done=unsure,
                )
                if on_response is not None:
                    on_response(response)
                errors = _errors_of(response)
            except QueueFull as error:  # The cluster remembers this answer for the request id.
                return [error] * len(jobs), False
            except HoldfastError as error:
                if not waits and not unsure and lacks_room(error):
                    return [error] * len(jobs), False
                errors = [error] * len(jobs)
            unsure = unsure or any(error and not error.outcome_known for error in errors)
            # Jobs of several shards: those that are done answer as before.
            passing = any(error and may_pass(error) for error in errors)
            if not passing or self._calls.closed or time.monotonic() > give_up:
                return errors, unsure
            self._calls.pause(_PAUSE_S)


def _errors_of(response: Any) -> _Errors:
    return [from_status(one.error) if one.HasField("error") else None for one in response.results]


def _by_size(batch: list[_Finished]) -> list[list[_Finished]]:
    requests: list[list[_Finished]] = [[]]
    size = 0
    for one in batch:
        own = len(one.job._result["value"])
        if size and size + own > _RESULT_BYTES_MAX:
            requests.append([])
            size = 0
        requests[-1].append(one)
        size += own
    return requests


def _by_request(batch: list[_Finished]) -> list[list[_Finished]]:
    """Splits a batch, because a request carries one delay, one of each hold and one report."""
    if batch[0].verdict.kind == "done":
        return _by_size(batch)
    requests: dict[object, list[list[_Finished]]] = {}
    for one in batch:
        verdict = one.verdict
        report = None if verdict.kind == "returned" else to_report(verdict.error, job=one.job)
        holds = verdict.hold, verdict.hold_group
        key = (verdict.kind, verdict.delay, verdict.is_exhausted, holds, repr(report))
        alike = requests.setdefault(key, [[]])
        if report and (len(alike[-1]) + 1) * len(report["stack"].encode()) > _STACK_BYTES_MAX:
            alike.append([])
        alike[-1].append(one)
    return [request for alike in requests.values() for request in alike]


def settlement(verdict: Verdict, jobs: list[Job], worker: str) -> tuple[str, Any]:
    """The call that tells the server of a verdict on some jobs, and its request.

    The jobs must have the same report.
    """
    kind, delay = verdict.kind, verdict.delay
    leases = [{"job_id": job.key[0], "token": job.key[1]} for job in jobs]
    if kind == "done" and any(job._needs_result for job in jobs):
        results, name = [job._result for job in jobs], recorded_name(worker)
        return "Delete", messages.DeleteRequest(leases=leases, results=results, worker=name)
    if kind == "done":
        return "Delete", messages.DeleteRequest(leases=leases)
    if kind == "buried":
        report = to_report(verdict.error, worker, jobs[0])
        return "Bury", messages.BuryRequest(
            leases=leases, failure=report, attempts_exhausted=verdict.is_exhausted
        )
    mode = RELEASE_FAIL if kind == "failed" else RELEASE_RETURN
    fields = {} if delay is None else {"delay": to_proto(delay)}
    if verdict.hold:
        fields["hold_queue"] = to_proto(verdict.hold)
    if verdict.hold_group:
        fields["hold_group"] = to_proto(verdict.hold_group)
    failure = to_report(verdict.error, worker, jobs[0]) if kind == "failed" else None
    return "Release", messages.ReleaseRequest(leases=leases, mode=mode, failure=failure, **fields)
