"""Stores a backend's periodic tasks as schedules, and finds those that it no longer declares."""

from __future__ import annotations

import dataclasses
import logging
import secrets
import threading
import time

from .._client._schedules import ScheduleInfo
from .._model._errors import HoldfastError
from ._backend import HoldfastBackend
from ._periodic import NAME_PREFIX, Periodic, check_days, declared

log = logging.getLogger("holdfast_queue")

_OWNER = "django.project"
_RETRY_S = 30.0


class ScheduleSync:
    """Create it once the modules with tasks are loaded. Its calls raise HoldfastErrors."""

    def __init__(self, backend: HoldfastBackend) -> None:
        """Raises ImproperlyConfigured, or a ValueError for the name of a queue."""
        self._backend, self._settings, self._client = backend, backend.settings, backend.client
        self._owner = f"{self._settings.project}:{backend.alias}:{self._settings.prefix}"
        self.declared = {
            (self._settings.queue(one.message.queue_name), one.name): one
            for one in declared(backend.alias, self._settings.schedules)
        }
        # The system checks ran before the modules with tasks were loaded.
        for warning in check_days(self.declared.values()):
            if not warning.is_silenced():
                log.warning("%s (%s). %s", warning.msg, warning.id, warning.hint)

    def stored(self) -> list[ScheduleInfo]:
        """The schedules of periodic tasks under the backend's prefix, of any project."""
        return [
            one
            for one in self._client.list_schedules()
            if one.name.startswith(NAME_PREFIX) and one.queue.startswith(self._settings.prefix)
        ]

    def owns(self, schedule: ScheduleInfo) -> bool:
        """Many projects are called `config`, so the queue must be the backend's too."""
        queues = self._backend.queues
        if queues and schedule.queue.removeprefix(self._settings.prefix) not in queues:
            return False
        found = self._client.call("GetSchedule", queue=schedule.queue, name=schedule.name)
        return bool(found.schedule.job.attributes.get(_OWNER) == self._owner)

    def save(self, queue: str, one: Periodic, stored: list[ScheduleInfo]) -> None:
        """A task that has moved to another queue takes its pause along."""
        earlier = {old.queue: old for old in stored if old.name == one.name}
        if queue in earlier and not self.owns(earlier[queue]):
            log.warning("replacing the schedule %s of another PROJECT in queue %s", one.name, queue)
        pauses = queue not in earlier and any(
            old.paused and self.owns(old) for old in earlier.values()
        )
        message = dataclasses.replace(one.message, token=secrets.token_hex(16))
        options = message.job_options(self._settings.keep_s)
        options["attributes"] = {"task": message.path, _OWNER: self._owner}
        self._client.put_schedule(queue, one.name, message.encode(), **one.options, **options)
        if pauses:
            self._client.pause_schedule(queue, one.name)

    def save_for_worker(self) -> None:
        """Only logs errors, because the worker must run. In an outage, a thread keeps trying."""

        def retry() -> None:
            time.sleep(_RETRY_S)  # The worker forks first.
            while not self._try_to_save():
                time.sleep(_RETRY_S)

        if self.declared and not self._try_to_save():
            threading.Thread(target=retry, name="holdfast-schedules", daemon=True).start()

    def _try_to_save(self) -> bool:
        """False: try again later."""
        try:
            stored = self.stored()
            for (queue, name), one in self.declared.items():
                try:
                    self.save(queue, one, stored)
                except (HoldfastError, TypeError, ValueError) as error:
                    if isinstance(error, HoldfastError) and error.retryable:
                        raise
                    log.warning("could not save the schedule %s: %s", name, error)
            for old in stored:
                if (old.queue, old.name) not in self.declared and self.owns(old):
                    log.warning(
                        "the schedule %s in queue %s is no longer declared, but stays in effect. "
                        "To remove it, run manage.py holdfast_sync_schedules",
                        old.name,
                        old.queue,
                    )
        except HoldfastError as error:
            log.warning("could not save the schedules%s: %s", " yet" * error.retryable, error)
            return not error.retryable
        return True
