"""holdfast.proto: warnings and guards about jobs."""

import functools

import grpc

from tests.api.contract.contract import CALL_S, LONG_S, Contract, Refusal, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

ORDERED = {"group_max_reserved": 1, "group_failure": "GROUP_FAILURE_WAIT"}
REJECTS = promise("holdfast.proto", "fails with WARNING_REJECTED instead, and changes nothing")
GUARDS = promise("holdfast.proto", 'unless the request header "holdfast-accept" lists that code')


def codes(warnings):
    return [warning.code for warning in warnings]


def doomed_job():
    return v1.JobSpec(delay=span(2 * LONG_S), ttl=span(LONG_S))


class WarningCase(Contract):
    def rejecting(self, code, method):
        header = ("holdfast-reject-warnings", f"code_of_a_later_version, {code}")
        return functools.partial(self.nodes.method(method), metadata=[header])

    def strict(self, code, method, **fields):
        request = getattr(v1, method + "Request")(**fields)
        return self.rejecting(code, method)(request, timeout=CALL_S)

    def assert_rejection(self, refusal, code):
        self.assert_refused(refusal, "FAILED_PRECONDITION", "WARNING_REJECTED")
        self.assertEqual(refusal.metadata["warning"], code)
        self.assertTrue(refusal.message.endswith(f"[{code}]"), refusal)

    def assert_trap(self, code, method, **fields):
        """The call is rejected without a change on request, and otherwise succeeds and warns."""
        before = self.counts()
        with self.assertRaises(grpc.RpcError) as caught:
            self.strict(code, method, request_id=self.queue[-100:], **fields)
        self.assert_rejection(Refusal.of_call(caught.exception), code)
        self.assertEqual(self.counts(), before)
        response = self.call(method, request_id=self.queue[-100:], **fields)
        self.assertEqual([(one.code, one.queue) for one in response.warnings], [(code, self.queue)])
        self.assertFalse(response.replayed)
        self.assertTrue(self.strict(code, method, request_id=self.queue[-100:], **fields).replayed)
        return response

    def assert_quiet(self, method, **fields):
        self.assertEqual(codes(self.call(method, **fields).warnings), [])


class Producers(WarningCase):
    @GUARDS
    def test_delay_beyond_the_ttl_of_the_queue(self):
        self.set_queue(ttl=span(LONG_S))
        self.assert_quiet("Enqueue", queue=self.queue, jobs=[{"delay": span(LONG_S / 2)}])
        call = {"queue": self.queue, "jobs": [{}, {"delay": span(2 * LONG_S)}], "request_id": "a"}
        self.assert_rejection(self.refusal("Enqueue", **call), "delay_beyond_ttl")
        self.assertEqual(self.counts().total_enqueued, 1)
        response = self.call("Enqueue", accept="delay_beyond_ttl", **call)
        self.assert_done(response.results, 2)
        self.assertEqual(codes(response.warnings), [])

    @REJECTS
    def test_ordered_queue_gets_a_job_without_a_group(self):
        self.set_queue(group_max_reserved=1)
        self.assert_quiet("Enqueue", queue=self.queue, jobs=[{}])
        self.set_queue(**ORDERED)
        self.assert_trap("job_without_group", "Enqueue", queue=self.queue, jobs=[{}])

    @REJECTS
    def test_job_overtakes_a_delayed_one_of_its_group(self):
        self.set_queue(**ORDERED)
        self.assert_quiet("Enqueue", queue=self.queue,
                          jobs=[{"group": "a", "delay": span(LONG_S)}, {"group": "b"}])
        self.assert_trap("delayed_job_overtaken", "Enqueue", queue=self.queue,
                         jobs=[{"group": "a"}])

    @GUARDS
    @promise("JobSpec.dedup_key", "a job that is removed before its first hand-out frees its key")
    def test_cancelled_job_keeps_its_key_only_if_it_had_started(self):
        code = "duplicate_of_cancelled_job"
        cancel = {"key": {"queue": self.queue, "dedup_key": "k"}, "cancel_reserved": True}
        (first,) = self.enqueue(dedup_key="k")
        self.call("DeleteJobs", **cancel)
        (second,) = self.enqueue(dedup_key="k")
        self.assertTrue(first < second == self.reserve()[0].id)
        self.call("DeleteJobs", **cancel)
        again = {"queue": self.queue, "jobs": [{"dedup_key": "k"}, {}]}
        self.assert_rejection(self.refusal("Enqueue", **again), code)
        with Stream(self.nodes.method("EnqueueStream"), v1.EnqueueStreamRequest(**again)) as stream:
            guarded, added = stream.until_parts("acknowledgements", 1)[0].results
        self.assert_rejection(Refusal.of(guarded.error), code)
        self.assertIn(f"Job {second} had this key.", guarded.error.message)
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [added.job_id])

    @promise("holdfast.proto", "On an EnqueueStream, both headers apply to each message.")
    def test_stream_rejects_one_message_and_goes_on(self):
        self.set_queue(**ORDERED)
        messages = [v1.EnqueueStreamRequest(queue=self.queue, jobs=[job])
                    for job in (doomed_job(), {}, {"group": "a"})]
        with Stream(self.rejecting("delay_beyond_ttl", "EnqueueStream"), *messages) as stream:
            rejected, warned, quiet = stream.until_parts("acknowledgements", 3)
        self.assert_rejection(Refusal.of(rejected.error), "delay_beyond_ttl")
        self.assertEqual(codes(warned.warnings), ["job_without_group"])
        self.assertEqual(codes(quiet.warnings), [])
        self.assertEqual(self.counts().total_enqueued, 2)


class Operators(WarningCase):
    def bury_in_batch(self, name, close):
        batch = {"name": name, "close": close, "on_success": {"queue": self.queue, "job": {}}}
        self.call("Enqueue", queue=self.queue, jobs=[{}], batch=batch)
        lease = self.reserve()[0].lease
        self.call("Bury", leases=[lease])
        return lease.job_id

    @REJECTS
    def test_kick_cannot_save_a_batch_that_has_ended(self):
        in_open = self.bury_in_batch("a", close=False)
        by_id = self.bury_in_batch("b", close=True)
        self.bury_in_batch("c", close=True)
        self.assert_quiet("KickJobs", job_ids=[in_open])
        self.assert_trap("batch_stays_failed", "KickJobs", job_ids=[by_id])
        self.assert_trap("batch_stays_failed", "Kick", queue=self.queue, max_jobs=5)

    @REJECTS
    def test_rejected_kick_changes_no_shard(self):
        failed = self.bury_in_batch("a", close=True)
        others = [self.enqueue(queue=f"{self.queue}-{i}", buried=True)[0] for i in range(8)]
        response = self.assert_trap("batch_stays_failed", "KickJobs", job_ids=[*others, failed])
        self.assert_done(response.results, 9)

    @promise("CANCEL_MODE_AUTO", "if the job has a group and the queue is ordered")
    def test_cancelled_or_purged_job_keeps_its_place_in_an_ordered_group(self):
        self.set_queue(**ORDERED)
        cancel = {"key": {"queue": self.queue, "dedup_key": "k"}, "cancel_reserved": True}
        for method, fields in ("DeleteJobs", cancel), ("PurgeQueue", {"queue": self.queue}):
            self.enqueue(group="a", dedup_key="k", dedup_scope="DEDUP_SCOPE_DONE")
            (running,) = self.reserve()
            self.call(method, **fields)
            (later,) = self.enqueue(group="a")
            self.reserve_none()
            self.call("Delete", leases=[running.lease])
            (job,) = self.reserve()
            self.assertEqual(job.id, later)
            self.call("Delete", leases=[job.lease])


class Workers(WarningCase):
    def complete(self, code, target, follow_up, **spec):
        self.enqueue(priority=0, **spec)
        response = self.strict(code, "Complete", lease=self.reserve()[0].lease,
                               follow_ups=[{"queue": target, "job": follow_up}])
        self.assert_done(response.results, 1)
        return codes(response.warnings)

    @promise("holdfast.proto", "The server never rejects a Work stream or a settlement.")
    def test_follow_up_does_not_suit_its_queue(self):
        code, target = "job_without_group", self.queue + "-next"
        self.call("UpdateQueue", queue={"name": target, **ORDERED})
        self.eventually(lambda: self.complete(code, target, {}) == [code])
        self.assertEqual(self.complete(code, target, {"group": "a"}), [])
        code = "delay_beyond_ttl"
        self.assertEqual(self.complete(code, self.queue, doomed_job()), [code])
        self.eventually(lambda: self.counts().buried == 1)

    @promise("CompleteResponse.warnings", "Warnings about this call.")
    def test_follow_up_reuses_the_key_of_its_job(self):
        code = "follow_up_dropped"
        self.assertEqual(self.complete(code, self.queue, {"dedup_key": "a", "body": b"x"},
                                       dedup_key="a"), [code])
        page = {"dedup_key": "c", "body": b"page 2"}
        self.assertEqual(self.complete(code, self.queue, page, dedup_key="c"), [])
        self.assertEqual(self.reserve()[0].body, b"page 2")
        unique = {"dedup_key": "b", "dedup_scope": "DEDUP_SCOPE_DONE"}
        self.assertEqual(self.complete(code, self.queue, unique, **unique), [])

    @promise("FollowUp.job", "gets that of the completed job if its queue is ordered")
    def test_follow_ups_of_a_run_inherit_its_group_in_order(self):
        ordered, plain = self.queue + "-ordered", self.queue + "-plain"
        self.call("UpdateQueue", queue={"name": ordered, **ORDERED})
        self.set_queue(group_runs=True)
        self.enqueue(b"1", b"2", b"3", group="anna")
        first, second, third = self.reserve(3)
        settlements = [{"complete_job": {"lease": job.lease, "follow_ups": [
            {"queue": ordered, "job": {"body": job.body, "attributes": {"a": "b"}, **own}},
            *([] if own else [{"queue": plain, "job": {}}])]}}
            for job, own in ((first, {}), (second, {"group": "anna"}))]
        request = v1.WorkRequest(subscribe={"queues": [self.queue]}, settlements=settlements)
        with Stream(self.nodes.method("Work"), request) as stream:
            for result in stream.until_parts("results", 2):
                self.assert_done(result.results, 1)
        for replayed in False, True:
            response = self.call("Complete", lease=third.lease, request_id=self.queue[-100:],
                                 follow_ups=[{"queue": ordered, "job": {"body": third.body}}])
            self.assertEqual(response.replayed, replayed)
        for body in b"1", b"2", b"3":
            (job,) = self.reserve(queues=[ordered])
            self.assertEqual((job.body, job.group), (body, "anna"))
            self.assertEqual(dict(job.attributes), {} if body == b"3" else {"a": "b"})
            self.call("Delete", leases=[job.lease])
        self.assertEqual(self.reserve(queues=[plain])[0].group, "")
