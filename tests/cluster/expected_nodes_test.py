"""Nodes start at an address where a cluster expects them, and found no other cluster unnoticed.

    expected_nodes_test.py HOLDFAST
"""

import shutil
import sys
import unittest
from typing import Any

from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.node import Node, create_certificates
from tests.harness.ports import reserve_address
from tests.harness.process import temporary_folder

HOLDFAST = sys.argv.pop(1)


def status_of(node: Node) -> str:
    return " ".join(node.cli("cluster", "status", codes=range(10)).stdout.split())


def await_warning(node: Node, text: str) -> None:
    node.wait_until(lambda: text in status_of(node), text, pause_s=0.5)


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

    def test_both_clusters_report_founders_that_started_too_early(self) -> None:
        real = self.start(node_id=3).wait_ready()
        real.cli("enqueue", "mail", "x")
        first, second = (self.start(**settings) for settings in member_settings(2))
        first.wait_ready()
        real.cli("cluster", "add", 2, second.address, "--standby")
        await_warning(real, f"{second.address} serves another cluster. Save any jobs")
        await_warning(first, f"another cluster, at {real.address}, expects its node 2")
        first.cli("enqueue", "mail", "y")
        for node in (real, first):
            self.assertIn("ready: 1\n", node.cli("queue", "get", "mail").stdout)
        first.kill()
        self.check_remedy(real, second)

    def test_founders_without_certificates_are_reported(self) -> None:
        certs = create_certificates(HOLDFAST, self.enterContext(temporary_folder()), 3)
        real = self.start(node_id=3, tls_dir=certs).wait_ready()
        founders = member_settings(2)
        real.cli("cluster", "add", 1, founders[0]["listen"], "--standby")
        first = self.start(**founders[0])
        await_warning(real, f"{first.address} runs without TLS")
        second = self.start(**founders[1])
        await_warning(real, f"{first.address} serves another cluster, without TLS")
        second.kill()
        first.settings["tls_dir"], first.client_env = certs, real.client_env
        self.check_remedy(real, first)

    def check_remedy(self, real: Node, stray: Node) -> None:
        self.assertIn(f"--join {real.address} and without --initial-cluster", status_of(real))
        stray.kill()
        shutil.rmtree(stray.data)
        stray.settings |= {"initial_cluster": None, "join": real.address}
        stray.start().wait_ready()
        real.wait_until(lambda: "cannot join" not in status_of(real))

    def test_a_mistyped_invitation_is_reported_and_stops_nothing(self) -> None:
        real, other = self.start(), self.start().wait_ready()
        real.wait_ready().cli("cluster", "add", 2, other.address)
        await_warning(real, f"{other.address} leads to a node with another id")
        await_warning(other, "remove the node from that cluster")
        other.cli("cluster", "status")
        real.stop()
        other.wait_until(lambda: "another cluster" not in status_of(other), pause_s=0.5)
        other.cli("enqueue", "mail", "x")

    def test_a_node_that_missed_its_move_advertises_the_new_address(self) -> None:
        nodes = [self.start(**settings) for settings in member_settings(3)]
        first, _, moved = (node.wait_ready() for node in nodes)
        moved.stop()
        moved.settings |= {"initial_cluster": None, "listen": reserve_address()}
        first.cli("cluster", "move", 3, moved.address)
        moved.start().wait_ready().stop()
        # In the wrong order, the node can only ask for a restart.
        moved.settings["listen"] = reserve_address()
        moved.start().ports()
        first.cli("cluster", "move", 3, moved.address)
        moved.wait_until(lambda: f"to {moved.address}: restart it" in moved.log_tail())
        moved.restart().wait_ready()


if __name__ == "__main__":
    overlap.main()
