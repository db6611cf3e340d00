"""Push queues together with the other features of queues, on one node."""

import base64
import datetime
import json
import os
import threading
import unittest

from tests.api.http.http_node import JSON, read_response
from tests.api.push.push_node import Node, encoded
from tests.api.push.receiver import OK, Receiver
from tests.harness.process import ProcessFailed
from tests.harness.wait import PATIENCE_S, wait_until

FAILURE = (500, {}, b"")
BODY_BYTES_MAX = 1 << 20
RESULT_BYTES_MAX = 256 << 10


def bodies(receiver):
    return [push.body for push in receiver.pushes]


class Crossings(unittest.TestCase):
    """The tests share a node, and each has its own queues."""

    @classmethod
    def setUpClass(cls):
        owner = unittest.TestCase()
        cls.addClassCleanup(owner.doCleanups)
        cls.node = Node(owner, shards=1).wait_ready()

    def hanging_receiver(self):
        """Returns a receiver, and the event that lets it answer."""
        release = threading.Event()
        self.addCleanup(release.set)
        return Receiver(self, lambda _: release.wait(PATIENCE_S) and OK), release

    def half_failing(self, queue):
        """Returns two subscribers, of which the second fails. A retry would come after an hour."""
        good, bad = Receiver(self), Receiver(self, lambda _: FAILURE)
        self.node.subscribe(queue, good.url(), bad.url())
        self.node.cli("queue", "set", queue, "--max-attempts=9", "--backoff-min=1h",
                      "--backoff-max=1h")
        return good, bad

    def wait_counts(self, queue, **counts):
        self.node.wait_until(lambda: self.node.counts(queue) == counts, f"{counts} in {queue}")

    def test_hold_shows_everywhere_until_a_resume_ends_it(self):
        node = self.node
        good, held = Receiver(self), Receiver(self, lambda _: (503, {"Retry-After": "3600"}, b""))
        node.subscribe("shop", {"name": "good", "url": good.url()},
                       {"name": "app", "url": held.url()}, attempts=9)
        job = node.enqueue("shop")
        self.wait_counts("shop", delayed=1)
        done, pending = node.statuses(job)
        self.assertNotIn("activity", done)
        tried = datetime.datetime.fromisoformat(pending["last_try_time"])
        shown = node.push("GetPush", queue="shop", show_activity=True)["activities"][1]
        ends = pending["due_time"], pending["activity"]["hold_end_time"], shown["hold_end_time"]
        for end in ends:
            left = datetime.datetime.fromisoformat(end) - tried
            self.assertAlmostEqual(left.total_seconds(), 3600, delta=PATIENCE_S)
        self.assertEqual((shown["subscriber"], shown["limit"], shown["reason"]),
                         ("app", 1, "HTTP 503"))
        for words in ("push", "show", "shop"), ("queue", "get", "shop"), ("push", "status", job):
            self.assertIn("holdfast resume shop", node.cli(*words).stdout)
        for subject in job, "shop":
            self.assertEqual(node.ask("why", subject)["causes"][0]["kind"], "subscriber_held")
        node.await_metric('holdfast_problems{kind="subscriber_held"}', 1)
        self.assertIn("holdfast resume shop", node.cli("problems", codes=range(256)).stdout)
        series = 'holdfast_push_subscriber_hold_seconds{queue="shop",subscriber="app"}'
        self.assertGreater(node.metrics()[series], 3000)

        held.answer = lambda _: OK
        node.cli("resume", "shop")
        node.wait_empty("shop")
        self.assertEqual((len(good.pushes), len(held.pushes)), (1, 2))
        node.await_metric(series, 0)

    def test_ttl_ends_the_wait_for_a_retry_and_a_kick_repeats_no_success(self):
        good, bad = self.half_failing("ttl")
        job = self.node.enqueue("ttl", b"x", ttl="0.5s")
        self.wait_counts("ttl", buried=1)
        self.assertEqual(self.node.call("Peek", job_id=job)["job"]["buried_reason"],
                         "BURIED_REASON_EXPIRED")
        bad.pushes.clear()
        bad.answer = lambda _: OK
        self.node.cli("kick", "ttl")
        self.node.wait_empty("ttl")
        self.assertEqual((bodies(good), bodies(bad)), ([b"x"], [b"x"]))

    def test_moved_job_and_rerun_are_new_jobs_for_each_subscriber(self):
        node = self.node
        good, bad = Receiver(self), Receiver(self, lambda _: FAILURE)
        node.subscribe("from", good.url(), bad.url(), attempts=1)
        self.assertEqual(node.outcomes("from"), [200, 500])
        bad.answer = lambda _: OK
        node.subscribe("to", good.url(), bad.url())
        node.cli("queue", "set", "to", "--keep-finished=1h")
        node.cli("jobs", "move", "--queue=from", "--to=to", "--yes")
        moved = good.wait_for(2)[1].headers["Holdfast-Job-Id"]
        node.wait_empty("to")
        rerun = [node.call("RerunJob", job_id=moved, request_id="once") for _ in range(2)]
        self.assertEqual(rerun[0]["job_id"], rerun[1]["job_id"])
        node.wait_empty("to")
        for receiver in (good, bad):
            self.assertEqual([(push.headers["Holdfast-Queue"], push.headers["Holdfast-Attempt"])
                              for push in receiver.pushes],
                             [("from", "1"), ("to", "1"), ("to", "1")])
            self.assertEqual(len({push.headers["webhook-id"] for push in receiver.pushes}), 3)
        self.assertEqual(node.counts("from"), {})

    def test_dedup_key_is_held_during_the_push_and_freed_by_its_success(self):
        node, (receiver, release) = self.node, self.hanging_receiver()
        key = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_DONE"}
        node.subscribe("unique", receiver.url())
        job = node.enqueue("unique", b"first", **key)
        receiver.wait_for(1)
        self.assertEqual(node.enqueue("unique", b"duplicate", **key), job)
        release.set()
        node.wait_empty("unique")
        node.enqueue("unique", b"second", **key)
        node.wait_empty("unique")
        self.assertEqual(bodies(receiver), [b"first", b"second"])

    def test_replacement_also_goes_to_a_subscriber_that_had_the_old_job(self):
        good, bad = self.half_failing("replaced")
        key = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_DONE",
               "on_repeat": "ON_REPEAT_REPLACE"}
        self.node.enqueue("replaced", b"old", **key)
        good.wait_for(1)
        bad.wait_for(1)
        self.wait_counts("replaced", delayed=1)
        bad.answer = lambda _: OK
        self.node.enqueue("replaced", b"new", **key)
        self.node.wait_empty("replaced")
        self.assertEqual((bodies(good), bodies(bad)), ([b"old", b"new"],) * 2)

    def test_pause_and_hold_of_a_group_last_until_a_resume(self):
        node, receiver = self.node, Receiver(self)
        node.enqueue("held", b"held", group="a")
        [job] = node.call("Reserve", queues=["held"], lease="600s")["jobs"]
        node.call("Release", leases=[job["lease"]], hold_group="3600s")
        node.call("PauseQueue", queue="paused", allow_missing=True)
        for queue in ("paused", "held"):
            node.subscribe(queue, receiver.url())
        node.enqueue("paused", b"paused")
        node.enqueue("held", b"held too", group="a")
        node.enqueue("held", b"free", group="b")
        receiver.wait_for(1)
        node.wait_until(lambda: sum(node.counts("held").values()) == 2)
        self.assertEqual((bodies(receiver), node.counts("paused")), ([b"free"], {"ready": 1}))
        for queue in ("paused", "held"):
            node.call("ResumeQueue", queue=queue)
            node.wait_empty(queue)
        self.assertCountEqual(bodies(receiver), [b"free", b"paused", b"held", b"held too"])

    def test_worker_keeps_only_the_jobs_that_it_had_before_the_subscription(self):
        node, (receiver, release) = self.node, self.hanging_receiver()
        ids = [each["job_id"] for each in
               node.call("Enqueue", queue="shared", jobs=[{}] * 30)["results"]]
        kept, failed = node.call("Reserve", queues=["shared"], max_jobs=2, lease="600s")["jobs"]
        node.cli("queue", "set", "shared", "--push", receiver.url(), "--push-concurrency=1",
                 "--push-timeout=600s", "--accept=work_queue_becomes_topic")
        receiver.wait_for(1)
        self.assertEqual(node.call("Reserve", queues=["shared"])["jobs"], [])
        release.set()
        node.cli("release", "{job_id}:{token}".format(**failed["lease"]), "--fail")
        receiver.wait_for(29)
        self.wait_counts("shared", reserved=1)
        node.call("Delete", leases=[kept["lease"]])
        node.wait_empty("shared")
        ids.remove(kept["id"])
        self.assertCountEqual([push.headers["Holdfast-Job-Id"] for push in receiver.pushes], ids)

    def test_job_that_is_removed_during_its_push_frees_its_slot(self):
        node = self.node
        for command in ("jobs cancel {job}", "purge {queue}", "queue delete {queue}"):
            with self.subTest(command):
                queue, (receiver, release) = command.split()[0], self.hanging_receiver()
                node.subscribe(queue, receiver.url(), concurrency=1)
                job = node.enqueue(queue, b"removed")
                receiver.wait_for(1)
                node.cli(*command.format(job=job, queue=queue).split())
                node.subscribe(queue, receiver.url(), concurrency=1)
                node.enqueue(queue, b"next")
                release.set()
                node.wait_empty(queue)
                self.assertEqual(bodies(receiver), [b"removed", b"next"])

    def test_full_queue_gets_each_copy_once_when_it_has_room(self):
        node, receiver, sent = self.node, Receiver(self), [b"1", b"2", b"3"]
        node.cli("queue", "set", "small", "--max-jobs=1")
        node.subscribe("source", receiver.url(), {"queue": "small"})
        for body in sent:
            node.enqueue("source", body)
        receiver.wait_for(3)
        copies = []
        for _ in sent:
            [job] = node.call("Reserve", queues=["small"], wait="100s", max_jobs=9)["jobs"]
            copies.append(base64.b64decode(job["body"]))
            node.call("Delete", leases=[job["lease"]])
        node.wait_empty("source")
        self.assertEqual((sorted(copies), sorted(bodies(receiver)), node.counts("small")),
                         (sent, sent, {}))

    def test_largest_body_and_largest_result(self):
        node, body = self.node, os.urandom(BODY_BYTES_MAX)
        sizes = iter([RESULT_BYTES_MAX, RESULT_BYTES_MAX + 1])
        receiver = Receiver(self, lambda _: (200, {}, b"r" * next(sizes)))
        node.subscribe("large", receiver.url(), {"queue": "large.copy"})
        results = []
        for _ in range(2):
            job = node.enqueue("large", body, keep_finished="3600s")
            results.append(node.call("WaitForJob", job_id=job, wait="100s")["job"]["end"]["result"])
            [copy] = node.call("Reserve", queues=["large.copy"], wait="100s", lease="600s")["jobs"]
            self.assertTrue(copy["body"] == encoded(body))
        self.assertTrue(bodies(receiver) == [body, body])
        self.assertTrue(results[0]["value"] == encoded(b"r" * RESULT_BYTES_MAX))
        self.assertEqual(results[1]["format"], "RESULT_FORMAT_LOST")

    def test_revocation_ends_polls_edits_and_acknowledgements_but_not_pushes(self):
        node, receiver = self.node, Receiver(self, lambda _: (202, {}, b""))
        admin = {"HOLDFAST_TOKEN":
                 node.cli("token", "create", "admin", "--data-dir", node.data).stdout.strip()}
        wait_until(lambda: node.cli("token", "list", env=admin), ignore=ProcessFailed)
        token = node.cli("token", "create", "owner", "--allow",
                         "manage:own*,work:own*,inspect:own*", env=admin).stdout.strip()

        def status_of(method, **fields):
            return node.request("POST", f"/v1/Push/{method}", json.dumps(fields).encode(),
                                JSON | {"Authorization": f"Bearer {token}"})[0]

        def request_of(method, **fields):
            body = json.dumps(fields)
            return (f"POST /v1/{method} HTTP/1.1\r\nHost: localhost\r\n"
                    f"Authorization: Bearer {token}\r\nContent-Type: application/json\r\n"
                    f"Content-Length: {len(body)}\r\n\r\n{body}").encode()

        settings = {"subscribers": [{"url": receiver.url()}], "ack_later": True,
                    "ack_time": "600s", "timeout": "600s"}
        wait_until(lambda: status_of("UpdatePush", queue="own", settings=settings) == 200)
        node.enqueue("own.polled", buried=True)
        poll = node.send(request_of("Holdfast/Reserve", queues=["own.polled"], wait="600s"))
        node.await_metric('holdfast_queue_waiting_workers{queue="own.polled"}', 1)
        # This edit begins before the revocation, on a connection that has logged in.
        editor = node.send(request_of("Push/GetPush", queue="own"))
        self.assertEqual(read_response(editor)[0], 200)
        edit = request_of("Push/UpdatePush", queue="own",
                          settings={"subscribers": [{"queue": "own.other"}]})
        editor.sendall(edit[:-1])
        node.cli("token", "revoke", "owner", env=admin)
        self.assertEqual(read_response(poll)[0], 401)
        editor.sendall(edit[-1:])
        self.assertEqual(read_response(editor)[0], 401)
        job = node.enqueue("own.polled")
        self.assertEqual(node.call("Peek", job_id=job)["job"]["attempts"], 0)
        node.enqueue("own")
        ack = receiver.wait_for(1)[0].headers["Holdfast-Ack"]
        self.assertEqual((status_of("AckPush", ack=ack), status_of("DeletePush", queue="own")),
                         (401, 401))
        node.push("AckPush", ack=ack)
        node.wait_empty("own")


if __name__ == "__main__":
    unittest.main()
