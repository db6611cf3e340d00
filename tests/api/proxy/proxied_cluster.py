"""Three nodes with TLS and tokens, and the proxies of docs/proxies.md in front of them."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import shlex
import socket
import ssl
from typing import Any

import grpc

from tests.api.contract.stubs import v1
from tests.api.proxy import recipes
from tests.harness.no_warnings import STRICT, strict_header
from tests.harness.node import Node
from tests.harness.ports import accepts, reserve_address, reserve_port, split_address
from tests.harness.process import Process, run, temporary_folder
from tests.harness.wait import PATIENCE_S, wait_until

BODY_BYTES_MAX = 5 << 20
STRICT_HEADERS = (strict_header(),)


def get(node: Node, path: str, token: str) -> str:
    return node.request("GET", path, None, {"Authorization": f"Bearer {token}"})[1]


class ProxiedCluster(contextlib.ExitStack):
    def start(self, binary: str) -> None:
        self.folder = pathlib.Path(self.enter_context(temporary_folder()))
        self.certs = self.folder / "certs"
        (command,) = recipes.blocks("Prepare the nodes")
        words = shlex.split(re.sub(r"(\d)=\S+", r"\g<0>,127.0.0.\1", command))[1:]
        run(binary, *(self.certs if word == "certs" else word for word in words), env=STRICT)
        self.ca = self.certs / "ca.pem"
        (self.certs / "proxy.pem").write_bytes(
            b"".join((self.certs / name).read_bytes() for name in ("node-1.pem", "node-1.key")))
        self.nodes: list[Node] = []
        # As on the page, the nodes differ only in their hosts: Traefik checks one port on all.
        self.ports = {port: reserve_port() for port in recipes.NODE_PORTS}
        members = ",".join(f"{n}=127.0.0.{n}:{self.ports[7400]}" for n in recipes.NODES)
        for number in recipes.NODES:
            listen, web, beanstalk = (f"127.0.0.{number}:{port}" for port in self.ports.values())
            self.nodes.append(Node(
                binary, shards=3, tls_dir=self.certs, auth="required", http_tls_mode="allow",
                max_body_bytes=BODY_BYTES_MAX, advertise_client=listen, node_id=number,
                initial_cluster=members, listen=listen, listen_http=web,
                listen_beanstalk=beanstalk))
            self.callback(self.nodes[-1].close)
        first, *_ = [node.wait_ready() for node in self.nodes]
        admin = first.cli("token", "create", "admin", "--data-dir", first.data).stdout.strip()
        for node in self.nodes:
            node.client_env |= {"HOLDFAST_TOKEN": admin, **STRICT}
        self.token = admin
        self._await_token(admin)

    def create_token(self, name: str, allow: str) -> str:
        token = self.nodes[0].cli("token", "create", name, "--allow", allow).stdout.strip()
        self._await_token(token)
        return token

    def _await_token(self, token: str) -> None:
        wait_until(lambda: all(json.loads(get(node, "/auth/session", token)).get("authenticated")
                               for node in self.nodes))

    def channel(self, address: str) -> Any:
        credentials = grpc.composite_channel_credentials(
            grpc.ssl_channel_credentials(self.ca.read_bytes()),
            grpc.metadata_call_credentials(lambda _, send: send(STRICT_HEADERS, None), "strict"),
            grpc.access_token_call_credentials(self.token))
        return self.enter_context(grpc.secure_channel(
            address, credentials, options=[("grpc.max_receive_message_length", 16 << 20),
                                           ("grpc.ssl_target_name_override", "localhost"),
                                           ("grpc.use_local_subchannel_pool", 1)]))

    def waiting_workers(self, queue: str) -> int:
        pages = "".join(get(node, "/metrics", self.token) for node in self.nodes)
        return sum(map(int, re.findall(rf'waiting_workers{{queue="{queue}"}} (\d+)', pages)))


class Proxy(Process):
    """Runs the page's configuration for `program`, with loopback addresses and the test's files."""

    def __init__(self, program: str, cluster: ProxiedCluster, *, plain_http: bool = False) -> None:
        self.cluster = cluster
        self.grpc, self.http, self.beanstalk = (reserve_address() for _ in range(3))
        self.tls = ssl.create_default_context(cafile=cluster.ca)
        folder = pathlib.Path(cluster.enter_context(temporary_folder()))
        listeners = {7400: self.grpc, 443: self.http, 11300: self.beanstalk}
        site = recipes.Site(folder, cluster.certs, listeners, cluster.ports)
        command = recipes.install(program, site, plain_http=plain_http)
        super().__init__(command, folder=folder, env={"PATH": os.environ["PATH"] + ":/usr/sbin"})
        cluster.callback(self.close)
        self.wait_until(lambda: all(map(accepts, listeners.values())))
        # Traefik listens before it has loaded its certificate and its routes.
        self.wait_until(lambda: self.send("/readyz").getresponse().status == 200, ignore=OSError)
        channel = cluster.channel(self.grpc)
        self.stub, self.admin = v1.HoldfastStub(channel), v1.AdminStub(channel)

    def call(self, method: str, **fields: Any) -> Any:
        request = getattr(v1, method + "Request")(**fields)
        return getattr(self.stub, method)(request, timeout=PATIENCE_S)

    def ask(self, *words: object, **options: Any) -> Any:
        return self.cluster.nodes[0].ask(*words, "--endpoint", self.grpc, "--timeout", PATIENCE_S,
                                         **options)

    def send(self, path: str, body: object = None,
             headers: dict[str, str] | None = None) -> http.client.HTTPSConnection:
        """Sends a GET, or a POST of `body`. Without `headers`, it has the admin's token."""
        connection = http.client.HTTPSConnection(self.http, timeout=PATIENCE_S, context=self.tls)
        self.cluster.callback(connection.close)
        headers = headers or {"Authorization": f"Bearer {self.cluster.token}"}
        connection.request("GET" if body is None else "POST", path,
                           None if body is None else json.dumps(body),
                           {"Content-Type": "application/json", **dict(STRICT_HEADERS), **headers})
        return connection


class Beanstalk:
    """A connection through the proxy, which has logged in and uses and watches `tube`."""

    def __init__(self, proxy: Proxy, tube: str) -> None:
        plain = socket.create_connection(split_address(proxy.beanstalk), PATIENCE_S)
        with proxy.tls.wrap_socket(plain, server_hostname="localhost") as connection:
            self.file = proxy.cluster.enter_context(connection.makefile("rwb"))
        self.put(f"oauth {proxy.cluster.token}")
        for command in ("use", "watch"):
            self.send(f"{command} {tube}")
            self.read()

    def send(self, line: str) -> None:
        self.file.write(line.encode() + b"\r\n")
        self.file.flush()

    def read(self) -> str:
        """The next reply, or the body if it is a job."""
        line = self.file.readline().decode().strip()
        return self.read() if line.startswith("RESERVED") else line

    def put(self, body: str) -> str:
        self.send(f"put 0 0 3600 {len(body)}\r\n{body}")
        return self.read()
