"""The results as Markdown tables, with a column for each system."""

import statistics
from collections.abc import Callable, Iterator, Sequence

from tests.bench.libraries_load.report import shown, table

Figures = dict[str, float]
# By step and system: the figures of each round, or of each fault.
Results = dict[str, dict[str, list[Figures]]]

FAULTS = ("kill", "freeze")
_TITLES = {"holdfast": "Holdfast", "holdfast-basic": "Holdfast, basic API", "nats": "NATS",
           "nats-batched": "NATS, batches", "rabbitmq": "RabbitMQ",
           "nats-unsynced": "NATS, unsynced", "kafka-unsynced": "Kafka, unsynced"}
_COSTS = ("server µs/job", "% of it JIT", "client µs/job", "written/body", "peak MiB")
_FULL_SPEED = ("jobs/s", "slowest second", "median second", "slowest / median", "repeats",
               "cores busy", *_COSTS)
_PACED = (*(f"{event} {quantile} ms" for event in ("ack", "handler")
            for quantile in ("p50", "p99", "p99.9", "max")), *_COSTS)
_FILL = ("jobs", "jobs/s", "disk growth MiB", "cores busy", *_COSTS)
_DRAIN = ("jobs/s", "ack p99 ms", "ack max ms", "repeats", "cores busy", *_COSTS)
_STEPS = {
    "sustained": ("at full speed", _FULL_SPEED),
    "paced-1000": ("at 1,000 jobs/s", _PACED),
    "paced-5000": ("at 5,000 jobs/s", _PACED),
    "backlog-fill": ("filling a backlog", _FILL),
    "backlog-drain": ("draining a backlog", _DRAIN),
    "deep-fill": ("filling a deep backlog", _FILL),
    "deep-drain": ("draining a deep backlog", _DRAIN),
    "endurance": ("a long run at full speed", (
        "seconds", *_FULL_SPEED, "MiB at the start", "MiB at the middle", "MiB at the end")),
    "create": ("creating many queues", (
        "queues", "queues/s", "all created, s", "all handled, s", "disk growth MiB")),
    "light": ("they share 200 jobs/s", ("ack p99 ms", "handler p99 ms", *_COSTS)),
    "idle": ("they are idle", ("% of a core", "% of it JIT", "peak MiB")),
}
_Summary = Callable[[Sequence[float]], float]
# A median would hide one bad round.
_WORST: dict[str, _Summary] = {"repeats": max, "slowest second": min, "slowest / median": min}
_FAULT_ROWS: dict[str, tuple[str, _Summary]] = {
    "faults": ("lost", len),
    "latest job, median s": ("latest job", statistics.median),
    "latest job, worst s": ("latest job", max),
    "pause of acks, median s": ("ack pause", statistics.median),
    "pause of acks, worst s": ("ack pause", max),
    "pause of handlers, median s": ("handler pause", statistics.median),
    "pause of handlers, worst s": ("handler pause", max),
    "lost jobs": ("lost", sum), "repeats": ("repeats", sum),
    "expired leases": ("timeouts", sum), "failed attempts": ("failures", sum),
}
# The row, its step and figure, and the peers of which the highest counts.
_RATIOS = (
    ("jobs/s at full speed", "sustained", "jobs/s", ("kafka-unsynced",)),
    ("jobs/s at full speed", "sustained", "jobs/s", ("rabbitmq", "nats", "nats-batched")),
    ("jobs/s, filling a backlog", "backlog-fill", "jobs/s", ("kafka-unsynced",)),
    ("jobs/s, draining a backlog", "backlog-drain", "jobs/s", ("kafka-unsynced",)),
    ("client's CPU µs for a job (less is better)", "sustained", "client µs/job", ("nats",)),
    ("handler p99 ms at 1,000 jobs/s", "paced-1000", "handler p99 ms", ("rabbitmq",)),
    ("handler p99 ms at 5,000 jobs/s", "paced-5000", "handler p99 ms", ("rabbitmq",)),
)


def _figure(results: Results, step: str, system: str, name: str,
            summary: _Summary = statistics.median) -> float | None:
    values = [each[name] for each in results.get(step, {}).get(system, []) if name in each]
    return summary(values) if values else None


def _cell(value: float | None) -> str:
    if value is None:
        return ""
    if value == int(value) and abs(value) < 1000:
        return str(int(value))
    return "-" * (value < 0) + shown(abs(value))


def _title(results: Results, step: str, system: str) -> str:
    return _TITLES[system] + " (cut short)" * bool(_figure(results, step, system, "cut", max))


def _by_system(results: Results, step: str, title: str,
               rows: dict[str, tuple[str, _Summary]]) -> str:
    systems = [system for system in _TITLES if system in results.get(step, {})]
    return table([title, *(_title(results, step, system) for system in systems)],
                 [[label, *(_cell(_figure(results, step, system, *row)) for system in systems)]
                  for label, row in rows.items()])


def _ratio_rows(results: Results) -> Iterator[list[str]]:
    """Divides Holdfast's median by the peer's, but the other way round for latency."""
    for label, step, name, peers in _RATIOS:
        ours = _figure(results, step, "holdfast", name)
        theirs, peer = max((_figure(results, step, peer, name) or 0, peer) for peer in peers)
        if ours and theirs:
            yield [label, _title(results, step, peer), _cell(ours), _cell(theirs),
                   f"{theirs / ours if name.endswith(' ms') else ours / theirs:.2f}"]
    for step in ("fill", "drain"):
        deep, usual = (_figure(results, f"{size}-{step}", "holdfast", "jobs/s")
                       for size in ("deep", "backlog"))
        if deep and usual:
            yield [f"jobs/s, {step}ing a deep backlog", "a tenth of it", _cell(deep), _cell(usual),
                   f"{deep / usual:.2f}"]


def tables(results: Results) -> str:
    parts = [table(["figure", "beside", "Holdfast", "the other", "ratio"], _ratio_rows(results))]
    for step, (title, names) in _STEPS.items():
        parts.append(_by_system(results, step, title, {
            name: (name, _WORST.get(name, statistics.median)) for name in names}))
    for step, title in zip(FAULTS, ("the leader is killed", "the leader freezes"), strict=True):
        parts.append(_by_system(results, step, title, _FAULT_ROWS))
    return "\n\n".join(filter(None, parts))
