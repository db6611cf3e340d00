"""One streaming gRPC call on a connection of `h2`. Its owner moves the bytes.

Import it only when a stream opens: `h2` takes time to load, and may be missing.
"""

from __future__ import annotations

import logging
import struct
import threading
from typing import Any

from google.protobuf.message import DecodeError
from h2 import connection, events, exceptions

from .._model._protocol import Method
from ._channel import MESSAGE_BYTES_MAX

_PREFIX = struct.Struct(">BI")  # of a gRPC message: whether it is compressed, and its length
_STREAM_ID = 1
_WINDOW_BYTES = 8 << 20

# At the level DEBUG, h2's encoder logs each header, and one of ours has the token.
_encoding: set[int] = set()  # threads
logging.getLogger("hpack.hpack").addFilter(lambda _record: threading.get_ident() not in _encoding)


class CallBroken(Exception):
    """The peer has violated HTTP/2 or gRPC."""


class _Connection(connection.H2Connection):  # type: ignore[misc]
    """h2 rejects all frames after a GOAWAY, but RFC 9113, section 6.8, lets open streams finish."""

    is_leaving = False

    def _receive_goaway_frame(self, frame: Any) -> Any:
        self.is_leaving = True
        if frame.error_code or frame.last_stream_id < _STREAM_ID:
            return super()._receive_goaway_frame(frame)
        return [], []


class H2Call:
    """Not thread-safe. After each method, the owner must write `outgoing()`.

    is_connected: the peer has sent its settings. has_ended: no more messages will arrive.
    headers, trailers: empty until they arrive. reset_code: of the peer's RST_STREAM.
    """

    def __init__(
        self,
        endpoint: str,
        tls: bool,
        method: Method,
        metadata: tuple[tuple[str, str], ...],
        response_bytes_max: int = MESSAGE_BYTES_MAX,
    ) -> None:
        self.is_connected = self.has_ended = False
        self.headers: dict[str, str] = {}
        self.trailers: dict[str, str] = {}
        self.reset_code: int | None = None
        self._parse = method.response.FromString
        self._response_bytes_max = response_bytes_max
        self._unsent, self._received = bytearray(), bytearray()
        self._must_finish = False
        self._used_window = 0
        self._http = _Connection()
        self._http.initiate_connection()
        headers = (
            (":method", "POST"),
            (":scheme", "https" if tls else "http"),
            (":authority", endpoint),
            (":path", method.path),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        )
        _encoding.add(threading.get_ident())
        try:
            self._http.send_headers(_STREAM_ID, headers + metadata)
        finally:
            _encoding.discard(threading.get_ident())
        self._widen_window(_WINDOW_BYTES)

    @property
    def is_leaving(self) -> bool:
        """Whether the peer has sent a GOAWAY. The call may go on."""
        return self._http.is_leaving

    @property
    def is_blocked(self) -> bool:
        """Whether flow control kept something out of the last `outgoing()`."""
        return bool(self._unsent)

    def send(self, message: Any) -> None:
        """The owner must limit what it sends while the call is blocked."""
        data = message.SerializeToString()
        self._unsent += _PREFIX.pack(0, len(data)) + data

    def finish(self) -> None:
        """Half-closes the stream after the last message. Call it at most once."""
        self._must_finish = True

    def ping(self) -> None:
        if not self.has_ended:
            self._http.ping(bytes(8))

    def outgoing(self) -> bytes:
        http, unsent = self._http, self._unsent
        while unsent and not self.has_ended:
            size = min(http.local_flow_control_window(_STREAM_ID), http.max_outbound_frame_size)
            if size <= 0:
                break
            http.send_data(_STREAM_ID, bytes(unsent[:size]))
            del unsent[:size]
        if self._must_finish and not unsent and not self.has_ended:
            self._must_finish = False
            http.end_stream(_STREAM_ID)
        return bytes(http.data_to_send())

    def receive(self, data: bytes) -> list[Any]:
        """Returns the messages that are complete now. b"" ends the call. Raises CallBroken."""
        self.has_ended |= not data
        try:
            for event in self._http.receive_data(data):
                self._note(event)
            if self._used_window > _WINDOW_BYTES // 4 and not self.has_ended:
                self._widen_window(self._used_window)
                self._used_window = 0
            return self._take_messages()
        except (exceptions.H2Error, DecodeError, CallBroken) as error:
            self.has_ended = True
            raise CallBroken(str(error)) from error

    def _widen_window(self, size: int) -> None:
        self._http.increment_flow_control_window(size)
        self._http.increment_flow_control_window(size, _STREAM_ID)

    def _note(self, event: Any) -> None:
        if isinstance(event, events.DataReceived):
            self._received += event.data
            self._used_window += event.flow_controlled_length
        elif isinstance(event, events.RemoteSettingsChanged):
            self.is_connected = True
        elif isinstance(event, (events.ResponseReceived, events.TrailersReceived)):
            found = {key.decode("latin-1"): value.decode("latin-1") for key, value in event.headers}
            self.headers = self.headers or found
            if event.stream_ended:
                self.trailers = found
            is_grpc = self.headers.get("content-type", "").startswith("application/grpc")
            if not is_grpc or self.headers.get(":status") != "200":
                raise CallBroken("the response is not gRPC")
        elif isinstance(event, events.StreamReset):
            self.has_ended, self.reset_code = True, int(event.error_code)
        elif isinstance(event, (events.StreamEnded, events.ConnectionTerminated)):
            self.has_ended = True
        elif isinstance(event, events.PushedStreamReceived):
            raise CallBroken("the peer has pushed a stream")

    def _take_messages(self) -> list[Any]:
        received, found = self._received, []
        while len(received) >= _PREFIX.size:
            is_compressed, length = _PREFIX.unpack_from(received)
            if is_compressed or length > self._response_bytes_max:
                raise CallBroken("a response is compressed or too large")
            if len(received) < (end := _PREFIX.size + length):
                break
            found.append(self._parse(bytes(memoryview(received)[_PREFIX.size : end])))
            del received[:end]
        return found
