"""An ended attempt frees its memory without the cycle collector: memory_test.py HOLDFAST"""

import asyncio
import contextlib
import dataclasses
import gc
import logging
import threading
import traceback
import weakref
from collections.abc import Iterator
from typing import Any, Callable
from unittest import mock

from node_case import NodeTest, main, settling_by_calls, wait_until

from holdfast_queue import AsyncClient, Bury, ChildFailed, HoldfastError, Job, Skip, Snooze, Worker
from holdfast_queue._job._remains import free_frames
from holdfast_queue._worker._settler import Settler


class Buffer:
    """Stands for a large variable."""


def throw(error: BaseException) -> None:
    raise error


def fail_with_cause(job: Job, held: Buffer) -> None:
    try:
        raise OSError(held)
    except OSError as cause:
        raise RuntimeError("no upload") from cause


ENDINGS: dict[str, Callable[[Job, Buffer], Any]] = {
    "return": lambda job, held: None,
    "fail": fail_with_cause,
    "snooze": lambda job, held: throw(Snooze("1h")),
    "bury": lambda job, held: throw(Bury()),
    "skip": lambda job, held: throw(Skip()),
    "step": lambda job, held: job.step("upload", lambda: fail_with_cause(job, held)),
    "suspend": lambda job, held: job.call("nobody", 0).result(),
}


def forgive(job: Job, run: Any) -> None:
    with contextlib.suppress(RuntimeError):
        run()


async def pass_on(job: Job, run: Any) -> None:
    await run()


class MemoryTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        gc.disable()
        self.addCleanup(gc.enable)
        self.buffers: list[weakref.ref[Buffer]] = []
        self.jobs: list[weakref.ref[Job]] = []

    def hold(self, job: Job) -> Buffer:
        held = Buffer()
        self.jobs.append(weakref.ref(job))
        self.buffers.append(weakref.ref(held))
        return held

    def alive(self) -> int:
        return sum(one() is not None for one in self.buffers + self.jobs)

    def handle(self, job: Job) -> Any:
        if job.data == "count":
            return [len(self.buffers), self.alive()]
        held = self.hold(job)
        return ENDINGS[job.data](job, held)

    async def handle_async(self, job: Job) -> Any:
        return self.handle(job)

    def serve(self, handler: Any, **options: Any) -> Worker:
        self.queue += "+"
        self.buffers, self.jobs = [], []
        return self.work(handler, concurrency=1, backoff="1h", on_event=None, **options)

    def expect_freed(self, attempts: int) -> None:
        wait_until(lambda: len(self.buffers) == attempts and not self.alive(), "the release")

    def test_variables_and_jobs_are_freed_after_every_ending(self) -> None:
        for handler in (self.handle, self.handle_async):
            for middleware in ([], [forgive], [pass_on]):
                self.serve(handler, middleware=middleware)
                for count, ending in enumerate(ENDINGS, 1):
                    with self.subTest(handler.__name__, middleware=middleware, ending=ending):
                        self.hf.enqueue(self.queue, ending)
                        self.expect_freed(count)

    def test_a_child_process_frees_them_too(self) -> None:
        worker = self.serve(self.handle, processes=True)
        self.hf.enqueue_many(self.queue, list(ENDINGS))
        self.assertEqual(self.hf.enqueue_and_wait(self.queue, "count"), [len(ENDINGS), 0])
        worker.close()

    def test_variables_and_errors_do_not_wait_for_the_settlement(self) -> None:
        gate, call = threading.Event(), Settler.call
        self.addCleanup(gate.set)
        gated = mock.patch.object(Settler, "call", lambda *given: gate.wait() and call(*given))
        with gated, settling_by_calls():
            worker = self.serve(self.handle)
            self.hf.enqueue_many(self.queue, list(ENDINGS))
            wait_until(lambda: [one() for one in self.buffers] == [None] * len(ENDINGS))
            self.assertEqual(sum(worker.status().counts.values()), 0)

    def test_a_timeout_frees_them(self) -> None:
        def block(job: Job) -> None:
            held = self.hold(job)
            job.cancelled.wait()
            fail_with_cause(job, held)

        async def sleep(job: Job) -> None:
            await asyncio.sleep(3600, self.hold(job))

        for handler in (block, sleep):
            self.serve(handler, timeout=1)
            self.hf.enqueue(self.queue, 0)
            self.expect_freed(1)

    def test_concurrent_branches_free_them(self) -> None:
        async def gather(job: Job) -> None:
            await asyncio.gather(self.handle_async(job), self.handle_async(job))

        for handler in (gather, lambda job: [self.handle_async(job), self.handle_async(job)]):
            self.serve(handler)
            self.hf.enqueue_many(self.queue, ["fail", "suspend"])
            self.expect_freed(4)

    def test_a_caught_failure_of_a_child_job_frees_them(self) -> None:
        def handle(job: Job) -> None:
            _held = self.hold(job)
            if job.parent_id:
                raise Bury
            with contextlib.suppress(ChildFailed):
                job.call(job.queue, 0).result()

        self.serve(handle)
        self.hf.enqueue(self.queue, 0)
        self.expect_freed(3)

    def test_a_caught_error_of_an_enqueue_frees_them(self) -> None:
        calls: list[Callable[[Any], Any]] = [
            lambda hf: hf.enqueue("not a name", 0),
            lambda hf: hf.enqueue_many("not a name", [0, 1]),
            lambda hf: hf.batch("not a name").add_many([0, 1]),
        ]

        def handle(job: Job) -> None:
            _held = self.hold(job)
            with contextlib.suppress(HoldfastError):
                self.fail(calls[job.data](self.hf))

        async def handle_async(job: Job) -> None:
            _held = self.hold(job)
            with contextlib.suppress(HoldfastError):
                self.fail(await calls[job.data](AsyncClient(self.hf)))

        for handler in (handle, handle_async):
            for number in range(len(calls)):
                with self.subTest(handler.__name__, call=number):
                    self.serve(handler, max_attempts=1)
                    self.hf.enqueue_and_wait(self.queue, number)
                    self.expect_freed(1)

    def test_a_call_for_many_jobs_frees_them(self) -> None:
        def handle(jobs: list[Job]) -> None:
            try:
                self.handle(jobs[0])
            except RuntimeError as error:
                jobs[0].fail(error)
            self.handle(jobs[1])

        worker = self.worker(backoff="1h", on_event=None)
        worker.jobs(self.queue, max_jobs=2, max_wait="1h")(handle)
        self.hf.enqueue_many(self.queue, ["fail", "fail", "fail", "return"])
        with worker:
            self.expect_freed(4)

    def test_logs_see_the_variables_and_events_see_the_lines(self) -> None:
        names: list[str] = []

        def track(record: logging.LogRecord) -> None:
            if record.exc_info:
                names.extend(record.exc_info[2].tb_frame.f_locals)

        with mock.patch.object(logging.getLogger("holdfast_queue"), "handle", track):
            self.work(self.handle, backoff="1h")
            self.hf.enqueue(self.queue, "fail")
            wait_until(self.kinds)
        self.assertIn("held", names)
        error = self.events[-1].error
        last = traceback.extract_tb(error.__traceback__)[-1]
        self.assertEqual((last.name, type(error.__cause__)), ("fail_with_cause", OSError))
        self.assertEqual(last.line, 'raise RuntimeError("no upload") from cause')

    def test_a_generator_that_has_passed_an_error_on_keeps_running(self) -> None:
        @dataclasses.dataclass(frozen=True)
        class Frozen(Exception):
            pass

        def read() -> Iterator[Any]:
            try:
                raise Frozen
            except Frozen as error:
                yield error
            yield "more"

        reader = read()
        free_frames([next(reader)])
        self.assertEqual(list(reader), ["more"])


if __name__ == "__main__":
    main()
