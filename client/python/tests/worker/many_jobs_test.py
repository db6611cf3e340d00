"""Handlers for many jobs, on a real node: many_jobs_test.py HOLDFAST"""

import asyncio
import os
import pathlib
import signal
import threading
import warnings
from collections import Counter, UserList
from typing import Any
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from tests.clients.cluster import Cluster

from holdfast_queue import (
    Bury,
    Client,
    FakeHoldfast,
    HoldfastError,
    Item,
    Job,
    ResultLost,
    Retry,
    RetryPolicy,
    Skip,
    Snooze,
    TemporaryNode,
    Worker,
    trace_jobs,
)
from holdfast_queue._worker._policies import Policies

EXAMPLE = pathlib.Path(__file__).parents[2] / "examples" / "many_jobs.py"
SLOW = RetryPolicy(max_attempts=5, backoff_min="1h", backoff_max="1h")
ONCE = RetryPolicy(max_attempts=1)
TWICE = RetryPolicy(max_attempts=2, backoff_min=0.01)
ENDLESS = RetryPolicy(max_attempts="unlimited", backoff_min="1h")


class ListTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.calls: list[list[Any]] = []
        self.gate = threading.Event()

    def add(self, items: Any, **options: Any) -> list[int]:
        return self.hf.enqueue_many(self.queue, items, keep_finished="1h", **options)

    def serve(self, handler: Any = None, rules: Any = None, **options: Any) -> Worker:
        """Calls start only when they are full, unless `rules` has a max_wait."""

        def handle(jobs: list[Job]) -> Any:
            self.calls.append([job.data for job in jobs])
            return handler and handler(jobs)

        worker = self.worker(**options)
        is_async = asyncio.iscoroutinefunction(handler)
        rules = {"max_jobs": 3, "max_wait": "1h", **(rules or {})}
        worker.jobs(self.queue, **rules)(handler if is_async else handle)
        return self.start(worker)

    def start(self, worker: Worker) -> Worker:
        self.addCleanup(worker.close)
        self.addCleanup(self.gate.set)
        worker.start()
        return worker

    def states(self, ids: list[int]) -> list[str]:
        """Such as "done" or "delayed 1", with the number of failures."""
        jobs = [self.hf.get_job(one, with_finished=True) for one in ids]
        return [f"{job.outcome or job.state} {job.failures or ''}".strip() for job in jobs]

    def expect_states(self, ids: list[int], *states: str) -> None:
        try:
            wait_until(lambda: self.states(ids) == list(states))
        except AssertionError:
            self.assertEqual(self.states(ids), list(states))

    def follow_ups(self, count: int) -> list[Any]:
        """Waits for exactly so many. They may pass through the outbox."""
        queue = self.queue + "-next"
        wait_until(lambda: [one.counts.ready for one in self.hf.list_queues(queue)] == [count])
        return [job.data for job in self.hf.list_jobs(queue, "ready")]

    def held(self, worker: Worker) -> int:
        return len(worker._engines.all[0]._leases._held)

    def next_queue(self) -> None:
        self.queue += "+"
        self.calls = []


class CollectingTest(ListTest):
    def test_a_backlog_gives_full_calls_with_the_defaults(self) -> None:
        self.hf.enqueue_many(self.queue, range(1500))
        worker = self.worker()
        worker.jobs(self.queue)(lambda jobs: self.calls.append([job.data for job in jobs]))
        self.start(worker)
        wait_until(lambda: worker.status().counts["done"] == 1500)
        self.assertEqual(sorted(self.calls), [[*range(n, n + 100)] for n in range(0, 1500, 100)])

    def test_leases_are_renewed_until_max_wait_starts_a_smaller_call(self) -> None:
        ids = self.add([1, 2])
        self.serve(rules={"max_wait": 1.5}, lease=1)
        self.expect_states(ids, "done", "done")
        self.assertEqual(self.calls, [[1, 2]])

    def test_a_worker_holds_one_list_for_each_slot(self) -> None:
        self.add(range(30))
        worker = self.serve(lambda jobs: self.gate.wait(), concurrency=2)
        wait_until(lambda: len(self.calls) == 2)
        (feed,) = worker._engines.all[0].feed._feeds
        feed.top_up()
        self.assertEqual((self.held(worker), feed._link.credits), (6, 0))
        self.assertEqual(worker.status().running, 2)

    def test_other_queues_run_during_the_collecting_and_are_not_hoarded(self) -> None:
        other, started = self.queue + "-other", []
        worker = self.worker(concurrency=2)
        worker.jobs(self.queue, max_wait="1h")(self.calls.append)
        worker.job(other)(lambda job: (started.append(job), self.gate.wait()))
        self.add([1])
        self.start(worker)
        wait_until(lambda: self.held(worker) == 1)
        self.hf.enqueue_many(other, range(50))
        wait_until(lambda: len(started) == 2)
        self.assertEqual((self.hf.get_queue(other).counts.reserved, self.calls), (2, []))

    def test_queues_with_backlogs_take_turns_at_one_slot(self) -> None:
        queues, order = [self.queue + name for name in "abc"], []

        def note(queue: str) -> None:
            self.gate.wait()
            order.append(queue)
            if len(order) < 9:  # Each other queue has its next jobs here by the end of this call.
                others = [one for one in queues if one != queue]
                wait_until(lambda: {h.job.queue for h in held()}.issuperset(others))

        def held() -> list[Any]:
            leases = worker._engines.all[0]._leases._held.copy()
            return [one for one in leases.values() if not one.settling]

        worker = self.worker(concurrency=1)
        worker.job(queues[0])(lambda job: note(job.queue))
        for queue in queues[1:]:
            worker.jobs(queue, max_jobs=2, max_wait=0)(lambda jobs: note(jobs[0].queue))
        for queue in queues:
            self.hf.enqueue_many(queue, range(40))
        self.start(worker)
        self.gate.set()
        wait_until(lambda: len(order) >= 9)
        self.assertGreaterEqual(min(order[:9].count(queue) for queue in queues), 2, order)

    def test_close_gives_back_collected_jobs_and_waits_for_calls(self) -> None:
        ids = self.add(range(5))
        worker = self.serve(lambda jobs: self.gate.wait())
        wait_until(lambda: self.calls and self.held(worker) == 5)
        closer = threading.Thread(target=worker.close)
        closer.start()
        self.expect_states(ids, *["reserved"] * 3, "ready", "ready")
        self.gate.set()
        closer.join()
        self.assertEqual(self.states(ids), [*["done"] * 3, "ready", "ready"])
        self.serve(rules={"max_jobs": 2})
        wait_until(lambda: self.calls == [[0, 1, 2], [3, 4]], "a call for the returned jobs")

    def test_a_stop_costs_the_jobs_of_a_call_nothing(self) -> None:
        for processes in (False, True):
            self.next_queue()
            ids = self.add(range(3))
            handler = lambda jobs: jobs[2].cancelled.wait()  # noqa: E731
            worker = self.serve(handler, stop_timeout=0, processes=processes)
            wait_until(lambda worker=worker: worker.status().running)
            self.assertTrue(worker.close())
            self.assertEqual(self.states(ids), ["ready"] * 3)

    def test_a_drain_does_not_wait_for_a_full_call(self) -> None:
        with TemporaryNode(test_clock=True) as node, node.client() as hf:
            hf.enqueue_many("index", range(5))
            worker = Worker(hf)
            worker.jobs("index", max_wait="1h")(self.calls.append)
            self.assertEqual(node.drain(worker).done, 5)

    def test_the_example_runs(self) -> None:
        code = EXAMPLE.read_text(encoding="utf-8").replace("127.0.0.1:7400", self.node.endpoint)
        self.python("-c", code)
        self.expect("indexed ['Emma', 'Ulysses']")
        (job,) = wait_until(lambda: list(self.hf.list_jobs("index", "buried")))
        self.assertIn("Log:\nthe fields are []", self.failure(job.id).stack)


class VerdictTest(ListTest):
    def test_each_job_has_its_own_verdict_result_and_follow_ups(self) -> None:
        def handle(jobs: list[Job]) -> list[int]:
            jobs.reverse()
            errors = [KeyError("k"), "text", Retry(delay="1h"), Snooze(delay="1h"), Bury, Skip()]
            for job in jobs:
                job.follow_up(job.queue + "-next", job.data)
                job.log(f"job {job.data}")
                if job.data < len(errors):
                    job.fail(errors[job.data])
            return [job.data * 2 for job in jobs]

        async def handle_async(jobs: list[Job]) -> list[int]:
            return handle(jobs)

        for handler, processes in ((handle, False), (handle_async, False), (handle, True)):
            self.next_queue()
            self.hf.update_queue(self.queue, retry_policy=SLOW)
            ids = self.add(range(8))
            worker = self.serve(handler, {"max_jobs": 8}, processes=processes)
            self.expect_states(ids, *["delayed 1"] * 3, "delayed", "buried", *["done"] * 3)
            worker.close()
            self.assertEqual([self.hf.wait_for_job(one) for one in ids[6:]], [12, 14])
            first, second = self.failure(ids[0]), self.failure(ids[1])
            self.assertEqual((first.type, second.message), ("KeyError", "text"))
            self.assertTrue(second.stack.endswith("Log:\njob 1"))
            self.assertCountEqual(self.follow_ups(3), [5, 6, 7])

    def test_results_come_from_a_dict_and_never_from_a_list_of_another_length(self) -> None:
        ids = self.add(range(6))
        self.serve(lambda jobs: [1, 2] if jobs[0].data else {jobs[0]: "a", jobs[2].id: "c"})
        self.assertEqual([self.hf.wait_for_job(one) for one in ids[:3]], ["a", None, "c"])
        self.assertRaisesRegex(ResultLost, "one result for each", self.hf.wait_for_job, ids[3])

    def test_a_dict_has_results_for_jobs_that_the_handler_took_from_its_list(self) -> None:
        def handle(jobs: list[Job]) -> dict[Job, int]:
            return {job: job.data * 2 for job in [jobs.pop() for _ in range(len(jobs))]}

        ids = self.add(range(3))
        self.serve(handle)
        self.assertEqual([self.hf.wait_for_job(one) for one in ids], [0, 2, 4])

    def test_the_column_names_of_a_table_never_become_results(self) -> None:
        class Table(UserList):  # A DataFrame counts its rows, but iterates over its columns.
            def __iter__(self) -> Any:
                return iter(["label", "score"])

        ids = self.add(range(3))
        self.serve(Table)
        self.assertRaisesRegex(ResultLost, "one result for each", self.hf.wait_for_job, ids[0])

    def test_an_error_fails_all_and_each_last_attempt_runs_alone(self) -> None:
        self.hf.update_queue(self.queue, retry_policy=RetryPolicy(2, "1h", "1h"))
        ids = self.add([1, 0, 2])
        self.serve(lambda jobs: [1 / job.data for job in jobs])
        self.expect_states(ids, *["delayed 1"] * 3)
        self.hf.kick_jobs(ids)
        self.expect_states(ids, "done 1", "buried 2", "done 1")
        self.assertEqual(sorted(self.calls), [[0], [1], [1, 0, 2], [2]])

    def test_a_job_that_was_lost_with_its_worker_runs_alone(self) -> None:
        ids = self.add([1, 2])
        program = """
            worker = Worker(hf, on_disconnect="release")
            worker.jobs(QUEUE, max_jobs=2)(lambda jobs: os._exit(1))
            worker.run()
        """
        self.program(program).wait(PATIENCE_S)
        self.serve()
        self.expect_states(ids, "done", "done")
        self.assertCountEqual(self.calls, [[1], [2]])

    def test_a_shared_failure_never_ends_an_innocent_job(self) -> None:
        def throw(error: Exception) -> None:
            raise error

        def crash(job: Job) -> None:
            os.kill(os.getpid(), signal.SIGKILL)

        cases = [
            (TWICE, {}, lambda job: 1 / 0, "buried 2"),
            (None, {"max_attempts": 2, "backoff": 0}, lambda job: throw(Retry()), "buried 2"),
            (SLOW, {}, lambda job: throw(Bury()), "buried 1"),
            (SLOW, {}, lambda job: throw(Skip()), "done 1"),
            (ENDLESS, {}, lambda job: throw(Bury()), "buried"),
            (ENDLESS, {}, lambda job: throw(Skip()), "done"),
            (TWICE, {"timeout": 1}, lambda job: job.cancelled.wait(), "buried 2"),
            (TWICE, {"processes": True}, crash, "buried 2"),
            (TWICE, {"timeout": 1, "grace": 0.1}, lambda job: self.gate.wait(), "buried 2"),
        ]
        for policy, options, poison, state in cases:

            def handle(jobs: list[Job], poison: Any = poison) -> list[str]:
                for job in jobs:
                    job.follow_up(job.queue + "-next", 0)
                    if job.data.pop() == "bad":
                        poison(job)
                return ["ran"] * len(jobs)

            self.next_queue()
            if policy:
                self.hf.update_queue(self.queue, retry_policy=policy)
            ids = self.add([["good"], ["bad"], ["good"]])
            worker = self.serve(handle, **options)
            attempts, innocent = (1, "done") if policy is ENDLESS else (2, "done 1")
            self.expect_states(ids, innocent, state, innocent)
            worker.close()
            for job in (self.hf.get_job(one, with_finished=True) for one in ids[::2]):
                self.assertEqual((job.attempts, job.result), (attempts, "ran"))
            self.follow_ups(2 + state.startswith("done"))

    def test_a_ttl_that_ends_before_the_retry_costs_only_the_bad_job(self) -> None:
        def handle(jobs: list[Job], error: Exception) -> None:
            if any(job.data == 1 for job in jobs):
                raise error

        alone = [[0], [1], [2]]
        for policy, options, error, again in (
            (SLOW, {}, KeyError(), alone),
            (None, {"backoff": "1h"}, KeyError(), alone),
            (None, {}, Retry(delay="1h"), alone),
            (SLOW, {}, Retry(delay="1m"), []),
        ):
            self.next_queue()
            if policy:
                self.hf.update_queue(self.queue, retry_policy=policy)
            self.add(range(3), ttl="10m")
            worker = self.serve(lambda jobs, error=error: handle(jobs, error), **options)
            wait_until(lambda worker=worker: sum(worker.status().counts.values()) == 3)
            self.assertCountEqual(self.calls, [[0, 1, 2], *again])

    def test_a_job_that_cannot_be_decoded_never_reaches_the_handler(self) -> None:
        self.hf.update_queue(self.queue, retry_policy=SLOW)
        ids = self.add([1, b"\xff", 2])
        worker = self.serve()
        self.expect_states(ids, "done", "delayed 1", "done")
        self.hf.kick_jobs(ids[1:2])
        self.expect_states(ids, "done", "delayed 2", "done")
        self.assertEqual(self.calls, [[1, 2]])
        worker.close()
        self.hf.kick_jobs(ids[1:2])
        worker = self.worker()
        worker.jobs(self.queue, decode=False)(lambda jobs: [job.body for job in jobs])
        self.start(worker)
        self.assertEqual(self.hf.wait_for_job(ids[1]), b"\xff")

    def test_a_cancelled_job_is_marked_and_the_others_go_on(self) -> None:
        def handle(jobs: list[Job]) -> list[bool]:
            jobs[1].progress(0.5)
            jobs[1].cancelled.wait()
            return [job.cancelled.is_set() for job in jobs]

        for mode, processes in (("now", False), ("wait", False), ("wait", True)):
            self.next_queue()
            self.hf.update_queue(self.queue, cancel_mode=mode)
            (early,) = self.add([0])
            worker = self.serve(handle, processes=processes)
            wait_until(lambda worker=worker: self.held(worker))
            self.hf.cancel_job(early)
            wait_until(lambda worker=worker: worker.status().counts["lost"])
            ids = self.add([1, 2, 3])
            self.hf.wait_for_progress(ids[1])
            self.hf.cancel_job(ids[1])
            self.expect_states([early, *ids], "cancelled", "done", "cancelled", "done")
            self.assertEqual([self.hf.wait_for_job(one) for one in ids[::2]], [False, False])
            worker.close()

    def test_a_call_is_cancelled_with_its_last_job(self) -> None:
        async def handle(jobs: list[Job]) -> None:
            await asyncio.Event().wait()

        ids, worker = self.add(range(3)), self.serve(handle)
        wait_until(lambda: worker.status().running)
        for one in ids:
            self.hf.cancel_job(one)
        wait_until(lambda: not worker.status().running)

    def test_a_forgotten_await_fails_the_jobs(self) -> None:
        async def send(job: Job) -> None:
            pass

        def handle(jobs: list[Job]) -> None:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                send(jobs[1])

        ids = self.add(range(3))
        self.serve(handle, backoff="1h")
        self.assertIn("never ran", self.failure(ids[0]).message)


def invert(jobs: list[Job]) -> list[float]:
    return [1 / job.data for job in jobs]


class AttemptsTest(ListTest):
    def test_a_job_with_one_attempt_reaches_the_handler_once(self) -> None:
        for options in ({}, {"max_attempts": 1}):
            self.next_queue()
            if not options:
                self.hf.update_queue(self.queue, retry_policy=ONCE)
            ids = self.add([1, 0, 2])
            with self.assertLogs("holdfast_queue") as logs:
                self.serve(invert, **options)
                self.expect_states(ids, "done", "buried 1", "done")
                wait_until(lambda: "[bulk_runs_alone]" in str(logs.output))
            self.assertCountEqual(self.calls, [[1], [0], [2]])

    def test_retries_double_their_calls_and_start_over_after_a_failure(self) -> None:
        self.hf.update_queue(self.queue, retry_policy=SLOW)
        ids = self.add([1] * 11 + [0] + [1] * 10)
        for job in self.hf.reserve(self.queue, max_jobs=len(ids)):
            self.hf.release(job, failed=True, error="an outage")
        self.expect_states(ids, *["delayed 1"] * len(ids))
        self.hf.kick_jobs(ids)
        self.serve(invert, {"max_jobs": 4}, concurrency=1)
        self.expect_states(ids, *["done 1"] * 11, *["delayed 2"] * 4, *["done 1"] * 7)
        self.assertEqual(list(map(len, self.calls)), [1, 2, 4, 4, 4, 1, 2, 4])

        self.calls.clear()
        self.hf.kick_jobs(ids[11:12])
        self.expect_states(self.add([5] * 4), *["done"] * 4)
        self.assertEqual(self.calls, [[5] * 4])

    def test_a_policy_that_becomes_stricter_during_a_call_buries_only_the_bad_job(self) -> None:
        def handle(jobs: list[Job]) -> None:
            self.hf.update_queue(self.queue, retry_policy=ONCE)
            invert(jobs)

        ids = self.add([1, 0, 2])
        self.serve(handle)
        self.expect_states(ids, "done", "buried 1", "done")

    def test_while_the_policy_cannot_be_read_jobs_run_alone_under_the_workers_limit(self) -> None:
        self.hf.update_queue(self.queue, retry_policy=SLOW)
        ids = self.add([1, 0, 2])
        outage = HoldfastError("no node responds", reason="UNAVAILABLE")
        with mock.patch.object(Policies, "read", side_effect=outage):
            self.serve(invert, max_attempts=1)
            self.expect_states(ids, "done", "buried 1", "done")
        self.assertCountEqual(self.calls, [[1], [0], [2]])

    def test_a_token_without_inspect_gets_a_warning_and_buries_only_the_bad_job(self) -> None:
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, auth=True) as cluster:
            token = cluster.create_token("indexer", "work:index,enqueue:index")
            with Client(cluster.endpoints, token=token) as self.hf:
                self.queue = "index"
                with self.assertLogs("holdfast_queue") as logs:
                    self.serve(lambda jobs: [job.data or Bury() for job in jobs])
                    wait_until(lambda: "[bulk_attempts_unknown]" in str(logs.output))
                self.add([1, 0, 2])
                wait_until(lambda: sorted(self.kinds()) == ["buried", "done", "done"])


class RunTest(ListTest):
    def add_run(self, count: int, **options: Any) -> list[int]:
        self.hf.update_queue(self.queue, group_runs=True, group_failure="wait", **options)
        return self.add(range(count), group="a")

    def test_a_run_that_is_longer_than_a_call_keeps_its_order(self) -> None:
        def handle(jobs: list[Job]) -> None:
            earlier = [one for one in ids if one < jobs[0].id]
            self.assertEqual(set(self.states(earlier)) - {"done"}, set())
            for job in jobs[::2]:
                job.follow_up(self.queue + "-next", job.data)

        ids = self.add_run(12)
        self.serve(handle, {"max_wait": 0.1})
        self.expect_states(ids, *["done"] * 12)
        self.assertEqual([one for call in self.calls for one in call], [*range(12)])
        self.assertIn(3, map(len, self.calls))

    def test_a_failed_job_returns_the_later_jobs_of_its_group_only(self) -> None:
        ids = self.add_run(4, retry_policy=SLOW) + self.add([4, 5], group="b")
        self.serve(lambda jobs: jobs[1].fail("no"), {"max_jobs": 6})
        self.expect_states(ids, "done", "delayed 1", "ready", "ready", "done", "done")

    def test_a_failed_job_returns_a_later_run_of_its_group_in_the_same_call(self) -> None:
        """The handler leaves those jobs out, and they were once completed."""

        def handle(jobs: list[Job], cancels: bool) -> None:
            if cancels:
                self.hf.cancel_job(jobs[0].id)
                jobs[0].cancelled.wait()
            jobs[0].fail("no")

        for mode, cancels in (("now", False), ("now", True), ("wait", True)):
            self.next_queue()
            _, dropped = self.add_run(2, retry_policy=SLOW, cancel_mode=mode)
            worker = self.serve(lambda jobs, cancels=cancels: handle(jobs, cancels))
            wait_until(lambda worker=worker: self.held(worker) == 2)
            self.hf.cancel_job(dropped)
            wait_until(lambda worker=worker: worker.status().counts["lost"])
            self.add([2, 3], group="a", priority=1)  # More urgent jobs arrive as a second run.
            wait_until(lambda worker=worker: sum(worker.status().counts.values()) >= 4)
            self.assertEqual((self.calls, worker.status().counts["returned"]), ([[0, 2, 3]], 2))

    def test_a_rejected_follow_up_returns_the_later_jobs(self) -> None:
        ids = self.add_run(3, retry_policy=SLOW)
        self.serve(lambda jobs: jobs[1].follow_up("next", b"x" * (2 << 20)))
        self.expect_states(ids, "done", "delayed 1", "ready")

    def test_jobs_behind_an_undecodable_one_do_not_run(self) -> None:
        ids = self.add_run(1, retry_policy=SLOW) + self.add([b"\xff", 2], group="a")
        self.serve()
        self.expect_states(ids, "done", "delayed 1", "ready")
        self.assertEqual(self.calls, [[0]])

    def test_jobs_that_run_again_alone_keep_their_order(self) -> None:
        self.hf.update_queue(self.queue, group_runs=True, group_failure="stop")
        self.hf.update_queue(self.queue, retry_policy=ENDLESS)
        ids = self.add([2, 1, 0, 3], group="a")
        self.serve(lambda jobs: [job.data or Bury() for job in jobs], {"max_jobs": 4})
        self.expect_states(ids, "done", "done", "buried", "ready")
        self.assertEqual(self.calls, [[2, 1, 0, 3], [2], [1], [0]])

    def test_a_failed_call_counts_for_each_job_of_a_run(self) -> None:
        ids = self.add_run(3, retry_policy=SLOW)
        self.serve(lambda jobs: 1 / 0)
        self.expect_states(ids, *["delayed 1"] * 3)

    def test_a_run_with_a_bad_job_keeps_its_order_and_its_limit(self) -> None:
        for mode, backoff in (("wait", 0.01), ("next", 3600)):
            self.next_queue()
            self.calls.clear()
            ids = self.add_run(4, retry_policy=RetryPolicy(max_attempts=2, backoff_min=backoff))
            self.hf.update_queue(self.queue, group_failure=mode)
            self.serve(lambda jobs: [1 / (job.data - 2) for job in jobs], {"max_jobs": 4})
            self.expect_states(ids, "done 1", "done 1", "buried 2", "done 1")
            self.assertEqual(self.calls, [[0, 1, 2, 3], [0], [1], [2], [3]])

    def test_a_job_does_not_expire_behind_the_retry_of_its_run(self) -> None:
        ids = self.add_run(2, retry_policy=SLOW) + self.add([2], group="a", ttl="10m")
        self.serve(lambda jobs: 1 / (len(jobs) == 1))
        self.expect_states(ids, *["done"] * 3)

    def test_without_runs_the_jobs_of_a_group_are_independent(self) -> None:
        self.hf.update_queue(self.queue, retry_policy=SLOW)
        ids = self.add([Item(n, group="a") for n in range(3)])
        self.serve(lambda jobs: jobs[0].fail("no"))
        self.expect_states(ids, "delayed 1", "done", "done")


class CombinationTest(ListTest):
    def test_wrong_uses_name_their_cause(self) -> None:
        worker = self.worker(middleware=[lambda job, run: run()])
        self.assertRaisesRegex(ValueError, "max_jobs must be 1 to", worker.jobs, "q", max_jobs=1001)
        self.assertRaisesRegex(ValueError, "max_wait", worker.jobs, "q", max_wait="soon")
        self.assertRaisesRegex(TypeError, r"middleware=\[\]", worker.jobs("q"), print)
        worker.jobs("q", middleware=[])(print)
        self.assertRaisesRegex(ValueError, "already has", worker.job("q"), print)
        self.assertRaisesRegex(RuntimeError, "raise the error", Job(1, "q", b"").fail, KeyError())
        fake = FakeHoldfast()
        fake.enqueue("q", 0)
        worker = Worker(fake)
        worker.jobs("q")(print)
        self.assertRaisesRegex(ValueError, "does not model", fake.drain, worker)

    def test_middleware_gets_the_list_and_can_repeat_the_handler(self) -> None:
        def twice(jobs: list[Job], run: Any) -> None:
            self.assertEqual(len(jobs), 3)
            self.assertRaises(ZeroDivisionError, run)
            run()

        def handle(jobs: list[Job]) -> None:
            jobs[0].follow_up(self.queue + "-next", len(self.calls))
            _ = 1 / (len(self.calls) - 1)

        ids = self.add(range(3))
        self.serve(handle, {"middleware": [twice]})
        self.expect_states(ids, *["done"] * 3)
        self.assertEqual(self.follow_ups(1), [2])
        wait_until(lambda: Counter(self.kinds()) == {"done": 3})

    def test_a_call_has_one_span_with_a_link_to_each_producer(self) -> None:
        exporter, provider = InMemorySpanExporter(), TracerProvider()
        provider.add_span_processor(SimpleSpanProcessor(exporter))
        trace.set_tracer_provider(provider)
        for number in range(3):
            with trace.get_tracer("test").start_as_current_span("request"):
                ids = self.add([number])
        self.serve(middleware=[trace_jobs])
        self.expect_states(ids, "done")
        *requests, call = exporter.get_finished_spans()
        self.assertEqual((call.name, call.parent), (f"process {self.queue}", None))
        links = [link.context.span_id for link in call.links]
        self.assertEqual(links, [span.context.span_id for span in requests])


if __name__ == "__main__":
    main()
