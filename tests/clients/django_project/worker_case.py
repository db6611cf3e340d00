"""Runs the real management command for a test."""

import pathlib
import sys
import unittest

from tests.harness.process import Process


class WorkerTest(unittest.TestCase):
    def work(self, *flags):
        command = [sys.executable, "-m", "django", "holdfast_worker", *flags]
        self.worker = self.enterContext(Process(command, cwd=pathlib.Path(__file__).parent))
        self.addCleanup(self.worker.stop)

    def reach(self, result, status="SUCCESSFUL"):
        self.worker.wait_until(
            lambda: result.refresh() or result.is_finished or result.status == status)
        self.assertEqual(result.status, status, result.errors)
        return result

    def signals_of(self, result):
        lines = self.worker.log.read_text().splitlines()
        return [line.partition(" ")[2] for line in lines if line.startswith(result.id)]
