"""What the tests against a real node share. Run them as NAME_test.py HOLDFAST [TEST...]

PYTHONPATH needs the repository's root and this folder.
"""

import contextlib
import dataclasses
import itertools
import logging
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
from unittest import mock

from holdfast_queue import TemporaryNode, Worker

PATIENCE_S = 60
_names = itertools.count()


def wait_until(condition, what="it"):
    deadline = time.monotonic() + PATIENCE_S
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"{what} did not happen in time")
        time.sleep(0.01)
    return result


def is_running(pid):
    """A process keeps its files open until its last thread has ended."""
    try:
        state = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0]
        return state != "Z" or len(os.listdir(f"/proc/{pid}/task")) > 1
    except OSError:
        return False


def freeze_streams(test):
    """Until the test ends, no stream of enqueues is closed or passed over because of the time."""
    for name in (
        "_shortcut._GAP_S",
        "_shortcut._RECHECK_S",
        "_enqueue_stream._DEADLINE_S",
        "_enqueue_stream._FRESH_S",
        "_enqueue_stream._IDLE_S",
        "_enqueue_stream._OPEN_S",
        "_producer._STREAM_PATIENCE_S",
    ):
        patch = mock.patch(f"holdfast_queue._transport.{name}", 10 * PATIENCE_S)
        patch.start()
        test.addCleanup(patch.stop)


def open_stream(hf, queue):
    """Enqueues until the queue's next job travels on a stream, and returns that stream."""

    def enqueue():
        hf.enqueue(queue, "first")
        return hf.flush() and hf._nodes.current.shortcut._stream

    stream = wait_until(enqueue, "a stream")
    wait_until(lambda: stream.is_open or stream.is_over, "the opening")
    return stream


def settling_by_calls():
    """A patch with which no settlement travels on a Work stream."""
    return mock.patch("holdfast_queue._transport._link.Link.takes_settlements", False)


class NodeTest(unittest.TestCase):
    """One node for each class, and a new queue and folder for each test."""

    @classmethod
    def setUpClass(cls):
        cls.node = TemporaryNode().__enter__()
        cls.addClassCleanup(cls.node.__exit__)

    def setUp(self):
        self.queue = f"queue-{next(_names)}"
        self.events = []
        self.hf = self.node.client()
        self.addCleanup(self.hf.close)
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def worker(self, grace=30.0, **options):
        worker = Worker(self.hf, **{"on_event": self.events.append, **options})
        worker.options = dataclasses.replace(worker.options, grace=grace)
        return worker

    def work(self, handler, **options):
        worker = self.worker(**options)
        worker.job(self.queue)(handler)
        worker.start()
        return worker

    def kinds(self):
        return [event.kind for event in self.events if event.job is not None]

    def failure(self, job_id):
        return wait_until(lambda: self.hf.get_job(job_id).failure_records, "a failure")[-1]

    def program(self, code, *arguments, prefix=""):
        """Starts a program that has `hf` and QUEUE. output() returns what it has printed."""
        start = (
            "import asyncio, os, signal, sys, time\nfrom holdfast_queue import *\n"
            f"hf, QUEUE = Client({self.node.endpoint!r}), {self.queue!r}\n"
        )
        (self.folder / "program.py").write_text(prefix + start + textwrap.dedent(code))
        return self.python(*(arguments or ["program.py"]))

    def python(self, *arguments, **options):
        with (self.folder / "output").open("w") as output:
            command = [sys.executable, "-u", *arguments]
            process = subprocess.Popen(
                command,
                cwd=self.folder,
                stdout=output,
                stderr=output,
                start_new_session=True,
                **options,
            )
        self.addCleanup(_end, process)
        return process

    def output(self):
        return (self.folder / "output").read_text()

    def expect(self, text, count=1):
        try:
            wait_until(lambda: self.output().count(text) >= count)
        except AssertionError:
            self.fail(f"expected {count} times {text!r} in:\n{self.output()}")


def _end(process):
    if process.poll() is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def main():
    os.environ["HOLDFAST_BIN"] = os.path.abspath(sys.argv.pop(1))
    logging.getLogger("holdfast_queue").addHandler(logging.NullHandler())
    unittest.main()
