"""Backups, restores and a forced recovery of jobs on their way, and of batches.

    outbox_test.py HOLDFAST [CLASS]
"""

import concurrent.futures
import os
import sys
import threading
import unittest

import grpc

from tests.api.contract.stubs import v1
from tests.backup.lab import Lab
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))


def follow_up(queue, body, **fields):
    return {"queue": queue, "job": {"body": body, **fields}}


def jobs_of(server, queue, state=v1.JOB_STATE_READY):
    """In the order of their arrival."""
    if queue not in [one.name for one in server.call("ListQueues").queues]:
        return []
    return sorted(server.jobs(queue, state), key=lambda job: job.id)


def bodies(server, *queues):
    return [job.body for queue in queues for job in jobs_of(server, queue)]


class Case(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(BINARY))
        self.backups = 0

    def move(self, server, source, target, *flags):
        self.lab.run("jobs", "move", "--queue", source, "--to", target, "--state", "ready",
                     "--yes", "--no-wait", *flags, "--endpoint", server.address)

    def on_their_way(self, server):
        self.backups += 1
        return self.lab.back_up(server, f"count{self.backups}").get("on_their_way", 0)

    def restore(self, server, backup, *queues, code=0):
        """Returns the summary and the warnings."""
        output, errors = self.lab.run("backup", "restore", backup, "--endpoint", server.address,
                                      "--timeout", PATIENCE_S, "--queue", *queues, code=code)
        return output.decode(), errors


class Traffic(Case):
    RING = [f"step{number}" for number in range(6)]

    def pass_on(self, server, stop):
        """Sends jobs around the ring until it is stopped."""
        while not stop.is_set():
            for queue, later in zip(self.RING, self.RING[1:] + self.RING[:1], strict=True):
                try:
                    for job in server.reserve(queue, 10):
                        server.call("Complete", lease=job.lease,
                                    follow_ups=[follow_up(later, job.body)])
                except grpc.RpcError as error:  # as during an election
                    print(error)

    def test_each_travelling_job_is_restored_once(self):
        lab, nodes = self.lab, self.lab.cluster(3, "--shards", "4")
        expected = []
        for queue, count in [("old", 1000), ("new", 1), *((queue, 20) for queue in self.RING)]:
            made = [f"{queue} {number}".encode() for number in range(count)]
            nodes[0].enqueue(queue, *({"body": body} for body in made))
            expected += made
        expected.sort()
        queues = ["old", "new", *self.RING]
        for queue in queues:  # so that an empty one stays
            nodes[0].call("UpdateQueue", queue={"name": queue, "max_jobs": 10_000})
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            workers = [pool.submit(self.pass_on, node, stop) for node in nodes[:2]]
            try:
                self.move(nodes[0], "old", "new", "--rate", "200")
                wait_until(lambda: nodes[0].call("GetQueue", name="new").counts.ready > 1)
                # At the same time, so that they end each other's pauses.
                made = list(pool.map(lab.back_up, nodes, ("one", "two", "three")))
            finally:
                stop.set()
            for worker in workers:
                worker.result()
        for node in nodes:
            node.kill()
        for backup in made:
            self.assertEqual(backup["jobs"] + backup.get("on_their_way", 0), len(expected))
            self.assertEqual((backup["buried"], backup["queue_count"]), (0, len(queues)))

        whole = lab.restore("one", "whole")
        wait_until(lambda: b"running" not in lab.run(
            "task", "list", "--endpoint", whole.address)[0].lower())
        wait_until(lambda: self.on_their_way(whole) == 0)
        self.assertEqual(sorted(bodies(whole, *queues)), expected)

        other = lab.start("other", "--shards", "2").wait_ready()
        self.restore(other, "two", *queues)
        self.assertEqual(sorted(bodies(other, *queues)), expected)


class Stuck(Case):
    # Behind the queue's own job. The letter has the lowest id, but leaves after the moved jobs.
    ARRIVALS = [b"own", b"first", b"second", b"letter", b"follow-up"]

    def block(self, server):
        """Leaves four jobs of three kinds on their way to the queue "full"."""
        server.call("UpdateQueue", queue={"name": "full", "max_jobs": 1})
        server.call("UpdateQueue", queue={"name": "source", "dead_letter_queue": "full",
                                          "retry_policy": {"max_attempts": 1}})
        server.enqueue("full", {"body": b"own"})
        lease = {"seconds": 3600}
        server.enqueue("source", {"body": b"letter", "lease": lease},
                       {"body": b"step", "lease": lease})
        letter, step = server.reserve("source", 2)
        server.enqueue("source",
                       {"body": b"first", "priority": 1, "attributes": {"a": "b"}, "group": "g"},
                       {"body": b"second", "priority": 2, "dedup_key": "key"})
        self.move(server, "source", "full")
        wait_until(lambda: not bodies(server, "source"))
        server.call("Release", leases=[letter.lease], mode=v1.RELEASE_MODE_FAIL)
        server.call("Complete", lease=step.lease,
                    follow_ups=[follow_up("full", b"follow-up", priority=7)])

    def make_room(self, server):
        server.call("UpdateQueue", queue={"name": "full", "max_jobs": 100})

    def expect_arrivals(self, server):
        wait_until(lambda: len(bodies(server, "full")) >= len(self.ARRIVALS))
        jobs = jobs_of(server, "full")
        self.assertEqual([job.body for job in jobs], self.ARRIVALS)
        self.assertEqual([job.priority for job in jobs], [1024, 1, 2, 1024, 7])
        self.assertEqual((dict(jobs[1].attributes), jobs[1].group), ({"a": "b"}, "g"))
        return jobs

    def test_jobs_behind_a_full_queue_are_shown_and_restored_in_order(self):
        lab, old = self.lab, self.lab.start("old", "--shards", "3").wait_ready()
        self.block(old)
        backup = lab.back_up(old, "backup")
        self.assertEqual([backup[key] for key in ("queue_count", "jobs", "on_their_way")],
                         [2, 1, 4])
        self.assertEqual(lab.ask("backup", "verify", "backup"), backup)
        shown = lab.ask("backup", "show", "backup", "--queues")["queues"]
        self.assertEqual([(queue["name"], queue.get("on_their_way")) for queue in shown],
                         [("full", 4), ("source", None)])
        self.assertIn("may be missing", lab.run("backup", "create", "stale", "--stale",
                                                "--endpoint", old.address)[1])

        whole = lab.restore("backup", "whole")
        self.assertEqual(lab.back_up(whole, "again")["digest"], backup["digest"])
        self.make_room(whole)
        self.assertEqual(self.expect_arrivals(whole)[3].origin.queue, "source")

        other = lab.start("other", "--shards", "1").wait_ready()
        self.assertIn("0 restored, 0 restored before", self.restore(other, "backup", "source")[0])
        self.assertIn("QUEUE_FULL_JOBS", self.restore(other, "backup", "full", code=1)[1])
        self.make_room(other)
        self.assertRegex(self.restore(other, "backup", "full")[1],
                         "(?s)were in transit.*lose their origin")
        self.assertIn("0 restored, 5 restored before", self.restore(other, "backup", "full")[0])
        self.assertFalse(self.expect_arrivals(other)[1].HasField("expire_time"))

    def test_forced_recovery_keeps_jobs_on_their_way(self):
        survivor, lost = self.lab.cluster(2, "--shards", "3")
        self.block(survivor)
        lost.kill()
        survivor.kill()
        self.lab.run("cluster", "recover", "--unsafe", "--data-dir", survivor.data)
        alone = self.lab.start("node1").wait_ready()
        self.make_room(alone)
        self.expect_arrivals(alone)


class Batches(Case):
    def add(self, server, name, *members, close=False, **batch):
        batch = {"on_success": follow_up("reports", f"{name} succeeded".encode()),
                 "on_end": follow_up("reports", f"{name} ended".encode()), **batch}
        server.call("Enqueue", queue="rows", jobs=[{"body": body} for body in members],
                    batch={"name": name, "close": close, **batch})

    def source(self):
        """Two open and two closed batches, of which one each has had a failure."""
        old = self.lab.start("old", "--shards", "3").wait_ready()
        for name in ("open-failed", "failed", "closed"):
            self.add(old, name, b"ends")
        first, second, done = old.reserve("rows", 3)
        old.call("Bury", leases=[first.lease, second.lease])
        old.call("Delete", leases=[done.lease])
        self.add(old, "open", b"1")
        self.add(old, "closed", b"2")
        old.enqueue("rows", {"body": b"3"})
        self.add(old, "closed", b"4", close=True)
        self.add(old, "failed", b"5", close=True)
        old.reserve("rows", 2)
        self.lab.back_up(old, "backup")
        return old

    def expect_batches(self, server):
        jobs = server.reserve("rows", 10)
        self.assertEqual([(job.body, job.batch) for job in jobs],
                         [(b"1", "open"), (b"2", "closed"), (b"3", ""), (b"4", "closed"),
                          (b"5", "failed")])
        self.assertEqual(bodies(server, "reports"), [])
        server.call("Delete", leases=[job.lease for job in jobs])
        self.assertEqual({batch.name for batch in server.call("ListBatches").batches
                          if batch.state == v1.BATCH_STATE_OPEN}, {"open", "open-failed"})
        server.call("Enqueue", queue="rows", batch={"name": "open", "close": True})
        self.add(server, "open-failed", close=True)
        wait_until(lambda: len(bodies(server, "reports")) >= 6)
        self.assertEqual(sorted(bodies(server, "reports")),
                         [b"closed ended", b"closed succeeded", b"failed ended", b"open ended",
                          b"open succeeded", b"open-failed ended"])

    def test_whole_restore_keeps_batches_and_their_counts(self):
        self.source()
        new = self.lab.restore("backup", "new").crash()
        self.expect_batches(new)
        self.assertEqual(new.call("GetBatch", queue="rows", name="closed").done, 3)

    def test_restore_by_queue_sends_each_follow_up_once(self):
        self.source()
        new = self.lab.start("new", "--shards", "2").wait_ready()
        new.call("UpdateQueue", queue={"name": "rows", "max_jobs": 4})
        self.restore(new, "backup", "rows", code=1)
        new.call("UpdateQueue", queue={"name": "rows", "max_jobs": 100})
        self.assertIn("count only the jobs", self.restore(new, "backup", "rows")[1])
        self.restore(new, "backup", "rows")
        self.assertEqual(self.lab.run("backup", "restore", "backup", "--endpoint", new.address,
                                      "--queue", "rows", "--round", "2")[0],
                         b"0 restored, 0 restored before, 7 still there, 0 expired\n")
        self.expect_batches(new)
        counts, warnings = self.restore(new, "backup", "rows")
        self.assertEqual(counts, "0 restored, 7 restored before, 0 still there, 0 expired\n")
        self.assertRegex(warnings, r"\A.* --round 2 \(jobs: 7\)\n\Z")

    def test_jobs_on_their_way_join_their_batch(self):
        old = self.lab.start("old", "--shards", "2").wait_ready()
        self.add(old, "tree", b"root", close=True)
        old.call("UpdateQueue", queue={"name": "rows", "max_jobs": 1})
        old.call("Complete", lease=old.reserve("rows", 1)[0].lease,
                 follow_ups=[{**follow_up("rows", body), "join_batch": True}
                             for body in (b"1", b"2", b"3")])
        self.assertEqual(self.lab.back_up(old, "backup")["on_their_way"], 2)
        new = self.lab.start("new", "--shards", "1").wait_ready()
        new.call("UpdateQueue", queue={"name": "rows", "max_jobs": 100})
        self.restore(new, "backup", "rows")
        self.assertEqual(bodies(new, "rows"), [b"1", b"2", b"3"])
        batch = new.call("GetBatch", queue="rows", name="tree")
        self.assertEqual((batch.state, batch.pending), (v1.BATCH_STATE_CLOSED, 3))

    def test_batch_that_has_ended_since_is_left_alone(self):
        server = self.source()
        server.call("PurgeQueue", queue="rows")
        wait_until(lambda: len(bodies(server, "reports")) == 2)
        self.assertIn("without the follow-ups", self.restore(server, "backup", "rows")[1])
        self.assertEqual([job.batch for job in jobs_of(server, "rows")], ["open", "", "", "", ""])


if __name__ == "__main__":
    overlap.main()
