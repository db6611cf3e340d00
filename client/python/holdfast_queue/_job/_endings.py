"""Ending: decides what becomes of a workflow's job when its handler returns, raises or waits."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections.abc import Awaitable
from typing import Any, Callable

from .._model import _rules as rules
from .._model._protocol import COMPLETE_BURY, COMPLETE_SUSPEND, messages
from .._model._steps import Alarm, Step, Steps
from ._caught import Caught
from ._journal import Journal
from ._outcomes import Suspended, leaves
from ._paths import Paths
from ._run import Run
from ._scheduler import off_loop
from ._step_rows import ON_ABORT, RESET, RESTART, ChildFailed
from ._waits import Mailbox

log = logging.getLogger("holdfast_queue")

_STEPS_CHECK_S = 0.02
_ROWS_BESIDE_MAX = 1000  # pending rows that travel with a suspension


async def _awaited(work: Awaitable[Any]) -> None:
    await work


def _deferred_step(function: Callable[[], Any], loop: asyncio.AbstractEventLoop | None) -> Step:
    """loop: the one on which the handler has deferred it."""

    async def call() -> None:
        try:
            if inspect.isawaitable(value := function()):
                await value
        except (Exception, Suspended, asyncio.CancelledError):
            log.exception("a function of job.defer has failed")

    def block() -> None:
        try:
            if loop is not None and loop.is_running():
                asyncio.run_coroutine_threadsafe(call(), loop).result()
            elif inspect.isawaitable(value := function()):
                asyncio.run(_awaited(value))
        except (Exception, Suspended):
            log.exception("a function of job.defer has failed")

    return Step(block, call if loop is not None else lambda: off_loop(block))


class Ending:
    """for_all: the handler has ended, and the job waits for all of the blocked calls.

    restart: fields for its RESTART row. on_abort: the last follow-up of job.on_abort.
    """

    def __init__(
        self,
        run: Run,
        caught: Caught,
        journal: Journal,
        paths: Paths,
        mailboxes: dict[str, Mailbox],
    ) -> None:
        self._run, self._history = run, run.history
        self._caught, self._journal, self._paths = caught, journal, paths
        self._deferred: list[Step] = []
        self._mailboxes = mailboxes
        self._unread_at_skip: list[int] | None = None
        self.for_all = False
        self.restart: Any = None
        self.on_abort: Any = None

    def defer(self, function: Callable[[], Any], loop: asyncio.AbstractEventLoop | None) -> None:
        self._deferred.append(_deferred_step(function, loop))

    def mailbox(self, name: str) -> Mailbox:
        if name not in self._mailboxes:
            self._mailboxes[name] = Mailbox(self._run, name)
        return self._mailboxes[name]

    def note_skip(self) -> None:
        """Call it before the Skip makes the run forget its names and its messages."""
        if self._unread_at_skip is None:
            self._check_path(None)
            self._unread_at_skip = self._unread()

    def finish(self, error: BaseException | None) -> Steps[BaseException | None]:
        """Sets the job's ending, if it needs one. Returns the error of the attempt."""
        run = self._run
        has_messages = bool(self._mailboxes or self._history.messages)
        # The next run would repeat the running steps, so their values must be stored first.
        while run.running and (error or has_messages) and not run.job.cancelled.is_set():
            yield Alarm().sleep(_STEPS_CHECK_S)
        while self._deferred:
            yield self._deferred.pop()
        request = None
        with run.lock:
            if run.signal is None and not run.blocked:
                error, request = self._judge(error)
            error = self._check_path(error)
        is_suspended = self._is_suspended
        # A message with or_enqueue may come at any time, even if the handler has not asked for one.
        may_get_one = run.job._has_key and bool(self._history.rows)
        has_messages = has_messages or (may_get_one and not is_suspended)
        if self._must_flush(is_suspended, has_failed=error is not None, is_checked=has_messages):
            yield Step(self._journal.flush, lambda: off_loop(self._journal.flush))
        with run.lock:
            if is_suspended:
                error, request = Suspended(), self._suspension()
                self._warn_of_enqueue()
            elif error is None and has_messages:
                request = messages.CompleteRequest()
            if run.signal is not None and run.signal is not Suspended:
                return run.signal()
            if request is not None and request.mode != COMPLETE_BURY:
                request.seen_steps = len(self._history.rows)
                if has_messages:
                    self._add_unread(request)
        if request is not None:
            run.job._end_with(request)
        return error

    @property
    def _is_suspended(self) -> bool:
        run = self._run
        return run.signal is Suspended or (run.signal is None and bool(run.blocked))

    def _judge(self, error: BaseException | None) -> tuple[BaseException | None, Any]:
        """As _failure, except that a patch on trial cannot fail the job."""
        if patch := self._paths.failed_trial():
            self._paths.give_up(patch)
            return error, None
        return (None, None) if error is None else self._failure(error)

    def _check_path(self, error: BaseException | None) -> BaseException | None:
        run = self._run
        has_failed = error is not None or run.signal is not None or not run.job._ran_to_end
        if not self._is_suspended and (has_failed or self._unread_at_skip is not None):
            return error
        if patch := self._paths.skipped(waits=run.blocked, is_end=not run.blocked):
            self._paths.give_up(patch)
            return run.signal and run.signal()
        self._paths.warn_of_replacement(has_returned=not run.blocked)
        return error

    def _add_unread(self, request: Any) -> None:
        unread = self._unread()
        request.unread_messages = len(unread)
        restarts = bool(request.steps) and request.steps[0].kind == RESTART
        if restarts or request.mode != COMPLETE_SUSPEND:
            request.unread_rows.extend(unread)

    def _warn_of_enqueue(self) -> None:
        run = self._run
        # A restart is no replay: its next run is meant to add another job.
        if run.watch is None or self.restart is not None or run.has_outer_transaction:
            return
        if queue := run.watch.loose_enqueue:
            run.warn("enqueue_outside_step", f"Job {run.job.id} has added a job to {queue}.")
        if name := run.watch.loose_send:
            run.warn("send_outside_step", f"Job {run.job.id} has sent the message {name!r}.")

    def _must_flush(self, is_suspended: bool, *, has_failed: bool, is_checked: bool) -> bool:
        """The server drops the rows of some stale requests, but a step's error must stay."""
        pending = self._run.pending
        if not is_suspended:
            has_rows = self._caught.has_unstored or (has_failed and bool(pending))
            return has_rows and (has_failed or is_checked)
        is_plain = self._history.is_exact and len(pending) <= _ROWS_BESIDE_MAX
        return self._caught.has_unstored or not is_plain

    def _failure(self, error: BaseException) -> tuple[BaseException, Any]:
        """Returns the attempt's error, and the Complete that buries it for its failed children."""
        run, error = self._run, self._caught.judge(error)
        parts = leaves(error)
        failures = [one for one in parts if isinstance(one, ChildFailed)]
        if len(failures) < len(parts):
            return error, None
        # The others may fail too, and one kick should repeat them all.
        others = self._caught.open_calls()
        if needed := [calls for calls in others if not calls.is_dismissed]:
            for calls in others:
                calls.is_dropped, calls.is_cancelled = False, calls.is_dismissed
                run.live[calls] = None
            run.blocked += needed
            self.for_all = True
            return error, None
        names = self._caught.calls_to_repeat({one.step for f in failures for one in f.failures})
        resets = [{"kind": RESET, "name": name} for name in names]
        return failures[0], messages.CompleteRequest(mode=COMPLETE_BURY, steps=resets)

    def _unread(self) -> list[int]:
        if self._unread_at_skip is not None:
            return self._unread_at_skip
        return sorted(i for name in self._history.messages for i in self.mailbox(name).unread)

    def _suspension(self) -> Any:
        run, history, restarts = self._run, self._history, self.restart is not None
        if restarts and not run.blocked and not history.open:
            history.is_exact = False  # The restart replaces its rows, so no cache should copy them.
            return messages.CompleteRequest(mode=COMPLETE_SUSPEND, steps=self._restart_rows())
        return self._journal.suspension(for_all=self.for_all, cancels_strays=restarts)

    def _restart_rows(self) -> list[Any]:
        history = self._history
        unread_ids = {history.rows[index].message_id for index in self._unread()}
        received = [one for one in history.message_ids if one not in unread_ids]
        ids = received[-rules.RECEIVED_IDS_MAX :]
        facts = {**self.restart, "restarts": history.restarts + 1, "received_ids": ids}
        rows = [messages.Step(kind=RESTART, name="restart", **facts)]
        if self.on_abort is not None:
            rows.append(
                messages.Step(kind=ON_ABORT, name=rules.CARRIED_ABORT, on_abort=self.on_abort)
            )
        return rows

    def free(self) -> None:
        self._deferred.clear()
        for mailbox in self._mailboxes.values():
            mailbox.line.clear()
