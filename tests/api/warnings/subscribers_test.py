"""Warnings about subscribers. No job is enqueued, so nothing is pushed."""

import socket
import unittest
from typing import Any

from tests.api.warnings.warning_case import WarningCase


class SubscribersTest(WarningCase):
    def own_port(self) -> int:
        return int(self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1])

    def subscribe(self, topic: str = "q", **subscriber: Any) -> None:
        self.quiet("Push/PutSubscriber", queue=topic, subscriber=subscriber)

    def subscribe_warned(self, code: str, **subscriber: Any) -> str:
        def state() -> object:
            return self.post("Push/GetPush", queue="q")

        self.post("Push/DeletePush", queue="q")
        message = self.rejected_then_warned(code, state, "Push/PutSubscriber", queue="q",
                                            subscriber=subscriber)
        self.quiet("Push/DeletePush", queue="q")
        self.assertEqual(message, self.rejected_then_warned(
            code, state, "Push/UpdatePush", queue="q", settings={"subscribers": [subscriber]}))
        self.quiet("Push/UpdatePush", queue="q", settings={"concurrency": 3})
        return message

    def test_a_filter_with_operators(self) -> None:
        self.start()
        for attribute, kind, item in (("type", "values", "refund.*"), ("type!", "values", "paid"),
                                      ("amount>", "values", "100"), ("amount", "values", ">100"),
                                      ("type", "values", '"paid"'), ("type", "values", "*.paid"),
                                      ("type", "values", "order.#"),
                                      ("type", "prefixes", "region=eu")):
            self.assertIn(item, self.subscribe_warned(
                "filter_is_plain_text", queue="b", match=[{"attribute": attribute, kind: [item]}]))
        plain = ["paid", "YQ==", "/a?b=c", "<id@host>", "C#", "auth0|17"]
        self.subscribe(queue="c", match=[
            {"attribute": "type", "values": plain, "prefixes": ["refund."]}])

    def test_a_list_that_leaves_out_subscribers(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        url = f"http://127.0.0.1:{self.own_port()}"
        self.subscribe(queue="billing")
        self.subscribe(url=f"{url}/secret")
        self.subscribe(name="hook", url=f"{url}/old")
        self.subscribe(queue="audit")
        kept = [{"name": "hook", "url": f"{url}/new"}, {"name": "log", "queue": "audit"}]
        message = self.rejected_then_warned(
            "subscriber_removed", lambda: self.post("Push/GetPush", queue="q"), "Push/UpdatePush",
            queue="q", settings={"subscribers": kept})
        self.assertRegex(message, rf"^The change removes billing, {url}/\.\.\.[0-9a-f]+\. ")
        self.assertIn("log (queue audit)", self.warned(
            "subscriber_removed", "Push/PutSubscriber", queue="q",
            subscriber={"name": "log", "queue": "other"}))

    def test_the_longest_list_of_removals_is_cut(self) -> None:
        self.start()
        self.quiet("Push/UpdatePush", queue="q", settings={
            "subscribers": [{"queue": f"{number:0200}"} for number in range(100)]})
        self.assertIn(" and 97 more.", self.node.text(
            "queue set q --push queue:b --warnings error", code=1))

    def test_a_filter_that_loses_values(self) -> None:
        def narrow(**condition: list[str]) -> str:
            return self.rejected_then_warned(
                "filter_narrowed", lambda: self.post("Push/GetPush", queue="q"),
                "Push/PutSubscriber", queue="q",
                subscriber={"queue": "b", "match": [{"attribute": "type", **condition}]})

        self.start()
        self.subscribe(queue="b")
        self.assertIn("b no longer gets jobs with an unlisted or missing type.",
                      narrow(values=["paid", "sent"], prefixes=["re"]))
        self.assertIn("with type=paid, type beginning with 're'.",
                      narrow(values=["sent"], prefixes=["refund"]))
        for _ in range(2):
            self.subscribe(queue="b", match=[{"attribute": "type", "prefixes": ["s", "r"]}])

    def test_a_filter_that_is_left_out(self) -> None:
        self.start()
        self.subscribe(queue="b", match=[{"attribute": "customer", "values": ["anna"]}])
        self.assertIn("removes the filter of b.", self.rejected_then_warned(
            "filter_removed", lambda: self.post("Push/GetPush", queue="q"), "Push/PutSubscriber",
            queue="q", subscriber={"queue": "b"}))
        self.subscribe(queue="b")

    def test_a_filter_that_is_left_out_in_part(self) -> None:
        self.start()
        paid = {"attribute": "type", "values": ["paid"]}
        self.subscribe(queue="b", match=[{"attribute": "customer", "values": ["anna"]}, paid])
        self.assertIn("removes the filter of b in part.", self.rejected_then_warned(
            "filter_removed", lambda: self.post("Push/GetPush", queue="q"), "Push/PutSubscriber",
            queue="q", subscriber={"queue": "b", "match": [paid]}))
        self.subscribe(queue="b", match=[paid])

    def test_two_subscribers_with_one_target(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        first = {"attribute": "type", "values": ["paid"], "prefixes": ["refund."]}
        self.subscribe(queue="b", match=[first])
        for attribute, kind, item in (("type", "values", "paid"), ("type", "values", "refund.all"),
                                      ("type", "prefixes", "pa"), ("type", "prefixes", "re"),
                                      ("region", "values", "eu")):
            second: dict[str, Any] = {
                "name": "again", "queue": "b", "match": [{"attribute": attribute, kind: [item]}]}
            self.assertIn("again overlaps with b.", self.rejected_then_warned(
                "subscribed_twice", lambda: self.post("Push/GetPush", queue="q"),
                "Push/PutSubscriber", queue="q", subscriber=second))
            self.subscribe(**second)
            self.quiet("Push/DeleteSubscriber", queue="q", name="again")
        self.subscribe(name="others", queue="b", match=[
            {"attribute": "type", "values": ["refund"], "prefixes": ["paid."]}])
        url = f"http://127.0.0.1:{self.own_port()}/secret"
        twice = [{"url": url}, {"name": "hook", "url": url}]
        self.assertNotIn("secret", self.warned(
            "subscribed_twice", "Push/UpdatePush", queue="all", settings={"subscribers": twice}))
        self.quiet("Push/UpdatePush", queue="one",
                   settings={"subscribers": twice, "mode": "unicast"})

    def test_one_secret_for_several_domains(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        hooks = [{"url": f"https://{host}.invalid/"} for host in ("anna", "eu.anna", "ben")]
        self.quiet("Push/UpdatePush", queue="q", settings={"subscribers": hooks[:2]})
        self.assertIn("anna.invalid and ben.invalid.", self.warned(
            "secret_shared", "Push/PutSubscriber", queue="q", subscriber=hooks[2]))
        self.subscribe(**hooks[2])
        self.quiet("Push/UpdatePush", queue="own",
                   settings={"subscribers": hooks, "secret_per_subscriber": True})

    def test_an_address_that_the_node_does_not_allow(self) -> None:
        allowed, other = self.own_port(), self.own_port()
        self.start(push_allow=f"127.0.0.1:{allowed}")
        for host in ("127.0.0.1", "localhost"):
            message = self.subscribe_warned("push_address_not_allowed",
                                            url=f"http://u:secret@{host}:{other}/secret?secret")
            self.assertIn(f"{host}:{other}", message)
            self.assertNotIn("secret", message)
            self.subscribe(url=f"http://{host}:{allowed}/")
        self.assertNotIn("secret", self.warned("queue_delete_removes_more", "DeleteQueue",
                                               name="q"))

    def test_a_queue_with_sqs_settings(self) -> None:
        self.start()
        for queue, name, value in (("late", "DelaySeconds", "5"),
                                   ("once.fifo", "ContentBasedDeduplication", "true")):
            self.set_queue(queue, labels={f"holdfast:sqs:{name}": value})
            self.assertIn(name, self.subscribe_warned("copy_ignores_sqs_settings", queue=queue))
        self.set_queue("plain", labels={"holdfast:sqs:DelaySeconds": "0"})
        self.subscribe(queue="plain")
        self.subscribe("topic.fifo", queue="once.fifo")
        self.use_token("manage:q,work:q,enqueue:late")
        self.subscribe(queue="late")


if __name__ == "__main__":
    unittest.main()
