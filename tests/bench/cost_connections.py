"""Connections that send only when they are told to, so that a load can move in lockstep.

gRPC's library decides by itself when it writes, so these speak HTTP/2 directly.
"""

import collections
import socket
import struct
from typing import Any

import h2.config
import h2.connection
import h2.events
import h2.settings

from tests.harness.ports import split_address
from tests.harness.wait import PATIENCE_S, Failed

_WINDOW_BYTES = 1 << 30
_PREFIX = struct.Struct(">BI")


def _connect(address: str) -> socket.socket:
    connection = socket.create_connection(split_address(address), PATIENCE_S)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


class GrpcConnection:
    """Calls of the service Holdfast. open() and send() only buffer; flush() writes."""

    def __init__(self, address: str) -> None:
        self._socket = _connect(address)
        self._received: dict[int, bytearray] = collections.defaultdict(bytearray)
        self._ended: set[int] = set()
        self._http2 = h2.connection.H2Connection(h2.config.H2Configuration(
            validate_outbound_headers=False, validate_inbound_headers=False))
        self._http2.initiate_connection()
        # No load receives this much, so the client never sends a window update.
        self._http2.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: _WINDOW_BYTES})
        self._http2.increment_flow_control_window(_WINDOW_BYTES)
        self.flush()

    def close(self) -> None:
        self._socket.close()

    def open(self, method: str) -> int:
        """Begins a call, and returns its stream."""
        stream: int = self._http2.get_next_available_stream_id()
        self._http2.send_headers(stream, [
            (":method", "POST"), (":scheme", "http"), (":authority", "localhost"),
            (":path", f"/holdfast.v1.Holdfast/{method}"),
            ("content-type", "application/grpc"), ("te", "trailers")])
        return stream

    def send(self, stream: int, message: Any, *, is_last: bool = False) -> None:
        """Requires that the message fits into one frame of 16 KiB."""
        body = message.SerializeToString()
        data = _PREFIX.pack(0, len(body)) + body
        while self._http2.local_flow_control_window(stream) < len(data):
            self.flush()
            self._read()
        self._http2.send_data(stream, data, end_stream=is_last)

    def flush(self) -> None:
        if data := self._http2.data_to_send():
            self._socket.sendall(data)

    def receive(self, stream: int, kind: Any) -> Any:
        """Waits for the next message of a stream."""
        buffer = self._received[stream]
        while len(buffer) < _PREFIX.size or len(buffer) < (
                end := _PREFIX.size + _PREFIX.unpack_from(buffer)[1]):
            if stream in self._ended:
                raise Failed(f"a call ended without a {kind.__name__}")
            self._read()
        message = kind.FromString(bytes(buffer[_PREFIX.size:end]))
        del buffer[:end]
        return message

    def finish(self, stream: int) -> None:
        """Waits for the end of a call."""
        while stream not in self._ended:
            self._read()
        self._ended.remove(stream)
        del self._received[stream]

    def _read(self) -> None:
        data = self._socket.recv(1 << 20)
        if not data:
            raise Failed("the server closed a connection")
        for event in self._http2.receive_data(data):
            if isinstance(event, h2.events.DataReceived):
                self._received[event.stream_id] += event.data
            elif isinstance(event, h2.events.ResponseReceived | h2.events.TrailersReceived):
                headers = dict(event.headers)
                if headers.get(b"grpc-status", b"0") != b"0":
                    raise Failed(f"a call failed: {headers}")
            elif isinstance(event, h2.events.StreamEnded | h2.events.StreamReset):
                self._ended.add(event.stream_id)


class BeanstalkConnection:
    def __init__(self, address: str) -> None:
        self._socket = _connect(address)
        self._replies = self._socket.makefile("rb")

    def close(self) -> None:
        self._replies.close()
        self._socket.close()

    def send(self, commands: bytes) -> None:
        self._socket.sendall(commands)

    def receive(self, expected: bytes) -> list[bytes]:
        """Returns the words of the next reply, and skips the body of a job."""
        words = self._replies.readline().split()
        if words[:1] != [expected]:
            raise Failed(f"expected {expected.decode()}, but the server answered {words}")
        if expected == b"RESERVED":
            self._replies.read(int(words[2]) + 2)
        return words
