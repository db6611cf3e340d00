"""A proxy that responds by itself, in all the ways that real ones do."""

from __future__ import annotations

import contextlib
import socket
import socketserver
import threading
from typing import Any, Callable

import h2.config
import h2.connection
import h2.events
import h2.exceptions

Reply = Callable[[Any, int], None]  # gets the HTTP/2 connection and a stream's id
_GRPC = [(":status", "200"), ("content-type", "application/grpc")]


def page(status: int, body: bytes = b"") -> Reply:
    def reply(http: Any, stream: int) -> None:
        headers = [(":status", str(status)), ("content-type", "text/html")]
        http.send_headers(stream, headers, end_stream=not body)
        if body:
            http.send_data(stream, body, end_stream=True)

    return reply


def bare(code: int, message: str = "", *more: tuple[str, str]) -> Reply:
    """Well-formed gRPC, like Envoy's local replies."""
    headers = [*_GRPC, ("grpc-status", str(code)), ("grpc-message", message), *more]
    return lambda http, stream: http.send_headers(stream, headers, end_stream=True)


def reset(code: int) -> Reply:
    return lambda http, stream: http.reset_stream(stream, code)


def no_status(http: Any, stream: int) -> None:
    http.send_headers(stream, _GRPC, end_stream=True)


class Impostor(socketserver.ThreadingTCPServer):
    """A connection keeps the `reply` that was set when it began.

    Bytes are sent as they are. With None, the connection leads to the node.
    """

    daemon_threads = True

    def __init__(self, reply: Reply | bytes | None, node: str = "") -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.endpoint = f"127.0.0.1:{self.server_address[1]}"
        self.reply = reply
        self.paths: list[str] = []  # of the calls that got a reply
        self._node = node
        self._connections: list[socket.socket] = []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def cut(self) -> None:
        connections, self._connections = self._connections, []
        for connection in connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.shutdown()
        self.server_close()
        self.cut()

    def finish_request(self, request: Any, client_address: Any) -> None:
        self._connections.append(request)
        with contextlib.suppress(OSError, h2.exceptions.H2Error):
            if (reply := self.reply) is None:
                self._forward(request)
            elif isinstance(reply, bytes):
                while request.recv(65536):
                    request.sendall(reply)
            else:
                self._respond(request, reply)

    def _respond(self, client: socket.socket, reply: Reply) -> None:
        config = h2.config.H2Configuration(client_side=False, header_encoding="ascii")
        http = h2.connection.H2Connection(config)
        http.initiate_connection()
        while data := client.recv(65536):
            for event in http.receive_data(data):
                if isinstance(event, h2.events.RequestReceived):
                    self.paths.append(dict(event.headers)[":path"].rpartition("/")[2])
                    reply(http, event.stream_id)
            client.sendall(http.data_to_send())

    def _forward(self, client: socket.socket) -> None:
        host, _, port = self._node.rpartition(":")
        with socket.create_connection((host, int(port))) as node:
            threading.Thread(target=_copy, args=(node, client), daemon=True).start()
            _copy(client, node)


def _copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
        target.shutdown(socket.SHUT_RDWR)
