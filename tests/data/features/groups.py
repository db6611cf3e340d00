"""Groups: their turns, and each reason for a group to wait."""

from tests.data.features.feature import DAY, HOUR, Feature, Notes, bodies, expect, job


class Groups(Feature):
    GATES = ("Groups",)

    def fill(self) -> Notes:
        self._enqueue("turns", *(job(f"{group}{n}", group=group) for group in "abc" for n in "12"),
                      job("plain"))
        self._settle("Delete", self._reserve("turns"))

        self._set("ordered", group_max_reserved=1, group_failure="GROUP_FAILURE_STOP",
                  retry_policy={"max_attempts": 5, "backoff_min": HOUR})
        leases = {}
        for group in ("buried", "retry", "hold", "limit"):
            self._enqueue("ordered", *(job(f"{group} {n}", group=group) for n in "12"))
            leases[group] = self._reserve("ordered")
        self._settle("Bury", leases["buried"])
        self._settle("Release", leases["retry"], mode="RELEASE_MODE_FAIL")
        self._settle("Release", leases["hold"], hold_group=HOUR)

        self._set("group-rate", group_max_rate={"jobs": 1, "period": DAY, "burst": 1},
                  group_failure="GROUP_FAILURE_WAIT")
        self._enqueue("group-rate", job("first", group="tenant é"), job("second", group="tenant é"))
        self._settle("Delete", self._reserve("group-rate"))

        self._set("runs", group_runs=True)
        self._enqueue("runs", *(job(f"run {n}", group="g") for n in "123"))
        leases["run"] = self._reserve("runs")
        return leases

    def check(self, notes: Notes) -> None:
        expect(bodies(self._take("turns")), ["b1", "c1", "plain", "a2", "b2", "c2"])

        limit = self._held("ordered", notes["limit"])
        expect(self._take("ordered"), [])
        self._settle("Delete", limit)
        expect(bodies(self._take("ordered")), ["limit 2"])
        for group in ("buried", "retry"):
            self._node.call("KickJobs", job_ids=[notes[group]["job_id"]])
            expect(bodies(self._take("ordered")), [f"{group} 1"])
        self._node.call("ResumeQueue", queue=self._name("ordered"))
        expect(bodies([self._next("ordered")]), ["hold 1"])

        self._enqueue("group-rate", job("another", group="another"))
        expect(bodies(self._take("group-rate")), ["another"])

        run = self._held("runs", notes["run"])
        expect(self._take("runs"), [])
        self._settle("Delete", run)
        expect(bodies(self._take("runs")), ["run 2", "run 3"])

    def check_a_year_later(self, notes: Notes) -> None:
        expect(bodies([self._next("group-rate")]), ["second"])
        expect(sorted(bodies([self._next("ordered"), self._next("ordered")])),
               ["hold 1", "retry 1"])
