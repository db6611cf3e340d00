"""Clients that follow the cluster from region to region. They repeat no call.

Each shard has four queues:

    first   its jobs end with a follow-up in `last` of the next shard
    last    its jobs end
    kept    its jobs wait until the run is over, so that they pass through every later failover
    cycle   its few jobs are reserved and released without end, so that each era gives them tokens
"""

import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import random
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any, Self

import grpc

from tests.api.contract.calls import Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.cluster.chaos.standby.history import Event, History
from tests.cluster.standby_load import queues_by_shard
from tests.harness.wait import wait_until

_CALL_TIMEOUT_S = 3
_LEASE = {"seconds": 3}
_JOBS_PER_CALL = 3
_PAUSE_S = 0.05


class Load:
    """It runs for the length of a `with` block."""

    def __init__(self, nodes: Sequence[Node], history: History, seed: int) -> None:
        self._history = history
        self._random = random.Random(seed)
        self._numbers = itertools.count(1)
        self._first, self._last, self._kept, self._cycle = (
            queues_by_shard(nodes[0], history.shards, name)
            for name in ("first", "last", "kept", "cycle"))
        self._next = dict(zip(self._first, self._last[1:] + self._last[:1], strict=True))
        self._newest = dict.fromkeys(self._last, 0)
        self._draining, self._stopping = threading.Event(), threading.Event()
        for queue in self._cycle * 2:
            Caller(nodes).add(queue, body=b"%d" % next(self._numbers))
        self.connect_to(nodes)

    def __enter__(self) -> Self:
        turns = [self._produce] * 2 + [functools.partial(self._work, queues) for queues in (
            *[self._first] * 3, self._last, self._last, self._kept, self._cycle)]
        self._pool = concurrent.futures.ThreadPoolExecutor(len(turns))
        self._clients = [self._pool.submit(self._repeat, turn) for turn in turns]
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._pool.shutdown()
        for client in self._clients:
            client.result()

    def connect_to(self, nodes: Sequence[Node]) -> None:
        """The nodes must belong to the cluster of the present era."""
        self._target = len(self._history.failovers), nodes

    def await_progress(self) -> None:
        """Waits until each shard has received the follow-up of a job that is enqueued from now."""
        mark, begin = next(self._numbers), len(self._history.hand_outs)
        wait_until(lambda: min(self._newest.values()) > mark and set(self._cycle) <= {
            event.queue for event in self._history.hand_outs[begin:]}, "work in every shard")

    def drain(self) -> None:
        """Stops the producers, and waits until no job is left that could arrive."""
        self._draining.set()
        caller = Caller(self._target[1])

        def is_empty(queue: str) -> bool:
            counts = caller.call("GetQueue", name=queue).counts
            return not counts.ready + counts.reserved + counts.delayed

        time.sleep(_CALL_TIMEOUT_S)  # for the enqueues in flight
        for queue in self._kept + self._first:
            wait_until(functools.partial(is_empty, queue), f"{queue} to drain")
        # Transfers keep their order, so these follow-ups are the last.
        marks = {queue: next(self._numbers) for queue in self._first}
        for queue, mark in marks.items():
            caller.add(queue, body=b"%d" % mark)
        wait_until(lambda: self._history.arrived >= set(marks.values())
                   and all(map(is_empty, self._last)), "the last follow-ups")

    def _repeat(self, turn: Callable[[int, Any], None]) -> None:
        while not self._stopping.wait(_PAUSE_S):
            era, nodes = self._target
            with contextlib.suppress(grpc.RpcError):
                turn(era, self._random.choice(nodes).stubs[0])

    def _produce(self, era: int, stub: Any) -> None:
        if self._draining.is_set():
            return
        queue, sent = self._random.choice(self._first + self._kept), time.time()
        numbers = [next(self._numbers) for _ in range(_JOBS_PER_CALL)]
        request = v1.EnqueueRequest(queue=queue, jobs=[{"body": b"%d" % one} for one in numbers])
        results = stub.Enqueue(request, timeout=_CALL_TIMEOUT_S).results
        self._history.enqueues.extend([
            Event(era, sent, time.time(), result.job_id, queue, number)
            for number, result in zip(numbers, results, strict=True) if not result.error.code])

    def _work(self, queues: Sequence[str], era: int, stub: Any) -> None:
        if queues is self._kept and not self._draining.is_set():
            return
        queue, sent = self._random.choice(queues), time.time()
        request = v1.ReserveRequest(queues=[queue], max_jobs=100, lease=_LEASE)
        jobs = stub.Reserve(request, timeout=_CALL_TIMEOUT_S).jobs
        events = [Event(era, sent, time.time(), job.id, queue, int(job.body), job.lease.token)
                  for job in jobs]
        self._history.hand_outs.extend(events)
        leases = [job.lease for job in jobs]
        if not jobs:
            return
        if queues is self._cycle:
            stub.Release(v1.ReleaseRequest(leases=leases, mode=v1.RELEASE_MODE_RETURN),
                         timeout=_CALL_TIMEOUT_S)
        elif queues is self._first:
            calls = [stub.Complete.future(v1.CompleteRequest(lease=job.lease, follow_ups=[
                {"queue": self._next[queue], "job": {"body": job.body}}]), timeout=_CALL_TIMEOUT_S)
                for job in jobs]
            self._note_ends(events, [call.result().results[0] for call in calls])
        else:
            self._history.arrived.update([event.number for event in events])
            if queues is self._last:
                self._newest[queue] = max(self._newest[queue], *(one.number for one in events))
            response = stub.Delete(v1.DeleteRequest(leases=leases), timeout=_CALL_TIMEOUT_S)
            self._note_ends(events, response.results)

    def _note_ends(self, events: Sequence[Event], results: Sequence[Any]) -> None:
        self._history.ends.extend([
            dataclasses.replace(event, acknowledged=time.time())
            for event, result in zip(events, results, strict=True) if not result.error.code])
