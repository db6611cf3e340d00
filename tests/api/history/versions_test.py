"""Records, results and waits in a cluster of two versions: versions_test.py HOLDFAST RELEASED

RELEASED is a binary of feature level 5. tools/upgrade-test builds one and runs this.
"""

import os
import sys
import time
import unittest
from typing import Any

import grpc

from tests.api.contract.calls import DAY_S, HOUR, REPLACING, Caller, begin_wait, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.api.history.scene import Scene
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST, RELEASED = os.path.abspath(sys.argv.pop(1)), sys.argv.pop(1)
TOO_LOW = "needs feature level 6.*(cluster upgrade|start a newer version)"


class TwoVersions(unittest.TestCase):
    def refusal(self, node: Node, method: str, **fields: Any) -> grpc.RpcError:
        with self.assertRaises(grpc.RpcError, msg=f"{method} {fields}") as refused:
            getattr(node.stubs[0], method)(getattr(v1, method + "Request")(**fields),
                                           timeout=PATIENCE_S)
        return refused.exception

    def check_workers_go_on(self, node: Node, new: Node, queue: str) -> None:
        caller = Caller([node])
        done, cancelled = caller.lease(queue), caller.lease(queue)
        waiting = begin_wait(new, done.job_id)
        caller.call("Touch", leases=[done], progress={"fraction": 0.5, "text": "p"})
        caller.call("Delete", leases=[done], results=[{"value": b"r"}], worker="w")
        caller.call("DeleteJobs", job_ids=[cancelled.job_id], cancel_reserved=True,
                    keep_finished=HOUR)
        end = waiting.result().job.end
        self.assertEqual((end.outcome, end.HasField("result")), (v1.JOB_OUTCOME_DONE, False))
        for lease in (done, cancelled):
            self.assertEqual(self.refusal(new, "RerunJob", job_id=lease.job_id).code(),
                             grpc.StatusCode.NOT_FOUND)

    def check_new_node(self, new: Node, queue: str) -> None:
        caller = Caller([new])
        buried = caller.add(queue, buried=True)
        timed = caller.add(queue, run_at={"seconds": int(time.time()) + DAY_S})
        for method, fields in (
                ("Enqueue", {"queue": queue, "jobs": [{"keep_finished": HOUR}]}),
                ("Enqueue", {"queue": queue, "jobs": [{"max_delay": HOUR, **REPLACING}]}),
                ("UpdateQueue", {"queue": {"name": queue, "keep_finished": HOUR}}),
                ("PurgeQueue", {"queue": queue, "states": [v1.JOB_STATE_FINISHED]})):
            self.assertRegex(self.refusal(new, method, **fields).details(), TOO_LOW)
        start = new.cli("schedule", "set", "s", "--queue", queue, "--every", "1d", "--start",
                        "2100-01-01 09:00", codes=range(1, 256))
        self.assertRegex(start.stderr, TOO_LOW)
        self.assertEqual(self.refusal(new, "RerunJob", job_id=buried).code(),
                         grpc.StatusCode.FAILED_PRECONDITION)
        # An old leader must not take a question about records for one about buried jobs.
        self.assertEqual([[job.id for job in caller.jobs(queue, state)] for state in (
            v1.JOB_STATE_FINISHED, v1.JOB_STATE_BURIED, v1.JOB_STATE_DELAYED, v1.JOB_STATE_READY)],
            [[], [buried], [timed], []])

    def test_refusals_are_clear_and_workers_go_on_until_the_upgrade(self) -> None:
        nodes = self.enterContext(Nodes(RELEASED, 3, "--shards=1"))
        if nodes[0].stubs[2].GetCluster(v1.GetClusterRequest()).feature_level != 5:
            self.skipTest("that binary is not of feature level 5")
        new, old = nodes[0], nodes[1]
        new.binary = HOLDFAST
        new.restart().wait_ready()
        for leader in (1, 2):
            with self.subTest(leader=leader):
                lead(nodes[leader - 1], leader)
                for node in (new, old):
                    self.check_workers_go_on(node, new, f"work{leader}")
                self.check_new_node(new, f"q{leader}")
        for method in ("WaitForJob", "RerunJob"):
            self.assertEqual(self.refusal(old, method, job_id=1).code(),
                             grpc.StatusCode.UNIMPLEMENTED)
        for flags in (["--wait"], ["--keep-finished", "1h"]):
            self.assertIn("upgrade all nodes", new.cli("--endpoint", old.address, "enqueue", "q",
                                                       "x", *flags, codes=[1]).stderr)

        caller = Caller(nodes)
        caller.add("before")
        for node in nodes.nodes[1:]:
            node.binary = HOLDFAST
            node.restart().wait_ready()
        wait_until(lambda: new.cli("cluster", "upgrade"), ignore=AssertionError)
        caller.call("UpdateQueue", queue={"name": "before", "keep_finished": HOUR})
        job = caller.take("before")
        caller.call("Delete", leases=[job.lease], results=[{"value": b"r"}])
        self.assertEqual(caller.call("WaitForJob", job_id=job.id).job.end.result.value, b"r")
        Scene(self, caller, "after").check(caller)


if __name__ == "__main__":
    unittest.main()
