"""Keeps the receipts of tasks that go through the outbox.

written with the row ──the job is seen──▶ has the job's id ──the task ends──▶ expires ──▶ deleted

An expired receipt stays for as long as the cluster has its job or the job's record.
"""

from __future__ import annotations

import contextlib
import functools
import logging
import time
from datetime import timedelta
from typing import Any

from django.apps import apps
from django.db import Error, connections, transaction
from django.utils import timezone

from .._model._errors import HoldfastError
from .._model._limits import KEEP_MAX_S
from ._search import read_job
from ._settings import Settings

log = logging.getLogger("holdfast_queue")

_CHECKED_PER_TASK_MAX = 10
_CHECK_TIMEOUT_S = 1.0
_LIVE_JOB_CHECK_S = 86400
# A receipt with a job id needs no body, so the field can say that it is not extended again.
_LAST_EXTENSION = b"last"

_MAY_READ = """
    SELECT has_column_privilege(outbox::oid, 'body', 'SELECT')
        AND has_column_privilege(outbox::oid, 'refusal', 'SELECT')
        AND NOT row_security_active(outbox::oid)
    FROM to_regclass(%s) AS outbox"""


def receipts(settings: Settings) -> Any:
    return apps.get_model("holdfast", "Receipt").objects.using(settings.database)


def _in(seconds: float) -> Any:
    return timezone.now() + timedelta(seconds=seconds)


@functools.cache
def _warn_of_hidden_rows(table: str) -> None:
    log.warning(
        "cannot read the table %s, so a task is READY until a worker starts it, even if none "
        "ever will. Grant SELECT on the table, without row security",
        table,
    )


def refusal_of(settings: Settings, body: bytes) -> str | None:
    """Why the relay has set the task's row aside. Empty: the row waits. None: it has left."""
    table = ".".join(f'"{part}"' for part in settings.table.split("."))
    with connections[settings.database].cursor() as cursor:
        # Ask first, because a refused statement would abort the caller's transaction.
        cursor.execute(_MAY_READ, [table])
        if not cursor.fetchone()[0]:
            _warn_of_hidden_rows(settings.table)
            return ""
        cursor.execute(f"SELECT refusal FROM {table} WHERE body = %s LIMIT 1", [body])
        row = cursor.fetchone()
    return None if row is None else row[0] or ""


def note_job(settings: Settings, token: str, job_id: int) -> None:
    """Saves later readers a search. In a transaction, the row's lock would block the worker."""
    if connections[settings.database].get_autocommit():
        with contextlib.suppress(Error):  # The reader may have no right to write.
            receipts(settings).filter(token=token, job_id=None).update(job_id=job_id, body=b"")


def note_start(settings: Settings, token: str, job_id: int) -> None:
    receipts(settings).filter(token=token).update(job_id=job_id, body=b"", expires_at=None)


def note_end(settings: Settings, token: str) -> None:
    """A database error must not make a finished task run again."""
    try:
        receipts(settings).filter(token=token).update(expires_at=_in(settings.keep_s))
    except Error as error:
        log.warning("could not expire the receipt of a task: %s", error)


def delete_expired(settings: Settings) -> None:
    """Checks a few expired receipts, and deletes those that lead nowhere. Only logs errors."""
    expired = receipts(settings).filter(expires_at__lte=timezone.now(), job_id__isnull=False)
    due = expired.order_by("expires_at").select_for_update(skip_locked=True)
    try:
        with transaction.atomic(settings.database):
            for receipt in due[:_CHECKED_PER_TASK_MAX]:
                if _extend(settings, receipt):
                    receipt.save(using=settings.database)
                else:
                    receipt.delete(using=settings.database)
    except (Error, HoldfastError) as error:
        log.warning("could not delete the expired receipts of tasks: %s", error)


def _extend(settings: Settings, receipt: Any) -> bool:
    """Sets a later expiry if someone may still read the result."""
    try:
        job = read_job(settings.client, receipt.job_id, receipt.token, _CHECK_TIMEOUT_S)
    except HoldfastError as error:
        if error.reason != "NOT_PERMITTED":
            raise
        # Without `inspect`, only KEEP_RESULTS can say how long the record lasts.
        if settings.keep_s or bytes(receipt.body) == _LAST_EXTENSION:
            return False
        receipt.body, receipt.expires_at = _LAST_EXTENSION, _in(KEEP_MAX_S)
        return True
    if job is None:
        return False
    end = job.kept_until
    receipt.expires_at = _in(end.timestamp() - time.time() if end else _LIVE_JOB_CHECK_S)
    return True
