"""A subscriber of push queues, whose URLs choose its responses."""

import contextlib
import dataclasses
import email.message
import http.server
import json
import threading
from collections.abc import Iterator
from typing import Any

from tests.harness.wait import PATIENCE_S, wait_until


@dataclasses.dataclass
class Push:
    path: str
    headers: email.message.Message
    body: str


class Receiver(http.server.ThreadingHTTPServer):
    """Responds to a POST to /STATUS/NAME with that status, and to /hang/NAME not at all.

    After recover(), every POST gets 200. A GET lists the headers of the pushes to its path.
    """

    def __init__(self, host: str, port: int) -> None:
        super().__init__((host, port), _Handler)
        self.url = f"http://{host}:{self.server_address[1]}"
        self.pushes: list[Push] = []
        self.recovered = threading.Event()

    def recover(self) -> None:
        self.recovered.set()

    def at(self, path: str) -> list[Push]:
        return [push for push in self.pushes if push.path == path]

    def first(self, path: str) -> Push:
        return wait_until(lambda: self.at(path), f"a push to {path}")[0]


class _Handler(http.server.BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.pushes.append(Push(self.path, self.headers, body))
        status = self.path.split("/")[1]
        if status == "hang":
            self.server.recovered.wait(10 * PATIENCE_S)
        self._respond(200 if self.server.recovered.is_set() else int(status), b"said the receiver")

    def do_GET(self) -> None:
        headers = [{name.lower(): value for name, value in push.headers.items()}
                   for push in self.server.at(self.path)]
        self._respond(200, json.dumps(headers).encode())

    def _respond(self, status: int, body: bytes) -> None:
        with contextlib.suppress(OSError):  # The node has ended.
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


@contextlib.contextmanager
def receiving(host: str = "127.0.0.1", port: int = 0) -> Iterator[Receiver]:
    with Receiver(host, port) as receiver:
        threading.Thread(target=receiver.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield receiver
        finally:
            receiver.recover()
            receiver.shutdown()
