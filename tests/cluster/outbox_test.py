"""Travelling jobs arrive exactly once through faults: outbox_test.py HOLDFAST"""

import glob
import itertools
import pathlib
import sys
import unittest
from typing import Any

from tests.api.contract.calls import DAY_S, HOUR, Caller, lead
from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.harness import overlap
from tests.harness.ports import reserve_address
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

HOLDFAST = sys.argv.pop(1)
FLAGS = ("--shards=2", "--max-hot-jobs=1000")
FOLLOW_UPS = 1500  # More than fit in memory, or in one transfer.
MOVED = 20


class OutboxTest(unittest.TestCase):
    node: Node  # gets the calls

    def call(self, method: str, **fields: Any) -> Any:
        return Caller([self.node]).call(method, **fields)

    def configure(self, queue: str, **options: Any) -> None:
        self.call("UpdateQueue", queue={"name": queue, **options},
                  update_mask={"paths": list(options)})

    def queue_in(self, shard: int, prefix: str) -> str:
        """Returns the name of an empty queue of that shard. A job's id names its shard."""
        for name in (f"{prefix}{number}" for number in range(100)):
            job_id = self.call("Enqueue", queue=name, jobs=[{}]).results[0].job_id
            self.call("DeleteJobs", job_ids=[job_id])
            if job_id % 2 == shard:
                return name
        raise AssertionError(f"no queue is in shard {shard}")

    def take(self, queue: str) -> Any:
        return Caller([self.node]).take(queue)

    def lease(self, queue: str, body: bytes = b"", **enqueue: Any) -> Any:
        self.call("Enqueue", queue=queue, jobs=[{"body": body}], **enqueue)
        return self.take(queue).lease

    def counts(self, queue: str) -> Any:
        return self.call("GetQueue", name=queue).counts

    def on_their_way(self) -> int:
        """Only a backup counts the outboxes of all shards at one moment."""
        def back_up() -> list[int]:
            with temporary_folder() as folder:
                self.node.cli("backup", "create", f"{folder}/b")
                return [self.node.ask("backup", "verify", f"{folder}/b").get("on_their_way", 0)]

        return wait_until(back_up, ignore=AssertionError)[0]


class Travels(OutboxTest):
    """Jobs of each kind wait in the outbox of shard 0 for a full queue of shard 1."""

    def fill(self, node: Node) -> None:
        self.node = node
        self.room = 1
        self.source, self.target = self.queue_in(0, "source"), self.queue_in(1, "target")
        self.configure(self.target, max_jobs=self.room)
        self.call("Enqueue", queue=self.target, jobs=[{"body": b"blocker"}])
        self.configure(self.source, dead_letter_queue=self.target,
                       retry_policy=v1.RetryPolicy(max_attempts=1))
        for first in range(0, FOLLOW_UPS, 100):
            self.last_complete = {
                "lease": self.lease(self.source), "request_id": f"complete {first}",
                "follow_ups": [self.follow_up(b"%d" % (first + i)) for i in range(100)]}
            self.call("Complete", **self.last_complete)
        self.letter = self.lease(self.source, b"letter")
        self.call("Release", leases=[self.letter], mode=v1.RELEASE_MODE_FAIL)
        self.call("Delete", leases=[self.lease(self.source, batch=self.batch("ended", close=True))])
        self.member = self.lease(self.source, batch=self.batch("open"))
        self.call("Enqueue", queue=self.source, jobs=[{"body": b"moved"}] * MOVED)
        node.cli("jobs", "move", "--queue", self.source, "--to", self.target, "--state", "ready",
                 "--yes", "--no-wait")
        wait_until(lambda: self.on_their_way() == FOLLOW_UPS + 2 + MOVED)

    def follow_up(self, body: bytes) -> dict[str, Any]:
        return {"queue": self.target, "job": {"body": body}}

    def batch(self, name: str, **fields: Any) -> dict[str, Any]:
        return {"name": name, "on_end": self.follow_up(name.encode()), **fields}

    def admit(self, jobs: int) -> None:
        """Makes room for more jobs, and returns while they are probably still arriving."""
        before = self.counts(self.target).ready
        self.room += jobs
        self.configure(self.target, max_jobs=self.room)
        wait_until(lambda: self.counts(self.target).ready > before, pause_s=0.002)

    def check_each_arrives_once(self, node: Node) -> None:
        self.node = node
        self.assertTrue(self.call("Complete", **self.last_complete).replayed)
        self.call("Complete", lease=self.member,
                  follow_ups=[{"queue": self.source, "job": {}, "join_batch": True}])
        self.call("Enqueue", queue=self.source, batch={"name": "open", "close": True})
        self.assertEqual(self.call("GetBatch", queue=self.source, name="open").pending, 1)
        self.call("Bury", leases=[self.take(self.source).lease])
        self.configure(self.target, max_jobs=0)
        others = [b"blocker", b"ended", b"letter", *[b"moved"] * MOVED, b"open"]
        wait_until(lambda: self.counts(self.target).ready >= FOLLOW_UPS + len(others))
        wait_until(lambda: self.on_their_way() == 0)
        jobs: list[Any] = []
        while more := self.call("Reserve", queues=[self.target], max_jobs=1000, lease=HOUR).jobs:
            jobs += more
        self.assertEqual([int(job.body) for job in jobs if job.body.isdigit()],
                         list(range(FOLLOW_UPS)))
        self.assertEqual(sorted(job.body for job in jobs if not job.body.isdigit()), others)
        by_body = {job.body: job for job in jobs}
        origin, batch = by_body[b"letter"].origin, by_body[b"open"].ended_batch
        self.assertEqual((origin.queue, origin.job_id), (self.source, self.letter.job_id))
        self.assertEqual((batch.total, batch.done, batch.failed), (2, 1, 1))

    def test_transfer_stop_and_kill_of_both_leaders(self) -> None:
        nodes = self.enterContext(Nodes(HOLDFAST, 3, *FLAGS))
        self.fill(nodes[2])
        for shard, end in itertools.product((0, 1), (nodes[0].stop, nodes[0].kill)):
            self.admit(150)
            lead(nodes[1], 2, 1 - shard)
            lead(nodes[0], 1, shard)
            self.admit(150)
            end()
            nodes[0].start().wait_ready()
        self.check_each_arrives_once(nodes[0])

    def test_stop_and_crash_of_a_single_node(self) -> None:
        node = self.enterContext(Node(HOLDFAST, *FLAGS))
        self.fill(node)
        # A stop flushes, so the outbox is only on disk. The crash then replays changes to it.
        for end in (node.stop, node.kill):
            self.admit(500)
            end()
            node.start().wait_ready()
        self.check_each_arrives_once(node)

    def test_empty_node_gets_outbox_and_batches_by_snapshot(self) -> None:
        node = self.enterContext(Node(HOLDFAST, *FLAGS))
        self.fill(node)
        self.admit(100)
        # The last flush cuts the log, so a new member needs the state.
        node.restart().wait_ready()
        address = reserve_address()
        node.cli("cluster", "add", 2, address)
        other = self.enterContext(Node(HOLDFAST, *FLAGS, node_id=2, listen=address,
                                       join=node.address))
        for shard in (0, 1):
            lead(other, 2, shard)
        other.wait_until(lambda: other.cli("cluster", "remove", 1, "--yes"), ignore=AssertionError)
        self.check_each_arrives_once(other)

    def test_clock_steps_stall_no_job_and_end_no_batch(self) -> None:
        clock = pathlib.Path(self.enterContext(temporary_folder()), "clock")
        clock.write_text("+0\n")
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        node = self.enterContext(Node(HOLDFAST, *FLAGS, env={
            "LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}))
        self.fill(node)
        for step_s in (2 * DAY_S, -2 * DAY_S):
            clock.with_suffix(".new").write_text(f"{step_s:+}\n")
            clock.with_suffix(".new").replace(clock)
            self.admit(100)
        self.check_each_arrives_once(node)
        # It is kept for a day.
        self.assertEqual(self.call("GetBatch", queue=self.source, name="ended").done, 1)


if __name__ == "__main__":
    overlap.main()
