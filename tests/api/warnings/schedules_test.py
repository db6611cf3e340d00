"""Warnings about schedules."""

import unittest
from typing import Any

from tests.api.warnings.warning_case import ORDERED, YEARLY, WarningCase

PUT = "Schedules/PutSchedule"
JOB = {"text": "report"}


def schedule(queue: str = "q", name: str = "s", **fields: Any) -> dict[str, Any]:
    return {"queue": queue, "name": name, "timing": YEARLY, **fields}


class SchedulesTest(WarningCase):
    def setUp(self) -> None:
        self.start()

    def put_warned(self, code: str, **fields: Any) -> str:
        return self.rejected_then_warned(code, lambda: self.post("Schedules/ListSchedules"), PUT,
                                         **schedule(**fields))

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
        self.assertIn("are mon-fri", self.put_warned(code, timing=quartz))
        self.warned(code, PUT, **schedule(timing=quartz))
        self.warned(code, "Schedules/PreviewSchedule", timing=quartz)
        for days in ("* * 1-5", "? * MON-FRI", "? * fri#2", "? * *", "? * 0-4", "? * 1-7", "1 * ?"):
            self.quiet(PUT, **schedule(timing={"cron": f"0 0 9 {days}"}))

    def test_a_date_beside_a_weekday(self) -> None:
        self.put_warned("cron_either_day", timing={"cron": "0 0 9 1-7 * MON"})
        self.warned("cron_either_day", "Schedules/PreviewSchedule", timing={"cron": "0 9 1-7 * 1"})
        for cron in ("0 0 1 * mon", "0 0 9 * * MON#1", "0 0 9 1-7 * *"):
            self.quiet(PUT, **schedule(timing={"cron": cron}))

    def test_a_rename_names_the_schedule_that_stays(self) -> None:
        job = {"text": "x"}
        self.quiet(PUT, **schedule(name="old", job=job))
        self.assertIn("schedule old.", self.put_warned("schedule_has_twin", name="new", job=job))
        self.quiet(PUT, **schedule(name="new", job=job))
        self.quiet(PUT, **schedule(name="body", job={"text": "y"}))
        self.quiet(PUT, **schedule(name="delay", job={**job, "delay": "30s"}))
        self.quiet(PUT, **schedule(name="timing", job=job, timing={"cron": "@monthly"}))
        self.quiet("Schedules/DeleteSchedule", queue="q", name="old")
        self.quiet("Schedules/PauseSchedule", queue="q", name="new")
        self.quiet(PUT, **schedule(name="newest", job=job))
        for name in ("audit", "report"):
            self.quiet(PUT, **schedule(name=name))

    def test_a_job_that_expires_in_its_delay(self) -> None:
        self.put_warned("delay_beyond_ttl", job={"delay": "60s", "ttl": "30s"})
        self.set_queue(ttl="30s")
        self.put_warned("delay_beyond_ttl", name="other", job={"delay": "60s"})
        self.quiet(PUT, **schedule(job={"delay": "60s", "ttl": "90s"}))

    def test_a_job_without_a_group_in_an_ordered_queue(self) -> None:
        self.set_queue(**ORDERED)
        self.put_warned("job_without_group")
        self.rejected_then_warned("job_without_group", lambda: self.node.reserve("q"),
                                  "Schedules/RunSchedule", queue="q", name="s")
        self.quiet(PUT, **schedule(job={"group": "g"}))
        self.quiet("Schedules/RunSchedule", queue="q", name="s")


if __name__ == "__main__":
    unittest.main()
