"""Mutual TLS between nodes, and changes to it under load."""

import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.api.http.http_node import JSON
from tests.api.tls.tls_node import (
    InFolder,
    TlsNode,
    holdfast,
    issue_for_other_cluster,
    run,
    trusting,
)
from tests.harness import overlap
from tests.harness.ports import reserve_address
from tests.harness.wait import PATIENCE_S, wait_until


def enqueue(connection: http.client.HTTPConnection, token: str, queue: str = "load") -> int:
    """Returns the HTTP status, without any retry."""
    body = json.dumps({"queue": queue, "jobs": [{"body": "eA=="}]})
    connection.request("POST", "/v1/Holdfast/Enqueue", body,
                       {**JSON, "Authorization": f"Bearer {token}"})
    response = connection.getresponse()
    response.read()
    return response.status


def enqueue_once(node: TlsNode, token: str, queue: str = "load") -> int:
    with contextlib.closing(node.connection()) as connection:
        return enqueue(connection, token, queue)


class ClusterTest(InFolder):
    def setUp(self) -> None:
        super().setUp()
        self.acknowledged = 0
        self.addresses = [reserve_address() for _ in range(3)]

    def member(self, number: int, size: int, **settings: Any) -> TlsNode:
        members = ",".join(f"{i + 1}={self.addresses[i]}" for i in range(size))
        return TlsNode(self, node_id=number, listen=None, initial_cluster=members, **settings)

    @contextlib.contextmanager
    def load(self, *producers: Callable[[], object]) -> Iterator[None]:
        """Repeats each producer in a thread. Any exception fails the test."""
        done = threading.Event()

        def repeat(produce: Callable[[], object]) -> int:
            count = 0
            while not done.wait(0.02) or count == 0:
                produce()
                count += 1
            return count

        with concurrent.futures.ThreadPoolExecutor(len(producers)) as pool:
            counts = pool.map(repeat, producers)
            try:
                yield
            finally:
                done.set()
            self.acknowledged += sum(counts)

    def test_cluster_forms_and_grows_with_separate_member_certificates(self) -> None:
        holdfast("cert create --dir peers --cluster inner --node 1,2,3")
        holdfast("cert create --dir foreign --cluster inner --node 3")

        def peer(number: int, folder: str = "peers") -> dict[str, str]:
            return {"peer_tls_cert": f"{folder}/node-{number}.pem",
                    "peer_tls_key": f"{folder}/node-{number}.key",
                    "peer_tls_client_ca": f"{folder}/ca.pem"}

        first, second = (self.member(number, 2, **peer(number)) for number in (1, 2))
        first.wait_ready()
        second.text("enqueue mail hello")
        first.text(f"cluster add 3 {self.addresses[2]}")
        join = {"node_id": 3, "listen": self.addresses[2], "join": self.addresses[0]}
        # The stranger trusts the cluster, but the cluster does not trust it.
        Path("foreign/ca.pem").write_text(run("cat", "foreign/ca.pem", "peers/ca.pem"))
        stranger = TlsNode(self, **join, **peer(3, "foreign"))
        refusals = wait_until(lambda: first.events("tls_refused"))
        self.assertIn("verify failed", refusals[0]["message"])
        stranger.stop()
        third = TlsNode(self, **join, **peer(3))
        third.wait_ready()
        self.assertIn("hello", third.text("reserve mail"))

    def test_node_sends_nothing_to_a_server_that_is_not_a_member(self) -> None:
        holdfast("cert create --dir foreign --node 2")
        issue_for_other_cluster("other")
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(PATIENCE_S)
        self.addresses[1] = f"127.0.0.1:{listener.getsockname()[1]}"
        self.member(1, 2)

        def first_bytes(identity: str) -> bytes:
            server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            server.load_cert_chain(f"{identity}.pem", f"{identity}.key")
            server.set_alpn_protocols(["h2"])
            with listener.accept()[0] as raw, contextlib.suppress(ssl.SSLError, ConnectionError):
                raw.settimeout(PATIENCE_S)
                with server.wrap_socket(raw, server_side=True) as connection:
                    return connection.recv(3)
            return b""

        self.assertEqual(first_bytes("foreign/node-2"), b"")
        self.assertEqual(first_bytes("other"), b"")
        wait_until(lambda: first_bytes("certs/node-2") == b"PRI")

    def test_securing_a_running_cluster_refuses_no_permitted_request(self) -> None:
        nodes = [self.member(number, 3, tls_dir=None) for number in (1, 2, 3)]
        for node in nodes:
            node.client = None
            node.wait_ready()
        admin = nodes[0].text("token create root --accept token_protects_nothing").strip()
        good, doomed = (nodes[0].text(f"token create {name} --allow enqueue:*", token=admin).strip()
                        for name in ("good", "doomed"))
        self.turn_tls_on(nodes, good)

        holdfast("cert create --dir next --node 1,2,3")
        os.mkdir("both")
        Path("both/ca.pem").write_text(run("cat", "certs/ca.pem", "next/ca.pem"))
        for node in nodes:
            node.client = trusting("both")
        kept = [self.enterContext(contextlib.closing(node.connection())) for node in nodes]

        def expect_ok(call: Callable[[Any, str], int], target: object) -> Callable[[], None]:
            return lambda: self.assertEqual(call(target, good), 200)

        with self.load(*(expect_ok(enqueue, connection) for connection in kept),
                       *(expect_ok(enqueue_once, node) for node in nodes)):
            self.install(nodes, [Path("both/ca.pem")])
            self.install(nodes, list(Path("next").glob("node-*")))
            self.install(nodes, [Path("next/ca.pem")])
            self.assertEqual(enqueue_once(nodes[1], doomed, "other"), 200)
            nodes[0].text("token revoke doomed", token=admin)
            wait_until(lambda: all(enqueue_once(node, doomed, "other") == 401 for node in nodes))

        # The others must dial it with their new certificates.
        nodes[2].kill()
        nodes[2].start()
        nodes[2].wait_ready()
        queue = nodes[2].text("queue get load --format json", token=admin)
        self.assertRegex(queue, rf'"ready": ?{self.acknowledged}\b')
        print(f"{self.acknowledged} requests, 0 refused, each job stored once")

    def turn_tls_on(self, nodes: list[TlsNode], token: str) -> None:
        """Follows docs/tls.md. The clients fail over, as in any rolling restart."""
        plain = f"enqueue load x --endpoint {','.join(self.addresses)} --timeout {PATIENCE_S}s"
        secure = f"{plain} --ca certs/ca.pem"
        steps = {"allow": [plain], "prefer": [plain, secure], "require": [secure]}
        for mode, lines in steps.items():
            with self.load(*(functools.partial(holdfast, line, token=token) for line in lines)):
                for node in nodes:
                    auth = "required" if mode == "require" else "optional"
                    node.restart_with(tls_dir="certs", tls_mode=mode, auth=auth)
                    node.client = trusting()
                    node.wait_ready()

    def install(self, nodes: list[TlsNode], files: list[Path]) -> None:
        before = {node: len(node.events("tls_reloaded")) for node in nodes}
        for file in files:
            shutil.copy(file, "certs")
        for node in nodes:
            node.signal(signal.SIGHUP)
        wait_until(lambda: all(len(node.events("tls_reloaded")) > before[node] for node in nodes))


if __name__ == "__main__":
    overlap.main()
