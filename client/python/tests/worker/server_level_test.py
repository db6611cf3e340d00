"""The check of each node's version and level, and workers whose jobs wait for an upgrade."""

from __future__ import annotations

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from impostor import Impostor, bare
from node_case import PATIENCE_S, NodeTest, main, settling_by_calls, wait_until

from holdfast_queue import AsyncClient, Client, HoldfastError, Job, RetryPolicy, Unavailable, Worker
from holdfast_queue._model._protocol import messages


def respond(http: Any, stream: int, message: bytes) -> None:
    http.send_headers(stream, [(":status", "200"), ("content-type", "application/grpc")])
    http.send_data(stream, bytes(1) + len(message).to_bytes(4, "big") + message)
    http.send_headers(stream, [("grpc-status", "0")], end_stream=True)


def silence(http: Any, stream: int) -> None:
    pass


class CheckTest(NodeTest):
    def impostor(self, reply: Any) -> Impostor:
        impostor = Impostor(reply, self.node.endpoint)
        self.addCleanup(impostor.close)
        return impostor

    def connect(self, *nodes: Impostor) -> Client:
        """The client begins with the first node."""
        hf = Client([node.endpoint for node in nodes], timeout=PATIENCE_S, follow_leaders=False)
        self.addCleanup(hf.close)
        if hf._nodes.current.endpoint != nodes[0].endpoint:
            hf._nodes.move_from(hf._nodes.current)
        return hf

    def node_of(self, version: str, level: int = 0, others: Any = None) -> Impostor:
        """It responds to GetNodeInfo with self.info. By default, other responses are empty."""
        self.info = messages.NodeInfo(version=version, feature_level=level)

        def reply(http: Any, stream: int) -> None:
            if node.paths[-1] == "GetNodeInfo":
                respond(http, stream, self.info.SerializeToString())
            elif others:
                others(http, stream)
            else:
                respond(http, stream, b"")

        node = self.impostor(reply)
        return node

    def test_an_old_node_gets_no_call_and_no_stream_until_its_upgrade(self) -> None:
        hf = self.connect(node := self.node_of("0.4.12"))
        worker = Worker(hf)
        worker.job("q")(print)
        for call in (
            lambda: hf.enqueue("q", 0),
            lambda: hf.pause_queue("q"),
            lambda: hf.wait_for_job(1),
            lambda: asyncio.run(AsyncClient(hf).enqueue("q", 0)),
            worker.run,
        ):
            with self.assertRaisesRegex(HoldfastError, "0.4.12.*0.5.0.*servers first") as caught:
                call()
            self.assertEqual(caught.exception.reason, "SERVER_TOO_OLD")
            self.assertTrue(caught.exception.outcome_known)
        self.assertEqual(hf.call("GetNodeInfo").version, "0.4.12")
        self.assertEqual(set(node.paths), {"GetNodeInfo"})
        self.info.version = "0.10.0"
        hf.pause_queue("q")

    def test_a_node_is_asked_once_even_while_it_is_raised(self) -> None:
        for version, level in (("0.5.0", 0), ("0.6.0", 5), ("1.0.0-rc1", 12)):
            hf = self.connect(node := self.node_of(version, level))
            hf.pause_queue("q")
            hf.resume_queue("q")
            self.assertEqual(node.paths, ["GetNodeInfo", "PauseQueue", "ResumeQueue"])

    def test_a_feature_of_level_10_works_only_after_the_raise(self) -> None:
        hf = self.connect(node := self.node_of("0.5.0"))
        for version, level in (("0.5.0", 0), ("0.6.0", 9)):
            self.info.version, self.info.feature_level = version, level
            with self.assertRaisesRegex(HoldfastError, "level 10.*upgrade.*SERVER_TOO_OLD"):
                hf.call("ResumeQueue", queue="q", only_holds=True)
        self.info.feature_level = 10
        for _ in range(2):
            hf.call("ResumeQueue", queue="q", only_holds=True)
        self.assertEqual(node.paths, 3 * ["GetNodeInfo"] + 2 * ["ResumeQueue"])

    def test_a_bare_unimplemented_is_retried_before_and_after_the_check(self) -> None:
        for node, path, is_known in (
            (self.impostor(bare(12)), "GetNodeInfo", True),
            (self.node_of("0.6.0", 10, bare(12)), "EditJob", False),
        ):
            with self.assertRaisesRegex(Unavailable, "not as Holdfast") as caught:
                self.connect(node).call("EditJob", timeout=3)
            self.assertEqual(caught.exception.outcome_known, is_known)
            self.assertGreater(node.paths.count(path), 1)

    def test_a_response_without_a_version_is_foreign(self) -> None:
        with self.assertRaisesRegex(Unavailable, "not as Holdfast .no version"):
            self.connect(self.node_of("")).call("GetQueue", timeout=2)

    def test_calls_and_workers_pass_over_a_frozen_first_node(self) -> None:
        frozen, healthy = self.impostor(silence), self.impostor(None)
        worker = Worker(self.connect(frozen, healthy))
        worker.job(self.queue)(lambda job: job.data + 1)
        worker.start()
        job = self.connect(frozen, healthy).enqueue(self.queue, 1, keep_finished="1h")
        self.assertEqual(self.connect(frozen, healthy).wait_for_job(job, timeout=PATIENCE_S), 2)
        self.assertEqual(set(frozen.paths), {"GetNodeInfo"})

    def test_a_call_to_frozen_nodes_keeps_its_deadline_and_was_not_executed(self) -> None:
        hf = self.connect(first := self.impostor(silence), self.impostor(silence))
        with ThreadPoolExecutor(1) as pool:
            patient = pool.submit(hf.call, "GetQueue", timeout=10 * PATIENCE_S)
            wait_until(lambda: first.paths)
            with self.assertRaises(Unavailable) as caught:
                hf.call("Enqueue", queue="q", timeout=4)
            self.assertFalse(patient.done())
            hf.close()
        error = caught.exception
        self.assertEqual((error.reason, error.outcome_known), ("NODE_UNAVAILABLE", True))


def too_old(*_: object) -> None:
    raise HoldfastError("upgrade me", reason="SERVER_TOO_OLD", outcome_known=True)


def wraps_too_old(_: object) -> None:
    try:
        too_old()
    except HoldfastError as error:
        raise RuntimeError("please upgrade me") from error


def saga(job: Job) -> None:
    job.on_abort("cleanup", 0)
    job.step("book", int)
    try:
        job.step("pay", too_old, attempts=job.data)
    except Exception:
        job.step("undo", int)
        raise


class WorkerTest(NodeTest):
    def expect_kept(self, handler: Any, data: int = 0, **options: Any) -> list[str]:
        """Returns the names of the job's steps."""
        self.queue += "x"
        self.hf.update_queue(self.queue, retry_policy=RetryPolicy(max_attempts=1))
        id = self.hf.enqueue(self.queue, data)
        self.events.clear()
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            worker = self.work(handler, **options)
            wait_until(self.kinds)
            worker.close()
        job = self.hf.get_job(id)
        self.assertEqual((self.kinds(), job.state, job.failures), (["returned"], "delayed", 0))
        self.assertGreater(job.ready_at.timestamp(), time.time())
        (line,) = logs.output
        self.assertRegex(line, "waits for an upgrade.*upgrade me")
        return [row.name for row in self.hf.list_steps(id)]

    def test_a_handler_that_needs_an_upgrade_keeps_its_job(self) -> None:
        self.expect_kept(too_old)
        self.expect_kept(wraps_too_old)
        self.expect_kept(too_old, processes=True)

    def test_a_step_that_needs_an_upgrade_is_not_undone_and_uses_no_attempt(self) -> None:
        for attempts in (1, 3):
            self.assertEqual(self.expect_kept(saga, attempts), ["on_abort", "book"])

    def test_a_settlement_that_needs_a_higher_level_keeps_its_job(self) -> None:
        call = self.hf._calls.call

        def at_a_low_level(name: str, *arguments: Any, **options: Any) -> Any:
            if name in ("AddSteps", "Complete"):
                raise HoldfastError("upgrade me", reason="FEATURE_LEVEL_TOO_LOW")
            return call(name, *arguments, **options)

        with mock.patch.object(self.hf._calls, "call", at_a_low_level), settling_by_calls():
            self.expect_kept(lambda job: job.step("s", int))
            self.expect_kept(lambda job: job.sleep(1))
            self.expect_kept(lambda job: job.follow_up("next", 0))


if __name__ == "__main__":
    main()
