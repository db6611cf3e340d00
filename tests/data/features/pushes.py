"""Push queues, with a delivery in each state."""

import base64
import hmac
from typing import Any

from tests.data.features.feature import (
    DAY,
    HOUR,
    MONTH,
    Feature,
    Notes,
    bodies,
    expect,
    job,
)
from tests.data.receiver import URL
from tests.harness.receiver import Push

OLD_KEY, NEW_KEY = b"the key before the rotation.....", b"the key after the rotation......"


def secret(key: bytes) -> str:
    return "whsec_" + base64.b64encode(key).decode()


def expect_signatures(push: Push, *keys: bytes) -> None:
    signed = f"{push.headers['webhook-id']}.{push.headers['webhook-timestamp']}.{push.body}"
    expect(set(push.headers["webhook-signature"].split()), {
        "v1," + base64.b64encode(hmac.digest(key, signed.encode(), "sha256")).decode()
        for key in keys})


class PushFeature(Feature):
    def _path(self, status: str, name: str) -> str:
        return f"/{status}/{self._name(name)}"

    def _url(self, status: str, name: str) -> Any:
        return {"name": status, "url": URL + self._path(status, name),
                "headers": {"X-Api-Key": "k"}}

    def _first(self, status: str, name: str) -> Push:
        return self._receiver.first(self._path(status, name))


class Pushes(PushFeature):
    """A node repeats a push as soon as it starts, so two queues have "busy" in their names."""

    GATES = ("Push",)

    def fill(self) -> Notes:
        self._set("push", retry_policy={"max_attempts": 5, "backoff_min": HOUR},
                  keep_finished=MONTH)
        self._subscribe("push", [self._url("200", "push"), self._url("500", "push"),
                                 {"queue": self._name("push-copies")}], concurrency=4)
        retried = self._push("push", "DONE", "PENDING", "DONE")
        self._wait_for(retried, "DELAYED")
        self._wait_for_ready("push-copies", 1)

        self._set("unicast", retry_policy={"max_attempts": 1})
        self._subscribe("unicast", [self._url("500", "unicast"), self._url("404", "unicast")],
                        mode="PUSH_MODE_UNICAST")
        self._wait_for(self._push("unicast", "FAILED", "FAILED"), "BURIED")

        self._set("pushed", keep_finished=MONTH)
        self._subscribe("pushed", [self._url("200", "pushed")])
        self._wait_for(self._push("pushed", "DONE"), "FINISHED")

        self._set("busy-accepted", keep_finished=MONTH)
        self._subscribe("busy-accepted", [self._url("202", "accepted")], ack_later=True,
                        ack_time=DAY)
        accepted = self._push("busy-accepted", "ACCEPTED")

        self._set("busy-flight", keep_finished=MONTH)
        self._subscribe("busy-flight", [self._url("hang", "flight")])
        [flight] = self._enqueue("busy-flight", job("in flight"))
        return {"retried": retried, "accepted": accepted, "flight": flight,
                "ack": self._first("202", "accepted").headers["Holdfast-Ack"],
                "webhook_id": self._first("hang", "flight").headers["webhook-id"]}

    def _subscribe(self, queue: str, subscribers: list[Any], **settings: Any) -> None:
        self._node.call("Push/UpdatePush", queue=self._name(queue), secret=secret(OLD_KEY),
                        settings={"subscribers": subscribers, "timeout": HOUR, **settings})
        self._node.call("Push/RotatePushSecret", queue=self._name(queue), secret=secret(NEW_KEY),
                        keep_old=MONTH)

    def _push(self, queue: str, *states: str) -> str:
        """Enqueues a job, and waits until each subscriber has had one try."""
        def statuses() -> list[Any]:
            found = self._node.call("Push/GetPushStatus", job_id=job_id)["statuses"]
            return [(status["state"], status["tries"]) for status in found]

        [job_id] = self._enqueue(queue, job(queue))
        self._node.wait_until(
            lambda: statuses() == [(f"PUSH_STATE_{state}", 1) for state in states],
            f"the statuses {states} of job {job_id}")
        return job_id

    def check(self, notes: Notes) -> None:
        repeat = self._first("hang", "flight")
        expect(repeat.headers["webhook-id"], notes["webhook_id"])
        expect((repeat.body, repeat.headers["X-Api-Key"]), ("in flight", "k"))
        expect_signatures(repeat, OLD_KEY, NEW_KEY)
        self._wait_for(notes["flight"], "FINISHED")

        if not self._restored:
            expect(self._receiver.at(self._path("202", "accepted")), [])
            self._node.call("Push/AckPush", ack=notes["ack"])
            self._wait_for(notes["accepted"], "FINISHED")

        # Only the subscribers that lack the job get it.
        self._node.call("KickJobs", job_ids=[notes["retried"]])
        self._wait_for(notes["retried"], "FINISHED")
        expect(self._first("500", "push").body, "push")
        expect(self._receiver.at(self._path("200", "push")), [])
        expect(bodies(self._take("push-copies")), ["push"])

    def check_a_year_later(self, notes: Notes) -> None:
        expect_signatures(self._first("500", "push"), NEW_KEY)


class PushOptions(PushFeature):
    """A job that one subscriber has rejected for good, one awaits, and one does not want."""

    GATES = ("PushFilters", "PushOptions")

    def fill(self) -> Notes:
        def statuses() -> list[Any]:
            found = self._node.call("Push/GetPushStatus", job_id=job_id)["statuses"]
            return [(status["state"], status["tries"]) for status in found]

        queue = self._name("filtered")
        mail = {"match": [{"attribute": "kind", "values": ["mail", "fax"]}]}
        reports = {"match": [{"attribute": "kind", "prefixes": ["report/"]}]}
        self._set("filtered", retry_policy={"max_attempts": 5, "backoff_min": HOUR})
        self._node.call("Push/UpdatePush", queue=queue, subscriber_secrets={"500": secret(OLD_KEY)},
                        settings={"subscribers": [self._url("410", "filtered") | mail,
                                                  self._url("500", "filtered") | mail,
                                                  self._url("200", "filtered") | reports],
                                  "timeout": HOUR, "send_attributes": True,
                                  "no_retry_statuses": [410], "secret_per_subscriber": True})
        self._node.call("Push/RotateSubscriberSecret", queue=queue, subscriber="500",
                        secret=secret(NEW_KEY), keep_old=MONTH)
        [job_id] = self._enqueue("filtered", job("mail", attributes={"kind": "mail"}))
        self._node.wait_until(lambda: statuses() == [
            ("PUSH_STATE_FAILED", 1), ("PUSH_STATE_PENDING", 1), ("PUSH_STATE_SKIPPED", 0)])
        self._wait_for(job_id, "DELAYED")
        return {"job": job_id}

    def check(self, notes: Notes) -> None:
        self._node.call("KickJobs", job_ids=[notes["job"]])
        retry = self._first("500", "filtered")
        expect((retry.body, retry.headers["Holdfast-Attribute-kind"]), ("mail", "mail"))
        expect_signatures(retry, OLD_KEY, NEW_KEY)
        self._enqueue("filtered", job("report", attributes={"kind": "report/daily"}))
        expect(self._first("200", "filtered").body, "report")

    def check_a_year_later(self, notes: Notes) -> None:
        expect_signatures(self._first("500", "filtered"), NEW_KEY)
