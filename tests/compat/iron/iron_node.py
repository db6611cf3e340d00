"""Requests to a node's IronMQ API."""

import contextlib
import dataclasses
import email.message
import http.client
import json
import os
import sys
import unittest
from collections.abc import Mapping
from typing import Any

from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = os.path.abspath(sys.argv[1])
SETTINGS: dict[str, Any] = {"listen_http": "127.0.0.1:0", "shards": 2,
                            "push_allow": "only,127.0.0.1"}
ID_OFFSET = 10**18


def main() -> None:
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])


@dataclasses.dataclass
class Reply:
    status: int
    json: Any
    headers: email.message.Message

    @property
    def said(self) -> tuple[int, str]:
        return self.status, self.json["msg"]


class Api:
    """The queues of one project. Each request has a new connection."""

    def __init__(self, node: Node, token: str = "", project: str = "p") -> None:
        self.address = node.ports()["http"]
        self.prefix = f"/3/projects/{project}/queues"
        self.headers = {"Authorization": f"OAuth {token}"} if token else {}

    def begin(self, method: str, path: str, body: Any = None,
              headers: Mapping[str, str] | None = None) -> http.client.HTTPConnection:
        """Sends a request. A body that is not bytes goes as JSON."""
        connection = http.client.HTTPConnection(self.address, timeout=PATIENCE_S)
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        try:
            connection.request(method, self.prefix + path, data,
                               {"Content-Type": "application/json", **self.headers,
                                **(headers or {})})
        except OSError:
            connection.close()
            raise
        return connection

    def send(self, method: str, path: str, body: Any = None,
             headers: Mapping[str, str] | None = None) -> Reply:
        return finish(self.begin(method, path, body, headers))

    def ok(self, method: str, path: str, body: Any = None) -> Any:
        reply = self.send(method, path, body)
        assert reply.status in (200, 201), (method, path, reply.status, reply.json)
        return reply.json

    def create(self, queue: str, **settings: Any) -> Any:
        return self.ok("PUT", f"/{queue}", {"queue": settings})["queue"]

    def info(self, queue: str) -> Any:
        return self.ok("GET", f"/{queue}")["queue"]

    def post(self, queue: str, *bodies: str, **fields: Any) -> list[str]:
        messages = [{"body": body, **fields} for body in bodies]
        return list(self.ok("POST", f"/{queue}/messages", {"messages": messages})["ids"])

    def reserve(self, queue: str, **fields: Any) -> list[Any]:
        return list(self.ok("POST", f"/{queue}/reservations", fields)["messages"])

    def take(self, queue: str, **fields: Any) -> Any:
        """Waits for the queue and for a message, and reserves it."""
        def attempt() -> Any:
            reply = self.send("POST", f"/{queue}/reservations", {"wait": 30, **fields})
            return reply.json.get("messages")
        return wait_until(attempt)[0]

    def settle(self, queue: str, message: Any, verb: str = "", **fields: Any) -> Reply:
        """Deletes a reserved message, or with `verb` touches or releases it."""
        path = f"/{queue}/messages/{message['id']}" + (f"/{verb}" if verb else "")
        return self.send("POST" if verb else "DELETE", path,
                         {"reservation_id": message["reservation_id"], **fields})


def finish(connection: http.client.HTTPConnection) -> Reply:
    with contextlib.closing(connection):
        response = connection.getresponse()
        return Reply(response.status, json.loads(response.read()), response.headers)
