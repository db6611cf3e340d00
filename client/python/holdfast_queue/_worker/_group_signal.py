"""Notices that the signal which stops a worker may also have ended the programs of its handlers.

Ctrl-C and many supervisors signal every process. Handlers on threads share their programs, so any
program that ends around the signal excuses their errors. Child processes have _exposure.py.
"""

from __future__ import annotations

import collections
import time

from ._exposure import ended_programs
from ._signals import Watch

_LOOKS = 10  # A supervisor may reach a program before the worker.
_LAG_S = 0.25  # Only the main thread notes a signal, so a handler can fail first.
_STEPS = 10


class GroupSignal:
    """Thread-safe. It excuses nothing until look() has been called."""

    def __init__(self) -> None:
        self._signals: Watch | None = None
        self._seen: collections.deque[object] = collections.deque(maxlen=_LOOKS)

    def look(self, signals: Watch) -> None:
        """Call it ten times a second, until the signal arrives."""
        if signals.is_active:
            self._seen.append(ended_programs())
            self._signals = signals

    def has_program_ended(self) -> bool:
        """In the last second, or since the second before the signal."""
        return self._signals is not None and ended_programs() != self._seen[0]

    def excuses_error(self) -> bool:
        """Blocks for a moment if a program has just ended, and no signal has arrived yet."""
        signals = self._signals
        if signals is None or not self.has_program_ended():
            return False
        for _ in range(_STEPS):
            if not signals.received:
                time.sleep(_LAG_S / _STEPS)
        return signals.received
