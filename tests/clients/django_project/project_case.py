"""Writes a project with its own settings and database, and runs its management commands."""

import contextlib
import os
import pathlib
import sys
import unittest
import uuid

import psycopg
from worker_case import relay_program

from tests.harness.process import Process, run, temporary_folder
from tests.outbox.postgres import Postgres

INSERT = "INSERT INTO holdfast_outbox (queue, body) VALUES ('kept', '1')"


class ProjectTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(contextlib.closing(Postgres(unix_socket=True)))

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.url = self.postgres.create_database()
        self.env = {"PYTHONPATH": str(self.folder), "PYTHONDONTWRITEBYTECODE": "1",
                    "DJANGO_SETTINGS_MODULE": "own_settings", "PATH": str(relay_program().parent)}

    def sql(self, text, url=None):
        """Returns the first column."""
        with psycopg.connect(url or self.url, autocommit=True) as connection:
            cursor = connection.execute(text)
            return [row[0] for row in cursor] if cursor.description else None

    def tables(self, url=None):
        return self.sql("SELECT schemaname || '.' || tablename FROM pg_tables WHERE schemaname "
                        "!~ '^(pg_|information)' AND tablename ~ 'outbox|jobs' ORDER BY 1", url)

    def database(self, url=None, **changes):
        parts = psycopg.conninfo.conninfo_to_dict(url or self.url)
        parts["name"] = parts.pop("dbname")
        return {"ENGINE": "django.db.backends.postgresql",
                **{key.upper(): value for key, value in parts.items()}, **changes}

    def create_role(self):
        name = "role_" + uuid.uuid4().hex
        self.sql(f"CREATE USER {name} PASSWORD '{self.postgres.password}'")
        return name

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def configure(self, databases=None, more="", **options):
        options = {"ENDPOINTS": os.environ["HOLDFAST_ENDPOINT"], "OUTBOX_DATABASE": "default",
                   **options}
        backend = {"BACKEND": "holdfast_queue.django.HoldfastBackend", "OPTIONS": options}
        self.write("own_settings.py", "INSTALLED_APPS = ['holdfast_queue.django']\n"
                   f"DATABASES = {databases or {'default': self.database()}}\n"
                   f"TASKS = {({'default': backend})}\n{more}\n")

    def manage(self, *arguments, code=0):
        """Returns both outputs."""
        done = run(sys.executable, "-m", "django", *arguments, env=self.env, codes=[code])
        return done.stdout + done.stderr

    def start(self, *arguments):
        command = [sys.executable, "-m", "django", *arguments]
        return self.enterContext(Process(command, env=self.env))

    def run_relay(self, *arguments):
        return run(relay_program(), *arguments, env={"DATABASE_URL": self.url}).stdout
