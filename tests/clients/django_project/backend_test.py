"""The backend and its worker, on a real node and a real database."""

import asyncio
import concurrent.futures
import json
import random
import signal
from datetime import datetime, timedelta
from unittest import mock

from django.core import checks
from django.core.cache import caches
from django.core.management import CommandError, call_command
from django.db import connection
from django.test import override_settings
from django.utils import timezone
from holdfast_queue import JobFailed, RetryPolicy
from holdfast_queue.django._message import Message
from settings import backend
from shop import tasks
from shop.tasks import echo, framework
from worker_case import WorkerTest

Missing = framework.exceptions.TaskResultDoesNotExist


def client():
    return echo.get_backend().client


def job_of(result):
    return client().get_job(int(result.id.split("-")[0]), with_finished=True)


class TasksTest(WorkerTest):
    def test_results_and_signals(self):
        enqueued = mock.create_autospec(lambda **kwargs: None)
        tasks.signals.task_enqueued.connect(enqueued)
        self.work("--name", "first")
        for value in (None, "", "5", 0, False, 2**70, {"é\0": [1.5]}, "break the receiver"):
            result = echo.enqueue(value)
            self.assertIs(enqueued.call_args.kwargs["task_result"], result)
            self.assertEqual(repr(self.reach(result).return_value), repr(value))
            self.assertEqual(result.worker_ids, ["first"])
            self.assertLessEqual(result.started_at, result.finished_at)
            self.assertEqual(self.signals_of(result), ["RUNNING HoldfastBackend NoneType",
                                                       "SUCCESSFUL HoldfastBackend NoneType"])
        result = self.reach(asyncio.run(echo.aenqueue(value=(1, 2))))
        self.assertEqual(asyncio.run(echo.aget_result(result.id)).return_value, [1, 2])
        failed = self.reach(tasks.fail.enqueue(1), "FAILED")
        (error,) = failed.errors
        self.assertIs(error.exception_class, tasks.OutOfStock)
        self.assertIn("OutOfStock: attempt 1", error.traceback)
        self.assertIsNotNone(failed.finished_at)
        self.assertEqual(self.signals_of(failed)[1], "FAILED HoldfastBackend OutOfStock")
        self.reach(tasks.end.enqueue("exit"), "FAILED")
        for how in ("retry", "back", "return retry", "return back"):
            self.assertEqual(self.reach(tasks.end.enqueue(how)).return_value, "again")

    def test_retries_in_child_processes(self):
        client().update_queue("patient.default", retry_policy=RetryPolicy(9, 0.01, 0.01))
        self.work("--backend", "patient", "--processes", "--concurrency", "2")
        fail, end = (task.using(backend="patient") for task in (tasks.fail, tasks.end))
        self.assertEqual(self.reach(fail.enqueue(2)).return_value, [3, 2])
        errors = self.reach(fail.enqueue(3), "FAILED").errors
        self.assertEqual([error.exception_class for error in errors], [tasks.OutOfStock] * 3)
        for how in ("bury", "set", "nan", "large"):
            self.assertEqual(self.reach(end.enqueue(how), "FAILED").attempts, 1)
        self.assertIs(self.reach(end.enqueue("crash")).errors[0].exception_class, JobFailed)
        self.assertIn("middleware patient.default", self.worker.log.read_text())

    def test_priorities_and_a_graceful_stop(self):
        own = echo.using(queue_name="own")
        results = [own.using(priority=priority).enqueue() for priority in (-100, 0, 100)]
        elsewhere = echo.enqueue()
        self.work("--queue", " own,", "--concurrency", "1", "--stop-timeout", "120")
        places = [self.reach(one) and self.worker.log.read_text().index(one.id) for one in results]
        self.assertEqual(places, sorted(places, reverse=True))
        gate = self.worker.folder / "gate"
        running = self.reach(tasks.wait_for.using(queue_name="own").enqueue(str(gate)), "RUNNING")
        self.worker.wait_until(lambda: self.signals_of(running))
        self.worker.signal(signal.SIGTERM)
        gate.touch()
        self.assertEqual(self.worker.wait(), 0)
        self.assertEqual((job_of(running).outcome, job_of(elsewhere).state), ("done", "ready"))

    def test_a_queue_with_its_own_slots_does_not_block_the_others(self):
        self.work("--backend=direct", "--concurrency=1", "--queue-concurrency", " own = 2,")
        gate = self.worker.folder / "gate"
        slow = tasks.wait_for.using(backend="direct", queue_name="own")
        running = [self.reach(slow.enqueue(str(gate)), "RUNNING") for _ in range(2)]
        self.worker.wait_until(lambda: all(map(self.signals_of, running)))
        self.reach(echo.using(backend="direct").enqueue())
        gate.touch()
        for result in running:
            self.reach(result)

    def test_a_task_that_gives_up_at_a_deploy_stays_ready(self):
        self.work("--queue", "own", "--stop-timeout", "0.01")
        result = tasks.end.using(queue_name="own").enqueue("give up")
        self.worker.wait_until(lambda: "waiting to be cancelled" in self.worker.log.read_text())
        self.worker.stop()
        job = job_of(result)
        self.assertEqual((job.state, job.failures), ("ready", 0))
        self.assertEqual(self.signals_of(result), ["RUNNING HoldfastBackend NoneType"])
        client().cancel_job(job.id)

    def test_run_after_with_and_without_time_zones(self):
        moment = timezone.now() + timedelta(days=1)
        for use_tz, given in ((True, moment), (False, timezone.make_naive(moment))):
            with override_settings(USE_TZ=use_tz):
                result = echo.get_result(echo.using(run_after=given).enqueue().id)
            self.assertEqual((result.status, result.task.run_after), ("READY", given))
            self.assertAlmostEqual(job_of(result).ready_at, moment, delta=timedelta(minutes=5))
        client().cancel_job(job_of(result).id)
        result.refresh()
        self.assertEqual(result.status, "FAILED")
        self.assertIn("cancelled", result.errors[0].traceback)

    def test_a_dead_database_connection_is_replaced(self):
        self.work("--concurrency", "1")
        for _ in range(3):
            result = self.reach(tasks.async_session.enqueue())
            self.assertEqual(result.return_value[:2], [result.id, "default"])
            self.end_session(result.return_value[2])
            self.end_session(self.reach(tasks.session.enqueue()).return_value)

    def end_session(self, pid):
        with connection.cursor() as cursor:
            cursor.execute("SELECT pg_terminate_backend(%s, 60000)", [pid])

    def test_only_declared_tasks_run(self):
        self.work()
        fields = job_of(echo.enqueue("undeclared call")).data
        names = (("shop.tasks", "say"), ("shop.tasks", "echo.func"), ("shop.tasks.gone", "echo"),
                 ("this", "s"), ("", ""))
        jobs = [({**fields, "module": module, "name": name}, "UnknownTask")
                for module, name in names]
        for data, kind in (*jobs, (b"\xff", "Bury"), ([], "Bury")):
            job_id = client().enqueue("default", data)
            records = self.worker.wait_until(lambda n=job_id: client().get_job(n).failure_records)
            self.assertEqual(records[0].type, kind)
            self.assertRaises(Missing, echo.get_result, f"{job_id}-{fields['token']}")
            client().cancel_job(job_id)
        self.worker.stop()
        self.assertNotRegex(self.worker.log.read_text(), "undeclared call|Zen of Python")
        with self.assertRaisesRegex(framework.exceptions.TaskException, "say is not a task"):
            framework.task(tasks.say).enqueue()


class InputTest(WorkerTest):
    def test_other_ids_and_arguments_are_refused(self):
        number, token = echo.enqueue().id.split("-")
        for wrong in ("", None, number, token, f"{number}-{'0' * 32}", f"{'9' * 15}-{token}"):
            self.assertRaises(Missing, echo.get_result, wrong)
        for value in (float("nan"), {1}, datetime.now()):
            self.assertRaises((TypeError, ValueError), echo.enqueue, value)

    def test_a_task_of_the_main_script_is_refused(self):
        with (mock.patch.object(echo.func, "__module__", "__main__"),
              mock.patch("__main__.echo", echo, create=True)):
            self.assertRaisesRegex(framework.exceptions.TaskException, "__main__", echo.enqueue)

    def test_children_inherit_no_connections(self):
        connection.ensure_connection()
        with (mock.patch.object(caches["default"], "close") as close,
              mock.patch("holdfast_queue.Worker.run", side_effect=close.assert_called)):
            call_command("holdfast_worker", processes=True, verbosity=0)
        self.assertIsNone(connection.connection)

    def test_a_damaged_body_is_read_faithfully_or_refused(self):
        rng, body = random.Random(1), job_of(echo.enqueue(1)).body
        for _ in range(3000):
            at = rng.randrange(len(body))
            inserted = rng.choice([b"", b"null", b"7", b"[" * 5000, rng.randbytes(1)])
            damaged = body[:at] + inserted + body[at + rng.randrange(4):]
            try:
                message = Message.decode(damaged)
            except ValueError:
                continue
            self.assertEqual(vars(message), json.loads(damaged))

    def test_checks_name_the_wrong_setting(self):
        self.assertEqual(checks.run_checks(), [])
        for params, text in (
            (backend(endpoint="127.0.0.1:1"), "use ENDPOINTS"),
            (backend(KEEP_RESULTS="soon"), "KEEP_RESULTS"),
            (backend(KEEP_RESULTS="91d"), "KEEP_RESULTS"),
            (backend(MAX_ATTEMPTS=-1), "MAX_ATTEMPTS"),
            (backend(MODULES="shop.jobs"), "MODULES"),
            (backend(QUEUE_PREFIX="shop:"), "queue name"),
            (backend(OUTBOX_DATABASE="other"), "OUTBOX_DATABASE"),
            ({**backend(), "TOKEN": ""}, "in OPTIONS"),
        ):
            with self.subTest(text), override_settings(TASKS={"wrong": params}):
                (error,) = checks.run_checks()
                self.assertIn(text, error.msg)
        with override_settings(INSTALLED_APPS=["shop"]):
            self.assertEqual(checks.run_checks()[0].id, "holdfast.E001")

    def test_the_command_names_the_wrong_flag(self):
        for flag, text in (("--backend=typo", "typo"), ("--queue=typo", "typo"),
                           ("--timeout=soon", "timeout"), ("--concurrency=0", "concurrency"),
                           ("--queue-concurrency=own", "QUEUE=N"),
                           ("--queue-concurrency=own=0", "1 or more"),
                           ("--queue-concurrency=typo=1", "typo")):
            self.assertRaisesRegex(CommandError, text, call_command, "holdfast_worker", flag)

    def test_threads_share_a_client(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertIs(pool.submit(client).result(), client())
