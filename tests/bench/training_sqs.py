"""The SQS part of training.py. It signs its own requests, so that packaging needs no SDK."""

import concurrent.futures
import contextlib
import hashlib
import hmac
import http.client
import json
import pathlib
import re
import secrets
import time
import urllib.parse
import uuid
from typing import Any

from tests.bench.measured import Failed, Node
from tests.harness.ports import ANY_PORT

BODY = "x" * 100
ATTRIBUTES = {"kind": {"DataType": "String", "StringValue": "mail"}}
CONNECTIONS = 8
ROUNDS = 250


class _Client(http.client.HTTPConnection):
    def __init__(self, address: str, created_token: Any) -> None:
        super().__init__(address, timeout=60)
        self._key_id = created_token["sqs_access_key_id"]
        self._secret = created_token["sqs_secret_access_key"]

    def call(self, action: str, **request: object) -> Any:
        headers = {"content-type": "application/x-amz-json-1.0",
                   "x-amz-target": f"AmazonSQS.{action}"}
        answer = json.loads(self._post(json.dumps(request), headers) or "{}")
        if answer.get("Failed"):
            raise Failed(f"{action} answered {answer}")
        return answer

    def query(self, action: str, **request: str) -> str:
        return self._post(urllib.parse.urlencode({"Action": action, **request}),
                          {"content-type": "application/x-www-form-urlencoded"})

    def _post(self, body: str, headers: dict[str, str]) -> str:
        date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = headers | {"host": f"{self.host}:{self.port}", "x-amz-date": date,
                             "amz-sdk-invocation-id": str(uuid.uuid4())}
        names, scope = ";".join(sorted(headers)), f"{date[:8]}/us-east-1/sqs/aws4_request"
        lines = "".join(f"{name}:{value}\n" for name, value in sorted(headers.items()))
        digest = _sha256(f"POST\n/\n\n{lines}\n{names}\n{_sha256(body)}")
        key = f"AWS4{self._secret}".encode()
        for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{date}\n{scope}\n{digest}"):
            key = hmac.digest(key, part.encode(), "sha256")
        headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self._key_id}/{scope}, "
                                    f"SignedHeaders={names}, Signature={key.hex()}")
        self.request("POST", "/", body.encode(), headers)
        response = self.getresponse()
        if response.status != http.HTTPStatus.OK:
            raise Failed(f"the SQS port answered {response.read()!r}")
        return response.read().decode()


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def _single(client: _Client, url: str) -> None:
    client.call("SendMessage", QueueUrl=url, MessageBody=BODY)
    (message,) = client.call("ReceiveMessage", QueueUrl=url)["Messages"]
    client.call("DeleteMessage", QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])


def _batch(client: _Client, url: str, extras: list[dict[str, Any]], **receive: object) -> None:
    client.call("SendMessageBatch", QueueUrl=url, Entries=[
        {"Id": str(i), "MessageBody": BODY, **extra} for i, extra in enumerate(extras)])
    answer = client.call("ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=10, **receive)
    client.call("DeleteMessageBatch", QueueUrl=url, Entries=[
        {"Id": str(i), "ReceiptHandle": message["ReceiptHandle"]}
        for i, message in enumerate(answer["Messages"])])


def _query(client: _Client, url: str) -> None:
    client.query("SendMessage", QueueUrl=url, MessageBody=BODY)
    (handle,) = re.findall("<ReceiptHandle>(.*?)<", client.query("ReceiveMessage", QueueUrl=url))
    client.query("DeleteMessage", QueueUrl=url, ReceiptHandle=handle)


def _work(client: _Client, name: str) -> None:
    with contextlib.closing(client):
        url = client.call("CreateQueue", QueueName=name)["QueueUrl"]
        fifo = client.call("CreateQueue", QueueName=f"{name}.fifo",
                           Attributes={"FifoQueue": "true"})["QueueUrl"]
        for number in range(ROUNDS):
            _single(client, url)
            _single(client, url)
            _batch(client, url, [{}] * 10)
            if number % 4 == 0:
                _query(client, url)
                extras = [{"MessageGroupId": str(i % 3), "MessageDeduplicationId": f"{number}-{i}",
                           "MessageAttributes": ATTRIBUTES} for i in range(10)]
                _batch(client, fifo, extras, WaitTimeSeconds=20, AttributeNames=["All"],
                       MessageAttributeNames=["All"])


def train_sqs(binary: pathlib.Path, folder: pathlib.Path) -> None:
    key_file = folder / "sqs.key"
    key_file.touch(0o600)
    key_file.write_text(secrets.token_hex(32))
    with Node(binary, folder=folder / "sqs", listen_sqs=ANY_PORT, sqs_key_file=key_file) as node:
        admin = node.cli("token", "create", "root", "--allow", "admin").stdout.strip()
        token = node.ask("token", "create", "app", "--sqs", "--allow", "enqueue:*,work:*,manage:*",
                         env={"HOLDFAST_TOKEN": admin})
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            runs = [pool.submit(_work, _Client(node.ports()["sqs"], token), f"queue-{number}")
                    for number in range(CONNECTIONS)]
        for run in runs:
            run.result()
        node.stop()
