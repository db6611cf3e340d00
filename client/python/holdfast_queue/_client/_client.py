"""Client: adds jobs, and makes every other call of the server."""

from __future__ import annotations

import atexit
import functools
import logging
import threading
import time
import weakref
from collections.abc import Iterable
from concurrent.futures import Future
from concurrent.futures import TimeoutError as FutureTimeout
from types import TracebackType
from typing import TYPE_CHECKING, Any, Callable, Literal, TypeVar

from .._job._handler_watch import note_error, note_wait
from .._job._job import Job
from .._job._progress import Pacer, Reported, touch_with_progress
from .._job._tracing import trace_attributes
from .._model import _checks, _specs, _steps
from .._model._codecs import Codec, check_codec
from .._model._durations import Duration, from_proto, seconds, to_proto
from .._model._errors import HoldfastError, Unavailable, closed
from .._model._events import Event, Listener, tell
from .._model._forks import after_fork, notice_fork
from .._model._job_fields import JobOptions
from .._model._limits import KEEP_MAX_S
from .._model._protocol import METHODS
from .._model._specs import EnqueueResult
from .._model._warnings import Warnings
from .._transport import _green
from .._transport._calls import Calls
from .._transport._channel import ChannelOptions, only_ca, tls_credentials
from .._transport._endpoints import is_loopback, parse_endpoints, parse_server_name
from .._transport._environment import with_environment
from .._transport._giving_up import MAY_BE_ADDED
from .._transport._nodes import Node, Nodes
from .._transport._producer import Producer, Submitted
from ._batches import BatchCommands
from ._bulk_tasks import TaskCommands
from ._history import KEEP_S
from ._polls import LATE_S, Polls
from ._wait import OnProgress, Wait, Watcher

if TYPE_CHECKING:
    from typing_extensions import Unpack

log = logging.getLogger("holdfast_queue")

CALL_TIMEOUT_S = 15.0
_CLOSE_S = 5.0
C = TypeVar("C", bound="Client")


class Client(BatchCommands, TaskCommands):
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

    With a token and without TLS, it logs a warning unless all endpoints are on loopback. With a
    token, an empty string or empty bytes as `tls` are an error.

    Without a codec, tuples arrive as lists, and numbers as keys arrive as strings and cause a
    warning. A value that JSON cannot hold raises an error that names its place and its type: NaN, a
    set, a date, a SimpleCookie, or form data with several values for one key. Calls copy their
    data, so you can reuse a buffer at once.
    """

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
        self._warnings = Warnings(warnings, silence_warnings)
        self._options = ChannelOptions(
            tls=tls_credentials(tls),
            token=token or "",
            ca=only_ca(tls),
            server_name=parse_server_name(_checks.optional_text(server_name, "server_name")),
            headers=self._warnings.headers,
        )
        if self._options.server_name and not self._options.tls:
            raise ValueError("server_name needs TLS; pass tls=True, or tls={'ca': ...}")
        self._follow_leaders = _checks.flag(follow_leaders, "follow_leaders")
        self._on_event = on_event
        self._warn_of_plain_token()
        notice_fork()
        self._connect()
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
        self._pacer = Pacer(functools.partial(touch_with_progress, self._calls))
        self._watcher: Watcher = Polls(self._calls, self.timeout, callable(self._options.token))

    def _follow_gevent(self) -> None:
        """Replaces locks and threads from before a fork, or from before gevent's patch."""
        notice_fork()
        if not self._green and not self._closed and _green.uses_gevent():
            self._reconnect()

    def _reconnect(self) -> None:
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
        queue: str,
        data: Any,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> int:
        """Adds a job and returns its id. When it returns, the job is on stable storage.

        data: anything that JSON can represent, or bytes, which are sent unchanged; with a codec,
        whatever that takes.
        timeout: overrides the client's.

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
        return self.enqueue_with_result(queue, data, timeout=timeout, **options).id

    def enqueue_with_result(
        self,
        queue: str,
        data: Any,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> EnqueueResult:
        """Like enqueue, and also tells whether the job was a duplicate."""
        return self._add(queue, self._spec(data, options), self._limit(timeout))

    def _add(self, queue: str, spec: Any, limit: float) -> EnqueueResult:
        self._follow_gevent()
        added = self._producer.add(_checks.text(queue, "queue"), spec, limit)
        if isinstance(added, EnqueueResult):
            return added
        try:
            return added.outcome(min(limit + 1, threading.TIMEOUT_MAX))
        except FutureTimeout:
            message = f"the job was not acknowledged within {limit:g} s{added.cause.beside()}"
            raise Unavailable(message + MAY_BE_ADDED, retryable=True) from None

    def enqueue_and_wait(
        self,
        queue: str,
        data: Any,
        *,
        timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
        **options: Unpack[JobOptions],
    ) -> Any:
        """Adds a job, and returns what its handler returns. See enqueue and wait_for_job.

        timeout: for both together; by default, none. Once the job is added, errors have its job_id.

        The job's record is kept for at least 5 minutes, or for `timeout` if that is longer.
        """
        _checks.plain_function(on_progress, "on_progress")
        wait = self._wait(timeout, on_progress)
        added = self._add(queue, *self._awaited_spec(wait, data, options))
        note_wait(queue)
        return _steps.run(wait.for_result({"job_id": added.id}, enqueued=True))

    def _wait(self, timeout: Duration | None, on_progress: OnProgress | None = None) -> Wait:
        self._follow_gevent()
        return Wait(self._watcher, self.codec, timeout, on_progress)

    def _awaited_spec(self, wait: Wait, data: Any, options: JobOptions) -> tuple[Any, float]:
        """Returns a job whose record outlasts the wait, and the time limit of its enqueue."""
        spec = self._spec(data, options)
        length = 0 if wait.timeout == float("inf") else min(wait.timeout, KEEP_MAX_S)
        keep = to_proto(max(KEEP_S, length, from_proto(spec.keep_finished)))
        spec.keep_finished.seconds, spec.keep_finished.nanos = keep["seconds"], keep["nanos"]
        return spec, min(self.timeout, wait.timeout + LATE_S)

    def enqueue_many(
        self,
        queue: str,
        items: Iterable[Any],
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
        return self._ids(queue, self._specs(items, options), self._limit(timeout))

    def enqueue_many_with_results(
        self,
        queue: str,
        items: Iterable[Any],
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> list[EnqueueResult]:
        """Like enqueue_many, with an EnqueueResult in place of each id."""
        return self._results(queue, self._specs(items, options), self._limit(timeout))

    def _ids(self, queue: str, specs: list[Any], limit: float) -> list[int]:
        try:
            return [result.id for result in self._results(queue, specs, limit)]
        except HoldfastError as error:
            error.results = [getattr(result, "id", result) for result in error.results]
            raise

    def _results(self, queue: str, specs: list[Any], limit: float) -> list[EnqueueResult]:
        futures: list[Submitted] = []
        unsent: list[HoldfastError] = []
        self._follow_gevent()
        try:
            with self._producer.bulk() as bulk:
                for spec in specs:
                    name = _checks.text(queue, "queue")
                    futures.append(self._producer.submit(name, spec, limit, bulk=bulk))
        except HoldfastError as error:  # The buffer stayed full, or the client was closed.
            unsent = [error] * (len(specs) - len(futures))
        results: list[Any] = [future.exception() or future.outcome() for future in futures]
        results += unsent
        for result in results:
            if isinstance(result, BaseException):
                vars(result)["results"] = results
                note_error(result)
                raise result
        return results

    def submit(
        self,
        queue: str,
        data: Any,
        *,
        timeout: Duration | None = None,
        **options: Unpack[JobOptions],
    ) -> Future[int]:
        """Like enqueue, but returns at once, with the id as a concurrent.futures.Future.

        It waits only while 10,000 jobs or 64 MiB are unanswered. When the process exits, it waits
        5 s for the answers; call close() to be sure. Like enqueue_many, it sends jobs in batches.
        """
        return self._submit(queue, self._spec(data, options), self._limit(timeout))

    def _spec(self, data: Any, options: JobOptions) -> Any:
        return _specs.make_spec(self.codec, data, options, trace_attributes())

    def _specs(self, items: Iterable[Any], options: JobOptions) -> list[Any]:
        return _specs.make_specs(self.codec, items, options, trace_attributes())

    def _submit(self, queue: str, spec: Any, timeout: float, wait: bool = True) -> Submitted:
        self._follow_gevent()
        return self._producer.submit(_checks.text(queue, "queue"), spec, timeout, wait)

    def _limit(self, timeout: Duration | None) -> float:
        return self.timeout if timeout is None else seconds(timeout, "timeout")

    def flush(self, timeout: Duration | None = None) -> bool:
        """Waits for the answers to all submitted jobs. Returns whether they came in time."""
        notice_fork()
        return self._producer.flush(self._limit(timeout))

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
        self._calls.close()
        self._nodes.close()


def flush_clients() -> None:
    notice_fork()
    deadline = time.monotonic() + _CLOSE_S
    for client in list(_clients):
        client._producer.flush(max(deadline - time.monotonic(), 0))


atexit.register(flush_clients)
_clients: weakref.WeakSet[Client] = weakref.WeakSet()
# Channels of the parent process. To close them here would wait for threads that did not come along.
_abandoned: list[Any] = []


def _after_fork() -> None:
    for client in list(_clients):
        client._reconnect()


after_fork(_after_fork)
