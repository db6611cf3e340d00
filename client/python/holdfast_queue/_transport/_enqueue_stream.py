"""An EnqueueStream on a connection of its own, which the calling thread writes and reads.

gRPC's library passes each call through its threads, which costs several times more than this.
The stream is only a shortcut: whatever goes wrong, the caller repeats the message as a call.

    opening ──window──▶ free ◀──▶ in use
       └───────▶ over ◀──┴──────────┘      failed, closed, idle for 5 to 10 s, or 20 s old
"""

from __future__ import annotations

import contextlib
import logging
import os
import socket
import ssl
import threading
from typing import TYPE_CHECKING, Any, Callable

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._protocol import METHODS
from ._channel import ChannelOptions
from ._sockets import connect

if TYPE_CHECKING:
    from ._h2_call import H2Call

log = logging.getLogger("holdfast_queue")

_IDLE_S = 5.0
_IDLE_CHECKS_MAX = 4  # Then a busy stream closes too, ahead of its deadline.
# Shorter than the lifetime of any request id. A node that wakes from a pause would otherwise
# execute a message whose repeat is forgotten: unlike a call, it does so even after a reset.
_DEADLINE_S = 25
# Of a job. Its message then fits into 16 KiB, the smallest frame that a server may ask for.
STREAM_BYTES_MAX = 15 << 10
_ANSWER_BYTES_MAX = 64 << 10
_OPEN_S = 2.0
# After this time without a message, the stream looks for its end before it sends the next.
_FRESH_S = 0.1
_UNREAD_READS_MAX = 8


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


class Flight:
    """One message. Once it is over, `answer` is its acknowledgement, or None after a failure.

    on_close: called on the stream's thread if the stream closes before anyone has the answer.
    """

    answer: Any = None
    is_over = False

    def __init__(self, patience: float, on_close: Callable[[], None] | None = None) -> None:
        self.deadline = time.monotonic() + patience
        self.on_close = on_close

    @property
    def left(self) -> float:
        return max(self.deadline - time.monotonic(), 0.001)


class EnqueueStream:
    """Thread-safe. It carries one message at a time. Its own thread opens and closes it."""

    _call: H2Call
    _errors: tuple[type[Exception], ...]

    def __init__(self, endpoint: str, options: ChannelOptions) -> None:
        """Requires can_use_sockets."""
        self._endpoint = endpoint
        self._options = options
        self._metadata: tuple[tuple[str, str], ...] = ()
        self._pid = os.getpid()
        self._is_open = False
        self._over = threading.Event()
        self._watched = threading.Lock()  # While it is held, the socket keeps its descriptor.
        self._in_use = threading.Lock()  # guards what follows
        self._socket: Any = None
        self._flight: Flight | None = None
        self._fresh_until = 0.0
        # The thread's waits do not add up to the age if the process has been frozen.
        self._old_at = time.monotonic() + _IDLE_CHECKS_MAX * _IDLE_S
        self._sequence = 0
        try:
            threading.Thread(target=self._keep, name="holdfast-stream", daemon=True).start()
        except RuntimeError:  # The interpreter is exiting, or has no more threads.
            self.close()

    @property
    def is_open(self) -> bool:
        """Whether it can take a message."""
        # A fork from C code runs no handlers of Python, and two processes must not share a socket.
        return self._is_open and not self._over.is_set() and self._pid == os.getpid()

    @property
    def is_over(self) -> bool:
        return self._over.is_set()

    def close(self) -> None:
        """Does not block. A message in flight still gets its answer."""
        self._over.set()

    def send(self, request: Any, flight: Flight, timeout: float) -> bool:
        """Sends an EnqueueStreamRequest. False: it has certainly not left.

        It calls the token function, if there is one. Otherwise, a timeout of 0 never blocks.
        """
        if callable(self._options.token) and not self._has_current_token():
            self.close()
        if not self.is_open:
            return False
        with self._in_use:
            # If a signal's handler raises an exception, the stream is in an unknown state.
            self._is_open = False
            now = time.monotonic()
            is_old = self.is_over or now > self._old_at
            if is_old or (now > self._fresh_until and not self._is_alive()):
                self.close()
                return False
            self._fresh_until = now + _FRESH_S
            request.sequence = self._sequence = self._sequence + 1
            self._flight = flight
            try:
                self._call.send(request)
                self._set_timeout(timeout)
                self._write()
            except BaseException as error:
                self._fail(flight, error)
        return True

    def collect(self, flight: Flight, timeout: float) -> None:
        """Reads until the flight is over. With a timeout of 0, it reads only what has arrived."""
        # A signal's handler may have interrupted the holder, and wait for this thread.
        if flight.is_over or not self._in_use.acquire(timeout=timeout):
            return
        try:
            while not flight.is_over:
                self._set_timeout(timeout)
                self._take_answer(flight)
                if not timeout:
                    break
        except BaseException as error:
            self._fail(flight, error)
        finally:
            self._in_use.release()

    def watch(self) -> int | None:
        """The socket's descriptor, which is valid until `unwatch`. None: it is not available."""
        return self._socket.fileno() if self._watched.acquire(blocking=False) else None

    def unwatch(self) -> None:
        self._watched.release()

    def _has_current_token(self) -> bool:
        try:
            return self._options.metadata == self._metadata
        except HoldfastError:
            return False

    def _take_answer(self, flight: Flight) -> None:
        call = self._call
        answers = [one for response in self._read() or () for one in response.acknowledgements]
        if answers:
            if len(answers) > 1 or answers[0].sequence != self._sequence:
                raise StreamBroken("the node has acknowledged another message")
            if call.has_ended or call.is_leaving:
                self.close()
            flight.answer, flight.is_over = answers[0], True
            self._flight, self._is_open = None, True
        elif call.has_ended or time.monotonic() > flight.deadline:
            raise StreamBroken("the node has ended the stream, or has not responded in time")
        else:
            self._write()

    def _fail(self, flight: Flight, error: BaseException) -> None:
        """Raises the error again if it comes from a signal's handler."""
        self.close()
        flight.is_over = True
        if not (isinstance(error, self._errors) and _is_from_transport(error)):
            raise error

    def _is_alive(self) -> bool:
        """Reads what has arrived. A job for a node that has left thus keeps a known outcome."""
        try:
            self._set_timeout(0)
            for _ in range(_UNREAD_READS_MAX):
                if self._call.has_ended or self._call.is_leaving:
                    break
                if self._read() is None:
                    return True
        except self._errors as error:
            if not _is_from_transport(error):
                raise
        return False

    def _set_timeout(self, timeout: float) -> None:
        if self._socket.gettimeout() != timeout:
            self._socket.settimeout(timeout)

    def _write(self) -> None:
        if due := self._call.outgoing():
            self._socket.sendall(due)

    def _read(self) -> list[Any] | None:
        """The responses that are complete now. None: it would have had to wait."""
        try:
            data = self._socket.recv(_ANSWER_BYTES_MAX)
        except (BlockingIOError, ssl.SSLWantReadError):
            return None
        return self._call.receive(data)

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
        if self._socket is not None:
            self._disconnect()

    def _disconnect(self) -> None:
        with self._in_use:
            flight = self._flight
        if flight is not None:
            self.collect(flight, flight.left)
            if flight.on_close is not None:
                flight.on_close()
        # A forked process may hold the socket too, so closing it is not enough.
        with self._in_use, contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
        # A loop that has stopped while it watches leaves the socket to the garbage collector.
        if self._watched.acquire(timeout=_IDLE_S):
            self._socket.close()

    def _open(self) -> None:
        # Programs that add only a few jobs do not pay for this import.
        from ._h2_call import CallBroken, H2Call  # noqa: PLC0415

        self._errors = (OSError, CallBroken, StreamBroken)
        options = self._options
        self._metadata = options.metadata
        self._call = H2Call(
            options.server_name or self._endpoint,
            bool(options.tls),
            METHODS["EnqueueStream"],
            (("grpc-timeout", f"{_DEADLINE_S}S"), *self._metadata),
            _ANSWER_BYTES_MAX,
        )
        self._socket = connect(self._endpoint, options, _OPEN_S)
        deadline = time.monotonic() + _OPEN_S
        self._write()
        while not self._is_open:
            window = self._read()
            if self._call.has_ended or time.monotonic() > deadline:
                raise StreamBroken("the node has sent no window")
            self._write()
            self._is_open = bool(window)
