"""The jobs of one queue that has a handler for many jobs, from their arrival to their verdicts.

    arrival ──▶ collected ──next_call──▶ running ──end──▶ parked ──unpark──▶ settled
                    ▲                       │
                    └──────run_alone────────┘

With group_runs, a job joins only the call of the job ahead of it, or waits until that one is
deleted. Its verdict stays parked while the job ahead can still fail.
"""

from __future__ import annotations

import time
from collections import OrderedDict
from collections.abc import Iterator
from typing import NamedTuple

from ._handlers import Collecting
from ._job import Job
from ._job_list import JobList
from ._outcomes import Verdict
from ._runs import Runs

RETURNED = Verdict("returned", 0.0)


class _Collected(NamedTuple):
    due: float  # by time.monotonic
    alone: bool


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
        self._alone = 0  # among the collected ones
        self._overtaking: set[Job] = set()  # running jobs whose run has broken ahead of them

    def room(self, slots: int) -> int:
        """How many more jobs this many slots need. A job that runs alone needs a whole slot."""
        together = len(self._collected) - self._alone
        return (slots - self.calls - self._alone) * self.rules.max_jobs - together

    def add(self, job: Job, alone: bool) -> None:
        self._collected[job] = _Collected(time.monotonic() + self.rules.max_wait, alone)
        self._alone += alone

    def run_alone(self, jobs: list[Job]) -> None:
        """These go first, in this order."""
        for job in reversed(jobs):
            self.add(job, alone=True)
            self._collected.move_to_end(job, last=False)

    def remove(self, job: Job) -> bool:
        """Returns whether the job was collected."""
        entry = self._collected.pop(job, None)
        self._alone -= entry is not None and entry.alone
        return entry is not None

    def clear(self) -> list[Job]:
        jobs, self._alone = list(self._collected), 0
        self._collected.clear()
        return jobs

    def next_call(self, wait_less: float) -> JobList | None:
        """wait_less: takes this many seconds off max_wait."""
        ahead, now = self.runs.ahead(), time.monotonic()
        chosen: dict[Job, None] = {}
        self.due = float("inf")
        for job, (due, alone) in self._collected.items():
            before = ahead.get(job)
            if alone:
                if before is None and now < self.due:
                    return self._start([job], ahead)
            elif before is None or (before in chosen and self.runs.are_certain(job.queue)):
                chosen[job] = None
                self.due = min(self.due, due - wait_less)
                if len(chosen) == self.rules.max_jobs:
                    return self._start(list(chosen), ahead)
        return self._start(list(chosen), ahead) if now >= self.due else None

    def _start(self, jobs: list[Job], ahead: dict[Job, Job]) -> JobList:
        call = JobList(jobs, self.rules.decode)
        self.calls += 1
        for job in jobs:
            self.remove(job)
            job._follows = job in ahead
            self.running[job] = call
        return call

    def end(self, call: JobList) -> set[Job]:
        """Returns those of its jobs that must go back, because their run has broken."""
        self.calls -= 1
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
            elif self.remove(one) or self.parked.pop(one, None) is not None:
                yield one, RETURNED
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
