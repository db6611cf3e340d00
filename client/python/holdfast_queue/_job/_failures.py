"""Why jobs failed: exceptions as reports for the server, and its records for programs."""

from __future__ import annotations

import inspect
import logging
import traceback
from dataclasses import dataclass, field
from datetime import datetime, timezone
from types import TracebackType
from typing import Any

from .._model._limits import (
    FAILURE_MESSAGE_BYTES_MAX,
    FAILURE_NAME_BYTES_MAX,
    FAILURE_STACK_BYTES_MAX,
)
from .._model._protocol import PACKAGE
from ._identity import worker_name

log = logging.getLogger("holdfast_queue")

CAUSE_FAILED, CAUSE_BURIED, CAUSE_LEASE_EXPIRED = 1, 2, 3
_CAUSES = {1: "failed", 2: "buried", 3: "lease_expired", 4: "worker_lost"}
# The bytes that the server keeps. A traceback says most at its end.
_NAME, _MESSAGE = slice(FAILURE_NAME_BYTES_MAX), slice(FAILURE_MESSAGE_BYTES_MAX)
_STACK = slice(-FAILURE_STACK_BYTES_MAX, None)
_REPORT = "_holdfast_report"
_GROUP_DEPTH_MAX = 5
_GROUP_PARTS_MAX = 10


@dataclass(frozen=True)
class FailureRecord:
    """One failed attempt. Text that nobody gave is empty.

    number: its place among all records that the job ever had, from 1.
    cause: "failed", "buried", "lease_expired" or "worker_lost". worker: its name, or HOST:PID.
    """

    number: int
    cause: str
    time: datetime
    attempt: int
    type: str
    message: str
    worker: str
    stack: str = field(repr=False)


def to_record(record: Any) -> FailureRecord:
    return FailureRecord(
        number=record.number,
        cause=_CAUSES.get(record.cause, "unknown"),
        time=datetime.fromtimestamp(record.time.seconds + record.time.nanos / 1e9, timezone.utc),
        attempt=record.attempt,
        type=record.type,
        message=record.message,
        worker=record.worker,
        stack=record.stack,
    )


def _cut(text: str, kept: slice) -> str:
    return text.encode(errors="backslashreplace")[kept].decode(errors="ignore")


def message_of(error: object, depth: int = 0) -> str:
    """Like str(error), with the exceptions inside an ExceptionGroup. Never raises."""
    try:
        # The __getattr__ of urllib's HTTPError would pass the read on to one of its fields.
        is_group = inspect.getattr_static(error, "exceptions", None) is not None
        parts: Any = getattr(error, "exceptions", None) if is_group else None
        if type(parts) not in (tuple, list) or not parts or depth == _GROUP_DEPTH_MAX:
            return str(error)
        causes = (
            f"{type(part).__name__}: {message_of(part, depth + 1)}"
            for part in parts[:_GROUP_PARTS_MAX]
        )
        return f"{error!s} [{'; '.join(causes)}]"
    except Exception:  # from the exception's own __str__
        return "the error could not be printed"


def attach_report(error: BaseException, report: dict[str, str]) -> None:
    """Keeps what a child process has reported: a copied exception has no traceback."""
    vars(error)[_REPORT] = report


def _is_in_a_layer(trace: TracebackType) -> bool:
    return str(trace.tb_frame.f_globals.get("__package__")).startswith(f"{PACKAGE}._")


def own_trace(trace: TracebackType | None) -> TracebackType | None:
    """The part of a handler's traceback that is the user's: this library's frames come first."""
    while trace is not None and _is_in_a_layer(trace):
        trace = trace.tb_next
    return trace


def describe_error(error: BaseException) -> dict[str, str]:
    """The type, message and stack, within the server's limits. Never raises."""
    if _REPORT in vars(error):
        return dict(vars(error)[_REPORT])
    try:
        lines = traceback.format_exception(type(error), error, own_trace(error.__traceback__))
    except Exception:
        lines = []
    return {
        "type": _cut(type(error).__name__, _NAME),
        "message": _cut(message_of(error), _MESSAGE),
        "stack": _cut("".join(lines), _STACK),
    }


def log_failure(job: object, error: BaseException, with_stack: bool) -> None:
    report = vars(error).get(_REPORT)
    if report is not None:
        stack = "\n" + report["stack"].rstrip() if with_stack else ""
        log.warning("%r failed: %s: %s%s", job, report["type"], report["message"], stack)
        return
    trace = (type(error), error, own_trace(error.__traceback__)) if with_stack else None
    log.warning("%r failed: %s: %s", job, type(error).__name__, message_of(error), exc_info=trace)


def recorded_name(worker: str) -> str:
    """A worker's name within the server's limit. Empty: HOST:PID."""
    return _cut(worker_name(worker), _NAME)


def to_report(error: object, worker: str = "", job: Any = None) -> dict[str, str] | None:
    """The fields of a FailureReport. Never raises.

    worker: its name; default: HOST:PID. job: adds its log to the stack.
    """
    if error is None:
        return None
    report = {"worker": recorded_name(worker), "stack": ""}
    if isinstance(error, BaseException):
        report.update(describe_error(error))
    else:
        report["message"] = _cut(message_of(error), _MESSAGE)
    if (tail := getattr(job, "_log", None)) is not None:
        report["stack"] = tail.after(report["stack"], job._progress)
    return report
