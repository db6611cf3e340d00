"""Replays a workflow's handler. Flow connects the methods of Job with these parts:

    Names, Caller   match the handler's steps and calls with the History of stored rows
    Wait            a timer, a receive, a race or calls, with the position of its result
    Scheduler       gives asyncio's tasks their results in that order
    StepRunner      runs steps. Caught follows their errors, and those of children
    Journal         sends rows, children and cancels
    Paths           stops a run that skips a patch, and warns of a replaced step
    Losers          notices a message that only a loser of asyncio.wait has received
    Ending          leaves a Complete without its lease in job._ending, which the worker sends

"The protocol" in docs/reference/workflows.md has the rules that all libraries share.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Generator, Sequence
from typing import TYPE_CHECKING, Any, Callable, Generic, NoReturn

from .._model import _rules as rules
from .._model._declared import as_declared
from .._model._protocol import messages
from .._model._steps import Steps
from .._model._typed_queue import R
from ._child_calls import Caller, Calls, Order, Succeeded
from ._outcomes import HandlerCancelled, Retry, Skip, Snooze, Suspended
from ._results import Result
from ._run import Run, running_task
from ._step_names import DuplicateStep, Names, StepMismatch, checked_name
from ._step_rows import ON_ABORT, ChildFailed, ReceiveTimeout
from ._waits import First, Mailbox, Receive, Timer, Wait

if TYPE_CHECKING:
    from ._job import Job
    from ._scheduler import Scheduler

# The errors were released under this module's name.
DuplicateStep.__module__ = StepMismatch.__module__ = __name__


class Handle(Generic[R]):
    """The future result of job.call, job.map, job.timer or job.receive.

    Await it, or call result() in a `def` handler. For asyncio.wait, wrap it in ensure_future.
    """

    def __init__(self, get: Callable[[], Any]) -> None:
        self._get: Callable[[], R] = get

    def result(self) -> R:
        """Returns the result, raises its error, or suspends the job. It never blocks."""
        return self._get()

    def cancel(self) -> None:
        """Cancels the children, the timer or the receive.

        The handler may then return without this result. If it asks for that of a child, it waits
        for the child's end, and gets ChildFailed unless the child was faster. A timer or a receive
        raises concurrent.futures.CancelledError.
        """
        raise TypeError("only a handle that a job has returned can be cancelled")

    def __await__(self) -> Generator[None, None, R]:
        yield
        return self._get()


class FlowHandle(Handle[Any]):
    """What a job returns. Users make a plain Handle from a function, as in their mocks."""

    _kind: Any = Any

    def __init__(self, job: Job, flow: Flow, wait: Wait) -> None:
        self._job, self._flow, self._wait = job, flow, wait

    def _returning(self, kind: Any) -> FlowHandle:
        self._kind = kind
        return self

    def _typed(self, value: Any) -> Any:
        return as_declared(value, self._kind, f"the call {self._wait.name!r}: result")

    def _typed_later(self, waiting: Generator[Any, None, Any]) -> Generator[Any, None, Any]:
        return self._typed((yield from waiting))

    def result(self) -> Any:
        value = self._flow.result(self._wait)
        return value if self._kind is Any else self._typed(value)

    def cancel(self) -> None:
        self._flow.cancel(self._wait)

    def __bool__(self) -> bool:
        if self._wait.has_won:
            raise TypeError("job.first returns a handle, not its result: compare it with `is`")
        return True

    def __await__(self) -> Generator[Any, None, Any]:
        waiting = self._flow.await_result(self._job, self._wait)
        return waiting if self._kind is Any else self._typed_later(waiting)


class Flow:
    """One run of a job's handler. Thread-safe. On an event loop, steps return coroutines."""

    def __init__(self, job: Job) -> None:
        from . import _flow_parts as parts  # noqa: PLC0415

        run = self.run = Run(job)
        self._names = Names(run)
        self._caller = Caller(run, self._names)
        self._caught = parts.Caught(run, self._names)
        mailboxes: dict[str, Mailbox] = {}
        paths = self._paths = parts.Paths(run, self._names, mailboxes)
        self._journal = parts.Journal(run, self._caught, paths)
        self._losers = parts.Losers(run, self._names, paths)
        self._steps = parts.StepRunner(run, self._caught, self._journal, paths)
        self._ending = parts.Ending(run, self._caught, self._journal, paths, mailboxes)
        self._reentry = parts.Reentry.of(run.watch)
        self._new_failure, self._new_scheduler = parts.Failure, parts.Scheduler
        self._schedulers: dict[asyncio.AbstractEventLoop, Scheduler] = {}
        self._loop: Any = None  # of the newest scheduler
        self._patches: dict[str, bool] = {}
        self._aborts = 0
        if run.watch is not None:
            run.watch.is_workflow = True

    def enter(self, method: str) -> None:
        """The handler has called a method of its job."""
        self.run.check(method)
        if (reentry := self._reentry) is not None and reentry.is_retry(self.run.job, self.used):
            failed = self.run.history.failed
            for name, wait in self._rewind(RuntimeError(), reentry.before).items():
                # The retry of a failed call without a name needs the next number.
                if isinstance(wait, Calls) and wait.is_unnamed and failed.intersection(wait.steps):
                    self._names.used[name] = None

    def _begin(self, name: str | None, base: str = "") -> str:
        name = self._names.claim(self._names.automatic(base) if name is None else name)
        if self._caught.open:
            self._caught.go_on(name, self.used - 1)
        return name

    def _handle(self, wait: Wait) -> Handle:
        self._names.used[wait.name] = wait
        self.run.live[wait] = None
        return FlowHandle(self.run.job, self, wait)

    def _limit(self, name: str, when: dict[str, Any] | None) -> Timer | None:
        return (
            None
            if when is None
            else Timer(self.run, checked_name(name + rules.TIMEOUT_SUFFIX), when)
        )

    # --- What the handler begins. `when` and `timeout` are the fields of a TIMER row.

    def finished_call(self, job: Job, queue: str, data: Any, name: str | None) -> FlowHandle | None:
        if self._caught.open:
            return None
        with self.run.lock:
            calls = self._caller.finished(queue, data, name)
        return None if calls is None else FlowHandle(job, self, calls)

    def call(self, order: Order, timeout: dict[str, Any] | None, window: int = 0) -> FlowHandle:
        with self.run.lock:
            before, calls = self.used, self._caller.add(order)
            calls.window = window
            calls.limit = self._limit(calls.name + self.run.history.suffix, timeout)
            if self._caught.open:
                self._caught.go_on(calls.name, before)
        return FlowHandle(self.run.job, self, calls)

    def timer(self, when: dict[str, Any], name: str | None) -> Handle:
        with self.run.lock:
            return self._handle(Timer(self.run, self._begin(name, "timer"), when))

    def sleep(self, when: dict[str, Any], name: str | None) -> Any:
        with self.run.lock:
            handle = self._handle(Timer(self.run, self._begin(name, "sleep"), when, is_sleep=True))

        # The argument lets _dropped.py notice a missing `await`.
        async def sleep(job: Job) -> None:
            await handle

        return sleep(self.run.job) if running_task() else handle.result()

    def receive(self, message: str, timeout: dict[str, Any] | None) -> Handle:
        base = f"receive:{message}".encode()[: rules.AUTOMATIC_NAME_BYTES_MAX].decode(
            errors="ignore"
        )
        with self.run.lock:
            name, mailbox = self._begin(None, base), self._ending.mailbox(message)
            self.run.receives += 1
            return self._handle(Receive(self.run, name, mailbox, self._limit(name, timeout)))

    def first(self, handles: Sequence[FlowHandle], name: str | None) -> Any:
        with self.run.lock:
            race = First(self.run, self._begin(name, "first"), [one._wait for one in handles])
            self._names.used[race.name] = race
            if race.stored is not None and race.winner is None:
                why = f"{race.stored!r} has won {race.name!r}, but is no longer among its handles"
                self.run.stop(lambda: StepMismatch(why))

        async def first(job: Job) -> Any:
            return handles[await FlowHandle(job, self, race)]

        return first(self.run.job) if running_task() else handles[self.result(race)]

    def step(self, name: str, function: Callable[[], Any], attempts: int, kind: Any) -> Any:
        with self.run.lock:
            name = self._begin(checked_name(name) if name is None else name)

        def typed(value: Any) -> Any:
            return value if kind is Any else as_declared(value, kind, f"the step {name!r}: value")

        async def step(job: Job) -> Any:
            return typed(await self._steps.run_async(self._scheduler(), name, function, attempts))

        if running_task():
            return step(self.run.job)
        return typed(self._steps.run(name, function, attempts))

    def patched(self, name: str) -> bool:
        run = self.run
        with run.lock:
            self._names.used.setdefault(name)
            if (row := run.history.row(name)) is not None:
                return bool(row.result.value == b"true")
            if name not in self._patches:
                self._patches[name] = self._paths.decide(name)
            return self._patches[name]

    def on_abort(self, follow_up: Any) -> None:
        run = self.run
        with run.lock:
            self._aborts += 1
            self._ending.on_abort = follow_up
            run.has_cleanup = True
            if self._aborts > run.history.aborts:
                row = messages.Step(kind=ON_ABORT, name="on_abort", on_abort=follow_up)
                run.pending.append(row)
                if self._aborts == 2:
                    run.warn("on_abort_replaced", "A second on_abort replaces the first.")

    def defer(self, function: Callable[[], Any]) -> None:
        if self.run.has_ended:
            raise RuntimeError(f"the run of {self.run.job!r} has ended: it is too late to defer")
        self._ending.defer(function, asyncio.get_running_loop() if running_task() else None)

    def restart(self, data: Result | None) -> NoReturn:
        with self.run.lock:
            self._steps.check_committed()
            self._losers.end(restarts=True)
            self._await_calls()
            self._ending.restart = {"result": data}
            self.run.stop(Suspended)

    # --- Handles.

    def _scheduler(self) -> Scheduler:
        # Before Python 3.12, get_running_loop makes a system call.
        if getattr(loop := self._loop, "_thread_id", None) == threading.get_ident():
            return self._schedulers[loop]
        loop = asyncio.get_running_loop()
        if loop not in self._schedulers:
            self._schedulers[loop] = self._new_scheduler(self.run, self._journal, loop)
            self._loop = loop
        return self._schedulers[loop]

    def result(self, wait: Wait) -> Any:
        with self.run.lock:
            self.run.check("Handle.result")
            wait.enter()
            if wait.position() is None:
                self._steps.check_committed()
                self.run.block(wait)
            wait.take()
            return self._value(wait)

    def await_result(self, job: Job, wait: Wait) -> Generator[Any, None, Any]:
        """job: is kept for as long as a task waits."""
        self.run.check("Handle.result")
        scheduler = self._scheduler()
        if type(wait) is Succeeded and scheduler.is_alone():
            return self.run.decode(wait.index)
        with self.run.lock:
            if type(wait) is Receive:
                self._losers.awaits(wait)
                self.run.check("Handle.result")
            wait.enter()
            if is_ready := wait.position() is not None and scheduler.is_alone():
                wait.take()
        if not is_ready:
            yield from self._steps.wait(scheduler, wait)
        with self.run.lock:
            if type(wait) is Receive:
                self._losers.received(wait)
            return self._value(wait)

    def _value(self, wait: Wait) -> Any:
        try:
            return wait.value()
        except (ChildFailed, ReceiveTimeout) as error:
            busy = self._scheduler().busy_tasks if running_task() else ()
            name = error.step if isinstance(error, ChildFailed) else wait.name
            self._caught.add(self._new_failure(name, error), busy)
            raise

    def cancel(self, wait: Wait) -> None:
        with self.run.lock:
            self.run.check("Handle.cancel")
            wait.cancel()
            self.run.changes += 1

    # --- For the chain of middleware.

    @property
    def used(self) -> int:
        return len(self._names.used)

    @property
    def delays_cleanup(self) -> bool:
        """Whether a step is running that the job's cleanup must follow."""
        return self.run.has_cleanup and self.run.running > 0

    @property
    def signal(self) -> Callable[[], BaseException] | None:
        """Creates the exception that ends the run, even if the handler has caught it."""
        return self.run.signal or (Suspended if self.run.blocked else None)

    def check_signal(self) -> None:
        if (signal := self.signal) is not None:
            raise signal()

    def returned(self) -> None:
        """The handler has returned. Raises if a call is unfinished, or has failed unnoticed."""
        with self.run.lock:
            self._losers.end(restarts=False)
            self._await_calls()
            if self.run.blocked:
                self._steps.check_committed()
            self.check_signal()

    def _await_calls(self) -> None:
        self._caught.check_end()
        self.check_signal()
        for wait in list(self.run.live):
            if wait.is_dismissed or not isinstance(wait, Calls):
                wait.cancel()
        self._close_schedulers()
        self._ending.for_all = True
        needed = [one for one in self.run.live if not one.is_dismissed]
        self.run.blocked += [calls for calls in needed if calls.position() is None]
        if self.run.blocked:
            return
        self._ending.for_all = False
        if not self.run.history.failed <= self._caught.asked:
            waits = (one for one in self._names.used.values() if isinstance(one, Calls))
            failures = [f for one in waits if not one.is_dismissed for f in one.failures()]
            if unnoticed := [one for one in failures if one.step not in self._caught.asked]:
                unnoticed[0].failures = unnoticed
                self._caught.add(self._new_failure(unnoticed[0].step, unnoticed[0]), ())
                raise unnoticed[0]

    def _close_schedulers(self) -> None:
        for scheduler in list(self._schedulers.values()):
            scheduler.close()

    def raised(self, error: BaseException, used_before: int) -> BaseException:
        """A handler or middleware has raised. Returns the error that the next middleware gets."""
        with self.run.lock:
            if self.signal is None and not isinstance(error, (Retry, Snooze)):
                self._caught.check_end()
            self._paths.confirm_guess()
            if self.signal is None and isinstance(error, Skip):
                self._losers.end(restarts=False)
                self._ending.note_skip()
            if (signal := self.signal) is not None:
                return signal()
            if self._reentry is not None:
                self._reentry.frame = None
            self._rewind(error, used_before)
            return error

    def _rewind(self, error: BaseException, count: int) -> dict[str, Wait | None]:
        """Drops all but the first `count` names, so that the handler can run again."""
        with self.run.lock:
            self._close_schedulers()
            self._aborts = 0
            dropped = self._caught.unwind(error, count)
            for wait in filter(None, dropped.values()):
                self.run.live.pop(wait, None)
                wait.leave()
                if isinstance(wait, Calls):
                    wait.is_dropped = True
                elif isinstance(wait, Receive):
                    self.run.receives -= 1
                    if wait.taken is not None:
                        wait.mailbox.give_back(wait.taken)
            return dropped

    def end(self, error: BaseException | None) -> Steps[BaseException | None]:
        """The outermost middleware has ended. Returns the error of the attempt."""
        run = self.run
        with run.lock:
            run.has_ended = True
            if run.blocked:
                for scheduler in self._schedulers.values():
                    scheduler.note_blocked()
                for name in self._steps.abandoned[:1]:
                    run.warn("step_error_not_rebuilt", f"asyncio has cancelled the step {name!r}.")
                if run.is_interrupted:
                    run.signal = lambda: HandlerCancelled("the job was cancelled during a step")
            self._close_schedulers()
        try:
            yield from self._steps.end_transactions()
            return (yield from self._ending.finish(error))
        finally:
            with run.lock:
                self._reentry = None
                self._names.used.clear()
                for part in (self._ending, self._caught, run):
                    part.free()
