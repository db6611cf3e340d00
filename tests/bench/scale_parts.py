"""The runs of tests/bench/scale that measure one hot queue, and the recipes for it."""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import re
import time
import urllib.request
from typing import Any

from tests.api.contract.nodes import Node, Nodes
from tests.api.contract.stubs import v1
from tests.bench.scale_nodes import BODY, QUEUES, SETTLE_S, Calls, cluster, load, settle
from tests.harness.ports import ANY_PORT
from tests.harness.wait import Failed, wait_until

HOT = "hot"
IN_FLIGHT = 384
# Each has a node of each zone.
PINS = ("1,2,3", "4,5,6", "7,8,9")
GOALS = {3: "at least 2.5", 16: "at least 2.3"}
MOVED_QUEUES = QUEUES[:64]


def bench_each(node: Node, queues: list[str], *arguments: object) -> tuple[int, float]:
    """Runs `holdfast bench` for all queues at once. Returns the jobs and the seconds."""
    def run(queue: str) -> int:
        result = node.ask("bench", *arguments, "--queue", queue, "--yes", timeout_s=SETTLE_S)
        if result["failures"]:
            raise Failed(f"bench {arguments[0]}: {result['first_failure']}")
        return int(result["jobs"])

    begin = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(len(queues)) as threads:
        jobs = sum(threads.map(run, queues))
    return jobs, time.monotonic() - begin


def enqueue_rate(nodes: list[Node], queues: list[str], *end: object) -> float:
    jobs, seconds = bench_each(
        nodes[0], queues, "enqueue", "--endpoint", ",".join(node.address for node in nodes),
        "--body-bytes", len(BODY), "--connections", 1,
        "--in-flight", IN_FLIGHT // len(queues), *end)
    for queue in queues:
        nodes[0].cli("purge", queue)
    return jobs / seconds


def forwarded_commands(nodes: list[Node]) -> int:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    total = 0
    for node in nodes:
        with opener.open(f"http://{node.ports()['http']}/metrics", timeout=SETTLE_S) as response:
            text = response.read().decode()
        [count] = re.findall(r"(?m)^holdfast_forwarded_commands_total (\d+)$", text)
        total += int(count)
    return total


def parts(options: argparse.Namespace) -> bool:
    with cluster(options.binary, 9, f"--log-bytes-per-second={options.log_cap}",
                 f"--listen-http={ANY_PORT}", shards=16, advertise=True) as nodes:
        first = nodes[0]
        one = enqueue_rate(nodes, [HOT], "--seconds", options.seconds)
        print(f"{'parts':20}{'jobs/s':>8}{'ratio':>8}  {'goal':14}forwarded (goal: below 1 %)")
        print(f"{'one queue':20}{one:8,.0f}", flush=True)
        # The pins come last, because they also move other shards.
        for count in sorted(options.parts or GOALS, reverse=True):
            spread = first.ask("queue", "spread", HOT, count)
            queues = [part["queue"] for part in spread]
            if is_pinned := count <= len(PINS):
                for part, pin in zip(spread, PINS, strict=False):
                    first.cli("cluster", "place", part["shard"], pin)
                settle(first)
            jobs = round(one * options.seconds * min(count, len(PINS)) / count)
            rate = enqueue_rate(nodes, queues, "--seconds", 0, "--jobs", jobs)
            before = forwarded_commands(nodes)
            cycles, _ = bench_each(first, queues, "cycle", "--client", "library", "--in-flight", 1,
                                   "--seconds", 0, "--jobs", 500)
            forwarded, calls = forwarded_commands(nodes) - before, 3 * cycles
            name = f"{count} parts" + (", pinned" if is_pinned else "")
            print(f"{name:20}{rate:8,.0f}{rate / one:8.2f}  {GOALS.get(count, ''):14}"
                  f"{forwarded} of {calls:,} calls, {forwarded / calls:.2%}", flush=True)
    return True


def streams(options: argparse.Namespace) -> bool:
    for size in (1, 3):
        with Nodes(options.binary, size) as nodes:
            leader = nodes[nodes[0].ask("queue", "spread", HOT, 1)[0]["leader"] - 1]
            seconds = []
            for scenario in ("enqueue-stream", "drain"):
                jobs, spent = bench_each(leader, [HOT], scenario, "--seconds", 0,
                                         "--jobs", options.jobs)
                if jobs != options.jobs:
                    raise Failed(f"bench {scenario}: {jobs} of {options.jobs} jobs")
                seconds.append(spent)
        print(f"streams, cluster of {size}: {jobs / seconds[0]:,.0f} jobs/s in, "
              f"{jobs / seconds[1]:,.0f} out, {jobs / sum(seconds):,.0f} whole jobs", flush=True)
    return True


class Application:
    """Numbered jobs. One in ten is delayed by an hour, and workers bury another."""

    def __init__(self) -> None:
        self.calls = Calls()
        self.acknowledged: list[int] = []
        self.done: list[int] = []
        self._numbers = itertools.count()

    def produce(self, node: Node, queue: str) -> None:
        number = next(self._numbers)
        job = {"body": b"%d" % number, "delay": {"seconds": 3600 if number % 10 == 0 else 0}}
        answer = self.calls.make(node, "Enqueue", queue=queue, jobs=[job])
        if answer and answer.results[0].job_id:
            self.acknowledged.append(number)

    def work(self, node: Node, queue: str) -> None:
        answer = self.calls.make(node, "Reserve", queues=[queue], max_jobs=100)
        for job in answer.jobs if answer else ():
            if int(job.body) % 10 == 1:
                self.calls.make(node, "Bury", leases=[job.lease])
            else:
                self.done.append(int(job.body))
                self.calls.make(node, "Delete", leases=[job.lease])

    def await_more_jobs(self) -> None:
        goal = len(self.acknowledged) + 1000
        wait_until(lambda: len(self.acknowledged) > goal, "more jobs", timeout_s=SETTLE_S)

    def stored(self, node: Node, state: Any) -> list[int]:
        pages = [self.calls.make(node, "ListJobs", queue=queue, state=state, page_size=1000,
                                 view=v1.JOB_VIEW_FULL) for queue in MOVED_QUEUES]
        return [int(job.body) for page in pages if page for job in page.jobs]


def await_drained(node: Node) -> None:
    wait_until(lambda: not any(queue["counts"]["ready"] + queue["counts"]["reserved"]
                               for queue in node.ask("queue", "list")),
               "the queues to drain", timeout_s=SETTLE_S, pause_s=0.5)


def reshard(options: argparse.Namespace) -> bool:
    app, cap = Application(), f"--log-bytes-per-second={options.log_cap}"
    with (cluster(options.binary, 9, cap, shards=16) as old,
          cluster(options.binary, 9, cap, shards=64) as new,
          contextlib.ExitStack() as workers, contextlib.ExitStack() as producers):
        for queue in MOVED_QUEUES:
            old[0].cli("queue", "set", queue, "--max-attempts", 7)
        with load(old[:3], app.work, MOVED_QUEUES):
            with load(old[:3], app.produce, MOVED_QUEUES):
                app.await_more_jobs()
                begin, settings = time.monotonic(), old[0].folder / "holdfast.yaml"
                settings.write_text(old[0].cli("export").stdout, encoding="utf-8")
                new[0].cli("apply", "-f", settings)
                workers.enter_context(load(new[:3], app.work, MOVED_QUEUES))
                producers.enter_context(load(new[:3], app.produce, MOVED_QUEUES))
                app.await_more_jobs()
            await_drained(old[0])
        left = [queue["name"] for queue in old[0].ask("queue", "list")
                if queue["counts"]["delayed"] + queue["counts"]["buried"]]
        old[0].cli("backup", "create", old[0].folder / "backup", timeout_s=SETTLE_S)
        new[0].cli("backup", "restore", old[0].folder / "backup", "--queue", *left,
                   timeout_s=SETTLE_S)
        seconds = time.monotonic() - begin
        app.await_more_jobs()
        producers.close()
        await_drained(new[0])
        workers.close()
        kept = app.stored(new[0], v1.JOB_STATE_DELAYED) + app.stored(new[0], v1.JOB_STATE_BURIED)
        is_set_alike = new[0].cli("export").stdout == old[0].cli("export").stdout
    found = collections.Counter(app.done + kept)
    lost = sum(number not in found for number in app.acknowledged)
    print(f"reshard: from 16 to 64 shards in {seconds:.0f} s. {len(app.acknowledged):,} jobs "
          f"acknowledged, {len(kept):,} delayed or buried, {lost} lost, "
          f"{found.total() - len(found)} doubled. {len(app.calls.errors)} calls failed. The "
          f"settings {'match' if is_set_alike else 'differ'}", *app.calls.errors[:10], sep="\n",
          flush=True)
    return lost == 0 and is_set_alike and not app.calls.errors
