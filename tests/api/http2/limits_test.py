"""Flow control, memory limits, floods and the stop."""

import contextlib
import os
import signal
import socket

from hyperframe import frame as frames

from tests.api.contract.stubs import v1
from tests.api.http2 import wire as h2
from tests.api.http2.wire import API, CHECK, MIB, WATCH, WireTest, framed, prefix
from tests.harness.ports import split_address
from tests.harness.wait import wait_until


class LimitsTest(WireTest):
    def test_the_largest_body_passes_in_both_directions(self) -> None:
        body = os.urandom(16 * MIB)
        self.assertEqual(self.wire.call(API + "Enqueue", framed(self.job(body))).status, h2.OK)
        reply = self.wire.call(API + "Reserve", framed(self.reserve()))
        self.assertTrue(v1.ReserveResponse.FromString(reply.messages[0]).jobs[0].body == body)

    def test_a_closed_window_holds_up_only_its_stream(self) -> None:
        self.api.Enqueue(self.job(bytes(1000)))
        wire = self.connect(window=100)
        reply = wire.replies[wire.open(API + "Reserve", framed(self.reserve()))]
        wire.until(lambda: reply.data)
        wire.sync()
        self.assertEqual((len(reply.data), reply.ended), (100, False))
        wire.send(frames.WindowUpdateFrame(1, MIB))
        self.assertEqual(wire.reply(1).status, h2.OK)

    def test_the_window_stays_closed_while_the_handler_does_not_read(self) -> None:
        stream = self.wire.open(WATCH, framed(b""))
        self.wire.until(lambda: self.wire.replies[stream].messages)
        self.wire.write(stream, bytes(self.wire.room(stream)))
        self.wire.sync()
        self.assertEqual(self.wire.room(stream), 0)
        self.wire.send(frames.DataFrame(stream, b"too much"))
        self.assertEqual(self.wire.reply(stream).reset, h2.FLOW_CONTROL_ERROR)

    def test_unread_responses_are_limited(self) -> None:
        job = self.api.Enqueue(self.job(bytes(15 * MIB))).results[0].job_id
        peek = framed(v1.PeekRequest(job_id=job))
        wire = self.connect(window=100)
        for _ in range(8):
            wire.until(wire.replies[wire.open(API + "Peek", peek)].data.__len__)
        self.assertEqual(wire.call(API + "Peek", peek).status, h2.UNKNOWN)
        self.assertEqual(self.wire.call(API + "Peek", peek).status, h2.OK)

    def test_stalled_uploads_are_limited_and_then_evicted(self) -> None:
        part = prefix(16 * MIB) + bytes(15 * MIB)
        for wire, room in ((self.connect(), 8), (self.connect(), 6)):
            held = [wire.open(API + "Enqueue", part) for _ in range(room)]
            refused = wire.reply(wire.open(API + "Enqueue", part))
            self.assertEqual(refused.reason, "OVERLOADED")
            self.assertFalse(any(wire.replies[stream].ended for stream in held))
        self.assertEqual(self.wire.call(API + "Enqueue", framed(self.job())).status, h2.OK)
        large = framed(self.job(bytes(15 * MIB)))
        wait_until(lambda: self.wire.call(API + "Enqueue", large).status == h2.OK)

    def test_pings_are_answered_until_they_flood(self) -> None:
        for _ in range(50):
            self.wire.send(frames.PingFrame(0, b"12345678"))
            self.wire.sync()
        self.assertEqual([ping.opaque_data for ping in self.wire.pings], [b"12345678"] * 50)
        self.wire.send(*[frames.PingFrame(0)] * 100)
        self.wire.until(lambda: self.wire.closed)
        goaway = self.wire.goaways[0]
        self.assertEqual((goaway.error_code, goaway.additional_data), (h2.CALM, b"too_many_pings"))

    def test_concurrent_streams_are_limited(self) -> None:
        limit = self.wire.settings[frames.SettingsFrame.MAX_CONCURRENT_STREAMS]
        self.wire.send(*[self.wire.headers(CHECK) for _ in range(limit - 1)])
        self.wire.sync()
        self.wire.send(self.wire.headers(CHECK), self.wire.headers(CHECK))
        self.wire.until(lambda: self.wire.closed)
        self.assertEqual(self.wire.goaways[0].error_code, h2.PROTOCOL_ERROR)

    def test_a_flood_of_resets_closes_the_connection(self) -> None:
        self.wire.open(WATCH, framed(b""))
        reset = frames.RstStreamFrame(self.wire.open(CHECK), h2.CANCEL).serialize()
        self.wire.socket.sendall(reset * 10_000)
        self.wire.sync()
        with contextlib.suppress(ConnectionError):
            self.wire.socket.sendall(reset * 200_000)
        self.wire.until(lambda: self.wire.closed)
        self.assertFalse(self.wire.pings, "only the keepalive closed it")

    def test_endless_headers_close_the_connection(self) -> None:
        self.wire.send(frames.HeadersFrame(1, self.wire.headers(CHECK).data),
                       *[frames.ContinuationFrame(1)] * 100)
        self.wire.until(lambda: self.wire.closed)
        self.assertEqual(self.wire.goaways[0].error_code, h2.PROTOCOL_ERROR)

    def test_another_protocol_is_closed(self) -> None:
        with socket.create_connection(split_address(self.node.address), h2.PATIENCE_S) as other:
            other.sendall(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
            with other.makefile("rb") as answer:
                self.assertIn(b"bad client magic", answer.read())


class StopTest(WireTest):
    def test_a_stop_ends_calls_with_a_reason_and_sends_two_goaways(self) -> None:
        watch = self.wire.replies[self.wire.open(WATCH, framed(b""))]
        reserve = self.wire.replies[self.wire.open(API + "Reserve", framed(self.reserve()))]
        self.wire.until(lambda: b"\x08\x01" in watch.messages)
        self.wire.sync()
        self.node.signal(signal.SIGTERM)
        self.wire.until(lambda: self.wire.closed)
        self.assertEqual((watch.messages[-1], watch.status), (b"\x08\x02", h2.UNAVAILABLE))
        self.assertEqual(reserve.reason, "NODE_UNAVAILABLE")
        self.assertEqual([(one.error_code, one.last_stream_id) for one in self.wire.goaways],
                         [(h2.NO_ERROR, 2**31 - 1), (h2.NO_ERROR, 5)])


if __name__ == "__main__":
    h2.main()
