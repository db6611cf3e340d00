"""Warnings and guards of schedules."""

import unittest
from typing import Any

from tests.api.warnings.warning_case import ORDERED, YEARLY, WarningCase

PUT = "Schedules/PutSchedule"
RUN = "Schedules/RunSchedule"
JOB = {"text": "report"}


def schedule(queue: str = "q", name: str = "s", **fields: Any) -> dict[str, Any]:
    return {"queue": queue, "name": name, "timing": YEARLY, **fields}


class SchedulesTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def put_warned(self, code: str, **fields: Any) -> str:
        return self.rejected_then_warned(code, lambda: self.post("Schedules/ListSchedules"), PUT,
                                         **schedule(**fields))

    def assert_guarded(self, code: str, method: str, **fields: Any) -> str:
        status, error = self.post(method, **fields)
        self.assertEqual(status, 409, error)
        self.assertIn(f"[{code}]", error["message"])
        return str(error["message"])

    def put_guarded(self, code: str, **fields: Any) -> str:
        """The put needs the acceptance of the code. Its repeat, a pause and a resume do not."""
        request = schedule(**fields)
        before = self.post("Schedules/ListSchedules")
        message = self.assert_guarded(code, PUT, **request)
        self.assertEqual(self.post("Schedules/ListSchedules"), before)
        status, response = self.post(f"{PUT}?accept={code}", **request)
        self.assertEqual((status, response.get("warnings", [])), (200, []), response)
        self.quiet(PUT, **request)
        for method in "PauseSchedule", "ResumeSchedule":
            self.quiet(f"Schedules/{method}", queue=request["queue"], name=request["name"])
        return message

    def test_a_move_names_the_schedule_that_stays(self) -> None:
        self.quiet(PUT, **schedule("reports", job=JOB))
        self.assertIn("queue reports",
                      self.put_warned("schedule_in_other_queue", queue="slow", job=JOB))
        self.quiet(PUT, **schedule("slow", job=JOB))
        self.quiet(PUT, **schedule("third", job=JOB))

    def test_two_queues_may_each_have_a_nightly_job_without_data(self) -> None:
        for number, text in enumerate(("", "null", "{}")):
            for queue in "backups", "invoices":
                self.quiet(PUT, **schedule(queue, f"nightly{number}", job={"text": text}))

    def test_a_move_after_a_deletion_or_pause_is_quiet(self) -> None:
        for method in ("DeleteSchedule", "PauseSchedule"):
            self.quiet(PUT, **schedule("reports", method, job={"text": method}))
            self.quiet(f"Schedules/{method}", queue="reports", name=method)
            self.quiet(PUT, **schedule("slow", method, job={"text": method}))

    def test_tenants_share_a_name(self) -> None:
        for number, tenant in enumerate(("acme", "globex", "initech")):
            self.quiet(PUT, **schedule(tenant, "by-body", job={"text": tenant}))
            self.quiet(PUT, **schedule(f"{tenant}.mail", "by-prefix", job=JOB))
            self.quiet(PUT, **schedule(f"tenant-{number}", "by-number", job=JOB))

    def test_a_hidden_queue_is_not_revealed(self) -> None:
        self.quiet(PUT, **schedule("hidden", job=JOB))
        self.use_token("manage:q,enqueue:q")
        self.quiet(PUT, **schedule(job=JOB))

    def test_numbered_weekdays_beside_a_question_mark(self) -> None:
        code, quartz = "cron_weekday_numbers", {"cron": "0 0 9 ? * 2-6"}
        self.assertIn("are mon-fri", self.put_guarded(code, timing=quartz))
        self.quiet(PUT, **schedule(timing=quartz, job={"text": "a new body"}))
        self.assert_guarded(code, PUT, **schedule(timing={"cron": "0 0 9 ? * 2-5"}))
        self.warned(code, "Schedules/PreviewSchedule", timing=quartz)
        for days in ("* * 1-5", "? * MON-FRI", "? * fri#2", "? * *", "? * 0-4", "? * 1-7", "1 * ?"):
            self.quiet(PUT, **schedule(timing={"cron": f"0 0 9 {days}"}))

    def test_a_date_beside_a_weekday(self) -> None:
        self.put_guarded("cron_either_day", timing={"cron": "0 0 9 1-7 * MON"})
        self.warned("cron_either_day", "Schedules/PreviewSchedule", timing={"cron": "0 9 1-7 * 1"})
        for cron in ("0 0 1 * mon", "0 0 9 * * MON#1", "0 0 9 1-7 * *"):
            self.quiet(PUT, **schedule(timing={"cron": cron}))

    def test_a_rename_names_the_schedule_that_stays(self) -> None:
        job = {"text": "x"}
        self.quiet(PUT, **schedule(name="old", job=job))
        self.assertIn("schedule old.", self.put_guarded("schedule_has_twin", name="new", job=job))
        self.quiet(PUT, **schedule(name="new", job=job))
        self.quiet(PUT, **schedule(name="body", job={"text": "y"}))
        self.quiet(PUT, **schedule(name="delay", job={**job, "delay": "30s"}))
        self.quiet(PUT, **schedule(name="timing", job=job, timing={"cron": "@monthly"}))
        self.quiet("Schedules/DeleteSchedule", queue="q", name="old")
        self.quiet("Schedules/PauseSchedule", queue="q", name="new")
        self.quiet(PUT, **schedule(name="newest", job=job))
        for name in ("audit", "report"):
            self.quiet(PUT, **schedule(name=name))

    def test_a_twin_is_guarded_without_naming_a_hidden_schedule(self) -> None:
        self.quiet(PUT, **schedule(name="hidden", job=JOB))
        self.use_token("manage:q,enqueue:q")
        self.assertNotIn("hidden",
                         self.assert_guarded("schedule_has_twin", PUT, **schedule(job=JOB)))

    def test_a_job_that_expires_in_its_delay(self) -> None:
        self.put_guarded("delay_beyond_ttl", job={"delay": "60s", "ttl": "30s"})
        self.assert_guarded("delay_beyond_ttl", RUN, queue="q", name="s")
        self.assertEqual(self.node.answer("queue get q")["counts"]["delayed"], 0)
        self.set_queue(ttl="30s")
        self.put_guarded("delay_beyond_ttl", name="other", job={"delay": "60s"})
        self.quiet(PUT, **schedule(job={"delay": "60s", "ttl": "90s"}))

    def test_a_job_without_a_group_in_an_ordered_queue(self) -> None:
        self.set_queue(**ORDERED)
        self.put_warned("job_without_group")
        self.rejected_then_warned("job_without_group", lambda: self.node.reserve("q"),
                                  "Schedules/RunSchedule", queue="q", name="s")
        self.quiet(PUT, **schedule(job={"group": "g"}))
        self.quiet("Schedules/RunSchedule", queue="q", name="s")

    def test_a_fifo_queue_guards_a_job_without_a_group(self) -> None:
        self.set_queue("q.fifo", **ORDERED)
        self.put_guarded("job_without_group", queue="q.fifo")
        self.assert_guarded("job_without_group", RUN, queue="q.fifo", name="s")
        self.assertEqual(self.node.reserve("q.fifo"), [])
        self.post(f"{RUN}?accept=job_without_group", queue="q.fifo", name="s")
        self.assertEqual(len(self.node.reserve("q.fifo")), 1)

    def test_a_run_that_met_a_full_queue_succeeds_under_the_same_request_id(self) -> None:
        self.set_queue(max_jobs=1)
        self.enqueue()
        self.quiet(PUT, **schedule())
        run = {"queue": "q", "name": "s", "request_id": "once"}
        self.assertEqual(self.post(RUN, **run)[0], 507)
        self.set_queue(max_jobs=9)
        self.assertEqual(self.quiet(RUN, **run), self.quiet(RUN, **run))
        self.assertEqual(self.node.answer("queue get q")["counts"]["ready"], 2)


if __name__ == "__main__":
    unittest.main()
