"""The log of a running job."""

from typing import Any

from tests.api.contract.contract import CALL_S, promise
from tests.api.contract.stubs import v1
from tests.api.contract.work_promises import Worker

LOG_BYTES_MAX = 8192


class Logs(Worker):
    def running(self) -> Any:
        self.enqueue()
        return self.reserve()[0].lease

    def send(self, lease: Any, log: str, **fields: Any) -> None:
        self.assert_done(self.call("Touch", leases=[lease], log=log, **fields).results, 1)

    def assert_log(self, lease: Any, text: str) -> None:
        """Asks every node."""
        request = v1.PeekRequest(job_id=lease.job_id, with_log=True, view=v1.JOB_VIEW_BASIC)

        def logs() -> set[str]:
            return {node.stubs[0].Peek(request, timeout=CALL_S).job.log.text
                    for node in self.nodes}

        # On an overloaded machine, a node may miss its second.
        self.eventually(lambda: logs() == {text})

    @promise("TouchRequest.log", "They replace those of earlier touches.")
    @promise("TouchRequest.log", "Empty: unchanged.")
    @promise("PeekRequest.with_log", "asks the nodes for Job.log")
    @promise("JobLog.time", "When the server got them.")
    def test_every_node_returns_the_latest_log_whichever_node_got_it(self) -> None:
        lease, other = self.running(), self.running()
        for number, node in enumerate([*self.nodes, self.nodes[0]]):
            node.stubs[0].Touch(v1.TouchRequest(leases=[lease], log=f"line\n{number}"),
                                timeout=CALL_S)
            self.send(lease, "", progress={"text": "on"})
            self.assert_log(lease, f"line\n{number}")
        self.assert_log(other, "")
        job = self.call("Peek", job_id=lease.job_id, with_log=True, with_worker=True).job
        self.assertAlmostEqual(job.log.time.seconds, job.progress.time.seconds, delta=CALL_S)

    @promise("Job.log", "Set only by Peek with `with_log` while the job is RESERVED")
    def test_only_a_peek_that_asks_has_the_log(self) -> None:
        lease = self.running()
        self.send(lease, "secret")
        jobs = [self.call("Peek", job_id=lease.job_id, with_worker=True).job,
                self.call("WaitForJob", job_id=lease.job_id).job,
                *self.call("ListJobs", queue=self.queue, state=v1.JOB_STATE_RESERVED,
                           with_worker=True, view=v1.JOB_VIEW_FULL).jobs]
        self.assertEqual([job.HasField("log") for job in jobs], [False] * 3)
        first = {"queue": self.queue, "state": v1.JOB_STATE_RESERVED}
        self.eventually(lambda: self.call("Peek", next=first, with_log=True).job.log.text)
        self.call("Bury", leases=[lease])
        self.assert_log(lease, "")

    @promise("Job.log", "The log of the current attempt.")
    def test_an_earlier_lease_neither_shows_nor_replaces_a_log(self) -> None:
        stale = self.running()
        self.send(stale, "first")
        self.call("Release", leases=[stale])
        current = self.reserve()[0].lease
        self.assert_log(current, "")
        self.send(current, "second")
        guessed = v1.Lease(job_id=current.job_id, token=current.token + 1)
        for node in self.nodes:
            for lease in stale, guessed:
                request = v1.TouchRequest(leases=[lease], log="late", allow_late=True)
                self.assertTrue(node.stubs[0].Touch(request, timeout=CALL_S).results[0].error.code)
        self.assert_log(current, "second")

    @promise("TouchRequest.log", "The last 8192 bytes are kept")
    @promise("JobLog.text", "At most 8192 bytes.")
    def test_a_long_log_loses_its_start_but_no_part_of_a_character(self) -> None:
        lease = self.running()
        for extra in range(4):
            self.send(lease, "🙂" * 50_000 + "x" * extra)
            self.assert_log(lease, "🙂" * ((LOG_BYTES_MAX - extra) // 4) + "x" * extra)

    @promise("TouchRequest.log", "Only with one lease")
    def test_a_log_needs_exactly_one_lease(self) -> None:
        self.assert_invalid("log", "Touch", leases=[self.running(), self.running()], log="x")

    @promise("Settlement.touch_jobs", "Still in progress")
    @promise("TouchRequest.log", "the last lines of the job's log, for Peek")
    def test_a_stream_sends_a_log_too(self) -> None:
        self.enqueue()
        with self.work(credits=1) as stream:
            lease = stream.until_parts("jobs", 1)[0].lease
            for sequence, leases in enumerate(([], [lease] * 2)):
                result = self.settle(stream, sequence, touch_jobs={"leases": leases, "log": "no"})
                self.assertTrue(result.HasField("error"), result)
            self.settle(stream, 2, touch_jobs={"leases": [lease], "log": "streamed"})
            self.assert_log(lease, "streamed")
