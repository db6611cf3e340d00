"""Databases as people set them up: policies, triggers, settings, pools and many tables."""

import uuid
from concurrent.futures import ThreadPoolExecutor

from holdfast_queue import Item

from tests.outbox.case import postgres
from tests.outbox.gate import GateCase

SKIP = """CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE TRIGGER skip BEFORE {} FOR EACH ROW EXECUTE FUNCTION skip()"""
SECURE = "ALTER TABLE holdfast_outbox ENABLE ROW LEVEL SECURITY; "


class Obstacles(GateCase):
    """The relay has a separate role, because policies do not apply to the owner."""

    def setUp(self):
        super().setUp()
        self.db.execute(
            f"CREATE USER {self.queue} PASSWORD '{postgres().password}'; "
            "GRANT USAGE ON SCHEMA public TO PUBLIC; "
            "GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC")
        self.url = self.url.replace("//test:", f"//{self.queue}:")

    def check_obstacle(self, create, reason, remove):
        self.add(1, 2)
        self.db.execute(create)
        relay = self.relay()
        self.await_obstacle(reason)
        # The takeover must not send the rows again either.
        self.end_patience()
        relay.wait_until(lambda: relay.log_tail().count(reason) > 1)
        self.db.execute(remove)
        self.drain()
        self.assertEqual((self.data(), self.refusals()), ([1, 2], []))

    def test_policy_that_keeps_one_row(self):
        self.check_obstacle(
            SECURE + "CREATE POLICY reading ON holdfast_outbox FOR SELECT USING (true); "
            "CREATE POLICY deleting ON holdfast_outbox FOR DELETE USING (id = 1)",
            "cannot delete", "CREATE POLICY everything ON holdfast_outbox USING (true)")
        self.assertNotIn("may hide", self.last_relay.log_tail())

    def test_trigger_that_skips_deletes(self):
        self.check_obstacle(SKIP.format("DELETE ON holdfast_outbox"), "cannot delete",
                            "DROP FUNCTION skip CASCADE")

    def test_rule_that_skips_deletes(self):
        self.check_obstacle("CREATE RULE keep AS ON DELETE TO holdfast_outbox DO INSTEAD NOTHING",
                            "cannot delete", "DROP RULE keep ON holdfast_outbox")

    def test_missing_grant(self):
        self.check_obstacle("REVOKE DELETE ON holdfast_outbox FROM PUBLIC", "permission denied",
                            "GRANT DELETE ON holdfast_outbox TO PUBLIC")

    def test_trigger_that_skips_refusals(self):
        self.db.execute(SKIP.format("UPDATE ON holdfast_outbox"))
        self.db.execute("INSERT INTO holdfast_outbox (queue, body) VALUES ('no such name', '')")
        self.relay()
        self.await_obstacle("cannot delete or set aside")

    def test_claim_that_cannot_be_written_is_reported(self):
        self.db.execute(SKIP.format("UPDATE ON holdfast_outbox_claims"))
        self.add(1)
        relay = self.relay()
        relay.wait_until(lambda: "cannot write the queue's claim" in relay.log_tail())
        self.assertEqual(self.data(), [])

    def test_rows_that_are_hidden_during_their_call_are_sent_once(self):
        self.add(1)
        relay, gate, _ = self.hold_call()
        self.db.execute(SECURE)
        gate.open()
        self.await_obstacle("cannot delete")
        relay.stop()
        self.db.execute("CREATE POLICY everything ON holdfast_outbox USING (true)")
        self.end_patience()
        self.expect(1)

    def test_policy_that_hides_rows_is_reported(self):
        self.db.execute(SECURE + "CREATE POLICY tenant ON holdfast_outbox USING (queue = 'a')")
        relay = self.relay()
        relay.wait_until(lambda: "row security may hide rows" in relay.log_tail())


class Setups(GateCase):
    def test_defaults_of_the_database_change_no_job(self):
        self.use_database(postgres().create_database())
        for setting in ("bytea_output = escape", "extra_float_digits = -15", "DateStyle = German",
                        "IntervalStyle = sql_standard", "client_encoding = LATIN1",
                        "standard_conforming_strings = off", "search_path = shop",
                        "default_transaction_isolation = serializable", "array_nulls = off"):
            self.db.execute(f"ALTER DATABASE {self.db.info.dbname} SET {setting}")
        self.db.execute("CREATE SCHEMA shop; SET search_path = shop")
        self.command("migrate")
        self.add(Item(b"\\x\0\xff", group="日本\\", lease=61.25, run_at="2020-02-03T04:05:06.5Z"))
        self.db.execute(
            "CREATE TABLE seen (isolation text); "
            "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seen "
            "VALUES (current_setting('transaction_isolation')); RETURN NULL; END $$; "
            "CREATE TRIGGER note AFTER DELETE ON holdfast_outbox EXECUTE FUNCTION note()")
        _, gate, request = self.hold_call()
        (job,) = request.jobs
        self.assertEqual(
            (job.body, job.group, job.lease.ToMilliseconds(), job.run_at.ToJsonString()),
            (b"\\x\0\xff", "日本\\", 61250, "2020-02-03T04:05:06.500Z"))
        self.assertIn(self.queue, self.command("status").stdout)
        gate.open()
        self.drain()
        self.assertEqual(self.column("TABLE seen"), ["read committed"])

    def test_relay_does_not_listen_in_a_shared_session(self):
        direct = self.url
        for round_robin in (True, False) * 2:
            with postgres().bouncer(direct, round_robin=round_robin) as self.url:
                relay = self.relay()
                relay.wait_until(lambda: "only polls" in self.last_relay.log_tail())
                relay.stop()
                # Each open transaction occupies one of the pool's backends.
                for client in [self.connect() for _ in range(6)]:
                    self.assertEqual(client.execute("SELECT pg_listening_channels()").rowcount, 0)

    def test_relay_listens_through_a_pool_in_session_mode(self):
        self.url = self.enterContext(postgres().bouncer(self.url, "session"))
        self.relay("--poll=1h")
        for n in range(3):
            self.add(n)
            self.drain()
        self.assertNotIn("only polls", self.last_relay.log_tail())

    def test_limit_of_series_stops_only_new_tables_and_is_named(self):
        def begin_series(name):
            self.hf.call("Enqueue", queue=self.queue, request_id=name, request_sequence=1,
                         request_id_lifetime={"seconds": 3600})

        names = [str(uuid.uuid4()) for _ in range(1000)]
        with ThreadPoolExecutor(50) as pool:
            list(pool.map(begin_series, names))
        # The relay would prefer another series to this one, as it does after a restart.
        self.db.execute("INSERT INTO holdfast_outbox_claims (queue, series, sequence) "
                        "VALUES (%s, %s, 1)", [self.queue, names[0]])
        self.add(1)
        self.command("migrate", "--table=other")
        self.db.execute("INSERT INTO other (queue, body) VALUES (%s, '2')", [self.queue])
        other = self.relay("--table=other")
        self.expect(1)
        other.wait_until(lambda: "1000 series" in self.command("status", "--table=other").stdout)
