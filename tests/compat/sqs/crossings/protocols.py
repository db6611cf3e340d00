"""Jobs and queues that one protocol makes and another uses. The command line speaks gRPC."""

import base64
import json
import socket

from tests.compat.sqs.actions.digests import attributes_md5, md5
from tests.compat.sqs.case import INVALID, Case, binary, bodies, name_of, new_name, redrive, text
from tests.harness.ports import split_address
from tests.harness.wait import PATIENCE_S


class OtherProtocols(Case):
    def test_a_grpc_worker_gets_a_message(self) -> None:
        url = self.create()
        self.send(url, "grüße", MessageGroupId="tenant", MessageAttributes={
            "to": text("anna"), "n": text("42", "Number"), "b": binary(b"\xff")})
        job, = self.node.ask("reserve", name_of(url), "--lease=1h")
        self.assertEqual((job["body"], job["group"], job["attributes"]),
                         ("grüße", "tenant", {"to": "anna"}))
        self.assertCountEqual(job["typed_attributes"], [
            {"name": "n", "type": "Number", "value": "42"},
            {"name": "b", "type": "Binary", "value_base64": "/w=="}])
        self.assertEqual(self.counts(url), (0, 1, 0))
        self.node.cli("delete", job["lease"])
        self.assertEqual(self.counts(url), (0, 0, 0))

    def test_a_grpc_queue_is_a_standard_queue_if_its_name_fits(self) -> None:
        name = new_name()
        self.native("Enqueue", queue=f"{name}.dotted", jobs=[{"text": "x"}])
        self.native("Enqueue", queue=name, jobs=[{"text": "last"}])
        self.node.cli("enqueue", name, "urgent", "--priority=1", "--attribute=to=anna")
        self.assertEqual(self.sqs.list_queues(QueueNamePrefix=name)["QueueUrls"],
                         [self.create(name)])
        messages = self.receive(name)
        self.assertEqual(bodies(messages), ["urgent", "last"])
        self.assertEqual(messages[0]["MessageAttributes"], {"to": text("anna")})
        self.hide(name, messages[0], 0)
        self.assertEqual(bodies(self.receive(name)), ["urgent"])

    def test_a_fifo_name_without_runs_promises_no_order(self) -> None:
        url = self.create_fifo()
        self.send_all(url, "a1")
        self.node.cli("queue", "set", name_of(url), "--no-group-runs")
        with self.refused("QueueDoesNotExist", "group_runs"):
            self.receive(url)

    def test_a_job_that_sqs_forbids_arrives_as_a_legal_message(self) -> None:
        url = self.create()
        self.native("Enqueue", queue=name_of(url), jobs=[
            {"body": "/wA="}, {"body": ""},
            {"text": "x", "attributes": {"empty": "", "control": "\1", "a b": "c"},
             "typed_attributes": [{"name": "t", "type": "String", "value": "/w=="},
                                  {"name": "u", "type": "image/png", "value": "/w=="}]}])
        messages = self.receive(url)
        self.assertEqual((len(messages), base64.b64decode(messages[0]["Body"])), (3, b"\xff\0"))
        self.assertIn(text("base64"), messages[0]["MessageAttributes"].values())
        for message in messages:
            self.assertEqual(message["MD5OfBody"], md5(message["Body"]))
            if attributes := message.get("MessageAttributes"):
                self.assertEqual(message["MD5OfMessageAttributes"], attributes_md5(attributes))

    def test_a_beanstalkd_client_works_a_message_and_puts_another(self) -> None:
        name = name_of(self.create())
        self.send(name, "there", MessageAttributes={"b": binary(b"\xff")})
        address = split_address(self.node.ports()["beanstalk"])
        with socket.create_connection(address, PATIENCE_S) as peer, peer.makefile() as lines:
            peer.sendall(f"use {name}\r\nwatch {name}\r\nreserve\r\n".encode())
            *_, reserved, body = (lines.readline().split() for _ in range(4))
            self.assertEqual((reserved[2], body), ("5", ["there"]))
            peer.sendall(f"delete {reserved[1]}\r\nput 0 0 60 4\r\nback\r\n".encode())
            self.assertEqual(self.take(name)["Body"], "back")
        self.assertEqual(self.counts(name), (0, 1, 0))

    def test_a_consumer_runs_the_child_of_a_workflow(self) -> None:
        url, parents = self.create(), new_name()
        self.native("Enqueue", queue=parents, jobs=[{"text": "parent"}])
        parent, = self.native("Reserve", queues=[parents])["jobs"]
        self.native("Complete", lease=parent["lease"], mode="COMPLETE_MODE_SUSPEND",
                    children=[{"step": "a", "queue": name_of(url), "job": {"text": "child"}}])
        self.wait_visible(url)
        message = self.take(url)
        self.assertEqual((message["Body"], self.counts(parents)), ("child", (0, 0, 1)))
        self.delete(url, message)
        self.wait_visible(parents)
        self.assertEqual(self.native("ListSteps", job_id=parent["id"])["steps"][-1]["outcome"],
                         "JOB_OUTCOME_DONE")

    def test_a_push_queue_passes_a_message_on_and_gives_receivers_none(self) -> None:
        url, copy, attributes = self.create(), self.create(), {"b": binary(b"\xff")}
        self.node.cli("queue", "set", name_of(url), "--push", f"queue:{name_of(copy)}")
        self.configure(url, VisibilityTimeout=100)
        self.send(url, MessageAttributes=attributes)
        self.assertEqual(self.receive(url), [])
        self.assertEqual(self.take(copy, MessageAttributeNames=["b"])["MessageAttributes"],
                         attributes)

    def test_options_are_attributes_and_labels_are_tags(self) -> None:
        url, dead = self.create(DelaySeconds=7), self.create()
        self.sqs.tag_queue(QueueUrl=url, Tags={"team": "shop"})
        self.node.cli("queue", "set", name_of(url), "--ttl=2h", "--max-attempts=4",
                      "--dead-letter-queue", name_of(dead), "--label", "tier=gold")
        labels = self.native("GetQueue", name=name_of(url))["labels"]
        settings = [key for key in labels if key.startswith("holdfast:")]
        with self.refused(INVALID, "reserved"):
            self.sqs.tag_queue(QueueUrl=url, Tags=dict.fromkeys(settings, "1"))
        self.sqs.untag_queue(QueueUrl=url, TagKeys=settings)
        found = self.attributes(url)
        self.assertEqual((found["MessageRetentionPeriod"], found["DelaySeconds"]), ("7200", "7"))
        self.assertEqual(json.loads(found["RedrivePolicy"]), json.loads(redrive(dead, 4)))
        self.assertEqual(self.tags(url), {"team": "shop", "tier": "gold"})
