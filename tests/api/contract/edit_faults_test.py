"""Edits and logs through lost leaders, stops and a full disk.

    edit_faults_test.py HOLDFAST
"""

import signal
import sys
import unittest
from typing import Any

import grpc

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = sys.argv.pop(1)


def edit_of(job_id: int) -> dict[str, Any]:
    return {"queue": "mail", "job_id": job_id, "body": b"%d" % job_id, "request_id": "once"}


def add_buried(caller: Caller, count: int) -> list[int]:
    jobs = [{"buried": True, "attributes": {"a": "b"}}] * count
    return [one.job_id for one in caller.call("Enqueue", queue="mail", jobs=jobs).results]


def log_of(caller: Caller, lease: Any) -> str:
    return str(caller.call("Peek", job_id=lease.job_id, with_log=True).job.log.text)


class EditFaults(unittest.TestCase):
    def assert_replaced(self, caller: Caller, olds: list[int]) -> None:
        """Repeats the edits, and checks that each job has exactly one copy."""
        copies = {caller.call("EditJob", **edit_of(old)).job_id: old for old in olds}
        ready = caller.jobs("mail", v1.JOB_STATE_READY)
        self.assertEqual({job.id: int(job.body) for job in ready}, copies)
        self.assertEqual({job.attributes["a"] for job in ready}, {"b"})
        self.assertFalse({job.id for job in caller.jobs("mail", v1.JOB_STATE_BURIED)} & set(olds))

    def test_edits_in_flight_happen_once_when_the_leader_dies(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        lead(nodes[0], 1)
        caller = Caller([nodes[1], nodes[2]])
        olds = add_buried(caller, 200)
        calls = [nodes[old % 3].stubs[0].EditJob.future(v1.EditJobRequest(**edit_of(old)),
                                                       timeout=PATIENCE_S) for old in olds]
        wait_until(lambda: any(call.done() for call in calls))
        nodes[0].kill()
        self.assert_replaced(caller, olds)
        nodes[0].start().wait_ready()
        lead(nodes[0], 1)
        self.assert_replaced(Caller([nodes[0]]), olds)

    def stop_during_edits(self, nodes: Nodes) -> None:
        """Each job is either unchanged or replaced, and no acknowledged edit is lost."""
        node, caller = nodes[0], Caller(nodes)
        olds = add_buried(caller, 200)
        calls = {old: node.stubs[0].EditJob.future(v1.EditJobRequest(**edit_of(old)),
                                                   timeout=PATIENCE_S) for old in olds[:100]}
        calls[olds[0]].result()
        node.signal(signal.SIGTERM)
        calls |= {old: node.stubs[0].EditJob.future(v1.EditJobRequest(**edit_of(old)),
                                                    timeout=PATIENCE_S) for old in olds[100:]}
        self.assertEqual(node.wait(PATIENCE_S), 0)
        done = {call.result().job_id: old for old, call in calls.items() if not call.exception()}
        node.start().wait_ready()
        copies = {job.id: int(job.body) for job in caller.jobs("mail", v1.JOB_STATE_READY)}
        unchanged = [job.id for job in caller.jobs("mail", v1.JOB_STATE_BURIED)]
        self.assertEqual(sorted([*copies.values(), *unchanged]), olds)
        self.assertLessEqual(done.items(), copies.items())
        self.assert_replaced(caller, olds)

    def test_edits_in_flight_happen_once_when_a_single_node_stops(self) -> None:
        self.stop_during_edits(self.enterContext(Nodes(HOLDFAST, 1, "--shards=1")))

    def test_edits_in_flight_happen_once_when_the_leader_stops(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        lead(nodes[0], 1)
        self.stop_during_edits(nodes)

    def test_a_full_disk_rejects_an_edit_and_keeps_the_job(self) -> None:
        node = self.enterContext(Node(HOLDFAST, shards=1))
        caller = Caller([node])
        (old,) = add_buried(caller, 1)
        buried = caller.peek(old)
        # A reserve that is larger than any disk stands in for the full disk.
        node.settings["min_free_bytes"] = "500TiB"
        node.restart().wait_ready()
        with self.assertRaises(grpc.RpcError) as caught:
            node.stubs[0].EditJob(v1.EditJobRequest(**edit_of(old)), timeout=PATIENCE_S)
        self.assertEqual(caught.exception.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
        self.assertIn("disk", caught.exception.details())
        self.assertEqual((caller.peek(old), caller.jobs("mail", v1.JOB_STATE_READY)), (buried, []))
        # The request id does not remember the rejection.
        del node.settings["min_free_bytes"]
        node.restart().wait_ready()
        self.assert_replaced(caller, [old])

    def test_jobs_on_disk_are_edited_and_the_edits_outlast_a_crash(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 1, "--shards=1", "--max-hot-jobs=1000"))
        caller = Caller(nodes)
        keyed = caller.lease("keys", dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_DONE)
        caller.call("Release", leases=[keyed], mode=v1.RELEASE_MODE_FAIL, delay=HOUR)
        olds = [old for _ in range(4) for old in add_buried(caller, 1000)][::200]
        nodes[0].restart().wait_ready()
        copy = caller.call("EditJob", queue="keys", job_id=keyed.job_id).job_id
        self.assert_replaced(caller, olds)
        nodes[0].kill()
        for restart in nodes[0].start, nodes[0].restart:
            restart().wait_ready()
            self.assert_replaced(caller, olds)
            self.assertEqual(caller.add("keys", dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_DONE),
                             copy)

    def test_a_log_outlasts_the_leader_but_not_the_node_that_got_it(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        lead(nodes[0], 1)
        worker, reader = Caller([nodes[1]]), Caller([nodes[2]])
        lease = Caller([nodes[0]]).lease("mail")
        worker.call("Touch", leases=[lease], log="first")
        nodes[0].kill()
        wait_until(lambda: log_of(reader, lease) == "first")
        nodes[0].start().wait_ready()
        nodes[1].kill()
        self.assertEqual(log_of(reader, lease), "")
        nodes[1].start().wait_ready()
        self.assertEqual(log_of(worker, lease), "")
        worker.call("Touch", leases=[lease], log="second")
        wait_until(lambda: log_of(reader, lease) == "second")


if __name__ == "__main__":
    overlap.main()
