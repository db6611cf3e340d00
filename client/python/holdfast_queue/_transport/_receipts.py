"""Where the producer's threads leave the outcomes of jobs for their callers."""

from __future__ import annotations

import copy
import math
import threading
from concurrent.futures import Future, InvalidStateError
from typing import Union

from .._model._errors import HoldfastError
from .._model._specs import EnqueueResult
from ._giving_up import Cause

Outcome = Union[EnqueueResult, BaseException]


class Submitted(Future):  # type: ignore[type-arg]
    """The future id of a job. duplicate: is set before the id. cause: why it takes so long."""

    duplicate = False
    cause = Cause()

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
