"""Suspended jobs in `holdfast why`, filters, bulk tasks, metrics and quotas."""

import json
import unittest
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.manage.managed_node import READY, ids_of
from tests.api.manage.why_case import HOUR_S, WhyCase

DELAYED = "JOB_STATE_DELAYED"
SUSPEND = "COMPLETE_MODE_SUSPEND"


def children_in(queue: str, count: int = 1, **child: Any) -> list[Any]:
    return [{"step": f"step-{n}", "queue": queue, "job": {}, **child} for n in range(count)]


class WorkflowCase(WhyCase):
    def setUp(self) -> None:
        self.start()

    def suspend(self, queue: str, children: list[Any], **fields: Any) -> int:
        """Suspends the next job of the queue, and waits until its children have arrived."""
        job = self.take(queue)
        self.node.call("Complete", lease=job["lease"], mode=SUSPEND, children=children, **fields)
        self.node.wait_until(lambda: self.node.manage("ListTransit")["transits"] == [])
        return int(job["id"])

    def token(self, name: str, allow: str, *flags: object) -> str:
        admin = self.cli("token", "create", f"{name}-admin", "--data-dir", self.node.data).stdout
        return self.cli("token", "create", name, "--allow", allow, *flags,
                        env={"HOLDFAST_TOKEN": admin.strip()}).stdout.strip()


class WhyTest(WorkflowCase):
    def test_suspended_job_has_the_causes_of_its_deepest_child(self) -> None:
        self.add("top")
        root = self.suspend("top", children_in("middle", 2))
        middle = self.suspend("middle", children_in("leaves", wait_on_failure=True))
        first = self.expect(root, "children", since=True)
        self.assertEqual(
            (first["step"], first["other_queue"], int(first["job_id"]), first["open_children"]),
            ("step-0", "middle", middle, 2))
        leaf = int(self.expect(root, "children", since=True, place=1)["job_id"])
        last = self.expect(root, "no_worker", since=True, needs_action=True, place=2)
        self.assertIn(f"job {leaf} in leaves is ready, but no worker", last["message"])

        env = {"HOLDFAST_TOKEN": self.token("viewer", "inspect:top,inspect:middle")}
        text = self.cli("why", root, env=env).stdout
        self.assertIn("in another queue", text)
        self.assertNotIn("leaves", text)

    def test_printed_command_kicks_a_buried_child(self) -> None:
        self.add("top")
        root = self.suspend("top", children_in("leaves", wait_on_failure=True))
        (leaf,) = self.node.bury_ready("leaves")
        cause = self.expect(root, "buried", since=True, needs_action=True, place=1)
        self.assertIn("Its parent waits", cause["message"])
        self.lift(root)
        self.assert_runs("leaves", int(leaf))

    def test_queue_and_group_name_the_suspended_job(self) -> None:
        self.cli("queue", "set", "top", "--group-failure", "wait")
        self.add("top", group="g")
        root = self.suspend("top", children_in("leaves"))
        self.assertEqual(int(self.expect("top", "children", since=True)["job_id"]), root)
        self.assertEqual(len(self.causes("top")), 1)
        self.node.await_metric('holdfast_queue_suspended_jobs{queue="top"}', 1)
        self.node.await_metric('holdfast_queue_jobs{queue="top",state="delayed"}', 1)
        (second,) = self.add("top", group="g")
        cause = self.expect(second, "group_suspended", since=True)
        self.assertEqual((int(cause["job_id"]), cause["command"]), (root, ""))

    def test_sleep_is_not_a_retry(self) -> None:
        self.add("top")
        job = self.suspend("top", [], delay="3600s",
                           steps=[{"kind": "STEP_KIND_SLEEP", "name": "nap", "delay": "3600s"}])
        self.expect(job, "sleep", since=True, until_s=HOUR_S)


class TasksTest(WorkflowCase):
    def setUp(self) -> None:
        super().setUp()
        self.add("top")
        self.root = self.suspend("top", children_in("leaves"))
        self.add("top", 3, delay="3600s")

    def run_task(self, action: str, queue: str, **spec: Any) -> tuple[int, int, str]:
        """The numbers of changed and skipped jobs, and the warning."""
        task = self.node.start_task(action, queue, **spec)
        changed = self.node.await_task(task)
        ended = self.node.task(task)
        return changed, int(ended["skipped_jobs"]), ended["warning"]

    def test_filter_selects_suspended_jobs_without_scanning_the_others(self) -> None:
        only = {"suspended": True}
        self.assertEqual(ids_of(self.node.jobs("top", DELAYED, filter=only)), [str(self.root)])
        count = self.node.manage("CountJobs", queue="top", state=DELAYED, filter=only)
        self.assertEqual((count["matching_jobs"], count["scanned_jobs"]), ("1", "2"))
        self.assertEqual(self.node.manage("CountJobs", queue="top", state=DELAYED)["matching_jobs"],
                         "4")
        self.node.post("Manage/CountJobs", 400, queue="top", state=READY, filter=only)

    def test_retry_replays_suspended_jobs_only_if_the_filter_asks(self) -> None:
        changed, skipped, warning = self.run_task("RETRY", "top", state=DELAYED)
        self.assertEqual((changed, skipped), (3, 1))
        self.assertIn("Suspended jobs are skipped", warning)
        self.assertEqual(self.run_task("RETRY", "top", state=DELAYED, filter={"suspended": True}),
                         (1, 0, ""))
        self.assertEqual(self.counts("top"), {"ready": 4})

    def test_removal_takes_suspended_jobs_only_if_the_filter_asks(self) -> None:
        purge = self.cli("purge", "top", "--state", "delayed", "--yes", codes=[1])
        self.assertIn("[purge_removes_more]", purge.stderr)
        changed, skipped, warning = self.run_task("DELETE", "top", state=DELAYED)
        self.assertEqual((changed, skipped), (3, 1))
        self.assertIn("select only suspended jobs", warning)
        self.assertEqual(self.run_task("DELETE", "top", state=DELAYED, filter={"suspended": True}),
                         (1, 0, ""))

    def test_move_skips_parents_and_children(self) -> None:
        for queue, state, moved in ("top", DELAYED, 3), ("leaves", READY, 0):
            changed, skipped, warning = self.run_task("MOVE", queue, state=state, target_queue="to")
            self.assertEqual((changed, skipped), (moved, 1))
            self.assertIn("has a parent or steps", warning)
        self.assertEqual(self.counts("to"), {"delayed": 3})

    def test_children_in_transit_cannot_be_deleted(self) -> None:
        refusal = self.node.post("Manage/DeleteTransitJobs", 400, target_queue="leaves",
                                 kind="children", all=True)
        self.assertIn("parents would wait forever", json.dumps(refusal))


class QuotaTest(WorkflowCase):
    def test_suspension_may_use_twice_the_limit(self) -> None:
        token = self.token("worker", "work:top,enqueue:leaves", "--max-stored-jobs", 2)

        def status_of_suspension(children: int) -> int:
            body = {"lease": self.take("top")["lease"], "mode": SUSPEND,
                    "children": children_in("leaves", children)}
            return self.node.request("POST", "/v1/Holdfast/Complete", json.dumps(body).encode(),
                                     {**JSON, "Authorization": f"Bearer {token}"})[0]

        _, second = self.add("top", 2)
        self.assertEqual(status_of_suspension(4), 200)
        self.assertEqual(status_of_suspension(1), 429)
        cause = self.expect(second, "complete_waits", since=True, needs_action=True)
        self.assertIn("limited to 2 stored jobs, or twice that", cause["message"])


if __name__ == "__main__":
    unittest.main()
