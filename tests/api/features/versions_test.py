"""Request ids in slots, in a cluster of two versions: versions_test.py HOLDFAST RELEASED

RELEASED is a binary below feature level 7. tools/upgrade-test builds one and runs this.
"""

import os
import sys
import unittest
from typing import Any

import grpc

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST, RELEASED = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))


def in_slot(slot: str, number: int) -> dict[str, Any]:
    return {"request_id": f"{slot}/{number}", "request_id_in_slot": True}


def enqueue(node: Node, queue: str, number: int) -> int:
    answer = Caller([node]).call("Enqueue", queue=queue, jobs=[{}], **in_slot(queue, number))
    return int(answer.results[0].job_id)


class TwoVersions(unittest.TestCase):
    def check_calls_run_once(self, first: Node, second: Node, queue: str) -> list[int]:
        """Sends each call to `first`, and repeats it at `second`. Returns the enqueued jobs."""
        jobs = [enqueue(first, queue, number) for number in (1, 2)]
        self.assertEqual([enqueue(second, queue, number) for number in (1, 2)], jobs)
        taken, again = (Caller([node]).call("Reserve", queues=[queue], lease=HOUR,
                                            **in_slot(queue, 3)).jobs for node in (first, second))
        self.assertEqual([job.id for job in (*taken, *again)], [jobs[0], jobs[0]])
        deletes = [Caller([node]).call("Delete", leases=[taken[0].lease], **in_slot(queue, 4))
                   for node in (first, second)]
        self.assertTrue(deletes[1].replayed)
        self.assertEqual([job.id for job in Caller([first]).jobs(queue, v1.JOB_STATE_READY)],
                         jobs[1:])
        return jobs

    def test_calls_run_once_before_and_after_the_upgrade(self) -> None:
        nodes = self.enterContext(Nodes(RELEASED, 3, "--shards=1"))
        level = nodes[0].stubs[2].GetCluster(v1.GetClusterRequest()).feature_level
        if level >= 7:
            self.skipTest("that binary knows slots")
        if level <= 1:
            self.skipTest("that binary's reserves have no request ids")
        new, old = nodes[0], nodes[1]
        new.binary = HOLDFAST
        new.restart().wait_ready()
        jobs = {}
        for leader in (1, 2):
            lead(nodes[leader - 1], leader)
            for first, second, queue in (new, old, f"new{leader}"), (old, new, f"old{leader}"):
                jobs[queue] = self.check_calls_run_once(first, second, queue)

        for node in nodes.nodes[1:]:
            node.binary = HOLDFAST
            node.restart().wait_ready()
        wait_until(lambda: new.cli("cluster", "upgrade"), ignore=AssertionError)

        def has_slots() -> bool:
            """The shard follows the cluster's level a moment later."""
            slot = os.urandom(8).hex()
            enqueue(new, slot, 2)
            try:
                new.stubs[0].Enqueue(v1.EnqueueRequest(queue=slot, jobs=[{}], **in_slot(slot, 1)),
                                     timeout=PATIENCE_S)
            except grpc.RpcError as refusal:
                return bool(refusal.code() == grpc.StatusCode.FAILED_PRECONDITION)
            return False

        wait_until(has_slots)
        for queue, before in jobs.items():
            self.assertNotIn(enqueue(new, queue, 5), before)
            self.assertEqual([enqueue(new, queue, number) for number in (1, 2)], before)


if __name__ == "__main__":
    unittest.main()
