"""The relay together with limits, permissions and connection pools."""

import pathlib

from holdfast_queue import Item

from tests.clients.cluster import Cluster
from tests.clients.faulty_proxy import FAULTS, FaultyProxy
from tests.harness.node import Node
from tests.harness.wait import wait_until
from tests.outbox.case import HOLDFAST, postgres
from tests.outbox.gate import GateCase

LISTENERS = "FROM pg_stat_activity WHERE datname = current_database() AND query ^@ 'LISTEN'"


class Crossings(GateCase):
    def work(self, count):
        done = []
        for _ in range(count):
            (job,) = self.hf.reserve(self.queue, wait=120)
            done.append(job.data)
            self.hf.delete(job)
        return done

    def relay_behind_proxy(self) -> FaultyProxy:
        proxy = FaultyProxy(self.node.address, addresses=5)
        self.addCleanup(proxy.close)
        self.relay("--endpoint", proxy.endpoints)
        self.add(0)
        self.drain()
        return proxy

    def test_responses_of_a_proxy_set_no_row_aside(self) -> None:
        proxy = self.relay_behind_proxy()
        proxy.fail(*FAULTS, "grpc_12")
        self.add(1, 2)
        self.await_obstacle("not as Holdfast")
        proxy.heal()
        self.drain()
        self.assertEqual((self.data(), self.refusals()), ([0, 1, 2], []))

    def test_rows_reach_a_cluster_that_is_slower_than_a_claim(self) -> None:
        self.relay_behind_proxy().delay_s = 6
        self.add(1, 2)
        self.drain()
        self.assertEqual((self.data(), self.refusals()), ([0, 1, 2], []))

    def test_full_queue_keeps_the_order_and_blocks_no_other(self):
        self.hf.update_queue(self.queue, max_bytes=1000)
        items = ["a" * 600, "b" * 600, "c", "d" * 900, "e"]
        self.add(*items, group="one")
        self.relay()
        self.await_obstacle("QUEUE_FULL_BYTES")
        self.add(1, queue=self.queue + ".other")
        self.drain(left=4)
        self.assertRegex(self.command("status").stdout, rf"{self.queue} +4 +\S+s +0 +QUEUE_FULL")
        self.assertEqual(self.work(5), items)

    def test_full_group_keeps_its_order_and_blocks_no_other(self):
        self.hf.update_queue(self.queue, group_max_jobs=2)
        self.hf.pause_group(self.queue, "full")
        self.add(*range(2500), group="full")  # These fill more than one call.
        self.add("a", group="other")
        self.add("b")
        self.relay()
        self.drain(left=2498)
        self.await_obstacle("The group 'full' is full")
        self.add("c", group="other")
        self.assertEqual(sorted(self.work(3)), ["a", "b", "c"])
        self.hf.resume_group(self.queue, "full")
        self.assertEqual(self.work(4), [0, 1, 2, 3])
        self.hf.update_group(self.queue, "full", max_jobs="unlimited")
        self.drain()
        self.assertEqual((self.data(), self.refusals()), (list(range(4, 2500)), []))

    def test_job_that_can_never_fit_is_set_aside(self):
        self.hf.update_queue(self.queue, max_bytes=1000)
        self.add(Item(b"x" * 1000, group="a"), b"x" * 1000, Item(1, group="b"))
        self.relay()
        self.drain()
        self.assertEqual(self.data(), [1])
        self.assertEqual([text[:16] for text in self.refusals()], ["QUEUE_FULL_BYTES"] * 2)

    def test_job_that_fits_exactly_waits_for_room(self):
        self.hf.update_queue(self.queue, max_bytes=1000)
        self.add(1)
        self.add(Item("a" * 785, dedup_key="a"), Item("b" * 786, dedup_key="b"), group="one",
                 attributes={"k": "v" * 200})
        self.relay()
        wait_until(lambda: self.refusals() or self.column(
            "SELECT 1 FROM holdfast_outbox_claims WHERE stalls > 0"))
        self.assertEqual(self.refusals(), [])
        self.assertEqual(self.work(2), [1, "a" * 785])
        self.drain()
        self.assertRegex(*self.refusals(), "^QUEUE_FULL_BYTES")

    def test_full_disk_neither_repeats_nor_refuses_rows(self):
        self.use_node(self.enterContext(Node(HOLDFAST, shards=1)))
        self.add(1)
        self.crash_after_call()
        self.node.settings["min_free_bytes"] = "1000TiB"
        self.node.restart().wait_ready()
        self.add(2)
        self.relay()
        self.await_obstacle("DISK_FULL")
        del self.node.settings["min_free_bytes"]
        self.node.restart().wait_ready()
        self.drain()
        self.assertEqual(self.data(), [1, 2])

    def test_rows_wait_for_a_permission_over_tls(self):
        cluster = self.enterContext(Cluster(HOLDFAST, 1, tls=True, auth=True))
        ca, admin = (cluster.environment[f"HOLDFAST_{name}"] for name in ("CA", "TOKEN"))
        self.use_node(cluster[0], token=admin, tls={"ca": pathlib.Path(ca).read_bytes()})
        token = cluster.folder / "token"
        token.write_text(cluster.create_token("narrow", "enqueue:allowed") + "\r\n")
        self.add(1)
        self.add(2, queue="allowed")
        marked = cluster.folder / "marked.pem"
        marked.write_text(pathlib.Path(ca).read_text().replace("\n", "\r", 2), encoding="utf-8-sig",
                          newline="\r\n")
        self.relay("--ca", marked, "--token-file", token)
        self.await_obstacle("permissions of")
        self.drain(left=1)
        cluster.ask("token", "revoke", "narrow")
        self.await_obstacle("NOT_AUTHENTICATED")
        token.write_text(cluster.create_token("wide", "enqueue:*"))
        self.drain()
        self.assertEqual((self.data(), self.data("allowed")), ([1], [2]))

    def test_backlog_above_a_tokens_storage_limit_gets_through(self):
        cluster = self.enterContext(Cluster(HOLDFAST, 1, auth=True))
        self.use_node(cluster[0], token=cluster.environment["HOLDFAST_TOKEN"])
        token = cluster.folder / "token"
        token.write_text(cluster.create_token("small", "enqueue:*", "--max-stored-jobs", "7"))
        self.add(*range(8))
        self.relay("--token-file", token)
        self.assertEqual(self.work(8), list(range(8)))

    def test_jobs_that_a_token_can_never_store_are_set_aside(self):
        cluster = self.enterContext(Cluster(HOLDFAST, 1, auth=True))
        self.use_node(cluster[0], token=cluster.environment["HOLDFAST_TOKEN"])
        token = cluster.folder / "token"
        token.write_text(cluster.create_token("small", "enqueue:*", "--max-stored-bytes", "5000"))
        self.add(b"x" * (2 << 20), b"x" * 4990, group="a")
        self.add(1, group="b")
        self.relay("--token-file", token)
        self.drain()
        self.assertEqual(self.data(), [1])
        self.assertRegex(self.refusals()[1], "^IDENTITY_LIMIT")

    def test_relay_leaves_connections_that_are_read_only(self):
        self.db.execute("ALTER DATABASE postgres SET default_transaction_read_only = on")
        try:
            self.url += "?pool_max_conns=1"
            self.add(1)
            relay = self.relay()
            relay.wait_until(lambda: "read-only" in relay.log_tail())
        finally:
            self.db.execute("ALTER DATABASE postgres RESET ALL")
        self.drain()

    def test_notifications_wake_the_relay_also_after_a_lost_connection(self):
        self.relay("--poll=1h")
        for n in range(6):
            if n == 3:
                wait_until(lambda: self.column(f"SELECT pg_terminate_backend(pid) {LISTENERS}"))
            self.add(n)
            self.drain()
        self.assertEqual(self.data(), list(range(6)))

    def test_polls_find_rows_through_pgbouncer_and_without_the_trigger(self):
        self.db.execute("DROP TRIGGER holdfast_outbox_wake ON holdfast_outbox")
        self.url = self.enterContext(postgres().bouncer(self.url))
        relays = [self.relay(), self.relay()]
        for n in range(5):
            self.add(n)
            self.drain()
        self.assertEqual(self.data(), list(range(5)))
        self.assertNotIn("WARN", "".join(relay.log_tail() for relay in relays))

    def test_locked_row_blocks_no_other_queue(self):
        self.add(1)
        locker = self.connect()
        locker.execute("SELECT FROM holdfast_outbox FOR UPDATE")
        self.relay()
        wait_until(self.data)
        self.add(2, queue=self.queue + ".other")
        self.drain(left=1)
        locker.rollback()
        self.drain()
        self.assertEqual(self.data(), [1])
