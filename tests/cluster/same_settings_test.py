"""Nodes keep one set of settings for their whole life, and never form a second cluster."""

import shutil
import sys
import unittest

from tests.harness import ports
from tests.harness.node import Node, create_certificates
from tests.harness.process import run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = sys.argv.pop(1)
WAIT = ("--wait", "--wait-timeout", PATIENCE_S)
QUEUES = [f"q{number}" for number in range(6)]


class SameSettingsTest(unittest.TestCase):
    def setUp(self):
        self.pattern = f"127.0.0.1{{}}:{ports.reserve_port()}"
        self.backup = self.enterContext(temporary_folder()) + "/backup"

    def start(self, number, **settings):
        address = self.pattern.format
        node = Node(BINARY, **{
            "node_id": number, "listen": address(number), "advertise": address(number),
            "initial_cluster": ",".join(f"{each}={address(each)}" for each in (1, 2, 3)),
            "join": address(4), "rejoin": "yes", "replicas": 3, "shards": 4,
            "min_free_bytes": "64MiB"} | settings)
        self.addCleanup(node.close)
        return node

    def found(self, **settings):
        nodes = [self.start(number, **settings) for number in (1, 2, 3)]
        for node in nodes:
            node.wait_ready()
        for queue in QUEUES:
            nodes[0].cli("enqueue", queue, f"body of {queue}")
        wait_until(lambda: nodes[0].ask("cluster", "placement", *WAIT)["placed"])
        return nodes

    def resize(self, node, size, *flags):
        done = node.ask("cluster", "resize", size, "--address", self.pattern, *flags)
        return done["added"], done["removed"]

    def assert_has_the_jobs(self, node):
        node.wait_ready()
        for queue in QUEUES:
            self.assertIn(f"body of {queue}", node.cli("peek", queue).stdout)

    def assert_waits(self, node, text):
        node.wait_until(lambda: text in node.log.read_text(), text)
        self.assertFalse((node.data / "ports.json").exists())

    def assert_exits(self, node, text):
        self.assertEqual(node.wait(), 1)
        self.assertIn(text, node.log_tail())

    def restore(self, node, *flags):
        run(BINARY, "backup", "restore", self.backup, "--data-dir", wipe(node).data,
            "--node-id", node.settings["node_id"], *flags)
        return node

    def test_every_founder_replaces_its_disk_with_the_list_alone(self):
        nodes = self.found(rejoin=None, join=None, advertise=None)
        for number, node in enumerate(nodes, 1):
            other = nodes[number % 3]
            self.assert_exits(wipe(node).start(), f"holdfast cluster replace {number}")
            wait_until(lambda n=number, o=other: o.cli(
                "cluster", "replace", n, codes=[0, 1]).returncode == 0)
            self.assert_has_the_jobs(node.start())
            other.cli("cluster", "placement", *WAIT)

    def test_the_cluster_grows_shrinks_and_grows_on_kept_disks(self):
        first, second, third = self.found()
        fourth, fifth = self.start(4), self.start(5, listen=None)
        self.assert_waits(fourth, "holdfast cluster add")
        fourth.restart()
        self.assertIn("--address", first.cli("cluster", "resize", 5, codes=[2]).stderr)
        self.assertEqual(self.resize(first, 5, "--dry-run"), ([4, 5], []))
        self.assertEqual(self.resize(first, 5, *WAIT), ([4, 5], []))
        self.assertEqual(self.resize(first, 6), ([6], []))
        self.assertIn("need 3 nodes", first.cli("cluster", "resize", 2, codes=[1]).stderr)
        third.kill()
        wait_until(lambda: not first.ask("cluster", "placement")["nodes"][2]["up"])
        self.assertIn("node 3 is to stay", first.cli("cluster", "resize", 3, codes=[1]).stderr)
        third.start().wait_ready()
        wait_until(lambda: first.ask("cluster", "placement")["nodes"][2]["up"])

        # One interrupted run is undone, and one is repeated. Node 5 misses its removal.
        first.cli("cluster", "resize", 3, "--wait-timeout", 0, codes=[10])
        wait_until(lambda: "node 5 stays drained" in first.cli("cluster", "resize", 6).stderr)
        self.resize(first, 5, "--undo-drains", *WAIT)
        self.assertEqual(first.cli("cluster", "resize", 5).stderr, "")
        first.cli("cluster", "resize", 3, "--wait-timeout", 0, codes=[10])
        fifth.stop()
        self.assertEqual(self.resize(first, 3, *WAIT), ([], [4, 5]))
        self.assertEqual(self.resize(first, 3), ([], []))
        self.assert_exits(fourth, "was removed")
        self.assertEqual(self.resize(first, 5), ([4, 5], []))
        self.assert_exits(fifth.start(), "can no longer use this data directory")
        for node in (fourth.start(), fifth.start()):
            self.assert_has_the_jobs(node)
            self.assertTrue((node.folder / "data.removed/identity.json").exists())
        view = first.ask("cluster", "placement", *WAIT)
        self.assertTrue(all(node["copies"] > 0 for node in view["nodes"]), view)

        # Node 4 still has jobs, so the founders must not start again from nothing.
        for node in [wipe(first), wipe(second), wipe(third)]:
            node.start()
        for node in (first, second, third):
            self.assert_waits(node, "join: waiting")
        for node in (first, second, third, fourth):
            node.kill()
        for node in (first, second, third):
            self.assert_waits(node.start(), "founds none")

    def test_resize_names_its_obstacle_and_removes_stopped_nodes_first(self):
        first, _, _ = self.found()
        self.start(4)
        fifth = self.start(5)
        first.cli("cluster", "add", 5, self.pattern.format(5))
        fifth.wait_ready()
        refusal = first.cli("cluster", "resize", 4, "--address", self.pattern, codes=[1]).stderr
        self.assertIn("holdfast cluster add 4", refusal)
        self.resize(first, 5, *WAIT)
        fifth.stop()
        wait_until(lambda: not first.ask("cluster", "placement")["nodes"][4]["up"])
        first.cli("cluster", "set", "--replicas", 5)
        wait_until(lambda: first.ask("cluster", "placement")["settings"]["replicas"] == 5)
        self.assertIn("set --replicas 3", first.cli("cluster", "resize", 3, codes=[1]).stderr)

        # This change cannot end without node 5. Until then, the cluster refuses drains.
        first.cli("cluster", "set", "--replicas", "all")
        wait_until(lambda: first.ask("cluster", "placement")["settings"]["replicas"] != 5)
        self.assertEqual(self.resize(first, 3, *WAIT), ([], [4, 5]))
        self.assert_has_the_jobs(first)

    def test_existing_overrides_rejoin(self):
        """The package's unit sets --existing after the first start. With --rejoin, that failed."""
        first, _, third = self.found(join=None)
        third.settings["existing"] = "yes"
        self.assert_has_the_jobs(third.restart())
        first.cli("cluster", "remove", 3, "--yes")
        self.assert_exits(third, "was removed")
        self.assert_exits(third.start(), "holdfast exits")
        self.assertTrue((third.data / "identity.json").exists())
        self.assert_exits(wipe(third).start(), "Is the disk mounted?")

    def test_a_later_node_with_tls_and_tokens_prevents_a_second_cluster(self):
        folder = self.enterContext(temporary_folder())
        secure = {"tls_dir": create_certificates(BINARY, folder, 4), "auth": "required"}
        self.start(4, initial_cluster=None, join=None, rejoin=None, **secure).ports()
        for node in [self.start(number, **secure) for number in (1, 2, 3)]:
            self.assert_waits(node, "holdfast cluster add")

    def test_restored_directories_make_exactly_one_cluster(self):
        nodes = first, second, third = self.found()
        first.cli("backup", "create", self.backup)
        together = ("--initial-cluster", first.settings["initial_cluster"])
        for flags in [(), together]:
            self.assert_exits(self.restore(third, *flags).start(), "data directory does not")

        later = self.start(4)
        self.assert_waits(later, "holdfast cluster add")
        self.assert_exits(self.restore(later).start(), "Add node 4 to --initial-cluster")

        for node in [self.restore(node, *together) for node in nodes]:
            node.start()
        self.assert_has_the_jobs(second)

        for node in [wipe(first), self.restore(second), self.restore(third)]:
            node.start()
        for node in (second, third):
            self.assert_waits(node, "a cluster by itself")
        wipe(third).start()
        self.assert_has_the_jobs(second)
        self.assert_has_the_jobs(second.restart())
        self.assertEqual(self.resize(second, 3, *WAIT), ([1, 3], []))

        # The same after the loss of a majority.
        for node in nodes:
            node.kill()
        run(BINARY, "cluster", "recover", "--unsafe", "--data-dir", third.data)
        for node in [wipe(first), wipe(second), third]:
            node.start()
        self.assertEqual(self.resize(third.wait_ready(), 3, *WAIT), ([1, 2], []))
        self.assert_has_the_jobs(first)

    def test_a_removed_founder_founds_nothing(self):
        first, second, third = self.found(join=None)
        first.cli("cluster", "remove", 3, "--yes")
        self.assert_exits(third, "was removed")
        for node in [wipe(first), wipe(second), third]:
            node.start()
        self.assert_waits(first, "node 3 waits to join an earlier cluster")

    def test_a_sole_founder_that_lost_its_disk_founds_nothing(self):
        founder = f"1={self.pattern.format(1)}"
        # Without --listen, the founder once listened for members at the default address.
        first, second, third = [
            self.start(number, initial_cluster=founder, replicas=None, listen=None)
            for number in (1, 2, 3)]
        self.resize(first.wait_ready(), 3, *WAIT)
        self.assert_waits(wipe(first).start(), "founds none")
        for node in (first, second, third):
            node.kill()
        first.log.write_text("")
        self.assert_waits(first.start(), "founds none")


def wipe(node):
    node.kill()
    shutil.rmtree(node.data)
    node.log.write_text("")
    return node


if __name__ == "__main__":
    unittest.main()
