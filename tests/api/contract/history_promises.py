"""Records of finished jobs: what they say, their limits, lists of them, and RerunJob."""

from typing import Any

from tests.api.contract.complete_promises import OutboxContract, follow_up
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.stubs import v1

KEEP = span(LONG_S)
DAY_S = 86_400
FINISHED = v1.JOB_STATE_FINISHED
REPLACING = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE,
             "on_repeat": v1.ON_REPEAT_REPLACE}


def between(earlier: Any, later: Any) -> float:
    """The seconds between two timestamps."""
    return float(later.ToMicroseconds() - earlier.ToMicroseconds()) / 1e6


class HistoryContract(OutboxContract):
    def record(self, job_id: int, **fields: Any) -> Any:
        return self.call("Peek", job_id=job_id, with_finished=True, **fields).job

    def finish(self, value: bytes = b"result", **spec: Any) -> int:
        """Adds a job and does it. Returns its id."""
        lease = self.lease(**spec)
        self.settle("Delete", lease, results=[{"value": value}])
        return int(lease.job_id)

    def assert_no_record(self, job_id: int) -> None:
        self.assert_refused(self.refusal("Peek", job_id=job_id, with_finished=True),
                            "NOT_FOUND", "JOB_NOT_FOUND")

    def assert_kept_for(self, job_id: int, keep_s: float) -> None:
        end = self.record(job_id).end
        # The end of a record is rounded up to a second.
        self.assertAlmostEqual(between(end.time, end.expire_time), keep_s + 0.5, delta=0.5)


class Records(HistoryContract):
    @promise("Queue.keep_finished", "Default unset or 0: no record")
    @promise("WorkResult", "stored only if the job keeps a record")
    def test_there_are_no_records_by_default(self) -> None:
        self.enqueue()
        (job,) = self.reserve()
        self.assertFalse(job.keeps_record)
        self.settle("Delete", job.lease, results=[{"value": b"r"}], worker="w")
        self.assert_no_record(job.id)
        self.assertEqual((self.listed(FINISHED), self.counts().finished), ([], 0))

    @promise("Job.end", "Set if and only if it is FINISHED.")
    @promise("Job.keeps_record", "True if a record will be kept when the job finishes, or is kept.")
    @promise("Job.first_start_time", "When it was first handed out.")
    @promise("Job.start_time", "Set while RESERVED, and afterwards if it keeps a record.")
    @promise("JobEnd.worker", "With DONE: the worker's name.")
    def test_a_record_tells_the_story_of_its_job(self) -> None:
        spec = {"body": b"b", "attributes": {"a": "b"}, "group": "g", "keep_finished": KEEP,
                "ttl": span(2 * LONG_S)}
        job_id = self.call("Enqueue", queue=self.queue, jobs=[spec],
                           batch={"name": "batch", "close": True}).results[0].job_id
        new = self.peek(job_id)
        self.assertTrue(new.keeps_record)
        for field in ("end", "first_start_time", "start_time", "progress"):
            self.assertFalse(new.HasField(field), field)
        (first,) = self.reserve()
        self.assertEqual((first.keeps_record, first.HasField("start_time")), (True, False))
        started = self.peek(job_id).start_time
        self.settle("Release", first.lease, mode=v1.RELEASE_MODE_FAIL, delay=span(0.01),
                    failure={"message": "why"})
        self.settle("Delete", self.reserve()[0].lease, worker="é" * 200,
                    results=[{"value": b"[1]", "format": v1.RESULT_FORMAT_JSON}])
        job = self.record(job_id)
        self.assertEqual(
            (job.state, job.queue, job.body, job.attributes, job.group, job.batch, job.attempts),
            (FINISHED, self.queue, b"b", {"a": "b"}, "g", "batch", 2))
        self.assertEqual([record.message for record in job.failure_records], ["why"])
        self.assertEqual((job.end.outcome, job.end.worker, job.end.result.value,
                          job.end.result.format, job.keeps_record),
                         (v1.JOB_OUTCOME_DONE, "é" * 127, b"[1]", v1.RESULT_FORMAT_JSON, True))
        self.assertEqual(job.first_start_time, started)
        self.assertGreaterEqual(between(started, job.start_time), 0.01)
        self.assertGreaterEqual(between(job.start_time, job.end.time), 0)
        for field in ("bury_time", "expire_time", "lease", "holder"):
            self.assertFalse(job.HasField(field), field)
        self.assertEqual(self.call("GetBatch", queue=self.queue, name="batch").done, 1)

    @promise("JOB_STATE_FINISHED", "only requests that ask for records get one")
    @promise("PeekRequest.with_finished", "True: finds the record of a finished job, too.")
    @promise("QueueCounts.finished", "They are in none of the other counts.")
    @promise("Queue.keep_finished_max_jobs", "Records never make the queue refuse a job.")
    def test_a_record_is_invisible_unless_it_is_asked_for(self) -> None:
        self.set_queue(keep_finished=KEEP, max_jobs=1, max_bytes=100)
        ids = [self.finish(bytes(200), group="g", dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_DONE)
               for _ in range(2)]
        self.assert_refused(self.refusal("Peek", job_id=ids[0]), "NOT_FOUND", "JOB_NOT_FOUND")
        for method in ("KickJobs", "DeleteJobs"):
            self.assert_item(self.call(method, job_ids=ids).results[0],
                             "NOT_FOUND", "JOB_NOT_FOUND")
        self.assertEqual(self.call("Kick", queue=self.queue, max_jobs=9).kicked_jobs, 0)
        self.assertEqual(self.call("PurgeQueue", queue=self.queue).deleted_jobs, 0)
        self.reserve_none()
        self.assertEqual((self.listed(v1.JOB_STATE_BURIED), self.groups()), ([], []))
        self.assertEqual(list(self.call("ListQueues", prefix="<").queues), [])
        self.assert_invalid("next.state", "Peek", next={"queue": self.queue, "state": FINISHED})
        (listed,) = self.call("ListQueues", prefix=self.queue).queues
        for counts in (self.counts(), listed.counts):
            self.assertEqual((counts.finished, counts.buried, counts.bytes), (2, 0, 0))
            self.assertGreater(counts.finished_bytes, 400)
        self.assertEqual(self.listed(FINISHED), ids)

    @promise("JobSpec.keep_finished", "The longer of this and Queue.keep_finished applies.")
    @promise("JobSpec.keep_finished", "0..90 days, rounded up to seconds.")
    @promise("JobEnd.expire_time", "When the record expires.")
    def test_the_longer_time_applies(self) -> None:
        brief = self.finish(keep_finished=span(0.001))
        self.set_queue(keep_finished=KEEP)
        ids = []
        for own_s, kept_s in ((1, LONG_S), (LONG_S + 0.1, LONG_S + 1), (90 * DAY_S, 90 * DAY_S)):
            ids.append(self.finish(keep_finished=span(own_s)))
            self.assert_kept_for(ids[-1], kept_s)
        self.eventually(lambda: self.listed(FINISHED) == ids)
        self.assert_no_record(brief)
        for wrong_s in (-1, 90 * DAY_S + 0.001):
            self.assert_invalid("jobs[0].keep_finished", "Enqueue", queue=self.queue,
                                jobs=[{"keep_finished": span(wrong_s)}])

    @promise("FollowUp.job", "Its delay, ttl and dedup_key count from its arrival.")
    @promise("JobSpec.keep_finished", "Keeps a record of the job")
    def test_a_follow_up_can_keep_a_record(self) -> None:
        self.complete(follow_up(self.target, keep_finished=KEEP))
        self.assertTrue(self.arrived(1)[0].keeps_record)

    @promise("DeleteJobsRequest.keep_finished", "for the jobs that this call deletes")
    @promise("JOB_OUTCOME_CANCELLED", "It was deleted by id, or its batch was cancelled.")
    def test_a_cancelled_job_takes_no_late_result(self) -> None:
        lease = self.lease()
        self.call("DeleteJobs", job_ids=[lease.job_id], cancel_reserved=True, keep_finished=KEEP)
        late = self.call("Delete", leases=[lease], results=[{"value": b"late"}])
        self.assert_item(late.results[0], "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_kept_for(lease.job_id, LONG_S)
        member = self.call("Enqueue", queue=self.queue, jobs=[{"keep_finished": KEEP}],
                           batch={"name": "b"}).results[0].job_id
        self.call("CancelBatch", queue=self.queue, name="b")
        self.eventually(lambda: self.counts().finished == 2)
        for job_id in (lease.job_id, member):
            end = self.record(job_id).end
            self.assertEqual((end.outcome, end.HasField("result")),
                             (v1.JOB_OUTCOME_CANCELLED, False))
        self.assert_invalid("keep_finished", "DeleteJobs", job_ids=[member],
                            keep_finished=span(91 * DAY_S))

    @promise("JOB_OUTCOME_EXPIRED", "Its ttl ended, and its queue deletes such jobs.")
    @promise("JobEnd.successor_job_id", "With REPLACED: the job that took its place.")
    @promise("JobEnd.target_queue", "the queue that it went to, under a new id")
    @promise("JobFilter.outcome", "Only with JOB_STATE_FINISHED: the job has this outcome.")
    def test_each_outcome_can_be_listed(self) -> None:
        self.set_queue(keep_finished=KEEP, expiry_action=v1.EXPIRY_ACTION_DELETE,
                       dead_letter_queue=self.target, retry_policy={"max_attempts": 1})
        done, letter = self.finish(), self.lease()
        self.settle("Release", letter, mode=v1.RELEASE_MODE_FAIL)
        (expired,) = self.enqueue(ttl=span(0.001))
        replaced, successor = self.enqueue(**REPLACING) + self.enqueue(**REPLACING)
        self.eventually(lambda: self.counts().finished == 4)
        for outcome, ids in {v1.JOB_OUTCOME_DONE: [done], v1.JOB_OUTCOME_CANCELLED: [],
                             v1.JOB_OUTCOME_DEAD_LETTER: [letter.job_id],
                             v1.JOB_OUTCOME_EXPIRED: [expired],
                             v1.JOB_OUTCOME_REPLACED: [replaced]}.items():
            self.assertEqual(self.listed(FINISHED, filter={"outcome": outcome}), ids)
        self.assertEqual(self.record(replaced).end.successor_job_id, successor)
        self.assertEqual(self.record(letter.job_id).end.target_queue, self.target)
        self.assertFalse(self.arrived(1)[0].HasField("end"))
        for state, outcome in ((v1.JOB_STATE_BURIED, v1.JOB_OUTCOME_DONE), (FINISHED, 99),
                               (FINISHED, v1.JOB_OUTCOME_PURGED)):
            self.assert_invalid("filter.outcome", "ListJobs", queue=self.queue, state=state,
                                filter={"outcome": outcome})

    @promise("Queue.keep_finished_max_jobs", "Beyond it, the oldest go")
    @promise("Queue.keep_finished_max_bytes", "The same for QueueCounts.finished_bytes.")
    def test_the_oldest_records_go_at_a_limit(self) -> None:
        self.set_queue(keep_finished=KEEP, keep_finished_max_jobs=3)
        ids = [self.finish(bytes(1000)) for _ in range(5)]
        self.eventually(lambda: self.listed(FINISHED) == ids[2:])
        self.set_queue(keep_finished_max_bytes=1500)
        self.eventually(lambda: self.listed(FINISHED) == ids[4:])
        self.assert_no_record(ids[3])

    @promise("PurgeQueueRequest.states", "Purged jobs leave no records. FINISHED removes the")
    def test_a_purge_or_the_end_of_the_queue_removes_records(self) -> None:
        self.set_queue(keep_finished=KEEP)
        done, (ready,) = self.finish(), self.enqueue()
        self.assertEqual(self.call("PurgeQueue", queue=self.queue, states=[FINISHED]).deleted_jobs,
                         1)
        self.assertEqual((self.listed(FINISHED), self.listed(v1.JOB_STATE_READY)), ([], [ready]))
        later = self.finish()
        self.call("PurgeQueue", queue=self.queue)
        self.assertEqual(self.listed(FINISHED), [later])
        self.call("DeleteQueue", name=self.queue)
        self.set_queue(keep_finished=KEEP)
        for job_id in (done, ready, later):
            self.assert_no_record(job_id)
        self.assertEqual(self.listed(FINISHED), [])


class RecordLists(HistoryContract):
    def pages(self, **fields: Any) -> list[Any]:
        pages = [self.call("ListJobs", queue=self.queue, state=FINISHED, **fields)]
        while token := pages[-1].next_page_token:
            pages.append(self.call("ListJobs", queue=self.queue, state=FINISHED, page_token=token,
                                   **fields))
        return pages

    def paged(self, **fields: Any) -> list[int]:
        return [job.id for page in self.pages(page_size=2, **fields) for job in page.jobs]

    @promise("ListJobs", "BURIED and FINISHED by when that began")
    @promise("JobFilter.group", "The job has this JobSpec.group.")
    def test_records_are_paged_and_filtered_in_the_order_of_their_ends(self) -> None:
        self.set_queue(keep_finished=KEEP)
        last = self.lease(group="a")
        ids = [self.finish(group=group, attributes={"n": str(n)}) for n, group in enumerate("abab")]
        (first, *_) = self.pages(page_size=1)
        self.settle("Delete", last)
        self.assertEqual(self.paged(), [*ids, last.job_id])
        self.assertEqual(self.paged(newest_first=True), [last.job_id, *reversed(ids)])
        self.assertEqual(self.paged(filter={"group": "a"}), [ids[0], ids[2], last.job_id])
        self.assertEqual(self.paged(filter={"attributes": {"n": "1"}}), [ids[1]])
        self.assertEqual(self.paged(filter={"bound": first.bound}), ids)
        self.assert_invalid("page_token", "ListJobs", queue=self.queue, state=v1.JOB_STATE_BURIED,
                            page_token=first.next_page_token)

    @promise("WorkResult.omitted_bytes", "because of the request's view or body_bytes_max")
    @promise("JobEnd.result", "Peek and ListJobs leave its value out of JOB_VIEW_BASIC.")
    def test_large_results_fit_into_a_default_message(self) -> None:
        self.set_queue(keep_finished=KEEP)
        size = 256 << 10
        ids = [self.finish(bytes(size)) for _ in range(20)]
        for fields, shown in (({"view": v1.JOB_VIEW_FULL}, size), ({"view": v1.JOB_VIEW_BASIC}, 0),
                              ({"view": v1.JOB_VIEW_FULL, "body_bytes_max": 7}, 7)):
            jobs = [self.record(ids[0], **fields)]
            for only in ({}, {"outcome": v1.JOB_OUTCOME_DONE}):
                pages = self.pages(filter=only, **fields)
                self.assertLess(max(page.ByteSize() for page in pages), 4 << 20)
                jobs += [job for page in pages for job in page.jobs]
            self.assertEqual([job.id for job in jobs], [ids[0], *ids, *ids])
            self.assertEqual({(len(job.end.result.value), job.end.result.omitted_bytes)
                              for job in jobs}, {(shown, size - shown)})


class Reruns(HistoryContract):
    @promise("RerunJobResponse.job_id", "the same body, attributes, group, priority, lease length")
    @promise("RerunJob", "Enqueues a copy of a finished job in its queue; the record stays.")
    @promise("RerunJobResponse.replayed", "the remembered answer to an earlier call")
    def test_a_copy_is_enqueued_and_the_record_stays(self) -> None:
        done = self.finish(attributes={"a": "b"}, group="g", lease=span(7), keep_finished=KEEP,
                           dedup_key="k", ttl=span(LONG_S))
        record = self.record(done)
        first, again = (self.call("RerunJob", job_id=done, request_id="r") for _ in range(2))
        self.assertEqual((first.queue, first.replayed, again.replayed, again.job_id),
                         (self.queue, False, True, first.job_id))
        copy = self.peek(first.job_id)
        self.assertEqual((copy.body, copy.attributes, copy.group, copy.priority, copy.attempts,
                          copy.lease_duration, copy.keeps_record, copy.dedup_key),
                         (b"x", {"a": "b"}, "g", 0, 0, span(7), True, ""))
        self.assertFalse(copy.HasField("expire_time"))
        more = [self.call("RerunJob", job_id=done).job_id for _ in range(2)]
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [first.job_id, *more])
        self.assertEqual(self.record(done), record)

    @promise("RerunJobResponse.job_id", "keep_finished, origin and ended_batch")
    def test_a_copy_keeps_its_origin_and_the_counts_of_its_batch(self) -> None:
        self.set_queue(dead_letter_queue=self.target, retry_policy={"max_attempts": 1})
        self.set_target(keep_finished=KEEP)
        self.call("Enqueue", queue=self.queue, jobs=[{}],
                  batch={"name": "b", "close": True, "on_end": follow_up(self.target)})
        self.settle("Release", self.reserve()[0].lease, mode=v1.RELEASE_MODE_FAIL)
        summary, letter = sorted(self.arrived(2), key=lambda job: job.origin.queue)
        self.settle("Delete", *(job.lease for job in self.reserve(2, queues=[self.target])))
        first, second = (self.peek(self.call("RerunJob", job_id=job.id).job_id)
                         for job in (summary, letter))
        self.assertEqual((first.ended_batch.name, first.ended_batch.failed), ("b", 1))
        self.assertEqual((second.origin.queue, second.origin.job_id),
                         (self.queue, letter.origin.job_id))

    @promise("RerunJob", "FAILED_PRECONDITION with JOB_NOT_FINISHED, and those of a job in Enqueue")
    @promise("JOB_NOT_FINISHED", "The job is still in its queue")
    def test_it_needs_a_record_and_room(self) -> None:
        gone, done, (buried,) = self.finish(), self.finish(keep_finished=KEEP), self.bury(1)
        self.set_queue(max_jobs=1)
        for job_id, code, reason in ((gone, "NOT_FOUND", "JOB_NOT_FOUND"),
                                     (buried, "FAILED_PRECONDITION", "JOB_NOT_FINISHED"),
                                     (done, "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")):
            self.assert_refused(self.refusal("RerunJob", job_id=job_id), code, reason)
        self.assert_invalid("job_id", "RerunJob")
