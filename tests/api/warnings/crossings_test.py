"""Warnings together with a stopped shard, limits and clock steps."""

import functools
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.api.features.feature_node import FeatureNode
from tests.api.warnings.warning_case import ORDERED, WarningCase
from tests.harness import overlap
from tests.harness.clock import SteppedClock
from tests.harness.cluster import member_settings
from tests.harness.process import ProcessFailed, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

SERVING, STOPPED = "mail-1-2", "mail"  # queues in shard 0 and shard 1
DOOMED = {"delay": "2h", "ttl": "1h"}
REJECT = "holdfast-reject-warnings"
ACCEPT = "holdfast-accept"
JOBS_MAX = 1000
REQUEST_BYTES_MAX = 16 << 20


class CrossingCase(WarningCase):
    def stub(self, node: FeatureNode) -> Any:
        options = [("grpc.use_local_subchannel_pool", 1)]
        self.channel = self.enterContext(grpc.insecure_channel(node.address, options))
        return v1.HoldfastStub(self.channel)

    def count(self, queue: str, counter: str) -> int:
        return int(self.quiet("GetQueue", name=queue)["counts"][counter])


class StoppedShardTest(CrossingCase):
    """Node 1 has no replica of shard 1, and node 3 keeps the last one."""

    def setUp(self) -> None:
        first, *others = ({"replicas": 3, "min_free_bytes": "64MiB", **settings}
                          for settings in member_settings(5))
        self.nodes = [FeatureNode(self, **settings) for settings in others]
        self.start(**first)
        self.nodes.insert(0, self.node)
        for shard, homes in enumerate(("1,2,3", "3,4,5")):
            # A new cluster rejects this until it has made its first placement.
            place = ("cluster", "place", shard, homes, "--wait", "--wait-timeout", PATIENCE_S)
            wait_until(functools.partial(self.node.cli, *place), ignore=ProcessFailed)
        for shard, queue in enumerate((SERVING, STOPPED)):
            self.node.text(f"queue set {queue} --max-attempts 1")
            self.assertEqual(self.node.answer(f"queue get {queue}")["shard"], shard)

    def stop_shard(self) -> None:
        for node in self.nodes[3:]:
            node.kill()

    def test_follow_up_for_a_stopped_shard_keeps_its_group_and_stalls_nothing(self) -> None:
        self.set_queue(STOPPED, **ORDERED)
        self.enqueue(SERVING, group="anna")
        (job,) = self.node.reserve(SERVING)
        self.stop_shard()
        self.node.call("Complete", lease=job["lease"], follow_ups=[{"queue": STOPPED, "job": {}}])
        for node in self.nodes[3:]:
            node.start()
        (arrived,) = wait_until(lambda: self.post("Reserve", queues=[STOPPED])[1].get("jobs"))
        self.assertEqual(arrived["group"], "anna")

    def test_empty_kick_succeeds_without_its_dead_letter_queue(self) -> None:
        self.set_queue(SERVING, dead_letter_queue=STOPPED)
        self.enqueue(SERVING)
        (job,) = self.node.reserve(SERVING)
        self.quiet("Release", leases=[job["lease"]], mode="RELEASE_MODE_FAIL")
        wait_until(lambda: self.nodes[2].call("Kick", queue=SERVING, max_jobs=1).get("warnings"))
        self.stop_shard()
        for node in (self.node, self.nodes[2]):
            response = node.call("Kick?warnings=error", queue=SERVING, max_jobs=1)
            self.assertEqual(int(response["kicked_jobs"]), 0)


class LimitsTest(CrossingCase):
    def test_largest_enqueue_gets_each_code_once_or_a_short_rejection(self) -> None:
        self.start()
        queue, stub = "q" * 200, self.stub(self.node)
        self.set_queue(queue, **ORDERED)
        job = {"body": bytes(16_750), "delay": {"seconds": 7200}, "ttl": {"seconds": 3600}}
        request = v1.EnqueueRequest(queue=queue, jobs=[job] * JOBS_MAX)
        request.jobs[0].body += bytes(REQUEST_BYTES_MAX - request.ByteSize())
        self.assertEqual(request.ByteSize(), REQUEST_BYTES_MAX)
        codes = ["delay_beyond_ttl", "job_without_group"]
        for code, other in codes, codes[::-1]:
            # A default channel replaces a status of more than 8 KiB with another error.
            with self.assertRaises(grpc.RpcError) as caught:
                stub.Enqueue(request, timeout=PATIENCE_S,
                             metadata=[(REJECT, code), (ACCEPT, other)])
            self.assertEqual(caught.exception.code(), grpc.StatusCode.FAILED_PRECONDITION)
            self.assertIn(f"[{code}]", caught.exception.details())
            self.assertLess(len(caught.exception.details()), 600)
        self.assertEqual(self.count(queue, "total_enqueued"), 0)
        warnings = stub.Enqueue(request, timeout=PATIENCE_S, metadata=[(ACCEPT, codes[0])]).warnings
        self.assertEqual([each.code for each in warnings], codes[1:])
        self.assertLess(max(each.ByteSize() for each in warnings), 600)
        self.assertEqual(self.count(queue, "delayed"), JOBS_MAX)

    def test_accepted_guard_keeps_the_limit_of_a_full_queue(self) -> None:
        self.start()
        self.set_queue(max_jobs=1)
        self.enqueue()
        self.failed(409, "WARNING_REJECTED", "Enqueue", queue="q", jobs=[DOOMED])
        self.failed(507, "QUEUE_FULL_JOBS", "Enqueue?accept=delay_beyond_ttl", queue="q",
                    jobs=[DOOMED])
        self.assertEqual(self.count("q", "total_enqueued"), 1)

    def test_full_disk_is_reported_before_a_guard(self) -> None:
        self.start()
        self.node.settings["min_free_bytes"] = "1000TiB"
        self.node.restart().wait_ready()
        self.node.wait_until(lambda: self.post("Enqueue", queue="probe", jobs=[{}])[0] == 507)
        for method in ("Enqueue", "Enqueue?warnings=error"):
            self.assertIn("DISK_FULL", str(self.post(method, queue="probe", jobs=[DOOMED])))

    def test_clock_steps_neither_hide_nor_cause_a_guard(self) -> None:
        clock = SteppedClock(self.enterContext(temporary_folder()))
        self.start(env=clock.env)
        self.set_queue(ttl="1h")
        for offset_s in (86_400, -86_400):
            clock.set(offset_s)
            self.enqueue(delay="59m")
            self.guarded("delay_beyond_ttl", lambda: self.count("q", "total_enqueued"),
                         "Enqueue", queue="q", jobs=[{"delay": "61m"}])


if __name__ == "__main__":
    overlap.main()
