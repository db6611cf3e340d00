"""Sends copies of a silent call to other nodes. Its request id makes it happen once.

    first attempt ──silent──▶ a copy at the next node ──silent──▶ another copy beside it

gRPC cannot interrupt a blocking call, and a future would cost each call a thread. So the first
attempt ends at a short deadline, and only the copies run beside each other.
"""

from __future__ import annotations

import queue
import threading
from collections import deque
from typing import Any, Callable

import grpc

from .._model import _real_time as time
from .._model._errors import HoldfastError, QueueFull, Unavailable
from ._nodes import Node

OVERLAPPED = frozenset(("Enqueue", "Delete", "Release", "Bury", "Complete", "AddSteps"))
SILENT_S = 0.5
_BYTES_PER_S = 1 << 20  # A large request needs time for its way, and copies would slow it down.
_COPIES_MAX = 2  # open at a time
_PAUSE_S = 0.1


def usual_time(request: Any) -> float:
    """After how many seconds a call to a fast cluster counts as silent."""
    return SILENT_S + int(request.ByteSize()) / _BYTES_PER_S


def _cancelled() -> HoldfastError:
    return Unavailable("the attempt was cancelled", code="CANCELLED", retryable=True)


class Copy:
    """One attempt that another thread can cancel."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self._lock = threading.Lock()
        self._call: Any = None
        self._is_cancelled = False

    def send(self, method: Any, request: Any, timeout: float, metadata: Any) -> tuple[Any, Any]:
        """Like `with_call` of gRPC's `method`. Raises a HoldfastError after cancel()."""
        with self._lock:
            if self._is_cancelled:
                raise _cancelled()
            self._call = call = method.future(request, timeout, metadata)
        try:
            return call.result(), call
        except grpc.FutureCancelledError:
            raise _cancelled() from None

    def cancel(self) -> None:
        """Once it returns, this copy sends nothing more."""
        with self._lock:
            self._is_cancelled = True
        if self._call is not None:
            self._call.cancel()


class Overlap:
    """The copies of one call. Use it once."""

    def __init__(
        self, nodes: list[Node], attempt: Callable[[Copy, float], Any], patience: float, end: float
    ) -> None:
        """attempt: gets a time limit, and returns the response or an error.

        patience: the seconds from one copy to the next. end: of all copies, by time.monotonic.
        """
        self._unused = deque(nodes)
        self._attempt = attempt
        self._patience = patience
        self._end = end
        self._open: set[Copy] = set()
        self._outcomes: queue.SimpleQueue[tuple[Copy, Any]] = queue.SimpleQueue()

    def run(self) -> tuple[Node, Any]:
        """Returns the first response or lasting error, or else the last error, with its node.

        Raises RuntimeError if a thread cannot start.
        """
        try:
            return self._await_outcome()
        finally:
            for copy in self._open:
                copy.cancel()

    def _await_outcome(self) -> tuple[Node, Any]:
        self._start()
        next_at = time.monotonic() + self._patience
        while True:
            now = time.monotonic()
            has_room = self._unused and len(self._open) < _COPIES_MAX
            wait = max(next_at - now, 0) if has_room and max(now, next_at) < self._end else None
            try:
                copy, outcome = self._outcomes.get(timeout=wait)
            except queue.Empty:
                if time.monotonic() < self._end:  # The process may have been frozen.
                    self._start()
                next_at = time.monotonic() + self._patience
                continue
            self._open.remove(copy)
            if not isinstance(outcome, BaseException):
                return copy.node, outcome
            if not isinstance(outcome, HoldfastError):
                raise outcome
            # The cluster remembers a full queue for the request id, so each copy gets that error.
            if not self._open or isinstance(outcome, QueueFull):
                return copy.node, outcome
            if not outcome.retryable:
                outcome.outcome_known = False
                return copy.node, outcome
            self._unused.append(copy.node)
            pause = self._patience if len(self._unused) == 1 else _PAUSE_S
            next_at = time.monotonic() + max(pause, outcome.retry_after)

    def _start(self) -> None:
        copy = Copy(self._unused.popleft())
        self._open.add(copy)
        threading.Thread(target=self._send, args=(copy,), name="holdfast-copy", daemon=True).start()

    def _send(self, copy: Copy) -> None:
        try:
            outcome = self._attempt(copy, max(self._end - time.monotonic(), 0.001))
        except BaseException as error:  # The caller must not wait forever.
            outcome = error
        self._outcomes.put((copy, outcome))
