"""The base of the tests: one PostgreSQL and one node for all, and a new schema for each."""

import atexit
import functools
import os
import pathlib
import shutil
import sys
import unittest
import uuid

import psycopg
from holdfast_queue import Client, HoldfastError
from holdfast_queue.outbox import Outbox

from tests.harness.node import Node
from tests.harness.process import Process, run
from tests.harness.wait import PATIENCE_S
from tests.outbox.postgres import Postgres

HOLDFAST = os.environ["HOLDFAST_BIN"]
SCRATCH = pathlib.Path(os.environ["OUTBOX_SCRATCH"])
RELAY = SCRATCH / "holdfast-relay"
EARLIER_RELAY = SCRATCH / "earlier-relay"  # only with --upgrade


@functools.cache
def postgres():
    server = Postgres()
    atexit.register(server.close)
    return server


@functools.cache
def shared_node():
    node = Node(HOLDFAST, shards=2, max_body_bytes=4 << 20)
    atexit.register(node.close)
    return node.wait_ready()


@functools.cache
def node_project():
    """A folder whose programs can import holdfast and pg."""
    source, package = pathlib.Path("client/node").resolve(), SCRATCH / "node"
    shutil.copytree(source, package, ignore=shutil.ignore_patterns("node_modules", "dist"))
    (package / "node_modules").symlink_to(source / "node_modules")
    (SCRATCH / "node_modules").symlink_to(pathlib.Path(sys.prefix, "node_modules"))
    run("node", package / "build.mjs", env={"HOLDFAST_PROTOS": os.path.abspath("proto")})
    return package


class Case(unittest.TestCase):
    program = RELAY

    def setUp(self):
        self.queue = "q" + uuid.uuid4().hex
        self.use_node(shared_node())
        self.use_database(postgres().url())
        self.db.execute(f"ALTER SCHEMA public RENAME TO old_{self.queue}; CREATE SCHEMA public; "
                        "ALTER DATABASE postgres RESET ALL")
        self.command("migrate")

    def use_database(self, url):
        self.url = url
        self.db = self.connect(autocommit=True)

    def use_node(self, node, **options):
        self.node = node
        self.hf = self.enterContext(Client(node.address, timeout=PATIENCE_S, **options))

    def connect(self, **options):
        connection = psycopg.connect(self.url, **options)
        self.addCleanup(connection.close)
        return connection

    @property
    def env(self):
        return {"DATABASE_URL": self.url, "HOLDFAST_ENDPOINT": self.node.address}

    def command(self, *arguments, **options):
        return run(self.program, *arguments, env=self.env, **options)

    def relay(self, *flags):
        relay = self.enterContext(Process([self.program, "--poll=50ms", *flags], env=self.env))
        relay.wait_until(lambda: "relay started" in relay.log.read_text())
        self.last_relay = relay
        return relay

    def add(self, *items, queue=None, **options):
        Outbox().enqueue_many(self.db, queue or self.queue, items, **options)

    def column(self, sql, *values):
        return [row[0] for row in self.db.execute(sql, values)]

    def refusals(self):
        return self.column("SELECT refusal FROM holdfast_outbox WHERE refusal > '' ORDER BY id")

    def drain(self, left=0, table="holdfast_outbox"):
        """Waits until only `left` rows wait."""
        sql = f"SELECT count(*) FROM {table} WHERE refusal IS NULL"
        self.last_relay.wait_until(lambda: self.column(sql) == [left], f"{left} waiting rows")

    def await_obstacle(self, reason):
        sql = "SELECT last_error FROM holdfast_outbox_status"
        self.last_relay.wait_until(lambda: reason in str(self.column(sql)), reason)

    def jobs(self, queue=None, state="ready"):
        try:
            return list(self.hf.list_jobs(queue or self.queue, state))
        except HoldfastError as error:
            if error.reason != "QUEUE_NOT_FOUND":
                raise
            return []

    def data(self, queue=None, state="ready"):
        return [job.data for job in self.jobs(queue, state)]
