"""What a push carries, and the options for attributes, statuses, secrets and IronMQ's format."""

import base64
import hmac
import json
import re
import unittest
import urllib.parse

from tests.api.http.http_node import HOLDFAST, JSON
from tests.api.push.push_node import Node, encoded
from tests.api.push.receiver import OK, Receiver
from tests.harness.cluster import Cluster
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until

PREFIX = "holdfast-attribute-"
GONE = (410, {}, b"gone")
GIVEN = "whsec_" + encoded(b"g" * 24)
OPTIONS = {"send_attributes": True, "no_retry_statuses": [410], "secret_per_subscriber": True}


def post(node, path, body, method="POST"):
    status, text = node.request(method, path, json.dumps(body).encode(), JSON)
    return status, json.loads(text)


def attributes_of(push):
    def name(header):
        return re.sub(rb"--([0-9a-f]{2})", lambda found: bytes([int(found[1], 16)]),
                      header.lower().removeprefix(PREFIX).encode()).decode()
    return {name(header): urllib.parse.unquote_to_bytes(value)
            for header, value in push.headers.items() if header.lower().startswith(PREFIX)}


def secrets_of(settings):
    return {each["name"]: [secret["secret"] for secret in each.get("secrets", [])]
            for each in settings["subscribers"]}


class OptionsCase(unittest.TestCase):
    def assert_signed(self, push, secrets):
        """The request has a signature for each of the secrets, and no other."""
        text = f"{push.headers['webhook-id']}.{push.headers['webhook-timestamp']}.".encode()
        keys = [base64.b64decode(secret.removeprefix("whsec_")) for secret in secrets]
        self.assertEqual(push.headers["webhook-signature"].split(), [
            "v1," + encoded(hmac.digest(key, text + push.body, "sha256")) for key in keys])


class OneNode(OptionsCase):
    """The tests share a node, and each has its own queues."""

    @classmethod
    def setUpClass(cls):
        owner = unittest.TestCase()
        cls.addClassCleanup(owner.doCleanups)
        cls.node = Node(owner, shards=1).wait_ready()

    def update(self, queue, **fields):
        return self.node.push("UpdatePush", queue=queue, **fields)["settings"]

    def assert_refused(self, cause, method="UpdatePush", **fields):
        status, answer = post(self.node, f"/v1/Push/{method}", fields)
        self.assertEqual(status, 400, answer)
        self.assertIn(cause, answer["message"])
        self.assertNotIn(GIVEN[6:], answer["message"])

    def wait_buried(self, queue, count=1):
        self.node.wait_until(lambda: self.node.counts(queue) == {"buried": count})

    def failures(self, job):
        found = self.node.call("Peek", job_id=job, view="JOB_VIEW_FULL")["job"]
        return [each["message"] for each in found["failure_records"]]

    def test_json_that_some_parsers_reject_is_enqueued_and_pushed_as_json(self):
        receiver = Receiver(self)
        self.node.subscribe("json", receiver.url())
        bodies = [rb'{"preview":"hi \ud83d"}', b"[1e999]"]
        for body in bodies:
            request = b'{"queue": "json", "jobs": [{"json": %s}]}' % body
            status, text = self.node.request("POST", "/v1/Holdfast/Enqueue", request, JSON)
            self.assertEqual(status, 200, text)
        bodies.append(b"[" * 9999 + b"]" * 9999)
        self.node.enqueue("json", bodies[-1])
        self.assertEqual({push.body: push.headers["Content-Type"] for push in receiver.wait_for(3)},
                         dict.fromkeys(bodies, "application/json"))

    def test_scheduled_job_and_its_copy_carry_the_schedule_and_the_tick(self):
        direct, copied = Receiver(self), Receiver(self)
        self.node.subscribe("tick-copies", copied.url())
        self.node.subscribe("ticks", direct.url(), {"queue": "tick-copies"})
        self.node.cli("schedule", "set", "sales", "--queue=ticks", "--every=1s")
        pushes = [receiver.wait_for(1)[0] for receiver in (direct, copied)]
        self.node.cli("schedule", "delete", "sales", "--queue=ticks")
        for push in pushes:
            self.assertEqual((push.headers["Holdfast-Schedule"], attributes_of(push)),
                             ("sales", {}))
            self.assertRegex(push.headers["Holdfast-Tick"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:[\d.]+Z$")

    def test_any_attribute_can_be_restored_from_the_headers(self):
        receiver = Receiver(self)
        self.node.subscribe("attributes", receiver.url(), send_attributes=True)
        attributes = {"tenant-id": "7", "tenant_id": " a, b ", "Tenant-Id": "50%+1", "empty": "",
                      "a--5f": "x\r\nHoldfast-Queue: other", "größe: 1": "é😀", "n" * 255: "v"}
        typed = [{"name": "bytes", "type": "Binary", "value": encoded(b"\0\xff")}]
        self.node.enqueue("attributes", attributes=attributes, typed_attributes=typed)
        push = receiver.wait_for(1)[0]
        self.assertEqual(attributes_of(push), {"bytes": b"\0\xff"} | {
            name: value.encode() for name, value in attributes.items()})
        self.assertEqual(push.headers.get_all("Holdfast-Queue"), ["attributes"])
        for header in push.headers:
            self.assertRegex(header, "^[A-Za-z0-9-]+$")

    def test_attributes_beyond_the_limit_fail_their_job_and_not_the_subscriber(self):
        node, receiver = self.node, Receiver(self)
        node.subscribe("large", receiver.url(), receiver.url() + "/2", {"queue": "large-copies"},
                       attempts=9, send_attributes=True)
        room = 7168 - len("Holdfast-Attribute-a: \r\n")
        jobs = [node.enqueue("large", attributes={"a": "x" * (room + 1)}) for _ in range(12)]
        node.enqueue("large", attributes={"a": "x" * room})
        self.wait_buried("large", 12)
        self.assertEqual(list(map(attributes_of, receiver.pushes)), [{"a": b"x" * room}] * 2)
        self.assertEqual([each["state"] for each in node.statuses(jobs[0])],
                         ["PUSH_STATE_FAILED", "PUSH_STATE_FAILED", "PUSH_STATE_DONE"])
        self.assertRegex("\n".join(self.failures(jobs[0])),
                         r"^(Not sent to .* more than 7168 bytes .* send_attributes\n?){2}$")
        self.update("large", update_mask="sendAttributes")
        node.cli("kick", "large")
        node.wait_empty("large")
        self.assertEqual((len(receiver.pushes), node.counts("large-copies")), (26, {"ready": 13}))

    def test_no_retry_status_ends_one_subscribers_attempts_until_a_kick(self):
        node, gone = self.node, Receiver(self, lambda _: GONE)
        slow = Receiver(self, lambda push: OK if push.headers["Holdfast-Attempt"] == "3"
                        else (400, {}, b""))
        node.subscribe("multicast", {"name": "a", "url": gone.url()}, slow.url(), attempts=9,
                       no_retry_statuses=[410])
        job = node.enqueue("multicast")
        self.wait_buried("multicast")
        self.assertEqual((len(gone.pushes), len(slow.pushes)), (1, 3))
        self.assertIn("HTTP 410 from a (not retried): gone", self.failures(job))
        gone.answer = lambda _: OK
        node.cli("kick", "multicast")
        node.wait_empty("multicast")
        self.assertEqual((len(gone.pushes), len(slow.pushes)), (2, 3))

    def test_unicast_tries_the_others_before_the_job_becomes_a_dead_letter(self):
        node, receiver = self.node, Receiver(self, lambda _: GONE)
        node.subscribe("unicast", receiver.url() + "/a", receiver.url() + "/b", attempts=9,
                       mode="PUSH_MODE_UNICAST", no_retry_statuses=[410])
        node.cli("queue", "set", "unicast", "--dead-letter-queue=letters")
        node.cli("queue", "set", "letters", "--max-jobs=9")
        node.enqueue("unicast")
        node.wait_until(lambda: node.counts("letters") == {"ready": 1})
        self.assertEqual(sorted(push.path for push in receiver.pushes), ["/jobs/a", "/jobs/b"])

    def test_retry_after_still_holds_the_subscriber_when_the_job_is_not_retried(self):
        receiver = Receiver(self, lambda _: (410, {"Retry-After": "1"}, b""))
        self.node.subscribe("held", receiver.url(), attempts=9, no_retry_statuses=[410])
        for count in (1, 2):
            self.node.enqueue("held")
            self.wait_buried("held", count)
        first, second = receiver.pushes
        self.assertGreater(second.time_s - first.time_s, 0.9)

    def test_each_subscriber_has_its_own_secret_through_updates_and_rotations(self):
        node, a, b = self.node, Receiver(self), Receiver(self)
        subscribers = [{"name": "a", "url": a.url()}, {"name": "b", "url": b.url()}]
        shared = node.subscribe("own", subscribers[0])

        def assert_pushes_signed(secrets):
            node.enqueue("own")
            node.wait_empty("own")
            self.assert_signed(a.pushes[-1], secrets["a"])
            self.assert_signed(b.pushes[-1], secrets["b"])

        request = {"queue": "own", "subscriber_secrets": {"b": GIVEN},
                   "settings": {"subscribers": subscribers, "secret_per_subscriber": True}}
        first = node.push("UpdatePush", **request)
        secrets = secrets_of(first["settings"])
        self.assertEqual((secrets["a"][1:], secrets["b"]), ([shared], [GIVEN]))
        assert_pushes_signed(secrets)
        self.assertEqual(node.push("UpdatePush", **request), first)
        self.assertNotIn("whsec", json.dumps(node.push("GetPush", queue="own")))

        for name, keep_old, count in (("a", "0s", 1), ("b", "3600s", 2)):
            rotated = node.push("RotateSubscriberSecret", queue="own", subscriber=name,
                                keep_old=keep_old)["secrets"]
            self.assertEqual(len(rotated), count)
            secrets[name] = [rotated[0]["secret"], *secrets[name]][:count]
        # A client of level 6 knows neither the option nor the secrets.
        self.update("own", settings={"subscribers": subscribers[::-1], "timeout": "600s"},
                    update_mask="*")
        assert_pushes_signed(secrets)

        self.assert_refused("name the subscriber", "RotatePushSecret", queue="own")
        self.assert_refused("not the name", "RotateSubscriberSecret", queue="own", subscriber="c")
        self.assertEqual(secrets_of(self.update("own", update_mask="secretPerSubscriber")),
                         {"a": [], "b": []})
        assert_pushes_signed({"a": [shared], "b": [shared]})
        self.assert_refused("turn on", "RotateSubscriberSecret", queue="own", subscriber="a")

    def test_wrong_options_change_nothing(self):
        url = Receiver(self).url()
        own = {"subscribers": [{"name": "a", "url": url}], "secret_per_subscriber": True}
        for cause, fields in (
                ("299 is outside of 300..599", {"settings": {"no_retry_statuses": [410, 299]}}),
                ("600 is outside of 300..599", {"settings": {"no_retry_statuses": [600]}}),
                ("needs the setting", {"subscriber_secrets": {"a": GIVEN}}),
                ("not the name", {"settings": own, "subscriber_secrets": {GIVEN: "a"}}),
                ("must be whsec_", {"settings": own, "subscriber_secrets": {"a": GIVEN[6:]}}),
                ("ironmq.name", {"settings": {"ironmq": {"project": "p"}},
                                 "update_mask": "ironmq"}),
                ("another queue", {"settings": {"error_queue": "wrong"},
                                   "update_mask": "errorQueue"})):
            self.assert_refused(cause, queue="wrong", **fields)
        self.assertEqual(post(self.node, "/v1/Push/GetPush", {"queue": "wrong"})[0], 404)

    def test_size_limit_leaves_room_for_every_subscribers_rotations(self):
        def settings(url_bytes):
            return {"secret_per_subscriber": True, "subscribers": [
                {"name": str(number), "url": f"http://127.0.0.1/{number}".ljust(url_bytes, "x")}
                for number in range(100)]}
        secrets = secrets_of(self.update("many", settings=settings(300)))
        self.assertEqual(len({each[0] for each in secrets.values()}), 100)
        self.assert_refused("more than 65536", queue="many", settings=settings(400))

    def test_ironmq_queue_can_be_copied_and_each_api_keeps_the_others_settings(self):
        node, receiver = self.node, Receiver(self, lambda _: GONE)
        path = "/3/projects/shop/queues/"
        push = {"subscribers": [{"name": "a", "url": receiver.url()}], "error_queue": "errors"}
        self.assertEqual(post(node, path + "old", {"queue": {"push": push}}, "PUT")[0], 200)
        shown = node.push("GetPush", queue="shop.old")["settings"]
        self.assertEqual((shown["ironmq"], shown["error_queue"]),
                         ({"project": "shop", "name": "old"}, "shop.errors"))
        shown |= OPTIONS | {"ironmq": {"project": "shop", "name": "new"}, "timeout": "600s"}
        self.assertNotIn("ironmq", self.update("shop.new", settings=shown, update_mask="*"))
        copy = self.update("shop.new", settings=shown, update_mask="ironmq,errorQueue")
        known = {key: copy[key] for key in ("subscribers", "ack_later", "ack_time", "timeout")}
        self.assertEqual(self.update("shop.new", settings=known, update_mask="*"), copy)
        self.assertEqual(post(node, path + "new", {"queue": {"push": push}}, "PATCH")[0], 200)
        self.assertEqual(self.update("shop.new"), copy)

        node.cli("queue", "set", "shop.errors", "--max-jobs=9")
        post(node, path + "new/messages", {"messages": [{"body": "x", "push_headers": {"A": "1"}}]})
        node.wait_until(lambda: node.counts("shop.errors") == {"ready": 1})
        (sent,) = receiver.pushes
        self.assertEqual(sent.headers["A"], "1")
        self.assertIn(path + "new/messages/", sent.headers["Iron-Subscriber-Message-Url"])
        self.assert_signed(sent, secrets_of(copy)["a"])
        cleared = self.update("shop.new", update_mask="ironmq,errorQueue")
        self.assertEqual((cleared.get("ironmq"), cleared["error_queue"]), (None, ""))


class Crossings(OptionsCase):
    def restored(self, backup, *flags):
        data = f"{self.enterContext(temporary_folder())}/data"
        run(HOLDFAST, "backup", "restore", backup, "--data-dir", data, *flags)
        return Node(self, data_dir=data, shards=None).wait_ready()

    def test_options_survive_a_restart_and_a_restore(self):
        node, receiver = Node(self).wait_ready(), Receiver(self, lambda _: GONE)
        picky = {"queue": "copies", "match": [{"attribute": "type", "values": ["paid"]}]}
        picky = node.push("PutSubscriber", queue="topic", subscriber=picky)["subscriber"]
        node.subscribe("new", {"name": "a", "url": receiver.url()}, attempts=9, **OPTIONS)
        node.push("RotateSubscriberSecret", queue="new", subscriber="a", secret=GIVEN)
        secrets = secrets_of(node.push("GetPush", queue="new", show_secrets=True)["settings"])["a"]
        self.assertEqual((secrets[0], len(secrets)), (GIVEN, 2))
        node.restart().wait_ready()
        node.cli("backup", "create", node.folder / "backup")

        copy = self.restored(node.folder / "backup", "--resume-pushing")
        self.assertEqual(copy.push("GetPush", queue="topic")["settings"]["subscribers"], [picky])
        copy.enqueue("new", attributes={"k": "v"})
        copy.wait_until(lambda: copy.counts("new") == {"buried": 1})
        (push,) = receiver.pushes
        self.assertEqual(attributes_of(push), {"k": b"v"})
        self.assert_signed(push, secrets)

    def test_new_leader_has_the_secrets_and_does_not_retry_a_final_failure(self):
        gone, late = Receiver(self, lambda _: GONE), Receiver(self, lambda _: (500, {}, b""))
        nodes = self.enterContext(Cluster(
            HOLDFAST, 3, shards=1, node_class=lambda _binary, **settings: Node(self, **settings)))
        wait_until(lambda: nodes[0].cli("cluster", "transfer", 1), ignore=AssertionError)
        nodes[0].subscribe("q", {"name": "gone", "url": gone.url()},
                           {"name": "late", "url": late.url()}, attempts=0, **OPTIONS)
        secrets = secrets_of(nodes[0].push("GetPush", queue="q", show_secrets=True)["settings"])
        job = nodes[0].enqueue("q")
        wait_until(lambda: nodes[0].statuses(job)[0]["state"] == "PUSH_STATE_FAILED")
        sent = len(gone.pushes)
        nodes[0].stop()
        late.answer = lambda _: OK
        wait_until(lambda: nodes[1].counts("q") == {"buried": 1}, ignore=AssertionError)
        self.assertEqual(len(gone.pushes), sent)
        self.assert_signed(late.pushes[-1], secrets["late"])


if __name__ == "__main__":
    unittest.main()
