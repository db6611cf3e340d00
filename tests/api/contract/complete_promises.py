"""Complete: ending a lease and enqueueing follow-ups, alone and with the other features."""

from typing import Any

from tests.api.contract.contract import LONG_S, Refusal, promise, span
from tests.api.contract.group_promises import GroupContract
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1

MIB = 1 << 20


def follow_up(queue: str, body: bytes = b"next", **spec: Any) -> dict[str, Any]:
    return {"queue": queue, "job": {"body": body, **spec}}


class OutboxContract(GroupContract):
    def setUp(self) -> None:
        super().setUp()
        self.target = f"{self.queue}.target"

    def lease(self, **spec: Any) -> Any:
        """Adds a job, which goes before all others, and reserves it."""
        self.enqueue(priority=0, **spec)
        return self.reserve()[0].lease

    def complete(self, *follow_ups: Any, lease: Any = None, **fields: Any) -> Any:
        """Completes the lease, or a new job. Returns the result."""
        answer = self.call("Complete", lease=lease or self.lease(), follow_ups=follow_ups, **fields)
        self.assert_done(answer.results, 1)
        return answer.results[0]

    def move(self, source: str, *flags: str) -> None:
        """Runs a bulk move to its end."""
        self.nodes[0].cli("jobs", "move", "--queue", source, "--yes", *flags)

    def queues_near_and_far(self) -> tuple[str, str]:
        """An empty queue in the shard of the test's queue, and one in another shard."""
        shards = self.call("GetNodeInfo").shards
        found: dict[bool, str] = {}
        lease = self.lease()
        self.settle("Delete", lease)
        for queue in (f"{self.queue}.{number}" for number in range(1000)):
            (job_id,) = self.enqueue(queue=queue)
            self.call("DeleteQueue", name=queue)
            found.setdefault(job_id % shards == lease.job_id % shards, queue)
            if len(found) == 2:
                break
        return found[True], found[False]

    def set_target(self, **options: Any) -> None:
        self.call("UpdateQueue", queue={"name": self.target, **options},
                  update_mask={"paths": list(options)})

    def arrived(self, count: int, queue: str = "", state: int = v1.JOB_STATE_READY) -> list[Any]:
        """Waits for so many jobs in the target, and checks that there are no more."""
        queue = queue or self.target

        def jobs() -> list[Any]:
            if queue not in [one.name for one in self.call("ListQueues", prefix=queue).queues]:
                return []
            return list(self.call("ListJobs", queue=queue, state=state, page_size=1000,
                                  view=v1.JOB_VIEW_FULL).jobs)

        self.eventually(lambda: len(jobs()) >= count)
        found = jobs()
        self.assertEqual(len(found), count)
        return found

    def assert_bodies(self, *bodies: bytes) -> None:
        """Checks all jobs that this queue has sent to the target. Sends a last one after them."""
        self.complete(follow_up(self.target, b"last", priority=2**32 - 1))
        self.assertEqual([job.body for job in self.arrived(len(bodies) + 1)], [*bodies, b"last"])


class Complete(OutboxContract):
    @promise("Complete", "follow-ups in any queues")
    @promise("CompleteRequest.follow_ups", "Those for one queue arrive in this order.")
    @promise("CompleteResponse.results", "Exactly one, for the lease.")
    def test_follow_ups_arrive_in_order_in_any_queues(self) -> None:
        queues = [self.queue, *(f"{self.target}{number}" for number in range(4))]
        lease = self.lease()
        self.complete(*(follow_up(queues[i % 5], b"%d" % i) for i in range(100)), lease=lease)
        for first, queue in enumerate(queues):
            self.assertEqual([int(job.body) for job in self.arrived(20, queue)],
                             list(range(first, 100, 5)))
        self.assert_refused(self.refusal("Peek", job_id=lease.job_id), "NOT_FOUND", "JOB_NOT_FOUND")

    @promise("FollowUp.job", "Its delay, ttl and dedup_key count from its arrival.")
    def test_a_follow_up_keeps_its_fields(self) -> None:
        spec: Any = {"attributes": {"a": "b"}, "priority": 7, "group": "g", "dedup_key": "k"}
        self.complete(follow_up(self.target, delay=span(LONG_S), ttl=span(2 * LONG_S),
                                lease=span(5), **spec))
        (job,) = self.arrived(1, state=v1.JOB_STATE_DELAYED)
        self.assertEqual({field: getattr(job, field) for field in spec}, spec)
        self.assertEqual((job.lease_duration, job.ready_time.seconds - job.create_time.seconds,
                          job.expire_time.seconds - job.create_time.seconds),
                         (span(5), LONG_S, 2 * LONG_S))
        self.assertFalse(job.HasField("origin") or job.HasField("ended_batch") or job.batch)

    @promise("COMPLETE_MODE_FAIL", "as with a Release of RELEASE_MODE_FAIL")
    @promise("COMPLETE_MODE_BURY", "as with Bury")
    @promise("CompleteRequest.delay", "as ReleaseRequest.delay")
    @promise("CompleteRequest.failure", "Why the job failed.")
    def test_a_failure_and_a_burial_have_follow_ups(self) -> None:
        for mode, state, more in (
                (v1.COMPLETE_MODE_FAIL, v1.JOB_STATE_DELAYED, {"delay": span(LONG_S)}),
                (v1.COMPLETE_MODE_BURY, v1.JOB_STATE_BURIED, {})):
            lease = self.lease()
            result = self.complete(follow_up(self.target), lease=lease, mode=mode,
                                   failure={"message": "why"}, **more)
            self.assertEqual((result.state, result.HasField("ready_time")), (state, bool(more)))
            job = self.peek(lease.job_id)
            self.assertEqual((job.state, job.failure_records[-1].message), (state, "why"))
        self.assert_bodies(b"next", b"next")

    @promise("Complete", "Without one, a repeat returns an item error and enqueues nothing.")
    @promise("CompleteResponse.replayed", "the remembered answer to an earlier call")
    def test_repeats_enqueue_nothing(self) -> None:
        request = {"lease": self.lease(), "follow_ups": [follow_up(self.target)] * 2}
        for replayed in (False, True):
            answer = self.call("Complete", request_id=self.queue[-99:], **request)
            self.assert_done(answer.results, 1)
            self.assertEqual(answer.replayed, replayed)
        (result,) = self.call("Complete", **request).results
        self.assert_item(result, "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_invalid("request_id", "Complete", request_id=self.queue[-99:],
                            lease=request["lease"])
        self.assert_bodies(b"next", b"next")

    @promise("CompleteResponse.results", "If it has an error, nothing was enqueued.")
    @promise("Complete", "Item errors: JOB_NOT_FOUND, LEASE_INVALID.")
    def test_a_lease_that_has_ended_enqueues_nothing(self) -> None:
        def refused(lease: Any, code: str, reason: str) -> None:
            answer = self.call("Complete", lease=lease, follow_ups=[follow_up(self.target)])
            self.assertEqual(len(answer.results), 1)
            self.assert_item(answer.results[0], code, reason)

        self.set_queue(retry_policy={"max_attempts": 5})
        self.enqueue()
        expired = self.reserve(lease=span(0.001))[0].lease
        again = self.reserve()[0].lease
        refused(expired, "FAILED_PRECONDITION", "LEASE_INVALID")
        self.call("DeleteJobs", job_ids=[again.job_id], cancel_reserved=True)
        refused(again, "NOT_FOUND", "JOB_NOT_FOUND")
        for method, field in (("PurgeQueue", "queue"), ("DeleteQueue", "name")):
            lease = self.lease()
            self.call(method, **{field: self.queue})
            refused(lease, "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_bodies()

    @promise("Complete", "all or nothing")
    @promise("CompleteRequest.follow_ups", "0..10000")
    @promise("CompleteRequest.failure", "Only with FAIL or BURY.")
    def test_an_invalid_field_leaves_the_lease_valid(self) -> None:
        lease, good = self.lease(), follow_up(self.target)
        self.assert_invalid("lease", "Complete")
        self.assert_invalid("lease.token", "Complete", lease={"job_id": 1})
        for field, value in {"mode": 9, "failure": {"message": "x"}, "delay": span(1),
                             "follow_ups": [good] * 10_001}.items():
            self.assert_invalid(field, "Complete", lease=lease, **{field: value})
        for field, bad in {"queue": follow_up(">a b"), "job": {"queue": self.target},
                           "job.body": follow_up(self.target, bytes(MIB + 1)),
                           "job.group": follow_up(self.target, group="\n"),
                           "job.ttl": follow_up(self.target, ttl=span(-1))}.items():
            self.assert_invalid(f"follow_ups[1].{field}", "Complete", lease=lease,
                                follow_ups=[good, bad])
        self.complete(lease=lease)
        self.assert_bodies()

    @promise("CompleteRequest.follow_ups", "together at most the server's message limit")
    def test_the_largest_jobs_arrive(self) -> None:
        spec = {"attributes": {f"{i:02}": "v" * 510 for i in range(32)}, "dedup_key": "k" * 255,
                "group": "g" * 128}
        queues = [f"{self.target}{number}".ljust(200, "x") for number in range(2)]
        self.complete(*(follow_up(queue, bytes(MIB), **spec) for queue in queues))
        for queue in queues:
            self.assertEqual(len(self.arrived(1, queue)[0].body), MIB)
        self.assert_invalid("request", "Complete", lease=self.lease(),
                            follow_ups=[follow_up(self.target, bytes(MIB))] * 17)

    @promise("FollowUp.queue", "the job waits in the outbox until there is room")
    def test_a_full_target_delays_only_its_own_jobs(self) -> None:
        for cap in ({"max_jobs": 1}, {"max_bytes": 150}):
            self.target = f"{self.queue}.{next(iter(cap))}"
            self.set_target(**cap)
            bodies = [b"%d" % number * 100 for number in range(3)]
            self.complete(*(follow_up(self.target, body) for body in bodies),
                          follow_up(f"{self.target}.other"))
            self.arrived(1, f"{self.target}.other")
            for body in bodies:
                (job,) = self.reserve(queues=[self.target], max_jobs=10)
                self.assertEqual(job.body, body)
                self.settle("Delete", job.lease)

    @promise("Complete", "Each of them arrives exactly once")
    def test_waiting_jobs_outlast_their_source_and_their_target(self) -> None:
        self.set_target(max_jobs=1)
        self.enqueue(queue=self.target)
        self.complete(follow_up(self.target))
        counts = self.counts()
        self.assertEqual((counts.ready, counts.buried, counts.bytes), (0, 0, 0))
        self.assertEqual([queue.name for queue in self.call("ListQueues", page_size=1).queues
                          if queue.name.startswith(">")], [])
        self.call("PurgeQueue", queue=self.queue)
        self.call("DeleteQueue", name=self.queue)
        self.call("DeleteQueue", name=self.target)
        self.assert_bodies(b"next")

    @promise("Complete", "shortly after the answer")
    def test_a_paused_target_takes_jobs_and_a_waiting_worker_gets_them(self) -> None:
        self.call("PauseQueue", queue=self.target, allow_missing=True)
        self.complete(follow_up(self.target))
        self.arrived(1)
        self.reserve_none(queues=[self.target])
        self.call("ResumeQueue", queue=self.target)
        self.reserve(queues=[self.target])
        for queue in (self.target, self.queue):
            lease = self.lease()
            request = v1.ReserveRequest(queues=[queue], wait=span(30), lease=span(LONG_S))
            waiting = self.nodes.method("Reserve").future(request, timeout=60)
            self.complete(follow_up(queue, b"awaited"), lease=lease)
            self.assertEqual([job.body for job in waiting.result().jobs], [b"awaited"])

    @promise("FollowUp.job", "dedup_key count from its arrival")
    def test_dedup_keys_and_groups_apply_on_arrival(self) -> None:
        self.enqueue(b"first", queue=self.target, dedup_key="k")
        self.complete(follow_up(self.target, dedup_key="k"))
        self.assert_bodies(b"first")
        # The job ends first, so its follow-up can have its key and its group's turn.
        self.set_queue(group_max_reserved=1)
        spec = {"dedup_key": "own", "dedup_scope": v1.DEDUP_SCOPE_DONE, "group": "g"}
        self.complete(follow_up(self.queue, b"1", **spec), follow_up(self.queue, b"2", group="g"),
                      lease=self.lease(**spec))
        for body in (b"1", b"2"):
            (job,) = self.reserve(max_jobs=10)
            self.assertEqual(job.body, body)
            self.settle("Delete", job.lease)

    @promise("WorkRequest.settlements", "Those of one job take effect in their order")
    def test_neither_a_release_nor_the_end_of_the_stream_overtakes_a_complete(self) -> None:
        self.enqueue(b"a", b"b")
        subscribe = {"queues": [self.queue], "credits": 2, "lease": span(LONG_S),
                     "on_disconnect": v1.ON_DISCONNECT_RELEASE}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            jobs = stream.until_parts("jobs", 2)
            # The node must read the new target first.
            first, second = ({"complete_job": {"lease": job.lease, "follow_ups": [
                follow_up(self.target, job.body)]}} for job in jobs)
            stream.send(v1.WorkRequest(settlements=[
                first, {"release_jobs": {"leases": [jobs[0].lease]}}, second]))
            stream.half_close()
            self.assertIsNone(stream.end())
            failed = [each.results[0].HasField("error") for each in stream.parts("results")]
        self.assertEqual(failed, [False, True, False])
        self.assertEqual([job.body for job in self.arrived(2)], [b"a", b"b"])
        self.assertEqual(self.counts().total_deleted, 2)

    @promise("Settlement.complete_job", "Ended, with follow-up jobs.")
    def test_a_stream_gets_a_job_for_each_that_it_completes(self) -> None:
        self.enqueue(b"a", b"b", b"c", b"d")
        subscribe = {"queues": [self.queue], "max_held_jobs": 1, "lease": span(LONG_S)}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            for count, fields in enumerate(({}, {"mode": v1.COMPLETE_MODE_BURY},
                                            {"mode": v1.COMPLETE_MODE_FAIL,
                                             "delay": span(LONG_S)}), 1):
                jobs = stream.until_parts("jobs", count)
                self.assertEqual(len(jobs), count)
                good = {"lease": jobs[-1].lease, **fields,
                        "follow_ups": [follow_up(self.target, jobs[-1].body)] * 2}
                stream.send(v1.WorkRequest(settlements=[
                    {"sequence": 1, "complete_job": {**good, "follow_ups": [follow_up("")]}},
                    {"sequence": 2, "complete_job": good}, {"sequence": 3, "complete_job": good}]))
                invalid, done, repeat = stream.until_parts("results", 3 * count)[-3:]
                self.assertEqual(Refusal.of(invalid.error).fields, ("follow_ups[0].queue",))
                self.assert_done(done.results, 1)
                self.assertEqual([result.HasField("error") for result in repeat.results], [True])
            self.assertEqual(len(stream.until_parts("jobs", 4)), 4)
            self.assertEqual(b"".join(job.body for job in self.arrived(6)), b"aabbcc")
