"""Raises old data with every feature in clusters that lack a member, or a shard.

    tests/data/raise_features_test.py HOLDFAST LIBFAULTS
"""

import functools
import os
import sys
import time
import unittest

from tests.data import features_test, placed, standbys
from tests.data.features_test import BINARY, end_leases
from tests.data.json_node import JsonNode, Refused, clock_at
from tests.data.old_data import (
    ANY_CODE,
    mark_of,
    old_recordings,
    recorded_level,
    restore_member,
    wait_until_it_misses,
    with_faults,
)
from tests.data.recorded_cluster import YEAR_S
from tests.harness.cluster import member_settings
from tests.harness.process import ProcessFailed, run

LIBFAULTS = os.path.abspath(sys.argv.pop(1))  # features_test has taken the first argument.
# Longer than the first delay of each kind of leader work.
WATCH_S = 3


def job_ids(contents):
    queues = features_test.without(contents, ".busy-", ".cancels")["jobs"]
    return {job["id"]: queue for queue, jobs in queues.items() for job in jobs}


def counts_of(queues):
    """Leaves out empty queues, and those whose pushes went on until the nodes stopped."""
    counts = {name: (int(queue["ready"]) + int(queue["reserved"]), int(queue["delayed"]),
                     int(queue["buried"])) for name, queue in queues.items()}
    return {name: each for name, each in counts.items() if any(each) and ".busy-" not in name}


class Case(features_test.Case):
    def for_each_level(self, name, check, pattern="level*", later_s=10):
        def with_one_clock(folder, known):
            self.clock = clock_at(known["time"] + later_s)
            check(folder, known)

        super().for_each_level(name, with_one_clock, pattern)

    def for_each_old_level(self, name, check, later_s=10):
        for recording in old_recordings(name):
            self.for_each_level(name, check, recording.name, later_s)

    def launch(self, data, known, faults=None, **settings):
        """Does not wait for the node."""
        (data / "clock.json").unlink(missing_ok=True)
        env = with_faults(self.clock, LIBFAULTS, faults) if faults else self.clock
        node = JsonNode(BINARY, data, env, **settings)
        self.stack.callback(node.close)
        node.admin_token = known["admin_token"]
        if node.admin_token:
            node.client_env["HOLDFAST_TOKEN"] = node.admin_token
        return node

    def assert_unmarked(self, nodes):
        self.assertEqual({mark_of(node.data) for node in nodes}, {recorded_level(self.recording)})

    def check_serves(self, nodes, known, restored=False):
        for node in nodes:
            self.assert_level(node.wait_ready())
        if restored:
            end_leases(known["contents"])
        self.assert_contents(nodes[0], known["contents"], restored)
        self.check_features(nodes[0], known, restored=restored)


class Restores(Case):
    def test_backup_restores_everything_onto_three_nodes(self):
        def check(folder, known):
            nodes = []
            for settings in member_settings(3):
                data = restore_member(BINARY, folder, known, settings, "--resume-pushing")
                nodes.append(self.launch(data, known, **settings))
            self.check_serves(nodes, known, restored=True)

        for name in ("backup", "backlog"):
            with self.subTest(name):
                self.for_each_level(name, check)


class Standbys(Case):
    def check_removal(self, dead):
        def check(folder, known):
            nodes = [self.launch(folder / str(number), known, node_id=number, listen=address)
                     for number, address in standbys.ADDRESSES.items() if number != dead]
            wait_until_it_misses(nodes[-1], dead)
            nodes[0].cli("backup", "create", folder / "early")
            self.assert_unmarked(nodes)
            nodes[0].cli("cluster", "remove", dead, "--yes")
            self.check_serves(nodes, known)

        self.for_each_old_level("standbys", check)

    def test_the_raise_follows_the_removal_of_a_dead_standby(self):
        self.check_removal(standbys.STANDBY)

    def test_the_raise_follows_the_removal_of_a_dead_voter(self):
        self.check_removal(3)


class Placed(Case):
    """Shard 3 is on the nodes 1, 2 and 3. The other shards are on the nodes 2, 3 and 4."""

    def launch_member(self, folder, known, number, **settings):
        return self.launch(folder / str(number), known, node_id=number, zone=placed.ZONES[number],
                           listen=placed.ADDRESSES[number], **settings)

    def test_no_leader_works_before_the_raise(self):
        # A year later, pushes, ticks and expiries are due. Tasks and the outbox always retry.
        def check(folder, known):
            nodes = [self.launch_member(folder, known, number) for number in (1, 2, 3, 4)]
            wait_until_it_misses(nodes[0], placed.DRAINED)
            time.sleep(WATCH_S)  # Nothing may happen meanwhile.
            nodes[0].cli("backup", "create", folder / "early")
            saved = nodes[0].ask("backup", "show", folder / "early", "--queues")["queues"]
            self.assertEqual(counts_of({queue["name"]: queue for queue in saved}), counts_of(
                {name: queue["counts"] for name, queue in known["contents"]["queues"].items()}))
            self.assertEqual(self.receiver.pushes, [])
            self.assert_unmarked(nodes)

            self.launch_member(folder, known, placed.DRAINED)
            self.assert_level(nodes[0].wait_ready())
            self.check_features(nodes[0], known, "check_a_year_later")
            nodes[0].wait_until(lambda: self.receiver.pushes, "a push")

        self.for_each_old_level("placed", check, YEAR_S)

    def test_the_raise_follows_the_removal_of_a_dead_member(self):
        def check(folder, known):
            # The drained node comes first, because it forwards every call.
            nodes = [self.launch_member(folder, known, number) for number in (5, 2, 3, 4)]
            wait_until_it_misses(nodes[0], 1)
            nodes[0].cli("backup", "create", folder / "early")
            self.assert_unmarked(nodes)
            nodes[0].cli("cluster", "remove", 1, "--yes")
            self.check_serves(nodes, known)

        self.for_each_old_level("placed", check)

    def shards_that_serve(self, node, known):
        jobs = {int(job["id"]) % 4: job["id"] for jobs in known["contents"]["jobs"].values()
                for job in jobs if job["state"] == "JOB_STATE_BURIED"}
        return {shard for shard, job in jobs.items()
                if node.cli("jobs", "show", job, "--timeout", "2s", codes=ANY_CODE).returncode == 0}

    def assert_has_every_job(self, node, known):
        now = node.wait_until(node.contents, "the contents", ignore=Refused)
        self.assertEqual(job_ids(now), job_ids(known["contents"]))

    def test_a_stopped_shard_blocks_no_other_and_rises_later(self):
        def check(folder, known):
            def launch(*numbers, **settings):
                return [self.launch_member(folder, known, number, **settings) for number in numbers]

            # The raise pauses after the other marks, because node 5 cannot write its own.
            healthy = launch(5, 3, 4)
            wait_until_it_misses(healthy[0], 1, 2)
            obstacle = folder / "5/identity.json.new"
            obstacle.mkdir()
            hanging = launch(1, 2, faults=folder / "faults")
            healthy[1].wait_until(lambda: ": node 5 has not stored" in healthy[1].log_tail())
            # These two still respond, but shard 3 can commit nothing without their disks.
            (folder / "faults/hang").touch()
            obstacle.rmdir()
            healthy[0].wait_until(lambda: self.shards_that_serve(healthy[0], known) >= {0, 1, 2})

            for node in healthy + hanging:
                node.kill()
            first, *_ = launch(5, 3, 4)
            first.wait_until(lambda: self.shards_that_serve(first, known) == {0, 1, 2})
            launch(1, 2)
            self.assert_level(first.wait_ready())
            self.assert_has_every_job(first, known)
            self.check_features(first, known)

        self.for_each_old_level("placed", check)

    def test_a_stopped_shard_can_be_recovered_before_the_raise(self):
        def check(folder, known):
            first, third, _ = nodes = [self.launch_member(folder, known, number)
                                       for number in (5, 3, 4)]
            wait_until_it_misses(first, 1, 2)
            third.stop()
            run(BINARY, "cluster", "recover", "--unsafe", "--shard", 3, "--grace", 0, "--data-dir",
                third.data, env=third.env)
            third.start()
            first.wait_until(lambda: first.cli("backup", "create", folder / "early"),
                             ignore=ProcessFailed)
            self.assert_unmarked(nodes)
            # No node can take the replicas of node 2, so it stays "leaving". That once blocked the
            # raise for good.
            for number in (1, 2):
                remove = functools.partial(first.cli, "cluster", "remove", number, "--yes")
                first.wait_until(remove, f"the removal of node {number}", ignore=ProcessFailed)
            self.assert_level(first.wait_ready())
            self.assertRegex(first.cli("cluster", "status", codes=ANY_CODE).stdout,
                             r"(?m)^2 +\S+ +leaving")
            self.assert_has_every_job(first, known)

        self.for_each_old_level("placed", check)


if __name__ == "__main__":
    unittest.main()
