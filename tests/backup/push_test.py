"""Push queues in backups. The receiver is a thread of this test."""

import http.server
import json
import pathlib
import re
import threading
import unittest
from typing import Any

from tests.api.features.feature_node import FeatureNode
from tests.api.http.http_node import HOLDFAST
from tests.harness.cluster import member_settings
from tests.harness.ports import reserve_address
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until


class Receiver(http.server.ThreadingHTTPServer):
    """Answers as STATUSES says, or else 200, and keeps each request's path and headers."""

    STATUSES = {"/later": 202, "/broken": 500}

    class Handler(http.server.BaseHTTPRequestHandler):
        server: "Receiver"

        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            self.server.requests.append((self.path, self.headers))
            self.send_response(self.server.STATUSES.get(self.path, 200))
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_: Any) -> None:
            pass

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.requests: list[tuple[str, Any]] = []
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def paths(self) -> list[str]:
        return sorted(path for path, _ in self.requests)


class PushBackups(unittest.TestCase):
    def start(self, **settings: Any) -> FeatureNode:
        return FeatureNode(self, push_allow="only,127.0.0.1", **settings).wait_ready()

    def restore(self, name: str, backup: Any, *flags: str) -> tuple[FeatureNode, str]:
        done = run(HOLDFAST, "backup", "restore", backup, "--data-dir", self.folder / name, *flags)
        return self.start(data_dir=self.folder / name, shards=None), done.stderr

    @staticmethod
    def states(node: FeatureNode, job: int) -> list[str]:
        return [each["state"] for each in node.answer(f"push status {job}")["statuses"]]

    @staticmethod
    def settings(node: FeatureNode) -> Any:
        shown = node.answer("push show q --secrets")["push"]
        # A restore by queue repeats the rotation, which moves its end by the time that it takes.
        return shown | {"secrets": [(each["secret"], len(each)) for each in shown["secrets"]]}

    def setUp(self) -> None:
        """Backs up a job that /now has finished, and that /later has accepted."""
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.receiver = self.enterContext(Receiver())
        self.addCleanup(self.receiver.shutdown)
        url, node = self.receiver.url, self.start()
        node.text(f"queue set q --push {url}/now --push {url}/later --push-header Key:value "
                  "--push-ack-later --push-ack-time 1h --keep-finished 1h --max-jobs 9")
        node.text("push rotate q")
        node.text("queue set fan --push queue:copies")
        self.job = node.answer("enqueue q body")[0]["id"]
        wait_until(lambda: self.states(node, self.job) == ["done", "accepted"])
        self.backup = self.folder / "backup"
        self.digest = node.answer(f"backup create {self.backup}")["digest"]
        self.source, self.saved = node, self.settings(node)

        headers = dict(self.receiver.requests)["/later"]
        self.webhook_id = headers["webhook-id"]
        node.cli("push", "ack", headers["Holdfast-Ack"], "--subscriber",
                 headers["Holdfast-Subscriber"])
        self.assertEqual(self.states(node, self.job), ["done", "done"])
        self.receiver.requests.clear()

    def test_a_whole_restore_keeps_statuses_and_pushes_only_when_told(self) -> None:
        self.source.text(f"backup verify {self.backup}")
        self.assertIn("q (pushes)", self.source.text(f"backup show {self.backup} --queues"))
        node, warning = self.restore("paused", self.backup)
        self.assertIn("by surprise: q. To let one push: holdfast resume q", warning)
        self.assertIn("restored from a backup", node.answer("queue get q")["pause_reason"])
        self.assertEqual(self.settings(node), self.saved)
        self.assertEqual(self.states(node, self.job), ["done", "accepted"])
        self.assertEqual(node.answer(f"backup create {self.folder}/second")["digest"], self.digest)
        node.restart().wait_ready()
        node.text("enqueue q second")
        node.text("enqueue fan body")
        wait_until(lambda: node.reserve("copies"))
        self.assertEqual(self.receiver.requests, [])

        # With the waiting subscriber gone, the restored job ends without another request.
        node.text(f"queue set q --push {self.receiver.url}/now --accept subscriber_removed")
        node.text("resume q")
        wait_until(lambda: node.answer("queue get q")["counts"]["finished"] == 2)
        self.assertEqual(self.receiver.paths(), ["/now"])

        node, warning = self.restore("resumed", self.backup, "--resume-pushing")
        self.assertEqual((node.answer("queue get q")["paused"], warning), (False, ""))

    def test_restores_and_a_recovery_keep_the_webhook_id_of_old_jobs_only(self) -> None:
        """Each gave the job a new id, so receivers did its work again."""
        def push_ids(node: FeatureNode, *bodies: str) -> list[str]:
            """Replaces the subscribers, and returns what the new one gets, in the jobs' order."""
            self.receiver.requests.clear()
            node.text(f"queue set q --push {self.receiver.url}/new --yes "
                      "--accept subscriber_removed")
            for body in bodies:
                node.text(f"enqueue q {body}")
            node.text("resume q")
            wait_until(lambda: len(self.receiver.requests) == 1 + len(bodies))
            return sorted((each["webhook-id"] for _, each in self.receiver.requests),
                          key=lambda text: int(text.rpartition("_")[2]))

        first, _ = self.restore("first", self.backup)
        first.text(f"backup create {self.folder}/second")
        first.stop()
        run(HOLDFAST, "cluster", "recover", "--unsafe", "--data-dir", first.data)
        second, _ = self.restore("restored-twice", self.folder / "second")
        self.source.text("queue delete q")
        self.source.text(f"backup restore {self.folder}/second --queue q")
        for node in first.start().wait_ready(), second, self.source:
            old, new = push_ids(node, "new")
            self.assertEqual(old, self.webhook_id)
            self.assertEqual(new.split("_")[1] == old.split("_")[1], node is self.source)

    def test_a_restore_by_queue_brings_the_settings_and_skips_earlier_recipients(self) -> None:
        command = ("backup", "restore", self.backup, "--queue", "q")
        node = self.start()
        warnings = node.cli(*command).stderr
        self.assertIn("by surprise: q.", warnings)
        self.assertNotIn("lose their push statuses", warnings)
        queue = node.answer("queue get q")
        self.assertEqual((queue["paused"], queue["max_jobs"], self.settings(node)),
                         (True, 9, self.saved))
        job = node.answer("jobs list q")[0]["id"]
        node.text("resume q")
        wait_until(lambda: self.states(node, job) == ["done", "accepted"])
        self.assertEqual(self.receiver.paths(), ["/later"])
        node.cli(*command)
        self.assertFalse(node.answer("queue get q")["paused"])

        self.source.text("push off q")
        self.assertIn("do not get their push settings back", self.source.cli(*command).stderr)
        self.assertFalse(self.source.answer("push show q")["pushes"])
        self.source.text("queue delete q")
        self.source.cli(*command, "--resume-pushing")
        wait_until(lambda: self.receiver.paths() == ["/later", "/later"])

    def test_a_restored_dead_letter_returns_only_to_the_subscriber_that_lacks_it(self) -> None:
        """One letter has arrived, and the other is in transit, because its target is full."""
        node, url = self.source, self.receiver.url
        node.text("queue set dead --max-jobs 1")
        node.text(f"queue set hooks --push {url}/now --push {url}/broken --max-attempts 1 "
                  "--dead-letter-queue dead")
        for body in "arrived", "waits":
            node.text(f"enqueue hooks {body}")
        wait_until(lambda: "dead is full" in (why := node.text("why hooks")) and "is empty" in why)
        node.text(f"backup create {self.folder}/letters")
        new = self.start()
        new.text("queue set dead --max-jobs 9")
        new.text(f"backup restore {self.folder}/letters --queue hooks,dead --resume-pushing")
        self.receiver.requests.clear()
        new.text("queue set hooks --max-attempts 2 --backoff-min 1h --backoff-max 1h")
        new.text("jobs move --queue dead --state ready --to hooks")
        wait_until(lambda: new.answer("queue get hooks")["counts"]["delayed"] == 2)
        self.assertEqual(self.receiver.paths(), ["/broken", "/broken"])

    def test_a_drill_leaves_pushed_jobs_alone_and_nothing_else_is_one(self) -> None:
        voter = self.start(**member_settings(1)[0])
        address = reserve_address()
        voter.text(f"cluster add 2 {address} --standby")
        standby = self.start(node_id=2, listen=address, join=voter.address, shards=None)
        voter.text(f"queue set hooks --push {self.receiver.url}/now")
        voter.text("pause hooks")
        job = voter.answer("enqueue hooks event")[0]["id"]
        wait_until(lambda: '"ready": 1' in standby.cli(
            "queue", "get", "hooks", "--stale", "--format", "json", codes=range(11)).stdout)
        standby.stop()
        voter.stop()
        copy = self.folder / "copy"
        run("cp", "-a", voter.data, copy)
        voter.start().wait_ready()
        run(HOLDFAST, "cluster", "recover", "--unsafe", "--data-dir", copy)
        voter.stop()

        drill = self.start(data_dir=copy, shards=None)
        drill.text("resume hooks")
        self.assertIn("runs as a drill", drill.text("why hooks"))
        self.assertIn(f"delete {copy}/drill", drill.text("cluster status"))
        self.assertIn("would push", drill.text(f"cluster add 3 {address}", code=1))
        self.assertEqual([(each["id"], each["attempts"])
                          for each in drill.answer("jobs list hooks")], [(job, 0)])
        self.assertEqual(self.receiver.requests, [])
        (copy / "drill").unlink()
        drill.restart().wait_ready()
        wait_until(lambda: self.receiver.paths() == ["/now"])
        drill.stop()

        recover = HOLDFAST, "cluster", "recover", "--unsafe", "--data-dir", standby.data
        self.assertIn("recovered as a drill", run(*recover).stderr)
        run(*recover, "--force")
        live = self.start(data_dir=standby.data, node_id=2, shards=None)
        self.assertNotIn("drill", live.text("cluster status").replace(str(self.folder), ""))
        live.text("resume hooks")
        wait_until(lambda: self.receiver.paths() == ["/now", "/now"])

    def test_a_restore_by_queue_brings_every_option_and_the_secrets_of_subscribers(self) -> None:
        def settings() -> Any:
            text = self.source.text("--format json push show q --secrets")
            return json.loads(re.sub(r'"expire_time": "[^"]*"', '"expire_time": 0', text))["push"]

        self.source.text("queue set q --push-ironmq shop hooks --push-error-queue errors "
                         "--push-send-attributes --push-no-retry-statuses 410 --push-pace fixed "
                         "--push-secret-per-subscriber")
        self.source.cli("push", "rotate", "q", "--subscriber", settings()["subscribers"][0]["name"])
        saved = settings()
        self.source.text(f"backup create {self.folder}/second")
        self.source.text("queue delete q")
        done = self.source.cli("backup", "restore", self.folder / "second", "--queue", "q")
        self.assertNotIn("IronMQ", done.stderr)
        self.assertEqual(settings(), saved | {"secrets": saved["secrets"][:1]})


if __name__ == "__main__":
    unittest.main()
