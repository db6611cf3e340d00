"""Tasks and receivers, which print what the tests cannot read from a result."""

import asyncio
import gc
import importlib
import os
import subprocess
import sys
import weakref

import django
from asgiref.sync import sync_to_async
from django.db import connection, transaction
from django.dispatch import receiver
from django.utils import translation
from holdfast_queue import Bury, Retry, Skip, Snooze
from holdfast_queue.django import current_job, enqueue_at_once

from tests.harness.wait import wait_until

framework = importlib.import_module("django.tasks" if django.VERSION[0] >= 6 else "django_tasks")
task, signals = framework.task, framework.signals
buffers = []


class OutOfStock(Exception):
    pass


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def announce(job, run):
    say("middleware", job.queue)
    try:
        return run()
    finally:
        say("left job", job.id)


def in_french_transaction(job, run):
    translation.activate("fr")
    with transaction.atomic():
        return run()


async def pass_on(job, run):
    return await run()


@receiver([signals.task_started, signals.task_finished])
def report(sender, task_result, **kwargs):
    say(task_result.id, task_result.status, sender.__name__, type(sys.exception()).__name__)
    if task_result.args == ["break the receiver"]:
        raise RuntimeError("the receiver is broken")


@task
def echo(value=None):
    return value


@enqueue_at_once
@task
def alert() -> None:
    pass


@task
def session():
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_backend_pid()")
        return cursor.fetchone()[0]


@task(takes_context=True)
async def async_session(context):
    await asyncio.sleep(0)
    return [context.task_result.id, current_job().queue, await sync_to_async(session.call)()]


@task(takes_context=True)
def fail(context, times):
    if context.attempt <= times:
        raise OutOfStock(f"attempt {context.attempt}")
    return [context.attempt, len(context.task_result.errors)]


@task
def fail_until(path):
    if not os.path.exists(path):
        raise OutOfStock(path)
    return "repaired"


@task
def end(how):
    errors = {"exit": SystemExit(0), "bury": Bury("no"), "retry": Retry(delay=0), "back": Snooze(),
              "skip": Skip()}
    if current_job().attempt > 1:
        return "again"
    if how == "crash":
        os._exit(1)
    if how == "give up":
        say("waiting to be cancelled")
        current_job().cancelled.wait()
        raise OutOfStock("cancelled")
    if how.endswith(" when cancelled"):
        current_job().cancelled.wait()
        return errors.get(how.split()[0])
    if how in errors:
        raise errors[how]
    if how.startswith("return "):
        return errors[how.removeprefix("return ")]
    return {"set": {1}, "nan": float("nan"), "large": "x" * 300_000}[how]


@task
def hoard(how: str) -> None:
    gc.disable()
    held = {how}
    buffers.append(weakref.ref(held))
    raise Skip() if how == "skip" else OutOfStock()


@task
async def hoard_async(how: str) -> None:
    hoard.func(how)


@task
def hoarded() -> list[bool]:
    return [one() is not None for one in buffers]


@task
def process_id() -> int:
    return os.getpid()


@task
def export(code: int) -> str:
    if current_job().attempt > 1:
        return "again"
    script = f"trap 'exit {code}' TERM; echo pids {os.getppid()} $PPID $$.;"
    subprocess.run(["sh", "-c", script + "while :; do sleep 0.1; done"], check=True)
    return "cut short"


@task
def wait_for(path):
    wait_until(lambda: os.path.exists(path))
