"""Warnings together with a stopped shard, streams that end early, limits and clock steps."""

import functools
import json
import signal
from typing import Any

import grpc

from tests.api.contract.streams import Stream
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

    def work(self, node: FeatureNode, max_attempts: int = 1, token: str = "") -> Stream:
        """Opens a strict worker. Both queues allow one attempt."""
        metadata = [(REJECT, "worker_retries_ignored")]
        metadata += [("authorization", f"Bearer {token}")] if token else []
        request = v1.WorkRequest(subscribe={
            "queues": [STOPPED, SERVING], "credits": 1, "lease": {"seconds": 3600},
            "max_attempts": {STOPPED: max_attempts, SERVING: max_attempts}})
        method = functools.partial(self.stub(node).Work, metadata=metadata)
        return self.enterContext(Stream(method, request))

    def begin_check(self, token: str = "") -> Stream:
        """Returns a worker of node 1 whose check waits for the stopped shard.

        The wait lasts about 2 s. A stalled test can miss it, so assertions must also hold then.
        """
        self.stop_shard()
        stream = self.work(self.node, token=token)
        self.node.wait_until(self.active_workers)
        return stream

    def active_workers(self) -> list[Any]:
        workers = self.quiet("Manage/ListWorkers").get("workers", [])
        return [each for each in workers if each["state"] == "WORKER_STATE_ACTIVE"]

    def add_job(self, node: FeatureNode) -> int:
        return int(node.text(f"enqueue {SERVING} x"))

    def assert_first_hand_out(self, node: FeatureNode, job_id: int, token: str = "") -> None:
        (job,) = self.work(node, token=token).until_parts("jobs", 1)
        self.assertEqual((job.id, job.attempts), (job_id, 1))

    def test_strict_worker_gets_the_jobs_of_its_other_queue(self) -> None:
        self.stop_shard()
        for node in (self.node, self.nodes[2]):
            self.assert_first_hand_out(node, self.add_job(node))
        self.assertIn("[worker_retries_ignored]", str(self.work(self.node, max_attempts=2).end()))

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

    def test_graceful_stop_ends_a_check(self) -> None:
        stream = self.begin_check()
        self.node.signal(signal.SIGTERM)
        self.assertIsNotNone(stream.end())
        self.assertEqual(stream.call.code(), grpc.StatusCode.UNAVAILABLE)
        # A broken connection has the same code, but another message.
        self.assertIn("about to stop", stream.call.details())
        self.channel.close()
        self.assertEqual(self.node.wait(), 0, self.node.log_tail())

    def test_disconnect_during_a_check_leaves_no_worker(self) -> None:
        self.begin_check()
        self.channel.close()
        self.node.wait_until(lambda: not self.active_workers())
        self.assert_first_hand_out(self.node, self.add_job(self.node))

    def test_worker_that_is_revoked_during_its_check_gets_no_job(self) -> None:
        create = f"token create --data-dir {self.node.data}"
        admin = self.node.text(f"{create} admin").strip()
        token = self.node.text(f"{create} worker --allow work:*,inspect:*").strip()
        self.node.client_env["HOLDFAST_TOKEN"] = admin
        self.headers["Authorization"] = f"Bearer {admin}"
        stream = self.begin_check(token)
        self.quiet("Tokens/RevokeToken", name="worker")
        revoked = self.headers | {"Authorization": f"Bearer {token}"}
        wait_until(lambda: self.node.request("POST", "/v1/Tokens/GetIdentity", "{}",
                                             revoked)[0] == 401)
        job_id = self.add_job(self.node)
        stream.end()
        self.assertEqual((stream.call.code(), stream.parts("jobs")),
                         (grpc.StatusCode.UNAUTHENTICATED, []))
        self.assert_first_hand_out(self.node, job_id, admin)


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
        for code in codes:
            # A default channel replaces a status of more than 8 KiB with another error.
            with self.assertRaises(grpc.RpcError) as caught:
                stub.Enqueue(request, timeout=PATIENCE_S, metadata=[(REJECT, code)])
            self.assertEqual(caught.exception.code(), grpc.StatusCode.FAILED_PRECONDITION)
            self.assertIn(f"[{code}]", caught.exception.details())
            self.assertLess(len(caught.exception.details()), 600)
        self.assertEqual(self.count(queue, "total_enqueued"), 0)
        warnings = stub.Enqueue(request, timeout=PATIENCE_S).warnings
        self.assertCountEqual([each.code for each in warnings], codes)
        self.assertLess(max(each.ByteSize() for each in warnings), 600)
        self.assertEqual(self.count(queue, "delayed"), JOBS_MAX)

    def test_full_queue_keeps_both_its_limit_and_the_warning(self) -> None:
        self.start()
        self.set_queue(max_jobs=1)
        status, error = self.post("Enqueue?warnings=error&silence_warnings=job_refused",
                                  queue="q", jobs=[DOOMED] * 2)
        self.assertEqual((status, self.count("q", "total_enqueued")), (409, 0))
        self.assertIn("[delay_beyond_ttl]", error["message"])
        response = self.node.call("Enqueue", queue="q", jobs=[DOOMED] * 2)
        self.assertCountEqual([each["code"] for each in response["warnings"]],
                              ["delay_beyond_ttl", "job_refused"])
        self.assertIn("QUEUE_FULL", json.dumps(response["results"][1]))
        self.assertEqual(self.post("Enqueue?warnings=error", queue="q", jobs=[DOOMED])[0], 409)
        self.assertEqual(self.count("q", "total_enqueued"), 1)

    def test_full_disk_is_reported_first_and_a_deletion_still_warns(self) -> None:
        self.start()
        self.quiet("Push/PutSubscriber", queue="q", subscriber={"queue": "billing"})
        self.node.settings["min_free_bytes"] = "1000TiB"
        self.node.restart().wait_ready()
        self.node.wait_until(lambda: self.post("Enqueue", queue="probe", jobs=[{}])[0] == 507)
        for method in ("Enqueue", "Enqueue?warnings=error"):
            self.assertIn("DISK_FULL", str(self.post(method, queue="probe", jobs=[DOOMED])))
        self.rejected_then_warned("queue_delete_removes_more",
                                  lambda: self.post("GetQueue", name="q")[0],
                                  "DeleteQueue", name="q")

    def test_clock_steps_neither_hide_nor_cause_a_warning(self) -> None:
        clock = SteppedClock(self.enterContext(temporary_folder()))
        self.start(env=clock.env)
        self.set_queue(ttl="1h")
        for offset_s in (86_400, -86_400):
            clock.set(offset_s)
            self.enqueue(delay="59m")
            self.rejected_then_warned("delay_beyond_ttl", lambda: self.count("q", "total_enqueued"),
                                      "Enqueue", queue="q", jobs=[{"delay": "61m"}])


if __name__ == "__main__":
    overlap.main()
