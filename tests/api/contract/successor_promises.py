"""Successors and the keys of buried workflows, together with a queue's other rules."""

from typing import Any

from tests.api.contract import child_promises
from tests.api.contract.child_promises import value
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.stubs import v1

MOVES = ("CompleteRequest.unread_rows", "those that were sent with or_enqueue move to a new job")
KEY = ("SendMessageRequest.or_enqueue", "if that key is free, this job takes it")


class Successors(child_promises.ChildContract):
    def send(self, word: str, **spec: Any) -> Any:
        return self.call("SendMessage", key={"queue": self.queue, "dedup_key": "k"}, name="m",
                         message_id=word, or_enqueue={"body": b"data", **spec})

    def words(self, job_id: int) -> list[str]:
        return [row.message_id for row in self.steps(job_id) if row.kind == v1.STEP_KIND_MESSAGE]

    def reading(self, **spec: Any) -> Any:
        """A running job with the messages a and b."""
        for word in "ab":
            self.send(word, **spec)
        return self.reserve(knows_waits=True)[0]

    def leave_b(self, job: Any, **fields: Any) -> Any:
        response = self.call("Complete", lease=job.lease, seen_steps=2, unread_rows=[1], **fields)
        self.assert_done(response.results, 1)
        return response

    def owner(self) -> Any:
        return self.find(key={"queue": self.queue, "dedup_key": "k"})

    def buried(self) -> int:
        job = self.reading()
        self.call("AddSteps", lease=job.lease, steps=[value("step")])
        self.settle("Bury", job.lease)
        return int(job.id)

    @promise(*MOVES)
    def test_a_repeated_request_adds_one_successor(self) -> None:
        job = self.reading()
        for _ in range(2):
            self.leave_b(job, request_id=self.queue[-99:])
        (successor,) = self.listed(v1.JOB_STATE_READY)
        self.assertEqual((self.words(successor), self.counts().total_unread_messages), (["b"], 0))

    @promise(*MOVES)
    def test_a_successor_enters_a_full_queue_but_waits_for_a_pause(self) -> None:
        job = self.reading()
        self.enqueue(delay=span(LONG_S))
        self.set_queue(max_jobs=1)
        self.call("PauseQueue", queue=self.queue, duration=span(LONG_S))
        self.leave_b(job)
        self.assertEqual((self.words(self.owner().id), self.listed(v1.JOB_STATE_READY)),
                         (["b"], [self.owner().id]))
        self.assertFalse(self.call("Reserve", queues=[self.queue], knows_waits=True).jobs)

    @promise(*MOVES)
    def test_a_successor_takes_its_turn_in_an_ordered_group(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT)
        job = self.reading(group="g")
        (earlier,) = self.enqueue(group="g")
        self.leave_b(job)
        (first,) = self.reserve(knows_waits=True)
        self.assertFalse(self.call("Reserve", queues=[self.queue], knows_waits=True).jobs)
        self.assertEqual((first.id, self.owner().group), (earlier, "g"))

    @promise(*MOVES)
    def test_a_successor_that_expires_keeps_its_key_and_its_messages(self) -> None:
        self.send("a")
        self.send("b", ttl=span(0.2))
        self.leave_b(self.reserve(knows_waits=True)[0])
        (successor,) = self.eventually(lambda: self.listed(v1.JOB_STATE_BURIED))
        self.assertEqual((self.send("c").job_id, self.words(successor)), (successor, ["b", "c"]))

    @promise(*MOVES)
    def test_a_cancel_or_a_lost_lease_starts_no_successor(self) -> None:
        self.set_queue(cancel_mode=v1.CANCEL_MODE_WAIT)
        job = self.reading()
        self.settle("Release", job.lease)
        stale = self.call("Complete", lease=job.lease, seen_steps=2, unread_rows=[1])
        self.assertTrue(stale.results[0].HasField("error"))
        self.assertEqual((self.owner().id, self.words(job.id)), (job.id, ["a", "b"]))
        self.call("DeleteJobs", job_ids=[job.id])
        self.assertEqual((self.owner(), self.counts().total_unread_messages), (None, 2))

    @promise(*KEY)
    def test_every_removal_of_a_buried_workflow_frees_its_key(self) -> None:
        for remove in (lambda job: self.call("DeleteJobs", job_ids=[job]),
                       lambda _: self.call("PurgeQueue", queue=self.queue),
                       lambda _: self.call("DeleteQueue", name=self.queue)):
            job = self.buried()
            self.assertEqual(self.send("c").job_id, job)
            remove(job)
            sent = self.send("d")
            self.assertEqual((sent.enqueued, self.words(sent.job_id)), (True, ["d"]))
            self.call("DeleteJobs", job_ids=[sent.job_id])

    @promise(*KEY)
    def test_the_removal_of_a_displaced_workflow_leaves_the_key_to_its_owner(self) -> None:
        for remove in (lambda job: self.call("DeleteJobs", job_ids=[job]),
                       lambda _: self.call("PurgeQueue", queue=self.queue,
                                           states=[v1.JOB_STATE_BURIED])):
            job = self.buried()
            (newer,) = self.enqueue(dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_DONE)
            remove(job)
            self.assertEqual(self.send("c").job_id, newer)
            self.call("DeleteJobs", job_ids=[newer])
