"""Notices a handler or decorator that calls an `async def` for the job and drops the coroutine.

The caller returns None, so the result shows nothing. The only sign is Python's warning
"coroutine was never awaited", which it issues through a function of the module `warnings`.
"""

from __future__ import annotations

import contextvars
import functools
import inspect
import warnings
from types import CodeType
from typing import Any, Callable

_HOOK = "_warn_unawaited_coroutine"
# The job is there as its id(), so that an idle thread does not keep the body.
_watched: contextvars.ContextVar[tuple[CodeType | None, int, list[str]]]
_watched = contextvars.ContextVar("holdfast")


def hidden_code(function: Callable[..., Any]) -> CodeType | None:
    """The code of the `async def` behind a decorator that uses functools.wraps, if there is one."""
    inner = inspect.unwrap(function)
    if inner is function or not inspect.iscoroutinefunction(inner):
        return None
    return getattr(inner, "__code__", None)


def watch(code: CodeType | None, job: object, dropped: list[str]) -> None:
    """Notes in `dropped` if this context drops a coroutine of `code`, or one that got `job`."""
    _install()
    _watched.set((code, 0 if job is None else id(job), dropped))


def _arguments(coroutine: Any) -> list[int]:
    values = list(coroutine.cr_frame.f_locals.values()) if coroutine.cr_frame else []
    values += [part for value in values if isinstance(value, tuple) for part in value]  # *args
    return [id(value) for value in values]


@functools.cache
def _install() -> None:
    original = getattr(warnings, _HOOK, None)
    if original is None:
        return

    def warn(coroutine: Any) -> None:
        code, job, dropped = _watched.get((None, 0, []))
        if code is coroutine.cr_code or (job and job in _arguments(coroutine)):
            dropped[:] = [coroutine.__qualname__]
        original(coroutine)

    setattr(warnings, _HOOK, warn)
