"""Tasks that commit with the database, through the real relay."""

import os
from datetime import timedelta
from unittest import mock

from django.core.management import call_command
from django.db import transaction
from django.utils import timezone
from holdfast_queue.django.models import Receipt
from shop import tasks
from worker_case import WorkerTest

from tests.harness.process import Process, run

Missing = tasks.framework.exceptions.TaskResultDoesNotExist
BUILD_S = 900


class OutboxTest(WorkerTest):
    def test_a_task_and_its_result_exist_exactly_if_the_transaction_commits(self):
        database = ("--database", os.environ["DATABASE_URL"])
        run("tools/relay", "migrate", *database, timeout_s=BUILD_S)
        call_command("migrate", verbosity=0)
        call_command("makemigrations", "holdfast", check=True, dry_run=True, verbosity=0)
        echo = tasks.echo.using(backend="outbox", priority=7, run_after=timezone.now())
        with transaction.atomic():
            undone = echo.enqueue("undone")
            transaction.set_rollback(True)
        with transaction.atomic():
            kept = echo.enqueue("kept")
            # A refused task must not undo the transaction.
            with mock.patch("holdfast_queue.outbox.make_spec", side_effect=ValueError):
                self.assertRaises(ValueError, echo.enqueue)
        self.assertRaises(Missing, undone.refresh)
        self.assertEqual(echo.get_result(kept.id), kept)

        self.enterContext(Process(["tools/relay", "run", *database]))
        self.work("--backend", "outbox")
        self.assertEqual(self.reach(kept).return_value, "kept")
        (job,) = echo.get_backend().client.list_jobs("outbox.default", "finished")
        self.assertEqual(job.priority, 1017)

        self.assertGreater(Receipt.objects.get().expires_at, timezone.now() + timedelta(hours=23))
        Receipt.objects.update(expires_at=timezone.now() - timedelta(hours=1))
        failed = self.reach(tasks.fail.using(backend="outbox").enqueue(1), "FAILED")
        self.assertEqual(Receipt.objects.get().token, failed.id)
