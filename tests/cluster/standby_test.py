"""A cluster with a standby 70 ms away: standby_test.py HOLDFAST [TEST...]"""

import shutil
import time

from tests.api.contract.calls import Caller
from tests.cluster.standby_case import AWAIT_STANDBYS_S, SKIP_AFTER_S, StandbyCase, pass_on
from tests.cluster.standby_load import Forwarder, body_of, numbers_in, queues_by_shard
from tests.harness import overlap
from tests.harness.wait import PATIENCE_S, wait_until


class Outage(StandbyCase):
    def test_no_call_waits_for_an_absent_standby_and_the_outbox_goes_on(self):
        regions = self.start()
        source, target = queues_by_shard(regions[1], 2)
        pass_on(regions[10], source, target)  # A standby forwards its clients' calls.

        # A call that waited would end only when the standby is skipped, in every attempt.
        def ends_before_the_skip():
            regions.heal("west")
            regions.wait_protected(10)
            regions.wait_copied(10)
            begin = time.monotonic()
            regions.silence("west")
            pass_on(regions[1], source, target)
            return time.monotonic() - begin < SKIP_AFTER_S - 1

        wait_until(ends_before_the_skip)
        # These follow a transfer that the standby never confirms.
        pass_on(regions[2], source, target)
        self.assertFalse(regions.is_protected(10))
        regions[10].kill()
        regions.heal("west")
        for node in regions.nodes_in("east"):
            pass_on(node, source, target)
            pass_on(node, target, source)
        self.assertIn("standby 10 is not protected", " ".join(self.status(regions[1])["warnings"]))

        regions[10].start()
        regions.wait_protected(10)


class Restart(StandbyCase):
    def test_voters_wait_10_s_for_a_dead_standby_and_then_serve(self):
        regions = self.start()
        regions[1].cli("enqueue", "q", "kept")
        for node in regions.nodes.values():
            node.kill()
        begin = time.monotonic()
        for node in regions.nodes_in("east"):
            node.start()
        regions[1].wait_ready()
        self.assertGreaterEqual(time.monotonic() - begin, AWAIT_STANDBYS_S)
        self.assertEqual(self.ready_bodies(regions[1], "q"), [b"kept"])


class WayBack(StandbyCase):
    def test_old_machines_return_as_standbys_and_take_over_under_load(self):
        regions = self.start()
        ring = queues_by_shard(regions[1], 2)
        Caller([regions[1]]).call("Enqueue", queue=ring[0],
                                  jobs=[{"body": body_of(number)} for number in range(50)])
        regions.wait_copied(10)
        regions.lose("east")
        new = regions.fail_over(10)
        regions.heal("east")
        for number in (1, 2, 3):
            self.check_is_fenced(regions[number].start())
            shutil.rmtree(regions[number].data)
            regions.add_standby(number, "east", via=10)
        for number in (1, 2, 3):
            regions.wait_protected(number, via=10)

        lease = Caller([new]).lease("held")
        with Forwarder(new, {ring[0]: ring[1], ring[1]: ring[0]}) as worker:
            wait_until(lambda: worker.forwarded)
            new.cli("cluster", "switchover", "--to", "1,2,3", "--wait-timeout", f"{PATIENCE_S}s")
            before = worker.forwarded
            wait_until(lambda: worker.forwarded > before)
        states = {member["node_id"]: member["state"] for member in self.status(new)["members"]}
        self.assertEqual(states, {1: "voter", 2: "voter", 3: "voter", 10: "standby"})

        # The east no longer needs the west.
        regions.lose("west")
        Caller([regions[1]]).call("Delete", leases=[lease])
        wait_until(lambda: numbers_in(regions[1], ring) == set(range(50)))
        wait_until(lambda: sum(len(self.ready_bodies(regions[1], name)) for name in ring) == 50)


if __name__ == "__main__":
    overlap.main()
