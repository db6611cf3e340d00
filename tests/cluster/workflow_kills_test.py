"""Kills at every step do not change a workflow's result: workflow_kills_test.py HOLDFAST

A video pipeline and a diamond run on three nodes, with the Python library. The worker pauses at the
start and the end of every run of a handler, and inside the step. Each pause brings one kill. The
library's dependencies come from PyPI.
"""

import collections
import json
import pathlib
import shutil
import sys
import unittest
from collections.abc import Callable

from tests.harness.cluster import Cluster
from tests.harness.process import Process, run, temporary_folder
from tests.harness.wait import PATIENCE_S

HOLDFAST = sys.argv.pop(1)
SHARDS = 4
FILES = [{"transcode": ["x", 480]}, {"transcode": ["x", 1080]}]
DUMP = {"fetch": "x"}
# By the root's queue: its result, and its children by queue.
WORKFLOWS = {
    "video": ({"publish": {"name": "x", "files": FILES}}, {"transcode": 2, "publish": 1}),
    "import": ({"link": [{"users": DUMP}, {"orders": DUMP}]},
               {"fetch": 1, "users": 1, "orders": 1, "link": 1}),
}
# Both roots run at least three times, and each run has two pauses.
ROOT_KILLS_MIN = 6


def install_library(folder: pathlib.Path) -> pathlib.Path:
    """Returns a Python that has this checkout's library."""
    shutil.copytree("client/python", folder / "client/python",
                    ignore=shutil.ignore_patterns("*.egg-info", "build"))
    run(sys.executable, "-m", "venv", "--system-site-packages", folder / "venv")
    python = folder / "venv/bin/python"
    # Without isolation there is less to download.
    for package in ("wheel", folder / "client/python"):
        run(python, "-m", "pip", "install", "--no-compile", "--no-build-isolation", package,
            timeout_s=600)
    return python


class WorkflowKills(unittest.TestCase):
    python: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.python = install_library(pathlib.Path(cls.enterClassContext(temporary_folder())))

    def setUp(self) -> None:
        self.points = pathlib.Path(self.enterContext(temporary_folder()))
        self.cluster = self.enterContext(Cluster(HOLDFAST, 3, shards=SHARDS))
        self.worker = self.enterContext(Process(
            [self.python, "tests/cluster/workflow_kills_worker.py", self.cluster.endpoints,
             self.points]))

    def check_workflow(self, queue: str, kill: Callable[[int, Callable[[], None]], None]) -> None:
        """`kill` gets the paused job's id, and a function that ends the pause."""
        node = self.cluster[0]
        root = node.cli("enqueue", queue, '"x"', "--keep-finished", "1h").stdout.strip()
        waiter = self.enterContext(Process(
            [node.binary, "jobs", "wait", root, "--endpoint", self.cluster.endpoints]))
        kills: collections.Counter[str] = collections.Counter()
        while True:
            self.worker.wait_until(
                lambda: any(self.points.glob("*.paused")) or not waiter.running(),
                "the next pause or the result", pause_s=0.005)
            if (paused := next(self.points.glob("*.paused"), None)) is None:
                break
            point, job_id, _ = paused.name.split(".")
            print("kill at", point, flush=True)
            paused.unlink()
            kill(int(job_id), (self.points / f"{point}.seen").touch)
            kills[point.split()[0]] += 1
        self.assertEqual(waiter.wait(PATIENCE_S), 0, waiter.log_tail())
        result, children = WORKFLOWS[queue]
        self.assertEqual(json.loads(node.cli("jobs", "wait", root).stdout), result)
        self.assertGreaterEqual(kills.pop(queue), ROOT_KILLS_MIN)
        self.assertEqual(kills, {name: 2 * count for name, count in children.items()})
        for name, count in children.items():
            counts = node.ask("queue", "show", name)["counts"]
            self.assertEqual((counts["total_enqueued"], counts["bytes"]), (count, 0), name)

    def test_worker_is_killed(self) -> None:
        def kill(_: int, resume: Callable[[], None]) -> None:
            self.worker.kill()
            resume()
            self.worker.start()

        for queue in WORKFLOWS:
            self.check_workflow(queue, kill)

    def test_leader_is_killed(self) -> None:
        def kill(job_id: int, resume: Callable[[], None]) -> None:
            number = self.worker.wait_until(
                lambda: self.cluster[0].ask("cluster", "status")["leaders"][job_id % SHARDS])
            # The kill races with the call that the worker makes next.
            resume()
            self.cluster[number - 1].kill()
            self.cluster[number - 1].start()
            self.cluster.wait_ready()

        for queue in WORKFLOWS:
            self.check_workflow(queue, kill)


if __name__ == "__main__":
    unittest.main()
