"""Kicks leave delayed jobs alone, and buried jobs whose dedup key another job has taken."""

import unittest
from typing import Any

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

    def test_second_kick_leaves_delayed_jobs(self) -> None:
        self.enqueue(delay="1h")
        for expected in 2, 0:
            response = self.quiet("Kick", queue="q", max_jobs=9)
            self.assertEqual(int(response["kicked_jobs"]), expected)
        self.assertEqual(self.jobs_by_state(), {"ready": 2, "delayed": 1})
        self.quiet("Kick", queue="q", max_jobs=9, **{"from": "KICK_FROM_BURIED_ELSE_DELAYED"})
        self.assertEqual(self.jobs_by_state(), {"ready": 3})

    def test_kick_by_id_leaves_a_double_buried_and_names_its_rival(self) -> None:
        new = self.add("k")
        for _ in range(2):
            double, kicked = self.quiet("KickJobs", job_ids=[self.old, self.other],
                                        request_id="a")["results"]
            self.assertIn(f"Job {new} has the same key.", double["error"]["message"])
            self.assertNotIn("error", kicked)
        self.node.await_metric(f'holdfast_warnings_total{{code="{CODE}"}}', 1)
        self.guarded(CODE, self.jobs_by_state, "KickJobs", job_ids=[self.old], request_id="b")
        self.assertEqual(self.jobs_by_state(), {"ready": 3})

    def test_kick_of_a_queue_skips_doubles_and_fails_if_only_they_are_left(self) -> None:
        self.add("k")
        response = self.node.call("Kick", queue="q", max_jobs=9)
        self.assertEqual((int(response["kicked_jobs"]), response["skipped_doubles"]), (1, 1))
        self.assertEqual([each["code"] for each in response["warnings"]], [CODE])
        self.assertIn("1 job stays buried.", self.guarded(CODE, self.jobs_by_state, "Kick",
                                                          queue="q", max_jobs=9, request_id="a"))

    def retry_all(self, query: str, **fields: Any) -> Any:
        spec = {"action": "TASK_ACTION_RETRY", "queue": "q", "state": "JOB_STATE_BURIED",
                "kicks_doubles": True, **fields}  # kicks_doubles is ignored in requests
        task = self.post(f"Manage/StartTask?{query}", spec=spec)[1]["id"]
        self.node.wait_until(
            lambda: self.quiet("Manage/GetTask", id=task)["state"] == "TASK_STATE_DONE")
        return self.quiet("Manage/GetTask", id=task)

    def test_retry_task_skips_the_double_of_a_running_job(self) -> None:
        self.add("k")
        self.node.reserve("q")
        task = self.retry_all("")
        self.assertEqual((int(task["changed_jobs"]), int(task["skipped_jobs"])), (1, 1))
        self.assertIn(CODE, task["warning"])
        self.assertEqual(self.jobs_by_state(), {"ready": 1, "reserved": 1, "buried": 1})
        self.retry_all(f"accept={CODE}")
        self.assertEqual(self.jobs_by_state(), {"ready": 2, "reserved": 1})

    def test_move_to_the_origin_leaves_a_dead_letter_whose_key_is_taken(self) -> None:
        self.quiet("PurgeQueue", queue="q")
        self.set_queue(dead_letter_queue="dead", retry_policy={"max_attempts": 1})
        for key in "k", "other":
            self.add(key)
            self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]],
                       mode="RELEASE_MODE_FAIL")
        self.node.wait_until(lambda: len(self.node.call("ListQueues")["queues"]) == 2 and len(
            self.node.call("ListJobs", queue="dead", state="JOB_STATE_READY")["jobs"]) == 2)
        self.add("k")
        move = {"action": "TASK_ACTION_MOVE", "queue": "dead", "state": "JOB_STATE_READY",
                "to_origin": True}
        task = self.retry_all("", **move)
        self.assertEqual((int(task["changed_jobs"]), int(task["skipped_jobs"])), (1, 1))
        self.assertIn(f"--accept {CODE}", task["warning"])
        self.assertEqual(self.jobs_by_state(), {"ready": 2})
        self.retry_all(f"accept={CODE}", **move)
        self.assertEqual(self.jobs_by_state(), {"ready": 3})

    def test_free_key_is_no_obstacle(self) -> None:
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
