"""An HTTP/2 client that sends only what a test asks for, and records every frame."""

import base64
import collections
import dataclasses
import socket
import sys
import unittest
import urllib.parse
from collections.abc import Callable
from typing import Any

import hpack
from hyperframe import frame as frames

from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.ports import split_address

PATIENCE_S = 90
API = "/holdfast.v1.Holdfast/"
CHECK = "/grpc.health.v1.Health/Check"
WATCH = "/grpc.health.v1.Health/Watch"
MIB = 1 << 20
FRAME_BYTES = 16384
DEFAULT_WINDOW = 65535
# Status codes of gRPC.
OK, UNKNOWN, INVALID_ARGUMENT, DEADLINE_EXCEEDED, NOT_FOUND = 0, 2, 3, 4, 5
UNIMPLEMENTED, INTERNAL, UNAVAILABLE = 12, 13, 14
# Error codes of HTTP/2.
NO_ERROR, PROTOCOL_ERROR, FLOW_CONTROL_ERROR, CANCEL, CALM = 0, 1, 3, 8, 11


def prefix(size: int, flag: int = 0) -> bytes:
    return bytes([flag]) + size.to_bytes(4, "big")


def framed(message: Any, flag: int = 0) -> bytes:
    encoded: bytes = message if isinstance(message, bytes) else message.SerializeToString()
    return prefix(len(encoded), flag) + encoded


@dataclasses.dataclass
class Reply:
    """Everything that the server has sent on one stream."""

    kinds: list[str] = dataclasses.field(default_factory=list)
    fields: dict[str, str] = dataclasses.field(default_factory=dict)
    data: bytearray = dataclasses.field(default_factory=bytearray)
    credit: int = 0  # window updates, minus the data that the client has sent
    reset: int | None = None
    ended: bool = False

    @property
    def status(self) -> int:
        return int(self.fields["grpc-status"])

    @property
    def text(self) -> str:
        return urllib.parse.unquote(self.fields["grpc-message"])

    @property
    def reason(self) -> str:
        status = v1.Status.FromString(
            base64.b64decode(self.fields["grpc-status-details-bin"] + "=="))
        return str(v1.ErrorInfo.FromString(status.details[0].value).reason)

    @property
    def messages(self) -> list[bytes]:
        found, begin = [], 5
        while (end := begin + int.from_bytes(self.data[begin - 4:begin], "big")) <= len(self.data):
            found.append(bytes(self.data[begin:end]))
            begin = end + 5
        return found


class Wire:
    """One connection. `window` is how much the server may send on each stream."""

    def __init__(self, port: int, window: int = 64 * MIB) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies: dict[int, Reply] = collections.defaultdict(Reply)
        self.settings: dict[int, int] = {}
        self.goaways: list[Any] = []
        self.pings: list[Any] = []
        self.closed = False
        self._encoder, self._decoder = hpack.Encoder(), hpack.Decoder()
        self._last_stream = -1
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(frames.SettingsFrame(0, {frames.SettingsFrame.INITIAL_WINDOW_SIZE: window}),
                  frames.WindowUpdateFrame(0, 1 << 30))
        self.until(lambda: self.settings)
        self.send(frames.SettingsFrame(0, flags=["ACK"]))

    def send(self, *batch: Any) -> None:
        self.socket.sendall(b"".join(frame.serialize() for frame in batch))

    def headers(self, path: str, fields: dict[str, str] | None = None) -> Any:
        """The frame that opens the next stream."""
        self._last_stream += 2
        block = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "localhost",
                 "content-type": "application/grpc", "te": "trailers", **(fields or {})}
        return frames.HeadersFrame(self._last_stream, self._encoder.encode(block, huffman=False),
                                   flags=["END_HEADERS"])

    def room(self, stream: int) -> int:
        return min(self.settings[frames.SettingsFrame.INITIAL_WINDOW_SIZE]
                   + self.replies[stream].credit, DEFAULT_WINDOW + self.replies[0].credit)

    def write(self, stream: int, data: bytes) -> None:
        """Obeys flow control, and gives up when the server ends the stream."""
        rest, reply = memoryview(data), self.replies[stream]
        while rest:
            self.until(lambda: reply.ended or self.room(stream) > 0)
            if reply.ended:
                return
            size = min(len(rest), FRAME_BYTES, self.room(stream))
            self.send(frames.DataFrame(stream, bytes(rest[:size])))
            reply.credit -= size
            self.replies[0].credit -= size
            rest = rest[size:]

    def open(self, path: str, data: bytes = b"", fields: dict[str, str] | None = None) -> int:
        self.send(self.headers(path, fields))
        self.write(self._last_stream, data)
        return self._last_stream

    def call(self, path: str, data: bytes, fields: dict[str, str] | None = None) -> Reply:
        stream = self.open(path, data, fields)
        self.send(frames.DataFrame(stream, flags=["END_STREAM"]))
        return self.reply(stream)

    def reply(self, stream: int) -> Reply:
        self.until(lambda: self.replies[stream].ended)
        return self.replies[stream]

    def sync(self) -> None:
        """Returns when the server has seen all earlier frames. Fails if it no longer serves."""
        assert self.call(CHECK, framed(b"")).status == OK

    def until(self, condition: Callable[[], Any]) -> None:
        while not condition():
            assert not self.closed, f"the connection was closed: {self.goaways}"
            try:
                frame, size = frames.Frame.parse_frame_header(self._read(9))
                frame.parse_body(self._read(size))
                self._record(frame)
            except ConnectionError:
                self.closed = True

    def _read(self, size: int) -> memoryview:
        data = b""
        while len(data) < size:
            if not (piece := self.socket.recv(size - len(data))):
                raise ConnectionResetError
            data += piece
        return memoryview(data)

    def _record(self, frame: Any) -> None:
        reply = self.replies[frame.stream_id]
        reply.kinds.append(type(frame).__name__.removesuffix("Frame"))
        reply.ended |= "END_STREAM" in frame.flags
        match reply.kinds[-1]:
            case "Headers":
                reply.fields.update(self._decoder.decode(frame.data))
            case "Data":
                reply.data += frame.data
            case "RstStream":
                reply.reset, reply.ended = frame.error_code, True
            case "WindowUpdate":
                reply.credit += frame.window_increment
            case "Settings":
                self.settings.update(frame.settings)
            case "Ping":
                self.pings.append(frame)
            case "GoAway":
                self.goaways.append(frame)


class WireTest(unittest.TestCase):
    """Gives each class a node, and each test a queue and a connection."""

    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(Node(sys.argv[1], shards=2, max_body_bytes="16MiB"))

    def setUp(self) -> None:
        self.api = self.node.stubs[0]
        self.queue = self.id().rpartition(".")[2]
        self.wire = self.connect()

    def connect(self, window: int = 64 * MIB) -> Wire:
        wire = Wire(split_address(self.node.address)[1], window)
        self.addCleanup(wire.socket.close)
        return wire

    def job(self, body: bytes = b"x") -> Any:
        return v1.EnqueueRequest(queue=self.queue, jobs=[{"body": body}])

    def reserve(self) -> Any:
        return v1.ReserveRequest(queues=[self.queue], wait={"seconds": 600}, lease={"seconds": 600})

    def take(self) -> Any:
        return self.api.Reserve(self.reserve(), timeout=PATIENCE_S).jobs[0]


def main() -> None:
    """The first argument is the binary."""
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
