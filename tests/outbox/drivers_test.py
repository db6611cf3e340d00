"""Each driver writes the same jobs twice: it rolls back once, and commits once.

The relay must then send what a direct enqueue sends. The three writers have the same jobs.
"""

import asyncio
import contextlib
import os
import shutil

import asyncpg
import django.conf
import django.db
import psycopg
import psycopg2
import sqlalchemy
import sqlalchemy.orm
from django.db.transaction import atomic
from holdfast_queue import Item, TypedJson
from holdfast_queue.outbox import AsyncOutbox, Outbox
from opentelemetry import trace
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from tests.clients import ability_table
from tests.harness.process import run
from tests.outbox.case import node_project, postgres
from tests.outbox.gate import GateCase
from tests.outbox.java import run_java

ODD = "'; -- %s :rows $1 {} \\ \" é😀"
FIRST = Item(ODD, priority=0, delay="1h", lease=1.5, ttl="2h", attributes={ODD: ODD, "empty": ""},
             group=ODD, dedup_key=ODD, dedup_window="3h", keep_finished="4h")
OTHERS = [
    Item(b"\0\xff", priority=2**32 - 1, run_at="2020-02-03T04:05:06.5Z", dedup_key="key",
         dedup_scope="waiting", on_repeat="replace", max_delay="5h"),
    b"",
]


class Drivers(GateCase):
    def write(self, connection):
        Outbox().enqueue(connection, self.queue, FIRST)
        Outbox().enqueue_many(connection, self.queue, OTHERS)

    def write_twice(self, connection):
        for end in (connection.rollback, connection.commit):
            self.write(connection)
            end()

    async def write_async(self, connection, transaction, end):
        with self.assertRaisesRegex(TypeError, "AsyncOutbox"):
            self.write(connection)
        await AsyncOutbox().enqueue(connection, self.queue, FIRST)
        await AsyncOutbox().enqueue_many(connection, self.queue, OTHERS)
        await getattr(transaction, end)()

    def check(self, times=1, language="python"):
        # With no time gone by, delays arrive unchanged.
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() + interval '1d'")
        _, gate, request = self.hold_call()
        direct = self.hf._specs([FIRST, *OTHERS], {})
        direct[1].ClearField("delay")  # only for servers without run_at
        self.assertEqual(list(request.jobs), direct * times)
        gate.open()
        self.drain()
        self.assertEqual((self.data(state="delayed"), self.refusals()), ([ODD], []))
        ability_table.compare(language, {ability_table.TRANSACTION: "yes"})

    def test_every_field_of_a_job_is_covered(self):
        specs = self.hf._specs([FIRST, *OTHERS], {})
        covered = {field.name for spec in specs for field, _ in spec.ListFields()}
        self.assertEqual(set(specs[0].DESCRIPTOR.fields_by_name) - covered,
                         {"buried", "typed_attributes", "envelope"})

    def test_psycopg_and_psycopg2(self):
        for driver in (psycopg, psycopg2):
            with contextlib.closing(driver.connect(self.url)) as connection:
                self.write_twice(connection)
                cursor = connection.cursor()
                cursor.execute("SELECT 7")
                self.write(cursor)
                self.assertEqual(cursor.fetchone(), (7,))
                connection.commit()
        self.check(4)

    def test_sqlalchemy(self):
        for driver in ("psycopg", "psycopg2"):
            engine = sqlalchemy.create_engine(self.url.replace(":", f"+{driver}:", 1))
            self.addCleanup(engine.dispose)
            self.assertRaisesRegex(TypeError, "connection or session", self.write, engine)
            scoped = sqlalchemy.orm.scoped_session(sqlalchemy.orm.sessionmaker(engine))
            for connection in (engine.connect(), sqlalchemy.orm.Session(engine), scoped):
                self.write_twice(connection)
                connection.close()
        self.check(6)

    def test_async_sqlalchemy_and_psycopg(self):
        async def write():
            connections = [await psycopg.AsyncConnection.connect(self.url)]
            for driver in ("psycopg", "asyncpg"):
                engine = create_async_engine(self.url.replace(":", f"+{driver}:", 1),
                                             poolclass=sqlalchemy.NullPool)
                connections += [await engine.connect(), AsyncSession(engine)]
            for connection in connections:
                for end in ("rollback", "commit"):
                    await self.write_async(connection, connection, end)
                await connection.close()

        asyncio.run(write())
        self.check(5)

    def test_asyncpg(self):
        async def write():
            async with asyncpg.create_pool(self.url, min_size=1) as pool:
                for wrong in (pool, self.db):
                    with self.assertRaisesRegex(TypeError, "connection or session"):
                        await AsyncOutbox().enqueue(wrong, self.queue, 1)
                async with pool.acquire() as connection:
                    for end in ("rollback", "commit"):
                        transaction = connection.transaction()
                        await transaction.start()
                        await self.write_async(connection, transaction, end)

        asyncio.run(write())
        self.check()

    def test_django(self):
        info = self.db.info
        django.conf.settings.configure(DATABASES={
            "default": {"ENGINE": "django.db.backends.postgresql", "NAME": info.dbname,
                        "HOST": info.host, "PORT": info.port, "USER": info.user,
                        "PASSWORD": postgres().password},
            "other": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
        django.setup()
        self.addCleanup(django.db.connections.close_all)
        with atomic():
            self.write(django.db.connection)
            with contextlib.suppress(KeyError), atomic():
                self.write(django.db.connections["default"])
                raise KeyError
        self.assertRaisesRegex(ValueError, "sqlite", self.write, django.db.connections["other"])
        self.check()

    def test_node(self):
        writer = shutil.copy("tests/outbox/writer.mjs", node_project())
        run("node", writer, self.queue, ODD, env=self.env)
        self.check(language="node")

    def test_go(self):
        run("tools/go", "-C", "client/go", "run", os.path.abspath("tests/outbox/writer.go"),
            self.queue, ODD, env=self.env)
        self.check(2, language="go")

    def test_java(self):
        run_java("tests/outbox/Writer.java", self.queue, ODD, url=self.url)
        self.check(language="java")

    def test_wrong_arguments_leave_the_transaction_usable(self):
        connection = self.connect()
        for options in ({"dealy": 1}, {"group": "a\0"}, {"attributes": {"a": "\0"}},
                        {"priority": -1}, {"dedup_key": "\ud800"}):
            with self.assertRaises((TypeError, ValueError)):
                Outbox().enqueue(connection, self.queue, 1, **options)
        for queue in ("", "mail:high", "a" * 201):
            self.assertRaisesRegex(ValueError, "queue", Outbox().enqueue, connection, queue, 1)
        self.assertRaisesRegex(ValueError, "table", Outbox, 'a"; --')
        self.write(connection)
        connection.commit()
        self.check()

    def test_codec_and_trace(self):
        with trace.use_span(trace.NonRecordingSpan(trace.SpanContext(0xABC, 1, False))):
            Outbox(codec=TypedJson()).enqueue(self.db, self.queue, {"a": b"1"})
        self.relay()
        self.drain()
        (job,) = self.jobs()
        self.assertEqual(TypedJson().decode(job.body), {"a": b"1"})
        self.assertIn("0abc-", job.attributes["traceparent"])
