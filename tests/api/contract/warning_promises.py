"""holdfast.proto: warnings about jobs and workers, and their rejection."""

import functools

import grpc

from tests.api.contract.contract import CALL_S, LONG_S, Contract, Refusal, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

ORDERED = {"group_max_reserved": 1, "group_failure": "GROUP_FAILURE_WAIT"}
REJECTS = promise("holdfast.proto", "fails with WARNING_REJECTED instead, and changes nothing")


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
    @REJECTS
    def test_delay_beyond_the_ttl_of_the_queue(self):
        self.set_queue(ttl=span(LONG_S))
        self.assert_quiet("Enqueue", queue=self.queue, jobs=[{"delay": span(LONG_S / 2)}])
        self.assert_trap("delay_beyond_ttl", "Enqueue", queue=self.queue,
                         jobs=[{}, {"delay": span(2 * LONG_S)}])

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

    @REJECTS
    def test_batch_does_not_wait_for_a_duplicate(self):
        self.enqueue(dedup_key="k")
        add = {"queue": self.queue, "jobs": [{"dedup_key": "k"}]}
        self.assert_trap("batch_skips_duplicate", "Enqueue", batch={"name": "a"}, **add)
        self.assert_quiet("Enqueue", batch={"name": "b", "strict": True}, **add)

    @promise("EnqueueResponse.warnings", "Warnings about this call.")
    def test_cancelled_job_keeps_its_key(self):
        node, code = self.nodes[0].stubs[0], "duplicate_of_cancelled_job"
        again = {"queue": self.queue, "jobs": [{"dedup_key": "k"}]}
        for _ in range(2):
            self.assertEqual(codes(node.Enqueue(v1.EnqueueRequest(**again)).warnings), [])
        node.DeleteJobs(v1.DeleteJobsRequest(key={"queue": self.queue, "dedup_key": "k"}))
        self.assertEqual(codes(node.Enqueue(v1.EnqueueRequest(**again)).warnings), [code])
        with Stream(node.EnqueueStream, v1.EnqueueStreamRequest(**again)) as stream:
            self.assertEqual(codes(stream.until_parts("acknowledgements", 1)[0].warnings), [code])
        again["jobs"][0]["on_repeat"] = "ON_REPEAT_REPLACE"
        self.assertEqual(codes(node.Enqueue(v1.EnqueueRequest(**again)).warnings), [])
        self.assertEqual(self.counts().ready, 1)

    @promise("EnqueueResponse.warnings", "Warnings about this call.")
    def test_purged_job_keeps_its_key(self):
        node = self.nodes[0].stubs[0]

        def enqueue(key):
            request = v1.EnqueueRequest(queue=self.queue, jobs=[{"dedup_key": key}])
            return codes(node.Enqueue(request).warnings)

        self.assertEqual(enqueue("old") + enqueue("old"), [])
        node.PurgeQueue(v1.PurgeQueueRequest(queue=self.queue))
        self.assertEqual(enqueue("old"), ["duplicate_of_removed_job"])
        self.assertEqual(enqueue("new") + enqueue("new"), [])
        self.assertEqual(enqueue("old"), ["duplicate_of_removed_job"])

    @promise("holdfast.proto", "On an EnqueueStream, the header applies to each message.")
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
    def bury_in_batch(self, name, strict):
        batch = {"name": name, "strict": strict, "on_success": {"queue": self.queue, "job": {}}}
        self.call("Enqueue", queue=self.queue, jobs=[{}], batch=batch)
        lease = self.reserve()[0].lease
        self.call("Bury", leases=[lease])
        return lease.job_id

    @REJECTS
    def test_kick_cannot_save_a_default_batch(self):
        in_strict = self.bury_in_batch("a", strict=True)
        by_id = self.bury_in_batch("b", strict=False)
        self.bury_in_batch("c", strict=False)
        self.assert_quiet("KickJobs", job_ids=[in_strict])
        self.assert_trap("batch_stays_failed", "KickJobs", job_ids=[by_id])
        self.assert_trap("batch_stays_failed", "Kick", queue=self.queue, max_jobs=5)

    @REJECTS
    def test_rejected_cancel_changes_no_shard(self):
        self.set_queue(**ORDERED)
        running = self.enqueue(group="a")
        self.reserve()
        others = [self.enqueue(queue=f"{self.queue}-{i}")[0] for i in range(16)]
        response = self.assert_trap("cancel_breaks_order", "DeleteJobs", cancel_reserved=True,
                                    job_ids=others[:8] + running)
        self.assert_done(response.results, 9)
        response = self.strict("cancel_breaks_order", "DeleteJobs", job_ids=others[8:])
        self.assert_done(response.results, 8)

    @REJECTS
    def test_cancel_by_key_warns_unless_it_waits(self):
        self.set_queue(**ORDERED)
        cancel = {"key": {"queue": self.queue, "dedup_key": "k"}, "cancel_reserved": True}
        self.enqueue(group="a", dedup_key="k", dedup_scope="DEDUP_SCOPE_DONE")
        self.reserve()
        self.assert_trap("cancel_breaks_order", "DeleteJobs", **cancel)
        self.set_queue(cancel_mode="CANCEL_MODE_WAIT")
        self.enqueue(group="a", dedup_key="k", dedup_scope="DEDUP_SCOPE_DONE")
        self.reserve()
        self.assert_quiet("DeleteJobs", **cancel)


class Workers(WarningCase):
    def complete(self, code, target, follow_up, **spec):
        self.enqueue(priority=0, **spec)
        response = self.strict(code, "Complete", lease=self.reserve()[0].lease,
                               follow_ups=[{"queue": target, "job": follow_up}])
        self.assert_done(response.results, 1)
        return codes(response.warnings)

    @promise("holdfast.proto", "The server never rejects a settlement.")
    def test_follow_up_does_not_suit_its_queue(self):
        code, target = "job_without_group", self.queue + "-next"
        self.call("UpdateQueue", queue={"name": target, **ORDERED})
        self.eventually(lambda: self.complete(code, target, {}) == [code])
        self.assertEqual(self.complete(code, target, {"group": "a"}), [])
        code = "delay_beyond_ttl"
        self.assertEqual(self.complete(code, self.queue, doomed_job()), [code])

    @promise("CompleteResponse.warnings", "Warnings about this call.")
    def test_follow_up_reuses_the_key_of_its_job(self):
        code = "follow_up_dropped"
        self.assertEqual(self.complete(code, self.queue, {"dedup_key": "a"}, dedup_key="a"), [code])
        unique = {"dedup_key": "b", "dedup_scope": "DEDUP_SCOPE_DONE"}
        self.assertEqual(self.complete(code, self.queue, unique, **unique), [])

    def work(self, rejected, limit):
        subscribe = v1.Subscribe(queues=[self.queue], credits=1, max_attempts={self.queue: limit})
        return Stream(self.rejecting(rejected, "Work"), v1.WorkRequest(subscribe=subscribe))

    def assert_worker_trap(self, code, limit, harmless_limit):
        self.enqueue(b"a", b"b")
        with self.work(code, limit) as stream:
            self.assert_rejection(Refusal.of_call(stream.end()), code)
            self.assertEqual(stream.answers, [])
        self.assertEqual(self.counts().ready, 2)
        with self.work(code, harmless_limit) as stream:
            stream.until_parts("jobs", 1)
            self.assertEqual(stream.parts("warnings"), [])
        with self.work("delay_beyond_ttl", limit) as stream:
            self.assertEqual(codes(stream.until_parts("warnings", 1)), [code])
            stream.until_parts("jobs", 1)

    @promise("Subscribe.max_attempts", "The server uses it only for warnings")
    def test_policy_of_the_queue_overrides_the_worker(self):
        self.set_queue(retry_policy={"max_attempts": 25, "backoff_min": span(1)})
        self.assert_worker_trap("worker_retries_ignored", 1, harmless_limit=25)

    @promise("Subscribe.max_attempts", "The server uses it only for warnings")
    def test_limit_of_the_worker_bypasses_dead_letters(self):
        self.set_queue(dead_letter_queue=self.queue + "-dead")
        self.assert_worker_trap("worker_skips_dead_letters", 1, harmless_limit=0)
