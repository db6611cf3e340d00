"""Copies of a database that relay to the same cluster, and restarts and failovers."""

import atexit
import contextlib
import functools

from tests.harness.wait import wait_until
from tests.outbox.gate import GateCase
from tests.outbox.postgres import Postgres


@functools.cache
def small_server():
    """It has few databases, so it is quick to copy."""
    server = Postgres()
    atexit.register(server.close)
    return server


class Copies(GateCase):
    def setUp(self):
        super().setUp()
        self.original = small_server().create_database()
        self.use_database(self.original)
        self.command("migrate")
        self.add(1)
        self.expect(1)

    def copy_files(self, **options):
        server = self.enterContext(contextlib.closing(Postgres(small_server(), **options)))
        return server.same_database(self.original)

    def check_copy(self, make_copy):
        """Row 2 waits in both databases. Then the original's call with row 3 is held up."""
        self.add(2)
        copy = make_copy()
        self.use_database(self.original)
        self.expect(1, 2)
        self.add(3)
        self.hold_call()[0].kill()
        self.end_patience()

        self.use_database(copy)
        self.add(4)
        self.expect(1, 2, 4)
        self.assertRegex(*self.refusals(), "^OUTCOME_UNKNOWN.*copied while the row waited")
        self.assertIn("the database is a copy", self.last_relay.log_tail())

        self.use_database(self.original)
        self.expect(1, 2, 4, 3)
        self.assertEqual(self.refusals(), [])

    def test_database_from_a_template(self):
        self.check_copy(lambda: small_server().copy_from_template(self.original))

    def test_restored_dump(self):
        self.check_copy(lambda: small_server().copy_from_dump(self.original))

    def test_physical_copy(self):
        self.check_copy(self.copy_files)

    def test_move_by_dump_finishes_the_open_call_and_the_waiting_rows(self):
        self.add(2)
        self.crash_after_call()
        self.add(3)
        self.use_database(small_server().copy_from_dump(self.original))
        self.expect(1, 2, 3)
        self.assertEqual(self.refusals(), [])
        self.assertIn("the database is a copy", self.last_relay.log_tail())

    def series(self):
        return self.column("SELECT series FROM holdfast_outbox_claims WHERE queue = %s",
                           self.queue)[0]

    def test_frequent_restarts_take_few_series_and_still_notice_copies(self):
        used = set()
        for n in range(2, 16, 2):
            self.add(n)
            self.crash_after_call()
            self.add(n + 1)
            small_server().restart()
            self.use_database(self.original)
            self.expect(*range(1, n + 2))
            used.add(self.series())
        self.assertEqual((len(used), self.refusals()), (5, []))

        self.hf.delete_queue(self.queue)
        self.add(1)
        self.expect(1)
        self.check_copy(self.copy_files)
        self.assertIn(self.series(), used)

        # A copy that shares the series overtakes one call. Then the original leaves the series.
        self.add(5)
        _, gate, request = self.hold_call()
        self.hf.call("Enqueue", queue=self.queue, request_id=request.request_id,
                     request_sequence=request.request_sequence + 1,
                     request_id_lifetime={"seconds": 3600})
        gate.open()
        self.drain()
        self.add(6)
        self.drain()
        self.assertEqual(self.data(), [1, 2, 4, 3, 6])
        self.assertRegex(*self.refusals(), "^OUTCOME_UNKNOWN")
        self.assertNotIn(self.series(), used)

    def promote(self, standby):
        """Waits until the standby has all commits, and makes it a primary."""
        (position,) = self.column("SELECT pg_current_wal_flush_lsn()::text")
        self.use_database(standby)
        wait_until(lambda: self.column("SELECT pg_last_wal_replay_lsn() >= %s", position)[0])
        self.db.execute("SELECT pg_promote()")

    def test_promoted_standby_finishes_the_open_call_and_the_waiting_rows(self):
        standby = self.copy_files(standby=True)
        self.add(2)
        self.crash_after_call()
        self.add(3)
        self.promote(standby)
        self.add(4)
        self.expect(1, 2, 3, 4)
        self.assertEqual(self.refusals(), [])
        self.assertNotIn("WARN", self.last_relay.log_tail())

    def test_standby_that_lost_commits_repeats_no_job(self):
        standby = self.copy_files(standby=True)
        self.add(2)
        self.crash_after_call()
        self.add(3)
        self.promote(standby)
        self.use_database(self.original)
        self.expect(1, 2, 3)
        self.use_database(standby)
        self.add(4)
        self.expect(1, 2, 3, 4)
        self.assertEqual([text[:15] for text in self.refusals()], ["OUTCOME_UNKNOWN"] * 2)
