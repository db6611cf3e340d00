"""Keeps a step's value from outliving the rollback of the Django transaction that it used."""

from __future__ import annotations

import contextlib
import contextvars
import functools
import gc
import importlib
import re
import sys
from collections.abc import Iterator
from types import BuiltinMethodType, CellType, FunctionType, MethodType
from typing import Any, Callable

_CHANGES_NOTHING = re.compile(r"[\s(]*(SELECT|SAVEPOINT|RELEASE)\b", re.IGNORECASE)
_DEPTH_MAX, _WIDTH_MAX = 8, 200  # of the search in a step's function
_HOLDERS = (BuiltinMethodType, CellType, MethodType, functools.partial, tuple)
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


def _reporting(name: str) -> property:
    def read(connection: Any) -> Any:
        if name not in vars(connection):
            raise AttributeError(name)
        if (transactions := _watching.get()) is not None:
            before = _watching.set(None)  # note() reads these attributes too.
            try:
                transactions.note(connection, is_used=True)
            finally:
                _watching.reset(before)
        return vars(connection)[name]

    return property(read, lambda connection, value: vars(connection).update({name: value}))


@functools.cache
def _report_uses() -> None:
    """Each use of a connection reads one of these attributes, on whichever thread it happens."""
    kind = importlib.import_module("django.db.backends.base.base").BaseDatabaseWrapper
    for name in ("connection", "execute_wrappers", "run_on_commit"):
        setattr(kind, name, _reporting(name))


def _holds(function: Any, driver: Any) -> bool:
    """Whether a function was given the driver's connection or a cursor, which bypass Django."""
    level = [function]
    for _ in range(_DEPTH_MAX):
        held: list[Any] = []
        for one in level[:_WIDTH_MAX]:
            is_cursor = hasattr(type(one), "fetchone")
            if (getattr(one, "connection", None) if is_cursor else one) is driver:
                return True
            if type(one) is FunctionType:
                held += [*(one.__closure__ or ()), *(one.__defaults__ or ())]
            elif type(one) in _HOLDERS:
                held += gc.get_referents(one)
        level = held
    return False


class Transactions:
    """Those that one step uses. It does nothing unless the program has loaded Django.

    A step that uses none is stored at once, so a rollback does not repeat a payment.
    """

    def __init__(self) -> None:
        self._is_outer: dict[Any, bool] = {}  # by connection: it was in a transaction at first
        self._marks: dict[Any, Commit] = {}
        self._has_ended = False

    @contextlib.contextmanager
    def watch(self, function: Callable[[], Any]) -> Iterator[None]:
        connections = getattr(sys.modules.get("django.db"), "connections", None)
        if connections is not None and sys.modules["django.conf"].settings.configured:
            _report_uses()
            for alias in connections.databases:
                # Creating an unused connection would load its driver, which may be missing.
                one = getattr(connections._connections, alias, None)
                if one is not None and one.connection is not None and _is_in_transaction(one):
                    self.note(one, is_used=_holds(function, one.connection))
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
