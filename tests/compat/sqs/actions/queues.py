"""Queues, their attributes and their tags."""

import concurrent.futures
import time

from tests.compat.sqs.case import (
    INVALID,
    MIB,
    MISSING,
    NO_QUEUE,
    Case,
    arn_of,
    entries,
    name_of,
    new_name,
)
from tests.compat.sqs.sqs_node import FORM_HEADERS, Reply, finish
from tests.harness.wait import PATIENCE_S, wait_until

RANGES = {"VisibilityTimeout": (0, 43_200), "DelaySeconds": (0, 900),
          "MessageRetentionPeriod": (60, 1_209_600), "MaximumMessageSize": (1024, MIB),
          "ReceiveMessageWaitTimeSeconds": (0, 20), "KmsDataKeyReusePeriodSeconds": (60, 86_400)}


class Queues(Case):
    def test_a_new_queue_has_the_defaults(self) -> None:
        url = self.create("Defaults_-1")
        self.assertEqual(url, f"{self.node.sqs_url}/000000000000/Defaults_-1")
        self.assertEqual(self.sqs.get_queue_url(QueueName="Defaults_-1")["QueueUrl"], url)
        found = self.attributes(url)
        for name in ("CreatedTimestamp", "LastModifiedTimestamp"):
            self.assertAlmostEqual(int(found.pop(name)), time.time(), delta=PATIENCE_S)
        self.assertEqual(found, {
            "QueueArn": arn_of(url), "VisibilityTimeout": "30", "DelaySeconds": "0",
            "MessageRetentionPeriod": "345600", "MaximumMessageSize": "1048576",
            "ReceiveMessageWaitTimeSeconds": "0", "SqsManagedSseEnabled": "false",
            "ApproximateNumberOfMessages": "0", "ApproximateNumberOfMessagesNotVisible": "0",
            "ApproximateNumberOfMessagesDelayed": "0"})
        self.assertEqual(self.attributes(url, "DelaySeconds", "RedrivePolicy", "Policy"),
                         {"DelaySeconds": "0"})
        self.assertNotIn("Attributes", self.sqs.get_queue_attributes(QueueUrl=url))

    def test_creating_again_compares_only_the_given_attributes(self) -> None:
        url = self.create(VisibilityTimeout=7)
        self.send(url)
        for same in ({}, {"VisibilityTimeout": 7}, {"DelaySeconds": 0}):
            self.assertEqual(self.create(name_of(url), **same), url)
        self.configure(url, VisibilityTimeout=8)
        for name, value in (("VisibilityTimeout", 7), ("MessageRetentionPeriod", 60)):
            with self.refused("QueueNameExists", name):
                self.create(name_of(url), **{name: value})
        self.assertEqual(self.counts(url), (1, 0, 0))

    def test_names(self) -> None:
        self.create("n" * 80)
        self.create("n" * 75 + ".fifo", FifoQueue="True")
        for name in ("n" * 81, "a b", "a.b", "a/b", "-a", "ü", "standard.fifo"):
            with self.refused(INVALID, given=name):
                self.create(name)
        for name in ("n" * 76 + ".fifo", "plain", ".fifo", "a.b.fifo"):
            with self.refused(INVALID, given=name):
                self.create(name, FifoQueue="true")
        with self.refused(NO_QUEUE):
            self.sqs.get_queue_url(QueueName="N" * 80)
        with self.refused(MISSING, "QueueName"):
            self.sqs.create_queue()

    def test_only_the_last_segment_of_a_url_counts(self) -> None:
        name = name_of(self.create())
        for url in (name, f"{self.node.sqs_url}/123/{name}", f"{self.node.sqs_url}/{name}"):
            self.send(url)
        self.assertEqual(self.counts(name), (3, 0, 0))

    def test_the_url_of_a_queue_as_an_endpoint(self) -> None:
        url = self.create()

        def get(target: str) -> Reply:
            return finish(self.node.begin("GET", target, None, FORM_HEADERS))
        path = url.removeprefix(self.node.sqs_url)
        for query, status, part in (
                ("", 404, "<UnknownOperationException"),
                ("?Version=2012-11-05", 400, "<Code>MissingAction<"),
                ("?Action=ListQueues", 400, "<Code>InvalidAction<"),
                ("?Action=CreateQueue&QueueName=never", 400, "<Code>InvalidAction<"),
                (f"?Action=GetQueueUrl&QueueName={name_of(url)}", 200, url),
                ("?Action=ReceiveMessage", 200, "<ReceiveMessageResult/>")):
            reply = get(path + query)
            self.assertEqual((reply.status, part in reply.body.decode()), (status, True), query)
        for other in ("/", "/000000000000/", "/behind/proxy"):
            self.assertIn(url, get(f"{other}?Action=ListQueues").body.decode())

    def test_attribute_ranges(self) -> None:
        url = self.create()
        for end in (0, 1):
            values = {name: str(ends[end]) for name, ends in RANGES.items()}
            self.configure(url, **values)
            self.assertEqual(self.attributes(url, *RANGES), values)
        for name, (low, high) in RANGES.items():
            for value in (low - 1, high + 1, "1.5", 2**64 + low):
                with self.refused("InvalidAttributeValue", name, value):
                    self.configure(url, **{"DelaySeconds": 5, name: value})
        self.assertEqual(self.attributes(url, *RANGES), values)
        with self.refused("InvalidAttributeValue"):
            self.create("never", DelaySeconds=901)
        with self.refused(NO_QUEUE):
            self.attributes("never")

    def test_unknown_read_only_and_fifo_attributes_are_refused(self) -> None:
        url = self.create()
        for name, value in {"Color": "1", "QueueArn": arn_of(url), "FifoQueue": "true",
                            "ContentBasedDeduplication": "true", "DeduplicationScope": "queue",
                            "FifoThroughputLimit": "perQueue"}.items():
            with self.refused("InvalidAttributeName", name):
                self.configure(url, **{name: value})
        with self.refused("InvalidAttributeName", "Color"):
            self.attributes(url, "Color")

    def test_policies_and_encryption_are_refused_by_name(self) -> None:
        url = self.create(Policy="", KmsMasterKeyId="", SqsManagedSseEnabled="false")
        for name, value in {"Policy": '{"Statement": []}', "KmsMasterKeyId": "alias/key",
                            "SqsManagedSseEnabled": "true"}.items():
            with self.refused("InvalidAttributeValue", name):
                self.configure(url, **{name: value})
            with self.refused("InvalidAttributeValue", name):
                self.create(**{name: value})
        with self.refused("UnsupportedOperation", "AddPermission"):
            self.sqs.add_permission(QueueUrl=url, Label="l", AWSAccountIds=["1"], Actions=["*"])
        with self.refused("UnsupportedOperation", "RemovePermission"):
            self.sqs.remove_permission(QueueUrl=url, Label="l")

    def test_a_change_advances_the_modification_time(self) -> None:
        url = self.create()
        created = int(self.attributes(url)["CreatedTimestamp"])
        wait_until(lambda: time.time() > created + 1.5)
        self.configure(url, DelaySeconds=1)
        self.assertGreater(int(self.attributes(url)["LastModifiedTimestamp"]), created)

    def test_listing(self) -> None:
        prefix = new_name()
        urls = [self.create(f"{prefix}-{number}") for number in range(5)]
        whole = self.sqs.list_queues(QueueNamePrefix=prefix)
        self.assertEqual((whole["QueueUrls"], whole.get("NextToken")), (urls, None))
        self.assertLessEqual(set(urls), set(self.sqs.list_queues()["QueueUrls"]))
        pages = self.sqs.get_paginator("list_queues").paginate(
            QueueNamePrefix=prefix, PaginationConfig={"PageSize": 2})
        self.assertEqual([page["QueueUrls"] for page in pages], [urls[:2], urls[2:4], urls[4:]])
        self.assertNotIn("NextToken", self.sqs.list_queues(QueueNamePrefix=prefix, MaxResults=5))
        self.assertNotIn("QueueUrls", self.sqs.list_queues(QueueNamePrefix=prefix.upper()))
        for fields in ({"MaxResults": 0}, {"MaxResults": 1001},
                       {"MaxResults": 1, "NextToken": "?"}):
            with self.refused(INVALID, given=fields):
                self.sqs.list_queues(**fields)

    def test_a_purge_removes_messages_in_every_state(self) -> None:
        url = self.create()
        self.send_all(url, *"abcde")
        self.send(url, DelaySeconds=900)
        self.receive(url, 2)
        self.assertEqual(self.counts(url), (3, 2, 1))
        for _ in range(2):
            self.sqs.purge_queue(QueueUrl=url)
            self.assertEqual(self.counts(url), (0, 0, 0))

    def test_no_action_works_on_a_deleted_queue_or_brings_it_back(self) -> None:
        url = self.create(VisibilityTimeout=5)
        self.sqs.tag_queue(QueueUrl=url, Tags={"a": "b"})
        self.send(url)
        handle = {"ReceiptHandle": self.take(url)["ReceiptHandle"]}
        change, body = handle | {"VisibilityTimeout": 1}, {"MessageBody": "x"}
        self.sqs.delete_queue(QueueUrl=url)
        for action, fields in {
                "delete_message": handle, "delete_message_batch": {"Entries": entries(handle)},
                "change_message_visibility": change,
                "change_message_visibility_batch": {"Entries": entries(change)},
                "send_message": body, "send_message_batch": {"Entries": entries(body)},
                "receive_message": {},
                "set_queue_attributes": {"Attributes": {"DelaySeconds": "1"}},
                "tag_queue": {"Tags": {"a": "b"}}, "untag_queue": {"TagKeys": ["a"]},
                "purge_queue": {}, "list_queue_tags": {}, "list_dead_letter_source_queues": {},
                "get_queue_attributes": {}, "delete_queue": {}}.items():
            with self.refused(NO_QUEUE, given=action):
                getattr(self.sqs, action)(QueueUrl=url, **fields)
            with self.refused(MISSING, "QueueUrl", action):
                getattr(self.sqs, action)(**fields)
        self.create(name_of(url))
        self.assertEqual((self.attributes(url)["VisibilityTimeout"], self.tags(url),
                          self.counts(url)), ("30", None, (0, 0, 0)))

    def test_tags_merge_and_are_case_sensitive(self) -> None:
        url = self.sqs.create_queue(QueueName=new_name(), tags={"a": "1", "b": "2"})["QueueUrl"]
        self.sqs.tag_queue(QueueUrl=url, Tags={"A": "", "b": "ü +=/:@"})
        self.configure(url, DelaySeconds=1)
        self.assertEqual(self.tags(url), {"a": "1", "A": "", "b": "ü +=/:@"})
        self.sqs.untag_queue(QueueUrl=url, TagKeys=["a", "A", "b", "absent"])
        self.assertEqual((self.tags(url), self.attributes(url)["DelaySeconds"]), (None, "1"))

    def test_tag_limits_count_characters(self) -> None:
        url = self.create_fifo(**{name: ends[0] + 1 for name, ends in RANGES.items()})
        for tags in ({"k" * 129: ""}, {"k": "v" * 257}, {"": "v"}):
            with self.refused(INVALID, given=tags):
                self.sqs.tag_queue(QueueUrl=url, Tags=tags)
        most = {f"{number:02}" + "語" * 126: "語" * 256 for number in range(50)}
        self.sqs.tag_queue(QueueUrl=url, Tags=most)
        with self.refused(INVALID, "tags"):
            self.sqs.tag_queue(QueueUrl=url, Tags={min(most): "changed", "more": ""})
        self.assertTrue(self.tags(url) == most)

    def test_concurrent_changes_all_take_effect(self) -> None:
        name, values = new_name(), {key: str(ends[0] + 1) for key, ends in RANGES.items()}

        def change(key: str) -> None:
            self.sqs.tag_queue(QueueUrl=self.create(name), Tags={key: values[key]})
            self.configure(name, **{key: values[key]})
        with concurrent.futures.ThreadPoolExecutor(len(values)) as pool:
            list(pool.map(change, values))
        self.assertEqual((self.tags(name), self.attributes(name, *values)), (values, values))
