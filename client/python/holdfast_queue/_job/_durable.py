"""Replays a workflow's handler: matches its steps with the stored rows, and decides how it ends.

    call, map ──▶ Handle ──result──▶ the stored value, ChildFailed, or the mark
    step ──▶ the stored value, or its function and then job._store
    sleep ──▶ nothing if it is stored, or the mark

The mark is job._ending, a Complete without its lease. The worker sends it when the handler has
ended, whatever that has returned or raised.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import hashlib
import inspect
import itertools
import threading
import weakref
from collections.abc import Awaitable, Generator, Iterator
from typing import TYPE_CHECKING, Any, Callable, NoReturn

from .._model import _checks
from .._model._durations import to_proto
from .._model._job_rules import check_job, check_queue, label
from .._model._limits import CHILDREN_MAX, STEP_NAME_BYTES_MAX
from .._model._protocol import COMPLETE_BURY, COMPLETE_SUSPEND, messages
from .._model._steps import Alarm, Steps
from ._loop import outcome_of, outlast, start_task
from ._outcomes import Bury, HandlerCancelled, Suspended, leaves
from ._results import decode_result, encode_result
from ._step_rows import RESET, SLEEP, VALUE, ChildFailed, child_failed, fold, has_failed

if TYPE_CHECKING:
    from ._job import Job

_CHILDREN_BYTES_MAX = 15 << 20
_QUEUE_IN_NAME_MAX = 180  # leaves room for a counter and an index
_ROWS_MAX = 20_000  # the server's limit for one job
_CANCEL_CHECK_S = 0.1
_NAME = label(STEP_NAME_BYTES_MAX)
# The step whose function is running: the id() of its Flow, and its name.
_inside = contextvars.ContextVar("holdfast_inside_step", default=(0, ""))


class StepMismatch(Exception):
    """Recorded as the failure of a job whose unnamed call has other data than in an earlier run."""


class DuplicateStep(Exception):
    """Recorded as the failure of a job whose handler gives a name that this run has used."""


class Handle:
    """The future result of job.call or job.map. Await it, or call result() in a `def` handler."""

    def __init__(self, get: Callable[[], Any]) -> None:
        self._get = get

    def result(self) -> Any:
        """Returns the result, raises ChildFailed, or suspends the job. It never blocks."""
        return self._get()

    def __await__(self) -> Generator[None, None, Any]:
        # The other branches of a gather() make their calls before this one suspends the job. A
        # finished handle waits too, so that a replay makes the calls in the same order.
        yield
        return self._get()


def _running_task() -> object:
    """None outside a coroutine. Under gevent, all greenlets see the loop that one of them runs."""
    try:
        loop, here = asyncio.get_running_loop(), threading.get_ident()
    except RuntimeError:
        return None
    return asyncio.current_task() if getattr(loop, "_thread_id", here) == here else None


async def _awaited(work: Awaitable[Any]) -> Any:
    return await work


def _checked_name(name: object) -> str:
    text = _checks.text(name, "name")
    if why := _NAME(text) if text else "is empty":
        raise ValueError(f"the step's name {text!r:.250} {why}")
    return text


class Flow:
    """The steps of one attempt at a job. Thread-safe.

    signal: creates the exception that ends the attempt, even if the handler catches it.
    """

    def __init__(self, job: Job) -> None:
        self._find_job = weakref.ref(job)  # The job owns its flow.
        self._lock = threading.RLock()
        self._calls, self._decided = fold(job._rows)
        self._row_count = len(job._rows)
        self._used: dict[str, Any] = {}  # the names of this run in order, each with a Child or None
        self._counters: dict[str, int] = {}
        # For each failed step that was asked for, the task that asked last. The oldest comes first.
        self._asked: dict[str, object] = {}
        self._running = 0
        self._has_raised = False
        self._idle = Alarm()
        self.signal: Callable[[], BaseException] | None = None

    @property
    def _job(self) -> Job:
        job = self._find_job()
        assert job is not None, "every caller holds the job"
        return job

    # --- Names.

    @property
    def used(self) -> int:
        return len(self._used)

    def keep_first(self, count: int) -> None:
        """Forgets the later names and their calls, so that middleware can run the handler again."""
        with self._lock:
            self._used = dict(itertools.islice(self._used.items(), count))
            self._counters.clear()

    def _claim(self, wanted: str, is_explicit: bool) -> str:
        """A counter follows timing, so it would swap the results of concurrent branches."""
        if is_explicit and wanted in self._used:
            why = (
                f"the name {wanted!r} is used twice in one run. Each step, call, map and sleep "
                "needs a distinct name: put the loop's index or the item's id into the name"
            )
            self._raise(lambda: DuplicateStep(why))
        name = wanted
        while name in self._used:
            self._counters[wanted] = self._counters.get(wanted, 1) + 1
            name = f"{wanted}#{self._counters[wanted]}"
        self._used[_checked_name(name)] = None
        return name

    def check_outside_step(self, method: str) -> None:
        flow, name = _inside.get()
        if flow == id(self):
            raise RuntimeError(
                f"{method} was called inside the step {name!r}, so a replay would skip it; "
                "call it from the handler"
            )

    def check_signal(self) -> None:
        if self.signal is not None:
            raise self.signal()

    def _check_open(self) -> None:
        self.check_signal()
        if self._job._ended or self._has_raised:
            raise RuntimeError(f"the handler of {self._job!r} has ended: it is too late for a step")

    def _raise(self, signal: Callable[[], BaseException]) -> NoReturn:
        """The first signal counts."""
        with self._lock:
            self.signal = self.signal or signal
        raise self.signal()

    # --- Children.

    def call(
        self, queue: str, specs: list[Any], name: str | None, on_failure: str, *, is_map: bool
    ) -> Handle:
        check_queue(_checks.text(queue, "queue"))
        waits = _checks.one_of(on_failure, "on_failure", ("fail", "wait")) == 2
        for spec in specs:
            if spec.dedup_key:
                raise ValueError("dedup_key: a child cannot have one, because it has one parent")
            check_job(spec)
        base = queue[:_QUEUE_IN_NAME_MAX] if name is None else _checked_name(name)
        is_explicit = name is not None
        with self._lock:
            self._check_open()
            base = self._claim(base, is_explicit)
            items = (self._claim(f"{base}[{i}]", is_explicit) for i in range(len(specs)))
            steps = list(items) if is_map else [base]
            for step, spec in zip(steps, specs):
                digest = hashlib.sha256(spec.body).hexdigest()[:16] if name is None else ""
                self._add(step, queue, digest, job=spec, wait_on_failure=waits)

        # The argument keeps the job for as long as the handle lives.
        def get(job: Job = self._job) -> Any:
            return self._results(steps) if is_map else self._results(steps)[0]

        return Handle(get)

    def _add(self, step: str, queue: str, digest: str, **fields: Any) -> None:
        sent = self._calls.get(step)
        if sent is not None and sent.digest and digest and sent.digest != digest:
            why = (
                f"the step {step!r} has other data than in an earlier run. Code outside steps must "
                "give the same data each time: move what changes into job.step, or give each call "
                "its own distinct name with name="
            )
            self._raise(lambda: StepMismatch(why))
        self._used[step] = messages.Child(
            step=step,
            queue=queue if sent is None else sent.queue,
            digest=digest,
            resend=sent is not None,
            **fields,
        )

    def _results(self, steps: list[str]) -> list[Any]:
        self.check_outside_step("Handle.result")
        with self._lock:
            self.check_signal()
            if not all(step in self._decided for step in steps):
                self._check_open()
                if not all(step in self._used for step in steps):
                    raise RuntimeError(f"the call {steps[0]!r} was dropped after an error")
                self._suspend_for_children()
            self._raise_failures(steps)
        return [self._value(step) for step in steps]

    def _value(self, step: str) -> Any:
        value, why = decode_result(self._job._codec, self._decided[step])
        if why is not None:
            raise ValueError(f"the step {step!r}: {why}")
        return value

    def _raise_failures(self, steps: list[str]) -> None:
        failures = []
        for step in steps:
            if has_failed(self._decided[step]):
                call = self._calls.get(step) or self._used.get(step)
                failures.append(child_failed(self._decided[step], call.queue if call else ""))
                self._asked.pop(step, None)
                task = _running_task()  # Its traceback will lead back to this flow.
                self._asked[step] = None if task is None else weakref.ref(task)
        if failures:
            failures[0].failures = failures
            self._job._note_errors(failures[0])
            raise failures[0]

    def _suspend_for_children(self) -> None:
        """Returns only if no call of this run is unfinished."""
        unfinished = [c for c in self._used.values() if c and c.step not in self._decided]
        unsent = sum(not child.resend for child in unfinished)
        # The server checks only one round, so it would run the earlier rounds in vain.
        if unsent and (rows := self._row_count + len(unfinished) + unsent) > _ROWS_MAX:
            why = (
                f"the job's calls would give it {rows} rows of steps, but the limit is "
                f"{_ROWS_MAX}, and a call takes two. Nest maps: let each child map a part"
            )
            self._raise(lambda: Bury(why))
        children: list[Any] = []
        size = 0
        for child in sorted(unfinished, key=lambda one: not one.resend)[:CHILDREN_MAX]:
            size += child.ByteSize()
            if children and size > _CHILDREN_BYTES_MAX:
                break
            children.append(child)
        if children:
            self._suspend(children=children)

    def _suspend(self, **fields: Any) -> NoReturn:
        self._job._end_with(messages.CompleteRequest(mode=COMPLETE_SUSPEND, **fields))
        self._raise(Suspended)

    # --- Steps and sleeps. On an event loop, they return coroutines.

    def _begin(self, name: str, is_explicit: bool) -> str:
        with self._lock:
            self._check_open()
            return self._claim(_checked_name(name), is_explicit)

    def sleep(self, length: float, given: str | None) -> Any:
        name = self._begin("sleep" if given is None else given, is_explicit=given is not None)

        # The argument lets _dropped.py notice a missing `await`.
        async def sleep(job: Job) -> None:
            self._sleep(length, name)

        return sleep(self._job) if _running_task() else self._sleep(length, name)

    def _sleep(self, length: float, name: str) -> None:
        with self._lock:
            self._check_open()
            if name not in self._decided:
                self._suspend_for_children()
                delay = to_proto(length)
                self._suspend(delay=delay, steps=[{"kind": SLEEP, "name": name, "delay": delay}])

    def step(self, name: str, function: Callable[[], Any]) -> Any:
        if not callable(function):
            raise _checks.wrong_type("function", function, "a function without arguments")
        name = self._begin(name, is_explicit=True)
        if _running_task():
            return self._step_async(self._job, name, function)
        if name in self._decided:
            return self._results([name])[0]
        with self._running_step(name):
            value = function()
            if inspect.iscoroutine(value):
                value.close()
                raise TypeError(f"the step {name!r} is async, so it needs an `async def` handler")
            self._store(self._row(name, value))
        return self._stored(name)

    async def _step_async(self, job: Job, name: str, function: Callable[[], Any]) -> Any:
        if name in self._decided:
            return self._results([name])[0]
        with self._running_step(name):
            value, was_cancelled = function(), False
            if inspect.isawaitable(value):
                value, was_cancelled = await self._outlast_suspension(value)
            row = self._row(name, value)
            stored = Alarm()

            def store() -> None:
                try:
                    self._store(row)
                finally:
                    stored.ring()

            threading.Thread(target=store, name="holdfast-step", daemon=True).start()
            # The work is done, so a cancellation must not lose its value.
            if await outlast([asyncio.wrap_future(stored)], lambda: None) or was_cancelled:
                raise asyncio.CancelledError
        return self._stored(name)

    async def _outlast_suspension(self, work: Awaitable[Any]) -> tuple[Any, bool]:
        """Returns the work's value, and whether this task was cancelled in the meantime.

        A TaskGroup cancels its other tasks at a suspension, and each replay would repeat the work.
        """
        task = start_task(_awaited(work))
        was_cancelled = is_deferred = False
        while not task.done():
            try:
                await asyncio.wait([task], timeout=_CANCEL_CHECK_S if is_deferred else None)
            except asyncio.CancelledError:
                was_cancelled = is_deferred = True
            if is_deferred and (self.signal is not Suspended or self._job.cancelled.is_set()):
                is_deferred = False
                task.cancel()
        value, error = outcome_of(task)
        if error is not None:
            raise error
        return value, was_cancelled

    @contextlib.contextmanager
    def _running_step(self, name: str) -> Iterator[None]:
        with self._lock:
            self._check_open()
            if self._job.cancelled.is_set():  # Another worker may have the job.
                raise HandlerCancelled(f"the job was cancelled before the step {name!r}")
            self._running += 1
        before = _inside.set((id(self), name))
        try:
            yield
        finally:
            with contextlib.suppress(ValueError):  # The garbage collector has another context.
                _inside.reset(before)
            with self._lock:
                self._running -= 1
            self._idle.ring()

    def _row(self, name: str, value: Any) -> Any:
        if self._job._notice_stop():
            raise HandlerCancelled(f"a signal may have cut the step {name!r} short")
        result = None if value is None else encode_result(self._job._codec, value)
        row = messages.Step(kind=VALUE, name=name, result=result)
        if (why := decode_result(self._job._codec, row)[1]) is not None:
            self._raise(lambda: Bury(f"the step {name!r} has run, but cannot be stored: {why}"))
        return row

    def _store(self, row: Any) -> None:
        assert self._job._store is not None
        error = self._job._store(self._job, row)
        with self._lock:
            if error is None:
                self._decided[row.name] = row
                self._row_count += 1
            else:
                self.signal = self.signal or (lambda: error)

    def _stored(self, name: str) -> Any:
        if name not in self._decided:
            self.check_signal()
        return self._value(name)

    # --- The end.

    def returned(self) -> None:
        """The handler has returned. Raises if a call is unfinished, or has failed unnoticed."""
        with self._lock:
            self.check_signal()
            self._suspend_for_children()
            self._raise_failures([s for s, c in self._used.items() if c and s not in self._asked])

    def raised(self, error: BaseException) -> Steps[BaseException]:
        """The outermost middleware has raised this. Returns the error of the attempt."""
        with self._lock:
            self._has_raised, signal = True, self.signal
        # The next attempt would repeat the running steps, so their values must be stored first.
        while self._running and not self._job.cancelled.is_set():
            self._idle = Alarm()
            yield self._idle.sleep(_CANCEL_CHECK_S if self._running else 0)
        if signal is None and self.signal is not None:
            return self.signal()
        parts = leaves(error)
        failures = [one for one in parts if isinstance(one, ChildFailed)]
        if self.signal is not None or len(failures) < len(parts):
            return error
        with self._lock:
            survived = self._survived({one.step for part in failures for one in part.failures})
            failed = [step for step, row in self._decided.items() if has_failed(row)]
        resets = [{"kind": RESET, "name": step} for step in failed if step not in survived]
        self._job._end_with(messages.CompleteRequest(mode=COMPLETE_BURY, steps=resets))
        return failures[0]

    def _survived(self, fatal: set[str]) -> set[str]:
        """gather() drops the later failures of its other tasks, so the handler never got those."""
        survived, fatal_tasks = set(), []
        for step, task in self._asked.items():
            if step in fatal:
                fatal_tasks.append(task)
            elif not fatal_tasks or task in fatal_tasks:
                survived.add(step)
        return survived
