"""The base of the SQS tests. Their command line is: HOLDFAST json|query [unittest's arguments]."""

import atexit
import contextlib
import functools
import http.client
import itertools
import json
import os
import re
import sys
import unittest
from collections.abc import Iterator
from typing import Any

from tests.compat.sqs import sdk
from tests.compat.sqs.sqs_node import Reply, SqsNode, finish
from tests.harness.ports import ANY_PORT
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST, PROTOCOL = os.path.abspath(sys.argv[1]), sys.argv[2]
SETTINGS: dict[str, Any] = {"shards": 2, "listen_http": ANY_PORT, "max_metrics_queues": 1000}
HOUR_S, WAIT_S_MAX, MIB = 3600, 20, 1 << 20
INVALID, MISSING = "InvalidParameterValueException", "MissingRequiredParameterException"
NO_QUEUE = "QueueDoesNotExist"
RECEIVES = "ApproximateReceiveCount"

_PREFIX = "AWS.SimpleQueueService."
# By an error's JSON type: its Query code, where that differs, and its status, where not 400.
_CODES = {
    NO_QUEUE: _PREFIX + "NonExistentQueue", "QueueNameExists": "QueueAlreadyExists",
    INVALID: "InvalidParameterValue", MISSING: "MissingParameter",
    **{name: _PREFIX + name for name in (
        "EmptyBatchRequest", "TooManyEntriesInBatchRequest", "BatchEntryIdsNotDistinct",
        "InvalidBatchEntryId", "BatchRequestTooLong", "UnsupportedOperation")}}
_STATUSES = {
    "ReceiptHandleIsInvalid": 404, "ResourceNotFoundException": 404, "OverLimit": 403,
    "RequestThrottled": 403, "MissingAuthenticationToken": 403, "InvalidClientTokenId": 403,
    "SignatureDoesNotMatch": 403, "AccessDenied": 403, "ServiceUnavailable": 503,
    "InternalFailure": 500}
_numbers = itertools.count()


def main() -> None:
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])


def name_of(url: str) -> str:
    return url.rpartition("/")[2]


def arn_of(url: str) -> str:
    return f"arn:aws:sqs:us-east-1:000000000000:{name_of(url)}"


def new_name() -> str:
    return f"q{next(_numbers):04}"


def redrive(target: str, receives: object = 1) -> str:
    return json.dumps({"deadLetterTargetArn": arn_of(target), "maxReceiveCount": receives})


def text(value: str, data_type: str = "String") -> dict[str, str]:
    return {"DataType": data_type, "StringValue": value}


def binary(value: bytes, data_type: str = "Binary") -> dict[str, Any]:
    return {"DataType": data_type, "BinaryValue": value}


def ordered(body: str) -> dict[str, str]:
    """The fields of a FIFO message. The body's first letter is its group."""
    return {"MessageGroupId": body[0], "MessageDeduplicationId": body}


def bodies(messages: list[Any]) -> list[str]:
    return [message["Body"] for message in messages]


def entries(*fields: dict[str, Any]) -> list[dict[str, Any]]:
    return [{"Id": str(index), **entry} for index, entry in enumerate(fields)]


def _http(node: SqsNode, method: str, path: str, body: str | None = None) -> Reply:
    connection = http.client.HTTPConnection(node.ports()["http"], timeout=PATIENCE_S)
    connection.request(method, path, body, {"Content-Type": "application/json"})
    reply = finish(connection)
    assert reply.status == 200, (path, reply.body)
    return reply


def _waiting(node: SqsNode, url: str) -> int:
    """The number of long polls that wait for the queue at this node."""
    found = re.search(rf'holdfast_queue_waiting_workers{{.*"{name_of(url)}".*}} (\d+)',
                      _http(node, "GET", "/metrics").body.decode())
    return int(found[1]) if found else 0


def _keep_body(http_response: Any, parsed: dict[str, Any], **_: Any) -> None:
    parsed["ResponseMetadata"]["Body"] = http_response.content


@functools.cache
def client_of(node: SqsNode, **options: Any) -> Any:
    """A client whose answers have their bytes in ResponseMetadata."""
    sqs = node.sqs(PROTOCOL, **options)
    sqs.meta.events.register("after-call.sqs", _keep_body)
    return sqs


@functools.cache
def _shared_node() -> SqsNode:
    node = SqsNode(HOLDFAST, listen_beanstalk=ANY_PORT, **SETTINGS)
    atexit.register(node.close)
    return node.wait_ready()


class Case(unittest.TestCase):
    """Calls go to the node of the last use(). By default, all cases share one node."""

    maxDiff = None

    def setUp(self) -> None:
        self.use(_shared_node())
        self.assertTrue(self.node.running(), self.node.log_tail())

    def use(self, node: SqsNode, **options: Any) -> SqsNode:
        self.node, self.sqs = node, client_of(node, **options)
        return node

    def start(self, **settings: Any) -> SqsNode:
        return self.use(self.enterContext(SqsNode(HOLDFAST, **SETTINGS | settings)))

    def native(self, method: str, **request: Any) -> Any:
        """Calls Holdfast's own API."""
        return _http(self.node, "POST", f"/v1/Holdfast/{method}", json.dumps(request)).json

    def create(self, name: str | None = None, **attributes: object) -> str:
        return str(self.sqs.create_queue(
            QueueName=new_name() if name is None else name,
            Attributes={key: str(value) for key, value in attributes.items()})["QueueUrl"])

    def create_fifo(self, **attributes: object) -> str:
        return self.create(new_name() + ".fifo", FifoQueue="true", **attributes)

    def configure(self, url: str, **attributes: object) -> None:
        self.sqs.set_queue_attributes(
            QueueUrl=url, Attributes={key: str(value) for key, value in attributes.items()})

    def attributes(self, url: str, *names: str) -> Any:
        return self.sqs.get_queue_attributes(
            QueueUrl=url, AttributeNames=list(names or ["All"])).get("Attributes", {})

    def tags(self, url: str) -> Any:
        return self.sqs.list_queue_tags(QueueUrl=url).get("Tags")

    def counts(self, url: str) -> tuple[int, ...]:
        """The numbers of visible, received and delayed messages."""
        names = [f"ApproximateNumberOfMessages{end}" for end in ("", "NotVisible", "Delayed")]
        found = self.attributes(url, *names)
        return tuple(int(found[name]) for name in names)

    def wait_visible(self, url: str, count: int = 1) -> None:
        wait_until(lambda: self.counts(url)[0] == count, f"{count} messages in {url}", pause_s=0.2)

    def send(self, url: str, body: str = "x", **fields: Any) -> Any:
        return self.sqs.send_message(QueueUrl=url, MessageBody=body, **fields)

    def send_all(self, url: str, *texts: str) -> list[Any]:
        """Sends batches. FIFO messages get the fields of ordered()."""
        fields = [{"MessageBody": body, **(ordered(body) if url.endswith(".fifo") else {})}
                  for body in texts]
        sent = [entry for begin in range(0, len(texts), 10) for entry in
                self.sqs.send_message_batch(QueueUrl=url, Entries=entries(*fields[begin:][:10]))
                .get("Successful", [])]
        self.assertEqual(len(sent), len(texts))
        return sent

    def receive(self, url: str, count: int = 10, **fields: Any) -> list[Any]:
        """By default, asks for all attributes and a long timeout. None leaves a field out."""
        fields = {"VisibilityTimeout": HOUR_S, "AttributeNames": ["All"],
                  "MessageAttributeNames": ["All"], **fields}
        given = {key: value for key, value in fields.items() if value is not None}
        return list(self.sqs.receive_message(
            QueueUrl=url, MaxNumberOfMessages=count, **given).get("Messages", []))

    def take(self, url: str, **fields: Any) -> Any:
        """Waits for one message."""
        return wait_until(lambda: self.receive(url, 1, WaitTimeSeconds=WAIT_S_MAX, **fields),
                          f"a message in {url}")[0]

    def give_up(self, url: str, count: int = 1) -> None:
        """Makes dead letters of the visible messages, which have no receives left."""
        self.wait_visible(url, count)
        self.assertEqual(self.receive(url), [])

    def begin_poll(self, url: str, **fields: Any) -> http.client.HTTPConnection:
        """Starts a long poll, and returns when it waits."""
        poll = self.node.begin_action("ReceiveMessage", QueueUrl=url, WaitTimeSeconds=WAIT_S_MAX,
                                      VisibilityTimeout=HOUR_S, AttributeNames=["All"], **fields)
        wait_until(lambda: _waiting(self.node, url), "the poll to wait", pause_s=0.2)
        return poll

    def delete(self, url: str, message: Any) -> None:
        self.sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])

    def hide(self, url: str, message: Any, timeout_s: int) -> None:
        self.sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"],
                                           VisibilityTimeout=timeout_s)

    def make_letters(self, dead: str, *texts: str) -> str:
        """Lets messages fail in a new queue until they are in `dead`. Returns the new queue."""
        create = self.create_fifo if dead.endswith(".fifo") else self.create
        url, before = create(RedrivePolicy=redrive(dead)), self.counts(dead)[0]
        self.send_all(url, *texts)
        wait_until(lambda: not self.receive(url, VisibilityTimeout=0))
        self.wait_visible(dead, before + len(texts))
        return url

    def wait_move(self, source: str, status: str = "COMPLETED") -> Any:
        def latest() -> Any:
            task, = self.sqs.list_message_move_tasks(SourceArn=arn_of(source))["Results"]
            return task["Status"] == status and task
        return wait_until(latest, f"the move to be {status}", pause_s=0.2)

    def outcomes(self, answer: Any) -> list[str]:
        """For each entry of a batch, its error code or "ok"."""
        found = [(entry["Id"], "ok") for entry in answer.get("Successful", [])]
        for entry in answer.get("Failed", []):
            self.assertIs(entry["SenderFault"], True)
            self.assertTrue(entry["Message"])
            found.append((entry["Id"], entry["Code"]))
        return [outcome for _, outcome in sorted(found)]

    @contextlib.contextmanager
    def refused(self, error: str, naming: str = ".", given: object = "") -> Iterator[None]:
        """Expects the error with this JSON type, and checks all that the protocol says about it."""
        with self.subTest(error=error, given=repr(given)[:100]):
            with self.assertRaises(self.sqs.exceptions.ClientError) as caught:
                yield
            said, meta = (caught.exception.response[key] for key in ("Error", "ResponseMetadata"))
            code, status = _CODES.get(error, error), _STATUSES.get(error, 400)
            fault, headers = "Receiver" if status >= 500 else "Sender", meta["HTTPHeaders"]
            self.assertEqual((said["Code"], said["Type"], meta["HTTPStatusCode"]),
                             (code, fault, status), said["Message"])
            self.assertRegex(said["Message"], naming)
            self.assertEqual(meta["RequestId"], headers["x-amzn-requestid"])
            self.assertIsInstance(caught.exception, getattr(self.sqs.exceptions, error, Exception))
            if PROTOCOL == sdk.JSON:
                self.assertEqual((json.loads(meta["Body"])["__type"], headers["x-amzn-query-error"],
                                  headers["content-type"]),
                                 (f"com.amazonaws.sqs#{error}", f"{code};{fault}",
                                  sdk.CONTENT_TYPES[sdk.JSON]))
            else:
                self.assertIn(b"<ErrorResponse", meta["Body"])
                self.assertIn("text/xml", headers["content-type"])
