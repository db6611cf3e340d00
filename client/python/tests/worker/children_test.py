"""Replaced children, and a SIGTERM to every process: children_test.py HOLDFAST"""

import os
import re
import signal
import subprocess
from collections import Counter
from typing import Any

from node_case import PATIENCE_S, NodeTest, is_running, main

from holdfast_queue import Job


class ReplacementTest(NodeTest):
    def pids(self, items: Any) -> list[int]:
        ids = self.hf.enqueue_many(self.queue, items, keep_finished="1h")
        pids = [self.hf.wait_for_job(one) for one in ids]
        self.assertEqual({self.hf.get_job(one, with_finished=True).attempts for one in ids}, {1})
        return pids

    def test_a_child_is_replaced_after_its_jobs_including_failed_ones(self) -> None:
        options = {"concurrency": 1, "backoff": "1h", "max_jobs_per_child": 3}
        self.work(lambda job: os.getpid() // job.data, processes=True, **options)
        self.assertEqual(self.failure(self.hf.enqueue(self.queue, 0)).type, "ZeroDivisionError")
        counts = Counter(self.pids([1] * 6))
        self.assertEqual(list(counts.values()), [2, 3, 1])
        self.assertEqual(list(map(is_running, counts)), [False, False, True])

    def test_each_job_of_a_call_counts(self) -> None:
        worker = self.worker(processes=True, concurrency=1, max_jobs_per_child=3)
        worker.jobs(self.queue, max_jobs=2, max_wait="1h")(lambda jobs: [os.getpid()] * len(jobs))
        with worker:
            self.assertEqual(list(Counter(self.pids(range(6))).values()), [4, 2])

    def test_a_child_is_replaced_only_for_memory_that_stays(self) -> None:
        limit, leaked = 150 << 20, []

        def handle(job: Job) -> int:
            held = b"x" * (limit if job.data else 0)
            if job.data == "leak":
                leaked.append(held)
            return os.getpid()

        self.work(handle, processes=True, concurrency=1, max_memory_per_child=limit)
        self.assertEqual(list(Counter(self.pids(["use", "", "leak", "", ""])).values()), [3, 2])

    def test_wrong_limits_name_their_cause(self) -> None:
        for options, cause in (
            ({"max_jobs_per_child": 5}, "max_jobs_per_child needs processes=True"),
            ({"max_memory_per_child": 1 << 30}, "max_memory_per_child needs processes=True"),
            ({"max_jobs_per_child": 0, "processes": True}, "must be 1 to"),
            ({"max_memory_per_child": 2_000_000, "processes": True}, "in bytes.*KiB"),
        ):
            self.assertRaisesRegex(ValueError, cause, self.worker, **options)


class ServiceStopTest(NodeTest):
    PROGRAM = """
        import subprocess
        def export(code):
            script = f'''trap "exit {code}" TERM; echo pids {os.getppid()} $PPID $$.
                         until [ -e go ]; do sleep 0.1; done'''
            subprocess.run(["sh", "-c", script], check=True)
        def train(on_signal):
            signal.signal(signal.SIGTERM, on_signal)
            os.write(1, f"pids {os.getppid()} {os.getpid()}.".encode())
            while not signals:
                time.sleep(0.1)
        signals = []
        worker = Worker(hf, processes=True)
        worker.job(QUEUE)(lambda job: {
            "exits with 0": lambda: export(0),
            "fails": lambda: export(1),
            "in a step": lambda: job.step("export", lambda: export(0)),
            "returns early": lambda: train(lambda *_: signals.append(1)),
            "dies": lambda: train(signal.SIG_DFL),
        }[job.data]())
        worker.jobs(QUEUE + ".many", max_jobs=2, max_wait="1h")(lambda jobs: export(0))
        worker.run()
    """

    def start(self, calls: int) -> subprocess.Popen[bytes]:
        process = self.program(self.PROGRAM)
        self.expect("pids", calls)
        return process

    def test_work_that_the_signal_has_cut_short_is_neither_done_nor_charged(self) -> None:
        kinds = ["exits with 0", "fails", "in a step", "returns early", "dies"]
        ids = self.hf.enqueue_many(self.queue, kinds)
        ids += self.hf.enqueue_many(self.queue + ".many", [1, 2])
        process = self.start(len(kinds) + 1)
        process.terminate()
        for pid in dict.fromkeys(" ".join(re.findall(r"pids ([\d ]+)\.", self.output())).split()):
            os.kill(int(pid), signal.SIGTERM)
        self.assertEqual(process.wait(PATIENCE_S), 0, self.output())
        jobs = [self.hf.get_job(one) for one in ids]
        self.assertEqual([(job.state, job.failures) for job in jobs], [("ready", 0)] * len(ids))
        self.assertEqual(list(self.hf.list_steps(ids[2])), [])
        self.assertIn("KillMode=mixed", self.output())

    def test_a_signal_to_the_worker_alone_lets_the_program_finish(self) -> None:
        self.hf.enqueue(self.queue, "fails")
        process = self.start(1)
        process.terminate()
        (self.folder / "go").touch()
        self.assertEqual(process.wait(PATIENCE_S), 0, self.output())
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_deleted, 1)


class GroupSignalOnThreadsTest(NodeTest):
    PROGRAM = """
        import subprocess
        worker = Worker(hf, max_attempts=1)
        SCRIPT = "echo started; until [ -e go ]; do sleep 0.1; done"
        worker.job(QUEUE)(lambda job: subprocess.run(["sh", "-c", SCRIPT], check=True))
        @worker.job(QUEUE + ".async")
        async def convert(job):
            assert await (await asyncio.create_subprocess_shell(SCRIPT)).wait() == 0
        @worker.job(QUEUE + ".bug")
        def fail_during_the_stop(job):
            print("started")
            while worker.status().state != "closing":
                time.sleep(0.01)
            raise ValueError
        worker.run()
    """

    def stop(self, number: int, *suffixes: str) -> list[tuple[str, int]]:
        ids = [self.hf.enqueue(self.queue + suffix, 1) for suffix in suffixes]
        process = self.program(self.PROGRAM)
        self.expect("started", len(ids))
        os.killpg(process.pid, number)
        self.assertEqual(process.wait(PATIENCE_S), 0, self.output())
        return [(job.state, job.failures) for job in map(self.hf.get_job, ids)]

    def test_a_job_whose_program_dies_of_the_signal_is_not_charged(self) -> None:
        self.assertEqual(self.stop(signal.SIGTERM, "", ".async"), [("ready", 0)] * 2)

    def test_other_errors_during_a_stop_still_count(self) -> None:
        self.assertEqual(self.stop(signal.SIGTERM, ".bug")[0][0], "buried")


if __name__ == "__main__":
    main()
