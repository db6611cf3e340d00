"""Children: a suspension, the ends that it waits for, and FinishJob."""

from typing import Any

import grpc

from tests.api.contract.complete_promises import OutboxContract, follow_up
from tests.api.contract.contract import LONG_S, Refusal, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

SUSPEND = v1.COMPLETE_MODE_SUSPEND
RESULT_BYTES_MAX = 256 << 10
DONE, FAILED = v1.JOB_OUTCOME_DONE, v1.JOB_OUTCOME_FAILED
CANCELLED, EXPIRED = v1.JOB_OUTCOME_CANCELLED, v1.JOB_OUTCOME_EXPIRED


def value(name: str, result: bytes = b"v") -> dict[str, Any]:
    return {"kind": v1.STEP_KIND_VALUE, "name": name, "result": {"value": result}}


class ChildContract(OutboxContract):
    """Parents are in `queue`, and children in `target`, which is in another shard if `is_far`."""

    is_far = False

    def setUp(self) -> None:
        super().setUp()
        self.target = self.queues_near_and_far()[self.is_far]

    def child(self, step: str, **spec: Any) -> dict[str, Any]:
        return {"step": step, "queue": self.target, "job": {"body": step.encode(), **spec}}

    def key(self, parent: int, step: str) -> dict[str, Any]:
        return {"queue": self.target, "parent_id": parent, "step": step}

    def suspend(self, job: Any, *children: Any, **fields: Any) -> Any:
        """Returns the lease's result. A child may be given by its step."""
        (result,) = self.call(
            "Complete", lease=job.lease, mode=SUSPEND, **{"seen_steps": job.step_count, **fields},
            children=[self.child(one) if isinstance(one, str) else one for one in children]).results
        return result

    def running(self, **spec: Any) -> Any:
        self.enqueue(**{"priority": 0, **spec})
        return self.reserve()[0]

    def parent(self, *children: Any, **spec: Any) -> int:
        """Adds a job and suspends it."""
        job = self.running(**spec)
        self.assert_done([self.suspend(job, *children)], 1)
        return int(job.id)

    def find(self, **fields: Any) -> Any:
        """Peeks, and returns None if there is no such job."""
        try:
            return self.call("Peek", **fields).job
        except grpc.RpcError as error:
            self.assertEqual(error.code(), grpc.StatusCode.NOT_FOUND, error)
            return None

    def await_child(self, parent: int, step: str) -> Any:
        return self.eventually(lambda: self.find(key=self.key(parent, step)))

    def await_no_child(self, parent: int, *steps: str) -> None:
        self.eventually(lambda: not any(self.find(key=self.key(parent, one)) for one in steps))

    def await_open_children(self, parent: int, count: int) -> None:
        self.eventually(lambda: self.peek(parent).open_children == count)

    def take_children(self, count: int = 1) -> list[Any]:
        self.arrived(count)
        return self.reserve(count, queues=[self.target])

    def finish(self, parent: int, step: str, result: bytes = b"") -> None:
        self.await_child(parent, step)
        self.call("FinishJob", key=self.key(parent, step), result={"value": result})

    def steps(self, job_id: int, **fields: Any) -> list[Any]:
        rows: list[Any] = []
        while True:
            page = self.call("ListSteps", job_id=job_id, offset=len(rows), **fields)
            rows += page.steps
            if len(rows) >= page.step_count:
                return rows
            self.assertTrue(page.steps)

    def ends(self, job_id: int) -> dict[str, Any]:
        """The END rows by name. Checks that no step has two."""
        rows = [row for row in self.steps(job_id) if row.kind == v1.STEP_KIND_END]
        self.assertEqual(len({row.name for row in rows}), len(rows), rows[:10])
        return {row.name: row for row in rows}

    def resumed(self, parent: int, **outcomes: int) -> Any:
        """Reserves the parent, whose children must have these outcomes if any are given."""
        (job,) = self.reserve()
        self.assertEqual((job.id, job.open_children), (parent, 0))
        if outcomes:
            self.assertEqual({name: row.outcome for name, row in self.ends(parent).items()},
                             outcomes)
        return job

    def assert_suspended(self, parent: int, children: int) -> None:
        job = self.peek(parent)
        self.assertEqual((job.state, job.HasField("suspend_time"), job.open_children),
                         (v1.JOB_STATE_DELAYED, True, children))

    def drain(self) -> None:
        """Sends a child and its result after all that is in transit between the two queues."""
        parent = self.parent("last")
        self.finish(parent, "last")
        self.eventually(lambda: self.peek(parent).state == v1.JOB_STATE_READY)
        self.assert_done(self.call("DeleteJobs", job_ids=[parent]).results, 1)


class Children(ChildContract):
    @promise("COMPLETE_MODE_SUSPEND", "The job waits until all `children` have ended")
    @promise("Job.open_children", "Its children that have not ended yet.")
    @promise("Job.suspend_time", "It is DELAYED until wake_time, or else for 20 years.")
    @promise("QueueCounts.suspended", "Those among the delayed jobs that wait for their children.")
    @promise("Step.child_id", "With END: the child's id.")
    def test_a_parent_becomes_ready_with_its_last_child_and_no_earlier(self) -> None:
        parent = self.parent("a", "b", "c")
        job = self.peek(parent)
        self.assertEqual(job.ready_time.seconds - job.suspend_time.seconds, 7300 * 86_400)
        children = self.take_children(3)
        for left, child in zip((3, 2, 1), reversed(children), strict=True):
            self.await_open_children(parent, left)
            self.assert_suspended(parent, left)
            self.assertEqual((self.counts().delayed, self.counts().suspended), (1, 1))
            self.reserve_none()
            self.settle("Delete", child.lease,
                        results=[{"value": child.body * 2, "format": v1.RESULT_FORMAT_TEXT}])
        job = self.resumed(parent, a=DONE, b=DONE, c=DONE)
        self.assertEqual((job.step_count, job.HasField("suspend_time"), self.counts().suspended),
                         (6, False, 0))
        self.assertEqual(
            {name: (row.child_id, row.result.value, row.result.format)
             for name, row in self.ends(parent).items()},
            {one.step: (one.id, one.body * 2, v1.RESULT_FORMAT_TEXT) for one in children})
        self.settle("Delete", job.lease)
        for queue in self.queue, self.target:
            self.assertEqual(self.call("GetQueue", name=queue).counts.bytes, 0)

    @promise("Child.job", "It inherits nothing.")
    @promise("Child.digest", "Kept as Step.digest.")
    @promise("Job.parent_id", "The job that waits for this child.")
    @promise("Job.step", "Empty: it is no child, or JOB_VIEW_BASIC.")
    @promise("Job.keeps_record", "A hand-out also sets it for a child")
    def test_a_child_has_its_own_fields_and_knows_its_parent(self) -> None:
        parent = self.parent(self.child("ä b", attributes={"k": "v"}) | {"digest": "d"}, group="g")
        (child,) = self.take_children()
        self.assertEqual(
            (child.parent_id, child.step, child.keeps_record, child.attributes, child.group,
             child.priority, child.dedup_key, child.batch),
            (parent, "ä b", True, {"k": "v"}, "", 1024, "", ""))
        basic = self.find(job_id=child.id, view=v1.JOB_VIEW_BASIC)
        self.assertEqual((basic.parent_id, basic.step), (parent, ""))
        (call,) = self.steps(parent)
        self.assertEqual((call.kind, call.name, call.queue, call.digest, call.HasField("time")),
                         (v1.STEP_KIND_CALL, "ä b", self.target, "d", True))

    @promise("COMPLETE_MODE_SUSPEND", "It keeps its place, and its attempts, failures and losses "
             "start again at 0.")
    def test_a_parent_holds_nothing_and_keeps_its_place(self) -> None:
        self.set_queue(max_reserved=1)
        self.settle("Release", self.running().lease, mode=v1.RELEASE_MODE_FAIL, delay=span(0))
        (job,) = self.reserve()
        self.assertEqual((job.attempts, job.failures), (2, 1))
        self.suspend(job, "a")
        self.assert_item(self.call("Touch", leases=[job.lease]).results[0],
                         "FAILED_PRECONDITION", "LEASE_INVALID")
        self.settle("Delete", self.running().lease)
        self.enqueue(priority=0)
        self.finish(job.id, "a")
        self.eventually(lambda: self.counts().ready == 2)
        again = self.resumed(job.id)
        self.assertEqual((again.attempts, again.failures), (1, 0))
        self.assertGreater(again.lease.token, job.lease.token)

    @promise("Complete", "Idempotency: with a request_id. Without one, a repeat returns an item "
             "error and enqueues nothing.")
    def test_a_repeated_suspension_adds_each_child_once(self) -> None:
        job = self.running()
        request = {"lease": job.lease, "mode": SUSPEND, "children": [self.child("a")]}
        self.assertFalse(self.call("Complete", request_id=self.queue, **request).replayed)
        self.finish(job.id, "a")
        self.resumed(job.id, a=DONE)
        again = self.call("Complete", request_id=self.queue, **request)
        self.assertTrue(again.replayed)
        self.assert_done(again.results, 1)
        self.assert_item(self.suspend(job, "b"), "FAILED_PRECONDITION", "LEASE_INVALID")
        self.drain()
        self.arrived(0)
        self.assertEqual(len(self.steps(job.id)), 2)

    @promise("CompleteRequest.seen_steps", "If the job has another number, nothing is added and "
             "the job becomes ready")
    def test_a_stale_suspension_adds_nothing(self) -> None:
        job = self.running()
        self.call("AddSteps", lease=job.lease, steps=[value("v")])
        for seen in 0, 2:
            self.assert_done([self.suspend(job, "a", steps=[value("w")], seen_steps=seen)], 1)
            job = self.resumed(job.id)
            self.assertEqual(job.step_count, 1)
        self.suspend(job, "b", steps=[value("w")])
        self.assertEqual([row.name for row in self.steps(job.id)], ["v", "w", "b"])
        self.drain()
        self.assertEqual([child.step for child in self.arrived(1)], ["b"])

    @promise("Child.resend", "no CALL is stored. The child is added only if it is not in its queue")
    @promise("Kick", "Suspended jobs are skipped; KickJobs makes them ready.")
    def test_a_kicked_parent_resends_its_children_without_doubling_them(self) -> None:
        parent = self.parent("a", "b")
        first = self.arrived(2)
        (sleeper,) = self.enqueue(delay=span(3650 * 86_400))
        delayed = {"queue": self.queue, "from": v1.KICK_FROM_DELAYED}
        self.assertEqual(self.call("Kick", max_jobs=9, **delayed).kicked_jobs, 1)
        self.assertEqual(self.call("Kick", max_jobs=5000, **delayed).kicked_jobs, 0)
        self.assertEqual(self.reserve()[0].id, sleeper)
        self.assert_done(self.call("KickJobs", job_ids=[parent]).results, 1)
        (job,) = self.reserve()
        self.assertEqual((job.open_children, self.counts().suspended), (2, 0))
        self.suspend(job, *(self.child(step) | {"resend": True} for step in "ab"), "c")
        self.assert_suspended(parent, 3)
        self.assertEqual([row.name for row in self.steps(parent)], ["a", "b", "c"])
        self.drain()
        self.assertEqual(self.arrived(3)[:2], first)
        for step in "abc":
            self.finish(parent, step)
        self.resumed(parent, a=DONE, b=DONE, c=DONE)

    @promise("CompleteRequest.seen_steps", "so that a worker reads the rest")
    def test_a_result_that_arrives_during_a_replay_is_not_missed(self) -> None:
        parent = self.parent("a")
        self.call("KickJobs", job_ids=[parent])
        (job,) = self.reserve()
        self.finish(parent, "a")
        self.eventually(lambda: self.ends(parent))
        self.suspend(job, self.child("a") | {"resend": True})
        self.resumed(parent, a=DONE)
        self.drain()
        self.arrived(0)

    @promise("JOB_OUTCOME_FAILED", "has ended where another job would have been buried")
    @promise("Step.failure", "its newest failure")
    def test_a_child_fails_instead_of_being_buried_or_becoming_a_dead_letter(self) -> None:
        self.set_target(retry_policy={"max_attempts": 2}, dead_letter_queue=f"{self.queue}.dead",
                        keep_finished=span(LONG_S))
        parent = self.parent("buried", "failed", "late")
        buried, failed, late = self.take_children(3)
        self.settle("Bury", buried.lease, failure={"type": "T", "message": "m", "stack": "s"})
        self.settle("Release", failed.lease, late.lease, mode=v1.RELEASE_MODE_FAIL,
                    failure={"message": "first"})
        failed, late = self.take_children(2)
        self.settle("Release", failed.lease, mode=v1.RELEASE_MODE_FAIL, failure={"message": "last"})
        self.settle("Touch", late.lease, lease=span(0.1))
        self.resumed(parent, buried=FAILED, failed=FAILED, late=FAILED)
        ends = self.ends(parent)
        cause = ends["buried"].failure
        self.assertEqual((cause.type, cause.message, cause.stack, ends["failed"].failure.message),
                         ("T", "m", "s", "last"))
        self.assertEqual(self.call("WaitForJob", job_id=buried.id, wait=span(30)).job.end.outcome,
                         FAILED)
        self.arrived(3, state=v1.JOB_STATE_FINISHED)
        self.arrived(0, state=v1.JOB_STATE_BURIED)
        self.arrived(0, f"{self.queue}.dead")

    @promise("JOB_OUTCOME_FAILED", "It is a child")
    @promise("JobFilter.suspended", "True: the job has a Job.suspend_time.")
    def test_filters_find_suspended_jobs_and_failed_children(self) -> None:
        self.enqueue(delay=span(LONG_S))
        parent = self.parent(*(self.child(step, keep_finished=span(LONG_S)) for step in "ab"))
        self.assertEqual(self.listed(v1.JOB_STATE_DELAYED, filter={"suspended": True}), [parent])
        self.assert_invalid("filter.suspended", "ListJobs", queue=self.queue,
                            state=v1.JOB_STATE_READY, filter={"suspended": True})
        done, failed = self.take_children(2)
        self.settle("Delete", done.lease)
        self.settle("Bury", failed.lease)
        self.arrived(2, state=v1.JOB_STATE_FINISHED)
        found = self.call("ListJobs", queue=self.target, state=v1.JOB_STATE_FINISHED,
                          filter={"outcome": FAILED}).jobs
        self.assertEqual([job.id for job in found], [failed.id])

    @promise("Child.wait_on_failure", "it stays buried and the parent goes on waiting")
    def test_a_waiting_child_stays_buried_until_it_is_kicked_or_cancelled(self) -> None:
        self.set_target(retry_policy={"max_attempts": 1}, dead_letter_queue=f"{self.queue}.dead")
        parent = self.parent(*(self.child(step) | {"wait_on_failure": True} for step in "ab"))
        kicked, cancelled = self.take_children(2)
        self.settle("Release", kicked.lease, cancelled.lease, mode=v1.RELEASE_MODE_FAIL)
        self.drain()
        self.assert_suspended(parent, 2)
        self.assertEqual(self.await_child(parent, "a").state, v1.JOB_STATE_BURIED)
        self.call("KickJobs", job_ids=[kicked.id])
        self.settle("Delete", self.take_children()[0].lease)
        self.call("DeleteJobs", key=self.key(parent, "b"))
        self.resumed(parent, a=DONE, b=CANCELLED)

    @promise("WorkResult.value", "the job is done, and its result is LOST")
    @promise("Step.result", "Unset: there is none.")
    def test_the_largest_result_arrives_and_a_larger_one_is_lost(self) -> None:
        parent = self.parent("fits", "large", "none")
        fits, large, none = self.take_children(3)
        self.complete(follow_up(f"{self.queue}.next"), lease=fits.lease,
                      result={"value": b"x" * RESULT_BYTES_MAX})
        self.settle("Delete", large.lease, results=[{"value": b"x" * (RESULT_BYTES_MAX + 1)}])
        self.settle("Delete", none.lease)
        self.resumed(parent, fits=DONE, large=DONE, none=DONE)
        ends = self.ends(parent)
        self.assertEqual((len(ends["fits"].result.value), ends["large"].result.format,
                          ends["none"].HasField("result")),
                         (RESULT_BYTES_MAX, v1.RESULT_FORMAT_LOST, False))
        self.assertEqual(self.arrived(1, f"{self.queue}.next")[0].parent_id, 0)

    @promise("CompleteRequest", "a settlement in Work")
    def test_a_stream_suspends_a_job_and_gets_it_again(self) -> None:
        (parent,) = self.enqueue()
        subscribe = {"queues": [self.queue, self.target], "max_held_jobs": 1, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            job = stream.until_parts("jobs", 1)[0]
            stream.send(v1.WorkRequest(settlements=[{"sequence": 1, "complete_job": {
                "lease": job.lease, "mode": SUSPEND, "children": [self.child("a")]}}]))
            child = stream.until_parts("jobs", 2)[1]
            self.assertEqual((child.parent_id, child.step, child.keeps_record), (parent, "a", True))
            stream.send(v1.WorkRequest(settlements=[{"sequence": 2, "delete_jobs": {
                "leases": [child.lease], "results": [{"value": b"r"}]}}]))
            job = stream.until_parts("jobs", 3)[2]
            self.assertEqual((job.id, job.step_count, self.ends(parent)["a"].result.value),
                             (parent, 2, b"r"))

    @promise("FinishJob", "NOT_FOUND with JOB_NOT_FOUND, also if a child has not arrived yet")
    @promise("FinishJob", "Idempotency: with a request_id. Without one, a repeat returns")
    @promise("FinishJobRequest.result", "Goes to the job's parent and its record.")
    @promise("FinishJobResponse.job_id", "The job that is now done.")
    @promise("JobKey.parent_id", "names a child of this job, for as long as the child is in")
    def test_an_approval_is_answered_once(self) -> None:
        job = self.running()
        key = self.key(job.id, "boss")
        request = {"key": key, "result": {"value": b"yes"}}
        self.assert_refused(self.refusal("FinishJob", **request), "NOT_FOUND", "JOB_NOT_FOUND")
        self.suspend(job, self.child("boss", keep_finished=span(LONG_S)))
        child = self.await_child(job.id, "boss")
        self.assertEqual(self.call("WaitForJob", key=key).job.id, child.id)
        for wrong in self.key(job.id + 1, "boss"), self.key(job.id, "bos"):
            self.assert_refused(self.refusal("FinishJob", key=wrong), "NOT_FOUND", "JOB_NOT_FOUND")
        for replayed in False, True:
            answer = self.call("FinishJob", request_id=self.queue, **request)
            self.assertEqual((answer.job_id, answer.replayed), (child.id, replayed))
        self.assert_refused(self.refusal("FinishJob", **request), "NOT_FOUND", "JOB_NOT_FOUND")
        self.resumed(job.id, boss=DONE)
        record = self.eventually(lambda: self.find(job_id=child.id, with_finished=True))
        self.assertEqual((self.ends(job.id)["boss"].result.value, record.end.result.value,
                          record.end.outcome, record.parent_id), (b"yes", b"yes", DONE, job.id))
        self.assertIsNone(self.find(key=key))

    @promise("FinishJob", "Finishes a job as done without a lease")
    @promise("FinishJob", "FAILED_PRECONDITION with JOB_RESERVED")
    @promise("FinishJobRequest.result", "At most 256 KiB.")
    def test_any_job_without_a_lease_can_be_finished(self) -> None:
        kept = {"keep_finished": span(LONG_S)}
        parent, held = self.parent("a", **kept), self.running()
        self.await_child(parent, "a")
        self.assert_refused(self.refusal("FinishJob", job_id=held.id),
                            "FAILED_PRECONDITION", "JOB_RESERVED")
        self.assert_invalid("result.value", "FinishJob", job_id=parent,
                            result={"value": b"x" * (RESULT_BYTES_MAX + 1)})
        self.assert_invalid("job_id", "FinishJob")
        self.assert_invalid("key", "FinishJob", job_id=parent, key=self.key(parent, "a"))
        self.assert_invalid("key.step", "FinishJob", key=self.key(parent, ""))
        for job_id in (parent, *self.enqueue(**kept), *self.bury(1, **kept),
                       *self.enqueue(delay=span(LONG_S), **kept)):
            answer = self.call("FinishJob", job_id=job_id,
                               result={"value": b"x" * RESULT_BYTES_MAX})
            end = self.call("WaitForJob", job_id=job_id, wait=span(30)).job.end
            self.assertEqual((answer.job_id, end.outcome, len(end.result.value)),
                             (job_id, DONE, RESULT_BYTES_MAX))
        self.await_no_child(parent, "a")

    @promise("JobKey.parent_id", "In place of dedup_key")
    def test_a_users_key_cannot_pass_for_that_of_a_child(self) -> None:
        for method, fields in (("Enqueue", {"queue": self.target, "jobs": [{"dedup_key": "@key"}]}),
                               ("FinishJob", {"key": {"queue": self.target, "dedup_key": "@key"}})):
            request = getattr(v1, method + "Request")(**fields).SerializeToString()
            with self.assertRaises(grpc.RpcError) as caught:
                self.nodes.raw_method(method)(request.replace(b"@key", b"\xffkey"), timeout=60)
            self.assert_refused(Refusal.of_call(caught.exception), "INVALID_ARGUMENT",
                                "INVALID_FIELD")
        self.assert_invalid("key.dedup_key", "Peek", key=self.key(1, "a") | {"dedup_key": "k"})


class FarChildren(Children):
    is_far = True
