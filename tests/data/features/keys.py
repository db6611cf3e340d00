"""Dedup keys without a scope."""

from typing import Any

from tests.data.features.feature import DAY, YEARS, Feature, Notes, expect, job


class NamingKeys(Feature):
    """Three jobs with one key. The first two cannot be replaced, so each gets an alias."""

    GATES = ("NamingKeys",)

    def fill(self) -> Notes:
        key = {"dedup_key": "k", "on_repeat": "ON_REPEAT_REPLACE"}
        buried = job("buried", buried=True, **key)
        return {"jobs": self._enqueue("named", buried, buried, job("waits", delay=YEARS, **key))}

    def check(self, notes: Notes) -> None:
        key = {"queue": self._name("named"), "dedup_key": "k"}
        for job_id in reversed(notes["jobs"]):
            [result] = self._node.call("DeleteJobs", key=key)["results"]
            expect(result["job_id"], job_id)

    def check_a_year_later(self, notes: Notes) -> None:
        self.check(notes)


class ScheduledKeys(Feature):
    """A schedule whose key names each job also after the key's window."""

    GATES = ("NamingKeys",)

    def fill(self) -> Notes:
        self._call("Put", timing={"every": DAY},
                   job=job("tick", dedup_key="k", dedup_window="0.001s"))
        self._call("Pause")
        return {}

    def check(self, notes: Notes) -> None:
        self._call("Run")
        job_id = self._reserve("named-ticks", lease="0.002s")["job_id"]
        # The lease outlasts the window.
        self._node.wait_until(lambda: self._peek(job_id)["state"] != "JOB_STATE_RESERVED")
        key = {"queue": self._name("named-ticks"), "dedup_key": "k"}
        expect(self._node.call("DeleteJobs", key=key)["results"][0]["job_id"], job_id)

    def _call(self, method: str, **request: Any) -> None:
        self._node.call(f"Schedules/{method}Schedule", queue=self._name("named-ticks"),
                        name="daily", **request)
