"""`holdfast work` under a supervisor that signals every process of the service."""

import os
import pathlib
import select
import signal
import unittest

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S

# Its argument is a file. It runs until that exists, or its folder is gone.
COMMAND = """trap 'exit 0' TERM; echo begun
while [ ! -e "$0" ] && [ -d "${0%/*}" ]; do sleep 0.05; done"""


def end_process(pid: int, target: int, number: int = signal.SIGTERM) -> bool:
    """Signals `target`, and returns whether `pid` then ends."""
    with os.fdopen(os.pidfd_open(pid)) as handle:
        os.kill(target, number)
        return bool(select.select([handle], [], [], PATIENCE_S)[0])


class ServiceStopTest(unittest.TestCase):
    def setUp(self) -> None:
        self.node = Node(self).wait_ready()
        self.job = int(self.node.cli("enqueue", "q", "x").stdout)
        self.gate = self.node.folder / "gate"
        self.worker = self.enterContext(Process(
            [HOLDFAST, "work", "q", "--endpoint", self.node.address, "--",
             "sh", "-c", COMMAND, self.gate], start_new_session=True))
        self.await_log("begun")
        tasks = pathlib.Path(f"/proc/{self.worker.pid}/task")
        self.idle, self.command = (
            int(pid) for file in tasks.glob("*/children") for pid in file.read_text().split())

    def await_log(self, text: str) -> None:
        self.worker.wait_until(lambda: text in self.worker.log_tail())

    def expect_counts(self, counts: str) -> None:
        self.assertEqual(self.worker.wait(), 0)
        self.assertIn(counts, self.worker.log_tail())

    def test_job_goes_back_if_all_processes_are_signalled(self) -> None:
        for pid in self.worker.pid, self.idle, self.command:
            os.kill(pid, signal.SIGTERM)
        self.expect_counts("0 done, 0 failed, 1 returned")
        self.assertEqual(self.node.ask("jobs", "show", self.job)["state"], "ready")

    def test_command_does_not_outlive_a_killed_worker(self) -> None:
        self.assertTrue(end_process(self.command, self.worker.pid, signal.SIGKILL))
        self.assertEqual(self.node.ask("jobs", "show", self.job)["state"], "reserved")

    def test_command_that_dies_in_the_stop_costs_no_attempt(self) -> None:
        self.worker.signal(signal.SIGTERM)
        self.await_log("waiting for the running commands")
        for pid in self.idle, self.command:
            os.kill(pid, signal.SIGUSR1)
        self.expect_counts("0 done, 0 failed, 1 returned")

    def test_command_that_fails_by_itself_in_the_stop_costs_an_attempt(self) -> None:
        self.worker.signal(signal.SIGTERM)
        self.await_log("waiting for the running commands")
        os.kill(self.command, signal.SIGKILL)
        self.expect_counts("0 done, 1 failed, 0 returned")

    def test_job_goes_back_if_its_command_ends_before_the_others_are_signalled(self) -> None:
        # The pause keeps the result independent of this test's speed.
        self.worker.signal(signal.SIGSTOP)
        self.assertTrue(end_process(self.command, self.command))
        self.worker.signal(signal.SIGTERM)
        os.kill(self.idle, signal.SIGSTOP)
        os.kill(self.idle, signal.SIGTERM)
        self.worker.signal(signal.SIGCONT)
        self.expect_counts("0 done, 0 failed, 1 returned")

    def test_command_finishes_after_a_signal_to_the_workers_group(self) -> None:
        os.killpg(self.worker.pid, signal.SIGINT)
        self.await_log("waiting for the running commands")
        self.gate.touch()
        self.expect_counts("1 done, 0 failed, 0 returned")

    def test_stray_signal_does_not_affect_later_commands(self) -> None:
        self.assertTrue(end_process(self.idle, self.idle))
        self.gate.touch()
        self.worker.wait_until(lambda: self.worker.log_tail().count("begun") == 2)
        self.worker.signal(signal.SIGTERM)
        self.expect_counts("1 done, 0 failed, 1 returned")

    def test_idle_child_ends_with_a_killed_worker(self) -> None:
        self.assertTrue(end_process(self.idle, self.worker.pid, signal.SIGKILL))


if __name__ == "__main__":
    unittest.main()
