"""A job that is removed before its start frees its dedup key. After its start, a guard applies."""

import unittest
from collections.abc import Callable

from tests.api.warnings.warning_case import WarningCase

CODE = "duplicate_of_cancelled_job"


class RemovalsTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def check_removal(self, remove: Callable[[], object]) -> None:
        jobs = [{"dedup_key": key} for key in ("done", "started", "waiting")]
        results = self.quiet("Enqueue", queue="q", jobs=jobs, batch={"name": "b"})["results"]
        done, started, waiting = (result["job_id"] for result in results)
        for method in "Delete", "Release":
            self.quiet(method, leases=[self.node.reserve("q")[0]["lease"]])
        remove()
        self.node.wait_until(lambda: not self.jobs_by_state())
        self.assertEqual(self.enqueue(dedup_key="done"), done)
        self.assertNotEqual(self.enqueue(dedup_key="waiting"), waiting)
        self.assertIn(CODE, self.failed(409, "WARNING_REJECTED", "Enqueue", queue="q", jobs=jobs))
        self.assertIn(f"Job {started} had this key.", self.failed(
            409, "WARNING_REJECTED", "Enqueue", queue="q", jobs=jobs[1:2], per_job_results=True))
        self.assertEqual(self.jobs_by_state(), {"ready": 1})
        self.enqueue(dedup_key="started", on_repeat="ON_REPEAT_REPLACE")
        self.assertEqual(self.jobs_by_state(), {"ready": 2})

    def test_bulk_delete(self) -> None:
        self.check_removal(lambda: self.node.text("jobs delete --queue q --state ready --yes"))

    def test_purge(self) -> None:
        self.check_removal(lambda: self.quiet("PurgeQueue", queue="q"))

    def test_cancelled_batch(self) -> None:
        self.check_removal(lambda: self.quiet("CancelBatch", queue="q", name="b"))


if __name__ == "__main__":
    unittest.main()
