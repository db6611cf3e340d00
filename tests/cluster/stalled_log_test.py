"""Nodes serve, elect and stop while nobody reads their standard error."""

import contextlib
import json
import os
import pathlib
import re
import unittest

from tests.cluster.standby_case import HOLDFAST
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import temporary_folder


class StalledLogTest(unittest.TestCase):
    def setUp(self):
        path = pathlib.Path(self.enterContext(temporary_folder())) / "pipe"
        os.mkfifo(path)
        self.pipe = os.open(path, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, self.pipe)
        with self.assertRaises(BlockingIOError):
            for _ in range(1000):
                os.write(self.pipe, b"\n" * 4096)
        self.prefix = ["sh", "-c", 'exec "$@" 2>"$0"', path]
        self.log = b""

    def read_log(self):
        with contextlib.suppress(BlockingIOError):
            for _ in range(100_000):
                self.log += os.read(self.pipe, 1 << 20)
        return self.log

    def test_a_cluster_starts_loses_a_node_and_stops(self):
        cluster = self.enterContext(Cluster(HOLDFAST, shards=3, prefix=self.prefix))
        cluster[2].kill()
        for queue in "abcdef":
            cluster[0].cli("enqueue", queue, "x", "--timeout", "50s")
        cluster[0].stop()

    def test_a_node_that_cannot_start_exits(self):
        node = Node(HOLDFAST, prefix=self.prefix, existing="yes")
        self.addCleanup(node.close)
        self.assertEqual(node.wait(), 1)

    def test_dropped_lines_are_counted_and_the_log_names_the_gap(self):
        node = self.enterContext(
            Node(HOLDFAST, shards=1, prefix=self.prefix, listen_http="127.0.0.1:0"))
        token = node.cli("token", "create", "admin").stdout.strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}

        def flood_and_count():
            body = json.dumps({"queue": "\x01" * 2000})  # an audit record of nearly 2 KiB
            for _ in range(1000):
                node.request("POST", "/v1/Holdfast/PurgeQueue", body, headers)
            metrics = node.request("GET", "/metrics", headers=headers)[1]
            return all(re.search(rf"^holdfast_{name}_dropped_total [1-9]", metrics, re.MULTILINE)
                       for name in ("log_lines", "audit"))

        node.wait_until(flood_and_count)
        node.wait_until(lambda: "log_lines_dropped" in [p["kind"] for p in node.ask("problems")])
        self.assertIn("log lines", node.cli("cluster", "status").stdout)
        node.wait_until(lambda: b'event="log_lines_dropped"' in self.read_log(), pause_s=0.01)


if __name__ == "__main__":
    overlap.main()
