"""Keeps the state that one task leaves in Django from reaching the next task."""

from __future__ import annotations

import contextlib
import contextvars
import threading
from collections.abc import Iterator
from typing import Any, Callable

from django.conf import settings
from django.core.cache import caches
from django.db import Error, close_old_connections, connections, reset_queries
from django.db.transaction import TransactionManagementError
from django.urls import set_script_prefix, set_urlconf
from django.utils import timezone, translation

from .._client._commit_errors import will_roll_back
from .._job._job import Job

# The thread of the job's innermost scope. Async middleware makes a job use two threads.
_scope: contextvars.ContextVar[int | None] = contextvars.ContextVar("holdfast_scope", default=None)
_thread = threading.local()
_IDLE, _IN_TRANSACTION, _IN_FAILED_TRANSACTION = 0, 2, 3  # psycopg's states


@contextlib.contextmanager
def job_scope() -> Iterator[None]:
    """Does for a job what Django does around a request. Inside a scope, it does nothing."""
    outer = _scope.get()
    if outer == threading.get_ident():
        yield
        return
    before = _scope.set(threading.get_ident())
    try:
        if outer is None:
            # A job has its own context, but old versions of asgiref share state between contexts.
            translation.deactivate()
            timezone.deactivate()
            set_urlconf(None)
        set_script_prefix(settings.FORCE_SCRIPT_NAME or "/")
        _reuse_caches()
        reset_queries()
        close_old_connections()
        yield
    finally:
        _scope.reset(before)
        _release_connections()


def _reuse_caches() -> None:
    """Django keeps cache clients in the context, so each job would open new connections."""
    if not hasattr(_thread, "caches"):
        _thread.caches = {}
        for alias in caches:
            with contextlib.suppress(Exception):  # A broken cache fails only the tasks that use it.
                _thread.caches[alias] = caches.create_connection(alias)
    for alias, cache in _thread.caches.items():
        caches[alias] = cache


def around_middleware(job: Job, run: Callable[[], Any]) -> Any:
    """Goes before the project's middleware, which uses the same connections as the task."""
    with job_scope():
        return run()


@contextlib.contextmanager
def no_open_transaction(has_middleware: bool) -> Iterator[None]:
    """Rolls back the transactions that the block has begun and not ended.

    Raises a TransactionManagementError if the block ends as usual inside `atomic`, or with changes
    that it has not committed.
    """
    before = connections.all(initialized_only=True)
    depths = {one.alias: len(one.atomic_blocks) for one in before}
    inherited = {one.alias for one in before if _is_in_transaction(one)}
    unfinished = []
    try:
        yield
    finally:
        for connection in connections.all(initialized_only=True):
            # Where the settings turn autocommit off, middleware can commit without having begun.
            is_own = connection.settings_dict["AUTOCOMMIT"] or not has_middleware
            if _leave_atomic_blocks(connection, depths.get(connection.alias, 0)):
                unfinished.append(connection.alias)
            elif is_own and connection.alias not in inherited and not connection.in_atomic_block:
                if _loses_changes(connection):
                    unfinished.append(connection.alias)
                _close_if_in_transaction(connection)
    if unfinished:
        raise TransactionManagementError(
            "the task returned inside an atomic block or another open transaction of the database "
            f"{unfinished[0]!r}, so its changes were rolled back"
        )


def _leave_atomic_blocks(connection: Any, depth: int) -> bool:
    blocks = connection.atomic_blocks[depth:]
    for block in reversed(blocks):
        with contextlib.suppress(Error):
            block.__exit__(TransactionManagementError, None, None)
    return bool(blocks)


def _postgres_status(driver: Any) -> int:
    status = getattr(getattr(driver, "info", None), "transaction_status", None)
    return status if isinstance(status, int) else _IDLE  # A MongoClient has every attribute.


def has_failed(connection: Any) -> bool:
    return will_roll_back(connection.connection)


def is_in_manual_transaction(connection: Any) -> bool:
    """Whether a transaction may be open outside `atomic`, after BEGIN or without autocommit."""
    driver = vars(connection)["connection"]  # A step would count the attribute as a write.
    if connection.in_atomic_block or driver is None:
        return False
    if connection.vendor == "postgresql":
        return _postgres_status(driver) in (_IN_TRANSACTION, _IN_FAILED_TRANSACTION)
    state = getattr(driver, "in_transaction", None)  # A MongoClient has every attribute.
    return bool(state) if isinstance(state, int) else not connection.autocommit


def _is_sqlite_in_transaction(connection: Any) -> bool:
    if connection.vendor != "sqlite" or connection.connection is None:
        return False
    try:
        return bool(connection.connection.in_transaction)
    except connection.Database.ProgrammingError:  # The task has closed the driver's connection.
        connection.connection = None
        return False


def _is_in_transaction(connection: Any) -> bool:
    """After a BEGIN in raw SQL, only the driver knows of the transaction."""
    driver = connection.connection
    return driver is not None and bool(
        connection.autocommit != connection.settings_dict["AUTOCOMMIT"]
        or _postgres_status(driver) != _IDLE
        or _is_sqlite_in_transaction(connection)
    )


def _loses_changes(connection: Any) -> bool:
    """Whether an open transaction may have written anything. It may roll the transaction back."""
    driver = connection.connection

    def ask(sql: str) -> Any:
        with connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchone()[0]

    try:
        if _postgres_status(driver) in (_IN_TRANSACTION, _IN_FAILED_TRANSACTION):
            return ask("SELECT txid_current_if_assigned()") is not None
        if _is_sqlite_in_transaction(connection):
            schema = ask("PRAGMA schema_version")
            connection.rollback()
            return bool(driver.total_changes or schema != ask("PRAGMA schema_version"))
    except Error:
        return True
    return False


def _close_if_in_transaction(connection: Any) -> None:
    if _is_in_transaction(connection):
        with contextlib.suppress(Error):
            connection.close()


def _release_connections() -> None:
    """An error here must not change how the job ends."""
    for connection in connections.all(initialized_only=True):
        _leave_atomic_blocks(connection, 0)
        _close_if_in_transaction(connection)
        with contextlib.suppress(Error):
            connection.close_if_unusable_or_obsolete()
    with contextlib.suppress(Exception):  # Each cache's driver has its own errors.
        caches.close_all()
