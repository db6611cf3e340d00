"""The promises of an encrypted backup's bytes.

    encrypted_checks_test.py HOLDFAST
"""

import base64
import concurrent.futures
import contextlib
import hashlib
import hmac
import os
import pathlib
import random
import sys
import unittest
import zlib
from unittest import mock

import grpc
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tests.api.contract.stubs import v1
from tests.backup.flips import run_forgeries
from tests.backup.frames import join, split
from tests.backup.lab import Lab
from tests.harness.wait import PATIENCE_S

BINARY = os.path.abspath(sys.argv.pop(1))
SEED = int(os.environ.get("HOLDFAST_SEED", random.randrange(1 << 32)))
TESTDATA = pathlib.Path("server/services/backup/testdata").absolute()
KEY_FILE = TESTDATA / "format2.key"
WITH_KEY = ("--backup-key-file", KEY_FILE)
PLAIN = TESTDATA / "corpus/format1.hfb"
# Has the queue "mail" of add_samples, in one of two shards.
RECORDED = TESTDATA / "corpus/format2.hfb"
RECORDED_DIGEST = "8bc2e36405ab76ee"
MARKERS = {kind: f"marked-{kind}" for kind in (
    "queue", "body", "attribute", "value", "dedup", "group", "error", "result", "url", "header",
    "schedule", "token")}
FRAME_BYTES_MAX = 4 << 20


def salt_of(header):
    """The salt is the header's last field."""
    assert header.body[-34:-32] == bytes([12 << 3 | 2, 32])
    return header.body[-32:]


def inflations(body):
    """The body, and all that inflates from each of its first bytes on."""
    yield body
    for offset in range(32):
        with contextlib.suppress(zlib.error):
            yield zlib.decompressobj(-15).decompress(body[offset:])


class Trailer:
    """Opens a backup's trailer with the key, and seals other contents in its place."""

    def __init__(self, stream):
        self.frames = split(stream)
        header, body = self.frames[0], self.frames[-1].body
        key = base64.b64decode(KEY_FILE.read_text().partition("hfbk1:")[2])
        extracted = hmac.digest(salt_of(header), key, "sha256")
        self.cipher = AESGCM(hmac.digest(extracted, b"holdfast backup format 2\x01", "sha256"))
        self.nonce = body[:8] + bytes(4)
        self.associated = b"\x03" + hashlib.sha256(header.body).digest()
        self.deflated = self.cipher.decrypt(self.nonce, body[8:], self.associated)

    def padded_to(self, size):
        """With a field that readers ignore: its tag, a length of 4 bytes, and zeros."""
        message = zlib.decompress(self.deflated, -15)
        rest = size - len(message) - 5
        length = bytes([*(rest >> shift & 127 | 128 for shift in (0, 7, 14)), rest >> 21])
        return zlib.compress(message + bytes([15 << 3 | 2]) + length + bytes(rest), wbits=-15)

    def stream_with(self, deflated):
        body = self.nonce[:8] + self.cipher.encrypt(self.nonce, deflated, self.associated)
        return join([*self.frames[:-1], self.frames[-1].with_body(body)])


class Case(unittest.TestCase):
    def setUp(self):
        self.lab = self.enterContext(Lab(BINARY))

    def verify(self, stream, code):
        return self.lab.run("backup", "verify", "-", *WITH_KEY, stdin=stream, code=code)[1]


class Written(Case):
    def marked_server(self):
        server = self.lab.start("source", "--shards", "2", "--push-allow", "only,127.0.0.1")
        server.wait_ready()
        mark, queue = MARKERS, MARKERS["queue"]
        server.cli("queue", "set", queue, "--keep-finished", "1h")
        server.enqueue(queue, {}, {}, {
            "body": mark["body"].encode(), "attributes": {mark["attribute"]: mark["value"]},
            "dedup_key": mark["dedup"], "group": mark["group"]})
        done, failed = server.reserve(queue, 2)
        server.call("Complete", lease=done.lease, result={"value": mark["result"].encode()})
        server.call("Release", leases=[failed.lease], mode=v1.RELEASE_MODE_FAIL,
                    failure={"message": mark["error"]})
        # This queue gets no job, so it calls nobody.
        server.cli("queue", "set", "hooks", "--push", f"http://{server.address}/{mark['url']}",
                   "--push-header", f"Key:{mark['header']}")
        server.cli("schedule", "set", mark["schedule"], "--queue", "rare", "--every", "1000h")
        token = server.cli("token", "create", mark["token"]).stdout.strip()
        self.enterContext(mock.patch.dict(os.environ, HOLDFAST_TOKEN=token))
        return server

    def test_no_marker_appears_even_after_inflating(self):
        server = self.marked_server()
        plain = self.lab.stream_of(server)
        self.assertEqual([text for text in MARKERS.values() if text.encode() not in plain], [])
        stream = self.lab.stream_of(server, *WITH_KEY)
        # The trailer has no user's text, but like each chunk it has the backup's id.
        header, *sealed = split(stream)
        self.assertEqual(header.body[2], 2 << 3 | 1)
        backup_id = header.body[3:11]
        self.assertNotIn(b"marked-", stream)
        for frame in sealed:
            for text in inflations(frame.body):
                self.assertFalse(b"marked-" in text or backup_id in text, f"kind {frame.kind}")

    def test_no_nonce_repeats_across_shards(self):
        server = self.lab.start("source", "--shards", "3").wait_ready()
        server.enqueue("large", {"body": bytes(600_000)})
        counters = [frame.body[:8] for frame in split(self.lab.stream_of(server, *WITH_KEY))[1:]]
        self.assertGreater(len(counters), 4)
        self.assertEqual(len(set(counters)), len(counters))

    def test_backup_that_starts_over_gets_another_salt(self):
        """This node begins every backup with the same header and id, and then fails."""
        header = split(PLAIN.read_bytes())[0].body
        begin = grpc.unary_unary_rpc_method_handler(
            lambda *_: bytes([1 << 3 | 2, len(header)]) + header)
        read = grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(
            grpc.StatusCode.UNIMPLEMENTED, "This node has no such method."))
        node = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [
            grpc.method_handlers_generic_handler("holdfast.backup.v1.Backup",
                                                 {"BeginBackup": begin, "ReadBackup": read}),
            grpc.method_handlers_generic_handler("holdfast.v1.Admin", {
                "GetNodeInfo": grpc.unary_unary_rpc_method_handler(lambda *_: b"")})])
        address = f"127.0.0.1:{node.add_insecure_port('127.0.0.1:0')}"
        node.start()
        self.addCleanup(node.stop, None)
        salts = set()
        for _ in range(2):
            self.lab.run("backup", "create", "backup", "--endpoint", address, *WITH_KEY,
                         "--timeout", PATIENCE_S, code=1)
            stored, = split((self.lab.folder / "backup/header.hfb").read_bytes())
            self.assertIn(header[2:], stored.body)
            salts.add(salt_of(stored))
        self.assertEqual(len(salts), 2)


class Read(Case):
    def test_changed_bytes_are_refused_despite_repaired_checksums(self):
        print(f"seed {SEED}")
        run_forgeries(self.lab, 60, SEED)

    def test_dropped_repeated_swapped_and_foreign_frames_are_refused(self):
        server = self.lab.start("source", "--shards", "2").wait_ready()
        server.enqueue("large", {"body": bytes(300_000)})
        frames, other = (split(self.lab.stream_of(server, *WITH_KEY)) for _ in range(2))
        plain = split(self.lab.stream_of(server))
        self.assertGreater(len(frames), 4)
        self.verify(join(frames), 0)
        for at, frame in enumerate(frames):
            before, after = frames[:at], frames[at + 1:]
            forged = {"truncated": before, "dropped": before + after,
                      "repeated": [*before, frame, frame, *after],
                      "foreign": [*before, other[at], *after],
                      "plain": [*before, plain[at], *after]}
            if after:
                forged["swapped"] = [*before, after[0], frame, *after[1:]]
            for name, changed in forged.items():
                why = ("is not encrypted" if (at, name) == (0, "plain")
                       else "is damaged in bytes|ends too early|has more")
                with self.subTest(f"frame {at} {name}"):
                    self.assertRegex(self.verify(join(changed), 1), why)

    def test_plain_backup_is_refused_when_a_key_is_given(self):
        restore = ("restore", "--data-dir", "new")
        for command in (("verify",), ("show",), restore, ("restore", "--queue", "mail")):
            _, error = self.lab.run("backup", command[0], PLAIN, *command[1:], *WITH_KEY,
                                    "--endpoint", f"unix:{self.lab.folder}/none", code=1)
            self.assertRegex(error, "is not encrypted.*--allow-plain")
        self.assertEqual(os.listdir(self.lab.folder), [])
        for command in (("verify",), ("show",), restore):
            self.assertEqual(
                self.lab.ask("backup", *command, PLAIN, *WITH_KEY, "--allow-plain")["format"], 1)

    def test_frame_that_inflates_past_the_limit_is_refused(self):
        trailer = Trailer(RECORDED.read_bytes())
        self.verify(trailer.stream_with(trailer.padded_to(FRAME_BYTES_MAX)), 0)
        for size in (FRAME_BYTES_MAX + 1, 8 * FRAME_BYTES_MAX):
            self.assertIn("more than 4 MiB",
                          self.verify(trailer.stream_with(trailer.padded_to(size)), 1))

    def test_sealed_frame_must_be_exactly_one_deflate_stream(self):
        trailer = Trailer(RECORDED.read_bytes())
        for deflated in (b"", b"\xff", trailer.deflated[:-1], trailer.deflated + b"\0"):
            self.assertIn("compressed data is malformed",
                          self.verify(trailer.stream_with(deflated), 1))

    def test_recorded_backup_restores_to_its_digest(self):
        new = self.lab.restore(RECORDED, "new", *WITH_KEY)
        self.assertEqual(self.lab.back_up(new, "again")["digest"], RECORDED_DIGEST)
        self.assertEqual([job.body for job in new.reserve("mail", 10)],
                         [b"urgent", b"first", b"\x00\xff", b""])


if __name__ == "__main__":
    unittest.main()
