"""Tasks that are enqueued in a transaction, without an outbox."""

import contextlib
import threading
import unittest
import uuid
from collections.abc import Iterator
from typing import Any
from unittest import mock

import django.test
from asgiref.sync import async_to_sync
from django.apps import apps
from django.db import Error, OperationalError, connection, connections, transaction
from django.db.transaction import atomic
from holdfast_queue import HoldfastError, Unavailable
from holdfast_queue._job._transactions import Transactions
from holdfast_queue.django import _sqlite
from holdfast_queue.django._message import Message
from settings import backend
from shop.tasks import alert, echo

from tests.harness import ports


@contextlib.contextmanager
def rolled_back(using: str = "default") -> Iterator[None]:
    with atomic(using):
        yield
        transaction.set_rollback(True, using)


def sql(text: str, using: str = "default") -> None:
    with connections[using].cursor() as cursor:
        cursor.execute(text)


class PendingCase(unittest.TestCase):
    def setUp(self) -> None:
        self.configure()
        self.log = self.enterContext(mock.patch("holdfast_queue.django._transaction_watch.log"))

    def configure(self, **options: object) -> None:
        self.prefix = uuid.uuid4().hex
        tasks = {"default": backend(QUEUE_PREFIX=self.prefix, **options)}
        self.enterContext(django.test.override_settings(TASKS=tasks))
        self.hf = echo.get_backend().client
        # Otherwise the warning about a dropped task could reach the log of a later test.
        self.addCleanup(self.hf._pending.warn_of_undecided, is_end=True)

    def expect(self, state: str, *results: Any) -> None:
        for result in results:
            job = self.hf.get_job(int(result.id.partition("-")[0]), with_finished=True)
            self.assertEqual("pending" if job.pending_until else job.outcome or job.state, state)


class PendingTest(PendingCase):
    def tearDown(self) -> None:
        connections.close_all()

    def test_ctrl_c_during_an_enqueue_cancels_its_job(self) -> None:
        def lose_first_response(*arguments: Any, **fields: Any) -> Any:
            responses.append(call(*arguments, **fields))
            if len(responses) == 1:
                raise KeyboardInterrupt
            return responses[-1]

        call, responses = self.hf.call, []
        with (self.assertRaises(KeyboardInterrupt), atomic(),
              mock.patch.object(self.hf, "call", lose_first_response)):
            echo.enqueue()
        job = self.hf.get_job(responses[0].results[0].job_id, with_finished=True)
        self.assertEqual(job.outcome, "cancelled")

    def test_ctrl_c_during_a_rollback_cancels_the_task(self) -> None:
        def interrupt_once() -> None:
            del driver.rollback
            driver.rollback()
            raise KeyboardInterrupt

        with self.assertRaises(KeyboardInterrupt), rolled_back():
            result, driver = echo.enqueue(), connection.connection
            driver.rollback = interrupt_once
        self.expect("cancelled", result)

    def test_commits_rollbacks_and_savepoints(self) -> None:
        for using in ("default", "lite"):
            with atomic(using):
                first = echo.enqueue()
                with rolled_back(using), atomic(using):
                    nested = echo.enqueue()
                with atomic(using):
                    second = async_to_sync(echo.aenqueue)()
                savepoint = transaction.savepoint(using)
                by_hand = echo.enqueue()
                transaction.savepoint_rollback(savepoint, using)
                self.expect("pending", first, second)
            with rolled_back(using):
                undone = echo.enqueue()
            self.expect("ready", first, second, echo.enqueue())
            self.expect("cancelled", nested, by_hand, undone)
            self.assertEqual(echo.get_result(undone.id).status, "FAILED")
        self.assertEqual(self.log.warning.call_count, 6)

    def test_more_tasks_than_fit_into_one_call(self) -> None:
        with atomic():
            for _ in range(1001):
                echo.enqueue()
        self.assertEqual(self.hf.get_queue(self.prefix + "default").counts.ready, 1001)

    def test_a_failing_callback_does_not_lose_a_committed_task(self) -> None:
        with self.assertRaises(ZeroDivisionError), atomic():
            transaction.on_commit(lambda: 1 / 0)
            result = echo.enqueue()
        self.expect("ready", result)

    def test_other_ways_to_roll_back(self) -> None:
        with self.assertRaises(Error), atomic():
            sql("CREATE TEMP TABLE t (n int UNIQUE INITIALLY DEFERRED)")
            sql("INSERT INTO t VALUES (1), (1)")
            rejected = echo.enqueue()
        with atomic():
            aborted = echo.enqueue()
            self.assertRaises(Error, sql, "SELECT 1 / 0")
        with self.assertRaises(Error), atomic():
            broken = echo.enqueue()
            sql("SELECT pg_terminate_backend(pg_backend_pid())")
        with atomic():
            closed = echo.enqueue()
            connection.close()
        self.expect("cancelled", rejected, aborted, broken, closed)

    def test_a_commit_without_a_response_leaves_the_task_to_its_timeout(self) -> None:
        with self.assertRaises(Error), atomic():
            pid = connection.cursor().execute("SELECT pg_backend_pid()").fetchone()[0]
            result = echo.enqueue()
            connections["manual"].cursor().execute(f"SELECT pg_terminate_backend({pid}, 60000)")
        self.expect("pending", result)
        self.assertFalse(self.hf._pending._open)

    def test_a_proxy_can_lose_the_response_to_a_commit(self) -> None:
        lost = OperationalError(2013, "Lost connection")
        with (mock.patch("psycopg.Connection.commit", side_effect=lost),
              self.assertRaises(Error), atomic()):
            result = echo.enqueue()
        self.expect("pending", result)

    def test_a_forked_child_may_close_its_connections(self) -> None:
        with atomic():
            result = echo.enqueue()
            with mock.patch("holdfast_queue.django._transaction_watch.os"):
                connection.close()
        self.expect("pending", result)

    def test_with_two_databases_one_commit_is_enough(self) -> None:
        for outer, inner, state in ((atomic, rolled_back, "ready"), (rolled_back, atomic, "ready"),
                                    (rolled_back, rolled_back, "cancelled")):
            with outer():
                with inner("lite"):
                    result = echo.enqueue()
                self.expect("pending", result)
            self.expect(state, result)
            self.assertEqual("despite" in self.log.warning.call_args.args[0], state == "ready")

    def test_a_task_of_another_databases_commit_survives_a_rollback(self) -> None:
        # It was cancelled, so the change in "lite" had no task.
        results = []

        def undone() -> None:
            with rolled_back("lite"):
                results.append(echo.enqueue())

        with rolled_back(), atomic("lite"):
            transaction.on_commit(lambda: results.append(echo.enqueue()), using="lite")
        with atomic("lite"):
            transaction.on_commit(undone, using="lite")
        self.expect("ready", results[0])
        self.expect("cancelled", results[1])

    def test_without_autocommit(self) -> None:
        with atomic("manual"):
            result = echo.enqueue()
        self.expect("pending", result)
        transaction.commit("manual")
        with self.assertNoLogs("holdfast_queue"):
            self.expect("ready", result, echo.enqueue())
        connections["manual"].cursor().execute("SELECT 1")
        with self.assertLogs("holdfast_queue") as logs:
            self.expect("ready", echo.enqueue())
        self.assertIn("enqueue_outside_transaction", logs.output[0])

    def test_raw_sql_can_end_the_transaction(self) -> None:
        for using in ("default", "lite"):
            with rolled_back(using):
                sql("SELECT 1", using)
                committed = echo.enqueue()
                sql("/* by hand */ commit;", using)
            with atomic(using):
                undone = echo.enqueue()
                sql("ROLLBACK", using)
            with rolled_back(using):
                ordinary = echo.enqueue()
                sql("CREATE TABLE notes AS SELECT '; COMMIT' AS note", using)
            self.expect("ready", committed)
            self.expect("cancelled", undone, ordinary)

    def test_sqlite_can_end_the_transaction_itself(self) -> None:
        with rolled_back("lite"):
            before = echo.enqueue()
            connections["lite"].cursor().executescript("CREATE TEMP TABLE t (n NOT NULL)")
            after = echo.enqueue()
        with self.assertRaises(Error), atomic("lite"):
            undone = echo.enqueue()
            sql("INSERT OR ROLLBACK INTO t VALUES (NULL)", "lite")
        self.expect("ready", before, after)
        self.expect("cancelled", undone)

    def test_ddl_commits_in_mysql(self) -> None:
        for kind, state in (("TABLE", "ready"), ("TEMPORARY TABLE", "cancelled")):
            with rolled_back(), mock.patch.object(connections["default"], "vendor", "mysql"):
                result = echo.enqueue()
                sql(f"CREATE {kind} t (n int)")
            self.expect(state, result)

    def test_a_transaction_in_raw_sql_gets_a_warning(self) -> None:
        self.configure(WARNINGS="error")
        for using in ("default", "lite"):
            sql("BEGIN", using)
            self.assertRaisesRegex(HoldfastError, "enqueue_outside_transaction", echo.enqueue)
            sql("COMMIT", using)
            self.expect("ready", echo.enqueue())

    def test_a_plain_client_warns_in_atomic(self) -> None:
        with atomic(), self.assertLogs("holdfast_queue") as logs:
            self.assertEqual(self.hf.get_job(self.hf.enqueue(self.prefix, 1)).state, "ready")
        self.assertIn("enqueue_outside_transaction", logs.output[0])
        self.configure(WARNINGS="error")
        with atomic():
            for add in (self.hf.enqueue, self.hf.enqueue_many, self.hf.submit):
                self.assertRaisesRegex(HoldfastError, "enqueue_outside", add, self.prefix, [1])
            self.expect("ready", alert.enqueue())
            self.hf.enqueue_pending(self.prefix, 1).release()
            for using in ("default", "lite"):
                with atomic(using):
                    transaction.on_commit(lambda: self.hf.enqueue(self.prefix, 1), using)
        self.assertEqual(self.hf.get_queue(self.prefix).counts.ready, 3)

    def test_a_task_can_opt_out(self) -> None:
        for database in ("", "default"):
            self.configure(OUTBOX_DATABASE=database)
            with rolled_back():
                result = alert.using(priority=1).enqueue()
            self.expect("ready", result)

    def test_a_step_that_enqueues_waits_for_the_commit(self) -> None:
        step = Transactions()
        with atomic():
            with step.watch(echo.enqueue):
                result = echo.enqueue()
            self.assertTrue(step.has_seen_writes)
        self.expect("ready", result)

    def read_at(self, result: Any, *times: float) -> None:
        with mock.patch("holdfast_queue.django._pending_tasks.time") as clock:
            for time in times:
                clock.monotonic.return_value = time
                self.assertEqual(echo.get_result(result.id).status, "READY")

    def test_only_polling_in_its_own_transaction_releases_a_task(self) -> None:
        with rolled_back():
            read, polled = echo.enqueue(), echo.enqueue()
            self.read_at(read, 10, 20)
            other = threading.Thread(target=self.read_at, args=(read, 21, 22, 23))
            other.start()
            other.join()
            self.read_at(polled, 10, 10.3, 10.6, 10.9)
            self.expect("pending", read, polled)
            with self.assertLogs("holdfast_queue") as logs:
                self.read_at(polled, 11.1, 11.2)
            self.expect("ready", polled)
        self.assertIn("result_polled_in_transaction", logs.output[0])
        self.expect("cancelled", read)
        self.expect("ready", polled)

    def test_strict_warnings_reject_polling(self) -> None:
        self.configure(WARNINGS="error")
        with self.assertRaisesRegex(HoldfastError, "result_polled"), atomic():
            self.read_at(result := echo.enqueue(), 1, 2, 3)
        self.expect("cancelled", result)

    def test_only_wagtail_gets_another_mode_of_sqlite(self) -> None:
        for is_wagtail, given, mode in ((True, {}, "IMMEDIATE"), (False, {}, None),
                                        (True, {"transaction_mode": "DEFERRED"}, "DEFERRED")):
            database = {"ENGINE": "django.db.backends.sqlite3", "OPTIONS": given}
            with (mock.patch.dict(connections.settings, default=database),
                  mock.patch.object(apps, "is_installed", return_value=is_wagtail),
                  (self.assertNoLogs if mode else self.assertLogs)("holdfast_queue")):
                apps.get_app_config("holdfast").ready()
                _sqlite.warn_of_locks()
            self.assertEqual(database["OPTIONS"].get("transaction_mode"), mode)

    def test_on_sqlite_equal_calls_share_a_turn_but_do_not_wait_forever(self) -> None:
        with (mock.patch.dict(connections.settings, default=connections.settings["lite"]),
              mock.patch.object(_sqlite, "_TURN_S", 0), contextlib.ExitStack() as running):
            for value in (1, 1, 2):
                running.enter_context(_sqlite.turn_of(Message.create(echo, [value], {}, False)))
            self.assertEqual([turn.locked() for turn in _sqlite._turns.values()], [True, True])
        self.assertFalse(_sqlite._turns)

    def test_an_outage_fails_inside_the_transaction(self) -> None:
        self.configure(ENDPOINTS=ports.reserve_address(), TIMEOUT=0.2)
        with atomic():
            self.assertRaises(Unavailable, echo.enqueue)


class PendingInTestCaseTest(PendingCase, django.test.TestCase):
    def test_only_the_programs_blocks_count(self) -> None:
        with self.captureOnCommitCallbacks() as callbacks:
            with atomic(savepoint=False):
                self.expect("ready", echo.enqueue())
            with atomic():
                with atomic():
                    kept = echo.enqueue()
                self.expect("pending", kept)
            with rolled_back():
                undone = echo.enqueue()
        self.expect("ready", kept, echo.enqueue())
        self.expect("cancelled", undone)
        self.assertEqual(callbacks, [])
