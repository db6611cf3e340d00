"""The metrics, problems and log events of a standby that joins, hangs, returns, dies and leaves."""

import signal
import time
import unittest

from tests.api.manage.managed_node import ManagedNode
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.ports import reserve_address
from tests.harness.process import ProcessFailed
from tests.harness.wait import wait_until

LAG = 'holdfast_standby_lag_seconds{member="10"}'
PROTECTED = 'holdfast_standby_protected{member="10"}'
SETTINGS = {"log_format": "json", "min_free_bytes": "64MiB"}
ABOUT_REDUNDANCY = {"no_leader", "member_lost", "last_replica", "replicas_missing", "zone_majority"}


def problems_of(node: ManagedNode) -> dict[str, str]:
    return {problem["kind"]: problem["message"]
            for problem in node.manage("GetOverview")["problems"]}


def reports_only_the_standby(node: ManagedNode) -> bool:
    """One response must show both, or it may date from before the node noticed the loss."""
    problems = problems_of(node)
    return ("Standby 10 is not protected: it cannot be reached"
            in problems.get("standby_unprotected", "") and not ABOUT_REDUNDANCY & problems.keys())


def standby_series(node: ManagedNode) -> dict[str, float]:
    return {name: value for name, value in node.metrics().items()
            if name.startswith("holdfast_standby_")}


class StandbyMetricsTest(unittest.TestCase):
    def add_standby(self, voter: ManagedNode) -> ManagedNode:
        self.assertEqual(standby_series(voter), {})
        address = reserve_address()
        wait_until(lambda: voter.cli("cluster", "add", 10, address, "--standby"),
                   ignore=ProcessFailed)
        wait_until(lambda: standby_series(voter) == {PROTECTED: 0})
        standby = ManagedNode(self, node_id=10, listen=address, join=voter.address, shards=None,
                              **SETTINGS).wait_ready()
        for node in voter, standby:
            node.await_metric(PROTECTED, 1)
        return standby

    def enqueue(self, node: ManagedNode) -> float:
        """Returns a time by which the job was committed."""
        node.cli("enqueue", "q", "job")
        return time.monotonic()

    def check_lag(self, node: ManagedNode, lacked_since: float) -> float:
        """Returns the lag, which must cover a change that the standby lacks."""
        age = time.monotonic() - lacked_since
        lag = node.metrics()[LAG]
        self.assertGreaterEqual(lag, age)
        return lag

    def test_placed_cluster_reports_a_hung_standby_and_no_other_danger(self) -> None:
        # There are two shards, so one of these leads nothing.
        voters = [ManagedNode(self, replicas=3, **settings, **SETTINGS)
                  for settings in member_settings(3)]
        first = [node.wait_ready() for node in voters][0]
        standby = self.add_standby(first)
        for node in voters:
            node.wait_until(lambda node=node: node.metrics().get(LAG, 99) < 5)

        standby.signal(signal.SIGSTOP)
        wait_until(lambda: first.metrics()[PROTECTED] == 0)
        lacked_since = self.enqueue(first)
        for node in voters:
            self.check_lag(node, lacked_since)
        for node in voters:
            node.wait_until(lambda node=node: reports_only_the_standby(node))
            self.check_lag(node, lacked_since)
        wanted = {PROTECTED: 0, 'holdfast_problems{kind="standby_unprotected"}': 1,
                  "holdfast_placement_short_shards": 0}
        first.wait_until(lambda: wanted.items() <= first.metrics().items(), str(wanted))
        wait_until(lambda: any(node.metrics().get('holdfast_placement_shards{safety="safe"}') == 2
                               for node in voters))
        self.assertEqual(first.events("standby_unprotected")[-1]["member"], 10)

        regained = len(first.events("standby_protected"))
        standby.signal(signal.SIGCONT)
        first.await_metric(PROTECTED, 1)
        first.wait_until(lambda: "standby_unprotected" not in problems_of(first))
        first.wait_until(lambda: len(first.events("standby_protected")) > regained)

        standby.kill()
        lacked_since = self.enqueue(first)
        wait_until(lambda: self.check_lag(first, lacked_since) > 1)
        self.assertEqual(first.metrics()[PROTECTED], 0)
        first.cli("cluster", "remove", 10, "--yes")
        for node in voters:
            node.wait_until(lambda node=node: not standby_series(node))
            node.wait_until(lambda node=node: "standby_unprotected" not in problems_of(node))

    def test_standby_tells_what_it_may_lack_after_the_loss_of_the_other_region(self) -> None:
        voter = ManagedNode(self, **member_settings(1)[0], **SETTINGS).wait_ready()
        standby = self.add_standby(voter)
        voter.kill()
        lost = time.monotonic()
        wait_until(lambda: self.check_lag(standby, lost) > 2)
        self.assertEqual(standby.metrics()[PROTECTED], 0)


if __name__ == "__main__":
    overlap.main()
