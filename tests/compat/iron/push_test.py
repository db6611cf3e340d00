"""Push queues that are made through IronMQ's API, with a receiver on loopback."""

import datetime
import json
import unittest
from typing import Any

from tests.compat.iron.iron_node import HOLDFAST, SETTINGS, Api, main
from tests.harness.node import Node
from tests.harness.receiver import Receiver, receiving
from tests.harness.wait import wait_until


class PushQueues(unittest.TestCase):
    node: Node
    receiver: Receiver

    @classmethod
    def setUpClass(cls) -> None:
        cls.receiver = cls.enterClassContext(receiving())
        cls.node = cls.enterClassContext(Node(HOLDFAST, **SETTINGS))

    def setUp(self) -> None:
        self.project = self._testMethodName
        self.api = Api(self.node, project=self.project)

    def subscriber(self, name: str, status: int = 200, **more: Any) -> dict[str, Any]:
        return {"name": name, "url": f"{self.receiver.url}/{status}/{self.project}/{name}", **more}

    def statuses(self, message: str, *words: str) -> list[Any]:
        """Waits until the subscribers have these statuses."""
        def read() -> Any:
            found = self.api.ok("GET", f"/q/messages/{message}/subscribers")["subscribers"]
            return [each["status"] for each in found] == list(words) and found
        return list(wait_until(read))

    def test_changes_of_subscribers_keep_their_filters(self) -> None:
        hook, queue = self.subscriber("a"), f"{self.project}.q"
        self.api.create("q", push={"subscribers": [hook]})
        self.node.cli("push", "subscribe", queue, hook["url"], "--name=a", "--match=type=paid",
                      "--accept=filter_narrowed")
        self.api.create("q", push={"subscribers": [hook]})
        for method in "POST", "PUT":
            self.api.ok(method, "/q/subscribers", {"subscribers": [self.subscriber("b"), hook]})
        stored = self.node.ask("push", "show", queue)["push"]["subscribers"]
        self.assertEqual([each["name"] for each in stored if each.get("match")], ["a"])

    def test_queue_of_another_protocol_is_adopted_once_all_urls_are_named(self) -> None:
        mine, theirs = self.subscriber("mine"), self.subscriber("theirs")
        calls = [("PUT", "", {"queue": {"type": "multicast", "push": {"subscribers": [mine]}}}),
                 ("PUT", "/subscribers", {"subscribers": [mine]}),
                 ("POST", "/subscribers", {"subscribers": [mine]})]
        for number, (method, path, body) in enumerate(calls):
            queue = f"{self.project}.q{number}"
            self.node.cli("queue", "set", queue, "--push", theirs["url"])
            self.api.ok(method, f"/q{number}{path}", body)
            push = self.node.ask("push", "show", queue)["push"]
            self.assertEqual([bool(push.get(key)) for key in ("ironmq", "ack_later")],
                             [method == "PUT"] * 2, push)
        self.api.post("q0", "x")
        self.assertIn("Iron-Message-Id", self.receiver.first(f"/200/{self.project}/mine").headers)

    def test_settings(self) -> None:
        first, second = self.subscriber("a", headers={"X-Key": "k"}), self.subscriber("b")
        queue = self.api.create("q", push={"subscribers": [first]})
        self.assertEqual((queue["type"], queue["push"]), ("multicast", {
            "subscribers": [first], "retries": 3, "retries_delay": 60, "rate_limit": -1}))
        changes = {"retries": 0, "retries_delay": 3, "rate_limit": 5, "error_queue": "e r"}
        self.api.create("q", type="multicast", push=changes)
        self.assertEqual(self.api.create("q")["push"], {"subscribers": [first], **changes})
        self.assertNotIn("error_queue", self.api.create("q", push={"error_queue": ""})["push"])
        moved = second | {"name": "a"}
        for method, given, expected in [("POST", [second, moved], [moved, second]),
                                        ("DELETE", [{"name": "a"}, {"name": "z"}], [second]),
                                        ("PUT", [first], [first])]:
            self.api.ok(method, "/q/subscribers", {"subscribers": given, "headers": {}})
            self.assertEqual(self.api.info("q")["push"]["subscribers"], expected)

    def test_messages_wait_for_the_first_subscriber(self) -> None:
        self.assertEqual(self.api.create("q", type="unicast")["push"]["subscribers"], [])
        self.api.post("q", "early")
        self.api.ok("POST", "/q/subscribers", {"subscribers": [
            {"name": "a", "url": f"{self.receiver.url}/200/first"}]})
        self.assertEqual(self.receiver.first("/200/first").body, "early")

    def test_refusals(self) -> None:
        good = {"subscribers": [self.subscriber("a")]}
        self.api.create("pull")
        self.api.create("push", push=good)
        receiver = self.receiver.url.removeprefix("http://")

        def to(url: str) -> Any:
            return {"push": {"subscribers": [{"name": "a", "url": url}]}}
        for queue, settings, status, cause in [
                ("pull", {"type": "unicast", "push": good}, 403, "type"),
                ("push", {"type": "pull"}, 403, "type"), ("push", {"type": "unicast"}, 403, "type"),
                ("pull", {"push": good}, 400, "Pull queues"),
                ("new", {"push": {"retries": 1}}, 400, "one subscriber"),
                ("new", good, 400, "queue.push.subscribers"),
                ("new", {"push_type": "unicast"}, 400, "queue.type"),
                ("push", {"push": {"subscribers": []}}, 400, "one subscriber"),
                ("push", {"push": {"subscribers": [{"url": self.receiver.url}]}}, 400, "name"),
                ("push", {"push": {"subscribers": good["subscribers"] * 2}}, 400, "name"),
                ("push", {"push": {"retries": 101}}, 400, "retries"),
                ("push", {"push": {"retries_delay": 2}}, 400, "retries_delay"),
                ("push", {"dead_letter": {"queue_name": "d"}}, 400, "dead_letter"),
                ("push", {"alerts": [{}]}, 400, "alerts"),
                ("push", {"push": {"subscribers": [self.subscriber("a", headers={"A": "\n"})]}},
                 400, "headers"),
                ("push", to(f"{self.receiver.url}/200\u00a0"), 400, "U+00A0"),
                ("push", to("ironmq:///push"), 400, "another queue"),
                ("push", to(f"ironworker://p:password@{receiver}/code"), 400, "ironworker://"),
                ("push", to(f"ironmq://p:password@{receiver}/q"), 400, "another host")]:
            reply = self.api.send("PUT", f"/{queue}", {"queue": settings})
            self.assertEqual(reply.status, status, reply.json)
            self.assertIn(cause, reply.json["msg"])
            self.assertNotIn("password", reply.json["msg"])
        self.assertEqual(self.api.send("POST", "/pull/subscribers", good).status, 400)
        self.assertEqual(self.api.send("GET", "/new").status, 404)

    def test_multicast_with_headers_and_statuses(self) -> None:
        subscriber = self.subscriber("a", headers={"X-Key": "k"})
        self.api.create("q", push={"subscribers": [
            subscriber, {"name": "near", "url": "ironmq:///copy"},
            {"name": "far", "url": f"ironmq://far:dropped@{self.api.address}/a%20b"}]})
        message, = self.api.post("q", "hello", push_headers={"X-Own": "1"})
        status, near, far = self.statuses(message, "deleted", "deleted", "deleted")
        self.assertEqual((near["url"], far["url"]), ("ironmq:///copy", "ironmq://far@/a%20b"))
        tried = datetime.datetime.fromisoformat(status.pop("last_try_at"))
        self.assertLess(abs(datetime.datetime.now(datetime.UTC) - tried).total_seconds(), 3600)
        self.assertEqual(status, {"name": "a", "subscriber_name": "a", "url": subscriber["url"],
                                  "status": "deleted", "status_code": 200, "tries": 1, "msg": "",
                                  "retries_total": 3, "retries_remaining": 3})
        push, = self.receiver.at(f"/200/{self.project}/a")
        self.assertEqual(push.body, "hello")
        expected = {"User-Agent": "IronMQ Pusherd", "Content-Type": "text/plain; encoding=utf-8",
                    "Iron-Message-Id": message, "Iron-Subscriber-Name": "a", "X-Key": "k",
                    "X-Own": "1"}
        self.assertEqual({name: push.headers[name] for name in expected}, expected)
        self.assertEqual(self.api.take("copy")["body"], "hello")
        self.assertEqual(Api(self.node, project="far").take("a%20b")["body"], "hello")
        read = self.api.ok("GET", f"/q/messages/{message}")["message"]
        self.assertEqual((read["body"], len(read["push_statuses"])), ("hello", 3))
        self.assertEqual(self.api.info("q")["size"], 0)

    def test_webhook_headers_are_pushed(self) -> None:
        self.api.create("q", type="unicast", push={"subscribers": [self.subscriber("a")]})
        self.api.send("POST", "/q/webhook", b"raw", {
            "x-subscribers-Event": "paid", "X-Subscribers-Iron-Message-Id": "forged", "Other": "1",
            "X-Subscribers-Latin": "Jos\xe9"})
        self.assertNotIn("Latin", self.receiver.first(f"/200/{self.project}/a").headers)
        headers = self.receiver.first(f"/200/{self.project}/a").headers
        self.assertEqual((headers["Event"], headers["Other"]), ("paid", None))
        self.assertRegex(headers["Iron-Message-Id"], r"^\d{19}$")

    def test_a_202_waits_for_its_acknowledgement(self) -> None:
        self.api.create("q", push={"subscribers": [self.subscriber("a", 202), self.subscriber("b")],
                                   "retries_delay": 3600})
        message, = self.api.post("q", "x")
        self.assertEqual(self.statuses(message, "reserved", "deleted")[0]["status_code"], 202)
        headers = self.receiver.first(f"/202/{self.project}/a").headers
        path = f"/q/messages/{message}"
        self.assertEqual(headers["Iron-Subscriber-Message-Url"],
                         f"http://{self.api.address}{self.api.prefix}{path}")
        ack = {"reservation_id": headers["Iron-Reservation-Id"], "subscriber_name": "a"}
        for wrong, status in [({"reservation_id": ""}, 400), ({"reservation_id": "0" * 32}, 403),
                              ({"subscriber_name": "z"}, 400)]:
            self.assertEqual(self.api.send("DELETE", path, ack | wrong).status, status, wrong)
        self.assertEqual(self.api.send("DELETE", path, ack).said, (200, "Deleted"))
        self.assertEqual(self.statuses(message, "deleted", "deleted")[0]["status_code"], 200)

    def test_a_push_without_a_name_settles_only_its_subscriber(self) -> None:
        # The subscriber d never answers, so the message outlasts the other three.
        self.api.create("q", push={"subscribers": [self.subscriber(name, 202) for name in "abcd"],
                                   "retries_delay": 3600})
        message, = self.api.post("q", "x")
        self.statuses(message, "reserved", "reserved", "reserved", "reserved")
        a, b, c = ({"id": message, "reservation_id": self.receiver.first(
            f"/202/{self.project}/{name}").headers["Iron-Reservation-Id"]} for name in "abc")
        path = f"/q/messages/{message}"
        for verb in ("touch", "release"):
            reply = self.api.send("POST", f"{path}/{verb}", a)
            self.assertEqual(reply.status, 400)
            self.assertIn("A push cannot be touched or released", reply.json["msg"])
        for _ in range(2):
            self.api.ok("DELETE", path, b)
            self.statuses(message, "reserved", "deleted", "reserved", "reserved")
        self.api.ok("DELETE", "/q/messages", {"ids": [a]})
        self.statuses(message, "deleted", "deleted", "reserved", "reserved")
        self.api.ok("DELETE", "/q/subscribers", {"subscribers": [{"name": "c"}]})
        self.assertEqual(self.api.send("DELETE", path, c).status, 403)

    def test_a_named_queue_gets_its_type_from_its_first_put(self) -> None:
        self.api.create("q", push={"subscribers": [
            {"name": name, "url": f"ironmq:///{name}"} for name in ("child", "pull")]})
        self.api.create("work", dead_letter={"queue_name": "letters"})
        for name in ("child", "letters"):
            self.assertEqual(self.api.info(name)["type"], "pull")
            push = {"subscribers": [self.subscriber(name)]}
            queue = self.api.create(name, type="unicast", push=push)
            self.assertEqual(queue | {"name": "direct"},
                             self.api.create("direct", type="unicast", push=push))
        self.api.post("q", "x")
        self.assertEqual(self.receiver.first(f"/200/{self.project}/child").body, "x")
        self.api.create("pull")
        reply = self.api.send("PUT", "/pull", {"queue": {"type": "unicast", "push": push}})
        self.assertEqual(reply.status, 403)

    def test_failures_reach_the_error_queue(self) -> None:
        failing = self.subscriber("bad", 500)
        self.api.create("q", push={"subscribers": [failing, self.subscriber("good")], "retries": 1,
                                   "retries_delay": 3, "error_queue": "errors"})
        self.assertEqual(self.api.send("GET", "/errors").status, 404)
        message, = self.api.post("q", "x")
        report = json.loads(self.api.take("errors")["body"])
        self.assertEqual((report["source_msg_id"], report["body"]), (message, "x"))
        failed, = report["subscribers"]
        self.assertLessEqual((failing | {"code": 500}).items(), failed.items())
        status = self.statuses(message, "error", "deleted")[0]
        self.assertEqual((status["tries"], status["retries_remaining"], status["status_code"]),
                         (2, 0, 500))
        self.assertEqual(len(self.receiver.at(f"/200/{self.project}/good")), 1)
        self.assertEqual(self.api.ok("GET", f"/q/messages/{message}")["message"]["body"], "x")


if __name__ == "__main__":
    main()
