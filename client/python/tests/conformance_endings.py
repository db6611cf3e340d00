"""The role `endings` of tests/clients/CONTRACT.md.

ENDINGS_FORM chooses the handlers: "def" (the default), "async" or "processes".
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import os
import signal
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Callable

from conformance_features import say

from holdfast_queue import Bury, Client, Handle, Job, Retry, Skip, Snooze, Worker

FORM = os.environ.get("ENDINGS_FORM", "def")
LIMIT_S = 0.3
POLL_S = 0.05
MARK = contextvars.ContextVar("mark", default=False)
FOLLOW_UPS = {
    "-": [],
    "good": [("next", None)],
    "too_many": [("next", None)] * 10_001,
    "bad_queue": [("no:such name", None)],
    "bad_group": [("next", "g" * 5000)],
}
ERRORS: dict[str, Callable[[], Exception]] = {
    "error": lambda: RuntimeError("an ordinary error"),
    "skip": Skip,
    "bury": Bury,
    "retry": Retry,
    "snooze": lambda: Snooze("1h"),
    "retry_later": lambda: Retry(delay="1h"),
}
_failed_once: set[int] = set()
_detached: list[asyncio.Future[Any]] = []


def throw(name: str | None) -> None:
    if name is not None:
        raise ERRORS[name]()


def work(gate: str, error: str | None) -> None:
    while gate and not os.path.exists(gate):
        time.sleep(POLL_S)
    throw(error)


async def work_async(gate: str, error: str | None) -> None:
    while gate and not os.path.exists(gate):
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(POLL_S)
    throw(error)


def start(gate: str, error: str | None = None) -> Future[None] | asyncio.Task[None]:
    if FORM == "async":
        return asyncio.create_task(work_async(gate, error))
    return ThreadPoolExecutor(1).submit(work, gate, error)


def crash(job: Job) -> None:
    if FORM == "processes":
        os.kill(os.getpid(), signal.SIGKILL)
    crash(job)


def leave_state(job: Job) -> None:
    throw("error" if MARK.get() else None)
    MARK.set(True)


def fail_once(job: Job) -> None:
    if job.id not in _failed_once:
        _failed_once.add(job.id)
        throw("error")


def call(job: Job) -> Handle:
    return job.call(f"{job.queue}.children", {"n": job.data["n"]})


@contextlib.contextmanager
def around_wait(job: Job) -> Iterator[None]:
    name = job.data["handler"]
    try:
        yield
    except BaseException:
        if name not in ("suspend_caught", "suspend_error"):
            raise
        throw("error" if name == "suspend_error" else None)
    finally:
        if name == "suspend_finally":
            call(job)


def waits_for_child(job: Job) -> bool:
    return job.data["handler"].startswith("suspend") and job.data["handler"] not in ENDINGS


ENDINGS: dict[str, Callable[[Job], Any]] = {
    "return": lambda job: None,
    "error_once": fail_once,
    "crash": crash,
    "exit": lambda job: sys.exit(0),
    "leave_state": leave_state,
    "bad_follow_up": lambda job: job.follow_up("no:such name", {"n": job.data["n"]}),
    "future": lambda job: start(job.data["gate"]),
    "failing_future": lambda job: start(job.data["gate"], "error"),
    "burying_future": lambda job: start(job.data["gate"], "bury"),
    "futures": lambda job: [start(""), start(job.data["gate"])],
    "failing_futures": lambda job: [start("", "error"), start(job.data["gate"])],
    "nested_futures": lambda job: {"parts": [start(job.data["gate"], "error")]},
    "suspend_pending": lambda job: call(job) and None,
    "generator": lambda job: (yield),
    "generators": lambda job: [ENDINGS["generator"](job)],
}


def begin(job: Job) -> bool:
    """Returns whether the handler has to wait for its cancellation."""
    for queue, group in FOLLOW_UPS[job.data["follow_up"]]:
        job.follow_up(queue, {"n": job.data["n"]}, group=group)
    say("work", n=job.data["n"], token=str(job.token))
    return job.data["cancel"] != "-" and "future" not in job.data["handler"]


def end(job: Job) -> Any:
    name = job.data["handler"]
    if name in ENDINGS:
        return ENDINGS[name](job)
    if name in ERRORS:
        throw(name)
    parts = name.removeprefix("wrapped_").split("+")
    raise ExceptionGroup("several", [ERRORS[part]() for part in parts])  # noqa: F821


def handle(job: Job) -> Any:
    if begin(job):
        job.cancelled.wait()
        say("cancelled", n=job.data["n"])
    if job.data["middleware"] == "detach":
        work(job.data["gate"], None)
    if waits_for_child(job):
        with around_wait(job):
            call(job).result()
        return None
    return end(job)


async def handle_async(job: Job) -> Any:
    if begin(job):
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        say("cancelled", n=job.data["n"])
    if job.data["middleware"] == "detach":
        await work_async(job.data["gate"], None)
    if waits_for_child(job):
        with around_wait(job):
            await call(job)
        return None
    return end(job)


def surround(job: Job, run: Callable[[], Any]) -> Any:
    kind = job.data["middleware"]
    if kind in ("forget", "skip"):
        return Skip() if kind == "skip" else None
    if kind == "detach":
        return threading.Thread(target=run, daemon=True).start()
    if kind == "limit":
        threading.Timer(LIMIT_S, job.cancelled.set).start()
    if kind in ("rescue", "repeat"):
        with contextlib.suppress(BaseException):
            return run()
        return run() if kind == "repeat" else None
    result = run()
    throw("error" if kind == "fail" else None)
    return result


async def surround_async(job: Job, run: Callable[[], Any]) -> Any:
    kind = job.data["middleware"]
    if kind in ("forget", "skip"):
        return Skip() if kind == "skip" else None
    if kind == "detach":
        return _detached.append(asyncio.ensure_future(run()))
    if kind == "limit":
        return await asyncio.wait_for(run(), LIMIT_S)
    if kind in ("rescue", "repeat"):
        with contextlib.suppress(BaseException):
            return await run()
        return await run() if kind == "repeat" else None
    result = await run()
    throw("error" if kind == "fail" else None)
    return result


def act_out(client: Client, queue: str) -> None:
    worker = Worker(
        client,
        concurrency=int(os.environ["ENDINGS_SLOTS"]),
        timeout=float(os.environ["ENDINGS_TIMEOUT_S"]),
        stop_timeout=0.2,
        middleware=[surround_async if FORM == "async" else surround],
        processes=FORM == "processes",
    )
    worker.job(queue)(handle_async if FORM == "async" else handle)
    worker.run()
