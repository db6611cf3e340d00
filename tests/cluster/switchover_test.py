"""The commands for standbys, on real nodes: switchover_test.py HOLDFAST [TEST...]"""

import concurrent.futures
import contextlib
import re
import shutil
import sys
import threading
import unittest

from tests.api.guards.terminal import type_line
from tests.harness import ports
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = sys.argv.pop(1)
SHARDS = 2
PATIENT = ("--timeout", PATIENCE_S)
LIMIT = ("--wait-timeout", PATIENCE_S, *PATIENT)
EAST = (1, 2, 3)
WEST = (10, 11, 12)


def ids(numbers):
    return ",".join(map(str, numbers))


class RegionsCase(unittest.TestCase):
    def found(self, voters, standbys, **settings):
        cluster = self.enterContext(
            Cluster(BINARY, voters, shards=SHARDS, min_free_bytes="64MiB", **settings))
        self.nodes = dict(enumerate(cluster, 1))
        self.first = cluster[0]
        for number in standbys:
            self.join(number, "--standby")
        self.await_protection(*standbys)

    def join(self, number, *flags):
        address = ports.reserve_address()
        self.first.cli("cluster", "add", number, address, *flags, *PATIENT)
        self.nodes[number] = Node(BINARY, node_id=number, listen=address, join=self.first.address,
                                  min_free_bytes="64MiB")
        self.addCleanup(self.nodes[number].close)

    def members(self, node=None):
        view = (node or self.first).ask("cluster", "status", *PATIENT, codes=[0, 5, 6])
        return {member["node_id"]: member for member in view["members"]}

    def states(self, node=None):
        return {number: member["state"] for number, member in self.members(node).items()}

    def await_protection(self, *numbers):
        def are_protected():
            members = self.members()
            return all(members.get(number, {}).get("standby", {}).get("is_protected")
                       for number in numbers)
        wait_until(are_protected)

    def switch(self, node, targets, *flags):
        return node.ask("cluster", "switchover", "--to", ids(targets), *LIMIT, *flags)

    def assert_runs_on(self, node, targets):
        """Asks the node that the command asked, because another may not know yet."""
        for number, member in self.members(node).items():
            self.assertEqual(member["state"], "voter" if number in targets else "standby", number)
            # A node that is down, or slow to report, has no status.
            for replica in member.get("status", {}).get("replicas", []):
                self.assertEqual(replica["votes"], number in targets, (number, replica))

    def refused(self, code, text, *arguments):
        done = self.first.cli("cluster", *arguments, *PATIENT, codes=[code])
        self.assertIn(text, done.stderr, arguments)


class LoadTest(RegionsCase):
    def work(self, node, queue, stop):
        """Any call that fails raises. Returns the number of jobs."""
        done = 0
        while not stop.is_set():
            node.cli("enqueue", queue, f"job {done}", *PATIENT)
            [job] = node.ask("reserve", queue, "--lease", "1h", *PATIENT)
            self.assertEqual((job["body"], job["attempts"]), (f"job {done}", 1))
            node.cli("delete", job["lease"], *PATIENT)
            done += 1
        return done

    @contextlib.contextmanager
    def load(self):
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            workers = [pool.submit(self.work, self.nodes[number], f"q{number}", stop)
                       for number in (2, 11)]
            try:
                yield
            finally:
                stop.set()
            for worker in workers:
                self.assertGreater(worker.result(), 0)

    def test_there_and_back_keeps_a_lease_and_fails_no_call(self):
        self.found(3, WEST)
        self.first.cli("enqueue", "held", "body", *PATIENT)
        lease = self.first.ask("reserve", "held", "--lease", "1h", *PATIENT)[0]["lease"]
        with self.load():
            # Each time, the command demotes the node that it talks to.
            done = self.first.cli("cluster", "switchover", "--to", ids(WEST), *LIMIT)
            addresses = ",".join(self.nodes[number].address for number in WEST)
            self.assertEqual(done.stdout.splitlines()[:3], [f"promote node {n}" for n in WEST])
            self.assertTrue(done.stdout.endswith(f"connect the clients to {addresses}\n"), done)
            self.assertNotIn("warning", done.stderr)
            self.assert_runs_on(self.first, WEST)
            self.first.cli("touch", lease, *PATIENT)
            self.await_protection(*EAST)
            # The Helm chart of the old region must not remove the new voters.
            self.refused(1, "not counting standbys 1, 2, 3", "resize", 3)
            back = self.switch(self.nodes[10], EAST)
            self.assertEqual((back["promoted"], back["demoted"]), (list(EAST), list(WEST)))
            self.assert_runs_on(self.nodes[10], EAST)
        for number in WEST:
            self.nodes[number].kill()
        self.first.cli("delete", lease, *PATIENT)
        again = self.switch(self.first, EAST)
        self.assertEqual((again["promoted"], again["demoted"]), ([], []))


class InterruptionTest(RegionsCase):
    def begin(self, node, targets):
        """Returns the running command once it has promoted all targets."""
        command = self.enterContext(Process(
            [BINARY, "cluster", "switchover", "--to", ids(targets), "--endpoint", node.address,
             "--wait-timeout", PATIENCE_S, "--timeout", "10s"]))
        wait_until(lambda: f"promote node {targets[-1]}" in command.log_tail()
                   or not command.running())
        self.assertIn(f"promote node {targets[-1]}", command.log_tail())
        return command

    def test_a_run_can_be_reversed_and_repeated(self):
        self.found(3, WEST)
        self.begin(self.first, WEST).kill()
        self.assertEqual(self.switch(self.first, EAST)["demoted"], list(WEST))
        # A promotion that was in flight may still arrive, and is then undone.
        wait_until(lambda: self.assert_runs_on(self.first, EAST) is None, ignore=AssertionError)

        # Without time, the command also refuses a standby that is unprotected for a moment.
        def time_out():
            done = self.first.cli("cluster", "switchover", "--to", ids(WEST), "--wait-timeout", 0,
                                  *PATIENT, codes=[1, 10])
            return done.returncode == 10 and done.stderr
        self.await_protection(*WEST)
        self.assertRegex(wait_until(time_out), r"timed out while waiting for \w.* run the command")
        self.assertEqual(self.switch(self.first, WEST)["promoted"], [])
        self.assert_runs_on(self.first, WEST)

    def test_a_run_survives_a_restart_and_a_dead_voter(self):
        self.found(3, WEST)
        self.first.cli("enqueue", "kept", "the job", *PATIENT)
        self.nodes[3].kill()
        wait_until(lambda: not self.members()[3]["connected"])
        self.await_protection(*WEST)
        command = self.begin(self.first, WEST)
        self.first.kill()
        wait_until(lambda: "a call to succeed" in command.log_tail() or not command.running())
        self.first.start()
        self.assertEqual(command.wait(2 * PATIENCE_S), 0, command.log_tail())
        self.assert_runs_on(self.first, WEST)
        self.first.kill()
        self.nodes[2].kill()
        self.assertIn("the job", self.nodes[10].cli("peek", "kept", *PATIENT).stdout)


class CommandsTest(RegionsCase):
    def test_resize_removes_a_promoted_standby_only_on_request(self) -> None:
        self.found(3, [10])
        self.switch(self.first, (*EAST, 10))
        self.refused(1, "[resize_removes_region]", "resize", 3)
        self.assertIn("[resize_removes_region]",
                      self.first.cli("cluster", "resize", 3, "--dry-run").stderr)
        accepted = self.first.cli("cluster", "resize", 3, "--dry-run",
                                  "--accept", "resize_removes_region")
        self.assertEqual(accepted.stderr, "")
        self.assertIn("remove node 10? [y/N]", type_line(self.first, "cluster resize 3").stderr)
        self.assertEqual(self.states()[10], "voter")
        done = self.first.cli("cluster", "resize", 3, "--yes", *LIMIT)
        self.assertIn("[resize_removes_region]", done.stderr)
        self.assertIn("remove node 10", done.stdout)

    def test_mistakes_are_refused_and_a_dead_standby_fails_no_check(self):
        self.found(1, [10])
        self.join(5, "--learner")
        invited = self.first.cli("cluster", "add", 11, ports.reserve_address(), "--standby")
        self.assertIn("standby 11: not joined yet\n", invited.stdout)
        before = {1: "voter", 5: "learner", 10: "standby", 11: "invited"}
        wait_until(lambda: self.states() == before)
        for code, text, *arguments in [
            (2, "--to is required", "switchover"),
            (2, "such as 10,11,12", "switchover", "--to", "10,,12"),
            (2, "such as 10,11,12", "switchover", "--to", "west-1:7400"),
            (2, "node 10 twice", "switchover", "--to", "10, 10"),
            (1, "node 9 is not a member", "switchover", "--to", "10,9"),
            (1, "holdfast cluster demote 5", "switchover", "--to", "10,5"),
            (1, "11 is not protected: it has not joined", "switchover", "--to", "10,11",
             "--wait-timeout", 0),
            (1, "only voter", "demote", 1),
            (1, "node 9 is not a member", "demote", 9),
            (1, "holdfast cluster demote", "add", 5, self.nodes[5].address, "--standby"),
        ]:
            self.refused(code, text, *arguments)
        dry = self.first.cli("cluster", "switchover", "--to", "1,10", "--dry-run", *PATIENT)
        self.assertEqual(dry.stdout, "promote node 10\nnothing was changed\n")
        self.assertIn("Prefer an odd number", dry.stderr)
        declined = type_line(self.first, "cluster switchover --to 10")
        self.assertEqual(declined.returncode, 1)
        self.assertIn("switch over from node 1 to node 10? [y/N]", declined.stderr)
        self.assertEqual(self.states(), before)

        self.first.cli("cluster", "remove", 11, *PATIENT)
        self.first.cli("cluster", "demote", 5, *PATIENT)
        self.await_protection(5, 10)
        self.nodes[10].kill()
        wait_until(lambda: "standby 10: not protected" in self.status())
        wait_until(lambda: re.search(r"\nstandby 5: protected, \d+\.\d s behind\n", self.status()))
        self.assertRegex(self.first.cli("cluster", "placement", "--wait", *LIMIT).stdout,
                         r" 10 +standby +")
        health = self.first.cli("health", "--cluster", "--wait", PATIENCE_S).stdout
        self.assertIn("standby 10 is not protected", health)
        self.refused(1, "standby 10 is not protected", "switchover", "--to", 10,
                     "--wait-timeout", 0)

    def status(self):
        """Requires exit code 0."""
        return self.first.cli("cluster", "status", *PATIENT).stdout

    def test_a_standby_is_replaced_promoted_demoted_and_removed(self):
        self.found(1, [])
        self.join(10, "--standby")
        standby = self.nodes[10].wait_ready()
        standby.kill()
        shutil.rmtree(standby.data)
        wait_until(lambda: self.first.cli("cluster", "replace", 10, codes=[0, 1]).returncode == 0)
        standby.start()
        wait_until(lambda: self.states()[10] == "standby")
        self.first.cli("cluster", "promote", 10, *PATIENT)
        wait_until(lambda: SHARDS == sum(
            each["votes"] for each in self.members()[10].get("status", {}).get("replicas", [])))

        declined = type_line(self.first, "cluster demote 10")
        self.assertEqual(declined.returncode, 1)
        self.assertRegex(declined.stderr, r"one failure would stop it\n.*a standby\? \[y/N\]")
        self.refused(1, "Add --yes to make node 10 a standby", "demote", 10)
        self.assertEqual(self.states()[10], "voter")
        self.assertIn("the cluster has 1 voter",
                      self.first.cli("cluster", "demote", 10, "--yes").stderr)
        wait_until(lambda: self.states()[10] == "standby")
        self.first.cli("cluster", "remove", 10, "--yes", *PATIENT)
        wait_until(lambda: self.states() == {1: "voter"})

    def test_resize_leaves_standbys_alone(self):
        self.found(3, [], replicas=3)
        wait_until(lambda: self.first.ask("cluster", "placement", *PATIENT)["placed"])
        self.join(10, "--standby")
        self.first.cli("cluster", "add", 4, ports.reserve_address(), "--standby", *PATIENT)
        before = {1: "voter", 2: "voter", 3: "voter", 4: "invited", 10: "standby"}
        wait_until(lambda: self.states() == before)
        for size in (3, 4):
            done = self.first.ask("cluster", "resize", size, "--wait", *LIMIT)
            self.assertEqual((done["added"], done["removed"]), ([], []))
        self.refused(1, "--replicas all", "switchover", "--to", 10)
        self.refused(1, "placed shards", "demote", 3)
        self.assertEqual(self.states(), before)


if __name__ == "__main__":
    unittest.main()
