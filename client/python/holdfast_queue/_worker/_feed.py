"""Keeps one Work stream open, at whichever node serves, and asks it for as many jobs as fit.

connect ──answer──▶ in use ──broken──▶ pause ──▶ connect at the next node
                      │ the node is about to stop, or silent
                      └─▶ the next stream opens at another node before this one ends

The stream of a single queue moves to the leader that a node names. It stops pushing first, so the
next one keeps the order and the number of the jobs.

When a stream has broken, its reader reports the leases that arrived, and the other jobs return.
"""

from __future__ import annotations

import functools
import logging
import threading
from collections.abc import Sequence
from typing import Any, Callable, Protocol

from .._model import _real_time as time
from .._model._errors import LASTING_CODES, HoldfastError
from .._model._events import Event
from .._model._forks import jitter
from .._model._warnings import REJECTED
from .._transport._calls import Calls
from .._transport._link import Link
from .._transport._link_calls import LinkCalls
from .._transport._link_watch import LinkWatch
from .._transport._routes import Routes, ask, asking_for_hint
from ._lease_reports import LeaseReports

log = logging.getLogger("holdfast_queue")

_PAUSE_MIN_S = 0.05
_PAUSE_MAX_S = 1.0
_WARN_S = 60.0  # between two warnings about foreign responses in one outage
_STOP_S = 2.0  # for the server to confirm that no more jobs follow
_CLOSE_S = 0.5
_FOLLOW_S = 0.25
_ASK_LEADER_S = 1.0  # at most so often, and only while jobs come
_LARGE_BODY_BYTES = 256 << 10


class Receiver(Protocol):
    """What the worker does with what comes. Called from the threads of a Feed."""

    def wanted(self) -> tuple[int, list[str]]:
        """How many more jobs fit, with none on their way, and the queues to take none from."""

    def health(self) -> tuple[int, bool]:
        """The number of abandoned handlers, and whether the worker is stuck."""

    def take(self, jobs: list[Any]) -> None: ...

    def leases(self) -> list[tuple[int, int]]:
        """The id and token of each job that it has taken, unless its lease has certainly ended."""

    def cancel(self, key: tuple[int, int], lease_continues: bool) -> None: ...

    def tell(self, event: Event) -> None: ...

    def fail(self, error: HoldfastError) -> None:
        """An error that no retry mends. No more jobs follow."""


class Feed:
    """Thread-safe. Calls its receiver while it holds its lock. Only `take` may call back."""

    def __init__(
        self,
        calls: Calls,
        receiver: Receiver,
        subscribe: dict[str, Any],
        close_on_drain: bool,
        lock: threading.RLock | None = None,
        *,
        add_settlements: Callable[[], None] = lambda: None,
    ) -> None:
        """lock: for feeds that share one. add_settlements: called before credits are sent."""
        self._add_settlements = add_settlements
        # If a stream's end releases jobs, it needs gRPC, which responds to pings without the GIL.
        self._tries_socket = close_on_drain
        self._calls = calls
        self._nodes = nodes = calls.nodes
        self._receiver = receiver
        self._subscribe = subscribe
        self._reports = LeaseReports(calls, subscribe["queues"])
        self._close_on_drain = close_on_drain
        self._lock = lock or threading.RLock()
        self._link: Link | None = None  # the one in use
        # Those that have not ended. Each event is set after the link's report has started.
        self._links: dict[Link, threading.Event] = {}
        self._stopping = threading.Event()
        self._quiet = threading.Event()  # no more jobs follow
        self._failures = 0
        self._warn_at = 0.0
        self._taken = 0  # responses with jobs
        self._follows = False  # whether the thread that follows the leader has started
        # A stream whose end releases the running jobs stays where it is.
        moves = close_on_drain and len(subscribe["queues"]) == 1
        self._routes = nodes.routes if moves else None
        self._queue: str = subscribe["queues"][0] if moves else ""
        self.link_calls = LinkCalls(nodes, lambda: self._link, follows_leader=moves)
        self._watch = LinkWatch(
            nodes, lambda: self._link, self._leave_silent, keeps_leases=close_on_drain
        )

    @property
    def node(self) -> str:
        """The node that sends jobs, or "" if there is none at the moment."""
        link = self._link
        return link.node.endpoint if link is not None and link.answered else ""

    def start(self) -> None:
        self._start_link()
        if len(self._nodes) > 1 or self._nodes.current.watch.is_name:
            self._watch.start()

    def _start_link(self) -> None:
        threading.Thread(target=self._run, name="holdfast-work", daemon=True).start()

    def top_up(self) -> None:
        """Sends the settlements that wait, credits for the jobs that fit, and a new health."""
        with self._lock:
            self._add_settlements()
            if (link := self._link) is None:
                return
            link.report(self._receiver.health())
            # stop() cancels a link whose node has not responded, which would strand a pushed job.
            if link.answered and not self._stopping.is_set():
                self._add_credits(link)
        link.flush()

    def _add_credits(self, link: Link) -> None:
        wanted, skipped = self._receiver.wanted()
        link.skip(skipped)
        if (more := wanted - link.credits) > 0:
            link.credits += more
            link.add_credits(more)

    def stop(self, timeout: float = _STOP_S) -> None:
        """Wants no more jobs. Returns when none can follow, or after the timeout."""
        self._watch.stop()
        with self._lock:
            self._stopping.set()
            link = self._link
            if link is None:
                return
            if not link.answered:
                link.cancel()
                return
            link.stop_pushing()
        self._quiet.wait(timeout)

    def close(self, timeout: float = _CLOSE_S) -> None:
        """Ends the streams. A server that does not answer does not hold it up."""
        self._stopping.set()
        self._watch.stop()
        with self._lock:
            links = dict(self._links)
        for link in links:
            link.close()
        for link in links:
            if not link.ended.wait(timeout):
                link.cancel()
        deadline = time.monotonic() + timeout
        for is_over in links.values():
            is_over.wait(max(deadline - time.monotonic(), 0))
        self._reports.wait(max(deadline - time.monotonic(), 0))

    def _run(self) -> None:
        try:
            self._keep_linked()
        except Exception as error:  # Otherwise the worker would look healthy, without a stream.
            log.exception("the worker's stream has ended with an unexpected error")
            self._receiver.fail(HoldfastError(repr(error), reason="INTERNAL_ERROR"))

    def _keep_linked(self) -> None:
        while not self._stopping.is_set():
            leader = self._routes.find(self._queue) if self._routes else None
            metadata = asking_for_hint(self._queue)
            link = Link(leader or self._nodes.current, self._calls, metadata)
            with self._lock:
                if self._stopping.is_set():
                    return
                self._link = link
                self._links[link] = threading.Event()
                link.report(self._receiver.health())
            error = link.read(
                self._subscribe,
                functools.partial(self._on_response, link),
                tries_socket=self._tries_socket,
            )
            self._tries_socket &= not link.may_have_met_size_limit
            if link.stream_key and error.code != "OK":
                link.cancel()
                self._reports.start(link, self._receiver.leases())
            with self._lock:
                self._links.pop(link).set()
                if self._link is not link:
                    return  # another thread has the next one
                self._link = None
                self._quiet.set()
            if self._stopping.is_set():
                return
            if leader is not None:  # The configured endpoints decide whether the error counts.
                self._nodes.move_from(leader)
                continue
            # The server ends a stream when its token expires. The next one may have a fresh token.
            expired = link.answered and error.code == "UNAUTHENTICATED"
            if (error.code in LASTING_CODES and not expired) or error.reason == REJECTED:
                self._receiver.fail(error)
                return
            self._after(link, error)

    def _after(self, link: Link, error: HoldfastError) -> None:
        """Moves on to the next node; when all have been tried, there is a pause."""
        if link.answered:
            self._failures, self._warn_at = 0, 0.0
        if error._is_foreign and time.monotonic() >= self._warn_at:
            self._warn_at = time.monotonic() + _WARN_S
            if self._failures:  # The first failure is logged as an event.
                log.warning(error.args[0])
        if self._failures == 0:
            message = f"{link.node.endpoint} sends no more jobs: {error.args[0]}"
            event = Event("disconnected", message, node=link.node.endpoint, error=error)
            self._receiver.tell(event)
        self._failures += 1
        self._nodes.move_from(link.node)
        rounds, rest = divmod(self._failures, len(self._nodes))
        if rest == 0:
            pause = min(_PAUSE_MIN_S * 2 ** min(rounds - 1, 10), _PAUSE_MAX_S)
            self._stopping.wait(max(pause * jitter.uniform(0.75, 1.25), error.retry_after))

    def _on_response(self, link: Link, response: Any) -> None:
        if response.warnings:
            self._calls.warnings.receive(response.warnings)
        if response.HasField("window"):
            link.stream_key = response.window.stream_key
            link.answered = True
            message = f"{link.node.endpoint} sends jobs"
            self._receiver.tell(Event("connected", message, node=link.node.endpoint))
            self._begin_to_follow(link)
            self.top_up()
        with self._lock:
            if response.jobs:
                self._taken += 1
                link.credits -= len(response.jobs)
                self._receiver.take(list(response.jobs))
        if link.has_socket and response.jobs and len(response.jobs[0].body) >= _LARGE_BODY_BYTES:
            self._leave_socket(link)
        if response.results:
            self.top_up()
        for cancelled in response.cancelled:
            key = (cancelled.lease.job_id, cancelled.lease.token)
            self._receiver.cancel(key, cancelled.lease_continues)
        if response.pushing_stopped and link.follows and self._replace(link):
            link.close()
        elif response.pushing_stopped:
            self._quiet.set()
        if response.HasField("drain"):
            message = f"{link.node.endpoint} is about to stop"
            self._receiver.tell(Event("drain", message, node=link.node.endpoint))
            if self._replace(link) and self._close_on_drain:
                link.close()

    def _leave_socket(self, link: Link) -> None:
        """gRPC reads large jobs faster, because it does not wait for the GIL at each frame."""
        self._tries_socket = False
        if not link.follows:
            link.follows = True
            link.stop_pushing()

    def _replace(self, link: Link) -> bool:
        """Connects to another node, if there is one, while `link` goes on to its end."""
        with self._lock:
            if self._link is not link or self._stopping.is_set():
                return False
            if not link.follows:
                if not (self._nodes.can_leave(link.node) or link.is_left_behind):
                    return False
                self._nodes.move_from(link.node)
            self._link = None
            self._start_link()
            return True

    def _begin_to_follow(self, link: Link) -> None:
        routes, hint = self._routes, link.hint
        if routes is None or hint is None:
            return
        routes.learn(self._queue, hint)
        with self._lock:
            already, self._follows = self._follows, True
        if already:
            return
        threading.Thread(
            target=self._follow, args=(routes,), name="holdfast-follow", daemon=True
        ).start()
        if len(self._nodes) == 1 and not self._nodes.current.watch.is_name:
            self._watch.start()

    def _follow(self, routes: Routes) -> None:
        taken, ask_at = 0, time.monotonic() + _ASK_LEADER_S
        while not self._stopping.wait(_FOLLOW_S):
            link = self._link
            if link is None or not link.answered or link.follows:
                continue
            routes.keep(link.node)
            leader = routes.find(self._queue)
            if leader is not None and leader.endpoint != link.node.endpoint:
                link.follows = True
                link.stop_pushing()
            elif taken != self._taken and time.monotonic() >= ask_at:
                taken, ask_at = self._taken, time.monotonic() + _ASK_LEADER_S
                if hint := ask(link.node, self._queue):
                    routes.learn(self._queue, hint)

    def _leave_silent(self, link: Link) -> None:
        link.follows = False  # It will not confirm that it has stopped pushing.
        if self._replace(link):
            endpoint = link.node.endpoint
            self._receiver.tell(Event("disconnected", f"{endpoint} is silent", node=endpoint))
            # Jobs that it has sent by now would come too late to be run.
            link.cancel()


class Feeds:
    """Several feeds as one. Together, they take no longer to end than one does."""

    def __init__(self, feeds: Sequence[Feed | Feeds]) -> None:
        self._feeds = feeds

    @property
    def node(self) -> str:
        nodes = [feed.node for feed in self._feeds]
        return nodes[0] if all(nodes) else ""

    def start(self) -> None:
        for feed in self._feeds:
            feed.start()

    def top_up(self) -> None:
        for feed in self._feeds:
            feed.top_up()

    def stop(self, timeout: float = _STOP_S) -> None:
        deadline = time.monotonic() + timeout
        for feed in self._feeds:
            feed.stop(max(deadline - time.monotonic(), 0))

    def close(self, timeout: float = _CLOSE_S) -> None:
        deadline = time.monotonic() + timeout
        for feed in self._feeds:
            feed.close(max(deadline - time.monotonic(), 0))
