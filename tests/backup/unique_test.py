"""No recovery and no restore issues a job id or a lease token a second time.

    unique_test.py HOLDFAST [CLASS]

Each survivor lags: the lost nodes have issued ids and tokens that it has never seen.
"""

import json
import os
import random
import shutil
import sys
import unittest
from typing import Any

from tests.backup.lab import Lab, Server
from tests.harness import overlap
from tests.harness.clock import SteppedClock
from tests.harness.cluster import member_settings
from tests.harness.ports import reserve_address
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
SHARDS = 2
STEP = 2**32
HOUR = {"seconds": 3600}


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))
        self.queues: dict[int, str] = {}
        self.last_ids = [0] * SHARDS
        self.last_tokens: dict[int, int] = {}  # by job
        self.leases: list[Any] = []

    def cluster(self, *flags: str) -> list[Server]:
        nodes = self.lab.cluster(3, "--shards", str(SHARDS), *flags)
        for name in (f"queue{number}" for number in range(100)):
            (job,) = nodes[0].enqueue(name, {"priority": 1})
            self.queues.setdefault(job % SHARDS, name)
            if len(self.queues) == SHARDS:
                break
        return nodes

    def issue(self, server: Server, steps: int | None = None) -> None:
        """Gets an id and a token in each shard. The first job of each queue stays reserved.

        `steps` is the number of recoveries of single shards, if no clock has chosen the ids.
        """
        server.cli("queue", "list", "--timeout", PATIENCE_S)  # waits for the leaders
        if self.leases:
            server.call("Release", leases=self.leases)
        self.leases = []
        for shard, queue in self.queues.items():
            (new,) = server.enqueue(queue, {"priority": 2})
            self.assertGreater(new, self.last_ids[shard])
            if steps is not None:
                self.assertEqual(new // SHARDS // STEP, steps)
            self.last_ids[shard] = new
            (job,) = server.call("Reserve", queues=[queue], lease=HOUR).jobs
            self.assertGreater(job.lease.token, self.last_tokens.get(job.id, 0))
            self.last_tokens[job.id] = job.lease.token
            self.leases.append(job.lease)

    def expect_leases_ended(self, server: Server) -> None:
        queues = server.call("ListQueues").queues
        self.assertEqual({queue.counts.reserved for queue in queues}, {0})

    def lose(self, survivor: Server, others: list[Server], steps: int | None = None) -> None:
        self.issue(survivor, steps)
        wait_until(lambda: list(survivor.contents(stale=True)) == list(survivor.contents()))
        survivor.stop()
        for _ in range(2):
            self.issue(others[0], steps)
        for node in others:
            node.kill()

    def recover(self, node: Server, *flags: object) -> Any:
        return self.lab.ask("cluster", "recover", "--unsafe", "--data-dir", node.data, *flags)


class Whole(Case):
    def recover_with_crashes(self, node: Server, *flags: object) -> None:
        """Kills the command in the midst of the shards. A repeat must not advance one again."""
        seed = random.randrange(2**32)
        print("seed", seed)
        draw = random.Random(seed)
        state = node.data / "state"
        for _ in range(4):
            command = self.lab.spawn("cluster", "recover", "--unsafe", "--data-dir", node.data,
                                     *flags)
            # Each flush adds files to this folder.
            for _ in range(draw.randint(1, 8)):
                was = state.stat().st_mtime_ns
                wait_until(lambda was=was, command=command: state.stat().st_mtime_ns != was
                           or command.poll() is not None, pause_s=0.001)
            command.kill()
            command.wait()
            if flags and (node.data / "recovery-ids").exists() and "recovery" in json.loads(
                    (node.data / "identity.json").read_text()):
                self.assertIn("again with --generation 3", self.lab.run(
                    "cluster", "recover", "--unsafe", "--data-dir", node.data, code=1)[1])
        self.recover(node, *flags)

    def alone(self, node: Server) -> Server:
        node.settings["initial_cluster"] = None
        return node.start().wait_ready()

    def test_whole_node_twice_then_another_survivor_then_a_restore(self) -> None:
        first, second, third = self.cluster()
        self.lab.back_up(first, "backup")
        self.lose(first, [second, third], steps=0)
        self.assertEqual(self.recover(first)["lost_transfers"], [])
        self.expect_leases_ended(self.alone(first))

        joined = []
        for number in (4, 5):
            address = reserve_address()
            first.cli("cluster", "add", number, address)
            joined.append(self.lab.start(f"node{number}", node_id=number, listen=address,
                                         join=first.address).wait_ready())
        wait_until(lambda: 3 * SHARDS == sum(
            bool(copy.get("votes"))
            for member in first.ask("cluster", "status", codes=range(11))["members"]
            for copy in member.get("status", {}).get("replicas", [])))
        self.lose(first, joined)
        self.recover_with_crashes(first)
        self.issue(self.alone(first))
        first.kill()

        self.recover_with_crashes(second, "--generation", 3)
        self.issue(self.alone(second))
        self.issue(self.lab.restore("backup", "restored", "--generation", "4"))

    def test_each_use_of_the_same_backup_or_disk_issues_higher_ids_and_tokens(self) -> None:
        """Without --generation, the second use repeated those of the first."""
        def use(node: Server) -> None:
            self.issue(node)
            node.kill()

        first, *others = self.cluster()
        self.lab.back_up(first, "backup")
        self.lose(first, others)
        use(self.lab.restore("backup", "once"))
        for name in "disk", "same-disk":
            shutil.copytree(first.data, self.lab.folder / name)
            self.lab.run("cluster", "recover", "--unsafe", "--data-dir", name)
            use(self.lab.start(name).wait_ready())

        members = member_settings(2)
        for each in members:
            self.lab.run("backup", "restore", "backup", "--data-dir", f"founder{each['node_id']}",
                         "--node-id", each["node_id"], "--initial-cluster", each["initial_cluster"])
        founders = [self.lab.start(f"founder{each['node_id']}", **each) for each in members]
        self.issue(founders[0].wait_ready())
        wait_until(lambda: list(founders[1].contents(stale=True)) == list(founders[0].contents()))
        for node in founders:
            node.kill()

        twice = self.lab.restore("backup", "twice")
        self.lab.back_up(twice, "young")
        use(twice)
        for name in "ahead-of-the-clock", "ahead-again":
            use(self.lab.restore("young", name))

    def test_wrong_clock_stops_a_restore_and_a_recovery(self) -> None:
        clock, folder = SteppedClock(self.lab.folder), self.lab.folder
        survivor, lost = (self.lab.start(f"node{each['node_id']}", shards=1, env=clock.env, **each)
                          for each in member_settings(2))
        self.lab.back_up(survivor.wait_ready(), "backup")
        lost.kill()
        survivor.stop()
        clock.set(-3600)
        for words in (("backup", "restore", folder / "backup", "--data-dir", folder / "new"),
                      ("cluster", "recover", "--unsafe", "--data-dir", survivor.data)):
            self.assertIn("Set the clock", run(BINARY, *words, env=clock.env, codes=[1]).stderr)
            run(BINARY, *words, "--generation", 2, env=clock.env)

    def test_restore_refuses_a_directory_with_data(self) -> None:
        node = self.lab.start("node", "--shards", "1").wait_ready()
        self.lab.back_up(node, "backup")
        node.enqueue("mail", {"body": b"later"})
        node.stop()
        self.assertIn("never overwrites", self.lab.run("backup", "restore", "backup", "--data-dir",
                                                       node.data, code=1)[1])
        self.assertEqual(len(node.start().wait_ready().jobs("mail")), 1)

    def test_lost_transfers_are_named(self) -> None:
        nodes = self.cluster("--replicas", "3")
        first = nodes[0]
        first.cli("cluster", "placement", "--wait", "--wait-timeout", PATIENCE_S)
        self.lab.back_up(first, "backup")
        for count in (2, 3):
            first.enqueue(self.queues[0], {})
            first.call("Complete", lease=first.reserve(self.queues[0], 1)[0].lease,
                       follow_ups=[{"queue": self.queues[1], "job": {}}])
            wait_until(lambda count=count: len(first.jobs(self.queues[1])) == count)
        wait_until(lambda: "on_their_way" not in self.lab.back_up(first, os.urandom(8).hex()))
        for node in nodes:
            node.stop()
        # The backup puts the node's copy of shard 1 behind that of shard 0.
        self.recover(first, "--shard", 1, "--backup", "backup")
        shown = self.lab.ask("cluster", "recover", "--dry-run", "--data-dir", first.data)
        self.assertRegex("\n".join(shown["warnings"]),
                         "shard 1 continues from an earlier recover --shard.*prepared/1")
        self.assertEqual(self.recover(first)["lost_transfers"],
                         [{"from_shard": 0, "to_shard": 1, "transfers": 2}])
        self.assertEqual(len(self.alone(first).jobs(self.queues[1])), 1)

    def test_damaged_survivor_keeps_its_other_jobs_and_issues_new_ids(self) -> None:
        survivor, lost = self.lab.cluster(2, "--shards", "1")
        body = random.Random(1).randbytes(100_000)
        survivor.enqueue("large", {"body": body})
        (last,) = survivor.enqueue("small", {"body": b"intact"})
        lost.kill()
        survivor.stop()
        (file,) = (path for path in (survivor.data / "state").iterdir()
                   if path.is_file() and body[50_000:50_100] in path.read_bytes())
        file.write_bytes(file.read_bytes().replace(body[50_000:50_100], bytes(100)))
        self.recover(survivor)
        self.alone(survivor)
        for command in "problems", "why", "failures":  # None may read the damaged body.
            survivor.cli(command, "large")
        self.assertGreater(survivor.enqueue("small", {})[0], last + STEP)
        (job,) = survivor.reserve("small", 1)
        self.assertEqual(job.body, b"intact")
        self.assertGreater(job.lease.token, STEP)


class Shards(Case):
    def test_shard_from_a_replica_backups_and_nothing_then_a_restore(self) -> None:
        first, *others = self.cluster("--replicas", "3")
        # The third recovery comes from an older backup than the second.
        sources = [(), ("--backup", "backup1"), ("--backup", "backup0"), ("--empty",)]
        for generation, source in enumerate(sources):
            wait_until(lambda: all(len(shard["voters"]) == 3 for shard in first.ask(
                "cluster", "placement", "--wait", "--wait-timeout", PATIENCE_S)["shards"]))
            for node in others:
                node.wait_ready()
            self.lab.back_up(first, f"backup{generation}")
            self.lose(first, others, steps=generation)
            self.recover(first, "--shard", 0, "--grace", 0)
            self.recover(first, "--shard", 1, "--grace", 0, *source)
            self.expect_leases_ended(first.start().wait_ready())
            self.issue(first, steps=generation + 1)
            wait_until(lambda: all(shard["voters"] == [1] for shard in
                                   first.ask("cluster", "placement")["shards"]))
            for node in others:
                node.start()
        self.issue(self.lab.restore("backup0", "restored"))


if __name__ == "__main__":
    overlap.main()
