"""Five incidents. Each has its nodes, a healthy load, a fault, and the signals that must follow."""

import dataclasses
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest
from typing import Any

from tests.api.http.http_node import Node
from tests.harness.cluster import member_settings

QUEUE = "mail"
MIB = 1 << 20


@dataclasses.dataclass(frozen=True)
class Signals:
    """The signals that an incident must cause."""

    panel: str  # the title of a panel of the dashboard
    condition: str  # a PromQL comparison that its query must meet
    alerts: tuple[str, ...]
    events: tuple[str, ...]  # in the log, and as problems in the console


class Incident:
    """One node, a producer, and a worker that keeps up. Subclasses add the fault."""

    signals: Signals

    def __init__(self, test: unittest.TestCase) -> None:
        self.test = test
        self.produced = 5  # jobs per step
        self.worked = 10
        self.nodes = [node.wait_ready() for node in self.start_nodes()]
        self.step()  # Prometheus must not mistake the setup for a trend.

    def start_nodes(self) -> list[Node]:
        return [self.node()]

    def node(self, **settings: Any) -> Node:
        return Node(self.test, log_format="json", min_free_bytes=64 * MIB, **settings)

    def begin(self) -> None:
        """Causes the fault."""

    def step(self) -> None:
        """One second of load. The worker fails on jobs that have attributes."""
        node = self.nodes[0]
        if self.produced:
            node.call("Enqueue", queue=QUEUE, jobs=[{}] * self.produced)
        if not self.worked:
            return
        jobs = node.call("Reserve", queues=[QUEUE], max_jobs=self.worked)["jobs"]
        if done := [job["lease"] for job in jobs if not job["attributes"]]:
            node.call("Delete", leases=done)
        if failed := [job["lease"] for job in jobs if job["attributes"]]:
            node.call("Release", leases=failed, mode="RELEASE_MODE_FAIL",
                      failure={"type": "ParseError", "message": "unexpected end of input"})


class GrowingQueue(Incident):
    """Producers go from 5 to 60 jobs a second, and the worker manages 10."""

    signals = Signals("Ready jobs", "> 100", ("HoldfastQueueGrowing",), ("queue_growing",))

    def begin(self) -> None:
        self.produced = 60


class MissingWorkers(Incident):
    """The only worker stops."""

    signals = Signals("Age of the oldest ready job", "> 10", ("HoldfastNoWorkers",),
                      ("queue_no_workers",))

    def begin(self) -> None:
        self.worked = 0


class FillingDisk(Incident):
    """Another program writes 256 KiB a second. The disk has 250 MiB free, 64 of them reserved."""

    signals = Signals("Free disk", f"< {240 * MIB}", ("HoldfastDiskFillingUp", "HoldfastDiskFull"),
                      ("disk_filling", "disk_full"))
    _began: float | None = None

    def start_nodes(self) -> list[Node]:
        self._disk = pathlib.Path(self.test.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=500m", "tmpfs", self._disk], check=True)
        self.test.addCleanup(subprocess.run, ["umount", str(self._disk)], check=True)
        return [self.node(folder=self._disk / "node")]

    def begin(self) -> None:
        self._began = time.monotonic()

    def step(self) -> None:
        elapsed = 0 if self._began is None else time.monotonic() - self._began
        free = int(max(250 - elapsed / 4, 48) * MIB)
        if (excess := shutil.disk_usage(self._disk).free - free) > 0:
            with (self._disk / "filler").open("ab") as filler:
                os.posix_fallocate(filler.fileno(), filler.tell(), excess)
        if free < 70 * MIB:
            self.produced = 0  # The node is about to refuse jobs.
        super().step()


class SlowNode(Incident):
    """Each sync of one node in three takes 1.5 s longer."""

    signals = Signals("Sync latency, p99", "> 1", ("HoldfastSlowDisk", "HoldfastDiskSick"),
                      ("slow_sync", "disk_sick"))

    def start_nodes(self) -> list[Node]:
        return [self.node(**settings) for settings in member_settings(3)]

    def begin(self) -> None:
        tracer = self.test.enterContext(subprocess.Popen(
            ["strace", "-qq", "-f", "-o", os.devnull, "--trace=fdatasync",
             "--inject=fdatasync:delay_enter=1500ms", f"--attach={self.nodes[2].pid}"]))
        self.test.addCleanup(tracer.kill)


class PoisonJob(Incident):
    """One job among healthy ones always fails. The queue allows 5 attempts."""

    signals = Signals("Failed attempts", "> 0", ("HoldfastJobsBuried",), ("queue_buried",))

    def begin(self) -> None:
        policy = {"max_attempts": 5, "backoff_min": "1s"}
        self.nodes[0].call("UpdateQueue", queue={"name": QUEUE, "retry_policy": policy})
        self.nodes[0].call("Enqueue", queue=QUEUE, jobs=[{"attributes": {"poison": "yes"}}])


INCIDENTS: dict[str, type[Incident]] = {
    "growing-queue": GrowingQueue,
    "missing-workers": MissingWorkers,
    "filling-disk": FillingDisk,
    "slow-node": SlowNode,
    "poison-job": PoisonJob,
}
