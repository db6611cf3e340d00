"""Sends jobs in batches: while one message to a queue is on its way, the next one fills.

So a lone job leaves at once, and a flood travels in messages of up to a thousand jobs. What waits
is bounded: beyond that, `submit` waits too.

Threads of the producer make the calls. Only a caller that waits for a lone job may try it on a
stream first. If that brings no result, a thread repeats the job with the same request id.
"""

from __future__ import annotations

import contextlib
import copy
import math
import threading
import time
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, InvalidStateError
from dataclasses import dataclass
from typing import Any

from .._model._errors import HoldfastError, Unavailable, closed, from_status
from .._model._forks import is_uwsgi_master
from .._model._limits import ITEMS_MAX
from .._model._protocol import messages
from .._model._specs import EnqueueResult
from .._model._warnings import REJECTED
from ._calls import Calls, request_id_lifetime
from ._enqueue_stream import STREAM_BYTES_MAX, StreamBroken
from ._giving_up import Cause, with_wait
from ._request_slots import RequestSlot

JOBS_MAX = 10_000
BYTES_MAX = 64 << 20
MESSAGE_BYTES_MAX = 900 << 10  # proxies commonly allow 1 MiB
_SENDERS_MAX = 4
_IDLE_S = 10.0
# A stream knows no failover, so it gets at most this, and at most a tenth of the timeout.
_STREAM_PATIENCE_S = 0.5
_STREAM_TIMEOUT_MIN_S = 0.5  # With less, a stream would often be given up for one slow sync.


class Submitted(Future):  # type: ignore[type-arg]
    """The future id of a job. duplicate: is set before the id. cause: why it takes so long."""

    duplicate = False
    cause = Cause()

    def outcome(self, timeout: float | None = None) -> EnqueueResult:
        if (error := self.exception(timeout)) is None:
            return EnqueueResult(self.result(), self.duplicate)
        # The original would keep the caller's frames, in a cycle through this future.
        raise copy.copy(error) if isinstance(error, HoldfastError) else error from error.__cause__


class Bulk:
    """Shared by the jobs of one call, which a warning rejects together."""

    rejection: HoldfastError | None = None


@dataclass
class _Trial:
    """The attempt to add a job on a stream."""

    thread: int
    request: Any = None  # an EnqueueStreamRequest; None: there was no attempt
    slot: RequestSlot | None = None  # of the request's id
    maybe_done: bool = True


@dataclass
class _Waiting:
    spec: Any
    size: int
    began: float
    timeout: float
    id: Submitted
    trial: _Trial | None = None  # With one, it travels alone: its request id stands for one job.
    bulk: Bulk | None = None  # With one, it travels only with the jobs of its call.

    @property
    def maybe_done(self) -> bool:
        return self.trial is not None and self.trial.maybe_done


def _settle(future: Future[int], job_id: int, error: BaseException | None = None) -> None:
    try:
        if error is None:
            future.set_result(job_id)
        else:
            future.set_exception(error)
    except InvalidStateError:
        pass  # Its owner has cancelled it.


def _fail(batch: list[_Waiting], error: BaseException) -> None:
    for job in batch:
        _settle(job.id, 0, error)


class Producer:
    """Thread-safe. Its threads are daemons and end when there is nothing to do."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._changed = threading.Condition()
        self._queues: dict[str, deque[_Waiting]] = {}  # with jobs that wait
        self._sending: set[str] = set()  # queues with a message on its way
        self._causes: dict[str, Cause] = {}  # for the queues in either
        self._jobs = 0  # without an answer, sent ones too
        self._bytes = 0
        self._senders = 0
        self._idle = 0
        self._flushing = 0  # threads that wait in `flush`
        self._closed = False
        self._trial: _Trial | None = None  # the one in progress

    def add(self, queue: str, spec: Any, timeout: float) -> EnqueueResult | Submitted:
        """Like submit, for a caller that waits anyway. It may block, and return the result.

        A job on the stream holds back no other, because a signal's handler may interrupt this
        thread and wait for one.
        """
        size = spec.ByteSize()
        suits_stream = size <= STREAM_BYTES_MAX and timeout >= _STREAM_TIMEOUT_MIN_S
        trial, began = _Trial(threading.get_ident()), time.monotonic()
        result: EnqueueResult | Submitted | None = None
        try:
            with self._changed:
                # It must not overtake a job that was submitted before.
                if self._jobs == 0 and self._trial is None and not self._closed:
                    self._trial = trial
            if self._trial is trial and suits_stream:
                result = self._try_stream(trial, queue, spec, timeout)
        finally:
            # The job is also repeated if an exception such as KeyboardInterrupt ends the wait.
            with self._changed:
                if result is None and trial.request is not None:
                    job = _Waiting(spec, size, began, timeout, Submitted(), trial)
                    result = self._repeat(queue, job)
                if self._trial is trial:
                    self._trial = None
                    if self._flushing:
                        self._changed.notify_all()
        return result or self.submit(queue, spec, timeout)

    @contextlib.contextmanager
    def bulk(self) -> Iterator[Bulk | None]:
        """Surrounds the submits of one call. None: the server rejects no warning."""
        if not self._calls.warnings.headers:
            yield None
            return
        with self._changed:  # Otherwise a sender would take the first job alone.
            yield Bulk()

    def submit(
        self, queue: str, spec: Any, timeout: float, wait: bool = True, bulk: Bulk | None = None
    ) -> Submitted:
        """Returns the future id of the job. Waits for room, `timeout` seconds at most.

        With wait=False, it raises BlockingIOError instead of waiting.
        """
        size = spec.ByteSize()
        began = time.monotonic()
        with self._changed:
            while not self._closed and self._is_full(size):
                left = began + timeout - time.monotonic()
                if not wait:
                    raise BlockingIOError
                if left <= 0:
                    raise Unavailable(
                        f"{self._jobs} jobs wait to be sent, and there was no room for another",
                        reason="OVERLOADED",
                        code="RESOURCE_EXHAUSTED",
                        retryable=True,
                        outcome_known=True,
                    )
                self._changed.wait(min(left, threading.TIMEOUT_MAX))
            if self._closed:
                raise closed()
            job = _Waiting(spec, size, began, timeout, Submitted(), bulk=bulk)
            self._append(queue, job)
        return job.id

    def flush(self, timeout: float) -> bool:
        """Waits until everything is answered. Returns whether that is so."""

        def is_answered() -> bool:
            # A signal's handler cannot wait for the job that it has interrupted.
            trial = self._trial
            return self._jobs == 0 and (trial is None or trial.thread == threading.get_ident())

        with self._changed:
            self._flushing += 1
            try:
                return self._changed.wait_for(is_answered, timeout)
            finally:
                self._flushing -= 1

    def close(self) -> None:
        """Refuses new jobs, and those that have not been sent."""
        with self._changed:
            self._closed = True
            left = [job for jobs in self._queues.values() for job in jobs]
            self._queues.clear()
            self._forget(left)
            self._changed.notify_all()
        for job in left:
            _settle(job.id, 0, closed(outcome_known=not job.maybe_done))

    def _try_stream(
        self, trial: _Trial, queue: str, spec: Any, timeout: float
    ) -> EnqueueResult | None:
        request = messages.EnqueueStreamRequest(queue=queue, jobs=[spec])
        stream = self._calls.stream_for(request)
        if stream is None:
            return None
        trial.slot = slot = RequestSlot.take()
        request.request_id, request.request_id_in_slot = slot.next_id(), True
        request.request_id_lifetime.seconds = math.ceil(request_id_lifetime(timeout))
        trial.request = request
        try:
            answer = stream.exchange(request, min(timeout / 10, _STREAM_PATIENCE_S))
        except StreamBroken:
            return None
        if answer is None:
            trial.maybe_done = False
        elif answer.HasField("error"):
            # The call knows which errors to retry, and where.
            trial.maybe_done = not from_status(answer.error).outcome_known
        elif len(answer.results) == 1:
            trial.request = None
            slot.free()
            if answer.warnings:
                self._calls.warnings.receive(answer.warnings)
            result = answer.results[0]
            if result.HasField("error"):
                raise from_status(result.error)
            return EnqueueResult(result.job_id, result.deduplicated)
        return None

    def _repeat(self, queue: str, job: _Waiting) -> Submitted:
        if self._closed:
            _settle(job.id, 0, closed(outcome_known=not job.maybe_done))
        else:
            self._append(queue, job)
        return job.id

    def _append(self, queue: str, job: _Waiting) -> None:
        self._queues.setdefault(queue, deque()).append(job)
        job.id.cause = self._causes.setdefault(queue, Cause())
        self._jobs += 1
        self._bytes += job.size
        self._wake_sender(queue)

    def _is_full(self, size: int) -> bool:
        return self._jobs >= JOBS_MAX or (self._jobs > 0 and self._bytes + size > BYTES_MAX)

    def _wake_sender(self, queue: str) -> None:
        if queue in self._sending:
            return  # whoever sends for the queue takes it along next
        if self._idle > 0:
            self._changed.notify_all()
        elif self._senders < _SENDERS_MAX:
            self._senders += 1
            threading.Thread(target=self._send_all, name="holdfast-enqueue", daemon=True).start()

    def _next_queue(self) -> str | None:
        return next((queue for queue in self._queues if queue not in self._sending), None)

    def _take(self, queue: str) -> list[_Waiting]:
        jobs = self._queues.pop(queue)
        batch = [jobs.popleft()]
        size = batch[0].size
        while jobs and len(batch) < ITEMS_MAX and size + jobs[0].size < MESSAGE_BYTES_MAX:
            if batch[0].trial or jobs[0].trial or jobs[0].bulk is not batch[0].bulk:
                break
            batch.append(jobs.popleft())
            size += batch[-1].size
        if jobs:
            self._queues[queue] = jobs  # behind the other queues
        return batch

    def _send_all(self) -> None:
        idle_s = 0 if is_uwsgi_master() else _IDLE_S
        while True:
            with self._changed:
                self._idle += 1
                self._changed.wait_for(
                    lambda: self._closed or self._next_queue() is not None, idle_s
                )
                self._idle -= 1
                queue = self._next_queue()
                if queue is None:
                    self._senders -= 1
                    return
                batch = self._take(queue)
                self._sending.add(queue)
            self._send(queue, batch)
            with self._changed:
                self._sending.discard(queue)
                if queue not in self._queues:
                    del self._causes[queue]
                self._forget(batch)
                batch.clear()  # An idle thread must not keep the bodies and errors.
                self._changed.notify_all()

    def _forget(self, jobs: list[_Waiting]) -> None:
        self._jobs -= len(jobs)
        self._bytes -= sum(job.size for job in jobs)

    def _send(self, queue: str, batch: list[_Waiting]) -> None:
        if (bulk := batch[0].bulk) is not None and bulk.rejection is not None:
            _fail(batch, bulk.rejection)
            return
        request = messages.EnqueueRequest(queue=queue, jobs=[job.spec for job in batch])
        timeout = max(max(job.began + job.timeout for job in batch) - time.monotonic(), 0.05)
        trial, maybe_done, cause = batch[0].trial, batch[0].maybe_done, batch[0].id.cause
        if trial is not None:
            request.request_id, request.request_id_in_slot = trial.request.request_id, True
            request.request_id_lifetime.CopyFrom(trial.request.request_id_lifetime)
        try:
            answer = self._calls.call(
                "Enqueue", request, timeout, maybe_done=maybe_done, cause=cause
            )
        except HoldfastError as error:
            if bulk is not None and error.reason == REJECTED:
                bulk.rejection = error
            elif len(batch) > 1 and error.outcome_known and not error.retryable:
                # One bad job must not refuse the others.
                for job in batch:
                    self._send(queue, [job])
                return
            for job in batch:
                _settle(job.id, 0, with_wait(error, "Enqueue", time.monotonic() - job.began))
        except BaseException as error:  # whoever waits must hear of it
            _fail(batch, error)
        else:
            cause.explanation = ""
            for job, result in zip(batch, answer.results):
                refused = from_status(result.error) if result.HasField("error") else None
                job.id.duplicate = result.deduplicated
                _settle(job.id, result.job_id, refused)
        if trial is not None and trial.slot is not None:
            trial.slot.free()
