"""Clients for tests and measurements of standbys. They repeat no call, so each failure counts."""

import dataclasses
import functools
import itertools
import queue
import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Self

import grpc

from tests.api.contract.calls import Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.wait import PATIENCE_S, Failed

BODY_BYTES = 100
_CALLS_PER_S = 100
_CALL_TIMEOUT_S = 30
_HELD_JOBS = 2000
_SETTLEMENTS_PER_REQUEST = 100


def body_of(number: int) -> bytes:
    return b"%0*d" % (BODY_BYTES, number)


def queues_by_shard(node: Node, shards: int, prefix: str = "q") -> list[str]:
    """Returns the name of an empty queue in each shard. A job's id names its shard."""
    caller = Caller([node])
    found: dict[int, str] = {}
    for name in (f"{prefix}{number}" for number in range(100 * shards)):
        job_id = caller.add(name)
        caller.call("DeleteJobs", job_ids=[job_id])
        found.setdefault(job_id % shards, name)
        if len(found) == shards:
            return [found[shard] for shard in range(shards)]
    raise Failed(f"found queues only in the shards {sorted(found)}")


def numbers_in(node: Node, queues: Iterable[str]) -> set[int]:
    """The numbers in the bodies of all ready and reserved jobs. The queues need not exist."""
    caller = Caller([node])
    known = {found.name for found in caller.call("ListQueues", page_size=1000).queues}
    return {int(job.body) for name in queues if name in known
            for state in (v1.JOB_STATE_READY, v1.JOB_STATE_RESERVED)
            for job in caller.jobs(name, state)}


class _Client:
    """A thread that runs for the length of a `with` block."""

    def __init__(self, node: Node) -> None:
        self.failures: list[str] = []
        self._stub = node.stubs[0]
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._interrupt()
        self._thread.join(PATIENCE_S)

    def _run(self) -> None:
        raise NotImplementedError

    def _interrupt(self) -> None:
        """Ends what the thread waits for."""


@dataclasses.dataclass(frozen=True)
class Receipt:
    """An acknowledged enqueue. The times are those of time.monotonic()."""

    queue: str
    numbers: range
    sent: float
    acknowledged: float


class Producer(_Client):
    """Enqueues numbered jobs into the queues in turn, in 100 calls a second, without waiting."""

    def __init__(self, node: Node, queues: Sequence[str], jobs_per_s: int) -> None:
        super().__init__(node)
        self.receipts: list[Receipt] = []
        self._queues = queues
        self._jobs_per_call = max(1, jobs_per_s // _CALLS_PER_S)

    def _run(self) -> None:
        begin = time.monotonic()
        for turn, name in enumerate(itertools.cycle(self._queues)):
            if self._stopping.wait(begin + turn / _CALLS_PER_S - time.monotonic()):
                return
            numbers = range(turn * self._jobs_per_call, (turn + 1) * self._jobs_per_call)
            request = v1.EnqueueRequest(queue=name, jobs=[{"body": body_of(n)} for n in numbers])
            note = functools.partial(self._note, name, numbers, time.monotonic())
            self._stub.Enqueue.future(request, timeout=_CALL_TIMEOUT_S).add_done_callback(note)

    def _note(self, name: str, numbers: range, sent: float, call: Any) -> None:
        if call.exception():
            self.failures.append(f"Enqueue: {call.code().name}: {call.details()}")
        elif errors := [item.error.message for item in call.result().results if item.error.code]:
            self.failures.append(f"Enqueue: {errors[0]}")
        else:
            self.receipts.append(Receipt(name, numbers, sent, time.monotonic()))


class Forwarder(_Client):
    """A worker that completes each job with a follow-up, which has the same body.

    `routes` maps each queue to that of its follow-ups. With "", the job has none.
    """

    def __init__(self, node: Node, routes: Mapping[str, str]) -> None:
        super().__init__(node)
        self.forwarded = 0  # acknowledged completions with a follow-up
        self.slowest_s = 0.0  # of all completions
        self._routes = routes
        self._stream: Any = None

    def _run(self) -> None:
        while not self._stopping.is_set():
            requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
            requests.put(v1.WorkRequest(subscribe={
                "queues": list(self._routes), "max_held_jobs": _HELD_JOBS,
                "on_disconnect": v1.ON_DISCONNECT_RELEASE}))
            self._stream = self._stub.Work(iter(requests.get, None))
            if self._stopping.is_set():
                self._interrupt()
            try:
                self._work(requests)
            except grpc.RpcError as error:
                if not self._stopping.is_set():
                    self.failures.append(f"Work: {error.code().name}: {error.details()}")
            requests.put(None)
            self._stopping.wait(0.1)

    def _work(self, requests: "queue.SimpleQueue[Any]") -> None:
        in_flight: dict[int, tuple[float, bool]] = {}
        sequences = itertools.count(1)
        for response in self._stream:
            now = time.monotonic()
            for result in response.results:
                sent, has_follow_up = in_flight.pop(result.sequence)
                self.slowest_s = max(self.slowest_s, now - sent)
                if errors := [item.error for item in (result, *result.results) if item.error.code]:
                    self.failures.append(f"Complete: {errors[0].message}")
                else:
                    self.forwarded += has_follow_up
            for first in range(0, len(response.jobs), _SETTLEMENTS_PER_REQUEST):
                request = v1.WorkRequest()
                for job in response.jobs[first:first + _SETTLEMENTS_PER_REQUEST]:
                    settlement = request.settlements.add(sequence=next(sequences))
                    settlement.complete_job.lease.CopyFrom(job.lease)
                    if target := self._routes[job.queue]:
                        settlement.complete_job.follow_ups.add(queue=target).job.body = job.body
                    in_flight[settlement.sequence] = (now, bool(target))
                requests.put(request)

    def _interrupt(self) -> None:
        if self._stream:
            self._stream.cancel()
