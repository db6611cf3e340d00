"""Push queues and IronMQ's API in a cluster of two versions: versions_test.py HOLDFAST RELEASED

RELEASED is a binary of feature level 5. tools/upgrade-test builds one and runs this.
"""

import os
import sys
import unittest

from tests.api.push.receiver import Receiver
from tests.compat.iron.iron_node import HOLDFAST, SETTINGS, Api
from tests.harness.cluster import Cluster
from tests.harness.wait import wait_until

RELEASED = os.path.abspath(sys.argv[2])
TOO_LOW = "feature level 6.*(cluster upgrade|start a newer version)"
ANY_CODE = range(256)


def upgrade(node):
    node.binary = HOLDFAST
    node.settings |= SETTINGS | {"shards": 1}
    return node.restart().wait_ready()


class TwoVersions(unittest.TestCase):
    def test_refusals_are_clear_and_old_jobs_are_pushed_after_the_upgrade(self):
        nodes = self.enterContext(Cluster(RELEASED, 3, shards=1))
        if nodes[0].ask("cluster", "status", codes=ANY_CODE).get("feature_level") != 5:
            self.skipTest("that binary is not of feature level 5")
        new, old, receiver = upgrade(nodes[0]), nodes[1], Receiver(self)
        api, subscribe = Api(new), ("queue", "set", "q", "--push", receiver.url())
        old.cli("enqueue", "q", "old job")
        old.cli("enqueue", "p.q", "old message")
        for leader in (1, 2):
            wait_until(lambda leader=leader: new.cli("cluster", "transfer", leader),
                       ignore=AssertionError)
            self.assertRegex(new.cli(*subscribe, codes=[1]).stderr, TOO_LOW)
            self.assertFalse(new.ask("push", "show", "q")["pushes"])
            for method, path in (("PUT", "/q"), ("POST", "/new/webhook")):
                status, text = api.send(method, path, {}).said
                self.assertEqual(status, 409, text)
                self.assertRegex(text, TOO_LOW)
        self.assertIn("upgrade", new.cli("--endpoint", old.address, *subscribe, codes=[1]).stderr)

        for node in nodes.nodes[1:]:
            upgrade(node)
        wait_until(lambda: new.cli("cluster", "upgrade"), ignore=AssertionError)
        old.cli(*subscribe)
        self.assertEqual(receiver.wait_for(1)[0].body, b"old job")
        self.assertEqual(api.send("GET", "/new").status, 404)
        message = api.take("q")
        self.assertEqual((message["body"], api.settle("q", message).status), ("old message", 200))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
