"""WaitForJob."""

import functools
import time
from collections.abc import Callable
from typing import Any

import grpc

from tests.api.contract.contract import CALL_S, LONG_S, promise, span
from tests.api.contract.history_promises import FINISHED, KEEP, REPLACING, HistoryContract
from tests.api.contract.stubs import v1

JOBS_MAX = 10


class Waits(HistoryContract):
    def begin(self, job_id: int, **fields: Any) -> Any:
        """Returns the future of a wait, which has probably reached its node."""
        method = self.nodes.method("WaitForJob")
        waiting = method.future(v1.WaitForJobRequest(job_id=job_id, wait=KEEP, **fields),
                                timeout=CALL_S)
        method(v1.WaitForJobRequest(job_id=job_id), timeout=CALL_S)
        return waiting

    def await_end(self, job_id: int, end: Callable[[], Any], **fields: Any) -> Any:
        """Waits while `end` runs. A wait that begins afterwards must get the same answer."""
        waiting = self.begin(job_id, **fields)
        end()
        job = waiting.result().job
        self.assertEqual(self.call("WaitForJob", job_id=job_id, wait=KEEP, **fields).job.state,
                         job.state)
        return job

    def leaders_of(self, job_id: int) -> set[int]:
        """The nodes' opinions on who leads the job's shard. 0: one of them knows no leader."""
        views = [node.stubs[2].GetCluster(v1.GetClusterRequest(), timeout=CALL_S)
                 for node in self.nodes]
        return {view.leaders[job_id % len(view.leaders)] for view in views}

    def await_end_without_record(self, end: Callable[[Any], Any]) -> Any:
        """Takes a new job if it was gone before the wait began, or if its shard changed leaders.

        In a placed cluster, a wait follows the leader, and may miss the end on its way.
        """
        for _ in range(JOBS_MAX):
            lease = self.lease()
            leaders = self.leaders_of(lease.job_id)
            waiting = self.begin(lease.job_id)
            end(lease)
            has_begun = waiting.code() != grpc.StatusCode.NOT_FOUND
            if has_begun and len(leaders | self.leaders_of(lease.job_id)) == 1:
                job = waiting.result().job
                self.assertEqual((job.id, job.queue, job.state),
                                 (lease.job_id, self.queue, FINISHED))
                return job
        self.fail(f"each of {JOBS_MAX} waits has found no job, or has met a change of leaders")

    @promise("WaitForJob", "Returns a job once it is finished")
    @promise("WaitForJobResponse.job", "The job in JOB_VIEW_BASIC, with its whole result")
    def test_it_outlasts_a_failure_and_returns_the_result(self) -> None:
        first, value = self.lease(keep_finished=KEEP), bytes(256 << 10)

        def work() -> None:
            self.settle("Touch", first, progress={"fraction": 0.5})
            self.settle("Release", first, mode=v1.RELEASE_MODE_FAIL, delay=span(0.01))
            self.settle("Delete", self.reserve()[0].lease, results=[{"value": value}])

        job = self.await_end(first.job_id, work)
        self.assertEqual((job.state, job.end.outcome, job.attempts, job.body),
                         (FINISHED, v1.JOB_OUTCOME_DONE, 2, b""))
        self.assertEqual((job.end.result.value, job.end.result.omitted_bytes), (value, 0))

    @promise("WaitForJob", "once it is finished or buried")
    def test_a_buried_job_shows_its_failure(self) -> None:
        lease = self.lease()
        job = self.await_end(lease.job_id,
                             lambda: self.settle("Bury", lease, failure={"message": "why"}))
        self.assertEqual((job.state, job.failure_records[-1].message, job.HasField("end")),
                         (v1.JOB_STATE_BURIED, "why", False))

    @promise("JobOutcome", "How a job left its queue.")
    def test_it_tells_other_outcomes(self) -> None:
        self.set_queue(keep_finished=KEEP, dead_letter_queue=self.target,
                       retry_policy={"max_attempts": 1})
        (job_id,) = self.enqueue(**REPLACING)
        end = self.await_end(job_id, lambda: self.enqueue(**REPLACING)).end
        self.assertEqual((end.outcome, [end.successor_job_id]),
                         (v1.JOB_OUTCOME_REPLACED, self.listed(v1.JOB_STATE_READY)))
        cancel = functools.partial(self.call, "DeleteJobs", job_ids=[end.successor_job_id])
        self.assertEqual(self.await_end(end.successor_job_id, cancel).end.outcome,
                         v1.JOB_OUTCOME_CANCELLED)
        # The dead letter cannot arrive.
        self.set_target(max_jobs=1)
        self.enqueue(queue=self.target)
        lease = self.lease()
        job = self.await_end(lease.job_id, lambda: self.settle(
            "Release", lease, mode=v1.RELEASE_MODE_FAIL, failure={"message": "why"}))
        self.assertEqual((job.end.outcome, job.end.target_queue, job.failure_records[-1].message),
                         (v1.JOB_OUTCOME_DEAD_LETTER, self.target, "why"))

    @promise("WaitForJobResponse.job", "only id, queue, state and end are set")
    @promise("JOB_OUTCOME_PURGED", "it was purged, or its queue was deleted")
    def test_it_sees_the_end_of_a_job_without_a_record(self) -> None:
        ends: list[tuple[int, Callable[[Any], Any]]] = [
            (v1.JOB_OUTCOME_DONE, lambda lease: self.settle("Delete", lease, results=[{}])),
            (v1.JOB_OUTCOME_PURGED, lambda _: self.call("PurgeQueue", queue=self.queue)),
            (v1.JOB_OUTCOME_PURGED, lambda _: self.call("DeleteQueue", name=self.queue))]
        for outcome, end in ends:
            job = self.await_end_without_record(end)
            self.assertEqual(job.end.outcome, outcome)
            self.assertEqual([field.name for field, _ in job.ListFields() + job.end.ListFields()],
                             ["id", "queue", "state", "end", "outcome", "time"])

    @promise("WaitForJob", "also if it finished without a record before the call")
    @promise("WaitForJobRequest.wait", "0..1 h.")
    def test_refusals(self) -> None:
        gone = self.finish()
        for job_id in (gone, 2**53 - 1):
            self.assert_refused(self.refusal("WaitForJob", job_id=job_id, wait=KEEP),
                                "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_invalid("job_id", "WaitForJob")
        self.assert_invalid("wait", "WaitForJob", job_id=gone, wait=span(LONG_S + 1))

    @promise("WaitForJob", "or `wait` has passed")
    @promise("WaitForJobResponse.job", "without its lease and holder")
    def test_it_ends_at_its_deadline_and_reveals_no_lease(self) -> None:
        lease = self.lease()
        begin = time.monotonic()
        job = self.call("WaitForJob", job_id=lease.job_id, wait=span(0.2)).job
        self.assertGreater(time.monotonic() - begin, 0.19)
        self.assertEqual((job.state, job.HasField("lease"), job.HasField("holder")),
                         (v1.JOB_STATE_RESERVED, False, False))

    @promise("WaitForJobRequest.until_progress", "a progress whose version is not `known_progress`")
    def test_it_follows_the_progress(self) -> None:
        lease, version = self.lease(keep_finished=KEEP), 0
        for text in ("one", "two"):
            touch = functools.partial(self.settle, "Touch", lease, progress={"text": text})
            job = self.await_end(lease.job_id, touch, until_progress=True, known_progress=version)
            self.assertEqual(job.progress.text, text)
            version = job.progress.version
        job = self.await_end(lease.job_id, lambda: self.settle("Delete", lease),
                             until_progress=True, known_progress=version)
        self.assertEqual(job.state, FINISHED)

    @promise("JobSpec.keep_finished", "If the enqueue is deduplicated, it applies to the earlier")
    def test_a_deduplicated_enqueue_can_wait_for_the_result(self) -> None:
        lease = self.lease(dedup_key="k")
        self.assertEqual(self.enqueue(dedup_key="k", keep_finished=KEEP), [lease.job_id])
        job = self.await_end(lease.job_id,
                             lambda: self.settle("Delete", lease, results=[{"value": b"r"}]))
        self.assertEqual(job.end.result.value, b"r")
        self.enqueue(dedup_key="k", keep_finished=span(2 * LONG_S))
        self.assert_kept_for(job.id, LONG_S)
