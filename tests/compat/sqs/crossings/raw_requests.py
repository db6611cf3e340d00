"""Requests of old clients, malformed ones, and the largest ones."""

import urllib.parse
from xml.etree import ElementTree

from tests.compat.sqs.case import INVALID, MIB, Case, binary, bodies, name_of, text
from tests.compat.sqs.sqs_node import FORM_HEADERS, Reply, finish, json_headers

XML = "{http://queue.amazonaws.com/doc/2012-11-05/}"


class RawRequests(Case):
    def post(self, path: str, form: str) -> Reply:
        return finish(self.node.begin("POST", path, form.encode(), FORM_HEADERS))

    def test_old_clients_name_the_queue_in_the_path_or_use_get(self) -> None:
        url, other = self.create(), self.create()
        path, send = urllib.parse.urlsplit(url).path, "Action=SendMessage&MessageBody="
        reply = self.post(path, send + "a+b")
        root = ElementTree.fromstring(reply.body)
        self.assertEqual((root.tag, root[0].tag),
                         (f"{XML}SendMessageResponse", f"{XML}SendMessageResult"))
        self.assertEqual(root.findtext(f"{XML}ResponseMetadata/{XML}RequestId"),
                         reply.headers["x-amzn-RequestId"])
        finish(self.node.begin("GET", f"{path}/?{send}get", None, {"Authorization": "anonymous"}))
        self.post(path, f"{send}other&QueueUrl={other}")
        self.assertEqual([bodies(self.receive(each)) for each in (url, other)],
                         [["a b", "get"], ["other"]])

    def test_entries_of_a_sorted_form_keep_the_order_of_their_numbers(self) -> None:
        url, numbers = self.create(), [str(number) for number in range(1, 11)]
        self.post(f"/0/{name_of(url)}", "Action=SendMessageBatch" + "".join(
            f"&SendMessageBatchRequestEntry.{number}.{key}={number}"
            for key in ("MessageBody", "Id") for number in sorted(numbers)))
        self.assertEqual(bodies(self.receive(url)), numbers)

    def test_json_ignores_unknown_fields_and_omits_empty_ones(self) -> None:
        url = self.create()
        for action in ("ReceiveMessage", "ListQueueTags"):
            reply = finish(self.node.begin_action(action, QueueUrl=url, New=[{"a": 1}],
                                                  VisibilityTimeout=None))
            self.assertEqual((reply.status, reply.json), (200, {}))

    def test_malformed_values_get_well_formed_errors(self) -> None:
        url = self.create()
        for fields in ({"MessageBody": ["x"]}, {"MessageBody": "\ud800"}, {"DelaySeconds": "x"},
                       {"MessageAttributes": {"b": {"DataType": "Binary", "BinaryValue": "?"}}}):
            reply = finish(self.node.begin_action("SendMessage", QueueUrl=url,
                                                  **{"MessageBody": "x", **fields}))
            self.assertEqual((reply.status, "message" in reply.json), (400, True), fields)
        for form in ("SendMessage&MessageBody=%FF", "SendMessage&MessageBody=%ED%A0%80", "%00%FF<",
                     "TagQueue&Tag.1.Key=%FF&Tag.1.Value=v", "TagQueue&Tag.1.Key=k&Tag.1.Value=%FF",
                     "GetQueueAttributes&AttributeName.1=%01%FF"):
            reply = self.post("/", f"QueueUrl={url}&Action={form}")
            self.assertEqual((reply.status, ElementTree.fromstring(reply.body).tag),
                             (400, f"{XML}ErrorResponse"), form)
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_the_largest_body_fits_although_its_encoding_triples_it(self) -> None:
        url, body = self.create(), "ü" * (MIB // 2)
        self.send(url, body, MessageSystemAttributes={"AWSTraceHeader": text("Root=1")})
        form = f"Action=SendMessage&QueueUrl={url}&MessageBody=" + "%C3%BC" * len(body)
        self.assertEqual(self.post("/", form).status, 200)
        with self.refused(INVALID, str(MIB)):
            self.send(url, "x" * (MIB + 1))
        self.assertTrue(bodies([self.take(url), self.take(url)]) == [body, body])

    def test_an_attribute_may_fill_the_largest_message(self) -> None:
        url, attributes = self.create(), {"b": binary(b"\xff" * (MIB - len("xbBinary")))}
        self.send(url, "x", MessageAttributes=attributes)
        with self.refused(INVALID):
            self.send(url, "xx", MessageAttributes=attributes)
        self.assertTrue(self.take(url)["MessageAttributes"] == attributes)

    def test_a_huge_request_is_refused_before_its_body_arrives(self) -> None:
        headers = json_headers("SendMessage") | {"Content-Length": str(100 * MIB)}
        reply = finish(self.node.begin("POST", "/", None, headers))
        self.assertIn(reply.status, (400, 413))
        self.assertRegex(reply.headers["x-amzn-query-error"], ";Sender$")
