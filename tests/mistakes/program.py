"""A line that was typed on a machine, and what a client can learn from it if it is a server."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import socket
import ssl
from collections.abc import Iterator, Mapping
from typing import Any

from tests.harness.ports import split_address
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S
from tests.mistakes.machine import Machine

_SYNCS = "fsync,fdatasync,rename,renameat,renameat2"
_SENDS = "sendmsg"
_HANDSHAKE_SENDS = 3
_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _RESET, _SETTINGS = 0, 1, 3, 4
_END_STREAM, _END_HEADERS = 1, 4

# A moment in a command's work: system calls, and how many of them it has made.
Moment = tuple[str, int]


def is_server(line: str) -> bool:
    return line.startswith("holdfast serve") and not re.search("--check|--help", line)


class Program(Process):
    """With `is_traced`, strace counts its syncs and sends, and pauses it briefly after each."""

    def __init__(self, line: str, number: int, machine: Machine, folder: pathlib.Path,
                 env: Mapping[str, str], *, is_traced: bool) -> None:
        self.line, self.number, self._machine = line, number, machine
        calls = _SYNCS if is_server(line) else f"{_SYNCS},{_SENDS}"
        tracer = ["strace", "--daemonize", "--follow-forks", "--seccomp-bpf", "--signal=none",
                  f"--trace={calls}", f"--inject={calls}:delay_exit=10ms",
                  f"--output={folder}/trace"] if is_traced else []
        super().__init__([*tracer, *machine.shell(line)], folder=folder, env=env,
                         start_new_session=not line.startswith("holdfast "))

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def count(self, calls: str) -> int:
        trace = self.folder / "trace"
        text = trace.read_text(errors="replace") if trace.exists() else ""
        return len(re.findall(rf"(?m)^\d+ +({calls.replace(',', '|')})\(", text))

    def middle(self) -> Moment | None:
        """Half of its syncs so far, or else half of its messages. None: it has made neither."""
        if syncs := self.count(_SYNCS):
            return _SYNCS, (syncs + 1) // 2
        sends = self.count(_SENDS)
        return (_SENDS, min(sends, (sends + _HANDSHAKE_SENDS + 1) // 2)) if sends else None

    def file(self, name: str) -> Any:
        """A JSON file of the data directory that the server has locked, or None."""
        with contextlib.suppress(OSError):
            for descriptor in os.listdir(f"/proc/{self.pid}/fd") if self.running() else []:
                with contextlib.suppress(OSError):
                    folder, last = os.path.split(os.readlink(f"/proc/{self.pid}/fd/{descriptor}"))
                    if last == "LOCK":
                        return json.loads((self._machine.path(folder) / name).read_text())
        return None

    def ports(self) -> dict[str, str]:
        """Empty until the server has started. A killed server leaves its ports.json behind."""
        return dict(self.file("ports.json") or {}) if " serves gRPC on " in self.output() else {}

    def call(self, method: str, request: object, token: str = "", *,
             tls: bool = True) -> tuple[int, Any]:
        """Calls the HTTP API. Returns the status, or 0 without one, and the JSON of a success."""
        headers = {"Content-Type": "application/json"}
        headers |= {"Authorization": f"Bearer {token}"} if token else {}
        with self._visit("http", tls) as connection:
            if connection:
                client = http.client.HTTPConnection("localhost")
                client.sock = connection
                client.request("POST", f"/v1/{method}", json.dumps(request), headers)
                response = client.getresponse()
                return response.status, json.load(response) if response.status == 200 else None
        return 0, None

    def serves(self, port: str, token: str, *, tls: bool) -> bool:
        """Whether a port executes a read that needs a permission, but no quorum."""
        if port == "http":
            return self.call("Admin/ListReplicas", {}, token, tls=tls)[0] == 200
        with self._visit(port, tls) as connection:
            if connection and port == "grpc":
                return _has_grpc_response(connection, token)
            if connection:
                connection.sendall(b"stats\r\n")
                return connection.recv(100).startswith(b"OK ")
        return False

    @contextlib.contextmanager
    def _visit(self, port: str, tls: bool) -> Iterator[socket.socket | None]:
        """Yields None if the server rejects the connection. Ends the block if it closes it."""
        rejections = (ConnectionError, ssl.SSLError, http.client.HTTPException)
        with contextlib.ExitStack() as stack, contextlib.suppress(*rejections):
            connection = None
            with contextlib.suppress(KeyError, *rejections):
                address = split_address(self.ports()[port])
                plain = stack.enter_context(self._machine.connect(address, PATIENCE_S))
                connection = stack.enter_context(_secure(plain, port)) if tls else plain
            yield connection


def _secure(connection: socket.socket, port: str) -> ssl.SSLSocket:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if port == "grpc":
        context.set_alpn_protocols(["h2"])
    return context.wrap_socket(connection)


def _frame(kind: int, flags: int, payload: bytes, stream: int = 1) -> bytes:
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


def _has_grpc_response(connection: socket.socket, token: str) -> bool:
    """A gRPC library would retry until its timeout, and confuse a closed port with a slow one."""
    headers = {":method": "POST", ":scheme": "http", ":path": "/holdfast.v1.Admin/ListReplicas",
               ":authority": "localhost", "content-type": "application/grpc", "te": "trailers"}
    headers |= {"authorization": f"Bearer {token}"} if token else {}
    block = b"".join(b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode())
                     for name, value in headers.items())
    connection.sendall(_PREFACE + _frame(_SETTINGS, 0, b"", stream=0)
                       + _frame(_HEADERS, _END_HEADERS, block)
                       + _frame(_DATA, _END_STREAM, bytes(5)))
    with connection.makefile("rb") as reader:
        while len(head := reader.read(9)) == 9:
            kind, flags = head[3:5]
            if kind in (_DATA, _RESET) or (kind == _HEADERS and flags & _END_STREAM):
                return kind == _DATA
            reader.read(int.from_bytes(head[:3]))
    return False
