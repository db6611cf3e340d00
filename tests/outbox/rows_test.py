"""Odd rows, and many of them."""

import datetime

from holdfast_queue import Item
from psycopg.errors import CharacterNotInRepertoire, CheckViolation

from tests.harness.wait import wait_until
from tests.outbox.case import Case, postgres


class Rows(Case):
    def insert(self, columns, values, body="0"):
        self.db.execute(f"INSERT INTO holdfast_outbox (queue, body, {columns}) "
                        f"VALUES (%s, '{body}', {values})", [self.queue])

    def test_invalid_rows_are_set_aside_alone_and_can_be_retried(self):
        wrong = [("delay", "'-1s'"), ("delay", "'100000000 years'"), ("run_at", "'infinity'"),
                 ("lease", "'1 year'"), ("ttl", "'-1s'"), ("group_name", "e'a\\nb'"),
                 ("dedup_key", "repeat('é', 200)"), ("dedup_scope", "'done'"),
                 ("attributes", """'{"": "a"}'"""), ("max_delay", "'1s'")]
        for n, (column, value) in enumerate(wrong):
            self.insert(column, value, body="-1")
            self.add(n)
        self.add(1, 2, queue="odd")
        self.db.execute("UPDATE holdfast_outbox SET queue = 'no ''such'' näme' WHERE queue = 'odd'")
        relay = self.relay()
        self.drain()
        self.assertEqual(self.data(), list(range(len(wrong))))
        fields = [column.removesuffix("_name") for column, _ in wrong] + ["queue"] * 2
        for field, refusal in zip(fields, self.refusals(), strict=True):
            self.assertRegex(refusal, f"^INVALID_FIELD: {field}")
        self.assertIn("set rows aside", relay.log_tail())
        self.db.execute("UPDATE holdfast_outbox SET delay = NULL, refusal = NULL WHERE id = 1")
        self.drain()
        self.assertEqual(self.data()[len(wrong):], [-1])

    def test_table_refuses_what_the_relay_could_not_read(self):
        for column, value in [("attributes", "'[]'"), ("attributes", """'{"a": ["b"]}'"""),
                              ("attributes", """'{"a": 1}'"""), ("priority", "-1"),
                              ("on_repeat", "'Replace'"), ("created_at", "'infinity'")]:
            self.assertRaises(CheckViolation, self.insert, column, value)

    def test_large_rows(self):
        sizes = [4 << 20, (4 << 20) + 1, 70 << 20, *[700_000] * 25, 0]
        self.db.execute("INSERT INTO holdfast_outbox (queue, body) SELECT %s, repeat('x', n)::bytea"
                        " FROM unnest(%s::int[]) AS n", [self.queue, sizes])
        self.relay()
        self.drain()
        self.assertEqual([len(job.body) for job in self.jobs()], sizes[:1] + sizes[3:])
        for size, refusal in zip(sizes[1:3], self.refusals(), strict=True):
            self.assertIn(f"has {size} bytes", refusal)

    def test_delay_and_ttl_count_from_the_insert(self):
        self.add(Item(1, delay="1h"), Item(2, delay="3h"), Item(3, ttl="1h"), Item(4, ttl="3h"))
        self.insert("run_at", "'-infinity'", body="5")
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() - interval '2h'")
        self.relay()
        self.drain()
        self.assertEqual(self.data(), [1, 4, 5])
        (delayed,) = (job for job in self.jobs(state="delayed") if job.data == 2)
        self.assertAlmostEqual(delayed.ready_at - delayed.created_at, datetime.timedelta(hours=1),
                               delta=datetime.timedelta(minutes=10))
        wait_until(lambda: self.data(state="buried") == [3])

    def test_expired_rows_leave_a_queue_that_deletes_expired_jobs(self):
        self.hf.update_queue(self.queue, max_jobs=2, expiry_action="delete")
        self.add(Item(1, ttl="1h"), Item(2, ttl="1h"), 3)
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() - interval '2h'")
        self.relay()
        self.drain()
        self.assertEqual((self.data(), self.data(state="buried")), ([3], []))

    def test_dedup_keys_keep_their_meaning(self):
        self.add(Item(1, dedup_key="a"), Item(2, dedup_key="a"))
        self.add(3, 4, dedup_key="b", on_repeat="replace")
        self.relay()
        self.drain()
        self.assertEqual((self.data(), self.refusals()), ([1, 4], []))

    def test_more_waiting_queues_than_one_scan_lists_block_no_other(self):
        self.db.execute("INSERT INTO holdfast_outbox (queue, body) "
                        "SELECT 'z' || n, '' FROM generate_series(1, 1050) AS n")
        self.db.execute("INSERT INTO holdfast_outbox_claims (queue, wait_until) "
                        "SELECT queue, now() + interval '119s' FROM holdfast_outbox")
        for n in range(50):
            self.add(n, queue=f"{self.queue}.{n}")
        self.relay()
        self.drain(left=1050)
        self.assertEqual([self.data(f"{self.queue}.{n}") for n in range(50)],
                         [[n] for n in range(50)])

    def test_cost_is_linear_with_stale_statistics_and_an_old_snapshot(self):
        count = 40_000
        self.db.execute("VACUUM ANALYZE holdfast_outbox")
        self.connect(autocommit=True).execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        self.db.execute("INSERT INTO holdfast_outbox (queue, body) "
                        "SELECT %s, '' FROM generate_series(1, %s)", [self.queue, count])
        relay = self.relay("--poll=1h")
        self.hf.update_queue(self.queue, max_jobs=count)
        wait_until(lambda: self.hf.get_queue(self.queue).counts.ready == count)
        relay.stop()
        tables = "FROM pg_stat_user_tables AS t WHERE relid = 'holdfast_outbox'::regclass"
        wait_until(lambda: self.column(f"SELECT n_tup_del {tables}") == [count])
        (reads,) = self.column("SELECT seq_tup_read + (SELECT sum(idx_tup_read) FROM "
                               f"pg_stat_user_indexes WHERE relid = t.relid) {tables}")
        # Reading from the start for each call would take more than 20 for each row.
        self.assertLess(reads / count, 8)

    def test_database_in_another_encoding(self):
        self.use_database(postgres().create_database("ENCODING LATIN1 TEMPLATE template0"))
        self.command("migrate")
        self.add("日本", group="zoë")
        self.relay()
        self.drain()
        self.assertEqual([(job.data, job.group) for job in self.jobs()], [("日本", "zoë")])

    def test_database_without_an_encoding_refuses_text_that_is_not_utf8(self):
        self.use_database(postgres().create_database("ENCODING SQL_ASCII TEMPLATE template0"))
        self.command("migrate")
        self.assertRaises(CharacterNotInRepertoire, self.insert, "group_name", r"e'zo\xeb'")
        self.insert("group_name", r"e'zo\xc3\xab'")

    def test_expired_row_does_not_absorb_a_fresh_one(self):
        for n in (1, 2):
            self.add(n, ttl="1h", dedup_key="a", dedup_scope="waiting")
        self.db.execute("UPDATE holdfast_outbox SET created_at = '2020-01-01' WHERE id = 1")
        self.relay()
        self.drain()
        self.assertEqual((self.data(), self.refusals()), ([2], []))
