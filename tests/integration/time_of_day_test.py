"""Answers show the wall clock's time, not the cluster's: time_of_day_test.py HOLDFAST"""

import datetime
import glob
import json
import os
import time
import unittest
from typing import Any
from unittest import mock

from tests.integration.node_test_case import NodeTestCase, await_serving, free_address, run

DAY_S = 86_400


class TimeOfDay(NodeTestCase):
    def ask(self, *arguments: str) -> Any:
        return json.loads(run("--endpoint", self.address, "--format", "json", *arguments))

    def test_times_are_right_after_the_clock_was_a_day_ahead(self) -> None:
        self.address, data = free_address(), f"{self.folder}/1"
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        ahead = {"LD_PRELOAD": library, "FAKETIME": "+1d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        with mock.patch.dict(os.environ, ahead):
            node = self.start(1, data, self.address, "--shards", "1")
        await_serving(self.address)
        node.terminate()
        self.assertEqual(node.wait(), 0)
        self.start(1, data, self.address)
        await_serving(self.address)
        self.assertIn("behind the cluster's time", str(self.ask("cluster", "status")))

        self.ask("enqueue", "q", "body")
        (job,) = self.ask("reserve", "q")
        (released,) = self.ask("release", job["lease"], "--fail", "--delay", "1m")
        peeked = self.ask("peek", "--id", str(job["id"]))
        queue = self.ask("queue", "get", "q")
        self.assertEqual(peeked["create_time"], job["create_time"])
        for text in (job["create_time"], job["lease_expire_time"], released["ready_time"],
                     peeked["failure_records"][0]["time"], queue["create_time"]):
            shown = datetime.datetime.fromisoformat(text).timestamp()
            self.assertAlmostEqual(shown, time.time(), delta=DAY_S / 24)


if __name__ == "__main__":
    unittest.main()
