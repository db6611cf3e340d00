"""The static binary needs no file of the machine, and loads no library. Start it with `run`."""

import datetime
import functools
import json
import os
import subprocess
import unittest
from typing import Any

from tests.api.push.receiver import Authority, Receiver
from tests.compat.static.root import Root
from tests.harness.name_server import NameServer
from tests.harness.ports import HOST
from tests.harness.process import Process, ProcessFailed, run

HOSTS = {1: "one", 2: "two", 3: "three"}
CA_BUNDLES = {
    "Debian": "/etc/ssl/certs/ca-certificates.crt",
    "Fedora and RHEL": "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "older RHEL": "/etc/pki/tls/certs/ca-bundle.crt",
    "SUSE": "/etc/ssl/ca-bundle.pem",
    "Alpine": "/etc/ssl/cert.pem",
}
KATHMANDU = datetime.timezone(datetime.timedelta(hours=5, minutes=45))


def has_received(receiver: Receiver, body: str) -> bool:
    return any(push.body.decode() == body for push in receiver.pushes)


class EmptyRoot(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Root(self)
        # The first node is in /etc/hosts. The others need DNS and its search domain.
        self.root.write("/etc/hosts", "127.0.0.11 one\n")
        self.root.write("/etc/resolv.conf", "nameserver 127.0.0.1\nsearch test\n")
        NameServer(self, "127.0.0.1", {"two.test": "127.0.0.12", "three.test": "127.0.0.13"})

    def holdfast(self, *arguments: object, **options: Any) -> subprocess.CompletedProcess[str]:
        return run(*self.root.command("/holdfast", *arguments), **options)

    def ask(self, host: str, *arguments: object, **options: Any) -> Any:
        return self.holdfast(*arguments, f"--endpoint={host}:7400", "--ca=/tls/ca.pem", **options)

    def start_nodes(self, hosts: dict[int, str], *flags: str) -> list[Process]:
        self.holdfast("cert", "create", "--dir=/tls", "--replace",
                      *(f"--node={node}={host}" for node, host in hosts.items()))
        members = ",".join(f"{node}={host}:7400" for node, host in hosts.items())
        nodes = [self.root.start(
            "serve", f"--listen={host}:7400", f"--data-dir=/{host}", "--tls-dir=/tls", "--shards=1",
            "--listen-beanstalk=none", "--listen-http=none", *flags,
            *([f"--node-id={node}", f"--initial-cluster={members}"] if len(hosts) > 1 else []))
            for node, host in hosts.items()]
        for node, host in zip(nodes, hosts.values(), strict=True):
            node.wait_until(functools.partial(self.ask, host, "health"), f"{host} to be ready",
                            ignore=ProcessFailed)
        return nodes

    def run_schedule_in_cluster(self) -> None:
        nodes = self.start_nodes(HOSTS)
        # In UTC, these two hours are at least four hours away.
        hour = datetime.datetime.now(KATHMANDU).hour
        self.ask("two", "schedule", "set", "tick", "namaste", "--queue=ticks",
                 f"--cron=* * {hour},{(hour + 1) % 24} * * *", "--time-zone=Asia/Kathmandu")
        reserve = ("reserve", "ticks", "--wait=1s", "--format=json")
        (job,) = nodes[2].wait_until(
            lambda: json.loads(self.ask("three", *reserve, codes=range(128)).stdout or "[]"),
            "the schedule's job")
        self.assertEqual(job["body"], "namaste")
        for node in nodes:
            node.stop()

    def test_binary_has_no_loader_but_random_addresses(self) -> None:
        headers = run("readelf", "--program-headers", os.environ["HOLDFAST_BIN"],
                      env={"LC_ALL": "C"}).stdout
        self.assertIn("Elf file type is DYN", headers)
        self.assertNotIn("INTERP", headers)

    def test_list_of_libraries_has_glibc(self) -> None:
        self.assertRegex(self.holdfast("version", "--libraries").stdout, r"glibc +2\.")

    def test_cluster_needs_only_hosts_and_resolv_conf(self) -> None:
        self.run_schedule_in_cluster()

    def test_cluster_loads_no_module_of_the_machine(self) -> None:
        self.root.imitate_fedora()
        self.run_schedule_in_cluster()
        self.assertFalse(self.root.has_loaded_decoy())
        # A dynamic program does load it.
        run(*self.root.command("/usr/bin/getent", "hosts", "two"))
        self.assertTrue(self.root.has_loaded_decoy())

    def test_unknown_name_is_reported_as_such(self) -> None:
        self.root.write("/etc/nsswitch.conf", "hosts: files dns myhostname\n")  # RHEL's
        done = self.holdfast("beanstalkd", "-l", "four", codes=[1])
        self.assertIn("Name or service not known", done.stderr)

    def test_unknown_service_loads_no_module(self) -> None:
        self.root.imitate_fedora()
        self.holdfast("beanstalkd", "-l", "one", "-p", "no-such-service", codes=[1])
        self.assertFalse(self.root.has_loaded_decoy())

    def test_commands_find_the_ca_bundle_of_each_distribution(self) -> None:
        self.start_nodes({1: "one"})
        health = ("health", "--endpoint=one:7400", "--tls")
        self.assertRegex(self.holdfast(*health, "--timeout=1s", codes=[4]).stderr,
                         r"\Aholdfast: .* no CA certificates in /etc/ssl/certs.*--ca FILE")
        for system, bundle in CA_BUNDLES.items():
            with self.subTest(system):
                self.root.write(bundle, (self.root.path / "tls/ca.pem").read_text())
                self.holdfast(*health)
                (self.root.path / bundle.lstrip("/")).unlink()

    def test_commands_take_cas_from_the_environment(self) -> None:
        self.start_nodes({1: "one"})
        ours = (self.root.path / "tls/ca.pem").read_text()
        other = Authority(self.root.path, "other").file.read_text()

        def health(variable: str, code: int = 0) -> None:
            command = self.root.command("/holdfast", "health", "--endpoint=one:7400", "--tls",
                                        *(["--timeout=1s"] if code else []))
            run(*command[:2], variable, *command[2:], codes=[code])

        self.root.write("/cas/ours.crt", ours)
        self.root.write(CA_BUNDLES["Debian"], other)
        health("SSL_CERT_FILE=/other.pem", code=4)
        health("SSL_CERT_FILE=/cas/ours.crt")
        health("SSL_CERT_DIR=/missing:/cas")
        health("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=/cas/ours.crt")
        # OpenSSL's variable adds to the system's CAs, and gRPC's replaces them.
        self.root.write(CA_BUNDLES["Debian"], ours)
        health("SSL_CERT_FILE=/other.pem")
        health("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=/other.pem", code=4)

    def test_pushes_find_the_ca_bundle_of_each_distribution(self) -> None:
        authority = Authority(self.root.path, "public")
        receiver = Receiver(self, certificate=authority.issue(HOST))
        for number, (system, bundle) in enumerate(CA_BUNDLES.items()):
            self.root.write(bundle, authority.file.read_text())
            (node,) = self.start_nodes({1: "one"}, f"--push-allow={HOST}")
            self.ask("one", "queue", "set", f"q{number}", f"--push={receiver.url()}")
            self.ask("one", "enqueue", f"q{number}", system)
            node.wait_until(functools.partial(has_received, receiver, system), f"{system}'s push")
            node.stop()
            (self.root.path / bundle.lstrip("/")).unlink()
