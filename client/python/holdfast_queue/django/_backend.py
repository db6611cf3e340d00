"""HoldfastBackend: enqueues tasks and reads their results."""

from __future__ import annotations

import contextlib
import functools
import re
from collections.abc import Iterator
from typing import Any

from django.apps import apps
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.db import connections, transaction

from .._client import Client
from .._errors import HoldfastError
from .._specs import JobOptions
from ._framework import BaseTaskBackend, InvalidTask, TaskResultDoesNotExist, signals
from ._message import Message, UnknownTask
from ._receipts import receipts
from ._settings import Settings, settings_of
from ._task_results import apply_job, new_result

_USUAL_PRIORITY = 1024
_RESULT_ID = re.compile(r"(?:([1-9][0-9]{0,14})-)?([0-9a-f]{32})")


class HoldfastBackend(BaseTaskBackend):
    """Runs Django's tasks as jobs. docs/django.md lists its OPTIONS."""

    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        if isinstance(params.get("QUEUES"), str):
            raise ImproperlyConfigured(f"TASKS[{alias!r}]['QUEUES'] must be a list, not a string")
        super().__init__(alias, params)
        self._misplaced = sorted(params.keys() - {"BACKEND", "QUEUES", "OPTIONS"})

    @functools.cached_property
    def settings(self) -> Settings:
        """Raises ImproperlyConfigured."""
        if self._misplaced:
            raise ImproperlyConfigured(f"TASKS[{self.alias!r}]: put {self._misplaced} in OPTIONS")
        return settings_of(self.alias, self.options)

    @property
    def client(self) -> Client:
        """The process's client, for other calls to the cluster. Do not close it."""
        return self.settings.client

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        """Returns a TaskResult when the job is on stable storage, or its row is in the outbox.

        Raises InvalidTask, a TypeError or ValueError for arguments that JSON cannot hold, and the
        errors of Client.enqueue or of the database.
        """
        self.validate_task(task)
        message = Message.create(task, args, kwargs, in_outbox=bool(self.settings.database))
        if message.module == "__main__" and "__main__" not in self.settings.modules:
            raise InvalidTask(f"workers cannot import __main__; move {message.name} to a module")
        try:
            message.find_task(self.settings.modules)
        except UnknownTask as error:
            raise InvalidTask(str(error)) from None
        result = new_result(task, self.alias, message, self._add(message))
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def _add(self, message: Message) -> int:
        """Returns the job's id, or 0 for a row in the outbox."""
        settings = self.settings
        queue, body = settings.queue(message.queue_name), message.encode()
        options: JobOptions = {
            "priority": _USUAL_PRIORITY - message.priority,
            "run_at": message.run_after or None,
            "keep_finished": settings.keep_s,
            "attributes": {"task": f"{message.module}.{message.name}"},
        }
        if not message.in_outbox:
            return self.client.enqueue(queue, body, **options)
        connection = connections[settings.database]
        # A nested block would cost a savepoint, or let a ValueError undo the caller's transaction.
        is_alone = connection.get_autocommit()
        with transaction.atomic(settings.database) if is_alone else contextlib.nullcontext():
            settings.outbox.enqueue(connection, queue, body, **options)
            receipts(settings).create(token=message.token, body=body)
        return 0

    def get_result(self, result_id: str) -> Any:
        """Raises TaskResultDoesNotExist, or a HoldfastError if the cluster cannot tell."""
        parts = _RESULT_ID.fullmatch(str(result_id))
        try:
            result = parts and self._find(int(parts[1] or 0), parts[2])
        except UnknownTask as error:
            raise TaskResultDoesNotExist(f"{result_id}: {error}") from error
        except HoldfastError as error:
            if error.reason != "JOB_NOT_FOUND":
                raise
            result = None
        if result is None:
            raise TaskResultDoesNotExist(result_id)
        return result

    def _find(self, job_id: int, token: str) -> Any:
        if not job_id:
            receipt = self.settings.database and receipts(self.settings).filter(pk=token).first()
            if not receipt:
                return None
            if receipt.job_id is None:
                return self._describe(Message.decode(bytes(receipt.body)), 0)
            job_id = receipt.job_id
        job = self.client.get_job(job_id, with_finished=True)
        try:
            message = Message.decode(job.body)
        except ValueError:
            return None
        if message.token != token:
            return None
        result = self._describe(message, job_id)
        apply_job(result, job)
        return result

    def _describe(self, message: Message, job_id: int) -> Any:
        return new_result(message.find_task(self.settings.modules), self.alias, message, job_id)

    def check(self, **kwargs: Any) -> Iterator[Any]:
        """Django's system checks. They connect to nothing."""
        if not apps.is_installed("holdfast_queue.django"):
            yield checks.Error("add 'holdfast_queue.django' to INSTALLED_APPS", id="holdfast.E001")
        try:
            database = self.settings.database
            for name in self.queues:
                self.settings.queue(name)
        except (ImproperlyConfigured, ValueError) as error:
            yield checks.Error(str(error), id="holdfast.E002")
            return
        if database and not (
            database in connections and connections[database].vendor == "postgresql"
        ):
            message = f"OUTBOX_DATABASE: {database!r} is not a PostgreSQL database in DATABASES"
            yield checks.Error(message, id="holdfast.E003")
