"""RetryPolicy, and how its unset parts are filled in."""

from __future__ import annotations

import math
from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING, Any, Literal

from . import _checks
from ._durations import Duration, from_proto, seconds, span
from ._unlimited import UNLIMITED, MeantZero


class _UnsetInt(MeantZero):
    """A default that can be told from the same value as an argument."""


class _UnsetFloat(float):
    """The same for a float."""


_ZERO, _DOUBLE = _UnsetInt(0), _UnsetFloat(2.0)


@dataclass(frozen=True)
class RetryPolicy:
    """What happens when a job of a queue fails.

    max_attempts: failures after which it is buried, or "unlimited", which reads back as 0.
    backoff_min: the wait after the first failure; it is multiplied by `multiplier` after each
    further one, up to backoff_max.

    update_queue takes the parts that you leave out from the policy that the queue follows: its own,
    or else the cluster's default. The empty RetryPolicy() retries at once, without a limit.
    """

    max_attempts: int = _ZERO
    backoff_min: Duration = _ZERO
    backoff_max: Duration = _ZERO
    multiplier: float = _DOUBLE

    if TYPE_CHECKING:  # The argument can be a word, but the attribute is always a number.

        def __init__(
            self,
            max_attempts: int | Literal["unlimited"] = ...,
            backoff_min: Duration = ...,
            backoff_max: Duration = ...,
            multiplier: float = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        if str(self.max_attempts) == "unlimited":
            object.__setattr__(self, "max_attempts", UNLIMITED)


NEW_CLUSTER_POLICY = RetryPolicy(25, 1.0, 3600.0, 2.0)


def given_parts(policy: RetryPolicy) -> dict[str, Any]:
    parts = {field.name: getattr(policy, field.name) for field in fields(RetryPolicy)}
    return {
        name: part for name, part in parts.items() if not isinstance(part, (_UnsetInt, _UnsetFloat))
    }


def complete(policy: RetryPolicy, base: RetryPolicy) -> RetryPolicy:
    """Fills the unset parts from `base`. A wait from there gives way to one that was set."""
    given = given_parts(policy)
    result = replace(base, **given)
    shortest, longest = seconds(result.backoff_min), seconds(result.backoff_max)
    if "backoff_min" in given and "backoff_max" not in given and longest < shortest:
        return replace(result, backoff_max=max(shortest, seconds(NEW_CLUSTER_POLICY.backoff_max)))
    if "backoff_min" not in given and 0 < longest < shortest:
        return replace(result, backoff_min=longest)
    return result


def policy_to_proto(policy: object, name: str = "retry_policy") -> dict[str, Any]:
    if not isinstance(policy, RetryPolicy):
        raise _checks.wrong_type(name, policy, "a RetryPolicy")
    factor = policy.multiplier
    if isinstance(factor, (bool, complex)) or not hasattr(factor, "__float__"):
        raise _checks.wrong_type("multiplier", factor, "a number")
    if not math.isfinite(factor) or not (factor == 0 or 0.01 <= factor <= 1e6):
        raise ValueError(f"multiplier must be 1 to 10, not {factor}")
    attempts = policy.max_attempts
    return {
        "max_attempts": 0 if attempts is None else _checks.whole(attempts, "max_attempts"),
        "backoff_min": span(policy.backoff_min, "backoff_min"),
        "backoff_max": span(policy.backoff_max, "backoff_max"),
        "multiplier_percent": round(factor * 100),
    }


def policy_from_proto(policy: Any) -> RetryPolicy:
    return RetryPolicy(
        policy.max_attempts,
        from_proto(policy.backoff_min),
        from_proto(policy.backoff_max),
        (policy.multiplier_percent or 200) / 100,
    )
