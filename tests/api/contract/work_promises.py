"""work.proto: the Work stream."""

import signal
from collections.abc import Callable
from typing import Any

from tests.api.contract.contract import LONG_S, Contract, Refusal, promise, span, with_binary_id
from tests.api.contract.nodes import Nodes
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class Worker(Contract):
    """A test with one worker on the test's queue."""

    def work(self, nodes: Nodes | None = None, **subscribe: Any) -> Stream:
        fields = {"queues": [self.queue], "lease": span(LONG_S), **subscribe}
        method = (nodes or self.nodes).method("Work")
        return Stream(method, v1.WorkRequest(subscribe=v1.Subscribe(**fields)))

    def settle(self, stream: Stream, sequence: int, **action: Any) -> Any:
        """Sends a settlement, and returns its result."""
        settlement = v1.Settlement(sequence=sequence, **action)
        stream.send(v1.WorkRequest(settlements=[settlement]))
        return stream.until(
            lambda: [result for result in stream.parts("results") if result.sequence == sequence]
        )[0]

    def assert_ends(self, stream: Stream, code: str, reason: str) -> None:
        error = stream.end()
        self.assertIsNotNone(error, "it ended with OK")
        self.assert_refused(Refusal.of_call(error), code, reason)


class Subscribing(Worker):
    @promise("WorkResponse.window", "Set in the first message, which answers the subscription.")
    def test_the_window_comes_first(self) -> None:
        with self.work() as stream:
            window = stream.until(lambda: stream.answers)[0].window
            self.assertTrue(window.settlements_max > 0 and window.credits_max > 0, window)

    @promise(
        "Work",
        "INVALID_ARGUMENT does, for example if the first message does not subscribe, or a later "
        "one does.",
    )
    @promise("WorkRequest.subscribe", "Set in the first message and in no other.")
    def test_only_the_first_message_subscribes(self) -> None:
        subscribe = v1.WorkRequest(subscribe=v1.Subscribe(queues=[self.queue]))
        with Stream(self.nodes.method("Work"), v1.WorkRequest(add_credits=1)) as stream:
            self.assert_ends(stream, "INVALID_ARGUMENT", "INVALID_FIELD")
        with Stream(self.nodes.method("Work"), subscribe, subscribe) as stream:
            self.assert_ends(stream, "INVALID_ARGUMENT", "INVALID_FIELD")

    @promise("Subscribe.queues", "1..1000. They need not exist.")
    @promise("Subscribe.credits", "How many jobs the server may push at first. 0..10000.")
    @promise("Subscribe.lease", "1 ms..30 days.")
    def test_bounds_of_a_subscription(self) -> None:
        with self.work(
            queues=[f"{self.queue}-{i}" for i in range(1000)], credits=10000, lease=span(0.001)
        ) as stream:
            stream.until(lambda: stream.answers)
        wrong: dict[str, Any]
        for wrong in (
            {"queues": []},
            {"queues": [f"q{i}" for i in range(1001)]},
            {"credits": 10001},
            {"lease": span(0.0005)},
        ):
            with self.work(**wrong) as stream:
                self.assert_ends(stream, "INVALID_ARGUMENT", "INVALID_FIELD")


class Pushing(Worker):
    @promise("WorkResponse.jobs", "Jobs, each with its lease. Each uses one credit.")
    @promise("WorkRequest.add_credits", "How many more jobs the server may push.")
    def test_a_job_uses_a_credit(self) -> None:
        ids = self.enqueue(*[b"x"] * 5)
        with self.work(credits=2) as stream:
            stream.until_parts("jobs", 2)
            stream.send(v1.WorkRequest(add_credits=1))
            jobs = stream.until_parts("jobs", 3)
            self.settle(stream, 1, delete_jobs=v1.DeleteRequest(leases=[jobs[0].lease]))
            self.assertEqual([job.id for job in stream.parts("jobs")], ids[:3])
        self.assertTrue(all(job.state == v1.JOB_STATE_RESERVED for job in jobs))

    @promise(
        "Subscribe.max_held_jobs",
        "The server pushes another job whenever the worker stops holding one, for whatever reason: "
        "it was settled, expired or was cancelled.",
    )
    def test_a_worker_holds_max_held_jobs(self) -> None:
        ids = self.enqueue(*[b"x"] * 4)
        with self.work(max_held_jobs=2) as stream:
            jobs = stream.until_parts("jobs", 2)
            self.assertEqual(self.counts().reserved, 2)
            self.settle(stream, 1, delete_jobs=v1.DeleteRequest(leases=[jobs[0].lease]))
            stream.until_parts("jobs", 3)
            self.call("DeleteJobs", job_ids=[jobs[1].id], cancel_reserved=True)
            jobs = stream.until_parts("jobs", 4)
            self.assertEqual([job.id for job in jobs], ids)

    @promise(
        "WorkRequest.stop_pushing",
        "push no more jobs on this stream, regardless of its credits. The stream stays open, so "
        "that the worker can finish and settle the jobs that it has.",
    )
    @promise("WorkResponse.pushing_stopped", "no more jobs follow on this stream")
    def test_a_worker_can_finish_the_jobs_in_hand(self) -> None:
        self.enqueue()
        with self.work(credits=5) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            stream.send(v1.WorkRequest(stop_pushing=True))
            stream.until(lambda: any(answer.pushing_stopped for answer in stream.answers))
            self.enqueue()
            result = self.settle(stream, 1, delete_jobs=v1.DeleteRequest(leases=[lease]))
            self.assert_done(result.results, 1)
            self.assertEqual(len(stream.parts("jobs")), 1)
        self.assertEqual(self.counts().ready, 1)


class Settling(Worker):
    @promise("Settlement.action", "The outcome. Required.")
    @promise("SettlementResult.results", "One for each lease, in the order of the settlement.")
    def test_each_fate(self) -> None:
        self.enqueue(b"1", b"2", b"3")
        with self.work(credits=3) as stream:
            leases = [job.lease for job in stream.until_parts("jobs", 3)]
            touched = self.settle(stream, 1, touch_jobs=v1.TouchRequest(leases=leases))
            released = self.settle(
                stream, 2, release_jobs=v1.ReleaseRequest(leases=leases[:1], delay=span(LONG_S))
            )
            buried = self.settle(stream, 3, bury_jobs=v1.BuryRequest(leases=leases[1:2]))
            deleted = self.settle(stream, 4, delete_jobs=v1.DeleteRequest(leases=leases))
        states = [
            [result.state for result in settled.results] for settled in (touched, released, buried)
        ]
        self.assertEqual(
            states, [[v1.JOB_STATE_RESERVED] * 3, [v1.JOB_STATE_DELAYED], [v1.JOB_STATE_BURIED]]
        )
        for result in deleted.results[:2]:
            self.assert_item(result, "FAILED_PRECONDITION", "LEASE_INVALID")
        self.assert_done(deleted.results[2:], 1)

    @promise(
        "WorkRequest.settlements", "Jobs that were reserved elsewhere may be settled here, too."
    )
    def test_a_job_that_was_reserved_elsewhere(self) -> None:
        self.enqueue()
        lease = self.reserve()[0].lease
        with self.work() as stream:
            deleted = self.settle(stream, 1, delete_jobs=v1.DeleteRequest(leases=[lease]))
        self.assert_done(deleted.results, 1)

    @promise(
        "SettlementResult.error",
        "Why the settlement as a whole was refused, as the unary call would have failed.",
    )
    def test_a_refused_settlement_does_not_end_the_stream(self) -> None:
        self.enqueue()
        with self.work(credits=1) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            refused = self.settle(stream, 1, delete_jobs=v1.DeleteRequest())
            self.assert_refused(Refusal.of(refused.error), "INVALID_ARGUMENT", "INVALID_FIELD")
            deleted = self.settle(stream, 2, delete_jobs=v1.DeleteRequest(leases=[lease]))
            self.assert_done(deleted.results, 1)

    @promise("SettlementResult.error", "Why the settlement as a whole was refused")
    def test_a_settlement_that_cannot_be_parsed_is_refused_alone(self) -> None:
        self.enqueue(b"1", b"2")
        leases = [job.lease for job in self.reserve(2)]
        wrong, right = (v1.DeleteRequest(leases=[lease]) for lease in leases)
        action = with_binary_id(wrong)
        tag = v1.Settlement.DESCRIPTOR.fields_by_name["delete_jobs"].number << 3 | 2
        settlement = bytes([8, 1, tag, len(action)]) + action  # its sequence is 1
        tag = v1.WorkRequest.DESCRIPTOR.fields_by_name["settlements"].number << 3 | 2
        subscribe = v1.WorkRequest(subscribe=v1.Subscribe(queues=[self.queue]))
        with Stream(self.nodes.raw_method("Work"), subscribe) as stream:
            stream.send(bytes([tag, len(settlement)]) + settlement)
            refused = stream.until_parts("results", 1)[0]
            self.assertEqual(refused.sequence, 1)
            self.assert_refused(Refusal.of(refused.error), "INVALID_ARGUMENT", "INVALID_FIELD")
            self.assert_done(self.settle(stream, 2, delete_jobs=right).results, 1)

    @promise(
        "SettlementResult.replayed",
        "the remembered answer to an earlier one with the same request_id",
    )
    def test_a_repeated_settlement_is_replayed(self) -> None:
        self.enqueue()
        lease = self.reserve()[0].lease
        request = v1.DeleteRequest(leases=[lease], request_id="a")
        with self.work() as stream:
            first, again = (self.settle(stream, i, delete_jobs=request) for i in (1, 2))
        self.assertEqual((first.replayed, again.replayed), (False, True))
        self.assertEqual(first.results, again.results)

    @promise("WorkResponse.results", "In the order sent for one shard")
    def test_results_come_in_the_order_sent(self) -> None:
        self.enqueue(*[b"x"] * 200)
        with self.work(credits=200) as stream:
            leases = [job.lease for job in stream.until_parts("jobs", 200)]
            stream.send(
                *[
                    v1.WorkRequest(
                        settlements=[
                            v1.Settlement(sequence=i, delete_jobs=v1.DeleteRequest(leases=[lease]))
                        ]
                    )
                    for i, lease in enumerate(leases)
                ]
            )
            results = stream.until_parts("results", 200)
        self.assertEqual([result.sequence for result in results], list(range(200)))


class Ending(Worker):
    @promise("Work", "the server answers outstanding settlements and ends with OK")
    def test_a_half_close_ends_the_stream_with_ok(self) -> None:
        self.enqueue()
        with self.work(credits=1) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            stream.send(
                v1.WorkRequest(
                    settlements=[
                        v1.Settlement(sequence=1, delete_jobs=v1.DeleteRequest(leases=[lease]))
                    ]
                )
            )
            stream.half_close()
            self.assertIsNone(stream.end())
            self.assert_done(stream.parts("results")[0].results, 1)

    @promise(
        "ON_DISCONNECT_EXPIRE",
        "The leases stay valid until they expire: the worker may settle "
        "them on another stream or by unary calls.",
    )
    @promise("Subscribe.on_disconnect", "Default: EXPIRE.")
    def test_leases_outlive_the_stream(self) -> None:
        self.enqueue()
        with self.work(credits=1) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            stream.half_close()
            stream.end()
        self.assert_done(self.call("Delete", leases=[lease]).results, 1)

    @promise(
        "ON_DISCONNECT_RELEASE",
        "The leases end as soon as the server notices the end, and the jobs are ready again, in "
        "order.",
    )
    @promise("ON_DISCONNECT_RELEASE", "No failure is counted.")
    def test_leases_end_with_the_stream(self) -> None:
        ids = self.enqueue(b"1", b"2", b"3")
        with self.work(credits=2, on_disconnect=v1.ON_DISCONNECT_RELEASE) as stream:
            stream.until_parts("jobs", 2)
        self.eventually(lambda: self.counts().ready == 3)
        self.assertEqual(
            [(job.id, job.failures) for job in self.reserve(3)], [(job_id, 0) for job_id in ids]
        )

    @promise("Job.losses", "How often its worker vanished with it")
    def test_a_broken_stream_loses_its_jobs(self) -> None:
        self.enqueue()
        with self.work(credits=1, on_disconnect=v1.ON_DISCONNECT_RELEASE) as stream:
            stream.until_parts("jobs", 1)
            stream.half_close()
            stream.end()
        job = self.reserve()[0]
        self.assertEqual(job.losses, 0)
        self.call("Release", leases=[job.lease])
        with self.work(credits=1, on_disconnect=v1.ON_DISCONNECT_RELEASE) as stream:
            stream.until_parts("jobs", 1)
            stream.call.cancel()
        self.assertEqual(self.reserve()[0].losses, 1)

    @promise("WorkResponse.cancelled", "Leases of this stream that the worker did not end itself")
    @promise("CANCEL_REASON_EXPIRED", "It was not settled or touched in time.")
    @promise("CANCEL_REASON_DELETED", "The job was deleted by id (DeleteJobs)")
    @promise("CANCEL_REASON_PURGED", "The job was purged, or its queue deleted.")
    def test_a_worker_learns_that_its_lease_ended(self) -> None:
        ends: dict[int, Callable[[Any], Any]] = {
            v1.CANCEL_REASON_DELETED: lambda job: self.call(
                "DeleteJobs", job_ids=[job.id], cancel_reserved=True
            ),
            v1.CANCEL_REASON_PURGED: lambda job: self.call("PurgeQueue", queue=self.queue),
            v1.CANCEL_REASON_EXPIRED: lambda job: self.call(
                "Touch", leases=[job.lease], lease=span(0.001)
            ),
        }
        for reason, end in ends.items():
            self.enqueue()
            with self.work(credits=1) as stream:
                job = stream.until_parts("jobs", 1)[0]
                end(job)
                cancelled = stream.until_parts("cancelled", 1)[0]
                self.assertEqual((cancelled.lease, cancelled.reason), (job.lease, reason))
            self.call("DeleteQueue", name=self.queue)

    @promise("WorkResponse.drain", "Set when the server is about to stop: it pushes no more jobs.")
    @promise("WorkResponse.drain", "At the deadline the stream ends with UNAVAILABLE.")
    def test_a_drain_is_announced(self) -> None:
        with Nodes(self.binary, 1) as nodes, self.work(nodes) as stream:
            stream.until(lambda: stream.answers)
            nodes.nodes[0].signal(signal.SIGTERM)
            stream.until(lambda: any(answer.HasField("drain") for answer in stream.answers))
            self.assert_ends(stream, "UNAVAILABLE", "NODE_UNAVAILABLE")
