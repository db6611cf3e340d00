"""Strict batches."""

from tests.api.contract.batch_promises import CLOSED, ENDED, OPEN, BatchContract, counts_of
from tests.api.contract.contract import promise
from tests.api.contract.stubs import v1

UNIQUE = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE}


class StrictBatches(BatchContract):
    @promise("BatchSpec.strict", "A kicked job is pending again")
    @promise("BatchSpec.strict", "every new batch is strict")
    @promise("Batch.failed", "except in a strict batch that has not ended")
    @promise("Batch.strict", "Not set in Job.ended_batch.")
    def test_a_kicked_job_is_pending_again(self) -> None:
        self.fill({})
        self.assertTrue(self.batch().strict)
        self.fill({})
        self.fill(close=True, state=CLOSED)
        self.assertTrue(self.batch().strict)
        first, second = self.reserve(2)
        self.settle("Bury", first.lease)
        self.assertEqual(counts_of(self.batch()), {"pending": 1, "failed": 1})
        self.call("KickJobs", job_ids=[first.id])
        self.settle("Delete", second.lease)
        self.assertEqual((self.batch().state, counts_of(self.batch())),
                         (CLOSED, {"pending": 1, "done": 1}))
        self.settle("Delete", self.reserve()[0].lease)
        self.assertFalse(self.assert_end(b"success", b"end", done=2).strict)

    @promise("Batch.failed", "except in a strict batch that has not ended")
    def test_a_kick_after_the_end_changes_nothing(self) -> None:
        (job_id,) = self.fill({"buried": True}, strict=True, close=True, state=ENDED)
        self.call("KickJobs", job_ids=[job_id])
        self.settle("Delete", self.reserve()[0].lease)
        self.assert_end(b"end", failed=1)

    @promise("BatchSpec.strict", "a duplicate adopts the earlier job")
    @promise("Batch.total", "unless a strict batch adopts it")
    def test_a_duplicate_adopts_the_earlier_job_once(self) -> None:
        (earlier,) = self.enqueue(**UNIQUE)
        lease = self.reserve()[0].lease
        self.assertEqual(self.fill(UNIQUE, UNIQUE, strict=True, close=True, state=CLOSED),
                         [earlier] * 2)
        self.assertEqual((self.peek(earlier).batch, counts_of(self.batch())), ("b", {"pending": 1}))
        self.settle("Delete", lease)
        self.assert_end(b"success", b"end", done=1)

    @promise("Batch.failed", "a duplicate whose original has left the queue unfinished")
    @promise("Batch.total", "counts it as failed")
    def test_a_duplicate_of_a_dead_letter_fails_the_batch(self) -> None:
        self.set_queue(dead_letter_queue=f"{self.queue}.dead", retry_policy={"max_attempts": 1})
        done, dead = {"dedup_key": "done"}, {"dedup_key": "dead"}
        originals = self.enqueue(**done) + self.enqueue(**dead)
        first, second = self.reserve(2)
        self.settle("Delete", first.lease)
        self.settle("Release", second.lease, mode=v1.RELEASE_MODE_FAIL)
        self.arrived(1, f"{self.queue}.dead")
        self.assertEqual(self.fill(done, dead), originals)
        self.fill(dead, close=True, state=ENDED)
        self.assert_end(b"end", failed=1)

    @promise("JOB_IN_OTHER_BATCH", "a duplicate of one that another batch waits for")
    @promise("JOB_IN_OTHER_BATCH", "The job was not added.")
    def test_a_job_of_another_batch_is_not_adopted(self) -> None:
        (earlier,) = self.fill(UNIQUE, name="other")
        answer = self.call("Enqueue", queue=self.queue, jobs=[UNIQUE, {}], per_job_results=True,
                           batch=self.spec(strict=True, close=True))
        self.assert_item(answer.results[0], "FAILED_PRECONDITION", "JOB_IN_OTHER_BATCH")
        self.assert_done(answer.results[1:], 1)
        self.assertEqual((answer.batch_state, counts_of(self.batch())), (OPEN, {"pending": 1}))
        self.assertEqual((self.peek(earlier).batch, self.counts().ready), ("other", 2))
        self.assert_refused(self.refusal("Enqueue", queue=self.queue, jobs=[{}, UNIQUE],
                                         batch={"name": "whole"}),
                            "FAILED_PRECONDITION", "JOB_IN_OTHER_BATCH")
        self.assertEqual(self.counts().ready, 2)

    @promise("BatchSpec.strict", "a replaced job leaves the total")
    def test_a_replaced_member_leaves_the_total(self) -> None:
        replacing = {**UNIQUE, "on_repeat": v1.ON_REPEAT_REPLACE}
        _, successor = self.fill(replacing, replacing, strict=True, close=True, state=CLOSED)
        self.assertEqual(counts_of(self.batch()), {"pending": 1})
        self.settle("Delete", *self.take([successor]))
        self.assert_end(b"success", b"end", done=1)

    @promise("BatchSpec.strict", "a cancel also deletes buried jobs")
    def test_a_cancel_deletes_buried_members(self) -> None:
        self.fill({}, {}, strict=True)
        self.settle("Bury", self.reserve()[0].lease)
        others = self.bury(1)
        self.call("CancelBatch", queue=self.queue, name="b")
        self.assert_end(b"end", failed=1, cancelled=1)
        self.assertEqual(self.listed(v1.JOB_STATE_BURIED), others)
