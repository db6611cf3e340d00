"""Workflows with Django's transactions, Pydantic and Sentry: frameworks_test.py HOLDFAST"""

from __future__ import annotations

import contextlib
import dataclasses
import enum
import tempfile
from datetime import date
from decimal import Decimal
from typing import Any
from unittest import mock

import pydantic
import sentry_sdk
from asgiref.sync import async_to_sync, sync_to_async
from django import conf, setup
from django.db import connection, connections, models, transaction
from durable_test import FlowCase, Handler
from node_case import main

from holdfast_queue import Job, RetryPolicy, TypedJson
from holdfast_queue._job import _probes, _transactions
from holdfast_queue._job._writes import Writes

Board = enum.Enum("Board", {"HALF": "half"})


class Guest(pydantic.BaseModel):
    born: date


@dataclasses.dataclass
class Booking:
    day: date
    price: Decimal
    board: Board
    guests: list[Guest]


def sql(statement: str) -> Any:
    with connection.cursor() as cursor:
        return cursor.execute(statement).fetchall()


def insert(job: Job) -> None:
    job.step("insert", lambda: sql(f"INSERT INTO invoices VALUES ({job.id})"))


class Ledger:
    """Bypasses Django."""

    shared: Any = None

    def __init__(self) -> None:
        self.cursors = {"main": connection.cursor().cursor}

    def clear(self) -> None:
        self.cursors["main"].execute("DELETE FROM invoices")


class TransactionsTest(FlowCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        database = {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{folder.name}/db"}
        conf.settings.configure(DATABASES={"default": database})
        setup()
        sql("CREATE TABLE invoices (job integer)")

    def expect(self, root: Handler, invoices: int, steps: list[str]) -> None:
        self.hf.update_queue("root", retry_policy=RetryPolicy(max_attempts=2))
        sql("DELETE FROM invoices")
        self.start(root)
        found = sql(f"SELECT * FROM invoices WHERE job = {self.root}")
        self.assertEqual((len(found), self.names("value")), (invoices, steps))

    def test_a_rollback_repeats_only_the_steps_that_it_has_undone(self) -> None:
        @transaction.atomic
        def root(job: Job) -> None:
            insert(job)
            job.step("charge", lambda: self.runs.update(["charge"]))
            job.step("mail", lambda: transaction.on_commit(lambda: self.runs.update(["mail"])))
            assert job.attempt > 1

        with self.assertLogs("holdfast_queue") as logs:
            self.expect(root, 1, ["charge", "insert", "mail"])
        self.assertRegex(str(logs.output), r"'insert' is not stored[^[]*\[step_rolled_back")
        self.assertEqual((self.result(), self.runs), (None, {"charge": 1, "mail": 1}))

    def test_a_wait_may_follow_a_step_without_the_database(self) -> None:
        def blocking(job: Job) -> Any:
            job.step("charge", lambda: self.runs.update(["charge"]))
            job.sleep(1)
            return "paid"

        async def awaiting(job: Job) -> Any:
            await job.step("charge", sync_to_async(lambda: self.runs.update(["charge"])))
            await job.sleep(1)
            return "paid"

        for root in (blocking, async_to_sync(awaiting)):
            self.runs.clear()
            self.expect(transaction.atomic(root), 0, ["charge"])
            self.assertEqual((self.result(), self.runs), ("paid", {"charge": 1}))

    def test_only_a_possible_write_ties_a_step_to_the_transaction(self) -> None:
        @transaction.atomic
        def root(job: Job) -> None:
            held = connections["default"]
            cursor, raw = held.cursor(), held.connection.cursor()
            job.step("cursor", lambda: held.cursor().close())
            job.step("driver", lambda: held.connection.execute("SELECT 1").fetchall())
            job.step("hook", lambda: held.on_commit(int))
            job.step("select", lambda: cursor.execute("SELECT 1").fetchall())
            job.step("raw", lambda: raw.execute("SELECT 1").fetchall())
            job.step("unused", lambda: connection.vendor)
            job.step("script", lambda: bool(cursor.executescript))
            job.step("inner", lambda: cursor.cursor.execute("SELECT 1").fetchall())
            ledger = Ledger()
            job.step("attribute", ledger.clear)
            with mock.patch.object(Ledger, "shared", ledger):
                job.step("global", lambda: [Ledger.shared.clear()])
            transaction.set_rollback(True)

        self.expect(root, 0, ["cursor", "select", "unused"])

    def test_no_step_outlives_a_rollback_if_a_probe_of_writes_is_broken(self) -> None:
        @transaction.atomic
        def root(job: Job) -> None:
            job.step("unused", lambda: None)
            transaction.set_rollback(True)

        for probe, blind in (("holds_driver", False), ("_judge_read", Writes.NONE)):
            broken = mock.patch.object(_transactions, probe, return_value=blind)
            with broken, mock.patch.dict(_probes._results, clear=True):
                self.hf = self.node.client()  # Each client gives a warning once.
                with self.assertLogs("holdfast_queue") as logs:
                    self.expect(root, 0, [])
            self.assertIn("[runtime_probe_failed]", str(logs.output))

    def test_a_step_that_only_reads_survives_a_rollback_and_a_wait(self) -> None:
        meta = type("Meta", (), {"app_label": "shop", "db_table": "invoices"})
        fields = {"job": models.IntegerField(primary_key=True), "__module__": __name__}
        invoice: Any = type("Invoice", (models.Model,), {"Meta": meta, **fields})

        @transaction.atomic
        def read() -> Any:
            self.runs.update(["read"])
            return [invoice.objects.filter(job__in=[1, 2]).count(), invoice.objects.first()]

        @transaction.atomic
        def root(job: Job) -> Any:
            found = job.step("read", read)
            assert job.attempt > 1
            job.sleep(1)
            return found

        self.expect(root, 0, ["read"])
        self.assertEqual((self.result(), self.runs), ([0, None], {"read": 1}))

    def test_a_wait_stores_an_unclear_step_with_a_warning(self) -> None:
        def draw() -> None:
            self.runs.update(["draw"])
            sql("SELECT random()")

        def blocking(job: Job) -> None:
            job.step("draw", draw)
            job.sleep(1)

        async def awaiting(job: Job) -> None:
            await job.step("draw", sync_to_async(draw))
            await job.sleep(1)

        with self.assertLogs("holdfast_queue") as logs:
            for root in (blocking, async_to_sync(awaiting)):
                self.runs.clear()
                self.expect(transaction.atomic(root), 0, ["draw"])
                self.assertEqual((self.result(), self.runs), (None, {"draw": 1}))
        self.assertRegex(str(logs.output), r"'draw' is stored[^[]*\[step_transaction_unclear")

    def test_a_write_through_the_driver_or_a_select_does_not_outlive_a_rollback(self) -> None:
        @transaction.atomic
        def root(job: Job) -> None:
            driver = connection.connection

            def add() -> None:
                driver.execute(f"INSERT INTO invoices VALUES ({job.id})")

            driver.create_function("add_invoice", 0, add)
            job.step("driver", add)
            job.step("select", lambda: sql("SELECT add_invoice()"))
            assert job.attempt > 1

        with self.assertLogs("holdfast_queue") as logs:
            self.expect(root, 2, ["driver", "select"])
        self.assertRegex(str(logs.output), r"'driver' is not stored[^[]*\[step_transaction_unclear")

    def test_an_async_step_does_not_outlive_a_rollback(self) -> None:
        async def flow(job: Job) -> None:
            write = sync_to_async(transaction.atomic(sql))
            await job.step("insert", lambda: write(f"INSERT INTO invoices VALUES ({job.id})"))
            if self.broken:
                await job.sleep(1)
            assert job.attempt > 1

        @transaction.atomic
        def root(job: Job) -> None:
            async_to_sync(flow)(job)

        self.expect(flow, 1, ["insert"])
        self.expect(root, 1, ["insert"])
        self.broken.add("waits")
        self.expect(root, 0, [])
        self.assertRegex(self.failure(), "'insert' has run in a transaction")

    def test_a_commit_stores_the_step_although_a_callback_fails(self) -> None:
        @transaction.atomic
        def root(job: Job) -> None:
            transaction.on_commit(lambda: 1 / (job.attempt - 1))
            insert(job)

        self.expect(root, 1, ["insert"])

    def test_only_the_rollback_of_an_earlier_savepoint_drops_a_step(self) -> None:
        @transaction.atomic
        def earlier(job: Job) -> None:
            savepoint = transaction.savepoint()
            insert(job)
            transaction.savepoint_rollback(savepoint)

        @transaction.atomic
        def later(job: Job) -> None:
            insert(job)
            with contextlib.suppress(ValueError), transaction.atomic():
                raise ValueError

        self.expect(earlier, 0, [])
        self.expect(later, 1, ["insert"])

    def test_it_also_works_without_autocommit(self) -> None:
        def root(job: Job) -> None:
            transaction.set_autocommit(False)
            insert(job)
            (transaction.commit if job.attempt > 1 else transaction.rollback)()
            assert job.attempt > 1

        self.expect(root, 1, ["insert"])

    def test_a_wait_that_would_roll_a_step_back_fails_before_any_child_starts(self) -> None:
        @transaction.atomic
        def root(job: Job) -> None:
            insert(job)
            child = job.call("part", 0)
            job.step("other", lambda: self.runs.update(["other"]))
            child.result()

        self.expect(root, 0, ["other"])
        self.assertEqual(self.runs, {"other": 1})
        self.assertRegex(self.failure(), "'insert' has run in a transaction")
        self.assertEqual(self.names("call"), [])

    def test_a_return_with_an_open_call_is_a_wait_for_atomic_middleware(self) -> None:
        def root(job: Job) -> None:
            insert(job)
            job.call("part", 0)

        self.start(root, middleware=[transaction.atomic(lambda job, run: run())])
        self.assertRegex(self.failure(), "'insert' has run in a transaction")


class OthersTest(FlowCase):
    def test_steps_and_children_can_return_records(self) -> None:
        day, price = date(2030, 1, 2), Decimal("1.50")
        booking = Booking(day, price, Board.HALF, [Guest(born=day)])
        plain = {"day": str(day), "price": "1.50", "board": "half", "guests": [{"born": str(day)}]}

        def root(job: Job) -> Any:
            return booking if job.data else [job.step("s", lambda: booking), job.call("root", 1)]

        for codec, fields in ((None, plain), (TypedJson(), {**plain, "day": day, "price": price})):
            self.hf = self.node.client(codec=codec)
            self.start(root)
            self.assertEqual(self.result(), [fields, fields])

    def test_a_cron_monitor_reports_errors_but_not_suspensions(self) -> None:
        @sentry_sdk.monitor(monitor_slug="nightly")
        def root(job: Job) -> None:
            job.sleep(1)
            raise ValueError

        with mock.patch("sentry_sdk.crons.decorator.capture_checkin") as check_in:
            self.start(root)
        statuses = [call.kwargs["status"] for call in check_in.call_args_list]
        self.assertEqual(statuses, ["in_progress", "ok", "in_progress", "error"])


if __name__ == "__main__":
    main()
