"""Takes a backup's stream apart, and puts it together with correct checksums, as a forger can."""

import dataclasses
import struct

HEAD_BYTES = 17
CHECKED_HEAD_BYTES = 9  # those before the checksums


def crc32c(data: bytes) -> int:
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def repaired(frame: bytes) -> bytes:
    """The frame with checksums that fit its other bytes."""
    body = frame[HEAD_BYTES:]
    head = frame[:CHECKED_HEAD_BYTES] + struct.pack("<I", crc32c(body))
    return head + struct.pack("<I", crc32c(head)) + body


@dataclasses.dataclass(frozen=True)
class Frame:
    """A frame's bytes as they are stored."""

    stored: bytes

    @property
    def kind(self) -> int:
        return self.stored[4]

    @property
    def body(self) -> bytes:
        return self.stored[HEAD_BYTES:]

    def with_body(self, body: bytes) -> "Frame":
        return Frame(repaired(self.stored[:5] + struct.pack("<I8x", len(body)) + body))


def split(stream: bytes) -> list[Frame]:
    frames = []
    begin = 0
    while begin < len(stream):
        end = begin + HEAD_BYTES + struct.unpack_from("<I", stream, begin + 5)[0]
        frames.append(Frame(stream[begin:end]))
        begin = end
    return frames


def join(frames: list[Frame]) -> bytes:
    return b"".join(frame.stored for frame in frames)
