"""A proxy that loses an answer, so that an SDK retries a call that has succeeded."""

import contextlib
import http.server
import threading
from collections.abc import Callable, Iterator
from typing import Any

from tests.compat.sqs import sdk
from tests.compat.sqs.sqs_node import Reply, SqsNode, finish
from tests.harness.ports import HOST


class LossyProxy(http.server.HTTPServer):
    """`sqs` calls `node` through the proxy. Before the first answer, the proxy calls `meanwhile`
    and hangs up. `lost` is that answer."""

    def __init__(self, node: SqsNode, protocol: str, attempts: int) -> None:
        super().__init__((HOST, 0), _Handler)
        self.node = node
        self.lost: Reply | None = None
        self.meanwhile: Callable[[], object] = lambda: None
        self.sqs = sdk.client(f"http://{HOST}:{self.server_port}", protocol, attempts=attempts)


class _Handler(http.server.BaseHTTPRequestHandler):
    server: LossyProxy

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        reply = finish(self.server.node.begin("POST", self.path, body, dict(self.headers)))
        if self.server.lost is None and reply.status == 200:
            self.server.meanwhile()
            self.server.lost = reply
            return
        self.send_response_only(reply.status)
        for name, value in reply.headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply.body)

    def log_message(self, *_: Any) -> None:
        pass


@contextlib.contextmanager
def losing_an_answer(node: SqsNode, protocol: str, attempts: int = 8) -> Iterator[LossyProxy]:
    with LossyProxy(node, protocol, attempts) as proxy, contextlib.closing(proxy.sqs):
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
