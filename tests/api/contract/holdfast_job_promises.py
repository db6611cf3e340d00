"""The methods of the service Holdfast that are about jobs, and their messages."""

import concurrent.futures
import signal
from typing import Any

import grpc

from tests.api.contract.contract import LONG_S, WAIT_S, Contract, Refusal, promise, span
from tests.api.contract.nodes import Nodes
from tests.api.contract.stubs import v1

DAY_S = 86400
# The largest ids that a job can have: no test gets as far.
NO_JOBS = range(2**53 - 1000, 2**53)


class Enqueue(Contract):
    @promise("Enqueue", "Adds 1..1000 jobs to one queue, and creates the queue if necessary.")
    def test_takes_one_to_a_thousand_jobs(self) -> None:
        self.assertEqual(len(set(self.enqueue(*[b"x"] * 1000))), 1000)
        for count in (0, 1001):
            self.assert_invalid("jobs", "Enqueue", queue=self.queue, jobs=[v1.JobSpec()] * count)

    @promise("Enqueue", "They get rising ids in the order given.")
    def test_ids_rise_in_the_order_given(self) -> None:
        ids = self.enqueue(*[b"%d" % i for i in range(100)])
        self.assertEqual(ids, sorted(set(ids)))
        self.assertEqual([job.body for job in self.reserve(100)], [b"%d" % i for i in range(100)])

    @promise("Enqueue", "It adds all of them or none")
    @promise("Enqueue", "INVALID_ARGUMENT if the jobs could never fit")
    @promise("EnqueueRequest.per_job_results", "each job is added or refused on its own")
    def test_jobs_beyond_what_the_queue_holds_are_refused(self) -> None:
        self.set_queue(max_bytes=1000)
        jobs = [v1.JobSpec(body=bytes(size)) for size in (500, 900, 10)]
        self.assert_refused(self.refusal("Enqueue", queue=self.queue, jobs=jobs),
                            "INVALID_ARGUMENT", "INVALID_FIELD")
        self.assertEqual(self.counts().total_enqueued, 0)
        first, second, third = self.call("Enqueue", queue=self.queue, jobs=jobs,
                                         per_job_results=True).results
        self.assert_done([first, third], 2)
        self.assert_item(second, "RESOURCE_EXHAUSTED", "QUEUE_FULL_BYTES")
        self.assertEqual(second.job_id, 0)

    @promise("Enqueue", "or for each job with a dedup_key")
    def test_a_dedup_key_makes_a_repeat_harmless(self) -> None:
        first = self.enqueue(dedup_key="a")
        again = self.call("Enqueue", queue=self.queue, jobs=[v1.JobSpec(dedup_key="a")]).results[0]
        self.assertEqual(([again.job_id], again.deduplicated), (first, True))


class Reserve(Contract):
    def queues(self, count: int) -> list[str]:
        """Names of queues, which lie in different shards."""
        return [f"{self.queue}-{i}" for i in range(count)]

    @promise(
        "Reserve",
        "smallest priority first and, at equal priority, the one that was enqueued first",
    )
    @promise("ReserveResponse.jobs", "in the order in which they were chosen")
    def test_order_over_queues_of_several_shards(self) -> None:
        queues = self.queues(8)
        enqueued = {
            priority: [self.enqueue(queue=queue, priority=priority)[0] for queue in queues]
            for priority in (2, 0, 1)
        }
        expected = enqueued[0] + enqueued[1] + enqueued[2]
        for begin in (0, 10):
            jobs = self.reserve(10, queues=queues)
            self.assertEqual([job.id for job in jobs], expected[begin : begin + 10])

    @promise(
        "Reserve",
        "Queues that do not exist, are paused, or have max_reserved jobs leased are skipped.",
    )
    def test_paused_and_limited_queues_are_passed_over(self) -> None:
        missing, paused, limited, free = queues = self.queues(4)
        for queue in (paused, limited, free):
            self.enqueue(b"1", b"2", queue=queue)
        self.call("PauseQueue", queue=paused)
        self.call("UpdateQueue", queue=v1.Queue(name=limited, max_reserved=1))
        jobs = self.call("Reserve", queues=queues, max_jobs=10).jobs
        self.assertEqual(sorted(job.queue for job in jobs), [limited, free, free])
        self.reserve_none(queues=[missing])

    @promise("Reserve", "If no job is ready, the call waits for one")
    def test_waits_for_a_job(self) -> None:
        with concurrent.futures.ThreadPoolExecutor() as threads:
            waiting = threads.submit(self.reserve)
            job_id = self.enqueue()[0]
            self.assertEqual(waiting.result()[0].id, job_id)

    @promise("Reserve", "returns OK without jobs when `wait` is over")
    @promise("ReserveRequest.wait", "Unset or 0: do not wait.")
    def test_answers_without_jobs_when_the_wait_is_over(self) -> None:
        self.reserve_none(wait=span(0.05))
        self.reserve_none()

    @promise(
        "Reserve",
        "the jobs go back to their queues as if they had never been handed out; only their tokens "
        "have risen",
    )
    def test_a_cancelled_call_keeps_no_job(self) -> None:
        request = v1.ReserveRequest(queues=[self.queue], wait=span(LONG_S), lease=span(LONG_S))
        self.nodes.method("Reserve").future(request, timeout=WAIT_S).cancel()
        job_id = self.enqueue()[0]
        job = self.reserve()[0]
        self.assertEqual((job.id, job.attempts, job.failures), (job_id, 1, 0))

    @promise(
        "Reserve",
        "UNAVAILABLE with NODE_UNAVAILABLE also when the node drains while the call waits",
    )
    def test_a_drain_ends_a_waiting_call(self) -> None:
        with Nodes(self.binary, 1) as nodes:
            request = v1.ReserveRequest(queues=["q"], wait=span(LONG_S))
            waiting = nodes.method("Reserve").future(request, timeout=WAIT_S)
            # Calls of one connection are taken in order.
            nodes.method("ListQueues")(v1.ListQueuesRequest(), timeout=WAIT_S)
            nodes.nodes[0].signal(signal.SIGTERM)
            error = waiting.exception()
        self.assertIsInstance(error, grpc.RpcError)
        self.assert_refused(Refusal.of_call(error), "UNAVAILABLE", "NODE_UNAVAILABLE")

    @promise(
        "ReserveRequest.request_id",
        "A repeat returns the jobs of the first call whose leases are still valid",
    )
    @promise("ReserveResponse.replayed", "an earlier call with the same request_id got")
    def test_a_repeat_answers_the_same_jobs(self) -> None:
        self.enqueue(*[b"x"] * 4)
        first = self.call("Reserve", queues=[self.queue], max_jobs=2, request_id="a")
        again = self.call("Reserve", queues=[self.queue], max_jobs=2, request_id="a")
        self.assertEqual((first.replayed, again.replayed), (False, True))
        leases = [job.lease for job in first.jobs]
        self.assertEqual([job.lease for job in again.jobs], leases)
        self.assertEqual(self.counts().reserved, 2)
        self.call("Delete", leases=leases[:1])
        again = self.call("Reserve", queues=[self.queue], max_jobs=2, request_id="a")
        self.assertEqual([job.lease for job in again.jobs], leases[1:])

    @promise("ReserveRequest.request_id", "A call that found no ready job is not remembered")
    def test_a_call_without_a_job_can_be_repeated(self) -> None:
        self.reserve_none(request_id="a")
        self.enqueue()
        self.reserve(request_id="a")

    @promise("ReserveRequest.give_back", "gives back the jobs that a call with this request_id")
    @promise("ReserveRequest.give_back", "Requires a request_id")
    def test_gives_back_the_jobs_of_a_lost_answer(self) -> None:
        ids = self.enqueue(b"1", b"2")
        self.reserve(2, request_id="a")
        self.reserve_none(request_id="a", give_back=True)
        self.assertEqual([(job.id, job.attempts) for job in self.reserve(2)], [(i, 1) for i in ids])
        refusal = self.refusal("Reserve", queues=[self.queue], give_back=True)
        self.assert_refused(refusal, "INVALID_ARGUMENT", "INVALID_FIELD")

    @promise("ReserveRequest.queues", "1..1000. They need not exist. Duplicates are ignored.")
    def test_names_one_to_a_thousand_queues(self) -> None:
        self.enqueue(b"1", b"2")
        self.reserve_none(queues=[f"{self.queue}-{i}" for i in range(1000)])
        self.assertEqual(len(self.reserve(2, queues=[self.queue] * 3)), 2)
        self.assert_invalid("queues", "Reserve", queues=[])
        self.assert_invalid("queues", "Reserve", queues=[f"q{i}" for i in range(1001)])

    @promise(
        "ReserveRequest.max_jobs", "The maximum number of jobs to lease. 0..1000. Default and 0: 1."
    )
    def test_leases_up_to_max_jobs(self) -> None:
        self.enqueue(*[b"x"] * 1000)
        self.reserve(1, max_jobs=0)
        self.reserve(999, max_jobs=1000)
        self.assert_invalid("max_jobs", "Reserve", queues=[self.queue], max_jobs=1001)

    @promise(
        "ReserveRequest.max_jobs",
        "if more would exceed 3 MiB of payloads (a single job always fits)",
    )
    def test_an_answer_has_at_most_3_mib(self) -> None:
        self.enqueue(*[bytes(1_000_000)] * 4)
        self.reserve(3, max_jobs=4)
        self.reserve(1, max_jobs=4)

    @promise(
        "ReserveRequest.wait", "How long to wait for the first job if none is ready. 0..1 day."
    )
    def test_a_wait_is_a_day_at_most(self) -> None:
        self.enqueue()
        self.reserve(wait=span(DAY_S))
        for seconds in (-1, DAY_S + 1e-6):
            self.assert_invalid("wait", "Reserve", queues=[self.queue], wait=span(seconds))

    @promise("ReserveRequest.lease", "1 ms..30 days. Unset or 0: each job's own.")
    def test_a_lease_is_a_millisecond_to_30_days(self) -> None:
        self.enqueue(b"1", b"2", lease=span(1234))
        self.assertEqual(self.reserve(lease=span(30 * DAY_S))[0].lease_duration, span(30 * DAY_S))
        self.assertEqual(self.reserve(lease=None)[0].lease_duration, span(1234))
        for seconds in (0.000999, 30 * DAY_S + 1e-6):
            self.assert_invalid("lease", "Reserve", queues=[self.queue], lease=span(seconds))


class Settling(Contract):
    def leased(self) -> Any:
        self.enqueue()
        return self.reserve()[0].lease

    @promise("Delete", "Final: a deleted job is never handed out again.")
    @promise("Delete", "Without one, a repeat returns JOB_NOT_FOUND for jobs that were deleted.")
    def test_a_deleted_job_is_gone(self) -> None:
        lease = self.leased()
        self.assert_done(self.call("Delete", leases=[lease]).results, 1)
        self.assert_item(
            self.call("Delete", leases=[lease]).results[0], "NOT_FOUND", "JOB_NOT_FOUND"
        )
        self.reserve_none()

    @promise("Delete", "LEASE_INVALID (another worker may do the job again)")
    def test_a_lease_that_ended_deletes_nothing(self) -> None:
        job_id = self.enqueue()[0]
        old = self.reserve(lease=span(0.001))[0].lease
        new = self.reserve()[0].lease
        self.assertGreater(new.token, old.token)
        self.assert_item(
            self.call("Delete", leases=[old]).results[0], "FAILED_PRECONDITION", "LEASE_INVALID"
        )
        self.assertEqual(self.peek(job_id).state, v1.JOB_STATE_RESERVED)

    @promise("Release", "They keep their ids, so they also keep their places.")
    def test_a_released_job_is_next_again(self) -> None:
        first, second = self.enqueue(b"1", b"2")
        self.call("Release", leases=[self.reserve()[0].lease])
        self.assertEqual([job.id for job in self.reserve(2)], [first, second])

    @promise("Release", "Without one, a repeat returns LEASE_INVALID for jobs that were settled.")
    @promise("Bury", "Without one, a repeat returns LEASE_INVALID for jobs that were settled.")
    def test_a_repeated_release_or_bury_is_refused(self) -> None:
        for method in ("Release", "Bury"):
            lease = self.leased()
            self.assert_done(self.call(method, leases=[lease]).results, 1)
            self.assert_item(
                self.call(method, leases=[lease]).results[0], "FAILED_PRECONDITION", "LEASE_INVALID"
            )

    @promise("Touch", "Idempotency: repeating is harmless.")
    def test_touch_renews_a_lease(self) -> None:
        self.enqueue()
        job = self.reserve(lease=span(LONG_S))[0]
        for _ in range(2):
            result = self.call("Touch", leases=[job.lease], lease=span(2 * LONG_S)).results[0]
            self.assertEqual(result.state, v1.JOB_STATE_RESERVED)
            self.assertGreater(
                result.lease_expire_time.ToMicroseconds(), job.lease_expire_time.ToMicroseconds()
            )

    @promise(
        "Bury", "Sets jobs aside (JOB_STATE_BURIED, BY_WORKER) until they are kicked or deleted."
    )
    def test_a_buried_job_waits_for_a_kick(self) -> None:
        lease = self.leased()
        self.call("Bury", leases=[lease])
        job = self.peek(lease.job_id)
        self.assertEqual(
            (job.state, job.buried_reason), (v1.JOB_STATE_BURIED, v1.BURIED_REASON_BY_WORKER)
        )
        self.reserve_none()
        self.call("KickJobs", job_ids=[job.id])
        self.assertEqual(self.reserve()[0].id, job.id)


class Kicking(Contract):
    @promise(
        "Kick", "Makes buried or delayed jobs of a queue ready: oldest buried or soonest due first."
    )
    def test_order_of_kicks(self) -> None:
        first, second, third = self.enqueue(b"1", b"2", b"3")
        leases = {job.id: job.lease for job in self.reserve(3)}
        for job_id in (third, first, second):
            self.call("Bury", leases=[leases[job_id]])
        self.assertEqual(self.call("Kick", queue=self.queue, max_jobs=2).kicked_jobs, 2)
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [first, third])

        late, soon = (self.enqueue(delay=span(LONG_S * factor))[0] for factor in (2, 1))
        self.call("Kick", queue=self.queue, max_jobs=1, **{"from": v1.KICK_FROM_DELAYED})
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [first, third, soon])
        self.assertEqual(self.listed(v1.JOB_STATE_DELAYED), [late])

    @promise(
        "KICK_FROM_BURIED_ELSE_DELAYED",
        "Only buried ones if there are any, otherwise delayed ones.",
    )
    def test_delayed_jobs_are_kicked_if_none_is_buried(self) -> None:
        self.bury(1)
        self.enqueue(delay=span(LONG_S))
        either = {"from": v1.KICK_FROM_BURIED_ELSE_DELAYED}
        for delayed in (1, 0):
            self.assertEqual(
                self.call("Kick", queue=self.queue, max_jobs=9, **either).kicked_jobs, 1)
            self.assertEqual(self.counts().delayed, delayed)

    @promise("KickRequest.max_jobs", "1..1000000. Required.")
    @promise("KickRequest.request_id", "With one, max_jobs is at most 1000.")
    def test_bounds_of_a_kick(self) -> None:
        self.bury(3)
        self.assertEqual(self.call("Kick", queue=self.queue, max_jobs=1_000_000).kicked_jobs, 3)
        self.call("Kick", queue=self.queue, max_jobs=1000, request_id="a")
        for fields in (
            {"max_jobs": 0},
            {"max_jobs": 1_000_001},
            {"max_jobs": 1001, "request_id": "a"},
        ):
            self.assert_invalid("max_jobs", "Kick", queue=self.queue, **fields)

    @promise("KickJobs", "Makes 1..1000 buried or delayed jobs ready, by id.")
    def test_kicks_jobs_by_id(self) -> None:
        jobs = self.bury(1) + self.enqueue(delay=span(LONG_S))
        self.assert_done(self.call("KickJobs", job_ids=jobs).results, 2)
        self.assertEqual(self.listed(v1.JOB_STATE_READY), jobs)
        self.assertEqual(len(self.call("KickJobs", job_ids=NO_JOBS).results), 1000)
        for count in (0, 1001):
            self.assert_invalid("job_ids", "KickJobs", job_ids=[1] * count)

    @promise("KickJobs", "Item errors: JOB_NOT_FOUND, JOB_NOT_KICKABLE")
    def test_only_buried_and_delayed_jobs_can_be_kicked(self) -> None:
        ready, gone = self.enqueue(b"1", b"2")
        self.call("DeleteJobs", job_ids=[gone])
        results = self.call("KickJobs", job_ids=[ready, gone]).results
        self.assert_item(results[0], "FAILED_PRECONDITION", "JOB_NOT_KICKABLE")
        self.assert_item(results[1], "NOT_FOUND", "JOB_NOT_FOUND")


class Peek(Contract):
    @promise(
        "Peek",
        "Reads one job: by id, by dedup key, or the next of a state in a queue. Changes nothing "
        "and leases nothing.",
    )
    def test_reads_a_job_by_id_or_state(self) -> None:
        first = self.enqueue(b"1", b"2")[0]
        by_id = self.peek(first)
        target = v1.NextJob(queue=self.queue, state=v1.JOB_STATE_READY)
        self.assertEqual(self.call("Peek", next=target).job, by_id)
        self.assertEqual(
            (by_id.body, by_id.state, by_id.counters.reserves), (b"1", v1.JOB_STATE_READY, 0)
        )

    @promise("Peek", "Sees everything acknowledged before the call.")
    def test_every_node_sees_what_was_acknowledged(self) -> None:
        for _ in range(20):
            job_id = self.enqueue()[0]
            self.assertEqual(self.peek(job_id).id, job_id)

    @promise("Peek", "NOT_FOUND with JOB_NOT_FOUND, or QUEUE_NOT_FOUND (next of a state only)")
    def test_refuses_what_is_not_there(self) -> None:
        target = v1.NextJob(queue=self.queue, state=v1.JOB_STATE_READY)
        self.assert_refused(self.refusal("Peek", next=target), "NOT_FOUND", "QUEUE_NOT_FOUND")
        job_id = self.enqueue()[0]
        self.call("DeleteJobs", job_ids=[job_id])
        for fields in ({"next": target}, {"job_id": job_id}):
            self.assert_refused(self.refusal("Peek", **fields), "NOT_FOUND", "JOB_NOT_FOUND")

    @promise("PeekRequest.target", "What to look at. Required.")
    @promise("NextJob.state", "The state. Required.")
    def test_needs_a_target_with_a_state(self) -> None:
        self.assert_refused(self.refusal("Peek"), "INVALID_ARGUMENT", "INVALID_FIELD")
        self.assert_invalid("next.state", "Peek", next=v1.NextJob(queue=self.queue))

    @promise("PeekRequest.view", "Default: FULL.")
    def test_a_basic_view_has_no_payload(self) -> None:
        job_id = self.enqueue(b"body", dedup_key="a", attributes={"k": "v"})[0]
        full = self.peek(job_id)
        basic = self.call("Peek", job_id=job_id, view=v1.JOB_VIEW_BASIC).job
        self.assertEqual(
            (full.body, full.dedup_key, dict(full.attributes)), (b"body", "a", {"k": "v"})
        )
        self.assertEqual((basic.body, basic.dedup_key, dict(basic.attributes)), (b"", "", {}))
        self.assertEqual(basic.payload_bytes, full.payload_bytes)

    @promise("PeekRequest.stale", "the node answers from its own copy without asking the leader")
    def test_every_copy_gets_to_have_the_job(self) -> None:
        job_id = self.enqueue()[0]

        def seen() -> Any:
            try:
                return self.call("Peek", job_id=job_id, stale=True).job.id == job_id
            except grpc.RpcError:
                return False

        for _ in self.nodes.nodes:
            self.eventually(seen)


class ListJobs(Contract):
    @promise(
        "ListJobs",
        "READY by (priority, id), DELAYED and RESERVED by when that ends, BURIED and "
        "FINISHED by when that began",
    )
    def test_order_of_each_state(self) -> None:
        ready = [self.enqueue(priority=priority)[0] for priority in (5, 3, 5)]
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [ready[1], ready[0], ready[2]])
        delayed = [self.enqueue(delay=span(LONG_S * factor))[0] for factor in (3, 1, 2)]
        self.assertEqual(self.listed(v1.JOB_STATE_DELAYED), [delayed[1], delayed[2], delayed[0]])
        leased = [self.reserve(lease=span(LONG_S * factor))[0] for factor in (3, 1, 2)]
        ids = [job.id for job in leased]
        self.assertEqual(self.listed(v1.JOB_STATE_RESERVED), [ids[1], ids[2], ids[0]])
        for job in leased:
            self.call("Bury", leases=[job.lease])
        self.assertEqual(self.listed(v1.JOB_STATE_BURIED), ids)

    @promise("ListJobs", "A job that does not move is on exactly one page.")
    @promise(
        "ListJobsRequest.page_token",
        "Only page_size and view may differ from the previous request.",
    )
    def test_pages_have_each_job_once(self) -> None:
        expected = self.enqueue(*[b"x"] * 50)
        seen: list[int] = []
        token, size = "", 1
        while token or not seen:
            page = self.call(
                "ListJobs",
                queue=self.queue,
                state=v1.JOB_STATE_READY,
                page_size=size,
                page_token=token,
                view=1 + size % 2,
            )
            seen += [job.id for job in page.jobs]
            token, size = page.next_page_token, size + 3
            if len(seen) > 10:
                self.enqueue()  # behind all others
        self.assertEqual(seen[:50], expected)
        self.assertEqual(len(set(seen)), len(seen))

    @promise("ListJobsRequest.page_size", "0..1000. Default and 0: 100.")
    def test_bounds_of_a_page(self) -> None:
        self.enqueue(*[b"x"] * 150)
        self.assertEqual(len(self.listed(v1.JOB_STATE_READY)), 100)
        self.assertEqual(len(self.listed(v1.JOB_STATE_READY, page_size=1000)), 150)
        self.assert_invalid(
            "page_size", "ListJobs", queue=self.queue, state=v1.JOB_STATE_READY, page_size=1001
        )

    @promise("ListJobsRequest.view", "Default: BASIC.")
    def test_bodies_are_listed_on_demand(self) -> None:
        self.enqueue(b"body")
        for view, body in ((0, b""), (v1.JOB_VIEW_FULL, b"body")):
            jobs = self.call("ListJobs", queue=self.queue, state=v1.JOB_STATE_READY, view=view).jobs
            self.assertEqual([job.body for job in jobs], [body])

    @promise("ListJobs", "NOT_FOUND with QUEUE_NOT_FOUND")
    def test_refuses_a_queue_that_does_not_exist(self) -> None:
        refusal = self.refusal("ListJobs", queue=self.queue, state=v1.JOB_STATE_READY)
        self.assert_refused(refusal, "NOT_FOUND", "QUEUE_NOT_FOUND")


class DeleteJobs(Contract):
    @promise("DeleteJobs", "Deletes 1..1000 jobs by id, in any queue, without a lease.")
    def test_deletes_jobs_of_any_state(self) -> None:
        jobs = self.bury(1) + self.enqueue(delay=span(LONG_S)) + self.enqueue()
        jobs += self.enqueue(queue=self.queue + "-other")
        self.assert_done(self.call("DeleteJobs", job_ids=jobs).results, 4)
        self.assertEqual(self.counts().total_deleted, 3)
        for count in (0, 1001):
            self.assert_invalid("job_ids", "DeleteJobs", job_ids=[1] * count)

    @promise("DeleteJobs", "JOB_RESERVED (a worker has it, and cancel_reserved is not set)")
    @promise("DeleteJobsRequest.cancel_reserved", "True: delete it. Its lease becomes invalid")
    def test_leaves_reserved_jobs_unless_told(self) -> None:
        job_id = self.enqueue()[0]
        lease = self.reserve()[0].lease
        self.assert_item(
            self.call("DeleteJobs", job_ids=[job_id]).results[0],
            "FAILED_PRECONDITION",
            "JOB_RESERVED",
        )
        self.assert_done(self.call("DeleteJobs", job_ids=[job_id], cancel_reserved=True).results, 1)
        self.assert_item(
            self.call("Touch", leases=[lease]).results[0], "NOT_FOUND", "JOB_NOT_FOUND"
        )
