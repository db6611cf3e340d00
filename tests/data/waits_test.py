"""Takes waiting workflows and pending jobs through faults and restores: waits_test.py HOLDFAST"""

import pathlib
import sys
import time
import unittest
from datetime import datetime
from typing import Any
from unittest import mock

from tests.data.features.feature import bodies
from tests.data.features.pending import Pending
from tests.data.features.waits import Cleanups, Waits
from tests.data.json_node import JsonNode, Refused, clock_at
from tests.data.standbys import STANDBY, recover, wait_protected
from tests.harness.cluster import member_settings
from tests.harness.process import ProcessFailed, run, temporary_folder

BINARY = str(pathlib.Path(sys.argv.pop(1)).resolve())
NO_RECEIVER = mock.sentinel.receiver
KINDS = Waits, Cleanups, Pending


class WaitsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))

    def start(self, name: str, **settings: Any) -> JsonNode:
        node = JsonNode(BINARY, self.folder / name, **settings)
        self.addCleanup(node.close)
        return node

    def fill(self, node: JsonNode) -> JsonNode:
        node.wait_ready()
        self.notes = {kind: kind(node, "w", NO_RECEIVER).fill() for kind in KINDS}
        return node

    def check(self, node: JsonNode, method: str = "check", restored: bool = False) -> None:
        node.wait_ready()
        for kind, notes in self.notes.items():
            getattr(kind(node, "w", NO_RECEIVER, restored=restored), method)(notes)
        node.cli("backup", "create", self.folder / "audited")

    def test_crash_and_then_cold_rows(self) -> None:
        node = self.fill(self.start("node", shards=3))
        before = node.contents()
        node.kill()
        node.start().wait_ready().restart().wait_ready()
        self.assertEqual(node.contents(), before)
        self.check(node)

    def test_a_year_later(self) -> None:
        self.fill(self.start("node", shards=2)).stop()
        (self.folder / "node/clock.json").unlink(missing_ok=True)
        self.check(self.start("node", env=clock_at(time.time() + 366 * 86400)),
                   "check_a_year_later")

    def test_whole_restore_and_restore_by_queue(self) -> None:
        backup = self.folder / "backup"
        self.fill(self.start("old", shards=3)).cli("backup", "create", backup)
        run(BINARY, "backup", "restore", backup, "--data-dir", self.folder / "new")
        self.check(self.start("new"), restored=True)

        other = self.start("other", shards=1).wait_ready()
        queues = ["w.racers", "w.listeners", "w.loops", "w.armed"]
        restore = "backup", "restore", backup, "--queue", ",".join([*queues, "w.cancels-roots"])
        counts = other.ask(*restore)
        self.assertEqual([counts[key] for key in (
            "restored", "skipped_workflows", "skipped_workflow_messages")], [0, 4, 1])
        self.assertIn("steps and messages", other.cli(*restore, "--restart-workflows").stderr)
        for queue in queues:
            self.assertEqual([job["step_count"] for job in
                              other.call("Reserve", queues=[queue])["jobs"]], [0])

        self.assertIn("rolled back (jobs: 2)",
                      other.cli("backup", "restore", backup, "--queue", "w.open-jobs").stderr)
        jobs = other.call("ListJobs", queue="w.open-jobs", state="JOB_STATE_DELAYED")["jobs"]
        self.assertEqual([round((datetime.fromisoformat(job["ready_time"]).timestamp()
                                 - time.time()) / 3600) for job in jobs], [1, 24])
        other.cli("backup", "restore", backup, "--queue", "w.open-groups")
        self.assertEqual(bodies(other.call("Reserve", queues=["w.open-groups"],
                                           max_jobs=3)["jobs"]), ["first", "second"])

    def test_loss_of_the_leader(self) -> None:
        nodes = [self.start(str(number), shards=1, **settings)
                 for number, settings in enumerate(member_settings(3))]
        self.fill(nodes[0])
        [leader] = [node for node in nodes
                    if node.wait_ready().call("Admin/ListReplicas")["replicas"][0]["leading"]]
        leader.kill()
        nodes.remove(leader)
        nodes[0].wait_until(lambda: nodes[0].call("Enqueue", queue="probe", jobs=[{}]),
                            ignore=Refused)
        self.check(nodes[0])

    def test_failover_to_a_standby_that_joined_later(self) -> None:
        own, other = (settings["listen"] for settings in member_settings(2))
        voter = self.fill(self.start("voter", shards=2, listen=own))
        voter.wait_until(lambda: voter.cli("cluster", "add", STANDBY, other, "--standby"),
                         ignore=ProcessFailed)
        standby = self.start("standby", node_id=STANDBY, listen=other, join=own).wait_ready()
        wait_protected(voter)
        voter.kill()
        standby.stop()
        recover(BINARY, self.folder / "standby")
        self.check(self.start("standby", node_id=STANDBY, listen=other), restored=True)


if __name__ == "__main__":
    unittest.main()
