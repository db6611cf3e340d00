"""Takeovers in an upgrade from 0.5.0: versions_test.py HOLDFAST RELEASED

RELEASED is a binary of feature level 9. tools/upgrade-test builds one and runs this.
"""

import os
import sys
import unittest

from tests.api.basic.basic_node import BasicNode
from tests.api.http.http_node import HOLDFAST
from tests.harness.cluster import member_settings
from tests.harness.wait import wait_until

RELEASED = os.path.abspath(sys.argv.pop(1))


class ReleasedNode(BasicNode):
    def start(self) -> "ReleasedNode":
        if not hasattr(self, "data"):
            self.binary = RELEASED
        return super().start()

    def upgrade(self) -> None:
        self.binary = HOLDFAST
        self.restart().wait_ready().reconnect()


class TwoVersions(unittest.TestCase):
    def test_a_job_stays_with_its_worker_until_and_after_the_raise(self) -> None:
        nodes = [ReleasedNode(self, shards=1, **settings) for settings in member_settings(3)]
        new, old, other = (node.wait_ready() for node in nodes)
        if new.ask("cluster", "status", codes=range(256))["feature_level"] != 9:
            self.skipTest("that binary is not of feature level 9")
        new.upgrade()
        for leader, node in [(1, new), (2, new), (1, old)]:
            wait_until(lambda leader=leader: new.text(f"cluster transfer {leader}") is not None,
                       ignore=AssertionError)
            self.check_without_takeover(node)

        job_id = old.add()
        worker = old.worker()
        job = worker.take()
        old.upgrade()
        other.upgrade()
        self.check_without_takeover(new)
        self.assertRegex(new.refusal("Reserve", leases=[job.lease], stopping=True),
                         "^FAILED_PRECONDITION: .*cluster upgrade")

        wait_until(lambda: new.text("cluster upgrade") is not None, ignore=AssertionError)
        wait_until(lambda: new.worker(queues=["probe"]).name)
        adopting = wait_until(lambda: new.take_over("", [job]))
        waiting = new.add()
        new.assert_gets_nothing(adopting, waiting)
        self.assertEqual((new.state(job_id), new.costs(job_id)), ("reserved", (1, 0, 0)))
        other.basic("Delete", lease=job.lease)
        self.assertEqual(adopting.take().id, waiting)

    def check_without_takeover(self, node: BasicNode) -> None:
        """The leases take no slot, and a cancel leaves the worker 30 s at most."""
        ids = [node.add(queue="early") for _ in range(2)]
        first = node.worker(queues=["early"])
        job = first.take()
        first.leave()
        node.await_abandonment(job.id)
        second = node.take_over(first.name, [job], queues=["early"])
        following = second.take()
        self.assertEqual((first.name, second.name, following.id), ("", "", ids[1]))
        for each in (job, following):
            node.basic("Delete", lease=each.lease, last=True)
        second.leave()


if __name__ == "__main__":
    unittest.main()
