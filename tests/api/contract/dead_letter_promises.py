"""Dead letters, alone and with the other features."""

from typing import Any

from tests.api.contract.complete_promises import OutboxContract, follow_up
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.stubs import v1

ONCE = {"max_attempts": 1}


class DeadLetters(OutboxContract):
    def setUp(self) -> None:
        super().setUp()
        self.set_queue(dead_letter_queue=self.target, retry_policy=ONCE)

    def exhaust(self, lease: Any, **fields: Any) -> None:
        self.settle("Release", lease, mode=v1.RELEASE_MODE_FAIL, **fields)

    @promise("Queue.dead_letter_queue", "They arrive ready, with a new id and Job.origin.")
    @promise("Job.origin", "Unset: it is not one, or JOB_VIEW_BASIC.")
    @promise("JobOrigin", "What a dead letter was before it left its queue.")
    def test_a_letter_keeps_its_job_and_shows_its_origin(self) -> None:
        lease = self.lease(attributes={"a": "b"}, group="g")
        before = self.peek(lease.job_id)
        for _ in range(2):
            self.exhaust(lease, failure={"message": "why"}, request_id=self.queue[-99:])
        (letter,) = self.arrived(1)
        self.assertNotEqual(letter.id, before.id)
        for field in ("body", "attributes", "group", "priority"):
            self.assertEqual(getattr(letter, field), getattr(before, field))
        self.assertEqual([record.message for record in letter.failure_records], ["why"])
        origin = letter.origin
        self.assertEqual(
            (origin.queue, origin.job_id, origin.reason, origin.attempts, origin.failures),
            (self.queue, before.id, v1.BURIED_REASON_ATTEMPTS_EXHAUSTED, 1, 1))
        self.assertAlmostEqual(origin.create_time.seconds, before.create_time.seconds, delta=2)
        self.assertGreater(origin.leave_time.ToMicroseconds(), origin.create_time.ToMicroseconds())
        basic = self.call("Peek", job_id=letter.id, view=v1.JOB_VIEW_BASIC).job
        self.assertFalse(basic.HasField("origin"))
        self.assertEqual(self.reserve(queues=[self.target])[0].origin.job_id, before.id)
        self.assert_refused(self.refusal("Peek", job_id=before.id), "NOT_FOUND", "JOB_NOT_FOUND")
        self.assertEqual((self.counts().buried, self.listed(v1.JOB_STATE_BURIED)), (0, []))

    @promise("Queue.dead_letter_queue", "attempts are exhausted or whose ttl has ended")
    @promise("JobOrigin.reason", "ATTEMPTS_EXHAUSTED or EXPIRED")
    def test_an_expired_lease_a_ttl_and_a_complete_make_letters(self) -> None:
        self.set_queue(expiry_action=v1.EXPIRY_ACTION_BURY)
        self.enqueue(b"lease")
        self.reserve(lease=span(0.001))
        self.arrived(1)
        self.enqueue(b"ttl", ttl=span(0.001))
        self.arrived(2)
        self.complete(follow_up(self.target), mode=v1.COMPLETE_MODE_FAIL)
        self.assertEqual({job.body: job.origin.reason for job in self.arrived(4)},
                         {b"lease": v1.BURIED_REASON_ATTEMPTS_EXHAUSTED, b"next": 0,
                          b"ttl": v1.BURIED_REASON_EXPIRED,
                          b"x": v1.BURIED_REASON_ATTEMPTS_EXHAUSTED})

    @promise("Queue.dead_letter_queue", "if a worker buried it, if it is a dead letter already")
    def test_a_burial_and_a_failed_letter_stay_buried(self) -> None:
        self.set_target(dead_letter_queue=self.queue, retry_policy=ONCE)
        buried = self.lease()
        self.settle("Bury", buried)
        self.exhaust(self.lease())
        for _ in range(2):
            (letter,) = self.reserve(queues=[self.target])
            self.exhaust(letter.lease)
            self.assertEqual(self.peek(letter.id).state, v1.JOB_STATE_BURIED)
            self.call("KickJobs", job_ids=[letter.id])
        self.assertEqual(self.listed(v1.JOB_STATE_BURIED), [buried.job_id])

    @promise("Queue.dead_letter_queue", "Another queue")
    @promise("Queue.dead_letter_queue", "Default and empty: none.")
    def test_the_option_names_another_queue_or_none(self) -> None:
        for name in (self.queue, "a b", "x" * 201):
            self.assert_invalid("queue.dead_letter_queue", "UpdateQueue",
                                queue={"name": self.queue, "dead_letter_queue": name})
        self.assertEqual(self.set_queue(max_jobs=9).dead_letter_queue, self.target)
        self.assertEqual(self.call("UpdateQueue", queue={"name": self.queue}, update_mask={
            "paths": ["dead_letter_queue"]}).dead_letter_queue, "")
        lease = self.lease()
        self.exhaust(lease)
        self.assertEqual(self.listed(v1.JOB_STATE_BURIED), [lease.job_id])

    @promise("Queue.dead_letter_queue", "gets the jobs whose attempts are exhausted")
    def test_a_waiting_letter_frees_its_group_and_outlasts_its_queue(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT)
        self.set_target(max_jobs=1)
        self.enqueue(queue=self.target)
        ids = self.add("aa")
        for job_id in ids:
            self.exhaust(*self.take([job_id]))
        for method in ("KickJobs", "DeleteJobs"):
            self.assert_item(self.call(method, job_ids=ids).results[0],
                             "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_refused(self.refusal("Peek", job_id=ids[0]), "NOT_FOUND", "JOB_NOT_FOUND")
        self.assertEqual(self.call("Kick", queue=self.queue, max_jobs=9).kicked_jobs, 0)
        self.assertEqual(self.call("PurgeQueue", queue=self.queue).deleted_jobs, 0)
        self.call("DeleteQueue", name=self.queue)
        self.call("DeleteQueue", name=self.target)
        self.assertEqual([job.origin.job_id for job in self.arrived(2)], ids)

    @promise("Queue.dead_letter_queue", "They arrive ready")
    def test_letters_with_one_dedup_key_all_arrive(self) -> None:
        for _ in range(2):
            self.exhaust(self.lease(dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_DONE))
        self.arrived(2)

    @promise("Queue.dead_letter_must_exist", "the letter comes back to this queue")
    def test_a_letter_need_not_create_its_target(self) -> None:
        self.set_queue(dead_letter_must_exist=True)
        lease = self.lease()
        self.exhaust(lease)
        self.assertEqual(self.reserve()[0].origin.job_id, lease.job_id)
        self.assertEqual(self.refusal("GetQueue", name=self.target).reason, "QUEUE_NOT_FOUND")

    @promise("Queue.ttl", "The ttl of jobs that are enqueued without one.")
    def test_a_letter_that_returns_gets_the_ttl_of_its_origin(self) -> None:
        self.set_queue(ttl=span(LONG_S))
        self.set_target(ttl=span(9 * LONG_S))
        self.exhaust(self.lease())
        self.arrived(1)
        self.move(self.target, "--state", "ready", "--to-origin")
        (job,) = self.arrived(1, self.queue)
        self.assertEqual(job.expire_time.seconds - job.create_time.seconds, LONG_S)
        self.assertFalse(job.HasField("origin"))

    @promise("Queue.dead_letter_chain", "goes on to this queue's dead_letter_queue")
    @promise("JobOrigin.first_job_id", "the id of the first job of the chain")
    def test_a_chain_remembers_its_first_job(self) -> None:
        last = f"{self.queue}.last"
        self.set_target(dead_letter_queue=last, dead_letter_chain=True, retry_policy=ONCE)
        lease = self.lease()
        self.exhaust(lease)
        self.exhaust(self.reserve(queues=[self.target])[0].lease)
        origin = self.arrived(1, last)[0].origin
        self.assertEqual((origin.queue, origin.first_job_id, origin.earlier_attempts),
                         (self.target, lease.job_id, 1))
