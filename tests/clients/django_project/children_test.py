"""The memory of ended tasks, and the worker's child processes."""

import os
import re
import signal

from django.core.management import CommandError, call_command
from shop import tasks
from worker_case import WorkerTest


class ChildrenTest(WorkerTest):
    def test_ended_tasks_free_their_variables(self) -> None:
        self.work("--concurrency=1")
        for task in (tasks.hoard, tasks.hoard_async):
            self.reach(task.enqueue("fail"), "FAILED")
            self.reach(task.enqueue("skip"))
        self.assertEqual(self.reach(tasks.hoarded.enqueue()).return_value, [False] * 4)

    def test_children_are_replaced(self) -> None:
        self.work("--processes", "--concurrency=1", "--max-jobs-per-child=2")
        pids = [self.reach(tasks.process_id.enqueue()).return_value for _ in range(3)]
        self.assertEqual([pid == pids[0] for pid in pids], [True, True, False])

    def test_wrong_limits_name_their_cause(self) -> None:
        with self.assertRaisesRegex(CommandError, "--max-jobs-per-child needs --processes"):
            call_command("holdfast_worker", "--max-jobs-per-child=5")
        with self.assertRaisesRegex(CommandError, "in bytes"):
            call_command("holdfast_worker", "--processes", "--max-memory-per-child=200000")

    def test_a_sigterm_to_every_process_does_not_finish_a_task(self) -> None:
        def pids() -> list[str]:
            return " ".join(re.findall(r"pids ([\d ]+)\.", self.worker.log.read_text())).split()

        self.work("--processes")
        results = [tasks.export.enqueue(code) for code in (0, 1)]
        self.worker.wait_until(lambda: len(pids()) == 6)
        for pid in dict.fromkeys(pids()):
            os.kill(int(pid), signal.SIGTERM)
        self.worker.stop()
        self.assertNotRegex(self.worker.log.read_text(), "SUCCESSFUL|FAILED")
        self.work()
        for result in results:
            self.assertEqual((self.reach(result).return_value, result.errors), ("again", []))
