"""The relay logs the cluster's warnings, and rejects no committed row for them."""

from holdfast_queue import Item

from tests.outbox.case import Case


class Warnings(Case):
    @property
    def env(self) -> dict[str, str]:
        return super().env | {"HOLDFAST_WARNINGS": "error"}

    def test_row_that_could_never_run_arrives_buried(self) -> None:
        relay = self.relay()
        for n in range(2):
            self.add(n, delay="2h", ttl="1h")
            self.drain()
        self.assertEqual((self.data(state="buried"), self.refusals()), ([0, 1], []))
        self.assertRegex(relay.log_tail(), rf"WARN.* queue {self.queue}: .*\[delay_beyond_ttl]")
        self.assertEqual(relay.log_tail().count("[delay_beyond_ttl]"), 1)

    def test_guards_stop_no_row(self) -> None:
        self.queue += ".fifo"
        self.node.cli("queue", "set", self.queue, "--group-ordered")
        started = self.hf.enqueue(self.queue, 0, group="a", dedup_key="k")
        self.hf.reserve(self.queue)
        self.node.cli("jobs", "cancel", started)
        self.add(Item(1, group="b", dedup_key="k"), 2, Item(3, group="c"))
        self.relay()
        self.drain()
        self.assertEqual((self.data(state="buried"), sorted(self.data()), self.refusals()),
                         ([1], [2, 3], []))

    def test_row_that_expired_in_an_outage_is_no_mistake(self) -> None:
        self.add(1, ttl="1h")
        self.db.execute("UPDATE holdfast_outbox SET created_at = now() - interval '2h'")
        relay = self.relay()
        self.drain()
        self.assertNotIn("delay_beyond_ttl", relay.log_tail())
