"""The frames of single calls."""

import gzip
import os
import zlib

from hyperframe import frame as frames

from tests.api.contract.stubs import v1
from tests.api.http2 import wire as h2
from tests.api.http2.wire import API, CHECK, MIB, WATCH, WireTest, framed, prefix

ENQUEUE = API + "Enqueue"
GZIP = {"grpc-encoding": "gzip"}
DEFLATE = {"grpc-encoding": "deflate"}


def text_field(number: int, text: bytes) -> bytes:
    return framed(bytes([number << 3 | 2, len(text)]) + text)


class CallsTest(WireTest):
    def test_a_reply_has_headers_data_and_trailers(self) -> None:
        headers = self.wire.headers(ENQUEUE, {"content-type": "application/grpc+proto"})
        self.wire.send(headers, frames.DataFrame(1, framed(self.job()), flags=["END_STREAM"]))
        reply = self.wire.reply(1)
        self.wire.sync()
        self.assertEqual(reply.kinds, ["Headers", "Data", "Headers"])
        self.assertEqual(reply.fields,
                         {":status": "200", "content-type": "application/grpc", "grpc-status": "0"})
        self.assertEqual(len(v1.EnqueueResponse.FromString(reply.messages[0]).results), 1)

    def test_an_error_is_one_frame_with_details(self) -> None:
        reply = self.wire.call(API + "GetQueue", framed(v1.GetQueueRequest(name="100%é")))
        self.assertEqual((reply.kinds.count("Headers"), reply.data), (1, b""))
        self.assertEqual((reply.status, reply.reason), (h2.INVALID_ARGUMENT, "INVALID_FIELD"))
        self.assertRegex(reply.fields["grpc-message"], r"^([ -$&-~]|%[0-9A-F]{2})+$")

    def test_frames_may_split_headers_and_messages_anywhere(self) -> None:
        block = self.wire.headers(ENQUEUE).data
        self.wire.send(frames.HeadersFrame(1, block[:7]),
                       frames.ContinuationFrame(1, block[7:], flags=["END_HEADERS"]))
        for byte in framed(self.job(b"split")):
            self.wire.send(frames.DataFrame(1, bytes([byte]), pad_length=3, flags=["PADDED"]))
            self.wire.sync()
        self.assertEqual(self.take().body, b"split")

    def test_one_frame_may_carry_many_messages(self) -> None:
        data = b"".join(framed(v1.EnqueueStreamRequest(sequence=i, queue=self.queue, jobs=[{}]))
                        for i in range(300))
        reply = self.wire.call(API + "EnqueueStream", data)
        sequences = [one.sequence for message in reply.messages
                     for one in v1.EnqueueStreamResponse.FromString(message).acknowledgements]
        self.assertEqual((reply.status, sequences), (h2.OK, list(range(300))))

    def test_a_bad_call_fails_alone_and_does_nothing(self) -> None:
        job = self.job().SerializeToString()
        for fields, data, status, words in [
            ({":path": "/nothing"}, framed(job), h2.UNIMPLEMENTED, "no such method"),
            ({"grpc-encoding": "br"}, framed(job), h2.UNIMPLEMENTED, "gzip"),
            ({"grpc-timeout": "-1S"}, framed(job), h2.INTERNAL, "grpc-timeout"),
            ({"grpc-timeout": "5s"}, framed(job), h2.INTERNAL, "grpc-timeout"),
            ({"grpc-timeout": "0S"}, framed(job), h2.DEADLINE_EXCEEDED, "Deadline"),
            ({f"k{i}": "v" for i in range(500)}, framed(job), h2.INVALID_ARGUMENT, "16384"),
            ({":path": CHECK}, framed(bytes(2000)), h2.INVALID_ARGUMENT, "1024"),
            ({}, b"", h2.INTERNAL, "without a request"),
            ({}, framed(job)[:-1], h2.INTERNAL, "middle of a message"),
            ({}, framed(gzip.compress(job), 1), h2.INTERNAL, "flag"),
            (GZIP, framed(job, 2), h2.INTERNAL, "flag"),
            (GZIP, framed(gzip.compress(job)[:-1], 1), h2.INTERNAL, "decompressed"),
            (GZIP, framed(gzip.compress(bytes(17 * MIB), 1), 1), h2.INVALID_ARGUMENT, "16842752"),
        ]:
            with self.subTest(words):
                reply = self.wire.call(ENQUEUE, data, fields)
                self.assertEqual(reply.status, status)
                self.assertIn(words, reply.text)
        self.assertFalse(self.api.Reserve(v1.ReserveRequest(queues=[self.queue])).jobs)

    def test_other_http_requests_get_http_errors(self) -> None:
        for fields, status in [({":method": "GET"}, "405"),
                               ({"content-type": "application/grpc-web"}, "415")]:
            self.assertEqual(self.wire.call(CHECK, framed(b""), fields).fields[":status"], status)

    def test_an_oversized_message_is_refused_before_it_has_arrived(self) -> None:
        reply = self.wire.reply(self.wire.open(ENQUEUE, prefix(2**32 - 1) + bytes(1000)))
        self.assertIn("has 4294967295 bytes, more than 16842752", reply.text)
        self.wire.until(lambda: reply.reset == h2.NO_ERROR)

    def test_compression_is_chosen_per_message(self) -> None:
        body = b"ab" * 50_000
        job = self.job(body).SerializeToString()
        for encoding, data in [("gzip", framed(gzip.compress(job), 1)), ("gzip", framed(job)),
                               ("deflate", framed(zlib.compress(job), 1)),
                               ("identity", framed(job))]:
            reply = self.wire.call(ENQUEUE, data, {"grpc-encoding": encoding})
            self.assertEqual((reply.status, self.take().body), (h2.OK, body))

    def test_compression_does_not_change_the_refusal_of_an_oversized_message(self) -> None:
        for body in (bytes(17 * MIB), os.urandom(17 * MIB)):
            job = self.job(body).SerializeToString()
            plain = self.wire.call(ENQUEUE, framed(job))
            zipped = self.wire.call(ENQUEUE, framed(zlib.compress(job, 1), 1), DEFLATE)
            self.assertEqual((zipped.fields, zipped.reason), (plain.fields, "INVALID_FIELD"))

    def test_an_oversized_compressed_message_is_refused_alone(self) -> None:
        bodies = [b"x", bytes(17 * MIB), bytes(80 * MIB), os.urandom(21 * MIB), b"x"]
        requests = [v1.EnqueueStreamRequest(sequence=i + 1, queue=self.queue, jobs=[{"body": body}])
                    for i, body in enumerate(bodies)]
        data = b"".join(framed(zlib.compress(each.SerializeToString(), 1), 1) for each in requests)
        reply = self.wire.call(API + "EnqueueStream", data, DEFLATE)
        answers = [(each.sequence, each.error.code) for message in reply.messages
                   for each in v1.EnqueueStreamResponse.FromString(message).acknowledgements]
        refused = [(sequence, h2.INVALID_ARGUMENT) for sequence in (2, 3, 4)]
        self.assertEqual((answers, reply.status), ([(1, h2.OK), *refused, (5, h2.OK)], h2.OK))

    def test_the_server_enforces_deadlines(self) -> None:
        *short, long = [
            self.wire.open(API + "Reserve", framed(self.reserve()), {"grpc-timeout": timeout})
            for timeout in ("5000000n", "20000u", "1100m", "1S", "99999999H")]
        for stream in short:
            self.assertEqual(self.wire.reply(stream).status, h2.DEADLINE_EXCEEDED)
        self.api.Enqueue(self.job())
        self.assertEqual(self.wire.reply(long).status, h2.OK)

    def test_an_undelivered_job_goes_back(self) -> None:
        for how in ("reset", "close"):
            self.api.Enqueue(self.job(how.encode()))
            wire = self.connect(window=3)
            reply = wire.replies[wire.open(API + "Reserve", framed(self.reserve()))]
            wire.until(reply.data.__len__)
            if how == "reset":
                wire.send(frames.RstStreamFrame(1, h2.CANCEL))
            else:
                wire.socket.close()
            self.assertEqual(self.take().body, how.encode())

    def test_a_message_before_a_reset_still_counts(self) -> None:
        stream = self.wire.open(API + "EnqueueStream")
        self.wire.until(lambda: self.wire.replies[stream].messages)
        last = v1.EnqueueStreamRequest(sequence=1, queue=self.queue, jobs=[{"body": b"last"}])
        self.wire.send(frames.DataFrame(stream, framed(last)),
                       frames.RstStreamFrame(stream, h2.CANCEL))
        self.assertEqual(self.take().body, b"last")

    def test_health_knows_its_services(self) -> None:
        self.assertEqual(self.wire.call(CHECK, text_field(1, b"alive")).messages, [b"\x08\x01"])
        self.assertEqual(self.wire.call(CHECK, text_field(1, b"other")).status, h2.NOT_FOUND)
        watch = self.wire.replies[self.wire.open(WATCH, text_field(1, b"other"))]
        self.wire.until(lambda: watch.messages == [b"\x08\x03"])

    def test_reflection_lists_services_and_sends_files_with_their_imports(self) -> None:
        for version in ("v1", "v1alpha"):
            services, files, missing = self.wire.call(
                f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo",
                text_field(7, b"") + text_field(4, b"holdfast.v1.Holdfast.Enqueue")
                + text_field(3, b"nothing.proto")).messages
            self.assertIn(b"holdfast.v1.Cluster", services)
            self.assertIn(b"holdfast.push.v1.Push", services)
            self.assertIn(v1.Status.DESCRIPTOR.file.serialized_pb, files)
            self.assertIn(b"no such file", missing)


if __name__ == "__main__":
    h2.main()
