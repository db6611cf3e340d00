"""Decides when the enqueues for one node travel on an EnqueueStream instead of calls."""

from __future__ import annotations

from dataclasses import dataclass

from .._model import _real_time as time
from ._channel import ChannelOptions
from ._enqueue_stream import EnqueueStream
from ._sockets import can_use_sockets

# So many enqueues, each within _GAP_S of the last, are worth a connection.
ENQUEUES_MIN = 10
_GAP_S = 2.0
# A stream carries no hints, so a queue makes a call again after both this time and so many jobs.
_RECHECK_S = 1.0
RECHECK_JOBS = 10
_REOPEN_S = 5.0
_QUEUES_MAX = 1000


@dataclass(eq=False, repr=False)
class _Admission:
    """How long a queue may use the stream."""

    until: float
    jobs_left: int = RECHECK_JOBS


class Shortcut:
    """Thread-safe, but only one thread at a time may call `stream_for`."""

    def __init__(self, endpoint: str, options: ChannelOptions) -> None:
        self._endpoint = endpoint
        self._options = options
        self._admissions: dict[str, _Admission] = {}  # by queue
        self._stream: EnqueueStream | None = None
        self._count = 0
        self._last_enqueue = 0.0
        self._next_open = 0.0

    def answered(self, queue: str) -> None:
        """The node has answered an Enqueue call."""
        if len(self._admissions) >= _QUEUES_MAX:
            self._admissions.clear()
        self._admissions[queue] = _Admission(time.monotonic() + _RECHECK_S)

    def stream_for(self, queue: str) -> EnqueueStream | None:
        """None: make a call. It never waits for a stream to open."""
        now = time.monotonic()
        self._count = self._count + 1 if now - self._last_enqueue <= _GAP_S else 1
        self._last_enqueue = now
        admission = self._admissions.get(queue)
        if admission is None or (now > admission.until and admission.jobs_left <= 0):
            return None
        admission.jobs_left -= 1
        stream = self._stream
        if stream is not None and not stream.is_over:
            return stream if stream.is_open else None
        is_due = self._count >= ENQUEUES_MIN and now >= self._next_open
        if is_due and can_use_sockets(self._options):
            self._next_open = now + _REOPEN_S
            self._stream = EnqueueStream(self._endpoint, self._options)
        return None

    def disconnect(self) -> None:
        self._admissions.clear()
        if self._stream is not None:
            self._stream.close()
