"""Queue.cancel_mode: cancels that wait for the end of the lease."""

from typing import Any

from tests.api.contract.batch_promises import CLOSED, BatchContract, counts_of
from tests.api.contract.complete_promises import follow_up
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.history_promises import KEEP, HistoryContract
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class WaitingCancels(BatchContract, HistoryContract):
    def setUp(self) -> None:
        super().setUp()
        self.set_queue(cancel_mode=v1.CANCEL_MODE_WAIT, keep_finished=KEEP,
                       dead_letter_queue=self.target, retry_policy={"max_attempts": 1})

    def cancel(self, job_id: int) -> bool:
        """Returns whether the lease continues."""
        results = self.call("DeleteJobs", job_ids=[job_id], cancel_reserved=True).results
        self.assert_done(results, 1)
        return bool(results[0].lease_continues)

    def assert_ends_cancelled(self, job_id: int) -> None:
        job = self.call("WaitForJob", job_id=job_id, wait=span(30)).job
        self.assertEqual((job.state, job.end.outcome, job.failures),
                         (v1.JOB_STATE_FINISHED, v1.JOB_OUTCOME_CANCELLED, 0))

    def work(self, **subscribe: Any) -> Stream:
        subscribe = {"queues": [self.queue], "lease": span(LONG_S), **subscribe}
        return Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe))

    @promise("Queue.cancel_mode", "Default: AUTO.")
    @promise("CANCEL_MODE_UNSPECIFIED", "The default, AUTO.")
    @promise("CANCEL_MODE_AUTO", "Responses have UNSPECIFIED instead.")
    @promise("CancelledLease.lease_continues", "False: the lease has ended.")
    def test_by_default_a_cancel_acts_at_once(self) -> None:
        queue = self.call("UpdateQueue", queue={"name": self.queue},
                          update_mask={"paths": ["cancel_mode"]})
        self.assertEqual(queue.cancel_mode, v1.CANCEL_MODE_UNSPECIFIED)
        self.assert_invalid("queue.cancel_mode", "UpdateQueue",
                            queue={"name": self.queue, "cancel_mode": 4})
        (job_id,) = self.enqueue()
        with self.work(credits=1) as stream:
            stream.until_parts("jobs", 1)
            self.assertFalse(self.cancel(job_id))
            self.assertFalse(stream.until_parts("cancelled", 1)[0].lease_continues)
        self.assertEqual(self.record(job_id).end.outcome, v1.JOB_OUTCOME_CANCELLED)

    @promise("JobResult.lease_continues", "true if the job is cancelled, but stays until its lease")
    @promise("CancelledLease.lease_continues", "its lease is still valid")
    @promise("LeaseResult.cancel_requested", "Touch: true if the job was cancelled")
    @promise("Job.cancel_requested", "True if it was cancelled under CANCEL_MODE_WAIT")
    def test_the_worker_is_notified_and_keeps_its_lease(self) -> None:
        job_id, waiting = self.enqueue(b"runs", b"waits")
        with self.work(credits=1) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            self.assertFalse(self.cancel(waiting))
            self.assertFalse(self.call("Touch", leases=[lease]).results[0].cancel_requested)
            self.assertFalse(self.peek(job_id).cancel_requested)
            self.assertEqual([self.cancel(job_id) for _ in range(2)], [True, True])
            notice = stream.until_parts("cancelled", 1)[0]
            self.assertEqual((notice.lease, notice.reason, notice.lease_continues),
                             (lease, v1.CANCEL_REASON_DELETED, True))
            stream.send(v1.WorkRequest(settlements=[{"touch_jobs": {"leases": [lease]}}]))
            for results in (stream.until_parts("results", 1)[0].results,
                            self.call("Touch", leases=[lease]).results):
                self.assert_done(results, 1)
                self.assertTrue(results[0].cancel_requested)
            job = self.peek(job_id)
            self.assertEqual((job.state, job.cancel_requested), (v1.JOB_STATE_RESERVED, True))

    @promise("CANCEL_MODE_WAIT", "Any settlement but a touch ends it as cancelled, adds no "
                                 "follow-ups, and fails with JOB_NOT_FOUND.")
    def test_each_settlement_ends_the_job_as_cancelled(self) -> None:
        follow_ups = [follow_up(self.target), follow_up(self.queue)]
        settlements: list[tuple[str, dict[str, Any]]] = [
            ("Delete", {}), ("Bury", {}), ("Release", {}),
            ("Release", {"mode": v1.RELEASE_MODE_FAIL}), ("Release", {"delay": span(LONG_S)}),
            *(("Complete", {"mode": mode, "follow_ups": follow_ups}) for mode in (
                v1.COMPLETE_MODE_DELETE, v1.COMPLETE_MODE_FAIL, v1.COMPLETE_MODE_BURY))]
        for method, fields in settlements:
            lease = self.lease()
            self.assertTrue(self.cancel(lease.job_id))
            held = {"lease": lease} if method == "Complete" else {"leases": [lease]}
            (result,) = self.call(method, **held, **fields).results
            self.assert_item(result, "NOT_FOUND", "JOB_NOT_FOUND")
            self.assert_ends_cancelled(lease.job_id)
        self.reserve_none()
        self.assert_bodies()

    @promise("CANCEL_MODE_WAIT", "When its lease ends.")
    @promise("Job.cancel_requested", "ends with its lease")
    def test_an_expiry_a_disconnect_and_a_give_back_end_the_job_as_cancelled(self) -> None:
        lease = self.lease()
        self.assertTrue(self.cancel(lease.job_id))
        self.settle("Touch", lease, lease=span(0.001))
        self.assert_ends_cancelled(lease.job_id)

        (job_id,) = self.enqueue()
        with self.work(credits=1, on_disconnect=v1.ON_DISCONNECT_RELEASE) as stream:
            stream.until_parts("jobs", 1)
            self.assertTrue(self.cancel(job_id))
        self.assert_ends_cancelled(job_id)

        (job_id,) = self.enqueue()
        self.reserve(request_id="r")
        self.assertTrue(self.cancel(job_id))
        self.reserve_none(request_id="r", give_back=True)
        self.assert_ends_cancelled(job_id)
        self.reserve_none()
        self.assert_bodies()

    @promise("PurgeQueue", "reserved jobs end as their CancelMode says")
    @promise("CANCEL_MODE_NOW", "At once")
    def test_a_purge_waits_unless_the_mode_is_now(self) -> None:
        cancelled, other = self.lease(), self.lease()
        self.cancel(cancelled.job_id)
        self.assertEqual(self.call("PurgeQueue", queue=self.queue).deleted_jobs, 1)
        results = self.call("Touch", leases=[cancelled, other]).results
        self.assertEqual([result.cancel_requested for result in results], [True, True])
        self.set_queue(cancel_mode=v1.CANCEL_MODE_NOW, max_reserved=5)
        self.call("PurgeQueue", queue=self.queue)
        for result in self.call("Touch", leases=[cancelled, other]).results:
            self.assert_item(result, "NOT_FOUND", "JOB_NOT_FOUND")

    @promise("CANCEL_MODE_WAIT", "Until then it counts towards its group, its batch and")
    @promise("CancelMode", "after DeleteJobs, CancelBatch or PurgeQueue")
    def test_the_job_keeps_its_group_and_its_batch(self) -> None:
        self.set_queue(group_max_reserved=1)
        running, _ = self.fill({"group": "a"}, {"group": "a"})
        (later,) = self.add("a")
        (lease,) = self.take([running])
        self.call("CancelBatch", queue=self.queue, name="b")
        self.eventually(lambda: self.batch().cancelled == 1)
        self.assertTrue(self.peek(running).cancel_requested)
        self.assertEqual((self.batch().state, counts_of(self.batch())),
                         (CLOSED, {"pending": 1, "cancelled": 1}))
        self.reserve_none()
        self.call("Release", leases=[lease])
        self.take([later])
        self.assert_end(b"end", cancelled=2)

    @promise("CANCEL_MODE_WAIT", "its batch and max_reserved")
    def test_the_job_keeps_its_place_but_not_its_key(self) -> None:
        self.set_queue(max_reserved=1)
        unique = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE}
        (first,) = self.enqueue(**unique)
        with self.work(max_held_jobs=1) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            self.cancel(first)
            (second,) = self.enqueue(**unique)
            self.reserve_none()
            self.assertEqual(self.listed(v1.JOB_STATE_READY), [second])
            stream.send(v1.WorkRequest(settlements=[{"release_jobs": {"leases": [lease]}}]))
            self.assertEqual([job.id for job in stream.until_parts("jobs", 2)], [first, second])
