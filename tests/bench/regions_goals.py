"""The goals of tests/bench/regions. Each prints its figures, and returns whether it is met."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import math
import os
import pathlib
import random
import shutil
import statistics
import threading
import time
from collections.abc import Iterator
from typing import Any

import grpc

from tests.api.contract.calls import Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.bench import measured
from tests.bench.paired import ratio_with_interval, take_turns
from tests.cluster.standby_load import Forwarder, Producer, Receipt, numbers_in, queues_by_shard
from tests.harness.regions import Regions
from tests.harness.wait import PATIENCE_S, Failed, WaitTimeout, wait_until

Options = argparse.Namespace
QUEUES = 8  # of each kind: those that get the load, and those that get its follow-ups
STANDBY = 10
_BALANCING_S = 10
_FEW_JOBS = 1000
_SAMPLE_PAUSE_S = 0.02
_ARRIVAL_S_MAX = 15  # for follow-ups that were on their way


def _say(text: str) -> None:
    print(f"  {text}", flush=True)


def _failures(failures: list[str]) -> str:
    return f"{len(failures)} failed calls" + (f" (the first: {failures[0]})" if failures else "")


@contextlib.contextmanager
def _cluster(options: Options, standbys: int = 1,
             voters: tuple[str, ...] = ("east",) * 3) -> Iterator[Regions]:
    """Voters and protected standbys."""
    with Regions(options.binary, voters, round_trip_s=options.round_trip_ms / 1000,
                 node_class=Node, shards=options.shards) as regions:
        for number in range(STANDBY, STANDBY + standbys):
            regions.add_standby(number)
        for number in range(STANDBY, STANDBY + standbys):
            regions.wait_protected(number)
        yield regions


def _standby_status(node: Node) -> tuple[float, bool]:
    """The lag in seconds, which is infinite if unknown, and whether the standby is protected."""
    view = node.stubs[2].GetCluster(v1.GetClusterRequest(), timeout=PATIENCE_S)
    status = next(member.standby for member in view.members if member.node_id == STANDBY)
    lag_s = status.lag.ToMicroseconds() / 1e6 if status.HasField("lag") else math.inf
    return lag_s, status.is_protected


def _routes(prefix: str) -> dict[str, str]:
    return {f"{prefix}-{number}": f"{prefix}-next-{number}" for number in range(QUEUES)}


@dataclasses.dataclass
class _Outcome:
    enqueues: Any  # the report of `holdfast bench`
    follow_ups_per_s: float
    failures: list[str]
    slowest_s: float

    def __str__(self) -> str:
        return (f"{self.enqueues['jobs_per_second']:,.0f} jobs and {self.follow_ups_per_s:,.0f} "
                f"follow-ups a second, {_failures(self.failures)}, "
                f"slowest call {self.slowest_s:.2f} s")


def _run_load(options: Options, node: Node, seconds: float) -> _Outcome:
    """Each job has its own Enqueue, and ends with a follow-up. The same worker ends that too."""
    routes = _routes("load")
    with Forwarder(node, routes | dict.fromkeys(routes.values(), "")) as worker:
        report = measured.client(
            options.binary, node.address, "bench", "enqueue", "--client=grpc", "--queue=load",
            "--queues", QUEUES, "--rate", options.rate, "--seconds", seconds, "--in-flight=1000",
            codes=(0, 1))
    return _Outcome(report, worker.forwarded / report["seconds"],
                    [report["first_failure"]] * report["failures"] + worker.failures,
                    max(report["latency_micros"]["max"] / 1e6, worker.slowest_s))


@contextlib.contextmanager
def _load(options: Options, node: Node,
          seconds: float) -> Iterator["concurrent.futures.Future[_Outcome]"]:
    """Runs the load beside the block, and waits for its end."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        yield pool.submit(_run_load, options, node, seconds)


def lag(options: Options) -> bool:
    samples = []
    with _cluster(options) as regions:
        # A new cluster balances its leaders, and each election makes the lag unknown for a moment.
        time.sleep(_BALANCING_S)
        with _load(options, regions[1], options.seconds) as load:
            while not load.done():
                samples.append(_standby_status(regions[1]))
                time.sleep(_SAMPLE_PAUSE_S)
    lags = sorted(lag_s for lag_s, _ in samples)
    p99 = lags[math.ceil(0.99 * len(lags)) - 1]
    _say(str(load.result()))
    _say(f"lag in {len(lags)} samples: median {statistics.median(lags):.2f} s, p99 {p99:.2f} s, "
         f"max {lags[-1]:.2f} s; unprotected in {sum(not safe for _, safe in samples)}")
    return p99 < 1 and load.result().follow_ups_per_s > 0.9 * options.rate


def latency(options: Options) -> bool:
    with _cluster(options, standbys=0) as local:
        local.add(STANDBY, "east", "--learner").wait_ready()
        with _cluster(options) as distant:
            pairs = take_turns(lambda: _run_load(options, local[1], options.turn_seconds),
                               lambda: _run_load(options, distant[1], options.turn_seconds),
                               options.turns + 1)[1:]  # The first turn warms up.
    ratios = {}
    for key in ("p50", "p99"):
        millis = [(near.enqueues["latency_micros"][key] / 1000,
                   far.enqueues["latency_micros"][key] / 1000) for near, far in pairs]
        ratios[key], low, high = ratio_with_interval(millis)
        near_ms, far_ms = map(statistics.median, zip(*millis, strict=True))
        _say(f"{key}: {near_ms:.2f} ms with a local learner, {far_ms:.2f} ms with the standby; "
             f"ratio {ratios[key]:.2f} (95 %: {low:.2f} to {high:.2f})")
    failures = [failure for pair in pairs for outcome in pair for failure in outcome.failures]
    _say(_failures(failures))
    return max(ratios.values()) <= 1.1 and not failures


def _last_snapshot(node: Node) -> int:
    """A value that changes with each received snapshot, whose files pass through this folder."""
    return (node.data / "state/staged").stat().st_mtime_ns


def cut(options: Options) -> bool:
    with _cluster(options) as regions:
        before = _last_snapshot(regions[STANDBY])
        with _load(options, regions[1], options.cut_seconds + 12) as load:
            time.sleep(2)
            regions.cut("west")
            time.sleep(options.cut_seconds)
            regions.heal("west")
            healed = time.monotonic()
            regions.wait_protected(STANDBY)
            regions.wait_copied(STANDBY)
            catch_up_s = time.monotonic() - healed
        has_snapshot = _last_snapshot(regions[STANDBY]) != before
    _say(str(load.result()))
    _say(f"cut off for {options.cut_seconds:.0f} s; protected {catch_up_s:.1f} s later, "
         f"{'with a snapshot' if has_snapshot else 'without a snapshot'}")
    return not load.result().failures and not has_snapshot


def _missing(node: Node, routes: dict[str, str], receipts: list[Receipt],
             due: float) -> list[Receipt]:
    """The receipts that lack a job or its follow-up. Waits for those acknowledged before `due`."""
    missing = receipts

    def has_all_due() -> bool:
        nonlocal missing
        # A job that moves may be seen in neither queue, so count all that were ever seen.
        seen.update(numbers_in(node, [*routes, *routes.values()]))
        missing = [receipt for receipt in receipts if not seen.issuperset(receipt.numbers)]
        return all(receipt.acknowledged >= due for receipt in missing)

    seen: set[int] = set()
    with contextlib.suppress(WaitTimeout):
        wait_until(has_all_due, timeout_s=_ARRIVAL_S_MAX)
    return missing


@dataclasses.dataclass
class _Disaster:
    """What the clients and the operator knew when the standby lost its link."""

    disk: pathlib.Path
    routes: dict[str, str]
    receipts: list[Receipt]
    lag_s: float  # the last that status showed
    asked: float  # when that call of status began
    time: float


def _stage_disaster(options: Options, regions: Regions, number: int, seconds: float) -> _Disaster:
    """Cuts off and kills the standby under load. Takes a copy of its disk, and starts it again."""
    routes, shown = _routes(f"round{number}"), []

    def watch() -> None:
        while time.monotonic() < end or not shown:
            asked = time.monotonic()
            shown.append((_standby_status(regions[1])[0], asked))

    with (Forwarder(regions[1], routes), Producer(regions[1], list(routes), options.rate) as load,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        end = time.monotonic() + seconds
        watcher = pool.submit(watch)
        time.sleep(seconds)
        wait_until(lambda: shown or watcher.done())
        lag_s, asked = shown[-1]
        regions.cut("west")
        now, receipts = time.monotonic(), list(load.receipts)
        regions[STANDBY].kill()
    if math.isinf(lag_s):
        _say(f"failover {number}: status showed no lag, so it promised nothing")
    disk = regions.folder / f"copy{number}/data"
    shutil.copytree(regions[STANDBY].data, disk)
    regions.heal("west")
    regions[STANDBY].start()
    for name in [*routes, *routes.values()]:
        with contextlib.suppress(grpc.RpcError):  # A short round may not have created it.
            regions[1].stubs[0].DeleteQueue(v1.DeleteQueueRequest(name=name), timeout=PATIENCE_S)
    return _Disaster(disk, routes, receipts, lag_s, asked, now)


def _judge_disaster(options: Options, regions: Regions,
                    disaster: _Disaster) -> tuple[int, int, float]:
    """Recovers the copy. Returns the promised jobs, the broken promises, and the oldest loss."""
    measured.output(*regions.prefix("drill"), options.binary, "cluster", "recover", "--unsafe",
                    "--fence", "--data-dir", disaster.disk)
    due = disaster.asked - disaster.lag_s
    with Node(options.binary, folder=disaster.disk.parent, node_id=STANDBY) as node:
        missing = _missing(node, disaster.routes, disaster.receipts, due)
    shutil.rmtree(disaster.disk.parent)
    promised, broken = (sum(len(one.numbers) for one in receipts if one.acknowledged < due)
                        for receipts in (disaster.receipts, missing))
    return promised, broken, max((disaster.time - one.acknowledged for one in missing), default=0)


def failovers(options: Options) -> bool:
    draw = random.Random(options.seed)
    lags, verdicts = [], []
    with _cluster(options) as regions, concurrent.futures.ThreadPoolExecutor(1) as pool:
        regions.cut("drill")
        for number in range(options.failovers):
            regions.wait_copied(STANDBY)
            regions.wait_protected(STANDBY)
            disaster = _stage_disaster(options, regions, number, draw.uniform(0.5, 1.5))
            lags.append(disaster.lag_s)
            verdicts.append(pool.submit(_judge_disaster, options, regions, disaster))
            concurrent.futures.wait(verdicts[:-1])
        promised, broken, ages = zip(*(verdict.result() for verdict in verdicts), strict=True)
    _say(f"{len(lags)} failovers (seed {options.seed}); last lag shown: median "
         f"{statistics.median(lags):.2f} s, max {max(lags):.2f} s")
    _say(f"{sum(promised):,} jobs were older than that lag, and {sum(broken)} of them were lost")
    _say(f"the oldest lost job: median {statistics.median(ages):.2f} s, max {max(ages):.2f} s")
    return sum(promised) > 0 and not sum(broken)


def _disk_bytes(folder: pathlib.Path) -> int:
    blocks = {}  # by inode, because the store moves a file by linking it first
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                stat = pathlib.Path(parent, name).stat()
                blocks[stat.st_ino] = stat.st_blocks
    return 512 * sum(blocks.values())


@contextlib.contextmanager
def _disk_samples(folder: pathlib.Path) -> Iterator[list[int]]:
    """The folder's sizes: before, during and after the block."""
    samples, ended = [_disk_bytes(folder)], threading.Event()

    def watch() -> None:
        while not ended.wait(_SAMPLE_PAUSE_S):
            samples.append(_disk_bytes(folder))
        samples.append(_disk_bytes(folder))

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        watcher = pool.submit(watch)
        try:
            yield samples
        finally:
            ended.set()
        watcher.result()


def _fail_over_backlog(options: Options, jobs: int) -> tuple[float, float]:
    """Returns the seconds until the first job, and the disk's peak over its size before."""
    with _cluster(options) as regions:
        measured.bench(options.binary, regions[1].address, "enqueue-stream", "--queue=big",
                       "--queues", QUEUES, "--jobs", jobs, "--seconds=0")
        regions.wait_copied(STANDBY)
        queues = Caller([regions[1]]).call("ListQueues").queues
        regions.lose("east")
        time.sleep(options.notice_seconds)
        node = regions[STANDBY]
        with _disk_samples(node.data) as sizes:
            marks = [time.monotonic()]
            for step in (node.stop, lambda: regions.recover(STANDBY, "--unsafe", "--fence"),
                         lambda: node.start().ports() and Caller([node]).take(queues[0].name)):
                step()
                marks.append(time.monotonic())
        counts = [Caller([node]).call("GetQueue", name=queue.name).counts for queue in queues]
    if (kept := sum(one.ready + one.reserved for one in counts)) != jobs:
        raise Failed(f"the recovered node has {kept} of {jobs} jobs")
    _say(f"{jobs:,} jobs: {marks[3] - marks[0]:.2f} s (stop {marks[1] - marks[0]:.2f} s, "
         f"recover {marks[2] - marks[1]:.2f} s, start to first job {marks[3] - marks[2]:.2f} s); "
         f"disk {sizes[0] / 2**20:.1f} MiB, at its peak {max(sizes) / 2**20:.1f} MiB")
    return marks[3] - marks[0], max(sizes) / sizes[0]


def million(options: Options) -> bool:
    few_s, _ = _fail_over_backlog(options, _FEW_JOBS)
    many_s, growth = _fail_over_backlog(options, options.jobs)
    _say(f"{many_s / few_s:.2f} times as long, and {100 * (growth - 1):.1f} % more disk")
    return many_s <= 2 * few_s and growth <= 1.1


def switchover(options: Options) -> bool:
    is_met = True
    with _cluster(options, standbys=3) as regions:
        for targets in ((10, 11, 12), (1, 2, 3)):
            for number in targets:
                regions.wait_protected(number)
            with _load(options, regions[1], options.switch_seconds) as load:
                time.sleep(1)
                begin = time.monotonic()
                regions[1].cli("cluster", "switchover", "--to", ",".join(map(str, targets)))
                _say(f"to {targets} in {time.monotonic() - begin:.1f} s")
                if load.done():
                    raise Failed("the load ended before the switch-over: raise --switch-seconds")
            _say(str(load.result()))
            is_met &= not load.result().failures and load.result().slowest_s <= 2
    return is_met


def zones(options: Options) -> bool:
    with _cluster(options, standbys=0, voters=("east", "west", "north")) as regions:
        node = regions[1]
        routes = {name: f"{name}-next" for name in queues_by_shard(node, options.shards)}
        wait_until(lambda: 3 in node.ask("cluster", "status", codes=range(256))["leaders"])
        with Forwarder(node, routes), Producer(node, list(routes), options.rate) as load:
            time.sleep(3)
            usual_s = statistics.median(one.acknowledged - one.sent for one in list(load.receipts))
            led = node.ask("cluster", "status", codes=range(256))["leaders"].count(3)
            regions.silence("north")
            silenced = time.monotonic()

            def first_acknowledgements() -> list[float]:
                later = {one.queue: one.acknowledged for one in reversed(load.receipts[:])
                         if one.sent > silenced}
                return list(later.values()) if len(later) == len(routes) else []

            pause_s = max(wait_until(first_acknowledgements)) - silenced
            time.sleep(1)
        receipts = list(load.receipts)
        lost = sum(len(one.numbers) for one in _missing(node, routes, receipts, math.inf))
    _say(f"before: median enqueue {usual_s * 1000:.0f} ms; the silenced region led {led} of "
         f"{options.shards} shards")
    _say(f"all shards served after {pause_s:.1f} s; {_failures(load.failures)}")
    _say(f"{sum(len(one.numbers) for one in receipts):,} acknowledged jobs, {lost} lost")
    return pause_s <= 5 and not lost
