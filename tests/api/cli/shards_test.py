"""A queue's shard, the names of `queue spread`, and the queues of a stopped shard."""

import functools
from typing import Any

from tests.api.cli.apply_case import ApplyCase
from tests.api.manage.managed_node import ManagedNode
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.process import ProcessFailed
from tests.harness.wait import PATIENCE_S, wait_until

# With 16 shards.
MAIL_PARTS = {"mail": 15, "mail-1-6": 0, "mail-2-51": 1}


def cells(text: str) -> list[list[str]]:
    return [line.split() for line in text.splitlines()]


class ShardsTest(ApplyCase):
    def test_every_view_of_a_queue_names_the_shard_of_its_jobs(self) -> None:
        self.start(shards=16)
        for queue, shard in MAIL_PARTS.items():
            self.assertEqual(int(self.cli("enqueue", queue, "x").stdout) % 16, shard)
            self.assertIn(f"\nshard: {shard}\n", self.cli("queue", "get", queue).stdout)
            self.assertEqual(self.ask("queue", "get", queue)["shard"], shard)
            self.assertEqual(self.node.call("GetQueue", name=queue)["shard"], shard)
        self.assertEqual([(row[0], row[5]) for row in cells(self.cli("queue", "list").stdout)],
                         [("QUEUE", "SHARD"), *((q, str(s)) for q, s in MAIL_PARTS.items())])
        for order in "QUEUE_ORDER_UNSPECIFIED", "QUEUE_ORDER_NAME":
            wait_until(lambda order=order: MAIL_PARTS == {  # type: ignore[misc]
                queue["name"]: queue["shard"]
                for queue in self.node.call("ListQueues", order=order)["queues"]})

        before = self.node.call("UpdateQueue", queue={"name": "mail", "max_jobs": 5})
        self.assertEqual(self.node.call("UpdateQueue", queue=before | {"shard": 3}), before)
        self.assertEqual(before["shard"], 15)
        self.assertNotIn("shard", self.cli("export").stdout)

    def test_spread_prints_the_parts_and_changes_nothing(self) -> None:
        self.start(shards=16)
        rows = [[str(part), queue, str(shard), "1", "1"]
                for part, (queue, shard) in enumerate(MAIL_PARTS.items())]
        self.assertEqual(cells(self.cli("queue", "spread", "mail", 3).stdout),
                         [["PART", "QUEUE", "SHARD", "LEADER", "NODES"], *rows])
        self.assertEqual(self.ask("queue", "spread", "mail", 3)[1],
                         {"part": 1, "queue": "mail-1-6", "shard": 0, "leader": 1, "nodes": [1]})
        self.assertEqual(self.ask("queue", "list"), [])
        for queue, parts, text in (("mail", 17, "has only 16"), ("mail", 0, "parts"),
                                   ("mail", 65, "parts"), ("a b", 2, "not a queue's name"),
                                   ("q" * 198, 2, "shorter name")):
            self.assertIn(text, self.cli("queue", "spread", queue, parts, codes=[2]).stderr)
        self.assertEqual(self.cli("queue", "spread", "q" * 80, 1).stderr, "")
        self.assertIn("SQS", self.cli("queue", "spread", "q" * 80, 2).stderr)

        worker = {"HOLDFAST_TOKEN": self.token("worker", "work:mail*")}
        self.assertEqual(cells(self.cli("queue", "spread", "mail", 3, env=worker).stdout),
                         [["PART", "QUEUE", "SHARD"], *(row[:3] for row in rows)])

    def test_lists_name_the_queues_of_a_stopped_shard(self) -> None:
        nodes = [ManagedNode(self, shards=2, replicas=3, min_free_bytes="64MiB", **settings)
                 for settings in member_settings(6)]
        node, _, unwatched, *others = (each.wait_ready() for each in nodes)
        for shard, homes in enumerate(("1,2,3,4,5", "4,5,6")):
            # A new cluster rejects this until it has made its first placement.
            place = ("cluster", "place", shard, homes, "--wait", "--wait-timeout", PATIENCE_S)
            wait_until(functools.partial(node.cli, *place), ignore=ProcessFailed)
        # "mail" is in shard 1. The other queue has more trouble while both serve.
        node.add_failed("mail-1-2", 3)
        node.cli("enqueue", "mail", "x")

        def ranked() -> list[Any]:
            return [(queue["name"], queue["counts"]["ready"], queue.get("stopped", False))
                    for queue in node.ask("queue", "list", "--order", "trouble", codes=[0, 4])]

        wait_until(lambda: ranked() == [("mail-1-2", 0, False), ("mail", 1, False)])
        stopped = [("mail", 1, True), ("mail-1-2", 0, False)]
        others[0].kill()
        others[1].kill()
        wait_until(lambda: ranked() == stopped)
        self.assertRegex(node.run("queue list --order trouble"), r"\nmail +1 +0 +0 +0 +1  stopped")
        listed = node.cli("queue", "list", codes=[4])
        self.assertEqual([row[0] for row in cells(listed.stdout)], ["QUEUE", "mail-1-2"])
        self.assertIn("stopped queues: mail. ", listed.stderr)
        self.assertNotIn("cannot name", listed.stderr)
        page = node.call("ListQueues", order="QUEUE_ORDER_BURIED", prefix="mail-")
        self.assertEqual((page["stopped_shards"], page["stopped_queues"]), ([1], "0"))

        others[2].kill()
        wait_until(lambda: node.cli("queue", "list", "--order=name", codes=[0, 4]).returncode == 4)
        self.assertEqual(ranked(), stopped, "the node remembers what it saw")
        errors = unwatched.run("queue list", 4)
        self.assertIn("no replica of shard 1 responds", errors)
        self.assertNotIn("stopped queues: ", errors)


if __name__ == "__main__":
    overlap.main()
