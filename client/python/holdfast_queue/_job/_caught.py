"""The failures that a handler has received, and which of them a retry or a kick may repeat.

The handler has *acted on* a failure if the code that received it goes on to another step, call or
wait. Such a failure stays, because the later work depends on it. Callers hold the run's lock.
"""

from __future__ import annotations

import asyncio
import contextvars
import itertools
import json
import sys
import threading
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any, Callable

from .._model import _rules as rules
from .._model._protocol import messages
from ._child_calls import Calls
from ._failures import attach_report, describe_error
from ._outcomes import Bury, Retry, Snooze, leaves, tree
from ._probes import works
from ._results import JSON
from ._run import Run, running_task, text_row
from ._step_errors import find_class
from ._step_names import Names, kick_command
from ._step_rows import ERROR, RESET, ChildFailed, ReceiveTimeout
from ._waits import First, Wait

_QUOTE_MAX = 150  # characters of an error, so that the advice fits into the failure's message
_numbers = itertools.count()
# The failures that this task or thread has received. The tasks that it creates inherit them.
_received = contextvars.ContextVar[frozenset[int]]("holdfast_failures", default=frozenset())


@dataclass(eq=False)
class Failure:
    """facts: for a step, the description of its error. None for a child or a receive.

    is_replayed: it is from an earlier run. is_exact: the error is as good as the original.
    branch: the task that received it. others: the tasks that were busy with other steps then.
    next: the name with which the handler went on. before: the names that it had used until then.
    """

    name: str
    error: BaseException
    facts: dict[str, Any] | None = None
    is_replayed: bool = False
    is_exact: bool = True
    branch: asyncio.Task[Any] | None = None
    others: Collection[object] = ()
    next: str = ""
    before: int = 0
    number: int = field(default_factory=_numbers.__next__)

    @property
    def stored_next(self) -> str:
        return self.facts["next"] if self.facts and self.is_replayed else ""

    @property
    def steps(self) -> list[str]:
        if self.facts is None and isinstance(self.error, ChildFailed):
            return [one.step for one in self.error.failures]
        return [self.name]


def _causes(error: BaseException | None, *, implicit: bool) -> set[int]:
    """The id() of the error, of its parts and of their causes."""
    found: set[int] = set()
    stack = [error]
    while stack:
        if (one := stack.pop()) is not None and id(one) not in found:
            found.add(id(one))
            stack += (*tree(one), one.__cause__, one.__context__ if implicit else None)
    return found


def misled(what: str, job_id: int, step: str) -> Callable[[], Bury]:
    why = rules.misled_advice(what, kick_command(job_id, step))
    return lambda: Bury(why)


def _sees_retrievals() -> bool:
    future = asyncio.get_running_loop().create_future()
    future.set_exception(RuntimeError())
    before = future._log_traceback
    return bool(before and future.exception() and not future._log_traceback)


class Caught:
    """open: the failures that the handler has not acted on. asked: the failed calls that it got."""

    def __init__(self, run: Run, names: Names) -> None:
        self._run, self._history, self._names = run, run.history, names
        self._all: list[Failure] = []
        self._unstored: dict[Failure, None] = {}
        self._dropped: dict[str, Wait | None] = {}
        self.open: list[Failure] = []
        self.asked: set[str] = set()

    def add(self, failure: Failure, busy: Collection[object]) -> None:
        """The calling branch receives the failure. busy: the tasks that are inside a step."""
        failure.branch, failure.others = running_task(), frozenset(busy)
        self._run.job._note_errors(failure.error)
        self._all.append(failure)
        self.open.append(failure)
        still_open = _received.get().intersection(one.number for one in self.open)
        _received.set(still_open | {failure.number})
        if failure.facts is None:
            self.asked.update(failure.steps)
        elif not failure.is_replayed and self._can_store(failure):
            self._unstored[failure] = None

    def _can_store(self, failure: Failure) -> bool:
        return self._history.notes.get(failure.name) != rules.UNSTORED_NOTE

    def go_on(self, name: str, before: int) -> None:
        """The calling branch begins something with this name, after `before` other names."""
        handled = _causes(sys.exc_info()[1], implicit=True)
        for failure in [f for f in self.open if id(f.error) in handled or self._has_reached(f)]:
            self.open.remove(failure)
            failure.next, failure.before = name, before
            if self._has_misled(failure):
                self._run.check("a step")
            if failure.facts is not None and not self._can_store(failure):
                detail = f"A replay repeats the failed step {failure.name!r}."
                self._run.warn("step_error_not_rebuilt", detail)

    def _has_reached(self, failure: Failure) -> bool:
        """Whether the calling branch has received the failure, or has joined one that did."""
        watch, task, branch = self._run.watch, running_task(), failure.branch
        if failure.number in _received.get():
            return True
        if branch is None:
            return watch is None or watch.thread == threading.get_ident()
        # That attribute is True until someone has retrieved the task's exception.
        can_see = task is not None and works("the joins of asyncio", _sees_retrievals)
        if not branch.done() or (can_see and branch._log_traceback):
            return False
        return task not in failure.others or (watch is not None and task is watch.main_task())

    def _has_misled(self, failure: Failure) -> bool:
        if failure.is_exact or failure.stored_next in ("", failure.next):
            return False
        what = (
            f"a replay could not fully rebuild the error of the step {failure.name!r}, and the "
            f"handler has not gone on to {failure.stored_next!r} as before"
        )
        self._run.signal = self._run.signal or misled(what, self._run.job.id, failure.name)
        return True

    def check_end(self) -> None:
        """The handler has ended by itself, where an earlier run may have gone on."""
        if not self._run.job.cancelled.is_set():
            any(map(self._has_misled, self.open))

    @property
    def has_unstored(self) -> bool:
        return bool(self._unstored)

    def take_rows(self) -> list[Any]:
        rows = []
        for failure in self._unstored:
            facts = {**(failure.facts or {}), "next": failure.next}
            if find_class(facts["type"]) is None:
                self._run.warn("step_error_class_unknown", f"The class is {facts['type']}.")
            report = {**describe_error(failure.error), "stack": ""}
            rows.append(text_row(ERROR, failure.name, json.dumps(facts), JSON, failure=report))
        self._unstored.clear()
        return rows

    # --- After the handler has raised an error.

    def reset(self, names: Collection[str]) -> None:
        for name in names:
            self._run.pending.append(messages.Step(kind=RESET, name=name))
            self._history.forget(name)
            self._history.is_exact = False

    def _forget(self, failure: Failure) -> None:
        """Lets its step or its calls run again."""
        self._all.remove(failure)
        is_stored = failure not in self._unstored and self._can_store(failure)
        self._unstored.pop(failure, None)
        if is_stored or failure.name in self._history.attempts:
            self.reset(self._with_races(failure.steps))

    def _waits(self) -> dict[str, Wait | None]:
        return {**self._names.used, **self._dropped}

    def _with_races(self, steps: list[str]) -> list[str]:
        """Adds the names of the races that these calls or receives have won."""
        races = (wait for wait in self._waits().values() if isinstance(wait, First))
        winners = [(race.name, race.winner) for race in races if race.winner is not None]
        won = [(name, getattr(winner, "steps", [winner.name])) for name, winner in winners]
        return steps + [name for name, calls in won if not set(calls).isdisjoint(steps)]

    def _was_acted_on(self, failure: Failure) -> bool:
        wait = self._waits().get(failure.next)
        if isinstance(wait, Calls) and wait.steps and not wait.is_dismissed:
            return any(map(wait.is_sent, wait.steps))
        return bool(failure.next or failure.stored_next)

    def _may_be_undone(self, failure: Failure) -> bool:
        """Whether the handler has acted on it, and had work that it could undo."""
        if not self._was_acted_on(failure):
            return False
        earlier = itertools.islice(self._waits(), failure.before or None)
        return any(map(self._history.has_succeeded, earlier))

    def unwind(self, error: BaseException, count: int) -> dict[str, Wait | None]:
        """The error has left the handler, which may run again. Frees all but `count` names."""
        causes, has_caught_up = _causes(error, implicit=True), self._names.has_caught_up
        ignored = [one for one in self._all if not self._was_acted_on(one)]
        # After an undo, the second failure of a gather() must not run again. And a replay that has
        # failed early does not know yet what the handler does with an error.
        may_reset = has_caught_up and len(ignored) == len(self._all)
        for failure in [one for one in ignored if one.facts is not None]:
            if may_reset or failure in self._unstored or id(failure.error) in causes:
                self._forget(failure)
        self.open.clear()
        dropped = self._names.keep_first(count)
        self._dropped = {**dropped, **{k: w for k, w in self._dropped.items() if k not in dropped}}
        return dropped

    def judge(self, error: BaseException) -> BaseException:
        """Resets what the error repeats. Returns the error of the attempt."""
        parts = {id(one) for one in leaves(error)}
        is_own = all(id(one.error) not in parts for one in self._all)
        if is_own and isinstance(error, (Retry, Snooze)):
            # A fallback's error has the first failure as its context, which must stay.
            nearest = _causes(error.__cause__ or error.__context__, implicit=False)
            repeatable = [one for one in self._all if one.facts or isinstance(error, Retry)]
            for failure in [one for one in repeatable if id(one.error) in nearest]:
                self._forget(failure)
            kept = [one.name for one in self._all if one.facts and self._can_store(one)]
            if kept and not nearest:
                self._run.warn("retry_keeps_failure", f"The step is {kept[-1]!r}.")
            return error
        causes = _causes(error, implicit=False)
        fatal = [one for one in self._all if self._is_in(one, causes if one.facts else parts)]
        late = [one for one in fatal if not one.facts and isinstance(one.error, ReceiveTimeout)]
        undone = next((one for one in fatal if one not in late and self._may_be_undone(one)), None)
        if undone is not None:
            return self._burial(error, undone)
        for failure in fatal:
            if failure.facts is not None:
                self._forget(failure)
        return self._timeout_burial(late) if late else error

    def _timeout_burial(self, late: list[Failure]) -> Bury:
        """A retry would only replay the timeouts of these receives."""
        advice = "The handler has acted on that, so a kick does not wait again"
        if not any(map(self._was_acted_on, late)):
            advice = f"To wait again, run: holdfast jobs kick {self._run.job.id}"
            for failure in late:
                self._forget(failure)
        burial = Bury(f"{late[0].error}. {advice}")
        attach_report(burial, {**describe_error(late[0].error), "message": str(burial)})
        return burial

    @staticmethod
    def _is_in(failure: Failure, errors: set[int]) -> bool:
        is_child = failure.facts is None and isinstance(failure.error, ChildFailed)
        items = getattr(failure.error, "failures", ()) if is_child else [failure.error]
        return any(id(one) in errors for one in items)

    def _burial(self, error: BaseException, failure: Failure) -> Bury:
        report, name = describe_error(error), failure.name
        kick = kick_command(self._run.job.id, name)
        advice = rules.undo_advice(name, "raise Retry from that error", kick)
        burial = Bury(f"{report['message'][:_QUOTE_MAX]}. {advice}")
        attach_report(burial, {**report, "message": str(burial)})
        return burial

    def calls_to_repeat(self, fatal: set[str]) -> list[str]:
        """The names that a kick resets after these calls have ended the handler."""
        survived: set[str] = set()
        fatal_branches: list[object] = []
        # gather() drops the later failures of its other tasks, so the handler never got those.
        for failure in self._all:
            if failure.name in fatal:
                fatal_branches.append(failure.branch)
            elif failure.next or not fatal_branches or failure.branch in fatal_branches:
                survived.update(failure.steps)
        for wait in self._waits().values():
            if isinstance(wait, Calls) and wait.is_dismissed:
                survived.update(wait.steps)
        repeated = self._history.failed - (survived - fatal)
        return self._with_races([step for step in self._history.decided if step in repeated])

    def open_calls(self) -> list[Calls]:
        waits = (wait for wait in self._waits().values() if isinstance(wait, Calls))
        return [calls for calls in waits if calls.open]

    def free(self) -> None:
        for part in (self._all, self.open, self._unstored, self._dropped):
            part.clear()
