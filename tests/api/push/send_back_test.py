"""A job that returns to its topic reaches each subscriber once, under one id."""

import functools
import itertools
import json
import os
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, JSON
from tests.api.push.push_node import Node
from tests.api.push.receiver import OK, Receiver
from tests.harness import node as harness
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.ports import ANY_PORT
from tests.harness.process import ProcessFailed, run

FAILURE: tuple[int, dict[str, str], bytes] = (500, {}, b"")
RELEASED = os.environ.get("HOLDFAST_RELEASED", "")


def ids(receiver: Receiver) -> list[str]:
    return [push.headers["webhook-id"] for push in receiver.pushes]


def count(node: harness.Node, queue: str, state: str) -> int:
    return int(node.ask("queue", "get", queue)["counts"][state])


class TopicCase(unittest.TestCase):
    """The topic `orders` feeds the queue `billing`, a good webhook and a bad one."""

    def subscribe(self, node: Node, *flags: str) -> None:
        self.node = node.wait_ready()
        self.good, self.bad = Receiver(self), Receiver(self, lambda _: FAILURE)
        node.subscribe("orders", {"queue": "billing"}, self.good.url(), self.bad.url())
        node.cli("queue", "set", "orders", "--dead-letter-queue=dead", *flags)

    def wait_counts(self, queue: str, **counts: int) -> None:
        self.node.wait_until(lambda: self.node.counts(queue) == counts, f"{counts} in {queue}",
                             ignore=ProcessFailed)

    def make_letter(self, **fields: Any) -> str:
        job = self.node.enqueue("orders", **fields)
        self.wait_counts("dead", ready=1)
        return str(job)

    def move(self, queue: str, *flags: str) -> None:
        self.node.cli("jobs", "move", "--queue", queue, *flags, "--yes")

    def mend(self) -> None:
        self.bad.answer = lambda _: OK

    def expect_once(self, tries: int = 2) -> None:
        self.bad.wait_for(tries)
        self.node.wait_empty("orders")
        self.assertEqual(len(self.good.pushes), 1)
        self.assertEqual(ids(self.bad), ids(self.good) * tries)
        self.wait_counts("billing", ready=1)

    def send_back_and_expect_once(self, tries: int = 2) -> None:
        self.mend()
        self.move("dead", "--to-origin")
        self.expect_once(tries)


class SendBack(TopicCase):
    def test_letter_fails_again_in_another_shard(self) -> None:
        self.subscribe(Node(self, shards=5))
        job = self.make_letter(group="g")
        letter = self.node.call("ListJobs", queue="dead", state="JOB_STATE_READY")["jobs"][0]
        self.assertNotEqual(int(job) % 5, int(letter["id"]) % 5)
        self.move("dead", "--to-origin")
        self.wait_counts("dead", ready=1)
        self.send_back_and_expect_once(tries=3)

    def test_status_shows_the_recipients_and_a_new_subscriber_gets_the_letter(self) -> None:
        self.subscribe(Node(self, shards=1))
        self.make_letter()
        self.node.cli("pause", "orders")
        self.node.cli("push", "subscribe", "orders", "queue:audit")
        self.move("dead", "--to=orders", "--state=ready")
        job = self.node.call("ListJobs", queue="orders", state="JOB_STATE_READY")["jobs"][0]
        done = [each["state"] == "PUSH_STATE_DONE" for each in self.node.statuses(job["id"])]
        self.assertEqual(done, [True, True, False, False])
        self.mend()
        self.node.cli("resume", "orders")
        self.expect_once()
        self.wait_counts("audit", ready=1)

    def test_letter_of_an_expired_job_and_its_record_keep_the_statuses(self) -> None:
        self.subscribe(Node(self), "--max-attempts=9", "--backoff-min=1h", "--backoff-max=1h",
                       "--keep-finished=1h")
        job = self.node.enqueue("orders")
        self.wait_counts("orders", delayed=1)
        self.node.restart().wait_ready()
        self.node.cli("queue", "set", "orders", "--ttl=1s", "--retroactive-ttl")
        self.wait_counts("dead", ready=1)
        self.node.cli("queue", "set", "orders", "--ttl=1h")
        self.send_back_and_expect_once()
        self.assertEqual([each["state"] == "PUSH_STATE_DONE" for each in self.node.statuses(job)],
                         [True, True, False])

    def test_buried_job_is_parked_by_hand(self) -> None:
        for by_id in False, True:
            self.subscribe(Node(self))
            self.node.call("UpdateQueue", queue={"name": "orders"}, update_mask="deadLetterQueue")
            job = self.node.enqueue("orders")
            self.wait_counts("orders", buried=1)
            spec = {"action": "TASK_ACTION_MOVE", "queue": "orders", "state": "JOB_STATE_BURIED",
                    "target_queue": "lot", "job_ids": [job] if by_id else []}
            # The console sends this request.
            self.node.request("POST", "/v1/Manage/StartTask", json.dumps({"spec": spec}), JSON)
            self.wait_counts("lot", ready=1)
            self.mend()
            self.move("lot", "--to=orders", "--state=ready")
            self.expect_once()

    def test_dead_letter_queue_pushes_too(self) -> None:
        self.subscribe(Node(self))
        alerts = Receiver(self, lambda _: FAILURE)
        self.node.subscribe("dead", alerts.url())
        self.node.enqueue("orders")
        self.wait_counts("dead", buried=1)
        self.mend()
        self.move("dead", "--to-origin", "--state=buried")
        self.expect_once()
        self.assertNotEqual(ids(alerts), ids(self.good))

    def test_rerun_of_a_returned_letter_is_a_new_event(self) -> None:
        self.subscribe(Node(self), "--keep-finished=1h")
        self.make_letter()
        self.send_back_and_expect_once()
        self.node.cli("jobs", "rerun", self.bad.pushes[1].headers["Holdfast-Job-Id"])
        self.good.wait_for(2)
        self.assertNotEqual(*ids(self.good))

    def test_sqs_redrive(self) -> None:
        self.subscribe(Node(self, listen_sqs=ANY_PORT))
        self.make_letter()
        self.mend()
        headers = {"Content-Type": "application/x-amz-json-1.0",
                   "X-Amz-Target": "AmazonSQS.StartMessageMoveTask",
                   "Authorization": "AWS4-HMAC-SHA256 Credential=x/20300101/r/sqs/aws4_request, "
                                    f"SignedHeaders=host, Signature={'0' * 64}"}
        body = json.dumps({"SourceArn": "arn:aws:sqs:us-east-1:000000000000:dead"})
        status, text = self.node.request("POST", "/", body, headers, port="sqs")
        self.assertEqual(status, 200, text)
        self.expect_once()

    def test_whole_restore_keeps_the_receipt(self) -> None:
        self.subscribe(Node(self))
        self.make_letter()
        backup, data = self.node.folder / "backup", self.node.folder / "restored"
        self.node.cli("backup", "create", backup)
        run(HOLDFAST, "backup", "restore", backup, "--data-dir", data, "--resume-pushing")
        self.node = Node(self, data_dir=data, shards=None).wait_ready()
        self.send_back_and_expect_once()

    def test_restore_of_one_queue_keeps_the_receipts_of_jobs_in_the_outbox(self) -> None:
        self.subscribe(Node(self))
        node = self.node
        self.make_letter()
        for queue in "dead", "lot":
            node.cli("queue", "set", queue, "--max-jobs=1")
        node.enqueue("lot")
        node.cli("jobs", "move", "--queue=dead", "--state=ready", "--to=lot", "--yes", "--no-wait")
        node.wait_empty("dead")
        node.enqueue("dead")
        for keep in "0", "1h":
            node.cli("queue", "set", "orders", f"--keep-finished={keep}")
            node.enqueue("orders")
            node.wait_empty("orders")
        node.cli("queue", "set", "plain", "--dead-letter-queue=dead", "--keep-finished=1h")
        node.enqueue("plain", ttl="0.001s")
        node.wait_empty("plain")
        node.cli("backup", "create", node.folder / "backup")
        self.mend()
        for queue, jobs, new_jobs in ("dead", 4, 2), ("lot", 2, 1):
            other = self.node = Node(self).wait_ready()
            other.cli("queue", "set", queue, "--max-jobs=9")
            other.cli("backup", "restore", node.folder / "backup", "--queue", queue)
            other.subscribe("orders", self.good.url(), self.bad.url())
            good, bad = len(self.good.pushes), len(self.bad.pushes)
            self.move(queue, "--state=ready", "--to=orders")
            self.bad.wait_for(bad + jobs)
            other.wait_empty("orders")
            self.assertEqual(len(self.good.pushes), good + new_jobs)

    def test_another_leader_sends_the_letter_back(self) -> None:
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, shards=2, node_class=lambda _binary, **settings: Node(self, **settings)))
        self.subscribe(nodes[0])
        nodes[0].wait_until(lambda: nodes[0].cli("cluster", "transfer", 1), ignore=ProcessFailed)
        self.make_letter()
        nodes[0].kill()
        self.node = nodes[1]
        self.send_back_and_expect_once()


class TtlOfCopies(TopicCase):
    def test_only_the_jobs_own_ttl_travels(self) -> None:
        self.subscribe(Node(self), "--ttl=1h")
        self.node.enqueue("orders", group="g")
        self.node.enqueue("orders", group="g", ttl="7200s")
        self.assertEqual(self.copies_expire(2), [False, True])

    def copies_expire(self, copies: int) -> list[bool]:
        self.wait_counts("billing", ready=copies)
        jobs = self.node.call("ListJobs", queue="billing", state="JOB_STATE_READY")["jobs"]
        return ["expire_time" in each for each in jobs]

    def test_moves_do_not_turn_a_queues_ttl_into_the_producers(self) -> None:
        for path in ["first", "orders"], ["first", "lot", "orders"]:
            self.subscribe(Node(self))
            self.node.cli("queue", "set", "first", "--ttl=1h")
            self.node.enqueue("first", group="g")
            self.node.enqueue("first", group="g", ttl="7200s")
            for source, target in itertools.pairwise(path):
                self.move(source, "--to", target, "--state=ready")
            self.assertEqual(self.copies_expire(2), [False, True])

    def test_restored_job_keeps_its_queues_ttl_to_itself(self) -> None:
        old = Node(self).wait_ready()
        old.cli("queue", "set", "orders", "--ttl=1h")
        old.enqueue("orders")
        old.cli("backup", "create", old.folder / "backup")
        self.subscribe(Node(self))
        self.node.cli("backup", "restore", old.folder / "backup", "--queue=orders")
        self.assertEqual(self.copies_expire(1), [False])
        self.node.enqueue("orders", ttl="7200s", dedup_key="backup:db:monday")
        self.assertEqual(self.copies_expire(2), [False, True])

    def test_ttl_keeps_running_while_the_copy_waits_for_room(self) -> None:
        self.subscribe(Node(self))
        node = self.node
        node.cli("queue", "set", "billing", "--max-jobs=1")
        node.enqueue("billing")
        self.make_letter(ttl="3600s")
        # Log time passes, and then another job gets the same ttl.
        node.enqueue("clock", delay="2s")
        self.wait_counts("clock", ready=1)
        later = node.call("Peek", job_id=node.enqueue("clock", ttl="3600s"))["job"]
        node.cli("queue", "set", "billing", "--max-jobs=2")
        self.wait_counts("billing", ready=2)
        copy = node.call("ListJobs", queue="billing", state="JOB_STATE_READY")["jobs"][1]
        self.assertLess(copy["expire_time"], later["expire_time"])


@unittest.skipUnless(RELEASED, "tools/upgrade-test sets HOLDFAST_RELEASED")
class BeforeTheUpgrade(TopicCase):
    def test_released_version_reads_letters_and_moved_jobs(self) -> None:
        old = self.enterContext(harness.Node(RELEASED, shards=2, listen_http=ANY_PORT))
        old.binary = HOLDFAST
        old.settings["push_allow"] = "only,127.0.0.1"
        old.restart().wait_ready()
        bad = Receiver(self, lambda _: FAILURE)
        for queue, flags in ("a", ["--dead-letter-queue=dead"]), ("b", ["--ttl=1h"]):
            old.cli("queue", "set", queue, "--push", bad.url(), "--max-attempts=1", *flags)
            old.cli("enqueue", queue, "event")
        for queue, state in ("dead", "ready"), ("b", "buried"):
            old.wait_until(functools.partial(count, old, queue, state), ignore=ProcessFailed)
        old.cli("jobs", "move", "--queue=b", "--to=dead", "--yes")
        old.binary = RELEASED
        old.restart().wait_ready()
        for _ in range(2):
            self.assertIn("event", old.cli("reserve", "dead").stdout)


if __name__ == "__main__":
    overlap.main()
