"""The subscriber of the recorded push queues. Its address is in the recordings, so it is fixed."""

import contextlib
import dataclasses
import email.message
import http.server
import threading
from collections.abc import Iterator
from typing import Any

from tests.harness.wait import PATIENCE_S, wait_until

HOST, PORT = "127.81.2.1", 7482
URL = f"http://{HOST}:{PORT}"


@dataclasses.dataclass
class Push:
    path: str
    headers: email.message.Message
    body: str


class Receiver(http.server.ThreadingHTTPServer):
    """Responds to a POST to /STATUS/NAME with that status, and to /hang/NAME not at all.

    After recover(), every request gets 200.
    """

    def __init__(self) -> None:
        super().__init__((HOST, PORT), _Handler)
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
        text = b"said the receiver"
        with contextlib.suppress(OSError):  # The node has ended.
            self.send_response(200 if self.server.recovered.is_set() else int(status))
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

    def log_message(self, *_: Any) -> None:
        pass


@contextlib.contextmanager
def receiving() -> Iterator[Receiver]:
    with Receiver() as receiver:
        threading.Thread(target=receiver.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield receiver
        finally:
            receiver.recover()
            receiver.shutdown()
