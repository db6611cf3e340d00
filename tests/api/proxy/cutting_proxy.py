"""An HTTP/2 relay on loopback that cuts streams, as a proxy with a limit on request bodies does."""

import contextlib
import socket
import struct
import threading
from collections.abc import Callable

_DATA, _HEADERS, _RST_STREAM, _GOAWAY, _WINDOW_UPDATE = 0, 1, 3, 7, 8
_CANCEL = 8
_END_STREAM, _END_HEADERS = 1, 4
_PREFACE_BYTES = 24

# Given a stream's id, returns the frames that the client gets when the stream is cut.
Cut = Callable[[int], bytes]


def _frame(kind: int, stream: int, body: bytes, flags: int = 0) -> bytes:
    return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body


def reset(code: int) -> Cut:
    return lambda stream: _frame(_RST_STREAM, stream, struct.pack(">I", code))


def goaway(code: int) -> Cut:
    return lambda stream: _frame(_GOAWAY, 0, struct.pack(">II", stream, code))


def http_status(status: int) -> Cut:
    # A literal :status that is not indexed, so the client's header table stays the server's.
    header = b"\x08\x03%d" % status
    return lambda stream: (_frame(_HEADERS, stream, header, _END_STREAM | _END_HEADERS)
                           + reset(0)(stream))


def web_page(stream: int) -> bytes:
    """A complete response with the status 200. It leaves the request open."""
    return (_frame(_HEADERS, stream, b"\x88", _END_HEADERS)
            + _frame(_DATA, stream, b"<html>Back soon</html>", _END_STREAM))


class CuttingProxy:
    """Cuts each stream that sends more than `bytes_max`. With `every`, only each so manyth."""

    def __init__(self, server: str, cut: Cut, bytes_max: int = 1 << 20, every: int = 1) -> None:
        host, _, port = server.rpartition(":")
        self._server = (host, int(port))
        self._cut, self._bytes_max, self._every = cut, bytes_max, every
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._too_long = 0
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self.cuts = 0
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                threading.Thread(target=self._relay, args=(client,), daemon=True).start()

    def _relay(self, client: socket.socket) -> None:
        lock = threading.Lock()

        def answer(frames: bytes) -> None:
            with lock:
                client.sendall(frames)

        def relay_answers() -> None:
            with contextlib.suppress(OSError), server.makefile("rb") as source:
                while len(head := source.read(9)) == 9:
                    answer(head + source.read(int.from_bytes(head[:3], "big")))

        with contextlib.suppress(OSError), client, socket.create_connection(self._server) as server:
            for side in (client, server):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=relay_answers, daemon=True).start()
            try:
                self._relay_requests(client, server, answer)
            finally:
                server.shutdown(socket.SHUT_RDWR)

    def _relay_requests(self, client: socket.socket, server: socket.socket,
                        answer: Callable[[bytes], None]) -> None:
        sent: dict[int, int] = {}
        is_cut: dict[int, bool] = {}  # of the streams that are over the limit
        with client.makefile("rb") as source:
            server.sendall(source.read(_PREFACE_BYTES))
            while len(head := source.read(9)) == 9:
                body = source.read(int.from_bytes(head[:3], "big"))
                stream = int.from_bytes(head[5:], "big")
                is_data = head[3] == _DATA
                sent[stream] = sent.get(stream, 0) + (len(body) if is_data else 0)
                if sent[stream] > self._bytes_max and stream not in is_cut:
                    is_cut[stream] = self._too_long % self._every == 0
                    self._too_long += 1
                    if is_cut[stream]:
                        self.cuts += 1
                        server.sendall(reset(_CANCEL)(stream))
                        answer(frames := self._cut(stream))
                        if frames[3] == _GOAWAY:
                            return
                if not (is_data and is_cut.get(stream)):
                    server.sendall(head + body)
                elif body:
                    answer(_frame(_WINDOW_UPDATE, 0, struct.pack(">I", len(body))))
