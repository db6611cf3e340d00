"""The tables compare the right figures, and hide no bad round."""

import unittest

from tests.bench.replicated_load import report


def rates(*values: float) -> list[report.Figures]:
    return [{"jobs/s": value} for value in values]


class ReportTest(unittest.TestCase):
    def test_the_ratio_is_to_the_fastest_peer_that_syncs(self) -> None:
        text = report.tables({"sustained": {
            "holdfast": rates(900, 400, 100), "rabbitmq": rates(50), "nats": rates(80),
            "nats-batched": rates(100), "nats-unsynced": rates(800)}})
        self.assertIn("| NATS, batches | 400 | 100 | 4.00 |", text)

    def test_a_lower_latency_is_a_lead(self) -> None:
        text = report.tables({"paced-1000": {"holdfast": [{"handler p99 ms": 2}],
                                             "rabbitmq": [{"handler p99 ms": 3, "cut": 1}]}})
        self.assertIn("| RabbitMQ (cut short) | 2 | 3 | 1.50 |", text)

    def test_one_bad_fault_shows(self) -> None:
        good: report.Figures = {"latest job": 0.25, "lost": 0, "timeouts": 0}
        text = report.tables(
            {"kill": {"holdfast": [good, {"latest job": 61, "lost": 2, "timeouts": 7}, good]}})
        for row in ("faults | 3", "latest job, median s | 0.25", "latest job, worst s | 61",
                    "lost jobs | 2", "expired leases | 7"):
            self.assertIn(f"| {row} |", text)

    def test_a_deep_backlog_is_compared_with_the_usual_one(self) -> None:
        text = report.tables({"backlog-drain": {"holdfast": rates(500)},
                              "deep-drain": {"holdfast": rates(400)}})
        self.assertIn("| 400 | 500 | 0.80 |", text)


if __name__ == "__main__":
    unittest.main()
