"""Records, cancels and reruns together with a queue's limits and with repeated requests."""

from tests.api.contract.contract import CALL_S, promise
from tests.api.contract.group_promises import DAILY
from tests.api.contract.history_promises import FINISHED, KEEP, HistoryContract
from tests.api.contract.stubs import v1


class HistoryCrossings(HistoryContract):
    def setUp(self) -> None:
        super().setUp()
        self.set_queue(keep_finished=KEEP)

    def cancel(self, job_id: int) -> None:
        self.assert_done(self.call("DeleteJobs", job_ids=[job_id], cancel_reserved=True).results, 1)
        self.assertEqual(self.record(job_id).end.outcome, v1.JOB_OUTCOME_CANCELLED)

    def rerun(self, job_id: int) -> int:
        return int(self.call("RerunJob", job_id=job_id).job_id)

    @promise("RerunJob", "Enqueues a copy of a finished job in its queue")
    @promise("ReleaseRequest.hold_queue", "Hands out no jobs of these jobs' queues")
    def test_jobs_finish_during_a_pause_or_a_hold_but_their_copies_wait(self) -> None:
        for is_hold in (False, True):
            done, cancelled, released = self.lease(), self.lease(), self.lease()
            if is_hold:
                self.settle("Release", released, hold_queue=KEEP)
            else:
                self.call("PauseQueue", queue=self.queue)
                self.settle("Release", released)
            self.settle("Touch", done, progress={"text": "p"})
            self.assertEqual(self.peek(done.job_id).progress.text, "p")
            self.settle("Delete", done, results=[{"value": b"r"}])
            self.assertEqual(self.record(done.job_id).end.result.value, b"r")
            self.cancel(cancelled.job_id)
            self.cancel(released.job_id)
            copies = [self.rerun(lease.job_id) for lease in (done, cancelled, released)]
            self.reserve_none()
            self.call("ResumeQueue", queue=self.queue)
            self.assertEqual([job.id for job in self.reserve(3)], copies)

    @promise("Queue.max_reserved", "like a semaphore")
    def test_a_record_takes_no_place_among_the_reserved_jobs(self) -> None:
        self.set_queue(max_reserved=1, cancel_mode=v1.CANCEL_MODE_NOW)
        first = self.finish()
        copies = [self.rerun(first) for _ in range(2)]
        self.assertEqual(self.reserve()[0].id, copies[0])
        self.reserve_none()
        request = v1.ReserveRequest(queues=[self.queue], wait=KEEP, lease=KEEP)
        waiting = self.nodes.method("Reserve").future(request, timeout=CALL_S)
        self.cancel(copies[0])
        self.assertEqual([job.id for job in waiting.result().jobs], copies[1:])
        self.assertEqual((self.counts().reserved, self.counts().finished), (1, 2))

    @promise("Queue.max_rate", "Limits hand-outs to all workers together")
    def test_a_cancel_returns_no_rate_token_and_a_copy_needs_one(self) -> None:
        self.set_queue(max_rate={"jobs": 1, "period": {"seconds": 86_400}, "burst": 2})
        done = self.finish()
        self.cancel(self.rerun(done))  # It was not handed out, so it has spent nothing.
        second = self.rerun(done)
        self.assertEqual(self.reserve()[0].id, second)
        self.cancel(second)
        third = self.rerun(second)
        self.reserve_none()
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [third])

    @promise("RerunJobResponse.job_id", "the same body, attributes, group")
    def test_a_copy_obeys_the_rate_of_its_group(self) -> None:
        self.set_queue(group_max_rate=DAILY)
        self.rerun(self.finish(group="a"))
        self.reserve_none()
        self.assert_wait("a", v1.GROUP_WAIT_RATE)

    @promise("ReserveResponse.replayed", "If there are none, their leases are no longer valid.")
    @promise("ReserveRequest.give_back", "as if it had never been made")
    def test_a_repeated_reserve_leaves_out_finished_jobs(self) -> None:
        ids = self.enqueue(b"done", b"cancelled", b"running")
        request = {"queues": [self.queue], "max_jobs": 3, "lease": KEEP, "request_id": str(ids)}
        done, cancelled, running = self.call("Reserve", **request).jobs
        self.settle("Delete", done.lease, results=[{"value": b"r"}])
        self.cancel(cancelled.id)
        again = self.call("Reserve", **request)
        self.assertEqual((again.replayed, [job.lease for job in again.jobs]),
                         (True, [running.lease]))
        self.settle("Delete", running.lease)
        records = [self.record(job.id) for job in (done, cancelled, running)]
        again = self.call("Reserve", **request)
        self.assertEqual((again.replayed, list(again.jobs)), (True, []))
        self.reserve_none(**request, give_back=True)
        self.assertEqual([self.record(job.id) for job in records], records)
        self.assertEqual(self.listed(FINISHED), [job.id for job in records])
        self.reserve_none()
