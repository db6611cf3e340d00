"""Waits for jobs through changes of leaders and stops: waits_test.py HOLDFAST"""

import sys
import time
import unittest
from typing import Any

import grpc

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = sys.argv.pop(1)
LEADERLESS_S = 5  # Then a node ends its waits.


def call(node: Node, method: str, **fields: Any) -> Any:
    return Caller([node]).call(method, **fields)


def lease(node: Node) -> Any:
    call(node, "Enqueue", queue="mail", jobs=[{"keep_finished": HOUR}])
    return call(node, "Reserve", queues=["mail"], lease=HOUR).jobs[0].lease


def begin_waits(node: Node, job_id: int, count: int = 1) -> list[Any]:
    request = v1.WaitForJobRequest(job_id=job_id, wait=HOUR)
    waits = [node.stubs[0].WaitForJob.future(request, timeout=PATIENCE_S) for _ in range(count)]
    call(node, "WaitForJob", job_id=job_id)  # It follows them on their connection.
    return waits


def leads(node: Node) -> bool:
    return bool(node.stubs[1].ListReplicas(v1.ListReplicasRequest()).replicas[0].leading)


class Waits(unittest.TestCase):
    def finish(self, node: Node, held: Any, result: bytes, waits: list[Any], since: float) -> None:
        """Each of the waits, which began after `since`, must get the result."""
        call(node, "Delete", leases=[held], results=[{"value": result}])
        for wait in waits:
            # On an overloaded machine, an election may take longer than a node waits for it.
            if wait.code() == grpc.StatusCode.UNAVAILABLE and "leader" in wait.details():
                self.assertGreaterEqual(time.monotonic() - since, LEADERLESS_S)
                continue
            job = wait.result().job
            self.assertEqual((job.id, job.end.outcome), (held.job_id, v1.JOB_OUTCOME_DONE))
            self.assertTrue(job.end.result.value == result)

    def test_through_a_transfer_a_stop_and_a_killed_leader(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        lead(nodes[0], 1)
        held, since = lease(nodes[0]), time.monotonic()
        # More large answers than a connection has turns for.
        waits = [wait for node in nodes for wait in begin_waits(node, held.job_id, 100)]
        lead(nodes[1], 2)
        self.finish(nodes[2], held, b"r" * 100_000, waits, since)

        held, since = lease(nodes[0]), time.monotonic()
        first, stopped, third = (begin_waits(node, held.job_id)[0] for node in nodes)
        nodes[1].stop()
        self.assertEqual(stopped.code(), grpc.StatusCode.UNAVAILABLE)
        self.finish(nodes[0], held, b"after a stop", [first, third], since)
        nodes[1].start().wait_ready()

        held, since = lease(nodes[0]), time.monotonic()
        leader = wait_until(lambda: next(filter(leads, nodes), None), ignore=grpc.RpcError)
        others = [node for node in nodes if node is not leader]
        waits = [begin_waits(node, held.job_id)[0] for node in others]
        leader.kill()
        self.finish(others[0], held, b"after a kill", waits, since)

        (cut_off,) = begin_waits(others[0], lease(others[0]).job_id)
        others[1].kill()
        self.assertEqual(cut_off.code(), grpc.StatusCode.UNAVAILABLE)
        self.assertIn("leader", cut_off.details())


if __name__ == "__main__":
    unittest.main()
