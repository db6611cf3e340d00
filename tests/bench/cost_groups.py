"""tests/bench/cost --groups: cycles with groups beside the same cycles without, on one binary."""

import dataclasses
import functools
import itertools
import json
import statistics
from typing import Any

from tests.bench import group_jobs, paired
from tests.bench.cost_loads import QUEUE, Cycles, Load
from tests.harness import ports
from tests.harness.node import Node
from tests.harness.process import run

_CALLERS = 64
_CONNECTIONS = 4
_LIGHT_CLIENT_QUEUE = "bench"


@dataclasses.dataclass(frozen=True)
class Shape:
    groups: int  # 0: the jobs have no group
    backlog: int = 0  # jobs that wait throughout

    def without_groups(self) -> "Shape":
        return Shape(0, self.backlog)


# Without a backlog, a group ends with its last job, so most jobs create one. With a backlog of one
# job for each group, all groups exist at once.
SHAPES = {
    "groups-1": Shape(1),
    "groups-1000": Shape(1000),
    "groups-100000": Shape(100_000),
    "backlog-1000": Shape(1000, 1000),
    "backlog-100000": Shape(100_000, 100_000),
}


def _prepare(address: str, queue: str, shape: Shape) -> None:
    group_jobs.require_groups(address)
    group_jobs.fill(address, queue, shape.backlog, shape.groups)


class _GroupCycles(Cycles):
    def __init__(self, address: str, *, shape: Shape) -> None:
        _prepare(address, QUEUE, shape)
        super().__init__(address, connections=_CALLERS, steps=5)
        self._groups = (group_jobs.group_name(number, shape.groups) for number in itertools.count())

    def _new_jobs(self, kind: Any, jobs: int) -> Any:
        request = super()._new_jobs(kind, jobs)
        for job in request.jobs:
            job.group = next(self._groups)
        return request


def load_of(shape: Shape) -> Load:
    """The load `cycles`, with these groups and this backlog."""
    return Load("", functools.partial(_GroupCycles, shape=shape))


def _rate(binary: str, light_client: str, seconds: int, shape: Shape) -> float:
    with Node(binary) as node:
        _prepare(node.address, _LIGHT_CLIENT_QUEUE, shape)
        done = run(light_client, "cycle", ports.split_address(node.address)[1], _CONNECTIONS,
                   _CALLERS, seconds, shape.groups)
        return float(json.loads(done.stdout)["jobs_per_second"])


def rates_heading() -> str:
    return f"{'cycles per second':20}{'none':>10}{'groups':>9}{'ratio':>9}  95 % interval"


def rates_row(name: str, binary: str, light_client: str, rounds: int, seconds: int) -> str:
    """Times both sides in turns, each time on a new server."""
    rate = functools.partial(_rate, binary, light_client, seconds)
    shape = SHAPES[name]
    pairs = paired.take_turns(lambda: rate(shape.without_groups()), lambda: rate(shape), rounds)
    plain, grouped = (statistics.median(side) for side in zip(*pairs, strict=True))
    ratio, low, high = paired.ratio_with_interval(pairs)
    return f"{name:20}{plain:10,.0f}{grouped:9,.0f}{ratio:9.2f}  {low:.2f} to {high:.2f}"
