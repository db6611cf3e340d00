"""The task that acts out the rows of handler_endings.txt, as CONTRACT.md describes it."""

import importlib
import json
import os
from collections.abc import Callable
from typing import Any

import django
from django.dispatch import receiver
from django.utils import timezone, translation
from holdfast_queue import Bury, Retry, Skip, Snooze
from holdfast_queue.django import current_job

framework = importlib.import_module("django.tasks" if django.VERSION[0] >= 6 else "django_tasks")

ERRORS: dict[str, Callable[[], BaseException]] = {
    "error": lambda: ValueError("out of stock"),
    "skip": Skip,
    "bury": Bury,
    "snooze": lambda: Snooze(delay="1h"),
    "retry_later": lambda: Retry(delay="1h"),
    "retry": Retry,
    "exit": SystemExit,
}
FOLLOW_UPS = {"-": [], "good": [("next", {})], "too_many": [("next", {})] * 10_001,
              "bad_queue": [("no:such name", {})], "bad_group": [("next", {"group": "g" * 5000})]}


def emit(event: str, **fields: object) -> None:
    os.write(1, json.dumps({"event": event, **fields}).encode() + b"\n")


@receiver([framework.signals.task_started, framework.signals.task_finished])
def report(task_result: Any, **kwargs: object) -> None:
    if task_result.task.func is act.func:
        emit("signal", id=task_result.id, status=task_result.status)


def overflow() -> int:
    return overflow() + 1


@framework.task
def act(n: int, handler: str, cancel: str, follow_up: str, **unused: object) -> int:
    job = current_job()
    for queue, options in FOLLOW_UPS[follow_up]:
        job.follow_up(queue, {"n": n}, **options)
    emit("work", n=n, token=str(job.token))
    if cancel != "-":
        job.cancelled.wait()
        emit("cancelled", n=n)
    if handler == "leave_state":
        assert (translation.get_language(), str(timezone.get_current_timezone())) == ("en", "UTC")
        translation.activate("de")
        timezone.activate("Europe/Berlin")
    elif handler == "crash":
        overflow()
    elif handler == "bad_follow_up":
        job.follow_up("no:such name", {"n": n})
    elif handler in ERRORS:
        raise ERRORS[handler]()
    elif handler != "return":
        names = handler.removeprefix("wrapped_").split("+")
        raise BaseExceptionGroup(handler, [ERRORS[name]() for name in names])
    return n
