"""Dedup windows count from the rows' inserts, also after an outage."""

import datetime
import random

from holdfast_queue import Client, Item

from tests.clients.cluster import Cluster
from tests.harness.wait import wait_until
from tests.outbox.case import HOLDFAST
from tests.outbox.gate import GateCase

SEED = 1


class Windows(GateCase):
    def add_old(self, *ages_minutes: int, key: str = "key", **options: object) -> None:
        """Each row has its age as its data."""
        for age in ages_minutes:
            with self.db.transaction():
                self.add(Item(age, dedup_key=key, **options))
                self.db.execute("UPDATE holdfast_outbox SET created_at = now() - %s "
                                "WHERE id = lastval()", [datetime.timedelta(minutes=age)])

    def begin_with_one_row(self) -> None:
        self.db.execute("INSERT INTO holdfast_outbox_claims (queue, rows_max) VALUES (%s, 1)",
                        [self.queue])

    def queues_of_holders(self) -> list[str]:
        return self.column("SELECT DISTINCT split_part(queue, ' ', 2) FROM holdfast_outbox_claims "
                           "WHERE starts_with(queue, 'key ')")

    def test_only_rows_within_one_window_merge(self) -> None:
        self.add_old(300, 298, 296, 294, 120, 119)
        self.expect(300, 294, 120)
        self.add_old(0)
        self.add_old(0)
        self.expect(300, 294, 120, 0)

    def test_windows_of_the_queue_and_of_the_first_row_apply(self) -> None:
        self.hf.update_queue(self.queue, dedup_window="1h")
        self.begin_with_one_row()
        self.add_old(600, dedup_window="3h", dedup_scope="window")
        self.add_old(450, 400, 350, 30)
        self.expect(600, 400, 30)
        self.assertEqual(self.hf.enqueue(self.queue, 0, dedup_key="key"), self.jobs()[-1].id)

    def test_purge_that_forgets_keys_ends_a_running_window(self) -> None:
        self.add_old(30, dedup_window="1d")
        self.expect(30)
        self.hf.call("PurgeQueue", queue=self.queue, forget_dedup_keys=True)
        self.add_old(1)
        self.expect(1)

    def test_duplicate_is_dropped_after_a_crash_in_the_first_rows_call(self) -> None:
        self.begin_with_one_row()
        self.add_old(300, 299, 120)
        self.crash_after_call()
        self.assertEqual(self.data(), [300])
        self.expect(300, 120)

    def test_row_that_became_no_job_absorbs_no_other(self) -> None:
        self.begin_with_one_row()
        self.add_old(300, ttl="1m")
        self.add_old(299, 298, 297)
        self.db.execute("UPDATE holdfast_outbox SET dedup_window = '31 days' WHERE id = 2")
        self.expect(298)
        self.assertRegex(*self.refusals(), "^INVALID_FIELD: dedup_window")

    def test_full_queue_keeps_the_rows_around_a_duplicate_in_order(self) -> None:
        self.hf.update_queue(self.queue, max_jobs=1)
        self.add_old(300)
        self.expect(300)
        self.add(1)
        self.add_old(299)
        self.add(2)
        self.relay()
        self.drain(left=2)
        self.hf.update_queue(self.queue, max_jobs=10)
        self.expect(300, 1, 2)

    def test_replace_keeps_the_newest_data_and_other_scopes_have_no_window(self) -> None:
        self.begin_with_one_row()
        self.add_old(300, 299, 100, on_repeat="replace")
        self.add_old(90, 10, key="other", dedup_scope="done")
        self.expect(100, 90)
        self.assertEqual(self.refusals(), [])

    def test_two_relays_turn_a_backlog_into_the_jobs_of_punctual_enqueues(self) -> None:
        choices, ends, expected = random.Random(SEED), dict[str, int](), []
        keys = [f"é{choices.randrange(400)}" for _ in range(3000)]
        for n, key in enumerate(keys):  # One row in each second.
            if n > ends.get(key, -1):
                ends[key] = n + 1200
                expected.append(n)
        self.hf.update_queue(self.queue, dedup_window=1200.5)
        self.add(*(Item(n, dedup_key=key) for n, key in enumerate(keys)))
        self.db.execute("UPDATE holdfast_outbox "
                        "SET created_at = now() - interval '1 day' + id * interval '1 s'")
        self.crash_after_call()
        self.relay()
        self.expect(*expected)

    def test_keys_are_remembered_only_while_their_backlog_waits(self) -> None:
        self.hf.update_queue(self.queue, max_jobs=1)
        self.add_old(300)
        self.expect(300)
        self.add_old(299, key="waits")
        self.db.execute("INSERT INTO holdfast_outbox_claims (queue) "
                        "SELECT 'key unused ' || n FROM generate_series(1, 10500) AS n")
        self.db.execute("UPDATE holdfast_outbox_claims SET claimed_at = now() - interval '2h'")
        self.relay()
        wait_until(lambda: "unused" not in self.queues_of_holders())
        self.assertEqual(self.queues_of_holders(), [self.queue])

    def test_token_that_cannot_read_the_window_still_relays_and_says_so(self) -> None:
        cluster = self.enterContext(Cluster(HOLDFAST, nodes=1, auth=True))
        token = cluster[0].folder / "token"
        token.write_text(cluster.create_token("narrow", "enqueue:*"))
        self.hf = self.enterContext(
            Client(cluster.endpoints, token=cluster.create_token("reader", "inspect:*")))
        self.add_old(300, 100)
        self.add_old(90, 10, key="other", dedup_window="5m")
        relay = self.relay("--endpoint", cluster.endpoints, "--token-file", token)
        self.drain()
        self.assertEqual(self.data(), [300, 90, 10])
        self.assertIn("the permission inspect", relay.log_tail())
