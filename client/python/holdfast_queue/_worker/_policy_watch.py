"""Keeps the retry policy of a queue at hand, for a handler of many jobs."""

from __future__ import annotations

import math
import threading
from typing import Callable

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._warnings import Warnings
from ._policies import Policies, Retries

_READ_S = 15.0
_REFRESH_S = 1.0
_STALE_S = 10.0  # No call is formed from an older reading while a new one is in flight.


class PolicyWatch:
    """Thread-safe. Reads only on demand, so an idle worker makes no calls.

    retries: the last successful reading, or None.
    """

    def __init__(
        self, queue: str, policies: Policies, warnings: Warnings, go_on: Callable[[], None]
    ) -> None:
        """go_on: called after each reading in the background."""
        self._queue = queue
        self._policies = policies
        self._warnings = warnings
        self._go_on = go_on
        self._reading = threading.Lock()
        self._read_at = -math.inf
        self._has_tried = False
        self.retries: Retries | None = None

    def refresh(self) -> bool:
        """Starts a reading if one is due. Returns False if the caller should wait for go_on."""
        age = time.monotonic() - self._read_at
        if age >= _REFRESH_S and self._reading.acquire(blocking=False):
            try:
                threading.Thread(target=self._run, name="holdfast-policy", daemon=True).start()
            except RuntimeError:  # The system has no thread left.
                self._reading.release()
                return True
        return age < _STALE_S

    def read(self, timeout: float) -> None:
        """Blocks for a call. If that fails, the last reading stays."""
        try:
            retries = self._policies.read(self._queue, timeout)
        except HoldfastError:
            return
        self.retries = retries
        if retries.is_last(0, 0):
            self._warnings.warn("bulk_runs_alone", self._queue)
        elif retries.policy is None:
            self._warnings.warn("bulk_attempts_unknown", self._queue)

    def _run(self) -> None:
        try:
            self.read(_READ_S)
        finally:
            # At the worker's start, the queue may not exist yet. Its first job then asks again.
            if self.retries is not None or self._has_tried:
                self._read_at = time.monotonic()
            self._has_tried = True
            self._reading.release()
            self._go_on()
