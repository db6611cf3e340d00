"""The base of the classes that put a feature into a recording, and check it in later builds."""

import base64
from collections.abc import Callable
from typing import Any, ClassVar

from tests.data.json_node import JsonNode, Refused
from tests.harness.receiver import Receiver

HOUR = "3600s"
DAY = "86400s"
MONTH = f"{30 * 86400}s"
YEARS = f"{3000 * 86400}s"
FAILURE = {"type": "Timeout", "message": "no answer in 5 s ✗", "stack": "a.py:1\nb.py:2",
           "worker": "worker-1"}
# The default of a kick up to 0.5.0.
FROM_ANY = {"from": "KICK_FROM_BURIED_ELSE_DELAYED"}

Notes = dict[str, Any]


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def job(body: str, **fields: Any) -> dict[str, Any]:
    return {"body": encoded(body), **fields}


def bodies(jobs: list[Any]) -> list[str]:
    return [base64.b64decode(one["body"]).decode() for one in jobs]


def expect(actual: Any, expected: Any) -> None:
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def expect_refusal(reason: str, call: Callable[[], Any]) -> None:
    try:
        response = call()
    except Refused as error:
        assert reason in str(error), f"expected {reason}, but got {error}"
    else:
        raise AssertionError(f"expected {reason}, but got {response!r}")


class Feature:
    """Uses a feature in queues whose names begin with `prefix`.

    fill() runs once, with the release. The checks run with every later build, on what fill()
    stored then. So a recorded class never changes what it stores: add a class for a new level.
    """

    # The constants of queue/model/feature_level.h that fill() uses, without "kLevelOf".
    GATES: ClassVar[tuple[str, ...]] = ()

    def __init__(self, node: JsonNode, prefix: str, receiver: Receiver, *,
                 restored: bool = False) -> None:
        self._node = node
        self._prefix = prefix
        self._receiver = receiver
        self._restored = restored  # from a backup, which ends all leases

    def fill(self) -> Notes:
        """Returns what the checks need to know, such as ids and leases. It is stored as JSON."""
        raise NotImplementedError

    def check(self, notes: Notes) -> None:
        """Checks that the feature continues, seconds after the recording."""
        raise NotImplementedError

    def check_a_year_later(self, notes: Notes) -> None:
        """Checks that its deadlines have passed."""

    def _name(self, name: str) -> str:
        return f"{self._prefix}.{name}"

    def _level(self) -> int:
        return int(self._node.call("Cluster/GetCluster")["feature_level"])

    def _set(self, queue: str, **options: Any) -> Any:
        return self._node.call("UpdateQueue", queue={"name": self._name(queue), **options},
                               update_mask=",".join(options))

    def _enqueue(self, queue: str, *jobs: Any, **request: Any) -> list[str]:
        response = self._node.call("Enqueue", queue=self._name(queue), jobs=jobs, **request)
        for result in response["results"]:
            assert not result.get("error"), result
        return [result["job_id"] for result in response["results"]]

    def _take(self, queue: str, **request: Any) -> list[Any]:
        """Reserves the jobs that are ready, or with `wait`, the first that become ready."""
        request = {"max_jobs": 100, "lease": MONTH} | request
        return list(self._node.call("Reserve", queues=[self._name(queue)], **request)["jobs"])

    def _next(self, queue: str, **request: Any) -> Any:
        jobs = self._take(queue, max_jobs=1, wait="60s", **request)
        assert jobs, f"{self._name(queue)} hands out no job"
        return jobs[0]

    def _reserve(self, queue: str, lease: str = MONTH) -> Any:
        return self._next(queue, lease=lease)["lease"]

    def _held(self, queue: str, lease: Any) -> Any:
        """Returns a recorded lease, or after a restore a new one for the same job."""
        if not self._restored:
            return lease
        renewed = self._reserve(queue)
        expect(renewed["job_id"], lease["job_id"])
        return renewed

    def _settle(self, method: str, lease: Any, /, **request: Any) -> None:
        request |= {"lease": lease} if method == "Complete" else {"leases": [lease]}
        [result] = self._node.call(method, **request)["results"]
        assert not result.get("error"), result

    def _end_cancelled(self, lease: Any) -> None:
        """Releases a cancelled job, which ends it."""
        expect_refusal("JOB_NOT_FOUND", lambda: self._node.call("Release", leases=[lease]))

    def _deletes(self, lease: Any, **request: Any) -> bool:
        """Deletes the lease's job. Returns False if the lease is invalid."""
        try:
            self._settle("Delete", lease, **request)
        except Refused as error:
            assert "LEASE_INVALID" in str(error), error
            return False
        return True

    def _peek(self, job_id: str) -> Any:
        return self._node.call("Peek", job_id=job_id, with_finished=True)["job"]

    def _wait_for(self, job_id: str, state: str) -> None:
        self._node.wait_until(lambda: self._peek(job_id)["state"] == f"JOB_STATE_{state}",
                              f"job {job_id} to be {state}")

    def _wait_for_ready(self, queue: str, count: int) -> None:
        self._node.wait_until(
            lambda: self._node.call("GetQueue", name=self._name(queue))["counts"]["ready"]
            == str(count), f"{count} ready jobs in {self._name(queue)}", ignore=Refused)

    def _block(self, queue: str) -> None:
        """Makes a queue full, so that jobs for it wait in the outbox."""
        self._set(queue, max_jobs=1)
        self._enqueue(queue, job("fills the queue", buried=True))

    def _unblock(self, queue: str, count: int) -> list[Any]:
        """Makes room, and reserves the `count` jobs that have waited."""
        self._set(queue, max_jobs=0)
        self._wait_for_ready(queue, count)
        return self._take(queue)
