"""A node remembers damage, and the cluster rebuilds it when that is safe.

    rebuild_test.py HOLDFAST LIBFAULTS [TEST...]
"""

import base64
import os
import unittest

from tests.cluster.faulty_nodes import ANY_CODE, start_faulty
from tests.harness import overlap
from tests.harness.wait import wait_until


class Rebuild(unittest.TestCase):
    def break_sector(self, node):
        """Stores a job whose body this node cannot read, and lets the node find that out."""
        body = base64.b64encode(os.urandom(200_000))
        self.body = base64.b64encode(body).decode()
        jobs = [{"body": self.body, "delay": "3600s"}]
        self.job = node.call("Enqueue", queue="q", jobs=jobs)["results"][0]["job_id"]
        node.cli("jobs", "show", self.job)
        node.stop()
        (file,) = [path for path in (node.data / "state").iterdir()
                   if path.is_file() and body[:64] in path.read_bytes()]
        node.afflict(f"bad-{file.stat().st_ino}")
        node.start()
        wait_until(lambda: node.cli("jobs", "show", self.job, "--stale", "--timeout", "1s",
                                    codes=ANY_CODE) and not node.running())
        self.assertEqual(node.wait(), 1)
        self.assertIn(file.name, (node.data / "damaged").read_text())

    def check_job_at(self, node):
        node.wait_ready()
        wait_until(lambda: node.cli("cluster", "status", codes=ANY_CODE).returncode == 0)
        self.assertEqual(node.call("Peek", job_id=self.job, stale=True)["job"]["body"], self.body)

    def test_it_waits_for_a_healthy_majority(self):
        damaged, second, third = start_faulty(self, 3, shards=2)
        self.break_sector(damaged)
        third.stop()
        damaged.start()
        wait_until(lambda: "data_damaged" in second.problems())
        wait_until(lambda: "healthy majority" in damaged.log.read_text())
        self.assertTrue((damaged.data / "state").exists())
        self.assertFalse((damaged.data / "damaged-data").exists())

        third.start()
        wait_until((damaged.data / "damaged-data" / "damaged").exists)
        self.check_job_at(damaged)
        self.assertIn("was rebuilt after damage", second.cli("cluster", "status").stdout)
        self.check_job_at(damaged.restart())

    def test_existing_keeps_the_data_and_a_passing_error_is_forgiven(self):
        damaged, second, _ = start_faulty(self, 3, shards=1)
        self.break_sector(damaged)
        damaged.flags.append("--existing")
        damaged.start()
        wait_until(lambda: "without --existing" in
                   second.cli("cluster", "status", codes=ANY_CODE).stdout)
        self.assertNotEqual(second.cli("cluster", "can-stop", 2, codes=ANY_CODE).returncode, 0)

        damaged.heal()
        self.check_job_at(damaged.restart())
        self.assertEqual(list(damaged.data.glob("damaged*")), [])

    def test_a_single_node_reports_its_damage(self):
        (node,) = start_faulty(self, 1, shards=1)
        node.stop()
        (node.data / "damaged").write_text("\ufeffa checksum is wrong\r\n")
        node.start().wait_ready()
        self.assertIn("a checksum is wrong", node.cli("cluster", "status", codes=[6]).stdout)
        wait_until(lambda: "data_damaged" in node.problems())
        (node.data / "damaged").unlink()
        node.cli("cluster", "status")


if __name__ == "__main__":
    overlap.main()
