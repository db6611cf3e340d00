"""Workflows: steps, children, sleeps and approvals: durable_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import sys
import threading
import unittest
from collections import Counter
from datetime import timedelta
from typing import Any, Callable
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, settling_by_calls, wait_until
from warnings_case import Logged

from holdfast_queue import (
    AsyncClient,
    Bury,
    ChildFailed,
    DrainResult,
    Event,
    FakeHoldfast,
    HoldfastError,
    Job,
    JobFailed,
    RetryPolicy,
    TemporaryNode,
    Worker,
)
from holdfast_queue._worker._leases import Leases
from holdfast_queue._worker._settler import Settler

Handler = Callable[[Job], Any]


def echo(job: Job) -> Any:
    return job.data


class FlowCase(unittest.TestCase):
    """Each test has a node. Its root job is in the queue `root`, and fails at its first error."""

    def setUp(self) -> None:
        self.node = TemporaryNode(test_clock=True, flags=["--shards=2"]).__enter__()
        self.addCleanup(self.node.__exit__)
        self.hf = self.node.client(timeout=PATIENCE_S)
        self.hf.update_queue("root", retry_policy=RetryPolicy(max_attempts=1))
        self.events: list[Event] = []
        self.runs: Counter[Any] = Counter()
        self.broken: set[Any] = set()

    def worker(self, handlers: dict[str, Handler], **options: Any) -> Worker:
        worker = Worker(self.hf, on_event=self.events.append, **options)
        for queue, handler in handlers.items():
            worker.job(queue)(handler)
        return worker

    def part(self, job: Job) -> Any:
        self.runs[job.data] += 1
        return Bury(f"{job.data} is broken") if job.data in self.broken else job.data

    def start(self, root: Handler, data: Any = 0, **options: Any) -> DrainResult:
        self.current = self.worker({"root": root, "part": self.part}, **options)
        self.root = self.hf.enqueue("root", data, keep_finished="30d")
        return self.drain()

    def drain(self) -> DrainResult:
        return self.node.drain(self.current, timeout=PATIENCE_S)

    def kick(self) -> DrainResult:
        self.assertEqual(self.hf.kick_jobs([self.root]), [None])
        return self.drain()

    def result(self) -> Any:
        return self.hf.wait_for_job(self.root, timeout=1)

    def failure(self) -> str:
        job = self.hf.get_job(self.root)
        self.assertEqual(job.state, "buried")
        return f"{job.failure_records[-1].type}: {job.failure_records[-1].message}"

    def names(self, kind: str) -> list[str]:
        return [step.name for step in self.hf.list_steps(self.root) if step.kind == kind]

    def kinds(self) -> list[str]:
        return [event.kind for event in self.events if event.job and event.job.id == self.root]


class EnqueueTest(FlowCase):
    def check(self, root: Handler, jobs: int, *codes: str) -> None:
        logged = Logged(self)
        self.start(root)
        self.assertIsNone(self.result())
        self.assertEqual(self.hf.get_queue("mail").counts.ready, jobs)
        self.assertEqual(logged.codes, list(codes))

    def test_an_enqueue_that_no_replay_repeats_is_quiet(self) -> None:
        async def root(job: Job) -> None:
            await job.step("plain", lambda: self.hf.enqueue("mail", 1))
            await job.step("async", lambda: AsyncClient(self.hf).enqueue_many("mail", [2]))
            self.hf.enqueue("mail", 3, dedup_key="three", dedup_window="1d")
            await job.call("part", 0)
            self.hf.enqueue("mail", 4)

        self.check(root, 4)

    def test_an_enqueue_before_a_restart_is_quiet(self) -> None:
        def root(job: Job) -> None:
            self.hf.enqueue("mail", job.data)
            if job.data == 0:
                job.restart(1)

        self.check(root, 2)

    def test_an_enqueue_before_a_wait_warns(self) -> None:
        def root(job: Job) -> None:
            self.hf.enqueue("mail", 1)
            job.call("part", 0).result()

        self.check(root, 2, "enqueue_outside_step")

    def test_a_key_that_may_end_before_the_replay_warns(self) -> None:
        def root(job: Job) -> None:
            self.hf.enqueue("mail", 1, dedup_key="one")
            job.call("part", 0).result()

        self.check(root, 1, "enqueue_outside_step")

    def test_an_async_enqueue_before_a_wait_warns(self) -> None:
        async def root(job: Job) -> None:
            await AsyncClient(self.hf).enqueue_many("mail", [1])
            await job.call("part", 0)

        self.check(root, 2, "enqueue_outside_step")


class ExamplesTest(FlowCase):
    def test_the_video_pipeline_in_each_form(self) -> None:
        def sizes_of(name: str) -> tuple[int, ...]:
            return (480, 1080)

        def manifest(name: str, files: list[str]) -> dict[str, Any]:
            return {name: files}

        async def video(job: Job) -> Any:
            sizes = await job.step("probe", lambda: sizes_of(job.data))
            files = await job.map("transcode", [[job.data, size] for size in sizes])
            return await job.call("publish", manifest(job.data, files))

        def blocking(job: Job) -> Any:
            sizes = job.step("probe", lambda: sizes_of(job.data))
            assert sizes == [480, 1080]
            files = job.map("transcode", [[job.data, size] for size in sizes]).result()
            return job.call("publish", manifest(job.data, files)).result()

        children = {"transcode": lambda job: "{}-{}".format(*job.data), "publish": echo}
        for handler, processes in itertools.product((video, blocking), (False, True)):
            with self.subTest(handler.__name__, processes=processes):
                self.current = self.worker({"root": handler, **children}, processes=processes)
                self.root = self.hf.enqueue("root", "cats", keep_finished="7d")
                self.assertEqual(self.drain(), DrainResult(done=4))
                self.assertEqual(self.result(), {"cats": ["cats-480", "cats-1080"]})
                self.assertEqual(self.names("value"), ["probe"])
                self.assertEqual(self.names("call"), ["transcode[0]", "transcode[1]", "publish"])
                self.assertEqual(sorted(self.kinds()), ["done", "suspended", "suspended"])

    def test_the_diamond_passes_its_group_and_priority_on(self) -> None:
        async def diamond(job: Job) -> Any:
            dump = await job.call("fetch", job.data)
            users, orders = job.call("users", dump), job.call("orders", dump)
            return await job.call("link", [await users, await orders])

        def describe(job: Job) -> Any:
            return [job.step_name, job.parent_id, job.group, job.priority, job.data]

        children = {"fetch": echo, "users": describe, "orders": describe, "link": echo}
        self.current = self.worker({"import": diamond, **children})
        self.root = self.hf.enqueue("import", "src", group="t", priority=0, keep_finished="7d")
        self.drain()
        facts = [self.root, "t", 0, "src"]
        self.assertEqual(self.result(), [["users", *facts], ["orders", *facts]])
        kinds = [row.kind for row in self.hf.list_steps(self.root)]
        self.assertEqual(kinds, ["call", "end", "call", "call", "end", "end", "call", "end"])

    @staticmethod
    async def approve(job: Job) -> Any:
        try:
            return await job.call("approvals", job.data, name="manager", ttl="3d")
        except ChildFailed as error:
            return error.outcome

    def test_an_approval_is_answered(self) -> None:
        self.assertEqual(self.start(self.approve, "order"), DrainResult(left=1))
        (parent,) = self.hf.list_jobs("root", "delayed", suspended=True)
        self.assertEqual((parent.open_children, parent.step_count), (1, 1))
        self.assertIsNotNone(parent.suspended_at)
        self.assertEqual(self.hf.get_queue("root").counts.suspended, 1)
        child = self.hf.get_job(queue="approvals", parent=self.root, step="manager")
        self.assertEqual((child.data, child.parent_id), ("order", self.root))
        with self.assertRaisesRegex(ValueError, "could not be encoded"):
            self.hf.finish_job(child.id, result={1j})
        finished = self.hf.finish_job("approvals", parent=self.root, step="manager", result="yes")
        self.assertEqual(finished, child.id)
        self.drain()
        self.assertEqual(self.result(), "yes")

        async def again() -> None:
            hf = AsyncClient(self.hf)
            self.assertEqual([row.result async for row in hf.list_steps(self.root)], [None, "yes"])
            await hf.finish_job(child.id)

        with self.assertRaisesRegex(HoldfastError, "JOB_NOT_FOUND"):
            asyncio.run(again())

    def test_an_approval_expires_or_is_cancelled(self) -> None:
        self.start(self.approve)
        self.node.advance("4d")
        self.drain()
        self.assertEqual(self.result(), "expired")
        self.start(self.approve)
        self.assertTrue(self.hf.cancel_job(queue="approvals", parent=self.root, step="manager"))
        self.drain()
        self.assertEqual(self.result(), "cancelled")


class ReplayTest(FlowCase):
    def test_a_sleep_needs_a_timer_only_beside_a_call(self) -> None:
        async def root(job: Job) -> None:
            job.call("part", "first")
            for _ in range(2):
                await job.sleep("3d")
            job.follow_up("after", 0)

        before = self.node.now()
        self.start(root)
        self.assertGreaterEqual(self.node.now() - before, timedelta(days=6))
        rows = [(row.kind, row.name) for row in self.hf.list_steps(self.root)]
        beside = [("timer", "sleep"), ("call", "part"), ("end", "part"), ("fired", "sleep")]
        self.assertEqual(rows, [*beside, ("sleep", "sleep#2")])
        self.assertEqual(self.hf.get_queue("after").counts.ready, 1)

    def test_a_long_map_takes_two_rounds(self) -> None:
        self.start(lambda job: [job.map("part", range(1100)), job.map("part", [])], concurrency=50)
        self.assertEqual(self.result(), [list(range(1100)), []])
        self.assertEqual((self.kinds().count("suspended"), sum(self.runs.values())), (2, 1100))

    def test_one_slot_finishes_nested_workflows(self) -> None:
        def count(job: Job) -> int:
            return sum(job.map("root", [job.data - 1] * 2).result()) if job.data else 1

        self.start(count, 3, concurrency=1)
        self.assertEqual(self.result(), 8)

    def test_a_kicked_parent_adds_no_second_child(self) -> None:
        self.start(lambda job: job.call("inbox", 0))
        self.kick()
        self.assertEqual((self.kinds(), self.names("call")), (["suspended"] * 2, ["inbox"]))
        (child,) = self.hf.list_jobs("inbox", "ready")
        self.hf.finish_job(child.id, result=b"\xff")
        self.drain()
        self.assertEqual(self.result(), b"\xff")

    def test_only_unnamed_calls_must_repeat_their_data(self) -> None:
        numbers = itertools.count()
        self.start(lambda job: job.call("part", next(numbers), name="any"))
        self.assertEqual(self.result(), 0)

        def catching(job: Job) -> None:
            with contextlib.suppress(Exception):
                job.call("part", next(numbers)).result()

        self.start(catching)
        self.assertRegex(self.failure(), "^StepMismatch: the step 'part' .* own distinct name")

    def test_a_second_use_of_a_name_fails_even_if_it_is_caught(self) -> None:
        uses: dict[str, Handler] = {
            "step": lambda job: job.step("x", lambda: 0),
            "call": lambda job: job.call("part", 0, name="x"),
            "map": lambda job: job.map("part", [0], name="x"),
            "sleep": lambda job: job.sleep(0, name="x"),
            "unnamed": lambda job: job.call("x", 0),
            "item": lambda job: job.step("x[0]", lambda: 0),
        }

        def root(job: Job) -> None:
            uses[job.data[0]](job)
            with contextlib.suppress(Exception):
                uses[job.data[1]](job)

        pairs = [[use, use] for use in ("step", "call", "map", "sleep")]
        for pair in [*pairs, ["unnamed", "step"], ["item", "map"]]:
            with self.subTest(pair):
                self.start(root, pair)
                self.assertRegex(self.failure(), "^DuplicateStep: the name 'x.* loop's index")
                self.assertEqual(self.names("call"), [])

    def test_an_automatic_name_avoids_the_explicit_ones(self) -> None:
        def root(job: Job) -> Any:
            return [job.step("part", lambda: 1), job.step("part#2", lambda: 2), job.call("part", 3)]

        self.start(root)
        self.assertEqual((self.result(), self.names("call")), ([1, 2, 3], ["part#3"]))

    def test_a_map_that_cannot_fit_buries_the_job_before_any_child_is_sent(self) -> None:
        def root(job: Job) -> None:
            if job.data:
                job.step("one more row", lambda: 0)
            with contextlib.suppress(Exception):
                job.map("inbox", range(10_000)).result()

        self.start(root, True)
        self.assertRegex(self.failure(), "^Bury: .* 20001 rows .* limit is 20000.* Nest maps")
        self.assertEqual(self.names("call"), [])
        self.start(root, False)
        self.assertEqual(self.hf.get_job(self.root).open_children, 1000)

    def test_a_running_step_is_stored_before_the_suspension(self) -> None:
        async def slow() -> str:
            self.runs["slow"] += 1
            await asyncio.sleep(0.2)
            return "slow"

        async def root(job: Job) -> Any:
            return await asyncio.gather(job.step("s", slow), job.call("inbox", 0))

        self.start(root)
        self.hf.finish_job("inbox", parent=self.root, step="inbox", result="p")
        self.drain()
        self.assertEqual((self.result(), self.runs), (["slow", "p"], {"slow": 1}))
        self.assertEqual(self.kinds().count("suspended"), 1)

    async def slow_step(self, job: Job) -> None:
        async def slow() -> None:
            self.runs["slow"] += 1
            await asyncio.sleep(0.2)

        await job.step("slow", slow)

    def test_a_running_step_is_stored_before_a_failure(self) -> None:
        async def root(job: Job) -> None:
            await asyncio.gather(self.slow_step(job), job.step("bad", lambda: 1 / 0))

        self.start(root)
        self.assertRegex(self.failure(), "^ZeroDivisionError")
        self.assertEqual(self.names("value"), ["slow"])

    @unittest.skipIf(sys.version_info < (3, 11), "needs TaskGroup")
    def test_only_a_suspension_does_not_cancel_a_running_step(self) -> None:
        async def root(job: Job) -> None:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(job.step("endless", asyncio.Event().wait), 0.01)
            async with asyncio.TaskGroup() as group:
                group.create_task(self.slow_step(job))
                await job.call("part", "p")

        self.start(root)
        self.assertEqual((self.result(), self.runs), (None, {"slow": 1, "p": 1}))

    def test_gathered_coroutines_send_their_calls_together(self) -> None:
        async def branch(job: Job, n: int) -> Any:
            return await job.call("part", await job.call("part", n) + 10)

        async def root(job: Job) -> Any:
            return await asyncio.gather(*(branch(job, n) for n in range(5)))

        self.start(root)
        self.assertEqual(self.result(), [10, 11, 12, 13, 14])
        kinds = [row.kind for row in self.hf.list_steps(self.root)]
        self.assertEqual((kinds[:5], sum(self.runs.values())), (["call"] * 5, 10))

    def test_middleware_can_repeat_a_handler_without_repeating_its_steps(self) -> None:
        def twice(job: Job, run: Callable[[], Any]) -> Any:
            with contextlib.suppress(BaseException):
                return run()
            return run()

        def root(job: Job) -> Any:
            job.step("once", lambda: self.runs.update(["once"]))
            self.runs["root"] += 1
            handle = job.call("part", self.runs["root"], name="p")
            return 1 / (self.runs["root"] - 1) and handle.result()

        self.start(root, middleware=[twice])
        self.assertEqual((self.result(), self.runs["once"], self.names("call")), (2, 1, ["p"]))

    @unittest.skipIf(sys.version_info < (3, 11), "needs TaskGroup")
    def test_a_task_group_passes_a_suspension_and_a_failure_on(self) -> None:
        async def root(job: Job) -> None:
            async def branch() -> None:
                await job.call("part", "a")

            async with asyncio.TaskGroup() as group:
                group.create_task(branch())

        self.broken = {"a"}
        self.start(root)
        self.assertRegex(self.failure(), "^ChildFailed: ")
        self.assertEqual(self.names("reset"), ["part"])


class FailuresTest(FlowCase):
    def test_a_kick_repeats_only_the_uncaught_failures(self) -> None:
        async def root(job: Job) -> Any:
            try:
                await job.call("part", "caught")
            except ChildFailed as error:
                self.caught = error
                await job.call("part", "undo")
            return await asyncio.gather(*(job.call("part", one) for one in ("good", "a", "b")))

        self.broken = {"caught", "a", "b"}
        self.start(root)
        facts = self.caught.step, self.caught.queue, self.caught.outcome, self.caught.cause_message
        self.assertEqual(facts, ("part", "part", "failed", "caught is broken"))
        first = next(name for name in self.names("end") if name in ("part#4", "part#5"))
        self.assertRegex(self.failure(), f"^ChildFailed: the step '{first}' .* [ab] is broken")
        self.broken = set()
        self.kick()
        self.assertEqual(self.result(), ["good", "a", "b"])
        self.assertEqual(self.runs, {"caught": 1, "undo": 1, "good": 1, "a": 2, "b": 2})

    def test_a_map_lists_its_failures_and_another_error_resets_nothing(self) -> None:
        def root(job: Job) -> None:
            try:
                job.map("part", ["a", "b", "c"], keep_finished="1d").result()
            except ChildFailed as error:
                raise ValueError(*(one.step for one in error.failures)) from error

        self.broken = {"a", "c"}
        self.start(root)
        self.assertEqual(self.failure(), "ValueError: ('part[0]', 'part[2]')")
        self.assertEqual(self.names("reset"), [])
        record = next(self.hf.list_jobs("part", "finished", outcome="failed"))
        with self.assertRaisesRegex(JobFailed, "has failed: Bury: . is broken"):
            self.hf.wait_for_job(record.id)

    def test_a_failure_that_nobody_asked_for_buries_the_parent(self) -> None:
        self.broken = {"a"}
        self.hf.update_queue("root", retry_policy=RetryPolicy(max_attempts=5))
        self.start(lambda job: job.call("part", "a") and None, processes=True)
        self.assertRegex(self.failure(), "^ChildFailed: ")
        self.assertEqual(sorted(self.kinds()), ["buried", "suspended"])
        self.assertEqual(self.names("reset"), ["part"])

    def test_middleware_cannot_forgive_a_failed_child(self) -> None:
        def rescue(job: Job, run: Callable[[], Any]) -> None:
            with contextlib.suppress(ChildFailed):
                run()

        self.broken = {"a"}
        self.start(lambda job: job.call("part", "a").result(), middleware=[rescue])
        self.assertRegex(self.failure(), "^ChildFailed: ")
        self.assertEqual(self.names("reset"), ["part"])

    def test_a_lost_result_is_a_failure(self) -> None:
        self.start(lambda job: job.call("part", "x" * 300_000))
        self.assertRegex(self.failure(), "^ChildFailed: .* lost its result: .* 256 KiB")

    def test_a_parent_can_wait_for_a_buried_child(self) -> None:
        self.broken = {"a"}
        self.assertEqual(self.start(lambda job: job.call("part", "a", on_failure="wait")).left, 1)
        self.broken = set()
        self.assertEqual(self.hf.kick("part", 1), 1)
        self.drain()
        self.assertEqual(self.result(), "a")

    def test_misuse_fails_with_a_clear_message(self) -> None:
        async def forgets(job: Job) -> None:
            job.sleep(1)

        def catches(job: Job) -> None:
            with contextlib.suppress(Exception):
                job.step("s", lambda: {1j})

        cases: list[tuple[Handler, str]] = [
            (lambda job: job.step("s", lambda: job.call("part", 0)), "call .* inside the step 's'"),
            (lambda job: job.step("s", lambda: job.follow_up("q", 0)), "follow_up .* inside"),
            (lambda job: job.step("s", job.map("part", []).result), "result .* inside"),
            (lambda job: job.step("s", lambda: 1 / 0), "^ZeroDivisionError"),
            (lambda job: job.step("s", lambda: asyncio.sleep(0)), "needs an `async def`"),
            (lambda job: job.call("part", 0, name="n" * 201), "more than 200 bytes"),
            (lambda job: job.call("part", 0, dedup_key="k"), "a child cannot have one"),
            (lambda job: job.call("part", b"x" * 15_000_000), "refused the job's children"),
            (forgets, "sleep never ran"),
            (catches, "^Bury: the step 's' has run, but cannot be stored"),
        ]
        for handler, pattern in cases:
            with self.subTest(pattern):
                self.start(handler)
                self.assertRegex(self.failure(), pattern)
                self.assertEqual(list(self.hf.list_steps(self.root)), [])

    def test_the_server_buries_a_workflow_that_is_too_deep(self) -> None:
        self.start(lambda job: job.call("root", 0))
        errors = [event.error for event in self.events if event.kind == "buried"]
        self.assertEqual(len(errors), 16)
        self.assertEqual(sum(getattr(e, "reason", "") == "TOO_MANY_STEPS" for e in errors), 1)

    def test_the_server_buries_a_job_with_too_many_steps(self) -> None:
        self.start(lambda job: [job.step(str(i), lambda: bytes(1 << 18))[0] for i in range(300)])
        self.assertEqual(self.kinds(), ["buried"])
        self.assertEqual(self.hf.get_job(self.root).state, "buried")


class WorkerTest(NodeTest):
    def intercept(self, method: str, errors: list[HoldfastError]) -> None:
        """The first calls of the method raise these errors."""
        call = self.hf._calls.call

        def failing(name: str, *arguments: Any, **options: Any) -> Any:
            if name == method and errors:
                raise errors.pop()
            return call(name, *arguments, **options)

        for patch in (mock.patch.object(self.hf._calls, "call", failing), settling_by_calls()):
            patch.start()
            self.addCleanup(patch.stop)

    def test_a_step_outlasts_an_outage_while_its_lease_may_hold(self) -> None:
        outage = HoldfastError("no node responds", reason="UNAVAILABLE", retryable=True)
        self.intercept("AddSteps", [outage, outage])
        with mock.patch("holdfast_queue._worker._settler._PATIENCE_S", 0):
            self.work(lambda job: job.step("s", lambda: job.attempt))
            self.assertEqual(self.hf.enqueue_and_wait(self.queue, 0, timeout=PATIENCE_S), 1)

    def refuse_steps(self, rounds: int, meanwhile: Callable[[], None] = lambda: None) -> None:
        """The settler gives up on AddSteps so many times, as it does after a long outage."""
        call, counter = Settler.call, itertools.count()

        def giving_up(settler: Settler, method: str, *arguments: Any) -> Any:
            if method != "AddSteps" or next(counter) >= rounds:
                return call(settler, method, *arguments)
            meanwhile()
            return [HoldfastError("no node responds", retryable=True)], True

        patch = mock.patch.object(Settler, "call", giving_up)
        patch.start()
        self.addCleanup(patch.stop)

    def test_a_step_outlasts_any_outage_while_its_lease_is_renewed(self) -> None:
        self.refuse_steps(2)
        self.work(lambda job: job.step("s", lambda: job.attempt))
        self.assertEqual(self.hf.enqueue_and_wait(self.queue, 0, timeout=PATIENCE_S), 1)

    def test_a_job_does_not_pay_for_a_step_that_an_overdue_renewal_has_ended(self) -> None:
        def miss_renewal() -> None:
            leases, job, _ = add.call_args.args
            held = leases._held[job.key]
            held.ends_at = 0
            leases._postpone([held])

        self.refuse_steps(1, miss_renewal)
        with mock.patch.object(Leases, "add", autospec=True, side_effect=Leases.add) as add:
            self.work(lambda job: job.step("s", lambda: job.failures))
            self.assertEqual(self.hf.enqueue_and_wait(self.queue, 0, timeout=PATIENCE_S), 0)
        wait_until(lambda: sorted(self.kinds()) == ["done", "returned"])

    def test_steps_and_suspensions_wait_at_a_limit(self) -> None:
        facts: dict[str, Any] = {"code": "RESOURCE_EXHAUSTED", "retryable": True}
        full = HoldfastError("full", reason="DISK_FULL", outcome_known=True, **facts)
        self.intercept("AddSteps", [full, full])
        self.intercept("Complete", [full, full])
        runs: list[int] = []
        self.work(lambda job: [job.step("s", lambda: runs.append(1)), job.sleep(0)])
        self.hf.enqueue_and_wait(self.queue, 0, timeout=PATIENCE_S)
        wait_until(lambda: sorted(self.kinds()) == ["done", "suspended"])
        self.assertEqual(runs, [1])
        self.assertIn("queue_blocked", [event.kind for event in self.events])

    def test_a_job_goes_back_if_its_steps_cannot_be_read(self) -> None:
        self.intercept("ListSteps", [HoldfastError("no", reason="NOT_PERMITTED")])
        self.work(lambda job: job.sleep(0) if job.step("s", lambda: "x" * job.data) else None)
        # Small steps come with the job, so only a large one needs the call.
        self.hf.enqueue_and_wait(self.queue, 1, timeout=PATIENCE_S)
        self.assertNotIn("returned", self.kinds())
        job_id = self.hf.enqueue(self.queue, 200_000)
        wait_until(lambda: "returned" in self.kinds())
        job = self.hf.get_job(job_id)
        self.assertEqual((job.state, job.failures), ("delayed", 0))

    def test_no_step_follows_the_loss_of_the_lease(self) -> None:
        ended, steps = threading.Event(), []

        def handler(job: Job) -> None:
            with contextlib.suppress(Exception):
                job.step("first", lambda: self.hf.release(job, delay="1h"))
            with contextlib.suppress(Exception):
                job.step("second", lambda: steps.append(2))
            ended.set()

        self.work(handler)
        job_id = self.hf.enqueue(self.queue, 0)
        wait_until(lambda: ended.is_set() and self.kinds())
        self.assertEqual((self.kinds(), steps), (["lease_lost"], []))
        self.assertEqual(self.hf.get_job(job_id).step_count, 0)

    def test_other_modes_say_that_they_have_no_workflows(self) -> None:
        with self.assertRaisesRegex(ValueError, "does not model workflows"):
            FakeHoldfast().make_job(0).call("q", 0)
        job_id = self.hf.enqueue(self.queue, 0)
        (job,) = self.hf.reserve(self.queue)
        with self.assertRaisesRegex(RuntimeError, "outside a worker"):
            job.sleep(1)
        self.hf.release(job)
        worker = self.worker()
        worker.jobs(self.queue, max_wait=0)(lambda jobs: jobs[0].call("q", 0))
        worker.start()
        self.assertIn("many jobs", self.failure(job_id).message)

    def test_both_forms_work_under_gevent(self) -> None:
        code = """
            worker = Worker(hf)

            @worker.job(QUEUE + ".async")
            async def inner(job):
                return await job.step("s", lambda: job.data + 1)

            @worker.job(QUEUE)
            def outer(job):
                first = job.call(QUEUE + ".async", 1).result()
                return job.step("s", lambda: first * 10) + 1

            with worker:
                print("result", hf.enqueue_and_wait(QUEUE, 0))
        """
        self.program(code, prefix="from gevent import monkey\nmonkey.patch_all()\n")
        self.expect("result 21")


if __name__ == "__main__":
    main()
