"""Nothing that a handler does stops its worker silently."""

import asyncio
import json
import os
import signal
import subprocess
import sys
import threading

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import Retry


class Unprintable(Exception):
    def __str__(self):
        raise RuntimeError


class Bare(Retry):
    def __init__(self):
        pass


class Group(Exception):
    """Has the shape of an ExceptionGroup, which Python 3.9 lacks."""

    def __init__(self, message, exceptions):
        super().__init__(message)
        self.exceptions = exceptions


async def leave():
    sys.exit(3)


class SurvivalTest(NodeTest):
    def test_later_jobs_run_after_anything_that_a_handler_raises(self):
        errors = [SystemExit(2), KeyboardInterrupt(), GeneratorExit(), asyncio.CancelledError()]
        errors += [StopIteration(), Unprintable(), Bare(), Retry(delay=1e30), RecursionError()]

        def plain(job):
            if job.data < len(errors):
                raise errors[job.data]

        async def coroutine(job):
            plain(job)

        async def around(job, run):
            await run()

        for handler, middleware in ((plain, []), (coroutine, []), (plain, [around])):
            self.queue += "x"
            self.hf.enqueue_many(self.queue, range(len(errors) + 1))
            with self.subTest(handler):
                worker = self.work(handler, concurrency=1, backoff="1h", middleware=middleware)
                wait_until(lambda worker=worker: sum(worker.status().counts.values()) > len(errors))
                counts = worker.status().counts
                self.assertEqual((counts["failed"], counts["done"]), (len(errors), 1))

    def test_the_event_loop_survives_its_tasks(self):
        async def handler(job):
            if job.data == "exit":
                await asyncio.gather(leave())
            asyncio.get_running_loop().stop()
            await asyncio.sleep(0)

        self.hf.enqueue_many(self.queue, ["exit", "stop", "stop"])
        self.work(handler, concurrency=1, backoff="1h")
        wait_until(lambda: sorted(self.kinds()) == ["done", "done", "failed"])

    def test_callbacks_that_raise_stop_nothing(self):
        def on_event(event):
            self.events.append(event)
            sys.exit()

        self.hf.enqueue_many(self.queue, [0, 0, 1])
        self.work(lambda job: 1 / job.data, backoff=lambda n: None, on_event=on_event)
        wait_until(lambda: self.kinds().count("failed") >= 2 and "done" in self.kinds())

    def test_a_failure_names_the_worker_and_the_causes_in_a_group(self):
        def handler(job):
            raise Group("two failed", [KeyError("a"), Group("inner", [OSError("b")])])

        job_id = self.hf.enqueue(self.queue, 0)
        self.work(handler, name="mailer-1")
        record = self.failure(job_id)
        self.assertEqual(record.worker, "mailer-1")
        self.assertEqual(record.message, "two failed [KeyError: 'a'; Group: inner [OSError: b]]")


class StuckTest(NodeTest):
    def setUp(self):
        super().setUp()
        self.release = threading.Event()
        self.addCleanup(self.release.set)

    def hang(self, job):
        if job.data == "hang":
            self.release.wait(PATIENCE_S)

    def reports(self):
        """What `holdfast workers` says about the active workers of the queue."""
        command = [os.environ["HOLDFAST_BIN"], "--endpoint", self.node.endpoint, "--format", "json"]
        rows = json.loads(subprocess.check_output([*command, "workers", "--queue", self.queue]))
        active = [row for row in rows if row["state"] == "active"]
        return [(row["abandoned_handlers"], "stuck_time" in row) for row in active]

    def test_a_worker_without_a_slot_reports_on_each_new_stream(self):
        async def blocks_the_loop(job):
            self.hang(job)

        self.hf.enqueue(self.queue, "hang")
        worker = self.worker(concurrency=4, timeout=1, grace=0.1, backoff="1h")
        worker.job(self.queue)(blocks_the_loop)
        thread = threading.Thread(target=asyncio.run, args=(worker.run_async(),), daemon=True)
        thread.start()
        wait_until(lambda: self.reports() == [(1, True)])
        worker._engines.all[0].feed._link.cancel()
        wait_until(lambda: [event.kind for event in self.events].count("connected") == 2)
        wait_until(lambda: self.reports() == [(1, True)])
        self.release.set()
        wait_until(lambda: self.reports() == [(0, False)])
        worker.close()
        thread.join(PATIENCE_S)

    def test_a_worker_reports_hung_handlers_and_goes_on(self):
        async def blocks_the_loop(job):
            self.hang(job)

        for handler in (self.hang, blocks_the_loop):
            self.queue += "x"
            self.events.clear()
            self.release.clear()
            hung, _ = self.hf.enqueue_many(self.queue, ["hang", "good"])
            with self.assertLogs("holdfast_queue", "WARNING") as logs:
                worker = self.work(handler, concurrency=1, timeout=1, grace=0.2, backoff="1h")
                wait_until(lambda: sorted(self.kinds()) == ["done", "failed", "stuck"])
            self.assertIn("stuck", "".join(logs.output))
            self.assertEqual((worker.status().state, worker.status().abandoned), ("stuck", 1))
            wait_until(lambda: self.reports() == [(1, True)])
            self.release.set()
            wait_until(lambda worker=worker: worker.status().state == "working")
            wait_until(lambda: self.reports() == [(0, False)])
            self.assertEqual(self.failure(hung).type, "JobTimeout")

    def test_a_handler_that_ignores_a_lost_lease_gives_its_slot_back(self):
        hung, _ = self.hf.enqueue_many(self.queue, ["hang", "good"])
        worker = self.work(self.hang, concurrency=1, timeout=0, grace=0.1)
        wait_until(lambda: worker.status().running)
        self.hf.delete_jobs([hung], cancel_reserved=True)
        wait_until(lambda: sorted(self.kinds()) == ["done", "lease_lost", "stuck"])

    def test_run_ends_when_abandoned_handlers_reach_the_bound(self):
        self.hf.enqueue_many(self.queue, ["hang"] * 20)
        worker = self.worker(concurrency=2, prefetch=2, timeout=0.05, grace=0.05, backoff="1h")
        worker.job(self.queue)(self.hang)
        with self.assertRaisesRegex(RuntimeError, "stuck: 12 handlers"):
            worker.run()
        counts = self.hf.get_queue(self.queue).counts
        self.assertEqual((counts.delayed, counts.ready), (12, 8))


class SignalTest(NodeTest):
    def test_children_of_a_handler_obey_terminate_and_settle_nothing(self):
        self.hf.enqueue(self.queue, 0)
        self.program("""
            import multiprocessing
            worker = Worker(hf, on_event=lambda event: print(event.kind))
            @worker.job(QUEUE)
            def handle(job):
                for _ in range(3):
                    child = multiprocessing.get_context("fork").Process(target=signal.pause)
                    child.start(); child.terminate(); child.join()
                    print("code", child.exitcode)
                if not (pid := os.fork()):
                    sys.exit(7)
                print("code", os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
            worker.run()
        """)
        self.expect("code -15", 3)
        self.expect("code 7\ndone")

    def test_run_async_finishes_its_jobs_on_sigterm(self):
        self.hf.enqueue(self.queue, 0)
        process = self.program("""
            async def main():
                workers = [Worker(hf), Worker(hf)]
                workers[0].job("idle")(print)
                @workers[1].job(QUEUE)
                async def handle(job):
                    print("begun")
                    while workers[1].status().state != "closing":
                        await asyncio.sleep(0.01)
                await asyncio.gather(*(worker.run_async() for worker in workers))
                assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL
            asyncio.run(main())
        """)
        self.expect("begun")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0, self.output())
        self.assertEqual(self.hf.get_queue(self.queue).counts.total_deleted, 1)

    def test_run_async_leaves_the_programs_own_signal_handler_alone(self):
        process = self.program("""
            async def main():
                asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, print, "mine")
                worker = Worker(hf, on_event=lambda event: print(event.kind))
                worker.job(QUEUE)(lambda job: None)
                await worker.run_async()
            asyncio.run(main())
        """)
        self.expect("connected")
        process.send_signal(signal.SIGTERM)
        self.expect("mine")
        self.hf.enqueue(self.queue, 0)
        self.expect("done")


if __name__ == "__main__":
    main()
