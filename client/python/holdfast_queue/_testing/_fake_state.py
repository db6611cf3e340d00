"""The jobs of a fake, by the server's rules, with a clock that tests move.

Order, delays, leases, failures, policies, ttls and dedup keys are those of docs/concepts.md.
"""

from __future__ import annotations

import itertools
import time
from dataclasses import dataclass, field
from typing import Any, Callable

from .._job._failures import CAUSE_LEASE_EXPIRED
from .._model._durations import from_proto, to_proto
from .._model._protocol import (
    GROUP_FAILURE_STOP,
    ON_REPEAT_REPLACE,
    OUTCOME_CANCELLED,
    OUTCOME_DEAD_LETTER,
    OUTCOME_DONE,
    OUTCOME_EXPIRED,
    OUTCOME_PURGED,
    OUTCOME_REPLACED,
    SCOPE_DONE,
    SCOPE_WAITING,
    messages,
)
from .._model._steps import Alarm
from ._fake_batches import FakeBatch, OutboxEntry
from ._fake_groups import Bucket, FakeGroups
from ._fake_history import FakeHistory
from ._fake_rules import not_modelled

READY, DELAYED, RESERVED, BURIED = "ready", "delayed", "reserved", "buried"
DEFAULT_PRIORITY, DEFAULT_LEASE_S, DEFAULT_WINDOW_S = 1024, 60.0, 300.0
BY_WORKER, ATTEMPTS_EXHAUSTED, EXPIRED = 1, 2, 3  # why a job is buried
ENDLESS = float("inf")
_MEMBER_ENDS = {OUTCOME_DONE: "done", OUTCOME_EXPIRED: "failed"}  # how a batch counts them


def _content(spec: Any) -> tuple[Any, ...]:
    return spec.body, spec.attributes, spec.group


@dataclass
class Stored:
    """A job as the server keeps it. Times are those of the fake's clock."""

    id: int
    queue: str
    spec: Any
    priority: int
    lease: float
    created_at: float
    state: str = READY
    ready_at: float = 0.0
    lease_ends: float = ENDLESS
    ends_at: float = ENDLESS  # its ttl, or that of its record
    token: int = 0
    attempts: int = 0
    failures: int = 0
    buried_at: float = 0.0
    buried_reason: int = 0
    failure_records: list[dict[str, Any]] = field(default_factory=list)
    batch: FakeBatch | None = None  # the one that waits for it
    failed_in: FakeBatch | None = None  # the one that has counted its burial
    facts: dict[str, Any] = field(default_factory=dict)  # see OutboxEntry
    keep: float = 0.0  # how long its record is kept, whatever its queue says
    first_started_at: float | None = None
    started_at: float | None = None
    progress: dict[str, Any] | None = None
    reports: list[dict[str, Any]] = field(default_factory=list)  # of progress, for waits
    end: dict[str, Any] = field(default_factory=dict)  # the fields of a JobEnd
    record_bytes: int = 0


@dataclass
class Queue:
    """paused_until: 0 if it is not paused. dedup: a key that ends with its job is ENDLESS."""

    options: Any
    groups: FakeGroups
    dedup: dict[str, tuple[int, float]] = field(default_factory=dict)
    paused_until: float = 0.0
    held_until: float = 0.0
    bucket: Bucket = field(default_factory=Bucket)
    schedules: dict[str, Any] = field(default_factory=dict)
    enqueued: int = 0
    deleted: int = 0
    timeouts: int = 0
    expired: int = 0


class FakeState:
    """Not thread-safe."""

    def __init__(self) -> None:
        self.now = 0.0
        self.jobs: dict[int, Stored] = {}
        self.queues: dict[str, Queue] = {}
        self.default_retry = messages.RetryPolicy()  # of queues without a policy
        self.batches: dict[tuple[str, str], FakeBatch] = {}  # by queue and name
        self.outbox: list[OutboxEntry] = []
        self.run_workflows: Callable[[], None] = lambda: None  # lets the outbox and batches go on
        self.history = FakeHistory()
        self.sleepers: set[Alarm] = set()  # waits that want to hear of the next change
        self.lettered: set[int] = set()  # jobs whose key has no scope, that left as dead letters
        self.revisions = itertools.count(1)
        self._ids = 0
        self._replaced: Stored | None = None
        self._cut_short: set[int] = set()  # jobs that were removed after their start

    def deliver(self) -> None:
        """Does what follows from a change."""
        self.run_workflows()
        self.history.trim(self.now, lambda name: self.queue(name).options)
        self.wake()

    def wake(self) -> None:
        while self.sleepers:
            self.sleepers.pop().ring()

    def own_time(self, given: float) -> float:
        """A program's time counts from the real clock, unless it is nearer to the fake's."""
        real = time.time()
        return given if abs(given - self.now) <= abs(given - real) else self.now + given - real

    def queue(self, name: str) -> Queue:
        if name not in self.queues:
            options = messages.Queue(name=name, revision=next(self.revisions))
            self.queues[name] = Queue(options, FakeGroups(options))
        return self.queues[name]

    def update_turns(self) -> None:
        """After a change that may let a group go, or make it wait."""
        for name, queue in self.queues.items():
            queue.groups.update_turns(self.of(name), self.now)

    def of(self, queue: str, *states: str) -> list[Stored]:
        """The queue's jobs by id: all, or those in the states."""
        jobs = self.jobs.values()
        return [job for job in jobs if job.queue == queue and (not states or job.state in states)]

    def repeated(self, name: str, spec: Any) -> int | None:
        """Returns the id of the job that keeps this one out. Deletes a job that it replaces."""
        self._replaced = None
        job_id, until = self.queue(name).dedup.get(spec.dedup_key, (0, 0.0))
        job = self.jobs.get(job_id)
        if until <= self.now:
            return job_id if job is not None and self._awaits_same(job, spec) else None
        if job is None and until == ENDLESS:
            return None
        if job_id in self._cut_short:
            raise not_modelled("the guard duplicate_of_cancelled_job")
        if job is not None:
            job.keep = max(job.keep, from_proto(spec.keep_finished))
        if job is None or job.state not in (READY, DELAYED) or spec.on_repeat != ON_REPEAT_REPLACE:
            return job_id
        self.delete(job, OUTCOME_REPLACED, successor_job_id=self._ids + 1)
        self._replaced = job
        return None

    def _awaits_same(self, job: Stored, spec: Any) -> bool:
        """Whether a job stops this one although its window has ended."""
        chosen = any(one.dedup_scope or one.HasField("dedup_window") for one in (job.spec, spec))
        window = from_proto(self.queue(job.queue).options.dedup_window) or DEFAULT_WINDOW_S
        if chosen or window < DEFAULT_WINDOW_S or spec.on_repeat == ON_REPEAT_REPLACE:
            return False
        waits = not job.token and job.ends_at == ENDLESS
        is_earlier = self.now + max(self._delay_of(spec), 0) < job.ready_at - 5
        return waits and not is_earlier and _content(spec) == _content(job.spec)

    def add(self, name: str, spec: Any) -> int:
        """Follows repeated(). Returns the id of the new job."""
        queue = self.queue(name)
        self._ids += 1
        priority = spec.priority if spec.HasField("priority") else DEFAULT_PRIORITY
        lease = from_proto(spec.lease) or from_proto(queue.options.default_lease)
        job = Stored(self._ids, name, spec, priority, lease or DEFAULT_LEASE_S, self.now)
        ttl = from_proto(spec.ttl) or from_proto(queue.options.ttl)
        if 0 < ttl <= self._delay_of(spec):
            raise not_modelled("the guard delay_beyond_ttl")
        job.ends_at = self.now + ttl if ttl else ENDLESS
        job.keep = max(from_proto(spec.keep_finished), self._replaced.keep if self._replaced else 0)
        self._delay(job)
        self.jobs[job.id] = job
        queue.enqueued += 1
        if job.state == READY and spec.group not in queue.groups.turns:
            queue.groups.update_turns(self.of(name), self.now)
        if spec.dedup_key:
            window = from_proto(spec.dedup_window) or from_proto(queue.options.dedup_window)
            if spec.dedup_scope in (SCOPE_WAITING, SCOPE_DONE):
                window = ENDLESS
            queue.dedup[spec.dedup_key] = (job.id, self.now + (window or DEFAULT_WINDOW_S))
        return job.id

    def _delay_of(self, spec: Any) -> float:
        delay = from_proto(spec.delay)
        if spec.HasField("run_at"):
            delay = self.own_time(from_proto(spec.run_at)) - self.now
        return min(delay, from_proto(spec.max_delay) or ENDLESS)

    def _delay(self, job: Stored) -> None:
        spec, delay = job.spec, self._delay_of(job.spec)
        if longest := from_proto(spec.max_delay):
            job.created_at = (self._replaced or job).created_at
            delay = min(delay, job.created_at + longest - self.now)
        self.wait(job, delay)

    def reserve(self, queues: Any, max_jobs: int, lease: float) -> list[Stored]:
        """lease: 0 leaves each job its own."""
        known = [name for name in queues if name in self.queues]
        names = [name for name in known if self.queues[name].paused_until <= self.now]
        taken: list[Stored] = []
        run: list[Stored] = []
        while len(taken) < max_jobs:
            job = self._next_of_run(run) if run else None
            if job is None:
                job, run = self._next_job(names), []
            if job is None:
                break
            queue = self.queues[job.queue]
            queue.bucket.take(queue.options.max_rate, self.now)
            queue.groups.hand_out(job.spec.group, self.now)
            taken.append(job)
            run.append(job)
            if job.spec.dedup_scope == SCOPE_WAITING:
                self._free_key(job)
            job.state = RESERVED
            job.lease = lease or job.lease
            job.lease_ends = self.now + job.lease
            job.token += 1
            job.attempts += 1
            job.started_at, job.progress = self.now, None
            if job.first_started_at is None:
                job.first_started_at = self.now
        return taken

    def _next_job(self, names: list[str]) -> Stored | None:
        open_ = filter(self._admits, names)
        first = [self.queues[name].groups.next_job(self.of(name), self.now) for name in open_]
        return min(filter(None, first), key=lambda job: (job.priority, job.id), default=None)

    def _next_of_run(self, run: list[Stored]) -> Stored | None:
        name = run[0].queue
        if not self._admits(name):
            return None
        return self.queues[name].groups.next_of_run(self.of(name), self.now, run)

    def _admits(self, name: str) -> bool:
        """Whether the queue's hold, max_reserved and max_rate allow a hand-out."""
        queue = self.queue(name)
        rate, most = queue.options.max_rate, queue.options.max_reserved
        if queue.held_until > self.now or (most and len(self.of(name, RESERVED)) >= most):
            return False
        return queue.bucket.allows(rate, self.now)

    def hold_group(self, job: Stored, duration: float) -> None:
        """After its release. A job without a group waits itself."""
        end = self.now + duration
        if job.spec.group:
            holds = self.queue(job.queue).groups.holds
            holds[job.spec.group] = max(holds.get(job.spec.group, 0.0), end)
        elif job.state != BURIED and job.ready_at < end:
            self.wait(job, duration)

    def _free_key(self, job: Stored) -> None:
        dedup = self.queue(job.queue).dedup
        if dedup.get(job.spec.dedup_key) == (job.id, ENDLESS):
            del dedup[job.spec.dedup_key]

    def _end_window(self, job: Stored) -> None:
        """Frees a key without a scope."""
        dedup = self.queue(job.queue).dedup
        if not job.spec.dedup_scope and dedup.get(job.spec.dedup_key, (0,))[0] == job.id:
            del dedup[job.spec.dedup_key]

    def pass_key(self, job: Stored, follow_up: Any) -> None:
        """Lets a follow-up take the key of its job, which is done."""
        own, spec = job.spec, follow_up.job
        is_copy = _content(spec) == _content(own)
        waits = from_proto(spec.delay) or spec.HasField("run_at")
        has_key = (follow_up.queue, spec.dedup_key) == (job.queue, own.dedup_key)
        if has_key and not follow_up.join_batch and (waits or not is_copy):
            self._end_window(job)

    def wait(self, job: Stored, delay: float) -> None:
        job.state, job.ready_at = (DELAYED, self.now + delay) if delay > 0 else (READY, self.now)

    def fail(self, job: Stored, delay: float | None = None) -> None:
        """delay: None leaves it to the queue's policy."""
        options = self.queue(job.queue).options
        policy = options.retry_policy if options.HasField("retry_policy") else self.default_retry
        job.failures += 1
        if policy.max_attempts and job.failures >= policy.max_attempts:
            self.bury(job, ATTEMPTS_EXHAUSTED)
            return
        if delay is None:
            growth = (policy.multiplier_percent or 200) / 100
            longest = from_proto(policy.backoff_max) or 86400.0
            delay = min(longest, from_proto(policy.backoff_min) * growth ** (job.failures - 1))
        self.wait(job, delay)

    def record(self, job: Stored, cause: int, report: Any) -> None:
        """Keeps the first record and the last four."""
        records = job.failure_records
        number = records[-1]["number"] + 1 if records else 1
        record = {part.name: text for part, text in report.ListFields()}
        record.update(number=number, cause=cause, time=to_proto(self.now), attempt=job.attempts)
        records.append(record)
        del records[1:-4]

    def bury(self, job: Stored, reason: int = BY_WORKER) -> None:
        job.state, job.buried_reason, job.buried_at = BURIED, reason, self.now
        self._free_key(job)
        job.failed_in = job.batch or job.failed_in
        self._leave_batch(job, "failed")
        options = self.queue(job.queue).options
        stops_group = job.spec.group and options.group_failure == GROUP_FAILURE_STOP
        stays = reason == BY_WORKER or stops_group
        if (target := options.dead_letter_queue) and not stays and "origin" not in job.facts:
            self._send_letter(job, target)

    def _send_letter(self, job: Stored, target: str) -> None:
        origin = {
            "queue": job.queue,
            "job_id": job.id,
            "create_time": to_proto(job.created_at),
            "leave_time": to_proto(self.now),
            "reason": job.buried_reason,
            "attempts": job.attempts,
            "failures": job.failures,
        }
        spec = messages.JobSpec(
            body=job.spec.body,
            attributes=dict(job.spec.attributes),
            typed_attributes=job.spec.typed_attributes,
            group=job.spec.group,
            priority=job.priority,
            lease=to_proto(job.lease),
        )
        facts = {**job.facts, "origin": origin}
        self.outbox.append(OutboxEntry(target, spec, None, facts, list(job.failure_records)))
        if not job.spec.dedup_scope:
            self.lettered.add(job.id)
        self.delete(job, OUTCOME_DEAD_LETTER, target_queue=target)

    def _leave_batch(self, job: Stored, end: str) -> None:
        if job.batch is not None:
            job.batch.leave(end)
            job.batch = None

    def kick(self, job: Stored) -> None:
        if job.state == BURIED:
            others = self.of(job.queue, READY, DELAYED, RESERVED)
            if (key := job.spec.dedup_key) and any(one.spec.dedup_key == key for one in others):
                raise not_modelled("the guard kick_doubles_job")
            if job.failed_in is not None and job.failed_in.rejoin():
                job.batch, job.failed_in = job.failed_in, None
            job.attempts = job.failures = job.buried_reason = 0
            job.ends_at = job.ends_at if job.ends_at > self.now else ENDLESS
        job.state = READY

    def expire(self, job: Stored) -> None:
        """Ends a lease: that is a failure."""
        self.queue(job.queue).timeouts += 1
        message = "the worker did not settle or touch the job in time"
        self.record(job, CAUSE_LEASE_EXPIRED, messages.FailureReport(message=message))
        self.fail(job)

    def delete(self, job: Stored, outcome: int = OUTCOME_CANCELLED, **end: Any) -> None:
        """end: further fields of its JobEnd."""
        self._leave_batch(job, _MEMBER_ENDS.get(outcome, "cancelled"))
        if outcome in (OUTCOME_CANCELLED, OUTCOME_PURGED, OUTCOME_EXPIRED):
            if not job.token:
                self._end_window(job)
            elif not job.spec.dedup_scope:
                self._cut_short.add(job.id)
        options = self.queue(job.queue).options
        self.history.finish(job, {"outcome": outcome, **end}, options, self.now)
        del self.jobs[job.id]
        self.queue(job.queue).deleted += 1

    def advance(self, duration: float) -> None:
        """Moves the clock. On the way, delays, leases and ttls end in their order."""
        end = self.now + duration
        while True:
            times = [self._next_change(job) for job in self.jobs.values()]
            self.now = min([one for one in times if one <= end], default=end)
            due = [job for job in self.jobs.values() if self._next_change(job) <= self.now]
            self.update_turns()
            for job in due:
                self._change(job)
            self.deliver()
            if not due:
                return

    def _next_change(self, job: Stored) -> float:
        if job.state == RESERVED:
            return job.lease_ends
        if job.state == BURIED:
            return ENDLESS
        return min(job.ends_at, job.ready_at if job.state == DELAYED else ENDLESS)

    def _change(self, job: Stored) -> None:
        if job.state == RESERVED:
            self.expire(job)
        elif job.ends_at > self.now:
            job.state = READY
        else:
            self._end_ttl(job)

    def _end_ttl(self, job: Stored) -> None:
        queue = self.queue(job.queue)
        queue.expired += 1
        if queue.options.expiry_action == 2:
            self.delete(job, OUTCOME_EXPIRED)
        else:
            self.bury(job, EXPIRED)
