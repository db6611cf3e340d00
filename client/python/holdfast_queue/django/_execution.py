"""Runs the task of one job, and sends the framework's signals."""

from __future__ import annotations

import contextlib
import contextvars
import logging
from typing import Any

from django.utils import timezone

from .._job._failures import attach_report, describe_error, own_trace, recorded_name
from .._job._job import Job
from .._job._outcomes import Bury, Outcome, Skip, Snooze, as_outcome, decisive
from .._job._results import LOST, encode_result
from .._model._codecs import PLAIN_JSON
from .._model._errors import HoldfastError, from_status
from .._worker import _sentry
from .._worker._group_signal import GroupSignal
from . import _receipts, _sqlite
from ._backend import HoldfastBackend
from ._framework import Status, base, signals
from ._isolation import job_scope, no_open_transaction
from ._message import Message
from ._task_results import apply_job, fail, update
from ._values import to_json

log = logging.getLogger("holdfast_queue")

_TOUCH_S = 1.0  # A cancelled task in a child process has 2 s left.
_job: contextvars.ContextVar[Job | None] = contextvars.ContextVar("holdfast_job", default=None)


def current_job() -> Job | None:
    """The job of the running task, for `progress` and `cancelled`. None outside a worker."""
    return _job.get()


def run_job(backend: HoldfastBackend, worker_name: str, signal: GroupSignal, job: Job) -> Any:
    """A Worker's handler."""
    try:
        message = Message.decode(job.body)
    except ValueError as error:
        raise Bury(f"the job is not a Django task: {error}") from error
    job._no_workflow = RuntimeError("a Django task cannot be a workflow; use Worker.job for it")
    has_receipt = message.in_outbox and backend.settings.database
    with _sqlite.turn_of(message), job_scope():
        if has_receipt:
            _receipts.note_start(backend.settings, message.token, job.id)
            _receipts.delete_expired(backend.settings)
        # An unknown task is an ordinary failure: during a deploy, a newer worker may know it.
        result = backend._describe(message.at_tick(job.attributes), job.id)
        before = _job.set(job)
        try:
            _start(backend, result, job, recorded_name(worker_name))
            return _attempt(backend, result, job, signal)
        finally:
            _job.reset(before)
            if has_receipt and result.is_finished:
                _receipts.note_end(backend.settings, message.token)


def report_timeout(backend: HoldfastBackend, job: Job, error: BaseException) -> None:
    """Finishes a task that the worker has buried at its timeout. Its thread may still run."""
    try:
        message = Message.decode(job.body)
        with job_scope():
            result = backend._describe(message.at_tick(job.attributes), job.id)
            fail(result, str(error))
            with contextlib.suppress(HoldfastError):  # The token may lack the permission `inspect`.
                apply_job(result, backend.client.get_job(job.id))
            update(result, status=Status.FAILED, finished_at=timezone.now())
            _log_failure(result, error)
            signals.task_finished.send_robust(type(backend), task_result=result)
            if message.in_outbox and backend.settings.database:
                _receipts.note_end(backend.settings, message.token)
    except Exception:
        log.exception("could not report the timeout of %r", job)


def _log_failure(result: Any, error: BaseException) -> None:
    """Django's own log of a failed task reaches the console only with DEBUG."""
    name, report = result.task.module_path, describe_error(error)
    trace = (type(error), error, own_trace(error.__traceback__))
    with contextlib.suppress(Exception):  # A broken log handler must not repeat the task.
        log.error(
            "task %s (%s) failed: %s: %s",
            *(name, result.id, report["type"], report["message"]),
            exc_info=trace,
        )
    _sentry.capture(error, {"task": name})


def _start(backend: HoldfastBackend, result: Any, job: Job, worker: str) -> None:
    if job.attempt > 1:
        with contextlib.suppress(HoldfastError):  # The token may lack the permission `inspect`.
            apply_job(result, backend.client.get_job(job.id))
    now = timezone.now()
    earlier = (result.worker_ids + [""] * job.attempt)[: job.attempt - 1]
    update(
        result,
        status=Status.RUNNING,
        started_at=result.started_at or now,
        last_attempted_at=now,
        worker_ids=[*earlier, worker],
    )
    signals.task_started.send_robust(type(backend), task_result=result)


def _call(backend: HoldfastBackend, result: Any) -> Any:
    """Returns a value or a Skip. An async task gets an event loop, and its queries run here."""
    context = [base.TaskContext(task_result=result)] if result.task.takes_context else []
    try:
        with no_open_transaction(has_middleware=bool(backend.settings.middleware)):
            returned = result.task.call(*context, *result.args, **result.kwargs)
            if (outcome := as_outcome(returned)) is not None:
                raise outcome
            return returned
    except BaseException as error:
        ending = decisive([error])
        if isinstance(ending, Skip):
            return ending
        if ending is error:
            raise
    raise ending


def _storable(returned: Any) -> Any:
    value = to_json(returned)
    encoded = encode_result(PLAIN_JSON, value)
    if encoded["format"] == LOST:
        raise ValueError(encoded["value"].decode())
    return value


def _is_final(error: BaseException, job: Job, attempts_max: int, signal: GroupSignal) -> bool:
    if isinstance(error, Outcome):
        return isinstance(error, Bury)
    job._notice_stop()
    # A task that gives up at a deploy must get another attempt. The worker judges a timeout.
    is_last = 0 < attempts_max <= job.failures + 1
    return is_last and not job.cancelled.is_set() and not signal.excuses_error()


def _attempt(backend: HoldfastBackend, result: Any, job: Job, signal: GroupSignal) -> Any:
    is_done = False
    try:
        returned = _call(backend, result)
        job._notice_stop()
        is_skipped = isinstance(returned, Skip)
        if job.cancelled.is_set() and not is_skipped:
            return returned  # The worker does not count this as a success.
        is_done = True  # A bad return value must not repeat the work.
        value = None if is_skipped else _storable(returned)
    except Snooze:
        raise
    except BaseException as error:
        path = f"{type(error).__module__}.{type(error).__qualname__}"
        report = {**describe_error(error), "type": path}
        if not (is_done or _is_final(error, job, backend.settings.max_attempts, signal)):
            attach_report(error, report)
            raise
        result.errors.append(base.TaskError(exception_class_path=path, traceback=report["stack"]))
        _log_failure(result, error)
        _finish(backend, result, job, Status.FAILED)  # Receivers read sys.exc_info().
        burial = Bury(report["message"])
        burial._is_exhausted = not (is_done or isinstance(error, Bury))
        attach_report(burial, report)
        raise burial from error
    update(result, _return_value=value)
    _finish(backend, result, job, Status.SUCCESSFUL)
    return returned if is_skipped else value


def _has_lost(backend: HoldfastBackend, job: Job) -> bool:
    """Whether a cancel or the end of the lease keeps this attempt from deciding the outcome."""
    if not job.cancelled.is_set():
        return False
    leases = [{"job_id": job.id, "token": job.token}]
    try:
        (touched,) = backend.client.call("Touch", timeout=_TOUCH_S, leases=leases).results
    except HoldfastError:
        return False
    if touched.HasField("error"):
        return not from_status(touched.error).retryable
    return bool(touched.cancel_requested)


def _finish(backend: HoldfastBackend, result: Any, job: Job, status: Any) -> None:
    if not _has_lost(backend, job):
        update(result, status=status, finished_at=timezone.now())
        signals.task_finished.send_robust(type(backend), task_result=result)
