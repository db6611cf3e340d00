"""Keeps Sentry's cron monitor from reporting a workflow's suspension as an error."""

from __future__ import annotations

import functools
import sys
from typing import Any

from .._job._outcomes import Suspended, leaves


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
