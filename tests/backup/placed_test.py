"""Backups, restores and forced recoveries of a cluster in which no disk holds everything.

    [HOLDFAST_BACKUP_NODES=9] placed_test.py HOLDFAST [CLASS]
"""

import concurrent.futures
import contextlib
import itertools
import os
import shutil
import sys
import threading
import unittest

import grpc

from tests.backup.lab import Lab
from tests.harness.cluster import member_settings
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
NODES = int(os.environ.get("HOLDFAST_BACKUP_NODES", "5"))
STEP = 2**32  # by which a restore advances ids and tokens


def zone_of(node_id):
    return "abc"[node_id % 3]


def bodies(server, *queues):
    return sorted(job.body for queue in queues for job in server.jobs(queue))


def pass_on(server, job, queue):
    server.call("Complete", lease=job.lease,
                follow_ups=[{"queue": queue, "job": {"body": job.body}}])


class Case(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(BINARY))

    def start(self, name, members, *flags):
        return [self.lab.start(f"{name}{one['node_id']}", *flags, zone=zone_of(one["node_id"]),
                               **one) for one in members]

    def placed_cluster(self, count, shards):
        nodes = self.start("node", member_settings(count), "--shards", shards, "--replicas", 3)
        for node in nodes:
            node.wait_ready()
        wait_until(lambda: nodes[0].ask("cluster", "placement")["placed"])
        self.settle(nodes[0], "placement")
        return nodes

    def settle(self, node, *command):
        return node.ask("cluster", *command, "--wait", "--wait-timeout", PATIENCE_S)


class Shares(Case):
    RING = [f"step{number}" for number in range(8)]
    SHARDS = 2 * NODES - 2

    @contextlib.contextmanager
    def traffic(self, server):
        """Sends jobs around the ring, and so from shard to shard."""
        stop = threading.Event()

        def work():
            for queue, later in itertools.cycle(itertools.pairwise([*self.RING, self.RING[0]])):
                if stop.is_set():
                    return
                try:
                    for job in server.reserve(queue, 5):
                        pass_on(server, job, later)
                except grpc.RpcError as error:  # as during an election
                    print(error)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            worker = pool.submit(work)
            try:
                yield
            finally:
                stop.set()
            worker.result()

    def restore_on(self, name, members, backup, *flags):
        return [self.lab.ask("backup", "restore", backup, "--data-dir", f"{name}{one['node_id']}",
                             "--node-id", one["node_id"],
                             "--initial-cluster", one["initial_cluster"], *flags)
                for one in members]

    def expect_whole(self, backup):
        self.assertEqual(backup["jobs"] + backup.get("on_their_way", 0), len(self.expected))

    def expect_jobs(self, nodes):
        for node in nodes:
            node.wait_ready()
        counts = (f"count{os.urandom(4).hex()}" for _ in itertools.count())
        wait_until(lambda: "on_their_way" not in self.lab.back_up(nodes[0], next(counts)))
        self.assertEqual(bodies(nodes[-1], *self.RING), self.expected)

    def back_up_during_moves(self, nodes):
        lab = self.lab
        with self.traffic(nodes[0]):
            # Nobody reads its pipe, so this one stalls until node 2 has dropped all that it pinned.
            stalled = lab.spawn("backup", "create", "-", "--endpoint", nodes[1].address,
                                "--timeout", PATIENCE_S)
            head = os.read(stalled.stdout.fileno(), 1)
            self.assertTrue(nodes[0].ask("cluster", "drain", 2)["moves"])
            for number, node in enumerate(itertools.cycle(nodes)):
                self.expect_whole(lab.back_up(node, f"moving{number}"))
                if nodes[0].ask("cluster", "placement")["settled"]:
                    break
                self.assertLess(number, 500)
        self.assertEqual(nodes[0].ask("cluster", "placement")["nodes"][1]["copies"], 0)
        self.assertIsNone(stalled.poll())
        rest, errors = stalled.communicate(timeout=PATIENCE_S)
        self.assertEqual(stalled.returncode, 0, errors)
        (lab.folder / "stalled").write_bytes(head + rest)

    def test_a_backup_during_moves_restores_whole_and_as_shares(self):
        lab, nodes = self.lab, self.placed_cluster(NODES, self.SHARDS)
        self.expected = []
        for queue in self.RING:
            made = [f"{queue} {number} ".encode() * 200 for number in range(30)]
            nodes[0].call("UpdateQueue", queue={"name": queue, "max_jobs": 10_000})
            nodes[0].enqueue(queue, *({"body": body} for body in made))
            self.expected = sorted(self.expected + made)
        self.back_up_during_moves(nodes)
        nodes[2].kill()
        self.expect_whole(lab.back_up(nodes[1], "one_down"))
        self.expect_whole(lab.back_up(nodes[1], "stale", "--stale"))
        for node in nodes:
            node.kill()
        self.assertIn("--shard", lab.run("cluster", "recover", "--unsafe", "--data-dir", "node2",
                                         code=1)[1])

        members = member_settings(3)
        self.restore_on("three", members, "moving0")
        three = self.start("three", members)
        self.expect_jobs(three)
        self.assertFalse(three[0].ask("cluster", "placement")["placed"])
        # A disk that is restored again has forgotten its votes.
        three[2].kill()
        shutil.rmtree(three[2].data)
        self.restore_on("three", members[2:], "moving0")
        self.expect_refusal(three[2].start(), "but this data directory does not")
        for node in three:
            node.kill()

        members = member_settings(NODES)
        zones = ",".join(f"{node}={zone_of(node)}" for node in range(1, NODES + 1))
        shares = [one["restored_shards"] for one in
                  self.restore_on("share", members, "stalled", "--replicas", 3, "--zones", zones)]
        self.assertEqual(sum(map(len, shares)), 3 * self.SHARDS + 2)
        many = self.start("share", members)
        self.expect_jobs(many)
        placement = self.settle(many[0], "placement")
        self.assertEqual([node["copies"] for node in placement["nodes"]], list(map(len, shares)))
        for shard in placement["shards"]:
            self.assertEqual(shard["voters"], [node for node, share in enumerate(shares, 1)
                                               if shard["shard"] in share])

    def expect_refusal(self, node, text):
        wait_until(lambda: not node.running())
        self.assertIn(text, node.log_tail())

    def test_nodes_that_were_restored_differently_found_no_cluster(self):
        self.lab.back_up(self.lab.start("old", "--shards", 2).wait_ready(), "backup")
        members = member_settings(2)
        self.restore_on("new", members[:1], "backup", "--replicas", 3)
        self.restore_on("new", members[1:], "backup")
        nodes = self.start("new", members)
        stopped = wait_until(lambda: [node for node in nodes if not node.running()])
        self.expect_refusal(stopped[0], "with the same flags")


class Recovery(Case):
    SHARDS = 4

    def queues_by_shard(self, server):
        queues = {}
        for name in (f"queue{number}" for number in range(100)):
            job, = server.enqueue(name, {"body": b"old"})
            if queues.setdefault(job % self.SHARDS, name) == name:
                server.call("UpdateQueue", queue={"name": name, "max_jobs": 10_000})
            if len(queues) == self.SHARDS:
                break
        return [queues[shard] for shard in range(self.SHARDS)]

    def send(self, server, source, target, body):
        """Sends a job through the outbox, waits for it, and deletes it."""
        server.enqueue(source, {"body": body, "priority": 0})
        pass_on(server, server.reserve(source, 1)[0], target)
        job, = wait_until(lambda: [job for job in server.jobs(target) if job.body == body])
        server.cli("jobs", "delete", job.id)

    def exchange(self, server, queues, body):
        for source, target in itertools.permutations(queues, 2):
            self.send(server, source, target, body + source.encode())

    def recover(self, node, shard, *flags):
        return self.lab.ask("cluster", "recover", "--unsafe", "--data-dir", node.data,
                            "--shard", shard, "--grace", 0, *flags)["recovered_generation"]

    def test_shards_continue_from_a_replica_a_backup_and_nothing(self):
        lab, nodes = self.lab, self.placed_cluster(5, self.SHARDS)
        first = nodes[0]
        for shard in (1, 2, 3):
            self.settle(first, "place", shard, "3,4,5")
        queues = self.queues_by_shard(first)
        lab.back_up(first, "backup")
        for _ in range(2):  # so that the backup's channels are behind
            self.exchange(first, queues, b"before")
        last_ids = [first.enqueue(queue, {"body": b"recent"})[0] for queue in queues]
        tokens = [first.reserve(queue, 1)[0].lease.token for queue in queues]
        lab.back_up(nodes[2], "caught_up")
        nodes[2].enqueue(queues[1], {"body": b"unflushed"})
        nodes[2].wait_until(lambda: b"unflushed" in b"".join(nodes[2].contents(queues[1], True)))
        for node in nodes[2:]:
            node.kill()
        nodes[1].stop()

        self.assertEqual(self.recover(nodes[2], 1), 1)
        self.assertEqual(self.recover(nodes[2], 1, "--empty"), 1)  # a repeat changes nothing
        self.assertIn("--backup", lab.run("cluster", "recover", "--unsafe", "--shard", 2,
                                          "--data-dir", nodes[1].data, code=1)[1])
        # Node 3 has copies of these shards too, to which the start would yield.
        self.recover(nodes[1], 2, "--backup", "backup", "--force")
        self.recover(nodes[1], 3, "--empty")
        self.recover(nodes[1], 3, "--empty", "--force")  # it can be added later
        for node in [node.start() for node in nodes[1:3]]:
            node.wait_ready()
        for lost in (4, 5):
            first.cli("cluster", "remove", lost, "--yes")
        self.assertEqual({tuple(shard["voters"])
                          for shard in self.settle(first, "placement")["shards"]}, {(1, 2, 3)})
        self.assertEqual(bodies(first, queues[1]), [b"old", b"recent", b"unflushed"])
        self.assertEqual(bodies(first, queues[2]), [b"old"])
        for shard in (1, 2):
            self.assertGreater(first.reserve(queues[shard], 1)[0].lease.token, tokens[shard])
        for shard in (1, 2, 3):
            self.assertGreater(first.enqueue(queues[shard], {"body": b"new"})[0],
                               last_ids[shard] + STEP)
        self.exchange(first, queues, b"after")
        self.assertEqual(bodies(first, queues[3]), [b"new"])

        # Now shard 0 loses its majority, too.
        lab.back_up(first, "later")
        for node in nodes[:3]:
            node.kill()
        self.assertEqual([self.recover(first, shard) for shard in range(self.SHARDS)], [1, 2, 2, 2])
        first.start().wait_ready()
        for lost in (2, 3):
            first.cli("cluster", "remove", lost, "--yes")
        wait_until(lambda: len(first.ask("cluster", "placement")["nodes"]) == 1)
        # No table of members that was lost with shard 0 can have this version.
        self.assertGreaterEqual(first.ask("cluster", "status", codes=range(11))["version"], STEP)
        self.assertEqual(bodies(first, queues[3]), [b"new"])

        # Node 2 has every shard, so it can become a new cluster. So can a backup.
        first.kill()
        lab.run("cluster", "recover", "--unsafe", "--data-dir", nodes[1].data)
        for alone in (lab.start("node2", node_id=2).wait_ready(), lab.restore("later", "restored")):
            self.assertFalse(alone.ask("cluster", "placement")["placed"])
            self.assertEqual(bodies(alone, queues[3]), [b"new"])


if __name__ == "__main__":
    unittest.main()
