"""StepRunner: replays job.step, or runs its function and stores the end."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import json
import types
from collections.abc import Awaitable, Generator, Iterator
from typing import Any, Callable, NoReturn

from .._model import _real_time as time
from .._model._limits import DELAY_MAX_S
from .._model._protocol import messages
from .._model._steps import Step, Steps
from . import _step_errors
from ._caught import Caught, Failure, misled
from ._failures import describe_error
from ._journal import Journal
from ._loop import outcome_of, start_task
from ._outcomes import Bury, HandlerCancelled, Outcome, Retry, Suspended, or_postponed
from ._paths import BRANCH_GRACE_S, Paths
from ._results import JSON, decode_result, encode_result
from ._run import Run, inside_step, text_row
from ._scheduler import Scheduler, off_loop
from ._step_history import Position
from ._step_rows import ATTEMPT, ERROR, VALUE, child_failed
from ._step_threads import Threads
from ._transactions import Commit, Transactions
from ._waits import AFTER_ALL, Pause, Turn, Wait

CANCEL_CHECK_S = 0.1
_PATCH_CHECK_S = 0.01


async def _awaited(work: Awaitable[Any], threads: Threads | None) -> Any:
    if threads is not None:
        threads.watch()
    return await work


class StepRunner:
    """Thread-safe. abandoned: the steps that a timeout of asyncio has cancelled."""

    def __init__(self, run: Run, caught: Caught, journal: Journal, paths: Paths) -> None:
        self._run, self._history = run, run.history
        self._caught, self._journal, self._paths = caught, journal, paths
        self.abandoned: list[str] = []
        self._unclear: dict[str, Any] = {}  # rows of run.commits whose writes are unknown
        self._must_flush = False

    def check_committed(self) -> None:
        """Call it before a suspension unwinds the calling thread."""
        run = self._run
        if not run.commits:
            return
        names = [name for name, commit in list(run.commits.items()) if commit.is_open]
        if name := next((one for one in names if one not in self._unclear), ""):
            why = (
                f"the step {name!r} has run in a transaction that is still open, so waiting "
                "would roll it back; end the atomic block before a call, a sleep or a receive"
            )
            run.stop(lambda: Bury(why))  # Each retry would repeat the step.
        with run.lock:
            for name in names:
                if run.commits.pop(name, None):
                    run.pending.append(self._unclear.pop(name))
                    self._must_flush = True
                    fact = "is stored, although a suspension rolls back its transaction"
                    run.warn("step_transaction_unclear", f"The step {name!r} {fact}.")

    def end_transactions(self) -> Steps[None]:
        """Call it when the run has ended."""
        for name in list(self._run.commits):
            code = "step_transaction_unclear" if name in self._unclear else "step_rolled_back"
            self._run.warn(code, f"The step {name!r} is not stored.")
        if self._must_flush:  # The server drops the rows of a stale suspension.
            yield Step(self._journal.flush, lambda: off_loop(self._journal.flush))

    # --- On a thread.

    def run(self, name: str, function: Callable[[], Any], attempts: int) -> Any:
        while name not in self._history.decided:  # at most `attempts` times
            with self._run.lock:
                if (pause := self._pause(name)) is not None and pause.position() is None:
                    self.check_committed()
                    self._run.block(pause)
            for seconds in self._delays_before(name):
                time.sleep(seconds)
            with self._running(name):
                if self._journal.may_have_news:
                    self._journal.flush(starts=True)
                if name in self._history.decided:
                    break
                transactions = Transactions()
                try:
                    with self._inside(name), transactions.watch(function):
                        value = function()
                except Exception as error:
                    if self._may_retry(name, error, attempts):
                        self._store_attempt(name, error)
                        continue
                    self._hand_over(self._failure(name, error), ())
                    raise
                if inspect.iscoroutine(value):
                    value.close()
                    why = f"the step {name!r} is async, so it needs an `async def` handler"
                    raise TypeError(why)
                row = self._row(name, value)
                if transactions.uncommitted:
                    self._store_after_commit(row, transactions)
                    return decode_result(self._run.codec, row)[0]
                self._store(row)
        return self._result(name, self._stored_failure(name), ())

    def _store_after_commit(self, row: Any, transactions: Transactions) -> None:
        def store() -> None:
            if self._run.commits.pop(row.name, None) and not self._run.has_ended:
                self._store(row)

        if transactions.has_seen_writes:
            self._unclear.pop(row.name, None)  # Middleware may have repeated the step.
        else:
            self._unclear[row.name] = row
        self._run.has_outer_transaction = True
        self._run.commits[row.name] = Commit(transactions.uncommitted, store)

    # --- On an event loop.

    async def run_async(
        self, scheduler: Scheduler, name: str, function: Callable[[], Any], attempts: int
    ) -> Any:
        failure = None
        while failure is None and name not in self._history.decided:  # at most `attempts` times
            if (pause := self._pause(name)) is not None and pause.position() is None:
                await self._turn(scheduler, pause)
            # A stored result may still make the handler cancel this step.
            await self._turn(scheduler, Turn(AFTER_ALL))
            for seconds in self._delays_before(name, scheduler):
                await asyncio.sleep(seconds)
            releases, task = scheduler.releases, asyncio.current_task()
            try:
                scheduler.stepping.add(task)
                with self._running(name):
                    failure, unstored = await self._try_async(name, function, attempts)
                if unstored is not None:
                    return decode_result(self._run.codec, unstored)[0]
            except asyncio.CancelledError:
                if releases == scheduler.releases and name not in self._history.decided:
                    self.abandoned.append(name)
                raise
            finally:
                scheduler.stepping.discard(task)
                scheduler.wake()
                del task  # A traceback leads from the task to this frame.
        failure = failure or self._stored_failure(name)
        await self._turn(scheduler, Turn(self._position(name, failure)))
        return self._result(name, failure, () if failure is None else scheduler.busy_tasks)

    @types.coroutine
    def _turn(self, scheduler: Scheduler, wait: Wait) -> Generator[Any, None, None]:
        if self._run.has_ended:
            raise asyncio.CancelledError
        self._run.check("job.step")
        if wait.position() is None or not scheduler.is_alone():
            yield from self.wait(scheduler, wait)

    def wait(self, scheduler: Scheduler, wait: Wait) -> Generator[Any, None, None]:
        try:
            yield from scheduler.wait(wait)
        except Suspended:
            self.check_committed()
            raise

    async def _try_async(
        self, name: str, function: Callable[[], Any], attempts: int
    ) -> tuple[Failure | None, Any]:
        """Also returns the step's row if it waits for a commit."""
        run, was_cancelled, transactions = self._run, False, Transactions()
        if self._journal.may_have_news and await off_loop(lambda: self._journal.flush(starts=True)):
            raise asyncio.CancelledError
        if name in self._history.decided:
            return None, None
        try:
            with self._inside(name), transactions.watch(function):
                value = function()
                if inspect.isawaitable(value):
                    value, was_cancelled = await self._outlast_suspension(value)
        except Exception as error:
            if not self._may_retry(name, error, attempts):
                return self._failure(name, error), None
            store = functools.partial(self._store_attempt, name, error)
        else:
            row = self._row(name, value)
            if transactions.uncommitted:
                self._store_after_commit(row, transactions)
                if was_cancelled:
                    raise asyncio.CancelledError
                return None, row
            store = functools.partial(self._store, row)
        with run.lock:
            run.storing += 1
        try:
            # The work is done, so a cancellation must not lose its value.
            if await off_loop(store) or was_cancelled:
                raise asyncio.CancelledError
        finally:
            with run.lock:
                run.storing -= 1
        return None, None

    async def _outlast_suspension(self, work: Awaitable[Any]) -> tuple[Any, bool]:
        """Returns the work's value, and whether this task was cancelled in the meantime.

        A TaskGroup cancels its other tasks at a suspension, and each replay would repeat the work.
        """
        threads = Threads() if self._run.has_cleanup else None
        task = start_task(_awaited(work, threads))
        was_cancelled = is_deferred = False
        while not task.done():
            try:
                await asyncio.wait([task], timeout=CANCEL_CHECK_S if is_deferred else None)
            except asyncio.CancelledError:
                was_cancelled = is_deferred = True
            if is_deferred and (not self._run.blocked or self._run.job.cancelled.is_set()):
                is_deferred = False
                task.cancel()
        # A cancel ends the wait for a thread, but not the thread, which the cleanup must follow.
        while threads is not None and self._run.job.cancelled.is_set() and threads.close():
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(CANCEL_CHECK_S)
        value, error = outcome_of(task)
        if error is not None:
            raise error
        return value, was_cancelled

    # --- For both.

    def _delays_before(self, name: str, scheduler: Scheduler | None = None) -> Iterator[float]:
        """Ends the run if it has skipped a patch, which another branch may yet reach."""
        run, end = self._run, time.monotonic() + BRANCH_GRACE_S
        while self._paths.needs_check:
            with run.lock:
                run.check("job.step")
                if not (patch := self._paths.skipped(name)):
                    return
                if time.monotonic() > end or (scheduler is not None and not scheduler.has_branches):
                    self._paths.give_up(patch)
                    run.check("job.step")
            yield _PATCH_CHECK_S

    @contextlib.contextmanager
    def _running(self, name: str) -> Iterator[None]:
        run = self._run
        with run.lock:
            run.check("job.step")
            if run.job.cancelled.is_set():  # Another worker may have the job.
                raise HandlerCancelled(f"the job was cancelled before the step {name!r}")
            run.running += 1
        try:
            yield
        finally:
            with run.lock:
                run.running -= 1

    @contextlib.contextmanager
    def _inside(self, name: str) -> Iterator[None]:
        if self._run.signal is not None:
            raise self._run.signal()
        before = inside_step.set((id(self._run), name))
        try:
            yield
        finally:
            with contextlib.suppress(ValueError):  # The garbage collector has another context.
                inside_step.reset(before)

    def _row(self, name: str, value: Any) -> Any:
        run = self._run
        if run.job._notice_stop():
            raise HandlerCancelled(f"a signal may have cut the step {name!r} short")
        result = None if value is None else encode_result(run.codec, value, converts=True)
        row = messages.Step(kind=VALUE, name=name, result=result)
        if (why := decode_result(run.codec, row)[1]) is not None:
            run.stop(lambda: Bury(f"the step {name!r} has run, but cannot be stored: {why}"))
        return row

    def _store(self, row: Any) -> None:
        with self._run.lock:
            self._run.pending.append(row)
        self._journal.flush()

    def _may_retry(self, name: str, error: Exception, attempts: int) -> bool:
        """Raises the error if it says nothing about the step, because the run was interrupted."""
        job = self._run.job
        job._note_errors(error)
        if self._run.signal is not None:
            raise error
        if job._notice_stop() or job.cancelled.is_set():
            self._run.is_interrupted = True
            raise error
        if (postponed := or_postponed(error)) is not error:  # The handler must not undo anything.
            self._run.stop(lambda: postponed)
        is_verdict = isinstance(error, Outcome) and not isinstance(error, Retry)
        return not is_verdict and len(self._history.attempts.get(name, ())) + 1 < attempts

    def _store_attempt(self, name: str, error: Exception) -> None:
        job, failures = self._run.job, len(self._history.attempts.get(name, ())) + 1
        assert job._store is not None
        delay = error.delay if isinstance(error, Retry) else None
        delay = job._store.backoff(job, failures) if delay is None else delay
        self._store(text_row(ATTEMPT, name, json.dumps(delay), JSON, failure=describe_error(error)))

    def _pause(self, name: str) -> Pause | None:
        """The backoff after the step's last failed try."""
        if name not in self._history.attempts:
            return None
        index = self._history.attempts[name][-1]
        try:
            delay = round(1e6 * min(float(self._history.rows[index].result.value), DELAY_MAX_S))
        except ValueError:  # Other libraries let the job's retry wait.
            delay = 0
        return Pause(self._run, (self._history.times[index] + delay, index))

    def _failure(self, name: str, error: Exception) -> Failure:
        facts = _step_errors.describe(error)
        with self._run.lock:
            place = {"at": len(self._history.rows), "now": self._history.now}
        return Failure(name, error, facts | place)

    def _stored_failure(self, name: str) -> Failure | None:
        row = self._history.row(name)
        if name in self._history.failed:  # Earlier code made a call with this name.
            return Failure(name, child_failed(row, ""))
        if row.kind != ERROR:
            return None
        facts = _step_errors.parse(row)
        error, is_exact = _step_errors.rebuild(facts, functools.partial(self._on_read, name))
        return Failure(name, error, facts, is_replayed=True, is_exact=is_exact)

    def _on_read(self, step: str, field: str) -> NoReturn:
        what = f"the handler has read {field}, which is not stored, from the error of {step!r}"
        if self._run.has_ended:
            raise AttributeError(what)
        self._run.stop(misled(what, self._run.job.id, step))

    def _position(self, name: str, failure: Failure | None) -> Position:
        """An error is stored later than it happened, so it names its own position."""
        times = self._history.times
        index = self._history.decided.get(name, len(times))
        if failure is None or failure.facts is None:
            return times[index], index
        at = min(max(failure.facts["at"], 0), index)
        # A repeated child inherits rows with new times, so `now` may not fit between them.
        now = min([failure.facts["now"], *times[at : at + 1]])
        return max(now, times[at - 1] if at else 0), at - 0.5, index

    def _hand_over(self, failure: Failure, busy: Any) -> None:
        with self._run.lock:
            self._caught.add(failure, busy)

    def _result(self, name: str, failure: Failure | None, busy: Any) -> Any:
        if failure is None:
            return self._run.decode(self._history.decided[name])
        self._hand_over(failure, busy)
        raise failure.error
