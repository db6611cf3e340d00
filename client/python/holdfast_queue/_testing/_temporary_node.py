"""TemporaryNode: a real node for users' tests."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterable
from datetime import datetime, timezone
from typing import Any, Callable

from .._client._client import Client
from .._model import _real_time as time
from .._model._checks import flag, several, whole, wrong_type
from .._model._durations import Duration, seconds
from .._model._job_rules import check_queue
from .._model._released_names import keep_released_name
from .._worker._worker import Worker
from ._test_clock import DrainResult, NodeClock

_ADDRESS = re.compile(r"serves gRPC on (\S+:\d+): ")
_DEFAULTS = {"--listen": "127.0.0.1:0", "--listen-beanstalk": "none", "--listen-http": "none"}
_CHECK_S = 0.02
# Its input ends when this process does, so even a test run that is killed leaves nothing behind.
_GUARD = 'read line; kill -9 "$1"; rm -rf "$2"'


def _packaged_binary() -> str | None:
    """The program of the package holdfast-server, whose folder may not be on the PATH."""
    from importlib import metadata  # noqa: PLC0415 - slow, and only tests need it

    try:
        package = metadata.distribution("holdfast-server")
    except metadata.PackageNotFoundError:
        return None
    recorded = [str(file) for file in package.files or () if file.name == "holdfast"]
    # After `pip install --target`, the record names a wrong folder.
    for name in ("bin/holdfast", *recorded):
        if path := shutil.which(str(package.locate_file(name))):
            return path
    return None


def _find_binary(given: str | os.PathLike[str] | None) -> str:
    named = given or os.environ.get("HOLDFAST_BIN")
    name = os.fspath(named or "holdfast")
    path = shutil.which(name) or (None if named else _packaged_binary())
    if path is None:
        raise FileNotFoundError(
            f"could not find the server program {name!r}; install the package holdfast-server, "
            "pass the program's path as `binary`, set HOLDFAST_BIN, or put `holdfast` on the PATH. "
            "The server needs Linux: on macOS run its container, and on Windows use WSL. "
            "See docs/install.md"
        )
    return path


class TemporaryNode:
    """Runs an empty node on a free loopback port while its context lasts, then deletes its data.

        with TemporaryNode() as node:
            node.client().enqueue("mail", {"to": "anna"})

    binary: the server's program; default: HOLDFAST_BIN, or else `holdfast` on the PATH, or else
        that of the package holdfast-server, even if the virtual environment is not activated.
    flags: further arguments for `holdfast serve`. timeout: how long the start may take.
    test_clock: enables advance(), now() and drain(). The node must be single and empty.
    endpoint: HOST:PORT, once it has started.
    """

    def __init__(
        self,
        binary: str | os.PathLike[str] | None = None,
        *,
        flags: Iterable[object] = (),
        timeout: Duration = 60,
        test_clock: bool = False,
    ) -> None:
        self._binary = _find_binary(binary)
        self._flags = [str(one) for one in several(flags, "flags")]
        self._has_clock = flag(test_clock, "test_clock")
        self._clock: NodeClock | None = None
        self._timeout = seconds(timeout, "timeout")
        self._cleanup = contextlib.ExitStack()
        self.endpoint = ""

    def client(self, **options: Any) -> Client:
        """Returns a new Client for the node. It is closed with the node."""
        return self._cleanup.enter_context(Client(self.endpoint, **options))

    def now(self) -> datetime:
        """The node's time, which is ahead of the real one by all that was skipped."""
        return datetime.fromtimestamp(self._test_clock().send("advance 0")[0] / 1e6, timezone.utc)

    def advance(self, duration: Duration) -> None:
        """Moves the node's clock forward, and returns once all that became due is applied.

        A running job loses its lease if that ends on the way.
        """
        self._test_clock().send(f"advance {round(seconds(duration) * 1e6)}")

    def drain(
        self,
        worker: Worker,
        *,
        advance: bool = True,
        timeout: Duration = 30,
        max_failures: int = 1000,
    ) -> DrainResult:
        """Runs the worker until its queues have no work left, and then stops it.

        advance: whether the clock skips ahead whenever their jobs only wait for time to pass.
        Raises a DrainError after `timeout` in real time, or more than max_failures failed attempts.
        A worker that has not started can be drained again. A running one is closed.
        """
        return self._start_drain(worker, None, advance, timeout, max_failures)(threading.Event())

    async def drain_async(
        self,
        worker: Worker,
        *,
        advance: bool = True,
        timeout: Duration = 30,
        max_failures: int = 1000,
    ) -> DrainResult:
        """The same, but `async def` handlers run on the caller's event loop.

        If it is cancelled, it stops the worker first.
        """
        loop = asyncio.get_running_loop()
        finish = self._start_drain(worker, loop, advance, timeout, max_failures)
        stop = threading.Event()
        future = loop.run_in_executor(None, finish, stop)
        try:
            return await asyncio.shield(future)
        except asyncio.CancelledError:
            stop.set()
            with contextlib.suppress(Exception):
                await asyncio.shield(future)
            raise

    def _start_drain(
        self, worker: Worker, loop: Any, advance: bool, timeout: Duration, max_failures: int
    ) -> Callable[[threading.Event], DrainResult]:
        clock = self._test_clock()
        if not isinstance(worker, Worker):
            raise wrong_type("worker", worker, "a Worker")
        skips, limit = flag(advance, "advance"), seconds(timeout, "timeout")
        failures = whole(max_failures, "max_failures")
        for queue in worker.handlers.queues:
            check_queue(queue)
        if worker._engines is None:
            worker = copy.copy(worker)
            worker._start(loop)
        elif worker.status().state == "closed":
            raise RuntimeError("the worker is closed: drain one that has not started")
        return lambda stop: clock.drain(
            worker, stop, advance=skips, timeout=limit, failures=failures
        )

    def _test_clock(self) -> NodeClock:
        if self._clock is None:
            raise RuntimeError(
                "the node has no test clock: use `with TemporaryNode(test_clock=True)`, "
                "or the fixture holdfast_node_with_clock"
            )
        return self._clock

    def __enter__(self) -> TemporaryNode:
        try:
            self._start()
        except BaseException:
            self._cleanup.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._cleanup.close()

    def _start(self) -> None:
        folder = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-node-"))
        self._cleanup.callback(shutil.rmtree, folder, ignore_errors=True)
        named = {one.partition("=")[0] for one in self._flags}
        defaults = {**_DEFAULTS, "--data-dir": str(folder / "data")}
        flags = [f"{name}={value}" for name, value in defaults.items() if name not in named]
        flags += ["--test-clock"] if self._has_clock else []
        # The developer's settings for other nodes must not reach this one.
        environment = {k: v for k, v in os.environ.items() if not k.startswith("HOLDFAST_")}
        log = folder / "log"
        with log.open("wb") as output:
            process = subprocess.Popen(
                [self._binary, "serve", *flags, *self._flags],
                env=environment,
                stdin=subprocess.PIPE if self._has_clock else subprocess.DEVNULL,
                stdout=subprocess.PIPE if self._has_clock else output,
                stderr=output,
                bufsize=0,
            )
        if process.stdin and process.stdout:
            self._clock = NodeClock(process.stdin, process.stdout)
        self._cleanup.enter_context(process)
        self._cleanup.callback(process.kill)
        guard = subprocess.Popen(
            ["/bin/sh", "-c", _GUARD, "guard", str(process.pid), str(folder)],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        self._cleanup.enter_context(guard)
        self._cleanup.callback(guard.kill)
        deadline = time.monotonic() + self._timeout
        while not (found := _ADDRESS.search(log.read_text(errors="replace"))):
            if process.poll() is not None or time.monotonic() > deadline:
                said = log.read_text(errors="replace")[-2000:]
                raise RuntimeError(f"the temporary node did not start; it printed:\n{said}")
            time.sleep(_CHECK_S)
        self.endpoint = found[1]


keep_released_name(__name__)
