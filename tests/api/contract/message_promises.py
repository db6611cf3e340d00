"""Messages, and the completions and restarts that must not lose one."""

from typing import Any

from tests.api.contract import child_promises
from tests.api.contract.child_promises import RESULT_BYTES_MAX, SUSPEND, value
from tests.api.contract.complete_promises import follow_up
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

RESTART = {"kind": v1.STEP_KIND_RESTART, "name": "restart", "restarts": 1,
           "result": {"value": b"again"}, "received_ids": ["e0"]}
MESSAGE = {"kind": v1.STEP_KIND_MESSAGE, "name": "paid", "message_id": "e1"}


class Messages(child_promises.ChildContract):
    is_far = True

    def send(self, job_id: int = 0, **fields: Any) -> Any:
        return self.call("SendMessage", job_id=job_id, name="paid", **fields)

    def assert_not_sent(self, code: str, reason: str, **fields: Any) -> None:
        self.assert_refused(self.refusal("SendMessage", name="paid", **fields), code, reason)

    @promise("SendMessage", "Appends a message to a job's steps")
    def test_messages_are_stored_once_and_in_order_and_wake_only_a_receiver(self) -> None:
        sleeper = self.running()
        self.suspend(sleeper, delay=span(LONG_S))
        parent, job = self.parent("a"), self.running(dedup_key="k")
        for other in sleeper.id, parent:
            self.send(other)
        self.suspend(job, wait={"wake_after": 2})
        for is_repeat in False, True:
            sent = self.send(job.id, data={"value": b"1"}, request_id=self.queue[-99:])
            self.assertEqual((sent.job_id, sent.replayed), (job.id, is_repeat))
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [])
        self.send(key={"queue": self.queue, "dedup_key": "k"}, message_id="e")
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [job.id])
        self.assertEqual([(row.result.value, row.message_id) for row in self.steps(job.id)],
                         [(b"1", ""), (b"", "e")])

    @promise("SendMessageRequest.or_enqueue", "if that key is free, this job takes it")
    def test_a_message_starts_its_job_only_while_the_key_is_free(self) -> None:
        key = {"queue": self.queue, "dedup_key": "k"}
        self.assert_not_sent("NOT_FOUND", "JOB_NOT_FOUND", key=key)
        for body in b"first", b"second":
            sent = [self.send(key=key, or_enqueue={"body": body}) for _ in range(2)]
            (job,) = self.reserve()
            self.assertEqual([(one.job_id, one.enqueued) for one in sent],
                             [(job.id, True), (job.id, False)])
            self.assertEqual((job.body, job.dedup_key, job.unread_messages), (body, "k", 2))
            self.settle("Delete", job.lease)
        self.assertEqual(self.counts().total_unread_messages, 4)
        self.settle("Delete", self.running(dedup_key="k").lease)
        self.assert_not_sent("NOT_FOUND", "JOB_NOT_FOUND", key=key, or_enqueue={})
        self.assert_invalid("or_enqueue", "SendMessage", job_id=job.id, name="a", or_enqueue={})

    @promise("holdfast.proto", "Neither is a guard that stops all of a call outside a slot")
    def test_a_guarded_message_can_be_accepted_under_its_request_id(self) -> None:
        send: dict[str, Any] = {"key": {"queue": self.queue, "dedup_key": "k"}, "request_id": "r",
                                "or_enqueue": {"delay": span(2 * LONG_S), "ttl": span(LONG_S)}}
        self.assert_not_sent("FAILED_PRECONDITION", "WARNING_REJECTED", **send)
        sent = self.send(accept="delay_beyond_ttl", **send)
        self.assertEqual((sent.enqueued, sent.replayed), (True, False))

    @promise("TOO_MANY_MESSAGES", "The job has 1000 unread messages")
    def test_a_sender_must_wait_until_the_job_has_received_some(self) -> None:
        job = self.running()
        self.assert_invalid("data.value", "SendMessage", job_id=job.id, name="a",
                            data={"value": bytes(RESULT_BYTES_MAX + 1)})
        self.suspend(job, steps=[RESTART] + [MESSAGE] * 999, unread_messages=999)
        self.send(job.id, data={"value": bytes(RESULT_BYTES_MAX)})
        self.assert_not_sent("RESOURCE_EXHAUSTED", "TOO_MANY_MESSAGES", job_id=job.id)
        self.suspend(self.reserve(knows_waits=True)[0], unread_messages=999)
        self.send(job.id)

    @promise("TOO_MANY_MESSAGES", "its steps have no room for this one")
    def test_messages_leave_room_for_the_handlers_steps(self) -> None:
        job = self.running()
        for count in 10_000, 4_999:
            self.call("AddSteps", lease=job.lease, steps=[value("a")] * count)
        self.send(job.id)
        self.assert_not_sent("RESOURCE_EXHAUSTED", "TOO_MANY_MESSAGES", job_id=job.id)
        self.assert_done(self.call("AddSteps", lease=job.lease, steps=[value("b")]).results, 1)

    @promise("CompleteRequest.unread_messages", "a DELETE of a job with more rows adds nothing")
    def test_a_completion_does_not_overtake_a_message(self) -> None:
        job = self.running()
        self.send(job.id)
        (result,) = self.call("Complete", lease=job.lease, unread_messages=0,
                              follow_ups=[follow_up(self.queue)]).results
        self.assertEqual(result.state, v1.JOB_STATE_READY)
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [job.id])
        subscribe = {"queues": [self.queue], "max_held_jobs": 1, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            for seen, state in (0, v1.JOB_STATE_READY), (1, v1.JOB_STATE_UNSPECIFIED):
                job = stream.until_parts("jobs", seen + 1)[seen]
                done = {"lease": job.lease, "seen_steps": seen, "unread_messages": 0}
                stream.send(v1.WorkRequest(settlements=[{"complete_job": done}]))
                (result,) = stream.until_parts("results", seen + 1)[seen].results
                self.assertEqual((result.state, result.error.code), (state, 0))
        self.assertEqual((self.counts().bytes, self.counts().total_unread_messages), (0, 0))

    @promise("CompleteRequest.unread_messages", "newer messages usually just count as unread")
    def test_a_message_in_each_run_does_not_delay_a_restart_a_sleep_or_the_end(self) -> None:
        job = self.running()
        self.send(job.id, message_id="e1")
        self.send(job.id, message_id="e2", data={"value": b"late"})
        for _ in range(2):
            self.assert_done([self.suspend(job, steps=[RESTART, MESSAGE], seen_steps=1,
                                           unread_messages=1, request_id=self.queue[-99:])], 1)
        self.assertEqual([(row.message_id, row.result.value) for row in self.steps(job.id)],
                         [("", b"again"), ("e1", b""), ("e2", b"late")])
        (job,) = self.reserve(knows_waits=True)
        self.assertEqual(job.unread_messages, 2)
        self.send(job.id)
        self.call("Complete", lease=job.lease, seen_steps=3, unread_messages=2)
        self.assertEqual((self.counts().bytes, self.counts().total_unread_messages), (0, 3))
        job = self.running()
        self.send(job.id)
        self.suspend(job, delay=span(LONG_S), unread_messages=0)
        job = self.peek(job.id)
        self.assertEqual((job.state, job.unread_messages), (v1.JOB_STATE_DELAYED, 1))

    @promise("CompleteRequest.unread_messages", "newer messages usually just count as unread")
    def test_a_restart_that_has_missed_another_row_is_replayed(self) -> None:
        job = self.running()
        self.send(job.id)
        self.call("AddSteps", lease=job.lease, steps=[value("a")])
        for seen in 0, 9:
            self.suspend(job, steps=[RESTART], seen_steps=seen, unread_messages=0)
            self.assertEqual([row.name for row in self.steps(job.id)], ["paid", "a"])
            (job,) = self.reserve()

    @promise("STEP_KIND_RESTART", "The job has dropped its earlier rows")
    def test_a_restart_cancels_a_stray_child(self) -> None:
        job = self.running()
        self.call("AddSteps", lease=job.lease, children=[self.child("a")])
        self.await_child(job.id, "a")
        self.suspend(job, seen_steps=1, wait={"open_children": 0})
        self.assert_done([self.suspend(self.reserve(knows_waits=True)[0], steps=[RESTART])], 1)
        self.await_no_child(job.id, "a")

    @promise("STEP_KIND_RESTART", "The job has dropped its earlier rows")
    def test_a_restart_replaces_the_steps_unless_it_has_missed_one(self) -> None:
        job = self.running(dedup_key="k")
        self.call("AddSteps", lease=job.lease, steps=[value("a", bytes(1000))] * 3)
        self.send(job.id)
        self.suspend(job, steps=[RESTART], seen_steps=3)
        (job,) = self.reserve()
        self.assertEqual(job.step_count, 4)
        self.suspend(job, steps=[RESTART, MESSAGE])
        self.send(key={"queue": self.queue, "dedup_key": "k"}, message_id="e2")
        first, *messages = self.steps(job.id)
        self.assertEqual((first.restarts, first.result.value, first.received_ids),
                         (1, b"again", ["e0"]))
        self.assertEqual([row.message_id for row in messages], ["e1", "e2"])
        self.assertLess(self.counts().bytes, 1000)

    @promise("STEP_KIND_RESTART", "The job has dropped its earlier rows")
    def test_a_restart_comes_first_and_leaves_no_open_child_behind(self) -> None:
        job = self.running()
        for row in RESTART, MESSAGE:
            self.assert_invalid("steps[1].kind", "Complete", lease=job.lease, mode=SUSPEND,
                                steps=[value("a"), row])
        self.call("AddSteps", lease=job.lease, children=[self.child("a")])
        self.assertEqual(self.suspend(job, steps=[RESTART], seen_steps=1).error.code, 3)
        self.assertEqual([row.name for row in self.steps(job.id)], ["a"])

    @promise("FinishJob", "Waits up to 5 s for a child that is on its way to its queue.")
    def test_an_answer_right_after_the_call_is_accepted_also_after_a_restart(self) -> None:
        job = self.running()
        for suffix in "", "@1":
            for name in "abcde":
                self.call("AddSteps", lease=job.lease, children=[self.child(name + suffix)])
                self.call("FinishJob", key=self.key(job.id, name))
            for name in "e", "never":
                self.assert_refused(self.refusal("FinishJob", key=self.key(job.id, name)),
                                    "NOT_FOUND", "JOB_NOT_FOUND")
            self.await_open_children(job.id, 0)
            self.suspend(job, steps=[RESTART], seen_steps=self.peek(job.id).step_count)
            (job,) = self.reserve(knows_waits=True)
