"""The plain calls for pending jobs, and their renewal."""

import asyncio
import contextlib
import threading
from collections.abc import Iterator
from typing import Any
from unittest import mock

from node_case import NodeTest, main, wait_until
from warnings_case import Logged

from holdfast_queue import AsyncClient, EnqueueResult, FakeHoldfast, QueueFull, Unavailable
from holdfast_queue._client._pending import abandon


class PendingTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        quick = mock.patch.multiple(
            "holdfast_queue._transport._pending_jobs", _RENEW_S=0.02, _RETRY_S=0.02
        )
        quick.start()
        self.addCleanup(quick.stop)
        self.logged = Logged(self)

    def counts(self) -> tuple[int, int]:
        counts = self.node.client().get_queue(self.queue).counts
        return counts.pending, counts.ready

    @contextlib.contextmanager
    def outage(self) -> Iterator[mock.Mock]:
        with mock.patch.object(self.hf._calls, "call", side_effect=Unavailable("down")) as call:
            yield call

    def test_a_key_takes_effect_at_the_release(self) -> None:
        undone, late, early = (
            self.hf.enqueue_pending(self.queue, n, dedup_key="k") for n in range(3)
        )
        self.assertEqual(self.counts(), (3, 0))
        self.assertTrue(undone.cancel())
        self.assertRaisesRegex(RuntimeError, "after cancel", undone.release)
        self.assertEqual(early.release(), EnqueueResult(early.id, False))
        self.assertEqual(late.release(), EnqueueResult(early.id, True))
        self.assertEqual(self.counts(), (0, 1))
        self.assertIsNone(self.hf.get_job(early.id).pending_until)

    def test_it_is_renewed_until_its_object_is_dropped(self) -> None:
        job = self.hf.enqueue_pending(self.queue, 1)
        job_id = job.id
        with self.outage() as call:
            wait_until(lambda: call.call_count > 1)
        first = self.hf.get_job(job_id).pending_until
        wait_until(lambda: self.hf.get_job(job_id).pending_until > first)
        del job
        wait_until(lambda: not self.hf._pending._is_running)
        self.assertEqual(self.counts(), (1, 0))
        self.assertEqual(self.logged.codes, ["pending_undecided"])

    def test_closing_reports_only_undecided_jobs(self) -> None:
        self.hf.enqueue_pending(self.queue, 1).release()
        self.hf.enqueue_pending(self.queue, 2).cancel()
        abandon(self.hf.enqueue_pending(self.queue, 3))
        job = self.hf.enqueue_pending(self.queue + ".open", 4)
        self.hf.close()
        (line,) = self.logged.lines
        self.assertRegex(line, f"open: The job is {job.id}. .*pending_undecided")

    def test_the_first_decision_outlasts_an_outage(self) -> None:
        kept, undone = (self.hf.enqueue_pending(self.queue, n) for n in range(2))
        with self.outage():
            self.assertIsNone(kept.release())
            self.assertFalse(undone.cancel())
            self.assertFalse(kept.cancel())
        self.hf.close(timeout=60)
        self.assertEqual(self.counts(), (0, 1))
        self.assertEqual(self.node.client().get_job(kept.id).state, "ready")

    def test_retries_end(self) -> None:
        job = self.hf.enqueue_pending(self.queue, 1)
        impatient = mock.patch("holdfast_queue._transport._pending_jobs._GIVE_UP_S", 0)
        with self.outage(), impatient, self.assertLogs("holdfast_queue") as logs:
            job.cancel()
            wait_until(lambda: not self.hf._pending._is_running)
        self.assertIn(f"gave up cancelling job {job.id}", logs.output[-1])

    def test_a_late_cancellation_is_reported(self) -> None:
        job = self.hf.enqueue_pending(self.queue, 1)
        self.hf.purge_queue(self.queue)
        with self.assertLogs("holdfast_queue", "WARNING"):
            self.assertFalse(job.cancel())

    def test_rejections(self) -> None:
        self.hf.update_queue(self.queue, max_jobs=1)
        self.hf.enqueue(self.queue, 1)
        self.assertRaises(QueueFull, self.hf.enqueue_pending, self.queue, 2)
        self.assertRaisesRegex(Exception, "model", FakeHoldfast().enqueue_pending, "q", 1)

    def test_asyncio(self) -> None:
        async def run() -> None:
            hf = AsyncClient(self.hf)
            kept, undone = [await hf.enqueue_pending(self.queue, n) for n in range(2)]
            results = await asyncio.gather(kept.release(), kept.cancel(), undone.cancel())
            self.assertEqual(results, [EnqueueResult(kept.id, False), False, True])
            with self.assertRaisesRegex(RuntimeError, "after cancel"):
                await undone.release()

        asyncio.run(run())
        self.assertEqual(self.counts(), (0, 1))

    def test_a_cancelled_coroutine_leaves_no_job(self) -> None:
        added, cancelled, call = threading.Event(), threading.Event(), self.hf.call

        def slow(*args: Any, **fields: Any) -> Any:
            response = call(*args, **fields)
            added.set()
            wait_until(cancelled.is_set)
            return response

        async def run() -> None:
            task = asyncio.create_task(AsyncClient(self.hf).enqueue_pending(self.queue, 1))
            await asyncio.to_thread(wait_until, added.is_set)
            task.cancel()
            await asyncio.wait([task])
            cancelled.set()

        with mock.patch.object(self.hf, "call", slow):
            asyncio.run(run())
        wait_until(lambda: self.counts() == (0, 0))

    def test_a_forked_child_renews_only_its_own_jobs(self) -> None:
        self.program("""
            from holdfast_queue._transport import _grpc_use, _pending_jobs
            _pending_jobs._RENEW_S = 3600
            parents = hf.enqueue_pending(QUEUE, 1)
            with _grpc_use.grpc_stopped():
                child = os.fork()
            if child:
                os.wait()
                sys.exit(print("cancelled", parents.cancel()))
            _pending_jobs._RENEW_S = 0
            until = lambda job: hf.get_job(job.id).pending_until
            before, own = until(parents), hf.enqueue_pending(QUEUE, 2)
            first = until(own)
            while until(own) == first:
                time.sleep(0.05)
            own.release()
            print("untouched", until(parents) == before)
            os._exit(0)
        """)
        self.expect("untouched True")
        self.expect("cancelled True")
        self.assertEqual(self.counts(), (0, 1))


if __name__ == "__main__":
    main()
