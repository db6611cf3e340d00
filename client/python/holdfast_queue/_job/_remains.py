"""Frees the variables of an ended attempt, without waiting for Python's cycle collector.

An exception holds the frames that it has passed, and a frame that has it in a variable closes a
cycle. The collector counts objects and not bytes, so it would let many large attempts pile up.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import traceback
from collections.abc import Iterable, Iterator
from types import FrameType, FunctionType, TracebackType

from ._failures import attach_report, describe_error, message_of
from ._outcomes import (
    Bury,
    HandlerCancelled,
    Outcome,
    Postponed,
    Retry,
    Skip,
    Snooze,
    Suspended,
    tree,
)

# clear() would close such a frame if it is only suspended, as a connection's reader is after it has
# passed an error on to a handler.
_RESUMABLE = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
# All that a verdict depends on.
_KINDS = (Retry, Postponed, Snooze, Bury, Skip, Outcome, HandlerCancelled, asyncio.CancelledError)
_FACTS = ("delay", "hold_queue", "hold_group", "_is_exhausted")
_ORIGINAL = "_holdfast_original"


def _template() -> Iterator[None]:
    yield


def _empty_frame(like: FrameType, line: int) -> FrameType:
    """The frame of a generator that never starts has neither variables nor a caller."""
    code = _template.__code__.replace(
        co_filename=like.f_code.co_filename, co_name=like.f_code.co_name, co_firstlineno=line
    )
    frame: FrameType = FunctionType(code, like.f_globals)().gi_frame
    return frame


def _without_variables(error: BaseException) -> TracebackType | None:
    """A suspension keeps no traceback, because it is frequent and never reported."""
    copy = None
    for frame, number in reversed(list(traceback.walk_tb(error.__traceback__))):
        if not isinstance(error, Suspended):
            line = max(number or 0, 0)
            copy = TracebackType(copy, _empty_frame(frame, line), -1, line)
        # A buffered log record, or an exception that the handler has caught, may hold it too.
        if not frame.f_code.co_flags & _RESUMABLE:
            with contextlib.suppress(RuntimeError):  # It is still running.
                frame.clear()
    return copy


def free_frames(errors: Iterable[BaseException | None]) -> None:
    """Leaves only files, functions and lines in the tracebacks of these errors and their causes."""
    stack = list(errors)
    seen: dict[int, BaseException] = {}
    while stack:
        error = stack.pop()
        if error is not None and id(error) not in seen:
            seen[id(error)] = error
            # An assignment would fail for a frozen dataclass.
            BaseException.with_traceback(error, _without_variables(error))
            stack += (error.__cause__, error.__context__, *tree(error))


def summary_of(error: BaseException, *, keeps_original: bool) -> BaseException:
    """A small error with the same verdict and record. The original may hold a whole upload."""
    if isinstance(error, Suspended):
        return error
    kind: type[BaseException] = next((one for one in _KINDS if isinstance(error, one)), Exception)
    if issubclass(kind, Snooze):  # It leaves no record.
        summary: BaseException = kind(message=message_of(error))
    else:
        report = describe_error(error)
        summary = kind(report["message"])
        attach_report(summary, report)
    vars(summary).update({name: getattr(error, name) for name in _FACTS if hasattr(kind, name)})
    if keeps_original:
        vars(summary)[_ORIGINAL] = error
    return summary


def original_of(error: BaseException | None) -> BaseException | None:
    """The error that a summary has kept, or else the argument."""
    return None if error is None else vars(error).get(_ORIGINAL, error)
