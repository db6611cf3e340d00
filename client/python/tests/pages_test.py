"""The code of the pages is that of the examples, and the examples run: pages_test.py HOLDFAST

Run from the repository's root.
"""

from __future__ import annotations

import os
import pathlib
import re
import runpy
import signal
import subprocess
import sys
import threading
import unittest
from importlib import metadata
from typing import Callable

from node_case import wait_until
from tests.clients import pages
from tests.clients.cluster import Cluster
from tests.harness.no_warnings import STRICT

from holdfast_queue import Client, TemporaryNode

EXAMPLES = pathlib.Path("client/python/examples").resolve()
PAGES = ("client/python/README.md", "docs/python.md")
PATIENCE_S = 30
HOLDFAST = ""


class PagesTest(unittest.TestCase):
    def test_the_code_is_that_of_the_examples(self) -> None:
        examples = [path.read_text(encoding="utf-8") for path in EXAMPLES.glob("*.py")]
        for page in PAGES:
            text = pathlib.Path(page).read_text(encoding="utf-8")
            blocks = re.findall(r"^```python\n(.*?)^```", text, re.MULTILINE | re.DOTALL)
            self.assertTrue(blocks, page)
            for block in blocks:
                self.assertTrue(any(block in example for example in examples), f"{page}:\n{block}")

    def test_the_page_states_the_lowest_version_of_each_dependency(self) -> None:
        required = [one for one in metadata.requires("holdfast-queue") if "extra ==" not in one]
        for dependency in required:
            name, version = re.findall(r"[\w.-]+", dependency)
            self.assertIn(f"| `{name}` | {version} |", pages.section("python", "Install"))


class ExamplesTest(unittest.TestCase):
    def run_example(
        self, name: str, endpoint: str, last_line: str, then: Callable[[], object] | None = None
    ) -> str:
        """Runs it until it prints the line, then sends SIGTERM.

        then: a condition to wait for first. With it, the result has the rest of the output too.
        """
        code = (EXAMPLES / name).read_text(encoding="utf-8").replace("127.0.0.1:7400", endpoint)
        with pages.quiet_log() as log, subprocess.Popen(
            [sys.executable, "-uc", code], stdout=subprocess.PIPE, stderr=log, text=True
        ) as process:
            impatience = threading.Timer(PATIENCE_S, process.kill)
            impatience.start()
            assert process.stdout is not None
            printed = ""
            while last_line not in printed:
                line = process.stdout.readline()
                self.assertTrue(line, f"{name} has ended after: {printed}")
                printed += line
            wait_until(then or (lambda: True))
            process.send_signal(signal.SIGTERM)
            printed += process.stdout.read() if then else ""
            self.assertEqual(process.wait(PATIENCE_S), 0)
            impatience.cancel()
        return printed

    def test_they_run(self) -> None:
        with Cluster(HOLDFAST, nodes=1) as cluster, Client(cluster.endpoints) as hf:
            self.run_example("mail.py", cluster.endpoints, "to anna")
            self.run_example("mail_async.py", cluster.endpoints, "to anna")
            kinds = ("unknown", "early", "busy", "good")
            hf.enqueue_many("reports", [{"kind": kind, "pages": 2} for kind in kinds])
            self.run_example("outcomes.py", cluster.endpoints, "page 1")
            counts = hf.call("GetQueue", name="reports").counts
            self.assertEqual((counts.buried, counts.delayed, counts.total_deleted), (1, 2, 1))
            code = (EXAMPLES / "features.py").read_text(encoding="utf-8")
            exec(code.replace("127.0.0.1:7400", cluster.endpoints), {})
            self.assertEqual(hf.get_schedule("backups", "nightly").time_zone, "Europe/Berlin")
            code = (EXAMPLES / "results.py").read_text(encoding="utf-8")
            command = [sys.executable, "-c", code.replace("127.0.0.1:7400", cluster.endpoints)]
            self.assertRegex(subprocess.check_output(command), rb"^total 6\n\d+ was done by \w")
            code = (EXAMPLES / "typed.py").read_text(encoding="utf-8")
            command = [sys.executable, "-c", code.replace("127.0.0.1:7400", cluster.endpoints)]
            self.assertEqual(subprocess.check_output(command), b"Decimal('11.88')\n")
            self.run_example("slots.py", cluster.endpoints, "to anna")
            code = (EXAMPLES / "bulk.py").read_text(encoding="utf-8")
            command = [sys.executable, "-c", code.replace("127.0.0.1:7400", cluster.endpoints)]
            self.assertEqual(subprocess.check_output(command), b"moved 2 jobs\n")
            printed = self.run_example("groups.py", cluster.endpoints, "tenant-42 204")
            self.assertEqual(printed, "tenant-42 200\ntenant-42 204\n")
            self.assertEqual([group.name for group in hf.list_groups("webhooks")], ["tenant-7"])

    def test_the_workflows_run(self) -> None:
        self.assertLessEqual((EXAMPLES / "fan_out.py").read_text(encoding="utf-8").count("\n"), 15)
        with Cluster(HOLDFAST, nodes=1) as cluster, Client(cluster.endpoints) as hf:

            def count(queue: str, state: str) -> int:
                return sum(
                    getattr(one.counts, state) for one in hf.list_queues() if one.name == queue
                )

            self.run_example("video.py", cluster.endpoints, "cats-480.mp4 cats-1080.mp4")
            printed = self.run_example("pipeline.py", cluster.endpoints, "shipped 17")
            self.assertEqual(printed, "charged 17\nshipped 17\n")
            wait_until(lambda: count("surveys", "delayed") == 1)
            self.run_example("fan_out.py", cluster.endpoints, "500 of 500 rows are done")
            printed = self.run_example(
                "dead_letters.py", cluster.endpoints, "", lambda: count("sms.dead", "ready")
            )
            self.assertEqual(printed, "from sms after: the gateway is down\n")

            cluster.ask("jobs", "move", "--queue", "sms.dead", "--to-origin", "--rate", "100")
            (job,) = hf.list_jobs("sms", "ready")
            self.assertEqual((job.data, job.origin, job.failures), ({"to": "anna"}, None, 0))

    def test_the_users_test_passes(self) -> None:
        example = runpy.run_path(str(EXAMPLES / "sign_up_test.py"))
        example["test_sign_up_sends_a_mail_an_hour_later"]()
        with TemporaryNode(HOLDFAST) as node:
            example["test_sign_up_reaches_a_real_node"](node)
        with TemporaryNode(HOLDFAST, test_clock=True) as node:
            example["test_sign_up_sends_a_mail"](node)


if __name__ == "__main__":
    HOLDFAST = os.path.abspath(sys.argv.pop(1))
    os.environ.update(STRICT)
    unittest.main()
