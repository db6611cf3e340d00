"""What a failover means for each feature: failover_crossings_test.py HOLDFAST

All features share one failover. Each has a generator with three parts: what the standby copies,
what happens in the seconds that it misses, and what holds afterward.
"""

import json
import sys
import unittest
from collections.abc import Iterator
from typing import Any

from tests.api.contract.calls import HOUR, Caller
from tests.api.contract.nodes import Node
from tests.api.contract.stubs import v1
from tests.harness.ports import ANY_PORT
from tests.harness.process import run
from tests.harness.receiver import Receiver, receiving
from tests.harness.regions import ANY_CODE, Regions
from tests.harness.wait import PATIENCE_S, wait_until

HOLDFAST = sys.argv.pop(1)
Story = Iterator[None]


class Crossings(unittest.TestCase):
    regions: Regions
    receiver: Receiver
    node: Node  # the voter, and after the failover the former standby

    def call(self, method: str, **fields: Any) -> Any:
        return Caller([self.node]).call(method, **fields)

    def take(self, queue: str) -> Any:
        return Caller([self.node]).take(queue)

    def enqueue(self, *words: object) -> int:
        return int(self.node.cli("enqueue", *words).stdout)

    def ready(self, queue: str) -> list[bytes]:
        return [job.body for job in Caller([self.node]).jobs(queue, v1.JOB_STATE_READY)]

    def sqs(self, action: str, **fields: Any) -> tuple[int, Any]:
        """The node has no SQS keys, so it does not check the signature."""
        status, text = self.node.request("POST", "/", json.dumps(fields), {
            "Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}",
            "Authorization": "AWS4-HMAC-SHA256 Credential=x/20300101/r/sqs/aws4_request, "
                             f"SignedHeaders=host, Signature={'0' * 64}"}, port="sqs")
        return status, json.loads(text or "{}")

    def request_ids(self) -> Story:
        kept = self.enqueue("requests", "kept", "--request-id", "kept")
        self.enqueue("requests", "1", "--request-id", "series", "--request-sequence", 1)
        yield
        lost = self.enqueue("requests", "lost", "--request-id", "lost")
        self.enqueue("requests", "2", "--request-id", "series", "--request-sequence", 2)
        yield
        self.assertEqual(self.enqueue("requests", "kept", "--request-id", "kept"), kept)
        self.assertGreater(self.enqueue("requests", "lost", "--request-id", "lost"), lost + 2**31)
        for number in (1, 2, 2):
            self.node.cli("enqueue", "requests", number, "--request-id", "series",
                          "--request-sequence", number, codes=ANY_CODE)
        self.assertEqual(self.ready("requests"), [b"kept", b"1", b"lost", b"2"])

    def groups(self) -> Story:
        self.node.cli("queue", "set", "ordered", "--group-max-reserved", 1)
        for body in "abc":
            self.enqueue("ordered", body, "--group", "tenant")
        first = self.take("ordered")
        yield
        self.call("Delete", leases=[first.lease])
        self.assertEqual(self.take("ordered").body, b"b")
        yield
        for body in (b"a", b"b", b"c"):
            (job,) = self.call("Reserve", queues=["ordered"], max_jobs=3, lease=HOUR).jobs
            self.assertEqual(job.body, body)
            self.call("Delete", leases=[job.lease])

    def batches(self) -> Story:
        self.call("Enqueue", queue="rows", jobs=[{}] * 2, batch={
            "name": "import", "close": True,
            "on_success": {"queue": "reports", "job": {"body": b"done"}}})
        self.call("Delete", leases=[self.take("rows").lease])
        yield
        self.call("Delete", leases=[self.take("rows").lease])
        self.take("reports")
        yield
        counts = self.call("GetBatch", queue="rows", name="import")
        self.assertEqual((counts.total, counts.done, counts.pending), (2, 1, 1))
        self.call("Delete", leases=[self.take("rows").lease])
        self.assertEqual(self.take("reports").body, b"done")
        self.assertEqual(self.call("GetQueue", name="reports").counts.total_enqueued, 1)

    def schedules(self) -> Story:
        self.node.cli("schedule", "set", "tick", "--queue", "ticks", "--every", "1s")
        yield
        self.take("ticks")
        yield
        wait_until(lambda: self.take("ticks").id > 2**32, "a tick of the new cluster")

    def pushes(self) -> Story:
        self.node.cli("push", "subscribe", "hooks", f"{self.receiver.url}/hang/hook")
        self.enqueue("hooks", "event")
        self.receiver.first("/hang/hook")
        yield
        self.receiver.recover()
        wait_until(lambda: self.call("GetQueue", name="hooks").counts.total_deleted)
        self.receiver.pushes.clear()
        yield
        self.assertEqual(self.receiver.first("/hang/hook").body, "event")
        wait_until(lambda: self.call("GetQueue", name="hooks").counts.total_deleted)

    def tokens(self) -> Story:
        admin = self.node.cli("token", "create", "admin", "--data-dir", self.node.data).stdout
        secrets = {}

        def manage(*words: str) -> str:
            return self.node.cli("token", *words, env={"HOLDFAST_TOKEN": admin.strip()}).stdout

        def working() -> set[str]:
            return {name for name, secret in secrets.items() if self.node.cli(
                "enqueue", "guarded", name, env={"HOLDFAST_TOKEN": secret.strip()},
                codes=ANY_CODE).returncode == 0}

        for name in ("kept", "revoked", "revoked-late"):
            secrets[name] = manage("create", name, "--allow", "enqueue:guarded")
        manage("revoke", "revoked")
        yield
        secrets["late"] = manage("create", "late", "--allow", "enqueue:guarded")
        manage("revoke", "revoked-late")
        wait_until(lambda: working() == {"kept", "late"})
        yield
        wait_until(lambda: working() == {"kept", "revoked-late"})
        manage("revoke", "revoked-late")
        wait_until(lambda: working() == {"kept"})

    def receipt_handles(self) -> Story:
        def receive() -> str:
            messages = wait_until(lambda: self.sqs("ReceiveMessage", QueueUrl=url,
                                                   VisibilityTimeout=3600)[1].get("Messages"))
            return str(messages[0]["ReceiptHandle"])

        url = self.sqs("CreateQueue", QueueName="sqs")[1]["QueueUrl"]
        self.sqs("SendMessage", QueueUrl=url, MessageBody="kept")
        old = [receive()]
        yield
        self.sqs("SendMessage", QueueUrl=url, MessageBody="lost")
        old.append(receive())
        yield
        self.sqs("SendMessage", QueueUrl=url, MessageBody="new")
        new = [receive(), receive()]
        for handle in old:
            status, error = self.sqs("DeleteMessage", QueueUrl=url, ReceiptHandle=handle)
            self.assertEqual(status, 404)
            self.assertIn("ReceiptHandleIsInvalid", error["__type"])
        self.assertEqual(self.call("GetQueue", name="sqs").counts.reserved, 2)
        for handle in new:
            self.sqs("DeleteMessage", QueueUrl=url, ReceiptHandle=handle)
        self.assertEqual(self.call("GetQueue", name="sqs").counts.total_deleted, 2)

    def clients_at_the_standby(self) -> Story:
        standby = self.regions[10]
        job_id = Caller([standby]).add("forwarded", body=b"x")
        self.assertEqual(self.ready("forwarded"), [b"x"])
        lease = Caller([standby]).take("forwarded").lease
        self.assertEqual(self.call("Peek", job_id=job_id).job.state, v1.JOB_STATE_RESERVED)
        yield
        # Without the other region, it accepts nothing, but still shows its own copy.
        self.assertNotEqual(standby.cli("enqueue", "forwarded", "y", "--timeout", "1s",
                                        codes=ANY_CODE).returncode, 0)
        self.assertEqual(standby.ask("queue", "show", "forwarded", "--stale")["counts"]["reserved"],
                         1)
        yield
        self.assertEqual(self.ready("forwarded"), [b"x"])
        self.assertGreater(self.take("forwarded").lease.token, lease.token)
        stale = self.node.stubs[0].Delete(v1.DeleteRequest(leases=[lease]), timeout=PATIENCE_S)
        self.assertTrue(stale.results[0].error.code)

    def backups(self) -> Story:
        folder = self.regions.folder
        create = ("backup", "create", "--timeout", PATIENCE_S)
        self.enqueue("saved", "1")
        self.regions[10].cli(*create, folder / "at-standby")
        yield
        self.enqueue("saved", "2")
        self.node.cli(*create, folder / "without-standby")
        yield
        self.enqueue("saved", "3")
        self.node.cli(*create, folder / "recovered")
        for name, bodies in ("at-standby", b"1"), ("without-standby", b"12"), ("recovered", b"13"):
            data = folder / f"{name}-data"
            run(self.node.binary, "backup", "restore", folder / name, "--data-dir", data)
            with Node(HOLDFAST, data_dir=data) as restored:
                jobs = Caller([restored]).jobs("saved", v1.JOB_STATE_READY)
                self.assertEqual(b"".join(job.body for job in jobs), bodies)
                self.assertEqual(len(restored.ask("cluster", "status")["members"]), 1)

    def test_features_across_a_failover(self) -> None:
        stories = [self.request_ids(), self.groups(), self.batches(), self.schedules(),
                   self.tokens(), self.receipt_handles(), self.clients_at_the_standby(),
                   self.backups(), self.pushes()]
        self.receiver = self.enterContext(receiving())
        self.regions = self.enterContext(Regions(HOLDFAST, ["east"], node_class=Node, shards=2,
                                                 listen_sqs=ANY_PORT,
                                                 push_allow="only,127.0.0.1"))
        self.node = self.regions[1]
        self.regions.add_standby(10).wait_ready()
        for story in stories:
            next(story)
        self.regions.wait_copied(10)
        self.regions.cut("west")
        for story in stories:
            next(story)
        self.regions.lose("east")
        self.node = self.regions.fail_over(10)
        for story in stories:
            with self.subTest(story):
                self.assertEqual(list(story), [])


if __name__ == "__main__":
    unittest.main()
