"""A failover to a standby 70 ms away, and its fence: failover_test.py HOLDFAST [TEST...]"""

import concurrent.futures
import json
import os
import pathlib
import time
import unittest

import grpc

from tests.api.contract.calls import HOUR, Caller, lead
from tests.api.contract.stubs import v1
from tests.cluster.standby_case import AWAIT_STANDBYS_S, SKIP_AFTER_S, StandbyCase, pass_on
from tests.cluster.standby_load import Forwarder, body_of, numbers_in, queues_by_shard
from tests.harness.process import Process, ProcessFailed
from tests.harness.regions import ANY_CODE
from tests.harness.wait import PATIENCE_S, wait_until

TRAVELLERS = 200
CLUSTERS_MAX = 4


def identity_of(node):
    return json.loads((node.data / "identity.json").read_text())


def time_of_hand_out(node):
    """Asks for a job until the node gives one, or else returns None when it has stopped."""
    def reserve():
        if not node.running():
            return [None]
        # A shorter timeout could drop a response that has the job.
        jobs = node.stubs[0].Reserve(v1.ReserveRequest(queues=["q"]), timeout=PATIENCE_S).jobs
        return [time.monotonic()] if jobs else []

    return wait_until(reserve, "the node to stop", ignore=grpc.RpcError)[0]


class Recovery(StandbyCase):
    def lose_east_amid_transfers(self, regions):
        """Returns the jobs' queues, or None if a stall may have left the standby unprotected."""
        ring = queues_by_shard(regions[1], 2)
        # The balancer leaves them there.
        lead(regions[1], 1, 0)
        lead(regions[2], 2, 1)
        with Forwarder(regions[3], {ring[0]: ring[1], ring[1]: ring[0]}) as worker:
            for first in range(0, TRAVELLERS, 10):
                jobs = [{"body": body_of(first + number)} for number in range(10)]
                Caller([regions[3]]).call("Enqueue", queue=ring[first // 10 % 2], jobs=jobs)
            wait_until(lambda: worker.forwarded)
            regions.wait_protected(10)
            begin = time.monotonic()
            regions.wait_copied(10)
            # Now only shard 0 reaches the standby. It must not get the departures to shard 1.
            regions.silence_link(2, 10)
            before, silenced = worker.forwarded, time.monotonic()
            wait_until(lambda: worker.forwarded > before + 3 * TRAVELLERS
                       or time.monotonic() > silenced + 0.5)
            regions.lose("east")
            return ring if time.monotonic() - begin < SKIP_AFTER_S else None

    def test_a_protected_standby_keeps_every_travelling_job(self):
        for _ in range(CLUSTERS_MAX):
            regions = self.start()
            if ring := self.lose_east_amid_transfers(regions):
                break
            regions.close()
        else:
            self.fail(f"in each of {CLUSTERS_MAX} clusters, the loss of the region took more than "
                      f"{SKIP_AFTER_S} s, so no standby was certainly protected")

        regions[10].kill()
        report = json.loads(regions.recover(10, "--unsafe", "--fence", "--format=json").stdout)
        self.assertEqual(report["lost_transfers"], [])
        new = regions[10].start().wait_ready()
        wait_until(lambda: numbers_in(new, ring) == set(range(TRAVELLERS)))
        pass_on(new, *queues_by_shard(new, 2, "later"))

    def test_ids_and_tokens_are_unique_and_all_leases_end(self):
        regions = self.start()
        old = Caller([regions[1]])
        queues = queues_by_shard(regions[1], 2)
        copied = [old.lease(name) for name in queues]
        regions.wait_copied(10)
        # The standby never learns of these ids and tokens.
        regions.cut("west")
        old.call("Release", leases=copied)
        lost = [lease for name in queues for lease in (old.take(name).lease, old.lease(name))]
        regions.lose("east")

        new = regions.fail_over(10)
        for lease in copied + lost:
            response = new.stubs[0].Touch(v1.TouchRequest(leases=[lease]), timeout=PATIENCE_S)
            self.assertTrue(response.results[0].error.code, lease)
        for name, lease in zip(queues, copied, strict=True):
            (again,) = Caller([new]).call("Reserve", queues=[name], max_jobs=9, lease=HOUR).jobs
            self.assertEqual(again.id, lease.job_id)
            self.assertGreater(again.lease.token, max(other.token for other in lost))
            self.assertGreater(Caller([new]).add(name), max(other.job_id for other in lost))

    def test_an_interrupted_recovery_runs_again_and_fences(self):
        regions = self.start(["east"])
        before = Caller([regions[1]]).add("q", body=b"kept")
        regions.wait_copied(10)
        regions.lose("east")
        standby = regions[10]
        standby.stop()
        old_cluster = identity_of(standby)["cluster_id"]
        # The command blocks at this pipe, after it has rewritten the logs.
        pipe = standby.data / "recovery-ids"
        os.mkfifo(pipe)
        with Process(regions.recover_line(10, "--unsafe", "--fence")) as command:
            writer = command.wait_until(lambda: os.open(pipe, os.O_WRONLY | os.O_NONBLOCK),
                                        ignore=OSError)
        os.close(writer)
        pipe.unlink()
        self.assertNotEqual(standby.start().wait(), 0)
        self.assertIn("interrupted", standby.log_tail())

        for flags in ([], ["--fence"]):  # The fence is remembered. The second run changes nothing.
            report = json.loads(regions.recover(10, "--unsafe", *flags, "--format=json").stdout)
            self.assertEqual(report["fenced_cluster_id"], old_cluster)
        standby.start().wait_ready()
        self.assertEqual(self.ready_bodies(standby, "q"), [b"kept"])
        self.assertGreater(Caller([standby]).add("q"), before + 2**32)
        regions.heal("east")
        self.check_is_fenced(regions[1].start())


class Fence(StandbyCase):
    def test_a_fenced_node_stays_stopped_and_keeps_its_data(self):
        regions = self.start()
        regions.add_standby(11, "north").wait_ready()
        regions.wait_copied(11)
        regions.cut("west")
        regions[1].cli("enqueue", "q", "only in the old cluster")
        regions.wait_copied(2)
        regions.wait_copied(3)
        regions[3].stop()
        new = regions.fail_over(10)
        regions.heal("west")
        # Two running voters, the other standby, and a voter that starts only now.
        for node in (regions[1], regions[2], regions[11]):
            self.check_is_fenced(node)
        self.check_is_fenced(regions[3].start())
        new.cli("enqueue", "q", "new")

        new.kill()
        for node in (regions[1], regions[2], regions[3], regions[11]):
            node.start()
            wait_until(lambda node=node: not node.running() or (node.data / "ports.json").exists())
            self.assertFalse(node.running(), "a fenced node has started")
            self.check_is_fenced(node)

        regions.recover(2, "--unsafe", "--generation=2")
        rescued = regions.start(2).wait_ready()
        self.assertEqual(self.ready_bodies(rescued, "q"), [b"only in the old cluster"])

    def check_no_old_job_after_a_power_cut(self, voters):
        regions = self.start(["east"] * voters)
        regions[1].cli("enqueue", "q", "runs in the west")
        regions.wait_copied(10)
        regions.lose("east")
        new = regions.fail_over(10)
        self.assertEqual(Caller([new]).take("q").body, b"runs in the west")

        # The nodes return before their network, with enough time for an election.
        begin = time.monotonic()
        nodes = [node.start() for node in regions.nodes_in("east")]
        for node in nodes:
            node.ports()
        with concurrent.futures.ThreadPoolExecutor(voters) as workers:
            hand_outs = [workers.submit(time_of_hand_out, node) for node in nodes]
            concurrent.futures.wait(hand_outs, timeout=AWAIT_STANDBYS_S - 4)
            regions.heal("east")
        for handed_out in filter(None, (hand_out.result() for hand_out in hand_outs)):
            # On a stalled machine, their wait may end before the network returns.
            self.assertGreaterEqual(handed_out - begin, AWAIT_STANDBYS_S, "an old job ran")
        for node in nodes:
            self.check_is_fenced(node)

    def test_a_region_that_regains_power_hands_out_no_old_job(self):
        self.check_no_old_job_after_a_power_cut(voters=3)

    def test_a_single_voter_that_regains_power_hands_out_no_old_job(self):
        self.check_no_old_job_after_a_power_cut(voters=1)


class NoFence(StandbyCase):
    def test_only_a_standby_can_fence_and_only_if_asked_to(self):
        regions = self.start()
        regions[3].stop()
        before = identity_of(regions[3])
        refused = regions.recover(3, "--unsafe", "--fence", codes=[1])
        self.assertIn("--fence works only on a standby", refused.stderr)
        self.assertEqual(identity_of(regions[3]), before)

        regions[10].stop()
        self.assertIn("not fenced", regions.recover(10, "--unsafe", "--force").stderr)
        new_cluster = self.status(regions[10].start().wait_ready())["cluster_id"]
        regions[3].start()
        for node in regions.nodes_in("east"):
            node.wait_until(lambda node=node: any(
                f"taken over as cluster {new_cluster}" in member.get("problem", "")
                for member in self.status(node)["members"]), "the old cluster's warning")
        regions[10].wait_until(lambda: "is not fenced" in str(self.status(regions[10])["warnings"]),
                               "the new cluster's warning")
        for node in regions.nodes_in("east"):
            Caller([node]).add("q")
            self.assertFalse((node.data / "fenced").exists())

        # A forgotten fence can be added.
        regions[10].stop()
        self.assertIn("is fenced", regions.recover(10, "--unsafe", "--fence").stdout)
        self.assertEqual(self.status(regions[10].start().wait_ready())["cluster_id"], new_cluster)
        for node in regions.nodes_in("east"):
            wait_until((node.data / "fenced").exists)

    def test_a_standby_refuses_to_fence_a_healthy_cluster(self):
        regions = self.start()
        regions.wait_copied(10)
        regions[10].stop()
        before = identity_of(regions[10])
        dry_run = regions.recover(10, "--dry-run", "--fence")
        self.assertIn("--unsafe would be refused", dry_run.stderr)
        refused = regions.recover(10, "--unsafe", "--fence", codes=[1])
        self.assertIn("nothing was changed: the old cluster still has a majority", refused.stderr)
        self.assertEqual(identity_of(regions[10]), before)
        regions[10].start()
        regions.wait_protected(10)


class Variants(StandbyCase):
    def test_an_unprotected_standby_of_a_placed_cluster_names_its_lost_transfers(self):
        regions = self.start(["east"] * 4, shards=3, replicas=3)
        first, wait = regions[1], ("--wait", "--wait-timeout", PATIENCE_S)
        wait_until(lambda: first.ask("cluster", "placement")["placed"], ignore=ProcessFailed)
        first.cli("cluster", "placement", *wait)
        for shard, nodes in enumerate(("1,2,3", "2,3,4", "1,2,3")):
            wait_until(lambda s=shard, n=nodes: first.cli("cluster", "place", s, n),
                       ignore=ProcessFailed)
        first.cli("cluster", "placement", *wait)
        zero, one, two = queues_by_shard(first, 3)
        first.cli("enqueue", one, "0", "--delay=1h")
        pass_on(first, two, one)
        regions.wait_protected(10)
        regions.wait_copied(10)

        regions[10].stop()
        # A second transfer leaves only after the source has noted the end of the first.
        for source, target in 2 * ((zero, one), (one, zero), (zero, two)):
            pass_on(first, source, target)
        # Shard 1 loses its majority, so the standby catches up only with the others.
        regions[3].kill()
        regions[4].kill()
        wait_until(lambda: self.status(first)["leaders"][1] == 0)
        regions[10].start()
        regions.wait_copied(10, shards=(0, 2))
        self.assertFalse(regions.is_protected(10))
        regions.lose("east")
        regions[10].stop()

        for flags in (["--dry-run"], ["--unsafe", "--fence"]):
            done = regions.recover(10, *flags, "--format=json")
            pairs = [(gap["from_shard"], gap["to_shard"])
                     for gap in json.loads(done.stdout)["lost_transfers"]]
            self.assertEqual(pairs, [(0, 1)])
            self.assertIn("they left shard 0, and this node's copy of shard 1", done.stderr)
        new = regions[10].start().wait_ready()
        self.assertEqual(Caller([new]).call("GetQueue", name=one).counts.delayed, 1)
        # The channels whose ends disagree work again.
        pass_on(new, zero, one)
        pass_on(new, one, zero)
        regions.heal("east")
        self.check_is_fenced(regions[4].start())

    def test_the_fence_works_with_tls(self):
        regions = self.start(tls=True)
        regions[1].cli("enqueue", "q", "kept")
        regions.wait_copied(10)
        new = regions.fail_over(10, from_living=True)
        for node in regions.nodes_in("east"):
            self.check_is_fenced(node)
        self.assertIn("kept", new.cli("reserve", "q").stdout)

    def test_fenced_nodes_with_rejoin_keep_their_data_and_found_no_cluster(self):
        regions = self.start(rejoin="yes")
        old_cluster = identity_of(regions[1])["cluster_id"]
        new = regions.fail_over(10, from_living=True)
        for node in regions.nodes_in("east"):
            self.check_is_fenced(node)
        new.stop()
        for node in regions.nodes_in("east"):
            node.start()
        for node in regions.nodes_in("east"):
            node.wait_until(lambda node=node: "only joins a cluster" in node.log_tail())
            kept = pathlib.Path(f"{node.data}.removed/identity.json")
            self.assertEqual(json.loads(kept.read_text())["cluster_id"], old_cluster)
            self.assertNotEqual(node.cli("health", "--timeout=1s", codes=ANY_CODE).returncode, 0)

        new.start().wait_ready()
        regions.add_standby(1, "east", via=10, rejoin="yes")
        regions.wait_copied(1, via=10)
        self.assertTrue(pathlib.Path(f"{regions[1].data}.removed/fenced").exists())


if __name__ == "__main__":
    unittest.main()
