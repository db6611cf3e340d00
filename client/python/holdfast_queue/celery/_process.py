"""Gives each process one Broker for a cluster. That of a worker runs in a helper process."""

from __future__ import annotations

import functools
import threading
from typing import Any, Callable, cast

from celery import signals

from .._broker._broker import Broker
from .._broker._intake import News
from .._broker._remote import RemoteBroker
from .._broker._settings import Settings
from .._model._errors import HoldfastError
from .._model._forks import after_fork, notice_fork

_HELPER_ENDED = HoldfastError("the worker's helper process has ended", retryable=True)


class _Process:
    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.worker_name = ""  # Only a worker's main process has one.
        self.brokers: dict[Settings, Any] = {}


_process = _Process()
receivers: dict[int, tuple[Settings, Callable[[News], None]]] = {}  # by the number of their intake


def worker_name() -> str:
    return _process.worker_name


def broker_for(settings: Settings) -> Broker:
    """Do not keep the result across a fork, or the start of a worker."""
    notice_fork()
    broker = _process.brokers.get(settings)
    if broker is None or getattr(broker, "has_ended", False):
        with _process.lock:
            if _process.brokers.get(settings) is broker:
                _process.brokers[settings] = _new_broker(settings)
            broker = _process.brokers[settings]
    return cast(Broker, broker)


def _new_broker(settings: Settings) -> Broker | RemoteBroker:
    if _process.worker_name and RemoteBroker.is_supported:
        return RemoteBroker(settings, _on_news, functools.partial(_on_helper_end, settings))
    return Broker(settings, _on_news)


def _on_news(number: int, news: News) -> None:
    if (receiver := receivers.get(number)) is not None:
        receiver[1](news)


def _on_helper_end(settings: Settings) -> None:
    for its_settings, receive in list(receivers.values()):
        if its_settings == settings:
            receive(News(error=_HELPER_ENDED))


def _on_worker_init(sender: Any, **_: Any) -> None:
    """From now on, this process must not use gRPC, because its pool forks."""
    if not _process.worker_name:
        earlier, _process.brokers = _process.brokers, {}
        for broker in earlier.values():
            broker.close()
    _process.worker_name = sender.hostname


def _in_child() -> None:
    global _process  # noqa: PLW0603
    for broker in _process.brokers.values():
        if isinstance(broker, RemoteBroker):
            broker.forget()
    _process = _Process()
    receivers.clear()


signals.worker_init.connect(_on_worker_init)
after_fork(_in_child)
