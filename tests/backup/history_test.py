"""Backups, restores, snapshots and a forced recovery of finished jobs, results and progress.

    history_test.py HOLDFAST
"""

import os
import random
import sys
import unittest

from tests.api.contract.stubs import v1
from tests.backup.lab import Lab
from tests.harness.ports import reserve_address
from tests.harness.wait import wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
DAY = {"seconds": 86400}
RESULTS = [b"sent", random.Random(1).randbytes(256 << 10)]


def records(server, stale=False):
    pages = server.pages("ListJobs", queue="mail", state=v1.JOB_STATE_FINISHED,
                         view=v1.JOB_VIEW_FULL, stale=stale)
    return [job for page in pages for job in page.jobs]


class History(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(BINARY))

    def fill(self, server):
        """Leaves a running job with progress, and returns the records of four others."""
        server.enqueue("mail", *({"body": body, "keep_finished": DAY, "lease": DAY}
                                 for body in (b"small", b"large", b"running")))
        *done, running = server.reserve("mail", 3)
        server.call("Delete", leases=[job.lease for job in done], worker="host:1",
                    results=[{"value": value} for value in RESULTS])
        server.call("Touch", leases=[running.lease], progress={"fraction": 0.5, "text": "row 2"})
        server.call("DeleteJobs", job_ids=server.enqueue("mail", {"body": b"cancelled"}),
                    keep_finished=DAY)
        server.enqueue("mail", {"body": b"moved", "keep_finished": DAY})
        self.lab.run("jobs", "move", "--queue", "mail", "--to", "other", "--state", "ready",
                     "--yes", "--endpoint", server.address)
        wait_until(lambda: len(records(server)) == 4)
        self.assertEqual([(job.body, job.keeps_record) for job in server.jobs("other")],
                         [(b"moved", False)])
        found = records(server)
        self.assertEqual([(job.end.outcome, job.end.result.value) for job in found],
                         [*((v1.JOB_OUTCOME_DONE, value) for value in RESULTS),
                          (v1.JOB_OUTCOME_CANCELLED, b""), (v1.JOB_OUTCOME_MOVED, b"")])
        return found

    def test_whole_restore_and_snapshot_keep_records_results_and_progress(self):
        lab = self.lab
        old = lab.start("old", "--shards", "2").wait_ready()
        expected = self.fill(old)
        backup = lab.back_up(old, "backup")
        self.assertEqual((backup["queue_count"], backup["jobs"], backup["buried"]), (2, 2, 0))
        new = lab.restore("backup", "new")
        self.assertEqual(records(new), expected)
        self.assertEqual([(job.body, job.progress.text) for job in new.jobs("mail")],
                         [(b"running", "row 2")])
        self.assertEqual(lab.back_up(new, "again")["digest"], backup["digest"])

        # The log of a restored cluster has no jobs, so only a snapshot can bring them.
        address = reserve_address()
        lab.run("cluster", "add", 2, address, "--endpoint", new.address)
        second = lab.start("second", node_id=2, join=new.address, listen=address).wait_ready()
        wait_until(lambda: len(second.call("ListQueues", stale=True).queues) == 2)
        new.kill()
        self.assertEqual(records(second, stale=True), expected)

    def test_restore_by_queue_leaves_records_out_and_says_so(self):
        lab = self.lab
        old = lab.start("old", "--shards", "2").wait_ready()
        self.fill(old)
        lab.back_up(old, "backup")
        queues = lab.ask("backup", "show", "backup", "--queues")["queues"]
        self.assertEqual([(one["name"], one["buried"], one.get("finished")) for one in queues],
                         [("mail", 0, 4), ("other", 0, None)])
        new = lab.start("new", "--shards", "1").wait_ready()
        restore = ("backup", "restore", "backup", "--endpoint", new.address, "--queue")
        self.assertIn("no queue '<mail'", lab.run(*restore, "<mail", code=2)[1])
        self.assertRegex(lab.run(*restore, "mail")[1], r"left out.*\(finished jobs: 4\)")
        counts = new.call("GetQueue", name="mail").counts
        self.assertEqual((counts.ready, counts.buried, counts.finished), (1, 0, 0))

    def test_restore_by_queue_names_the_schedules_and_keys_that_it_leaves_out(self):
        lab = self.lab
        old = lab.start("old", "--shards", "2").wait_ready()
        new = lab.start("new", "--shards", "1").wait_ready()
        old.enqueue("mail", {"dedup_key": "done"}, {"dedup_key": "waits"}, {})
        old.call("Delete", leases=[old.reserve("mail", 1)[0].lease])
        old.enqueue("plain", {})
        for server, name in ((old, "daily"), (old, "kept"), (old, "weekly"), (new, "kept")):
            lab.run("schedule", "set", name, "--queue", "mail", "--every", "7d",
                    "--endpoint", server.address)
        lab.back_up(old, "backup")
        restore = ("backup", "restore", "backup", "--endpoint")
        self.assertEqual(lab.run(*restore, old.address, "--queue", "mail")[1], "")
        self.assertEqual(lab.run(*restore, new.address, "--queue", "plain")[1], "")
        self.assertRegex(lab.run(*restore, new.address, "--queue", "mail")[1],
                         r"\(schedules: daily, weekly\)\n.*\(keys: 1\)\n\Z")

    def test_forced_recovery_keeps_records(self):
        survivor, lost = self.lab.cluster(2, "--shards", "2")
        expected = self.fill(survivor)
        lost.kill()
        survivor.kill()
        self.lab.run("cluster", "recover", "--unsafe", "--data-dir", survivor.data)
        self.assertEqual(records(self.lab.start("node1").wait_ready()), expected)


if __name__ == "__main__":
    unittest.main()
