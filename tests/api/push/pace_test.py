"""The fixed pace, and the choice of probes. The unit tests check the times."""

import json
import threading
import unittest

from tests.api.http.http_node import HOLDFAST, JSON
from tests.api.push.push_node import Node
from tests.api.push.receiver import OK, Answer, Push, Receiver
from tests.harness.cluster import Cluster
from tests.harness.wait import wait_until

FIXED = "PUSH_PACE_FIXED"


class PaceTest(unittest.TestCase):
    def silent_receiver(self) -> Receiver:
        over = threading.Event()

        def wait(_: Push) -> Answer:
            over.wait()
            return OK

        receiver = Receiver(self, wait)
        self.addCleanup(over.set)
        return receiver

    def test_fixed_pace_applies_at_once_and_after_a_failover(self) -> None:
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, shards=1, node_class=lambda _binary, **settings: Node(self, **settings)))
        receiver = self.silent_receiver()
        wait_until(lambda: nodes[0].cli("cluster", "transfer", 1), ignore=AssertionError)
        nodes[0].subscribe("q", receiver.url(), attempts=0, concurrency=12)
        nodes[0].cli("enqueue", "q", "{}", "--count", 60)
        receiver.wait_for(1)
        nodes[0].cli("queue", "set", "q", "--push-pace", "fixed")
        receiver.wait_for(12)
        (activity,) = nodes[0].push("GetPush", queue="q", show_activity=True)["activities"]
        self.assertEqual(activity["limit"], 12)
        nodes[0].kill()
        receiver.wait_for(24)

    def test_fixed_pace_survives_an_update_of_all_fields_and_a_restart(self) -> None:
        node = Node(self).wait_ready()
        body = json.dumps({"queue": "new", "settings": {"pace": 3}}).encode()
        refusal = node.request("POST", "/v1/Push/UpdatePush", body, JSON)
        self.assertIn("not a PushPace", str(refusal))
        node.push("UpdatePush", queue="new", settings={"pace": FIXED})
        node.push("UpdatePush", queue="new", settings={"concurrency": 3}, update_mask="*")
        node.restart().wait_ready()
        self.assertEqual(node.push("GetPush", queue="new")["settings"]["pace"], FIXED)

    def test_probe_takes_the_untried_job(self) -> None:
        node = Node(self, shards=1).wait_ready()
        for queue, others in ("alone", []), ("topic", [{"queue": "copies"}]):
            receiver = Receiver(self, lambda push: OK if push.body == b"good" else (502, {}, b""))
            node.subscribe(queue, receiver.url(), *others, attempts=0, pace=FIXED)
            node.cli("enqueue", queue, "bad", "--count", 30)
            receiver.wait_for(31)
            node.enqueue(queue, b"good")
            wait_until(lambda pushes=receiver.pushes: any(one.body == b"good" for one in pushes))


if __name__ == "__main__":
    unittest.main()
