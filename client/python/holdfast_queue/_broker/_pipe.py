"""The connection between a worker and its helper: pickles, each after its length in 4 bytes."""

from __future__ import annotations

import pickle
import socket
import threading
from collections.abc import Iterator
from typing import Any

# These methods of Broker do not block. The helper runs them in order, and sends no response.
ONE_WAY = frozenset({"open_intake", "subscribe", "settle", "post"})
# The first element of what the helper sends, unless it is the number of a call.
NEWS, LOG = "news", "log"
_CHUNK_BYTES = 64 << 10


class Pipe:
    """Any thread may send. One thread receives."""

    def __init__(self, connection: socket.socket) -> None:
        connection.settimeout(None)  # The program may have set a default.
        self.socket = connection
        self._sending = threading.RLock()
        self._unsent = bytearray()  # A task's time limit can interrupt a send.

    def send(self, *message: Any) -> None:
        """Raises OSError if the other process has ended."""
        data = pickle.dumps(message, pickle.HIGHEST_PROTOCOL)
        with self._sending:
            self._unsent += len(data).to_bytes(4, "big") + data
            while self._unsent:
                sent = self.socket.send(self._unsent[:_CHUNK_BYTES])
                del self._unsent[:sent]

    def receive(self) -> Iterator[Any]:
        """Yields each message until the other process has ended."""
        buffer = bytearray()
        while True:
            try:
                data = self.socket.recv(_CHUNK_BYTES)
            except OSError:
                return
            if not data:
                return
            buffer += data
            while len(buffer) >= (end := 4 + int.from_bytes(buffer[:4], "big")):
                yield pickle.loads(buffer[4:end])
                del buffer[:end]
