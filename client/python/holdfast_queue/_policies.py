"""Policies: a worker's view of its queues' retry policies."""

from __future__ import annotations

import time
from typing import Any

from ._calls import Calls
from ._durations import from_proto
from ._errors import HoldfastError
from ._outcomes import Backoff
from ._protocol import messages
from ._warnings import Warnings

_POLICY_S = 60.0  # for how long a queue's policy is kept in mind


class Policies:
    """Whether the server decides about a queue's failed jobs, or the worker. Thread-safe."""

    def __init__(self, calls: Calls, backoff: Backoff, warnings: Warnings | None = None) -> None:
        """backoff: the worker's."""
        self._calls = calls
        self._gives_way = not backoff.chosen
        self._backoff = backoff
        self._known: dict[str, tuple[float, bool]] = {}
        self._warnings = warnings
        self._has_dead_letters: dict[str, bool] = {}

    def decide(self, queue: str) -> bool:
        known = self._known.get(queue)
        now = time.monotonic()
        if known is not None and known[0] > now:
            return known[1]
        try:
            answer = self._calls.call("GetQueue", messages.GetQueueRequest(name=queue), 5.0)
            policy = answer.retry_policy  # all zeros without one: retried at once, without end
            waits = from_proto(policy.backoff_min) or from_proto(policy.backoff_max)
            is_own = not answer.retry_policy_is_default
            found = bool(policy.max_attempts or waits) and (is_own or self._gives_way)
            self._has_dead_letters[queue] = bool(answer.dead_letter_queue)
            if found:
                self._warn_if_ignored(queue, policy)
        except HoldfastError as error:
            if error.reason != "NOT_PERMITTED":
                return False  # Our delay does no harm: a policy's max_attempts still counts.
            # A token without `inspect` cannot see the policy. Our defaults must not override it.
            found = self._gives_way
        self._known[queue] = (now + _POLICY_S, found)
        return found

    def _warn_if_ignored(self, queue: str, policy: Any) -> None:
        if self._warnings is None:
            return
        if (attempts := self._backoff.chosen_attempts) not in (0, policy.max_attempts):
            limit = policy.max_attempts or "no limit"
            detail = f"The worker has max_attempts={attempts}, and the queue has {limit}."
            self._warnings.warn("worker_retries_ignored", queue, detail)
        elif self._backoff.chosen_wait:
            self._warnings.warn("worker_retries_ignored", queue, "The worker has a backoff.")

    def note_limit(self, queue: str, detail: str = "") -> None:
        """The worker buries a job at its own limit of attempts. Call decide() first."""
        if self._warnings is not None and self._has_dead_letters.get(queue):
            detail = detail or f"The worker has max_attempts={self._backoff.max_attempts}."
            self._warnings.warn("worker_skips_dead_letters", queue, detail)

    def first_wait(self, queue: str) -> float | None:
        """Seconds from a job's first failure to its retry. None: that failure may be its last.

        Always asks, because a change counts.
        """
        if self._backoff.max_attempts == 1:
            return None
        try:
            answer = self._calls.call("GetQueue", messages.GetQueueRequest(name=queue), 2.0)
        except HoldfastError:
            return None
        policy = answer.retry_policy
        if policy.max_attempts == 1:
            return None
        return from_proto(policy.backoff_min) if self.decide(queue) else self._backoff.delay(1, 0)
