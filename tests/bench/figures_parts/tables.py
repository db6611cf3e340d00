"""Turns each benchmark's JSON into tables and sentences. Incomplete results raise an error."""

import math
import statistics
import textwrap
from collections.abc import Sequence
from typing import Any, NamedTuple

from tests.bench.figures_parts import chart
from tests.bench.figures_parts.pages import CHART, MANUAL, RATES, README, Blocks
from tests.bench.libraries_load import plan, report
from tests.bench.libraries_load.report import shown, table

# Arguments for `libraries --only`.
JOBS = ("node", "python", "go", "java", *report.JOB_COLUMNS, "latency")
FLOWS = ("flows",)
# The keys of the following tables are the benchmarks' own names.
SERVER_ROWS = {"1 producer": "1 producer", "64 producers, 64 conns": "64 producers",
               "64 producers, 4 conns": "64 producers on 4 connections",
               "64 cycles, 64 conns": "64 cycles", "8 streams": "8 streams"}
SERVERS = ("library", "light", "stubs", "Redis", "NATS", "NATS-sync", "RabbitMQ", "PostgreSQL")
FAULTS = {"nothing": "none", "kill -9": "the node is killed",
          "cut off": "the node cannot reach the others", "rolling restart": "a rolling restart"}
NEIGHBOURS = {"flood": "1,000 enqueues in flight", "closes": "18,000 workers disconnect",
              "delays": "500,000 delays end together", "16mib": "50 jobs of 16 MiB"}
BACKLOG = {"fill: peak RSS": "peak memory while filling, MiB",
           "drain: peak RSS": "peak memory while draining, MiB", "at rest: disk": "disk, MiB",
           "restart to first reserve": "from a restart after a crash to the first job, s",
           "fill: server CPU": "CPU time to enqueue a job, µs",
           "drain: server CPU": "CPU time to drain a job, µs"}
# Three clients lack these loads, and synced NATS may acknowledge no streamed job within a round.
_MAY_BE_EMPTY = {("8 streams", "library"), ("8 streams", "light"), ("8 streams", "NATS-sync"),
                 ("64 producers, 4 conns", "PostgreSQL")}
# The chart shows only the systems that sync before they reply.
_BARS = {"library": "Holdfast, C++ library", "light": "Holdfast, light client",
         "stubs": "Holdfast, gRPC stubs", "Redis": "Redis", "NATS-sync": "NATS, synced",
         "RabbitMQ": "RabbitMQ", "PostgreSQL": "PostgreSQL"}
_MANY = ("concurrent", "drain64")


class Origin(NamedTuple):
    machine: str  # with Holdfast's version
    rounds: int

    def caption(self, method: str = "") -> str:
        return f"*{method or f'Medians of {self.rounds} rounds'}. {self.machine}.*"


def _paragraphs(*texts: str) -> str:
    return "\n\n".join(text if text.startswith("|") else
                       textwrap.fill(text, 120, break_on_hyphens=False) for text in texts)


def _require_all(results: report.Results, only: Sequence[str], rounds: int) -> None:
    for system, loads in plan.choose(only).items():
        for load in loads:
            if len(results.get(system.key, {}).get(load, [])) != rounds:
                raise ValueError(f"{system.key} lacks rounds of {load}")


def _ratios(results: report.Results, load: str, *setups: str) -> list[float]:
    return [ratio for pair in report.pairs(*setups)
            if (ratio := report.ratio(results, *pair, load))]


def _ranges(results: report.Results, loads: Sequence[str], *setups: str) -> list[str]:
    return [f"{shown(min(ratios), 2)} to {shown(max(ratios), 2)}"
            for ratios in (_ratios(results, load, *setups) for load in loads)]


def libraries(results: report.Results, origin: Origin) -> Blocks:
    _require_all(results, JOBS, origin.rounds)
    loads, main = report.JOB_COLUMNS, ("lone", *_MANY, "drain1")
    least = min(ratio for load in _MANY for ratio in _ratios(results, load))
    setups = table(["all pairs, with", *(plan.JOB_LOADS[load] for load in main)], [
        ["a Redis that syncs once a second", *_ranges(results, main, "plain", "1s")],
        ["three Holdfast nodes with TLS", *_ranges(results, main, "secure")]])
    times = {"enqueue to start, ms": ("latency", "p50_ms"),
             "process start, ms": ("start", "p50_ms"), "busy worker, MiB": ("drain64", "mib")}
    return {
        (README, "least lead"): shown(math.floor(10 * least) / 10, 2),  # It says "at least".
        (MANUAL, "libraries"): _paragraphs(
            report.leads(results, "library", loads), setups, origin.caption()),
        (RATES, "libraries"): _paragraphs(
            report.rates(results, "jobs per second", loads[:-1]),
            report.medians(results, "time and memory", times), origin.caption()),
    }


def workflows(results: report.Results, origin: Origin) -> Blocks:
    _require_all(results, FLOWS, origin.rounds)
    loads = list(plan.FLOW_LOADS)
    return {
        (MANUAL, "workflows"): _paragraphs(
            report.leads(results, "workflows", loads),
            report.leads(results, "three nodes with TLS", loads, "secure"), origin.caption()),
        (RATES, "workflows"): _paragraphs(
            report.rates(results, "per second", loads), origin.caption()),
    }


def servers(results: dict[str, dict[str, list[float]]], origin: Origin) -> Blocks:
    spreads = []
    rates: dict[str, dict[str, float]] = {row: {} for row in SERVER_ROWS}
    for row in SERVER_ROWS:
        for name in SERVERS:
            if len(rounds := results[row].get(name, [])) == origin.rounds:
                rates[row][name] = statistics.median(rounds)
                spreads.append(max(rounds) / min(rounds))
            elif (row, name) not in _MAY_BE_EMPTY:
                raise ValueError(f"{name} lacks rounds of {row}")
    return {
        (MANUAL, "one node"): _paragraphs(
            table(["one node", *(name.replace("-sync", ", synced") for name in SERVERS)],
                  [[label, *(shown(rates[row].get(name)) for name in SERVERS)]
                   for row, label in SERVER_ROWS.items()]),
            origin.caption(f"Medians of {origin.rounds} rounds, which typically differ by a factor "
                           f"of {statistics.median(spreads):.1f}")),
        (CHART, None): chart.svg(
            "Jobs per second on one node, with a sync before each reply",
            {label: {_BARS[name]: rate for name, rate in rates[row].items() if name in _BARS}
             for row, label in SERVER_ROWS.items() if not row.endswith(" 4 conns")}),
    }


def failover(results: dict[str, Any], origin: Origin) -> Blocks:
    def seconds(ms: float) -> str:
        return f"{shown(ms / 1000, 2)} s"

    rows = [[label, seconds(statistics.median(results[fault]["ms"])),
             seconds(max(results[fault]["ms"])), f"{results[fault]['errors']:,}"]
            for fault, label in FAULTS.items()]
    kills = results["kill -9"]["ms"]
    return {(README, "failover"): seconds(statistics.median(kills)),
            (MANUAL, "failover"): _paragraphs(
                table(["fault", "median pause", "longest pause", "failed calls"], rows),
                origin.caption(f"{len(kills)} rounds"))}


def backlog(results: dict[int, list[dict[str, Any]]], origin: Origin) -> Blocks:
    """`results` has a run for each number of jobs."""
    runs = [{figure["name"]: figure["value"] for figure in run} for run in results.values()]
    return {(MANUAL, "backlog"): _paragraphs(
        table(["jobs", *(f"{jobs:,}" for jobs in results)],
              [[label, *(shown(run[name], 2) for run in runs)] for name, label in BACKLOG.items()]),
        origin.caption("One round"))}


def neighbours(results: list[dict[str, Any]], origin: Origin) -> Blocks:
    places, rows = {row["load"]: row["with"] for row in results}, []
    for load, label in NEIGHBOURS.items():
        beside = [places[load][where] for where in ("same shard", "other shard")]
        slower = max(beside, key=lambda place: place["p99"])
        if not slower["cycles"]:
            raise ValueError(f"{load} ended before the first cycle")
        rows.append([label, shown(slower["p99"], 2), shown(places[load]["control"]["p99"], 2),
                     f"{slower['cycles']:,}",
                     f"{sum(place['refused'] for place in beside):,}"])
    return {(MANUAL, "neighbours"): _paragraphs(
        table(["load", "p99 beside it, ms", "control, ms", "cycles", "rejected"], rows),
        origin.caption(f"Up to {origin.rounds} rounds"))}
