"""Steps: AddSteps, ListSteps, sleeps, and the limits of a workflow's requests."""

from typing import Any

from tests.api.contract import child_promises
from tests.api.contract.child_promises import DONE, RESULT_BYTES_MAX, SUSPEND, value
from tests.api.contract.complete_promises import follow_up
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class Steps(child_promises.ChildContract):
    def add_steps(self, job: Any, *steps: Any) -> Any:
        (result,) = self.call("AddSteps", lease=job.lease, steps=steps).results
        return result

    def assert_buried_with(self, result: Any, job: Any, rows: int) -> None:
        self.assert_item(result, "FAILED_PRECONDITION", "TOO_MANY_STEPS")
        job = self.peek(job.id)
        self.assertEqual((job.state, job.step_count), (v1.JOB_STATE_BURIED, rows))

    @promise("AddSteps", "leaves the lease as it is")
    @promise("ListSteps", "oldest first. A stored step never changes.")
    @promise("CompleteRequest.steps", "Stored before the lease ends.")
    @promise("Job.step_count", "The number of its rows in ListSteps.")
    def test_steps_outlast_failures_burials_and_the_job(self) -> None:
        job = self.running(keep_finished=span(LONG_S))
        self.assertEqual(self.steps(job.id), [])
        self.assert_done([self.add_steps(job, value("a", b"1"), value("a", b"2"))], 1)
        self.assertLess(abs(self.peek(job.id).lease_expire_time.seconds
                            - job.lease_expire_time.seconds), 2)
        self.complete(lease=job.lease, mode=v1.COMPLETE_MODE_FAIL, delay=span(0),
                      steps=[value("b")])
        (job,) = self.reserve()
        self.assertEqual(job.step_count, 3)
        self.complete(lease=job.lease, mode=v1.COMPLETE_MODE_BURY,
                      steps=[{"kind": v1.STEP_KIND_RESET, "name": "a"}])
        self.call("KickJobs", job_ids=[job.id])
        self.settle("Delete", self.reserve()[0].lease)
        self.assertEqual([(row.name, row.result.value) for row in self.steps(job.id)],
                         [("a", b"1"), ("a", b"2"), ("b", b"v"), ("a", b"")])
        self.call("PurgeQueue", queue=self.queue, states=[v1.JOB_STATE_FINISHED])
        self.assert_refused(self.refusal("ListSteps", job_id=job.id), "NOT_FOUND", "JOB_NOT_FOUND")

    @promise("Settlement.add_steps", "stores steps, as AddSteps does.")
    @promise("SettlementResult.step_count", "as in AddStepsResponse. Otherwise 0.")
    @promise("WorkWindow.adds_steps", "the server supports Settlement.add_steps.")
    def test_a_stream_adds_steps_and_still_holds_the_job(self) -> None:
        self.enqueue(b"a", b"b")
        subscribe = {"queues": [self.queue], "max_held_jobs": 1, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            (job,) = stream.until_parts("jobs", 1)
            self.assertTrue(stream.answers[0].window.adds_steps)
            plain = {"lease": job.lease, "steps": [value("a"), value("b")]}
            once = {**plain, "request_id": self.queue}
            stream.send(v1.WorkRequest(settlements=[
                {"add_steps": one} for one in ({"lease": job.lease}, once, once, plain)]))
            self.assertEqual([(one.error.code, one.replayed, one.step_count)
                              for one in stream.until_parts("results", 4)],
                             [(3, False, 0), (0, False, 2), (0, True, 2), (0, False, 4)])
            self.assertTrue(self.call("AddSteps", **once).replayed)
            self.assertEqual((len(self.steps(job.id)), self.counts().reserved), (4, 1))
            stream.send(v1.WorkRequest(settlements=[{"complete_job": {"lease": job.lease}},
                                                    {"add_steps": plain}]))
            done, late = stream.until_parts("results", 6)[4:]
            self.assertEqual((done.step_count, late.step_count), (0, 0))
            self.assert_item(late.results[0], "NOT_FOUND", "JOB_NOT_FOUND")
            self.assertEqual(len(stream.until_parts("jobs", 2)), 2)

    @promise("AddSteps", "Item errors: JOB_NOT_FOUND, LEASE_INVALID")
    @promise("AddSteps", "Idempotency: with a request_id. Without one, a repeat stores the steps")
    @promise("AddStepsResponse.results", "If it has an error, nothing was stored.")
    def test_only_a_valid_lease_adds_steps_and_a_request_id_adds_them_once(self) -> None:
        job = self.running()
        for request_id, replayed, rows in (self.queue, False, 1), (self.queue, True, 1), ("", 0, 2):
            answer = self.call("AddSteps", lease=job.lease, steps=[value("a")],
                               request_id=request_id)
            self.assert_done(answer.results, 1)
            self.assertEqual((answer.replayed, len(self.steps(job.id))), (replayed, rows))
        self.settle("Touch", job.lease, lease=span(0.1))
        self.eventually(lambda: self.counts().reserved == 0)
        self.assert_item(self.add_steps(job, value("b")), "FAILED_PRECONDITION", "LEASE_INVALID")
        self.assertEqual(len(self.steps(job.id)), 2)
        self.call("DeleteJobs", job_ids=[job.id])
        self.assert_item(self.add_steps(job, value("b")), "NOT_FOUND", "JOB_NOT_FOUND")

    @promise("Job.steps", "Its rows of steps from steps_offset on, or none. Only Work sets them")
    def test_a_stream_sends_small_steps_with_their_job(self) -> None:
        self.enqueue(b"small", b"large", b"plain")
        small, large, plain = self.reserve(3)
        self.add_steps(small, value("a", b"1"), value("b", b"2"))
        self.add_steps(large, value("a"), value("b", b"x" * (8 << 10)))
        self.settle("Release", small.lease, large.lease, plain.lease)
        subscribe = {"queues": [self.queue], "max_held_jobs": 3, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            jobs = stream.until_parts("jobs", 3)
        self.assertEqual(
            [(job.step_count, [(row.name, row.result.value) for row in job.steps]) for job in jobs],
            [(2, [("a", b"1"), ("b", b"2")]), (2, []), (0, [])])
        self.assertEqual(list(self.peek(small.id).steps), [])

    @promise("CompleteRequest.delay", "with SUSPEND and no children: how long the job sleeps")
    @promise("Step.delay", "With SLEEP, for people.")
    @promise("KickRequest.include_sleeping", "True: also ends the sleeps of workflows")
    def test_a_sleep_is_a_delay_that_time_or_a_kick_ends(self) -> None:
        job = self.running()
        self.suspend(job, delay=span(0.2))
        self.suspend(self.resumed(job.id), delay=span(LONG_S),
                     steps=[{"kind": v1.STEP_KIND_SLEEP, "name": "nap", "delay": span(LONG_S)}])
        asleep = self.peek(job.id)
        self.assertEqual((asleep.state, asleep.HasField("suspend_time"), self.counts().suspended,
                          self.steps(job.id)[0].delay),
                         (v1.JOB_STATE_DELAYED, False, 0, span(LONG_S)))
        delayed = {"queue": self.queue, "from": v1.KICK_FROM_DELAYED}
        for is_asked, counts in (False, (0, 1)), (True, (1, 0)):
            kick = self.call("Kick", max_jobs=1, include_sleeping=is_asked, **delayed)
            self.assertEqual((kick.kicked_jobs, kick.skipped_sleeping), counts)
        self.assertEqual(self.resumed(job.id).attempts, 1)

    @promise("ListStepsResponse.steps", "at most 1000 and about 3 MiB, but at least one")
    @promise("ListStepsRequest.result_bytes_max", "at most this many bytes of each result")
    @promise("TOO_MANY_STEPS", "or 64 MiB of them")
    def test_large_steps_come_in_pages_and_end_at_their_limit(self) -> None:
        job = self.running()
        steps = [value(str(n), bytes([n]) * RESULT_BYTES_MAX) for n in range(256)]
        for first in range(0, 255, 15):
            self.assert_done([self.add_steps(job, *steps[first:first + 15])], 1)
        page = self.call("ListSteps", job_id=job.id, offset=100)
        self.assertEqual((page.step_count, page.steps[0].name), (255, "100"))
        self.assertLess(page.ByteSize(), 4 << 20)
        self.assertTrue([row.result.value for row in self.steps(job.id)]
                        == [step["result"]["value"] for step in steps[:255]])
        cut = self.call("ListSteps", job_id=job.id, offset=254, result_bytes_max=2).steps[0].result
        self.assertEqual((cut.value, cut.omitted_bytes), (b"\xfe\xfe", RESULT_BYTES_MAX - 2))
        for offset in 255, 2**32 - 1:
            self.assertEqual(len(self.call("ListSteps", job_id=job.id, offset=offset).steps), 0)
        self.assert_buried_with(self.add_steps(job, steps[255]), job, 255)
        self.call("DeleteJobs", job_ids=[job.id])

    @promise("TOO_MANY_STEPS", "The job would have more than 20000 rows of steps")
    @promise("AddStepsRequest.steps", "0..10000.")
    def test_the_limit_of_rows_leaves_room_for_the_end_of_a_call(self) -> None:
        job, steps = self.running(), [value(str(n)) for n in range(10_001)]
        self.assert_invalid("steps", "AddSteps", lease=job.lease, steps=steps)
        self.assert_done([self.add_steps(job, *steps[:count]) for count in (10_000, 9998)], 2)
        self.assertEqual(len(self.call("ListSteps", job_id=job.id).steps), 1000)
        self.assert_buried_with(self.suspend(job, "a", steps=steps[:1], seen_steps=19_998), job,
                                19_998)
        self.call("KickJobs", job_ids=[job.id])
        self.suspend(self.reserve()[0], "a")
        self.finish(job.id, "a")
        job = self.resumed(job.id, a=DONE)
        self.assert_buried_with(self.add_steps(job, value("b")), job, 20_000)

    @promise("Step.name", "1..200 bytes without control characters")
    @promise("Step.result", "A worker's result above 256 KiB is refused.")
    @promise("STEP_KIND_END", "Only the server writes it.")
    @promise("Child.job", "without a dedup_key and not buried")
    @promise("Child.digest", "0..64 bytes.")
    @promise("CompleteRequest.children", "Only with SUSPEND, which takes no follow_ups")
    def test_a_wrong_request_changes_nothing(self) -> None:
        job, child = self.running(), self.child("a")
        for field, step in (("name", value("")), ("name", value("x" * 201)), ("name", value("a\n")),
                            ("kind", {"name": "a"}),
                            ("kind", {"name": "a", "kind": v1.STEP_KIND_CALL}),
                            ("kind", {"name": "a", "kind": v1.STEP_KIND_END}),
                            ("result.value", value("a", b"x" * (RESULT_BYTES_MAX + 1)))):
            self.assert_invalid(f"steps[1].{field}", "AddSteps", lease=job.lease,
                                steps=[value("good"), step])
        self.assert_invalid("steps", "AddSteps", lease=job.lease)
        self.assert_invalid("job_id", "ListSteps")
        for field, wrong in (("step", self.child("")), ("step", self.child("x" * 201)),
                             ("step", self.child("good")), ("queue", child | {"queue": ""}),
                             ("digest", child | {"digest": "x" * 65}),
                             ("job", child | {"job": None}),
                             ("job.dedup_key", self.child("a", dedup_key="k")),
                             ("job.buried", self.child("a", buried=True))):
            self.assert_invalid(f"children[1].{field}", "Complete", lease=job.lease, mode=SUSPEND,
                                children=[self.child("good"), wrong])
        self.assert_invalid("children", "Complete", lease=job.lease, children=[child])
        self.assert_invalid("steps", "Complete", lease=job.lease, steps=[value("a")])
        for field, given in (("follow_ups", [follow_up(self.target)]), ("delay", span(1)),
                             ("result", {"value": b"x"}), ("failure", {"message": "x"})):
            self.assert_invalid(field, "Complete", lease=job.lease, mode=SUSPEND, children=[child],
                                **{field: given})
        self.suspend(job, self.child("x" * 200) | {"digest": "x" * 64})
        self.finish(job.id, "x" * 200)
        self.assertEqual(self.resumed(job.id).step_count, 2)
