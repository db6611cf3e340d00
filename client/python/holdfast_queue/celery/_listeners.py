"""Celery's temporary queues: mailboxes, replies, events and broadcasts.

Each exists only in its process, as a position in a log. It reads ahead only while it is drained.
"""

from __future__ import annotations

import logging
import threading
from collections import OrderedDict, deque
from typing import Callable

from .._broker._broker import ANNOUNCE_S, Log
from .._broker._settings import Settings
from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._model._forks import after_fork
from ._process import broker_for

log = logging.getLogger("holdfast_queue")

_RETRY_S = 1.0
_WARN_S = 60.0
_MAILBOXES_MAX = 10_000  # Each thread that has sent a task with rpc:// has one.


class Listener:
    """Gets what is written after its creation. Thread-safe, with one consumer at a time."""

    def __init__(self, settings: Settings, source: Log, to: str = "") -> None:
        """to: it gets only the entries with this address."""
        self._settings = settings
        self._source = source
        self._to = to
        self._position = broker_for(settings).end_of(source)
        self._announce_at = self._warn_at = 0.0
        self._announce()
        self._reading = threading.Lock()
        self._is_waiting = False  # whether a thread of want() runs
        self._wake: Callable[[], None] = lambda: None
        self.inbox: deque[bytes] = deque()

    def want(self, wake: Callable[[], None]) -> None:
        """Reads in the background for a few seconds, and then calls `wake`."""
        self._wake = wake
        if not self._is_waiting:
            self._is_waiting = True
            threading.Thread(target=self._wait, name="holdfast-listener", daemon=True).start()

    def read(self, wait: bool) -> None:
        """Fills the inbox. Two reads may overlap, and each entry still arrives once."""
        while True:
            position = self._position
            bodies, end = broker_for(self._settings).read(self._source, position, self._to, wait)
            with self._reading:
                if self._position == position:
                    self.inbox.extend(bodies)
                    self._position = end
                    return
            if wait:
                return

    def _wait(self) -> None:
        try:
            self._announce()
            self.read(wait=True)
        except (HoldfastError, ConnectionError) as error:
            if time.monotonic() >= self._warn_at:
                self._warn_at = time.monotonic() + _WARN_S
                log.warning("could not read %s: %s", self._source.name, error)
            time.sleep(_RETRY_S)
        finally:
            self._is_waiting = False
            self._wake()

    def _announce(self) -> None:
        if self._source.is_optional and time.monotonic() >= self._announce_at:
            broker_for(self._settings).announce(self._source)
            self._announce_at = time.monotonic() + ANNOUNCE_S


# The listeners for replies, which must begin before the request, and so before their consumer.
mailboxes: OrderedDict[tuple[Settings, str], Listener] = OrderedDict()


def open_mailbox(settings: Settings, queue: str, source: Log, to: str) -> None:
    """A repeat keeps the mailbox. Beyond the limit, the one that was opened least recently goes."""
    key = (settings, queue)
    mailboxes[key] = mailboxes.get(key) or Listener(settings, source, to)
    mailboxes.move_to_end(key)
    while len(mailboxes) > _MAILBOXES_MAX:
        mailboxes.popitem(last=False)


after_fork(mailboxes.clear)
