"""The cluster reports file tokens that differ, and files that would stop a node's next start."""

import contextlib
import json
import os
import pathlib
import sys
import unittest
from collections.abc import Iterator
from typing import Any

from tests.harness.cluster import member_settings
from tests.harness.node import Node, create_certificates
from tests.harness.process import temporary_folder

HOLDFAST = str(pathlib.Path(sys.argv.pop(1)).absolute())
SECRET, PASSWORD = "5e" * 32, "hunter2"
# A loaded machine can be too slow for a check of its files. The next check is a new one.
TOO_SLOW = "may hang"


@contextlib.contextmanager
def replaced(path: pathlib.Path, text: str | None) -> Iterator[None]:
    """With None, the file is missing meanwhile."""
    kept = path.rename(path.with_name(".kept"))
    try:
        if text is not None:
            path.write_text(text)
        yield
    finally:
        kept.replace(path)


class NodeFiles(unittest.TestCase):
    """Three secured nodes, each with its own settings, tokens and certificates."""

    nodes: list[Node]
    folder: pathlib.Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(temporary_folder()))
        certs = create_certificates(HOLDFAST, cls.folder / "certs", 3)
        cls.nodes = []
        for settings in member_settings(3):
            own = cls.folder / str(settings["node_id"])
            (own / "tokens").mkdir(parents=True)
            (own / "tokens/admin.token").write_text(SECRET)
            (own / "logs").mkdir()
            (own / "sqs.key").write_text(bytes(range(32)).hex())
            (own / "conf").write_text(f"tokens-dir = {own}/tokens\nsqs-key-file = {own}/sqs.key\n"
                                      f"audit-log = {own}/logs/audit\n")
            cls.nodes.append(Node(HOLDFAST, shards=1, auth="required", tls_dir=certs,
                                  config=own / "conf", **settings))
            cls.addClassCleanup(cls.nodes[-1].close)
        for node in cls.nodes:
            node.wait_ready()

    def ask(self, *arguments: object) -> Any:
        return self.nodes[0].ask(*arguments, env={"HOLDFAST_TOKEN": SECRET}, codes=[0, 1, 6])

    def wait_for_problem(self, kind: str, is_there: bool = True) -> None:
        self.nodes[0].wait_until(
            lambda: any(each["kind"] == kind for each in self.ask("problems")) == is_there, kind,
            pause_s=0.5)

    def obstacle(self, node: int) -> str:
        """The first verdict of can-stop that is about a node's files."""
        def verdict() -> list[str]:
            why = self.ask("cluster", "can-stop", node)["stop_obstacle"]
            is_clear = TOO_SLOW not in why and (not why or why.startswith("it would not start"))
            return [why] if is_clear else []
        return str(self.nodes[0].wait_until(verdict, "a verdict")[0])

    def test_token_that_differs_on_one_node_fails_the_check(self) -> None:
        def security() -> Any:
            return self.ask("cluster", "check")["security"]

        self.nodes[0].wait_until(lambda: security()["ok"])
        with replaced(self.folder / "3/tokens/admin.token", "7a" * 32):
            self.nodes[0].wait_until(lambda: "different tokens" in security()["text"])
            self.assertFalse(security()["ok"])
            status = json.dumps(self.ask("cluster", "status"))
            self.assertIn("file:admin has one version on nodes 1 and 2, another on node 3", status)
            self.assertNotIn("fingerprint", status)
            self.wait_for_problem("tokens_differ")
        self.nodes[0].wait_until(lambda: security()["ok"])

    def test_can_stop_notices_each_unusable_file_at_once(self) -> None:
        own, data = self.folder / "2", self.nodes[1].data
        for path, text, cause in (
                (own / "conf", None, "No such file"),
                (own / "conf", f"\nmax-connections = {PASSWORD}\n", "conf', line 2 are not valid"),
                (own / "conf", "push-ca = /missing.pem\n", "--push-ca"),
                (own / "tokens/admin.token", "short", "admin.token"),
                (own / "sqs.key", None, "sqs.key"),
                (own / "logs", None, "audit log"),
                (self.folder / "certs/node-2.key", "x", "node-2.key"),
                (self.folder / "certs/node-2.pem", None, "node-2.pem"),
                (data / "identity.json", "{}", "identity.json is damaged"),
                (data / "identity.json", None, "identity.json")):
            with self.subTest(cause), replaced(path, text):
                why = self.obstacle(2)
                self.assertIn(cause, why)
                self.assertNotIn(PASSWORD, why)
        with replaced(own / "conf", f"audit-log = {own}/logs/next\n"):
            self.assertEqual(self.obstacle(2), "")
        self.assertFalse((own / "logs/next").exists())

    def test_check_notices_an_unusable_file_of_the_node_that_it_asks(self) -> None:
        with replaced(self.folder / "1/conf", "no-such-setting = 1\n"):
            self.assertIn("line 1", self.obstacle(1))
            self.assertEqual(self.obstacle(3), "")
            verdict = self.ask("cluster", "check")["restart"]
            self.assertFalse(verdict["ok"])
            self.assertRegex(verdict["text"], "^node 1: ")
            self.wait_for_problem("start_blocked")
            self.nodes[0].wait_until(lambda: "no-such-setting" in self.nodes[0].log.read_text())
        self.wait_for_problem("start_blocked", is_there=False)

    def test_hung_file_blocks_no_other_work(self) -> None:
        conf = self.folder / "3/conf"
        with replaced(conf, None):
            os.mkfifo(conf)
            # The node's read waits for as long as this end is open.
            with open(conf, "r+b", buffering=0):
                self.nodes[0].wait_until(
                    lambda: TOO_SLOW in self.ask("cluster", "can-stop", 3)["stop_obstacle"])
                self.nodes[2].cli("enqueue", "mail", "x", env={"HOLDFAST_TOKEN": SECRET})
                self.nodes[0].wait_until(lambda: self.ask("cluster", "check")["redundancy"]["ok"])
                conf.unlink()
        self.assertEqual(self.obstacle(3), "")


if __name__ == "__main__":
    unittest.main()
