"""Exchanges and bindings: which queues get a task, and which log gets another message."""

from __future__ import annotations

import functools
import re
import zlib
from collections.abc import Iterable

from kombu.exceptions import OperationalError

from .._broker._broker import Binding, Log
from .._broker._settings import Settings
from .._model import _real_time as time
from ._process import broker_for

_CONTROL_KEEP_S = 300.0  # as Celery's control_queue_ttl
_EVENT_KEEP_S = 60.0
_RESULT_KEEP_S = 86400.0  # as Celery's result_expires
_RESULT_LOGS = 16  # A client reads past the results of the others in its log.
_STORED_S = 5.0  # for how long the cluster's bindings are kept in mind
_WORKER_DIRECT = "C.dq2"
_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def is_control(exchange: str) -> bool:
    return exchange.endswith(".pidbox")


def is_reply(exchange: str) -> bool:
    return exchange.startswith("reply.") and is_control(exchange)


def is_result_queue(name: str) -> bool:
    """The backend rpc:// names each client's queue by a UUID."""
    return _UUID.fullmatch(name) is not None


def matches(binding: Binding, key: str) -> bool:
    if binding.kind == "topic":
        return _matches_topic(binding.key.split("."), key.split("."))
    return binding.kind == "fanout" or binding.key == key


def _matches_topic(pattern: list[str], words: list[str]) -> bool:
    """As in AMQP 0-9-1: "*" stands for one word, and "#" for any number of them."""
    reached = {0}  # how many words the pattern so far can have matched
    for part in pattern:
        if part == "#":
            reached = set(range(min(reached), len(words) + 1))
        else:
            reached = {n + 1 for n in reached if n < len(words) and part in ("*", words[n])}
        if not reached:
            return False
    return len(words) in reached


def _implied(exchange: str, key: str) -> str | None:
    """The queue that Celery binds in this way by itself: any plain one, or for worker_direct."""
    if exchange == _WORKER_DIRECT:
        return f"{key}.dq2"
    return key if exchange == key else None


class Routes:
    """The declarations of one process for one cluster. Thread-safe."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.kinds: dict[str, str] = {}  # of the exchanges
        self.bindings: dict[str, frozenset[Binding]] = {}  # by queue
        self._stored: list[Binding] = []
        self._stored_until = 0.0

    def log_of(self, exchange: str) -> Log:
        name = self._settings.queue(f"celery.exchange.{exchange}")
        if self.kinds.get(exchange) == "topic":
            return Log(name, _EVENT_KEEP_S, is_optional=True)
        return Log(name, _CONTROL_KEEP_S)

    def result_log(self, queue: str) -> Log:
        number = zlib.crc32(queue.encode()) % _RESULT_LOGS
        return Log(self._settings.queue(f"celery.results.{number}"), _RESULT_KEEP_S)

    def publish(self, bindings: Iterable[Binding]) -> None:
        """Stores a consumer's bindings for the producers, except the one for worker_direct."""
        for binding in bindings:
            if binding.exchange != _WORKER_DIRECT:
                broker_for(self._settings).bind(binding)

    def queues_for(self, exchange: str, key: str) -> set[str]:
        """The result is never empty. "" stands for the listeners of a fanout exchange."""
        if time.monotonic() >= self._stored_until or not self._bound(exchange, key):
            self._stored = broker_for(self._settings).bindings()
            self._stored_until = time.monotonic() + _STORED_S
        if found := self._bound(exchange, key):
            return found
        if self.kinds.get(exchange) == "fanout":
            return {""}
        if queue := _implied(exchange, key):
            return {queue}
        raise OperationalError(
            f"no queue is bound to the exchange {exchange!r} with the routing key {key!r}, so the "
            "task was not sent; name its queue, or first start a worker for that queue"
        )

    def _bound(self, exchange: str, key: str) -> set[str]:
        own = [one for bindings in list(self.bindings.values()) for one in bindings]
        known = (*own, *self._stored)
        return {one.queue for one in known if one.exchange == exchange and matches(one, key)}


routes_for = functools.lru_cache(maxsize=None)(Routes)
