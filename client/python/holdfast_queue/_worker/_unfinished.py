"""Recognizes returned work that the worker cannot wait for: it has not begun, or still runs."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import gc
import inspect
import sys
import threading
from collections.abc import Iterator
from types import BuiltinFunctionType, FunctionType, MethodType
from typing import Any, Callable

_FUNCTIONS = (FunctionType, MethodType, functools.partial)
_MANAGERS = (contextlib.AbstractContextManager, contextlib.AbstractAsyncContextManager)
_STANDARD_ITERATORS = ("builtins", "itertools", "collections", "_collections", "array")
_RUNNING = "which has not ended; wait for it before you return"
_NOT_RUN = "whose code has not run; "


def _is_alive(one: Any) -> bool:
    return one is not threading.current_thread() and (one.ident is None or one.is_alive())


# The module and the name of a class, and whether an instance has yet to end. A `ready` method
# alone is no sign: the handle of a job that went to another queue has one too.
_RUNNERS: tuple[tuple[str, str, Callable[[Any], bool]], ...] = (
    ("threading", "Thread", _is_alive),
    ("subprocess", "Popen", lambda one: one.poll() is None),
    ("asyncio.subprocess", "Process", lambda one: one.returncode is None),
    ("multiprocessing.process", "BaseProcess", _is_alive),
    ("multiprocessing.pool", "AsyncResult", lambda one: not one.ready()),
    ("multiprocessing.pool", "IMapIterator", lambda one: one._index != one._length),
    ("gevent", "Greenlet", lambda one: not one.ready()),
)


def _running_test(value: object) -> Callable[[Any], bool] | None:
    for module, name, test in _RUNNERS:
        if isinstance(value, getattr(sys.modules.get(module), name, ())):
            return test
    return None


def is_view(value: object) -> bool:
    """Whether it is one of Python's own iterators, which do only the work of what they hold."""
    is_standard = type(value).__module__ in _STANDARD_ITERATORS
    return is_standard and isinstance(value, Iterator) and not inspect.isgenerator(value)


def held_by(value: object) -> list[Any]:
    """The objects in a dataclass or a view. It runs none of their code, and consumes nothing."""
    return [part for part in gc.get_referents(value) if part is not type(value)]


def may_be_work(value: object) -> bool:
    """False holds for all values of this type that are inside a container."""
    return (
        isinstance(value, (Iterator, *_MANAGERS))
        or inspect.isasyncgen(value)
        or _running_test(value) is not None
    )


def why_uncalled(value: object) -> str:
    """For a whole return value. Inside a container, a function is ordinary data."""
    if not callable(value):
        return ""
    # Decorators such as sync_to_async and async_to_sync return objects that hold the function.
    inner = (inspect.getattr_static(value, name, None) for name in ("__wrapped__", "awaitable"))
    is_wrapper = any(isinstance(one, (*_FUNCTIONS, BuiltinFunctionType)) for one in inner)
    if is_wrapper or isinstance(value, _FUNCTIONS):
        return _NOT_RUN + "call it, or check that each decorator has the parentheses that it needs"
    return ""


def why_unawaited(value: object) -> str:
    """For an awaitable in a place where its value cannot replace it."""
    if inspect.iscoroutine(value) and inspect.getcoroutinestate(value) == inspect.CORO_CREATED:
        return _NOT_RUN + "await it"
    is_future = isinstance(value, (asyncio.Future, concurrent.futures.Future))
    return _RUNNING if is_future and not value.done() else ""  # type: ignore[attr-defined]


def why_unfinished(value: Any, is_part: bool) -> str:
    """Empty if no work is left in the value itself. is_part: it is inside a container."""
    if (is_running := _running_test(value)) is not None:
        with contextlib.suppress(ValueError):  # The process has ended, and has been closed.
            return _RUNNING if is_running(value) else ""
        return ""
    inner: Any = getattr(value, "gen", None) if isinstance(value, _MANAGERS) else value
    if inspect.isgenerator(inner) or inspect.isasyncgen(inner):
        frame = inner.gi_frame if inspect.isgenerator(inner) else inner.ag_frame
        return "" if is_part and frame is None else _NOT_RUN + "write it without `yield`"
    if is_view(value):
        is_lazy = any(map(callable, held_by(value)))
    else:  # Files, responses and database cursors can be closed. Their work has been done.
        is_lazy = isinstance(value, Iterator) and not hasattr(value, "close")
    return _NOT_RUN + "use a `for` loop" if is_lazy else ""
