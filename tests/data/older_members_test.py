"""Starts this build beside members of a release whose cluster is still at feature level 8.

    tests/data/older_members_test.py HOLDFAST OLDER

OLDER is the binary of 0.4.0 or 0.5.0.
"""

import contextlib
import hashlib
import json
import os
import pathlib
import sys
import unittest

from tests.data import secured
from tests.data.json_node import clock_at
from tests.data.old_data import (
    ANY_CODE,
    DATA,
    OLDEST_SERVED_LEVEL,
    mark_of,
    restore_member,
    wait_until_it_misses,
)
from tests.data.recorded_cluster import RecordedCluster, level_of
from tests.data.recording import address_of, unpack
from tests.harness.cluster import member_settings
from tests.harness.process import run, temporary_folder

BINARY = os.path.abspath(sys.argv.pop(1))
OLDER = os.path.abspath(sys.argv.pop(1))


def files_of(data):
    # The harness removes ports.json before each start.
    return {path: hashlib.sha256(path.read_bytes()).hexdigest()
            for path in data.rglob("*") if path.is_file() and path.name != "ports.json"}


class OlderMembers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(RecordedCluster(BINARY, DATA / "level8"))

    def start_older(self, *numbers):
        return [self.cluster.start(number, binary=OLDER) for number in numbers]

    def assert_says_what_to_do(self, text):
        for words in ("holdfast cluster upgrade", "stop all nodes"):
            self.assertIn(words, " ".join(text.split()))

    def assert_exits(self, node):
        self.assertEqual(node.wait(), 1)
        self.assert_says_what_to_do(node.log_tail())

    def check_both_ways_are_open(self, nodes):
        """The older version serves on every node, and this one does once all nodes have stopped."""
        for node in nodes:
            self.assertEqual(level_of(node.wait_ready()), 8)
        self.cluster.check_jobs(nodes[-1])
        self.assertEqual(self.cluster.marks(), [8] * 3)
        for node in nodes:
            node.stop()
        self.cluster.check_serves([self.cluster.start(node.number) for node in nodes])

    def test_a_rolling_upgrade_stops_at_its_first_node_and_changes_nothing(self):
        *others, last = (node.wait_ready() for node in self.start_older(1, 2, 4))

        def check():
            return run(BINARY, "serve", "--check", "--data-dir", last.data, "--node-id", 4,
                       "--listen", address_of(4), env=self.cluster.clock, codes=[2]).stderr

        self.assert_says_what_to_do(check())
        last.stop()
        before = files_of(last.data)
        self.assert_says_what_to_do(check())
        self.assert_exits(self.cluster.start(4))
        self.assertEqual(files_of(last.data), before)
        self.check_both_ways_are_open(others + self.start_older(4))

    def test_a_node_exits_when_older_members_appear_later(self):
        new = self.cluster.start(4)
        wait_until_it_misses(new, 1, 2)
        others = self.start_older(1, 2)
        self.assert_exits(new)
        self.check_both_ways_are_open(others + self.start_older(4))

    def test_a_majority_exits_when_one_older_member_appears_later(self):
        new = [self.cluster.start(1), self.cluster.start(2)]
        wait_until_it_misses(new[0], 4)
        new[0].cli("backup", "create", self.cluster.folder / "backup")
        older = self.start_older(4)
        for node in new:
            self.assert_exits(node)
        self.check_both_ways_are_open(self.start_older(1, 2) + older)

    def test_an_empty_node_cannot_stay_in_the_cluster(self):
        nodes = [node.wait_ready() for node in self.start_older(1, 2, 4)]
        nodes[0].cli("cluster", "add", 5, address_of(5))
        self.assert_exits(self.cluster.start(5, "--join", address_of(1)))
        nodes.append(self.cluster.start(5, "--join", address_of(1), binary=OLDER))
        self.check_both_ways_are_open(nodes)


class SecuredCluster(unittest.TestCase):
    def test_only_a_token_removes_a_dead_member_before_the_raise(self):
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        stack = self.enterContext(contextlib.ExitStack())
        unpack(DATA / "level8/secured.tar.xz", folder)
        known = json.loads((DATA / "level8/secured.json").read_text(encoding="utf-8"))
        # Only the older version can create a cluster that stays at level 8.
        nodes = [secured.start(stack, OLDER, restore_member(OLDER, folder, known, settings),
                               clock_at(known["time"] + 10), tls_client_auth="required", **settings)
                 for settings in member_settings(3)]
        for node in nodes:
            secured.wait_healthy(node)
        for node in nodes:
            node.stop()
            node.binary = BINARY
        first, _ = (node.start() for node in nodes[:2])
        first.client_env["HOLDFAST_TOKEN"] = known["admin_token"]
        wait_until_it_misses(first, 3)
        first.cli("backup", "create", folder / "early")
        self.assertEqual([mark_of(node.data) for node in nodes], [8] * 3)
        remove = "cluster", "remove", 3, "--yes"
        self.assertIn("token",
                      first.cli(*remove, env={"HOLDFAST_TOKEN": ""}, codes=ANY_CODE[1:]).stderr)
        first.cli(*remove)
        secured.wait_healthy(first)
        self.assertEqual(mark_of(first.data), OLDEST_SERVED_LEVEL)
        self.assertIn(secured.BODY, first.cli("reserve", secured.QUEUE).stdout)


if __name__ == "__main__":
    unittest.main()
