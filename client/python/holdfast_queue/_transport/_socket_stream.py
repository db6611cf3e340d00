"""A Work stream on its own socket. Each sender writes its message itself, and one thread reads.

gRPC's library would pass each message through several threads. To its reader, this class looks
like a call of that library.
"""

from __future__ import annotations

import base64
import contextlib
import os
import select
import socket
import ssl
import threading
import urllib.parse
import weakref
from collections import deque
from collections.abc import Iterator
from typing import Any

import grpc

from .._model._forks import after_fork
from .._model._protocol import METHODS
from ._h2_call import CallBroken, H2Call
from ._nodes import Node
from ._sockets import connect

# Silence counts in ticks, so that a frozen process does not blame its node. The limits are those
# of the channels.
_TICK_MS = 1000
_CONNECT_TICKS = 2
_PING_TICKS = 8
_SILENT_TICKS = 13
_CONNECT_S = 2.0
_READ_BYTES = 120 << 10  # From 128 KiB on, each buffer would cost an mmap.
_UNWRITTEN_BYTES_MAX = 16 << 20
_NOT_NOW = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
_CODES = {str(code.value[0]): code for code in grpc.StatusCode}
_DETAILS = "grpc-status-details-bin"

_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


class _StreamError(grpc.RpcError):  # type: ignore[misc]
    def __init__(
        self, text: str, code: Any = grpc.StatusCode.UNAVAILABLE, status: str = ""
    ) -> None:
        """status: a google.rpc.Status in base64."""
        super().__init__(text)
        self._text, self._code, self._status = text, code, status

    def code(self) -> Any:
        return self._code

    def details(self) -> str:
        return self._text

    def trailing_metadata(self) -> list[tuple[str, bytes]]:
        try:
            return [(_DETAILS, base64.b64decode(self._status + "=="))]
        except ValueError:
            return []


class SocketStream:
    """Thread-safe, and no sender waits for the network. One thread iterates over the responses.

    outbox: the messages for the next write(). None half-closes the stream, and must be the last.
    """

    def __init__(self, node: Node, metadata: tuple[tuple[str, str], ...], first: Any) -> None:
        self.outbox: deque[Any] = deque([first])
        self.written_bytes = 0
        self._node = node
        self._pid = os.getpid()
        self._is_cancelled = False
        self._lock = threading.RLock()  # guards what follows
        authority = node.options.server_name or node.endpoint
        self._call = H2Call(authority, bool(node.options.tls), METHODS["Work"], metadata)
        self._socket: socket.socket | None = None
        self._unwritten = b""
        self._is_writing = False  # A signal's handler may interrupt write(), and call it again.

    @property
    def is_blocked(self) -> bool:
        return self._call.is_blocked or (bool(self._unwritten) and not self._is_writing)

    @property
    def was_reset(self) -> bool:
        return self._call.reset_code is not None and not self._call.trailers

    def initial_metadata(self) -> dict[str, str]:
        """Does not wait for the headers."""
        return self._call.headers

    def cancel(self) -> None:
        self._is_cancelled = True
        self._shut_down()

    def _shut_down(self) -> None:
        if self._pid == os.getpid():
            with self._lock, contextlib.suppress(OSError):
                if self._socket is not None:  # The method of `ssl` would switch to plain text.
                    socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def write(self) -> None:
        """Writes as much as the socket takes. The reader writes the rest, and reports errors."""
        if self._pid != os.getpid():
            return
        with self._lock:
            if self._is_writing or self._socket is None:
                return
            try:
                self._is_writing = True
                self._write(self._socket)
            except _NOT_NOW:
                pass
            except OSError:
                self._shut_down()  # The reader still gets the jobs that have arrived.
            except BaseException:  # After a KeyboardInterrupt, a frame may be half written.
                self._shut_down()
                raise
            finally:
                self._is_writing = False

    def _write(self, connection: socket.socket) -> None:
        call = self._call
        # A paused node must not find a subscription whose worker has long moved on.
        while self.outbox and call.is_connected:
            if (message := self.outbox.popleft()) is None:
                call.finish()
            else:
                call.send(message)
        self._unwritten += call.outgoing()
        while self._unwritten:
            count = connection.send(self._unwritten)
            self._unwritten = self._unwritten[count:]
            self.written_bytes += count

    def __iter__(self) -> Iterator[Any]:
        """Connects, and yields the responses. Raises grpc.RpcError unless the status is OK."""
        try:
            connection = connect(self._node.endpoint, self._node.options, _CONNECT_S)
        except (OSError, ValueError) as error:
            raise _StreamError(f"failed to connect to all addresses: {error}") from None
        try:
            _sockets.add(connection)
            connection.setblocking(False)
            self._socket = connection
            yield from self._responses(connection)
        except (OSError, CallBroken) as error:
            raise _StreamError(f"the connection has failed: {error}") from None
        finally:
            with self._lock:
                self._shut_down()
                self._socket = None
                connection.close()
        self._check_status()

    def _responses(self, connection: socket.socket) -> Iterator[Any]:
        poll, ticks = select.poll(), 0
        while not (self._call.has_ended or self._is_cancelled or self._node.is_closed):
            self.write()
            if len(self._unwritten) > _UNWRITTEN_BYTES_MAX:
                raise _StreamError("it does not read its connection")
            poll.register(connection, select.POLLIN | (select.POLLOUT if self._unwritten else 0))
            if not poll.poll(_TICK_MS):
                ticks += 1
                self._after_silence(ticks)
                continue
            try:
                with self._lock:
                    responses = self._call.receive(connection.recv(_READ_BYTES))
            except _NOT_NOW:
                continue
            ticks = 0
            yield from responses
            del responses  # Their jobs must not stay in memory until the next ones.

    def _after_silence(self, ticks: int) -> None:
        if ticks >= _CONNECT_TICKS and not self._call.is_connected:
            raise _StreamError("failed to connect to all addresses: the handshake has timed out")
        if ticks >= _SILENT_TICKS:
            raise _StreamError("it has not responded to a ping")
        if ticks == _PING_TICKS:
            with self._lock:
                self._call.ping()

    def _check_status(self) -> None:
        """The texts are those by which from_grpc recognizes a proxy."""
        trailers = self._call.trailers
        if self._is_cancelled or self._node.is_closed:
            raise _StreamError("the stream was cancelled", grpc.StatusCode.CANCELLED)
        if self.was_reset:
            raise _StreamError(f"Received RST_STREAM with error code {self._call.reset_code}")
        if (code := _CODES.get(trailers.get("grpc-status", ""))) is None:
            raise _StreamError("No status received" if trailers else "the connection was closed")
        if code != grpc.StatusCode.OK:
            text = urllib.parse.unquote(trailers.get("grpc-message", ""))
            raise _StreamError(text, code, trailers.get(_DETAILS, ""))


def _in_child() -> None:
    """A child's copy would keep the stream of a killed worker open, and jobs would go there."""
    for connection in list(_sockets):
        with contextlib.suppress(OSError):
            connection.close()


after_fork(_in_child)
