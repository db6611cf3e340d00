"""Brings the tasks of one kombu channel, and keeps their leases until they are settled.

Feed ──take──▶ (a countdown is checked first) ──▶ the channel ──settle──▶ Settler
         └──────────────────── Leases renews ────────────────────────────┘
"""

from __future__ import annotations

import functools
import logging
import queue
import threading
from typing import Any, Callable, NamedTuple, TypeVar

from .._client._client import Client
from .._job._identity import identity
from .._job._job import Job, from_message
from .._job._outcomes import Backoff, Verdict
from .._model import _real_time as time
from .._model._durations import to_proto
from .._model._errors import HoldfastError, from_status
from .._model._events import Event
from .._model._limits import CREDITS_MAX
from .._worker._blocked import Blocked
from .._worker._feed import Feed
from .._worker._leases import Leases
from .._worker._options import Options
from .._worker._settler import Settler
from ._revocations import CHECK_S, Revocations

log = logging.getLogger("holdfast_queue")

_UNSETTLED_MAX = 1000  # More cost credits, so that a slow cluster is not swamped.
_EARLY_S = 60.0  # Celery holds a task that is less early, as happens when clocks differ.
_RETRY_S = 0.5
_WARN_S = 60.0
_CLOSE_S = 15.0
_BACKOFF = Backoff(chosen=False)

Key = tuple[int, int]  # of a lease: the job's id and the token
T = TypeVar("T")


class Task(NamedTuple):
    key: Key
    queue: str
    body: bytes
    is_redelivered: bool


class News(NamedTuple):
    """revoked: ids that the worker must know before it gets the tasks.

    lost: tasks that other workers can get now. is_connected: None if that has not changed.
    error: nothing more follows.
    """

    tasks: tuple[Task, ...] = ()
    revoked: tuple[str, ...] = ()
    lost: tuple[Key, ...] = ()
    is_connected: bool | None = None
    error: HoldfastError | None = None


class TaskNotDone(Exception):
    """Gives a failure its text."""


class Intake:
    """Thread-safe. Only `get` and `close` wait for the cluster."""

    def __init__(
        self,
        client: Client,
        revocations: Revocations,
        on_news: Callable[[News], None],
        *,
        name: str,
        lease: float | None,
    ) -> None:
        self._client = client
        self._revocations = revocations
        self._on_news = on_news
        self._name = name
        self._lease = to_proto(lease) if lease else None
        self._held: dict[Key, Job] = {}  # They count towards the prefetch, even after a loss.
        self._prefetch = 0
        self._queues: list[str] = []
        self._feed: Feed | None = None
        self._fed_from: list[str] = []
        self._changing = threading.Lock()  # for the last two, and the next one
        self._has_started = False
        self._closed = threading.Event()
        self._chores: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
        self._leases = Leases(client._calls, self._on_lost, lambda job: None)
        options = Options(1, 0, lease, _BACKOFF, _CLOSE_S, False, None, name, False)
        self._settler = Settler(
            client._calls,
            options,
            self._on_settled,
            self._top_up,
            self._leases,
            blocked=Blocked(self.tell),
        )
        _start(self._do_chores)

    def subscribe(self, queues: list[str], prefetch: int) -> None:
        """Replaces the earlier call. prefetch: the limit of unsettled tasks, or 0 for none."""
        self._prefetch = min(prefetch or CREDITS_MAX, CREDITS_MAX)
        if queues != self._queues:
            self._queues = queues
            _start(self._replace_feed)
        self._top_up()

    def get(self, name: str) -> Task | None:
        jobs = self._client.call("Reserve", queues=[name], lease=self._lease).jobs
        return self._hold(jobs[0]) if jobs else None

    def settle(self, key: Key, kind: str, reason: str = "", delay: float | None = None) -> None:
        """kind: as in Verdict."""
        if (job := self._held.pop(key, None)) is not None and self._leases.holds(job):
            self._leases.settling(job)
            self._settler.settle(job, Verdict(kind, delay, TaskNotDone(reason) if reason else None))
        elif job is not None and kind == "done":
            self._chores.put(functools.partial(self._delete_late, job))
        self._top_up()

    def close(self, kind: str = "returned", reason: str = "") -> None:
        """Settles the remaining tasks in this way."""
        self._closed.set()
        self._queues = []
        self._replace_feed()
        for key in list(self._held):
            self.settle(key, kind, reason)
        if not self._settler.wait(_CLOSE_S):
            log.warning("could not settle %d tasks, so they may run again", self._settler.open)
        self._chores.put(None)
        self._leases.close()

    def _top_up(self) -> None:
        if (feed := self._feed) is not None:
            feed.top_up()
        else:
            self._settler.send_deletes()

    def _replace_feed(self) -> None:
        with self._changing:
            if self._feed is not None and self._fed_from != self._queues:
                self._feed.stop()
                self._feed.close()
                self._feed = None
                self._top_up()
            if self._queues and not self._has_started:
                self._begin()
            if self._feed is None and (queues := self._queues):
                self._open_feed(queues)

    def _open_feed(self, queues: list[str]) -> None:
        subscription = {"queues": queues, "lease": self._lease, "reports_leases": True}
        self._fed_from = queues
        self._feed = Feed(
            self._client._calls,
            self,
            {**subscription, "worker": identity(self._name)},
            close_on_drain=True,
            add_settlements=self._settler.send_deletes,
        )
        self._settler.link_calls = self._feed.link_calls
        self._feed.start()

    def _begin(self) -> None:
        self._has_started = True
        recent = self._insist(self._revocations.recent, "read the revocations and take tasks")
        self._on_news(News(revoked=tuple(recent or ())))
        _start(lambda: self._revocations.sweep(self._closed))

    def _insist(self, function: Callable[[], T], what: str) -> T | None:
        """Repeats a call through an outage. None: the intake has ended."""
        warn_at = 0.0
        while not self._closed.is_set():
            try:
                return function()
            except HoldfastError as error:
                if not error.retryable:
                    self._closed.set()
                    self.fail(error)
                elif time.monotonic() >= warn_at:
                    warn_at = time.monotonic() + _WARN_S
                    log.warning("cannot %s yet: %s", what, error)
            self._closed.wait(_RETRY_S)
        return None

    def _hold(self, message: Any) -> Task:
        job = from_message(message, self._client.codec, self._client._report_progress)
        self._leases.add(job, message)
        self._held[job.key] = job
        return Task(job.key, message.queue, message.body, message.attempts > 1)

    def _do_chores(self) -> None:
        for chore in iter(self._chores.get, None):
            chore()

    def _await_node(self) -> None:
        self._insist(functools.partial(self._client.call, "GetNodeInfo"), "reach the cluster")
        self._on_news(News(is_connected=True))

    def _delete_late(self, job: Job) -> None:
        """A task that has run must not run again only because an outage outlasted its lease."""

        def delete() -> bool:
            lease = {"job_id": job.key[0], "token": job.key[1]}
            (result,) = self._client.call("Delete", leases=[lease], allow_late=True).results
            error = from_status(result.error) if result.HasField("error") else None
            if error is not None and error.retryable:
                raise error
            return error is None

        if not self._insist(delete, f"acknowledge task {_name_of(job)}"):
            log.warning("task %s was acknowledged too late, so it may run twice", _name_of(job))

    def _check(self, task: Task, message: Any) -> None:
        """For a task with a countdown, or one that has failed very often."""
        is_spent = message.failures >= _BACKOFF.max_attempts
        cover = functools.partial(self._revocations.cover, message)
        if is_spent and self._settler.policies.of(task.queue).is_spent(message.failures):
            self.settle(task.key, "failed", f"its {message.failures} attempts did not end")
        elif (is_revoked := self._insist(cover, "check whether a countdown is revoked")) is None:
            return
        elif (job := self._held.get(task.key)) is None or not self._leases.holds(job):
            self.settle(task.key, "returned")
        elif is_revoked:
            self._on_news(News((task,), (message.attributes["id"],)))
        elif (left := _eta_of(message) - time.time()) > _EARLY_S:
            self.settle(task.key, "returned", delay=min(left, CHECK_S))
        else:
            self._on_news(News((task,)))

    def _on_lost(self, job: Job) -> None:
        self._on_news(News(lost=(job.key,)))
        log.warning("task %s has lost its lease, so another worker may run it too", _name_of(job))

    def _on_settled(self, job: Job, verdict: Verdict, error: HoldfastError | None) -> None:
        if error is None:
            self._leases.remove(job)
            return
        self._leases.drop(job)
        if verdict.kind == "done":
            self._chores.put(functools.partial(self._delete_late, job))
        else:
            log.warning("could not settle task %s, so it may run again: %s", _name_of(job), error)

    # --- What the feed brings: see Receiver.

    def wanted(self) -> tuple[int, list[str]]:
        if self._closed.is_set():
            return 0, []
        return self._prefetch - len(self._held) - max(self._settler.open - _UNSETTLED_MAX, 0), []

    def take(self, jobs: list[Any]) -> None:
        tasks = []
        for message in jobs:
            task = self._hold(message)
            if task.queue not in self._queues:
                self.settle(task.key, "returned")
            elif "eta" in message.attributes or message.failures >= _BACKOFF.max_attempts:
                self._chores.put(functools.partial(self._check, task, message))
            else:
                tasks.append(task)
        if tasks:
            self._on_news(News(tuple(tasks)))

    def health(self) -> tuple[int, bool]:
        return 0, False

    def leases(self) -> list[Key]:
        return self._leases.unended()

    def cancel(self, key: Key, lease_continues: bool) -> None:
        if not lease_continues:
            self._leases.lost(key)

    def tell(self, event: Event) -> None:
        log.log(logging.WARNING if event.kind == "disconnected" else logging.INFO, event.message)
        if event.kind == "disconnected":  # The next stream's event may already have come.
            self._on_news(News(is_connected=False))
            _start(self._await_node)  # A chore may be waiting for a stopped shard.

    def fail(self, error: HoldfastError) -> None:
        self._on_news(News(error=error))


def _name_of(job: Job) -> object:
    return job.attributes.get("id", job.id)


def _eta_of(message: Any) -> float:
    eta = message.attributes.get("eta", "")
    return float(eta) if eta.isascii() and eta.isdigit() else 0.0


def _start(function: Callable[[], None]) -> None:
    threading.Thread(target=function, name="holdfast-intake", daemon=True).start()
