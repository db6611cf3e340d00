"""settle.proto: Delete, Release, Touch and Bury."""

from typing import Any

from tests.api.contract.contract import LONG_S, Contract, promise, span
from tests.api.contract.stubs import v1

DAY_S = 86400


class Settling(Contract):
    def lease(self, **spec: Any) -> Any:
        self.enqueue(**spec)
        return self.reserve()[0].lease

    def release(self, **fields: Any) -> Any:
        """Releases a job, and returns its result."""
        return self.call("Release", leases=[self.lease()], **fields).results[0]

    @promise("DeleteRequest.leases", "The leases as they were handed out. 1..1000. Required.")
    @promise("DeleteResponse.results", "One for each lease, in the order of the request.")
    def test_one_to_a_thousand_leases(self) -> None:
        self.enqueue(*[b"x"] * 999)
        leases = [job.lease for job in self.reserve(999)]
        leases.insert(0, v1.Lease(job_id=leases[500].job_id, token=99))
        results = self.call("Delete", leases=leases).results
        self.assert_item(results[0], "FAILED_PRECONDITION", "LEASE_INVALID")
        del results[0]
        self.assert_done(results, 999)
        for method in ("Delete", "Release", "Touch", "Bury"):
            for count in (0, 1001):
                self.assert_invalid("leases", method, leases=leases[:1] * count)

    @promise("RELEASE_MODE_RETURN", "no failure is counted")
    @promise("RELEASE_MODE_FAIL", "a failure is counted")
    @promise("ReleaseRequest.mode", "Default: RETURN.")
    def test_modes_of_a_release(self) -> None:
        for mode, failures in ((0, 0), (v1.RELEASE_MODE_RETURN, 0), (v1.RELEASE_MODE_FAIL, 1)):
            lease = self.lease()
            self.call("Release", leases=[lease], mode=mode)
            self.assertEqual(self.peek(lease.job_id).failures, failures)
            self.call("DeleteJobs", job_ids=[lease.job_id])

    @promise("ReleaseRequest.delay", "How long until the jobs are ready. 0..3650 days. 0: at once.")
    @promise("LeaseResult.ready_time", "Release into DELAYED: when the job becomes ready.")
    def test_delay_of_a_release(self) -> None:
        result = self.release(delay=span(3650 * DAY_S))
        self.assertEqual(result.state, v1.JOB_STATE_DELAYED)
        self.assertTrue(result.HasField("ready_time"))
        self.assertEqual(self.release(delay=span(0)).state, v1.JOB_STATE_READY)
        for seconds in (-1, 3650 * DAY_S + 1e-6):
            self.assert_invalid(
                "delay", "Release", leases=[v1.Lease(job_id=1, token=1)], delay=span(seconds)
            )

    @promise(
        "ReleaseRequest.delay",
        "A FAIL that reaches the policy's max_attempts buries the job whatever the delay.",
    )
    def test_the_last_failure_buries_whatever_the_delay(self) -> None:
        self.set_queue(retry_policy=v1.RetryPolicy(max_attempts=1))
        result = self.release(mode=v1.RELEASE_MODE_FAIL, delay=span(LONG_S))
        self.assertEqual(result.state, v1.JOB_STATE_BURIED)

    @promise("ReleaseRequest.priority", "0..4294967295, 0 is the most urgent. Unset: unchanged.")
    @promise("BuryRequest.priority", "0..4294967295, 0 is the most urgent. Unset: unchanged.")
    def test_a_priority_changes_only_if_given(self) -> None:
        for method in ("Release", "Bury"):
            lease = self.lease(priority=5)
            self.call(method, leases=[lease])
            self.assertEqual(self.peek(lease.job_id).priority, 5)
            self.call("KickJobs", job_ids=[lease.job_id])
            self.call(method, leases=[self.reserve()[0].lease], priority=0)
            self.assertEqual(self.peek(lease.job_id).priority, 0)
            self.call("DeleteJobs", job_ids=[lease.job_id])

    @promise("TouchRequest.lease", "1 ms..30 days.")
    @promise("LeaseResult.lease_expire_time", "Touch: when the lease now expires")
    def test_touch_says_how_long_leases_last(self) -> None:
        lease = self.lease()
        results = [
            self.call("Touch", leases=[lease], lease=span(seconds)).results[0]
            for seconds in (DAY_S, 30 * DAY_S)
        ]
        first, second = (result.lease_expire_time.ToMicroseconds() for result in results)
        self.assertGreaterEqual(second - first, 29 * DAY_S * 1_000_000)
        self.assertEqual(self.peek(lease.job_id).lease_expire_time, results[1].lease_expire_time)
        for seconds in (0.000999, 30 * DAY_S + 1e-6):
            self.assert_invalid("lease", "Touch", leases=[lease], lease=span(seconds))

    @promise("TouchRequest.lease", "as long as each job was leased for when it was reserved")
    @promise("Job.lease_duration", "A Touch without a length renews the lease for as long again.")
    def test_touch_grants_the_same_length_again(self) -> None:
        self.enqueue(lease=span(LONG_S))
        job = self.reserve(lease=span(7 * LONG_S))[0]
        self.assertEqual(job.lease_duration, span(7 * LONG_S))
        self.call("Touch", leases=[job.lease], lease=span(LONG_S))
        result = self.call("Touch", leases=[job.lease]).results[0]
        renewed = result.lease_expire_time.ToMicroseconds()
        self.assertGreaterEqual(renewed, job.lease_expire_time.ToMicroseconds())

    @promise(
        "LeaseResult.lease_remaining",
        "Touch: how long the lease still lasts when the server answers.",
    )
    def test_touch_tells_how_long_the_lease_lasts(self) -> None:
        result = self.call("Touch", leases=[self.lease()], lease=span(LONG_S)).results[0]
        remaining = result.lease_remaining.ToMicroseconds()
        self.assertTrue(0 < remaining <= LONG_S * 1e6, remaining)

    @promise(
        "LeaseResult.state",
        "READY, DELAYED or BURIED after a release, RESERVED after a touch, "
        "BURIED after a bury; UNSPECIFIED after a delete and with an "
        "error.",
    )
    def test_a_result_has_the_state_after_it(self) -> None:
        lease = self.lease()
        states = [
            self.call(method, leases=[lease]).results[0].state
            for method in ("Touch", "Bury", "Bury")
        ]
        self.assertEqual(states, [v1.JOB_STATE_RESERVED, v1.JOB_STATE_BURIED, 0])
        self.assertEqual(self.release().state, v1.JOB_STATE_READY)
        self.assertEqual(self.call("Delete", leases=[self.reserve()[0].lease]).results[0].state, 0)
