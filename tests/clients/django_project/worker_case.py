"""Runs the real management command and the real relay for a test."""

import atexit
import functools
import os
import pathlib
import sys
import unittest

from django.core.management import call_command
from django.db import connection

from tests.harness.process import Process, temporary_folder
from tools.packaging import elf, layout, relay


def start_worker(*flags: str) -> Process:
    command = [sys.executable, "-m", "django", "holdfast_worker", *flags]
    return Process(command, cwd=pathlib.Path(__file__).parent)


@functools.cache
def relay_program() -> pathlib.Path:
    folder = temporary_folder()
    atexit.register(folder.cleanup)
    return relay.build(layout.ROOT, elf.HOST, pathlib.Path(folder.name))


@functools.cache
def create_tables() -> None:
    call_command("migrate", verbosity=0)


def start_relay() -> Process:
    create_tables()
    return Process([relay_program(), "run", "--database", os.environ["DATABASE_URL"]])


def outbox_rows() -> int:
    with connection.cursor() as cursor:
        cursor.execute("SELECT count(*) FROM holdfast_outbox")
        return cursor.fetchone()[0]


class WorkerTest(unittest.TestCase):
    def work(self, *flags):
        self.worker = self.enterContext(start_worker(*flags))
        self.addCleanup(self.worker.stop)

    def reach(self, result, status="SUCCESSFUL"):
        self.worker.wait_until(
            lambda: result.refresh() or result.is_finished or result.status == status)
        self.assertEqual(result.status, status, result.errors)
        return result

    def signals_of(self, result):
        lines = self.worker.log.read_text().splitlines()
        return [line.partition(" ")[2] for line in lines if line.startswith(result.id)]
