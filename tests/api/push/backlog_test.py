"""Subscribers' backlogs, unmatched jobs and the pace in push show, why, problems and metrics."""

import socket
import threading
import unittest
from typing import Any

from tests.api.push.push_node import Node
from tests.api.push.raw_receiver import RawReceiver, await_close
from tests.api.push.receiver import OK, Answer, Push, Receiver
from tests.harness import overlap
from tests.harness.cluster import member_settings
from tests.harness.process import ProcessFailed

PAID = [{"attribute": "type", "values": ["paid"]}]
SLOW_BACKLOG = 'holdfast_push_subscriber_backlog_jobs{queue="t",subscriber="slow"}'


def publish(node: Node, count: int, *flags: str) -> None:
    node.cli("enqueue", "t", "--lines", "-", *flags, stdin="x\n" * count)


def progress(node: Node) -> Any:
    return node.push("GetPush", queue="t", show_activity=True)["progress"]


def lags(node: Node) -> list[float]:
    return [float(each["lag"].removesuffix("s")) for each in progress(node)["backlogs"]]


def await_backlogs(node: Node, **jobs: int) -> None:
    def shown() -> dict[str, int]:
        backlogs = node.ask("push", "show", "t").get("progress", {}).get("backlogs", [])
        return {each["subscriber"]: each["jobs"] for each in backlogs}
    node.wait_until(lambda: shown() == jobs, f"the backlogs {jobs}", ignore=ProcessFailed)


def problems(node: Node, kind: str) -> list[str]:
    found = node.ask("problems", codes=range(256)) or []
    return [each["message"] for each in found if each["kind"] == kind]


def await_problem(node: Node, kind: str, text: str) -> None:
    node.wait_until(lambda: [text in each for each in problems(node, kind)] == [True], kind)


def await_cause(node: Node, subject: str, text: str) -> None:
    node.wait_until(lambda: any(each["kind"] == "subscriber_behind" and text in each["message"]
                                for each in node.ask("why", subject)["causes"]), text)


class Backlog(unittest.TestCase):
    def setUp(self) -> None:
        self.release = threading.Event()
        self.slow = {"name": "slow", "url": Receiver(self, self.respond_after_release).url()}
        self.addCleanup(self.release.set)

    def respond_after_release(self, _: Push) -> Answer:
        self.release.wait(600)
        return OK

    def check_cluster(self, size: int, **settings: Any) -> None:
        nodes = [Node(self, shards=1, **own, **settings) for own in member_settings(size)]
        for node in nodes:
            node.wait_ready()
        if "replicas" in settings:
            nodes[0].cli("cluster", "placement", "--wait")
        nodes[0].subscribe("t", self.slow, {"queue": "quick"}, attempts=9, concurrency=1)
        nodes[0].cli("queue", "set", "t", "--alert-age", "1s")
        publish(nodes[0], 300)

        def check_each_node() -> None:
            for node in nodes:
                await_backlogs(node, slow=300, quick=0)
                await_problem(node, "subscriber_late", "'slow' of queue 't' is 300 jobs")
                await_cause(node, "t", "slow is 300 jobs behind")
            nodes[0].wait_until(
                lambda: sum(node.metrics().get(SLOW_BACKLOG, 0) for node in nodes) == 300)

        check_each_node()
        lag = lags(nodes[0])[0]
        nodes.pop(nodes[0].ask("cluster", "status", codes=range(256))["leaders"][0] - 1).kill()
        await_backlogs(nodes[0], slow=300, quick=0)
        self.assertGreater(lags(nodes[0])[0], lag)
        check_each_node()
        nodes[0].cli("push", "unsubscribe", "t", "slow")
        for node in nodes:
            node.wait_until(lambda node=node: not problems(node, "subscriber_late"))

    def test_every_node_shows_the_backlog_before_and_after_a_failover(self) -> None:
        self.check_cluster(3)

    def test_node_without_a_replica_shows_it_too(self) -> None:
        self.check_cluster(4, replicas=3, min_free_bytes="64MiB")

    def test_filters_and_schedules_apply_to_jobs_that_are_not_in_memory(self) -> None:
        node = Node(self, max_hot_jobs=1000).wait_ready()
        node.subscribe("t", {"queue": "all"}, {"queue": "paid", "match": PAID})
        node.cli("pause", "t")
        publish(node, 1500)
        publish(node, 7, "--attribute", "type=paid")
        publish(node, 5, "--delay", "1h")
        node.restart().wait_ready()
        await_backlogs(node, all=1507, paid=7)
        self.assertFalse(progress(node)["estimated"])
        publish(node, 1500)
        publish(node, 2500, "--delay", "1h")
        self.assertIn("backlog: about 3007 jobs", node.cli("push", "show", "t").stdout)
        node.cli("resume", "t")
        await_backlogs(node, all=0, paid=0)

    def test_retry_and_paused_group_are_backlog_but_no_lag(self) -> None:
        node = Node(self).wait_ready()
        failing = Receiver(self, lambda _: (500, {}, b""))
        node.subscribe("t", {"name": "app", "url": failing.url()})
        retry = {"max_attempts": 9, "backoff_min": "600s", "backoff_max": "600s"}
        node.call("UpdateQueue", queue={"name": "t", "retry_policy": retry})
        node.cli("queue", "group", "pause", "t", "g")
        publish(node, 2, "--group", "g")
        publish(node, 1)
        node.wait_until(lambda: node.counts("t") == {"ready": 2, "delayed": 1})
        await_backlogs(node, app=3)
        self.assertEqual(lags(node), [0])
        node.cli("pause", "t")  # Otherwise these jobs would soon wait for a retry, too.
        node.cli("queue", "group", "resume", "t", "g")
        self.assertGreater(lags(node)[0], 0)

    def test_copies_that_wait_for_a_full_queue_are_its_backlog(self) -> None:
        node = Node(self).wait_ready()
        node.cli("queue", "set", "full", "--max-jobs", 2)
        node.subscribe("t", {"queue": "full"}, {"queue": "free"})
        publish(node, 10)
        await_backlogs(node, full=8, free=0)
        series = SLOW_BACKLOG.replace("slow", "full")
        node.await_metric(series, 8)
        node.cli("queue", "set", "full", "--max-jobs", 10)
        node.await_metric(series, 0)

    def test_pace_that_holds_jobs_back_names_the_fixed_pace(self) -> None:
        node = Node(self).wait_ready()
        node.subscribe("t", self.slow, {"queue": "quick"})
        publish(node, 19)
        job = node.enqueue("t")
        for subject in ("t", job):
            await_cause(node, subject, "--push-pace fixed")
        await_problem(node, "subscriber_paced", "holdfast queue set t --push-pace fixed")
        node.cli("queue", "set", "t", "--push-pace", "fixed")
        node.wait_until(lambda: not problems(node, "subscriber_paced"))
        node.wait_until(lambda: not node.ask("why", "t")["causes"])
        self.release.set()
        await_backlogs(node, slow=0, quick=0)

    def test_pace_is_not_blamed_once_the_whole_concurrency_is_in_flight(self) -> None:
        node = Node(self).wait_ready()
        node.subscribe("t", self.slow, {"queue": "quick"}, concurrency=2)
        publish(node, 20)
        await_cause(node, "t", "uses its whole concurrency of 2 requests")
        self.assertIn("2 in flight, limit 2\n", node.cli("push", "show", "t").stdout)

    def test_subscriber_that_asks_for_pauses_gets_no_advice_to_send_more(self) -> None:
        answers = [(429, {"Retry-After": "1"}, b"")]
        limited = Receiver(
            self, lambda push: answers.pop() if answers else self.respond_after_release(push))
        node = Node(self).wait_ready()
        node.subscribe("t", {"name": "limited", "url": limited.url()}, attempts=9)
        publish(node, 200)
        node.wait_until(lambda: "asked for a pause (HTTP 429)" in str(node.ask("why", "t")))
        shown = str(node.ask("why", "t")) + node.cli("push", "show", "t").stdout
        self.assertNotRegex(shown, "--push-pace|--push-concurrency")

    def test_subscriber_that_returns_only_500_is_the_cause_of_the_wait(self) -> None:
        node = Node(self).wait_ready()
        node.subscribe("t", {"name": "app", "url": Receiver(self, lambda _: (500, {}, b"")).url()})
        retry = {"max_attempts": 9, "backoff_min": "600s", "backoff_max": "600s"}
        node.call("UpdateQueue", queue={"name": "t", "retry_policy": retry})
        publish(node, 4)
        job = node.enqueue("t")
        node.wait_until(lambda: node.counts("t") == {"delayed": 5})
        for subject in ("t", job):
            text = node.cli("why", subject).stdout
            self.assertIn("but the subscriber app has failed its last 5 requests (HTTP 500).", text)
            self.assertNotIn("by itself", text)
        self.assertIn("failing: HTTP 500\n", node.cli("push", "show", "t").stdout)

    def test_one_failing_subscriber_of_six_is_named(self) -> None:
        receiver = Receiver(self, lambda push: (500, {}, b"") if push.path[-1] == "5" else OK)
        node = Node(self).wait_ready()
        node.subscribe("t", *({"name": f"s{n}", "url": f"{receiver.url()}{n}"} for n in range(6)))
        publish(node, 10)
        await_problem(node, "subscriber_failing",
                      "'s5' of queue 't' has failed 10 of its last 10 requests (HTTP 500).")
        await_problem(node, "queue_failing", "At least 10 recent deliveries")

    def test_subscriber_that_gave_up_is_named_while_its_jobs_wait_for_another(self) -> None:
        gone = Receiver(self, lambda _: (404, {}, b""))
        busy = Receiver(self, lambda _: (429, {"Retry-After": "3600"}, b""))
        node = Node(self).wait_ready()
        node.subscribe("t", {"name": "gone", "url": gone.url()},
                       {"name": "busy", "url": busy.url()}, attempts=99, no_retry_statuses=[404])
        publish(node, 6)
        node.wait_until(
            lambda: [int(each["missed_jobs"]) for each in progress(node)["backlogs"]] == [6, 0])
        node.restart().wait_ready()  # The leader forgets its requests, but the jobs do not.
        missed = "6 jobs that other subscribers have yet to receive (HTTP 404)"
        await_problem(node, "subscriber_failing", f"'gone' of queue 't' has missed {missed}")
        self.assertIn(f"missed: {missed}", node.cli("push", "show", "t").stdout)
        self.assertIn(f"gone has missed {missed}", node.cli("why", "t").stdout)

    def test_unmatched_jobs_are_counted(self) -> None:
        node = Node(self).wait_ready()
        node.subscribe("t", {"queue": "paid", "match": PAID})
        publish(node, 5, "--attribute", "type=paid")
        publish(node, 37, "--attribute", "type=Paid")
        node.wait_empty("t")
        node.await_metric('holdfast_push_unmatched_jobs_total{queue="t"}', 37)
        self.assertIn("unmatched: 37 jobs", node.cli("push", "show", "t").stdout)
        await_problem(node, "queue_unmatched", "has dropped 37 jobs")

    def test_unfinished_response_is_counted_and_logged(self) -> None:
        def respond(connection: socket.socket) -> None:
            connection.sendall(b"HTTP/1.0 200 OK\r\n\r\nhalf")
            if not has_stalled.is_set():
                has_stalled.set()
                await_close(connection)

        has_stalled = threading.Event()
        node = Node(self, log_format="json").wait_ready()
        with RawReceiver(respond) as receiver:
            node.subscribe("t", receiver.url + "secret", attempts=9, timeout="1s")
            node.enqueue("t")
            await_problem(node, "subscriber_unfinished", "did not finish 1 of")
            node.wait_empty("t")
            self.assertEqual(len(receiver.requests), 2)
        self.assertIn("unfinished responses: 1,", node.cli("push", "show", "t").stdout)
        events = node.wait_until(lambda: node.events("subscriber_unfinished"))
        self.assertNotIn("secret", str(events))


if __name__ == "__main__":
    overlap.main()
