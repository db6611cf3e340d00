"""Results that are larger than a request may be, and jobs that their workers do not read."""

import os
import socket
import unittest

import grpc
import h2.connection
import h2.events

from tests.api.basic.basic_node import SERVICE, BasicNode, message_type
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S

MIB = 1 << 20


class RawCalls:
    """Reserve calls with two slots on one connection. Each accepts 64 KiB, unless it `reads`."""

    def __init__(self, node: BasicNode) -> None:
        self._frames = h2.connection.H2Connection()
        self._frames.initiate_connection()
        self._frames.increment_flow_control_window(1 << 30)
        self._socket: socket.socket = node.send(b"", "grpc")
        self.received: dict[int, int] = {}  # the bytes of each open call

    def open(self, *, reads: bool = False) -> int:
        stream: int = self._frames.get_next_available_stream_id()
        self._frames.send_headers(stream, [
            (":method", "POST"), (":scheme", "http"), (":authority", "node"),
            (":path", f"/{SERVICE}/Reserve"), ("content-type", "application/grpc")])
        request = message_type("ReserveRequest")(queues=["q"], slots=2).SerializeToString()
        self._frames.send_data(stream, len(request).to_bytes(5, "big") + request, end_stream=True)
        if reads:
            self._frames.increment_flow_control_window(4 * MIB, stream)
        self._socket.sendall(self._frames.data_to_send())
        self.received[stream] = 0
        return stream

    def receive(self) -> None:
        data = self._socket.recv(1 << 16)
        assert data, "the node closed the connection"
        for event in self._frames.receive_data(data):
            if isinstance(event, h2.events.DataReceived):
                self.received[event.stream_id] += len(event.data)
            elif isinstance(event, h2.events.StreamReset | h2.events.StreamEnded):
                self.received.pop(event.stream_id, None)
        self._socket.sendall(self._frames.data_to_send())

    def with_jobs(self) -> int:
        return sum(size > 10_000 for size in self.received.values())


class Limits(unittest.TestCase):
    def test_a_result_above_the_request_limit_is_lost_but_the_job_is_done(self) -> None:
        node = BasicNode(self).wait_ready()
        queue = "q" * 200  # for the longest lease
        worker = node.worker(queues=[queue])
        delete = node.channel.unary_unary(f"/{SERVICE}/Delete")
        for result, compression in [(bytes(17 * MIB), None),
                                    (bytes(17 * MIB), grpc.Compression.Gzip),
                                    (os.urandom(21 * MIB), grpc.Compression.Gzip)]:
            job_id = node.add(queue=queue, keep_result_seconds=600)
            request = message_type("DeleteRequest")(lease=worker.take().lease, result=result)
            delete(request.SerializeToString(), PATIENCE_S, compression=compression)
            self.assertRegex(node.refusal("Wait", id=job_id, wait_seconds=0),
                             "is done, but its result was lost: .* limit of 256 KiB")

    def test_unread_jobs_count_against_the_limit_and_make_way(self) -> None:
        # A connection may use 40 MiB, and each call takes two jobs of 1 MiB.
        node = BasicNode(self, memory="128MiB").wait_ready()
        for _ in range(50):
            node.add(bytes(MIB))
        calls = RawCalls(node)
        for _ in range(23):
            calls.open()
        while calls.with_jobs() < 19:
            calls.receive()
        healthy = calls.open(reads=True)
        while calls.received.get(healthy, 2 * MIB) < 2 * MIB:
            calls.receive()
            self.assertLessEqual(calls.with_jobs(), 20)
        self.assertIn(healthy, calls.received, "the node ended the call that reads")
        self.assertLess(len(calls.received), 24, "no unread call made way")


if __name__ == "__main__":
    overlap.main()
