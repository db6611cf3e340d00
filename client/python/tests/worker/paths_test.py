"""A workflow stops rather than guesses, and keeps its key and messages: paths_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import io
import os
import subprocess
import time
import urllib.error
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any
from unittest import mock

from node_case import PATIENCE_S, main, wait_until
from replay_test import Declined, StepCase, bare_retry
from warnings_case import Logged

from holdfast_queue import Bury, Item, Job, ReceiveTimeout, RetryPolicy, Skip
from holdfast_queue._job import _caught, _probes, _reentry, _scheduler, _step_runner


class PathCase(StepCase):
    def setUp(self) -> None:
        super().setUp()
        self.logged = Logged(self)

    def deploy(self, root: Any, *, advance: bool = False) -> None:
        self.current = self.worker({"root": root, "part": self.part})
        self.node.drain(self.current, timeout=PATIENCE_S, advance=advance)

    def begin(self, root: Any) -> None:
        self.root = self.hf.enqueue("root", 0, keep_finished="30d")
        self.deploy(root)


class PatchesTest(PathCase):
    async def new(self, job: Job) -> str:
        await self.step(job, "first")
        if job.patched("check"):
            await job.sleep(1, name="check")
            return "rejected"
        return await self.step(job, "pay")

    async def old(self, job: Job) -> str:
        await self.step(job, "first")
        with contextlib.suppress(Exception):
            await self.step(job, "pay")
        return "paid"

    def test_code_without_the_patch_waits_longer_each_time_and_then_buries(self) -> None:
        self.begin(self.new)
        before = self.node.now()
        self.deploy(self.old, advance=True)
        self.assertIn(f"kick {self.root} --step patched:check", self.failure())
        self.assertAlmostEqual((self.node.now() - before).total_seconds(), 3630, delta=35)
        self.assertIn(self.kinds().count("returned"), range(60, 70))
        self.assertEqual((self.runs["pay"], self.logged.codes), (0, ["patch_skipped"]))
        self.hf.kick_jobs([self.root], steps=["patched:check"])
        self.drain()
        self.assertEqual((self.result(), self.runs["pay"]), ("paid", 1))

    def test_old_code_can_neither_call_nor_return_nor_restart(self) -> None:
        self.begin(self.new)
        for old in (lambda job: job.call("part", "x").result(), str, lambda job: job.restart(1)):
            self.node.advance(61)
            self.deploy(old)
        self.assertEqual(self.names("call"), [])
        why = [os.environ["HOLDFAST_BIN"], "why", str(self.root), "--endpoint", self.node.endpoint]
        self.assertIn("entered a patch", subprocess.check_output(why, text=True))
        self.deploy(self.new, advance=True)
        self.assertEqual(self.result(), "rejected")

    def test_code_that_has_dropped_only_the_call_goes_on(self) -> None:
        self.begin(self.new)
        self.deploy(lambda job: job.sleep(1, name="check") or self.step(job, "x"), advance=True)
        self.assertEqual((self.result(), self.logged.codes), ("x", []))

    def test_code_that_still_has_the_call_follows_a_job_that_began_without_it(self) -> None:
        async def final(job: Job) -> None:
            await self.step(job, "first")
            await job.sleep(1, name="check")

        self.begin(final)
        self.deploy(self.new, advance=True)
        self.assertEqual((self.result(), self.runs["pay"], self.logged.codes), ("rejected", 0, []))

    def test_a_flag_that_old_code_has_passed_doubles_no_step(self) -> None:
        def billing(is_new: bool) -> Any:
            async def root(job: Job) -> None:
                charge = "charge2" if is_new and job.patched("flag") else "charge"
                for name in ("reserve", charge):
                    await self.step(job, name)
                    await job.sleep(1)

            return root

        self.begin(billing(True))
        for is_new in (False, True):
            self.node.advance(1)
            self.deploy(billing(is_new))
        self.assertIn(f"kick {self.root} --step patched:flag", self.failure())
        self.hf.kick_jobs([self.root], steps=["patched:flag"])
        self.deploy(billing(True), advance=True)
        self.assertEqual((self.result(), dict(self.runs)), (None, {"reserve": 1, "charge": 1}))

    def test_only_code_with_the_patch_may_skip_the_job(self) -> None:
        async def skips(job: Job) -> None:
            await self.new(job)
            raise Skip

        async def old(job: Job) -> None:
            await self.step(job, "first")
            raise Skip

        self.begin(skips)
        self.node.advance(1)
        self.deploy(old)
        self.assertEqual(self.hf.get_job(self.root).state, "delayed")
        self.deploy(skips, advance=True)
        self.assertEqual(self.kinds().count("returned"), 1)

    def test_middleware_may_skip_a_job_without_reaching_its_patch(self) -> None:
        self.begin(self.new)
        worker = self.worker({"root": self.new}, middleware=[lambda job, run: Skip()])
        self.node.drain(worker, timeout=PATIENCE_S)
        self.assertEqual(("returned" in self.kinds(), self.logged.codes), (False, []))

    def test_an_old_job_stays_old_if_the_deployment_also_removes_a_step(self) -> None:
        async def old(job: Job) -> None:
            await self.step(job, "removed")
            await job.sleep(1)

        for branch in (lambda job: self.step(job, "check"), lambda job: job.data["new field"]):

            async def new(job: Job, branch: Any = branch) -> str:
                if job.patched("check"):
                    await branch(job)
                await job.sleep(1)
                return await self.step(job, "pay")

            self.begin(old)
            self.deploy(new, advance=True)
            self.assertEqual((self.result(), self.runs["check"]), ("pay", 0))
            self.assertNotIn("failed", self.kinds())

    def test_a_kick_repeats_a_step_that_precedes_the_patch(self) -> None:
        def root(job: Job) -> str:
            with contextlib.suppress(Declined):
                return self.step(job, "card", 1)
            if job.patched("check"):
                self.step(job, "check")
            raise Bury

        self.begin(root)
        self.hf.kick_jobs([self.root], steps=["card"])
        self.node.drain(self.current, timeout=PATIENCE_S, advance=False)
        self.assertEqual(self.runs["card"], 2)

    def test_a_step_waits_for_another_thread_to_reach_the_patch(self) -> None:
        def root(job: Job) -> Any:
            def check() -> None:
                time.sleep(0.05)
                if job.patched("check"):
                    self.step(job, "check")

            with ThreadPoolExecutor() as pool:
                pool.submit(check)
                if job.attempt > 1:
                    return self.step(job, "other")
            raise RuntimeError

        with mock.patch.object(_step_runner, "BRANCH_GRACE_S", PATIENCE_S):
            self.start(root)
        self.assertEqual((self.result(), self.logged.codes), ("other", []))


class ReplacementsTest(PathCase):
    def codes_after(self, before: str, after: str) -> list[str]:
        def code(letters: str) -> Any:
            return lambda job: [job.sleep(1) if x == "-" else self.step(job, x) for x in letters]

        self.begin(code(before))
        self.deploy(code(after), advance=True)
        return self.logged.codes

    def test_a_step_in_the_place_of_a_finished_one_warns(self) -> None:
        self.assertEqual(self.codes_after("ab-c", "ax-c"), ["replay_left_path"])

    def test_added_removed_and_swapped_steps_do_not(self) -> None:
        for after in ("axb-c", "a-c", "ba-c"):
            self.assertEqual(self.codes_after("ab-c", after), [])


class KeysTest(PathCase):
    def send(self, data: Any, **options: Any) -> int:
        item = Item(0, keep_finished="30d")
        return self.hf.send(
            queue="root", dedup_key="k", name="m", data=data, or_enqueue=item, **options
        )

    def take_one(self, job: Job) -> Any:
        data = job.receive("m").result()
        if data in self.broken:
            raise Bury
        return self.step(job, data)

    def test_a_buried_workflow_gets_messages_and_regains_a_free_key(self) -> None:
        self.broken.add("a")
        self.root = self.send("a")
        self.deploy(self.take_one)
        self.assertEqual(self.send("b"), self.root)
        newer = self.hf.enqueue("root", 0, dedup_key="k", dedup_scope="done")
        self.assertEqual((self.send("c"), self.logged.codes), (newer, ["buried_key_taken"]))
        self.assertIn("[kick_doubles_job]", str(self.hf.kick_jobs([self.root])[0]))
        self.assertEqual(self.hf.get_job(self.root).state, "buried")
        self.assertTrue(self.hf.cancel_job(newer))
        self.assertEqual(self.hf.kick_jobs([self.root]), [None])
        self.assertEqual(self.send("d"), self.root)

    def test_unread_messages_move_to_successors_in_a_full_queue(self) -> None:
        self.hf.enqueue("root", 0, delay="1d")
        for data in "abca":
            self.send(data, message_id=data)
        self.hf.update_queue("root", max_jobs=1)
        self.deploy(self.take_one)
        self.assertEqual((list(self.runs.items()), self.logged.codes), ([*zip("abc", [1] * 3)], []))

    def test_a_raised_skip_does_not_pass_on_what_it_has_received(self) -> None:
        def root(job: Job) -> None:
            self.take_one(job)
            raise Skip

        for data in "abc":
            self.send(data)
        self.deploy(root)
        self.assertEqual(list(self.runs.items()), [*zip("abc", [1] * 3)])

    def test_a_message_moves_on_although_the_run_has_asked_for_none(self) -> None:
        def root(job: Job) -> Any:
            if job.data != "first":
                return self.take_one(job)
            self.step(job, "flush")
            return self.send("late", message_id="1")

        self.hf.enqueue("root", "first", dedup_key="k")
        self.deploy(root)
        self.assertEqual(self.runs, {"flush": 1, "late": 1})

    def test_large_data_of_or_enqueue_leaves_room_for_messages(self) -> None:
        def root(job: Job) -> None:
            numbers = [job.receive("m").result() for _ in range(20)]
            job.step("count", lambda: self.runs.update(numbers))

        item = Item("x" * 900_000)
        for number in range(60):
            self.hf.send(queue="root", dedup_key="k", name="m", data=number, or_enqueue=item)
        self.deploy(root)
        self.assertEqual(list(self.runs.items()), [(number, 1) for number in range(60)])

    def test_a_handler_that_never_receives_does_not_run_in_a_circle(self) -> None:
        for data, runs in (("a", 1), ("ab", 2)):
            self.runs.clear()
            for one in data:
                self.send(one)
            self.deploy(lambda job: self.runs.update(["run"]))
            self.assertEqual((self.runs["run"], self.logged.codes), (runs, ["messages_unread"]))

    def test_a_restart_keeps_more_messages_than_one_request_holds(self) -> None:
        def root(job: Job) -> Any:
            size = len(job.receive("m").result())
            return job.restart(1) if job.data == 0 else size

        self.root = self.hf.enqueue("root", 0, keep_finished="30d")
        for size in range(250_000, 250_070):
            self.hf.send(self.root, name="m", data="x" * size)
        self.deploy(root)
        self.assertEqual(self.result(), 250_001)

    def test_a_child_keeps_its_plain_name_after_a_restart(self) -> None:
        def root(job: Job) -> Any:
            return job.call("away", 0, name="c").result() if job.data else job.restart(1)

        self.begin(root)
        name = {"queue": "away", "parent": self.root, "step": "c"}
        child = self.hf.send(**name, name="m")
        self.assertEqual(self.hf.get_job(**name).id, child)
        self.hf.cancel_job(**name)
        self.assertEqual(list(self.hf.list_jobs("away", "ready")), [])

    def test_only_a_send_that_a_replay_would_repeat_warns(self) -> None:
        to = self.hf.enqueue("away", 0)
        for options, codes in (({"message_id": "1"}, []), ({}, ["send_outside_step"])):
            self.begin(lambda job, o=options: job.sleep(self.hf.send(to, name="m", **o)))
            self.assertEqual(self.logged.codes, codes)

    def test_a_workflow_with_messages_is_warned_at_half_of_its_room(self) -> None:
        def root(job: Job) -> None:
            for turn in range(135):
                job.step(str(turn), lambda: "x" * 250_000)
            with contextlib.suppress(ReceiveTimeout):
                job.receive("m", timeout=1).result()

        self.begin(root)
        self.assertEqual(self.logged.codes, ["steps_near_limit"])


class LosersTest(PathCase):
    """The message comes at second 15, when its receive has lost to a timer."""

    def play(self, then: Any) -> None:
        async def root(job: Job) -> Any:
            if job.data:
                return await self.step(job, await job.receive("m"))
            loser, timer = map(asyncio.ensure_future, (job.receive("m"), job.timer(10)))
            await asyncio.wait([loser, timer], return_when=asyncio.FIRST_COMPLETED)
            await job.sleep(10)
            return await then(job, loser)

        self.root = self.hf.enqueue(
            "root", 0, dedup_key="k", dedup_scope="done", keep_finished="30d"
        )
        self.deploy(root)
        self.node.advance(15)
        self.deploy(root)
        self.hf.send(queue="root", dedup_key="k", name="m", data="late", or_enqueue=Item(1))
        self.deploy(root, advance=True)

    def test_the_next_receive_buries_the_job(self) -> None:
        self.play(lambda job, loser: job.receive("m", timeout=1))
        self.assertIn("Cancel the losers", self.failure())

    def test_a_restart_buries_the_job(self) -> None:
        self.play(lambda job, loser: job.restart(1))
        self.assertIn("Cancel the losers", self.failure())

    def test_a_return_leaves_the_message_to_a_successor(self) -> None:
        self.play(lambda job, loser: asyncio.sleep(0))
        self.assertEqual(self.runs["late"], 1)

    def test_a_window_of_receives_is_buried_only_if_it_forgets_its_losers(self) -> None:
        async def root(job: Job) -> None:
            tasks = {asyncio.ensure_future(job.receive("m")) for _ in range(2)}
            for _ in range(3):
                done, rest = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
                first = min(done, key=lambda task: task.result())
                kept = (rest | done) - {first} if job.data else set()
                tasks = {*kept, asyncio.ensure_future(job.receive("m"))}
                await self.step(job, first.result())
            for task in tasks:
                task.cancel()

        for keeps in (True, False):
            self.root = self.hf.enqueue("root", keeps)
            for word in "abc":
                self.hf.send(self.root, name="m", data=word)
            self.deploy(root)
        self.assertEqual(self.runs, {"a": 2, "b": 1, "c": 1})
        self.assertIn("Cancel the losers", self.failure())

    def test_a_loser_that_is_read_later_has_received_its_message(self) -> None:
        async def polls(job: Job, loser: Any) -> Any:
            return loser.done() and "late"

        async def awaits(job: Job, loser: Any) -> Any:
            word = await loser
            with contextlib.suppress(ReceiveTimeout):
                await job.receive("m", timeout=1)
            return word

        for then in (polls, awaits):
            self.play(then)
            self.assertEqual((self.result(), self.runs["late"]), ("late", 0))


class OrdinaryCodeTest(PathCase):
    def test_a_time_in_the_past_ends_at_once(self) -> None:
        self.begin(lambda job: job.sleep(-1) or job.timer(timedelta(days=-1)).result() or "woke")
        self.assertEqual(self.result(), "woke")

    def test_a_semaphore_limits_children_whatever_the_order_of_its_tasks(self) -> None:
        async def root(job: Job) -> int:
            limit = asyncio.Semaphore(2)

            async def one(number: int) -> int:
                async with limit:
                    return await job.call("away", number, name=str(number))

            self.runs["root"] += 1
            numbers = [(number + 3 * self.runs["root"]) % 6 for number in range(6)]
            return sum(await asyncio.gather(*map(one, numbers)))

        self.begin(root)
        for _ in range(6):
            children = list(self.hf.list_jobs("away", "ready"))
            self.assertIn(len(children), (1, 2))
            self.hf.finish_job(children[0].id, result=1)
            self.drain()
        self.assertEqual((self.result(), self.logged.codes), (6, []))

    def test_a_cleanup_waits_for_the_running_step(self) -> None:
        def root(job: Job) -> None:
            def create() -> None:
                self.hf.cancel_job(job.id)
                self.runs[self.hf.get_job(job.id).state] += 1

            job.on_abort("part", "cleanup")
            job.step("create", create)

        self.start(root)
        self.assertEqual(list(self.runs), ["reserved", "cleanup"])

    def test_a_cleanup_waits_for_the_thread_of_a_step_beyond_the_grace(self) -> None:
        async def root(job: Job) -> None:
            def create() -> None:
                self.hf.cancel_job(job.id)
                job.cancelled.wait(PATIENCE_S)
                wait_until(lambda: "its cleanup waits for" in "".join(logs.output))
                self.runs[self.hf.get_job(job.id).state] += 1

            job.on_abort("part", "cleanup")
            await job.step("create", lambda: asyncio.to_thread(create))

        self.hf.enqueue("root", 0)
        worker = self.worker({"root": root, "part": self.part})
        worker.options = dataclasses.replace(worker.options, grace=0.1)
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            self.node.drain(worker, timeout=PATIENCE_S)
        self.assertEqual(list(self.runs), ["reserved", "cleanup"])

    def test_an_error_of_urllib_can_be_caught(self) -> None:
        def get() -> None:
            raise urllib.error.HTTPError("http://host/", 404, "Not Found", {}, io.BytesIO())

        def root(job: Job) -> int:
            try:
                job.step("get", get)
            except urllib.error.HTTPError as error:
                status = error.code
            job.sleep(1)
            return status

        self.start(root)
        self.assertEqual(self.result(), 404)


class ProbesTest(PathCase):
    @contextlib.contextmanager
    def broken_probe(self, owner: Any, name: str, **how: Any) -> Iterator[None]:
        with mock.patch.dict(_probes._results, clear=True), mock.patch.object(owner, name, **how):
            yield
        self.assertIn("runtime_probe_failed", self.logged.codes)

    def test_a_joined_failure_is_not_repeated_without_the_probe_of_joins(self) -> None:
        async def root(job: Job) -> None:
            await self.step(job, "first")
            with contextlib.suppress(Declined):
                await asyncio.create_task(self.step(job, "card", 1))
            await self.step(job, "wallet")
            assert job.attempt > 1

        with self.broken_probe(_caught, "_sees_retrievals", side_effect=AttributeError):
            self.start(root)
        self.assertEqual((self.result(), self.runs["card"], self.runs["wallet"]), (None, 1, 1))

    def test_branches_keep_their_order_without_the_probe_of_callbacks(self) -> None:
        async def root(job: Job) -> Any:
            async def branch(hours: int) -> None:
                await job.sleep(hours * 3600, name=f"sleep{hours}")
                await self.step(job, str(hours))

            await asyncio.gather(branch(2), branch(1))

        with self.broken_probe(_scheduler, "_sees_callbacks", return_value=False):
            self.start(root)
        self.assertEqual((self.result(), list(self.runs.items())), (None, [("1", 1), ("2", 1)]))

    def test_a_retry_decorator_fails_the_attempt_without_the_probe_of_returns(self) -> None:
        def root(job: Job) -> Any:
            return [self.step(job, "first"), self.step(job, "card", 1)]

        self.hf.update_queue("root", retry_policy=RetryPolicy(max_attempts=1))
        with self.broken_probe(_reentry, "_has_returned", return_value=False):
            self.start(bare_retry(root))
        self.assertIn("used twice", self.failure())
        self.assertEqual(self.runs, {"first": 1, "card": 1})


if __name__ == "__main__":
    main()
