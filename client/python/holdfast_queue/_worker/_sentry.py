"""Reports errors to Sentry, and keeps its cron monitor from taking a suspension for one."""

from __future__ import annotations

import contextlib
import functools
import sys
from typing import Any

from .._job._outcomes import Suspended, leaves


def capture(error: BaseException, tags: dict[str, str]) -> None:
    """Does nothing unless the program has imported Sentry. Never raises.

    From version 3, Sentry makes no events from logs by default. Older ones drop the duplicate.
    """
    if (sentry := sys.modules.get("sentry_sdk")) is not None:
        with contextlib.suppress(Exception):
            sentry.capture_exception(error, tags=tags)


def excuse_suspensions() -> None:
    """Does nothing unless the program has imported Sentry."""
    monitor = getattr(sys.modules.get("sentry_sdk.crons"), "monitor", None)
    if hasattr(monitor, "__exit__"):
        _wrap_exit(monitor)


@functools.cache
def _wrap_exit(monitor: Any) -> None:
    """The monitor counts every exception, and Sentry's event processors skip its check-ins."""
    original = monitor.__exit__

    def leave(self: Any, kind: Any, error: BaseException | None, trace: Any) -> Any:
        if error is not None and all(isinstance(one, Suspended) for one in leaves(error)):
            return original(self, None, None, None)
        return original(self, kind, error, trace)

    monitor.__exit__ = leave
