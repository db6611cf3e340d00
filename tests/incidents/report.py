"""Stages the incidents side by side, and prints when each signal appeared. Start it with `run`."""

import concurrent.futures
import json
import sys
import threading
import time
import unittest

from tests.incidents.incidents import INCIDENTS, Incident
from tests.incidents.prometheus import Prometheus

HEALTHY_S = 45
INCIDENT_S_MAX = 20 * 60

Signal = tuple[str, str]  # where it appears, and its name


def expected(incident: Incident) -> set[Signal]:
    signals = incident.signals
    return {("dashboard", signals.panel), *(("alert", name) for name in signals.alerts),
            *((place, event) for place in ("log", "console") for event in signals.events)}


def observe(job: str, incident: Incident, prometheus: Prometheus) -> dict[Signal, str]:
    """Everything that an operator can see now, with its text."""
    signals = incident.signals
    seen = {("alert", name): text for name, text in prometheus.alerts(job).items()}
    for line, value in prometheus.panel(job, signals.panel, signals.condition).items():
        seen["dashboard", signals.panel] = f"{line}: {value:,.2f}"
    for node in incident.nodes:
        for event in signals.events:
            if lines := node.events(event):
                seen["log", event] = lines[0]["message"]
    # An operator has one console open, and not necessarily that of the sick node.
    overview = json.loads(incident.nodes[0].request("GET", "/v1/Manage/GetOverview")[1])
    return seen | {("console", each["kind"]): each["message"] for each in overview["problems"]}


def stage(job: str, incident: Incident, prometheus: Prometheus, stop: threading.Event) -> list[str]:
    """Prints the incident's table, and returns what went wrong."""
    for _ in range(HEALTHY_S):
        incident.step()
        stop.wait(1)
    if early := observe(job, incident, prometheus):
        return [f"{job}: signals before the fault: {early}"]

    incident.begin()
    began = time.monotonic()
    rows: dict[Signal, str] = {}
    while expected(incident) - rows.keys() and time.monotonic() - began < INCIDENT_S_MAX:
        if stop.wait(1 - time.monotonic() % 1):
            break
        incident.step()
        for (place, name), text in observe(job, incident, prometheus).items():
            after = time.monotonic() - began
            rows.setdefault((place, name), f"| {after:.0f} s | {place} | {name} | {text} |")
    print("\n".join([f"\n## {job}\n\n{incident.__doc__}\n", "| after | where | signal | text |",
                     "| --- | --- | --- | --- |", *rows.values()]), flush=True)
    return [f"{job}: no {name} in the {place}" for place, name in expected(incident) - rows.keys()]


class IncidentTest(unittest.TestCase):
    maxDiff = None

    def test_each_incident_is_reported_everywhere(self) -> None:
        staged = {f"holdfast-{name}": INCIDENTS[name](self) for name in sys.argv[1:] or INCIDENTS}
        prometheus = Prometheus(self, {job: [node.ports()["http"] for node in incident.nodes]
                                       for job, incident in staged.items()})
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(staged)) as pool:
            runs = [pool.submit(stage, job, each, prometheus, stop) for job, each in staged.items()]
            try:
                self.assertEqual([failure for run in runs for failure in run.result()], [])
            finally:
                stop.set()


if __name__ == "__main__":
    if unknown := set(sys.argv[1:]) - INCIDENTS.keys():
        sys.exit(f"unknown incident {unknown.pop()}: choose from {', '.join(INCIDENTS)}")
    unittest.main(argv=sys.argv[:1])
