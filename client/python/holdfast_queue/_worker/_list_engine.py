"""The engine of a worker that has handlers for many jobs.

Each such queue has a lane: a feed, a collector and a settler. The credits of a Work stream count
for all its queues, so only a separate stream can ask for a hundred jobs of one queue without
hoarding those of another. The lanes and the queues with single handlers take turns at the slots.
"""

from __future__ import annotations

import asyncio
import functools
import threading
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Callable

from .._client._client import Client
from .._job._failures import log_failure
from .._job._job import Job, from_message
from .._job._outcomes import HandlerCancelled, Outcome, Skip, Verdict, verdict_of
from .._model import _real_time as time
from .._model._durations import from_proto
from .._model._errors import HoldfastError
from .._model._events import Event
from ._collector import RETURNED, Collector
from ._engine import Engine, Run
from ._feed import Feed, Feeds
from ._job_list import JobList, is_cancelled_alone
from ._policies import Retries
from ._policy_watch import PolicyWatch
from ._runs import Runs, granted_at
from ._settler import Settler

_HURRIED_S = 0.1  # long enough for a backlog to arrive
_REREAD_S = 2.0  # A failed call keeps its slot meanwhile.
_NEVER = float("inf")


@dataclass
class _Lane:
    collector: Collector
    settler: Settler
    policy: PolicyWatch
    wakes_at: float = _NEVER
    cancel_timer: Callable[[], None] = lambda: None

    def refresh_policy(self) -> bool:
        """Returns whether calls may be formed now. Calls of one job need no policy."""
        return self.collector.rules.max_jobs == 1 or self.policy.refresh()


def _share_of(job: Job, call: JobList, verdict: Verdict, retries: Retries | None) -> Verdict | None:
    """What a call's verdict means for one job. None: only another run, alone, can save the job."""
    if len(call.jobs) == 1 or verdict.kind not in ("failed", "buried"):
        return verdict
    # A last attempt shares a call only if the policy has changed since the call was formed.
    if retries is None or retries.policy is None or retries.is_last(job.failures, job._losses):
        return None
    if verdict.kind == "buried":
        if not retries.is_limited:
            return None
        verdict = Verdict("failed", 0.0, verdict.error)
    if retries.runs_go_on and job.group is not None and verdict.delay is None:
        verdict = Verdict("failed", 0.0, verdict.error)  # Later jobs would pass it in a backoff.
    wait = call.waits.get(job.failures, _NEVER) if verdict.delay is None else verdict.delay
    # The margin covers the jitter, the release and the next hand-out.
    return None if job._expires_at < time.monotonic() + 2 * wait + 1 else verdict


@dataclass
class _Receiver:
    """What the feed of one lane calls."""

    engine: ListEngine
    lane: _Lane

    def wanted(self) -> tuple[int, list[str]]:
        return self.engine.wanted_by(self.lane), []

    def health(self) -> tuple[int, bool]:
        return self.engine.health()

    def take(self, jobs: list[Any]) -> None:
        self.engine.collect(self.lane, jobs)

    def leases(self) -> list[tuple[int, int]]:
        return self.engine.leases()

    def cancel(self, key: tuple[int, int], lease_continues: bool) -> None:
        self.engine.cancel(key, lease_continues)

    def tell(self, event: Event) -> None:
        if event.kind == "connected" and self.lane.policy.retries is None:
            self.lane.refresh_policy()  # Its warnings should not wait for the first job.
        self.engine.tell(event)

    def fail(self, error: HoldfastError) -> None:
        self.engine.fail(error)


class ListEngine(Engine):
    """An Engine whose running jobs include a JobList for each call."""

    def _open_feed(self, client: Client) -> Feeds:
        self._lanes: dict[str, _Lane] = {}
        self._hurries = False
        lock, feeds = threading.RLock(), []  # One feed's thread may top up all of them.
        feed = functools.partial(
            Feed, client._calls, close_on_drain=not self._options.release_on_disconnect, lock=lock
        )
        for queue, rules in self._handlers.collected.items():
            runs = Runs(client._calls, self._changed, lambda _: None, self._after_question)
            settler = self._add_settler(client)
            policy = PolicyWatch(queue, settler.policies, self._warnings, self._go_on)
            lane = self._lanes[queue] = _Lane(Collector(rules, runs), settler, policy)
            feeds.append(feed(_Receiver(self, lane), self._subscription([queue])))
        if others := [queue for queue in self._handlers.queues if queue not in self._lanes]:
            feeds.append(self._own_feed(client, others, lock))
        self._turns: deque[_Lane | None] = deque([None, *self._lanes.values()])
        return Feeds(feeds)

    def hurry(self) -> None:
        self._hurries = True
        self._go_on()

    # --- Credits. A feed may always hold one slot's worth, so that it gets its turn.

    def wanted(self) -> tuple[int, list[str]]:
        with self._lock:
            wanted, skipped = super().wanted()
            if self._is_late():
                return wanted, skipped
            calls = sum(lane.collector.calls for lane in self._lanes.values())
            return wanted + max(calls + 1 - self.slots, 0), skipped

    def wanted_by(self, lane: _Lane) -> int:
        collector, size = lane.collector, lane.collector.rules.max_jobs
        with self._lock:
            if self._is_late():
                return 0
            slots = max(self.slots - len(self._running) + collector.calls, 1)
            unsettled = max(lane.settler.open + len(collector.parked) - slots * size, 0)
            room = collector.room(slots) + self._options.prefetch - unsettled
            # Credits cannot be taken back, and the next jobs may all have to run alone.
            return min(room, max(2 * size, slots))

    def _is_late(self) -> bool:
        return self._closed is not None or self.slots == 0

    # --- Collecting.

    def collect(self, lane: _Lane, jobs: list[Any]) -> None:
        for message in jobs:
            job = from_message(message, self._codec, self._report_progress)
            job._losses = message.losses
            job._on_unsent_log = self._on_unsent_log
            if message.HasField("expire_time"):
                ttl_left = from_proto(message.expire_time) - granted_at(message)
                job._expires_at = time.monotonic() + ttl_left
            with self._lock:
                self._leases.add(job, message)
                if self._is_late() or lane.collector.runs.add(job, message) == "return":
                    self._settle(job, RETURNED)
                else:
                    lane.collector.add(job)
        self._go_on()

    def _next(self) -> Job | None:
        if len(self._running) >= self.slots:
            return None
        for _ in range(len(self._turns)):
            lane = self._turns[0]
            self._turns.rotate(-1)
            if (job := super()._next() if lane is None else self._next_call(lane)) is not None:
                return job
        return None

    def _next_call(self, lane: _Lane) -> JobList | None:
        collector = lane.collector
        if collector.is_empty or not lane.refresh_policy():
            return None
        collector.follow(lane.policy.retries)
        wait_less = max(collector.rules.max_wait - _HURRIED_S, 0) if self._hurries else 0
        call = collector.next_call(wait_less)
        if call is None and collector.due < lane.wakes_at:
            lane.cancel_timer()
            lane.wakes_at, delay = collector.due, collector.due - time.monotonic()
            lane.cancel_timer = self._leases.call_later(delay, lambda: self._wake(lane))
        return call

    def _wake(self, lane: _Lane) -> None:
        with self._lock:
            lane.wakes_at = _NEVER
        self._go_on()

    def _after_question(self) -> None:
        """The worker has learnt whether a queue has group_runs."""
        with self._lock:
            for lane in self._lanes.values():
                self._send(lane.collector.unpark())
        self._go_on()

    def _give_back_waiting(self) -> None:
        super()._give_back_waiting()
        with self._lock:
            for lane in self._lanes.values():
                self._send((job, RETURNED) for job in lane.collector.clear())

    # --- Jobs that end early.

    def _on_lost(self, job: Job) -> None:
        if (lane := self._lanes.get(job.queue)) is not None:
            with self._lock:
                lane.collector.remove(job)
                lane.collector.parked.pop(job, None)
            self._mark(lane, job)
        super()._on_lost(job)

    def _on_cancel(self, job: Job) -> None:
        if (lane := self._lanes.get(job.queue)) is None:
            super()._on_cancel(job)
            return
        with self._lock:
            job._cancel_requested = True
            if lane.collector.remove(job):
                self._settle(job, RETURNED)
        self._mark(lane, job)

    def _mark(self, lane: _Lane, job: Job) -> None:
        """Cancels a running job, and its call if no other job is left in it."""
        with self._lock:
            call = lane.collector.running.get(job)
            if call is None:
                return
            job.cancelled.set()
            run = self._running.get(call.key)
        if run is not None and all(one.cancelled.is_set() for one in call.jobs):
            self._interrupt(run, "cancel")

    # --- The end of a call.

    def _on_end(self, job: Job, error: BaseException | None) -> None:
        end = functools.partial(super()._on_end, job, error)
        if error is None:
            end()
        else:
            self._ask_first(job, end)

    def _abandon(self, run: Run) -> None:
        self._ask_first(run.job, functools.partial(super()._abandon, run))

    def _ask_first(self, call: Job, then: Callable[[], None]) -> None:
        """Finds out whether a shared failure would end its jobs. The caller must not block."""
        if not isinstance(call, JobList) or len(call.jobs) == 1 or call._ended:
            then()
            return

        def ask() -> None:
            policy = self._lanes[call.queue].policy
            policy.read(_REREAD_S)
            if (retries := policy.retries) is not None:  # It may call the program's backoff.
                mortal = {job.failures for job in call.jobs if job._expires_at < _NEVER}
                call.waits = {failures: retries.wait(failures) for failures in mortal}
            then()

        try:
            threading.Thread(target=ask, name="holdfast-policy", daemon=True).start()
        except RuntimeError:  # The system has no thread left.
            then()

    def _settle(self, job: Job, verdict: Verdict) -> None:
        if not isinstance(job, JobList):
            super()._settle(job, verdict)
            return
        job._ended = True
        lane = self._lanes[job.queue]
        collector = lane.collector
        overtaking, again = collector.end(job, verdict).union(job.left_out()), []
        shares = {one: _share_of(one, job, verdict, lane.policy.retries) for one in job.jobs}
        # A run stays together, because an earlier job's failure would send the later ones back.
        repeated = {one.group for one in job.jobs if one._follows and shares[one] is None}
        for one in filter(self._leases.holds, job.jobs):
            own = RETURNED if one in overtaking else self._own_verdict(one, job, verdict)
            if own is not None:
                collector.parked[one] = own
            elif (share := shares[one]) is not None and one.group not in repeated:
                collector.parked[one] = share
                one._was_logged = job._was_logged and len(job.jobs) == 1
                if share.kind != verdict.kind:
                    collector.suspect(one)
            elif self._is_late() or one._cancel_requested or self._leases.was_overdue(one):
                collector.parked[one] = RETURNED
            elif self._leases.replace(fresh := one._again()):
                collector.runs.replace(one, fresh)
                again.append(fresh)
        collector.run_alone(again)
        self._send(collector.unpark())
        if again and not job._was_logged and (error := verdict.error) is not None:
            # The program's log handlers must not run under the lock.
            self._leases.call_later(0, lambda: log_failure(job, error, with_stack=True))

    def _own_verdict(self, job: Job, call: JobList, shared: Verdict) -> Verdict | None:
        """None: the verdict of the call applies."""
        error = job._failure
        if isinstance(error, Skip) and self._leases.was_overdue(job):
            return RETURNED
        if isinstance(error, Skip):  # A failed call has dropped its follow-ups, so it runs again.
            return shared if shared.kind == "done" else None
        if error is not None:
            is_stopped = shared.kind == "returned" and not isinstance(shared.error, Outcome)
            return verdict_of(error, stopping=is_stopped)
        if not job.cancelled.is_set():
            return None
        gave_up = isinstance(shared.error, (HandlerCancelled, asyncio.CancelledError))
        if (shared.kind == "done" or gave_up) and self._leases.was_overdue(job):
            return RETURNED
        if shared.kind == "done" and is_cancelled_alone(job, call):
            error = HandlerCancelled("the handler returned after this job was cancelled")
            return verdict_of(error, stopping=False)
        return None

    def _send(self, verdicts: Iterable[tuple[Job, Verdict]]) -> None:
        for job, verdict in verdicts:
            self._settle(job, verdict)

    def _settler_of(self, job: Job) -> Settler:
        lane = self._lanes.get(job.queue)
        return self._settler if lane is None else lane.settler

    def _continue_run(self, job: Job, deleted: bool) -> None:
        if (lane := self._lanes.get(job.queue)) is None:
            super()._continue_run(job, deleted)
        elif job.group is not None:
            with self._lock:
                self._send(lane.collector.leave_run(job, deleted))

    def _on_progress(self) -> None:
        self._start_waiting()  # The next jobs of a run may be free.
        self.feed.top_up()
