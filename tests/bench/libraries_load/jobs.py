"""The loads of jobs, and the contract of each language's program.

A job is {"i": its number, "t": the time of its enqueue in ms or 0, "pad": 60 times "x"}.

If the variable QUEUE is set, the program is that queue's worker, with CONCURRENCY and PREFETCH
(0: the default). Its handler adds one to byte i of the file RUNS. Before that, unless t is 0, it
writes the ms since t as little-endian double i of the file DELAYS.

Otherwise it is a producer, which reads lines of JSON with "op" and "queue":

  prepare  creates the tables, if the library needs any
  add      enqueues "count" jobs from number "first", one in each call, from "width" callers.
           With "gap", a caller sleeps that many ms before each job, and sets t
  bulk     enqueues such jobs in calls of 1,000
  left     counts the unfinished jobs

It responds to each with a line: {"seconds": in all, "ms": [for each add], "left": the count}.
"""

import contextlib
import mmap
import pathlib
import signal
import statistics
import struct
import time
from collections.abc import Callable
from typing import Any

from tests.bench.libraries_load import meter
from tests.bench.libraries_load.plan import Figures
from tests.bench.libraries_load.program import Program
from tests.bench.libraries_load.servers import Server, Site
from tests.harness.wait import Failed

_JOBS_MAX = 1 << 22
_STARTS = 3
# Our libraries replace their stream every 20 s, so fewer calls would leave that cost out.
_PACED_JOBS = 20
# The concurrency and the prefetch of each queue's worker.
_QUEUES = {"wide": (64, 0), "narrow": (1, 0), "ahead": (1, 64)}
# The jobs in a load, with one in flight and with many. Slow systems get fewer.
_SIZES = {
    "node": {"holdfast": (1000, 6000), "bullmq": (1000, 2000)},
    "python": {"holdfast": (500, 2000), "holdfast-async": (500, 2000), "celery": (150, 300),
               "dramatiq": (300, 700)},
    "go": {"holdfast": (1000, 10000), "asynq": (500, 1500), "river": (300, 2000)},
    "java": {"holdfast": (1000, 6000), "jobrunr": (500, 1500)},
}


def _mapped(path: pathlib.Path, size: int) -> mmap.mmap:
    with path.open("w+b") as file:
        file.truncate(size)
        return mmap.mmap(file.fileno(), 0)


def _start_worker(site: Site, queue: str, env: dict[str, str]) -> Program:
    slots, ahead = _QUEUES[queue]
    env = {**env, "QUEUE": queue, "CONCURRENCY": str(slots), "PREFETCH": str(ahead)}
    command = site.cache.command(site.system)
    if site.system.library == "celery":
        env["C_FORCE_ROOT"] = "1"
        command = ["bin/celery", "-A", "with_celery", "worker", "-Q", queue, "-n", queue,
                   "-c", slots, "-P", "gevent" if slots > 1 else "prefork",
                   "--prefetch-multiplier", ahead or 4,
                   "--without-gossip", "--without-mingle", "--without-heartbeat"]
    elif site.system.library == "dramatiq":
        env["dramatiq_queue_prefetch"] = str(ahead)
        command = ["bin/dramatiq", "with_dramatiq", "-p", 1, "-t", slots, "-Q", queue]
    worker = Program(command, site.cache.home(site.system), env, responds=False)
    site.stack.callback(worker.close)
    return worker


class Jobs:
    """One system's producer and workers. They have run `total` jobs, and `repeats` of them again.

    The programs live through all rounds, so they are warm. The loads that only enqueue leave their
    jobs in the queue "wide", whose worker is stopped until the next drain.
    """

    def __init__(self, site: Site, server: Server) -> None:
        self.total = self.repeats = self._done = 0
        self._site, self._server = site, server
        runs, delays = site.folder / "runs", site.folder / "delays"
        self._env = {**server.client_env, "RUNS": str(runs), "DELAYS": str(delays), "QUEUE": ""}
        self._runs = site.stack.enter_context(_mapped(runs, _JOBS_MAX))
        self._delays = site.stack.enter_context(_mapped(delays, 8 * _JOBS_MAX))
        self._workers: dict[str, Program] = {}
        self._producer = site.stack.enter_context(contextlib.closing(self._new_producer()))

    def turn(self, loads: list[str], scale: float) -> dict[str, Figures]:
        """Fails unless every job runs and every queue ends empty."""
        def scaled(count: float) -> int:
            return max(2, int(count * scale))

        system = self._site.system
        few, many = _SIZES[system.suite][system.library]
        # With one thread, Dramatiq sleeps whenever its two prefetched jobs are unfinished.
        narrow = 30 if system.library == "dramatiq" else few * 0.6
        measures: dict[str, Callable[[], Figures]] = {
            "lone": lambda: self._enqueue(scaled(few), "add"),
            "concurrent": lambda: self._enqueue(scaled(many), "add", width=64),
            "bulk": lambda: self._enqueue(scaled(many), "bulk"),
            "drain64": lambda: self._drain("wide", scaled(few + 2 * many)),
            "drain1": lambda: self._drain("narrow", scaled(narrow)),
            "prefetch": lambda: self._drain("ahead", scaled(many)),
            "latency": lambda: self._latency(scaled(70)),
            "start": self._start,
            "paced": lambda: self._paced(min(_PACED_JOBS, scaled(_PACED_JOBS))),
        }
        figures = {load: measures[load]() for load in loads}
        self._finish("wide")
        self.repeats = sum(self._runs[:self.total]) - self.total
        return figures

    def _new_producer(self) -> Program:
        cache, system = self._site.cache, self._site.system
        return Program(cache.command(system), cache.home(system), self._env)

    def _worker(self, queue: str) -> Program:
        if queue not in self._workers:
            self._producer.ask(op="prepare", queue=queue)
            self._add(self._producer, queue, 1, "bulk")
            self._workers[queue] = _start_worker(self._site, queue, self._env)
            self._finish(queue)
        return self._workers[queue]

    def _add(self, producer: Program, queue: str, count: int, op: str, *, width: int = 1,
             gap: int = 0) -> Any:
        first, self.total = self.total, self.total + count
        if self.total > _JOBS_MAX:
            raise Failed(f"more than {_JOBS_MAX:,} jobs: lower --scale or --rounds")
        return producer.ask(op=op, queue=queue, first=first, count=count, width=width, gap=gap)

    def _have_all_run(self) -> bool:
        return self._runs.find(b"\0", self._done, self.total) < 0

    def _finish(self, queue: str) -> None:
        """Waits for the remaining jobs, which must all be in this queue."""
        if self._done < self.total:
            worker = self._workers[queue]
            worker.signal(signal.SIGCONT)
            worker.wait_until(self._have_all_run, "every job to run")
            worker.wait_until(lambda: not self._producer.ask(op="left", queue=queue)["left"],
                              "an empty queue")
            self._done = self.total

    def _enqueue(self, count: int, op: str, width: int = 1) -> Figures:
        self._worker("wide").signal(signal.SIGSTOP)
        # Reopens the streams and connections that have closed since the last turn.
        self._add(self._producer, "wide", 64, op, width=width)
        used = meter.Meter(self._producer.pid, self._server.pids)
        response = self._add(self._producer, "wide", count, op, width=width)
        return {"rate": count / response["seconds"], **used.per(count),
                **meter.percentiles(response["ms"])}

    def _drain(self, queue: str, at_least: int) -> Figures:
        if queue != "wide":
            self._finish("wide")
        worker = self._worker(queue)
        worker.signal(signal.SIGSTOP)
        self._add(self._producer, queue, max(0, at_least - (self.total - self._done)), "bulk")
        count, used = self.total - self._done, meter.Meter(worker.pid, self._server.pids)
        worker.signal(signal.SIGCONT)
        # The clock starts at the first job, so a worker loses nothing by polling.
        worker.wait_until(lambda: self._runs.find(b"\1", self._done, self.total) >= 0,
                          "the first job", pause_s=0.001)
        begin = time.monotonic()
        worker.wait_until(self._have_all_run, "every job to run", pause_s=0.003)
        seconds = time.monotonic() - begin
        self._finish(queue)
        return {"rate": count / seconds, **used.per(count), "mib": meter.resident_mib(worker.pid)}

    def _latency(self, count: int) -> Figures:
        self._finish("wide")
        used = meter.Meter(self._worker("wide").pid, self._server.pids)
        self._add(self._producer, "wide", count, "add", gap=10)
        self._finish("wide")
        ms = struct.unpack_from(f"<{count}d", self._delays, 8 * (self.total - count))
        return {"rate": 1000 / statistics.median(ms), **used.per(count), **meter.percentiles(ms)}

    def _paced(self, count: int) -> Figures:
        self._finish("wide")
        self._worker("wide")
        used = meter.Meter(self._producer.pid, self._server.pids)
        ms = self._add(self._producer, "wide", count, "add", gap=1000)["ms"]
        return {"rate": 1000 / statistics.median(ms), **used.per(count), **meter.percentiles(ms)}

    def _start(self) -> Figures:
        self._finish("wide")
        self._worker("wide")
        starts = []
        for _ in range(_STARTS):
            begin = time.monotonic()
            with contextlib.closing(self._new_producer()) as producer:
                self._add(producer, "wide", 1, "add")
                seconds = time.monotonic() - begin
                starts.append({"rate": 1 / seconds, "p50_ms": 1000 * seconds,
                               "client_us": meter.cpu_us(producer.pid),
                               "mib": meter.resident_mib(producer.pid)})
        return {name: statistics.median(start[name] for start in starts) for name in starts[0]}
