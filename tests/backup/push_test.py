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
from tests.harness.process import run, temporary_folder
from tests.harness.wait import wait_until

OLD_BACKUP = "server/services/backup/testdata/corpus/format1.hfb"


class Receiver(http.server.ThreadingHTTPServer):
    """Answers 202 at /later and 200 elsewhere, and keeps each request's path and headers."""

    class Handler(http.server.BaseHTTPRequestHandler):
        server: "Receiver"

        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            self.server.requests.append((self.path, self.headers))
            self.send_response(202 if self.path == "/later" else 200)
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

    def test_a_restore_by_queue_brings_the_settings_but_no_statuses(self) -> None:
        command = ("backup", "restore", self.backup, "--queue", "q")
        node, _ = self.restore("old", OLD_BACKUP)
        self.assertIn("level 6", node.cli(*command, codes=[1]).stderr)
        self.assertIn("QUEUE_NOT_FOUND", node.text("queue get q", code=1))

        node.text("cluster upgrade")
        warnings = node.cli(*command).stderr
        self.assertRegex(warnings, r"by surprise: q\. (.|\n)*lose their push statuses")
        queue = node.answer("queue get q")
        self.assertEqual((queue["paused"], queue["max_jobs"], self.settings(node)),
                         (True, 9, self.saved))
        node.text("resume q")
        wait_until(lambda: self.receiver.paths() == ["/later", "/now"])
        node.cli(*command)
        self.assertFalse(node.answer("queue get q")["paused"])

        self.source.text("push off q")
        self.assertIn("do not get their push settings back", self.source.cli(*command).stderr)
        self.assertFalse(self.source.answer("push show q")["pushes"])
        self.source.text("queue delete q")
        self.source.cli(*command, "--resume-pushing")
        wait_until(lambda: self.receiver.paths() == ["/later", "/later", "/now", "/now"])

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
