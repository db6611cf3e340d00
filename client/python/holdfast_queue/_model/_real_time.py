"""The clocks of `time`, also while a program's test has stopped or moved them.

Import this module as `time`. freezegun replaces the functions of `time` in all modules.
time-machine changes the functions themselves, and before version 3 that includes `monotonic`.
With those clocks, a timeout would never end, or end at once.
"""

from __future__ import annotations

import functools
import sys
import threading
import time as _time
from typing import Callable

if sys.platform == "win32":
    # freezegun does not look inside a partial.
    monotonic: Callable[[], float] = functools.partial(_time.monotonic)
    _wall: Callable[[], float] = functools.partial(_time.time)
else:
    # The clock behind time.monotonic. Only macOS has the first.
    _STEADY = getattr(_time, "CLOCK_UPTIME_RAW", _time.CLOCK_MONOTONIC)
    monotonic: Callable[[], float] = functools.partial(_time.clock_gettime, _STEADY)
    _wall: Callable[[], float] = functools.partial(_time.clock_gettime, _time.CLOCK_REALTIME)


def time() -> float:
    hatch = getattr(sys.modules.get("time_machine"), "escape_hatch", None)
    if hatch is not None and hatch.is_travelling():
        try:
            return float(hatch.time.time())
        except ValueError:  # Another thread has just ended the travel.
            pass
    return _wall()


def sleep(seconds: float) -> None:
    _time.sleep(seconds)  # Looked up each time, because gevent replaces it.


def wait_for(changed: threading.Condition, is_met: Callable[[], bool], timeout: float) -> bool:
    """Condition.wait_for, by the real clock."""
    deadline = monotonic() + timeout
    while not (met := is_met()) and (left := deadline - monotonic()) > 0:
        changed.wait(min(left, threading.TIMEOUT_MAX))
    return met
