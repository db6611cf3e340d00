"""Runs the table in handler_endings.txt against one library. CONTRACT.md describes the program.

    python3 -m tests.clients.handler_endings HOLDFAST SUBJECT PROGRAM...
"""

import dataclasses
import fnmatch
import math
import pathlib
import re
import sys
import time
from collections.abc import Callable, Mapping, Sequence

from tests.clients.endings import TIMEOUT
from tests.clients.features import BACKOFF_S, HOUR_S, is_in
from tests.clients.programs import Program
from tests.clients.stage import Json, Stage, await_events, data_of, running
from tests.harness.wait import wait_until

TABLE = pathlib.Path(__file__).with_name("handler_endings.txt")
SUBJECTS = ("cpp", "django", "go", "java", "node", "python", "work")
TIMEOUT_S = 4
# A wrong library settles a job with running futures within this time.
WATCH_S = 1
# After a timeout, every library keeps the lease for longer than this, unless it kills the handler.
GRACE_S = 3
# Each queue has one worker, with these variables.
WORKERS = {
    "patient": {"ENDINGS_SLOTS": 100, "ENDINGS_TIMEOUT_S": 3600},
    "hurried": {"ENDINGS_SLOTS": 100, "ENDINGS_TIMEOUT_S": TIMEOUT_S},
    "single": {"ENDINGS_SLOTS": 1, "ENDINGS_TIMEOUT_S": 3600},
}
NEXT = "next"


@dataclasses.dataclass(frozen=True)
class Ending:
    """A row of the table."""

    handler: str
    cancel: str
    middleware: str
    follow_up: str
    outcome: str

    def __str__(self) -> str:
        return " ".join(dataclasses.astuple(self)[:-1])

    @property
    def queue(self) -> str:
        if self.handler == "leave_state":
            return "single"
        return "hurried" if self.cancel == "timeout" else "patient"

    @property
    def has_futures(self) -> bool:
        return "future" in self.handler

    @property
    def is_taken_away(self) -> bool:
        return self.cancel in ("operator", "lease")

    @property
    def runs(self) -> tuple[int, ...]:
        """How often the handler may reach its work."""
        if self.middleware in ("forget", "skip") or self.outcome == "refused":
            return (0,)
        if self.middleware == "detach":
            return (0, 1)
        return (2,) if self.middleware == "repeat" or self.handler == "leave_state" else (1,)


@dataclasses.dataclass(frozen=True)
class Subject:
    """A program under test.

    stop_signals: how many SIGTERMs cancel its handlers. spec: turns a job's data into its JobSpec.
    verify: makes further checks of a job, given its row and its id.
    """

    name: str
    command: Sequence[str]
    stop_signals: int = 1
    spec: Callable[[Json], Json] = lambda data: {"json": data}
    verify: Callable[[Stage, Ending, int], None] = lambda stage, ending, job_id: None


def read_table(subject: str | None = None) -> list[Ending]:
    """Returns the rows that `subject` can express, or all rows."""
    text = re.sub(r"(?m)^(#.*)?\n", "", TABLE.read_text())
    rows, exceptions = text.removeprefix("[endings]\n").split("[not expressible]\n")
    endings = [Ending(*row.split()) for row in rows.splitlines()]
    for line in exceptions.splitlines():
        subjects, words, _reason = (part.split() for part in line.split(": "))
        assert set(subjects) <= set(SUBJECTS), line
        for column, pattern in (word.split("=") for word in words if subject in subjects):
            endings = [one for one in endings if not fnmatch.fnmatch(getattr(one, column), pattern)]
    return endings


def outcome_of(job: Json) -> str:
    """Names the state of a settled job with a word of the table's last column."""
    if "end" in job:
        return job["end"]["outcome"].removeprefix("JOB_OUTCOME_").lower()
    if job["state"] == "JOB_STATE_BURIED":
        return "buried"
    if job["state"] == "JOB_STATE_DELAYED" and "suspend_time" in job and not job["failures"]:
        return "suspended"
    is_later = job["state"] == "JOB_STATE_DELAYED" and is_in(HOUR_S, job["ready_time"])
    if not job["failures"] and job["state"] == "JOB_STATE_READY":
        return "returned"
    if not job["failures"]:
        return "snoozed" if is_later else "delayed"
    if is_later:
        return "retried_later"
    record = job["failure_records"][-1]
    if record["cause"] != "FAILURE_CAUSE_FAILED":
        return record["cause"].removeprefix("FAILURE_CAUSE_").lower()
    if re.search(TIMEOUT, f"{record['type']} {record['message']}"):
        return "timed_out"
    return "failed"


class Run:
    """One job for each row, all at once. A job's number `n` is the index of its row."""

    def __init__(self, stage: Stage, subject: Subject) -> None:
        self.stage, self.subject = stage, subject
        self.rows = dict(enumerate(read_table(subject.name)))
        self.gate = stage.folder / "gate"
        self.ids: dict[int, int] = {}
        self.too_early: set[int] = set()
        policy = {"backoff_min": f"{BACKOFF_S}s", "backoff_max": f"{BACKOFF_S}s"}
        self.workers: dict[str, Program] = {}
        for queue, variables in WORKERS.items():
            stage.call("UpdateQueue", queue={"name": queue, "retry_policy": policy,
                                             "keep_finished": f"{HOUR_S}s"})
            self.workers[queue] = stage.start("endings", queue, variables)

    def add_job(self, n: int, **options: object) -> None:
        row = self.rows[n]
        data = {**dataclasses.asdict(row), "n": n, "gate": str(self.gate)}
        del data["outcome"]
        jobs = [self.subject.spec(data) | options] * (2 if row.handler == "leave_state" else 1)
        added = self.stage.call("Enqueue", queue=row.queue, jobs=jobs)
        self.ids[n] = int(added["results"][-1]["job_id"])

    def add_jobs(self) -> None:
        for n, row in self.rows.items():
            if not row.is_taken_away:
                self.add_job(n)

    def await_event(self, name: str, n: int) -> Json:
        worker = self.workers[self.rows[n].queue]
        return wait_until(lambda: next((event for event in await_events(worker, name, 1)
                                        if event["n"] == n), None), f"{name}: {self.rows[n]}")

    def take_jobs_away(self) -> None:
        for n, row in self.rows.items():
            if not row.is_taken_away:
                continue
            self.add_job(n, lease="9s")  # The worker notices at its next renewal, or sooner.
            lease = {"job_id": self.ids[n], "token": self.await_event("work", n)["token"]}
            if row.cancel == "operator":
                self.stage.call("DeleteJobs", job_ids=[self.ids[n]], cancel_reserved=True)
            else:
                self.stage.call("Release", leases=[lease], mode="RETURN", delay=f"{HOUR_S}s")
        for n, row in self.rows.items():
            if row.is_taken_away:
                self.await_event("cancelled", n)

    def has_begun(self, n: int) -> bool:
        """A hand-out is not enough, because the job may still wait for a child process to start."""
        job = self.stage.job(self.ids[n])
        events = list(self.workers[self.rows[n].queue].events)
        return "end" in job or bool(job["failures"]) or any(
            event["event"] == "work" and event["n"] == n for event in events)

    def open_gate(self) -> None:
        """Notes the jobs that were settled while their futures still waited at the gate."""
        began = {n: self.await_event("work", n)["at"]
                 for n, row in self.rows.items() if row.has_futures}
        # A detached handler that finds the gate open may end before its middleware returns.
        detached = [n for n, row in self.rows.items() if row.middleware == "detach"]
        wait_until(lambda: all(map(self.has_begun, detached)), "the detached handlers")
        timeouts = {n: at + TIMEOUT_S for n, at in began.items() if self.rows[n].cancel != "-"}
        end = max([time.monotonic(), *timeouts.values()]) + WATCH_S
        while time.monotonic() < end:
            time.sleep(0.2)
            for n in began:
                is_settled = self.stage.job(self.ids[n])["state"] != "JOB_STATE_RESERVED"
                if is_settled and time.monotonic() < timeouts.get(n, math.inf) + GRACE_S:
                    self.too_early.add(n)
        self.gate.touch()

    def stop_workers(self) -> None:
        for n, row in self.rows.items():
            if row.cancel == "stop":
                self.await_event("work", n)
            else:
                self.stage.settled(self.ids[n])
        for queue, worker in self.workers.items():
            worker.ask_to_stop(self.subject.stop_signals if queue == "patient" else 1)
        for queue, worker in self.workers.items():
            assert worker.end(60) == 0, f"the worker of {queue} did not exit with 0"

    def outcomes(self) -> dict[int, str]:
        runs = [event["n"] for worker in self.workers.values() for event in worker.events
                if event["event"] == "work"]
        follow_ups = [data_of(job)["n"] for job in self.follow_ups()]
        children = self.children()
        outcomes = {}
        for n, row in self.rows.items():
            outcome = outcome_of(self.stage.settled(self.ids[n]))
            if outcome == "failed" and row.outcome == "refused":
                outcome = "refused"  # The number of runs tells them apart.
            if (outcome, row.cancel) == ("timed_out", "middleware"):
                outcome = "failed"  # Middleware words its own errors.
            outcome += f"+{follow_ups.count(n)}" if n in follow_ups else ""
            if children.count(self.ids[n]) != (outcome == "suspended"):
                outcome += f", with {children.count(self.ids[n])} children"
            outcome += "" if runs.count(n) in row.runs else f", after {runs.count(n)} runs"
            outcomes[n] = outcome + (", before its work had ended" if n in self.too_early else "")
        return outcomes

    def children(self) -> list[int]:
        """Returns the parent's id for each child, once all open children have arrived."""
        parents = [self.stage.job(self.ids[n]) for n, row in self.rows.items()
                   if row.handler.startswith("suspend")]
        sent = sum(job["open_children"] for job in parents)

        def listed() -> list[Json]:
            names = {queue["name"] for queue in self.stage.call("ListQueues")["queues"]}
            return [job for queue in WORKERS if f"{queue}.children" in names
                    for job in self.stage.jobs(f"{queue}.children", "READY")]

        wait_until(lambda: len(listed()) >= sent, "the children")
        return [int(job["parent_id"]) for job in listed()]

    def follow_ups(self) -> list[Json]:
        """The node has one shard, whose outbox keeps its order. So a last follow-up flushes it."""
        self.stage.call("Enqueue", queue="last", jobs=[{"json": 0}])
        (job,) = self.stage.call("Reserve", queues=["last"])["jobs"]
        self.stage.call("Complete", lease=job["lease"],
                        follow_ups=[{"queue": NEXT, "job": {"json": {"n": -1}}}])

        def listed() -> list[Json] | None:
            queues = self.stage.call("ListQueues")["queues"]
            jobs = self.stage.jobs(NEXT, "READY") if any(q["name"] == NEXT for q in queues) else []
            return jobs if {"n": -1} in map(data_of, jobs) else None

        return wait_until(listed, "the follow-ups")


def disagreements(holdfast: str, subject: Subject) -> Mapping[Ending, str]:
    """Returns the actual outcome of each row that the subject gets wrong."""
    with running(holdfast, subject.command, nodes=1) as stage:
        run = Run(stage, subject)
        run.add_jobs()
        run.open_gate()
        run.take_jobs_away()
        run.stop_workers()
        wrong = {run.rows[n]: outcome for n, outcome in run.outcomes().items()
                 if outcome != run.rows[n].outcome}
        for n, row in run.rows.items():
            if row not in wrong:
                subject.verify(stage, row, run.ids[n])
        return wrong


def check(holdfast: str, subject: Subject) -> None:
    """Raises an AssertionError that lists the rows that the subject gets wrong."""
    wrong = disagreements(holdfast, subject)
    assert not wrong, f"{subject.name} disagrees with {TABLE.name}:" + "".join(
        f"\n  {row}: {outcome}, expected {row.outcome}" for row, outcome in wrong.items())
    print(f"{subject.name} agrees on {len(read_table(subject.name))} of {len(read_table())} "
          "endings, and cannot express the others", flush=True)


if __name__ == "__main__":
    check(sys.argv[1], Subject(sys.argv[2], sys.argv[3:]))
