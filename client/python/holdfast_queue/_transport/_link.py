"""One Work stream: brings jobs from a node, and takes credits. Jobs are settled by other calls."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from typing import Any, Callable

import grpc

from .._model._errors import HoldfastError, Unavailable
from .._model._protocol import DISCONNECT_EXPIRE, METHODS, messages
from ._grpc_use import using_grpc
from ._latency import Latency
from ._nodes import Node
from ._routes import Hint, read_hint
from ._statuses import foreign, from_grpc

# A node answers a subscription at once; it needs this long only if nobody is there.
_ANSWER_S = 5.0


class Link:
    """Thread-safe, but for `read`, which one thread calls. `report` and `skip` need a lock.

    Leases outlive the stream, so a broken connection hands no running job to another worker.
    """

    def __init__(self, node: Node, latency: Latency, metadata: tuple[tuple[str, str], ...]) -> None:
        self.node = node
        self.follows = False  # It stops pushing, in order to move to the leader.
        self._latency = latency
        self._metadata = metadata
        self.credits = 0  # unused ones; its owner keeps count
        self.health = (0, False)  # as last reported; a new stream counts as healthy
        self.can_skip = False  # until the server says so
        self.skipped: list[str] = []  # as last sent
        self.answered = False  # the server has taken the subscription
        self.ended = threading.Event()
        self.heard_at = time.monotonic()
        self.asked_at = self.heard_at  # when it last added credits
        self.had_late_call = False  # A call to its node has timed out since the last response.
        self._call: Any = None
        self._cancelled = False
        self._closed = False
        self._request: Any = None  # what to send next
        self._changed = threading.Condition()

    @property
    def hint(self) -> Hint | None:
        """As of the subscription. Only for a link that has had a response."""
        return read_hint(self._call.initial_metadata())

    @using_grpc()
    def read(self, subscribe: dict[str, Any], on_response: Callable[[Any], None]) -> HoldfastError:
        """Subscribes and reports every response, until the stream ends. Returns why it did."""
        first = messages.Subscribe(**{"on_disconnect": DISCONNECT_EXPIRE, **subscribe})
        limit, has_headers = self._latency.limit(_ANSWER_S), False
        impatience = threading.Timer(limit, self.cancel)
        impatience.daemon = True
        try:
            with self._changed:
                if self._cancelled:
                    return HoldfastError("cancelled", code="CANCELLED", retryable=True)
                self._call = self.node.method(METHODS["Work"], stream=self)(
                    self._requests_to_send(messages.WorkRequest(subscribe=first)),
                    metadata=self.node.authorization + self._metadata,
                )
            impatience.start()
            self._call.initial_metadata()  # It waits for the headers, or for the end.
            has_headers = not self._cancelled
            for response in self._call:
                if not self.answered and not response.ByteSize():
                    self.cancel()  # gRPC turns a web page into an empty message, and then hangs.
                    break
                impatience.cancel()
                self._note_response()
                on_response(response)
                del response  # Its jobs must not stay in memory until the next one.
            if self.answered:
                return HoldfastError("the server ended the stream", code="OK", retryable=True)
            failure = foreign(self.node.endpoint, "no message")
        except grpc.RpcError as error:
            failure = from_grpc(error, self.node.endpoint)
            if self._cancelled and not self.answered:
                failure = self._unanswered(has_headers)
        except HoldfastError as error:
            return error
        except ValueError:  # gRPC's way to say that the channel is closed
            return HoldfastError("the channel was closed", code="CANCELLED", retryable=True)
        finally:
            self.ended.set()
            impatience.cancel()
            self.close()
            self.node.end_stream(self)
        self.node.failed(failure)
        return failure

    def _note_response(self) -> None:
        now = time.monotonic()
        if not self.answered:
            self._latency.responded(now - self.heard_at)
        self.node.answered()
        self.heard_at, self.had_late_call = now, False

    def _unanswered(self, has_headers: bool) -> HoldfastError:
        # A node sends its headers with a message. gRPC may take text for the start of one.
        if has_headers:
            return foreign(self.node.endpoint, "no message")
        self._latency.timed_out(time.monotonic() - self.heard_at)
        return Unavailable("it has not responded in time", code="CANCELLED", retryable=True)

    def _requests_to_send(self, first: Any) -> Iterator[Any]:
        """gRPC takes the next one when the last has been sent; what gathers meanwhile is one."""
        yield first
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._request is not None or self._closed)
                request, self._request = self._request, None
            if request is None:
                return
            yield request

    def _add(self, **fields: Any) -> None:
        with self._changed:
            if self._request is None:
                self._request = messages.WorkRequest()
            self._request.add_credits += fields.get("credits", 0)
            self._request.stop_pushing |= fields.get("stop_pushing", False)
            if "health" in fields:
                self._request.health.CopyFrom(fields["health"])
                self._request.health.SetInParent()  # A recovery has only default values.
            if "skip" in fields:
                self._request.skip.SetInParent()  # An empty list takes all queues back.
                self._request.skip.queues[:] = fields["skip"]
            self._changed.notify_all()

    def add_credits(self, credits: int) -> None:
        self.asked_at = time.monotonic()
        self._add(credits=credits)

    def report(self, health: tuple[int, bool]) -> None:
        """Sends the number of abandoned handlers and whether the worker is stuck, if it is news."""
        if health != self.health:
            self.health = health
            self._add(health=messages.WorkerHealth(abandoned_handlers=health[0], stuck=health[1]))

    def skip(self, queues: list[str]) -> None:
        """Asks for no jobs of these queues, in place of the earlier ones."""
        if queues != self.skipped:
            self.skipped = queues
            self._add(skip=queues)

    def stop_pushing(self) -> None:
        """The server confirms it with pushing_stopped: no more jobs follow."""
        self._add(stop_pushing=True)

    def close(self) -> None:
        """Wants no more jobs: the server ends the stream."""
        with self._changed:
            self._closed = True
            self._changed.notify_all()

    def cancel(self) -> None:
        with self._changed:
            self._cancelled = True
            call = self._call
        if call is not None:
            call.cancel()
        self.close()
