"""Children together with cancels, purges, ttls, groups, dedup keys, moves, caps and batches."""

from typing import Any

from tests.api.contract import child_promises
from tests.api.contract.child_promises import CANCELLED, DONE, EXPIRED, FAILED, value
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.stubs import v1

OUTCOMES = ("Step.outcome", "DONE, FAILED, EXPIRED, or CANCELLED, which includes a purge")
OWNED = ("Child", "A job that another job adds and waits for.")


class Crossings(child_promises.ChildContract):
    def family(self, **spec: Any) -> int:
        """A parent with a suspended child, which has a ready and a reserved child."""
        parent = self.parent("middle", **spec)
        self.suspend(self.take_children()[0], "reserved", "ready")
        self.arrived(2)
        self.reserve(queues=[self.target])
        return parent

    def await_empty_target(self) -> None:
        def is_empty() -> bool:
            counts = self.call("GetQueue", name=self.target).counts
            return not (counts.ready or counts.delayed or counts.reserved or counts.buried
                        or counts.suspended or counts.bytes)

        self.eventually(is_empty)

    @promise(*OWNED)
    def test_every_end_of_a_parent_cancels_its_descendants(self) -> None:
        def kick_and_delete(parent: int) -> None:
            self.call("KickJobs", job_ids=[parent])
            self.settle("Delete", self.reserve()[0].lease)

        for end in (lambda parent: self.call("DeleteJobs", job_ids=[parent]), kick_and_delete,
                    lambda _: self.call("PurgeQueue", queue=self.queue, accept="purge_removes_more",
                                        states=[v1.JOB_STATE_DELAYED]),
                    lambda _: self.call("DeleteQueue", name=self.queue)):
            parent = self.family()
            end(parent)
            self.await_empty_target()
            self.assert_refused(self.refusal("ListSteps", job_id=parent), "NOT_FOUND",
                                "JOB_NOT_FOUND")
            self.settle("Delete", self.running().lease)
            self.assertEqual((self.counts().suspended, self.counts().bytes), (0, 0))

    @promise(*OWNED)
    def test_a_cancel_does_not_overtake_its_child(self) -> None:
        for _ in range(10):
            self.call("DeleteJobs", job_ids=[self.parent(*map(str, range(100)))])
        self.drain()
        self.await_empty_target()

    @promise("ListSteps", "Lists the steps of a job or of its record")
    def test_a_cancelled_parents_record_keeps_its_steps(self) -> None:
        parent = self.parent("a", "b")
        self.finish(parent, "a")
        self.eventually(lambda: self.ends(parent))
        self.call("DeleteJobs", job_ids=[parent], keep_finished=span(LONG_S))
        record = self.find(job_id=parent, with_finished=True)
        self.assertEqual((record.end.outcome, record.HasField("suspend_time")), (CANCELLED, False))
        self.await_empty_target()
        self.assertEqual([row.name for row in self.steps(parent)], ["a", "b", "a"])
        self.settle("Delete", self.running().lease)
        copy = self.peek(self.call("RerunJob", job_id=parent).job_id)
        self.assertEqual((copy.step_count, copy.open_children), (0, 0))

    @promise(*OUTCOMES)
    def test_every_removal_of_a_child_reaches_its_parent(self) -> None:
        for remove in (
                lambda ids: self.call("DeleteJobs", job_ids=ids, cancel_reserved=True),
                lambda _: self.call("PurgeQueue", queue=self.target),
                lambda _: self.call("DeleteQueue", name=self.target)):
            parent = self.parent(self.child("buried") | {"wait_on_failure": True}, "held", "ready",
                                 self.child("delayed", delay=span(LONG_S)))
            ids = [self.await_child(parent, step).id
                   for step in ("buried", "held", "ready", "delayed")]
            self.settle("Bury", self.reserve(2, queues=[self.target])[0].lease)
            remove(ids)
            self.resumed(parent, buried=CANCELLED, held=CANCELLED, ready=CANCELLED,
                         delayed=CANCELLED)

    @promise(*OUTCOMES)
    def test_a_removed_child_cancels_its_own_children(self) -> None:
        parent = self.family()
        self.call("PurgeQueue", queue=self.target, states=[v1.JOB_STATE_DELAYED],
                  accept="purge_removes_more")
        self.resumed(parent, middle=CANCELLED)
        self.await_empty_target()

    @promise("Job.cancel_requested", "cancelled under CANCEL_MODE_WAIT, and ends with its lease")
    def test_a_running_child_obeys_its_queues_cancel_mode_and_cannot_suspend(self) -> None:
        self.set_target(cancel_mode=v1.CANCEL_MODE_WAIT)
        parent = self.parent("a")
        (child,) = self.take_children()
        self.call("DeleteJobs", job_ids=[parent])
        self.eventually(lambda: self.peek(child.id).cancel_requested)
        self.suspend(child, "b")
        self.drain()
        self.await_empty_target()

    @promise(*OUTCOMES)
    def test_a_child_expires_even_while_it_is_suspended(self) -> None:
        parent = self.parent(self.child("waits", ttl=span(4)))
        self.assert_done([self.suspend(self.take_children()[0], "below")], 1)
        self.suspend(self.resumed(parent, waits=EXPIRED),
                     self.child("idle", ttl=span(0.2)) | {"wait_on_failure": True})
        self.resumed(parent, waits=EXPIRED, idle=EXPIRED)
        self.await_empty_target()

    @promise(*OWNED)
    def test_an_expired_root_follows_its_queues_action(self) -> None:
        parent = self.parent("a", ttl=span(3))
        self.eventually(lambda: self.peek(parent).state == v1.JOB_STATE_BURIED)
        self.assertEqual(self.counts().suspended, 0)
        self.finish(parent, "a")
        self.eventually(lambda: self.ends(parent))
        self.assertEqual(self.peek(parent).state, v1.JOB_STATE_BURIED)
        self.call("KickJobs", job_ids=[parent])
        self.resumed(parent, a=DONE)
        self.set_queue(expiry_action=v1.EXPIRY_ACTION_DELETE)
        parent = self.parent("b", ttl=span(3))
        self.eventually(lambda: self.find(job_id=parent) is None)
        self.await_empty_target()

    @promise("CHILD_WOULD_DEADLOCK", "Nothing was added, and the job is buried.")
    def test_a_parent_holds_its_ordered_group_and_has_no_child_in_it(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT)
        parent = self.parent(self.child("a", group="g"), group="g")
        (behind,) = self.enqueue(group="g", priority=0)
        self.reserve_none()
        self.finish(parent, "a")
        own = {"queue": self.queue}
        self.suspend(self.resumed(parent), self.child("other", group="h") | own)
        self.settle("Delete", self.reserve()[0].lease)
        refused = self.suspend(self.resumed(parent), "b", self.child("c", group="g") | own)
        self.assert_item(refused, "FAILED_PRECONDITION", "CHILD_WOULD_DEADLOCK")
        job = self.peek(parent)
        self.assertEqual((job.state, job.step_count, job.failure_records[-1].type),
                         (v1.JOB_STATE_BURIED, 4, "ChildWouldDeadlock"))
        self.assertEqual(self.reserve()[0].id, behind)
        self.drain()
        self.arrived(0)

    @promise("JOB_OUTCOME_FAILED", "where another job would have been buried")
    def test_a_failed_child_stays_buried_only_if_it_stops_its_group(self) -> None:
        self.set_target(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_STOP)
        parent = self.parent(self.child("grouped", group="g"), "plain")
        self.settle("Bury", *(child.lease for child in self.take_children(2)))
        self.drain()
        self.assert_suspended(parent, 1)
        self.finish(parent, "grouped")
        self.resumed(parent, grouped=DONE, plain=FAILED)

    @promise(*OWNED)
    def test_a_roots_key_lasts_for_the_workflow_and_never_replaces_it(self) -> None:
        key: dict[str, Any] = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE}

        def repeat() -> None:
            for on_repeat in v1.ON_REPEAT_KEEP, v1.ON_REPEAT_REPLACE:
                self.assertEqual(self.enqueue(b"new", on_repeat=on_repeat, **key), [parent])

        parent = self.parent("a", **key)
        repeat()
        self.assert_suspended(parent, 1)
        self.finish(parent, "a")
        self.eventually(lambda: self.counts().ready)
        repeat()
        job = self.resumed(parent, a=DONE)
        self.assertEqual(job.body, b"x")
        self.settle("Delete", job.lease)
        self.assertNotEqual(self.enqueue(**key), [parent])

    @promise(*OWNED)
    def test_moves_and_dead_letters_leave_a_workflow_in_place(self) -> None:
        elsewhere = f"{self.queue}.elsewhere"
        self.set_queue(dead_letter_queue=elsewhere, retry_policy={"max_attempts": 1})
        parent = self.parent("a")
        self.await_child(parent, "a")
        failed = self.running()
        self.complete(lease=failed.lease, mode=v1.COMPLETE_MODE_FAIL, steps=[value("v")])
        for queue, state in (self.queue, "delayed"), (self.queue, "buried"), (self.target, "ready"):
            task = self.nodes[0].ask("jobs", "move", "--queue", queue, "--state", state,
                                     "--to", elsewhere)
            self.assertEqual((task["changed_jobs"], task["skipped_jobs"]), (0, 1), state)
        self.assertEqual(self.peek(failed.id).state, v1.JOB_STATE_BURIED)
        self.finish(parent, "a")
        self.resumed(parent, a=DONE)
        self.arrived(0, elsewhere)

    @promise("Child", "A full queue does not refuse it.")
    def test_full_queues_stop_neither_children_nor_results(self) -> None:
        self.set_target(max_jobs=1, max_bytes=1)
        parent = self.parent("a", "b", "c")
        self.set_queue(max_jobs=1, max_bytes=1)
        children = self.take_children(3)
        self.assertEqual(self.call("GetQueue", name=self.target).counts.reserved, 3)
        self.settle("Delete", *(child.lease for child in children),
                    results=[{"value": b"x" * 1000}] * 3)
        job = self.resumed(parent, a=DONE, b=DONE, c=DONE)
        self.assertGreater(self.counts().bytes, 3000)
        self.assert_done([self.suspend(job, "d", steps=[value("v")])], 1)
        self.await_child(parent, "d")

    @promise(*OWNED)
    def test_a_parent_holds_no_slot_and_resumes_only_as_its_queue_allows(self) -> None:
        def assert_parent_waits() -> None:
            self.eventually(lambda: self.counts().ready == 1)
            self.assertFalse(self.call("Reserve", queues=[self.queue]).jobs)

        self.set_queue(max_reserved=1, max_rate={"jobs": 1, "period": span(86400), "burst": 3})
        parent = self.parent("a")
        other = self.running()
        self.finish(parent, "a")
        assert_parent_waits()
        self.settle("Release", other.lease, delay=span(LONG_S), hold_queue=span(LONG_S))
        assert_parent_waits()
        self.call("PauseQueue", queue=self.queue)
        assert_parent_waits()
        self.call("ResumeQueue", queue=self.queue)
        self.suspend(self.resumed(parent, a=DONE), "b")
        self.finish(parent, "b")
        assert_parent_waits()  # Each run has spent a token of the rate.

    @promise(*OWNED)
    def test_a_batch_waits_for_a_suspended_job_and_its_cancel_reaches_the_children(self) -> None:
        self.call("Enqueue", queue=self.queue, jobs=[{}], batch={"name": "b", "close": True})
        (job,) = self.reserve()
        self.suspend(job, "a")
        self.assertEqual(self.await_child(job.id, "a").batch, "")
        self.assertEqual(self.call("GetBatch", queue=self.queue, name="b").pending, 1)
        self.call("CancelBatch", queue=self.queue, name="b")
        self.await_empty_target()
        self.assertEqual(self.call("GetBatch", queue=self.queue, name="b").cancelled, 1)

    @promise("TOO_MANY_STEPS", "a child would be more than 15 levels below its root")
    def test_a_failure_climbs_from_the_deepest_level(self) -> None:
        root = self.parent("down")
        for _ in range(14):
            self.assert_done([self.suspend(self.take_children()[0], "down")], 1)
        self.assert_item(self.suspend(self.take_children()[0], "down"), "FAILED_PRECONDITION",
                         "TOO_MANY_STEPS")
        for _ in range(14):
            (job,) = self.take_children()
            cause = self.ends(job.id)["down"].failure
            self.settle("Bury", job.lease, failure=cause)
        self.resumed(root, down=FAILED)
        self.assertEqual(self.ends(root)["down"].failure.type, "TooManySteps")

    @promise("CompleteRequest.children", "0..1000, with distinct steps.")
    def test_a_thousand_children_each_end_once(self) -> None:
        job, names = self.running(), [f"m[{index}]" for index in range(1000)]
        self.assert_invalid("children", "Complete", lease=job.lease, mode=v1.COMPLETE_MODE_SUSPEND,
                            children=[self.child(name) for name in (*names, "more")])
        self.suspend(job, *names)
        children = self.take_children(1000)
        self.settle("Delete", *(child.lease for child in children),
                    results=[{"value": child.body} for child in children])
        self.resumed(job.id)
        results = {name: row.result.value.decode() for name, row in self.ends(job.id).items()}
        self.assertEqual(results, {name: name for name in names})


class FarCrossings(Crossings):
    is_far = True
