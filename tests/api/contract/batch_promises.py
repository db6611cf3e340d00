"""Batches, alone and with the other features."""

from typing import Any

from tests.api.contract.complete_promises import OutboxContract, follow_up
from tests.api.contract.contract import LONG_S, Refusal, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

OPEN, CLOSED, ENDED = v1.BATCH_STATE_OPEN, v1.BATCH_STATE_CLOSED, v1.BATCH_STATE_ENDED


def counts_of(batch: Any) -> dict[str, int]:
    """The counts that are not 0."""
    counts = {name: getattr(batch, name) for name in ("pending", "done", "failed", "cancelled")}
    assert sum(counts.values()) == batch.total, batch
    return {name: count for name, count in counts.items() if count}


class BatchContract(OutboxContract):
    def spec(self, name: str = "b", **fields: Any) -> dict[str, Any]:
        return {"name": name, "on_success": follow_up(self.target, b"success"),
                "on_end": follow_up(self.target, b"end"), **fields}

    def fill(self, *jobs: Any, state: int = OPEN, **fields: Any) -> list[int]:
        """Adds jobs to a batch, which must then have this state."""
        answer = self.call("Enqueue", queue=self.queue, jobs=jobs, batch=self.spec(**fields))
        self.assert_done(answer.results, len(jobs))
        self.assertEqual(answer.batch_state, state)
        return [result.job_id for result in answer.results]

    def batch(self, name: str = "b") -> Any:
        return self.call("GetBatch", queue=self.queue, name=name)

    def assert_end(self, *bodies: bytes, **counts: int) -> Any:
        """Waits for the follow-ups, which must have these counts. Returns the batch in them."""
        jobs = self.arrived(len(bodies))
        self.assertEqual([counts_of(job.ended_batch) for job in jobs], [counts] * len(bodies))
        self.assertEqual((self.batch().state, counts_of(self.batch())), (ENDED, counts))
        self.assert_bodies(*bodies)
        return jobs[0].ended_batch


class Batches(BatchContract):
    @promise("BatchSpec.close", "it stays open however long it is empty")
    @promise("BatchSpec.on_success", "Enqueued when the batch ends, if all its jobs were done.")
    @promise("EnqueueResponse.batch_state", "its state after the call")
    @promise("Job.batch", "Set in every view.")
    @promise("Job.ended_batch", "that batch, with its final counts")
    def test_follow_ups_come_when_a_closed_batch_is_done(self) -> None:
        self.fill({})
        self.settle("Delete", self.reserve()[0].lease)
        self.assertEqual((self.batch().state, counts_of(self.batch())), (OPEN, {"done": 1}))
        first, _ = self.fill({}, {}, close=True, state=CLOSED)
        self.assertEqual(self.call("Peek", job_id=first, view=v1.JOB_VIEW_BASIC).job.batch, "b")
        listed = self.call("ListJobs", queue=self.queue, state=v1.JOB_STATE_READY).jobs
        jobs = self.reserve(2)
        self.assertEqual([job.batch for job in (*listed, *jobs)], ["b"] * 4)
        self.settle("Delete", jobs[0].lease)
        self.assertEqual((self.batch().state, self.batch().HasField("end_time")), (CLOSED, False))
        self.complete(lease=jobs[1].lease)
        ended = self.assert_end(b"success", b"end", done=3)
        self.assertEqual((ended.queue, ended.name, ended.state), (self.queue, "b", ENDED))
        self.assertAlmostEqual(ended.end_time.seconds, self.batch().end_time.seconds, delta=2)
        self.assertEqual(self.reserve(queues=[self.target])[0].ended_batch.done, 3)

    @promise("BATCH_CLOSED", "Nothing was done.")
    @promise("EnqueueRequest.jobs", "Required, unless `batch` is set.")
    @promise("BatchSpec.on_success", "Replaces the one of an earlier call.")
    def test_a_closed_batch_takes_no_jobs_and_ends_once(self) -> None:
        self.fill(on_success=follow_up(self.target, b"replaced"))
        self.fill(close=True, state=ENDED)
        again = self.call("Enqueue", queue=self.queue, batch={"name": "b", "close": True})
        self.assertEqual(again.batch_state, ENDED)
        for jobs, batch in ([{}], {"name": "b"}), ([], self.spec(close=True)):
            refusal = self.refusal("Enqueue", queue=self.queue, jobs=jobs, batch=batch)
            self.assert_refused(refusal, "FAILED_PRECONDITION", "BATCH_CLOSED")
        self.assertFalse(self.call("CancelBatch", queue=self.queue, name="b").cancel_requested)
        self.assert_end(b"success", b"end")

    @promise("Batch.total", "A deduplicated enqueue adds none")
    @promise("BatchSpec.close", "unless one of them is refused")
    def test_repeats_and_refused_jobs_do_not_count(self) -> None:
        self.set_queue(max_jobs=2)
        request = {"queue": self.queue, "batch": self.spec(close=True), "request_id": "r",
                   "jobs": [{"dedup_key": "k"}, {"dedup_key": "k"}, {}, {}],
                   "per_job_results": True}
        for replayed in (False, True):
            answer = self.call("Enqueue", **request)
            self.assertEqual((answer.replayed, answer.batch_state), (replayed, OPEN))
            self.assert_item(answer.results[3], "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")
        self.assertEqual(counts_of(self.batch()), {"pending": 2})
        request |= {"jobs": [], "request_id": "close"}
        self.assertEqual([self.call("Enqueue", **request).batch_state for _ in range(2)],
                         [CLOSED] * 2)

    @promise("Batch.failed", "buried, expired or became dead letters.")
    @promise("Batch.cancelled", "deleted by id, replaced, moved or purged")
    @promise("BatchSpec.on_end", "whatever became of its jobs")
    def test_each_job_counts_once_however_it_ends(self) -> None:
        self.set_queue(dead_letter_queue=f"{self.queue}.dead",
                       expiry_action=v1.EXPIRY_ACTION_DELETE,
                       retry_policy={"max_attempts": 2, "backoff_min": span(0)})
        self.fill({})
        (job,) = self.reserve()
        self.settle("Bury", job.lease)
        self.call("KickJobs", job_ids=[job.id])
        (job,) = self.reserve()
        self.assertEqual(job.batch, "b")
        self.settle("Delete", job.lease)
        self.fill({})
        self.reserve(lease=span(0.001))
        (job,) = self.reserve()
        self.assertEqual(counts_of(self.batch()), {"pending": 1, "done": 1})
        self.settle("Release", job.lease, mode=v1.RELEASE_MODE_FAIL)
        self.assertEqual(self.arrived(1, f"{self.queue}.dead")[0].batch, "")
        self.fill({"ttl": span(0.001)})
        self.eventually(lambda: self.batch().failed == 2)
        key = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_WAITING}
        deleted, *_ = self.fill({}, key, {}, {"delay": span(LONG_S)}, close=True, state=CLOSED)
        self.call("DeleteJobs", job_ids=[deleted])
        self.enqueue(on_repeat=v1.ON_REPEAT_REPLACE, **key)
        self.assertEqual(counts_of(self.batch()),
                         {"pending": 2, "done": 1, "failed": 2, "cancelled": 2})
        self.call("PurgeQueue", queue=self.queue)
        self.assert_end(b"end", done=1, failed=2, cancelled=4)

    @promise("FollowUp.join_batch", "even if that batch is closed")
    @promise("FollowUp.join_batch", "Then `queue` must be that job's queue.")
    @promise("FollowUp.join_batch", "Ignored if that job is in no batch.")
    def test_the_last_member_adds_members_to_a_full_queue(self) -> None:
        self.set_queue(max_jobs=1)
        self.fill({}, close=True, state=CLOSED)
        lease = self.reserve()[0].lease
        elsewhere = {**follow_up(f"{self.queue}.other"), "join_batch": True}
        self.assert_invalid("follow_ups", "Complete", lease=lease, follow_ups=[elsewhere])
        self.complete(*[{**follow_up(self.queue), "join_batch": True}] * 3, lease=lease)
        for _ in range(3):
            (job,) = self.reserve()
            self.assertEqual((job.batch, self.batch().state), ("b", CLOSED))
            self.settle("Delete", job.lease)
        self.assert_end(b"success", b"end", done=4)
        self.complete(elsewhere)
        self.assertEqual(self.arrived(1, elsewhere["queue"])[0].batch, "")

    @promise("CancelBatch", "deletes its pending jobs in the background, including reserved ones")
    @promise("CancelBatch", "repeating is harmless")
    @promise("CANCEL_REASON_DELETED", "or its batch was cancelled")
    def test_a_cancel_deletes_only_its_jobs_and_frees_their_group(self) -> None:
        self.set_queue(group_max_reserved=1)
        self.fill({"group": "a"}, {"group": "a"}, {"delay": span(LONG_S)})
        (other,) = self.add("a")
        subscribe = {"queues": [self.queue], "credits": 1, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            self.assertEqual(stream.until_parts("jobs", 1)[0].batch, "b")
            for _ in range(2):
                self.assertTrue(
                    self.call("CancelBatch", queue=self.queue, name="b").cancel_requested)
            self.assertEqual(stream.until_parts("cancelled", 1)[0].reason, v1.CANCEL_REASON_DELETED)
            # The running job keeps its group until its worker settles it.
            self.reserve_none()
            self.call("Release", leases=[stream.parts("jobs")[0].lease])
        self.assertTrue(self.assert_end(b"end", cancelled=3).cancel_requested)
        self.take([other])

    @promise("Job.batch", "A buried or kicked job names it for as long as the batch can be read")
    def test_a_buried_job_names_its_batch_until_that_goes(self) -> None:
        (job_id,) = self.fill({}, close=True, state=CLOSED, keep=span(1))
        (kept,) = self.fill({"buried": True}, name="kept", close=True, state=ENDED)
        self.settle("Bury", self.reserve()[0].lease)
        self.eventually(lambda: self.peek(job_id).batch == "")
        self.assertEqual(self.refusal("GetBatch", queue=self.queue, name="b").code, "NOT_FOUND")
        self.call("KickJobs", job_ids=[job_id, kept])
        jobs = self.reserve(2)
        self.assertEqual([job.batch for job in jobs], ["", "kept"])
        self.settle("Delete", *(job.lease for job in jobs))
        self.assertEqual(counts_of(self.batch("kept")), {"failed": 1})

    @promise("CancelBatch", "deletes its pending jobs in the background")
    @promise("BatchSpec.strict", "a cancel spares its buried and adopted jobs")
    def test_a_cancel_reaches_kicked_jobs_and_spares_buried_ones(self) -> None:
        kicked, buried = self.fill({"buried": True}, {"buried": True})
        self.call("KickJobs", job_ids=[kicked])
        self.call("CancelBatch", queue=self.queue, name="b")
        self.assert_end(b"end", failed=1, cancelled=1)
        self.assertEqual((self.counts().ready, self.listed(v1.JOB_STATE_BURIED)), (0, [buried]))

    @promise("JobFilter.batch", "The job has this Job.batch. 0..200 bytes.")
    def test_a_list_selects_the_jobs_of_a_batch(self) -> None:
        self.set_queue(keep_finished=span(LONG_S))
        ids = {name: self.fill({}, {"buried": True}, {"priority": 0}, name=name) for name in "ab"}
        self.enqueue()
        self.bury(1)
        self.settle("Delete", *(job.lease for job in self.reserve(2)))
        for name, expected in ids.items():
            self.assertEqual(
                [self.listed(state, filter={"batch": name})
                 for state in (v1.JOB_STATE_READY, v1.JOB_STATE_BURIED, v1.JOB_STATE_FINISHED)],
                [[job_id] for job_id in expected])
        self.assertEqual(self.listed(v1.JOB_STATE_READY, filter={"batch": "x" * 200}), [])
        self.assert_invalid("filter.batch", "ListJobs", queue=self.queue,
                            state=v1.JOB_STATE_READY, filter={"batch": "x" * 201})

    @promise("BatchSpec.keep", "Its name cannot be used again until then.")
    @promise("GetBatch", "NOT_FOUND with BATCH_NOT_FOUND")
    def test_a_batch_goes_after_its_time_or_with_its_queue(self) -> None:
        self.fill(close=True, state=ENDED, keep=span(1))
        self.eventually(lambda: not self.call("ListBatches", queue=self.queue).batches)
        self.fill({}, close=True, state=CLOSED)
        self.call("DeleteQueue", name=self.queue)
        for method in ("GetBatch", "CancelBatch"):
            self.assert_refused(self.refusal(method, queue=self.queue, name="b"),
                                "NOT_FOUND", "BATCH_NOT_FOUND")
        self.assert_bodies(b"success", b"end")

    @promise("FollowUp.queue", "the job waits in the outbox until there is room")
    def test_follow_ups_of_a_batch_wait_for_room(self) -> None:
        self.set_target(max_jobs=1)
        self.enqueue(queue=self.target)
        self.fill(close=True, state=ENDED)
        for body in (b"x", b"success", b"end"):
            (job,) = self.reserve(queues=[self.target], max_jobs=10)
            self.assertEqual(job.body, body)
            self.settle("Delete", job.lease)

    @promise("BatchSpec.name", "1..200 bytes without control characters")
    @promise("BatchSpec.on_success", "At most 64 KiB.")
    @promise("BatchSpec.keep", "1 s..30 days")
    @promise("FollowUp.join_batch", "Only in Complete.")
    def test_the_largest_batch_ends_and_a_larger_one_is_refused(self) -> None:
        for field, wrong in (
                ("name", {"name": ""}), ("name", {"name": "x" * 201}), ("name", {"name": "a\n"}),
                ("keep", {"keep": span(0.999)}), ("keep", {"keep": span(30 * 86400 + 1)}),
                ("on_end.job", {"on_end": follow_up("q", bytes(65537))}),
                ("on_end.queue", {"on_end": follow_up("")}),
                ("on_success.job.lease", {"on_success": follow_up("q", lease=span(-1))}),
                ("on_end.join_batch", {"on_end": {**follow_up("q"), "join_batch": True}})):
            self.assert_invalid(f"batch.{field}", "Enqueue", queue=self.queue, jobs=[{}],
                                batch=self.spec(**wrong))
        for method in ("GetBatch", "CancelBatch"):
            self.assert_invalid("name", method, queue=self.queue)
        target = self.target.ljust(200, "x")
        largest = follow_up(target, bytes(65536 - 32 * 512), dedup_key="k" * 255, group="g" * 128,
                            attributes={f"{i:02}".ljust(255): "v" * 257 for i in range(32)})
        self.fill(name="é " * 66 + "ab", close=True, state=ENDED, keep=span(30 * 86400),
                  on_end=largest, on_success=None)
        self.assertEqual(len(self.arrived(1, target)[0].ended_batch.name.encode()), 200)

    @promise("ListBatches", "by queue and then by name")
    @promise("ListBatchesRequest.only_running", "leaves out the batches that have ended")
    @promise("ListBatchesRequest.page_token", "Only page_size may differ")
    def test_pages_hold_each_batch_once(self) -> None:
        names = [(f"{self.queue}{suffix}", name) for suffix in ("", "-1", ".2", "3")
                 for name in ("a", "a b", "z")]
        for queue, name in reversed(names):
            self.call("Enqueue", queue=queue, batch={"name": name, "close": name == "a b"})

        def listed(**fields: Any) -> list[tuple[str, str]]:
            pages = [self.call("ListBatches", **fields)]
            while token := pages[-1].next_page_token:
                pages.append(self.call("ListBatches", page_token=token, **fields))
            return [(batch.queue, batch.name) for page in pages for batch in page.batches
                    if batch.queue.startswith(self.queue)]

        self.assertEqual(listed(page_size=5), names)
        self.assertEqual(listed(page_size=3, only_running=True),
                         [name for name in names if name[1] != "a b"])
        self.assertEqual(listed(page_size=1, queue=self.queue), names[:3])
        token = self.call("ListBatches", queue=self.queue, page_size=1).next_page_token
        self.assert_invalid("page_token", "ListBatches", page_token=token)

    @promise("EnqueueStreamRequest.batch", "The batch that the jobs join.")
    @promise("EnqueueAcknowledgement.batch_state", "its state after the call")
    def test_a_stream_fills_and_closes_a_batch_in_order(self) -> None:
        parts = [{"jobs": [{}], "batch": {"name": "b"}}] * 20 + [
            {"batch": self.spec(close=True)}, {"jobs": [{}], "batch": {"name": "b"}}, {}]
        messages = [v1.EnqueueStreamRequest(sequence=number, queue=self.queue, **part)
                    for number, part in enumerate(parts, 1)]
        with Stream(self.nodes.method("EnqueueStream"), *messages) as stream:
            *done, late, empty = stream.until_parts("acknowledgements", len(parts))
        self.assertEqual([one.batch_state for one in done], [OPEN] * 20 + [CLOSED])
        self.assert_item(late, "FAILED_PRECONDITION", "BATCH_CLOSED")
        self.assertEqual(Refusal.of(empty.error).fields, ("jobs",))
        self.settle("Delete", *(job.lease for job in self.reserve(20)))
        self.assert_end(b"success", b"end", done=20)
