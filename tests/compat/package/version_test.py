"""Every place that shows a version shows the same one. package_test.py checks the packages.

    tests/compat/package/version_test.py HOLDFAST
"""

import json
import os
import re
import sys
import unittest

from tests.harness.cluster import Cluster
from tests.harness.ports import ANY_PORT
from tests.harness.process import run

BINARY = os.path.abspath(sys.argv.pop(1))
VERSION = run(BINARY, "version").stdout.removeprefix("holdfast ").strip()


class Program(unittest.TestCase):
    def test_version_is_later_than_the_first_release(self):
        self.assertRegex(VERSION, r"^\d+\.\d+\.\d+$")
        self.assertGreaterEqual(tuple(map(int, VERSION.split("."))), (0, 2, 0))

    def test_flag_prints_what_the_command_prints(self):
        for arguments in (["--version"], ["--tls", "--version"], ["queue", "list", "--version"]):
            self.assertEqual(run(BINARY, *arguments).stdout, f"holdfast {VERSION}\n")
        for arguments in (["version", "--format", "json"], ["--version", "--format", "json"],
                          ["--format", "json", "--version"]):
            self.assertEqual(json.loads(run(BINARY, *arguments).stdout), {"version": VERSION})
        self.assertIn("--version", run(BINARY, "--help").stdout)

    def test_drop_in_and_bill_of_materials_show_it(self):
        self.assertIn(f"+holdfast.{VERSION}\n", run(BINARY, "beanstalkd", "-v").stdout)
        bill = json.loads(run(BINARY, "version", "--sbom").stdout)
        self.assertEqual(bill["metadata"]["component"]["version"], VERSION)


class Nodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(BINARY, 2, shards=1, listen_http=ANY_PORT))
        cls.node = cls.cluster[0]

    def fetch(self, *request):
        return self.node.request(*request)[1]

    def test_cluster_status_shows_it_for_each_node(self):
        def status():
            text = self.node.cli("cluster", "status", codes=(0, 5, 6)).stdout
            return re.findall(rf"^(\d) .* {re.escape(VERSION)}$", text, re.MULTILINE) == ["1", "2"]

        self.node.wait_until(status, "the version in the row of each node")

    def test_node_info_shows_it(self):
        info = self.fetch("POST", "/v1/Admin/GetNodeInfo", "{}",
                          {"Content-Type": "application/json"})
        self.assertEqual(json.loads(info)["version"], VERSION)

    def test_metrics_show_it_and_the_feature_level(self):
        page = self.fetch("GET", "/metrics")
        self.assertIn(f'\nholdfast_build_info{{version="{VERSION}",', page)
        level = self.node.ask("cluster", "status", codes=(0, 5, 6))["feature_level"]
        self.assertIn(f"\nholdfast_feature_level {level}\n", page)
        self.assertIn(f"\nholdfast_feature_level_max {level}\n", page)

    def test_backup_shows_it(self):
        backup = self.cluster.folder / "backup"
        self.node.cli("backup", "create", backup)
        self.assertEqual(self.node.ask("backup", "show", backup)["version"], VERSION)
        self.assertIn(f"version  {VERSION}, ", self.node.cli("backup", "show", backup).stdout)


if __name__ == "__main__":
    unittest.main()
