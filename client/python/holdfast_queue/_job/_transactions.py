"""Keeps a step's value from outliving the rollback of the Django transaction that it wrote in."""

from __future__ import annotations

import contextlib
import functools
import re
import sys
from collections.abc import Iterator
from typing import Any, Callable

_CHANGES_NOTHING = re.compile(r"[\s(]*(SELECT|SAVEPOINT|RELEASE)\b", re.IGNORECASE)


def _autocommits(connection: Any) -> bool:
    is_connected = connection.connection is not None
    return bool(connection.autocommit if is_connected else connection.settings_dict["AUTOCOMMIT"])


def open_transactions() -> list[Any]:
    """This thread's connections that are in a transaction. It never imports Django."""
    connections = getattr(sys.modules.get("django.db"), "connections", None)
    if connections is None or not sys.modules["django.conf"].settings.configured:
        return []
    # Creating an unused connection would load its driver, which may be missing.
    used = [
        connections[alias]
        for alias, options in connections.databases.items()
        if hasattr(connections._connections, alias) or not options.get("AUTOCOMMIT", True)
    ]
    return [one for one in used if one.in_atomic_block or not _autocommits(one)]


@contextlib.contextmanager
def watch_writes() -> Iterator[list[Any]]:
    """Yields a list. Afterwards it has the connections on which a rollback would undo the block.

    A step that writes nothing is stored at once, so a rollback does not repeat a payment.
    """
    written: list[Any] = []
    connections = open_transactions()
    callbacks = [len(one.run_on_commit) for one in connections]
    writes: dict[Any, Commit] = {}  # The block may also commit by itself.

    def note(execute: Any, sql: Any, params: Any, many: bool, context: dict[str, Any]) -> Any:
        one = context["connection"]
        if not (one in writes and writes[one].is_open) and not _CHANGES_NOTHING.match(str(sql)):
            writes[one] = Commit([one], lambda: None)
        return execute(sql, params, many, context)

    with contextlib.ExitStack() as stack:
        for connection in connections:
            stack.enter_context(connection.execute_wrapper(note))
        yield written
    for one, before in zip(connections, callbacks):
        if (one in writes and writes[one].is_open) or len(one.run_on_commit) > before:
            written.append(one)


class _Savepoints:
    """Contains all savepoints so far. Django's own set lacks those of transaction.savepoint()."""

    def __init__(self, connection: Any) -> None:
        self._last = int(connection.savepoint_state)

    def __contains__(self, name: str) -> bool:
        return int(name.rpartition("x")[2]) <= self._last


def _commit(connection: Any) -> None:
    type(connection).commit(connection)
    hooks = connection.run_on_commit
    connection.run_on_commit = [hook for hook in hooks if not isinstance(hook[1], Commit)]
    for hook in hooks:
        if isinstance(hook[1], Commit):
            hook[1]()


class Commit:
    """Calls a function once all of some connections have committed.

    It waits among the callbacks of on_commit, which a rollback drops. But commit() itself calls it,
    because Django skips those while autocommit is off, and after one of them has raised.
    """

    def __init__(self, connections: list[Any], then: Callable[[], None]) -> None:
        self._connections, self._left, self._then = connections, len(connections), then
        is_robust = (False,) if sys.modules["django"].VERSION >= (4, 2) else ()
        for connection in connections:
            connection.run_on_commit.append((_Savepoints(connection), self, *is_robust))
            connection.commit = functools.partial(_commit, connection)

    def __call__(self) -> None:
        self._left -= 1
        if not self._left:
            self._then()

    @property
    def is_open(self) -> bool:
        """False after the commit, and after a rollback of the transaction or of its savepoint."""
        return any(hook[1] is self for one in self._connections for hook in one.run_on_commit)
