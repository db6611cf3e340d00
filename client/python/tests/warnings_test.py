"""The client's settings for warnings, and the warnings of its calls."""

from __future__ import annotations

import asyncio
import dataclasses
import gc
import os
import unittest
from unittest import mock

from node_case import freeze_streams, main, open_stream, wait_until
from warnings_case import Logged, WarningsTest

from holdfast_queue import (
    AsyncClient,
    Client,
    FakeHoldfast,
    HoldfastError,
    Item,
    RateLimit,
    RetryPolicy,
    Worker,
)
from holdfast_queue._model._warnings import CODES_MAX, Warnings
from holdfast_queue._transport._receipts import Submitted

TOO_LATE = {"delay": "2h", "ttl": "1h"}


class SettingsTest(unittest.TestCase):
    def test_a_wrong_setting_is_named(self) -> None:
        for mode in ("ignore", True):
            self.assertRaisesRegex(ValueError, '"warn" or "error"', Client, warnings=mode)
        for codes in (True, [1]):
            self.assertRaisesRegex(TypeError, "silence_warnings", Client, silence_warnings=codes)
            self.assertRaisesRegex(TypeError, "accept", Client, accept=codes)
        self.assertRaisesRegex(TypeError, "warnings", AsyncClient, Client(), warnings="error")
        with mock.patch.dict(os.environ, HOLDFAST_WARNINGS="1"):
            self.assertRaisesRegex(ValueError, "HOLDFAST_WARNINGS", Client)

    @mock.patch.dict(
        os.environ, HOLDFAST_WARNINGS="error", HOLDFAST_SILENCE_WARNINGS="zero_is_unlimited"
    )
    def test_arguments_override_the_variables(self) -> None:
        logged = Logged(self)
        Worker(Client(), max_attempts=0)
        self.assertRaises(HoldfastError, Worker, Client(silence_warnings=[]), max_attempts=0)
        with mock.patch.dict(os.environ, HOLDFAST_ACCEPT="zero_is_unlimited"):
            Worker(Client(silence_warnings=""), max_attempts=0)
            refusing = Client(warnings="warn", silence_warnings="", accept=[])
            self.assertRaisesRegex(HoldfastError, "option accept", Worker, refusing, max_attempts=0)
        self.assertEqual(logged.codes, [])

    def test_unknown_codes_are_logged_within_a_bound(self) -> None:
        logged, warnings = Logged(self), Warnings("error", (), ())
        for number in range(CODES_MAX + 5):
            warnings.show(f"code_{number}", "", "Two\nlines.")
        self.assertEqual(logged.lines[0], "warning: Two lines. [code_0]")
        (last,) = logged.lines[CODES_MAX:]
        self.assertIn("not shown", last)

    def test_the_fake_models_no_warning_of_the_server(self) -> None:
        fake = FakeHoldfast(warnings="error")
        fake.update_queue("mail", group_ordered=True)
        fake.enqueue("mail", 1)
        self.assertEqual(len(fake.jobs("mail")), 1)


class CallsTest(WarningsTest):
    def setUp(self) -> None:
        super().setUp()
        self.strict = self.node.client(warnings="error")

    def test_a_stream_accepts_and_rejects(self) -> None:
        freeze_streams(self)
        accepting = self.node.client(accept=["delay_beyond_ttl"])
        streams = [open_stream(hf, self.queue) for hf in (accepting, self.hf)]
        before = [stream._sequence for stream in streams]
        accepting.enqueue(self.queue, 1, **TOO_LATE)
        with self.assertRaisesRegex(HoldfastError, "delay_beyond_ttl"):
            self.hf.enqueue(self.queue, 1, **TOO_LATE)
        self.assertEqual([stream._sequence - 1 for stream in streams], before)
        self.assertEqual(self.hf.get_queue(self.queue).counts.delayed, 1)
        self.expect_codes()

    def test_a_guard_fails_only_its_own_item(self) -> None:
        with self.assertRaisesRegex(HoldfastError, "delay_beyond_ttl") as caught:
            self.hf.enqueue_many(self.queue, [1, Item(2, **TOO_LATE), 3])
        first, error, last = caught.exception.results
        self.assertEqual([job.id for job in self.hf.list_jobs(self.queue, "ready")], [first, last])
        self.assertEqual((error.reason, error.outcome_known), ("WARNING_REJECTED", True))

    def test_a_rejection_spares_the_other_jobs_of_its_request(self) -> None:
        with self.strict._producer._changed:  # All three wait for one request.
            futures = [self.strict.submit(self.queue, one) for one in (1, Item(2, **TOO_LATE), 3)]
        first, error, last = (future.exception() for future in futures)
        self.assertEqual((first, error.reason, last), (None, "WARNING_REJECTED", None))
        self.assertEqual((error.outcome_known, error.retryable), (True, False))
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_enqueued, 2)

    @mock.patch.object(Submitted, "_quiet_until", 0)
    @mock.patch("holdfast_queue._transport._receipts.log")
    def test_an_error_of_submit_that_nobody_reads_is_logged_once(self, log: mock.Mock) -> None:
        def lines() -> list[str]:
            self.hf.flush()
            gc.collect()
            return [call.args[0] % call.args[1:] for call in log.error.call_args_list]

        self.hf.update_queue(self.queue, max_jobs=1)
        self.hf.submit(self.queue, 1)
        self.hf.submit(self.queue, 2).exception()
        self.assertRaises(HoldfastError, self.hf.submit(self.queue, 3).result)
        self.assertRaises(HoldfastError, asyncio.run, AsyncClient(self.hf).enqueue(self.queue, 4))
        self.assertEqual(lines(), [])
        for number in range(3):
            self.hf.submit(self.queue, number)
        (line,) = wait_until(lines)
        self.assertRegex(line, f"could not submit a job to {self.queue}.*QUEUE_FULL")

    def test_a_rejected_item_fails_its_whole_call(self) -> None:
        with self.assertRaisesRegex(HoldfastError, "delay_beyond_ttl") as caught:
            self.strict.enqueue_many(self.queue, [*range(900), Item(0, **TOO_LATE), *range(900)])
        self.assertEqual({one.reason for one in caught.exception.results}, {"WARNING_REJECTED"})
        # The call has to wait for room.
        with mock.patch("holdfast_queue._transport._producer.JOBS_MAX", 2):
            self.strict.enqueue_many(self.queue, range(5))
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_enqueued, 5)

    def test_an_async_client_has_the_settings(self) -> None:
        async def enqueue() -> None:
            async with AsyncClient(self.node.endpoint, warnings="error") as hf:
                await hf.enqueue(self.queue, 1, **TOO_LATE)

        self.assertRaisesRegex(HoldfastError, "delay_beyond_ttl", asyncio.run, enqueue())

    def test_a_policy_keeps_its_backoff_unless_the_program_removes_it(self) -> None:
        backoffs = ((RetryPolicy(3), 1), (RetryPolicy(3, 0, 0), 0), (RetryPolicy(4), 0))
        for policy, backoff in backoffs:
            changed = self.hf.update_queue(self.queue, retry_policy=policy)
            self.assertEqual(changed.retry_policy.backoff_min, backoff, policy)
        emptied = self.hf.update_queue(f"{self.queue}.empty", retry_policy=RetryPolicy())
        policy = emptied.retry_policy
        self.assertEqual((policy.max_attempts, policy.backoff_min), (0, 0))
        self.expect_codes()

    def test_the_cancel_mode_is_auto_by_default(self) -> None:
        self.assertEqual(self.hf.update_queue(self.queue, max_jobs=9).cancel_mode, "auto")
        for mode in ("now", "wait", "auto"):
            self.assertEqual(self.hf.update_queue(self.queue, cancel_mode=mode).cancel_mode, mode)

    def test_a_kick_takes_delayed_jobs_only_on_request(self) -> None:
        self.hf.enqueue(self.queue, 1, delay="1h")
        self.assertEqual(self.hf.kick(self.queue, 5), 0)
        self.assertRaisesRegex(
            ValueError, "delayed=True", self.hf.kick, self.queue, 5, include_sleeping=True
        )
        self.assertEqual(self.hf.kick(self.queue, 5, delayed=True), 1)

    def test_a_kick_reports_the_doubles_that_it_skips(self) -> None:
        for key in ("taken", "free"):
            self.hf.enqueue(self.queue, key, dedup_key=key, dedup_window=0.001)
            self.hf.bury(self.hf.reserve(self.queue)[0])
        wait_until(
            lambda: not self.hf.enqueue_with_result(self.queue, 2, dedup_key="taken").duplicate
        )
        self.assertEqual(self.hf.kick(self.queue, 5), 1)
        self.assertEqual([job.data for job in self.hf.list_jobs(self.queue, "buried")], ["taken"])
        self.assertIn("kick_doubles_job", self.logged.codes)

    def test_a_longer_ttl_reaches_waiting_jobs(self) -> None:
        self.hf.update_queue(self.queue, ttl="1h")
        job_id = self.hf.enqueue(self.queue, 1)

        def expiry() -> int:
            return self.hf.call("Peek", job_id=job_id).job.expire_time.seconds

        before = expiry()
        self.strict.update_queue(self.queue, ttl="3h")
        wait_until(lambda: expiry() > before + 3600, "a later expiry")
        self.strict.update_queue(self.queue, ttl="30m", retroactive_ttl=True)
        wait_until(lambda: expiry() < before, "an earlier expiry")

    def test_a_plain_zero_needs_acceptance(self) -> None:
        calls = (
            lambda hf: hf.update_group(self.queue, "a", max_reserved=0),
            lambda hf: hf.update_group(self.queue, "a", max_rate=0),
            lambda hf: hf.update_group(self.queue, "a", max_rate=RateLimit(0)),
            lambda hf: hf.update_queue(self.queue, retry_policy=RetryPolicy(max_attempts=0)),
        )
        for call in calls:
            pattern = r"\[zero_is_unlimited\] \(WARNING_REJECTED\)"
            self.assertRaisesRegex(HoldfastError, pattern, call, self.hf)
        self.assertRaisesRegex(HoldfastError, "NOT_FOUND", self.hf.get_queue, self.queue)
        for call in calls:
            call(self.node.client(accept="zero_is_unlimited"))
        self.expect_codes()

    def test_unlimited_is_quiet_and_reads_back_as_a_plain_zero(self) -> None:
        hf, queue = self.strict, self.queue
        group = hf.update_group(queue, "a", max_reserved="unlimited", max_rate="unlimited")
        self.assertEqual((group.max_reserved, group.max_rate), (0, RateLimit(0)))
        policy = hf.update_queue(queue, retry_policy=RetryPolicy("unlimited")).retry_policy
        for limit in (group.max_reserved, group.max_rate.jobs, policy.max_attempts):
            self.assertEqual((type(limit), limit), (int, 0))
        hf.update_queue(queue, retry_policy=dataclasses.replace(policy, backoff_min=2))
        self.assertEqual(Worker(hf, max_attempts="unlimited").options.backoff.max_attempts, 0)

    def test_a_group_limit_that_was_read_can_be_sent_back(self) -> None:
        hf, queue = self.strict, self.queue
        self.hf.update_group(queue, "a", max_reserved="unlimited", max_rate="unlimited")
        (saved,) = hf.list_groups(queue)
        hf.update_group(queue, "a", max_reserved=1, max_rate=RateLimit(1))
        group = hf.update_group(
            queue, "a", max_reserved=saved.max_reserved, max_rate=saved.max_rate
        )
        self.assertEqual((group.max_reserved, group.max_rate), (0, RateLimit(0)))
        with self.assertRaisesRegex(HoldfastError, "zero_is_unlimited"):
            hf.update_group(queue, "b", max_reserved=0)

    def test_a_delete_warns_of_a_lost_result(self) -> None:
        for result, codes in ((1, ()), ({1}, ("result_lost",))):
            self.hf.enqueue(self.queue, 1)
            self.strict.delete(self.strict.reserve(self.queue)[0], result=result)
            self.expect_codes(*codes)


if __name__ == "__main__":
    main()
