"""Dedup keys without a scope."""

from tests.data.features.feature import YEARS, Feature, Notes, expect, job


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
