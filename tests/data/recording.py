"""Nodes that always have the same addresses, so that their directories can be opened later.

The addresses of a cluster are in its nodes' data directories. Loopback has 127.0.0.0/8, of which
nobody else is likely to use these.
"""

import dataclasses
import hashlib
import json
import lzma
import pathlib
import subprocess
from typing import Any, Self

from tests.api.contract import nodes
from tests.api.contract.stubs import v1

PORT = 7481
CALL_S = 30
PAGE = 1000
# In the order in which time moves a job, so that one which moves during a listing is not missed.
STATES = ("RESERVED", "DELAYED", "READY", "BURIED")


def address_of(node: int) -> str:
    return f"127.81.0.{node}:{PORT}"


class Node(nodes.Node):
    """A node on the directory `folder`/`number`, and its clients."""

    def __init__(self, binary: str, folder: pathlib.Path, number: int, *flags: str,
                 env: dict[str, str] | None = None) -> None:
        self.number = number
        super().__init__(binary, *flags, folder=folder / f"output-{number}", node_id=number,
                         data_dir=folder / str(number), listen=address_of(number), env=env)
        self.jobs, self.admin, self.cluster = self.stubs


def pack(data: pathlib.Path, names: list[str], archive: pathlib.Path) -> None:
    # Segments are mostly zeros. As holes, they cost neither time nor disk space in a test.
    for segment in data.glob("**/log/*.log"):
        subprocess.run(["fallocate", "--dig-holes", segment], check=True)
    # Nothing of the machine that made it: RocksDB's LOG names folders.
    subprocess.run(
        ["tar", "-C", str(data), "--sparse", "--sort=name", "--owner=0", "--group=0"]
        + ["--numeric-owner", "--exclude=LOG", "-cJf", str(archive), *names],
        check=True,
    )
    if str(data).encode() in lzma.decompress(archive.read_bytes()):
        raise RuntimeError(f"{archive.name} names the folder {data}")


def unpack(archive: pathlib.Path, data: pathlib.Path) -> None:
    data.mkdir(exist_ok=True)
    subprocess.run(["tar", "-C", str(data), "-xJf", str(archive)], check=True)


def all_jobs(node: Node, queue: str, state: str) -> list[Any]:
    request = v1.ListJobsRequest(
        queue=queue,
        state=getattr(v1, "JOB_STATE_" + state),
        page_size=PAGE,
        view=v1.JOB_VIEW_FULL,
    )
    jobs = []
    while True:
        page = node.jobs.ListJobs(request, timeout=CALL_S)
        jobs += page.jobs
        if not page.next_page_token:
            return jobs
        request.page_token = page.next_page_token


def text_of(body: bytes) -> str:
    return body.decode("latin-1") if len(body) < 100 else hashlib.sha256(body).hexdigest()


def replicas_are_equal(nodes: list[Node]) -> bool:
    """Whether all nodes have applied the same entries and have the same state after them."""
    states = set()
    for node in nodes:
        answer = node.admin.ListReplicas(v1.ListReplicasRequest(), timeout=CALL_S)
        states.add(tuple((copy.applied_index, copy.state_hash) for copy in answer.replicas))
    return len(states) == 1


@dataclasses.dataclass
class RecordedJob:
    """What must be as it was, whenever the directory is opened."""

    job_id: int
    queue: str
    state: str
    body: str  # as latin-1, so that every byte survives JSON; of a long one, its SHA-256
    priority: int
    attributes: dict[str, str]
    failures: int

    @classmethod
    def of(cls, job: Any, state: str) -> Self:
        return cls(
            job_id=job.id,
            queue=job.queue,
            state=state,
            body=text_of(job.body),
            priority=job.priority,
            attributes=dict(job.attributes),
            failures=job.failures,
        )


def jobs_of(node: Node) -> list[RecordedJob]:
    """All jobs of all queues, ascending by id."""
    queues = node.jobs.ListQueues(v1.ListQueuesRequest(page_size=PAGE), timeout=CALL_S).queues
    found = {
        job.id: RecordedJob.of(job, state)
        for queue in queues
        for state in STATES
        for job in all_jobs(node, queue.name, state)
    }
    return sorted(found.values(), key=lambda job: job.job_id)


def options_of(node: Node) -> dict[str, dict[str, str]]:
    """The options of each queue that somebody set."""
    names = ("default_lease", "retry_policy", "ttl", "expiry_action", "max_jobs", "max_bytes")
    names += ("max_reserved", "dedup_window", "paused")
    queues = node.jobs.ListQueues(v1.ListQueuesRequest(page_size=PAGE), timeout=CALL_S).queues
    for queue in queues:
        # Up to 0.5.0, a policy left out a backoff of 0.
        if queue.retry_policy.backoff_min.ByteSize() == 0 and queue.HasField("retry_policy"):
            queue.retry_policy.ClearField("backoff_min")
    return {queue.name: {name: str(getattr(queue, name)) for name in names} for queue in queues}


def write_json(path: pathlib.Path, value: Any) -> None:
    """Writes one line for each queue, or for all its jobs, which keeps the file small."""
    def text(item: Any, depth: int) -> str:
        if depth and isinstance(item, dict):
            lines = (f'"{key}":{text(item[key], depth - 1)}' for key in sorted(item))
            return "{\n" + ",\n".join(lines) + "\n}"
        return json.dumps(item, default=dataclasses.asdict, separators=(",", ":"), sort_keys=True)

    path.write_text(text(value, 3) + "\n", encoding="utf-8")
