"""Watches jobs with long polls, at whatever node is in use. A poll holds no thread.

A server limits the calls of a connection. So polls have separate connections, and never hold
up the client's other calls.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import threading
from collections.abc import Iterator
from typing import Any, Callable

from .._model import _real_time as time
from .._model._durations import to_proto
from .._model._errors import HoldfastError, Unavailable, closed
from .._model._forks import jitter
from .._model._protocol import METHODS, Method, messages
from .._model._steps import Alarm, Step, Steps
from .._model._turns import TURN
from .._transport._calls import Calls
from .._transport._giving_up import Cause
from .._transport._grpc_use import using_grpc
from .._transport._nodes import Node
from .._transport._server_level import NODE_INFO
from .._transport._statuses import foreign, from_grpc
from ._wait import Wait

LATE_S = 2.0  # how much later than its timeout a wait may end, if no node answers
_POLLS_PER_CONNECTION = 5000
_CONNECTIONS_MAX = 20
_POLLS_MAX = _CONNECTIONS_MAX * _POLLS_PER_CONNECTION
_FIRST_POLL_S = 3.0  # Until a node has answered, it may be a silent one.
_POLL_S = 55.0  # Proxies commonly end a call after 60 s of silence.
_ANSWER_S = 5.0
_CROWD_S = 0.005  # Each open poll lengthens the time limits by this, or a crowd would miss them.
_OUTAGE_S = 300.0  # A wait without a timeout ends after so long without any answer.
_PAUSE_MIN_S = 0.05
_PAUSE_MAX_S = 1.0
_WAIT = METHODS["WaitForJob"]


def _metadata(node: Node) -> Any:
    try:
        return node.metadata
    except HoldfastError as error:
        return error


def _blocking(function: Callable[..., Any], *arguments: Any) -> Step:
    call = functools.partial(function, *arguments)
    return Step(call, lambda: asyncio.to_thread(call))


class Polls:
    """A Watcher. Thread-safe."""

    def __init__(self, calls: Calls, timeout: float, has_token_function: bool) -> None:
        """timeout: the client's."""
        self._nodes = calls.nodes
        self._timeout = timeout
        self._has_token_function = has_token_function
        # Reentrant, because the garbage collector may end a wait of a closed event loop anywhere.
        self._lock = threading.RLock()
        self._loads = [0] * _CONNECTIONS_MAX  # how many polls each connection has
        self._alarms: set[Alarm] = set()
        self._closed = False

    def now(self) -> float:
        return time.monotonic()

    def close(self) -> None:
        with self._lock:
            self._closed = True
            alarms = self._alarms.copy()
        for alarm in alarms:
            alarm.ring()

    def next(self, wait: Wait) -> Steps[Any]:
        give_up = wait.deadline if wait.seen else min(self.now() + self._timeout, wait.deadline)
        tries, cause = 0, Cause()
        with self._connection() as number:
            while True:
                yield TURN  # A crowd of polls would block an event loop for many seconds.
                node, rounds = self._nodes.current, min(tries // len(self._nodes), 10)
                tries += 1
                try:
                    job = yield from self._poll(node.poll_connection(number), wait)
                except HoldfastError as failure:
                    error = failure
                else:
                    wait.memo = "answered"
                    return job
                wait.memo = None
                cause.note(error)
                # The server ends a call when its token expires. The next call may have a fresh one.
                expired = wait.seen and tries == 1 and error.code == "UNAUTHENTICATED"
                if not error.retryable and not expired:
                    raise error
                now, stay = self.now(), expired or error.code == "RESOURCE_EXHAUSTED"
                if not stay:
                    self._nodes.move_from(node)
                    if tries < len(self._nodes) and now < wait.deadline + LATE_S:
                        continue  # Even the shortest wait asks each node.
                if wait.seen and now >= wait.deadline:
                    return None
                if give_up == float("inf"):
                    give_up = now + _OUTAGE_S
                if now >= min(give_up + self._crowd(), wait.deadline):
                    why = cause.beside(error.args[0])
                    message = f"no node answers the wait for {wait.subject}{why}"
                    raise Unavailable(message, reason=error.reason, code=error.code, retryable=True)
                if stay or tries % len(self._nodes) == 0:
                    pause = max(error.retry_after, self._backoff(rounds))
                    yield from self._sleep(Alarm(), min(pause, wait.deadline - now))

    def _crowd(self) -> float:
        return sum(self._loads) * _CROWD_S

    def _backoff(self, rounds: int) -> float:
        """In a long outage, all waits together try about a thousand times a second at most."""
        longest = max(_PAUSE_MAX_S, sum(self._loads) / 1000)
        return min(longest, _PAUSE_MIN_S * 2.0**rounds) * jitter.uniform(0.5, 1)

    def _poll(self, node: Node, wait: Wait) -> Steps[Any]:
        if self._has_token_function:  # It may block.
            metadata = yield _blocking(_metadata, node)
            if isinstance(metadata, HoldfastError):
                raise metadata
        else:
            metadata = node.metadata
        if node.level.lacks():
            yield from self._check_level(node, wait, metadata)
        left = max(wait.deadline - self.now(), 0)
        # The jitter spreads the polls of waits that began together.
        longest = _POLL_S * jitter.uniform(0.75, 1)
        if not wait.memo:
            longest = min(longest, _FIRST_POLL_S + self._crowd())
        # The first answer comes at once, and tells an unknown id from a job that ends meanwhile.
        length = min(longest, left) if wait.seen and wait.key is None else 0
        request = messages.WaitForJobRequest(
            job_id=wait.job_id if wait.key is None else 0,
            key=wait.key,
            wait=to_proto(length),
            until_progress=wait.known_progress is not None,
            known_progress=wait.known_progress,
        )
        latency, due = self._nodes.reads, self.now() + length
        limit = min(length + latency.limit(_ANSWER_S) + self._crowd(), left + LATE_S)
        response = yield from self._send(node, _WAIT, request, limit, metadata)
        delay = min(self.now() - due, limit - length)
        if not isinstance(response, HoldfastError):
            node.answered()
            if delay >= 0:
                latency.responded(delay)
            return response.job
        return (yield from self._fail(node, response, delay))

    def _check_level(self, node: Node, wait: Wait, metadata: Any) -> Steps[None]:
        left = max(wait.deadline - self.now(), 0)
        limit = min(self._nodes.reads.limit(_ANSWER_S) + self._crowd(), left + LATE_S)
        info = yield from self._send(node, NODE_INFO, NODE_INFO.request(), limit, metadata)
        if error := node.level.check(info):
            yield from self._fail(node, error, limit)

    def _fail(self, node: Node, error: HoldfastError, delay: float) -> Steps[None]:
        """Notes the error, and raises it."""
        if error.code == "DEADLINE_EXCEEDED":
            self._nodes.reads.timed_out(delay)
        if error._is_foreign:
            yield _blocking(node.failed, error)
        raise error

    def _send(
        self, node: Node, method: Method, request: Any, limit: float, metadata: Any
    ) -> Steps[Any]:
        """Returns the response or an error."""
        with using_grpc():
            try:
                call = node.method(method).future(request, limit, metadata)
            except ValueError:  # gRPC's way to say that the channel was closed meanwhile
                if self._closed:
                    raise closed() from None
                return Unavailable("the channel was closed", code="CANCELLED", retryable=True)
            try:
                alarm = Alarm()
                call.add_done_callback(alarm.ring)
                yield from self._sleep(alarm, float("inf"))
                if call.exception() is not None:
                    return from_grpc(call, node.endpoint)
                return call.result() or foreign(node.endpoint, "no message")
            finally:
                call.cancel()

    def _sleep(self, alarm: Alarm, duration: float) -> Steps[None]:
        with self._lock:
            self._alarms.add(alarm)
        try:
            if not self._closed:
                yield alarm.sleep(duration)
        finally:
            with self._lock:
                self._alarms.discard(alarm)
        if self._closed:
            raise closed()

    @contextlib.contextmanager
    def _connection(self) -> Iterator[int]:
        with self._lock:
            number = next((i for i, n in enumerate(self._loads) if n < _POLLS_PER_CONNECTION), None)
            if number is None:
                message = f"a client can have at most {_POLLS_MAX} waits at once"
                raise Unavailable(
                    message, reason="OVERLOADED", code="RESOURCE_EXHAUSTED", retryable=True
                )
            self._loads[number] += 1
        try:
            yield number
        finally:
            with self._lock:
                self._loads[number] -= 1
