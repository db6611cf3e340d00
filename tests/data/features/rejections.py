"""Calls whose clients reject warnings."""

import functools
import json
import time
from typing import Any

from tests.data.features.feature import (
    MONTH,
    YEARS,
    Feature,
    Notes,
    bodies,
    expect,
    expect_refusal,
    job,
)

# They are in several shards, so a call that names a job of each begins with a dry run.
QUEUES = [f"warned-{n}" for n in range(3)]


class Rejections(Feature):
    """The rejected commands are in the log, so a replay must reject them again."""

    GATES = ("Warnings",)

    def fill(self) -> Notes:
        failed, running = [], []
        for queue in QUEUES:
            self._set(queue, group_max_reserved=1, group_failure="GROUP_FAILURE_WAIT")
            failed += self._enqueue(queue, job("failed", group="f"), batch={"name": "import"})
            self._settle("Bury", self._reserve(queue))
            self._call("job_without_group", "Enqueue", queue=self._name(queue),
                       jobs=[job("running", group="g"), job("next", group="g")])
            running.append(self._reserve(queue))
        self._expect_rejections(failed)
        self._enqueue("window-ended", job("waits", dedup_key="k", dedup_window="0.001s"))
        if self._level() < 10:
            self._log_retired_rejections(running)
        return {"failed": failed, "running": running}

    def _log_retired_rejections(self, running: list[Any]) -> None:
        """Only releases up to 0.5.0 know these codes, but later ones must replay the commands."""
        self._rejected("cancel_breaks_order", "DeleteJobs", cancel_reserved=True,
                       job_ids=[lease["job_id"] for lease in running])
        time.sleep(0.01)
        self._rejected("dedup_window_ended", "Enqueue", queue=self._name("window-ended"),
                       jobs=[job("doubles it", dedup_key="k")])

    def check(self, notes: Notes) -> None:
        running = [self._held(*pair) for pair in zip(QUEUES, notes["running"], strict=True)]
        self._expect_rejections(notes["failed"])
        # The rejected enqueue has added no job, and the rejected cancel has removed none.
        expect(bodies(self._take("window-ended")), ["waits"])
        for queue, lease in zip(QUEUES, running, strict=True):
            self._settle("Delete", lease)
            expect(bodies(self._take(queue)), ["next"])
        warnings = self._node.call("KickJobs", job_ids=notes["failed"]).get("warnings", [])
        expect({warning["code"] for warning in warnings},
               {"batch_stays_failed"} if self._level() < 10 else set())

    def _expect_rejections(self, failed: list[str]) -> None:
        queue = self._name(QUEUES[0])
        self._rejected("job_without_group", "Enqueue", queue=queue, jobs=[job("no group")])
        self._rejected("delay_beyond_ttl", "Enqueue", queue=queue,
                       jobs=[job("too late", group="late", delay=YEARS, ttl=MONTH)])
        if self._level() < 10:  # Later batches are strict, so they wait for a kicked job.
            self._rejected("batch_stays_failed", "Kick", queue=queue, max_jobs=1)
            self._rejected("batch_stays_failed", "KickJobs", job_ids=failed)

    def _rejected(self, code: str, method: str, **request: Any) -> None:
        expect_refusal("WARNING_REJECTED", functools.partial(self._call, code, method, **request))

    def _call(self, rejected: str, method: str, **request: Any) -> None:
        self._node.send("http", "POST", f"/v1/Holdfast/{method}", json.dumps(request), {
            "Authorization": f"Bearer {self._node.admin_token}",
            "holdfast-reject-warnings": rejected})
