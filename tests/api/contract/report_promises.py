"""work.proto: the report of a broken stream's leases."""

from typing import Any

from tests.api.contract.contract import promise
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1
from tests.api.contract.work_promises import Worker


def key_of(stream: Stream) -> bytes:
    return bytes(stream.until(lambda: stream.answers)[0].window.stream_key)


class Reports(Worker):
    def broken_stream(self, count: int, *others: str) -> tuple[dict[str, Any], list[Any]]:
        """Returns the fields of a report, and the jobs of a stream that was cancelled."""
        queues = [self.queue, *others]
        with self.work(queues=queues, credits=count, reports_leases=True) as stream:
            jobs = stream.until_parts("jobs", count)
            stream.call.cancel()
            return {"stream_key": key_of(stream), "queues": queues}, jobs

    @promise("ReportLeases", "Those leases stay valid.")
    @promise("ReportLeases", "other jobs return at once, without an attempt")
    @promise("ReportLeasesRequest.leases", "Leases of other streams are ignored.")
    def test_jobs_that_are_left_out_return_in_every_shard(self) -> None:
        others = [f"{self.queue}.{number}" for number in range(8)]
        self.enqueue(b"foreign")
        (foreign,) = self.reserve()
        for queue in others:
            self.enqueue(b"1", b"2", queue=queue)
        report, jobs = self.broken_stream(16, *others)
        kept = [job.lease for job in jobs if job.body == b"1"]
        self.call("ReportLeases", leases=[foreign.lease, *kept], **report)
        for queue in others:
            (again,) = self.reserve(queues=[queue])
            self.assertEqual((again.body, again.attempts, again.failures), (b"2", 1, 0))
        for lease in [foreign.lease, *kept]:
            self.assert_done(self.call("Delete", leases=[lease]).results, 1)

    @promise("ReportLeases", "and it gets no more")
    def test_a_repeat_takes_nothing_back(self) -> None:
        self.enqueue(b"1")
        report, (job,) = self.broken_stream(1)
        self.call("ReportLeases", leases=[job.lease], **report)
        self.call("ReportLeases", **report)
        self.reserve_none()
        self.assert_done(self.call("Delete", leases=[job.lease]).results, 1)

    @promise("WorkWindow.stream_key", "A secret that names this stream in ReportLeases.")
    @promise("ReportLeasesRequest.leases", "0..50000")
    def test_a_wrong_key_or_too_many_leases_change_nothing(self) -> None:
        self.enqueue(b"1")
        report, (job,) = self.broken_stream(1)
        key = report["stream_key"]
        self.call("ReportLeases", queues=[self.queue], stream_key=key[:-1] + bytes([key[-1] ^ 1]))
        self.assert_invalid("stream_key", "ReportLeases", queues=[self.queue], stream_key=key[:-1])
        self.assert_invalid("leases", "ReportLeases", leases=[v1.Lease()] * 50_001, **report)
        self.reserve_none()
        self.assert_done(self.call("Delete", leases=[job.lease]).results, 1)

    @promise("WorkWindow.stream_key", "Set with Subscribe.reports_leases and EXPIRE")
    def test_other_streams_get_no_key(self) -> None:
        for fields in ({}, {"reports_leases": True, "on_disconnect": v1.ON_DISCONNECT_RELEASE}):
            with self.work(**fields) as stream:
                self.assertEqual(key_of(stream), b"")
