"""Releases a connection's pending tasks at its commit, and cancels them at a rollback.

Django has no hook for rollbacks: it only discards the callbacks of on_commit. But it also discards
them after a commit, if an earlier callback raises or the response to COMMIT is lost. To tell these
apart, this wraps the methods through which every database backend ends a transaction. It also
reads the statements that run while a task waits, because raw SQL can end one too.
"""

from __future__ import annotations

import atexit
import contextlib
import functools
import logging
import os
import weakref
from dataclasses import dataclass
from typing import Any, Callable

from django.db import DatabaseError, Error

from .._client._atomic import is_atomic
from .._client._commit_errors import hides_outcome
from .._client._pending import PendingJob, abandon, settle
from .._job._writes import is_rollback, may_commit
from .._transport._pending_jobs import CANCEL, RELEASE
from .._worker._children import before_kill
from ._exit_gate import gate
from ._isolation import has_failed

log = logging.getLogger("holdfast_queue")

_ATTRIBUTE = "_holdfast_watch"
_WRAPPED = (
    *("_commit", "_rollback", "_close", "_set_autocommit"),
    *("_savepoint", "_savepoint_commit", "_savepoint_rollback"),
)


@dataclass
class PendingTask:
    """It waits for all of its transactions, and runs if any of them has committed."""

    job: PendingJob
    name: str
    queue: str
    open_transactions: int
    is_committed: bool = False
    is_rolled_back: bool = False
    claimed_by: str = ""  # See ExitGate.
    reads: int = 0
    first_read_at: float = 0.0


def watch(connection: Any, result_id: str, task: PendingTask) -> None:
    if not hasattr(connection, _ATTRIBUTE):
        setattr(connection, _ATTRIBUTE, _Watch(connection))
    getattr(connection, _ATTRIBUTE).tasks[result_id] = task


def unwatch(connection: Any, result_id: str) -> None:
    if watched(connection, result_id):
        del getattr(connection, _ATTRIBUTE).tasks[result_id]


def watched(connection: Any, result_id: str) -> PendingTask | None:
    found: _Watch | None = getattr(connection, _ATTRIBUTE, None)
    return found.tasks.get(result_id) if found else None


def cancel_at_exit() -> None:
    """Cancels the tasks of open transactions, which the database rolls back when we are gone."""
    gate.close()
    for _ in range(2):  # The second round finds the tasks whose enqueues were in flight.
        watches = filter(None, (reference() for reference in _watches.copy()))
        tasks = [task for one in watches for task in one.uncommitted() if gate.claim_for_exit(task)]
        if tasks:
            names = ", ".join(sorted({task.name for task in tasks}))
            log.warning("the exit ends open transactions, so it cancels their tasks: %s", names)
            settle(CANCEL, [task.job for task in tasks])
        gate.wait()


_watches: set[weakref.ref[_Watch]] = set()  # A WeakSet cannot be read while threads add to it.
atexit.register(cancel_at_exit)
before_kill.append(cancel_at_exit)


class _Watch:
    """The tasks of one connection's open transaction. Only the connection's thread changes it."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._pid = os.getpid()
        self._tasks: dict[str, PendingTask] = {}
        self._tasks_before: dict[str, int] = {}  # by savepoint; one that is missing has none
        self._commit_failed = False
        for name in _WRAPPED:
            wrapper = functools.partial(getattr(self, name), getattr(connection, name))
            setattr(connection, name, wrapper)
        connection.execute_wrappers.insert(0, self._execute)  # Django pops its own from the end.
        _watches.add(weakref.ref(self, _watches.discard))

    @property
    def tasks(self) -> dict[str, PendingTask]:
        """By result id, oldest first. A forked child leaves its parent's tasks alone."""
        if self._pid != os.getpid():
            self._pid, self._tasks, self._tasks_before = os.getpid(), {}, {}
        return self._tasks

    def uncommitted(self) -> list[PendingTask]:
        """The tasks that a rollback would cancel. Any thread may call it."""
        tasks = [task for task in self.tasks.copy().values() if not task.is_committed]
        return [] if not tasks or self._is_idle_sqlite() else tasks

    def _execute(self, execute: Any, sql: Any, params: Any, many: bool, context: Any) -> Any:
        if not self.tasks:
            return execute(sql, params, many, context)
        # MySQL commits before DDL, even if that then fails.
        if may_commit(sql, self._connection.vendor) and not has_failed(self._connection):
            gate.claim_for_commit(self.tasks.values())
            self._keep_tasks()
        self._notice_sqlite_commit()
        try:
            result = execute(sql, params, many, context)
        except DatabaseError:
            if self._is_idle_sqlite():  # Some errors roll back the whole transaction.
                self._end(CANCEL)
            raise
        if is_rollback(sql):
            self._end(CANCEL)
        return result

    def _is_idle_sqlite(self) -> bool:
        if self._connection.vendor != "sqlite":
            return False
        driver = vars(self._connection)["connection"]  # A step counts the attribute as a write.
        try:
            return driver is not None and not driver.in_transaction
        except self._connection.Database.Error:  # It is closed.
            return False

    def _notice_sqlite_commit(self) -> None:
        """After COMMIT or executescript, SQLite commits each further statement of the block."""
        if not self._commit_failed and self._is_idle_sqlite():
            self._keep_tasks()

    def _keep_tasks(self) -> None:
        """They still wait for the end of the block, but a rollback no longer cancels them."""
        for task in self.tasks.values():
            task.is_committed = True

    def _commit(self, commit: Callable[[], None]) -> None:
        action = CANCEL if self.tasks and has_failed(self._connection) else RELEASE
        with gate.call():
            gate.claim_for_commit(self.tasks.values())
            try:
                commit()
            except BaseException as error:
                # If a rollback works after this, the database itself has rejected the commit.
                self._commit_failed = True
                if not isinstance(error, DatabaseError) or hides_outcome(error.__cause__ or error):
                    self._abandon()
                raise
            self._end(action)

    def _rollback(self, rollback: Callable[[], None]) -> None:
        self._notice_sqlite_commit()
        try:
            rollback()
        except (KeyboardInterrupt, SystemExit):  # Django's next step would release the tasks.
            with contextlib.suppress(Error):
                rollback()
                self._end(CANCEL)
            raise
        self._end(CANCEL)

    def _close(self, close: Callable[[], None]) -> None:
        try:
            close()
        finally:
            if self._commit_failed:
                self._abandon()
            self._end(CANCEL)

    def _set_autocommit(self, change: Callable[[bool], None], autocommit: bool) -> None:
        if autocommit and self.tasks:  # MySQL and SQLite commit here.
            gate.claim_for_commit(self.tasks.values())
        change(autocommit)
        if autocommit:
            self._end(RELEASE)

    def _savepoint(self, create: Callable[[str], None], name: str) -> None:
        create(name)
        if self.tasks:
            self._tasks_before[name] = len(self.tasks)

    def _savepoint_commit(self, commit: Callable[[str], None], name: str) -> None:
        commit(name)
        self._tasks_before.pop(name, None)
        if self._connection.atomic_blocks and not is_atomic(self._connection):
            self._end(RELEASE)

    def _savepoint_rollback(self, rollback: Callable[[str], None], name: str) -> None:
        rollback(name)
        self._end(CANCEL, kept=self._tasks_before.get(name, 0))

    def _take(self, kept: int) -> list[PendingTask]:
        if not kept:
            self._tasks_before.clear()
            self._commit_failed = False
        return [self.tasks.popitem()[1] for _ in range(len(self.tasks) - kept)][::-1]

    def _end(self, action: int, kept: int = 0) -> None:
        with gate.call():
            self._settle(action, self._take(kept))

    def _settle(self, action: int, tasks: list[PendingTask]) -> None:
        released, cancelled = [], []
        for task in tasks:
            task.open_transactions -= 1
            task.is_committed |= action == RELEASE
            task.is_rolled_back |= action == CANCEL
            if task.open_transactions or task.claimed_by == "exit":
                continue
            if task.is_committed:
                released.append(task.job)
                if task.is_rolled_back:
                    log.warning(
                        "task %s (job %d) runs despite a rollback, because raw SQL or another "
                        "database has committed, or its result was polled",
                        task.name,
                        task.job.id,
                    )
            else:
                cancelled.append(task)
        settle(CANCEL, [task.job for task in cancelled])
        settle(RELEASE, released)
        for task in cancelled:  # Only now, because Ctrl-C can interrupt a slow log.
            log.warning("cancelling task %s (job %d) after a rollback", task.name, task.job.id)

    def _abandon(self) -> None:
        """The database may still be committing, so a release could come too early."""
        for task in self._take(0):
            log.warning(
                "the outcome of the commit is unknown, so task %s (job %d) will run within 60 s",
                task.name,
                task.job.id,
            )
            abandon(task.job)
