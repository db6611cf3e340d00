"""Workflows: jobs with steps, and parents that wait for their children."""

from typing import Any

from tests.data.features.feature import (
    DAY,
    FAILURE,
    MONTH,
    Feature,
    Notes,
    bodies,
    encoded,
    expect,
    job,
)
from tests.data.features.history import result

# In the order in which they are handed out.
CHILDREN = ("done", "failed", "buried", "running", "approved", "ready")


class Workflows(Feature):
    """A suspended parent with a child in each state, a sleeping job, and a cancelled parent."""

    GATES = ("Workflows",)

    def fill(self) -> Notes:
        self._set("parents", keep_finished=MONTH)
        [parent] = self._enqueue("parents", job("parent"))
        lease = self._reserve("parents")
        rows = [self._row("VALUE", name, result=result("JSON", "4")) for name in ("kept", "reset")]
        [added] = self._node.call("AddSteps", lease=lease,
                                  steps=[*rows, self._row("RESET", "reset")])["results"]
        assert not added.get("error"), added
        self._suspend(lease, 3, [self._child(step, "children") for step in CHILDREN])

        self._wait_for_ready("children", len(CHILDREN))
        self._settle("Complete", self._reserve("children"), result=result("TEXT", "done"))
        self._settle("Bury", self._reserve("children"), failure=FAILURE)
        buried = self._reserve("children")
        self._settle("Bury", buried)
        running = self._reserve("children")
        self._node.call("FinishJob", result=result("TEXT", "approved"), key={
            "queue": self._name("children"), "parent_id": parent, "step": "approved"})
        self._node.wait_until(lambda: self._peek(parent)["open_children"] == 3, "three results")

        self._enqueue("sleepers", job("sleeper"))
        self._suspend(self._reserve("sleepers"), 0, [], delay=DAY,
                      steps=[self._row("SLEEP", "night", delay=DAY)])
        self._cancel_a_parent()
        return {"parent": parent, "buried": buried["job_id"], "running": running}

    def _cancel_a_parent(self) -> None:
        self._set("quitters", keep_finished=MONTH)
        self._set("orphans", keep_finished=MONTH)
        self._enqueue("quitters", job("cancelled"))
        self._suspend(self._reserve("quitters"), 0, [self._child("orphan", "orphans")])
        child = self._reserve("orphans")["job_id"]
        task = self._node.call("Manage/StartTask", spec={
            "action": "TASK_ACTION_DELETE", "queue": self._name("quitters"),
            "state": "JOB_STATE_DELAYED", "filter": {"suspended": True}})["id"]
        self._node.wait_until(lambda: self._node.call("Manage/GetTask", id=task).get("end_time"))
        self._wait_for(child, "FINISHED")

    @staticmethod
    def _row(kind: str, name: str, **fields: Any) -> Any:
        return {"kind": f"STEP_KIND_{kind}", "name": name, **fields}

    def _child(self, step: str, queue: str) -> Any:
        # Without a record, a result goes only to the parent.
        record = {"keep_finished": MONTH} if step == "failed" else {}
        return {"step": step, "queue": self._name(queue), "job": job(step, **record),
                "digest": f"digest of {step}", "wait_on_failure": step == "buried"}

    def _suspend(self, lease: Any, seen_steps: int, children: list[Any], **request: Any) -> None:
        self._settle("Complete", lease, mode="COMPLETE_MODE_SUSPEND", seen_steps=seen_steps,
                     children=children, **request)

    def _steps(self, job_id: str) -> list[Any]:
        return list(self._node.call("ListSteps", job_id=job_id)["steps"])

    def check(self, notes: Notes) -> None:
        self._settle("Complete", self._held("children", notes["running"]),
                     result=result("TEXT", "running"))
        self._node.call("FinishJob", result=result("TEXT", "ready"), key={
            "queue": self._name("children"), "parent_id": notes["parent"], "step": "ready"})
        expect(self._take("parents"), [])
        self._node.call("KickJobs", job_ids=[notes["buried"]])
        self._settle("Complete", self._reserve("children"), result=result("TEXT", "buried"))

        expect(self._next("parents")["id"], notes["parent"])
        ends = {row["name"]: row for row in self._steps(notes["parent"])
                if row["kind"] == "STEP_KIND_END"}
        failed = ends.pop("failed")
        expect((failed["outcome"], failed["failure"]["message"]),
               ("JOB_OUTCOME_FAILED", FAILURE["message"]))
        expect({step: row["result"]["value"] for step, row in ends.items()},
               {step: encoded(step) for step in CHILDREN if step != "failed"})
        expect(self._take("sleepers"), [])

    def check_a_year_later(self, notes: Notes) -> None:
        sleeper = self._next("sleepers")
        expect((bodies([sleeper]), [row["name"] for row in self._steps(sleeper["id"])]),
               (["sleeper"], ["night"]))
        expect(self._take("parents"), [])
