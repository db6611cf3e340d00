"""Calls through several nodes, each of which caches the settings of queues."""

import json
from typing import Any

from tests.compat.sqs.case import (
    HOLDFAST,
    HOUR_S,
    INVALID,
    NO_QUEUE,
    PROTOCOL,
    RECEIVES,
    SETTINGS,
    Case,
    arn_of,
    binary,
    bodies,
    entries,
    name_of,
    ordered,
    redrive,
)
from tests.compat.sqs.lossy_proxy import losing_an_answer
from tests.compat.sqs.sqs_node import SqsNode, finish
from tests.harness.cluster import Cluster
from tests.harness.wait import wait_until


class ClusterCase(Case):
    cluster: Cluster

    def setUp(self) -> None:
        self.at(1)

    def at(self, number: int) -> None:
        # An overloaded machine can cause an election at any time.
        self.use(self.cluster[number - 1], attempts=8)

    def lead(self, number: int) -> None:
        wait_until(lambda: self.node.cli("cluster", "transfer", number), ignore=AssertionError)

    def configure_elsewhere(self, url: str, **attributes: object) -> None:
        self.at(2)
        self.configure(url, **attributes)
        self.at(1)

    def check_that_sends_follow_changes(self) -> None:
        url, fifo, large = self.create(MaximumMessageSize=1024), self.create_fifo(), "x" * 2000
        batch = {"QueueUrl": url, "Entries": entries({"MessageBody": "x"}, {"MessageBody": large})}
        self.send(url)
        self.configure_elsewhere(url, MaximumMessageSize=2000)
        self.send(url, large)
        for size, outcome in ((1024, "InvalidParameterValue"), (2000, "ok")):
            self.configure_elsewhere(url, MaximumMessageSize=size)
            self.assertEqual(self.outcomes(self.sqs.send_message_batch(**batch)), ["ok", outcome])
        self.configure_elsewhere(url, DelaySeconds=900)
        self.send(url)
        self.assertEqual(self.counts(url), (5, 0, 1))
        self.send_all(fifo, "a1")
        self.configure_elsewhere(fifo, ContentBasedDeduplication="true")
        self.send(fifo, MessageGroupId="g")
        self.configure_elsewhere(fifo, ContentBasedDeduplication="false")
        with self.refused(INVALID):
            self.send(fifo, MessageGroupId="g")

    def check_that_receives_follow_changes(self) -> None:
        url = self.create(VisibilityTimeout=HOUR_S)
        self.send(url)
        self.configure_elsewhere(url, VisibilityTimeout=0)
        message = self.take(url, VisibilityTimeout=None)
        self.assertEqual(self.counts(url), (1, 0, 0))
        self.delete(url, message)
        self.send(url, "soon", DelaySeconds=1)
        self.configure_elsewhere(url, ReceiveMessageWaitTimeSeconds=20)
        self.assertEqual(bodies(self.receive(url)), ["soon"])
        for call in (self.send, self.receive, lambda url: self.delete(url, message),
                     lambda url: self.hide(url, message, 5)):
            self.at(2)
            self.sqs.delete_queue(QueueUrl=url)
            self.at(1)
            with self.refused(NO_QUEUE, given=call):
                call(url)
            self.at(2)
            self.create(name_of(url))
            self.at(1)
            self.send(url)
        self.at(2)
        self.sqs.delete_queue(QueueUrl=url)
        self.create(name_of(url), DelaySeconds=900)
        self.at(1)
        self.send(url)
        self.assertEqual(self.counts(url), (0, 0, 1))

    def check_poll(self, url: str, poll: Any) -> None:
        """The poll gets the next message, or ends and leaves it untouched."""
        self.send(url)
        reply = finish(poll)
        self.assertIn(reply.status, (200, 500, 503), reply.body)
        message, = reply.json.get("Messages") or [self.take(url)]
        self.assertEqual(message["Attributes"][RECEIVES], "1")


class ThreeNodes(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            Cluster(HOLDFAST, 3, node_class=SqsNode, **SETTINGS | {"shards": 1}))

    def test_settings_that_change_through_another_node_apply_at_once(self) -> None:
        for leader in (1, 3):
            self.lead(leader)
            self.check_that_sends_follow_changes()
            self.check_that_receives_follow_changes()

    def test_a_group_keeps_its_order_as_dead_letters_and_back_through_transfers(self) -> None:
        self.lead(1)
        dead, sent = self.create_fifo(), [f"a{number}" for number in range(6)]
        url = self.create_fifo(RedrivePolicy=redrive(dead))
        self.send_all(url, *sent)
        first, *later = self.receive(url)
        for message in reversed(later):
            self.hide(url, message, 0)
        self.lead(2)
        self.hide(url, first, 0)
        self.give_up(url, len(sent))
        self.wait_visible(dead, len(sent))
        self.sqs.start_message_move_task(SourceArn=arn_of(dead), MaxNumberOfMessagesPerSecond=5)
        self.lead(3)
        self.wait_visible(url, len(sent))
        self.assertEqual(bodies(self.receive(url)), sent)

    def test_handles_attempt_ids_and_polls_outlast_a_transfer(self) -> None:
        self.lead(1)
        url, idle = self.create_fifo(), self.create()
        self.send_all(url, "a1", "a2")
        first, poll = self.take(url, ReceiveRequestAttemptId="r"), self.begin_poll(idle)
        self.lead(2)
        self.at(3)
        self.check_poll(idle, poll)
        again = self.take(url, ReceiveRequestAttemptId="r")
        for key in ("MessageId", "ReceiptHandle"):
            self.assertEqual(again[key], first[key])
        self.delete(url, first)
        self.assertEqual(bodies(self.receive(url)), ["a2"])

    def test_a_failover_repeats_skips_and_reorders_nothing(self) -> None:
        self.lead(3)
        url, fifo, idle, dead = self.create(), self.create_fifo(), self.create(), self.create_fifo()
        letters = [f"a{number}" for number in range(10)]
        origin, poll = self.make_letters(dead, *letters), self.begin_poll(idle)
        self.at(3)
        self.send_all(fifo, "a1", "a2", "a3")
        held, leader = self.take(fifo), self.node
        with losing_an_answer(leader, PROTOCOL) as proxy:
            def fail_over() -> None:
                leader.kill()
                self.addCleanup(lambda: leader.start().wait_ready())
                proxy.node = self.cluster[1]
            proxy.meanwhile = fail_over
            self.sqs.start_message_move_task(SourceArn=arn_of(dead), MaxNumberOfMessagesPerSecond=4)
            sent = proxy.sqs.send_message(QueueUrl=url, MessageBody="x")
        self.at(2)
        self.assertEqual(sent["MessageId"], json.loads(proxy.lost.body)["MessageId"])
        self.assertEqual(self.counts(url), (1, 0, 0))
        self.check_poll(idle, poll)
        self.wait_visible(origin, len(letters))
        self.assertEqual(bodies(self.receive(origin)), letters)
        self.send_all(fifo, "a1")
        self.assertEqual(self.receive(fifo), [])
        self.delete(fifo, held)
        self.assertEqual(bodies(self.receive(fifo)), ["a2", "a3"])


class PlacedCluster(ClusterCase):
    """Node 1 keeps no shard."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(
            Cluster(HOLDFAST, 4, node_class=SqsNode, replicas=3, **SETTINGS))
        cls.cluster[0].cli("cluster", "placement", "--wait")
        cls.cluster[0].cli("cluster", "drain", 1, "--wait")

    def test_settings_that_change_through_another_node_apply_at_once(self) -> None:
        self.check_that_sends_follow_changes()
        self.check_that_receives_follow_changes()

    def test_a_node_without_shards_serves_every_kind_of_call(self) -> None:
        dead, attributes = self.create_fifo(), {"b": binary(b"\xff")}
        url = self.make_letters(dead, "a1")
        self.sqs.tag_queue(QueueUrl=url, Tags={"team": "shop"})
        self.assertEqual(self.tags(url), {"team": "shop"})
        self.assertIn(url, self.sqs.list_queues()["QueueUrls"])
        self.assertEqual(self.sqs.list_dead_letter_source_queues(QueueUrl=dead)["queueUrls"], [url])
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.hide(url, self.take(url), HOUR_S)
        self.wait_move(dead)
        self.sqs.purge_queue(QueueUrl=url)
        self.send(url, **ordered("a1"), MessageAttributes=attributes)
        message, = self.receive(url)
        self.assertEqual(message["MessageAttributes"], attributes)
        self.assertGreaterEqual(int(message["Attributes"]["ApproximateFirstReceiveTimestamp"]),
                                int(message["Attributes"]["SentTimestamp"]))

    def empty_instead(self, number: int, previous: int) -> None:
        self.node.cli("cluster", "drain", previous, "--undo")
        self.node.cli("cluster", "drain", number, "--wait")

    def test_a_new_replica_has_settings_handles_and_deduplication_ids(self) -> None:
        url, fifo = self.create(DelaySeconds=900), self.create_fifo()
        self.send(url, DelaySeconds=0)
        late = self.take(url, VisibilityTimeout=0)
        self.send_all(fifo, "a1")
        self.sqs.purge_queue(QueueUrl=fifo)
        self.send_all(fifo, "a2")
        self.addCleanup(self.empty_instead, 1, previous=2)
        self.empty_instead(2, previous=1)
        self.lead(1)
        self.at(2)
        self.delete(url, late)
        self.send(url)
        self.assertEqual(self.counts(url), (0, 0, 1))
        self.send_all(fifo, "a1", "a2")
        self.assertEqual(bodies(self.receive(fifo)), ["a2", "a1"])
