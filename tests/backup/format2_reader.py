"""Reads an encrypted backup, as server/services/backup/FORMAT.md describes it.

It was written from that page and the files that it names, without reading the C++. Keep it that
way: it proves that the page is enough to get the jobs back. The numbers in comments are those of
the page's section "What a reader must check".
"""

import base64
import codecs
import ctypes
import dataclasses
import hashlib
import hmac
import re
import struct
import zlib
from collections.abc import Iterator

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

HEADER, CHUNK, TRAILER = 1, 2, 3
FRAME_HEAD_BYTES = 17
BODY_BYTES_MAX = 4 << 20
_KEY_FILE_BYTES_MAX = 64 << 10
_META, _JOB, _PAYLOAD = 0, 1, 2

Frame = tuple[int, bytes]  # its kind and its body

_XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
_XXH3.argtypes, _XXH3.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64


class Refused(Exception):
    """The backup or the key file breaks a rule of the format."""


def _require(condition: object, problem: str) -> None:
    if not condition:
        raise Refused(problem)


def _crc_of_byte(value: int) -> int:
    for _ in range(8):
        value = (value >> 1) ^ (0x82F63B78 if value & 1 else 0)
    return value


_CRC_TABLE = [_crc_of_byte(value) for value in range(256)]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = _CRC_TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def _xxh3(data: bytes) -> int:
    return int(_XXH3(data, len(data)))


class _Input:
    """Takes fields from the front of some bytes. It is true while any are left."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def __len__(self) -> int:
        return len(self._data) - self._at

    def take(self, count: int) -> bytes:
        _require(count <= len(self), "truncated")
        self._at += count
        return self._data[self._at - count:self._at]

    def fixed(self, width: int) -> int:
        return int.from_bytes(self.take(width), "little")

    def varint(self) -> int:
        value = 0
        for shift in range(0, 70, 7):
            byte = self.fixed(1)
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise Refused("a varint is too long")

    def sized(self) -> bytes:
        return self.take(self.varint())


class Message:
    """The fields of a protobuf message, by their numbers in backup.proto."""

    def __init__(self, data: bytes) -> None:
        self._numbers: dict[int, int] = {}
        self._texts: dict[int, list[bytes]] = {}
        source = _Input(data)
        while source:
            field, wire = divmod(source.varint(), 8)
            if wire == 2:
                self._texts.setdefault(field, []).append(source.sized())
            elif wire == 0:
                self._numbers[field] = source.varint()
            else:
                _require(wire in (1, 5), "not a protobuf message")
                self._numbers[field] = source.fixed(8 if wire == 1 else 4)

    def number(self, field: int) -> int:
        return self._numbers.get(field, 0)

    def repeated(self, field: int) -> list[bytes]:
        return self._texts.get(field, [])

    def text(self, field: int) -> bytes:
        return self._texts.get(field, [b""])[-1]


def parse_keys(file: bytes) -> list[bytes]:
    _require(len(file) <= _KEY_FILE_BYTES_MAX, "the key file is too large")
    if file.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        text = file.decode("utf-16", "replace")
    else:
        text = file.decode("utf-8-sig", "replace")
    lines = [line.partition("#")[0].strip(" \t") for line in re.split("[\r\n]", text)]
    keys = list(filter(None, lines))
    _require(keys, "the key file has no key")
    _require(all(re.fullmatch("hfbk1:[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=", key) for key in keys),
             "the key file has a line that is not a key")
    return [base64.b64decode(key.removeprefix("hfbk1:")) for key in keys]


def key_id(key: bytes) -> bytes:
    return hmac.digest(key, b"holdfast backup key id", "sha256")[:8]


def derive_key(key: bytes, salt: bytes) -> bytes:
    return HKDF(SHA256(), length=32, salt=salt, info=b"holdfast backup format 2").derive(key)


def split_frames(stream: bytes) -> Iterator[Frame]:
    """Check 1."""
    source = _Input(stream)
    while source:
        head = source.take(FRAME_HEAD_BYTES)
        magic, kind, length, body_crc, head_crc = struct.unpack("<4sBIII", head)
        _require(magic == b"HFBK", "wrong magic")
        _require(crc32c(head[:13]) == head_crc, "wrong checksum of a frame's head")
        _require(kind in (HEADER, CHUNK, TRAILER), "unknown kind")
        _require(length <= BODY_BYTES_MAX, "a frame is too long")
        body = source.take(length)
        _require(crc32c(body) == body_crc, "wrong checksum of a frame's body")
        yield kind, body


def _inflate(deflated: bytes) -> bytes:
    """Check 6."""
    inflater = zlib.decompressobj(-zlib.MAX_WBITS)
    try:
        body = inflater.decompress(deflated, BODY_BYTES_MAX + 1)
    except zlib.error as error:
        raise Refused("not a DEFLATE stream") from error
    _require(len(body) <= BODY_BYTES_MAX, "a body inflates past the limit")
    _require(inflater.eof and not inflater.unused_data, "the DEFLATE stream ends elsewhere")
    return body


def unseal(stream: bytes, keys: list[bytes]) -> list[Frame]:
    """Returns the header, and the other frames with their bodies of format 1. Checks 1 to 6."""
    frames = list(split_frames(stream))
    _require(frames and frames[0][0] == HEADER, "no header")
    header = Message(frames[0][1])
    _require(header.number(1) == 2, "not format 2")
    wanted, salt = header.text(11), header.text(12)
    _require((len(wanted), len(salt)) == (8, 32), "wrong size of the key id or the salt")
    key = next((key for key in keys if key_id(key) == wanted), b"")
    _require(key, f"wrong key: the backup needs {wanted.hex()}")
    cipher = AESGCM(derive_key(key, salt))
    header_hash = hashlib.sha256(frames[0][1]).digest()
    opened = frames[:1]
    for counter, (kind, body) in enumerate(frames[1:]):
        _require(len(body) >= 24, "a sealed body is too short")
        try:
            deflated = cipher.decrypt(body[:8] + bytes(4), body[8:], bytes([kind]) + header_hash)
        except InvalidTag as error:
            raise Refused("wrong tag") from error
        _require(int.from_bytes(body[:8], "little") == counter, "wrong counter")
        opened.append((kind, _inflate(deflated)))
    return opened


class _Shard:
    """Collects a shard's rows from its chunks: server/engine/shard/snapshot/FORMAT.md."""

    def __init__(self, number: int, backup_id: int) -> None:
        self._identity = number, backup_id
        self.rows: dict[tuple[int, bytes], bytes] = {}  # by table and key
        self.chunks = self.chain = self.bytes = self.index = self.term = 0
        self.complete = False

    def add(self, chunk: bytes) -> None:
        source = _Input(chunk)
        _require(source.fixed(4) == crc32c(chunk[4:]), "wrong checksum of a chunk")
        version, flags, pieces, *place = struct.unpack("<BBIIQQQ", source.take(34))
        _require(version == 1 and flags < 4, "unknown version or flag of a chunk")
        _require(place == [*self._identity, self.chunks, self.chain], "a chunk is out of place")
        _require(bool(flags & 1) == (self.chunks == 0), "a descriptor is out of place")
        if flags & 1:
            self.index, self.term = source.varint(), source.varint()
            source.fixed(8), source.varint(), source.sized()
        for _ in range(pieces):
            self._add_piece(source)
        self.complete = bool(flags & 2)
        if self.complete:
            size = sum(len(key) + len(value) for (_, key), value in self.rows.items())
            _require((source.varint(), source.varint()) == (len(self.rows), size), "wrong totals")
        _require(not source, "bytes follow a chunk")
        self.chunks += 1
        self.chain = _xxh3(chunk[4:])
        self.bytes += FRAME_HEAD_BYTES + len(chunk)

    def _add_piece(self, source: _Input) -> None:
        is_part, table = divmod(source.fixed(1), 128)
        row = table, source.sized()
        _, offset = (source.varint(), source.varint()) if is_part else (0, 0)
        last = next(reversed(self.rows), (-1, b""))
        _require((row == last and offset == len(self.rows[row])) if offset else row > last,
                 "a row is out of order")
        self.rows[row] = self.rows.get(row, b"") + source.sized()

    def bodies(self) -> Iterator[tuple[str, bytes]]:
        """Each job's queue and body, in the order of ids: server/engine/codec/FORMAT.md."""
        for (table, key), value in self.rows.items():
            if table != _JOB:
                continue
            job = _Input(value[4:])
            queue_id, _, size, digest = job.varint(), job.varint(), job.varint(), job.fixed(8)
            queue = self.rows[_META, key[:4] + b"\x04" + queue_id.to_bytes(8, "big")]
            name = _Input(queue[2:]).sized().decode()
            # Outbox entries and finished jobs are not in a user's queue.
            if queue[1] & 16 or name.startswith("<"):
                continue
            payload = self.rows[_PAYLOAD, key]
            _require((len(payload), _xxh3(payload)) == (size, digest), "wrong payload")
            yield name, _body_of(payload)


def _body_of(payload: bytes) -> bytes:
    source = _Input(payload)
    version, attributes = source.fixed(1), source.varint()
    _require(version in (1, 2), "unknown version of a payload")
    for _ in range(2 * attributes + 1):  # their names and values, and the dedup key
        source.sized()
    flags = source.fixed(1) if version == 2 else 0
    for _ in range((flags & 3).bit_count() + (attributes if flags & 4 else 0)):
        source.sized()
    return source.take(len(source))


@dataclasses.dataclass
class Backup:
    cluster_id: str
    digest: int  # as the trailer states it
    bodies: dict[str, list[bytes]]  # by queue


def read_backup(stream: bytes, keys: list[bytes]) -> Backup:
    """Raises Refused unless the backup passes all checks."""
    frames = unseal(stream, keys)
    kinds = [kind for kind, _ in frames]
    _require(TRAILER in kinds, "truncated")
    _require(kinds == [HEADER, *[CHUNK] * (len(kinds) - 2), TRAILER], "a frame is out of place")
    header, trailer = Message(frames[0][1]), Message(frames[-1][1])
    summaries = [Message(summary) for summary in trailer.repeated(3)]
    _require((trailer.number(1), len(summaries)) == (header.number(2), header.number(5)),
             "the trailer is another backup's")
    backup = Backup(header.text(3).decode(), sum(one.number(5) for one in summaries) % 2**64, {})
    chunks = [body for _, body in frames[1:-1]]
    for number, summary in enumerate(summaries):
        shard = _Shard(number, header.number(2))
        while not shard.complete:
            _require(chunks, "a shard is incomplete")
            shard.add(chunks.pop(0))
        _require([shard.index, shard.term, shard.bytes, shard.chain]
                 == [summary.number(field) for field in (1, 2, 3, 4)], "wrong summary of a shard")
        for queue, body in shard.bodies():
            backup.bodies.setdefault(queue, []).append(body)
    _require(not chunks, "a chunk is out of place")
    return backup
