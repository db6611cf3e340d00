"""Keeps jobs pending until their SQLAlchemy session commits. It uses only public events.

A session's events do not say whether a transaction that ends without after_commit has sent its
COMMIT. The engine's events do, and _session_connections.py leads from them to the session. For a
transaction that began before the first enqueue, a context variable stands in.

This module imports SQLAlchemy, so the clients import it only when they get a session.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import threading
import weakref
from contextvars import ContextVar
from typing import Any

from sqlalchemy import event
from sqlalchemy.engine import Connection, Engine
from sqlalchemy.exc import DBAPIError, MissingGreenlet
from sqlalchemy.orm import Session, scoped_session
from sqlalchemy.util import await_only

from .._job._writes import may_commit
from .._model._checks import wrong_type
from .._transport._pending_jobs import CANCEL, RELEASE
from . import _session_connections as connections
from ._commit_errors import hides_outcome, will_roll_back
from ._pending import AsyncPendingJob, PendingJob, abandon, settle

log = logging.getLogger("holdfast_queue")

_KEY = "holdfast_queue.transaction"  # in Session.info
_ABANDON = 0  # an action beside RELEASE and CANCEL

_lock = threading.Lock()  # for adding the listeners of engines
_used_here: ContextVar[tuple[weakref.ref[_Transaction], ...]] = ContextVar(
    "holdfast_transactions", default=()
)


class Place:
    """A job's place in a transaction, which can end while the enqueue is still in flight."""

    def __init__(self, queue: str, savepoints: list[Any]) -> None:
        self.queue, self.savepoints = queue, savepoints
        self.job: PendingJob | None = None
        self.action: int | None = None

    def fill(self, job: PendingJob) -> int:
        """Returns the job's id."""
        self.job = job
        if self.action is not None:
            _apply(self.action, [job])
        return job.id

    async def fill_async(self, job: AsyncPendingJob) -> int:
        if self.action is None:
            return self.fill(job._job)
        return await asyncio.shield(asyncio.to_thread(self.fill, job._job))


class _Transaction:
    """An outermost transaction with jobs. Like its session, it serves one thread at a time."""

    def __init__(self, root: Any) -> None:
        self.root = root
        self.places: list[Place] = []
        self.is_async = False
        self.is_committed = False
        self.autocommits = False
        self.is_rolled_back = False
        self.commits = 0  # those that were sent, and that no database has rejected
        self.committing: Any = None  # the connection of the last one
        self.is_aborted = False  # A database has turned the COMMIT into a rollback.

    def note_use(self) -> None:
        others = (one for one in _open_here() if one is not self)
        _used_here.set(tuple(map(weakref.ref, (*others, self))))

    def end(self, action: int, places: list[Place], why: str = "") -> None:
        jobs = []
        for place in places:
            place.action = action
            if place.job is not None:
                jobs.append(place.job)
                if why:
                    log.warning("job %d of %s %s", place.job.id, place.queue, why)
        if jobs:
            (_apply_beside_loop if self.is_async else _apply)(action, jobs)


def reserve_place(given: Any, queue: str) -> Place:
    """Begins the session's transaction if necessary. Call it on the session's thread or task."""
    is_scoped = isinstance(given, scoped_session) or _is_named(given, "async_scoped_session")
    outer = given() if is_scoped else given
    session = outer.sync_session if _is_named(outer, "AsyncSession") else outer
    if not isinstance(session, Session):
        raise wrong_type("session", given, "a Session or AsyncSession of SQLAlchemy")
    with _lock:
        _listen_to_engines()
    if not session.in_transaction():
        if not getattr(session, "autobegin", True):
            raise RuntimeError("the session has no transaction; call its begin() first")
        session.begin()
    if not session.is_active:
        raise RuntimeError(
            "the session's transaction has ended or failed, so the job cannot join it. After an "
            "error, roll it back. In an after_commit listener, enqueue without the session"
        )
    _listen(session)
    if isinstance(session.bind, Connection):
        connections.note(session, session.bind)
    root, transaction = session.get_transaction(), session.info.get(_KEY)
    if transaction is None or transaction.root is not root:
        transaction = session.info[_KEY] = _Transaction(root)
    transaction.is_async |= outer is not session
    transaction.note_use()  # The commit may have begun, if this is a listener of its flush.
    savepoints, level = [], session.get_nested_transaction()
    while level is not None:
        savepoints.append(level)
        level = level.parent
    transaction.places.append(place := Place(queue, savepoints))
    return place


def _is_named(value: object, name: str) -> bool:
    """Importing SQLAlchemy's asyncio classes would require greenlet."""
    return any(kind.__name__ == name for kind in type(value).__mro__)


def _listen(session: Any) -> None:
    """Listeners stay, because SQLAlchemy cannot remove one while it calls them."""
    if _KEY not in session.info:
        session.info[_KEY] = None
        event.listen(session, "before_commit", _before_commit, insert=True)
        event.listen(session, "after_commit", _after_commit, insert=True)
        event.listen(session, "after_rollback", _after_rollback, insert=True)
        event.listen(session, "after_transaction_end", _after_end, insert=True)


@functools.cache
def _listen_to_engines() -> None:
    event.listen(Engine, "commit", _on_commit)
    event.listen(Engine, "commit_twophase", _on_commit)
    event.listen(Engine, "handle_error", _on_error)
    event.listen(Engine, "rollback", _on_rollback)
    event.listen(Engine, "before_cursor_execute", _on_statement)
    connections.listen()


def _open_here() -> list[_Transaction]:
    return [one for ref in _used_here.get() if (one := ref()) is not None and one.places]


def _users_of(connection: Any) -> list[_Transaction]:
    """In case of doubt, it names too many, so that no committed change lacks its job."""
    if (session := connections.session_of(connection)) is None:
        return [one for one in _open_here() if not connections.is_known(one.root)]
    transaction = session.info.get(_KEY)
    return [transaction] if transaction and transaction.places else []


def _before_commit(session: Any) -> None:
    if transaction := session.info.get(_KEY):
        transaction.note_use()  # FastAPI runs a `def` dependency in another context than its route.


def _on_commit(connection: Any, *_: Any) -> None:
    """The program may also commit a session's connection without the session."""
    for transaction in _users_of(connection):
        if transaction.is_rolled_back:
            continue
        if _has_failed(connection):
            transaction.is_aborted = True
        else:
            transaction.commits += 1
            transaction.committing = connection


def _has_failed(connection: Any) -> bool:
    if connection.dialect.name != "postgresql" or connection.invalidated:
        return False
    return will_roll_back(connection.connection.driver_connection)


def _on_statement(connection: Any, _: Any, statement: str, *__: Any) -> None:
    if _users_of(connection) and may_commit(statement, connection.dialect.name):
        _on_commit(connection)


def _on_rollback(connection: Any) -> None:
    for transaction in _users_of(connection):
        transaction.autocommits |= connections.has_committed(connection)


def _on_error(context: Any) -> None:
    for transaction in [] if context.connection is None else _users_of(context.connection):
        if transaction.committing is None or transaction.committing is not context.connection:
            continue
        transaction.committing = None
        is_response = (
            isinstance(context.sqlalchemy_exception, DBAPIError) and not context.is_disconnect
        )
        if is_response and not (context.statement or hides_outcome(context.original_exception)):
            transaction.commits -= 1


def _after_commit(session: Any) -> None:
    """SQLAlchemy also calls it for a savepoint."""
    if not (transaction := session.info.get(_KEY)):
        return
    if not session.in_nested_transaction():
        transaction.is_committed = True
    elif any(map(connections.has_left_transaction, connections.connections_of(session))):
        places, transaction.places = transaction.places, []
        transaction.end(RELEASE, places)


def _after_rollback(session: Any) -> None:
    if not (transaction := session.info.get(_KEY)):
        return
    if (savepoint := session.get_nested_transaction()) is None:
        transaction.is_rolled_back = True
        return
    places, undone = transaction.places, []
    while places and savepoint in places[-1].savepoints:
        undone.append(places.pop())
    transaction.end(CANCEL, undone)


def _after_end(session: Any, ended: Any) -> None:
    """Runs after a commit, a rollback or close(), once the connections are back in their pools."""
    transaction = session.info.get(_KEY)
    if transaction is None or transaction.root is not ended:
        return
    session.info[_KEY] = None
    places, transaction.places = transaction.places, []
    if transaction.is_aborted and not transaction.commits:
        transaction.end(CANCEL, places, "is cancelled, because its transaction had failed")
    elif transaction.is_committed and _outlives(session):
        why = "runs now, although its session's outer transaction has not committed"
        transaction.end(RELEASE, places, why)
    elif transaction.is_committed or transaction.autocommits:
        transaction.end(RELEASE, places)
    elif transaction.commits or (_outlives(session) and not transaction.is_rolled_back):
        # The database may still be committing, so a release could come too early.
        transaction.end(_ABANDON, places, "runs within 60 s, because its commit may have happened")
    elif transaction.is_rolled_back:
        transaction.end(CANCEL, places)
    else:
        why = (
            "is cancelled, because its session closed without a commit after the enqueue. "
            "Enqueue before the commit, or without the session"
        )
        transaction.end(CANCEL, places, why)


def _outlives(session: Any) -> bool:
    """Whether the session's changes are still in a transaction that the program has begun."""
    has_savepoint = getattr(session, "join_transaction_mode", "") == "create_savepoint"
    bind = session.bind
    return isinstance(bind, Connection) and bind.in_transaction() and not has_savepoint


def _apply(action: int, jobs: list[PendingJob]) -> None:
    if action != _ABANDON:
        settle(action, jobs)
        return
    for job in jobs:
        abandon(job)


def _apply_beside_loop(action: int, jobs: list[PendingJob]) -> None:
    """An AsyncSession calls listeners on the event loop, in a greenlet that can await."""
    try:
        applied = asyncio.get_running_loop().run_in_executor(None, _apply, action, jobs)
    except RuntimeError:  # The loop or its executor has stopped.
        _apply(action, jobs)
        return
    with contextlib.suppress(MissingGreenlet):  # The program has called its sync_session.
        await_only(asyncio.shield(applied))
