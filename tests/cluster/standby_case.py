"""What the tests of standbys share. The first argument is the binary."""

import json
import sys
import unittest
from collections.abc import Sequence
from typing import Any

from tests.api.contract.calls import Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.regions import ANY_CODE, Regions

HOLDFAST = sys.argv.pop(1)
SKIP_AFTER_S = 5  # the lag at which a standby is no longer protected
AWAIT_STANDBYS_S = 10  # how long a starting node waits for them
FENCED = 42  # the exit code


def pass_on(node: Node, source: str, target: str) -> None:
    """Sends a follow-up from one empty queue to another. Returns when it has arrived and ended."""
    caller = Caller([node])
    caller.call("Complete", lease=caller.lease(source), follow_ups=[{"queue": target, "job": {}}])
    caller.call("Delete", leases=[caller.take(target).lease])


class StandbyCase(unittest.TestCase):
    def start(self, voters: Sequence[str] = ("east",) * 3, **settings: Any) -> Regions:
        """Starts the voters, and standby 10 in "west". Returns when it has caught up."""
        defaults = {"shards": 2, "removed_exit_code": FENCED, "min_free_bytes": "64MiB"}
        regions = self.enterContext(Regions(HOLDFAST, voters, node_class=Node,
                                            **(defaults | settings)))
        regions.add_standby(10).wait_ready()
        regions.wait_copied(10)
        # Only a disk that a voter knows can fence it.
        disk = json.loads((regions[10].data / "identity.json").read_text())["disk_id"]
        for node in regions.nodes_in("east"):
            node.wait_until(lambda node=node: disk in (node.data / "members.json").read_text(),
                            ignore=FileNotFoundError)
        return regions

    def status(self, node: Node) -> Any:
        return node.wait_until(lambda: node.ask("cluster", "status", codes=ANY_CODE))

    def ready_bodies(self, node: Node, queue: str) -> list[bytes]:
        return [job.body for job in Caller([node]).jobs(queue, v1.JOB_STATE_READY)]

    def check_is_fenced(self, node: Node) -> None:
        self.assertEqual(node.wait(), FENCED, node.log_tail())
        self.assertIn("is fenced", node.log_tail())
