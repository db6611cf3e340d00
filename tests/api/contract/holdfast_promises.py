"""The top of holdfast.proto: errors, status codes and request ids."""

import uuid
from typing import Any

import grpc

from tests.api.contract.contract import (
    CALL_S,
    LONG_S,
    Contract,
    Refusal,
    promise,
    span,
    with_binary_id,
)
from tests.api.contract.stubs import v1


class Errors(Contract):
    @promise(
        "holdfast.proto",
        'It has one google.rpc.ErrorInfo with domain "holdfast" and a reason from ErrorReason.',
    )
    def test_an_error_has_one_error_info(self) -> None:
        refusal = self.refusal("GetQueue", name=self.queue)
        self.assert_refused(refusal, "NOT_FOUND", "QUEUE_NOT_FOUND")
        self.assertTrue(hasattr(v1, refusal.reason))

    @promise("holdfast.proto", "INVALID_ARGUMENT INVALID_FIELD no")
    @promise("holdfast.proto", "Fix the field named in google.rpc.BadRequest.")
    def test_nothing_is_done_if_a_field_is_out_of_its_range(self) -> None:
        jobs = [v1.JobSpec(), v1.JobSpec(delay=span(-1))]
        self.assert_invalid("jobs[1].delay", "Enqueue", queue=self.queue, jobs=jobs)
        self.assert_refused(
            self.refusal("GetQueue", name=self.queue), "NOT_FOUND", "QUEUE_NOT_FOUND"
        )

    @promise("QUEUE_FULL_JOBS", "after the delay in google.rpc.RetryInfo or later")
    def test_a_full_queue_says_when_to_try_again(self) -> None:
        self.set_queue(max_jobs=1)
        result = self.call("Enqueue", queue=self.queue, jobs=[{}] * 2,
                           per_job_results=True).results[1]
        self.assertGreater(self.refusal("Enqueue", queue=self.queue, jobs=[{}]).retry_s or 0, 0)
        self.assertGreater(Refusal.of(result.error).retry_s or 0, 0)

    @promise("holdfast.proto", "Any other call for many jobs succeeds as a call")
    def test_each_job_has_its_own_error(self) -> None:
        job = self.enqueue()[0]
        results = self.call("DeleteJobs", job_ids=[job, job]).results
        self.assert_done(results[:1], 1)
        self.assert_item(results[1], "NOT_FOUND", "JOB_NOT_FOUND")

    @promise("CALL_DEADLINE_EXCEEDED", "DEADLINE_EXCEEDED. The call's deadline passed.")
    def test_a_deadline_ends_a_call(self) -> None:
        request = v1.ReserveRequest(queues=[self.queue], wait=span(LONG_S))
        with self.assertRaises(grpc.RpcError) as caught:
            self.nodes.method("Reserve")(request, timeout=0.1)
        self.assertEqual(caught.exception.code(), grpc.StatusCode.DEADLINE_EXCEEDED)


class RequestIds(Contract):
    def enqueue_as(self, request_id: str, count: int = 1, **fields: Any) -> Any:
        """Enqueues so many jobs under the id."""
        fields = {"queue": self.queue, "jobs": [v1.JobSpec()] * count, **fields}
        return self.call("Enqueue", request_id=request_id, **fields)

    def refused_as(self, request_id: str, count: int = 1, **fields: Any) -> Refusal:
        fields = {"queue": self.queue, "jobs": [v1.JobSpec()] * count, **fields}
        return self.refusal("Enqueue", request_id=request_id, **fields)

    def assert_invalid_as(self, field: str, refusal: Refusal) -> None:
        self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")
        self.assertEqual(refusal.fields, (field,))

    @promise("holdfast.proto", "It has 1 to 128 bytes of UTF-8 text")
    @promise("holdfast.proto", "Empty means none.")
    def test_a_request_id_has_at_most_128_bytes(self) -> None:
        self.enqueue_as("x" * 128)
        self.assert_invalid_as("request_id", self.refused_as("x" * 129))
        self.enqueue_as("")
        self.enqueue_as("")
        self.assertEqual(self.counts().ready, 3)

    @promise("holdfast.proto", "It has 1 to 128 bytes of UTF-8 text")
    def test_a_request_id_is_utf_8(self) -> None:
        request = with_binary_id(v1.EnqueueRequest(queue=self.queue, jobs=[v1.JobSpec()]))
        with self.assertRaises(grpc.RpcError) as caught:
            self.nodes.raw_method("Enqueue")(request, timeout=CALL_S)
        self.assert_invalid_as("request_id", Refusal.of_call(caught.exception))

    @promise("holdfast.proto", "gives it to every repeat, with `replayed` set")
    @promise("holdfast.proto", "repeat the same request with the same request_id, at any node")
    def test_a_repeat_is_answered_but_not_executed(self) -> None:
        first = self.enqueue_as("a")
        self.assertFalse(first.replayed)
        for _ in range(4):
            again = self.enqueue_as("a")
            self.assertTrue(again.replayed)
            self.assertEqual(first.results, again.results)
        self.assertEqual(self.counts().ready, 1)

    @promise("holdfast.proto", 'has "replayed": "true" in ErrorInfo.metadata')
    def test_a_refusal_is_repeated_as_such(self) -> None:
        self.set_queue(max_jobs=1)
        first = Refusal.of(self.enqueue_as("a", 2, per_job_results=True).results[1].error)
        self.call("PurgeQueue", queue=self.queue)
        again = Refusal.of(self.enqueue_as("a", 2, per_job_results=True).results[1].error)
        self.assertEqual((first.reason, again.reason), ("QUEUE_FULL_JOBS", "QUEUE_FULL_JOBS"))
        self.assertEqual(
            (first.metadata.get("replayed"), again.metadata.get("replayed")), (None, "true")
        )

    @promise("holdfast.proto", "the refusal of a whole enqueue is not remembered")
    def test_a_refused_enqueue_can_be_repeated(self) -> None:
        self.set_queue(max_jobs=2)
        (first,) = self.enqueue()
        self.assert_refused(self.refused_as("a", 2), "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")
        self.call("DeleteJobs", job_ids=[first])
        self.assert_done(self.enqueue_as("a", 2).results, 2)

    @promise("holdfast.proto", "an id that returns with other jobs fails with INVALID_ARGUMENT")
    def test_an_id_is_good_for_one_content(self) -> None:
        self.enqueue_as("a", 3)
        other = self.refused_as("a", jobs=[v1.JobSpec(body=b"other")] * 3)
        self.assert_invalid_as("request_id", other)
        for count in (2, 4):
            self.assert_invalid_as("request_id", self.refused_as("a", count))
        self.assertEqual(self.counts().total_enqueued, 3)

    @promise(
        "holdfast.proto",
        "An id belongs to the method and to the queue or queues that the request names.",
    )
    def test_other_methods_and_queues_have_ids_of_their_own(self) -> None:
        other = self.queue + "-other"
        self.enqueue_as("a", jobs=[v1.JobSpec(buried=True)])
        self.assertFalse(self.enqueue_as("a", queue=other).replayed)
        kicked = self.call("Kick", queue=self.queue, max_jobs=1, request_id="a")
        self.assertEqual((kicked.kicked_jobs, kicked.replayed), (1, False))

    @promise(
        "holdfast.proto",
        "request_id_lifetime sets a shorter time than the 5 minutes, but at least 1 second.",
    )
    def test_an_id_is_remembered_for_its_lifetime(self) -> None:
        self.enqueue_as("a", request_id_lifetime=span(1))
        self.enqueue_as("b", request_id_lifetime=span(300))
        for seconds in (0.999999, 300.000001):
            refusal = self.refused_as("c", request_id_lifetime=span(seconds))
            self.assert_invalid_as("request_id_lifetime", refusal)
        self.eventually(lambda: not self.enqueue_as("a").replayed)
        self.assertTrue(self.enqueue_as("b").replayed)
        self.assertEqual(self.counts().ready, 3)


class Repeats(Contract):
    """Each method that takes a request id: a repeat answers the same, and does nothing."""

    def assert_repeats(self, method: str, **fields: Any) -> Any:
        """Calls it twice with the same id; returns the answer."""
        request_id = str(uuid.uuid4())
        first = self.call(method, request_id=request_id, **fields)
        again = self.call(method, request_id=request_id, **fields)
        self.assertEqual((first.replayed, again.replayed), (False, True))
        again.replayed = False
        self.assertEqual(first, again)
        return first

    @promise("Delete", "Idempotency: with a request_id.")
    def test_delete(self) -> None:
        self.enqueue(b"1", b"2")
        leases = [job.lease for job in self.reserve(2)]
        self.assert_done(self.assert_repeats("Delete", leases=leases).results, 2)

    @promise("Release", "Idempotency: with a request_id.")
    def test_release(self) -> None:
        self.enqueue()
        lease = self.reserve()[0].lease
        self.assert_done(self.assert_repeats("Release", leases=[lease]).results, 1)

    @promise("Bury", "Idempotency: with a request_id.")
    def test_bury(self) -> None:
        self.enqueue()
        lease = self.reserve()[0].lease
        self.assert_done(self.assert_repeats("Bury", leases=[lease]).results, 1)

    @promise("Kick", "Idempotency: with a request_id.")
    def test_kick(self) -> None:
        self.bury(3)
        answer = self.assert_repeats("Kick", queue=self.queue, max_jobs=2)
        self.assertEqual(answer.kicked_jobs, 2)
        self.assertEqual(self.counts().buried, 1)

    @promise("KickJobs", "Idempotency: with a request_id.")
    def test_kick_jobs(self) -> None:
        self.assert_done(self.assert_repeats("KickJobs", job_ids=self.bury(2)).results, 2)

    @promise("DeleteJobs", "Idempotency: with a request_id.")
    def test_delete_jobs(self) -> None:
        ids = self.enqueue(b"1", b"2")
        self.assert_done(self.assert_repeats("DeleteJobs", job_ids=ids).results, 2)

    @promise("holdfast.proto", "`replayed` is set if any part of the answer is a remembered one.")
    def test_a_repeat_for_jobs_of_several_shards_is_replayed(self) -> None:
        ids = [self.enqueue(queue=f"{self.queue}-{i}")[0] for i in range(8)]
        self.assert_done(self.assert_repeats("DeleteJobs", job_ids=ids).results, 8)

    @promise("PurgeQueue", "Idempotency: with a request_id.")
    def test_purge_queue(self) -> None:
        self.enqueue(b"1", b"2")
        self.assertEqual(self.assert_repeats("PurgeQueue", queue=self.queue).deleted_jobs, 2)

    @promise("DeleteQueue", "Idempotency: with a request_id.")
    def test_delete_queue(self) -> None:
        self.enqueue(b"1", b"2")
        self.assertEqual(self.assert_repeats("DeleteQueue", name=self.queue).deleted_jobs, 2)
