"""Handlers, results and steps with declared types: typed_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import functools
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Any

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import AsyncClient, DataMismatch, FakeHoldfast, Job, TypedQueue, Worker
from holdfast_queue.outbox import Outbox

if TYPE_CHECKING:
    from fractions import Fraction


@dataclass
class Bill:
    due: date


BILL = Bill(date(2027, 1, 5))
PLAIN = {"due": "2027-01-05"}


def load() -> Bill:
    return BILL


def due(job: Job[Bill], unused: Fraction | None = None) -> date:
    return job.data.due


class TypedTest(NodeTest):
    def result(self, queue: Any) -> Any:
        return self.hf.enqueue_and_wait(queue, BILL, timeout=PATIENCE_S)

    def test_data_and_results_have_their_types(self) -> None:
        queue, aio = TypedQueue(self.queue, Bill, date), AsyncClient(self.hf)
        for processes in (True, False):
            worker = self.work(functools.partial(due), processes=processes, max_attempts=1)
            self.assertEqual(self.result(queue), BILL.due)
            self.assertEqual(asyncio.run(aio.enqueue_and_wait(queue, BILL)), BILL.due)
            job_id = self.hf.enqueue(queue, BILL, keep_finished="1h")
            self.assertEqual(asyncio.run(aio.wait_for_job(job_id, returns=date)), BILL.due)
            with self.assertRaisesRegex(DataMismatch, "result must be Bill, not str"):
                self.hf.wait_for_job(job_id, returns=Bill)
            worker.close()

    def test_a_handler_without_a_type_gets_plain_values(self) -> None:
        def handle(job: Job) -> str:
            return repr([job.data, job.step("load", load)])

        self.work(handle)
        self.assertEqual(self.result(self.queue), repr([PLAIN, PLAIN]))

    def test_a_mismatch_fails_only_its_job_and_before_the_handler(self) -> None:
        seen: list[Any] = []

        def many(jobs: list[Job[Bill]]) -> None:
            seen.extend(jobs)

        worker, other = self.worker(), f"{self.queue}.many"
        worker.job(TypedQueue(self.queue, Bill))(seen.append)
        worker.jobs(other, max_jobs=2)(many)
        with worker:
            for queue in (self.queue, other):
                bad, _ = self.hf.enqueue_many(queue, [{}, BILL])
                self.assertIn("data.due is missing", self.failure(bad).message)
            wait_until(lambda: len(seen) == 2)
        self.assertEqual([job.data for job in seen], [BILL, BILL])

    def test_each_way_to_add_a_job_rejects_a_mismatch(self) -> None:
        hf, aio, queue = self.hf, AsyncClient(self.hf), TypedQueue(f"{self.queue}.to", Bill)

        def rejects(*ways: Any) -> None:
            for add in ways:
                with self.assertRaisesRegex(DataMismatch, "data must be Bill"):
                    asyncio.run(add(queue, [1]))  # A blocking call raises before this runs.

        for one in (hf, aio):
            rejects(one.enqueue, one.enqueue_many, one.enqueue_pending, one.enqueue_and_wait)
        rejects(hf.submit, lambda to, data: hf.batch(to).add(data))
        rejects(functools.partial(Outbox().enqueue, None))
        self.work(lambda job: rejects(job.call, job.map, job.follow_up), max_attempts=1)
        self.assertIsNone(self.result(self.queue))

    def test_steps_and_children_keep_their_types_in_replays(self) -> None:
        child = TypedQueue(f"{self.queue}.child", Bill, date)

        def blocking(job: Job[Bill]) -> str:
            steps = [job.step("a", load), job.step("b", lambda: BILL, returns=Bill)]
            return repr([*steps, job.call(child, BILL).result(), job.map(child, steps).result()])

        async def awaiting(job: Job[Bill]) -> str:
            steps = [await job.step("a", load), await job.step("b", lambda: BILL, returns=Bill)]
            ends = await asyncio.gather(job.call(child, BILL, name="c"), job.map(child, steps))
            return repr([*steps, *ends])

        expected = repr([BILL, BILL, BILL.due, [BILL.due] * 2])
        for handler in (blocking, awaiting):
            worker = self.worker(max_attempts=1)
            worker.job(child)(due)
            worker.job(self.queue)(handler)
            with worker:
                self.assertEqual(self.result(self.queue), expected)

    def test_a_type_that_was_not_imported_is_rejected_at_once(self) -> None:
        def handle(job: Job[Fraction]) -> None:
            pass

        with self.assertRaisesRegex(TypeError, "'Fraction' is not defined"):
            self.worker().job(self.queue)(handle)

    def test_a_handler_that_expects_the_data_itself_gets_a_warning(self) -> None:
        def handle(bill: Bill) -> None:
            pass

        with self.assertWarnsRegex(UserWarning, "gets a Job, not a Bill") as warned:
            self.worker().job(self.queue)(handle)
        self.assertEqual(warned.filename, __file__)

    def test_the_fake_gives_the_same_types(self) -> None:
        hf, seen = FakeHoldfast(), []
        worker = Worker(hf)
        for name, data in {"bills": BILL, "raw": b"\xff"}.items():
            worker.job(TypedQueue(name, type(data)))(lambda job: seen.append(job.data))
            hf.enqueue(name, data)
        hf.drain(worker)
        self.assertCountEqual(seen, [BILL, b"\xff"])
        self.assertEqual(due(hf.make_job(BILL)), BILL.due)


if __name__ == "__main__":
    main()
