"""The mistakes of programs that use generated gRPC code or HTTP instead of a library."""

import base64
import unittest
from typing import Any

import grpc

from tests.api.contract.streams import Stream
from tests.api.contract.stubs import v1
from tests.api.warnings.warning_case import WarningCase
from tests.harness.wait import wait_until

RELEASES_TO_WARN = 10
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
    def expired_lease(self, backoff: str = LONG) -> Any:
        self.set_queue(
            retry_policy={"max_attempts": 5, "backoff_min": backoff, "backoff_max": backoff})
        self.enqueue(lease=BRIEF)
        lease = self.lease(length=BRIEF)
        wait_until(lambda: not int(self.quiet("GetQueue", name="q")["counts"].get("reserved", 0)))
        return lease

    def test_each_late_call_names_its_lease(self) -> None:
        lease = self.expired_lease()
        name = f"The lease {lease['job_id']}:{lease['token']} expired "
        calls: dict[str, Any] = {method: {"leases": [lease]}
                                 for method in ("Delete", "Release", "Bury", "Touch")}
        calls["Complete"] = {"lease": lease}
        calls["AddSteps"] = {"lease": lease, "steps": [{"name": "a", "kind": "STEP_KIND_VALUE"}]}
        for method, fields in calls.items():
            message = self.warned("lease_expired", f"{method}?warnings=error", **fields)
            self.assertRegex(message, name + r"[\d.]+m?s ago\. Leases of this job last 50ms")
        self.assert_logged(name)
        for subject in ({"queue": "q"}, {"job_id": lease["job_id"]}):
            self.assertIn("has expired 1 time", self.causes(**subject)["backoff"])
        self.quiet("Delete", leases=[lease], allow_late=True)

    def test_late_settlements_on_a_stream(self) -> None:
        lease, stream = self.expired_lease(), self.work("other", credits=1)
        actions = ("delete_jobs", "release_jobs", "bury_jobs", "touch_jobs", "complete_job")
        for count, action in enumerate(actions, 1):
            self.assertEqual(self.settle(stream, action, lease), ["lease_expired"] * count)

    def test_only_the_expired_one_of_several_attempts_warns(self) -> None:
        expired = self.expired_lease(backoff="0.001s")
        failed = self.lease()
        self.quiet("Release", leases=[failed], mode="RELEASE_MODE_FAIL")
        running = self.lease()
        self.warned("lease_expired", "Delete", leases=[expired])
        self.assertIn("error", self.quiet("Delete", leases=[failed])["results"][0])
        self.quiet("Delete", leases=[{**running, "token": 99}])
        self.quiet("Touch", leases=[running])
        self.quiet("Delete", leases=[running])
        self.quiet("Delete", leases=[running])

    def test_worker_needs_no_permission_to_inspect(self) -> None:
        lease = self.expired_lease()
        self.use_token("work:q")
        self.warned("lease_expired", "Delete", leases=[lease])


class PlainReleaseTest(CallerCase):
    def test_repeated_plain_release_warns(self) -> None:
        bad, behind = self.enqueue(), self.enqueue()
        for _ in range(RELEASES_TO_WARN - 1):
            self.quiet("Release", leases=[self.lease()])
        self.assertNotIn("job_returns", self.causes(queue="q"))
        message = self.warned("release_repeats_job", "Release", leases=[self.lease()], delay="0s")
        self.assertIn(f"Job {bad} has been released 10 times.", message)
        self.assert_logged("release_repeats_job")
        self.assertIn(f"job {bad} keeps coming back", self.causes(queue="q")["job_returns"])
        lease = self.lease()
        for subject in ({"queue": "q"}, {"job_id": bad}, {"job_id": behind}):
            self.assertEqual(next(iter(self.causes(**subject))), "job_returns")
        self.assertEqual(self.settle(self.work("other", credits=1), "release_jobs", lease),
                         ["release_repeats_job"])

    def test_snoozes_failures_and_a_stop_are_quiet(self) -> None:
        for queue, fields in {"snoozes": {"delay": "0.001s"},
                              "fails": {"mode": "RELEASE_MODE_FAIL", "delay": "0s"}}.items():
            self.enqueue(queue)
            for _ in range(RELEASES_TO_WARN):
                self.quiet("Release", leases=[self.lease(queue)], **fields)
            self.quiet("Release", leases=[self.lease(queue)])
            self.assertNotIn("job_returns", self.causes(queue=queue))

    def test_releases_of_the_libraries_are_quiet(self) -> None:
        self.enqueue()
        for number in range(1, RELEASES_TO_WARN + 1):
            self.quiet("Release", leases=[self.lease()], mode="RELEASE_MODE_RETURN")
            self.quiet("Release", leases=[self.lease()], request_id=f"slot/{number}",
                       request_id_in_slot=True)


class RequestIdTest(CallerCase):
    def test_other_jobs_get_the_first_response_and_a_warning(self) -> None:
        call: dict[str, Any] = {"queue": "q", "request_id": "web-7"}
        first = self.quiet("Enqueue", jobs=[job_with("welcome")], **call)
        self.quiet("Delete", leases=[self.lease()])
        self.node.restart().wait_ready()
        self.assertTrue(self.quiet("Enqueue", jobs=[job_with("welcome", delay="1s")],
                                   **call)["replayed"])
        for job in (job_with("invoice"), job_with("welcome", attributes={"task": "bill"})):
            _, second = self.post("Enqueue?warnings=error", jobs=[job], **call)
            self.assertEqual(second["results"], first["results"])
            self.assertEqual([(each["code"], each["queue"]) for each in second["warnings"]],
                             [("request_id_reused", "q")])
        self.assert_logged("request_id_reused")

    def test_ids_in_slots_are_not_compared(self) -> None:
        for body in ("welcome", "invoice"):
            self.quiet("Enqueue", queue="q", jobs=[job_with(body)], request_id="slot/1",
                       request_id_in_slot=True)

    def test_settlement_of_another_job_warns(self) -> None:
        self.enqueue()
        other = self.enqueue()
        first, second = self.lease(), self.lease()
        for _ in range(2):
            self.quiet("Delete", leases=[first], request_id="web-7")
        message = self.warned("request_id_reused", "Delete", leases=[second], request_id="web-7")
        self.assertIn(f"Job {other} was not settled.", message)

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
