"""The threads on which handlers run.

They are daemons, so a handler that never returns does not keep the process.
"""

from __future__ import annotations

import queue
import threading
from typing import Callable, Optional

_IDLE_S = 60.0
OnError = Callable[[Optional[BaseException]], None]


class Threads:
    """Thread-safe. Runs whatever it is given at once; its owner limits the number."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._work: queue.SimpleQueue[tuple[Callable[[], None], OnError]] = queue.SimpleQueue()
        self._idle = 0

    @property
    def has_backlog(self) -> bool:
        """Whether some work waits for its thread to wake up."""
        return not self._work.empty()

    def start(self, function: Callable[[], None], then: OnError = lambda error: None) -> None:
        """then: gets what `function` raised, or None. Work that it starts can reuse the thread."""
        with self._lock:
            reused = self._idle > 0
            self._idle -= reused
        if not reused:
            threading.Thread(target=self._run, name="holdfast-handler", daemon=True).start()
        self._work.put((function, then))

    def _run(self) -> None:
        while True:
            try:
                self._do(*self._work.get(timeout=_IDLE_S))
            except queue.Empty:
                with self._lock:
                    if self._idle > 0:
                        self._idle -= 1
                        return

    def _do(self, function: Callable[[], None], then: OnError) -> None:
        error: BaseException | None = None
        try:
            function()
        except BaseException as raised:  # SystemExit, too, has failed the job
            error = raised
        with self._lock:
            self._idle += 1
        then(error)
