"""Certificates, and nodes that use them."""

import contextlib
import http.client
import pathlib
import socket
import ssl
import tempfile
import unittest
from typing import Any

from tests.api.http.http_node import HOLDFAST, Node
from tests.harness import process
from tests.harness.wait import PATIENCE_S


def run(*command: str, code: int = 0, token: str = "") -> str:
    """Returns the standard output, or the standard error of an expected failure."""
    done = process.run(*command, codes=[code], env={"HOLDFAST_TOKEN": token})
    return done.stderr if code else done.stdout


def holdfast(line: str, code: int = 0, token: str = "") -> str:
    return run(HOLDFAST, *line.split(), code=code, token=token)


def issue_for_other_cluster(name: str) -> None:
    """Creates the certificate of a node 2 whose cluster shares the CA in certs/."""
    run(*("openssl req -x509 -nodes -newkey ec -pkeyopt group:P-256 -subj /CN=other "
          f"-keyout {name}.key -out {name}.pem -CA certs/ca.pem -CAkey certs/ca.key "
          "-addext subjectAltName=URI:holdfast://other/node/2").split())


def trusting(folder: str = "certs", identity: str = "") -> ssl.SSLContext:
    """A client that trusts the folder's CA. `identity` is a path without .pem or .key."""
    context = ssl.create_default_context(cafile=f"{folder}/ca.pem")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if identity:
        context.load_cert_chain(f"{identity}.pem", f"{identity}.key")
    return context


class InFolder(unittest.TestCase):
    """Each test runs in a new folder, with certs/ for three nodes and the client `app`."""

    def setUp(self) -> None:
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        holdfast("cert create --node 1,2,3 --client app")


class TlsNode(Node):
    """A node whose HTTP requests use `client`. None: plaintext."""

    def __init__(self, test: unittest.TestCase, **settings: Any) -> None:
        self.client: ssl.SSLContext | None = trusting()
        super().__init__(test, **{"tls_dir": "certs", "log_format": "json",
                                  "listen_beanstalk": "127.0.0.1:0", **settings})

    def restart_with(self, **settings: str) -> None:
        self.settings |= settings
        self.restart()

    def connection(self, port: str = "http") -> http.client.HTTPConnection:
        if self.client is None:
            return super().connection(port)
        address = self.ports()[port]
        return http.client.HTTPSConnection(address, timeout=PATIENCE_S, context=self.client)

    def secure(self, protocol: str, client: ssl.SSLContext | None = None) -> ssl.SSLSocket:
        context = client or self.client
        assert context is not None
        return self._test.enterContext(context.wrap_socket(
            self.send(b"", protocol), server_hostname="localhost", suppress_ragged_eofs=False))

    def presents(self, path: str, protocol: str = "grpc") -> bool:
        with self.secure(protocol) as connection:
            expected = ssl.PEM_cert_to_DER_cert(pathlib.Path(path).read_text())
            return connection.getpeercert(binary_form=True) == expected

    def text(self, line: str, code: int = 0, token: str = "") -> str:
        flags = "" if self.client is None else "--ca certs/ca.pem"
        return holdfast(f"{line} --endpoint {self.ports()['grpc']} {flags}", code, token)


def is_served(connection: socket.socket) -> bool:
    """Tries a beanstalkd command."""
    try:
        connection.sendall(b"use a\r\n")
        return connection.recv(100) == b"USING a\r\n"
    except (ssl.SSLError, ConnectionError):
        return False
