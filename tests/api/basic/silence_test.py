"""A worker whose handler blocks neither reads nor responds to pings, and still keeps its job."""

import socket
import time
import unittest

import h2.connection
import h2.events

from tests.api.basic.basic_node import SERVICE, BasicNode, message_type
from tests.harness.wait import PATIENCE_S, wait_until

# The node closes other connections after 40 s of silence.
SILENCE_S = 45


def open_call(node: BasicNode, queue: str) -> tuple[socket.socket, h2.connection.H2Connection]:
    frames = h2.connection.H2Connection()
    frames.initiate_connection()
    frames.send_headers(1, [(":method", "POST"), (":scheme", "http"), (":authority", "node"),
                            (":path", f"/{SERVICE}/Reserve"), ("content-type", "application/grpc")])
    request = message_type("ReserveRequest")(queues=[queue]).SerializeToString()
    frames.send_data(1, len(request).to_bytes(5, "big") + request, end_stream=True)
    return node.send(frames.data_to_send(), "grpc"), frames


class Silence(unittest.TestCase):
    def test_only_a_connection_with_a_job_may_stay_silent(self) -> None:
        node = BasicNode(self).wait_ready()
        job_id = node.add()
        idle, _ = open_call(node, "empty")
        busy, frames = open_call(node, "q")
        began = time.monotonic()
        while idle.recv(1 << 16):
            self.assertLess(time.monotonic(), began + PATIENCE_S, "the idle connection stays open")
        wait_until(lambda: time.monotonic() > began + SILENCE_S)
        self.assertGreater(node.lease_left(job_id), 3000)
        sizes: list[int] = []
        while sizes.count(0) < 4:
            data = busy.recv(1 << 16)
            self.assertTrue(data, "the busy connection was closed")
            for event in frames.receive_data(data):
                self.assertNotIsInstance(event, h2.events.PingReceived)
                if isinstance(event, h2.events.DataReceived):
                    sizes.append(len(event.data) - 5)
        # The first response, the job, and a heartbeat every 15 s.
        self.assertEqual([size > 0 for size in sizes[:5]], [False, True, False, False, False])
        busy.close()
        wait_until(lambda: node.lease_left(job_id) <= 30)


if __name__ == "__main__":
    unittest.main()
