"""Errors that any action can have. tests/api/security checks the rules behind them."""

import contextlib
import pathlib
import secrets
import signal
from collections.abc import Callable, Iterator
from typing import Any

from tests.compat.sqs import sdk
from tests.compat.sqs.case import (
    HOLDFAST,
    HOUR_S,
    PROTOCOL,
    Case,
    bodies,
    entries,
    name_of,
    ordered,
)
from tests.compat.sqs.sqs_node import SqsNode
from tests.harness.clock import SteppedClock
from tests.harness.cluster import Cluster
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until


class Refusals(Case):
    @contextlib.contextmanager
    def editing(self, event: str, edit: Callable[[Any], object]) -> Iterator[None]:
        def handler(request: Any, **_: Any) -> None:
            edit(request)
        self.sqs.meta.events.register(event, handler)
        try:
            yield
        finally:
            self.sqs.meta.events.unregister(event, handler)

    def repeat_until_refused(self, call: Callable[[], object]) -> None:
        wait_until(lambda: call() and None, "a refusal")

    def test_unknown_and_missing_actions(self) -> None:
        def remove(request: Any) -> None:
            del request.headers["X-Amz-Target"]
            if PROTOCOL == sdk.QUERY:
                del request.data["Action"]

        def rename(request: Any) -> None:
            if PROTOCOL == sdk.QUERY:
                request.data["Action"] = "Publish"
            else:
                request.headers.replace_header("X-Amz-Target", "AmazonSQS.Publish")
        for error, edit in (("MissingAction", remove), ("InvalidAction", rename)):
            with self.editing("before-sign", edit), self.refused(error):
                self.sqs.list_queues()

    def test_a_full_queue_remembers_no_deduplication_id(self) -> None:
        url = self.create_fifo(ContentBasedDeduplication="true")
        self.native("UpdateQueue", queue={"name": name_of(url), "max_jobs": 1},
                    update_mask="maxJobs")
        answer = self.sqs.send_message_batch(QueueUrl=url, Entries=entries(
            *({"MessageBody": body, "MessageGroupId": "g"} for body in "ab")))
        self.assertEqual(self.outcomes(answer), ["ok", "OverLimit"])
        with self.refused("OverLimit"):
            self.send(url, "b", MessageGroupId="g")
        self.delete(url, self.take(url))
        self.send(url, "b", MessageGroupId="g")
        self.assertEqual(self.counts(url), (1, 0, 0))

    def test_a_full_group_rejects_only_its_own_messages(self) -> None:
        for url in self.create(), self.create_fifo(ContentBasedDeduplication="true"):
            self.node.cli("queue", "set", name_of(url), "--group-max-jobs", 2)
            answer = self.sqs.send_message_batch(QueueUrl=url, Entries=entries(
                *({"MessageBody": body, "MessageGroupId": body[0]}
                  for body in ("a1", "a2", "a3", "b1", "a4"))))
            self.assertEqual(self.outcomes(answer), ["ok", "ok", "OverLimit", "ok", "OverLimit"])
            with self.refused("OverLimit", "'a' is full: its limit is 2 jobs"):
                self.send(url, "a3", MessageGroupId="a")
            self.send(url, "b2", MessageGroupId="b")
            received = {message["Body"]: message for message in self.receive(url)}
            self.assertCountEqual(received, ["a1", "a2", "b1", "b2"])
            # A received message counts until it is deleted.
            with self.refused("OverLimit"):
                self.send(url, "a3", MessageGroupId="a")
            for message in received.values():
                self.delete(url, message)
            self.send(url, "a3", MessageGroupId="a")
            self.assertEqual(bodies(self.receive(url)), ["a3"])

    def test_a_full_group_acknowledges_a_duplicate(self) -> None:
        url = self.create_fifo()
        self.node.cli("queue", "set", name_of(url), "--group-max-jobs", 1)
        first = self.send(url, "a1", **ordered("a1"))["MessageId"]
        self.assertEqual(self.send(url, "a1", **ordered("a1"))["MessageId"], first)
        answer = self.sqs.send_message_batch(QueueUrl=url, Entries=entries(
            *({"MessageBody": body, **ordered(body)} for body in ("a2", "a1", "a2", "b1"))))
        # The repeat of a rejected message is no duplicate, or the message would be lost.
        self.assertEqual(self.outcomes(answer), ["OverLimit", "ok", "OverLimit", "ok"])
        self.assertEqual(answer["Successful"][0]["MessageId"], first)
        self.assertCountEqual(bodies(self.receive(url)), ["a1", "b1"])
        self.assertEqual(self.counts(url), (0, 2, 0))

    def test_a_full_disk_refuses_only_sends(self) -> None:
        node = self.start()
        url = self.create()
        self.send(url, "first")
        node.settings["min_free_bytes"] = "900000GiB"
        node.restart().wait_until(lambda: self.counts(url), ignore=Exception)
        with self.refused("ServiceUnavailable", "disk"):
            self.repeat_until_refused(lambda: self.send(url))
        self.delete(url, self.take(url, VisibilityTimeout=0))
        self.assertNotIn("first", [message["Body"] for message in self.receive(url)])
        self.sqs.purge_queue(QueueUrl=url)

    def test_errors_about_the_caller(self) -> None:
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        (folder / "key").write_text(secrets.token_hex(32))
        clock = SteppedClock(folder)
        node = self.start(sqs_key_file=folder / "key", env=clock.env)
        url = self.create()
        admin = node.cli("token", "create", "admin", "--data-dir", node.data)
        node.client_env["HOLDFAST_TOKEN"] = admin.stdout.strip()
        wait_until(lambda: node.cli("token", "list"), ignore=AssertionError)

        def sign_as(name: str, *flags: str) -> tuple[str, str]:
            made = node.ask("token", "create", name, "--sqs", "--allow=enqueue:*,work:*", *flags)
            keys = made["sqs_access_key_id"], made["sqs_secret_access_key"]
            self.use(node, keys=keys)
            wait_until(lambda: self.counts(url), ignore=self.sqs.exceptions.ClientError)
            return keys
        sign_as("slow", "--max-calls-per-second=1")
        with self.refused("RequestThrottled"):
            self.repeat_until_refused(lambda: self.counts(url))
        key, secret = sign_as("shop")
        self.send(url)
        self.assertEqual(self.take(url)["Attributes"]["SenderId"], "shop")
        with self.refused("AccessDenied"):
            self.sqs.delete_queue(QueueUrl=url)
        partial = {"Authorization": f"AWS4-HMAC-SHA256 Credential={key}/"}
        for error, edit in (
                ("MissingAuthenticationToken", lambda sent: sent.headers.pop("Authorization")),
                ("IncompleteSignature", lambda sent: sent.headers.update(partial))):
            with self.editing("before-send", edit), self.refused(error):
                self.send(url)
        for error, keys in (("InvalidClientTokenId", ("HF" + "A" * 18, secret)),
                            ("SignatureDoesNotMatch", (key, "wrong"))):
            self.use(node, keys=keys)
            with self.refused(error):
                self.send(url)
        self.use(node, keys=(key, secret))
        clock.set(HOUR_S)
        with self.refused("RequestExpired"):
            self.repeat_until_refused(lambda: self.counts(url))

    def test_a_send_without_a_quorum_has_an_unknown_outcome(self) -> None:
        leader, follower = self.enterContext(Cluster(HOLDFAST, 2, node_class=SqsNode, shards=1))

        def send_alone() -> None:
            follower.signal(signal.SIGCONT)
            wait_until(lambda: leader.cli("cluster", "transfer", 1), ignore=AssertionError)
            try:
                self.send(self.create("q"))
                follower.signal(signal.SIGSTOP)
                for _ in range(3):
                    self.send("q")
            except self.sqs.exceptions.ClientError as error:
                # The leader stepped down before the send arrived.
                if error.response["Error"]["Code"] != "ServiceUnavailable":
                    raise
        self.use(leader)
        with self.refused("InternalFailure"):
            self.repeat_until_refused(send_alone)
