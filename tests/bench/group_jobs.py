"""Chooses and fills queues for tests/bench/groups, batches and cost."""

import contextlib
from typing import Any

from tests.api.contract.stubs import v1
from tests.bench.cost_connections import GrpcConnection
from tests.harness.wait import Failed

BODY = b"x" * 100
_BATCH_JOBS = 100  # A batch must fit into one frame.
_BATCHES_IN_FLIGHT = 32


def group_name(number: int, groups: int) -> str:
    """The group of the job with this number. light_client uses the same names."""
    return f"tenant-{number % groups}" if groups else ""


def call_all(address: str, method: str, requests: list[Any]) -> list[Any]:
    """Makes the calls at once, and returns their responses. Failed: a call or an item failed."""
    with contextlib.closing(GrpcConnection(address)) as connection:
        streams = [connection.open(method) for _ in requests]
        for stream, request in zip(streams, requests, strict=True):
            connection.send(stream, request, is_last=True)
        connection.flush()
        responses = [connection.receive(one, getattr(v1, method + "Response")) for one in streams]
    for response in responses:
        for result in getattr(response, "results", []):
            if result.error.code:
                raise Failed(f"{method} failed: {result.error.message}")
    return responses


def fill(address: str, queue: str, jobs: int, groups: int) -> None:
    """Enqueues jobs for each of `groups` groups in turn, or without a group if that is 0."""
    step = _BATCH_JOBS * _BATCHES_IN_FLIGHT
    for begin in range(0, jobs, step):
        specs = [v1.JobSpec(body=BODY, group=group_name(number, groups))
                 for number in range(begin, min(jobs, begin + step))]
        call_all(address, "Enqueue", [
            v1.EnqueueRequest(queue=queue, jobs=specs[first:first + _BATCH_JOBS])
            for first in range(0, len(specs), _BATCH_JOBS)])


def queue_in_other_shard(address: str, queue: str) -> str:
    """Returns the name of an empty queue. Requires that the node has two shards."""
    def shard_of(name: str) -> int:
        (answer,) = call_all(address, "Enqueue", [v1.EnqueueRequest(queue=name, jobs=[{}])])
        job_id: int = answer.results[0].job_id
        call_all(address, "DeleteJobs", [v1.DeleteJobsRequest(job_ids=[job_id])])
        return job_id % 2

    shard = shard_of(queue)
    return next(name for name in (f"next-{n}" for n in range(100)) if shard_of(name) != shard)


def require_groups(address: str) -> None:
    """Raises Failed for a version that would silently drop the groups of jobs."""
    fill(address, "probe", 1, 1)
    (reserved,) = call_all(address, "Reserve", [v1.ReserveRequest(queues=["probe"])])
    if not reserved.jobs[0].group:
        raise Failed("this version of holdfast has no groups")
    call_all(address, "Delete", [v1.DeleteRequest(leases=[reserved.jobs[0].lease])])
