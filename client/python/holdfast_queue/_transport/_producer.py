"""Sends jobs in batches: while one message to a queue is on its way, the next one fills.

So a lone job leaves at once, and a flood travels in messages of up to a thousand jobs. What waits
is bounded: beyond that, `submit` waits too.

Threads of the producer make the calls. A caller that waits for a lone job may try it on a
stream first. If that brings no result, a thread repeats the job with the same request id.

An event loop may block or stop while its job is on the stream. So a thread takes that job over as
soon as anything depends on it: a later job, a flush, or the stream's end.
"""

from __future__ import annotations

import asyncio
import functools
import threading
from collections import deque
from dataclasses import dataclass
from typing import Any, Callable

from .._model import _real_time as time
from .._model._errors import HoldfastError, Unavailable, closed
from .._model._forks import is_uwsgi_master
from .._model._limits import ITEMS_MAX
from .._model._protocol import messages
from .._model._specs import EnqueueResult
from .._model._warnings import REJECTED
from ._calls import Calls
from ._enqueue_stream import STREAM_BYTES_MAX, Flight
from ._giving_up import Cause, with_wait
from ._receipts import Bulk, Outcome, Submitted
from ._trial import Trial, outcome_of

JOBS_MAX = 10_000
BYTES_MAX = 64 << 20
MESSAGE_BYTES_MAX = 900 << 10  # proxies commonly allow 1 MiB
_SENDERS_MAX = 4
_IDLE_S = 10.0
# A stream knows no failover, so it gets at most this, and at most a tenth of the timeout.
_STREAM_PATIENCE_S = 0.5
_STREAM_TIMEOUT_MIN_S = 0.5  # With less, a stream would often be given up for one slow sync.


@dataclass(eq=False, repr=False)
class _Waiting:
    spec: Any
    size: int
    began: float
    timeout: float
    settle: Callable[[Outcome], None]
    trial: Trial | None = None  # With one, it travels alone: its request id stands for one job.
    bulk: Bulk | None = None  # With one, it travels only with the jobs of its call.

    @property
    def maybe_done(self) -> bool:
        return self.trial is not None and self.trial.maybe_done


@dataclass(eq=False, repr=False)
class _Lone:
    """A job that its caller tries on a stream. future: set when a thread has taken it over."""

    queue: str
    spec: Any
    began: float
    timeout: float
    trial: Trial
    future: Submitted | None = None


def _fail(batch: list[_Waiting], error: BaseException) -> None:
    for job in batch:
        job.settle(error)


def _patience(spec: Any, timeout: float) -> float:
    """How long a stream may take for the job. 0: the job needs a call."""
    suits_stream = spec.ByteSize() <= STREAM_BYTES_MAX and timeout >= _STREAM_TIMEOUT_MIN_S
    return min(timeout / 10, _STREAM_PATIENCE_S) if suits_stream else 0


def _result(outcome: EnqueueResult | HoldfastError | None) -> EnqueueResult | None:
    if not isinstance(outcome, HoldfastError):
        return outcome
    try:
        raise outcome
    finally:
        del outcome  # A cycle through this frame would keep the caller's too.


class Producer:
    """Thread-safe. Its threads are daemons and end when there is nothing to do."""

    def __init__(self, calls: Calls) -> None:
        self._calls = calls
        self._lock = threading.RLock()  # cheaper to enter than its condition
        self._changed = threading.Condition(self._lock)
        self._queues: dict[str, deque[_Waiting]] = {}  # with jobs that wait
        self._sending: set[str] = set()  # queues with a message on its way
        self._causes: dict[str, Cause] = {}  # for the queues in either
        self._jobs = 0  # without an answer, sent ones too
        self._bytes = 0
        self._senders = 0
        self._idle = 0
        self._flushing = 0  # threads that wait in `flush`
        self._closed = False
        self._trial: Trial | None = None  # the one in progress
        self._on_loop: _Lone | None = None  # its job, while a thread may take it over
        self._answered: dict[str, int] = {}  # by queue: added, but still counted in _jobs
        self._is_crowded = False  # The last message had several jobs.
        # A token function may block, so only our threads call it, and only they use the stream.
        self._has_token_function = callable(calls.nodes.current.options.token)

    def add(self, queue: str, spec: Any, timeout: float) -> EnqueueResult | Submitted:
        """Like submit, for a caller that waits anyway. It may block, and return the result.

        A job on the stream holds back no other, because a signal's handler may interrupt this
        thread and wait for one.
        """
        if self._queues or self._has_token_function or not (patience := _patience(spec, timeout)):
            return self.submit(queue, spec, timeout)
        trial = Trial(self._calls, Flight(patience))
        lone, result = _Lone(queue, spec, time.monotonic(), timeout, trial), None
        try:
            if self._begin(trial) and trial.send(queue, spec, timeout, wait=patience):
                result = _result(trial.finish(patience))
        finally:
            # The job is also repeated if an exception such as KeyboardInterrupt ends the wait.
            self._end(lone)
        return result or lone.future or self.submit(queue, spec, timeout)

    async def try_on_loop(
        self, queue: str, spec: Any, timeout: float
    ) -> EnqueueResult | Submitted | None:
        """Like add, without blocking. None, before any suspension: submit the job instead."""
        if self._is_crowded or self._has_token_function:
            return None
        if not (patience := _patience(spec, timeout)):
            return None
        trial = Trial(self._calls, Flight(patience, self._take_over))
        lone = _Lone(queue, spec, time.monotonic(), timeout, trial)
        try:
            if not (self._begin(trial) and trial.send(queue, spec, timeout, wait=0)):
                self._end(lone)
                return None
            self._on_loop = lone
            await trial.read_on_loop()
            with self._lock:
                if lone.future is not None:
                    return lone.future
                self._on_loop = None
            result = _result(trial.finish(0))
        # Not for GeneratorExit: the garbage collector may raise it while this thread has the lock.
        except (Exception, asyncio.CancelledError, KeyboardInterrupt, SystemExit):
            self._end(lone)
            raise
        self._end(lone)
        return result or lone.future

    def add_many(self, queue: str, specs: list[Any], timeout: float) -> list[Outcome]:
        """Waits for the outcome of each job. The timeout starts again for each."""
        bulk, count = Bulk(), 0
        together = bulk if self._calls.warnings.rejects_calls else None
        unsent: list[Outcome] = []
        try:
            with self._lock:  # Otherwise a sender would take the first job alone.
                for spec in specs:
                    settle = functools.partial(bulk.settle, count)
                    job = _Waiting(spec, spec.ByteSize(), time.monotonic(), timeout, settle)
                    job.bulk = together
                    self._admit(queue, job, wait=True)
                    count += 1
        except HoldfastError as error:  # The buffer stayed full, or the client was closed.
            unsent = [error] * (len(specs) - count)
        return bulk.wait(count) + unsent

    def submit(self, queue: str, spec: Any, timeout: float, wait: bool = True) -> Submitted:
        """Returns the future id of the job. Waits for room, `timeout` seconds at most.

        With wait=False, it raises BlockingIOError instead of waiting.
        """
        future = Submitted()
        job = _Waiting(spec, spec.ByteSize(), time.monotonic(), timeout, future._settle)
        with self._lock:
            self._admit(queue, job, wait=wait)
            future.cause = self._causes[queue]
        return future

    def flush(self, timeout: float) -> bool:
        """Waits until everything is answered. Returns whether that is so."""

        def is_answered() -> bool:
            # A signal's handler cannot wait for the job that it has interrupted.
            trial = self._trial
            return self._jobs == 0 and (trial is None or trial.thread == threading.get_ident())

        with self._lock:
            self._take_over()
            self._flushing += 1
            try:
                return time.wait_for(self._changed, is_answered, timeout)
            finally:
                self._flushing -= 1

    def close(self) -> None:
        """Refuses new jobs, and those that have not been sent."""
        with self._lock:
            self._closed = True
            left = [job for jobs in self._queues.values() for job in jobs]
            self._queues.clear()
            self._forget(left)
            self._changed.notify_all()
        for job in left:
            job.settle(closed(outcome_known=not job.maybe_done))

    def _begin(self, trial: Trial, own_jobs: int = 0) -> bool:
        with self._lock:
            # It must not overtake a job that was submitted before.
            is_alone = self._jobs - sum(self._answered.values()) == own_jobs
            if is_alone and self._trial is None and not self._closed:
                self._trial = trial
            return self._trial is trial

    def _end(self, lone: _Lone) -> None:
        """Ends the caller's trial. If the job is sent and has no outcome, a thread gets it."""
        with self._lock:
            if self._trial is not lone.trial:
                return
            self._trial = self._on_loop = None
            if lone.trial.request is not None:
                lone.future = future = Submitted()
                if self._closed:
                    future._settle(closed(outcome_known=not lone.trial.maybe_done))
                else:
                    size, settle = lone.spec.ByteSize(), future._settle
                    job = _Waiting(lone.spec, size, lone.began, lone.timeout, settle, lone.trial)
                    self._append(lone.queue, job)
                    future.cause = self._causes[lone.queue]
            if self._flushing:
                self._changed.notify_all()

    def _take_over(self) -> None:
        with self._lock:
            if (lone := self._on_loop) is not None:
                self._end(lone)
                if lone.future is not None:
                    trial = lone.trial
                    lone.future.add_done_callback(lambda _: trial.wake())

    def _admit(self, queue: str, job: _Waiting, *, wait: bool) -> None:
        if self._on_loop is not None and self._on_loop.queue == queue:
            self._take_over()
        while not self._closed and self._is_full(job.size):
            left = job.began + job.timeout - time.monotonic()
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
        self._append(queue, job)

    def _append(self, queue: str, job: _Waiting) -> None:
        if queue not in self._queues:
            self._queues[queue] = deque()
            self._causes.setdefault(queue, Cause())
        self._queues[queue].append(job)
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
            with self._lock:
                self._idle += 1
                time.wait_for(
                    self._changed, lambda: self._closed or self._next_queue() is not None, idle_s
                )
                self._idle -= 1
                queue = self._next_queue()
                if queue is None:
                    self._senders -= 1
                    return
                batch = self._take(queue)
                self._sending.add(queue)
                self._is_crowded = len(batch) > 1
            if len(batch) > 1 or not self._ends_on_stream(queue, batch[0]):
                self._send(queue, batch)
            with self._lock:
                self._answered.pop(queue, None)
                self._sending.discard(queue)
                if queue not in self._queues:
                    del self._causes[queue]
                self._forget(batch)
                batch.clear()  # An idle thread must not keep the bodies and errors.
                self._changed.notify_all()

    def _forget(self, jobs: list[_Waiting]) -> None:
        self._jobs -= len(jobs)
        self._bytes -= sum(job.size for job in jobs)

    def _ends_on_stream(self, queue: str, job: _Waiting) -> bool:
        """Settles the job if a stream brings its outcome."""
        outcome: Outcome | None = None
        try:
            if self._has_token_function and job.bulk is None:
                job.trial = self._send_with_token(queue, job)
            if job.trial is not None:
                outcome = job.trial.finish(job.trial.flight.left)
                if outcome is None:
                    job.trial.check_repeat()
        except BaseException as error:  # The caller must not wait forever.
            outcome = error
        if outcome is not None:
            self._deliver(queue, [job], [outcome])
        return outcome is not None

    def _send_with_token(self, queue: str, job: _Waiting) -> Trial | None:
        patience = _patience(job.spec, job.began + job.timeout - time.monotonic())
        trial = Trial(self._calls, Flight(patience))
        if not patience or not self._begin(trial, own_jobs=1):
            return None
        try:
            return trial if trial.send(queue, job.spec, job.timeout, wait=patience) else None
        finally:
            self._trial = None

    def _deliver(self, queue: str, batch: list[_Waiting], outcomes: list[Outcome]) -> None:
        with self._lock:  # A caller can be back with its next job before these are forgotten.
            self._answered[queue] = len(batch)
        for job, outcome in zip(batch, outcomes):
            job.settle(outcome)

    def _send(self, queue: str, batch: list[_Waiting]) -> None:
        if (bulk := batch[0].bulk) is not None and bulk.rejection is not None:
            _fail(batch, bulk.rejection)
            return
        request = messages.EnqueueRequest(queue=queue, jobs=[job.spec for job in batch])
        timeout = max(max(job.began + job.timeout for job in batch) - time.monotonic(), 0.05)
        trial, maybe_done, cause = batch[0].trial, batch[0].maybe_done, self._causes[queue]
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
                job.settle(with_wait(error, "Enqueue", time.monotonic() - job.began))
        except BaseException as error:  # whoever waits must hear of it
            _fail(batch, error)
        else:
            cause.explanation = ""
            self._deliver(queue, batch, list(map(outcome_of, answer.results)))
        if trial is not None:
            trial.slot.free()
