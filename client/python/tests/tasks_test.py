"""Bulk tasks: tasks_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import os
import unittest
from typing import Any
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main
from tests.clients.cluster import Cluster

from holdfast_queue import (
    AsyncClient,
    Client,
    FakeHoldfast,
    HoldfastError,
    RetryPolicy,
    Task,
    TaskFailed,
    Unavailable,
    WaitTimeout,
)
from holdfast_queue._transport._calls import Calls


class TasksTest(NodeTest):
    def data(self, state: str, queue: str = "") -> list[Any]:
        return [job.data for job in self.hf.list_jobs(queue or self.queue, state)]

    def changed(self, task: Task) -> int:
        return self.hf.wait_for_task(task, PATIENCE_S).changed

    def bury(self, data: Any, error: str = "broken", **options: Any) -> int:
        job_id = self.hf.enqueue(self.queue, data, **options)
        self.hf.bury(self.hf.reserve(self.queue)[0], error=error)
        return job_id

    def slow_task(self) -> Task:
        self.hf.enqueue_many(self.queue, range(1000))
        task = self.hf.delete_matching_jobs(self.queue, "ready", jobs_per_second=1)
        self.addCleanup(self.hf.cancel_task, task)
        return task

    def test_a_move_takes_buried_jobs_by_default(self) -> None:
        target = f"{self.queue}.old"
        self.bury("buried")
        self.hf.enqueue(self.queue, "ready")
        task = self.hf.wait_for_task(self.hf.move_jobs(self.queue, target).id, PATIENCE_S)
        self.assertEqual(
            (task.state, task.action, task.queue, task.job_state, task.target, task.changed),
            ("done", "move", self.queue, "buried", target, 1),
        )
        self.assertLessEqual(task.created_at, task.ended_at)
        self.assertEqual((self.data("ready"), self.data("ready", target)), (["ready"], ["buried"]))
        self.assertEqual((self.hf.get_task(task), next(self.hf.list_tasks())), (task, task))

    def test_the_dead_letters_of_one_group_go_back(self) -> None:
        dead = f"{self.queue}.dead"
        self.hf.update_queue(self.queue, dead_letter_queue=dead, retry_policy=RetryPolicy(1))
        for group in (7, 42):
            self.hf.enqueue(self.queue, group, group=group)
            self.hf.release(self.hf.reserve(self.queue)[0], failed=True)
        letters = [self.hf.reserve(dead, wait=PATIENCE_S)[0] for _ in range(2)]
        for letter in letters:
            self.hf.release(letter)
        task = self.hf.send_back_jobs(dead, group=7)
        self.assertEqual((task.action, self.changed(task)), ("send_back", 1))
        self.assertEqual((self.data("ready"), self.data("ready", dead)), ([7], [42]))

    def test_each_filter_selects_only_its_job(self) -> None:
        self.bury("bystander")
        self.bury("group", group="a")
        self.bury("attribute", attributes={"tenant": "a"})
        self.bury("needle")
        self.bury("error", error="no such user")
        job_id = self.bury("id")
        self.hf.batch(self.queue, "rows").add("batch")
        self.hf.bury(self.hf.reserve(self.queue)[0])
        filters: dict[str, dict[str, Any]] = {
            "group": {"group": "a"},
            "attribute": {"attributes": {"tenant": "a"}},
            "needle": {"body_contains": "needle"},
            "error": {"error_contains": "such user"},
            "id": {"ids": iter([job_id])},
            "batch": {"batch": "rows"},
        }
        for data, options in filters.items():
            self.assertEqual(self.changed(self.hf.retry_jobs(self.queue, **options)), 1, data)
            self.assertEqual(self.data("ready"), [data])
            self.assertEqual(self.changed(self.hf.delete_matching_jobs(self.queue, "ready")), 1)
        self.assertEqual(self.data("buried"), ["bystander"])
        self.hf.enqueue(self.queue, "not suspended", delay="1h")
        task = self.hf.delete_matching_jobs(self.queue, "delayed", suspended=True)
        self.assertEqual(self.changed(task), 0)

    def test_a_mistake_starts_no_task(self) -> None:
        self.bury("kept")
        before = [task.id for task in self.hf.list_tasks()]
        mistakes: dict[str, tuple[Any, ...]] = {
            "group": ("", b"", None, 1.5),
            "batch": ("", None),
            "attributes": ({}, None, "tenant=a"),
            "body_contains": ("", None),
            "error_contains": ("", None),
            "suspended": ("false", None, False, 0),
            "ids": ([], (), set(), iter([]), None, "17", 17, [0], [None]),
            "jobs_per_second": (0, 100_001, "5"),
            "grup": ("a",),
            "outcome": ("done",),
        }
        for name, values in mistakes.items():
            for value in values:
                with self.assertRaisesRegex((TypeError, ValueError), name, msg=repr(value)):
                    self.hf.delete_matching_jobs(self.queue, "buried", **{name: value})
        self.assertRaisesRegex(ValueError, "state", self.hf.retry_jobs, self.queue, "ready")
        self.assertRaisesRegex(ValueError, "state", self.hf.delete_matching_jobs, self.queue, "")
        self.assertRaisesRegex(HoldfastError, "target", self.hf.move_jobs, self.queue, "")
        self.assertEqual([task.id for task in self.hf.list_tasks()], before)

    def test_a_lost_response_starts_no_second_task(self) -> None:
        def lose_the_first(*arguments: Any) -> Any:
            responses.append(attempt(*arguments))
            return responses[-1] if len(responses) > 1 else Unavailable("lost", retryable=True)

        self.bury("job")
        attempt, responses = Calls.attempt, []
        with mock.patch.object(Calls, "attempt", lose_the_first):
            task = self.hf.retry_jobs(self.queue)
        self.assertEqual([response.id for response in responses], [task.id, task.id])

    def test_a_timeout_leaves_the_task_running_and_a_cancel_ends_it(self) -> None:
        task = self.slow_task()
        self.assertRaisesRegex(WaitTimeout, task.id, self.hf.wait_for_task, task, timeout=0.05)
        self.assertEqual((self.hf.get_task(task).state, task.jobs_per_second), ("running", 1))
        self.hf.cancel_task(f" {task.id}\n")
        with self.assertRaisesRegex(TaskFailed, "was cancelled.*TASK_CANCELLED") as raised:
            self.hf.wait_for_task(task, PATIENCE_S)
        self.assertEqual(raised.exception.task.state, "cancelled")
        self.assertFalse(raised.exception.outcome_known)  # It may have changed jobs.

    def test_a_failed_task_raises_its_error(self) -> None:
        self.hf.enqueue(self.queue, "no dead letter")
        spec = {"action": 2, "queue": self.queue, "state": 1, "to_origin": True, "strict": True}
        with self.assertRaisesRegex(TaskFailed, "failed after.*: .*TASK_FAILED"):
            self.hf.wait_for_task(self.hf.call("StartTask", spec=spec).id, PATIENCE_S)
        self.assertRaisesRegex(HoldfastError, "TASK_NOT_FOUND", self.hf.wait_for_task, "0" * 16)

    def test_the_async_client_has_the_same_calls(self) -> None:
        async def run(hf: AsyncClient) -> None:
            task = await hf.wait_for_task(await hf.retry_jobs(self.queue), PATIENCE_S)
            self.assertEqual((task.changed, await hf.get_task(task.id)), (1, task))
            self.assertIn(task, [one async for one in hf.list_tasks()])
            slow = self.slow_task()
            waiting = asyncio.create_task(hf.wait_for_task(slow))
            with self.assertRaises(WaitTimeout):
                await hf.wait_for_task(slow, 0.05)
            await hf.cancel_task(slow)
            with self.assertRaises(TaskFailed):
                await asyncio.wait_for(waiting, PATIENCE_S)

        self.bury("job")
        asyncio.run(run(AsyncClient(self.hf)))

    def test_the_fake_does_not_model_tasks(self) -> None:
        self.assertRaisesRegex(ValueError, "does not model", FakeHoldfast().retry_jobs, "q")


class FailoverTest(unittest.TestCase):
    def test_a_move_and_its_wait_survive_the_loss_of_the_node_in_use(self) -> None:
        with Cluster(os.environ["HOLDFAST_BIN"]) as cluster:
            hf = Client(cluster.endpoints, timeout=PATIENCE_S)
            self.addCleanup(hf.close)
            hf.enqueue_many("from", range(100))
            task = hf.move_jobs("from", "to", "ready", jobs_per_second=100)
            cluster.kill(cluster.endpoints.split(",").index(hf._nodes.current.endpoint))
            hf.wait_for_task(task, PATIENCE_S)
            self.assertEqual(sorted(job.data for job in hf.list_jobs("to", "ready")), [*range(100)])


if __name__ == "__main__":
    main()
