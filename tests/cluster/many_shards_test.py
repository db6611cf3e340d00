"""A node that joins is given the states of many shards: more than are sent at once.

    many_shards_test.py HOLDFAST

A node pins eight states at a time for its followers. They stayed pinned for a minute after they had
arrived, and the other shards waited.
"""

import sys
import unittest

from tests.harness.node import Node
from tests.harness.ports import reserve_address

HOLDFAST = sys.argv.pop(1)
SHARDS = 24


def shards_that_vote(node, node_id):
    """In how many shards the node has a vote, as it says itself."""
    # 5: a shard is between two leaders; 6: a member is behind.
    view = node.ask("cluster", "status", codes=(0, 5, 6))
    for member in view["members"]:
        if int(member["node_id"]) == node_id:
            replicas = member.get("status", {}).get("replicas", [])
            return sum(1 for replica in replicas if replica.get("votes"))
    return 0


class ManyShards(unittest.TestCase):
    def test_a_node_that_joins_soon_votes_in_every_shard(self):
        first = self.enterContext(Node(HOLDFAST, shards=SHARDS))
        first.cli("bench", "enqueue", "--queues", 400, "--jobs", 400, "--seconds", 0)
        # Its last flush cuts the log, so the other node needs the state of each shard.
        first.restart().wait_ready()
        address = reserve_address()
        first.cli("cluster", "add", 2, address)
        second = Node(HOLDFAST, node_id=2, listen=address, join=first.address)
        self.addCleanup(second.close)
        # With the fault, each group of eight took a minute.
        second.wait_ready(timeout_s=60)
        second.wait_until(lambda: shards_that_vote(second, 2) == SHARDS, timeout_s=60, pause_s=0.2)


if __name__ == "__main__":
    unittest.main()
