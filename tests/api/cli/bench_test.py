"""`holdfast bench` ends with a failure when only one of its streams breaks."""

import unittest

from tests.api.http.http_node import HOLDFAST, Node
from tests.api.proxy.cutting_proxy import CuttingProxy, reset
from tests.harness.process import run

INTERNAL_ERROR = 2


class BenchTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()

    def bench_with_one_cut(self, *arguments: object) -> None:
        proxy = CuttingProxy(self.node.address, reset(INTERNAL_ERROR), bytes_max=2000, every=10**9)
        self.addCleanup(proxy.close)
        said = run(HOLDFAST, "bench", *arguments, "--endpoint", proxy.address, codes=[1])
        self.assertIn("first failure: gRPC status 13", said.stdout)
        self.assertEqual(proxy.cuts, 1)

    def test_work_stops_all_workers(self) -> None:
        self.bench_with_one_cut("work", "--seconds", 600, "--in-flight", 8)

    def test_work_stops_workers_that_wait_for_their_turn(self) -> None:
        self.bench_with_one_cut("work", "--seconds", 600, "--in-flight", 8, "--rate", 20,
                                "--body-bytes", 1500)

    def test_drain_stops_all_streams(self) -> None:
        self.node.cli("bench", "enqueue-stream", "--jobs", 20_000, "--seconds", 0)
        self.bench_with_one_cut("drain", "--seconds", 600, "--batch", 1, "--credits", 10)
        self.assertGreater(self.node.ask("queue", "get", "bench")["counts"]["ready"], 0)

    def test_a_producer_breaks_before_its_next_turn(self) -> None:
        self.bench_with_one_cut("enqueue-stream", "--seconds", 1, "--streams", 2, "--rate", 5)


if __name__ == "__main__":
    unittest.main()
