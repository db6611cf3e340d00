"""Other protocols have no warnings, so the node only counts them. Their workers still count."""

import json
import select
import socket
import unittest
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.warnings.warning_case import WarningCase
from tests.harness.ports import ANY_PORT
from tests.harness.wait import PATIENCE_S


class ProtocolsTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def counted(self) -> dict[str, float]:
        return {series.split('"')[1]: count for series, count in self.node.metrics().items()
                if series.startswith("holdfast_warnings_total{") and count}

    def iron(self, method: str, **queue: Any) -> None:
        status, text = self.node.request(method, "/3/projects/p/queues/q",
                                         json.dumps({"queue": queue}), JSON)
        self.assertEqual(status, 200, text)

    def test_ironmq(self) -> None:
        self.iron("PUT", alerts=[])
        self.assertEqual(self.counted(), {})
        self.iron("PATCH", alerts=[{"type": "fixed", "trigger": 5}])
        self.assertEqual(self.counted(), {"iron_alerts_ignored": 1})

    def test_ironmq_on_a_push_queue_of_another_protocol(self) -> None:
        url = "http://127.0.0.1/hook"
        self.node.cli("queue", "set", "p.q", "--push", url)
        self.iron("PUT", type="multicast")
        self.assertEqual(self.counted()["iron_headers_missing"], 1)
        self.iron("PUT", type="multicast", push={"subscribers": [{"name": "a", "url": url}]})
        self.assertEqual(self.counted()["iron_headers_missing"], 1)

    def test_ironmq_warns_when_it_changes_the_meaning_of_a_202(self) -> None:
        url = "http://127.0.0.1/hook"
        push = {"subscribers": [{"name": "a", "url": url}]}
        self.node.cli("queue", "set", "p.q", "--push", url)
        self.iron("PUT", type="multicast", push=push)
        self.node.wait_until(lambda: "turned on ack_later for queue 'p.q'" in self.node.log_tail())
        # The remedy outlasts the application's next start.
        self.node.cli("queue", "set", "p.q", "--no-push-ack-later")
        self.iron("PUT", type="multicast", push=push)
        self.assertFalse(self.node.ask("push", "show", "p.q")["push"].get("ack_later"))
        self.assertEqual(self.node.log.read_text().count("turned on ack_later"), 1)


class WorkersTest(WarningCase):
    def setUp(self) -> None:
        self.start(listen_sqs=ANY_PORT, listen_beanstalk=ANY_PORT, push_allow="only,127.0.0.1")

    def sqs_receive(self, queue: str) -> int:
        status, text = self.node.request("POST", "/", json.dumps({"QueueUrl": queue}), {
            "Content-Type": "application/x-amz-json-1.0",
            "X-Amz-Target": "AmazonSQS.ReceiveMessage",
            "Authorization": "AWS4-HMAC-SHA256 Credential=x/20300101/r/sqs/aws4_request, "
                             f"SignedHeaders=host, Signature={'0' * 64}"}, port="sqs")
        self.assertEqual(status, 200, text)
        return len(json.loads(text).get("Messages", []))

    def iron_reserve(self, queue: str, **fields: Any) -> int:
        path = "/3/projects/{}/queues/{}/reservations".format(*queue.split("."))
        status, text = self.node.request("POST", path, json.dumps(fields), JSON)
        self.assertEqual(status, 200, text)
        return len(json.loads(text)["messages"])

    def beanstalk_reserve(self, queue: str) -> int:
        replies = self.enterContext(self.node.send(
            f"watch {queue}\r\nreserve-with-timeout 0\r\n".encode(), "beanstalk").makefile("rb"))
        self.assertEqual(replies.readline(), b"WATCHING 2\r\n")
        return int(replies.readline().startswith(b"RESERVED"))

    def test_idle_worker_is_guarded_and_then_gets_no_job_of_the_topic(self) -> None:
        for queue, take in (
                ("sqs", self.sqs_receive), ("p.iron", self.iron_reserve),
                ("p.pop", lambda queue: self.iron_reserve(queue, delete=True)),
                ("tube", self.beanstalk_reserve)):
            with self.subTest(queue):
                self.set_queue(queue, max_jobs=999)
                self.assertEqual(take(queue), 0)
                self.assertIn("work_queue_becomes_topic",
                              self.node.text(f"push subscribe {queue} queue:a", code=1))
                self.make_backlog(queue)
                self.assertEqual(take(queue), 0)
                self.node.text(f"push off {queue}")
                self.assertEqual(take(queue), 1)

    def make_backlog(self, queue: str) -> None:
        """Most jobs stay ready, because the only subscriber never responds."""
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.node.text(f"queue set {queue} --push http://127.0.0.1:{silent.getsockname()[1]}/ "
                       "--push-concurrency 1 --push-timeout 600s --accept work_queue_becomes_topic")
        self.quiet("Enqueue", queue=queue, jobs=[{"text": "x"}] * 20)
        self.assertTrue(select.select([silent], [], [], PATIENCE_S)[0])
        self.assertIn("ready", self.jobs_by_state(queue))


if __name__ == "__main__":
    unittest.main()
