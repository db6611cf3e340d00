"""Dead-letter queues, and the tasks that move their messages."""

import base64
import json
import time
import uuid

from tests.compat.sqs.case import (
    INVALID,
    MISSING,
    NO_QUEUE,
    RECEIVES,
    Case,
    arn_of,
    binary,
    bodies,
    name_of,
    redrive,
)
from tests.harness.wait import PATIENCE_S, wait_until

NOT_FOUND = "ResourceNotFoundException"


class DeadLetters(Case):
    def test_the_policy_reads_back_and_an_empty_one_removes_it(self) -> None:
        dead, url = self.create(), self.create()
        for policy, count in ((json.dumps({"deadLetterTargetArn": arn_of(dead)}), 10),
                              (redrive(dead, 1000), 1000), (redrive(dead, "1"), 1)):
            self.configure(url, RedrivePolicy=policy)
            self.assertEqual(self.create(name_of(url), RedrivePolicy=policy), url)
            self.assertEqual(json.loads(self.attributes(url)["RedrivePolicy"]),
                             json.loads(redrive(dead, count)))
        self.configure(url, RedrivePolicy="")
        self.assertNotIn("RedrivePolicy", self.attributes(url))
        self.send(url)
        self.take(url, VisibilityTimeout=0)
        self.assertEqual(self.counts(url), (1, 0, 0))

    def test_illegal_policies(self) -> None:
        dead, url = self.create(), self.create()
        for policy in ("{", "[]", '{"maxReceiveCount": 1}', '{"deadLetterTargetArn": "x"}',
                       redrive(dead, 0), redrive(dead, 1001), redrive(dead, "x"),
                       redrive("absent"), redrive(self.create_fifo())):
            with self.refused(INVALID, given=policy):
                self.configure(url, RedrivePolicy=policy)
        with self.refused(INVALID):
            self.create_fifo(RedrivePolicy=redrive(dead))

    def test_a_queue_that_is_its_own_target_keeps_its_messages(self) -> None:
        dead = self.create()
        url = self.create(RedrivePolicy=redrive(dead))
        self.configure(url, RedrivePolicy=redrive(url))
        self.assertEqual(json.loads(self.attributes(url)["RedrivePolicy"]),
                         json.loads(redrive(url)))
        self.send(url)
        for _ in range(3):
            self.assertEqual(bodies(self.receive(url, VisibilityTimeout=0)), ["x"])
        self.configure(url, RedrivePolicy=redrive(dead))
        self.configure(url, RedrivePolicy="")
        self.assertNotIn("RedrivePolicy", self.attributes(url))
        with self.refused(INVALID, "does not exist"):
            self.create("unborn", RedrivePolicy=redrive("unborn"))

    def test_the_target_chooses_its_sources(self) -> None:
        def allow(permission: str, *urls: str) -> None:
            sources = {"sourceQueueArns": [arn_of(url) for url in urls]} if urls else {}
            policy = {"redrivePermission": permission, **sources}
            self.configure(dead, RedriveAllowPolicy=json.dumps(policy))
            self.assertEqual(json.loads(self.attributes(dead)["RedriveAllowPolicy"]), policy)
        dead, chosen, other = self.create(), self.create(), self.create()
        for policy in (["denyAll"], ["byQueue", chosen, *(each * 80 for each in "abcdefghi")]):
            allow(*policy)
            with self.refused(INVALID, given=policy):
                self.configure(other, RedrivePolicy=redrive(dead))
        self.configure(chosen, RedrivePolicy=redrive(dead))
        allow("allowAll")
        self.configure(other, RedrivePolicy=redrive(dead))
        for policy in (["some"], ["byQueue", *"abcdefghijk"], ["denyAll", chosen]):
            with self.refused(INVALID, given=policy):
                allow(*policy)
        self.configure(dead, RedriveAllowPolicy="")
        self.assertNotIn("RedriveAllowPolicy", self.attributes(dead))

    def test_listing_the_sources(self) -> None:
        dead = self.create()
        self.assertFalse(self.sqs.list_dead_letter_source_queues(QueueUrl=dead).get("queueUrls"))
        urls = [self.create(RedrivePolicy=redrive(dead)) for _ in range(3)]
        self.create(RedrivePolicy=redrive(urls[0]))
        pages = self.sqs.get_paginator("list_dead_letter_source_queues").paginate(
            QueueUrl=dead, PaginationConfig={"PageSize": 2})
        self.assertEqual([page["queueUrls"] for page in pages], [urls[:2], urls[2:]])

    def test_a_letter_keeps_its_identity_along_a_chain(self) -> None:
        last = self.create()
        dead = self.create(RedrivePolicy=redrive(last))
        url = self.create(RedrivePolicy=redrive(dead, 3))
        self.send(url, MessageAttributes={"b": binary(b"\xff")}, MessageGroupId="tenant")
        first = self.take(url, VisibilityTimeout=0)
        self.hide(url, self.take(url), 0)
        self.take(url, VisibilityTimeout=1)
        for count, source, target in (("4", url, dead), ("5", dead, last)):
            self.give_up(source)
            letter = self.take(target, VisibilityTimeout=0)
            for key in ("MessageId", "Body", "MessageAttributes", "MD5OfMessageAttributes"):
                self.assertEqual(letter[key], first[key])
            for key in ("SentTimestamp", "MessageGroupId", "SenderId"):
                self.assertEqual(letter["Attributes"][key], first["Attributes"][key])
            self.assertEqual(letter["Attributes"][RECEIVES], count)
            self.assertEqual(letter["Attributes"]["DeadLetterQueueSourceArn"], arn_of(source))
            self.assertEqual(self.counts(source), (0, 0, 0))

    def test_a_late_handler_can_delete_its_message_until_the_next_receive(self) -> None:
        dead = self.create()
        url = self.create(RedrivePolicy=redrive(dead))
        self.send_all(url, "slow", "fails")
        slow, _ = self.receive(url, VisibilityTimeout=1)
        wait_until(lambda: self.counts(url)[1] == 0, "the timeout to end")
        self.assertEqual((self.counts(url), self.counts(dead)), ((2, 0, 0), (0, 0, 0)))
        self.delete(url, slow)
        self.send(url, "next")
        self.assertEqual(bodies(self.receive(url)), ["next"])
        self.assertEqual(self.take(dead)["Body"], "fails")
        self.assertEqual(self.counts(dead), (0, 1, 0))

    def test_a_long_poll_passes_any_number_of_messages_without_receives(self) -> None:
        dead = self.create()
        url = self.create(RedrivePolicy=redrive(dead))
        self.send_all(url, *"x" * 40)
        for message in [message for _ in range(4) for message in self.receive(url)]:
            self.hide(url, message, 0)
        self.send(url, "next")
        self.assertEqual(bodies(self.receive(url, 1, WaitTimeSeconds=20)), ["next"])
        self.wait_visible(dead, 40)

    def test_a_late_change_of_visibility_uses_up_no_receive(self) -> None:
        url = self.create(RedrivePolicy=redrive(self.create(), 2))
        self.send(url)
        message = self.take(url, VisibilityTimeout=0)
        for timeout_s in (0, 600, 0):
            self.hide(url, message, timeout_s)
        self.assertEqual(bodies(self.receive(url)), ["x"])

    def test_a_fifo_letter_frees_its_group(self) -> None:
        dead = self.create_fifo()
        url = self.create_fifo(RedrivePolicy=redrive(dead))
        self.send_all(url, "a1", "a2")
        first = self.take(url, VisibilityTimeout=1)
        self.assertEqual(self.take(url)["Body"], "a2")
        letter = self.take(dead)["Attributes"]
        self.assertEqual((letter["MessageDeduplicationId"], letter["MessageGroupId"]),
                         (first["MessageId"], "a"))
        self.assertGreater(int(letter["SentTimestamp"]), int(first["Attributes"]["SentTimestamp"]))

    def test_a_letter_does_not_recreate_a_deleted_target(self) -> None:
        dead = self.create()
        urls = [self.create(RedrivePolicy=redrive(dead)) for _ in range(3)]
        self.sqs.delete_queue(QueueUrl=dead)
        for url in urls:
            self.send(url)
            first = self.take(url, VisibilityTimeout=0)
            self.assertEqual(self.take(url)["MessageId"], first["MessageId"])
            self.configure(url, DelaySeconds=1)
        with self.refused(NO_QUEUE):
            self.attributes(dead)


class Moves(Case):
    def test_letters_return_to_their_origins_as_new_messages(self) -> None:
        dead = self.create()
        origins = {body: self.make_letters(dead, body) for body in "ab"}
        ids = [letter["MessageId"] for letter in self.receive(dead, VisibilityTimeout=0)]
        self.assertFalse(self.sqs.list_message_move_tasks(SourceArn=arn_of(dead)).get("Results"))
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        task = self.wait_move(dead)
        self.assertAlmostEqual(task.pop("StartedTimestamp") / 1000, time.time(), delta=PATIENCE_S)
        self.assertEqual(task, {"Status": "COMPLETED", "SourceArn": arn_of(dead),
                                "ApproximateNumberOfMessagesMoved": 2,
                                "ApproximateNumberOfMessagesToMove": 2})
        for body, url in origins.items():
            message = self.take(url)
            self.assertEqual((message["Body"], message["Attributes"][RECEIVES]), (body, "1"))
            self.assertNotIn(message["MessageId"], ids)
            self.assertNotIn("DeadLetterQueueSourceArn", message["Attributes"])
        self.assertEqual(self.counts(dead), (0, 0, 0))

    def test_fifo_letters_return_in_order_despite_their_deduplication_ids(self) -> None:
        dead = self.create_fifo()
        url = self.make_letters(dead, "a1", "a2", "a3")
        self.sqs.start_message_move_task(SourceArn=arn_of(dead))
        self.wait_visible(url, 3)
        self.assertEqual(bodies(self.receive(url)), ["a1", "a2", "a3"])

    def test_a_slow_task_is_cancelled_and_another_moves_the_rest(self) -> None:
        dead, target = self.create(), self.create()
        self.make_letters(dead, *"x" * 60)
        route = {"SourceArn": arn_of(dead), "DestinationArn": arn_of(target)}
        slow = route | {"MaxNumberOfMessagesPerSecond": 1}
        handle = self.sqs.start_message_move_task(**slow)["TaskHandle"]
        uuid.UUID(json.loads(base64.b64decode(handle))["taskId"])
        self.take(target, VisibilityTimeout=0)
        running = self.wait_move(dead, "RUNNING")
        self.assertEqual(running, running | slow | {"TaskHandle": handle})
        with self.refused(INVALID):
            self.sqs.start_message_move_task(**route)
        moved = "ApproximateNumberOfMessagesMoved"
        self.assertLess(self.sqs.cancel_message_move_task(TaskHandle=handle)[moved], 60)
        self.assertNotIn("TaskHandle", self.wait_move(dead, "CANCELLED"))
        self.sqs.start_message_move_task(**route)
        self.wait_move(dead)
        tasks = self.sqs.list_message_move_tasks(SourceArn=arn_of(dead), MaxResults=10)["Results"]
        self.assertEqual([task["Status"] for task in tasks], ["COMPLETED", "CANCELLED"])
        self.wait_visible(target, 60)
        self.assertEqual(self.counts(dead), (0, 0, 0))

    def test_errors(self) -> None:
        dead = self.create()
        source = self.create(RedrivePolicy=redrive(dead))
        for error, fields in (
                (INVALID, {"SourceArn": arn_of(source)}), (INVALID, {"SourceArn": "no-arn"}),
                (NOT_FOUND, {"SourceArn": arn_of("absent")}),
                (NOT_FOUND, {"DestinationArn": arn_of("absent")}),
                (INVALID, {"DestinationArn": arn_of(self.create_fifo())}),
                (INVALID, {"DestinationArn": arn_of(dead)}),
                (INVALID, {"MaxNumberOfMessagesPerSecond": 501})):
            with self.refused(error, given=fields):
                self.sqs.start_message_move_task(**{"SourceArn": arn_of(dead), **fields})
        with self.refused(MISSING, "SourceArn"):
            self.sqs.start_message_move_task()
        with self.refused(NOT_FOUND):
            self.sqs.list_message_move_tasks(SourceArn=arn_of("absent"))
        with self.refused(INVALID, "MaxResults"):
            self.sqs.list_message_move_tasks(SourceArn=arn_of(dead), MaxResults=11)
        handle = self.sqs.start_message_move_task(SourceArn=arn_of(dead))["TaskHandle"]
        self.wait_move(dead)
        with self.refused(NOT_FOUND):
            self.sqs.cancel_message_move_task(TaskHandle=handle)
