"""TLS and the token, against a server of gRPC's own that answers GetQueue."""

import pathlib
import subprocess
import tempfile
import unittest
from concurrent import futures
from typing import Any

import grpc

from holdfast_queue import Client, HoldfastError
from holdfast_queue._channel import ChannelOptions
from holdfast_queue._nodes import Node, Nodes
from holdfast_queue._protocol import METHODS, messages

# Valid for this machine, for two days.
MAKE_CERTIFICATE = [
    *("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2"),
    *("-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"),
]


class Tokens(grpc.GenericRpcHandler):
    """Answers GetQueue to whoever has the token, with the name of the queue."""

    def service(self, details: Any) -> Any:
        method = METHODS[details.method.rpartition("/")[2]]
        token = dict(details.invocation_metadata).get("authorization")

        def answer(request: Any, context: Any) -> Any:
            if token != "Bearer secret":
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "no token")
            return messages.Queue(name=request.name)

        return grpc.unary_unary_rpc_method_handler(
            answer, method.request.FromString, method.response.SerializeToString
        )


class NodesTest(unittest.TestCase):
    def test_a_failed_leader_is_also_left_as_an_endpoint(self) -> None:
        nodes = Nodes(["127.0.0.1:1", "127.0.0.1:2"], ChannelOptions(), follow_leaders=True)
        self.addCleanup(nodes.close)
        first = nodes.current
        leader = Node(first.endpoint, ChannelOptions(), is_hinted=True)
        second = nodes.move_from(leader)
        self.assertIsNot(second, first)
        self.assertIs(nodes.move_from(leader), second)


class ChannelTest(unittest.TestCase):
    def setUp(self) -> None:
        with tempfile.TemporaryDirectory() as name:
            key, certificate = pathlib.Path(name, "key"), pathlib.Path(name, "certificate")
            files = ["-keyout", str(key), "-out", str(certificate)]
            subprocess.run([*MAKE_CERTIFICATE, *files], check=True, stderr=subprocess.DEVNULL)
            self.certificate = certificate.read_bytes()
            pair = (key.read_bytes(), self.certificate)
        server = grpc.server(futures.ThreadPoolExecutor(2))
        server.add_generic_rpc_handlers((Tokens(),))
        port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([pair]))
        server.start()
        self.addCleanup(server.stop, 0)
        self.endpoint = f"127.0.0.1:{port}"

    def test_tls_and_token(self) -> None:
        tls = grpc.ssl_channel_credentials(self.certificate)
        with Client(self.endpoint, tls=tls, token="secret") as hf:
            self.assertEqual(hf.get_queue("mail").name, "mail")
        with Client(self.endpoint, tls=tls) as hf, self.assertRaises(HoldfastError) as caught:
            hf.get_queue("mail")
        self.assertEqual(
            (caught.exception.code, caught.exception.retryable), ("UNAUTHENTICATED", False)
        )

    def test_an_unknown_certificate_is_refused(self) -> None:
        with Client(self.endpoint, tls=True, timeout=0.5) as hf, self.assertRaises(HoldfastError):
            hf.get_queue("mail")


if __name__ == "__main__":
    unittest.main()
