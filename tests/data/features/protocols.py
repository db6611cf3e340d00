"""Queues of SQS and IronMQ, with the handles and keys that their clients still have."""

import datetime
import json
import time
from typing import Any

from botocore import auth, awsrequest, credentials

from tests.data.features.feature import Feature, Notes, encoded, expect, expect_refusal, job
from tests.data.receiver import URL

ARN = "arn:aws:sqs:us-east-1:000000000000:"
ATTRIBUTES = {"text": {"DataType": "String", "StringValue": "héllo"},
              "price": {"DataType": "Number.euro", "StringValue": "1.50"},
              "logo": {"DataType": "Binary", "BinaryValue": encoded("\x00\x7f")}}
TRACE = "Root=1-5759e988-bd862e3fe1be46a994272793"


class _SqsFeature(Feature):
    _keys: list[str]

    def _create_keys(self, name: str) -> None:
        allow = [f"{verb}:{self._prefix}-*" for verb in ("enqueue", "work", "inspect", "manage")]
        token = self._node.call("Tokens/CreateToken", name=self._name(name), allow=allow, sqs=True)
        self._keys = [token["token"]["sqs_access_key_id"], token["sqs_secret_access_key"]]

    def _queue(self, name: str) -> str:
        return f"{self._prefix}-{name}"

    def _create(self, queue: str, **attributes: str) -> None:
        self._call("CreateQueue", QueueName=self._queue(queue), Attributes=attributes,
                   tags={"team": "shop"})

    def _send(self, queue: str, body: str, **request: Any) -> Any:
        return self._ask("SendMessage", queue, MessageBody=body, **request)

    def _receive(self, queue: str, **request: Any) -> list[Any]:
        request = {"MaxNumberOfMessages": 10, "MessageAttributeNames": ["All"],
                   "MessageSystemAttributeNames": ["All"]} | request
        return list(self._ask("ReceiveMessage", queue, **request).get("Messages", []))

    def _give_back(self, handle: str, queue: str = "standard") -> None:
        self._ask("ChangeMessageVisibility", queue, ReceiptHandle=handle, VisibilityTimeout=0)

    def _ask(self, action: str, queue: str, **request: Any) -> Any:
        return self._call(action, QueueUrl=self._queue(queue), **request)

    def _call(self, action: str, **parameters: Any) -> Any:
        """Signs with the node's time, which is that of the recording."""
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(self._node.now()))

        class FixedTime(dict[str, str]):
            def __setitem__(self, name: str, value: str) -> None:
                super().__setitem__(name, stamp if name == "timestamp" else value)

        body = json.dumps(parameters)
        request = awsrequest.AWSRequest(
            "POST", f"http://{self._node.ports()['sqs']}/", data=body.encode(), headers={
                "Content-Type": "application/x-amz-json-1.0",
                "X-Amz-Target": f"AmazonSQS.{action}"})
        request.context = FixedTime()
        auth.SigV4Auth(credentials.Credentials(*self._keys), "sqs", "us-east-1").add_auth(request)
        return json.loads(self._node.send("sqs", "POST", "/", body, dict(request.headers)) or "{}")


class Sqs(_SqsFeature):
    GATES = ("Labels", "LateLeases", "LetterRules", "Revisions", "TypedPayloads")

    def fill(self) -> Notes:
        self._create_keys("sqs")
        self._create("dead", RedriveAllowPolicy=json.dumps({"redrivePermission": "allowAll"}))
        self._create("standard", VisibilityTimeout="3600", MessageRetentionPeriod="1209600",
                     MaximumMessageSize="4096", DelaySeconds="900", RedrivePolicy=json.dumps(
                         {"deadLetterTargetArn": ARN + self._queue("dead"), "maxReceiveCount": 2}))
        self._send("standard", "in flight", DelaySeconds=0)
        [flying] = self._receive("standard")
        self._send("standard", "delayed")
        visible = self._send(
            "standard", "visible", DelaySeconds=0, MessageGroupId="tenant",
            MessageAttributes=ATTRIBUTES,
            MessageSystemAttributes={"AWSTraceHeader": {"DataType": "String",
                                                        "StringValue": TRACE}})

        self._create("orders.fifo", FifoQueue="true", ContentBasedDeduplication="true",
                     VisibilityTimeout="3600")
        sent = [self._send("orders.fifo", f"order {n}", MessageGroupId="g") for n in "123"]
        [first] = self._receive("orders.fifo", MaxNumberOfMessages=1, ReceiveRequestAttemptId="a")
        return {"keys": self._keys, "flying": flying["ReceiptHandle"], "visible": visible,
                "first": first["ReceiptHandle"], "sent": sent[1],
                "settings": {queue: self._settings(queue)
                             for queue in ("dead", "standard", "orders.fifo")}}

    def check(self, notes: Notes) -> None:
        self._keys = notes["keys"]
        for queue, settings in notes["settings"].items():
            now = self._settings(queue)
            expect({name: now.get(name) for name in settings}, settings)

        repeat = self._send("orders.fifo", "order 2", MessageGroupId="g")
        expect(repeat["SequenceNumber"], notes["sent"]["SequenceNumber"])
        if not self._restored:
            expect(self._receive("orders.fifo"), [])
            [again] = self._receive("orders.fifo", MaxNumberOfMessages=1,
                                    ReceiveRequestAttemptId="a")
            expect(again["ReceiptHandle"], notes["first"])
            self._ask("DeleteMessage", "orders.fifo", ReceiptHandle=notes["first"])
            self._give_back(notes["flying"])
        expect([message["Body"] for message in self._receive("orders.fifo")],
               ["order 1"] * self._restored + ["order 2", "order 3"])

        received = {message["Body"]: message for message in self._receive("standard")}
        expect(received.keys(), {"in flight", "visible"})
        visible = received["visible"]
        expect(visible["MessageId"] == notes["visible"]["MessageId"], not self._restored)
        expect(visible["MessageAttributes"], ATTRIBUTES)
        expect([visible["Attributes"][name] for name in ("AWSTraceHeader", "SenderId")],
               [TRACE, self._name("sqs")])

        # Its second receive makes it a dead letter. One that a restore has ended does not count.
        message = received["in flight"]
        if self._restored:
            self._give_back(message["ReceiptHandle"])
            [message] = self._receive("standard")
        self._give_back(message["ReceiptHandle"])
        expect(self._receive("standard"), [])  # From level 10, this moves it.
        expect([message["Body"] for message in self._receive("dead", WaitTimeSeconds=20)],
               ["in flight"])

    def _settings(self, queue: str) -> dict[str, Any]:
        attributes = self._ask("GetQueueAttributes", queue, AttributeNames=["All"])["Attributes"]
        return dict(self._ask("ListQueueTags", queue)) | {
            name: value for name, value in attributes.items() if not name.startswith("Approximate")}


class Retiming(_SqsFeature):
    """A new retention and a new delay, which have reached messages that were already there."""

    GATES = ("Retiming",)

    def fill(self) -> Notes:
        self._create_keys("retiming")
        self._create("retimed", MessageRetentionPeriod="3600")
        self._send("retimed", "follows the queue")
        self._ask("SetQueueAttributes", "retimed", Attributes={"MessageRetentionPeriod": "1209600"})
        # Only a stored mark tells this ttl from that of the queue.
        self._node.call("Enqueue", queue=self._queue("retimed"), jobs=[job("own", ttl="1209600s")])
        expect(self._days_to_live(), [14, 14])

        self._create("retimed.fifo", FifoQueue="true", ContentBasedDeduplication="true",
                     DelaySeconds="900")
        self._send("retimed.fifo", "early", MessageGroupId="g")
        self._ask("SetQueueAttributes", "retimed.fifo", Attributes={"DelaySeconds": "0"})
        self._node.wait_until(lambda: self._node.call(
            "GetQueue", name=self._queue("retimed.fifo"))["counts"]["ready"] == "1")
        return {"keys": self._keys}

    def check(self, notes: Notes) -> None:
        self._keys = notes["keys"]
        self._ask("SetQueueAttributes", "retimed", Attributes={"MessageRetentionPeriod": "172800"})
        expect(self._days_to_live(), [2, 14])
        expect([message["Body"] for message in self._receive("retimed.fifo")], ["early"])

    def _days_to_live(self) -> list[int]:
        jobs = self._node.call("ListJobs", queue=self._queue("retimed"), state="JOB_STATE_READY",
                               view="JOB_VIEW_FULL")["jobs"]
        ends = (datetime.datetime.fromisoformat(one["expire_time"]).timestamp() for one in jobs)
        return [round((end - self._node.now()) / 86400) for end in ends]


class EarlierHandles(_SqsFeature):
    """Messages that were received twice. The first receipt handle still deletes them."""

    GATES = ("IssuedTokens",)

    def fill(self) -> Notes:
        self._create_keys("handles")
        self._create("twice", VisibilityTimeout="3600")
        deleted, kept = self._receive_twice(), self._receive_twice()
        self._delete(deleted, left=1)
        return {"keys": self._keys, "handle": kept}

    def check(self, notes: Notes) -> None:
        self._keys = notes["keys"]
        if not self._restored:
            self._delete(notes["handle"], left=0)

    def _receive_twice(self) -> str:
        self._send("twice", "twice")
        [first] = self._receive("twice")
        self._give_back(first["ReceiptHandle"], "twice")
        expect(len(self._receive("twice", WaitTimeSeconds=20)), 1)
        return str(first["ReceiptHandle"])

    def _delete(self, handle: str, *, left: int) -> None:
        self._ask("DeleteMessage", "twice", ReceiptHandle=handle)
        counts = self._node.call("GetQueue", name=self._queue("twice"))["counts"]
        expect(counts["reserved"], str(left))


class IronMq(Feature):
    GATES = ("Conditions", "Push")

    def fill(self) -> Notes:
        self._call("PUT", "new%20orders", queue={
            "message_timeout": 3600, "message_expiration": 2592000,
            "dead_letter": {"queue_name": "iron-dead", "max_reservations": 3}})
        self._call("POST", "new%20orders/messages",
                   messages=[{"body": "reserved"}, {"body": "ready"}])
        [message] = self._call("POST", "new%20orders/reservations")["messages"]
        touched = self._call("POST", f"new%20orders/messages/{message['id']}/touch",
                             reservation_id=message["reservation_id"])

        self._call("PUT", "iron-push", queue={"type": "multicast", "push": {
            "retries": 2, "retries_delay": 3600, "rate_limit": 100, "error_queue": "iron-errors",
            "subscribers": [{"name": "hook", "url": URL + self._hook(), "headers": {"A": "b"}}]}})
        [pushed] = self._call("POST", "iron-push/messages", messages=[
            {"body": "pushed", "push_headers": {"X-Order": "17"}}])["ids"]
        self._wait_for(self._job_id(pushed), "DELAYED")
        return {"message": message["id"], "old": message["reservation_id"],
                "touched": touched["reservation_id"], "pushed": pushed,
                "queues": {queue: self._call("GET", queue)["queue"]
                           for queue in ("new%20orders", "iron-push")}}

    def check(self, notes: Notes) -> None:
        for queue, info in notes["queues"].items():
            # A backup may be restored onto more nodes.
            now = self._call("GET", queue)["queue"] | {"replicas": info["replicas"]}
            expect({name: now.get(name) for name in info}, info)

        path = f"new%20orders/messages/{notes['message']}"
        expect_refusal("403", lambda: self._call("DELETE", path, reservation_id=notes["old"]))
        if not self._restored:
            self._call("DELETE", path, reservation_id=notes["touched"])
        left = self._call("POST", "new%20orders/reservations", n=10)["messages"]
        expect([message["body"] for message in left], ["reserved"] * self._restored + ["ready"])

        self._node.call("KickJobs", job_ids=[self._job_id(notes["pushed"])])
        headers = self._receiver.first(self._hook()).headers
        expect([headers[name] for name in ("Iron-Message-Id", "A", "X-Order")],
               [notes["pushed"], "b", "17"])

    def _hook(self) -> str:
        return f"/500/{self._name('iron')}"

    def _job_id(self, message_id: str) -> str:
        return str(int(message_id) - 10**18)

    def _call(self, method: str, path: str, **request: Any) -> Any:
        return json.loads(self._node.send(
            "http", method, f"/3/projects/{self._prefix}/queues/{path}",
            None if method == "GET" else json.dumps(request),
            {"Authorization": f"OAuth {self._node.admin_token}"}))
