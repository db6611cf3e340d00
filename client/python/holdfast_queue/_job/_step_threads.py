"""Counts the functions that an async step runs on threads, as with asyncio.to_thread."""

from __future__ import annotations

import asyncio
import contextvars
import functools
import threading
from concurrent.futures import CancelledError, Executor, ThreadPoolExecutor
from typing import Any, Callable

_current: contextvars.ContextVar[Threads | None] = contextvars.ContextVar("threads", default=None)


class Threads:
    """Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running = 0
        self._is_closed = False

    def watch(self) -> None:
        """Call it in the step's task. It wraps the loop's run_in_executor, unless that is taken."""
        _current.set(self)
        loop = asyncio.get_running_loop()
        run = functools.partial(_run_in_executor, loop)
        getattr(loop, "__dict__", {}).setdefault("run_in_executor", run)

    def close(self) -> bool:
        """Lets no further function begin. Returns whether one is still running."""
        with self._lock:
            self._is_closed = True
            return self._running > 0

    def call(self, function: Callable[..., Any], *arguments: Any) -> Any:
        with self._lock:
            if self._is_closed:
                raise CancelledError
            self._running += 1
        try:
            return function(*arguments)
        finally:
            with self._lock:
                self._running -= 1


def _run_in_executor(
    loop: asyncio.AbstractEventLoop, executor: Executor | None, func: Any, *arguments: Any
) -> asyncio.Future[Any]:
    threads = _current.get()
    if threads is not None and (executor is None or isinstance(executor, ThreadPoolExecutor)):
        func = functools.partial(threads.call, func)
    return type(loop).run_in_executor(loop, executor, func, *arguments)
