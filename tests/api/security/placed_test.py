"""Limits, tokens, backups, cold and large jobs, and leader hints on one placed cluster."""

import base64
import contextlib
import json
import random
import re
import signal
import unittest
from typing import Any

from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder, holdfast
from tests.harness.cluster import member_settings
from tests.harness.wait import PATIENCE_S, wait_until

SHARDS = 2
# More than the default limit of a message.
BODY_BYTES_MAX = 17 << 20
HOT_JOBS_MAX = 1000
COLD_JOBS = 2 * HOT_JOBS_MAX
# A move needs six reserves free.
SETTINGS = {"shards": SHARDS, "replicas": 3, "min_free_bytes": "64MiB", "unflushed_bytes": "1MiB",
            "max_body_bytes": BODY_BYTES_MAX, "max_hot_jobs": HOT_JOBS_MAX}
WAIT = f"--wait --wait-timeout {PATIENCE_S}"


def encode(body: bytes) -> str:
    return base64.b64encode(body).decode()


def first(responses: Any, field: str) -> Any:
    return next(response[field] for response in responses if field in response)


class PlainWorker:
    """Adds and works jobs through one node and one stream, like a client that knows no hints."""

    def __init__(self, node: SecuredNode, queue: str) -> None:
        self.node, self.queue, self.done = node, queue, 0
        self.send, self.responses = node.admin.stream(
            "Work", subscribe={"queues": [queue], "credits": 1, "lease": "600s"})
        self.lease = self.take()

    def take(self) -> Any:
        added = self.node.add_job(self.queue)
        (job,) = first(self.responses, "jobs")
        assert (job["id"], job["attempts"]) == (added, 1), (added, job)
        return job["lease"]

    def step(self) -> None:
        """Deletes its job and takes the next, so that it always holds a lease."""
        self.done += 1
        self.send({"add_credits": 1, "settlements": [
            {"sequence": self.done, "delete_jobs": {"leases": [self.lease]}}]})
        results = first(self.responses, "results")
        assert "error" not in str(results), results
        self.lease = self.take()


class Placed(InFolder):
    def test_features_work_without_a_replica_and_during_moves(self) -> None:
        holdfast("cert create --node 4")
        self.nodes = {one["node_id"]: SecuredNode(self, advertise_client=one["listen"], **one,
                                                  **SETTINGS) for one in member_settings(4)}
        self.admin = self.nodes[1].with_admin().admin.token
        for node in self.nodes.values():
            node.admin = node.wait_ready().grpc(self.admin)
        wait_until(lambda: self.placement()["placed"])
        self.command("cluster set --balance off")
        self.command(f"cluster drain 1 {WAIT}")
        self.assertEqual(self.placement()["nodes"][0]["copies"], 0)

        # Node 1 keeps no shard until the moves.
        self.check_quotas()
        self.check_queue_limits()
        self.check_revocation()
        self.add_cold_and_largest_jobs()
        self.check_backup()
        self.check_moves()

    def command(self, line: str, at: int = 1) -> Any:
        return json.loads(self.nodes[at].text(f"{line} --format json", token=self.admin))

    def placement(self, at: int = 1) -> Any:
        return self.command("cluster placement", at)

    def queue_in(self, shard: int, prefix: str) -> str:
        """Returns the name of an empty queue."""
        for name in (f"{prefix}{number}" for number in range(100)):
            job = int(self.nodes[1].add_job(name))
            self.nodes[1].admin.call("PurgeQueue", queue=name)
            if job % SHARDS == shard:
                return name
        raise AssertionError(f"no queue in shard {shard}")

    def check_quotas(self) -> None:
        """Node 1 counts the jobs that another node has added, in all shards."""
        node = self.nodes[1]
        queues = [self.queue_in(shard, "quota") for shard in range(SHARDS)]
        limits = {"stored_jobs": 1000, "stored_bytes": 1_000_000}
        tokens = {name: node.token(name, "enqueue:quota*", limits={name: value})
                  for name, value in limits.items()}

        def probe(name: str) -> str:
            # The key keeps the probes from filling the quota themselves.
            return node.post(tokens[name], "Holdfast/Enqueue", queue=queues[0],
                             jobs=[{"body": encode(b"x"), "dedup_key": "probe"}])[1]

        for queue in queues:
            self.nodes[2].admin.call("Enqueue", queue=queue,
                                     jobs=[{"body": encode(bytes(1000))}] * 500)
        wait_until(lambda: all([name.replace("_", " ") in probe(name) for name in limits]))
        self.nodes[2].admin.call("PurgeQueue", queue=queues[1])
        wait_until(lambda: all("job_id" in probe(name) for name in limits))

    def check_queue_limits(self) -> None:
        node, queue = self.nodes[1], self.queue_in(1, "limit")
        node.admin.call("UpdateQueue", queue={"name": queue, "max_jobs": 2, "max_reserved": 1})
        node.admin.call("Enqueue", queue=queue, jobs=[{}] * 2)
        self.assertIn("QUEUE_FULL_JOBS",
                      node.post(self.admin, "Holdfast/Enqueue", queue=queue, jobs=[{}])[1])
        (held,) = node.admin.call("Reserve", queues=[queue], max_jobs=2, lease="600s")["jobs"]

        client = node.grpc(node.token("waiter", f"work:{queue}", limits={"waiting_workers": 1}))
        _, stream = client.stream("Work", subscribe={"queues": [queue], "credits": 2})
        next(stream)
        self.assertEqual(client.code("Reserve", queues=[queue], wait="1s"), "RESOURCE_EXHAUSTED")
        self.nodes[2].admin.call("Delete", leases=[held["lease"]])
        self.assertEqual(len(first(stream, "jobs")), 1)
        stream.cancel()

    def check_revocation(self) -> None:
        node, queue = self.nodes[1], self.queue_in(1, "revoked")
        token = self.nodes[2].token("revoked", f"work:{queue},enqueue:{queue}")
        client = node.grpc(token)
        _, producer = client.stream("EnqueueStream", sequence=1, queue=queue, jobs=[{}])
        _, worker = client.stream("Work", subscribe={"queues": [queue], "credits": 2})
        self.assertEqual(len(first(worker, "jobs")), 1)
        beanstalk = node.beanstalk(token)
        self.nodes[2].text("token revoke revoked", token=self.admin)
        self.assertEqual([end_of(worker), end_of(producer)], ["UNAUTHENTICATED"] * 2)
        with contextlib.suppress(OSError):
            beanstalk.file.read()
        # The ended stream has left no watch that takes the next job.
        job = node.add_job(queue)
        self.assertIn(job, [one["id"] for one in
                            node.admin.call("Reserve", queues=[queue], max_jobs=2)["jobs"]])

    def add_cold_and_largest_jobs(self) -> None:
        node = self.nodes[1]
        self.cold, self.large = self.queue_in(1, "cold"), self.queue_in(1, "large")
        self.bodies = [encode(b"job %d" % number) for number in range(COLD_JOBS)]
        for begin in range(0, COLD_JOBS, 1000):
            node.admin.call("Enqueue", queue=self.cold, jobs=[
                {"body": body, "dedup_key": body} for body in self.bodies[begin:begin + 1000]])
        # These bytes do not compress, and they force a flush.
        body = random.Random(1).randbytes(BODY_BYTES_MAX + 1)
        self.assertIn(f"more than {BODY_BYTES_MAX}",
                      node.post(self.admin, "Holdfast/Enqueue", queue=self.large,
                                jobs=[{"body": encode(body)}])[1])
        self.largest = encode(body[1:])

        def flushes() -> list[int]:
            headers = {"Authorization": f"Bearer {self.admin}"}
            texts = [self.nodes[at].request("GET", "/metrics", None, headers)[1]
                     for at in (2, 3, 4)]
            return [int(re.findall(r"^holdfast_flushes_total (\d+)", text, re.M)[0])
                    for text in texts]

        before = flushes()
        # On a busy machine, the outcome of so large a call may be unknown.
        wait_until(lambda: node.admin.code("Enqueue", queue=self.large, request_id="largest",
                                           jobs=[{"body": self.largest}]) == "OK")
        wait_until(lambda: all(now > old for now, old in zip(flushes(), before, strict=True)))

    def expect_jobs(self, node: SecuredNode) -> None:
        repeat = node.admin.call("Enqueue", queue=self.cold, jobs=[{"dedup_key": self.bodies[-1]}])
        self.assertTrue(repeat["results"][0].get("deduplicated"))
        jobs = [job for _ in range(0, COLD_JOBS, 1000) for job in
                node.admin.call("Reserve", queues=[self.cold], max_jobs=1000, lease="600s")["jobs"]]
        self.assertTrue([job["body"] for job in jobs] == self.bodies, "the cold jobs differ")
        # By HTTP, because the gRPC client takes only 4 MiB.
        text = node.post(self.admin, "Holdfast/Reserve", queues=[self.large])[1]
        (job,) = json.loads(text)["jobs"]
        self.assertTrue(job["body"] == self.largest, "the largest job differs")

    def check_backup(self) -> None:
        node = self.nodes[1]
        monitor = node.token("monitor", "monitor")
        self.assertIn("backup.", node.text("backup create refused", code=1, token=monitor))
        self.command("backup create backup --rate 0")
        holdfast("backup restore backup --data-dir restored")
        restored = SecuredNode(self, data_dir="restored", max_body_bytes=BODY_BYTES_MAX)
        restored.admin = restored.wait_ready().grpc(self.admin)
        self.expect_jobs(restored)
        self.assertEqual(restored.grpc(monitor).code("Tokens/GetIdentity"), "OK")
        restored.kill()

    def hint(self, node: SecuredNode) -> str:
        call = node.admin.start("Enqueue", iter([{"queue": self.probed, "jobs": [{}]}]))
        return str(dict(call.initial_metadata()).get("holdfast-leader", ""))

    def move_off_leader(self, command: str, target: int) -> int:
        """Drains or removes the leader of shard 1, and returns it. `target` is the empty node."""
        self.command(f"cluster drain {target} --undo", target)
        queue = self.queue_in(1, command)

        def named_leader() -> tuple[int, int] | None:
            leader = self.placement(target)["shards"][1]["leader"]
            at = min(self.nodes.keys() - {leader, target})
            is_named = leader and self.hint(self.nodes[at]) == self.nodes[leader].address
            return (leader, at) if is_named else None

        leader, at = wait_until(named_leader)
        worker = PlainWorker(self.nodes[at], queue)
        # The leader cannot go while the target is paused.
        self.nodes[target].signal(signal.SIGSTOP)
        self.command(f"cluster {command} {leader}", at)

        def knows() -> bool:
            node = self.placement(at)["nodes"][leader - 1]
            return bool(node["draining"] or node["state"] == "leaving")

        wait_until(knows)
        self.assertNotEqual(self.hint(self.nodes[at]), self.nodes[leader].address)
        worker.step()
        self.nodes[target].signal(signal.SIGCONT)

        def has_moved() -> bool:
            worker.step()
            placement = self.placement(at)
            return bool(placement["settled"] and leader not in placement["shards"][1]["voters"])

        wait_until(has_moved)
        worker.step()
        return leader

    def check_moves(self) -> None:
        self.probed = self.queue_in(1, "probe")
        drained = self.move_off_leader("drain", 1)
        # The shard returns to a disk that has dropped it.
        self.move_off_leader("remove", drained)
        self.nodes[drained].text(f"cluster transfer {drained}", token=self.admin)
        self.expect_jobs(self.nodes[drained])


if __name__ == "__main__":
    unittest.main()
