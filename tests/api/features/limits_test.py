"""Rate limits, holds and unique keys on one node."""

import base64
import unittest
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.harness.wait import PATIENCE_S


class LimitsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = FeatureNode(self, listen_beanstalk="127.0.0.1:0")
        self.node.wait_ready()

    def enqueue(self, scope: str, more: str = "body") -> Any:
        return self.node.answer(f"enqueue q --dedup-key k --dedup-scope {scope} {more}")[0]

    def test_only_time_refills_the_bucket(self) -> None:
        node = self.node
        node.answer("queue set default --max-rate 1/d --burst 3")
        node.call("Enqueue", queue="default", jobs=[{}] * 5)
        self.assertEqual(len(node.reserve("default", jobs=5)), 3)
        node.answer("queue set default --max-rate 2/d --burst 4")
        node.kill()
        node.start()
        node.wait_ready()
        self.assertEqual(node.reserve("default"), [])
        beanstalk = node.send(b"reserve-with-timeout 0\r\nreserve\r\n", "beanstalk")
        with beanstalk.makefile("rb") as replies:
            self.assertEqual(replies.readline(), b"TIMED_OUT\r\n")
            node.answer("queue set default --max-rate none")
            self.assertIn(b"RESERVED", replies.readline())

    def test_hold_leaves_a_pause_alone(self) -> None:
        node = self.node
        node.call("Enqueue", queue="q", jobs=[{}] * 3)
        first, second, third = (job["lease"] for job in node.reserve("q", jobs=3))
        node.answer("pause q")
        node.call("Release", leases=[first], hold_queue="0.000001s")
        self.assertEqual(node.reserve("q"), [])
        node.answer("resume q")
        node.answer(f"release {second['job_id']}:{second['token']} --hold-queue 1h")
        node.call("Release", leases=[third], hold_queue="0.000001s")
        self.assertEqual(node.reserve("q"), [])
        node.answer("resume q")
        node.call("Release", leases=[node.reserve("q")[0]["lease"]], hold_queue="0.2s")
        self.assertEqual(len(node.reserve("q", PATIENCE_S // 2, jobs=3)), 3)

    def test_key_lasts_until_the_job_is_done(self) -> None:
        node = self.node
        first = self.enqueue("done")["id"]
        (job,) = node.reserve("q")
        node.stop()  # flushes, so the key is only on disk afterwards
        node.start()
        node.wait_ready()
        self.assertEqual(self.enqueue("done", "--on-repeat replace new"),
                         {"id": first, "deduplicated": True, "existing_state": "reserved"})
        node.call("Delete", leases=[job["lease"]])
        self.assertGreater(self.enqueue("done")["id"], first)

    def test_one_job_runs_and_the_latest_waits(self) -> None:
        self.enqueue("waiting")
        self.node.reserve("q")
        self.assertFalse(self.enqueue("waiting")["deduplicated"])
        self.assertTrue(self.enqueue("waiting", "--on-repeat replace latest")["replaced"])
        (job,) = self.node.reserve("q", jobs=5)
        self.assertEqual(base64.b64decode(job["body"]), b"latest")


if __name__ == "__main__":
    unittest.main()
