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

import grpc

from tests.api.contract.stubs import v1
from tests.data.beanstalk import drop_in
from tests.data.old_data import DATA, old_recordings, served_level, wait_until_it_misses
from tests.data.recorded_cluster import RecordedCluster, clock_a_year_after
from tests.data.recording import CALL_S, Node, jobs_of, unpack
from tests.harness.ports import ANY_PORT
from tests.harness.process import run

BINARY = str(pathlib.Path(sys.argv.pop(1)).resolve()) if len(sys.argv) > 1 else ""
LEVELS = sorted(DATA.glob("level*"))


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
                self.clock = clock_a_year_after(data)
                yield data, json.loads((level / f"{name}.json").read_text(encoding="utf-8"))

    def test_a_cluster_has_all_its_jobs_and_equal_replicas(self) -> None:
        for level in LEVELS:
            with self.subTest(level=level.name), RecordedCluster(BINARY, level) as cluster:
                cluster.check_serves(cluster.start_all())

    def test_an_old_cluster_serves_only_once_its_last_member_is_there(self) -> None:
        with RecordedCluster(BINARY, old_recordings("cluster")[-1]) as cluster:
            nodes = [cluster.start(1), cluster.start(2)]
            wait_until_it_misses(nodes[0], 4)
            with self.assertRaises(grpc.RpcError) as rejection:
                nodes[0].jobs.Reserve(v1.ReserveRequest(queues=["orders"]), timeout=CALL_S)
            self.assertEqual(rejection.exception.code(), grpc.StatusCode.UNAVAILABLE)
            self.assertIn("feature level", rejection.exception.details())
            self.assertEqual(cluster.marks(), [cluster.level] * 3)
            cluster.check_serves([*nodes, cluster.start(4)])

    def test_one_node_of_a_cluster_can_be_recovered(self) -> None:
        for level in LEVELS:
            with self.subTest(level=level.name), RecordedCluster(BINARY, level) as cluster:
                run(BINARY, "cluster", "recover", "--unsafe", "--data-dir", cluster.data(2),
                    env=cluster.clock)
                node = cluster.start(2, "--listen-http", ANY_PORT).wait_ready()
                self.assertEqual(feature_levels(node)[0], served_level(level))
                cluster.check_jobs(node)
                request = v1.ReserveRequest(queues=["orders"])
                self.assertGreater(node.jobs.Reserve(request, timeout=CALL_S).jobs[0].lease.token,
                                   2**32)

    def test_a_node_killed_under_load_has_lost_nothing(self) -> None:
        for data, known in self.each_level("killed"):
            with Node(BINARY, data, 1, env=self.clock) as node:
                now = {str(job.job_id): job.body for job in jobs_of(node)}
            self.assertGreater(len(known["jobs"]), 100)
            self.assertLessEqual(known["jobs"].items(), now.items())
            self.assertFalse(now.keys() & {str(job) for job in known["deleted"]})

    def test_only_an_upgrade_goes_beyond_the_oldest_served_level(self) -> None:
        for data, _ in self.each_level("killed"):
            with Node(BINARY, data, 1, "--listen-http", ANY_PORT, env=self.clock) as node:
                level, newest = feature_levels(node)
                self.assertEqual(level, served_level(data))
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
