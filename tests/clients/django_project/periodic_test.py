"""Periodic tasks, and the command that syncs their schedules."""

import io
import unittest
import uuid
from unittest import mock

from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError, call_command
from django.test import override_settings
from holdfast_queue import Unavailable
from holdfast_queue.django import _periodic, periodic
from project_case import ProjectTest
from settings import backend
from shop.tasks import echo, framework

from tests.clients import pages
from tests.harness.wait import wait_until

YEARLY = {"task": "shop.tasks.echo", "cron": "@yearly"}


class PeriodicSyncTest(unittest.TestCase):
    def setUp(self) -> None:
        self.prefix = uuid.uuid4().hex + "."
        self.hf = echo.get_backend().client
        self.enterContext(mock.patch.dict(_periodic._in_code))
        self.enterContext(mock.patch("holdfast_queue.Worker.run"))
        self.enterContext(mock.patch("holdfast_queue.django._worker_imports._is_worker"))

    def manage(self, schedules: object, *flags: str, command: str = "holdfast_sync_schedules",
               queues: tuple[str, ...] = ("default", "own"), **options: object) -> str:
        one = backend(**{"QUEUE_PREFIX": self.prefix, "SCHEDULES": schedules, **options})
        with override_settings(TASKS={"default": {**one, "QUEUES": queues}}):
            call_command(command, *flags, stdout=(output := io.StringIO()))
        return output.getvalue()

    def stored(self) -> set[str]:
        return {f"{one.queue.removeprefix(self.prefix)} {one.name}{' paused' * one.paused}"
                for one in self.hf.list_schedules() if one.queue.startswith(self.prefix)}

    def test_only_a_successful_sync_removes(self) -> None:
        self.manage({"a": YEARLY})
        bad = {"bad": {**YEARLY, "cron": "often"}, "b": YEARLY}
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            self.manage(bad, command="holdfast_worker")
        self.assertRegex("".join(logs.output), "save the schedule django.bad.*django.a .*no longer")
        self.assertRaisesRegex(CommandError, "django.bad", self.manage, bad)
        self.assertIn("Would remove django.a", self.manage({"c": YEARLY}, "--dry-run"))
        self.assertEqual(self.stored(), {"default django.a", "default django.b"})
        self.manage({"b": YEARLY})
        self.assertEqual(self.stored(), {"default django.b"})

    def test_other_schedules_stay(self) -> None:
        self.hf.put_schedule(self.prefix + "default", "django.by-hand", 1, cron="@yearly")
        self.manage({"project": YEARLY}, PROJECT="other")
        self.manage({"prefix": YEARLY}, QUEUE_PREFIX=self.prefix + "staging.")
        self.assertEqual(self.manage({}, queues=()).count("Kept"), 3)
        self.manage({"queue": {**YEARLY, "queue_name": "own"}})
        self.manage({}, queues=("default",))
        self.assertEqual(len(self.stored()), 4)
        with self.assertLogs("holdfast_queue", "WARNING"):
            self.manage({"project": YEARLY})

    def test_a_pause_survives_changes(self) -> None:
        self.manage({"a": YEARLY})
        self.hf.pause_schedule(self.prefix + "default", "django.a")
        self.manage({"a": {**YEARLY, "cron": "@monthly"}})
        self.assertEqual(self.stored(), {"default django.a paused"})
        self.manage({"a": {**YEARLY, "queue_name": "own"}})
        self.assertEqual(self.stored(), {"own django.a paused"})

    def test_a_worker_saves_them_after_an_outage(self) -> None:
        responses = [Unavailable("down", retryable=True)] * 2 + [[]]
        with (mock.patch("holdfast_queue.django._schedule_sync._RETRY_S", 0),
              mock.patch("holdfast_queue.django._schedule_sync.ScheduleSync.stored",
                         side_effect=responses), self.assertLogs("holdfast_queue")):
            self.manage({"a": YEARLY}, command="holdfast_worker")
            wait_until(self.stored)

    def test_a_cron_with_both_day_fields_needs_a_silenced_check(self) -> None:
        for cron, warns in (("0 9 1-7 * mon", True), ("TZ=UTC 0 0 9 13 * 5", True),
                            ("0 9 */2 1 mon", False), ("0 0 9 1 1 ?", False), ("@daily", False)):
            one = backend(SCHEDULES={"a": {**YEARLY, "cron": cron}})
            with override_settings(TASKS={"default": one}):
                found = [message.id for message in checks.run_checks()]
            self.assertEqual(found, ["holdfast.W001"] * warns, cron)
        periodic(cron="0 9 1-7 * mon")(echo)
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            self.manage({}, command="holdfast_worker")
        self.assertRegex(logs.output[0], "shop.tasks.echo .*either.*W001")
        self.assertIn("[cron_either_day]", logs.output[1])
        self.assertEqual(self.stored(), set())
        with (override_settings(SILENCED_SYSTEM_CHECKS=["holdfast.W001"]),
              mock.patch("holdfast_queue.django._schedule_sync.log") as log):
            self.manage({}, PROJECT="silenced")  # Only other options give a new client.
        log.warning.assert_not_called()
        self.assertEqual(self.stored(), {"default django.shop.tasks.echo"})

    def test_mistakes(self) -> None:
        for change, text in (({"task": "shop.tasks.say"}, "not a task"), ({"crom": 1}, "crom"),
                             ({"task": "shop.no"}, "shop"), ({"every": 5}, "either"),
                             ({"args": "ab"}, "a list"), ({"args": [1, 2]}, "too many"),
                             ({"queue_name": "nowhere"}, "nowhere")):
            with self.assertRaisesRegex(CommandError, rf"SCHEDULES\['a'\].*{text}"):
                self.manage({"a": {**YEARLY, **change}})
        self.assertRaisesRegex(TypeError, "@task", periodic(every=5), echo.func)
        periodic(every=5)(periodic(every=5)(echo))
        self.assertRaisesRegex(ImproperlyConfigured, "two", periodic(every=6), echo)


class PeriodicPageTest(ProjectTest):
    def test_the_guide(self) -> None:
        code, settings = pages.fenced(pages.section("django", "Periodic tasks"), "python")
        self.write("mail/__init__.py", "")
        self.write("mail/tasks.py", code.replace("django.tasks", framework.__name__) + (
            "\n@task(takes_context=True)\ndef send(context, to):\n"
            "    result = send.get_result(context.task_result.id)\n"
            "    assert result.enqueued_at == context.task_result.enqueued_at\n"
            "    print(to, result.status, result.enqueued_at.tzname(), flush=True)\n"))
        self.configure(more="INSTALLED_APPS += ['mail']\n" + settings.replace('"15m"', "1"),
                       OUTBOX_DATABASE="", QUEUE_PREFIX="guide.")
        hf, name = echo.get_backend().client, "django.mail.tasks.send_digest"
        self.addCleanup(hf.delete_queue, "guide.default")
        worker = self.start("holdfast_worker", "--processes", "--concurrency=1")
        worker.wait_until(lambda: "ops RUNNING UTC" in worker.log_tail())
        self.assertEqual(hf.get_schedule("guide.default", name).time_zone, "America/Chicago")
        hf.run_schedule("guide.default", name)
        worker.wait_until(lambda: "sending the digest" in worker.log_tail())
        worker.stop()
        self.assertEqual(self.manage("holdfast_sync_schedules").count("Saved"), 2)
