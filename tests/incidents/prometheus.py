"""A real Prometheus with the shipped alert rules and the shipped dashboard's queries."""

import contextlib
import http.client
import json
import pathlib
import tempfile
import unittest
import urllib.parse
from typing import Any

from tests.harness.ports import reserve_address
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S

MONITORING = pathlib.Path("deploy/monitoring").resolve()
INTERVAL = "15s"  # as in docs/monitoring.md
RATE_INTERVAL = "1m"  # Grafana's choice for that interval


class Prometheus:
    """Scrapes `targets`, the HTTP addresses of each job, until the end of the test."""

    def __init__(self, test: unittest.TestCase, targets: dict[str, list[str]]) -> None:
        folder = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()))
        (folder / "config").write_text(json.dumps({
            "global": {"scrape_interval": INTERVAL, "evaluation_interval": INTERVAL},
            "rule_files": [str(MONITORING / "alerts.yml")],
            "scrape_configs": [{"job_name": job, "static_configs": [{"targets": addresses}]}
                               for job, addresses in targets.items()]}))
        self._address = reserve_address()
        self._panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
        process = test.enterContext(Process(
            ["prometheus", f"--config.file={folder}/config", f"--storage.tsdb.path={folder}/data",
             f"--web.listen-address={self._address}", "--log.level=error"]))
        process.wait_until(lambda: self._targets_up() == sum(map(len, targets.values())))

    def _get(self, path: str, **query: str) -> Any:
        connection = http.client.HTTPConnection(self._address, timeout=PATIENCE_S)
        with contextlib.closing(connection):
            connection.request("GET", f"/api/v1/{path}?{urllib.parse.urlencode(query)}")
            return json.load(connection.getresponse())["data"]

    def _targets_up(self) -> int:
        try:
            return len(self._get("query", query="up == 1")["result"])
        except (OSError, ValueError):  # It is still starting.
            return 0

    def alerts(self, job: str) -> dict[str, str]:
        """The summaries of the job's firing alerts, by name."""
        return {alert["labels"]["alertname"]: alert["annotations"]["summary"]
                for alert in self._get("alerts")["alerts"]
                if alert["state"] == "firing" and alert["labels"].get("job") == job}

    def panel(self, job: str, title: str, condition: str) -> dict[str, float]:
        """The values of a panel's lines that meet the condition, by queue or node."""
        query = next(panel for panel in self._panels if panel["title"] == title)["targets"][0]
        text = query["expr"].replace("$job", job).replace("$queue", ".*")
        text = text.replace("$__rate_interval", RATE_INTERVAL)
        return {line["metric"].get("queue") or line["metric"]["instance"]: float(line["value"][1])
                for line in self._get("query", query=f"({text}) {condition}")["result"]}
