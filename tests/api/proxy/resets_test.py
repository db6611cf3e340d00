"""Commands behind a proxy that cuts streams add each job once, or say that they do not know.

    resets_test.py HOLDFAST
"""

import json
import sys
import unittest

from tests.api.proxy.cutting_proxy import CuttingProxy, goaway, http_status, reset, web_page
from tests.harness.node import Node

HOLDFAST = sys.argv.pop(1)
INTERNAL_ERROR, ENHANCE_YOUR_CALM, INADEQUATE_SECURITY = 2, 11, 12


class ResetsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node(HOLDFAST, shards=1)
        cls.addClassCleanup(cls.node.close)
        cls.node.wait_ready()

    def through(self, proxy, *arguments, **options):
        self.addCleanup(proxy.close)
        done = self.node.cli("--format", "json", *arguments,
                             env={"HOLDFAST_ENDPOINT": proxy.address}, **options)
        self.assertGreater(proxy.cuts, 0)
        return done

    def ready(self, queue):
        return int(self.node.ask("queue", "get", queue)["counts"].get("ready", 0))

    def expect_all_lines(self, queue, cut, sizes):
        done = self.through(CuttingProxy(self.node.address, cut), "enqueue", queue, "--lines", "-",
                            stdin="".join("x" * size + "\n" for size in sizes))
        self.assertEqual(json.loads(done.stdout)["enqueued"], len(sizes))
        self.assertEqual(self.ready(queue), len(sizes))

    def test_lines_pass_whatever_cuts_the_stream(self):
        cuts = {f"reset-{code}": reset(code) for code in [*range(14), 255]}
        cuts |= {f"goaway-{code}": goaway(code) for code in (0, INTERNAL_ERROR)}
        cuts |= {f"status-{status}": http_status(status) for status in (400, 413, 502)}
        for name, cut in cuts.items():
            with self.subTest(name):
                self.expect_all_lines(name, cut, [4000] * 600)

    def test_lines_of_nearly_the_limit_pass(self):
        self.expect_all_lines("long", reset(INTERNAL_ERROR), [200_000, 900_000, 10] * 3)

    def test_line_that_never_passes_has_an_unknown_outcome(self):
        proxy = CuttingProxy(self.node.address, reset(ENHANCE_YOUR_CALM), bytes_max=100_000)
        done = self.through(proxy, "--timeout", "3s", "enqueue", "never", "--lines", "-",
                            stdin="a\n" + "x" * 500_000, codes=(4,))
        self.assertIn("perhaps enqueued", done.stderr)

    def test_single_call_is_repeated(self):
        proxy = CuttingProxy(self.node.address, reset(INADEQUATE_SECURITY), 1000, every=2)
        self.through(proxy, "enqueue", "single", "x" * 2000)
        self.assertEqual(self.ready("single"), 1)

    def test_wrong_address_is_named_when_the_users_limit_ends(self) -> None:
        for cut in http_status(404), web_page:
            for line in "enqueue q x", "enqueue q --lines -", "work q --give-up 2s -- true":
                with self.subTest(line, cut=cut):
                    proxy = CuttingProxy(self.node.address, cut, bytes_max=0)
                    done = self.through(proxy, "--timeout=2s", *line.split(), stdin="x", codes=[4])
                    self.assertIn(f"{proxy.address} responded, but not as Holdfast", done.stderr)

    def test_worker_goes_on(self):
        self.node.cli("enqueue", "work", "x", "--count", 20)
        proxy = CuttingProxy(self.node.address, reset(INADEQUATE_SECURITY), 200, every=1000)
        self.through(proxy, "work", "work", "--max-jobs", 20, "--", "true")


if __name__ == "__main__":
    unittest.main()
