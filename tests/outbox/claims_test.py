"""Relays that die, freeze or lose their database at the worst moment."""

import json
import signal

import grpc
from holdfast_queue import Item
from holdfast_queue.outbox import Outbox

from tests.harness.clock import SteppedClock
from tests.harness.node import Node
from tests.harness.process import temporary_folder
from tests.harness.wait import wait_until
from tests.outbox.case import HOLDFAST, postgres
from tests.outbox.gate import GateCase


class Claims(GateCase):
    def test_outage_of_two_hours_duplicates_nothing(self):
        clock = SteppedClock(self.enterContext(temporary_folder()))
        self.use_node(self.enterContext(Node(HOLDFAST, shards=1, env=clock.env)))
        plain = {"queue": "plain", "request_id": "a", "jobs": [{"dedup_key": "key"}]}
        self.add(1, Item(2, dedup_key="key"))
        self.crash_after_call()
        first = self.hf.call("Enqueue", **plain).results[0].job_id
        self.hf.enqueue("clock", 0, delay="90m")
        self.node.kill()
        # A node trusts the wall clock only after a reboot.
        saved = self.node.data / "clock.json"
        saved.write_text(json.dumps(json.loads(saved.read_text()) | {"boot_id": "earlier"}))
        clock.set(7200)
        self.node.start().wait_ready()
        self.db.execute("UPDATE holdfast_outbox_claims SET claimed_at = now() - interval '2h'")
        # The node has seen the time pass, and has forgotten plain request ids and dedup keys.
        wait_until(lambda: self.data("clock"))
        wait_until(lambda: self.hf.call("Enqueue", **plain).results[0].job_id != first)
        self.add(3)
        self.expect(1, 2, 3)
        self.assertEqual(self.refusals(), [])

    def test_frozen_relay_is_taken_over_and_its_late_call_does_nothing(self):
        self.add(1, 2)
        frozen, gate, request = self.hold_call()
        frozen.signal(signal.SIGSTOP)
        self.expect(1, 2)
        self.assertRaises(grpc.RpcError, gate.execute, request)
        gate.open()
        self.add(3)
        frozen.signal(signal.SIGCONT)
        wait_until(lambda: 3 in self.data())
        self.assertEqual((self.data(), self.refusals()), ([1, 2, 3], []))

    def test_late_answer_does_not_settle_a_newer_claim(self):
        self.add(1)
        slow, gate, request = self.hold_call()
        gate.reply(request, gate.execute(request))
        self.end_patience()
        self.expect(1)
        slow.signal(signal.SIGSTOP)
        self.add(2)
        self.crash_after_call()
        gate.open()
        slow.signal(signal.SIGCONT)
        slow.stop()
        self.expect(1, 2)

    def test_claim_survives_a_crash_without_synchronous_commit(self):
        self.db.execute(f"ALTER DATABASE {self.db.info.dbname} SET synchronous_commit = off")
        self.add(1)
        relay, gate, request = self.hold_call()
        postgres().kill()
        gate.execute(request)
        relay.kill()
        postgres().start()
        self.use_database(self.url)
        self.end_patience()
        self.expect(1)

    def test_graceful_stop_finishes_its_call(self):
        self.add(1)
        relay, gate, _ = self.hold_call()
        relay.signal(signal.SIGTERM)
        wait_until(lambda: not self.column(
            "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND query ^@ 'LIS'"))
        gate.open()
        self.assertEqual(relay.wait(), 0)
        self.assertEqual(self.column("SELECT row_ids FROM holdfast_outbox_claims"), [None])
        self.expect(1)

    def test_claimed_row_is_deleted_by_hand(self):
        self.hf.update_queue(self.queue, max_jobs=2)
        self.add(1, 2, 3)
        self.crash_after_call()
        self.db.execute("DELETE FROM holdfast_outbox WHERE id = 1")
        self.hf.update_queue(self.queue, max_jobs=10)
        self.expect(1, 2, 3)

    def test_deleted_queue_does_not_bring_jobs_back(self):
        self.add(1)
        self.crash_after_call()
        self.hf.delete_queue(self.queue)
        self.add(2)
        self.expect(2)

    def save(self):
        for table in ("holdfast_outbox", "holdfast_outbox_claims"):
            self.db.execute(f"CREATE TABLE saved_{table} AS TABLE {table}")

    def restore(self):
        for table in ("holdfast_outbox", "holdfast_outbox_claims"):
            self.db.execute(f"DELETE FROM {table}")
            self.db.execute(f"INSERT INTO {table} OVERRIDING SYSTEM VALUE TABLE saved_{table}")

    def test_restored_database_does_not_get_an_old_answer(self):
        self.add(1)
        self.expect(1)
        self.save()
        self.add(2)
        self.expect(1, 2)
        self.restore()
        self.add(3)
        self.expect(1, 2, 3)

    def test_restored_open_claim_is_set_aside(self):
        self.add(1)
        self.crash_after_call()
        self.save()
        self.add(2)
        self.expect(1, 2)
        self.restore()
        self.add(3)
        self.expect(1, 2, 3)
        self.assertRegex(*self.refusals(), "^OUTCOME_UNKNOWN.*restored")

    def test_claim_older_than_the_clusters_memory_is_set_aside(self):
        self.add(1)
        self.hold_call()[0].kill()
        self.end_patience()
        self.db.execute("INSERT INTO holdfast_outbox_claims (queue) VALUES ('unused')")
        self.db.execute("UPDATE holdfast_outbox_claims SET claimed_at = now() - interval '31d'")
        self.add(2)
        self.expect(2)
        self.assertRegex(*self.refusals(), "^OUTCOME_UNKNOWN.*too old")
        self.relay()
        wait_until(lambda: self.column("SELECT queue FROM holdfast_outbox_claims") == [self.queue])

    def test_clock_of_the_database_steps_back(self):
        self.add(1)
        self.crash_after_call()
        self.db.execute("UPDATE holdfast_outbox_claims SET wait_until = now() + interval '1d'")
        self.expect(1)
        self.db.execute("UPDATE holdfast_outbox_claims SET sequence = sequence + 1e15")
        self.add(2)
        self.expect(1, 2)

    def test_ids_that_commit_out_of_order_keep_the_order_of_their_group(self):
        slow = self.connect()
        slow.execute("INSERT INTO holdfast_outbox (queue, body) VALUES (%s, '-1')", [self.queue])
        self.add(*range(1001))
        _, gate, _ = self.hold_call()
        slow.commit()
        self.add(-2)
        gate.open()
        self.drain()
        self.assertEqual([n for n in self.data() if n < 0], [-1, -2])

    def test_transaction_with_rows_on_both_sides_of_a_call_keeps_its_order(self):
        slow = self.connect()
        self.db.execute("INSERT INTO holdfast_outbox_claims (queue, rows_max) VALUES (%s, 1)",
                        [self.queue])
        for n in (1, 2):
            with slow.execute("SELECT"), slow.transaction():  # a savepoint
                Outbox().enqueue(slow, self.queue, -n)
            self.add(n)
        _, gate, _ = self.hold_call()
        slow.commit()
        gate.open()
        self.drain()
        self.assertEqual([n for n in self.data() if n < 0], [-1, -2])

    def test_rows_with_one_delay_become_ready_in_order(self):
        self.add(*range(100), delay="1h")
        self.db.execute("UPDATE holdfast_outbox SET created_at = now()")
        delays = [job.delay.ToMicroseconds() for job in self.hold_call()[2].jobs]
        self.assertEqual(delays, sorted(delays))
