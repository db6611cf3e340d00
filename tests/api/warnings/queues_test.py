"""Warnings about changes of queues, groups and the defaults."""

import unittest
from typing import Any

from tests.api.features.job_times import seconds
from tests.api.warnings.warning_case import ORDERED, YEARLY, WarningCase


class QueuesTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def revision(self) -> object:
        return self.post("GetQueue", name="q")[1].get("revision")

    def set_warned(self, code: str, **options: Any) -> str:
        return self.rejected_then_warned(code, self.revision, "UpdateQueue",
                                         queue={"name": "q", **options})

    def ttl_of(self, job_id: str) -> int:
        job = self.node.call("Peek", job_id=job_id)["job"]
        return round(seconds(job["expire_time"]) - seconds(job["create_time"]))

    def test_a_longer_ttl_counts_the_jobs_that_it_misses(self) -> None:
        self.set_queue(ttl="500s")
        self.set_queue(ttl="1000s")
        plain, own = self.enqueue(), self.enqueue(ttl="700s")
        self.set_queue(ttl="1000s")
        self.assertIn("2 jobs", self.set_warned("ttl_not_retroactive", ttl="2000s"))
        self.assertEqual(self.ttl_of(plain), 1000)
        for options, ttl in (({}, 2000), ({"ttl": "3000s"}, 3000),
                             ({"ttl": "4000s", "default_lease": "5s"}, 4000)):
            self.quiet("UpdateQueue", queue={"name": "q", **options}, retroactive_ttl=True)
            self.assertEqual((self.ttl_of(plain), self.ttl_of(own)), (ttl, 700))
        self.set_queue(ttl="900s")
        self.warned("ttl_not_retroactive", "UpdateQueue", queue={"name": "q"}, update_mask="ttl")

    def test_a_policy_that_omits_its_backoff(self) -> None:
        self.set_warned("retry_without_backoff", retry_policy={"max_attempts": 5})
        self.set_queue(retry_policy={"max_attempts": 1})
        self.set_queue(retry_policy={"max_attempts": 5, "backoff_min": "1s"})
        self.set_warned("retry_without_backoff",
                        retry_policy={"max_attempts": 5, "multiplier_percent": 300})
        stored = self.set_queue(retry_policy={"max_attempts": 5, "backoff_min": "0s"})
        self.set_queue(retry_policy={**stored["retry_policy"], "max_attempts": 6})

    def test_defaults_that_omit_their_backoff(self) -> None:
        self.quiet("UpdateQueueDefaults", retry_policy={"max_attempts": 5, "backoff_min": "1s"})
        self.rejected_then_warned("retry_without_backoff", lambda: self.post("GetQueueDefaults"),
                                  "UpdateQueueDefaults", retry_policy={"max_attempts": 5})

    def test_stop_with_dead_letters_in_either_order(self) -> None:
        code = "group_stop_with_dead_letters"
        self.set_queue(group_failure="GROUP_FAILURE_STOP")
        self.assertIn("graveyard", self.set_warned(code, dead_letter_queue="graveyard"))
        self.set_queue(ttl="1000s")
        self.set_queue(group_failure="GROUP_FAILURE_WAIT")
        self.set_warned(code, group_failure="GROUP_FAILURE_STOP")

    def test_runs_without_wait(self) -> None:
        self.set_warned("runs_without_wait", group_runs=True)
        self.set_queue(group_failure="GROUP_FAILURE_WAIT")
        self.set_queue(group_runs=True)

    def test_a_group_limit_in_an_ordered_queue(self) -> None:
        def limit(count: int) -> dict[str, Any]:
            return {"queue": "q", "group": "anna", "overrides": {"max_reserved": count}}

        code = "group_limit_breaks_order"
        self.set_queue(group_max_reserved=2)
        self.quiet("UpdateGroup", **limit(5))
        self.assertIn("'anna' is 5", self.set_warned(code, **ORDERED))
        self.quiet("UpdateGroup", **limit(1))
        self.assertIn("unlimited", self.rejected_then_warned(
            code, lambda: self.post("ListGroups", queue="q"), "UpdateGroup", **limit(0)))
        self.set_queue(group_runs=True)
        self.quiet("UpdateGroup", **limit(5))

    def test_a_deletion_names_what_else_goes(self) -> None:
        self.enqueue()
        self.quiet("DeleteQueue", name="q")
        for name in ("audit", "report"):
            self.quiet("Schedules/PutSchedule", queue="q", name=name, timing=YEARLY)
        self.quiet("Push/PutSubscriber", queue="q", subscriber={"queue": "billing"})
        self.quiet("Enqueue", queue="q", jobs=[{"delay": "1000s"}],
                   batch={"name": "import", "on_success": {"queue": "done", "job": {}}})
        self.assertIn(
            "1 subscriber (billing) and 2 schedules (audit, report) "
            "and 1 unfinished batch (import)",
            self.rejected_then_warned("queue_delete_removes_more", self.revision, "DeleteQueue",
                                      name="q"))

    def test_a_deletion_shortens_long_lists(self) -> None:
        for letter in "abc":
            self.quiet("Schedules/PutSchedule", queue="q", name=letter * 200, timing=YEARLY)
        self.assertIn(f"3 schedules ({'a' * 200}, ...)",
                      self.warned("queue_delete_removes_more", "DeleteQueue", name="q"))

    def test_a_token_without_inspect_gets_no_names(self) -> None:
        self.quiet("Schedules/PutSchedule", queue="q", name="audit", timing=YEARLY)
        self.quiet("UpdateGroup", queue="q", group="anna", overrides={"max_reserved": 5})
        self.use_token("manage:q")
        self.assertNotIn("anna", self.warned("group_limit_breaks_order", "UpdateQueue",
                                             queue={"name": "q", **ORDERED}))
        self.assertIn("1 schedule and 1 group's overrides.",
                      self.warned("queue_delete_removes_more", "DeleteQueue", name="q"))

    def test_a_resume_that_ends_a_hold_and_a_pause(self) -> None:
        def hold() -> None:
            self.enqueue()
            self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]], hold_queue="1000s")

        hold()
        self.quiet("ResumeQueue", queue="q")
        self.quiet("PauseQueue", queue="q")
        self.quiet("ResumeQueue", queue="q")
        hold()
        self.quiet("PauseQueue", queue="q")
        self.warned("resume_ends_pause", "ResumeQueue?warnings=error", queue="q")

    def test_a_kick_that_misses_the_dead_letters(self) -> None:
        for name in ("q", "healthy"):
            self.set_queue(name, dead_letter_queue="graveyard", retry_policy={"max_attempts": 1})
        self.enqueue()
        self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]], mode="RELEASE_MODE_FAIL")
        self.node.wait_until(lambda: self.post("GetQueue", name="graveyard")[0] == 200)
        self.assertIn("graveyard",
                      self.warned("dead_letters_elsewhere", "Kick", queue="q", max_jobs=5))
        self.quiet("Kick", queue="healthy", max_jobs=5)
        self.set_queue("healthy", retry_policy={"max_attempts": 5, "backoff_min": "0s"})
        self.enqueue("healthy")
        self.quiet("Release", leases=[self.node.reserve("healthy")[0]["lease"]],
                   mode="RELEASE_MODE_FAIL")
        self.quiet("Kick", queue="healthy", max_jobs=5)


if __name__ == "__main__":
    unittest.main()
