"""Stops, timeouts, connection pools and the log of a failure, with a real worker."""

import os
import signal
import sys
import uuid

from project_case import ProjectTest
from shop.tasks import echo, framework

from tests.harness.process import Process

TASKS = f"""
import subprocess, threading, time
from django.db import connection, transaction
from {framework.__name__} import signals, task
from holdfast_queue.django import current_job

def say(text):
    print(f"<{{text}}>", flush=True)

def report(task_result, **_):
    say(task_result.status)
signals.task_finished.connect(report)

@task(queue_name="mail")
def mail(): pass

@task
@transaction.atomic
def import_rows():
    for _ in range(10_000):
        mail.enqueue()
        say("importing")
        time.sleep(0.01)

@task
def convert():
    program = subprocess.Popen(["sleep", "600"])
    say("converting")
    assert program.wait() == 0

@task
def overrun(how):
    current_job().cancelled.wait()
    if how == "hang":
        time.sleep(600)
    assert how == "return"

@task
def look_up():
    return {{}}["id"]

together = threading.Barrier(10)

@task
def query():
    connection.cursor().execute("SELECT 1")
    together.wait()
"""
# Its exit handler runs after the backend's, and lets the open transaction go on.
LATE_COMMIT = """
import atexit, threading
opened, resumed = threading.Event(), threading.Event()
atexit.register(lambda: (resumed.set(), thread.join()))
import django
django.setup()
from django.db import connection, transaction
from jobs import mail

def pause():
    opened.set()
    resumed.wait()

@transaction.atomic
def transact():
    connection.cursor().execute("CREATE TABLE late_jobs ()")
    mail.enqueue()
    {}

def in_commit():
    connection.connection.commit = lambda commit=connection.connection.commit: (pause(), commit())

thread = threading.Thread(target=transact, daemon=True)
thread.start()
opened.wait()
"""
SENTRY = """
import sentry_sdk
class Printer(sentry_sdk.transport.Transport):
    def capture_envelope(self, envelope):
        if event := envelope.get_event():
            print("<event", event["exception"]["values"][-1]["type"], event["tags"], flush=True)
sentry_sdk.init("http://key@127.0.0.1/1", transport=Printer)
"""


class StopTest(ProjectTest):
    def setUp(self) -> None:
        super().setUp()
        self.prefix = uuid.uuid4().hex + "."
        self.hf = echo.get_backend().client
        self.write("jobs.py", TASKS)
        self.env["PATH"] = os.environ["PATH"]
        self.set_up()

    def set_up(self, more: str = "", **database: object) -> None:
        self.configure({"default": self.database(**database)},
                       f"TASKS['default']['QUEUES'] = ['default', 'mail']\n{more}",
                       OUTBOX_DATABASE="", QUEUE_PREFIX=self.prefix, MODULES=["jobs"])

    def work(self, calls: str, *flags: str) -> Process:
        command = [sys.executable, "-m", "django", "holdfast_worker", "--queue=default", *flags]
        worker = self.enterContext(Process(command, env=self.env, start_new_session=True))
        self.manage("shell", "-c", f"from jobs import *\n{calls}")
        return worker

    def await_log(self, worker: Process, text: str, count: int = 1) -> None:
        worker.wait_until(lambda: worker.log.read_text().count(text) >= count, text)

    def left(self, queue: str) -> dict[str, int]:
        counts = self.hf.get_queue(self.prefix + queue).counts
        states = ("ready", "delayed", "reserved", "buried")
        return {state: count for state in states if (count := getattr(counts, state))}

    def run_script(self, last_line: str) -> str:
        with Process([sys.executable, "-c", LATE_COMMIT.format(last_line)], env=self.env) as script:
            self.assertEqual(script.wait(), 0)
            return script.log_tail()

    def test_a_stop_cancels_the_tasks_of_the_transaction_that_it_ends(self) -> None:
        for flags in ((), ("--processes",)):
            worker = self.work("import_rows.enqueue()", "--stop-timeout=0.01", *flags)
            self.await_log(worker, "<importing>")
            worker.stop()
            self.assertEqual(self.left("mail"), {}, worker.log_tail())

    def test_ctrl_c_says_what_it_waits_for_and_a_second_stops_at_once(self) -> None:
        worker = self.work("import_rows.enqueue()", "--stop-timeout=1h")
        self.await_log(worker, "<importing>")
        os.kill(worker.pid, signal.SIGINT)
        self.await_log(worker, "Waiting for the running tasks")
        os.kill(worker.pid, signal.SIGINT)
        self.assertEqual((worker.wait(), self.left("mail")), (130, {}), worker.log_tail())
        self.assertNotIn("Traceback", worker.log.read_text())

    def test_a_transaction_cannot_commit_after_the_exit_has_cancelled_its_task(self) -> None:
        for ending in ("pause()", "pause(); connection.cursor().execute('COMMIT')"):
            self.assertIn("cannot commit: the process is exiting", self.run_script(ending))
            self.assertEqual((self.tables(), self.left("mail")), ([], {}))

    def test_a_commit_that_has_begun_keeps_its_task_at_the_exit(self) -> None:
        self.run_script("in_commit()")
        self.assertEqual((self.tables(), self.left("mail")), (["public.late_jobs"], {"ready": 1}))

    def test_a_task_whose_program_dies_of_the_stop_goes_back(self) -> None:
        worker = self.work("convert.enqueue()")
        self.await_log(worker, "<converting>")
        os.killpg(worker.pid, signal.SIGTERM)
        self.assertEqual((worker.wait(), self.left("default")), (0, {"ready": 1}))
        self.assertNotIn("<FAILED>", worker.log.read_text())

    def test_a_timeout_uses_up_the_only_attempt(self) -> None:
        for buried, flags, ways in ((2, (), ["return", "raise"]), (3, ("--processes",), ["hang"])):
            worker = self.work(f"for how in {ways}: overrun.enqueue(how)", "--timeout=0.2", *flags)
            self.await_log(worker, "<FAILED>", len(ways))
            worker.stop()
            self.assertEqual(self.left("default"), {"buried": buried})
            self.assertRegex(worker.log_tail(), r"task jobs.overrun \(.*\) failed: JobTimeout")

    def test_a_failure_reaches_the_log_and_sentry_once(self) -> None:
        self.set_up(SENTRY)
        for flags in ((), ("--processes",)):
            worker = self.work("look_up.enqueue()", *flags)
            self.await_log(worker, "buried")
            worker.stop()
            log = worker.log.read_text()
            self.assertRegex(log, r"task jobs.look_up \(.*\) failed: KeyError: 'id'\nTraceback")
            self.assertEqual(log.count("<event"), 1, log)
            self.assertRegex(log, "<event KeyError .*jobs.look_up")

    def test_the_default_pool_serves_all_slots(self) -> None:
        self.set_up(OPTIONS={"pool": True})
        self.await_log(self.work("for _ in range(10): query.enqueue()"), "<SUCCESSFUL>", 10)

    def test_a_chosen_pool_that_is_too_small_is_named_at_the_start(self) -> None:
        self.set_up(OPTIONS={"pool": {"min_size": 2, "max_size": 9}})
        self.await_log(self.work(""), "has 9 connections, but the worker runs 10 tasks")
