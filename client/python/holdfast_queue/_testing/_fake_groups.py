"""The groups of a fake's queue: their turns, and why they wait. docs/groups.md has the rules."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from .._client._groups import WAITS
from .._model._durations import from_proto, to_proto
from .._model._states import STATES

if TYPE_CHECKING:
    from ._fake_state import Stored

_FAILURE_WAIT, _FAILURE_STOP = 2, 3
_RUN_JOBS_MAX = 100


@dataclass
class Bucket:
    """The tokens of a rate limit, as they were after the last hand-out."""

    tokens: float = float("inf")
    at: float = 0.0

    def level(self, rate: Any, now: float) -> float:
        if not rate.jobs:
            return float("inf")
        gained = (now - self.at) * rate.jobs / (from_proto(rate.period) or 1)
        return float(min(rate.burst or 1, self.tokens + gained))

    def allows(self, rate: Any, now: float, jobs: int = 1) -> bool:
        return round(self.level(rate, now), 6) >= jobs

    def take(self, rate: Any, now: float) -> None:
        self.tokens, self.at = self.level(rate, now) - 1, now


class _Wait(NamedTuple):
    why: str
    job_id: int = 0
    end: float | None = None


def _place(job: Stored) -> tuple[int, int]:
    return job.priority, job.id


def _in(state: str, jobs: list[Stored]) -> list[Stored]:
    return [job for job in jobs if job.state == state]


def _by_group(jobs: list[Stored]) -> dict[str, list[Stored]]:
    groups: dict[str, list[Stored]] = {}
    for job in jobs:
        groups.setdefault(job.spec.group, []).append(job)
    return groups


class FakeGroups:
    """In all calls, `jobs` are those of the queue. The jobs without a group have the name ""."""

    def __init__(self, options: Any) -> None:
        """options: the queue's message, which changes in place."""
        self._options = options
        self.holds: dict[str, float] = {}
        self._buckets: dict[str, Bucket] = {}
        self.turns: list[str] = []  # the groups that may hand out a job, the next one first

    def update_turns(self, jobs: list[Stored], now: float) -> dict[str, Stored]:
        """A group that may go joins at the end. Returns the next job of each, in turn."""
        first = {
            name: min(ready, key=_place)
            for name, own in _by_group(jobs).items()
            if (ready := _in("ready", own)) and self._wait(name, own, now) is None
        }
        self.turns = [name for name in dict.fromkeys([*self.turns, *first]) if name in first]
        return {name: first[name] for name in self.turns}

    def next_job(self, jobs: list[Stored], now: float) -> Stored | None:
        first = self.update_turns(jobs, now).values()
        return min(first, key=lambda job: job.priority, default=None)

    def next_of_run(self, jobs: list[Stored], now: float, run: list[Stored]) -> Stored | None:
        """run: the jobs that this turn has handed out."""
        name = run[0].spec.group
        if not name or not self._options.group_runs:
            return None
        own = _by_group(jobs)[name]
        job = min(_in("ready", own), key=_place, default=None)
        if job is None or job.priority != run[0].priority or self._wait(name, own, now, run):
            return None
        return job

    def hand_out(self, name: str, now: float) -> None:
        self.turns = [other for other in self.turns if other != name]
        if name and self._options.group_max_rate.jobs:
            self._buckets.setdefault(name, Bucket()).take(self._options.group_max_rate, now)

    def describe(self, jobs: list[Stored], now: float) -> list[dict[str, Any]]:
        """The fields of a JobGroup for each group that exists, by name."""
        groups, rate = _by_group(jobs), self._options.group_max_rate
        names = set(groups) | {name for name, end in self.holds.items() if end > now}
        for name, bucket in self._buckets.items():
            if not bucket.allows(rate, now, rate.burst or 1):
                names.add(name)
        return [self._describe(name, groups.get(name, []), now) for name in sorted(names - {""})]

    def _describe(self, name: str, own: list[Stored], now: float) -> dict[str, Any]:
        states = [state for state in STATES if state != "finished"]
        fields: dict[str, Any] = {state: len(_in(state, own)) for state in states}
        if first := min(_in("ready", own), key=_place, default=None):
            fields.update(oldest_job_id=first.id, oldest_job_create_time=to_proto(first.created_at))
        if wait := self._wait(name, own, now):
            end = None if wait.end is None else to_proto(wait.end)
            fields.update(wait=WAITS.index(wait.why), holding_job_id=wait.job_id, wait_end_time=end)
        return {"name": name, **fields}

    def _wait(
        self, name: str, own: list[Stored], now: float, run: Sequence[Stored] = ()
    ) -> _Wait | None:
        if not name:
            return None
        failure, buried = self._options.group_failure, _in("buried", own)
        if failure == _FAILURE_STOP and buried:
            return _Wait("buried", min(buried, key=lambda job: job.buried_at).id)
        retries = [job for job in _in("delayed", own) if job.token]
        if failure in (_FAILURE_WAIT, _FAILURE_STOP) and retries:
            job = min(retries, key=lambda job: job.ready_at)
            return _Wait("retry", job.id, job.ready_at)
        if self.holds.get(name, 0.0) > now:
            return _Wait("hold", end=self.holds[name])
        first = min(map(_place, _in("ready", own)), default=None)
        if first is None:
            return None
        reserved = _in("reserved", own)
        at_limit = 0 < self._options.group_max_reserved <= len(reserved)
        earlier = any(_place(job) < first and job not in run for job in reserved)
        if at_limit or (self._options.group_runs and (earlier or len(reserved) >= _RUN_JOBS_MAX)):
            job = min(reserved, key=lambda job: job.lease_ends)
            end = min(job.lease_ends, now + job.lease)  # drain() makes a lease endless
            return _Wait("limit" if at_limit else "run", job.id, end)
        rate, bucket = self._options.group_max_rate, self._buckets.get(name, Bucket())
        if bucket.allows(rate, now):
            return None
        missing = 1 - bucket.level(rate, now)
        return _Wait("rate", end=now + missing * (from_proto(rate.period) or 1) / rate.jobs)
