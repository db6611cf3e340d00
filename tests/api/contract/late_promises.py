"""Leases that are used after their end, the times of hand-outs, and keys that a purge ends."""

from typing import Any

from tests.api.contract.complete_promises import OutboxContract
from tests.api.contract.contract import LONG_S, Refusal, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class LateLeases(OutboxContract):
    def expired(self, **fields: Any) -> Any:
        """Returns a job as it was handed out, once it is ready again."""
        self.set_queue(retry_policy={"backoff_min": span(0)})
        self.enqueue()
        (job,) = self.reserve(lease=span(0.001), **fields)
        self.eventually(lambda: self.peek(job.id).state == v1.JOB_STATE_READY)
        return job

    def assert_over(self, lease: Any, **fields: Any) -> None:
        # A refused release also ends the right to a late delete.
        for method in "Release", "Delete", "Touch":
            self.assert_item(self.call(method, leases=[lease], **fields).results[0],
                             "FAILED_PRECONDITION", "LEASE_INVALID")

    @promise("DeleteRequest.allow_late", "also accepts a lease that has ended")
    @promise("ReleaseRequest.allow_late", "A late release counts no further failure.")
    def test_the_latest_lease_can_release_and_delete(self) -> None:
        lease = self.expired().lease
        self.assert_over(lease)
        self.settle("Release", lease, allow_late=True, mode=v1.RELEASE_MODE_FAIL,
                    delay=span(LONG_S))
        job = self.peek(lease.job_id)
        self.assertEqual((job.state, job.failures), (v1.JOB_STATE_DELAYED, 1))
        for _ in range(2):
            self.settle("Delete", lease, allow_late=True, request_id=self.queue)
        self.assertEqual(self.counts().total_deleted, 1)

    @promise("TouchRequest.allow_late", "with the same token and no new attempt")
    @promise("TouchRequest.allow_late", "RESERVED_LIMIT at max_reserved")
    def test_a_late_touch_needs_room(self) -> None:
        lease = self.expired().lease
        self.set_queue(max_reserved=1)
        other = self.lease()
        self.assert_item(self.call("Touch", leases=[lease], allow_late=True).results[0],
                         "RESOURCE_EXHAUSTED", "RESERVED_LIMIT")
        self.settle("Delete", other)
        self.settle("Touch", lease, allow_late=True, lease=span(LONG_S))
        job = self.peek(lease.job_id)
        self.assertEqual((job.lease, job.attempts), (lease, 1))

    @promise("DeleteRequest.allow_late", "has not been handed out again")
    @promise("ReserveRequest.note_start", "the answer has Job.first_start_time and Job.start_time")
    def test_a_second_hand_out_ends_the_first_and_remembers_its_time(self) -> None:
        first = self.expired(note_start=True)
        self.assertEqual(first.first_start_time, first.start_time)
        (job,) = self.reserve(note_start=True)
        self.assertTrue(0 < job.first_start_time.ToMicroseconds() < job.start_time.ToMicroseconds())
        self.settle("Release", job.lease)
        self.assert_over(first.lease, allow_late=True)
        self.assertFalse(self.reserve()[0].HasField("first_start_time"))

    @promise("DeleteRequest.allow_late", "Work refuses it.")
    def test_a_stream_refuses_late_settlements(self) -> None:
        late = {"leases": [self.expired().lease], "allow_late": True}
        request = v1.WorkRequest(subscribe={"queues": [self.target]}, settlements=[
            {f"{action}_jobs": late} for action in ("delete", "release", "touch")])
        with Stream(self.nodes.method("Work"), request) as stream:
            for result in stream.until_parts("results", 3):
                self.assertEqual(Refusal.of(result.error).fields, ("allow_late",))

    @promise("PurgeQueueRequest.forget_dedup_keys", "ends all of the queue's dedup windows")
    def test_a_purge_can_forget_keys(self) -> None:
        first = self.enqueue(dedup_key="k")
        self.call("PurgeQueue", queue=self.queue, forget_dedup_keys=True)
        second = self.enqueue(dedup_key="k")
        self.assertNotEqual(first, second)
        self.assertEqual(self.enqueue(dedup_key="k"), second)
