"""The consumers of one channel: what waits for them, and what they have not settled yet."""

from __future__ import annotations

import itertools
import logging
import threading
from collections import deque
from typing import Any, Callable, NamedTuple

from celery import signals
from celery.worker import state
from kombu import Message
from kombu.exceptions import ChannelError

from .._broker._broker import Binding, Broker
from .._broker._intake import Key, News, Task
from .._model._errors import HoldfastError
from . import _process
from ._envelope import decode
from ._listeners import Listener
from ._routes import matches
from ._url import Configuration

log = logging.getLogger("holdfast_queue")

_STOP_CHECK_S = 0.1
_numbers = itertools.count(1)


class Consumer(NamedTuple):
    """queue: the cluster's name. A listener gets what matches its bindings, or else everything."""

    queue: str
    callback: Callable[[Message], None]
    no_ack: bool
    listener: Listener | None = None
    bindings: frozenset[Binding] = frozenset()


class Copy(NamedTuple):
    """The delivery tag of a listener's message."""

    listener: Listener
    body: bytes


class Consumers:
    """Any thread may settle a message. One thread at a time calls the other methods."""

    def __init__(
        self, channel: Any, configuration: Configuration, wake: Callable[[], None]
    ) -> None:
        self._channel = channel
        self._configuration = configuration
        self._wake = wake
        self._number = next(_numbers)
        self._broker: Broker | None = None  # the one that has this channel's intake
        self._prefetch = 0
        self._by_tag: dict[str, Consumer] = {}
        self._by_queue: dict[str, Consumer] = {}  # without the listeners
        self._inbox: deque[Task] = deque()
        self._revoked: deque[str] = deque()
        self._lost: set[Key] = set()
        self._is_closed = False
        self._is_connected = threading.Event()
        self._is_connected.set()
        self._error: HoldfastError | None = None
        self.unsettled: dict[Key, Any] = {}  # with Celery's Request, once a worker has made one
        self.worker: Any = None  # Celery's Consumer

    def add(self, tag: str, consumer: Consumer) -> None:
        self._by_tag = {**self._by_tag, tag: consumer}
        self._subscribe()
        self._wake()

    def remove(self, tag: str) -> None:
        self._by_tag = {other: one for other, one in self._by_tag.items() if other != tag}
        self._subscribe()
        for task in [task for task in self._inbox.copy() if task.queue not in self._by_queue]:
            self._inbox.remove(task)
            self._intake().settle(self._number, task.key, "returned", "")

    def limit(self, prefetch: int) -> None:
        self._prefetch = prefetch
        self._subscribe()

    def deliver_copy(self) -> bool:
        """Calls one listener's consumer. False: nothing waits, and each listener now reads."""
        for consumer in self._by_tag.values():
            if (listener := consumer.listener) is None:
                continue
            while (message := self.take_copy(listener)) is not None:
                key = str(message.delivery_info.get("routing_key"))
                if not consumer.bindings or any(matches(one, key) for one in consumer.bindings):
                    consumer.callback(message)
                    return True
            listener.want(self._wake)
        return False

    def take_copy(self, listener: Listener) -> Message | None:
        while listener.inbox:
            body = listener.inbox.popleft()
            try:
                return decode(body, self._channel, Copy(listener, body))
            except ValueError as error:
                log.warning("skipped a message: %s", error)
        return None

    def deliver_task(self) -> bool:
        """Calls one task's consumer. False: nothing waits."""
        if not self._is_connected.is_set():
            self._hold_back_prefetched_tasks()
        if (error := self._error) is not None:
            raise (ConnectionError if error.retryable else ChannelError)(str(error))
        if self._lost:
            self._forget_lost_tasks()
        if not self._inbox or not self._is_connected.is_set():
            return False
        task = self._inbox.popleft()
        while self._revoked:
            state.revoked.add(self._revoked.popleft())
        if (consumer := self._by_queue.get(task.queue)) is None:
            self._intake().settle(self._number, task.key, "returned", "")
        elif (message := self._open(task, consumer.no_ack)) is not None:
            consumer.callback(message)
        return True

    def get(self, queue: str, no_ack: bool) -> Message | None:
        while (task := self._intake().get(self._number, queue)) is not None:
            if (message := self._open(task, no_ack)) is not None:
                return message
        return None

    def settle(self, tag: Key | Copy, kind: str, reason: str = "") -> None:
        """kind: as in Intake.settle."""
        if isinstance(tag, Copy):
            if kind == "failed":
                tag.listener.inbox.append(tag.body)
        elif self.unsettled.pop(tag, self) is not self:
            self._intake().settle(self._number, tag, kind, reason)

    def close(self) -> None:
        """A task that has started pays for the worker's end, unless someone has stopped it."""
        self._by_tag, self._is_closed = {}, True
        self._inbox.clear()
        if (broker := self._broker) is None or not _process.receivers.pop(self._number, None):
            return  # After a fork, the tasks are the parent's.
        if self.worker is not None:  # Celery 5.2 would drop the last acknowledgements of gevent.
            self.worker.perform_pending_operations()
        if not _is_stopping():
            for key, request in list(self.unsettled.items()):
                if request is not None and request.time_start:
                    self.settle(key, "failed", "its worker has ended with an error")
        self.unsettled.clear()
        broker.close_intake(self._number)

    def _hold_back_prefetched_tasks(self) -> None:
        """Without acks_late, a task would run twice if its acknowledgement never arrived.

        The prefork pool gets its tasks from this loop, so the loop waits, as it does for RabbitMQ.
        """
        while self._error is None and not _is_stopping():
            requests = filter(None, self.unsettled.copy().values())
            if all(one.time_start or one.task.acks_late for one in requests):
                return
            if self._is_connected.wait(_STOP_CHECK_S):
                return

    def _forget_lost_tasks(self) -> None:
        """Celery drops its prefetched tasks only with the connection, which ends all leases."""
        lost = self._lost.copy()
        for task in [task for task in self._inbox.copy() if task.key in lost]:
            self._inbox.remove(task)
            self._intake().settle(self._number, task.key, "returned", "")
        unsettled = self.unsettled.copy()
        self._lost -= lost - unsettled.keys()
        has_prefetched = any(one is not None and not one.time_start for one in unsettled.values())
        if has_prefetched and lost >= unsettled.keys():
            raise ConnectionError("the leases of all of this worker's tasks have ended")

    def _open(self, task: Task, no_ack: bool) -> Message | None:
        self.unsettled[task.key] = None
        try:
            message = decode(task.body, self._channel, task.key)
        except ValueError as error:
            log.error("buried job %d: %s", task.key[0], error)
            self.settle(task.key, "buried", str(error))
            return None
        message.delivery_info["redelivered"] = task.is_redelivered
        message.consumers = self
        if no_ack:
            self.settle(task.key, "done")
        return message

    def _subscribe(self) -> None:
        self._by_queue = {one.queue: one for one in self._by_tag.values() if one.listener is None}
        if not self._is_closed and (self._by_queue or self._broker is not None):
            self._intake().subscribe(self._number, sorted(self._by_queue), self._prefetch)

    def _intake(self) -> Broker:
        if self._broker is None:
            settings, lease, _ = self._configuration
            broker = _process.broker_for(settings)
            _process.receivers[self._number] = settings, self._on_news
            broker.open_intake(self._number, _process.worker_name(), lease)
            self._broker = broker
        return self._broker

    def _on_news(self, news: News) -> None:
        self._revoked.extend(news.revoked)
        self._inbox.extend(news.tasks)
        self._lost.update(news.lost)
        if news.is_connected is not None:
            (self._is_connected.set if news.is_connected else self._is_connected.clear)()
        self._error = self._error or news.error
        self._wake()


def _is_stopping() -> bool:
    return state.should_stop is not None or state.should_terminate is not None


def _on_task_received(sender: Any, request: Any, **_: Any) -> None:
    consumers, key = getattr(request.message, "consumers", None), request.message.delivery_tag
    if isinstance(consumers, Consumers) and key in consumers.unsettled:
        consumers.worker, consumers.unsettled[key] = sender, request


signals.task_received.connect(_on_task_received)
