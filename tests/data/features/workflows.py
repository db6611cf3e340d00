"""Jobs that travel through the outbox: follow-ups, batches, dead letters and moves."""

from typing import Any

from tests.data.features.feature import (
    DAY,
    FAILURE,
    HOUR,
    MONTH,
    Feature,
    Notes,
    bodies,
    expect,
    expect_refusal,
    job,
)


class FollowUps(Feature):
    GATES = ("Outbox",)

    def fill(self) -> Notes:
        def to(queue: str, body: str, **fields: Any) -> Any:
            return {"queue": self._name(queue), "job": job(body, **fields)}

        self._block("step-full")
        self._enqueue("steps", job("done"), job("failed"), job("buried"))
        self._settle("Complete", self._reserve("steps"), follow_ups=[
            to("step-full", "first", group="g", attributes={"a": "b"}), to("step-next", "arrived")])
        self._settle("Complete", self._reserve("steps"), mode="COMPLETE_MODE_FAIL", delay=HOUR,
                     failure=FAILURE, follow_ups=[to("step-full", "second", group="g")])
        self._settle("Complete", self._reserve("steps"), mode="COMPLETE_MODE_BURY",
                     follow_ups=[to("step-full", "third", group="g")])
        self._wait_for_ready("step-next", 1)
        return {}

    def check(self, notes: Notes) -> None:
        arrived = self._unblock("step-full", 3)
        expect(bodies(arrived), ["first", "second", "third"])
        expect((arrived[0]["group"], arrived[0]["attributes"]), ("g", {"a": "b"}))
        expect(bodies(self._take("step-next")), ["arrived"])


class Batches(Feature):
    """Each batch has a queue, and sends its follow-ups to the queue with "-ends" after that."""

    GATES = ("Outbox",)

    def fill(self) -> Notes:
        self._open("batch-open", 2, close=False)
        self._settle("Delete", self._reserve("batch-open"))

        cancelled, *_ = self._open("batch-closed", 4, close=True)
        self._node.call("DeleteJobs", job_ids=[cancelled])
        self._settle("Bury", self._reserve("batch-closed"))
        self._settle("Complete", self._reserve("batch-closed"), follow_ups=[
            {"queue": self._name("batch-closed"), "job": job("joined"), "join_batch": True}])
        self._wait_for_ready("batch-closed", 2)
        running = self._reserve("batch-closed")

        self._block("batch-blocked-ends")
        for queue in ("batch-blocked", "batch-ended"):
            self._open(queue, 1, close=True)
            self._settle("Delete", self._reserve(queue))
        self._wait_for_ready("batch-ended-ends", 2)

        self._open("batch-cancelled", 2, close=False)
        self._node.call("CancelBatch", queue=self._name("batch-cancelled"), name="import")
        self._wait_for_ready("batch-cancelled-ends", 1)
        return {"running": running}

    def _open(self, queue: str, jobs: int, *, close: bool) -> list[str]:
        ends = {when: {"queue": self._name(f"{queue}-ends"), "job": job(when)}
                for when in ("on_success", "on_end")}
        self._set(queue, max_jobs=100)  # An option keeps the queue while it is empty.
        return self._enqueue(queue, *(job(f"row {n}") for n in range(jobs)),
                             batch={"name": "import", "close": close, "keep": MONTH, **ends})

    def _expect_ends(self, queue: str, expected: list[str], **counts: int) -> None:
        ends = self._unblock(f"{queue}-ends", len(expected))
        expect(sorted(bodies(ends)), expected)
        for end in ends:
            expect({name: int(end["ended_batch"][name]) for name in counts}, counts)

    def check(self, notes: Notes) -> None:
        self._enqueue("batch-open", job("added"), batch={"name": "import", "close": True})
        for one in self._take("batch-open"):
            self._settle("Delete", one["lease"])
        self._expect_ends("batch-open", ["on_end", "on_success"], total=3, done=3)

        for queue in ("batch-closed", "batch-ended"):
            expect_refusal("BATCH_CLOSED", lambda: self._enqueue(
                queue, job("late"), batch={"name": "import"}))  # noqa: B023
        self._settle("Delete", self._held("batch-closed", notes["running"]))
        self._settle("Delete", self._reserve("batch-closed"))
        self._expect_ends("batch-closed", ["on_end"], total=5, done=3, failed=1, cancelled=1)

        self._expect_ends("batch-blocked", ["on_end", "on_success"], total=1, done=1)

    def check_a_year_later(self, notes: Notes) -> None:
        def states(queue: str) -> list[str]:
            batches = self._node.call("ListBatches", queue=self._name(queue))["batches"]
            return [batch["state"] for batch in batches]

        self._node.wait_until(lambda: not states("batch-ended"), "the batch to expire")
        expect(states("batch-open"), ["BATCH_STATE_OPEN"])


class DeadLetters(Feature):
    GATES = ("LetterRules", "Outbox")

    def fill(self) -> Notes:
        self._link("letters", "letters-1", keep_finished=MONTH)
        self._link("letters-1", "letters-2", dead_letter_chain=True)
        self._link("letters-2", "letters-3", dead_letter_chain=True, dead_letter_must_exist=True)
        self._block("letters-3")
        first, _ = self._enqueue("letters", job("waits"), job("arrived"))
        for queue in ("letters", "letters-1", "letters-2", "letters", "letters-1"):
            self._fail(queue)
        self._enqueue("letters", job("expired", ttl="0.001s"))
        for queue in ("letters-1", "letters-2"):
            self._wait_for_ready(queue, 1)
        return {"first": first}

    def _link(self, queue: str, target: str, **options: Any) -> None:
        self._set(queue, dead_letter_queue=self._name(target), retry_policy={"max_attempts": 1},
                  **options)

    def _fail(self, queue: str) -> None:
        self._settle("Release", self._reserve(queue), mode="RELEASE_MODE_FAIL", failure=FAILURE)

    def check(self, notes: Notes) -> None:
        [letter] = self._unblock("letters-3", 1)
        origin = letter["origin"]
        expect((origin["queue"], origin["first_job_id"], origin["earlier_attempts"]),
               (self._name("letters-2"), notes["first"], 2))
        expect(self._peek(letter["id"])["failure_records"][0]["stack"], FAILURE["stack"])
        self._fail("letters-2")
        expect(bodies([self._next("letters-3")]), ["arrived"])


class OrderedLetters(Feature):
    """Dead letters that wait for an earlier job of their run."""

    GATES = ("LetterOrder",)

    def fill(self) -> Notes:
        self._set("run", group_runs=True, dead_letter_queue=self._name("run-letters"),
                  retry_policy={"max_attempts": 1})
        self._enqueue("run", *(job(body, group="g") for body in "123"))
        first, second, third = (one["lease"] for one in self._take("run"))
        for lease in (third, second):
            self._settle("Release", lease, mode="RELEASE_MODE_FAIL")
        counts = self._node.call("GetQueue", name=self._name("run"))["counts"]
        expect(counts["waiting_dead_letters"], "2")
        return {"first": first}

    def check(self, notes: Notes) -> None:
        self._settle("Release", self._held("run", notes["first"]), mode="RELEASE_MODE_FAIL")
        self._wait_for_ready("run-letters", 3)
        expect(bodies(self._take("run-letters")), ["1", "2", "3"])


class Moves(Feature):
    """Bulk tasks that wait for room in their target, and some that have ended."""

    GATES = ("LetterRules", "Outbox", "ShardedTasks")

    def fill(self) -> Notes:
        self._set("origin", dead_letter_queue=self._name("sent-back"))
        self._set("sent-back", max_jobs=100)  # An option keeps the queue while it is empty.
        self._enqueue("origin", job("goes back", ttl="0.001s"))
        self._wait_for_ready("sent-back", 1)
        self._block("origin")
        back = self._start("error", queue="sent-back", to_origin=True)

        self._set("renewed", keep_finished=MONTH)
        self._set("renewed-to", ttl=MONTH)
        self._block("renewed-to")
        self._enqueue("renewed", job("renewed", group="g", attributes={"kind": "mail"}, ttl=DAY),
                      job("stays"))
        renewed = self._start(
            "error", queue="renewed", target_queue=self._name("renewed-to"), as_new=True,
            exclusive=True, strict=True, filter={"group": "g", "attributes": {"kind": "mail"}})

        self._enqueue("no-origin", job("is no dead letter"), job("deleted"))
        self._start("end_time", queue="no-origin", to_origin=True, strict=True)
        self._start("end_time", queue="no-origin", action="TASK_ACTION_DELETE",
                    filter={"body_contains": job("leted")["body"]})
        self._start("end_time", queue="no-origin", to_origin=True)

        self._set("moved", retry_policy={"max_attempts": 1}, keep_finished=MONTH)
        self._enqueue("moved", job("moved"))
        self._settle("Release", self._reserve("moved"), mode="RELEASE_MODE_FAIL", failure=FAILURE)
        [group] = self._node.call("Manage/GroupFailures", queue=self._name("moved"))["groups"]
        self._start("end_time", queue="moved", state="JOB_STATE_BURIED",
                    target_queue=self._name("moved-to"),
                    filter=group["filter"] | {"error_contains": "Timeout", "min_failures": 1})
        return {"tasks": [back, renewed]}

    def _start(self, until: str, *, queue: str, **fields: Any) -> str:
        spec = {"action": "TASK_ACTION_MOVE", "queue": self._name(queue),
                "state": "JOB_STATE_READY", **fields}
        task = str(self._node.call("Manage/StartTask", spec=spec)["id"])
        self._node.wait_until(lambda: self._node.call("Manage/GetTask", id=task).get(until))
        return task

    def check(self, notes: Notes) -> None:
        expect_refusal("TASK_RUNNING", lambda: self._start(
            "id", queue="renewed", target_queue=self._name("elsewhere"), exclusive=True))
        self._set("origin", dead_letter_queue="")
        expect(bodies(self._unblock("origin", 1)), ["goes back"])
        [renewed] = self._unblock("renewed-to", 1)
        expect((bodies([renewed]), renewed["group"]), (["renewed"], "g"))
        expect(bodies(self._take("renewed")), ["stays"])
        self._node.wait_until(lambda: all(
            self._node.call("Manage/GetTask", id=task)["state"] == "TASK_STATE_DONE"
            for task in notes["tasks"]), "the tasks to end")
