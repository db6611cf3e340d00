"""Empty nodes found no cluster at an address where another cluster expects them.

    expected_nodes_test.py HOLDFAST
"""

import shutil
import sys
import unittest
from typing import Any

from tests.harness.cluster import member_settings
from tests.harness.node import Node, create_certificates
from tests.harness.ports import reserve_address
from tests.harness.process import temporary_folder

HOLDFAST = sys.argv.pop(1)


class ExpectedNodesTest(unittest.TestCase):
    def start(self, **settings: Any) -> Node:
        node = Node(HOLDFAST, shards=2, **settings)
        self.addCleanup(node.close)
        return node

    def test_founders_join_the_cluster_that_invites_them(self) -> None:
        certs = create_certificates(HOLDFAST, self.enterContext(temporary_folder()), 3)
        real = self.start(node_id=3, tls_dir=certs).wait_ready()
        founders = member_settings(2)
        for settings in founders:
            real.cli("cluster", "add", settings["node_id"], settings["listen"], "--standby")
        for node in [self.start(tls_dir=certs, **settings) for settings in founders]:
            node.wait_ready().cli("enqueue", "mail", "x")
        self.assertIn("ready: 2\n", real.cli("queue", "get", "mail").stdout)

    def test_one_invited_founder_keeps_the_others_down(self) -> None:
        real = self.start(node_id=3).wait_ready()
        first, second = member_settings(2)
        stranger = self.start(**first)
        real.cli("cluster", "add", 2, second["listen"], "--learner")
        self.start(**second).wait_ready()
        self.assertEqual(stranger.wait(), 1)
        self.assertIn("holdfast cluster add", stranger.log_tail())

    def test_node_without_join_names_the_flag(self) -> None:
        real, address = self.start().wait_ready(), reserve_address()
        real.cli("cluster", "add", 2, address)
        node = self.start(node_id=2, listen=address)
        self.assertEqual(node.wait(), 1)
        self.assertIn(f"--node-id 2 --join {real.address}", node.log_tail())
        node.settings["join"] = real.address
        node.start().wait_ready()

    def test_wiped_voters_wait_while_their_standby_lives(self) -> None:
        voters = [self.start(**settings) for settings in member_settings(2)]
        address = reserve_address()
        voters[0].wait_ready().cli("cluster", "add", 10, address, "--standby")
        standby = self.start(node_id=10, listen=address, join=voters[0].address).wait_ready()
        for node in voters:
            node.kill()
            shutil.rmtree(node.data)
        for node in voters:
            node.start()
        voters[0].wait_until(lambda: "has lost its data" in voters[0].log_tail())
        for node in (standby, *voters):
            node.kill()
        for node in [node.start() for node in voters]:
            node.wait_ready()

    def test_invitation_to_a_running_cluster_is_reported_and_stops_nothing(self) -> None:
        real, other = self.start(), self.start(node_id=2).wait_ready()
        real.wait_ready().cli("cluster", "add", 2, other.address)
        real.wait_until(lambda: f"{other.address} serves another cluster" in real.cli(
            "cluster", "status", codes=range(10)).stdout, pause_s=0.5)
        other.cli("enqueue", "mail", "x")
        real.stop()


if __name__ == "__main__":
    unittest.main()
