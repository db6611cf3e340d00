"""A node with an SQS port and access keys, and requests that botocore signs."""

import http.client
import os
import pathlib
import re
import ssl
import sys
import time
from collections.abc import Callable
from typing import Any, Self

from tests.compat.sqs.sqs_node import Reply, SqsNode, finish
from tests.harness.wait import PATIENCE_S

HOLDFAST = os.path.abspath(sys.argv.pop(1))
KEY = bytes(range(112, 144))
Keys = tuple[str, str]


def key_file(path: pathlib.Path, key: bytes = KEY) -> pathlib.Path:
    path.write_text(key.hex() + "\n")
    return path


def outcome(action: Callable[..., Any], **parameters: Any) -> str:
    """Calls a method of boto3. Returns OK, or the last part of the error's code."""
    from botocore.exceptions import ClientError
    try:
        action(**parameters)
    except ClientError as error:
        return str(error.response["Error"]["Code"]).rpartition(".")[2]
    return "OK"


def code_of(reply: Reply) -> str:
    """The same for a response in XML."""
    return "OK" if reply.status == 200 else str(re.findall(r"(\w+)</Code>", reply.body.decode())[0])


class KeyedNode(SqsNode):
    def with_admin(self) -> Self:
        created = self.ask("token", "create", "admin", "--data-dir", self.data)
        self.client_env["HOLDFAST_TOKEN"] = created["secret"]
        return self

    def keys(self, name: str, allow: str, *flags: str) -> Keys:
        text = self.cli("token", "create", name, "--sqs", "--allow", allow, *flags).stdout
        found = re.fullmatch(r"AWS_ACCESS_KEY_ID=(HF\w{18})\nAWS_SECRET_ACCESS_KEY=(\w{64})\n",
                             text)
        assert found, text
        return found[1], found[2]

    def connect(self, port: str = "sqs") -> http.client.HTTPConnection:
        address = self.ports()[port]
        connection = http.client.HTTPConnection(address, timeout=PATIENCE_S)
        if ca := self.client_env.get("HOLDFAST_CA"):
            connection = http.client.HTTPSConnection(address, timeout=PATIENCE_S,
                                                     context=ssl.create_default_context(cafile=ca))
        self._cleanup.callback(connection.close)
        return connection

    def get(self, target: str, headers: dict[str, str] | None = None, port: str = "sqs") -> Reply:
        connection = self.connect(port)
        connection.request("GET", target, headers=headers or {})
        return finish(connection)

    def metric(self, series: str) -> float:
        bearer = {"Authorization": "Bearer " + self.client_env["HOLDFAST_TOKEN"]}
        text = self.get("/metrics", bearer, "http").body.decode()
        return sum(map(float, re.findall(rf"\n{re.escape(series)} (\S+)", text)))

    def sign(self, keys: Keys, target: str, *, age_s: int = 0, expires_s: int = 0,
             region: str = "us-east-1", service: str = "sqs") -> tuple[str, dict[str, str]]:
        """The target and headers of a GET. With `expires_s`, it is a presigned URL."""
        from botocore import auth, awsrequest, credentials
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time() - age_s))

        class FixedTime(dict[str, str]):
            def __setitem__(self, name: str, value: str) -> None:
                super().__setitem__(name, stamp if name == "timestamp" else value)

        request = awsrequest.AWSRequest("GET", self.sqs_url + target)
        request.context = FixedTime()
        scope = credentials.Credentials(*keys), service, region
        signer = auth.SigV4QueryAuth(*scope, expires_s) if expires_s else auth.SigV4Auth(*scope)
        signer.add_auth(request)
        return request.url.removeprefix(self.sqs_url), dict(request.headers)
