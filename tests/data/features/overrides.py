"""Groups with their own limits or a pause."""

from typing import Any

from tests.data.features.feature import DAY, YEARS, Feature, Notes, bodies, expect, job
from tests.data.json_node import Refused


class GroupOverrides(Feature):
    GATES = ("GroupOverrides",)

    def fill(self) -> Notes:
        self._set("overrides", group_max_reserved=1)
        self._override("overrides", "paused", paused=True)
        self._override("overrides", "wide", max_reserved=2)
        self._override("overrides", "slow", max_rate={"jobs": 1, "period": DAY, "burst": 1})
        self._enqueue("overrides", *(job(f"slow {n}", group="slow") for n in "12"))
        self._settle("Delete", self._reserve("overrides"))
        self._enqueue("overrides", job("paused", group="paused"),
                      *(job(f"wide {n}", group="wide") for n in "123"))

        self._override("jobless", "tenant é", paused=True, max_reserved=0, max_rate={})
        return {}

    def check(self, notes: Notes) -> None:
        expect(bodies(self._take("overrides")), ["wide 1", "wide 2"])
        self._override("overrides", "paused", paused=False)
        expect(bodies(self._take("overrides")), ["paused"])
        self._check_jobless()

    def check_a_year_later(self, notes: Notes) -> None:
        expect(sorted(bodies([self._next("overrides") for _ in range(3)])),
               ["slow 2", "wide 1", "wide 2"])
        expect(self._take("overrides"), [])
        self._check_jobless()

    def _check_jobless(self) -> None:
        self._enqueue("jobless", job("paused", group="tenant é"), job("free", group="other"))
        expect(bodies(self._take("jobless")), ["free"])

    def _override(self, queue: str, group: str, **overrides: Any) -> None:
        self._node.call("UpdateGroup", queue=self._name(queue), group=group, overrides=overrides,
                        update_mask=",".join(overrides))


class GroupCaps(Feature):
    """A queue allows each group two jobs, but one group three, and one any number."""

    GATES = ("GroupCaps",)

    def fill(self) -> Notes:
        self._set("caps", group_max_jobs=2)
        for group, max_jobs in (("wide", 3), ("unlimited", 0)):
            self._node.call("UpdateGroup", queue=self._name("caps"), group=group,
                            overrides={"max_jobs": max_jobs})
        self._enqueue("caps", job("buried", group="full", buried=True),
                      job("delayed", group="wide", delay=YEARS))
        expect(self._offer("full", request_id=self._name("caps")), 1)
        return {"running": self._reserve("caps")}

    def check(self, notes: Notes) -> None:
        expect(self._offer("full"), 0)
        expect(self._offer("full", request_id=self._name("caps")), 1)  # the remembered response
        self._settle("Delete", self._held("caps", notes["running"]))
        self._expect_room(full=1, new=2, wide=2, unlimited=4)

    def check_a_year_later(self, notes: Notes) -> None:
        self._expect_room(full=0, new=2, wide=2, unlimited=4)

    def _expect_room(self, **room: int) -> None:
        expect({group: self._offer(group) for group in room}, room)

    def _offer(self, group: str, **request: Any) -> int:
        """Enqueues four jobs, and returns how many the group has accepted."""
        jobs = [job(group, group=group)] * 4
        if self._level() >= 10:
            request["per_job_results"] = True
        try:
            response = self._node.call("Enqueue", queue=self._name("caps"), jobs=jobs, **request)
            errors = [str(result["error"]) for result in response["results"] if result.get("error")]
        except Refused as error:  # A call whose jobs all fail has the first job's status.
            errors = [str(error)] * len(jobs)
        assert all("QUEUE_FULL_JOBS" in error and "group" in error for error in errors), errors
        return len(jobs) - len(errors)
