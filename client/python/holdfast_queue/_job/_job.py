"""Job: what a handler gets."""

from __future__ import annotations

import copy
import logging
import threading
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Callable, Literal

from .._model._attributes import JobEnvelope, TypedAttribute, envelope_of, typed_attributes_of
from .._model._checks import wrong_type
from .._model._codecs import PLAIN_JSON, Codec
from .._model._durations import Duration, from_proto, seconds
from .._model._errors import HoldfastError
from .._model._job_fields import JobOptions
from .._model._job_rules import check_job, check_queue
from .._model._limits import DELAY_MAX_S
from .._model._specs import make_spec, make_specs
from .._model._workflow_info import BatchInfo, JobOrigin, ended_batch_of, origin_of
from ._durable import Flow, Handle
from ._failures import message_of
from ._follow_ups import FollowUp, FollowUps, to_message
from ._log_tail import LOG_BYTES_MAX, LogTail
from ._outcomes import as_outcome, decisive
from ._progress import Reported, to_reported
from ._remains import free_frames
from ._results import NO_RESULT
from ._tracing import trace_attributes

if TYPE_CHECKING:
    from typing_extensions import Unpack

_logger = logging.getLogger("holdfast_queue")


class JobError(Exception):
    """Recorded as the failure of a job whose handler has passed a text to job.fail."""


class Job:
    """The job that a handler works on.

    id: its number, the same for every attempt. queue: where it came from.
    body: the bytes as enqueued. data: the body as the client's codec reads it; default: JSON.
    attempt: 1 for the first. failures: how many attempts failed before.
    attributes, priority, group: as enqueued. The group is None if the job has none.
    typed_attributes: those that are not plain text. envelope: of a job from SQS, or None.
    batch: the name of the batch that it belongs to. origin: where a dead letter came from.
    ended_batch: for the on_success or on_end job of a batch, its final counts. Otherwise None.
    parent_id, step_name: for a child in a workflow, its parent and the name of the call, or None.
    token: rises with every attempt. If your store refuses tokens smaller than the largest one it
    has seen for this id, a worker that wakes up late cannot overwrite newer results.
    cancelled: a threading.Event. It is set when the work should stop: the lease has ended, so that
    another worker may have the job, or the job was cancelled, or the time is up, or the worker has
    to end. From then on, a handler that returns has not succeeded, unless it says Skip.

    What happens to a cancelled job depends on the cause. After a timeout, it fails with the type
    JobTimeout. If the worker is stopping, it goes back without a failure. If no node has renewed
    the lease in time, it goes back without a failure after a return, and fails after an exception.
    If the lease has ended or the job was deleted, nothing that the handler does counts.
    """

    # Most jobs never set these, so they cost a new job nothing.
    _log: LogTail | None = None
    _forward_log: Callable[[Job, bytes], object] | None = None  # from a child process
    _progress: Reported | None = None
    _keeps_record = False
    _in_list = False
    _follows = False  # In its list, an earlier job belongs to its run.
    _failure: BaseException | None = None
    _expires_at = float("inf")  # by time.monotonic; set only for a handler of many jobs
    _losses = 0  # likewise
    _errors: Sequence[BaseException] = ()  # whose frames are still to be freed
    _was_logged = False  # its failure
    _ask_if_stopped: Callable[[Job], bool] | None = None  # in a child process
    # For workflows. _durable.py describes them.
    _flow: Flow | None = None
    _rows: Sequence[Any] = ()
    _step_count = 0  # the rows that the server has, as far as the worker knows
    _store: Callable[[Job, Any], HoldfastError | None] | None = None
    _gave_up_step = False  # It was cancelled while a step waited to be stored.
    _ending: Any = None
    _forward_ending: Callable[[Job, bytes], object] | None = None  # from a child process
    _buried_by: HoldfastError | None = None  # The server has buried it at a step.
    _no_workflow: Exception | None = None  # why it cannot be one

    def __init__(
        self,
        id: int,
        queue: str,
        body: bytes,
        *,
        attempt: int = 1,
        failures: int = 0,
        token: int = 1,
        attributes: Mapping[str, str] | None = None,
        codec: Codec = PLAIN_JSON,
        group: str | None = None,
        batch: str | None = None,
        origin: JobOrigin | None = None,
        ended_batch: BatchInfo | None = None,
        typed_attributes: Mapping[str, TypedAttribute] | None = None,
        envelope: JobEnvelope | None = None,
        priority: int | None = None,
        parent_id: int | None = None,
        step_name: str | None = None,
    ) -> None:
        self.id = id
        self.queue = queue
        self.body = body
        self.attempt = attempt
        self.failures = failures
        self.token = token
        self.attributes = dict(attributes or {})
        self.typed_attributes = dict(typed_attributes or {})
        self.envelope = envelope
        self.priority = priority
        self.parent_id = parent_id
        self.step_name = step_name
        self.group = group
        self.batch = batch
        self.origin = origin
        self.ended_batch = ended_batch
        self.cancelled = threading.Event()
        self._codec = codec
        self._key = (id, token)
        self._follow_ups = FollowUps()
        self._cancel_requested = False  # The server has cancelled it, and its lease continues.
        self._ended = False  # Its handler has ended, so a follow-up would be lost.
        # It keeps a record, or a later enqueue with its dedup key may ask for one.
        self._needs_result = True
        self._result = NO_RESULT
        self._report: Callable[[Job, Reported], None] | None = None
        # Progress renews the lease too, and must not cut short what Client.touch has asked for.
        self._lease = 0.0
        self._extended_until = 0.0
        self._touching = threading.Lock()

    @property
    def data(self) -> Any:
        """Decoded once. A body that the codec cannot read raises an error, and so fails the job."""
        if not hasattr(self, "_data"):
            self._data = self._codec.decode(self.body)
        return self._data

    @property
    def key(self) -> tuple[int, int]:
        """Names this attempt: a worker may get a job again while it still works on it."""
        return self._key

    def follow_up(
        self, queue: str, data: Any, *, join_batch: bool = False, **options: Unpack[JobOptions]
    ) -> None:
        """Notes a job to add when this one is done: both happen together, and exactly once.

        It takes the options of Client.enqueue, and does not block. If the handler does not succeed,
        nothing is added. A job can have 10,000 follow-ups, of 15 MiB in all. Raises a ValueError
        for a follow-up that no server would accept.

        join_batch: the new job joins this job's batch, if it has one. It needs the same queue.

        Call it before work that must not be repeated. Only the server can check permissions and its
        own limit for bodies.
        """
        if self._ended:
            raise RuntimeError(f"the handler of {self!r} has ended: it is too late for a follow-up")
        if self._flow is not None:
            self._flow.check_outside_step("job.follow_up")
        follow_up = FollowUp(queue, data, join_batch=join_batch, **options)
        if follow_up.join_batch and self.batch and follow_up.queue != self.queue:
            raise ValueError(f"join_batch: the batch is in {self.queue}, not in {follow_up.queue}")
        message = to_message(follow_up, "follow_up", self._codec)
        check_queue(message.queue)
        check_job(message.job)
        self._follow_ups.append(message)

    def call(
        self,
        queue: str,
        data: Any,
        *,
        name: str | None = None,
        on_failure: Literal["fail", "wait"] = "fail",
        **options: Unpack[JobOptions],
    ) -> Handle:
        """Notes a child job, and returns a Handle for its result at once. See docs/workflows.md.

        Asking for an unfinished result suspends this job, and adds all children called so far. So
        does returning. When they have ended, the handler runs again from the top, and finished
        calls return their stored results. Code outside steps therefore repeats.

        name: identifies the call in later runs; a second use in one run fails the attempt, even if
        the handler catches the error. The default is the queue, with a counter if that is in use.
        Without a name, the attempt fails if `data` differs from that of an earlier run. Name the
        calls and sleeps of concurrent tasks, because their order can change.
        on_failure: with "fail", a failed child raises ChildFailed. With "wait", it stays buried,
        and this job waits until someone kicks or cancels it.
        options: those of Client.enqueue, except for deduplication. The child inherits this job's
        group and priority. Pass None for no group, or for the default priority.

        If the handler returns without asking for the result of a failed call, the job is buried.
        If it raises an error or an outcome, the calls that were not sent yet are dropped.
        """
        flow = self._workflow("call")
        spec = make_spec(self._codec, data, self._inherited(options), trace_attributes())
        return flow.call(queue, [spec], name, on_failure, is_map=False)

    def map(
        self,
        queue: str,
        items: Iterable[Any],
        *,
        name: str | None = None,
        on_failure: Literal["fail", "wait"] = "fail",
        **options: Unpack[JobOptions],
    ) -> Handle:
        """Like call, with a child for each item. An Item has its own options.

        The result is a list in the order of the items, once all have ended. ChildFailed then names
        the first failed item, and lists all. The steps are named NAME[0], NAME[1] and so on.
        Children are added in rounds of up to 1,000 and 15 MiB. A job has room for 10,000 calls, and
        is buried before it sends a map that does not fit.
        """
        flow = self._workflow("map")
        specs = make_specs(self._codec, items, self._inherited(options), trace_attributes())
        return flow.call(queue, specs, name, on_failure, is_map=True)

    def step(self, name: str, function: Callable[[], Any]) -> Any:
        """Runs `function` at least once, stores its value, and returns that value in later runs.

        A run may use `name` only once, so in a loop add the index or the item's id.

        In a `def` handler it blocks. In an `async def` handler, await it: `function` then runs on
        the event loop, and may return an awaitable, such as that of asyncio.to_thread. That runs
        in its own task.

        The value is encoded and decoded as a result is, also in the first run, so a tuple becomes a
        list. If that fails or gives more than 256 KiB, the job is buried. If `function` raises,
        nothing is stored. It must not call step, call, map, sleep or follow_up, or ask a Handle
        for its result. Steps may run concurrently. Running steps are stored before the job is
        suspended or fails. No further step starts once job.cancelled is set.
        """
        return self._workflow("step").step(name, function)

    def sleep(self, duration: Duration, *, name: str | None = None) -> Any:
        """Waits for the unfinished calls, and then delays the job without holding a worker.

        In an `async def` handler, await it. A kick ends the sleep early.

        name: as for call; default: "sleep". Sleeps in concurrent tasks need names.
        """
        flow = self._workflow("sleep")
        if (length := seconds(duration, "duration")) > DELAY_MAX_S:
            raise ValueError(f"duration: {duration!r} is more than {DELAY_MAX_S // 86400} days")
        return flow.sleep(length, name)

    def _inherited(self, options: JobOptions) -> JobOptions:
        return {"group": self.group, "priority": self.priority, **options}

    def _workflow(self, method: str) -> Flow:
        if self._no_workflow is not None:
            raise self._no_workflow
        if self._in_list or self._store is None:
            where = "a handler for many jobs" if self._in_list else "a job outside a worker"
            raise RuntimeError(f"job.{method} needs a handler of Worker.job, not {where}")
        flow: Flow = self._flow or vars(self).setdefault("_flow", Flow(self))
        flow.check_signal()
        flow.check_outside_step(f"job.{method}")
        return flow

    def _end_with(self, ending: Any) -> None:
        self._ending = ending
        if self._forward_ending is not None:
            self._forward_ending(self, ending.SerializeToString())

    def progress(self, fraction: float | None = None, text: str | None = None) -> None:
        """Says how far the job has come: a fraction from 0 to 1, a text of up to 1 KiB, or both.

        Call it as often as you like. It does not block, and the server gets the latest one once a
        second.

        It also renews the lease, but keeps a longer one that Client.touch has set.
        """
        reported = to_reported(fraction, text)
        if self._ended:
            return
        self._progress = reported
        if self._report is not None:
            self._report(self, reported)

    def log(self, text: object) -> None:
        """Writes a line to the logger `holdfast_queue` at the level INFO. Thread-safe.

        The record has the attributes job_id and queue. If this attempt fails, its last 4 KiB of
        lines and its last progress follow the traceback in the job's failure record. Otherwise the
        server never gets them.
        """
        plain = text.decode(errors="backslashreplace") if isinstance(text, bytes) else text
        line = message_of(plain).encode(errors="backslashreplace")
        if not self._ended:
            # One more byte shows that the line was too long.
            (self._forward_log or Job._keep_line)(self, line[-LOG_BYTES_MAX - 1 :])
        facts = {"job_id": self.id, "queue": self.queue}
        _logger.info("%r: %s", self, line.decode(), extra=facts, stacklevel=2)

    def _keep_line(self, line: bytes) -> None:
        if not self._ended:
            (self._log or vars(self).setdefault("_log", LogTail())).add(line)

    def fail(self, error: BaseException | str) -> None:
        """In a handler for many jobs: fails this job when the call ends, and leaves the others.

        error: a text, or whatever a single handler could raise, such as Retry(delay=60), Snooze(),
        Bury("no such user") or Skip(). Only the first call counts.
        """
        if not self._in_list:
            raise RuntimeError("job.fail is for handlers of Worker.jobs; raise the error instead")
        if self._ended:
            raise RuntimeError(f"the handler of {self!r} has ended: it is too late to fail it")
        failure = JobError(error) if isinstance(error, str) else as_outcome(error) or error
        if not isinstance(failure, BaseException):
            raise wrong_type("error", error, "an exception or a text")
        vars(self).setdefault("_failure", decisive([failure]))

    def _note_errors(self, *errors: BaseException) -> None:
        """Even an error that is caught later can keep the handler's variables in a cycle."""
        if errors and not self._ended:
            vars(self).setdefault("_errors", []).extend(errors)

    def _free_frames(self, *errors: BaseException | None) -> None:
        """Frees the variables that these errors and the noted ones hold."""
        free_frames([*errors, *vars(self).pop("_errors", ())])

    def _notice_stop(self) -> bool:
        """Cancels the job if a signal may have cut its work short, and returns whether it did."""
        if self._ask_if_stopped is None or not self._ask_if_stopped(self):
            return False
        self.cancelled.set()
        return True

    def _again(self) -> Job:
        """The same attempt, without what a handler has done to it. That handler may still run."""
        job = copy.copy(self)
        for name in ("_data", "_log", "_progress", "_failure", "_was_logged"):
            vars(job).pop(name, None)
        job.cancelled, job._follow_ups = threading.Event(), FollowUps()
        job._ended, job._result = False, NO_RESULT
        return job

    def __repr__(self) -> str:
        return f"<Job {self.id} of {self.queue}, attempt {self.attempt}>"


def from_message(message: Any, codec: Codec, report: Callable[[Job, Reported], None]) -> Job:
    job = Job(
        message.id,
        message.queue,
        message.body,
        attempt=message.attempts,
        failures=message.failures,
        token=message.lease.token,
        attributes=message.attributes,
        codec=codec,
        group=message.group or None,
        batch=message.batch or None,
        origin=origin_of(message),
        ended_batch=ended_batch_of(message),
        typed_attributes=typed_attributes_of(message),
        envelope=envelope_of(message),
        priority=message.priority,
        parent_id=message.parent_id or None,
        step_name=message.step or None,
    )
    job._step_count = message.step_count
    if job._step_count:
        job._rows = list(message.steps)
    job._keeps_record = message.keeps_record
    job._needs_result = bool(job._keeps_record or message.dedup_key)
    job._lease = from_proto(message.lease_duration)
    job._report = report
    return job
