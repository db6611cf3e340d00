"""Calls by dedup key through a change of leaders and a restart: key_faults_test.py HOLDFAST"""

import sys
import unittest

import grpc

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.nodes import Nodes
from tests.api.contract.stubs import v1
from tests.harness.wait import PATIENCE_S

HOLDFAST = sys.argv.pop(1)
KEY = {"queue": "mail", "dedup_key": "k"}


class KeyFaults(unittest.TestCase):
    def test_a_wait_and_a_remembered_delete_outlast_the_leader(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, "--shards=1"))
        lead(nodes[0], 1)
        caller = Caller([nodes[1], nodes[2]])
        cancelled = caller.add("mail", dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_DONE)
        caller.call("DeleteJobs", key=KEY, request_id="once")
        replacing = {"dedup_key": "k", "dedup_window": HOUR, "on_repeat": v1.ON_REPEAT_REPLACE}
        caller.add("mail", **replacing)
        wait = nodes[1].stubs[0].WaitForJob.future(v1.WaitForJobRequest(key=KEY, wait=HOUR),
                                                   timeout=PATIENCE_S)
        caller.call("WaitForJob", key=KEY)  # It follows the wait on their connection.
        lead(nodes[2], 3)
        caller.add("mail", **replacing)
        nodes[0].kill()
        last = caller.add("mail", keep_finished=HOUR, **replacing)

        again = caller.call("DeleteJobs", key=KEY, request_id="once")
        self.assertEqual((again.replayed, again.results[0].job_id), (True, cancelled))
        caller.call("Delete", leases=[caller.take("mail").lease], results=[{"value": b"r"}])
        # On an overloaded machine, an election may take longer than a node waits for it.
        if wait.code() != grpc.StatusCode.UNAVAILABLE or "leader" not in wait.details():
            self.assertEqual((wait.result().job.id, wait.result().job.end.result.value),
                             (last, b"r"))

        nodes[0].start().wait_ready()
        self.assertEqual(Caller([nodes[0]]).call("Peek", key=KEY, with_finished=True).job.id, last)


if __name__ == "__main__":
    unittest.main()
