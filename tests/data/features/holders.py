"""Leases of basic workers, and of workers that have reported a broken stream."""

import base64
import contextlib
from typing import Any

import grpc

from tests.api.contract.stubs import load
from tests.data.features.feature import HOUR, Feature, Notes, bodies, expect, job
from tests.data.features.streams import take_and_break
from tests.harness.wait import PATIENCE_S

basic = load("holdfast/basic/v1")

_MONTH_S = 30 * 86400
_DEADLINE_S = 5  # The node ends the call before it, so that the worker keeps its job.


class BasicWorkers(Feature):
    """A job that outlasts its call, one that was settled after its worker left, and a late bury."""

    GATES = ("Slots",)

    def _begin(self, stub: Any, name: str, run_s: int, timeout: float = PATIENCE_S) -> Any:
        """Returns an open call, and its only job."""
        self._set(name, retry_policy={"max_attempts": 9, "backoff_min": HOUR})
        self._enqueue(name, job(name))
        call = stub.Reserve(basic.ReserveRequest(queues=[self._name(name)], max_run_seconds=run_s),
                            timeout=timeout)
        return call, next(response.jobs[0] for response in call if response.jobs)

    def _seconds_left(self, job_id: str) -> float:
        return float(self._peek(job_id)["lease_remaining"].removesuffix("s"))

    def fill(self) -> Notes:
        with contextlib.closing(grpc.insecure_channel(self._node.address)) as channel:
            stub = basic.JobQueueStub(channel)
            call, kept = self._begin(stub, "basic-kept", _MONTH_S, _DEADLINE_S)
            call.code()  # It waits for the end of the call.

            call, left = self._begin(stub, "basic-left", _MONTH_S)
            call.cancel()
            self._node.wait_until(lambda: self._seconds_left(left.id) < 60, "an abandoned lease")
            stub.Delete(basic.DeleteRequest(lease=left.lease, last=True), timeout=PATIENCE_S)

            call, late = self._begin(stub, "basic-late", 1)
            self._wait_for(late.id, "DELAYED")
            stub.Fail(basic.FailRequest(lease=late.lease, permanent=True), timeout=PATIENCE_S)
            call.cancel()
        assert self._seconds_left(kept.id) > 86400, "the deadline came first; record again"
        return {"kept": kept.id, "lease": kept.lease, "late": late.id}

    def check(self, notes: Notes) -> None:
        expect(self._peek(notes["late"])["state"], "JOB_STATE_BURIED")
        expect(bodies(self._take("basic-kept") + self._take("basic-left")),
               ["basic-kept"] if self._restored else [])
        if not self._restored:
            with contextlib.closing(grpc.insecure_channel(self._node.address)) as channel:
                basic.JobQueueStub(channel).Delete(basic.DeleteRequest(lease=notes["lease"]),
                                                   timeout=PATIENCE_S)
            counts = self._node.call("GetQueue", name=self._name("basic-kept"))["counts"]
            expect((counts["reserved"], counts["total_deleted"]), ("0", "1"))

    def check_a_year_later(self, notes: Notes) -> None:
        self._node.wait_until(lambda: self._peek(notes["kept"])["failures"] == 1, "the timeout")


class Reports(Feature):
    """One of a broken stream's two jobs has arrived."""

    GATES = ("Reports",)

    def fill(self) -> Notes:
        name = self._name("reported")
        self._enqueue("reported", job("arrived"), job("missed"))
        key, jobs = take_and_break(self._node.address, name, 2, reports_leases=True)
        lease = {"job_id": str(jobs[0].id), "token": jobs[0].lease.token}
        self._node.call("ReportLeases", stream_key=base64.b64encode(key).decode(), queues=[name],
                        leases=[lease])
        return {"lease": lease}

    def check(self, notes: Notes) -> None:
        self._settle("Delete", self._held("reported", notes["lease"]))
        [missed] = self._take("reported")
        expect((bodies([missed]), missed["attempts"]), (["missed"], 1))
