"""Keeps a step's value from outliving the rollback of the Django transaction around it."""

from __future__ import annotations

import contextlib
import contextvars
import functools
import re
import sys
from collections.abc import Iterator
from typing import Any, Callable

_CHANGES_NOTHING = re.compile(r"[\s(]*(SELECT|SAVEPOINT|RELEASE)\b", re.IGNORECASE)
_watching = contextvars.ContextVar[Any]("holdfast_transactions", default=None)


def _autocommits(connection: Any) -> bool:
    is_connected = connection.connection is not None
    return bool(connection.autocommit if is_connected else connection.settings_dict["AUTOCOMMIT"])


def _is_in_transaction(connection: Any) -> bool:
    """That of Django's TestCase does not count, because it never commits."""
    blocks = getattr(connection, "atomic_blocks", ())
    if any(getattr(block, "_from_testcase", False) for block in blocks):
        return False
    return connection.in_atomic_block or not _autocommits(connection)


@functools.cache
def _report_lookups(kind: Any) -> None:
    """An async step uses the connections of other threads, and Django has no list of those."""
    look_up = kind.__getitem__

    def report(connections: Any, alias: str) -> Any:
        connection = look_up(connections, alias)
        if (transactions := _watching.get()) is not None:
            transactions.note(connection, is_used=True)
        return connection

    kind.__getitem__ = report


class Transactions:
    """Those around one step. It never imports Django.

    An atomic block on the step's thread always counts, because a write through the driver leaves no
    sign. Other threads' connections, and those without autocommit, count once the step uses them.
    """

    def __init__(self) -> None:
        self._is_outer: dict[Any, bool] = {}  # by connection: it was in a transaction at first
        self._marks: dict[Any, Commit] = {}
        self._has_ended = False

    @contextlib.contextmanager
    def watch(self) -> Iterator[None]:
        connections = getattr(sys.modules.get("django.db"), "connections", None)
        if connections is not None and sys.modules["django.conf"].settings.configured:
            _report_lookups(connections.__class__)
            for alias in connections.databases:
                # Creating an unused connection would load its driver, which may be missing.
                if (one := getattr(connections._connections, alias, None)) is not None:
                    self.note(one, is_used=one.in_atomic_block)
        before = _watching.set(self)
        try:
            yield
        finally:
            self._has_ended = True
            for one in filter(self._is_outer.get, list(self._is_outer)):
                one.execute_wrappers.remove(self._execute)
            with contextlib.suppress(ValueError):  # The garbage collector has another context.
                _watching.reset(before)

    def note(self, connection: Any, *, is_used: bool) -> None:
        if self._has_ended:
            return
        if connection not in self._is_outer:
            self._is_outer[connection] = _is_in_transaction(connection)
            if self._is_outer[connection]:
                connection.execute_wrappers.insert(0, self._execute)
        if is_used and self._is_outer[connection] and connection not in self._marks:
            self._marks[connection] = Commit([connection], lambda: None)

    def _execute(self, execute: Any, sql: Any, params: Any, many: bool, context: Any) -> Any:
        """Without autocommit, a step can commit by itself, and then write again."""
        mark = self._marks.get(one := context["connection"])
        if mark is None or not (mark.is_open or _CHANGES_NOTHING.match(str(sql))):
            self._marks[one] = Commit([one], lambda: None)
        return execute(sql, params, many, context)

    @property
    def uncommitted(self) -> list[Any]:
        """The connections on which a rollback would undo the step."""
        return [one for one, mark in self._marks.items() if mark.is_open]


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
