"""Copies of a node's disk, as snapshots of its machine leave them, must not take part.

    disk_copy_test.py HOLDFAST

One is started beside the running node, and an old one is put back after the node had gone on.
"""

import json
import shutil
import signal
import sys
import unittest

from tests.harness.cluster import Cluster
from tests.harness.node import Node

HOLDFAST = sys.argv.pop(1)


class DiskCopy(unittest.TestCase):
    def start_cluster(self, shards):
        self.nodes = self.enterContext(Cluster(HOLDFAST, shards=shards))
        self.original, self.copy = self.nodes[2], self.nodes.folder / "copy"
        # After its first start, a node has the members in its directory.
        self.original.settings["initial_cluster"] = None

    def refusal_of_the_copy(self, **settings):
        node = Node(HOLDFAST, node_id=3, data_dir=self.copy, **settings)
        self.addCleanup(node.close)
        self.assertEqual(node.wait(), 1, node.log_tail())
        return node.log.read_text()

    def test_a_copy_of_a_running_node_ends(self):
        self.start_cluster(shards=4)
        self.original.signal(signal.SIGSTOP)
        shutil.copytree(self.original.data, self.copy)
        self.original.signal(signal.SIGCONT)
        said = self.refusal_of_the_copy()
        self.assertIn(f"node 3 already runs at {self.original.address}", said)
        self.assertIn(f"holdfast cluster recover --unsafe --data-dir {self.copy}", said)
        # The original has not been replaced, and starts again after a crash.
        for _ in range(2):
            self.original.cli("enqueue", "mail", "job")
            self.original.kill()
            self.original.start().wait_ready()
        identity = json.loads((self.original.data / "identity.json").read_text())
        self.assertEqual(identity["incarnation"], 3)

    def test_an_old_copy_that_is_put_back_ends(self):
        # With several shards, the copy can acknowledge entries to one's new leader before another
        # shard notices it. The newest disk then lacks those entries, and is rightly refused too.
        self.start_cluster(shards=1)
        self.original.kill()
        shutil.copytree(self.original.data, self.copy)
        self.original.start().wait_ready()
        self.nodes[0].cli("bench", "enqueue", "--queues", 40, "--jobs", 400, "--seconds", 0)
        self.original.wait_ready().kill()
        said = self.refusal_of_the_copy(listen=self.original.address)
        self.assertIn("an old copy of the disk was put back", said)
        self.assertIn("holdfast cluster replace", said)
        self.assertTrue(self.nodes[0].running() and self.nodes[1].running())
        # The newest disk is still good.
        self.original.start().wait_ready()


if __name__ == "__main__":
    unittest.main()
