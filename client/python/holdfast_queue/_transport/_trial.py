"""The attempt to add one job on an EnqueueStream, from a thread or from an event loop."""

from __future__ import annotations

import asyncio
import contextlib
import math
import threading
from typing import Any

from .._model import _real_time as time
from .._model._errors import HoldfastError, Unavailable, from_status
from .._model._protocol import messages
from .._model._specs import EnqueueResult
from ._calls import Calls, request_id_lifetime
from ._enqueue_stream import EnqueueStream, Flight
from ._giving_up import MAY_BE_ADDED
from ._request_slots import RequestSlot


def outcome_of(result: Any) -> EnqueueResult | HoldfastError:
    if result.HasField("error"):
        return from_status(result.error)
    return EnqueueResult(result.job_id, result.deduplicated)


class Trial:
    """One owner at a time may call `send` and `finish`. Any thread may call `wake`.

    request: an EnqueueStreamRequest that may have left. A repeat must have its request id.
    """

    request: Any = None
    maybe_done = True
    slot: RequestSlot  # of the request's id
    _stream: EnqueueStream
    _woken: asyncio.Future[None] | None = None

    def __init__(self, calls: Calls, flight: Flight) -> None:
        self.thread = threading.get_ident()
        self.flight = flight
        self._calls = calls

    def send(self, queue: str, spec: Any, timeout: float, *, wait: float) -> bool:
        """False: there is no stream for it. timeout: the job's. wait: how long it may block."""
        request = messages.EnqueueStreamRequest(queue=queue, jobs=[spec], request_id_in_slot=True)
        stream = self._calls.stream_for(request)
        if stream is None:
            return False
        self._stream, self.slot = stream, RequestSlot.take()
        request.request_id = self.slot.next_id()
        request.request_id_lifetime.seconds = math.ceil(request_id_lifetime(timeout))
        self.request = request
        if not stream.send(request, self.flight, wait):
            self.request = None
        return self.request is not None

    def finish(self, wait: float) -> EnqueueResult | HoldfastError | None:
        """Returns the job's outcome. None: repeat the job as a call."""
        self._stream.collect(self.flight, wait)
        answer = self.flight.answer
        if answer is None:
            return None
        if answer.HasField("error"):
            # The call knows which errors to retry, and where.
            self.maybe_done = not from_status(answer.error).outcome_known
            return None
        if len(answer.results) != 1:
            return None
        self.request = None
        self.slot.free()
        if answer.warnings:
            self._calls.warnings.receive(answer.warnings)
        return outcome_of(answer.results[0])

    def check_repeat(self) -> None:
        """Raises Unavailable if the cluster may forget the request id before a repeat arrives."""
        late = time.monotonic() - self.flight.deadline
        if self.maybe_done and late > self.request.request_id_lifetime.seconds / 2:
            why = f"Enqueue got no result, and then the program stood still for {late:.0f} s"
            raise Unavailable(
                why + MAY_BE_ADDED,
                reason="OUTCOME_UNKNOWN",
                code="DEADLINE_EXCEEDED",
                retryable=True,
            )

    async def read_on_loop(self) -> None:
        """Returns when the flight is over or late, after `wake`, or if the loop cannot read."""
        loop = asyncio.get_running_loop()
        self._woken = loop.create_future()
        if self.flight.is_over or (descriptor := self._stream.watch()) is None:
            return
        timer = loop.call_later(self.flight.left, self._resume)
        try:
            loop.add_reader(descriptor, self._on_readable)
            try:
                await self._woken
            finally:
                loop.remove_reader(descriptor)
        except (RuntimeError, OSError):
            # The default loop of Windows has no readers. Others may have a stale entry for this
            # descriptor, if its previous owner has closed it without removing its reader.
            pass
        finally:
            timer.cancel()
            self._stream.unwatch()

    def wake(self) -> None:
        if self._woken is not None:
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                self._woken.get_loop().call_soon_threadsafe(self._resume)

    def _on_readable(self) -> None:
        self._stream.collect(self.flight, 0)
        if self.flight.is_over:
            self._resume()

    def _resume(self) -> None:
        if self._woken is not None and not self._woken.done():
            self._woken.set_result(None)
