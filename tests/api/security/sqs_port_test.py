"""The SQS port's key files, settings and guards, through the boto3 that speaks Query."""

import base64
import hashlib
import hmac
import pathlib
import unittest
from typing import Any

from tests.api.security.sqs_keyed import HOLDFAST, KEY, KeyedNode, code_of, key_file, outcome
from tests.compat.sqs import sdk
from tests.compat.sqs.sqs_node import FORM_HEADERS, finish, json_headers
from tests.harness.process import run, temporary_folder


class Port(unittest.TestCase):
    def setUp(self) -> None:
        sdk.session(sdk.QUERY)
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.key = key_file(self.folder / "key")

    def start(self, **settings: Any) -> KeyedNode:
        return self.enterContext(KeyedNode(HOLDFAST, **{"shards": 1, **settings}))

    @staticmethod
    def restart(node: KeyedNode, *key_files: pathlib.Path) -> None:
        node.settings["sqs_key_file"] = ", ".join(map(str, key_files))
        node.restart().wait_ready()

    @staticmethod
    def why_no_key(node: KeyedNode) -> str:
        return node.cli("token", "create", "x", "--sqs", "--allow=admin", codes=range(1, 99)).stderr

    def test_a_key_file_can_be_replaced(self) -> None:
        node = self.start(sqs_key_file=self.key, auth="required").with_admin()
        old = node.sqs(sdk.QUERY, keys=node.keys("old", "admin"))
        new_key = key_file(self.folder / "new", KEY[::-1])
        self.restart(node, new_key)
        self.assertEqual(outcome(old.list_queues), "ServiceUnavailable")
        self.assertIn(b"--sqs-key-file", node.get("/readyz").body)
        self.assertIn("of the token 'old'", self.why_no_key(node))
        self.assertIn("of the token 'old'", node.cli("cluster", "status", codes=range(99)).stdout)
        self.restart(node, new_key, self.key)
        new = node.sqs(sdk.QUERY, keys=node.keys("new", "admin"))
        self.assertEqual([outcome(old.list_queues), outcome(new.list_queues)], ["OK", "OK"])
        self.restart(node, new_key)
        self.assertEqual(outcome(new.list_queues), "OK")
        self.assertEqual(node.get("/readyz").status, 200)

    def test_a_key_is_the_same_however_it_was_saved(self) -> None:
        node = self.start(sqs_key_file=self.key)
        self.assertIn("first token", self.why_no_key(node))
        key_id, secret = node.with_admin().keys("app", "admin")
        self.assertEqual(secret, hmac.digest(KEY, f"sqs-secret:{key_id}".encode(), "sha256").hex())
        # Wrong credentials never count as none.
        wrong = node.sqs(sdk.QUERY, keys=(key_id, "wrong"))
        self.assertEqual(outcome(wrong.list_queues), "SignatureDoesNotMatch")
        quoted = node.sqs(sdk.QUERY, keys=(f'"{key_id}"', secret))
        self.assertEqual(outcome(quoted.list_queues), "InvalidClientTokenId")
        target, headers = node.sign((key_id, secret), "/?Action=ListQueues")
        headers["Authorization"] = headers["Authorization"].replace("=host", "=accept;host")
        self.assertIn(b"header accept was not sent", node.get(target, headers).body)
        sqs = node.sqs(sdk.QUERY, keys=(key_id, secret))
        for saved in (KEY, base64.b64encode(KEY), f"{KEY.hex()}\r\n".encode("utf-16"),
                      f"\n {KEY.hex().upper()} \r\n\r\n".encode("utf-8-sig")):
            self.key.write_bytes(saved)
            self.restart(node, self.key)
            self.assertEqual(outcome(sqs.list_queues), "OK", saved)

    def test_wrong_settings_are_named_without_the_key(self) -> None:
        half = self.folder / "half"
        half.write_text(KEY.hex()[:32])
        for flag, cause in [(f"key-file={half}", "openssl rand -hex 32"),
                            (f"key-file={half}.missing", "half.missing"),
                            (f"key-file={KEY.hex()}", "a path, not the key"),
                            (f"key-file={self.key},", "NEW,OLD"),
                            ("public-url=https://a.example/sqs", "or a path"),
                            ("account=123", "12 digits"), ("region=a:b", "us-east-1")]:
            error = run(HOLDFAST, "serve", "--check", f"--sqs-{flag}", codes=[2]).stderr
            self.assertIn(cause, error)
            self.assertNotIn(KEY.hex()[:32], error)

    def test_keys_need_a_key_file(self) -> None:
        node = self.start().with_admin()
        self.assertIn("--sqs-key-file", self.why_no_key(node))

    def test_web_pages_cannot_use_an_open_node(self) -> None:
        node = self.start(sqs_public_url="HTTPS://sqs.example/", sqs_account="123456789012",
                          auth="optional")
        form = "Action=CreateQueue&QueueName=q"
        for headers, code in [({}, "MissingAuthenticationToken"),
                              ({"Authorization": "Basic YTpi"}, "IncompleteSignature"),
                              (FORM_HEADERS | {"Host": "rebound.example"}, "AccessDenied"),
                              (FORM_HEADERS | {"Origin": "null"}, "AccessDenied"),
                              (FORM_HEADERS | {"Sec-Fetch-Site": "same-origin"}, "AccessDenied")]:
            self.assertEqual(code_of(finish(node.begin("POST", "/", form.encode(), headers))), code)
            self.assertEqual(code_of(node.get(f"/?{form}", headers)), code)
        link = node.sign(sdk.DUMMY_KEYS, f"/?{form}", expires_s=600)[0]
        self.assertEqual(code_of(node.get(link)), "InvalidClientTokenId")
        self.assertIn(b"version 2", node.get(f"/?{form}&SignatureVersion=2").body)
        for method in ("OPTIONS", "HEAD"):
            reply = finish(node.begin(method, f"/?{form}", None, FORM_HEADERS))
            self.assertEqual(reply.status, 405)
            self.assertNotIn("Access-Control-Allow-Origin", reply.headers)
        self.assertFalse(node.sqs(sdk.QUERY).list_queues().get("QueueUrls"))
        self.assertIn(b">https://sqs.example/123456789012/q<",
                      node.get(f"/?{form}", FORM_HEADERS | {"Host": "sqs.example"}).body)

    def test_requests_and_connections_are_bounded(self) -> None:
        node = self.start(max_connections=8)
        finish(node.begin_action("CreateQueue", QueueName="q"))
        headers = json_headers("SendMessage")
        body = b'{"QueueUrl": "q", "MessageBody": "%s"}' % (rb"\u003c" * 2**20)
        self.assertEqual(finish(node.begin("POST", "/", body, headers)).json["MD5OfMessageBody"],
                         hashlib.md5(b"<" * 2**20).hexdigest())
        batch = node.begin_action("SendMessageBatch", QueueUrl="q", Entries=[{"Id": "a"}] * 5000)
        self.assertIn("TooManyEntriesInBatchRequest", finish(batch).json["__type"])
        too_long = {"Content-Length": str(7 << 20)}
        reply = finish(node.begin("POST", "/", None, too_long | headers))
        self.assertEqual((reply.status, reply.headers["x-amzn-query-error"]),
                         (413, "InvalidParameterValue;Sender"))
        self.assertEqual(code_of(finish(node.begin("POST", "/", None, too_long | FORM_HEADERS))),
                         "InvalidParameterValue")
        statuses = [node.begin_action("ListQueues").getresponse().status for _ in range(9)]
        self.assertEqual(set(statuses), {200, 503})
        self.assertEqual(node.get("/healthz").status, 200)


if __name__ == "__main__":
    unittest.main()
