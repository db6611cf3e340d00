"""The systems, loads and goals, and the choice among them."""

import dataclasses
from collections.abc import Collection
from typing import NamedTuple

JOB_LOADS = {
    "lone": "lone enqueue",
    "concurrent": "64 enqueues",
    "bulk": "bulk enqueue",
    "drain64": "drain, 64 slots",
    "drain1": "drain, 1 slot",
    "prefetch": "drain, 1 slot, prefetch 64",
    "latency": "enqueue to start",
    "start": "process start",
    "paced": "one job a second",
}
FLOW_LOADS = {
    "steps": "3 steps",
    "steps1": "3 steps, alone",
    "children": "3 children",
    "children1": "3 children, alone",
    "fan": "fan-out of 1,000",
    "long": "1,000 steps",
    "chain": "500 children in sequence",
}
# Each peer's title and server.
PEERS = {
    "bullmq": ("BullMQ", "redis"),
    "celery": ("Celery", "redis"),
    "dramatiq": ("Dramatiq", "redis"),
    "asynq": ("asynq", "redis"),
    "river": ("River", "postgres"),
    "jobrunr": ("JobRunr", "postgres"),
    "dbos": ("DBOS", "postgres"),
    "restate": ("Restate", "restate"),
}


class Suite(NamedTuple):
    title: str
    language: str
    libraries: tuple[str, ...]
    loads: dict[str, str]
    warm_up: float  # The size of the round that does not count. JIT compilers need a large one.


SUITES = {
    "node": Suite("Node.js", "node", ("holdfast", "bullmq"), JOB_LOADS, 1),
    "python": Suite("Python", "python", ("holdfast", "holdfast-async", "celery", "dramatiq"),
                    JOB_LOADS, 0.15),
    "go": Suite("Go", "go", ("holdfast", "asynq", "river"), JOB_LOADS, 0.15),
    "java": Suite("Java", "java", ("holdfast", "jobrunr"), JOB_LOADS, 3),
    "flows": Suite("Node.js", "node", ("holdfast", "dbos", "restate"), FLOW_LOADS, 1),
}
# The servers that have each set-up. "plain" is one server that syncs before it replies, "1s" syncs
# once a second, and "secure" is three nodes with TLS and a token.
SETUPS = {"plain": ("holdfast", "redis", "postgres", "restate"), "1s": ("redis",),
          "secure": ("holdfast",)}
NAMES = {"suites": [*SUITES], "libraries": ["holdfast", "holdfast-async", *PEERS],
         "set-ups": [*SETUPS], "loads": [*JOB_LOADS, *FLOW_LOADS]}


@dataclasses.dataclass(frozen=True)
class System:
    """A library with its own server. An old one comes from another checkout."""

    suite: str
    library: str
    setup: str = "plain"
    is_old: bool = False

    @property
    def key(self) -> str:
        return f"{self.suite}/{self.library}/{self.setup}" + "/old" * self.is_old

    @property
    def is_ours(self) -> bool:
        return self.library not in PEERS

    @property
    def server(self) -> str:
        return "holdfast" if self.is_ours else PEERS[self.library][1]

    @property
    def title(self) -> str:
        if not self.is_ours:
            return PEERS[self.library][0]
        return SUITES[self.suite].title + ", asyncio" * self.library.endswith("-async")

    def has(self, load: str) -> bool:
        if load == "prefetch":
            return self.setup == "plain" and (self.is_ours or self.suite == "python")
        return self.setup != "1s" or load not in ("start", "paced")


class Goal(NamedTuple):
    """A limit for our figure divided by the peer's: the least speed, or the most memory."""

    suite: str
    ours: str
    peer: str
    load: str
    limit: float
    figure: str = "rate"


GOALS = (
    Goal("python", "holdfast-async", "dramatiq", "lone", 1.0),
    Goal("python", "holdfast", "dramatiq", "drain64", 2.2),
    Goal("python", "holdfast-async", "dramatiq", "drain64", 2.0),
    Goal("python", "holdfast", "celery", "drain1", 2.3),
    Goal("python", "holdfast", "dramatiq", "start", 1.0),
    Goal("node", "holdfast", "bullmq", "start", 1.25),
    Goal("node", "holdfast", "bullmq", "drain64", 1.1, "mib"),
    Goal("flows", "holdfast", "restate", "steps", 4.0),
    Goal("flows", "holdfast", "dbos", "chain", 1.5),
)
SYSTEMS = tuple(system for name, suite in SUITES.items() for setup in SETUPS
                for library in suite.libraries
                if (system := System(name, library, setup)).server in SETUPS[setup])

# The loads of each system.
Plan = dict[System, list[str]]
# One round of a load: "rate" per second, and those of report.FIGURES that the load has.
Figures = dict[str, float]


def choose(only: Collection[str], *, goals: bool = False, old: bool = False) -> Plan:
    """Each name in `only` excludes the unnamed ones of its kind. Raises ValueError."""
    if unknown := set(only).difference(*NAMES.values()):
        raise ValueError(f"--only has unknown names: {', '.join(sorted(unknown))}")
    wanted = {name for names in NAMES.values() for name in set(names) & set(only) or names}
    if "paced" not in only:  # It takes 20 s in each turn.
        wanted.discard("paced")
    with_goal = {(System(goal.suite, library), goal.load)
                 for goal in GOALS for library in (goal.ours, goal.peer)}
    chosen = {}
    for system in SYSTEMS:
        loads = [load for load in SUITES[system.suite].loads
                 if {system.suite, system.library, system.setup, load} <= wanted
                 and system.has(load) and (not goals or (system, load) in with_goal)]
        if loads:
            if old and system.is_ours:
                chosen[dataclasses.replace(system, is_old=True)] = loads
            chosen[system] = loads
    if not chosen:
        raise ValueError("--only leaves nothing to measure")
    return chosen
