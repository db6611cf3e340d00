"""`holdfast support-bundle` has every part of every node, and no data or secret of users."""

import base64
import json
import pathlib
import secrets
import socket
import stat
import tempfile
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, Node
from tests.api.push.receiver import Receiver
from tests.api.support.bundle import CLUSTER_FILES, files_of, take, unpack
from tests.harness import overlap
from tests.harness.cluster import Cluster
from tests.harness.ports import ANY_PORT, reserve_address, split_address
from tests.harness.process import run
from tests.harness.wait import PATIENCE_S, wait_until

# Each mark begins with it. Its length is a multiple of 3, so base64 keeps it recognizable.
MARK = "zqmarkzqmark"


def spellings(secret: bytes) -> list[str]:
    """The text in lowercase: as it is, in hexadecimal, and in base64 at each alignment."""
    shifted = [base64.b64encode(bytes(shift) + secret)[4:-4].decode() for shift in range(3)]
    return [text.lower() for text in (secret.decode(), secret.hex(), *shifted)]


class MarkedCluster(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.receiver = Receiver(self, lambda _: (
            503, {"Retry-After": "0", "X-Why": f"{MARK}-header"}, f"{MARK}-response".encode()))
        self.secrets = [MARK, secrets.token_hex(32)]
        admin = f"{MARK}-{secrets.token_hex(16)}"
        (self.folder / "tokens").mkdir()
        (self.folder / "tokens/admin.token").write_text(admin)
        (self.folder / "bearer").write_text(f"{MARK}-bearer")
        (self.folder / "sqs.key").write_text(self.secrets[1])
        keys = f"http://{reserve_address()}/{MARK}-path?key={MARK}-query"
        self.nodes = Cluster(
            HOLDFAST, 3, tls=True, shards=2, replicas=3, log_level="debug", auth="required",
            tokens_dir=self.folder / "tokens", push_allow="localhost", listen_beanstalk=ANY_PORT,
            beanstalk_tls_mode="off", listen_sqs=ANY_PORT, sqs_key_file=self.folder / "sqs.key",
            jwt_keys_token_file=self.folder / "bearer",
            env={"HOLDFAST_JWT_KEYS": keys, "HOLDFAST_JWT_ISSUER": f"{MARK}-issuer",
                 "DATABASE_PASSWORD": f"{MARK}-environment"})
        self.addCleanup(self.nodes.close)
        for node in self.nodes:
            node.client_env["HOLDFAST_TOKEN"] = admin
        self.nodes.wait_ready()
        for key in (self.nodes.folder / "tls").glob("*.key"):
            self.secrets.append(key.read_text().splitlines()[2])

    def mark_jobs(self, node: Any) -> None:
        def lease() -> str:
            job = node.ask("reserve", "mail")
            return str((job[0] if isinstance(job, list) else job)["lease"])

        node.cli("queue", "set", "mail", "--keep-finished=1h", f"--label=owner={MARK}-label")
        for number in range(3):
            node.cli("enqueue", "mail", f"{MARK}-body", f"--attribute={MARK}-name={MARK}-value",
                     f"--group={MARK}-group", f"--dedup-key={MARK}-key{number}",
                     f"--request-id={MARK}-request{number}", f"--batch={MARK}-batch",
                     f"--trace-header={MARK}-trace")
        node.cli("complete", lease(), f"--result={MARK}-result")
        node.cli("complete", lease(), "--bury", f"--error={MARK}-error", f"--worker={MARK}-worker",
                 f"--error-type={MARK}-type", f"--error-stack={MARK}-stack")
        node.cli("schedule", "set", f"{MARK}-schedule", f"{MARK}-tick", "--queue=mail",
                 "--every=1h")
        node.cli("pause", "mail", f"--reason={MARK}-reason")

    def mark_pushes(self, node: Any) -> None:
        signing = "whsec_" + base64.b64encode(f"{MARK}-signing-secret-1234".encode()).decode()
        url = self.receiver.url().replace("//", f"//{MARK}-user:{MARK}-password@")
        node.cli("queue", "set", "hooks", f"--push={url}/{MARK}-path?token={MARK}-query",
                 f"--push-header=X-Key: {MARK}-header", "--push-secret-file=-", stdin=signing)
        node.cli("enqueue", "hooks", f"{MARK}-pushed")
        self.receiver.wait_for(1)

    def mark_log(self, node: Any) -> None:
        """Mistakes of clients, which the log reports."""
        node.cli("queue", "list", env={"HOLDFAST_TOKEN": f"{MARK}-wrong"}, codes=[1])
        node.cli("pause", "mail", f"--reason={MARK}-reason")
        address = split_address(node.ports()["beanstalk"])
        with socket.create_connection(address, PATIENCE_S) as connection:
            connection.sendall(f"{MARK}-command\r\n".encode())
            connection.recv(100)
        node.wait_until(lambda: f"{MARK}-reason" in node.log.read_text())

    def test_bundle_has_every_part_of_every_node_and_no_mark(self) -> None:
        first = self.nodes[0]
        self.secrets.append(first.cli("token", "create", "app", "--allow=work:*").stdout.strip())
        self.mark_jobs(first)
        self.mark_pushes(first)
        for node in self.nodes:
            self.mark_log(node)
        # The marks are really in the texts from which the bundle is made.
        wait_until(lambda: f"{MARK}-reason" in first.cli("problems").stdout)
        wait_until(lambda: f"{MARK}-path" in first.cli("cluster", "status", codes=range(9)).stdout)

        bundle = take(first)
        self.assertEqual(set(bundle.files), CLUSTER_FILES | files_of(1, 2, 3), bundle.stderr)
        self.assertIn("Nothing is missing", bundle.files["summary.txt"])
        forbidden = [text for secret in self.secrets for text in spellings(secret.encode())]
        for path, text in [*bundle.files.items(), ("stderr", bundle.stderr)]:
            found = [line for line in text.lower().splitlines()
                     if any(word in line for word in forbidden)]
            self.assertEqual(found, [], path)
        for number in (1, 2, 3):
            self.check_parts(number, bundle.files)

    def check_parts(self, number: int, files: dict[str, str]) -> None:
        def part(name: str) -> str:
            return files[f"node-{number}/{name}"]

        version = json.loads(part("node.json"))["version"]
        self.assertIn(f"node {number}: version {version}\n", files["summary.txt"])
        for line in (f"node-id = {number}", "log-level = debug", "jwt-keys = (withheld)"):
            self.assertIn(line, part("settings.txt").splitlines())
        self.assertEqual(json.loads(part("status.json"))["node_id"], str(number))
        self.assertIn("--jwt-keys (URL)", part("status.json"))
        self.assertEqual(len(json.loads(part("placement.json"))["shards"]), 2)
        self.assertIn('"kind": "queue_paused"', part("problems.json"))
        self.assertIn(f'node_id="{number}"', part("metrics.txt"))
        self.assertIn('queue="mail"', part("metrics.txt"))
        self.assertRegex(part("log.txt"), f"info holdfast .* node {number}, 2 shards")
        self.assertIn('action="/holdfast.v1.Holdfast/PauseQueue"', part("log.txt"))
        self.assertIn("debug (withheld)", part("log.txt"))


class Trouble(unittest.TestCase):
    def test_bundle_names_what_is_missing_without_a_quorum(self) -> None:
        nodes = self.enterContext(Cluster(HOLDFAST, 3, shards=2, replicas=3))
        last = nodes[2]
        admin = last.cli("token", "create", "root", "--allow=admin", "--data-dir", last.data)
        last.client_env["HOLDFAST_TOKEN"] = admin.stdout.strip()
        monitor = wait_until(lambda: last.cli("token", "create", "m", "--allow=monitor").stdout,
                             ignore=AssertionError)
        nodes[0].kill()
        nodes[1].kill()
        last.wait_until(lambda: "quorum_lost" in last.log.read_text())

        bundle = take(last, "--endpoint", nodes.endpoints)
        self.assertEqual(set(bundle.files), CLUSTER_FILES | files_of(3), bundle.stderr)
        self.assertIn("event=quorum_lost", bundle.files["node-3/log.txt"])
        for text in (bundle.stderr, bundle.files["summary.txt"]):
            self.assertIn("node 1: it cannot be reached", text)
            self.assertIn("node 2: it cannot be reached", text)

        last.client_env["HOLDFAST_TOKEN"] = monitor.strip()
        bundle = take(last)
        self.assertEqual(set(bundle.files), CLUSTER_FILES)
        self.assertRegex(bundle.stderr, "missing: node 3: .*admin")

    def test_file_is_private_and_never_replaced(self) -> None:
        node = Node(self).wait_ready()
        path = node.folder / "bundle.tar.gz"
        self.assertEqual(node.ask("support-bundle", "-o", path),
                         {"file": str(path), "node_ids": [1], "missing": []})
        self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o600)
        self.assertIn("/node-1/log.txt\n", run("tar", "-tzf", path).stdout)
        self.assertIn("--output -", node.cli("support-bundle", "-o", path, codes=[2]).stderr)
        self.assertEqual(set(unpack(path.read_bytes())), CLUSTER_FILES | files_of(1))

        path.unlink()
        node.stop()
        self.assertIn("no answer", node.cli("support-bundle", "-o", path, codes=[4]).stderr)
        self.assertFalse(path.exists())


if __name__ == "__main__":
    overlap.main()
