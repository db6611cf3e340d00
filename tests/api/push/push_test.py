"""Real nodes push to receivers that the test starts on loopback, and to nothing else."""

import collections
import concurrent.futures
import contextlib
import importlib
import json
import os
import pathlib
import re
import shlex
import signal
import sys
import threading
import time
import unittest

from tests.api.http import http_node
from tests.api.push.push_node import Node, encoded
from tests.api.push.receiver import OK, Authority, Receiver
from tests.harness import ports
from tests.harness.cluster import member_settings
from tests.harness.no_warnings import STRICT
from tests.harness.process import Process, ProcessFailed, run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until
from tests.pypi.packages import PACKAGES

EDITS_MAX = 100_000
STOPS_MAX = 4
PROMPT_S = 1  # A stopping node waits 3 s for the responses to its pushes.
sys.path.insert(0, PACKAGES)
standardwebhooks = importlib.import_module("standardwebhooks")


def verifies(secret, push):
    try:
        standardwebhooks.Webhook(secret).verify(push.body, push.headers, json_parse=False)
    except standardwebhooks.WebhookVerificationError:
        return False
    return True


class OneNode(unittest.TestCase):
    """The tests share a node, and each has its own queues."""

    @classmethod
    def setUpClass(cls):
        owner = unittest.TestCase()
        cls.addClassCleanup(owner.doCleanups)
        folder = pathlib.Path(owner.enterContext(temporary_folder()))
        cls.own_ca, cls.system_ca, cls.unknown_ca = (
            Authority(folder, name) for name in ("own", "system", "unknown"))
        cls.proxy = Receiver(owner)
        env = [f"{name}={cls.proxy.url()}" for name in ("http_proxy", "https_proxy", "HTTP_PROXY")]
        cls.node = Node(owner, push_ca=cls.own_ca.file,
                        prefix=["env", f"SSL_CERT_FILE={cls.system_ca.file}", *env]).wait_ready()

    def tearDown(self):
        self.assertEqual(self.proxy.connections, 0)

    def test_requests_are_signed_and_secrets_rotate(self):
        node, receiver = self.node, Receiver(self)
        first = node.subscribe("signed", receiver.url(f"me:p%40ss@{ports.HOST}") + "?a=b c",
                               concurrency=1)
        trace = "00-" + "1" * 32 + "-" + "2" * 16 + "-01"
        bodies = ['{"größe": 1}'.encode(), b"", b"x" * 1_000_000]
        job = node.enqueue("signed", bodies[0], attributes={"traceparent": trace})
        for body in bodies[1:]:
            node.enqueue("signed", body)
        pushes = receiver.wait_for(3)
        self.assertEqual([push.body for push in pushes], bodies)
        self.assertTrue(all(verifies(first, push) for push in pushes))
        self.assertEqual(len({push.headers["webhook-id"] for push in pushes}), 3)
        self.assertEqual((receiver.connections, pushes[0].path), (1, "/jobs?a=b%20c"))
        expected = {"Content-Type": "application/json", "traceparent": trace,
                    "Authorization": "Basic " + encoded(b"me:p@ss"), "Holdfast-Job-Id": job,
                    "Holdfast-Queue": "signed", "Holdfast-Attempt": "1"}
        self.assertEqual({name: pushes[0].headers[name] for name in expected}, expected)

        secrets = [first]
        for keep_old, valid in (("3600s", [True, True]), ("0s", [False, False, True])):
            node.wait_empty("signed")
            rotated = node.push("RotatePushSecret", queue="signed", keep_old=keep_old)
            secrets.append(rotated["secrets"][0]["secret"])
            node.enqueue("signed")
            last = receiver.wait_for(2 + len(secrets))[-1]
            self.assertEqual([verifies(secret, last) for secret in secrets], valid)

    def test_certificate_must_be_trusted_current_and_for_the_host(self):
        cases = [(self.own_ca.issue("localhost"), "localhost", "^200$"),
                 (self.system_ca.issue(ports.HOST), ports.HOST, "^200$"),
                 (self.own_ca.issue("localhost"), ports.HOST, "IP address mismatch"),
                 (self.own_ca.issue("other.test"), "localhost", "hostname mismatch"),
                 (self.own_ca.issue("localhost", days=-1), "localhost", "has expired"),
                 (self.unknown_ca.issue("localhost"), "localhost", "add that to --push-ca"),
                 (None, "localhost", "TLS with localhost")]
        receivers = [Receiver(self, certificate=certificate) for certificate, _, _ in cases]
        urls = [f"https://{host}:{receiver.port}/"
                for receiver, (_, host, _) in zip(receivers, cases, strict=True)]
        # A plain server would wait for the end of a line.
        receivers[-1].finish_request = lambda request, _: (
            request.recv(4096), request.sendall(b"HTTP/1.1 400 No\r\n\r\n"))
        self.node.subscribe("tls", *urls)
        for outcome, (_, _, expected) in zip(self.node.outcomes("tls"), cases, strict=True):
            self.assertRegex(str(outcome), expected)
        self.assertEqual([len(each.pushes) for each in receivers], [1, 1, 0, 0, 0, 0, 0])
        self.assertEqual([each.server_names for each in receivers[:2]], [{"localhost"}, {None}])

        self.node.subscribe("tls-kept", urls[0], concurrency=1)
        bodies = [os.urandom(size) for size in (1_000_000, 0, 20_000)]
        for body in bodies:
            self.node.enqueue("tls-kept", body)
        pushes = receivers[0].wait_for(4)[1:]
        self.assertTrue([push.body for push in pushes] == bodies)
        self.assertEqual(len({push.client_port for push in pushes}), 1)

    def test_failures_say_why_and_no_redirect_is_followed(self):
        target = Receiver(self)
        moved = [Receiver(self, lambda _, code=code: (code, {"Location": target.url()}, b"gone"))
                 for code in (302, 307)]
        closed = ports.reserve_address()
        self.node.subscribe("failing", *(each.url() for each in moved),
                            f"http://me:private@{closed}/?private")
        self.assertEqual(self.node.outcomes("failing"),
                         [302, 307, f"could not connect to {closed}: Connection refused"])
        self.assertEqual(target.connections, 0)
        shown = self.node.cli("jobs", "show", moved[0].pushes[0].headers["Holdfast-Job-Id"]).stdout
        self.assertIn("gone", shown)
        self.assertNotIn("private", shown + self.node.log.read_text())

    def test_text_of_a_job_adds_no_header(self):
        receiver = Receiver(self)
        self.node.subscribe("hostile", {"url": receiver.url(), "headers": {"X-Own": "mine"}})
        body = b"\r\n\r\nPOST /second HTTP/1.1\r\nContent-Length: 0\r\n\r\n"
        self.node.enqueue("hostile", body, group="é: %", attributes={
            "traceparent": "1\r\nEvil: 1", "tracestate": "1\nEvil: 1", "Evil": "1",
            "push-header.Evil": "1"})
        self.node.wait_empty("hostile")
        [push] = receiver.pushes
        self.assertEqual((push.body, push.headers["Holdfast-Group"]), (body, "%C3%A9%3A%20%25"))
        self.assertCountEqual(push.headers.keys(), [
            "Host", "Content-Length", "Content-Type", "User-Agent", "X-Own", "Holdfast-Job-Id",
            "Holdfast-Queue", "Holdfast-Attempt", "Holdfast-Subscriber", "Holdfast-Group",
            "webhook-id", "webhook-timestamp", "webhook-signature"])

    def test_202_waits_for_an_acknowledgement_only_if_the_queue_asks_for_that(self):
        node, receiver = self.node, Receiver(self, lambda _: (202, {}, b""))
        node.subscribe("later", receiver.url(), ack_later=True, ack_time="600s")
        job = node.enqueue("later")
        node.wait_until(lambda: node.statuses(job)[0]["state"] == "PUSH_STATE_ACCEPTED")
        self.assertEqual(node.counts("later"), {"reserved": 1})
        node.push("AckPush", ack=receiver.pushes[0].headers["Holdfast-Ack"])
        node.wait_empty("later")
        node.subscribe("at-once", receiver.url())
        node.enqueue("at-once")
        node.wait_empty("at-once")
        self.assertEqual([push.headers["Holdfast-Queue"] for push in receiver.pushes],
                         ["later", "at-once"])

    def test_429_holds_only_its_subscriber_and_each_gets_the_job_once(self):
        answers = iter([(429, {"Retry-After": "1"}, b""), (500, {}, b""), OK])
        node, busy, other = self.node, Receiver(self, lambda _: next(answers)), Receiver(self)
        node.subscribe("fan", busy.url(), other.url(), {"queue": "copies"}, attempts=5)
        node.enqueue("fan", b"once")
        node.wait_empty("fan")
        self.assertGreaterEqual(busy.pushes[1].time_s - busy.pushes[0].time_s, 1)
        self.assertEqual([push.headers["Holdfast-Attempt"] for push in busy.pushes],
                         ["1", "2", "3"])
        self.assertEqual(len({push.headers["webhook-id"] for push in busy.pushes}), 1)
        self.assertEqual([push.body for push in other.pushes], [b"once"])
        copies = node.call("Reserve", queues=["copies"], wait="60s", max_jobs=9)["jobs"]
        self.assertEqual([copy["body"] for copy in copies], [encoded(b"once")])
        node.await_metric('holdfast_push_requests_total{result="throttled"}', 1)

    def test_resume_ends_the_hold_of_a_subscriber(self):
        answers = iter([(429, {"Retry-After": "3600"}, b"")])
        node, busy = self.node, Receiver(self, lambda _: next(answers, OK))
        node.subscribe("held", busy.url(), attempts=5)
        node.enqueue("held", b"first")
        node.wait_until(lambda: busy.pushes and "reserved" not in node.counts("held"))
        node.enqueue("held", b"second")
        node.wait_until(lambda: "subscriber_held" in str(node.ask("why", "held")))
        self.assertEqual(len(busy.pushes), 1)
        node.cli("resume", "held")
        node.wait_empty("held")
        self.assertCountEqual([push.body for push in busy.pushes[1:]], [b"first", b"second"])

    def test_answer_is_the_result(self):
        result = json.dumps({"text": "x" * 100_000}).encode()
        receiver = Receiver(self, lambda _: (200, http_node.JSON, result))
        self.node.cli("queue", "set", "results", "--push", receiver.url())
        printed = self.node.cli("enqueue", "results", "{}", "--wait").stdout
        self.assertTrue(result.decode() in printed, printed[:200])

    def test_receiver_of_the_manual_gets_a_job(self):
        port = ports.reserve_port()
        page = pathlib.Path("docs/reference/push.md").read_text(encoding="utf-8")
        page = page.replace("8080", str(port))
        program = re.search(r"```python\n(.*?)```", page, re.DOTALL)[1]
        self.assertEqual(len([line for line in program.splitlines() if line]), 10)
        subscribe, enqueue = (shlex.split(re.search(rf"^holdfast ({start} .*)", page, re.M)[1])
                              for start in ("queue set", "enqueue"))
        printed = self.node.cli(*subscribe, env=STRICT)
        secret = re.search(r"whsec_\S+", printed.stdout + printed.stderr)[0]
        with Process([sys.executable, "-c", program],
                     env={"SECRET": secret, "PYTHONPATH": PACKAGES}) as receiver:
            receiver.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
            self.node.cli(*enqueue, env=STRICT)
            self.node.enqueue(enqueue[1], b"")
            self.node.wait_empty(enqueue[1])
            self.assertIn(enqueue[2], receiver.log.read_text())


class Operator(unittest.TestCase):
    def test_loopback_is_refused_until_it_is_listed(self):
        node, receiver = Node(self, push_allow=None, log_format="json").wait_ready(), Receiver(self)
        self.assertNotIn("push", node.threads())
        hosts = (ports.HOST, "localhost", "[::ffff:7f00:1]")
        node.subscribe("q", *map(receiver.url, hosts))
        refusal = (f"not sent: {ports.HOST}:{receiver.port} is a loopback address that the node's "
                   "--push-allow does not list")
        self.assertEqual(node.outcomes("q"), [refusal] * 3)
        self.assertIn("push", node.threads())
        self.assertIn("--push-allow", node.events("push_refused")[0]["message"])
        self.assertNotIn("No answer: No answer", node.cli("failures").stdout +
                         node.cli("peek", "q", "--state=buried").stdout)
        hint = node.cli("queue", "set", "typed", "--push", receiver.url()).stderr
        self.assertIn("--push-allow", hint)

        node.subscribe("down", {"name": "app", "url": receiver.url()}, attempts=1000)
        node.enqueue("down")
        series = 'holdfast_push_subscriber_down_seconds{queue="down",subscriber="app"}'
        node.wait_until(lambda: node.metrics().get(series))
        node.await_metric('holdfast_problems{kind="subscriber_down"}', 1)
        self.assertIn(refusal, node.cli("problems", codes=range(256)).stdout)
        self.assertEqual([each["queue"] for each in node.events("subscriber_down")], ["down"])
        self.assertEqual(receiver.connections, 0)

        node.settings["push_allow"] = f"{ports.HOST}:{receiver.port}"
        node.restart().wait_ready().cli("kick", "q")
        node.wait_empty("q")
        node.wait_empty("down")
        self.assertEqual(len(receiver.pushes), 4)
        other = Receiver(self)
        node.subscribe("other-port", other.url())
        self.assertIn("--push-allow", node.outcomes("other-port")[0])

    def test_check_reads_the_file_of_push_ca(self):
        done = run(http_node.HOLDFAST, "serve", "--check", "--push-ca", "docs/push.md", codes=[2])
        self.assertRegex(done.stderr, "--push-ca: .*docs/push.md")

    def test_stop_cuts_off_a_receiver_that_hangs_and_the_job_does_not_pay(self):
        release = threading.Event()
        self.addCleanup(release.set)
        node = Node(self).wait_ready()
        receiver = Receiver(self, lambda _: release.wait(PATIENCE_S) and OK)
        node.subscribe("q", receiver.url(), attempts=1)
        key = {"dedup_key": "k", "dedup_scope": "DEDUP_SCOPE_WAITING"}
        job = node.enqueue("q", **key)
        receiver.wait_for(1)
        node.cli("pause", "q")
        node.stop()
        release.set()
        node.start().wait_ready()
        node.wait_until(lambda: node.counts("q") == {"ready": 1})
        # The receiver may have begun the work, so the key stays spent.
        self.assertNotEqual(node.enqueue("q", **key), job)
        node.cli("resume", "q")
        node.wait_empty("q")
        self.assertEqual(sum(push.headers["Holdfast-Job-Id"] == job for push in receiver.pushes), 2)


class ThreeNodes(unittest.TestCase):
    def test_stop_repeats_no_push_and_a_kill_only_those_in_flight(self):
        nodes = [Node(self, shards=1, **settings) for settings in member_settings(3)]
        for node in nodes:
            node.wait_ready()
        # A leader that moves for balance could repeat its pushes too.
        wait_until(lambda: nodes[0].cli("cluster", "set", "--balance", "off"), ignore=ProcessFailed)
        release = threading.Event()
        self.addCleanup(release.set)
        # The first responses raise the pace, so that several pushes are then in flight.
        receiver = Receiver(
            self, lambda _: (len(receiver.pushes) <= 6 or release.wait(PATIENCE_S)) and OK)
        nodes[0].subscribe("q", receiver.url(), attempts=9, concurrency=4)

        def hold_pushes():
            """Returns a node with pushes in flight, and another node."""
            release.clear()
            receiver.pushes.clear()
            nodes[0].call("Enqueue", queue="q", jobs=[{}] * 20)
            receiver.wait_for(7)
            leader = wait_until(lambda: next(
                (node for node in nodes if node.metrics()["holdfast_push_requests_in_flight"]), 0))
            return leader, nodes[nodes.index(leader) - 1]

        def count_repeats(survivor):
            survivor.wait_ready().wait_empty("q")
            counts = collections.Counter(push.headers["webhook-id"] for push in receiver.pushes)
            self.assertEqual(len(counts), 20)
            return counts.total() - 20

        for _ in range(STOPS_MAX):
            leader, other = hold_pushes()
            is_prompt, logged = self.stop_and_release(leader, release)
            repeats = count_repeats(other)
            leader.start().wait_ready()
            if is_prompt:
                break
        else:
            self.fail(f"in each of {STOPS_MAX} stops, the receiver needed {PROMPT_S} s to respond")
        self.assertEqual(repeats, 0)
        self.assertNotIn("have not ended in time", logged)

        leader, other = hold_pushes()
        other.call("Enqueue", queue="polled", jobs=[{"buried": True}])
        poll = other.begin_reserve("polled")
        with self.editing(other):
            leader.kill()
            release.set()
            # The others would otherwise wait 10 s before they take its jobs.
            leader.start()
        self.assertLessEqual(count_repeats(other), 4)
        other.enqueue("polled", b"after")
        status, body = http_node.read_response(poll)
        self.assertIn(status, (200, 500, 503))
        job, = (json.loads(body) if status == 200 else
                other.call("Reserve", queues=["polled"], wait="100s"))["jobs"]
        self.assertEqual((job["body"], job["attempts"]), (encoded(b"after"), 1))

    def stop_and_release(self, node, release):
        """Returns whether the responses were released in time, and the node's log of the stop."""
        earlier, begin = len(node.log.read_text()), time.monotonic()
        node.signal(signal.SIGTERM)
        wait_until(lambda: "stopping" in node.log.read_text()[earlier:])
        release.set()
        is_prompt = time.monotonic() - begin < PROMPT_S
        self.assertEqual(node.wait(), 0)
        return is_prompt, node.log.read_text()[earlier:]

    @contextlib.contextmanager
    def editing(self, node):
        """Changes push settings before, during and after the block. Each change is whole, and its
        answer tells the truth."""
        answers, ends = [], threading.Event()

        def edit():
            while not ends.is_set() and len(answers) < EDITS_MAX:
                number = len(answers) + 1
                settings = {"subscribers": [{"queue": f"q{number}"}], "ack_time": f"{number}s"}
                body = json.dumps({"queue": "edited", "settings": settings}).encode()
                status = node.request("POST", "/v1/Push/UpdatePush?accept=subscriber_removed", body,
                                      http_node.JSON)[0]
                stored = wait_until(lambda: node.push("GetPush", queue="edited"),
                                    ignore=AssertionError)["settings"]
                now = int(stored["subscribers"][0]["queue"][1:])
                self.assertEqual(stored["ack_time"], f"{now}s")
                self.assertIn((status, now == number),
                              [(200, True), (503, False), (500, True), (500, False)])
                answers.append(status)

        secret = node.subscribe("edited", {"queue": "q0"}, ack_time="1s")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            editor = pool.submit(edit)
            try:
                wait_until(lambda: editor.done() or 200 in answers)
                yield
                count = len(answers)
                wait_until(lambda: editor.done() or 200 in answers[count + 1:])
            finally:
                ends.set()
            editor.result()
        shown = node.push("GetPush", queue="edited", show_secrets=True)["settings"]
        self.assertEqual(shown["secrets"][0]["secret"], secret)


if __name__ == "__main__":
    unittest.main()
