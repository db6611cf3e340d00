"""A Celery application with its own namespace, and its real workers."""

import contextlib
import json
import os
import pathlib
import sys
import unittest
import uuid

import shop
from holdfast_queue import Client

from tests.harness.no_warnings import STRICT, check_no_warnings
from tests.harness.process import Process, run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

HERE = pathlib.Path(__file__).resolve().parent


class Shop(contextlib.ExitStack):
    """`app` is a producer in this process. `settings` are Celery's, for it and for the workers."""

    def __init__(self, endpoints, query="", **settings):
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(temporary_folder()))
        (self.folder / "results").mkdir()
        self.namespace = f"shop{uuid.uuid4().hex[:8]}"
        self.settings = {"broker_url": f"holdfast://{endpoints}/{self.namespace}?{query}",
                         "result_backend": f"file://{self.folder}/results", **settings}
        self.app = shop.create(self.settings)
        self.app.set_current()
        self.callback(self.app.close)
        self.hf = self.enter_context(Client(endpoints))
        self.env = {**STRICT, "SHOP_SETTINGS": json.dumps(self.settings), "C_FORCE_ROOT": "1",
                    "SHOP_RUNS": str(self.folder / "runs"),
                    "PYTHONPATH": os.pathsep.join(map(str, [HERE, HERE.parents[2]]))}
        self._workers = 0

    def __getitem__(self, task):
        return self.app.tasks[task]

    def start(self, *arguments, **env):
        """Runs a command of Celery in its own process group."""
        command = [sys.executable, "-m", "celery", "-A", "shop", *arguments]
        return self.enter_context(Process(command, env={**self.env, **env}, start_new_session=True))

    def worker(self, *flags, wait=True, **env):
        self._workers += 1
        worker = self.start("worker", "-l", "info", "-c", "2", "-n", f"w{self._workers}@shop",
                            *flags, **env)
        if wait:
            worker.wait_until(lambda: " ready." in worker.log.read_text(), "the worker's start")
        return worker

    def celery(self, *arguments, **options):
        return run(sys.executable, "-m", "celery", "-A", "shop", *arguments, env=self.env,
                   **options).stdout

    def runs(self, name=None):
        path = self.folder / "runs"
        lines = path.read_text().split("\n")[:-1] if path.exists() else []
        return [one for one in map(json.loads, lines) if name in (None, one["name"])]

    def names(self):
        return [one["name"] for one in self.runs()]

    def let_go(self):
        """Ends the tasks `hold`."""
        (self.folder / "runs.go").touch()

    def queue(self, name="celery"):
        return f"{self.namespace}.{name}"

    def jobs(self, state, queue="celery"):
        exists = any(one.name == self.queue(queue) for one in self.hf.list_queues(self.namespace))
        return list(self.hf.list_jobs(self.queue(queue), state)) if exists else []

    def wait_until_empty(self, timeout_s=PATIENCE_S):
        def is_empty():
            counts = self.hf.call("GetQueue", name=self.queue()).counts
            return not (counts.ready or counts.reserved or counts.delayed)

        wait_until(is_empty, "an empty queue", timeout_s=timeout_s)


class Case(unittest.TestCase):
    maxDiff = None

    def shop(self, query="", **settings):
        return self.enterContext(Shop(os.environ["SHOP_NODE"], query, **settings))

    def stop(self, worker):
        """A warm shutdown, after which the log must be clean."""
        worker.stop()
        log = worker.log.read_text()
        check_no_warnings(log)
        self.assertNotRegex(log, r"Traceback|ERROR|CRITICAL|holdfast_queue.*WARNING")


def result_of(result):
    return result.get(timeout=PATIENCE_S, interval=0.02)
