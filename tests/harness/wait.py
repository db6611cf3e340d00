"""Waiting for a condition instead of a time."""

import time
from collections.abc import Callable
from typing import TypeVar

# Long enough for an overloaded machine. Only a failing test waits this long.
PATIENCE_S = 120
_PAUSE_S_MIN = 0.002
_PAUSE_S_MAX = 0.05

T = TypeVar("T")
Errors = type[Exception] | tuple[type[Exception], ...]


class Failed(AssertionError):
    """The base of the harness's errors."""


class WaitTimeout(Failed):
    """A condition did not come true in time."""


def wait_until(condition: Callable[[], T | None], what: str = "", *, timeout_s: float = PATIENCE_S,
               ignore: Errors = (), pause_s: float = _PAUSE_S_MAX) -> T:
    """Calls `condition` until it returns a true value, and returns that value.

    An exception of a type in `ignore` counts as false. The pauses between calls grow to
    `pause_s`. After `timeout_s`, raises WaitTimeout with `what` and the last result.
    """
    deadline = time.monotonic() + timeout_s
    pause = _PAUSE_S_MIN
    while True:
        # Read before the call, so that a stalled process tries once more before it gives up.
        is_last = time.monotonic() >= deadline
        try:
            if result := condition():
                return result
            last: object = result
        except ignore as error:
            last = error
        if is_last:
            raise WaitTimeout(f"waited {timeout_s} s for {what or place_of(condition)}; "
                              f"the last result was {last!r}")
        time.sleep(min(pause, pause_s))
        pause = min(2 * pause, pause_s)


def place_of(condition: object) -> str:
    """Where a condition is defined, for messages."""
    code = getattr(condition, "__code__", None)
    return f"the condition at {code.co_filename}:{code.co_firstlineno}" if code else "a condition"
