"""Push queues with a fixed pace, known creators, ordered copies, held jobs and dead letters."""

from datetime import datetime
from typing import Any

from tests.data.features.feature import DAY, HOUR, MONTH, YEARS, Notes, bodies, expect, job
from tests.data.features.pushes import PushFeature


class _Topic(PushFeature):
    def _subscribe(self, queue: str, *subscribers: Any, **settings: Any) -> None:
        self._set(queue, keep_finished=MONTH)
        self._node.call("Push/UpdatePush", queue=self._name(queue),
                        settings={"subscribers": subscribers, "timeout": HOUR, **settings})

    def _received(self, status: str, name: str) -> list[str]:
        return [push.body for push in self._receiver.at(self._path(status, name))]


class FixedPace(_Topic):
    GATES = ("PushPace",)
    CONCURRENCY = 40

    def fill(self) -> Notes:
        self._subscribe("paced", self._url("200", "paced"), pace="PUSH_PACE_FIXED",
                        concurrency=self.CONCURRENCY)
        return {"jobs": self._enqueue("paced", job("paced", delay=DAY))}

    def check(self, notes: Notes) -> None:
        def limits() -> list[int]:
            push = self._node.call("Push/GetPush", queue=self._name("paced"), show_activity=True)
            return [activity["limit"] for activity in push["activities"]]

        self._node.call("KickJobs", job_ids=notes["jobs"])
        expect(self._first("200", "paced").body, "paced")
        # After one request, the adaptive pace would allow two.
        self._node.wait_until(lambda: limits() == [self.CONCURRENCY], "the whole concurrency")


class SubscriberCreators(_Topic):
    """The admin has added one subscriber, and a tenant another."""

    GATES = ("SubscriberCreators",)

    def fill(self) -> Notes:
        self._subscribe("shared", self._url("200", "shared"))
        tenant = self._create_token()
        self._node.call("Push/PutSubscriber", queue=self._name("shared"), token=tenant["secret"],
                        subscriber=self._url("201", "shared"))
        return {}

    def check(self, notes: Notes) -> None:
        def revoke() -> Any:
            response = self._node.call("Tokens/RevokeToken", name=self._name("tenant"))
            # The search can time out on a busy machine. It goes by name, so it can be repeated.
            self._create_token()
            return not response["incomplete"] and response

        revoked = self._node.wait_until(revoke, "a complete list of subscriptions")
        expect(revoked["subscriptions"], [{"queue": self._name("shared"), "subscriber": "201"}])
        self._enqueue("shared", job("still pushed"))
        expect(self._first("201", "shared").body, "still pushed")

    def _create_token(self) -> Any:
        return self._node.call("Tokens/CreateToken", name=self._name("tenant"), allow=["admin"])


class OrderedCopies(_Topic):
    """One subscriber has a group's copies. The other's wait in the outbox, where their ttl runs."""

    GATES = ("PushChains", "PushReceipts")

    def fill(self) -> Notes:
        self._block("chain-full")
        self._subscribe("chain", *({"queue": self._name(f"chain-{to}")} for to in ("full", "free")))
        self._enqueue("chain", job("1", group="g", ttl=DAY), *(job(n, group="g") for n in "2345"))
        self._wait_for_ready("chain-free", 5)
        return {}

    def check(self, notes: Notes) -> None:
        self._enqueue("chain", job("6", group="g"))
        late, early = (self._unblock(queue, 6) for queue in ("chain-full", "chain-free"))
        expect([bodies(late), bodies(early)], [list("123456")] * 2)
        arrived, expires = (datetime.fromisoformat(late[0][field])
                            for field in ("create_time", "expire_time"))
        assert 23 * 3600 < (expires - arrived).total_seconds() < 24 * 3600 - 1, late[0]

    def check_a_year_later(self, notes: Notes) -> None:
        self._set("chain-full", max_jobs=0)
        self._node.wait_until(lambda: self._node.call(
            "GetQueue", name=self._name("chain-full"))["counts"]["total_expired"] == "1")
        expect(bodies(self._unblock("chain-full", 4)), list("2345"))


class HeldPushes(_Topic):
    """A job that is put aside for a subscriber on hold, and one whose subscriber has left."""

    GATES = ("PushWakes",)

    def fill(self) -> Notes:
        self._set("woken", retry_policy={"max_attempts": 5, "backoff_min": HOUR})
        self._subscribe("woken", self._url("200", "woken"), self._url("500", "woken"))
        [woken] = self._enqueue("woken", job("woken"))
        self._wait_for(woken, "DELAYED")
        self._node.call("Push/DeleteSubscriber", queue=self._name("woken"), name="500")
        self._wait_for(woken, "FINISHED")

        self._set("aside", group_max_reserved=1, group_failure="GROUP_FAILURE_WAIT")
        # A job is put aside only while another subscriber has room.
        idle = self._url("200", "aside") | {"match": [{"attribute": "kind", "values": ["other"]}]}
        self._subscribe("aside", self._url("429", "aside"), idle)
        [held] = self._enqueue("aside", job("begins the hold"))
        self._wait_for(held, "DELAYED")
        self._node.call("DeleteJobs", job_ids=[held])
        first, second = self._enqueue("aside", *(job(n, group="g") for n in "12"))
        self._wait_for(first, "DELAYED")
        return {"first": first, "second": second}

    def check(self, notes: Notes) -> None:
        # The new leader knows of no hold, so only the group keeps the second job back.
        self._wait_for(self._enqueue("aside", job("free", group="other"))[0], "FINISHED")
        self._node.call("KickJobs", job_ids=[notes["first"]])
        self._wait_for(notes["second"], "FINISHED")
        expect(self._received("429", "aside"), ["free", "1", "2"])
        expect(self._received("200", "woken"), [])

    def check_a_year_later(self, notes: Notes) -> None:
        self._wait_for(notes["second"], "FINISHED")
        expect(self._received("429", "aside"), ["1", "2"])


class PushReceipts(_Topic):
    """One of two subscribers has each job: a moved one, a dead letter, and one in the outbox."""

    GATES = ("PushReceipts",)

    def fill(self) -> Notes:
        self._set("events", retry_policy={"max_attempts": 1}, ttl=YEARS)
        self._set("event-letters", max_jobs=2)
        self._subscribe("events", self._url("200", "events"), self._url("500", "events"))
        self._wait_for(self._enqueue("events", job("moved"))[0], "BURIED")
        self._move("events", "BURIED", "event-letters")
        self._wait_for_ready("event-letters", 1)
        self._set("events", dead_letter_queue=self._name("event-letters"))
        self._enqueue("events", job("arrived"))
        self._wait_for_ready("event-letters", 2)
        self._enqueue("events", job("in transit"))
        self._node.wait_until(lambda: len(self._received("500", "events")) == 3 and self._node.call(
            "GetQueue", name=self._name("events"))["counts"]["reserved"] == "0")
        return {"ids": self._webhook_ids("200")}

    def check(self, notes: Notes) -> None:
        self._set("event-letters", max_jobs=0)
        self._wait_for_ready("event-letters", 3)
        self._move("event-letters", "READY", "events")
        self._node.wait_until(lambda: len(self._webhook_ids("500")) == 3, "the three repeats")
        for push in self._receiver.at(self._path("500", "events")):
            self._wait_for(push.headers["Holdfast-Job-Id"], "FINISHED")
        expect(self._received("200", "events"), [])
        expect(self._webhook_ids("500"), notes["ids"])

    def check_a_year_later(self, notes: Notes) -> None:
        self.check(notes)

    def _webhook_ids(self, status: str) -> dict[str, str]:
        return {push.body: push.headers["webhook-id"]
                for push in self._receiver.at(self._path(status, "events"))}

    def _move(self, queue: str, state: str, target: str) -> None:
        task = self._node.call("Manage/StartTask", spec={
            "action": "TASK_ACTION_MOVE", "queue": self._name(queue), "state": f"JOB_STATE_{state}",
            "target_queue": self._name(target)})["id"]
        self._node.wait_until(lambda: self._node.call("Manage/GetTask", id=task).get("end_time"))
