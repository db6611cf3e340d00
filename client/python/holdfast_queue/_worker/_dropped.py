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
# The jobs are there as their id(), so that an idle thread does not keep the bodies.
_watched: contextvars.ContextVar[tuple[CodeType | None, tuple[int, ...], list[str]]]
_watched = contextvars.ContextVar("holdfast")


def hidden_code(function: Callable[..., Any]) -> CodeType | None:
    """The code of the `async def` behind a decorator that uses functools.wraps, if there is one."""
    inner = inspect.unwrap(function)
    if inner is function or not inspect.iscoroutinefunction(inner):
        return None
    return getattr(inner, "__code__", None)


def watch(code: CodeType | None, job: object, dropped: list[str]) -> None:
    """Notes in `dropped` if this context drops a coroutine of `code`, or one that got `job`.

    For a list of jobs, each of them counts too.
    """
    _install()
    ids = () if job is None else (id(job), *map(id, job)) if type(job) is list else (id(job),)
    _watched.set((code, ids, dropped))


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
        code, ids, dropped = _watched.get((None, (), []))
        if code is coroutine.cr_code or (ids and set(ids).intersection(_arguments(coroutine))):
            dropped[:] = [coroutine.__qualname__]
        original(coroutine)

    setattr(warnings, _HOOK, warn)
