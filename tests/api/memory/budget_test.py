"""A node with the least --memory has lower limits, and still takes the largest requests."""

import base64
import json
import os
import resource
import socket
import sys
import unittest
import zlib

from hyperframe import frame as frames

from tests.api.contract.stubs import v1
from tests.api.http2.wire import API, MIB, OK, Wire, framed
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.ports import ANY_PORT, split_address
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

BODY = os.urandom(16 * MIB)


class BudgetTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = self.enterContext(
            Node(sys.argv[1], memory="128Mi", shards=2, max_body_bytes=len(BODY),
                 listen_http=ANY_PORT, listen_beanstalk=ANY_PORT))
        self.wire = self.connect()

    def connect(self) -> Wire:
        wire = Wire(split_address(self.node.address)[1])
        self.addCleanup(wire.socket.close)
        return wire

    def fetch(self, path: str, body: str | None = None) -> str:
        status, text = self.node.request("POST" if body else "GET", path, body,
                                         {"Content-Type": "application/json"})
        self.assertEqual(status, 200, text[:300])
        return text

    def test_the_log_and_the_metrics_show_the_limit(self) -> None:
        self.assertIn("sized for 128 MiB of memory (--memory)", self.node.log.read_text())
        self.assertIn("jobs of 16MiB need about 256MiB", self.node.log.read_text())
        self.assertIn(f"holdfast_memory_limit_bytes {128 * MIB}\n", self.fetch("/metrics"))

    def test_a_forgotten_unit_is_refused(self) -> None:
        done = run(self.node.binary, "serve", "--check", "--memory", 512, codes=[2])
        self.assertIn("--memory: '512' is less than 128MiB", done.stderr)

    def test_the_largest_job_passes_every_port(self) -> None:
        request = v1.EnqueueRequest(queue="default", jobs=[{"body": BODY}])
        self.assertEqual(self.wire.call(API + "Enqueue", framed(request)).status, OK)
        job = {"body": base64.b64encode(BODY).decode()}
        self.fetch("/v1/Holdfast/Enqueue", json.dumps({"queue": "default", "jobs": [job]}))
        address = split_address(self.node.ports()["beanstalk"])
        with socket.create_connection(address, PATIENCE_S) as client, client.makefile("rb") as file:
            client.sendall(b"put 0 0 600 %d\r\n%s\r\n" % (len(BODY), BODY))
            self.assertIn(b"INSERTED", file.readline())
        for _ in range(3):
            reply = self.wire.call(API + "Reserve", framed(v1.ReserveRequest(queues=["default"])))
            self.assertTrue(BODY in reply.data, reply.fields)

    def test_the_largest_batch_passes_even_if_compressed(self) -> None:
        job = {"body": BODY[:16_300], "attributes": {f"a{n}": "x" for n in range(32)}}
        request = v1.EnqueueRequest(queue="q", jobs=[job] * 1000).SerializeToString()
        reply = self.wire.call(API + "Enqueue", framed(zlib.compress(request, 0, wbits=31), 1),
                               {"grpc-encoding": "gzip"})
        self.assertEqual(reply.status, OK, reply.fields)

    def test_open_calls_are_limited_and_another_client_is_served(self) -> None:
        request = framed(v1.ReserveRequest(queues=["empty"], wait={"seconds": 600}))
        for wire in [self.connect() for _ in range(4)]:
            wire.open(API + "Reserve")
            block = wire.headers(API + "Reserve").data  # only indexes, so it can be repeated
            for stream in range(3, 16_000, 2):
                wire.send(frames.HeadersFrame(stream, block, flags=["END_HEADERS"]),
                          frames.DataFrame(stream, request, flags=["END_STREAM"]))
            # An unknown method is answered at once, after the calls before it have begun.
            wire.send(frames.HeadersFrame(16_001, wire.headers("/none").data,
                                          flags=["END_HEADERS", "END_STREAM"]))
            wire.reply(16_001)
        self.assertEqual(wire.reply(stream).reason, "OVERLOADED")
        self.node.cli("enqueue", "other", "body")

    def test_grpc_connections_have_their_own_limit(self) -> None:
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files_max < 6000:
            self.skipTest("the limit on open files is reached first")
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        request = framed(v1.EnqueueRequest(queue="q", jobs=[{}]))
        wires = [self.connect() for _ in range(4096)]
        self.assertIn("4096 of them for gRPC", wires[-1].call(API + "Enqueue", request).text)
        self.assertRegex(self.fetch("/metrics"), r"holdfast_connections 409\d\n")
        for wire in wires:
            wire.socket.close()
        wait_until(lambda: "holdfast_connections 2\n" in self.fetch("/metrics"))
        self.assertEqual(self.connect().call(API + "Enqueue", request).status, OK)


class ClusterTest(unittest.TestCase):
    def test_a_job_larger_than_the_send_queue_passes_nodes_of_different_sizes(self) -> None:
        cluster = self.enterContext(
            Cluster(sys.argv[1], 3, memory="128MiB", shards=1, max_body_bytes=len(BODY)))
        cluster[2].settings["memory"] = "none"
        cluster[2].restart().wait_ready()
        request = framed(v1.EnqueueRequest(queue="q", jobs=[{"body": BODY}]))
        for node in cluster:
            wire = Wire(split_address(node.address)[1])
            self.addCleanup(wire.socket.close)
            self.assertEqual(wire.call(API + "Enqueue", request).status, OK)
            reply = wire.call(API + "Reserve", framed(v1.ReserveRequest(queues=["q"])))
            self.assertTrue(BODY in reply.data, reply.fields)
        wait_until(lambda: cluster[1].cli("cluster", "status", codes=range(256)).returncode == 0)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
