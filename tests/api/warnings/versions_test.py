"""Warnings and keys in a cluster of two versions: versions_test.py HOLDFAST RELEASED

RELEASED is a binary of feature level 6 or 7. tools/upgrade-test builds one and runs this.
"""

import os
import sys
import tempfile
import unittest

from tests.api.contract.nodes import Nodes
from tests.harness.wait import wait_until

HOLDFAST, RELEASED = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
QUEUES = [f"q{number}" for number in range(12)]
DOOMED = ("x", "--delay=2h", "--ttl=1h", "--warnings=error")


def switch(node, binary):
    node.binary = binary
    node.restart().wait_ready()


def term_led_by(node):
    """The term of the only shard if the node leads it, otherwise None."""
    members = node.ask("cluster", "status", codes=range(10))["members"]
    (replica,) = members[0]["status"]["replicas"]
    return replica["term"] if replica["leading"] else None


def counts_after_filter(first):
    """Adds a filter that a waiting job does not match, while the first node leads throughout.

    A released leader deletes that job, so an election spoils an attempt.
    """
    for queue in QUEUES[3:]:
        wait_until(lambda: first.cli("cluster", "transfer", 1), ignore=AssertionError)
        term = term_led_by(first)
        first.cli("enqueue", queue, "x")
        first.cli("push", "subscribe", queue, "queue:audit", "--match", "type=invoice")

        def counts(queue=queue):
            return first.ask("queue", "get", queue)["counts"]

        wait_until(lambda: counts()["buried"] or counts()["total_deleted"])
        if term and term == term_led_by(first):
            return counts()
    raise AssertionError("the first node lost the lead in every attempt")


class TwoVersions(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        with Nodes(RELEASED, 1, "--shards=1") as nodes:
            if nodes[0].ask("cluster", "status", codes=range(10))["feature_level"] >= 8:
                raise unittest.SkipTest("that binary knows warnings")

    def check_upgrade(self, nodes):
        new, old = nodes[0], nodes[1]
        switch(new, HOLDFAST)
        jobs = [new.cli("enqueue", queue, "--dedup-key=k", *DOOMED).stdout.strip()
                for queue in QUEUES]
        for queue, job in zip(QUEUES, jobs, strict=True):
            self.assertEqual(old.cli("enqueue", queue, "x", "--dedup-key=k").stdout.split()[0], job)
        # If its dry run deleted the jobs, this would not find them.
        new.cli("jobs", "cancel", *jobs, "--warnings=error")
        switch(new, RELEASED)

        for node in nodes:
            switch(node, HOLDFAST)
        wait_until(lambda: new.cli("cluster", "upgrade"), ignore=AssertionError)
        for queue in QUEUES:
            wait_until(lambda queue=queue: "Nothing was done" in new.cli(
                "enqueue", queue, *DOOMED, codes=range(10)).stderr)

    def test_strict_calls_work_before_the_upgrade(self):
        self.check_upgrade(self.enterContext(Nodes(RELEASED, 3, "--shards=4")))

    def test_token_subscribes_and_jobs_are_kept_before_the_upgrade(self) -> None:
        nodes = self.enterContext(Nodes(RELEASED, 3, "--shards=1"))
        new = nodes[0]
        switch(new, HOLDFAST)
        new.client_env["HOLDFAST_TOKEN"] = new.cli("token", "create", "admin").stdout.strip()
        for leader in (2, 1):
            wait_until(lambda to=leader: new.cli("cluster", "transfer", to), ignore=AssertionError)
            new.cli("push", "subscribe", "topic", f"queue:q{leader}")
        if new.ask("cluster", "status", codes=range(10))["feature_level"] >= 7:
            self.assertEqual(counts_after_filter(new)["buried"], 1)

    def test_older_apply_sees_no_change_in_a_key_without_a_scope(self):
        node = self.enterContext(Nodes(HOLDFAST, 1))[0]
        node.binary = RELEASED  # only for cli()
        file = self.enterContext(tempfile.NamedTemporaryFile("w", suffix=".yaml"))
        print("queues: {q: {schedules: {s: {every: 1h, dedup-key: k}}}}", file=file, flush=True)
        self.assertIn("dedup-key", node.cli("apply", "-f", file.name).stdout)
        self.assertNotIn("schedule", node.cli("apply", "-f", file.name).stdout)

    def test_older_leader_of_a_placed_shard_gets_commands_that_it_knows(self):
        nodes = self.enterContext(Nodes(RELEASED, 4, "--shards=4", "--replicas=3"))
        nodes[0].cli("cluster", "placement", "--wait")
        nodes[0].cli("cluster", "drain", 1, "--wait")
        self.check_upgrade(nodes)


if __name__ == "__main__":
    unittest.main()
