"""Nodes whose disks and links a test can break. The second argument is libfaults.so."""

import os
import pathlib
import sys
import unittest
from typing import Any

from tests.api.manage.managed_node import ManagedNode
from tests.harness.cluster import member_settings
from tests.harness.ports import split_address
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

LIBRARY = os.path.abspath(sys.argv.pop(1))
ANY_CODE = range(256)


class Faults:
    """The faults of a node that is started with `prefix`."""

    def __init__(self, test: unittest.TestCase) -> None:
        self.folder = pathlib.Path(test.enterContext(temporary_folder()))
        self.prefix = ["env", f"LD_PRELOAD={LIBRARY}", f"HOLDFAST_FAULTS={self.folder}",
                       "HOLDFAST_CUTS=1", "ASAN_OPTIONS=verify_asan_link_order=0"]

    def afflict(self, fault: str) -> None:
        (self.folder / fault).touch()

    def heal(self) -> None:
        for fault in self.folder.iterdir():
            fault.unlink()


class FaultyNode(ManagedNode):
    def __init__(self, test: unittest.TestCase, **settings: Any) -> None:
        faults = Faults(test)
        self.faults, self.afflict, self.heal = faults.folder, faults.afflict, faults.heal
        super().__init__(test, faults.prefix, log_format="json", min_free_bytes="64MiB", **settings)

    def cut_from(self, other: ManagedNode) -> None:
        self.afflict(f"cut-{split_address(other.address)[1]}")

    def status(self) -> Any:
        return self.ask("cluster", "status", codes=ANY_CODE)

    def problems(self) -> set[str]:
        return {problem["kind"] for problem in self.manage("GetOverview")["problems"]}

    def queues_by_shard(self, shards: int) -> list[str]:
        """Creates an empty queue in each shard."""
        queues: dict[int, str] = {}
        for number in range(1000):
            job = self.cli("enqueue", f"q{number}", "x").stdout.strip()
            self.cli("jobs", "delete", job)
            queues.setdefault(int(job) % shards, f"q{number}")
            if len(queues) == shards:
                break
        return [queues[shard] for shard in range(shards)]


def start_faulty(test: unittest.TestCase, size: int, **settings: Any) -> list[FaultyNode]:
    """Returns once each node is ready, and each leads a shard if there are enough."""
    nodes = [FaultyNode(test, **own, **settings) for own in member_settings(size)]
    for node in nodes:
        node.wait_ready()
    wait_until(lambda: len(set(nodes[0].status()["leaders"])) == min(size, settings["shards"]))
    return nodes
