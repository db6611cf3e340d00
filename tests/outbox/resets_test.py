"""Ids that are used again while a claim is open. The claim must delete only its own rows."""

import uuid

from tests.outbox.gate import GateCase

TRUNCATE = "TRUNCATE holdfast_outbox RESTART IDENTITY"


class Resets(GateCase):
    def test_new_rows_with_old_ids_become_jobs_after_a_takeover(self):
        sent = []
        for reset in (TRUNCATE, "TRUNCATE holdfast_outbox",
                      "DELETE FROM holdfast_outbox; SELECT setval('holdfast_outbox_id_seq', 1)"):
            self.db.execute(TRUNCATE)
            self.add(1, 2, 3)
            self.crash_after_call()
            self.db.execute(reset)
            self.add(4, queue=self.queue + ".other")
            self.add(5, 6, 7)
            sent += [1, 2, 3, 5, 6, 7]
            self.expect(*sent)
        self.assertEqual((self.data(self.queue + ".other"), self.refusals()), ([4] * 3, []))

    def test_late_response_neither_deletes_nor_sets_aside_new_rows(self):
        self.add(1)
        self.db.execute("INSERT INTO holdfast_outbox (queue, body, lease) "
                        "VALUES (%s, '0', '1 year')", [self.queue + ".invalid"])
        _, gate, _ = self.hold_call()
        gate.next_request()
        self.db.execute(TRUNCATE)
        self.add(2, 3)
        gate.open()
        self.drain()
        self.last_relay.stop()
        self.assertEqual((self.data(), self.refusals()), ([1, 2, 3], []))

    def test_clocks_do_not_decide_which_rows_were_sent(self):
        self.add(1, 2)
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() + interval '1d'")
        self.crash_after_call()
        self.db.execute("DELETE FROM holdfast_outbox WHERE id = 2")
        self.db.execute(
            "INSERT INTO holdfast_outbox (id, queue, body, created_at) OVERRIDING SYSTEM VALUE "
            "VALUES (2, %s, '3', '2020-01-01')", [self.queue])
        self.expect(1, 2, 3)
        self.assertEqual(self.refusals(), [])
        self.assertEqual(self.column("SELECT queue FROM holdfast_outbox_claims"), [self.queue])

    def leave_claim_without_marks(self, *bodies):
        """Leaves what a relay of version 0.2 does when it dies after its call."""
        series = str(uuid.uuid4())
        self.db.execute(
            "INSERT INTO holdfast_outbox_claims (queue, series, sequence, row_ids) "
            "SELECT %s, %s, 7, array_agg(id ORDER BY id) FROM holdfast_outbox",
            [self.queue, series])
        self.hf.call("Enqueue", queue=self.queue, request_id=series, request_sequence=7,
                     request_id_lifetime={"seconds": 86400}, jobs=[{"body": b} for b in bodies])

    def test_claim_without_marks_is_settled(self):
        self.add(1, 2)
        self.leave_claim_without_marks(b"1", b"2")
        self.add(3)
        self.expect(1, 2, 3)
        self.assertEqual(self.refusals(), [])
        self.assertNotIn("WARN", self.last_relay.log_tail())

    def test_claim_without_marks_sets_newer_rows_aside(self):
        self.add(1, 2)
        self.leave_claim_without_marks(b"1", b"2")
        self.db.execute(TRUNCATE)
        self.add(3, queue=self.queue + ".other")
        self.add(4, 5)
        self.expect(1, 2, 5)
        self.assertEqual(self.data(self.queue + ".other"), [3])
        self.assertRegex(*self.refusals(), "^OUTCOME_UNKNOWN.*reused")
