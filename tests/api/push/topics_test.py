"""Single subscribers, their filters, and the order in which queues get a group's jobs."""

import base64
import concurrent.futures
import json
import select
import threading
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, JSON, read_response
from tests.api.push.push_node import Node, encoded
from tests.api.push.receiver import OK, Answer, Push, Receiver
from tests.harness.cluster import Cluster
from tests.harness.process import ProcessFailed
from tests.harness.wait import PATIENCE_S

# A target may take a quarter of a shard's outbox.
OUTBOX_SHARE = 25_000
PAID = [{"attribute": "type", "values": ["paid"]}]


def put(node: Node, topic: str, **subscriber: Any) -> Any:
    return node.push("PutSubscriber", queue=topic, subscriber=subscriber)


def take(node: Node, queue: str, count: int) -> list[Any]:
    """Reserves the next jobs, and waits for them if necessary."""
    jobs: list[Any] = []
    while len(jobs) < count:
        jobs += node.call("Reserve", queues=[queue], max_jobs=count - len(jobs), wait="60s",
                          lease="1h")["jobs"]
    return jobs


def bodies(jobs: list[Any]) -> list[str]:
    return [base64.b64decode(job["body"]).decode() for job in jobs]


class Topics(unittest.TestCase):
    """The tests share a node, and each has its own queues."""

    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        owner = unittest.TestCase()
        cls.addClassCleanup(owner.doCleanups)
        cls.node = Node(owner).wait_ready()

    def rejection(self, topic: str, **subscriber: Any) -> str:
        body = json.dumps({"queue": topic, "subscriber": subscriber})
        status, text = self.node.request("POST", "/v1/Push/PutSubscriber", body, JSON)
        self.assertEqual(status, 400, text)
        return str(json.loads(text)["message"])

    def states(self, job: str) -> list[str]:
        return [each["state"].removeprefix("PUSH_STATE_") for each in self.node.statuses(job)]

    def test_each_target_gets_one_copy(self) -> None:
        receiver = Receiver(self)
        url = f"http://127.0.0.1:{receiver.port}/"
        put(self.node, "twins", name="paid", queue="twins.copy", match=PAID)
        put(self.node, "twins", queue="twins.copy")
        for name, headers in ("a", {}), ("b", {}), ("tenant", {"X-Tenant": "1"}):
            put(self.node, "twins", name=name, url=url, headers=headers)
        for kind in "paid", "sent":
            self.node.enqueue("twins", kind.encode(), attributes={"type": kind})
        self.node.wait_empty("twins")
        self.assertCountEqual(bodies(take(self.node, "twins.copy", 2)), ["paid", "sent"])
        self.assertEqual(self.node.counts("twins.copy"), {"reserved": 2})
        self.assertCountEqual([push.headers["Holdfast-Subscriber"] for push in receiver.pushes],
                              ["a", "tenant"] * 2)

    def test_one_acknowledgement_serves_a_shared_target(self) -> None:
        receiver = Receiver(self, lambda _: (202, {}, b""))
        url = f"http://127.0.0.1:{receiver.port}/"
        self.node.subscribe("acks", {"name": "a", "url": url}, {"name": "b", "url": url},
                            ack_later=True, ack_time="1h")
        job = self.node.enqueue("acks")
        self.node.wait_until(lambda: self.states(job)[0] == "ACCEPTED")
        self.assertEqual(self.states(job), ["ACCEPTED", "SKIPPED"])
        self.node.push("AckPush", ack=receiver.pushes[0].headers["Holdfast-Ack"])
        self.assertEqual((self.node.counts("acks"), len(receiver.pushes)), ({}, 1))

    def test_subscriber_that_gets_a_name_gets_no_job_again(self) -> None:
        receiver = Receiver(self, lambda _: (500, {}, b""))
        url = f"http://127.0.0.1:{receiver.port}/"
        self.node.subscribe("naming", {"queue": "naming.copy"}, url)
        job = self.node.enqueue("naming")
        self.node.wait_until(lambda: self.node.counts("naming") == {"buried": 1})
        self.node.subscribe("naming", {"name": "billing", "queue": "naming.copy"}, url)
        self.assertEqual(self.states(job), ["DONE", "FAILED"])

    def test_subscriber_that_gets_a_name_gets_no_dead_letter_again(self) -> None:
        receiver = Receiver(self, lambda _: (500, {}, b""))
        self.node.subscribe("back", {"queue": "back.copy"}, receiver.url())
        self.node.cli("queue", "set", "back", "--dead-letter-queue=back.dead")
        self.node.enqueue("back")
        self.node.wait_until(lambda: self.node.counts("back.dead"), ignore=ProcessFailed)
        self.node.subscribe("back", {"name": "billing", "queue": "back.copy"}, receiver.url())
        self.node.cli("pause", "back")
        self.node.cli("jobs", "move", "--queue", "back.dead", "--to-origin", "--yes")
        (job,) = self.node.wait_until(lambda: self.node.call(
            "ListJobs", queue="back", state="JOB_STATE_READY")["jobs"])
        self.assertEqual(self.states(job["id"]), ["DONE", "PENDING"])

    def test_copy_gets_the_delay_of_its_queue(self) -> None:
        self.node.cli("queue", "set", "later", "--label", "holdfast:sqs:DelaySeconds=900")
        for queue in "later", "now":
            put(self.node, "delays", queue=queue)
        self.node.enqueue("delays")
        take(self.node, "now", 1)
        self.assertEqual(self.node.wait_until(lambda: self.node.counts("later")), {"delayed": 1})

    def test_an_unnamed_url_does_not_replace_another(self) -> None:
        for _ in range(2):
            put(self.node, "unnamed", url="http://127.0.0.1/hook?tenant=a")
        self.assertIn("subscriber.name",
                      self.rejection("unnamed", url="http://127.0.0.1/hook?tenant=b"))

    def test_put_and_delete_touch_one_subscriber_and_can_be_repeated(self) -> None:
        node = self.node
        self.assertFalse(node.push("DeleteSubscriber", queue="one", name="a").get("deleted"))
        node.cli("queue", "get", "one", codes=range(1, 256))
        node.subscribe("one", {"name": "old", "url": "http://127.0.0.1/?key=HIDDEN"},
                       secret_per_subscriber=True)
        hook = {"name": "new", "url": "http://127.0.0.1/new", "match": PAID}
        first, again = put(node, "one", **hook), put(node, "one", **hook)
        self.assertEqual((first.pop("created"), again.pop("created", False)), (True, False))
        self.assertEqual(first, again)
        old, new = node.push("GetPush", queue="one", show_secrets=True)["settings"]["subscribers"]
        self.assertEqual(new, first["subscriber"])
        self.assertNotEqual(new["secrets"], old["secrets"])
        removals = [node.push("DeleteSubscriber", queue="one", name="new") for _ in range(2)]
        self.assertEqual([each.get("deleted", False) for each in removals], [True, False])
        self.assertEqual(
            node.push("GetPush", queue="one", show_secrets=True)["settings"]["subscribers"], [old])

    def test_wrong_subscribers_are_rejected_with_their_cause(self) -> None:
        self.assertIn("another queue", self.rejection("wrong", queue="wrong"))
        for match, cause in (
                ([{"values": ["x"]}], "match[0].attribute"), ([{"attribute": "a"}], "1..64"),
                (PAID * 2, "earlier condition"),
                ([{"attribute": "a", "values": ["x"] * 60, "prefixes": ["y"] * 5}], "65 items"),
                ([{"attribute": name, "values": ["x"]} for name in "abcdefghi"], "more than 8"),
                ([{"attribute": "a", "values": ["x" * 65_536]}], "more than 65536")):
            self.assertIn(cause, self.rejection("wrong", queue="b", match=match))

    def test_each_subscriber_gets_only_the_jobs_that_meet_all_its_conditions(self) -> None:
        node = self.node
        node.cli("queue", "set", "shop", "--keep-finished=1h")
        put(node, "shop", queue="billing", match=PAID)
        put(node, "shop", queue="refunds", match=[{"attribute": "type", "prefixes": ["refund."]},
                                                  {"attribute": "region", "values": ["eu"]}])
        node.call("PauseQueue", queue="shop")
        jobs = [node.enqueue("shop", str(number).encode(), attributes=attributes, group="g")
                for number, attributes in enumerate([
                    {"type": "refund.full"}, {"type": "Paid"}, {}, {"type": "paid"},
                    {"type": "refund.part", "region": "eu"}])]
        self.assertEqual(self.states(jobs[3]), ["PENDING", "SKIPPED"])
        node.cli("resume", "shop")
        node.wait_empty("shop")
        self.assertEqual((self.states(jobs[0]), self.states(jobs[4])),
                         (["SKIPPED", "SKIPPED"], ["SKIPPED", "DONE"]))
        self.assertEqual((bodies(take(node, "billing", 1)), bodies(take(node, "refunds", 1))),
                         (["3"], ["4"]))

    def test_why_names_only_the_subscribers_that_a_job_waits_for(self) -> None:
        node = self.node
        held = Receiver(self, lambda _: (503, {"Retry-After": "3600"}, b""))
        node.subscribe("held", {"name": "app", "url": held.url(), "match": PAID},
                       {"queue": "held-log"}, attempts=9)
        wanted = node.enqueue("held", attributes={"type": "paid"})
        node.wait_until(lambda: node.counts("held") == {"delayed": 1})
        node.call("PauseQueue", queue="held")
        for job, names in (wanted, True), (node.enqueue("held"), False):
            kinds = [cause["kind"] for cause in node.ask("why", job)["causes"]]
            self.assertEqual("subscriber_held" in kinds, names)
        node.push("DeleteSubscriber", queue="held", name="app")
        node.cli("resume", "held")
        node.wait_empty("held")
        self.assertEqual(len(held.pushes), 1)

    def test_full_subscriber_gets_a_group_in_order_after_a_crash(self) -> None:
        """Jobs that found no room in the outbox were put aside, and came back in any order."""
        node = Node(self, shards=1).wait_ready()
        node.cli("queue", "set", "full", "--max-jobs=1")
        node.call("Enqueue", queue="filler", jobs=[{}] * 5)
        node.enqueue("full")
        # These fill the outbox up to the last five places. Their priority lets the copies go first.
        filler = {"queue": "full", "job": {"priority": 1_000_000}}
        for job in take(node, "filler", 5):
            node.call("Complete", lease=job["lease"], follow_ups=[filler] * (OUTBOX_SHARE // 5 - 1))
        put(node, "events", queue="full", match=PAID)
        put(node, "events", queue="other")
        # A wait for room counts as an attempt, but must not send a group's first job back.
        node.cli("queue", "set", "events", "--back-after-attempts=1")

        numbers = [str(number) for number in range(60)]
        paid = [{"body": encoded(number.encode()), "group": "g", "priority": 1,
                 "attributes": {"type": "paid"}} for number in numbers]
        last = node.call("Enqueue", queue="events", jobs=paid[:50])["results"][-1]["job_id"]
        self.assertEqual(bodies(take(node, "other", 5)), numbers[:5])
        node.wait_until(lambda: ["group_held", "target_full"] == [
            cause["kind"] for cause in node.ask("why", last)["causes"]])
        node.enqueue("events", b"passes", group="h")
        self.assertEqual(bodies(take(node, "other", 1)), ["passes"])

        node.kill()
        node.start().wait_ready()
        node.call("Enqueue", queue="events", jobs=paid[50:])
        node.call("UpdateQueue", queue={"name": "full"}, update_mask="maxJobs")
        node.wait_until(lambda: node.counts("full") == {"ready": OUTBOX_SHARE - 4 + len(numbers)},
                        ignore=ProcessFailed)
        copies = take(node, "full", len(numbers))
        self.assertEqual(bodies(copies), numbers)
        self.assertEqual({job["group"] for job in copies}, {"g"})
        self.assertEqual(bodies(take(node, "other", 55)), numbers[5:])

    def test_rules_hold_for_jobs_that_another_subscriber_has(self) -> None:
        node, release = self.node, threading.Event()
        self.addCleanup(release.set)

        def respond(_: Push) -> Answer:
            release.wait()
            return OK

        slow = Receiver(self, respond)
        node.subscribe("rules", slow.url(), {"queue": "rules-log"}, concurrency=1)
        node.enqueue("rules", b"first")
        slow.wait_for(1)
        node.enqueue("rules", b"paused", group="g", priority=5)
        node.enqueue("rules", b"late", priority=9)
        node.enqueue("rules", b"urgent", priority=1)
        take(node, "rules-log", 4)
        node.enqueue("rules", b"stale", ttl="0.5s")
        node.cli("queue", "group", "pause", "rules", "g")
        node.wait_until(lambda: node.counts("rules") == {"ready": 1, "reserved": 3, "buried": 1})
        release.set()
        node.wait_until(lambda: node.counts("rules") == {"ready": 1, "buried": 1})
        node.cli("queue", "group", "resume", "rules", "g")
        self.assertEqual([push.body for push in slow.wait_for(4)],
                         [b"first", b"urgent", b"late", b"paused"])

    def test_one_group_keeps_its_order_through_a_failover(self) -> None:
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, shards=1, node_class=lambda _binary, **settings: Node(self, **settings)))
        put(nodes[0], "stream", queue="copy")
        nodes[0].call("PauseQueue", queue="stream")
        numbers = [str(number) for number in range(5000)]
        jobs = [{"body": encoded(number.encode()), "group": "g"} for number in numbers]
        for first in range(0, len(jobs), 1000):
            nodes[0].call("Enqueue", queue="stream", jobs=jobs[first:first + 1000])
        cluster = json.loads(nodes[0].request("POST", "/v1/Cluster/GetCluster", "{}", JSON)[1])
        leader = int(cluster["shards"][0]["leader"])
        other = nodes[leader % 3]
        other.call("ResumeQueue", queue="stream")
        copies = take(other, "copy", 1000)
        nodes[leader - 1].kill()
        other.wait_empty("stream")
        self.assertEqual(other.counts("copy"), {"ready": 4000, "reserved": 1000})
        for _ in range(4):
            copies += take(other, "copy", 1000)
        self.assertEqual(bodies(copies), numbers)

    def test_workers_on_all_nodes_get_no_job_of_a_topic_until_it_has_no_subscriber(self) -> None:
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, node_class=lambda _binary, **settings: Node(self, **settings)))
        release = threading.Event()
        receiver = Receiver(self, lambda _: release.wait(PATIENCE_S) and OK)
        self.addCleanup(release.set)
        nodes[0].subscribe("t", {"name": "slow", "url": f"http://127.0.0.1:{receiver.port}/"},
                           concurrency=1)
        nodes[0].call("Enqueue", queue="t", jobs=[{"priority": 1}] * 20)
        receiver.wait_for(1)
        others = list("abcd")  # Some are in the topic's shard, and some are not.
        for node in nodes:
            for queue in others:
                nodes[0].enqueue(queue, priority=2)
            jobs = node.call("Reserve", queues=["t", *others], max_jobs=99, wait="60s", lease="1h",
                             worker={"name": "analytics"})["jobs"]
            self.assertCountEqual([job["queue"] for job in jobs], others)
            self.assertEqual(node.call("Reserve", queues=["t"])["jobs"], [])
        polls = [node.begin_reserve("t") for node in nodes]
        self.assertIn("topic", [cause["kind"] for cause in nodes[1].ask("why", "t")["causes"]])
        nodes[0].enqueue("t")
        self.assertEqual(select.select(polls, [], [], 0.2)[0], [])
        nodes[0].push("DeleteSubscriber", queue="t", name="slow")
        for poll in polls:
            self.assertEqual(len(json.loads(read_response(poll)[1])["jobs"]), 1)

    def test_first_subscriber_is_judged_by_all_nodes_or_by_the_counts(self) -> None:
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, shards=1, node_class=lambda _binary, **settings: Node(self, **settings)))
        nodes[2].call("Reserve", queues=["mail"])
        subscribe = ("push", "subscribe", "mail", "queue:a")
        self.assertIn("[work_queue_becomes_topic]", nodes[0].cli(*subscribe, codes=[1]).stderr)
        nodes[0].cli("enqueue", "mail", "x")
        nodes[2].cli("reserve", "mail")
        nodes[2].stop()
        self.assertIn("[work_queue_becomes_topic]", nodes[0].cli(*subscribe, codes=[1]).stderr)
        # The loss of a node does not stop a new topic.
        nodes[0].cli("push", "subscribe", "new", "queue:a")

    def test_hundred_first_subscribers_at_once_are_all_kept(self) -> None:
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, shards=1, node_class=lambda _binary, **settings: Node(self, **settings)))
        names = [f"service-{number}" for number in range(100)]
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(lambda at: put(nodes[at % 3], "new", queue=names[at]), range(len(names))))
        stored = nodes[0].push("GetPush", queue="new")["settings"]["subscribers"]
        self.assertCountEqual([each["name"] for each in stored], names)
        body = json.dumps({"queue": "new", "subscriber": {"queue": "late"}})
        self.assertIn("more than 100",
                      nodes[0].request("POST", "/v1/Push/PutSubscriber", body, JSON)[1])


if __name__ == "__main__":
    unittest.main()
