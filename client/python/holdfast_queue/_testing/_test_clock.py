"""The clock of a temporary node. server/daemon/test_clock_input.h has the protocol."""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import IO

from .._model import _real_time as time
from .._model._durations import describe
from .._model._released_names import keep_released_name
from .._worker._worker import Worker

_FAILED_STOP_S = 1.0  # the stop timeout after a failure


@dataclass(frozen=True)
class DrainResult:
    """What TemporaryNode.drain has done.

    done: the jobs that the worker finished. failed: its attempts that failed or buried their job.
    buried: the buried jobs in its queues at the end. left: the other jobs that are still there.
    """

    done: int = 0
    failed: int = 0
    buried: int = 0
    left: int = 0


class DrainError(RuntimeError):
    """A drain reached its timeout or max_failures. result: the counts until then."""

    def __init__(self, why: str, result: DrainResult) -> None:
        super().__init__(f"the queues did not drain: {why}; {result}")
        self.result = result


class NodeClock:
    """Sends commands to the node's standard input. Thread-safe."""

    def __init__(self, commands: IO[bytes], responses: IO[bytes]) -> None:
        self._commands, self._responses = commands, responses
        self._lock = threading.Lock()

    def send(self, command: str) -> list[int]:
        """Returns the numbers of the response. The first one is the time in microseconds."""
        with self._lock:
            try:
                self._commands.write(f"{command}\n".encode())
                response = self._responses.readline().decode(errors="replace")
            except (OSError, ValueError):
                response = ""
        status, _, rest = response.strip().partition(" ")
        if status != "ok":
            raise RuntimeError(f"the test clock failed: {rest or 'the node has stopped'}")
        return [int(word) for word in rest.split()]

    def drain(
        self, worker: Worker, stop: threading.Event, *, advance: bool, timeout: float, failures: int
    ) -> DrainResult:
        """Closes the worker, which must have started. Returns early once `stop` is set."""
        deadline = time.monotonic() + timeout
        why, left, buried = "", 0, 0

        def result() -> DrainResult:
            counts = worker.status().counts
            return DrainResult(counts["done"], counts["failed"] + counts["buried"], buried, left)

        try:
            if worker._engines:
                worker._engines.hurry()
            step = f"step {'skip' if advance else 'keep'} {' '.join(worker.handlers.queues)}"
            while not why and not stop.is_set():
                _, has_work, left, buried, *_ = self.send(step)
                if error := worker.status().error:
                    raise error
                if not has_work:
                    break
                if result().failed > failures:
                    why = f"more than {failures} attempts have failed"
                elif time.monotonic() > deadline:
                    why = f"they still have work after {describe(timeout)}"
                    why += ", and a handler is still running" if worker.status().running else ""
        except BaseException:
            why = "an error"
            raise
        finally:
            if why and worker._engines:
                worker._engines.close(_FAILED_STOP_S)
            worker.close()
        if why:
            raise DrainError(why, result())
        return result()


keep_released_name(__name__)
