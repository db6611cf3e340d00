"""A silent call gets copies at other nodes. It once waited 5 s for a frozen node."""

from __future__ import annotations

import os
import threading
import unittest
from typing import Any
from unittest import mock

import grpc
from channel_test import Enqueues, refuse, serve
from node_case import PATIENCE_S, main, wait_until
from tests.clients.cluster import Cluster

from holdfast_queue import Client, HoldfastError, Worker
from holdfast_queue._model._protocol import METHODS
from holdfast_queue._transport._calls import Calls
from holdfast_queue._transport._routes import Hint

TRANSPORT = "holdfast_queue._transport"
LONG_S = 10 * PATIENCE_S


class Case(unittest.TestCase):
    def patch(self, name: str, value: Any) -> None:
        patch = mock.patch(name, value)
        patch.start()
        self.addCleanup(patch.stop)

    def client(self, endpoints: list[str]) -> Client:
        """It uses the nodes in this order, and no attempt reaches its usual time limit."""
        self.patch(f"{TRANSPORT}._calls._ATTEMPT_S", LONG_S)
        hf = Client(endpoints, timeout=3 * LONG_S)
        self.addCleanup(hf.close, 0)
        hf._nodes._nodes.sort(key=lambda node: endpoints.index(node.endpoint))
        return hf


class CopiesTest(Case):
    def setUp(self) -> None:
        self.servers = [Enqueues() for _ in range(3)]
        self.endpoints = [serve(self, server) for server in self.servers]
        self.hf = self.client(self.endpoints)
        self.ended: list[Any] = []
        self.servers[0].on_call = self.stay_silent

    def stay_silent(self, context: Any) -> None:
        wait_until(lambda: not context.is_active())
        self.ended.append(context)

    def outcome(self) -> Any:
        future = self.hf.submit("q", 0)
        return future.exception(PATIENCE_S) or future.result()

    def test_the_first_response_wins_and_the_other_copy_is_cancelled(self) -> None:
        self.servers[1].on_call = self.stay_silent
        self.servers[2].on_call = lambda context: wait_until(lambda: self.servers[1].calls)
        self.assertEqual(self.outcome(), 1)
        self.assertTrue(self.servers[1].calls[0].request_id)
        self.assertEqual(self.servers[1].calls, self.servers[2].calls)
        wait_until(lambda: len(self.ended) == len(self.servers[0].calls) + 1, "the cancellation")
        self.assertEqual(self.hf._nodes.current.endpoint, self.endpoints[2])

    def test_a_temporary_error_of_one_copy_does_not_decide(self) -> None:
        code = grpc.StatusCode.UNAVAILABLE
        self.servers[1].on_call = lambda context: wait_until(lambda: self.servers[2].calls[1:])
        self.servers[2].on_call = lambda context: refuse(context, code, "NODE_UNAVAILABLE")
        self.assertEqual((self.outcome(), len(self.servers[1].calls)), (1, 1))

    def test_a_failure_beside_an_open_copy_has_an_unknown_outcome(self) -> None:
        code = grpc.StatusCode.NOT_FOUND
        self.servers[1].on_call = self.stay_silent
        self.servers[2].on_call = lambda context: refuse(context, code, "QUEUE_NOT_FOUND")
        error = self.outcome()
        self.assertEqual((error.reason, error.outcome_known), ("QUEUE_NOT_FOUND", False))

    def test_a_call_goes_on_without_threads(self) -> None:
        with mock.patch(f"{TRANSPORT}._overlap.Overlap._start", side_effect=RuntimeError):
            self.assertEqual(self.outcome(), 1)

    def test_a_leader_that_responds_to_a_probe_is_used_again(self) -> None:
        routes, hint = self.hf._nodes.routes, Hint(self.endpoints[0], "cluster", 1)
        self.patch(f"{TRANSPORT}._routes._AVOID_S", LONG_S)
        with mock.patch(f"{TRANSPORT}._routes.ask", return_value=hint) as ask:
            routes.learn("q", hint)
            leader = wait_until(lambda: routes.find("q"))
            self.assertEqual(self.outcome(), 1)
            wait_until(lambda: ask.call_count == 2 and routes.find("q") is leader)

    def first_limit(self, name: str, **fields: Any) -> float:
        with mock.patch.object(Calls, "attempt", return_value=HoldfastError("")) as attempt:
            self.hf._calls._try(self.hf._nodes.current, METHODS[name],
                                METHODS[name].request(**fields), LONG_S, 9)
        return round(attempt.call_args.args[3], 1)

    def test_a_large_call_and_a_slow_cluster_get_more_time_and_progress_gets_no_copy(self) -> None:
        self.assertEqual(self.first_limit("Delete"), 0.5)
        self.assertEqual(self.first_limit("Enqueue", jobs=[{"body": bytes(2 << 20)}]), 2.5)
        self.assertEqual(self.first_limit("Touch"), LONG_S)
        self.hf._nodes.writes.responded(2)
        self.assertEqual(self.first_limit("Delete"), 6)


class FrozenNodeTest(Case):
    def test_enqueues_and_settlements_pass_a_frozen_node(self) -> None:
        """The stream never leaves, so only a copy can settle the job."""
        self.patch(f"{TRANSPORT}._link_watch.LinkWatch.start", lambda watch: None)
        self.patch(f"{TRANSPORT}._socket_stream._SILENT_TICKS", LONG_S)
        self.patch("holdfast_queue._worker._leases._ATTEMPT_MAX_S", LONG_S)
        with Cluster(os.environ["HOLDFAST_BIN"]) as cluster:
            producer, hf = (self.client(cluster.endpoints.split(",")) for _ in range(2))
            started, gate = threading.Event(), threading.Event()
            self.addCleanup(gate.set)
            worker = Worker(hf)
            worker.job("q")(lambda job: started.set() or gate.wait(PATIENCE_S))
            worker.start()
            producer.enqueue("q", 0, lease="1h")
            self.assertTrue(started.wait(PATIENCE_S))
            frozen = cluster.endpoints.split(",").index(worker.status().node)
            cluster.silence(frozen)
            gate.set()
            producer.submit("other", 0).result(PATIENCE_S)
            wait_until(lambda: worker.status().counts["done"] == 1, "the settlement")
            cluster.wake(frozen)
            self.assertEqual(producer.get_queue("other").counts.ready, 1)
            worker.close()


if __name__ == "__main__":
    main()
