"""Client: adds jobs, and makes every other call of the server.

Its methods have the public signatures and docstrings. Longer code belongs in the topic's module.
"""

from __future__ import annotations

import abc
import atexit
import functools
import logging
import threading
import weakref
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import Future
from concurrent.futures import TimeoutError as FutureTimeout
from datetime import datetime
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable, Literal, TypeVar, cast

from .._job._failures import to_report
from .._job._follow_ups import FollowUp
from .._job._handler_watch import note_enqueue, note_error, note_wait
from .._job._job import Job
from .._job._job_info import JobInfo
from .._job._progress import Pacer, Progress, Reported, touch_with_progress
from .._job._step_rows import StepInfo
from .._job._tracing import trace_attributes
from .._model import _checks, _specs, _steps
from .._model import _real_time as time
from .._model._checks import (
    Group,
    optional_text,
    plain_function,
    text,
)
from .._model._codecs import Codec, check_codec
from .._model._declared import as_declared
from .._model._durations import (
    Duration,
    from_proto,
    seconds,
    to_proto,
)
from .._model._errors import (
    HoldfastError,
    Unavailable,
    closed,
)
from .._model._events import Event, Listener, tell
from .._model._forks import after_fork, notice_fork
from .._model._job_fields import JobOptions
from .._model._job_names import name_job
from .._model._limits import KEEP_MAX_S
from .._model._matches import Match
from .._model._option_kinds import RateLimit
from .._model._option_table import QueueInfo, QueueOptions
from .._model._protocol import METHODS
from .._model._read_back import codec_for
from .._model._specs import EnqueueResult, Item
from .._model._tasks import Task, to_task
from .._model._typed_queue import UNDECLARED, D, Form, R, TypedQueue, checked_type, result_type
from .._model._warnings import Warnings
from .._model._workflow_info import BatchInfo, to_batch_info
from .._transport import _green
from .._transport._calls import Calls
from .._transport._channel import ChannelOptions, pem_of, tls_credentials
from .._transport._endpoints import is_loopback, parse_endpoints, parse_server_name
from .._transport._environment import with_environment
from .._transport._giving_up import MAY_BE_ADDED
from .._transport._nodes import Node, Nodes
from .._transport._pending_jobs import PendingJobs
from .._transport._producer import Producer
from .._transport._receipts import Submitted
from . import _batches, _bulk_tasks, _groups, _history, _jobs, _push, _queues, _schedules
from ._atomic import warn_if_atomic
from ._batch import Batch
from ._bulk_tasks import TaskOptions
from ._groups import GroupInfo
from ._history import KEEP_S, UNCHANGED
from ._interfaces import Sender, StandIn
from ._pending import PendingJob, add_pending, place_in
from ._polls import LATE_S, Polls
from ._push import (
    IronMqQueue,
    PushInfo,
    PushStatus,
    Subscriber,
    Subscription,
)
from ._schedules import ScheduleInfo
from ._wait import OnProgress, Wait, Watcher

if TYPE_CHECKING:
    from typing_extensions import Unpack

log = logging.getLogger("holdfast_queue")

CALL_TIMEOUT_S = 15.0
_CLOSE_S = 5.0
C = TypeVar("C", bound="Client")


class Client(abc.ABC):  # It was released as an ABC, so subclasses may have abstract methods.
    """A connection to a Holdfast cluster. Make one for the whole process. Thread-safe.

        hf = Client("10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400")
        hf.enqueue("mail", {"to": "anna"}, delay=5)

    It connects at its first call, and again in the child of a fork. Name all nodes of the
    cluster: if one does not answer, the client tries the next one.

    endpoints: HOST:PORT, or several, separated by commas or as a list.
    timeout: how long a call may take, including retries.
    tls: True, a dict with "ca", "cert" and "key" in PEM, or grpc.ChannelCredentials.
    server_name: with TLS, the name in the nodes' certificates; default: the endpoint's host.
    token: an access token, or a function that returns one for each call.
    on_event: called with an Event when a node does not answer; see Event.
    codec: an object with encode(value) and decode(body), such as TypedJson(); default: plain JSON.
    follow_leaders: whether to call the leader of a queue directly if the nodes name it. A client
    with a token and without TLS never does.
    warnings: "warn" logs each warning once for each queue. With "error", a call that would get one
    fails with the reason WARNING_REJECTED. Default: HOLDFAST_WARNINGS, or else "warn".
    silence_warnings: codes to neither log nor reject; default: HOLDFAST_SILENCE_WARNINGS.
    accept: codes of guards that must not reject a call; default: HOLDFAST_ACCEPT.

    With a token and without TLS, it logs a warning unless all endpoints are on loopback. With a
    token, an empty string or empty bytes as `tls` are an error.

    Without a codec, tuples arrive as lists, and numbers as keys arrive as strings and cause a
    warning. A value that JSON cannot hold raises an error that names its place and its type: NaN, a
    set, a date, a SimpleCookie, or form data with several values for one key. Calls copy their
    data, so you can reuse a buffer at once.
    """

    codec: Codec
    _calls: Calls
    _producer: Sender
    _watcher: Watcher
    _pacer: Pacer[Reported]

    def __init__(
        self,
        endpoints: str | Iterable[str] = "127.0.0.1:7400",
        *,
        timeout: Duration = CALL_TIMEOUT_S,
        tls: Any = False,
        token: str | Callable[[], str] = "",
        on_event: Listener | None = None,
        codec: Codec | None = None,
        follow_leaders: bool = True,
        server_name: str = "",
        warnings: Literal["warn", "error"] | None = None,
        silence_warnings: str | Iterable[str] | None = None,
        accept: str | Iterable[str] | None = None,
    ) -> None:
        _checks.plain_function(on_event, "on_event")
        self.codec = check_codec(codec)
        self.endpoints = parse_endpoints(endpoints)
        self.timeout = seconds(timeout, "timeout")
        if token and isinstance(tls, (str, bytes, bytearray)) and not tls:
            raise ValueError(
                "tls is empty, so the token would travel in plain text; pass True, "
                "{'ca': ...} or False"
            )
        self._warnings = Warnings(warnings, silence_warnings, accept)
        self._options = ChannelOptions(
            tls=tls_credentials(tls),
            token=token or "",
            ca=pem_of(tls, "ca"),
            identity=pem_of(tls, "cert", "key"),
            server_name=parse_server_name(_checks.optional_text(server_name, "server_name")),
            headers=self._warnings.headers,
        )
        if self._options.server_name and not self._options.tls:
            raise ValueError("server_name needs TLS; pass tls=True, or tls={'ca': ...}")
        self._follow_leaders = _checks.flag(follow_leaders, "follow_leaders")
        self._on_event = on_event
        notice_fork()
        self._connect()
        if isinstance(self, StandIn):
            self._calls, self._producer, self._watcher, self._pacer = self._make_parts()
        else:
            self._warn_of_plain_token()
        _clients.add(self)

    @classmethod
    def from_environment(cls: type[C], **options: Any) -> C:
        """Creates a client from the variables that the `holdfast` command reads.

        HOLDFAST_ENDPOINT: the nodes; default: 127.0.0.1:7400.
        HOLDFAST_USE_TLS: true or false. Each of the next four variables implies TLS.
        HOLDFAST_CA, HOLDFAST_CERT, HOLDFAST_KEY: the names of PEM files.
        HOLDFAST_SERVER_NAME: the name in the nodes' certificates.
        HOLDFAST_TOKEN, HOLDFAST_TOKEN_FILE: the token, or a file that has it. The file wins. If it
        holds a JWT, the client reads it for each call, so you can replace it.

        options: arguments of Client, which override the variables unless they are None. Each
        part of `tls` replaces only its own variable, so tls=True still trusts only HOLDFAST_CA.

        An empty variable counts as unset. An invalid one raises a ValueError that names it.
        """
        return cls(**with_environment(options))

    def _warn_of_plain_token(self) -> None:
        remote = [endpoint for endpoint in self.endpoints if not is_loopback(endpoint)]
        if remote and self._options.token and not self._options.tls:
            log.warning(
                "the token travels in plain text to %s; pass tls=True, or tls={'ca': ...}",
                ", ".join(remote),
            )

    def _connect(self) -> None:
        self._green = _green.uses_gevent()
        self._lock = threading.Lock()
        self._closed = False
        self._holders = 0
        self._workers: set[Any] = set()  # those that have started and not closed
        self._nodes = Nodes(self.endpoints, self._options, self._follow_leaders)
        self._calls = Calls(self._nodes, self._warnings, self._tell_retry)
        self._producer = Producer(self._calls)
        self._pending = PendingJobs(self._calls)
        self._pacer = Pacer(functools.partial(touch_with_progress, self._calls))
        self._watcher = Polls(self._calls, self.timeout, callable(self._options.token))

    def _follow_gevent(self) -> None:
        """Replaces locks and threads from before a fork, or from before gevent's patch."""
        notice_fork()
        if not self._green and not self._closed and _green.uses_gevent():
            self._reconnect()

    def _reconnect(self) -> None:
        if isinstance(self, StandIn):
            return
        _abandoned.append((self._nodes, self._calls, self._producer))
        self._connect()

    def _tell_retry(self, node: Node, error: HoldfastError) -> None:
        if not error.outcome_known or error.reason == "NODE_UNAVAILABLE":
            message = f"{node.endpoint} does not answer: {error.args[0]}"
            message = error.args[0] if error._is_foreign else message
            log.info(message)
            tell(self._on_event, Event("retry", message, node=node.endpoint, error=error))

    # --- Adding jobs. tools/generate writes the list of options in the docstring of enqueue.

    def enqueue(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        session: Any = None,
        **options: Unpack[JobOptions],
    ) -> int:
        """Adds a job and returns its id. When it returns, the job is on stable storage.

        data: anything that JSON can represent, dataclasses, Pydantic models, or bytes, which are
        sent unchanged; with a codec, whatever that takes.
        timeout: overrides the client's.
        session: a Session or AsyncSession of SQLAlchemy, which may be scoped. The job is pending
        until the session commits, and is cancelled if it rolls back or closes. See enqueue_pending.

        The job's options:

        priority: The smallest number comes first. Default: 1024.
        delay: How long the job waits before it is ready. Default: ready at once.
        lease: How long a worker may hold the job before it must renew the lease. Default: the
            queue's.
        ttl: How long after the enqueue the job is still worth doing. Default: the queue's.
        attributes: Small facts about the job, which workers get with its body. A dict of strings.
            Default: none.
        dedup_key: While the key is taken, an enqueue returns the earlier job's id or replaces that
            job. Default: no deduplication.
        dedup_window: How long the queue remembers the job's dedup key. Default: the queue's.
        dedup_scope: How long the dedup key counts: for the window, while the job waits, or until it
            is done. One of "window", "waiting", "done". Default: as window, but the key names its
            job until that has finished.
        on_repeat: Whether to keep or replace a waiting job with the same dedup key. One of "keep",
            "replace". Default: keep.
        group: The job's group, such as a tenant. The groups of a queue take turns. See
            docs/groups.md. Default: none.
        keep_finished: Keeps a record of the finished job for at least this long. Default: as long
            as the queue does.
        run_at: When the job becomes ready, instead of a delay. A time in the past means now. A
            datetime needs a time zone. Default: the delay applies.
        max_delay: If repeats replace the job: the longest that they can put it off. Default: no
            limit.
        typed_attributes: Attributes that are binary, large or have a type. They count towards the
            body's limit. Such as {"width": ("Number", "640")}. Default: none.

        Durations are seconds, texts such as "5s" or "1h30m", or a timedelta.

        Raises QueueFull, TooLarge, Unavailable and other HoldfastErrors.
        """
        if session is not None:
            place = place_in(session, queue)
            return place.fill(self.enqueue_pending(queue, data, timeout=timeout, **options))
        return self.enqueue_with_result(queue, data, timeout=timeout, **options).id

    def enqueue_with_result(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueueResult:
        """Like enqueue, and also tells whether the job was a duplicate."""
        warn_if_atomic(self._warnings, queue)
        return self._add(queue, self._spec(data, options, queue), self._limit(timeout))

    def _add(self, queue: Any, spec: Any, limit: float) -> EnqueueResult:
        self._follow_gevent()
        added = self._producer.add(_checks.text(queue, "queue"), spec, limit)
        if isinstance(added, EnqueueResult):
            return added
        try:
            return added.outcome(min(limit + 1, threading.TIMEOUT_MAX))
        except FutureTimeout:
            message = f"the job was not acknowledged within {limit:g} s{added.cause.beside()}"
            raise Unavailable(message + MAY_BE_ADDED, retryable=True) from None

    def enqueue_pending(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> PendingJob:
        """Like enqueue, inside a database transaction: the job waits until you release it.

        If this raises an error, roll the transaction back.
        """
        spec, limit = self._spec(data, options, queue), self._limit(timeout)
        return add_pending(self, text(queue, "queue"), spec, limit)

    def enqueue_and_wait(
        self,
        queue: str | TypedQueue[D, R],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
        **options: Unpack[JobOptions],
    ) -> R:
        """Adds a job, and returns what its handler returns. See enqueue and wait_for_job.

        timeout: for both together; by default, none. Once the job is added, errors have its job_id.

        The job's record is kept for at least 5 minutes, or for `timeout` if that is longer.
        """
        _checks.plain_function(on_progress, "on_progress")
        wait = self._wait(timeout, on_progress)
        added = self._add(queue, *self._awaited_spec(wait, queue, data, options))
        note_wait(text(queue, "queue"))
        result = _steps.run(wait.for_result({"job_id": added.id}, enqueued=True))
        return cast(R, as_declared(result, result_type(queue), "result"))

    def _wait(self, timeout: Duration | None, on_progress: OnProgress | None = None) -> Wait:
        self._follow_gevent()
        return Wait(self._watcher, self.codec, timeout, on_progress)

    def _awaited_spec(
        self, wait: Wait, queue: object, data: Any, options: JobOptions
    ) -> tuple[Any, float]:
        """Returns a job whose record outlasts the wait, and the time limit of its enqueue."""
        spec = self._spec(data, options, queue)
        length = 0 if wait.timeout == float("inf") else min(wait.timeout, KEEP_MAX_S)
        keep = to_proto(max(KEEP_S, length, from_proto(spec.keep_finished)))
        spec.keep_finished.seconds, spec.keep_finished.nanos = keep["seconds"], keep["nanos"]
        return spec, min(self.timeout, wait.timeout + LATE_S)

    def enqueue_many(
        self,
        queue: str | TypedQueue[D, Any],
        items: Iterable[D | Item],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> list[int]:
        """Adds a job for each item, and returns their ids in order.

        The options apply to all items; an Item has its own. If an item cannot be encoded, none is
        added. If the server refuses some, the others are still added. The method then raises the
        first refusal, whose `results` has an id or an error for each item.

        One dedup_key for several items is rejected, unless they replace each other.
        """
        return self._ids(queue, self._specs(items, options, queue), self._limit(timeout))

    def enqueue_many_with_results(
        self,
        queue: str | TypedQueue[D, Any],
        items: Iterable[D | Item],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> list[EnqueueResult]:
        """Like enqueue_many, with an EnqueueResult in place of each id."""
        return self._results(queue, self._specs(items, options, queue), self._limit(timeout))

    def _ids(self, queue: Any, specs: list[Any], limit: float) -> list[int]:
        try:
            return [result.id for result in self._results(queue, specs, limit)]
        except HoldfastError as error:
            error.results = [getattr(result, "id", result) for result in error.results]
            raise

    def _results(self, queue: Any, specs: list[Any], limit: float) -> list[EnqueueResult]:
        self._follow_gevent()
        if not specs:
            return []
        warn_if_atomic(self._warnings, queue)
        results: list[Any] = self._producer.add_many(_checks.text(queue, "queue"), specs, limit)
        for result in results:
            if isinstance(result, BaseException):
                vars(result)["results"] = results
                note_error(result)
                raise result
        return results

    def submit(
        self,
        queue: str | TypedQueue[D, Any],
        data: D | Item,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Future[int]:
        """Like enqueue, but returns at once, with the id as a concurrent.futures.Future.

        It waits only while 10,000 jobs or 64 MiB are unanswered. When the process exits, it waits
        5 s for the answers; call close() to be sure. Like enqueue_many, it sends jobs in batches.

        The client logs an error that nobody reads from its future, at most one a minute.
        """
        warn_if_atomic(self._warnings, queue)
        future = self._submit(queue, self._spec(data, options, queue), self._limit(timeout))
        future.unread_queue = queue
        return future

    def _spec(self, data: Any, options: JobOptions, queue: object = None) -> Any:
        spec = _specs.make_spec(codec_for(queue, self.codec), data, options, trace_attributes())
        note_enqueue(queue, (spec,))
        return spec

    def _specs(self, items: Iterable[Any], options: JobOptions, queue: object = None) -> list[Any]:
        specs = _specs.make_specs(codec_for(queue, self.codec), items, options, trace_attributes())
        note_enqueue(queue, specs)
        return specs

    def _submit(self, queue: Any, spec: Any, timeout: float) -> Submitted:
        self._follow_gevent()
        return self._producer.submit(_checks.text(queue, "queue"), spec, timeout)

    def _limit(self, timeout: Duration | None) -> float:
        return self.timeout if timeout is None else seconds(timeout, "timeout")

    def flush(self, timeout: Duration | None = None) -> bool:
        """Waits for the answers to all submitted jobs. Returns whether they came in time."""
        notice_fork()
        return self._producer.flush(self._limit(timeout))

    # --- Queues.

    def get_queue(self, name: str) -> QueueInfo:
        """Returns the queue's options and counts."""
        return _queues.to_info(self.call("GetQueue", name=text(name, "name")))

    def update_queue(
        self,
        name: str,
        *,
        group_ordered: bool | None = None,
        expected_revision: int | None = None,
        retroactive_ttl: bool = False,
        **options: Unpack[QueueOptions],
    ) -> QueueInfo:
        """Sets the given options and leaves the others. Creates the queue if necessary.

        group_ordered: True sets group_max_reserved=1 and group_failure="wait", but a queue that has
        "stop" keeps it. False resets both.
        labels: replaces them as a whole.
        expected_revision: fails with QUEUE_CHANGED unless the queue has this QueueInfo.revision.
        retroactive_ttl: also applies the queue's ttl to the jobs that it already has, unless they
        have their own. It counts from their enqueue, so a shorter ttl can expire them at once. From
        feature level 10 on, a longer ttl extends their lives without this option.

        To change one label, edit the labels from get_queue, and pass its revision as
        expected_revision. To keep "stop", group_ordered needs the permission inspect.
        """
        return _queues.update_queue(
            self,
            name,
            options,
            group_ordered=group_ordered,
            expected_revision=expected_revision,
            retroactive_ttl=retroactive_ttl,
        )

    def list_queues(self, prefix: str = "") -> Iterator[QueueInfo]:
        """All queues by name, or those whose names begin with `prefix`."""
        yield from _queues.list_queues(self, prefix)

    def delete_queue(self, name: str) -> int:
        """Deletes the queue, its options and all its jobs. Returns how many jobs there were."""
        return int(self.call("DeleteQueue", name=text(name, "name")).deleted_jobs)

    def purge_queue(self, queue: str, *states: str, forget_dedup_keys: bool = False) -> int:
        """Deletes all jobs, or those in the states, such as "buried". Returns how many.

        Only the state "finished" deletes the queue's records.
        forget_dedup_keys: also ends all of the queue's dedup windows.
        """
        return _queues.purge_queue(self, queue, states, forget_dedup_keys=forget_dedup_keys)

    def pause_queue(self, queue: str, duration: Duration | None = None) -> None:
        """Stops handing out jobs of the queue, for `duration` or until resume_queue."""
        _queues.pause_queue(self, queue, duration)

    def resume_queue(self, queue: str) -> None:
        """Ends the queue's pause."""
        self.call("ResumeQueue", queue=text(queue, "queue"))

    # --- Groups.

    def list_groups(
        self,
        queue: str,
        *,
        name: Group | None = None,
        prefix: str = "",
        only_waiting: bool = False,
        only_overridden: bool = False,
    ) -> Iterator[GroupInfo]:
        """The queue's groups by name: all, one, or those whose names begin with `prefix`.

        only_overridden: only groups that have their own limits or are paused.
        """
        yield from _groups.list_groups(
            self,
            queue,
            name=name,
            prefix=prefix,
            only_waiting=only_waiting,
            only_overridden=only_overridden,
        )

    def update_group(
        self,
        queue: str,
        group: Group,
        *,
        max_reserved: int | Literal["inherit", "unlimited"] | None = None,
        max_rate: RateLimit | Literal[0, "inherit", "unlimited"] | None = None,
        max_jobs: int | Literal["inherit", "unlimited"] | None = None,
    ) -> GroupInfo:
        """Gives one group its own limits, in place of the queue's options that begin with group_.

            hf.update_group("mail", "tenant-42", max_reserved=20, max_rate=RateLimit(50))

        For each limit, "unlimited" removes it, "inherit" applies the queue's option again, and
        None leaves it as it is. The group need not have jobs, and a missing queue is created.

        100,000 groups of a queue can have limits or a pause. Beyond that, the call fails with the
        reason TOO_MANY_OVERRIDES.
        """
        return _groups.update_group(
            self, queue, group, max_reserved=max_reserved, max_rate=max_rate, max_jobs=max_jobs
        )

    def pause_group(self, queue: str, group: Group) -> GroupInfo:
        """Stops handing out the group's jobs until resume_group. Running jobs and enqueues go on.

        resume_queue does not end this pause.
        """
        return _groups.set_overrides(self, queue, group, paused=True)

    def resume_group(self, queue: str, group: Group) -> GroupInfo:
        """Ends the group's pause, and leaves its limits."""
        return _groups.set_overrides(self, queue, group, paused=False)

    # --- Single jobs, without a Worker.

    def kick(
        self, queue: str, max_jobs: int, *, include_sleeping: bool = False, delayed: bool = False
    ) -> int:
        """Makes buried jobs ready. Returns how many.

        A job stays buried if an unfinished one has its dedup key; see the guard kick_doubles_job.
        delayed: takes delayed jobs instead.
        include_sleeping: with `delayed`, also ends the sleeps of workflows.
        """
        return _jobs.kick(self, queue, max_jobs, include_sleeping=include_sleeping, delayed=delayed)

    def kick_jobs(
        self, ids: Iterable[int], *, steps: Iterable[str] = ()
    ) -> list[HoldfastError | None]:
        """Makes buried or delayed jobs ready. For each: None, or why it was not done.

        steps: for one workflow, failed steps to repeat although its handler has acted on them.
        """
        names = [text(one, "each of the steps") for one in _checks.several(steps, "steps")]
        response = self.call("KickJobs", job_ids=_jobs.to_ids(ids), steps=names)
        return _jobs.to_errors(response.results)

    def delete_jobs(
        self, ids: Iterable[int], *, cancel_reserved: bool = False
    ) -> list[HoldfastError | None]:
        """Deletes jobs without a lease. For each: None, or why it was not done.

        cancel_reserved: also deletes jobs that a worker has, and notifies the worker.
        """
        return _jobs.delete_jobs(self, ids, cancel_reserved=cancel_reserved)

    def reserve(
        self,
        *queues: str,
        max_jobs: int = 1,
        wait: Duration = 0,
        lease: Duration | None = None,
    ) -> list[Job]:
        """Leases jobs without a Worker, and waits up to `wait` for the first one.

        The caller renews the leases with touch(), and ends them with delete(), release() or bury().
        """
        return _jobs.reserve(
            self, queues, max_jobs=max_jobs, wait=wait, lease=lease, report=self._report_progress
        )

    def delete(self, job: Job, *, result: Any = None) -> None:
        """Deletes the job: its work is done. Raises LeaseLost if another worker may have it.

        The jobs that job.follow_up has noted are added.
        result: what the job has produced, as a handler would return it.
        """
        if getattr(job, "_follow_ups", None):
            self.complete(job, result=result)
        else:
            _jobs.delete(self, job, result)

    def complete(
        self,
        job: Job,
        follow_ups: Iterable[FollowUp] = (),
        *,
        mode: Literal["delete", "fail", "bury"] | None = None,
        error: BaseException | str | None = None,
        delay: Duration | None = None,
        result: Any = None,
    ) -> None:
        """Ends the lease and adds jobs, all or nothing: those of job.follow_up, then follow_ups.

        mode: what happens to the job; default: "delete", or "fail" with an error. Only "delete"
        adds the jobs of job.follow_up.
        error: why it failed, which is kept with the job. delay: with "fail", as for release().
        result: with "delete", as for delete().

        Raises QueueFull if the outbox is full. The lease is then still valid.
        """
        _jobs.complete(self, job, follow_ups, mode=mode, error=error, delay=delay, result=result)

    def release(
        self,
        job: Job,
        *,
        delay: Duration | None = None,
        priority: int | None = None,
        failed: bool = False,
        error: BaseException | str | None = None,
        hold_queue: Duration | None = None,
        hold_group: Duration | None = None,
    ) -> None:
        """Gives the job back. failed: counts a failure; the queue's retry policy applies.

        error: why it failed, which is kept with the job. Implies `failed`.
        hold_queue: the queue hands out no jobs for this long, at most an hour.
        hold_group: the same for the job's group. A job without a group waits that long itself.
        """
        _jobs.release(
            self,
            job,
            delay=delay,
            priority=priority,
            failed=failed,
            error=error,
            hold_queue=hold_queue,
            hold_group=hold_group,
        )

    def touch(self, job: Job, lease: Duration | None = None) -> None:
        """Renews the lease, with the same length or another.

        Sets job.cancelled if the job was cancelled in a queue with cancel_mode="wait". Any other
        call on the lease then ends the job, and raises JOB_NOT_FOUND.
        """
        _jobs.touch(self, job, lease)

    def bury(self, job: Job, *, error: BaseException | str | None = None) -> None:
        """Sets the job aside until someone kicks or deletes it. error: is kept with the job."""
        _jobs.settle(self, "Bury", job, failure=to_report(error, job=job))

    # --- Looking at jobs, and waiting for them.

    def get_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        with_finished: bool = False,
        with_log: bool = False,
    ) -> JobInfo:
        """A finished job is not found, unless you ask for its record with with_finished.

        queue, dedup_key: name the job in place of its id. Without a dedup_scope, a key names its
        newest unfinished job. With one, it names the job while that scope lasts.
        queue, parent, step: name a child in a workflow, for as long as it is in that queue.
        with_log: also gets JobInfo.log, if the job is running and its worker has sent one. That
        takes up to a second if a node is down.
        """
        return _history.get_job(
            self,
            id,
            queue=queue,
            dedup_key=dedup_key,
            parent=parent,
            step=step,
            with_finished=with_finished,
            with_log=with_log,
        )

    def list_jobs(
        self,
        queue: str,
        state: str,
        *,
        group: Group | None = None,
        outcome: str | None = None,
        attributes: Mapping[str, str] | None = None,
        body_contains: str | None = None,
        error_contains: str | None = None,
        batch: Group | None = None,
        suspended: bool = False,
    ) -> Iterator[JobInfo]:
        """The jobs of one state, the next one first. "finished": records, in the order of ends.

        A job must match all filters. group: it was enqueued with this group. outcome: for
        "finished"; see JobInfo. attributes: it has these. error_contains: in the type or the
        message of its last failure. batch: it belongs to the batch of this name. suspended: for
        "delayed": it waits for its children.
        """
        yield from _history.list_jobs(
            self,
            queue,
            state,
            group=group,
            outcome=outcome,
            attributes=attributes,
            body_contains=body_contains,
            error_contains=error_contains,
            batch=batch,
            suspended=suspended,
        )

    def wait_for_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
        returns: type[R] | Form = UNDECLARED,
    ) -> R:
        """Returns the result of a job when it is done. Follows a job that is replaced.

        The job needs a record: see keep_finished. timeout: by default, none.
        on_progress: gets each new Progress, on the caller's thread. What it raises ends the wait.
        queue, dedup_key, parent, step: as for get_job. The wait stays with the job after the key is
        free again. returns: the type to convert the result to, such as a dataclass.

        Raises JobFailed, ResultLost, WaitTimeout and other HoldfastErrors. If the job finished
        without a record before the wait began, the reason is JOB_NOT_FOUND. Closing the client
        ends the wait, but not the job.

        If no node answers, the wait ends up to 2 s after its timeout, or after 5 minutes if it has
        none. A client can have 100,000 waits, which use separate connections.
        """
        plain_function(on_progress, "on_progress")
        name = name_job(id, queue, dedup_key, parent, step)
        kind = checked_type(returns, "returns")
        result = _steps.run(self._wait(timeout, on_progress).for_result(name))
        return cast(R, as_declared(result, kind, "result"))

    def wait_for_progress(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        after: Progress | None = None,
        timeout: Duration | None = None,
    ) -> Progress | None:
        """Returns the job's progress when it differs from `after`, or raises WaitTimeout.

        None: the job is finished or buried. queue, dedup_key, parent, step: as for get_job.
        """
        name = name_job(id, queue, dedup_key, parent, step)
        return _steps.run(self._wait(timeout).for_progress(name, after))

    def cancel_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
    ) -> bool:
        """Removes a job in any state, and keeps its record for at least 5 minutes.

        A handler that runs it sees job.cancelled. False: there is no such job, or it has finished.

        queue, dedup_key, parent, step: as for get_job. With a dedup key, the permission enqueue is
        enough. The client's retries never remove a later job with the same key.
        """
        return _history.cancel_job(
            self, id, queue=queue, dedup_key=dedup_key, parent=parent, step=step
        )

    def finish_job(
        self,
        job: int | str,
        /,
        *,
        parent: int | None = None,
        step: str | None = None,
        dedup_key: str | None = None,
        result: Any = None,
    ) -> int:
        """Finishes a job as done without a worker, as to answer an approval. Returns its id.

            hf.finish_job("approvals", parent=root, step="manager", result="yes")

        job: its id, or its queue together with parent and step, or with dedup_key.
        result: as a handler would return it. Raises a ValueError if it cannot be encoded or has
        more than 256 KiB.

        It needs the permission work. It fails with JOB_RESERVED while a worker has the job, and
        with JOB_NOT_FOUND if the job has ended, or if its parent has not made the call yet.
        """
        return _history.finish_job(
            self, job, parent=parent, step=step, dedup_key=dedup_key, result=result
        )

    def send(
        self,
        id: int | None = None,
        *,
        name: str,
        data: Any = None,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        message_id: str | None = None,
        or_enqueue: Item | None = None,
    ) -> int:
        """Sends a message to a workflow, where it waits for job.receive(name). Returns its job id.

            hf.send(queue="orders", dedup_key="order-17", name="paid", data=payment)

        Name the job as for get_job. data: as a step would return it, up to 256 KiB.
        message_id: the handler receives only the first message with this id.
        or_enqueue: if the dedup_key is free, this Item(data, **options) takes it and gets the
        message. Its dedup_scope defaults to "done". It is also added if the key's job returns
        without receiving the message.

        It needs the permission enqueue. It fails with JOB_NOT_FOUND if the job has ended, and
        with TOO_MANY_MESSAGES if 1,000 are unread.
        """
        job = name_job(id, queue, dedup_key, parent, step)
        return _history.send(
            self, job, name=name, data=data, message_id=message_id, or_enqueue=or_enqueue
        )

    def list_steps(self, id: int) -> Iterator[StepInfo]:
        """The stored steps of a job or of its record, oldest first."""
        yield from _history.list_steps(self, id)

    def list_workflows(self, queue: str = "", *, state: str | None = None) -> Iterator[JobInfo]:
        """The jobs that have steps and no parent, in one queue or in all.

        state: "running", "waiting", "failed" or "finished"; by default the first three. A waiting
        workflow waits for children, a timer, a message or a retry. A finished one needs a record.
        The jobs have no body, attributes or dedup_key: use get_job for those.
        A workflow that changes its state meanwhile may be missed, or be listed twice.
        """
        yield from _history.list_workflows(self, queue, state)

    def rerun_job(self, id: int) -> int:
        """Enqueues a copy of a finished job from its record, and returns the copy's id."""
        return _history.rerun_job(self, id)

    def edit_job(
        self,
        queue: str | TypedQueue[D, Any],
        id: int,
        *,
        data: D = UNCHANGED,
        set_attributes: Mapping[str, str] | None = None,
        remove_attributes: Iterable[str] = (),
        priority: int | None = None,
        allow_reordering: bool = False,
    ) -> int:
        """Replaces a failed job by a changed copy that is ready, and returns the copy's id.

            hf.edit_job("mail", job.id, data={"to": "anna@example.com"})

        There are never two jobs or none. The copy has no attempts or failures, and keeps all that
        you do not change. data: replaces the whole body. allow_reordering: lets the copy go behind
        the other jobs of an ordered group.

        The job must be buried, be a dead letter or wait for a retry, and be no part of a workflow.
        Otherwise the call fails with JOB_NOT_KICKABLE. It needs the permissions manage, inspect
        and enqueue.
        """
        return _history.edit_job(
            self,
            queue,
            id,
            data=data,
            set_attributes=set_attributes,
            remove_attributes=remove_attributes,
            priority=priority,
            allow_reordering=allow_reordering,
        )

    # --- Batches.

    def batch(
        self,
        queue: str,
        name: Group | None = None,
        *,
        on_success: FollowUp | None = None,
        on_end: FollowUp | None = None,
        keep: Duration | None = None,
        strict: bool = False,
    ) -> Batch:
        """Returns an object that adds jobs to a batch. The first add opens the batch.

            with hf.batch("rows", on_end=FollowUp("summaries")) as batch:
                batch.add_many(rows)

        name: within the queue; default: a random one.
        on_success: is added when the batch ends, if all its jobs were done.
        on_end: is added when the batch ends, in any case. Both get the counts as job.ended_batch.
        keep: for how long the batch can be read after its end; default: 1 day.
        strict: a cancel also deletes the batch's buried jobs, and those that it has adopted.

        A batch succeeds exactly if all the work that was added is done. It waits for a job that is
        kicked, and adopts the earlier job of a duplicate. If another batch has that job, the add
        raises JOB_IN_OTHER_BATCH. Below feature level 10, only a strict batch does this.
        """
        return _batches.batch(
            self, queue, name, on_success=on_success, on_end=on_end, keep=keep, strict=strict
        )

    def get_batch(self, queue: str, name: Group) -> BatchInfo:
        """Returns the batch's state and counts."""
        return to_batch_info(self.call("GetBatch", **_batches.to_key(queue, name)))

    def list_batches(self, queue: str = "", *, only_running: bool = False) -> Iterator[BatchInfo]:
        """The batches of one queue or of all, by queue and name."""
        yield from _batches.list_batches(self, queue, only_running=only_running)

    def cancel_batch(self, queue: str, name: Group) -> BatchInfo:
        """Closes a batch and deletes its pending jobs, running ones too. Then on_end is added."""
        return to_batch_info(self.call("CancelBatch", **_batches.to_key(queue, name)))

    # --- Schedules.

    def put_schedule(
        self,
        queue: str,
        name: str,
        data: Any,
        *,
        cron: str = "",
        time_zone: str = "",
        every: Duration | None = None,
        start: datetime | str | None = None,
        missed: Literal["one", "all", "none"] = "one",
        no_overlap: bool = False,
        **options: Unpack[JobOptions],
    ) -> ScheduleInfo:
        """Creates or changes a schedule. A repeat changes nothing, so call it at every start.

        Set either cron, such as "0 3 * * *" in time_zone (default UTC), or every (at least 1 s).
        start: the first tick of `every`; by default, ticks count from the start of 1970.
        missed: which ticks run after an outage. no_overlap: skips a tick while the previous job is
        unfinished. data and the other options are those of enqueue.
        """
        return _schedules.put_schedule(
            self,
            queue,
            name,
            data,
            options,
            cron=cron,
            time_zone=time_zone,
            every=every,
            start=start,
            missed=missed,
            no_overlap=no_overlap,
        )

    def get_schedule(self, queue: str, name: str) -> ScheduleInfo:
        """Returns the schedule, with the body of its job."""
        return _schedules.to_info(
            self.call("GetSchedule", **_schedules.to_key(queue, name)).schedule
        )

    def list_schedules(self, queue: str = "") -> Iterator[ScheduleInfo]:
        """The schedules of one queue, or of all queues."""
        yield from _schedules.list_schedules(self, queue)

    def delete_schedule(self, queue: str, name: str) -> None:
        """The jobs that the schedule has enqueued stay."""
        self.call("DeleteSchedule", **_schedules.to_key(queue, name))

    def pause_schedule(self, queue: str, name: str) -> None:
        """Ticks during the pause do not run later."""
        self.call("PauseSchedule", **_schedules.to_key(queue, name))

    def resume_schedule(self, queue: str, name: str) -> None:
        """Ends the schedule's pause."""
        self.call("ResumeSchedule", **_schedules.to_key(queue, name))

    def run_schedule(self, queue: str, name: str) -> int:
        """Enqueues the job now. Returns its id, or that of the unfinished job with no_overlap."""
        return int(self.call("RunSchedule", **_schedules.to_key(queue, name)).job_id)

    def preview_schedule(
        self,
        *,
        cron: str = "",
        time_zone: str = "",
        every: Duration | None = None,
        start: datetime | str | None = None,
        count: int = 5,
    ) -> list[datetime]:
        """Returns the next ticks of a timing, up to 100, without saving anything."""
        return _schedules.preview_schedule(
            self, cron=cron, time_zone=time_zone, every=every, start=start, count=count
        )

    # --- Pushes and topics.

    def update_push(
        self,
        queue: str,
        *,
        subscribers: Iterable[Subscriber | str] | None = None,
        mode: Literal["multicast", "unicast"] | None = None,
        ack_later: bool | None = None,
        ack_time: Duration | None = None,
        timeout: Duration | None = None,
        concurrency: int | None = None,
        secret: str | None = None,
        expected_version: int = 0,
        send_attributes: bool | None = None,
        no_retry_statuses: Iterable[int] | None = None,
        secret_per_subscriber: bool | None = None,
        subscriber_secrets: Mapping[str, str] | None = None,
        error_queue: str | None = None,
        ironmq: IronMqQueue | Literal[False] | None = None,
        pace: Literal["adaptive", "fixed"] | None = None,
    ) -> PushInfo:
        """Turns pushing on, or sets the given settings and leaves the others. 0 is the default.

        A repeat changes nothing, so call it at every start. The result has the secrets.
        Like `holdfast queue set`, it creates a missing queue, so a mistyped name is no error.
        subscribers: replaces all of them. A string is a URL. To change only one, use subscribe.
        timeout, concurrency: of the requests to one subscriber. secret: replaces all secrets.
        expected_version: fails with the code ABORTED unless the settings have this version.
        send_attributes: requests have a header Holdfast-Attribute-NAME for each attribute.
        no_retry_statuses: HTTP statuses that end a subscriber's attempts at once, such as [410].
        secret_per_subscriber: each subscriber with a URL has its own secrets.
        subscriber_secrets: by name, replaces a subscriber's secrets. It needs the option above.
        error_queue: gets a report of each push that has failed for good. "": none.
        ironmq: the queue pushes as IronMQ does. False turns that off.
        pace: "fixed" uses the whole concurrency at once, instead of adapting.
        """
        return _push.update_push(
            self,
            queue,
            subscribers=subscribers,
            mode=mode,
            ack_later=ack_later,
            ack_time=ack_time,
            timeout=timeout,
            concurrency=concurrency,
            secret=secret,
            expected_version=expected_version,
            send_attributes=send_attributes,
            no_retry_statuses=no_retry_statuses,
            secret_per_subscriber=secret_per_subscriber,
            subscriber_secrets=subscriber_secrets,
            error_queue=error_queue,
            ironmq=ironmq,
            pace=pace,
        )

    def subscribe(
        self,
        topic: str,
        queue: str | None = None,
        *,
        url: str | None = None,
        name: str | None = None,
        match: Match | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Subscription:
        """Adds a queue or a URL to the subscribers of `topic`, and leaves the others as they are.

            hf.subscribe("orders", queue="billing", match={"type": ["paid", Prefix("refund.")]})

        A topic is a queue that pushes. The call creates it and turns pushing on if necessary. A
        repeat changes nothing, so call it at every start.

        name: replaces the subscriber with this name as a whole; default: see Subscriber.
        match: up to 8 attributes, each with a value, a Prefix, or a list of up to 64 of them. The
        subscriber gets a job only if each attribute matches. Default: it gets all jobs.
        headers: for each request to the URL.
        """
        return _push.subscribe(self, topic, queue, url=url, name=name, match=match, headers=headers)

    def unsubscribe(self, topic: str, name: str) -> bool:
        """Removes one subscriber. After the last one, the topic's jobs wait.

        name: as in Subscription. For a queue, the default is the queue's name.
        False: there is no such subscriber, perhaps because an earlier try of this call removed it.
        """
        return _push.unsubscribe(self, topic, name)

    def get_push(
        self, queue: str, *, show_secrets: bool = False, show_activity: bool = False
    ) -> PushInfo | None:
        """None: the queue does not push. show_secrets needs the permission manage.

        show_activity: adds each subscriber's pace and hold, which can take a second.

        To edit the subscribers, read them with show_secrets: update_push rejects redacted ones.
        """
        return _push.get_push(self, queue, show_secrets=show_secrets, show_activity=show_activity)

    def delete_push(self, queue: str) -> None:
        """Turns pushing off, and forgets the settings and secrets. The jobs stay."""
        self.call("DeletePush", queue=text(queue, "queue"))

    def rotate_push_secret(
        self, queue: str, *, secret: str | None = None, keep_old: Duration | None = None
    ) -> str:
        """Adds a secret, by default a random one, and returns it.

        keep_old: how long the earlier secrets still sign; default 24 hours.
        """
        return _push.rotate_push_secret(self, queue, secret=secret, keep_old=keep_old)

    def rotate_subscriber_secret(
        self,
        queue: str,
        subscriber: str,
        *,
        secret: str | None = None,
        keep_old: Duration | None = None,
    ) -> str:
        """Like rotate_push_secret, for one subscriber of a queue with secret_per_subscriber."""
        return _push.rotate_subscriber_secret(
            self, queue, subscriber, secret=secret, keep_old=keep_old
        )

    def get_push_status(self, id: int) -> list[PushStatus]:
        """One status for each subscriber of a job or its record. Empty: it is not pushed."""
        return _push.get_push_status(self, id)

    def ack_push(self, ack: str, subscriber: str | None = None) -> None:
        """Finishes a push that was answered with 202. LeaseLost: its time is over.

        ack, subscriber: the values of the request's headers Holdfast-Ack and Holdfast-Subscriber.

        JOB_NOT_FOUND can mean that an earlier try of this call has succeeded.
        """
        self.call(
            "AckPush",
            ack=text(ack, "ack"),
            subscriber=optional_text(subscriber, "subscriber"),
        )

    # --- Bulk tasks.

    def move_jobs(
        self, queue: str, target: str, state: str = "buried", **options: Unpack[TaskOptions]
    ) -> Task:
        """Starts a task that moves jobs to another queue, and returns at once.

            hf.wait_for_task(hf.move_jobs("mail", "mail.slow", "ready", group="tenant-7"))

        Each job arrives exactly once, with a new id and no failures. A buried job arrives ready.
        The task skips jobs that a worker has, and those of workflows.

        state: "buried", "delayed" or "ready".
        group, attributes, body_contains, error_contains, batch, suspended: as for list_jobs.
        ids: only these jobs, at most 1000.
        jobs_per_second: 1 to 100,000; default: 5000.

        A job must match all filters. A filter that is None or empty raises a ValueError, so that a
        missing value never selects all jobs. The task leaves jobs that arrive after its start.
        """
        return _bulk_tasks.start_task(
            self, "move", queue, state, options, target_queue=text(target, "target")
        )

    def send_back_jobs(
        self, queue: str, state: str = "ready", **options: Unpack[TaskOptions]
    ) -> Task:
        """Starts a task that moves dead letters back to their queues, and skips other jobs.

        queue: the dead-letter queue. Its letters arrive ready. See move_jobs for the options.
        """
        return _bulk_tasks.start_task(self, "move", queue, state, options, to_origin=True)

    def retry_jobs(self, queue: str, state: str = "buried", **options: Unpack[TaskOptions]) -> Task:
        """Starts a task that makes "buried" or "delayed" jobs ready. See move_jobs for the options.

        It skips suspended jobs, unless you pass suspended=True.
        """
        return _bulk_tasks.start_task(self, "retry", queue, state, options)

    def delete_matching_jobs(self, queue: str, state: str, **options: Unpack[TaskOptions]) -> Task:
        """Starts a task that deletes jobs. See move_jobs for the state and the options."""
        return _bulk_tasks.start_task(self, "delete", queue, state, options)

    def get_task(self, task: Task | str) -> Task:
        """Returns the current state of a task. task: a Task or its id."""
        return to_task(self.call("GetTask", id=_bulk_tasks.id_of(task)))

    def list_tasks(self) -> Iterator[Task]:
        """The latest 100 tasks, newest first."""
        yield from map(to_task, self.call("ListTasks").tasks)

    def cancel_task(self, task: Task | str) -> Task:
        """Stops a task without undoing it. A task that has ended stays as it is."""
        return to_task(self.call("CancelTask", id=_bulk_tasks.id_of(task)))

    def wait_for_task(self, task: Task | str, timeout: Duration | None = None) -> Task:
        """Returns the task when it is done. timeout: by default, none.

        Raises TaskFailed if it failed or was cancelled, and WaitTimeout after the timeout. If no
        node responds within the client's timeout, or 2 s after this one, it raises Unavailable.
        Ending the wait does not stop the task.
        """
        return _steps.run(_bulk_tasks.wait_for_task(self, task, timeout))

    # --- Everything else.

    def call(self, method: str, /, *, timeout: Duration | None = None, **fields: Any) -> Any:
        """Makes any call of the server, with safe retries, and returns its answer.

            hf.call("GetNodeInfo").version
            hf.call("Why", job_id=17).causes  # why a job waits; for a queue, pass queue=

        The methods and fields are those of proto/holdfast/v1, and of Schedules, Push and Manage.
        """
        if method not in METHODS or method in ("Work", "EnqueueStream"):
            raise ValueError(f"there is no call {method!r}; see proto/holdfast/v1")
        self._follow_gevent()
        limit = self._limit(timeout)
        wait = fields.get("wait") if method == "Reserve" else None
        request = METHODS[method].request(**fields)
        if wait is not None:
            limit += request.wait.seconds
            return self._calls.call(method, request, limit, attempt_timeout=limit)
        if fields.get("only_holds"):  # Version 0.5.0 would end a pause too.
            return self._calls.call(method, request, limit, level=10)
        return self._calls.call(method, request, limit)

    def _report_progress(self, job: Job, progress: Reported) -> None:
        notice_fork()
        self._pacer.report(job, progress)

    # --- The end.

    def close(self, timeout: Duration = _CLOSE_S) -> None:
        """Closes its workers, sends the remaining jobs within `timeout`, and disconnects.

        Open waits end with an error.
        """
        deadline = time.monotonic() + seconds(timeout, "timeout")
        notice_fork()
        for worker in list(self._workers):
            worker.close()
        with self._lock:
            already, self._closed = self._closed, True
        if already:
            return
        self._producer.flush(max(deadline - time.monotonic(), 0))
        self._pending.flush(max(deadline - time.monotonic(), 0))
        self._producer.close()
        self._watcher.close()
        self._disconnect_if_unused()

    def __enter__(self) -> Client:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def _hold(self) -> Callable[[], None]:
        """Keeps the channels open after close(), for jobs that still run. Returns the release."""
        self._follow_gevent()
        with self._lock:
            if self._closed:
                raise closed()
            self._holders += 1

        def release() -> None:
            with self._lock:
                self._holders -= 1
            self._disconnect_if_unused()

        return release

    def _disconnect_if_unused(self) -> None:
        with self._lock:
            if not self._closed or self._holders > 0:
                return
        self._pending.warn_of_undecided(is_end=True)
        self._calls.close()
        self._nodes.close()


def flush_clients() -> None:
    notice_fork()
    deadline = time.monotonic() + _CLOSE_S
    for client in list(_clients):
        client._producer.flush(max(deadline - time.monotonic(), 0))
        client._pending.flush(max(deadline - time.monotonic(), 0))


def _at_exit() -> None:
    flush_clients()
    for client in list(_clients):
        client._pending.warn_of_undecided(is_end=True)


atexit.register(_at_exit)
_clients: weakref.WeakSet[Client] = weakref.WeakSet()
# Channels of the parent process. To close them here would wait for threads that did not come along.
_abandoned: list[Any] = []


def _after_fork() -> None:
    for client in list(_clients):
        client._reconnect()


after_fork(_after_fork)
