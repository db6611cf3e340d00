"""An HTTP/2 proxy on loopback that can respond in its node's place, or delay the responses."""

import asyncio
import collections
import dataclasses
import socket
import struct
import threading
from collections.abc import Callable
from typing import Any

from h2 import config, connection, errors, events, exceptions

from tests.harness import ports

_PAGE = b"<html><body><h1>We will be back soon</h1></body></html>\n"
_HTML = {"content-type": "text/html"}
_RESPONSES = {
    "404": ({":status": "404", "content-type": "text/plain"}, b"404 page not found\n"),
    "401": ({":status": "401"}, b""),
    "403": ({":status": "403", **_HTML}, _PAGE),
    "429": ({":status": "429"}, b""),
    "502": ({":status": "502", **_HTML}, _PAGE),
    "503": ({":status": "503", **_HTML}, _PAGE),
    "504": ({":status": "504"}, b""),
    "page": ({":status": "200", **_HTML}, _PAGE),
    # Envoy's response when no route matches.
    "grpc_12": ({":status": "200", "content-type": "application/grpc", "grpc-status": "12"}, b""),
}
# Only "tcp_reset" closes the client's connection.
FAULTS = (*_RESPONSES, "stream_reset", "tcp_reset")
# These need neither a disk nor a quorum, so a slow node responds to them at once.
_LOCAL_METHODS = ("GetNodeInfo", "Check", "Watch")


class FaultyProxy:
    """Forwards calls from several addresses to one node, until close(). Thread-safe.

    It does not wait for flow control, so a connection may have at most 64 KiB in flight.
    """

    def __init__(self, node: str, addresses: int = 1) -> None:
        self.node = node
        self.delay_s = 0.0  # of each message from the node
        self.abandoned = 0  # calls that the client ended while their response was delayed
        self.swallowed = b""  # see swallow_jobs
        self.links: set[_Link] = set()
        self._faults: tuple[str, ...] = ()
        self._rejected: collections.Counter[str] = collections.Counter()
        self._listeners = [socket.create_server((ports.HOST, 0)) for _ in range(addresses)]
        self.endpoints = ",".join(f"{ports.HOST}:{one.getsockname()[1]}" for one in self._listeners)
        self._closing = asyncio.Event()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def fail(self, *faults: str, keep_streams: bool = False) -> None:
        """Each method meets these faults in turn, and then the last one, until heal().

        The node still executes each Enqueue. Open streams are reset, unless `keep_streams`.
        """
        async def begin() -> None:
            self._faults, self._rejected = faults, collections.Counter()
            if not keep_streams:
                for link in self.links:
                    link.reset_calls()

        asyncio.run_coroutine_threadsafe(begin(), self._loop).result()

    def swallow_jobs(self) -> None:
        """Adds the messages on each open Work stream to `swallowed`, instead of delivering them."""
        async def begin() -> None:
            for link in self.links:
                link.swallow_jobs()

        asyncio.run_coroutine_threadsafe(begin(), self._loop).result()

    def cut(self) -> None:
        """Resets the open streams. Later calls pass."""
        self.fail()

    def heal(self) -> None:
        self._faults = ()

    def attempts(self) -> int:
        """The most calls of one method that have met a fault since fail()."""
        return max(dict(self._rejected).values(), default=0)

    def next_fault(self, method: str) -> str | None:
        if not (faults := self._faults):
            return None
        self._rejected[method] += 1
        return faults[min(self._rejected[method], len(faults)) - 1]

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._closing.set)
        self._thread.join()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve())

    async def _serve(self) -> None:
        servers = [await self._loop.create_server(lambda: _Link(self).client, sock=listener)
                   for listener in self._listeners]
        await self._closing.wait()
        for server in servers:
            server.close()
        for link in list(self.links):
            link.close()


class _Side(asyncio.Protocol):
    """One HTTP/2 connection. It keeps its output until it is connected."""

    def __init__(self, link: "_Link", on_event: Callable[[Any], None], *, to_node: bool) -> None:
        self.transport: Any = None
        self.h2 = connection.H2Connection(config.H2Configuration(client_side=to_node))
        self.h2.initiate_connection()
        self._link, self._on_event = link, on_event

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._flush()

    def connection_lost(self, exc: Exception | None) -> None:
        self._link.close()

    def data_received(self, data: bytes) -> None:
        try:
            received = self.h2.receive_data(data)
        except exceptions.ProtocolError:  # h2 accepts no frames after a GOAWAY.
            self._link.close()
            return
        for event in received:
            if isinstance(event, events.DataReceived):
                self.send("acknowledge_received_data", event.flow_controlled_length,
                          event.stream_id)
            self._on_event(event)
        self._flush()

    def send(self, action: str, *arguments: Any, **options: Any) -> None:
        """Calls a method of h2, unless the peer has closed the stream or the connection."""
        try:
            getattr(self.h2, action)(*arguments, **options)
        except exceptions.FlowControlError:
            raise
        except exceptions.ProtocolError:
            pass
        self._flush()

    def forward(self, event: Any) -> None:
        if isinstance(event, events.StreamReset):
            self.send("reset_stream", event.stream_id, event.error_code)
        elif isinstance(event, events.DataReceived):
            self.send("send_data", event.stream_id, event.data, end_stream=_is_last(event))
        else:
            self.send("send_headers", event.stream_id, event.headers, end_stream=_is_last(event))

    def _flush(self) -> None:
        if self.transport and not self.transport.is_closing():
            self.transport.write(self.h2.data_to_send())


@dataclasses.dataclass
class _Call:
    method: str
    fault: str | None  # replaces the node's response
    swallows: bool = False
    delayed: collections.deque[Any] = dataclasses.field(default_factory=collections.deque)


class _Link:
    """A client's connection, and one to the node. A call has the same stream id on both."""

    def __init__(self, proxy: FaultyProxy) -> None:
        self.client = _Side(self, self._from_client, to_node=False)
        self._node = _Side(self, self._from_node, to_node=True)
        self._proxy = proxy
        self._calls: dict[int, _Call] = {}
        self._loop = asyncio.get_running_loop()
        self._connecting = self._loop.create_task(
            self._loop.create_connection(lambda: self._node, *ports.split_address(proxy.node)))
        proxy.links.add(self)

    def close(self) -> None:
        self._proxy.links.discard(self)
        self._connecting.cancel()
        for stream in list(self._calls):
            self._forget(stream)
        for side in (self.client, self._node):
            if side.transport:
                side.transport.abort()

    def reset_calls(self) -> None:
        for stream in list(self._calls):
            self._respond(stream, "stream_reset")

    def swallow_jobs(self) -> None:
        for call in self._calls.values():
            call.swallows = call.method == "Work"

    def _forget(self, stream: int) -> None:
        self._proxy.abandoned += bool(self._calls.pop(stream).delayed)

    def _from_client(self, event: Any) -> None:
        if isinstance(event, events.RequestReceived) and self in self._proxy.links:
            method = dict(event.headers)[b":path"].decode().rpartition("/")[2]
            fault = self._proxy.next_fault(method)
            if fault and method != "Enqueue":
                self._respond(event.stream_id, fault)
            else:
                self._calls[event.stream_id] = _Call(method, fault)
        if self._call_of(event):
            self._node.forward(event)
            if isinstance(event, events.StreamReset):
                self._forget(event.stream_id)

    def _from_node(self, event: Any) -> None:
        if not (call := self._call_of(event)):
            return
        if call.swallows and isinstance(event, events.DataReceived):
            self._proxy.swallowed += event.data
        elif not call.fault:
            call.delayed.append(event)
            delay_s = 0 if call.method in _LOCAL_METHODS else self._proxy.delay_s
            self._loop.call_later(delay_s, self._deliver, event.stream_id)
        elif _is_last(event):
            self._respond(event.stream_id, call.fault)

    def _call_of(self, event: Any) -> _Call | None:
        kinds = (events.RequestReceived, events.ResponseReceived, events.DataReceived,
                 events.TrailersReceived, events.StreamReset)
        return self._calls.get(event.stream_id) if isinstance(event, kinds) else None

    def _deliver(self, stream: int) -> None:
        if call := self._calls.get(stream):
            event = call.delayed.popleft()
            self.client.forward(event)
            if _is_last(event):
                self._finish(stream)

    def _respond(self, stream: int, fault: str) -> None:
        if fault == "tcp_reset":
            self.client.transport.get_extra_info("socket").setsockopt(
                socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.close()
        elif fault == "stream_reset":
            self.client.send("reset_stream", stream, errors.ErrorCodes.INTERNAL_ERROR)
        else:
            headers, body = _RESPONSES[fault]
            self.client.send("send_headers", stream, list(headers.items()), end_stream=not body)
            if body:
                self.client.send("send_data", stream, body, end_stream=True)
        self._finish(stream)

    def _finish(self, stream: int) -> None:
        """Ends the request too, if the client is still sending it."""
        self.client.send("reset_stream", stream, errors.ErrorCodes.NO_ERROR)
        if self._calls.pop(stream, None):
            self._node.send("reset_stream", stream, errors.ErrorCodes.CANCEL)


def _is_last(event: Any) -> bool:
    return isinstance(event, events.StreamReset) or event.stream_ended is not None
