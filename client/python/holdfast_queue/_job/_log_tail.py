"""The end of a job's log, and its place in the stack of a failure."""

from __future__ import annotations

import threading

from .._model._limits import FAILURE_STACK_BYTES_MAX
from ._progress import Reported

LOG_BYTES_MAX = 4096
_PROGRESS_BYTES_MAX = 200


def _describe(progress: Reported) -> str:
    percent = "" if progress.fraction is None else f"{int(progress.fraction * 100 + 0.5)}%"
    text = progress.text.encode()[:_PROGRESS_BYTES_MAX].decode(errors="ignore")
    return " ".join(filter(None, (percent, text)))


class LogTail:
    """The last bytes of one attempt's lines. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.RLock()  # A signal handler may log, too.
        self._bytes = bytearray()  # Each line follows a line break, which does not count.
        self._dropped = False
        self._is_taken = True

    def add(self, line: bytes) -> bool:
        """Returns whether it is the first line, or the first since take().

        line: UTF-8. If it is longer than the limit, it may begin inside a character.
        """
        with self._lock:
            self._bytes += b"\n" + line
            self._dropped |= len(self._bytes) > LOG_BYTES_MAX + 1
            del self._bytes[: -LOG_BYTES_MAX - 1]
            was_taken, self._is_taken = self._is_taken, False
            return was_taken

    def take(self) -> str:
        """The lines, for a touch. They stay for the report of a failure."""
        with self._lock:
            self._is_taken = True
            return self._lines()

    def _lines(self) -> str:
        with self._lock:
            return "...\n" * self._dropped + self._bytes[1:].decode(errors="ignore")

    def after(self, stack: str, progress: Reported | None) -> str:
        """The stack, the progress and the log. A traceback says most at its end, so that stays."""
        last = "" if progress is None else _describe(progress)
        tail = (f"Last progress: {last}\n" if last else "") + f"Log:\n{self._lines()}"
        room = FAILURE_STACK_BYTES_MAX - len(f"\n\n{tail}".encode())
        stack = stack.rstrip("\n").encode()[-room:].decode(errors="ignore")
        return f"{stack}\n\n{tail}" if stack else tail
