"""Bundles and tuning in a cluster of two versions: versions_test.py HOLDFAST RELEASED

tools/upgrade-test builds RELEASED, and runs this.
"""

import os
import sys
import unittest

from tests.api.http.http_node import HOLDFAST
from tests.api.support.bundle import CLUSTER_FILES, files_of, take
from tests.harness.cluster import Cluster
from tests.harness.process import run

RELEASED = os.path.abspath(sys.argv.pop(1))


class TwoVersions(unittest.TestCase):
    def test_old_nodes_are_named_and_new_ones_are_served(self) -> None:
        if "support-bundle" in run(RELEASED, "--help").stdout:
            self.skipTest("that binary has support bundles")
        nodes = self.enterContext(Cluster(RELEASED, 3, shards=1))
        old, new = nodes[0], nodes[2]
        new.binary = HOLDFAST
        new.restart().wait_ready()

        bundle = take(old, binary=HOLDFAST)
        self.assertIn("status.json", bundle.files)
        self.assertNotIn("unknown", bundle.files["summary.txt"])
        self.assertIn("node 3: the node at the endpoint is too old", bundle.stderr)
        expected = CLUSTER_FILES | files_of(3)
        if "placement" not in run(RELEASED, "cluster", "--help").stdout:
            expected -= {"placement.json", "node-3/placement.json"}
        for endpoint in (new.address, nodes.endpoints):
            bundle = take(new, "--endpoint", endpoint)
            self.assertEqual(set(bundle.files), expected)
            self.assertIn("node 1: its version is too old", bundle.files["summary.txt"])

        done = new.cli("cluster", "tune", "--log-level=debug", codes=[1])
        self.assertIn("node 2: its version is too old", done.stderr)
        self.assertRegex(done.stdout, "3 +debug")
        done = new.cli("cluster", "tune", "--endpoint", old.address, codes=[1])
        self.assertIn("too old", done.stderr)


if __name__ == "__main__":
    unittest.main()
