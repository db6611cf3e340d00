"""The kinds of queue options, and how their values go to and from the server."""

from __future__ import annotations

import abc
from dataclasses import dataclass
from typing import Any

from ._attributes import to_attributes
from ._checks import UINT64_MAX, flag, one_of, optional_text, whole, wrong_type
from ._durations import Duration, from_proto, span
from ._retry_policy import RetryPolicy, policy_from_proto, policy_to_proto


@dataclass(frozen=True)
class RateLimit:
    """Hand-outs per period, across all workers and including retries. jobs=0: no limit.

    period: a second to a day. burst: how many jobs may be handed out at once after a quiet time.
    """

    jobs: int
    period: Duration = 1
    burst: int = 1


class Kind(abc.ABC):
    """Checks the type of a value. The server, or the fake, checks its range."""

    @abc.abstractmethod
    def to_field(self, value: Any, name: str) -> Any:
        """Raises a TypeError or ValueError that names the option."""

    @abc.abstractmethod
    def from_field(self, field: Any) -> Any:
        """The value in a QueueInfo."""


@dataclass(frozen=True)
class Span(Kind):
    least_s: float
    most_s: float

    def to_field(self, value: Any, name: str) -> Any:
        return span(value, name)

    def from_field(self, field: Any) -> float:
        return from_proto(field)


@dataclass(frozen=True)
class Count(Kind):
    most: int

    def to_field(self, value: Any, name: str) -> int:
        return 0 if value is None else whole(value, name, 0, UINT64_MAX)

    def from_field(self, field: Any) -> int:
        return int(field)


class Switch(Kind):
    def to_field(self, value: Any, name: str) -> bool:
        return flag(value, name)

    def from_field(self, field: Any) -> bool:
        return bool(field)


@dataclass(frozen=True)
class Choice(Kind):
    words: tuple[str, ...]
    default: int  # a place in `words`

    def to_field(self, value: Any, name: str) -> int:
        number = one_of(value, name, self.words)
        return 0 if self.words[number - 1] == "auto" else number  # Version 0.5.0 knows only 0.

    def from_field(self, field: Any) -> str:
        return dict(enumerate(self.words, 1)).get(field, self.words[self.default])


@dataclass(frozen=True)
class Text(Kind):
    bytes_max: int
    is_queue_name: bool

    def to_field(self, value: Any, name: str) -> str:
        return optional_text(value, name)

    def from_field(self, field: Any) -> str:
        return str(field)


class Labels(Kind):
    def to_field(self, value: Any, name: str) -> dict[str, str]:
        return to_attributes(value, name)

    def from_field(self, field: Any) -> dict[str, str]:
        return dict(field)


class Retry(Kind):
    def to_field(self, value: Any, name: str) -> Any:
        return policy_to_proto(value, name)

    def from_field(self, field: Any) -> RetryPolicy:
        return policy_from_proto(field)


class Rate(Kind):
    def to_field(self, value: Any, name: str) -> dict[str, Any]:
        if not isinstance(value, RateLimit):
            raise wrong_type(name, value, "a RateLimit")
        jobs = 0 if value.jobs is None else whole(value.jobs, "jobs")
        period, burst = span(value.period, "period"), whole(value.burst, "burst")
        return {"jobs": jobs, "period": period, "burst": burst} if jobs else {}

    def from_field(self, field: Any) -> RateLimit | None:
        if not field.jobs:
            return None
        return RateLimit(field.jobs, from_proto(field.period) or 1, field.burst or 1)
