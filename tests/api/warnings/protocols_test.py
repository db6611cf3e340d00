"""The responses of SQS and IronMQ have no warnings, so the node only counts them."""

import json
import unittest
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.warnings.warning_case import YEARLY, WarningCase
from tests.harness.ports import ANY_PORT


class ProtocolsTest(WarningCase):
    def setUp(self) -> None:
        self.start(listen_sqs=ANY_PORT)

    def counted(self) -> dict[str, float]:
        return {series.split('"')[1]: count for series, count in self.node.metrics().items()
                if series.startswith("holdfast_warnings_total{") and count}

    def iron(self, method: str, **queue: Any) -> None:
        status, text = self.node.request(method, "/3/projects/p/queues/q",
                                         json.dumps({"queue": queue}), JSON)
        self.assertEqual(status, 200, text)

    def sqs(self, action: str, **fields: Any) -> Any:
        headers = {"Content-Type": "application/x-amz-json-1.0",
                   "X-Amz-Target": f"AmazonSQS.{action}",
                   # Any key that is no token makes the caller anonymous.
                   "Authorization": "AWS4-HMAC-SHA256 Credential=x/20300101/r/sqs/aws4_request, "
                                    f"SignedHeaders=host, Signature={'0' * 64}"}
        status, text = self.node.request("POST", "/", json.dumps(fields), headers, port="sqs")
        self.assertEqual(status, 200, text)
        return json.loads(text or "{}")

    def test_ironmq(self) -> None:
        self.iron("PUT", alerts=[])
        self.iron("DELETE")
        self.iron("PUT", message_expiration=1000)
        self.enqueue("p.q")
        self.iron("PATCH", message_expiration=1000)
        self.assertEqual(self.counted(), {})
        self.iron("PATCH", message_expiration=2000, alerts=[{"type": "fixed", "trigger": 5}])
        self.quiet("Schedules/PutSchedule", queue="p.q", name="s", timing=YEARLY)
        self.iron("DELETE")
        self.assertEqual(self.counted(), {"iron_alerts_ignored": 1, "ttl_not_retroactive": 1,
                                          "queue_delete_removes_more": 1})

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

    def test_sqs(self) -> None:
        self.sqs("DeleteQueue", **self.sqs("CreateQueue", QueueName="a.fifo",
                                           Attributes={"FifoQueue": "true"}))
        dead, queue = (self.sqs("CreateQueue", QueueName=name) for name in ("dead", "q"))
        self.enqueue()
        self.sqs("SetQueueAttributes", **queue, Attributes={"MessageRetentionPeriod": "1209600"})
        self.set_queue(group_failure="GROUP_FAILURE_STOP")
        self.quiet("Schedules/PutSchedule", queue="q", name="s", timing=YEARLY)
        self.sqs("PurgeQueue", **queue)
        self.assertEqual(self.counted(), {})
        found = self.sqs("GetQueueAttributes", **dead, AttributeNames=["QueueArn"])
        policy = {"deadLetterTargetArn": found["Attributes"]["QueueArn"], "maxReceiveCount": 3}
        self.sqs("SetQueueAttributes", **queue, Attributes={"RedrivePolicy": json.dumps(policy)})
        self.sqs("DeleteQueue", **queue)
        self.assertEqual(self.counted(), {"group_stop_with_dead_letters": 1,
                                          "queue_delete_removes_more": 1})


if __name__ == "__main__":
    unittest.main()
