"""The commands that show and steer placement, on real nodes and with an operator's mistakes."""

import json
import re
import sys
import unittest
import urllib.request

from tests.harness import overlap, ports
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = sys.argv.pop(1)
WAIT = ("--wait", "--wait-timeout", PATIENCE_S)
SHARDS = 4
# A move needs six reserves free.
SETTINGS = {"listen_http": "127.0.0.1:0", "min_free_bytes": "64MiB"}


class PlacementCommandsTest(unittest.TestCase):
    def refused(self, node, code, text, *arguments):
        done = node.cli("cluster", *arguments, codes=[code])
        self.assertIn(text, done.stderr, arguments)

    def test_mistakes_are_explained_and_change_nothing(self):
        node = self.enterContext(Node(BINARY, shards=SHARDS))
        before = node.ask("cluster", "placement", *WAIT)
        self.assertEqual((before["placed"], before["settings"]["replicas"]), (False, 0))
        for code, text, *arguments in [
            (2, "--replicas, --repair-after or --balance", "set"),
            (2, "--replicas", "set", "--replicas", "4"),
            (2, "--balance", "set", "--balance", "maybe"),
            (2, "--wait", "set", "--replicas", "3", "--dry-run", "--wait"),
            (2, "--wait", "placement", "--wait-timeout", "1s"),
            (1, "repair_after", "set", "--repair-after", "0"),
            (2, "holdfast serve --zone", "add", "2", "127.0.0.1:1", "--zone", "a"),
            (1, "node 9", "drain", "9"),
            (2, "'node-1' is not a node's id", "drain", "node-1"),
            (2, "'0' is not a node's id", "remove", "0"),
            (2, "no command 'cluster undrain'", "undrain", "1"),
            (1, "--replicas", "drain", "1"),
            (2, "1,4,7", "place", "1", "1,,x"),
            (1, "99", "place", "99", "1"),
            (2, "node 9 is not a member", "can-stop", "9"),
            (1, "node 1 cannot stop now", "can-stop", "1"),
            (10, "timed out", "can-stop", "1", "--wait", "--wait-timeout", "0"),
            (10, "timed out", "can-stop", "1", "--wait", "1ms"),
            (2, "node 9 is not a member", "can-stop", "--wait", "9"),
        ]:
            self.refused(node, code, text, *arguments)
        self.assertEqual(node.ask("cluster", "placement")["version"], before["version"])
        for flag, value in [("--repair-after", "1m"), ("--balance", "off")]:
            done = run(BINARY, "serve", "--check", f"{flag}={value}", codes=[2])
            self.assertIn(f"holdfast cluster set {flag}\n", done.stderr)

    def test_an_operator_grows_drains_pins_and_stops_nodes(self):
        cluster = self.enterContext(Cluster(BINARY, 3, shards=SHARDS, **SETTINGS))
        first = cluster[0]
        for queue in range(8):
            first.cli("enqueue", f"q{queue}", "body")
        address = ports.reserve_address()
        self.assertIn("cluster set --replicas 3", first.cli("cluster", "add", 4, address).stdout)
        fourth = self.enterContext(Node(BINARY, node_id=4, listen=address, join=first.address,
                                        zone="far", replicas=5, **SETTINGS))
        self.assertEqual(replicas_warnings(fourth), [("all", "5")])
        first.cli("cluster", "placement", *WAIT)

        # Without a number of replicas, the status takes no survey.
        self.assertNotRegex(first.cli("cluster", "status", codes=range(11)).stdout,
                            "can stop|cannot stop")
        dry = fourth.cli("cluster", "set", "--replicas", 3, "--dry-run").stdout
        self.assertIn("survives one failure per shard", dry)
        self.assertIn("nothing was changed", dry)
        self.assertFalse(first.ask("cluster", "placement")["placed"])
        view = fourth.ask("cluster", "set", "--replicas", 3, *WAIT)["placement"]
        self.assertEqual([len(shard["voters"]) for shard in view["shards"]], [3] * SHARDS)
        self.assertEqual(sum(node["copies"] for node in view["nodes"]), 3 * SHARDS)
        self.assertRegex(first.cli("cluster", "placement").stdout, r"\nfar +4 +voter +yes ")
        self.assertIn("any one node can stop", first.cli("cluster", "status").stdout)

        view = first.ask("cluster", "place", 1, "3,1,2", *WAIT)["placement"]
        self.assertEqual(view["shards"][1]["voters"], [1, 2, 3])
        self.refused(first, 1, "does not vote in shard 1", "transfer", 4, "--shard", 1)
        # A node without the shard passes a transfer on. The balancer makes one of them at most.
        for leader in (1, 2, 3):
            wait_until(lambda leader=leader: fourth.ask(
                "cluster", "transfer", leader, "--shard", 1)["leaders"][1] == leader)
        first.cli("cluster", "place", 1, "any", *WAIT)

        moves = first.ask("cluster", "drain", 4, "--dry-run")["moves"]
        self.assertEqual({move["cause"] for move in moves if move["from_nodes"] == [4]}, {"drain"})
        drained = first.ask("cluster", "drain", 4, *WAIT)["placement"]["nodes"][3]
        self.assertEqual((drained["draining"], drained["copies"]), (True, 0))
        self.assertIn("holdfast_placement_draining 1\n", get(fourth, "/metrics"))
        self.assertTrue(json.loads(get(fourth, "/v1/Placement/GetPlacement"))["placed"])
        self.refused(first, 1, "node 3", "drain", 3)

        self.assertEqual(first.cli("cluster", "can-stop", 2).stdout, "node 2 can stop\n")
        cluster[1].kill()
        wait_until(lambda: not first.ask("cluster", "can-stop", 3, codes=[0, 1])["can_stop"])
        self.refused(first, 1, "majority", "can-stop", 3)
        first.cli("cluster", "can-stop", 4, *WAIT)
        endangered = f'holdfast_placement_shards{{safety="endangered"}} {SHARDS}\n'
        wait_until(lambda: any(endangered in get(node, "/metrics") for node in (first, cluster[2])))
        self.assertIn("endangered", first.cli("cluster", "placement").stdout)
        self.assertIn("node 4 is empty\n", first.cli("cluster", "drain", 4, *WAIT).stdout)

        mistyped = first.cli("cluster", "remove", 9)
        self.assertIn("node 9 is not a member now", mistyped.stdout)
        self.assertIn("there is nothing to remove", mistyped.stderr)
        removal = first.cli("cluster", "remove", 2, "--yes").stdout
        self.assertIn("node 2 leaves once its shards have moved", removal)
        self.assertNotIn("will have only", removal)
        self.assertIn("will have only 2", first.cli("cluster", "remove", 4, "--yes").stdout)

    def test_a_replicas_flag_that_differs_from_the_cluster_gets_one_warning(self):
        node = self.enterContext(Node(BINARY, shards=1, replicas=3))
        for replicas in (3, None, "all"):
            self.assertEqual(replicas_warnings(node), [])
            node.settings["replicas"] = replicas
            node.restart().wait_ready()
        self.assertEqual(replicas_warnings(node), [("3", "all")])


def replicas_warnings(node):
    """For each warning in the log: the cluster's setting, and the flag."""
    return re.findall(r"this one has (\w+)\. .* holdfast cluster set --replicas (\w+)",
                      node.log.read_text())


def get(node, path):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{node.ports()['http']}{path}", timeout=PATIENCE_S) as response:
        return response.read().decode()


if __name__ == "__main__":
    overlap.main()
