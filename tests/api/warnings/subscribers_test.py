"""Warnings about subscribers. No job is enqueued, so nothing is pushed."""

import socket
import unittest
from typing import Any

from tests.api.warnings.warning_case import WarningCase


class SubscribersTest(WarningCase):
    def own_port(self) -> int:
        return int(self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1])

    def subscribe(self, topic: str = "q", **subscriber: Any) -> None:
        self.quiet("Push/PutSubscriber", queue=topic, subscriber=subscriber)

    def subscribe_warned(self, code: str, **subscriber: Any) -> str:
        def state() -> object:
            return self.post("Push/GetPush", queue="q")

        message = self.rejected_then_warned(code, state, "Push/PutSubscriber", queue="q",
                                            subscriber=subscriber)
        self.quiet("Push/DeletePush", queue="q")
        self.assertEqual(message, self.rejected_then_warned(
            code, state, "Push/UpdatePush", queue="q", settings={"subscribers": [subscriber]}))
        self.quiet("Push/UpdatePush", queue="q", settings={"concurrency": 3})
        return message

    def test_a_filter_with_operators(self) -> None:
        self.start()
        for attribute, kind, item in (("type", "values", "refund.*"), ("type!", "values", "paid"),
                                      ("type", "prefixes", "region=eu")):
            self.assertIn(item, self.subscribe_warned(
                "filter_is_plain_text", queue="b", match=[{"attribute": attribute, kind: [item]}]))
        self.subscribe(queue="b", match=[
            {"attribute": "type", "values": ["paid", "YQ==", "/a?b=c"], "prefixes": ["refund."]}])

    def test_an_address_that_the_node_does_not_allow(self) -> None:
        allowed, other = self.own_port(), self.own_port()
        self.start(push_allow=f"127.0.0.1:{allowed}")
        for host in ("127.0.0.1", "localhost"):
            message = self.subscribe_warned("push_address_not_allowed",
                                            url=f"http://u:secret@{host}:{other}/secret?secret")
            self.assertIn(f"{host}:{other}", message)
            self.assertNotIn("secret", message)
            self.subscribe(url=f"http://{host}:{allowed}/")
        self.assertNotIn("secret", self.warned("queue_delete_removes_more", "DeleteQueue",
                                               name="q"))

    def test_a_queue_with_sqs_settings(self) -> None:
        self.start()
        for queue, name, value in (("late", "DelaySeconds", "5"),
                                   ("once.fifo", "ContentBasedDeduplication", "true")):
            self.set_queue(queue, labels={f"holdfast:sqs:{name}": value})
            self.assertIn(name, self.subscribe_warned("copy_ignores_sqs_settings", queue=queue))
        self.set_queue("plain", labels={"holdfast:sqs:DelaySeconds": "0"})
        self.subscribe(queue="plain")
        self.subscribe("topic.fifo", queue="once.fifo")
        self.use_token("manage:q,work:q,enqueue:late")
        self.subscribe(queue="late")


if __name__ == "__main__":
    unittest.main()
