"""The nodes that a client was given, each with a channel of its own, and which of them is in use.

They stand in for each other: one is in use until it does not answer or is about to stop, then the
next. The order is drawn at random, which spreads the clients over the nodes.
"""

from __future__ import annotations

import threading
from typing import Any, Callable

from .._model import _real_time as time
from .._model._errors import HoldfastError, closed
from .._model._forks import jitter
from .._model._protocol import Method
from ._address_watch import AddressWatch
from ._channel import ChannelOptions, open_channel
from ._grpc_use import note_channel
from ._latency import Latency
from ._routes import Routes
from ._server_level import ServerLevel
from ._shortcut import Shortcut
from ._unary import Unary

# A name may lead elsewhere by now, so the channel is made anew.
_FAILURES_MAX = 20
# The same after foreign responses for so long: a proxy may keep a connection on its old routes.
_FOREIGN_S = 2.0


class Node:
    """One node. Thread-safe. Connects when it is first used."""

    def __init__(self, endpoint: str, options: ChannelOptions, is_hinted: bool = False) -> None:
        self.endpoint = endpoint
        self.is_hinted = is_hinted  # Another node has named it as a leader.
        self.level = ServerLevel(endpoint)
        self.probed_at = 0.0  # when it last responded to the probe of a quiet Work stream
        self.shortcut = Shortcut(endpoint, options)
        self.options = options
        self.watch = AddressWatch(self)
        self.moves = 0  # from an address that hangs to another
        self._lock = threading.Lock()
        self._channel: Any = None
        self._calls: dict[str, Any] = {}
        self._failures = 0
        self._foreign_since: float | None = None
        self._streams: dict[object, Any] = {}  # the channel of each open stream, by its owner
        self.is_closed = False
        self._poll_connections: dict[int, Node] = {}

    def poll_connection(self, number: int) -> Node:
        """The same node over another connection, for long polls."""
        with self._lock:
            if self.is_closed:
                raise closed()
            if number not in self._poll_connections:
                self._poll_connections[number] = Node(self.endpoint, self.options)
                self._poll_connections[number].level = self.level
            return self._poll_connections[number]

    def method(self, method: Method, stream: object = None) -> Any:
        """The callable of gRPC, for unary calls or for streams in both directions.

        stream: the owner of a stream, which must call end_stream.

        Requires using_grpc() until the call has ended.
        """
        with self._lock:
            if self.is_closed:
                raise closed()
            if self._channel is None:
                self._channel = open_channel(self.endpoint, self.options)
                note_channel(self)
            if stream:
                self._streams[stream] = self._channel
            call = self._calls.get(method.path)
            if call is None:
                kind = self._channel.stream_stream if stream else self._channel.unary_unary
                call = kind(
                    method.path,
                    request_serializer=method.request.SerializeToString,
                    response_deserializer=method.response.FromString,
                )
                call = self._calls[method.path] = call if stream else Unary(call)
            return call

    @property
    def metadata(self) -> tuple[tuple[str, str], ...]:
        return self.options.metadata

    @property
    def authorization(self) -> tuple[tuple[str, str], ...]:
        return self.options.authorization

    def end_stream(self, stream: object) -> None:
        with self._lock:
            channel = self._streams.pop(stream, None)
        self._close_if_unused(channel)

    def answered(self) -> None:
        self._failures, self._foreign_since = 0, None

    def failed(self, error: HoldfastError) -> None:
        """Replaces a channel that keeps failing. Its open streams go on, with their jobs."""
        now = time.monotonic()
        with self._lock:
            since = self._foreign_since or now
            if error._is_foreign:
                self._foreign_since = since
            else:
                self._failures += 1
            if self._failures < _FAILURES_MAX and now - since < _FOREIGN_S:
                return
            self._failures, self._foreign_since = 0, None
            channel, self._channel, self._calls = self._channel, None, {}
        self.shortcut.disconnect()
        self._close_if_unused(channel)

    def adopt(self, channel: Any) -> None:
        """Replaces a hung channel. Its calls fail as soon as it has no stream."""
        with self._lock:
            if not self.is_closed:
                channel, self._channel, self._calls = self._channel, channel, {}
                self.moves += 1
        self.shortcut.disconnect()
        self._close_if_unused(channel)

    def _close_if_unused(self, channel: Any) -> None:
        with self._lock:
            if channel in (None, self._channel, *self._streams.values()):
                return
        channel.close()

    def disconnect(self) -> None:
        """Closes the channels. The next call opens a new one."""
        self.shortcut.disconnect()
        with self._lock:
            channels = {self._channel, *self._streams.values()}
            self._channel, self._calls, self._streams = None, {}, {}
        for channel in channels - {None}:
            channel.close()

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
        self.disconnect()
        for node in self._poll_connections.values():
            node.close()


class Nodes:
    """Thread-safe. routes: the leaders that nodes have named, or None if it ignores them."""

    def __init__(self, endpoints: list[str], options: ChannelOptions, follow_leaders: bool) -> None:
        self.routes: Routes | None = None
        self.reads, self.writes = Latency(), Latency()  # Slow disks delay only the writes.
        # A token in plaintext goes only where the user has sent it.
        if follow_leaders and (options.tls or not options.token):
            self.routes = Routes(lambda address: Node(address, options, is_hinted=True))
        self._nodes = [Node(endpoint, options) for endpoint in endpoints]
        jitter.shuffle(self._nodes)
        self._at = 0
        self._lock = threading.Lock()
        self._listeners: list[Callable[[Node, bool], None]] = []

    def __len__(self) -> int:
        return len(self._nodes)

    @property
    def current(self) -> Node:
        return self._nodes[self._at]

    def other_than(self, node: Node) -> list[Node]:
        """The configured nodes with another address, in the order in which they would be used."""
        at = self._at
        return [one for one in self._nodes[at:] + self._nodes[:at] if one.endpoint != node.endpoint]

    def can_leave(self, node: Node) -> bool:
        return node.is_hinted or len(self._nodes) > 1

    def move_from(self, node: Node, late: bool = False) -> Node:
        """Puts the next one to use, if `node` still is. Returns the one in use then.

        late: it has not answered in time, so whoever listens on a stream of it may wait in vain.
        """
        if node.is_hinted and self.routes is not None:
            self.routes.avoid(node)
        self._move_on(node)
        if late:
            self._notify(node, is_overdue=True)
        return self.current

    def doubt(self, node: Node) -> None:
        """Like move_from after a short silence, but it keeps a leader that passes a probe."""
        if node.is_hinted and self.routes is not None:
            self.routes.check_again(node)
        self._move_on(node)
        self._notify(node, is_overdue=False)

    def use(self, node: Node) -> None:
        """Sends the next calls to this node, if it is a configured one."""
        with self._lock:
            if node in self._nodes:
                self._at = self._nodes.index(node)

    def _move_on(self, node: Node) -> None:
        with self._lock:
            # A leader that was named may also be the endpoint in use.
            if self.current is node or (node.is_hinted and self.current.endpoint == node.endpoint):
                self._at = (self._at + 1) % len(self._nodes)

    def _notify(self, node: Node, *, is_overdue: bool) -> None:
        with self._lock:
            listeners = list(self._listeners) if self.can_leave(node) else []
        for listener in listeners:
            listener(node, is_overdue)

    def on_late(self, listener: Callable[[Node, bool], None]) -> None:
        """listener: gets the node, and whether the call has had its full time there."""
        with self._lock:
            self._listeners.append(listener)

    def forget(self, listener: Callable[[Node, bool], None]) -> None:
        with self._lock:
            if listener in self._listeners:
                self._listeners.remove(listener)

    def close(self) -> None:
        for node in self._nodes:
            node.close()
        if self.routes is not None:
            self.routes.close()
