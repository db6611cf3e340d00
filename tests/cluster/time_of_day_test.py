"""Answers show the wall clock's time, not the cluster's: time_of_day_test.py HOLDFAST"""

import datetime
import glob
import sys
import time
import unittest

from tests.harness.node import Node

HOLDFAST = sys.argv.pop(1)
DAY_S = 86_400


class TimeOfDay(unittest.TestCase):
    def test_times_are_right_after_the_clock_was_a_day_ahead(self) -> None:
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        ahead = {"LD_PRELOAD": library, "FAKETIME": "+1d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        node = self.enterContext(Node(HOLDFAST, env=ahead, shards=1))
        node.env = {}
        node.restart().wait_ready()
        self.assertIn("behind the cluster's time", str(node.ask("cluster", "status")))

        node.ask("enqueue", "q", "body")
        (job,) = node.ask("reserve", "q")
        (released,) = node.ask("release", job["lease"], "--fail", "--delay", "1m")
        peeked = node.ask("peek", "--id", str(job["id"]))
        queue = node.ask("queue", "get", "q")
        self.assertEqual(peeked["create_time"], job["create_time"])
        for text in (job["create_time"], job["lease_expire_time"], released["ready_time"],
                     peeked["failure_records"][0]["time"], queue["create_time"]):
            shown = datetime.datetime.fromisoformat(text).timestamp()
            self.assertAlmostEqual(shown, time.time(), delta=DAY_S / 24)


if __name__ == "__main__":
    unittest.main()
