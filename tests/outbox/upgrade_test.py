"""This relay beside an earlier one, on the table that the earlier one creates."""

from tests.outbox import crossings_test, rows_test, warnings_test
from tests.outbox.case import EARLIER_RELAY, RELAY
from tests.outbox.chaos import Chaos
from tests.outbox.gate import GateCase


class Upgrade(GateCase):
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
