"""manage.py holdfast_sync_schedules"""

from __future__ import annotations

import argparse
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError

from holdfast_queue._model._errors import HoldfastError
from holdfast_queue.django._backend import HoldfastBackend, backend_of_command
from holdfast_queue.django._schedule_sync import ScheduleSync
from holdfast_queue.django._worker_imports import load_tasks


class Command(BaseCommand):
    help = "Saves the project's periodic tasks, and removes those that it no longer declares."
    requires_system_checks = ()

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument("--backend", default="default", help="an alias in the setting TASKS")
        parser.add_argument("--dry-run", action="store_true", help="only print the changes")

    def handle(self, *args: Any, **options: Any) -> None:
        self.check()  # It loads the URLconf, which may declare tasks, so it is never skipped.
        backend = backend_of_command(options["backend"])
        load_tasks(backend.settings.modules)
        try:
            self._sync(backend, is_dry=options["dry_run"])
        except (HoldfastError, ImproperlyConfigured, ValueError) as error:
            raise CommandError(error) from error

    def _sync(self, backend: HoldfastBackend, *, is_dry: bool) -> None:
        sync = ScheduleSync(backend)
        stored = sync.stored()
        for (queue, name), one in sync.declared.items():
            try:
                if not is_dry:
                    sync.save(queue, one, stored)
            except (HoldfastError, TypeError, ValueError) as error:
                raise CommandError(f"could not save the schedule {name}: {error}") from error
            self.stdout.write(f"{'Would save' if is_dry else 'Saved'} {name} in queue {queue}")
        for old in stored:
            if (old.queue, old.name) in sync.declared:
                continue
            what = f"{old.name} in queue {old.queue}"
            if not sync.owns(old):
                self.stdout.write(f"Kept {what}: it has another owner, or is not in QUEUES")
            elif is_dry:
                self.stdout.write(f"Would remove {what}")
            else:
                backend.client.delete_schedule(old.queue, old.name)
                self.stdout.write(f"Removed {what}")
