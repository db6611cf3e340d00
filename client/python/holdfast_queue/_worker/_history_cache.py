"""Keeps the rows of suspended jobs, so that a long workflow reads each row only once."""

from __future__ import annotations

import threading

from .._job._step_history import History

JOBS_MAX = 1000
BYTES_MAX = 64 << 20
ROWS_MIN = 4  # Fewer usually come with the job.


class HistoryCache:
    """Thread-safe. It drops the oldest entry at a limit. Check an entry with History.matches."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._entries: dict[int, tuple[History, int]] = {}  # by job id, with their bytes
        self._bytes = 0

    def take(self, job_id: int) -> History | None:
        """Removes the entry, so that two runs of a job never share one."""
        with self._lock:
            return self._remove(job_id)

    def put(self, job_id: int, history: History) -> None:
        if history.confirmed < ROWS_MIN or not history.is_exact:
            return
        if (size := history.compact()) > BYTES_MAX:
            return
        with self._lock:
            self._remove(job_id)
            self._entries[job_id] = history, size
            self._bytes += size
            while len(self._entries) > JOBS_MAX or self._bytes > BYTES_MAX:
                self._remove(next(iter(self._entries)))

    def _remove(self, job_id: int) -> History | None:
        history, size = self._entries.pop(job_id, (None, 0))
        self._bytes -= size
        return history
