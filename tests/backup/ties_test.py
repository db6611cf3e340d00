"""Backups, restores and recoveries of strict batches, waiting cancels and jobs that met a limit.

    ties_test.py HOLDFAST [CLASS]
"""

import os
import sys
import unittest
from typing import Any

from tests.api.contract.stubs import v1
from tests.backup.lab import Lab, Server
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
HOUR = {"seconds": 3600}
BURIED = v1.JOB_STATE_BURIED
LARGE = bytes(500)
# A target may take a quarter of a shard's outbox.
OUTBOX_SHARE = 25_000


def follow_up(queue: str, body: bytes) -> dict[str, Any]:
    return {"queue": queue, "job": {"body": body}}


def configure(server: Server, queue: str, **options: Any) -> None:
    server.call("UpdateQueue", queue={"name": queue, **options},
                update_mask={"paths": list(options)})


def take(server: Server, queue: str) -> Any:
    return server.call("Reserve", queues=[queue], wait={"seconds": 60}, lease=HOUR).jobs[0]


def send(server: Server, source: str, *follow_ups: Any) -> int:
    """Completes a new job, and returns its id."""
    (job_id,) = server.enqueue(source, {"priority": 0, "keep_finished": HOUR})
    server.call("Complete", lease=take(server, source).lease, follow_ups=follow_ups)
    return job_id


def add_batch(server: Server, queue: str, *jobs: Any, **batch: Any) -> list[int]:
    """The batch is closed, and sends its follow-ups to the queue with "-ends" after that."""
    ends = {when: follow_up(f"{queue}-ends", when.encode()) for when in ("on_success", "on_end")}
    results = server.call("Enqueue", queue=queue, jobs=jobs,
                          batch={"name": "b", "close": True, **ends, **batch}).results
    return [result.job_id for result in results]


def members(server: Server, queue: str) -> list[tuple[bytes, str]]:
    """The ready jobs and then the buried ones, with their batches."""
    return [(job.body, job.batch) for job in server.jobs(queue) + server.jobs(queue, BURIED)]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.lab = self.enterContext(Lab(BINARY))

    def restore(self, server: Server, *queues: str, code: int = 0) -> str:
        """Returns the warnings and errors."""
        return self.lab.run("backup", "restore", "backup", "--endpoint", server.address,
                            "--timeout", PATIENCE_S, "--queue", *queues, code=code)[1]


class Ties(Case):
    def fill(self, server: Server) -> None:
        add_batch(server, "gone", {"body": b"buried", "buried": True}, keep={"seconds": 1})
        add_batch(server, "strict", {"body": b"buried", "buried": True}, {"body": b"pending"},
                  strict=True)
        _, kicked, _ = add_batch(server, "plain", {"body": b"buried", "buried": True},
                                 {"body": b"kicked", "buried": True}, {"body": b"pending"})
        server.call("KickJobs", job_ids=[kicked])

        # The cancel of this batch waits for its running job, and spares its buried one.
        configure(server, "cancels", cancel_mode=v1.CANCEL_MODE_WAIT, group_max_reserved=1,
                  keep_finished=HOUR)
        self.cancelled, _ = add_batch(server, "cancels", {"body": b"cancelled", "group": "g"},
                                      {"body": b"spared", "buried": True})
        server.enqueue("cancels", {"body": b"next", "group": "g"})
        take(server, "cancels")
        server.call("CancelBatch", queue="cancels", name="b")
        wait_until(lambda: server.call("Peek", job_id=self.cancelled).job.cancel_requested)

        configure(server, "small", max_bytes=300, max_jobs=2)
        self.parent = send(server, "source", *(follow_up("small", body) for body in (
            LARGE, b"fits", LARGE + b"waits", b"waits")))
        wait_until(lambda: server.jobs("small"))
        wait_until(lambda: members(server, "gone") == [(b"buried", "")])

    def finish(self, server: Server, queue: str, ends: list[bytes]) -> Any:
        """Kicks and deletes all jobs. Returns the batch, which must have sent these follow-ups."""
        server.call("Kick", queue=queue, max_jobs=9)
        server.call("Delete", leases=[job.lease for job in server.reserve(queue, 9)])
        jobs = [take(server, f"{queue}-ends") for _ in ends]
        self.assertEqual([job.body for job in jobs], ends)
        return jobs[0].ended_batch

    def expect_everything(self, server: Server) -> None:
        self.assertEqual(take(server, "cancels").body, b"next")
        record = server.call("Peek", job_id=self.cancelled, with_finished=True).job
        self.assertEqual((record.end.outcome, record.attempts), (v1.JOB_OUTCOME_CANCELLED, 1))
        ended = take(server, "cancels-ends").ended_batch
        self.assertEqual((ended.cancelled, ended.failed), (1, 1))

        self.assertEqual(members(server, "gone"), [(b"buried", "")])
        self.assertEqual(self.finish(server, "strict", [b"on_success", b"on_end"]).done, 2)
        self.assertEqual(members(server, "plain"),
                         [(b"kicked", "b"), (b"pending", "b"), (b"buried", "b")])
        self.assertEqual(self.finish(server, "plain", [b"on_success", b"on_end"]).done, 3)

        configure(server, "small", max_jobs=0)
        wait_until(lambda: len(server.jobs("small")) == 2)
        server.enqueue("small", {"body": b"of somebody else"})
        (listed,) = server.call("Peek", job_id=self.parent, with_finished=True).job.end.follow_ups
        self.assertEqual(
            [job.body for state in (v1.JOB_STATE_READY, BURIED) for job in server.call(
                "ListJobs", queue="small", state=state, view=v1.JOB_VIEW_FULL,
                filter={"follows": listed.selector}).jobs],
            [b"fits", b"waits", LARGE, LARGE + b"waits"])
        self.lab.back_up(server, "again")  # which audits the state

    def back_up(self) -> None:
        old = self.lab.start("old", "--shards", "2").wait_ready()
        self.fill(old)
        self.assertEqual(self.lab.back_up(old, "backup"),
                         self.lab.ask("backup", "verify", "backup"))

    def test_whole_restore_keeps_ties_and_ends_the_cancelled_job(self) -> None:
        self.back_up()
        self.expect_everything(self.lab.restore("backup", "new").crash())

    def test_recovery_of_a_shard_keeps_ties_and_ends_the_cancelled_job(self) -> None:
        nodes = self.lab.cluster(3, "--shards", "1", "--replicas", "3")
        survivor = nodes[0]
        survivor.cli("cluster", "placement", "--wait")
        survivor.cli("cluster", "transfer", 1)
        self.fill(survivor)
        for node in nodes:
            node.kill()
        self.lab.run("cluster", "recover", "--unsafe", "--data-dir", survivor.data, "--shard", 0,
                     "--grace", 0)
        self.expect_everything(survivor.start().wait_ready())

    def test_recovery_of_the_cluster_keeps_ties_and_ends_the_cancelled_job(self) -> None:
        survivor, lost = self.lab.cluster(2, "--shards", "2")
        self.fill(survivor)
        lost.kill()
        survivor.kill()
        self.lab.run("cluster", "recover", "--unsafe", "--data-dir", survivor.data)
        self.expect_everything(self.lab.start("node1").wait_ready())

    def test_restore_by_queue_keeps_batches_and_leaves_out_the_cancelled_job(self) -> None:
        self.back_up()
        new = self.lab.start("new", "--shards", "1").wait_ready()
        for _ in range(2):
            self.restore(new, "gone", "strict", "plain", "cancels")
        self.assertEqual(new.call("GetQueue", name="cancels").cancel_mode, v1.CANCEL_MODE_WAIT)
        self.assertEqual(members(new, "cancels"), [(b"next", ""), (b"spared", "")])
        self.assertTrue(take(new, "cancels-ends").ended_batch.cancel_requested)
        self.assertEqual(members(new, "gone"), [(b"buried", "")])
        self.assertEqual(self.finish(new, "strict", [b"on_success", b"on_end"]).done, 2)
        self.assertEqual(members(new, "plain"),
                         [(b"kicked", "b"), (b"pending", "b"), (b"buried", "b")])
        self.assertEqual(self.finish(new, "plain", [b"on_success", b"on_end"]).done, 3)

        self.assertIn("max_bytes were left out (jobs: 2)", self.restore(new, "small", code=1))
        self.assertEqual(members(new, "small"), [(b"fits", ""), (b"waits", "")])
        configure(new, "small", max_bytes=5000, max_jobs=0)
        self.restore(new, "small")
        self.assertEqual([body for body, _ in members(new, "small")],
                         [b"fits", b"waits", LARGE + b"waits", LARGE])


class Limits(Case):
    def test_waiting_dead_letter_is_sent_or_reported(self) -> None:
        old = self.lab.start("old", "--shards", "1").wait_ready()
        configure(old, "full", max_jobs=1)
        old.enqueue("full", {})
        for _ in range(5):
            send(old, "mail", *[follow_up("full", b"")] * (OUTBOX_SHARE // 5))
        configure(old, "mail", dead_letter_queue="full")
        old.enqueue("mail", {"body": b"letter", "ttl": {"nanos": 1_000_000}})
        wait_until(lambda: old.call("GetQueue", name="mail").counts.waiting_dead_letters)
        self.lab.back_up(old, "backup")

        whole = self.lab.restore("backup", "whole")
        configure(whole, "mail", dead_letter_queue="dead")
        self.assertEqual(take(whole, "dead").origin.queue, "mail")
        self.assertEqual(whole.call("GetQueue", name="mail").counts.total_expired, 1)

        self.assertIn("dead letters stay buried", self.restore(whole, "mail"))
        self.assertEqual(members(whole, "mail"), [(b"letter", "")])

    def test_moved_retry_on_its_way_stays_ahead_of_its_group(self) -> None:
        old = self.lab.start("old", "--shards", "1").wait_ready()
        configure(old, "full", max_jobs=1, group_failure=v1.GROUP_FAILURE_WAIT)
        old.enqueue("full", {"body": b"own"})
        old.enqueue("mail", *({"body": body, "group": "g"} for body in (b"retry", b"later")))
        old.call("Release", leases=[take(old, "mail").lease], mode=v1.RELEASE_MODE_FAIL, delay=HOUR)
        for state in ("delayed", "ready"):
            old.cli("jobs", "move", "--queue", "mail", "--to", "full", "--state", state, "--yes",
                    "--no-wait")
            wait_until(lambda state=state: not getattr(old.call("GetQueue", name="mail").counts,
                                                       state))
        self.lab.back_up(old, "backup")
        new = self.lab.start("new", "--shards", "1").wait_ready()
        configure(new, "full", group_failure=v1.GROUP_FAILURE_WAIT)
        self.restore(new, "full")
        self.assertEqual([job.body for job in new.jobs("full", v1.JOB_STATE_DELAYED)],
                         [b"retry", b"later"])


if __name__ == "__main__":
    overlap.main()
