"""Runs every command of docs/disasters.md and its reference as the pages print it.

    disasters_test.py HOLDFAST [CLASS]

The test itself does only what the pages say in words, such as stopping a node.
"""

import os
import pathlib
import re
import shutil
import sys
import unittest

from tests.docs.reader import Reader, sections
from tests.harness.process import temporary_folder
from tests.harness.receiver import receiving
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = os.path.abspath(sys.argv.pop(1))
GUIDE = "docs/disasters.md"
REFERENCE = "docs/reference/disasters.md"
EAST = (1, 2, 3)
WEST = (10, 11, 12)
ANY_CODE = range(256)


class PageTest(unittest.TestCase):
    def setUp(self):
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.reader = self.enterContext(Reader(HOLDFAST, folder))
        self.nodes = self.reader.nodes
        self.reader.run("holdfast backup key 2>/dev/null > /etc/holdfast/backup.key")

    def on(self, node, command, codes=range(1)):
        return self.reader.run(
            f"holdfast --endpoint {self.reader.addresses[node]} {command}", codes=codes)

    def await_nodes(self, *nodes):
        for node in nodes:
            self.nodes[node].wait_until(
                lambda node=node: "serves" in self.on(node, "health --wait 2s", ANY_CODE))

    def await_fence(self, *nodes):
        for node in nodes:
            self.assertEqual(self.nodes[node].wait(), 1)
            self.assertIn("is fenced", self.nodes[node].log_tail())

    def await_protected(self, *standbys):
        def are_protected():
            status = self.reader.run("holdfast cluster status", codes=ANY_CODE)
            return all(f"standby {node}: protected" in status for node in standbys)
        wait_until(are_protected, pause_s=0.5)

    def assert_mail(self, node, *bodies):
        listed = self.on(node, "jobs list mail --bodies")
        self.assertEqual(re.findall(r"\b(?:first|second|drill)\b", listed), list(bodies))

    def await_voters(self, *voters):
        def listed():
            status = self.on(voters[0], "cluster status", ANY_CODE)
            return tuple(map(int, re.findall(r"(?m)^(\d+) +\S+ +voter ", status)))
        wait_until(lambda: listed() == voters, f"the voters {voters}", pause_s=0.5)

    def empty(self, *nodes):
        for node in nodes:
            shutil.rmtree(self.reader.folder / f"var/lib/holdfast-{node}")

    def start_east(self):
        self.reader.env["HOLDFAST_SHARDS"] = "4"
        members = ",".join(f"{node}=10.0.0.{node}:7400" for node in EAST)
        for node in EAST:
            self.reader.start(f"holdfast serve --node-id {node} --initial-cluster {members} "
                              "--data-dir /var/lib/holdfast")
        self.await_nodes(*EAST)
        self.on(1, "enqueue mail first")

    def add_standby(self):
        with self.reader.section(GUIDE, "Add a standby"):
            for _ in range(3):
                self.reader.step()


class Zones(PageTest):
    def test_a_region_can_be_lost(self):
        with self.reader.section(GUIDE, "Use three regions as zones"):
            members = "1=10.0.0.1:7400,2=10.1.0.2:7400,3=10.2.0.3:7400"
            for node, zone in enumerate(("east", "west", "north"), 1):
                self.reader.start(f"holdfast serve --node-id {node} --zone {zone} "
                                  f"--initial-cluster {members} --data-dir /var/lib/holdfast")
            self.await_nodes(1, 2, 3)
            self.on(1, "enqueue mail first")
            for _ in range(3):
                self.reader.step()
        for node in (1, 4):
            self.nodes[node].kill()
        # The list needs a leader in every shard.
        wait_until(lambda: self.on(2, "queue list >/dev/null && echo complete",
                                   ANY_CODE).endswith("complete\n"))
        self.assert_mail(2, "first")

    def test_each_section_with_commands_has_a_test(self):
        source = pathlib.Path(__file__).read_text(encoding="utf-8")
        for name, path in (("GUIDE", GUIDE), ("REFERENCE", REFERENCE)):
            for heading in sections(path):
                self.assertIn(f'section({name}, "{heading}")', source)


class Failover(PageTest):
    def test_a_standby_takes_over_and_the_old_region_returns(self):
        reader = self.reader
        self.start_east()
        self.add_standby()
        for node in EAST:
            self.nodes[node].kill()

        with reader.section(GUIDE, "Fail over"):
            self.nodes[10].stop()
            self.assertNotIn("still has a majority", reader.step(10))
            reader.step(10)
            self.nodes[10].start()
            self.assertIn("mail", reader.step())
            self.on(10, "enqueue mail second")
            for _ in range(3):
                reader.step()
        self.await_voters(*WEST)

        # The old region regains power.
        for node in EAST:
            self.nodes[node].start()
        self.await_fence(*EAST)
        with reader.section(GUIDE, "Go back"):
            self.empty(*EAST)
            for _ in range(3):
                reader.step()
        self.await_voters(*EAST)
        self.assert_mail(1, "first", "second")


class Switchover(PageTest):
    def test_a_switch_over_keeps_jobs_and_leases(self):
        reader = self.reader
        self.start_east()
        self.on(1, "enqueue mail second")
        lease = self.on(1, "reserve mail --lease 1h").split()[0]
        for node in WEST[1:]:
            self.on(1, f"cluster add {node} 10.1.0.{node}:7400 --standby")
            reader.start(f"holdfast serve --node-id {node} --listen 10.1.0.{node}:7400 "
                         "--join 10.0.0.1:7400 --data-dir /var/lib/holdfast")
        self.add_standby()
        with reader.section(GUIDE, "Switch over"):
            self.await_protected(*WEST)
            reader.step()
        self.await_voters(*WEST)
        self.on(1, f"delete {lease}")
        self.assert_mail(10, "second")


class Drill(PageTest):
    def test_a_drill_leaves_production_alone(self):
        reader = self.reader
        receiver = self.enterContext(receiving())
        reader.env["HOLDFAST_PUSH_ALLOW"] = "localhost"
        self.start_east()
        # Only the copy will resume this queue, so any push comes from the copy.
        self.on(1, f"push subscribe hooks {receiver.url}/200/hooks")
        self.on(1, "pause hooks")
        event = self.on(1, "enqueue hooks event").strip()
        self.on(1, "backup create offsite.hfb --backup-key-file /etc/holdfast/backup.key "
                   f"--timeout {PATIENCE_S}")
        reader.run("cp /etc/holdfast/backup.key offsite.key")
        self.add_standby()
        standby = self.nodes[10]

        with reader.section(GUIDE, "Run a drill"):
            standby.stop()
            reader.step(10)
            standby.start()
            reader.step()
            reader.step()
            self.assertIn("mail", reader.step())
            self.assert_mail(7499, "first")
            self.on(7499, "enqueue mail drill")
            self.on(7499, "resume hooks")
            self.assertIn("runs as a drill", self.on(7499, f"why {event}", ANY_CODE))
            self.assertEqual(receiver.pushes, [])
            self.nodes[10].stop()

            reader.step()
            reader.step()
            self.assertEqual(self.on(7499, "health --wait 5m"), "node 1 serves\n")
            self.assert_mail(7499, "first")
        self.await_protected(10)
        self.assert_mail(1, "first")


class Undo(PageTest):
    def test_a_mistaken_fence_can_be_undone(self):
        reader = self.reader
        self.start_east()
        self.add_standby()
        self.nodes[10].stop()
        self.on(1, "enqueue mail second")
        recover = "holdfast cluster recover --data-dir /var/lib/holdfast"
        wait_until(lambda: "still has a majority" in reader.run(f"{recover} --dry-run", 10))
        reader.run(f"{recover} --unsafe --fence --force", 10)
        self.nodes[10].start()
        self.await_fence(*EAST)

        with reader.section(REFERENCE, "Undo a fence"):
            self.nodes[10].stop()
            self.empty(10)
            reader.step(*EAST)
            for node in EAST:
                self.nodes[node].start()
            self.await_nodes(*EAST)
            reader.step()
            self.nodes[10].start()
        self.await_protected(10)
        self.assert_mail(1, "first", "second")


if __name__ == "__main__":
    unittest.main()
