"""The archive `cluster`: three stopped nodes, and the jobs that they must still have.

The clocks are set to a year after the recording, because its longest delays last only eight years.
"""

import contextlib
import json
import pathlib
from typing import Any, Self

from tests.api.contract.stubs import v1
from tests.data.json_node import clock_at
from tests.data.old_data import mark_of, recorded_level, served_level
from tests.data.recording import (
    CALL_S,
    Node,
    RecordedJob,
    jobs_of,
    options_of,
    replicas_are_equal,
    unpack,
)
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

MEMBERS = (1, 2, 4)
YEAR_S = 366 * 86400

# What a job may have become while its directory lay around: leases and short delays end.
_LATER = {
    "READY": {"READY"},
    "DELAYED": {"DELAYED", "READY"},
    "RESERVED": {"RESERVED", "DELAYED", "READY"},
    "BURIED": {"BURIED"},
}


def clock_a_year_after(data: pathlib.Path) -> dict[str, str]:
    """`data` is a recording that has just been unpacked."""
    return clock_at(next(data.glob("**/identity.json")).stat().st_mtime + YEAR_S)


def level_of(node: Node) -> int:
    return int(node.cluster.GetCluster(v1.GetClusterRequest(), timeout=CALL_S).feature_level)


def _delete_ready(node: Node, queue: str) -> int:
    done = 0
    for _ in range(100):
        request = v1.ReserveRequest(queues=[queue], max_jobs=100)
        jobs = node.jobs.Reserve(request, timeout=CALL_S).jobs
        if not jobs:
            return done
        leases = [v1.Lease(job_id=job.id, token=job.lease.token) for job in jobs]
        results = node.jobs.Delete(v1.DeleteRequest(leases=leases), timeout=CALL_S).results
        assert [result.error.code for result in results] == [0] * len(jobs), results
        done += len(jobs)
    raise AssertionError(f"{queue} never gets empty")


class RecordedCluster:
    """A copy of the archive. The end of a `with` block kills its nodes and removes it."""

    def __init__(self, binary: str, recording: pathlib.Path) -> None:
        self.binary = binary
        self.level = recorded_level(recording)
        self._served_level = served_level(recording)
        self._known = json.loads((recording / "cluster.json").read_text(encoding="utf-8"))
        self._stack = contextlib.ExitStack()
        self.folder = pathlib.Path(self._stack.enter_context(temporary_folder()))
        unpack(recording / "cluster.tar.xz", self.folder)
        self.clock = clock_a_year_after(self.folder)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def data(self, number: int) -> pathlib.Path:
        return self.folder / str(number)

    def marks(self) -> list[int]:
        return [mark_of(self.data(number)) for number in MEMBERS]

    def start(self, number: int, *flags: str, binary: str = "",
              env: dict[str, str] | None = None) -> Node:
        """Does not wait for the node."""
        node = Node(binary or self.binary, self.folder, number, *flags,
                    env=self.clock | (env or {}))
        self._stack.callback(node.close)
        return node

    def start_all(self, binary: str = "") -> list[Node]:
        return [self.start(number, binary=binary) for number in MEMBERS]

    def check_jobs(self, node: Node) -> None:
        was = [RecordedJob(**job) for job in self._known["jobs"]]
        now = {job.job_id: job for job in jobs_of(node)}
        assert {job.job_id for job in was} == set(now), (was, now)
        for job in was:
            found = now[job.job_id]
            states = {"DELAYED"} if job.body == "later" else _LATER[job.state]
            assert found.state in states, (job, found)
            for field in ("queue", "body", "priority", "attributes"):
                assert getattr(job, field) == getattr(found, field), (job, found)

    def check_serves(self, nodes: list[Node]) -> None:
        """The nodes reach their level by themselves, have every job, and can process them."""
        for node in nodes:
            node.wait_ready()
        for node in nodes:
            assert (level_of(node), mark_of(node.data)) == (self._served_level,) * 2, node.number
        self.check_jobs(nodes[-1])
        options: dict[str, Any] = options_of(nodes[-1])
        assert "orders" in options, options
        # Empty queues without options have gone away meanwhile.
        assert options == {name: self._known["options"].get(name) for name in options}, options
        # The default policy of new clusters would bury jobs that the first release retries.
        defaults = nodes[0].jobs.GetQueueDefaults(v1.GetQueueDefaultsRequest(), timeout=CALL_S)
        assert (defaults.retry_policy.max_attempts == 0) == (self.level == 1), defaults
        assert _delete_ready(nodes[0], "orders") > 20
        wait_until(lambda: replicas_are_equal(nodes), "equal replicas")
