"""FIFO queues: order, deduplication and repeated receives."""

import hashlib
import string

from tests.compat.sqs.actions.digests import md5
from tests.compat.sqs.case import INVALID, MISSING, Case, bodies, entries, ordered


class Fifo(Case):
    def test_attributes(self) -> None:
        url = self.create_fifo()
        defaults = {"FifoQueue": "true", "ContentBasedDeduplication": "false",
                    "DeduplicationScope": "queue", "FifoThroughputLimit": "perQueue"}
        for name, value in zip(defaults, ("false", "yes", "all", "perMessageGroupId"), strict=True):
            with self.refused("InvalidAttributeValue", name):
                self.configure(url, **{name: value})
        self.assertEqual(self.attributes(url, *defaults), defaults)
        self.configure(url, ContentBasedDeduplication="TRUE", DeduplicationScope="messageGroup",
                       FifoThroughputLimit="perMessageGroupId")
        self.assertEqual(self.attributes(url)["ContentBasedDeduplication"], "true")
        with self.refused("InvalidAttributeValue"):
            self.configure(url, DeduplicationScope="queue")

    def test_a_send_needs_a_group_and_a_deduplication_id(self) -> None:
        url = self.create_fifo()
        with self.refused(MISSING, "MessageGroupId"):
            self.send(url, MessageDeduplicationId="d")
        with self.refused(INVALID, "MessageDeduplicationId"):
            self.send(url, MessageGroupId="g")
        for name in ordered("x"):
            for value in ("x" * 129, "a b", "ü"):
                with self.refused(INVALID, name, value):
                    self.send(url, **ordered("x") | {name: value})
            with self.refused(INVALID):
                self.sqs.send_message_batch(QueueUrl=url, Entries=entries(
                    {"MessageBody": "x", **ordered("x")}, {"MessageBody": "y", name: "y"}))
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_only_the_queue_has_a_delay(self) -> None:
        url = self.create_fifo(DelaySeconds=900)
        with self.refused(INVALID, "DelaySeconds"):
            self.send(url, DelaySeconds=1, **ordered("x"))
        self.send(url, DelaySeconds=0, **ordered("x"))
        self.assertEqual(self.counts(url), (0, 0, 1))

    def test_a_repeat_has_the_first_id_and_its_own_digest(self) -> None:
        url = self.create_fifo()
        first, second, third = self.send_all(url, "a1", "a1", "a2")
        repeat = self.send(url, "other", MessageGroupId="b", MessageDeduplicationId="a1")
        for key in ("MessageId", "SequenceNumber"):
            self.assertEqual({second[key], repeat[key]}, {first[key]})
        self.assertEqual(repeat["MD5OfMessageBody"], md5("other"))
        self.assertLess(int(first["SequenceNumber"]), int(third["SequenceNumber"]))
        self.assertEqual([each["Attributes"]["SequenceNumber"] for each in self.receive(url)],
                         [first["SequenceNumber"], third["SequenceNumber"]])

    def test_content_based_deduplication(self) -> None:
        url = self.create_fifo(ContentBasedDeduplication="true")
        digest = hashlib.sha256(b"x").hexdigest()
        for fields in ({}, {}, {"MessageDeduplicationId": digest}, {"MessageDeduplicationId": "d"}):
            self.send(url, "x", MessageGroupId="g", **fields)
        self.assertEqual([message["Attributes"]["MessageDeduplicationId"]
                          for message in self.receive(url)], [digest, "d"])

    def test_deduplication_within_a_group(self) -> None:
        url, longest = self.create_fifo(DeduplicationScope="messageGroup"), string.punctuation * 4
        pairs = [("a", "bc"), ("ab", "c"), ("b", "bc"), (longest, longest)]
        for group, key in pairs * 2:
            self.send(url, MessageGroupId=group, MessageDeduplicationId=key)
        self.assertCountEqual([tuple(message["Attributes"][name] for name in ordered("x"))
                               for message in self.receive(url)], pairs)

    def test_a_group_waits_while_its_oldest_message_is_in_flight(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2", "a3", "a4")
        first, second, third = self.receive(url, 3)
        self.assertEqual(self.counts(url), (1, 3, 0))
        self.delete(url, first)
        self.hide(url, third, 0)
        self.assertEqual(self.receive(url), [])
        self.hide(url, second, 0)
        for _ in range(2):
            self.assertEqual(bodies(self.receive(url, VisibilityTimeout=0)), ["a2", "a3", "a4"])

    def test_a_group_that_returns_comes_after_those_that_waited(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "b1", "b2", "c1", "a2")
        self.assertEqual(bodies(self.receive(url, 3, VisibilityTimeout=0)), ["a1", "a2", "b1"])
        self.assertEqual(bodies(self.receive(url)), ["c1", "a1", "a2", "b1", "b2"])

    def test_a_run_ends_before_a_message_that_is_still_in_flight(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2", "a3")
        first, _, third = self.receive(url)
        for message in (first, third):
            self.hide(url, message, 0)
        self.assertEqual(bodies(self.receive(url)), ["a1"])

    def test_an_attempt_id_repeats_the_messages_and_their_handles(self) -> None:
        url, attempt = self.create_fifo(), {"ReceiveRequestAttemptId": "r" * 128}
        self.send_all(url, "a1", "a2", "b1")
        first = self.receive(url, 2, **attempt)
        self.assertEqual(bodies(first), ["a1", "a2"])
        self.assertEqual(bodies(self.receive(url, ReceiveRequestAttemptId="other")), ["b1"])
        self.receive(url, WaitTimeSeconds=1)
        self.assertEqual(self.receive(url, 2, **attempt), first)
        for _ in range(3):
            other = self.create_fifo()
            self.send_all(other, "c1")
            self.assertEqual(bodies(self.receive(other, 2, **attempt)), ["c1"])
        with self.refused(INVALID, "ReceiveRequestAttemptId"):
            self.receive(url, ReceiveRequestAttemptId="r" * 129)
