"""The figures as Markdown tables, in the form that the manual uses."""

import dataclasses
import statistics
from collections.abc import Iterable, Iterator, Sequence

from tests.bench.libraries_load import plan
from tests.bench.libraries_load.plan import System

# By a system's key and a load: the figures of each round.
Results = dict[str, dict[str, list[plan.Figures]]]

FIGURES = {"rate": "per second", "p50_ms": "p50 ms", "p99_ms": "p99 ms", "client_us": "client µs",
           "server_us": "server µs", "sleeps": "sleeps", "mib": "MiB"}
JOB_COLUMNS = ("lone", "concurrent", "bulk", "drain64", "drain1", "start")
_TITLES = plan.JOB_LOADS | plan.FLOW_LOADS
_NEW_TO_OLD_MIN = 0.9


def merged(earlier: Results, later: Results) -> Results:
    """The later run replaces a suite's load for all systems, so that no ratio spans two runs."""
    again = {(key.split("/")[0], load) for key, loads in later.items() for load in loads}
    return {key: {load: rounds for load, rounds in earlier.get(key, {}).items()
                  if (key.split("/")[0], load) not in again} | later.get(key, {})
            for key in earlier | later}


def _values(results: Results, key: str, load: str, figure: str = "rate") -> list[float]:
    return [each[figure] for each in results.get(key, {}).get(load, []) if figure in each]


def ratio(results: Results, ours: System, other: System, load: str,
          figure: str = "rate") -> float | None:
    """The median of the rounds' ratios, because the machine's speed changes between rounds."""
    both = zip(*(_values(results, each.key, load, figure) for each in (ours, other)), strict=False)
    return _median([first / second for first, second in both])


def _median(values: Sequence[float]) -> float | None:
    return statistics.median(values) if values else None


def shown(value: float | None, digits: int = 3) -> str:
    if value is None:
        return ""
    value = float(f"{value:.{digits}g}")
    whole = len(str(int(value))) if value >= 1 else 0
    return f"{value:,.{min(2, max(0, digits - whole))}f}"


def table(header: Sequence[str], rows: Iterable[Sequence[str]], labels: int = 1) -> str:
    """Leaves out each row that has only labels. A table without rows is the empty string."""
    filled = [row for row in rows if any(row[labels:])]
    lines = [header, ["---"] * len(header), *filled] if filled else []
    return "\n".join(f"| {' | '.join(line)} |".replace("  ", " ") for line in lines)


def _details(results: Results, suite: str, load: str) -> str:
    rows = [[key.removeprefix(f"{suite}/"),
             *(shown(_median(_values(results, key, load, figure))) for figure in FIGURES),
             shown(max(each) / min(each), 2)]
            for key in results
            if key.startswith(f"{suite}/") and (each := _values(results, key, load))]
    return table([f"{suite}: {_TITLES[load]}", *FIGURES.values(), "best / worst"], rows)


def medians(results: Results, title: str, columns: dict[str, tuple[str, str]]) -> str:
    """`columns` has the load and the figure for each heading."""
    rows = [["Holdfast, " * system.is_ours + system.title,
             *(shown(_median(_values(results, system.key, *cell))) for cell in columns.values())]
            for system in plan.SYSTEMS if system.setup == "plain"]
    return table([title, *columns], rows)


def rates(results: Results, title: str, loads: Sequence[str]) -> str:
    return medians(results, title, {_TITLES[load]: (load, "rate") for load in loads})


def pairs(our_setup: str = "plain", peer_setup: str = "plain") -> list[tuple[System, System]]:
    """Each of our libraries with each peer in its suite."""
    return [(ours, peer) for ours in plan.SYSTEMS if ours.is_ours and ours.setup == our_setup
            for peer in plan.SYSTEMS
            if not peer.is_ours and (peer.suite, peer.setup) == (ours.suite, peer_setup)]


def leads(results: Results, title: str, loads: Sequence[str], our_setup: str = "plain",
          peer_setup: str = "plain") -> str:
    rows = [[ours.title, peer.title,
             *(shown(ratio(results, ours, peer, load), 2) for load in loads)]
            for ours, peer in pairs(our_setup, peer_setup)]
    return table([title, "beside", *(_TITLES[load] for load in loads)], rows, labels=2)


def _changes(results: Results) -> Iterator[list[str]]:
    for new in plan.SYSTEMS:
        old = dataclasses.replace(new, is_old=True)
        for load, title in _TITLES.items():
            if speed := ratio(results, new, old, load):
                yield [new.key, title, shown(speed),
                       shown(ratio(results, new, old, load, "client_us")),
                       "slower" if speed < _NEW_TO_OLD_MIN else ""]


def _goals(results: Results) -> Iterator[list[str]]:
    for goal in plan.GOALS:
        ours, peer = System(goal.suite, goal.ours), System(goal.suite, goal.peer)
        if value := ratio(results, ours, peer, goal.load, goal.figure):
            if goal.figure == "mib":
                title, limit, is_met = "a busy worker's memory", "at most", value <= goal.limit
            else:
                title, limit, is_met = _TITLES[goal.load], "at least", value >= goal.limit
            yield [f"{ours.title}: {title}", peer.title, shown(value), f"{limit} {goal.limit}",
                   "yes" if is_met else "no"]


def tables(results: Results) -> str:
    """Each load's own table, and then the summaries."""
    flows = list(plan.FLOW_LOADS)
    parts = [
        *(_details(results, name, load)
          for name, suite in plan.SUITES.items() for load in suite.loads),
        rates(results, "jobs per second", [*JOB_COLUMNS[:-1], "prefetch"]),
        rates(results, "per second", flows),
        medians(results, "time and memory", {"enqueue to start, ms": ("latency", "p50_ms"),
                                             "process start, ms": ("start", "p50_ms"),
                                             "busy worker, MiB": ("drain64", "mib")}),
        medians(results, "one job a second", {"latency, ms": ("paced", "p50_ms"),
                                              "client's CPU time, µs": ("paced", "client_us")}),
        leads(results, "jobs", JOB_COLUMNS),
        leads(results, "workflows", flows),
        leads(results, "Redis syncs once a second", JOB_COLUMNS[:-1], peer_setup="1s"),
        leads(results, "jobs, secured", JOB_COLUMNS, our_setup="secure"),
        leads(results, "workflows, secured", flows, our_setup="secure"),
        table(["new / old", "load", "speed", "client's CPU time", "verdict"], _changes(results)),
        table(["goal", "beside", "measured", "wanted", "met"], _goals(results)),
    ]
    return "\n\n".join(filter(None, parts))
