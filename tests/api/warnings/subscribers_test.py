"""Guards and warnings about subscribers. No job is enqueued, so nothing is pushed."""

import concurrent.futures
import socket
import unittest
from typing import Any

from tests.api.warnings.push_case import PushCase


class SubscribersTest(PushCase):
    def own_port(self) -> int:
        return int(self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1])

    def subscribe(self, topic: str = "q", **subscriber: Any) -> None:
        self.quiet("Push/PutSubscriber", queue=topic, subscriber=subscriber)

    def subscribe_guarded(self, code: str, **subscriber: Any) -> str:
        self.post("Push/DeletePush", queue="q")
        message = self.push_guarded(code, "PutSubscriber", subscriber=subscriber)
        self.quiet("Push/DeletePush", queue="q")
        self.assertEqual(message, self.push_guarded(code, "UpdatePush",
                                                    settings={"subscribers": [subscriber]}))
        self.quiet("Push/UpdatePush", queue="q", settings={"concurrency": 3})
        return message

    def stored(self) -> Any:
        return self.quiet("Push/GetPush", queue="q", show_secrets=True)["settings"]["subscribers"]

    def test_a_filter_with_operators(self) -> None:
        self.start()
        for attribute, kind, item in (("type", "values", "refund.*"), ("type!", "values", "paid"),
                                      ("amount>", "values", "100"), ("amount", "values", ">100"),
                                      ("type", "values", '"paid"'), ("type", "values", "*.paid"),
                                      ("type", "values", "order.#"),
                                      ("type", "prefixes", "region=eu")):
            self.assertIn(item, self.subscribe_guarded(
                "filter_is_plain_text", queue="b", match=[{"attribute": attribute, kind: [item]}]))
        self.subscribe(queue="b", match=[{"attribute": "type", "prefixes": ["region=eu", "more"]}])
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
        message = self.push_guarded("subscriber_removed", "UpdatePush",
                                    settings={"subscribers": kept})
        self.assertRegex(message, rf"The change removes billing, {url}/\.\.\.[0-9a-f]+\. ")
        self.assertIn("log (queue audit)", self.push_guarded(
            "subscriber_removed", "PutSubscriber", subscriber={"name": "log", "queue": "other"}))

    def test_an_unnamed_url_that_differs_only_in_its_query(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        address = f"127.0.0.1:{self.own_port()}/send"
        self.subscribe(url=f"http://{address}?room=a")
        self.push_guarded("subscriber_removed", "UpdatePush",
                          settings={"subscribers": [{"url": f"http://{address}?room=b"}]})
        for same in ({"url": f"http://me:new@{address}?room=b"},
                     {"url": f"http://{address}?room=c", "name": f"http://{address}"}):
            self.quiet("Push/UpdatePush", queue="q", settings={"subscribers": [same]})

    def test_a_chosen_name_that_is_replaced(self) -> None:
        self.start()
        self.subscribe(name="old", queue="b")
        self.assertIn("removes old (queue b).", self.push_guarded(
            "subscriber_removed", "UpdatePush",
            settings={"subscribers": [{"name": "new", "queue": "b"}]}))

    def test_a_header_that_is_left_out(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        url = f"http://127.0.0.1:{self.own_port()}/"
        for name, value in ("X-Key", "hidden1"), ("x-key", "hidden2"):
            self.subscribe(name="a", url=url, headers={name: value})
        self.subscribe(name="b", url=url, headers={"X-Key": "hidden3"})
        self.assertIn("removes b.", self.push_guarded(
            "subscriber_removed", "UpdatePush", settings={"subscribers": self.stored()[:1]}))
        message = self.push_guarded("subscriber_removed", "PutSubscriber",
                                    subscriber={"name": "a", "url": url})
        self.assertIn("removes the header x-key of a.", message)
        self.assertNotIn("hidden", message)

    def test_explicit_removals_need_no_acceptance(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        url = f"http://127.0.0.1:{self.own_port()}/"
        self.subscribe(name="a", url=url, headers={"X-Key": "1", "X-Tenant": "2"})
        for queue in "bc":
            self.subscribe(queue=queue)
        self.node.text("queue set q --push-header X-Key:")
        self.node.text("push unsubscribe q b")
        for flags in f"--push a={url}", f"--push a={url}new --yes":
            self.assertIn("subscriber_removed", self.node.text(f"queue set q {flags}", code=1))
        self.assertEqual([each["name"] for each in self.stored()], ["a", "c"])
        self.node.text(f"queue set q --push a={url} --yes")
        self.assertEqual([each["headers"] for each in self.stored()], [{"X-Tenant": "2"}])
        self.node.text("push off q")
        self.assertNotIn("settings", self.quiet("Push/GetPush", queue="q"))

    def test_only_one_of_concurrent_lists_is_stored(self) -> None:
        def replace(name: str) -> int:
            return self.post("Push/UpdatePush", queue="q",
                             settings={"subscribers": [{"queue": name}]})[0]

        self.start()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = dict(zip("abcdefgh", pool.map(replace, "abcdefgh"), strict=True))
        self.assertEqual([name for name, status in statuses.items() if status == 200],
                         [each["name"] for each in self.stored()])

    def test_the_longest_list_of_removals_is_cut(self) -> None:
        self.start()
        self.quiet("Push/UpdatePush", queue="q", settings={
            "subscribers": [{"queue": f"{number:0200}"} for number in range(100)]})
        self.assertIn(" and 97 more.", self.node.text(
            "queue set q --push queue:b", code=1))

    def test_a_filter_that_loses_values(self) -> None:
        def narrow(**condition: list[str]) -> str:
            return self.push_guarded(
                "filter_narrowed", "PutSubscriber",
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
        self.assertIn("removes the filter of b.", self.push_guarded(
            "filter_removed", "UpdatePush",
            settings={"subscribers": [{"name": "n", "queue": "b"}]}))

    def test_a_filter_that_is_left_out_in_part(self) -> None:
        self.start()
        paid = {"attribute": "type", "values": ["paid"]}
        self.subscribe(queue="b", match=[{"attribute": "customer", "values": ["anna"]}, paid])
        self.assertIn("removes the filter of b in part.", self.push_guarded(
            "filter_removed", "PutSubscriber", subscriber={"queue": "b", "match": [paid]}))

    def test_one_secret_for_several_hosts(self) -> None:
        self.start(push_allow="only,127.0.0.1")
        hooks = [{"url": f"http://{host}:{self.own_port()}/"}
                 for host in ("127.0.0.1", "127.0.0.1", "localhost")]
        self.quiet("Push/UpdatePush", queue="q", settings={"subscribers": hooks[:2]})
        self.assertIn("127.0.0.1 and localhost.",
                      self.push_guarded("secret_shared", "PutSubscriber", subscriber=hooks[2]))
        self.quiet("Push/UpdatePush", queue="q", settings={"secret_per_subscriber": True})
        self.push_guarded("secret_shared", "UpdatePush", settings={},
                          update_mask="secretPerSubscriber")

    def test_an_address_that_the_node_does_not_allow(self) -> None:
        allowed, other = self.own_port(), self.own_port()
        self.start(push_allow=f"127.0.0.1:{allowed}")
        for host in ("127.0.0.1", "localhost"):
            self.post("Push/DeletePush", queue="q")
            message = self.rejected_then_warned(
                "push_address_not_allowed", lambda: self.post("Push/GetPush", queue="q"),
                "Push/PutSubscriber", queue="q",
                subscriber={"url": f"http://u:secret@{host}:{other}/secret?secret"})
            self.assertIn(f"{host}:{other}", message)
            self.assertNotIn("secret", message)
            self.subscribe(url=f"http://{host}:{allowed}/")

    def test_a_fifo_subscriber_of_a_standard_topic(self) -> None:
        self.start()
        self.assertIn("once.fifo",
                      self.subscribe_guarded("copy_ignores_sqs_settings", queue="once.fifo"))
        self.subscribe("topic.fifo", queue="once.fifo")


if __name__ == "__main__":
    unittest.main()
