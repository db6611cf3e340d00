"""The relay logs the cluster's warnings, and rejects no committed row for them."""

from tests.outbox.case import Case


class Warnings(Case):
    @property
    def env(self) -> dict[str, str]:
        return super().env | {"HOLDFAST_WARNINGS": "error"}

    def test_row_with_a_warning_becomes_a_job(self) -> None:
        relay = self.relay()
        for n in range(2):
            self.add(n, delay="2h", ttl="1h")
            self.drain()
        self.assertEqual((self.data(state="delayed"), self.refusals()), ([0, 1], []))
        self.assertRegex(relay.log_tail(), rf"WARN.* queue {self.queue}: .*\[delay_beyond_ttl]")
        self.assertEqual(relay.log_tail().count("[delay_beyond_ttl]"), 1)

    def test_row_that_expired_in_an_outage_is_no_mistake(self) -> None:
        self.add(1, ttl="1h")
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() - interval '2h'")
        relay = self.relay()
        self.drain()
        self.assertNotIn("delay_beyond_ttl", relay.log_tail())
