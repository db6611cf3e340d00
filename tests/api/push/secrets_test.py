"""A webhook's path, query, credentials and headers reach nobody who may not see them."""

import html
import json
import re
import unittest
import urllib.parse

from tests.api.push.push_node import Node
from tests.api.push.receiver import OK, Answer, Push, Receiver

PATH = "/services/T01/PRIVATE1x"
# The last one is the start of "me:PRIVATE" in base64.
SECRETS = "(?i)private|bWU6UFJJVkFU"
LABEL = r"http://127\.0\.0\.1:\d+/\.\.\.[0-9a-f]{8}"


def echo(push: Push) -> Answer:
    if push.body == b"good":
        return OK
    spellings = [push.path, urllib.parse.quote(push.path, safe=""), html.escape(push.path),
                 json.dumps(push.path).replace("/", r"\/"), push.headers["Authorization"],
                 push.headers["X-Key"], push.headers["Holdfast-Subscriber"]]
    return 503, {}, ("no: " + " ".join(spellings * 9)).encode()


class SecretsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.receiver = Receiver(self, echo)
        self.node = Node(self).wait_ready()
        self.host = f"127.0.0.1:{self.receiver.port}"

    def subscribe(self, *paths: str) -> None:
        self.node.subscribe("chat", *({
            "url": f"http://me:PRIVATE2@{self.host}{path}?a=1&key=PRIVATE3%2F%3C",
            "headers": {"X-Key": "PRIVATE4"}} for path in paths))

    def test_monitoring_shows_labels(self) -> None:
        self.subscribe(PATH, PATH + "2")
        for _ in range(20):
            job = self.node.enqueue("chat")
        self.node.await_metric('holdfast_push_subscribers{state="down"}', 2)
        series = [name for name in self.node.metrics() if "subscriber_down_seconds" in name]
        self.assertEqual(len(set(re.findall(LABEL, str(series)))), 2)
        self.assertNotRegex(str(self.node.metrics()), SECRETS)

        def names_subscriber() -> bool:
            why = json.dumps(self.node.ask("why", job))
            self.assertNotRegex(why, SECRETS)
            return re.search(LABEL, why) is not None

        # While the pusher has the job, it only counts as running.
        self.node.wait_until(names_subscriber)

    def test_settings_and_statuses_show_labels_without_the_permission_manage(self) -> None:
        self.subscribe(PATH)
        self.node.cli("pause", "chat")
        job = self.node.enqueue("chat")
        admin, reader = (
            {"HOLDFAST_TOKEN": self.node.cli("token", "create", *flags, "--data-dir",
                                             self.node.data).stdout.strip()}
            for flags in (["admin"], ["reader", "--allow", "inspect:chat"]))
        for command in ("push", "show", "chat"), ("push", "status", job), ("jobs", "show", job):
            self.node.client_env.update(admin)
            self.assertIn(PATH, json.dumps(self.node.ask(*command)))
            self.node.client_env.update(reader)
            shown = json.dumps(self.node.ask(*command))
            self.assertRegex(shown, LABEL)
            self.assertNotRegex(shown, SECRETS)
        label = self.node.ask("push", "show", "chat")["push"]["subscribers"][0]["url"]
        self.node.client_env.update(admin)
        self.assertIn("is a label",
                      self.node.cli("push", "subscribe", "chat", label, codes=[1]).stderr)

    def test_records_and_dead_letters_show_labels(self) -> None:
        self.subscribe(PATH)
        self.node.cli("queue", "set", "chat", "--keep-finished", "1h")
        good, bad = self.node.enqueue("chat", b"good"), self.node.enqueue("chat")
        self.node.wait_until(lambda: self.node.counts("chat") == {"buried": 1})
        status = self.node.statuses(bad)[0]
        self.assertEqual(status["subscriber"], f"http://{self.host}{PATH}")
        self.assertEqual(self.receiver.pushes[0].headers["Holdfast-Subscriber"],
                         status["subscriber"])
        self.assertRegex(status["message"], r"^no: \(hidden\)\?a=1&\(hidden\) ")
        self.assertNotRegex(status["message"], SECRETS)

        for job in (good, bad):
            shown = json.dumps({**self.node.ask("jobs", "show", job), "push_statuses": None})
            self.assertRegex(shown, LABEL)
            self.assertNotRegex(shown, SECRETS)

        self.node.cli("queue", "set", "chat", "--dead-letter-queue", "dead")
        self.node.enqueue("chat")
        reserved = self.node.call("Reserve", queues=["dead"], wait="60s")["jobs"][0]
        letter = json.dumps(self.node.ask("jobs", "show", reserved["id"]))
        self.assertRegex(letter, LABEL)
        self.assertNotRegex(letter, SECRETS)

    def test_error_report_of_a_node_that_requires_tokens_shows_no_path(self) -> None:
        node = Node(self, auth="required").wait_ready()
        node.client_env["HOLDFAST_TOKEN"] = node.cli(
            "token", "create", "admin", "--data-dir", node.data).stdout.strip()
        self.receiver.answer = lambda _: (500, {}, b"")
        node.cli("queue", "set", "chat", "--push", f"http://{self.host}/private",
                 "--push-error-queue=errors", "--max-attempts=1")
        node.cli("enqueue", "chat", "x")
        report = node.cli("work", "errors", "--max-jobs=1", "--", "cat").stdout
        self.assertEqual(len(re.findall(LABEL, report)), 2)
        self.assertNotRegex(report, SECRETS)

    def test_record_of_an_acknowledged_job_shows_the_label(self) -> None:
        self.receiver.answer = lambda _: (202, {}, b"")
        self.subscribe(PATH)
        self.node.cli("queue", "set", "chat", "--keep-finished=1h", "--push-ack-later",
                      "--push-ack-time=1h")
        job = self.node.enqueue("chat")
        self.node.wait_until(lambda: self.node.statuses(job)[0]["state"] == "PUSH_STATE_ACCEPTED")
        self.node.push("AckPush", ack=self.receiver.pushes[0].headers["Holdfast-Ack"])
        self.node.wait_empty("chat")
        shown = json.dumps({**self.node.ask("jobs", "show", job), "push_statuses": None})
        self.assertNotRegex(shown, SECRETS)
        self.assertRegex(shown, LABEL)


if __name__ == "__main__":
    unittest.main()
