"""Adds the job of a task without an outbox: as a pending job if a transaction is open."""

from __future__ import annotations

from typing import TypeVar

from django.db import connections

from .._client._atomic import follows_other_commit, is_atomic, is_deliberate
from .._client._client import Client
from .._job._transactions import note_write
from .._model import _real_time as time
from .._model._job_fields import JobOptions
from ._exit_gate import gate
from ._isolation import is_in_manual_transaction
from ._message import Message
from ._settings import Settings
from ._transaction_watch import PendingTask, unwatch, watch, watched

T = TypeVar("T")

AT_ONCE = "_holdfast_at_once"
_POLL_S = 1.0
_POLL_READS_MIN = 3  # A read before some slow work and one after it are not polling.


def enqueue_at_once(task: T) -> T:
    """Decorates a task that must not wait for a commit, and must survive a rollback.

    The task also bypasses the outbox. For another package's task, call this in an app's ready().
    """
    setattr(getattr(task, "func", task), AT_ONCE, True)
    return task


def add_job(settings: Settings, message: Message, options: JobOptions) -> int:
    """Returns the job's id. Raises the errors of Client.enqueue."""
    queue, body = settings.queue(message.queue_name), message.encode()
    used = connections.all(initialized_only=True)
    warn = settings.client._warnings.warn_or_reject
    if atomic := list(filter(is_atomic, used)):
        is_committed = len(used) > len(atomic) and follows_other_commit(atomic)
        with gate.call():
            if not is_committed:
                gate.check_enqueue()
            job = settings.client.enqueue_pending(queue, body, **options)
            try:
                task = PendingTask(job, message.path, queue, len(atomic), is_committed)
                for connection in atomic:
                    watch(connection, message.result_id(job.id), task)
            except (KeyboardInterrupt, SystemExit):
                for connection in atomic:
                    unwatch(connection, message.result_id(job.id))
                job.cancel()
                raise
            for connection in atomic:
                note_write(connection)
            return job.id
    if any(map(is_in_manual_transaction, used)):
        # Such a program need not commit again, and a pending job would then be lost.
        warn("enqueue_outside_transaction", queue, "A task waits for a commit only in atomic().")
    return add_at_once(settings.client, queue, body, options)


def add_at_once(client: Client, queue: str, body: bytes, options: JobOptions) -> int:
    """Calls Client.enqueue, which programs may wrap, without its warning about a transaction."""
    token = is_deliberate.set(True)
    try:
        return client.enqueue(queue, body, **options)
    finally:
        is_deliberate.reset(token)


def note_read(settings: Settings, result_id: str) -> None:
    """Releases a task that its own transaction polls, because each would wait for the other."""
    found = (watched(one, result_id) for one in connections.all(initialized_only=True))
    task = next(filter(None, found), None)
    if task is None:
        return
    now = time.monotonic()
    task.reads += 1
    if task.reads == 1:
        task.first_read_at = now
    if task.reads >= _POLL_READS_MIN and now - task.first_read_at > _POLL_S:
        detail = f"The task is {task.name}."
        settings.client._warnings.warn_or_reject("result_polled_in_transaction", task.queue, detail)
        task.is_committed = True
        task.job.release()
