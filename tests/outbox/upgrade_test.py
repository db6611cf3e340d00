"""This relay on the table of any earlier one, and beside the last release's relay."""

from tests.outbox import crossings_test, rows_test, warnings_test
from tests.outbox.case import EARLIER_RELAY, RELAY
from tests.outbox.chaos import Chaos
from tests.outbox.gate import GateCase


class EarlierTable(GateCase):
    """The earlier relay creates the table, and leaves it with rows in every state."""

    program = EARLIER_RELAY

    def leave_rows(self, is_executed):
        self.add(0)
        self.db.execute("INSERT INTO holdfast_outbox (queue, body, delay) VALUES (%s, '9', '-1s')",
                        [self.queue])
        self.expect(0)
        self.add(1, 2)
        relay, gate, request = self.hold_call()
        if is_executed:
            gate.execute(request)
        relay.kill()
        self.end_patience()
        self.add(3, group="g", attributes={"a": "b"})
        self.program = RELAY

    def expect_each_row_once(self):
        refusals = self.refusals()
        self.assertEqual(len(refusals), 1)
        self.expect(0, 1, 2, 3)
        last = self.jobs()[-1]
        self.assertEqual((last.group, last.attributes), ("g", {"a": "b"}))
        self.assertEqual(self.refusals(), refusals)
        self.db.execute("UPDATE holdfast_outbox SET delay = NULL, refusal = NULL")
        self.expect(0, 1, 2, 3, 9)

    def test_claim_of_an_executed_call_is_not_sent_again(self):
        self.leave_rows(is_executed=True)
        self.expect_each_row_once()

    def test_claim_of_a_lost_call_is_sent(self):
        self.leave_rows(is_executed=False)
        self.expect_each_row_once()

    def test_migrate_keeps_the_rows_and_the_claim(self):
        self.leave_rows(is_executed=True)
        self.command("migrate")
        self.expect_each_row_once()


class SideBySide(GateCase):
    """A rolling upgrade of relays, which works only from the last release."""

    program = EARLIER_RELAY

    def test_each_version_settles_the_claims_of_the_other(self):
        n = 0
        for dying, next_one in [(EARLIER_RELAY, RELAY), (RELAY, EARLIER_RELAY)] * 2:
            for is_executed in (True, False):
                self.add(n, n + 1)
                n += 2
                self.program = dying
                relay, gate, request = self.hold_call()
                if is_executed:
                    gate.execute(request)
                relay.kill()
                self.end_patience()
                self.program = next_one
                self.expect(*range(n))
        self.assertEqual(self.refusals(), [])

    def test_both_versions_work_side_by_side_under_faults(self):
        with Chaos() as chaos:
            chaos.start([EARLIER_RELAY, RELAY, RELAY])
            chaos.phase("each fault once", 3600, chaos.faults)


class EarlierRelay(crossings_test.Crossings, rows_test.Rows, warnings_test.Warnings):
    """The earlier relay alone meets this server's limits and guards."""

    program = EARLIER_RELAY
