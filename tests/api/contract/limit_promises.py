"""What becomes of jobs that meet a limit on their way, and the counts that show it."""

from tests.api.contract.complete_promises import OutboxContract, follow_up
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.stubs import v1

# A target may take a quarter of a shard's outbox.
OUTBOX_SHARE = 25_000


class Limits(OutboxContract):
    @promise("QueueCounts.total_expired", "whether it was then deleted, buried or sent to the dead")
    def test_expired_jobs_have_their_own_count(self) -> None:
        self.set_queue(keep_finished=span(LONG_S))
        self.settle("Delete", self.lease())
        for count, options in enumerate(({"expiry_action": v1.EXPIRY_ACTION_DELETE},
                                         {"expiry_action": v1.EXPIRY_ACTION_BURY},
                                         {"dead_letter_queue": self.target}), 1):
            self.set_queue(**options)
            self.enqueue(ttl=span(0.001))
            self.eventually(lambda count=count: self.counts().total_expired >= count)
        self.arrived(1)
        self.assertEqual((self.counts().total_expired, self.counts().buried), (3, 1))

    @promise("QueueCounts.waiting_dead_letters", "go to the dead letter queue as soon as the "
                                                 "outbox has room for them")
    @promise("Queue.max_jobs", "If the outbox has no room for a job's follow-ups to its own queue, "
                               "they pass this limit and max_bytes.")
    def test_dead_letters_wait_at_a_full_outbox_and_own_follow_ups_pass(self) -> None:
        self.target, _ = self.queues_near_and_far()
        self.set_target(max_jobs=1, max_bytes=100)
        self.enqueue(queue=self.target)
        for _ in range(5):
            self.complete(*[follow_up(self.target, b"")] * (OUTBOX_SHARE // 5))
        self.complete(*[follow_up(self.target, bytes(60))] * 3,
                      lease=self.reserve(queues=[self.target])[0].lease)
        self.assertEqual([job.body for job in self.arrived(3)], [bytes(60)] * 3)
        (refused,) = self.call("Enqueue", queue=self.target, jobs=[{}],
                               per_job_results=True).results
        self.assert_item(refused, "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")

        self.set_queue(dead_letter_queue=self.target)
        self.bury(1)
        first, deleted, last = self.enqueue(b"1", b"2", b"3", ttl=span(0.001))
        self.eventually(lambda: self.counts().waiting_dead_letters == 3)
        self.call("DeleteJobs", job_ids=[deleted])
        self.assertEqual((self.counts().buried, self.counts().waiting_dead_letters), (3, 2))
        # Each target has its own share.
        self.set_queue(dead_letter_queue=f"{self.queue}.dead")
        self.assertEqual([job.origin.job_id for job in self.arrived(2, f"{self.queue}.dead")],
                         [first, last])
        self.assertEqual((self.counts().buried, self.counts().waiting_dead_letters), (1, 0))

    @promise("Queue.max_bytes", "larger than this limit by itself arrives buried")
    @promise("Queue.max_bytes", "is refused with QUEUE_FULL_BYTES")
    def test_an_oversized_job_arrives_buried_and_blocks_nobody(self) -> None:
        self.set_target(max_bytes=100)
        large = {"body": bytes(500)}
        (refused,) = self.call("Enqueue", queue=self.target, jobs=[large],
                               per_job_results=True).results
        self.assert_item(refused, "RESOURCE_EXHAUSTED", "QUEUE_FULL_BYTES")
        self.complete(follow_up(self.target, **large), follow_up(self.target, b"later"))
        self.assertEqual(self.arrived(1)[0].body, b"later")
        job = self.peek(self.arrived(1, state=v1.JOB_STATE_BURIED)[0].id)
        self.assertEqual((job.body, job.failure_records[-1].type), (bytes(500), "JobTooLarge"))
        self.assertIn("max_bytes is 100", job.failure_records[-1].message)
        # Even after a kick, it takes none of the room.
        self.call("KickJobs", job_ids=[job.id])
        self.enqueue(queue=self.target)
        self.settle("Delete", *(one.lease for one in self.reserve(3, queues=[self.target])))
        self.assertEqual(self.call("GetQueue", name=self.target).counts.bytes, 0)

    @promise("GROUP_FAILURE_WAIT", "They wait while it is delayed")
    @promise("GROUP_FAILURE_WAIT", "A job that its producer delayed holds nobody.")
    def test_a_moved_retry_holds_its_group(self) -> None:
        self.set_target(group_failure=v1.GROUP_FAILURE_WAIT)
        self.fail_for_long(self.lease(group="retries"))
        self.enqueue(group="free", delay=span(LONG_S))
        self.move(self.queue, "--state", "delayed", "--to", self.target)
        self.arrived(2, state=v1.JOB_STATE_DELAYED)
        self.queue = self.target
        self.enqueue(group="retries")
        self.take(self.enqueue(group="free"))
        self.assertEqual(self.groups(name="retries")[0].wait, v1.GROUP_WAIT_RETRY)
