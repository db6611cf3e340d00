"""Why jobs failed: exceptions as reports for the server, and its records for programs."""

from __future__ import annotations

import os
import socket
import traceback
from dataclasses import dataclass, field
from datetime import datetime, timezone
from typing import Any

from ._options import own_trace

CAUSE_FAILED, CAUSE_BURIED, CAUSE_LEASE_EXPIRED = 1, 2, 3
_CAUSES = {1: "failed", 2: "buried", 3: "lease_expired", 4: "worker_lost"}
# The bytes that the server keeps. A traceback says most at its end.
_NAME, _MESSAGE, _STACK = slice(255), slice(1024), slice(-8192, None)


@dataclass(frozen=True)
class FailureRecord:
    """One failed attempt. Text that nobody gave is empty.

    number: its place among all records that the job ever had, from 1.
    cause: "failed", "buried", "lease_expired" or "worker_lost". worker: HOST:PID.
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


def to_report(error: BaseException | str | None) -> dict[str, str] | None:
    """The fields of a FailureReport, within the server's limits. Never raises."""
    if error is None:
        return None
    report = {"worker": _cut(f"{socket.gethostname()}:{os.getpid()}", _NAME)}
    try:
        if isinstance(error, BaseException):
            report["type"] = _cut(type(error).__name__, _NAME)
            lines = traceback.format_exception(type(error), error, own_trace(error.__traceback__))
            report["stack"] = _cut("".join(lines), _STACK)
        report["message"] = _cut(str(error), _MESSAGE)
    except Exception:  # from the exception's own __str__
        report["message"] = "the error could not be printed"
    return report
