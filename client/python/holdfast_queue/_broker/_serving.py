"""The helper: a process that makes the calls of one Celery worker, and ends with it.

The worker's pool forks whenever it replaces a child, and a fork can hang while gRPC is in use.
The helper also renews leases while a task keeps the worker's interpreter busy.
"""

from __future__ import annotations

import functools
import logging
import os
import queue
import socket
import threading
from collections import deque
from typing import Any

from .._model import _real_time as time
from .._model._errors import HoldfastError
from .._worker._threads import Threads
from ._broker import Broker, Log
from ._logs import Entry
from ._pipe import LOG, NEWS, ONE_WAY, Pipe

log = logging.getLogger("holdfast_queue")

_POSTS_MAX = 10_000  # that wait for one log; further ones displace the oldest
_BATCH_MAX = 500
_BATCH_BYTES = 256 << 10
_EVENT_PAUSE_S = 0.1  # so that a busy worker's events share few writes
_FLUSH_S = 2.0
_LOG_LINES_MAX = 10_000


class _BackgroundBroker(Broker):
    """Posts in batches and in the background, because the worker's event loop must not wait."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._changed = threading.Condition()
        self._posts: dict[Log, deque[Entry]] = {}  # Each has a thread.
        self._threads = Threads()

    def post(self, to: Log, entries: list[Entry]) -> None:
        with self._changed:
            if to not in self._posts:
                self._posts[to] = deque(maxlen=_POSTS_MAX)
                self._threads.start(functools.partial(self._post_all, to))
            self._posts[to].extend(entries)

    def flush(self) -> None:
        with self._changed:
            time.wait_for(self._changed, lambda: not any(self._posts.values()), _FLUSH_S)

    def _post_all(self, to: Log) -> None:
        while True:
            with self._changed:
                if not (batch := _first_batch(self._posts[to])):
                    del self._posts[to]
                    return
            super().post(to, batch)
            with self._changed:
                waiting = self._posts[to]
                for entry in batch:
                    if waiting and waiting[0] is entry:
                        waiting.popleft()
                self._changed.notify_all()
            if to.is_optional and len(waiting) < len(batch) + _BATCH_MAX:
                time.sleep(_EVENT_PAUSE_S)


def _first_batch(entries: deque[Entry]) -> list[Entry]:
    batch: list[Entry] = []
    size = 0
    for entry in entries:
        size += len(entry.body)
        if batch and (size > _BATCH_BYTES or len(batch) == _BATCH_MAX):
            break
        batch.append(entry)
    return batch


class _Outbox(logging.Handler):
    """Sends from its own thread, because leases must be renewed while the worker reads nothing.

    The prefetch limits the tasks in it, and the worker's threads limit the responses.
    """

    def __init__(self, pipe: Pipe) -> None:
        super().__init__()
        self._pipe = pipe
        self._waiting: queue.SimpleQueue[tuple[Any, ...]] = queue.SimpleQueue()
        threading.Thread(target=self._send_all, daemon=True).start()

    def send(self, *message: Any) -> None:
        self._waiting.put(message)

    def emit(self, record: logging.LogRecord) -> None:
        if self._waiting.qsize() < _LOG_LINES_MAX:
            self.send(LOG, record.levelno, self.format(record))

    def _send_all(self) -> None:
        try:
            while True:
                self._pipe.send(*self._waiting.get())
        except OSError:
            pass  # The worker has ended, which main() is about to see.
        finally:
            self._pipe.socket.shutdown(socket.SHUT_WR)  # No call may wait forever.


def _respond(outbox: _Outbox, number: int, method: Any, arguments: Any) -> None:
    try:
        outbox.send(number, method(*arguments), None)
    except (HoldfastError, ValueError) as error:
        outbox.send(number, None, error)
    except Exception as error:  # The caller must not wait forever.
        log.exception("the helper's call has failed")
        outbox.send(number, None, HoldfastError(repr(error), reason="INTERNAL_ERROR"))


def main(descriptor: int) -> None:
    """The first message is a call whose only argument is the Settings."""
    pipe, threads = Pipe(socket.socket(fileno=descriptor)), Threads()
    outbox = _Outbox(pipe)
    log.addHandler(outbox)
    log.setLevel(logging.INFO)
    brokers: list[Broker] = []

    def start(settings: Any) -> None:
        brokers.append(_BackgroundBroker(settings, functools.partial(outbox.send, NEWS)))

    for number, name, arguments in pipe.receive():
        if not brokers:
            _respond(outbox, number, start, arguments)
        elif name in ONE_WAY:
            getattr(brokers[0], name)(*arguments)
        else:  # The worker's threads limit the number of these.
            method = getattr(brokers[0], name)
            threads.start(functools.partial(_respond, outbox, number, method, arguments))
    for broker in brokers:
        broker.close()
    os._exit(0)  # Other threads still wait for the cluster.
