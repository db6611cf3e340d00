"""Whatever a protocol can set up, `export` prints it for `apply`, or names it on stderr."""

import json
import re
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase, sqs
from tests.api.http.http_node import JSON, Node
from tests.api.push.receiver import Receiver
from tests.harness.ports import ANY_PORT, HOST

IRON = "/3/projects/my.shop/queues/"
# These describe one cluster's copy of a queue or a schedule.
STATE = {"create_time", "update_time", "revision", "version", "next_time", "holdfast:applied"}


def post(node: Node, path: str, body: Any = None, method: str = "POST") -> Any:
    status, text = node.request(method, path, None if body is None else json.dumps(body).encode(),
                                JSON)
    assert status in (200, 201), text
    return json.loads(text)


def without_state(value: Any) -> Any:
    """Keeps every other field, so a setting that export does not know yet fails the test."""
    if isinstance(value, list):
        return [without_state(each) for each in value]
    if isinstance(value, dict):
        return {key: len(each) if key == "secrets" else without_state(each)
                for key, each in value.items() if key not in STATE}
    return value


def setup_of(node: Node) -> Any:
    queues = node.call("ListQueues")["queues"]
    return without_state({
        "queues": queues,
        "push": [post(node, "/v1/Push/GetPush", {"queue": each["name"], "show_secrets": True})
                 for each in queues],
        "schedules": [post(node, "/v1/Schedules/GetSchedule",
                           {"queue": each["queue"], "name": each["name"]})["schedule"]
                      for each in post(node, "/v1/Schedules/ListSchedules", {})["schedules"]]})


def set_up_ironmq(node: Node, url: str) -> None:
    subscribers = [{"name": "app", "url": url}, {"name": "copy", "url": "ironmq:///untyped"}]
    for name, queue in {
            "new%20hooks": {"type": "multicast", "message_expiration": 99, "push": {
                "subscribers": subscribers, "retries": 0, "retries_delay": 7, "rate_limit": 5,
                "error_queue": "errors"}},
            "empty": {"type": "unicast"},
            "plain": {"alerts": [{"type": "fixed", "trigger": 1, "queue": "alerts"}]},
            "pull": {"message_timeout": 9,
                     "dead_letter": {"queue_name": "dead", "max_reservations": 2}}}.items():
        post(node, IRON + name, {"queue": queue}, "PUT")


def set_up_sqs(node: Node) -> None:
    def redrive(queue: str) -> str:
        return json.dumps({"deadLetterTargetArn": f"arn:aws:sqs:eu-west-1:123456789012:{queue}",
                           "maxReceiveCount": 3})

    sqs(node, "CreateQueue", QueueName="standard")
    sqs(node, "CreateQueue", QueueName="dead.fifo", Attributes={
        "FifoQueue": "true", "RedriveAllowPolicy": '{"redrivePermission": "allowAll"}'})
    sqs(node, "CreateQueue", QueueName="jobs.fifo", tags={"team": "a: #b", "none": ""}, Attributes={
        "FifoQueue": "true", "ContentBasedDeduplication": "true", "DelaySeconds": "5",
        "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId",
        "VisibilityTimeout": "0", "MessageRetentionPeriod": "600", "MaximumMessageSize": "2048",
        "ReceiveMessageWaitTimeSeconds": "20", "RedrivePolicy": redrive("dead.fifo")})


def set_up_holdfast(node: Node, url: str) -> None:
    node.cli("queue", "set", "hooks", f"--push=app={url}", "--push=queue:copies",
             "--push-mode=unicast", "--push-ack-later", "--push-ack-time=90", "--push-timeout=1.5s",
             "--push-concurrency=3", "--push-send-attributes", "--push-no-retry-statuses=422,410",
             "--push-secret-per-subscriber", "--label=owner=007", "--group-ordered",
             "--cancel=wait", "--max-rate=10/30s", "--burst=4", "--max-bytes=1500",
             "--keep-finished=36h")
    node.call("UpdateQueue", queue={"name": "no-limit", "retry_policy": {}})
    for name, timing in (("cron", {"cron": "0 3 29 2 *", "time_zone": "Europe/Berlin"}),
                         ("every", {"every": "86400.5s", "start_time": "2150-01-01T00:00:00.25Z"})):
        post(node, "/v1/Schedules/PutSchedule", {
            "queue": "hooks", "name": name, "timing": timing, "missed": "all", "no_overlap": True,
            "job": {"body": "/wA=", "priority": 0, "attributes": {"a": "no"}, "buried": True}})


class ExportTest(ApplyCase):
    def omissions(self, *flags: str, **env: str) -> list[str]:
        lines = self.cli("export", *flags, env=env).stderr.splitlines()
        return [re.sub(r"^holdfast: left out: (.*?)(\. .*)?$", r"\1", line) for line in lines]

    def test_a_new_cluster_gets_the_settings_of_every_protocol(self) -> None:
        receiver = Receiver(self)
        self.start(listen_sqs=ANY_PORT, push_allow="none")
        set_up_ironmq(self.node, receiver.url())
        set_up_sqs(self.node)
        set_up_holdfast(self.node, receiver.url())
        before, export = setup_of(self.node), self.cli("export").stdout
        self.assertEqual(self.omissions(), [
            "the signing secrets of hooks, my$2Eshop.new$20hooks", "the number of shards"])
        self.assert_matches(export)

        self.start(push_allow=f"only,{HOST}")
        self.apply(export)
        self.maxDiff = None
        self.assertEqual(setup_of(self.node), before)
        self.assertEqual(self.cli("export").stdout, export)
        message = {"body": "x", "push_headers": {"X-Tenant": "7"}}
        (job,) = post(self.node, IRON + "new%20hooks/messages", {"messages": [message]})["ids"]
        headers = receiver.wait_for(1)[0].headers
        self.assertEqual(headers["X-Tenant"], "7")
        self.assertIn(f"{IRON}new%20hooks/messages/{job}", headers["Iron-Subscriber-Message-Url"])

    def test_stderr_names_what_the_file_lacks(self) -> None:
        self.start(shards=16, push_allow="none")
        self.apply({"own": {"max-attempts": 3}, "plain": {"schedules": {"s": {"every": "366d"}}},
                    "fan": {"push": {"subscribers": [{"queue": "plain"}]}}})
        self.assertEqual(self.omissions(), [])

        self.cli("queue", "set", "hooks", "--push", "http://localhost/?key=HIDDEN")
        self.cli("schedule", "pause", "s")
        self.cli("queue", "defaults", "--max-attempts", 4)
        self.cli("cluster", "set", "--repair-after", "1h")
        self.cli("pause", "own")
        tenant = self.token("tenant", "inspect:own")
        of_cluster = ["the placement settings and pins", "the tokens, with their limits"]
        self.assertEqual(self.omissions(), [
            "the signing secrets of hooks",
            "header values, or secret parts of URLs, of hooks",
            "the pauses of own",
            "the pauses of the schedules plain:s",
            "the cluster's default retry policy, which applies to fan, hooks, plain",
            *of_cluster])
        self.assertEqual(self.omissions("--prefix=own", "--format=json"),
                         ["the pauses of own", *of_cluster])
        self.assertEqual(self.omissions(HOLDFAST_TOKEN=tenant), [
            "the pauses of own",
            "any queues that you may not inspect",
            "any placement settings and pins, which you may not see",
            "any tokens and their limits, which you may not see"])

        self.apply({f"q{number:02}": {} for number in range(12)})
        self.assertRegex(self.omissions("--prefix=q")[0], r"to q00, .*, q09 and 2 more$")


if __name__ == "__main__":
    unittest.main()
