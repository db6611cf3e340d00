"""An EnqueueStream on a connection of its own, which the calling thread writes and reads.

gRPC's library passes each call through its threads, which costs several times more than this.
The stream is only a shortcut: whatever goes wrong, the caller repeats the message as a call.

    opening ──window──▶ free ◀──▶ in use
       └───────▶ over ◀──┴──────────┘      failed, closed, idle for 5 to 10 s, or 20 s old
"""

from __future__ import annotations

import contextlib
import importlib
import logging
import os
import socket
import ssl
import struct
import threading
import time
from typing import Any

from google.protobuf.message import DecodeError

from .._model._protocol import METHODS
from ._channel import ChannelOptions

log = logging.getLogger("holdfast_queue")

_IDLE_S = 5.0
_IDLE_CHECKS_MAX = 4  # Then a busy stream closes too, ahead of its deadline.
# Shorter than the lifetime of any request id. A node that wakes from a pause would otherwise
# execute a message whose repeat is forgotten: unlike a call, it does so even after a reset.
_DEADLINE_S = 25
_METHOD = METHODS["EnqueueStream"]
_PREFIX = struct.Struct(">BI")  # of a gRPC message: whether it is compressed, and its length
# Of a job. Its message then fits into 16 KiB, the smallest frame that a server may ask for.
STREAM_BYTES_MAX = 15 << 10
_ANSWER_BYTES_MAX = 64 << 10
_OPEN_S = 2.0
# After this time without a message, the stream looks for its end before it sends the next.
_FRESH_S = 0.1
_UNREAD_READS_MAX = 8
_STREAM_ID = 1
_THREAD_NAME = "holdfast-stream"

# At the level DEBUG, h2's encoder logs each header, and one of ours has the token.
logging.getLogger("hpack.hpack").addFilter(
    lambda _record: threading.current_thread().name != _THREAD_NAME
)


class StreamBroken(Exception):
    """The message may have been executed."""


def _is_from_transport(error: Exception) -> bool:
    """A signal's handler may raise TimeoutError, as a socket does. That must reach the caller."""
    if not isinstance(error, OSError) or error.errno is not None:
        return True
    trace = error.__traceback__
    while trace is not None and trace.tb_next is not None:
        trace = trace.tb_next
    return trace is not None and trace.tb_frame.f_globals.get("__name__") in (__name__, "ssl")


def _connect(endpoint: str, ca: bytes | None, server_name: str) -> socket.socket:
    host, _, port = endpoint.rpartition(":")
    host = host.strip("[]")
    with contextlib.ExitStack() as on_error:
        connection = on_error.enter_context(socket.create_connection((host, int(port)), _OPEN_S))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if ca is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.minimum_version = ssl.TLSVersion.TLSv1_2
            context.load_verify_locations(cadata=ca.decode("ascii", "ignore"))
            context.set_alpn_protocols(["h2"])
            connection = context.wrap_socket(connection, server_hostname=server_name or host)
        on_error.pop_all()
    return connection


class EnqueueStream:
    """Thread-safe. It carries one message at a time. Its own thread opens and closes it."""

    def __init__(self, endpoint: str, options: ChannelOptions) -> None:
        """Requires options with a fixed token, and either without TLS or with `ca`."""
        self._endpoint = endpoint
        self._options = options
        self._pid = os.getpid()
        self._is_open = False
        self._over = threading.Event()
        self._in_use = threading.Lock()  # guards what follows
        self._socket: Any = None
        self._http: Any = None
        self._h2: Any = None  # the package
        self._received = b""
        self._has_ended = False  # The node has ended the stream or the connection.
        self._fresh_until = 0.0
        # The thread's waits do not add up to the age if the process has been frozen.
        self._old_at = time.monotonic() + _IDLE_CHECKS_MAX * _IDLE_S
        self._sequence = 0
        try:
            threading.Thread(target=self._keep, name=_THREAD_NAME, daemon=True).start()
        except RuntimeError:  # The interpreter is exiting, or has no more threads.
            self.close()

    @property
    def is_open(self) -> bool:
        # A fork from C code runs no handlers of Python, and two processes must not share a socket.
        return self._is_open and not self._over.is_set() and self._pid == os.getpid()

    @property
    def is_over(self) -> bool:
        return self._over.is_set()

    def close(self) -> None:
        """Does not block. A message in flight still gets its answer."""
        self._over.set()

    def exchange(self, request: Any, patience: float) -> Any:
        """Sends an EnqueueStreamRequest, and returns its acknowledgement. None: it was not sent.

        Raises StreamBroken if the stream fails, or is silent for `patience` seconds.
        """
        with self._in_use:
            if not self.is_open:
                return None
            # If a signal's handler raises an exception, the stream is in an unknown state.
            self._is_open = False
            try:
                answer = self._exchange(request, patience)
                self._is_open = answer is not None and not self._has_ended
            except (OSError, DecodeError, self._h2.exceptions.H2Error) as error:
                if not _is_from_transport(error):
                    raise
                raise StreamBroken(str(error)) from error
            finally:
                if not self._is_open:
                    self.close()
        return answer

    def _exchange(self, request: Any, patience: float) -> Any:
        now = time.monotonic()
        if now > self._old_at or (now > self._fresh_until and not self._is_alive()):
            return None
        self._fresh_until, deadline = now + _FRESH_S, now + patience
        request.sequence = self._sequence = self._sequence + 1
        message = request.SerializeToString()
        data = _PREFIX.pack(0, len(message)) + message
        if len(data) > self._http.local_flow_control_window(_STREAM_ID):
            return None
        self._http.send_data(_STREAM_ID, data)
        if self._socket.gettimeout() != patience:
            self._socket.settimeout(patience)
        while not (answers := self._next_response(deadline).acknowledgements):
            pass
        if len(answers) > 1 or answers[0].sequence != self._sequence:
            raise StreamBroken("the node has acknowledged another message")
        return answers[0]

    def _is_alive(self) -> bool:
        """Reads what has arrived. A job for a node that has left thus keeps a known outcome."""
        self._socket.settimeout(0)
        try:
            for _ in range(_UNREAD_READS_MAX):
                self._read()
                if self._has_ended:
                    break
        except (BlockingIOError, ssl.SSLWantReadError):
            return True
        except (OSError, self._h2.exceptions.H2Error) as error:
            if not _is_from_transport(error):
                raise
        return False

    def _next_response(self, deadline: float) -> Any:
        """Returns an EnqueueStreamResponse. It starts no read after the deadline."""
        while True:
            received = self._received
            if len(received) >= _PREFIX.size:
                is_compressed, length = _PREFIX.unpack_from(received)
                if is_compressed or length > _ANSWER_BYTES_MAX:
                    raise StreamBroken("the answer is compressed or too large")
                if len(received) >= (end := _PREFIX.size + length):
                    self._received = received[end:]
                    return _METHOD.response.FromString(received[_PREFIX.size : end])
            if self._has_ended:
                raise StreamBroken("the node has ended the stream")
            if time.monotonic() > deadline:
                raise StreamBroken("the node has not answered in time")
            self._write()
            self._read()

    def _write(self) -> None:
        if due := self._http.data_to_send():
            self._socket.sendall(due)

    def _read(self) -> None:
        data = self._socket.recv(_ANSWER_BYTES_MAX)
        self._has_ended = not data
        kinds = self._h2.events
        for event in self._http.receive_data(data):
            if isinstance(event, kinds.DataReceived):
                self._received += event.data
                self._http.acknowledge_received_data(event.flow_controlled_length, _STREAM_ID)
            elif isinstance(
                event, (kinds.StreamEnded, kinds.StreamReset, kinds.ConnectionTerminated)
            ):
                self._has_ended = True

    def _keep(self) -> None:
        try:
            self._open()
            sequence = 0
            for _ in range(_IDLE_CHECKS_MAX):
                if self._over.wait(_IDLE_S) or sequence == self._sequence:
                    break
                sequence = self._sequence
        except Exception as error:  # The calls report what is wrong with the node.
            log.debug("could not open a stream to %s: %r", self._endpoint, error)
        self.close()
        with self._in_use:
            if self._socket is not None:
                # A forked process may hold the socket too, so closing it is not enough.
                with contextlib.suppress(OSError):
                    self._socket.shutdown(socket.SHUT_RDWR)
                self._socket.close()

    def _open(self) -> None:
        # Programs that add only a few jobs do not pay for this import.
        self._http = importlib.import_module("h2.connection").H2Connection()
        self._h2 = importlib.import_module("h2")
        self._socket = _connect(self._endpoint, self._options.ca, self._options.server_name)
        self._http.initiate_connection()
        headers = (
            (":method", "POST"),
            (":scheme", "https" if self._options.tls else "http"),
            (":authority", self._endpoint),
            (":path", _METHOD.path),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
            ("grpc-timeout", f"{_DEADLINE_S}S"),
        )
        self._http.send_headers(_STREAM_ID, headers + self._options.metadata)
        self._next_response(time.monotonic() + _OPEN_S)  # It has the window.
        self._write()  # acknowledges the node's settings
        self._is_open = True
