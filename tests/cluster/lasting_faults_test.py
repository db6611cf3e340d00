"""Work goes on beside a sick disk, a broken link or a stopped shard, and the trouble is reported.

    lasting_faults_test.py HOLDFAST LIBFAULTS [TEST...]
"""

import json
import unittest

from tests.api.http.http_node import JSON
from tests.api.manage.managed_node import READY, encode
from tests.cluster.faulty_nodes import ANY_CODE, start_faulty
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until

WAIT = ("--wait", "--wait-timeout", PATIENCE_S)


def work_once(node, *queues):
    node.cli("work", *queues, "--max-jobs", 1, "--", "true")


class LastingFaults(unittest.TestCase):
    def check_work(self, node, source, target):
        """A batch with a follow-up, a move by a task, and a schedule."""
        node.cli("enqueue", source, "x", "--batch", f"b{node.pid}", "--close", "--on-success",
                 target, "y")
        work_once(node, source, target)
        work_once(node, source, target)
        node.cli("enqueue", source, "x")
        task = node.start_task("MOVE", source, state=READY, target_queue=target)
        self.assertEqual(node.await_task(task), 1)
        work_once(node, target)
        node.cli("schedule", "set", "ticks", "--queue", target, "--every", "1s")
        work_once(node, target)
        node.cli("schedule", "delete", "ticks", "--queue", target)
        node.call("PurgeQueue", queue=target)

    def test_a_hung_disk(self):
        sick, second, third = start_faulty(self, 3, shards=3)
        queues = second.queues_by_shard(3)
        sick.afflict("hang")
        wait_until(lambda: set(second.status()["leaders"]) == {2, 3})
        for queue in queues:
            third.cli("enqueue", queue, "x")
            work_once(sick, queue)
        self.check_work(second, queues[0], queues[1])
        self.check_work(sick, queues[1], queues[2])
        third.cli("backup", "create", third.folder / "backup")

        wait_until(lambda: "disk is sick" in sick.request("GET", "/readyz")[1])
        sick.cli("health", codes=[7])
        wait_until(lambda: "disk_sick" in second.problems())
        second.await_metric('holdfast_member_ailment{member="1",kind="disk_sick"}', 1)
        self.assertIn("node 1 has a sick disk", second.cli("cluster", "status", codes=[6]).stdout)
        self.assertIn("sick disk", second.cli("cluster", "placement", codes=ANY_CODE).stdout)
        self.assertNotEqual(second.cli("cluster", "can-stop", 2, codes=ANY_CODE).returncode, 0)
        self.assertIn("sick disk", second.cli("cluster", "transfer", 1, codes=[1]).stderr)

        sick.heal()
        sick.wait_ready()
        wait_until(lambda: set(second.status()["leaders"]) == {1, 2, 3})
        wait_until(lambda: second.cli("cluster", "status", codes=ANY_CODE).returncode == 0)

    def test_a_broken_link(self):
        first, second, third = start_faulty(self, 3, shards=3)
        queues = third.queues_by_shard(3)
        leaders = third.status()["leaders"]
        first.cut_from(second)
        second.cut_from(first)
        wait_until(lambda: "link_broken" in first.problems())
        self.check_work(first, queues[leaders.index(1)], queues[leaders.index(2)])
        self.check_work(second, queues[leaders.index(2)], queues[leaders.index(1)])
        first.cli("backup", "create", first.folder / "backup")
        self.assertIn("node 2 cannot reach node 1 directly",
                      first.cli("cluster", "status", codes=[6]).stdout)
        self.assertNotEqual(first.cli("cluster", "can-stop", 3, codes=ANY_CODE).returncode, 0)

        first.heal()
        second.heal()
        wait_until(lambda: first.cli("cluster", "status", codes=ANY_CODE).returncode == 0)

    def test_a_stopped_first_shard(self):
        nodes = start_faulty(self, 5, shards=3, replicas=3)
        node = nodes[4]
        node.cli("cluster", "set", "--balance", "off", *WAIT)
        for shard, homes in enumerate(("1,2,3", "3,4,5", "1,4,5")):
            node.cli("cluster", "place", shard, homes, *WAIT)
        stopped, source, target = node.queues_by_shard(3)
        for queue in stopped, source:
            node.cli("schedule", "set", "yearly", "--queue", queue, "--every", "8760h")
            node.cli("enqueue", queue, "x", "--batch", "open", "--delay", "1h")
        nodes[0].kill()
        nodes[1].kill()
        wait_until(lambda: node.status()["leaders"][0] == 0 and all(node.status()["leaders"][1:]))

        self.check_work(node, source, target)
        node.cli("enqueue", target, "x")
        work_once(node, stopped, target)
        for command, method, row in (("queue list", "Holdfast/ListQueues", source),
                                     ("batch list", "Holdfast/ListBatches", "open"),
                                     ("schedule list", "Schedules/ListSchedules", "yearly"),
                                     ("task list", "Manage/ListTasks", "move")):
            listed = node.cli(*command.split(), codes=[4])
            self.assertIn(row, listed.stdout)
            self.assertIn("shard 0 is unavailable", listed.stderr)
            node.post(method, 503)
        self.assertIn("no leader", node.cli("problems", codes=ANY_CODE).stdout)
        self.assertNotEqual(
            node.cli("backup", "create", node.folder / "backup", codes=ANY_CODE).returncode, 0)

    def test_a_full_disk_keeps_results(self):
        full, second, _ = start_faulty(self, 3, shards=1)
        full.afflict("full")
        wait_until(lambda: "disk is full" in full.request("GET", "/readyz")[1])
        wait_until(lambda: second.status()["leaders"][0] > 1)
        job = second.cli("enqueue", "reports", "x", "--keep-finished", "1h").stdout.strip()
        lease = second.call("Reserve", queues=["reports"])["jobs"][0]["lease"]
        result = {"value": encode("r" * 1000), "format": "RESULT_FORMAT_BYTES"}
        body = json.dumps({"leases": [lease], "results": [result]}).encode()
        wait_until(lambda: full.request("POST", "/v1/Holdfast/Delete", body, JSON)[0] == 200)
        stored = second.call("WaitForJob", job_id=job)["job"]["end"]["result"]
        self.assertEqual(stored["value"], result["value"])


if __name__ == "__main__":
    overlap.main()
