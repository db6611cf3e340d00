"""Bulk tasks change exactly the jobs that were selected, whatever happens in between."""

import time
import unittest
from typing import Any

from tests.api.manage.managed_node import (
    BURIED,
    READY,
    encode,
    ids_of,
    start_cluster,
    start_node,
)
from tests.harness.wait import wait_until

DELAYED = "JOB_STATE_DELAYED"


class TasksTest(unittest.TestCase):
    def test_task_spares_jobs_that_arrived_or_failed_after_the_list(self) -> None:
        node = start_node(self)
        seen = node.add_failed("q", 700, "timeout")
        other = node.add_failed("q", 2, "refused")
        bound = node.call("ListJobs", queue="q", state=BURIED)["bound"]
        node.call("KickJobs", job_ids=seen[:3])
        again = node.bury_ready("q")
        later = node.add_failed("q", 5, "timeout")
        task = node.start_task("DELETE", "q", filter={"bound": bound, "error_contains": "timeout"})
        self.assertEqual(node.await_task(task), 697)
        self.assertEqual(ids_of(node.jobs("q")), other + again + later)

    def test_bound_applies_to_ready_and_delayed_jobs(self) -> None:
        node = start_node(self)
        node.run("queue set q --backoff-min 1h")
        node.call("Enqueue", queue="q", jobs=[{}, {}, {}, {"delay": "900s"}])
        leases = [job["lease"] for job in node.call("Reserve", queues=["q"], max_jobs=3)["jobs"]]
        node.call("Release", leases=leases[:1], mode="RELEASE_MODE_FAIL")
        mixed = [{"priority": i % 3} for i in range(30)]
        node.call("Enqueue", queue="q", jobs=mixed)
        bounded = {"bound": node.call("ListJobs", queue="q", state=READY)["bound"]}
        node.call("Release", leases=leases[1:2], mode="RELEASE_MODE_FAIL")
        node.call("Release", leases=leases[2:], delay="900s")
        later = [row["job_id"] for row in node.call("Enqueue", queue="q", jobs=mixed)["results"]]
        for state in READY, DELAYED:
            node.await_task(
                node.start_task("DELETE", "q", state=state, filter=bounded, jobs_per_second=100))
        self.assertCountEqual(ids_of(node.jobs("q", READY)), later)
        self.assertCountEqual(ids_of(node.jobs("q", DELAYED)),
                              [lease["job_id"] for lease in leases[1:]])

    def test_ids_of_other_queues_are_ignored(self) -> None:
        node = start_node(self)
        own, foreign = node.add_failed("q", 3), node.add_failed("other", 1)
        node.await_task(node.start_task("RETRY", "q", job_ids=[*foreign, own[1], own[1], 99999]))
        self.assertEqual(ids_of(node.jobs("q", READY)), own[1:2])
        self.assertEqual(ids_of(node.jobs("other")), foreign)

    def test_filter_selects_one_group_and_frees_it(self) -> None:
        node = start_node(self)
        node.call("UpdateQueue", queue={"name": "q", "group_failure": "stop"})
        node.call("Enqueue", queue="q", jobs=[{"group": group, "buried": buried}
                                              for buried in (True, False)
                                              for group in ("a", "b", "", "c", "a")])
        only = {name: {"filter": {"group": name}} for name in ("a", "b", "c", "none")}
        count = node.manage("CountJobs", queue="q", state=BURIED, **only["a"])
        self.assertEqual((count["matching_jobs"], count["scanned_jobs"]), ("2", "2"))
        self.assertEqual(node.await_task(node.start_task("DELETE", "q", **only["none"])), 0)
        moved = node.start_task("MOVE", "q", target_queue="target", **only["a"])
        self.assertEqual((node.await_task(moved), node.task(moved)["total_jobs"]), (2, "2"))
        self.assertEqual([job["group"] for job in node.jobs("target", READY)], ["a", "a"])
        by_id = node.start_task("RETRY", "q", job_ids=ids_of(node.jobs("q")), **only["b"])
        self.assertEqual(node.await_task(by_id), 1)
        deleted = node.start_task("DELETE", "q", state=READY, **only["c"])
        self.assertEqual(node.await_task(deleted), 1)
        self.assertEqual([job["group"] for job in node.jobs("q")], ["", "c"])
        self.assertCountEqual(
            [job["group"] for job in node.call("Reserve", queues=["q"], max_jobs=99)["jobs"]],
            ["a", "a", "b", "b", ""])

    def test_move_keeps_the_order_of_a_group_when_only_its_later_jobs_fit(self) -> None:
        node = start_node(self)
        bodies = [encode("x" * size) for size in (1, 5000, 2, 3)]
        node.call("Enqueue", queue="q", jobs=[{"group": "a", "body": body} for body in bodies])
        # The large job would fit into the empty queue.
        node.call("Enqueue", queue="target", jobs=[{"body": encode("x" * 2000), "buried": True}])
        node.run("queue set target --max-bytes 6000")
        task = node.start_task("MOVE", "q", state=READY, target_queue="target",
                               job_ids=ids_of(node.jobs("q", READY))[::-1])
        wait_until(lambda: "max_bytes" in node.task(task)["error"])
        node.run("queue set target --max-bytes 0")
        self.assertEqual(node.await_task(task), 4)
        copies = node.jobs("target", READY, view="full")
        self.assertEqual([(job["group"], job["body"]) for job in copies],
                         [("a", body) for body in bodies])

    def test_rate_is_limited_and_cancelling_stops_the_task(self) -> None:
        node = start_node(self)
        node.add_failed("q", 1000)
        node.add_failed("clock", 10)
        began = time.monotonic()
        task = node.start_task("RETRY", "q", jobs_per_second=10)
        wait_until(lambda: int(node.task(task)["changed_jobs"]) >= 4)
        self.assertGreaterEqual(time.monotonic() - began, 0.3)
        cancelled = node.run_json(f"task cancel {task}")
        node.await_task(node.start_task("RETRY", "clock", jobs_per_second=20))
        changed = int(node.task(task)["changed_jobs"])
        self.assertLessEqual(changed, cancelled["changed_jobs"] + 1)
        self.assertEqual(len(node.jobs("q", READY)), changed)
        node.run(f"task wait {task}", 1)

    def test_wrong_and_repeated_requests_start_nothing(self) -> None:
        node = start_node(self)
        node.add_failed("q", 1)
        node.add_failed("other", 1)
        spec = {"action": "TASK_ACTION_RETRY", "queue": "q", "state": BURIED}
        wrong: dict[str, Any] = {
            "action": 0, "queue": "", "state": READY, "target_queue": "t", "job_ids": [0],
            "jobs_per_second": 100_001,
            "filter": {"bound": node.call("ListJobs", queue="other", state=BURIED)["bound"]}}
        for field, value in wrong.items():
            error = node.post("Manage/StartTask", 400, spec={**spec, field: value})
            self.assertIn(f"spec.{field}", error["message"])
        node.post("Manage/StartTask", 404, spec={**spec, "queue": "missing"})
        node.post("Manage/GetTask", 404, id="0" * 16)
        task = node.manage("StartTask", spec=spec, request_id="once")["id"]
        node.call("DeleteQueue", name="q")
        self.assertEqual(node.manage("StartTask", spec=spec, request_id="once")["id"], task)
        self.assertEqual(ids_of(node.manage("ListTasks")["tasks"]), [task])

    def test_tasks_are_bounded_and_only_ended_ones_are_forgotten(self) -> None:
        node = start_node(self)
        jobs = node.add_failed("q", 102)
        node.run("queue set full --max-jobs 1")
        node.run("enqueue full x")

        def blocked_move() -> str:
            return node.start_task("MOVE", "q", target_queue="full", job_ids=[jobs.pop()])

        running = [blocked_move() for _ in range(32)]
        node.post("Manage/StartTask", 429, spec=node.task(running[0])["spec"])
        for task in running[1:]:
            node.manage("CancelTask", id=task)
        for _ in range(70):
            node.manage("CancelTask", id=blocked_move())
        listed = ids_of(node.manage("ListTasks")["tasks"])
        self.assertEqual(len(listed), 100)
        self.assertIn(running[0], listed)

    def test_move_continues_without_duplicates_when_its_node_is_killed(self) -> None:
        nodes = start_cluster(self)
        nodes[0].add_failed("q", 600)
        nodes[0].run("queue set q --max-jobs 600")  # With an option, it stays when it is empty.
        nodes[0].run("queue set target --max-jobs 500")  # The task cannot end before the kill.
        task = nodes[0].run_json("jobs move --queue q --to target --rate 500 --no-wait")["id"]
        wait_until(lambda: nodes[0].task(task)["changed_jobs"] != "0")
        leader = wait_until(lambda: int(nodes[0].post("Cluster/GetCluster", 200)["leaders"][0]))
        nodes.pop(leader - 1).kill()
        nodes[0].run("--timeout 80s queue set target --max-jobs 0")
        nodes[0].run(f"--timeout 80s task wait {task}")
        moved = nodes[1].jobs("target", READY, view="JOB_VIEW_FULL")
        self.assertEqual([job["body"] for job in moved], [encode(i) for i in range(600)])
        self.assertEqual(nodes[1].jobs("q"), [])


if __name__ == "__main__":
    unittest.main()
