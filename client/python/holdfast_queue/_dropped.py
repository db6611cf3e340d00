"""Notices a decorator that calls an `async def` handler and drops the coroutine.

The decorator returns None, so the result shows nothing. The only sign is Python's warning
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
_watched: contextvars.ContextVar[tuple[CodeType, list[str]]] = contextvars.ContextVar("holdfast")


def hidden_code(function: Callable[..., Any]) -> CodeType | None:
    """The code of the `async def` behind a decorator that uses functools.wraps, if there is one."""
    inner = inspect.unwrap(function)
    if inner is function or not inspect.iscoroutinefunction(inner):
        return None
    _install()
    return getattr(inner, "__code__", None)


def watch(code: CodeType, dropped: list[str]) -> None:
    """If this context drops a coroutine of `code`, its name is put into `dropped`."""
    _watched.set((code, dropped))


@functools.cache
def _install() -> None:
    original = getattr(warnings, _HOOK, None)
    if original is None:
        return

    def warn(coroutine: Any) -> None:
        watched = _watched.get(None)
        if watched is not None and watched[0] is coroutine.cr_code:
            watched[1][:] = [coroutine.__qualname__]
        original(coroutine)

    setattr(warnings, _HOOK, warn)
