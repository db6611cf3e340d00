"""FakeHoldfast: a client without a server, for tests."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any, NoReturn, cast

from .._client._client import Client
from .._client._interfaces import Sender, StandIn
from .._job._job import Job, from_message
from .._job._job_info import JobInfo
from .._job._loop import in_own_task
from .._job._outcomes import HandlerCancelled, Outcome, verdict_of
from .._job._progress import Reported, touch_with_progress
from .._model import _checks
from .._model._attributes import to_typed_attributes
from .._model._codecs import PLAIN_JSON, TypedJson, encode
from .._model._durations import Duration, seconds, to_proto
from .._model._errors import HoldfastError, from_status
from .._model._protocol import messages
from .._model._released_names import keep_released_name
from .._model._retry_policy import NEW_CLUSTER_POLICY, RetryPolicy, policy_from_proto
from .._model._states import state_number
from .._model._typed import is_record
from .._model._workflow_info import BatchInfo
from .._transport._calls import Calls
from .._transport._receipts import Submitted
from .._worker._chain import Chain
from .._worker._completer import after_refusal, complete_request
from .._worker._policies import Policies
from .._worker._settler import settlement
from ._fake_history import FINISHED
from ._fake_rules import BODY_BYTES_DEFAULT, not_modelled
from ._fake_server import FakeServer
from ._fake_state import ENDLESS, RESERVED, FakeState, Stored
from ._fake_watcher import FakeWatcher
from ._fake_workflows import WorkflowFakeServer

_ATTEMPTS_MAX = 100_000


class _Direct:
    """A Sender that adds each job at once, and a Pacer that sends each progress at once."""

    def __init__(self, server: FakeServer) -> None:
        self._server = server

    async def try_on_loop(self, queue: str, spec: Any, timeout: float) -> Submitted:
        return self.submit(queue, spec, timeout)

    def add_many(self, queue: str, specs: list[Any], timeout: float) -> list[Any]:
        futures = [self.submit(queue, spec, timeout) for spec in specs]
        return [future.exception() or future.outcome() for future in futures]

    def submit(self, queue: str, spec: Any, timeout: float, wait: bool = True) -> Submitted:
        future = Submitted()
        request = messages.EnqueueRequest(queue=queue, jobs=[spec])
        try:
            result = self._server.call("Enqueue", request, timeout).results[0]
            if result.HasField("error"):
                raise from_status(result.error)
            future.duplicate = result.deduplicated
            future.set_result(result.job_id)
        except HoldfastError as error:
            future.set_exception(error)
        return future

    def add(self, queue: str, spec: Any, timeout: float) -> Submitted:
        return self.submit(queue, spec, timeout)

    def report(self, job: Job, progress: Reported) -> None:
        touch_with_progress(cast(Calls, self._server), job, progress)

    def flush(self, timeout: float) -> bool:
        return True

    def close(self) -> None:
        """There is nothing to close."""


class FakeHoldfast(Client, StandIn):
    """Replaces the Client of the code under test. It starts no thread and no server.

    fake = FakeHoldfast()
    sign_up(fake, "anna")               # your code, which enqueues
    assert [job.data for job in fake.jobs("mail")] == [{"to": "anna"}]
    fake.drain(worker)                  # runs what is ready, in this thread
    fake.advance("1h")                  # delays, leases, ttls and retries see the time pass

    A wait for a job does both by itself, with the newest Worker that has the job's queue.

    The fake is frozen. It raises a ValueError for features that it does not model: test those with
    a TemporaryNode.

    It takes the arguments of a Client. max_body_bytes: as `holdfast serve --max-body-bytes`.
    """

    _watcher: FakeWatcher

    def __init__(self, *args: Any, max_body_bytes: int = BODY_BYTES_DEFAULT, **options: Any):
        self._state = FakeState()
        self._server = WorkflowFakeServer(self._state)
        self._in_hand: dict[int, Job] = {}
        super().__init__(*args, **options)
        self._server.body_bytes_max = _checks.whole(max_body_bytes, "max_body_bytes")

    def _make_parts(self) -> tuple[FakeServer, Sender, FakeWatcher, _Direct]:
        direct = _Direct(self._server)
        return self._server, direct, FakeWatcher(self), direct

    @property
    def now(self) -> float:
        """The fake's clock: seconds since its creation, which advance() and waits move."""
        return self._state.now

    def jobs(self, queue: str, state: str | None = None) -> list[JobInfo]:
        """The queue's jobs by id; state: only those in it; "finished": the queue's records."""
        states = [state] if state and state_number(state) else []
        jobs = self._state.of(queue, *states)
        jobs += self._state.history.of(queue) if state == FINISHED else []
        return [self.get_job(id, with_finished=True) for id in sorted(job.id for job in jobs)]

    def make_job(self, data: Any, queue: str = "test", **facts: Any) -> Job:
        """Creates a job to call a handler with. facts: arguments of Job, such as attempt=3."""
        if facts.get("group") is not None:
            facts["group"] = _checks.group_name(facts["group"], "group")
        if (typed := facts.get("typed_attributes")) is not None:
            facts["typed_attributes"] = to_typed_attributes(typed, "typed_attributes")
        job = Job(0, queue, encode(self.codec, data), codec=self.codec, **facts)
        if self.codec is PLAIN_JSON or isinstance(self.codec, TypedJson):
            job._data_type = type(data) if is_record(data) else Any
        job._no_workflow = not_modelled("workflows")
        return job

    def advance(self, duration: Duration) -> None:
        """Moves the clock: delays, leases, ttls, retries and schedules with `every` become due."""
        self._server.advance(seconds(duration))

    def expire_lease(self, job: Job | JobInfo) -> None:
        """Ends the lease of a running job, as if its worker had been cut off."""
        self._state.expire(self._lose(job))
        self._state.deliver()

    def cancel(self, job: Job | JobInfo) -> None:
        """Deletes a running job, as an operator can."""
        self._state.delete(self._lose(job))
        self._state.deliver()

    def cancel_batch(self, queue: str, name: _checks.Group) -> BatchInfo:
        info = super().cancel_batch(queue, name)
        self._tell_deleted()
        return info

    def cancel_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
    ) -> bool:
        cancelled = super().cancel_job(
            id, queue=queue, dedup_key=dedup_key, parent=parent, step=step
        )
        self._tell_deleted()
        return cancelled

    def _tell_deleted(self) -> None:
        for job in self._in_hand.values():
            if job.id not in self._state.jobs:
                job.cancelled.set()

    def disconnect(self) -> None:
        """Until connect(), every call raises Unavailable, and no lease is renewed."""
        self._server.connected = False
        for job in self._in_hand.values():
            stored = self._state.jobs.get(job.id)
            if stored is not None and stored.token == job.token:
                stored.lease_ends = self.now + stored.lease

    def connect(self) -> None:
        self._server.connected = True

    def drain(self, worker: Any, *, retry: bool = False) -> int:
        """Runs every ready job, including new ones. Returns the number of attempts.

        An exception in a handler fails the test. With retry=True, it counts as a failure, as in
        production: advance() the clock and drain again.
        """
        attempts = 0
        for job in self._attempts(worker):
            attempts += 1
            with self._settling(worker, job, retry):
                Chain(worker.handlers.of(job).steps, job).run()
        return attempts

    async def drain_async(self, worker: Any, *, retry: bool = False) -> int:
        """The same for tests that run on an event loop."""
        attempts = 0
        for job in self._attempts(worker):
            attempts += 1
            with self._settling(worker, job, retry):
                await in_own_task(Chain(worker.handlers.of(job).steps, job).run_async())
        return attempts

    def _attempts(self, worker: Any) -> Iterator[Job]:
        lease = worker.options.lease
        fields = {"lease": to_proto(lease)} if lease else {}
        request = messages.ReserveRequest(queues=worker.handlers.queues, **fields)
        for _ in range(_ATTEMPTS_MAX):
            taken = self._server.call("Reserve", request, 1).jobs if self._server.connected else ()
            if not taken:
                return
            if taken[0].queue in worker.handlers.collected:
                raise not_modelled("a handler for many jobs")
            job = from_message(taken[0], self.codec, self._report_progress)
            job._no_workflow = not_modelled("workflows")
            self._in_hand[job.id] = job
            self._state.jobs[job.id].lease_ends = ENDLESS  # renewed while the handler runs
            yield job
        raise RuntimeError(f"{_ATTEMPTS_MAX} attempts, and jobs are still ready")

    @contextlib.contextmanager
    def _settling(self, worker: Any, job: Job, retry: bool) -> Iterator[None]:
        """Does with the job what its handler, which runs in this context, says."""
        error: BaseException | None = None
        try:
            yield
        except (Exception, SystemExit) as raised:
            error = raised
        self._in_hand.pop(job.id, None)
        job._ended = True
        verdict = verdict_of(error, stopping=False)
        if self._server.connected and error is None and job._follow_ups:
            try:
                self._server.call("Complete", complete_request(job, worker.options.name), 1)
                return
            except HoldfastError as refusal:
                verdict = after_refusal(refusal)
                error = verdict.error
        if self._server.connected:
            retries = Policies(self._calls, worker.options.backoff).of(job.queue)
            verdict = retries.apply(verdict, job.failures, 0, spread=0)
            # The server refuses it if the lease has ended.
            self._server.call(*settlement(verdict, [job], worker.options.name), 1)
        if error is not None and not isinstance(error, (Outcome, HandlerCancelled)) and not retry:
            raise error

    def _adopt(self, worker: Any) -> None:
        self._watcher.workers.insert(0, worker)

    def _reject_start(self) -> NoReturn:
        raise TypeError("a worker with a FakeHoldfast cannot start: use FakeHoldfast.drain")

    def _inherited_policy(self, queue: str) -> RetryPolicy | None:
        stored = self._state.queues.get(queue)
        if stored is not None and stored.options.HasField("retry_policy"):
            return None
        default = self._state.default_retry
        return policy_from_proto(default) if default.ListFields() else NEW_CLUSTER_POLICY

    def _lose(self, job: Job | JobInfo) -> Stored:
        stored = self._state.jobs.get(job.id)
        if stored is None or stored.state != RESERVED or job.id not in self._in_hand:
            raise ValueError(f"{job!r} is not running in a handler")
        self._in_hand[job.id].cancelled.set()
        return stored


keep_released_name(__name__)
