"""The base of the tests of `holdfast apply`: a node, and a file to apply to it."""

import json
import subprocess
import unittest
from typing import Any

import yaml

from tests.api.http.http_node import Node


def sqs(node: Node, action: str, **fields: Any) -> Any:
    """Sends an action to the node's SQS port. It must succeed."""
    status, text = node.request("POST", "/", json.dumps(fields), {
        "Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}",
        "Authorization": "AWS4-HMAC-SHA256 Credential=x/20300101/r/sqs/aws4_request, "
                         f"SignedHeaders=host, Signature={'0' * 64}"}, port="sqs")
    assert status == 200, text
    return json.loads(text)


class ApplyCase(unittest.TestCase):
    def start(self, **settings: Any) -> None:
        self.node = Node(self, **settings)
        self.cli, self.ask = self.node.cli, self.node.ask
        self.cli("health", "--wait", "120s")
        self.file = self.node.folder / "holdfast.yaml"

    def apply(self, content: Any, *flags: str, code: int = 0,
              **env: str) -> subprocess.CompletedProcess[str]:
        """`content` is the file's text or bytes, or a dict with its queues."""
        if isinstance(content, dict):
            content = yaml.safe_dump({"queues": content}, sort_keys=False)
        self.file.write_bytes(content.encode() if isinstance(content, str) else content)
        return self.cli("apply", "-f", self.file, *flags, codes=[code], env=env)

    def assert_matches(self, content: Any, **env: str) -> None:
        self.assertEqual(self.apply(content, "--prune", "--all", **env).stdout, "no changes\n")

    def exported(self, *flags: str) -> Any:
        return yaml.safe_load(self.cli("export", *flags).stdout)["queues"]

    def token(self, name: str, allow: str) -> str:
        if "HOLDFAST_TOKEN" not in self.node.client_env:
            admin = self.cli("token", "create", "admin", "--data-dir", self.node.data)
            self.node.client_env["HOLDFAST_TOKEN"] = admin.stdout.strip()
        return str(self.cli("token", "create", name, "--allow", allow).stdout.strip())

    def schedules(self) -> list[str]:
        return [f"{each['queue']}:{each['name']}" for each in self.ask("schedule", "list")]
