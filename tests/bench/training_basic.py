"""The basic API's part of training.py. It speaks HTTP/2 itself, so that packaging needs no gRPC."""

import contextlib
import itertools
import socket
import struct
from collections.abc import Iterator

from tests.bench.measured import Failed

_DATA, _HEADERS, _RESET, _SETTINGS, _PING, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
_END_STREAM = _ACK = 1
_END_HEADERS = 4
_INITIAL_WINDOW_SIZE, _WINDOW_BYTES = 4, 1 << 30
_GRPC_PREFIX_BYTES = 5
_BODY = b"x" * 100
# Slots, jobs, and the jobs of one call. A call must fit into a frame of 16 KiB.
_LOADS = ((1, 500, 1), (64, 12_800, 1), (64, 25_600, 100))


def _text(number: int, value: bytes) -> bytes:
    """A protobuf field of less than 128 bytes."""
    return bytes([number << 3 | 2, len(value)]) + value


def _texts(message: bytes, number: int) -> Iterator[bytes]:
    """The values of a field, in a message that has only varints and texts."""
    at = 0

    def varint() -> int:
        nonlocal at
        value = 0
        for shift in itertools.count(0, 7):
            value |= (message[at] & 127) << shift
            at += 1
            if message[at - 1] < 128:
                break
        return value

    while at < len(message):
        tag, size = varint(), varint()
        if tag & 7 == 2:
            if tag >> 3 == number:
                yield message[at:at + size]
            at += size


class _Connection:
    """Reads no headers: a call has succeeded if it has a response. No load fills the windows."""

    def __init__(self, address: str) -> None:
        host, _, port = address.rpartition(":")
        self._socket = socket.create_connection((host, int(port)), 60)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._input = self._socket.makefile("rb")
        self._output = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        self._streams = itertools.count(1, 2)
        self._received: dict[int, bytes] = {}
        self._ended: set[int] = set()
        self._frame(_SETTINGS, 0, 0, struct.pack(">HI", _INITIAL_WINDOW_SIZE, _WINDOW_BYTES))
        self._frame(_WINDOW_UPDATE, 0, 0, struct.pack(">I", _WINDOW_BYTES))

    def close(self) -> None:
        self._input.close()
        self._socket.close()

    def start(self, method: str, request: bytes) -> int:
        stream = next(self._streams)
        headers = {":method": "POST", ":scheme": "http", ":authority": "node",
                   ":path": f"/holdfast.basic.v1.JobQueue/{method}",
                   "content-type": "application/grpc", "te": "trailers"}
        if method != "Reserve":
            headers["grpc-timeout"] = "60S"
        self._frame(_HEADERS, _END_HEADERS, stream, "".join(
            f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in headers.items()
        ).encode())
        self._frame(_DATA, _END_STREAM, stream,
                    len(request).to_bytes(_GRPC_PREFIX_BYTES, "big") + request)
        self._received[stream] = b""
        return stream

    def read(self, stream: int) -> bytes:
        """Waits for the call's next response."""
        while True:
            data = self._received[stream]
            end = _GRPC_PREFIX_BYTES + int.from_bytes(data[:_GRPC_PREFIX_BYTES], "big")
            if len(data) >= end:
                self._received[stream] = data[end:]
                return data[_GRPC_PREFIX_BYTES:end]
            if stream in self._ended:
                raise Failed("a call of the basic API has failed")
            self._receive()

    def call_all(self, method: str, requests: list[bytes]) -> None:
        for stream in [self.start(method, request) for request in requests]:
            self.read(stream)

    def _frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self._output += struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload

    def _receive(self) -> None:
        if self._output:
            self._socket.sendall(self._output)
            self._output = b""
        if not (head := self._input.read(9)):
            raise Failed("the node has closed a connection of the basic API")
        size_and_kind, flags, stream = struct.unpack(">IBI", head)
        kind, payload = size_and_kind & 255, self._input.read(size_and_kind >> 8)
        if kind == _DATA:
            self._received[stream] += payload
        elif kind == _RESET or (kind == _HEADERS and flags & _END_STREAM):
            self._ended.add(stream)
        elif kind in (_SETTINGS, _PING) and not flags & _ACK:
            self._frame(kind, _ACK, 0, payload if kind == _PING else b"")


def _load(links: list[_Connection], slots: int, jobs: int, batch: int) -> None:
    """The calls go to the nodes in turn, as with gRPC's round_robin."""
    queue, job = _text(1, f"basic-{slots}-{batch}".encode()), _text(2, _BODY)
    reserve = links[0].start("Reserve", queue + bytes([2 << 3, slots]))
    turns, keys = itertools.cycle(links), itertools.count()
    round_jobs = slots if batch == 1 else batch
    for number in range(jobs // round_jobs):
        # Every other round has dedup keys.
        some = [job + _text(7, b"%d" % next(keys)) * (number % 2) for _ in range(round_jobs)]
        if batch == 1:
            next(turns).call_all("Enqueue", [queue + each for each in some])
        else:
            next(turns).call_all("EnqueueMany", [queue + b"".join(_text(2, each) for each in some)])
        left = round_jobs
        while left > 0:
            leases = [lease for each in _texts(links[0].read(reserve), 1)
                      for lease in _texts(each, 6)]
            next(turns).call_all("Delete", [_text(1, lease) for lease in leases])
            left -= len(leases)


def train_basic(addresses: list[str]) -> None:
    for load in _LOADS:
        with contextlib.ExitStack() as stack:
            _load([stack.enter_context(contextlib.closing(_Connection(address)))
                   for address in addresses], *load)
