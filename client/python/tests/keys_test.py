"""Jobs that are named by their dedup keys, on a real node: keys_test.py HOLDFAST"""

import asyncio
import contextlib
from collections.abc import Iterator
from typing import Any, Callable
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main

from holdfast_queue import (
    AsyncClient,
    FakeHoldfast,
    HoldfastError,
    ResultLost,
    Unavailable,
    WaitTimeout,
)
from holdfast_queue._client import _polls


class KeysTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.key = {"queue": self.queue, "dedup_key": "invoice-17"}

    def add(self, data: Any = 0, **options: Any) -> int:
        options = {"dedup_scope": "done", "keep_finished": "1h", **options}
        return self.hf.enqueue(self.queue, data, dedup_key="invoice-17", **options)

    def finish(self) -> None:
        (job,) = self.hf.reserve(self.queue)
        self.hf.delete(job, result=job.data)

    @contextlib.contextmanager
    def between_polls(self, change: Callable[[], object]) -> Iterator[None]:
        """Makes a change after the first response of a wait, when no call is open."""
        poll, changes = _polls.Polls._poll, [change]

        def interrupted(*arguments: Any) -> Any:
            job = yield from poll(*arguments)
            while changes:
                changes.pop()()
            return job

        with mock.patch.object(_polls.Polls, "_poll", interrupted):
            yield

    def test_a_key_finds_its_job_while_the_queue_remembers_it(self) -> None:
        job_id = self.add("first")
        self.assertEqual(self.hf.get_job(**self.key), self.hf.get_job(job_id))
        self.finish()
        for call in (self.hf.get_job, self.hf.wait_for_job):
            self.assertRaisesRegex(HoldfastError, "JOB_NOT_FOUND", call, **self.key)
        self.add("second", dedup_scope="window")
        self.finish()
        self.assertEqual(self.hf.get_job(**self.key, with_finished=True).result, "second")
        self.assertEqual(self.hf.wait_for_job(**self.key), "second")

    def test_a_wait_stays_with_a_job_that_has_freed_its_key(self) -> None:
        self.add("first")
        with self.between_polls(lambda: (self.finish(), self.add("second"))):
            self.assertEqual(self.hf.wait_for_job(**self.key, timeout=PATIENCE_S), "first")

    def test_a_wait_follows_a_replacement_with_or_without_a_record(self) -> None:
        def replace() -> None:
            self.add("new", on_repeat="replace", dedup_scope="window")
            self.finish()

        for keep in ("1h", None):
            self.queue = self.key["queue"] = f"{self.queue}-{keep}"
            self.add("old", keep_finished=keep, dedup_scope="window")
            with self.between_polls(replace):
                self.assertEqual(self.hf.wait_for_job(**self.key, timeout=PATIENCE_S), "new")

    def test_a_job_that_ends_without_a_record_has_lost_its_result(self) -> None:
        job_id = self.add(keep_finished=None)
        with self.between_polls(self.finish), self.assertRaises(ResultLost) as caught:
            self.hf.wait_for_job(**self.key, timeout=PATIENCE_S)
        self.assertEqual(caught.exception.job_id, job_id)

    def test_a_loop_over_the_progress_ends_when_the_job_has_freed_its_key(self) -> None:
        self.add()
        (job,) = self.hf.reserve(self.queue)
        job.progress(0.5)
        seen = self.hf.wait_for_progress(**self.key)
        self.hf.delete(job)
        self.assertIsNone(self.hf.wait_for_progress(**self.key, after=seen))

    def test_a_timeout_has_the_id(self) -> None:
        job_id = self.add()
        with self.assertRaises(WaitTimeout) as caught:
            self.hf.wait_for_job(**self.key, timeout=0)
        self.assertEqual(caught.exception.job_id, job_id)

    def test_a_repeated_cancel_spares_a_later_job_with_the_key(self) -> None:
        first, later, attempt = self.add(), [], self.hf._calls.attempt

        def lose_first_response(node: Any, method: Any, *rest: Any) -> Any:
            response = attempt(node, method, *rest)
            if method.name != "DeleteJobs" or later:
                return response
            later.append(self.add())
            return Unavailable("lost", code="UNAVAILABLE", retryable=True)

        with mock.patch.object(self.hf._calls, "attempt", lose_first_response):
            self.assertTrue(self.hf.cancel_job(**self.key))
        self.assertEqual(self.hf.get_job(first, with_finished=True).outcome, "cancelled")
        self.assertEqual([self.hf.get_job(**self.key).id], later)
        self.assertEqual([self.hf.cancel_job(**self.key) for _ in range(2)], [True, False])
        self.assertFalse(self.hf.cancel_job(queue="no-such-queue", dedup_key="a"))

    def test_the_async_client_takes_keys(self) -> None:
        async def use(hf: AsyncClient) -> None:
            self.assertEqual((await hf.get_job(**self.key)).id, job.id)
            self.assertEqual((await hf.wait_for_progress(**self.key)).fraction, 0.5)
            with self.between_polls(lambda: self.hf.delete(job, result=7)):
                self.assertEqual(await hf.wait_for_job(**self.key), 7)
            self.assertFalse(await hf.cancel_job(**self.key))

        self.add()
        (job,) = self.hf.reserve(self.queue)
        job.progress(0.5)
        asyncio.run(use(AsyncClient(self.hf)))


class RejectionTest(NodeTest):
    CALLS = ("get_job", "wait_for_job", "wait_for_progress", "cancel_job")

    def test_a_job_needs_exactly_one_name(self) -> None:
        for call in (getattr(self.hf, name) for name in self.CALLS):
            self.assertRaisesRegex(TypeError, "id must be", call)
            self.assertRaisesRegex(TypeError, "both queue and dedup_key", call, dedup_key="a")
            self.assertRaisesRegex(TypeError, "either", call, 1, queue="q", dedup_key="a")
            self.assertRaisesRegex(ValueError, "empty", call, queue="q", dedup_key="")

    def test_the_fake_does_not_model_keys(self) -> None:
        for call in (getattr(FakeHoldfast(), name) for name in self.CALLS):
            self.assertRaisesRegex(ValueError, "does not model", call, queue="q", dedup_key="a")


if __name__ == "__main__":
    main()
