"""The worst requests of every method stay within the documented limit on buffers.

Unknown fields and deep nesting meet the same parser in every method, so only some methods get
them. With HOLDFAST_ALL_METHODS=1, all do.
"""

import functools
import os
import pathlib
import re
import sys
import unittest
import zlib
from typing import TypeVar

from hyperframe import frame as frames

from tests.api.contract.stubs import v1
from tests.api.http2 import wire as h2
from tests.api.http2.wire import API, MIB, Reply, Wire, framed
from tests.api.memory import worst_requests as worst
from tests.api.memory.worst_requests import Flood
from tests.harness.node import Node
from tests.harness.ports import ANY_PORT, split_address
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until

# The limits of docs/errors-and-limits.md.
BUFFERS_MIB = 256
MESSAGE_BYTES = 16 * MIB
PROBE_BYTES = 1024
JSON_BYTES = 24 * MIB

LOOPS = 2
ULIMIT = ["sh", "-c", f'ulimit -v {2048 * 1024} && exec "$@"', "sh"]
GZIP = {"grpc-encoding": "gzip"}
ANY_METHOD = ("unknown fields", "deep nesting")  # how the names of such requests end

Request = TypeVar("Request")


def chosen(method: worst.Method, requests: list[tuple[str, Request]]) -> list[tuple[str, Request]]:
    """Each service's first call and first stream get all requests. No method gets none."""
    first = next(one for one in worst.methods()
                 if (one.service, one.is_stream) == (method.service, method.is_stream))
    if method == first or os.getenv("HOLDFAST_ALL_METHODS") == "1":
        return requests
    return [one for one in requests if not one[0].endswith(ANY_METHOD)] or requests[:1]


class LimitedNodeTest(unittest.TestCase):
    """Gives each test a node with 2 GiB of address space."""

    def setUp(self) -> None:
        audit_log = pathlib.Path(self.enterContext(temporary_folder())) / "audit.log"
        self.node = self.enterContext(
            Node(sys.argv[1], prefix=ULIMIT, shards=2, loops=LOOPS, listen_http=ANY_PORT,
                 audit_log=audit_log))
        self.idle_mib = self.status_mib("VmRSS")
        self.peak = (0, "nothing")

    def tearDown(self) -> None:
        print(f"\n{self.id()}: peak {self.peak[0]} MiB above idle, at {self.peak[1]}", flush=True)
        self.node.cli("enqueue", "afterwards", "body")

    def status_mib(self, name: str) -> int:
        status = pathlib.Path(f"/proc/{self.node.pid}/status").read_text()
        return int(re.findall(rf"{name}:\s*(\d+)", status)[0]) >> 10

    def check_peak(self, what: str, limit_mib: int = BUFFERS_MIB) -> None:
        self.assertTrue(self.node.running(), f"the node ended at {what}")
        if (grown := self.status_mib("VmHWM") - self.idle_mib) > self.peak[0]:
            self.peak = (grown, what)
        self.assertLessEqual(grown, limit_mib, what)


class GrpcTest(LimitedNodeTest):
    def connect(self, window: int = 64 * MIB) -> Wire:
        wire = Wire(split_address(self.node.address)[1], window)
        self.addCleanup(wire.socket.close)
        return wire

    def test_every_method(self) -> None:
        self.assertGreater(len(worst.methods()), 65)
        wire = self.connect()
        for method in worst.methods():
            size = PROBE_BYTES if method.service.startswith("grpc.") else MESSAGE_BYTES
            requests = list(worst.encoded_requests(method.request, size))
            for name, flood in chosen(method, requests):
                stream = wire.open(method.path, framed(worst.gzipped(flood), 1), GZIP)
                wire.send(frames.DataFrame(stream, flags=["END_STREAM"]))
                reply = wire.replies[stream]
                wire.until(functools.partial(is_answered, method, reply))
                self.assertNotEqual(reply.fields.get("grpc-status"), str(h2.UNIMPLEMENTED), method)
                self.check_peak(f"{method.name} with {name}")

    def test_a_flood_gets_the_error_of_a_small_excess_with_and_without_gzip(self) -> None:
        wire = self.connect()
        for count in (1001, worst.ITEMS, MESSAGE_BYTES // 2 - 2):
            request = b"\x0a\x01q" + b"\x12\x00" * count
            for data in (framed(request), framed(zlib.compress(request, 1, wbits=31), 1)):
                reply = wait_until(functools.partial(enqueue_unless_overloaded, wire, data))
                self.assertEqual((reply.reason, reply.text),
                                 ("INVALID_FIELD", f"jobs: has {count} items, more than 1000."))
                self.check_peak(f"{count} jobs")

    def test_the_fullest_legal_requests_are_executed(self) -> None:
        wire = self.connect()
        span = {"seconds": 60}
        job = v1.JobSpec(delay=span, lease=span, ttl=span,
                         attributes={str(i): "value" for i in range(32)})
        jobs = v1.EnqueueRequest(queue="q", jobs=[job] * 1000).SerializeToString()
        unknown = Flood((), worst.GROUP, 100_000, 8 * MIB).encoded()
        self.assertEqual(wire.call(API + "Enqueue", framed(jobs + unknown)).status, h2.OK)
        self.assertEqual(self.settle(wire, [1000] * 100), [""] * 100)
        self.check_peak("the fullest requests")

    def test_a_settlement_with_a_flood_of_leases_is_refused_alone(self) -> None:
        self.assertEqual(self.settle(self.connect(), [1, 1_000_000, 1]),
                         ["", "leases: has 1000000 items, more than 1000.", ""])
        self.check_peak("a flood of leases")

    def test_the_largest_complete_is_accepted_beside_a_flood(self) -> None:
        complete = {"lease": {"job_id": 1 << 40, "token": 1},
                    "follow_ups": [{"queue": "next", "job": {}}] * 10_000}
        last = v1.WorkRequest(settlements=[{"sequence": 2, "complete_job": complete}])
        self.assertEqual(self.settle(self.connect(), [1_000_000], last.SerializeToString()),
                         ["leases: has 1000000 items, more than 1000.", ""])

    def settle(self, wire: Wire, sizes: list[int], more: bytes = b"") -> list[str]:
        """Sends one message with a Delete of each size and `more`, and returns the errors."""
        lease = v1.DeleteRequest(leases=[{"job_id": 1 << 40, "token": 1}]).SerializeToString()
        message = b""
        for sequence, size in enumerate(sizes, 1):
            one = bytes([8, sequence]) + worst.field_head(2, len(lease) * size) + lease * size
            message += worst.field_head(3, len(one)) + one
        subscribe = framed(v1.WorkRequest(subscribe={"queues": ["idle"]}))
        reply = wire.call(API + "Work", subscribe + framed(message + more))
        errors = {result.sequence: result.error.message for encoded in reply.messages
                  for result in v1.WorkResponse.FromString(encoded).results}
        return [errors[sequence] for sequence in sorted(errors)]

    def test_waiting_calls_count_with_their_parsed_size(self) -> None:
        reserve = v1.ReserveRequest(queues=["idle"], wait={"seconds": 600}).SerializeToString()
        for flood in (Flood((), worst.GROUP, worst.ITEMS), Flood((), b"", 0, 15 * MIB)):
            data = framed(zlib.compress(reserve + flood.encoded(), wbits=31), 1)
            calls = [(wire, wire.open(API + "Reserve", data, GZIP))
                     for wire in [self.connect() for _ in range(4)] for _ in range(25)]
            for wire, stream in calls:
                wire.send(frames.DataFrame(stream, flags=["END_STREAM"]))
            for wire, stream in calls[24::25]:
                self.assertEqual(wire.reply(stream).reason, "OVERLOADED")
            # Each loop also holds the message that it is parsing, and its parsed form. Malloc keeps
            # the smaller buffers that decompression has outgrown, which add up to a third copy.
            self.check_peak("100 waiting calls", BUFFERS_MIB + LOOPS * 3 * MESSAGE_BYTES // MIB)
            small = framed(v1.EnqueueRequest(queue="q", jobs=[{"body": bytes(1000)}]))
            self.assertEqual(self.connect().call(API + "Enqueue", small).status, h2.OK)
            for wire, _ in calls:
                wire.socket.close()
            self.node.restart().wait_ready()

    def test_a_blocked_stream_does_not_keep_its_parsed_message(self) -> None:
        wire = self.connect(window=0)
        data = framed(worst.gzipped(Flood((), worst.field_head(3, 0), worst.ITEMS)), 1)
        for _ in range(20):
            wire.open(API + "EnqueueStream", data, GZIP)
            self.assertEqual(wire.call("/no/method", b"").status, h2.UNIMPLEMENTED)
        self.check_peak("20 blocked streams")

    def test_decompression_is_bounded(self) -> None:
        deflate = zlib.compressobj(1, wbits=31)
        bomb = b"".join([deflate.compress(bytes(MIB)) for _ in range(400)] + [deflate.flush()])
        reply = self.connect().call(API + "Enqueue", framed(bomb, 1), GZIP)
        self.assertEqual(reply.reason, "INVALID_FIELD")
        self.check_peak("400 MiB of zeros")


class JsonTest(LimitedNodeTest):
    def test_every_method(self) -> None:
        served = set()
        for method in worst.methods():
            if method.is_stream:
                continue
            path = f"/v1/{method.service.rpartition('.')[2]}/{method.name}"
            for name, body in chosen(method, list(worst.json_requests(method.request, JSON_BYTES))):
                status, text = self.post(path, body)
                if "no such method" in text:
                    break
                served.add(path)
                self.check_peak(f"{method.name} with {name}")
                self.assertIn(status, (200, 400, 404), (path, name, text[:200]))
        self.assertGreaterEqual(len(served), 50)

    def post(self, path: str, body: bytes) -> tuple[int, str]:
        return self.node.request("POST", path, body, {"Content-Type": "application/json"})


def enqueue_unless_overloaded(wire: Wire, data: bytes) -> Reply | None:
    """A call keeps its share of the buffers for a moment after its answer."""
    reply = wire.call(API + "Enqueue", data, GZIP)
    return None if reply.reason == "OVERLOADED" else reply


def is_answered(method: worst.Method, reply: Reply) -> bool:
    """A health watch answers without ending."""
    return reply.ended or (method.name == "Watch" and bool(reply.messages))


if __name__ == "__main__":
    h2.main()
