"""The subscriber of the recorded push queues. Its address is in the recordings, so it is fixed."""

import contextlib
import http
from collections.abc import Iterator

from tests.harness import receiver

HOST, PORT = "127.81.2.1", 7482
URL = f"http://{HOST}:{PORT}"


class _HoldingHandler(receiver._Handler):
    """Its status 429 puts the subscriber on hold for an hour."""

    def send_response(self, code: int, message: str | None = None) -> None:
        super().send_response(code, message)
        if code == http.HTTPStatus.TOO_MANY_REQUESTS:
            self.send_header("Retry-After", "3600")


@contextlib.contextmanager
def receiving() -> Iterator[receiver.Receiver]:
    with receiver.receiving(HOST, PORT) as server:
        server.RequestHandlerClass = _HoldingHandler
        yield server
