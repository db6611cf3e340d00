"""Enqueues in SQLAlchemy's sessions: sessions_test.py HOLDFAST

DATABASE_URL and ASYNC_DATABASE_URL replace SQLite with an empty PostgreSQL database.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import os
import threading
from typing import Any
from unittest import mock

import sqlalchemy
from node_case import PATIENCE_S, NodeTest, main
from sqlalchemy import Column, ForeignKey, Integer, event, orm, text
from sqlalchemy.exc import DBAPIError, IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, create_async_engine

from holdfast_queue import AsyncClient

Base: Any = orm.declarative_base()


class User(Base):
    __tablename__ = "users"
    id = Column(Integer, primary_key=True)
    boss = Column(ForeignKey("users.id", deferrable=True, initially="DEFERRED"))


def fail(*_: Any) -> None:
    raise ZeroDivisionError


class SessionCase(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        url = os.environ.get("DATABASE_URL", f"sqlite:///{self.folder}/db")
        self.engine = sqlalchemy.create_engine(url)
        self.addCleanup(self.engine.dispose)
        if self.engine.name == "sqlite":
            event.listen(self.engine, "connect", lambda db, _: db.execute("PRAGMA foreign_keys=1"))
        Base.metadata.drop_all(self.engine)
        Base.metadata.create_all(self.engine)
        self.maker = orm.sessionmaker(self.engine)
        self.session = self.maker()
        self.addCleanup(self.session.close)

    def add(self, data: Any, session: Any = None) -> int:
        return self.hf.enqueue(self.queue, data, session=session or self.session)

    def expect_jobs(self, ready: list[Any], pending: int = 0) -> None:
        self.assertEqual([job.data for job in self.hf.list_jobs(self.queue, "ready")], ready)
        self.assertEqual(self.hf.get_queue(self.queue).counts.pending, pending)

    def expect_doubt(self) -> None:
        """The job is left to its timeout."""
        self.expect_jobs([], pending=1)
        self.assertFalse(self.hf._pending._open)


class SessionTest(SessionCase):
    def test_each_transaction_decides_only_its_own_jobs(self) -> None:
        job_id = self.add("first")  # before the session has begun
        self.session.add(User(id=1))
        self.session.flush()
        self.expect_jobs([], pending=1)
        self.session.commit()
        self.assertEqual(self.hf.get_job(job_id).state, "ready")
        self.add("undone")
        self.session.rollback()
        self.session.commit()
        with self.session.begin():
            self.add("second")
            self.add("third")
        self.expect_jobs(["first", "second", "third"])

    def test_closing_without_a_commit_cancels_and_says_so(self) -> None:
        with self.assertLogs("holdfast_queue") as logs, self.maker() as session:
            self.add(1, session)
        self.assertIn("closed without a commit", logs.output[0])
        self.expect_jobs([])

    def test_a_commit_that_bypasses_the_session_keeps_its_job(self) -> None:
        for number, commit in enumerate(
            (lambda one: one.execute(text("COMMIT")), lambda one: one.get_transaction().commit())
        ):
            with self.assertLogs("holdfast_queue"), self.maker() as session:
                session.add(User(id=number))
                session.flush()
                self.add(number, session)
                commit(session.connection())
        self.assertEqual(self.session.query(User).count(), 2)
        self.expect_jobs([], pending=2)

    def test_another_connections_autocommit_releases_nothing(self) -> None:
        self.add("first")
        self.session.rollback()
        self.add("undone")
        with self.engine.connect() as other:
            other.execution_options(isolation_level="AUTOCOMMIT").execute(text("SELECT 1"))
        self.session.rollback()
        self.expect_jobs([])

    def test_a_job_shares_the_fate_of_a_first_savepoint(self) -> None:
        self.add("first")
        self.session.rollback()
        with self.session.begin_nested():
            self.session.add(User(id=1))
            self.add(1)
        self.session.rollback()
        self.expect_jobs([user.id for user in self.session.query(User)])

    def test_a_change_under_autocommit_keeps_its_job(self) -> None:
        engine = self.engine.execution_options(isolation_level="AUTOCOMMIT")
        for number, (bind, end) in enumerate(
            [(engine, "close"), (engine, "rollback"), (self.engine, "close")]
        ):
            with orm.Session(bind) as session:
                session.add(User(id=number))
                session.flush()
                self.add(number, session)
                getattr(session, end)()
        self.assertEqual(self.session.query(User).count(), 2)
        self.expect_jobs([0, 1])

    def test_savepoints(self) -> None:
        """after_commit and after_rollback also run for savepoints: flask-sqlalchemy issue 645."""
        self.session.add(User(id=1))
        self.add("outer")
        with self.session.begin_nested():
            self.add("kept")
        self.expect_jobs([], pending=2)
        undone = self.session.begin_nested()
        with self.session.begin_nested():
            self.add("released into the undone one")
        self.session.begin_nested()
        self.add("still open")
        undone.rollback()
        with self.assertRaises(IntegrityError), self.session.begin_nested():
            self.add("duplicate")
            self.session.add(User(id=1))
        self.expect_jobs([], pending=2)
        self.session.begin_nested()
        self.add("open at the commit")
        self.session.get_transaction().commit()
        self.expect_jobs(["outer", "kept", "open at the commit"])

    def test_a_rollback_cancels_the_jobs_of_released_savepoints(self) -> None:
        with self.session.begin_nested():
            self.add(1)
        self.session.rollback()
        self.expect_jobs([])

    def test_a_rejected_flush_or_commit_cancels(self) -> None:
        for users in ([User(id=1), User(id=1)], [User(id=1, boss=2)]):
            for end in (self.session.rollback, self.session.close):
                self.add(1)
                self.session.add_all(users)
                self.assertRaises(IntegrityError, self.session.commit)
                self.assertRaisesRegex(RuntimeError, "ended or failed", self.add, 2)
                end()
                self.expect_jobs([])

    def test_a_commit_whose_response_is_lost_keeps_its_job(self) -> None:
        def commit(connection: Any) -> None:
            connection.commit()
            raise self.engine.dialect.dbapi.OperationalError("the connection is lost")

        contextvars.copy_context().run(self.add, 1)  # as in a `def` route of FastAPI
        self.session.add(User(id=1))
        lost = {"do_commit": commit, "is_disconnect": lambda *_: True}
        with mock.patch.multiple(self.engine.dialect, **lost):
            self.assertRaises(DBAPIError, self.session.commit)
        self.session.rollback()
        self.assertEqual(self.session.query(User).count(), 1)
        self.expect_doubt()

    def test_a_listener_that_fails_after_the_commit_loses_no_job(self) -> None:
        event.listen(self.maker, "after_commit", fail)
        with self.assertRaises(ZeroDivisionError), self.maker() as session:
            session.add(User(id=1))
            self.add(1, session)
            session.commit()
        self.expect_doubt()

    def test_a_listener_that_prevents_the_commit_cancels(self) -> None:
        event.listen(self.session, "before_commit", fail)
        with self.assertRaises(ZeroDivisionError), self.session.begin():
            self.add(1)
        self.session.close()
        self.expect_jobs([])

    def test_listeners_can_enqueue_until_the_commit(self) -> None:
        """A flush has its own transaction, without after_commit: SQLAlchemy issue 4834."""
        for name in ("before_commit", "after_flush"):
            event.listen(self.maker, name, lambda session, *_, name=name: self.add(name, session))
        with self.maker.begin() as session:
            session.add(User(id=1))
        self.expect_jobs(["before_commit", "after_flush"])

    def test_another_sessions_commit_decides_nothing(self) -> None:
        self.add("undone")
        with self.maker.begin() as other:
            other.add(User(id=1))
            self.add("kept", other)
        self.session.rollback()
        self.expect_jobs(["kept"])

    def test_a_scoped_session_belongs_to_its_thread(self) -> None:
        scoped = orm.scoped_session(self.maker)
        self.add("undone", scoped)
        thread = threading.Thread(target=lambda: (self.add("kept", scoped), scoped.commit()))
        thread.start()
        thread.join(PATIENCE_S)
        self.expect_jobs(["kept"], pending=1)
        scoped.remove()
        self.expect_jobs(["kept"])

    def test_a_connection_that_commits_after_its_session_loses_no_job(self) -> None:
        with self.engine.begin() as connection, orm.Session(connection) as session:
            session.execute(text("INSERT INTO users (id) VALUES (1)"))
            self.add(1, session)
        self.expect_doubt()

    def test_a_commit_after_a_failed_statement_has_its_job_only_with_its_rows(self) -> None:
        self.session.add(User(id=1))
        self.session.flush()
        self.add(1)
        self.assertRaises(DBAPIError, self.session.execute, text("SELECT missing"))
        self.session.commit()
        self.expect_jobs([user.id for user in self.session.query(User)])

    def test_only_sessions_are_accepted(self) -> None:
        for wrong in (self.maker, self.engine):
            self.assertRaisesRegex(TypeError, "session must be a Session", self.add, 1, wrong)


class AsyncSessionTest(SessionCase):
    def run_with_session(self, use: Any) -> None:
        async def run() -> None:
            url = os.environ.get("ASYNC_DATABASE_URL", f"sqlite+aiosqlite:///{self.folder}/db")
            engine = create_async_engine(url)
            scoped = async_scoped_session(lambda: AsyncSession(engine), asyncio.current_task)
            try:
                await use(AsyncClient(self.hf), scoped)
            finally:
                await scoped.remove()
                await engine.dispose()

        asyncio.run(run())

    def test_commits_savepoints_rollbacks_and_closing(self) -> None:
        async def use(hf: AsyncClient, scoped: Any) -> None:
            session = scoped()
            async with session.begin():
                session.add(User(id=1))
                await asyncio.gather(hf.enqueue(self.queue, "kept", session=scoped))
                with contextlib.suppress(ZeroDivisionError):
                    async with session.begin_nested():
                        fail(await hf.enqueue(self.queue, "undone", session=session))
                self.expect_jobs([], pending=1)
            self.expect_jobs(["kept"])
            for end in (session.rollback, session.close):
                await hf.enqueue(self.queue, "undone", session=session)
                await end()
                self.expect_jobs(["kept"])

        self.run_with_session(use)

    def test_an_enqueue_in_flight_follows_its_own_transaction(self) -> None:
        async def use(hf: AsyncClient, session: Any) -> None:
            undone = hf.enqueue(self.queue, "undone", session=session)
            await session.rollback()
            kept = hf.enqueue(self.queue, "kept", session=session)
            await session.commit()
            await asyncio.gather(undone, kept)

        self.run_with_session(use)
        self.expect_jobs(["kept"])

    def test_a_slow_release_blocks_no_loop_and_outlasts_its_cancelled_task(self) -> None:
        async def use(hf: AsyncClient, scoped: Any) -> None:
            def slow(*arguments: Any) -> Any:
                loop.call_soon_threadsafe(commit.cancel)
                self.assertTrue(was_cancelled.wait(PATIENCE_S))
                return settle(*arguments)

            loop, was_cancelled = asyncio.get_running_loop(), threading.Event()
            settle = self.hf._pending.settle
            await hf.enqueue(self.queue, 1, session=scoped)
            with mock.patch.object(self.hf._pending, "settle", slow):
                commit = asyncio.create_task(scoped().commit())
                await asyncio.wait([commit])
                was_cancelled.set()

        self.run_with_session(use)
        self.expect_jobs([1])


if __name__ == "__main__":
    main()
