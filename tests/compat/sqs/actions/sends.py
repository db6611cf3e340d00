"""Sends: bodies, attributes, delays, batches and an SDK's retries."""

import time

from tests.compat.sqs.actions.digests import attributes_md5, md5
from tests.compat.sqs.case import (
    HOUR_S,
    INVALID,
    MIB,
    MISSING,
    PROTOCOL,
    Case,
    binary,
    bodies,
    entries,
    text,
)
from tests.compat.sqs.lossy_proxy import losing_an_answer


class Sends(Case):
    def test_bodies_arrive_unchanged(self) -> None:
        url = self.create()
        sent = ["grüße\r\n", " ", "\t\r", "<a b=\"c\">&amp;']]>", "a+b%20=&c", '{"a": "\\u0000"}',
                "\x7f\x85\u2028\ud7ff\ue000\ufffd\U00010000\U0010ffff", "\ufeffx", "007"]
        answers, messages = self.send_all(url, *sent), self.receive(url)
        self.assertEqual(bodies(messages), sent)
        for answer, message in zip(answers, messages, strict=True):
            self.assertEqual(answer["MessageId"], message["MessageId"])
            self.assertEqual({answer["MD5OfMessageBody"], message["MD5OfBody"]},
                             {md5(message["Body"])})
            self.assertNotIn("SequenceNumber", answer)

    def test_illegal_bodies(self) -> None:
        url = self.create()
        for body in ("a\0", "\x08", "\x0b", "\x1f", "\ufffe", "\uffff"):
            with self.refused("InvalidMessageContents", given=body):
                self.send(url, body)
        for fields in ({}, {"MessageBody": ""}):
            with self.refused(MISSING, "MessageBody"):
                self.sqs.send_message(QueueUrl=url, **fields)
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_the_size_counts_bytes_of_the_body_and_the_attributes(self) -> None:
        url = self.create(MaximumMessageSize=1024)
        for body, attributes in (("ü" * 512, {}), ("x" * 1007, {"b": binary(b"\0" * 10)})):
            self.send(url, body, MessageAttributes=attributes, MessageGroupId="not-counted")
            with self.refused(INVALID, "1024"):
                self.send(url, body + "x", MessageAttributes=attributes)

    def test_attributes_arrive_unchanged(self) -> None:
        url = self.create()
        attributes = {
            "n" * 256: text("<&>\r\n"), "a.b-c_D": text("ü"), "AWSome": text(" "),
            "zeros": text("001.500", "Number"), "exponent": text("-1.5E+10", "Number.float"),
            "long": text("9" * 38, "Number"), "bytes": binary(bytes(range(256))),
            "ascii": binary(b"abc"), "large": text("x" * 20_000), "1": text("1", "String.a.b")}
        sent = self.send(url, MessageAttributes=attributes)
        message = self.take(url)
        self.assertEqual(message["MessageAttributes"], attributes)
        self.assertEqual({sent["MD5OfMessageAttributes"], message["MD5OfMessageAttributes"]},
                         {attributes_md5(attributes)})

    def test_illegal_attributes(self) -> None:
        url = self.create()
        names = ("n" * 257, ".a", "a.", "a..b", "aWs.a", "AMAZON.a", "a b", "")
        values = (text(""), binary(b""), text("\0"), text("x", "Text"), text("x", "Strings"),
                  text("x", "Binary"), binary(b"x", "String"), {"StringValue": "x"},
                  text("x", "String." + "l" * 250),
                  *(text(number, "Number") for number in ("x", "1e", "NaN", "0x1", "-")))
        for attributes in (*({name: text("x")} for name in names),
                           *({"a": value} for value in values),
                           {f"a{number}": text("x") for number in range(11)}):
            with self.refused(INVALID, given=attributes):
                self.send(url, MessageAttributes=attributes)
        with self.refused(INVALID):
            self.send(url, MessageSystemAttributes={"SenderId": text("forged")})
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_a_delay_overrides_that_of_the_queue(self) -> None:
        url = self.create(DelaySeconds=900)
        self.send(url, "default")
        self.send(url, "now", DelaySeconds=0)
        self.assertEqual(bodies(self.receive(url)), ["now"])
        begin = time.monotonic()
        self.send(url, "soon", DelaySeconds=1)
        self.assertEqual(self.take(url)["Body"], "soon")
        self.assertGreater(time.monotonic() - begin, 0.99)
        for delay in (-1, 901):
            with self.refused(INVALID, "DelaySeconds"):
                self.send(url, DelaySeconds=delay)

    def test_a_bad_entry_fails_alone(self) -> None:
        url = self.create(MaximumMessageSize=1024)
        answer = self.sqs.send_message_batch(QueueUrl=url, Entries=entries(
            {"MessageBody": "\0"}, {"MessageBody": "a"}, {"MessageBody": "x" * 1025},
            {"MessageBody": "b", "MessageAttributes": {"k": text("v")}},
            {"MessageBody": "c", "DelaySeconds": 900}))
        self.assertEqual(self.outcomes(answer),
                         ["InvalidMessageContents", "ok", "InvalidParameterValue", "ok", "ok"])
        for entry, message in zip(answer["Successful"][:2], self.receive(url), strict=True):
            for key in ("MessageId", "MD5OfMessageAttributes"):
                self.assertEqual(entry.get(key), message.get(key))
        answer = self.sqs.send_message_batch(QueueUrl=url, Entries=entries({"MessageBody": "\0"}))
        self.assertEqual(self.outcomes(answer), ["InvalidMessageContents"])

    def test_a_batch_without_failures_has_no_list_of_them(self) -> None:
        # With an empty list, the Java SDK's hasFailed() was true for every batch.
        answer = self.sqs.send_message_batch(QueueUrl=self.create(),
                                             Entries=entries({"MessageBody": "x"}))
        self.assertEqual(set(answer), {"Successful", "ResponseMetadata"})

    def test_the_rules_of_all_batches(self) -> None:
        url = self.create()
        self.send(url)
        handle = {"ReceiptHandle": self.take(url)["ReceiptHandle"]}
        for action, fields in (
                (self.sqs.send_message_batch, {"MessageBody": "x"}),
                (self.sqs.change_message_visibility_batch, handle | {"VisibilityTimeout": HOUR_S}),
                (self.sqs.delete_message_batch, handle)):
            for error, ids in (
                    ("EmptyBatchRequest", ""), ("TooManyEntriesInBatchRequest", "abcdefghijk"),
                    ("BatchEntryIdsNotDistinct", "aba"), ("InvalidBatchEntryId", "a."),
                    ("InvalidBatchEntryId", ["i" * 81]), ("InvalidBatchEntryId", [""])):
                with self.refused(error, given=(ids, fields)):
                    action(QueueUrl=url, Entries=[{"Id": each, **fields} for each in ids])
            answer = action(QueueUrl=url, Entries=[{"Id": "-_aZ" * 20, **fields}])
            self.assertEqual(answer["Successful"][0]["Id"], "-_aZ" * 20)
        with self.refused("BatchRequestTooLong"):
            self.send_all(url, "x" * (MIB // 2), "x" * (MIB // 2 + 1))
        self.assertEqual(self.counts(url), (1, 0, 0))


class Retries(Case):
    """The SDK repeats a call by itself, because the answer was lost."""

    def setUp(self) -> None:
        super().setUp()
        self.proxy = self.enterContext(losing_an_answer(self.node, PROTOCOL, attempts=2))

    def test_a_send_adds_one_message(self) -> None:
        url = self.create()
        sent = self.proxy.sqs.send_message(QueueUrl=url, MessageBody="x")
        self.assertEqual(sent["ResponseMetadata"]["RetryAttempts"], 1)
        self.assertIn(sent["MessageId"].encode(), self.proxy.lost.body)
        self.assertEqual(self.counts(url), (1, 0, 0))
        self.proxy.sqs.send_message(QueueUrl=url, MessageBody="x")
        self.assertEqual(self.counts(url), (2, 0, 0))

    def test_a_batch_is_added_once_although_the_settings_change(self) -> None:
        url = self.create()
        self.proxy.meanwhile = lambda: self.configure(url, DelaySeconds=900)
        answer = self.proxy.sqs.send_message_batch(
            QueueUrl=url, Entries=entries(*({"MessageBody": body} for body in "a\0b")))
        self.assertEqual(self.counts(url), (2, 0, 0))
        self.assertEqual([entry["MessageId"] for entry in answer["Successful"]],
                         [message["MessageId"] for message in self.receive(url)])

    def test_a_batch_is_not_doubled_when_a_new_limit_accepts_more_of_it(self) -> None:
        url = self.create(MaximumMessageSize=1024)
        self.proxy.meanwhile = lambda: self.configure(url, MaximumMessageSize=2000)
        with self.assertRaisesRegex(self.sqs.exceptions.ClientError, "InternalFailure"):
            self.proxy.sqs.send_message_batch(
                QueueUrl=url, Entries=entries({"MessageBody": "x"}, {"MessageBody": "x" * 2000}))
        self.assertEqual(self.counts(url), (1, 0, 0))

    def test_a_deleted_message_is_not_sent_again(self) -> None:
        url = self.create()
        self.proxy.meanwhile = lambda: self.delete(url, self.take(url))
        self.proxy.sqs.send_message(QueueUrl=url, MessageBody="x")
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_a_fifo_delete_succeeds(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1", "a2")
        self.proxy.sqs.delete_message(QueueUrl=url, ReceiptHandle=self.take(url)["ReceiptHandle"])
        self.assertEqual(self.counts(url), (1, 0, 0))
