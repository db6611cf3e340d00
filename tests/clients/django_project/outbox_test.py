"""Tasks that commit with the database, through the real relay."""

import os
from datetime import timedelta
from unittest import mock

from django.core.management import call_command
from django.db import connection, transaction
from django.utils import timezone
from holdfast_queue import HoldfastError
from holdfast_queue.django import _outbox_lag, _receipts
from holdfast_queue.django._settings import Settings
from holdfast_queue.django.models import Receipt
from shop import tasks
from worker_case import WorkerTest, create_tables, start_relay

from tests.clients.cluster import Cluster

Missing = tasks.framework.exceptions.TaskResultDoesNotExist


class OutboxTest(WorkerTest):
    def setUp(self):
        create_tables()
        Receipt.objects.all().delete()

    def test_a_task_and_its_result_exist_exactly_if_the_transaction_commits(self):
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
        with mock.patch.object(echo.get_backend().client, "call", side_effect=HoldfastError("off")):
            self.assertEqual(echo.get_result(kept.id), kept)

        self.enterContext(start_relay())
        self.work("--backend", "outbox")
        self.assertEqual(self.reach(kept).return_value, "kept")
        (job,) = echo.get_backend().client.list_jobs("outbox.default", "finished")
        self.assertEqual(job.priority, 1017)

        self.assertGreater(Receipt.objects.get().expires_at, timezone.now() + timedelta(hours=23))
        self.assertEqual(self.signals_of(undone), [])

    def test_a_worker_warns_of_a_task_that_waits_for_a_relay(self):
        def execute(sql):
            with connection.cursor() as cursor:
                cursor.execute(sql)

        echo = tasks.echo.using(backend="outbox")
        settings = echo.get_backend().settings
        execute("DELETE FROM holdfast_outbox")
        self.addCleanup(execute, "DELETE FROM holdfast_outbox")
        missing = Settings({"OUTBOX_DATABASE": "default", "OUTBOX_TABLE": "missing"})
        with self.assertNoLogs("holdfast_queue"):
            _outbox_lag.check_lag(missing)
            _outbox_lag.check_lag(settings)
            echo.enqueue()
            _outbox_lag.check_lag(settings)
        execute("UPDATE holdfast_outbox SET created_at = now() - interval '2 minutes'")
        with self.assertLogs("holdfast_queue") as logs:
            _outbox_lag.check_lag(settings)
        self.assertIn("holdfast_relay", logs.output[0])

    def test_a_receipt_stays_as_long_as_its_job_or_its_record(self):
        """KEEP_RESULTS is 0, so the queue decides. Receipts used to go when their task ended."""
        echo, fail = (task.using(backend="brief") for task in (tasks.echo, tasks.fail))
        client = echo.get_backend().client
        client.update_queue("brief.default", keep_finished="2d")
        self.enterContext(start_relay())
        self.work("--backend", "brief")
        done, buried = self.reach(echo.enqueue(3)), self.reach(fail.enqueue(1), "FAILED")
        self.reach(echo.enqueue())
        self.assertEqual(self.reach(done).return_value, 3)
        self.reach(buried, "FAILED")
        self.assertAlmostEqual(Receipt.objects.get(pk=done.id).expires_at,
                               timezone.now() + timedelta(days=2), delta=timedelta(minutes=10))

        client.purge_queue("brief.default", "finished")
        Receipt.objects.update(expires_at=timezone.now())
        last = self.reach(echo.enqueue())
        self.assertEqual({one.token for one in Receipt.objects.all()}, {buried.id, last.id})

    def test_receipts_expire_without_the_permission_to_inspect(self):
        """Unless KEEP_RESULTS says how long a record lasts, it may last for the longest time."""
        cluster = self.enterContext(Cluster(os.environ["HOLDFAST_BINARY"], nodes=1, auth=True))
        token = cluster.create_token("worker", "enqueue:*,work:*")
        for keep, extensions in (("1d", 0), (0, 1)):
            settings = Settings({"ENDPOINTS": cluster.endpoints, "TOKEN": token,
                                 "OUTBOX_DATABASE": "default", "KEEP_RESULTS": keep})
            self.enterContext(settings.client)
            Receipt.objects.create(token="t", job_id=settings.client.enqueue("default", 0))
            for left in (1,) * extensions + (0,):
                Receipt.objects.update(expires_at=timezone.now())
                _receipts.delete_expired(settings)
                later = Receipt.objects.filter(expires_at__gt=timezone.now() + timedelta(days=89))
                self.assertEqual((Receipt.objects.count(), later.count()), (left, left))

    def test_a_role_that_cannot_see_the_rows_reads_ready_and_keeps_its_transaction(self):
        hide = ("GRANT SELECT ON holdfast_outbox TO app;"
                "ALTER TABLE holdfast_outbox ENABLE ROW LEVEL SECURITY")
        for change in ("", hide):
            _receipts._warn_of_hidden_rows.cache_clear()
            with (transaction.atomic(), connection.cursor() as cursor,
                  self.assertLogs("holdfast_queue") as logs):
                result = tasks.echo.using(backend="outbox").enqueue()
                cursor.execute(f"CREATE ROLE app; GRANT ALL ON holdfast_receipt TO app; {change};"
                               "SET LOCAL ROLE app")
                self.assertEqual(result.task.get_result(result.id).status, "READY")
                self.assertEqual(Receipt.objects.count(), 1)
                transaction.set_rollback(True)
            self.assertIn("Grant SELECT", logs.output[0])
