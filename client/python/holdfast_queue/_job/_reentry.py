"""Notices that a retry decorator has called the handler again within one run.

The decorator calls the function directly, so the only sign is that the function has a new frame.
"""

from __future__ import annotations

import contextlib
import dis
import inspect
import sys
import threading
from types import CodeType, FrameType, FunctionType
from typing import Any

from ._handler_watch import HandlerWatch
from ._probes import works
from ._run import running_task

_DECORATORS_MAX = 4  # around one handler, without functools.wraps
_VARIADIC = inspect.CO_VARARGS | inspect.CO_VARKEYWORDS
# Code that names one of these is a workflow itself, so its loops repeat their calls on purpose.
_OF_WORKFLOWS = frozenset(("call", "map", "step", "receive", "timer", "first"))


def _held_by(wrapper: Any) -> list[Any]:
    if not isinstance(wrapper, FunctionType):
        return list(getattr(wrapper, "__dict__", {}).values())
    held = []
    for cell in wrapper.__closure__ or ():
        with contextlib.suppress(ValueError):  # The cell is empty.
            held.append(cell.cell_contents)
    return held


def _scope(function: Any) -> str:
    return str(getattr(function, "__qualname__", "?.")).rpartition(".")[0]


def _decorated(wrapper: Any, depth: int = _DECORATORS_MAX) -> set[CodeType]:
    """The innermost functions that a wrapper was given, and that take nothing but a job."""
    code = getattr(wrapper, "__code__", None) or getattr(type(wrapper).__call__, "__code__", None)
    if code is None or not depth or _OF_WORKFLOWS.intersection(code.co_names):
        return set()
    found: set[CodeType] = set()
    for held in _held_by(wrapper):
        inner = inspect.unwrap(held) if type(held) is FunctionType else None
        if not isinstance(inner, FunctionType):
            continue
        own = inner.__code__
        if own is code or _scope(inner) != _scope(wrapper):
            has_more = own.co_kwonlyargcount or own.co_flags & _VARIADIC
            is_handler = own.co_argcount == 1 and not has_more
            found |= _decorated(inner, depth - 1) or ({own} if is_handler else set())
    return found


def _has_returned(frame: FrameType) -> bool:
    return dis.opname[frame.f_code.co_code[frame.f_lasti]].startswith("RETURN")


def _sees_returns() -> bool:
    frames = []

    def end(error: type[Exception] | None) -> None:
        frames.append(sys._getframe())
        if error is not None:
            raise error

    end(None)
    with contextlib.suppress(KeyError):
        end(KeyError)
    return list(map(_has_returned, frames)) == [True, False]


class Reentry:
    """For a decorated handler. before: the names used outside it.

    is_guess: the decorator lacks functools.wraps, so it may be a workflow with a loop.
    """

    def __init__(self, watch: HandlerWatch, codes: set[CodeType], *, is_guess: bool) -> None:
        self._watch, self._codes, self._is_guess = watch, codes, is_guess
        self.frame: FrameType | None = None
        self.before = 0

    @staticmethod
    def of(watch: HandlerWatch | None) -> Reentry | None:
        handler: Any = None if watch is None else watch.handler
        if watch is None or handler is None:
            return None
        if (inner := inspect.unwrap(handler)) is not handler and hasattr(inner, "__code__"):
            return Reentry(watch, {inner.__code__}, is_guess=False)
        codes = _decorated(inner)
        return Reentry(watch, codes, is_guess=True) if codes else None

    def is_retry(self, job: object, used: int) -> bool:
        """True once for each call of the handler that follows a call that has raised."""
        frame, last = self._find_frame(), self.frame
        if frame is None and self._is_guess and self._is_main_branch():
            self.frame = None  # The wrapper uses the job itself, for example to sleep and poll.
        if frame is None or frame is last:
            return False
        if self._is_guess and frame.f_locals.get(frame.f_code.co_varnames[0]) is not job:
            return False
        self.frame = frame
        # A retry that goes unnoticed uses a name twice, which fails the attempt and loses nothing.
        is_again = last is not None and last.f_code is frame.f_code
        if not (last and is_again and works("retries", _sees_returns)) or _has_returned(last):
            self.before = used
            return False
        return True

    def _is_main_branch(self) -> bool:
        task, watch = running_task(), self._watch
        return task is watch.main_task() if task else threading.get_ident() == watch.thread

    def _find_frame(self) -> FrameType | None:
        """The outermost one in the handler's own task or thread."""
        task, main = running_task(), self._watch.main_task()
        if task is not None and task is not main:
            inner: Any = None if main is None else main.get_coro()
            while inner is not None and getattr(inner, "cr_code", None) not in self._codes:
                inner = getattr(inner, "cr_await", None)
            return None if inner is None else inner.cr_frame
        if task is None and threading.get_ident() != self._watch.thread:
            return None
        found, frame = None, sys._getframe().f_back
        while frame is not None:
            found, frame = frame if frame.f_code in self._codes else found, frame.f_back
        return found
