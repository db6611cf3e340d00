"""Jobs that stay tied to a batch, a lease or the job that added them."""

from typing import Any

from tests.data.features.feature import MONTH, Feature, Notes, bodies, expect, job


class _BatchFeature(Feature):
    def _open(self, queue: str, *jobs: Any, **batch: Any) -> list[str]:
        """The batch sends its follow-ups to the queue with "-ends" after that."""
        ends = {when: {"queue": self._name(f"{queue}-ends"), "job": job(when)}
                for when in ("on_success", "on_end")}
        return self._enqueue(queue, *jobs, batch={"name": "b", "keep": MONTH, **ends, **batch})

    def _expect_ends(self, queue: str, expected: list[str], **counts: int) -> None:
        self._wait_for_ready(f"{queue}-ends", len(expected))
        ends = self._take(f"{queue}-ends")
        expect(sorted(bodies(ends)), expected)
        expect({name: int(ends[0]["ended_batch"][name]) for name in counts}, counts)

    def _drain(self, queue: str) -> list[str]:
        jobs = self._take(queue)
        for one in jobs:
            self._settle("Delete", one["lease"])
        return bodies(jobs)


class FailedMembers(_BatchFeature):
    """Buried and kicked jobs of an open batch. Below level 7, they have left it."""

    GATES = ("BatchTies",)

    def fill(self) -> Notes:
        buried, kicked, _ = self._open("failed", job("buried"), job("kicked"), job("pending"))
        for _ in range(2):
            self._settle("Bury", self._reserve("failed"))
        self._node.call("KickJobs", job_ids=[kicked])
        return {"buried": buried}

    def check(self, notes: Notes) -> None:
        self._node.call("KickJobs", job_ids=[notes["buried"]])
        self._settle("Bury", self._reserve("failed"))
        self._node.call("KickJobs", job_ids=[notes["buried"]])
        self._open("failed", close=True)
        expect(self._drain("failed"), ["buried", "kicked", "pending"])
        self._expect_ends("failed", ["on_end"], total=3, done=1, failed=2)


class StrictBatches(_BatchFeature):
    GATES = ("BatchTies",)

    def fill(self) -> Notes:
        self._enqueue("strict", job("adopted", dedup_key="key", priority=2000))
        buried, _ = self._open("strict", job("buried"), job("duplicate", dedup_key="key"),
                               strict=True, close=True)
        self._settle("Bury", self._reserve("strict"))

        self._open("strict-task", job("deleted by a task"), job("too"))
        task = self._node.call("Manage/StartTask", spec={
            "action": "TASK_ACTION_DELETE", "queue": self._name("strict-task"),
            "state": "JOB_STATE_READY", "filter": {"batch": "b"}})["id"]
        self._node.wait_until(lambda: self._node.call("Manage/GetTask", id=task).get("end_time"))
        return {"buried": buried}

    def check(self, notes: Notes) -> None:
        self._node.call("KickJobs", job_ids=[notes["buried"]])
        expect(self._drain("strict"), ["buried", "adopted"])
        self._expect_ends("strict", ["on_end", "on_success"], total=2, done=2)


class WaitingCancels(_BatchFeature):
    GATES = ("CancelModes",)

    def fill(self) -> Notes:
        self._set("cancels", cancel_mode="wait", group_max_reserved=1, keep_finished=MONTH)
        self._open("cancels", job("cancelled", group="g"), close=True)
        self._enqueue("cancels", job("next", group="g"))
        lease = self._reserve("cancels")
        self._node.call("DeleteJobs", job_ids=[lease["job_id"]], cancel_reserved=True)
        return {"lease": lease}

    def check(self, notes: Notes) -> None:
        lease = notes["lease"]
        if not self._restored:
            expect(self._take("cancels"), [])
            [touched] = self._node.call("Touch", leases=[lease])["results"]
            expect(touched["cancel_requested"], True)
            self._end_cancelled(lease)
        self._expect_cancelled(lease)

    def check_a_year_later(self, notes: Notes) -> None:
        self._expect_cancelled(notes["lease"])

    def _expect_cancelled(self, lease: Any) -> None:
        expect(bodies([self._next("cancels")]), ["next"])
        expect(self._peek(lease["job_id"])["end"]["outcome"], "JOB_OUTCOME_CANCELLED")
        self._expect_ends("cancels", ["on_end"], total=1, cancelled=1)


class FollowUpLists(Feature):
    GATES = ("FollowUpLists",)

    MANY = 101

    def fill(self) -> Notes:
        self._block("listed-full")
        self._set("lists", keep_finished=MONTH)
        [job_id] = self._enqueue("lists", job("parent"))
        self._settle("Complete", self._reserve("lists"), follow_ups=[
            {"queue": self._name("lists"), "job": job("deleted by a task")},
            *[{"queue": self._name("listed-full"), "job": job("waits")}] * self.MANY])
        own, _ = self._peek(job_id)["end"]["follow_ups"]
        task = self._node.call("Manage/StartTask", spec={
            "action": "TASK_ACTION_DELETE", "queue": self._name("lists"),
            "state": "JOB_STATE_READY", "filter": {"follows": own["selector"]}})["id"]
        self._node.wait_until(lambda: self._node.call("Manage/GetTask", id=task).get("end_time"))
        return {"parent": job_id}

    def check(self, notes: Notes) -> None:
        self._set("listed-full", max_jobs=0)
        self._enqueue("listed-full", job("of somebody else"))
        self._wait_for_ready("listed-full", self.MANY + 1)
        _, listed = self._peek(notes["parent"])["end"]["follow_ups"]
        selected = self._node.call(
            "ListJobs", queue=listed["queue"], state="JOB_STATE_READY", view="JOB_VIEW_FULL",
            page_size=1000, filter={"follows": listed["selector"]})["jobs"]
        expect(bodies(selected), ["waits"] * self.MANY)
