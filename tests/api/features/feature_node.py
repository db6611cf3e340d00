"""A node with its command line."""

import json
import shlex
from typing import Any

from tests.api.features.job_times import LEASE_S, tick_time
from tests.api.http.http_node import JSON, Node
from tests.harness.wait import PATIENCE_S, wait_until


class FeatureNode(Node):
    def text(self, command: str, code: int = 0) -> str:
        """Returns the command's output, or its errors if `code` is not 0."""
        run = self.cli(f"--timeout={PATIENCE_S}s", *shlex.split(command), codes=[code])
        return run.stderr if code else run.stdout

    def answer(self, command: str) -> Any:
        return json.loads(self.text(f"--format json {command}") or "null")

    def schedules(self, method: str, status: int = 200, **fields: Any) -> Any:
        answer = self.request("POST", f"/v1/Schedules/{method}", json.dumps(fields).encode(), JSON)
        self._test.assertEqual(answer[0], status, answer[1])
        return json.loads(answer[1])

    def await_count(self, queue: str, counter: str, least: int) -> None:
        """Waits for a counter of the schedule that is named after its queue."""
        wait_until(lambda: self.answer(f"schedule get {queue} --queue {queue}")[counter] >= least)

    def reserve(self, queue: str, wait_s: int = 0, jobs: int = 1) -> Any:
        return self.call("Reserve", queues=[queue], wait=f"{wait_s}s", max_jobs=jobs,
                         lease=f"{LEASE_S}s").get("jobs", [])

    def take_ticks(self, queue: str) -> list[float]:
        """Reserves all ready jobs and returns their ticks."""
        ticks: list[float] = []
        while jobs := self.reserve(queue, jobs=1000):
            ticks += map(tick_time, jobs)
        return ticks
