"""FORMAT.md is enough to read an encrypted backup: format2_reader_test.py HOLDFAST"""

import hashlib
import os
import pathlib
import random
import re
import struct
import sys
import unittest
import zlib

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tests.api.contract.stubs import v1
from tests.backup import format2_reader as reader
from tests.backup.format2_reader import BODY_BYTES_MAX, CHUNK, HEADER, TRAILER, Refused
from tests.backup.lab import Lab, add_samples
from tests.harness.wait import PATIENCE_S

BINARY = os.path.abspath(sys.argv.pop(1))
FOLDER = pathlib.Path("server/services/backup").absolute()
SAMPLES = [b"first", b"\x00\xff", b"", b"urgent", b"later", b"broken"]


def join(frames):
    heads = [struct.pack("<4sBII", b"HFBK", kind, len(body), reader.crc32c(body))
             for kind, body in frames]
    return b"".join(head + struct.pack("<I", reader.crc32c(head)) + body
                    for head, (_, body) in zip(heads, frames, strict=True))


def deflate(body):
    return zlib.compress(body, 9, -zlib.MAX_WBITS)


def seal(frames, key, pack=deflate, first_counter=0):
    """The reverse of reader.unseal(), for faults that only the key's owner can make."""
    header = frames[0][1]
    cipher = AESGCM(reader.derive_key(key, reader.Message(header).text(12)))
    sealed = frames[:1]
    for counter, (kind, body) in enumerate(frames[1:], first_counter):
        stored = struct.pack("<Q", counter)
        associated = bytes([kind]) + hashlib.sha256(header).digest()
        sealed.append((kind, stored + cipher.encrypt(stored + bytes(4), pack(body), associated)))
    return join(sealed)


def flip(data, at):
    changed = bytearray(data)
    changed[at] ^= 1
    return bytes(changed)


class CommittedFiles(unittest.TestCase):
    def test_the_test_values_of_the_page_are_right(self):
        section = (FOLDER / "FORMAT.md").read_text().partition("### Test values")[2]
        text, key_id, derived = re.findall(r"`(\S+)` \|", section)[:3]
        (key,) = reader.parse_keys(text.encode())
        self.assertEqual(key, bytes(range(32)))
        self.assertEqual(reader.key_id(key).hex(), key_id)
        self.assertEqual(reader.derive_key(key, bytes(range(32, 64))).hex(), derived)

    def test_the_committed_backup_has_the_jobs_that_a_restore_finds(self):
        file, key_file = FOLDER / "testdata/corpus/format2.hfb", FOLDER / "testdata/format2.key"
        backup = reader.read_backup(file.read_bytes(), reader.parse_keys(key_file.read_bytes()))
        self.assertTrue(backup.bodies)
        server = self.enterContext(Lab(BINARY)).restore(file, "old", "--backup-key-file", key_file)
        for queue, bodies in backup.bodies.items():
            jobs = [job for state in (v1.JOB_STATE_READY, v1.JOB_STATE_DELAYED, v1.JOB_STATE_BURIED)
                    for job in server.jobs(queue, state)]
            self.assertCountEqual([job.body for job in jobs], bodies, queue)


class NewBackups(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(BINARY))
        cls.key_text = cls.lab.run("backup", "key")[0]
        (cls.lab.folder / "key").write_bytes(cls.key_text)
        cls.keys = reader.parse_keys(cls.key_text)
        cls.server = cls.lab.start("node", shards=3).wait_ready()
        add_samples(cls.server, "mail")
        cls.stream = cls.back_up("--backup-key-file", "key")

    @classmethod
    def back_up(cls, *flags):
        return cls.lab.run("backup", "create", "-", "--endpoint", cls.server.address,
                           "--timeout", PATIENCE_S, *flags)[0]

    def verify(self, stream, key_file="key", code=0):
        (self.lab.folder / "stream").write_bytes(stream)
        return self.lab.run("backup", "verify", "stream", "--backup-key-file", key_file, code=code)

    def test_the_reader_finds_every_body_in_a_directory(self):
        server = self.lab.start("large", shards=3).wait_ready()
        # More than a chunk holds, so that rows come in parts. Random bytes do not shrink.
        large = [random.Random(1).randbytes(1 << 20), b"text" * (1 << 18), b"last"]
        add_samples(server, "mail")
        server.enqueue("large", *({"body": body, "group": "one"} for body in large))
        report = self.lab.back_up(server, "directory", "--backup-key-file", "key")
        files = sorted((self.lab.folder / "directory").glob("*.hfb"))
        stream = b"".join(file.read_bytes() for file in files)
        backup = reader.read_backup(stream, [bytes(32), *self.keys])
        self.assertEqual(backup.bodies, {"mail": SAMPLES, "large": large})
        self.assertEqual((backup.cluster_id, f"{backup.digest:016x}"),
                         (report["cluster_id"], report["digest"]))
        self.assertGreater(len(list(reader.split_frames(stream))), len(files))

    def test_holdfast_reads_a_backup_that_was_sealed_as_the_page_says(self):
        stream = seal(reader.unseal(self.stream, self.keys), self.keys[0])
        self.assertEqual(reader.read_backup(stream, self.keys).bodies, {"mail": SAMPLES})
        self.verify(stream)

    def test_both_readers_accept_the_same_key_files(self):
        key, other = self.key_text.decode().strip(), self.lab.run("backup", "key")[0].decode()
        for name, file, is_valid in [
            ("no line end", key.encode(), True),
            ("comments", f"# keys\r\n\r\n{other}\t {key} # old\r".encode("utf-8-sig"), True),
            ("UTF-16LE", f"\ufeff{key}\r\n".encode("utf-16-le"), True),
            ("UTF-16BE", f"\ufeff{key}\r\n".encode("utf-16-be"), True),
            ("UTF-16 without a mark", key.encode("utf-16-le"), False),
            ("64 KiB", key.ljust(64 << 10).encode(), True),
            ("too large", key.ljust((64 << 10) + 1).encode(), False),
            ("no key", b"# none\n", False),
            ("a second key is cut", f"{key}\n{other[:40]}".encode(), False),
            ("unused bits", f"{key[:-2]}{chr(ord(key[-2]) + 1)}=".encode(), False),
            ("two keys on a line", f"{key} {other}".encode(), False),
        ]:
            with self.subTest(name):
                (self.lab.folder / "keys").write_bytes(file)
                self.verify(self.stream, "keys", code=0 if is_valid else 2)
                if is_valid:
                    self.assertIn(self.keys[0], reader.parse_keys(file))
                else:
                    self.assertRaises(Refused, reader.parse_keys, file)

    def faults(self):
        """Yields the number of the page's check, the reader's error, and a backup that fails it."""
        stream, (key,) = self.stream, self.keys
        header, *sealed = reader.split_frames(stream)
        plain = reader.unseal(stream, self.keys)
        _, *foreign = reader.split_frames(self.back_up("--backup-key-file", "key"))
        salt, key_id = reader.Message(header[1]).text(12), reader.key_id(key)

        def with_header(old, new):
            self.assertIn(old, header[1])
            return join([(HEADER, header[1].replace(old, new, 1)), *sealed])

        yield 1, "magic", flip(stream, 0)
        yield 1, "frame's head", flip(stream, 5)
        yield 1, "frame's body", flip(stream, -1)
        yield 1, "unknown kind", join([header, (4, sealed[0][1]), *sealed[1:]])
        yield 2, "not format 2", self.back_up()
        yield 2, "not format 2", with_header(b"\x08\x02", b"\x08\x03")
        yield 2, "size of the key id or the salt", with_header(b"\x20" + salt, b"\x1f" + salt[1:])
        yield 3, "wrong key", with_header(key_id, flip(key_id, 0))
        yield 4, "too short", join([header, (CHUNK, sealed[0][1][:23]), *sealed[1:]])
        yield 4, "wrong tag", join([header, (CHUNK, flip(sealed[0][1], -1)), *sealed[1:]])
        yield 4, "wrong tag", join([header, foreign[0], *sealed[1:]])
        # An unknown field, which a reader would drop if it hashed the parsed header.
        yield 4, "wrong tag", join([(HEADER, header[1] + b"\xf8\x07\x01"), *sealed])
        yield 5, "wrong counter", join([header, *sealed[1:]])
        yield 5, "wrong counter", seal(plain, key, first_counter=1)
        yield 6, "not a DEFLATE stream", seal(plain, key, lambda body: b"\x07" + body)
        yield 6, "ends elsewhere", seal(plain, key, lambda body: deflate(body) + b"\0")
        yield 6, "ends elsewhere", seal(plain, key, lambda body: deflate(body)[:-1])
        yield 6, "past the limit", seal([header, (CHUNK, bytes(BODY_BYTES_MAX + 1))], key)
        yield 7, "out of place", seal([header, *plain[2:]], key)
        yield 7, "incomplete", seal([*plain[:-2], plain[-1]], key)
        trailer = plain[-1][1]
        chain = struct.pack("<Q", reader.Message(reader.Message(trailer).text(3)).number(4))
        for problem, wrong in (("another backup's", flip(trailer, 1)),
                               ("wrong summary", trailer.replace(chain, flip(chain, 0)))):
            yield 7, problem, seal([*plain[:-1], (TRAILER, wrong)], key)
        yield 8, "truncated", join([header, *sealed[:-1]])
        yield 8, "truncated", stream + b"\0"
        yield 8, "out of place", seal([*plain, plain[-1]], key)

    def test_both_readers_make_every_check_of_the_page(self):
        for check, problem, stream in self.faults():
            with self.subTest(check=check, problem=problem):
                with self.assertRaisesRegex(Refused, problem):
                    reader.read_backup(stream, self.keys)
                self.verify(stream, code=1)


if __name__ == "__main__":
    unittest.main()
