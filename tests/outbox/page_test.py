"""Runs the commands, the programs and the SQL of docs/transactions.md and its reference page."""

import os
import sys
from unittest import mock

import sqlalchemy
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext

from tests.clients import pages
from tests.harness.no_warnings import STRICT
from tests.harness.process import Process, run
from tests.outbox.case import SCRATCH, Case, node_project, postgres
from tests.outbox.java import run_java


class Page(Case):
    def as_role(self, role):
        return self.env | {"DATABASE_URL": self.url.replace("//test:", f"//{role}:")}

    def run_programs(self, page):
        info, env = self.db.info, self.as_role("app")
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": info.dbname, "USER": "app",
                    "HOST": info.host, "PORT": info.port, "PASSWORD": postgres().password}
        (SCRATCH / "site_settings.py").write_text(f"DATABASES = {dict(default=database)}")
        for program in pages.fenced(page, "python"):
            run(sys.executable, "-c", program,
                env=env | {"DJANGO_SETTINGS_MODULE": "site_settings"})
        (SCRATCH / "SignUp.java").write_text(*pages.fenced(page, "java"))
        run_java(SCRATCH / "SignUp.java", url=env["DATABASE_URL"])
        for language, file, command in [
            ("js", node_project() / "page.mjs", ["node"]),
            ("go", SCRATCH / "page.go", ["tools/go", "-C", "client/go", "run"]),
        ]:
            file.write_text(*pages.fenced(page, language))
            run(*command, file, env=env)

    def test_alembic_leaves_the_outbox_alone(self):
        options = {}
        exec(pages.fenced(pages.section("reference/transactions", "Schema tools"), "python")[0],
             {}, options)
        self.db.execute("CREATE TABLE unused (name text)")
        with sqlalchemy.create_engine(self.url, poolclass=sqlalchemy.NullPool).connect() as db:
            context = MigrationContext.configure(db, opts=options)
            changes = compare_metadata(context, sqlalchemy.MetaData())
        self.assertEqual([(kind, of.name) for kind, of in changes], [("remove_table", "unused")])

    @mock.patch.dict(os.environ, STRICT)
    def test_page(self):
        page = pages.section("transactions") + pages.section("reference/transactions")
        _, migrate, relay = pages.fenced(page, "sh")[0].splitlines()
        self.use_database(postgres().create_database())
        installed = {"PATH": f"{SCRATCH}:{os.environ['PATH']}"}
        run("bash", "-c", migrate, env=self.env | installed)
        for role in ("app", "relay"):
            self.db.execute(f"CREATE USER {role} PASSWORD '{postgres().password}'")
        self.db.execute("CREATE TABLE users (name text); GRANT INSERT ON users TO app")
        for statements in pages.fenced(page, "sql"):
            self.db.execute(statements)
        self.run_programs(page)
        self.last_relay = self.enterContext(
            Process(["bash", "-c", f"exec {relay}"], env=self.as_role("relay") | installed))
        self.drain()
        self.last_relay.stop()
        self.assertEqual(self.data("mail"), [{"to": "anna"}] * 7)
        self.assertEqual(self.column("SELECT name FROM users"), ["anna"] * 4)
        self.assertNotIn("WARN", self.last_relay.log_tail())
