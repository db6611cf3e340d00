"""Jobs that wait for their producer's transaction."""

from typing import Any

from tests.api.contract.contract import LONG_S, Contract, promise, span
from tests.api.contract.stubs import v1

RENEW, RELEASE = v1.PENDING_ACTION_RENEW, v1.PENDING_ACTION_RELEASE
CANCEL = v1.PENDING_ACTION_CANCEL


class Pending(Contract):
    def add(self, timeout_s: float = 3600, **spec: Any) -> Any:
        added = self.call("EnqueuePending", queue=self.queue, jobs=[spec], timeout=span(timeout_s))
        self.assert_done(added.results, 1)
        return v1.PendingJob(job_id=added.results[0].job_id, token=added.token)

    def end(self, job: Any, action: int, **fields: Any) -> Any:
        return self.call("SettlePending", jobs=[job], action=action, **fields).results[0]

    @promise("EnqueuePending", "stored, but not handed out until SettlePending releases them")
    def test_only_the_release_makes_the_job_ready(self) -> None:
        job = self.add(body=b"mail")
        seen = self.peek(job.job_id)
        self.assertEqual((seen.state, seen.ready_time), (v1.JOB_STATE_DELAYED, seen.pending_until))
        self.assertNotIn(str(job.token), str(seen))
        self.assertEqual((self.counts().delayed, self.counts().pending), (1, 1))
        self.assertEqual(self.call("Kick", queue=self.queue, max_jobs=9).kicked_jobs, 0)
        self.assert_item(self.call("KickJobs", job_ids=[job.job_id]).results[0],
                         "FAILED_PRECONDITION", "JOB_NOT_KICKABLE")
        self.reserve_none()
        self.end(job, RELEASE)
        self.assertEqual([(one.id, one.body) for one in self.reserve()], [(job.job_id, b"mail")])

    @promise("SettlePending", "also if the token is wrong or the job is no longer pending")
    def test_a_token_settles_only_its_own_job_and_only_once(self) -> None:
        job, other = self.add(), self.add()
        for action in RENEW, RELEASE, CANCEL:
            self.assert_item(self.end({"job_id": job.job_id, "token": other.token}, action),
                             "NOT_FOUND", "JOB_NOT_FOUND")
        self.assert_done([self.end(job, RELEASE, request_id=self.queue[-99:]) for _ in "ab"], 2)
        self.assert_item(self.end(job, CANCEL), "NOT_FOUND", "JOB_NOT_FOUND")
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [job.job_id])

    @promise("EnqueuePendingRequest.timeout", "Unset or 0: 60 s")
    def test_a_repeat_returns_the_same_job_and_token(self) -> None:
        first, again = (self.call("EnqueuePending", queue=self.queue, jobs=[{}], request_id="r")
                        for _ in "ab")
        self.assertEqual((again.results, again.token), (first.results, first.token))
        seen = self.peek(first.results[0].job_id)
        self.assertEqual(seen.pending_until.seconds - seen.create_time.seconds, 60)

    @promise("EnqueuePendingRequest.timeout", "The server releases a job this long after")
    def test_a_job_without_renewals_runs_but_takes_no_key(self) -> None:
        job = self.add(1, dedup_key="k")
        self.assertEqual(self.reserve()[0].id, job.job_id)
        self.assertNotEqual(self.enqueue(dedup_key="k"), [job.job_id])

    @promise("PENDING_ACTION_RENEW", "the timeout starts again")
    def test_each_renewal_counts_despite_its_request_id(self) -> None:
        job = self.add()

        def renew() -> int:
            self.end(job, RENEW, request_id="r")
            seen = self.peek(job.job_id)
            return int(seen.pending_until.ToMicroseconds() - seen.create_time.ToMicroseconds())

        first = renew()
        self.eventually(lambda: renew() > first)

    @promise("PENDING_ACTION_RELEASE", "The dedup key takes effect as in an Enqueue at this moment")
    @promise("PENDING_ACTION_CANCEL", "leaves no dedup key")
    def test_the_first_commit_gets_the_key(self) -> None:
        undone, late, early = (self.add(dedup_key="k" * 255, keep_finished=span(LONG_S))
                               for _ in "abc")
        self.end(undone, CANCEL)
        results = [self.end(job, RELEASE) for job in (early, late)]
        self.assertEqual([(one.job_id, one.deduplicated) for one in results],
                         [(early.job_id, False), (early.job_id, True)])
        record = self.call("WaitForJob", job_id=late.job_id).job
        self.assertEqual(record.end.successor_job_id, early.job_id)

    @promise("SettlePending", "A full queue or disk does not stop it")
    def test_a_cap_applies_to_the_enqueue_and_not_to_the_release(self) -> None:
        self.set_queue(max_jobs=1)
        job = self.add()
        self.assert_refused(self.refusal("EnqueuePending", queue=self.queue, jobs=[{}]),
                            "RESOURCE_EXHAUSTED", "QUEUE_FULL_JOBS")
        self.assert_done([self.end(job, RELEASE)], 1)

    @promise("PENDING_ACTION_RELEASE", "goes behind the ready jobs of its group")
    def test_a_group_has_the_order_of_the_commits_and_no_warning(self) -> None:
        self.set_queue(group_max_reserved=1, group_failure=v1.GROUP_FAILURE_WAIT)
        job = self.add(group="g")
        plain = self.call("Enqueue", queue=self.queue, jobs=[{"group": "g"}])
        self.assertEqual(list(plain.warnings), [])
        self.end(job, RELEASE)
        self.assertEqual(self.listed(v1.JOB_STATE_READY), [plain.results[0].job_id, job.job_id])

    @promise("EnqueuePendingRequest.jobs", "None may be `buried`")
    def test_invalid_fields_are_named(self) -> None:
        self.assert_invalid("jobs[1].buried", "EnqueuePending", queue=self.queue,
                            jobs=[{}, {"buried": True}])
        for seconds in 0.5, 3601:
            self.assert_invalid("timeout", "EnqueuePending", queue=self.queue, jobs=[{}],
                                timeout=span(seconds))
        self.assert_invalid("action", "SettlePending", jobs=[{"job_id": 1, "token": 1}])
        self.assert_invalid("jobs[0].token", "SettlePending", jobs=[{"job_id": 1}], action=RENEW)
