"""The mistakes of programs that use generated gRPC code or HTTP instead of a library."""

import base64
import unittest
from typing import Any

import grpc

from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1
from tests.api.warnings.warning_case import WarningCase
from tests.harness.wait import wait_until

RELEASES = 4
BRIEF, LONG = "0.05s", "3600s"


def job_with(body: str, **fields: Any) -> dict[str, Any]:
    return {"body": base64.b64encode(body.encode()).decode(), **fields}


class CallerCase(WarningCase):
    def setUp(self) -> None:
        self.start()

    def lease(self, queue: str = "q", length: str = LONG) -> Any:
        return self.quiet("Reserve", queues=[queue], lease=length, wait="20s")["jobs"][0]["lease"]

    def causes(self, **subject: Any) -> dict[str, str]:
        causes = self.quiet("Manage/Why", **subject).get("causes", [])
        return {cause["kind"]: cause["message"] for cause in causes}

    def work(self, queue: str, **subscription: Any) -> Stream:
        channel = self.enterContext(grpc.insecure_channel(self.node.address))
        request = v1.WorkRequest(subscribe={"queues": [queue], **subscription})
        stream = self.enterContext(Stream(v1.HoldfastStub(channel).Work, request))
        stream.until(lambda: stream.answers)
        return stream

    def settle(self, stream: Stream, action: str, lease: Any) -> list[str]:
        """Returns the codes of all warnings that the stream has received."""
        sequence = len(stream.parts("results")) + 1
        held = {name: int(number) for name, number in lease.items()}
        request = {"lease": held} if action == "complete_job" else {"leases": [held]}
        stream.send(v1.WorkRequest(settlements=[{"sequence": sequence, action: request}]))
        stream.until_parts("results", sequence)
        return [warning.code for warning in stream.parts("warnings")]

    def assert_logged(self, text: str) -> None:
        wait_until(lambda: text in self.node.log.read_text())


class ExpiredLeaseTest(CallerCase):
    def expired_lease(self, backoff: str = LONG, attempts: int = 5) -> Any:
        self.set_queue(
            retry_policy={"max_attempts": attempts, "backoff_min": backoff, "backoff_max": backoff})
        self.enqueue(lease=BRIEF)
        lease = self.lease(length=BRIEF)
        wait_until(lambda: not int(self.quiet("GetQueue", name="q")["counts"].get("reserved", 0)))
        return lease

    def late(self, method: str, /, **fields: Any) -> str:
        return self.failed(403, "LEASE_INVALID", f"{method}?warnings=error", **fields)

    def test_late_delete_or_complete_finishes_the_job(self) -> None:
        for attempts in 5, 1:
            self.quiet("Delete", leases=[self.expired_lease(attempts=attempts)])
            self.quiet("Complete", lease=self.expired_lease(attempts=attempts),
                       follow_ups=[{"queue": "next", "job": {}}])
            self.assertEqual(self.jobs_by_state(), {})
        wait_until(lambda: self.jobs_by_state("next") == {"ready": 2})

    def test_late_delete_on_a_stream_counts_unless_its_library_ends_handlers_early(self) -> None:
        library = {"worker": {"version": "holdfast-cpp/0.5.0"}}
        old = self.work("other", credits=1, **library)
        for stream in (self.work("other", credits=1),
                       self.work("other", credits=1, returns_lost_jobs=True, **library)):
            for action in "delete_jobs", "complete_job":
                lease = self.expired_lease()
                self.settle(old, action, lease)
                self.assertEqual(self.jobs_by_state(), {"delayed": 1})
                self.assertEqual(self.settle(stream, action, lease), [])
                self.assertEqual(self.jobs_by_state(), {})
        self.enqueue()
        self.settle(old, "complete_job", self.lease())
        self.assertEqual(self.jobs_by_state(), {})

    def test_late_release_of_a_job_that_is_set_aside_has_no_ready_time(self) -> None:
        self.set_queue(retry_policy={"backoff_min": "0s"})
        self.enqueue()
        (job,) = self.quiet("Reserve", queues=["q"], lease=LONG, knows_waits=True)["jobs"]
        lease = job["lease"]
        self.quiet("AddSteps", lease=lease,
                   steps=[{"kind": "STEP_KIND_TIMER", "name": "remind", "delay": LONG}])
        self.quiet("Touch", leases=[lease], lease="0.001s")
        wait_until(lambda: not self.node.reserve("q")
                   and int(self.quiet("GetQueue", name="q")["counts"].get("set_aside", 0)))
        (result,) = self.quiet("Release", leases=[lease], mode="RELEASE_MODE_FAIL",
                               allow_late=True)["results"]
        self.assertEqual((result["state"], result.get("ready_time")), ("JOB_STATE_DELAYED", None))

    def test_each_other_late_call_names_its_lease(self) -> None:
        lease = self.expired_lease()
        name = f"The lease {lease['job_id']}:{lease['token']} expired "
        calls: dict[str, Any] = {method: {"leases": [lease]}
                                 for method in ("Release", "Bury", "Touch", "Delete")}
        calls["Complete"] = {"lease": lease}
        calls["AddSteps"] = {"lease": lease, "steps": [{"name": "a", "kind": "STEP_KIND_VALUE"}]}
        for method, fields in calls.items():
            message = self.late(method, **fields)
            self.assertRegex(message, name + r"[\d.]+m?s ago\. Leases of this job last 50ms")
        self.assert_logged(name)
        for subject in ({"queue": "q"}, {"job_id": lease["job_id"]}):
            self.assertIn("has expired 1 time", self.causes(**subject)["backoff"])
        self.quiet("Delete", leases=[lease], allow_late=True)

    def test_late_settlements_on_a_stream(self) -> None:
        lease, stream = self.expired_lease(), self.work("other", credits=1)
        actions = ("release_jobs", "delete_jobs", "bury_jobs", "touch_jobs", "complete_job")
        for count, action in enumerate(actions, 1):
            self.assertEqual(self.settle(stream, action, lease), ["lease_expired"] * count)

    def test_only_the_expired_one_of_several_attempts_warns(self) -> None:
        expired = self.expired_lease(backoff="0.001s")
        failed = self.lease()
        self.quiet("Release", leases=[failed], mode="RELEASE_MODE_FAIL")
        running = self.lease()
        self.assertIn("[lease_expired]", self.late("Delete", leases=[expired]))
        for lease in failed, {**running, "token": 99}:
            self.assertNotIn("[lease_expired]", self.late("Delete", leases=[lease]))
        self.quiet("Delete", leases=[running])

    def test_worker_needs_no_permission_to_inspect(self) -> None:
        lease = self.expired_lease()
        self.use_token("work:q")
        self.assertIn("[lease_expired]", self.late("Touch", leases=[lease]))


class PlainReleaseTest(CallerCase):
    def test_third_plain_release_backs_off_without_a_failure(self) -> None:
        self.set_queue(retry_policy={"max_attempts": 1, "backoff_min": LONG})
        bad, behind = self.enqueue(), self.enqueue()
        for state in "READY", "READY", "DELAYED":
            lease = self.lease()
            (result,) = self.quiet("Release", leases=[lease])["results"]
            self.assertEqual((lease["job_id"], result["state"]), (bad, f"JOB_STATE_{state}"))
        self.assertEqual(self.lease()["job_id"], behind)
        self.assertEqual(self.quiet("Peek", job_id=bad)["job"].get("failures", 0), 0)

    def test_why_names_a_job_that_keeps_returning(self) -> None:
        bad, behind = self.enqueue(), self.enqueue()
        for _ in range(10):
            self.quiet("Release", leases=[self.lease()], delay="0s")
        self.assertIn(f"job {bad} keeps coming back", self.causes(queue="q")["job_returns"])
        self.lease()
        for subject in ({"queue": "q"}, {"job_id": bad}, {"job_id": behind}):
            self.assertEqual(next(iter(self.causes(**subject))), "job_returns")

    def test_exhausted_attempts_make_a_dead_letter(self) -> None:
        self.set_queue(dead_letter_queue="dead")
        for _ in range(3):
            self.enqueue()
        lease = self.lease()
        self.failed(400, "INVALID_FIELD", "Complete", lease=lease, attempts_exhausted=True)
        self.quiet("Complete", lease=lease, mode="COMPLETE_MODE_BURY", attempts_exhausted=True)
        self.quiet("Bury", leases=[self.lease()], attempts_exhausted=True)
        self.quiet("Bury", leases=[self.lease()])
        wait_until(lambda: self.jobs_by_state("dead") == {"ready": 2})
        self.assertEqual(self.jobs_by_state(), {"buried": 1})

    def test_snoozes_failures_and_a_stop_are_quiet(self) -> None:
        for queue, fields in {"snoozes": {"delay": "0.001s"},
                              "fails": {"mode": "RELEASE_MODE_FAIL", "delay": "0s"}}.items():
            self.enqueue(queue)
            for _ in range(10):
                self.quiet("Release", leases=[self.lease(queue)], **fields)
            self.quiet("Release", leases=[self.lease(queue)], mode="RELEASE_MODE_RETURN")
            self.assertNotIn("job_returns", self.causes(queue=queue))

    def test_releases_of_the_libraries_do_not_back_off(self) -> None:
        self.enqueue()
        for number in range(1, RELEASES + 1):
            self.quiet("Release", leases=[self.lease()], mode="RELEASE_MODE_RETURN")
            self.quiet("Release", leases=[self.lease()], request_id=f"slot/{number}",
                       request_id_in_slot=True)
            self.assertEqual(self.jobs_by_state(), {"ready": 1})


class RequestIdTest(CallerCase):
    def test_other_jobs_fail_and_the_error_names_the_first(self) -> None:
        call: dict[str, Any] = {"queue": "q", "request_id": "web-7"}
        first = self.quiet("Enqueue", jobs=[job_with("welcome")], **call)
        self.quiet("Delete", leases=[self.lease()])
        self.node.restart().wait_ready()
        retry = job_with("welcome", delay="1s", attributes={"traceparent": "00-ab-cd-01"})
        self.assertTrue(self.quiet("Enqueue", jobs=[retry], **call)["replayed"])
        for job in (job_with("invoice"), job_with("welcome", attributes={"task": "bill"})):
            self.assertIn(f"enqueued job {first['results'][0]['job_id']},",
                          self.failed(400, "INVALID_FIELD", "Enqueue", jobs=[job], **call))
        self.assertEqual(self.jobs_by_state(), {})

    def test_ids_in_slots_are_not_compared(self) -> None:
        for body in ("welcome", "invoice"):
            self.quiet("Enqueue", queue="q", jobs=[job_with(body)], request_id="slot/1",
                       request_id_in_slot=True)

    def test_settlement_or_cancel_of_another_job_fails(self) -> None:
        self.enqueue()
        self.enqueue()
        first, second = self.lease(), self.lease()
        for _ in range(2):
            self.quiet("Delete", leases=[first], request_id="web-7")
        self.assertIn("request_id", self.failed(400, "INVALID_FIELD", "Delete", leases=[second],
                                                request_id="web-7"))
        one, other = self.enqueue(delay=LONG), self.enqueue(delay=LONG)
        for method in "KickJobs", "DeleteJobs":
            self.quiet(method, job_ids=[one], request_id="web-7")
            self.failed(400, "INVALID_FIELD", method, job_ids=[other], request_id="web-7")
        self.assertEqual(self.jobs_by_state(), {"reserved": 1, "delayed": 1})

    def test_retried_run_of_a_schedule_is_quiet(self) -> None:
        self.quiet("Schedules/PutSchedule", queue="q", name="s", timing={"cron": "@yearly"})
        for _ in range(2):
            self.quiet("Schedules/RunSchedule", queue="q", name="s", request_id="run")


class CreditsTest(CallerCase):
    def test_only_a_stream_that_never_gives_credits_warns(self) -> None:
        later, stopped = self.work("later"), self.work("stopped")
        spent = self.work("spent", credits=1)
        later.send(v1.WorkRequest(add_credits=1))
        stopped.send(v1.WorkRequest(stop_pushing=True))
        quiet = [later, stopped, spent, self.work("held", max_held_jobs=1),
                 self.work("library", worker={"version": "holdfast-go"})]
        for queue in ("q", "spent", "spent", "library"):
            self.enqueue(queue)
        lease = spent.until_parts("jobs", 1)[0].lease
        self.settle(spent, "delete_jobs", {"job_id": lease.job_id, "token": lease.token})

        stream = self.work("q")
        warnings = stream.until_parts("warnings", 1)
        self.assertEqual([(each.code, each.queue) for each in warnings],
                         [("worker_without_credits", "q")])
        self.assertEqual([each.parts("warnings") for each in quiet], [[]] * len(quiet))
        self.assert_logged("worker_without_credits")
        for queue in ("q", "spent"):
            self.assertIn("1 Work stream has no credits", self.causes(queue=queue)["no_worker"])
        self.assertEqual(list(self.causes(queue="library")), ["workers_busy"])

        stream.send(v1.WorkRequest(add_credits=1))
        stream.until_parts("jobs", 1)
        self.enqueue()
        self.assertNotIn("credits", self.causes(queue="q")["workers_busy"])


if __name__ == "__main__":
    unittest.main()
