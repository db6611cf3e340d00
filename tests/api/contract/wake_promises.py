"""Suspensions that end at their first event, and the workers that may run such jobs."""

import time
from typing import Any

from tests.api.contract import child_promises
from tests.api.contract.child_promises import CANCELLED, SUSPEND, value
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

ERROR = {"kind": v1.STEP_KIND_ERROR, "name": "e", "failure": {"type": "Declined"}}


def timer(name: str, **fields: Any) -> dict[str, Any]:
    return {"kind": v1.STEP_KIND_TIMER, "name": name, **fields}


class Wakes(child_promises.ChildContract):
    is_far = True

    def woken(self, *others: str) -> Any:
        (job,) = self.call("Reserve", queues=[self.queue, *others], wait=span(20),
                           lease=span(LONG_S), knows_waits=True).jobs
        return job

    def work(self, **fields: Any) -> Stream:
        subscribe = {"queues": [self.queue], "max_held_jobs": 3, "lease": span(LONG_S), **fields}
        return Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe))

    @promise("Wait.wake_after", "this many END or MESSAGE rows have arrived beyond seen_steps")
    @promise("CompleteRequest.wait", "everything is added even if the job has more rows")
    @promise("CompleteRequest.cancel", "Each stays open until its END arrives.")
    def test_the_first_end_wakes_and_a_stale_wait_still_adds_its_children(self) -> None:
        job = self.running()
        self.suspend(job, "a", "b", "c", wait={"wake_after": 1})
        self.finish(job.id, "a")
        job = self.woken()
        self.assertEqual((job.open_children, job.resend_children), (2, False))
        self.finish(job.id, "b")
        self.await_open_children(job.id, 1)
        self.suspend(job, "d", wait={"open_children": 2, "wake_after": 2},
                     cancel=[{"step": "c", "queue": self.target}])
        self.assertEqual(self.woken().open_children, 1)
        last = self.steps(job.id)[-1]
        self.assertEqual((last.name, last.outcome), ("c", CANCELLED))
        self.await_child(job.id, "d")

    @promise("Wait.wake_at_micros", "Wakes the job at this Step.due_micros")
    @promise("Step.due_time", "A worker may set it instead of `delay`")
    @promise("CompleteRequest.progress", "replaces the job's progress")
    def test_timers_run_beside_each_other_in_log_time(self) -> None:
        job, late = self.running(), int(time.time()) + 3600
        self.suspend(job, wait={}, progress={"text": "unpaid"}, steps=[
            timer("late", due_time={"seconds": late}), timer("soon", delay=span(0.2))])
        job, rows = self.woken(), self.steps(job.id)
        self.assertEqual(rows[1].due_micros, rows[1].log_micros + 200_000)
        self.assertTrue(rows[1].due_micros <= job.log_micros < rows[0].due_micros)
        self.assertGreaterEqual(self.call("ListSteps", job_id=job.id).log_micros, job.log_micros)
        self.suspend(job, wait={"wake_at_micros": rows[0].due_micros})
        job = self.peek(job.id)
        self.assertEqual((job.progress.text, self.counts().suspended), ("unpaid", 1))
        self.assertAlmostEqual(job.wake_time.seconds, late, delta=30)

    @promise("AddStepsRequest.children", "New children, which start while the job runs.")
    @promise("AddStepsResponse.step_count", "others have arrived before its own")
    def test_a_child_can_end_while_its_parent_runs(self) -> None:
        job = self.running()
        start = {"lease": job.lease, "children": [self.child("a")], "request_id": self.queue}
        self.assertEqual(self.call("AddSteps", **start).step_count, 1)
        self.finish(job.id, "a")
        self.await_open_children(job.id, 0)
        self.assertEqual(self.call("AddSteps", **start).step_count, 1)
        self.assertEqual(self.call("AddSteps", lease=job.lease, steps=[value("b")]).step_count, 3)

    @promise("Job.needs_waits", "it is handed out only to workers that set it")
    @promise("Job.set_aside", "it is DELAYED until one with knows_waits asks")
    def test_an_older_worker_passes_a_job_with_newer_rows(self) -> None:
        job = self.running()
        self.suspend(job, steps=[ERROR])
        self.enqueue(b"plain")
        with self.work() as old:
            (plain,) = old.until_parts("jobs", 1)
            aside = self.peek(job.id)
            self.assertEqual((plain.body, plain.allows_waits), (b"plain", False))
            self.assertEqual((aside.set_aside, aside.HasField("ready_time"),
                              self.counts().set_aside), (True, False, 1))
            job = self.woken(self.target)
            self.assertEqual((job.attempts, job.allows_waits), (1, True))
            with self.work(knows_waits=True) as new:
                for count in range(1, 6):
                    self.suspend(job)
                    job = new.until_parts("jobs", count)[-1]
            self.assertEqual((len(old.parts("jobs")), job.steps[0].failure.type), (1, "Declined"))

    @promise("Job.steps_offset", "The number of rows before `steps`.")
    @promise("Job.allows_waits", "Always set in Reserve and Work with knows_waits")
    def test_a_long_workflow_comes_with_its_last_rows(self) -> None:
        self.suspend(self.running(), steps=[value(str(n)) for n in range(500)])
        self.enqueue(b"plain")
        with self.work(knows_waits=True) as stream:
            job, plain = stream.until_parts("jobs", 2)
        self.assertEqual((job.steps_offset, [int(row.name) for row in job.steps]),
                         (492, list(range(492, 500))))
        self.assertEqual((job.needs_waits, plain.allows_waits), (False, True))

    @promise("KickResponse.skipped_sleeping", "because they sleep or wait for a timer")
    @promise("Job.resend_children", "it was kicked with open children")
    def test_only_a_kick_by_id_wakes_a_job_before_its_timer(self) -> None:
        job = self.running()
        self.suspend(job, "a", wait={}, steps=[timer("t", delay=span(LONG_S))])
        delayed = {"queue": self.queue, "from": v1.KICK_FROM_DELAYED}
        kick = self.call("Kick", max_jobs=9, include_sleeping=True, **delayed)
        self.assertEqual((kick.kicked_jobs, kick.skipped_sleeping), (0, 1))
        self.call("KickJobs", job_ids=[job.id])
        job = self.woken()
        self.assertTrue(job.resend_children)
        self.suspend(job, "b", self.child("a") | {"resend": True}, wait={"open_children": 1})
        job = self.peek(job.id)
        self.assertEqual((job.open_children, job.step_count, job.resend_children), (2, 3, False))

    @promise("CompleteRequest.wait", "Only with SUSPEND, and not with `delay`.")
    @promise("Wait.open_children", "With the new children, more than 1000 get TOO_MANY_STEPS.")
    def test_a_wait_has_bounds(self) -> None:
        job, again = self.running(), self.child("a") | {"resend": True}
        wrong: dict[str, dict[str, Any]] = {
            "wait": {"mode": v1.COMPLETE_MODE_FAIL},
            "progress": {"mode": v1.COMPLETE_MODE_FAIL, "wait": None, "progress": {"text": "x"}},
            "delay": {"delay": span(1)},
            "cancel": {"wait": None, "cancel": [{"step": "a", "queue": "q"}]},
            "cancel[0].queue": {"cancel": [{"step": "a"}]},
            "children[0].resend": {"children": [again]},
            "wait.open_children": {"wait": {"open_children": 1001}},
            "wait.wake_after": {"wait": {"wake_after": 20_001}},
            "steps[0].due_time": {"steps": [timer("t", due_time={"seconds": 2**35})]}}
        for field, fields in wrong.items():
            self.assert_invalid(field, "Complete", lease=job.lease,
                                **{"mode": SUSPEND, "wait": {}, **fields})
        self.assert_invalid("children[0].resend", "AddSteps", lease=job.lease, children=[again])
        self.assert_item(self.suspend(job, "a", wait={"open_children": 1000}),
                         "FAILED_PRECONDITION", "TOO_MANY_STEPS")
