"""Timers, races, messages, restarts and the unwinding of branches: waits_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import contextlib
import gc
import logging
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from typing import Any
from unittest import mock

from durable_test import FlowCase, Handler
from node_case import PATIENCE_S, main

from holdfast_queue import ChildFailed, FakeHoldfast, HoldfastError, Item, Job, Suspended
from holdfast_queue._job import _scheduler


async def first_of(**awaitables: Any) -> str:
    tasks = {asyncio.ensure_future(one): name for name, one in awaitables.items()}
    (winner,), _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    return tasks[winner]


class RacesTest(FlowCase):
    def test_a_message_that_arrives_during_a_step_wins_in_every_run(self) -> None:
        async def root(job: Job) -> None:
            step = job.step("send", lambda: self.hf.send(job.id, name="m"))
            self.runs[await first_of(step=step, message=job.receive("m"))] += 1
            await job.sleep(1)

        self.start(root)
        self.assertEqual((self.result(), self.runs), (None, {"message": 2}))

    def test_a_timer_beats_a_running_step_which_a_replay_does_not_start(self) -> None:
        async def endless() -> None:
            self.runs["endless"] += 1
            await asyncio.Event().wait()

        async def root(job: Job) -> str:
            step = asyncio.create_task(job.step("endless", endless))
            winner = await first_of(step=step, timer=job.timer("10ms"))
            step.cancel()
            await job.sleep(1)
            return winner

        self.start(root)
        self.assertEqual((self.result(), self.runs), ("timer", {"endless": 1}))

    def test_a_late_worker_goes_by_the_times_of_the_events(self) -> None:
        due = self.node.now() + timedelta(days=1)

        def root(job: Job) -> bool:
            message = job.receive("m")
            return job.first(message, job.timer(due)) is message

        self.current = self.worker({"root": root})
        early, late = self.hf.enqueue_many("root", [0, 0], keep_finished="9d")
        self.node.drain(self.current, advance=False, timeout=PATIENCE_S)
        self.hf.send(early, name="m")
        self.node.advance("2d")
        self.hf.send(late, name="m")
        self.drain()
        ends = [self.hf.get_job(one, with_finished=True) for one in (early, late)]
        self.assertEqual([(e.result, e.unread_messages) for e in ends], [(True, 0), (False, 1)])

    def test_a_cancelled_call_never_fails_the_job(self) -> None:
        def root(job: Job) -> Any:
            job.call("part", "never sent").cancel()
            ignored, asked = job.call("inbox", 1), job.call("inbox", 2)
            job.sleep(1)
            ignored.cancel()
            asked.cancel()
            try:
                return asked.result()
            except ChildFailed as error:
                return error.outcome

        self.start(root)
        self.assertEqual((self.result(), self.runs), ("cancelled", {}))
        self.assertEqual(self.hf.get_queue("inbox").counts.ready, 0)

    def test_a_kick_gives_a_call_its_timeout_again(self) -> None:
        before = self.node.now()
        self.start(lambda job: job.call("inbox", 0, timeout="1d").result())
        self.kick()
        self.assertRegex(self.failure(), "^ChildFailed: .* timed out")
        self.assertEqual(((self.node.now() - before).days, self.names("call")), (2, ["inbox"] * 2))

    def test_straight_code_writes_only_the_rows_of_level_7(self) -> None:
        async def root(job: Job) -> None:
            await job.step("s", lambda: 0)
            await job.map("part", [1, 2], name="m")
            await job.sleep(1)
            await job.call("inbox", 0)

        self.start(root)
        kinds = {row.kind for row in self.hf.list_steps(self.root)}
        self.assertEqual(kinds, {"value", "call", "end", "sleep"})
        self.assertFalse(self.hf.call("Peek", job_id=self.root).job.needs_waits)


class MessagesTest(FlowCase):
    def test_receives_that_gave_up_take_no_message(self) -> None:
        async def root(job: Job) -> Any:
            await job.first(job.receive("m"), job.timer(1))
            with contextlib.suppress(TimeoutError):
                await job.receive("m", timeout=1)
            job.receive("m").cancel()
            first, second = job.receive("m"), job.receive("m")
            return [await second, await first]

        self.start(root)
        for data in (1, 2):
            self.hf.send(self.root, name="m", data=data)
        self.drain()
        self.assertEqual(self.result(), [2, 1])

    def test_a_message_during_the_last_run_repeats_no_failed_step(self) -> None:
        def fail(job: Job) -> None:
            self.runs["step"] += 1
            self.hf.send(job.id, name="m")
            raise ValueError

        def root(job: Job) -> None:
            job.receive("other")
            with contextlib.suppress(ValueError):
                job.step("s", lambda: fail(job))

        self.assertEqual(self.start(root).done, 1)
        self.assertEqual(self.runs, {"step": 1})

    def test_a_stale_completion_does_not_count_as_done(self) -> None:
        def root(job: Job) -> None:
            job.receive("other")
            self.runs["root"] += 1
            if self.runs["root"] == 1:
                self.hf.send(job.id, name="m")

        self.start(root)
        self.assertEqual(sorted(self.kinds()), ["done", "suspended"])

    def test_a_restart_keeps_unread_messages_and_the_ids_of_the_others(self) -> None:
        def root(job: Job) -> str:
            job.first(job.call("inbox", 0), job.call("part", 0))
            text = job.data + job.receive("m").result()
            return text if len(text) == 3 else job.restart(text)

        for processes in (False, True):
            self.start(root, "", processes=processes, concurrency=1)
            for letters in ("ab", "ac"):
                for letter in letters:
                    self.hf.send(self.root, name="m", data=letter, message_id=letter)
                self.drain()
            self.assertEqual((self.result(), self.names("call")), ("abc", ["inbox@2", "part@2"]))
            self.assertEqual(self.hf.get_queue("inbox").counts.ready, 0)

    def test_the_last_on_abort_runs_after_a_failure(self) -> None:
        def root(job: Job) -> None:
            for data in "aba":
                job.sleep(1)
                job.on_abort("part", data)
            raise ValueError

        self.start(root)
        self.assertEqual(self.runs, {"a": 1})

    def test_a_second_on_abort_gets_one_warning(self) -> None:
        def root(job: Job) -> None:
            for data in range(count):
                job.on_abort("part", data)
                job.sleep(1)

        with self.assertLogs("holdfast_queue") as logs:
            for count in (1, 2, 3):
                self.start(root)
                self.assertEqual(str(logs.output).count("[on_abort_replaced]"), int(count > 1))

    def test_wrong_arguments_are_named(self) -> None:
        cases: list[tuple[Handler, str]] = [
            (lambda job: job.first(), "at least one handle"),
            (lambda job: job.first([job.timer(1)]), "each handle"),
            (lambda job: job.timer(datetime(2030, 1, 1)), "no time zone"),
            (lambda job: job.receive(""), "is empty"),
            (lambda job: job.step("s", int, attempts=0), "attempts"),
            (lambda job: job.map("part", [1], concurrency=0), "concurrency"),
            (lambda job: job.map("part", [1, 1], key=int), "used twice"),
            (lambda job: job.map("part", [1], key=lambda _: object()), "result of key"),
            (lambda job: job.restart("x" * 300_000), "256 KiB"),
            (lambda job: job.restart(job.follow_up("q", 0)), "drop the job's follow-ups"),
            (lambda job: job.on_abort("q", "x" * 70_000), "64 KiB"),
        ]
        for handler, pattern in cases:
            with self.subTest(pattern):
                self.start(handler)
                self.assertRegex(self.failure(), pattern)
        with self.assertRaisesRegex(TypeError, "needs a queue and a dedup_key"):
            self.hf.send(self.root, name="m", or_enqueue=Item(0))
        with self.assertRaisesRegex(HoldfastError, "JOB_NOT_FOUND"):
            self.hf.send(queue="root", dedup_key="nobody", name="m")
        with self.assertRaisesRegex(ValueError, "does not model"):
            FakeHoldfast().send(1, name="m")


class BranchesTest(FlowCase):
    def test_a_suspension_is_neither_a_value_nor_an_unretrieved_error(self) -> None:
        async def root(job: Job) -> None:
            later = asyncio.create_task(job.sleep("2d", name="later"))
            inner = asyncio.gather(job.call("part", "p"), job.sleep("1d"), return_exceptions=True)
            self.runs[repr(await asyncio.gather(inner, return_exceptions=True))] += 1
            await later

        with mock.patch.object(logging.getLogger("asyncio"), "error") as logged:
            self.start(root)
            gc.collect()
        self.assertEqual((set(self.runs), logged.call_args_list), ({"p", "[['p', None]]"}, []))

    def test_a_branch_may_await_something_else_before_its_call(self) -> None:
        async def root(job: Job) -> None:
            async def slow() -> None:
                await asyncio.sleep(job.data)
                await job.call("inbox", 0, name="slow")

            await asyncio.gather(slow(), job.call("inbox", 0, name="fast"))

        with mock.patch.object(_scheduler, "GRACE_S", PATIENCE_S):
            self.start(root, 0.05)
        self.assertEqual(self.names("call"), ["fast", "slow"])
        with mock.patch.object(_scheduler, "GRACE_S", 0), self.assertLogs("holdfast_queue") as logs:
            self.start(root, 3600)
        self.assertEqual(self.names("call"), ["fast"])
        self.assertIn("[branch_outside_step]", str(logs.output))

    def test_a_timeout_of_asyncio_warns(self) -> None:
        async def root(job: Job) -> None:
            await asyncio.wait_for(job.receive("m"), 3600)

        with self.assertLogs("holdfast_queue") as logs:
            self.assertEqual(self.start(root).left, 1)
        self.assertIn("use timeout= or job.timer", str(logs.output))

    def test_a_pool_starts_all_branches_but_none_goes_on_after_its_suspension(self) -> None:
        def root(job: Job) -> None:
            def branch(name: str) -> None:
                with contextlib.suppress(Suspended):
                    job.call("inbox", 0, name=name).result()
                job.step(f"after-{name}", int)

            with ThreadPoolExecutor(1) as pool:
                pool.map(branch, "abc")
            job.step("joined", int)

        self.start(root)
        self.assertEqual((self.names("call"), self.names("value")), (list("abc"), []))

    def test_deferred_functions_run_in_reverse_after_each_run(self) -> None:
        order: list[str] = []

        async def close() -> None:
            order.append("async")

        def blocking(job: Job) -> Any:
            for function in (close, lambda: 1 / 0, lambda: order.append("last")):
                job.defer(function)
            return job.sleep(1)

        async def awaiting(job: Job) -> None:
            await blocking(job)

        for handler in (blocking, awaiting):
            order.clear()
            self.start(handler)
            self.assertEqual((self.result(), order), (None, ["last", "async"] * 2))


if __name__ == "__main__":
    main()
