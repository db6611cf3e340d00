"""The safe defaults in an upgrade from 0.5.0: versions_test.py HOLDFAST RELEASED

RELEASED is a binary of feature level 9. tools/upgrade-test builds one and runs this.
"""

import os
import sys
import time
import unittest
from collections.abc import Iterable
from typing import Any

from tests.api.contract.calls import Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.api.guards.stored_work import READY, Check, StoredWork
from tests.data.json_node import clock_at
from tests.harness.ports import ANY_PORT
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST, RELEASED = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
ANY_CODE = range(256)
BEHIND_PROXY = {"listen_http": ANY_PORT, "http_hosts": "queues.example.com"}


def switch(nodes: Iterable[Node], binary: str, **settings: Any) -> None:
    for node in nodes:
        node.binary = binary
        node.settings |= settings
        node.restart().wait_ready()


class TwoVersions(unittest.TestCase):
    def setUp(self) -> None:
        self.nodes = self.enterContext(Nodes(RELEASED, 3, "--shards=1"))
        if self.level() != 9:
            self.skipTest("that binary is not of feature level 9")
        self.checks: dict[str, Check] = {}

    def level(self) -> int:
        return int(self.nodes[0].ask("cluster", "status", codes=ANY_CODE)["feature_level"])

    def store(self, prefix: str, *, through: int, leader: int) -> None:
        lead(self.nodes[leader - 1], leader)
        self.checks |= StoredWork(self.nodes[through - 1], RELEASED).begin(prefix)
        self.assert_replicas_are_equal()

    def assert_replicas_are_equal(self) -> None:
        def hashes_at_one_index() -> set[int]:
            replicas = [node.stubs[1].ListReplicas(v1.ListReplicasRequest()).replicas[0]
                        for node in self.nodes]
            is_one_index = len({replica.applied_index for replica in replicas}) == 1
            return {replica.state_hash for replica in replicas if is_one_index}

        self.assertEqual(len(wait_until(hashes_at_one_index)), 1)

    def raise_level(self) -> None:
        """Returns when the shard has followed the cluster's level."""
        first = self.nodes[0]
        wait_until(lambda: first.cli("cluster", "upgrade"), ignore=AssertionError)
        wait_until(lambda: "[delay_beyond_ttl]" in first.cli(
            "enqueue", "probe", "x", "--delay=2h", "--ttl=1h", codes=[1]).stderr,
            ignore=AssertionError)

    def test_stored_work_follows_the_changelog(self) -> None:
        self.store("old", through=1, leader=1)
        switch([self.nodes[0]], HOLDFAST)
        self.store("old-leader", through=1, leader=2)
        self.store("new-leader", through=2, leader=1)
        switch(self.nodes[1:], HOLDFAST)
        self.store("new", through=3, leader=2)
        switch(self.nodes, RELEASED)
        self.store("back", through=3, leader=3)
        switch(self.nodes, HOLDFAST)
        self.raise_level()
        for queue, check in self.checks.items():
            with self.subTest(queue):
                next(check, None)
        self.assert_replicas_are_equal()

    def test_raise_waits_for_an_explicit_auth_which_the_release_accepts(self) -> None:
        first, exposed = self.nodes[0], self.nodes[2]
        switch([exposed], RELEASED, **BEHIND_PROXY)
        switch(self.nodes, HOLDFAST)
        # An operator may still use the old command line.
        for first.binary in (RELEASED, HOLDFAST):
            wait_until(lambda: "needs the setting auth on node 3." in first.cli(
                "cluster", "upgrade", codes=[1]).stderr)
        self.assertIn("node 3: from feature level 10",
                      first.cli("cluster", "status", codes=ANY_CODE).stdout)
        self.assertEqual(self.level(), 9)
        switch([exposed], RELEASED, auth="optional")
        switch([exposed], HOLDFAST)
        self.raise_level()
        self.assertEqual(exposed.restart().wait_ready().request(
            "GET", "/v1/Holdfast/ListQueues")[0], 200)

    def test_worker_on_a_topic_stays_connected_and_gets_no_further_event(self) -> None:
        first = self.nodes[0]
        for name in "ab":
            first.cli("push", "subscribe", "topic", "queue:copies", "--name", name)
        worker = self.enterContext(Process(
            [RELEASED, "work", "topic", "own", "--endpoint", self.nodes.endpoints, "--", "cat"]))
        switch(self.nodes, HOLDFAST)
        self.raise_level()
        caller = Caller(self.nodes)
        caller.add("own", body=b"connected")
        worker.wait_until(lambda: "connected" in worker.log_tail())
        for _ in range(50):
            caller.add("topic", body=b"event")
        wait_until(lambda: caller.call("GetQueue", name="topic").counts.total_deleted == 50)
        self.assertNotIn("event", worker.log_tail())
        self.assertEqual(len(caller.jobs("copies", READY)), 50)

    def test_only_a_job_from_after_the_raise_stops_its_equal_after_the_window(self) -> None:
        def add_both() -> list[int]:
            return [Caller(self.nodes).add("q", dedup_key=key) for key in ("old", "new")]

        Caller(self.nodes).add("q", dedup_key="old")
        switch(self.nodes, HOLDFAST)
        self.raise_level()
        old, new = add_both()
        for node in self.nodes:
            node.stop()
        for node in self.nodes:
            (node.data / "clock.json").unlink(missing_ok=True)  # As after a reboot.
            node.env = clock_at(time.time() + 600)
            node.start()
        self.nodes.wait_ready()
        self.assertEqual([job in (old, new) for job in add_both()], [False, True])

    def test_request_id_keeps_its_partial_result(self) -> None:
        def enqueue(*bodies: bytes) -> list[int]:
            request = v1.EnqueueRequest(queue="q", jobs=[{"body": body} for body in bodies],
                                        request_id="a")
            response = self.nodes[0].stubs[0].Enqueue(request, timeout=PATIENCE_S)
            return [result.job_id for result in response.results]

        self.nodes[0].cli("queue", "set", "q", "--max-jobs=1")
        added, refused = enqueue(b"1", b"2")
        self.assertEqual(refused, 0)
        switch(self.nodes, HOLDFAST)
        self.raise_level()
        self.nodes[0].cli("queue", "set", "q", "--max-jobs=9")
        self.assertEqual([enqueue(b"1", b"2"), enqueue(b"3", b"4")], [[added, 0]] * 2)
        self.assertEqual([job.id for job in Caller(self.nodes).jobs("q", READY)], [added])

    def test_restore_of_a_queue_from_an_older_backup_keeps_its_keys(self) -> None:
        first, backup = self.nodes[0], self.nodes.folder / "backup"
        first.cli("enqueue", "q", "x", "--dedup-key=k")
        first.cli("backup", "create", backup)
        first.cli("queue", "delete", "q", "--yes")
        switch(self.nodes, HOLDFAST)
        self.raise_level()
        for _ in range(2):
            first.cli("backup", "restore", backup, "--queue=q")
        self.assertEqual([job.dedup_key for job in Caller([first]).jobs("q", READY)], ["k"])


if __name__ == "__main__":
    unittest.main()
