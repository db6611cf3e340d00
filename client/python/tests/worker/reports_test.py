"""A job that a broken stream had lost once waited out its lease, and counted a failure."""

from __future__ import annotations

import contextlib
import threading
from typing import Any
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until
from tests.clients.faulty_proxy import FaultyProxy

from holdfast_queue import Client, HoldfastError, Unavailable, Worker
from holdfast_queue._transport._calls import Calls
from holdfast_queue._worker._settler import Settler

REPORTS = "holdfast_queue._worker._lease_reports"


class ReportsTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.proxy = FaultyProxy(self.node.endpoint)
        self.stack.callback(self.proxy.close)
        self.direct, self.hf = self.hf, self.stack.enter_context(Client(self.proxy.endpoints))
        self.gate, self.started = threading.Event(), []
        self.stack.callback(self.gate.set)
        self.reports: list[Any] = []
        self.errors: list[HoldfastError] = []  # for the next reports, in place of their responses
        attempt = Calls.attempt

        def record(calls: Calls, node: Any, method: Any, request: Any, *rest: Any) -> Any:
            if method.name == "ReportLeases":
                self.reports.append(request)
                if self.errors:
                    return self.errors.pop()
            return attempt(calls, node, method, request, *rest)

        self.stack.enter_context(mock.patch.object(Calls, "attempt", record))

    def hold(self, job: Any) -> None:
        self.started.append((job.data, job.attempt))
        self.gate.wait(PATIENCE_S)

    def add(self, data: str) -> int:
        return self.direct.enqueue(self.queue, data, lease="1h")

    def receive(self, worker: Worker, *names: str) -> set[int]:
        ids = {self.add(name) for name in names}
        wait_until(lambda: ids <= {key[0] for key in worker._engines.all[0].leases()}, "the jobs")
        return ids

    def lose_job(self) -> int:
        self.proxy.swallow_jobs()
        job_id = self.add("swallowed")
        wait_until(lambda: b"swallowed" in self.proxy.swallowed, "the hand-out")
        return job_id

    def cut(self, worker: Worker) -> None:
        """Returns when the stream's report is over."""
        feed = worker._engines.all[0].feed
        (is_over,) = wait_until(lambda: feed.node and list(feed._links.values()))
        self.proxy.cut()
        self.assertTrue(is_over.wait(PATIENCE_S))
        feed._reports.wait(PATIENCE_S)

    def reported(self) -> set[int]:
        return {lease.job_id for lease in self.reports[-1].leases}

    def check_only_the_lost_job_returns(self, *, has_socket: bool) -> None:
        worker = self.work(self.hold, concurrency=1, prefetch=2)
        received = self.receive(worker, "running", "prefetched")
        self.assertEqual(worker._engines.all[0].feed._link.has_socket, has_socket)
        self.lose_job()
        self.cut(worker)
        self.assertEqual(self.reported(), received)
        self.gate.set()
        wait_until(lambda: self.kinds() == ["done"] * 3)
        self.assertEqual(self.started, [("running", 1), ("prefetched", 1), ("swallowed", 1)])

    def test_only_the_lost_job_returns(self) -> None:
        self.check_only_the_lost_job_returns(has_socket=True)

    def test_only_the_lost_job_returns_with_grpcio(self) -> None:
        with mock.patch("holdfast_queue._transport._link.can_use_sockets", return_value=False):
            self.check_only_the_lost_job_returns(has_socket=False)

    def test_jobs_that_wait_for_a_shared_call_are_reported(self) -> None:
        worker = self.worker()
        worker.jobs(self.queue, max_jobs=2, max_wait="1h")(
            lambda jobs: self.started.extend((job.data, job.attempt) for job in jobs)
        )
        worker.start()
        self.receive(worker, "collected")
        self.lose_job()
        self.proxy.cut()
        wait_until(lambda: self.kinds() == ["done"] * 2)
        self.assertEqual(self.started, [("collected", 1), ("swallowed", 1)])

    def test_a_child_process_and_a_coroutine_keep_their_jobs(self) -> None:
        for number, (form, processes) in enumerate((("def", True), ("async def", False))):
            self.queue += str(number)
            self.proxy.swallowed = b""
            program = self.program(f"""
                hf = Client({self.proxy.endpoints!r})
                worker = Worker(hf, concurrency=2, processes={processes})

                @worker.job(QUEUE)
                {form} handle(job):
                    print(job.data, job.attempt)
                    {"time" if processes else "await asyncio"}.sleep(3600)

                worker.run()
            """)
            self.add("running")
            self.expect("running 1")
            self.lose_job()
            self.proxy.cut()
            self.expect("swallowed 1")
            self.assertEqual(self.output().count("running 1"), 1)
            self.assertIsNone(program.poll())

    def test_a_lease_is_reported_until_its_settlement_has_a_definite_response(self) -> None:
        worker = self.work(lambda job: job.data == "done" or 1 / 0)
        self.add("done")
        wait_until(lambda: self.kinds() == ["done"])

        def give_up(*_: object) -> Any:
            self.gate.wait(PATIENCE_S)
            return [Unavailable("no response", retryable=True)], True

        with mock.patch.object(Settler, "call", side_effect=give_up) as call:
            unsettled = {self.add("fails")}
            wait_until(lambda: call.called)
            self.cut(worker)
            self.assertEqual(self.reported(), unsettled)
            self.gate.set()
            wait_until(lambda: self.kinds() == ["done", "lease_lost"])
        self.cut(worker)
        self.assertEqual((len(self.reports), self.reported()), (2, unsettled))

    def test_only_a_temporary_error_repeats_a_report(self) -> None:
        worker = self.work(self.hold)
        lasting = HoldfastError("no", reason="NOT_PERMITTED", code="PERMISSION_DENIED")
        self.errors = [lasting, *[Unavailable("later", retryable=True)] * 3]
        self.cut(worker)
        self.assertEqual(self.reports, [self.reports[0]] * 4)
        self.assertNotIn("retry", [event.kind for event in self.events])

    def test_a_report_holds_up_neither_the_next_stream_nor_the_stop(self) -> None:
        self.errors = [Unavailable("later", retryable=True)] * 1000
        self.gate.set()
        worker = self.work(self.hold)
        wait_until(lambda: worker.status().node)
        self.proxy.cut()
        wait_until(lambda: self.reports and worker.status().node)
        self.add("next")
        wait_until(lambda: self.kinds() == ["done"])
        worker.close()
        self.assertEqual(worker._engines.all[0].feed._reports._open, 1)

    def test_a_stop_reports_a_stream_that_does_not_end(self) -> None:
        worker = self.work(self.hold)
        wait_until(lambda: worker.status().node)
        job_id = self.lose_job()
        with mock.patch("holdfast_queue._transport._link.Link.close"):
            worker.close()
        (job,) = self.direct.reserve(self.queue, wait=PATIENCE_S)
        self.assertEqual((job.id, job.attempt), (job_id, 1))

    def test_too_many_leases_are_not_reported_at_all(self) -> None:
        worker = self.work(self.hold, concurrency=2)
        self.receive(worker, "one", "two")
        with mock.patch(f"{REPORTS}._LEASES_MAX", 1):
            self.cut(worker)
        self.assertEqual(self.reports, [])

    def test_an_orderly_close_and_a_stream_that_releases_need_no_report(self) -> None:
        worker = self.work(self.hold)
        wait_until(lambda: worker.status().node)
        worker._engines.all[0].feed.close(PATIENCE_S)
        worker.close()
        self.cut(self.work(self.hold, on_disconnect="release"))
        self.assertEqual(self.reports, [])


if __name__ == "__main__":
    main()
