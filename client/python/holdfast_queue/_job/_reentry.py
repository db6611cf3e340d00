"""Notices that a retry decorator has called the handler again within one run.

The decorator calls the function directly, so the only sign is that the function has a new frame.
"""

from __future__ import annotations

import dis
import inspect
import sys
import threading
from types import CodeType, FrameType
from typing import Any

from ._handler_watch import HandlerWatch
from ._run import running_task


class Reentry:
    """For a handler whose decorator uses functools.wraps. before: the names used outside it."""

    def __init__(self, watch: HandlerWatch, code: CodeType) -> None:
        self._watch, self._code = watch, code
        self.frame: FrameType | None = None
        self.before = 0

    @staticmethod
    def of(watch: HandlerWatch | None) -> Reentry | None:
        handler: Any = None if watch is None else watch.handler
        if watch is None or not hasattr(handler, "__wrapped__"):
            return None
        code = getattr(inspect.unwrap(handler), "__code__", None)
        return None if code is None else Reentry(watch, code)

    def is_retry(self, used: int) -> bool:
        """True once for each call of the handler that follows a call that has raised."""
        frame, last = self._find_frame(), self.frame
        if frame is None or frame is last:
            return False
        self.frame = frame
        if last is None or dis.opname[self._code.co_code[last.f_lasti]].startswith("RETURN"):
            self.before = used
            return False
        return True

    def _find_frame(self) -> FrameType | None:
        """The outermost one in the handler's own task or thread."""
        task, main = running_task(), self._watch.main_task()
        if task is not None and task is not main:
            inner: Any = None if main is None else main.get_coro()
            while inner is not None and getattr(inner, "cr_code", None) is not self._code:
                inner = getattr(inner, "cr_await", None)
            return None if inner is None else inner.cr_frame
        if task is None and threading.get_ident() != self._watch.thread:
            return None
        found, frame = None, sys._getframe().f_back
        while frame is not None:
            found, frame = frame if frame.f_code is self._code else found, frame.f_back
        return found
