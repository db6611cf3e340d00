"""tests/bench/cost --complete: a Complete beside a delete and an enqueue, on one binary.

On both sides, a leased job ends and a new job enters a queue of the other shard. The first job's
enqueue and reserve are not counted.
"""

import dataclasses
import functools
import time
from typing import Any

from tests.api.contract.stubs import v1
from tests.bench.cost_loads import QUEUE, Client, Load
from tests.bench.group_jobs import BODY, call_all, fill, queue_in_other_shard
from tests.harness.wait import Failed, wait_until

# Long enough for a delivery and its acknowledgement under valgrind.
_DELIVERY_S = 0.05


@dataclasses.dataclass(frozen=True)
class Workers:
    count: int
    steps: int
    pause_s: float = 0  # after each step


WORKERS = {
    "workers-64": Workers(64, 8),
    "worker-1": Workers(1, 60),
    # No two jobs share a delivery, which is the worst case.
    "worker-1-slow": Workers(1, 12, _DELIVERY_S),
}


class _Handovers(Client):
    def __init__(self, address: str, *, workers: Workers, completes: bool) -> None:
        super().__init__(address, connections=workers.count, steps=workers.steps)
        self._address = address
        self._workers = workers
        self._hand_over = self._complete if completes else self._delete_and_enqueue
        self._target = queue_in_other_shard(address, QUEUE)
        self._leases: list[Any] = []
        self._expected = 0

    def prepare(self) -> None:
        jobs = self._workers.count * self._workers.steps
        fill(self._address, QUEUE, jobs, 0)
        request = v1.ReserveRequest(queues=[QUEUE], max_jobs=jobs, lease={"seconds": 3600})
        self._leases = [job.lease for job in call_all(self._address, "Reserve", [request])[0].jobs]
        if len(self._leases) != jobs:
            raise Failed(f"a reserve got {len(self._leases)} of {jobs} jobs")

    def run(self) -> int:
        """Ends only when all jobs have arrived, so that their delivery counts."""
        jobs = super().run()
        self._expected += jobs
        wait_until(self._have_all_arrived, "the jobs to arrive")
        time.sleep(_DELIVERY_S)  # The source still has to log the last arrival.
        return jobs

    def _have_all_arrived(self) -> bool:
        time.sleep(_DELIVERY_S)  # Each question counts too, so one should be enough.
        connection = self._connections[0]
        stream = connection.open("GetQueue")
        connection.send(stream, v1.GetQueueRequest(name=self._target), is_last=True)
        connection.flush()
        ready: int = connection.receive(stream, v1.Queue).counts.ready
        connection.finish(stream)
        return ready == self._expected

    def _step(self) -> int:
        leases = [self._leases.pop() for _ in self._connections]
        for response in self._hand_over(leases):
            if response.results[0].error.code:
                raise Failed(f"a call failed: {response}")
        time.sleep(self._workers.pause_s)
        return len(leases)

    def _complete(self, leases: list[Any]) -> list[Any]:
        follow_up = v1.FollowUp(queue=self._target, job=v1.JobSpec(body=BODY))
        return self._call("Complete", [
            v1.CompleteRequest(lease=lease, follow_ups=[follow_up],
                               request_id=f"{next(self._numbers):032}") for lease in leases])

    def _delete_and_enqueue(self, leases: list[Any]) -> list[Any]:
        enqueues = [self._new_jobs(v1.EnqueueRequest, 1) for _ in leases]
        for request in enqueues:
            request.queue = self._target
        return (self._call("Enqueue", enqueues)
                + self._call("Delete", [v1.DeleteRequest(leases=[lease]) for lease in leases]))


def load_of(name: str, *, completes: bool) -> Load:
    return Load("", functools.partial(_Handovers, workers=WORKERS[name], completes=completes))
