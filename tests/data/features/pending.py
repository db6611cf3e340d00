"""Jobs that wait for their transactions."""

from typing import Any

from tests.data.features.feature import DAY, HOUR, Feature, Notes, bodies, expect, job


class Pending(Feature):
    """Open transactions whose jobs share keys and a group with other jobs."""

    GATES = ("Pending",)

    def _begin(self, queue: str, body: str, **spec: Any) -> Any:
        response = self._node.call("EnqueuePending", queue=self._name(queue), timeout=HOUR,
                                   jobs=[job(body, **spec)])
        return {"job_id": response["results"][0]["job_id"], "token": response["token"]}

    def _end(self, action: str, pending: Any) -> Any:
        [result] = self._node.call("SettlePending", jobs=[pending],
                                   action=f"PENDING_ACTION_{action}")["results"]
        assert not result.get("error"), result
        return result

    def fill(self) -> Notes:
        key = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_DONE"}
        self._enqueue("open-keys", job("old", **key))
        notes = {"new": self._begin("open-keys", "new", on_repeat="ON_REPEAT_REPLACE", **key),
                 "twin": self._begin("open-keys", "twin", **key),
                 "undone": self._begin("open-jobs", "undone", dedup_key="w", dedup_window=DAY),
                 "later": self._begin("open-jobs", "later", delay=DAY),
                 "third": self._begin("open-groups", "third", group="g")}
        second = self._begin("open-groups", "second", group="g")
        self._enqueue("open-groups", job("first", group="g"))
        self._end("RELEASE", second)
        self._end("RENEW", notes["third"])
        self._end("CANCEL", self._begin("open-jobs", "gone"))
        return notes

    def check(self, notes: Notes) -> None:
        expect(self._end("RELEASE", notes["new"])["replaced"], True)
        expect(self._end("RELEASE", notes["twin"])["job_id"], notes["new"]["job_id"])
        expect(bodies(self._take("open-keys")), ["new"])

        self._end("CANCEL", notes["undone"])
        self._end("RELEASE", notes["later"])
        self._enqueue("open-jobs", job("again", dedup_key="w"))
        expect(bodies(self._take("open-jobs")), ["again"])

        self._end("RENEW", notes["third"])
        expect(bodies(self._take("open-groups")), ["first", "second"])
        self._end("RELEASE", notes["third"])
        expect(bodies(self._take("open-groups")), ["third"])

    def check_a_year_later(self, notes: Notes) -> None:
        queues = {"open-keys": ["old", "new"], "open-jobs": ["undone", "later"],
                  "open-groups": ["first", "second", "third"]}
        self._node.wait_until(lambda: all(
            self._node.call("GetQueue", name=self._name(queue))["counts"]["delayed"] == "0"
            for queue in queues), "the timeouts")
        expect({queue: bodies(self._take(queue)) for queue in queues}, queues)
