"""What the stored rows of a job's steps mean."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from types import MappingProxyType
from typing import Any, Callable

from .._model._codecs import Codec
from .._model._durations import from_proto, time_of
from .._model._protocol import OUTCOME_DONE, OUTCOME_EXPIRED, OUTCOME_FAILED
from ._results import LOST, decode_result

VALUE, CALL, END, SLEEP, RESET = 1, 2, 3, 4, 5
ERROR, TIMER, FIRED, CHOICE, CANCEL, ATTEMPT, NOTE, MESSAGE, RESTART, ON_ABORT = range(6, 16)
_OF_LEVEL_7 = ("value", "call", "end", "sleep", "reset")
_OF_WAITS = ("error", "timer", "fired", "choice", "cancel", "attempt", "note", "message")
_KINDS = dict(enumerate((*_OF_LEVEL_7, *_OF_WAITS, "restart", "on_abort"), VALUE))
_OUTCOMES = {OUTCOME_DONE: "done", OUTCOME_FAILED: "failed", OUTCOME_EXPIRED: "expired"}
_ENDINGS = {
    "failed": "failed",
    "cancelled": "was cancelled",
    "expired": "expired",
    "timeout": "timed out",
    "lost": "lost its result",
}


class ChildFailed(Exception):
    """A child of job.call or job.map has ended without a result.

    If it ends the handler, the job is buried without retries, even if middleware catches it. A kick
    then repeats the calls whose failures the handler did not catch, and keeps all other steps.
    If the handler has first undone earlier work, only kick_jobs(steps=...) repeats the call.

    step, queue, child_id: the call and its job.
    outcome: "failed", "cancelled", "expired", "timeout" after the call's timeout, or "lost" if the
    child's result could not be kept.
    cause_type, cause_message, cause_stack: the child's last failure; empty if it had none.
    failures: all failed items of a map, of which this is the first. For a call, only this one.
    """

    step = queue = outcome = cause_type = cause_message = cause_stack = ""
    child_id = 0
    failures: Sequence[ChildFailed] = ()


class StepFailed(Exception):
    """In a replay, stands in for a step's stored error whose class this process does not have.

    type: the qualified name of that class. fields: the error's scalar attributes.
    """

    type = ""
    fields: Mapping[str, Any] = MappingProxyType({})


class ReceiveTimeout(TimeoutError):
    """No message has arrived within the timeout of job.receive."""


@dataclass(frozen=True)
class StepInfo:
    """One row of a job's steps. The first "value", "end" or "sleep" of a name counts.

    kind: "value" from job.step, "call" and "end" for a child, "sleep", or "reset", after which the
    earlier rows of that name no longer count. There are also "error", "timer", "fired",
    "choice", "cancel", "attempt", "note", "message", "restart" and "on_abort".
    result, result_lost: for "value", "end" and "message", as in JobInfo. queue: for "call".
    child_id, outcome: for "end": "done", "failed", "cancelled" or "expired".
    failure_type, failure_message, failure_stack: for "end", the child's last failure. For "error"
    and "attempt", the step's error.
    delay: for "sleep" and "timer", in seconds. due_at: for "timer". message_id: for "message".
    """

    kind: str
    name: str
    time: datetime | None
    result: Any = field(repr=False)
    result_lost: str | None
    queue: str | None
    child_id: int | None
    outcome: str | None
    failure_type: str
    failure_message: str
    failure_stack: str = field(repr=False)
    delay: float | None
    due_at: datetime | None = None
    message_id: str | None = None


def to_step_info(row: Any, codec: Codec) -> StepInfo:
    result, lost = decode_result(codec, row)
    return StepInfo(
        kind=_KINDS.get(row.kind, "unknown"),
        name=row.name,
        time=time_of(row, "time"),
        result=result,
        result_lost=lost,
        queue=row.queue or None,
        child_id=row.child_id or None,
        outcome=_OUTCOMES.get(row.outcome, "cancelled") if row.kind == END else None,
        failure_type=row.failure.type,
        failure_message=row.failure.message,
        failure_stack=row.failure.stack,
        delay=from_proto(row.delay) if row.kind in (SLEEP, TIMER) else None,
        due_at=time_of(row, "due_time"),
        message_id=row.message_id or None,
    )


def read_rows(page_at: Callable[[int], Any], offset: int = 0) -> Iterator[Any]:
    """page_at: calls ListSteps with an offset."""
    while True:
        page = page_at(offset)
        yield from page.steps
        offset += len(page.steps)
        if not page.steps or offset >= page.step_count:
            return


def has_failed(row: Any) -> bool:
    return bool(row.kind == END and (row.outcome != OUTCOME_DONE or row.result.format == LOST))


def child_failed(row: Any, queue: str, *, is_late: bool = False) -> ChildFailed:
    """is_late: the call's timeout came before this END."""
    is_lost, cause = row.outcome == OUTCOME_DONE, row.failure
    outcome = "lost" if is_lost else _OUTCOMES.get(row.outcome, "cancelled")
    outcome = "timeout" if is_late and outcome == "cancelled" else outcome
    why = row.result.value.decode(errors="replace") if is_lost else cause.message
    what = f"the step {row.name!r} (job {row.child_id} of {queue}) {_ENDINGS[outcome]}"
    error = ChildFailed(": ".join(filter(None, (what, cause.type, why))))
    error.step, error.queue, error.child_id, error.outcome = row.name, queue, row.child_id, outcome
    error.cause_type, error.cause_message, error.cause_stack = cause.type, why, cause.stack
    error.failures = [error]
    return error
