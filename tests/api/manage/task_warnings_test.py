"""The warnings of counts and bulk tasks, each beside a call that gets none, and dead letters."""

import collections
import unittest
from typing import Any

from tests.api.manage.managed_node import BURIED, READY
from tests.api.manage.why_case import WhyCase


def codes_of(response: Any) -> list[str]:
    return [warning["code"] for warning in response.get("warnings", [])]


class TaskWarningsTest(WhyCase):
    def setUp(self) -> None:
        self.start()

    def run_task(self, action: str, queue: str, **spec: Any) -> list[str]:
        """Returns the codes of its warnings."""
        task = self.node.manage("StartTask", spec={"action": f"TASK_ACTION_{action}",
                                                   "queue": queue, "state": BURIED, **spec})
        self.node.await_task(task["id"])
        self.assertEqual(codes_of(self.node.task(task["id"])), [])
        return codes_of(task)

    def assert_rejected(self, code: str, action: str, state: str, **more: Any) -> None:
        """Also checks that a count announces the warning."""
        selection = {"action": f"TASK_ACTION_{action}", "queue": "q", "state": state}
        before = self.counts("q"), self.node.manage("ListTasks")
        self.assertEqual(codes_of(self.node.manage("CountJobs", **selection)), [code])
        error = self.node.post("Manage/StartTask?warnings=error", 409, spec=selection | more)
        self.assertIn(f"[{code}]", error["message"])
        self.assertEqual((self.counts("q"), self.node.manage("ListTasks")), before)

    def add_letters(self, queue: str, count: int) -> None:
        self.cli("queue", "set", queue, "--max-attempts", 1, "--dead-letter-queue", "dead$1")
        for _ in range(count):
            self.add(queue)
            self.node.call("Release", leases=[self.take(queue)["lease"]], mode="fail",
                           failure={"message": "boom"})
        self.node.wait_until(
            lambda: not self.counts(queue) and not self.node.manage("ListTransit")["transits"])

    def test_dead_letters_are_counted_and_the_command_sends_them_back(self) -> None:
        self.add_letters("q", 2)
        self.add_letters("healthy", 0)
        self.add("dead$1")
        for words in ["jobs", "retry"], ["jobs", "retry", "--dry-run"]:
            self.assertIn("queue q: 2 dead letters wait in dead$1.",
                          self.cli(*words, "--queue", "q").stderr)
            self.assertNotIn("warning", self.cli(*words, "--queue", "healthy").stderr)
        self.assertEqual(codes_of(self.node.manage("CountJobs", queue="q", state=BURIED)), [])
        self.assertEqual(self.run_task("RETRY", "q", job_ids=[1]), [])
        retry = {"action": "TASK_ACTION_RETRY", "queue": "q", "state": BURIED}
        (warning,) = self.node.manage("CountJobs", **retry)["warnings"]
        self.assertNotIn("other queues", warning["message"])

        self.add_letters("other", 1)
        (warning,) = self.node.manage("CountJobs", **retry)["warnings"]
        self.assertRegex(warning["message"], "^2 dead letters .* of other queues")
        self.assertEqual(self.in_background(warning["message"].split('"')[1] + " --yes").wait(), 0)
        self.assertEqual(self.counts("q"), {"ready": 2})
        self.assertEqual(codes_of(self.node.manage("CountJobs", **retry)), [])

    def letter_groups(self, **request: Any) -> list[tuple[str, str, int]]:
        """The origin, error and size of each, from all pages."""
        found = collections.Counter[tuple[str, str]]()
        for _ in range(20):
            page = self.node.manage("GroupFailures", **request)
            self.assertEqual(codes_of(page), [])
            for group in page["groups"]:
                self.assertEqual((group["queue"], group["state"]), ("dead$1", READY))
                found[group["origin_queue"], group["pattern"]] += int(group["jobs"])
            request["page_token"] = page["next_page_token"]
            if not request["page_token"]:
                return sorted((*key, jobs) for key, jobs in found.items())
        raise AssertionError("the pages do not end")

    def test_failures_groups_dead_letters_by_origin_and_error(self) -> None:
        self.add_letters("q", 2)
        self.add("dead$1")
        self.add_letters("other", 1)
        self.cli("queue", "set", "brief", "--ttl", "1s", "--dead-letter-queue", "dead$1")
        self.add("brief")
        groups = [("brief", "its time to live ended", 1), ("other", "boom", 1), ("q", "boom", 2)]
        self.node.wait_until(lambda: self.letter_groups() == groups)
        self.assertEqual(self.letter_groups(queue="dead$1"), groups)
        self.assertEqual(self.letter_groups(queue="q", scan_limit=1), groups[2:])

        shown = self.cli("failures", "q")
        self.assertIn("boom (dead letters from q)", shown.stdout)
        (group,) = self.ask("failures", "q")
        command = shown.stderr.split("GROUP: ")[1].strip().replace("QUEUE", "'dead$1'")
        command = command.replace("GROUP", group["filter"]["error_group"])
        self.assertEqual(self.in_background(command + " --yes").wait(), 0)
        self.assertEqual((self.counts("q"), self.counts("dead$1")), ({"ready": 2}, {"ready": 3}))

    def test_dead_letters_miss_no_worker_unless_other_jobs_wait_behind_them(self) -> None:
        def kinds() -> dict[str, str]:
            return {problem["kind"]: problem["severity"]
                    for problem in self.node.manage("GetOverview", queue="dead$1")["problems"]}

        self.add_letters("q", 2)
        self.cli("queue", "set", "dead$1", "--alert-age", "1ms")
        self.node.wait_until(lambda: "queue_dead_letters" in kinds())
        self.assertEqual(kinds(), {"queue_dead_letters": "PROBLEM_SEVERITY_NOTICE",
                                   "queue_late": "PROBLEM_SEVERITY_WARNING"})
        self.node.await_metric('holdfast_queue_holds_dead_letters{queue="dead$1"}', 1)
        why = self.cli("why", "dead$1").stdout
        self.assertIn("holdfast jobs move --queue 'dead$1' --to-origin", why)
        self.assertNotIn("holdfast work", why)
        self.add("dead$1")
        self.node.wait_until(lambda: "queue_no_workers" in kinds())

    def test_dead_letters_are_hidden_unless_both_queues_may_be_inspected(self) -> None:
        self.add_letters("q", 1)
        self.node.wait_until(self.letter_groups)
        admin = self.cli("token", "create", "admin", "--data-dir", self.node.data).stdout.strip()
        for number, queues in enumerate([["q"], ["dead*"], ["q", "dead*"]]):
            allow = ",".join(["manage:q", *(f"inspect:{queue}" for queue in queues)])
            token = self.cli("token", "create", f"t{number}", "--allow", allow,
                             env={"HOLDFAST_TOKEN": admin}).stdout.strip()
            env = {"HOLDFAST_TOKEN": token}
            errors = self.cli("jobs", "retry", "--queue", "q", env=env).stderr
            self.assertEqual("dead" in errors, len(queues) == 2, errors)
            for words in ["failures"], ["failures", "q"]:
                shown = self.cli(*words, env=env, codes=range(256)).stdout
                sees = "dead*" in queues and (len(words) == 1 or "q" in queues)
                self.assertEqual("boom" in shown, sees, shown)

    def test_move_is_guarded_only_if_a_selected_job_overtakes_a_failed_one(self) -> None:
        self.cli("queue", "set", "q", "--group-ordered")
        _, second, _ = self.add("q", 3, group="a")
        self.node.call("Release", leases=[self.take("q")["lease"]], mode="fail", delay="1h")
        free, _ = self.add("q", 2, group="b")
        self.assert_rejected("move_breaks_order", "MOVE", READY, target_queue="new")
        move = {"state": READY, "target_queue": "new"}
        self.assertEqual(self.run_task("MOVE", "q", job_ids=[free], **move), [])
        self.assertEqual(self.run_task("MOVE", "q", filter={"group": "b"}, **move), [])
        self.cli("queue", "group", "pause", "q", "a")
        spec = {"action": "TASK_ACTION_MOVE", "queue": "q", "job_ids": [second], **move}
        error = self.node.post("Manage/StartTask", 409, spec=spec)
        self.assertIn("--accept move_breaks_order", error["message"])
        task = self.node.manage("StartTask?accept=move_breaks_order", spec=spec)
        self.node.await_task(task["id"])
        self.assertEqual(self.counts("new"), {"ready": 3})
        for state in "JOB_STATE_DELAYED", READY:
            self.assertEqual(self.run_task("MOVE", "q", state=state, target_queue="new"), [])

    def test_retry_warns_of_a_batch_that_has_ended(self) -> None:
        for name in "open", "ended":
            self.node.call("Enqueue", queue="q", jobs=[{}, {}], batch={
                "name": name, "close": name == "ended",
                "on_success": {"queue": "summary", "job": {}}})
        *_, last = self.node.bury_ready("q")
        self.assert_rejected("batch_stays_failed", "RETRY", BURIED)
        self.assertEqual(self.run_task("RETRY", "q", filter={"batch": "open"}), [])
        self.assertEqual(self.run_task("RETRY", "q", job_ids=[last]), ["batch_stays_failed"])
        self.assertEqual(self.run_task("RETRY", "q"), ["batch_stays_failed"])
        self.assertEqual(self.counts("q"), {"ready": 4})


if __name__ == "__main__":
    unittest.main()
