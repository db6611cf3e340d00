"""A node with an SQS port, and requests that no SDK would send."""

import contextlib
import dataclasses
import email.message
import http.client
import json
from collections.abc import Mapping
from typing import Any, Self

from tests.compat.sqs import sdk
from tests.harness import ports
from tests.harness.node import Node
from tests.harness.wait import PATIENCE_S


class SqsNode(Node):
    """Its SQS port stays the same after a restart. For a Cluster, pass it as `node_class`."""

    def start(self) -> Self:
        if "listen_sqs" not in self.settings:
            port = ports.reserve_port()
            self._cleanup.callback(ports.release_port, port)
            self.settings["listen_sqs"] = f"{ports.HOST}:{port}"
        return super().start()

    @property
    def sqs_address(self) -> str:
        return str(self.settings["listen_sqs"])

    @property
    def sqs_url(self) -> str:
        return f"{'https' if self.settings.get('tls_dir') else 'http'}://{self.sqs_address}"

    def sqs(self, protocol: str = sdk.JSON, **options: Any) -> Any:
        """A boto3 client, which close() closes. `options` are those of sdk.client()."""
        sqs = sdk.client(self.sqs_url, protocol, ca=self.client_env.get("HOLDFAST_CA"), **options)
        self._cleanup.callback(sqs.close)
        return sqs

    def begin(self, method: str, target: str, body: bytes | None = None,
              headers: Mapping[str, str] | None = None) -> http.client.HTTPConnection:
        """Sends a request with just these headers on a new connection, without TLS."""
        connection = http.client.HTTPConnection(self.sqs_address, timeout=PATIENCE_S)
        self._cleanup.callback(connection.close)
        connection.request(method, target, body, dict(headers or {}))
        return connection

    def begin_action(self, action: str, **parameters: Any) -> http.client.HTTPConnection:
        """Sends an anonymous request in the JSON protocol."""
        return self.begin("POST", "/", json.dumps(parameters).encode(), json_headers(action))


FORM_HEADERS = {"Authorization": "anonymous", "Content-Type": sdk.CONTENT_TYPES[sdk.QUERY]}


def json_headers(action: str) -> dict[str, str]:
    return {"Authorization": "anonymous", "Content-Type": sdk.CONTENT_TYPES[sdk.JSON],
            "X-Amz-Target": f"AmazonSQS.{action}"}


@dataclasses.dataclass
class Reply:
    status: int
    headers: email.message.Message
    body: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.body)


def finish(connection: http.client.HTTPConnection) -> Reply:
    with contextlib.closing(connection):
        response = connection.getresponse()
        return Reply(response.status, response.headers, response.read())
