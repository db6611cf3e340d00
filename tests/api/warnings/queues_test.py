"""Defaults, guards and warnings for changes of queues, groups and the defaults."""

import unittest
from typing import Any

from tests.api.features.job_times import seconds
from tests.api.warnings.warning_case import ORDERED, WarningCase


class QueuesTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def revision(self) -> object:
        return self.post("GetQueue", name="q")[1].get("revision")

    def ttl_of(self, job_id: str) -> int:
        job = self.node.call("Peek", job_id=job_id)["job"]
        return round(seconds(job["expire_time"]) - seconds(job["create_time"]))

    def test_a_longer_ttl_extends_waiting_jobs_and_a_shorter_one_spares_them(self) -> None:
        self.set_queue(ttl="1000s")
        plain, own = self.enqueue(), self.enqueue(ttl="700s")
        for options, ttl in (({"ttl": "2000s"}, 2000), ({"ttl": "500s"}, 2000),
                             ({"ttl": "600s"}, 2000),
                             ({"ttl": "4000s", "default_lease": "5s"}, 4000)):
            self.set_queue(**options)
            self.assertEqual((self.ttl_of(plain), self.ttl_of(own)), (ttl, 700))
        self.quiet("UpdateQueue", queue={"name": "q", "ttl": "900s"}, retroactive_ttl=True)
        self.assertEqual((self.ttl_of(plain), self.ttl_of(own)), (900, 700))
        self.quiet("UpdateQueue", queue={"name": "q"}, update_mask="ttl")
        self.assertNotIn("expire_time", self.node.call("Peek", job_id=plain)["job"])

    def backoff_after(self, policy: dict[str, Any], **options: Any) -> tuple[str, str]:
        stored = self.set_queue(retry_policy=policy, **options)["retry_policy"]
        return stored["backoff_min"], stored.get("backoff_max", "")

    def test_an_unset_backoff_inherits_and_zero_means_at_once(self) -> None:
        self.assertEqual(self.backoff_after({"max_attempts": 5}), ("1s", "3600s"))
        self.backoff_after({"max_attempts": 5, "backoff_min": "100s", "backoff_max": "200s"})
        self.assertEqual(self.backoff_after({}, labels={"a": "b"}), ("100s", "200s"))
        self.assertEqual(self.backoff_after({"backoff_max": "50s"}), ("50s", "50s"))
        self.enqueue()
        self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]], mode="RELEASE_MODE_FAIL")
        self.assertEqual(self.jobs_by_state(), {"delayed": 1})
        at_once = self.set_queue(retry_policy={"max_attempts": 5, "backoff_min": "0s"})
        copy = self.set_queue("copy", retry_policy=at_once["retry_policy"])
        self.assertEqual(copy["retry_policy"]["backoff_min"], "0s")

    def test_defaults_keep_their_backoff_unless_the_call_sets_it(self) -> None:
        for policy, expected in (({"backoff_min": "7s"}, "7s"), ({}, "7s"),
                                 ({"backoff_min": "0s"}, "0s")):
            stored = self.quiet("UpdateQueueDefaults", retry_policy={"max_attempts": 5, **policy})
            self.assertEqual(stored["retry_policy"]["backoff_min"], expected)
            queue = self.set_queue(f"q{len(policy)}-{expected}", retry_policy={"max_attempts": 2})
            self.assertEqual(queue["retry_policy"]["backoff_min"], expected)

    def test_stop_beats_the_dead_letter_queue(self) -> None:
        self.set_queue(group_failure="GROUP_FAILURE_STOP", dead_letter_queue="graveyard",
                       retry_policy={"max_attempts": 1})
        for _ in range(2):
            self.enqueue(group="anna")
        self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]], mode="RELEASE_MODE_FAIL")
        self.assertEqual(self.node.reserve("q"), [])
        self.assertEqual(self.jobs_by_state(), {"ready": 1, "buried": 1})

    def test_cancelled_job_counts_toward_max_reserved_until_it_is_settled(self) -> None:
        self.set_queue(max_reserved=1)
        first, second = self.enqueue(), self.enqueue()
        (running,) = self.node.reserve("q")
        self.node.call("DeleteJobs", job_ids=[first], cancel_reserved=True)
        self.assertEqual(self.node.reserve("q"), [])
        self.post("Delete", leases=[running["lease"]])
        self.assertEqual([job["id"] for job in self.node.reserve("q")], [second])

    def test_runs_wait_unless_the_call_names_a_mode(self) -> None:
        self.assertEqual(self.set_queue(group_runs=True)["group_failure"], "GROUP_FAILURE_WAIT")
        for _ in range(2):
            queue = self.quiet("UpdateQueue", queue={"name": "all", "group_runs": True},
                               update_mask="*")
            self.assertEqual(queue["group_failure"], "GROUP_FAILURE_WAIT")
        self.set_queue("next", group_runs=True, group_failure="GROUP_FAILURE_NEXT")
        self.set_queue("stop", group_failure="GROUP_FAILURE_STOP")
        for name in "next", "stop":
            self.assertEqual(self.set_queue(name, group_runs=True)["group_failure"],
                             f"GROUP_FAILURE_{name.upper()}")

    def test_a_group_limit_in_an_ordered_queue(self) -> None:
        def limit(count: int) -> dict[str, Any]:
            return {"queue": "q", "group": "anna", "overrides": {"max_reserved": count}}

        code = "group_limit_breaks_order"
        self.set_queue(group_max_reserved=2)
        self.quiet("UpdateGroup", **limit(5))
        self.assertIn("'anna' is 5", self.guarded(code, self.revision, "UpdateQueue",
                                                  queue={"name": "q", **ORDERED}))
        self.set_queue(**ORDERED)
        self.quiet("UpdateGroup", **limit(5))
        self.quiet("UpdateGroup", **limit(1))
        self.assertIn("unlimited", self.guarded(
            code, lambda: self.post("ListGroups", queue="q"), "UpdateGroup", **limit(0)))
        self.set_queue(group_runs=True)
        self.quiet("UpdateGroup", **limit(5))

    def test_a_token_without_inspect_gets_no_names(self) -> None:
        self.quiet("UpdateGroup", queue="q", group="anna", overrides={"max_reserved": 5})
        self.use_token("manage:q")
        self.assertNotIn("anna", self.failed(409, "WARNING_REJECTED", "UpdateQueue",
                                             queue={"name": "q", **ORDERED}))

    def test_only_holds_leaves_the_pause(self) -> None:
        self.enqueue()
        self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]], hold_queue="1000s")
        self.quiet("PauseQueue", queue="q")
        self.quiet("ResumeQueue", queue="q", only_holds=True)
        queue = self.quiet("GetQueue", name="q")
        self.assertEqual((queue["paused"], queue.get("hold_end_time")), (True, None))
        self.assertEqual(self.node.reserve("q"), [])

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
