"""Defaults for a project on SQLite, whose code has rarely met a second writer."""

from __future__ import annotations

import contextlib
import logging
import threading
import weakref
from collections.abc import Iterator

import django
from django.apps import apps
from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections

from ._message import Message

log = logging.getLogger("holdfast_queue")

_TURN_S = 5.0  # as long as the earlier call may wait for the database

_lock = threading.Lock()
_turns: weakref.WeakValueDictionary[str, threading.Lock] = weakref.WeakValueDictionary()


def _is_default() -> bool:
    engine: str = connections.settings[DEFAULT_DB_ALIAS]["ENGINE"]
    return engine.endswith((".sqlite3", ".spatialite"))


def _lacks_mode() -> bool:
    """By default, a transaction that reads and then writes fails at once beside another writer."""
    options = connections.settings[DEFAULT_DB_ALIAS]["OPTIONS"]
    return _is_default() and django.VERSION >= (5, 1) and "transaction_mode" not in options


def wait_for_locks() -> None:
    """Only for Wagtail, whose admin cannot work beside a worker otherwise.

    Other projects may rely on read-only transactions that overlap, so they only get a warning.
    """
    backends = getattr(settings, "TASKS", {}).values()
    has_workers = any("holdfast" in one.get("BACKEND", "").lower() for one in backends)
    if has_workers and apps.is_installed("wagtail") and _lacks_mode():
        database = connections.settings[DEFAULT_DB_ALIAS]
        database["OPTIONS"] = {**database["OPTIONS"], "transaction_mode": "IMMEDIATE"}


def warn_of_locks() -> None:
    if _lacks_mode():
        log.warning(
            'on SQLite, views and tasks that write at the same time can fail with "database is '
            'locked". To make them wait, add "transaction_mode": "IMMEDIATE" to its OPTIONS'
        )


@contextlib.contextmanager
def turn_of(message: Message) -> Iterator[None]:
    """Waits briefly while this process runs the same task with the same arguments.

    Each save of a row enqueues the same call. Those calls all find nothing, wait for SQLite's lock
    and then insert the same row, as Wagtail's search index does.
    """
    with contextlib.ExitStack() as held:
        if _is_default():
            call = repr((message.path, message.args, message.kwargs))
            with _lock:
                turn = _turns.setdefault(call, threading.Lock())
            if turn.acquire(timeout=_TURN_S):
                held.callback(turn.release)
        yield
