"""Job: what a handler gets."""

from __future__ import annotations

import copy
import logging
import threading
import warnings
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from types import GenericAlias
from typing import TYPE_CHECKING, Any, Callable, Generic, Literal, NoReturn

from .._model import _checks
from .._model import _rules as rules
from .._model._attributes import JobEnvelope, TypedAttribute, envelope_of, typed_attributes_of
from .._model._checks import wrong_type
from .._model._codecs import PLAIN_JSON, Codec
from .._model._declared import as_declared
from .._model._durations import Duration, from_proto
from .._model._errors import HoldfastError
from .._model._job_fields import JobOptions
from .._model._job_rules import check_job, check_queue
from .._model._limits import BATCH_JOB_BYTES_MAX
from .._model._read_back import codec_for
from .._model._specs import Item, make_spec, make_specs
from .._model._typed_queue import D, J, R, TypedQueue, checked_type, result_type
from .._model._workflow_info import BatchInfo, JobOrigin, ended_batch_of, origin_of
from ._annotations import return_type
from ._child_calls import Order, item_keys
from ._durable import Flow, FlowHandle, Handle
from ._failures import message_of
from ._follow_ups import FollowUp, FollowUps, to_message
from ._handler_watch import HandlerWatch
from ._log_tail import LOG_BYTES_MAX, LogTail
from ._outcomes import as_outcome, decisive
from ._progress import Reported, to_reported
from ._remains import free_frames
from ._results import NO_RESULT, encode_data
from ._run import Store
from ._step_history import History
from ._step_names import checked_name, step_key
from ._tracing import trace_attributes
from ._waits import after, at_or_after

if TYPE_CHECKING:
    from typing_extensions import Unpack

_logger = logging.getLogger("holdfast_queue")


class JobError(Exception):
    """Recorded as the failure of a job whose handler has passed a text to job.fail."""


class Job(Generic[J]):
    """The job that a handler works on. In a handler that declares Job[Bill], `data` is a Bill.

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
    _data_type: Any = Any  # as its handler declares
    _is_typed = False  # Its handler has such a type, or a TypedQueue.
    _log: LogTail | None = None
    _on_unsent_log: Callable[[Job], None] | None = None  # in a worker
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
    # The rows that came with it, their offset, the number of all rows, and the log time.
    _handed: tuple[list[Any], int, int, int] | None = None
    _history: History | None = None
    _ran_to_end = False  # Middleware may also end a job whose handler has failed, or has not run.
    _store: Store | None = None
    _watch: HandlerWatch | None = None
    _has_key = False
    _resends_children = False
    _path = ""  # the key of the call that has made it, unless its parent is a plain root
    _has_advanced = False  # A stored value has reset its failures.
    _runs_again = False  # A row has arrived during its last run, so it is not done.
    _skipped_after_cancel = False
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
    def data(self) -> J:
        """Decoded once. A body that the codec cannot read raises an error, and so fails the job."""
        if not hasattr(self, "_data"):
            is_raw = self._data_type is bytes and self._codec is PLAIN_JSON
            decoded = self.body if is_raw else self._codec.decode(self.body)
            self._data: J = as_declared(decoded, self._data_type, "data")
        return self._data

    @property
    def key(self) -> tuple[int, int]:
        """Names this attempt: a worker may get a job again while it still works on it."""
        return self._key

    def follow_up(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        join_batch: bool = False,
        **options: Unpack[JobOptions],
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
            if self._watch is not None:  # A thread pool would hide the exception.
                self._watch.note_late("a follow-up")
            raise RuntimeError(f"the handler of {self!r} has ended: it is too late for a follow-up")
        if self._flow is not None:
            self._flow.run.check_outside_step("job.follow_up")
        follow_up = FollowUp(queue, data, join_batch=join_batch, **options)
        if follow_up.join_batch and self.batch and follow_up.queue != self.queue:
            raise ValueError(f"join_batch: the batch is in {self.queue}, not in {follow_up.queue}")
        message = to_message(follow_up, "follow_up", self._codec)
        check_queue(message.queue)
        check_job(message.job)
        self._follow_ups.append(message)

    def call(
        self,
        queue: str | TypedQueue[D, R],
        data: D | Item,
        *,
        name: str | None = None,
        on_failure: Literal["fail", "wait"] = "fail",
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Handle[R]:
        """Notes a child job, and returns a Handle for its result at once. See docs/workflows.md.

        The child is added before the next step, or when this job is suspended. That happens when
        every branch waits for an unfinished result, or when the handler returns. The handler later
        runs again from the top, and gets the stored results. Code outside steps therefore repeats.

        name: identifies the call in later runs; a second use in one run fails the attempt, even if
        the handler catches the error. The default is the queue, with a counter if that is in use.
        Without a name, the attempt fails if `data` differs from that of an earlier run. Name the
        calls and sleeps of concurrent tasks, because their order can change.
        on_failure: with "fail", a failed child raises ChildFailed. With "wait", it stays buried,
        and this job waits until someone kicks or cancels it.
        timeout: then the child is cancelled, and ChildFailed has the outcome "timeout".
        options: those of Client.enqueue, except for deduplication. The child inherits this job's
        group and priority. Pass None for no group, or for the default priority.

        If the handler returns without asking for the result of a failed call, the job is buried.
        If it raises an error or an outcome, the calls that were not sent yet are dropped.
        """
        flow, codec = self._workflow("job.call"), codec_for(queue, self._codec)
        kind, queue = result_type(queue), queue.name if isinstance(queue, TypedQueue) else queue
        is_plain = timeout is None and type(queue) is str and (name is None or type(name) is str)
        if is_plain and (handle := flow.finished_call(self, queue, data, name)):
            return handle._returning(kind)
        own, trace = self._inherited(options), trace_attributes()
        order = Order.of(
            queue, [data], lambda one: [make_spec(codec, one[0], own, trace)], name, on_failure
        )
        limit = None if timeout is None else after(timeout, "timeout")
        return flow.call(order, limit)._returning(kind)

    def map(
        self,
        queue: str | TypedQueue[D, R],
        items: Iterable[D | Item],
        *,
        name: str | None = None,
        on_failure: Literal["fail", "wait"] = "fail",
        key: Callable[[Any], object] | None = None,
        concurrency: int | None = None,
        **options: Unpack[JobOptions],
    ) -> Handle[list[R]]:
        """Like call, with a child for each item. An Item has its own options.

        The result is a list in the order of the items, once all have ended. ChildFailed then names
        the first failed item, and lists all. The steps are named NAME[0], NAME[1] and so on.
        Children are added in rounds of up to 1,000 and 15 MiB. A job has room for 10,000 calls, and
        is buried before it sends a map that does not fit.

        key: returns an item's id, which replaces the index in its name. Without it, the attempt
        fails if the list has another length or order than in an earlier run.
        concurrency: at most so many children are open. The next starts as soon as one has ended.
        """
        flow, window = self._workflow("job.map"), 0
        if concurrency is not None:
            window = _checks.whole(concurrency, "concurrency", 1)
        if isinstance(items, Mapping):
            warnings.warn("items is a dict, so only its keys become jobs", stacklevel=2)
        own, trace = self._inherited(options), trace_attributes()
        codec = codec_for(queue, self._codec)
        listed = list(_checks.several(items, "items"))
        order = Order.of(
            queue, listed, lambda some: make_specs(codec, some, own, trace), name, on_failure
        )
        handle = flow.call(order._replace(is_map=True, keys=item_keys(listed, key)), None, window)
        kind = result_type(queue)
        return handle if kind is Any else handle._returning(GenericAlias(list, kind))

    def step(
        self, name: str, function: Callable[[], Any], *, attempts: int = 1, returns: Any = None
    ) -> Any:
        """Runs `function` at least once, stores its value, and returns that value in later runs.

        A run may use `name` only once, so in a loop add the index or the item's id.

        In a `def` handler it blocks. In an `async def` handler, await it: `function` then runs on
        the event loop, and may return an awaitable, such as that of asyncio.to_thread. That runs
        in its own task.

        The value is encoded and decoded, also in the first run. So a tuple becomes a list, a
        dataclass or a Pydantic model a dict, and a date a string unless the codec carries it. If
        that fails or gives more than 256 KiB, the job is buried. If the function has written in
        an atomic block of Django that is still open, the value is stored after the commit.

        returns: the type to convert the value back to. In a handler with Job[X] or a TypedQueue,
        the default is the return annotation of `function`.

        If an error of `function` ends the handler, the job's retry runs it again. If the handler
        catches the error and goes on, replays raise a copy with its message and scalar attributes.
        attempts: so many tries, with the queue's backoff, before the handler gets the error.

        The function must not use the job's other workflow methods, follow_up or a Handle. Steps
        may run concurrently. Running steps are stored before the job is suspended or fails. No
        further step starts once job.cancelled is set.
        """
        flow = self._workflow("job.step")
        if not callable(function):
            raise wrong_type("function", function, "a function without arguments")
        if attempts != 1:
            attempts = _checks.whole(attempts, "attempts", 1)
        if returns is None:
            returns = return_type(function) if self._is_typed else Any
        return flow.step(name, function, attempts, checked_type(returns, "returns"))

    def sleep(self, duration: Duration, *, name: str | None = None) -> Any:
        """Waits without holding a worker. In an `async def` handler, await it.

        Calls and other branches go on meanwhile. A negative duration ends at once.

        name: as for call; default: "sleep". Sleeps in concurrent tasks need names.
        """
        return self._workflow("job.sleep").sleep(after(duration, "duration"), name)

    def timer(self, when: Duration | datetime, *, name: str | None = None) -> Handle:
        """Starts a timer, and returns its Handle at once. An unfinished one ends with the handler.

        when: a duration, or a datetime with a time zone. The cluster's clock decides.
        name: as for call; default: "timer".
        """
        return self._workflow("job.timer").timer(at_or_after(when, "when"), name)

    def receive(self, name: str, *, timeout: Duration | None = None) -> Handle:
        """Returns a Handle for the data of the next message with this name. See Client.send.

        Messages wait until the handler asks. A receive that times out, is cancelled or loses
        job.first leaves its message for the next one.

        timeout: then the handle raises ReceiveTimeout.
        """
        limit = None if timeout is None else after(timeout, "timeout")
        return self._workflow("job.receive").receive(checked_name(name), limit)

    def first(self, *handles: Handle, name: str | None = None) -> Any:
        """Waits for the handle that ends first, even by failing, and returns that Handle.

        In an `async def` handler, await it. The losers go on, and you can wait for them later. They
        never fail the job, and are cancelled when the handler returns.

        name: as for call; default: "first".
        """
        flow = self._workflow("job.first")
        if not handles:
            raise ValueError("job.first needs at least one handle")
        own = []
        for handle in handles:
            if not isinstance(handle, FlowHandle) or handle._flow is not flow:
                raise wrong_type("each handle", handle, "this job's call, map, timer or receive")
            own.append(handle)
        return flow.first(own, name)

    def restart(self, data: Any) -> NoReturn:
        """Ends this run, drops the steps, and starts the handler with new data of up to 256 KiB.

        The job keeps its id, key, parent and unread messages. As a return does, it first waits for
        unfinished calls.
        """
        flow = self._workflow("job.restart")
        if self._follow_ups:
            raise RuntimeError("job.restart would drop the job's follow-ups; use job.call for them")
        flow.restart(encode_data(self._codec, data))

    def on_abort(
        self, queue: str | TypedQueue[D, Any], data: D | Item, **options: Unpack[JobOptions]
    ) -> None:
        """Names a job to add if this one is cancelled, expires or fails for good.

        It is added after this job's descendants have stopped. It takes the options of
        Client.enqueue, and up to 64 KiB. The last call counts, from the next step or wait on. Such
        a job ends as "failed" where another would be buried.
        """
        flow = self._workflow("job.on_abort")
        message = to_message(FollowUp(queue, data, **options), "on_abort", self._codec)
        check_queue(message.queue)
        check_job(message.job)
        if (size := message.job.ByteSize()) > BATCH_JOB_BYTES_MAX:
            raise ValueError(f"the job of on_abort has {size} bytes, and the limit is 64 KiB")
        flow.on_abort(message)

    def patched(self, name: str) -> bool:
        """False if this job passed this point before the code had the call. Replays agree."""
        flow = self._workflow("job.patched")
        return flow.patched(checked_name(rules.PATCH_PREFIX + checked_name(name)))

    def defer(self, function: Callable[[], Any]) -> None:
        """Calls `function` when this run ends or is suspended. The last one comes first.

        It may be async. Its errors are logged, and do not change how the job ends.
        """
        if not callable(function):
            raise wrong_type("function", function, "a function without arguments")
        (self._flow or self._workflow("job.defer")).defer(function)

    def step_key(self, name: str) -> str:
        """An idempotency key of up to 200 bytes, made of the root's id and the path to this step.

        It is the same in retries and in a child that a kick repeats. It differs after a restart.
        """
        return step_key(self, self._history.restarts if self._history else 0, checked_name(name))

    def _inherited(self, options: JobOptions) -> JobOptions:
        return {"group": self.group, "priority": self.priority, **options}

    def _workflow(self, method: str) -> Flow:
        if self._no_workflow is not None:
            raise self._no_workflow
        if self._in_list or self._store is None:
            where = "a handler for many jobs" if self._in_list else "a job outside a worker"
            raise RuntimeError(f"{method} needs a handler of Worker.job, not {where}")
        flow: Flow = self._flow or vars(self).setdefault("_flow", Flow(self))
        flow.enter(method)
        return flow

    def _flow_at_end(self) -> Flow | None:
        """Patches and messages count even if the handler has used no step."""
        rows = self._history
        if self._flow is None and self._store and rows and (rows.messages or rows.patches):
            self._flow = Flow(self)
        return self._flow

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
            if self._watch is not None:
                self._watch.note_late("progress")
            return
        self._progress = reported
        if self._report is not None:
            self._report(self, reported)

    def log(self, text: object) -> None:
        """Writes a line to the logger `holdfast_queue` at the level INFO. Thread-safe.

        The record has the attributes job_id and queue. While the job runs in a Worker, the server
        gets the last 4 KiB of lines about every two seconds, for Client.get_job and the console.
        If this attempt fails, they and its last progress follow the traceback in the job's failure
        record.
        """
        plain = text.decode(errors="backslashreplace") if isinstance(text, bytes) else text
        line = message_of(plain).encode(errors="backslashreplace")
        if not self._ended:
            # One more byte shows that the line was too long.
            (self._forward_log or Job._keep_line)(self, line[-LOG_BYTES_MAX - 1 :])
        facts = {"job_id": self.id, "queue": self.queue}
        _logger.info("%r: %s", self, line.decode(), extra=facts, stacklevel=2)

    def _keep_line(self, line: bytes) -> None:
        if self._ended:
            return
        tail = self._log or vars(self).setdefault("_log", LogTail())
        if tail.add(line) and self._on_unsent_log is not None:
            self._on_unsent_log(self)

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
        typed_attributes=typed_attributes_of(message) if message.typed_attributes else None,
        envelope=envelope_of(message),
        priority=message.priority,
        parent_id=message.parent_id or None,
        step_name=message.step or None,
    )
    job._has_key = bool(message.dedup_key)
    if count := message.step_count:
        job._handed = list(message.steps), message.steps_offset, count, message.log_micros
        job._resends_children = message.resend_children
    if job.parent_id:
        job._path = job.attributes.pop(rules.PATH_ATTRIBUTE, "")
    job._keeps_record = message.keeps_record
    job._needs_result = bool(job._keeps_record or message.dedup_key)
    job._lease = from_proto(message.lease_duration)
    job._report = report
    return job
