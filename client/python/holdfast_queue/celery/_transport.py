"""A kombu connection: its channels, and the two ways in which Celery waits for their messages."""

from __future__ import annotations

import contextlib
import itertools
import os
import socket
import threading
from typing import Any

import celery
from kombu.transport import base

from .._job._identity import version
from .._model import _real_time as time
from .._model._errors import HoldfastError
from ._channel import EXCHANGE_KINDS, Channel
from ._process import broker_for, worker_name
from ._url import configure, to_url

_CONNECT_S = 5.0
_TURN_S = 0.005  # after which the event loop gets a turn, for example to send acknowledgements
# Before 5.7, a pool's threads and greenlets acknowledge a task only when the worker's loop wakes.
_ACKS_WAIT_FOR_LOOP = tuple(celery.VERSION[:2]) < (5, 7)
_NAP_MIN_S = 0.002
_NAP_MAX_S = 0.25


class Transport(base.Transport):
    """Connects kombu to Holdfast. docs/celery.md describes the URL and the options."""

    can_parse_url = True
    driver_type = driver_name = "holdfast"
    implements = base.Transport.implements.extend(asynchronous=True, exchange_type=EXCHANGE_KINDS)
    connection_errors = (*base.Transport.connection_errors, ConnectionError)
    recoverable_connection_errors = connection_errors

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self.configuration = configure(client)
        self._channels: list[Channel] = []
        self._channel_ids = itertools.count(1)
        self._changed = threading.Event()
        self._pid = os.getpid()
        self._hub: Any = None
        self._bell: tuple[socket.socket, socket.socket] | None = None  # It wakes the hub.
        self._nap: Any = None  # the hub's timer
        self._delivered_at = 0.0

    def driver_version(self) -> str:
        return version()

    def as_uri(self, uri: str, include_password: bool = False, mask: str = "**") -> str:
        return to_url(self.configuration.settings, None if include_password else mask)

    def establish_connection(self) -> Transport:
        try:
            timeout = max(self.client.connect_timeout or 0, _CONNECT_S)
            broker_for(self.configuration.settings).ping(timeout)
        except HoldfastError as error:
            raise ConnectionError(str(error)) from error
        return self

    def close_connection(self, connection: Any) -> None:
        if self._pid == os.getpid() and self._bell is not None:  # A child shares the hub's poller.
            self._hub.remove(self._bell[0])
            for end in self._bell:
                end.close()
        self._bell = None
        with contextlib.ExitStack() as closing:
            if worker_name():
                closing.callback(lambda: broker_for(self.configuration.settings).flush())
            for channel in list(self._channels):
                closing.callback(channel.close)

    def create_channel(self, connection: Any) -> Channel:
        channel = Channel(self, next(self._channel_ids))
        self._channels = [*self._channels, channel]
        return channel

    def close_channel(self, channel: Channel) -> None:
        self._channels = [one for one in self._channels if one is not channel]

    def wake(self) -> None:
        """A message may wait. Thread-safe."""
        if (bell := self._bell) is not None:
            with contextlib.suppress(OSError):  # It is ringing already, or has been closed.
                bell[1].send(b"\0")
        self._changed.set()

    def drain_events(self, connection: Any, timeout: float | None = None, **_: Any) -> None:
        """Delivers one message, or raises socket.timeout."""
        deadline = time.monotonic() + (threading.TIMEOUT_MAX if timeout is None else timeout)
        while True:
            self._changed.clear()
            if self._deliver():
                return
            left = min(deadline - time.monotonic(), self._longest_nap() or threading.TIMEOUT_MAX)
            if left <= 0 or not self._changed.wait(left):
                raise socket.timeout

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        self._hub, self._bell = loop, self._bell or socket.socketpair()
        for end in self._bell:
            end.setblocking(False)
        loop.add_reader(self._bell[0], self._on_bell, self._bell[0])
        self.wake()

    def _on_bell(self, bell: socket.socket) -> None:
        with contextlib.suppress(BlockingIOError):
            bell.recv(4096)
        turn_ends = time.monotonic() + _TURN_S
        while self._deliver():
            if time.monotonic() >= turn_ends:
                self.wake()
                break
        self._plan_nap()

    def _deliver(self) -> bool:
        """Commands come before tasks, so that a revocation overtakes its task."""
        if any(channel.consumers.deliver_copy() for channel in self._channels):
            return True
        if any(channel.consumers.deliver_task() for channel in self._channels):
            self._delivered_at = time.monotonic()
            return True
        return False

    def _longest_nap(self) -> float | None:
        """How soon the loop must wake. The longer the tasks have run, the later."""
        if not _ACKS_WAIT_FOR_LOOP:
            return None
        if not any(any(list(one.consumers.unsettled.values())) for one in self._channels):
            return None
        return min(max((time.monotonic() - self._delivered_at) / 4, _NAP_MIN_S), _NAP_MAX_S)

    def _plan_nap(self) -> None:
        if self._nap is not None:
            self._nap.cancel()
        nap = self._longest_nap()
        self._nap = None if nap is None else self._hub.call_later(nap, self._plan_nap)
