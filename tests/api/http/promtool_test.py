"""Prometheus accepts /metrics."""

import subprocess
import unittest

from tests.api.http.http_node import Node


class PromtoolTest(unittest.TestCase):
    def test_page_has_valid_names_units_and_help(self) -> None:
        node = Node(self).wait_ready()
        node.await_metric('holdfast_member_up{member="1"}', 1)
        node.call("Enqueue", queue="a+$(b);/", jobs=[{}])
        node.call("Reserve", queues=["a+$(b);/"])
        done = subprocess.run(["promtool", "check", "metrics"], capture_output=True, text=True,
                              input=node.request("GET", "/metrics")[1], check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
