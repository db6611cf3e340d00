"""What a shard remembers of requests and hand-outs, and the conditions that a request can have."""

import hashlib
import json
from typing import Any

from tests.data.features.feature import (
    DAY,
    HOUR,
    MONTH,
    Feature,
    Notes,
    bodies,
    encoded,
    expect,
    expect_refusal,
    job,
)
from tests.data.features.streams import take_and_break

# Two of them do not fit into one response.
HALF_A_RESPONSE = "0123456789abcdef" * 100_000


class Series(Feature):
    GATES = ("RequestSeries",)

    def fill(self) -> Notes:
        self._send(1)
        return {"job": self._send(7)["results"][0]["job_id"]}

    def _send(self, sequence: int) -> Any:
        return self._node.call(
            "Enqueue", queue=self._name("series"), jobs=[job(f"number {sequence}")],
            request_id="relay", request_sequence=sequence, request_id_lifetime=MONTH)

    def check(self, notes: Notes) -> None:
        repeat = self._send(7)
        expect((repeat["replayed"], repeat["results"][0]["job_id"]), (True, notes["job"]))
        expect_refusal("OUTCOME_FORGOTTEN", lambda: self._send(1))
        self._send(8)
        expect(bodies(self._take("series")), ["number 1", "number 7", "number 8"])

    def check_a_year_later(self, notes: Notes) -> None:
        self._node.wait_until(lambda: not self._send(7)["replayed"], "the series to expire")


class Slots(Feature):
    GATES = ("RequestSlots",)

    def fill(self) -> Notes:
        self._send(1)
        self._send(7)
        return {}

    def _send(self, number: int) -> Any:
        return self._node.call(
            "Enqueue", queue=self._name("slot"), jobs=[job(f"number {number}")],
            request_id=f"slot/{number}", request_id_in_slot=True)

    def check(self, notes: Notes) -> None:
        """The slot's row may have ended by now, so this checks only what holds either way."""
        self._send(8)
        expect_refusal("OUTCOME_FORGOTTEN", lambda: self._send(7))
        expect(bodies(self._take("slot")), ["number 1", "number 7", "number 8"])


class RequestContents(Feature):
    GATES = ("RequestContents",)

    def _send(self, body: str) -> Any:
        return self._node.call("Enqueue", queue=self._name("contents"), jobs=[job(body)],
                               request_id="contents")

    def fill(self) -> Notes:
        self._send("first")
        return {}

    def check(self, notes: Notes) -> None:
        repeat = self._send("first")
        expect((repeat["replayed"], repeat.get("warnings", [])), (True, []))
        if self._level() >= 10:
            expect_refusal("INVALID_FIELD", lambda: self._send("other"))
        else:
            expect(self._send("other"), repeat)
        expect(bodies(self._take("contents")), ["first"])


class Conditions(Feature):
    GATES = ("Conditions", "ForgottenKeys", "Labels", "Revisions", "TypedPayloads")

    TYPED = [{"name": "price", "type": "Number", "value": encoded("1.50")},
             {"name": "logo", "type": "Binary.png", "value": encoded("\x00\x7f")}]

    def fill(self) -> Notes:
        old = self._set("labelled", labels={"team": "old"})["revision"]
        labels = {"team": "büro", "empty": ""}
        revision = self._node.call(
            "UpdateQueue", queue={"name": self._name("labelled"), "labels": labels},
            update_mask="labels", expected_revision=old)["revision"]
        typed = job("typed", typed_attributes=self.TYPED, attributes={"plain": "text"},
                    envelope={"trace_header": "Root=1-2-3", "dedup_id": "order-17"})
        self._enqueue("labelled", typed, must_exist=True, expected_revision=revision)
        self._settle("Release", self._next("labelled", expected_revision=revision)["lease"])

        self._enqueue("forgets", job("purged", dedup_key="forgotten", dedup_window=MONTH))
        self._node.call("PurgeQueue", queue=self._name("forgets"), forget_dedup_keys=True)
        self._enqueue("forgets", job("kept", dedup_key="kept", dedup_window=MONTH))
        return {"old": old, "revision": revision}

    def check(self, notes: Notes) -> None:
        expect_refusal("QUEUE_CHANGED",
                       lambda: self._take("labelled", expected_revision=notes["old"]))
        typed = self._next("labelled", expected_revision=notes["revision"])
        expect(typed["typed_attributes"], self.TYPED)
        self._enqueue("forgets", *(job(f"{key} again", dedup_key=key)
                                   for key in ("forgotten", "kept")))
        expect(bodies(self._take("forgets")), ["kept", "forgotten again"])


class HandOuts(Feature):
    GATES = ("ExactReturns", "LateLeases", "LeftHolders", "ReserveBytes")

    def fill(self) -> Notes:
        self._set("late", retry_policy={"max_attempts": 9, "backoff_min": HOUR})
        for method in ("Delete", "Release", "Touch"):
            self._settle(method, self._expired_lease(), allow_late=True,
                         **{"Release": {"delay": DAY}, "Touch": {"lease": DAY}}.get(method, {}))

        self._set("undelivered", max_rate={"jobs": 1, "period": DAY})
        self._enqueue("undelivered", self._unique("undelivered"))
        self._next("undelivered", request_id="returned")
        self._take("undelivered", request_id="returned", give_back=True)
        self._next("undelivered", request_id="open")

        # Replaying this reserve must lease one job again.
        self._enqueue("bytes", job(HALF_A_RESPONSE), job(HALF_A_RESPONSE))
        [only] = self._take("bytes")
        self._settle("Delete", only["lease"])

        self._set("left", retry_policy={"max_attempts": 1})
        self._enqueue("left", job("last try 1"), job("last try 2"))
        self._work_and_leave("left", 2)
        return {"late": self._expired_lease()}

    def _unique(self, body: str) -> Any:
        return job(body, dedup_key="key", dedup_scope="DEDUP_SCOPE_WAITING")

    def _expired_lease(self) -> Any:
        self._enqueue("late", job("late"))
        lease = self._next("late", lease="0.001s", note_start=True)["lease"]
        self._wait_for(lease["job_id"], "DELAYED")
        return lease

    def _work_and_leave(self, queue: str, count: int) -> None:
        """Takes jobs on a Work stream whose leases outlast it, and breaks the stream."""
        take_and_break(self._node.address, self._name(queue), count)
        self._node.wait_until(lambda: self._node.call(
            "Manage/ListWorkers", queue=self._name(queue))["workers"][0]["state"]
            != "WORKER_STATE_ACTIVE", "the worker to leave")

    def check(self, notes: Notes) -> None:
        expect(self._deletes(notes["late"], allow_late=True), not self._restored)
        if not self._restored:
            # The job gets its key back, and the queue its only rate token.
            self._take("undelivered", request_id="open", give_back=True)
            self._enqueue("undelivered", self._unique("repeat"))
            expect(self._node.call("GetQueue", name=self._name("undelivered"))["counts"]["ready"],
                   "1")
            expect(bodies(self._take("undelivered")), ["undelivered"])

    def check_a_year_later(self, notes: Notes) -> None:
        def counts() -> Any:
            return self._node.call("GetQueue", name=self._name("left"))["counts"]

        self._node.wait_until(lambda: counts()["total_timeouts"] == "2", "the leases to expire")
        expect(counts()["buried"], "0")


class LargeRequests(Feature):
    """Remembered outcomes with many items or jobs."""

    GATES = ("RequestWeights",)

    RESERVED = 40

    def _send(self, **request: Any) -> Any:
        """Duplicates and delays make the outcome irregular."""
        jobs = [job("", dedup_key=str(n * n % 331), delay=f"{n % 3 * 1000}s") for n in range(1000)]
        return self._node.call("Enqueue", queue=self._name("purged"), jobs=jobs, **request)

    def _responses(self) -> dict[str, Any]:
        return {"unique": self._send(request_id="large"),
                "series": self._send(request_id="series", request_sequence=3,
                                     request_id_lifetime=MONTH)}

    def _leases(self) -> list[Any]:
        return [one["lease"] for one in self._take("many", request_id="many")]

    @staticmethod
    def _digest(response: Any) -> str:
        items = [(one["job_id"], one["deduplicated"]) for one in response["results"]]
        return hashlib.sha256(json.dumps(items).encode()).hexdigest()

    def fill(self) -> Notes:
        digests = {name: self._digest(response) for name, response in self._responses().items()}
        self._node.call("PurgeQueue", queue=self._name("purged"))
        self._enqueue("many", *(job(str(n), priority=n * n % 7) for n in range(self.RESERVED)))
        return {"digests": digests, "leases": self._leases()}

    def check(self, notes: Notes) -> None:
        for name, response in self._responses().items():
            expect((response["replayed"], self._digest(response)), (True, notes["digests"][name]))
        leases = self._leases()
        expect([one["job_id"] for one in leases], [one["job_id"] for one in notes["leases"]])
        expect(leases == notes["leases"], not self._restored)
        results = self._node.call("Delete", leases=leases)["results"]
        expect([one.get("error") for one in results], [None] * self.RESERVED)


class QueueTurns(Feature):
    """Replaying the reserve must lease the same jobs again."""

    GATES = ("QueueTurns",)

    def fill(self) -> Notes:
        queues = [f"turns-{number}" for number in range(5)]  # Some of them share a shard.
        for queue in queues:
            self._enqueue(queue, *(job(body, group="g") for body in ("first", "second")))
        taken = self._node.call("Reserve", queues=list(map(self._name, queues)), request_id="turns",
                                max_jobs=len(queues), lease=MONTH)["jobs"]
        for one in taken:
            self._settle("Delete", one["lease"])
        return {"left": {queue: 2 - [one["queue"] for one in taken].count(self._name(queue))
                         for queue in queues}}

    def check(self, notes: Notes) -> None:
        expect({queue: len(self._take(queue)) for queue in notes["left"]}, notes["left"])
