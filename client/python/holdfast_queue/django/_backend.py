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
from django.core.management.base import CommandError
from django.db import connections, transaction

from .._client._client import Client
from .._job._job_info import JobInfo
from ._framework import BaseTaskBackend, InvalidTask, TaskResultDoesNotExist, signals, task_backends
from ._message import Message, UnknownTask
from ._pending_tasks import AT_ONCE, add_at_once, add_job, note_read
from ._periodic import check_days, declared
from ._receipts import note_job, receipts, refusal_of
from ._search import NotLocated, follow, read_job, search
from ._settings import Settings, settings_of
from ._task_results import apply_job, fail, new_result
from ._worker_imports import may_load, note_declaration, task_packages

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

    def validate_task(self, task: Any) -> None:
        """Django also calls this when it declares a task."""
        super().validate_task(task)
        note_declaration(task.func.__module__)

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        """Returns a TaskResult when the job is on stable storage, or its row is in the outbox.

        Inside `atomic`, the task waits for the commit, and a rollback cancels it.

        Raises InvalidTask, a TypeError or ValueError for arguments that JSON cannot hold, and the
        errors of Client.enqueue or of the database.
        """
        self.validate_task(task)
        waits = not hasattr(task.func, AT_ONCE)
        in_outbox = waits and bool(self.settings.database)
        message = Message.create(task, args, kwargs, in_outbox=in_outbox)
        self._check_that_workers_find(message)
        result = new_result(task, self.alias, message, self._add(message, waits=waits))
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def _check_that_workers_find(self, message: Message) -> None:
        module, settings = message.module, self.settings
        if module == "__main__" and "__main__" not in settings.modules:
            raise InvalidTask(f"workers cannot import __main__; move {message.name} to a module")
        try:
            message.find_task(settings.modules)
        except UnknownTask as error:
            raise InvalidTask(str(error)) from None
        if not may_load(module, task_packages(settings.modules), tuple(settings.middleware)):
            raise InvalidTask(
                f"workers do not import {module}, so they cannot run {message.name}. Add the "
                "module to the option MODULES, or move the task to the module `tasks` of an app"
            )

    def _add(self, message: Message, *, waits: bool) -> int:
        """Returns the job's id, or 0 for a row in the outbox."""
        settings = self.settings
        options = message.job_options(settings.keep_s)
        if waits and not message.in_outbox:
            return add_job(settings, message, options)
        queue, body = settings.queue(message.queue_name), message.encode()
        if not waits:
            return add_at_once(self.client, queue, body, options)
        connection = connections[settings.database]
        # A nested block would cost a savepoint, or let a ValueError undo the caller's transaction.
        is_alone = connection.get_autocommit()
        with transaction.atomic(settings.database) if is_alone else contextlib.nullcontext():
            settings.outbox.enqueue(connection, queue, body, **options)
            receipts(settings).create(token=message.token, body=body)
        return 0

    def get_result(self, result_id: str) -> Any:
        """Raises TaskResultDoesNotExist, or a HoldfastError if the cluster cannot tell."""
        note_read(self.settings, str(result_id))
        parts = _RESULT_ID.fullmatch(str(result_id))
        try:
            result = parts and self._find(int(parts[1] or 0), parts[2])
        except UnknownTask as error:
            raise TaskResultDoesNotExist(f"{result_id}: {error}") from error
        if result is None:
            raise TaskResultDoesNotExist(result_id)
        return result

    def _find(self, job_id: int, token: str) -> Any:
        if not job_id:
            receipt = self.settings.database and receipts(self.settings).filter(pk=token).first()
            if not receipt:
                return None
            if receipt.job_id is None:
                return self._find_unstarted(bytes(receipt.body))
            job_id = receipt.job_id
        job = read_job(self.client, job_id, token)
        return job and self._describe_job(job)

    def _find_unstarted(self, body: bytes) -> Any:
        """Looks in the outbox first: the relay deletes a row only when the cluster has its job."""
        message = Message.decode(body)
        result = self._describe(message, 0)
        refusal = refusal_of(self.settings, body)
        if refusal is None or refusal.startswith("OUTCOME_UNKNOWN"):
            with contextlib.suppress(NotLocated):
                job = search(self.client, self.settings.queue(message.queue_name), message.token)
                if job is not None:
                    note_job(self.settings, message.token, job.id)
                    return self._describe_job(job)
                if refusal is None:
                    return None
        if refusal:
            fail(result, f"the relay has set the task's row aside: {refusal}")
        return result

    def _describe_job(self, job: JobInfo) -> Any:
        message = Message.decode(job.body)
        result = self._describe(message.at_tick(job.attributes), job.id)
        if not message.enqueued_at:  # A search for its token would find the job of another tick.
            apply_job(result, job)
            return result
        queues = {self.settings.prefix + name for name in (*self.queues, message.queue_name)}
        with contextlib.suppress(NotLocated):
            latest = follow(self.client, job, message.token, queues)
            if latest is None:
                return None
            apply_job(result, latest)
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
            yield from check_days(declared(self.alias, self.settings.schedules))
        except (ImproperlyConfigured, ValueError) as error:
            yield checks.Error(str(error), id="holdfast.E002")
            return
        if database and not (
            database in connections and connections[database].vendor == "postgresql"
        ):
            message = f"OUTBOX_DATABASE: {database!r} is not a PostgreSQL database in DATABASES"
            yield checks.Error(message, id="holdfast.E003")


def backend_of_command(alias: str) -> HoldfastBackend:
    """The backend that a management command's --backend names."""
    backend = task_backends[alias] if alias in task_backends else None  # noqa: SIM401
    if not isinstance(backend, HoldfastBackend):
        raise CommandError(f"TASKS[{alias!r}] is not a HoldfastBackend")
    return backend
