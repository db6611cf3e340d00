"""Keeps a step's value from outliving the rollback of the Django transaction that it wrote in."""

from __future__ import annotations

import contextlib
import contextvars
import functools
import importlib
import sys
from collections.abc import Iterator
from types import FrameType, SimpleNamespace
from typing import Any, Callable

from ._probes import works
from ._writes import Writes, classify, holds_driver

_TRUSTED = ("django.db.", "sentry_sdk.")  # Their statements pass through execute_wrappers.
_BYPASSES = ("callproc", "connection", "copy", "executescript", "stream")  # of a cursor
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


def _judge_read(name: str, reader: FrameType) -> Writes:
    """What the reader of an attribute can write, apart from statements that _execute sees."""
    method = reader.f_code.co_name
    if name in ("execute_wrappers", "run_on_commit"):
        return Writes.SEEN if method == "on_commit" else Writes.NONE
    if not reader.f_globals.get("__name__", "").startswith(_TRUSTED):
        return Writes.UNKNOWN
    if method == "__getattr__":
        method = reader.f_locals.get("attr", "")
    return Writes.UNKNOWN if method.startswith(_BYPASSES) else Writes.NONE


def _reporting(name: str) -> property:
    def read(owner: Any) -> Any:
        if name not in vars(owner):
            raise AttributeError(name)
        if (transactions := _watching.get()) is not None:
            connection = owner.db if name == "cursor" else owner
            transactions.note(connection, _judge_read(name, sys._getframe(1)))
        return vars(owner)[name]

    return property(read, lambda owner, value: vars(owner).update({name: value}))


@functools.cache
def _report_uses() -> None:
    """Each use of a connection reads one of these attributes, on whichever thread it happens."""
    kind = importlib.import_module("django.db.backends.base.base").BaseDatabaseWrapper
    for name in ("connection", "execute_wrappers", "run_on_commit"):
        setattr(kind, name, _reporting(name))
    importlib.import_module("django.db.backends.utils").CursorWrapper.cursor = _reporting("cursor")


def _sees_writes(connection: Any) -> bool:
    """Whether a read of the driver's connection is reported, and a closure that holds it found."""
    seen: list[Writes] = []
    before = _watching.set(SimpleNamespace(note=lambda _, writes: seen.append(writes)))
    try:
        driver = connection.connection
    finally:
        _watching.reset(before)
    return seen == [Writes.UNKNOWN] and holds_driver(lambda: [driver], connection)


def note_write(connection: Any) -> None:
    """For an effect of the running step that a rollback undoes, although it is no statement."""
    if (transactions := _watching.get()) is not None:
        transactions.note(connection, Writes.SEEN)


class Transactions:
    """Those that one step uses. It does nothing unless the program has loaded Django.

    A step that writes in none is stored at once, so a rollback does not repeat a payment.
    """

    def __init__(self) -> None:
        self._is_outer: dict[Any, bool] = {}  # by connection: it was in a transaction at first
        self._marks: dict[tuple[Any, Writes], Commit] = {}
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
                    can_see = works("Django's writes", functools.partial(_sees_writes, one))
                    is_clear = can_see and not holds_driver(function, one)
                    self.note(one, Writes.NONE if is_clear else Writes.UNKNOWN)
        before = _watching.set(self)
        try:
            yield
        finally:
            self._has_ended = True
            for one in filter(self._is_outer.get, list(self._is_outer)):
                one.execute_wrappers.remove(self._execute)
            with contextlib.suppress(ValueError):  # The garbage collector has another context.
                _watching.reset(before)

    def note(self, connection: Any, writes: Writes) -> None:
        if self._has_ended:
            return
        before = _watching.set(None)  # This reads the reporting attributes too.
        try:
            if connection not in self._is_outer:
                self._is_outer[connection] = _is_in_transaction(connection)
                if self._is_outer[connection]:
                    connection.execute_wrappers.insert(0, self._execute)
            if writes and self._is_outer[connection]:
                # A step can commit or roll back its own writes, and then write again.
                mark = self._marks.get((connection, writes))
                if mark is None or not mark.is_open:
                    self._marks[connection, writes] = Commit([connection], lambda: None)
        finally:
            _watching.reset(before)

    def _execute(self, execute: Any, sql: Any, params: Any, many: bool, context: Any) -> Any:
        self.note(context["connection"], classify(sql))
        return execute(sql, params, many, context)

    @property
    def uncommitted(self) -> list[Any]:
        """The connections on which a rollback may undo the step."""
        return list({one for (one, _), mark in self._marks.items() if mark.is_open})

    @property
    def has_seen_writes(self) -> bool:
        return any(kind is Writes.SEEN and mark.is_open for (_, kind), mark in self._marks.items())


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
