"""No state passes from one task to the next on the same thread or in the same child process."""

import sqlite3
import unittest
from types import SimpleNamespace

from django.db.transaction import TransactionManagementError
from holdfast_queue.django import _isolation
from shop import state
from worker_case import WorkerTest

DEFAULTS = {"queries": 0, "language": "en-us", "zone": "Asia/Tokyo", "urlconf": None,
            "prefix": "/shop/", "autocommit": True, "transaction": None}
INSERT, COUNT = "INSERT INTO notes VALUES (1)", "SELECT count(*) FROM notes"


class MongoClient:
    """Like PyMongo's, it takes each attribute for the name of a database or a collection."""

    def __getattr__(self, name: str) -> "MongoClient":
        return self

    def __bool__(self) -> bool:
        raise NotImplementedError


class DriverTest(unittest.TestCase):
    def test_a_driver_with_every_attribute_is_in_no_transaction(self) -> None:
        connection = SimpleNamespace(connection=MongoClient(), vendor="mongodb", autocommit=True,
                                     in_atomic_block=False, settings_dict={"AUTOCOMMIT": True})
        self.assertFalse(_isolation.is_in_manual_transaction(connection))
        self.assertFalse(_isolation._is_in_transaction(connection))

    def test_a_closed_driver_is_in_no_transaction(self) -> None:
        (driver := sqlite3.connect(":memory:")).close()
        connection = SimpleNamespace(connection=driver, vendor="sqlite", autocommit=True,
                                     Database=sqlite3, settings_dict={"AUTOCOMMIT": True})
        self.assertFalse(_isolation._is_in_transaction(connection))
        self.assertIsNone(connection.connection)


class IsolationTest(WorkerTest):
    def check(self, alias: str, *flags: str) -> None:
        self.work("--backend", alias, "--concurrency=1", *flags)
        for leave, look in ((state.leave, state.look_async), (state.leave_async, state.look)):
            for how in ("atomic", "autocommit", "raw"):
                left = leave.using(backend=alias).enqueue(how)
                (error,) = self.reach(left, "FAILED").errors
                self.assertIs(error.exception_class, TransactionManagementError)
                seen = self.reach(look.using(backend=alias).enqueue()).return_value
                self.assertEqual(seen, DEFAULTS, (leave.name, how))

    def test_threads(self) -> None:
        self.check("default")

    def test_child_processes(self) -> None:
        self.check("default", "--processes")
        self.assertTrue(self.reach(state.has_used_cache.enqueue()).return_value)

    def test_async_middleware(self) -> None:
        self.check("async")

    def test_only_uncommitted_changes_fail_a_task(self) -> None:
        self.work("--concurrency=1")
        for database in ("default", "lite", "manual"):
            off = [] if database == "manual" else ["off"]  # Its settings turn autocommit off.
            state.commit(database, "CREATE TABLE notes (n int)")
            for steps, status in (
                ([*off, INSERT], "FAILED"),
                (["BEGIN", INSERT], "FAILED"),
                (["BEGIN", "CREATE TABLE lost (n int)"], "FAILED"),
                (["BEGIN", COUNT], "SUCCESSFUL"),
                ([*off, INSERT, "ROLLBACK"], "SUCCESSFUL"),
                ([*off, INSERT, "COMMIT", COUNT], "SUCCESSFUL"),
            ):
                with self.subTest(database=database, steps=steps):
                    self.reach(state.execute.enqueue(database, steps), status)
            self.assertEqual(state.commit(database, COUNT), 1)
            state.commit(database, "DROP TABLE notes")

    def test_middleware_can_commit_a_transaction_that_it_has_begun(self) -> None:
        self.work("--backend", "committing")
        number = self.reach(state.write.using(backend="committing").enqueue()).return_value
        self.assertEqual(state.ask(f"SELECT txid_status({number})"), "committed")

    def test_a_task_keeps_what_its_middleware_has_set(self) -> None:
        self.work("--backend", "wrapped")
        seen = self.reach(state.look.using(backend="wrapped").enqueue()).return_value
        self.assertEqual(seen, {**DEFAULTS, "language": "fr", "autocommit": False})
