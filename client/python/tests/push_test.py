"""Push queues on a real node, with a receiver on loopback: push_test.py HOLDFAST"""

import asyncio
import dataclasses
import http.server
import pathlib
import subprocess
import sys
import threading
from unittest import mock

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import (
    AsyncClient,
    FakeHoldfast,
    HoldfastError,
    IronMqQueue,
    RetryPolicy,
    Subscriber,
    TemporaryNode,
)

EXAMPLE = pathlib.Path(__file__).parent.parent / "examples" / "push.py"
SECRET = "whsec_" + "A" * 32


class Receiver(http.server.BaseHTTPRequestHandler):
    """Answers /500 with that status, and so on."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.append(self.headers)
        self.send_response(int(self.path[1:]) if self.path[1:].isdigit() else 200)
        if self.path == "/429":
            self.send_header("Retry-After", "3600")
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"said")

    def log_message(self, *_):
        pass


class PushTest(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.node = TemporaryNode(flags=["--push-allow=only,127.0.0.1"]).__enter__()
        cls.addClassCleanup(cls.node.__exit__)
        cls.receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        cls.receiver.requests = []
        cls.address = f"127.0.0.1:{cls.receiver.server_port}"
        cls.url = f"http://{cls.address}"
        threading.Thread(target=cls.receiver.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.receiver.server_close)
        cls.addClassCleanup(cls.receiver.shutdown)

    def refusal(self, call, *arguments, **options):
        with self.assertRaises(HoldfastError) as caught:
            call(*arguments, **options)
        return caught.exception

    def test_an_update_changes_only_what_it_names(self):
        hf, queue = self.hf, self.queue
        first = hf.update_push(queue, subscribers=[self.url], ack_later=True, timeout="3s")
        self.assertEqual((first.mode, first.timeout, first.concurrency), ("multicast", 3, 32))
        self.assertTrue(hf.get_queue(queue).pushes)
        self.assertEqual(hf.update_push(queue, subscribers=[self.url]), first)
        changes = {"mode": "unicast", "ack_later": False, "ack_time": 7, "concurrency": 2}
        second = hf.update_push(queue, timeout=0, expected_version=first.version, **changes)
        expected = dataclasses.replace(first, timeout=30, version=second.version, **changes)
        self.assertEqual(second, expected)
        stale = self.refusal(hf.update_push, queue, timeout=1, expected_version=first.version)
        self.assertEqual(stale.code, "ABORTED")
        emptied = self.refusal(hf.update_push, queue, subscribers=[])
        self.assertEqual(emptied.reason, "WARNING_REJECTED")
        hf.unsubscribe(queue, self.url)
        hf.enqueue(queue, "stays")
        hf.delete_push(queue)
        self.assertEqual((hf.get_push(queue), hf.get_queue(queue).pushes), (None, False))
        self.assertEqual(self.refusal(hf.get_push, "absent").reason, "QUEUE_NOT_FOUND")

    def test_hidden_values_cannot_be_written_back(self):
        url = f"http://me:hush@{self.address}/?key=hush"
        given = Subscriber(url=url, name="app", headers={"X-Key": "hush"})
        self.hf.update_push(self.queue, subscribers=[given], secret=SECRET)
        hidden = self.hf.get_push(self.queue)
        self.assertNotRegex(str(dataclasses.asdict(hidden)), "hush|whsec")
        with self.assertRaisesRegex(ValueError, r"subscribers\[0\].*show_secrets"):
            self.hf.update_push(self.queue, subscribers=hidden.subscribers)
        shown = self.hf.get_push(self.queue, show_secrets=True)
        self.assertEqual((shown.subscribers, shown.secrets[0].secret), ([given], SECRET))
        self.assertNotRegex(repr(shown), "hush|whsec")
        self.assertEqual(self.hf.update_push(self.queue, subscribers=shown.subscribers), shown)

    def test_a_repeated_rotation_adds_one_secret(self):
        self.hf.update_push(self.queue, secret=SECRET)
        call = self.hf.call

        def twice(method, **fields):
            call(method, **fields)
            return call(method, **fields)

        with mock.patch.object(self.hf, "call", twice):
            secret = self.hf.rotate_push_secret(self.queue, keep_old="1h")
        secrets = self.hf.get_push(self.queue, show_secrets=True).secrets
        self.assertEqual([one.secret for one in secrets], [secret, SECRET])
        self.assertEqual([bool(one.expires_at) for one in secrets], [False, True])
        self.hf.rotate_push_secret(self.queue, keep_old=0)
        self.assertEqual(len(self.hf.get_push(self.queue).secrets), 1)

    def test_the_newer_settings_are_set_kept_and_cleared(self):
        hf, queue = self.hf, self.queue
        plain = hf.update_push(queue, subscribers=[self.url])
        newer = {
            "send_attributes": True,
            "pace": "fixed",
            "no_retry_statuses": [410, 422],
            "error_queue": "errors",
            "ironmq": IronMqQueue("shop", "new orders"),
        }
        hf.update_push(queue, **newer)
        kept = hf.update_push(queue, subscribers=[self.url])
        self.assertEqual(kept, dataclasses.replace(plain, version=kept.version, **newer))
        hf.update_push(queue, pace="adaptive")
        cleared = hf.update_push(
            queue, send_attributes=False, no_retry_statuses=[], error_queue="", ironmq=False
        )
        self.assertEqual(cleared, dataclasses.replace(plain, version=cleared.version))

    def test_each_subscriber_has_its_own_secrets(self):
        hf, queue = self.hf, self.queue
        first = hf.update_push(
            queue,
            subscribers=[Subscriber(f"{self.url}/{name}", name=name) for name in "ab"],
            secret_per_subscriber=True,
            subscriber_secrets={"a": SECRET},
        )
        new = hf.rotate_subscriber_secret(queue, "a", keep_old="1h")
        shown = hf.get_push(queue, show_secrets=True)
        self.assertEqual([one.secret for one in shown.subscriber_secrets["a"]], [new, SECRET])
        self.assertEqual(shown.subscriber_secrets["b"], first.subscriber_secrets["b"])
        again = hf.update_push(queue, subscribers=shown.subscribers)
        self.assertEqual(again.version, shown.version)
        self.assertNotIn("whsec", repr(shown) + str(dataclasses.asdict(hf.get_push(queue))))

    def test_a_hold_is_shown(self):
        self.hf.update_push(self.queue, subscribers=[Subscriber(f"{self.url}/429", name="busy")])
        job_id = self.hf.enqueue(self.queue, 1)

        def is_held(*activities):
            return any(one and one.subscriber == "busy" and one.hold_ends_at for one in activities)

        wait_until(lambda: is_held(*self.hf.get_push(self.queue, show_activity=True).activities))
        wait_until(lambda: is_held(self.hf.get_push_status(job_id)[0].activity))
        self.assertEqual(self.hf.get_push(self.queue).activities, [])
        self.assertIsNone(self.hf.get_push(self.queue).progress)
        (backlog,) = self.hf.get_push(self.queue, show_activity=True).progress.backlogs
        self.assertEqual((backlog.subscriber, backlog.jobs, backlog.missed_jobs), ("busy", 1, 0))

    def test_statuses_follow_answers_and_acknowledgements(self):
        self.hf.update_queue(self.queue, retry_policy=RetryPolicy(max_attempts=1))
        subscribers = [Subscriber(f"{self.url}/{code}", name=code) for code in ("202", "500")]
        self.hf.update_push(self.queue, subscribers=subscribers, ack_later=True, ack_time="1h")
        job_id = self.hf.enqueue(self.queue, 1)

        def states():
            return {one.subscriber: one.state for one in self.hf.get_push_status(job_id)}

        wait_until(lambda: states() == {"202": "accepted", "500": "failed"})
        accepted, failed = self.hf.get_push_status(job_id)
        self.assertGreater(accepted.due_at, accepted.last_try_at)
        self.assertEqual((failed.tries, failed.status_code, failed.message), (1, 500, "said"))
        (request,) = (one for one in self.receiver.requests if one["Holdfast-Subscriber"] == "202")

        async def acknowledge():
            async with AsyncClient(self.node.endpoint) as hf:
                await hf.ack_push(request["Holdfast-Ack"], request["Holdfast-Subscriber"])

        asyncio.run(acknowledge())
        self.assertEqual(states(), {"202": "done", "500": "failed"})
        self.assertIn("keep_finished", str(self.refusal(self.hf.get_push_status, 2**40)))

    def test_wrong_arguments_are_named(self):
        wrong = {
            "subscribers must be a list": {"subscribers": self.url},
            r"subscribers\[0\] must be a URL": {"subscribers": [{"url": self.url}]},
            r"headers\['A'\]": {"subscribers": [Subscriber(self.url, headers={"A": 1})]},
            "mode": {"mode": "all"},
            "ack_later": {"ack_later": "false"},
            "timeout": {"timeout": "soon"},
            "secret is empty": {"secret": ""},
            "no_retry_statuses must be a list": {"no_retry_statuses": 410},
            "ironmq must be an IronMqQueue": {"ironmq": True},
        }
        for message, options in wrong.items():
            with self.assertRaisesRegex((TypeError, ValueError), message):
                self.hf.update_push(self.queue, **options)
        error = self.refusal(self.hf.update_push, self.queue, subscribers=["audit"])
        self.assertRegex(f"{error.reason} {error.field}", r"INVALID_FIELD .*subscribers\[0\]")
        self.hf.update_push(self.queue, subscribers=[Subscriber(self.url, name="a")])
        error = self.refusal(self.hf.update_push, self.queue, subscriber_secrets={"a": SECRET})
        self.assertIn("secret_per_subscriber", str(error))

    def test_the_fake_refuses_clearly(self):
        with self.assertRaisesRegex(ValueError, "UpdatePush.*TemporaryNode"):
            FakeHoldfast().update_push(self.queue, subscribers=[self.url])
        with self.assertRaisesRegex(ValueError, "RotateSubscriberSecret.*TemporaryNode"):
            FakeHoldfast().rotate_subscriber_secret(self.queue, "a")

    def test_the_example_runs(self):
        code = EXAMPLE.read_text(encoding="utf-8").replace("127.0.0.1:7400", self.node.endpoint)
        command = [sys.executable, "-c", code.replace("127.0.0.1:8000", self.address)]
        lines = subprocess.check_output(command, text=True, timeout=2 * PATIENCE_S).splitlines()
        self.assertCountEqual(lines[1:], [f"{self.url}/jobs done", "audit done"])


if __name__ == "__main__":
    main()
