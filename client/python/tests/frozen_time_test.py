"""A program's test stops or moves its clocks: frozen_time_test.py HOLDFAST

grpcio once took its deadlines from such a clock, and the library's own timeouts never ended.
"""

from __future__ import annotations

import asyncio
import contextlib
import faulthandler
import functools
import itertools
import socket
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date, datetime, timezone
from typing import Any, Callable
from unittest import mock

import freezegun
import time_machine
from node_case import PATIENCE_S, NodeTest, freeze_streams, main, open_stream, wait_until

from holdfast_queue import AsyncClient, Client, Job, TypedQueue, Unavailable

TOOLS: dict[str, Callable[[datetime], Any]] = {
    "freezegun": freezegun.freeze_time,
    "freezegun, ticking": functools.partial(freezegun.freeze_time, tick=True),
    "freezegun, except grpc": functools.partial(freezegun.freeze_time, ignore=["grpc"]),
    "time-machine": functools.partial(time_machine.travel, tick=False),
}
DATES = [datetime(year, 1, 1, tzinfo=timezone.utc) for year in (2001, 2101)]


@dataclass
class Visit:
    day: date
    at: datetime


class FrozenTimeTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        faulthandler.dump_traceback_later(3 * PATIENCE_S, exit=True)  # No other timeout may work.
        self.addCleanup(faulthandler.cancel_dump_traceback_later)

    def each_clock(self, check: Callable[[], None]) -> None:
        for (name, tool), moment in itertools.product(TOOLS.items(), DATES):
            with self.subTest(name, year=moment.year), tool(moment):
                check()

    @contextlib.contextmanager
    def new_client(self) -> Iterator[Client]:
        self.queue += "x"
        with self.node.client() as self.hf:
            yield self.hf

    def test_calls_and_streams_add_jobs(self) -> None:
        freeze_streams(self)

        def check() -> None:
            with self.new_client() as hf:
                hf.enqueue_many(self.queue, [1, 2])
                self.assertEqual(hf.get_queue(self.queue).counts.ready, 2)
                self.assertTrue(open_stream(hf, self.queue).is_open)
                ids = hf.enqueue(self.queue, 3), asyncio.run(add(hf))
                self.assertEqual([hf.get_job(one).data for one in ids], [3, 4])

        async def add(hf: Client) -> int:
            return await AsyncClient(hf).enqueue(self.queue, 4)

        self.each_clock(check)

    def test_a_pending_job_is_renewed_and_released(self) -> None:
        def check() -> None:
            with self.new_client() as hf:
                job = hf.enqueue_pending(self.queue, 1)
                first = hf.get_job(job.id).pending_until
                wait_until(lambda: hf.get_job(job.id).pending_until > first)
                job.release()
                self.assertEqual(hf.get_job(job.id).state, "ready")

        module = "holdfast_queue._transport._pending_jobs"
        with mock.patch.multiple(module, _RENEW_S=0.02, _RETRY_S=0.02):
            self.each_clock(check)

    def test_workers_run_typed_jobs_and_time_them_out(self) -> None:
        async def handle(job: Job[Visit]) -> date:
            await asyncio.sleep(0.01)
            return job.data.day

        def check() -> None:
            with self.new_client() as hf:
                visits, slow = TypedQueue(self.queue, Visit, date), f"{self.queue}.slow"
                worker, cancelled = self.worker(), threading.Event()
                worker.job(visits)(handle)
                worker.job(slow, timeout=0.02)(lambda job: job.cancelled.wait() and cancelled.set())
                with worker:
                    visit = Visit(date.today(), datetime.now())
                    self.assertEqual(hf.enqueue_and_wait(visits, visit), date.today())
                    hf.enqueue(slow, 1)
                    self.assertTrue(cancelled.wait(PATIENCE_S))

        self.each_clock(check)
        with mock.patch("holdfast_queue._transport._sockets._is_instrumented", return_value=True):
            self.each_clock(check)  # This leaves the worker's stream to gRPC.

    def test_a_running_job_survives_the_jumps(self) -> None:
        began, may_end = threading.Event(), threading.Event()
        self.work(lambda job: began.set() or (may_end.wait() and not job.cancelled.is_set()))
        job_id = self.hf.enqueue(self.queue, 1, keep_finished="1h")
        self.assertTrue(began.wait(PATIENCE_S))
        self.each_clock(lambda: self.assertEqual(self.hf.get_job(job_id).state, "reserved"))
        may_end.set()
        self.assertIs(self.hf.wait_for_job(job_id, timeout=PATIENCE_S), True)

    def test_a_call_to_a_silent_node_times_out(self) -> None:
        def check() -> None:
            self.assertRaises(Unavailable, hf.get_queue, "mail")
            self.assertRaises(Unavailable, hf.enqueue, "mail", 1)

        with socket.create_server(("127.0.0.1", 0)) as silent:
            endpoint = f"127.0.0.1:{silent.getsockname()[1]}"
            with Client(endpoint, timeout=0.1) as hf:
                self.each_clock(check)


if __name__ == "__main__":
    main()
