"""With --missed all and --no-overlap, missed ticks run in turn. They used to be skipped."""

import time
import unittest
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.api.features.job_times import tick_time
from tests.harness.wait import PATIENCE_S, wait_until


class CatchUpTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = FeatureNode(self).wait_ready()

    def take_only_job(self) -> Any:
        (job,) = self.node.reserve("q", PATIENCE_S, jobs=10)
        return job

    def test_a_punctual_tick_is_still_skipped(self) -> None:
        self.node.text("schedule set q --queue q --every 2s --missed all --no-overlap")
        self.node.await_count("q", "skipped_count", 1)
        self.take_only_job()

    def test_missed_ticks_run_in_turn_across_a_restart(self) -> None:
        node = self.node
        node.text("schedule set q --queue q --every 1s --grace 1s --missed all --no-overlap")
        job = self.take_only_job()
        node.stop()
        stopped = time.time()
        wait_until(lambda: time.time() > stopped + 5)
        node.start().wait_ready()
        self.assertIn(f"runs once job {job['id']} has ended", node.text("schedule get q --queue q"))
        ticks = []
        for ending in ("Delete", "Bury", "Delete", "Delete", "Delete"):
            self.assertEqual(node.reserve("q"), [])
            node.call(ending, leases=[job["lease"]])
            job = self.take_only_job()
            ticks.append(tick_time(job))
            if ending == "Bury":
                node.restart().wait_ready()
        self.assertLess(ticks[0], stopped + 2)
        self.assertEqual(ticks, [ticks[0] + n for n in range(5)])


if __name__ == "__main__":
    unittest.main()
