"""job.log, while its job runs and in failure records: log_test.py HOLDFAST"""

import asyncio
import contextlib
import os
import signal
import threading
import time
import unittest
import weakref
from typing import Any

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import Bury, FakeHoldfast, Job, Worker
from holdfast_queue._job._failures import to_report
from holdfast_queue._job._outcomes import Verdict
from holdfast_queue._worker._live_logs import LiveLogs
from holdfast_queue._worker._settler import _by_request, _Finished


def stack_of(job: Job, error: object = "failed") -> str:
    return to_report(error, job=job)["stack"]


class FormTest(unittest.TestCase):
    def setUp(self) -> None:
        self.job = Job(7, "mail", b"")

    def test_a_line_goes_to_the_logger_with_its_job(self) -> None:
        with self.assertLogs("holdfast_queue", "INFO") as logs:
            self.job.log("100% of %s")
        (record,) = logs.records
        self.assertEqual(record.getMessage(), "<Job 7 of mail, attempt 1>: 100% of %s")
        self.assertEqual((record.levelname, record.job_id, record.queue), ("INFO", 7, "mail"))
        self.assertEqual(record.pathname, __file__)

    def test_without_a_log_the_stack_has_no_progress(self) -> None:
        self.job.progress(0.4)
        self.assertEqual(stack_of(self.job, KeyError(1)), "KeyError: 1\n")

    def test_empty_parts_are_left_out(self) -> None:
        self.job.log("a")
        self.assertEqual(stack_of(self.job), "Log:\na")
        self.assertEqual(stack_of(self.job, KeyError(1)), "KeyError: 1\n\nLog:\na")
        for progress, line in (
            ((0.29,), "29%"),
            ((0, "start"), "0% start"),
            ((None, "x" + "é" * 200), "x" + "é" * 99),
        ):
            self.job.progress(*progress)
            self.assertEqual(stack_of(self.job), f"Last progress: {line}\nLog:\na")

    def test_the_last_4096_bytes_stay_and_are_cut_between_characters(self) -> None:
        self.job.log("é" * 2048)
        self.assertEqual(stack_of(self.job), "Log:\n" + "é" * 2048)
        self.job.log("ab")
        self.assertEqual(stack_of(self.job), "Log:\n...\n" + "é" * 2046 + "\nab")
        job = Job(8, "mail", b"")
        job.log("x" * 4097)
        self.assertEqual(stack_of(job), "Log:\n...\n" + "x" * 4096)

    def test_a_long_stack_makes_room(self) -> None:
        self.job.log("x" * 5000)
        stack = stack_of(self.job, ValueError("y" * 9000 + "end"))
        self.assertEqual(len(stack.encode()), 8192)
        self.assertTrue(stack.endswith("yend\n\nLog:\n...\n" + "x" * 4096))

    def test_any_value_can_be_logged(self) -> None:
        for value in ("a\udc80", b"b\xff", 3, KeyError("k")):
            self.job.log(value)
        self.assertEqual(stack_of(self.job), "Log:\na\\udc80\nb\\xff\n3\n'k'")

    def test_threads_lose_no_line(self) -> None:
        def write(letter: str) -> None:
            for number in range(100):
                self.job.log(f"{letter}{number}")

        threads = [threading.Thread(target=write, args=(letter,)) for letter in "abcdefgh"]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(len(set(stack_of(self.job).splitlines()[1:])), 800)

    def test_a_request_carries_no_more_stacks_than_the_server_keeps(self) -> None:
        verdict, jobs = Verdict("failed", None, KeyError()), [Job(n, "q", b"") for n in range(99)]
        for job in jobs:
            job.log("x" * 4096)
        requests = _by_request([_Finished(job, verdict) for job in jobs])
        self.assertEqual([len(request) for request in requests], [63, 36])


class RecordTest(NodeTest):
    def stack(self, handler: Any, **options: Any) -> str:
        job_id = self.hf.enqueue(self.queue, 0)
        with contextlib.closing(self.work(handler, backoff="1h", **options)):
            return self.failure(job_id).stack

    def test_a_stack_begins_at_the_handler_and_has_the_released_type_name(self) -> None:
        def bury(job: Job) -> None:
            raise Bury("no")

        for processes in (False, True):
            lines = self.stack(bury, processes=processes).splitlines()
            self.assertIn(__file__, lines[1])
            self.assertEqual(lines[-1], "holdfast_queue._outcomes.Bury: no")

    def test_each_kind_of_failure_has_the_log(self) -> None:
        def bury(job: Job) -> None:
            raise Bury("no")

        endings = {
            "ZeroDivisionError: division by zero": lambda job: 1 / 0,
            "Bury: no": bury,
            "JobTimeout: timed out after 0.3 s": lambda job: job.cancelled.wait(),
        }
        for processes in (False, True):
            for last_line, end in endings.items():

                def handle(job: Job, end: Any = end) -> None:
                    job.log("one")
                    job.progress(0.1)
                    job.progress(0.4, "resizing")
                    job.log("two")
                    end(job)

                timeout = 0.3 if "Timeout" in last_line else 0
                stack = self.stack(handle, processes=processes, timeout=timeout)
                expected = f"{last_line}\n\nLast progress: 40% resizing\nLog:\none\ntwo"
                self.assertEqual(stack[-len(expected) :], expected)

    def test_the_log_survives_the_death_of_a_child(self) -> None:
        def crash(job: Job) -> None:
            job.log("before the crash")
            os.kill(os.getpid(), signal.SIGKILL)

        def hang(job: Job) -> None:
            job.log("before the hang")
            time.sleep(3600)

        self.assertRegex(self.stack(crash, processes=True), "SIGKILL\n\nLog:\nbefore the crash$")
        stack = self.stack(hang, processes=True, timeout=0.01)
        self.assertRegex(stack, "\n\nLog:\nbefore the hang$")

    def test_each_attempt_has_its_own_log(self) -> None:
        job_id = self.hf.enqueue(self.queue, 0)

        def handle(job: Job) -> None:
            job.log(f"attempt {job.attempt}")
            raise KeyError

        with contextlib.closing(self.work(handle, backoff=0, max_attempts=2)):
            wait_until(lambda: self.hf.get_job(job_id).state == "buried")
        logs = [
            one.stack.rpartition("Log:\n")[2] for one in self.hf.get_job(job_id).failure_records
        ]
        self.assertEqual(logs, ["attempt 1", "attempt 2"])

    def test_jobs_that_fail_together_keep_their_logs(self) -> None:
        ids, worker = self.hf.enqueue_many(self.queue, range(100)), self.worker()

        @worker.jobs(self.queue, max_wait="1h")
        def handle(jobs: list[Job]) -> None:
            for job in jobs:
                job.log("x" * 4000 + "end")
                job.fail(Bury())

        with worker:
            self.assertEqual({self.failure(one).stack[-4:] for one in ids}, {"xend"})

    def test_the_calls_without_a_worker_send_the_log(self) -> None:
        for end in (self.hf.release, self.hf.bury, self.hf.complete):
            queue = f"{self.queue}-{end.__name__}"
            self.hf.enqueue(queue, 0)
            (job,) = self.hf.reserve(queue)
            job.log("by hand")
            end(job, error="no")
            self.assertEqual(self.failure(job.id).stack, "Log:\nby hand")


class PaceTest(unittest.TestCase):
    def setUp(self) -> None:
        self.sent: list[tuple[float, int, str]] = []
        self.logs = LiveLogs(self.send)

    def send(self, job: Job, text: str) -> bool:
        self.sent.append((time.monotonic(), job.id, text))
        return True

    def logging_job(self, id: int) -> Job:
        job = Job(id, "mail", b"")
        job._on_unsent_log = self.logs.add
        job.log("a")
        return job

    def test_a_log_waits_two_seconds_and_is_sent_again_only_with_a_new_line(self) -> None:
        begin, quiet, job = time.monotonic(), self.logging_job(1), self.logging_job(2)
        wait_until(lambda: job.log("b") or len(self.sent) >= 3)
        self.assertEqual([text for _, id, text in self.sent if id == quiet.id], ["a"])
        first, second, *_ = (at for at, id, _ in self.sent if id == job.id)
        self.assertGreaterEqual(min(first - begin, second - first), 2)

    def test_an_ended_job_sends_nothing_and_is_freed(self) -> None:
        freed, ended = weakref.ref(self.logging_job(1)), Job(2, "mail", b"")
        ended.log("a")
        ended._ended = True
        self.logs.add(ended)
        last = self.logging_job(3)
        wait_until(lambda: self.sent and freed() is None)
        self.assertEqual([id for _, id, _ in self.sent], [last.id])

    def test_all_jobs_share_fifty_logs_a_second(self) -> None:
        begin, jobs = time.monotonic(), [self.logging_job(id) for id in range(51)]
        wait_until(lambda: len(self.sent) == len(jobs))
        self.assertGreaterEqual(time.monotonic() - begin, 3)

    def test_a_handler_can_log_in_the_fake(self) -> None:
        fake = FakeHoldfast()
        worker = Worker(fake)
        worker.job("mail")(lambda job: job.log("a"))
        fake.enqueue("mail", 0)
        fake.drain(worker)
        self.assertEqual(fake.jobs("mail"), [])


class RunningTest(NodeTest):
    def await_log(self, job_id: int, text: str) -> Any:
        wait_until(lambda: self.hf.get_job(job_id, with_log=True).log == text, f"the log {text!r}")
        return self.hf.get_job(job_id, with_log=True)

    def test_the_log_of_a_blocked_handler_can_be_read(self) -> None:
        def block(job: Job) -> None:
            job.progress(0.4, "resizing")
            job.log("one")
            wait_until((self.folder / f"{job.id}.next").exists)
            job.log("two")
            wait_until((self.folder / f"{job.id}.end").exists)

        async def block_the_loop(job: Job) -> None:
            await asyncio.sleep(0)
            block(job)

        for handler, processes in ((block, False), (block, True), (block_the_loop, False)):
            job_id = self.hf.enqueue(self.queue, 0)
            with contextlib.closing(self.work(handler, processes=processes)):
                self.await_log(job_id, "one")
                (self.folder / f"{job_id}.next").touch()
                job = self.await_log(job_id, "one\ntwo")
                self.assertEqual((job.progress.fraction, job.progress.text), (0.4, "resizing"))
                self.assertIsNotNone(job.log_received_at)
                self.assertIsNone(self.hf.get_job(job_id).log)
                (self.folder / f"{job_id}.end").touch()

    def test_each_job_of_a_list_has_its_own_log(self) -> None:
        ids = self.hf.enqueue_many(self.queue, range(2))
        worker, seen = self.worker(), threading.Event()

        @worker.jobs(self.queue, max_jobs=2, max_wait="1h")
        def handle(jobs: list[Job]) -> None:
            for job in jobs:
                job.log(job.id)
            seen.wait(PATIENCE_S)

        with worker:
            for one in ids:
                self.await_log(one, str(one))
            seen.set()

    def test_a_log_does_not_shorten_a_longer_lease(self) -> None:
        job_id, seen = self.hf.enqueue(self.queue, 0, lease="1h"), threading.Event()

        def handle(job: Job) -> None:
            self.hf.touch(job, "9h")
            job.log("one")
            seen.wait(PATIENCE_S)

        with contextlib.closing(self.work(handle)):
            job = self.await_log(job_id, "one")
            seen.set()
        self.assertGreater((job.lease_expires_at - job.created_at).total_seconds(), 8 * 3600)


if __name__ == "__main__":
    main()
