"""Enqueues that are dropped because a bulk removal has left their dedup keys taken."""

import unittest

from tests.api.warnings.warning_case import WarningCase

CODE = "duplicate_of_removed_job"


class RemovalsTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def assert_warns(self, key: str) -> None:
        self.warned(CODE, "Enqueue", queue="q", jobs=[{"dedup_key": key}])

    def finish_job(self, key: str) -> None:
        """Requires that no other job is ready."""
        job_id = self.enqueue(dedup_key=key)
        (job,) = self.node.reserve("q")
        self.quiet("Delete", leases=[job["lease"]])
        self.assertEqual(self.enqueue(dedup_key=key), job_id)

    def test_bulk_delete_warns_only_of_the_jobs_that_it_deleted(self) -> None:
        self.finish_job("done")
        for key in ("a", "a", "b"):
            self.enqueue(dedup_key=key)
        self.enqueue(dedup_key="spared", delay="1h")
        self.node.text("jobs delete --queue q --state ready --yes")
        for key in ("done", "spared", "new", "new"):
            self.enqueue(dedup_key=key)
        self.assert_warns("a")
        self.assert_warns("b")

    def test_bulk_retry_removes_nothing(self) -> None:
        self.enqueue(dedup_key="k", delay="1h")
        self.node.text("jobs retry --queue q --state delayed --yes")
        self.enqueue(dedup_key="k")

    def test_job_of_a_cancelled_batch_keeps_its_key(self) -> None:
        self.quiet("Enqueue", queue="q", jobs=[{"dedup_key": "old"}], batch={"name": "b"})
        self.enqueue(dedup_key="old")
        self.quiet("CancelBatch", queue="q", name="b")
        # The batch's jobs are deleted in the background.
        self.node.wait_until(
            lambda: not int(self.quiet("GetQueue", name="q")["counts"].get("ready", 0)))
        self.assert_warns("old")
        self.finish_job("new")
        self.assert_warns("old")


if __name__ == "__main__":
    unittest.main()
