"""manage.py holdfast_worker"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import functools
from typing import Any

from django.core.cache import caches
from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.db import connections
from django.utils.module_loading import import_string

from holdfast_queue._model._errors import HoldfastError
from holdfast_queue._model._unlimited import check_zero
from holdfast_queue._worker._options import TimeoutLimit
from holdfast_queue._worker._worker import Worker
from holdfast_queue.django._backend import HoldfastBackend, backend_of_command
from holdfast_queue.django._execution import report_timeout, run_job
from holdfast_queue.django._isolation import around_middleware
from holdfast_queue.django._outbox_lag import watch_lag
from holdfast_queue.django._pools import fit_pools
from holdfast_queue.django._schedule_sync import ScheduleSync
from holdfast_queue.django._sqlite import warn_of_locks
from holdfast_queue.django._worker_imports import load_tasks, note_worker

_WORKER_OPTIONS = ("concurrency", "processes", "timeout", "stop_timeout", "lease", "name")
_CHILD_OPTIONS = ("max_jobs_per_child", "max_memory_per_child")


def _duration(text: str) -> float | str:
    with contextlib.suppress(ValueError):
        return float(text)
    return text


def _queues(backend: HoldfastBackend, given: list[str]) -> list[str]:
    names = {name.strip() for one in given for name in one.split(",")} - {""} or backend.queues
    if not names:
        raise CommandError("the backend's QUEUES is empty, so name the queues with --queue")
    if backend.queues and (unknown := names - backend.queues):
        raise CommandError(f"the backend's QUEUES does not have {', '.join(sorted(unknown))}")
    return [backend.settings.queue(name) for name in sorted(names)]


def _queue_concurrency(
    backend: HoldfastBackend, given: list[str], served: list[str]
) -> dict[str, int]:
    slots: dict[str, int] = {}
    for pair in filter(None, (pair.strip() for one in given for pair in one.split(","))):
        name, _, number = (part.strip() for part in pair.partition("="))
        if not name or not number.isdecimal() or int(number) < 1:
            raise CommandError(f"--queue-concurrency {pair!r} is not QUEUE=N, with N of 1 or more")
        queue = backend.settings.queue(name)
        if queue not in served:
            raise CommandError(f"--queue-concurrency names {name}, which the worker does not serve")
        slots[queue] = int(number)
    return slots


def _close_connections() -> None:
    """Child processes must not share the connections that imports and checks have opened."""
    caches.close_all()
    for connection in connections.all(initialized_only=True):
        connection.close()
        if hasattr(connection, "close_pool"):
            connection.close_pool()


def _enable_health_checks() -> None:
    """A connection can break while a worker is idle, and a task has one attempt by default."""
    for database in connections.settings.values():
        database["CONN_HEALTH_CHECKS"] = True


class Command(BaseCommand):
    help = "Runs tasks until SIGTERM or Ctrl-C, and then waits for those that have started."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        add = parser.add_argument
        add("--backend", default="default", help="an alias in the setting TASKS")
        add("--queue", action="append", help="names, with commas; default: all in QUEUES")
        add("--concurrency", type=int, default=10, help="tasks at once; default: 10")
        add(
            "--queue-concurrency",
            action="append",
            metavar="QUEUE=N",
            help="give a queue its own N slots, apart from --concurrency; several with commas",
        )
        add("--processes", action="store_true", help="run tasks in child processes")
        add("--max-jobs-per-child", type=int, metavar="N", help="replace a child after N tasks")
        add(
            "--max-memory-per-child",
            type=int,
            metavar="BYTES",
            help="replace a child that has more resident memory after a task",
        )
        add("--timeout", type=_duration, default="1h", help="for a task; default: 1h; 0: none")
        add("--stop-timeout", type=_duration, default="25s", help="after SIGTERM; default: 25s")
        add("--lease", type=_duration, help="how long a dead worker keeps its tasks")
        add("--name", default="", help="the worker's name; default: HOST:PID")

    def handle(self, *args: Any, **options: Any) -> None:
        backend = backend_of_command(options["backend"])
        note_worker()
        load_tasks(backend.settings.modules)
        try:
            worker = self._create_worker(backend, options)
            ScheduleSync(backend).save_for_worker()
        except (HoldfastError, ImportError, ImproperlyConfigured, TypeError, ValueError) as error:
            raise CommandError(error) from error
        if options["verbosity"] > 0:
            self.stdout.write(f"Running the tasks of {', '.join(worker.handlers.queues)}")
            self.stdout.flush()
        warn_of_locks()
        _close_connections()
        if not options["processes"]:  # Each child has its own pool.
            fit_pools(sum(slots for _, slots in worker.handlers.by_slots(options["concurrency"])))
        _enable_health_checks()
        if backend.settings.database:
            worker._after_start = functools.partial(watch_lag, backend.settings)
        if options["verbosity"] > 0:
            worker._after_signal = self._announce_stop
        try:
            worker.run()
        except (HoldfastError, RuntimeError) as error:
            raise CommandError(error) from error
        except KeyboardInterrupt:
            raise CommandError("interrupted; unfinished tasks run again", returncode=130) from None

    def _announce_stop(self) -> None:
        with contextlib.suppress(OSError):  # Ctrl-C may have ended the reader of a pipe.
            self.stderr.write("Waiting for the running tasks. Ctrl-C stops at once", str)

    def _create_worker(self, backend: HoldfastBackend, options: dict[str, Any]) -> Worker:
        check_zero(backend.client._warnings, "", "MAX_ATTEMPTS", backend.settings.max_attempts)
        for name in _CHILD_OPTIONS:
            if options[name] is not None and not options["processes"]:
                raise CommandError(f"--{name.replace('_', '-')} needs --processes")
        middleware = [import_string(path) for path in backend.settings.middleware]
        queues = _queues(backend, options["queue"] or [])
        worker = Worker(
            backend.client,
            middleware=[around_middleware, *middleware] if middleware else [],
            queue_concurrency=_queue_concurrency(
                backend, options["queue_concurrency"] or [], queues
            ),
            **{name: options[name] for name in _WORKER_OPTIONS + _CHILD_OPTIONS},
        )
        if backend.settings.max_attempts > 0:
            report = functools.partial(report_timeout, backend)
            limit = TimeoutLimit(backend.settings.max_attempts, report)
            worker.options = dataclasses.replace(worker.options, timeout_limit=limit)
        handler = functools.partial(run_job, backend, options["name"], worker._group_signal)
        for queue in queues:
            worker.job(queue)(handler)
        return worker
