"""Policies: a worker's view of its queues' retry policies."""

from __future__ import annotations

import contextlib
import math
from dataclasses import dataclass, replace

from .._job._outcomes import Backoff, Verdict
from .._model import _real_time as time
from .._model import _rules as rules
from .._model._durations import seconds
from .._model._errors import HoldfastError
from .._model._protocol import GROUP_FAILURE_NEXT, messages
from .._model._retry_policy import RetryPolicy, policy_from_proto
from .._transport._calls import Calls

_POLICY_S = 60.0  # for how long a queue's policy is kept in mind
_GROWTH_LOG_MAX = 100.0  # far beyond any limit, and far below an overflow


@dataclass(frozen=True)
class Retries:
    """What happens to the failed jobs of one queue. The lower limit and the longer wait apply.

    policy: the server's, or None if the worker cannot read it. own: the worker's settings.
    server_decides: the policy replaces those settings that the program has not chosen. Otherwise
    only its limit counts.
    runs_go_on: the queue has runs, and a group does not wait for the retry of a failed job.
    """

    policy: RetryPolicy | None
    own: Backoff
    server_decides: bool
    runs_go_on: bool = False

    @property
    def is_limited(self) -> bool:
        return bool(self._own_limit or (self.policy is not None and self.policy.max_attempts))

    def is_last(self, failures: int, losses: int) -> bool:
        """Whether a job with this past is known to end at its next failure."""
        return self._server_ends(failures, losses) or self.is_spent(failures + 1)

    def is_spent(self, failures: int) -> bool:
        """Whether so many failures reach the worker's limit."""
        return 0 < self._own_limit <= failures

    def wait(self, failures: int) -> float:
        """Seconds from the next failure of a job with so many to its retry, without jitter."""
        own = self._own_wait(failures, 0)
        return self._server_wait(failures) if own is None else own

    def apply(self, verdict: Verdict, failures: int, losses: int, spread: float = 0.25) -> Verdict:
        """Gives a failure its wait, or buries the job. failures: before this one."""
        if verdict.kind != "failed" or self._server_ends(failures, losses):
            return verdict
        if self.is_spent(failures + 1):
            return Verdict("buried", None, verdict.error, is_exhausted=True)
        if verdict.delay is not None:
            return verdict
        return replace(verdict, delay=self._own_wait(failures, spread))

    @property
    def _own_limit(self) -> int:
        return self.own.chosen_attempts if self.server_decides else self.own.max_attempts

    def _server_ends(self, failures: int, losses: int) -> bool:
        return self.policy is not None and 0 < self.policy.max_attempts <= failures + losses + 1

    def _own_wait(self, failures: int, spread: float) -> float | None:
        """None: the server's wait applies."""
        if self.server_decides and not self.own.chosen_wait:
            return None
        wait = self.own.delay(failures + 1, spread)
        return None if self.server_decides and wait <= self._server_wait(failures) else wait

    def _server_wait(self, failures: int) -> float:
        if self.policy is None:
            return 0.0
        first, longest = seconds(self.policy.backoff_min), seconds(self.policy.backoff_max)
        growth = math.exp(min(failures * math.log(self.policy.multiplier), _GROWTH_LOG_MAX))
        return min(first * growth, longest or rules.LONGEST_BACKOFF_S)


class Policies:
    """Reads and remembers the Retries of each queue. Thread-safe."""

    def __init__(self, calls: Calls, backoff: Backoff) -> None:
        """backoff: the worker's."""
        self._calls = calls
        self._backoff = backoff
        self._known: dict[str, tuple[float, Retries]] = {}

    def of(self, queue: str) -> Retries:
        """May block for a call. In an outage, the worker's defaults override no unknown policy."""
        until, known = self._known.get(queue, (-math.inf, None))
        if until <= time.monotonic():
            with contextlib.suppress(HoldfastError):
                return self.read(queue, 5.0)
        return known or Retries(None, self._backoff, server_decides=True)

    def wait(self, queue: str, failures: int) -> float:
        """Seconds of backoff after so many failures. The worker's, if the queue's is unknown."""
        with contextlib.suppress(HoldfastError):
            retries = self.read(queue, 5.0)
            if retries.policy is not None:
                return retries.wait(failures - 1)
        return self._backoff.delay(failures, 0)

    def read(self, queue: str, timeout: float) -> Retries:
        """Always asks the server. Raises a HoldfastError, except for a missing permission."""
        timeout, gives_way = self._calls.patience(timeout), not self._backoff.chosen
        try:
            answer = self._calls.call("GetQueue", messages.GetQueueRequest(name=queue), timeout)
        except HoldfastError as error:
            if error.reason != "NOT_PERMITTED":
                raise
            # A token without `inspect` cannot see the policy. Our defaults must not override it.
            retries = Retries(None, self._backoff, gives_way)
        else:
            policy = policy_from_proto(answer.retry_policy)  # all zeros without one
            is_set = bool(policy.max_attempts or policy.backoff_min or policy.backoff_max)
            server_decides = is_set and (not answer.retry_policy_is_default or gives_way)
            runs_go_on = answer.group_runs and answer.group_failure == GROUP_FAILURE_NEXT
            retries = Retries(policy, self._backoff, server_decides, runs_go_on)
        self._known[queue] = (time.monotonic() + _POLICY_S, retries)
        return retries
