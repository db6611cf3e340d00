"""Where the producer's threads leave the outcomes of jobs for their callers."""

from __future__ import annotations

import contextlib
import copy
import logging
import math
import threading
from concurrent.futures import Future, InvalidStateError
from typing import Any, Union

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._specs import EnqueueResult
from ._giving_up import Cause

log = logging.getLogger("holdfast_queue")

Outcome = Union[EnqueueResult, BaseException]
_QUIET_S = 60  # An outage can fail thousands of jobs at once.


class Submitted(Future):  # type: ignore[type-arg]
    """The future id of a job. duplicate: is set before the id. cause: why it takes so long.

    unread_queue: the job's queue, if the program has this future and has not read an error from it.
    """

    duplicate = False
    cause = Cause()
    unread_queue: object = None
    _quiet_until = -math.inf  # for the whole process

    def result(self, timeout: float | None = None) -> Any:
        try:
            return Future.result(self, timeout)
        except BaseException as error:
            if error is self._exception:
                self.unread_queue = None
            del self  # The error's traceback would form a cycle with this future.
            raise

    def exception(self, timeout: float | None = None) -> BaseException | None:
        error = Future.exception(self, timeout)
        self.unread_queue = None
        return error

    def __del__(self) -> None:
        if self.unread_queue is None or self._exception is None:
            return
        with contextlib.suppress(Exception):  # The interpreter may be exiting.
            if (now := time.monotonic()) >= Submitted._quiet_until:
                Submitted._quiet_until = now + _QUIET_S
                log.error(
                    "could not submit a job to %s, and nobody has read the error from its future "
                    "(further ones are not shown for %d s): %s",
                    self.unread_queue,
                    _QUIET_S,
                    str(self._exception),
                )

    def outcome(self, timeout: float | None = None) -> EnqueueResult:
        if (error := self.exception(timeout)) is None:
            return EnqueueResult(self.result(), self.duplicate)
        # The original would keep the caller's frames, in a cycle through this future.
        raise copy.copy(error) if isinstance(error, HoldfastError) else error from error.__cause__

    def _settle(self, outcome: Outcome) -> None:
        try:
            if isinstance(outcome, EnqueueResult):
                self.duplicate = outcome.duplicate
                self.set_result(outcome.id)
            else:
                self.set_exception(outcome)
        except InvalidStateError:
            pass  # Its owner has cancelled it.


class Bulk:
    """The outcomes of one call's jobs, without a future for each. Thread-safe for one waiter.

    rejection: the warning that has rejected the whole call.
    """

    def __init__(self) -> None:
        self.rejection: HoldfastError | None = None
        self._outcomes: dict[int, Outcome] = {}
        self._expected = math.inf
        self._complete = threading.Event()

    def settle(self, index: int, outcome: Outcome) -> None:
        self._outcomes[index] = outcome
        if len(self._outcomes) >= self._expected:
            self._complete.set()

    def wait(self, count: int) -> list[Outcome]:
        self._expected = count
        if len(self._outcomes) < count:
            self._complete.wait()
        return [self._outcomes[index] for index in range(count)]
