"""The jobs of one queue that has a handler for many jobs, from their arrival to their verdicts.

    arrival ──▶ collected ──next_call──▶ running ──end──▶ parked ──unpark──▶ settled
                    ▲                       │
                    └──────run_alone────────┘

Jobs that have failed before share calls only with each other, up to a window. It doubles when such
a call was full and succeeds, and returns to 1 when any call fails. So calls grow again after an
outage, and shrink around a bad job.

With group_runs, a job joins only the call of the job ahead of it, or waits until that one is
deleted. Its verdict stays parked while the job ahead can still fail. If that happens, the job goes
back, and counts a failure only if it has failed too.
"""

from __future__ import annotations

from collections import Counter, OrderedDict
from collections.abc import Iterator
from typing import Literal, NamedTuple

from .._job._job import Job
from .._job._outcomes import Verdict
from .._model import _real_time as time
from ._handlers import Collecting
from ._job_list import JobList
from ._policies import Retries
from ._runs import Runs

RETURNED = Verdict("returned", 0.0)
_SUSPECTS_MAX = 10_000
_Kind = Literal["fresh", "retried", "alone"]


class _Collected(NamedTuple):
    due: float  # by time.monotonic
    kind: _Kind


class Collector:
    """Its owner holds the lock of `runs` in every call.

    calls: how many are running. due: when next_call has one, unless more jobs arrive first.
    """

    def __init__(self, rules: Collecting, runs: Runs) -> None:
        self.rules = rules
        self.runs = runs
        self.calls = 0
        self.due = float("inf")
        self.running: dict[Job, JobList] = {}
        self.parked: dict[Job, Verdict] = {}
        self._collected: OrderedDict[Job, _Collected] = OrderedDict()
        self._counts: Counter[_Kind] = Counter()  # of the collected ones
        self._retries: Retries | None = None
        self._window = 1
        self._suspects: OrderedDict[int, None] = OrderedDict()  # ids of jobs that must run alone
        self._overtaking: set[Job] = set()  # running jobs whose run has broken ahead of them

    @property
    def is_empty(self) -> bool:
        return not self._collected

    def room(self, slots: int) -> int:
        """How many more jobs this many slots need. A job that runs alone needs a whole slot."""
        free = slots - self.calls - self._counts["alone"] - self._counts["retried"] // self._window
        if self._retries is not None and self._retries.is_last(0, 0):
            return free
        return free * self.rules.max_jobs - self._counts["fresh"]

    def follow(self, retries: Retries | None) -> None:
        """Sorts the jobs by this policy from now on. None: any attempt may be the last."""
        if retries != self._retries:
            self._retries = retries
            for job, (due, _) in list(self._collected.items()):
                self._collected[job] = _Collected(due, self._kind_of(job))
            self._counts = Counter(entry.kind for entry in self._collected.values())

    def _kind_of(self, job: Job) -> _Kind:
        is_last = self._retries is None or self._retries.is_last(job.failures, job._losses)
        # A job that has been in a list is running again in the same attempt.
        if is_last or job._losses or job._in_list or job.id in self._suspects:
            return "alone"
        return "retried" if job.failures else "fresh"

    def add(self, job: Job) -> None:
        kind = self._kind_of(job)
        self._collected[job] = _Collected(time.monotonic() + self.rules.max_wait, kind)
        self._counts[kind] += 1

    def run_alone(self, jobs: list[Job]) -> None:
        """Takes jobs of an ended call again. They go first, in this order."""
        for job in reversed(jobs):
            self.add(job)
            self._collected.move_to_end(job, last=False)

    def suspect(self, job: Job) -> None:
        """The job will run alone if it comes back. At the limit, the oldest one is forgotten."""
        self._suspects[job.id] = None
        if len(self._suspects) > _SUSPECTS_MAX:
            self._suspects.popitem(last=False)

    def remove(self, job: Job) -> bool:
        """Returns whether the job was collected."""
        entry = self._collected.pop(job, None)
        if entry is not None:
            self._counts[entry.kind] -= 1
        return entry is not None

    def clear(self) -> list[Job]:
        jobs = list(self._collected)
        self._collected.clear()
        self._counts.clear()
        return jobs

    def next_call(self, wait_less: float) -> JobList | None:
        """wait_less: takes this many seconds off max_wait."""
        ahead, now = self.runs.ahead(), time.monotonic()
        sizes = {"fresh": self.rules.max_jobs, "retried": self._window, "alone": 1}
        calls: dict[str, dict[Job, None]] = {kind: {} for kind in sizes}
        oldest: dict[Job, None] = {}
        self.due = float("inf")
        for job, (due, kind) in self._collected.items():
            before, chosen = ahead.get(job), calls[kind]
            if now >= self.due and chosen is not oldest:
                continue  # No call overtakes one that is due.
            if before is None or (before in chosen and self.runs.are_certain(job.queue)):
                chosen[job] = None
                if len(chosen) == sizes[kind]:
                    return self._start(list(chosen), ahead)
                if not oldest:
                    oldest, self.due = chosen, due - wait_less
        return self._start(list(oldest), ahead) if now >= self.due else None

    def _start(self, jobs: list[Job], ahead: dict[Job, Job]) -> JobList:
        call = JobList(jobs, self.rules.decode)
        self.calls += 1
        for job in jobs:
            self.remove(job)
            self._suspects.pop(job.id, None)
            job._follows = job in ahead
            self.running[job] = call
        return call

    def end(self, call: JobList, verdict: Verdict) -> set[Job]:
        """Returns those of its jobs that must go back, because their run has broken."""
        self.calls -= 1
        if verdict.kind in ("failed", "buried"):
            self._window = 1
        elif verdict.kind == "done" and call.failures and len(call.jobs) >= self._window:
            self._window = min(2 * self._window, self.rules.max_jobs)
        for job in call.jobs:
            job._ended = True
            del self.running[job]
        overtaking = self._overtaking.intersection(call.jobs)
        self._overtaking -= overtaking
        return overtaking

    def leave_run(self, job: Job, deleted: bool) -> Iterator[tuple[Job, Verdict]]:
        """The job is settled or lost. Yields the verdicts that can be sent now."""
        following, rest = self.runs.end(job, deleted)
        for one in rest:
            if one in self.running:
                self._overtaking.add(one)
            elif self.remove(one):
                yield one, RETURNED
            elif (verdict := self.parked.pop(one, None)) is not None:
                yield one, verdict if verdict.kind == "failed" else RETURNED
        if following in self.parked:
            yield from self.unpark()

    def unpark(self) -> Iterator[tuple[Job, Verdict]]:
        """Yields the verdicts that can be sent now, in order.

        Deletes keep their order. A Complete travels apart, and the server may reject it.
        """
        ahead, deleted = self.runs.ahead(), set()
        for job, verdict in list(self.parked.items()):
            is_delete = verdict.kind == "done" and not (job._follow_ups or job._cancel_requested)
            if job not in ahead or (is_delete and ahead[job] in deleted):
                del self.parked[job]
                if is_delete:
                    deleted.add(job)
                yield job, verdict
