"""Decides between a task's commit and the exit of its process, while other threads still run.

Each task is claimed once. The exit cancels only the tasks that it has claimed, and their
transactions can then no longer commit.
"""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Iterable, Iterator
from typing import Protocol

from django.db import OperationalError

from .._model._forks import after_fork

_WAIT_S = 3.0


class Claimable(Protocol):
    claimed_by: str  # "", "commit" or "exit"


class ExitGate:
    """Thread-safe."""

    def __init__(self) -> None:
        self._reset()
        after_fork(self._reset)

    def _reset(self) -> None:
        self._changed = threading.Condition()
        self._calls: set[object] = set()
        self._exiting_thread: int | None = None

    @contextlib.contextmanager
    def call(self) -> Iterator[None]:
        """The exit waits for this block."""
        own = object()
        try:
            with self._changed:
                self._calls.add(own)
            yield
        finally:
            with self._changed:
                self._calls.discard(own)
                self._changed.notify_all()

    def check_enqueue(self) -> None:
        """Call it inside call(). Later exit handlers can still use their own thread."""
        if self._exiting_thread not in (None, threading.get_ident()):
            raise OperationalError("cannot enqueue a task in a transaction: the process is exiting")

    def claim_for_commit(self, tasks: Iterable[Claimable]) -> None:
        """Raises an OperationalError, and claims none, if the exit has claimed one of them."""
        own = list(tasks)
        with self._changed:
            if any(task.claimed_by == "exit" for task in own):
                raise OperationalError(
                    "cannot commit: the process is exiting, and has cancelled the tasks of this "
                    "transaction"
                )
            for task in own:
                task.claimed_by = "commit"

    def claim_for_exit(self, task: Claimable) -> bool:
        with self._changed:
            if is_free := not task.claimed_by:
                task.claimed_by = "exit"
            return is_free

    def close(self) -> None:
        with self._changed:
            self._exiting_thread = threading.get_ident()

    def wait(self) -> None:
        """Waits a few seconds at most for the calls in flight."""
        with self._changed:
            self._changed.wait_for(lambda: not self._calls, _WAIT_S)


gate = ExitGate()
