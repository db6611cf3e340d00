"""Clients that stop sending or reading cannot make a node buffer without a limit.

    client_buffers_test.py HOLDFAST
"""

import socket
import struct
import sys
import unittest
from typing import BinaryIO

from tests.harness.node import Node
from tests.harness.ports import ANY_PORT, split_address
from tests.harness.wait import PATIENCE_S

HOLDFAST = sys.argv.pop(1)
MIB = 1 << 20
BODY = 16 * MIB
PUT = b"put 0 0 60 %d\r\n" % BODY
# Frame types of HTTP/2 (RFC 9113).
DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8


class EndlessCall:
    """A gRPC call whose message never ends. No gRPC library sends one, so this speaks HTTP/2."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self._initial_window = 65535
        self._windows = [65535, 65535]  # of the connection and of stream 1
        headers = {b":method": b"POST", b":scheme": b"http", b":authority": b"localhost",
                   b":path": b"/holdfast.v1.Holdfast/Enqueue", b"te": b"trailers",
                   b"content-type": b"application/grpc"}
        stream.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self._frame(SETTINGS, 0, 0, b"")
        self._frame(HEADERS, 4, 1, b"".join(bytes([0, len(name), *name, len(value), *value])
                                            for name, value in headers.items()))
        self.send(struct.pack(">BI", 0, BODY))

    def send(self, data: bytes) -> None:
        """Raises ConnectionError once the server has cancelled the call."""
        while data:
            size = min(len(data), *self._windows)
            if size <= 0:
                self._receive()
                continue
            self._frame(DATA, 0, 1, data[:size])
            self._windows = [window - size for window in self._windows]
            data = data[size:]

    def _frame(self, kind: int, flags: int, number: int, payload: bytes) -> None:
        self._stream.write(len(payload).to_bytes(3, "big") +
                           struct.pack(">BBI", kind, flags, number) + payload)
        self._stream.flush()

    def _receive(self) -> None:
        head = self._stream.read(9)
        if len(head) < 9 or head[3] in (HEADERS, RST_STREAM):
            raise ConnectionError("the call has ended")
        kind, flags, number = struct.unpack(">BBI", head[3:])
        payload = self._stream.read(int.from_bytes(head[:3], "big"))
        if kind == WINDOW_UPDATE:
            self._windows[number] += int.from_bytes(payload, "big")
        elif kind == PING and not flags:
            self._frame(PING, 1, 0, payload)
        elif kind == SETTINGS and not flags:
            window = dict(struct.iter_unpack(">HI", payload)).get(4, self._initial_window)
            self._windows[1] += window - self._initial_window
            self._initial_window = window
            self._frame(SETTINGS, 1, 0, b"")


def ask(stream: BinaryIO, request: bytes) -> bytes:
    stream.write(request)
    stream.flush()
    return stream.readline()


class ClientBuffers(unittest.TestCase):
    def serve(self, *flags: str) -> None:
        self.node = self.enterContext(Node(HOLDFAST, *flags, listen_beanstalk=ANY_PORT,
                                           max_body_bytes=BODY, max_in_flight_bytes=2 * BODY))
        self.beanstalk = self.node.ports()["beanstalk"]

    def connect(self, address: str) -> BinaryIO:
        with socket.create_connection(split_address(address), PATIENCE_S) as connection:
            return connection.makefile("rwb")

    def test_a_body_without_room_is_refused_and_its_connection_goes_on(self) -> None:
        self.serve()
        clients = [self.connect(self.beanstalk) for _ in range(6)]
        for client in clients:
            client.write(PUT + bytes(BODY - 1))
            client.flush()
        self.assertRegex(ask(self.connect(self.beanstalk), b"put 0 0 60 1\r\nx\r\n"), b"INSERTED")
        words = [ask(client, b"x\r\n").split()[0] for client in clients]
        self.assertEqual(set(words), {b"INSERTED", b"OUT_OF_MEMORY"})
        refused = clients[words.index(b"OUT_OF_MEMORY")]
        self.assertRegex(ask(refused, PUT + bytes(BODY) + b"\r\n"), b"INSERTED")

    def test_clients_that_do_not_read_are_disconnected_beyond_the_limit(self) -> None:
        self.serve()
        clients = [self.connect(self.beanstalk) for _ in range(6)]
        ask(clients[0], PUT + bytes(BODY) + b"\r\n")
        for client in clients:
            self.assertRegex(ask(client, b"peek-ready\r\n"), b"FOUND")
        self.node.wait_until(lambda: "does not read its replies" in self.node.log.read_text())
        self.assertEqual({len(client.read(BODY)) == BODY for client in clients}, {True, False})

    def test_the_flag_of_the_removed_grpc_server_only_warns(self) -> None:
        self.serve("--grpc-server=library")
        self.node.wait_until(lambda: "library has no effect" in self.node.log.read_text())
        self.node.cli("enqueue", "mail", "x")

    def test_grpc_ends_calls_beyond_its_quota(self) -> None:
        """Each message has a legal size and stays incomplete, so only the quota can end a call."""
        self.serve()
        calls = [EndlessCall(self.connect(self.node.address)) for _ in range(40)]
        piece = bytes(16384)
        sent = 0
        with self.assertRaises(ConnectionError):
            while sent < 600 * MIB:
                for call in calls:
                    call.send(piece)
                    sent += len(piece)
        self.assertGreater(sent, 64 * MIB, "the largest body must fit")
        calls.clear()
        self.node.cli("enqueue", "mail", "x")


if __name__ == "__main__":
    unittest.main()
