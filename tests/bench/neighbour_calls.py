"""Unary gRPC calls in bulk, as plain HTTP/2 frames.

A gRPC library would take more CPU and memory for 100,000 open calls than the node under test.
"""

import socket
from collections.abc import Sequence

from tests.bench.measured import Failed
from tests.bench.neighbour_nodes import PATIENCE_S

# So many small messages fit into the flow-control window that a node opens at once.
CALLS_MAX = 500
DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4


def _short(data: bytes) -> bytes:
    assert len(data) < 127
    return bytes([len(data)]) + data


def field(number: int, data: bytes) -> bytes:
    """A protobuf field of bytes, text or a message, below 16 KiB."""
    high, low = divmod(len(data), 128)
    return bytes([number << 3 | 2, *([low | 128, high] if high else [low])]) + data


def seconds(count: int) -> bytes:
    """A protobuf Duration."""
    assert count < 128
    return bytes([1 << 3, count])


def _frame(kind: int, flags: int, stream: int, data: bytes) -> bytes:
    return len(data).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + data


class Calls:
    """Starts one call for each request, at most CALLS_MAX, on a new connection."""

    def __init__(self, address: str, method: str, requests: Sequence[bytes],
                 service: str = "holdfast.v1.Holdfast") -> None:
        host, port = address.split(":")
        self._socket = socket.create_connection((host, int(port)), PATIENCE_S)
        self._open = set(range(1, 2 * len(requests), 2))
        headers = {":method": "POST", ":scheme": "http", ":authority": address,
                   ":path": f"/{service}/{method}", "content-type": "application/grpc",
                   "te": "trailers"}
        block = b"".join(b"\0" + _short(name.encode()) + _short(value.encode())
                         for name, value in headers.items())
        self._socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(SETTINGS, 0, 0, b""))
        self._socket.recv(1, socket.MSG_PEEK)  # the server's settings
        frames = [_frame(SETTINGS, ACK, 0, b""), _frame(WINDOW_UPDATE, 0, 0, b"\1\0\0\0")]
        for stream, request in zip(sorted(self._open), requests, strict=True):
            frames += [_frame(HEADERS, END_HEADERS, stream, block),
                       _frame(DATA, END_STREAM, stream, len(request).to_bytes(5, "big") + request)]
        self._socket.sendall(b"".join(frames))

    def finish(self) -> int:
        """Waits for all calls, and returns how many succeeded."""
        answered = set()
        with self._socket, self._socket.makefile("rb") as replies:
            while self._open:
                if len(head := replies.read(9)) < 9:
                    raise Failed("the node has closed a connection")
                replies.read(int.from_bytes(head[:3], "big"))
                kind, flags, stream = head[3], head[4], int.from_bytes(head[5:], "big")
                if kind == DATA:
                    answered.add(stream)
                if kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM):
                    self._open.discard(stream)
        return len(answered)
