"""EditJob, alone and with the other features."""

from typing import Any

import grpc

from tests.api.contract.batch_promises import CLOSED, ENDED, BatchContract, counts_of
from tests.api.contract.child_promises import ChildContract, value
from tests.api.contract.contract import CALL_S, LONG_S, Contract, Refusal, promise, span
from tests.api.contract.stubs import v1

READY, BURIED = v1.JOB_STATE_READY, v1.JOB_STATE_BURIED
GONE = ("NOT_FOUND", "JOB_NOT_FOUND")
NOT_FAILED = ("FAILED_PRECONDITION", "JOB_NOT_KICKABLE")
RACES = 12


class EditContract(Contract):
    def edit(self, job_id: int, **fields: Any) -> int:
        """Returns the id of the copy."""
        fields = {"queue": self.queue, "job_id": job_id, "body": b"new", **fields}
        return int(self.call("EditJob", **fields).job_id)

    def assert_not_edited(self, job_id: int, why: tuple[str, str], **fields: Any) -> None:
        fields = {"queue": self.queue, "job_id": job_id, "body": b"new", **fields}
        self.assert_refused(self.refusal("EditJob", **fields), *why)

    def assert_invalid_edit(self, field: str, job_id: int, **fields: Any) -> None:
        self.assert_invalid(field, "EditJob", **{"queue": self.queue, "job_id": job_id, **fields})


class Edits(EditContract, BatchContract):
    def failed(self, **spec: Any) -> int:
        """Adds a job that waits for a retry."""
        lease = self.lease(**spec)
        self.fail_for_long(lease)
        return int(lease.job_id)

    @promise("EditJob", "Replaces a failed job by a changed copy that is ready")
    @promise("EditJobRequest", "It has a new id, and no attempts, failures")
    @promise("EditJobRequest", "The old job ends with JOB_OUTCOME_REPLACED.")
    @promise("EditJobRequest.body", "Unset: unchanged.")
    @promise("EditJobRequest.priority", "Unset: unchanged.")
    def test_the_copy_keeps_what_is_not_changed(self) -> None:
        old = self.peek(self.failed(
            attributes={"a": "1"}, group="g", lease=span(77), ttl=span(LONG_S),
            keep_finished=span(LONG_S), envelope={"trace_header": "t"},
            typed_attributes=[{"name": "b", "type": "Binary", "value": b"\xff"}]))
        copy = self.peek(self.edit(old.id, body=None))
        for field in ("body", "attributes", "typed_attributes", "envelope", "group", "priority",
                      "keeps_record", "payload_bytes"):
            self.assertEqual(getattr(copy, field), getattr(old, field), field)
        self.assertAlmostEqual(copy.expire_time.seconds, old.expire_time.seconds, delta=CALL_S)
        self.assertEqual((copy.state, copy.attempts, copy.failures, list(copy.failure_records)),
                         (READY, 0, 0, []))
        self.assertGreater(copy.id, old.id)
        record = self.call("Peek", job_id=old.id, with_finished=True).job
        self.assertEqual((record.end.outcome, record.end.successor_job_id, record.body),
                         (v1.JOB_OUTCOME_REPLACED, copy.id, old.body))
        self.assertEqual((self.counts().ready, self.counts().delayed), (1, 0))
        self.assertEqual(self.reserve(lease=None)[0].lease_duration.seconds, 77)

    @promise("EditJobRequest.set_attributes", "Attributes to add or change")
    @promise("EditJobRequest.remove_attributes", "to remove first, typed or not")
    def test_body_attributes_and_priority_change(self) -> None:
        typed = [{"name": name, "type": "Number", "value": b"1"} for name in ("x", "y", "z")]
        (old,) = self.bury(1, attributes=dict.fromkeys("abcd", "old"), typed_attributes=typed)
        copy = self.peek(self.edit(old, body=b"", priority=0, remove_attributes=list("abxq"),
                                   set_attributes=dict.fromkeys("bcey", "new")))
        self.assertEqual((copy.body, copy.priority, [one.name for one in copy.typed_attributes]),
                         (b"", 0, ["z"]))
        self.assertEqual(dict(copy.attributes), {"d": "old", **dict.fromkeys("bcey", "new")})

    @promise("EditJobRequest.body", "within the limit of JobSpec.body")
    @promise("EditJobRequest.set_attributes", "within the limits of JobSpec.attributes")
    @promise("EditJobRequest.remove_attributes", "At most 32.")
    @promise("EditJobRequest.job_id", "> 0. Required.")
    def test_the_copy_obeys_the_limits_of_a_job(self) -> None:
        largest = b"x" * self.call("GetNodeInfo").body_bytes_max
        (old,) = self.bury(1, attributes={str(number): "v" * 400 for number in range(32)})
        self.assert_invalid_edit("job_id", 0)
        self.assert_invalid_edit("queue", old, queue="")
        self.assert_invalid_edit("body", old, body=largest + b"x")
        self.assert_invalid_edit("remove_attributes", old, remove_attributes=["a"] * 33)
        for added in {"one more": ""}, {"0": "v" * 8000}, {"": "v"}:
            self.assert_invalid_edit("set_attributes", old, set_attributes=added)
        copy = self.edit(old, body=largest, remove_attributes=["0"], set_attributes={"a": ""})
        self.assertEqual(self.peek(copy).body, largest)

    @promise("EditJob", "The job must be buried, be a dead letter, or wait for a retry")
    def test_only_a_failed_job_of_the_named_queue_is_edited(self) -> None:
        running = self.failed()
        self.call("KickJobs", job_ids=[running])
        (lease,) = self.take([running])
        pending = self.call("EnqueuePending", queue=self.queue, jobs=[{}]).results[0].job_id
        for job_id in running, pending, *self.enqueue(), *self.enqueue(delay=span(LONG_S)):
            self.assert_not_edited(job_id, NOT_FAILED)
        self.settle("Delete", lease)
        self.assert_not_edited(running, GONE)
        (buried,) = self.bury(1)
        for queue in (f"{self.queue}.{number}" for number in range(6)):  # some share its shard
            self.assert_not_edited(buried, GONE, queue=queue)
        self.assertEqual(list(self.call("ListQueues", prefix=f"{self.queue}.").queues), [])
        self.assertEqual(self.listed(BURIED), [buried])

    @promise("EditJob", "with a request_id. Without one, a repeat returns JOB_NOT_FOUND")
    @promise("EditJobResponse.replayed", "the remembered answer to an earlier call")
    def test_a_repeat_returns_the_same_copy_even_after_both_jobs_have_gone(self) -> None:
        first, second = self.bury(2)
        again = {"queue": self.queue, "job_id": first, "body": b"new", "request_id": "once"}
        answers = [self.call("EditJob", **again) for _ in range(2)]
        self.settle("Delete", *self.take([answers[0].job_id]))
        answers += [self.call("EditJob", **again) for _ in range(2)]
        self.assertEqual([(one.job_id, one.replayed) for one in answers],
                         [(answers[0].job_id, replayed) for replayed in (False, True, True, True)])
        self.assert_not_edited(first, GONE)
        self.take([self.edit(second, request_id="once")])  # The id counts for one job.

    def race(self, job_id: int, method: str, /, **fields: Any) -> tuple[int, Any]:
        """Starts an edit and another call. Returns the copy's id or 0, and that call's future."""
        calls = {"edit": ("EditJob", v1.EditJobRequest(queue=self.queue, job_id=job_id)),
                 "other": (method, getattr(v1, method + "Request")(**fields))}
        # An edit reads before it writes, so a lead gives it a chance.
        order = sorted(calls, reverse=job_id // self.call("GetNodeInfo").shards % 3 == 0)
        futures = {name: self.nodes.method(calls[name][0]).future(calls[name][1], timeout=CALL_S)
                   for name in order}
        futures["other"].exception()
        if futures["edit"].code() == grpc.StatusCode.OK:
            return futures["edit"].result().job_id, futures["other"]
        self.assertIn(Refusal.of_call(futures["edit"]).reason, (GONE[1], NOT_FAILED[1]))
        return 0, futures["other"]

    @promise("EditJob", "there are never two jobs or none")
    def test_either_an_edit_or_a_kick_gets_the_job(self) -> None:
        ready = []
        for old in self.bury(RACES):
            copy, kick = self.race(old, "KickJobs", job_ids=[old])
            self.assertEqual(kick.result().results[0].HasField("error"), bool(copy))
            ready.append(copy or old)
        self.assertEqual((self.listed(READY), self.listed(BURIED)), (sorted(ready), []))

    @promise("EditJob", "there are never two jobs or none")
    def test_either_an_edit_or_a_delete_gets_the_job(self) -> None:
        ready = []
        for old in self.bury(RACES):
            copy, delete = self.race(old, "DeleteJobs", job_ids=[old])
            self.assertEqual(delete.result().results[0].HasField("error"), bool(copy))
            ready += [copy] if copy else []
        self.assertEqual((self.listed(READY), self.listed(BURIED)), (ready, []))

    @promise("EditJob", "there are never two jobs or none")
    def test_one_of_two_edits_gets_the_job(self) -> None:
        ready = []
        for old in self.bury(RACES):
            copy, other = self.race(old, "EditJob", queue=self.queue, job_id=old, priority=1024)
            self.assertEqual(other.code().name, "NOT_FOUND" if copy else "OK")
            ready.append(copy or other.result().job_id)
        self.assertEqual((self.listed(READY), self.listed(BURIED)), (ready, []))

    @promise("EditJobRequest", "including the job's group, batch, dedup key and origin")
    def test_the_key_names_the_copy_and_still_drops_duplicates(self) -> None:
        for scope in v1.DEDUP_SCOPE_UNSPECIFIED, v1.DEDUP_SCOPE_DONE:
            spec = {"dedup_key": f"k{scope}", "dedup_scope": scope}
            copy = self.edit(self.failed(**spec))
            key = {"queue": self.queue, "dedup_key": spec["dedup_key"]}
            found = self.call("Peek", key=key).job
            self.assertEqual((found.id, found.dedup_key), (copy, key["dedup_key"]), scope)
            self.assertEqual(self.enqueue(**spec), [copy], scope)
            self.settle("Delete", *self.take([copy]))
        self.take(self.enqueue(dedup_key=f"k{v1.DEDUP_SCOPE_DONE}",
                               dedup_scope=v1.DEDUP_SCOPE_DONE))

    @promise("DEDUP_SCOPE_WINDOW", "For the dedup_window, even if the job is gone.")
    def test_an_edit_does_not_end_the_window_of_a_key(self) -> None:
        spec = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_WINDOW}
        copy = self.edit(self.failed(**spec))
        self.enqueue(**spec)
        self.assertEqual((self.listed(READY), self.peek(copy).dedup_key), ([copy], "k"))

    @promise("DEDUP_SCOPE_DONE", "Burying it frees the key, and a kick does not take the key again")
    def test_the_copy_does_not_take_a_freed_key_from_a_later_job(self) -> None:
        spec = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE}
        old = self.lease(**spec)
        self.settle("Bury", old)
        (later,) = self.enqueue(**spec)
        copy = self.edit(old.job_id)
        self.settle("Delete", self.take([copy, later])[0])
        self.assertEqual(self.enqueue(**spec), [later])

    @promise("EditJobRequest", "including the job's group, batch, dedup key and origin")
    @promise("BatchSpec.strict", "A kicked job is pending again")
    def test_a_strict_batch_waits_for_the_copy(self) -> None:
        first, second = self.fill({}, {}, strict=True, close=True, state=CLOSED)
        buried, retried = self.take([first, second])
        self.settle("Bury", buried)
        self.fail_for_long(retried)
        copies = [self.edit(second), self.edit(first)]
        self.assertEqual((counts_of(self.batch()), self.peek(copies[0]).batch),
                         ({"pending": 2}, "b"))
        self.settle("Delete", *self.take(copies))
        self.assert_end(b"success", b"end", done=2)

    @promise("EditJobResponse.warnings", "Warnings about this call.")
    def test_another_batch_stays_failed_and_the_edit_warns_of_that(self) -> None:
        (old,) = self.fill({"buried": True}, close=True, state=ENDED)
        answer = self.call("EditJob", queue=self.queue, job_id=old)
        self.assertEqual([one.code for one in answer.warnings], ["batch_stays_failed"])
        self.settle("Delete", *self.take([answer.job_id]))
        self.assert_end(b"end", failed=1)

    @promise("EditJobRequest", "including the job's group, batch, dedup key and origin")
    def test_a_cancel_of_its_batch_deletes_the_copy(self) -> None:
        self.fail_for_long(*self.take(ids := self.fill({})))
        self.edit(*ids)
        self.call("CancelBatch", queue=self.queue, name="b")
        self.assert_end(b"end", cancelled=1)
        self.take([])

    @promise("EditJobRequest.allow_reordering", "the group has other jobs, the call fails unless")
    def test_an_ordered_group_is_reordered_only_on_request(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_STOP)
        first, alone, second = self.add("aba")
        self.settle("Bury", *self.take([first, alone]))
        self.assert_invalid_edit("allow_reordering", first)
        self.assert_not_edited(second, NOT_FAILED)
        self.take([self.edit(alone)])
        copy = self.edit(first, allow_reordering=True)
        for job_id in second, copy:
            self.settle("Delete", *self.take([job_id]))

    @promise("EditJobRequest.allow_reordering", "If the queue keeps groups in order")
    def test_other_groups_need_no_permission_to_reorder(self) -> None:
        first, second = self.bury(2, group="g")
        self.take([self.edit(first), self.edit(second)])

    @promise("EditJobRequest.allow_reordering", "If the queue keeps groups in order")
    def test_letters_of_an_ordered_queue_are_reordered_only_on_request(self) -> None:
        self.set_queue(dead_letter_queue=self.target, retry_policy={"max_attempts": 1},
                       group_runs=True)
        for _ in range(2):
            self.fail_for_long(self.lease(group="g"))
        first = min(letter.id for letter in self.arrived(2))
        self.assert_invalid("allow_reordering", "EditJob", queue=self.target, job_id=first)
        self.edit(first, queue=self.target, allow_reordering=True)

    @promise("EditJob", "be a dead letter")
    @promise("EditJobRequest", "including the job's group, batch, dedup key and origin")
    def test_an_edited_letter_stays_a_letter_and_can_be_sent_back(self) -> None:
        self.set_queue(dead_letter_queue=self.target, retry_policy={"max_attempts": 1})
        self.fail_for_long(self.lease(group="g"))
        (letter,) = self.arrived(1)
        self.edit(self.edit(letter.id, queue=self.target, body=b"typo"), queue=self.target)
        (copy,) = self.arrived(1)
        self.assertEqual((copy.origin.queue, copy.origin.job_id),
                         (self.queue, letter.origin.job_id))
        self.move(self.target, "--to-origin")
        (back,) = self.arrived(1, self.queue)
        self.assertEqual((back.body, back.group, back.HasField("origin")), (b"new", "g", False))
        self.arrived(0)

    @promise("EditJob", "RESOURCE_EXHAUSTED with QUEUE_FULL_BYTES")
    def test_a_full_queue_rejects_only_an_edit_that_needs_more_bytes(self) -> None:
        first, second = self.bury(2, group="g")
        self.set_queue(max_jobs=1, group_max_jobs=1, max_bytes=self.counts().bytes)
        self.assert_not_edited(first, ("RESOURCE_EXHAUSTED", "QUEUE_FULL_BYTES"), body=b"xx")
        self.assertEqual(self.listed(BURIED), [first, second])
        self.take([self.edit(first, body=b"y"), self.edit(second, body=b"")])

    @promise("JobSpec.ttl", "If it is kicked after its ttl has ended, it has none from then on.")
    def test_the_copy_of_an_expired_job_does_not_expire_again(self) -> None:
        self.set_queue(expiry_action=v1.EXPIRY_ACTION_BURY)
        (old,) = self.enqueue(ttl=span(0.001))
        self.eventually(lambda: self.listed(BURIED))
        copy = self.edit(old)
        self.assertFalse(self.peek(copy).HasField("expire_time"))
        self.take([copy])

    @promise("EditJobRequest", "The old job ends with JOB_OUTCOME_REPLACED.")
    def test_a_waiting_worker_gets_the_copy_and_a_waiting_producer_its_id(self) -> None:
        old = self.failed(dedup_key="k", keep_finished=span(LONG_S))
        stub = self.nodes[0].stubs[0]
        by_id, by_key = (
            stub.WaitForJob.future(v1.WaitForJobRequest(wait=span(CALL_S), **name), timeout=CALL_S)
            for name in ({"job_id": old}, {"key": {"queue": self.queue, "dedup_key": "k"}}))
        worker = stub.Reserve.future(
            v1.ReserveRequest(queues=[self.queue], wait=span(CALL_S), lease=span(LONG_S)),
            timeout=CALL_S)
        # This one follows them on their connection.
        stub.WaitForJob(v1.WaitForJobRequest(job_id=old), timeout=CALL_S)
        copy = self.edit(old)
        end = by_id.result().job.end
        self.assertEqual((end.outcome, end.successor_job_id), (v1.JOB_OUTCOME_REPLACED, copy))
        self.settle("Delete", worker.result().jobs[0].lease, results=[{"value": b"r"}])
        self.assertEqual((by_key.result().job.id, by_key.result().job.end.result.value),
                         (copy, b"r"))


class EditsOfWorkflows(EditContract, ChildContract):
    @promise("EditJob", "be no part of a workflow")
    def test_neither_a_workflow_nor_a_child_is_edited(self) -> None:
        stepped = self.running()
        self.call("AddSteps", lease=stepped.lease, steps=[value("a")])
        self.settle("Bury", stepped.lease)
        self.assert_not_edited(stepped.id, NOT_FAILED)
        self.assert_not_edited(self.parent("a"), NOT_FAILED)
        (child,) = self.take_children()
        self.fail_for_long(child.lease)
        self.assert_not_edited(child.id, NOT_FAILED, queue=self.target)
