"""Failed jobs that were corrected."""

from typing import Any

from tests.data.features.feature import FAILURE, MONTH, Feature, Notes, bodies, encoded, expect, job

KEY = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_DONE"}


class Edits(Feature):
    """An edited member of a strict batch, one that awaits its edit, and an edited dead letter."""

    GATES = ("Edits",)

    def fill(self) -> Notes:
        self._set("edits", keep_finished=MONTH)
        old, unedited = self._enqueue(
            "edits", job("typo", group="g", attributes={"kept": "1", "removed": "2"}, **KEY),
            job("another typo"), batch={"name": "import", "strict": True, "on_success": {
                "queue": self._name("edits-ends"), "job": job("success")}})
        # Unlike a buried job, one that waits for a retry still has its key.
        self._settle("Release", self._reserve("edits"), mode="RELEASE_MODE_FAIL", delay=MONTH)
        self._settle("Bury", self._reserve("edits"), failure=FAILURE)

        self._set("edit-source", dead_letter_queue=self._name("edit-letters"),
                  retry_policy={"max_attempts": 1})
        self._enqueue("edit-source", job("letter"))
        self._settle("Release", self._reserve("edit-source"), mode="RELEASE_MODE_FAIL")
        lease = self._reserve("edit-letters")
        self._settle("Release", lease)
        letter = self._edit("edit-letters", lease["job_id"], body=encoded("corrected letter"))
        return {"old": old, "new": self._correct(old)["job_id"], "unedited": unedited,
                "letter": letter["job_id"]}

    def check(self, notes: Notes) -> None:
        repeat = self._correct(notes["old"])
        expect((repeat["job_id"], repeat["replayed"]), (notes["new"], True))
        expect(self._peek(notes["old"])["end"]["outcome"], "JOB_OUTCOME_REPLACED")
        self._finish(notes)

    def check_a_year_later(self, notes: Notes) -> None:
        self._finish(notes)

    def _finish(self, notes: Notes) -> None:
        expect(self._enqueue("edits", job("duplicate", **KEY)), [notes["new"]])
        self._edit("edits", notes["unedited"], body=encoded("corrected later"))
        self._enqueue("edits", job("last"), batch={"name": "import", "close": True})
        jobs = self._take("edits")
        expect(bodies(jobs), ["corrected", "corrected later", "last"])
        expect([jobs[0][field] for field in ("id", "group", "priority", "attributes")],
               [notes["new"], "g", 7, {"kept": "1", "added": "3"}])
        for one in jobs:
            self._settle("Delete", one["lease"])
        batch = self._next("edits-ends")["ended_batch"]
        expect((batch["total"], batch["done"]), ("3", "3"))

        # A ready job can be edited only if it is still a dead letter.
        self._edit("edit-letters", notes["letter"], priority=1)
        [letter] = self._take("edit-letters")
        expect((bodies([letter]), letter["origin"]["queue"]),
               (["corrected letter"], self._name("edit-source")))

    def _correct(self, job_id: str) -> Any:
        return self._edit("edits", job_id, body=encoded("corrected"), priority=7,
                          set_attributes={"added": "3"}, remove_attributes=["removed"],
                          request_id=self._name("edit"))

    def _edit(self, queue: str, job_id: str, **request: Any) -> Any:
        return self._node.call("EditJob", queue=self._name(queue), job_id=job_id, **request)
