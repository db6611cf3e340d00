"""Sends the logs of running jobs, for operators to read."""

from __future__ import annotations

import os
import threading
import weakref
from collections import deque
from typing import Callable

from .._job._job import Job
from .._job._progress import Pacer
from .._model import _real_time as time

# Each log costs the server a logged command.
_DELAY_S = 2.0
_PAUSE_S = 0.02


class LiveLogs:
    """Sends a job's log two seconds after its first unsent line, and at most 50 logs a second.

    Thread-safe. Its threads are daemons and end when there is nothing to do.
    """

    def __init__(self, send: Callable[[Job, str], bool]) -> None:
        """send: returns False if a repeat may help."""
        self._pacer = Pacer(send, _DELAY_S)
        self._pid = os.getpid()
        self._lock = threading.RLock()  # A signal handler may log, too.
        # By time. Most of these jobs end before their turn, and their bodies must not stay.
        self._turns: deque[tuple[float, weakref.ref[Job]]] = deque()
        self._has_thread = False

    def add(self, job: Job) -> None:
        """Call it when a job gets its first unsent line. Does not block."""
        if os.getpid() != self._pid:  # A handler's fork must not use the worker's connections.
            return
        with self._lock:
            self._turns.append((time.monotonic() + _DELAY_S, weakref.ref(job)))
            if not self._has_thread:
                self._has_thread = True
                try:
                    threading.Thread(target=self._run, name="holdfast-logs", daemon=True).start()
                except RuntimeError:  # The system has no thread left.
                    self._has_thread = False

    def _run(self) -> None:
        pause = threading.Event().wait  # Tests of handlers often replace time.sleep.
        while True:
            with self._lock:
                self._has_thread = bool(self._turns)
                if not self._has_thread:
                    return
                due = self._turns[0][0]
            pause(max(due - time.monotonic(), _PAUSE_S))
            self._send_next()

    def _send_next(self) -> None:
        now = time.monotonic()
        while self._turns and self._turns[0][0] <= now:
            job = self._turns.popleft()[1]()
            if job and not job._ended and job._log and (text := job._log.take()):
                self._pacer.report(job, text)
                return
