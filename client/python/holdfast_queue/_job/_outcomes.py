"""How a handler says what shall become of its job, and what that means for the server.

returns              the job is done, and the value is its result
raises Skip          the same, without the rest of the work
raises Retry         a failure, with a delay of the handler's choice
raises Snooze        given back without a failure
raises Bury          set aside: no more attempts
raises anything else a failure: the queue's retry policy decides, or else the worker's

After a cancellation, only these outcomes count: a plain return is never a success.
"""

from __future__ import annotations

import contextvars
import logging
import opcode
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from types import FrameType
from typing import Any, Callable

from .._model import _rules as rules
from .._model._durations import Duration, describe, seconds
from .._model._errors import needs_upgrade
from .._model._forks import jitter
from .._model._limits import DELAY_MAX_S, HOLD_MAX_S

log = logging.getLogger("holdfast_queue")

_POSTPONED_S = 30.0

# The HandlerWatch of the running handler, or None. Its module imports this one.
running_watch = contextvars.ContextVar[Any]("holdfast_watch", default=None)


def _drops_result(frame: FrameType) -> bool:
    """Whether the frame is in a call that is a whole statement, so that nothing gets its value."""
    names = (opcode.opname[one] for one in frame.f_code.co_code[frame.f_lasti :: 2])
    if not next(names, "").startswith("CALL"):  # `raise Retry` also runs the constructor.
        return False
    return next((name for name in names if name != "CACHE"), "") == "POP_TOP"


# Longer holds and delays are cut, because the server would refuse the whole verdict.


class Outcome(Exception):
    """A handler or middleware raises or returns this to say what happens to its job.

    With hold_queue, Retry and Snooze also stop the queue for that long, at most an hour. With
    hold_group, they stop only the job's group.
    """

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        if (watch := running_watch.get()) is None:
            return
        frame: FrameType | None = sys._getframe()
        while frame is not None and frame.f_code.co_name == "__init__":
            frame = frame.f_back
        if frame is not None and _drops_result(frame):
            place = f"{frame.f_code.co_filename}:{frame.f_lineno}"
            watch.dropped_outcome = f"The {type(self).__name__} at {place} lacks `raise`."


class Retry(Outcome):
    """The job failed, and is ready again after `delay`; default: as after any failure.

    Raised while a workflow handles the error of a step or a call, it also runs that one again.
    """

    delay: float | None = None  # also for subclasses that do not call this __init__
    hold_queue = 0.0
    hold_group = 0.0

    def __init__(
        self,
        message: str = "",
        *,
        delay: Duration | None = None,
        hold_queue: Duration = 0,
        hold_group: Duration = 0,
    ) -> None:
        super().__init__(message)
        self.__context__ = sys.exc_info()[1]  # A workflow needs it, also if this is returned.
        self.delay = None if delay is None else min(seconds(delay, "delay"), DELAY_MAX_S)
        self.hold_queue = min(seconds(hold_queue, "hold_queue"), HOLD_MAX_S)
        self.hold_group = min(seconds(hold_group, "hold_group"), HOLD_MAX_S)


class Snooze(Outcome):
    """The job goes back without a failure, and is ready again after `delay`."""

    delay = 0.0
    hold_queue = 0.0
    hold_group = 0.0

    def __init__(
        self,
        delay: Duration = 0,
        *,
        hold_queue: Duration = 0,
        hold_group: Duration = 0,
        message: str = "",
    ) -> None:
        super().__init__(message)
        self.__context__ = sys.exc_info()[1]  # as in Retry
        self.delay = min(seconds(delay, "delay"), DELAY_MAX_S)
        self.hold_queue = min(seconds(hold_queue, "hold_queue"), HOLD_MAX_S)
        self.hold_group = min(seconds(hold_group, "hold_group"), HOLD_MAX_S)

    def __reduce__(self) -> tuple[Any, ...]:
        """By default, a copy would get the message as its delay."""
        return type(self), (), {**vars(self), "args": self.args}


class Postponed(Snooze):
    """Replaces an error that only an upgrade of the servers can mend, which is no job's fault."""


class Bury(Outcome):
    """The job is set aside until someone kicks or deletes it."""

    _is_exhausted = False  # A limit of attempts is the cause.


class Skip(Outcome):
    """The job needs no work and is deleted. A middleware that does not call run() must say so.

    It applies to the whole job, also from one branch of gather(). A TaskGroup or a nursery cancels
    its other tasks, so a Skip from inside one fails the job.
    """


class Suspended(BaseException):
    """Unwinds a handler whose job waits for a child, a timer or a message. It is no failure.

    Catching it changes nothing: the job is suspended, whatever the handler returns or raises.
    `finally` blocks run at each suspension, so do not undo work in them.
    """


class JobTimeout(Exception):
    """Recorded as the failure of a job whose handler took too long."""

    def __init__(self, timeout: float) -> None:
        super().__init__(f"timed out after {describe(timeout)}")


class HandlerCancelled(Exception):
    """Takes the place of a return that came after a cancellation: the work may be unfinished."""


_PRECEDENCE = (Bury, Retry, Snooze, Skip)


def as_outcome(value: Any) -> Outcome | None:
    """The outcome that a step has returned, as an instance or as a class."""
    if isinstance(value, type) and issubclass(value, Outcome):
        return value()
    return value if isinstance(value, Outcome) else None


def _is_group(error: BaseException) -> bool:
    """Before Python 3.11, the class comes from the package exceptiongroup."""
    return any(kind.__name__ == "BaseExceptionGroup" for kind in type(error).__mro__)


def tree(error: BaseException) -> list[Any]:
    """The error, and all groups and exceptions inside it."""
    if not hasattr(type(error), "exceptions"):
        return [error]
    found: dict[int, Any] = {}
    stack: list[Any] = [error]
    while stack:
        if id(one := stack.pop()) not in found:
            found[id(one)] = one
            if _is_group(one):
                stack += reversed(one.exceptions)
    return list(found.values())


def leaves(error: BaseException) -> list[BaseException]:
    """The exceptions inside nested exception groups, or else the error itself."""
    return [one for one in tree(error) if not _is_group(one)]


def _is_caused_by_old_server(error: BaseException | None) -> bool:
    """A verdict counts as it is, whatever its cause."""
    seen: set[int] = set()
    while error is not None and id(error) not in seen and not isinstance(error, Outcome):
        if needs_upgrade(error):
            return True
        seen.add(id(error))
        error = error.__cause__
    return False


def or_postponed(error: BaseException) -> BaseException:
    """Returns the error itself, unless all its parts only ask for an upgrade."""
    parts = leaves(error)
    if not parts or not all(map(_is_caused_by_old_server, parts)):
        return error
    why = f"it waits for an upgrade of the servers, and runs again in {describe(_POSTPONED_S)}"
    return Postponed(_POSTPONED_S, message=f"{why}: {parts[0]}")


def _is_from_task_group(error: BaseException) -> bool:
    """The groups of asyncio, anyio and trio differ from others only in their messages."""
    messages = (one.message for one in tree(error) if _is_group(one))
    return any("TaskGroup" in message or "nursery" in message for message in messages)


def decisive(errors: Sequence[BaseException]) -> BaseException:
    """The first of `errors` that is or holds a real error, or else the strongest outcome.

    A Skip from a task group becomes an error, because the group has cancelled its other tasks.
    """
    outcomes = []
    for error in map(or_postponed, errors):
        parts = leaves(error)
        if not all(isinstance(part, _PRECEDENCE) for part in parts):
            return error
        outcomes += parts
    strongest = next(one for kind in _PRECEDENCE for one in outcomes if isinstance(one, kind))
    if isinstance(strongest, Skip) and (groups := list(filter(_is_from_task_group, errors))):
        failure = RuntimeError(
            "Skip was raised inside a task group, which then cancels its other tasks, so work may "
            "be unfinished; return from the task instead, or raise Skip outside the group"
        )
        failure.__cause__ = groups[0]
        return failure
    return strongest


@dataclass(frozen=True)
class Verdict:
    """kind: "done", "failed", "returned", "buried" or "suspended".

    delay: None leaves it to the policy.
    is_exhausted: the job is buried after its last attempt, so it can become a dead letter.
    """

    kind: str
    delay: float | None = None
    error: BaseException | None = None
    is_exhausted: bool = False

    @property
    def hold(self) -> float:
        return self.error.hold_queue if isinstance(self.error, (Retry, Snooze)) else 0.0

    @property
    def hold_group(self) -> float:
        return self.error.hold_group if isinstance(self.error, (Retry, Snooze)) else 0.0


@dataclass(frozen=True)
class Backoff:
    """The worker's settings for failed jobs.

    After its n-th failure a job waits min(longest, first * 2^(n-1)), 25 % more or less; at the
    max_attempts-th it is buried. With the defaults, that takes nine days, so a bug found on a
    Friday can be fixed in time.

    chosen: the program asked for it. Otherwise the cluster's default policy comes first.
    chosen_attempts: the limit that the program has set, or 0. chosen_wait: it has set `first`.
    """

    max_attempts: int = rules.DEFAULT_MAX_ATTEMPTS
    first: float | Callable[[int], Duration] = float(rules.FIRST_BACKOFF_S)
    longest: float = float(rules.LONGEST_BACKOFF_S)
    chosen: bool = True
    chosen_attempts: int = 0
    chosen_wait: bool = False

    def delay(self, failures: int, spread: float) -> float:
        """failures: with this one, so at least 1."""
        first = self.first
        if callable(first):
            try:
                return min(seconds(first(failures), "the result of backoff"), DELAY_MAX_S)
            except BaseException:  # It must not end the thread that settles jobs.
                log.exception("the backoff function failed, so the default backoff applies")
                first = rules.FIRST_BACKOFF_S
        wait = min(self.longest, first * 2.0 ** min(failures - 1, 60))
        return float(wait * jitter.uniform(1 - spread, 1 + spread))


def verdict_of(error: BaseException | None, stopping: bool) -> Verdict:
    """error: what the handler raised. stopping: it was cancelled through no fault of the job."""
    if error is None:
        return Verdict("done")
    if isinstance(error, Retry):
        return Verdict("failed", error.delay, error)
    if isinstance(error, Snooze):
        return Verdict("returned", error.delay, error)
    if isinstance(error, Bury):
        return Verdict("buried", None, error, error._is_exhausted)
    return Verdict("returned", 0.0, error) if stopping else Verdict("failed", None, error)
