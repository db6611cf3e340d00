"""`manage.py migrate` creates or adopts the outbox tables, and never drops a row."""

from holdfast_queue.django._outbox_table import schema_of
from project_case import INSERT, ProjectTest

TABLES = ["public.holdfast_outbox", "public.holdfast_outbox_claims"]
QUEUES = "SELECT queue FROM holdfast_outbox"


class MigrateTest(ProjectTest):
    def add_migration(self, *operations):
        self.configure(more="INSTALLED_APPS += ['aaa']")  # It migrates before holdfast.
        self.write("aaa/migrations/__init__.py", "")
        self.write("aaa/migrations/0001_initial.py",
                   "from django.db.migrations import *\n"
                   "from holdfast_queue.django import create_outbox\n"
                   f"class Migration(Migration):\n    operations = [{', '.join(operations)}]\n")

    def test_the_sql_equals_the_relays(self):
        for table in ("holdfast_outbox", "jobs", "user.order", "app.holdfast_outbox"):
            self.assertEqual(schema_of(table), self.run_relay("schema", "--table", table))

    def test_the_option_can_come_after_the_first_migrate_and_rows_survive(self):
        self.configure(OUTBOX_DATABASE=None)
        self.manage("migrate")
        self.assertEqual(self.tables(), [])
        self.configure()
        self.assertIn("Created the outbox table holdfast_outbox\n", self.manage("migrate"))
        self.sql(INSERT)
        self.run_relay("migrate")
        for command in ("migrate holdfast zero", "migrate", "flush --noinput"):
            self.assertNotIn("Created", self.manage(*command.split()))
            self.assertEqual(self.sql(QUEUES), ["kept"])

    def test_a_role_without_privileges_adopts_the_relays_tables(self):
        role = self.create_role()
        self.sql(f"GRANT CREATE ON SCHEMA public TO {role}; CREATE SCHEMA closed")
        for table in ("closed.jobs", "holdfast_outbox"):
            self.configure({"default": self.database(USER=role)}, OUTBOX_TABLE=table)
            self.assertRegex(self.manage("migrate", code=1),
                             f"permission denied.*holdfast-relay migrate --table {table}")
            self.run_relay("migrate", "--table", table)
            self.manage("migrate")
            self.sql(f"REVOKE CREATE ON SCHEMA public FROM {role}")

    def test_only_the_outbox_database_gets_the_table_and_routers_decide(self):
        other = self.postgres.create_database()
        databases = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
                     "jobs": self.database(), "other": self.database(other),
                     "owner": self.database(USER="test", CONN_MAX_AGE=1)}
        options = {"OUTBOX_DATABASE": "jobs", "OUTBOX_TABLE": " user.jobs"}
        self.configure(databases, "class Router:\n    def allow_migrate(*_, **__): return False\n"
                       "DATABASE_ROUTERS = [Router()]", **options)
        self.assertIn("a router keeps", self.manage("migrate", "--database=jobs"))
        self.configure(databases, **options)
        self.manage("migrate")
        self.manage("migrate", "--database=other")
        self.assertEqual((self.tables(), self.tables(other)), ([], []))
        self.manage("migrate", "--database=owner")
        self.assertEqual(self.tables(), ["user.jobs", "user.jobs_claims"])

    def test_another_table_with_the_name_is_not_adopted(self):
        self.sql("CREATE TABLE jobs (title text)")
        self.configure(OUTBOX_TABLE="jobs")
        self.assertIn("only one of jobs and jobs_claims", self.manage("migrate", code=1))

    def test_a_projects_own_migration_can_create_and_drop_the_tables(self):
        drop = f"DROP TABLE {', '.join(TABLES)} CASCADE; DROP FUNCTION holdfast_outbox_notify"
        self.add_migration(f"RunSQL({self.run_relay('schema')!r}, {drop!r})")
        for arguments, tables in ((["holdfast"], []), ([], TABLES), (["aaa", "zero"], []),
                                  ([], TABLES)):
            self.manage("migrate", *arguments)
            self.assertEqual(self.tables(), tables)

    def test_a_migration_can_ask_for_the_tables_early(self):
        self.add_migration("RunPython(create_outbox, RunPython.noop)", f"RunSQL({INSERT!r})")
        self.manage("migrate")
        self.assertEqual(self.sql(QUEUES), ["kept"])
