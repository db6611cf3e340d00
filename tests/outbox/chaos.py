"""Runs transactions while relays, leaders and PostgreSQL fail, and the table is reset or copied.

Each commit must give one job. A row that a reset has removed may also give none.
"""

import contextlib
import multiprocessing
import os
import random
import signal
import statistics
import threading
import time
from concurrent.futures import ProcessPoolExecutor

import psycopg
from holdfast_queue import Client, Worker

from tests.harness.cluster import Cluster
from tests.harness.process import Process, run
from tests.harness.wait import wait_until
from tests.outbox import workload
from tests.outbox.case import HOLDFAST, RELAY, postgres
from tests.outbox.postgres import Postgres

NUMBERS = "SELECT convert_from(body, 'UTF8')::integer FROM holdfast_outbox"


class Chaos(contextlib.ExitStack):
    """Three nodes, three relays, a worker and the producers. Each fault is a context manager."""

    def start(self, programs=(RELAY,) * 3):
        seed = int(os.environ.get("HOLDFAST_SEED") or random.getrandbits(32))
        print(f"seed {seed}", flush=True)
        self.random = random.Random(seed)
        self.url = postgres().create_database()
        self.cluster = self.enter_context(Cluster(HOLDFAST, 3, shards=2))
        env = {"DATABASE_URL": self.url, "HOLDFAST_ENDPOINT": self.cluster.endpoints}
        run(programs[0], "migrate", env=env)
        self.sql("CREATE TABLE orders (n integer)")
        self.relays = [self.enter_context(Process([program], env=env)) for program in programs]
        self.producers = self.enter_context(
            ProcessPoolExecutor(workload.PRODUCERS, multiprocessing.get_context("spawn")))
        self.hf = self.enter_context(Client(self.cluster.endpoints, timeout=120))
        for queue in workload.QUEUES:
            self.hf.update_queue(queue, default_lease="5s")
        self.jobs, self.handled, self.begun = [], {}, 0
        self.removed, self.committed_in_copies, self.set_aside_in_copies = set(), set(), 0
        worker = Worker(self.hf, concurrency=64)
        for queue in workload.QUEUES:
            worker.job(queue)(self.handle)
        worker.start()
        self.faults = [self.kill_relays, self.freeze_relay, self.kill_leader, self.kill_postgres,
                       self.take_over_early, self.stop_gracefully]
        self.fault, ended = "start", threading.Event()
        self.callback(ended.set)
        threading.Thread(target=self.report_progress, args=[ended]).start()

    async def handle(self, job):
        self.handled.setdefault(job.data, time.monotonic())
        self.jobs.append((job.id, job.data))

    def sql(self, statement, url=None):
        with psycopg.connect(url or self.url) as connection:
            cursor = connection.execute(statement)
            return [row[0] for row in cursor] if cursor.description else []

    def leader(self):
        def find():
            shards = self.cluster[0].ask("cluster", "placement")["shards"]
            return self.random.choice(shards)["leader"]

        return self.cluster[wait_until(find) - 1]

    @contextlib.contextmanager
    def kill_relays(self):
        for relay in self.random.sample(self.relays, self.random.randint(1, 3)):
            assert relay.running(), relay.log_tail()
            relay.kill()
            relay.start()
        yield

    @contextlib.contextmanager
    def freeze_relay(self):
        relay = self.random.choice(self.relays)
        relay.signal(signal.SIGSTOP)
        yield
        self.drain()
        relay.signal(signal.SIGCONT)

    @contextlib.contextmanager
    def kill_leader(self):
        node = self.leader()
        node.kill()
        yield
        node.start().wait_ready()

    @contextlib.contextmanager
    def kill_postgres(self):
        postgres().kill()
        postgres().start()
        yield

    @contextlib.contextmanager
    def take_over_early(self):
        """Lets relays take over claims whose calls are in flight."""
        with psycopg.connect(self.url, autocommit=True) as connection:
            for queue in self.random.choices(workload.QUEUES, k=300):
                connection.execute(
                    "UPDATE holdfast_outbox_claims SET wait_until = NULL WHERE queue = %s", [queue])
        yield

    @contextlib.contextmanager
    def stop_gracefully(self):
        relay = self.random.choice(self.relays)
        relay.stop()
        relay.start()
        self.leader().restart().wait_ready()
        yield

    def reset(self, *statements):
        """Empties the table twice. So the claims that the relays leave open have low ids."""
        def empty_during_a_call(kill):
            with psycopg.connect(self.url) as connection:
                connection.execute("LOCK holdfast_outbox")
                rows = connection.execute(NUMBERS).fetchall()
                is_open = connection.execute(
                    "SELECT FROM holdfast_outbox_claims WHERE row_ids IS NOT NULL").rowcount
                if not is_open and not all(share.done() for share in self.shares):
                    return False
                if kill:
                    for relay in self.relays:
                        relay.kill()
                    connection.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                                       "WHERE application_name = 'holdfast-relay'")
                for statement in statements:
                    connection.execute(statement)
            self.removed |= {n for (n,) in rows}
            return True

        wait_until(lambda: empty_during_a_call(kill=False))
        wait_until(lambda: empty_during_a_call(kill=True))
        for relay in self.relays:
            relay.start()
        return contextlib.nullcontext()

    def truncate(self):
        return self.reset("TRUNCATE holdfast_outbox RESTART IDENTITY")

    def reset_sequence(self):
        return self.reset("DELETE FROM holdfast_outbox",
                          "SELECT setval('holdfast_outbox_id_seq', 1, false)")

    @contextlib.contextmanager
    def relay_copy(self, url):
        """Relays a copy to the same queues, once the original has sent the rows that they share."""
        shared = set(self.sql(NUMBERS, url))
        wait_until(lambda: shared.isdisjoint(self.sql(NUMBERS)), "the original to go on")
        last = min(self.committed_in_copies, default=0)
        own = [n for n in range(last - 300, last) if workload.group_of(n) is None]
        workload.produce(url, own)
        self.committed_in_copies |= set(self.sql("SELECT n FROM orders WHERE n < 0", url))
        env = {"DATABASE_URL": url, "HOLDFAST_ENDPOINT": self.cluster.endpoints}
        with Process([RELAY], env=env) as relay, self.kill_relays():
            yield
            relay.wait_until(lambda: not self.sql(NUMBERS + " WHERE refusal IS NULL", url))
        left = set(self.sql(NUMBERS, url))
        assert left <= shared, f"the copy has set its own rows aside: {left - shared}"
        self.set_aside_in_copies += len(left)

    def copy_from_template(self):
        return self.relay_copy(postgres().copy_from_template(self.url))

    def copy_from_dump(self):
        return self.relay_copy(postgres().copy_from_dump(self.url))

    @contextlib.contextmanager
    def copy_files(self):
        with (contextlib.closing(Postgres(postgres())) as server,
              self.relay_copy(server.same_database(self.url))):
            yield

    def drain(self):
        with psycopg.connect(self.url, autocommit=True) as connection:
            sql = "SELECT max(id) IS NULL FROM holdfast_outbox"
            wait_until(lambda: connection.execute(sql).fetchone()[0], "an empty outbox table",
                       pause_s=0.05)

    def report_progress(self, ended):
        while not ended.wait(15):
            print(f"{time.strftime('%X')} {len(self.handled)} jobs handled; this round "
                  f"({self.fault}) ends at transaction {self.begun}", flush=True)

    def round(self, count, fault, pause_s):
        self.fault = fault.__name__
        first, self.begun = self.begun, self.begun + count
        self.shares = [
            self.producers.submit(workload.produce, self.url,
                                  range(first + p, self.begun, workload.PRODUCERS), pause_s)
            for p in range(workload.PRODUCERS)]
        moment = len(self.handled) + self.random.randint(1, count // 4)
        wait_until(lambda: len(self.handled) >= moment, "jobs to arrive")
        with fault():
            times = {n: at for share in self.shares for n, at in share.result().items()}
        self.drain()  # The next fault should meet relays that are at work.
        return times

    def has_jobs(self):
        counts = [self.hf.get_queue(queue).counts for queue in workload.QUEUES]
        return any(one.ready + one.reserved + one.delayed for one in counts)

    def phase(self, title, count, faults=(contextlib.nullcontext,), pause_s=0):
        """Runs `count` transactions, checks all jobs so far, and prints the figures."""
        times = {}
        for fault in faults:
            times |= self.round(count // len(faults), fault, pause_s)
        wait_until(lambda: not self.has_jobs(), "the worker to finish")
        committed = set(self.sql("SELECT n FROM orders"))
        committed -= self.removed - self.handled.keys()
        found = workload.violations(committed | self.committed_in_copies, self.jobs)
        assert not found, f"{len(found)} violations: {found[:20]}"
        assert all(relay.running() for relay in self.relays)
        lags_ms = [1000 * (self.handled[n] - at) for n, at in times.items() if n in committed]
        commits = len(times.keys() & (committed | self.removed))
        assert 0.85 * count < commits <= 0.9 * count, f"{commits} commits"
        rate = count / (max(self.handled.values()) - min(times.values()))
        cuts = statistics.quantiles(lags_ms, n=100)
        print(f"{title}: {count} transactions, {commits} commits, {len(lags_ms)} jobs, {rate:.0f} "
              f"transactions/s; commit to handler: median {cuts[49]:.1f} ms, "
              f"p99 {cuts[98]:.1f} ms, max {max(lags_ms):.0f} ms", flush=True)

    def backlog(self, count):
        self.sql("INSERT INTO holdfast_outbox (queue, body) "
                 f"SELECT 'backlog', repeat('x', 100)::bytea FROM generate_series(1, {count})")
        began = time.monotonic()
        self.drain()
        print(f"backlog: {count} rows, {count / (time.monotonic() - began):.0f} rows/s")
        assert self.hf.get_queue("backlog").counts.ready == count


def main():
    with Chaos() as chaos:
        chaos.start()
        chaos.phase("light load", 400, pause_s=0.08)
        chaos.phase("full load", 4000)
        faults = (chaos.faults * 3)[:16] + [chaos.truncate, chaos.reset_sequence] * 3
        faults += [chaos.copy_from_template, chaos.copy_from_dump, chaos.copy_files]
        chaos.random.shuffle(faults)
        chaos.phase(f"full load with {len(faults)} faults", 100_000, faults)
        print(f"resets removed {len(chaos.removed)} rows, of which "
              f"{len(chaos.removed & chaos.handled.keys())} had been sent; copies relayed "
              f"{len(chaos.committed_in_copies)} own rows, and set {chaos.set_aside_in_copies} "
              "shared rows aside")
        chaos.backlog(100_000)


if __name__ == "__main__":
    main()
