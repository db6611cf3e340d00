"""Starts nodes with the binary that is the first argument, and talks to their HTTP port."""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable, Sequence
from typing import Any

HOLDFAST = os.path.abspath(sys.argv.pop(1))
PATIENCE_S = 90
JSON = {"Content-Type": "application/json"}


def wait_for(condition: Callable[[], Any]) -> Any:
    """Polls until the condition returns something true, and returns that."""
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"still false after {PATIENCE_S} s")
        time.sleep(0.05)
    return result


def read_response(connection: socket.socket) -> tuple[int, bytes]:
    with http.client.HTTPResponse(connection) as response:
        response.begin()
        return response.status, response.read()


class Node:
    """A node that runs until the end of the test.

    `settings` are the flags of `holdfast serve`; None leaves one out. `wrapper` is a command that
    executes the node.
    """

    def __init__(self, test: unittest.TestCase, wrapper: Sequence[str] = (),
                 **settings: Any) -> None:
        self._test = test
        folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))
        self.log = folder / "log"
        self._ports = folder / "data" / "ports.json"
        settings = {"data_dir": folder / "data", "shards": 2, "listen": "127.0.0.1:0",
                    "listen_http": "127.0.0.1:0", "listen_beanstalk": "none", **settings}
        self._command = [*wrapper, HOLDFAST, "serve"] + [
            f"--{name.replace('_', '-')}={value}"
            for name, value in settings.items() if value is not None]
        self.start()

    def start(self) -> None:
        self._ports.unlink(missing_ok=True)
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self._command, stderr=log)
        self._test.addCleanup(self.process.wait)
        self._test.addCleanup(self.process.kill)

    def stop(self) -> None:
        self.process.terminate()
        self._test.assertEqual(self.process.wait(PATIENCE_S), 0, self.log.read_text())

    def ports(self) -> dict[str, str]:
        def read() -> str:
            self._test.assertIsNone(self.process.poll(), self.log.read_text())
            return self._ports.read_text() if self._ports.exists() else ""
        return dict(json.loads(wait_for(read)))

    def send(self, data: bytes, protocol: str = "http") -> socket.socket:
        """Opens a connection and sends the bytes."""
        host, port = self.ports()[protocol].split(":")
        connection = socket.create_connection((host, int(port)), PATIENCE_S)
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

    def request(self, method: str, path: str, body: bytes | None = None,
                headers: dict[str, str] | None = None) -> tuple[int, str]:
        connection = http.client.HTTPConnection(self.ports()["http"], timeout=PATIENCE_S)
        with contextlib.closing(connection):
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def call(self, method: str, **fields: Any) -> Any:
        """Calls a method of the service Holdfast, which must succeed."""
        body = json.dumps(fields).encode()
        status, text = self.request("POST", f"/v1/Holdfast/{method}", body, JSON)
        self._test.assertEqual(status, 200, text)
        return json.loads(text)

    def await_ready(self) -> "Node":
        wait_for(lambda: self.request("GET", "/readyz")[0] == 200)
        return self

    def metrics(self) -> dict[str, float]:
        lines = self.request("GET", "/metrics")[1].splitlines()
        samples = [line.rsplit(" ", 1) for line in lines if not line.startswith("#")]
        values = {series: float(value) for series, value in samples}
        self._test.assertEqual(len(values), len(samples), "a series is repeated")
        return values

    def await_metric(self, series: str, value: float) -> None:
        wait_for(lambda: self.metrics().get(series) == value)

    def events(self, event: str) -> list[dict[str, Any]]:
        """Requires --log-format json, and fails on any line that is not JSON."""
        lines = map(json.loads, self.log.read_text().split("\n")[:-1])
        return [line for line in lines if line.get("event") == event]
