"""The short chaos run, and the proof that its check can fail."""

from tests.outbox import workload
from tests.outbox.chaos import Chaos
from tests.outbox.gate import GateCase


class ChaosRun(GateCase):
    def test_each_commit_gives_one_job(self):
        with Chaos() as chaos:
            chaos.start()
            chaos.phase("each fault once", 3600, chaos.faults)

    def test_check_finds_each_kind_of_damage(self):
        self.db.execute("CREATE TABLE orders (n integer)")
        workload.produce(self.url, range(3, 4))
        self.crash_after_call()
        self.db.execute("DELETE FROM holdfast_outbox_claims")
        workload.produce(self.url, range(24, -1, -6))
        self.db.execute("DELETE FROM holdfast_outbox WHERE body = '6'")
        self.add(9, queue="first")
        self.relay()
        self.drain()
        found = workload.violations(set(self.column("SELECT n FROM orders")),
                                    [(job.id, job.data) for job in self.jobs("first")])
        self.assertEqual(
            found, ["6 has no job", "9 did not commit", "3 has 2 jobs", "0 was overtaken"])
