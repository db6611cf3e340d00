"""The responses of IronMQ have no warnings, so the node only counts them."""

import json
import unittest
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.warnings.warning_case import WarningCase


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


if __name__ == "__main__":
    unittest.main()
