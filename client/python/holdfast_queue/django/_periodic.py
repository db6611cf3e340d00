"""The periodic tasks that a project declares, in code and in the option SCHEDULES."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Callable, Literal, TypeVar

from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from .._model._durations import Duration
from ._framework import InvalidTask, base
from ._message import Message

T = TypeVar("T")

NAME_PREFIX = "django."
_CRON_FIELDS_MIN = 5


@dataclass(frozen=True)
class Periodic:
    """name: the schedule's, in the cluster. options: for Client.put_schedule."""

    name: str
    message: Message
    options: dict[str, Any]


# By backend and name.
_in_code: dict[str, dict[str, Periodic]] = {}


def periodic(
    *,
    cron: str = "",
    every: Duration | None = None,
    time_zone: str = "",
    start: datetime | str | None = None,
    args: Sequence[Any] = (),
    kwargs: Mapping[str, Any] | None = None,
    name: str = "",
    missed: Literal["one", "all", "none"] = "one",
    no_overlap: bool = False,
) -> Callable[[T], T]:
    """Runs a task on a schedule. Put it above @task, once for each schedule.

    args, kwargs: for the task. name: unique in the backend; default: the task's import path.
    time_zone: that of `cron`; default: the setting TIME_ZONE.
    Client.put_schedule describes the others.
    """
    timing = {"cron": cron, "every": every, "time_zone": time_zone, "start": start}

    def declare(task: Any) -> Any:
        options = {**timing, "missed": missed, "no_overlap": no_overlap}
        one = _create(task, name, args=args, kwargs=kwargs, **options)
        _add(_in_code.setdefault(task.backend, {}), one)
        return task

    return declare


def _create(task: Any, name: str, args: Any = (), kwargs: Any = None, **options: Any) -> Periodic:
    if not isinstance(task, base.Task):
        raise TypeError(f"{task!r} is not a task; declare it with @task, below any @periodic")
    if bool(options.get("cron")) == (options.get("every") is not None):
        raise ValueError("a periodic task needs either cron or every")
    if options.get("cron") and not options.get("time_zone"):
        options["time_zone"] = settings.TIME_ZONE
    if not isinstance(args, (list, tuple)):
        raise TypeError(f"args must be a list, not {type(args).__name__}")
    signature = inspect.signature(task.func, follow_wrapped=False)
    signature.bind(*[None] * task.takes_context, *args, **(kwargs or {}))
    message = Message.create(task, args, kwargs or {}, in_outbox=False)
    message = replace(message, run_after="", enqueued_at="", token="")
    return Periodic(NAME_PREFIX + (name or message.path), message, options)


def _add(known: dict[str, Periodic], one: Periodic) -> None:
    if known.setdefault(one.name, one) != one:
        raise ImproperlyConfigured(f"two periodic tasks are named {one.name}; give each a name")


def _from_settings(
    alias: str, name: str, task: str, queue_name: Any = None, priority: Any = None, **options: Any
) -> Periodic:
    inspect.signature(periodic).bind(**options)
    found = import_string(task)
    if isinstance(found, base.Task):
        found = found.using(backend=alias, queue_name=queue_name, priority=priority)
    return _create(found, name, **options)


def declared(alias: str, schedules: Mapping[str, Any]) -> list[Periodic]:
    """Those of the loaded modules, and those of SCHEDULES. Raises ImproperlyConfigured."""
    known: dict[str, Periodic] = {}
    for name, entry in schedules.items():
        try:
            _add(known, _from_settings(alias, name, **entry))
        except (AttributeError, ImportError, InvalidTask, TypeError, ValueError) as error:
            raise ImproperlyConfigured(f"SCHEDULES[{name!r}]: {error}") from error
    for one in _in_code.get(alias, {}).values():
        _add(known, one)
    return list(known.values())


def check_days(tasks: Iterable[Periodic]) -> Iterator[Any]:
    """Yields a system check's warning for each cron that would run more often than in Celery."""
    for one in tasks:
        fields = str(one.options.get("cron", "")).split()
        if len(fields) >= _CRON_FIELDS_MIN and not {fields[-3][0], fields[-1][0]} & {"*", "?"}:
            yield checks.Warning(
                f"{one.name} runs when either the day of the month ({fields[-3]}) or the weekday "
                f"({fields[-1]}) matches, whereas Celery's crontab needs both",
                hint="For the first Monday, write * as the day and mon#1 as the weekday. "
                "If you mean either, add holdfast.W001 to SILENCED_SYSTEM_CHECKS.",
                id="holdfast.W001",
            )
