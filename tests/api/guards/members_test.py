"""An operator's mistakes with the members of a cluster, and what it says afterwards."""

import unittest
from typing import Any

from tests.api.guards.terminal import type_line
from tests.api.http.http_node import HOLDFAST
from tests.api.manage.managed_node import start_level_9
from tests.harness import overlap, ports
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S, wait_until

WAIT = ("--wait", "--wait-timeout", PATIENCE_S)
ANY_CODE = range(256)
QUESTION = "permanently? [y/N]"


def states(node: Node) -> dict[int, str]:
    return {each["node_id"]: each["state"] for each in node.ask("cluster", "placement")["nodes"]}


def await_members(node: Node, *members: int) -> None:
    wait_until(lambda: states(node) == dict.fromkeys(members, "voter"))


def await_down(node: Node, *numbers: int) -> None:
    wait_until(lambda: not any(each["up"] for each in node.ask("cluster", "placement")["nodes"]
                               if each["node_id"] in numbers))


class MembersTest(unittest.TestCase):
    def start(self, size: int, **settings: Any) -> Cluster:
        # A move needs six reserves free.
        cluster = self.enterContext(
            Cluster(HOLDFAST, size, shards=2, min_free_bytes="64MiB", **settings))
        cluster[0].cli("cluster", "placement", *WAIT)
        return cluster

    def assert_declined(self, node: Node, removed: int, risk: str) -> None:
        before = states(node)
        self.assertRegex(node.cli("cluster", "remove", removed, "--dry-run").stdout,
                         f"\nrisk: {risk}.*\ndry run: nothing was changed\n$")
        done = type_line(node, f"cluster remove {removed}")
        self.assertEqual(done.returncode, 1, done)
        self.assertRegex(done.stderr, f"warning: {risk}")
        self.assertIn(QUESTION, done.stderr)
        self.assertRegex(node.cli("cluster", "remove", removed, codes=[1]).stderr,
                         f"(?s)warning: {risk}.*Add --yes to remove node {removed}")
        self.assertEqual(states(node), before)

    def test_removal_before_the_replacement_asks_and_is_never_called_safe(self) -> None:
        first = self.start(3, replicas=3)[0]
        self.assert_declined(first, 3, "without node 3, each shard would have only 2 replicas")
        self.assertEqual(type_line(first, "cluster remove 3", "y").returncode, 0)
        await_members(first, 1, 2)
        self.assertIn("would lose all jobs", first.cli("cluster", "remove", 2, "--yes").stderr)
        await_members(first, 1)
        # A script that runs twice changes nothing, so it needs no answer.
        first.cli("cluster", "remove", 2)

        text = first.cli("cluster", "placement", *WAIT).stdout
        self.assertIn("shards 0, 1: endangered, because 2 replicas are missing", text)
        self.assertIn("settled, but not safe: 2 of 2 shards", text)
        status = first.cli("cluster", "status", codes=[6])
        self.assertIn("shards 0, 1: fewer than 3 replicas", status.stdout)
        self.assertIn("2 of 2 shards have fewer than 3 replicas", status.stderr)
        for flags in "", "--dry-run":
            done = type_line(first, f"cluster remove 1 {flags}", "y")
            self.assertEqual(done.returncode, 1)
            self.assertIn("only voter", done.stderr)
            self.assertNotIn(QUESTION, done.stderr)

    def test_removal_asks_below_three_nodes_that_keep_everything(self) -> None:
        first = self.start(3)[0]
        self.assertEqual(type_line(first, "cluster remove 9").returncode, 0)
        for node, left in (3, "2 replicas"), (2, "1 replica"):
            self.assert_declined(first, node, f"without node {node}, .* only {left}")
            done = type_line(first, f"cluster remove {node} --yes")
            self.assertEqual(done.returncode, 0, done)
            self.assertNotIn(QUESTION, done.stderr)
            await_members(first, *range(1, node))
            first.cli("cluster", "placement", *WAIT)

    def test_removal_of_a_node_that_a_stopped_shard_needs_asks(self) -> None:
        cluster = self.start(4, replicas=3)
        first = cluster[0]
        queue = next(f"q{n}" for n in range(100)
                     if int(first.cli("enqueue", f"q{n}", "kept").stdout) % 2 == 1)
        first.cli("cluster", "place", 0, "1,2,3")
        first.cli("cluster", "place", 1, "2,3,4", *WAIT)
        plan = first.ask("cluster", "remove", 4, "--dry-run")
        self.assertEqual(([move["to_nodes"] for move in plan["moves"]], plan["risks"]), ([[1]], []))
        cluster[2].kill()
        cluster[3].kill()
        await_down(first, 3, 4)

        steps = r"Start at least 1 of nodes 3 and 4\. .* recover it from node 2 "
        text = first.cli("cluster", "placement").stdout
        self.assertRegex(text, f"shard 1: it has lost its majority, .*{steps}")
        self.assertNotIn("is rebuilt elsewhere in", text)
        wait_until(lambda: first.cli("cluster", "status", codes=ANY_CODE).returncode == 5)
        self.assertRegex(first.cli("cluster", "status", codes=[5]).stdout, steps)
        wait_until(lambda: "stays stopped until a majority is back" in first.cli(
            "enqueue", queue, "x", "--timeout", "1s", codes=[4]).stderr)
        refusal = first.cli("cluster", "replace", 4, codes=[1]).stderr
        self.assertIn("would have no majority", refusal)
        for advice in text, refusal:
            self.assertRegex(advice, r"cluster recover --dry-run --shard \d+ --data-dir DIR")
        self.assert_declined(first, 4, "shard 1 has lost its majority and needs node 4")

        # The warning says to keep the disk, because it can still bring the shard back.
        first.cli("cluster", "remove", 4, "--yes")
        cluster[3].start()
        job = wait_until(lambda: first.ask("peek", queue, codes=ANY_CODE))
        self.assertEqual(job["body"], "kept")

    def test_first_node_with_three_replicas_settles_but_is_not_safe(self) -> None:
        node = self.enterContext(Node(HOLDFAST, shards=1, replicas=3))
        (shard,) = node.ask("cluster", "placement", *WAIT)["shards"]
        self.assertEqual((shard["safety"], shard["missing_replicas"]), ("endangered", 2))
        self.assertIn("fewer than 3 replicas", node.cli("cluster", "status").stdout)

    def test_old_level_stays_while_a_member_is_down(self) -> None:
        first = start_level_9(self)
        address = ports.reserve_address()
        first.cli("cluster", "add", 2, address, "--learner")
        self.enterContext(Node(HOLDFAST, node_id=2, listen=address, join=first.address)).kill()
        self.assertIn("node 2 does not answer", first.cli("cluster", "upgrade", codes=[1]).stderr)
        self.assertEqual(first.ask("cluster", "status", codes=ANY_CODE)["feature_level"], 9)

    def test_mistyped_address_costs_no_quorum_and_can_be_corrected(self) -> None:
        cluster = self.start(3)
        first = cluster[0]
        self.assertIn("already the address of node 2",
                      first.cli("cluster", "move", 3, cluster[1].address, codes=[1]).stderr)
        wrong = ports.reserve_address()
        self.assertEqual(type_line(first, f"cluster move 3 {wrong}").returncode, 0)
        first.cli("enqueue", "q", "x")
        # A second wrong address would cost the quorum that its correction needs.
        wait_until(lambda: not first.ask("cluster", "status", codes=ANY_CODE)
                   ["members"][2]["connected"])
        second = type_line(first, f"cluster move 2 {ports.reserve_address()}")
        self.assertRegex(second.stderr, r"a quorum needs node 2.*\n.*\[y/N\] .*nothing was changed")
        first.cli("cluster", "move", 3, cluster[2].address)
        first.cli("cluster", "placement", *WAIT)

    def test_script_cannot_move_one_of_two_voters(self) -> None:
        first, second = self.start(2)
        self.assertIn("Add --yes",
                      first.cli("cluster", "move", 2, ports.reserve_address(), codes=[1]).stderr)
        self.assertEqual(first.ask("cluster", "status")["members"][1]["address"], second.address)

    def test_script_cannot_move_a_node_that_a_majority_needs(self) -> None:
        for settings, confirmation in (({}, "--yes"), ({"replicas": 3}, "")):
            with self.subTest(settings):
                first, second, third = self.start(3, **settings)
                third.stop()
                await_down(first, 3)
                address = ports.reserve_address()
                self.assertRegex(first.cli("cluster", "move", 2, address, codes=[1]).stderr,
                                 "a quorum needs node 2.*\n.*Add --yes to move node 2")
                first.cli("enqueue", "q", "x")
                for harmless in (2, second.address), (3, ports.reserve_address()):
                    self.assertEqual(first.cli("cluster", "move", *harmless).stderr, "")

                done = type_line(first, f"cluster move 2 {address} {confirmation}", "y")
                self.assertIn("warning: a quorum needs node 2", done.stderr)
                self.assertEqual(done.returncode, 0, done)


if __name__ == "__main__":
    overlap.main()
