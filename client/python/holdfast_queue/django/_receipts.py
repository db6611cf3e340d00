"""Keeps the receipts of tasks that go through the outbox.

written with the row ──the task starts──▶ has the job's id ──it ends──▶ expires ──▶ deleted
"""

from __future__ import annotations

import logging
from datetime import timedelta
from typing import Any

from django.apps import apps
from django.db import Error
from django.utils import timezone

from ._settings import Settings

log = logging.getLogger("holdfast_queue")

_DELETED_PER_TASK_MAX = 100


def receipts(settings: Settings) -> Any:
    return apps.get_model("holdfast", "Receipt").objects.using(settings.database)


def note_start(settings: Settings, token: str, job_id: int) -> None:
    receipts(settings).filter(token=token).update(job_id=job_id, body=b"", expires_at=None)


def note_end(settings: Settings, token: str) -> None:
    """Also deletes expired receipts. A database error must not make a finished task run again."""
    rows, now = receipts(settings), timezone.now()
    try:
        rows.filter(token=token).update(expires_at=now + timedelta(seconds=settings.keep_s))
        expired = rows.filter(expires_at__lte=now).values("token")[:_DELETED_PER_TASK_MAX]
        rows.filter(token__in=expired).delete()
    except Error as error:
        log.warning("could not expire the receipt of a task: %s", error)
