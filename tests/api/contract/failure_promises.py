"""job.proto and settle.proto: why jobs failed."""

from typing import Any

from tests.api.contract.contract import Contract, promise, span
from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1


class FailureRecords(Contract):
    def fail_jobs(self, count: int = 1, **report: str) -> list[Any]:
        """Reserves jobs and releases them as failed; returns them as they were handed out."""
        jobs = self.reserve(count)
        fields = {"mode": v1.RELEASE_MODE_FAIL, "delay": span(0), "failure": report}
        answer = self.call("Release", leases=[job.lease for job in jobs], **fields)
        self.assert_done(answer.results, count)
        return jobs

    @promise("Job.failure_records", "the first record and the last four, oldest first.")
    @promise("Job.failure_records", "JOB_VIEW_BASIC has only the newest, without its stack.")
    @promise("Job.failure_records", "Empty in Reserve")
    @promise("QueueCounts.bytes", "Includes the text that workers reported in failure records.")
    def test_the_first_and_the_last_four_are_kept(self) -> None:
        (job_id,) = self.enqueue()
        for message in "abcdefg":
            self.assertFalse(self.fail_jobs(message=message, stack="s")[0].failure_records)
        job = self.peek(job_id)
        self.assertEqual(
            [(one.number, one.attempt, one.message + one.stack) for one in job.failure_records],
            [(1, 1, "as"), (4, 4, "ds"), (5, 5, "es"), (6, 6, "fs"), (7, 7, "gs")],
        )
        (listed,) = self.call("ListJobs", queue=self.queue, state=v1.JOB_STATE_READY).jobs
        self.assertEqual([one.message + one.stack for one in listed.failure_records], ["g"])
        self.assertEqual(self.counts().bytes, job.payload_bytes + 10)

    @promise("FailureReport", "cuts longer text to the limit, between two characters")
    @promise("FailureReport.stack", "8192 bytes are kept for each job, and 256 KiB for all jobs")
    def test_long_text_is_cut(self) -> None:
        ids = self.enqueue(*[b"x"] * 64)
        text = "€" * 10_000
        self.fail_jobs(type=text, message=text, stack=text, worker="w" + text)
        self.fail_jobs(64, stack=text)
        one, many = self.peek(ids[0]).failure_records
        kept = (one.type, one.message, one.stack, one.worker, many.stack)
        self.assertEqual([len(part.encode()) for part in kept], [255, 1023, 8190, 253, 4095])

    @promise("ReleaseRequest.failure", "Only with FAIL.")
    def test_a_return_has_no_report(self) -> None:
        self.enqueue()
        lease = self.reserve()[0].lease
        self.assert_invalid("failure", "Release", leases=[lease], failure={"message": "why"})

    @promise("FAILURE_CAUSE_LEASE_EXPIRED", "The server wrote the record.")
    @promise("FAILURE_CAUSE_WORKER_LOST", "The server wrote the record.")
    def test_the_server_records_expiries_and_losses(self) -> None:
        (job_id,) = self.enqueue()
        self.reserve(lease=span(0.001))
        subscribe = {"queues": [self.queue], "credits": 1, "on_disconnect": "ON_DISCONNECT_RELEASE"}
        with Stream(self.nodes.method("Work"), v1.WorkRequest(subscribe=subscribe)) as stream:
            stream.until_parts("jobs", 1)
            stream.call.cancel()
            self.eventually(lambda: self.peek(job_id).losses)
        expired, lost = self.peek(job_id).failure_records
        self.assertEqual(expired.cause, v1.FAILURE_CAUSE_LEASE_EXPIRED)
        self.assertEqual(lost.cause, v1.FAILURE_CAUSE_WORKER_LOST)
        self.assertRegex(lost.message, f"connection to node [1-{len(self.nodes.nodes)}] broke")
