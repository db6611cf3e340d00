"""A node is open only on request, and no upgrade stops a node or locks out a client."""

import pathlib
import socket
import sys
import tarfile
import unittest
from typing import Any

from tests.harness import overlap, ports
from tests.harness.cluster import member_settings
from tests.harness.node import Node, create_certificates
from tests.harness.process import temporary_folder

HOLDFAST = str(pathlib.Path(sys.argv.pop(1)).absolute())
SECRET = "5e" * 32
ADMIN = {"HOLDFAST_TOKEN": SECRET}
ANY_CODE = range(256)
# The test holds this port on loopback, so a node that passes the check fails when it listens.
HELD = socket.create_server((ports.HOST, 0))
PUBLIC = f"0.0.0.0:{HELD.getsockname()[1]}"
REFUSAL = f"anyone who can reach {PUBLIC} .*--auth required.*--auth optional"


def restart(node: Node, **settings: object) -> Node:
    node.settings |= settings
    return node.restart()


def level_of(node: Node) -> int:
    return int(node.ask("cluster", "status", env=ADMIN, codes=ANY_CODE)["feature_level"])


class Defaults(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.tokens = self.folder / "tokens"
        self.tokens.mkdir(0o700)
        (self.tokens / "admin.token").touch(0o600)
        (self.tokens / "admin.token").write_text(SECRET)

    def start(self, **settings: Any) -> Node:
        node = Node(HOLDFAST, **settings)
        self.addCleanup(node.close)
        return node

    def level_9_data(self) -> pathlib.Path:
        with tarfile.open("tests/data/level9/killed.tar.xz") as archive:
            archive.extractall(self.folder / "old")
        return next((self.folder / "old").rglob("identity.json")).parent

    def assert_closed(self, node: Node) -> None:
        node.wait_ready().cli("queue", "list", env=ADMIN)
        self.assertIn("requires a token", node.cli("queue", "list", codes=range(1, 256)).stderr)

    def assert_fails(self, node: Node, why: str) -> None:
        self.assertEqual(node.wait(), 1)
        self.assertRegex(node.log.read_text().splitlines()[-1], why)

    def test_token_files_require_tokens_but_the_data_does_not_remember_it(self) -> None:
        node = self.start(shards=1, tokens_dir=self.tokens, listen_http="127.0.0.1:0")
        self.assert_closed(node)
        self.assertEqual(node.request("GET", "/v1/Holdfast/ListQueues")[0], 401)
        self.assert_closed(node.restart())
        restart(node, auth="optional").wait_ready().cli("queue", "list")
        restart(node, auth=None, tokens_dir=None).wait_ready().cli("queue", "list")
        self.assertFalse((node.data / "security.json").exists())

    def test_first_token_is_guarded_on_a_node_that_is_open_only_by_default(self) -> None:
        def create(node: Node, code: int, allow: str = "admin") -> str:
            return node.cli("token", "create", "root", "--allow", allow, "--data-dir", node.data,
                            env={"HOLDFAST_ACCEPT": ""}, codes=[code]).stderr

        node = self.start(shards=1).wait_ready()
        for allow in "admin", "work:mail":
            self.assertRegex(create(node, 1, allow), r"--auth required.*\[token_protects_nothing")
        self.assertNotIn("root", node.cli("token", "list").stdout)
        create(restart(node, auth="required").wait_ready(), 0)
        create(self.start(shards=1, auth="optional").wait_ready(), 0)
        create(self.start(data_dir=self.level_9_data()).wait_ready(), 0)

    def test_issuer_requires_tokens(self) -> None:
        (self.folder / "jwks").write_text('{"keys": []}')
        node = self.start(shards=1, jwt_issuer="idp", jwt_keys=self.folder / "jwks").wait_ready()
        self.assertIn("requires a token", node.cli("queue", "list", codes=range(1, 256)).stderr)

    def test_new_node_with_any_public_port_stops_before_it_creates_data(self) -> None:
        for port in "listen", "listen_http", "listen_beanstalk", "listen_sqs":
            with self.subTest(port):
                node = self.start(**{port: PUBLIC})
                self.assert_fails(node, REFUSAL)
                self.assertFalse(node.data.exists())
        self.assert_fails(self.start(initial_cluster=f"1={PUBLIC}", listen=None), REFUSAL)

    def test_public_port_needs_a_choice_at_every_start(self) -> None:
        node = self.start(shards=1).wait_ready()
        self.assert_fails(restart(node, listen_http=PUBLIC), REFUSAL)
        for choice in {"auth": "optional"}, {"tokens_dir": self.tokens}, {"auth": "required"}, {}:
            # The last start inherits the need for tokens.
            self.assert_fails(self.start(data_dir=node.data, listen_http=PUBLIC, **choice),
                              f"cannot listen on {PUBLIC}")

    def test_node_behind_a_proxy_needs_a_choice_from_level_10(self) -> None:
        http: dict[str, Any] = {"listen_http": "127.0.0.1:0", "http_hosts": "queues.example.com"}
        sqs: dict[str, Any] = {"listen_sqs": "127.0.0.1:0", "sqs_public_url": "https://sqs.example"}
        self.assert_fails(self.start(**http), "the proxy that --http-hosts .*--auth optional")
        self.assert_fails(self.start(**sqs), "the proxy that --sqs-public-url .*--auth optional")
        old = self.start(data_dir=self.level_9_data(), **http).wait_ready()
        self.assertEqual(old.request("GET", "/v1/Holdfast/ListQueues")[0], 200)
        self.assertRegex(old.cli("cluster", "status", codes=ANY_CODE).stdout,
                         "from feature level 10, .*does not start.*--http-hosts")
        self.assertIn("needs the setting auth", old.cli("cluster", "upgrade", codes=[1]).stderr)

    def test_cluster_with_token_files_needs_tls_or_a_choice(self) -> None:
        members = member_settings(2)
        node = self.start(**members[0], tokens_dir=self.tokens)
        self.assert_fails(node, "--tokens-dir .*need TLS.*--auth optional")
        self.assertFalse(node.data.exists())
        certs = create_certificates(HOLDFAST, self.folder / "certs", 2)
        nodes = [self.start(**each, shards=1, tokens_dir=self.tokens, tls_dir=certs)
                 for each in members]
        for node in nodes:
            self.assert_closed(node)
        for node in nodes:
            self.assertNotIn("tokens", (node.data / "security.json").read_text())

    def test_node_that_joins_a_secured_cluster_needs_no_choice(self) -> None:
        certs = create_certificates(HOLDFAST, self.folder / "certs", 2)
        first = self.start(shards=1, auth="required", tokens_dir=self.tokens, tls_dir=certs)
        address = ports.reserve_address()
        first.wait_ready().cli("cluster", "add", 2, address, "--learner", env=ADMIN)
        self.assert_fails(self.start(node_id=2, listen=address, join=first.address, tls_dir=certs,
                                     listen_http=PUBLIC), f"cannot listen on {PUBLIC}")

    def test_older_level_starts_with_a_public_port(self) -> None:
        self.assert_fails(self.start(data_dir=self.level_9_data(), listen_http=PUBLIC),
                          f"cannot listen on {PUBLIC}")

    def test_upgrade_waits_until_every_node_has_chosen(self) -> None:
        certs = create_certificates(HOLDFAST, self.folder / "certs", 2)
        common = {"tokens_dir": self.tokens, "tls_dir": certs}
        first = self.start(data_dir=self.level_9_data(), **common).wait_ready()
        address = ports.reserve_address()
        first.cli("cluster", "add", 2, address, "--learner")
        second = self.start(node_id=2, listen=address, join=first.address, **common).wait_ready()
        second.cli("queue", "list")
        self.assertRegex(first.cli("cluster", "status", codes=ANY_CODE).stdout,
                         "node 1: from feature level 10, .*requires tokens.*--auth optional")

        def await_refusal(nodes: str) -> None:
            first.wait_until(lambda: f"needs the setting auth on {nodes}." in first.cli(
                "cluster", "upgrade", codes=[1]).stderr)
            self.assertEqual(level_of(first), 9)

        await_refusal("nodes 1, 2")
        restart(first, auth="optional").wait_ready()
        await_refusal("node 2")
        self.assertNotIn('"feature_level": 10', (first.data / "identity.json").read_text())
        restart(second, auth="optional").wait_ready()
        first.wait_until(lambda: first.cli("cluster", "upgrade"), ignore=AssertionError)
        self.assertEqual(level_of(first), 10)
        self.assertNotIn("from feature level", first.cli("cluster", "status").stdout)
        restart(second).wait_ready().cli("queue", "list")
        self.assert_closed(restart(second, auth=None))

    def test_local_node_without_credentials_upgrades_without_a_choice(self) -> None:
        node = self.start(data_dir=self.level_9_data()).wait_ready()
        self.assertEqual(node.ask("cluster", "upgrade")["feature_level"], 10)
        node.restart().wait_ready().cli("queue", "list")


if __name__ == "__main__":
    overlap.main()
