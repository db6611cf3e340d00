"""The Work stream on its own socket: what travels on it, and when it falls back."""

from __future__ import annotations

import contextlib
import itertools
import os
import socket
import sys
import threading
import unittest
from typing import Any
from unittest import mock

import h2.config
import h2.connection
import h2.events
from hyperframe.frame import GoAwayFrame
from node_case import PATIENCE_S, NodeTest, main, wait_until
from tests.clients.cluster import Cluster
from tests.clients.faulty_proxy import FaultyProxy

from holdfast_queue import Client, Job, TemporaryNode, Worker
from holdfast_queue._model._protocol import METHODS, messages
from holdfast_queue._transport._h2_call import CallBroken, H2Call
from holdfast_queue._transport._link import Link
from holdfast_queue._transport._link_calls import LinkCalls
from holdfast_queue._transport._socket_stream import SocketStream

STREAM = "holdfast_queue._transport._socket_stream"
LIMIT = "holdfast_queue._transport._link_calls.LinkCalls.limit"


def link_of(worker: Worker) -> Link:
    feed = worker._engines.all[0].feed
    return wait_until(lambda: (link := feed._link) and link.answered and link, "a stream")


class H2CallTest(unittest.TestCase):
    def setUp(self) -> None:
        self.call = H2Call("node:1", False, METHODS["Work"], (), response_bytes_max=20_000)
        self.peer = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False))
        self.peer.initiate_connection()
        self.peer.receive_data(self.call.outgoing())
        self.peer.send_headers(1, [(":status", "200"), ("content-type", "application/grpc")])
        self.call.receive(self.peer.data_to_send())

    def frames(self, body: bytes) -> bytes:
        data = messages.WorkResponse(jobs=[{"body": body}]).SerializeToString()
        self.peer.send_data(1, len(data).to_bytes(5, "big") + data)
        return self.peer.data_to_send()

    def test_a_call_outlives_a_goaway_that_includes_it(self) -> None:
        (response,) = self.call.receive(GoAwayFrame(0, 1).serialize() + self.frames(b"a"))
        self.assertEqual((response.jobs[0].body, self.call.has_ended), (b"a", False))
        self.call.receive(GoAwayFrame(0, 0).serialize())
        self.assertTrue(self.call.has_ended)

    def test_it_renews_the_window_of_its_peer(self) -> None:
        for _ in range(600):
            self.assertEqual(len(self.call.receive(self.frames(bytes(16_000)))), 1)
            self.peer.receive_data(self.call.outgoing())

    def test_a_message_and_the_end_wait_for_the_window(self) -> None:
        self.call.send(messages.Job(body=bytes(70_000)))
        self.call.finish()
        self.assertIsNone(self.peer.receive_data(self.call.outgoing())[-1].stream_ended)
        self.assertTrue(self.call.is_blocked)
        self.peer.acknowledge_received_data(65_535, 1)
        self.call.receive(self.peer.data_to_send())
        last = self.peer.receive_data(self.call.outgoing())[-1]
        self.assertIsInstance(last, h2.events.StreamEnded)

    def test_a_large_response_is_rejected_at_its_prefix(self) -> None:
        self.peer.send_data(1, (20_001).to_bytes(5, "big"))
        self.assertRaises(CallBroken, self.call.receive, self.peer.data_to_send())


class WorkStreamTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.patch(LIMIT, return_value=10 * PATIENCE_S)
        self.sends = self.spy(H2Call, "send")
        self.calls = self.spy(type(self.hf._calls), "call")

    def patch(self, *arguments: Any, **options: Any) -> Any:
        return self.stack.enter_context(mock.patch(*arguments, **options))

    def spy(self, owner: type, name: str, effect: Any = None) -> Any:
        effect = effect or getattr(owner, name)
        patch = mock.patch.object(owner, name, autospec=True, side_effect=effect)
        return self.stack.enter_context(patch)

    def sent(self) -> list[Any]:
        requests = (one.args[1] for one in self.sends.call_args_list)
        return [one for one in requests if getattr(one, "settlements", None)]

    def called(self, method: str) -> list[Any]:
        return [one.args[2] for one in self.calls.call_args_list if one.args[1] == method]

    def finish(self, worker: Worker, data: Any = 0) -> None:
        done = worker.status().counts["done"]
        self.hf.enqueue(self.queue, data)
        wait_until(lambda: worker.status().counts["done"] > done, "the job's end")

    def test_a_stop_before_the_first_response_leaves_no_job_reserved(self) -> None:
        # The subscription had credits, so its job stayed reserved until the lease expired.
        job_id = self.hf.enqueue(self.queue, 0, lease="1h")
        responses = self.patch("holdfast_queue._worker._feed.Feed._on_response")
        worker = self.work(lambda job: None, on_event=None)
        wait_until(lambda: responses.called, "a response")
        worker.close()
        self.assertEqual([(job.id, job.attempt) for job in self.hf.reserve(self.queue)],
                         [(job_id, 1)])

    def test_a_delete_and_its_credit_share_a_message(self) -> None:
        self.finish(self.work(lambda job: None, concurrency=1, on_event=None))
        (request,) = self.sent()
        self.assertEqual(len(request.settlements[0].delete_jobs.leases), 1)
        self.assertEqual((request.add_credits, self.called("Delete")), (1, []))

    def test_credits_for_prefetched_jobs_wait_for_the_delete_in_flight(self) -> None:
        # Each job sent its own credit, which made prefetch slower than it was with gRPC.
        deliver, results, started = Link._deliver, threading.Event(), []
        gates = [threading.Event() for _ in range(5)]
        for gate in (results, *gates):
            self.addCleanup(gate.set)
        self.spy(Link, "_deliver", lambda *result: results.wait(PATIENCE_S) and deliver(*result))
        self.hf.enqueue_many(self.queue, range(5))
        worker = self.work(lambda job: (started.append(job.data), gates[job.data].wait()),
                           concurrency=1, prefetch=10, on_event=None)
        engine = worker._engines.all[0]
        wait_until(lambda: len(engine._waiting) == 4, "the prefetched jobs")
        gates[0].set()
        wait_until(self.sent, "the first delete")
        before = self.sends.call_count
        for number in (1, 2):
            gates[number].set()
            wait_until(lambda ended=number: ended + 1 in started and engine._freed == ended)
        self.assertEqual(self.sends.call_count, before)
        # The result alone sends the rest, while the next handler is still running.
        results.set()
        wait_until(lambda: worker.status().counts["done"] == 3)
        last = self.sent()[-1]
        self.assertEqual((len(last.settlements[0].delete_jobs.leases), last.add_credits), (2, 2))
        for gate in gates:
            gate.set()

    def test_steps_and_completions_need_no_calls(self) -> None:
        def handler(job: Job) -> None:
            job.step("a", int)
            job.follow_up("next", 0)

        self.finish(self.work(handler))
        actions = [one.settlements[0].WhichOneof("action") for one in self.sent()]
        self.assertEqual(actions, ["add_steps", "complete_job"])
        self.assertEqual(self.called("AddSteps") + self.called("Complete"), [])

    def test_only_small_values_are_steps_for_the_stream(self) -> None:
        """A node that wakes from a pause may store a stream's rows again, after later ones."""
        link = link_of(worker := self.work(print))
        link_for = worker._engines.all[0].feed.link_calls.link_for
        steps, value = messages.AddStepsRequest, {"kind": "STEP_KIND_VALUE"}
        self.assertIs(link_for("AddSteps", steps(steps=[value])), link)
        for request in (
            steps(steps=[value], children=[{}]),
            steps(steps=[value], cancel=[{}]),
            steps(steps=[value, {"kind": "STEP_KIND_RESET"}]),
            steps(steps=[{"kind": "STEP_KIND_ATTEMPT"}]),
            steps(steps=[{**value, "name": "x" * 40_000}]),
        ):
            self.assertIsNone(link_for("AddSteps", request))

    def test_a_frozen_process_does_not_take_its_cluster_for_slow(self) -> None:
        link, nodes = mock.Mock(), self.hf._nodes
        link_calls = LinkCalls(nodes, lambda: link, follows_leader=True)
        with mock.patch("holdfast_queue._transport._link_calls.time") as clock:
            clock.monotonic.side_effect = itertools.count(0, 600)
            link_calls.start(link, "Delete", None, lambda result: None, 1)()
            link.settle.call_args.args[-1](messages.SettlementResult())
        self.assertLessEqual(nodes.writes.limit(1), 3)

    def check_repeats(self, instead_of_result: Any) -> None:
        deliver = Link._deliver

        def lose(link: Link, sequence: int, result: Any) -> None:
            if result is None:
                deliver(link, sequence, None)
            else:
                instead_of_result(link)

        self.spy(Link, "_deliver", lose)
        for method, action in (("Delete", "delete_jobs"), ("Complete", "complete_job")):
            worker = self.work(lambda job: job.data == "Delete" or job.follow_up("next", 0))
            self.finish(worker, method)
            worker.close()
            first = getattr(self.sent()[-1].settlements[0], action)
            self.assertTrue(first.request_id)
            self.assertEqual(self.called(method), [first])
        self.assertEqual(self.kinds(), ["done", "done"])

    def test_after_a_broken_stream_a_call_repeats_the_request_id(self) -> None:
        self.check_repeats(Link.cancel)

    def test_after_a_late_result_a_call_repeats_the_request_id(self) -> None:
        self.patch(LIMIT, return_value=0.05)
        self.check_repeats(lambda link: None)

    def test_a_slow_listener_holds_up_no_job(self) -> None:
        entered, gate, ran = threading.Event(), threading.Event(), []
        self.addCleanup(gate.set)
        self.work(ran.append, on_event=lambda event: event.job and (entered.set(), gate.wait()))
        self.hf.enqueue(self.queue, 0)
        self.assertTrue(entered.wait(PATIENCE_S))
        self.hf.enqueue(self.queue, 1)
        wait_until(lambda: len(ran) == 2)

    def test_a_delete_waits_for_no_other_handler_of_its_burst(self) -> None:
        gate = threading.Event()
        self.addCleanup(gate.set)
        self.hf.enqueue_many(self.queue, range(8))
        self.work(lambda job: job.data and gate.wait(), concurrency=8)
        wait_until(lambda: self.kinds() == ["done"])

    def test_grpc_stands_in_for_a_missing_package_or_a_failed_handshake(self) -> None:
        for obstacle in (
            mock.patch.dict(sys.modules, {STREAM: None}),
            mock.patch(f"{STREAM}.connect", side_effect=OSError("no shared cipher")),
            # A name's first address is silent. The worker once tried that address forever.
            mock.patch(f"{STREAM}.connect", side_effect=socket.timeout()),
        ):
            with obstacle:
                self.finish(worker := self.work(lambda job: None))
            self.assertFalse(link_of(worker).has_socket)
            worker.close()
        self.assertNotIn("disconnected", [event.kind for event in self.events])

    def check_failure_arrives(self, producer: Client) -> None:
        producer.enqueue(self.queue, 0)
        self.assertEqual(wait_until(self.kinds)[0], "failed")

    def test_a_worker_can_make_calls_after_its_node_has_run_out_of_connections(self) -> None:
        """It once took jobs on its socket, but had no connection to renew or release them."""
        node = self.stack.enter_context(TemporaryNode(flags=["--max-connections", 5]))
        producer, self.hf = node.client(), node.client()
        producer.call("ListQueues")
        self.assertTrue(link_of(self.work(lambda job: 1 / 0)).has_socket)
        retries: list[Any] = []
        for _ in range(5):
            other = node.client(on_event=retries.append, timeout=PATIENCE_S)
            self.stack.callback(other.close, 0)
            other.submit("other", 0)
        wait_until(lambda: any("no more connections" in one.message for one in retries))
        self.check_failure_arrives(producer)

    def test_a_worker_needs_only_one_connection_of_its_token(self) -> None:
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, auth=True) as cluster:
            token = cluster.create_token("worker", "work:*", "--max-connections=1")
            admin = Client(cluster.endpoints, token=cluster.environment["HOLDFAST_TOKEN"])
            with admin, Client(cluster.endpoints, token=token) as self.hf:
                self.assertFalse(link_of(self.work(lambda job: 1 / 0)).has_socket)
                self.check_failure_arrives(admin)

    def test_a_large_job_moves_the_stream_to_grpc(self) -> None:
        self.finish(worker := self.work(lambda job: None), bytes(300_000))
        wait_until(lambda: not link_of(worker).has_socket)
        self.finish(worker)

    def test_a_reset_moves_the_stream_to_grpc_only_at_the_size_limit_of_a_proxy(self) -> None:
        proxy = FaultyProxy(self.node.endpoint)
        self.stack.callback(proxy.close)
        self.hf = self.stack.enter_context(Client(proxy.endpoints))
        worker = self.work(print)
        for size, keeps_socket in ((0, True), (1 << 20, False)):
            link = link_of(worker)
            link._stream.written_bytes += size
            proxy.fail()
            wait_until(lambda link=link: link_of(worker) is not link)
            self.assertEqual(link_of(worker).has_socket, keeps_socket)

    def test_tls_and_a_token_function_keep_the_socket(self) -> None:
        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, tls=True, auth=True) as cluster:
            with open(cluster.environment["HOLDFAST_CA"]) as file:
                tls, token = {"ca": file.read()}, cluster.environment["HOLDFAST_TOKEN"]
            with Client(cluster.endpoints, tls=tls, token=lambda: token) as self.hf:
                self.finish(self.work(lambda job: None), bytes(100_000))
        self.assertEqual((len(self.sent()), self.called("Delete")), (1, []))

    def test_a_silent_peer_gets_no_subscription_and_a_connected_one_a_ping(self) -> None:
        self.patch(f"{STREAM}._TICK_MS", 1)
        peer = h2.connection.H2Connection(h2.config.H2Configuration(client_side=False))
        peer.initiate_connection()
        pings = self.spy(H2Call, "ping")
        for settings, why, count in ((b"", "handshake", 0), (peer.data_to_send(), "ping", 1)):
            ours, theirs = map(self.stack.enter_context, socket.socketpair())
            theirs.sendall(settings)
            self.patch(f"{STREAM}.connect", return_value=ours)
            stream = SocketStream(self.hf._nodes.current, (), messages.WorkRequest())
            self.assertRaisesRegex(Exception, why, list, stream)
            self.assertEqual((self.sends.call_count, pings.call_count), (count, count))

    def test_a_fork_closes_its_copy_of_the_socket(self) -> None:
        self.program("""
            worker = Worker(hf)

            @worker.job(QUEUE)
            def handle(job):
                link = worker._engines.all[0].feed._link
                if os.fork() == 0:
                    link.cancel()
                    print("child", link._stream._socket.fileno())
                else:
                    os.wait()
                    print("parent", link._stream._socket.send(b""))

            worker.run()
        """)
        self.hf.enqueue(self.queue, 0)
        self.expect("child -1\nparent 0")


if __name__ == "__main__":
    main()
