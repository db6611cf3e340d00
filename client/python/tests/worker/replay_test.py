"""A replay sees the errors, the order and the items of the first run: replay_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools
from datetime import timedelta
from types import SimpleNamespace
from typing import Any, Callable
from unittest import mock

from durable_test import FlowCase, Handler
from node_case import main

from holdfast_queue import Bury, ChildFailed, Job, ReceiveTimeout, Retry, RetryPolicy, Snooze


class Declined(Exception):
    def __init__(self, code: int) -> None:
        super().__init__(f"code {code}")
        self.code = code


def bare_retry(function: Handler, *, sleeps: bool = False) -> Handler:
    def wrapper(*args: Any) -> Any:
        with contextlib.suppress(Declined):
            return function(*args)
        if sleeps:
            args[0].sleep(1)
        return function(*args)

    return wrapper


class StepCase(FlowCase):
    def setUp(self) -> None:
        super().setUp()
        policy = RetryPolicy(max_attempts=3, backoff_min="1h", backoff_max="1d", multiplier=2)
        self.hf.update_queue("root", retry_policy=policy)

    def step(self, job: Job, name: str, failures: int = 0, **options: Any) -> Any:
        def work() -> str:
            self.runs[name] += 1
            if self.runs[name] <= failures:
                raise Declined(self.runs[name])
            return name

        return job.step(name, work, **options)


class ErrorsTest(StepCase):
    def test_a_replay_gets_the_caught_error_again(self) -> None:
        def root(job: Job) -> Any:
            try:
                return self.step(job, "card", 9, attempts=2)
            except Declined as error:
                job.sleep(1)
                return [str(error), error.code]

        for processes in (True, False):
            self.start(root, processes=processes, concurrency=1)
            self.assertEqual((self.result(), self.names("error")), (["code 2", 2], ["card"]))

    def test_an_uncaught_error_is_retried_although_another_branch_goes_on(self) -> None:
        async def root(job: Job) -> Any:
            async def other() -> None:
                await self.step(job, "b")
                await self.step(job, "c")

            await self.step(job, "first")
            both = self.step(job, "a", 1), other()
            return await asyncio.gather(*both, return_exceptions=job.data)

        for waits_for_both in (False, True):
            self.runs.clear()
            self.start(root, waits_for_both)
            self.assertEqual(self.result(), ["a", None])
            self.assertEqual(self.runs, {"first": 1, "a": 2, "b": 1, "c": 1})
            self.assertEqual(self.names("error"), ["a"] if waits_for_both else [])

    def test_an_undone_saga_is_buried_until_its_step_is_kicked(self) -> None:
        async def root(job: Job) -> None:
            both = self.step(job, "hotel", 1), self.step(job, "flight")
            hotel, _ = await asyncio.gather(*both, return_exceptions=True)
            if isinstance(hotel, Declined):
                await asyncio.gather(self.step(job, "undo"))
                raise hotel

        self.start(root)
        self.kick()
        self.assertRegex(self.failure(), f"^Declined: code 1.*Retry.*{self.root} --step hotel$")
        self.assertEqual(self.runs, {"hotel": 1, "flight": 1, "undo": 1})
        self.assertEqual(self.hf.kick_jobs([self.root], steps=["hotel"]), [None])
        self.drain()
        self.assertEqual((self.result(), self.runs["hotel"]), (None, 2))

    def test_a_kick_does_not_repeat_a_child_after_an_undo(self) -> None:
        def root(job: Job) -> None:
            job.call("part", "flight").result()
            try:
                job.call("part", "hotel").result()
            except ChildFailed:
                job.call("part", "undo").result()
                raise

        self.broken = {"hotel"}
        self.start(root)
        self.kick()
        self.assertRegex(self.failure(), "^ChildFailed: .* --step 'part#2'$")
        self.assertEqual(self.runs, {"hotel": 1, "flight": 1, "undo": 1})

    def test_an_alert_is_followed_by_a_retry_if_nothing_could_be_undone(self) -> None:
        def root(job: Job) -> Any:
            try:
                return self.step(job, "work", 2)
            except Declined:
                self.step(job, "alert")
                raise

        self.start(root)
        self.assertEqual((self.result(), self.runs), ("work", {"work": 3, "alert": 1}))

    def test_a_verdict_repeats_only_the_failure_that_is_being_handled(self) -> None:
        def root(job: Job) -> Any:
            self.step(job, "first")
            try:
                return self.step(job, "card", 1)
            except Declined:
                try:
                    return self.step(job, "wallet", 1)
                except Declined:
                    self.step(job, "alert")
                    return Retry() if job.data else Snooze(1)

        for retries in (True, False):
            self.runs.clear()
            self.start(root, retries)
            self.assertEqual(self.result(), "wallet")
            self.assertEqual(self.runs, {"first": 1, "card": 1, "wallet": 2, "alert": 1})

    def test_other_failures_keep_a_caught_error(self) -> None:
        runs = itertools.count(1)

        def root(job: Job) -> Any:
            run = next(runs)
            try:
                self.step(job, "card", 1)
            except Declined:
                assert run != 2, "a replay fails before it goes on"
                self.step(job, "wallet")
            return Retry() if run == 1 else run

        with self.assertLogs("holdfast_queue") as logs:
            self.start(root)
        self.assertEqual((self.result(), self.runs), (3, {"card": 1, "wallet": 1}))
        self.assertIn("[retry_keeps_failure]", str(logs.output))

    def test_reading_a_part_that_was_not_stored_buries_the_job(self) -> None:
        def fetch() -> None:
            self.runs["fetch"] += 1
            error = OSError("not found")
            error.response = SimpleNamespace(status=404, text="gone")
            raise error

        def root(job: Job) -> Any:
            try:
                job.step("fetch", fetch)
            except OSError as error:
                with contextlib.suppress(Exception):
                    found = getattr(error.response, job.data)
            job.sleep(1)
            return found

        self.start(root, "status")
        self.assertEqual((self.result(), self.runs), (404, {"fetch": 1}))
        self.start(root, "text")
        self.assertRegex(self.failure(), r"read response\.text, .* inside the step.* --step fetch")
        self.assertEqual(self.runs, {"fetch": 2})

    def test_an_error_without_its_class_buries_the_job_on_another_path(self) -> None:
        def root(job: Job) -> None:
            kind = type("Local", (Exception,), {})

            def fetch() -> None:
                self.runs["fetch"] += 1
                raise kind

            with contextlib.suppress(kind):
                job.step("fetch", fetch)
            job.sleep(1)

        with mock.patch("holdfast_queue._job._step_errors._search_classes", return_value=[]):
            self.start(root)
        self.assertRegex(self.failure(), "could not fully rebuild .* inside the step")
        self.assertEqual(self.runs, {"fetch": 1})

    def test_attempts_wait_for_the_backoff_and_outlast_the_limit_of_the_job(self) -> None:
        async def root(job: Job) -> Any:
            return await self.step(job, "flaky", 4, attempts=5)

        before = self.node.now()
        self.start(root)
        self.assertEqual((self.result(), self.names("attempt")), ("flaky", ["flaky"] * 4))
        self.assertEqual((self.node.now() - before) // timedelta(hours=1), 1 + 2 + 4 + 8)

    def test_a_stored_value_also_resets_the_limit_of_the_worker(self) -> None:
        def pages(job: Job) -> Any:
            return [self.step(job, name, 1) for name in "abcd"]

        self.current = self.worker({"pages": pages}, max_attempts=2, backoff=1)
        self.root = self.hf.enqueue("pages", 0, keep_finished="1d")
        self.drain()
        self.assertEqual(self.result(), list("abcd"))

    def test_a_retry_decorator_repeats_only_what_has_failed(self) -> None:
        def blocking(job: Job) -> Any:
            return [job.call("part", "p").result(), self.step(job, "s", 1)]

        async def awaiting(job: Job) -> Any:
            return [await job.call("part", "p"), await self.step(job, "s", 1)]

        @functools.wraps(blocking)
        def retry(job: Job) -> Any:
            with contextlib.suppress(Declined):
                return blocking(job)
            return blocking(job)

        @functools.wraps(awaiting)
        async def retry_async(job: Job) -> Any:
            with contextlib.suppress(Declined):
                return await awaiting(job)
            return await awaiting(job)

        bare = bare_retry(blocking)
        for handler in (retry, retry_async, bare, bare_retry(bare)):
            self.runs.clear()
            self.assertEqual(self.start(handler).failed, 0)
            self.assertEqual((self.result(), self.runs), (["p", "s"], {"p": 1, "s": 2}))

    def test_a_loop_that_sleeps_between_its_tries_is_no_retry_decorator(self) -> None:
        def poll(job: Job) -> None:
            job.call("part", "p").result()
            raise Declined(1)

        self.start(bare_retry(poll, sleeps=True))
        self.assertEqual(self.runs, {"p": 2})

    def test_an_uncaught_receive_timeout_buries_at_once_and_a_kick_waits_again(self) -> None:
        self.start(lambda job: job.receive("m", timeout="1h").result())
        self.assertRegex(self.failure(), "ReceiveTimeout: .* To wait again")
        self.assertEqual(len(self.hf.get_job(self.root).failure_records), 1)
        self.hf.kick_jobs([self.root])
        self.hf.send(self.root, name="m", data="late")
        self.drain()
        self.assertEqual(self.result(), "late")

    def test_a_kick_keeps_a_receive_timeout_that_the_handler_has_acted_on(self) -> None:
        def root(job: Job) -> None:
            try:
                job.receive("m", timeout="1h").result()
            except ReceiveTimeout:
                job.step("undo", int)
                raise

        self.start(root)
        self.hf.kick_jobs([self.root])
        self.hf.send(self.root, name="m")
        self.drain()
        self.assertRegex(self.failure(), "a kick does not wait again")

    def test_a_decorator_may_call_a_handler_twice_on_purpose(self) -> None:
        def once(job: Job) -> Any:
            return job.call("part", "p").result()

        self.start(functools.wraps(once)(lambda job: [once(job), once(job)]))
        self.assertEqual(self.runs, {"p": 2})


class MessagesTest(StepCase):
    def test_patched_is_false_between_two_receives_of_one_name(self) -> None:
        self.start(lambda job: [job.receive("m").result() for _ in "ab"])
        self.hf.send(self.root, name="m", data=1)
        self.drain()
        self.current = self.worker(
            {"root": lambda job: [[job.receive("m").result(), job.patched(n)] for n in "abc"]}
        )
        for data in (2, 3):
            self.hf.send(self.root, name="m", data=data)
        self.drain()
        self.assertEqual(self.result(), [[1, False], [2, True], [3, True]])

    def test_patched_is_false_before_the_receive_in_which_a_job_waits(self) -> None:
        self.start(lambda job: job.receive("m").result())
        self.current = self.worker(
            {"root": lambda job: [job.patched("a"), job.receive("m").result(), job.patched("b")]}
        )
        self.hf.send(self.root, name="m", data=1)
        self.drain()
        self.assertEqual(self.result(), [False, 1, True])

    def test_unread_messages_are_logged(self) -> None:
        self.start(lambda job: job.receive("m").result())
        for _ in range(3):
            self.hf.send(self.root, name="m")
        with self.assertLogs("holdfast_queue") as logs:
            self.drain()
        self.assertRegex(str(logs.output), r"unread messages.*\[messages_unread\]")

    def test_the_winner_of_a_race_is_not_taken_for_a_yes(self) -> None:
        self.start(lambda job: bool(job.first(job.receive("approved"), job.timer("1h"))))
        self.assertRegex(self.failure(), "TypeError: job.first returns a handle")


class MatchingTest(StepCase):
    def changing(self, first: list[Any], later: list[Any], **options: Any) -> Handler:
        lists = itertools.chain([first], itertools.repeat(later))
        return lambda job: job.map("part", next(lists), name="m", **options).result()

    def test_a_named_map_fails_if_its_items_have_moved(self) -> None:
        changes = {"0 items, but had 2": [], "3 items": [1, 2, 3], "other positions": [2, 9]}
        for why, later in changes.items():
            self.start(self.changing([1, 2], later))
            self.assertRegex(self.failure(), f"^StepMismatch: the map 'm' .*{why}")

    def test_a_named_map_only_warns_of_new_data(self) -> None:
        with self.assertLogs("holdfast_queue") as logs:
            self.start(self.changing([1, 1], [1, 9]))
        self.assertEqual(self.result(), [1, 1])
        self.assertIn("[map_data_changed]", str(logs.output))

    def test_a_kicked_child_with_new_data_starts_over_with_a_warning(self) -> None:
        def order(job: Job) -> Any:
            address = job.step("address", lambda: job.data)
            return Bury("no such street") if address == "old" else address

        data = ["old"]
        self.current = self.worker(
            {"root": lambda job: job.call("order", data[-1], name="o").result(), "order": order}
        )
        self.root = self.hf.enqueue("root", 0, keep_finished="30d")
        self.drain()
        data.append("new")
        with self.assertLogs("holdfast_queue") as logs:
            self.kick()
        self.assertEqual(self.result(), "new")
        self.assertIn("[child_starts_over]", str(logs.output))

    def test_a_key_matches_items_wherever_they_are(self) -> None:
        self.start(self.changing([1, 2], [3, 2, 1], key=int))
        self.assertEqual((self.result(), self.runs), ([3, 2, 1], {1: 1, 2: 1, 3: 1}))

    def test_unnamed_calls_find_their_results_in_another_order(self) -> None:
        orders = itertools.chain(["abc"], itertools.repeat("cab"))
        self.start(lambda job: [job.call("part", one) for one in next(orders)])
        self.assertEqual((self.result(), sum(self.runs.values())), (list("cab"), 3))

    def test_step_keys_follow_the_path_from_the_root(self) -> None:
        def root(job: Job) -> Any:
            if job.data:
                return job.call("root", job.data - 1, name="a/b").result()
            return [job.step_key("pay"), job.step_key("x" * 200), job.attributes]

        self.start(root, 2)
        short, long, attributes = self.result()
        self.assertEqual((short, attributes), (f"{self.root}/a%2Fb/a%2Fb/pay", {}))
        self.assertRegex(long, f"^{self.root}/[0-9a-f]{{32}}$")


class CacheTest(StepCase):
    def loop(self, data_of: Callable[[int], Any]) -> Handler:
        def root(job: Job) -> None:
            for turn in range(12):
                notes = job.step(f"think-{turn}", lambda: ["x" * 1500])
                assert notes.pop() and not notes, "each replay gets its own copy"
                job.call("part", data_of(turn)).result()

        return root

    def test_a_long_loop_reads_no_rows_again(self) -> None:
        with mock.patch.object(self.hf._calls, "call", wraps=self.hf._calls.call) as call:
            self.assertEqual(self.start(self.loop(int)).failed, 0)
        self.assertEqual((self.result(), len(self.runs)), (None, 12))
        self.assertNotIn("ListSteps", [one.args[0] for one in call.call_args_list])

    def test_the_cache_does_not_hide_changed_data(self) -> None:
        self.start(self.loop(lambda turn: turn if len(self.runs) < 8 else -1))
        self.assertRegex(self.failure(), "^StepMismatch: the step 'part' ")


if __name__ == "__main__":
    main()
