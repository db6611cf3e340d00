"""Starts nodes with the binary that is the first argument, and talks to their HTTP port."""

import http.client
import json
import os
import socket
import sys
import unittest
from collections.abc import Sequence
from typing import Any, Self

from tests.harness import node as harness
from tests.harness.ports import ANY_PORT, split_address
from tests.harness.wait import PATIENCE_S

HOLDFAST = os.path.abspath(sys.argv.pop(1))
JSON = {"Content-Type": "application/json"}


def read_response(connection: socket.socket) -> tuple[int, bytes]:
    with http.client.HTTPResponse(connection) as response:
        response.begin()
        return response.status, response.read()


class Node(harness.Node):
    """A node with an HTTP port and two shards, which runs until the end of the test."""

    def __init__(self, test: unittest.TestCase, prefix: Sequence[str] = (),
                 **settings: Any) -> None:
        self._test = test
        super().__init__(HOLDFAST, prefix=prefix,
                         **{"shards": 2, "listen_http": ANY_PORT, **settings})
        test.addCleanup(self.close)

    def send(self, data: bytes, protocol: str = "http") -> socket.socket:
        """Opens a connection and sends the bytes."""
        connection = socket.create_connection(split_address(self.ports()[protocol]), PATIENCE_S)
        self._test.addCleanup(connection.close)
        connection.sendall(data)
        return connection

    def begin_reserve(self, queue: str) -> socket.socket:
        """Returns once the reserve waits. The queue must exist."""
        body = json.dumps({"queues": [queue], "wait": "600s"}).encode()
        connection = self.send(b"POST /v1/Holdfast/Reserve HTTP/1.0\r\nContent-Length: %d\r\n"
                               b"Content-Type: application/json\r\n\r\n%s" % (len(body), body))
        self.await_metric(f'holdfast_queue_waiting_workers{{queue="{queue}"}}', 1)
        return connection

    def call(self, method: str, **fields: Any) -> Any:
        """Calls a method of the service Holdfast, which must succeed."""
        body = json.dumps(fields).encode()
        status, text = self.request("POST", f"/v1/Holdfast/{method}", body, JSON)
        self._test.assertEqual(status, 200, text)
        return json.loads(text)

    def wait_ready(self, timeout_s: float = PATIENCE_S) -> Self:
        self.wait_until(lambda: self.request("GET", "/readyz")[0] == 200, timeout_s=timeout_s)
        return self

    def metrics(self) -> dict[str, float]:
        lines = self.request("GET", "/metrics")[1].splitlines()
        samples = [line.rsplit(" ", 1) for line in lines if not line.startswith("#")]
        values = {series: float(value) for series, value in samples}
        self._test.assertEqual(len(values), len(samples), "a series is repeated")
        return values

    def await_metric(self, series: str, value: float) -> None:
        self.wait_until(lambda: self.metrics().get(series) == value)

    def events(self, event: str) -> list[dict[str, Any]]:
        """Requires --log-format json, and fails on any line that is not JSON."""
        lines = map(json.loads, self.log.read_text().split("\n")[:-1])
        return [line for line in lines if line.get("event") == event]
