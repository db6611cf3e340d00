"""Workflows with timers, messages, restarts and cleanups."""

from typing import Any

from tests.data.features.feature import (
    DAY,
    FAILURE,
    FROM_ANY,
    MONTH,
    Feature,
    Notes,
    bodies,
    expect,
    job,
)
from tests.data.features.history import result


def row(kind: str, name: str, **fields: Any) -> Any:
    return {"kind": f"STEP_KIND_{kind}", "name": name, **fields}


class _Replaying(Feature):
    GATES = ("Waits",)

    def _begin(self, queue: str, **spec: Any) -> Any:
        self._enqueue(queue, job(queue, **spec))
        return self._resume(queue)

    def _resume(self, queue: str) -> Any:
        return self._next(queue, knows_waits=True)

    def _suspend(self, held: Any, *steps: Any, **request: Any) -> str:
        self._settle("Complete", held["lease"], mode="COMPLETE_MODE_SUSPEND", steps=steps,
                     seen_steps=held["step_count"], **request)
        return str(held["id"])

    def _child(self, step: str, queue: str) -> Any:
        return {"step": step, "queue": self._name(queue), "job": job(step)}

    def _on_abort(self, queue: str) -> Any:
        return row("ON_ABORT", "on_abort",
                   on_abort={"queue": self._name(queue), "job": job("undo")})

    def _rows(self, job_id: str) -> list[str]:
        return [f"{one['kind'].removeprefix('STEP_KIND_')} {one['name']}"
                for one in self._node.call("ListSteps", job_id=job_id)["steps"]]

    def _send(self, job_id: str, name: str, **request: Any) -> Any:
        return self._node.call("SendMessage", job_id=job_id, name=name, data=result("TEXT", name),
                               **request)


class Waits(_Replaying):
    """A race, a job that has one of its two messages, and a restarted job that is set aside."""

    def fill(self) -> Notes:
        race = self._suspend(
            self._begin("racers"), row("ATTEMPT", "charge", failure=FAILURE),
            row("ERROR", "charge", failure=FAILURE, result=result("JSON", "{}")),
            row("TIMER", "now", delay=DAY), row("FIRED", "now"),
            row("CHOICE", "first", result=result("TEXT", "now")), row("TIMER", "nudge", delay=DAY),
            row("CANCEL", "unsent"), wait={"wake_after": 1}, progress={"text": "racing"},
            children=[self._child(step, "rivals") for step in ("winner", "loser")])
        self._wait_for_ready("rivals", 2)

        self._set("listeners", keep_finished=MONTH)
        deaf = self._begin("listeners")
        self._send(deaf["id"], "unread")
        self._settle("Complete", deaf["lease"], seen_steps=1, unread_messages=1)
        listener = self._suspend(self._begin("listeners"), wait={"wake_after": 2})
        self._send(listener, "one", message_id="1")

        loop = self._begin("loops")
        self._suspend(loop, row("NOTE", "receives", result=result("TEXT", "go")), delay="0s")
        self._suspend(self._resume("loops"),
                      row("RESTART", "restart", result=result("JSON", "2"), restarts=1,
                          received_ids=["1"]), row("MESSAGE", "kept"), unread_messages=1)
        expect(self._take("loops"), [])

        kicked = self._suspend(self._begin("kicked"), row("NOTE", "receives"),
                               wait={"wake_after": 1}, children=[self._child("open", "unworked")])
        self._wait_for_ready("unworked", 1)
        self._node.call("KickJobs", job_ids=[kicked])
        return {"race": race, "listener": listener, "loop": loop["id"]}

    def check(self, notes: Notes) -> None:
        for queue in "racers", "listeners":
            expect(self._take(queue, knows_waits=True), [])
        self._settle("Complete", self._reserve("rivals"))
        race = self._resume("racers")
        expect((race["id"], race["open_children"], self._peek(race["id"])["progress"]["text"]),
               (notes["race"], 1, "racing"))
        self._suspend(race, wait={"open_children": 1},
                      cancel=[{"step": "loser", "queue": self._name("rivals")}])
        expect(self._rows(self._resume("racers")["id"])[7:],
               ["CALL winner", "CALL loser", "END winner", "END loser"])
        expect(self._take("rivals"), [])

        self._send(notes["listener"], "two")
        expect(self._rows(self._resume("listeners")["id"]), ["MESSAGE one", "MESSAGE two"])
        counts = self._node.call("GetQueue", name=self._name("listeners"))["counts"]
        expect(counts["total_unread_messages"], "1")

        expect((self._take("loops"), self._peek(notes["loop"])["set_aside"]), ([], True))
        expect(self._rows(self._resume("loops")["id"]), ["RESTART restart", "MESSAGE kept"])
        expect(self._resume("kicked")["resend_children"], True)

    def check_a_year_later(self, notes: Notes) -> None:
        expect(self._resume("racers")["id"], notes["race"])
        expect((self._take("listeners", knows_waits=True), self._take("loops")), ([], []))


class Cleanups(_Replaying):
    """A registered cleanup, one that waits for a handler, and the steps of a failed child."""

    def fill(self) -> Notes:
        armed = self._suspend(self._begin("armed"), self._on_abort("undos"), wait={"wake_after": 1})

        # A restore ends the cancelled jobs, so these queues have "cancels" in their names.
        self._set("cancels-slow", cancel_mode="CANCEL_MODE_WAIT")
        root = self._suspend(self._begin("cancels-roots"), self._on_abort("cancels-undos"),
                             wait={}, children=[self._child("slow", "cancels-slow")])
        running = self._reserve("cancels-slow")
        self._node.call("DeleteJobs", job_ids=[root])
        self._node.wait_until(lambda: self._peek(running["job_id"])["cancel_requested"])

        saga = self._suspend(self._begin("sagas"), wait={}, children=[self._child("part", "parts")])
        self._settle("Complete", self._reserve("parts"), mode="COMPLETE_MODE_BURY", failure=FAILURE,
                     steps=[row("VALUE", "paid")])
        self._settle("Bury", self._resume("sagas")["lease"])
        return {"armed": armed, "running": running, "saga": saga}

    def check(self, notes: Notes) -> None:
        expect(self._take("undos"), [])
        self._node.call("DeleteJobs", job_ids=[notes["armed"]])
        if not self._restored:
            expect(self._take("cancels-undos"), [])
            self._end_cancelled(notes["running"])
        for queue in "undos", "cancels-undos":
            expect(bodies([self._next(queue)]), ["undo"])

        self._node.call("KickJobs", job_ids=[notes["saga"]], steps=["part"])
        self._suspend(self._resume("sagas"), wait={}, children=[self._child("part", "parts")])
        expect(self._rows(self._resume("parts")["id"]), ["VALUE paid"])
        expect(self._take("undos") + self._take("cancels-undos"), [])

    def check_a_year_later(self, notes: Notes) -> None:
        expect((bodies([self._next("cancels-undos")]), self._take("undos")), (["undo"], []))


class Interventions(_Replaying):
    """A job that a message has created, a child of a running job, and kicks of sleeps and steps."""

    def _add_to_cart(self, item: str) -> Any:
        return self._node.call("SendMessage", key={"queue": self._name("carts"), "dedup_key": "k"},
                               name=item, or_enqueue=job("cart"))

    def fill(self) -> Notes:
        running = self._begin("starters")["lease"]
        self._node.call("AddSteps", lease=running, children=[self._child("early", "started")])
        self._wait_for_ready("started", 1)

        for queue, wakes in (("asleep", False), ("awake", True)):
            self._suspend(self._begin(queue), row("SLEEP", "nap", delay=DAY), delay=DAY)
            self._node.call("Kick", queue=self._name(queue), max_jobs=1, include_sleeping=wakes,
                            **FROM_ANY)

        failed = self._begin("repeated")
        self._settle("Complete", failed["lease"], mode="COMPLETE_MODE_BURY", failure=FAILURE,
                     steps=[row("ERROR", "charge", failure=FAILURE)])
        self._node.call("KickJobs", job_ids=[failed["id"]], steps=["charge"])
        return {"cart": self._add_to_cart("tea")["job_id"], "starter": running["job_id"]}

    def check(self, notes: Notes) -> None:
        expect(self._add_to_cart("milk")["job_id"], notes["cart"])
        expect(self._rows(self._resume("carts")["id"]), ["MESSAGE tea", "MESSAGE milk"])
        self._settle("Complete", self._reserve("started"))
        self._node.wait_until(lambda: self._rows(notes["starter"]) == ["CALL early", "END early"])
        expect(bodies(self._take("asleep", knows_waits=True) + [self._resume("awake")]), ["awake"])
        expect(self._rows(self._resume("repeated")["id"]), ["ERROR charge", "RESET charge"])

    def check_a_year_later(self, notes: Notes) -> None:
        expect(bodies([self._resume("asleep")]), ["asleep"])


class KeptKeys(_Replaying):
    """A buried workflow that has its key, and one whose key a newer job has taken."""

    GATES = ("KeptKeys",)

    def _owner(self, queue: str) -> str:
        """Returns the job that a message for the key reaches."""
        key = {"queue": self._name(queue), "dedup_key": "k"}
        return str(self._node.call("SendMessage", key=key, name="hello")["job_id"])

    def fill(self) -> Notes:
        key, notes = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_DONE"}, {}
        for queue in "key-kept", "key-taken":
            held = self._begin(queue, **key)
            self._settle("Complete", held["lease"], mode="COMPLETE_MODE_BURY", failure=FAILURE,
                         steps=[row("VALUE", "paid")])
            notes[queue] = held["id"]
        self._enqueue("key-taken", job("newer", **key))
        return notes

    def check(self, notes: Notes) -> None:
        expect(self._owner("key-kept"), notes["key-kept"])
        self._settle("Delete", self._reserve("key-taken"))
        self._node.call("KickJobs", job_ids=[notes["key-taken"]])
        expect(self._owner("key-taken"), notes["key-taken"])


class Successors(_Replaying):
    """A successor with two messages, of which it will leave one to the next."""

    GATES = ("Successors",)

    def _add_to_cart(self, item: str) -> None:
        self._node.call("SendMessage", key={"queue": self._name("heirs"), "dedup_key": "k"},
                        name=item, message_id=item, or_enqueue=job(f"cart for {item}"))

    def _end(self, *unread: int) -> None:
        held = self._resume("heirs")
        self._settle("Complete", held["lease"], seen_steps=held["step_count"], unread_rows=unread)

    def fill(self) -> Notes:
        for item in "tea", "milk", "salt":
            self._add_to_cart(item)
        self._end(1, 2)
        return {}

    def check(self, notes: Notes) -> None:
        self._add_to_cart("tea")  # It has been received, so the repeat adds nothing.
        self._end(2)
        heir = self._resume("heirs")
        expect((bodies([heir]), self._rows(heir["id"])),
               (["cart for salt"], ["NOTE predecessor", "MESSAGE salt"]))


class LateCleanups(_Replaying):
    """A cancelled job whose cleanup waits for its handler. A restore ends that job."""

    GATES = ("LateCleanups",)

    def fill(self) -> Notes:
        held = self._begin("cancels-running")
        self._node.call("AddSteps", lease=held["lease"], steps=[self._on_abort("cancels-last")])
        self._node.call("DeleteJobs", job_ids=[held["id"]], cancel_reserved=True)
        expect(self._peek(held["id"])["cancel_requested"], True)
        return {"lease": held["lease"]}

    def check(self, notes: Notes) -> None:
        if not self._restored:
            expect(self._take("cancels-last"), [])
            self._end_cancelled(notes["lease"])
        self.check_a_year_later(notes)

    def check_a_year_later(self, notes: Notes) -> None:
        expect(bodies([self._next("cancels-last")]), ["undo"])
