"""Edits of failed jobs, and the list of workflows: edits_test.py HOLDFAST"""

import asyncio
import contextlib
from typing import Any
from unittest import mock

from node_case import NodeTest, main, wait_until

from holdfast_queue import (
    AsyncClient,
    Bury,
    DataMismatch,
    FakeHoldfast,
    HoldfastError,
    Job,
    TypedQueue,
)


class EditTest(NodeTest):
    def buried(self, data: object, **options: Any) -> int:
        job_id = self.hf.enqueue(self.queue, data, **options)
        self.hf.bury(self.hf.reserve(self.queue)[0], error="no")
        return job_id

    def test_a_changed_copy_replaces_the_job(self) -> None:
        old = self.buried("a", attributes={"kept": "1", "gone": "2"}, priority=7)
        changes: Any = {"set_attributes": {"new": "3"}, "remove_attributes": ["gone"]}
        job = self.hf.get_job(self.hf.edit_job(self.queue, old, data="b", priority=0, **changes))
        self.assertEqual((job.state, job.data, job.priority, job.failures), ("ready", "b", 0, 0))
        self.assertEqual(job.attributes, {"kept": "1", "new": "3"})
        self.assertRaisesRegex(HoldfastError, "JOB_NOT_FOUND", self.hf.get_job, old)
        self.assertRaisesRegex(HoldfastError, "NOT_KICKABLE", self.hf.edit_job, self.queue, job.id)

    def test_none_and_empty_bytes_are_data(self) -> None:
        for changes, body in (({}, b"1"), ({"data": None}, b"null"), ({"data": b""}, b"")):
            self.queue += "x"
            old = self.buried(1, priority=7)
            job = self.hf.get_job(self.hf.edit_job(self.queue, old, **changes))
            self.assertEqual((job.body, job.priority), (body, 7))

    def test_mistakes_change_nothing(self) -> None:
        old, edit = self.buried(1), self.hf.edit_job
        self.assertRaises(TypeError, edit, old, self.queue)
        self.assertRaises(TypeError, edit, self.queue, old, remove_attributes="name")
        self.assertRaises(DataMismatch, edit, TypedQueue(self.queue, int), old, data="text")
        self.assertEqual(self.hf.get_job(old).state, "buried")

    def test_the_fake_says_that_it_lacks_them(self) -> None:
        for call in (
            lambda hf: hf.edit_job("q", 1),
            lambda hf: list(hf.list_workflows()),
            lambda hf: hf.get_job(1, with_log=True),
        ):
            self.assertRaisesRegex(ValueError, "does not model", call, FakeHoldfast())


def _flow(job: Job) -> None:
    job.step("first", lambda: 1)
    if job.data == "fail":
        raise Bury("no")
    job.sleep("1h")


class WorkflowListTest(NodeTest):
    def test_workflows_are_listed_by_state_and_across_pages(self) -> None:
        hf, queue = self.hf, self.queue
        failed, *waiting = hf.enqueue_many(queue, ["fail", *["wait"] * 120])
        hf.enqueue(queue, "no workflow", delay="1h")

        def ids(*queue: str, **options: Any) -> list[int]:
            return sorted(job.id for job in hf.list_workflows(*queue, **options))

        def count_sleeping() -> int:
            return sum(job.step_count > 1 for job in hf.list_jobs(queue, "delayed"))

        with contextlib.closing(self.work(_flow)):
            wait_until(lambda: count_sleeping() == len(waiting))
            wait_until(lambda: ids(queue, state="failed") == [failed])
        self.assertEqual(ids(queue, state="waiting"), waiting)
        self.assertEqual(ids(queue, state="running"), [])
        self.assertEqual(ids(), [failed, *waiting])
        self.assertRaisesRegex(ValueError, "running, waiting, failed", ids, state="buried")

        # A page for all queues may be incomplete, or may leave queues out.
        call = hf.call
        for changes in ({"incomplete_queues": [queue, "deleted"]}, {"omits_queues": True}):

            def cut(method: str, changes: Any = changes, **fields: Any) -> Any:
                page = call(method, **fields)
                if method != "ListWorkflows" or "queue" in fields:
                    return page
                return type(page)(jobs=page.jobs[:3], **changes)

            with mock.patch.object(hf, "call", cut):
                self.assertEqual(ids(), [failed, *waiting])

        async def list_failed() -> list[int]:
            async with AsyncClient(self.node.endpoint) as client:
                return [job.id async for job in client.list_workflows(state="failed")]

        self.assertEqual(asyncio.run(list_failed()), [failed])
        hf.cancel_job(waiting[0])
        self.assertEqual(ids(queue, state="finished"), waiting[:1])


if __name__ == "__main__":
    main()
