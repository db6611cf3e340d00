"""Knows which SQLAlchemy session uses a connection, and whether that commits by itself."""

from __future__ import annotations

import contextlib
import weakref
from typing import Any

from sqlalchemy import event
from sqlalchemy.orm import Session

_sessions: weakref.WeakKeyDictionary[Any, weakref.ref[Any]] = weakref.WeakKeyDictionary()
_connections: weakref.WeakKeyDictionary[Any, weakref.WeakSet[Any]] = weakref.WeakKeyDictionary()
_seen: weakref.WeakSet[Any] = weakref.WeakSet()  # transactions of sessions


def listen() -> None:
    """Call it once."""
    event.listen(Session, "after_transaction_create", lambda _, begun: _seen.add(begun))
    event.listen(Session, "after_begin", lambda session, _, connection: note(session, connection))


def note(session: Any, connection: Any) -> None:
    _sessions[connection] = weakref.ref(session)
    _connections.setdefault(session, weakref.WeakSet()).add(connection)


def session_of(connection: Any) -> Any:
    found = _sessions.get(connection)
    return found and found()


def connections_of(session: Any) -> list[Any]:
    return [one for one in _connections.get(session, ()) if session_of(one) is session]


def is_known(transaction: Any) -> bool:
    """False: it began before the first enqueue with a session, so its connections are unknown."""
    return transaction in _seen


def has_committed(connection: Any) -> bool:
    """Whether a rollback would undo nothing, although SQLAlchemy has a transaction open."""
    with contextlib.suppress(Exception):  # The connection is closed or broken.
        proxy = connection.connection
        driver = proxy.dbapi_connection
        if connection.dialect.name == "sqlite":  # A program may also send BEGIN by itself.
            return driver.isolation_level is None and not proxy.driver_connection.in_transaction
        ask = getattr(driver, "get_autocommit", None)  # MySQL's drivers
        return bool(ask()) if ask else driver.autocommit is True
    return False


def has_left_transaction(connection: Any) -> bool:
    """SQLite's driver sends no BEGIN before a savepoint, whose release then commits."""
    if connection.dialect.name != "sqlite" or connection.closed or connection.invalidated:
        return False
    return not connection.connection.driver_connection.in_transaction
