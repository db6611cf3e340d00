"""Unary calls that survive the loss of a node, and never do their work twice.

Each call has a request id, so a repeat answers what the first attempt did.
"""

from __future__ import annotations

import threading
from typing import Any, Callable

import grpc

from .._model import _real_time as time
from .._model._durations import to_proto
from .._model._errors import HoldfastError, QueueFull, TooLarge, Unavailable, closed, lacks_room
from .._model._forks import jitter
from .._model._protocol import METHODS
from .._model._warnings import Warnings
from ._enqueue_stream import EnqueueStream
from ._giving_up import Cause, given_up
from ._grpc_use import using_grpc
from ._latency import Latency
from ._nodes import Node, Nodes
from ._overlap import OVERLAPPED, Copy, Overlap, usual_time
from ._request_slots import RequestSlot, new_request_id
from ._routes import ROUTED, key_of, read_hint
from ._server_level import NODE_INFO, OLDEST_LEVEL
from ._statuses import foreign, from_grpc

_PAUSE_MIN_S = 0.05
_PAUSE_MAX_S = 0.4
_ATTEMPT_S = 5.0
# If a leader that a node has named gives one of these, the configured endpoints decide.
_DOUBTFUL_CODES = ("UNAUTHENTICATED", "UNIMPLEMENTED", "INTERNAL", "CANCELLED")
_EARLY_REASONS = {
    *("CALL_CANCELLED", "NOT_AUTHENTICATED", "NOT_PERMITTED"),
    *("WARNING_REJECTED", "FEATURE_LEVEL_TOO_LOW", "SERVER_TOO_OLD"),
}


def request_id_lifetime(timeout: float) -> float:
    """For how long the cluster must remember an id: twice the retries, and half a minute."""
    return min(max(2 * timeout + 30, 30), 300)


def identify(name: str, request: Any, timeout: float) -> RequestSlot | None:
    """Gives the request an id if it needs one. Returns its slot, which the caller must free."""
    method, slot = METHODS[name], None
    if method.takes_request_id and not request.request_id:
        if method.takes_slot and not getattr(request, "request_sequence", 0):
            slot = RequestSlot.take()
            request.request_id_in_slot = True
        request.request_id = slot.next_id() if slot else new_request_id()
        if hasattr(request, "request_id_lifetime"):
            lifetime = to_proto(request_id_lifetime(timeout))
            request.MergeFrom(method.request(request_id_lifetime=lifetime))
    return slot


def _is_busy(error: HoldfastError) -> bool:
    """A node that has too much to do is not helped by asking the others, who ask it.

    A full disk may be this node's problem alone.
    """
    return error.code == "RESOURCE_EXHAUSTED" and error.reason != "DISK_FULL"


def _is_fault_of_node(error: HoldfastError) -> bool:
    passes = error.retryable and not isinstance(error, QueueFull) and not _is_busy(error)
    return passes or error.code in _DOUBTFUL_CODES


def _final(error: HoldfastError, maybe_done: bool) -> HoldfastError:
    """Returns the error of the last attempt as that of the whole call.

    Some errors come before any lookup of the request id, so they say nothing of earlier attempts.
    Of the rules for fields, only the size of a body differs between nodes.
    """
    if maybe_done and (error.reason in _EARLY_REASONS or isinstance(error, TooLarge)):
        error.outcome_known = False
    return error


class Calls:
    """Thread-safe."""

    def __init__(
        self, nodes: Nodes, warnings: Warnings, on_retry: Callable[[Node, HoldfastError], None]
    ) -> None:
        self.nodes = nodes
        self.warnings = warnings
        self._on_retry = on_retry
        self._closed = threading.Event()

    def close(self) -> None:
        """Ends the pauses between attempts; the nodes' channels end the attempts."""
        self._closed.set()

    @property
    def closed(self) -> bool:
        return self._closed.is_set()

    def pause(self, duration: float) -> None:
        """Waits, but not beyond close()."""
        self._closed.wait(duration)

    def patience(self, usual: float) -> float:
        """The timeout for one of the library's own calls: `usual`, or more in a slow cluster."""
        return max(usual, self.nodes.reads.ample, self.nodes.writes.ample)

    def call(
        self,
        name: str,
        request: Any,
        timeout: float,
        attempt_timeout: float | None = None,
        *,
        wait_for_room: bool = True,
        maybe_done: bool = False,
        cause: Cause | None = None,
        level: int = OLDEST_LEVEL,
    ) -> Any:
        """Answers the response, or raises a HoldfastError after `timeout` seconds at the latest.

        attempt_timeout: how long a node may take before the next one is asked. It grows while
        the cluster is slow; default: a third of the whole, 5 s at most.
        wait_for_room: False leaves it to the caller to repeat a call that a limit has refused.
        maybe_done: an earlier attempt with this request id may have been executed.
        cause: shared with earlier calls that this one has waited for.
        level: the feature level that the request needs, if a node without it would ignore a field.

        To pass one request several times, `identify` it first. Otherwise its id is released here.
        """
        slot = identify(name, request, timeout)
        try:
            return self._repeat(
                name,
                request,
                timeout,
                attempt_timeout,
                wait_for_room=wait_for_room,
                maybe_done=maybe_done,
                cause=cause,
                level=level,
            )
        except HoldfastError as error:
            error.__traceback__ = None  # A cycle through its frames would keep the caller's too.
            raise error
        finally:
            if slot:
                slot.free()

    def _repeat(
        self,
        name: str,
        request: Any,
        timeout: float,
        attempt_timeout: float | None,
        *,
        wait_for_room: bool,
        maybe_done: bool,
        cause: Cause | None,
        level: int,
    ) -> Any:
        method = METHODS[name]
        repeatable = method.repeatable
        began, cause = time.monotonic(), cause or Cause()
        deadline = began + timeout
        share = attempt_timeout or min(timeout / 3, _ATTEMPT_S)
        pause, tries = _PAUSE_MIN_S, 0
        leader = self._leader_for(name, request, timeout)
        latency = self._latency_of(method, request)
        while True:
            node, sent = leader or self.nodes.current, time.monotonic()
            limit = deadline - sent
            if repeatable and self.nodes.can_leave(node):
                limit = latency.limit(share, limit)
            try:
                node, error, had_copies = self._try(node, method, request, max(limit, 0.001), level)
            except HoldfastError as unsent:  # The client is closed, or has no token.
                raise _final(unsent, maybe_done) from unsent.__cause__
            maybe_done = maybe_done or had_copies
            took = min(time.monotonic() - sent, limit)  # The process may have been frozen.
            if not isinstance(error, HoldfastError):
                latency.responded(took, is_repeat=maybe_done)
                return error
            if is_late := error.code == "DEADLINE_EXCEEDED":
                latency.timed_out(took)
            maybe_done = maybe_done or not error.outcome_known
            cause.note(error)
            if leader is not None and _is_fault_of_node(error):
                self.nodes.move_from(leader, late=is_late)
                leader = None
                continue
            if not error.retryable or isinstance(error, QueueFull) or not repeatable:
                raise _final(error, maybe_done)
            tries += 1
            stay = _is_busy(error)
            if not stay:
                self.nodes.move_from(node, late=is_late)
            if not wait_for_room and not maybe_done and lacks_room(error):
                raise error
            wait = 0.0
            if stay or tries % len(self.nodes) == 0:
                wait = max(pause * jitter.uniform(0.75, 1.25), error.retry_after)
                pause = min(pause * 2, _PAUSE_MAX_S)
            # An attempt without the time to connect would only make the outcome unknown.
            margin = _PAUSE_MIN_S if wait and not (maybe_done or error._is_from_node) else 0
            if time.monotonic() + wait + margin >= deadline:
                raise given_up(name, time.monotonic() - began, cause, error, maybe_done)
            self._on_retry(node, error)
            if self._closed.wait(wait):
                raise closed(outcome_known=not maybe_done)

    def _try(
        self, node: Node, method: Any, request: Any, limit: float, level: int
    ) -> tuple[Node, Any, bool]:
        """One attempt, with copies at other nodes if it stays silent.

        Returns the deciding node, its response or error, and whether a silent node may have got it.
        """
        others = self.nodes.other_than(node) if method.name in OVERLAPPED else []
        patience = self.nodes.writes.limit(usual_time(request)) if others else limit
        if 2 * patience > limit:
            return node, self.attempt(node, method, request, limit, level), False
        sent = time.monotonic()
        outcome = self.attempt(node, method, request, patience, level)
        is_temporary = isinstance(outcome, HoldfastError) and outcome.retryable
        # The code does not show the silence, because a node may end a call at its deadline itself.
        if not is_temporary or not 0.9 * patience <= time.monotonic() - sent < limit:
            return node, outcome, False
        self.nodes.doubt(node)

        def attempt(copy: Copy, timeout: float) -> Any:
            return self.attempt(copy.node, method, request, timeout, level, copy=copy)

        asked = [*others, node]
        nodes = others if len(others) > 1 else asked
        try:
            node, outcome = Overlap(nodes, attempt, patience, sent + limit).run()
        except RuntimeError:  # The interpreter is exiting, or has no more threads.
            self.nodes.writes.timed_out(limit)  # The next attempts then need no copies.
        if not isinstance(outcome, HoldfastError):
            self.nodes.use(node)
        return node, outcome, any(one.level.known for one in asked)

    def stream_for(self, request: Any) -> EnqueueStream | None:
        """An open stream to the node that would get this enqueue. Only for one thread at a time.

        It takes no lock that calls need, because a signal's handler may interrupt it and make one.
        """
        routes = self.nodes.routes
        node = (routes and routes.peek(request.queue)) or self.nodes.current
        return node.shortcut.stream_for(request.queue)

    def attempt(
        self,
        node: Node,
        method: Any,
        request: Any,
        timeout: float,
        level: int = OLDEST_LEVEL,
        *,
        copy: Copy | None = None,
    ) -> Any:
        """Returns the response or an error. It neither retries nor notifies the listener."""
        if node.level.lacks(level) and method is not NODE_INFO:
            deadline = time.monotonic() + timeout
            if error := self.check_level(node, timeout, copy, level):
                return error
            timeout = max(deadline - time.monotonic(), 0.001)
        return self._exchange(node, method, request, timeout, copy)

    def check_level(
        self, node: Node, timeout: float, copy: Copy | None, level: int = OLDEST_LEVEL
    ) -> HoldfastError | None:
        """Asks the node once. Returns None if it may get calls and streams."""
        info = self._exchange(node, NODE_INFO, NODE_INFO.request(), timeout, copy)
        error = node.level.check(info, level)
        if error is not None and error.reason == "SERVER_TOO_OLD":
            self.nodes.move_from(node)  # The next call may find an upgraded node.
        return error

    def _latency_of(self, method: Any, request: Any) -> Latency:
        if method.takes_wait and request.wait.ByteSize():
            return Latency()  # The length of a long poll says nothing about other calls.
        return self.nodes.reads if method.is_read else self.nodes.writes

    def _leader_for(self, name: str, request: Any, timeout: float) -> Node | None:
        routes = self.nodes.routes
        if routes is None or not routes.shards or name not in ROUTED:
            return None
        return routes.find(key_of(name, request, routes.shards), timeout)

    def _send(
        self, node: Node, method: Any, request: Any, timeout: float, copy: Copy | None
    ) -> Any:
        routes = self.nodes.routes if method.name in ROUTED else None
        if copy is not None:
            answer, call = copy.send(node.method(method), request, timeout, node.metadata)
        elif routes is not None:
            answer, call = node.method(method).with_call(request, timeout, node.metadata)
        else:
            return node.method(method)(request, timeout=timeout, metadata=node.metadata)
        if routes is not None and (hint := read_hint(call.initial_metadata())):
            routes.learn(key_of(method.name, request, hint.shards), hint)
        return answer

    def _exchange(
        self, node: Node, method: Any, request: Any, timeout: float, copy: Copy | None
    ) -> Any:
        watched = node.watch.begin(method, request)
        try:
            with using_grpc():
                answer = self._send(node, method, request, timeout, copy)
        except grpc.RpcError as error:
            failure = from_grpc(error, node.endpoint)
            if failure.outcome_known and failure._is_from_node:
                node.answered()
            else:
                node.failed(failure)
            return failure
        except HoldfastError as error:
            if not node.is_hinted:
                raise
            return error  # Its connection may have been closed meanwhile.
        except ValueError:  # gRPC's way to say that the channel was closed meanwhile
            if self._closed.is_set():
                raise closed() from None
            return Unavailable("the channel was closed", code="CANCELLED", retryable=True)
        finally:
            node.watch.end(watched)
        if answer is None:
            node.failed(failure := foreign(node.endpoint, "no message"))
            return failure
        node.answered()
        if method.name == "Enqueue":
            node.shortcut.answered(request.queue)
        if method.has_warnings and answer.warnings:
            self.warnings.receive(answer.warnings)
            if not answer.DESCRIPTOR.name.endswith("Response"):
                answer.ClearField("warnings")  # Programs compare a Queue, or send it back.
        return answer
