"""Handlers in child processes."""

import functools
import os
import re
import signal
import subprocess
import threading
import time
from decimal import Decimal
from unittest import mock

from node_case import PATIENCE_S, NodeTest, is_running, main, wait_until

from holdfast_queue import Bury, Retry, Snooze, TypedJson
from holdfast_queue._worker import _processes


class ProcessesTest(NodeTest):
    def test_a_crash_fails_only_its_job_and_children_are_reused(self):
        def handler(job):
            if job.data == "kill":
                os.kill(os.getpid(), signal.SIGKILL)
            if job.data == "exit":
                os._exit(0)
            (self.folder / str(os.getpid())).touch()

        killed, exited, *_ = self.hf.enqueue_many(self.queue, ["kill", "exit", *range(20)])
        worker = self.work(handler, processes=True, concurrency=2, backoff="1h")
        wait_until(lambda: self.kinds().count("done") == 20)
        self.assertIn("killed by SIGKILL", self.failure(killed).message)
        self.assertIn("exit code 0", self.failure(exited).message)
        pids = [int(path.name) for path in self.folder.iterdir()]
        self.assertIn(len(pids), (1, 2))
        self.assertNotIn(os.getpid(), pids)
        self.assertTrue(worker.close())
        self.assertFalse(any(map(is_running, pids)))

    def test_the_timeout_begins_when_the_job_has_a_child(self):
        """On a busy machine, jobs timed out while they waited for their fork."""
        take, was_cancelled = _processes.Processes._take, []

        def slow_take(processes):
            (run,) = worker._engines.all[0]._running.values()
            was_cancelled.append(run.job.cancelled.wait(0.5))
            return take(processes)

        with mock.patch.object(_processes.Processes, "_take", slow_take):
            worker = self.work(
                lambda job: job.cancelled.wait() / 0, processes=True, timeout=0.01, backoff="1h"
            )
            self.assertEqual(self.failure(self.hf.enqueue(self.queue, 0)).type, "JobTimeout")
        self.assertEqual(was_cancelled, [False])

    def test_outcomes_and_exceptions_reach_the_server(self):
        class Local(Exception):
            lock = threading.Lock()

        class Later(Retry):
            def __init__(self):
                super().__init__("later", delay="1h")

        def handler(job):
            raise [Bury("no"), Snooze(delay="1h"), Later(), Local("local"), KeyError("k")][job.data]

        ids = self.hf.enqueue_many(self.queue, range(5))
        self.work(handler, processes=True, backoff="2h")
        wait_until(lambda: len(self.kinds()) == 5)
        jobs = [self.hf.get_job(job_id) for job_id in ids]
        self.assertEqual([job.state for job in jobs], ["buried"] + 4 * ["delayed"])
        self.assertEqual([job.failures for job in jobs], [0, 0, 1, 1, 1])
        self.assertLess((jobs[2].ready_at - jobs[2].created_at).total_seconds(), 4000)
        record = jobs[3].failure_records[0]
        self.assertEqual((record.type, record.message), ("Local", "local"))
        self.assertIn("in handler", record.stack)
        self.assertIn(KeyError, [type(event.error) for event in self.events])

    def test_a_handler_can_use_the_client_and_its_codec(self):
        self.hf = self.node.client(codec=TypedJson())
        self.addCleanup(self.hf.close)
        self.hf.enqueue(self.queue, Decimal("1.10"), attributes={"to": "next"})
        self.work(lambda job: self.hf.submit(job.attributes["to"], job.data * 2), processes=True)
        wait_until(lambda: self.kinds() == ["done"])
        self.assertEqual([job.data for job in self.hf.reserve("next")], [Decimal("2.20")])

    def test_a_timeout_kills_the_handler_and_what_it_started(self):
        def handler(job):
            if job.data:
                started = subprocess.Popen(["sleep", "100"])
                (self.folder / "pid").write_text(str(started.pid))
                re.match("(a*)*b", "a" * 100)  # holds the interpreter's lock

        hung, _ = self.hf.enqueue_many(self.queue, [1, 0])
        self.work(handler, processes=True, concurrency=1, timeout=1, backoff="1h")
        wait_until(lambda: sorted(self.kinds()) == ["done", "failed"])
        self.assertEqual(self.failure(hung).type, "JobTimeout")
        wait_until(lambda: not is_running((self.folder / "pid").read_text()))

    def test_close_kills_a_handler_and_gives_its_job_back(self):
        job_id = self.hf.enqueue(self.queue, 0)
        worker = self.work(lambda job: time.sleep(PATIENCE_S), processes=True, stop_timeout=0)
        wait_until(lambda: worker.status().running)
        worker.close()
        wait_until(lambda: self.kinds() == ["returned"])
        self.assertEqual(self.hf.get_job(job_id).failures, 0)

    def test_a_process_that_dies_between_jobs_fails_none(self):
        def handler(job):
            (self.folder / "pids").write_text(f"{os.getpid()} {os.getppid()}")

        self.work(handler, processes=True)
        for done, victim in enumerate((0, 1, 0), 1):
            self.hf.enqueue(self.queue, 0)
            wait_until(lambda done=done: self.kinds() == ["done"] * done)
            pids = (self.folder / "pids").read_text().split()
            os.kill(int(pids[victim]), signal.SIGKILL)
            wait_until(lambda dead=pids[: victim + 1]: not any(map(is_running, dead)))

    def test_a_child_that_does_not_read_its_job_is_killed(self):
        def handler(job):
            (self.folder / "pid").write_text(f"{os.getpid()} {len(job.body)}")

        self.work(handler, processes=True, concurrency=1, timeout=2, grace=0.1, backoff="1h")
        largest = bytes(1 << 20)
        self.hf.enqueue(self.queue, largest)
        wait_until(lambda: self.kinds() == ["done"])
        pid, size = map(int, (self.folder / "pid").read_text().split())
        self.assertEqual(size, len(largest))
        os.kill(pid, signal.SIGSTOP)
        self.assertEqual(self.failure(self.hf.enqueue(self.queue, largest)).type, "JobTimeout")
        wait_until(lambda: not is_running(pid))

    def test_a_fork_that_hangs_is_replaced(self):
        def hang(hanging):
            with (self.folder / self.queue).open("a") as forks:
                forks.write("x")
                number = forks.tell()
            if number in hanging:
                time.sleep(PATIENCE_S)

        # The first fork is the nursery, and the second its child.
        for hanging, patience, kind in (
            ([1], 2, "done"),
            ([2], 2, "done"),
            (range(9), 0, "failed"),
        ):
            self.queue += "x"
            self.events.clear()
            job_id = self.hf.enqueue(self.queue, 0)
            limits = mock.patch.multiple(_processes, _START_S=patience, _EXIT_S=0.2)
            with limits, mock.patch("gc.freeze", functools.partial(hang, hanging)):
                worker = self.work(lambda job: None, processes=True, backoff="1h")
                self.assertEqual(wait_until(self.kinds), [kind])
                worker.close()
        self.assertIn("forks of this program hang", self.failure(job_id).message)

    # gRPC can abort a fresh fork. That failed a job whose handler had not run.
    def test_a_fork_that_crashes_is_replaced(self):
        def crash(crashing):
            with (self.folder / self.queue).open("a") as forks:
                forks.write("x")
                number = forks.tell()
            if number in crashing:
                os.kill(os.getpid(), signal.SIGKILL)

        for crashing, kind in (([1], "done"), ([2], "done"), (range(99), "failed")):
            self.queue += "x"
            self.events.clear()
            job_id = self.hf.enqueue(self.queue, 0)
            with mock.patch("gc.freeze", functools.partial(crash, crashing)):
                worker = self.work(lambda job: None, processes=True, backoff="1h")
                self.assertEqual(wait_until(self.kinds), [kind])
                worker.close()
        self.assertIn("could not start", self.failure(job_id).message)

    # gRPC's fork handlers raced with its threads, and could deadlock the worker in os.fork().
    def test_grpc_is_stopped_for_the_fork_and_clients_go_on(self):
        process = self.program("""
            import contextlib, pathlib
            def native_threads():
                names = set()
                for path in pathlib.Path("/proc/self/task").iterdir():
                    with contextlib.suppress(OSError):
                        names.add((path / "comm").read_text())
                return names - {pathlib.Path("/proc/self/comm").read_text()}
            other = Client(hf.endpoints)
            hf.enqueue(QUEUE, 1), other.enqueue(QUEUE + ".other", 2)
            assert native_threads()
            sys.modules["holdfast_queue._transport._grpc_use"]._THREADS_END_S = 30
            at_forks = []
            os.register_at_fork(before=lambda: at_forks.append(native_threads()))
            worker = Worker(hf, processes=True)
            worker.job(QUEUE)(lambda job: other.enqueue(QUEUE + ".next", 3))
            with worker:
                print(at_forks, other.reserve(QUEUE + ".next", wait=30)[0].data)
        """)
        self.assertEqual(process.wait(PATIENCE_S), 0, self.output())
        self.assertIn("[set()] 3", self.output())

    def test_the_fork_leaves_the_stream_of_another_worker_alone(self):
        self.work(lambda job: None)
        wait_until(lambda: self.events)
        first, self.queue = self.queue, self.queue + "x"
        self.work(lambda job: None, processes=True, on_event=None)
        self.hf.enqueue(first, 0)
        wait_until(self.kinds)
        self.assertEqual([event.kind for event in self.events], ["connected", "done"])

    PROGRAM = """
        worker = Worker(hf, processes=True)
        @worker.job(QUEUE)
        def handle(job):
            print(f"pids {os.getpid()} {os.getppid()}.")
            while not os.path.exists("go"):
                time.sleep(0.01)
        worker.run()
    """

    def start_program(self):
        self.hf.enqueue(self.queue, 0)
        process = self.program(self.PROGRAM)
        pids = wait_until(lambda: re.search(r"pids (\d+) (\d+)\.", self.output())).groups()
        return process, [int(pid) for pid in pids]

    def test_children_die_with_their_worker(self):
        process, pids = self.start_program()
        process.kill()
        wait_until(lambda: not any(map(is_running, pids)))

    def test_sigterm_to_every_process_lets_the_job_finish(self):
        process, pids = self.start_program()
        for pid in (process.pid, *pids):
            os.kill(pid, signal.SIGTERM)
        (self.folder / "go").touch()
        self.assertEqual(process.wait(PATIENCE_S), 0, self.output())
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_deleted, 1)


if __name__ == "__main__":
    main()
