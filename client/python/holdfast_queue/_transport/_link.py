"""One Work stream: brings jobs from a node, and takes credits and settlements.

It runs on a SocketStream if it can, and otherwise on the node's channel, without settlements.
"""

from __future__ import annotations

import logging
import select
import threading
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Callable

import grpc

from .._model import _real_time as time
from .._model._errors import HoldfastError, Unavailable
from .._model._protocol import DISCONNECT_EXPIRE, METHODS, messages
from ._calls import Calls
from ._grpc_use import using_grpc
from ._nodes import Node
from ._overlap import Copy
from ._routes import Hint, read_hint
from ._sockets import can_use_sockets
from ._statuses import foreign, from_grpc

if TYPE_CHECKING:
    from ._socket_stream import SocketStream

log = logging.getLogger("holdfast_queue")

# A node answers a subscription at once; it needs this long only if nobody is there.
_ANSWER_S = 5.0
_SETTLEMENTS_MAX = 100  # without a result; also the server's limit for one message
_PROXY_BYTES = 1 << 20  # Proxies commonly allow this much for a request, and a stream is one.


class Link:
    """Thread-safe, but for `read`, which one thread calls. `report` and `skip` need a lock.

    Credits, reports, skips and settlements gather in one message until flush().
    Leases outlive the stream, so a broken connection hands no running job to another worker.
    """

    def __init__(self, node: Node, calls: Calls, metadata: tuple[tuple[str, str], ...]) -> None:
        self.node = node
        self._moves = node.moves
        self.follows = False  # It stops pushing, in order to move to the leader or to gRPC.
        self._calls, self._latency = calls, calls.nodes.reads
        self._check = Copy(node)  # lets cancel() end the check of the node's level
        self._metadata = metadata
        self.credits = 0  # unused ones; its owner keeps count
        self.health = (0, False)  # as last reported; a new stream counts as healthy
        self.stream_key = b""  # for ReportLeases, if the server sends one
        self.skipped: list[str] = []  # as last sent
        self.answered = False  # the server has taken the subscription
        self.ended = threading.Event()
        self.heard_at = time.monotonic()
        self.asked_at = self.heard_at  # when it last added credits
        self.had_late_call = False  # A call to its node has timed out since the last response.
        self._call: Any = None
        self._stream: SocketStream | None = None  # the call, if it is one
        self._sequence = 0
        self._awaited: dict[int, Callable[[Any], None]] = {}  # by sequence
        self._overdue: set[int] = set()
        self._cancelled = False
        self._closed = False
        self._request: Any = None  # what to send next
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)

    @property
    def hint(self) -> Hint | None:
        """As of the subscription. Only for a link that has had a response."""
        return read_hint(self._call.initial_metadata())

    @property
    def is_left_behind(self) -> bool:
        """The node's calls have moved on from a hung address since this stream began."""
        return self.node.moves != self._moves

    @property
    def has_socket(self) -> bool:
        return self._stream is not None

    @property
    def takes_settlements(self) -> bool:
        stream = self._stream
        if stream is None or self._closed or self._overdue or not self.answered:
            return False
        return len(self._awaited) < _SETTLEMENTS_MAX and not stream.is_blocked

    @property
    def may_have_met_size_limit(self) -> bool:
        stream = self._stream
        return stream is not None and stream.was_reset and stream.written_bytes >= _PROXY_BYTES

    @using_grpc()
    def read(
        self, subscribe: dict[str, Any], on_response: Callable[[Any], None], *, tries_socket: bool
    ) -> HoldfastError:
        """Subscribes and reports every response, until the stream ends. Returns why it did."""
        first = messages.WorkRequest(subscribe={"on_disconnect": DISCONNECT_EXPIRE, **subscribe})
        try:
            self._check_level()
            metadata = self.node.authorization + self._metadata
            stream = self._new_stream(first, metadata) if tries_socket else None
            failure = stream and self._read_socket(stream, first, metadata, on_response)
            failure = failure or self._read(None, first, metadata, on_response)
        except HoldfastError as error:
            return error
        except ValueError:  # gRPC's way to say that the channel is closed
            return HoldfastError("the channel was closed", code="CANCELLED", retryable=True)
        finally:
            self.ended.set()
            self.close()
            self.node.end_stream(self)
            for sequence in list(self._awaited):
                self._deliver(sequence, None)
        if failure.code != "OK":
            self.node.failed(failure)
        return failure

    def _check_level(self) -> None:
        if not self.node.level.lacks():
            return
        limit = self._latency.limit(_ANSWER_S)
        if error := self._calls.check_level(self.node, limit, self._check):
            if error.code == "DEADLINE_EXCEEDED":
                self._latency.timed_out(limit)
            raise error

    def _new_stream(self, first: Any, metadata: Any) -> SocketStream | None:
        if not hasattr(select, "poll") or not can_use_sockets(self.node.options):
            return None
        try:
            from ._socket_stream import SocketStream  # noqa: PLC0415
        except ImportError:  # The library works without `h2`.
            return None
        return SocketStream(self.node, metadata, first)

    def _read_socket(
        self, stream: SocketStream, first: Any, metadata: Any, on_response: Callable[[Any], None]
    ) -> HoldfastError | None:
        """None: use the channel instead."""
        # Renewals and failures need the channel, which a limit on connections could shut out
        # later. So the channel connects first, with a stream that has no message.
        failure = self._read(None, None, metadata, on_response)
        self.node.end_stream(self)
        if failure.code == "UNKNOWN":  # Old versions of gRPC show a web page only to open streams.
            return None
        if failure.retryable and failure.code != "OK":
            return failure
        failure = self._read(stream, first, metadata, on_response)
        is_rejected = failure._is_from_node and not failure.retryable
        if self.answered or self._closed or self._cancelled or is_rejected:
            return failure
        # The channel may have the last free connection, or a better address of the same name.
        log.debug("the stream to %s falls back to gRPC: %s", self.node.endpoint, failure)
        return None

    def _read(
        self,
        stream: SocketStream | None,
        first: Any,
        metadata: Any,
        on_response: Callable[[Any], None],
    ) -> HoldfastError:
        """stream: None for the channel. first: None to send nothing."""
        limit, has_headers = self._latency.limit(_ANSWER_S), False
        impatience = threading.Timer(limit, self.cancel)
        impatience.daemon = True
        try:
            with self._lock:
                if self._cancelled or self._closed:
                    raise HoldfastError("cancelled", code="CANCELLED", retryable=True)
                self._stream, self.heard_at = stream, time.monotonic()
                self._call = stream or self.node.method(METHODS["Work"], stream=self)(
                    self._requests_to_send(first), metadata=metadata
                )
            impatience.start()
            if stream is None:
                self._call.initial_metadata()  # It waits for the headers, or for the end.
                has_headers = not self._cancelled
            for response in self._call:
                if not self.answered:
                    if not response.ByteSize():
                        self.cancel()  # gRPC turns a web page into an empty message, and hangs.
                        break
                    impatience.cancel()
                self._note_response(response)
                on_response(response)
                del response  # Its jobs must not stay in memory until the next one.
        except grpc.RpcError as error:
            if self._cancelled and not self.answered:
                return self._unanswered(has_headers or bool(stream and stream.initial_metadata()))
            return from_grpc(error, self.node.endpoint)
        finally:
            impatience.cancel()
        if self.answered or (first is None and not self._cancelled):
            return HoldfastError("the server ended the stream", code="OK", retryable=True)
        return foreign(self.node.endpoint, "no message")

    def _note_response(self, response: Any) -> None:
        now = time.monotonic()
        if not self.answered:
            self._latency.responded(now - self.heard_at)
        self.node.answered()
        self.heard_at, self.had_late_call = now, False
        for result in response.results:
            self._deliver(result.sequence, result)

    def _unanswered(self, has_headers: bool) -> HoldfastError:
        # A node sends its headers with a message. gRPC may take text for the start of one.
        if has_headers:
            return foreign(self.node.endpoint, "no message")
        self._latency.timed_out(time.monotonic() - self.heard_at)
        return Unavailable("it has not responded in time", code="CANCELLED", retryable=True)

    def _requests_to_send(self, first: Any) -> Iterator[Any]:
        """gRPC takes the next one when the last has been sent; what gathers meanwhile is one."""
        if first is None:
            return
        yield first
        while True:
            with self._lock:
                self._changed.wait_for(lambda: self._request is not None or self._closed)
                request, self._request = self._request, None
            if request is None:
                return
            yield request

    def _add(self, **fields: Any) -> None:
        with self._lock:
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
            if "settlement" in fields:
                self._request.settlements.add(**fields["settlement"])

    def flush(self) -> None:
        """Sends what has gathered. It does not wait for the network."""
        if self._request is None:
            return
        with self._lock:
            if (stream := self._stream) is None:
                self._changed.notify_all()
                return
            # Until the node responds, the channel may yet have to take over.
            if self._request is None or self._closed or not self.answered:
                return
            request, self._request = self._request, None
            stream.outbox.append(request)
        stream.write()

    def settle(self, action: str, request: Any, on_result: Callable[[Any], None]) -> int:
        """Returns its sequence. on_result gets the SettlementResult or None. It must not block."""
        with self._lock:
            sequence = self._sequence = self._sequence + 1
            if self.takes_settlements:
                self._awaited[sequence] = on_result
                self._add(settlement={"sequence": sequence, action: request})
                return sequence
        on_result(None)
        return sequence

    def give_up(self, sequence: int) -> bool:
        """Drops the settlement's on_result. Returns False if it is too late for that."""
        with self._lock:
            if self._awaited.pop(sequence, None) is None:
                return False
            self._overdue.add(sequence)
            return True

    def _deliver(self, sequence: int, result: Any) -> None:
        with self._lock:
            self._overdue.discard(sequence)
            on_result = self._awaited.pop(sequence, None)
        if on_result is not None:
            on_result(result)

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
        self.flush()

    def close(self) -> None:
        """Wants no more jobs: the server ends the stream."""
        self.flush()
        with self._lock:
            stream, self._closed = None if self._closed else self._stream, True
            self._changed.notify_all()
        if stream is not None:
            stream.outbox.append(None)
            stream.write()

    def cancel(self) -> None:
        with self._lock:
            self._cancelled = True
            call = self._call
        self._check.cancel()
        if call is not None:
            call.cancel()
        self.close()
