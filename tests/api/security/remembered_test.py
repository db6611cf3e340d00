"""A secured cluster stays secured when a start forgets a flag, and an open node is reported."""

import json
import pathlib
import socket
import sys
import tarfile
import unittest
from typing import Any

from tests.harness import overlap, ports
from tests.harness.cluster import Cluster, member_settings
from tests.harness.node import Node, create_certificates
from tests.harness.process import run, temporary_folder
from tests.harness.wait import PATIENCE_S

HOLDFAST = str(pathlib.Path(sys.argv.pop(1)).absolute())
ANY_PORT = "127.0.0.1:0"
SECRET = "5e" * 32
RECORD_FILES = ("security.json", "state/SECURITY")


def restart(node: Node, **settings: object) -> Node:
    node.settings |= settings
    return node.restart()


def stored(node: Node, key: str) -> list[str]:
    return list(json.loads((node.data / "security.json").read_text())[key])


def admin(node: Node, *arguments: object) -> str:
    return node.cli(*arguments, env={"HOLDFAST_TOKEN": SECRET}).stdout


class Remembered(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        self.certs = create_certificates(HOLDFAST, self.folder / "certs", 3)
        self.tokens = self.folder / "tokens"
        self.tokens.mkdir(0o700)
        (self.tokens / "admin.token").touch(0o600)
        (self.tokens / "admin.token").write_text(SECRET)

    def start(self, **settings: Any) -> Node:
        node = Node(HOLDFAST, **settings)
        self.addCleanup(node.close)
        return node

    def secured(self, **settings: Any) -> Node:
        return self.start(shards=1, auth="required", tls_dir=self.certs, tokens_dir=self.tokens,
                          **settings).wait_ready()

    def add(self, first: Node, node_id: int, *flags: str) -> Node:
        """The new member has no --auth."""
        address = ports.reserve_address()
        admin(first, "cluster", "add", node_id, address, *flags)
        return self.start(node_id=node_id, listen=address, join=first.address, tls_dir=self.certs)

    def assert_closed(self, node: Node) -> None:
        node.ports()
        self.assertIn("requires a token", node.cli("queue", "list", codes=range(1, 256)).stderr)

    def assert_open(self, node: Node, why: str) -> None:
        node.wait_ready().cli("queue", "list")
        node.wait_until(lambda: why in node.log.read_text(), "the warning in the log")
        node.wait_until(lambda: why in node.cli("problems", codes=range(256)).stdout, "the problem")
        status = node.cli("cluster", "status", codes=range(256))
        self.assertIn(why, status.stdout + status.stderr)

    def assert_rejected(self, node: Node, why: str) -> None:
        self.assertEqual(node.wait(), 1)
        self.assertIn(why, node.log.read_text().splitlines()[-1])
        self.assertFalse((node.data / "ports.json").exists())

    def test_every_port_inherits_tokens_after_a_kill(self) -> None:
        node = self.start(shards=1, auth="required", data_dir=self.folder / "holdfast",
                          listen_http=ANY_PORT, listen_beanstalk=ANY_PORT, listen_sqs=ANY_PORT)
        node.ports()
        node.kill()
        dropin = run(HOLDFAST, "beanstalkd", "-b", self.folder, "-l", ports.HOST,
                     "-p", ports.reserve_port(), codes=range(1, 256))
        self.assertIn("requires tokens", dropin.stderr)
        node.settings["auth"] = None
        self.assert_closed(node.start())
        node.wait_ready()
        for path in ("/v1/Holdfast/ListQueues", "/3/projects/p/queues", "/metrics"):
            self.assertEqual(node.request("GET", path)[0], 401, path)
        sqs = {"X-Amz-Target": "AmazonSQS.ListQueues", "Content-Type": "application/x-amz-json-1.0"}
        self.assertIn("MissingAuthentication", node.request("POST", "/", "{}", sqs, "sqs")[1])
        address = ports.split_address(node.ports()["beanstalk"])
        with socket.create_connection(address, PATIENCE_S) as beanstalk:
            beanstalk.sendall(b"put 0 0 1 1\r\nx\r\n")
            self.assertNotIn(b"INSERTED", beanstalk.recv(100))

    def test_explicit_settings_open_only_that_start(self) -> None:
        node = self.secured()
        config = self.folder / "open.conf"
        config.write_text("auth = optional\n")
        self.assert_open(restart(node, auth=None, config=config), "its cluster requires tokens")
        node.stop()
        plain = self.start(data_dir=node.data,
                           env={"HOLDFAST_AUTH": "optional", "HOLDFAST_TLS_MODE": "off"})
        self.assert_open(plain, "does not require TLS")
        plain.stop()
        self.assert_rejected(self.start(data_dir=node.data), "requires TLS")
        self.assert_closed(self.start(data_dir=node.data, tls_dir=self.certs))

    def test_rolling_change_counts_once_all_members_have_it(self) -> None:
        cluster = self.enterContext(Cluster(HOLDFAST, 3, tls=True, shards=1))
        first = restart(cluster[0], auth="required").wait_ready()
        first.wait_until(lambda: "tokens" not in stored(first, "presumed"))
        restart(first, auth=None).wait_ready().cli("queue", "list")
        for node in cluster:
            restart(node, auth="required").wait_ready()
        first.wait_until(lambda: any("tokens" in stored(node, "required") for node in cluster))
        for node in cluster:
            node.kill()
        for node in cluster:
            node.settings["auth"] = None
            self.assert_closed(node.start())

    def test_founder_without_the_flag_is_reported(self) -> None:
        founders = [self.start(**settings, shards=1, tls_dir=self.certs, auth=auth)
                    for settings, auth in zip(member_settings(2), ("required", None), strict=True)]
        self.assert_open(founders[1], "other members require tokens")
        self.assertIn("node 2 accepts clients without a token",
                      founders[1].cli("cluster", "check", codes=[1]).stdout)

    def test_joined_rebuilt_and_replaced_nodes_inherit(self) -> None:
        first = self.secured()
        node = self.add(first, 2, "--standby")
        self.assert_closed(node)
        node.wait_ready().stop()
        (node.data / "damaged").write_text("a bad block\n")
        self.assert_rejected(self.start(data_dir=node.data, node_id=2), "requires TLS")
        self.assert_closed(node.start())
        self.assertTrue((node.data / "damaged-data").exists())
        node.wait_ready().stop()
        first.wait_until(lambda: admin(first, "cluster", "replace", 2), ignore=AssertionError)
        node.settings |= {"data_dir": self.folder / "new", "rejoin": "yes"}
        self.assert_closed(node.start())

    def test_join_without_certificates_names_the_flag(self) -> None:
        node = self.start(node_id=2, join=self.secured().address)
        node.wait_until(lambda: "add --tls-dir" in node.log.read_text())

    def test_token_as_an_argument_is_not_printed(self) -> None:
        for flag in (["--token", f"hf_{SECRET}"], [f"--token=hf_{SECRET}"]):
            error = run(HOLDFAST, "queue", "list", *flag, codes=[2]).stderr
            self.assertIn("--token-file", error)
            self.assertNotIn(SECRET, error)

    def test_either_file_keeps_a_member_closed_without_its_peers(self) -> None:
        first = self.secured()
        node = self.add(first, 2, "--standby").wait_ready()
        first.kill()
        # Each start must also restore the file for the next round.
        for name in RECORD_FILES * 2:
            node.stop()
            (node.data / name).unlink()
            self.assert_rejected(self.start(data_dir=node.data, node_id=2), "requires TLS")
            self.assert_closed(node.start())

    def test_single_node_forgets_only_without_both_files(self) -> None:
        node = self.start(shards=1, auth="required").wait_ready()
        (node.data / "security.json").unlink()
        self.assert_closed(restart(node, auth=None))
        node.stop()
        for name in RECORD_FILES:
            (node.data / name).unlink()
        node.start().wait_ready().cli("queue", "list")
        self.assertFalse(any((node.data / name).exists() for name in RECORD_FILES))

    def test_standby_is_protected_only_with_the_credentials_of_the_voters(self) -> None:
        jwks, key = self.folder / "jwks", self.folder / "sqs.key"
        jwks.write_text('{"keys": []}')
        key.write_text(bytes(range(32)).hex())
        others = {"jwt_issuer": "idp", "jwt_keys": jwks, "sqs_key_file": key}
        first = self.secured(**others)
        standby = self.add(first, 2, "--standby").wait_ready()

        def await_once(text: str, *command: str) -> None:
            first.wait_until(lambda: admin(first, *command).count(text) == 1, text, pause_s=0.5)

        await_once("--tokens-dir and --jwt-issuer and --sqs-key-file,", "cluster", "status")
        restart(standby, **others)
        why = "it lacks the voters' --tokens-dir,"
        await_once(f"standby 2 is not protected: {why}", "cluster", "status")
        await_once(why, "problems")
        rejected = first.cli("cluster", "switchover", "--to", 2, "--wait-timeout", "1s",
                             env={"HOLDFAST_TOKEN": SECRET}, codes=[1])
        self.assertIn(why, rejected.stderr)
        restart(standby, tokens_dir=self.tokens)
        await_once(": protected, ", "cluster", "status")
        first.wait_until(lambda: "not protected" not in admin(first, "problems"), pause_s=0.5)

    def test_node_that_lost_its_record_stops_and_then_inherits(self) -> None:
        node = self.add(self.secured(), 2, "--standby").wait_ready()
        node.stop()
        for name in RECORD_FILES:
            (node.data / name).unlink()
        self.assertEqual(node.start().wait(), 1)
        self.assertIn("the cluster requires tokens", node.log.read_text())
        self.assert_closed(node.start())

    def test_recovery_is_a_drill_only_without_a_fence(self) -> None:
        first = self.secured()
        standby = self.add(first, 2, "--standby").wait_ready()
        first.kill()
        standby.stop()
        copy = self.folder / "copy"
        run("cp", "-a", standby.data, copy)
        run(HOLDFAST, "cluster", "recover", "--unsafe", "--data-dir", copy)
        self.assert_open(self.start(data_dir=copy, node_id=2), "only for a drill")
        run(HOLDFAST, "cluster", "recover", "--unsafe", "--fence", "--data-dir", standby.data,
            "--tls-dir", self.certs)
        self.assert_rejected(self.start(data_dir=standby.data, node_id=2), "requires TLS")
        self.assert_closed(standby.start())

    def test_restore_is_a_drill_until_its_first_real_start(self) -> None:
        backup, data = self.folder / "backup", self.folder / "restored"
        admin(self.secured(), "backup", "create", backup)
        run(HOLDFAST, "backup", "restore", backup, "--data-dir", data)
        (data / "security.json").unlink()
        drill = self.start(data_dir=data)
        self.assert_open(drill, "only for a drill")
        self.assert_open(drill.restart(), "only for a drill")
        drill.stop()
        real = self.start(data_dir=data, tls_dir=self.certs)
        self.assert_closed(real)
        real.stop()
        self.assert_rejected(drill.start(), "requires TLS")

    def test_old_data_remembers_after_its_raise(self) -> None:
        with tarfile.open("tests/data/level5/killed.tar.xz") as archive:
            archive.extractall(self.folder / "old")
        data = next((self.folder / "old").rglob("identity.json")).parent
        node = self.start(data_dir=data, auth="required", tokens_dir=self.tokens).wait_ready()
        node.wait_until((data / "security.json").exists)
        node.stop()
        (data / "security.json").unlink()
        self.assert_closed(self.start(data_dir=data))

    def test_local_node_is_reported_only_once_it_has_tokens(self) -> None:
        node = self.start(shards=1).wait_ready()
        self.assertNotIn("token", node.cli("cluster", "status").stdout)
        node.cli("token", "create", "admin", "--data-dir", node.data)
        self.assert_open(node, "it has tokens")
        node.cli("cluster", "status")
        self.assertFalse((node.data / "security.json").exists())


if __name__ == "__main__":
    overlap.main()
