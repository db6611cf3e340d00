"""A forced recovery never replaces a shard that is alive.

    recovery_guard_test.py HOLDFAST [CLASS]
"""

import json
import os
import sys
import unittest
from typing import Any

from tests.backup.lab import Lab, Server
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
SHARDS = 4
JOBS = 3


def recover(node: Node, *flags: object, code: int = 0) -> Any:
    return run(BINARY, "cluster", "recover", "--data-dir", node.data, *flags, codes=(code,))


def dry_run(node: Node, *flags: object) -> Any:
    return json.loads(recover(node, "--dry-run", "--format", "json", *flags).stdout)


def await_log(node: Node, text: str) -> None:
    node.wait_until(lambda: text in node.log.read_text(errors="replace"), text)


def warnings_of(node: Node) -> str:
    return node.cli("cluster", "status", codes=range(11)).stdout


class Placed(unittest.TestCase):
    """Four nodes. Node 4 lacks the shards 0 and 1, and node 1 the shards 2 and 3."""

    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))
        self.nodes = self.lab.cluster(4, "--shards", str(SHARDS), "--replicas", "3")
        first = self.nodes[0]
        wait_until(lambda: first.ask("cluster", "placement")["placed"])
        for shard in range(SHARDS):
            first.cli("cluster", "place", shard, "1,2,3" if shard < 2 else "2,3,4")
        first.cli("cluster", "placement", "--wait", "--wait-timeout", PATIENCE_S)
        self.lab.back_up(first, "backup")
        self.backup = self.lab.folder / "backup"
        self.queues: dict[int, str] = {}
        for name in (f"queue{number}" for number in range(100)):
            (job,) = first.enqueue(name, {})
            if self.queues.setdefault(job % SHARDS, name) == name:
                first.enqueue(name, *[{}] * (JOBS - 1))
            else:
                first.cli("queue", "delete", name, "--yes")
            if len(self.queues) == SHARDS:
                break

    def stop_all(self) -> None:
        self.nodes[3].stop()  # --empty needs a shard that it has flushed
        for node in self.nodes[:3]:
            node.kill()

    def expect_jobs(self, node: Server, *shards: int) -> None:
        for shard in shards:
            self.assertEqual(node.ask("queue", "show", self.queues[shard], "--timeout",
                                      PATIENCE_S)["counts"]["ready"], JOBS)


class Command(Placed):
    def test_command_refuses_a_shard_that_serves(self) -> None:
        first, _, third, fourth = self.nodes
        fourth.wait_until(lambda: len(list(fourth.contents(self.queues[2], True))) > JOBS)
        fourth.kill()  # so its jobs are only in the log
        for flags in (("1", "--empty"), ("1", "--backup", self.backup), ("2",)):
            self.assertRegex(recover(fourth, "--unsafe", "--shard", *flags, code=1).stderr,
                             f"nothing was changed: shard {flags[0]} has a majority")

        def stakes(shard: int) -> Any:
            shown = dry_run(fourth, "--shard", shard)
            return (shown["has_majority"], shown.get("counted_on"),
                    [(queue["name"], queue["ready"]) for queue in shown.get("queues", [])],
                    {copy["node_id"]: copy["state"] for copy in shown["copies"]})

        # Another node counts from a sample, which may be a moment old.
        wait_until(lambda: stakes(1) == (True, 1, [(self.queues[1], JOBS)],
                                         dict.fromkeys((1, 2, 3), "running")))
        # Now shard 2 has no leader, but only because the operator has stopped node 4.
        third.kill()
        self.assertEqual(stakes(2), (True, 4, [(self.queues[2], JOBS)],
                                     {2: "running", 3: "no response", 4: "this node"}))
        self.assertIn("majority on nodes 2 and 4",
                      recover(fourth, "--unsafe", "--shard", 2, code=1).stderr)
        fourth.start().wait_ready()
        self.expect_jobs(first, *range(SHARDS))


class Start(Placed):
    def test_start_discards_recoveries_of_shards_that_have_a_majority(self) -> None:
        first, second, _, fourth = self.nodes
        self.stop_all()
        for flags in (("1", "--empty"), ("2", "--backup", self.backup), ("3",)):
            self.assertIn("no other node responded",
                          recover(fourth, "--unsafe", "--shard", *flags).stderr)
        # A node that is cut off waits, also in a second start.
        await_log(fourth.start(), "reaches neither most members nor shard 0")
        fourth.restart()
        # Node 3 stays down, so the shards 2 and 3 need the old replicas of node 4.
        for node in [first.start(), second.start(), fourth]:
            node.wait_ready()
        self.expect_jobs(first, *range(SHARDS))
        self.assertFalse((fourth.data / "prepared").exists())
        warnings = warnings_of(first)
        for shard in (1, 2, 3):
            self.assertIn(f"recovery of shard {shard} was refused", warnings)

    def test_start_discards_a_recovery_if_a_better_copy_has_returned(self) -> None:
        first, second, _, fourth = self.nodes
        self.stop_all()
        recover(fourth, "--unsafe", "--shard", 0, "--backup", self.backup, "--grace", 0)
        first.start().ports()
        await_log(fourth.start(), "because node 1 has newer data of shard 0")
        self.expect_jobs(second.start().wait_ready(), 0)


class LaterStart(Placed):
    def test_recovery_is_void_once_a_version_that_ignores_it_has_served(self) -> None:
        fourth = self.nodes[3]
        self.stop_all()
        recover(fourth, "--unsafe", "--shard", 2, "--empty")
        prepared, hidden = fourth.data / "prepared", self.lab.folder / "hidden"
        prepared.rename(hidden)
        fourth.start().ports()
        fourth.kill()
        hidden.rename(prepared)
        await_log(fourth.start(), "has been started since it was prepared")
        self.nodes[1].start()
        self.nodes[0].start().wait_ready()
        self.expect_jobs(self.nodes[0], 2)

    def test_node_stays_out_if_the_majority_returns_before_its_recovery_is_known(self) -> None:
        first, second, third, fourth = self.nodes
        fourth.stop()
        for node in (second, third):
            node.kill()
        flags = ("--unsafe", "--shard", 0, "--empty", "--grace", 0)
        self.assertIn("node 1 has newer data of shard 0", recover(fourth, *flags, code=1).stderr)
        recover(fourth, *flags, "--force")
        # The node installs the recovery, and then fails to start.
        settings = dict(fourth.settings)
        fourth.settings |= {"initial_cluster": None, "sync": "interval:10"}
        self.assertEqual(fourth.start().wait(), 1)
        self.assertIn("only voter of shard 0", fourth.log_tail())
        fourth.settings = settings
        for node in [second.start(), third.start()]:
            node.wait_ready()
        await_log(fourth.start(), "the earlier generation of shard 0 has a majority")
        self.expect_jobs(first, 0)


class Whole(unittest.TestCase):
    def test_whole_node_beside_a_majority_needs_force(self) -> None:
        with Cluster(BINARY, 3, "--shards", 2, "--replicas", 3, tls=True) as cluster:
            first, _, third = cluster
            first.cli("cluster", "placement", "--wait", "--wait-timeout", PATIENCE_S)
            first.cli("enqueue", "mail", "body")
            wait_until(lambda: third.ask("queue", "list", "--stale"))
            third.stop()
            tls = ("--tls-dir", cluster.folder / "tls")
            recover(third, "--unsafe", "--shard", 1, *tls, code=1)
            self.assertIn("nodes 1 and 2 rejected the handshake",
                          recover(third, "--unsafe", "--shard", 1, code=1).stderr)
            shown = dry_run(third, *tls)
            self.assertEqual([(queue["name"], queue["ready"]) for queue in shown["queues"]],
                             [("mail", 1)])
            self.assertIn("add --shard", recover(third, "--unsafe", *tls, code=1).stderr)
            self.assertIn("still has a majority for shards 0 and 1",
                          recover(third, "--unsafe", "--force", *tls).stderr)
            self.assertEqual(first.ask("queue", "show", "mail")["counts"]["ready"], 1)


if __name__ == "__main__":
    overlap.main()
