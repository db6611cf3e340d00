"""Opens the recorded data directories of every released feature level with this build.

    tests/data/recorded_test.py HOLDFAST

The clocks are set to a year after each recording, because its longest delays last only eight years.
"""

import json
import pathlib
import re
import sys
import tempfile
import unittest
from typing import Any

from tests.api.contract.stubs import v1
from tests.data.beanstalk import drop_in
from tests.data.json_node import clock_at
from tests.data.recording import (
    CALL_S,
    Node,
    RecordedJob,
    jobs_of,
    options_of,
    replicas_are_equal,
    unpack,
)
from tests.harness.ports import ANY_PORT
from tests.harness.process import run
from tests.harness.wait import wait_until

BINARY = str(pathlib.Path(sys.argv.pop(1)).resolve()) if len(sys.argv) > 1 else ""
LEVELS = sorted(pathlib.Path("tests/data").glob("level*"))
YEAR_S = 366 * 86400

# What a job may have become while its directory lay around: leases and short delays end.
LATER = {
    "READY": {"READY"},
    "DELAYED": {"DELAYED", "READY"},
    "RESERVED": {"RESERVED", "DELAYED", "READY"},
    "BURIED": {"BURIED"},
}


def feature_levels(node: Node) -> tuple[int, ...]:
    """The level and the highest level, from the metrics."""
    page = node.request("GET", "/metrics")[1]
    return tuple(map(int, re.findall(r"^holdfast_feature_level(?:_max)? (\d+)$", page, re.M)))


class Recorded(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="holdfast-recorded-")
        self.addCleanup(folder.cleanup)
        self.data = pathlib.Path(folder.name)

    def each_level(self, name: str) -> Any:
        """Unpacks the directories, and yields what was known of them."""
        self.assertTrue(LEVELS)
        for level in LEVELS:
            with self.subTest(level=level.name):
                data = self.data / level.name
                unpack(level / f"{name}.tar.xz", data)
                recorded = next(data.glob("**/identity.json")).stat().st_mtime
                self.clock = clock_at(recorded + YEAR_S)
                yield data, json.loads((level / f"{name}.json").read_text(encoding="utf-8"))

    def start(self, data: pathlib.Path, numbers: tuple[int, ...]) -> list[Node]:
        nodes = [Node(BINARY, data, number, env=self.clock) for number in numbers]
        for node in nodes:
            self.addCleanup(node.close)
        for node in nodes:
            node.wait_ready()
        return nodes

    def assert_still(self, was: RecordedJob, now: RecordedJob) -> None:
        self.assertIn(now.state, {"DELAYED"} if was.body == "later" else LATER[was.state], was)
        for field in ("queue", "body", "priority", "attributes"):
            self.assertEqual(getattr(was, field), getattr(now, field), was)

    def delete_ready(self, node: Node, queue: str) -> int:
        """Does the work: the jobs are not only there, they can be processed."""
        done = 0
        for _ in range(100):
            jobs = node.jobs.Reserve(
                v1.ReserveRequest(queues=[queue], max_jobs=100), timeout=CALL_S
            ).jobs
            if not jobs:
                return done
            leases = [v1.Lease(job_id=job.id, token=job.lease.token) for job in jobs]
            results = node.jobs.Delete(v1.DeleteRequest(leases=leases), timeout=CALL_S).results
            self.assertEqual([r.error.code for r in results], [0] * len(jobs))
            done += len(jobs)
        self.fail(f"{queue} never gets empty")

    def test_a_cluster_has_all_its_jobs_and_equal_replicas(self) -> None:
        for data, known in self.each_level("cluster"):
            nodes = self.start(data, (1, 2, 4))
            was = [RecordedJob(**job) for job in known["jobs"]]
            now = {job.job_id: job for job in jobs_of(nodes[1])}
            self.assertEqual({job.job_id for job in was}, set(now))
            for job in was:
                self.assert_still(job, now[job.job_id])
            options = options_of(nodes[2])
            self.assertIn("orders", options)
            # Empty queues without options have gone away meanwhile.
            self.assertEqual(options, {name: known["options"].get(name) for name in options})
            self.assertGreater(self.delete_ready(nodes[0], "orders"), 20)
            wait_until(lambda: replicas_are_equal(nodes), "equal replicas")  # noqa: B023
            for node in nodes:
                node.close()

    def test_one_node_of_a_cluster_recovers_at_the_recorded_level(self) -> None:
        for data, known in self.each_level("cluster"):
            run(BINARY, "cluster", "recover", "--unsafe", "--data-dir", data / "2", env=self.clock)
            with Node(BINARY, data, 2, "--listen-http", ANY_PORT, env=self.clock) as node:
                self.assertEqual(f"level{feature_levels(node)[0]}", data.name)
                now = {job.job_id: job for job in jobs_of(node)}
                self.assertEqual({job["job_id"] for job in known["jobs"]}, set(now))
                for job in known["jobs"]:
                    self.assert_still(RecordedJob(**job), now[job["job_id"]])
                request = v1.ReserveRequest(queues=["orders"])
                self.assertGreater(node.jobs.Reserve(request, timeout=CALL_S).jobs[0].lease.token,
                                   2**32)

    def test_a_node_killed_under_load_has_lost_nothing(self) -> None:
        for data, known in self.each_level("killed"):
            [node] = self.start(data, (1,))
            now = {str(job.job_id): job.body for job in jobs_of(node)}
            self.assertGreater(len(known["jobs"]), 100)
            self.assertLessEqual(known["jobs"].items(), now.items())
            self.assertFalse(now.keys() & {str(job) for job in known["deleted"]})
            node.close()

    def test_metrics_show_the_recorded_level_until_an_upgrade(self) -> None:
        for data, _ in self.each_level("killed"):
            with Node(BINARY, data, 1, "--listen-http", ANY_PORT, env=self.clock) as node:
                level, newest = feature_levels(node)
                self.assertEqual(f"level{level}", data.name)
                self.assertEqual(newest, node.ask("cluster", "status")["members"][0]["status"][
                    "feature_level_max"])
                node.cli("cluster", "upgrade")
                self.assertEqual(feature_levels(node), (newest, newest))

    def test_a_beanstalkd_has_its_jobs(self) -> None:
        for data, known in self.each_level("beanstalkd"):
            with drop_in(BINARY, data / "binlog", self.clock) as client:
                for state, job in known.items():
                    _, body = client.ask_body(f"peek {job}")
                    self.assertEqual(body, state.encode())
                    _, stats = client.ask_body(f"stats-job {job}")
                    now = "ready" if state == "reserved" else state
                    self.assertIn(f"state: {now}\n", stats.decode())
                self.assertEqual(client.reserve("ready"), known["ready"])


if __name__ == "__main__":
    unittest.main()
