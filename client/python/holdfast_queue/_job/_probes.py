"""Self-tests for the places where a workflow's outcome depends on the inside of its runtime."""

from __future__ import annotations

from typing import Callable

from ._handler_watch import current_watch

_results: dict[str, bool] = {}


def works(probe: str, self_test: Callable[[], bool]) -> bool:
    """Runs the test once in a process. After a failure, each call warns in its handler's queue."""
    if probe not in _results:
        try:
            _results[probe] = self_test()
        except Exception:
            _results[probe] = False
    if not _results[probe] and (watch := current_watch()) is not None:
        watch.warn("runtime_probe_failed", f"It cannot see {probe}.")
    return _results[probe]
