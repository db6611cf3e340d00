"""Policies: a worker's view of its queues' retry policies."""

from __future__ import annotations

import contextlib
import math
from dataclasses import dataclass

from .._job._outcomes import Backoff
from .._model import _real_time as time
from .._model import _rules as rules
from .._model._durations import seconds
from .._model._errors import HoldfastError
from .._model._protocol import GROUP_FAILURE_NEXT, messages
from .._model._retry_policy import RetryPolicy, policy_from_proto
from .._model._warnings import Warnings
from .._transport._calls import Calls

_POLICY_S = 60.0  # for how long a queue's policy is kept in mind
_GROWTH_LOG_MAX = 100.0  # far beyond any limit, and far below an overflow


@dataclass(frozen=True)
class Retries:
    """What happens to the failed jobs of one queue.

    policy: the server's, or None if the token may not read it. own: the worker's, if that applies.
    runs_go_on: the queue has runs, and a group does not wait for the retry of a failed job.
    """

    policy: RetryPolicy | None
    own: Backoff | None
    runs_go_on: bool = False

    @property
    def is_limited(self) -> bool:
        return any(one is not None and one.max_attempts for one in (self.policy, self.own))

    def is_last(self, failures: int, losses: int) -> bool:
        """Whether a job with this past is known to end at its next failure."""
        if self.policy is not None and 0 < self.policy.max_attempts <= failures + losses + 1:
            return True
        return self.own is not None and 0 < self.own.max_attempts <= failures + 1

    def wait(self, failures: int) -> float:
        """Seconds from the next failure of a job with so many to its retry, without jitter."""
        if self.own is not None:
            return self.own.delay(failures + 1, 0)
        if self.policy is None:
            return 0.0
        first, longest = seconds(self.policy.backoff_min), seconds(self.policy.backoff_max)
        growth = math.exp(min(failures * math.log(self.policy.multiplier), _GROWTH_LOG_MAX))
        return min(first * growth, longest or rules.LONGEST_BACKOFF_S)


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
        if known is not None and known[0] > time.monotonic():
            return known[1]
        try:
            return self.read(queue, 5.0).own is None
        except HoldfastError:
            # An outage says nothing about the policy. Our limit is checked at the next hand-out.
            return known is None or known[1]

    def wait(self, queue: str, failures: int) -> float:
        """Seconds of backoff after so many failures. The worker's, if the queue's is unknown."""
        with contextlib.suppress(HoldfastError):
            retries = self.read(queue, 5.0)
            if retries.policy is not None:
                return retries.wait(failures - 1)
        return self._backoff.delay(failures, 0)

    def knows(self, queue: str) -> bool:
        """False if decide() could only guess."""
        return queue in self._known

    def read(self, queue: str, timeout: float) -> Retries:
        """Always asks the server. Raises a HoldfastError, except for a missing permission."""
        timeout = self._calls.patience(timeout)
        try:
            answer = self._calls.call("GetQueue", messages.GetQueueRequest(name=queue), timeout)
        except HoldfastError as error:
            if error.reason != "NOT_PERMITTED":
                raise
            # A token without `inspect` cannot see the policy. Our defaults must not override it.
            policy, found, runs_go_on = None, self._gives_way, False
        else:
            policy = policy_from_proto(answer.retry_policy)  # all zeros without one
            is_set = bool(policy.max_attempts or policy.backoff_min or policy.backoff_max)
            found = is_set and (not answer.retry_policy_is_default or self._gives_way)
            runs_go_on = answer.group_runs and answer.group_failure == GROUP_FAILURE_NEXT
            self._has_dead_letters[queue] = bool(answer.dead_letter_queue)
            if found:
                self._warn_if_ignored(queue, policy)
        self._known[queue] = (time.monotonic() + _POLICY_S, found)
        return Retries(policy, None if found else self._backoff, runs_go_on)

    def _warn_if_ignored(self, queue: str, policy: RetryPolicy) -> None:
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
