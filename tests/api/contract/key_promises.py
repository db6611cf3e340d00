"""JobKey: Peek, WaitForJob and DeleteJobs by dedup key."""

from typing import Any

from tests.api.contract.contract import CALL_S, Refusal, promise, span
from tests.api.contract.history_promises import FINISHED, KEEP, REPLACING, HistoryContract
from tests.api.contract.stubs import v1

UNIQUE = {"dedup_key": "k", "dedup_scope": v1.DEDUP_SCOPE_DONE}


class Keys(HistoryContract):
    def setUp(self) -> None:
        super().setUp()
        self.key = {"queue": self.queue, "dedup_key": "k"}

    def find(self, method: str = "Peek", **fields: Any) -> Any:
        return self.call(method, key=self.key, **fields).job

    def found_id(self, **fields: Any) -> int:
        """0 if the Peek fails."""
        request = v1.PeekRequest(key=self.key, **fields)
        call = self.nodes.method("Peek").future(request, timeout=CALL_S)
        return 0 if call.exception() else int(call.result().job.id)

    def cancel(self, **fields: Any) -> Any:
        (result,) = self.call("DeleteJobs", key=self.key, **fields).results
        return result

    def assert_unknown(self) -> None:
        result = self.cancel(cancel_reserved=True)
        self.assertEqual(result.job_id, 0)
        for refusal in (self.refusal("Peek", key=self.key, with_finished=True),
                        self.refusal("WaitForJob", key=self.key, wait=KEEP),
                        Refusal.of(result.error)):
            self.assert_refused(refusal, "NOT_FOUND", "JOB_NOT_FOUND")
            self.assertIn("does not remember such a key", refusal.message)

    def begin(self, **fields: Any) -> Any:
        """Returns the future of a wait, which has probably found its job."""
        method = self.nodes.method("WaitForJob")
        waiting = method.future(v1.WaitForJobRequest(key=self.key, **{"wait": KEEP, **fields}),
                                timeout=CALL_S)
        for _ in range(3):
            method(v1.WaitForJobRequest(key=self.key), timeout=CALL_S)
        return waiting

    @promise("PeekRequest.key", "The job that has this dedup key.")
    @promise("WaitForJobRequest.wait", "Unset or 0: returns the job as it is.")
    def test_a_key_finds_what_the_id_finds(self) -> None:
        self.key["dedup_key"] = "é" * 127 + "\0"
        self.enqueue(queue=self.target, dedup_key=self.key["dedup_key"])
        (job_id,) = self.enqueue(b"body", dedup_key=self.key["dedup_key"], group="g")
        job = self.find()
        self.assertEqual((job.id, job.queue, job.body, job.group),
                         (job_id, self.queue, b"body", "g"))
        self.assertEqual(self.find(view=v1.JOB_VIEW_BASIC).body, b"")
        job = self.find("WaitForJob")
        self.assertEqual((job.id, job.state, job.body), (job_id, v1.JOB_STATE_READY, b""))
        for _ in self.nodes.nodes:
            self.eventually(lambda: self.found_id(stale=True) == job_id)

    @promise("JobKey", "as long as the queue remembers the key")
    @promise("JobKey", "as it does for an unknown queue")
    def test_a_key_works_within_its_scope(self) -> None:
        self.assert_unknown()
        self.enqueue(dedup_key="other")
        self.assert_unknown()
        self.lease(dedup_key="k", dedup_scope=v1.DEDUP_SCOPE_WAITING)
        self.assert_unknown()
        lease = self.lease(**UNIQUE)
        self.assertEqual(self.find().id, lease.job_id)
        self.settle("Bury", lease)
        self.assertEqual(self.cancel().job_id, lease.job_id)
        self.assert_unknown()
        (job_id,) = self.enqueue(dedup_key="k", dedup_window=span(0.000001),
                                 dedup_scope=v1.DEDUP_SCOPE_WINDOW)
        self.eventually(lambda: not self.found_id())
        self.assert_unknown()
        self.assertEqual(self.peek(job_id).state, v1.JOB_STATE_READY)
        self.enqueue(**UNIQUE)
        self.call("PurgeQueue", queue=self.queue)
        self.assert_unknown()

    @promise("DEDUP_SCOPE_UNSPECIFIED", "names its newest unfinished job also after")
    def test_a_key_without_a_scope_outlasts_its_window(self) -> None:
        self.key["dedup_key"] = key = "k" * 255
        self.set_queue(dedup_window=span(0.000001))
        (buried,) = self.enqueue(dedup_key=key, buried=True)
        self.eventually(lambda: self.enqueue(dedup_key=key, delay=KEEP) != [buried])
        (newest,) = self.enqueue(dedup_key=key, on_repeat=v1.ON_REPEAT_REPLACE)
        for job_id in (newest, buried):
            self.assertEqual(self.find().id, job_id)
            self.assertEqual(self.cancel(), v1.JobResult(job_id=job_id))
        self.assert_unknown()

    @promise("DEDUP_SCOPE_UNSPECIFIED", "adds a job if it finds none to replace")
    def test_a_late_replace_keeps_the_newest_data(self) -> None:
        spec = {"dedup_key": "k", "on_repeat": v1.ON_REPEAT_REPLACE}
        running = self.lease(**spec).job_id
        done = self.finish(b"result", keep_finished=KEEP, **spec)
        self.assertEqual((self.find().id, self.find("WaitForJob").id), (running, done))
        self.assertEqual(self.enqueue(dedup_key="k"), [done])
        self.assertEqual(self.enqueue(dedup_scope=v1.DEDUP_SCOPE_WINDOW, **spec), [done])
        self.assertEqual(self.enqueue(dedup_window=KEEP, **spec), [done])
        self.enqueue(b"last", **spec)
        self.assertEqual(self.find().body, b"last")

    @promise("JobKey", "then names the last job's record")
    @promise("PeekRequest.with_finished", "With job_id or key.")
    def test_a_window_names_the_record_until_a_purge_forgets_it(self) -> None:
        value = bytes(100_000)
        job_id = self.finish(value, dedup_key="k", keep_finished=KEEP)
        self.assert_refused(self.refusal("Peek", key=self.key), "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_item(self.cancel(), "NOT_FOUND", "JOB_NOT_FOUND")
        for job in (self.find(with_finished=True), self.find("WaitForJob", wait=KEEP)):
            self.assertEqual((job.id, job.state, job.end.result.value), (job_id, FINISHED, value))
        self.call("PurgeQueue", queue=self.queue, forget_dedup_keys=True)
        self.assert_unknown()
        self.assertEqual(self.record(job_id).state, FINISHED)

    @promise("JobKey", "does not take its key along")
    def test_a_moved_job_is_out_of_reach(self) -> None:
        self.enqueue(dedup_key="k")
        self.move(self.queue, "--state", "ready", "--to", self.target)
        self.arrived(1)
        self.assert_unknown()
        self.key["queue"] = self.target
        self.assert_unknown()
        self.arrived(1)

    @promise("WaitForJobRequest.key", "If an enqueue replaces that job, the call waits for the new")
    def test_a_wait_follows_replacements_with_and_without_records(self) -> None:
        for keep in (span(0), KEEP):
            self.key["dedup_key"] = f"k{keep.seconds}"
            spec = {"dedup_key": self.key["dedup_key"], "on_repeat": v1.ON_REPEAT_REPLACE}
            self.enqueue(keep_finished=keep, **spec)
            waiting = self.begin()
            for _ in range(5):
                self.enqueue(**spec)
            job_id = self.finish(b"last", keep_finished=KEEP, **spec)
            job = waiting.result().job
            self.assertEqual((job.id, job.end.result.value), (job_id, b"last"))

    @promise("WaitForJob", "or `wait` has passed")
    def test_replacements_do_not_extend_a_wait(self) -> None:
        ids = self.enqueue(**REPLACING)
        waiting = self.begin(wait=span(0.2))
        while not waiting.done():
            ids += self.enqueue(**REPLACING)
        self.assertIn(waiting.result().job.id, ids)
        self.assertEqual(waiting.result().job.state, v1.JOB_STATE_READY)

    @promise("DeleteJobsRequest.key", "Deletes the job that has this dedup key")
    @promise("JobResult.job_id", "the job that had the key")
    def test_a_delete_obeys_the_other_fields(self) -> None:
        self.set_queue(cancel_mode=v1.CANCEL_MODE_WAIT)
        lease = self.lease(**UNIQUE)
        result = self.cancel()
        self.assert_item(result, "FAILED_PRECONDITION", "JOB_RESERVED")
        self.assertEqual(result.job_id, lease.job_id)
        self.assertEqual(self.cancel(cancel_reserved=True),
                         v1.JobResult(job_id=lease.job_id, lease_continues=True))
        self.assert_unknown()
        (job_id,) = self.enqueue(**UNIQUE)
        self.assertEqual(self.cancel(keep_finished=KEEP), v1.JobResult(job_id=job_id))
        self.assertEqual(self.record(job_id).end.outcome, v1.JOB_OUTCOME_CANCELLED)

    @promise("DeleteJobsRequest.key", "never deletes a later job with the key")
    def test_a_repeat_gets_the_first_result(self) -> None:
        # The first request finds no queue, and the second one the job that the first has spared.
        for request_id, is_found in (("miss", False), ("hit", True)):
            first = self.call("DeleteJobs", key=self.key, request_id=request_id)
            self.assertEqual((first.replayed, first.results[0].HasField("error")),
                             (False, not is_found))
            again = [self.call("DeleteJobs", key=self.key, request_id=request_id)]
            (later,) = self.enqueue(**UNIQUE)
            again.append(self.call("DeleteJobs", key=self.key, request_id=request_id))
            first.replayed = True
            self.assertEqual(again, [first] * 2)
            self.assertEqual(self.find().id, later)

    @promise("JobKey.dedup_key", "1..255 bytes. Required, unless parent_id is set.")
    @promise("JobKey.queue", "Required.")
    def test_errors_name_the_key(self) -> None:
        for method in ("Peek", "WaitForJob", "DeleteJobs"):
            self.assert_invalid("key.queue", method, key=v1.JobKey())
            self.assert_invalid("key.queue", method, key={"queue": "a,*", "dedup_key": "k"})
            self.assert_invalid("key.dedup_key", method, key={"queue": self.queue})
            too_long = self.refusal(method, key={"queue": self.queue, "dedup_key": "é" * 128})
            self.assertEqual(too_long.fields, ("key.dedup_key",))
            self.assertIn("255", too_long.message)
        (job_id,) = self.enqueue(**UNIQUE)
        self.assert_invalid("key", "WaitForJob", key=self.key, job_id=job_id)
        self.assert_invalid("key", "DeleteJobs", key=self.key, job_ids=[job_id])
        self.assertEqual(self.find().id, job_id)
