"""Kicks of a buried job whose dedup key another job has taken."""

import unittest

from tests.api.warnings.warning_case import WarningCase

CODE = "kick_doubles_job"


class KicksTest(WarningCase):
    def setUp(self) -> None:
        self.start()
        self.other, self.old = self.add("other"), self.add("k")
        for job in self.node.reserve("q", jobs=2):
            self.quiet("Bury", leases=[job["lease"]])

    def add(self, key: str) -> str:
        return self.enqueue(dedup_key=key, dedup_scope="DEDUP_SCOPE_DONE")

    def test_kick_by_id_names_both_jobs_and_both_run(self) -> None:
        new = self.add("k")
        message = self.warned(CODE, "KickJobs", job_ids=[self.old, self.other])
        self.assertIn(f"Job {new} has the key of job {self.old}.", message)
        self.assertEqual(len(self.node.reserve("q", jobs=9)), 3)

    def test_kick_of_a_queue_warns_only_of_the_jobs_that_it_takes(self) -> None:
        self.add("k")
        for _ in range(2):
            self.quiet("Kick", queue="q", max_jobs=1, request_id="first")
        self.warned(CODE, "Kick", queue="q", max_jobs=1)

    def test_retry_task_warns_of_a_running_job(self) -> None:
        self.add("k")
        self.node.reserve("q")
        self.assertIn(CODE, self.node.cli("jobs", "retry", "q", "--yes").stderr)

    def test_free_key_gives_no_warning(self) -> None:
        self.add("third")
        self.quiet("KickJobs", job_ids=[self.old])
        self.quiet("Kick", queue="q", max_jobs=9)

    def test_cancelled_job_that_still_runs_is_no_rival(self) -> None:
        self.set_queue(cancel_mode="CANCEL_MODE_WAIT")
        new = self.enqueue(dedup_key="k")
        self.node.reserve("q")
        self.quiet("DeleteJobs", job_ids=[new], cancel_reserved=True)
        self.quiet("KickJobs", job_ids=[self.old])

    def test_job_that_keeps_its_key_is_not_its_own_rival(self) -> None:
        job = self.enqueue(dedup_key="named")
        self.quiet("Bury", leases=[self.node.reserve("q")[0]["lease"]])
        self.quiet("KickJobs", job_ids=[job])


if __name__ == "__main__":
    unittest.main()
